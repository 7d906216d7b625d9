//! What a view is made from.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use wolfden_api::call::MonitorKey;
use wolfden_api::{Millis, NodeId, Time};
use wolfden_engine::Engine;
use wolfden_engine::state::{ClusterState, Resource};

/// Everything a view is made from, at one moment.
#[derive(Clone, Copy)]
pub struct ViewContext<'a> {
    /// The replicated state.
    pub state: &'a ClusterState,
    /// The responding node's own status.
    pub local: &'a LocalStatus,
    /// The responding node's identity.
    pub node_info: &'a NodeInfo,
    /// The processes of the nodes.
    pub peers: &'a BTreeMap<NodeId, NodeProcesses>,
}

/// One node's own status, which is not part of the replicated state.
#[derive(Clone, Debug, PartialEq)]
pub struct LocalStatus {
    /// The node's monotonic time, for `last_heard`.
    pub now: Time,
    /// The current cluster time, for the times in the replicated state.
    pub cluster_time: Time,
    /// The node is in contact with a majority.
    pub quorate: bool,
    /// The node has lost contact with the majority, but keeps its resources running for now.
    pub in_grace: bool,
    /// The service has lost quorum, and waits to be restarted.
    pub is_stopped: bool,
    /// Who leads, as far as the node knows.
    pub leader: Option<NodeId>,
    /// When each other node was last heard.
    pub last_heard: BTreeMap<NodeId, Time>,
    /// How long after the last contact with a node its groups start elsewhere.
    pub fence: Millis,
    /// This incarnation of the node was started with prevent quorum.
    pub prevent_quorum: bool,
    /// How often the node's thread was busy for longer than each of several thresholds.
    pub busy_counts: Vec<u64>,
    /// The nodes' reports on whether they reach the quorum device.
    pub reach_reports: wolfden_engine::ReachReports,
    /// What the leader has decided about the votes.
    pub votes: wolfden_engine::VoteStatus,
}

impl LocalStatus {
    /// The status of a node's engine at that node's time `now`.
    #[must_use]
    pub fn from_engine(engine: &Engine, now: Time, busy_counts: Vec<u64>) -> LocalStatus {
        let others = engine.state().nodes.keys().copied().filter(|id| *id != engine.config().node);
        LocalStatus {
            now,
            cluster_time: engine.cluster_time(),
            quorate: engine.is_quorate(now),
            in_grace: engine.is_in_grace(now),
            is_stopped: engine.restart_time().is_some(),
            leader: engine.leader(),
            last_heard: others.filter_map(|id| Some((id, engine.last_heard(id)?))).collect(),
            fence: wolfden_engine::membership::fence_length(engine.state().longest_grace_timeout()),
            prevent_quorum: engine.config().prevent_quorum,
            busy_counts,
            reach_reports: engine.reach_reports().clone(),
            votes: engine.vote_status(),
        }
    }
}

/// The identity and settings of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeInfo {
    /// Which node answers.
    pub node: NodeId,
    pub name: String,
    /// Where its cluster log is.
    pub log_path: PathBuf,
    /// It runs in a lab.
    pub lab: bool,
    /// Why the node is no longer a member, with advice. Set once another node has reported it.
    pub expulsion: Option<String>,
}

/// A node's last report of its processes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeProcesses {
    /// The process of its service.
    pub process_id: Option<u32>,
    /// Where its API listens: `http://127.0.0.1:4711`.
    pub api_address: Option<String>,
    /// Its Resource Monitors and their processes.
    pub monitors: Arc<BTreeMap<MonitorKey, u32>>,
}

/// The process id of the monitor that hosts the resource on its owner node.
pub(super) fn monitor_process_id(context: ViewContext<'_>, resource: &Resource) -> Option<u32> {
    let group = context.state.groups.get(&resource.group)?;
    let peer = context.peers.get(&group.owner)?;
    // A process under Wine is reported per resource, as if each had its own monitor.
    let dedicated = peer.monitors.get(&MonitorKey::Separate(resource.id));
    dedicated.or_else(|| peer.monitors.get(&context.state.monitor_of(resource))).copied()
}
