//! A witness of an author's own type: the world passes its entry points to a [`Testbed`], which runs the type's code.
//!
//! The type decides who hosts the witness. The witness's store is kept beside its device, as that of a disk. LooksAlive
//! and IsAlive are not called, and Offline and Terminate are reported without waiting for the code.

use clusreg::VecSet;
use cluster_api::call::{Cause, EntryPoint, Status};
use cluster_api::codes::win32::ERROR_SUCCESS;
use cluster_api::simulation::Entry;
use cluster_api::{Guid, Level, Millis, NodeId, Time};
use cluster_engine::{ArbitrationStep, Component, Event, Notice, Subject};

use super::World;
use super::events::SimEvent;
use crate::arbitration::testbed::{Notification, Testbed};
use crate::arbitration::{self, Action, Algorithm, LogLine};

/// The world's one witness of an own type.
pub(super) struct OwnWitness {
    testbed: Testbed,
    name: String,
    /// `None`: the cluster does not know it. It is open wherever a service runs, and only the script arbitrates.
    resource: Option<Guid>,
    /// The world time at which the testbed's time is 0.
    origin: Time,
    /// When the world will come by next.
    poll_at: Option<Time>,
    /// The nodes whose service has called Arbitrate, and not yet Release.
    arbitrated: VecSet<NodeId>,
    /// The nodes whose service is frozen because their machine is paused.
    paused: VecSet<NodeId>,
}

impl World {
    /// Lets an algorithm run a resource that is yet to be created, or none.
    pub(crate) fn add_own_witness(
        &mut self,
        name: &str,
        resource: Option<Guid>,
        algorithm: Algorithm,
        time_max: Millis,
    ) {
        self.own_witness = Some(Box::new(OwnWitness {
            testbed: Testbed::new(algorithm, time_max.0, false),
            name: name.to_owned(),
            resource,
            origin: self.now,
            poll_at: None,
            arbitrated: VecSet::new(),
            paused: VecSet::new(),
        }));
        self.poll_own_witness();
    }

    /// Whether the witness is of an author's own type.
    #[must_use]
    pub fn has_own_witness(&self) -> bool {
        self.own_witness.is_some()
    }

    /// The invariants that the own witness has broken, or why it cannot run.
    pub(crate) fn own_witness_result(&self) -> Result<&[arbitration::Violation], &arbitration::Error> {
        let Some(witness) = &self.own_witness else { return Ok(&[]) };
        witness.testbed.error.as_ref().map_or(Ok(witness.testbed.outcome.violations.as_slice()), Err)
    }

    pub(crate) fn apply_to_own_witness(&mut self, node: NodeId, action: Action) {
        self.poll_own_witness();
        self.own_witness.iter_mut().for_each(|witness| witness.testbed.apply(node.0, action));
    }

    /// Passes an entry point on, if the resource is the own witness. Returns whether it is.
    pub(super) fn call_own_witness(
        &mut self,
        node: NodeId,
        resource: Guid,
        generation: u64,
        entry: &EntryPoint,
    ) -> bool {
        let Some(witness) = self.own_witness.as_mut().filter(|witness| witness.resource == Some(resource)) else {
            return false;
        };
        witness.testbed.run_until(self.now.since(witness.origin).0);
        let entry = match entry {
            EntryPoint::Open(_) => {
                witness.testbed.open(node.0, self.machines.get(&node).map_or("", |machine| machine.name.as_str()));
                witness.arbitrated.remove(&node);
                return true;
            }
            EntryPoint::Arbitrate => {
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
            EntryPoint::Close | EntryPoint::Configure(_) | EntryPoint::Cancel | EntryPoint::CheckDrain => return true,
        };
        witness.testbed.call(node.0, entry, generation);
        true
    }

    /// The lease of a frozen service is over: its monitor terminates the resource, and reports the device as lost.
    pub(super) fn abandon_own_witness(&mut self, node: NodeId) {
        let Some(witness) = self.own_witness.as_mut() else { return };
        let Some(resource) = witness.resource else { return };
        witness.testbed.run_until(self.now.since(witness.origin).0);
        if witness.arbitrated.remove(&node) {
            witness.testbed.call(node.0, Entry::Release, 0);
            witness.testbed.call(node.0, Entry::Terminate, 0);
            self.deliver_hosted_event(node, Event::QuorumResourceLost { resource });
        }
    }

    /// Brings the testbed up to the world's time and faults, and the world up to what the type has done.
    pub(crate) fn poll_own_witness(&mut self) {
        let Some(mut witness) = self.own_witness.take() else { return };
        witness.testbed.run_until(self.now.since(witness.origin).0);
        self.update_testbed(&mut witness);
        witness.testbed.outcome.calls.clear();
        for line in std::mem::take(&mut witness.testbed.outcome.log) {
            self.log_own_witness(&witness, line);
        }
        for (node, notification) in std::mem::take(&mut witness.testbed.notifications) {
            witness.resource.into_iter().for_each(|resource| self.notify_service(NodeId(node), resource, notification));
        }
        if let Some(at) = witness.testbed.next_at().map(|at| Time(witness.origin.0.saturating_add(at)))
            && witness.poll_at.is_none_or(|scheduled| at < scheduled || scheduled <= self.now)
        {
            witness.poll_at = Some(at);
            self.schedule(at, SimEvent::PollHost);
        }
        let is_paused = |id: &NodeId| witness.resource.is_some() && witness.testbed.is_paused(id.0);
        let paused: VecSet<NodeId> = self.machines.keys().copied().filter(is_paused).collect();
        let before = std::mem::replace(&mut witness.paused, paused.clone());
        self.own_witness = Some(witness);
        paused.iter().filter(|id| !before.contains(*id)).for_each(|id| self.freeze_service(*id));
        before.iter().filter(|id| !paused.contains(*id)).for_each(|id| self.thaw(*id));
    }

    /// An instance ends with its service, as in a power failure.
    fn update_testbed(&mut self, witness: &mut OwnWitness) {
        let open = witness.testbed.open_nodes();
        for node in open.iter().copied().map(NodeId) {
            let machine = self.machines.get(&node).filter(|machine| machine.engine.is_some());
            if machine.is_none_or(|machine| witness.resource.is_some_and(|id| !machine.instances.contains_key(&id))) {
                witness.testbed.apply(node.0, Action::Kill);
            }
        }
        for node in self.machines.keys().copied().collect::<Vec<_>>() {
            let Some(resource) = witness.resource else {
                let machine = &self.machines[&node];
                if machine.engine.is_some() && !open.contains(&node.0) && witness.testbed.error.is_none() {
                    witness.testbed.open(node.0, &machine.name);
                }
                witness.testbed.set_path(node.0, self.storage_cuts.contains(&node), 0);
                continue;
            };
            let distance = self.draw_device_delay(node, resource);
            witness.testbed.set_path(node.0, !self.can_reach_device(node, resource), distance.0);
        }
    }

    /// A defence never ends, so its device calls would keep a cluster from settling. They are logged only by hand.
    fn log_own_witness(&mut self, witness: &OwnWitness, line: LogLine) {
        let node = NodeId(line.node);
        let Some(machine) = self.machines.get(&node) else { return };
        let level =
            if line.kind.is_device_call() && witness.resource.is_some() { Level::Debug } else { Level::Information };
        let text = format!("{}: {} {}", witness.name, machine.name, line.text);
        let notice = Notice::new(machine.clock(self.now), level, Component::Res, text);
        let subject = Some(Subject::Resource(witness.name.clone()));
        let notice = Notice { subject, step: Some(ArbitrationStep::Said), ..notice };
        self.emit_notice(node, notice.into());
    }

    fn notify_service(&mut self, node: NodeId, resource: Guid, notification: Notification) {
        let (generation, status) = match notification {
            Notification::Returned { ticket: 0, .. }
            | Notification::Returned { entry: Entry::Offline | Entry::Terminate, .. } => return,
            Notification::Returned { entry: Entry::Arbitrate, ticket, code } => (ticket, Status::Arbitrated { code }),
            Notification::Returned { entry: Entry::Release, ticket, code } => (ticket, Status::Released { code }),
            Notification::Returned { entry: Entry::Online, ticket, code: ERROR_SUCCESS } => (ticket, Status::Online),
            Notification::Returned { entry: Entry::Online, ticket, code } => {
                let message = "the log of the witness says why".to_owned();
                (ticket, Status::Failed(Cause::CallFailed { call: "Online".to_owned(), code, message }))
            }
            Notification::QuorumLost => return self.deliver_hosted_event(node, Event::QuorumResourceLost { resource }),
            Notification::ResourceFailed => {
                let Some(record) = self.state_of(node).and_then(|state| state.resources.get(&resource)) else { return };
                (record.generation, Status::Failed(Cause::EventSignalled))
            }
        };
        self.report_hosted_status(node, resource, generation, status);
    }
}
