//! Why Wine cannot be found, set up or started.

use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;

use super::installation::{MIN_MAJOR_VERSION, WINDOWS_DIR_VARIABLE, WINE_VARIABLE};
use super::launch::{SESSION_START_TIMEOUT, SUBCOMMAND};

/// A failure to locate Wine, to create a prefix or to start a session. The message includes the
/// cause.
#[derive(Debug, thiserror::Error)]
pub enum WineError {
    #[error(
        "Windows DLLs need Wine, which is not installed. Install it on every node: on Debian or \
         Ubuntu `apt-get install --no-install-recommends wine wine64`, on Fedora `dnf install \
         wine-core`; any version from 8.0 on will do. Or name the program in {WINE_VARIABLE}"
    )]
    NotInstalled,
    #[error(
        "Windows DLLs, programs and scripts need Wine on x86-64 Linux. Use Wolfden's container \
         image for linux/amd64 (docs/getting-started/containers.md)"
    )]
    UnsupportedSystem,
    #[error("{WINE_VARIABLE} names {0}, which is not a file")]
    LoaderNotAFile(PathBuf),
    #[error(
        "{0} is missing: it is the Resource Monitor for Windows DLLs. Build it with `cargo xtask \
         windows`, or name its directory in {WINDOWS_DIR_VARIABLE}"
    )]
    MonitorMissing(PathBuf),
    #[error("{loader} is {version}; Windows DLLs need Wine {MIN_MAJOR_VERSION}.0 or later")]
    TooOld { loader: PathBuf, version: String },
    #[error(
        "{loader} printed no Wine version, but {output:?}; name another program in {WINE_VARIABLE}"
    )]
    NoVersion { loader: PathBuf, output: String },
    #[error("the executable of this process cannot be found: {0}")]
    OwnExecutable(io::Error),
    #[error("{program} cannot be started: {error}")]
    Spawn { program: PathBuf, error: io::Error },
    #[error("{path}: {error}; check the permissions of the directory")]
    Directory { path: PathBuf, error: io::Error },
    #[error("{path} cannot be removed: {error}")]
    Remove { path: PathBuf, error: io::Error },
    #[error(
        "`wineboot --init` of {loader} made no prefix in {prefix} ({status}); try it by hand with \
         WINEPREFIX set to an empty directory. Wine said: {message}"
    )]
    Boot { loader: PathBuf, prefix: PathBuf, status: ExitStatus, message: String },
    /// One of our replacements for files that older versions of Wine lack could not be copied.
    #[error("{path}: {error}; build it with `cargo xtask windows`")]
    CompatFile { path: PathBuf, error: io::Error },
    #[error("the Wine prefix {prefix} cannot be made: {error}")]
    CopyPrefix { prefix: PathBuf, error: io::Error },
    #[error("the environment variable {0} is not set; the Cluster service sets it")]
    VariableNotSet(&'static str),
    #[error("{SUBCOMMAND} run needs the run directory of a node and a program")]
    MissingRunArguments,
    #[error(
        "the Wine session of this node was not ready within {} s",
        SESSION_START_TIMEOUT.as_secs()
    )]
    NodeSessionTimeout,
    #[error("{0}")]
    Session(io::Error),
    #[error("Wine was not ready within {} s", SESSION_START_TIMEOUT.as_secs())]
    KeeperTimeout,
    #[error("Wine did not get ready: {last_line}")]
    KeeperExited { last_line: String },
    #[error("{path}: {error}")]
    ReadyFile { path: PathBuf, error: io::Error },
}

impl WineError {
    pub(super) fn spawn(program: &Path, error: io::Error) -> WineError {
        WineError::Spawn { program: program.to_owned(), error }
    }

    pub(super) fn directory(path: &Path, error: io::Error) -> WineError {
        WineError::Directory { path: path.to_owned(), error }
    }
}
