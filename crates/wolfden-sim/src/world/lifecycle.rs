//! The life cycle of a machine's service: start, kill, freeze, stop, force quorum, rejoin.
//!
//! An *incarnation* is one run of the service. A *lineage* is one branch of the replicated state;
//! forcing quorum starts a new lineage. A *sabotage* breaks a rule on purpose, to test the
//! invariants.

use std::sync::Arc;

use wolfden_api::codes::win32::ERROR_CLUSTER_NODE_NOT_MEMBER;
use wolfden_api::{Millis, NodeId, RequestError, Time};
use wolfden_engine::replica::{StoredState, VoterId};
use wolfden_engine::state::{ClusterState, CommandOutput, JoinClaim, NodeCommand};
use wolfden_engine::{Engine, EngineConfig, Event, Lineage, PeerMessage, next_incarnation};
use wolfden_history::Process;

use super::events::SimEvent;
use super::invariant_facts::Fact;
use super::{Observation, ObservationPoint, TRANSFER_TIME, World};
use crate::machine::{Backup, Machine, Rejoining};
use crate::rng::Rng;

const REJOIN_RETRY_INTERVAL: Millis = Millis(500);
/// A rejoin request without a response is repeated after this long.
const REJOIN_TIMEOUT: Millis = Millis(25_000);
/// The offset of a wrong clock.
const TEN_YEARS_MS: i64 = 10 * 365 * 86_400_000;
/// The drift of clocks under the `clocks_run_fast` sabotage.
const FAST_CLOCK_DRIFT_PPM: i64 = 2_000_000;

/// How a service is started.
#[derive(Clone, Copy, PartialEq, Eq)]
enum StartMode {
    Normal,
    ForceQuorum,
    PreventQuorum,
    /// The store's last incarnation continues.
    Resume,
    /// The same, for an incarnation that has lost quorum.
    ResumeWithoutQuorum,
}

impl World {
    pub(super) fn new_machine(
        &self,
        id: NodeId,
        name: &str,
        voter: VoterId,
        stored: StoredState,
    ) -> Machine {
        let drift = if self.sabotage.clocks_run_fast { FAST_CLOCK_DRIFT_PPM } else { 0 };
        Machine { drift, ..Machine::new(id, name, voter, stored) }
    }

    /// The lineage that was forced last.
    pub(super) fn newest_lineage(&self) -> Lineage {
        self.machines.values().map(|m| m.lineage).max().unwrap_or_default()
    }

    /// Starts the service on a machine. Its previous monitors are gone by then.
    pub fn start(&mut self, id: NodeId) {
        self.start_with(id, StartMode::Normal);
    }

    /// In a copy of a running cluster, continues a member's incarnation.
    pub(super) fn resume_service(&mut self, id: NodeId) {
        self.start_with(id, StartMode::Resume);
    }

    /// The same in a cluster without quorum, whose members have terminated their resources.
    pub(super) fn resume_service_without_quorum(&mut self, id: NodeId) {
        self.start_with(id, StartMode::ResumeWithoutQuorum);
    }

    /// Starts a machine's service with prevent quorum: it may join a cluster, but not form one.
    pub fn start_with_prevent_quorum(&mut self, id: NodeId) {
        self.start_with(id, StartMode::PreventQuorum);
    }

    /// Starts a machine's service with force quorum: its store becomes authoritative, in a new
    /// lineage. If the store never belonged to a cluster, or the node was evicted, it cannot be
    /// forced and the service does not start.
    pub fn start_with_force_quorum(&mut self, id: NodeId) {
        let tie_breaker = self.random.devices.next_u64();
        let Some(machine) = self.machines.get_mut(&id).filter(|m| m.engine.is_none()) else {
            return;
        };
        machine.end_resources();

        match machine.stored.force_quorum(id, machine.voter) {
            Ok(stored) => {
                let state = ClusterState::authoritative(&stored, id);
                let state = Arc::new(state.expect("forcing has checked the store"));
                // Raise the lineage first: a forced store that kept its old lineage would form a
                // second majority.
                let newest =
                    machine.lineage.max(machine.reported_lineage).max(machine.witness_lineage);
                let clock = machine.clock(self.now);
                let time = if self.sabotage.lineages_ignore_time { Time(0) } else { clock };
                machine.lineage = newest.next(time, tie_breaker);
                self.output.facts.push(Fact::Forced {
                    node: id,
                    lineage: machine.lineage,
                    clock,
                    state,
                });
                machine.has_forced = true;
                machine.rejoining = None;
                machine.stored = stored;
                machine.reset_recorded_progress();
                self.output.force_count += 1;
                self.start_with(id, StartMode::ForceQuorum);
            }
            Err(error) => self.output.observations.push(Observation::Action(format!(
                "quorum cannot be forced on node {id}: {error}"
            ))),
        }
    }

    /// Starts a node's service in a millisecond.
    pub(super) fn start_soon(&mut self, id: NodeId) {
        if let Some(machine) = self.machines.get_mut(&id) {
            machine.is_about_to_start = true;
        }
        self.schedule(self.now + Millis(1), SimEvent::Start { node: id });
    }

    /// Stops any resources that the previous service left running, and starts a new incarnation
    /// from the machine's store. Does nothing if the service is already running or the machine is
    /// waiting to rejoin.
    fn start_with(&mut self, id: NodeId, mode: StartMode) {
        let seed = self.random.seed;
        let sabotage = self.sabotage.engine;
        let interfaces = if self.networks.has_several() {
            let networks = self.networks.networks_of(id.0);
            networks.map(|network| format!("10.{network}.0.{id}/16")).collect()
        } else {
            Vec::new()
        };

        let Some(machine) = self.machines.get(&id) else { return };
        if machine.engine.is_some() || machine.rejoining.is_some() {
            return;
        }

        let is_new_incarnation =
            !matches!(mode, StartMode::Resume | StartMode::ResumeWithoutQuorum);
        if is_new_incarnation {
            self.forget_injected_faults(id);
        }

        self.record_process(id, Process::Running);
        let Some(machine) = self.machines.get_mut(&id) else { return };
        self.counters.service_starts += 1;
        self.output.running_version += 1;

        let mut rng = Rng::new(seed ^ self.counters.service_starts);
        if self.storm.wrong_clocks {
            machine.skew = *rng.pick(&[0, 1_000, TEN_YEARS_MS, -TEN_YEARS_MS]).unwrap_or(&0);
        }
        if is_new_incarnation {
            machine.stored_incarnation =
                next_incarnation(machine.stored_incarnation, rng.next_u64());
        }
        let incarnation = machine.stored_incarnation;

        machine.end_resources();
        machine.end_service();
        machine.incarnation = incarnation;
        machine.is_about_to_start = false;
        machine.crash_report = None;
        machine.replay_end = machine.stored.last_index();
        machine.stopped = false;
        machine.has_lost_power = false;
        machine.is_forced_start = mode == StartMode::ForceQuorum;

        let config = EngineConfig {
            node: id,
            voter: machine.voter,
            incarnation,
            address: machine.name.clone(),
            interfaces,
            version: String::new(),
            seed,
            lineage: machine.lineage,
            forced: machine.has_forced,
            prevent_quorum: mode == StartMode::PreventQuorum,
            sabotage,
        };
        let now = machine.clock(self.now);
        let engine =
            Engine::with_apply_mode(self.apply_mode.clone(), config, machine.stored.clone(), now);
        let engine = machine.engine.insert(engine.expect("a store that the engine wrote is valid"));
        if mode == StartMode::ResumeWithoutQuorum {
            engine.adopt_lost_quorum();
        }

        let minutes = machine.utc_offset_minutes;
        if machine.reported_lineage > machine.lineage {
            let lineage = machine.reported_lineage;
            self.step(id, Event::Superseded { lineage, reporter: None });
        }
        self.step(id, self.media_sense(id));
        self.step(id, Event::UtcOffset { minutes });
    }

    /// Puts the machine into another time zone, as daylight saving time does too.
    pub fn set_utc_offset(&mut self, id: NodeId, minutes: i16) {
        let Some(machine) = self.machines.get_mut(&id) else { return };
        machine.utc_offset_minutes = minutes;
        let incarnation = machine.incarnation;
        self.schedule(
            self.now,
            SimEvent::Deliver {
                node: id,
                incarnation,
                event: Box::new(Event::UtcOffset { minutes }),
            },
        );
    }

    /// Sets the machine's wall clock while the service keeps running.
    pub fn set_clock(&mut self, id: NodeId, wall_clock: Time) {
        self.step(id, Event::Clock { wall_time: wall_clock });
    }

    /// Cuts a machine's power: its service, monitors and resources stop at once.
    pub fn kill(&mut self, id: NodeId) {
        self.end_abruptly(id, Process::Killed);
        if let Some(machine) = self.machines.get_mut(&id) {
            machine.end_resources();
            machine.crash_report = None;
            machine.has_lost_power = true;
        }
        self.output.running_version += 1;
    }

    /// Kills the service, like SIGKILL. Its monitors notice within 50 ms, or at the end of the
    /// lease if that comes first. Resources with a ResiliencyPeriod keep running until that period
    /// is over. The watchdog reports the crash when the other resources have stopped.
    pub fn kill_service(&mut self, id: NodeId) {
        self.end_abruptly(id, Process::ServiceKilled);
    }

    /// Like [`World::kill_service`]; `end` is the process state that the history records.
    pub(super) fn end_abruptly(&mut self, id: NodeId, end: Process) {
        self.notify_observer(ObservationPoint::Step);
        let linger = self.random.main.between(0, 50);
        let now = self.now;
        let rolls_back = self.sabotage.store_rolls_back;
        let Some(machine) = self.machines.get_mut(&id) else { return };

        let lease =
            machine.engine.as_ref().and_then(Engine::runs_until).map(|l| machine.to_world_time(l));
        if machine.engine.is_some() {
            machine.isolated_until = machine.isolation_deadlines().collect();
            machine.crash_report = machine.engine.as_ref().map(Engine::crash_report);
        }
        machine.end_service();
        if rolls_back && let Some(before) = machine.previous_store.take() {
            machine.stored = *before;
        }

        self.wakeups.remove(&id);
        let noticed_at = lease.map_or(now, |l| l.min(now + Millis(linger)).max(now));
        let incarnation = machine.incarnation;
        self.schedule(noticed_at, SimEvent::CheckOrphans { node: id, incarnation });
        self.record_process(id, end);
        if self.sabotage.crash_reported_early {
            self.send_crash_report(id);
        }
    }

    /// Sends the watchdog's report to every other machine, on each of that machine's networks.
    pub(super) fn send_crash_report(&mut self, from: NodeId) {
        let Some(report) = self.machines.get_mut(&from).and_then(|m| m.crash_report.take()) else {
            return;
        };
        let others: Vec<NodeId> = self.machines.keys().copied().filter(|to| *to != from).collect();
        for to in others {
            for network in self.networks_of(to).collect::<Vec<_>>() {
                self.send(from, to, PeerMessage { network: Some(network), ..report.clone() });
            }
        }
    }

    /// Suspends a machine's service, monitors and resources. Its watchdog still fences them when
    /// the lease expires.
    pub fn freeze(&mut self, id: NodeId) {
        let Some(machine) = self.machines.get_mut(&id).filter(|m| m.engine.is_some()) else {
            return;
        };
        machine.is_suspended = true;
        self.output.running_version += 1;
        if machine.frozen {
            self.record_process(id, Process::Frozen);
        } else {
            self.freeze_service(id);
        }
    }

    /// SIGSTOP of the service: its resources keep running until the monitors' lease ends.
    pub fn freeze_service(&mut self, id: NodeId) {
        let Some(machine) = self.machines.get_mut(&id).filter(|m| m.is_responsive()) else {
            return;
        };
        machine.frozen = true;
        machine.frozen_at = machine.clock(self.now);
        let process = if machine.is_suspended { Process::Frozen } else { Process::ServiceFrozen };

        let lease =
            machine.engine.as_ref().and_then(Engine::runs_until).map(|l| machine.to_world_time(l));
        let incarnation = machine.incarnation;
        let ends = machine.isolation_deadlines().map(|(_, end)| end).chain(lease);
        let end = ends.min().unwrap_or(self.now).max(self.now);
        self.schedule(end, SimEvent::CheckOrphans { node: id, incarnation });
        self.record_process(id, process);
    }

    /// Resumes a frozen service or machine, like SIGCONT.
    pub fn thaw(&mut self, id: NodeId) {
        self.notify_observer(ObservationPoint::Step);
        let now = self.now;
        let Some(machine) = self.machines.get_mut(&id).filter(|m| m.frozen) else { return };
        machine.frozen = false;
        machine.is_suspended = false;
        self.output.running_version += 1;
        machine.thawed_at = now;

        self.record_faults();
        self.record_process(id, Process::Running);
        self.step(id, self.media_sense(id));
    }

    /// Asks the service to stop gracefully.
    pub fn stop(&mut self, id: NodeId) {
        if self.machines.get(&id).is_some_and(Machine::is_responsive) {
            self.step(id, Event::Stop);
        }
    }

    /// Notifies the service that the whole cluster is stopping, as a lab does when it shuts down.
    pub fn stop_with_cluster(&mut self, id: NodeId) {
        if self.machines.get(&id).is_some_and(Machine::is_responsive) {
            self.step(id, Event::StopCluster);
        }
    }

    /// Transfers the raft leadership to this node. False if that does not succeed within a second,
    /// as for a node without a vote.
    pub fn elect(&mut self, id: NodeId) -> bool {
        self.transfer_leadership(id);
        self.run_until(self.now + TRANSFER_TIME, |_| {});
        self.machines.get(&id).is_some_and(Machine::is_leader)
    }

    /// Begins to transfer the leadership to a voter. Consecutive seeds choose consecutive voters.
    pub(crate) fn choose_leader(&mut self) {
        let Some(votes) = self.quorate_state().map(ClusterState::votes) else { return };
        let can_lead =
            |machine: &&Machine| machine.is_quorate(self.now) && votes.has_vote(machine.id);
        let voters: Vec<NodeId> =
            self.machines.values().filter(can_lead).map(|machine| machine.id).collect();
        if let Some(index) = self.random.seed.wrapping_sub(1).checked_rem(voters.len() as u64) {
            self.transfer_leadership(voters[index as usize]);
        }
    }

    fn transfer_leadership(&mut self, id: NodeId) {
        let leader = self
            .machines
            .values_mut()
            .find(|machine| machine.is_leader())
            .filter(|machine| machine.id != id);
        if let Some(leader) = leader
            && let Some(engine) = &mut leader.engine
            && engine.transfer_leadership(id)
        {
            let from = leader.id;
            self.step(from, Event::Tick);
        }
    }

    // ---- backups ----

    /// Backs up a machine's store as it currently is on disk.
    pub fn back_up(&mut self, id: NodeId) {
        if let Some(machine) = self.machines.get_mut(&id).filter(|m| m.rejoining.is_none()) {
            machine.backup = Some(Box::new(Backup {
                voter: machine.voter,
                lineage: machine.lineage,
                incarnation: machine.stored_incarnation,
                stored: machine.stored.clone(),
            }));
        }
    }

    /// Stops a machine's service, restores its store from the backup, and restarts it.
    ///
    /// A real service detects that its files were replaced and rejoins at once. The simulated
    /// service does so only when the other nodes would not notice the rollback. In all other cases,
    /// they must detect it from the log position that they have recorded for this node.
    pub fn restore_backup(&mut self, id: NodeId) {
        let Some(machine) = self.machines.get(&id).filter(|m| m.rejoining.is_none()) else {
            return;
        };
        let voter = machine.voter;
        let lineage = machine.lineage;
        let Some(backup) = machine.backup.as_deref().cloned() else { return };
        let stored = backup.stored;
        if machine.stored.log_position() == stored.log_position() || backup.lineage != lineage {
            return;
        }

        let detects_rollback = |other: &Machine| {
            let recorded = other.stored.peer_records.get(&voter);
            recorded.is_some_and(|recorded| !stored.log_position().covers(recorded.position))
        };
        // Roll back only one node at a time, because a rollback of all nodes could not be detected.
        if self.machines.values().any(|other| other.is_rolled_back || other.rejoining.is_some()) {
            return;
        }
        let is_detectable = backup.voter == voter
            && self.machines.values().all(|m| m.id == id || detects_rollback(m));

        self.kill_service(id);
        let Some(machine) = self.machines.get_mut(&id) else { return };
        machine.restore_count += 1;
        if is_detectable {
            machine.stored = stored;
            machine.stored_incarnation = backup.incarnation;
            machine.is_rolled_back = true;
            machine.reset_recorded_progress();
            self.start(id);
        } else {
            self.discard_store(id);
            self.request_rejoin(id);
        }
    }

    // ---- rejoining ----

    /// The evicted machine that would get its old id back if it were added now.
    pub(crate) fn next_evicted_machine(&self) -> Option<NodeId> {
        let lineage = self.newest_lineage();
        let state = self.quorate_state().filter(|state| state.quorum.lineage == lineage)?;
        let is_changing = state.nodes.values().any(|node| node.evicting)
            || self.machines.values().any(|machine| machine.rejoining.is_some());
        if is_changing {
            return None;
        }
        self.machines.keys().copied().find(|id| !state.nodes.contains_key(id))
    }

    /// Wipes a machine and lets it join again. Does nothing unless it is the
    /// [next evicted machine](World::next_evicted_machine).
    pub(crate) fn add_again(&mut self, id: NodeId) {
        if self.next_evicted_machine() == Some(id) {
            self.discard_store(id);
            let lineage = self.newest_lineage();
            self.change_machine(id, |machine| machine.reported_lineage = lineage);
            self.request_rejoin(id);
            self.change_machine(id, |machine| {
                machine.rejoining = machine.rejoining.map(|r| Rejoining { is_added: true, ..r });
            });
        }
    }

    /// `Effect::Rejoin`. A superseded service keeps its store until it is admitted, so quorum can still
    /// be forced on it.
    pub(super) fn rejoin(&mut self, id: NodeId, lineage: Lineage) {
        let Some(machine) = self.machines.get_mut(&id) else { return };
        machine.reported_lineage = lineage;
        if lineage == machine.lineage {
            self.discard_store(id);
        }
        self.request_rejoin(id);
    }

    /// Stops a machine's service and resources, and empties its store.
    fn discard_store(&mut self, id: NodeId) {
        self.notify_observer(ObservationPoint::Step);
        let Some(machine) = self.machines.get_mut(&id) else { return };
        machine.end_service();
        machine.end_resources();
        machine.stopped = true;
        machine.is_rolled_back = false;
        machine.has_forced = false;
        machine.stored_incarnation = 0;
        machine.stored = StoredState::empty();
        machine.reset_recorded_progress();

        self.wakeups.remove(&id);
        self.output.running_version += 1;
        self.record_process(id, Process::Stopped);
    }

    /// Starts asking to rejoin, unless the machine is already doing so.
    fn request_rejoin(&mut self, id: NodeId) {
        let Some(machine) = self.machines.get_mut(&id).filter(|m| m.rejoining.is_none()) else {
            return;
        };
        self.counters.rejoins += 1;
        let attempt = self.counters.rejoins;
        machine.rejoining = Some(Rejoining { attempt, is_added: false, pending_request: None });
        self.schedule(self.now + Millis(1), SimEvent::Rejoin { node: id, attempt });
    }

    /// Sends a join request to a reachable node of the new lineage, and schedules the next attempt.
    pub(super) fn rejoin_step(&mut self, id: NodeId, attempt: u64) {
        let Some(machine) = self.machines.get(&id) else { return };
        let Some(Rejoining { is_added, pending_request, .. }) =
            machine.rejoining.filter(|r| r.attempt == attempt)
        else {
            return;
        };
        let lineage = machine.lineage.max(machine.reported_lineage);
        let name = machine.name.clone();
        let address = name.clone();
        let command = if is_added {
            NodeCommand::AddNode { name, address }
        } else {
            // A store that was rolled back has been discarded, and claims no voter id.
            let voter = machine.engine.is_some().then_some(machine.voter);
            let request = if self.sabotage.rejoins_twice {
                self.counters.next_ticket
            } else {
                machine.incarnation
            };
            let claim = JoinClaim::Rejoining { voter, lineage, request };
            NodeCommand::JoinNode { name, address, claim }
        };

        let is_waiting = pending_request.is_some_and(|(_, contact, incarnation, at)| {
            let is_running = self
                .machines
                .get(&contact)
                .is_some_and(|m| m.incarnation == incarnation && m.engine.is_some());
            is_running && self.now.since(at) < REJOIN_TIMEOUT
        });

        let is_reachable = |other: NodeId| self.is_connected(id, other);
        let is_candidate = |m: &&Machine| {
            m.id != id && m.is_responsive() && m.lineage >= lineage && is_reachable(m.id)
        };
        // A real node asks its peers in turn, until one with quorum accepts it.
        let contact = self
            .machines
            .values()
            .filter(is_candidate)
            .max_by_key(|m| (m.lineage, m.is_quorate(self.now), m.id));

        let may_ask = !machine.frozen && (!is_waiting || self.sabotage.rejoins_twice);
        if may_ask && let Some((contact, incarnation)) = contact.map(|m| (m.id, m.incarnation)) {
            // Record the ticket before submitting, because the reply can arrive within `submit`.
            let ticket = self.counters.next_ticket;
            let pending_request = Some((ticket, contact, incarnation, self.now));
            if !is_waiting
                && let Some(rejoining) =
                    self.machines.get_mut(&id).and_then(|m| m.rejoining.as_mut())
            {
                rejoining.pending_request = pending_request;
            }

            let assigned = self.submit(contact, command);
            assert_eq!(assigned, ticket, "tickets are sequential");
        }

        self.schedule(self.now + REJOIN_RETRY_INTERVAL, SimEvent::Rejoin { node: id, attempt });
    }

    /// Handles a reply if it is the one to a join request.
    pub(super) fn on_rejoin_reply(
        &mut self,
        ticket: u64,
        contact: NodeId,
        result: &Result<CommandOutput, RequestError>,
    ) {
        let is_requester = |m: &&Machine| {
            m.rejoining.is_some_and(|r| r.pending_request.is_some_and(|(t, ..)| t == ticket))
        };
        let Some(id) = self.machines.values().find(is_requester).map(|m| m.id) else { return };

        let Some(lineage) = self.machines.get(&contact).map(|m| m.lineage) else { return };
        let Some(machine) = self.machines.get_mut(&id) else { return };
        let (node, voter) = match result {
            Ok(CommandOutput::Node { node, voter }) if !machine.frozen => (node, voter),
            // It was evicted, and stays out.
            Err(error) if error.code() == ERROR_CLUSTER_NODE_NOT_MEMBER => {
                machine.rejoining = None;
                return;
            }
            // The next attempt retries.
            Ok(_) | Err(_) => {
                if let Some(rejoining) = &mut machine.rejoining {
                    rejoining.pending_request = None;
                }
                return;
            }
        };
        let is_added = machine.rejoining.is_some_and(|rejoining| rejoining.is_added);
        if *node != id && self.machines.contains_key(node) {
            if !is_added {
                return;
            }
            // The id is that of a node that was evicted meanwhile. Machines are kept by node id, so
            // this one takes the place of that node's machine.
            self.discard_store(*node);
        }

        self.discard_store(id);
        let Some(mut machine) = self.machines.remove(&id) else { return };
        machine.rejoining = None;
        machine.id = *node;
        machine.voter = *voter;
        machine.lineage = lineage;
        self.machines.insert(*node, machine);
        self.start_soon(*node);
    }
}
