//! What only the leader does: propose, declare nodes down, fence them, keep the set of voters, watch deadlines.

use crate::NodeId;
use crate::engine::Engine;
use crate::event::PeerBody;
use crate::membership::fence_length;
use crate::quorum::Witness;
use crate::replica::{MAX_PROPOSAL_BYTES, Replica, VoterChange, VoterId};
use crate::state::{Command, LogBatch, NodeState, Removal};
use crate::{Millis, Time};

/// Leadership is handed over at most so many times within a detection time.
const HAND_OVERS_PER_DETECTION: u64 = 4;

/// What the leader has asked for and not yet seen applied, so that it asks once.
#[derive(Clone, Debug, Default)]
pub(crate) struct Duties {
    tick: Option<u64>,
    down: clusreg::VecMap<NodeId, u64>,
    fence: clusreg::VecMap<NodeId, u64>,
    links: Option<u64>,
    former_timeouts: Option<u64>,
    /// The entry that last shortened a timeout, and since when all nodes are known to have applied it.
    timeouts_applied: Option<(u64, Time)>,
    /// When the next node is to be declared down or fenced, unless it is heard before.
    pub(crate) next_verdict: Option<Time>,
    /// The change of a vote that is due, and the last log index applied when it became so.
    pub(crate) vote_change: Option<(VoterChange, u64)>,
    /// When leadership was last handed over: not again at once, so that two voters never play ball with it.
    handed_over: Option<Time>,
}

impl Duties {
    pub(crate) fn handed_over(&self) -> Option<Time> {
        self.handed_over
    }

    /// The brake outlives a leadership: two voters of one node may be playing.
    pub(crate) fn keep_handed_over(&mut self, at: Option<Time>) {
        self.handed_over = at;
    }

    /// Everything that was asked for, when leadership ends.
    fn take_all(&mut self) -> Vec<u64> {
        let Duties { tick, down, fence, links, former_timeouts, .. } = std::mem::take(self);
        [tick, links, former_timeouts]
            .into_iter()
            .flatten()
            .chain(down.into_values())
            .chain(fence.into_values())
            .collect()
    }
}

impl Engine {
    /// Leadership came or went. What a former leader wanted as the leader must not reach the next one: it knows the others
    /// only as they were when it led.
    pub(crate) fn drop_duties(&mut self) {
        for sequence in self.duties.take_all() {
            self.requests.withdraw(sequence);
        }
    }

    pub(crate) fn lead(&mut self) {
        if !self.is_leader() || self.state.is_none() || self.rejoining.is_some() {
            return;
        }
        self.keep_cluster_time();
        self.watch_deadlines();
        self.watch_nodes();
        self.watch_links();
        self.forget_former_timeouts();
        self.keep_voters();
        self.propose();
        // The witness leads where it alone has a vote; elsewhere only until a node can.
        let leads_by_witness = self.led.is_some_and(|(voter, _)| voter != self.config.voter);
        if self.is_leaving() || (leads_by_witness && self.state().quorum.model.has_node_votes()) {
            self.hand_over_leadership();
        }
    }

    /// Cluster time has come to something.
    fn watch_deadlines(&mut self) {
        if !self.knows_cluster_time() {
            return;
        }
        let now = self.cluster_time();
        let Some(state) = &self.state else { return };
        self.timers.follow(state);
        let is_due = self.timers.next(state).is_some_and(|due| due <= now) || self.is_cluster_time_wrong();
        if is_due && self.duties.tick.is_none_or(|s| !self.requests.is_waiting(s)) {
            self.duties.tick = self.requests.add(Command::Tick { at: now }, None, None);
        }
    }

    /// Declares silent nodes down, and fenced when that is certain.
    fn watch_nodes(&mut self) {
        // Without contact to a majority a leader knows nothing of who is alive: it may just have woken up.
        let me = self.config.node;
        if !self.is_quorate(self.now) || self.is_pruned(me) {
            return;
        }
        let fence = fence_length(self.state().longest_grace_timeout());
        let past = self.past_contact();
        let mut commands = Vec::new();
        let mut next: Option<Time> = None;
        let mut has_come = |at: Time| {
            if self.now < at {
                next = Some(next.map_or(at, |next| next.min(at)));
            }
            self.now >= at
        };
        for node in self.state().nodes.values().filter(|n| n.id != me && n.incarnation != 0) {
            let (id, incarnation, down_at) = (node.id, node.incarnation, node.down_at);
            let heard = self.membership.last_heard(id).unwrap_or(self.membership.started());
            match node.state {
                NodeState::Up | NodeState::Joining => {
                    let is_pruned = self.is_pruned(id);
                    if (is_pruned || has_come(self.node_deadline(id))) && !self.is_asked(self.duties.down.get(&id)) {
                        let removal = Removal { is_pruned, is_logged: self.connectivity.logged_down.contains(id) };
                        commands.push((id, Command::NodeDown { node: id, incarnation, removal }));
                    }
                }
                NodeState::Down if node.fenced => {}
                NodeState::Down => {
                    // The lease of a life that has ended is still in force for what its monitors run.
                    let last_proof = past.and_then(|past| self.last_proof(id, past.max(heard)));
                    let is_safe = self.connectivity.has_self_fenced(id, incarnation)
                        || last_proof.is_some_and(|t| has_come(t + fence));
                    if (is_safe || self.config.sabotage.no_fence_delay) && !self.is_asked(self.duties.fence.get(&id)) {
                        commands.push((id, Command::NodeFenced { node: id, incarnation, down_at }));
                    }
                }
            }
        }
        self.duties.next_verdict = next;
        for (id, command) in commands {
            let is_down = matches!(command, Command::NodeDown { .. });
            let Some(sequence) = self.requests.add(command, None, None) else { continue };
            let asked = if is_down { &mut self.duties.down } else { &mut self.duties.fence };
            asked.insert(id, sequence);
        }
    }

    /// Tells which nodes do not hear each other on some network.
    fn watch_links(&mut self) {
        let has_links = self.state().config.networks.len() > 1 || !self.state().later.lost_links.is_empty();
        if !has_links || !self.is_quorate(self.now) || self.is_asked(self.duties.links.as_ref()) {
            return;
        }
        if let Some(lost) = self.news_of_links() {
            self.duties.links = self.requests.add(Command::LinksChanged { lost }, None, None);
        }
    }

    /// A timeout that was shortened stops counting once every node that may run something has applied the change, and the
    /// leases and grace of before that have expired (`state/former`).
    fn forget_former_timeouts(&mut self) {
        let Some(index) = self.state().forgettable_timeouts() else { return };
        if !self.all_have_applied(index) && !self.config.sabotage.forget_timeouts_early {
            self.duties.timeouts_applied = None;
            return;
        }
        let since = self.duties.timeouts_applied.filter(|(of, _)| *of == index).map_or(self.now, |(_, since)| since);
        self.duties.timeouts_applied = Some((index, since));
        let have_expired = self.now.since(since) >= fence_length(self.state().longest_grace_timeout());
        if have_expired && !self.is_asked(self.duties.former_timeouts.as_ref()) {
            self.duties.timeouts_applied = None;
            self.duties.former_timeouts = self.requests.add(Command::ForgetFormerTimeouts { index }, None, None);
        }
    }

    fn is_asked(&self, sequence: Option<&u64>) -> bool {
        sequence.is_some_and(|s| self.requests.is_waiting(*s))
    }

    /// Many waiting proposals go into one entry, and the next entry waits until the disk has the last one.
    fn propose(&mut self) {
        while !self.queue.is_empty()
            && self.knows_cluster_time()
            && self.leading().is_some_and(Replica::can_take_proposals)
        {
            let mut batch = LogBatch { at: self.cluster_time(), proposals: self.queue.next_entry() };
            let bytes = loop {
                let bytes = batch.to_bytes();
                let count = batch.proposals.len();
                if bytes.len() <= MAX_PROPOSAL_BYTES || count == 1 {
                    break bytes;
                }
                self.queue.put_back(batch.proposals.split_off(count / 2));
            };
            if self.leading_mut().is_none_or(|leading| leading.propose(bytes).is_err()) {
                // What was taken out comes again from its proposers.
                self.queue.clear();
                return;
            }
            self.has_proposed = true;
        }
    }

    /// Gives leadership to the voter that is furthest, when there is another one that is heard and stays. A node's own
    /// voter comes before the witness, which leads only where it has to.
    pub(crate) fn hand_over_leadership(&mut self) {
        let Some(leading) = self.leading() else { return };
        let (leads, voters) = (leading.id(), leading.voters().voters.clone());
        let own = self.config.voter;
        let is_heard = |v: &VoterId| {
            let Some(node) = self.node_of(*v) else { return false };
            if node == self.config.node {
                return !self.is_leaving();
            }
            let stays = self.state().nodes.get(&node).is_some_and(|n| n.state == NodeState::Up && !n.leaving);
            let heard = self.membership.last_heard(node).unwrap_or(Time(0));
            stays && self.now.since(heard) < self.detection()
        };
        let nodes_vote = self.state().quorum.model.has_node_votes();
        let is_witness = |v: &VoterId| self.state().quorum.witness.as_ref().is_some_and(|w| w.voter == *v);
        let can_lead = |v: &VoterId| {
            !is_witness(v) || self.state().quorum.witness.as_ref().is_some_and(|w| w.kind == Witness::Disk)
        };
        let best = voters
            .into_iter()
            .filter(|v| *v != leads && is_heard(v) && can_lead(v))
            .max_by_key(|v| (is_witness(v) != nodes_vote, *v == own, leading.matched(*v), std::cmp::Reverse(*v)));
        let Some(best) = best else { return };
        let brake = Millis(self.detection().0 / HAND_OVERS_PER_DETECTION);
        if self.duties.handed_over.is_some_and(|at| self.now.since(at) < brake) {
            return;
        }
        self.duties.handed_over = Some(self.now);
        // The witness hands over to nodes only: with a disk alone there is nobody else, and it goes on.
        if let Some(leading) = self.leading_mut() {
            // Refused when it is under way already.
            let _ = leading.transfer(best);
        }
    }

    /// Makes `node` the leader, if this one leads and that one has a vote. For tests that nothing depends on who leads.
    #[doc(hidden)]
    pub fn transfer_leadership(&mut self, node: NodeId) -> bool {
        let voter = self.state().nodes.get(&node).map(|node| node.voter);
        voter.zip(self.leading_mut()).is_some_and(|(voter, leading)| leading.transfer(voter).is_ok())
    }

    /// Sends this node's waiting requests to whoever leads.
    pub(crate) fn send_requests(&mut self) {
        if self.requests.is_empty() {
            return;
        }
        let Some(leader) = self.leader() else { return };
        let proposals = self.requests.due(self.now, self.resend_after());
        if proposals.is_empty() {
            return;
        }
        if leader == self.config.node {
            if self.is_leader() {
                self.queue.take_in(proposals);
                self.propose();
            }
        } else {
            self.say(leader, PeerBody::Proposals(proposals));
        }
    }
}
