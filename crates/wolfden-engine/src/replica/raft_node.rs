//! The replica: its state, startup, inputs (ticks, messages, durable writes) and queries.
//!
//! The rest is in `ready.rs` (turning raft-rs's readies into outputs) and `requests.rs` (proposals,
//! reads, changes). A *batch* is one numbered, atomic write to the store. Rule numbers refer to
//! docs/internals/raft.md.
//!
//! The `config.sabotage` switches each disable one rule, so that tests can show that they detect
//! the resulting bug. All of them are off outside tests.

use std::fmt;

use clusreg::{VecMap, VecSet};
use raft::eraftpb::{Message, MessageType};
use raft::{
    Config, GetEntriesContext, ProgressState, RawNode, ReadOnlyOption, SnapshotStatus, StateRole,
    Storage,
};

use super::config::{ReplicaConfig, ReplicaError};
use super::election_timeout::{self, LastLeader};
use super::log::Log;
use super::outputs::{MAX_UNCOMMITTED_BYTES, ReplicaOutput};
use super::raft_conversions::entry_from_raft;
use super::reads::Reads;
use super::stored_state::{HardState, LogEntry, LogPosition, RaftSnapshot, StoredState};
use super::voters::{VoterId, Voters};
use super::wire::{MAX_MESSAGE_BYTES, MessageError, MessageKind, RaftMessage};

/// How many messages with entries may be under way to one follower.
const MAX_INFLIGHT_MESSAGES: usize = 64;
/// How many bytes of committed entries raft-rs hands out at a time. One drain takes all of them, in
/// as many rounds as needed.
const MAX_COMMITTED_BYTES: u64 = 16 << 20;

/// One replica of the log; see the module docs. Created by [`Replica::start`], then driven by
/// calls, each followed by [`Replica::drain`].
///
/// No call panics on input that passed the checks; should raft-rs find a contradiction that they
/// let through, the driver's `catch_unwind` stops the service with an error.
pub struct Replica {
    pub(super) config: ReplicaConfig,
    pub(super) raw: RawNode<Log>,
    pub(super) out: Vec<ReplicaOutput>,
    /// Ticks since the start.
    pub(super) ticks: u64,
    /// The number of the newest batch that was emitted.
    pub(super) issued: u64,
    /// The number of the newest batch that is durable.
    pub(super) durable: u64,
    /// For each batch that is not durable: the number of the newest raft-rs `Ready` that it covers.
    pub(super) ready_numbers: Vec<PendingReady>,
    /// See [`Replica::set_metadata_voter`].
    pub(super) metadata_voter: Option<VoterId>,
    /// Messages that wait for a batch to become durable.
    pub(super) deferred_messages: Vec<(u64, RaftMessage)>,
    /// The newest batch that changed the term or the vote.
    pub(super) vote_write: u64,
    /// The newest batch that changed the log.
    pub(super) log_write: u64,
    /// The newest term and vote that were handed out for writing.
    pub(super) written_term_vote: (u64, u64),
    /// A new commit index that will be written with the next batch.
    pub(super) deferred_commit: Option<DeferredCommit>,
    /// A leader's snapshot on its way to the disk.
    pub(super) installing: Option<PendingSnapshot>,
    /// The last index that was emitted for applying.
    pub(super) applied: u64,
    /// The voters at that index.
    pub(super) voters: Voters,
    /// The voters from each index on, as far back as the newest snapshot.
    pub(super) history: VecMap<u64, Voters>,
    /// A member has joined that the newest snapshot does not name.
    pub(super) has_new_member: bool,
    pub(super) reads: Reads,
    /// The role that was last reported to the driver.
    pub(super) announced: Option<AnnouncedRole>,
    /// When each member was last heard from, in ticks.
    last_heard: VecMap<VoterId, u64>,
    /// For how many ticks each follower's snapshot has been unacknowledged.
    snapshot_waits: VecMap<u64, u32>,
    /// For how many ticks this replica has remained the leader although it is not a voter, for
    /// example after being demoted to a learner.
    resigning: Option<u32>,
    /// Term and index of the last acknowledgement to a leader.
    acknowledged: (u64, u64),
    last_leader: LastLeader,
    /// In ticks.
    election_timeout: usize,
    /// The term and leader for which the timeout was computed; `None` after the voters have
    /// changed.
    pub(super) election_timeout_key: Option<(u64, u64)>,
    /// `None` once the election has a winner, or the term or the voters have changed.
    pub(super) candidacy: Option<Candidacy>,
}

/// A raft-rs `Ready` that counts as persisted once `batch` is durable.
pub(super) struct PendingReady {
    pub(super) batch: u64,
    pub(super) number: u64,
}

/// An unwritten hard state that differs from the written one only in its commit index.
#[derive(Clone, Copy)]
pub(super) struct DeferredCommit {
    /// The tick at which the write was first deferred.
    pub(super) since: u64,
    pub(super) hard_state: HardState,
}

/// A snapshot that takes effect once `batch` is durable.
pub(super) struct PendingSnapshot {
    pub(super) batch: u64,
    pub(super) snapshot: RaftSnapshot,
}

/// The contents of a `ReplicaOutput::Role`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct AnnouncedRole {
    pub(super) term: u64,
    pub(super) leader: Option<VoterId>,
    pub(super) is_leader: bool,
}

/// This replica's latest campaign. Votes for it still count after the election timeout.
pub(super) struct Candidacy {
    term: u64,
    /// The replicas that have granted their vote, including this one.
    votes: VecSet<VoterId>,
}

/// Written by hand because `RawNode` does not implement `Debug`.
impl fmt::Debug for Replica {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Replica")
            .field("id", &self.config.id)
            .field("term", &self.term())
            .field("leader", &self.leader())
            .field("committed", &self.committed())
            .field("applied", &self.applied)
            .field("last_index", &self.last_index())
            .field("unpersisted", &self.unpersisted())
            .field("voters", &self.voters)
            .finish_non_exhaustive()
    }
}

impl Replica {
    /// Builds a replica from its store. It always starts as a follower with no leader.
    ///
    /// The first [`Replica::drain`] emits [`ReplicaOutput::Restored`] with the store's snapshot
    /// (unless empty), then the committed entries after it. The state machine is built from these
    /// alone.
    ///
    /// # Errors
    /// An invalid setting or a damaged store; both name the fault.
    pub fn start(config: ReplicaConfig, stored: StoredState) -> Result<Replica, ReplicaError> {
        config.validate()?;
        stored.check()?;

        let snapshot = stored.snapshot.clone();
        let promised = (stored.hard_state.term, stored.hard_state.vote);
        let last_leader = LastLeader { term: stored.hard_state.term, leader: None };
        let raft_config = Config {
            id: config.id.0,
            election_tick: config.election_ticks as usize,
            heartbeat_tick: config.heartbeat_ticks as usize,
            // docs/internals/raft.md rule 8: the changes after the snapshot are applied to its
            // voters again.
            applied: snapshot.index,
            max_size_per_msg: MAX_MESSAGE_BYTES as u64,
            max_inflight_msgs: MAX_INFLIGHT_MESSAGES,
            check_quorum: true,
            pre_vote: true,
            min_election_tick: config.min_election_timeout(),
            max_election_tick: config.max_election_timeout(),
            read_only_option: ReadOnlyOption::Safe,
            skip_bcast_commit: false,
            batch_append: false,
            // docs/internals/raft.md rule 3: every replica has the same priority.
            priority: 0,
            max_uncommitted_size: MAX_UNCOMMITTED_BYTES as u64,
            max_committed_size_per_ready: MAX_COMMITTED_BYTES,
        };

        // Rule 7: the log offers a snapshot only to the members that the snapshot lists, unless a
        // test has set `snapshot_for_anyone`.
        let log = Log::new(stored, config.sabotage.snapshot_for_anyone);
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let raw = RawNode::new(&raft_config, log, &logger)
            .map_err(|error| ReplicaError::Raft(error.into()))?;

        let mut replica = Replica {
            config,
            raw,
            out: Vec::new(),
            ticks: 0,
            issued: 0,
            durable: 0,
            ready_numbers: Vec::new(),
            metadata_voter: None,
            deferred_messages: Vec::new(),
            vote_write: 0,
            log_write: 0,
            written_term_vote: promised,
            deferred_commit: None,
            installing: None,
            applied: snapshot.index,
            voters: snapshot.voters.clone(),
            history: VecMap::from([(snapshot.index, snapshot.voters.clone())]),
            has_new_member: false,
            reads: Reads::default(),
            announced: None,
            last_heard: VecMap::new(),
            snapshot_waits: VecMap::new(),
            resigning: None,
            acknowledged: (0, 0),
            last_leader,
            election_timeout: 0,
            election_timeout_key: None,
            candidacy: None,
        };

        if snapshot.index > 0 {
            replica.out.push(ReplicaOutput::Restored(snapshot));
        }
        replica.set_election_timeout();
        Ok(replica)
    }

    /// Advances time by one tick. Returns true if this replica leads and sends its heartbeats now.
    pub fn tick(&mut self) -> bool {
        self.ticks += 1;
        if self.is_installing() {
            return false;
        }

        if let Some(waited) = &mut self.resigning {
            *waited += 1;
        }
        self.resign_if_not_voter();
        self.report_lost_snapshots();
        self.flush_deferred_commit();

        // An election cannot end before this replica's vote has been sent, so its timeout does not
        // start until then.
        if self.is_flushing_vote() {
            return false;
        }

        self.track_candidacy();
        let raft = &mut self.raw.raft;
        let is_election_due = raft.election_elapsed + 1 >= raft.randomized_election_timeout();
        let mut has_output = false;
        if raft.state == StateRole::Leader || !is_election_due || self.may_campaign() {
            has_output = self.raw.tick();
        } else {
            self.forget_leader();
        }
        self.set_election_timeout();
        has_output && self.raw.raft.state == StateRole::Leader
    }

    /// How many upcoming ticks change nothing, until the leader's next heartbeat is sent or
    /// overdue. An event that is N ticks away leaves N - 1 idle ticks, because the last tick
    /// handles the event.
    pub fn idle_ticks(&self) -> u64 {
        let raft = &self.raw.raft;
        if !matches!(raft.state, StateRole::Follower | StateRole::Leader)
            || raft.leader_id == 0
            || self.is_installing()
        {
            return 0;
        }

        if raft.state == StateRole::Leader {
            let until_heartbeat = raft.heartbeat_timeout().saturating_sub(raft.heartbeat_elapsed());
            let until_quorum_check = raft.election_timeout().saturating_sub(raft.election_elapsed);
            let is_quiet = self.is_leader() && self.deferred_commit.is_none();
            return if is_quiet {
                until_heartbeat.min(until_quorum_check).saturating_sub(1) as u64
            } else {
                0
            };
        }

        // The `+ 1` makes a follower wake one tick before its election timeout expires.
        let mut until_next_event =
            raft.randomized_election_timeout().saturating_sub(raft.election_elapsed + 1) as u64;
        if let Some(DeferredCommit { since, .. }) = self.deferred_commit {
            let flush_at = since + u64::from(self.config.election_ticks);
            until_next_event = until_next_event.min(flush_at.saturating_sub(self.ticks));
        }
        until_next_event.saturating_sub(1)
    }

    /// Handles a message. It may arrive late, twice or out of order.
    ///
    /// # Errors
    /// [`MessageError`] gives the reason. Nothing has changed and the sender will retry, so a
    /// driver only counts these.
    pub fn receive(&mut self, message: RaftMessage) -> Result<(), MessageError> {
        message.check(self.config.id)?;
        if self.is_installing() {
            return Err(MessageError::Installing);
        }
        self.check_against_log(&message)?;
        if message.kind == MessageKind::RequestPreVote && self.is_flushing_vote() {
            // The response would be sent together with the vote, and depose the candidate that the
            // vote elects.
            return Ok(());
        }

        self.track_candidacy();
        self.count_vote(&message);

        let from = message.from;
        let is_fresh = message.term >= self.term();
        let is_append = message.kind == MessageKind::Append;
        let committed = self.committed();
        let stepped = self.raw.step(message.into_raft());
        self.track_candidacy();
        if is_append {
            self.drop_duplicate_ack(committed);
        }
        self.set_election_timeout();

        match stepped {
            Ok(()) => {
                if is_fresh && self.voters.contains(from) {
                    self.last_heard.insert(from, self.ticks);
                }
                Ok(())
            }
            Err(raft::Error::StepPeerNotFound) => Err(MessageError::NotMember(from)),
            Err(error) => Err(MessageError::Raft(error.into())),
        }
    }

    /// Counts a voter in the leader's next quorum check, because it is known to be in `term`
    /// (docs/internals/raft.md, "Slow disks").
    ///
    /// That check only makes a leader without a majority step down. Commits, reads and leases need
    /// their own responses.
    pub fn mark_active(&mut self, voter: VoterId, term: u64) {
        let raft = &mut self.raw.raft;
        if raft.state == StateRole::Leader
            && raft.term == term
            && let Some(progress) = raft.mut_prs().get_mut(voter.0)
        {
            progress.recent_active = true;
        }
    }

    /// Whether this replica takes part in an election, and its term or vote is not durable yet.
    fn is_flushing_vote(&self) -> bool {
        self.raw.raft.leader_id == 0
            && self.vote_write > self.durable
            && !self.config.sabotage.impatient_elections
    }

    /// Begins a candidacy when raft-rs has become a candidate, and ends one that can no longer be
    /// won.
    fn track_candidacy(&mut self) {
        let raft = &self.raw.raft;
        self.candidacy.take_if(|candidacy| candidacy.term != raft.term || raft.leader_id != 0);
        if raft.state == StateRole::Candidate && self.candidacy.is_none() {
            self.candidacy =
                Some(Candidacy { term: raft.term, votes: VecSet::from([self.config.id]) });
        }
    }

    /// Counts a vote for this replica, even if it arrives after the election timeout
    /// (docs/internals/raft.md, "Slow disks").
    ///
    /// A voter flushes its vote before sending it, which can take longer than any timeout. By then
    /// raft-rs has begun a pre-vote and would ignore the vote. A pre-vote changes neither term,
    /// vote nor log, so returning from it is the same as having had a longer timeout.
    fn count_vote(&mut self, message: &RaftMessage) {
        let Some(candidacy) = &mut self.candidacy else { return };
        if message.kind != MessageKind::RequestVoteResponse
            || message.reject
            || message.term != candidacy.term
        {
            return;
        }
        candidacy.votes.insert(message.from);

        let raft = &mut self.raw.raft;
        let has_won = self.voters.has_majority(&candidacy.votes);
        if has_won
            && raft.state == StateRole::PreCandidate
            && !self.config.sabotage.impatient_elections
        {
            assert_eq!(raft.vote, self.config.id.0, "a candidate has voted for itself");
            raft.state = StateRole::Candidate;
            raft.mut_prs().reset_votes();
            for voter in &candidacy.votes {
                raft.mut_prs().record_vote(voter.0, true);
            }
        }
    }

    /// Drops the second acknowledgement that raft-rs sends when it learns that an entry is
    /// committed; these are a quarter of all messages. If the first was lost, the leader probes
    /// after its next heartbeat; that does not move the commit index, so it is acknowledged.
    fn drop_duplicate_ack(&mut self, committed_before: u64) {
        let is_ack = |message: &&Message| {
            message.get_msg_type() == MessageType::MsgAppendResponse && !message.reject
        };
        let Some(position) =
            self.raw.raft.msgs.last().filter(is_ack).map(|ack| (ack.term, ack.index))
        else {
            return;
        };

        let is_duplicate = self.acknowledged == position;
        self.acknowledged = position;
        if is_duplicate && self.committed() > committed_before {
            self.raw.raft.msgs.pop();
        }
    }

    /// Marks batch `n` and all earlier batches durable. Stale or unissued numbers are ignored.
    pub fn persisted(&mut self, n: u64) {
        if n > self.issued || n <= self.durable {
            return;
        }
        self.durable = n;
        self.on_batch_durable(n);
        self.set_election_timeout();
    }

    /// Skips the wait for a leader that is known to be gone. This replica then votes for others,
    /// and campaigns when its turn comes. Safe to repeat.
    pub fn skip_wait_for_leader(&mut self) {
        let raft = &mut self.raw.raft;
        if raft.state == StateRole::Follower {
            raft.election_elapsed = raft.election_elapsed.max(self.config.election_ticks as usize);
        }
    }

    /// Campaigns now rather than at the next timeout, if allowed. Safe to repeat: no term rises
    /// unless a majority would agree.
    pub fn campaign(&mut self) {
        if self.may_campaign() && !self.is_installing() {
            // raft-rs refuses nothing here; it ignores the call on a leader.
            let _ = self.raw.campaign();
            self.set_election_timeout();
        }
    }

    /// Makes a leader find out again which entries a learner has. Does nothing for a voter, whose
    /// entries count towards commits.
    pub fn forget_progress_of_learner(&mut self, learner: VoterId) {
        let next_index = self.last_index() + 1;
        if self.voters.learners.contains(&learner)
            && let Some(progress) = self.raw.raft.mut_prs().get_mut(learner.0)
            && progress.matched > 0
        {
            progress.matched = 0;
            progress.become_probe();
            progress.next_idx = next_index;
        }
    }

    /// Campaigns although this replica is a learner, because its log may hold entries that no voter
    /// able to lead has. Raft's safety rests on who votes, not on who campaigns. The winner serves
    /// no requests: it replicates its log and resigns (rule 2).
    pub fn campaign_as_learner(&mut self) {
        let is_learner = self.voters.learners.contains(&self.config.id);
        if is_learner && self.config.may_lead && self.is_log_durable() && !self.is_installing() {
            let _ = self.raw.campaign();
            self.set_election_timeout();
        }
    }

    /// Names the voter that stores the terms and indexes of entries without their data. It is sent
    /// only entries that are durable here: if one were lost with this leader, that voter would
    /// refuse its vote to everybody, for good.
    pub fn set_metadata_voter(&mut self, voter: Option<VoterId>) {
        self.metadata_voter = voter;
    }

    /// The id of this replica.
    pub fn id(&self) -> VoterId {
        self.config.id
    }

    /// True when this replica leads, its term is durable and it still has its vote.
    pub fn is_leader(&self) -> bool {
        let sabotage = self.config.sabotage;
        self.raw.raft.state == StateRole::Leader
            && (self.has_vote() || sabotage.serve_as_non_voter)
            && (self.is_vote_durable() || sabotage.send_before_durable)
    }

    /// The leader known to this replica. Also None while it is the leader but may not serve.
    pub fn leader(&self) -> Option<VoterId> {
        match self.raw.raft.leader_id {
            0 => None,
            id if id == self.config.id.0 => self.is_leader().then_some(self.config.id),
            id => Some(VoterId(id)),
        }
    }

    /// The newest term this replica has heard of.
    pub fn term(&self) -> u64 {
        self.raw.raft.term
    }

    /// The voters and learners at the applied index.
    pub fn voters(&self) -> &Voters {
        &self.voters
    }

    /// The known commit index.
    pub fn committed(&self) -> u64 {
        self.raw.raft.raft_log.committed
    }

    /// The last index emitted for applying.
    pub fn applied(&self) -> u64 {
        self.applied
    }

    /// The durable term and commit index of its store. A term that is still being written does not
    /// count.
    pub fn log_position(&self) -> LogPosition {
        let (written_term, _) = self.written_term_vote;
        let term = if self.vote_write <= self.durable { written_term } else { 0 };
        LogPosition { term, index: self.applied }
    }

    /// The last entry of the log, durable or not.
    pub fn last_index(&self) -> u64 {
        self.raw.raft.raft_log.last_index()
    }

    /// The term of the entry at `index`; `None` if the log does not have it.
    pub(crate) fn term_at(&self, index: u64) -> Option<u64> {
        self.raw.store().term(index).ok()
    }

    /// The entries after `index` that have been handed out for writing. Empty if a snapshot has
    /// replaced the first of them.
    pub(crate) fn entries_after(&self, index: u64) -> Vec<LogEntry> {
        if index >= self.last_index() {
            return Vec::new();
        }
        let entries = self.raw.store().entries(
            index + 1,
            self.last_index() + 1,
            None,
            GetEntriesContext::empty(false),
        );
        entries.unwrap_or_default().into_iter().map(entry_from_raft).collect()
    }

    /// The term and index of the last entry, by which logs are compared: the greater one is the
    /// newer log.
    pub fn last_term_and_index(&self) -> (u64, u64) {
        (self.raw.raft.raft_log.last_term(), self.last_index())
    }

    /// Sets whether this replica may campaign.
    pub fn set_may_lead(&mut self, may_lead: bool) {
        self.config.may_lead = may_lead;
    }

    /// Leader: a majority was heard within the last `election_ticks`. Follower: a leader is known
    /// and was heard within the election timeout.
    pub fn quorum_active(&self) -> bool {
        if !self.is_leader() {
            return self.leader().is_some();
        }
        let recent = |at: &u64| self.ticks - at <= u64::from(self.config.election_ticks);
        let mut present: VecSet<VoterId> =
            self.last_heard.iter().filter(|(_, at)| recent(at)).map(|(id, _)| *id).collect();
        present.insert(self.config.id);
        self.voters.has_majority(&present)
    }

    /// Ticks since `id` was last heard; None if it is not a member or was never heard.
    pub fn silent_for(&self, id: VoterId) -> Option<u64> {
        self.last_heard.get(&id).map(|at| self.ticks - at)
    }

    /// Leader: the last index at which `id` is known to match this log.
    pub fn matched(&self, id: VoterId) -> Option<u64> {
        if self.raw.raft.state != StateRole::Leader {
            return None;
        }
        self.raw.raft.prs().get(id.0).map(|progress| progress.matched)
    }

    /// How many emitted batches are not yet durable.
    pub fn unpersisted(&self) -> u64 {
        self.issued - self.durable
    }

    /// True while a batch is not durable.
    pub fn is_waiting_for_disk(&self) -> bool {
        self.unpersisted() > 0
    }

    /// True while a leader's snapshot is being persisted. Messages are rejected and ticks ignored
    /// (rule 4).
    pub fn is_installing(&self) -> bool {
        let in_progress =
            self.installing.is_some() || self.raw.raft.raft_log.unstable_snapshot().is_some();
        in_progress && !self.config.sabotage.step_during_install
    }

    /// The newest snapshot emitted for persisting.
    pub fn snapshot(&self) -> &RaftSnapshot {
        self.raw.store().latest_snapshot()
    }

    /// True when this replica has a vote in the applied set.
    pub(super) fn has_vote(&self) -> bool {
        self.voters.voters.contains(&self.config.id)
    }

    /// True when the present term and vote are durable. A sole voter leads before they are, even
    /// before they were handed out.
    fn is_vote_durable(&self) -> bool {
        let raft = &self.raw.raft;
        self.written_term_vote == (raft.term, raft.vote) && self.vote_write <= self.durable
    }

    /// True when every entry of the log is durable here.
    fn is_log_durable(&self) -> bool {
        let log = &self.raw.raft.raft_log;
        log.persisted == log.last_index() && self.log_write <= self.durable
    }

    /// True when this replica may campaign.
    fn may_campaign(&self) -> bool {
        self.config.may_lead
            && self.raw.raft.promotable()
            && (self.is_log_durable() || self.config.sabotage.campaign_before_durable)
    }

    /// Called when the election timeout expires but this replica may not campaign. It forgets its
    /// leader, so that it can vote for others, and campaigns as soon as it may.
    fn forget_leader(&mut self) {
        let raft = &mut self.raw.raft;
        if raft.leader_id != 0 || raft.state != StateRole::Follower {
            let term = raft.term;
            raft.become_follower(term, 0);
        }
        raft.election_elapsed = self.election_timeout - 1;
    }

    /// If this replica leads but is not a voter, transfers leadership to the most up-to-date voter,
    /// and steps down after `election_ticks` in any case. raft-rs itself would keep leading (rule
    /// 2). Called at every tick and after every voter change.
    pub(super) fn resign_if_not_voter(&mut self) {
        let is_leader = self.raw.raft.state == StateRole::Leader;
        if !is_leader || self.has_vote() || self.config.sabotage.serve_as_non_voter {
            self.resigning = None;
            return;
        }

        let waited = self.resigning.unwrap_or(0);
        let removed = self.raw.raft.prs().get(self.config.id.0).is_none();
        if removed || waited >= self.config.election_ticks {
            let term = self.raw.raft.term;
            self.raw.raft.become_follower(term, 0);
            self.resigning = None;
            return;
        }

        self.resigning = Some(waited);
        let best = self
            .voters
            .voters
            .iter()
            .max_by_key(|id| (self.matched(**id), std::cmp::Reverse(**id)));
        if let Some(best) = best.copied()
            && self.raw.raft.lead_transferee.is_none()
        {
            self.raw.transfer_leader(best.0);
        }
    }

    /// docs/internals/raft.md rule 6: reports unacknowledged snapshots as failed, or raft-rs would
    /// never resend them.
    fn report_lost_snapshots(&mut self) {
        let is_leader = self.raw.raft.state == StateRole::Leader;
        if !is_leader && self.snapshot_waits.is_empty() {
            return;
        }

        let awaited: VecSet<u64> = self
            .raw
            .raft
            .prs()
            .iter()
            .filter(|(_, progress)| is_leader && progress.state == ProgressState::Snapshot)
            .map(|(id, _)| *id)
            .collect();
        self.snapshot_waits.retain(|id, _| awaited.contains(id));

        for id in awaited {
            let waited = self.snapshot_waits.entry(id).or_insert(0);
            *waited += 1;
            if *waited >= self.config.snapshot_ticks && !self.config.sabotage.no_snapshot_report {
                self.snapshot_waits.remove(&id);
                self.raw.report_snapshot(id, SnapshotStatus::Failure);
            }
        }
    }

    /// Overrides raft-rs's random election timeout with a deterministic one that depends on the
    /// last leader (`election_timeout.rs`). Must run after every call into raft-rs
    /// (docs/internals/raft.md section 4).
    pub(super) fn set_election_timeout(&mut self) {
        let current = (self.raw.raft.term, self.raw.raft.leader_id);
        if self.election_timeout_key != Some(current) {
            let (term, leader) = current;
            if leader != 0 {
                self.last_leader = LastLeader { term, leader: Some(VoterId(leader)) };
            }
            self.election_timeout = election_timeout::election_timeout(
                &self.config,
                &self.voters.voters,
                self.last_leader,
                term,
            );
            self.election_timeout_key = Some(current);
        }
        self.raw.raft.set_randomized_election_timeout(self.election_timeout);
    }

    /// The part of message validation that needs the log.
    fn check_against_log(&self, message: &RaftMessage) -> Result<(), MessageError> {
        let raft = &self.raw.raft;
        let log = &raft.raft_log;
        let last = log.last_index();
        let in_term = message.term == raft.term;

        match message.kind {
            MessageKind::Heartbeat if message.commit > last => {
                Err(MessageError::BeyondLog { index: message.commit, last })
            }
            MessageKind::AppendResponse if in_term && message.index > last => {
                Err(MessageError::BeyondLog { index: message.index, last })
            }
            MessageKind::Snapshot => {
                let snapshot = message
                    .snapshot
                    .as_ref()
                    .expect("RaftMessage::check requires a snapshot in this kind of message");
                let committed_term = log.term(log.committed).unwrap_or(0);
                let conflicts_at_commit =
                    snapshot.index == log.committed && snapshot.term != committed_term;
                let conflicts_above_commit =
                    snapshot.index > log.committed && snapshot.term < committed_term;
                if conflicts_at_commit || conflicts_above_commit {
                    Err(MessageError::ConflictsWithCommitted { index: log.committed })
                } else {
                    Ok(())
                }
            }
            MessageKind::TimeoutNow if !self.may_campaign() => Err(MessageError::CannotLead),
            MessageKind::Append
            | MessageKind::AppendResponse
            | MessageKind::RequestVote
            | MessageKind::RequestVoteResponse
            | MessageKind::Heartbeat
            | MessageKind::HeartbeatResponse
            | MessageKind::TimeoutNow
            | MessageKind::RequestPreVote
            | MessageKind::RequestPreVoteResponse => Ok(()),
        }
    }
}
