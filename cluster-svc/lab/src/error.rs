//! Why a lab, or one of its nodes, does not run. Each message includes its cause.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_engine::LayoutError;
use wolfden_node::net::join::NodeNameError;
use wolfden_node::store::fork_cluster::ForkError;

use super::options::{MAX_NODES, READY_TIMEOUT};

/// Why a lab cannot start.
#[derive(Debug, thiserror::Error)]
pub enum LabError {
    #[error("a lab cannot have {0} nodes; use 1 to {MAX_NODES}")]
    NodeCount(u32),
    #[error(transparent)]
    NodeName(#[from] NameError),
    #[error(
        "--subnet names the node '{name}', but the lab's nodes are {}; add it with --node",
        .nodes.join(", ")
    )]
    UnknownSubnetNode { name: String, nodes: Vec<String> },
    #[error("{}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))]
    Document(Vec<wolfden_config::Problem>),
    /// The nodes run, but the cluster has refused a part of the document.
    #[error("the cluster cannot be configured: {0}")]
    Configuration(String),
    /// With `--wait`: the cluster has not settled in time, or a role has failed.
    #[error("{0}")]
    NotStarted(String),
    #[error("a spare disk cannot be created: {0}")]
    Disk(String),
    #[error("the lab cannot run in the background: {0}")]
    Detach(io::Error),
    #[error(transparent)]
    Layout(#[from] LayoutError),
    /// The options would put an existing node on other networks.
    #[error(
        "node {node} of the lab in {path} uses different networks from those specified; omit \
         --networks and --subnet, or use a new folder"
    )]
    OtherSubnets { path: PathBuf, node: String },
    /// The lab cannot listen on its port.
    #[error("the lab cannot listen: {0}; use another port, or port 0 for any free port")]
    Listen(io::Error),
    #[error(
        "the lab cannot listen on {address}: {error}; specify a free port and a local address, or \
         0.0.0.0 for all addresses"
    )]
    ListenAt { address: std::net::SocketAddr, error: io::Error },
    #[error(
        "{} is not empty and does not contain a lab; specify a new or empty folder with --dir",
        .0.display()
    )]
    NotALab(PathBuf),
    #[error("{} does not contain a lab", .0.display())]
    NoLab(PathBuf),
    #[error(transparent)]
    OtherVersion(wolfden_node::store::identity::IdentityError),
    #[error("the folder {} was deleted or moved, so the lab has stopped", .0.display())]
    FolderGone(PathBuf),
    #[error(
        "the nodes need about {needed} threads, but only {available} more can be started; raise \
         the process limit (`ulimit -u`, or --pids-limit for a container), or use fewer nodes"
    )]
    ThreadLimit { needed: usize, available: usize },
    /// Another lab has the directory.
    #[error(
        "a lab is already running in {path} (process {pid}, at {url}). To stop it, run `cluster \
         --cluster {url} down`"
    )]
    AlreadyRunning {
        path: PathBuf,
        /// The process of that lab.
        pid: u32,
        /// Where it answers.
        url: String,
    },
    /// The node that is to be rebuilt does not exist.
    #[error("the lab has no node '{name}' to rebuild; its nodes are {}", .nodes.join(", "))]
    UnknownNode { name: String, nodes: Vec<String> },
    #[error("{path}: {error}; specify another folder with --dir")]
    Directory { path: PathBuf, error: io::Error },
    #[error("{path} is damaged ({error}); restore the file, or delete it to go on without it")]
    DamagedFile { path: PathBuf, error: serde_json::Error },
    #[error("{path} was not deleted: {error}")]
    NotDeleted { path: PathBuf, error: io::Error },
    /// The folder is a copy of a lab that is still there.
    #[error(
        "{path} is a copy of the lab in {original}; nothing was started, and the original was not \
         touched. To turn the copy into a separate cluster, run\n    {remedy}"
    )]
    Copy {
        /// The copy.
        path: PathBuf,
        /// The original.
        original: PathBuf,
        /// The command that turns the copy into a separate cluster.
        remedy: String,
    },
    #[error(
        "{} is a link, so this lab might change the files of another; replace the link with a \
         copy of its target",
        .0.display()
    )]
    Link(PathBuf),
    /// The folder holds no usable cluster.
    #[error("the lab in {path} cannot be used: {error}")]
    Unusable { path: PathBuf, error: ForkError },
    /// A node did not start.
    #[error("node {node} did not start: {failure}")]
    Node { node: String, failure: NodeFailure },
    /// None of the existing nodes can start.
    #[error("none of the lab's nodes can start: {}", format_failures(.failures))]
    NoNodeStarted { failures: Vec<(String, NodeFailure)> },
    #[error("the lab cannot make requests: {0}")]
    Client(reqwest::Error),
    #[error("the lab cannot make requests: {0}")]
    RestClient(#[from] wolfden_client::rest::Error),
    #[error("the lab cannot install signal handlers: {0}")]
    Signals(io::Error),
}

impl LabError {
    /// For a request that needs a file of the lab which cannot be read or written.
    pub(crate) fn into_refusal(self) -> Refusal {
        Refusal::new(win32::ERROR_ACCESS_DENIED, self.to_string())
    }
}

/// Why a new node cannot have a name.
#[derive(Debug, thiserror::Error)]
pub enum NameError {
    #[error(transparent)]
    Invalid(#[from] NodeNameError),
    #[error(
        "'{0}' could be mistaken for an option or a node ID; use a name that contains a letter and \
         does not start with a hyphen"
    )]
    Ambiguous(String),
    #[error(
        "the node folder {} is already used for something else; choose another name",
        .0.display()
    )]
    FolderTaken(PathBuf),
}

fn format_failures(failures: &[(String, NodeFailure)]) -> String {
    let mut reasons: Vec<String> =
        failures.iter().map(|(name, failure)| format!("{name}: {failure}")).collect();
    if failures.iter().all(|(_, failure)| failure.is_data_error()) {
        let advice = "no intact node is left to rebuild from; try `cluster repair FOLDER`, or \
            restore a copy of the folder";
        reasons.push(advice.into());
    }
    reasons.join("; ")
}

/// Why a node's Cluster service did not start, or has exited.
#[derive(Clone, Debug, thiserror::Error)]
pub enum NodeFailure {
    #[error("the lab is shutting down")]
    LabStopping,
    #[error("it is not a node of this lab")]
    UnknownNode,
    #[error("it is already running")]
    AlreadyRunning,
    /// [`LabOptions::service`](crate::LabOptions::service) is empty.
    #[error("no program was specified")]
    NoProgram,
    /// Its log folder cannot be prepared, or its program cannot be executed.
    #[error("{path}: {error}")]
    Io { path: PathBuf, error: Arc<io::Error> },
    #[error("it exited immediately")]
    ExitedAtOnce,
    #[error("its output cannot be read")]
    NoStdout,
    #[error("it was not ready within {} s", READY_TIMEOUT.as_secs())]
    ReadyTimeout,
    #[error("it printed {line:?}: {error}")]
    BadReadyLine { line: String, error: Arc<serde_json::Error> },
    #[error("{output}")]
    Exited {
        /// Its last panic, or else the end of its error output. Only for display.
        output: String,
        /// Its exit code says that its store or identity is unusable.
        is_data_error: bool,
    },
}

impl NodeFailure {
    /// Whether rebuilding the node's store from the other nodes would help.
    pub(super) fn is_data_error(&self) -> bool {
        matches!(self, NodeFailure::Exited { is_data_error: true, .. })
    }

    /// The message, with the remedy if one is known.
    pub(super) fn with_advice(&self, name: &str) -> String {
        if !self.is_data_error() {
            return self.to_string();
        }
        format!(
            "{self}. Run `cluster lab start {name} --rebuild` to rebuild its store from the other \
             nodes. The old store is set aside"
        )
    }
}
