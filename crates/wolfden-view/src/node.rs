//! The JSON view of a node.

use serde::{Deserialize, Serialize};
use wolfden_engine::state::{ClusterState, DrainStatus, Node};

use super::ViewContext;
use super::states::{NodeState, NodeStatusInformation};

/// A node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct NodeView {
    /// Its name.
    pub name: String,
    /// Its id, "1" to "64".
    pub id: String,
    /// `Up`, `Down`, `Paused` or `Joining`. A node without quorum reports the nodes that it hears
    /// as `Joining`, and the others as `Down`.
    pub state: NodeState,
    /// Whether it leads the replicated log, as far as the responding node knows. This is an
    /// implementation detail.
    pub leader: bool,
    /// It owns the quorum resource.
    pub quorum_owner: bool,
    /// The vote assigned by the administrator.
    pub node_weight: u32,
    /// 1 if its vote counts; 0 if the cluster removed it because the node is not up or to keep the
    /// total odd.
    pub dynamic_weight: u32,
    /// Whether it is quarantined or isolated.
    pub status_information: NodeStatusInformation,
    /// Time until its quarantine expires, ms; null if it is not quarantined or must be released
    /// manually.
    pub quarantine_ends_ms: Option<u64>,
    /// 1 if quorum was forced without this node. The node has to join, and must not form a cluster.
    pub needs_prevent_quorum: u32,
    /// The progress of its drain.
    #[cfg_attr(feature = "schema", schema(value_type = crate::schemas::DrainStatus))]
    pub drain_status: DrainStatus,
    /// The software version it last started; null if unknown.
    pub version: Option<String>,
    /// The process id of its service; null if unknown.
    pub process_id: Option<u32>,
    /// Where its service listens for other nodes.
    pub address: String,
    /// Where its API listens; null if unknown.
    pub api_address: Option<String>,
    /// How long ago the answering node last heard it, ms; 0 for itself, null for never.
    pub last_heard_ms: Option<u64>,
    /// Its site, which is the first part of its `FaultDomainId`; absent if it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
    /// Names of the groups it owns.
    pub groups: Vec<String>,
}

impl NodeView {
    /// One node.
    #[must_use]
    pub fn new(context: ViewContext<'_>, node: &Node) -> NodeView {
        let ViewContext { state, local, node_info, peers } = context;
        let peer = peers.get(&node.id);
        let is_self = node.id == node_info.node;
        let last_heard_ms = || local.last_heard.get(&node.id).map(|at| local.now.since(*at).0);
        let groups =
            state.groups.values().filter(|g| g.owner == node.id).map(|g| g.config.name.clone());
        let status_information = if node.quarantined_until.is_some() {
            NodeStatusInformation::Quarantined
        } else if node.isolated_since.is_some() {
            NodeStatusInformation::Isolated
        } else {
            NodeStatusInformation::Normal
        };

        NodeView {
            name: node.config.name.clone(),
            id: node.id.to_string(),
            state: node_state(context, node),
            leader: local.leader == Some(node.id),
            quorum_owner: state.quorum_owner() == Some(node.id),
            node_weight: node.config.weight,
            dynamic_weight: dynamic_weight(state, node),
            status_information,
            quarantine_ends_ms: node
                .quarantined_until
                .filter(|at| at.0 != u64::MAX)
                .map(|at| at.since(local.cluster_time).0),
            needs_prevent_quorum: needs_prevent_quorum(state, node),
            drain_status: node.drain,
            version: node.program_version.clone(),
            process_id: peer.and_then(|p| p.process_id),
            address: node.config.address.clone(),
            api_address: peer.and_then(|p| p.api_address.clone()),
            last_heard_ms: if is_self { Some(0) } else { last_heard_ms() },
            site: state.site(node.id).map(str::to_owned),
            groups: groups.collect(),
        }
    }

    /// All nodes, by id.
    #[must_use]
    pub fn all(context: ViewContext<'_>) -> Vec<NodeView> {
        context.state.nodes.values().map(|n| NodeView::new(context, n)).collect()
    }
}

/// Without quorum, the replicated state describes a membership that no longer exists.
fn node_state(context: ViewContext<'_>, node: &Node) -> NodeState {
    let ViewContext { state, local, node_info, .. } = context;
    if local.quorate || local.in_grace {
        return node.into();
    }

    let timeout = state.heartbeats_between(node_info.node, node.id).detection_time();
    let is_heard = local.last_heard.get(&node.id).is_some_and(|at| local.now.since(*at) < timeout);
    if !local.is_stopped && (node.id == node_info.node || is_heard) {
        NodeState::Joining
    } else {
        NodeState::Down
    }
}

/// DynamicWeight of a node: does its vote count in the log at the last change applied?
fn dynamic_weight(state: &ClusterState, node: &Node) -> u32 {
    u32::from(state.quorum.voters.voters.contains(&node.voter))
}

/// NeedsPreventQuorum: quorum was forced, and this node has not joined the forced cluster yet
/// (reference 7.6).
fn needs_prevent_quorum(state: &ClusterState, node: &Node) -> u32 {
    u32::from(state.needs_prevent_quorum(node))
}
