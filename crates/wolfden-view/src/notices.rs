//! Notices, and the snapshot that a page renders.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use wolfden_api::{Guid, Level, names};
use wolfden_engine::state::{MoveKind, ResourceState};
use wolfden_engine::{Change, Notice, NoticePosition, ProcessState, Subject};

use super::{ClusterView, GroupView, NodeView, QuorumView, ResourceView, ViewContext};
use crate::group::move_kind_name;
use crate::values::rfc3339;

/// Something that happened.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct NoticeView {
    /// Replicated log position, `<index>.<number>`, the same on every node; null for node-local
    /// notices.
    pub id: Option<String>,
    /// When.
    pub time: String,
    /// `Debug`, `Information`, `Warning`, `Error` or `Critical`.
    pub level: String,
    /// The reporting component, as in the cluster log.
    pub component: String,
    /// The event id that the real service would write.
    pub event_id: Option<u32>,
    /// The event's insertion parameters.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parameters: Vec<ParameterView>,
    /// What happened.
    pub text: String,
    /// What it is about.
    pub subject: Option<SubjectView>,
    /// The reasons for a decision, one sentence each.
    pub why: Vec<String>,
    /// The reporting node; null for cluster-wide notices.
    pub node: Option<String>,
    /// The quorum device arbitration step: `Needed`, `Challenge`, `Said`, `Won`, `Lost`,
    /// `TakenOver`, `Refused`, `Hosted` or `Ended`; null for everything else.
    #[serde(default)]
    pub step: Option<String>,
    /// The state change it reports, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<ChangeView>,
}

/// A state change of the notice's subject or, if it has none, of the reporting node or the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct ChangeView {
    /// `State`, `Restart` or `Invariant` of a resource; `Owner` or `Move` of a group; `Member`,
    /// `Quorum`, `Pause` or `Process` of a node; `Object` of any of them; `Vote`, `Model`,
    /// `Cluster` or `Links` of the cluster.
    pub what: String,
    /// The previous value; null if implied.
    pub from: Option<String>,
    /// The new value; docs/reference/rest-api.md lists the values for each `What`.
    pub to: String,
    /// The node whose `Vote` it is; absent for the witness's vote and for other changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
}

impl From<&Change> for ChangeView {
    fn from(change: &Change) -> ChangeView {
        let (kind, from, to) = match change {
            Change::Resource { from, to, .. } => {
                ("State", Some(from.client_name()), to.client_name())
            }
            Change::Owner { from, to } => ("Owner", Some(from.as_str()), to.as_str()),
            Change::Member(is_member) => ("Member", None, if *is_member { "Up" } else { "Down" }),
            Change::Left => ("Member", Some("Leaving"), "Down"),
            Change::Quorum(is_quorate) => {
                ("Quorum", None, if *is_quorate { "Kept" } else { "Lost" })
            }
            Change::Paused(is_paused) => {
                ("Pause", None, if *is_paused { "Paused" } else { "Resumed" })
            }
            Change::Processes(ProcessState::Running) => ("Process", None, "running"),
            Change::Processes(ProcessState::Frozen) => ("Process", None, "frozen"),
            Change::Processes(ProcessState::Ended) => ("Process", None, "stopped"),
            Change::RestartScheduled => ("Restart", None, "Scheduled"),
            Change::MoveStarted(kind) => ("Move", None, move_kind_name(*kind)),
            Change::Deleted => ("Object", None, "Deleted"),
            Change::Vote { has_vote, .. } => {
                ("Vote", None, if *has_vote { "Granted" } else { "Removed" })
            }
            Change::Model(model) => ("Model", None, model.name()),
            Change::ClusterStopped => ("Cluster", None, "Stopped"),
            Change::LinksRestored => ("Links", None, "Restored"),
            Change::InvariantBroken(name) => ("Invariant", None, name.as_str()),
        };

        let node = if let Change::Vote { node, .. } = change { node.clone() } else { None };
        ChangeView { what: kind.to_owned(), from: from.map(str::to_owned), to: to.to_owned(), node }
    }
}

impl ChangeView {
    /// Converts a view back, for clients that follow a cluster's notices. `None` if this version
    /// does not know it.
    ///
    /// A view has less than [`Change::Resource`]: the id is nil, and all pending states are
    /// `OnlinePending` or `OfflinePending`.
    #[must_use]
    pub fn to_change(&self) -> Option<Change> {
        use MoveKind::{Drain, Failback, Failure, Manual, NodeDown};
        use ResourceState::{Failed, Offline, OfflinePending, Online, OnlinePending};

        let state = |name: &str| {
            [Offline, OnlinePending, Online, OfflinePending, Failed]
                .into_iter()
                .find(|s| s.client_name() == name)
        };

        Some(match (self.what.as_str(), self.from.as_deref(), self.to.as_str()) {
            ("State", Some(from), to) => {
                Change::Resource { resource: Guid(0), from: state(from)?, to: state(to)? }
            }
            ("Owner", Some(from), to) => Change::Owner { from: from.to_owned(), to: to.to_owned() },
            ("Member", Some("Leaving"), "Down") => Change::Left,
            ("Member", _, to) => Change::Member(to == "Up"),
            ("Quorum", _, to) => Change::Quorum(to == "Kept"),
            ("Pause", _, to) => Change::Paused(to == "Paused"),
            ("Process", _, "running") => Change::Processes(ProcessState::Running),
            ("Process", _, "frozen") => Change::Processes(ProcessState::Frozen),
            ("Process", _, "stopped") => Change::Processes(ProcessState::Ended),
            ("Restart", _, "Scheduled") => Change::RestartScheduled,
            ("Move", _, to) => Change::MoveStarted(
                [Manual, Failure, NodeDown, Drain, Failback]
                    .into_iter()
                    .find(|kind| move_kind_name(*kind) == to)?,
            ),
            ("Object", _, "Deleted") => Change::Deleted,
            ("Vote", _, to) => Change::Vote { node: self.node.clone(), has_vote: to == "Granted" },
            ("Model", _, to) => Change::Model(to.parse().ok()?),
            ("Cluster", _, "Stopped") => Change::ClusterStopped,
            ("Links", _, "Restored") => Change::LinksRestored,
            ("Invariant", _, name) => Change::InvariantBroken(name.to_owned()),
            _ => return None,
        })
    }
}

/// An insertion parameter of an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct ParameterView {
    /// What it is: `resource`, `role`, `type`, ...
    pub name: String,
    /// Its value.
    pub value: String,
}

/// The names and values of an event's insertion parameters.
fn parameters(notice: &Notice) -> Vec<ParameterView> {
    notice
        .named_parameters()
        .map(|(name, value)| ParameterView { name: name.to_owned(), value: value.clone() })
        .collect()
}

/// What a notice is about.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct SubjectView {
    /// `Node`, `Group`, `Resource` or `ResourceType`.
    pub kind: String,
    /// Its name.
    pub name: String,
}

impl SubjectView {
    /// Converts a view back. `None` if this version does not know its kind.
    #[must_use]
    pub fn to_subject(&self) -> Option<Subject> {
        let kinds = [Subject::Node, Subject::Group, Subject::Resource, Subject::ResourceType];
        kinds
            .into_iter()
            .map(|kind| kind(self.name.clone()))
            .find(|subject| subject_parts(subject).0 == self.kind)
    }
}

impl NoticeView {
    /// A notice of the node called `node`.
    #[must_use]
    pub fn new(notice: &Notice, node: &str) -> NoticeView {
        NoticeView {
            id: notice.position.map(|p| Cursor(p).to_string()),
            time: rfc3339(notice.at),
            level: level_name(notice.level).to_owned(),
            component: notice.component.tag().to_owned(),
            event_id: notice.event,
            parameters: parameters(notice),
            text: notice.text().into_owned(),
            subject: notice.subject.as_ref().map(|s| {
                let (kind, name) = subject_parts(s);
                SubjectView { kind: kind.to_owned(), name: name.to_owned() }
            }),
            why: notice.reasons.clone(),
            node: notice.position.is_none().then(|| node.to_owned()),
            step: notice.step.map(|step| step.as_str().to_owned()),
            change: notice.change.as_ref().map(ChangeView::from),
        }
    }
}

/// Kind and name of a subject.
#[must_use]
pub fn subject_parts(subject: &Subject) -> (&'static str, &str) {
    match subject {
        Subject::Node(name) => ("Node", name),
        Subject::Group(name) => ("Group", name),
        Subject::Resource(name) => ("Resource", name),
        Subject::ResourceType(name) => ("ResourceType", name),
    }
}

/// The name of a level.
#[must_use]
pub fn level_name(level: Level) -> &'static str {
    match level {
        Level::Debug => "Debug",
        Level::Information => "Information",
        Level::Warning => "Warning",
        Level::Error => "Error",
        Level::Critical => "Critical",
    }
}

/// Parses a level's name, ignoring case.
#[must_use]
pub fn parse_level(name: &str) -> Option<Level> {
    let levels = [Level::Debug, Level::Information, Level::Warning, Level::Error, Level::Critical];
    levels.into_iter().find(|level| names::same(level_name(*level), name))
}

/// A notice's log position as text, `<index>.<number>`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cursor(pub NoticePosition);

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.0.index, self.0.number)
    }
}

impl FromStr for Cursor {
    type Err = ();

    fn from_str(text: &str) -> Result<Cursor, ()> {
        let (index, number) = text.split_once('.').ok_or(())?;
        Ok(Cursor(NoticePosition {
            index: index.parse().map_err(|_| ())?,
            number: number.parse().map_err(|_| ())?,
        }))
    }
}

/// The whole cluster at one moment.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Snapshot {
    /// The cluster.
    pub cluster: ClusterView,
    /// Its nodes, by id.
    pub nodes: Vec<NodeView>,
    /// Its groups, by name.
    pub groups: Vec<GroupView>,
    /// Its resources, by name.
    pub resources: Vec<ResourceView>,
    /// Who votes, and where the witness is.
    pub quorum: QuorumView,
}

impl Snapshot {
    /// A snapshot of the whole cluster as this node sees it.
    #[must_use]
    pub fn new(context: ViewContext<'_>) -> Snapshot {
        Snapshot {
            cluster: ClusterView::new(context),
            nodes: NodeView::all(context),
            groups: GroupView::all(context),
            resources: ResourceView::all(context),
            quorum: QuorumView::new(context),
        }
    }
}

#[cfg(test)]
mod tests {
    use wolfden_engine::quorum::Model;

    use super::*;

    #[test]
    fn every_change_is_recovered_from_its_view() {
        let both = |change: fn(bool) -> Change| [true, false].map(change);
        let others = [
            Change::Resource {
                resource: Guid(0),
                from: ResourceState::OfflinePending,
                to: ResourceState::Failed,
            },
            Change::Owner { from: "n1".to_owned(), to: "n2".to_owned() },
            Change::Left,
            Change::RestartScheduled,
            Change::MoveStarted(MoveKind::Failure),
            Change::Deleted,
            Change::Vote { node: Some("n1".to_owned()), has_vote: false },
            Change::Vote { node: None, has_vote: true },
            Change::ClusterStopped,
            Change::LinksRestored,
            Change::InvariantBroken("one_owner".into()),
        ];
        let changes = [Change::Member, Change::Quorum, Change::Paused]
            .into_iter()
            .flat_map(both)
            .chain(
                [ProcessState::Running, ProcessState::Frozen, ProcessState::Ended]
                    .map(Change::Processes),
            )
            .chain(Model::ALL.map(Change::Model))
            .chain(others);
        for change in changes {
            assert_eq!(ChangeView::from(&change).to_change(), Some(change));
        }
    }
}
