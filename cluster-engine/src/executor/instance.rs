//! One instance, and the calls to it.

use std::sync::Arc;

use super::Open;
use crate::call::{EntryPoint, MonitorKey, OpenSpec, Status};
use crate::event::Effect;
use crate::state::{Command, Resource, ResourceState};
use crate::{Guid, Time};

/// What is known of one instance.
#[derive(Clone, Debug)]
pub(super) struct Instance {
    pub(super) monitor: MonitorKey,
    pub(super) spec: Arc<OpenSpec>,
    pub(super) open: Open,
    /// Something is to be done once it is open. On most nodes an instance is only opened.
    pub(super) is_awaited: bool,
    /// The call that the last attempt to open was for, if it was for one.
    pub(super) opened_for: Option<u64>,
    /// The generation of the last call issued for the state.
    pub(super) generation: u64,
    /// Something of it may be running.
    pub(super) is_active: bool,
    /// Terminate was issued by this node's own decision and has not returned.
    pub(super) is_ending: bool,
    /// Since when it should have ended for want of a lease.
    pub(super) overdue_since: Option<Time>,
    /// The last arbitration round that Arbitrate was called for.
    pub(super) round: u64,
    /// The last call that Cancel was called for.
    pub(super) cancelled: u64,
    /// The last drain that it was asked about, and whether it has yet to answer.
    pub(super) drain: (u64, bool),
    /// It is pending, and nobody was told so far.
    pub(super) pending: Option<Box<Command>>,
}

impl Instance {
    /// An instance whose Open has just been called.
    pub(super) fn opening(monitor: MonitorKey, spec: Arc<OpenSpec>) -> Instance {
        Instance {
            monitor,
            spec,
            open: Open::Opening,
            is_awaited: false,
            opened_for: None,
            generation: 0,
            is_active: false,
            is_ending: false,
            overdue_since: None,
            round: 0,
            cancelled: 0,
            drain: (0, false),
            pending: None,
        }
    }

    /// Handles a new call for an open instance of which nothing runs. Returns the report if the call needs no monitor.
    pub(super) fn call_idle(
        &mut self,
        resource: &Resource,
        has_providers: bool,
        out: &mut Vec<Effect>,
    ) -> Option<Command> {
        let status = match resource.state {
            // A provider has ended here, and the state does not know yet: it will decide anew when it does.
            ResourceState::OnlineCallIssued | ResourceState::OnlinePending if !has_providers => return None,
            ResourceState::OnlineCallIssued | ResourceState::OnlinePending => {
                self.is_active = true;
                out.push(self.call(resource.id, resource.generation, EntryPoint::Online));
                None
            }
            ResourceState::OfflineCallIssued | ResourceState::OfflinePending => Some(Status::Offline),
            ResourceState::Terminating => Some(Status::Terminated),
            ResourceState::Offline
            | ResourceState::WaitingToComeOnline
            | ResourceState::Online
            | ResourceState::WaitingToGoOffline
            | ResourceState::DelayRestartingResource
            | ResourceState::Failed => return None,
        };
        self.generation = resource.generation;
        status.map(|status| super::report(resource.id, resource.generation, status))
    }

    pub(super) fn call(&self, id: Guid, generation: u64, entry: EntryPoint) -> Effect {
        Effect::Call { resource: id, monitor: self.monitor, generation, entry }
    }

    /// Terminates it, once.
    pub(super) fn end(&mut self, id: Guid, out: &mut Vec<Effect>) {
        if self.is_active && !self.is_ending {
            self.is_ending = true;
            let generation = self.generation;
            out.push(self.call(id, generation, EntryPoint::Terminate));
        }
    }

    /// A new call for an instance of which something may be running.
    pub(super) fn call_active(&mut self, resource: &Resource, out: &mut Vec<Effect>) {
        match resource.state {
            ResourceState::OfflineCallIssued | ResourceState::OfflinePending if !self.is_ending => {
                self.generation = resource.generation;
                out.push(self.call(resource.id, resource.generation, EntryPoint::Offline));
            }
            ResourceState::Terminating => {
                // Also when this node is ending it already: the answer then belongs to the state's call.
                self.generation = resource.generation;
                self.is_ending = false;
                out.push(self.call(resource.id, resource.generation, EntryPoint::Terminate));
            }
            // An Online for what still runs from before: that has to end first.
            ResourceState::OnlineCallIssued | ResourceState::OnlinePending => self.end(resource.id, out),
            ResourceState::OfflineCallIssued
            | ResourceState::OfflinePending
            | ResourceState::Offline
            | ResourceState::WaitingToComeOnline
            | ResourceState::Online
            | ResourceState::WaitingToGoOffline
            | ResourceState::DelayRestartingResource
            | ResourceState::Failed => {}
        }
    }
}
