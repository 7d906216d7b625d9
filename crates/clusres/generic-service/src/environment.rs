//! The monitor's environment, and the system functions that the safe crates lack. The monitor
//! supplies both once.

use std::path::PathBuf;
use std::sync::OnceLock;

use resapi::codes::win32;
use resapi::{Error, Result};

/// A handle to a process. It keeps referring to the same process even if the pid is reused.
pub trait Process: Send + Sync + std::fmt::Debug {
    /// Whether the process has exited.
    fn has_exited(&self) -> bool;

    /// Terminates the process. Returns false if that fails or it has already exited.
    fn terminate(&self) -> bool;
}

/// The Win32 calls that need unsafe code, implemented by the monitor.
pub trait System: Send + Sync + std::fmt::Debug {
    /// Opens a process by its pid. `None` if there is no such process.
    fn open_process(&self, pid: u32) -> Option<Box<dyn Process>>;

    /// Changes the command line of a service, and nothing else of it.
    ///
    /// # Errors
    /// The Win32 code of the service control manager.
    fn set_service_command(&self, service: &str, command: &str) -> Result<(), u32>;
}

/// The environment of all resources in this process.
#[derive(Debug)]
pub struct NodeEnvironment {
    pub node: String,
    /// The directory that all nodes of the cluster share, as a Windows path.
    pub shared_dir: PathBuf,
    /// The executable of this monitor.
    pub program: String,
    pub system: &'static dyn System,
}

static ENVIRONMENT: OnceLock<NodeEnvironment> = OnceLock::new();

/// Sets the environment. The monitor calls this before it opens the first resource; later calls
/// have no effect.
pub fn init(env: NodeEnvironment) {
    ENVIRONMENT.get_or_init(|| env);
}

/// The environment that [`init`] has set.
///
/// # Errors
/// `ERROR_INVALID_STATE` if `init` has not been called.
pub(crate) fn current() -> Result<&'static NodeEnvironment> {
    let missing = || {
        Error::new(win32::ERROR_INVALID_STATE, "this monitor was not given the name of its node")
    };
    ENVIRONMENT.get().ok_or_else(missing)
}
