//! Quorum: who votes, where the witness is, how many votes are needed, and what that means now.
//!
//! The votes are those of the log at the last change that the answering node has applied, and the
//! sentences are computed by running each failure through the engine's own arithmetic
//! ([`wolfden_engine::quorum::explain`]).
//!
//! The witness's host is the node on which the witness votes. Another node confirms the witness by
//! seeing the host's heartbeat change on the device, which shows that both reach the same device.

use clusreg::VecSet;
use serde::{Deserialize, Serialize};
use wolfden_api::{Millis, NodeId, Witness};
use wolfden_engine::quorum::{self, Model, NoVote, NodeVote, Votes, WitnessVote};
use wolfden_engine::replica::VoterChange;
use wolfden_engine::state::{ClusterState, Node, NodeState, ResourceState, WitnessState};
use wolfden_engine::{Reach, ReachReport, ReachReports, VoteDecision};

use super::ViewContext;
use crate::lookup;
use crate::states;

/// The votes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct QuorumView {
    /// How votes are counted.
    #[cfg_attr(feature = "schema", schema(value_type = crate::schemas::QuorumType))]
    pub quorum_type: Model,
    /// The witness, if there is one.
    pub quorum_resource: Option<String>,
    /// Path of the quorum log on the device.
    pub path: String,
    /// Its size in bytes, or a special value that selects the model: 0, 1024, 4194304.
    pub max_quorum_log_size: u32,
    /// 1: votes follow the membership.
    pub dynamic_quorum: u32,
    /// The node that gives up its vote first when one has to; 0 for none.
    #[serde(rename = "LowerQuorumPriorityNodeID")]
    pub lower_quorum_priority_node_id: u32,
    /// 1: quorum was forced, and quorum settings are ignored until the normal vote count is
    /// restored.
    pub fix_quorum: u32,
    /// The node that forced quorum.
    pub forced_by: Option<String>,
    /// The lineage of this cluster's state; `0` when quorum was never forced.
    pub lineage: String,
    /// All nodes, voting or not.
    pub voters: Vec<VoterView>,
    /// The witness as a voter.
    pub witness: Option<WitnessView>,
    /// Number of active votes.
    pub votes: u32,
    /// Votes needed for quorum.
    pub needed: u32,
    /// Votes present, as far as the responding node knows.
    pub present: u32,
    /// The responding node can reach enough votes.
    pub quorate: bool,
    /// A plain-text explanation.
    pub explanation: Vec<String>,
}

/// A node as a voter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct VoterView {
    /// The node.
    pub node: String,
    /// Its id.
    pub id: u32,
    /// The vote assigned by the administrator.
    pub node_weight: u32,
    /// 1: the cluster counts it.
    pub dynamic_weight: u32,
    /// 1 if its vote is in force. A node keeps its vote for a moment after losing its `NodeWeight`.
    pub vote: u32,
    /// It is up, as far as the answering node knows.
    pub up: bool,
    /// How long ago the answering node last heard it, ms; 0 for itself, null for never.
    pub heard_ms: Option<u64>,
    /// Why its vote is inactive; null if active.
    pub why: Option<String>,
}

/// The witness as a voter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct WitnessView {
    #[cfg_attr(feature = "schema", schema(value_type = crate::schemas::WitnessKind))]
    pub kind: Witness,
    /// The quorum resource.
    pub resource: String,
    /// The state of that resource.
    pub state: states::ResourceState,
    /// The node that owns it.
    pub owner_node: Option<String>,
    /// WitnessDynamicWeight: 1 when its vote counts.
    pub dynamic_weight: u32,
    /// The node where it votes; null when it votes nowhere.
    pub host_node: Option<String>,
    /// The ownership epoch: counts the arbitrations won.
    pub epoch: Option<u64>,
    /// How long it has voted there, ms.
    pub since_ms: Option<u64>,
    /// The responding node's partition can use it, as far as that node knows.
    pub healthy: bool,
    /// Why its vote is inactive; null if active.
    pub why: Option<String>,
    /// The voting nodes that are up and cannot use it, or have not confirmed yet that they reach
    /// it. Omitted if none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_reached_by: Vec<WitnessProblemView>,
}

/// A node that does not reach the witness.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct WitnessProblemView {
    /// The node.
    pub node: String,
    /// What is wrong; null while the node is still looking.
    pub problem: Option<String>,
}

impl QuorumView {
    /// The votes as this node sees them now.
    #[must_use]
    pub fn new(context: ViewContext<'_>) -> QuorumView {
        let ViewContext { state, local, .. } = context;
        let votes = state.votes_in_force();
        let up = nodes_up(context);
        // A node without quorum cannot know.
        let healthy = local.quorate && witness_is_healthy(state, &local.reach_reports);

        let voters: Vec<VoterView> =
            state.nodes.values().map(|n| voter_view(context, &votes, &up, n)).collect();
        let witness =
            state.quorum.witness.as_ref().map(|w| witness_view(context, &votes, w, healthy));
        let from_witness = if healthy && votes.witness_has_vote() { 1 } else { 0 };
        let present = voters.iter().filter(|v| v.up).map(|v| v.vote).sum::<u32>() + from_witness;

        QuorumView {
            quorum_type: state.quorum.model,
            quorum_resource: state.chosen_quorum_resource().map(|r| r.config.name.clone()),
            path: state.hive.sz("Quorum", "Path").unwrap_or_default(),
            max_quorum_log_size: state
                .hive
                .dword("Quorum", "MaxQuorumLogSize")
                .unwrap_or(state.quorum.model.size()),
            dynamic_quorum: u32::from(votes.dynamic_quorum),
            lower_quorum_priority_node_id: votes.lower_priority.map_or(0, |id| id.0),
            fix_quorum: u32::from(state.quorum.forced_by.is_some()),
            forced_by: state.quorum.forced_by.map(|id| lookup::node_name(state, id)),
            lineage: state.quorum.lineage.to_string(),
            voters,
            witness,
            votes: saturating_u32(votes.total()),
            needed: saturating_u32(quorum::votes_needed(&votes)),
            present,
            quorate: local.quorate,
            explanation: explanation(context, &votes, &up, healthy),
        }
    }

    /// Converts a cluster's response back to the inputs of the engine's quorum arithmetic: the
    /// votes, the nodes that are up, and whether the witness is usable. For
    /// `cluster quorum explain`.
    #[must_use]
    pub fn to_votes(&self) -> (Votes, VecSet<NodeId>, bool) {
        let vote = |v: &VoterView| {
            let is_configured = v.node_weight == 1 && self.quorum_type != Model::DiskOnly;
            let weight = is_configured || v.vote == 1;
            (NodeId(v.id), NodeVote { weight, dynamic: v.dynamic_weight == 1 })
        };
        let lower = NodeId(self.lower_quorum_priority_node_id);
        let votes = Votes {
            nodes: self.voters.iter().map(vote).collect(),
            witness: self
                .witness
                .as_ref()
                .map(|w| WitnessVote { kind: w.kind, dynamic: w.dynamic_weight == 1 }),
            dynamic_quorum: self.dynamic_quorum == 1,
            lower_priority: self.voters.iter().any(|v| NodeId(v.id) == lower).then_some(lower),
        };

        let up = self.voters.iter().filter(|v| v.up).map(|v| NodeId(v.id)).collect();
        (votes, up, self.witness.as_ref().is_some_and(|w| w.healthy))
    }
}

/// The nodes in the responding node's partition, as far as it knows. Without quorum no node is
/// declared down, so those heard from within half the detection time count; the others have been
/// silent for longer.
fn nodes_up(context: ViewContext<'_>) -> VecSet<NodeId> {
    let ViewContext { state, local, node_info, .. } = context;
    let limit = Millis(state.config.detection_time().0 / 2);
    let is_up = |n: &&Node| {
        if local.quorate {
            return n.state == NodeState::Up;
        }
        n.id == node_info.node
            || local.last_heard.get(&n.id).is_some_and(|at| local.now.since(*at) <= limit)
    };
    state.nodes.values().filter(is_up).map(|n| n.id).collect()
}

/// The witness can be used when the node that hosts it is a member. Its resource must be online
/// unless it has a vote: a survivor that needs that vote hosts it even if the resource has failed.
fn witness_is_healthy(state: &ClusterState, reports: &ReachReports) -> bool {
    let is_online = state.quorum_resource().is_some_and(|r| r.state == ResourceState::Online);
    let host = state.quorum.witness.as_ref().and_then(|w| w.host);
    let has_host =
        host.is_some_and(|h| state.nodes.get(&h.node).is_some_and(|n| n.state == NodeState::Up));

    let has_vote = state.votes().witness_has_vote();
    let allows_use = |(node, report): &(NodeId, ReachReport)| match report.reach {
        _ if report.host == Some(*node) && report.problem.is_some() => false,
        Reach::Confirmed => true,
        // A node that has just started, or a new host, does not put a voting witness in doubt.
        Reach::Unconfirmed => has_vote,
        Reach::OtherDevice => false,
    };

    (is_online || has_vote) && has_host && missing_reach(state, reports).iter().all(allows_use)
}

/// The reports of the nodes that have not confirmed the witness, or cannot use it now.
fn missing_reach(state: &ClusterState, reports: &ReachReports) -> Vec<(NodeId, ReachReport)> {
    let mut reports = state.witness_reach(reports);
    reports.retain(|(_, report)| report.reach != Reach::Confirmed || report.problem.is_some());
    reports
}

/// `None` if the node has a vote. Without quorum, `is_up` may also be true of a node that is
/// running and has not joined.
pub fn why_node_has_no_vote(
    state: &ClusterState,
    votes: &Votes,
    node: &Node,
    is_up: bool,
) -> Option<NoVote> {
    Some(match NoVote::of_node(votes, node.id, is_up)? {
        NoVote::OddTotal if node.state != NodeState::Up || node.leaving => NoVote::NotMember,
        NoVote::OddTotal if state.quorum.forced_by.is_some() => NoVote::Forced,
        reason => reason,
    })
}

/// As a node with quorum sees it; `None` if the witness has a vote.
pub fn why_witness_has_no_vote(
    state: &ClusterState,
    votes: &Votes,
    reports: &ReachReports,
) -> Option<NoVote> {
    if votes.witness_has_vote() {
        return None;
    }
    if missing_reach(state, reports).iter().any(|(_, report)| report.problem.is_some()) {
        return Some(NoVote::WitnessNotReached);
    }
    Some(match NoVote::of_witness(witness_is_healthy(state, reports)) {
        NoVote::WitnessNotNeeded if state.quorum.forced_by.is_some() => NoVote::Forced,
        reason => reason,
    })
}

/// Describes a node's vote, with the reason if the vote is inactive. `up` is the result of
/// `nodes_up`, which may differ from the replicated node states when there is no quorum.
fn voter_view(
    context: ViewContext<'_>,
    votes: &Votes,
    up: &VecSet<NodeId>,
    node: &Node,
) -> VoterView {
    let ViewContext { state, local, node_info, .. } = context;
    let vote =
        votes.nodes.get(&node.id).copied().unwrap_or(NodeVote { weight: false, dynamic: false });
    let is_up = up.contains(&node.id);

    let last_heard_ms = || local.last_heard.get(&node.id).map(|at| local.now.since(*at).0);
    VoterView {
        node: node.config.name.clone(),
        id: node.id.0,
        node_weight: node.config.weight,
        dynamic_weight: u32::from(vote.dynamic),
        vote: u32::from(votes.has_vote(node.id)),
        up: is_up,
        heard_ms: if node.id == node_info.node { Some(0) } else { last_heard_ms() },
        why: why_node_has_no_vote(state, votes, node, is_up).map(|reason| reason.to_string()),
    }
}

/// Describes the witness's vote, with the reason if the vote is inactive. `healthy` means that the
/// responding node's partition can use the witness, whether or not the witness has a vote.
fn witness_view(
    context: ViewContext<'_>,
    votes: &Votes,
    witness: &WitnessState,
    healthy: bool,
) -> WitnessView {
    let ViewContext { state, local, .. } = context;
    let resource = state.quorum_resource();
    let has_vote = votes.witness_has_vote();

    let problem_view = |(node, report): (NodeId, ReachReport)| WitnessProblemView {
        node: lookup::node_name(state, node),
        problem: report.problem,
    };
    let not_reached_by: Vec<WitnessProblemView> =
        missing_reach(state, &local.reach_reports).into_iter().map(problem_view).collect();

    let why = if local.quorate || has_vote {
        why_witness_has_no_vote(state, votes, &local.reach_reports)
    } else {
        Some(NoVote::WitnessNotUsable)
    };

    WitnessView {
        kind: witness.kind,
        resource: resource.map(|r| r.config.name.clone()).unwrap_or_default(),
        state: resource.map_or(states::ResourceState::Offline, |r| state.displayed_state(r).into()),
        owner_node: state.quorum_owner().map(|id| lookup::node_name(state, id)),
        dynamic_weight: u32::from(has_vote),
        host_node: witness.host.map(|h| lookup::node_name(state, h.node)),
        epoch: witness.host.map(|h| h.epoch),
        since_ms: witness.host.map(|h| local.cluster_time.since(h.since).0),
        healthy,
        why: why.map(|reason| reason.to_string()),
        not_reached_by,
    }
}

/// What the leader is about to do to the votes, or cannot do; `None` if they need no change.
fn explain_decision(state: &ClusterState, decision: VoteDecision) -> Option<String> {
    let describe = |change| match change {
        VoterChange::AddLearner(voter) => {
            format!("copy the database to {}", state.voter_name(voter))
        }
        VoterChange::Promote(voter) => format!("give {} a vote", state.voter_name(voter)),
        VoterChange::Demote(voter) | VoterChange::Remove(voter) => {
            format!("take the vote from {}", state.voter_name(voter))
        }
    };
    Some(match decision {
        VoteDecision::Unnecessary => return None,
        VoteDecision::Due(change) => format!("The cluster is about to {}.", describe(change)),
        VoteDecision::Blocked { change: Some(change), by } => {
            format!("The cluster cannot {} yet, because {by}.", describe(change))
        }
        VoteDecision::Blocked { change: None, by } => format!("The votes may still change: {by}."),
    })
}

/// Explains the votes in sentences, followed by any witness problems, forced quorum, and this
/// node's lack of quorum. `healthy` means that the witness can be used.
fn explanation(
    context: ViewContext<'_>,
    votes: &Votes,
    up: &VecSet<NodeId>,
    healthy: bool,
) -> Vec<String> {
    let ViewContext { state, local, .. } = context;

    // Predictions about the next failure assume that the survivors reach the witness, so they are
    // left out if a node does not.
    let misses_witness = missing_reach(state, &local.reach_reports)
        .iter()
        .any(|(_, report)| report.problem.is_some());
    let explain = if misses_witness && votes.witness_has_vote() {
        quorum::explain_present
    } else {
        quorum::explain
    };
    let name_of = |id: NodeId| lookup::node_name(state, id);
    let mut sentences = if !local.quorate {
        quorum::explain_last_known(votes, &name_of)
    } else if state.quorum.forced_by.is_some() {
        // The votes decide nothing while quorum is forced.
        Vec::new()
    } else {
        explain(votes, up, healthy, &name_of)
    };

    let possible_voters =
        up.iter().filter(|id| votes.nodes.get(id).is_some_and(|vote| vote.weight)).count();
    if healthy
        && votes.dynamic_quorum
        && votes.total() == 3
        && possible_voters == 2
        && state.quorum.forced_by.is_none()
    {
        let text = "With two voting nodes and a witness, dynamic quorum does not reduce the \
            total below 3.";
        sentences.push(text.to_owned());
    }

    let decision = local.votes.decision.filter(|_| local.quorate);
    sentences.extend(decision.and_then(|decision| explain_decision(state, decision)));
    for (node, report) in missing_reach(state, &local.reach_reports) {
        let name = lookup::node_name(state, node);
        if let Some(problem) = report.problem {
            sentences.push(format!("{name} cannot count on the witness: {problem}."));
        }
    }

    if let Some(id) = state.quorum.forced_by {
        let name = lookup::node_name(state, id);
        sentences.push(format!(
            "Quorum was forced on {name}: quorum settings are ignored until the normal vote count \
             is restored."
        ));
    }

    if local.in_grace {
        let text = "This node has no quorum yet. While it arbitrates or waits for the other nodes, \
            it keeps its groups running but starts no new ones.";
        sentences.push(text.to_owned());
    } else if !local.quorate {
        let text = "This node has no quorum: it runs nothing, reports its last known state, and \
            keeps trying to join.";
        sentences.push(text.to_owned());
    }
    sentences
}

fn saturating_u32(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}
