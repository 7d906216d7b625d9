//! The response to an accepted change, and when an object has settled.

use serde::{Deserialize, Serialize};
use wolfden_api::object::Object;
use wolfden_api::{Guid, NodeId};
use wolfden_engine::state::{
    ClusterState, DrainStatus, ImportOutcome, ImportReport, ImportRow, NodeState, ResourceState,
};

use super::{GroupView, NodeView, QuorumView, ResourceView, ViewContext};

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
    #[cfg_attr(feature = "schema", schema(value_type = crate::schemas::ImportOutcome))]
    pub outcome: ImportOutcome,
    /// E.g. `group 'Web'`.
    pub object: String,
    /// What differs, or why it was left out.
    pub detail: String,
}

impl Accepted {
    /// Adds the report of an import.
    #[must_use]
    pub fn with_import(self, report: &ImportReport) -> Accepted {
        let row = |row: &ImportRow| ImportRowView {
            outcome: row.outcome,
            object: row.item.to_string(),
            detail: row.detail.clone(),
        };
        let ImportReport { created, changed, skipped, rows } = report;
        let rows = rows.iter().map(row).collect();
        Accepted {
            import: Some(ImportView {
                created: *created,
                changed: *changed,
                left_out: *skipped,
                rows,
            }),
            ..self
        }
    }
}

impl Accepted {
    /// The change is committed, but the node stopped before it could report the resulting state.
    #[must_use]
    pub fn without_state(target: ChangeTarget) -> Accepted {
        let note = "The change was made. The Cluster service on the responding node is stopping; \
            ask another node for the current state.";
        Accepted {
            pending: target != ChangeTarget::Setting,
            note: Some(note.to_owned()),
            ..Accepted::done_at(0)
        }
    }

    /// A change that was complete at log index `applied`, with nothing to show or wait for.
    #[must_use]
    pub fn done_at(applied: u64) -> Accepted {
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

/// The object that a change affects: it is shown in the response and waited for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeTarget {
    /// Configuration only.
    Setting,
    Node(NodeId),
    Group(Guid),
    Resource(Guid),
    /// The quorum settings. Settled when the witness is hosted, or there is none.
    Quorum,
}

/// Whether an object has settled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettleStatus {
    /// Nothing more will happen by itself.
    Settled,
    InProgress,
}

impl ChangeTarget {
    /// What to report and wait for after a change of `object`.
    #[must_use]
    pub fn of(object: &Object) -> ChangeTarget {
        match object {
            Object::Node(id) => ChangeTarget::Node(*id),
            Object::Group(id) => ChangeTarget::Group(*id),
            Object::Resource(id) => ChangeTarget::Resource(*id),
            _ => ChangeTarget::Setting,
        }
    }

    /// Whether the object has settled. A deleted object has.
    #[must_use]
    pub fn settle_status(self, state: &ClusterState) -> SettleStatus {
        let is_settled = match self {
            ChangeTarget::Setting => true,
            ChangeTarget::Node(id) => state.nodes.get(&id).is_none_or(|n| {
                !n.evicting
                    && n.drain != DrainStatus::InProgress
                    && (!n.leaving || n.state == NodeState::Down)
            }),
            ChangeTarget::Group(id) => is_group_settled(state, id),
            ChangeTarget::Resource(id) => state.resources.get(&id).is_none_or(|r| {
                is_state_settled(r.state)
                    && state.groups.get(&r.group).is_none_or(|g| g.moving.is_none())
            }),
            ChangeTarget::Quorum => {
                state.quorum.witness.as_ref().is_none_or(|w| w.host.is_some() && !w.is_leaving)
            }
        };
        if is_settled { SettleStatus::Settled } else { SettleStatus::InProgress }
    }

    /// The response with the object's current state.
    #[must_use]
    pub fn to_response(self, context: ViewContext<'_>) -> Accepted {
        let state = context.state;
        let mut accepted = Accepted {
            pending: self.settle_status(state) == SettleStatus::InProgress,
            ..Accepted::done_at(state.applied)
        };

        match self {
            ChangeTarget::Setting => {}
            ChangeTarget::Node(id) => {
                accepted.node = state.nodes.get(&id).map(|n| NodeView::new(context, n))
            }
            ChangeTarget::Group(id) => {
                accepted.group = state.groups.get(&id).map(|g| GroupView::new(context, g))
            }
            ChangeTarget::Resource(id) => {
                accepted.resource = state.resources.get(&id).map(|r| ResourceView::new(context, r))
            }
            ChangeTarget::Quorum => {
                accepted.pending |= crate::quorum::are_votes_changing(context);
                accepted.quorum = Some(QuorumView::new(context));
            }
        }
        accepted
    }
}

fn is_group_settled(state: &ClusterState, id: Guid) -> bool {
    let Some(group) = state.groups.get(&id) else { return true };
    group.moving.is_none()
        && !group.deleting
        && state.resources_of(id).all(|r| is_state_settled(r.state))
}

fn is_state_settled(state: ResourceState) -> bool {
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
