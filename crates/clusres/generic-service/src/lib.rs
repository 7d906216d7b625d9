//! The Generic Service resource type: a Windows service that the service control manager starts and
//! stops (reference 09).
//!
//! It is built into the Windows monitor: each node has its own service control manager in its Wine
//! prefix. The service must be installed on every node and must not start automatically.
//!
//! If the service is already running at Online, it is stopped first and then started by the
//! resource. Health checks look at the service control manager *and* the process, because Wine
//! still reports a service as running after its process is killed.
//!
//! On other systems only the testable parts are built.
#![forbid(unsafe_code)]

pub mod arguments;
#[cfg(windows)]
mod environment;
pub mod network_name;
#[cfg(windows)]
mod service;
pub mod wrapper_command;

#[cfg(windows)]
pub use environment::{NodeEnvironment, Process, System, init};

#[cfg(windows)]
resapi::table!(
    /// The startup function of the type.
    pub STARTUP = service::GenericService
);

/// The `DllName`s that select this type in a monitor under Wine.
pub const DLL_NAMES: &[&str] = &["clusres.dll"];
