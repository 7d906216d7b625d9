//! The log as raft-rs reads it: in memory, always current with the last write issued.
//!
//! It is the store's content plus a tail of older entries that the store has already compacted, so
//! that a slightly lagging follower gets entries rather than a snapshot. raft-rs owns it and
//! reaches it through its `Storage` trait.

use std::collections::VecDeque;

use raft::eraftpb::{self, Entry};
use raft::{GetEntriesContext, RaftState, Storage, StorageError};

use super::raft_conversions::{
    entry_to_raft, hard_state_to_raft, snapshot_to_raft, voters_to_raft,
};
use super::stored_state::{HardState, Position, RaftSnapshot, StoredState};
use super::voters::VoterId;

pub(super) struct Log {
    /// The hard state at startup; raft-rs reads it once.
    initial_hard_state: HardState,
    /// The newest snapshot.
    snapshot: RaftSnapshot,
    /// The entry before the first one kept; its term is still known.
    floor: Position,
    /// What follows the floor, without gaps.
    entries: VecDeque<Entry>,
    /// Sabotage of rule 7.
    snapshot_for_anyone: bool,
}

impl Log {
    /// Builds the log from `stored`, which the caller must have checked.
    pub(super) fn new(stored: StoredState, snapshot_for_anyone: bool) -> Log {
        let commit = stored.hard_state.commit.max(stored.snapshot.index);
        Log {
            initial_hard_state: HardState { commit, ..stored.hard_state },
            floor: Position { index: stored.snapshot.index, term: stored.snapshot.term },
            snapshot: stored.snapshot,
            entries: stored.entries.into_iter().map(entry_to_raft).collect(),
            snapshot_for_anyone,
        }
    }

    pub(super) fn latest_snapshot(&self) -> &RaftSnapshot {
        &self.snapshot
    }

    pub(super) fn last(&self) -> u64 {
        self.floor.index + self.entries.len() as u64
    }

    /// Removes everything from the first new entry on and appends.
    pub(super) fn append(&mut self, new: &[Entry]) {
        let Some(first) = new.first() else { return };
        assert!(
            self.floor.index < first.index && first.index <= self.last() + 1,
            "raft-rs writes entries that are contiguous with its log"
        );
        self.entries.truncate((first.index - self.floor.index - 1) as usize);
        self.entries.extend(new.iter().cloned());
    }

    /// A leader's snapshot replaces everything.
    pub(super) fn install(&mut self, snapshot: RaftSnapshot) {
        self.floor = Position { index: snapshot.index, term: snapshot.term };
        self.snapshot = snapshot;
        self.entries.clear();
    }

    /// Replaces the snapshot with a local one and drops the entries it covers, except the last
    /// `tail`.
    pub(super) fn compact(&mut self, snapshot: RaftSnapshot, tail: u64) {
        let new_floor = snapshot.index.saturating_sub(tail).max(self.floor.index);
        while self.floor.index < new_floor {
            let dropped =
                self.entries.pop_front().expect("an applied entry above the floor is in the log");
            self.floor = Position { index: dropped.index, term: dropped.term };
        }
        self.snapshot = snapshot;
    }

    /// The term of the entry at `index`, if it is still known.
    pub(super) fn term_at(&self, index: u64) -> Option<u64> {
        if index == self.floor.index {
            return Some(self.floor.term);
        }
        let offset = index.checked_sub(self.floor.index + 1)?;
        self.entries.get(offset as usize).map(|entry| entry.term)
    }
}

impl Storage for Log {
    fn initial_state(&self) -> raft::Result<RaftState> {
        Ok(RaftState::new(
            hard_state_to_raft(self.initial_hard_state),
            voters_to_raft(&self.snapshot.voters),
        ))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _context: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        if low <= self.floor.index {
            return Err(StorageError::Compacted.into());
        }
        if high > self.last() + 1 {
            return Err(StorageError::Unavailable.into());
        }

        let offset = |index: u64| (index - self.floor.index - 1) as usize;
        let mut entries: Vec<Entry> =
            self.entries.range(offset(low)..offset(high.max(low))).cloned().collect();
        raft::util::limit_size(&mut entries, max_size.into());
        Ok(entries)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        match self.term_at(index) {
            Some(term) => Ok(term),
            None if index < self.floor.index => Err(StorageError::Compacted.into()),
            None => Err(StorageError::Unavailable.into()),
        }
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.floor.index + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.last())
    }

    /// Returns the snapshot only for receivers that it lists as members: others would ignore it for
    /// ever (docs/internals/raft.md rule 7).
    fn snapshot(&self, request_index: u64, to: u64) -> raft::Result<eraftpb::Snapshot> {
        let is_member = self.snapshot.voters.contains(VoterId(to)) || self.snapshot_for_anyone;
        if !is_member || self.snapshot.index == 0 || self.snapshot.index < request_index {
            return Err(StorageError::SnapshotTemporarilyUnavailable.into());
        }
        Ok(snapshot_to_raft(self.snapshot.clone()))
    }
}
