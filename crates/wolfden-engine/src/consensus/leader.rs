//! The leader's duties: proposing entries, declaring nodes down, fencing them, maintaining the set
//! of voters and firing timers.

use std::collections::VecDeque;

use clusreg::VecMap;
use wolfden_api::{Millis, NodeId, Time, Witness};

use crate::RequestId;
use crate::consensus::clock::LeaderClock;
use crate::consensus::proposals::{PendingRequests, ProposalQueue};
use crate::consensus::replicas::Replicas;
use crate::consensus::vote_decision::VoteDecision;
use crate::consensus::voters::{VoterChanges, WitnessKnowledge};
use crate::context::Context;
use crate::membership::lease::Contact;
use crate::membership::peers::Peers;
use crate::membership::{Membership, fence_length};
use crate::replica::{MAX_PROPOSAL_BYTES, Replica, VoterId};
use crate::state::limits::MAX_CLOCK_SKEW;
use crate::state::{Command, LogBatch, NodeCommand, NodeState, Proposal, Removal, Timers};
use crate::witness::arbiter::Arbiter;

/// The state of a leader. It exists only while one voter on this node leads in one term.
#[derive(Debug)]
pub(super) struct Leadership {
    voter: VoterId,
    term: u64,
    /// The index of the first entry of this term, or a later one.
    start_index: u64,
    clock: LeaderClock,
    /// The first leases were granted.
    has_granted: bool,
    /// When the next node is to be declared down or fenced, unless it is heard before.
    next_node_deadline: Option<Time>,
    /// The entry that last shortened a timeout, and since when all nodes are known to have applied
    /// it.
    timeouts_applied: Option<(u64, Time)>,
    voter_changes: VoterChanges,
    in_flight: InFlight,
    /// The parts of this node's state that an upgrade has yet to propose, once they were encoded.
    upgrade_commands: Option<VecDeque<Command>>,
}

/// The leader's own proposals that are not applied yet (by request sequence number), so that each
/// is made once.
#[derive(Debug, Default)]
struct InFlight {
    tick: Option<u64>,
    down: VecMap<NodeId, u64>,
    fence: VecMap<NodeId, u64>,
    links: Option<u64>,
    previous_timeouts: Option<u64>,
}

impl Leadership {
    pub(super) fn begin(cx: &Context, peers: &Peers, leading: &Replica) -> Leadership {
        assert!(leading.is_leader(), "only an elected voter may grant leases and fence nodes");
        Leadership {
            voter: leading.id(),
            term: leading.term(),
            // The last entry of its log is the empty one that a new leader appends, or comes after
            // it.
            start_index: leading.last_index(),
            clock: LeaderClock::start(cx, peers, leading),
            has_granted: false,
            next_node_deadline: None,
            timeouts_applied: None,
            voter_changes: VoterChanges::default(),
            in_flight: InFlight::default(),
            upgrade_commands: None,
        }
    }

    /// Ends the leadership. Its own proposals are based on a stale view and must not reach the next
    /// leader.
    pub(super) fn withdraw_requests(self, requests: &mut PendingRequests) {
        let InFlight { tick, down, fence, links, previous_timeouts } = self.in_flight;
        let sequences = [tick, links, previous_timeouts]
            .into_iter()
            .flatten()
            .chain(down.into_values())
            .chain(fence.into_values());
        for sequence in sequences {
            requests.withdraw(sequence);
        }
    }

    pub(super) fn voter(&self) -> VoterId {
        self.voter
    }

    pub(super) fn term(&self) -> u64 {
        self.term
    }

    pub(super) fn start_index(&self) -> u64 {
        self.start_index
    }

    pub(super) fn next_node_deadline(&self) -> Option<Time> {
        self.next_node_deadline
    }

    pub(super) fn cluster_time(&self, cx: &Context) -> Time {
        self.clock.cluster_time(cx)
    }

    pub(super) fn take_first_grant(
        &mut self,
        cx: &Context,
        replicas: &Replicas,
        membership: &Membership,
    ) -> bool {
        let is_first = !self.has_granted
            && membership.leader_contact(cx, replicas, self.start_index).may_grant_leases();
        self.has_granted |= is_first;
        is_first
    }

    /// Corrects the clock, and proposes a `Tick` when a timer is due or the state's timestamp is
    /// too far ahead.
    pub(super) fn check_timers(
        &mut self,
        cx: &Context,
        peers: &Peers,
        timers: &mut Timers,
        requests: &mut PendingRequests,
    ) {
        self.clock.correct(cx, peers);
        if !self.clock.may_stamp_entries(cx, peers) {
            return;
        }

        let state = cx.state();
        let now = self.cluster_time(cx);
        timers.refresh(state);
        let is_due = timers.next_deadline(state).is_some_and(|due| due <= now)
            || state.at.since(now) > MAX_CLOCK_SKEW;
        if is_due && !is_in_flight(requests, self.in_flight.tick.as_ref()) {
            self.in_flight.tick = Some(requests.add(Command::Node(NodeCommand::Tick { at: now })));
        }
    }

    /// Declares silent nodes down, and then fenced once they are certain to have stopped.
    pub(super) fn check_node_failures(
        &mut self,
        cx: &Context,
        replicas: &Replicas,
        membership: &Membership,
        requests: &mut PendingRequests,
    ) {
        let contact = membership.leader_contact(cx, replicas, self.start_index);
        let peers = membership.peers();
        let connectivity = membership.connectivity();
        let local = cx.node();

        // Without contact with a majority, a leader cannot know which nodes are alive: it may just
        // have woken up.
        if !contact.is_quorate() || connectivity.is_pruned(local) {
            return;
        }

        let mut deadlines = Vec::new();
        for node in
            cx.state().nodes.values().filter(|member| member.id != local && member.incarnation != 0)
        {
            let id = node.id;
            let incarnation = node.incarnation;
            let down_at = node.down_at;

            match node.state {
                NodeState::Up | NodeState::Joining => {
                    deadlines.push(connectivity.node_deadline(cx, peers, id));
                    if let Some(cause) = connectivity.removal_cause(cx, peers, node)
                        && !is_in_flight(requests, self.in_flight.down.get(&id))
                    {
                        let removal =
                            Removal { cause, is_logged: connectivity.has_logged_down(id) };
                        let sequence = requests.add(Command::Node(NodeCommand::NodeDown {
                            node: id,
                            incarnation,
                            removal,
                        }));
                        self.in_flight.down.insert(id, sequence);
                    }
                }
                NodeState::Down if node.fenced => {}
                NodeState::Down => {
                    let fence_time =
                        membership.grace().fence_time(contact, membership.positions(), node);
                    deadlines.extend(fence_time);
                    let has_grace_ended =
                        fence_time.is_some_and(|at| at <= cx.now()) || cx.sabotage().no_fence_delay;
                    let has_reported = connectivity
                        .stop_report(cx, node)
                        .is_some_and(|report| report.runs_nothing);

                    // An isolated group counts its resiliency period from the end of grace, which a
                    // stop report does not bring forward (G8).
                    let isolation_delay =
                        if has_grace_ended || cx.sabotage().isolation_from_stop_report {
                            Millis(0)
                        } else {
                            fence_length(cx.state().longest_grace_timeout())
                        };
                    if (has_grace_ended || has_reported)
                        && !is_in_flight(requests, self.in_flight.fence.get(&id))
                    {
                        let sequence = requests.add(Command::Node(NodeCommand::NodeFenced {
                            node: id,
                            incarnation,
                            down_at,
                            isolation_delay,
                        }));
                        self.in_flight.fence.insert(id, sequence);
                    }
                }
            }
        }
        self.next_node_deadline = deadlines.into_iter().filter(|at| *at > cx.now()).min();
    }

    /// Proposes `LinksChanged` when the set of lost links has changed.
    pub(super) fn check_links(
        &mut self,
        cx: &Context,
        replicas: &Replicas,
        membership: &mut Membership,
        requests: &mut PendingRequests,
    ) {
        let has_links = cx.state().config.networks.len() > 1 || !cx.state().lost_links.is_empty();
        let contact = membership.leader_contact(cx, replicas, self.start_index);
        if !has_links
            || !contact.is_quorate()
            || is_in_flight(requests, self.in_flight.links.as_ref())
        {
            return;
        }

        if let Some(lost) = membership.changed_lost_links(cx) {
            self.in_flight.links =
                Some(requests.add(Command::Node(NodeCommand::LinksChanged { lost })));
        }
    }

    /// Drops a timeout that was shortened, once every node that may run something has applied the
    /// change and all earlier leases and grace have expired
    /// (`state::properties::previous_timeouts`).
    pub(super) fn expire_previous_timeouts(
        &mut self,
        cx: &Context,
        membership: &Membership,
        requests: &mut PendingRequests,
    ) {
        let Some(index) = cx.state().expirable_timeouts_index() else { return };
        if !membership.positions().all_have_applied(cx, index)
            && !cx.sabotage().forget_timeouts_early
        {
            self.timeouts_applied = None;
            return;
        }

        let since = self
            .timeouts_applied
            .filter(|(applied_index, _)| *applied_index == index)
            .map_or(cx.now(), |(_, since)| since);
        self.timeouts_applied = Some((index, since));

        let have_expired =
            cx.now().since(since) >= fence_length(cx.state().longest_grace_timeout());
        if have_expired && !is_in_flight(requests, self.in_flight.previous_timeouts.as_ref()) {
            self.timeouts_applied = None;
            self.in_flight.previous_timeouts =
                Some(requests.add(Command::Node(NodeCommand::ExpirePreviousTimeouts { index })));
        }
    }

    /// `None` if the leader cannot decide about the votes yet.
    pub(super) fn decide_votes(
        &mut self,
        cx: &Context,
        replicas: &Replicas,
        membership: &Membership,
        arbiter: &Arbiter,
    ) -> Option<VoteDecision> {
        let contact = membership.leader_contact(cx, replicas, self.start_index);
        // A node that leads through the witness may still be catching up with the witness's log.
        // Until then, the stores of nodes that it has not heard of would look like orphans.
        if !contact.may_grant_leases() {
            return None;
        }
        // Nothing may change between the state that an upgrade sends and its adoption.
        if cx.state().is_upgrading() {
            return None;
        }

        let health = contact.witness_health(self.clock.set_at(), arbiter.lost_at());
        let is_given_up = match cx.state().quorum_owner() {
            Some(owner) if owner != cx.node() => membership.peers().has_given_up_witness(owner),
            _ => arbiter.has_given_up(cx, membership),
        };
        self.voter_changes.decide(contact, membership, WitnessKnowledge { health, is_given_up })
    }

    pub(super) fn propose(
        &mut self,
        cx: &Context,
        peers: &Peers,
        queue: &mut ProposalQueue,
        replicas: &mut Replicas,
    ) {
        if cx.state().is_upgrading() {
            return self.propose_upgrade(cx, peers, replicas);
        }

        while !queue.is_empty()
            && self.clock.may_stamp_entries(cx, peers)
            && replicas.leading().is_some_and(Replica::can_take_proposals)
        {
            let mut batch = LogBatch { at: self.cluster_time(cx), proposals: queue.next_entry() };
            // Halve the batch until it fits into one entry.
            let bytes = loop {
                let bytes = batch.to_bytes();
                let count = batch.proposals.len();
                if bytes.len() <= MAX_PROPOSAL_BYTES || count == 1 {
                    break bytes;
                }
                queue.requeue(batch.proposals.split_off(count / 2));
            };

            if !replicas.submit(|leading| leading.propose(bytes)) {
                // The proposers resend what is dropped here.
                queue.clear();
                return;
            }
        }
    }

    /// Proposes this node's state for every node to adopt (`state::upgrade`). It has applied the
    /// whole log by then, and proposes nothing else until the last part has been applied.
    fn propose_upgrade(&mut self, cx: &Context, peers: &Peers, replicas: &mut Replicas) {
        if cx.state().applied < self.start_index
            || !self.clock.may_stamp_entries(cx, peers)
            || !replicas.leading().is_some_and(Replica::can_take_proposals)
        {
            return;
        }

        let at = self.cluster_time(cx);
        let commands =
            self.upgrade_commands.get_or_insert_with(|| cx.state().upgrade_commands().into());
        let Some(command) = commands.front().cloned() else { return };
        // Requests are counted from 1, so none waits for this outcome.
        let id = RequestId { node: cx.node(), incarnation: cx.incarnation(), sequence: 0 };
        let batch = LogBatch { at, proposals: vec![Proposal { id, done_below: 0, command }] };
        if replicas.submit(|leading| leading.propose(batch.to_bytes())) {
            commands.pop_front();
        }
    }
}

/// The most up-to-date voter that is reachable and not leaving. Nodes are preferred to the witness,
/// which leads only if it must. `is_leaving` says whether this node is leaving the cluster.
pub(super) fn best_successor(contact: Contact<'_>, is_leaving: bool) -> Option<VoterId> {
    let Contact { cx, replicas, peers, .. } = contact;
    let leading = replicas.leading()?;
    let leader = leading.id();
    let voters = leading.voters().voters.clone();
    let own_voter = cx.voter();

    let is_available = |voter: &VoterId| {
        let Some(node) = contact.node_of(*voter) else { return false };
        if node == cx.node() {
            return !is_leaving;
        }

        let is_staying = cx
            .state()
            .nodes
            .get(&node)
            .is_some_and(|member| member.state == NodeState::Up && !member.leaving);
        let last_heard = peers.last_heard(node).unwrap_or(Time(0));
        is_staying && cx.now().since(last_heard) < cx.detection_time()
    };

    let nodes_vote = cx.state().quorum.model.has_node_votes();
    let witness = cx.state().quorum.witness.as_ref();
    let is_witness = |voter: &VoterId| witness.is_some_and(|witness| witness.voter == *voter);
    let can_lead = |voter: &VoterId| {
        !is_witness(voter) || witness.is_some_and(|witness| witness.kind == Witness::Disk)
    };

    voters
        .into_iter()
        .filter(|voter| *voter != leader && is_available(voter) && can_lead(voter))
        .max_by_key(|voter| {
            let is_preferred_kind = is_witness(voter) != nodes_vote;
            (
                is_preferred_kind,
                *voter == own_voter,
                leading.matched(*voter),
                std::cmp::Reverse(*voter),
            )
        })
}

fn is_in_flight(requests: &PendingRequests, sequence: Option<&u64>) -> bool {
    sequence.is_some_and(|sequence| requests.is_pending(*sequence))
}
