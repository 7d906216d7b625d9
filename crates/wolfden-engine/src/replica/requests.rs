//! Requests to a replica: proposals, reads, voter changes, leadership transfer, snapshots. Each is
//! validated first, because raft-rs silently ignores much of what it cannot do.

use bytes::Bytes;
use raft::ProgressState;

use super::outputs::{
    MAX_PROPOSAL_BYTES, MAX_SNAPSHOT_BYTES, MAX_UNPERSISTED, PROMOTE_LAG_ENTRIES, ReplicaOutput,
    ReplicaRefusal,
};
use super::raft_conversions::{change_bytes, change_to_raft};
use super::raft_node::Replica;
use super::stored_state::{Position, RaftSnapshot, Write};
use super::voters::{VoterChange, VoterId};

impl Replica {
    /// Appends one entry with `data`. Leader only. The caller gathers many commands into one
    /// proposal while [`Replica::can_take_proposals`] is false, so that they share one write.
    ///
    /// The proposal is committed when an entry with the returned index **and** term is emitted.
    /// Another term at that index means that it was lost with its leader.
    ///
    /// # Errors
    /// [`ReplicaRefusal`]; nothing was appended.
    pub fn propose(&mut self, data: Vec<u8>) -> Result<Position, ReplicaRefusal> {
        self.check_leading()?;
        if data.is_empty() {
            return Err(ReplicaRefusal::EmptyProposal);
        }
        if data.len() > MAX_PROPOSAL_BYTES {
            return Err(ReplicaRefusal::TooLarge { size: data.len(), limit: MAX_PROPOSAL_BYTES });
        }
        if self.unpersisted() >= MAX_UNPERSISTED {
            return Err(ReplicaRefusal::Full);
        }

        let proposed = self.raw.propose(Vec::new(), data);
        self.set_election_timeout();
        match proposed {
            Ok(()) => Ok(self.last_position()),
            // The other reasons for dropping a proposal were excluded above.
            Err(raft::Error::ProposalDropped) => Err(ReplicaRefusal::Full),
            Err(error) => Err(ReplicaRefusal::Raft(error.into())),
        }
    }

    /// True when a proposal would be written at once: this replica leads, and no batch or
    /// leadership transfer is in progress.
    pub fn can_take_proposals(&self) -> bool {
        !self.is_waiting_for_disk() && self.check_leading().is_ok()
    }

    /// Appends a voter change. Leader only, one at a time. It takes effect with `Payload::Voters`;
    /// a later leader may drop it.
    ///
    /// Keep a removed replica running until the others have a known leader: they may still need its
    /// vote if they missed the change.
    ///
    /// # Errors
    /// [`ReplicaRefusal`]; nothing was appended.
    pub fn change_voters(&mut self, change: VoterChange) -> Result<Position, ReplicaRefusal> {
        self.check_leading()?;
        let raft = &self.raw.raft;
        if !raft.apply_to_current_term() {
            return Err(ReplicaRefusal::TooEarly { term: raft.term });
        }
        // raft-rs would silently turn a second change into an empty entry.
        if raft.has_pending_conf() {
            return Err(ReplicaRefusal::ChangePending);
        }

        change.apply_to(&self.voters)?;
        match change {
            VoterChange::Promote(id) => self.check_caught_up(id)?,
            VoterChange::Demote(id) | VoterChange::Remove(id)
                if id == self.config.id && !self.config.sabotage.serve_as_non_voter =>
            {
                return Err(ReplicaRefusal::Leader(id));
            }
            VoterChange::AddLearner(_) | VoterChange::Demote(_) | VoterChange::Remove(_) => {}
        }

        let proposed = self.raw.propose_conf_change(change_bytes(change), change_to_raft(change));
        self.set_election_timeout();
        match proposed {
            Ok(()) => Ok(self.last_position()),
            Err(raft::Error::ProposalDropped) => Err(ReplicaRefusal::Full),
            Err(error) => Err(ReplicaRefusal::Raft(error.into())),
        }
    }

    /// Asks for a linearizable read. The answer is [`ReplicaOutput::ReadReady`] or
    /// [`ReplicaOutput::ReadLost`] with the same `context`; while no majority answers, it waits
    /// until leadership is lost (two leases at most).
    ///
    /// # Errors
    /// [`ReplicaRefusal`]; no answer will come.
    pub fn read(&mut self, context: u64) -> Result<(), ReplicaRefusal> {
        if !self.is_leader() {
            return Err(ReplicaRefusal::NotLeader { leader: self.leader() });
        }
        if !self.raw.raft.commit_to_current_term() {
            return Err(ReplicaRefusal::TooEarly { term: self.term() });
        }
        self.reads.enqueue(context)
    }

    /// Transfers leadership to `to`. Proposals are refused meanwhile. Aborted after
    /// `election_ticks` if `to` does not take over.
    ///
    /// # Errors
    /// [`ReplicaRefusal`] when this replica does not lead or `to` cannot.
    pub fn transfer(&mut self, to: VoterId) -> Result<(), ReplicaRefusal> {
        if !self.is_leader() {
            return Err(ReplicaRefusal::NotLeader { leader: self.leader() });
        }
        if !self.voters.voters.contains(&to) {
            return Err(ReplicaRefusal::NotVoter(to));
        }
        self.raw.transfer_leader(to.0);
        self.set_election_timeout();
        Ok(())
    }

    /// Stores the state at `index` as the new snapshot and compacts the log below it. `data` is the
    /// state after applying exactly the entries up to `index`, which may trail the applied index.
    ///
    /// # Errors
    /// [`ReplicaRefusal`]; the old snapshot stays.
    pub fn take_snapshot(
        &mut self,
        index: u64,
        data: impl Into<Bytes>,
    ) -> Result<(), ReplicaRefusal> {
        let data = data.into();
        if self.installing.is_some() || self.is_installing() {
            return Err(ReplicaRefusal::Installing);
        }
        let newest = self.snapshot().index;
        if index <= newest || index > self.applied {
            return Err(ReplicaRefusal::SnapshotIndex { index, newest, applied: self.applied });
        }
        if data.len() > MAX_SNAPSHOT_BYTES {
            return Err(ReplicaRefusal::TooLarge { size: data.len(), limit: MAX_SNAPSHOT_BYTES });
        }

        let snapshot = self.snapshot_at(index, data);
        self.history = self.history.split_off(&index);
        self.history.insert(index, snapshot.voters.clone());

        self.raw.mut_store().compact(snapshot.clone(), self.config.tail_entries.into());
        self.update_has_new_member();

        let writes =
            self.take_deferred_commit().into_iter().chain([Write::Compact(snapshot)]).collect();
        self.issued += 1;
        self.out.push(ReplicaOutput::Persist { n: self.issued, writes });
        Ok(())
    }

    /// A snapshot with `data`, the state at `index`. That entry must be applied and not compacted.
    pub(crate) fn snapshot_at(&self, index: u64, data: Bytes) -> RaftSnapshot {
        let term = self.term_at(index).expect("an applied index from the snapshot on has a term");
        let (_, voters) =
            self.history.range(..=index).next_back().expect("the history begins at the snapshot");
        RaftSnapshot { index, term, voters: voters.clone(), data }
    }

    /// True when the caller should take a snapshot: the log has grown by `snapshot_entries`, or a
    /// new member is not named in the newest snapshot and so cannot start from it (rule 7).
    pub fn snapshot_due(&self) -> bool {
        let newest = self.snapshot();
        let grown = self.applied - newest.index.min(self.applied);
        grown > 0 && (grown >= self.config.snapshot_entries.into() || self.has_new_member)
    }

    /// Recomputes whether a member is missing from the newest snapshot.
    pub(super) fn update_has_new_member(&mut self) {
        let named = &self.snapshot().voters;
        self.has_new_member =
            self.voters.voters.iter().chain(&self.voters.learners).any(|id| !named.contains(*id));
    }

    fn check_leading(&self) -> Result<(), ReplicaRefusal> {
        if !self.is_leader() {
            return Err(ReplicaRefusal::NotLeader { leader: self.leader() });
        }
        match self.raw.raft.lead_transferee {
            Some(to) => Err(ReplicaRefusal::TransferInProgress { to: VoterId(to) }),
            None => Ok(()),
        }
    }

    /// A dead or empty learner with a vote could block the others for ever.
    fn check_caught_up(&self, id: VoterId) -> Result<(), ReplicaRefusal> {
        let last = self.last_index();
        let progress = self.raw.raft.prs().get(id.0);
        let matched = progress.map_or(0, |progress| progress.matched);
        let is_receiving_snapshot =
            progress.is_some_and(|progress| progress.state == ProgressState::Snapshot);
        let is_silent =
            self.silent_for(id).is_none_or(|ticks| ticks > self.config.election_ticks.into());

        if is_receiving_snapshot
            || is_silent
            || matched == 0
            || matched + PROMOTE_LAG_ENTRIES < last
        {
            return Err(ReplicaRefusal::LearnerBehind { id, matched, last });
        }
        Ok(())
    }

    fn last_position(&self) -> Position {
        Position { index: self.last_index(), term: self.term() }
    }
}
