//! The monitor's clock and its single locking function.
//!
//! All times in the monitor are milliseconds since its start, on a monotonic clock. The state machines take them as
//! arguments; only the threads of the monitor read the clock itself.
//!
//! The clock pauses while a debugger has the process stopped, so a breakpoint in a library neither counts as a hung
//! call nor expires the lease. It does not pause when anything else stops the process.
#![forbid(unsafe_code)]

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use crate::dll;

/// While the monitor has work, its scheduler reads the clock every [`LEASE_PING_MS`](crate::protocol::LEASE_PING_MS). When nobody
/// has read it for this long, the process did not run.
const STOPPED_MS: u64 = 1_000;

/// Milliseconds since the first call in this process, without those under a debugger.
pub(crate) fn now_ms() -> u64 {
    static CLOCK: Mutex<Option<(Instant, Clock)>> = Mutex::new(None);
    let mut clock = lock(&CLOCK);
    let (start, clock) = clock.get_or_insert_with(|| (Instant::now(), Clock::default()));
    clock.read(u64::try_from(start.elapsed().as_millis()).unwrap_or(u64::MAX), dll::has_debugger)
}

#[derive(Default)]
struct Clock {
    /// When it was read last.
    read: u64,
    /// When it was looked last whether there is a debugger, and what was seen.
    looked: u64,
    is_debugged: bool,
    /// How long it has stood still.
    stood: u64,
}

impl Clock {
    /// What the clock shows at the time `now` of a clock that never stands still.
    fn read(&mut self, now: u64, has_debugger: impl FnOnce() -> bool) -> u64 {
        if now - self.looked >= STOPPED_MS {
            let was_debugged = std::mem::replace(&mut self.is_debugged, has_debugger());
            self.looked = now;
            // One that has just let go of the process had it before.
            if now - self.read >= STOPPED_MS && (was_debugged || self.is_debugged) {
                self.stood += now - self.read;
            }
        }
        self.read = now;
        now - self.stood
    }
}

/// Locks, also after a panic of another holder: such a panic ends the monitor anyway (see
/// [`Monitor::spawn`](crate::monitor::Monitor::spawn)), and until then the last words have to get out.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clock_stands_still_only_under_a_debugger() {
        let mut clock = Clock::default();
        assert_eq!(clock.read(900, || unreachable!("nobody looks so early")), 900);
        assert_eq!(clock.read(1_100, || false), 1_100);
        // Stopped by a signal: the time counts.
        assert_eq!(clock.read(9_000, || false), 9_000);
        // A breakpoint.
        assert_eq!(clock.read(9_100, || unreachable!("it was looked just now")), 9_100);
        assert_eq!(clock.read(60_000, || true), 9_100);
        assert_eq!(clock.read(60_100, || unreachable!("it was looked just now")), 9_200);
        // The debugger has ended during its second stop.
        assert_eq!(clock.read(90_100, || false), 9_200);
        assert_eq!(clock.read(92_100, || false), 11_200);
    }
}
