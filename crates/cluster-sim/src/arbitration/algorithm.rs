//! The type under test, and the messages to its library.

use std::collections::BTreeMap;
use std::sync::Arc;

use cluster_api::Witness;
use cluster_api::fields::Fields;
use cluster_api::names;
use cluster_api::simulation::{Command, Message, Report, VERSION};

/// Passes a message of [`cluster_api::simulation`] to a library, and returns its reply.
pub type Exchange = Arc<dyn Fn(&str) -> String + Send + Sync>;

/// Finds the algorithm of a scenario's `witness` line, given the name of the type and the library, if the line has one.
pub type Loader = Arc<dyn Fn(&str, Option<&str>) -> Result<Algorithm, Error> + Send + Sync>;

/// Why an algorithm cannot be tested. Each text says what to do.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The library cannot be used.
    #[error("{0}")]
    Library(String),
    #[error(
        "the library was not built with resapi, so it cannot run in virtual time. `cluster dll test` checks its \
         Arbitrate in real time, and so does every lab in which it is the witness"
    )]
    NotSimulated,
    #[error("the library was built with another version of resapi; build it again with this one")]
    OtherVersion,
    #[error("the library has no type '{name}'; it has {}", .types.join(", "))]
    NoSuchType { name: String, types: Vec<String> },
    #[error("{} cannot be the witness: set QUORUM_CAPABLE, and implement arbitrate and release", .0.join(", "))]
    NotQuorumCapable(Vec<String>),
    #[error("the library has several quorum-capable types; choose one with --type: {}", .0.join(", "))]
    SeveralTypes(Vec<String>),
    /// Its properties are wrong, or `open` has failed.
    #[error("the type cannot be opened: {0}")]
    Refused(String),
    #[error("the type escapes virtual time: {0}")]
    Escaped(String),
}

/// A quorum-capable type with values for its private properties.
#[derive(Clone)]
pub struct Algorithm {
    exchange: Exchange,
    pub type_name: String,
    /// As in a lab, a type of the storage class is a disk witness, and any other is a file share witness.
    pub witness_kind: Witness,
    /// The file, as a scenario names it; `None` for a type that is linked in.
    pub library: Option<String>,
    /// By name, as text. Lists are separated by commas.
    pub properties: BTreeMap<String, String>,
}

impl Algorithm {
    /// The type of this name in a library; without a name, its only quorum-capable type.
    ///
    /// # Errors
    /// If there is no such type, or it is not quorum-capable.
    pub fn new(exchange: Exchange, type_name: Option<&str>, library: Option<String>) -> Result<Algorithm, Error> {
        let algorithm = Algorithm {
            exchange,
            type_name: String::new(),
            witness_kind: Witness::FileShare,
            library,
            properties: BTreeMap::new(),
        };
        let (mut types, mut named, mut capable) = (Vec::new(), Vec::new(), Vec::new());
        for report in algorithm.send(Command::ListTypes)? {
            let Report::Type { name, is_quorum_capable, is_storage } = report else { continue };
            types.push(format!("'{name}'"));
            if type_name.is_none_or(|wanted| names::same(wanted, &name)) {
                named.push(format!("'{name}'"));
                let kind = if is_storage { Witness::Disk } else { Witness::FileShare };
                capable.extend(is_quorum_capable.then_some((name, kind)));
            }
        }
        match capable.as_slice() {
            [(name, kind)] => Ok(Algorithm { type_name: name.clone(), witness_kind: *kind, ..algorithm }),
            [] if named.is_empty() => Err(Error::NoSuchType { name: type_name.unwrap_or_default().to_owned(), types }),
            [] => Err(Error::NotQuorumCapable(named)),
            several => Err(Error::SeveralTypes(several.iter().map(|(name, _)| format!("'{name}'")).collect())),
        }
    }

    /// Sets a private property. It is checked when the type is opened.
    #[must_use]
    pub fn set(mut self, name: &str, value: impl ToString) -> Algorithm {
        self.properties.insert(name.to_owned(), value.to_string());
        self
    }

    pub(super) fn send(&self, command: Command) -> Result<Vec<Report>, Error> {
        let reply = (self.exchange)(&Message { version: VERSION, command }.encode());
        Vec::<Report>::decode(&reply).ok_or(Error::OtherVersion)
    }

    /// The line of a scenario that makes it the witness `Q`. `mode` is empty, or words with a space before them.
    pub(super) fn witness_line(&self, mode: &str) -> String {
        let library = self.library.as_ref().map(|file| format!(" library \"{file}\"")).unwrap_or_default();
        let values: Vec<String> = self.properties.iter().map(|(name, value)| format!(" {name} \"{value}\"")).collect();
        let set = if values.is_empty() { "" } else { " set" };
        format!("witness Q type \"{}\"{library}{mode}{set}{}", self.type_name, values.concat())
    }
}

impl std::fmt::Debug for Algorithm {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {:?}", self.type_name, self.properties)
    }
}
