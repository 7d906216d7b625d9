//! A resource's *instance* on this node, which exists from Open to Close, and the entry point calls
//! that bring the instance in line with the replicated state.

use std::sync::Arc;

use wolfden_api::call::{Arguments, Cause, EntryPoint, MonitorKey, OpenSpec, Status};
use wolfden_api::{Guid, NodeId};

use super::OpenState;
use crate::event::Effect;
use crate::outbox::Outbox;
use crate::state::policy::call_arguments::RECOVER_MONITOR_STATE;
use crate::state::policy::required_library::is_library_error;
use crate::state::{ClusterState, Command, NodeCommand, Resource, ResourceState};
use crate::{Activity, ActivityChange};

/// The local state of one resource instance.
#[derive(Clone, Debug)]
pub(super) struct Instance {
    pub(super) monitor: MonitorKey,
    pub(super) spec: Arc<OpenSpec>,
    pub(super) open: OpenState,
    /// Work is waiting for Open to finish. On most nodes an instance is only opened.
    pub(super) is_awaited: bool,
    /// The generation of the call that caused the last Open, if any.
    pub(super) opened_for: Option<u64>,
    /// The generation of the last call that the replicated state requested and this node issued.
    pub(super) generation: u64,
    /// The resource may be running.
    pub(super) is_active: bool,
    /// Terminate was issued by this node's own decision and has not returned.
    pub(super) is_terminating: bool,
    /// What the resource does while it is active. No decision depends on it.
    pub(super) phase: Activity,
    /// The activity of the last [`ActivityChange`].
    pub(super) reported: Activity,
    /// The last arbitration round that Arbitrate was called for.
    pub(super) round: u64,
    /// The generation of the last call that was cancelled.
    pub(super) cancelled: u64,
    /// The last drain round that the instance was asked about.
    pub(super) drain_round: u64,
    /// CheckDrain was called for `drain_round` and has not returned.
    pub(super) awaits_drain_answer: bool,
    /// This node has reported whether the last Open found the library.
    pub(super) has_reported_library: bool,
    /// An Online Pending or Offline Pending report that has not been proposed yet.
    pub(super) pending_report: Option<Box<Command>>,
}

/// What the state asks of an instance on this node.
#[derive(Clone, Copy)]
pub(super) struct Target<'a> {
    pub(super) state: &'a ClusterState,
    pub(super) resource: &'a Resource,
    pub(super) spec: &'a Arc<OpenSpec>,
    pub(super) monitor: MonitorKey,
    /// The resource's state requires a call on this node.
    pub(super) has_call: bool,
    /// It has a call, and each of its dependency sets has a provider that is active here.
    pub(super) has_providers: bool,
    /// It was running when its monitor ended, and has not been started here since.
    pub(super) is_recovering: bool,
    /// It arbitrates for the quorum device or defends it, and Close would give the device up.
    pub(super) must_stay_open: bool,
    /// It is the quorum resource, and Arbitrate has yet to win its device.
    pub(super) needs_arbitration: bool,
}

impl Target<'_> {
    /// The effect that calls Open.
    pub(super) fn open(&self) -> Effect {
        let mut spec = Arc::clone(self.spec);
        if self.is_recovering {
            Arc::make_mut(&mut spec).flags |= RECOVER_MONITOR_STATE;
        }

        Effect::Call {
            resource: self.resource.id,
            monitor: self.monitor,
            generation: self.resource.generation,
            entry: EntryPoint::Open(spec),
            arguments: Arguments::default(),
        }
    }
}

/// Whether the executor keeps an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Retention {
    Keep,
    Discard,
}

impl Instance {
    /// An instance whose Open has just been called.
    pub(super) fn opening(monitor: MonitorKey, spec: Arc<OpenSpec>) -> Instance {
        Instance {
            monitor,
            spec,
            open: OpenState::Opening,
            is_awaited: false,
            opened_for: None,
            generation: 0,
            is_active: false,
            is_terminating: false,
            phase: Activity::Stopped,
            reported: Activity::Stopped,
            round: 0,
            cancelled: 0,
            drain_round: 0,
            awaits_drain_answer: false,
            has_reported_library: false,
            pending_report: None,
        }
    }

    /// The change of its activity since the last call, if any.
    pub(super) fn take_change(
        &mut self,
        resource: Guid,
        failure: Option<Cause>,
    ) -> Option<ActivityChange> {
        let activity =
            if self.is_active || self.is_terminating { self.phase } else { Activity::Stopped };
        let has_changed = std::mem::replace(&mut self.reported, activity) != activity;
        has_changed.then_some(ActivityChange { resource, activity, failure })
    }

    pub(super) fn begin_stopping(&mut self) {
        if self.phase == Activity::Online {
            self.phase = Activity::Stopping;
        }
    }

    /// Why the last Open could not load the library; `None` if that was not its outcome.
    pub(super) fn library_error(&self) -> Option<&String> {
        match &self.open {
            OpenState::Failed { code, message } if is_library_error(*code) => Some(message),
            OpenState::Failed { .. }
            | OpenState::Opening
            | OpenState::Open
            | OpenState::Closing => None,
        }
    }

    /// Returns a report if the state is wrong about whether this node can load the resource's
    /// library. Each Open is reported at most once.
    pub(super) fn take_library_report(
        &mut self,
        resource: &Resource,
        node: NodeId,
    ) -> Option<Command> {
        if matches!(self.open, OpenState::Opening | OpenState::Closing) {
            return None;
        }

        let error = self.library_error().cloned();
        if resource.library_errors.get(&node) == error.as_ref() {
            // If the state forgets an error, the next Open finds it again. An error that reaches
            // the state late must be withdrawn, because a successful Open is never repeated.
            self.has_reported_library = error.is_some();
            return None;
        }

        if self.has_reported_library {
            return None;
        }
        self.has_reported_library = true;
        Some(Command::Node(NodeCommand::LibraryChecked { resource: resource.id, error }))
    }

    /// Whether the resource's monitor or spec has changed since it was opened.
    pub(super) fn is_stale(&self, monitor: MonitorKey, spec: &Arc<OpenSpec>) -> bool {
        self.monitor != monitor || self.spec != *spec
    }

    /// Whether the state has a call that was not issued to this instance yet.
    fn has_new_call(&self, target: Target<'_>) -> bool {
        target.has_call && target.resource.generation > self.generation
    }

    /// Issues the missing calls to an instance that may be running.
    pub(super) fn reconcile_running(&mut self, target: Target<'_>, out: &mut Outbox) {
        let resource = target.resource;
        if self.has_new_call(target) {
            self.call_active(target, out);
        }

        let call = self.generation;
        if resource.cancelled == call && self.cancelled < call && !self.is_terminating {
            self.cancelled = call;
            out.push(self.call(resource.id, call, EntryPoint::Cancel));
        }

        self.update_timing(target, out);
    }

    /// Passes new intervals and timeouts to an open instance, which need not be reopened for them.
    fn update_timing(&mut self, target: Target<'_>, out: &mut Outbox) {
        let Target { resource, spec, .. } = target;
        if self.spec.timing != spec.timing && self.open == OpenState::Open {
            let entry = EntryPoint::Configure(spec.timing);
            Arc::make_mut(&mut self.spec).timing = spec.timing;
            out.push(self.call(resource.id, resource.generation, entry));
        }
    }

    /// Issues the missing calls to an instance that runs nothing. One whose Open failed is
    /// discarded when its monitor or its spec has changed.
    pub(super) fn reconcile_idle(
        &mut self,
        target: Target<'_>,
        out: &mut Outbox,
        reports: &mut Vec<Command>,
    ) -> Retention {
        let Target { resource, spec, monitor, .. } = target;
        let is_new = self.has_new_call(target);

        // The library is notified of a new name (SET_NAME, reference 01.8), so the instance need
        // not be reopened.
        if self.spec.name != spec.name {
            spec.name.clone_into(&mut Arc::make_mut(&mut self.spec).name);
        }

        self.update_timing(target, out);

        let is_stale = self.is_stale(monitor, spec);
        match &self.open {
            OpenState::Opening | OpenState::Closing => {}
            OpenState::Open if is_stale && !target.must_stay_open => {
                // The monitor or the spec has changed: close the instance; it is reopened
                // afterwards.
                self.open = OpenState::Closing;
                let generation = self.generation;
                out.push(self.call(resource.id, generation, EntryPoint::Close));
            }
            OpenState::Open if is_new => reports.extend(self.call_idle(target, out)),
            OpenState::Open => {}
            // The cause of the failed Open may have been fixed, so each new call retries it once.
            OpenState::Failed { .. } if is_new && self.opened_for != Some(resource.generation) => {
                self.open = OpenState::Opening;
                self.opened_for = Some(resource.generation);
                self.monitor = monitor;
                self.spec = Arc::clone(spec);
                out.push(target.open());
            }
            OpenState::Failed { code, message } if is_new => {
                let status =
                    Status::Failed(Cause::NotOpen { code: *code, message: message.clone() });
                self.generation = resource.generation;
                reports.push(super::report(resource.id, resource.generation, status));
            }
            OpenState::Failed { .. } if is_stale => return Retention::Discard,
            OpenState::Failed { .. } => {}
        }
        Retention::Keep
    }

    /// Handles a new call for an open, inactive instance. Returns the report if the call needs no
    /// monitor.
    fn call_idle(&mut self, target: Target<'_>, out: &mut Outbox) -> Option<Command> {
        let Target { resource, has_providers, .. } = target;
        let status = match resource.state {
            // A provider has stopped here; the state will decide again once that report is applied.
            ResourceState::OnlineCallIssued | ResourceState::OnlinePending if !has_providers => {
                return None;
            }
            ResourceState::OnlineCallIssued if target.needs_arbitration => return None,
            ResourceState::OnlineCallIssued | ResourceState::OnlinePending => {
                self.is_active = true;
                self.phase = Activity::Starting;
                let mut arguments = target.state.online_arguments(resource);
                if target.is_recovering {
                    arguments.flags |= RECOVER_MONITOR_STATE;
                }
                out.push(self.call_with(
                    resource.id,
                    resource.generation,
                    EntryPoint::Online,
                    arguments,
                ));
                None
            }
            ResourceState::OfflineCallIssued | ResourceState::OfflinePending => {
                Some(Status::Offline)
            }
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
        self.call_with(id, generation, entry, Arguments::default())
    }

    fn call_with(
        &self,
        id: Guid,
        generation: u64,
        entry: EntryPoint,
        arguments: Arguments,
    ) -> Effect {
        Effect::Call { resource: id, monitor: self.monitor, generation, entry, arguments }
    }

    /// Terminates the instance, unless it is already being terminated.
    pub(super) fn terminate(&mut self, id: Guid, out: &mut Outbox) {
        if self.is_active && !self.is_terminating {
            self.is_terminating = true;
            self.begin_stopping();
            let generation = self.generation;
            out.push(self.call(id, generation, EntryPoint::Terminate));
        }
    }

    /// Handles a new call for an instance that may be running.
    fn call_active(&mut self, target: Target<'_>, out: &mut Outbox) {
        let resource = target.resource;
        match resource.state {
            ResourceState::OfflineCallIssued | ResourceState::OfflinePending
                if !self.is_terminating =>
            {
                self.generation = resource.generation;
                self.begin_stopping();
                let arguments = target.state.offline_arguments(resource);
                out.push(self.call_with(
                    resource.id,
                    resource.generation,
                    EntryPoint::Offline,
                    arguments,
                ));
            }
            ResourceState::Terminating => {
                // Adopt the generation even if this node is already terminating the resource: the
                // result then counts for the call in the cluster state.
                self.generation = resource.generation;
                self.is_terminating = false;
                self.begin_stopping();
                out.push(self.call(resource.id, resource.generation, EntryPoint::Terminate));
            }
            // An Online while the previous run is still active: terminate that first.
            ResourceState::OnlineCallIssued | ResourceState::OnlinePending => {
                self.terminate(resource.id, out)
            }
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
