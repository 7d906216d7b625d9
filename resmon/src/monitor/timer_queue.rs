//! A queue of timers. One thread serves them all, however many resources there are.
//!
//! Each key has at most one entry; setting it again replaces it. Entries are ordered by time.
#![forbid(unsafe_code)]

use std::collections::{BTreeMap, BTreeSet};

/// Deadlines in milliseconds, by key.
#[derive(Debug)]
pub(crate) struct TimerQueue<K> {
    by_key: BTreeMap<K, u64>,
    by_time: BTreeSet<(u64, K)>,
}

impl<K> Default for TimerQueue<K> {
    fn default() -> Self {
        Self { by_key: BTreeMap::new(), by_time: BTreeSet::new() }
    }
}

impl<K: Ord + Copy> TimerQueue<K> {
    /// Sets the deadline of `key`, replacing its previous one; `None` cancels it. Returns true if
    /// the earliest deadline has moved earlier.
    pub(crate) fn set(&mut self, key: K, time: Option<u64>) -> bool {
        let before = self.next_deadline();
        if let Some(old) = self.by_key.remove(&key) {
            self.by_time.remove(&(old, key));
        }
        if let Some(time) = time {
            self.by_key.insert(key, time);
            self.by_time.insert((time, key));
        }

        match (before, self.next_deadline()) {
            (Some(before), Some(next)) => next < before,
            (None, Some(_)) => true,
            (_, None) => false,
        }
    }

    /// The earliest deadline.
    pub(crate) fn next_deadline(&self) -> Option<u64> {
        self.by_time.first().map(|(time, _)| *time)
    }

    /// Takes out the entries that are due at `now`, the earliest first.
    pub(crate) fn take_due(&mut self, now: u64) -> Vec<K> {
        let mut due = Vec::new();
        while let Some(&(time, key)) = self.by_time.first() {
            if time > now {
                break;
            }
            self.by_time.pop_first();
            self.by_key.remove(&key);
            due.push(key);
        }
        due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_key_has_one_deadline_and_the_earliest_is_due_first() {
        let mut timers = TimerQueue::default();
        assert!(timers.set('a', Some(30)));
        assert!(!timers.set('b', Some(40)));
        assert!(timers.set('c', Some(20)));
        assert!(!timers.set('c', Some(50)), "later");
        assert_eq!(timers.next_deadline(), Some(30));
        assert!(!timers.set('a', None));
        assert_eq!(timers.take_due(39), []);
        assert_eq!(timers.take_due(50), ['b', 'c']);
        assert_eq!(timers.next_deadline(), None);
        assert_eq!(timers.take_due(u64::MAX), []);
    }
}
