//! The task that owns the engine. It receives events through bounded inboxes, steps the engine, and
//! carries out the resulting effects in order.
//!
//! Nothing in here waits for a disk, a socket or a process. The store, each peer and each monitor
//! have tasks or threads of their own with bounded queues, and each result comes back as an
//! [`Input`]. When the disk falls behind, the task stops taking inputs until it has caught up; the
//! inbox fills, and with it the peers' sockets.
//!
//! The monitors' reports about resources have an inbox of their own. They can arrive by the
//! thousand, and heartbeats and requests for a lease must not wait behind them.
//!
//! The *engine* is the cluster's state machine, and an *effect* is an action that it asks this task
//! to perform. An *incarnation* is one run of a service or monitor process. A store's *lineage*
//! changes each time quorum is forced.

mod apply_thread;
mod client_requests;
mod delays;
mod input;
mod monitor_events;
pub(crate) mod node_handle;
mod online_queue;
mod quorum_device;
mod rejoin;
mod secret_rotation;
mod shared_volumes;
mod shutdown;
mod start_hold;
mod storage_watch;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use clusreg::VecSet;
use clusreg::store::StoreError;
use resmon::protocol::CONTROL_AS_USER;
use tokio::sync::{mpsc, watch};
use wolfden_api::call::{EntryPoint, Status};
use wolfden_api::{Guid, NodeId, Time};
use wolfden_engine::{DeviceRecord, Effect, Engine, Event, Notice, WitnessRefusal};

use crate::clock::Clock;
use crate::log::LogWriter;
use crate::log::history_records::HistoryRecords;
use crate::log::load_stats::LoadStats;
use crate::log::notice_history::History;
use crate::monitors::library_findings::Findings;
use crate::monitors::process::{MonitorEvent, MonitorReport};
use crate::monitors::{CallError, Monitors, checkpoint_changes};
use crate::net::crash_report::CrashReport;
use crate::net::media_sense;
use crate::net::peers::{LinkFaults, PeerTable, Peers};
use crate::net::start_request::StartMode;
use crate::net::wire::Gossip;
use crate::security::secret_rotation::Secrets;
use crate::security::tls::Tls;
use crate::store::Store;
use crate::store::identity::{Identity, Membership};
use crate::wine::session::WineEvent;
use crate::witness::{AcquireRequest, Location, PollRequest, Witness, WitnessOutput};
pub(super) use apply_thread::ApplyThread;
use client_requests::{PendingRequests, ReplyTo};
use delays::ClockReadings;
pub use input::Input;
use node_handle::NodeMetadata;
use online_queue::OnlineQueue;
use start_hold::StartHold;
use storage_watch::StorageWatch;

/// How many inputs can queue for the node's task before senders block.
pub const INBOX_CAPACITY: usize = 1024;
/// How many reports of monitors can queue. While this inbox is not full, a monitor's request for
/// its lease is read at once.
pub(super) const REPORT_INBOX_CAPACITY: usize = 8 * 1024;
/// How many inputs are handled in a row before timers and sockets are served.
const INPUTS_PER_TURN: usize = 64;
/// How often a node sends its [`Gossip`] to the other nodes, and runs its periodic checks.
const GOSSIP_INTERVAL: Duration = Duration::from_secs(1);
/// A timer never fires sooner than this, so that an engine that is always due cannot spin.
const MIN_TIMER_DELAY: Duration = Duration::from_millis(1);

/// How a node's task has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeExit {
    /// The node stopped on request.
    Stopped,
    /// The whole cluster stopped. Contains the incarnations of the nodes that are known to have
    /// stopped with it.
    ClusterStopped(Vec<u64>),
    /// The node was asked to start again in this mode.
    Restart(StartMode),
    /// Its store was superseded (event 5396) or rolled back, and the cluster has admitted the node
    /// again. It must restart with an empty store.
    Rejoin(Box<Rejoin>),
}

/// Why a node's task has failed. Except for [`NodeError::StoppedByEngine`] nothing was released:
/// the node's monitors exit when their leases expire.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    #[error("the store failed: {0}")]
    Store(Arc<StoreError>),
    #[error("the store thread exited; see its message above")]
    StoreThreadEnded,
    #[error("the inbox is closed")]
    InboxClosed,
    #[error("the engine found an internal error; see the message above")]
    EnginePanicked,
    #[error("a monitor was killed but has not exited")]
    MonitorSurvivedKill,
    #[error("the watchdog cannot be started, so this node must not run resources: {0}")]
    NoWatchdog(std::io::Error),
    /// The engine shut the node down gracefully ([`Effect::Fatal`]), for example after a hang.
    #[error("{reason}")]
    StoppedByEngine { reason: String },
}

/// What a node needs to rejoin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rejoin {
    pub membership: Membership,
    /// Links that are cut at the moment; only in a lab.
    pub links: Vec<(NodeId, LinkFaults)>,
}

/// The shutdown phase of the service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Running,
    /// The engine is releasing its groups and resources.
    Stopping,
    /// The engine has stopped, and the monitors are exiting.
    MonitorsEnding,
    /// The monitors did not exit in time, and were killed.
    MonitorsKilled,
}

/// The engine state that clients can observe. They are woken when it changes.
#[derive(PartialEq, Eq)]
struct VisibleState {
    applied: u64,
    leader: Option<NodeId>,
    votes: wolfden_engine::VoteStatus,
    is_quorate: bool,
    is_in_grace: bool,
}

/// The components that a [`Node`] is built from.
pub(super) struct NodeParts {
    pub(super) engine: Engine,
    pub(super) clock: Clock,
    pub(super) store: Store,
    pub(super) apply_thread: ApplyThread,
    pub(super) witness: Witness,
    pub(super) peers: Peers,
    pub(super) peer_table: Arc<PeerTable>,
    pub(super) monitors: Monitors,
    pub(super) history: Arc<History>,
    pub(super) records: Arc<HistoryRecords>,
    pub(super) findings: Arc<Findings>,
    pub(super) log: LogWriter,
    pub(super) changed: watch::Sender<u64>,
    pub(super) load_stats: Arc<LoadStats>,
    /// Where the node's own helper tasks send their results.
    pub(super) inbox: mpsc::Sender<Input>,
    pub(super) metadata: NodeMetadata,
    pub(super) identity: Identity,
    /// Publishes changes of the cluster secret.
    pub(super) secrets: watch::Sender<Secrets>,
    pub(super) tls: Tls,
    pub(super) directory: PathBuf,
}

/// A running node.
pub(super) struct Node {
    parts: NodeParts,
    clients: PendingRequests,
    /// Events that resulted from carrying out effects. The engine receives them before any others.
    follow_ups: VecDeque<Event>,
    /// Requests and reports of this turn, batched into one engine step.
    batch: Vec<Event>,
    online_queue: OnlineQueue<Effect>,
    start_hold: StartHold,
    /// The last write batch that was reported to the engine as durable.
    persisted: u64,
    /// When the engine was last given the wall-clock time.
    clock_readings: ClockReadings,
    /// The deadline that the engine set in its last step.
    step_due_at: Option<Time>,
    /// The state that watching clients were last woken for.
    visible: Option<VisibleState>,
    /// The value of [`Monitors::changes`] when this node's status was last updated.
    monitor_changes: u64,
    /// The node addresses in the replicated state that have been passed to `peers`.
    committed_addresses: BTreeMap<NodeId, String>,
    /// The UTC offset that was last reported to the engine.
    utc_offset_minutes: i16,
    /// The networks whose cables were last reported to the engine as disconnected.
    disconnected: VecSet<Guid>,
    storage: StorageWatch,
    volumes: shared_volumes::VolumeMounter,
    phase: Phase,
    /// Resources whose Arbitrate is under way, or that defend their quorum device.
    arbitrating: BTreeSet<Guid>,
    /// Resources whose library was asked for its characteristics.
    characteristics_requested: BTreeSet<Guid>,
    /// How the task ends, unless the node fails.
    exit: NodeExit,
    /// The latest task that has asked the other nodes to admit this one again.
    rejoin_request: Option<tokio::task::AbortHandle>,
    /// The notice that this node was expelled has been emitted.
    has_reported_expulsion: bool,
    /// Why the node must abort without an orderly shutdown.
    fatal_error: Option<NodeError>,
    /// Why the engine is stopping the service on its own initiative.
    stop_reason: Option<String>,
}

impl Node {
    /// Creates the node, and starts connecting to the peer addresses saved in its identity.
    pub(super) fn new(mut parts: NodeParts) -> Node {
        for (node, address) in &parts.identity.peers {
            parts.peers.add_address(*node, address);
            // It is unknown which node listens at which extra address, so each is tried for every
            // node. A node that is reached by mistake says so.
            for extra in &parts.identity.extra_peers {
                parts.peers.add_address(*node, extra);
            }
        }

        // A new engine assumes that engine time equals the wall-clock time.
        let started_at = parts.engine.clock();
        Node {
            start_hold: StartHold::new(&parts.metadata.shared_dir, parts.metadata.lab),
            parts,
            clock_readings: ClockReadings { engine: started_at, wall: started_at },
            step_due_at: None,
            clients: PendingRequests::default(),
            follow_ups: VecDeque::new(),
            batch: Vec::new(),
            online_queue: OnlineQueue::new(),
            persisted: 0,
            visible: None,
            monitor_changes: 0,
            committed_addresses: BTreeMap::new(),
            utc_offset_minutes: 0,
            disconnected: VecSet::new(),
            storage: StorageWatch::default(),
            volumes: Default::default(),
            phase: Phase::Running,
            arbitrating: BTreeSet::new(),
            characteristics_requested: BTreeSet::new(),
            exit: NodeExit::Stopped,
            rejoin_request: None,
            has_reported_expulsion: false,
            fatal_error: None,
            stop_reason: None,
        }
    }

    /// Runs the event loop until the node has stopped or has to rejoin, then closes the store.
    ///
    /// # Errors
    /// [`NodeError`].
    pub(super) async fn run(
        mut self,
        mut inbox: mpsc::Receiver<Input>,
        reports: mpsc::Receiver<Input>,
        witness_events: mpsc::UnboundedReceiver<WitnessOutput>,
    ) -> Result<NodeExit, NodeError> {
        let result = self.event_loop(&mut inbox, reports, witness_events).await;
        client_requests::drain_inbox(inbox);
        result?;

        self.parts.witness.release();
        self.parts.peers.close().await;
        self.parts.log.info("CS", "the Cluster service has stopped".into());

        // A node that rejoins is about to replace its store.
        let is_rejoining = self.rejoin_request.is_some();
        let snapshot = if is_rejoining { None } else { self.parts.engine.final_snapshot() };
        self.parts.store.close(snapshot);

        if let Some(reason) = self.stop_reason {
            return Err(NodeError::StoppedByEngine { reason });
        }
        Ok(self.exit)
    }

    /// Runs until shutdown is complete or a fatal error occurs. Each turn steps the engine if work
    /// is due, reports completed writes, advances any shutdown, and then waits for an input or a
    /// timer.
    async fn event_loop(
        &mut self,
        inbox: &mut mpsc::Receiver<Input>,
        mut reports: mpsc::Receiver<Input>,
        mut witness_events: mpsc::UnboundedReceiver<WitnessOutput>,
    ) -> Result<(), NodeError> {
        let mut progress = self.parts.store.progress.clone();
        let mut gossip = tokio::time::interval(GOSSIP_INTERVAL);
        gossip.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let phase_timeout = tokio::time::sleep(Duration::MAX);
        let timer = tokio::time::sleep(Duration::MAX);
        tokio::pin!(phase_timeout, timer);

        let mut forced_peer = self.parts.peer_table.forced_peer.subscribe();
        // A handshake may have finished already.
        forced_peer.mark_changed();
        self.step(Event::Superseded {
            lineage: self.parts.identity.reported_lineage,
            reporter: None,
        });

        let mut phase = self.phase;
        self.publish_changes();
        let mut cpu_timer = self.parts.clock.cpu_timer();

        loop {
            self.parts.load_stats.record_busy(cpu_timer.lap());

            // After the process was suspended, tick first: an expired lease must be noticed before
            // old messages are read.
            let is_due = self.next_deadline().is_some_and(|at| at <= self.parts.clock.now());
            if is_due || !self.batch.is_empty() {
                self.step(Event::Tick);
            }
            self.report_completed_writes();
            if let Some(error) = self.fatal_error.take() {
                return Err(error);
            }

            if phase != self.phase {
                phase = self.phase;
                let Some(timeout) = self.enter_phase(phase) else { break };
                phase_timeout.as_mut().reset(self.parts.clock.deadline_after(timeout));
            }
            if self.poll_shutdown_complete() {
                break;
            }

            let deadline = self.next_deadline().map(|at| self.parts.clock.instant(at));
            let earliest = self.parts.clock.deadline_after(MIN_TIMER_DELAY);
            let deadline =
                deadline.map_or(earliest + GOSSIP_INTERVAL, |deadline| deadline.max(earliest));
            // Postponing the existing timer costs nothing, whereas a new timer wakes the event
            // loop.
            timer.as_mut().reset(deadline);

            tokio::select! {
                changed = progress.changed() => {
                    let current = progress.borrow_and_update().clone();
                    if let Some(failure) = current.failure {
                        return Err(NodeError::Store(failure));
                    }
                    if changed.is_err() {
                        return Err(NodeError::StoreThreadEnded);
                    }
                    self.check_slow_flush(current.flush_time);
                }
                result = self.parts.apply_thread.next_result() => {
                    self.parts.engine.add_prepared(result.ok_or(NodeError::EnginePanicked)?);
                }
                input = inbox.recv(), if self.parts.store.has_capacity() => {
                    self.handle_inputs(input.ok_or(NodeError::InboxClosed)?, inbox).await;
                }
                Some(report) = reports.recv(), if self.parts.store.has_capacity() => {
                    self.handle_inputs(report, &mut reports).await;
                }
                Ok(()) = forced_peer.changed() => {
                    let peer = forced_peer.borrow_and_update().clone();
                    self.on_forced_peer(peer);
                }
                Some(event) = witness_events.recv() => self.on_witness_output(event),
                () = self.parts.monitors.watchdog.exited() => {
                    let watchdog = &mut self.parts.monitors.watchdog;
                    watchdog.restart_if_exited().map_err(NodeError::NoWatchdog)?;
                }
                () = &mut timer => {}
                _ = gossip.tick() => self.on_gossip_tick(),
                () = &mut phase_timeout, if self.phase != Phase::Running => self.on_phase_timeout(),
            }
        }
        Ok(())
    }

    fn next_deadline(&self) -> Option<Time> {
        self.parts.engine.next_deadline().into_iter().chain(self.online_queue.next_deadline()).min()
    }

    /// Handles `first` and the inputs queued behind it, up to [`INPUTS_PER_TURN`] in all.
    async fn handle_inputs(&mut self, first: Input, inbox: &mut mpsc::Receiver<Input>) {
        self.handle_input(first);
        for _ in 1..INPUTS_PER_TURN {
            if !self.parts.store.has_capacity() {
                return;
            }
            let Ok(input) = inbox.try_recv() else { return };
            self.handle_input(input);
        }

        // The tasks that send and receive heartbeats share this thread.
        tokio::task::yield_now().await;
    }

    /// Reports to the engine the write batches that both the store and the apply thread have
    /// finished.
    fn report_completed_writes(&mut self) {
        while self.fatal_error.is_none() {
            let NodeParts { apply_thread, engine, store, .. } = &mut self.parts;
            apply_thread.submit(engine, store.last_submitted());
            let n = apply_thread.completed().min(store.progress.borrow().persisted);
            if n <= self.persisted {
                return;
            }

            self.persisted = n;
            self.step(Event::Persisted { n });
        }
    }

    fn handle_input(&mut self, input: Input) {
        match input {
            Input::Read(query) => {
                let engine = &self.parts.engine;
                let now = self.parts.clock.now();
                // A panicking query is the caller's bug; its reply is dropped and the node
                // continues.
                if catch_unwind(AssertUnwindSafe(|| query(engine, now))).is_err() {
                    self.parts.log.error(
                        "API",
                        "a query of the cluster state panicked; this is a bug in Wolfden".into(),
                    );
                }
            }
            Input::Submit { command, reply } => self.submit(command, ReplyTo::Client(reply)),
            Input::CatchUp(reply) => self.catch_up(reply),
            Input::SnapshotEncoded { index, data } => {
                self.step(Event::SnapshotSerialized { index, data: data.into() })
            }
            Input::Control { resource, code, input, reply } => {
                let entry = self.parts.engine.state().resources.get(&resource);
                self.parts.log.log_control(
                    code & !CONTROL_AS_USER,
                    entry.map_or("", |entry| entry.config.name.as_str()),
                );
                self.parts.monitors.control(resource, code, input, reply);
            }
            Input::QueryAnswered { monitor, incarnation, message } => {
                self.parts.monitors.send(monitor, incarnation, message)
            }
            Input::TypeControl { resource_type, code, input, reply } => {
                self.parts.log.log_control(code & !CONTROL_AS_USER, &resource_type.name);
                self.parts.monitors.type_control(resource_type, code, input, reply);
            }
            Input::Libraries(reply) => self.parts.monitors.send_versions(reply),
            Input::ReloadLibrary(dll_name) => self.parts.monitors.reload_library(&dll_name),
            Input::ClientWarning(text) => self.parts.log.warning("API", text),
            // The requester may have gone away.
            Input::Faults { change, reply } => drop(reply.send(self.change_faults(change))),
            Input::NextSecret { next, reply } => self.accept_next_secret(next, reply),
            Input::PeerConnected { from, address } => {
                self.parts.peers.on_peer_connected(from, &address);
                self.update_crash_report();
            }
            Input::Address { node, address } => self.parts.peers.add_address(node, &address),
            Input::RejoinAnswered(result) => self.on_rejoin_answered(result),
            Input::CablesChanged => self.check_cables(),
            Input::Peer { from, message } => self.step(Event::Peer { from, message }),
            Input::Storage(report) => self.on_storage_report(report),
            Input::Gossip { from, gossip } => {
                self.on_reach_report(from, gossip.witness.clone());

                // Do not reconnect to an evicted node just because a peer does not know of the
                // eviction yet.
                for (node, address) in &gossip.peer_addresses {
                    if self.parts.peers.contains(*node) {
                        self.parts.peers.add_address(*node, address);
                    }
                }

                if self.parts.peer_table.apply_gossip(from, gossip) {
                    self.notify_watchers();
                }
            }
            Input::Monitor(MonitorReport { monitor, incarnation, event }) => match event {
                MonitorEvent::Message(message) => {
                    self.on_monitor_message(monitor, incarnation, message)
                }
                MonitorEvent::Ended { text, interrupted } => {
                    self.on_monitor_exited(monitor, incarnation, text, interrupted)
                }
            },
            Input::Wine(WineEvent::Wanted) => match self.phase {
                Phase::Running | Phase::Stopping => self.parts.monitors.start_wine_session(),
                Phase::MonitorsEnding | Phase::MonitorsKilled => {}
            },
            Input::Wine(WineEvent::KeyChanged(key)) => {
                self.parts.monitors.save_checkpoints(checkpoint_changes::with_key(
                    self.parts.engine.state(),
                    &key,
                ));
            }
            Input::Wine(WineEvent::StateWanted(reply)) => {
                let _ = reply.send(self.parts.engine.snapshot());
            }
            // The loop checks after each input whether shutdown is complete.
            Input::Wine(WineEvent::Exited) => self.parts.monitors.on_wine_exited(),
            Input::Stop => self.stop(NodeExit::Stopped),
            Input::Restart(StartMode::Normal) => self.step(Event::Start),
            Input::Restart(mode) => self.stop(NodeExit::Restart(mode)),
            // Stopping the cluster needs no timeout, because each resource has its own timeout.
            Input::StopCluster => {
                self.parts.log.info("CS", "The cluster is to stop...".into());
                self.step(Event::StopCluster);
            }
            Input::StopNow => match self.phase {
                Phase::Running | Phase::Stopping => self.phase = Phase::MonitorsEnding,
                Phase::MonitorsEnding | Phase::MonitorsKilled => {}
            },
        }
    }

    /// Steps the engine and executes the resulting effects.
    fn step(&mut self, mut event: Event) {
        if let Event::WitnessRefused { reason: WitnessRefusal::Superseded(lineage), .. } = event {
            self.remember_witness_lineage(lineage);
        }
        if !self.batch.is_empty() {
            self.batch.push(event);
            event = Event::Batch(std::mem::take(&mut self.batch));
        }
        match self.phase {
            Phase::Running | Phase::Stopping => self.follow_ups.push_back(event),
            Phase::MonitorsEnding | Phase::MonitorsKilled => return,
        }

        while let Some(mut event) = self.follow_ups.pop_front() {
            if self.fatal_error.is_some() {
                return;
            }

            let now = self.parts.clock.now();
            self.check_late_step(now);
            if let Some(jump) = self.check_clock_jump(now) {
                event = Event::Batch(vec![jump, event]);
            }

            let engine = &mut self.parts.engine;
            let result = catch_unwind(AssertUnwindSafe(|| engine.step(now, event)));
            let Ok(effects) = result else {
                // A bug. The state in memory cannot be trusted any more; the store can.
                self.fatal_error = Some(NodeError::EnginePanicked);
                return;
            };

            self.parts.records.observe(now, &self.parts.engine, &effects);
            self.parts.load_stats.set_applied(self.parts.engine.state().applied);

            self.follow_volumes(now);
            for effect in effects {
                self.execute_or_queue(effect, now);
            }
            for call in self.start_hold.release(self.parts.engine.state()) {
                self.execute_effect(call);
            }
            self.send_online_calls(now);
            if let Err(error) = self.parts.monitors.publish_fence_deadlines(&self.parts.engine) {
                self.fatal_error = Some(NodeError::NoWatchdog(error));
            }
        }

        self.step_due_at = self.parts.engine.next_deadline();
        self.publish_changes();
    }

    /// Executes an effect, except that Online calls go through the [`OnlineQueue`], and Open calls may
    /// wait for the [`StartHold`]. A queued call is sent early if another call for its resource would
    /// otherwise overtake it.
    fn execute_or_queue(&mut self, effect: Effect, now: Time) {
        let Effect::Call { resource, ref entry, .. } = effect else {
            self.execute_effect(effect);
            return;
        };

        if let Some(earlier) =
            self.start_hold.remove(resource).or(self.online_queue.remove(resource))
        {
            self.execute_effect(earlier);
        }
        if self.start_hold.applies_to(self.parts.engine.state(), resource, entry) {
            self.start_hold.push(resource, effect);
        } else if *entry == EntryPoint::Online {
            self.online_queue.push(resource, effect);
            self.send_online_calls(now);
        } else {
            self.execute_effect(effect);
        }
    }

    fn send_online_calls(&mut self, now: Time) {
        while !self.volumes.delays_online_calls()
            && let Some(call) = self.online_queue.pop(now)
        {
            self.execute_effect(call);
        }
    }

    /// Starts the action that the engine requested, without waiting for its result. If a call
    /// cannot be sent to a monitor, the failure is queued in `follow_ups` for the engine.
    fn execute_effect(&mut self, effect: Effect) {
        match effect {
            Effect::Persist { n, writes } => self.parts.store.persist(n, writes),
            Effect::Send { to, message } => self.parts.peers.send_message(to, message),
            Effect::Call { resource, monitor, generation, entry, arguments } => {
                self.track_arbitration(resource, &entry);
                if entry == EntryPoint::Online {
                    self.request_characteristics(resource);
                }
                if matches!(entry, EntryPoint::Offline | EntryPoint::Terminate) {
                    self.notify_offline_reason(resource);
                }

                let hive = &self.parts.engine.state().hive;
                match self
                    .parts
                    .monitors
                    .call(resource, monitor, generation, entry, arguments, hive)
                {
                    Ok(()) => {}
                    Err(CallError::NoMonitor(error)) => {
                        let lost = Event::MonitorPartLost {
                            monitor,
                            resources: vec![resource],
                            culprit: None,
                            has_crashed: false,
                            text: error.to_string(),
                        };
                        self.follow_ups.push_back(lost);
                    }
                    Err(CallError::Refused(error)) => {
                        let code = error.code();
                        let message = error.to_string();
                        if !self.is_known_library_error(resource, &message) {
                            self.parts.log.error(
                                "RHS",
                                format!("<{}>: {message}", self.resource_name(resource)),
                            );
                        }
                        let status = Status::OpenFailed { code, message };
                        self.follow_ups.push_back(Event::Resource { resource, generation, status });
                    }
                }
            }
            Effect::KillMonitor { monitor, culprit } => self.parts.monitors.kill(monitor, culprit),
            Effect::Reply { ticket, result } => self.reply(ticket, result),
            Effect::Read { ticket, is_current } => self.complete_read(ticket, is_current),
            Effect::Snapshot { index, state } => self.encode_snapshot(index, state),
            Effect::WitnessTake { round, resource: _, voter, may_create } => {
                // If the voter was replaced since, the engine has abandoned this round.
                let Some(location) = Location::of_voter(self.parts.engine.state(), voter) else {
                    return;
                };
                self.parts.witness.acquire(AcquireRequest { round, location, voter, may_create });
            }
            Effect::WitnessPersist { epoch, n, writes } => {
                self.parts.witness.persist(epoch, n, writes)
            }
            Effect::WitnessSend { epoch, to, message } => {
                self.parts.witness.send(epoch, to, message)
            }
            Effect::WitnessCheck { epoch, heartbeat } => self.parts.witness.check(epoch, heartbeat),
            Effect::WitnessPoll { resource, voter, stamp, requests_grace } => {
                let engine = &self.parts.engine;
                let node = self.parts.metadata.node;
                let request = DeviceRecord {
                    node,
                    voter: engine.config().voter,
                    incarnation: engine.config().incarnation,
                    stamp,
                    lacks_majority: false,
                };
                let Some(location) = Location::of_voter(engine.state(), voter) else { return };
                self.parts.witness.poll(PollRequest {
                    resource,
                    location,
                    voter,
                    stamp,
                    request: requests_grace.then_some(request),
                });
            }
            Effect::WitnessEnd => self.parts.witness.release(),
            Effect::Rejoin { lineage } => self.begin_rejoin(lineage),
            Effect::Notice(notice) => self.emit_notice(notice),
            Effect::HeartbeatsMissed { node } => {
                let engine = &self.parts.engine;
                let now = self.parts.clock.wall_time();
                self.parts.log.missed_heartbeats(now, engine.state(), engine.config().node, node);
            }
            Effect::Updated(update) => self.publish_update(&update),
            // Only simulated engines trace their states.
            Effect::Applied(_) => {}
            Effect::Panicked { index, message } => {
                self.parts
                    .log
                    .error("DM", format!("a bug: applying entry {index} panicked: {message}"));
            }
            Effect::Fatal(reason) => self.stop_reason = Some(reason),
            Effect::Stopped => self.on_engine_stopped(),
        }
    }

    /// Writes a notice to the cluster log and the history.
    fn emit_notice(&self, notice: Arc<Notice>) {
        if !self.parts.log.has_from_earlier_run(&notice) {
            self.parts.log.notice(&notice);
            let engine = &self.parts.engine;
            self.parts.log.windows_lines(&notice, engine.state(), engine.config().node);
        }
        self.parts.history.publish(notice);
    }

    /// After a step: reacts to changes in the replicated state, and wakes watching clients.
    fn publish_changes(&mut self) {
        let engine = &self.parts.engine;
        let visible = VisibleState {
            applied: engine.state().applied,
            leader: engine.leader(),
            votes: engine.vote_status(),
            is_quorate: engine.is_quorate(self.parts.clock.now()),
            is_in_grace: engine.is_in_grace(self.parts.clock.now()),
        };
        if self.parts.monitors.changes() != self.monitor_changes {
            self.monitor_changes = self.parts.monitors.changes();
            self.update_own_status();
            // A peer must know of a new monitor before it learns that a resource is online in it.
            self.parts.peers.broadcast_gossip(self.own_gossip());
        }

        if self.visible.as_ref() == Some(&visible) {
            return;
        }
        let has_applied_more =
            self.visible.as_ref().is_none_or(|old| old.applied != visible.applied);
        self.visible = Some(visible);

        if has_applied_more {
            self.parts.log.apply_config(&self.parts.engine.state().config);
            self.parts.history.catch_up(&self.parts.engine.state().recent_notices);
            self.sync_peer_addresses();
            self.apply_secret_rotation();
            self.follow_witness();
        }
        self.notify_watchers();
    }

    /// Connects to where the cluster says that its nodes listen, and remembers it for the next
    /// start.
    fn sync_peer_addresses(&mut self) {
        let me = self.parts.metadata.node;
        let nodes = &self.parts.engine.state().nodes;
        // A joining node has no membership before its first snapshot, and an evicted node has none
        // any more.
        if !nodes.contains_key(&me) {
            return;
        }
        self.parts.peers.sync_networks(self.parts.engine.state());

        let changed_addresses: Vec<(NodeId, String)> = nodes
            .iter()
            .filter(|(node, member)| {
                **node != me && self.committed_addresses.get(node) != Some(&member.config.address)
            })
            .map(|(node, member)| (*node, member.config.address.clone()))
            .collect();
        // Only nodes that were members count as removed: an unknown peer may have just joined, or
        // be of another lineage.
        let is_removed = |node: NodeId| {
            self.committed_addresses.contains_key(&node) && !nodes.contains_key(&node)
        };
        let has_removals = self.committed_addresses.keys().any(|node| is_removed(*node));
        if changed_addresses.is_empty() && !has_removals {
            return;
        }

        self.parts.peers.forget(is_removed);
        self.committed_addresses.retain(|node, _| nodes.contains_key(node));
        for (node, address) in changed_addresses {
            self.parts.peers.add_address(node, &address);
            self.committed_addresses.insert(node, address);
        }

        self.parts.identity.peers = self.committed_addresses.clone();
        self.parts
            .identity
            .extra_peers
            .retain(|extra| !self.committed_addresses.values().any(|known| known == extra));
        self.parts.store.save_identity(self.parts.identity.clone(), self.parts.directory.clone());
    }

    /// Tells the watchdog where to report a crash of this service.
    fn update_crash_report(&mut self) {
        let NodeParts { engine, peers, monitors, .. } = &mut self.parts;
        let report = match self.phase {
            Phase::Running | Phase::Stopping => Some(CrashReport {
                message: engine.crash_report(),
                recipients: peers.uncut_addresses(),
            }),
            Phase::MonitorsEnding | Phase::MonitorsKilled => None,
        };
        if let Err(error) = monitors.watchdog.set_crash_report(report) {
            self.fatal_error = Some(NodeError::NoWatchdog(error));
        }
    }

    fn notify_watchers(&self) {
        self.parts.changed.send_modify(|count| *count += 1);
    }

    /// Notifies the engine of the time zone, and when daylight saving time begins or ends.
    fn check_utc_offset(&mut self) {
        let minutes = self.parts.clock.utc_offset_minutes();
        if std::mem::replace(&mut self.utc_offset_minutes, minutes) != minutes {
            self.step(Event::UtcOffset { minutes });
        }
    }

    /// Notifies the engine when a cable of this node was pulled or plugged in.
    fn check_cables(&mut self) {
        let NodeParts { engine, metadata, peer_table, .. } = &self.parts;
        let disconnected = media_sense::disconnected_networks(
            engine.state(),
            metadata.node,
            &peer_table.unplugged(),
        );
        if disconnected != self.disconnected {
            self.disconnected.clone_from(&disconnected);
            self.update_crash_report();
            self.step(Event::MediaSense { disconnected });
        }
    }

    fn own_gossip(&self) -> Gossip {
        Gossip {
            process_id: self.parts.metadata.process_id,
            api_address: self.parts.metadata.api_address.clone(),
            monitors: self.parts.monitors.list(),
            peer_addresses: self.parts.peer_table.connected_addresses(),
            witness: self.own_reach(),
        }
    }

    fn update_own_status(&self) {
        if self.parts.peer_table.apply_own_gossip(self.parts.metadata.node, self.own_gossip()) {
            self.notify_watchers();
        }
    }

    fn on_gossip_tick(&mut self) {
        self.check_utc_offset();
        self.check_cables();
        self.update_own_status();
        self.report_expulsion();
        self.update_crash_report();
        self.on_storage_tick();
        self.on_volume_tick();
        self.parts.monitors.check_local_registry(self.parts.engine.state());
        self.stop_if_cluster_has_stopped();
        self.parts.peers.broadcast_gossip(self.own_gossip());
    }
}
