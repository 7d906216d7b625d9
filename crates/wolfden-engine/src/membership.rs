//! Membership: which nodes are reachable, hold a lease or may be declared down, and when their
//! groups may move.
//!
//! Each pair of nodes exchanges heartbeats at its own delay (`probes`). The leader declares a node
//! down once it has been silent for the *detection* time, the delay times the threshold (reference
//! 7.2). The heartbeats also grant *grace*, without which a node runs nothing. A node's groups
//! start elsewhere only when its grace is certain to have ended (`grace_period`).
//!
//! To start resources, a node also needs a **lease**: proof that a majority of voters followed its
//! leader at most one *lease period* (T1) ago. Clients see a lease as quorum.
//!
//! 1. A heartbeat carries its sender's timestamp. The response echoes it, so every interval is
//!    measured on one clock.
//! 2. A response from a node that follows the leader, in the leader's term, is an
//!    *acknowledgement*. The leader's **contact** is its latest timestamp that a majority (itself
//!    included) has acknowledged. Its own lease ends at contact + T1.
//! 3. The leader sends each node the age that its contact had when that node was last heard. The
//!    node's lease ends at (its echoed timestamp) - age + T1. That timestamp precedes the hearing,
//!    so this lease never outlasts the leader's. T1 is the shorter of the leader's and the node's:
//!    a node that was unreachable may have missed that it was shortened.
//! 4. A lease alone does not make the state current. A node whose lease lapsed may have been
//!    declared down in entries it has not seen. So a grant carries the leader's commit index, and
//!    after a lapse nothing starts until that index is applied. The leader takes and grants no
//!    lease until it has applied an entry of its own term.
//! 5. The witness acknowledges through its host's heartbeats, backdated to the host's last
//!    ownership check.
//! 6. A node gives up its lease when its grace ends, or when it knows that a majority is gone.
//!
//! docs/internals/membership.md has a timeline and a worked example.
//!
//! An *incarnation* is one run of a node's Cluster service. A *lineage* is one history of the
//! cluster's state, and forcing quorum begins a new one. A node is *pruned* when it is excluded so
//! that all members can reach each other (see `connectivity`). The `sabotage` switches each disable
//! one rule, and are set only to validate the tests.

pub(crate) mod connectivity;
mod death_timer;
pub(crate) mod forced_quorum;
pub(crate) mod grace_period;
pub(crate) mod hang_detection;
pub(crate) mod lease;
pub(crate) mod local_node;
pub(crate) mod neighbours;
pub(crate) mod network_links;
pub(crate) mod peers;
mod probes;
pub(crate) mod store_rollback;

use clusreg::VecSet;
use wolfden_api::{Guid, Millis, NodeId, Time};

use self::connectivity::{Connectivity, LinkStates, OwnStatus};
use self::death_timer::DeathTimer;
use self::forced_quorum::LineageStatus;
use self::grace_period::{DeviceRecord, Grace, GrantAges, PollResult};
use self::lease::Contact;
pub use self::lease::{
    FENCE_MARGIN_MIN, FENCE_MARGIN_PERCENT, fence_length, lease_length, majority_acknowledged,
    terminate_grace,
};
use self::local_node::LocalMembership;
use self::network_links::Links;
use self::peers::Peers;
pub use self::peers::{Heartbeat, WitnessHeartbeat};
use self::store_rollback::PeerPositions;
use crate::Lineage;
use crate::config::EngineConfig;
use crate::consensus::Consensus;
use crate::consensus::proposals::PendingRequests;
use crate::consensus::replicas::Replicas;
use crate::context::Context;
use crate::event::{Effect, PeerBody, PeerMessage, Sender};
use crate::executor::Executor;
use crate::outbox::{Outbox, PendingHeartbeats};
use crate::replica::{LogPosition, StoredState, VoterId, Write};
use crate::state::{LostLink, RemovalCause};
use crate::witness::arbiter::Arbiter;
use crate::witness::hosted_voter::HostedWitness;

/// Owns the membership components, and passes each message, heartbeat and lease change to them in
/// the correct order. The rest of the engine may read the components, but changes them only through
/// this type.
#[derive(Debug)]
pub(crate) struct Membership {
    peers: Peers,
    grace: Grace,
    connectivity: Connectivity,
    links: Links,
    local: LocalMembership,
    death_timer: Option<DeathTimer>,
    lineage: LineageStatus,
    positions: PeerPositions,
    /// The store's log position when this incarnation started.
    start_position: LogPosition,
    /// A heartbeat, a witness check or a voter change has occurred since the *earned lease*, which
    /// a leader derives from its own majority contact, was computed.
    lease_needs_update: bool,
}

/// Whether a message from another engine is handled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Admission {
    /// Handle the message's bodies, except for a heartbeat that has already arrived on another
    /// network.
    Accepted {
        has_duplicate_heartbeat: bool,
    },
    Dropped,
    /// The message has revealed that this node's own store was rolled back.
    RolledBack,
}

/// What all heartbeats of one step have in common.
#[derive(Clone, Copy)]
struct HeartbeatRound {
    /// The majority contact, if this node leads.
    contact: Option<Time>,
    leader: Option<NodeId>,
    is_lease_old: bool,
    has_given_up_witness: bool,
    own: OwnStatus,
}

impl Membership {
    pub(crate) fn new(config: &EngineConfig, stored: &StoredState, now: Time) -> Membership {
        Membership {
            peers: Peers::new(config.incarnation, now),
            grace: Grace::default(),
            connectivity: Connectivity::default(),
            links: Links::default(),
            local: LocalMembership::default(),
            death_timer: None,
            lineage: LineageStatus::new(config),
            positions: PeerPositions::new(stored.peer_records.clone()),
            start_position: stored.log_position(),
            lease_needs_update: false,
        }
    }

    pub(crate) fn peers(&self) -> &Peers {
        &self.peers
    }

    pub(crate) fn grace(&self) -> &Grace {
        &self.grace
    }

    pub(crate) fn connectivity(&self) -> &Connectivity {
        &self.connectivity
    }

    pub(crate) fn local(&self) -> &LocalMembership {
        &self.local
    }

    pub(crate) fn lineage(&self) -> &LineageStatus {
        &self.lineage
    }

    pub(crate) fn positions(&self) -> &PeerPositions {
        &self.positions
    }

    pub(crate) fn contact<'a>(&'a self, cx: &'a Context, consensus: &'a Consensus) -> Contact<'a> {
        Contact::new(cx, consensus, &self.peers, &self.connectivity)
    }

    /// Like [`Membership::contact`], for the leadership whose term began at `start_index`.
    pub(crate) fn leader_contact<'a>(
        &'a self,
        cx: &'a Context,
        replicas: &'a Replicas,
        start_index: u64,
    ) -> Contact<'a> {
        Contact {
            cx,
            replicas,
            peers: &self.peers,
            connectivity: &self.connectivity,
            term_start_index: Some(start_index),
        }
    }

    // ---- messages ----

    /// Appends `body` to this step's message to that node. A stopped service sends only its link
    /// state.
    pub(crate) fn send(
        &self,
        cx: &Context,
        replicas: &Replicas,
        to: NodeId,
        body: PeerBody,
        out: &mut Outbox,
    ) {
        if !self.is_stopped() || matches!(body, PeerBody::LinkStates(_)) {
            out.send(to, body, |bodies| self.new_message(cx, replicas, to, bodies));
        }
    }

    /// Wraps the bodies with this node's incarnation and lineage.
    pub(crate) fn new_message(
        &self,
        cx: &Context,
        replicas: &Replicas,
        to: NodeId,
        bodies: Vec<PeerBody>,
    ) -> PeerMessage {
        let incarnation = cx.incarnation();
        let voter = cx.voter();
        let sender = Sender {
            incarnation,
            voter,
            start_position: self.start_position,
            position: replicas.own().log_position(),
        };
        PeerMessage {
            lineage: cx.config().lineage,
            sender,
            network: self.links.select_network(cx, &self.local, to),
            bodies,
        }
    }

    pub(crate) fn crash_report(&self, cx: &Context, replicas: &Replicas) -> PeerMessage {
        self.new_message(
            cx,
            replicas,
            cx.node(),
            vec![PeerBody::LinkStates(LinkStates::after_crash(cx))],
        )
    }

    /// Checks a message's lineage and its sender's store, takes its link states, and drops it if
    /// one end is pruned.
    pub(crate) fn admit(
        &mut self,
        cx: &Context,
        replicas: &Replicas,
        executor: &Executor,
        from: NodeId,
        message: &PeerMessage,
        out: &mut Outbox,
    ) -> Admission {
        if !self.check_lineage(cx, replicas, from, message, out) || self.is_stopped() {
            return Admission::Dropped;
        }

        if from != cx.node() {
            if message.bodies.contains(&PeerBody::RolledBack { incarnation: cx.incarnation() }) {
                let is_first_detection = self.lineage.on_rollback_detected(cx, from, out);
                return if is_first_detection { Admission::RolledBack } else { Admission::Dropped };
            }
            if !self.check_store(cx, replicas, from, message.sender, out) {
                return Admission::Dropped;
            }
        }

        if let Some(network) = message.network {
            self.links.record_arrival(from, network, cx.now());
        }
        for body in &message.bodies {
            if let PeerBody::LinkStates(states) = body
                && self.connectivity.receive(cx, from, states, out)
            {
                self.update_connectivity(cx, executor, out);
            }
        }

        if self.connectivity.is_ignored(cx, from) {
            return Admission::Dropped;
        }
        let has_duplicate_heartbeat =
            self.links.track_heartbeat_network(cx, &self.local, from, message);
        Admission::Accepted { has_duplicate_heartbeat }
    }

    /// Whether the message is of this node's lineage, and that is the newest that it knows. An older
    /// lineage gets an empty reply that carries the newest; a newer lineage makes this node rejoin.
    ///
    /// A superseded node replies too, so one link between two sides stops all of the older side.
    pub(crate) fn check_lineage(
        &mut self,
        cx: &Context,
        replicas: &Replicas,
        from: NodeId,
        message: &PeerMessage,
        out: &mut Outbox,
    ) -> bool {
        let lineage = self.lineage.newest(cx);
        if message.lineage > lineage {
            self.on_superseded(cx, Some(&cx.state().node_name(from)), message.lineage, out);
        } else if message.lineage < lineage && from != cx.node() && !message.bodies.is_empty() {
            let reply = self.new_message(cx, replicas, from, Vec::new());
            out.push(Effect::Send { to: from, message: PeerMessage { lineage, ..reply } });
        }
        // An empty reply may come from a superseded store, so it says nothing about its sender.
        message.lineage == lineage && lineage == cx.config().lineage && !message.bodies.is_empty()
    }

    /// Whether the sender's store is trusted. If not, the sender is notified.
    fn check_store(
        &mut self,
        cx: &Context,
        replicas: &Replicas,
        from: NodeId,
        sender: Sender,
        out: &mut Outbox,
    ) -> bool {
        let applied = self.positions.applied(sender.voter);
        let is_trusted = self.positions.is_sender_trusted(cx, replicas, from, sender, out);
        if self.positions.applied(sender.voter) > applied {
            self.grace.record_progress(from, cx.now());
        }

        if !is_trusted {
            self.send(
                cx,
                replicas,
                from,
                PeerBody::RolledBack { incarnation: sender.incarnation },
                out,
            );
        }
        is_trusted
    }

    pub(crate) fn take_positions_write(
        &mut self,
        cx: &Context,
        replicas: &Replicas,
    ) -> Option<Write> {
        self.positions.take_write(cx, replicas)
    }

    // ---- heartbeats ----

    /// Sends this step's heartbeats. They come last in their messages, because they count in the
    /// term in which they are sent.
    ///
    /// The leader requests replies: its majority contact, and so every lease, is derived from them.
    pub(crate) fn send_heartbeats(
        &mut self,
        cx: &Context,
        consensus: &Consensus,
        arbiter: &Arbiter,
        executor: &Executor,
        out: &mut Outbox,
    ) {
        let PendingHeartbeats { to_all, reply_to } = out.take_heartbeats();
        if !to_all && reply_to.is_empty() {
            return;
        }

        self.enter_term(consensus);
        let contact = self.contact(cx, consensus);
        let round = HeartbeatRound {
            contact: contact.majority_contact(),
            leader: contact.leader(),
            is_lease_old: contact.is_lease_old(),
            own: self.own_status(cx, executor),
            has_given_up_witness: arbiter.has_given_up(cx, self),
        };

        let is_broadcast_to =
            |node: &NodeId| to_all && *node != cx.node() && cx.state().nodes.contains_key(node);
        for to in reply_to.into_iter().filter(|to| !is_broadcast_to(to)) {
            // A reply does not normally ask for another reply, so `wants_reply` is false.
            self.send_heartbeat(cx, consensus.replicas(), round, to, false, out);
        }
        if to_all {
            let wants_reply = consensus.is_leader()
                || self.grace.may_use_witness()
                || self.is_grace_expiring(cx, consensus, arbiter);
            for to in cx.state().nodes.keys().copied().filter(|node| *node != cx.node()) {
                self.send_heartbeat(cx, consensus.replicas(), round, to, wants_reply, out);
            }
        }
    }

    /// Sends one node a heartbeat, preceded by any silent links and by the link states. A heartbeat
    /// to the leader is also an acknowledgement (rule 2 in the module documentation).
    fn send_heartbeat(
        &mut self,
        cx: &Context,
        replicas: &Replicas,
        round: HeartbeatRound,
        to: NodeId,
        wants_reply: bool,
        out: &mut Outbox,
    ) {
        let is_to_leader = round.leader == Some(to);

        // After a short partition or freeze the next renewal may come too late, so request one. The
        // leader's reply requests nothing.
        let wants_reply = wants_reply || (is_to_leader && round.is_lease_old);
        let committed = replicas.leading().unwrap_or(replicas.own()).committed();
        let witness =
            replicas.witness().map(|hosted| self.witness_heartbeat(cx, hosted, is_to_leader));

        let missed = self.links.silent_links(cx, &self.local);
        if !missed.is_empty() {
            self.send(cx, replicas, to, PeerBody::Missed(missed), out);
        }

        let link_states = self.connectivity.link_states(cx, round.own, to);
        self.send(cx, replicas, to, PeerBody::LinkStates(link_states), out);

        // An evicted node gets no lease.
        let contact = round.contact.filter(|_| cx.state().nodes.contains_key(&to));
        let heartbeat = Heartbeat {
            clock: cx.clock(),
            lease_length: lease_length(cx.detection_time()),
            is_ack: is_to_leader,
            has_given_up_witness: round.has_given_up_witness,
            log_end: replicas.own().last_term_and_index(),
            grants: if is_to_leader {
                Grace::own_grants(cx, &self.peers)
            } else {
                GrantAges::default()
            },
            ..self.peers.heartbeat(to, cx.now(), wants_reply, contact, committed, witness)
        };
        self.send(cx, replicas, to, PeerBody::Heartbeat(heartbeat), out);
    }

    fn witness_heartbeat(
        &self,
        cx: &Context,
        hosted: &HostedWitness,
        is_to_leader: bool,
    ) -> WitnessHeartbeat {
        WitnessHeartbeat {
            epoch: hosted.epoch(),
            voter: hosted.replica().id(),
            term: hosted.replica().term(),
            checked_age: hosted.checked_at().map(|at| cx.now().since(at)),
            grants: if is_to_leader {
                self.grace.witness_grants(cx, &self.peers, hosted)
            } else {
                GrantAges::default()
            },
        }
    }

    /// Handles a heartbeat from node `from`, whose store has the id `voter`.
    pub(crate) fn on_heartbeat(
        &mut self,
        cx: &Context,
        consensus: &Consensus,
        arbiter: &Arbiter,
        (from, voter): (NodeId, VoterId),
        heartbeat: &Heartbeat,
        out: &mut Outbox,
    ) {
        self.enter_term(consensus);
        if self.local.keeps_running() {
            connectivity::log_reconnection(cx, &self.peers, from, heartbeat.incarnation, out);
        }

        let leader = self.contact(cx, consensus).leader();
        // A node that is joining does not know the cluster's heartbeat settings yet.
        let max_lease =
            if cx.has_state() { lease_length(cx.detection_time()) } else { heartbeat.lease_length };
        self.lease_needs_update = true;
        self.peers.on_heartbeat(from, voter, heartbeat, leader, max_lease, cx.now());

        let contact = Contact::new(cx, consensus, &self.peers, &self.connectivity);
        self.grace.on_heartbeat(contact, self.is_eligible_for_grace(cx, arbiter), voter, heartbeat);
        if heartbeat.wants_reply {
            out.reply_with_heartbeat(from);
        }
    }

    /// Updates the term in which this node acknowledges: that of the voter through which it leads,
    /// else its own.
    pub(crate) fn enter_term(&mut self, consensus: &Consensus) {
        self.peers.enter_term(consensus.replicas().term());
    }

    // ---- the lease, joining and leaving ----

    /// Makes the next step recompute the lease that this node earns as the leader.
    pub(crate) fn invalidate_earned_lease(&mut self) {
        self.lease_needs_update = true;
    }

    pub(crate) fn refresh_earned_lease(&mut self, cx: &Context, consensus: &Consensus) {
        // With several voters, majority contact advances only through acknowledgements.
        if std::mem::take(&mut self.lease_needs_update)
            || consensus
                .replicas()
                .leading()
                .is_some_and(|leading| leading.voters().voters.len() == 1)
        {
            self.renew_earned_lease(cx, consensus);
        }
    }

    fn renew_earned_lease(&mut self, cx: &Context, consensus: &Consensus) {
        let Some(contact) = self.contact(cx, consensus).majority_contact() else { return };
        self.peers.extend_earned_lease(contact + lease_length(cx.detection_time()));
    }

    /// Reacts to changes of the lease and of membership: enters or leaves grace, joins, or shuts
    /// down. Returns true once, when a shutdown has finished.
    pub(crate) fn update_local(
        &mut self,
        cx: &Context,
        consensus: &Consensus,
        arbiter: &Arbiter,
        executor: &mut Executor,
        requests: &mut PendingRequests,
        out: &mut Outbox,
    ) -> bool {
        if self.local.restart_time().is_some_and(|at| at <= cx.now()) {
            self.restart_service(cx, out);
        }
        self.check_death_timer(cx, consensus, arbiter, out);
        let has_lease = self.track_lease(cx, consensus, arbiter, executor, out);
        let contact = Contact::new(cx, consensus, &self.peers, &self.connectivity);
        self.local.log_if_cluster_not_formed(contact, has_lease, &self.links, out);
        self.local.report_status(contact, &mut self.grace, executor, requests, out);
        self.local.advance_shutdown(contact, executor, requests, out)
    }

    /// Returns whether this node has a lease that it may use.
    fn track_lease(
        &mut self,
        cx: &Context,
        consensus: &Consensus,
        arbiter: &Arbiter,
        executor: &mut Executor,
        out: &mut Outbox,
    ) -> bool {
        self.local.forget_past_lapse();
        if consensus.replicas().own().voters().voters.iter().eq([&cx.voter()]) {
            self.grace.extend_as_sole_voter(cx);
        }

        // Rule 6. Arbitration can then begin, instead of waiting for the lease to run out.
        let contact = self.contact(cx, consensus);
        let had_lease = self.local.has_lease();
        let is_majority_gone = contact.is_majority_gone();
        if had_lease && is_majority_gone && contact.is_quorate() {
            self.peers.revoke_lease(cx.now());
        }

        let contact = self.contact(cx, consensus);
        let is_pruned = self.connectivity.is_pruned(cx.node());
        let is_eligible = !self.lineage.is_rejoining() && !is_pruned && !self.is_stopped();
        // A node that reaches its leader but no majority would lose its grace again.
        let may_regain =
            !is_majority_gone && (self.local.lapsed_at().is_none() || self.grace.is_confirmed(cx));
        let has_expired = self.grace.has_expired(cx.now());
        let has_lease = is_eligible
            && (had_lease || may_regain)
            && ((contact.is_quorate() && !has_expired)
                || (cx.sabotage().ignore_lease && had_lease));
        let has_grace = is_eligible && self.grace.has_begun() && !has_expired;

        if !has_lease && self.local.keeps_running() && has_grace {
            self.local.stay_in_grace(cx, out);
            // `is_stopping` is false, because resources keep running during grace.
            self.connectivity.log_lost_members(cx, &self.peers, false, out);
        } else if had_lease && !has_lease {
            self.lose_quorum(cx, consensus, arbiter, executor, out);
        } else if !had_lease && has_lease {
            // A leader can lose its majority later in this very step, after it has started
            // resources.
            self.renew_earned_lease(cx, consensus);
            self.local.gain_lease(cx, out);
            self.death_timer = None;
        }

        if has_lease && !self.local.has_caught_up() {
            // Record the leader's own lease here too, for a lease that comes back during grace.
            self.renew_earned_lease(cx, consensus);
            let required_index = self.contact(cx, consensus).required_applied_index();
            self.local.catch_up(cx, required_index, out);
        }

        assert!(has_lease || !self.local.may_run(), "nothing may start without a lease");
        assert!(
            is_eligible || !self.local.keeps_running(),
            "a pruned or rejoining node must not keep its lease or grace"
        );
        has_lease
    }

    /// Ends the lease and grace, and terminates the resources. With the timing of Windows, the
    /// service of a member stops too, unless it may still win the witness.
    fn lose_quorum(
        &mut self,
        cx: &Context,
        consensus: &Consensus,
        arbiter: &Arbiter,
        executor: &mut Executor,
        out: &mut Outbox,
    ) {
        if self.is_unplugged(cx) {
            Links::log_lost_connectivity(cx, out);
        }
        if !self.lineage.is_rejoining() {
            // `is_stopping` is true, because this node has neither a lease nor grace.
            self.connectivity.log_lost_members(cx, &self.peers, true, out);
        }

        let contact = Contact::new(cx, consensus, &self.peers, &self.connectivity);
        self.local.lose_lease(contact, &self.grace, &self.lineage, executor, out);
        let was_admitted = self.grace.has_begun();
        self.grace.end(cx.now());
        self.peers.revoke_lease(cx.now());

        if was_admitted && !self.is_exiting() && cx.state().config.recovery_delay() > Millis(0) {
            if !self.is_unplugged(cx) {
                self.death_timer = DeathTimer::start(self.contact(cx, consensus), arbiter);
            }
            if self.death_timer.is_none() {
                self.stop_service(cx, None, out);
            }
        }
    }

    fn check_death_timer(
        &mut self,
        cx: &Context,
        consensus: &Consensus,
        arbiter: &Arbiter,
        out: &mut Outbox,
    ) {
        if let Some(timer) = &self.death_timer
            && !self.is_exiting()
            && let Some(reason) = timer.stop_reason(self.contact(cx, consensus), arbiter)
        {
            self.stop_service(cx, Some(reason), out);
        }
    }

    /// Begins the recovery delay. `reason` says why a postponed stop has come.
    fn stop_service(&mut self, cx: &Context, reason: Option<&str>, out: &mut Outbox) {
        let cause = if self.connectivity.is_pruned(cx.node()) {
            RemovalCause::Pruned
        } else {
            RemovalCause::LostQuorum
        };
        self.death_timer = None;
        self.local.stop_service(cx, cause, reason, out);
        self.forget_peers(cx, out);
    }

    fn is_exiting(&self) -> bool {
        self.lineage.is_rejoining() || self.local.is_leaving()
    }

    /// Whether the service has lost quorum, and will stop unless its side wins the witness.
    pub(crate) fn is_death_timer_running(&self) -> bool {
        self.death_timer.is_some()
    }

    /// Whether the service has stopped after losing quorum.
    pub(crate) fn is_stopped(&self) -> bool {
        self.local.restart_time().is_some()
    }

    pub(crate) fn adopt_lost_quorum(&mut self, cx: &Context) {
        self.local.adopt_lost_quorum(cx);
    }

    /// Ends the recovery delay, if the service has stopped.
    pub(crate) fn restart_service(&mut self, cx: &Context, out: &mut Outbox) {
        if self.is_stopped() {
            self.local.restart_service(cx, out);
            self.forget_peers(cx, out);
        }
    }

    /// Leaves this node knowing as little of the others as a new process would.
    fn forget_peers(&mut self, cx: &Context, out: &mut Outbox) {
        self.peers = Peers::new(cx.incarnation(), cx.now());
        self.connectivity = Connectivity::default();
        out.heartbeat_now(cx);
    }

    /// Returns false if a shutdown has begun already.
    pub(crate) fn stop(&mut self, cx: &Context, requests: &mut PendingRequests) -> bool {
        self.local.stop(cx, requests)
    }

    pub(crate) fn stop_cluster(&mut self, requests: &mut PendingRequests) {
        self.local.stop_cluster(requests);
    }

    pub(crate) fn update_lineage(
        &mut self,
        cx: &Context,
        replicas: &mut Replicas,
        requests: &mut PendingRequests,
    ) {
        self.lineage.update(cx, self.local.may_run(), replicas, requests);
    }

    pub(crate) fn on_superseded(
        &mut self,
        cx: &Context,
        reporter: Option<&str>,
        lineage: Lineage,
        out: &mut Outbox,
    ) {
        self.lineage.on_superseded(cx, reporter, lineage, out);
    }

    pub(crate) fn rejoin(&mut self, out: &mut Outbox) {
        self.lineage.rejoin(out);
    }

    // ---- grace ----

    fn is_eligible_for_grace(&self, cx: &Context, arbiter: &Arbiter) -> bool {
        self.local.keeps_running()
            && !self.local.is_leaving()
            && !arbiter.has_hosted_without_quorum()
            && !self.is_unplugged(cx)
    }

    pub(crate) fn on_timeout_raised(
        &mut self,
        cx: &Context,
        consensus: &Consensus,
        arbiter: &Arbiter,
    ) {
        let contact = Contact::new(cx, consensus, &self.peers, &self.connectivity);
        self.grace.on_timeout_raised(contact, self.is_eligible_for_grace(cx, arbiter));
    }

    pub(crate) fn is_grace_expiring(
        &self,
        cx: &Context,
        consensus: &Consensus,
        arbiter: &Arbiter,
    ) -> bool {
        self.grace.is_expiring(self.contact(cx, consensus), self.is_eligible_for_grace(cx, arbiter))
    }

    pub(crate) fn poll_witness(
        &mut self,
        cx: &Context,
        consensus: &Consensus,
        arbiter: &Arbiter,
        out: &mut Outbox,
    ) {
        let contact = Contact::new(cx, consensus, &self.peers, &self.connectivity);
        let is_eligible = self.is_eligible_for_grace(cx, arbiter);
        let watches_host = arbiter.needed_since().is_some() && !self.is_stopped();
        self.grace.poll_witness(contact, is_eligible, watches_host, out);
    }

    pub(crate) fn on_witness_polled(
        &mut self,
        cx: &Context,
        consensus: &Consensus,
        arbiter: &Arbiter,
        poll: PollResult,
        out: &mut Outbox,
    ) {
        let contact = Contact::new(cx, consensus, &self.peers, &self.connectivity);
        self.grace.on_witness_polled(contact, self.is_eligible_for_grace(cx, arbiter), poll, out);
    }

    /// An ownership check of the hosted witness has succeeded, and has read these requests from the
    /// device.
    pub(crate) fn on_witness_checked(
        &mut self,
        cx: &Context,
        consensus: &Consensus,
        arbiter: &Arbiter,
        grace_requests: &[DeviceRecord],
        out: &mut Outbox,
    ) {
        self.lease_needs_update = true;
        self.grace.record_grace_requests(cx, &self.peers, grace_requests, out);

        if let Some(hosted) = consensus.replicas().witness()
            && let Some(checked_at) = hosted.checked_at()
        {
            let contact = Contact::new(cx, consensus, &self.peers, &self.connectivity);
            let is_eligible = self.is_eligible_for_grace(cx, arbiter);
            self.grace.receive_grant(contact, is_eligible, hosted.replica().id(), checked_at);
        }
    }

    // ---- links ----

    /// `pause` is the time since the last step.
    pub(crate) fn record_pause(&mut self, cx: &Context, pause: Millis) {
        self.connectivity.record_pause(cx, pause);
    }

    pub(crate) fn update_connectivity(
        &mut self,
        cx: &Context,
        executor: &Executor,
        out: &mut Outbox,
    ) {
        self.connectivity.update(cx, self.own_status(cx, executor), out);
    }

    fn own_status(&self, cx: &Context, executor: &Executor) -> OwnStatus {
        OwnStatus {
            lacks_witness: self.grace.is_device_unreachable(),
            is_prevented: self.lineage.is_quorum_prevented(),
            is_admitted: self.grace.has_begun(),
            stop_report: self.local.stop_report(cx, executor),
        }
    }

    pub(crate) fn report_interfaces(&mut self, cx: &Context, requests: &mut PendingRequests) {
        self.links.report_interfaces(cx, &self.local, requests);
        self.links.report_media(cx, &self.local, requests);
    }

    pub(crate) fn on_media_sense(
        &mut self,
        cx: &Context,
        disconnected: VecSet<Guid>,
        out: &mut Outbox,
    ) {
        self.links.on_media_sense(cx, disconnected, out);
    }

    /// Whether all cables of this node are disconnected.
    pub(crate) fn is_unplugged(&self, cx: &Context) -> bool {
        self.links.is_unplugged(cx)
    }

    /// The networks on which this node's cable is disconnected.
    pub(crate) fn disconnected_networks(&self) -> &VecSet<Guid> {
        self.links.disconnected()
    }

    pub(crate) fn set_utc_offset(&mut self, minutes: i16) {
        self.local.set_utc_offset(minutes);
    }

    pub(crate) fn report_utc_offset(&mut self, cx: &Context, requests: &mut PendingRequests) {
        self.local.report_utc_offset(cx, requests);
    }

    pub(crate) fn changed_lost_links(&mut self, cx: &Context) -> Option<VecSet<LostLink>> {
        self.links.changed_lost_links(cx, &self.local)
    }

    pub(crate) fn copy_to_all_networks(&self, cx: &Context, out: &mut Outbox) {
        self.links.copy_to_all_networks(cx, &self.local, out);
    }

    // ---- the log ----

    /// The entry at `index` gives or takes a vote.
    pub(crate) fn on_vote_change(&mut self, cx: &Context, index: u64) {
        self.grace.record_vote_change(index, cx.now());
    }

    pub(crate) fn on_entry_applied(&mut self, cx: &Context) {
        self.grace.on_state_changed(cx);
    }

    pub(crate) fn on_snapshot_restored(&mut self, cx: &Context) {
        self.grace.on_snapshot_restored(cx);
    }
}
