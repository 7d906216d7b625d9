//! The [`History`] that clients display. All times are ms since 1970, by the clock of whoever
//! gathered the records.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::claims::Claim;
use super::events::TimedEvent;
use super::faults::FaultSpan;

/// What ran where and when, what went wrong, and what to say about it.
///
/// The spans of a lane are contiguous, oldest first, and the last one ends at `To`. Before its
/// first span an object did not exist, or nothing is kept of it. Only the first and the last span
/// of a lane can have no length.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct History {
    /// The time of the first record.
    pub from: u64,
    /// The present.
    pub to: u64,
    /// By name.
    pub nodes: Vec<NodeLane>,
    /// By name.
    pub roles: Vec<RoleLane>,
    pub quorum: Vec<QuorumSpan>,
    /// The votes that each node can reach.
    #[serde(default)]
    pub sides: Vec<SidesSpan>,
    #[serde(default)]
    pub ballots: Vec<BallotSpan>,
    /// Empty if there never was a witness.
    pub witness: Vec<WitnessSpan>,
    /// The times during which a lab or the simulator had cut something, oldest first. Not
    /// contiguous.
    pub cuts: Vec<CutSpan>,
    /// What has been done to the cluster and not undone, with one span for each change.
    pub faults: Vec<FaultSpan>,
    /// Oldest first.
    pub incidents: Vec<Incident>,
    /// One for each change, oldest first; the last one holds now. Empty if there are no records.
    pub headlines: Vec<Headline>,
    /// The nodes whose own records are missing at present, although they may be running.
    pub not_answering: Vec<String>,
}

impl History {
    /// Whether two sides have quorum now.
    #[must_use]
    pub fn has_split_brain(&self) -> bool {
        self.headlines.last().is_some_and(|headline| headline.split_brain)
    }

    /// The headline that held at a time; `None` before the first one that is kept.
    #[must_use]
    pub fn headline_at(&self, at: u64) -> Option<&Headline> {
        self.headlines[..self.headlines.partition_point(|headline| headline.from <= at)].last()
    }

    /// The lane of the role with this name. Of several, the one that is not deleted.
    #[must_use]
    pub fn role(&self, name: &str) -> Option<&RoleLane> {
        let named = self.roles.iter().filter(|lane| wolfden_api::names::same(&lane.name, name));
        named.max_by_key(|lane| {
            lane.spans.last().map(|span| (span.state != RoleStatus::Deleted, span.from))
        })
    }

    /// The lane of the node with this name.
    #[must_use]
    pub fn node(&self, name: &str) -> Option<&NodeLane> {
        self.nodes.iter().find(|lane| wolfden_api::names::same(&lane.name, name))
    }
}

/// A node over time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct NodeLane {
    /// The node ID. An imported log may not have it.
    pub id: Option<u32>,
    pub name: String,
    /// Its latest site; null if it has none.
    #[serde(default)]
    pub site: Option<String>,
    pub spans: Vec<NodeSpan>,
    /// Oldest first. Not contiguous.
    #[serde(default)]
    pub countdowns: Vec<Countdown>,
}

/// A time during which a member sent no heartbeats that the others heard, and had not been removed
/// yet. Outside a lab or a simulation, it is known only once the heartbeats have timed out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Countdown {
    pub from: u64,
    /// When the node was heard again or removed, or quorum was lost; null while it lasts.
    pub to: Option<u64>,
    /// When its heartbeats time out. The removal follows later if it needs an arbitration.
    pub deadline: u64,
    /// How many heartbeats are missed by then, such as SameSubnetThreshold.
    pub threshold: u32,
}

/// A time during which a node did not change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct NodeSpan {
    pub from: u64,
    pub to: u64,
    pub state: NodeStatus,
}

/// The status of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum NodeStatus {
    /// A member, in contact with a majority.
    Up,
    /// A member that an administrator has paused. It accepts no roles.
    Paused,
    /// Its service runs and is not a member yet.
    Joining,
    /// Its service is stopping, and is no member any more.
    Leaving,
    /// It runs and may not join, because it has left too often.
    Quarantined,
    /// It has no contact with a majority, and keeps its roles running for now.
    InGrace,
    /// It runs, and has lost contact with a majority.
    NoQuorum,
    Frozen,
    /// Its service does not run.
    Down,
    /// It is silent. It may be dead, frozen or cut off.
    Unknown,
    Evicted,
}

/// A role (a group) over time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct RoleLane {
    /// Its latest name.
    pub name: String,
    /// As in its `GroupView`.
    pub id: String,
    /// It is a core group or a shared volume, and is not counted as a role.
    pub is_system: bool,
    /// The names of its latest storage resources.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub disks: Vec<String>,
    pub spans: Vec<RoleSpan>,
    /// Oldest first.
    pub outages: Vec<Outage>,
}

/// A time during which a role or a resource did not change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct RoleSpan {
    pub from: u64,
    pub to: u64,
    pub state: RoleStatus,
    /// Where it runs. If it runs nowhere, its owner.
    pub node: Option<String>,
    /// Further nodes on which it runs at the same time, as it can after a forced quorum.
    pub also_on: Vec<String>,
}

/// The status of a role or a resource. A role is judged by its *top-level* resources, on which no
/// other resource depends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum RoleStatus {
    /// All top-level resources are online.
    Online,
    /// Some are online. The others are offline as wanted, or have not been online yet.
    Partial,
    /// Offline or Terminate has been called. It no longer serves.
    Stopping,
    /// It is online on a node whose client networks are disconnected.
    Unreachable,
    /// Its resources are being started. It does not serve yet.
    Starting,
    /// It should be online and is not.
    Unavailable,
    /// It should be online, but the policy has left a resource failed.
    Failed,
    /// Offline as wanted.
    Offline,
    /// It has no resources.
    Empty,
    /// It was last on a node that does not report.
    Unknown,
    Deleted,
}

impl RoleStatus {
    /// Whether clients are served.
    #[must_use]
    pub fn is_serving(self) -> bool {
        matches!(self, RoleStatus::Online | RoleStatus::Partial)
    }

    /// Whether it has come online and has not finished stopping, whether or not clients are served.
    #[must_use]
    pub fn is_up(self) -> bool {
        self.is_serving() || matches!(self, RoleStatus::Stopping | RoleStatus::Unreachable)
    }
}

/// A resource over time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct ResourceLane {
    pub name: String,
    pub spans: Vec<RoleSpan>,
}

/// The time from when a role stopped serving, although it should serve, until it served again or
/// was taken offline. Stopping, starting and running without a client network count. A role's first
/// start does not.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Outage {
    pub from: u64,
    /// Null while it lasts.
    pub to: Option<u64>,
    /// If false, the role's state was unknown for a part of the time, so the length is an upper
    /// bound.
    pub is_exact: bool,
    /// Where it served before.
    pub from_node: String,
    /// Where it served afterwards; null if it does not.
    pub to_node: Option<String>,
    /// The number of its incident.
    pub incident: u64,
}

impl Outage {
    /// Its length in ms; up to `now` while it lasts.
    #[must_use]
    pub fn length(&self, now: u64) -> u64 {
        self.to.unwrap_or(now).saturating_sub(self.from)
    }
}

/// A time during which quorum and votes did not change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct QuorumSpan {
    pub from: u64,
    pub to: u64,
    pub state: QuorumStatus,
    /// How many votes count, the witness's included. 0: not known.
    pub votes: usize,
    pub needed: usize,
    /// Who has these votes. A node without quorum may know only an older set. The witness is
    /// `witness`.
    pub voters: Vec<String>,
    /// The voters that are with the side that has quorum or, if none has, the most votes. The
    /// witness is `witness`.
    pub present: Vec<String>,
}

/// A time during which the same votes were missing or did not count, for the same reasons.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct BallotSpan {
    pub from: u64,
    pub to: u64,
    /// Null if there is no witness, or its kind is not known.
    #[cfg_attr(feature = "schema", schema(value_type = Option<wolfden_view::schemas::WitnessKind>))]
    pub witness_kind: Option<wolfden_api::Witness>,
    /// Such as `The vote of n1 is missing. The rest are enough.` Empty if every vote counts.
    pub note: String,
}

/// A time during which every node reached the same votes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct SidesSpan {
    pub from: u64,
    pub to: u64,
    /// The side with the most votes is first.
    pub sides: Vec<Side>,
}

/// Running nodes that reach the same votes. Nodes that a forced quorum has left out count votes
/// that are not recorded, and are on no side.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema), schema(as = QuorumSide))]
#[serde(rename_all = "PascalCase")]
pub struct Side {
    pub nodes: Vec<String>,
    /// The voters that they reach, named as in [`QuorumSpan::voters`].
    pub present: Vec<String>,
}

/// Whether the cluster as a whole has quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum QuorumStatus {
    /// Some node holds a lease from a majority.
    Kept,
    /// Quorum was forced, and the nodes that were absent then have not joined yet.
    Forced,
    /// No node holds a lease, but some keep their roles running while they elect a leader or
    /// arbitrate for the witness.
    InGrace,
    /// No node holds a lease.
    Lost,
    /// No reporting node holds a lease, but the silent nodes may.
    Unknown,
}

/// A time during which the witness voted on one node, or nowhere.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct WitnessSpan {
    pub from: u64,
    pub to: u64,
    pub state: WitnessStatus,
    /// Who holds it or, if that is unknown, held it last.
    pub node: Option<String>,
}

/// Whether a node holds the witness.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum WitnessStatus {
    Held,
    Free,
    Unknown,
    /// The cluster has no witness.
    Absent,
}

/// A time during which the same links, cables and storage paths were cut.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct CutSpan {
    pub from: u64,
    pub to: u64,
    /// Such as `n1 is cut off from n2 and n3`.
    pub text: String,
    /// The sets of nodes that working links connect, whether or not the nodes run. A link works if it
    /// does in both directions. There is one set if the network is whole.
    pub partitions: Vec<Vec<String>>,
    /// The ends of the cut links within a partition.
    pub links: Vec<[String; 2]>,
    /// The nodes with a pulled cable.
    pub unplugged: Vec<String>,
    /// The nodes that reach no disk or share.
    pub without_storage: Vec<String>,
    /// The nodes that cannot reach the witness.
    pub without_witness: Vec<String>,
    pub sites_without_power: Vec<String>,
}

/// A cause and what followed from it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Incident {
    /// Counts from 1.
    pub number: u64,
    pub from: u64,
    /// The time of its last step; null while the incident keeps a role unavailable or quorum lost.
    pub to: Option<u64>,
    /// The kind of its first cause.
    pub kind: IncidentKind,
    /// The cause, such as `n1 was killed`.
    pub title: String,
    /// What followed, such as `Web moved to n2`. May be empty.
    pub summary: String,
    /// The nodes that the title is about.
    pub nodes: Vec<String>,
    /// The roles that had an outage, or that a command was given for.
    pub roles: Vec<String>,
    /// The longest outage so far; null if there was none.
    pub longest_outage_ms: Option<u64>,
    /// For how long the lab's computer was stalled during its outages, if at all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stalled_ms: Option<u64>,
    /// No node had quorum for some time.
    pub is_quorum_lost: bool,
    /// What was done or went wrong, without what followed; oldest first.
    pub causes: Vec<IncidentCause>,
    /// Oldest first; clients number them from 1. The middle of a very long incident is left out.
    pub steps: Vec<IncidentStep>,
}

/// One cause of an incident.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct IncidentCause {
    pub at: u64,
    pub kind: IncidentKind,
    /// The nodes that it hit; for a cut, the ends of the links and the nodes whose cables or
    /// storage paths were cut.
    pub nodes: Vec<String>,
    /// The roles that failed, or that a command was given for.
    pub roles: Vec<String>,
    /// The resources that failed, or that a command was given for.
    pub resources: Vec<String>,
    /// Only storage paths were cut.
    pub is_storage: bool,
}

/// What an incident began with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum IncidentKind {
    /// A lab or the simulator killed a node.
    Killed,
    /// A node's service ended by itself, without leaving the cluster.
    Crashed,
    Frozen,
    /// A node left the cluster in an orderly way, or was evicted.
    Stopped,
    /// A node stopped sending heartbeats for an unknown reason.
    Silent,
    /// A lab or the simulator cut links, cables or storage paths.
    Cut,
    /// A resource failed.
    Failed,
    Paused,
    /// A role was moved by an administrator, or back to its preferred owner.
    Moved,
    /// An administrator took a role offline. This does not count as an outage.
    Offline,
    /// The cluster stopped a role by one of its rules, such as preemption or a dependency.
    Policy,
    Forced,
    /// An administrator changed the configuration, or prepared a fault.
    Configured,
    /// A node came back, a role was started, or something that was cut was restored.
    Repaired,
    /// The cause was not recorded.
    Unknown,
}

/// One sentence or two of an incident.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct IncidentStep {
    pub at: u64,
    pub phase: IncidentPhase,
    /// It is a command or a fault, and cannot have followed from another step.
    pub is_deliberate: bool,
    /// A few words for a time axis, such as `n1 killed`.
    pub label: String,
    /// One short sentence, such as `n1 was killed.`
    pub summary: String,
    pub text: Text,
    /// The deciding reasons: a property with its value, a rule, or the slowest resource. One clause
    /// each.
    pub reasons: Vec<String>,
    /// For a decision: what the cluster considered, one sentence each. For a long series of
    /// commands: the first 50 of them.
    pub why: Vec<String>,
    /// What `text` was rendered from. It is not sent to clients.
    #[serde(skip)]
    pub events: Vec<TimedEvent>,
}

/// The part of an incident that a step belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum IncidentPhase {
    Cause,
    Detection,
    Decision,
    Repair,
    Recovery,
    /// What an unfinished incident is waiting for. This step is last, and disappears when the wait
    /// is over.
    Waiting,
}

/// A summary of the cluster's state, which is valid until the next headline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Headline {
    pub from: u64,
    pub severity: HeadlineSeverity,
    /// Such as `n1 is down. Web is back on n2.`
    pub title: String,
    /// Further problems and context.
    pub text: Text,
    /// Quorum was forced, and another side has quorum too. `title` begins with that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub split_brain: bool,
    /// What `title` and `text` were rendered from. It is not sent to clients.
    #[serde(skip)]
    pub claims: Vec<Claim>,
}

/// How bad things are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum HeadlineSeverity {
    /// Nothing is degraded.
    Healthy,
    /// Something is degraded, such as a node that is down, but no role has an outage.
    Warning,
    /// A role has an outage or runs twice, or two sides have quorum.
    Alarm,
    /// No node has quorum.
    QuorumLost,
    /// The records do not show whether the cluster is running.
    Unknown,
}

/// Sentences in parts, which are written one after the other with nothing between them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema), schema(as = HistoryText))]
pub struct Text(pub Vec<TextPart>);

/// Some words of a text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct TextPart {
    pub text: String,
    /// The words are emphasized.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub strong: bool,
    /// The words are the name of an object of this kind.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub names: Option<NamedKind>,
}

/// What a name in a text stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum NamedKind {
    Node,
    Role,
    Resource,
}

impl fmt::Display for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|part| f.write_str(&part.text))
    }
}
