//! Status that clients read without calling the node's thread: its progress, and how long it ran without checking its
//! inbox and timers.
//!
//! Heartbeats and leases depend on that thread: if it stays busy too long, peers consider the node lost. Thread CPU
//! time is measured, so other load on the machine does not count.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Spans are counted by these limits, in milliseconds.
pub const LIMITS_MS: [u64; 5] = [10, 30, 100, 300, 1000];

/// Counts of busy spans since the start, read by clients.
#[derive(Debug, Default)]
pub struct Pulse {
    /// How many spans were longer than each limit.
    longer: [AtomicU64; LIMITS_MS.len()],
    applied: AtomicU64,
}

impl Pulse {
    pub(super) fn has_applied(&self, index: u64) {
        self.applied.store(index, Ordering::Release);
    }

    /// The last entry of the log that was applied. It is set before the commands in that entry are answered.
    #[must_use]
    pub fn applied(&self) -> u64 {
        self.applied.load(Ordering::Acquire)
    }

    /// The thread was busy for so long.
    pub(super) fn beat(&self, busy: Duration) {
        for (limit, count) in LIMITS_MS.iter().zip(&self.longer) {
            if busy <= Duration::from_millis(*limit) {
                break;
            }
            count.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// How many spans were longer than each of [`LIMITS_MS`].
    #[must_use]
    pub fn longer(&self) -> [u64; LIMITS_MS.len()] {
        std::array::from_fn(|at| self.longer[at].load(Ordering::Relaxed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_span_counts_for_each_limit_that_it_exceeds() {
        let pulse = Pulse::default();
        for ms in [1, 10, 11, 250, 5000] {
            pulse.beat(Duration::from_millis(ms));
        }
        assert_eq!(pulse.longer(), [3, 2, 2, 1, 1]);
    }
}
