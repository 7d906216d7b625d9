//! Command errors, with their messages and exit codes.

use std::path::PathBuf;

use cluster_engine::code;
use resapi_sys_mock::codes::win32::RPC_S_SERVER_TOO_BUSY;

use cluster_doors::api::refused::RefusalView;

/// Why a command did not do what it was asked.
#[derive(Debug, thiserror::Error)]
pub(super) enum Trouble {
    /// The cluster refused it. Nothing was changed.
    #[error("{} (code {} {})", .0.message, .0.code, .0.name)]
    Refused(RefusalView),
    /// The outcome of a change is unknown: it may have taken effect.
    #[error("{} Check with: {look} (code {} {})", .error.message, .error.code, .error.name)]
    Unknown {
        /// As the cluster has it, or would.
        error: RefusalView,
        /// The command that shows the current state.
        look: &'static str,
    },
    /// It was accepted, but the requested state was not reached.
    #[error("{message} (code {code} {})", cluster_doors::api::refused::code_name(*code))]
    Unreached {
        /// Win32 code.
        code: u32,
        /// What it came to.
        message: String,
    },
    /// The cluster is another user's.
    #[error("{0}.")]
    Denied(String),
    /// Nothing answers at the address.
    #[error("nothing answers at {url} ({why}). Start a cluster with `cluster demo`, or name one with --cluster URL.")]
    NoAnswer {
        url: String,
        /// What the system says.
        why: String,
    },
    /// Something answers, but not like a cluster.
    #[error("{url} did not answer like a cluster: {what}. Is it the right address?")]
    Strange { url: String, what: String },
    /// A file cannot be read, written or used.
    #[error("{}: {why}", path.display())]
    File { path: PathBuf, why: String },
    /// An invalid argument.
    #[error("{0}")]
    Argument(String),
    /// Standard output is closed: whoever read it has seen enough.
    #[error("nobody reads the output")]
    NobodyReads,
}

/// Exit code for everything without a Win32 code of 255 or less.
const EXIT_OTHER: u8 = 1;

/// Exit code for an argument that cannot be meant, as clap has it.
const EXIT_ARGUMENT: u8 = 2;

/// Exit code for a change that may have taken effect, and for nothing else. `timeout` has it for what took too long.
pub(super) const EXIT_UNKNOWN: u8 = 124;

/// Refusals of a service that cannot answer now and may in a moment.
const PASSING: [u32; 4] = [
    code::ERROR_CLUSTER_NO_QUORUM,
    code::ERROR_CLUSTER_SHUTTING_DOWN,
    code::ERROR_CLUSTER_NODE_NOT_READY,
    RPC_S_SERVER_TOO_BUSY,
];

impl Trouble {
    /// Is it worth asking the same question again?
    pub(super) fn may_pass(&self) -> bool {
        match self {
            Trouble::NoAnswer { .. } => true,
            Trouble::Refused(refusal) => PASSING.contains(&refusal.code),
            Trouble::Unknown { .. }
            | Trouble::Unreached { .. }
            | Trouble::Denied(_)
            | Trouble::Strange { .. }
            | Trouble::File { .. }
            | Trouble::Argument(_)
            | Trouble::NobodyReads => false,
        }
    }

    /// The Win32 code when it fits into an exit code, which has 8 bits; otherwise 1. cluster.exe exits with the code itself.
    pub(super) fn exit_code(&self) -> u8 {
        let is_free = |code: &u8| ![0, EXIT_UNKNOWN].contains(code);
        let fold = |code: u32| u8::try_from(code).ok().filter(is_free).unwrap_or(EXIT_OTHER);
        match self {
            Trouble::Refused(refusal) => fold(refusal.code),
            Trouble::Unknown { .. } => EXIT_UNKNOWN,
            Trouble::Unreached { code, .. } => fold(*code),
            Trouble::Argument(_) => EXIT_ARGUMENT,
            Trouble::Denied(_) => fold(code::ERROR_ACCESS_DENIED),
            Trouble::NoAnswer { .. } | Trouble::Strange { .. } | Trouble::File { .. } | Trouble::NobodyReads => {
                EXIT_OTHER
            }
        }
    }
}
