//! The scheduler: one thread that sleeps until the next thing is due, for all resources and for the
//! monitor itself.
//!
//! It only sends wake-ups; each recipient works out what to do from its own state. So an early or
//! duplicate entry is harmless, and foreign code never runs on this thread.
#![forbid(unsafe_code)]

use std::sync::{Condvar, Mutex, PoisonError};
use std::time::Duration;

use wolfden_api::Guid;

use crate::clock::now_ms;
use crate::monitor::timer_queue::TimerQueue;
use crate::mutex::lock;

/// Identifies a timer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Timer {
    /// Ask for the lease again.
    LeasePing,
    /// The lease ends, unless it was renewed.
    LeaseExpiry,
    /// The service counts as frozen or gone, unless it has responded.
    ServiceSilence,
    /// A call on behalf of a type reaches its DeadlockTimeout.
    Watchdog,
    /// Jobs wait for a thread.
    WorkerPool,
    /// Trace records wait to be sent.
    TraceBatch,
    /// Polls, PendingTimeout and DeadlockTimeout of a resource.
    Resource(Guid),
}

/// The timer queue, shared between threads.
#[derive(Debug, Default)]
pub(crate) struct Scheduler {
    timers: Mutex<TimerQueue<Timer>>,
    changed: Condvar,
}

impl Scheduler {
    /// Sets `timer` to fire at `time_ms`, replacing its previous time; `None` cancels it.
    pub(crate) fn set(&self, timer: Timer, time_ms: Option<u64>) {
        if lock(&self.timers).set(timer, time_ms) {
            self.changed.notify_one();
        }
    }

    /// Blocks until timers are due, and returns them in order.
    pub(crate) fn wait(&self) -> Vec<Timer> {
        let mut timers = lock(&self.timers);
        loop {
            let now = now_ms();
            let due = timers.take_due(now);
            if !due.is_empty() {
                return due;
            }

            timers = match timers.next_deadline() {
                None => self.changed.wait(timers).unwrap_or_else(PoisonError::into_inner),
                Some(next) => {
                    let pause = Duration::from_millis(next.saturating_sub(now));
                    self.changed
                        .wait_timeout(timers, pause)
                        .unwrap_or_else(PoisonError::into_inner)
                        .0
                }
            };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_earlier_entry_wakes_a_sleeping_scheduler() {
        let scheduler = Scheduler::default();
        let far = now_ms() + 3_600_000;
        scheduler.set(Timer::Watchdog, Some(far));
        std::thread::scope(|scope| {
            let waiter = scope.spawn(|| scheduler.wait());
            scheduler.set(Timer::LeasePing, Some(now_ms()));
            assert_eq!(waiter.join().expect("no panic"), [Timer::LeasePing]);
        });
        assert_eq!(lock(&scheduler.timers).next_deadline(), Some(far));
    }
}
