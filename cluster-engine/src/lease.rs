//! What heartbeats prove: contact with a majority, leases, and earlier leaders' last contact.
//!
//! This applies the per-node heartbeat arithmetic of `membership` to the voter set. A voter is a node or the witness.
//! The witness acknowledges through its host's heartbeats, as of the host's last successful ownership check. So a host
//! that has lost the device gains no lease from it, even if unaware of the loss (docs/witness.md R5).

use clusreg::{SharedMap, VecMap, VecSet};

use crate::NodeId;
use crate::engine::Engine;
use crate::event::PeerBody;
use crate::membership::{Heartbeat, WitnessBeat, lease_length, majority_acknowledged, majority_let_go};
use crate::replica::VoterId;
use crate::state::{ClusterState, Node};
use crate::{Millis, Time};

/// The witness counts as lost when it has not acknowledged for so many detection times. A move of the quorum resource takes
/// less.
const WITNESS_PATIENCE: u64 = 2;

/// A lease that has used up this part of its length has missed a renewal.
const OLD_LEASE: u64 = 4;

/// To whom heartbeats go.
#[derive(Debug, Default)]
pub(crate) struct Beats {
    /// Everybody.
    pub(crate) to_all: bool,
    /// Those who asked for an answer.
    pub(crate) answers: VecSet<NodeId>,
}

/// Which node each voter belongs to. It is asked all the time and changes hardly ever.
#[derive(Debug, Default)]
pub(crate) struct Homes {
    nodes: SharedMap<NodeId, Node>,
    by_voter: VecMap<VoterId, NodeId>,
}

impl Homes {
    /// The state may have changed.
    pub(crate) fn follow(&mut self, state: &ClusterState) {
        if !self.nodes.is_copy_of(&state.nodes) {
            self.nodes = state.nodes.clone();
            self.by_voter = self.nodes.values().map(|node| (node.voter, node.id)).collect();
        }
    }

    fn of(&self, voter: VoterId) -> Option<NodeId> {
        self.by_voter.get(&voter).copied()
    }
}

impl Engine {
    /// The heartbeats of this step. They come last in their messages, because they count in the term in which they are sent.
    ///
    /// The leader asks for answers: its contact, and with it everybody's lease, follows from them.
    pub(crate) fn send_beats(&mut self) {
        let Beats { to_all, answers } = std::mem::take(&mut self.beats);
        if !to_all && answers.is_empty() {
            return;
        }
        self.enter_term();
        let contact = self.contact();
        self.granted_contact = self.granted_contact.max(contact.unwrap_or_default());
        if !to_all {
            return answers.into_iter().for_each(|to| self.send_beat(to, false, contact));
        }
        let wants_answer = self.is_leader() || self.requests_grace();
        let others: Vec<NodeId> = self.state().nodes.keys().copied().filter(|n| *n != self.config.node).collect();
        for to in answers.into_iter().filter(|to| !others.contains(to)).collect::<Vec<_>>() {
            self.send_beat(to, false, contact);
        }
        others.into_iter().for_each(|to| self.send_beat(to, wants_answer, contact));
    }

    fn send_beat(&mut self, to: NodeId, wants_answer: bool, contact: Option<Time>) {
        let is_to_leader = self.leader() == Some(to);
        if is_to_leader {
            self.membership.note_ack(to);
        }
        // After a short cut or freeze the next renewal may come too late, so it is asked for. A leader's answer asks nothing.
        let wants_answer = wants_answer || is_to_leader && self.is_lease_old();
        let committed = self.leading().unwrap_or(&self.replica).committed();
        let witness = self.witness_beat();
        let missed = self.missed();
        if !missed.is_empty() {
            self.say(to, PeerBody::Missed(missed));
        }
        let beat = self.membership.heartbeat(to, self.now, wants_answer, contact, committed, witness);
        let lease_length = if self.config.sabotage.grant_without_length {
            Millis(u32::MAX.into())
        } else {
            lease_length(self.detection())
        };
        let grace = self.grace_beat(to);
        self.say(to, PeerBody::LinkStates(self.link_states(to)));
        let beat = Heartbeat { clock: self.clock(), lease_length, is_ack: is_to_leader, grace, ..beat };
        self.say(to, PeerBody::Heartbeat(beat));
    }

    fn is_lease_old(&self) -> bool {
        let length = lease_length(self.detection()).0;
        self.membership.granted_until().is_none_or(|until| until < self.now + Millis(length - length / OLD_LEASE))
    }

    pub(crate) fn heartbeat(&mut self, from: NodeId, voter: VoterId, beat: &Heartbeat) {
        self.enter_term();
        self.log_reconnection(from, beat.incarnation);
        self.receive_grace_beat(from, voter, beat);
        let leader = self.leader();
        let t1 = lease_length(self.detection());
        self.is_acknowledged = true;
        if let Some(proof) = self.membership.hear(from, beat, leader, t1, self.now) {
            self.grace.follow_lease(proof, self.grace_timeout().min(beat.grace.timeout));
        }
        if beat.wants_answer {
            self.beats.answers.insert(from);
        }
    }

    /// The term in which this node acknowledges: that of the voter by which it leads, else that of its own.
    pub(crate) fn enter_term(&mut self) {
        let term = self.term();
        let led = self.led.is_some_and(|(_, led_in)| led_in < term);
        self.membership.enter_term(term, led, self.granted_contact);
    }

    fn witness_beat(&self) -> Option<WitnessBeat> {
        let hosted = self.arbiter.hosted()?;
        Some(WitnessBeat {
            epoch: hosted.epoch,
            voter: hosted.replica.id(),
            term: hosted.replica.term(),
            checked_age: hosted.checked.map(|at| self.now.since(at)),
            past_ack_age: self.now.since(self.membership.past_ack().max(hosted.previous_ack)),
            grants: self.device_grants(),
        })
    }

    /// This node leads and has applied an entry of its term: the latest time at which a majority obeyed it.
    pub(crate) fn contact(&self) -> Option<Time> {
        let voters = &self.leading().filter(|_| self.may_grant())?.voters().voters;
        let mut acks = Vec::with_capacity(voters.len());
        acks.extend(voters.iter().filter_map(|v| self.voter_acked(*v)));
        majority_acknowledged(acks, voters.len())
    }

    /// The latest own time that a voter has acknowledged in the present term.
    pub(crate) fn voter_acked(&self, voter: VoterId) -> Option<Time> {
        if voter == self.config.voter {
            return Some(self.now);
        }
        if let Some(hosted) = self.arbiter.hosted().filter(|h| h.replica.id() == voter) {
            if self.config.sabotage.witness_lease_unchecked {
                return Some(self.now);
            }
            return hosted.checked.filter(|_| hosted.replica.term() == self.term());
        }
        let node = self.homes.of(voter);
        node.map_or_else(|| self.membership.witness_acked(voter), |node| self.membership.acked(node))
    }

    /// Own time after which no earlier leader can have had contact with a majority; `None` while that is not known of one.
    ///
    /// It is found once per leadership, with the voters of its beginning, and holds from then on: an earlier leader cannot
    /// have heard of changes that this one made without having been deposed by them. Contact with voters of before the last
    /// change that came *before* this leadership counts as having lasted until this node saw the change.
    pub(crate) fn past_contact(&mut self) -> Option<Time> {
        if self.past.is_some() {
            return self.past;
        }
        let voters = &self.leading().filter(|_| self.may_grant())?.voters().voters;
        let acks = voters.iter().filter_map(|v| self.voter_past_ack(*v)).collect();
        self.past = majority_let_go(acks, voters.len()).map(|at| at.max(self.membership.voters_changed_at()));
        self.past
    }

    fn voter_past_ack(&self, voter: VoterId) -> Option<Time> {
        if voter == self.config.voter {
            return Some(self.membership.past_ack());
        }
        if let Some(hosted) = self.arbiter.hosted().filter(|h| h.replica.id() == voter) {
            let taken = if self.config.sabotage.forget_takeover { Time(0) } else { hosted.previous_ack };
            return Some(self.membership.past_ack().max(taken));
        }
        let node = self.homes.of(voter);
        node.map_or_else(|| self.membership.witness_past_ack(voter), |node| self.membership.peer_past_ack(node))
    }

    /// Which node a voter is on, as far as this one knows.
    pub(crate) fn node_of(&self, voter: VoterId) -> Option<NodeId> {
        if let Some(node) = self.homes.of(voter) {
            return Some(node);
        }
        if self.arbiter.hosted().is_some_and(|h| h.replica.id() == voter) {
            return Some(self.config.node);
        }
        if let Some(seen) = self.membership.witness().filter(|w| w.voter == voter) {
            return Some(seen.host);
        }
        if self.state().quorum.witness.as_ref().is_some_and(|w| w.voter == voter) {
            return None;
        }
        self.routes.get(&voter).copied()
    }

    /// The nodes that this one is in contact with, itself included.
    #[must_use]
    pub fn reachable(&self) -> VecSet<NodeId> {
        self.state().nodes.keys().copied().filter(|id| self.is_reachable(*id)).collect()
    }

    /// Is this node in contact with that one?
    pub(crate) fn is_reachable(&self, id: NodeId) -> bool {
        let is_recent = |at: Time| self.now.since(at) < self.detection();
        id == self.config.node || self.membership.last_heard(id).is_some_and(is_recent) && !self.ignores(id)
    }

    /// Where the witness votes, as far as this node knows: the node and the epoch.
    #[must_use]
    pub fn witness_host(&self) -> Option<(NodeId, u64)> {
        if let Some(hosted) = self.arbiter.hosted() {
            return Some((self.config.node, hosted.epoch));
        }
        let seen = self.membership.witness().filter(|seen| !self.ignores(seen.host))?;
        (self.now.since(seen.heard) < self.detection()).then_some((seen.host, seen.epoch))
    }

    /// The leader's judgement of the witness. A leader that is new, or a witness that has just moved, gets some patience
    /// before it counts as lost.
    pub(crate) fn witness_health(&self) -> WitnessHealth {
        let Some(witness) = &self.state().quorum.witness else { return WitnessHealth::Lost };
        let patience = Millis(self.detection().0 * WITNESS_PATIENCE);
        let is_recent = |at: Time| self.now.since(at) < patience;
        if self.voter_acked(witness.voter).is_some_and(is_recent) {
            return WitnessHealth::Well;
        }
        let hosted = self.arbiter.hosted().filter(|h| h.replica.id() == witness.voter).map(|h| h.since);
        let leads = self.time_base.map(|(_, own)| own);
        let spoke = self.membership.witness().filter(|w| w.voter == witness.voter).map(|w| w.heard);
        let ended = self.arbiter.lost_at();
        if [hosted, leads, spoke, ended].into_iter().flatten().any(is_recent) {
            WitnessHealth::Unknown
        } else {
            WitnessHealth::Lost
        }
    }
}

/// How the witness is, as the leader sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WitnessHealth {
    /// It has acknowledged not long ago.
    Well,
    /// It has not, but has not had the time either.
    Unknown,
    /// It has not for long.
    Lost,
}
