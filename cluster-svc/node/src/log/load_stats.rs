//! Status that clients read without calling the node's thread: its progress, and how long it ran
//! without checking its inbox and timers.
//!
//! Heartbeats and leases depend on that thread: if it stays busy too long, peers consider the node
//! lost. Thread CPU time is measured, so other load on the machine does not count.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Thresholds for counting busy spans, in milliseconds.
pub const BUSY_THRESHOLDS_MS: [u64; 5] = [10, 30, 100, 300, 1000];

/// Counts of busy spans since the start, read by clients.
#[derive(Debug, Default)]
pub struct LoadStats {
    /// How many spans were longer than each limit.
    busy_counts: [AtomicU64; BUSY_THRESHOLDS_MS.len()],
    applied: AtomicU64,
}

impl LoadStats {
    pub(crate) fn set_applied(&self, index: u64) {
        self.applied.store(index, Ordering::Release);
    }

    /// The last entry of the log that was applied. It is set before the commands in that entry are
    /// answered.
    #[must_use]
    pub fn applied(&self) -> u64 {
        self.applied.load(Ordering::Acquire)
    }

    /// Records one busy span of the thread.
    pub(crate) fn record_busy(&self, busy: Duration) {
        for (threshold_ms, count) in BUSY_THRESHOLDS_MS.iter().zip(&self.busy_counts) {
            if busy <= Duration::from_millis(*threshold_ms) {
                break;
            }
            count.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// How many spans were longer than each of [`BUSY_THRESHOLDS_MS`].
    #[must_use]
    pub fn busy_counts(&self) -> [u64; BUSY_THRESHOLDS_MS.len()] {
        std::array::from_fn(|index| self.busy_counts[index].load(Ordering::Relaxed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn busy_span_counts_for_each_threshold_it_exceeds() {
        let stats = LoadStats::default();
        for ms in [1, 10, 11, 250, 5000] {
            stats.record_busy(Duration::from_millis(ms));
        }
        assert_eq!(stats.busy_counts(), [3, 2, 2, 1, 1]);
    }
}
