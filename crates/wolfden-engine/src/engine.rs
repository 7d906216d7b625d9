//! One node as a pure state machine: events in, effects out.
//!
//! `step` dispatches the event, runs every component until no work is left, and returns the effects
//! in order. All components are level-triggered: each step ends by comparing desired and actual
//! state, so a lost message causes a delay, never a hang.
//!
//! The engine owns the components and decides in which order they run. Each keeps its fields to
//! itself and is given what it needs: the [`Context`], other components by reference, and the
//! [`Outbox`].
//!
//! A replica is a Raft participant: each node has its own, and the node that hosts the witness also
//! runs the witness's replica. The arbiter contends for the quorum device, and the executor starts
//! and stops this node's resources. Grace is a period in which resources may keep running without a
//! lease. A lineage distinguishes a cluster whose quorum was forced from the original cluster.

use std::sync::Arc;

use bytes::Bytes;
use clusreg::VecSet;
use wolfden_api::call::{MonitorKey, Status};
use wolfden_api::{Guid, Level, Millis, NodeId, Operation, Time};

use crate::config::{ApplyMode, EngineConfig};
use crate::consensus::Consensus;
use crate::consensus::clock::{TickOutcome, Ticker};
use crate::consensus::prepared_entries::{ApplyJob, PreparedEntries};
use crate::consensus::proposals::PendingRequests;
use crate::consensus::reads::Reads;
use crate::consensus::replicas::Replicas;
use crate::consensus::snapshot::Snapshots;
use crate::consensus::vote_decision::{KnownDecision, PublishedDecision, VoteDecision, VoteStatus};
use crate::context::Context;
use crate::event::{Effect, Event, PeerBody, PeerMessage};
use crate::executor::monitor_loss::{ExitReason, MonitorLoss};
use crate::executor::{Executor, RunPermit};
use crate::membership::grace_period::{DeviceRecord, PollResult};
use crate::membership::lease::Contact;
use crate::membership::{Admission, Membership, hang_detection, local_node, terminate_grace};
use crate::outbox::Outbox;
use crate::replica::{Payload, RaftSnapshot, ReplicaError, ReplicaOutput, StoredState, VoterId};
use crate::state::{Applied, ClusterState, ResourceState, SharedVolume, Update, VolumeState};
use crate::storage_path::StoragePath;
use crate::witness::arbiter::{Arbiter, Environment};
use crate::witness::hosted_voter::WitnessOutput;
use crate::{Activity, ActivityChange, Component, MembershipPhase};

/// Maximum number of rounds in one step; each round runs every component once.
const MAX_ROUNDS: usize = 64;

/// The engine of one node.
pub struct Engine {
    cx: Context,
    consensus: Consensus,
    ticker: Ticker,
    requests: PendingRequests,
    reads: Reads,
    snapshots: Snapshots,
    prepared: PreparedEntries,
    membership: Membership,
    arbiter: Arbiter,
    executor: Executor,
    storage_path: StoragePath,
    votes: KnownDecision,
    /// What this node has decided about the votes in the last round, if it leads.
    own_decision: Option<VoteDecision>,
    /// The nodes that have not been sent that decision yet.
    uninformed: Vec<NodeId>,
    /// See [`Engine::applied_operations`].
    applied_operations: Vec<(u64, Arc<Operation>)>,
    out: Outbox,
}

impl Engine {
    /// Starts a node's engine at `now` from its store. Nothing from an earlier incarnation may be
    /// running.
    ///
    /// # Errors
    /// When the store is inconsistent.
    pub fn new(
        config: EngineConfig,
        stored: StoredState,
        now: Time,
    ) -> Result<Engine, ReplicaError> {
        Engine::with_apply_mode(ApplyMode::Normal, config, stored, now)
    }

    /// Like [`Engine::new`], for simulators.
    ///
    /// # Errors
    /// When the store is inconsistent.
    pub fn with_apply_mode(
        apply_mode: ApplyMode,
        config: EngineConfig,
        stored: StoredState,
        now: Time,
    ) -> Result<Engine, ReplicaError> {
        let membership = Membership::new(&config, &stored, now);
        let mut engine = Engine {
            consensus: Consensus::new(Replicas::start(&config, stored)?),
            ticker: Ticker::new(now),
            requests: PendingRequests::new(config.node, config.incarnation),
            reads: Reads::default(),
            snapshots: Snapshots::default(),
            prepared: PreparedEntries::default(),
            membership,
            arbiter: Arbiter::default(),
            executor: Executor::default(),
            storage_path: StoragePath::default(),
            votes: KnownDecision::default(),
            own_decision: None,
            uninformed: Vec::new(),
            applied_operations: Vec::new(),
            out: Outbox::new(now),
            cx: Context::new(config, apply_mode, now),
        };
        engine.drain_replica();
        Ok(engine)
    }

    /// Handles one event and returns its effects, in order.
    pub fn step(&mut self, now: Time, event: Event) -> Vec<Effect> {
        let elapsed = self.cx.advance_to(now);
        if self.membership.lineage().has_stood_down() {
            self.dispatch_while_rejoining(event);
            return self.out.take_effects();
        }

        self.executor.begin_step();
        self.applied_operations.clear();
        let contact = self.membership.contact(&self.cx, &self.consensus);
        if hang_detection::detect_hang(contact, self.membership.local(), elapsed, &mut self.out) {
            self.stop();
        }
        self.membership.record_pause(&self.cx, elapsed);

        self.ticker.replay_idle_ticks(&self.cx, self.consensus.replicas_mut().own_mut());
        self.dispatch(event);
        self.membership.refresh_earned_lease(&self.cx, &self.consensus);
        self.run_timers();

        // Each component may create work for the others, so repeat until a round produces nothing.
        for _ in 0..MAX_ROUNDS {
            if !self.run_round() {
                break;
            }
        }

        self.publish_vote_decision();
        self.membership.send_heartbeats(
            &self.cx,
            &self.consensus,
            &self.arbiter,
            &self.executor,
            &mut self.out,
        );
        self.membership.copy_to_all_networks(&self.cx, &mut self.out);

        let idle_ticks = self.replicas().own().idle_ticks();
        self.ticker.sleep(if idle_ticks > 0 && self.is_idle() { idle_ticks } else { 0 });
        self.out.take_effects()
    }

    /// The latest time at which [`Event::Tick`] is due.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Time> {
        if self.membership.lineage().has_stood_down() {
            return None;
        }
        let now = self.cx.now();
        let mut next = self.ticker.next_deadline(&self.cx).min(self.out.next_heartbeat());
        if !self.is_quorate(next)
            && let Some(until) = self.lease().filter(|until| *until > now)
        {
            next = next.min(until);
        }

        let others = [
            self.runs_until().filter(|at| *at > now),
            self.restart_time(),
            self.consensus.next_deadline(&self.cx, self.membership.peers()),
            self.next_ownership_check(),
            self.arbiter.next_deadline(),
            self.executor.next_deadline(),
        ];
        Some(others.into_iter().flatten().fold(next, Time::min).max(now + Millis(1)))
    }

    /// The log entries that have not been applied or prepared yet, as a job for another thread;
    /// `None` if there are none.
    ///
    /// Pass the job's result to [`Engine::add_prepared`] before taking the next job, and before
    /// reporting [`Event::Persisted`] for its entries. That shortens the step that commits them,
    /// and changes no effect.
    pub fn next_apply_job(&mut self) -> Option<ApplyJob> {
        if !self.has_state() {
            return None;
        }
        self.prepared.next_job(self.cx.snapshot(), self.consensus.replicas().own())
    }

    /// Keeps the result of [`Engine::next_apply_job`] until its entries are committed.
    pub fn add_prepared(&mut self, results: PreparedEntries) {
        self.prepared.append(results);
    }

    /// Makes `node` the leader, if this node leads and `node` has a vote. Lets tests check that no
    /// result depends on which node leads.
    #[doc(hidden)]
    pub fn transfer_leadership(&mut self, node: NodeId) -> bool {
        let Some(voter) = self.state().nodes.get(&node).map(|node| node.voter) else {
            return false;
        };
        let Some(leading) = self.consensus.replicas_mut().leading_mut() else { return false };
        leading.transfer(voter).is_ok()
    }

    /// For a simulator that continues an incarnation of a copied cluster: counts the resources that
    /// the state shows as online on this node as running, and returns them. `None` until the node
    /// may run them and has opened them.
    pub fn adopt_online_resources(&mut self) -> Option<Vec<Guid>> {
        if !self.membership.local().may_run() {
            return None;
        }
        self.executor.adopt_online_resources(self.cx.state(), self.cx.node())
    }

    /// The same for a cluster without quorum: counts this incarnation's resources as terminated.
    /// Call it before the node has a lease.
    pub fn adopt_lost_quorum(&mut self) {
        self.membership.adopt_lost_quorum(&self.cx);
    }
}

// ---- queries ----

impl Engine {
    /// This engine's configuration.
    #[must_use]
    pub fn config(&self) -> &EngineConfig {
        self.cx.config()
    }

    /// This node's view of the cluster. Empty (no nodes) until the first state arrives.
    #[must_use]
    pub fn state(&self) -> &ClusterState {
        self.cx.state()
    }

    /// A cheap, immutable copy of the state, for long reads.
    #[must_use]
    pub fn snapshot(&self) -> Arc<ClusterState> {
        self.cx.snapshot()
    }

    /// A snapshot of everything that this node has applied, for its store once the engine has
    /// stopped. `None` without a state, or while a leader's snapshot is being installed.
    #[must_use]
    pub fn final_snapshot(&self) -> Option<RaftSnapshot> {
        let replica = self.replicas().own();
        if !self.has_state() || replica.is_installing() {
            return None;
        }
        Some(replica.snapshot_at(replica.applied(), self.state().to_bytes().into()))
    }

    /// Is there a state yet?
    #[must_use]
    pub fn has_state(&self) -> bool {
        self.cx.has_state()
    }

    /// This node's current wall-clock time.
    #[must_use]
    pub fn clock(&self) -> Time {
        self.cx.clock()
    }

    /// Cluster time now, as this node knows it. A leader stamps entries with it.
    #[must_use]
    pub fn cluster_time(&self) -> Time {
        self.consensus.cluster_time(&self.cx, self.membership.peers())
    }

    /// The leader known to this node.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        self.contact().leader()
    }

    /// Does this node lead?
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.consensus.is_leader()
    }

    /// The replica's term.
    #[must_use]
    pub fn term(&self) -> u64 {
        self.replicas().term()
    }

    /// The voters and learners, as this node's own replica has applied them.
    #[must_use]
    pub fn voters(&self) -> crate::replica::Voters {
        self.replicas().own().voters().clone()
    }

    /// When this node's lease expires. `None`: it never had one.
    #[must_use]
    pub fn lease(&self) -> Option<Time> {
        self.contact().lease()
    }

    /// Whether this node is in contact with a majority. If not, its state may be stale, and it
    /// starts nothing.
    #[must_use]
    pub fn is_quorate(&self, now: Time) -> bool {
        // After a loss of quorum, a lease counts only once the node itself reaches a majority.
        self.contact().is_quorate_at(now)
            && !self.membership.grace().has_expired(now)
            && self.membership_phase() != MembershipPhase::NoQuorum
            && !self.membership.lineage().is_rejoining()
    }

    /// Until when resources may keep running here. `None`: this node has never been a member.
    #[must_use]
    pub fn runs_until(&self) -> Option<Time> {
        self.membership.grace().runs_until()
    }

    /// When the service restarts, if it has stopped after losing quorum. [`Event::Start`] restarts
    /// it sooner.
    #[must_use]
    pub fn restart_time(&self) -> Option<Time> {
        self.membership.local().restart_time()
    }

    /// Whether the service has lost quorum, and will stop unless its side wins the witness.
    #[must_use]
    pub fn is_death_timer_running(&self) -> bool {
        self.membership.is_death_timer_running()
    }

    /// Whether this node has no quorum, and has lost its last arbitration to another node.
    #[must_use]
    pub fn has_lost_arbitration(&self) -> bool {
        self.arbiter.has_lost_to_rival()
    }

    /// Whether this node has no quorum, and has seen that a file share or cloud witness records
    /// changes that its own log lacks.
    #[must_use]
    pub fn lacks_latest_database(&self) -> bool {
        self.arbiter.is_behind_witness()
    }

    /// The message that lets the other nodes fence this incarnation at once. The watchdog sends it
    /// after a crash of the service, but only when no resource runs any more, apart from those of
    /// isolated groups.
    #[must_use]
    pub fn crash_report(&self) -> PeerMessage {
        self.membership.crash_report(&self.cx, self.replicas())
    }

    /// How long resources may take to terminate before the watchdog kills them.
    fn terminate_timeout(&self) -> Millis {
        terminate_grace(self.cx.nearest_heartbeats().grace_timeout())
    }

    /// Does this node keep its resources running without quorum, for example while it arbitrates
    /// for the witness?
    #[must_use]
    pub fn is_in_grace(&self, now: Time) -> bool {
        self.membership.local().keeps_running()
            && !self.is_quorate(now)
            && self.runs_until().is_some_and(|until| now < until)
    }

    /// This node's membership phase as of its last step.
    #[must_use]
    pub fn membership_phase(&self) -> MembershipPhase {
        self.membership.local().phase(&self.cx)
    }

    /// Whether this node may start resources. After it has regained quorum, it must first catch up
    /// and report the resources that it stopped.
    #[must_use]
    pub fn may_start_resources(&self) -> bool {
        self.membership.local().may_run()
    }

    /// Whether its service has been asked to stop.
    #[must_use]
    pub fn is_leaving(&self) -> bool {
        self.membership.local().is_leaving()
    }

    /// The activity of each resource on this node that is not stopped.
    pub fn activities(&self) -> impl Iterator<Item = (Guid, Activity)> + '_ {
        self.executor.activities()
    }

    /// Whether this node has no connected cable through which clients could reach it.
    #[must_use]
    pub fn is_cut_off_from_clients(&self) -> bool {
        let pulled = self.membership.disconnected_networks();
        !pulled.is_empty()
            && self
                .state()
                .is_cut_off_from_clients(self.config().node, |network| pulled.contains(&network))
    }

    /// How the last step has changed [`Engine::activities`], in order.
    #[must_use]
    pub fn activity_changes(&self) -> &[ActivityChange] {
        self.executor.changes()
    }

    /// The operations of clients that the last step has applied, in order, each with the index of
    /// its log entry. They may hold secrets.
    #[must_use]
    pub fn applied_operations(&self) -> &[(u64, Arc<Operation>)] {
        &self.applied_operations
    }

    /// The shared volumes that this node may use. It has none without a lease or grace, even if a
    /// role keeps running in isolation.
    pub fn accessible_volumes(&self, now: Time) -> impl Iterator<Item = SharedVolume<'_>> {
        let has_right = (self.membership.local().may_use_volumes()
            && self.runs_until().is_some_and(|until| now < until))
            || self.config().sabotage.volumes_ignore_lease;
        let state = self.state();
        state.shared_volumes().filter(move |volume| {
            has_right && state.volume_state(*volume, self.cx.node()) != VolumeState::Unavailable
        })
    }

    /// When a monitor's lease expires.
    #[must_use]
    pub fn monitor_lease(&self, monitor: MonitorKey) -> Option<Time> {
        self.membership.local().monitor_lease(&self.cx, monitor, self.runs_until())
    }

    /// When the node's watchdog must kill a monitor and everything that it has started: half the
    /// fence margin after the monitor's right to run resources ends. It is in the past if this node
    /// never had that right.
    #[must_use]
    pub fn fence_deadline(&self, monitor: MonitorKey) -> Time {
        // A lease that lapses before the node is admitted gives no such right.
        let Some(runs_until) = self.runs_until() else { return Time(0) };
        // A new lease does not postpone the deadline until the resources of the old one have
        // stopped.
        let right_ends_at = self.membership.local().lapsed_at().unwrap_or(runs_until);
        let isolation_ends_at = right_ends_at + self.isolation_period(monitor);
        // A node whose store must not be used may run nothing, not even in isolation.
        let rejoining_since = self.membership.lineage().rejoining_since();
        rejoining_since.map_or(isolation_ends_at, |since| since.min(isolation_ends_at))
            + self.terminate_timeout()
    }

    /// The monitors that may still run a resource although this node has lost its lease and its
    /// grace.
    #[must_use]
    pub fn monitors_running_without_lease(&self) -> VecSet<MonitorKey> {
        if self.membership.local().keeps_running() {
            VecSet::new()
        } else {
            self.executor.active_monitors()
        }
    }

    /// For how long a monitor's resource may run on an isolated node; 0 for most. Such a resource
    /// has its own monitor, which also outlives a service that crashes.
    #[must_use]
    pub fn isolation_period(&self, monitor: MonitorKey) -> Millis {
        local_node::isolation_period(&self.cx, monitor)
    }

    /// When a node was last heard.
    #[must_use]
    pub fn last_heard(&self, node: NodeId) -> Option<Time> {
        if node == self.cx.node() {
            Some(self.cx.now())
        } else {
            self.membership.peers().last_heard(node)
        }
    }

    /// The nodes that this one is in contact with, itself included.
    #[must_use]
    pub fn reachable(&self) -> VecSet<NodeId> {
        self.contact().reachable()
    }

    /// Where the witness votes, as far as this node knows: the node and the epoch.
    #[must_use]
    pub fn witness_host(&self) -> Option<(NodeId, u64)> {
        self.contact().witness_host()
    }

    /// Each node's report on its access to the quorum device.
    #[must_use]
    pub fn reach_reports(&self) -> &crate::ReachReports {
        &self.cx.reach_reports
    }

    /// What the leader has decided about the votes, as far as this node knows.
    #[must_use]
    pub fn vote_status(&self) -> VoteStatus {
        self.votes.status(self.leader(), self.state().applied)
    }

    fn contact(&self) -> Contact<'_> {
        self.membership.contact(&self.cx, &self.consensus)
    }

    fn replicas(&self) -> &Replicas {
        self.consensus.replicas()
    }

    fn next_ownership_check(&self) -> Option<Time> {
        self.replicas().witness().map(|hosted| hosted.next_check(&self.cx, &self.reads))
    }

    /// Whether this node runs normally and its resources need no call.
    fn is_steady(&self) -> bool {
        let local = self.membership.local();
        self.executor.is_settled() && local.may_run() && !local.is_leaving()
    }

    /// Whether nothing is in progress that needs ticks, so that the engine may sleep until its next
    /// deadline.
    fn is_idle(&self) -> bool {
        self.is_steady()
            && self.requests.is_empty()
            && self.reads.is_idle()
            && self.arbiter.is_settled()
            && !self.membership.lineage().is_rejoining()
    }
}

// ---- the event ----

impl Engine {
    /// Passes an event to the component that handles it. A tick needs no handling here, because
    /// `step` runs the timers after every event.
    fn dispatch(&mut self, event: Event) {
        match event {
            Event::Tick => {}
            Event::UtcOffset { minutes } => self.membership.set_utc_offset(minutes),
            Event::Clock { wall_time } => self.cx.set_clock(wall_time),
            Event::Client { ticket, command } => {
                let is_cut_off = self.membership.lineage().is_rejoining()
                    || self.membership.is_stopped()
                    || self.contact().is_leaderless();
                self.requests.add_for_client(&self.cx, ticket, command, is_cut_off, &mut self.out);
            }
            Event::Read { ticket } => self.reads.on_read_request(&self.cx, ticket, &mut self.out),
            Event::Peer { from, message } => self.on_peer_message(from, message),
            Event::Persisted { n } => self.consensus.replicas_mut().own_mut().persisted(n),
            Event::SnapshotSerialized { index, data } => {
                self.snapshots.on_serialized(
                    &self.cx,
                    self.consensus.replicas_mut(),
                    index,
                    data,
                    &mut self.out,
                );
            }
            Event::Resource { resource, generation, status } => {
                self.on_resource_status(resource, generation, status)
            }
            Event::MonitorLost { monitor, culprit, text } => {
                let reason = ExitReason::Failed { culprit, has_crashed: false, text };
                self.on_monitor_lost(&MonitorLoss { monitor, only: None, reason });
            }
            Event::MonitorPartLost { monitor, resources, culprit, has_crashed, text } => {
                let reason = ExitReason::Failed { culprit, has_crashed, text };
                self.on_monitor_lost(&MonitorLoss { monitor, only: Some(resources), reason });
            }
            Event::MonitorFenced { monitor, resources } => {
                self.on_monitor_lost(&MonitorLoss {
                    monitor,
                    only: resources,
                    reason: ExitReason::Fenced,
                });
            }
            Event::MonitorHung { monitor, culprit } => {
                self.out.push(Effect::KillMonitor { monitor, culprit })
            }
            Event::QuorumResourceLost { resource } => {
                self.with_arbiter(|arbiter, env| arbiter.on_quorum_resource_lost(env, resource));
            }
            Event::WitnessTaken { round, epoch, stored, previous_heartbeat } => {
                self.with_arbiter(|arbiter, env| {
                    arbiter.on_witness_taken(env, round, epoch, *stored, previous_heartbeat)
                });
            }
            Event::Superseded { lineage, reporter } => {
                self.membership.on_superseded(&self.cx, reporter.as_deref(), lineage, &mut self.out)
            }
            Event::WitnessRefused { round, reason, text } => {
                self.with_arbiter(|arbiter, env| {
                    arbiter.on_witness_refused(env, round, reason, &text)
                });
            }
            Event::WitnessPersisted { epoch, n } => {
                self.with_arbiter(|arbiter, env| arbiter.on_witness_persisted(env, epoch, n));
            }
            Event::WitnessLost { epoch, text } => {
                self.with_arbiter(|arbiter, env| arbiter.on_witness_lost(env, epoch, &text));
            }
            Event::WitnessChecked { epoch, stamp, grace_requests } => {
                self.on_witness_checked(epoch, stamp, &grace_requests)
            }
            Event::WitnessPolled { resource, voter, stamp, records } => {
                let poll = PollResult { resource, voter, stamp, records };
                self.membership.on_witness_polled(
                    &self.cx,
                    &self.consensus,
                    &self.arbiter,
                    poll,
                    &mut self.out,
                );
            }
            Event::Batch(events) => {
                for event in events {
                    self.dispatch(event);
                }
            }
            Event::MediaSense { disconnected } => {
                self.membership.on_media_sense(&self.cx, disconnected, &mut self.out)
            }
            Event::WitnessReach { reports } => {
                self.arbiter.on_witness_reach(&self.cx, &reports);
                self.cx.reach_reports = reports;
            }
            Event::StoragePath { is_cut } => self.storage_path.is_cut = is_cut,
            Event::Start => self.membership.restart_service(&self.cx, &mut self.out),
            Event::Stop => self.stop(),
            Event::StopCluster => self.membership.stop_cluster(&mut self.requests),
        }
    }

    /// Handles an event after [`Effect::Rejoin`]. The store is obsolete, so it must not change, and
    /// nothing else runs.
    fn dispatch_while_rejoining(&mut self, event: Event) {
        match event {
            Event::Batch(events) => {
                for event in events {
                    self.dispatch_while_rejoining(event);
                }
            }
            Event::Client { .. } | Event::Clock { .. } | Event::Superseded { .. } => {
                self.dispatch(event)
            }
            Event::Read { ticket } => self.out.push(Effect::Read { ticket, is_current: false }),
            Event::Peer { from, message } => {
                let replicas = self.consensus.replicas();
                self.membership.check_lineage(&self.cx, replicas, from, &message, &mut self.out);
            }
            Event::Stop | Event::StopCluster => self.out.push(Effect::Stopped),
            _ => {}
        }
        if self.membership.lineage().is_rejoin_due() {
            self.membership.rejoin(&mut self.out);
        }
    }

    /// Handles a message from another engine, or from the witness that this node hosts.
    fn on_peer_message(&mut self, from: NodeId, message: PeerMessage) {
        let replicas = self.consensus.replicas();
        match self.membership.admit(
            &self.cx,
            replicas,
            &self.executor,
            from,
            &message,
            &mut self.out,
        ) {
            Admission::Accepted { has_duplicate_heartbeat } => {
                let voter = message.sender.voter;
                let is_new = |body: &PeerBody| {
                    !has_duplicate_heartbeat || !matches!(body, PeerBody::Heartbeat(_))
                };
                for body in message.bodies.into_iter().filter(is_new) {
                    self.on_peer_body(from, voter, body);
                }
            }
            Admission::Dropped => {}
            Admission::RolledBack => self.abort_client_requests(),
        }
    }

    /// Handles one part of a peer message that membership has already admitted. `voter` is the
    /// sending node's Raft identity.
    fn on_peer_body(&mut self, from: NodeId, voter: VoterId, body: PeerBody) {
        let cx = &self.cx;
        let out = &mut self.out;
        match body {
            PeerBody::Raft(message) => {
                let replicas = self.consensus.replicas_mut();
                let is_for_witness = replicas.witness_with_voter(message.to).is_some();
                if is_for_witness
                    || !self.membership.lineage().is_blocked_by_prevent_quorum(&message)
                {
                    replicas.receive(cx, from, message, out);
                }
            }
            PeerBody::Heartbeat(heartbeat) => {
                let contact = self.membership.contact(cx, &self.consensus);
                let has_restarted = contact
                    .peers
                    .peer_incarnation(from)
                    .is_some_and(|known| known < heartbeat.incarnation);
                if has_restarted && contact.leader() == Some(from) {
                    self.consensus.replicas_mut().skip_wait_for_leader();
                }

                if let Some(witness) = &heartbeat.witness {
                    self.consensus.replicas_mut().on_witness_report(
                        cx,
                        witness.voter,
                        witness.term,
                        witness.checked_age,
                    );
                }
                self.membership.on_heartbeat(
                    cx,
                    &self.consensus,
                    &self.arbiter,
                    (from, voter),
                    &heartbeat,
                    out,
                );
            }
            PeerBody::Proposals(proposals) => self.consensus.enqueue(proposals),
            PeerBody::ReadIndexRequest { incarnation, number } => {
                // If this node does not lead, the requester retries with the next leader.
                let _ = self.reads.on_read_index_request(
                    cx,
                    self.consensus.replicas_mut(),
                    from,
                    incarnation,
                    number,
                );
            }
            PeerBody::ReadIndexResponse { incarnation, number, index } => {
                self.reads.on_read_index_response(cx, incarnation, number, index);
            }
            PeerBody::Votes(decision) => {
                if self.leader() == Some(from) {
                    self.votes.record(from, decision);
                }
            }
            // Handled on admission; or addressed to an earlier incarnation of this node.
            PeerBody::Missed(_) | PeerBody::LinkStates(_) | PeerBody::RolledBack { .. } => {}
        }
    }

    fn on_resource_status(&mut self, resource: Guid, generation: u64, status: Status) {
        if matches!(status, Status::Arbitrated { .. } | Status::Released { .. }) {
            self.with_arbiter(|arbiter, env| {
                arbiter.on_quorum_call_returned(env, resource, generation, &status)
            });
            return;
        }
        if matches!(status, Status::Terminated | Status::Closed) {
            self.with_arbiter(|arbiter, env| arbiter.on_instance_ended(env, resource));
        }

        let is_terminating = || {
            self.state()
                .resources
                .get(&resource)
                .is_some_and(|current| current.state == ResourceState::Terminating)
        };
        // Terminations caused by a lease lapse are covered by one report for the whole node.
        let is_covered = status == Status::Terminated
            && self.membership.local().has_unreported_lapse()
            && !is_terminating();

        let has_failed = matches!(status, Status::Failed(_));
        let was_running = self.executor.is_running(resource);
        let report = self.executor.on_status(resource, generation, status, self.cx.now());
        if was_running && !self.executor.is_running(resource) {
            self.with_arbiter(|arbiter, env| {
                arbiter.on_resource_stopped(env, resource, has_failed)
            });
        }
        if !is_covered {
            self.requests.add_all(report);
        }
    }

    fn on_monitor_lost(&mut self, loss: &MonitorLoss) {
        loss.report(&self.cx, &mut self.requests, &mut self.out);

        // A quorum device that the dead monitor defended is lost.
        let quorum_resource = self.state().quorum.witness.as_ref().map(|witness| witness.resource);
        if let Some(resource) =
            quorum_resource.filter(|resource| self.executor.was_in_lost_monitor(*resource, loss))
        {
            self.with_arbiter(|arbiter, env| match loss.reason {
                ExitReason::Fenced => arbiter.on_instance_ended(env, resource),
                ExitReason::Failed { .. } => {
                    arbiter.on_monitor_failed(env, resource, loss.cause(env.cx))
                }
            });
        }

        self.requests.add_all(self.executor.on_monitor_lost(&self.cx, loss));
    }

    fn on_witness_checked(&mut self, epoch: u64, stamp: Time, grace_requests: &[DeviceRecord]) {
        if let Some(hosted) = self.consensus.replicas_mut().witness_in_epoch(epoch)
            && stamp <= self.cx.now()
        {
            hosted.on_checked(stamp);
            self.membership.on_witness_checked(
                &self.cx,
                &self.consensus,
                &self.arbiter,
                grace_requests,
                &mut self.out,
            );
        }
    }

    fn stop(&mut self) {
        if self.membership.stop(&self.cx, &mut self.requests) {
            self.consensus.transfer_to_best_voter(&self.cx, &self.membership);
        }
    }
}

// ---- the rest of a step ----

impl Engine {
    /// Does the work that has become due: Raft ticks, heartbeats, witness checks, pending resource
    /// reports and request timeouts. The Raft ticks come first, because they can make a membership
    /// heartbeat due.
    fn run_timers(&mut self) {
        let TickOutcome { has_ticked, has_raft_heartbeat } =
            self.ticker.run(&self.cx, self.consensus.replicas_mut());
        // The leader sends its membership heartbeats together with its Raft heartbeats.
        let is_heartbeat_due = has_raft_heartbeat || self.out.next_heartbeat() <= self.cx.now();
        if is_heartbeat_due || has_ticked {
            self.membership.update_connectivity(&self.cx, &self.executor, &mut self.out);
        }
        if is_heartbeat_due
            || (has_ticked
                && self.membership.is_grace_expiring(&self.cx, &self.consensus, &self.arbiter))
        {
            self.heartbeat_now();
        }

        if self.next_ownership_check().is_some_and(|at| at <= self.cx.now()) {
            let lacks_majority = self.membership.grace().lacks_majority(self.contact());
            if let Some(hosted) = self.consensus.replicas_mut().witness_mut() {
                hosted.request_check(&self.cx, lacks_majority, &mut self.out);
            }
        }
        self.membership.poll_witness(&self.cx, &self.consensus, &self.arbiter, &mut self.out);

        let gone = self.membership.connectivity().gone();
        if !gone.is_empty() && self.leader().is_some_and(|leader| gone.contains(leader)) {
            self.consensus.replicas_mut().skip_wait_for_leader();
        }
        let is_leaderless = self.contact().is_leaderless();
        self.consensus.replicas_mut().campaign_as_learner_if_leaderless(&self.cx, is_leaderless);

        self.requests.add_all(self.executor.take_due_pending_reports(self.cx.now()));
        self.requests.expire(self.membership.contact(&self.cx, &self.consensus), &mut self.out);
    }

    /// Runs every component once. Returns whether another round may find work.
    fn run_round(&mut self) -> bool {
        let effects_at_start = self.out.effects().len();
        self.drain_replica();
        self.drain_witness();
        let effects_after_drain = self.out.effects().len();

        self.update_leadership();
        self.update_lineage();
        self.update_local_membership();
        self.membership.report_interfaces(&self.cx, &mut self.requests);
        self.membership.report_utc_offset(&self.cx, &mut self.requests);
        if self.membership.local().may_run() {
            self.storage_path.report(&self.cx, &mut self.requests);
        }

        self.with_arbiter(Arbiter::reconcile);
        self.reconcile_resources();

        self.own_decision = self.consensus.run_leader_tasks(
            &self.cx,
            &mut self.membership,
            &self.arbiter,
            &mut self.requests,
            &mut self.out,
        );
        self.send_requests();
        self.reads.process(&self.cx, &mut self.consensus, &self.membership, &mut self.out);

        let has_more = self.consensus.replicas_mut().take_needs_drain()
            || self.snapshots.is_due(&self.cx, self.replicas());
        // Done once every component has seen the replicas' output.
        let effects_at_end = self.out.effects().len();
        let is_done = effects_at_end == effects_at_start
            || (effects_at_end == effects_after_drain
                && self.replicas().is_drained()
                && self.is_steady());
        has_more || !is_done
    }

    /// Adds the leader's decision to its next message to each node, which is usually the one that
    /// commits the entry behind it. It is repeated with the heartbeats, because a message may be lost.
    fn publish_vote_decision(&mut self) {
        let Some(decision) = self.own_decision else { return };
        // The decision rests on the leader's voters and on this node's state. If the witness leads,
        // these may be at different points of the log.
        if self.replicas().leading().is_none_or(|leading| leading.applied() != self.state().applied)
        {
            return;
        }

        let local = self.cx.node();
        let published = PublishedDecision { index: self.state().applied, decision };
        let is_broadcast = self.out.is_broadcast_due();
        if is_broadcast
            || self.votes.status(Some(local), published.index).decision != Some(decision)
        {
            self.votes.record(local, published);
            self.uninformed.clear();
            self.uninformed.extend(self.cx.state().nodes.keys().filter(|node| **node != local));
        }

        let Engine { cx, membership, consensus, out, uninformed, .. } = self;
        uninformed.retain(|&to| {
            let is_sent = is_broadcast || out.has_message_to(to);
            if is_sent {
                membership.send(cx, consensus.replicas(), to, PeerBody::Votes(published), out);
            }
            !is_sent
        });
    }

    /// Detects that this node has gained or lost leadership.
    fn update_leadership(&mut self) {
        if self.consensus.has_leadership_changed() {
            self.membership.enter_term(&self.consensus);
            self.consensus.change_leadership(
                &self.cx,
                self.membership.peers(),
                &mut self.requests,
                &mut self.out,
            );
            self.reads.clear_leader_reads();
            self.on_leader_changed();
        } else if self.consensus.take_first_grant(&self.cx, &self.membership) {
            // Grant the first leases now instead of at the next heartbeat.
            self.membership.invalidate_earned_lease();
            self.heartbeat_now();
        }
    }

    /// Rejoins the cluster if this node's store must be discarded. The node first releases the
    /// witness and terminates its resources.
    fn update_lineage(&mut self) {
        if self.membership.lineage().is_rejoin_due() {
            self.with_arbiter(|arbiter, env| {
                arbiter.relinquish(env, "this node rejoins another lineage")
            });
            self.executor.terminate_all(&mut self.out);
            if !self.executor.is_active() {
                self.abort_client_requests();
                self.membership.rejoin(&mut self.out);
            }
        }
        self.membership.update_lineage(&self.cx, self.consensus.replicas_mut(), &mut self.requests);
    }

    fn update_local_membership(&mut self) {
        let has_left = self.membership.update_local(
            &self.cx,
            &self.consensus,
            &self.arbiter,
            &mut self.executor,
            &mut self.requests,
            &mut self.out,
        );
        if has_left {
            self.with_arbiter(|arbiter, env| arbiter.relinquish(env, "the service stops"));
            // Otherwise, a node that restarts alone would show a shutdown that is still under way.
            self.consensus.replicas_mut().own_mut().write_commit();
            self.drain_replica();
            self.abort_client_requests();
            self.out.push(Effect::Stopped);
        }
    }

    fn reconcile_resources(&mut self) {
        if self.has_state() {
            let quorum_device = self.arbiter.claim();
            let permit =
                RunPermit { quorum_device, ..self.membership.local().run_permit(&self.cx) };
            self.requests.add_all(self.executor.reconcile(self.cx.state(), permit, &mut self.out));
        }
    }

    /// Sends this node's pending requests to the leader.
    fn send_requests(&mut self) {
        if self.requests.is_empty() {
            return;
        }
        let Some(leader) = self.leader() else { return };
        let proposals = self.requests.take_due_proposals(
            self.cx.now(),
            self.cx.resend_interval(),
            self.membership.local().is_starting_cluster(),
        );
        if proposals.is_empty() {
            return;
        }

        if leader != self.cx.node() {
            self.send(leader, PeerBody::Proposals(proposals));
        } else if self.is_leader() {
            self.consensus.enqueue(proposals);
            self.consensus.propose(&self.cx, self.membership.peers());
        }
    }
}

// ---- the replicas' output ----

impl Engine {
    /// Handles the output of this node's own replica in order, such as writes, messages and
    /// committed entries. Then requests a snapshot if one is due.
    fn drain_replica(&mut self) {
        for output in self.consensus.replicas_mut().drain_own(&self.cx) {
            let replicas = self.consensus.replicas();
            match output {
                ReplicaOutput::Persist { n, mut writes } => {
                    writes.extend(self.membership.take_positions_write(&self.cx, replicas));
                    self.out.push(Effect::Persist { n, writes });
                }
                // A store that is being discarded must not vote or acknowledge.
                ReplicaOutput::Send { .. } if self.membership.lineage().is_rejoining() => {}
                ReplicaOutput::Send { to, message } => {
                    if replicas.witness_with_voter(to).is_some() {
                        self.consensus.replicas_mut().deliver_to_witness(message);
                    } else if let Some(to) = self.contact().node_of(to) {
                        self.send(to, PeerBody::Raft(message));
                    }
                }
                ReplicaOutput::Committed { index, term, payload } => {
                    self.on_committed(index, term, payload)
                }
                ReplicaOutput::Restored(snapshot) => self.on_snapshot_restored(&snapshot.data),
                ReplicaOutput::Role { term, leader, is_leader } => {
                    self.on_role_changed(term, leader, is_leader)
                }
                ReplicaOutput::ReadReady { context, index } => {
                    self.reads.on_read_confirmed(
                        &self.cx,
                        replicas,
                        &self.membership,
                        context,
                        index,
                        &mut self.out,
                    );
                }
                ReplicaOutput::ReadLost { context } => self.reads.on_read_lost(context),
            }
        }

        self.snapshots.request_if_due(&self.cx, self.consensus.replicas(), &mut self.out);
    }

    /// Handles the output of the witness's replica, if this node hosts it. Messages leave as
    /// `Effect::WitnessSend`, so that ownership of the device is checked before each is sent.
    fn drain_witness(&mut self) {
        let Some(hosted) = self.consensus.replicas_mut().witness_mut() else { return };
        let epoch = hosted.epoch();
        let WitnessOutput { messages, log_lines, reads } = hosted.drain(&mut self.out);

        let cx = &self.cx;
        let replicas = self.consensus.replicas();
        let membership = &self.membership;
        for (to, message) in messages {
            if let Some(to) = self.contact().node_of(to) {
                let message =
                    membership.new_message(cx, replicas, to, vec![PeerBody::Raft(message)]);
                self.out.push(Effect::WitnessSend { epoch, to, message });
            }
        }

        for text in log_lines {
            self.out.log(cx, Level::Debug, Component::Quorum, text);
        }

        for (context, index) in reads {
            match index {
                Some(index) => self.reads.on_read_confirmed_by_witness(
                    cx,
                    replicas,
                    membership,
                    context,
                    index,
                    &mut self.out,
                ),
                None => self.reads.on_read_lost(context),
            }
        }

        if let Some(hosted) = self.consensus.replicas_mut().witness_mut() {
            hosted.compact_file_share_log(cx, &mut self.out);
        }
    }

    /// Applies a committed log entry, reports the changes to the other components, and completes
    /// the requests in the entry. The entry is ignored if this node has no state yet, and stops the
    /// service if it cannot be read.
    fn on_committed(&mut self, index: u64, term: u64, payload: Payload) {
        if !self.has_state() {
            return;
        }

        let is_change_of_voters = matches!(payload, Payload::Voters(_));
        if let Payload::Voters(next) = &payload
            && next.voters != self.state().quorum.voters.voters
        {
            self.membership.on_vote_change(&self.cx, index);
        }

        let witness_host = self.state().quorum.witness.as_ref().and_then(|witness| witness.host);
        let heartbeat_delay = self.state().heartbeat_delay();
        let grace_timeout = self.cx.grace_timeout();
        let prepared = self.prepared.take(index, term, &payload);
        let Some(applied) = self.cx.apply(index, payload, prepared) else {
            self.stop_on_unreadable_log();
            return;
        };
        let Applied {
            outcomes,
            operations,
            notices,
            touched,
            affects_only_owners,
            leaves_votes_alone,
            updates,
            panics,
        } = &*applied;

        self.applied_operations.extend(operations.iter().map(|each| (index, Arc::clone(each))));
        self.out.extend(updates.iter().cloned().map(Effect::Updated));
        self.out.extend(notices.iter().cloned().map(Effect::Notice));
        self.out.extend(
            panics.iter().map(|message| Effect::Panicked { index, message: message.clone() }),
        );
        self.trace_state();

        let is_local = |id: &Guid| {
            self.cx.state().groups.get(id).is_none_or(|group| group.owner == self.cx.node())
        };
        let is_relevant = |id: &Guid| !affects_only_owners || is_local(id);
        self.executor.on_state_changed(
            touched.as_ref().map(|groups| groups.iter().copied().filter(is_relevant).collect()),
        );
        if !leaves_votes_alone {
            self.votes.on_inputs_changed(index);
        }
        if is_change_of_voters {
            self.membership.invalidate_earned_lease();
        }
        // A witness without a vote gets an empty store if its device has lost the old one.
        if let Some(witness) = &self.cx.state().quorum.witness
            && witness.host.is_some_and(|host| Some(host) != witness_host)
            && let Some(leader) = self.consensus.replicas_mut().leading_mut()
        {
            leader.forget_progress_of_learner(witness.voter);
        }
        self.membership.on_entry_applied(&self.cx);
        if self.cx.grace_timeout() > grace_timeout {
            self.membership.on_timeout_raised(&self.cx, &self.consensus, &self.arbiter);
        }
        if self.state().heartbeat_delay() < heartbeat_delay {
            self.heartbeat_now();
        }

        self.consensus.on_proposals_applied(outcomes.iter().map(|(id, _)| *id));
        for (id, outcome) in outcomes {
            self.requests.on_applied(&self.cx, *id, outcome, &mut self.out);
        }
    }

    fn on_snapshot_restored(&mut self, data: &Bytes) {
        if data.is_empty() {
            return;
        }

        let before = self.has_state().then(|| self.snapshot());
        if !self.cx.restore(data) {
            self.stop_on_unreadable_log();
            return;
        }

        if let Some(before) = before {
            self.out.push(Effect::Updated(Arc::new(Update::new(before, self.snapshot(), &[]))));
        }
        self.trace_state();

        // `None` means that any group may have changed.
        self.executor.on_state_changed(None);
        self.votes.on_inputs_changed(self.cx.state().applied);
        self.membership.on_snapshot_restored(&self.cx);
        self.requests.on_snapshot_restored(&self.cx, &mut self.out);
    }

    fn trace_state(&mut self) {
        if self.cx.is_traced() {
            self.out.push(Effect::Applied(self.snapshot()));
        }
    }

    /// Stops the service, because skipping an entry would make this node's state differ from the
    /// others'.
    fn stop_on_unreadable_log(&mut self) {
        let text = "the replicated log cannot be read; run the same build of Wolfden on every node"
            .to_owned();
        self.out.log(
            &self.cx,
            Level::Error,
            Component::Cs,
            format!("The Cluster service ends: {text}."),
        );

        self.out.push(Effect::Fatal(text));
        self.out.push(Effect::Stopped);
    }

    /// Handles a change of the replica's Raft role, which is unrelated to clustered roles.
    fn on_role_changed(&mut self, term: u64, leader: Option<VoterId>, is_leader: bool) {
        self.membership.enter_term(&self.consensus);
        if !is_leader {
            let name = leader
                .and_then(|leader_voter| self.contact().node_of(leader_voter))
                .map(|n| self.state().node_name(n));
            let text = match name {
                Some(name) => format!("'{name}' leads, term {term}."),
                None => format!("No leader is known, term {term}."),
            };
            self.out.log(&self.cx, Level::Debug, Component::Gum, text);
        }
        self.on_leader_changed();
    }
}

// ---- calls that involve several components ----

impl Engine {
    fn with_arbiter(&mut self, call: impl FnOnce(&mut Arbiter, &mut Environment<'_>)) {
        let Engine { cx, membership, consensus, executor, requests, out, arbiter, .. } = self;
        call(arbiter, &mut Environment { cx, membership, consensus, executor, requests, out });
    }

    fn send(&mut self, to: NodeId, body: PeerBody) {
        self.membership.send(&self.cx, self.consensus.replicas(), to, body, &mut self.out);
    }

    fn heartbeat_now(&mut self) {
        self.out.heartbeat_now(&self.cx);
    }

    /// Sends everything that is outstanding again, and heartbeats in the new term.
    fn on_leader_changed(&mut self) {
        self.requests.resend_all();
        self.reads.resend();
        self.heartbeat_now();
    }

    fn abort_client_requests(&mut self) {
        self.requests.abort(&self.cx, &mut self.out);
        self.reads.abort(&mut self.out);
    }
}
