//! Recent notices: a ring buffer for queries and a channel for subscribers.
//!
//! Each notice gets a sequence number local to this node and incarnation. Replicated notices also carry their log
//! position, which is the same on every node; local ones have only the number and are lost when the service exits.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

use cluster_engine::state::{Recent, Update};
use cluster_engine::{LogPlace, Notice};
use tokio::sync::broadcast;

/// How many notices are remembered.
pub const HISTORY_NOTICES: usize = 10_000;
/// How many notices a listener may fall behind before it has to ask for the history.
pub const LISTENER_LAG: usize = 512;
/// How many updates a listener may fall behind before it misses some.
const UPDATE_LAG: usize = 4096;

/// Recent notices and their broadcast channel. The node's task writes, clients read.
pub struct History {
    ring: Mutex<Ring>,
    listeners: broadcast::Sender<(u64, Arc<Notice>)>,
    updates: broadcast::Sender<Arc<Update>>,
    limit: usize,
}

struct Ring {
    next: u64,
    /// The place of the last replicated notice.
    last: Option<LogPlace>,
    notices: VecDeque<(u64, Arc<Notice>)>,
}

impl History {
    /// An empty history that remembers `limit` notices ([`HISTORY_NOTICES`] outside tests).
    #[must_use]
    pub fn new(limit: usize) -> History {
        let ring = Mutex::new(Ring { next: 1, last: None, notices: VecDeque::new() });
        History {
            ring,
            listeners: broadcast::channel(LISTENER_LAG).0,
            updates: broadcast::channel(UPDATE_LAG).0,
            limit,
        }
    }

    /// Publishes the state's notices that this node has not yet published, after a start or a snapshot from another
    /// node.
    pub fn catch_up(&self, recent: &Recent) {
        let last = self.ring.lock().unwrap_or_else(PoisonError::into_inner).last;
        if recent.last() > last {
            recent.notices().for_each(|notice| self.tell(notice));
        }
    }

    /// Publishes a notice, unless it is known. The oldest one is dropped when there are too many.
    pub fn tell(&self, notice: impl Into<Arc<Notice>>) {
        let notice = notice.into();
        let mut ring = self.ring.lock().unwrap_or_else(PoisonError::into_inner);
        if notice.place.is_some() {
            // After a start the entries since the last image are applied again.
            if notice.place <= ring.last {
                return;
            }
            ring.last = notice.place;
        }
        let numbered = (ring.next, notice);
        ring.next += 1;
        if ring.notices.len() >= self.limit {
            ring.notices.pop_front();
        }
        ring.notices.push_back(numbered.clone());
        // Sent under the lock, so that listeners hear in the order of the numbers. It never blocks. Nobody listening is
        // no error.
        let _ = self.listeners.send(numbered);
    }

    /// The `limit` notices that follow number `after`, or the newest `limit` ones; oldest first.
    #[must_use]
    pub fn read(&self, after: Option<u64>, limit: usize) -> Vec<(u64, Arc<Notice>)> {
        let ring = self.ring.lock().unwrap_or_else(PoisonError::into_inner);
        let from = match after {
            Some(after) => ring.notices.partition_point(|(number, _)| *number <= after),
            None => ring.notices.len().saturating_sub(limit),
        };
        ring.notices.iter().skip(from).take(limit).cloned().collect()
    }

    /// Passes an update on to those who listen; none is kept for others.
    pub(super) fn update(&self, update: &Arc<Update>) {
        let _ = self.updates.send(Arc::clone(update));
    }

    pub(super) fn updates(&self) -> broadcast::Receiver<Arc<Update>> {
        self.updates.subscribe()
    }

    /// Every notice from now on.
    #[must_use]
    pub fn subscribe(&self) -> broadcast::Receiver<(u64, Arc<Notice>)> {
        self.listeners.subscribe()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cluster_engine::Time;
    use cluster_engine::{Component, Level};

    fn notice(text: &str) -> Notice {
        Notice::new(Time(1), Level::Information, Component::Cs, text.into())
    }

    #[test]
    fn readers_get_the_newest_or_what_follows() {
        let history = History::new(3);
        let mut listener = history.subscribe();
        for text in ["a", "b", "c", "d", "e"] {
            history.tell(notice(text));
        }
        let check = |after, limit, expected: &[(u64, &str)]| {
            let found: Vec<_> = history.read(after, limit).iter().map(|(n, what)| (*n, what.words.clone())).collect();
            let expected: Vec<_> = expected.iter().map(|(n, what)| (*n, (*what).to_owned())).collect();
            assert_eq!(found, expected, "after {after:?}, limit {limit}");
        };
        check(None, 2, &[(4, "d"), (5, "e")]);
        check(None, 9, &[(3, "c"), (4, "d"), (5, "e")]);
        check(Some(0), 2, &[(3, "c"), (4, "d")]);
        check(Some(4), 9, &[(5, "e")]);
        check(Some(5), 9, &[]);
        check(Some(99), 9, &[]);
        assert_eq!(listener.try_recv().expect("the first one").0, 1);
    }

    #[test]
    fn a_start_goes_on_from_what_the_state_remembers() {
        let mut state = cluster_engine::state::ClusterState::empty();
        let _ = state.voters_changed(3, &cluster_engine::replica::Voters::new(&[1], &[]));
        let remembered: Vec<Notice> = state.later.recent.notices().collect();
        let history = History::new(9);
        for _ in 0..2 {
            // Once from the state, and again when the entry is applied again.
            history.catch_up(&state.later.recent);
            remembered.iter().for_each(|notice| history.tell(notice.clone()));
        }
        history.tell(notice("of this node"));
        let told: Vec<String> = history.read(None, 9).iter().map(|(_, notice)| notice.text().into_owned()).collect();
        assert_eq!(told, [remembered[0].words.as_str(), "of this node"]);
    }
}
