//! The engine's use of the replicated log: leadership, proposals, linearizable reads, snapshots,
//! cluster time and voter changes.

pub(crate) mod clock;
mod leader;
pub(crate) mod prepared_entries;
pub(crate) mod proposals;
pub(crate) mod reads;
pub(crate) mod replicas;
pub(crate) mod shared_apply_cache;
pub(crate) mod snapshot;
pub(crate) mod vote_decision;
mod voters;

use wolfden_api::{Level, Millis, Time};

use self::leader::Leadership;
use self::proposals::{PendingRequests, ProposalQueue};
use self::replicas::Replicas;
use self::vote_decision::VoteDecision;
use crate::context::Context;
use crate::membership::Membership;
use crate::membership::peers::Peers;
use crate::outbox::Outbox;
use crate::replica::{VoterChange, VoterId};
use crate::state::{Proposal, Timers};
use crate::witness::arbiter::Arbiter;
use crate::{Component, RequestId};

/// Maximum number of leadership transfers per detection time.
const MAX_TRANSFERS_PER_DETECTION: u64 = 4;

/// The replicas on this node, and what it does when one of them leads.
pub(crate) struct Consensus {
    replicas: Replicas,
    /// May lag behind the replicas: [`Consensus::change_leadership`] updates it once in each round
    /// of a step.
    leadership: Option<Leadership>,
    /// Outlives a leadership that passes from one voter on this node to the other.
    queue: ProposalQueue,
    /// When leadership was last transferred. Transfers are rate-limited, so that it cannot bounce
    /// between two voters. The limit outlives a leadership, because both voters may be on this
    /// node.
    last_transfer: Option<Time>,
    /// The core group's owner, which is getting its vote back and is then to lead.
    next_leader: Option<VoterId>,
    /// Outlives a leadership, because it is updated incrementally.
    timers: Timers,
}

impl Consensus {
    pub(crate) fn new(replicas: Replicas) -> Consensus {
        Consensus {
            replicas,
            leadership: None,
            queue: ProposalQueue::default(),
            last_transfer: None,
            next_leader: None,
            timers: Timers::default(),
        }
    }

    pub(crate) fn replicas(&self) -> &Replicas {
        &self.replicas
    }

    pub(crate) fn replicas_mut(&mut self) -> &mut Replicas {
        &mut self.replicas
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.replicas.is_leader()
    }

    /// The index of the first log entry in the term of the recorded leadership.
    pub(crate) fn term_start_index(&self) -> Option<u64> {
        self.leadership.as_ref().map(Leadership::start_index)
    }

    pub(crate) fn cluster_time(&self, cx: &Context, peers: &Peers) -> Time {
        match &self.leadership {
            Some(leadership) => leadership.cluster_time(cx),
            None => clock::follower_cluster_time(cx, peers),
        }
    }

    /// When the leader has to declare a node down, fence one, or propose a timer of the state.
    pub(crate) fn next_deadline(&self, cx: &Context, peers: &Peers) -> Option<Time> {
        let node_deadline = self
            .leadership
            .as_ref()
            .and_then(Leadership::next_node_deadline)
            .filter(|at| *at > cx.now());

        // Timers are set in cluster time, but the result is in this node's monotonic time.
        let timer = if self.is_leader() { self.timers.next_deadline(cx.state()) } else { None };
        let timer_deadline = timer.map(|due| cx.now() + due.since(self.cluster_time(cx, peers)));
        node_deadline.into_iter().chain(timer_deadline).min()
    }

    // ---- gaining and losing leadership ----

    /// Whether the voter through which this node leads, or its term, differs from the recorded
    /// leadership.
    pub(crate) fn has_leadership_changed(&self) -> bool {
        let current = self.replicas.leading().map(|replica| (replica.id(), replica.term()));
        current
            != self.leadership.as_ref().map(|leadership| (leadership.voter(), leadership.term()))
    }

    /// Ends the recorded leadership, and begins a new one if a replica leads.
    pub(crate) fn change_leadership(
        &mut self,
        cx: &Context,
        peers: &Peers,
        requests: &mut PendingRequests,
        out: &mut Outbox,
    ) {
        self.next_leader = None;
        if let Some(ended) = self.leadership.take() {
            ended.withdraw_requests(requests);
        }

        let Some(leading) = self.replicas.leading() else {
            self.queue.clear();
            return;
        };
        self.leadership = Some(Leadership::begin(cx, peers, leading));

        let via = if leading.id() == cx.voter() { "" } else { " by the witness that it hosts" };
        out.log(
            cx,
            Level::Debug,
            Component::Gum,
            format!("This node leads{via}, term {}.", leading.term()),
        );
    }

    /// True once in each leadership: as soon as it may grant leases.
    pub(crate) fn take_first_grant(&mut self, cx: &Context, membership: &Membership) -> bool {
        self.leadership
            .as_mut()
            .is_some_and(|leadership| leadership.take_first_grant(cx, &self.replicas, membership))
    }

    /// Hands leadership to another voter, if there is a suitable one and the rate limit allows it.
    pub(crate) fn transfer_to_best_voter(&mut self, cx: &Context, membership: &Membership) {
        let is_leaving = membership.local().is_leaving();
        let Some(best) = leader::best_successor(membership.contact(cx, self), is_leaving) else {
            return;
        };

        let min_interval = Millis(cx.detection_time().0 / MAX_TRANSFERS_PER_DETECTION);
        if self.last_transfer.is_some_and(|at| cx.now().since(at) < min_interval) {
            return;
        }

        self.last_transfer = Some(cx.now());
        // The witness transfers only to nodes: under disk-only quorum there is no other voter, and
        // it keeps leading.
        if let Some(leading) = self.replicas.leading_mut() {
            // Fails if a transfer is already in progress.
            let _ = leading.transfer(best);
        }
    }

    /// The first node of a cluster loses its vote, and so the leadership, when the second joins. It
    /// takes the leadership back with its vote, because the witness's side of a split then serves
    /// requests without waiting for an election.
    fn transfer_to_next_leader(&mut self) {
        let Some(leading) = self.replicas.leading_mut() else { return };

        // A transfer holds up all proposals, so it must not wait for a node that lags or has died
        // since.
        let is_ready = |next: &mut VoterId| {
            leading.voters().voters.contains(next)
                && leading.matched(*next) >= Some(leading.committed())
        };
        if let Some(next) = self.next_leader.take_if(is_ready) {
            leading.transfer(next).expect("a leader can transfer to a voter");
        }
    }

    // ---- the leader's work ----

    /// Performs the leader's duties, if this node leads, and returns its decision about the votes.
    pub(crate) fn run_leader_tasks(
        &mut self,
        cx: &Context,
        membership: &mut Membership,
        arbiter: &Arbiter,
        requests: &mut PendingRequests,
        out: &mut Outbox,
    ) -> Option<VoteDecision> {
        let leadership = self.leadership.as_mut()?;
        if !self.replicas.is_leader() || !cx.has_state() || membership.lineage().is_rejoining() {
            return None;
        }

        leadership.check_timers(cx, membership.peers(), &mut self.timers, requests);
        leadership.check_node_failures(cx, &self.replicas, membership, requests);
        leadership.check_links(cx, &self.replicas, membership, requests);
        leadership.expire_previous_timeouts(cx, membership, requests);

        let leads_by_witness = leadership.voter() != cx.voter();
        let decision = leadership.decide_votes(cx, &self.replicas, membership, arbiter);
        if let Some(VoteDecision::Due(change)) = decision {
            let state = cx.state();
            let core_owner = state
                .groups
                .values()
                .find(|group| group.is_core())
                .and_then(|core| state.nodes.get(&core.owner));
            if core_owner.is_some_and(|node| change == VoterChange::Promote(node.voter)) {
                self.next_leader = Some(change.subject());
            }
            self.change_voters(cx, membership, change, out);
        }

        self.propose(cx, membership.peers());
        self.transfer_to_next_leader();

        // The witness keeps leading if it is the only voter; otherwise it leads only until a node
        // can take over.
        if membership.local().is_leaving()
            || (leads_by_witness && cx.state().quorum.model.has_node_votes())
        {
            self.transfer_to_best_voter(cx, membership);
        }
        decision
    }

    /// Proposes a voter change, or first hands over leadership if the leader would lose its vote.
    /// If the replica refuses, because another change is in progress or a learner lags, the change
    /// is retried in the next step.
    fn change_voters(
        &mut self,
        cx: &Context,
        membership: &Membership,
        change: VoterChange,
        out: &mut Outbox,
    ) {
        let is_leader = |id| self.replicas.leading().is_some_and(|leading| leading.id() == id);
        if matches!(change, VoterChange::Demote(id) | VoterChange::Remove(id) if is_leader(id)) {
            self.transfer_to_best_voter(cx, membership);
            return;
        }

        if self.replicas.submit(|leading| leading.change_voters(change)) {
            let (action, voter) = match change {
                VoterChange::AddLearner(voter) => ("replicate the log to", voter),
                VoterChange::Promote(voter) => ("give a vote to", voter),
                VoterChange::Demote(voter) => ("take the vote from", voter),
                VoterChange::Remove(voter) => ("stop replicating the log to", voter),
            };
            let text = format!("Proposed to {action} {}.", cx.state().voter_name(voter));
            out.log(cx, Level::Debug, Component::Quorum, text);
        }
    }

    /// Queues proposals for the next entry, if this node leads. Otherwise their proposers send them
    /// again.
    pub(crate) fn enqueue(&mut self, proposals: Vec<Proposal>) {
        if self.is_leader() {
            self.queue.enqueue(proposals);
        }
    }

    /// Batches the queued proposals into log entries. The next entry waits until the previous one
    /// is durable.
    pub(crate) fn propose(&mut self, cx: &Context, peers: &Peers) {
        if let Some(leadership) = &mut self.leadership {
            leadership.propose(cx, peers, &mut self.queue, &mut self.replicas);
        }
    }

    pub(crate) fn on_proposals_applied(&mut self, ids: impl Iterator<Item = RequestId>) {
        self.queue.remove_applied(ids);
    }
}
