//! Resources that are not simulated: their calls go to an external host, which reports each outcome.
//!
//! The world tracks where they run like any other resource, so every invariant covers them too.

use cluster_engine::call::{EntryPoint, MonitorKey, Status};
use cluster_engine::{Event, Guid, NodeId, Time};

use super::World;
use super::happenings::Happening;
use crate::machine::Report;

/// Hosts resources.
pub trait Host {
    /// Called after an event. Carries out [`World::take_hosted_calls`], reports with [`World::hosted_reports`], and
    /// returns the deadline for its next call.
    fn attend(&mut self, world: &mut World) -> Option<Time>;
}

/// An entry point that an engine calls.
#[derive(Clone, Debug, PartialEq)]
pub struct HostedCall {
    pub node: NodeId,
    pub resource: Guid,
    pub monitor: MonitorKey,
    /// Which call it is.
    pub generation: u64,
    /// What is called.
    pub entry: EntryPoint,
}

impl World {
    /// Sets the external host of [`World::hosted`].
    pub fn set_host(&mut self, host: Box<dyn Host>) {
        self.host = Some(host);
    }

    /// Takes the calls that were made since the last time.
    pub fn take_hosted_calls(&mut self) -> Vec<HostedCall> {
        std::mem::take(&mut self.hosted_calls)
    }

    /// Reports a hosted resource's call result or spontaneous state change.
    pub fn hosted_reports(&mut self, node: NodeId, resource: Guid, generation: u64, status: Status) {
        let Some(incarnation) = self.machines.get(&node).map(|m| m.incarnation) else { return };
        let report = Report { at: self.now, resource, generation, status, is_stray: false };
        self.later(self.now, Happening::Reported { node, incarnation, report });
    }

    /// Notifies the node's service that a hosted resource exceeded DeadlockTimeout or lost its quorum device.
    pub fn hosted_event(&mut self, node: NodeId, event: Event) {
        let Some(incarnation) = self.machines.get(&node).map(|m| m.incarnation) else { return };
        self.later(self.now, Happening::Heard { node, incarnation, event: Box::new(event) });
    }

    /// The host gets its turn.
    pub(super) fn attend(&mut self) {
        let Some(mut host) = self.host.take() else { return };
        let wanted = host.attend(self);
        self.host = Some(host);
        let Some(at) = wanted.map(|at| at.max(self.now)) else { return };
        if self.attends_at.is_none_or(|planned| at < planned || planned <= self.now) {
            self.attends_at = Some(at);
            self.later(at, Happening::Attend);
        }
    }
}
