//! Limits how many Online calls begin at a time.
//!
//! When a node is lost, thousands of resources may be due at once. If all began together, their
//! threads would leave the service no processor for its heartbeats, and the surviving nodes would
//! lose each other too. So a call waits here while [`MAX_STARTING`] others have neither ended nor
//! lasted [`STARTING_PERIOD`]; one that takes longer is waiting for something.

use std::collections::{BTreeMap, VecDeque};

use wolfden_api::{Guid, Millis, Time};

const MAX_STARTING: usize = 64;

const STARTING_PERIOD: Millis = Millis(200);

/// The Online calls of a node that have not been sent, and those that have just been.
pub(super) struct OnlineQueue<Call> {
    waiting: BTreeMap<Guid, Call>,
    /// In the order of their arrival. It may name resources that no longer wait.
    order: VecDeque<Guid>,
    /// Each with the time until which it counts, the earliest first.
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

    /// The resource is online, or will not be.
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
