//! What an accepted change answers, and when an object has come to rest.

use cluster_engine::state::{ClusterState, DrainStatus, ImportRow, Imported, NodeState, ResourceState};
use cluster_engine::{Guid, NodeId};
use serde::{Deserialize, Serialize};

use super::{GroupView, NodeView, QuorumView, ResourceView, Sight};

/// The answer to an accepted change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Accepted {
    /// True, unless it was only tried (`dry_run`).
    pub accepted: bool,
    /// It still runs: the object has not come to rest.
    pub pending: bool,
    /// The answering node has applied everything up to this index, this change included.
    pub applied: u64,
    /// `?wait=` was over before the object had come to rest.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub timed_out: bool,
    /// Something that is worth knowing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// What was made: its id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// The node as it is now, when the change was to a node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeView>,
    /// The group as it is now, when the change was to a group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<GroupView>,
    /// The resource as it is now, when the change was to a resource.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resource: Option<ResourceView>,
    /// Quorum as it is now, when the change was to how votes are counted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quorum: Option<QuorumView>,
    /// What an import did, or would do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub import: Option<ImportView>,
}

/// What an import did, or would do.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct ImportView {
    /// How many objects and keys were made.
    pub created: usize,
    /// How many objects and keys were changed.
    pub changed: usize,
    /// How often something was left out.
    pub left_out: usize,
    /// One by one; of a very long list the first.
    pub rows: Vec<ImportRowView>,
}

/// What became of one object or key of an import.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct ImportRowView {
    /// `Created`, `Changed` or `LeftOut`.
    pub outcome: String,
    /// Which one: `group 'Web'`.
    pub object: String,
    /// What differs, or why it was left out.
    pub detail: String,
}

impl Accepted {
    /// With the report of an import.
    #[must_use]
    pub fn with_import(self, imported: &Imported) -> Accepted {
        let row = |row: &ImportRow| ImportRowView {
            outcome: row.fate.word().to_owned(),
            object: row.what.clone(),
            detail: row.detail.clone(),
        };
        let Imported { created, changed, left, rows } = imported;
        let rows = rows.iter().map(row).collect();
        Accepted { import: Some(ImportView { created: *created, changed: *changed, left_out: *left, rows }), ..self }
    }
}

impl Accepted {
    /// The change is committed, but the node stopped before it could report the resulting state.
    #[must_use]
    pub fn unseen(changed: Changed) -> Accepted {
        let note = "It is done. The Cluster service of the node that answered is stopping; ask another node for the current state.";
        Accepted { pending: changed != Changed::Setting, note: Some(note.to_owned()), ..Accepted::at(0) }
    }

    /// A change is done by this entry of the log, and there is nothing to show or wait for.
    #[must_use]
    pub fn at(applied: u64) -> Accepted {
        Accepted {
            accepted: true,
            pending: false,
            applied,
            timed_out: false,
            note: None,
            id: None,
            node: None,
            group: None,
            resource: None,
            quorum: None,
            import: None,
        }
    }
}

/// What was changed: what is shown in the answer and waited for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Changed {
    /// Nothing that runs: configuration.
    Setting,
    Node(NodeId),
    Group(Guid),
    Resource(Guid),
    /// How votes are counted. At rest when the witness votes somewhere, or there is none.
    Quorum,
}

/// Has an object come to rest?
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rest {
    /// Nothing more will happen by itself.
    AtRest,
    UnderWay,
}

impl Changed {
    /// Whether the object has settled. A deleted object has.
    #[must_use]
    pub fn rest(self, state: &ClusterState) -> Rest {
        let rests = match self {
            Changed::Setting => true,
            Changed::Node(id) => state
                .nodes
                .get(&id)
                .is_none_or(|n| n.drain != DrainStatus::InProgress && (!n.leaving || n.state == NodeState::Down)),
            Changed::Group(id) => group_rests(state, id),
            Changed::Resource(id) => state
                .resources
                .get(&id)
                .is_none_or(|r| state_rests(r.state) && state.groups.get(&r.group).is_none_or(|g| g.moving.is_none())),
            Changed::Quorum => state.quorum.witness.as_ref().is_none_or(|w| w.host.is_some() && !w.is_leaving),
        };
        if rests { Rest::AtRest } else { Rest::UnderWay }
    }

    /// The answer for the moment.
    #[must_use]
    pub fn accepted(self, sight: Sight<'_>) -> Accepted {
        let state = sight.state;
        let mut accepted = Accepted { pending: self.rest(state) == Rest::UnderWay, ..Accepted::at(state.applied) };
        match self {
            Changed::Setting => {}
            Changed::Node(id) => accepted.node = state.nodes.get(&id).map(|n| NodeView::of(sight, n)),
            Changed::Group(id) => accepted.group = state.groups.get(&id).map(|g| GroupView::of(sight, g)),
            Changed::Resource(id) => accepted.resource = state.resources.get(&id).map(|r| ResourceView::of(sight, r)),
            Changed::Quorum => accepted.quorum = Some(QuorumView::of(sight)),
        }
        accepted
    }
}

fn group_rests(state: &ClusterState, id: Guid) -> bool {
    let Some(group) = state.groups.get(&id) else { return true };
    group.moving.is_none() && !group.deleting && state.resources_of(id).all(|r| state_rests(r.state))
}

fn state_rests(state: ResourceState) -> bool {
    match state {
        ResourceState::Offline | ResourceState::Online | ResourceState::Failed => true,
        ResourceState::WaitingToComeOnline
        | ResourceState::OnlineCallIssued
        | ResourceState::OnlinePending
        | ResourceState::WaitingToGoOffline
        | ResourceState::OfflineCallIssued
        | ResourceState::OfflinePending
        | ResourceState::Terminating
        | ResourceState::DelayRestartingResource => false,
    }
}
