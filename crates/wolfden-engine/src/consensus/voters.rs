//! How the leader adjusts votes to the rules of [`quorum`](crate::quorum), one voter at a time.
//!
//! The log's voter set *is* the set of votes in force. In each step, the leader computes the
//! target from the configured votes, the membership and the witness, and proposes one change: a
//! newcomer becomes a learner, a learner that has caught up gets its vote, a vote is revoked, a
//! store that is gone is removed. While quorum is forced, only the node that forced it votes.
//!
//! A vote moves only when a majority of the voters after the change has just responded. The
//! membership is not enough for that: a node that crashed counts as up for a whole detection time.

use clusreg::VecSet;
use wolfden_api::NodeId;

use crate::consensus::vote_decision::{VoteDecision, VoteObstacle};
use crate::context::Context;
use crate::membership::Membership;
use crate::membership::lease::{Contact, WitnessHealth};
use crate::quorum::{Change, Model, NodeVote, Voter, Votes, WitnessVote, next_change, rebalance};
use crate::replica::{VoterChange, VoterId, Voters};
use crate::state::{ClusterState, Node, NodeState, ResourceState};
use crate::witness::reach::limit_health;

/// Everything that the desired voter set depends on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct VoterInputs {
    replica_applied: u64,
    state_applied: u64,
    leader: VoterId,
    is_witness_hosted: bool,
    health: WitnessHealth,
}

/// What the leader knows about the witness.
#[derive(Clone, Copy, Debug)]
pub(super) struct WitnessKnowledge {
    /// By its acknowledgements alone.
    pub(super) health: WitnessHealth,
    /// The owner of the quorum resource does not try to host it for now.
    pub(super) is_given_up: bool,
}

/// The leader's progress towards the desired voter set.
#[derive(Debug, Default)]
pub(super) struct VoterChanges {
    /// The inputs for which the voter set last needed no change.
    settled_inputs: Option<VoterInputs>,
    /// The pending change that gives or takes a vote, and the applied log index when it became due.
    vote_change: Option<(VoterChange, u64)>,
}

impl VoterChanges {
    /// Whether a voter change is needed, and may be proposed now. `None` unless this node leads.
    pub(super) fn decide(
        &mut self,
        contact: Contact<'_>,
        membership: &Membership,
        witness: WitnessKnowledge,
    ) -> Option<VoteDecision> {
        let Contact { cx, replicas, .. } = contact;
        let leading = replicas.leading()?;
        let current = leading.voters();
        let state = cx.state();

        // This runs at every step and nearly always finds nothing to change, so that result is
        // cached.
        let inputs = VoterInputs {
            replica_applied: leading.applied(),
            state_applied: state.applied,
            leader: leading.id(),
            is_witness_hosted: contact.witness_host().is_some(),
            health: limit_health(witness.health, state, &cx.reach_reports),
        };
        let is_settled = self.settled_inputs == Some(inputs);
        let change = if is_settled { None } else { next_voter_change(state, current, inputs) };
        self.settled_inputs = change.is_none().then_some(inputs);

        let moves_a_vote = |change: VoterChange| {
            matches!(change, VoterChange::Promote(_)) || current.voters.contains(&change.subject())
        };
        let vote_change = change.filter(|change| moves_a_vote(*change));
        if vote_change != self.vote_change.map(|(pending, _)| pending) {
            self.vote_change = vote_change.map(|change| (change, leading.applied()));
        }

        let obstacle = match (change, vote_change) {
            (_, Some(change)) => self.obstacle_to(change, contact, membership, inputs.health),
            (Some(_), None) => None,
            (None, None) => witness_obstacle(cx, current, inputs, witness),
        };
        Some(match (change, obstacle) {
            (change, Some(by)) => VoteDecision::Blocked { change, by },
            (Some(change), None) => VoteDecision::Due(change),
            (None, None) => VoteDecision::Unnecessary,
        })
    }

    /// What keeps the leader from giving or taking a vote now.
    fn obstacle_to(
        &self,
        change: VoterChange,
        contact: Contact<'_>,
        membership: &Membership,
        health: WitnessHealth,
    ) -> Option<VoteObstacle> {
        let Contact { cx, replicas, .. } = contact;
        let state = cx.state();
        let leading = replicas.leading()?;
        let connectivity = membership.connectivity();
        // Without dynamic quorum, an absent node is owed its vote, but must catch up to get it.
        let is_absent = |node: &Node| {
            change == VoterChange::Promote(node.voter)
                && node.state != NodeState::Up
                && !contact.is_reachable(node.id)
        };

        if is_cluster_stopping(state) {
            Some(VoteObstacle::ClusterStopping)
        } else if state.nodes.values().any(is_absent) {
            Some(VoteObstacle::NodeAbsent)
        } else if !self.has_majority_after_vote_change(contact) {
            let is_possible = can_keep_majority(state, leading.voters(), change, health);
            Some(if is_possible { VoteObstacle::Responses } else { VoteObstacle::NoMajority })
        } else if !membership.grace().is_vote_change_applied(contact, membership.positions()) {
            Some(VoteObstacle::PreviousChange)
        } else if connectivity.is_link_suspected(cx) || connectivity.is_pruned(cx.node()) {
            Some(VoteObstacle::LinkInDoubt)
        } else {
            None
        }
    }

    /// Whether a majority of the new voter set has stored the log up to the point at which the
    /// change became due, and has responded within half a detection time.
    fn has_majority_after_vote_change(&self, contact: Contact<'_>) -> bool {
        let Contact { cx, replicas, .. } = contact;
        let Some((change, since)) = self.vote_change else { return false };
        let Some(leading) = replicas.leading() else { return false };
        let Ok(Voters { voters, .. }) = change.apply_to(leading.voters()) else { return false };
        let current = &leading.voters().voters;
        let moved = voters.difference(current).chain(current.difference(&voters)).count();
        assert!(moved <= 1, "old and new majorities overlap only if one vote moves at a time");

        // A quarantined node responds too, but the members must not come to depend on it.
        let is_grant = matches!(change, VoterChange::Promote(_));
        let is_down = |voter: VoterId| {
            cx.state().nodes.values().any(|n| n.voter == voter && n.state == NodeState::Down)
        };
        let has_responded = |voter: &&VoterId| {
            (is_grant || !is_down(**voter))
                && leading.matched(**voter).is_some_and(|matched| matched >= since)
                && contact
                    .voter_acked(**voter)
                    .is_some_and(|at| cx.now().since(at).0 < cx.detection_time().0 / 2)
        };
        voters.iter().filter(has_responded).count() > voters.len() / 2
    }
}

/// What the leader still expects of the witness, when the votes need no change as things stand.
fn witness_obstacle(
    cx: &Context,
    current: &Voters,
    inputs: VoterInputs,
    knowledge: WitnessKnowledge,
) -> Option<VoteObstacle> {
    let state = cx.state();
    let witness = state.quorum.witness.as_ref().filter(|witness| !witness.is_leaving)?;
    if is_cluster_stopping(state) {
        return None;
    }

    let is_online = state.quorum_resource().is_some_and(|r| r.state == ResourceState::Online);
    let is_hosted = inputs.is_witness_hosted && witness.host.is_some();
    if is_online && !is_hosted && !knowledge.is_given_up {
        return Some(VoteObstacle::WitnessNotHosted);
    }
    let is_unheard = knowledge.health == WitnessHealth::Unknown;
    if is_online && is_hosted && (is_unheard || state.is_witness_being_confirmed(&cx.reach_reports))
    {
        return Some(VoteObstacle::WitnessUnconfirmed);
    }

    // A witness whose resource has failed keeps voting for as long as quorum depends on it.
    let lost = VoterInputs { health: WitnessHealth::Lost, ..inputs };
    let may_lose_vote = inputs.health != lost.health
        && (is_unheard || !is_online)
        && next_voter_change(state, current, lost)
            .is_some_and(|change| can_keep_majority(state, current, change, lost.health));
    may_lose_vote.then_some(VoteObstacle::WitnessInDoubt)
}

/// Whether the voters that are left after a change include a majority that can respond.
fn can_keep_majority(
    state: &ClusterState,
    current: &Voters,
    change: VoterChange,
    health: WitnessHealth,
) -> bool {
    let Ok(Voters { voters, .. }) = change.apply_to(current) else { return false };
    let witness = state.quorum.witness.as_ref().filter(|_| health != WitnessHealth::Lost);
    let up = state.nodes.values().filter(|node| node.state == NodeState::Up);
    let present = up.map(|node| node.voter).chain(witness.map(|witness| witness.voter));
    present.filter(|voter| voters.contains(voter)).count() > voters.len() / 2
}

/// A cluster that stops keeps its votes: any majority of them can start it again. A node that joins
/// still gets the log.
fn is_cluster_stopping(state: &ClusterState) -> bool {
    let is_staying = |node: &Node| node.state == NodeState::Up && !node.leaving;
    state.shutdown.stopping || !state.nodes.values().any(is_staying)
}

/// The next step from the `current` voter set towards the desired one; `None` if no change is
/// needed.
fn next_voter_change(
    state: &ClusterState,
    current: &Voters,
    inputs: VoterInputs,
) -> Option<VoterChange> {
    let witness = state.quorum.witness.as_ref();
    let is_hosted = inputs.is_witness_hosted;
    let is_assigned = |id: &VoterId| {
        state.nodes.values().any(|n| n.voter == *id) || witness.is_some_and(|w| w.voter == *id)
    };

    // Stores that belong to no node or witness: a learner is removed at once, a voter as an
    // ordinary step below.
    if let Some(orphan) = current.learners.iter().find(|v| !is_assigned(v)) {
        return Some(VoterChange::Remove(*orphan));
    }

    // Add as a learner the store of a node that is not down, or of a hosted witness.
    let needs_adding = |n: &&Node| n.state != NodeState::Down && !current.contains(n.voter);
    if let Some(node) = state.nodes.values().find(needs_adding) {
        return Some(VoterChange::AddLearner(node.voter));
    }
    if let Some(witness) =
        witness.filter(|w| is_hosted && !w.is_leaving && !current.contains(w.voter))
    {
        return Some(VoterChange::AddLearner(witness.voter));
    }

    let witness_has_vote = witness.is_some_and(|w| current.voters.contains(&w.voter));
    let is_witness_healthy = match inputs.health {
        WitnessHealth::Healthy if is_hosted => true,
        // Keep the witness's vote as it is.
        WitnessHealth::Healthy | WitnessHealth::Unknown => witness_has_vote,
        WitnessHealth::Lost => false,
    };

    let up = state.present_nodes();
    let orphans: Vec<VoterId> =
        current.voters.iter().filter(|v| !is_assigned(v)).copied().collect();
    let current_votes = votes_of(state, current);
    let wanted = target_votes(state, &current_votes, &up, is_witness_healthy);

    // A node that is stopping still takes part in the change.
    let is_stopping = |node: &&Node| node.state == NodeState::Up && node.leaving;
    let mut running = up.clone();
    running.extend(state.nodes.values().filter(is_stopping).map(|node| node.id));
    let change = match next_change(&current_votes, &wanted, &running, is_witness_healthy) {
        // Among running nodes, one that is stopping loses its vote first.
        Some(Change::Take(Voter::Node(id))) if up.contains(&id) => {
            next_change(&current_votes, &wanted, &up, is_witness_healthy)
        }
        change => change,
    };

    // An orphaned voter is absent, or soon will be, so remove it first, unless it is the only
    // voter.
    if let Some(orphan) = orphans.first()
        && current.voters.len() > 1
    {
        return Some(VoterChange::Remove(*orphan));
    }
    let change = change?;
    if let Change::Take(_) = change {
        assert!(current.voters.len() > 1, "the last vote must never be removed");
    }
    match change {
        Change::Give(voter) => voter_id(state, voter).map(VoterChange::Promote),
        Change::Take(voter) => voter_id(state, voter).map(VoterChange::Demote),
    }
}

fn voter_id(state: &ClusterState, voter: Voter) -> Option<VoterId> {
    match voter {
        Voter::Node(id) => state.nodes.get(&id).map(|n| n.voter),
        Voter::Witness(_) => state.quorum.witness.as_ref().map(|w| w.voter),
    }
}

/// The votes that a voter set represents. Every voter has a vote in force, even if it is not
/// configured to have one and must lose it.
fn votes_of(state: &ClusterState, current: &Voters) -> Votes {
    let mut votes = state.votes();
    for (id, vote) in &mut votes.nodes {
        let is_voter = state.nodes.get(id).is_some_and(|n| current.voters.contains(&n.voter));
        *vote = NodeVote { weight: vote.weight || is_voter, dynamic: is_voter };
    }
    if let (Some(vote), Some(witness)) = (&mut votes.witness, &state.quorum.witness) {
        vote.dynamic = current.voters.contains(&witness.voter);
    }
    votes
}

/// The votes that should be in force.
fn target_votes(
    state: &ClusterState,
    current: &Votes,
    up: &VecSet<NodeId>,
    is_witness_healthy: bool,
) -> Votes {
    let configured = state.votes();
    let mut wanted = current.clone();
    for (id, vote) in &mut wanted.nodes {
        vote.weight =
            configured.nodes.get(id).is_some_and(|v| v.weight) && !state.is_being_evicted(*id);
    }

    if let Some(node) = state.quorum.forced_by {
        for (id, vote) in &mut wanted.nodes {
            *vote = NodeVote { weight: true, dynamic: *id == node };
        }
        if let Some(witness) = &mut wanted.witness {
            witness.dynamic = false;
        }
        return wanted;
    }
    if state.quorum.witness.as_ref().is_some_and(|w| w.is_leaving) {
        return node_only_votes(state, &wanted, up).unwrap_or_else(|| current.clone());
    }

    match state.quorum.model {
        Model::DiskOnly => {
            // The disk becomes the only voter once it has a copy of the log. Until then the votes
            // stay unchanged.
            let can_vote = is_witness_healthy || current.witness_has_vote();
            if can_vote {
                for vote in wanted.nodes.values_mut() {
                    vote.dynamic = false;
                }
                if let Some(witness) = &mut wanted.witness {
                    witness.dynamic = true;
                }
                return wanted;
            }
            current.clone()
        }
        Model::NodeMajority | Model::NodeAndDiskMajority | Model::NodeAndFileShareMajority => {
            let mut wanted = rebalance(&wanted, up, is_witness_healthy);
            // An unavailable witness cannot be given a vote, with or without dynamic quorum.
            if let Some(witness) = &mut wanted.witness
                && !is_witness_healthy
                && !current.witness_has_vote()
            {
                witness.dynamic = false;
            }
            wanted
        }
    }
}

/// The votes while a witness is being replaced or removed: those of the nodes alone. `None` if no
/// node that is up could vote.
fn node_only_votes(state: &ClusterState, votes: &Votes, up: &VecSet<NodeId>) -> Option<Votes> {
    let has_weight = |n: &Node| n.config.weight == 1 && !n.evicting;
    let any_has_weight = state.nodes.values().any(has_weight);
    let mut next = Votes { witness: None, ..votes.clone() };
    for (id, vote) in &mut next.nodes {
        vote.weight = !any_has_weight || state.nodes.get(id).is_some_and(has_weight);
    }

    let mut next = rebalance(&next, up, false);
    next.witness = votes.witness.map(|witness| WitnessVote { dynamic: false, ..witness });
    (next.total() > 0).then_some(next)
}
