//! The JSON views of a group, and of the node that a failover would choose for it.

use serde::{Deserialize, Serialize};
use wolfden_api::object::Object;
use wolfden_engine::state::policy::placement;
use wolfden_engine::state::{ClusterState, Group, MoveKind};

use super::ViewContext;
use super::group_sets::sorted_names;
use crate::lookup;
use crate::role_address::RoleAddress;
use crate::states;

/// A group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct GroupView {
    /// Its name.
    pub name: String,
    /// Its id.
    pub id: String,
    /// `Online`, `Offline`, `Failed`, `PartialOnline` or `Pending`.
    pub state: states::GroupState,
    /// The node that owns it.
    pub owner_node: String,
    /// The group type: 1 is the core group, 9999 an ordinary one.
    pub group_type: u32,
    /// 1: should be online.
    pub persistent_state: u32,
    /// Node names, the most preferred first.
    pub preferred_owners: Vec<String>,
    /// The common property Priority: 3000 is High, 2000 Medium, 1000 Low, and 0 No Auto Start.
    pub priority: u32,
    /// Names of the groups and group sets that it waits for when it starts.
    pub depends_on: Vec<String>,
    /// The group set that it belongs to.
    pub group_set: Option<String>,
    /// The move under way.
    pub moving: Option<MovingView>,
    /// It is deleted as soon as its resources are offline; absent otherwise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub deleting: bool,
    /// Brief details that the state alone does not show.
    pub status_information: String,
    /// Names of its resources, sorted.
    pub resources: Vec<String>,
    /// Where clients reach it: its addresses that are online or, if none is, all of them. Absent if
    /// it has no IP address.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub addresses: Vec<RoleAddress>,
    /// It is the core group.
    pub core: bool,
    /// Why it is not online, one sentence each.
    pub waiting: Vec<String>,
}

/// A move under way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct MovingView {
    /// The destination node.
    pub to: String,
    /// Why it moves.
    #[cfg_attr(feature = "schema", schema(value_type = crate::schemas::MoveKind))]
    pub kind: MoveKind,
}

impl GroupView {
    /// One group.
    #[must_use]
    pub fn new(context: ViewContext<'_>, group: &Group) -> GroupView {
        let state = context.state;
        let mut resources: Vec<String> =
            state.resources_of(group.id).map(|r| r.config.name.clone()).collect();
        resources.sort_unstable();

        GroupView {
            name: group.config.name.clone(),
            id: group.id.to_string(),
            state: state.displayed_group_state(group.id).into(),
            owner_node: lookup::node_name(state, group.owner),
            group_type: group.config.group_type,
            persistent_state: u32::from(group.config.persistent),
            preferred_owners: group
                .config
                .preferred_owners
                .iter()
                .map(|n| lookup::node_name(state, *n))
                .collect(),
            priority: group.config.priority,
            depends_on: sorted_names(state, state.providers(&Object::Group(group.id))),
            group_set: state.group_set_of(group.id).and_then(|set| state.name_of(&set).ok()),
            moving: group
                .moving
                .as_ref()
                .map(|m| MovingView { to: lookup::node_name(state, m.to), kind: m.kind }),
            deleting: group.deleting,
            status_information: status_information(context, group),
            resources,
            addresses: RoleAddress::all(state, group),
            core: group.is_core(),
            waiting: state.group_offline_reasons(group.id),
        }
    }

    /// All groups, by name.
    #[must_use]
    pub fn all(context: ViewContext<'_>) -> Vec<GroupView> {
        let mut views: Vec<GroupView> =
            context.state.groups.values().map(|g| GroupView::new(context, g)).collect();
        views.sort_by_cached_key(|view| view.name.clone());
        views
    }
}

fn status_information(context: ViewContext<'_>, group: &Group) -> String {
    let now = context.local.cluster_time;
    let mut parts = Vec::new();

    if group.deleting {
        parts.push("is being deleted".to_owned());
    }
    if let Some(locked) = context.state.locked_resource_in(group.id) {
        parts.push(format!("'{}' is locked by its library", locked.config.name));
    }
    if group.drain.is_some() {
        parts.push("checking whether its resources allow the drain".to_owned());
    }
    if group.held {
        parts.push("held offline until brought online manually (Priority 0)".to_owned());
    }

    if let Some(at) = group.start_at.filter(|at| *at > now) {
        parts.push(format!("starts in {} ms (GroupStartDelay)", at.since(now).0));
    }
    if let Some(at) = group.failback_at.filter(|at| *at > now) {
        parts.push(format!("fails back in {} s", at.since(now).0 / 1000));
    }
    if group.failback_suspended {
        parts.push("was moved manually: no failback until a node comes up".to_owned());
    }

    parts.join("; ")
}

/// Where a failover would put a group, and why.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct PlacementView {
    /// The node after the failure of a resource; null when there is none.
    pub chosen: Option<String>,
    /// The best possible node, for a move or a drain; null when there is none.
    pub chosen_on_move: Option<String>,
    /// All nodes except the current owner, in order of preference.
    pub candidates: Vec<CandidateView>,
}

/// The assessment of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct CandidateView {
    /// The node.
    pub node: String,
    /// Why it can or cannot host the group, or why another is better.
    pub verdict: String,
}

impl PlacementView {
    /// The choice of a node for the group, as it would be made now.
    #[must_use]
    pub fn new(state: &ClusterState, group: &Group) -> PlacementView {
        let decision = placement::choose_node(state, group, MoveKind::Failure);
        let chosen_on_move = placement::choose_node(state, group, MoveKind::Manual).chosen;

        PlacementView {
            chosen: decision.chosen.map(|id| lookup::node_name(state, id)),
            chosen_on_move: chosen_on_move.map(|id| lookup::node_name(state, id)),
            candidates: decision
                .candidates
                .into_iter()
                .map(|c| CandidateView { node: c.name, verdict: c.verdict })
                .collect(),
        }
    }
}
