//! Why a step of a test fails. A [`Cluster`](crate::Cluster) panics with it, and a scenario reports
//! it.

use std::path::PathBuf;

use wolfden_api::RequestError;
use wolfden_api::codes::win32;
use wolfden_project::client::ClientError;
use wolfden_project::cluster_file::FileError;
use wolfden_project::data_location::DataOutsideDisk;
use wolfden_sim::scenario::SimError;

use crate::WITHIN;
use crate::library::LoadError;

#[derive(Debug, thiserror::Error)]
pub(crate) enum StepError {
    #[error(transparent)]
    Simulator(#[from] SimError),
    #[error("refused with {}: {}", format_win32_code(.0.code()), .0)]
    Request(RequestError),
    /// `unmet` describes what was still the case.
    #[error("{unmet}, after {} s of cluster time", WITHIN.as_secs())]
    Timeout { unmet: String },
    #[error("no library was given for the type '{type_name}'; add --library FILE")]
    NoLibrary { type_name: String },
    #[error(transparent)]
    Load(#[from] LoadError),
    #[error(transparent)]
    File(#[from] FileError),
    #[error(
        "{} is a Windows DLL, which cannot run in virtual time; give a native build with --library, \
         or use `cluster scenario run --real`",
        library.display()
    )]
    WindowsLibrary { library: PathBuf },
    #[error("'{resource}' is online on {node}, but its client reports a problem: {error}")]
    Client { resource: String, node: String, error: ClientError },
    #[error("the client of '{resource}' reports a problem: {error}")]
    ClientUnsatisfied { resource: String, error: ClientError },
    #[error(transparent)]
    DataOutsideDisk(#[from] DataOutsideDisk),
    /// A line such as `App fails online` names a resource that runs real code.
    #[error("'{resource}' is controlled by its library; use 'fault' to override its behaviour")]
    NotSimulated { resource: String },
    #[error("the library of '{resource}' ended its process on {node} ({status})")]
    Crashed { resource: String, node: String, status: String },
    /// `place` is the entry point or the kind of thread.
    #[error(
        "the library of '{resource}' on {node} called {call} {place}, which can deadlock a real \
         cluster ({advice}). To allow the call: allow_call(\"{call}\"), or --allow-call {call}"
    )]
    ForbiddenCall { resource: String, node: String, call: String, place: String, advice: String },
    #[error(
        "'{placeholder}' names no {noun}; declare it above with: resource NAME of \"{type_name}\" \
         in GROUP"
    )]
    NoProvider { placeholder: String, noun: &'static str, type_name: &'static str },
    #[error("{path} exists")]
    FileExists { path: String },
    #[error("there is no {path}")]
    FileMissing { path: String },
    #[error("the path must begin with {{dir}}, {{disk:NAME}} or /")]
    RelativePath,
    #[error(
        "no resource of the types under test is online or comes online, so a storm would test \
         nothing"
    )]
    NothingOnline,
    /// `unmet` says what is wrong with a resource that was online before the storm.
    #[error("after all faults were cleared, {unmet}")]
    NotRecovered { unmet: String },
    /// `script` has the storm's lines so far.
    #[error(
        "in the storm with the seed {seed}: {error}\n\nThe storm, as lines of a scenario:\n{script}"
    )]
    Storm { seed: u64, error: Box<StepError>, script: String },
}

/// Formats a code as `5 (ERROR_ACCESS_DENIED)`, or as the number alone if it has no name.
pub(crate) fn format_win32_code(code: u32) -> String {
    win32::name(code).map_or_else(|| code.to_string(), |name| format!("{code} ({name})"))
}
