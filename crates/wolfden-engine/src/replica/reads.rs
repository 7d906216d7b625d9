//! Linearizable reads, in rounds.
//!
//! One round confirms leadership with a majority for all queued reads, then the next may start. So
//! the number of messages does not grow with the number of reads, and reads cost no disk writes
//! (docs/internals/raft.md rule 5).

use clusreg::{VecMap, VecSet};

use super::outputs::{MAX_WAITING_READS, ReplicaRefusal};

/// One confirmation of leadership, and the reads that wait for it.
struct Round {
    number: u64,
    /// The term in which the round was opened.
    term: u64,
    contexts: Vec<u64>,
}

/// The pending reads. Each is identified by its *context*, a number that the caller chooses.
#[derive(Default)]
pub(super) struct Reads {
    /// Every read context without a result yet.
    waiting: VecSet<u64>,
    /// Contexts queued since the current round was opened.
    queued: Vec<u64>,
    /// The number of the newest round; never reused while the replica runs.
    last_round: u64,
    /// The round in progress.
    round: Option<Round>,
    /// Confirmed reads, by the log index that must be applied first.
    confirmed: VecMap<u64, Vec<u64>>,
}

impl Reads {
    pub(super) fn is_idle(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(super) fn enqueue(&mut self, context: u64) -> Result<(), ReplicaRefusal> {
        if self.waiting.len() >= MAX_WAITING_READS {
            return Err(ReplicaRefusal::TooManyReads);
        }
        if !self.waiting.insert(context) {
            return Err(ReplicaRefusal::DuplicateRead(context));
        }
        self.queued.push(context);
        Ok(())
    }

    /// True when reads are queued and no round is in progress.
    pub(super) fn wants_round(&self) -> bool {
        !self.queued.is_empty() && self.round.is_none()
    }

    /// Opens the next round with all queued reads. Returns the read index context for raft-rs.
    pub(super) fn open_round(&mut self, term: u64) -> Vec<u8> {
        self.last_round += 1;
        let contexts = std::mem::take(&mut self.queued);
        self.round = Some(Round { number: self.last_round, term, contexts });
        self.last_round.to_le_bytes().to_vec()
    }

    /// Records that a majority has confirmed the round with this context at `index`. Older rounds
    /// are ignored.
    pub(super) fn confirm(&mut self, bytes: &[u8], index: u64) {
        if let Some(round) = self.round.take_if(|round| round.number.to_le_bytes() == bytes) {
            self.confirmed.entry(index).or_default().extend(round.contexts);
        }
    }

    /// Takes the reads confirmed at an index that is applied by now, as (context, index).
    pub(super) fn take_ready(&mut self, applied: u64) -> Vec<(u64, u64)> {
        let later = self.confirmed.split_off(&(applied + 1));
        let ready = std::mem::replace(&mut self.confirmed, later);
        let ready: Vec<_> = ready
            .into_iter()
            .flat_map(|(index, contexts)| contexts.into_iter().map(move |c| (c, index)))
            .collect();
        for (context, _) in &ready {
            self.waiting.remove(context);
        }
        ready
    }

    /// Takes the reads that raft-rs has dropped: those of a round from another term than
    /// `leader_term`, and all unconfirmed ones if this replica does not lead.
    pub(super) fn take_lost(&mut self, leader_term: Option<u64>) -> Vec<u64> {
        let outdated = self.round.take_if(|round| Some(round.term) != leader_term);
        let mut lost = outdated.map(|round| round.contexts).unwrap_or_default();

        if leader_term.is_none() {
            lost.append(&mut self.queued);
        }
        for context in &lost {
            self.waiting.remove(context);
        }
        lost
    }
}
