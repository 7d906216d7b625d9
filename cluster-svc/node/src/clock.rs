//! The only place in the service that reads a clock.
//!
//! Engine time is milliseconds since 1970, but it must never jump. So the wall clock is read at the start, and from
//! then on the monotonic clock counts. Displayed times always follow the wall clock, which can be adjusted and keeps
//! running during sleep.
#![expect(clippy::disallowed_methods, reason = "this is the clock")]

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use cluster_engine::Time;

/// The source of engine time. Copies agree.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    start: Instant,
    start_ms: u64,
}

impl Clock {
    /// Starts engine time at the wall-clock time.
    #[must_use]
    pub fn start() -> Clock {
        Clock { start: Instant::now(), start_ms: shown().0 }
    }

    /// The wall-clock time, for display. It may jump, so nothing is measured with it.
    #[must_use]
    pub fn shown(&self) -> Time {
        shown()
    }

    /// The present time.
    #[must_use]
    pub fn now(&self) -> Time {
        let elapsed = u64::try_from(self.start.elapsed().as_millis()).unwrap_or(u64::MAX);
        Time(self.start_ms.saturating_add(elapsed))
    }

    /// Time since the start.
    pub(super) fn elapsed(&self) -> Duration {
        self.start.elapsed()
    }

    /// The deadline of a timer for `at`; now when `at` has passed.
    #[must_use]
    pub fn instant(&self, at: Time) -> tokio::time::Instant {
        let ahead = Duration::from_millis(at.0.saturating_sub(self.start_ms));
        tokio::time::Instant::from_std(self.start.checked_add(ahead).unwrap_or_else(|| self.start + FAR_AWAY))
    }

    /// Counts the processor time of the thread that calls, from now on.
    #[must_use]
    pub(super) fn busy(&self) -> Busy {
        Busy { last: thread_time() }
    }

    /// The deadline of a timer that expires after this duration; finer than engine time.
    #[must_use]
    pub fn in_so_long(&self, span: Duration) -> tokio::time::Instant {
        tokio::time::Instant::now() + span
    }
}

/// Processor time of the thread that asks.
#[derive(Debug)]
pub(super) struct Busy {
    last: Duration,
}

impl Busy {
    /// What the thread has used since the last call.
    pub(super) fn lap(&mut self) -> Duration {
        let now = thread_time();
        now.saturating_sub(std::mem::replace(&mut self.last, now))
    }
}

fn thread_time() -> Duration {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    Duration::new(u64::try_from(time.tv_sec).unwrap_or(0), u32::try_from(time.tv_nsec).unwrap_or(0))
}

fn shown() -> Time {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Time(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}

/// A timer beyond what the system's clock can express rings after this.
const FAR_AWAY: Duration = Duration::from_secs(3600);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_does_not_go_back_and_timers_agree_with_it() {
        let clock = Clock::start();
        let first = clock.now();
        assert!(clock.now() >= first);
        let ring = clock.instant(Time(first.0 + 1000));
        assert!(ring > tokio::time::Instant::now());
        assert!(clock.instant(Time(0)) <= tokio::time::Instant::now());
        assert!(clock.instant(Time(u64::MAX)) > ring);
    }
}
