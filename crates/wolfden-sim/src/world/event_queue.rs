//! A world's event queue, ordered by time and, within a millisecond, by insertion.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use wolfden_api::Time;

use super::events::SimEvent;

/// Events are large, so they stay in their slots, and the heap holds only indexes.
#[derive(Default)]
pub(super) struct EventQueue {
    /// Time, sequence number, slot.
    heap: BinaryHeap<Reverse<(Time, u64, usize)>>,
    slots: Vec<Option<SimEvent>>,
    free: Vec<usize>,
    next_sequence: u64,
    /// The time and slot of the event that was pushed last.
    last: Option<(Time, usize)>,
}

impl EventQueue {
    pub(super) fn push(&mut self, at: Time, event: SimEvent) {
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() - 1
        });
        self.slots[slot] = Some(event);
        self.heap.push(Reverse((at, self.next_sequence, slot)));
        self.next_sequence += 1;
        self.last = Some((at, slot));
    }

    pub(super) fn next_at(&self) -> Option<Time> {
        self.heap.peek().map(|Reverse((at, ..))| *at)
    }

    pub(super) fn pop(&mut self) -> Option<(Time, SimEvent)> {
        let Reverse((at, _, slot)) = self.heap.pop()?;
        self.free.push(slot);
        Some((at, self.slots[slot].take()?))
    }

    /// The event pushed last, if it is scheduled for this time and still pending.
    pub(super) fn last_pushed_at(&mut self, at: Time) -> Option<&mut SimEvent> {
        let (_, slot) = self.last.filter(|(time, _)| *time == at)?;
        self.slots[slot].as_mut()
    }
}
