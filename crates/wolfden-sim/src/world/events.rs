//! World events and their handling: messages arrive, writes become durable, monitors report.
//!
//! An *incarnation* is one run of a node's Cluster service. *Orphans* are resources whose service
//! is gone or frozen. A *sabotage* breaks a rule on purpose, to test the invariants.

use clusreg::VecMap;
use wolfden_api::call::{MonitorKey, Status};
use wolfden_api::{Guid, Millis, NodeId, Time};
use wolfden_engine::{Engine, Event, PeerMessage};

use super::World;
use super::monitor::StatusReport;
use crate::machine::Machine;

/// A scheduled event.
#[derive(Clone, Debug)]
pub(super) enum SimEvent {
    Message {
        from: NodeId,
        to: NodeId,
        message: PeerMessage,
    },
    /// The node's write batches up to number `n` reach its disk.
    Durable {
        node: NodeId,
        incarnation: u64,
        n: u64,
    },
    Report {
        node: NodeId,
        incarnation: u64,
        report: StatusReport,
    },
    /// Consecutive Open reports, each a resource and a generation, batched because a starting node
    /// opens every resource.
    Opened {
        node: NodeId,
        incarnation: u64,
        calls: Vec<(Guid, u64)>,
    },
    Wake {
        node: NodeId,
        incarnation: u64,
    },
    /// A health check or a timeout of a resource's monitor may be due.
    MonitorTimer {
        node: NodeId,
        resource: Guid,
    },
    /// A monitor has exited.
    MonitorGone {
        node: NodeId,
        incarnation: u64,
        monitor: MonitorKey,
        loss: Box<Event>,
    },
    /// A monitor may have reached its fence deadline.
    Watchdog {
        node: NodeId,
    },
    /// Monitors without a service stop their resources.
    CheckOrphans {
        node: NodeId,
        incarnation: u64,
    },
    /// An event for the engine; a frozen service gets it when it is thawed.
    Deliver {
        node: NodeId,
        incarnation: u64,
        event: Box<Event>,
    },
    /// A monitor polls the reservation of a quorum device or, with `pending_write` (expected
    /// serial, start time), takes it.
    Arbitration {
        node: NodeId,
        incarnation: u64,
        resource: Guid,
        attempt: u64,
        pending_write: Option<(u64, u64)>,
    },
    /// A monitor defends a quorum device; with `write_started`, the write begun at that time
    /// reaches the device.
    Defend {
        node: NodeId,
        incarnation: u64,
        resource: Guid,
        tenure: u64,
        write_started: Option<u64>,
    },
    /// An operation on the witness's store completes.
    Witness {
        node: NodeId,
        incarnation: u64,
        number: u64,
    },
    /// A poll reaches the quorum device.
    Poll(super::witness::DevicePoll),
    /// A service looks at the witness's device.
    WitnessProbe {
        node: NodeId,
    },
    /// A machine asks to rejoin.
    Rejoin {
        node: NodeId,
        attempt: u64,
    },
    /// A service starts.
    Start {
        node: NodeId,
    },
    /// Does nothing itself; the external host and a custom witness are polled after every event.
    PollHost,
}

/// The retry interval for events that a frozen service cannot receive.
pub(super) const FROZEN_RETRY_INTERVAL: Millis = Millis(20);

impl World {
    pub(super) fn schedule(&mut self, at: Time, sim_event: SimEvent) {
        self.queue.push(at, sim_event);
    }

    /// Handles an event that is due, or drops it if it is meant for an earlier incarnation. A
    /// frozen service misses peer messages and wake-ups, whereas reports and completed writes are
    /// retried until the service is thawed.
    pub(super) fn handle_event(&mut self, sim_event: SimEvent) {
        match sim_event {
            SimEvent::MonitorTimer { node, .. }
            | SimEvent::Arbitration { node, .. }
            | SimEvent::Defend { node, .. }
                if self.machines.get(&node).is_some_and(|machine| machine.is_suspended) =>
            {
                self.schedule(self.now + FROZEN_RETRY_INTERVAL, sim_event);
            }
            SimEvent::Message { from, to, message } => {
                // Real nodes learn of another lineage in a handshake, which needs both directions.
                let needs_handshake =
                    self.machines.get(&to).is_some_and(|m| m.lineage != message.lineage);
                let arrives = self.can_deliver(from, to, message.network)
                    && (!needs_handshake || self.is_connected(from, to));
                if arrives && self.is_responsive(to) {
                    self.record_heartbeat(from, to, &message);
                    self.step(to, Event::Peer { from, message });
                }
            }
            SimEvent::Durable { node, incarnation, n } => {
                let Some(machine) =
                    self.machines.get_mut(&node).filter(|m| m.incarnation == incarnation)
                else {
                    return;
                };
                if machine.engine.is_none()
                    || machine.pending_writes.front().is_none_or(|(first, _, _)| *first > n)
                {
                    return;
                }

                if machine.frozen {
                    // The write stays pending until the service is thawed.
                    self.schedule(
                        self.now + FROZEN_RETRY_INTERVAL,
                        SimEvent::Durable { node, incarnation, n },
                    );
                    return;
                }
                self.on_durable(node, n);
            }
            SimEvent::Report { node, incarnation, report } => {
                let Some(machine) =
                    self.machines.get(&node).filter(|m| m.incarnation == incarnation)
                else {
                    return;
                };
                if machine.engine.is_none() {
                    return;
                }
                if machine.frozen {
                    self.schedule(
                        self.now + FROZEN_RETRY_INTERVAL,
                        SimEvent::Report { node, incarnation, report },
                    );
                    return;
                }

                self.on_report(node, report);
            }
            SimEvent::Opened { node, incarnation, calls } => {
                let Some(machine) =
                    self.machines.get(&node).filter(|m| m.incarnation == incarnation)
                else {
                    return;
                };
                if machine.frozen {
                    self.schedule(
                        self.now + FROZEN_RETRY_INTERVAL,
                        SimEvent::Opened { node, incarnation, calls },
                    );
                    return;
                }

                let open = calls
                    .into_iter()
                    .filter(|(resource, _)| machine.instances.contains_key(resource));
                let events = open.map(|(resource, generation)| Event::Resource {
                    resource,
                    generation,
                    status: Status::Opened,
                });
                self.step(node, Event::Batch(events.collect()));
            }
            SimEvent::Wake { node, incarnation } => {
                let is_due = self.wakeups.get(&node).is_some_and(|at| *at <= self.now);
                if self.sabotage.timers_lost && self.storm.is_setup_done {
                    return;
                }
                if is_due
                    && self
                        .machines
                        .get(&node)
                        .is_some_and(|m| m.incarnation == incarnation && m.is_responsive())
                {
                    self.wakeups.remove(&node);
                    self.step(node, Event::Tick);
                }
            }
            SimEvent::MonitorTimer { node, resource } => self.on_monitor_timer(node, resource),
            SimEvent::MonitorGone { node, incarnation, monitor, loss } => {
                let Some(machine) =
                    self.machines.get(&node).filter(|m| m.incarnation == incarnation)
                else {
                    return;
                };
                if machine.frozen {
                    let sim_event = SimEvent::MonitorGone { node, incarnation, monitor, loss };
                    self.schedule(self.now + FROZEN_RETRY_INTERVAL, sim_event);
                } else {
                    self.clear_reported_losses(node, monitor);
                    self.step(node, *loss);
                }
            }
            SimEvent::Watchdog { node } => self.run_watchdog(node),
            SimEvent::CheckOrphans { node, incarnation } => self.check_orphans(node, incarnation),
            SimEvent::Deliver { node, incarnation, event } => {
                let Some(machine) =
                    self.machines.get(&node).filter(|m| m.incarnation == incarnation)
                else {
                    return;
                };
                if machine.frozen {
                    self.schedule(
                        self.now + FROZEN_RETRY_INTERVAL,
                        SimEvent::Deliver { node, incarnation, event },
                    );
                } else {
                    self.step(node, *event);
                }
            }
            SimEvent::Arbitration { node, incarnation, resource, attempt, pending_write } => {
                if self.is_current_incarnation(node, incarnation) {
                    self.step_arbitration(node, resource, attempt, pending_write);
                }
            }
            SimEvent::Defend { node, incarnation, resource, tenure, write_started } => {
                if self.is_current_incarnation(node, incarnation) {
                    self.defend(node, resource, tenure, write_started);
                }
            }
            SimEvent::Witness { node, incarnation, number } => {
                if self.is_current_incarnation(node, incarnation) {
                    self.finish_witness_task(node, number);
                }
            }
            SimEvent::Poll(poll) => self.poll_device(poll),
            SimEvent::WitnessProbe { node } => self.probe_witness(node),
            SimEvent::Rejoin { node, attempt } => self.rejoin_step(node, attempt),
            SimEvent::Start { node } => self.start(node),
            SimEvent::PollHost => {}
        }
    }

    fn is_current_incarnation(&self, node: NodeId, incarnation: u64) -> bool {
        self.machines.get(&node).is_some_and(|m| m.incarnation == incarnation)
    }

    /// Marks the resources that died with this monitor as reported to the service. The resources of
    /// another monitor that exited at the same time are reported later.
    fn clear_reported_losses(&mut self, node: NodeId, monitor: MonitorKey) {
        let Some(machine) = self.machines.get_mut(&node) else { return };
        machine.unreported_exits.retain(|(_, exited)| *exited != monitor);
        let Some(state) = machine.engine.as_ref().map(wolfden_engine::Engine::state) else {
            return;
        };
        let is_elsewhere =
            |id: &Guid| state.resources.get(id).is_some_and(|r| state.monitor_of(r) != monitor);
        machine.unreported_losses.retain(is_elsewhere);
    }

    /// Applies all pending batches up to number `n` to the store, and notifies the engine.
    fn on_durable(&mut self, node: NodeId, n: u64) {
        self.finish_writes(node, n);
        if !self.sabotage.persisted_before_durable {
            self.step(node, Event::Persisted { n });
        }
    }

    /// Applies all pending batches up to number `n` to the store.
    pub(super) fn finish_writes(&mut self, node: NodeId, n: u64) {
        let keep_previous = self.sabotage.store_rolls_back;
        let Some(machine) = self.machines.get_mut(&node) else { return };
        while machine.pending_writes.front().is_some_and(|(first, _, _)| *first <= n) {
            if let Some((_, writes, _)) = machine.pending_writes.pop_front() {
                if keep_previous {
                    machine.previous_store = Some(Box::new(machine.stored.clone()));
                }
                machine.stored.write(&writes);
            }
        }

        let hard = machine.stored.hard_state;
        machine.confirmed = (hard.term, hard.commit);
        self.record_commits(node);
    }

    /// Stops the resources of a machine whose service is gone, or frozen beyond its lease.
    fn check_orphans(&mut self, node: NodeId, incarnation: u64) {
        let now = self.now;
        self.output.running_version += 1;
        let Some(machine) = self.machines.get_mut(&node).filter(|m| m.incarnation == incarnation)
        else {
            return;
        };

        if machine.engine.is_none() {
            machine.end_resources_unless_isolated(now);
            if let Some(at) = machine.isolated_until.values().min().copied() {
                self.schedule(at, SimEvent::CheckOrphans { node, incarnation });
            }
            self.send_crash_report(node);
            return;
        }
        if !machine.frozen {
            return;
        }

        let lease = machine
            .engine
            .as_ref()
            .and_then(Engine::runs_until)
            .map_or(now, |l| machine.to_world_time(l));
        // A monitor whose lease has expired terminates its resources and stops defending. It
        // reports when the service is thawed. The lease of an isolated resource's monitor may end
        // before or after that of the node.
        let isolated: VecMap<Guid, Time> = machine.isolation_deadlines().collect();
        let expired = machine
            .instances
            .iter()
            .filter(|(id, i)| i.is_running && *isolated.get(id).unwrap_or(&lease) <= now);
        let lost: Vec<Guid> = expired.map(|(id, _)| *id).collect();

        let mut reservations = VecMap::new();
        let mut arbitrations = VecMap::new();
        if lease <= now {
            reservations = std::mem::take(&mut machine.reservations);
            arbitrations = std::mem::take(&mut machine.arbitrations);
            self.abandon_custom_witness(node);
        }
        let arbitrated: Vec<Guid> =
            reservations.iter().filter(|(_, d)| d.is_arbitrated).map(|(id, _)| *id).collect();
        for (resource, arbitration) in arbitrations {
            self.abort_arbitration(node, resource, arbitration);
        }

        if let Some(at) = isolated.values().copied().chain([lease]).filter(|end| *end > now).min() {
            self.schedule(at, SimEvent::CheckOrphans { node, incarnation });
        }

        for resource in lost {
            self.on_lease_lost(node, resource);
        }

        for resource in arbitrated {
            let event = Box::new(Event::QuorumResourceLost { resource });
            self.schedule(
                now + FROZEN_RETRY_INTERVAL,
                SimEvent::Deliver { node, incarnation, event },
            );
        }
    }

    fn is_responsive(&self, id: NodeId) -> bool {
        self.machines.get(&id).is_some_and(Machine::is_responsive)
    }
}
