//! What goes into the engine and what comes out: the whole contract with its drivers.

use bytes::Bytes;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::NotDone;
use crate::Notice;
use crate::Time;
use crate::call::{EntryPoint, MonitorKey, Status};
use crate::links::Missed;
use crate::membership::Heartbeat;
use crate::replica::{EntryBody, LogEntry, RaftMessage, Reach, Stored, VoterId, Write};
use crate::state::{Answer, ClusterState, Command, Proposal, Update};
use crate::{Guid, Lineage, NodeId};

/// Something that happened.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Event {
    /// Time has passed; at the latest at `Engine::next_deadline`.
    Tick,
    /// A client of this node wants a change. Answered by exactly one [`Effect::Reply`] with the same `ticket`.
    Client {
        /// Chosen by the driver; echoed.
        ticket: u64,
        command: Command,
    },
    /// A client of this node wants to read what is true now. Answered by exactly one [`Effect::Read`] with the same `ticket`.
    Read {
        /// Chosen by the driver; echoed.
        ticket: u64,
    },
    /// A message of another node's engine.
    Peer {
        /// Who says so. The driver vouches for it.
        from: NodeId,
        message: PeerMessage,
    },
    /// Everything up to [`Effect::Persist`] number `n` is durable.
    Persisted {
        /// The number of the effect.
        n: u64,
    },
    /// The state of [`Effect::Image`] has been serialized.
    Imaged {
        /// As in the effect.
        index: u64,
        /// The state in postcard.
        data: Bytes,
    },
    /// A resource reports.
    Resource {
        resource: Guid,
        /// The generation of the call that it belongs to.
        generation: u64,
        /// What it reports.
        status: Status,
    },
    /// A monitor process of this node ended, with all resources in it.
    MonitorLost {
        monitor: MonitorKey,
        /// Whose fault it was: the resource and the call, when it hung.
        culprit: Option<(Guid, String)>,
        text: String,
    },
    /// A monitor that was served by more than one process (which the engine neither asks for nor sees) has lost one of
    /// them, with these resources in it; the others of the monitor run on.
    MonitorPartLost {
        monitor: MonitorKey,
        /// What was open in the process, or was to be opened there.
        resources: Vec<Guid>,
        /// Whose fault it was: the resource and the call, when it is known.
        culprit: Option<(Guid, String)>,
        /// The culprit took the process down; otherwise the process was ended because the call did not return.
        has_crashed: bool,
        text: String,
    },
    /// A call into a monitor process of this node has exceeded DeadlockTimeout. The monitor still talks, but it cannot end
    /// the call; it is to be killed.
    MonitorHung {
        monitor: MonitorKey,
        /// Whose fault it is: the resource and the call, when it is known.
        culprit: Option<(Guid, String)>,
    },
    /// The resource library says that it lost the quorum device that Arbitrate had won (QuorumResourceLost).
    QuorumResourceLost {
        /// The quorum resource.
        resource: Guid,
    },
    /// [`Effect::WitnessTake`] succeeded: the epoch is raised durably and the newest store of the witness is copied and
    /// open.
    WitnessTaken {
        /// The round that asked.
        round: u64,
        /// The new ownership epoch.
        epoch: u64,
        /// What the store holds.
        stored: Box<Stored>,
    },
    /// [`Effect::WitnessTake`] failed; nothing of this round is open.
    WitnessRefused {
        /// The round that asked.
        round: u64,
        /// The device can be used, but there is no store of this voter on it: it was wiped or replaced.
        missing: bool,
        text: String,
    },
    /// Everything up to [`Effect::WitnessPersist`] number `n` is durable on the device, and *after* that the ownership
    /// was checked and still belongs to this epoch (docs/witness.md R2).
    WitnessPersisted {
        epoch: u64,
        /// The number of the effect.
        n: u64,
    },
    /// [`Effect::WitnessCheck`] found that the ownership still belongs to this epoch.
    WitnessChecked {
        epoch: u64,
        /// The stamp of the effect.
        stamp: Time,
    },
    /// A check failed or the device cannot be used any more. The driver has closed the store and does nothing for this
    /// epoch any more (R6).
    WitnessLost { epoch: u64, text: String },
    /// The service was told to stop: give up everything in an orderly way. Answered by [`Effect::Stopped`].
    Stop,
    /// The clock of the computer was set, or went on while the computer slept. It has nothing to do with the time of the steps,
    /// which goes on.
    Clock {
        /// What it shows now.
        shown: Time,
    },
    /// The whole cluster is to stop, this service with it. Answered by [`Effect::Stopped`].
    StopCluster,
    /// Events that came at the same moment, in order: one step for all of them costs less than one for each.
    Several(Vec<Event>),
}

/// Something to do. Effects of one step are carried out in order.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// Make this durable, all in one atomic write, after everything persisted earlier; then report
    /// [`Event::Persisted`].
    Persist {
        /// Counts up.
        n: u64,
        writes: Vec<Write>,
    },
    /// Send to another node. May be lost; never waits. What one step says to a node is one message.
    Send { to: NodeId, message: PeerMessage },
    /// Ask the Resource Monitor for an entry point.
    Call {
        resource: Guid,
        /// In which monitor process; started when it is not there.
        monitor: MonitorKey,
        /// The number of this call of this resource.
        generation: u64,
        entry: EntryPoint,
    },
    /// End a monitor process that hangs; then report [`Event::MonitorLost`].
    KillMonitor {
        monitor: MonitorKey,
        /// Whose fault it is.
        culprit: Option<(Guid, String)>,
    },
    /// The answer to [`Event::Client`].
    Reply {
        ticket: u64,
        /// It is done, or was refused, or nobody knows.
        result: Result<Answer, NotDone>,
    },
    /// The answer to [`Event::Read`]: the client may read the state as it is now.
    Read {
        ticket: u64,
        /// The state has everything that was done before the client asked. Otherwise nobody could prove it: what this node
        /// knows may be old.
        is_current: bool,
    },
    /// Serialize this state in the background, then report [`Event::Imaged`].
    Image {
        /// It is the state after everything up to here.
        index: u64,
        state: Arc<ClusterState>,
    },
    /// Take the store of the witness voter on the quorum device, which this node has just won: raise the ownership epoch
    /// durably, copy the newest complete store, open the copy. Answered by [`Event::WitnessTaken`] or
    /// [`Event::WitnessRefused`]. A round that is taken back by [`Effect::WitnessEnd`] meanwhile is not answered.
    WitnessTake {
        /// Counts the arbitrations of this incarnation; names this attempt.
        round: u64,
        /// The quorum resource; where the store lies follows from it.
        resource: Guid,
        /// Whose store it is.
        voter: VoterId,
        /// There need not be one yet: the voter has never voted. Then an empty one is made.
        may_create: bool,
    },
    /// Make this durable in the witness's store, in one atomic write, after everything before it; check the ownership;
    /// report [`Event::WitnessPersisted`], or [`Event::WitnessLost`].
    WitnessPersist {
        epoch: u64,
        /// Counts up.
        n: u64,
        writes: Vec<Write>,
    },
    /// Check the ownership, then send this message as the witness (R3). To this node itself it comes back as
    /// [`Event::Peer`]. In the order of the effects of this epoch.
    WitnessSend { epoch: u64, to: NodeId, message: PeerMessage },
    /// Check the ownership and report [`Event::WitnessChecked`] with the same stamp, or [`Event::WitnessLost`].
    WitnessCheck {
        epoch: u64,
        /// Echoed.
        stamp: Time,
    },
    /// Close the witness's store that this node holds, or is about to take. Nothing is answered.
    WitnessEnd,
    /// This node's store must not be used any more. Either it belongs to a lineage that was forced out (event 5396), or
    /// it was rolled back to an earlier state and has forgotten promises. The driver ends the engine, puts the store
    /// aside and joins again, with an empty store, through `via`. Everything that ran here was terminated.
    Rejoin {
        /// The lineage that has quorum now. This node's own: the store has forgotten.
        lineage: Lineage,
        /// A node of it.
        via: NodeId,
    },
    /// For the cluster log and the event history.
    Notice(Arc<Notice>),
    /// A command was applied: tell resource libraries and notification ports. It comes before the calls that follow from it.
    Updated(Arc<Update>),
    /// Something is wrong with this service, and it stops: its process must not end with success, so that whoever watches over it
    /// starts it again. [`Effect::Stopped`] follows.
    Unwell(String),
    /// The node has given up everything; the process may end.
    Stopped,
}

/// What engines say to each other.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PeerMessage {
    /// The sender's lineage. A lower one than the receiver's own is refused, a higher one ends the receiver's.
    pub lineage: Lineage,
    pub speaker: Speaker,
    /// The network that it takes; `None`: it goes to the address by which the receiver is known.
    pub way: Option<Guid>,
    /// What it says. Nothing: the lineage is all, in answer to a message of an older one.
    pub said: Vec<PeerBody>,
}

/// The sender's incarnation and store: enough to detect a store that was rolled back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Speaker {
    pub incarnation: u64,
    /// The store of its node.
    pub voter: VoterId,
    /// How far the store reached when this incarnation began.
    pub began: Reach,
    /// How far it reaches now.
    pub reach: Reach,
}

/// One part of a [`PeerMessage`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum PeerBody {
    /// Of the replicated log.
    Raft(RaftMessage),
    /// Of membership.
    Heartbeat(Heartbeat),
    /// Proposals of a node for the leader.
    Proposals(Vec<Proposal>),
    /// A node wants to read, and asks the leader how far the log is committed.
    ReadAsked {
        /// Which incarnation of the node asks.
        incarnation: u64,
        /// The number of its question.
        number: u64,
    },
    /// The answer.
    ReadAnswered {
        /// As asked.
        incarnation: u64,
        /// As asked.
        number: u64,
        /// Everything up to here was committed when the question came.
        index: u64,
    },
    /// The answer to an incarnation whose store holds less than it held in an earlier incarnation, as the sender
    /// remembers.
    Forgotten { incarnation: u64 },
    /// Whom the sender hears on other networks and misses on one. Along with a heartbeat; without it, nobody.
    Missed(Vec<Missed>),
}

/// A new leader has to have its first entries with the others before the leases end.
const SHORT_BYTES: usize = 1024;

impl PeerBody {
    /// Is it short, and does the cluster hold together by it?
    pub(crate) fn holds_together(&self) -> bool {
        match self {
            PeerBody::Heartbeat(_) | PeerBody::Missed(_) | PeerBody::Forgotten { .. } => true,
            PeerBody::Raft(message) => {
                let bytes = |entry: &LogEntry| if let EntryBody::Data(data) = &entry.body { data.len() } else { 0 };
                message.snapshot.is_none() && message.entries.iter().map(bytes).sum::<usize>() <= SHORT_BYTES
            }
            PeerBody::Proposals(_) | PeerBody::ReadAsked { .. } | PeerBody::ReadAnswered { .. } => false,
        }
    }
}
