//! Limits how many Online calls begin at a time.
//!
//! When a node is lost, thousands of resources may be due at once. If all began together, their
//! threads would leave the service no processor for its heartbeats, and the surviving nodes would
//! lose each other too. So at most [`MAX_STARTING`] calls are starting at a time. A call stops
//! counting when it ends, or after [`STARTING_PERIOD`]: by then it is probably waiting for
//! something rather than using a processor.

use std::collections::{BTreeMap, VecDeque};

use wolfden_api::{Guid, Millis, Time};

const MAX_STARTING: usize = 64;

const STARTING_PERIOD: Millis = Millis(200);

/// The Online calls of a node that have not been sent, and those that have just been.
pub(super) struct OnlineQueue<Call> {
    waiting: BTreeMap<Guid, Call>,
    /// The keys of `waiting` in order of arrival. It may also name resources that no longer wait.
    order: VecDeque<Guid>,
    /// The calls that were just sent, each with the time until which it counts, earliest first.
    starting: VecDeque<(Guid, Time)>,
}

impl<Call> OnlineQueue<Call> {
    pub(super) fn new() -> Self {
        OnlineQueue { waiting: BTreeMap::new(), order: VecDeque::new(), starting: VecDeque::new() }
    }

    pub(super) fn push(&mut self, resource: Guid, call: Call) {
        self.waiting.insert(resource, call);
        self.order.push_back(resource);
    }

    /// The next call that may be sent now.
    pub(super) fn pop(&mut self, now: Time) -> Option<Call> {
        if self.order.is_empty() {
            return None;
        }

        self.starting.retain(|(_, until)| now < *until);
        while self.starting.len() < MAX_STARTING {
            let resource = self.order.pop_front()?;
            if let Some(call) = self.waiting.remove(&resource) {
                self.starting.push_back((resource, now + STARTING_PERIOD));
                return Some(call);
            }
        }
        None
    }

    /// Takes the call of a resource out of turn, if it has one that waits.
    pub(super) fn remove(&mut self, resource: Guid) -> Option<Call> {
        self.waiting.remove(&resource)
    }

    /// Frees the place of a resource whose Online call has succeeded or failed.
    pub(super) fn on_ended(&mut self, resource: Guid) {
        self.starting.retain(|(starting, _)| *starting != resource);
    }

    /// When [`OnlineQueue::pop`] has another call at the latest.
    pub(super) fn next_deadline(&self) -> Option<Time> {
        if self.waiting.is_empty() {
            return None;
        }
        self.starting.front().map(|(_, until)| *until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_begin_in_order_as_others_end_or_last() {
        const LIMIT: u128 = MAX_STARTING as u128;
        let mut queue = OnlineQueue::new();
        let pop_all = |queue: &mut OnlineQueue<u128>, now| {
            std::iter::from_fn(|| queue.pop(now)).collect::<Vec<_>>()
        };
        (0..LIMIT + 4).for_each(|id| queue.push(Guid(id), id));
        assert_eq!(pop_all(&mut queue, Time(0)), (0..LIMIT).collect::<Vec<_>>());
        assert_eq!(queue.remove(Guid(LIMIT)), Some(LIMIT));
        queue.on_ended(Guid(5));
        assert_eq!(pop_all(&mut queue, Time(1)), [LIMIT + 1]);
        let deadline = queue.next_deadline().expect("two calls wait");
        assert_eq!(deadline, Time(0) + STARTING_PERIOD);
        assert_eq!(pop_all(&mut queue, deadline - Millis(1)), [0_u128; 0]);
        assert_eq!(pop_all(&mut queue, deadline), [LIMIT + 2, LIMIT + 3]);
        assert_eq!(queue.next_deadline(), None);
    }
}
