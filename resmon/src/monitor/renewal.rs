//! Renewing the lease, and acting on its end or on a silent service.
//!
//! A monitor asks while it has work: a resource that is not at rest, a call into a library, or a recent message from the
//! service. Otherwise it gives the lease up and sleeps. Most monitors of a cluster only keep resources open.

use std::sync::{Arc, MutexGuard, Weak};

use super::Monitor;
use crate::clock::{lock, now_ms};
use crate::instance::Instance;
use crate::protocol::{FromMonitor, LEASE_PING_MS, Level};
use crate::scheduler::Wake;

/// Why the lease is renewed. Locked while a message is handled and while the lease is given up, so that no Online begins
/// under a lease that nobody watches.
#[derive(Default)]
pub(super) struct Demand {
    /// A message came since the last renewal.
    has_heard: bool,
    /// The resource that was found busy last; it is looked at before the thousand others.
    busy: Weak<Instance>,
}

impl Monitor {
    /// A message of the service is about to be handled; the result is held meanwhile.
    pub(super) fn demand_lease(&self) -> MutexGuard<'_, Demand> {
        let mut demand = lock(&self.demand);
        if !std::mem::replace(&mut demand.has_heard, true) && lock(&self.lease).begin(now_ms()) {
            self.ask_for_lease();
            self.watch_silence();
        }
        demand
    }

    pub(super) fn renew_lease(&self) {
        let mut demand = lock(&self.demand);
        if std::mem::take(&mut demand.has_heard) || self.has_work(&mut demand) {
            return self.ask_for_lease();
        }
        lock(&self.lease).give_up();
        self.look_at_lease();
        self.watch_silence();
    }

    fn has_work(&self, demand: &mut Demand) -> bool {
        let last = demand.busy.upgrade().filter(|instance| instance.is_busy());
        let busy = last.or_else(|| self.all().into_iter().find(|instance| instance.is_busy()));
        demand.busy = busy.as_ref().map(Arc::downgrade).unwrap_or_default();
        busy.is_some() || lock(&self.calls).next_deadline().is_some()
    }

    fn ask_for_lease(&self) {
        let stamp = now_ms();
        self.outbox.push(FromMonitor::LeasePing { stamp });
        self.scheduler.set(Wake::LeasePing, Some(stamp + LEASE_PING_MS));
    }

    /// Resources may be brought online now.
    pub(crate) fn has_lease(&self) -> bool {
        lock(&self.lease).is_valid(now_ms())
    }

    pub(super) fn hear_lease(&self, stamp: u64, remaining_ms: u64) {
        self.outbox.confirm();
        let now = now_ms();
        let (was_valid, is_valid) = {
            let mut lease = lock(&self.lease);
            let was_valid = lease.is_valid(now);
            if !lease.granted(now, stamp, remaining_ms) {
                return;
            }
            (was_valid, lease.is_valid(now))
        };
        self.look_at_lease();
        self.watch_silence();
        if is_valid && !was_valid {
            self.all().iter().for_each(|instance| instance.look_again());
        }
    }

    pub(super) fn look_at_lease(&self) {
        let is_over = {
            let mut lease = lock(&self.lease);
            let is_over = lease.expired(now_ms());
            // Under the lock: of two threads, the one with the older deadline must not be the last to set it.
            self.scheduler.set(Wake::LeaseEnd, lease.next_deadline());
            is_over
        };
        if is_over {
            self.outbox.note(
                Level::Error,
                None,
                "the lease of the Cluster service ran out; all resources of this monitor are terminated",
            );
            self.all().iter().for_each(|instance| instance.lease_lost());
        }
    }

    /// The service has not answered for so long that it is frozen or gone. Nobody is left to say that a quorum device is to
    /// be released; and a device does not need a lease to be defended, so the end of the lease alone says nothing.
    pub(crate) fn is_service_silent(&self) -> bool {
        lock(&self.lease).silent_from().is_some_and(|from| now_ms() >= from)
    }

    fn watch_silence(&self) {
        let lease = lock(&self.lease);
        self.scheduler.set(Wake::Silence, lease.silent_from());
    }

    pub(super) fn look_whether_silent(&self) {
        if self.is_service_silent() {
            let why = "the Cluster service no longer responds";
            self.all().iter().for_each(|instance| instance.give_up_device(why));
        }
    }
}
