//! The built-in resource types. Programs, scripts, services, addresses, names, disks, shares and
//! witnesses are implemented for Linux and macOS, and work without root. All other types of a
//! Windows cluster are simulated. [`TYPES`] lists both kinds.
//!
//! They are ordinary users of the portable trait in `resapi` and get nothing from the Resource
//! Monitor that other resource libraries do not get, with three exceptions that a monitor must
//! handle:
//!
//! - It links them instead of loading a file: `clusres.dll` and `clusres2.dll` mean [`STARTUP`],
//!   and [`TYPES`] lists the types.
//! - It sets the node's environment with [`environment::init`] (or environment variables), and a
//!   resource's id with [`environment::with_resource_id`].
//! - Its executable is also the application guard: called as `<exe> guard ...` it runs
//!   [`process::process_guard::main`].
//!
//! `types` has one file per resource type. They are built on [`process`], which keeps a program and
//! its descendants from outliving their monitor; [`network`] and `claim_files`, for names and
//! addresses held by one process at a time; and [`storage`], which locates a disk and decides who
//! owns it.
#![forbid(unsafe_code)]

mod claim_files;
pub mod environment;
mod identifier_claims;
pub mod network;
pub mod process;
mod resource_instance;
pub mod storage;
mod types;

pub use network::interface::subnet_length;
pub use network::samba::write_file_server_login;
pub use storage::disk_info::{
    Disk, DiskIdentity, SHARED_FILE_SYSTEM, create_numbered_disk, free_disks, list_disks,
    next_disk_number,
};
pub use types::cloud_witness::CloudWitness;
pub use types::distributed_network_name::DistributedNetworkName;
pub use types::file_server::FileServer;
pub use types::file_share::FileShare;
pub use types::file_share_witness::FileShareWitness;
pub use types::generic_application::GenericApplication;
pub use types::generic_script::GenericScript;
pub use types::generic_script::inspection::{Availability, ScriptInspection, ScriptUse};
pub use types::generic_service::{GenericService, is_windows_service};
pub use types::ip_address::IpAddress;
pub use types::ipv6_address::Ipv6Address;
pub use types::local_quorum::LocalQuorum;
pub use types::network_name::NetworkName;
pub use types::physical_disk::PhysicalDisk;
pub use types::storage_pool::StoragePool;
pub use types::{
    DLL_NAME, SECOND_DLL_NAME, SIMULATED_DLL_NAME, SIMULATED_STARTUP, STARTUP, TYPES, TypeInfo,
    is_built_in_dll, is_generic_service,
};
