//! A world's event queue, ordered by time and, within a millisecond, by insertion.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use cluster_engine::Time;

use super::happenings::Happening;

/// Happenings are large, so they stay in their slots, and only numbers are kept in order.
#[derive(Default)]
pub(super) struct Agenda {
    /// Time, how many were planned before, slot.
    order: BinaryHeap<Reverse<(Time, u64, usize)>>,
    slots: Vec<Option<Happening>>,
    free: Vec<usize>,
    planned: u64,
    last: Option<(Time, usize)>,
}

impl Agenda {
    pub(super) fn push(&mut self, at: Time, happening: Happening) {
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() - 1
        });
        self.slots[slot] = Some(happening);
        self.order.push(Reverse((at, self.planned, slot)));
        self.planned += 1;
        self.last = Some((at, slot));
    }

    pub(super) fn next_at(&self) -> Option<Time> {
        self.order.peek().map(|Reverse((at, ..))| *at)
    }

    pub(super) fn pop(&mut self) -> Option<(Time, Happening)> {
        let Reverse((at, _, slot)) = self.order.pop()?;
        self.free.push(slot);
        Some((at, self.slots[slot].take()?))
    }

    /// What was planned last, if that is for this time and has not happened.
    pub(super) fn last_at(&mut self, at: Time) -> Option<&mut Happening> {
        let (_, slot) = self.last.filter(|(planned_for, _)| *planned_for == at)?;
        self.slots[slot].as_mut()
    }
}
