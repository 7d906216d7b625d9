//! A simulated machine: the store, the service process, and the resources that its monitors run.
//!
//! The store keeps what was written to the disk, in order; a crash loses what had not reached it.
//! Resources run in monitors, which are separate processes: when the service crashes or freezes
//! they keep running until they notice it is gone or their lease expires, as in reality.

use std::collections::VecDeque;

use clusreg::VecMap;
use wolfden_api::built_in_types::GENERIC_APPLICATION;
use wolfden_api::call::{Cause, EntryPoint, MonitorKey, OpenSpec, Status, Timing};
use wolfden_api::codes::win32::ERROR_SUCCESS;
use wolfden_api::monitor::poller::Poll;
use wolfden_api::monitor::state_machine::InstanceState;
use wolfden_api::{EntryPointKind, Guid, NodeId, Time, names};
use wolfden_engine::replica::{StoredState, VoterId, Write};
use wolfden_engine::{Engine, Lineage, PeerMessage};

use crate::world::START;
use crate::world::arbitration::{Arbitration, HeldReservation};
use crate::world::health_checks::CheckFault;
use crate::world::witness::HostedWitness;
use crate::world::witness_reach::WitnessWatch;

/// The maximum clock drift, in parts per million.
pub const MAX_DRIFT: i64 = 1_000;
/// How long after a false Online report IsAlive detects that the resource does not run.
pub const FALSE_ONLINE_DETECTION_MS: u64 = 1_500;

/// How a resource deviates from normal behaviour when called.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Behaviour {
    /// The number of further Online calls that fail.
    pub fail_online: u32,
    /// The number of further Offline calls that fail.
    pub fail_offline: u32,
    /// Online never reports; it ends by PendingTimeout.
    pub hang_online: bool,
    /// Offline never reports; it ends by PendingTimeout.
    pub hang_offline: bool,
    /// Terminate never returns.
    pub hang_terminate: bool,
    /// Open fails.
    pub fail_open: bool,
    /// Online reports success and nothing runs; IsAlive notices later.
    pub false_online: bool,
    /// Extra report delay, ms. Reports arrive even if their call was aborted.
    pub report_delay_ms: u64,
    /// Every final report comes twice.
    pub duplicate_reports: bool,
    /// How long Online takes, ms.
    pub online_ms: u64,
    /// How long Offline takes, ms.
    pub offline_ms: u64,
    pub looks_alive: CheckFault,
    pub is_alive: CheckFault,
}

impl Behaviour {
    /// What a resource does unless a scenario or storm changes it.
    #[must_use]
    pub fn healthy() -> Behaviour {
        Behaviour { online_ms: 5, offline_ms: 5, ..Behaviour::default() }
    }
}

impl Behaviour {
    /// The fault of one of the two health checks.
    pub fn check_mut(&mut self, check: Poll) -> &mut CheckFault {
        match check {
            Poll::LooksAlive => &mut self.looks_alive,
            Poll::IsAlive => &mut self.is_alive,
        }
    }
}

/// A resource opened in a monitor. The public flags say what is really the case, also for a resource
/// that an external host runs.
#[derive(Debug)]
pub struct Instance {
    /// The monitor it is in.
    pub monitor: MonitorKey,
    /// It is running, at least in part.
    pub is_running: bool,
    /// It has reported Online, and has not stopped since.
    pub is_online: bool,
    /// Offline or Terminate has been called, and has not finished.
    pub is_stopping: bool,
    /// It has reported Online and does not run.
    pub is_falsely_online: bool,
    /// Arbitrate has succeeded, and no call has given the device up since.
    pub has_won_arbitration: bool,
    /// The generation of the last call of Online: a failure that was found before it is not
    /// reported after it.
    pub(crate) online_generation: u64,
    /// When it last reported Online, in world time. The intervals of the health checks count from
    /// then.
    pub(crate) online_since: Time,
    pub(crate) timing: Timing,
    /// What its monitor knows. An external host has its own.
    pub(crate) lifecycle: InstanceState,
    /// The Online, Offline or Close that has not begun, with its generation.
    pub(crate) queued: Option<(u64, EntryPoint)>,
    /// How the library explains the failure that its monitor is about to report.
    pub(crate) failure: Option<Box<Cause>>,
    /// Its event handle takes the place of LooksAlive.
    pub(crate) has_event: bool,
    /// The next health check and its world time, if one can fail.
    pub(crate) next_check: Option<(Poll, Time)>,
    /// The entry point that does not return, and the world time at which its DeadlockTimeout expires.
    pub(crate) hang: Option<(EntryPointKind, Time)>,
}

impl Instance {
    /// An instance that has just been opened.
    #[must_use]
    pub(crate) fn new(monitor: MonitorKey, generation: u64, spec: &OpenSpec) -> Instance {
        let mut lifecycle = InstanceState::new(generation, spec.timing.pending_timeout.to_u32());
        lifecycle.on_opened();
        Instance {
            monitor,
            is_running: false,
            is_online: false,
            is_stopping: false,
            is_falsely_online: false,
            has_won_arbitration: false,
            online_generation: 0,
            online_since: START,
            timing: spec.timing,
            lifecycle,
            queued: None,
            failure: None,
            // Nothing is known about the libraries of other types.
            has_event: names::same(&spec.resource_type.name, GENERIC_APPLICATION),
            next_check: None,
            hang: None,
        }
    }

    /// Whether an entry point has been called and will not return within DeadlockTimeout.
    #[must_use]
    pub fn is_hung(&self) -> bool {
        self.hang.is_some()
    }

    /// Updates the flags for an entry point that begins.
    pub(crate) fn on_entered(&mut self, entry: &EntryPoint, generation: u64) {
        if *entry == EntryPoint::Online {
            self.stop();
            self.is_running = true;
            self.online_generation = generation;
        }
        self.is_stopping |= matches!(entry, EntryPoint::Offline | EntryPoint::Terminate);
        self.has_won_arbitration &=
            !matches!(entry, EntryPoint::Offline | EntryPoint::Terminate | EntryPoint::Release);
    }

    /// Updates the flags for a status that its monitor sends.
    pub(crate) fn on_status(&mut self, now: Time, generation: u64, status: &Status) {
        match status {
            Status::Arbitrated { code, .. } => self.has_won_arbitration |= *code == ERROR_SUCCESS,
            _ if generation < self.online_generation => {}
            Status::Online => {
                self.is_online = true;
                self.online_since = now;
            }
            Status::Failing(_) => self.is_stopping = true,
            Status::OfflineDeclined { .. } => self.is_stopping = false,
            Status::Offline | Status::Failed(_) | Status::Terminated => self.stop(),
            Status::Opened
            | Status::OpenFailed { .. }
            | Status::OnlinePending { .. }
            | Status::OfflinePending { .. }
            | Status::Closed
            | Status::DrainAnswered { .. }
            | Status::Released { .. } => {}
        }
    }

    /// Stops the resource instance completely.
    pub(crate) fn stop(&mut self) {
        self.is_running = false;
        self.is_online = false;
        self.is_stopping = false;
        self.is_falsely_online = false;
    }
}

/// One machine.
pub struct Machine {
    pub id: NodeId,
    pub name: String,
    /// The id of its store.
    pub voter: VoterId,
    /// What is on its disk.
    pub stored: StoredState,
    /// Written but not durable: (number, writes, when it will be durable).
    pub pending_writes: VecDeque<(u64, Vec<Write>, Time)>,
    /// The service process; `None` while it is not running.
    pub engine: Option<Engine>,
    /// Its monitors ended together with its last service.
    pub has_lost_power: bool,
    /// Frozen (SIGSTOP): the service does nothing, but its resources run until the lease expires.
    pub frozen: bool,
    /// Its monitors and resources are frozen together with the service, so they neither serve
    /// clients nor defend devices.
    pub is_suspended: bool,
    /// Which incarnation of the service.
    pub incarnation: u64,
    /// The last incarnation that its store knows of; 0 in a new store.
    pub stored_incarnation: u64,
    /// Online resources that died with their monitor, not yet reported to the service.
    pub unreported_losses: clusreg::VecSet<Guid>,
    /// Monitors whose exit has not been reported yet, each with the incarnation of its service.
    pub unreported_exits: Vec<(u64, MonitorKey)>,
    /// Resources that failed spontaneously since they last came online. The cluster finds out
    /// shortly afterwards.
    pub unreported_failures: clusreg::VecSet<Guid>,
    /// Resources in monitors. They are boxed because each insertion shifts the later entries.
    pub instances: VecMap<Guid, Box<Instance>>,
    /// The resources that have outlived the service, and when their monitors' leases expire, in
    /// world time.
    pub isolated_until: VecMap<Guid, Time>,
    /// What the watchdog sends once the resources of a crashed service have stopped.
    pub(crate) crash_report: Option<PeerMessage>,
    /// The machine's clock offset, ms.
    pub skew: i64,
    /// Its local time is UTC plus this much.
    pub utc_offset_minutes: i16,
    /// How much faster the machine's clock runs than world time, in parts per million. At most
    /// [`MAX_DRIFT`] either way.
    pub drift: i64,
    /// The service stopped on request, or in order to rejoin.
    pub stopped: bool,
    /// The cluster was healed while the service was stopping.
    pub restarts_after_stop: bool,
    /// A start of its service is scheduled.
    pub is_about_to_start: bool,
    /// The lineage of the store.
    pub lineage: Lineage,
    /// The newest lineage that another node has reported. While it is newer than `lineage`, the store
    /// is superseded.
    pub reported_lineage: Lineage,
    /// The lineage for which the witness has last refused this machine.
    pub witness_lineage: Lineage,
    /// This node forced quorum and so began the lineage.
    pub has_forced: bool,
    /// It did so with the latest start of its service.
    pub is_forced_start: bool,
    /// Maximum extra write latency, ms.
    pub extra_disk_latency_ms: u64,
    /// The time for which a check of the watchdog has been scheduled.
    pub(crate) next_watchdog_check: Option<Time>,
    /// Writes fail; the first failure stops the service.
    pub disk_fails: bool,
    /// The (term, commit) reported to the engine as durable.
    pub confirmed: (u64, u64),
    /// The last commit index reported to the invariants.
    pub recorded_commit: u64,
    /// The end of its log at service start. Entries up to here may be reported again.
    pub replay_end: u64,
    /// The last term in which it was recorded as leader.
    pub recorded_leader_term: u64,
    /// The store before its last batch, for a sabotage.
    pub previous_store: Option<Box<StoredState>>,
    pub(crate) backup: Option<Box<Backup>>,
    /// How many times a backup was restored.
    pub restore_count: u64,
    /// Its store is a backup, and the cluster has not noticed yet.
    pub is_rolled_back: bool,
    /// When the service was frozen last, by its own clock.
    pub frozen_at: Time,
    /// When the service was thawed last, world time.
    pub thawed_at: Time,
    /// Quorum devices that the monitors of this machine defend.
    pub reservations: VecMap<Guid, HeldReservation>,
    /// Quorum devices that they are arbitrating for.
    pub arbitrations: VecMap<Guid, Arbitration>,
    /// The witness's store that the service holds, or is about to take.
    pub hosted_witness: Option<HostedWitness>,
    /// `None` while the service knows of no witness.
    pub(crate) witness_watch: Option<WitnessWatch>,
    /// Set while it asks to rejoin. Only a superseded service keeps running meanwhile; any other has
    /// discarded its store.
    pub rejoining: Option<Rejoining>,
}

/// A copy of a node's folder.
#[derive(Clone)]
pub(crate) struct Backup {
    pub(crate) voter: VoterId,
    pub(crate) lineage: Lineage,
    pub(crate) incarnation: u64,
    pub(crate) stored: StoredState,
}

/// The state of a machine that rejoins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rejoining {
    /// Identifies this attempt.
    pub attempt: u64,
    /// An administrator adds it as a new node. Otherwise it stays out if it was evicted.
    pub is_added: bool,
    /// The pending request: its ticket, target node, incarnation and time.
    pub pending_request: Option<(u64, NodeId, u64, Time)>,
}

impl Machine {
    /// Whether a resource has come online here, and has neither begun to stop nor lost its service.
    /// One whose Online has falsely reported success counts, because nobody can know better yet.
    #[must_use]
    pub fn serves(&self, resource: Guid) -> bool {
        let is_alive = (self.engine.is_some() && !self.is_suspended)
            || self.isolated_until.contains_key(&resource);
        let instance = self.instances.get(&resource);
        is_alive && instance.is_some_and(|instance| instance.is_online && !instance.is_stopping)
    }

    /// A machine whose service has never run.
    #[must_use]
    pub fn new(id: NodeId, name: &str, voter: VoterId, stored: StoredState) -> Machine {
        Machine {
            id,
            name: name.to_owned(),
            voter,
            stored,
            pending_writes: VecDeque::new(),
            engine: None,
            frozen: false,
            is_suspended: false,
            incarnation: 0,
            stored_incarnation: 0,
            unreported_losses: clusreg::VecSet::new(),
            unreported_exits: Vec::new(),
            unreported_failures: clusreg::VecSet::new(),
            instances: VecMap::new(),
            isolated_until: VecMap::new(),
            crash_report: None,
            skew: 0,
            utc_offset_minutes: 0,
            drift: 0,
            stopped: false,
            restarts_after_stop: false,
            is_about_to_start: false,
            lineage: Lineage::default(),
            reported_lineage: Lineage::default(),
            witness_lineage: Lineage::default(),
            has_forced: false,
            is_forced_start: false,
            extra_disk_latency_ms: 0,
            next_watchdog_check: None,
            disk_fails: false,
            confirmed: (0, 0),
            recorded_commit: 0,
            replay_end: 0,
            recorded_leader_term: 0,
            previous_store: None,
            backup: None,
            restore_count: 0,
            is_rolled_back: false,
            has_lost_power: false,
            frozen_at: Time(0),
            thawed_at: Time(0),
            reservations: VecMap::new(),
            arbitrations: VecMap::new(),
            hosted_witness: None,
            witness_watch: None,
            rejoining: None,
        }
    }

    /// The machine's own clock at a world time.
    #[must_use]
    pub fn clock(&self, world: Time) -> Time {
        Time(self.monotonic_ms(world).saturating_add_signed(self.skew))
    }

    /// The machine's monotonic clock at a world time, ms: it drifts but never jumps.
    #[must_use]
    pub fn monotonic_ms(&self, world: Time) -> u64 {
        let since = i64::try_from(world.since(START).0).unwrap_or(i64::MAX);
        world.0.saturating_add_signed(since.saturating_mul(self.drift) / 1_000_000)
    }

    /// The first world time at which the machine's clock shows this.
    #[must_use]
    pub fn to_world_time(&self, local: Time) -> Time {
        let monotonic = local.0.saturating_add_signed(-self.skew);
        if self.drift == 0 {
            return Time(monotonic).max(START);
        }

        let local_elapsed = i64::try_from(monotonic.saturating_sub(START.0)).unwrap_or(i64::MAX);
        let world_elapsed =
            i128::from(local_elapsed) * 1_000_000 / i128::from(1_000_000 + self.drift);
        // Start a little early, and let the loop find the exact millisecond.
        let mut world = Time(START.0 + u64::try_from(world_elapsed).unwrap_or(0).saturating_sub(2));
        while self.clock(world) < local {
            world.0 += 1;
        }
        world
    }

    /// Is the service running and not frozen?
    #[must_use]
    pub fn is_responsive(&self) -> bool {
        self.engine.is_some() && !self.frozen
    }

    /// Whether its service holds a lease at this world time. A frozen one may.
    #[must_use]
    pub fn holds_lease(&self, now: Time) -> bool {
        self.engine.as_ref().is_some_and(|engine| engine.is_quorate(self.clock(now)))
    }

    /// Whether its service is responsive and holds a lease at this world time.
    #[must_use]
    pub fn is_quorate(&self, now: Time) -> bool {
        self.is_responsive() && self.holds_lease(now)
    }

    /// Whether its service believes that it is the raft leader.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.engine.as_ref().is_some_and(Engine::is_leader)
    }

    /// Stops the monitors, with all their resources, reservations and arbitrations.
    pub fn end_resources(&mut self) {
        self.instances.clear();
        self.unreported_losses.clear();
        self.unreported_exits.clear();
        self.unreported_failures.clear();
        self.reservations.clear();
        self.arbitrations.clear();
        self.isolated_until.clear();
    }

    /// Stops all resources but those still in isolation, once the monitors notice that the service
    /// is gone.
    pub(crate) fn end_resources_unless_isolated(&mut self, now: Time) {
        let mut isolated = std::mem::take(&mut self.isolated_until);
        let mut instances = std::mem::take(&mut self.instances);
        isolated.retain(|_, until| *until > now);
        instances.retain(|id, _| isolated.contains_key(id));

        self.end_resources();
        self.isolated_until = isolated;
        self.instances = instances;
    }

    /// The running resources that may continue in isolation, and until when, in world time.
    pub(crate) fn isolation_deadlines(&self) -> impl Iterator<Item = (Guid, Time)> + '_ {
        self.instances.iter().filter(|(_, instance)| instance.is_running).filter_map(
            |(id, instance)| {
                let engine = self
                    .engine
                    .as_ref()
                    .filter(|engine| engine.isolation_period(instance.monitor).0 > 0)?;
                Some((*id, self.to_world_time(engine.monitor_lease(instance.monitor)?)))
            },
        )
    }

    /// The store was replaced: discards what was recorded about it.
    pub fn reset_recorded_progress(&mut self) {
        self.confirmed = (0, 0);
        self.recorded_commit = 0;
        self.recorded_leader_term = 0;
    }

    /// Stops the service process, losing its unwritten data.
    pub fn end_service(&mut self) {
        if self.engine.take().is_some() {
            self.rejoining = None;
        }
        self.restarts_after_stop = false;
        self.frozen = false;
        self.is_suspended = false;
        self.pending_writes.clear();
        self.hosted_witness = None;
        self.witness_watch = None;
    }
}
