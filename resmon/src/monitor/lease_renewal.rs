//! Renewing the lease, and acting on its end or on a silent service.
//!
//! A monitor requests the lease while it has work: a busy resource, a call into a library, or a
//! recent message from the service. Otherwise it gives the lease up and sleeps. Most monitors of a
//! cluster only keep resources open.

use std::sync::{Arc, MutexGuard, Weak};

use wolfden_api::Level;

use super::Monitor;
use crate::clock::now_ms;
use crate::dll;
use crate::instance::Instance;
use crate::monitor::scheduler::Timer;
use crate::mutex::lock;
use crate::protocol::{FromMonitor, LEASE_PING_MS};
use crate::resource::Resource;

/// Why the lease is being renewed. Locked while a message is handled and while the lease is given
/// up, so that no Online begins under a lease whose expiry is not watched.
#[derive(Default)]
pub(super) struct LeaseDemand {
    /// A message came since the last renewal.
    has_new_message: bool,
    /// The resource last found busy; it is checked before all the others.
    last_busy: Weak<Resource>,
}

impl Monitor {
    /// Starts requesting the lease, if necessary, before a message is handled. The caller holds the
    /// guard while it handles the message.
    pub(super) fn demand_lease(&self) -> MutexGuard<'_, LeaseDemand> {
        let mut demand = lock(&self.demand);
        let had_new_message = std::mem::replace(&mut demand.has_new_message, true);
        if !had_new_message && lock(&self.lease).start_requesting(now_ms()) {
            self.send_lease_ping();
            self.arm_silence_timer();
        }
        demand
    }

    pub(super) fn renew_lease(&self) {
        let mut demand = lock(&self.demand);
        if std::mem::take(&mut demand.has_new_message) || self.has_work(&mut demand) {
            self.send_lease_ping();
            // One more unanswered request may confirm a timeout that has passed.
            self.check_lease_expiry();
            self.check_service_silence();
            return;
        }

        lock(&self.lease).give_up();
        self.check_lease_expiry();
        self.arm_silence_timer();
    }

    fn has_work(&self, demand: &mut LeaseDemand) -> bool {
        let is_busy = |resource: &Arc<Resource>| resource.query(Instance::is_busy);
        let last = demand.last_busy.upgrade().filter(is_busy);
        let busy = last.or_else(|| self.all_resources().into_iter().find(is_busy));
        demand.last_busy = busy.as_ref().map(Arc::downgrade).unwrap_or_default();
        busy.is_some() || lock(&self.calls).next_deadline().is_some()
    }

    fn send_lease_ping(&self) {
        let stamp = now_ms();
        lock(&self.lease).on_request();
        self.outbox.push(FromMonitor::LeasePing { stamp });
        self.scheduler.set(Timer::LeasePing, Some(stamp + LEASE_PING_MS));
    }

    /// Whether resources may be brought online now.
    pub(crate) fn has_lease(&self) -> bool {
        lock(&self.lease).is_valid(now_ms())
    }

    pub(super) fn on_lease_grant(&self, stamp: u64, remaining_ms: u64) {
        self.outbox.confirm();
        let now = now_ms();
        let (was_valid, is_valid) = {
            let mut lease = lock(&self.lease);
            let was_valid = lease.is_valid(now);
            if !lease.on_grant(now, stamp, remaining_ms) {
                return;
            }
            (was_valid, lease.is_valid(now))
        };

        self.check_lease_expiry();
        self.arm_silence_timer();
        if is_valid && !was_valid {
            for resource in &self.all_resources() {
                resource.recheck_jobs();
            }
        }
    }

    pub(super) fn check_lease_expiry(&self) {
        let is_expired = {
            let mut lease = lock(&self.lease);
            let now = now_ms();
            // A debugger can run the thread that sends requests without the thread that reads the
            // responses.
            let is_confirmed =
                lease.is_revoked() || (lease.is_service_unresponsive() && !dll::has_debugger());
            let is_expired = is_confirmed && lease.take_expiry(now);
            // Under the lock: of two threads, the one with the older deadline must not be the last
            // to set it.
            self.scheduler
                .set(Timer::LeaseExpiry, lease.next_deadline().filter(|deadline| *deadline > now));
            is_expired
        };

        if is_expired {
            self.outbox.log(
                Level::Error,
                None,
                "the lease of the Cluster service ran out; all resources of this monitor are \
                 terminated",
            );
            self.update_all(Instance::on_lease_lost);
        }
    }

    /// Whether the service has been silent so long that it counts as frozen or gone, and so cannot
    /// request the release of a quorum device. Lease expiry alone does not show this: a device is
    /// defended without a lease.
    pub(crate) fn is_service_silent(&self) -> bool {
        let lease = lock(&self.lease);
        lease.is_service_unresponsive()
            && lease.silence_deadline().is_some_and(|deadline| now_ms() >= deadline)
    }

    fn arm_silence_timer(&self) {
        let lease = lock(&self.lease);
        self.scheduler.set(Timer::ServiceSilence, lease.silence_deadline());
    }

    pub(super) fn check_service_silence(&self) {
        if self.is_service_silent() {
            let reason = "the Cluster service no longer responds";
            self.update_all(|instance| instance.abandon_device(reason));
        }
    }
}
