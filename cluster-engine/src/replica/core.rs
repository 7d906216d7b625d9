//! The replica: its state, startup, inputs (ticks, messages, durable writes) and queries.
//!
//! The rest is in `ready.rs` (turning raft-rs's readies into outputs) and `requests.rs` (proposals, reads, changes).

use std::fmt;

use clusreg::{VecMap, VecSet};
use raft::eraftpb::{Message, MessageType};
use raft::{Config, ProgressState, RawNode, ReadOnlyOption, SnapshotStatus, StateRole};

use super::config::{ReplicaConfig, ReplicaError};
use super::log::Log;
use super::outputs::{MAX_UNCOMMITTED_BYTES, Out};
use super::reads::Reads;
use super::store::{HardState, Reach, SnapshotImage, Stored};
use super::turns::{self, LastLed};
use super::voters::{VoterId, Voters};
use super::wire::{MAX_MESSAGE_BYTES, MessageKind, RaftMessage, Rejected};

/// How many messages with entries may be under way to one follower.
const MAX_INFLIGHT_MESSAGES: usize = 64;
/// How many bytes of committed entries raft-rs hands out at a time; the drain goes on until all are out.
const MAX_COMMITTED_BYTES: u64 = 16 << 20;

/// One replica of the log; see the module docs. Created by [`Replica::start`], then driven by calls, each followed by
/// [`Replica::drain`].
///
/// No call panics on input that passed the checks; should raft-rs find a contradiction that they let through, the
/// driver's `catch_unwind` drops the replica and starts a new one from its store.
pub struct Replica {
    pub(super) config: ReplicaConfig,
    pub(super) raw: RawNode<Log>,
    pub(super) out: Vec<Out>,
    /// Ticks since the start.
    pub(super) ticks: u64,
    /// The number of the newest batch handed out, and of the newest durable one.
    pub(super) issued: u64,
    pub(super) durable: u64,
    /// For each batch that is not durable: the newest ready of raft-rs that is durable with it.
    pub(super) riding: Vec<(u64, u64)>,
    /// See [`Replica::set_metadata_voter`].
    pub(super) metadata_voter: Option<VoterId>,
    /// Messages that wait for a batch.
    pub(super) held: Vec<(u64, RaftMessage)>,
    /// The newest batch that changed term or vote, and the newest that touched the log.
    pub(super) vote_write: u64,
    pub(super) log_write: u64,
    /// The newest term and vote that were handed out to be kept.
    pub(super) promised: (u64, u64),
    /// A hard state that differs from the one handed out in its commit index only, and since when.
    pub(super) owed: Option<(u64, HardState)>,
    /// A leader's snapshot on its way to the disk, and its batch.
    pub(super) installing: Option<(u64, SnapshotImage)>,
    /// Handed out for applying, and the voters there.
    pub(super) applied: u64,
    pub(super) voters: Voters,
    /// The voters from each index on, as far back as the newest snapshot.
    pub(super) history: VecMap<u64, Voters>,
    /// A member has joined that the newest snapshot does not name.
    pub(super) has_newcomer: bool,
    pub(super) reads: Reads,
    /// The last `Out::Role`.
    pub(super) announced: Option<(u64, Option<VoterId>, bool)>,
    /// When each member was last heard from, in ticks.
    heard: VecMap<VoterId, u64>,
    /// For how many ticks each follower has been waited for with a snapshot.
    snapshot_waits: VecMap<u64, u32>,
    /// For how many ticks this replica has led without a vote.
    resigning: Option<u32>,
    /// Term and index of the last acknowledgement to a leader.
    acknowledged: (u64, u64),
    last_led: LastLed,
    /// The election time-out.
    wait: usize,
    /// The term and leader for which it was found; none: the voters have changed since.
    pub(super) wait_found_in: Option<(u64, u64)>,
}

/// The state in one line; raft-rs's own cannot be printed.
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
    /// The first [`Replica::drain`] emits [`Out::Restored`] with the store's snapshot (unless empty), then the
    /// committed entries after it. The state machine is built from these alone.
    ///
    /// # Errors
    /// An invalid setting or a damaged store; both name the fault.
    pub fn start(config: ReplicaConfig, stored: Stored) -> Result<Replica, ReplicaError> {
        config.check()?;
        stored.check()?;
        let image = stored.snapshot.clone();
        let promised = (stored.hard.term, stored.hard.vote);
        let last_led = LastLed { term: stored.hard.term, leader: None };
        let raft_config = Config {
            id: config.id.0,
            election_tick: config.election_ticks as usize,
            heartbeat_tick: config.heartbeat_ticks as usize,
            // Rule 8: the voters of the snapshot meet the changes after it, again.
            applied: image.index,
            max_size_per_msg: MAX_MESSAGE_BYTES as u64,
            max_inflight_msgs: MAX_INFLIGHT_MESSAGES,
            check_quorum: true,
            pre_vote: true,
            min_election_tick: config.shortest_wait(),
            max_election_tick: config.beyond_all_waits(),
            read_only_option: ReadOnlyOption::Safe,
            skip_bcast_commit: false,
            batch_append: false,
            // Rule 3: equal everywhere.
            priority: 0,
            max_uncommitted_size: MAX_UNCOMMITTED_BYTES as u64,
            max_committed_size_per_ready: MAX_COMMITTED_BYTES,
        };
        let log = Log::new(stored, config.sabotage.snapshot_for_anyone);
        let silent = slog::Logger::root(slog::Discard, slog::o!());
        let raw = RawNode::new(&raft_config, log, &silent).map_err(|error| ReplicaError::Engine(error.to_string()))?;
        let mut replica = Replica {
            config,
            raw,
            out: Vec::new(),
            ticks: 0,
            issued: 0,
            durable: 0,
            riding: Vec::new(),
            metadata_voter: None,
            held: Vec::new(),
            vote_write: 0,
            log_write: 0,
            promised,
            owed: None,
            installing: None,
            applied: image.index,
            voters: image.voters.clone(),
            history: VecMap::from([(image.index, image.voters.clone())]),
            has_newcomer: false,
            reads: Reads::default(),
            announced: None,
            heard: VecMap::new(),
            snapshot_waits: VecMap::new(),
            resigning: None,
            acknowledged: (0, 0),
            last_led,
            wait: 0,
            wait_found_in: None,
        };
        if image.index > 0 {
            replica.out.push(Out::Restored(image));
        }
        replica.set_wait();
        Ok(replica)
    }

    /// One tick of time has passed. True when this replica leads and its heartbeats go out now.
    pub fn tick(&mut self) -> bool {
        self.ticks += 1;
        if self.is_installing() {
            return false;
        }
        self.resign(true);
        self.give_up_snapshots();
        self.settle_owed();
        let raft = &mut self.raw.raft;
        let due = raft.election_elapsed + 1 >= raft.randomized_election_timeout();
        let mut has_spoken = false;
        if raft.state == StateRole::Leader || !due || self.may_stand() {
            has_spoken = self.raw.tick();
        } else {
            self.rest();
        }
        self.set_wait();
        has_spoken && self.raw.raft.state == StateRole::Leader
    }

    /// How many upcoming ticks change nothing, until the leader's next heartbeat is sent or overdue.
    pub fn idle_ticks(&self) -> u64 {
        let raft = &self.raw.raft;
        if !matches!(raft.state, StateRole::Follower | StateRole::Leader) || raft.leader_id == 0 || self.is_installing()
        {
            return 0;
        }
        if raft.state == StateRole::Leader {
            let until_beat = raft.heartbeat_timeout().saturating_sub(raft.heartbeat_elapsed());
            let until_check = raft.election_timeout().saturating_sub(raft.election_elapsed);
            let is_quiet = self.is_leader() && self.owed.is_none();
            return if is_quiet { until_beat.min(until_check).saturating_sub(1) as u64 } else { 0 };
        }
        let until_election = raft.randomized_election_timeout().saturating_sub(raft.election_elapsed + 1) as u64;
        let until_settled = self.owed.map(|(since, _)| since + u64::from(self.config.election_ticks));
        until_settled.map_or(until_election, |at| until_election.min(at.saturating_sub(self.ticks))).saturating_sub(1)
    }

    /// A message has arrived. It may come late, twice or out of order.
    ///
    /// # Errors
    /// [`Rejected`] gives the reason. Nothing has changed and the sender will retry, so a driver only counts these.
    pub fn receive(&mut self, message: RaftMessage) -> Result<(), Rejected> {
        message.check(self.config.id)?;
        if self.is_installing() {
            return Err(Rejected::Installing);
        }
        self.check_against_log(&message)?;
        let from = message.from;
        let is_fresh = message.term >= self.term();
        let (is_append, committed) = (message.kind == MessageKind::Append, self.committed());
        let stepped = self.raw.step(message.into_raft());
        if is_append {
            self.acknowledge_once(committed);
        }
        self.set_wait();
        match stepped {
            Ok(()) => {
                if is_fresh && self.voters.has(from) {
                    self.heard.insert(from, self.ticks);
                }
                Ok(())
            }
            Err(raft::Error::StepPeerNotFound) => Err(Rejected::Stranger(from)),
            Err(error) => Err(Rejected::Engine(error.to_string())),
        }
    }

    /// raft-rs acknowledges an entry again when it hears that it is committed, which is a quarter of all messages. If the first
    /// acknowledgement was lost, the leader asks after its next heartbeat; that moves no commit index, and is answered.
    fn acknowledge_once(&mut self, committed_before: u64) {
        let is_ack = |answer: &&Message| answer.get_msg_type() == MessageType::MsgAppendResponse && !answer.reject;
        let Some(place) = self.raw.raft.msgs.last().filter(is_ack).map(|ack| (ack.term, ack.index)) else { return };
        if std::mem::replace(&mut self.acknowledged, place) == place && self.committed() > committed_before {
            self.raw.raft.msgs.pop();
        }
    }

    /// Marks batch `n` and all earlier batches durable. Stale or unissued numbers are ignored.
    pub fn persisted(&mut self, n: u64) {
        if n > self.issued || n <= self.durable {
            return;
        }
        self.durable = n;
        self.pass_on_durable(n);
        self.set_wait();
    }

    /// Campaigns now rather than at the next timeout, if allowed. Safe to repeat: no term rises unless a majority would
    /// agree.
    pub fn campaign(&mut self) {
        if self.may_stand() && !self.is_installing() {
            // raft-rs refuses nothing here; it ignores the call on a leader.
            let _ = self.raw.campaign();
            self.set_wait();
        }
    }

    /// Campaigns although this replica is a learner, because its log may hold entries that no voter able to lead has. Raft's
    /// safety rests on who votes, not on who stands. The winner serves nobody: it replicates its log and resigns (rule 2).
    pub fn campaign_as_learner(&mut self) {
        let is_learner = self.voters.learners.contains(&self.config.id);
        if is_learner && self.config.may_lead && self.is_log_durable() && !self.is_installing() {
            let _ = self.raw.campaign();
            self.set_wait();
        }
    }

    /// Names the voter that stores the terms and indexes of entries without their data. It is sent only entries that are
    /// durable here: if one were lost with this leader, that voter would refuse its vote to everybody, for good.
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
            && (self.is_promise_durable() || sabotage.send_before_durable)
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

    /// The durable term and commit index of its store. A term that is still being written does not count.
    pub fn reach(&self) -> Reach {
        let term = if self.vote_write <= self.durable { self.promised.0 } else { 0 };
        Reach { term, index: self.applied }
    }

    /// The last entry of the log, durable or not.
    pub fn last_index(&self) -> u64 {
        self.raw.raft.raft_log.last_index()
    }

    /// The term and index of the last entry, by which logs are compared: the greater one is the newer log.
    pub fn last_place(&self) -> (u64, u64) {
        (self.raw.raft.raft_log.last_term(), self.last_index())
    }

    /// Sets whether this replica may campaign.
    pub fn set_may_lead(&mut self, may_lead: bool) {
        self.config.may_lead = may_lead;
    }

    /// Leader: a majority was heard within the last `election_ticks`. Follower: a leader is known and was heard within
    /// the election timeout.
    pub fn quorum_active(&self) -> bool {
        if !self.is_leader() {
            return self.leader().is_some();
        }
        let recent = |at: &u64| self.ticks - at <= u64::from(self.config.election_ticks);
        let mut present: VecSet<VoterId> = self.heard.iter().filter(|(_, at)| recent(at)).map(|(id, _)| *id).collect();
        present.insert(self.config.id);
        self.voters.has_majority(&present)
    }

    /// Ticks since `id` was last heard; None if it is not a member or was never heard.
    pub fn silent_for(&self, id: VoterId) -> Option<u64> {
        self.heard.get(&id).map(|at| self.ticks - at)
    }

    /// Leader: the last index at which `id` is known to match this log.
    pub fn matched(&self, id: VoterId) -> Option<u64> {
        let leads = self.raw.raft.state == StateRole::Leader;
        self.raw.raft.prs().get(id.0).filter(|_| leads).map(|progress| progress.matched)
    }

    /// How many emitted batches are not yet durable.
    pub fn unpersisted(&self) -> u64 {
        self.issued - self.durable
    }

    /// True while a batch is not durable.
    pub fn is_waiting_for_disk(&self) -> bool {
        self.unpersisted() > 0
    }

    /// True while a leader's snapshot is being persisted. Messages are rejected and ticks ignored (rule 4).
    pub fn is_installing(&self) -> bool {
        let under_way = self.installing.is_some() || self.raw.raft.raft_log.unstable_snapshot().is_some();
        under_way && !self.config.sabotage.step_during_install
    }

    /// The newest snapshot emitted for persisting.
    pub fn snapshot(&self) -> &SnapshotImage {
        self.raw.store().image()
    }

    /// True when this replica has a vote in the applied set.
    pub(super) fn has_vote(&self) -> bool {
        self.voters.voters.contains(&self.config.id)
    }

    /// True when the present term and vote are durable. A sole voter leads before they are, even before they were
    /// handed out.
    fn is_promise_durable(&self) -> bool {
        let raft = &self.raw.raft;
        self.promised == (raft.term, raft.vote) && self.vote_write <= self.durable
    }

    /// True when every entry of the log is durable here.
    fn is_log_durable(&self) -> bool {
        let log = &self.raw.raft.raft_log;
        log.persisted == log.last_index() && self.log_write <= self.durable
    }

    /// True when this replica may stand for election.
    fn may_stand(&self) -> bool {
        self.config.may_lead
            && self.raw.raft.promotable()
            && (self.is_log_durable() || self.config.sabotage.campaign_before_durable)
    }

    /// The time-out has come but this replica may not stand: it stops believing in its leader (and so can vote for
    /// others), and stands as soon as it may.
    fn rest(&mut self) {
        let raft = &mut self.raw.raft;
        if raft.leader_id != 0 || raft.state != StateRole::Follower {
            let term = raft.term;
            raft.become_follower(term, 0);
        }
        raft.election_elapsed = self.wait - 1;
    }

    /// Rule 2: raft-rs goes on leading without a vote. Hand over to the voter that has most, and after a lease step down
    /// in any case. Called at every tick and after every change of the voters.
    pub(super) fn resign(&mut self, ticked: bool) {
        let leads = self.raw.raft.state == StateRole::Leader;
        if !leads || self.has_vote() || self.config.sabotage.serve_as_non_voter {
            self.resigning = None;
            return;
        }
        let waited = self.resigning.map_or(0, |waited| waited + u32::from(ticked));
        let removed = self.raw.raft.prs().get(self.config.id.0).is_none();
        if removed || waited >= self.config.election_ticks {
            let term = self.raw.raft.term;
            self.raw.raft.become_follower(term, 0);
            self.resigning = None;
            return;
        }
        self.resigning = Some(waited);
        let best = self.voters.voters.iter().max_by_key(|id| (self.matched(**id), std::cmp::Reverse(**id)));
        if let Some(best) = best.copied()
            && self.raw.raft.lead_transferee.is_none()
        {
            self.raw.transfer_leader(best.0);
        }
    }

    /// Rule 6: a follower whose snapshot was lost would be left alone for ever.
    fn give_up_snapshots(&mut self) {
        let leads = self.raw.raft.state == StateRole::Leader;
        if !leads && self.snapshot_waits.is_empty() {
            return;
        }
        let awaited: VecSet<u64> = self
            .raw
            .raft
            .prs()
            .iter()
            .filter(|(_, progress)| leads && progress.state == ProgressState::Snapshot)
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

    /// raft-rs draws its time-outs from a thread's dice. Ours follow from who led last (`turns.rs`), and are set again after
    /// every call (docs/raft.md section 4).
    pub(super) fn set_wait(&mut self) {
        let present = (self.raw.raft.term, self.raw.raft.leader_id);
        if self.wait_found_in != Some(present) {
            let (term, leader) = present;
            if leader != 0 {
                self.last_led = LastLed { term, leader: Some(VoterId(leader)) };
            }
            self.wait = turns::wait(&self.config, &self.voters.voters, self.last_led, term);
            self.wait_found_in = Some(present);
        }
        self.raw.raft.set_randomized_election_timeout(self.wait);
    }

    /// The part of the filter that needs to know the log.
    fn check_against_log(&self, message: &RaftMessage) -> Result<(), Rejected> {
        let raft = &self.raw.raft;
        let log = &raft.raft_log;
        let last = log.last_index();
        let in_term = message.term == raft.term;
        match message.kind {
            MessageKind::Heartbeat if message.commit > last => Err(Rejected::BeyondLog { index: message.commit, last }),
            MessageKind::AppendResponse if in_term && message.index > last => {
                Err(Rejected::BeyondLog { index: message.index, last })
            }
            MessageKind::Snapshot => {
                let image = message.snapshot.as_ref().expect("check() has seen that a snapshot message carries one");
                let committed_term = log.term(log.committed).unwrap_or(0);
                let same = image.index == log.committed && image.term != committed_term;
                let above = image.index > log.committed && image.term < committed_term;
                if same || above { Err(Rejected::Contradicts { index: log.committed }) } else { Ok(()) }
            }
            MessageKind::TimeoutNow if !self.may_stand() => Err(Rejected::CannotLead),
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
