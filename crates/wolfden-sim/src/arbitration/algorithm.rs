//! The type under test, and the two ways to run its code: in virtual time, and in real Resource
//! Monitors.

use std::collections::BTreeMap;
use std::sync::Arc;

use wolfden_api::Witness;
use wolfden_api::fields::Fields;
use wolfden_api::names;
use wolfden_api::simulation::{Command, Entry, Message, Report, VERSION};

/// Passes a message of [`wolfden_api::simulation`] to a library, and returns its reply.
pub type Exchange = Arc<dyn Fn(&str) -> String + Send + Sync>;

/// Prepares the monitors and a new device for one run in real time, given the private properties.
pub type StartMonitors =
    Arc<dyn Fn(&BTreeMap<String, String>) -> Result<Box<dyn Monitors>, Error> + Send + Sync>;

/// One real Resource Monitor for each node of a run. Dropping this kills them all.
pub trait Monitors {
    /// Starts a node's monitor, and opens the resource in it. Returns the type's answer as in
    /// [`Algorithm::arbitration_timeout_s`].
    ///
    /// # Errors
    /// If the monitor cannot be started, Open fails, or the type is not quorum-capable.
    fn start(&mut self, node: u32) -> Result<u32, Error>;

    /// Calls an entry point without waiting for it.
    fn call(&mut self, node: u32, entry: Entry);

    /// Holds the library before or after one of its file or socket calls; 1 is the next. Replaces
    /// an earlier request.
    fn hold_at_call(&mut self, node: u32, call: u32, is_after: bool);

    /// Stops or continues the whole monitor. Continuing also ends a hold.
    fn set_paused(&mut self, node: u32, is_paused: bool);

    /// Kills a node's monitor, as a power failure would.
    fn kill(&mut self, node: u32);

    /// Waits for an event, and returns its time and its node; `None` once `until_ms` is reached.
    /// Times are milliseconds since the run began, and advance only during this call.
    fn next_event(&mut self, until_ms: u64) -> Option<(u64, u32, MonitorEvent)>;
}

/// What a real monitor reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MonitorEvent {
    /// `code` is a Win32 code.
    Returned {
        entry: Entry,
        code: u32,
    },
    /// The library has called QuorumResourceLost.
    Lost,
    /// The resource has failed while it was online.
    Failed,
    /// The library has reached the call of [`Monitors::hold_at_call`], at this `FILE:LINE`.
    Held {
        location: Option<String>,
    },
    Logged(String),
    /// The monitor has exited, for this reason.
    Crashed(String),
}

/// Finds the algorithm of a scenario's `witness` line, given the name of the type and the library,
/// if the line has one.
pub type Loader = Arc<dyn Fn(&str, Option<&str>) -> Result<Algorithm, Error> + Send + Sync>;

/// Why an algorithm cannot be tested. Each text says what to do.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The library cannot be used.
    #[error("{0}")]
    Library(String),
    #[error(
        "only a native library built with resapi can run in virtual time. For C, C++ and Windows \
         DLLs, use `cluster arbitration test --real` or `cluster scenario run --real`"
    )]
    NotSimulated,
    #[error("the library was built with another version of resapi; build it again with this one")]
    OtherVersion,
    #[error("the library has no type '{name}'; it has {}", .types.join(", "))]
    NoSuchType { name: String, types: Vec<String> },
    #[error(
        "{} cannot be the witness: set QUORUM_CAPABLE, and implement arbitrate and release",
        .0.join(", ")
    )]
    NotQuorumCapable(Vec<String>),
    #[error(
        "the library has several quorum-capable types; choose one with --type: {}",
        .0.join(", ")
    )]
    SeveralTypes(Vec<String>),
    /// Its properties are wrong, or `open` has failed.
    #[error("the type cannot be opened: {0}")]
    Refused(String),
    #[error("the type escapes virtual time: {0}")]
    Escaped(String),
    #[error(
        "a violation did not happen again in a replay. Does the type use std::time, random numbers \
         or a static?"
    )]
    NotRepeatable,
    #[error("only the simulator can do this; run it without --real")]
    SimulatedOnly,
}

/// Where the type's code runs.
#[derive(Clone)]
pub(super) enum Host {
    Simulated(Exchange),
    Real(StartMonitors),
}

/// A quorum-capable type with values for its private properties.
#[derive(Clone)]
pub struct Algorithm {
    pub(super) host: Host,
    pub type_name: String,
    /// As in a lab, a type of the storage class is a disk witness, and any other is a file share
    /// witness.
    pub witness_kind: Witness,
    /// Its answer to `GET_ARB_TIMEOUT`, in seconds. It is 0 if the type gives none, and in real time,
    /// where only a running monitor can ask.
    pub arbitration_timeout_s: u32,
    /// The file, as a scenario names it; `None` for a type that is linked in.
    pub library: Option<String>,
    /// The SHA-256 hash of that file, if the loader has computed it.
    pub library_hash: Option<String>,
    /// By name, as text. Lists are separated by commas.
    pub properties: BTreeMap<String, String>,
}

impl Algorithm {
    /// The type of this name in a library; without a name, its only quorum-capable type.
    ///
    /// # Errors
    /// If there is no such type, or it is not quorum-capable.
    pub fn new(
        exchange: Exchange,
        type_name: Option<&str>,
        library: Option<String>,
    ) -> Result<Algorithm, Error> {
        let algorithm = Algorithm {
            host: Host::Simulated(exchange),
            type_name: String::new(),
            witness_kind: Witness::FileShare,
            arbitration_timeout_s: 0,
            library,
            library_hash: None,
            properties: BTreeMap::new(),
        };

        let mut types = Vec::new();
        let mut matching = Vec::new();
        let mut capable = Vec::new();
        for report in algorithm.send(Command::ListTypes)? {
            let Report::Type { name, is_quorum_capable, is_storage, arbitration_timeout_s } =
                report
            else {
                continue;
            };
            types.push(format!("'{name}'"));
            if type_name.is_none_or(|wanted| names::same(wanted, &name)) {
                matching.push(format!("'{name}'"));
                let kind = if is_storage { Witness::Disk } else { Witness::FileShare };
                if is_quorum_capable {
                    capable.push((name, kind, arbitration_timeout_s));
                }
            }
        }

        match capable.as_slice() {
            [(name, kind, timeout_s)] => Ok(Algorithm {
                type_name: name.clone(),
                witness_kind: *kind,
                arbitration_timeout_s: *timeout_s,
                ..algorithm
            }),
            [] if matching.is_empty() => {
                Err(Error::NoSuchType { name: type_name.unwrap_or_default().to_owned(), types })
            }
            [] => Err(Error::NotQuorumCapable(matching)),
            several => Err(Error::SeveralTypes(
                several.iter().map(|(name, ..)| format!("'{name}'")).collect(),
            )),
        }
    }

    /// A type whose code runs in real time, in the monitors that `start` provides.
    #[must_use]
    pub fn in_real_time(start: StartMonitors, type_name: &str, library: String) -> Algorithm {
        Algorithm {
            host: Host::Real(start),
            type_name: type_name.to_owned(),
            witness_kind: Witness::FileShare,
            arbitration_timeout_s: 0,
            library: Some(library),
            library_hash: None,
            properties: BTreeMap::new(),
        }
    }

    /// Whether its code runs in real time.
    #[must_use]
    pub fn is_real(&self) -> bool {
        matches!(self.host, Host::Real(_))
    }

    /// Sets a private property. It is checked when the type is opened.
    #[must_use]
    pub fn set(mut self, name: &str, value: impl ToString) -> Algorithm {
        self.properties.retain(|other, _| !names::same(other, name));
        self.properties.insert(name.to_owned(), value.to_string());
        self
    }

    pub(super) fn send(&self, command: Command) -> Result<Vec<Report>, Error> {
        let Host::Simulated(exchange) = &self.host else { return Err(Error::SimulatedOnly) };
        let reply = exchange(&Message { version: VERSION, command }.encode());
        Vec::<Report>::decode(&reply).ok_or(Error::OtherVersion)
    }

    /// The scenario line that declares this algorithm as the witness `Q`. `mode` is empty or starts
    /// with a space, as in `" by hand"`.
    pub(super) fn witness_line(&self, mode: &str) -> String {
        let library =
            self.library.as_ref().map(|file| format!(" library \"{file}\"")).unwrap_or_default();
        let values: Vec<String> =
            self.properties.iter().map(|(name, value)| format!(" {name} \"{value}\"")).collect();
        let set = if values.is_empty() { "" } else { " set" };
        format!("witness Q type \"{}\"{library}{mode}{set}{}", self.type_name, values.concat())
    }
}

impl PartialEq for Algorithm {
    fn eq(&self, other: &Algorithm) -> bool {
        (&self.type_name, &self.library, &self.properties)
            == (&other.type_name, &other.library, &other.properties)
    }
}

impl Eq for Algorithm {}

impl std::fmt::Debug for Algorithm {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // A study's ID includes this text.
        write!(f, "{} {:?} {:?}", self.type_name, self.properties, self.library_hash)
    }
}
