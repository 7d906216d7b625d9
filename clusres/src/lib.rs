//! The built-in resource types: programs, scripts and services, addresses and names, disks, shares and witnesses, working for real on
//! Linux and macOS without root; every other type of the real cluster is there too, and simulated ([`TYPES`] has them all).
//!
//! They are ordinary users of the portable trait in `resapi` and get nothing from the Resource Monitor that other
//! resource libraries do not get, with three exceptions that a monitor must handle:
//!
//! - It links them instead of loading a file: `clusres.dll` and `clusres2.dll` mean [`STARTUP`], and [`TYPES`] lists
//!   the types.
//! - It sets its location with [`place::settle`] (or the environment), and a resource's identity with
//!   [`place::opening`].
//! - Its executable is also the application guard: called as `<exe> guard ...` it runs [`guard::main`].
//!
//! One file per type. Below them: [`application`] and [`guard`] keep a program, and what it starts, from outliving its
//! monitor, and [`processes`] finds related processes; `claim` and [`tables`] are names and addresses held by one
//! process at a time; `reservation`, `reservation_store`, `ownership` and `quorum` decide who owns a disk, and
//! [`device`] locates it. [`private`] creates owner-only files.
#![forbid(unsafe_code)]

mod address;
pub mod application;
mod birth;
mod claim;
mod command_line;
pub mod device;
mod disk_facts;
mod distributed_name;
mod drive;
mod file_server;
mod file_share;
mod file_share_witness;
mod files;
mod generic_application;
mod generic_script;
pub mod generic_service;
pub mod guard;
mod held_address;
mod instance;
mod interface;
mod ip_address;
mod ipv6_address;
mod lent_address;
mod local_quorum;
mod network_name;
mod ownership;
mod physical_disk;
pub mod place;
pub mod private;
mod probe;
pub mod processes;
mod program;
mod published_name;
mod quorum;
mod reservation;
mod reservation_store;
mod samba;
mod services;
mod shared_folder;
mod simulated;
mod storage_pool;
pub mod tables;
mod types;

pub use disk_facts::free_disks;
pub use distributed_name::DistributedNetworkName;
pub use file_server::FileServer;
pub use file_share::FileShare;
pub use file_share_witness::FileShareWitness;
pub use generic_application::GenericApplication;
pub use generic_script::GenericScript;
pub use generic_service::GenericService;
pub use interface::subnet_length;
pub use ip_address::IpAddress;
pub use ipv6_address::Ipv6Address;
pub use local_quorum::LocalQuorum;
pub use network_name::NetworkName;
pub use physical_disk::PhysicalDisk;
pub use storage_pool::StoragePool;
pub use types::{
    DLL_NAME, SECOND_DLL_NAME, SIMULATED_DLL_NAME, SIMULATED_STARTUP, STARTUP, TYPES, TypeFacts, is_generic_service,
    was_simulated,
};
