//! What the steps of an incident report, before it is put into words.
//!
//! An [`Event`] is one thing that happened to one node, role or resource. Objects are given by
//! name. The `sentences` module renders events as text, and the simulator's checker compares them
//! with what really happened.

use super::commands::{Command, CommandKind};
use super::cuts::Cuts;
use super::nodes::Votes;
use super::output::{IncidentKind, IncidentPhase, NamedKind, Outage};
use super::record::{Delay, StopReason};

/// One thing that happened. In a cause that concerns a node, `roles` lists what the node hosted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A cause or a repair. If another event reports what the command did, that event replaces it.
    Command(Box<Command>),

    // ---- causes ----
    Killed {
        node: String,
        site: Option<String>,
        roles: Vec<String>,
        /// Only the Cluster service was killed, and not the node's resources.
        is_service_only: bool,
    },
    Crashed {
        node: String,
        roles: Vec<String>,
    },
    /// A node's service has restarted, and nobody saw it exit.
    Restarted {
        node: String,
        roles: Vec<String>,
    },
    Frozen {
        node: String,
        roles: Vec<String>,
        /// Only the Cluster service was frozen, and not the node's resources.
        is_service_only: bool,
    },
    Stopped {
        node: String,
        roles: Vec<String>,
        /// The votes after dynamic quorum has adjusted them.
        adjusted_votes: Option<Votes>,
    },
    /// A node's service began to stop because of a fatal error.
    ShutDown {
        node: String,
        error: String,
    },
    /// A node stopped responding although no fault is known.
    Silent {
        node: String,
        roles: Vec<String>,
        delay: Option<NodeDelay>,
    },
    /// A running node, or all nodes for `None`, lost contact although no fault is known.
    LostContact {
        node: Option<String>,
        delay: Option<NodeDelay>,
    },
    Cut(Box<Cuts>),
    Failed {
        resource: String,
        role: String,
        node: String,
        reason: String,
        /// An administrator has simulated the failure.
        is_requested: bool,
    },
    Paused {
        node: String,
        roles: Vec<String>,
        is_drain: bool,
    },
    MoveAsked {
        role: String,
        from: String,
    },
    FailingBack {
        role: String,
        from: String,
    },
    /// An administrator took a running role offline.
    OfflineAsked {
        role: String,
        node: String,
        /// The command was given for something else, such as one of the role's resources.
        is_indirect: bool,
    },
    /// A rule of the cluster stopped a role that is wanted online.
    StoppedByPolicy {
        role: String,
        node: String,
        /// `None` if the role stopped because a move had begun.
        reason: Option<StopReason>,
    },
    /// A role stopped although no cause is known.
    Interrupted {
        role: String,
        node: String,
        delay: Option<NodeDelay>,
    },
    Forced {
        node: String,
    },

    // ---- detection ----
    /// `listener` missed the heartbeats of `node`, and then won the witness. Without an
    /// arbitration, `Removed` reports the heartbeats.
    Missed {
        node: String,
        listener: String,
        silent_ms: u64,
    },
    /// A node noticed that it has no majority, and stopped these roles.
    Isolated {
        node: String,
        roles: Vec<String>,
    },
    Removed {
        node: String,
        /// `None` if the node was removed for another reason, or `Missed` reports the silence.
        silence: Option<Silence>,
        /// The votes with which the remaining nodes kept quorum, if they are worth reporting.
        votes: Option<Votes>,
    },
    /// A forced quorum was formed without a node.
    LeftOut {
        node: String,
    },
    /// Holds the votes of the largest side.
    QuorumLost(Votes),

    // ---- decisions ----
    WitnessWon {
        node: String,
    },
    /// A node arbitrated for the witness, and `holder` kept it.
    ChallengeLost {
        node: String,
        holder: String,
    },
    Assigned(Assignment),
    /// A role is started on the node where it was.
    StartedAgain {
        role: String,
        node: String,
        /// If a part of the role has stayed online: the resources that are started.
        resources: Vec<String>,
    },
    LeftFailed {
        role: String,
        node: String,
    },
    /// These roles stayed on a node that was to be drained.
    DrainFailed {
        node: String,
        roles: Vec<String>,
    },
    Evicted {
        node: String,
    },
    Quarantined {
        node: String,
    },
    /// A split brain: a node has quorum apart from a forced cluster, which has quorum too.
    SplitOff {
        node: String,
    },
    /// A role began to serve on a second node.
    RanTwice {
        role: String,
        nodes: [String; 2],
    },

    // ---- repairs ----
    Started {
        node: String,
        site: Option<String>,
    },
    Thawed {
        node: String,
        /// No other node had missed it yet.
        is_in_time: bool,
    },
    /// A node gave up a store that a forced quorum has superseded.
    Discarded {
        node: String,
    },
    Resumed {
        node: String,
    },
    Restored(Box<Cuts>),

    // ---- recovery ----
    /// A quarantine expired or was cleared.
    LeftQuarantine {
        node: String,
    },
    Joined {
        node: String,
    },
    QuorumBack,
    /// A role serves again after an outage.
    Back {
        role: String,
        node: String,
        outage: Outage,
        /// A part of the role kept serving throughout the outage.
        is_partial: bool,
        /// Its top-level resources that are wanted, but have never come online.
        missing: Vec<String>,
    },
    /// A role serves again after an administrator has taken it offline or restarted it.
    BroughtOnline {
        role: String,
        node: String,
        offline_ms: u64,
        /// As in [`Event::Back`].
        missing: Vec<String>,
    },
    /// A role was taken offline during an outage.
    TakenOffline {
        role: String,
        node: String,
    },

    // ---- waiting ----
    /// A role does not serve at the end of the history.
    Waiting {
        role: String,
        /// What it is waiting for, as a clause.
        reason: String,
    },
    /// There is no quorum at the end of the history.
    AwaitingQuorum(Votes),
}

/// An event, and when it was recorded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimedEvent {
    /// Ms since 1970.
    pub at: u64,
    pub event: Event,
}

/// A role was given to another node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assignment {
    pub role: String,
    /// The new owner.
    pub node: String,
    /// The new owner is a preferred owner.
    pub is_preferred: bool,
    /// The previous owner, if the role was taken from a fenced node.
    pub fenced: Option<String>,
    /// Neither the new owner nor any other node can host the role, so it has not really moved.
    pub lacks_host: bool,
}

/// How long the other nodes had received no heartbeat from a node when they removed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Silence {
    /// The heartbeat timeout.
    pub length_ms: u64,
    /// The silence was much longer, because nobody is removed while there is no quorum.
    pub is_lower_bound: bool,
}

/// A time during which a node was held up. It explains an event whose cause is otherwise unknown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeDelay {
    pub node: String,
    pub delay: Delay,
    pub length_ms: u64,
    /// Ms since 1970.
    pub until: u64,
}

impl Event {
    /// The part of an incident that the event belongs to.
    #[must_use]
    pub fn phase(&self) -> IncidentPhase {
        match self {
            Self::Command(_) if self.incident_kind() == IncidentKind::Repaired => {
                IncidentPhase::Repair
            }
            Self::Command(_)
            | Self::Killed { .. }
            | Self::Crashed { .. }
            | Self::Restarted { .. }
            | Self::Frozen { .. }
            | Self::Stopped { .. }
            | Self::ShutDown { .. }
            | Self::Silent { .. }
            | Self::LostContact { .. }
            | Self::Cut(_)
            | Self::Failed { .. }
            | Self::Paused { .. }
            | Self::MoveAsked { .. }
            | Self::FailingBack { .. }
            | Self::OfflineAsked { .. }
            | Self::StoppedByPolicy { .. }
            | Self::Interrupted { .. }
            | Self::Forced { .. } => IncidentPhase::Cause,
            Self::Missed { .. }
            | Self::Isolated { .. }
            | Self::Removed { .. }
            | Self::LeftOut { .. }
            | Self::QuorumLost(_) => IncidentPhase::Detection,
            Self::WitnessWon { .. }
            | Self::ChallengeLost { .. }
            | Self::Assigned(_)
            | Self::StartedAgain { .. }
            | Self::LeftFailed { .. }
            | Self::DrainFailed { .. }
            | Self::Evicted { .. }
            | Self::Quarantined { .. }
            | Self::SplitOff { .. }
            | Self::RanTwice { .. } => IncidentPhase::Decision,
            Self::Waiting { .. } | Self::AwaitingQuorum(_) => IncidentPhase::Waiting,
            Self::Started { .. }
            | Self::Thawed { .. }
            | Self::Discarded { .. }
            | Self::Resumed { .. }
            | Self::Restored(_) => IncidentPhase::Repair,
            Self::LeftQuarantine { .. }
            | Self::Joined { .. }
            | Self::QuorumBack
            | Self::Back { .. }
            | Self::BroughtOnline { .. }
            | Self::TakenOffline { .. } => IncidentPhase::Recovery,
        }
    }

    /// The resources that a role lacks although it serves.
    pub(super) fn missing(&self) -> &[String] {
        match self {
            Self::Back { missing, .. } | Self::BroughtOnline { missing, .. } => missing,
            _ => &[],
        }
    }

    /// The kind of an incident that begins with this event.
    pub(super) fn incident_kind(&self) -> IncidentKind {
        match self {
            Self::Command(command) => match command.kind {
                CommandKind::Configure
                | CommandKind::InjectFault { .. }
                | CommandKind::ClearFaults => IncidentKind::Configured,
                CommandKind::Online | CommandKind::Resume => IncidentKind::Repaired,
                CommandKind::Link { quality, .. } if quality.is_ideal() => IncidentKind::Repaired,
                CommandKind::Offline | CommandKind::Restart => IncidentKind::Offline,
                CommandKind::Move => IncidentKind::Moved,
                CommandKind::Fail => IncidentKind::Failed,
                CommandKind::Pause { .. } => IncidentKind::Paused,
                CommandKind::Stop => IncidentKind::Stopped,
                CommandKind::Link { .. } => IncidentKind::Cut,
            },
            Self::Killed { .. } => IncidentKind::Killed,
            Self::Crashed { .. } | Self::Restarted { .. } => IncidentKind::Crashed,
            Self::Frozen { .. } => IncidentKind::Frozen,
            Self::Stopped { .. } | Self::ShutDown { .. } | Self::Evicted { .. } => {
                IncidentKind::Stopped
            }
            Self::Silent { .. } => IncidentKind::Silent,
            Self::Cut(_) => IncidentKind::Cut,
            Self::Failed { .. } => IncidentKind::Failed,
            Self::Paused { .. } | Self::DrainFailed { .. } => IncidentKind::Paused,
            Self::OfflineAsked { .. } => IncidentKind::Offline,
            Self::MoveAsked { .. } | Self::FailingBack { .. } => IncidentKind::Moved,
            Self::StoppedByPolicy { .. } => IncidentKind::Policy,
            Self::Forced { .. } => IncidentKind::Forced,
            Self::Started { .. }
            | Self::Thawed { .. }
            | Self::Discarded { .. }
            | Self::Resumed { .. }
            | Self::Restored(_)
            | Self::LeftQuarantine { .. }
            | Self::Joined { .. } => IncidentKind::Repaired,
            Self::LostContact { .. }
            | Self::Interrupted { .. }
            | Self::Missed { .. }
            | Self::Isolated { .. }
            | Self::Removed { .. }
            | Self::LeftOut { .. }
            | Self::QuorumLost(_)
            | Self::WitnessWon { .. }
            | Self::ChallengeLost { .. }
            | Self::Assigned(_)
            | Self::StartedAgain { .. }
            | Self::LeftFailed { .. }
            | Self::Quarantined { .. }
            | Self::SplitOff { .. }
            | Self::RanTwice { .. }
            | Self::Waiting { .. }
            | Self::AwaitingQuorum(_)
            | Self::QuorumBack
            | Self::Back { .. }
            | Self::BroughtOnline { .. }
            | Self::TakenOffline { .. } => IncidentKind::Unknown,
        }
    }

    /// Whether the event is a cause or a repair, as opposed to a reaction of the cluster.
    pub(super) fn is_action(&self) -> bool {
        matches!(self.phase(), IncidentPhase::Cause | IncidentPhase::Repair)
    }

    /// Whether somebody has done this on purpose, or it cannot follow from another action.
    pub(super) fn is_deliberate(&self) -> bool {
        match self {
            Self::Failed { is_requested, .. } => *is_requested,
            Self::ShutDown { .. }
            | Self::LostContact { .. }
            | Self::FailingBack { .. }
            | Self::StoppedByPolicy { .. }
            | Self::Interrupted { .. }
            | Self::Discarded { .. } => false,
            others => others.is_action(),
        }
    }

    /// Whether both events are losses of nodes, or cuts of links that share a node.
    pub(super) fn adds_to(&self, other: &Event) -> bool {
        use IncidentKind::{Crashed, Frozen, Killed, Silent};
        if let (Self::Cut(a), Self::Cut(b)) = (self, other) {
            let touches = |node| b.faults.links.iter().any(|(from, to)| from == node || to == node);
            return a.faults.links.iter().any(|(from, to)| touches(from) || touches(to));
        }
        [self, other]
            .iter()
            .all(|event| matches!(event.incident_kind(), Killed | Crashed | Frozen | Silent))
    }

    /// Whether this is a fault or a command that can change which nodes are members.
    pub(super) fn affects_membership(&self) -> bool {
        use IncidentKind::{Crashed, Cut, Forced, Frozen, Killed, Silent, Stopped};
        matches!(self, Self::LostContact { .. })
            || matches!(
                self.incident_kind(),
                Killed | Crashed | Frozen | Stopped | Silent | Cut | Forced
            )
    }

    pub(super) fn command(&self) -> Option<&Command> {
        if let Self::Command(command) = self { Some(command) } else { None }
    }

    /// Whether this event shows that `command` was carried out, and says more about it.
    pub(super) fn reports(&self, command: &Command) -> bool {
        let is_same_action = matches!(
            (&command.kind, self),
            (CommandKind::Pause { .. }, Self::Paused { .. })
                | (CommandKind::Resume, Self::Resumed { .. })
                | (CommandKind::Stop, Self::Evicted { .. })
                | (CommandKind::Move, Self::MoveAsked { .. })
                | (CommandKind::Offline, Self::OfflineAsked { .. } | Self::TakenOffline { .. })
                | (CommandKind::Fail, Self::Failed { .. })
        );
        is_same_action
            && self.subject() == command.subject.as_ref().map(|(kind, name)| (*kind, name))
    }

    pub(super) fn is_same_kind(&self, other: &Event) -> bool {
        std::mem::discriminant(self) == std::mem::discriminant(other)
            && self.incident_kind() == other.incident_kind()
    }

    /// The object that the event happened to; `None` for the cluster as a whole.
    #[must_use]
    pub fn subject(&self) -> Option<(NamedKind, &String)> {
        match self {
            Self::Command(command) => command.subject.as_ref().map(|(kind, name)| (*kind, name)),
            Self::Killed { node, .. }
            | Self::Crashed { node, .. }
            | Self::Restarted { node, .. }
            | Self::Frozen { node, .. }
            | Self::Stopped { node, .. }
            | Self::ShutDown { node, .. }
            | Self::Silent { node, .. }
            | Self::LostContact { node: Some(node), .. }
            | Self::Paused { node, .. }
            | Self::Forced { node }
            | Self::Missed { node, .. }
            | Self::Isolated { node, .. }
            | Self::Removed { node, .. }
            | Self::LeftOut { node }
            | Self::WitnessWon { node }
            | Self::ChallengeLost { node, .. }
            | Self::DrainFailed { node, .. }
            | Self::Evicted { node }
            | Self::Quarantined { node }
            | Self::SplitOff { node }
            | Self::Started { node, .. }
            | Self::Thawed { node, .. }
            | Self::Discarded { node }
            | Self::Resumed { node }
            | Self::LeftQuarantine { node }
            | Self::Joined { node } => Some((NamedKind::Node, node)),
            Self::MoveAsked { role, .. }
            | Self::FailingBack { role, .. }
            | Self::OfflineAsked { role, .. }
            | Self::StoppedByPolicy { role, .. }
            | Self::Interrupted { role, .. }
            | Self::Assigned(Assignment { role, .. })
            | Self::StartedAgain { role, .. }
            | Self::LeftFailed { role, .. }
            | Self::RanTwice { role, .. }
            | Self::Waiting { role, .. }
            | Self::Back { role, .. }
            | Self::BroughtOnline { role, .. }
            | Self::TakenOffline { role, .. } => Some((NamedKind::Role, role)),
            Self::Failed { resource, .. } => Some((NamedKind::Resource, resource)),
            Self::LostContact { node: None, .. }
            | Self::Cut(_)
            | Self::Restored(_)
            | Self::QuorumLost(_)
            | Self::AwaitingQuorum(_)
            | Self::QuorumBack => None,
        }
    }

    /// The name of the [subject](Self::subject).
    pub(super) fn name(&self) -> Option<&String> {
        self.subject().map(|(_, name)| name)
    }

    /// The nodes that the event happened to, or on which it happened.
    pub(super) fn nodes(&self) -> Vec<&String> {
        match self {
            Self::Cut(cuts) | Self::Restored(cuts) => cuts.nodes().into_iter().collect(),
            Self::RanTwice { nodes, .. } => nodes.iter().collect(),
            Self::Failed { node, .. }
            | Self::MoveAsked { from: node, .. }
            | Self::FailingBack { from: node, .. }
            | Self::OfflineAsked { node, .. }
            | Self::StoppedByPolicy { node, .. }
            | Self::Interrupted { node, .. }
            | Self::Assigned(Assignment { node, .. })
            | Self::StartedAgain { node, .. }
            | Self::LeftFailed { node, .. }
            | Self::Back { node, .. }
            | Self::BroughtOnline { node, .. }
            | Self::TakenOffline { node, .. } => vec![node],
            others => match others.subject() {
                Some((NamedKind::Node, node)) => vec![node],
                _ => {
                    others.command().and_then(|command| command.node.as_ref()).into_iter().collect()
                }
            },
        }
    }

    /// The roles that a node's event affects, or the role of a command or a failed resource.
    pub(super) fn roles(&self) -> &[String] {
        match self {
            Self::Killed { roles, .. }
            | Self::Crashed { roles, .. }
            | Self::Restarted { roles, .. }
            | Self::Frozen { roles, .. }
            | Self::Stopped { roles, .. }
            | Self::Silent { roles, .. }
            | Self::Paused { roles, .. }
            | Self::Isolated { roles, .. }
            | Self::DrainFailed { roles, .. } => roles,
            Self::Failed { role, .. } => std::slice::from_ref(role),
            Self::Command(command) => command.role.as_slice(),
            _others => &[],
        }
    }

    pub(super) fn assignment(&self) -> Option<&Assignment> {
        if let Self::Assigned(assignment) = self { Some(assignment) } else { None }
    }
}
