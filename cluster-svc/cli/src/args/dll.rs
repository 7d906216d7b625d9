//! `cluster dll`: libraries of resource types.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
pub use cluster_dll_test::LibraryTest;
use resmon::protocol::GuardMode;

/// `cluster dll`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum Dll {
    /// Builds the Windows DLL of a Rust project, with a version resource from its Cargo.toml
    ///
    /// Needs mingw-w64, and `rustup target add x86_64-pc-windows-gnu`.
    Build(BuildDll),
    /// Looks at a library: exports, resource types, versions of the interface, what it needs and does not find
    ///
    /// The library is loaded, in a monitor that is thrown away. Of a Generic Script (.vbs, .js) it lists what the script uses and
    /// Wolfden lacks, without running it. Exit code 0: it can be used; 1: it cannot.
    Inspect(Inspect),
    /// Tests whether a library follows the rules of the Resource API
    ///
    /// Runs full life cycles of resources in monitors of their own, watches what the library acquires and starts, and makes its
    /// calls fail and overlap. Build it with -g, and findings have source lines. Nothing of a running cluster is touched. Exit code 0: it keeps
    /// them; 1: it does not; 2: it cannot be tested.
    Test(LibraryTest),
    /// Violations of the Resource API by libraries of the running cluster
    Findings,
    /// How forbidden calls from a library are handled: show, or set for a resource type
    Guard(GuardArgs),
    /// Whether the verifier watches a resource type in the running cluster: show, or switch
    ///
    /// It takes effect at a resource's next Online. Findings appear in the resource's trace and in the cluster log.
    Verifier(VerifierArgs),
}

/// `cluster dll build`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct BuildDll {
    /// The folder of the project
    #[arg(default_value = ".")]
    pub project: PathBuf,
    /// The profile of cargo
    #[arg(long, value_name = "NAME", default_value = "release")]
    pub profile: String,
}

/// `cluster dll inspect`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Inspect {
    /// The library, or a script for Windows
    pub file: PathBuf,
    /// A resource type that it should have; may be given many times [default: names found in the file]
    #[arg(long = "type", value_name = "TYPE")]
    pub types: Vec<String>,
}

/// `cluster dll guard`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct GuardArgs {
    /// The resource type
    pub resource_type: String,
    /// What becomes of a forbidden call; without it the present setting is shown
    #[arg(value_enum)]
    pub mode: Option<GuardModeArg>,
}

/// `cluster dll verifier`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct VerifierArgs {
    /// The resource type
    pub resource_type: String,
    /// Without it the present setting is shown
    #[arg(value_parser = ["on", "off"])]
    pub state: Option<String>,
}

/// `CallGuard` of a resource type.
#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum GuardModeArg {
    /// The call works and is not reported
    Off,
    /// The call works and is reported
    Warn,
    /// The call fails with error 1131
    Fail,
    /// It blocks until DeadlockTimeout, as on Windows
    Deadlock,
}

impl GuardModeArg {
    /// Converts to the mode of the monitor protocol.
    #[must_use]
    pub fn to_mode(self) -> GuardMode {
        match self {
            GuardModeArg::Off => GuardMode::Off,
            GuardModeArg::Warn => GuardMode::Warn,
            GuardModeArg::Fail => GuardMode::Fail,
            GuardModeArg::Deadlock => GuardMode::Deadlock,
        }
    }
}
