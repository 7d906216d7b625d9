//! The history of an imported cluster: events, each with what it means and the line that it was
//! read from.

use std::fmt;

use serde::{Serialize, Serializer};
use wolfden_api::Time;
use wolfden_api::codes::events;
use wolfden_api::rpc::Kind;
use wolfden_engine::state::kind_label_and_code;

/// The name of the witness among the voters.
const WITNESS: &str = "witness";

/// Something that a cluster log records.
///
/// In JSON it is flat: `at`, `node`, the `kind` and `name` of the object, `from`, `to`, perhaps a
/// `detail`, and `text`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// When, in ms since 1970-01-01 UTC.
    pub at: Time,
    /// The node that logged it, if the log identifies it.
    pub node: Option<String>,
    pub fact: Fact,
    /// The log line, without its timestamp.
    pub text: String,
}

impl Event {
    /// The `MoveType` that the line of a move names, such as `NodeDown`.
    pub(super) fn move_type(&self) -> Option<&str> {
        self.text.rsplit_once("MoveType::")?.1.split(|letter: char| !letter.is_alphabetic()).next()
    }
}

/// A line that is not an event but may explain one: a warning, an error, or the view of a node that
/// lost quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogWarning {
    /// When, in ms since 1970-01-01 UTC.
    pub at: Time,
    /// The node that logged it, if the log identifies it.
    pub node: Option<String>,
    /// The line, without its time.
    pub text: String,
}

/// The state of a node or a resource, or the owner of a group, for as long as no event gives
/// another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownState {
    pub kind: Kind,
    pub name: String,
    pub value: String,
}

/// What an event means. As text it is a sentence of our own, which quotes nothing of the log but
/// names and states.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fact {
    /// A resource or a group changed state. States have the internal names of the service.
    State { kind: Kind, name: String, from: String, to: String },
    /// A group changed owner.
    Owner { group: String, from: Option<String>, to: String },
    /// A node joined or left.
    Member { node: String, state: Membership },
    /// A node was paused or resumed.
    Paused { node: String, is_paused: bool },
    /// The logging node gained or lost quorum.
    Quorum { is_held: bool },
    /// The complete set of voters from now on. `None` is the witness.
    Voters(Vec<Option<String>>),
    /// A node, or else the witness, gained or lost its vote.
    Vote { node: Option<String>, has_vote: bool },
    /// A node won the arbitration for the witness.
    WitnessHost { node: String },
    /// Something that changes no state. `name` is that of its object, if it has one and the line
    /// gives it.
    Occurrence { occurrence: Occurrence, name: Option<String> },
}

/// Whether a node is a member and, if not, why.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Membership {
    Up,
    /// The others removed it, and nothing shows that it still ran.
    Removed,
    /// The others removed it while its own log shows it running.
    CutOff,
    /// Its service was stopped on purpose.
    Stopped,
    /// Its service ended without having been asked to.
    Terminated,
    Isolated,
    Quarantined,
}

impl Membership {
    /// The node's state as the cluster calls it, and what happened to the node.
    fn state_and_phrase(self) -> (&'static str, &'static str) {
        match self {
            Membership::Up => ("Up", "joined"),
            Membership::Removed => ("Down", "was removed from the membership"),
            Membership::CutOff => {
                ("Down", "was removed from the membership while it was still running")
            }
            Membership::Stopped => ("Down", "was stopped"),
            Membership::Terminated => ("Down", "exited unexpectedly"),
            Membership::Isolated => ("Isolated", "is isolated"),
            Membership::Quarantined => ("Quarantined", "is quarantined"),
        }
    }
}

/// A kind of event that changes no state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Occurrence {
    /// The kind of its object. [`Kind::Cluster`] stands for the service on the logging node.
    pub kind: Kind,
    /// Its name in JSON.
    pub label: &'static str,
    /// What is said of the object.
    pub phrase: &'static str,
    /// The event of the System channel that corresponds to it.
    pub event_id: Option<u32>,
    /// Reports highlight this kind of event.
    pub is_flagged: bool,
}

#[rustfmt::skip]
impl Occurrence {
    pub const HEALTH_CHECK_FAILED: Self = Self::failure("HealthCheckFailed", "failed a health check");
    pub const ONLINE_FAILED: Self = Self::failure("OnlineFailed", "did not come online");
    pub const RESOURCE_FAILED: Self = Self::failure("FailureReported", "failed");
    pub const DEADLOCKED: Self = Self::flagged(Kind::Resource, "Deadlocked", "hung or crashed", Some(events::RCM_DEADLOCK_OR_CRASH_DETECTED));
    pub const LEASE_EXPIRED: Self = Self::plain(Kind::Resource, "LeaseExpired", "lost its lease with SQL Server");
    pub const RESTART_SCHEDULED: Self = Self::plain(Kind::Resource, "RestartScheduled", "is scheduled to restart");
    pub const ARBITRATION_STARTED: Self = Self::plain(Kind::Resource, "ArbitrationStarted", "is being arbitrated");
    pub const ARBITRATION_FAILED: Self = Self::flagged(Kind::Resource, "ArbitrationFailed", "could not be arbitrated", None);
    pub const RESOURCE_DELETED: Self = Self::plain(Kind::Resource, "Deleted", "was deleted");

    pub const MOVE_STARTED: Self = Self::plain(Kind::Group, "MoveStarted", "is about to move");
    pub const MOVE_FAILED: Self = Self::flagged(Kind::Group, "MoveFailed", "could not be moved", None);
    pub const FAILOVER_STARTED: Self = Self::plain(Kind::Group, "FailoverStarted", "is about to fail over");
    pub const FAILOVER_REFUSED: Self = Self::flagged(Kind::Group, "FailoverRefused", "was not failed over", Some(events::RCM_GROUP_TERMINAL_FAILURE));
    pub const GROUP_INCOMPLETE: Self = Self::flagged(Kind::Group, "NotCompletelyOnline", "is not completely online", Some(events::RCM_EVENT_GROUP_FAILED_ONLINE_OFFLINE));
    pub const GROUP_DELETED: Self = Self::plain(Kind::Group, "Deleted", "was deleted");

    /// The logging node considered the node down, but the logs do not confirm that.
    pub const UNREACHABLE: Self = Self::flagged(Kind::Node, "Unreachable", "was unreachable", None);
    pub const CONNECTION_LOST: Self = Self::plain(Kind::Node, "ConnectionLost", "is no longer connected");
    pub const HEARTBEATS_MISSED: Self = Self::plain(Kind::Node, "HeartbeatsMissed", "missed heartbeats");
    pub const JOIN_FAILED: Self = Self::plain(Kind::Node, "JoinFailed", "could not be reached for a join");
    pub const ISOLATION_ENDED: Self = Self::plain(Kind::Node, "IsolationEnded", "is no longer isolated");
    pub const DRAIN_FAILED: Self = Self::flagged(Kind::Node, "DrainFailed", "could not be drained", Some(events::EVENT_NODE_DRAIN_FAILED));
    pub const EVICTED: Self = Self::plain(Kind::Node, "Evicted", "was evicted");

    pub const SERVICE_STARTED: Self = Self::plain(Kind::Cluster, "Started", "started");
    pub const SERVICE_STOPPING: Self = Self::plain(Kind::Cluster, "Stopping", "is stopping");
    /// Replaces a membership change when the log does not identify the node.
    pub const SERVICE_ENDED: Self = Self::flagged(Kind::Cluster, "Ended", "ended", None);
    pub const MONITOR_ENDED: Self = Self::flagged(Kind::Cluster, "MonitorEnded", "lost a Resource Monitor", Some(events::RCM_EVENT_RESMON_DIED));
    pub const NOT_FORMED: Self = Self::flagged(Kind::Cluster, "NotFormed", "could not form or join", None);
    pub const ROUTE_DOWN: Self = Self::plain(Kind::Cluster, "RouteDown", "lost a route to another node");
    pub const WITNESS_NEEDED: Self = Self::plain(Kind::Cluster, "WitnessNeeded", "is one vote short of quorum");
    pub const WITNESS_NEWER: Self = Self::plain(Kind::Cluster, "WitnessIsNewer", "has an older database than the witness");
    pub const WITNESS_FAILED: Self = Self::flagged(Kind::Cluster, "WitnessFailed", "has trouble with the witness", None);

    const fn plain(kind: Kind, label: &'static str, phrase: &'static str) -> Self {
        Occurrence { kind, label, phrase, event_id: None, is_flagged: false }
    }

    const fn flagged(
        kind: Kind,
        label: &'static str,
        phrase: &'static str,
        event_id: Option<u32>,
    ) -> Self {
        Occurrence { kind, label, phrase, event_id, is_flagged: true }
    }

    /// A report marks a failure by its event id.
    const fn failure(label: &'static str, phrase: &'static str) -> Self {
        Occurrence {
            event_id: Some(events::RCM_RESOURCE_FAILURE),
            ..Self::plain(Kind::Resource, label, phrase)
        }
    }
}

impl Fact {
    /// The kind and the name of the object that it is about.
    #[must_use]
    pub fn object(&self) -> (Kind, Option<&str>) {
        match self {
            Fact::State { kind, name, .. } => (*kind, Some(name)),
            Fact::Owner { group, .. } => (Kind::Group, Some(group)),
            Fact::Member { node, .. } | Fact::Paused { node, .. } => (Kind::Node, Some(node)),
            Fact::Quorum { .. } | Fact::WitnessHost { .. } => (Kind::Cluster, Some("quorum")),
            Fact::Voters(_) | Fact::Vote { .. } => (Kind::Cluster, Some("votes")),
            Fact::Occurrence { occurrence, .. } if occurrence.kind == Kind::Cluster => {
                (Kind::Cluster, Some("service"))
            }
            Fact::Occurrence { occurrence, name } => (occurrence.kind, name.as_deref()),
        }
    }

    /// Whether it is an occurrence of this kind.
    #[must_use]
    pub fn is(&self, wanted: Occurrence) -> bool {
        matches!(self, Fact::Occurrence { occurrence, .. } if *occurrence == wanted)
    }

    /// The value before, if it is known, and the value after.
    fn values(&self) -> (Option<&str>, String) {
        match self {
            Fact::State { from, to, .. } => (Some(from), to.clone()),
            Fact::Owner { from, to, .. } => (from.as_deref(), to.clone()),
            Fact::Member { state, .. } => (None, state.state_and_phrase().0.to_owned()),
            Fact::Paused { is_paused, .. } => {
                (None, if *is_paused { "Paused" } else { "Resumed" }.to_owned())
            }
            Fact::Quorum { is_held } => (None, if *is_held { "Kept" } else { "Lost" }.to_owned()),
            Fact::Voters(voters) => (None, join_voters(voters)),
            Fact::Vote { node, has_vote } => {
                let change = if *has_vote { "granted to" } else { "taken from" };
                (None, format!("{change} {}", node.as_deref().unwrap_or(WITNESS)))
            }
            Fact::WitnessHost { node } => (None, format!("arbitrated by {node}")),
            Fact::Occurrence { occurrence, .. } => (None, occurrence.label.to_owned()),
        }
    }
}

impl fmt::Display for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let subject = match self.object() {
            (Kind::Cluster, _) => "The Cluster service".to_owned(),
            (kind, Some(name)) => format!("The {} '{name}'", kind_label_and_code(kind).0),
            (kind, None) => format!("A {}", kind_label_and_code(kind).0),
        };

        match self {
            Fact::State { from, to, .. } => write!(f, "{subject} went from {from} to {to}."),
            Fact::Owner { from: Some(from), to, .. } => {
                write!(f, "{subject} moved from '{from}' to '{to}'.")
            }
            Fact::Owner { from: None, to, .. } => write!(f, "{subject} moved to '{to}'."),
            Fact::Member { state, .. } => write!(f, "{subject} {}.", state.state_and_phrase().1),
            Fact::Paused { is_paused, .. } => {
                write!(f, "{subject} was {}.", if *is_paused { "paused" } else { "resumed" })
            }
            Fact::Quorum { is_held } => {
                write!(f, "{subject} {} quorum.", if *is_held { "has" } else { "lost" })
            }
            Fact::Voters(voters) => write!(f, "The voters are: {}.", join_voters(voters)),
            Fact::Vote { .. } => write!(f, "A vote was {}.", self.values().1),
            Fact::WitnessHost { node } => write!(f, "The node '{node}' won the witness."),
            Fact::Occurrence { occurrence, .. } => write!(f, "{subject} {}.", occurrence.phrase),
        }
    }
}

fn join_voters(voters: &[Option<String>]) -> String {
    voters.iter().map(|voter| voter.as_deref().unwrap_or(WITNESS)).collect::<Vec<_>>().join(", ")
}

impl Serialize for Event {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct FlatEvent<'a> {
            at: u64,
            node: Option<&'a str>,
            kind: &'a str,
            name: Option<&'a str>,
            from: Option<&'a str>,
            to: String,
            #[serde(skip_serializing_if = "Option::is_none")]
            detail: Option<&'a str>,
            text: &'a str,
        }

        let (kind, name) = self.fact.object();
        let (from, to) = self.fact.values();
        let detail = if let Fact::Member { state, .. } = self.fact {
            Some(state.state_and_phrase().1)
        } else {
            None
        };

        let at = self.at.0;
        let node = self.node.as_deref();
        let kind = kind_label_and_code(kind).0;
        FlatEvent { at, node, kind, name, from, to, detail, text: &self.text }.serialize(serializer)
    }
}

/// Maps an internal state of a resource or a group to one of the API's resource states.
pub(super) fn api_state(internal: &str) -> &'static str {
    let has = |part| internal.contains(part);
    match internal {
        "Online" | "PartialOnline" => "Online",
        "Offline" | "OfflineDueToProvider" | "Orphaned" => "Offline",
        _ if has("Fail") || has("Restart") || has("Cannot") => "Failed",
        _ if has("Offline") || has("Terminat") => "OfflinePending",
        _ => "OnlinePending",
    }
}
