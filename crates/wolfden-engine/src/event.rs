//! The engine's input events and output effects. They are its whole contract with a *driver*, the
//! service or simulator that runs the engine.

use std::sync::Arc;

use bytes::Bytes;
use clusreg::VecSet;
use serde::{Deserialize, Serialize};
use wolfden_api::call::{Arguments, EntryPoint, MonitorKey, Status};
use wolfden_api::{Guid, NodeId, RequestError, Time};

use crate::Notice;
use crate::consensus::vote_decision::PublishedDecision;
use crate::ids::Lineage;
use crate::membership::Heartbeat;
use crate::membership::connectivity::LinkStates;
use crate::membership::grace_period::{DeviceRecord, DeviceRecords};
use crate::membership::network_links::SilentLink;
use crate::replica::{EntryBody, LogEntry, LogPosition, RaftMessage, StoredState, VoterId, Write};
use crate::state::{ClusterState, Command, CommandOutput, Proposal, Update};
use crate::witness::reach::ReachReports;

/// Why the witness's store could not be taken over.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WitnessRefusal {
    /// The device or the store cannot be used, or another node has taken it.
    Unusable,
    /// The device is usable but has no store for this voter: it was wiped or replaced.
    Missing,
    /// This newer lineage has owned the device. The driver remembers it, so that a later force on
    /// this node gets a higher one.
    Superseded(Lineage),
}

/// Something that happened.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Event {
    /// Time has passed. The driver sends this no later than `Engine::next_deadline`.
    Tick,
    /// Quorum was forced without this node. The driver has learned that in a handshake with the node
    /// named `reporter`, or else in an earlier run. Answered by [`Effect::Rejoin`].
    Superseded { lineage: Lineage, reporter: Option<String> },
    /// A client of this node wants a change. Answered by exactly one [`Effect::Reply`] with the
    /// same `ticket`.
    Client {
        /// Chosen by the driver; echoed.
        ticket: u64,
        command: Command,
    },
    /// A local client requests an up-to-date read. Answered by exactly one [`Effect::Read`] with
    /// the same `ticket`.
    Read {
        /// Chosen by the driver; echoed.
        ticket: u64,
    },
    /// A message from another engine.
    Peer {
        /// The sender, as verified by the driver.
        from: NodeId,
        message: PeerMessage,
    },
    /// Everything up to [`Effect::Persist`] number `n` is durable.
    Persisted {
        /// The number of the effect.
        n: u64,
    },
    /// The state of [`Effect::Snapshot`] has been serialized.
    SnapshotSerialized {
        /// As in the effect.
        index: u64,
        /// The state, encoded with postcard.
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
        /// The resource and call at fault, if it hung.
        culprit: Option<(Guid, String)>,
        text: String,
    },
    /// A monitor that spans several processes (transparently to the engine) lost the one hosting
    /// these resources. Its other resources keep running.
    MonitorPartLost {
        monitor: MonitorKey,
        /// The resources open, or due to be opened, in the process.
        resources: Vec<Guid>,
        /// The resource and call at fault, if known.
        culprit: Option<(Guid, String)>,
        /// The culprit crashed the process. Otherwise the process was killed because the call hung.
        has_crashed: bool,
        text: String,
    },
    /// A call into a monitor process on this node exceeded DeadlockTimeout. The monitor still
    /// responds but cannot abort the call, so it must be killed.
    MonitorHung {
        monitor: MonitorKey,
        /// The resource and call at fault, if known.
        culprit: Option<(Guid, String)>,
    },
    /// The resource library says that it lost the quorum device that Arbitrate had won
    /// (QuorumResourceLost).
    QuorumResourceLost {
        /// The quorum resource.
        resource: Guid,
    },
    /// [`Effect::WitnessTake`] succeeded: the epoch is raised durably and the newest store of the
    /// witness is copied and open.
    WitnessTaken {
        /// The round that asked.
        round: u64,
        /// The new ownership epoch.
        epoch: u64,
        /// What the store holds.
        stored: Box<StoredState>,
        /// The last host heartbeat of exactly the previous epoch, read after the epoch was raised.
        previous_heartbeat: Option<DeviceRecord>,
    },
    /// [`Effect::WitnessTake`] failed; nothing of this round is open.
    WitnessRefused {
        /// The round that asked.
        round: u64,
        reason: WitnessRefusal,
        text: String,
    },
    /// Everything up to [`Effect::WitnessPersist`] number `n` is durable on the device, and *after*
    /// that the ownership was checked and still belongs to this epoch (docs/internals/witness.md
    /// R2).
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
        /// All grace requests on the device, read after the effect was issued.
        grace_requests: Vec<DeviceRecord>,
    },
    /// The answer to [`Effect::WitnessPoll`], whose fields it repeats.
    WitnessPolled {
        resource: Guid,
        voter: VoterId,
        stamp: Time,
        /// `None`: the device could not be written or read.
        records: Option<DeviceRecords>,
    },
    /// A check failed or the device cannot be used any more. The driver has closed the store and
    /// does nothing for this epoch any more (docs/internals/witness.md R6).
    WitnessLost { epoch: u64, text: String },
    /// The service was asked to shut down gracefully. Answered by [`Effect::Stopped`].
    Stop,
    /// The wall clock was set, or advanced while the computer slept. The time passed to each step
    /// is unaffected.
    Clock {
        /// Its new reading.
        wall_time: Time,
    },
    /// The whole cluster is to stop, this service with it. Answered by [`Effect::Stopped`].
    StopCluster,
    /// Simultaneous events, in order. Handling them in one step is cheaper than one step each.
    Batch(Vec<Event>),
    /// This node's offset from UTC has changed. Until the first such event it is 0.
    UtcOffset {
        /// Local time is UTC plus this much.
        minutes: i16,
    },
    /// The link status of this node's adapters has changed. Until the first such event, all cables
    /// are connected.
    MediaSense {
        /// The networks on which the cable of this node is disconnected.
        disconnected: VecSet<Guid>,
    },
    /// The nodes have reported on their access to the quorum device. The witness gains a vote
    /// only once every voter has confirmed it.
    WitnessReach { reports: ReachReports },
    /// The watchdog killed a monitor at its [`fence_deadline`](crate::Engine::fence_deadline). No
    /// resource is to blame.
    MonitorFenced {
        monitor: MonitorKey,
        /// The resources in the process that was killed; `None` for all of the monitor's resources.
        resources: Option<Vec<Guid>>,
    },
    /// Whether this node's path to the disks is cut. It matters only while there are shared
    /// volumes.
    StoragePath { is_cut: bool },
    /// An administrator starts the service, which ends its wait after a loss of quorum. It has no
    /// effect at other times.
    Start,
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
    /// Send to another node. May be lost; never blocks. A step sends at most one message per node.
    Send { to: NodeId, message: PeerMessage },
    /// Call a Resource Monitor entry point.
    Call {
        resource: Guid,
        /// The monitor process, started on demand.
        monitor: MonitorKey,
        /// This call's number, counted per resource.
        generation: u64,
        entry: EntryPoint,
        arguments: Arguments,
    },
    /// Kill a monitor process that hangs; then report [`Event::MonitorLost`].
    KillMonitor {
        monitor: MonitorKey,
        /// The resource and call at fault, if known.
        culprit: Option<(Guid, String)>,
    },
    /// The answer to [`Event::Client`].
    Reply {
        ticket: u64,
        /// Done, refused, or outcome unknown.
        result: Result<CommandOutput, RequestError>,
    },
    /// The answer to [`Event::Read`]: the client may read the state as it is now.
    Read {
        ticket: u64,
        /// The state includes everything completed before the request. If false, this is
        /// unconfirmed and the state may be stale.
        is_current: bool,
    },
    /// Serialize this state in the background, then report [`Event::SnapshotSerialized`].
    Snapshot {
        /// The last index applied to the state.
        index: u64,
        state: Arc<ClusterState>,
    },
    /// Take over the witness's store on the quorum device that this node just won: durably raise
    /// the ownership epoch, copy the newest complete store, and open the copy. Answered by
    /// [`Event::WitnessTaken`] or [`Event::WitnessRefused`], unless [`Effect::WitnessEnd`] cancels
    /// the round first.
    WitnessTake {
        /// Identifies this arbitration attempt within the incarnation.
        round: u64,
        /// The quorum resource, which locates the store.
        resource: Guid,
        /// Whose store it is.
        voter: VoterId,
        /// The voter has never voted, so a missing store is created empty.
        may_create: bool,
    },
    /// Make this durable in the witness's store, in one atomic write, after everything before it;
    /// check the ownership; report [`Event::WitnessPersisted`], or [`Event::WitnessLost`].
    WitnessPersist {
        epoch: u64,
        /// Counts up.
        n: u64,
        writes: Vec<Write>,
    },
    /// Check ownership, then send this message as the witness (docs/internals/witness.md R3). A
    /// message to this node returns as [`Event::Peer`]. Ordered with this epoch's other effects.
    WitnessSend { epoch: u64, to: NodeId, message: PeerMessage },
    /// Write this epoch's host heartbeat; *then* check the ownership and read the grace requests.
    /// Report [`Event::WitnessChecked`] with the heartbeat's stamp, or [`Event::WitnessLost`] if
    /// any of the three fails.
    WitnessCheck { epoch: u64, heartbeat: DeviceRecord },
    /// Without owning the quorum device, read its records and report [`Event::WitnessPolled`].
    /// Never waits for the other effects on the witness.
    WitnessPoll {
        /// The quorum resource, which locates the device.
        resource: Guid,
        voter: VoterId,
        stamp: Time,
        /// First write this node's grace request with that stamp, if the device has a store of that
        /// voter.
        requests_grace: bool,
    },
    /// Close the witness's store that this node holds, or is about to take. Nothing is answered.
    WitnessEnd,
    /// This node's store must no longer be used: its lineage was superseded (event 5396), or it was
    /// rolled back and lost its promises. Everything that ran here has been terminated. The driver
    /// remembers this and asks to rejoin. Until it is admitted with an empty store, the engine only
    /// answers reads and passes the news on.
    Rejoin {
        /// The lineage now in quorum. If this node's own, its store was rolled back.
        lineage: Lineage,
    },
    /// For the cluster log and the event history.
    Notice(Arc<Notice>),
    /// 40% of the heartbeats that a member may miss have gone unanswered. For the cluster log only:
    /// nothing has happened to the cluster yet.
    HeartbeatsMissed { node: NodeId },
    /// A command was applied: inform resource libraries and notification ports. Precedes the calls
    /// that it causes.
    Updated(Arc<Update>),
    /// The state after an entry or a snapshot; only with
    /// [`ApplyMode::Traced`](crate::ApplyMode::Traced).
    Applied(Arc<ClusterState>),
    /// A bug: the state machine panicked on a command of this entry, which was refused. The service
    /// keeps running.
    Panicked { index: u64, message: String },
    /// The service is stopping because of a fault. The process must exit with an error so that its
    /// supervisor restarts it. [`Effect::Stopped`] follows.
    Fatal(String),
    /// The node has released everything; the process may exit once its pending writes are done.
    Stopped,
}

/// A message between engines.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PeerMessage {
    /// The sender's lineage. A lower one than the receiver's is rejected; a higher one supersedes
    /// it.
    pub lineage: Lineage,
    pub sender: Sender,
    /// The network of the receiver's interface to send it to; `None`: use the receiver's known
    /// address.
    pub network: Option<Guid>,
    /// The payload. Empty in a reply to an older lineage, which needs only the lineage.
    pub bodies: Vec<PeerBody>,
}

/// The sender's incarnation and store: enough to detect a store that was rolled back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sender {
    pub incarnation: u64,
    /// The store of its node.
    pub voter: VoterId,
    /// The store's position when this incarnation started.
    pub start_position: LogPosition,
    /// Its current position.
    pub position: LogPosition,
}

/// One part of a [`PeerMessage`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum PeerBody {
    /// Log replication.
    Raft(RaftMessage),
    /// Membership.
    Heartbeat(Heartbeat),
    /// Proposals of a node for the leader.
    Proposals(Vec<Proposal>),
    /// A node asks the leader for its commit index, to serve a read.
    ReadIndexRequest {
        /// The requester's incarnation.
        incarnation: u64,
        /// The request number.
        number: u64,
    },
    /// The leader's response to `ReadIndexRequest`.
    ReadIndexResponse {
        /// Echoed from the request.
        incarnation: u64,
        /// Echoed from the request.
        number: u64,
        /// The commit index when the request arrived.
        index: u64,
    },
    /// Notifies an incarnation that its store is behind what the sender recorded for an earlier
    /// one.
    RolledBack { incarnation: u64 },
    /// Nodes that the sender hears on some networks but not another. Sent with a heartbeat; omitted
    /// if none.
    Missed(Vec<SilentLink>),
    /// Which nodes have lost contact with each other. Sent with every heartbeat.
    LinkStates(LinkStates),
    /// From the leader, when its decision changes and with its periodic heartbeats.
    Votes(PublishedDecision),
}

/// Largest Raft payload that counts as liveness traffic. A new leader's first entries must arrive
/// before the leases end.
const MAX_LIVENESS_BYTES: usize = 1024;

impl PeerBody {
    /// Whether this is a small message that membership or leadership depends on.
    pub(crate) fn is_liveness_traffic(&self) -> bool {
        match self {
            PeerBody::Heartbeat(_)
            | PeerBody::Missed(_)
            | PeerBody::LinkStates(_)
            | PeerBody::Votes(_)
            | PeerBody::RolledBack { .. } => true,
            PeerBody::Raft(message) => {
                let bytes = |entry: &LogEntry| {
                    if let EntryBody::Data(data) = &entry.body { data.len() } else { 0 }
                };
                message.snapshot.is_none()
                    && message.entries.iter().map(bytes).sum::<usize>() <= MAX_LIVENESS_BYTES
            }
            PeerBody::Proposals(_)
            | PeerBody::ReadIndexRequest { .. }
            | PeerBody::ReadIndexResponse { .. } => false,
        }
    }
}
