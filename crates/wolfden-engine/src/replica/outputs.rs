//! A replica's outputs: actions for the caller ([`ReplicaOutput`]) and refused requests
//! ([`ReplicaRefusal`]).

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::raft_conversions::RaftError;
use super::stored_state::{EntryBody, RaftSnapshot, Write};
use super::voters::{VoterChangeError, VoterId, Voters};
use super::wire::RaftMessage;

/// The largest proposal, in bytes. Many commands go into one proposal, so this bounds a group
/// commit.
pub const MAX_PROPOSAL_BYTES: usize = 4 << 20;
/// How many bytes of proposals may wait for their majority before new ones are refused.
pub const MAX_UNCOMMITTED_BYTES: usize = 64 << 20;
/// The largest snapshot, in bytes.
pub const MAX_SNAPSHOT_BYTES: usize = 256 << 20;
/// How many reads may wait for their answer.
pub const MAX_WAITING_READS: usize = 16_384;
/// How many messages may wait for the disk; more are dropped, as a network would.
pub const MAX_HELD_MESSAGES: usize = 4096;
/// How many batches may wait for the disk before proposals are refused.
pub const MAX_UNPERSISTED: u64 = 1024;
/// How many entries a learner may lag behind and still get its vote.
pub const PROMOTE_LAG_ENTRIES: u64 = 64;

/// An action for the caller, to be carried out in the order emitted.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Hash, Debug)]
pub enum ReplicaOutput {
    /// Make this batch durable, atomically and after all earlier ones, then call `persisted(n)`.
    /// The replica holds back output that depends on it, so other output can be handled at once.
    Persist {
        /// 1, 2, 3, ... since the start of this replica.
        n: u64,
        writes: Vec<Write>,
    },
    /// Send a message. May be lost, duplicated, delayed or reordered.
    Send {
        /// The receiver, equal to `message.to`.
        to: VoterId,
        message: RaftMessage,
    },
    /// An entry is committed and durable here: apply it. Each index comes once per start, without
    /// gaps.
    Committed {
        index: u64,
        /// The term it was proposed in.
        term: u64,
        /// What to apply.
        payload: Payload,
    },
    /// Replace the state machine by this state. Comes first after a start on a store that is not
    /// empty, and whenever a leader's snapshot has been installed and is durable.
    Restored(RaftSnapshot),
    /// The leader known to this replica has changed.
    Role {
        term: u64,
        /// The leader, when one is known.
        leader: Option<VoterId>,
        /// True when it is this replica, its term is durable and it is still a voter.
        is_leader: bool,
    },
    /// A read is confirmed: the applied state includes everything acknowledged before the request.
    ReadReady {
        /// What the caller passed to `read`.
        context: u64,
        /// The read index. All entries up to it have already been emitted.
        index: u64,
    },
    /// A read will not be confirmed, because leadership was lost. Ask the new leader.
    ReadLost {
        /// What the caller passed to `read`.
        context: u64,
    },
}

/// What a committed entry carries.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Hash, Debug)]
pub enum Payload {
    /// A proposal.
    Data(Bytes),
    /// The new voters. Unchanged if the change was no longer possible.
    Voters(Voters),
    /// Nothing to apply; it only moves the index.
    Empty,
}

impl Payload {
    /// What a replica will deliver for an entry. `voters` are those before the entry, and are
    /// updated.
    pub(crate) fn of(body: EntryBody, voters: &mut Voters) -> Payload {
        match body {
            EntryBody::Empty => Payload::Empty,
            EntryBody::Data(data) => Payload::Data(data),
            EntryBody::Change(change) => {
                // The replica ignores a change that has become invalid, too.
                if let Ok(changed) = change.apply_to(voters) {
                    *voters = changed;
                }
                Payload::Voters(voters.clone())
            }
        }
    }
}

/// Why the replica refused a request. Nothing has changed.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ReplicaRefusal {
    /// Only the leader does this.
    #[error(
        "this replica does not lead; ask {}",
        leader.map_or("again when a leader is known".into(), |l| l.to_string())
    )]
    NotLeader {
        /// Whom to ask instead.
        leader: Option<VoterId>,
    },
    /// Leadership is being transferred.
    #[error("leadership is being handed over to {to}; ask it in a moment")]
    TransferInProgress {
        /// The next leader.
        to: VoterId,
    },
    /// A leader first has to commit an entry of its own term.
    #[error("the leader of term {term} has committed nothing yet; ask again in a moment")]
    TooEarly { term: u64 },
    /// An empty proposal would be indistinguishable from a leader's own empty entries.
    #[error("the proposal is empty; propose at least one byte")]
    EmptyProposal,
    #[error("{size} bytes are more than the {limit} that are allowed; split them")]
    TooLarge {
        /// Requested size.
        size: usize,
        limit: usize,
    },
    /// The commit or disk backlog is full.
    #[error(
        "too many proposals wait for a majority or for the disk; ask again when some are committed"
    )]
    Full,
    #[error("{MAX_WAITING_READS} reads wait already; ask again in a moment")]
    TooManyReads,
    /// The same context is still waiting.
    #[error("a read with context {0} is waiting already; use each context once")]
    DuplicateRead(u64),
    /// One change of the voters at a time.
    #[error("another change of the voters is under way; ask again when it is applied")]
    ChangePending,
    /// The change is invalid.
    #[error(transparent)]
    Change(#[from] VoterChangeError),
    /// A leader does not vote itself out.
    #[error("{0} leads; hand leadership over before taking its vote")]
    Leader(VoterId),
    /// A learner lags behind. Promoted now, it could block the others.
    #[error("{id} has {matched} of {last} entries or is silent; promote it when it has caught up")]
    LearnerBehind {
        id: VoterId,
        /// The index of the learner's last entry.
        matched: u64,
        /// The index of the leader's last entry.
        last: u64,
    },
    /// Leadership goes to voters only.
    #[error("{0} is not a voter and cannot lead")]
    NotVoter(VoterId),
    /// The snapshot is older than the one there is, or ahead of what is applied.
    #[error(
        "a snapshot at {index} does not lie above {newest} and up to {applied}; take one of the \
         applied state"
    )]
    SnapshotIndex {
        /// What was offered.
        index: u64,
        /// The newest snapshot's index.
        newest: u64,
        /// What is applied.
        applied: u64,
    },
    /// A leader's snapshot is being installed.
    #[error("a snapshot of the leader is being installed; ask again when it is durable")]
    Installing,
    /// raft-rs refused what the checks let through.
    #[error("the replication engine refused: {0}")]
    Raft(RaftError),
}
