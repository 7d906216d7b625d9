//! Turns raft-rs readies into outputs: what goes at once, what waits for the disk, and in what
//! order.
//!
//! raft-rs hands out its work in numbered *readies*. Each ready that writes becomes one batch,
//! `Persist { n }`; each that does not is attached to the previous batch. Three things wait for a
//! batch: the messages of a follower or candidate (they promise what the batch holds), the messages
//! of a leader whose term or vote is not durable yet, and the new state of an installed snapshot. A
//! heartbeat response promises nothing about the log, so it waits only for the term and vote.
//!
//! A *barrier* is the number of the batch that must be durable before a message is sent, and 0
//! means that there is nothing to wait for. The `sabotage` switches each disable one rule, and are
//! set only to validate the tests.

use raft::eraftpb::{Entry, EntryType, Message};
use raft::{Ready, StateRole};

use super::outputs::{MAX_HELD_MESSAGES, Payload, ReplicaOutput};
use super::raft_conversions::{
    change_to_raft, entry_from_raft, hard_state_from_raft, snapshot_from_raft, voters_from_raft,
};
use super::raft_node::{AnnouncedRole, DeferredCommit, PendingReady, PendingSnapshot, Replica};
use super::stored_state::{EntryBody, RaftSnapshot, Write};
use super::voters::{VoterChange, Voters};
use super::wire::{MessageKind, RaftMessage};

impl Replica {
    /// Everything to do since the last drain, in order. Called after every other call.
    pub fn drain(&mut self) -> Vec<ReplicaOutput> {
        self.open_read_round();
        while self.raw.has_ready() {
            self.emit_role_change();
            let ready = self.raw.ready();
            self.handle_ready(ready);
            self.open_read_round();
        }

        if !self.reads.is_idle() {
            for (context, index) in self.reads.take_ready(self.applied) {
                self.out.push(ReplicaOutput::ReadReady { context, index });
            }
            self.drop_lost_reads();
        }

        self.emit_role_change();
        self.set_election_timeout();
        std::mem::take(&mut self.out)
    }

    /// Whether there is nothing to drain.
    pub fn is_drained(&self) -> bool {
        self.out.is_empty() && self.reads.is_idle() && !self.raw.has_ready()
    }

    /// Emits one ready's outputs in order: the leader's messages, the batch of writes, the messages
    /// that depend on that batch, and the committed entries. A message whose barrier is not durable
    /// yet is deferred.
    fn handle_ready(&mut self, mut ready: Ready) {
        let number = ready.number();
        let leader_messages = ready.take_messages();
        let persisted_messages = ready.take_persisted_messages();
        let committed = ready.take_committed_entries();
        let read_states = ready.take_read_states();
        let writes = self.collect_writes(&ready, &committed);
        let wrote = !writes.is_empty();
        // raft-rs requires the in-memory log to contain the ready's writes before this call, and
        // `collect_writes` has added them.
        self.raw.advance_append_async(ready);

        // docs/internals/raft.md rule 5: a ready without writes costs no write but keeps its order.
        if wrote || self.is_waiting_for_disk() {
            self.ready_numbers.pop_if(|pending| pending.batch == self.issued);
            self.ready_numbers.push(PendingReady { batch: self.issued, number });
        } else {
            self.raw.on_persist_ready(number);
        }

        let leader_barrier = self.leader_message_barrier();
        self.send(leader_messages, leader_barrier);
        if wrote {
            self.out.push(ReplicaOutput::Persist { n: self.issued, writes });
        }
        let follower_barrier =
            if self.config.sabotage.ack_before_persist { 0 } else { self.issued };
        self.send(persisted_messages, follower_barrier);

        self.apply(committed);
        for state in read_states {
            if self.has_vote() || self.config.sabotage.serve_as_non_voter {
                self.reads.confirm(&state.request_ctx, state.index);
            }
        }
    }

    /// Builds one batch per ready, hard state first, so that a batch never holds entries of a term
    /// that is not durable, nor entries that follow a commit which is not on disk (rule 9). Numbers
    /// the batch and updates the in-memory log.
    ///
    /// A change of only the commit index is deferred to the next batch, so that a proposal costs
    /// one write. Losing it is safe, because the order is kept. The commit of a voter change is not
    /// deferred: a node that restarts without it would wait for the previous voters.
    fn collect_writes(&mut self, ready: &Ready, committed: &[Entry]) -> Vec<Write> {
        let mut writes = Vec::new();
        let next = self.issued + 1;
        let mut vote_changed = false;
        if let Some(hard_state) = ready.hs() {
            let hard_state = hard_state_from_raft(hard_state);
            vote_changed = (hard_state.term, hard_state.vote) != self.written_term_vote;
            self.written_term_vote = (hard_state.term, hard_state.vote);
            let since = self.deferred_commit.map_or(self.ticks, |deferred| deferred.since);
            self.deferred_commit = Some(DeferredCommit { since, hard_state });
        }
        if vote_changed {
            self.vote_write = next;
        }

        let changes_voters = |entry: &Entry| entry.get_entry_type() != EntryType::EntryNormal;
        let is_urgent = vote_changed
            || (self.deferred_commit.is_some() && committed.iter().any(changes_voters));
        if !is_urgent && ready.snapshot().is_empty() && ready.entries().is_empty() {
            return writes;
        }

        writes.extend(self.take_deferred_commit());
        if !ready.snapshot().is_empty() {
            let snapshot = snapshot_from_raft(ready.snapshot().clone());
            self.raw.mut_store().install(snapshot.clone());
            self.installing = Some(PendingSnapshot { batch: next, snapshot: snapshot.clone() });
            self.log_write = next;
            writes.push(Write::Snapshot(snapshot));
        }
        if !ready.entries().is_empty() {
            self.raw.mut_store().append(ready.entries());
            self.log_write = next;
            writes.push(Write::Entries(
                ready.entries().iter().cloned().map(entry_from_raft).collect(),
            ));
        }

        self.issued = next;
        writes
    }

    /// Takes the deferred hard state, for the batch that is being built.
    pub(super) fn take_deferred_commit(&mut self) -> Option<Write> {
        self.deferred_commit.take().map(|deferred| Write::HardState(deferred.hard_state))
    }

    /// Writes the deferred commit index once the log has been idle for `election_ticks`, so that a
    /// node that restarts alone shows almost everything it knew.
    pub(super) fn flush_deferred_commit(&mut self) {
        let is_overdue = |since: u64| self.ticks - since >= u64::from(self.config.election_ticks);
        if self.deferred_commit.is_some_and(|deferred| is_overdue(deferred.since))
            && !self.is_waiting_for_disk()
        {
            self.write_commit();
        }
    }

    /// Writes the commit index now, if it was deferred.
    pub(crate) fn write_commit(&mut self) {
        if let Some(write) = self.take_deferred_commit() {
            self.issued += 1;
            self.out.push(ReplicaOutput::Persist { n: self.issued, writes: vec![write] });
        }
    }

    /// docs/internals/raft.md rule 1: the batch that a leader's messages wait for, or 0.
    ///
    /// raft-rs lets a leader send before its entries are durable, which is safe, and before its
    /// *term* is durable, which is not: a sole voter becomes leader inside `campaign()`, and after
    /// a crash it would lead the same term again.
    fn leader_message_barrier(&self) -> u64 {
        if self.config.sabotage.send_before_durable { 0 } else { self.vote_write }
    }

    /// Emits the messages if `batch` is durable, else defers them. They are sorted by receiver,
    /// because raft-rs's order is that of a hash map. If the disk is stuck, messages beyond the
    /// limit are dropped.
    fn send(&mut self, mut messages: Vec<Message>, batch: u64) {
        if messages.is_empty() {
            return;
        }
        // Messages are large; this sort moves each at most once.
        if !messages.is_sorted_by_key(|message| message.to) {
            messages.sort_by_cached_key(|message| message.to);
        }
        self.out.reserve(messages.len() + 1);

        for message in messages.into_iter().filter_map(RaftMessage::from_raft) {
            let waits_for_log =
                self.metadata_voter == Some(message.to) && !message.entries.is_empty();
            let batch = if waits_for_log {
                batch.max(self.log_write)
            } else if message.kind == MessageKind::HeartbeatResponse
                && !self.config.sabotage.heartbeats_wait_for_log
            {
                // Otherwise a slow flush would make the leader believe that it has lost its
                // majority.
                batch.min(self.vote_write)
            } else {
                batch
            };

            if batch <= self.durable {
                self.out.push(ReplicaOutput::Send { to: message.to, message });
            } else if self.deferred_messages.len() < MAX_HELD_MESSAGES {
                self.deferred_messages.push((batch, message));
            }
        }
    }

    /// Handles a durable batch: notifies raft-rs, finishes a snapshot installation, and releases
    /// deferred messages.
    pub(super) fn on_batch_durable(&mut self, n: u64) {
        let done = self.ready_numbers.partition_point(|pending| pending.batch <= n);
        if let Some(PendingReady { number, .. }) = self.ready_numbers.drain(..done).next_back() {
            self.raw.on_persist_ready(number);
        }
        if let Some(written) = self.installing.take_if(|pending| pending.batch <= n) {
            self.finish_install(written.snapshot);
        }
        let released = self.deferred_messages.extract_if(.., |(batch, _)| *batch <= n);
        self.out
            .extend(released.map(|(_, message)| ReplicaOutput::Send { to: message.to, message }));
    }

    /// docs/internals/raft.md rule 4: only now may raft-rs count the snapshot as applied.
    fn finish_install(&mut self, snapshot: RaftSnapshot) {
        self.raw.advance_apply_to(snapshot.index);
        self.applied = snapshot.index;
        self.voters = snapshot.voters.clone();
        self.election_timeout_key = None;
        self.history = [(snapshot.index, snapshot.voters.clone())].into();
        self.update_has_new_member();
        self.out.push(ReplicaOutput::Restored(snapshot));
    }

    fn apply(&mut self, committed: Vec<Entry>) {
        let Some(last) = committed.last().map(|entry| entry.index) else {
            return;
        };

        for entry in committed.into_iter().map(entry_from_raft) {
            assert_eq!(entry.index, self.applied + 1, "committed entries come without gaps");
            self.applied = entry.index;
            let payload = match entry.body {
                EntryBody::Empty => Payload::Empty,
                EntryBody::Data(data) => Payload::Data(data),
                EntryBody::Change(change) => Payload::Voters(self.apply_change(change)),
            };
            self.out.push(ReplicaOutput::Committed {
                index: entry.index,
                term: entry.term,
                payload,
            });
        }

        self.raw.advance_apply_to(last);
        self.resign_if_not_voter();
    }

    /// Applies a voter change. One that has become invalid is ignored, on every replica alike.
    fn apply_change(&mut self, change: VoterChange) -> Voters {
        if change.apply_to(&self.voters).is_ok()
            && let Ok(set) = self.raw.apply_conf_change(&change_to_raft(change))
        {
            self.voters = voters_from_raft(&set);
            self.candidacy = None;
            self.election_timeout_key = None;
            self.history.insert(self.applied, self.voters.clone());
            self.update_has_new_member();
        }

        // A removed leader has no progress entry for itself, which raft-rs cannot handle.
        let removed = !self.voters.contains(self.config.id);
        if removed && self.raw.raft.state == StateRole::Leader {
            let term = self.raw.raft.term;
            // The id 0 means that no leader is known.
            self.raw.raft.become_follower(term, 0);
        }
        self.voters.clone()
    }

    /// Opens a round of reads if some are queued and this replica may serve them.
    fn open_read_round(&mut self) {
        if self.reads.wants_round() && self.is_leader() && self.raw.raft.commit_to_current_term() {
            let bytes = self.reads.open_round(self.term());
            self.raw.read_index(bytes);
        }
    }

    /// Reports the reads that raft-rs silently dropped when leadership was lost.
    fn drop_lost_reads(&mut self) {
        let leader_term = self.is_leader().then_some(self.term());
        for context in self.reads.take_lost(leader_term) {
            self.out.push(ReplicaOutput::ReadLost { context });
        }
    }

    fn emit_role_change(&mut self) {
        let role =
            AnnouncedRole { term: self.term(), leader: self.leader(), is_leader: self.is_leader() };
        if self.announced != Some(role) {
            self.announced = Some(role);
            let AnnouncedRole { term, leader, is_leader } = role;
            self.out.push(ReplicaOutput::Role { term, leader, is_leader });
        }
    }
}
