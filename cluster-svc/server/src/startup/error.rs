//! Why a service does not run, and what to do about it.
//!
//! Store and identity errors say what was found and where. The remedy depends on the reader: a user
//! is told the options of the command that started the service; a lab, which knows the other nodes,
//! learns from the exit code that it can rebuild the node.

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use tokio::task::JoinError as TaskError;
use wolfden_api::codes::events;
use wolfden_node::clock::Clock;
use wolfden_node::event_loop::NodeError;
use wolfden_node::fencing::ServiceLockError;
use wolfden_node::log::LogWriter;
use wolfden_node::net::join::{JoinError, NodeNameError};
use wolfden_node::security::cluster_secret::SECRET_VARIABLE;
use wolfden_node::store::StartError;
use wolfden_node::store::backup::BackupError;
use wolfden_node::store::fork_cluster::ForkError;
use wolfden_node::store::identity::{self, IdentityError};
use wolfden_node::store::node_dirs::is_node_folder;

use super::RunOptions;
use crate::cmrp::CmrpError;

/// What precedes an error on the service's standard error.
pub const ERROR_PREFIX: &str = "cluster-svc: ";

/// The exit code when the data in the node's folder is unusable. `--rebuild` helps if other nodes
/// are running.
pub const EXIT_BAD_DATA: u8 = 3;

/// What has started the service. That decides which commands an error can advise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Launcher {
    Lab,
    /// `cluster node run`, `join` or `restore`, perhaps through systemd.
    Machine,
    /// `cluster-svc run`.
    Service,
}

impl Launcher {
    pub(super) fn from_options(options: &RunOptions) -> Launcher {
        if options.lab {
            Launcher::Lab
        } else if options.in_words {
            Launcher::Machine
        } else {
            Launcher::Service
        }
    }
}

/// Why the service failed to start or run. Each message includes that of its source.
#[derive(Debug, thiserror::Error)]
pub(super) enum ServiceError {
    #[error(transparent)]
    NodeName(#[from] NodeNameError),
    #[error(
        "--listen {0}: the other nodes need a specific address to connect to; specify this \
         machine's network address"
    )]
    UnspecifiedListenAddress(SocketAddr),
    #[error(
        "--api {0}: this endpoint is for local programs only; use --listen ADDRESS to serve the \
         API to other machines"
    )]
    ApiNotOnLoopback(SocketAddr),

    #[error("the event loop cannot be created: {0}")]
    Runtime(#[source] io::Error),
    #[error("signals: {0}")]
    Signals(#[source] io::Error),
    #[error("{}: {source}", path.display())]
    File { path: PathBuf, source: io::Error },
    #[error("the shared directory: {0}")]
    SharedDir(#[source] io::Error),
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Lock(#[from] ServiceLockError),
    #[error(transparent)]
    Bind(#[from] BindError),

    #[error(transparent)]
    Bootstrap(#[from] BootstrapError),
    #[error(transparent)]
    Secret(#[from] SecretError),
    #[error(transparent)]
    Join(#[from] JoinError),
    #[error("{} has a store, but identity.json is missing", directory.display())]
    MissingIdentity { directory: PathBuf },
    #[error(transparent)]
    Start(#[from] StartError),
    /// Like `Start`, while quorum is being forced, when no other node can replace a damaged store.
    #[error(transparent)]
    ForceQuorum(StartError),

    #[error(transparent)]
    Cmrp(#[from] CmrpError),
    #[error("the API cannot be served: {0}")]
    HttpServer(#[source] io::Error),
    #[error(transparent)]
    Node(#[from] NodeError),
    #[error(transparent)]
    NodeTask(#[from] TaskError),
    #[error("the service cannot restart itself: {0}; start it again")]
    Restart(#[source] io::Error),
}

/// A port is in use, or may not be bound.
#[derive(Debug, thiserror::Error)]
pub(super) enum BindError {
    #[error("cannot listen on {address}: {source}")]
    Address { address: SocketAddr, source: io::Error },
    /// Binding failed on an interface other than the node's first.
    #[error("cannot listen on {}, port {}: {source}", address.ip(), address.port())]
    Interface { address: SocketAddr, source: io::Error },
    #[error("no single port is free on all of {}; use other addresses", interfaces.join(", "))]
    NoCommonPort { interfaces: Vec<String> },
    #[error("the API cannot be served at {address}: {source}")]
    PublicApi { address: SocketAddr, source: io::Error },
}

/// The node's folder does not allow the kind of start that the options ask for.
#[derive(Debug, thiserror::Error)]
pub(super) enum BootstrapError {
    #[error(
        "{} belongs to node '{node}' of a cluster already; start it without --form and --join, or \
         with another --dir",
        directory.display()
    )]
    AlreadyMember { directory: PathBuf, node: String },
    #[error(
        "{} belongs to node '{stored}', not '{requested}'; correct the node name",
        directory.display()
    )]
    WrongNode { directory: PathBuf, stored: String, requested: String },
    #[error(
        "{} holds no node yet; add --form for a new cluster, or --join ADDRESS of a member",
        directory.display()
    )]
    NotMember { directory: PathBuf },
    #[error("the addresses of the other nodes are unknown")]
    NoSponsors,
    #[error(
        "{} is a copy of {}, where node '{node}' of cluster {cluster} lives; nothing was started. \
         To turn the copy into a separate cluster, start it with --as-copy",
        directory.display(),
        original.display()
    )]
    Copied { directory: PathBuf, original: PathBuf, node: String, cluster: String },
    #[error(
        "{} comes from another machine, on which node '{node}' may still run; nothing was started. \
         If this machine takes its place, run `cluster node join TOKEN --replace`; if it is a \
         further node, `cluster node join TOKEN --rebuild --name NAME --listen ADDRESS`. If no \
         other node is left, start it with --force-quorum",
        directory.display()
    )]
    OtherMachine { directory: PathBuf, node: String },
    #[error("{0}. It knows no other node to rebuild from")]
    RestoredWithoutPeers(RestoredFolder),
    #[error("{folder}. It could not join again: {source}")]
    RejoinFailed { folder: RestoredFolder, source: Box<JoinError> },
    #[error(transparent)]
    Fork(Box<ForkError>),
    #[error("the backup cannot be restored: {0}")]
    Restore(Box<BackupError>),
    /// `--as-copy` found no identity after it had forked the cluster.
    #[error("{} holds no node", directory.display())]
    EmptyCopy { directory: PathBuf },
}

/// The folder of a node that was restored from a backup.
#[derive(Debug, thiserror::Error)]
#[error(
    "{} was restored from a copy, and lacks the later changes of node '{node}'",
    directory.display()
)]
pub(super) struct RestoredFolder {
    pub(super) directory: PathBuf,
    pub(super) node: String,
}

const SECRET_FILE_REMEDY: &str =
    "specify a member's identity.json, or a file that contains only the secret";

/// The secret of the cluster to join is missing or invalid.
#[derive(Debug, thiserror::Error)]
pub(super) enum SecretError {
    #[error(
        "joining requires the cluster secret; pass --secret-file with a member's identity.json, or \
         set {SECRET_VARIABLE}"
    )]
    NotGiven,
    #[error("the variable {SECRET_VARIABLE} holds no secret; set it to a member's secret")]
    InvalidVariable,
    #[error("{}: {source}; {SECRET_FILE_REMEDY}", file.display())]
    UnreadableFile { file: PathBuf, source: io::Error },
    #[error("{}: it holds no secret; {SECRET_FILE_REMEDY}", file.display())]
    InvalidFile { file: PathBuf },
}

/// What is unusable in a node's folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Damage {
    Store,
    /// The identity file, which lists the other nodes.
    Identity,
}

impl From<IdentityError> for ServiceError {
    fn from(error: IdentityError) -> ServiceError {
        ServiceError::Start(error.into())
    }
}

impl ServiceError {
    /// Returns a function that attaches `path` to an I/O error.
    pub(super) fn at_path(path: &Path) -> impl FnOnce(io::Error) -> ServiceError {
        move |source| ServiceError::File { path: path.to_owned(), source }
    }

    /// `None` if the error does not come from damaged data.
    fn damage(&self) -> Option<Damage> {
        let error = match self {
            ServiceError::Start(error) | ServiceError::ForceQuorum(error) => error,
            ServiceError::MissingIdentity { .. } => return Some(Damage::Identity),
            _ => return None,
        };
        match error {
            StartError::Identity(error) => {
                matches!(error, IdentityError::Damaged { .. }).then_some(Damage::Identity)
            }
            StartError::Store(error) => error.is_corruption().then_some(Damage::Store),
            StartError::Engine { .. } => Some(Damage::Store),
            StartError::InvalidCluster(_) | StartError::Io(_) => None,
        }
    }

    /// The id of the event that Windows logs in this case, if it has one.
    fn event_id(&self) -> Option<u32> {
        match self {
            ServiceError::ForceQuorum(_) if self.damage().is_some() => {
                Some(events::DM_DATABASE_CORRUPT_OR_MISSING_FIXQUORUM)
            }
            ServiceError::Start(error) | ServiceError::ForceQuorum(error) => match error {
                StartError::Identity(_) => Some(events::CS_EVENT_REG_OPERATION_FAILED),
                StartError::Store(_) | StartError::Engine { .. } => {
                    Some(events::DM_DATABASE_CORRUPT_OR_MISSING)
                }
                StartError::InvalidCluster(_) | StartError::Io(_) => None,
            },
            ServiceError::MissingIdentity { .. } => Some(events::CS_EVENT_REG_OPERATION_FAILED),
            ServiceError::Bind(_) => Some(events::CS_EVENT_RPC_INIT_FAILED),
            ServiceError::Join(JoinError::Refused { .. } | JoinError::Expelled(_)) => {
                Some(events::NM_EVENT_BEGIN_JOIN_FAILED)
            }
            ServiceError::Join(JoinError::WrongSecret { .. }) => {
                Some(events::SERVICE_CONNECT_AUTHENTICATION_FAILURE)
            }
            ServiceError::Join(JoinError::TimedOut { .. }) => Some(events::SERVICE_NO_CONNECTIVITY),
            ServiceError::NodeName(_)
            | ServiceError::UnspecifiedListenAddress(_)
            | ServiceError::ApiNotOnLoopback(_)
            | ServiceError::Runtime(_)
            | ServiceError::Signals(_)
            | ServiceError::File { .. }
            | ServiceError::SharedDir(_)
            | ServiceError::Io(_)
            | ServiceError::Lock(_)
            | ServiceError::Bootstrap(_)
            | ServiceError::Secret(_)
            | ServiceError::Cmrp(_)
            | ServiceError::HttpServer(_)
            | ServiceError::Node(_)
            | ServiceError::NodeTask(_)
            | ServiceError::Restart(_) => None,
        }
    }

    /// Appends the error to the node's cluster log, if that exists; a stopped service cannot be
    /// queried.
    pub(super) fn log(&self, directory: &Path, launcher: Launcher) {
        let file = directory.join("log").join("cluster.log");
        if is_node_folder(directory)
            && identity::check_format(directory).is_ok()
            && file.exists()
            && let Ok((log, thread)) = LogWriter::open(&file, Clock::start())
        {
            let event = self.event_id().map(|id| format!(" (event {id})")).unwrap_or_default();
            log.error("CS", format!("{self}{}{event}", self.remedy(launcher)));
            drop(log);
            thread.finish();
        }
    }

    /// Prints the error and its remedy to stderr, and returns the exit code.
    pub(super) fn report(&self, launcher: Launcher) -> ExitCode {
        eprintln!("{ERROR_PREFIX}{self}{}", self.remedy(launcher));
        if self.damage().is_some() { ExitCode::from(EXIT_BAD_DATA) } else { ExitCode::FAILURE }
    }

    /// The end of the message, for errors whose remedy depends on the launcher; empty for the
    /// others.
    fn remedy(&self, launcher: Launcher) -> &'static str {
        match launcher {
            Launcher::Lab if self.damage().is_some() => "",
            Launcher::Lab | Launcher::Service => self.remedy_for_service(),
            Launcher::Machine => self.remedy_for_machine(),
        }
    }

    /// The remedy in terms of the options of `cluster-svc run`.
    fn remedy_for_service(&self) -> &'static str {
        match (self.damage(), self) {
            (Some(Damage::Store), _) => {
                ". If other nodes of its cluster are running, start it with --rebuild to copy \
                 their store; the old store is set aside. Otherwise, restore a copy of the folder"
            }
            (Some(Damage::Identity), _) => {
                ". Restore a copy of the file. Or, if another node is running, start this one with \
                 --rebuild --join ADDRESS --secret-file FILE, using that node's address and \
                 identity.json; the old store is set aside"
            }
            (None, ServiceError::Bind(BindError::Address { .. })) => {
                "; use another port, or port 0 for any"
            }
            (None, ServiceError::Bind(BindError::Interface { .. })) => {
                "; use another address or port"
            }
            (None, ServiceError::Bind(BindError::PublicApi { .. })) => {
                "; use another port with --api"
            }
            (None, ServiceError::Bootstrap(BootstrapError::NoSponsors)) => {
                "; add --join ADDRESS of one of them"
            }
            (None, ServiceError::Bootstrap(BootstrapError::RestoredWithoutPeers(_))) => {
                "; if there are any, start it with --rebuild --join ADDRESS. If this folder is all \
                 that is left of the cluster, start it with --as-copy"
            }
            (None, ServiceError::Bootstrap(BootstrapError::RejoinFailed { .. })) => {
                ". If this folder is all that is left of the cluster, start it with --as-copy"
            }
            (None, _) => "",
        }
    }

    /// The remedy in terms of the `cluster node` commands (docs/guides/disaster-recovery.md).
    fn remedy_for_machine(&self) -> &'static str {
        match (self.damage(), self) {
            (Some(Damage::Store), _) => {
                ". If other nodes of its cluster are running, use `cluster node run --rebuild \
                 --setup` to copy their store; the old store is set aside. Otherwise see `cluster \
                 repair --help` and `cluster node restore --help`"
            }
            (Some(Damage::Identity), _)
            | (None, ServiceError::Bootstrap(BootstrapError::NoSponsors)) => {
                ". Get a token from `cluster node token` on a member, and rejoin: `cluster node \
                 join TOKEN --rebuild --listen ADDRESS`"
            }
            (
                None,
                ServiceError::Bind(
                    BindError::Address { source, .. } | BindError::Interface { source, .. },
                ),
            ) if source.kind() == io::ErrorKind::AddrNotAvailable => {
                ". This machine has no such address. Set the node's new address with `cluster node \
                 run --setup --listen ADDRESS`; if every machine's address has changed, add --peer \
                 with another member's address"
            }
            (None, ServiceError::Bind(BindError::Address { address, .. }))
                if !address.ip().is_loopback() =>
            {
                "; use another port with --listen ADDRESS:PORT"
            }
            (None, ServiceError::Bind(BindError::Interface { .. })) => {
                "; use another port with --listen ADDRESS:PORT"
            }
            (None, ServiceError::Bind(BindError::Address { .. } | BindError::PublicApi { .. })) => {
                "; use another port with --port"
            }
            (
                None,
                ServiceError::Bootstrap(
                    BootstrapError::RestoredWithoutPeers(_) | BootstrapError::RejoinFailed { .. },
                ),
            ) => {
                ". If other members are running, rejoin: `cluster node join TOKEN --rebuild`. If \
                 this folder is all that is left of the cluster: `cluster node run --as-copy`"
            }
            (None, ServiceError::Lock(ServiceLockError::AlreadyRunning { .. })) => {
                ". Stop it with `systemctl stop wolfden`; after `cluster stop`, the process keeps \
                 running and waits for `cluster start`"
            }
            (None, ServiceError::Cmrp(_)) => {
                ". The node keeps these options until it is given others, or --no-cmrp"
            }
            (None, _) => "",
        }
    }
}
