//! Executes engine effects in the world: writes, messages, resource calls, replies.
//!
//! An *effect* is an action that an engine asks its host to perform. A *sabotage* breaks a rule on
//! purpose, to test that the invariants detect the result.

use wolfden_api::call::{Arguments, EntryPoint, MonitorKey, Status};
use wolfden_api::{Guid, Millis, NodeId, Time};
use wolfden_engine::replica::{EntryBody, Write};
use wolfden_engine::state::SharedVolume;
use wolfden_engine::state::{ClusterState, LogBatch};
use wolfden_engine::{ApplyMode, Effect, Event, MembershipPhase, PeerBody, PeerMessage};
use wolfden_history::Process;

use super::events::SimEvent;
use super::external_host::HostedCall;
use super::invariant_facts::Fact;
use super::monitor::Call;
use super::sites::follow_configuration;
use super::{Observation, ObservationPoint, World};
use crate::fault::Poll;
use crate::quorum_device::Device;

/// The machine whose copies are altered by a sabotage.
const TAMPERED_NODE: NodeId = NodeId(2);
/// The machine that applies entries before they are committed, as the service does. The others do
/// not, so `same_state` compares both ways.
const APPLY_AHEAD_NODE: NodeId = NodeId(1);

impl World {
    /// Steps one engine and executes its effects.
    pub(super) fn step(&mut self, id: NodeId, event: Event) {
        let Some(machine) = self.machines.get_mut(&id) else { return };
        let now = machine.clock(self.now);
        let Some(engine) = &mut machine.engine else { return };
        self.output.steps += 1;
        self.output.last_stepped = Some(id);

        // Report the state of the storage path with each step. A real node checks its path
        // periodically, so it notices a cut after a similar delay.
        let event = if engine.state().shared_volumes().next().is_none() {
            event
        } else {
            let is_out_of_reach = |volume: SharedVolume<'_>| {
                self.sites.path_to_device(&id, &volume.disk.id).is_none()
            };
            let is_cut = self.faults.storage.contains(&id)
                || engine.state().shared_volumes().any(is_out_of_reach);
            Event::Batch(vec![Event::StoragePath { is_cut }, event])
        };
        let effects = engine.step(now, event);
        follow_configuration(&mut self.sites, engine.state());

        if id == APPLY_AHEAD_NODE
            && matches!(self.apply_mode, ApplyMode::Traced)
            && let Some(job) = engine.next_apply_job()
        {
            engine.add_prepared(job.run());
        }
        let incarnation = machine.incarnation;
        self.record_leader(id);
        self.record_step(id, &effects);

        for effect in effects {
            let may_end_service =
                !matches!(effect, Effect::Notice(_) | Effect::Send { .. } | Effect::Call { .. });
            self.execute_effect(id, effect);
            // The disk failed and the service is gone: drop its remaining effects.
            if may_end_service
                && self
                    .machines
                    .get(&id)
                    .is_none_or(|m| m.engine.is_none() || m.incarnation != incarnation)
            {
                break;
            }
        }

        self.notify_observer(ObservationPoint::Step);
        self.run_watchdog(id);
        self.follow_witness(id);

        let Some(machine) = self.machines.get(&id) else { return };
        let Some(engine) = &machine.engine else { return };
        if let Some(due) = engine.next_deadline() {
            let due = machine.to_world_time(due).max(self.now + Millis(1));
            if self.wakeups.get(&id).is_none_or(|at| due < *at || *at <= self.now) {
                self.wakeups.insert(id, due);
                self.schedule(due, SimEvent::Wake { node: id, incarnation });
            }
        }
    }

    /// Kills the monitors whose resources have not terminated by their fence deadline, and
    /// schedules the next check.
    ///
    /// The real watchdog also kills monitors whose Terminate has returned. A simulated Terminate
    /// leaves nothing behind, so that matters only if it interrupts an arbitration.
    pub(super) fn run_watchdog(&mut self, id: NodeId) {
        if self.sabotage.no_watchdog {
            return;
        }
        let Some(machine) = self.machines.get_mut(&id) else { return };
        let Some(engine) = &machine.engine else { return };

        let mut watched = engine.monitors_running_without_lease();
        if engine.membership_phase() == MembershipPhase::NoQuorum
            && let Some(quorum_resource) = engine.state().quorum_resource()
        {
            let monitor = engine.state().monitor_of(quorum_resource);
            let mut instances = machine.instances.values();
            if instances
                .any(|instance| instance.monitor == monitor && instance.online_generation > 0)
            {
                watched.insert(monitor);
            }
        }

        let mut overdue = Vec::new();
        let mut next_check: Option<Time> = None;
        for monitor in watched {
            let deadline = machine.to_world_time(engine.fence_deadline(monitor));
            if deadline > self.now {
                next_check = Some(next_check.map_or(deadline, |next| next.min(deadline)));
            } else if machine.instances.values().any(|instance| instance.monitor == monitor) {
                overdue.push(monitor);
            }
        }

        if std::mem::replace(&mut machine.next_watchdog_check, next_check) != next_check
            && let Some(at) = next_check
        {
            self.schedule(at, SimEvent::Watchdog { node: id });
        }
        for monitor in overdue {
            self.end_monitor(id, monitor, Event::MonitorFenced { monitor, resources: None });
        }
    }

    /// Executes one effect of the engine on node `id`. The node's service may be gone afterwards,
    /// for example because its disk has failed.
    fn execute_effect(&mut self, id: NodeId, effect: Effect) {
        match effect {
            Effect::Persist { n, writes } => self.persist(id, n, writes),
            Effect::Send { to, message } => self.send(id, to, message),
            Effect::Call { resource, monitor, generation, entry, arguments } => {
                self.call_resource(id, resource, monitor, generation, &entry, arguments);
            }
            Effect::KillMonitor { monitor, culprit } => {
                // The process exits at once, with everything that it started; the service is
                // notified a moment later.
                self.kill_monitor(id, monitor, culprit);
            }
            Effect::Reply { ticket, result } => {
                self.on_rejoin_reply(ticket, id, &result);
                if !(self.sabotage.replies_lost && self.storm.is_setup_done) {
                    self.output.observations.push(Observation::Reply {
                        node: id,
                        ticket,
                        result: result.clone(),
                    });
                }
                if self.sabotage.replies_twice {
                    self.output.observations.push(Observation::Reply { node: id, ticket, result });
                }
            }
            Effect::Read { ticket, is_current } => {
                self.output.observations.push(Observation::Read { node: id, ticket, is_current })
            }
            Effect::Snapshot { index, state } => {
                let Some(incarnation) = self.machines.get(&id).map(|m| m.incarnation) else {
                    return;
                };
                let data = state.to_bytes();
                let event = Box::new(Event::SnapshotSerialized { index, data: data.into() });
                self.schedule(self.now, SimEvent::Deliver { node: id, incarnation, event });
            }
            Effect::WitnessTake { round, resource, voter, may_create } => {
                self.witness_take(id, round, resource, voter, may_create);
            }
            Effect::WitnessPersist { epoch, n, writes } => {
                self.witness_persist(id, epoch, n, writes)
            }
            Effect::WitnessSend { epoch, to, message } => self.witness_send(id, epoch, to, message),
            Effect::WitnessCheck { epoch, heartbeat } => self.witness_check(id, epoch, heartbeat),
            Effect::WitnessPoll { resource, voter, stamp, requests_grace } => {
                self.witness_poll(id, resource, voter, stamp, requests_grace);
            }
            Effect::WitnessEnd => self.witness_end(id),
            Effect::Rejoin { lineage } => self.rejoin(id, lineage),
            Effect::Notice(notice) => {
                assert!(notice.is_well_formed(), "{notice:?}");
                self.count_removal(id, &notice);
                self.emit_notice(id, notice);
            }
            // Simulated nodes have no cluster.log.
            Effect::HeartbeatsMissed { .. } => {}
            Effect::Updated(_) if self.shares_state() => {}
            Effect::Updated(update) => {
                let mut deltas = update.deltas();
                if self.sabotage.deltas_lost {
                    deltas.pop();
                }
                self.output.facts.push(Fact::Updated { node: id, update, deltas });
            }
            Effect::Panicked { index, message } => {
                self.output.facts.push(Fact::Panicked { node: id, index, message })
            }
            Effect::Applied(state) => {
                let lineage = self.machines[&id].lineage;
                self.output.facts.push(Fact::Applied { node: id, lineage, state });
            }
            // There is no service manager here: only the script restarts services.
            Effect::Fatal(_) => {}
            Effect::Stopped => {
                // A real service closes its store before it exits.
                self.finish_writes(id, u64::MAX);
                if self.machines.get(&id).is_some_and(|machine| machine.restarts_after_stop) {
                    self.start_soon(id);
                }

                self.notify_observer(ObservationPoint::Step);
                self.output.running_version += 1;
                if let Some(machine) = self.machines.get_mut(&id) {
                    machine.end_service();
                    machine.stopped = true;
                    machine.end_resources();
                    self.wakeups.remove(&id);
                }
                self.record_process(id, Process::Stopped);
            }
        }
    }

    /// Crashes a monitor process, if it hosts any resource.
    pub fn crash_monitor(&mut self, id: NodeId, monitor: MonitorKey) {
        let hosts_resources = self.machines.get(&id).is_some_and(|m| {
            m.engine.is_some() && m.instances.values().any(|i| i.monitor == monitor)
        });
        if hosts_resources {
            self.kill_monitor(id, monitor, None);
        }
    }

    /// Kills the monitor that hosts a resource on its owner. Returns false if the resource is not
    /// open there.
    pub fn kill_monitor_of(&mut self, resource: Guid) -> bool {
        let Some(state) = self.newest_state() else { return false };
        let group =
            state.resources.get(&resource).and_then(|record| state.groups.get(&record.group));
        let Some(owner) = group.map(|group| group.owner) else { return false };
        let instance =
            self.machines.get(&owner).and_then(|machine| machine.instances.get(&resource));
        let Some(monitor) = instance.map(|instance| instance.monitor) else { return false };

        self.kill_monitor(owner, monitor, None);
        true
    }

    /// Lets a resource crash its monitor in LooksAlive. Returns false if the resource is not online
    /// anywhere.
    pub fn crash_resource(&mut self, resource: Guid) -> bool {
        let host = self
            .machines
            .values()
            .find(|m| m.instances.get(&resource).is_some_and(|i| i.is_online));
        let Some(machine) = host else { return false };

        let id = machine.id;
        let monitor = machine.instances[&resource].monitor;
        let resources = machine
            .instances
            .iter()
            .filter(|(_, i)| i.monitor == monitor)
            .map(|(id, _)| *id)
            .collect();
        let culprit = Some((resource, Poll::LooksAlive.entry_point().to_string()));
        let text = "it crashed".to_owned();
        self.end_monitor(
            id,
            monitor,
            Event::MonitorPartLost { monitor, resources, culprit, has_crashed: true, text },
        );
        true
    }

    fn kill_monitor(&mut self, id: NodeId, monitor: MonitorKey, culprit: Option<(Guid, String)>) {
        self.end_monitor(
            id,
            monitor,
            Event::MonitorLost { monitor, culprit, text: "it was killed".to_owned() },
        );
    }

    /// Kills a monitor process with all its resources, and schedules `loss`, the notification of
    /// the service.
    fn end_monitor(&mut self, id: NodeId, monitor: MonitorKey, loss: Event) {
        self.output.running_version += 1;
        self.on_monitor_exit(id, monitor);
        let Some(machine) = self.machines.get_mut(&id) else { return };
        let incarnation = machine.incarnation;
        machine.unreported_exits.push((incarnation, monitor));
        let loss = Box::new(loss);
        self.schedule(
            self.now + Millis(1),
            SimEvent::MonitorGone { node: id, incarnation, monitor, loss },
        );
    }

    /// Queues write batch number `n`, which becomes durable after a random disk latency. If the
    /// node's disk has failed, its service crashes instead.
    fn persist(&mut self, id: NodeId, n: u64, mut writes: Vec<Write>) {
        self.record_fencing(id, &writes);
        let rates = self.storm.fault_rates;
        let mut delay = Millis(self.random.main.between(rates.min_disk_ms, rates.max_disk_ms));
        let Some(machine) = self.machines.get_mut(&id) else { return };
        if machine.disk_fails {
            self.output.observations.push(Observation::Action(format!(
                "the disk of node {id} fails; its service ends"
            )));
            self.end_abruptly(id, Process::Crashed);
            return;
        }

        if machine.extra_disk_latency_ms > 0 {
            delay = Millis(delay.0 + self.random.devices.between(0, machine.extra_disk_latency_ms));
        }
        if self.sabotage.entries_altered && id == TAMPERED_NODE {
            for write in &mut writes {
                alter_entries(write);
            }
        }

        // Writes become durable in the order in which they were issued.
        let previous_durable_at = machine.pending_writes.back().map_or(self.now, |(_, _, at)| *at);
        let at = previous_durable_at.max(self.now + delay);
        machine.pending_writes.push_back((n, writes, at));
        let incarnation = machine.incarnation;
        self.schedule(at, SimEvent::Durable { node: id, incarnation, n });
        if self.sabotage.persisted_before_durable {
            let event = Box::new(Event::Persisted { n });
            self.schedule(self.now, SimEvent::Deliver { node: id, incarnation, event });
        }
    }

    /// Sends a message. It may be lost, delayed or duplicated.
    pub(super) fn send(&mut self, from: NodeId, to: NodeId, mut message: PeerMessage) {
        let rates = self.storm.fault_rates;
        let copies = if self.random.main.chance_permille(rates.duplication) { 2 } else { 1 };
        if self.sabotage.snapshot_altered && to == TAMPERED_NODE {
            alter_snapshot(&mut message);
        }

        for message in std::iter::repeat_n(message, copies) {
            let delay = Millis(self.random.main.between(rates.min_delay_ms, rates.max_delay_ms));
            if !self.random.main.chance_permille(rates.loss)
                && let Some(distance) = self.random_link_delay(from, to)
            {
                self.schedule(self.now + delay + distance, SimEvent::Message { from, to, message });
            }
        }
    }

    /// Passes a call to the resource's monitor, or queues it for the external host.
    fn call_resource(
        &mut self,
        caller: NodeId,
        resource: Guid,
        monitor: MonitorKey,
        generation: u64,
        entry: &EntryPoint,
        arguments: Arguments,
    ) {
        let node = self.executing_node(caller, resource, entry);
        let call = Call { node, resource, generation };
        self.record_call(caller, node, resource, entry);
        self.output.running_version += 1;

        if matches!(entry, EntryPoint::Open(spec) if Device::kind_of(&spec.resource_type.name).is_some())
        {
            self.ensure_device(caller, resource);
        }
        if *entry == EntryPoint::Terminate && self.sabotage.terminate_ignored {
            return self.report_stray_after(call, 2, Status::Terminated);
        }
        if *entry == EntryPoint::Online && self.sabotage.online_too_soon {
            self.report_stray_after(call, 1, Status::Online);
        }

        if self.external.resources.contains(&resource) {
            let entry = entry.clone();
            self.call_external(HostedCall {
                node,
                resource,
                monitor,
                generation,
                entry,
                arguments,
            });
        } else {
            self.request_call(call, monitor, entry);
        }
    }

    /// The machine that executes a call: the caller, unless a sabotage misroutes it.
    fn executing_node(&self, caller: NodeId, resource: Guid, entry: &EntryPoint) -> NodeId {
        if !self.sabotage.calls_misrouted || *entry != EntryPoint::Online {
            return caller;
        }
        let possible = self
            .state_of(caller)
            .and_then(|s| s.resources.get(&resource)?.config.possible_owners.clone());
        let Some(possible) = possible else { return caller };

        let wrong_owners = || self.machines.values().filter(|m| !possible.contains(&m.id));
        let with_instance = wrong_owners().find(|m| m.instances.contains_key(&resource));
        with_instance.or_else(|| wrong_owners().next()).map_or(caller, |m| m.id)
    }
}

/// Sabotage: changes the entries' timestamps, so that one node's log differs from the others.
fn alter_entries(write: &mut Write) {
    let Write::Entries(entries) = write else { return };
    for entry in entries {
        let EntryBody::Data(bytes) = &mut entry.body else { continue };
        if let Ok(mut batch) = LogBatch::from_bytes(bytes) {
            batch.at = batch.at + Millis(1);
            *bytes = batch.to_bytes().into();
        }
    }
}

/// Sabotage: adds a bogus item to a snapshot, so that one node's state differs from the others.
fn alter_snapshot(message: &mut PeerMessage) {
    for body in &mut message.bodies {
        let PeerBody::Raft(raft) = body else { continue };
        let Some(snapshot) = &mut raft.snapshot else { continue };
        if let Ok(mut state) = ClusterState::from_bytes(&snapshot.data) {
            state.done_below.insert((NodeId(0), 0), 1);
            snapshot.data = state.to_bytes().into();
        }
    }
}
