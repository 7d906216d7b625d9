//! Detects invariant violations as they happen.

use std::hash::{Hash, Hasher};

use clusreg::VecMap;
use wolfden_engine::replica::{
    MessageKind, Payload, RaftMessage, RaftSnapshot, ReplicaOutput, VoterId,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ViolationKind {
    TwoLeaders,
    /// Two replicas committed different entries at one index.
    Diverged,
    SkippedEntry,
    /// A restored snapshot differs from the committed log.
    WrongSnapshot,
    /// A read missed an entry that was committed before it began.
    StaleRead,
    ReadBeforeApply,
    UnrequestedRead,
    /// The replicas did not converge after the faults had ended.
    NotSettled,
    Panic,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Violation {
    pub(crate) kind: ViolationKind,
    /// For the report of a failed test.
    pub(crate) detail: String,
}

/// FNV-1a: the same on every machine and in every process.
struct Fnv(u64);

impl Hasher for Fnv {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3);
        }
    }
}

#[derive(Default)]
pub(crate) struct Checker {
    /// The committed entries, by index.
    entries: VecMap<u64, (u64, Payload)>,
    /// The leader of each term, with its incarnation.
    leaders: VecMap<u64, (VoterId, u32)>,
    /// The first invariant violation.
    pub(crate) violation: Option<Violation>,
    /// A hash of every output of every host.
    pub(crate) trace_hash: u64,
    pub(crate) reads: u64,
    pub(crate) installs: u64,
}

impl Checker {
    pub(crate) fn require(
        &mut self,
        holds: bool,
        kind: ViolationKind,
        detail: impl FnOnce() -> String,
    ) {
        if !holds && self.violation.is_none() {
            self.violation = Some(Violation { kind, detail: detail() });
        }
    }

    /// The highest index that any host has applied, and so may have acknowledged to a client.
    pub(crate) fn committed(&self) -> u64 {
        self.entries.iter().next_back().map_or(1, |(index, _)| *index)
    }

    /// The operations up to an index, in order.
    pub(crate) fn operations_up_to(&self, up_to: u64) -> Vec<u64> {
        let mut ops = Vec::new();
        for (_, payload) in self.entries.range(..=up_to).map(|(_, entry)| entry) {
            if let Payload::Data(data) = payload {
                ops.push(super::decode_op(data));
            }
        }
        ops
    }

    pub(crate) fn term_count(&self) -> usize {
        self.leaders.len()
    }

    pub(crate) fn hash_output(&mut self, now: u64, id: VoterId, out: &ReplicaOutput) {
        let mut hasher = Fnv(self.trace_hash ^ 0xcbf2_9ce4_8422_2325);
        (now, id, out).hash(&mut hasher);
        self.trace_hash = hasher.finish();
    }

    pub(crate) fn on_committed(&mut self, id: VoterId, index: u64, term: u64, payload: Payload) {
        let recorded = self.entries.entry(index).or_insert_with(|| (term, payload.clone()));
        let same = *recorded == (term, payload);
        let recorded = format!("{recorded:?}");
        self.require(same, ViolationKind::Diverged, || {
            format!("{id} diverged at {index}, term {term}; it was {recorded}")
        });
    }

    pub(crate) fn on_restored(&mut self, id: VoterId, snapshot: &RaftSnapshot, state: &[u64]) {
        self.installs += 1;
        let expected = self.operations_up_to(snapshot.index);
        let same = expected == state;
        self.require(same, ViolationKind::WrongSnapshot, || {
            format!(
                "{id} restored a wrong state at {}: {state:?}, not {expected:?}",
                snapshot.index
            )
        });
    }

    pub(crate) fn on_leader(&mut self, term: u64, id: VoterId, incarnation: u32) {
        let first = *self.leaders.entry(term).or_insert((id, incarnation));
        self.require(first == (id, incarnation), ViolationKind::TwoLeaders, || {
            format!("two leaders in term {term}: {first:?} and {id} (incarnation {incarnation})")
        });
    }

    /// The sender of an append, heartbeat or snapshot counts as a leader, announced or not.
    pub(crate) fn on_message(&mut self, message: &RaftMessage, incarnation: u32) {
        if matches!(
            message.kind,
            MessageKind::Append | MessageKind::Heartbeat | MessageKind::Snapshot
        ) {
            self.on_leader(message.term, message.from, incarnation);
        }
    }

    pub(crate) fn on_read(
        &mut self,
        id: VoterId,
        context: u64,
        index: u64,
        floor: Option<u64>,
        applied: u64,
    ) {
        self.reads += 1;
        match floor {
            Some(floor) => {
                self.require(index >= floor, ViolationKind::StaleRead, || {
                    format!("stale read at {id}: index {index}, committed was {floor}")
                });
                self.require(applied >= index, ViolationKind::ReadBeforeApply, || {
                    format!("{id} answered a read at {index}, applied {applied}")
                });
            }
            None => self.require(false, ViolationKind::UnrequestedRead, || {
                format!("{id} answered read {context} which was never requested")
            }),
        }
    }
}
