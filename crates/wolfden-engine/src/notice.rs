//! Notices: the engine's messages for the cluster log and the event history. The engine does not
//! log; it returns these.

mod messages;

use std::borrow::Cow;

use serde::{Deserialize, Serialize};
use wolfden_api::codes::events::RCM_DEADLOCK_OR_CRASH_DETECTED;
use wolfden_api::{EntryPointKind, Guid, Level, Time};

use crate::notice::messages::Message;
use crate::quorum::Model;
use crate::state::{MoveKind, ResourceState};

/// One sentence with names, for the cluster log and the event history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    /// Its log position. A replicated notice has the same content and position on every node; a
    /// local one has no position.
    pub position: Option<NoticePosition>,
    /// For a replicated notice that belongs to one node's event log, the name of that node. Events
    /// of a role or a resource, and a resource's changes of state, belong to the owner at that
    /// moment, and a completed move to the new owner. `None` if every node logs the notice, and for a local notice.
    pub node: Option<String>,
    /// Cluster time for a replicated notice, the node's own time for a local one.
    pub at: Time,
    pub level: Level,
    /// The reporting component, as in cluster.log.
    pub component: Component,
    /// The event id of the FailoverClustering source when the real service would write one
    /// (data/events.csv).
    pub event: Option<u32>,
    /// The insertion parameters of that event; [`Notice::named_parameters`] says which is which.
    pub parameters: Vec<String>,
    /// Free-form text; empty for an engine event. Readers use [`Notice::text`].
    pub message: String,
    /// The object it is about: a group, a resource or a node by its display name.
    pub subject: Option<Subject>,
    /// For a decision: the considerations, one sentence each (candidates and what excluded each).
    pub reasons: Vec<String>,
    /// Its step in quorum device arbitration or in the witness's lifecycle.
    pub step: Option<ArbitrationStep>,
    /// The step is an [`ArbitrationStep::Challenge`] with which the owner defends the witness.
    #[serde(default)]
    pub is_defence: bool,
    /// The state change that the notice reports, if any. Consumers see every transition here
    /// without parsing the text.
    pub change: Option<Change>,
}

/// A state change of the subject or, without one, of the reporting node or the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// A resource changed state.
    Resource { resource: Guid, from: ResourceState, to: ResourceState },
    /// A group changed owner; both by name.
    Owner { from: String, to: String },
    /// A node joined, or was removed from the membership by the others.
    Member(bool),
    /// A node gained or lost contact with a majority.
    Quorum(bool),
    /// A node was paused or resumed.
    Paused(bool),
    /// A node's process state, reported by a lab.
    Processes(ProcessState),
    /// A node left the membership by itself; its service ends.
    Left,
    /// A failed resource is going to be restarted on its node.
    RestartScheduled,
    /// A group began to go offline in order to move.
    MoveStarted(MoveKind),
    /// A group or resource was deleted, or a node evicted.
    Deleted,
    /// A node, by name, or else the witness gained or lost its vote.
    Vote { node: Option<String>, has_vote: bool },
    /// The quorum model was set.
    Model(Model),
    /// The cluster was stopped as a whole; the services of its members end.
    ClusterStopped,
    /// A lab restored all links between the nodes.
    LinksRestored,
    /// A lab saw the quorum resource break the invariant of this name.
    InvariantBroken(String),
}

/// The state of a node's processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProcessState {
    Running,
    Frozen,
    /// There are none.
    Ended,
}

/// A step of an arbitration, for the time axis of the dashboard and for timelines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ArbitrationStep {
    /// Only the witness's vote is missing here ("one off quorum").
    Needed,
    /// Arbitrate of the quorum resource was called on this node.
    Challenge,
    /// The resource's own report while it arbitrates or defends: a wait, a broken reservation, a
    /// defence.
    Said,
    /// Arbitrate returned 0: this node owns the device.
    Won,
    /// Arbitrate was refused, failed, or took longer than QuorumArbitrationTimeMax.
    Lost,
    /// The ownership epoch was raised and the witness's store copied: whoever hosted it before is
    /// fenced.
    TakenOver,
    /// The witness's store cannot be opened, or is not the one that voted.
    Refused,
    /// The witness votes on this node from now on.
    Hosted,
    /// This node no longer hosts the witness: ownership was lost or given up.
    Ended,
}

impl ArbitrationStep {
    /// Every step.
    pub const ALL: [ArbitrationStep; 9] = [
        ArbitrationStep::Needed,
        ArbitrationStep::Challenge,
        ArbitrationStep::Said,
        ArbitrationStep::Won,
        ArbitrationStep::Lost,
        ArbitrationStep::TakenOver,
        ArbitrationStep::Refused,
        ArbitrationStep::Hosted,
        ArbitrationStep::Ended,
    ];

    /// The name used in JSON and on the dashboard.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            ArbitrationStep::Needed => "Needed",
            ArbitrationStep::Challenge => "Challenge",
            ArbitrationStep::Said => "Said",
            ArbitrationStep::Won => "Won",
            ArbitrationStep::Lost => "Lost",
            ArbitrationStep::TakenOver => "TakenOver",
            ArbitrationStep::Refused => "Refused",
            ArbitrationStep::Hosted => "Hosted",
            ArbitrationStep::Ended => "Ended",
        }
    }
}

impl Notice {
    /// The last parameter of event 1230 if the call hung, rather than crashed.
    pub(crate) const TIMED_OUT: &str = "timed out";

    /// The entry point that hung, if this notice is event 1230 and reports a deadlock.
    #[must_use]
    pub fn deadlocked_call(&self) -> Option<EntryPointKind> {
        let [.., call, failure] = &self.parameters[..] else { return None };
        let is_deadlock =
            self.event == Some(RCM_DEADLOCK_OR_CRASH_DETECTED) && failure == Notice::TIMED_OUT;
        EntryPointKind::from_name(call).filter(|_| is_deadlock)
    }

    /// A free-form local notice.
    #[must_use]
    pub fn new(at: Time, level: Level, component: Component, message: String) -> Notice {
        Notice {
            position: None,
            node: None,
            at,
            level,
            component,
            event: None,
            parameters: Vec::new(),
            message,
            subject: None,
            reasons: Vec::new(),
            step: None,
            is_defence: false,
            change: None,
        }
    }

    /// A local FailoverClustering event. Its level, component and subject come from the message
    /// table.
    ///
    /// ```
    /// use wolfden_api::codes::events::EVENT_NODE_DOWN;
    ///
    /// let _ = wolfden_engine::Notice::from_event::<EVENT_NODE_DOWN>(wolfden_api::Time(0), &["n1"]);
    /// ```
    ///
    /// An event that is not in the table does not compile:
    ///
    /// ```compile_fail
    /// let _ = wolfden_engine::Notice::from_event::<1>(wolfden_api::Time(0), &["n1"]);
    /// ```
    #[must_use]
    pub fn from_event<const ID: u32>(at: Time, parameters: &[&str]) -> Notice {
        Notice::from_message(
            at,
            const { Message::find(ID).expect("add a row for this event to messages.rs") },
            parameters,
        )
    }

    fn from_message(at: Time, message: &Message, parameters: &[&str]) -> Notice {
        let parameters: Vec<String> = parameters.iter().copied().map(str::to_owned).collect();
        let plain = Notice::new(at, message.level, message.component, String::new());
        Notice {
            event: Some(message.id),
            subject: message.subject(&parameters),
            parameters,
            ..plain
        }
    }

    /// What happened, as a sentence.
    #[must_use]
    pub fn text(&self) -> Cow<'_, str> {
        if !self.message.is_empty() {
            return Cow::Borrowed(&self.message);
        }
        let Some(id) = self.event else { return Cow::Borrowed(&self.message) };

        let unknown = || {
            format!(
                "Event {id}, which this version cannot describe: {}",
                self.parameters.join("; ")
            )
        };
        Cow::Owned(self.event_text().unwrap_or_else(unknown))
    }

    /// The node that logs this notice, which the node `emitter` has emitted. `None` if every node
    /// does.
    #[must_use]
    pub fn logged_by<'a>(&'a self, emitter: &'a str) -> Option<&'a str> {
        if self.position.is_some() { self.node.as_deref() } else { Some(emitter) }
    }

    /// Whether the engine itself raises the event with this ID. Other events come from resource
    /// types, or from the code that starts a node.
    #[must_use]
    pub fn is_engine_event(id: u32) -> bool {
        Message::find(id).is_some()
    }

    /// Name and value of each insertion parameter.
    pub fn named_parameters(&self) -> impl Iterator<Item = (&'static str, &String)> {
        self.event.into_iter().flat_map(messages::parameter_names).zip(&self.parameters)
    }

    /// Whether the parameters match the event, and an event of a role or a resource has a node. A
    /// mismatch is not fatal; the simulator checks for it.
    #[must_use]
    pub fn is_well_formed(&self) -> bool {
        let has_text = !self.message.is_empty() || self.event_text().is_some();
        let needs_node = self.position.is_some()
            && self.event.is_some()
            && matches!(self.subject, Some(Subject::Group(_) | Subject::Resource(_)));
        has_text
            && self.named_parameters().count() == self.parameters.len()
            && (self.node.is_some() || !needs_node)
    }

    fn event_text(&self) -> Option<String> {
        Message::find(self.event?)?.format(&self.parameters)
    }
}

/// A replicated notice's position: log index and number within that entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct NoticePosition {
    pub index: u64,
    /// Counts the notices of that entry from 0.
    pub number: u32,
}

/// What a notice is about.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Subject {
    /// A node, by name.
    Node(String),
    /// A group, by name.
    Group(String),
    /// A resource, by name.
    Resource(String),
    /// A resource type, by name.
    ResourceType(String),
}

/// The component names of the real cluster.log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Component {
    /// Resource control manager: groups, resources, policy.
    Rcm,
    /// Global updates: the replicated log.
    Gum,
    /// Regroup: membership.
    Rgp,
    Quorum,
    /// The monitor process.
    Rhs,
    /// A resource library.
    Res,
    /// The database.
    Dm,
    /// Joining and nodes.
    Node,
    /// Clients.
    Api,
    /// The service as a whole.
    Cs,
}

impl Component {
    /// The bracketed tag in a cluster.log line.
    #[must_use]
    pub fn tag(self) -> &'static str {
        match self {
            Component::Rcm => "RCM",
            Component::Gum => "GUM",
            Component::Rgp => "RGP",
            Component::Quorum => "QUORUM",
            Component::Rhs => "RHS",
            Component::Res => "RES",
            Component::Dm => "DM",
            Component::Node => "NODE",
            Component::Api => "API",
            Component::Cs => "CS",
        }
    }
}
