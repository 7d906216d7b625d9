//! The only place in the service that reads a clock.
//!
//! Engine time is milliseconds since 1970, but it must never jump. So the wall clock is read at the
//! start, and from then on the monotonic clock counts, or in a lab the [`lab_clock`].
//! Displayed times always follow the wall clock, which can be adjusted and keeps
//! running during sleep.
#![expect(clippy::disallowed_methods, reason = "this is the clock")]

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use wolfden_api::{Millis, Time};
use wolfden_os::lab_clock;

/// The source of engine time. All copies of a clock return the same time.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    start: Instant,
    /// Engine time at the start.
    start_ms: u64,
    /// [`lab_clock::now_ms`] at the start.
    shared_start_ms: u64,
}

impl Clock {
    /// Starts engine time at the wall-clock time.
    #[must_use]
    pub fn start() -> Clock {
        Clock {
            start: Instant::now(),
            start_ms: wall_time().0,
            shared_start_ms: lab_clock::now_ms(),
        }
    }

    /// The wall-clock time, for display. It may jump, so nothing is measured with it.
    #[must_use]
    pub fn wall_time(&self) -> Time {
        wall_time()
    }

    /// The wall-clock time in microseconds since 1970.
    #[must_use]
    pub fn wall_time_us(&self) -> u64 {
        let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        u64::try_from(since_epoch.as_micros()).unwrap_or(u64::MAX)
    }

    /// How far local time is ahead of UTC at present, by the variable `TZ` or else the computer's
    /// time zone.
    #[must_use]
    pub fn utc_offset_minutes(&self) -> i16 {
        let seconds = jiff::tz::TimeZone::system().to_offset(jiff::Timestamp::now()).seconds();
        i16::try_from(seconds / 60).unwrap_or(0)
    }

    /// The present time.
    #[must_use]
    pub fn now(&self) -> Time {
        Time(self.start_ms + (lab_clock::now_ms() - self.shared_start_ms))
    }

    /// The time for history records. It follows the wall clock, but keeps advancing when the wall
    /// clock is set back.
    #[must_use]
    pub fn record_time(&self) -> Time {
        /// The most by which the wall clock has been ahead of the monotonic clock, in milliseconds.
        static MAX_OFFSET_MS: Mutex<u64> = Mutex::new(0);

        // Read in this order, so that a stall in between cannot increase the offset.
        let wall_ms = wall_time().0;
        let system_ms = lab_clock::system_ms();
        let mut offset_ms = MAX_OFFSET_MS.lock().unwrap_or_else(PoisonError::into_inner);
        *offset_ms = wall_ms.saturating_sub(system_ms).max(*offset_ms);
        Time(system_ms + *offset_ms)
    }

    /// Real time since the start.
    pub(super) fn elapsed(&self) -> Duration {
        self.start.elapsed()
    }

    /// The earliest moment at which engine time can reach `at`; now when `at` has passed.
    #[must_use]
    pub fn instant(&self, at: Time) -> tokio::time::Instant {
        // Read in this order, so that a stall in between cannot delay the timer.
        let real_now = tokio::time::Instant::now();
        real_now + Duration::from_millis(at.since(self.now()).0).min(MAX_TIMER_DELAY)
    }

    /// Like [`tokio::time::timeout`], in engine time. Returns `None` if `future` has not completed
    /// within `duration`.
    pub(super) async fn timeout<T>(
        &self,
        duration: Duration,
        future: impl Future<Output = T>,
    ) -> Option<T> {
        let deadline = self.now() + Millis(u64::try_from(duration.as_millis()).unwrap_or(u64::MAX));
        tokio::pin!(future);
        while self.now() < deadline {
            if let Ok(output) = tokio::time::timeout_at(self.instant(deadline), &mut future).await {
                return Some(output);
            }
        }
        None
    }

    /// `at` on the clock that all processes of this node share, see [`lab_clock::now_ms`].
    #[must_use]
    pub(super) fn shared_time_ms(&self, at: Time) -> u64 {
        self.shared_start_ms.saturating_add(at.0).saturating_sub(self.start_ms)
    }

    /// Starts measuring the CPU time of the calling thread.
    #[must_use]
    pub(super) fn cpu_timer(&self) -> CpuTimer {
        CpuTimer { last: thread_cpu_time() }
    }

    /// The deadline of a timer that expires after this duration; finer than engine time.
    #[must_use]
    pub fn deadline_after(&self, duration: Duration) -> tokio::time::Instant {
        tokio::time::Instant::now() + duration
    }
}

/// Measures the CPU time of the calling thread.
#[derive(Debug)]
pub(super) struct CpuTimer {
    last: Duration,
}

impl CpuTimer {
    /// CPU time used since the last call.
    pub(super) fn lap(&mut self) -> Duration {
        let now = thread_cpu_time();
        now.saturating_sub(std::mem::replace(&mut self.last, now))
    }
}

fn thread_cpu_time() -> Duration {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    Duration::new(u64::try_from(time.tv_sec).unwrap_or(0), u32::try_from(time.tv_nsec).unwrap_or(0))
}

fn wall_time() -> Time {
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Time(u64::try_from(since_epoch.as_millis()).unwrap_or(u64::MAX))
}

/// The environment variable that passes the lab clock on to a child process; `None` outside a lab.
pub(crate) fn lab_clock_env() -> Option<(&'static str, &'static std::path::Path)> {
    Some((lab_clock::VARIABLE, lab_clock::inherited().ok()??.path()))
}

/// Longer timers are cut to this, so that their deadline cannot overflow `Instant`.
const MAX_TIMER_DELAY: Duration = Duration::from_secs(3600);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_is_monotonic_and_deadlines_match_it() {
        let clock = Clock::start();
        let first = clock.now();
        assert!(clock.now() >= first);
        let deadline = clock.instant(Time(first.0 + 1000));
        assert!(deadline > tokio::time::Instant::now());
        assert!(clock.instant(Time(0)) <= tokio::time::Instant::now());
        assert!(clock.instant(Time(u64::MAX)) > deadline);
    }
}
