//! The objects of a cluster and their run-time state.
//!
//! Configuration is stored in the hive, the cluster registry; the `config` of each object is that
//! part of the hive in typed form and is re-read whenever that part changes. Everything else here
//! is run-time state, which the real service replicates as well but does not keep in the registry.

use std::collections::VecDeque;
use std::sync::Arc;

use clusreg::{Hive, SharedMap, VecMap, VecSet};
use serde::{Deserialize, Serialize};
use wolfden_api::call::{Cause, OpenSpec, StatusDetails};
use wolfden_api::object::Object;
use wolfden_api::{ChangeOptions, Guid, NodeId, Refusal, Time, names};

use super::group_state::GroupState;
use super::name_index::NameIndex;
use crate::replica::{VoterId, Voters};
use crate::state::command::CommandOutput;
use crate::state::nodes::cluster_shutdown::ShutdownState;
use crate::state::nodes::cold_start::ColdStart;
use crate::state::nodes::network_health::LostLink;
use crate::state::nodes::quorum::Quorum;
use crate::state::policy::memory_capacity::Capacity;
use crate::state::properties::previous_timeouts::PreviousTimeouts;
use crate::state::properties::typed_config::{
    ClusterConfig, GroupConfig, NodeConfig, ResourceConfig, TypeConfig,
};
use crate::state::recent_notices::RecentNotices;
use crate::state::upgrade::Upgrade;
use crate::state::{Origin, RemovalCause};

/// The replicated state. See `codec` for its serialization.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct ClusterState {
    /// The cluster registry.
    pub hive: Hive,
    /// Cluster properties.
    pub config: Arc<ClusterConfig>,
    /// Members, by node id.
    pub nodes: SharedMap<NodeId, Node>,
    pub groups: SharedMap<Guid, Group>,
    pub resources: SharedMap<Guid, Resource>,
    /// Resource types, by folded name.
    pub types: SharedMap<String, ResourceType>,
    /// Cluster time: the stamp of the last entry applied.
    pub at: Time,
    /// Index of the last entry applied.
    pub applied: u64,
    /// The next voter id to give out.
    pub next_voter: u64,
    /// Who votes, and where the witness is.
    pub quorum: Quorum,
    /// Request outcomes, by the proposer's node and incarnation. They are kept until the proposer
    /// has received them.
    pub outcomes: VecMap<(NodeId, u64), Arc<Outcomes>>,
    /// Per proposer incarnation: the outcomes of all requests below this number were received.
    pub done_below: VecMap<(NodeId, u64), u64>,
    /// Whether the whole cluster is stopping, and which nodes it awaits after a restart.
    pub shutdown: ShutdownState,
    /// The last start of the whole cluster.
    pub cold_start: ColdStart,
    /// When a node was last evicted (AddEvictDelay).
    pub last_eviction_at: Option<Time>,
    /// Nodes that cannot reach each other on some network.
    pub lost_links: VecSet<LostLink>,
    /// The interfaces, by node and network, whose nodes have reported that the cable is
    /// disconnected.
    pub disconnected: VecSet<(NodeId, Guid)>,
    /// Preemption and balancing, by the declared memory of nodes and resources.
    pub capacity: Capacity,
    /// Previous values of timeouts that were recently shortened.
    pub previous_timeouts: PreviousTimeouts,
    pub recent_notices: RecentNotices,
    /// The latest type notification, which an [`Update`](crate::state::Update) reports to
    /// notification ports.
    pub type_notification: Option<Arc<TypeNotification>>,
    /// `None` unless an earlier release has created the cluster.
    pub upgrade: Option<Arc<Upgrade>>,
    /// Groups by name.
    #[serde(skip)]
    pub(in crate::state) group_names: NameIndex,
    /// Resources by name.
    #[serde(skip)]
    pub(in crate::state) resource_names: NameIndex,
    /// The resources with a single-instance characteristic.
    #[serde(skip)]
    pub(in crate::state) single_instance_resources: VecSet<Guid>,
    /// Groups that name providers of their own.
    #[serde(skip)]
    pub(in crate::state) dependent_groups: VecSet<Guid>,
    /// The groups of shared volumes.
    #[serde(skip)]
    pub(in crate::state) volume_groups: VecSet<Guid>,
}

/// What a library has raised with RaiseResTypeNotification.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TypeNotification {
    /// Counts the notifications of the cluster, so that two with the same payload differ.
    pub number: u64,
    /// The registered name.
    pub type_name: String,
    pub payload: Vec<u8>,
}

/// The outcomes of one incarnation's requests, by sequence number.
type Outcomes = VecMap<u64, Result<CommandOutput, Refusal>>;

/// A member of the cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Node {
    pub id: NodeId,
    /// From the hive.
    pub config: NodeConfig,
    /// Its store's voter id.
    pub voter: VoterId,
    /// Which incarnation of its service is, or was last, a member. 0: none yet.
    pub incarnation: u64,
    /// Whether it is a reachable member. Independent of pausing.
    pub state: NodeState,
    /// PauseClusterNode was called; survives restarts (reference 2.8).
    pub paused: bool,
    /// Nothing of its last incarnation can be running.
    pub fenced: bool,
    /// The log index at which it last went down. A fence applies to that outage only.
    pub down_at: u64,
    /// Why it was declared down, unless it has joined since.
    pub removal_cause: Option<RemovalCause>,
    /// The log index of its last *admission*: the report that it has started, has returned or has
    /// lost its resources. A node that has stopped its resources starts none before the next one.
    pub admitted_at: u64,
    /// The request by which its store has rejoined, if it has.
    pub join_request: Option<u64>,
    /// Its service is stopping in an orderly way.
    pub leaving: bool,
    /// While it stops: when whatever still runs there is terminated (ShutdownTimeoutInMinutes).
    pub leaving_until: Option<Time>,
    /// It is evicted as soon as nothing runs on it.
    pub evicting: bool,
    /// If the node is silent but may still run groups that have a ResiliencyPeriod: the time from
    /// which that period counts.
    pub isolated_since: Option<Time>,
    /// Groups that a drain has moved away, in order, for FailbackGroupsImmediately.
    pub drained: Vec<Guid>,
    /// The drain's status.
    pub drain: DrainStatus,
    /// The requested target node of the drain.
    pub drain_target: Option<NodeId>,
    /// The drain moves groups away whatever their policies say.
    pub is_drain_forced: bool,
    /// When it left the membership unexpectedly in the last hour.
    pub departures: VecDeque<Time>,
    /// If quarantined, the earliest time it may rejoin.
    pub quarantined_until: Option<Time>,
    /// Whether it reaches the disks, as it has last reported. Nodes report only while there are
    /// shared volumes.
    pub has_disk_connectivity: bool,
    /// The version of the program that it last started, once it has reported one.
    pub program_version: Option<String>,
    /// Its local time is UTC plus this much, as it has last reported.
    pub utc_offset_minutes: i16,
    /// What began its latest join, stop, loss, pause, drain or resumption.
    pub origin: Origin,
}

/// A node's membership state. Combined with `paused`, it gives the CLUSTER_NODE_STATE.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NodeState {
    /// Known, its service was never up or is joining.
    Joining,
    /// A member.
    Up,
    /// Not a member.
    Down,
}

/// Property NodeDrainStatus.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum DrainStatus {
    /// 0
    #[default]
    NotInitiated,
    /// 1
    InProgress,
    /// 2
    Completed,
    /// 3
    Failed,
}

/// A group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Group {
    pub id: Guid,
    /// From the hive. Shared, so that the state is cheap to copy.
    pub config: Arc<GroupConfig>,
    pub resources: VecSet<Guid>,
    /// The node that owns it, also while that node is down.
    pub owner: NodeId,
    /// A move under way.
    pub moving: Option<Move>,
    /// To be deleted as soon as its resources are offline.
    pub deleting: bool,
    /// A shared volume that is moving to the node of Available Storage, where its disk returns to
    /// that group.
    pub is_unsharing: bool,
    /// When failovers were made, within FailoverPeriod.
    pub failovers: VecDeque<Time>,
    /// It stays offline after the loss of its node until it is started explicitly: Priority 0, "no
    /// automatic start".
    pub held: bool,
    /// It had to leave a node when no other could host it. It is offline on a fallback owner until
    /// one can.
    pub awaits_host: bool,
    /// The earliest time at which the group may start (GroupStartDelay).
    pub start_at: Option<Time>,
    /// When it last began to start; the delays of group sets count from then. Recorded only if
    /// there are group sets.
    pub starting_since: Option<Time>,
    /// A manual move put it where it is: no failback until a node comes up.
    pub failback_suspended: bool,
    /// Failback waits until this time, and for the end of any move.
    pub failback_at: Option<Time>,
    /// A drain awaiting its resources' answers.
    pub drain: Option<DrainCheck>,
    /// Where it returns to if it fails before it is online on the destination
    /// (RETURN_TO_SOURCE_NODE_ON_ERROR).
    pub source_node: Option<NodeId>,
    /// Counts the changes of its displayed state (MS-CMRP 3.1.4.2.60).
    pub state_sequence: u32,
    /// The displayed state that `state_sequence` belongs to.
    pub(in crate::state) counted_state: GroupState,
    /// What began its latest move, or the latest work of one of its resources.
    pub origin: Origin,
    /// The log index of the last request that has moved, started or stopped it; 0 if none has. A
    /// later failure changes only `origin`.
    pub requested_at: u64,
}

/// Resources that may veto a drain are being asked (CLUS_CHAR_VETO_DRAIN).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrainCheck {
    /// The log index at which the drain began: an answer to an earlier one does not count.
    pub round: u64,
    /// The resources that have not responded yet.
    pub waiting: VecSet<Guid>,
}

/// A move of a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Move {
    pub to: NodeId,
    pub kind: MoveKind,
    /// The group has failed on the destination of a move, and goes back.
    pub is_return: bool,
}

/// Why a group moves (the real log says `MoveType::...`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MoveKind {
    /// MoveClusterGroup.
    Manual,
    /// A resource failed too often.
    Failure,
    /// Its node was lost.
    NodeDown,
    /// Its node is drained.
    Drain,
    /// It returns to its preferred owner.
    Failback,
}

/// A resource.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Resource {
    pub id: Guid,
    pub group: Guid,
    /// From the hive. Shared, so that the state is cheap to copy.
    pub config: Arc<ResourceConfig>,
    /// What its monitor needs to open it; `None` if its type is no longer registered. Also derived
    /// from the hive.
    #[serde(skip)]
    pub spec: Option<Arc<OpenSpec>>,
    /// Its type can be the quorum resource.
    #[serde(skip)]
    pub(in crate::state) is_storage: bool,
    /// Its lifecycle state.
    pub state: ResourceState,
    /// The number of the last call issued.
    pub generation: u64,
    /// The last CheckPoint that was reported while pending.
    pub checkpoint: u32,
    /// When the state was entered.
    pub since: Time,
    /// Failures within RestartPeriod on the present owner.
    pub failures: VecDeque<Time>,
    /// While `DelayRestartingResource`: when to restart.
    pub restart_at: Option<Time>,
    /// Once left failed: when to retry (RetryPeriodOnFailure).
    pub retry_at: Option<Time>,
    /// Terminate was called because of this failure; policy acts when it has returned.
    pub failing: Option<Cause>,
    /// Its monitor has noticed this failure, and is calling Terminate. Only displays read this;
    /// the policy learns of the failure when Terminate has returned.
    pub early_failure: Option<Cause>,
    /// A client has asked for a restart, and the resource has not stopped yet.
    pub is_restart_requested: bool,
    /// Why it failed last.
    pub last_cause: Option<Cause>,
    /// It stays online although the application inside has failed (EmbeddedFailureAction 1).
    pub has_embedded_failure: bool,
    /// Its library has locked it, for this reason (SetResourceLockedMode).
    pub locked: Option<u32>,
    /// The number of the call that is to be cancelled; 0: none yet.
    pub cancelled: u64,
    /// The nodes that cannot load its library, each with its error message.
    pub library_errors: VecMap<NodeId, String>,
    /// When the library first declined the present request to go offline.
    pub declined_since: Option<Time>,
    /// When a declined Offline is called again.
    pub offline_retry_at: Option<Time>,
    /// The options of the client's request that it is carrying out; `None` for the default.
    pub options: Option<Arc<ChangeOptions>>,
    /// What its library on the owner node last reported; `None` if nothing.
    pub details: Option<Arc<StatusDetails>>,
    /// Counts the changes of its state that clients can see (MS-CMRP 3.1.4.2.61).
    pub state_sequence: u32,
    /// The displayed state that `state_sequence` belongs to.
    pub(in crate::state) counted_state: ResourceState,
    /// For a network name: what it has registered since Online was last called.
    pub registered_name: Option<Arc<RegisteredName>>,
    /// What began its latest start, stop or failure.
    pub origin: Origin,
}

/// The private properties of a network name that take effect only when it comes online.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegisteredName {
    /// The Name property, or else the resource's name.
    pub name: String,
    /// The other names, from DnsName and Aliases.
    pub aliases: Vec<String>,
    /// RegisterAllProvidersIP is 1.
    pub has_all_addresses: bool,
}

impl RegisteredName {
    pub(in crate::state) fn read(hive: &Hive, resource: &Resource) -> RegisteredName {
        let key = Object::Resource(resource.id).parameters_key();
        let text = |property| hive.sz(&key, property).unwrap_or_default();

        let mut name = text("Name");
        if name.is_empty() {
            name.clone_from(&resource.config.name);
        }
        let others = format!("{} {}", text("DnsName"), text("Aliases"));
        let is_alias = |alias: &&str| !alias.is_empty() && !names::same(alias, &name);
        let aliases = others.split([',', ';', ' ']).filter(is_alias).map(str::to_owned).collect();

        let has_all_addresses = hive.dword(&key, "RegisterAllProvidersIP") == Some(1);
        RegisteredName { name, aliases, has_all_addresses }
    }
}

/// The states of the real RCM (reference 2.2) that are distinguished here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ResourceState {
    Offline,
    /// Wanted online; waits for its providers, or for the node.
    WaitingToComeOnline,
    /// Online was called.
    OnlineCallIssued,
    /// Online is in progress.
    OnlinePending,
    Online,
    /// To go offline; waits for its dependents.
    WaitingToGoOffline,
    /// Offline was called.
    OfflineCallIssued,
    /// Offline is in progress.
    OfflinePending,
    /// Terminate was called to abort an Online.
    Terminating,
    /// Failed, will be restarted when RestartDelay is over and its dependents are down.
    DelayRestartingResource,
    /// Failed, and policy leaves it there.
    Failed,
}

impl ResourceState {
    /// Whether a resource in this state may be at least partly running on its owner node.
    #[must_use]
    pub fn is_active(self) -> bool {
        match self {
            ResourceState::Offline
            | ResourceState::WaitingToComeOnline
            | ResourceState::DelayRestartingResource
            | ResourceState::Failed => false,
            ResourceState::OnlineCallIssued
            | ResourceState::OnlinePending
            | ResourceState::Online
            | ResourceState::WaitingToGoOffline
            | ResourceState::OfflineCallIssued
            | ResourceState::OfflinePending
            | ResourceState::Terminating => true,
        }
    }

    /// Whether clients see it as Offline or Failed.
    #[must_use]
    pub fn is_stopped(self) -> bool {
        matches!(self, ResourceState::Offline | ResourceState::Failed)
    }

    /// Whether clients see it as OnlinePending or OfflinePending.
    #[must_use]
    pub fn is_pending(self) -> bool {
        !self.is_stopped() && self != ResourceState::Online
    }

    /// Whether clients see it as OnlinePending.
    #[must_use]
    pub fn is_online_pending(self) -> bool {
        matches!(
            self,
            ResourceState::WaitingToComeOnline
                | ResourceState::OnlineCallIssued
                | ResourceState::OnlinePending
                | ResourceState::DelayRestartingResource
        )
    }

    /// A call is outstanding.
    #[must_use]
    pub fn has_call(self) -> bool {
        match self {
            ResourceState::OnlineCallIssued
            | ResourceState::OnlinePending
            | ResourceState::OfflineCallIssued
            | ResourceState::OfflinePending
            | ResourceState::Terminating => true,
            ResourceState::Offline
            | ResourceState::WaitingToComeOnline
            | ResourceState::Online
            | ResourceState::WaitingToGoOffline
            | ResourceState::DelayRestartingResource
            | ResourceState::Failed => false,
        }
    }

    /// The state's name in the cluster log of Windows.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            ResourceState::Offline => "Offline",
            ResourceState::WaitingToComeOnline => "WaitingToComeOnline",
            ResourceState::OnlineCallIssued => "OnlineCallIssued",
            ResourceState::OnlinePending => "OnlinePending",
            ResourceState::Online => "Online",
            ResourceState::WaitingToGoOffline => "WaitingToGoOffline",
            ResourceState::OfflineCallIssued => "OfflineCallIssued",
            ResourceState::OfflinePending => "OfflinePending",
            ResourceState::Terminating => "Terminating",
            ResourceState::DelayRestartingResource => "DelayRestartingResource",
            ResourceState::Failed => "Failed",
        }
    }

    /// The name that clients see: CLUSTER_RESOURCE_STATE without the internal distinctions
    /// (reference 2.2).
    #[must_use]
    pub fn client_name(self) -> &'static str {
        match self {
            ResourceState::Offline => "Offline",
            ResourceState::WaitingToComeOnline
            | ResourceState::OnlineCallIssued
            | ResourceState::OnlinePending
            | ResourceState::DelayRestartingResource => "OnlinePending",
            ResourceState::Online => "Online",
            ResourceState::WaitingToGoOffline
            | ResourceState::OfflineCallIssued
            | ResourceState::OfflinePending
            | ResourceState::Terminating => "OfflinePending",
            ResourceState::Failed => "Failed",
        }
    }
}

/// A resource type.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ResourceType {
    /// From the hive.
    pub config: TypeConfig,
}

impl ClusterState {
    /// An empty state, for readers until the first one arrives.
    #[must_use]
    pub fn empty() -> ClusterState {
        let hive = Hive::new();
        ClusterState {
            config: ClusterConfig::read(&hive).into(),
            hive,
            nodes: SharedMap::default(),
            groups: SharedMap::default(),
            resources: SharedMap::default(),
            types: SharedMap::default(),
            at: Time(0),
            applied: 0,
            next_voter: 0,
            quorum: Quorum::new(Voters::default()),
            outcomes: VecMap::new(),
            done_below: VecMap::new(),
            shutdown: ShutdownState::default(),
            cold_start: ColdStart::default(),
            last_eviction_at: None,
            lost_links: VecSet::new(),
            disconnected: VecSet::new(),
            capacity: Capacity::default(),
            previous_timeouts: PreviousTimeouts::default(),
            recent_notices: RecentNotices::default(),
            type_notification: None,
            upgrade: None,
            group_names: NameIndex::default(),
            resource_names: NameIndex::default(),
            single_instance_resources: VecSet::new(),
            dependent_groups: VecSet::new(),
            volume_groups: VecSet::new(),
        }
    }
}
