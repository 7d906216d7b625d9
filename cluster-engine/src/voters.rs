//! How the leader adjusts votes to the rules of [`quorum`](crate::quorum), one voter at a time.
//!
//! The set of voters of the log *is* the set of votes in force. Each step the leader works out the target from the
//! configured votes, the membership and the witness, and proposes one change: a newcomer becomes a learner, a learner
//! that has caught up gets its vote, a vote is revoked, a store that is gone is removed. While quorum is forced, only
//! the node that forced it votes.
//!
//! A vote moves only when a majority of the voters after the change has just responded. The membership is not enough for
//! that: a node that crashed counts as up for a whole detection time.

use clusreg::VecSet;

use crate::NodeId;
use crate::engine::Engine;
use crate::lease::WitnessHealth;
use crate::quorum::{Change, Model, NodeVote, Voter, Votes, WitnessVote, next_change, rebalance};
use crate::replica::{VoterChange, VoterId, Voters};
use crate::state::{ClusterState, Node, NodeState};
use crate::{Component, Level};

/// What the wanted voters follow from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Basis {
    /// What is applied to the set of voters and to the state, and who leads.
    state: (u64, u64, VoterId),
    is_hosted: bool,
    health: WitnessHealth,
}

impl Engine {
    /// Proposes the next change, if one is due. Refused while another one is under way, or a learner is behind: then it is
    /// asked for again at the next step.
    pub(crate) fn keep_voters(&mut self) {
        let Some(leading) = self.leading() else { return };
        let (present, leads) = (leading.voters(), leading.id());
        // It is asked for at every step, and the answer is nearly always that nothing is to be changed.
        let state = (leading.applied(), self.state().applied, leads);
        let basis = Basis { state, is_hosted: self.witness_host().is_some(), health: self.witness_health() };
        if self.voters_at_rest == Some(basis) {
            return;
        }
        let change = self.wanted_change(present, basis);
        let moves_a_vote = |change: VoterChange| {
            matches!(change, VoterChange::Promote(_)) || present.voters.contains(&change.subject())
        };
        let moving = change.filter(|change| moves_a_vote(*change));
        let since = self.duties.vote_change.filter(|(wanted, _)| Some(*wanted) == moving).map(|(_, since)| since);
        self.duties.vote_change = moving.map(|change| (change, since.unwrap_or(state.0)));
        let must_wait = moving.is_some()
            && (self.is_cluster_stopping()
                || !self.has_majority_after_vote_change()
                || !self.are_votes_known()
                || self.is_link_suspected()
                || self.is_pruned(self.config.node));
        self.voters_at_rest = change.is_none().then_some(basis);
        let Some(change) = change.filter(|_| !must_wait) else { return };
        if matches!(change, VoterChange::Demote(id) | VoterChange::Remove(id) if id == leads) {
            return self.hand_over_leadership();
        }
        let proposed = self.leading_mut().is_some_and(|leading| leading.change_voters(change).is_ok());
        if proposed {
            self.has_proposed = true;
            let (what, voter) = match change {
                VoterChange::AddLearner(voter) => ("replicate the log to", voter),
                VoterChange::Promote(voter) => ("give a vote to", voter),
                VoterChange::Demote(voter) => ("take the vote from", voter),
                VoterChange::Remove(voter) => ("stop replicating the log to", voter),
            };
            let text = format!("Proposed to {what} {}.", self.state().voter_name(voter));
            self.note(Level::Debug, Component::Quorum, text);
        }
    }

    /// Has a majority of the voters after the wanted change stored the log as it was when that became due, and responded
    /// within half a detection time?
    fn has_majority_after_vote_change(&self) -> bool {
        let Some(((change, since), leading)) = self.duties.vote_change.zip(self.leading()) else { return false };
        let Ok(Voters { voters, .. }) = change.applied_to(leading.voters()) else { return false };
        let has_responded = |voter: &&VoterId| {
            leading.matched(**voter).is_some_and(|matched| matched >= since)
                && self.voter_acked(**voter).is_some_and(|at| self.now.since(at).0 < self.detection().0 / 2)
        };
        voters.iter().filter(has_responded).count() > voters.len() / 2
    }

    /// A cluster that stops keeps its votes: any majority of them can start it again. A node that joins still gets the log.
    fn is_cluster_stopping(&self) -> bool {
        let stays = |node: &Node| node.state == NodeState::Up && !node.leaving;
        self.state().whole.stopping || !self.state().nodes.values().any(stays)
    }

    fn wanted_change(&self, present: &Voters, basis: Basis) -> Option<VoterChange> {
        let state = self.state();
        let witness = state.quorum.witness.as_ref();
        let is_hosted = basis.is_hosted;
        let belongs =
            |id: &VoterId| state.nodes.values().any(|n| n.voter == *id) || witness.is_some_and(|w| w.voter == *id);
        // What does not belong any more. Without a vote it goes at once; with one it is a step like any other.
        if let Some(gone) = present.learners.iter().find(|v| !belongs(v)) {
            return Some(VoterChange::Remove(*gone));
        }
        // A store that is to be filled: of a node that is not gone, or of the witness when somebody hosts it.
        let is_coming = |n: &&Node| n.state != NodeState::Down && !present.has(n.voter);
        if let Some(node) = state.nodes.values().find(is_coming) {
            return Some(VoterChange::AddLearner(node.voter));
        }
        if let Some(witness) = witness.filter(|w| is_hosted && !w.is_leaving && !present.has(w.voter)) {
            return Some(VoterChange::AddLearner(witness.voter));
        }
        let has_vote = witness.is_some_and(|w| present.voters.contains(&w.voter));
        let healthy = match basis.health {
            WitnessHealth::Well if is_hosted => true,
            // Neither given nor taken.
            WitnessHealth::Well | WitnessHealth::Unknown => has_vote,
            WitnessHealth::Lost => false,
        };
        let up = state.present_nodes();
        let strangers: Vec<VoterId> = present.voters.iter().filter(|v| !belongs(v)).copied().collect();
        let present_votes = votes_of(state, present);
        let wanted = target(state, &present_votes, &up, healthy);
        // A node that is stopping still takes part in the change.
        let is_stopping = |node: &&Node| node.state == NodeState::Up && node.leaving;
        let mut running = up.clone();
        running.extend(state.nodes.values().filter(is_stopping).map(|node| node.id));
        let change = match next_change(&present_votes, &wanted, &running, healthy) {
            // Among running nodes, one that is stopping loses its vote first.
            Some(Change::Take(Voter::Node(id))) if up.contains(&id) => {
                next_change(&present_votes, &wanted, &up, healthy)
            }
            change => change,
        };
        // A stranger with a vote is absent, or about to be: taking its vote comes first, unless it is the only one.
        if let Some(stranger) = strangers.first().filter(|_| present.voters.len() > 1) {
            return Some(VoterChange::Remove(*stranger));
        }
        match change? {
            Change::Give(voter) => self.voter_id(voter).map(VoterChange::Promote),
            Change::Take(voter) => self.voter_id(voter).map(VoterChange::Demote),
        }
    }

    fn voter_id(&self, voter: Voter) -> Option<VoterId> {
        match voter {
            Voter::Node(id) => self.state().nodes.get(&id).map(|n| n.voter),
            Voter::Witness(_) => self.state().quorum.witness.as_ref().map(|w| w.voter),
        }
    }
}

/// The votes that a set of voters means. Whoever is in the set has a vote in force, whether or not it is configured to have
/// one: that is what has to be taken away from it.
fn votes_of(state: &ClusterState, present: &Voters) -> Votes {
    let mut votes = state.votes();
    for (id, vote) in &mut votes.nodes {
        let is_voter = state.nodes.get(id).is_some_and(|n| present.voters.contains(&n.voter));
        *vote = NodeVote { weight: vote.weight || is_voter, dynamic: is_voter };
    }
    if let (Some(vote), Some(witness)) = (&mut votes.witness, &state.quorum.witness) {
        vote.dynamic = present.voters.contains(&witness.voter);
    }
    votes
}

/// The votes that should be in force.
fn target(state: &ClusterState, present: &Votes, up: &VecSet<NodeId>, healthy: bool) -> Votes {
    let configured = state.votes();
    let mut wanted = present.clone();
    for (id, vote) in &mut wanted.nodes {
        vote.weight = configured.nodes.get(id).is_some_and(|v| v.weight) && !state.later.evicting.contains(id);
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
        return without_witness(state, &wanted, up).unwrap_or_else(|| present.clone());
    }
    match state.quorum.model {
        Model::DiskOnly => {
            // The disk alone votes, from the moment that it has a copy. Until then everything stays.
            let can_vote = healthy || present.witness_has_vote();
            if can_vote {
                for vote in wanted.nodes.values_mut() {
                    vote.dynamic = false;
                }
                if let Some(witness) = &mut wanted.witness {
                    witness.dynamic = true;
                }
                return wanted;
            }
            present.clone()
        }
        Model::NodeMajority | Model::NodeAndDiskMajority | Model::NodeAndFileShareMajority => {
            let mut wanted = rebalance(&wanted, up, healthy);
            // A witness that is not there cannot be given a vote, with dynamic quorum or without.
            if let Some(witness) = &mut wanted.witness
                && !healthy
                && !present.witness_has_vote()
            {
                witness.dynamic = false;
            }
            wanted
        }
    }
}

/// The votes on the way from one witness to another quorum: those of the nodes alone, whatever comes after. `None`: no node
/// that is up could vote.
fn without_witness(state: &ClusterState, votes: &Votes, up: &VecSet<NodeId>) -> Option<Votes> {
    let weighs = |n: &Node| n.config.weight == 1 && !state.later.evicting.contains(&n.id);
    let has_weights = state.nodes.values().any(weighs);
    let mut next = Votes { witness: None, ..votes.clone() };
    for (id, vote) in &mut next.nodes {
        vote.weight = !has_weights || state.nodes.get(id).is_some_and(weighs);
    }
    let mut next = rebalance(&next, up, false);
    next.witness = votes.witness.map(|witness| WitnessVote { dynamic: false, ..witness });
    (next.total() > 0).then_some(next)
}
