//! A custom witness: the world passes its entry points to a [`Testbed`], which runs the type's
//! code.
//!
//! The type decides who hosts the witness. The witness's store is kept beside its device.
//! Offline and Terminate are reported without waiting for the code.
//!
//! The *algorithm* is the type's arbitration code, and the *testbed* runs that code for every node
//! in virtual time.

use clusreg::VecSet;
use wolfden_api::call::{Cause, EntryPoint, Status};
use wolfden_api::codes::win32::ERROR_SUCCESS;
use wolfden_api::simulation::Entry;
use wolfden_api::{Guid, Level, Millis, NodeId, Time};
use wolfden_engine::state::ClusterState;
use wolfden_engine::{ArbitrationStep, Component, Event, Notice, Subject};

use super::World;
use super::events::SimEvent;
use crate::arbitration::testbed::{Detail, Notification, Testbed};
use crate::arbitration::{self, Action, Algorithm, LogLine};
use crate::fault::Poll;

/// The world's one custom witness.
pub(super) struct CustomWitness {
    testbed: Testbed,
    name: String,
    resource: Guid,
    /// The world time at which the testbed's time is 0.
    origin: Time,
    /// When the next poll is scheduled.
    poll_at: Option<Time>,
    /// The nodes whose service has called Arbitrate, and not yet Release.
    arbitrated: VecSet<NodeId>,
    /// The nodes whose service is frozen because their machine is paused.
    paused: VecSet<NodeId>,
}

impl World {
    /// Lets an algorithm run a resource that no node has opened yet.
    pub(crate) fn add_custom_witness(
        &mut self,
        name: &str,
        resource: Guid,
        algorithm: Algorithm,
        time_max: Option<Millis>,
    ) {
        self.custom_witness = Some(Box::new(CustomWitness {
            testbed: Testbed::new(algorithm, time_max.map(|limit| limit.0), Detail::Log),
            name: name.to_owned(),
            resource,
            origin: self.now,
            poll_at: None,
            arbitrated: VecSet::new(),
            paused: VecSet::new(),
        }));
        self.poll_custom_witness();
    }

    /// In a copy of a cluster, lets an algorithm run the quorum resource. Call this before any node
    /// starts.
    pub(super) fn copy_custom_witness(
        &mut self,
        state: &ClusterState,
        algorithm: Option<&Algorithm>,
    ) {
        if let Some((resource, algorithm)) = state.quorum_resource().zip(algorithm) {
            self.add_custom_witness(&resource.config.name, resource.id, algorithm.clone(), None);
        }
    }

    /// Whether the witness runs the code of a library.
    #[must_use]
    pub fn has_custom_witness(&self) -> bool {
        self.custom_witness.is_some()
    }

    pub(super) fn is_custom_witness(&self, resource: Guid) -> bool {
        self.custom_witness.as_ref().is_some_and(|witness| witness.resource == resource)
    }

    /// The invariants that the custom witness has broken, or why it cannot run.
    pub(crate) fn custom_witness_result(
        &self,
    ) -> Result<&[arbitration::Violation], &arbitration::Error> {
        let Some(witness) = &self.custom_witness else { return Ok(&[]) };
        match &witness.testbed.error {
            Some(error) => Err(error),
            None => Ok(witness.testbed.outcome.violations.as_slice()),
        }
    }

    pub(crate) fn apply_to_custom_witness(&mut self, node: NodeId, action: Action) {
        self.poll_custom_witness();
        if let Some(witness) = &mut self.custom_witness {
            witness.testbed.apply(node.0, action);
        }
    }

    /// Passes a call to the testbed. Returns false, and does nothing, if the resource is not the
    /// custom witness.
    pub(super) fn call_custom_witness(
        &mut self,
        node: NodeId,
        resource: Guid,
        generation: u64,
        entry: &EntryPoint,
    ) -> bool {
        let Some(witness) =
            self.custom_witness.as_mut().filter(|witness| witness.resource == resource)
        else {
            return false;
        };

        witness.testbed.run_until(self.now.since(witness.origin).0);
        let entry = match entry {
            EntryPoint::Open(_) => {
                witness.testbed.open(
                    node.0,
                    self.machines.get(&node).map_or("", |machine| machine.name.as_str()),
                );
                witness.arbitrated.remove(&node);
                return true;
            }
            EntryPoint::Arbitrate => {
                let engine = self.machines.get(&node).and_then(|machine| machine.engine.as_ref());
                if let Some(engine) = engine {
                    witness.testbed.limit = engine.state().arbitration_limit();
                }
                witness.arbitrated.insert(node);
                Entry::Arbitrate
            }
            EntryPoint::Release => {
                witness.arbitrated.remove(&node);
                Entry::Release
            }
            EntryPoint::Online => Entry::Online,
            EntryPoint::Offline => Entry::Offline,
            EntryPoint::Terminate => Entry::Terminate,
            EntryPoint::Close
            | EntryPoint::Configure(_)
            | EntryPoint::Cancel
            | EntryPoint::CheckDrain => return true,
        };
        witness.testbed.call(node.0, entry, generation);
        true
    }

    /// Starts a health check, whose result arrives as a notification.
    pub(super) fn check_custom_witness(&mut self, node: NodeId, check: Poll) {
        let Some(witness) = self.custom_witness.as_mut() else { return };
        let entry = match check {
            Poll::LooksAlive => Entry::LooksAlive,
            Poll::IsAlive => Entry::IsAlive,
        };
        witness.testbed.run_until(self.now.since(witness.origin).0);
        witness.testbed.poll_health(node.0, entry);
    }

    /// The lease of a frozen service is over: its monitor terminates the resource, and reports the
    /// device as lost.
    pub(super) fn abandon_custom_witness(&mut self, node: NodeId) {
        let Some(witness) = self.custom_witness.as_mut() else { return };
        let resource = witness.resource;
        witness.testbed.run_until(self.now.since(witness.origin).0);
        if witness.arbitrated.remove(&node) {
            // Ticket 0 keeps the results of these calls from being reported to the service.
            witness.testbed.call(node.0, Entry::Release, 0);
            witness.testbed.call(node.0, Entry::Terminate, 0);
            self.deliver_hosted_event(node, Event::QuorumResourceLost { resource });
        }
    }

    /// Synchronizes the testbed with the world. Passes in the world's time and faults, and collects
    /// the algorithm's log lines, results and pauses.
    pub(crate) fn poll_custom_witness(&mut self) {
        let Some(mut witness) = self.custom_witness.take() else { return };
        witness.testbed.run_until(self.now.since(witness.origin).0);
        self.update_testbed(&mut witness);

        witness.testbed.outcome.calls.clear();
        for line in std::mem::take(&mut witness.testbed.outcome.log) {
            self.log_custom_witness(&witness, line);
        }
        for (node, notification) in std::mem::take(&mut witness.testbed.notifications) {
            self.notify_service(NodeId(node), witness.resource, notification);
        }

        if let Some(at) =
            witness.testbed.next_at().map(|at| Time(witness.origin.0.saturating_add(at)))
            && witness.poll_at.is_none_or(|scheduled| at < scheduled || scheduled <= self.now)
        {
            witness.poll_at = Some(at);
            self.schedule(at, SimEvent::PollHost);
        }

        let is_paused = |id: &NodeId| witness.testbed.is_paused(id.0);
        let paused: VecSet<NodeId> = self.machines.keys().copied().filter(is_paused).collect();
        let before = std::mem::replace(&mut witness.paused, paused.clone());
        self.custom_witness = Some(witness);
        for id in paused.iter().filter(|id| !before.contains(*id)) {
            self.freeze_service(*id);
        }
        for id in before.iter().filter(|id| !paused.contains(*id)) {
            self.thaw(*id);
        }
    }

    /// Kills the testbed's instances whose service or resource is gone, and updates each node's
    /// path to the device.
    fn update_testbed(&mut self, witness: &mut CustomWitness) {
        let open = witness.testbed.open_nodes();
        for node in open.iter().copied().map(NodeId) {
            let machine = self.machines.get(&node).filter(|machine| machine.engine.is_some());
            if machine.is_none_or(|machine| !machine.instances.contains_key(&witness.resource)) {
                witness.testbed.apply(node.0, Action::Kill);
            }
        }

        for node in self.machines.keys().copied().collect::<Vec<_>>() {
            let resource = witness.resource;
            let distance = self.random_device_delay(node, resource);
            witness.testbed.set_path(node.0, !self.can_reach_device(node, resource), distance.0);
        }
    }

    /// Emits a line of the testbed's log as a notice. Device calls are logged at debug level,
    /// because the holder never stops defending the device and its calls would otherwise keep the
    /// cluster from settling.
    fn log_custom_witness(&mut self, witness: &CustomWitness, line: LogLine) {
        let node = NodeId(line.node);
        let Some(machine) = self.machines.get(&node) else { return };
        let level = if line.kind.is_device_call() { Level::Debug } else { Level::Information };
        let text = format!("{}: {} {}", witness.name, machine.name, line.text);
        let notice = Notice::new(machine.clock(self.now), level, Component::Res, text);
        let subject = Some(Subject::Resource(witness.name.clone()));
        let notice = Notice { subject, step: Some(ArbitrationStep::Said), ..notice };
        self.emit_notice(node, notice.into());
    }

    /// Passes a notification from the testbed to the node's Cluster service, as a status report or
    /// as the loss of the quorum resource. A call's ticket is the generation that
    /// `call_custom_witness` passed in.
    fn notify_service(&mut self, node: NodeId, resource: Guid, notification: Notification) {
        let (generation, status) = match notification {
            // Ticket 0 marks a call that no service is waiting for.
            Notification::Returned { ticket: 0, .. }
            | Notification::Returned { entry: Entry::Offline | Entry::Terminate, .. } => return,
            Notification::Returned { entry: Entry::IsAlive | Entry::LooksAlive, code, .. } => {
                self.on_checked(node, resource, Poll::IsAlive, code == ERROR_SUCCESS);
                return;
            }
            Notification::Returned { entry: Entry::Arbitrate, ticket, code } => {
                (ticket, Status::arbitrated(code))
            }
            Notification::Returned { entry: Entry::Release, ticket, code } => {
                (ticket, Status::Released { code })
            }
            Notification::Returned { entry: Entry::Online, ticket, code: ERROR_SUCCESS } => {
                (ticket, Status::Online)
            }
            Notification::Returned { entry: Entry::Online, ticket, code } => {
                let message = "the log of the witness says why".to_owned();
                (
                    ticket,
                    Status::Failed(Cause::CallFailed { call: "Online".to_owned(), code, message }),
                )
            }
            Notification::QuorumLost => {
                self.deliver_hosted_event(node, Event::QuorumResourceLost { resource });
                return;
            }
            Notification::ResourceFailed => {
                let Some(record) =
                    self.state_of(node).and_then(|state| state.resources.get(&resource))
                else {
                    return;
                };
                (record.generation, Status::Failed(Cause::EventSignalled))
            }
        };
        self.report_hosted_status(node, resource, generation, status);
    }
}
