//! Why a resource library, or one of its types, cannot be used. Each message names the file and the
//! remedy, and includes its cause.
#![forbid(unsafe_code)]

use std::io;
use std::path::PathBuf;

use wolfden_api::call::TypeSpec;
use wolfden_api::codes::win32::{
    ERROR_BAD_EXE_FORMAT, ERROR_CLUSTER_RESNAME_NOT_FOUND, ERROR_DLL_INIT_FAILED,
    ERROR_MOD_NOT_FOUND, ERROR_PROC_NOT_FOUND, ERROR_REVISION_MISMATCH,
};
use wolfden_api::monitor::state_machine::format_win32_code;

/// Why a resource type cannot be loaded.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    #[error(
        "the library {dll_name:?} is not there: looked for {}. Copy it to one of these places on \
         every node, or unregister the type and register it with the full path",
        join_paths(.searched)
    )]
    NotFound { dll_name: String, searched: Vec<PathBuf> },
    #[error(
        "{} cannot be read: {error}. Give the Cluster service account read access",
        .path.display()
    )]
    Unreadable { path: PathBuf, error: io::Error },
    #[error("{} is {mismatch}", .path.display())]
    WrongFormat { path: PathBuf, mismatch: FormatMismatch },
    /// The dynamic loader of the system has refused the file.
    #[error(
        "{} cannot be loaded: {}. A library that it needs may be missing on this node, or its \
         initialisation has failed",
        .path.display(),
        loader_message(.error)
    )]
    Loader { path: PathBuf, error: libloading::Error },
    /// A Windows DLL that Wine's loader has refused, or that has no Startup, with the reason that
    /// was found in its file.
    #[error("the library {dll_name} cannot be loaded: {reason}")]
    Explained { dll_name: String, code: u32, reason: String },
    #[error(
        "{} is not a resource library: it exports neither Startup nor StartupEx. In Rust, name the \
         types in resapi::export!; in C, export Startup",
        .path.display()
    )]
    NoStartup { path: PathBuf },
    #[error("{} cannot be loaded: its DllMain returned FALSE", .path.display())]
    DllMainFailed { path: PathBuf },
    #[error("the built-in resource types refuse this monitor ({code})")]
    HostTableRefusedByBuiltIn { code: u32 },
    /// Startup, offered the interface versions from `min` to `max`, returned this Win32 code.
    #[error(
        "Startup of {} for the type {:?} returned {}: {}",
        .spec.dll_name,
        .spec.name,
        format_win32_code(*.code),
        startup_remedy(*.code, *.min, *.max)
    )]
    Startup { spec: TypeSpec, code: u32, min: u32, max: u32 },
    #[error(
        "{} misbehaved: {error}, so the type {:?} cannot be used. This is a bug in the library; \
         report it to the author",
        .spec.dll_name,
        .spec.name
    )]
    InvalidTable { spec: TypeSpec, error: FunctionTableError },
}

impl LoadError {
    /// The Win32 code that the Cluster service gets.
    #[must_use]
    pub fn code(&self) -> u32 {
        match self {
            Self::NotFound { .. } | Self::Unreadable { .. } | Self::Loader { .. } => {
                ERROR_MOD_NOT_FOUND
            }
            Self::WrongFormat { .. } | Self::InvalidTable { .. } => ERROR_BAD_EXE_FORMAT,
            Self::NoStartup { .. } => ERROR_PROC_NOT_FOUND,
            Self::DllMainFailed { .. } => ERROR_DLL_INIT_FAILED,
            Self::HostTableRefusedByBuiltIn { code }
            | Self::Explained { code, .. }
            | Self::Startup { code, .. } => *code,
        }
    }
}

/// What a file is, according to its header, if not a library for this system.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FormatMismatch {
    #[error(
        "a Windows DLL; this monitor is not a Windows program. Register it for a monitor under \
         Wine, or build it for this system"
    )]
    WindowsDll,
    #[error("a library for another operating system; build it for this one")]
    OtherSystem,
    #[error("not a library: its header matches no known format of shared libraries")]
    Unknown,
    #[error("truncated: it ends inside its header. Copy it again")]
    Truncated,
    #[error(
        "incomplete: its end is missing. If it is still being written, try again afterwards; \
         otherwise copy it again"
    )]
    Incomplete,
    #[error(
        "a library for another processor (ELF machine {machine}); build it for {}",
        std::env::consts::ARCH
    )]
    OtherProcessor { machine: u16 },
    #[error(
        "not a shared library (ELF type {elf_type}); link it with -shared -fPIC, or as a cdylib"
    )]
    NotShared { elf_type: u16 },
}

/// The rule that the function table returned by Startup breaks. Sizes are in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FunctionTableError {
    #[error("Startup returned success without a function table")]
    Null,
    #[error("the function table has version {version:#x}, outside of {min:#x} to {max:#x}")]
    VersionNotOffered { version: u32, min: u32, max: u32 },
    #[error("the function table has version {version:#x}, which does not exist")]
    UnknownVersion { version: u32 },
    #[error(
        "the function table says that it has {size} bytes, version {version:#x} needs \
         {required_size}"
    )]
    TooSmall { size: u32, version: u32, required_size: u32 },
    #[error("the function table has NULL for {entry_point}, which every type needs")]
    MissingEntryPoint { entry_point: &'static str },
}

/// The message of a loader error's source, which has the details, or else of the error itself.
pub(super) fn loader_message(error: &libloading::Error) -> String {
    std::error::Error::source(error).map_or_else(|| error.to_string(), ToString::to_string)
}

fn join_paths(paths: &[PathBuf]) -> String {
    paths.iter().map(|path| path.display().to_string()).collect::<Vec<_>>().join(", ")
}

fn startup_remedy(code: u32, min: u32, max: u32) -> String {
    match code {
        ERROR_CLUSTER_RESNAME_NOT_FOUND => {
            "the library does not know a type of this name; compare the name of the resource type \
             with the library's own"
                .into()
        }
        ERROR_REVISION_MISMATCH => format!(
            "the library does not support an interface version from {min:#x} to {max:#x}; get a \
             newer one"
        ),
        _ => "see the library's messages in the cluster log".into(),
    }
}
