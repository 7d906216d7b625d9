//! The monitor's clock.
//!
//! All times in the monitor are milliseconds since its start, on the lab clock or else the system's
//! monotonic clock. The state machines take them as arguments; only the threads of the monitor read
//! the clock itself.
//!
//! The clock pauses while a debugger has the process stopped, so a breakpoint in a library does not
//! count as a hung call. It does not pause when anything else stops the process.
#![forbid(unsafe_code)]

use std::cell::Cell;
use std::sync::Mutex;

use wolfden_os::lab_clock::Instant;

use crate::mutex::lock;
use crate::{dll, platform};

/// While the monitor has work, its scheduler reads the clock every
/// [`LEASE_PING_MS`](crate::protocol::LEASE_PING_MS). A gap this long between reads means that the
/// process was stopped.
const STOP_THRESHOLD_MS: u64 = 1_000;

/// Milliseconds since the first call in this process, excluding time stopped in a debugger.
pub(crate) fn now_ms() -> u64 {
    static CLOCK: Mutex<Option<(Instant, Clock)>> = Mutex::new(None);
    let mut clock = lock(&CLOCK);
    let (start, clock) = clock.get_or_insert_with(|| (Instant::now(), Clock::default()));
    clock.read(u64::try_from(start.elapsed().as_millis()).unwrap_or(u64::MAX), dll::has_debugger)
}

thread_local! {
    /// How long this thread has waited for the Cluster service in all, apart from its waits for a
    /// processor.
    static SERVICE_WAIT_MS: Cell<u64> = const { Cell::new(0) };
}

/// Measures the time of one thread without its waits for a processor and for the Cluster service,
/// which say nothing about the library that it runs.
pub(crate) struct Stopwatch {
    started_ms: u64,
    scheduling_delay_ms: Option<u64>,
    service_wait_ms: u64,
}

impl Stopwatch {
    pub(crate) fn start() -> Stopwatch {
        // The clock is read first here and last in `elapsed_ms`, so that every delay that is
        // subtracted falls within the measured interval.
        let started_ms = now_ms();
        let scheduling_delay_ms = platform::scheduling_delay_ms();
        Stopwatch { started_ms, scheduling_delay_ms, service_wait_ms: SERVICE_WAIT_MS.get() }
    }

    pub(crate) fn elapsed_ms(&self) -> u64 {
        // Most calls end within the same millisecond.
        if now_ms() == self.started_ms {
            return 0;
        }

        let delay_ms = match (platform::scheduling_delay_ms(), self.scheduling_delay_ms) {
            (Some(now), Some(at_start)) => now.saturating_sub(at_start),
            _ => 0,
        };
        let service_wait_ms = SERVICE_WAIT_MS.get() - self.service_wait_ms;
        now_ms().saturating_sub(self.started_ms + delay_ms + service_wait_ms)
    }
}

/// Runs `wait`, and excludes its duration from every [`Stopwatch`] of this thread.
pub(crate) fn wait_for_service<R>(wait: impl FnOnce() -> R) -> R {
    let stopwatch = Stopwatch::start();
    let result = wait();
    SERVICE_WAIT_MS.set(SERVICE_WAIT_MS.get() + stopwatch.elapsed_ms());
    result
}

#[derive(Default)]
struct Clock {
    last_read_ms: u64,
    /// When the presence of a debugger was last checked; `is_debugged` is the result.
    last_debugger_check_ms: u64,
    is_debugged: bool,
    /// Total time excluded from the clock.
    paused_ms: u64,
}

impl Clock {
    /// Converts the elapsed real time `now` to this clock's time.
    fn read(&mut self, now: u64, has_debugger: impl FnOnce() -> bool) -> u64 {
        if now - self.last_debugger_check_ms >= STOP_THRESHOLD_MS {
            let was_debugged = std::mem::replace(&mut self.is_debugged, has_debugger());
            self.last_debugger_check_ms = now;
            // A debugger that has just detached still accounts for the gap.
            if now - self.last_read_ms >= STOP_THRESHOLD_MS && (was_debugged || self.is_debugged) {
                self.paused_ms += now - self.last_read_ms;
            }
        }

        self.last_read_ms = now;
        now - self.paused_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stopwatch_counts_a_sleep_but_not_a_wait_for_the_service() {
        let sleep = |ms| std::thread::sleep(std::time::Duration::from_millis(ms));
        let (started_ms, stopwatch) = (now_ms(), Stopwatch::start());
        sleep(30);
        wait_for_service(|| sleep(100));
        let (own_ms, all_ms) = (stopwatch.elapsed_ms(), now_ms() - started_ms);
        // Each reading is rounded to a millisecond.
        assert!(own_ms >= 25 && own_ms + 95 <= all_ms, "{own_ms} of {all_ms} ms");
    }

    #[test]
    fn clock_pauses_only_under_a_debugger() {
        let mut clock = Clock::default();
        assert_eq!(clock.read(900, || unreachable!("no debugger check is due yet")), 900);
        assert_eq!(clock.read(1_100, || false), 1_100);
        // Stopped by a signal: the time counts.
        assert_eq!(clock.read(9_000, || false), 9_000);
        // A breakpoint.
        assert_eq!(clock.read(9_100, || unreachable!("the last debugger check is recent")), 9_100);
        assert_eq!(clock.read(60_000, || true), 9_100);
        assert_eq!(clock.read(60_100, || unreachable!("the last debugger check is recent")), 9_200);
        // The debugger detached during its second stop.
        assert_eq!(clock.read(90_100, || false), 9_200);
        assert_eq!(clock.read(92_100, || false), 11_200);
    }
}
