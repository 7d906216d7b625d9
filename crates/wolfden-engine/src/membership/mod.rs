//! Membership: which nodes are reachable, hold a lease or may be declared down, and when their
//! groups may move.
//!
//! Every node sends every other a heartbeat each SameSubnetDelay. The leader sends its own with the
//! log's heartbeats, far more often, and gets an immediate response. So all leases are nearly fresh
//! when the leader dies, leaving time for an election. The leader declares a node down once it has
//! been silent for the *detection* time, SameSubnetDelay times SameSubnetThreshold (reference 7.2).
//!
//! A node may start resources only while it holds a **lease**: proof that a majority of voters
//! followed its leader at most one *lease period* (T1) ago. Its groups start elsewhere one *fence
//! delay* (T2, which is longer) after the last moment such a proof could have been issued. So a
//! group never runs twice, whatever the network does, provided clocks run at about the same rate:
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
//! 4. A new leader cannot know what its predecessor granted, but nothing was granted after a
//!    majority stopped acknowledging it. So each node also reports the age of the last heartbeat it
//!    acknowledged from an earlier leader. The newest among a majority is the latest possible past
//!    contact.
//! 5. A lease alone does not make the state current. A node whose lease lapsed may have been
//!    declared down in entries it has not seen. So a grant carries the leader's commit index, and
//!    after a lapse nothing starts until that index is applied. The leader takes and grants no
//!    lease until it has applied an entry of its own term.
//! 6. A silent node therefore has no lease after max(past contact, last heard) + T1. Its resources
//!    may keep running a little longer, or for as long as a majority grants grace (`grace_period`).
//!    The leader waits for T2 after the last such grant.
//! 7. The past contact is computed once, from the voters at the election, because an earlier leader
//!    steps down when it learns that they have changed. Removing a dead node's vote therefore does
//!    not delay fencing. A former leader reports the contact behind its last grant as an
//!    acknowledgement.
//! 8. The witness acknowledges through its host's heartbeats, backdated to the host's last
//!    ownership check. After a takeover, its past contact is the last heartbeat that the previous
//!    host wrote to the device, or else the time of the takeover.
//!
//! docs/internals/membership.md has a timeline and a worked example.
//!
//! An *incarnation* is one run of a node's Cluster service. A *lineage* is one history of the
//! cluster's state, and forcing quorum begins a new one. A node is *pruned* when it is excluded so
//! that all members can reach each other (see `connectivity`). The `sabotage` switches each disable
//! one rule, and are set only to validate the tests.

pub(crate) mod connectivity;
pub(crate) mod forced_quorum;
pub(crate) mod grace_period;
pub(crate) mod hang_detection;
pub(crate) mod lease;
pub(crate) mod local_node;
pub(crate) mod network_links;
pub(crate) mod peers;
pub(crate) mod store_rollback;

use clusreg::VecSet;
use wolfden_api::{Guid, Millis, NodeId, Time};

use self::connectivity::{Connectivity, OwnStatus};
use self::forced_quorum::LineageStatus;
use self::grace_period::{DeviceRecord, Grace, PollResult};
use self::lease::Contact;
pub use self::lease::{
    FENCE_MARGIN_MIN, FENCE_MARGIN_PERCENT, fence_length, lease_length, majority_acknowledged,
    majority_past_ack, terminate_grace,
};
use self::local_node::LocalMembership;
use self::network_links::Links;
use self::peers::Peers;
pub use self::peers::{Heartbeat, WitnessHeartbeat};
use self::store_rollback::PeerPositions;
use crate::config::EngineConfig;
use crate::consensus::Consensus;
use crate::consensus::proposals::PendingRequests;
use crate::consensus::replicas::Replicas;
use crate::context::Context;
use crate::event::{Effect, PeerBody, PeerMessage, Sender};
use crate::executor::Executor;
use crate::outbox::{Outbox, PendingHeartbeats};
use crate::replica::{LogPosition, StoredState, VoterId, Write};
use crate::state::LostLink;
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
    lineage: LineageStatus,
    positions: PeerPositions,
    /// The store's log position when this incarnation started.
    start_position: LogPosition,
    /// The newest contact from which this node, as the leader, has granted a lease. It outlives the
    /// leadership: the next leader must learn of it (rule 4 in the module documentation).
    granted_contact: Time,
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
    requests_grace: bool,
    own: OwnStatus,
}

impl Membership {
    pub(crate) fn new(config: &EngineConfig, stored: &StoredState, now: Time) -> Membership {
        Membership {
            peers: Peers::new(config.incarnation, now),
            grace: Grace::new(now),
            connectivity: Connectivity::default(),
            links: Links::default(),
            local: LocalMembership::default(),
            lineage: LineageStatus::new(config),
            positions: PeerPositions::new(stored.peer_records.clone()),
            start_position: stored.log_position(),
            granted_contact: Time(0),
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

    /// Appends `body` to this step's message to that node.
    pub(crate) fn send(
        &self,
        cx: &Context,
        replicas: &Replicas,
        to: NodeId,
        body: PeerBody,
        out: &mut Outbox,
    ) {
        out.send(to, body, |bodies| self.new_message(cx, replicas, to, bodies));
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
        if !self.check_lineage(cx, replicas, from, message, out) {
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
                self.update_connectivity(cx, replicas, executor, out);
            }
        }

        if self.connectivity.is_ignored(cx, from) {
            return Admission::Dropped;
        }
        let has_duplicate_heartbeat =
            self.links.track_heartbeat_network(cx, &self.local, from, message);
        Admission::Accepted { has_duplicate_heartbeat }
    }

    /// Whether the message is of this node's lineage. An older lineage gets an empty reply that
    /// carries this one; a newer lineage makes this node rejoin.
    fn check_lineage(
        &mut self,
        cx: &Context,
        replicas: &Replicas,
        from: NodeId,
        message: &PeerMessage,
        out: &mut Outbox,
    ) -> bool {
        let own_lineage = cx.config().lineage;
        if message.lineage == own_lineage {
            return true;
        }
        if message.lineage > own_lineage {
            self.lineage.on_superseded(cx, from, message.lineage, out);
        } else if !message.bodies.is_empty() {
            out.push(Effect::Send {
                to: from,
                message: self.new_message(cx, replicas, from, Vec::new()),
            });
        }
        false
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
            requests_grace: self
                .grace
                .is_requested(contact, self.is_eligible_for_grace(cx, arbiter)),
            own: self.own_status(cx, executor),
        };
        self.granted_contact = self.granted_contact.max(round.contact.unwrap_or_default());

        let is_broadcast_to =
            |node: &NodeId| to_all && *node != cx.node() && cx.state().nodes.contains_key(node);
        for to in reply_to.into_iter().filter(|to| !is_broadcast_to(to)) {
            // A reply does not normally ask for another reply, so `wants_reply` is false.
            self.send_heartbeat(cx, consensus.replicas(), round, to, false, out);
        }
        if to_all {
            let wants_reply = consensus.is_leader() || round.requests_grace;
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
        if is_to_leader {
            self.peers.record_ack(to);
        }

        // After a short partition or freeze the next renewal may come too late, so request one. The
        // leader's reply requests nothing.
        let wants_reply = wants_reply || (is_to_leader && round.is_lease_old);
        let committed = replicas.leading().unwrap_or(replicas.own()).committed();
        let witness = replicas.witness().map(|hosted| self.witness_heartbeat(cx, hosted));

        let missed = self.links.silent_links(cx, &self.local);
        if !missed.is_empty() {
            self.send(cx, replicas, to, PeerBody::Missed(missed), out);
        }

        let heartbeat =
            self.peers.heartbeat(to, cx.now(), wants_reply, round.contact, committed, witness);
        let lease_length = if cx.sabotage().grant_without_length {
            Millis(u32::MAX.into())
        } else {
            lease_length(cx.detection_time())
        };
        let grace = self.grace.heartbeat(cx, &self.peers, to, round.requests_grace);

        self.send(
            cx,
            replicas,
            to,
            PeerBody::LinkStates(self.connectivity.link_states(cx, round.own, to)),
            out,
        );
        let heartbeat =
            Heartbeat { clock: cx.clock(), lease_length, is_ack: is_to_leader, grace, ..heartbeat };
        self.send(cx, replicas, to, PeerBody::Heartbeat(heartbeat), out);
    }

    fn witness_heartbeat(&self, cx: &Context, hosted: &HostedWitness) -> WitnessHeartbeat {
        WitnessHeartbeat {
            epoch: hosted.epoch(),
            voter: hosted.replica().id(),
            term: hosted.replica().term(),
            checked_age: hosted.checked_at().map(|at| cx.now().since(at)),
            past_ack_age: cx.now().since(self.peers.past_ack().max(hosted.previous_ack())),
            grants: self.grace.device_grants(cx),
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

        let contact = Contact::new(cx, consensus, &self.peers, &self.connectivity);
        self.grace.on_heartbeat(
            contact,
            self.is_eligible_for_grace(cx, arbiter),
            from,
            voter,
            heartbeat,
        );

        let leader = contact.leader();
        // A node that is joining does not know the cluster's heartbeat settings yet.
        let max_lease =
            if cx.has_state() { lease_length(cx.detection_time()) } else { heartbeat.lease_length };
        self.lease_needs_update = true;
        if let Some(proof) = self.peers.on_heartbeat(from, heartbeat, leader, max_lease, cx.now()) {
            self.grace.extend_after_lease(proof, cx.grace_timeout().min(heartbeat.grace.timeout));
        }

        if heartbeat.wants_reply {
            out.reply_with_heartbeat(from);
        }
    }

    /// Updates the term in which this node acknowledges: that of the voter through which it leads,
    /// else its own.
    pub(crate) fn enter_term(&mut self, consensus: &Consensus) {
        let term = consensus.replicas().term();
        let was_leader = consensus.led_term().is_some_and(|led_term| led_term < term);
        self.peers.enter_term(term, was_leader, self.granted_contact);
    }

    /// To be called before `consensus` records another leadership, or none.
    pub(crate) fn on_leadership_change(&mut self, consensus: &Consensus) {
        self.enter_term(consensus);
        if let Some(term) = consensus.led_term() {
            self.peers.on_step_down(term, self.granted_contact);
        }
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
        self.grace.extend_after_lease(contact, cx.grace_timeout());
    }

    /// Reacts to changes of the lease and of membership: enters or leaves grace, joins, or shuts
    /// down. Returns true once, when a shutdown has finished.
    pub(crate) fn update_local(
        &mut self,
        cx: &Context,
        consensus: &Consensus,
        executor: &mut Executor,
        requests: &mut PendingRequests,
        out: &mut Outbox,
    ) -> bool {
        let has_lease = self.track_lease(cx, consensus, executor, out);
        let contact = Contact::new(cx, consensus, &self.peers, &self.connectivity);
        self.local.log_if_cluster_not_formed(contact, has_lease, &self.links, out);
        self.local.report_status(contact, executor, requests, out);
        self.local.advance_shutdown(contact, executor, requests, out)
    }

    /// Returns whether this node has a lease that it may use.
    fn track_lease(
        &mut self,
        cx: &Context,
        consensus: &Consensus,
        executor: &mut Executor,
        out: &mut Outbox,
    ) -> bool {
        self.local.forget_past_lapse();
        let contact = self.contact(cx, consensus);
        let is_pruned = self.connectivity.is_pruned(cx.node());
        let is_eligible = !self.lineage.is_rejoining() && !is_pruned;
        let had_lease = self.local.has_lease();
        let has_lease =
            is_eligible && (contact.is_quorate() || (cx.sabotage().ignore_lease && had_lease));
        let has_grace =
            || is_eligible && self.grace.runs_until(contact).is_some_and(|until| cx.now() < until);

        if !has_lease && self.local.keeps_running() && has_grace() {
            self.local.stay_in_grace(cx, out);
            // `is_stopping` is false, because resources keep running during grace.
            self.connectivity.log_lost_members(cx, &self.peers, false, out);
        } else if had_lease && !has_lease {
            if self.is_unplugged(cx) {
                Links::log_lost_connectivity(cx, out);
            }
            if !self.lineage.is_rejoining() {
                // `is_stopping` is true, because this node has neither a lease nor grace.
                self.connectivity.log_lost_members(cx, &self.peers, true, out);
            }
            let contact = Contact::new(cx, consensus, &self.peers, &self.connectivity);
            self.local.lose_lease(contact, self.grace.runs_until(contact), executor, out);
        } else if !had_lease && has_lease {
            // A leader can lose its majority later in this very step, after it has started
            // resources.
            self.renew_earned_lease(cx, consensus);
            self.local.gain_lease(cx, out);
        }

        if is_pruned {
            self.local.on_pruned();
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
        self.grace.poll_witness(contact, self.is_eligible_for_grace(cx, arbiter), out);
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
        grace_requests: &[DeviceRecord],
        out: &mut Outbox,
    ) {
        self.lease_needs_update = true;
        self.grace.record_grace_requests(cx, &self.peers, grace_requests, out);
    }

    // ---- links ----

    pub(crate) fn update_connectivity(
        &mut self,
        cx: &Context,
        replicas: &Replicas,
        executor: &Executor,
        out: &mut Outbox,
    ) {
        self.connectivity.update(cx, self.own_status(cx, executor), replicas.is_leader(), out);
    }

    fn own_status(&self, cx: &Context, executor: &Executor) -> OwnStatus {
        let runs_nothing = !executor.is_active() || cx.sabotage().self_fence_while_running;
        OwnStatus {
            lacks_witness: self.grace.is_device_unreachable(),
            is_prevented: self.lineage.is_quorum_prevented(),
            has_stopped: self.local.must_report_first() && runs_nothing,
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
    pub(crate) fn on_vote_change(&mut self, index: u64) {
        self.grace.record_vote_change(index);
    }

    /// An entry has changed the voters or the learners.
    pub(crate) fn on_voters_changed(&mut self, cx: &Context) {
        self.peers.on_voters_changed(cx.now());
        self.lease_needs_update = true;
    }

    pub(crate) fn on_request_applied(&mut self, node: NodeId, index: u64) {
        self.connectivity.request_applied(node, index);
    }

    /// A snapshot has become the state. It may cover any change of votes and any request.
    pub(crate) fn on_snapshot_restored(&mut self, cx: &Context) {
        self.grace.record_vote_change(cx.state().applied);
        self.connectivity.on_snapshot_restored(cx.state().applied);
        self.peers.on_voters_changed(cx.now());
    }
}
