//! Inputs to the node's task from clients, other nodes and its own helpers.

use clusreg::VecMap;
use cluster_engine::Engine;
use cluster_engine::PeerMessage;
use cluster_engine::state::{Answer, Command};
use cluster_engine::{Guid, NodeId, NotDone, Refusal, Time};
use resmon::protocol::LibraryVersion;
use tokio::sync::oneshot;

use crate::monitor_process::MonitorEvent;
use crate::monitors::ControlAnswer;
use crate::secret::Secret;
use crate::wine::Host;
use crate::wire::Gossip;

/// A question about the engine, answered between two steps.
type Question = Box<dyn FnOnce(&Engine, Time) + Send>;

/// A resource type and its library, for a type control.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TypeName {
    /// The exact name.
    pub name: String,
    /// Its registered `DllName`.
    pub dll_name: String,
}

/// Input to the node's task.
pub enum Input {
    /// A query of the engine.
    Read(Question),
    /// A change that a client of this node wants.
    Submit { command: Command, answer: oneshot::Sender<Result<Answer, NotDone>> },
    /// A request for an up-to-date read: `true` when the state includes everything completed before the request.
    CatchUp(oneshot::Sender<bool>),
    /// A snapshot of the state was encoded for the engine.
    Imaged {
        /// The last log index that it includes.
        index: u64,
        data: Vec<u8>,
    },
    /// ResourceControl.
    Control { resource: Guid, code: u32, input: Vec<u8>, answer: oneshot::Sender<ControlAnswer> },
    /// ResourceTypeControl.
    TypeControl { of: TypeName, code: u32, input: Vec<u8>, answer: oneshot::Sender<ControlAnswer> },
    /// Queries the library version of each open resource.
    Libraries(oneshot::Sender<VecMap<Guid, LibraryVersion>>),
    /// Reload the library of this name for resources that do not run.
    Renew(String),
    /// A member gives this node the next secret of the cluster.
    NextSecret {
        next: Secret,
        /// Answered when the secret is durable.
        answer: oneshot::Sender<Result<(), Refusal>>,
    },
    /// A node said hello.
    Greeted {
        from: NodeId,
        /// Where it listens.
        address: String,
    },
    /// A message from another node's engine.
    Peer { from: NodeId, message: PeerMessage },
    /// Another node's driver reports on its processes.
    Gossip { from: NodeId, gossip: Gossip },
    /// The lab supplies a node's address.
    Address { node: NodeId, address: String },
    /// Everything that Wine ran for this node is gone.
    WineEnded,
    /// A monitor event.
    Monitor {
        monitor: Host,
        /// Which process of that key.
        life: u64,
        event: MonitorEvent,
    },
    /// Stop in an orderly way.
    Stop,
    /// Stop the whole cluster, this node with it.
    StopCluster,
    /// Stop without handing anything over first.
    StopNow,
}
