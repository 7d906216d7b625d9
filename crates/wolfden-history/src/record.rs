//! Records: what a history is made from. Each states how one object *is* from its time on, so a
//! later record of the same object replaces an earlier one, and the latest record of each object is
//! a complete starting point.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use wolfden_api::{EntryPointKind, Guid};
use wolfden_engine::quorum::NoVote;
use wolfden_engine::state::{HeartbeatSettings, MoveKind};
use wolfden_engine::{Activity, Lineage, MembershipPhase};

use super::commands::Command;
use super::cuts::Cuts;

/// A fact, and since when it holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Record {
    /// Ms since 1970.
    pub at: u64,
    pub fact: Fact,
}

impl Record {
    /// Its size in memory, in units of a plain record. The record of a role lists all of the role's
    /// resources.
    pub(super) fn weight(&self) -> usize {
        const RESOURCES_PER_UNIT: usize = 4;
        match &self.fact {
            Fact::Replicated { object: Replicated::Role(role), .. } => {
                1 + role.resources.len() / RESOURCES_PER_UNIT
            }
            Fact::Replicated { object: Replicated::Commands(commands), .. } => commands.len(),
            _plain => 1,
        }
    }
}

/// What a node, or whoever injects faults, knows. Nodes are given by name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all_fields = "PascalCase")]
pub enum Fact {
    /// From a node: its own records begin. Whatever it reported before is void, and nothing runs
    /// there unless a record says so. Without such records, a node is taken to run what the
    /// replicated state says, for as long as it is a member.
    RecordsBegin { node: String },
    /// From whoever gathers records: those of this node end here, for the time being.
    RecordsEnd { node: String },
    /// From a node, about itself.
    Node { node: String, report: NodeReport },
    /// From a node, about a resource on it. `failure` says why it has stopped, if it failed.
    Resource { node: String, resource: Guid, activity: Activity, failure: Option<String> },
    /// From a node: the time of the last heartbeat that it received from `node`. Recorded only once
    /// `node` has become silent.
    LastHeard { node: String },
    /// From any node or log: a part of the replicated state.
    Replicated { version: Version, object: Replicated },
    /// From a lab or the simulator: the processes of a node.
    Process { node: String, state: Process },
    /// From a lab: an evicted node was deleted. One that joins under its name is another machine.
    NodeDeleted { node: String },
    /// From a lab or the simulator: all that is cut now.
    Cuts(Cuts),
    /// From a node, a lab or the simulator: a command that does not go through the replicated log.
    Command(Command),
    /// From a node: its monitor has applied an injected fault to a call. See
    /// [`AppliedFault`](crate::AppliedFault).
    FaultApplied { node: String, resource: Guid, entry_point: EntryPointKind, is_harmful: bool },
    /// From a lab: it has killed programs of these resources, which had files open on a disk when
    /// it cut the node's path to the storage.
    KilledWithStorage { node: String, resources: BTreeSet<Guid> },
    /// From a lab: whether it is applying its starting configuration, which is not an incident.
    SettingUp(bool),
    /// From a node: it was held up for this long, until the time of the record.
    Delayed { node: String, delay: Delay, length_ms: u64 },
    /// From a lab: its computer was paused or overloaded for this long, until about the time of the
    /// record.
    Stalled { length_ms: u64 },
}

/// What held a node up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Delay {
    /// Its Cluster service did not run when a timer was due.
    LateWakeUp,
    /// Its disk was slow to flush a write.
    SlowFlush,
}

/// What a node knows about itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct NodeReport {
    pub phase: MembershipPhase,
    /// The lineage of its store.
    pub lineage: Lineage,
    /// Its service was started with force quorum.
    pub is_forced: bool,
    /// Its service has been asked to stop.
    pub is_leaving: bool,
    /// Why its service stops, if nobody has asked it to.
    pub fatal_error: Option<String>,
    pub holds_witness: bool,
    /// It has no quorum, and has lost its last arbitration to another node.
    pub has_lost_arbitration: bool,
    /// It has no quorum, and a file share or cloud witness records changes that it has missed.
    pub lacks_latest_database: bool,
    /// Its cables are pulled on all networks that clients use.
    #[serde(default)]
    pub is_cut_off_from_clients: bool,
    /// If its service has stopped after losing quorum, or is about to: the delay before it
    /// restarts.
    pub recovery_delay_ms: Option<u64>,
    /// That stop is postponed, because its side may still win the witness.
    pub is_stop_postponed: bool,
    /// The nodes that it has not heard for the detection time.
    pub unheard: BTreeSet<String>,
}

/// Orders the states of a cluster: of two records of one object, the one with the greater index
/// holds, whichever came first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Version {
    pub lineage: Lineage,
    /// The log index that was applied.
    pub index: u64,
}

/// A part of the replicated state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all_fields = "PascalCase")]
pub enum Replicated {
    /// Only these roles exist. Precedes the records of a whole state.
    Roles(BTreeSet<Guid>),
    Role(Role),
    RoleDeleted(Guid),
    Membership(Membership),
    /// The commands in one log entry. Precedes the records of what they have changed.
    Commands(Vec<Command>),
}

/// The nodes and their votes, as the cluster has agreed on them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Membership {
    /// All nodes that are not evicted.
    pub nodes: Vec<Member>,
    pub witness: Option<Witness>,
    /// The votes of stores that no node has any more.
    pub orphaned_votes: usize,
    /// How long a silent node is presumed alive; 0 if that is not known.
    pub detection_ms: u64,
    /// The heartbeats that make up `detection_ms`; `None` if they are not known.
    pub heartbeats: Option<Heartbeats>,
    /// The properties that determine `detection_ms`, with their values.
    pub detection_rule: Option<String>,
    /// How long a node keeps its roles running without contact with a majority; 0 if that is not
    /// known.
    pub grace_ms: u64,
    /// QuarantineThreshold; `None` if that is not known.
    pub quarantine_threshold: Option<u32>,
    /// QuarantineDuration; `None` if a quarantine lasts until it is cleared.
    pub quarantine_ms: Option<u64>,
    /// The names of the networks that are partitioned or down, or on which an interface has failed.
    /// Empty if the cluster has only one network.
    pub impaired_networks: Vec<String>,
}

/// When a silent node times out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Heartbeats {
    /// How many may be missed.
    pub threshold: u32,
    pub timeout_ms: u64,
}

impl From<HeartbeatSettings> for Heartbeats {
    fn from(settings: HeartbeatSettings) -> Heartbeats {
        Heartbeats { threshold: settings.threshold, timeout_ms: settings.detection_time().0 }
    }
}

/// A node in the replicated state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Member {
    /// `None` if unknown, as in an imported log.
    pub id: Option<u32>,
    pub name: String,
    pub state: MemberState,
    pub site: Option<String>,
    /// The names of the networks on which clients reach it; empty if they are not known.
    #[serde(default)]
    pub client_networks: Vec<String>,
    /// Replaces [`Membership::detection_rule`] for the other nodes of its site, if their timeout is
    /// equally long.
    pub site_detection_rule: Option<String>,
    /// Replaces [`Membership::heartbeats`] for the other nodes of its site, if they time out sooner.
    pub nearest_heartbeats: Option<Heartbeats>,
    /// Why it was removed, unless it was silent for [`Membership::detection_ms`].
    pub removal_reason: Option<String>,
    pub is_paused: bool,
    /// It is paused, and could not hand over all its roles.
    pub has_drain_failed: bool,
    pub is_quarantined: bool,
    /// It, or the whole cluster, has been told to stop.
    pub is_leaving: bool,
    /// Quorum was forced without this node, and it has not joined since.
    pub is_superseded: bool,
    pub has_vote: bool,
    pub why_no_vote: Option<NoVote>,
}

/// Whether a node is a member, and if not, why.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum MemberState {
    #[default]
    Up,
    /// It has never been a member.
    Joining,
    /// The others removed it, and it may still run something.
    Removed,
    /// It was removed and its lease has expired, so it can run only what may run in isolation.
    Fenced,
    /// It left by itself.
    Left,
}

/// The witness in the replicated state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Witness {
    /// The name of its resource; `None` if that is not known.
    pub name: Option<String>,
    /// `None` if that is not known.
    pub kind: Option<wolfden_api::Witness>,
    pub host: Option<String>,
    pub has_vote: bool,
    pub why_no_vote: Option<NoVote>,
}

/// A group in the replicated state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Role {
    pub id: Guid,
    pub name: String,
    /// It is a core group or a shared volume, and is not counted as a role.
    pub is_system: bool,
    /// It is the core group that holds the unused disks.
    #[serde(default)]
    pub is_available_storage: bool,
    /// `None`: not known.
    pub owner: Option<String>,
    /// The owner is one of its preferred owners.
    pub is_owner_preferred: bool,
    /// Why it is going offline in order to move, or has just changed its owner.
    pub moving: Option<MoveKind>,
    /// The node that it is going offline in order to move to.
    pub moving_to: Option<String>,
    /// What the cluster considered, if it has just chosen a node.
    pub reasons: Vec<String>,
    /// What the restart policy has just decided about a failed resource.
    pub failure_decision: Option<FailureDecision>,
    /// It may keep running on a node whose service is gone (ResiliencyPeriod).
    pub may_run_isolated: bool,
    pub stop_reason: Option<StopReason>,
    /// Why the cluster does not start it although it should be online, one clause each.
    pub waiting: Vec<String>,
    pub resources: Vec<RoleResource>,
    /// What began its latest move, start or failure. `None` in an imported log, and in what an
    /// earlier release has recorded or stored.
    #[serde(default)]
    pub origin: Option<Origin>,
}

/// The engine's [`Origin`](wolfden_engine::state::Origin), with nodes by name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Origin {
    /// The log index of the command that began the work.
    pub index: u64,
    pub trigger: Trigger,
}

/// See [`wolfden_engine::state::Trigger`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Trigger {
    Request,
    NodeLoss(String),
    NodeStop(String),
    NodeReturn(String),
    /// A resource of this role has failed.
    Failure(Guid),
    /// A timer, or a change of a node's networks, storage or libraries.
    Other,
}

/// A decision of the restart policy other than a failover.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct FailureDecision {
    /// The resource is restarted on its node. Otherwise it is left failed.
    pub is_restart: bool,
    pub reasons: Vec<String>,
}

/// Why the cluster stops a role that is wanted online, has not failed and does not move. Objects
/// are given by name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all_fields = "PascalCase")]
pub enum StopReason {
    /// The role `by` has a higher priority, and the node has too little memory for both.
    Preempted { by: String },
    /// A resource needs one of these providers, and none is wanted online.
    NoProvider { dependent: String, providers: Vec<String> },
    /// No node that is up can host it, so its owner does not start it.
    NoHost,
}

/// A resource in the replicated state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct RoleResource {
    pub id: Guid,
    pub name: String,
    /// No resource depends on it.
    pub is_top_level: bool,
    /// It is a disk or a witness, and so needs the path from its node to the storage.
    pub uses_storage: bool,
    /// It should be online.
    pub is_wanted: bool,
    /// Its activity as last reported by the owner; `None`: not known.
    pub activity: Option<Activity>,
    /// Why it failed, while it waits for its restart or is left failed.
    pub failure: Option<String>,
    /// The policy has left it failed.
    pub is_left_failed: bool,
}

/// The processes of a node, as the program that started them sees them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Process {
    /// They were started or thawed.
    Running,
    /// All were frozen, so nothing is served there.
    Frozen,
    /// The service alone was frozen. Its resources run until a [`Fact::Resource`] from the same
    /// source says otherwise.
    ServiceFrozen,
    /// They were killed on purpose.
    Killed,
    /// Only the service was killed. Its resources keep running, as with `ServiceFrozen`.
    ServiceKilled,
    /// Only the service was killed, and its watchdog stops the resources at once.
    ServiceKilledAndFenced,
    /// The service has exited unexpectedly.
    Crashed,
    /// The service has exited on request, or in order to restart.
    Stopped,
}

/// The records that one incarnation of a node's service has made since a cursor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct NodeRecords {
    pub node: String,
    /// The node's time, ms since 1970. The records are complete up to it.
    pub now: u64,
    /// Where to continue.
    pub next: RecordCursor,
    /// Their form is internal, and may change between versions.
    #[cfg_attr(feature = "schema", schema(value_type = Vec<Object>))]
    pub records: Vec<Record>,
}

/// A position in a node's records. The default precedes all records. The fields can be passed in a
/// query string.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(default)]
#[serde(rename_all = "PascalCase")]
pub struct RecordCursor {
    /// The incarnation of the node's service. A cursor from another incarnation precedes all
    /// records.
    pub incarnation: u64,
    /// How many records of that incarnation are known.
    pub count: u64,
}
