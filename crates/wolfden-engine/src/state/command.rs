//! Commands: everything that can change what the nodes agree on.
//!
//! A command is proposed by some node's engine, ordered by the leader, and applied by every node in
//! the same order. What it means is decided when it is applied, by the same code on the same state,
//! so every node decides alike.

use clusreg::VecSet;
use serde::{Deserialize, Serialize};
use wolfden_api::call::{Status, StatusDetails};
use wolfden_api::{Guid, Millis, NodeId, Operation, Time};

use super::HeartbeatSpan;
use super::admin::import::ImportReport;
use super::nodes::network_health::LostLink;
use super::nodes::replacement::JoinClaim;
use super::upgrade::UpgradePart;
use crate::replica::VoterId;
use crate::{Lineage, RequestId};

/// A command with the id of its request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Proposal {
    /// Whose request it is. A proposal whose id was applied before has no effect.
    pub id: RequestId,
    /// The proposer has the outcome of all this incarnation's requests below this number.
    pub done_below: u64,
    pub command: Command,
}

/// What one entry of the replicated log carries: many proposals, stamped once with the leader's
/// idea of cluster time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LogBatch {
    /// Cluster time; never less than that of an earlier entry.
    pub at: Time,
    pub proposals: Vec<Proposal>,
}

/// A change of the replicated state.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Command {
    /// What a client asks for.
    Client(Operation),
    /// What the service of a node reports or decides.
    Node(NodeCommand),
    /// Applies all of these in order, or none: a refusal rolls back earlier ones.
    Batch(Vec<Command>),
    /// An operation that no administrator has asked for, such as a library's write to its registry
    /// key. It has the same effect as a client's, but the history does not record it.
    Service(Operation),
}

/// A change that only the service of a node proposes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum NodeCommand {
    // ---- joining and leaving ----
    /// A new node, or a known one that comes with an empty store: gives it an id and a voter id.
    /// Only for a node whose identity is already established; other nodes use
    /// [`NodeCommand::JoinNode`].
    AddNode { name: String, address: String },
    /// A cold start: the starting node found no live member after applying everything up to
    /// `seen_index`.
    ClusterStarts { node: NodeId, seen_index: u64 },
    /// The service of a node is up, with nothing of its earlier incarnation left running.
    NodeStarted { node: NodeId, incarnation: u64, address: String, version: String },
    /// The service of a node is going to stop. `drain`: its groups move away first
    /// (DrainOnShutdown).
    NodeLeaving { node: NodeId, incarnation: u64, drain: bool },
    /// The service of a node stops now; nothing of it runs any more.
    NodeLeft { node: NodeId, incarnation: u64 },
    // ---- lost nodes ----
    /// Nobody has heard that incarnation for the node timeout, or it was pruned or has stopped.
    NodeDown { node: NodeId, incarnation: u64, removal: Removal },
    /// That incarnation, down since log index `down_at`, runs nothing but isolated groups. Their
    /// resiliency periods begin after `isolation_delay`.
    NodeFenced { node: NodeId, incarnation: u64, down_at: u64, isolation_delay: Millis },
    /// A quarantined node, down since log index `down_at`, reports that it runs nothing, not even
    /// isolated groups.
    NodeSelfFenced { node: NodeId, down_at: u64 },
    /// That incarnation of the node lost the quorate leader, terminated all its resources, and is
    /// back.
    ResourcesLost { node: NodeId, incarnation: u64 },
    /// That incarnation of the node had no lease for a while, and is back with these resources
    /// still running.
    NodeReturned { node: NodeId, incarnation: u64, running: Vec<Guid> },
    // ---- networks ----
    /// The node has these addresses, each on a network of its own: `10.0.1.5/24`. In a lab, the
    /// loopback address that carries the traffic follows: `10.0.1.5/24@127.1.0.5`.
    SetInterfaces { node: NodeId, addresses: Vec<String> },
    /// Network connectivity changed: exactly these links are lost.
    LinksChanged { lost: VecSet<LostLink> },
    /// The cables of the node are disconnected on exactly these networks.
    MediaChanged { node: NodeId, disconnected: VecSet<Guid> },
    // ---- quorum ----
    /// The witness votes on this node from now on.
    WitnessHosted { node: NodeId, incarnation: u64, voter: VoterId, epoch: u64 },
    /// The witness no longer votes on this node.
    WitnessLeft { node: NodeId, epoch: u64 },
    /// The store of this voter is gone from the device: the witness gets a new id.
    RenewWitness { voter: VoterId },
    /// This node was started with force quorum: its database is authoritative, in a new lineage.
    QuorumForced { node: NodeId, incarnation: u64, lineage: Lineage },
    // ---- resources ----
    /// The outcome of a resource call.
    Report { resource: Guid, generation: u64, status: Status },
    /// A resource's response, as a Win32 code, to whether its group may be drained.
    DrainAnswered { resource: Guid, round: u64, code: u32 },
    /// SetResourceLockedMode of the library on the owner node. `None`: unlocked.
    LockResource { resource: Guid, reason: Option<u32> },
    /// SignalFailure of the library on the owner node: the application inside a resource has
    /// failed, with this code of its own.
    EmbeddedFailure { resource: Guid, code: u32 },
    /// The proposer has tried to open a resource. `error`: why it cannot load the library; `None`:
    /// now it can.
    LibraryChecked { resource: Guid, error: Option<String> },
    // ---- time ----
    /// Cluster time has reached a deadline.
    Tick { at: Time },
    /// Nothing runs any more under the timeouts that were shortened up to this log index.
    ExpirePreviousTimeouts { index: u64 },
    /// The local time of this node is UTC plus this much from now on.
    SetUtcOffset { node: NodeId, minutes: i16 },
    // ---- reports from libraries ----
    /// The status details that a resource's library reports on the proposer. Ignored unless the
    /// proposer is the owner node.
    SetStatusDetails { resource: Guid, details: StatusDetails },
    /// RaiseResTypeNotification.
    RaiseTypeNotification { type_name: String, payload: Vec<u8> },
    /// A machine asks to join: [`NodeCommand::AddNode`], if its claim to the name holds.
    JoinNode { name: String, address: String, claim: JoinClaim },

    /// Whether this node reaches the disks of shared volumes.
    SetDiskConnectivity { node: NodeId, is_connected: bool },
    /// A lab was reset: nothing that has happened counts towards a threshold any longer.
    ForgetFailures,
    /// A part of the state that all nodes adopt after an upgrade.
    Upgrade(UpgradePart),
}

/// The circumstances of a [`NodeCommand::NodeDown`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Removal {
    pub cause: RemovalCause,
    /// Event 1135 was logged at the threshold, when there was no quorum to commit this command.
    pub is_logged: bool,
}

/// Why a node is removed from the membership.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RemovalCause {
    /// It has missed too many heartbeats, by the settings for this distance.
    Silence(HeartbeatSpan),
    /// It is alive, but not connected to all surviving members.
    Pruned,
    /// It has reported that its service stopped after losing quorum.
    LostQuorum,
    /// Its watchdog has reported that its service crashed.
    Crash,
}

impl Default for RemovalCause {
    fn default() -> RemovalCause {
        RemovalCause::Silence(HeartbeatSpan::default())
    }
}

impl Command {
    /// A [`Command::Batch`] of operations, node commands or commands.
    pub fn batch(commands: impl IntoIterator<Item = impl Into<Command>>) -> Command {
        Command::Batch(commands.into_iter().map(Into::into).collect())
    }

    /// The operations in it that a client has asked for, in order.
    pub(super) fn client_operations(&self) -> Vec<&Operation> {
        match self {
            Command::Client(operation) => vec![operation],
            Command::Batch(commands) => commands.iter().flat_map(Self::client_operations).collect(),
            Command::Node(_) | Command::Service(_) => Vec::new(),
        }
    }

    /// The name of its operation or node command, such as `MoveGroup`, or `Batch`.
    #[must_use]
    pub fn name(&self) -> String {
        let text = match self {
            Command::Client(operation) | Command::Service(operation) => format!("{operation:?}"),
            Command::Node(command) => format!("{command:?}"),
            Command::Batch(_) => return "Batch".to_owned(),
        };
        text.chars().take_while(char::is_ascii_alphanumeric).collect()
    }
}

impl From<Operation> for Command {
    fn from(operation: Operation) -> Command {
        Command::Client(operation)
    }
}

impl From<NodeCommand> for Command {
    fn from(command: NodeCommand) -> Command {
        Command::Node(command)
    }
}

/// An accepted command's result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CommandOutput {
    /// Done, and nothing is left to do.
    Done,
    /// Accepted; it continues in the background (`ERROR_IO_PENDING`).
    Pending,
    /// The ids of a node that was added.
    Node {
        node: NodeId,
        /// Its store's voter id.
        voter: VoterId,
    },
    /// An import was carried out.
    Imported(ImportReport),
}
