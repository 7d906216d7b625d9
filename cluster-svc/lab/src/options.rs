//! Startup options of a lab.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use wolfden_engine::state::properties::Profile;
use wolfden_server::cmrp::ForeignClients;
use wolfden_server::rest::exposure::Exposure;

use crate::LabFile;

/// The dashboard's default port.
pub const DEFAULT_PORT: u16 = 7820;
/// How many nodes a lab can have: as many as a cluster.
pub const MAX_NODES: u32 = 64;
/// How many numbered disks a lab can have.
pub const MAX_DISKS: u32 = wolfden_config::Lab::MAX_DISKS;
/// The default number of nodes in a new lab.
pub(super) const DEFAULT_NODES: u32 = 3;
/// How long a service that exited unexpectedly stays down, as measured on Windows Server 2025.
const DEFAULT_RESTART_DELAY: Duration = Duration::from_secs(15);

/// How long a service may take until it is ready; joining may wait for a quorum.
pub(super) const READY_TIMEOUT: Duration = Duration::from_secs(75);

/// The options of a lab.
#[derive(Clone, Debug)]
pub struct LabOptions {
    /// The cluster of a new lab. It takes the place of `samples`, `profile` and `cluster_name`, and
    /// of the options for nodes, networks and disks. An existing lab must belong to this file, and
    /// applies it if it has changed.
    pub file: Option<LabFile>,
    /// How many nodes to start, from 1 to [`MAX_NODES`]. Any further nodes in the folder stay
    /// stopped. Defaults to the nodes that exist or are named, or to three if there are none.
    pub nodes: Option<u32>,
    /// Nodes that are to be members. Those that the folder lacks join, in this order; so do those
    /// that were evicted.
    pub node_names: Vec<String>,
    /// The minimum number of numbered disks, up to [`MAX_DISKS`]. Defaults to the existing disks,
    /// or to three in a new lab.
    pub disks: Option<u32>,
    /// How many networks all nodes share. Defaults to the existing networks; a new lab has one,
    /// unless there are `subnets`. With a single network, each node listens on 127.0.0.1 or on its
    /// previous address.
    pub networks: Option<u32>,
    /// Further networks, each with the names of its nodes. If empty, existing subnets are kept.
    pub subnets: Vec<Vec<String>>,
    /// The name prefix for new nodes; a number follows.
    pub node_prefix: String,
    /// The nodes' directory. Existing nodes are restarted. `None`: a temporary directory, removed
    /// at the end.
    pub dir: Option<PathBuf>,
    /// Port of the dashboard on 127.0.0.1; 0 is any free one. A port that is taken is replaced by
    /// another one, unless the lab is exposed.
    pub port: u16,
    /// How the dashboard can be reached other than at 127.0.0.1.
    pub exposure: Exposure,
    /// Open the dashboard in a browser once the lab is ready.
    pub open_browser: bool,
    /// The folder is a copy: turn it into a separate cluster.
    pub as_copy: bool,
    /// A new lab is the demo, and the lab runs the client of its ledger.
    pub samples: bool,
    /// The delay before restarting a service that exited unexpectedly; `None`: never. A node killed
    /// or stopped through the lab stays down until started through the lab.
    pub recover_after: Option<Duration>,
    /// The version of Windows and the timing of a new cluster.
    pub profile: Profile,
    /// Which nodes have their store rebuilt from the others.
    pub rebuild: Rebuild,
    /// The name of a new cluster.
    pub cluster_name: Option<String>,
    /// The command that starts a Cluster service, given the options of `cluster-svc run`. `None`:
    /// this executable with `service run`.
    pub service: Option<Vec<OsString>>,
    /// This process is the one that [`start_detached`](crate::start_detached) waits for.
    pub is_detached: bool,
    /// `--wait`: how many seconds the start may wait for the cluster to settle. It then fails if
    /// that takes longer, or if a resource has failed.
    pub wait: Option<u32>,
    /// Keep running when the terminal is closed, as under `nohup`.
    pub ignores_hang_up: bool,
    /// Write the file by which the `cluster` command finds the lab.
    pub announce: bool,
    /// Settings for third-party clients that use the real protocol (MS-CMRP).
    pub third_party_clients: ForeignClients,
}

impl Default for LabOptions {
    fn default() -> LabOptions {
        LabOptions {
            file: None,
            nodes: None,
            node_names: Vec::new(),
            disks: None,
            networks: None,
            subnets: Vec::new(),
            node_prefix: "n".into(),
            dir: None,
            port: DEFAULT_PORT,
            exposure: Exposure::default(),
            open_browser: false,
            as_copy: false,
            samples: false,
            recover_after: Some(DEFAULT_RESTART_DELAY),
            profile: Profile::default(),
            rebuild: Rebuild::Never,
            cluster_name: None,
            service: None,
            is_detached: false,
            wait: None,
            ignores_hang_up: false,
            announce: true,
            third_party_clients: ForeignClients::default(),
        }
    }
}

/// Which nodes get a new store at the start of a lab.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Rebuild {
    /// None. A damaged node stays down.
    #[default]
    Never,
    /// Those that are damaged.
    Damaged,
    /// This one, damaged or not.
    Node(String),
}
