//! Rebuilds the state from a store's snapshot and log, without starting a node.

use wolfden_api::NodeId;

use crate::replica::{
    LogEntry, Payload, RaftSnapshot, StoredState, StoredStateError, VoterId, Voters, Write,
};
use crate::state::{Applied, ClusterState};

/// Applies a store's log to its snapshot, with the same result as on a running node.
#[derive(Debug)]
pub struct Replay {
    state: ClusterState,
    /// The voters of the log. Just after a forced quorum, the state still lists the former ones.
    voters: Voters,
}

impl Replay {
    /// # Errors
    /// [`StoredStateError::Empty`] or [`StoredStateError::Unreadable`].
    pub fn new(snapshot: &RaftSnapshot) -> Result<Replay, StoredStateError> {
        if snapshot.index == 0 {
            return Err(StoredStateError::Empty);
        }
        let state = ClusterState::from_bytes(&snapshot.data)
            .map_err(|_| StoredStateError::Unreadable(snapshot.index))?;
        Ok(Replay { state, voters: snapshot.voters.clone() })
    }

    fn until(stored: &StoredState, index: u64) -> Result<Replay, StoredStateError> {
        stored.check()?;
        let mut replay = Replay::new(&stored.snapshot)?;
        for entry in stored.entries.iter().take_while(|entry| entry.index <= index) {
            replay.apply(entry)?;
        }
        Ok(replay)
    }

    /// Applies the next entry of the log.
    ///
    /// # Errors
    /// [`StoredStateError::Unreadable`].
    pub fn apply(&mut self, entry: &LogEntry) -> Result<Applied, StoredStateError> {
        let payload = Payload::of(entry.body.clone(), &mut self.voters);
        let applied = self.state.apply_payload(entry.index, &payload, false);
        applied.ok_or(StoredStateError::Unreadable(entry.index))
    }

    #[must_use]
    pub fn state(&self) -> &ClusterState {
        &self.state
    }
}

impl ClusterState {
    /// The state in a store after the entry at `index`, or the snapshot's state if that is newer.
    ///
    /// # Errors
    /// If the store is empty or inconsistent.
    pub fn from_store(stored: &StoredState, index: u64) -> Result<ClusterState, StoredStateError> {
        Ok(Replay::until(stored, index)?.state)
    }

    /// The state that the cluster has if the store of `node` is made authoritative: the snapshot
    /// with the whole log applied, committed or not.
    ///
    /// # Errors
    /// [`StoredStateError::Evicted`] if `node` is not part of that state. Its new lineage would
    /// supersede the stores of the members without being able to run a cluster. Other errors mean
    /// that the store is empty or inconsistent.
    pub fn authoritative(
        stored: &StoredState,
        node: NodeId,
    ) -> Result<ClusterState, StoredStateError> {
        let state = ClusterState::from_store(stored, stored.last_index())?;
        if state.nodes.contains_key(&node) { Ok(state) } else { Err(StoredStateError::Evicted) }
    }
}

impl StoredState {
    /// The store with which `node` starts when quorum is forced on it (docs/internals/raft.md
    /// section 6). Its `voter` is the only one.
    ///
    /// The caller must also raise the lineage number, or the old stores could form a second
    /// majority, and must give every returning node a new id and an empty store.
    ///
    /// # Errors
    /// Those of [`ClusterState::authoritative`].
    pub fn force_quorum(
        &self,
        node: NodeId,
        voter: VoterId,
    ) -> Result<StoredState, StoredStateError> {
        // Forcing erases the voter changes from the log, but later commands depend on what they
        // did: a witness is removed by the change that takes its vote. So the committed entries go
        // into the snapshot first.
        let mut forced = self.clone();
        forced.compact(self.hard_state.commit.max(self.snapshot.index), |_| {})?;
        forced.force_sole_voter(voter)?;
        ClusterState::authoritative(&forced, node)?;
        Ok(forced)
    }

    /// Replaces the log up to `index`, which must be in it and committed, with a snapshot. `change`
    /// may alter the state first.
    pub(super) fn compact(
        &mut self,
        index: u64,
        change: impl FnOnce(&mut ClusterState),
    ) -> Result<(), StoredStateError> {
        let Replay { mut state, voters } = Replay::until(self, index)?;
        change(&mut state);

        let term = self.term_at(index).expect("a store that was checked has its committed entries");
        let data = state.to_bytes().into();
        self.write(&[Write::Compact(RaftSnapshot { index, term, voters, data })]);
        self.hard_state.commit = self.hard_state.commit.max(index);
        Ok(())
    }
}
