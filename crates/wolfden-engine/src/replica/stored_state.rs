//! What a replica keeps on its disk, as plain data, and what each write does to it.
//!
//! The replica never touches a disk. It says `Persist { n, writes }`, the driver makes the batch
//! durable, and after a restart the driver hands back one [`StoredState`]. [`StoredState::write`]
//! is the reference for what a store has to do: a real store may lay the bytes out as it likes, as
//! long as reading them back gives the same `StoredState`.

use bytes::Bytes;
use clusreg::VecMap;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::voters::{VoterChange, VoterId, Voters, VotersError};

/// The highest index and term accepted from outside. Far above anything a cluster reaches, far
/// below overflow.
pub const MAX_POSITION: u64 = 1 << 62;

/// The index and term of a log entry.
#[derive(
    Serialize, Deserialize, Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default,
)]
pub struct Position {
    /// 1 is a cluster's first entry; 0 means "before everything".
    pub index: u64,
    /// The term of the leader that wrote the entry.
    pub term: u64,
}

/// Raft's persistent state of one voter: it never goes back to an earlier term and never votes
/// twice in one.
#[derive(Serialize, Deserialize, Copy, Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct HardState {
    /// The newest term this voter has heard of.
    pub term: u64,
    /// Whom it voted for in that term; 0 for nobody yet.
    pub vote: u64,
    /// The known commit index. May lag, but is never too high.
    pub commit: u64,
}

/// A store's high-water marks: its durable term, and its last committed, durable entry. They
/// decrease only if the store is rolled back.
#[derive(Serialize, Deserialize, Copy, Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct LogPosition {
    pub term: u64,
    pub index: u64,
}

impl LogPosition {
    /// Is this log position at or beyond `earlier`?
    #[must_use]
    pub fn covers(self, earlier: LogPosition) -> bool {
        self.term >= earlier.term && self.index >= earlier.index
    }

    /// The maximum of both, field by field.
    #[must_use]
    pub fn field_max(self, other: LogPosition) -> LogPosition {
        LogPosition { term: self.term.max(other.term), index: self.index.max(other.index) }
    }
}

/// A node's record of another node's store.
#[derive(Serialize, Deserialize, Copy, Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct PeerRecord {
    /// The newest incarnation seen using it.
    pub incarnation: u64,
    /// Its high-water marks.
    pub position: LogPosition,
}

/// What one entry of the log carries.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Hash, Debug)]
pub enum EntryBody {
    /// Nothing: a new leader's first entry.
    Empty,
    /// What the caller proposed.
    Data(Bytes),
    /// A change of the voters.
    Change(VoterChange),
}

/// One entry of the log.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Hash, Debug)]
pub struct LogEntry {
    /// Counted from 1 without gaps.
    pub index: u64,
    /// The term of the leader that wrote it.
    pub term: u64,
    pub body: EntryBody,
}

/// The replicated state as of one applied index, with the voters that were in force there.
///
/// The voters live here and nowhere else: at a restart later changes are applied again from the log
/// (docs/internals/raft.md rule 8).
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RaftSnapshot {
    /// The last entry that is contained.
    pub index: u64,
    /// The term of that entry.
    pub term: u64,
    /// The voters after that entry.
    pub voters: Voters,
    /// The state machine's own bytes; the replica does not look inside.
    pub data: Bytes,
}

/// One change of a store. The writes of one `Persist` are one atomic batch, and batches become
/// durable in order.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Hash, Debug)]
pub enum Write {
    /// Replaces the hard state.
    HardState(HardState),
    /// Never empty, without gaps. Removes every entry from `entries[0].index` on, then appends
    /// these.
    Entries(Vec<LogEntry>),
    /// An installed leader's snapshot. It replaces the snapshot **and the whole log**, above and
    /// below its index, because the log did not match it.
    Snapshot(RaftSnapshot),
    /// The replica's own snapshot at an applied index: it replaces the snapshot, entries up to and
    /// including its index go, and **every entry above stays**.
    Compact(RaftSnapshot),
    /// Replaces the records of other stores.
    PeerRecords(VecMap<VoterId, PeerRecord>),
}

/// A store's contents at startup. The entries follow the snapshot without a gap.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct StoredState {
    pub hard_state: HardState,
    /// The newest snapshot; index 0 in an empty store.
    pub snapshot: RaftSnapshot,
    /// What follows the snapshot.
    pub entries: Vec<LogEntry>,
    /// Records of other nodes' stores.
    pub peer_records: VecMap<VoterId, PeerRecord>,
}

/// Why a store cannot be used: it is damaged, or it is the wrong one for the purpose.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum StoredStateError {
    /// An entry's index does not match its position in the list.
    #[error(
        "log entry {expected} is missing, entry {found} is in its place; rebuild this store from \
         its peers"
    )]
    Gap {
        /// The expected index.
        expected: u64,
        /// The actual index.
        found: u64,
    },
    /// Terms never fall from one entry to the next.
    #[error(
        "log entry {index} has term {term}, less than the entry before it; rebuild this store from \
         its peers"
    )]
    TermDecreases { index: u64, term: u64 },
    /// The hard state is older than the log, so promises have been lost.
    #[error(
        "the store remembers term {hard} but its log reaches term {log}; rebuild it from its peers \
         under a new id"
    )]
    StaleHardState {
        /// The term of the hard state.
        hard: u64,
        /// The term of the last entry.
        log: u64,
    },
    /// Committed entries are missing.
    #[error(
        "entry {commit} is committed but the log ends at {last}; rebuild this store from its peers \
         under a new id"
    )]
    CommitBeyondLog {
        /// The committed index.
        commit: u64,
        /// The last index.
        last: u64,
    },
    /// The set of voters is unusable.
    #[error("the voters of the snapshot at {index} are unusable: {fault}")]
    Voters {
        /// The snapshot.
        index: u64,
        fault: VotersError,
    },
    /// An index or a term beyond [`MAX_POSITION`].
    #[error("index or term {0} is out of range; rebuild this store from its peers")]
    OutOfRange(u64),
    /// Forcing quorum on an empty store would make an empty cluster out of nothing.
    #[error(
        "the store is empty and holds no cluster state; force quorum on a node that was a member"
    )]
    Empty,
    /// The store records the eviction of its own node, so quorum cannot be forced with it.
    #[error("this node was evicted from the cluster; use a node that is still a member")]
    Evicted,
    /// An entry's or snapshot's payload is unreadable.
    #[error(
        "the data of entry {0} cannot be read; it was written by another version, or is damaged"
    )]
    Unreadable(u64),
    /// Id 0 means "nobody".
    #[error("id 0 is not a voter; take an id above 0")]
    IdZero,
}

impl StoredState {
    /// A new cluster's initial store: `data` is the state at index 1 and term 1. All initial voters
    /// and learners start from identical stores.
    pub fn bootstrap(voters: Voters, data: Vec<u8>) -> StoredState {
        StoredState {
            hard_state: HardState { term: 1, vote: 0, commit: 1 },
            snapshot: RaftSnapshot { index: 1, term: 1, voters, data: data.into() },
            ..StoredState::default()
        }
    }

    /// A new member's store. It belongs to no cluster until a leader that knows its id sends a
    /// snapshot.
    pub fn empty() -> StoredState {
        StoredState::default()
    }

    /// The index of the last entry, or of the snapshot when no entry follows it.
    pub fn last_index(&self) -> u64 {
        self.entries.last().map_or(self.snapshot.index, |entry| entry.index)
    }

    /// The term of the entry at `index`; `None` if the log does not reach it, or if it precedes the
    /// snapshot's last entry.
    pub fn term_at(&self, index: u64) -> Option<u64> {
        if index == self.snapshot.index {
            return Some(self.snapshot.term);
        }
        let position = self.entries.binary_search_by_key(&index, |entry| entry.index).ok()?;
        Some(self.entries[position].term)
    }

    /// Orders the stores of one lineage as an election does: by the last entry's term, and then by
    /// its index. The greater store has every committed entry that the other has.
    pub fn recency(&self) -> (u64, u64) {
        (self.entries.last().map_or(self.snapshot.term, |entry| entry.term), self.last_index())
    }

    /// The [`LogPosition`] of an incarnation that starts from this store.
    pub fn log_position(&self) -> LogPosition {
        LogPosition { term: self.hard_state.term, index: self.last_index() }
    }

    /// The reference implementation of a store: applies one batch, in order.
    ///
    /// Entries at or below the snapshot are ignored rather than stored twice; a replica does not
    /// write them.
    pub fn write(&mut self, batch: &[Write]) {
        for write in batch {
            match write {
                Write::HardState(hard) => self.hard_state = *hard,
                Write::Entries(entries) => {
                    if let Some(first) = entries.first() {
                        self.entries
                            .truncate(self.entries.partition_point(|old| old.index < first.index));
                    }
                    let floor = self.snapshot.index;
                    self.entries
                        .extend(entries.iter().filter(|entry| entry.index > floor).cloned());
                }
                Write::Snapshot(snapshot) => {
                    self.snapshot = snapshot.clone();
                    self.entries.clear();
                }
                Write::Compact(snapshot) => {
                    self.entries.retain(|old| old.index > snapshot.index);
                    self.snapshot = snapshot.clone();
                }
                Write::PeerRecords(peers) => self.peer_records = peers.clone(),
            }
        }
    }

    /// Checks a store's contents before a replica is built on them.
    ///
    /// # Errors
    /// The first fault found. The store is not touched.
    pub fn check(&self) -> Result<(), StoredStateError> {
        let snapshot = &self.snapshot;
        for number in [snapshot.index, snapshot.term, self.hard_state.term, self.hard_state.commit]
        {
            if number > MAX_POSITION {
                return Err(StoredStateError::OutOfRange(number));
            }
        }
        if snapshot.index > 0 || !snapshot.voters.is_empty() {
            let fault = |fault| StoredStateError::Voters { index: snapshot.index, fault };
            snapshot.voters.check().map_err(fault)?;
        }

        let mut previous = Position { index: snapshot.index, term: snapshot.term };
        for entry in &self.entries {
            if entry.index > MAX_POSITION || entry.term > MAX_POSITION {
                return Err(StoredStateError::OutOfRange(entry.index.max(entry.term)));
            }
            if entry.index != previous.index + 1 {
                return Err(StoredStateError::Gap {
                    expected: previous.index + 1,
                    found: entry.index,
                });
            }
            if entry.term < previous.term || entry.term == 0 {
                return Err(StoredStateError::TermDecreases {
                    index: entry.index,
                    term: entry.term,
                });
            }
            previous = Position { index: entry.index, term: entry.term };
        }

        if self.hard_state.term < previous.term {
            return Err(StoredStateError::StaleHardState {
                hard: self.hard_state.term,
                log: previous.term,
            });
        }
        if self.hard_state.commit > previous.index {
            return Err(StoredStateError::CommitBeyondLog {
                commit: self.hard_state.commit,
                last: previous.index,
            });
        }
        Ok(())
    }

    /// Force quorum: turns the store of one survivor into a cluster of its own
    /// (docs/internals/raft.md section 6).
    ///
    /// This is the replica's part of [`StoredState::force_quorum`]. The log's tail is kept, because
    /// it may hold acknowledged writes; voter changes in it become empty entries, because they
    /// refer to former members.
    ///
    /// # Errors
    /// [`StoredStateError::Empty`] on a store that never belonged to a cluster, or what
    /// [`StoredState::check`] finds.
    pub fn force_sole_voter(&mut self, voter: VoterId) -> Result<(), StoredStateError> {
        if self.snapshot.index == 0 {
            return Err(StoredStateError::Empty);
        }
        if voter.0 == 0 {
            return Err(StoredStateError::IdZero);
        }
        self.check()?;

        self.snapshot.voters = Voters { voters: [voter].into(), learners: Default::default() };
        for entry in &mut self.entries {
            match entry.body {
                EntryBody::Change(_) => entry.body = EntryBody::Empty,
                EntryBody::Empty | EntryBody::Data(_) => {}
            }
        }
        self.hard_state.term += 1;
        self.hard_state.vote = 0;
        Ok(())
    }
}
