//! Inputs to the node's task from clients, other nodes and its own helpers.

use std::collections::BTreeMap;

use resmon::protocol::{FaultChange, InjectedFault, LibraryVersion};
use tokio::sync::oneshot;
use wolfden_api::{Guid, NodeId, Refusal, RequestError, Time};
use wolfden_engine::state::{Command, CommandOutput};
use wolfden_engine::{Engine, PeerMessage};

use crate::monitors::process::MonitorReport;
use crate::monitors::{ControlResult, ResourceTypeRef};
use crate::net::join::JoinError;
use crate::net::start_request::StartMode;
use crate::net::wire::Gossip;
use crate::security::cluster_secret::Secret;
use crate::store::identity::Membership;
use crate::wine::host_selection::MonitorHost;
use crate::wine::session::WineEvent;

/// A query of the engine, run between two steps.
type EngineQuery = Box<dyn FnOnce(&Engine, Time) + Send>;

/// Input to the node's task.
pub enum Input {
    /// A query of the engine.
    Read(EngineQuery),
    /// A change that a client of this node wants.
    Submit {
        command: Command,
        reply: oneshot::Sender<Result<CommandOutput, RequestError>>,
    },
    /// A request for an up-to-date read: `true` when the state includes everything completed before
    /// the request.
    CatchUp(oneshot::Sender<bool>),
    /// A snapshot of the state was encoded for the engine.
    SnapshotEncoded {
        /// The last log index that it includes.
        index: u64,
        data: Vec<u8>,
    },
    /// The result of a request to rejoin the cluster.
    RejoinAnswered(Result<Membership, JoinError>),
    /// ResourceControl.
    Control {
        resource: Guid,
        code: u32,
        input: Vec<u8>,
        reply: oneshot::Sender<ControlResult>,
    },
    /// A resource has answered a control code that a monitor has asked for on behalf of a
    /// dependent.
    QueryAnswered {
        monitor: MonitorHost,
        incarnation: u64,
        message: resmon::protocol::ToMonitor,
    },
    /// ResourceTypeControl.
    TypeControl {
        resource_type: ResourceTypeRef,
        code: u32,
        input: Vec<u8>,
        reply: oneshot::Sender<ControlResult>,
    },
    /// Queries the library version of each open resource.
    Libraries(oneshot::Sender<BTreeMap<Guid, LibraryVersion>>),
    /// Reload the library of this name for resources that do not run.
    ReloadLibrary(String),
    /// A warning about a client, for the cluster log.
    ClientWarning(String),
    /// Queries the injected faults, after changing them.
    Faults {
        change: Option<FaultChange>,
        reply: oneshot::Sender<Result<Vec<InjectedFault>, Refusal>>,
    },
    /// A member gives this node the next secret of the cluster.
    NextSecret {
        next: Secret,
        /// Answered when the secret is durable.
        reply: oneshot::Sender<Result<(), Refusal>>,
    },
    /// Stop, and start again in this mode. `Normal` only ends the wait after a loss of quorum.
    Restart(StartMode),
    /// A peer connected and completed the handshake.
    PeerConnected {
        from: NodeId,
        /// Where it listens.
        address: String,
    },
    /// A message from another node's engine.
    Peer {
        from: NodeId,
        message: PeerMessage,
    },
    /// Another node reports on its processes.
    Gossip {
        from: NodeId,
        gossip: Gossip,
    },
    /// Shared storage has answered.
    Storage(super::storage_watch::StorageReport),
    /// The lab supplies a node's address.
    Address {
        node: NodeId,
        address: String,
    },
    /// The lab has pulled or plugged in a cable.
    CablesChanged,
    Wine(WineEvent),
    Monitor(MonitorReport),
    /// Stop in an orderly way.
    Stop,
    /// Stop the whole cluster, this node with it.
    StopCluster,
    /// Stop without moving groups away first.
    StopNow,
}
