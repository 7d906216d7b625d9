//! Addresses, network names and the Samba server: what the network types and file servers are built
//! on.

mod address_lease;
pub mod address_mapping;
pub mod address_reservations;
pub mod claim_records;
pub(crate) mod interface;
pub(crate) mod managed_address;
mod neighbours;
mod probe_port;
pub(crate) mod published_name;
pub(crate) mod samba;
pub(crate) mod samba_config;
pub(crate) mod subnet;
