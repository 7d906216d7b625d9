//! The lease: how long this monitor's resources may run without contact with the Cluster service.
//!
//! A node that has lost quorum, or whose Cluster service hangs, must not keep running resources
//! that another node is about to start. So the monitor requests a renewal every
//! [`LEASE_PING_MS`](crate::protocol::LEASE_PING_MS) and the service responds with a duration. The
//! lease runs from the time of the *request*, so a delayed response cannot extend it. A monitor
//! with nothing to do gives its lease up and asks for none. Times are milliseconds on the monitor's
//! clock, which this module never reads.
//!
//! This gives resources the chance to terminate in an orderly way. Safety does not depend on it:
//! the node's watchdog kills the monitor shortly after the lease has ended.
#![forbid(unsafe_code)]

/// A service that has never granted a lease counts as frozen or gone after this long without a
/// response, in milliseconds.
pub(crate) const DEFAULT_SILENCE_TIMEOUT_MS: u64 = 2_000;

/// Lower bound of the silence timeout, in milliseconds: about ten unanswered pings. A lease first
/// granted shortly before its end does not show how long leases are.
pub(crate) const MIN_SILENCE_TIMEOUT_MS: u64 = 1_000;

/// The service counts as unresponsive only after this many requests in a row without a response. A
/// monitor that was stopped, for example at a breakpoint, has made no requests, so it asks before
/// it gives anything up.
const MIN_UNANSWERED_REQUESTS: u32 = 3;

/// The state of the lease at a given time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LeaseState {
    /// No lease was ever granted: nothing runs yet, nothing may be brought online.
    NotGranted,
    /// Resources may run until this time.
    ValidUntil(u64),
    /// The lease ran out, or was revoked with a grant of zero: all resources must be terminated.
    Expired,
}

/// The lease of one monitor.
#[derive(Debug, Default)]
pub(crate) struct Lease {
    /// When the monitor began to request the lease; `None` while it does not.
    requested_since: Option<u64>,
    /// The expiry time of the latest grant; `None` before the first.
    expires_at: Option<u64>,
    /// The stamp of the newest response that was accepted.
    newest_stamp: Option<u64>,
    /// The longest grant of the current lease, or of the previous one; `None` before the first.
    length_ms: Option<u64>,
    /// The expiry has already been returned by [`Lease::take_expiry`].
    is_expiry_reported: bool,
    /// The requests since the last response.
    unanswered_requests: u32,
}

impl Lease {
    pub(crate) fn on_request(&mut self) {
        self.unanswered_requests = self.unanswered_requests.saturating_add(1);
    }

    pub(crate) fn is_service_unresponsive(&self) -> bool {
        self.unanswered_requests >= MIN_UNANSWERED_REQUESTS
    }

    /// Whether the newest response has ended the lease.
    pub(crate) fn is_revoked(&self) -> bool {
        self.expires_at.is_some() && self.expires_at == self.newest_stamp
    }

    /// Starts requesting the lease. Returns false if that had already started.
    pub(crate) fn start_requesting(&mut self, now: u64) -> bool {
        let is_first = self.requested_since.is_none();
        self.requested_since.get_or_insert(now);
        is_first
    }

    /// Stops requesting the lease when nothing runs. Nothing may start until a new request has been
    /// granted.
    pub(crate) fn give_up(&mut self) {
        *self = Lease { length_ms: self.length_ms, ..Lease::default() };
    }

    /// Handles a response of the service. `now` is the time of its arrival, `stamp` the time of the
    /// request.
    ///
    /// Returns false and ignores the response if a newer request has been answered (a revocation
    /// may overtake a grant), if the stamp is in the future, or if it belongs to a lease that was
    /// given up.
    pub(crate) fn on_grant(&mut self, now: u64, stamp: u64, remaining_ms: u64) -> bool {
        let is_stale =
            self.newest_stamp.or(self.requested_since).is_none_or(|newest| stamp < newest);
        if stamp > now || is_stale {
            return false;
        }

        self.newest_stamp = Some(stamp);
        self.unanswered_requests = 0;
        if remaining_ms == 0 {
            // Before the first grant zero means: wait. Afterwards it means: stop at once.
            if self.expires_at.is_some() {
                self.expires_at = Some(stamp);
            }
        } else {
            let is_renewal = self.is_valid(now);
            let longest_ms = if is_renewal { self.length_ms.unwrap_or(0) } else { 0 };
            self.length_ms = Some(longest_ms.max(remaining_ms));
            self.expires_at = Some(stamp.saturating_add(remaining_ms));
            if self.state(now) != LeaseState::Expired {
                self.is_expiry_reported = false;
            }
        }
        true
    }

    pub(crate) fn state(&self, now: u64) -> LeaseState {
        match self.expires_at {
            None => LeaseState::NotGranted,
            Some(until) if now < until => LeaseState::ValidUntil(until),
            Some(_) => LeaseState::Expired,
        }
    }

    /// Whether a resource may be brought online at `now`.
    pub(crate) fn is_valid(&self, now: u64) -> bool {
        matches!(self.state(now), LeaseState::ValidUntil(_))
    }

    /// Returns true once per expiry: the caller must terminate everything.
    pub(crate) fn take_expiry(&mut self, now: u64) -> bool {
        let is_expired = self.state(now) == LeaseState::Expired;
        let is_first = is_expired && !self.is_expiry_reported;
        self.is_expiry_reported |= is_expired;
        is_first
    }

    /// The time from which the Cluster service counts as frozen or gone unless it responds: the
    /// longest grant of the last lease, counted from the newest answered request. `None` while no
    /// lease is requested.
    pub(crate) fn silence_deadline(&self) -> Option<u64> {
        let timeout_ms = self
            .length_ms
            .map_or(DEFAULT_SILENCE_TIMEOUT_MS, |length| length.max(MIN_SILENCE_TIMEOUT_MS));
        Some(self.newest_stamp.or(self.requested_since)?.saturating_add(timeout_ms))
    }

    /// When [`Lease::take_expiry`] is due, unless the lease is renewed before.
    pub(crate) fn next_deadline(&self) -> Option<u64> {
        if self.is_expiry_reported { None } else { self.expires_at }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lease_requested_at(now: u64) -> Lease {
        let mut lease = Lease::default();
        assert!(lease.start_requesting(now));
        lease
    }

    /// Applies the grants `(now, stamp, remaining_ms)` and checks the lease state at time `at`.
    fn check(grants: &[(u64, u64, u64)], at: u64, expected: LeaseState) {
        let mut lease = lease_requested_at(0);
        for &(now, stamp, remaining_ms) in grants {
            lease.on_grant(now, stamp, remaining_ms);
        }
        assert_eq!(lease.state(at), expected, "{grants:?} at {at}");
        assert_eq!(lease.is_valid(at), matches!(expected, LeaseState::ValidUntil(_)));
    }

    #[test]
    fn lease_runs_from_the_time_of_the_request() {
        check(&[], 5, LeaseState::NotGranted);
        check(&[(10, 10, 0)], 11, LeaseState::NotGranted);
        check(&[(10, 10, 100)], 50, LeaseState::ValidUntil(110));
        check(&[(10, 10, 100)], 110, LeaseState::Expired);
        // The response took 90 ms: the expiry is the same.
        check(&[(100, 10, 100)], 109, LeaseState::ValidUntil(110));
        // The response took longer than the time it grants.
        check(&[(200, 10, 100)], 200, LeaseState::Expired);
        // Renewed, and renewed after the end.
        check(&[(10, 10, 100), (60, 60, 100)], 120, LeaseState::ValidUntil(160));
        check(&[(10, 10, 100), (500, 490, 100)], 500, LeaseState::ValidUntil(590));
        // Revoked; the older grant that arrives later changes nothing.
        check(&[(10, 10, 100), (30, 30, 0)], 31, LeaseState::Expired);
        check(&[(10, 10, 100), (30, 30, 0), (40, 20, 1000)], 41, LeaseState::Expired);
        // A shorter grant shortens.
        check(&[(10, 10, 1000), (20, 20, 50)], 80, LeaseState::Expired);
        // A stamp that was never sent, and numbers at the edge.
        check(&[(10, 11, 100)], 12, LeaseState::NotGranted);
        check(&[(10, 10, u64::MAX)], u64::MAX - 1, LeaseState::ValidUntil(u64::MAX));
    }

    #[test]
    fn expiry_is_reported_once_per_grant() {
        let mut lease = lease_requested_at(0);
        assert!(!lease.take_expiry(1_000), "nothing was granted, nothing ends");
        lease.on_grant(0, 0, 100);
        assert_eq!(lease.next_deadline(), Some(100));
        assert!(!lease.take_expiry(99));
        assert!(lease.take_expiry(100));
        assert!(!lease.take_expiry(101));
        assert_eq!(lease.next_deadline(), None);
        lease.on_grant(200, 200, 100);
        assert_eq!(lease.next_deadline(), Some(300));
        assert!(lease.take_expiry(300));
    }

    #[test]
    fn silence_timeout_equals_the_lease_length() {
        let check = |grants: &[(u64, u64, u64)], expected: u64| {
            let mut lease = lease_requested_at(7);
            for &(now, stamp, remaining_ms) in grants {
                lease.on_grant(now, stamp, remaining_ms);
            }
            assert_eq!(lease.silence_deadline(), Some(expected), "{grants:?}");
        };
        check(&[], 7 + DEFAULT_SILENCE_TIMEOUT_MS);
        check(&[(10, 10, 0)], 10 + DEFAULT_SILENCE_TIMEOUT_MS);
        check(&[(10, 10, 5_000)], 5_010);
        // The last grant before the end of a lease is short; the lease was not.
        check(&[(10, 10, 5_000), (100, 100, 4_910), (5_000, 5_000, 10)], 10_000);
        // The service responds, but grants no lease.
        check(&[(10, 10, 5_000), (6_000, 6_000, 0), (9_000, 9_000, 0)], 14_000);
        // The next lease is shorter.
        check(&[(10, 10, 5_000), (6_000, 6_000, 2_000)], 8_000);
        // The first grant is the short remainder of a lease.
        check(&[(10, 10, 30)], 10 + MIN_SILENCE_TIMEOUT_MS);
    }

    #[test]
    fn given_up_lease_is_neither_valid_nor_expired() {
        let mut lease = lease_requested_at(0);
        lease.on_grant(0, 0, 5_000);
        lease.give_up();
        assert!(!lease.on_grant(110, 100, 5_000), "the response was in flight");
        assert_eq!(
            (lease.state(120), lease.next_deadline(), lease.silence_deadline()),
            (LeaseState::NotGranted, None, None)
        );
        assert!(lease.start_requesting(200) && !lease.start_requesting(300));
        assert!(!lease.on_grant(310, 100, 5_000), "the response belongs to the previous lease");
        assert_eq!(lease.silence_deadline(), Some(5_200));
        assert!(lease.on_grant(320, 200, 5_000) && lease.is_valid(320));
    }

    #[test]
    fn grant_expired_on_arrival_is_not_a_second_expiry() {
        let mut lease = lease_requested_at(0);
        lease.on_grant(0, 0, 100);
        assert!(lease.take_expiry(100));
        lease.on_grant(500, 300, 100);
        assert!(!lease.take_expiry(501));
    }
}
