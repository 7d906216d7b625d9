//! The response to an accepted change, and when an object has settled.

use cluster_engine::state::{ClusterState, DrainStatus, ImportRow, Imported, NodeState, ResourceState};
use cluster_engine::{Guid, NodeId};
use serde::{Deserialize, Serialize};

use super::{GroupView, NodeView, QuorumView, ResourceView, Sight};

/// Response to an accepted change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Accepted {
    /// True unless `dry_run` was set.
    pub accepted: bool,
    /// Still in progress: the object has not settled.
    pub pending: bool,
    /// The answering node has applied everything up to this index, this change included.
    pub applied: u64,
    /// `?wait=` expired before the object settled.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub timed_out: bool,
    /// Additional information.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// Id of the new object.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// The node's current state, if a node was changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeView>,
    /// The group's current state, if a group was changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<GroupView>,
    /// The resource's current state, if a resource was changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resource: Option<ResourceView>,
    /// The current quorum state, if its settings were changed.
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
    /// Number of objects and keys created.
    pub created: usize,
    /// Number of objects and keys changed.
    pub changed: usize,
    /// Number of items skipped.
    pub left_out: usize,
    /// Per-item results; truncated if very long.
    pub rows: Vec<ImportRowView>,
}

/// The import result for one object or key.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct ImportRowView {
    /// `Created`, `Changed` or `LeftOut`.
    pub outcome: String,
    /// E.g. `group 'Web'`.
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
