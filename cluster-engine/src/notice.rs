//! Notices: what the engine has to tell people. The engine does not log; it returns these.

use std::borrow::Cow;

use cluster_api::{Guid, Level, Time};
use serde::{Deserialize, Serialize};

use crate::messages::{self, Message};
use crate::state::ResourceState;

/// One sentence with names, for the cluster log and the event history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    /// Where it comes from. A notice of the replicated state machine is the same on every node and has the same place
    /// everywhere; a local one has none.
    pub place: Option<LogPlace>,
    /// Cluster time for a replicated notice, the node's own time for a local one.
    pub at: Time,
    pub level: Level,
    /// Which part of the service speaks, as in cluster.log.
    pub component: Component,
    /// The event id of the FailoverClustering source when the real service would write one (data/events.csv).
    pub event: Option<u32>,
    /// The insertion parameters of that event; [`Notice::named_parameters`] says which is which.
    pub parameters: Vec<String>,
    /// What happened, in free words; empty for an event of the engine. Readers use [`Notice::text`].
    pub words: String,
    /// The object it is about: a group, a resource or a node by its display name.
    pub subject: Option<Subject>,
    /// For a decision: the considerations, one sentence each (candidates and what excluded each).
    pub why: Vec<String>,
    /// It is a step of an arbitration for the quorum device, or of the witness's life.
    pub step: Option<ArbitrationStep>,
    /// The state change that the notice reports, if any. Consumers see every transition here without parsing the text.
    pub change: Option<Change>,
}

/// A change of state, of the subject or of the node that tells it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// A resource left one state for another.
    Resource { resource: Guid, from: ResourceState, to: ResourceState },
    /// A group has another owner; both by name.
    Owner { from: String, to: String },
    /// A node is a member of the cluster, or is none any more.
    Member(bool),
    /// A node is in contact with a majority, or is not any more.
    Quorum(bool),
    /// A node takes no more groups, or takes them again.
    Paused(bool),
    /// What the processes of a node do; told by a lab.
    Processes(Processes),
}

/// What the processes of a node do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Processes {
    Running,
    Frozen,
    /// There are none.
    Ended,
}

/// A step of an arbitration, for the time axis of the dashboard and for timelines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ArbitrationStep {
    /// Exactly the witness's vote is missing here ("one off quorum").
    Needed,
    /// Arbitrate of the quorum resource was called on this node.
    Challenge,
    /// What the resource itself says while it arbitrates or defends: waits, a reservation broken, a defence.
    Said,
    /// Arbitrate returned 0: this node owns the device.
    Won,
    /// Arbitrate was refused, failed, or took longer than QuorumArbitrationTimeMax.
    Lost,
    /// The ownership epoch was raised and the witness's store copied: whoever hosted it before is fenced.
    TakenOver,
    /// The witness's store cannot be opened, or is not the one that voted.
    Refused,
    /// The witness votes on this node from now on.
    Hosted,
    /// This node no longer hosts the witness: ownership was lost or given up.
    Ended,
}

impl ArbitrationStep {
    /// The word for it in JSON and on the page.
    #[must_use]
    pub fn word(self) -> &'static str {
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
    /// A local notice in free words.
    #[must_use]
    pub fn new(at: Time, level: Level, component: Component, words: String) -> Notice {
        Notice {
            place: None,
            at,
            level,
            component,
            event: None,
            parameters: Vec::new(),
            words,
            subject: None,
            why: Vec::new(),
            step: None,
            change: None,
        }
    }

    /// A local FailoverClustering event. Its level, component and subject come from the message table.
    ///
    /// # Panics
    /// When the table has no such event.
    #[must_use]
    pub fn of_event(at: Time, id: u32, parameters: &[&str]) -> Notice {
        let message = Message::find(id).expect("each event that we raise has a row in messages.rs");
        let parameters: Vec<String> = parameters.iter().copied().map(str::to_owned).collect();
        let plain = Notice::new(at, message.level, message.component, String::new());
        Notice { event: Some(id), subject: message.subject(&parameters), parameters, ..plain }
    }

    /// What happened, as a sentence.
    #[must_use]
    pub fn text(&self) -> Cow<'_, str> {
        let Some(id) = self.event.filter(|_| self.words.is_empty()) else { return Cow::Borrowed(&self.words) };
        let unknown = || format!("Event {id}, which this version cannot describe: {}", self.parameters.join("; "));
        Cow::Owned(self.sentence().unwrap_or_else(unknown))
    }

    /// Name and value of each insertion parameter.
    pub fn named_parameters(&self) -> impl Iterator<Item = (&'static str, &String)> {
        self.event.into_iter().flat_map(messages::names).zip(&self.parameters)
    }

    /// Whether the parameters fit the event. A misfit is not fatal to a node; the simulator checks it.
    #[must_use]
    pub fn is_well_formed(&self) -> bool {
        let has_text = !self.words.is_empty() || self.sentence().is_some();
        has_text && self.named_parameters().count() == self.parameters.len()
    }

    fn sentence(&self) -> Option<String> {
        Message::find(self.event?)?.sentence(&self.parameters)
    }
}

/// Place of a replicated notice: log index, and its number within that entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct LogPlace {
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
    /// As it is in brackets in a line of cluster.log.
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
