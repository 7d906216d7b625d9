//! Platform-specific parts of the monitor: built-in types, the application guard, and translation
//! of the Cluster service's paths.
//!
//! The service runs on Linux or macOS. A native monitor has the built-in types; a Windows monitor
//! (under Wine) hosts Windows DLLs, and has the one built-in type that needs Windows, Generic
//! Service. The service uses paths like `/dir/file`; Wine shows the whole file system of the host
//! as drive `Z:`.
#![forbid(unsafe_code)]

pub(crate) use system::{
    built_in_types, host_process_id, init_built_in_types, native_path, private_file, thread_id,
    with_resource_id,
};
pub(crate) use wolfden_os::extras::scheduler::{is_thread_runnable, scheduling_delay_ms};

#[cfg(not(windows))]
pub(crate) use system::run_guard;
#[cfg(windows)]
pub(crate) use system::{run_guard, run_service};

/// Why the built-in types cannot be initialized.
#[derive(Debug, thiserror::Error)]
pub(crate) enum InitError {
    #[error("cannot find the path of this executable: {0}")]
    OwnPath(std::io::Error),
    #[cfg(not(windows))]
    #[error("{}", .0.message)]
    BuiltInTypes(resapi::Error),
}

#[cfg(not(windows))]
mod system {
    use std::ffi::OsString;
    use std::path::{Path, PathBuf};
    use std::process::ExitCode;

    use super::InitError;
    use crate::dll::type_loader::BuiltIn;

    /// The types that are linked into the monitor.
    pub(crate) fn built_in_types() -> Vec<BuiltIn> {
        let bind = resapi::ffi::bind_host;
        vec![
            BuiltIn {
                dll_names: &[clusres::DLL_NAME, clusres::SECOND_DLL_NAME],
                startup: clusres::STARTUP,
                bind,
            },
            BuiltIn {
                dll_names: &[clusres::SIMULATED_DLL_NAME],
                startup: clusres::SIMULATED_STARTUP,
                bind,
            },
        ]
    }

    /// Passes the node's name and directories to the built-in types.
    pub(crate) fn init_built_in_types(
        node: String,
        shared_dir: PathBuf,
        run_dir: PathBuf,
    ) -> Result<(), InitError> {
        let guard = std::env::current_exe().map_err(InitError::OwnPath)?;
        let is_lab = std::env::var_os(clusres::environment::LAB_VARIABLE).is_some();
        let environment =
            clusres::environment::NodeEnvironment { node, shared_dir, run_dir, guard, is_lab };
        clusres::environment::init(environment).map_err(InitError::BuiltInTypes)
    }

    /// Runs Open with the resource's id in scope. Built-in types refer to each other by id, but the
    /// C interface passes only the name.
    pub(crate) fn with_resource_id<T>(id: &str, open: impl FnOnce() -> T) -> T {
        clusres::environment::with_resource_id(id, open)
    }

    /// Runs this process as the guard of an application.
    pub(crate) fn run_guard(arguments: impl Iterator<Item = OsString>) -> ExitCode {
        ExitCode::from(
            u8::try_from(clusres::process::process_guard::main(arguments)).unwrap_or(u8::MAX),
        )
    }

    /// Translates a path from the service to this platform.
    pub(crate) fn native_path(path: &Path) -> PathBuf {
        path.to_owned()
    }

    /// Options that create a file readable only by its owner.
    pub(crate) fn private_file() -> std::fs::OpenOptions {
        wolfden_os::private_files::open_options()
    }

    /// The id of this thread as a debugger shows it; if that is unknown, a number of our own.
    pub(crate) fn thread_id() -> u32 {
        static NEXT: std::sync::atomic::AtomicU32 = std::sync::atomic::AtomicU32::new(1);
        wolfden_os::extras::scheduler::thread_id()
            .unwrap_or_else(|| NEXT.fetch_add(1, std::sync::atomic::Ordering::Relaxed))
    }

    /// The process id as the service knows it.
    pub(crate) fn host_process_id() -> u32 {
        std::process::id()
    }
}

#[cfg(windows)]
mod system {
    use std::ffi::OsString;
    use std::path::{Path, PathBuf};
    use std::process::ExitCode;

    use super::InitError;
    use crate::dll::type_loader::BuiltIn;
    pub(crate) use crate::dll::windows::thread_id;
    use crate::dll::windows_service::{Windows, run_under_network_name};
    use crate::protocol::PROCESS_VARIABLE;

    /// The drive that is the whole file system of the host.
    const HOST_DRIVE: &str = "Z:";

    /// The built-in types that need Windows.
    pub(crate) fn built_in_types() -> Vec<BuiltIn> {
        vec![BuiltIn {
            dll_names: wolfden_generic_service::DLL_NAMES,
            startup: wolfden_generic_service::STARTUP,
            bind: resapi::ffi::bind_host,
        }]
    }

    /// Passes the node's name and directories to the built-in types.
    pub(crate) fn init_built_in_types(
        node: String,
        shared_dir: PathBuf,
        _run_dir: PathBuf,
    ) -> Result<(), InitError> {
        let executable = std::env::current_exe().map_err(InitError::OwnPath)?;
        let shared_dir = native_path(&shared_dir);
        let program = executable.display().to_string();
        wolfden_generic_service::init(wolfden_generic_service::NodeEnvironment {
            node,
            shared_dir,
            program,
            system: &Windows,
        });
        Ok(())
    }

    /// Runs a service under a network name, see [`wolfden_generic_service::wrapper_command`].
    pub(crate) fn run_service() -> ExitCode {
        match run_under_network_name() {
            Ok(code) => ExitCode::from(u8::try_from(code).unwrap_or(u8::MAX)),
            Err(error) => {
                eprintln!("resmon: {error}");
                ExitCode::from(crate::EXIT_USAGE)
            }
        }
    }

    pub(crate) fn with_resource_id<T>(_id: &str, open: impl FnOnce() -> T) -> T {
        open()
    }

    pub(crate) fn run_guard(_arguments: impl Iterator<Item = OsString>) -> ExitCode {
        eprintln!(
            "resmon: applications are guarded by the monitor of the host, not by one under Wine"
        );
        ExitCode::from(crate::EXIT_USAGE)
    }

    /// Translates a path from the service to this platform.
    pub(crate) fn native_path(path: &Path) -> PathBuf {
        let text = path.to_string_lossy();
        if text.starts_with('/') {
            PathBuf::from(format!("{HOST_DRIVE}{}", text.replace('/', "\\")))
        } else {
            path.to_owned()
        }
    }

    /// Default options: Windows has no such permission bits, and the node's directory keeps other
    /// users out.
    pub(crate) fn private_file() -> std::fs::OpenOptions {
        std::fs::OpenOptions::new()
    }

    /// The process id as the service knows it: that of the host, not Wine's.
    pub(crate) fn host_process_id() -> u32 {
        let host_pid = std::env::var(PROCESS_VARIABLE).ok().and_then(|text| text.parse().ok());
        host_pid.unwrap_or_else(std::process::id)
    }
}

/// The stack of each thread, in bytes. Only what is used of it costs memory; libraries make threads
/// of their own for work that needs more.
pub(crate) const STACK_BYTES: usize = 512 * 1024;
