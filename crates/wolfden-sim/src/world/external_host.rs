//! Resources that are not simulated: their calls go to an external host, which reports each
//! outcome.
//!
//! The world tracks where they run like any other resource, so every invariant covers them too.

use clusreg::VecSet;
use wolfden_api::call::{Arguments, EntryPoint, MonitorKey, Status};
use wolfden_api::{Guid, Millis, NodeId, Time};
use wolfden_engine::Event;

use super::World;
use super::events::SimEvent;
use super::monitor::Call;
use crate::machine::Instance;

/// Runs resources outside the simulator.
pub trait ExternalHost {
    /// Called after every event. Executes [`World::take_hosted_calls`], reports with
    /// [`World::report_hosted_status`], and returns the deadline for its next call.
    fn poll(&mut self, world: &mut World) -> Option<Time>;
}

/// An entry point that an engine calls.
#[derive(Clone, Debug, PartialEq)]
pub struct HostedCall {
    pub node: NodeId,
    pub resource: Guid,
    pub monitor: MonitorKey,
    /// The generation of the call.
    pub generation: u64,
    pub entry: EntryPoint,
    pub arguments: Arguments,
}

/// The externally hosted resources, and their host.
#[derive(Default)]
pub(super) struct ExternalResources {
    pub(super) resources: VecSet<Guid>,
    /// The calls that the host has not taken yet.
    pub(super) calls: Vec<HostedCall>,
    host: Option<Box<dyn ExternalHost>>,
    /// When the host's next poll is scheduled.
    deadline: Option<Time>,
}

impl World {
    /// The resources whose calls go to the external host.
    #[must_use]
    pub fn hosted(&self) -> &VecSet<Guid> {
        &self.external.resources
    }

    /// Hands a resource to the external host, or back to the simulator.
    pub fn set_hosted(&mut self, resource: Guid, is_hosted: bool) {
        if is_hosted {
            self.external.resources.insert(resource);
        } else {
            self.external.resources.remove(&resource);
        }
    }

    /// Sets the external host of [`World::hosted`].
    pub fn set_host(&mut self, host: Box<dyn ExternalHost>) {
        self.external.host = Some(host);
    }

    #[must_use]
    pub fn has_host(&self) -> bool {
        self.external.host.is_some()
    }

    /// Takes the calls that were made since the last time.
    pub fn take_hosted_calls(&mut self) -> Vec<HostedCall> {
        std::mem::take(&mut self.external.calls)
    }

    /// Reports a hosted resource's call result or spontaneous state change.
    pub fn report_hosted_status(
        &mut self,
        node: NodeId,
        resource: Guid,
        generation: u64,
        status: Status,
    ) {
        self.schedule_report(Call { node, resource, generation }, Millis(0), status, false);
    }

    /// Queues a call for the external host, and keeps track of where its resource runs.
    pub(super) fn call_external(&mut self, call: HostedCall) {
        let Some(machine) = self.machines.get_mut(&call.node) else { return };
        match &call.entry {
            EntryPoint::Open(spec) => {
                let instance = Instance::new(call.monitor, call.generation, spec);
                machine.instances.insert(call.resource, Box::new(instance));
            }
            EntryPoint::Close => drop(machine.instances.remove(&call.resource)),
            entry => {
                if *entry == EntryPoint::Online {
                    machine.unreported_failures.remove(&call.resource);
                }
                if let Some(instance) = machine.instances.get_mut(&call.resource) {
                    instance.on_entered(entry, call.generation);
                }
            }
        }
        self.external.calls.push(call);
    }

    /// Notifies the node's service that a hosted resource exceeded DeadlockTimeout or lost its
    /// quorum device.
    pub fn deliver_hosted_event(&mut self, node: NodeId, event: Event) {
        let Some(incarnation) = self.machines.get(&node).map(|m| m.incarnation) else { return };
        self.schedule(self.now, SimEvent::Deliver { node, incarnation, event: Box::new(event) });
    }

    /// Polls the external host and schedules its next deadline.
    pub(super) fn poll_host(&mut self) {
        let Some(mut host) = self.external.host.take() else { return };
        let deadline = host.poll(self);
        self.external.host = Some(host);

        let Some(at) = deadline.map(|at| at.max(self.now)) else { return };
        if self.external.deadline.is_none_or(|scheduled| at < scheduled || scheduled <= self.now) {
            self.external.deadline = Some(at);
            self.schedule(at, SimEvent::PollHost);
        }
    }
}
