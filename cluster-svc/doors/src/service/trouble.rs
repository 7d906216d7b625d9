//! Why a service does not run, and what to do about it.
//!
//! Store and identity errors say what was found and where. The remedy depends on the reader: a user starting services
//! by hand is told which option to use; a lab, which knows the other nodes, learns from the exit code that it can
//! rebuild the node.

use std::path::Path;
use std::process::ExitCode;

use cluster_node::clock::Clock;
use cluster_node::identity::IdentityError;
use cluster_node::join::JoinError;
use cluster_node::log::LogWriter;
use cluster_node::start::StartError;

/// The exit code when what the node has in its folder cannot be used. `--rebuild` helps, if other nodes run.
pub const DATA_EXIT: u8 = 3;

/// Why a service does not run.
#[derive(Debug)]
pub(super) struct Trouble {
    /// In words.
    pub(super) text: String,
    /// What is in the folder cannot be used.
    is_data: bool,
    /// The identity, which knows the other nodes, is gone as well.
    is_identity: bool,
    /// The event that the real service writes.
    event: Option<u32>,
}

impl Trouble {
    /// There is a store, and nothing says whose it is.
    pub(super) fn no_identity(directory: &Path) -> Trouble {
        let text = format!("{} has a store, but identity.json is missing", directory.display());
        Trouble { text, is_data: true, is_identity: true, event: None }.with_event(1090)
    }

    fn of_store(text: String, is_data: bool) -> Trouble {
        Trouble { text, is_data, is_identity: false, event: None }.with_event(1057)
    }

    /// Another process has the port, or the system refuses it.
    pub(super) fn no_port(text: String) -> Trouble {
        Trouble::from(text).with_event(1105)
    }

    fn with_event(self, event: u32) -> Trouble {
        Trouble { event: Some(event), ..self }
    }

    /// The same while quorum is forced: nobody else has the database that cannot be used.
    pub(super) fn while_forcing(self) -> Trouble {
        if self.is_data { self.with_event(1575) } else { self }
    }

    /// Writes it into the cluster log, if the node has one by now. Nobody can ask a service that does not run.
    pub(super) fn log(&self, directory: &Path) {
        let file = directory.join("log").join("cluster.log");
        if let Some((log, thread)) = file.exists().then(|| LogWriter::open(&file, Clock::start()).ok()).flatten() {
            let event = self.event.map(|id| format!(" (event {id})")).unwrap_or_default();
            log.error("CS", format!("{}{event}", self.text));
            drop(log);
            thread.finish();
        }
    }

    /// Tells it on the error output. The result is the exit code.
    pub(super) fn tell(&self, of_lab: bool) -> ExitCode {
        let remedy = match (self.is_data && !of_lab, self.is_identity) {
            (false, _) => "",
            (true, false) => {
                ". If other nodes of its cluster run, start it with --rebuild: its store is rebuilt from them, and \
                 the old one is kept aside. Otherwise restore a copy of the folder"
            }
            (true, true) => {
                ". Restore a copy of the file; or, if other nodes of its cluster run, start it with --rebuild --join \
                 ADDRESS --secret-file FILE, the address and the identity.json of one of them: its store is rebuilt, \
                 and the old one is kept aside"
            }
        };
        eprintln!("cluster-svc: {}{remedy}", self.text);
        ExitCode::from(if self.is_data { DATA_EXIT } else { 1 })
    }
}

impl From<String> for Trouble {
    fn from(text: String) -> Trouble {
        Trouble { text, is_data: false, is_identity: false, event: None }
    }
}

impl From<IdentityError> for Trouble {
    fn from(error: IdentityError) -> Trouble {
        let is_damaged = matches!(error, IdentityError::Damaged { .. });
        Trouble { text: error.to_string(), is_data: is_damaged, is_identity: is_damaged, event: None }.with_event(1090)
    }
}

impl From<StartError> for Trouble {
    fn from(error: StartError) -> Trouble {
        match error {
            StartError::Identity(error) => error.into(),
            StartError::Store(ref store) => Trouble::of_store(error.to_string(), store.is_damage()),
            StartError::Engine { .. } => Trouble::of_store(error.to_string(), true),
            StartError::Record { .. } | StartError::Io(_) => error.to_string().into(),
        }
    }
}

impl From<JoinError> for Trouble {
    fn from(error: JoinError) -> Trouble {
        let trouble = Trouble::from(error.to_string());
        match error {
            JoinError::Refused { .. } => trouble.with_event(1070),
            JoinError::OtherSecret { .. } => trouble.with_event(1570),
            JoinError::NobodyHelped { .. } => trouble.with_event(1653),
        }
    }
}
