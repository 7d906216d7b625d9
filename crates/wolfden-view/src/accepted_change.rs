//! The response to an accepted change.

use serde::{Deserialize, Serialize};
use wolfden_api::object::Object;
use wolfden_api::{GroupRef, Guid, NodeId, NodeRef, Operation, ResourceRef};
use wolfden_engine::state::{ClusterState, ImportOutcome, ImportReport, ImportRow};

use super::{GroupView, NodeView, QuorumView, RefusalView, ResourceView, ViewContext};
use crate::wait::{Progress, Wait};

/// Response to an accepted change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Accepted {
    /// True unless `dry_run` was set.
    pub accepted: bool,
    /// The change is still in progress. For a command, and with `?wait=`, that includes its
    /// consequences; otherwise it concerns only the object that was changed.
    pub pending: bool,
    /// The answering node has applied everything up to this index, this change included.
    pub applied: u64,
    /// The wait ran out before the change had finished.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub timed_out: bool,
    /// What is still pending, as clauses.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waiting_for: Vec<String>,
    /// Send this to `POST /settled` at any node to wait for the rest of the change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait_token: Option<String>,
    /// The change has finished, but its object has not reached the state that it asked for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<RefusalView>,
    /// What the finished change leaves to a long timer or to the administrator, as sentences.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_awaited: Vec<String>,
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
    /// Adds the progress of `wait`: what is pending and how to go on waiting, or else the verdict.
    #[must_use]
    pub fn with_progress(self, wait: &Wait, progress: Progress) -> Accepted {
        let Progress { waiting_for, not_awaited, failure } = progress;
        let pending = !waiting_for.is_empty();
        Accepted {
            pending,
            waiting_for,
            wait_token: pending.then(|| wait.to_token()),
            failure: failure.as_ref().map(RefusalView::from_refusal),
            not_awaited,
            ..self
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
            waiting_for: Vec::new(),
            wait_token: None,
            failure: None,
            not_awaited: Vec::new(),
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
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChangeTarget {
    /// No single object that has a state.
    #[default]
    Setting,
    Node(NodeId),
    Group(Guid),
    Resource(Guid),
    /// The quorum settings.
    Quorum,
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

    /// The object that an operation changes. A name that `state` lacks gives no object, because
    /// the operation will be refused.
    #[must_use]
    pub fn of_operation(operation: &Operation, state: &ClusterState) -> ChangeTarget {
        let of_node = |node: &NodeRef| state.resolve_node(node).map(ChangeTarget::Node);
        let of_group = |group: &GroupRef| state.resolve_group(group).map(ChangeTarget::Group);
        let of_resource =
            |resource: &ResourceRef| state.resolve_resource(resource).map(ChangeTarget::Resource);

        let target = match operation {
            Operation::SetQuorum { .. } => Ok(ChangeTarget::Quorum),
            Operation::PauseNode { node, .. }
            | Operation::ResumeNode { node, .. }
            | Operation::EvictNode { node }
            | Operation::ClearQuarantine { node } => of_node(node),
            Operation::CreateGroup { id, .. } => Ok(ChangeTarget::Group(*id)),
            Operation::DeleteGroup { group, .. }
            | Operation::SetPreferredOwners { group, .. }
            | Operation::OnlineGroup { group, .. }
            | Operation::OfflineGroup { group, .. }
            | Operation::MoveGroup { group, .. }
            | Operation::CancelMove { group }
            | Operation::AddToSet { group, .. }
            | Operation::RemoveFromSet { group, .. }
            | Operation::MoveToSet { group, .. } => of_group(group),
            Operation::CreateResource { id, .. } => Ok(ChangeTarget::Resource(*id)),
            Operation::DeleteResource { resource }
            | Operation::OnlineResource { resource, .. }
            | Operation::OfflineResource { resource, .. }
            | Operation::FailResource { resource }
            | Operation::RestartResource { resource }
            | Operation::ChangeResourceGroup { resource, .. }
            | Operation::AddDependency { dependent: resource, .. }
            | Operation::RemoveDependency { dependent: resource, .. }
            | Operation::SetDependencies { dependent: resource, .. }
            | Operation::AddPossibleOwner { resource, .. }
            | Operation::RemovePossibleOwner { resource, .. }
            | Operation::AddCheckpoint { resource, .. }
            | Operation::DeleteCheckpoint { resource, .. }
            | Operation::ShareDisk { resource, .. }
            | Operation::UnshareDisk { resource } => of_resource(resource),
            Operation::SetProviders { dependent: object, .. }
            | Operation::Rename { object, .. }
            | Operation::SetProperties { object, .. }
            | Operation::SetPrivate { object, .. } => Ok(ChangeTarget::of(object)),
            Operation::StopCluster
            | Operation::UpdateLevel
            | Operation::SetNetworkPriorities { .. }
            | Operation::CreateSet { .. }
            | Operation::DeleteSet { .. }
            | Operation::CreateType { .. }
            | Operation::DeleteType { .. }
            | Operation::Registry { .. }
            | Operation::DeleteRegistryValue { .. }
            | Operation::Import { .. } => Ok(ChangeTarget::Setting),
        };
        target.unwrap_or_default()
    }

    /// The response with the object's current state.
    #[must_use]
    pub fn to_response(self, context: ViewContext<'_>) -> Accepted {
        let state = context.state;
        let mut accepted = Accepted::done_at(state.applied);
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
            ChangeTarget::Quorum => accepted.quorum = Some(QuorumView::new(context)),
        }
        accepted
    }
}
