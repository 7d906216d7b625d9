//! Calls entry points in the order that a Resource Monitor would, and reacts to their results as a
//! cluster would.
//!
//! A *ticket* identifies a call that a simulated Cluster service waits for, and the testbed's own
//! calls have `NO_TICKET`. A *challenger* is a node that retries Arbitrate until it wins or a
//! healthy node owns the device.

use wolfden_api::codes::win32::{ERROR_OPERATION_ABORTED, ERROR_SUCCESS};
use wolfden_api::simulation::{Command, Entry};

use super::node::{Instance, RunningCall};
use super::{Event, NO_TICKET, Notification, Testbed};
use crate::arbitration::Attempt;
use crate::arbitration::sequence::EventKind;

/// How long a challenger waits after a failure.
const RETRY_MS: u64 = 1_000;
/// The extra wait per node id, so that challengers do not keep retrying at the same time.
const RETRY_STAGGER_MS: u64 = 37;
/// The default of LooksAlivePollInterval.
const HEALTH_CHECK_MS: u64 = 5_000;
/// The ticket of a simulated cluster's health checks. They are logged only if they fail, because a
/// cluster that keeps logging never counts as settled.
const POLL_TICKET: u64 = u64::MAX;

impl Testbed {
    /// Whether a cluster could call this entry point now. If not, a schedule step that asks for the
    /// call does nothing.
    pub(in crate::arbitration) fn may_call(&self, id: u32, entry: Entry) -> bool {
        let Some(instance) = self.nodes.get(&id).and_then(|node| node.instance.as_ref()) else {
            return false;
        };
        let is_unused = |instance: &Instance| {
            instance.is_idle() && !instance.is_unreleased && !instance.is_trying()
        };
        match entry {
            Entry::Arbitrate => !instance.is_arbitrating(),
            // Only Terminate aborts an Online.
            Entry::Release => !instance.is_coming_online(),
            Entry::Terminate => true,
            // Before it becomes the witness, the resource is brought online without Arbitrate.
            Entry::Online => {
                let is_free = self.instances().all(|(_, instance)| is_unused(instance));
                instance.is_idle() && !instance.is_online && (instance.claims_device() || is_free)
            }
            Entry::Offline | Entry::IsAlive | Entry::LooksAlive => {
                instance.is_idle() && instance.is_online
            }
        }
    }

    /// Calls an entry point when those before it have returned. As in a monitor, Release and
    /// Terminate do not wait for Arbitrate and Online, and abort them.
    pub(crate) fn call(&mut self, id: u32, entry: Entry, ticket: u64) {
        let Some(instance) = self.instance(id) else { return };
        for (entry, ticket) in instance.enqueue(entry, ticket) {
            self.notifications.push((
                id,
                Notification::Returned { entry, ticket, code: ERROR_OPERATION_ABORTED },
            ));
        }
        self.schedule(self.now_ms, id, Event::StartCalls);
    }

    pub(super) fn start_calls(&mut self, id: u32) {
        let at_ms = self.now_ms;
        let now_ms = self.local_ms(id);
        let is_undisturbed = self.node(id).is_healthy(at_ms);
        while let Some(state) = self.instance(id)
            && let Some(&(_, ticket)) = state.queued.front()
            && let Some(entry) = state.start_next(at_ms, is_undisturbed)
        {
            let instance = state.number;
            let (kind, name) = match entry {
                Entry::Arbitrate if state.claims_device() => {
                    (EventKind::Arbitrate, "Arbitrate on the owner")
                }
                Entry::Arbitrate => (EventKind::Arbitrate, "Arbitrate"),
                Entry::Release => (EventKind::Released, "Release"),
                Entry::Offline => (EventKind::Released, "Offline"),
                Entry::Terminate => (EventKind::Released, "Terminate"),
                Entry::Online => (EventKind::Note, "Online"),
                Entry::IsAlive => (EventKind::Log, "IsAlive"),
                Entry::LooksAlive => (EventKind::Log, "LooksAlive"),
            };

            self.count(name);
            if ticket != POLL_TICKET {
                self.log(id, kind, format_args!("calls {entry:?}"));
            }
            match &mut self.monitors {
                Some(monitors) => monitors.call(id, entry),
                None => self.exchange(id, Command::Call { instance, entry, now_ms }),
            }
        }
    }

    /// Makes a health check for a simulated cluster, unless the resource is busy or not online.
    pub(crate) fn poll_health(&mut self, id: u32, entry: Entry) {
        if self.may_call(id, entry) {
            self.call(id, entry, POLL_TICKET);
        }
    }

    pub(super) fn check_health(&mut self, id: u32) {
        if self.may_call(id, Entry::IsAlive) {
            self.call(id, Entry::IsAlive, NO_TICKET);
        }
        self.schedule(self.now_ms + HEALTH_CHECK_MS, id, Event::Poll);
    }

    /// Records the result of an entry point on node `id`, updates ownership, and queues any Release
    /// or Terminate that must follow. `is_defending` says whether the algorithm has a defender
    /// running to keep the device, and only affects the log.
    pub(super) fn on_returned(&mut self, id: u32, entry: Entry, mut code: u32, is_defending: bool) {
        let Some(instance) = self.instance(id) else { return };
        let Some(call) = instance.finish(entry) else { return };
        // An Arbitrate that won after it was aborted must give the device back.
        if entry == Entry::Arbitrate && code == ERROR_SUCCESS && call.is_aborted {
            instance.queued.push_front((Entry::Release, NO_TICKET));
            code = ERROR_OPERATION_ABORTED;
        }

        let has_succeeded = code == ERROR_SUCCESS;
        let kind = match entry {
            Entry::Arbitrate if has_succeeded => EventKind::Won,
            Entry::Arbitrate | Entry::IsAlive | Entry::LooksAlive
                if !has_succeeded && instance.claims_device() =>
            {
                EventKind::Lost
            }
            Entry::Arbitrate => EventKind::Failed,
            Entry::Release
            | Entry::Online
            | Entry::Offline
            | Entry::Terminate
            | Entry::IsAlive
            | Entry::LooksAlive => EventKind::Log,
        };
        let note =
            if kind == EventKind::Won && !is_defending { ", without a defender" } else { "" };
        if call.ticket != POLL_TICKET || !has_succeeded {
            self.log(id, kind, format_args!("returns {code} from {entry:?}{note}"));
        }
        self.notifications.push((id, Notification::Returned { entry, ticket: call.ticket, code }));

        match entry {
            Entry::Arbitrate => self.on_arbitrated(id, &call, code),
            Entry::Online if has_succeeded && !call.is_aborted => self.on_online(id, &call),
            Entry::IsAlive | Entry::LooksAlive if !has_succeeded => {
                self.end_ownership(id, "has failed IsAlive")
            }
            Entry::Release
            | Entry::Online
            | Entry::Offline
            | Entry::Terminate
            | Entry::IsAlive
            | Entry::LooksAlive => {}
        }

        // A Cluster service that has made the call reacts to the failure itself.
        if !has_succeeded && !call.is_aborted && call.ticket == NO_TICKET {
            match entry {
                Entry::Arbitrate if kind == EventKind::Lost => {
                    self.call(id, Entry::Release, NO_TICKET)
                }
                Entry::Online | Entry::Offline | Entry::IsAlive | Entry::LooksAlive => {
                    self.call(id, Entry::Terminate, NO_TICKET)
                }
                Entry::Arbitrate | Entry::Release | Entry::Terminate => {}
            }
        }
        self.schedule(self.now_ms, id, Event::StartCalls);
    }

    fn on_arbitrated(&mut self, id: u32, call: &RunningCall, code: u32) {
        let now_ms = self.now_ms;
        self.outcome.arbitrations.push(Attempt {
            node: id,
            began_ms: call.began_ms,
            ended_ms: now_ms,
            code,
        });
        self.changes += 1;

        if code != ERROR_SUCCESS {
            self.end_ownership(id, "owned the device and has failed another Arbitrate");
        } else if !self.claims_device(id) {
            self.begin_ownership(id, call.began_ms);
        }

        let has_healthy_owner = self.has_healthy_owner();
        let Some(instance) = self.instance(id) else { return };
        instance.is_unreleased |= code == ERROR_SUCCESS;
        if code == ERROR_SUCCESS || has_healthy_owner {
            instance.is_challenging = false;
        }
        if instance.is_challenging && !instance.is_retry_due {
            instance.is_retry_due = true;
            self.schedule(now_ms + RETRY_MS + RETRY_STAGGER_MS * u64::from(id), id, Event::Retry);
        }
    }

    fn on_online(&mut self, id: u32, call: &RunningCall) {
        let needs_checks = !self.is_real() && call.ticket == NO_TICKET;
        let Some(instance) = self.instance(id) else { return };
        instance.is_online = true;
        instance.is_unreleased = true;
        if needs_checks && !instance.has_health_checks {
            instance.has_health_checks = true;
            self.schedule(self.now_ms + HEALTH_CHECK_MS, id, Event::Poll);
        }
    }

    pub(super) fn on_lost(&mut self, id: u32) {
        self.log(id, EventKind::Lost, "reports that the device is lost");
        self.end_ownership(id, "has lost the device");
        // The loss is newer than whatever an Arbitrate in progress has found out.
        if let Some(instance) = self.instance(id) {
            instance.abort_arbitration();
        }
        self.notifications.push((id, Notification::QuorumLost));
    }

    pub(super) fn on_resource_failed(&mut self, id: u32) {
        if self.claims_device(id) {
            self.on_lost(id);
        }
        if let Some(instance) = self.instance(id) {
            instance.is_online = false;
        }
        self.notifications.push((id, Notification::ResourceFailed));
    }
}
