//! What a view is made from.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use cluster_engine::call::MonitorKey;
use cluster_engine::state::ClusterState;
use cluster_engine::{Engine, Millis, NodeId, Time};

/// Everything a view is made from, at one moment.
#[derive(Clone, Copy)]
pub struct Sight<'a> {
    /// What the nodes agree on.
    pub state: &'a ClusterState,
    /// How it looks from here.
    pub vantage: &'a Vantage,
    /// Who answers.
    pub facts: &'a Facts,
    /// The processes of the nodes.
    pub peers: &'a BTreeMap<NodeId, Peer>,
}

/// How the cluster looks from one node: what is not part of the replicated state.
#[derive(Clone, Debug, PartialEq)]
pub struct Vantage {
    /// Now, as the node measures time: for when it heard whom.
    pub now: Time,
    /// Cluster time now: for everything that the replicated state has.
    pub cluster_time: Time,
    /// The node is in contact with a majority.
    pub quorate: bool,
    /// It is not, and keeps its resources running for now.
    pub in_grace: bool,
    /// Who leads, as far as the node knows.
    pub leader: Option<NodeId>,
    /// When each other node was last heard.
    pub last_heard: BTreeMap<NodeId, Time>,
    /// How long after the last contact with a node its groups start elsewhere.
    pub fence: Millis,
    /// This incarnation of the node was started with prevent quorum.
    pub prevent_quorum: bool,
    /// How often the node's thread was busy for longer than some lengths of time.
    pub busy: Vec<u64>,
}

impl Vantage {
    /// Of a node's engine, at that node's time `now`.
    #[must_use]
    pub fn of(engine: &Engine, now: Time, busy: Vec<u64>) -> Vantage {
        let others = engine.state().nodes.keys().copied().filter(|id| *id != engine.config().node);
        Vantage {
            now,
            cluster_time: engine.cluster_time(),
            quorate: engine.is_quorate(now),
            in_grace: engine.is_in_grace(now),
            leader: engine.leader(),
            last_heard: others.filter_map(|id| Some((id, engine.last_heard(id)?))).collect(),
            fence: cluster_engine::membership::fence_length(engine.state().longest_grace_timeout()),
            prevent_quorum: engine.config().prevent_quorum,
            busy,
        }
    }
}

/// What is fixed while a node runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Facts {
    /// Which node answers.
    pub node: NodeId,
    pub name: String,
    /// Where its cluster log is.
    pub log_path: PathBuf,
    /// It runs in a lab.
    pub lab: bool,
}

/// What a node last told of its processes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Peer {
    /// The process of its service.
    pub process_id: Option<u32>,
    /// Where its API listens: `http://127.0.0.1:4711`.
    pub api_address: Option<String>,
    /// Its Resource Monitors and their processes.
    pub monitors: Arc<BTreeMap<MonitorKey, u32>>,
}
