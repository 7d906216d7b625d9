//! A resource, and a resource type.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wolfden_api::names::same;
use wolfden_api::{NodeId, Time, built_in_types};
use wolfden_engine::state::{ClusterState, Resource, ResourceState, ResourceType};

use super::ViewContext;
use crate::context::monitor_process_id;
use crate::{PropertyView, lookup, states};

/// A resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct ResourceView {
    /// Its name.
    pub name: String,
    /// Its id.
    pub id: String,
    /// `Online`, `Offline`, `Failed`, `OnlinePending` or `OfflinePending`.
    pub state: states::ResourceState,
    /// The detailed state, as in the cluster log.
    #[cfg_attr(feature = "schema", schema(value_type = crate::schemas::InternalState))]
    pub internal_state: ResourceState,
    /// The group it is in.
    pub owner_group: String,
    /// The node that owns the group.
    pub owner_node: String,
    /// Its type.
    pub resource_type: String,
    /// Present if its type's library only simulates state changes, and runs nothing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub simulated: bool,
    /// What it depends on, with names: `([IP]) and ([A] or [B])`; empty for none.
    pub dependency_expression: String,
    /// Names of its dependencies.
    pub depends_on: Vec<String>,
    /// The nodes that may host it.
    pub possible_owners: Vec<String>,
    /// 1: keep online, 0: offline, null: inherit.
    pub persistent_state: Option<u32>,
    /// 0 do not restart, 1 restart, 2 restart and then fail over.
    pub restart_action: u32,
    /// Number of failures within the RestartPeriod that lead to a restart on the same node.
    pub restart_threshold: u32,
    /// Failures within the RestartPeriod on the current owner.
    pub failures: usize,
    /// Why it last failed.
    pub last_error: Option<String>,
    /// Time until it is restarted, ms.
    pub restart_at: Option<u64>,
    /// Time until the next retry, ms.
    pub retry_at: Option<u64>,
    /// How long it has been in this state, ms.
    pub since_ms: u64,
    /// The process id of its Resource Monitor; null if none.
    pub monitor_process_id: Option<u32>,
    /// It is a core cluster resource.
    pub core: bool,
    /// Why it is not online, one sentence each.
    pub waiting: Vec<String>,
    /// Its common properties, with `with=properties`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub properties: Option<BTreeMap<String, PropertyView>>,
    /// Its private properties, with `with=parameters`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parameters: Option<BTreeMap<String, PropertyView>>,
    /// Why `Parameters` has only what is stored, and not all that the type declares.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parameters_note: Option<String>,
    /// Absent unless it is a Cluster Shared Volume.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shared_volume: Option<crate::SharedVolumeView>,
}

impl ResourceView {
    /// One resource.
    #[must_use]
    pub fn new(context: ViewContext<'_>, resource: &Resource) -> ResourceView {
        let ViewContext { state, local, .. } = context;
        let config = &resource.config;
        let group = state.groups.get(&resource.group);
        let name_of = |id| {
            state
                .resources
                .get(&id)
                .map_or_else(|| id.to_string(), |r: &Resource| r.config.name.clone())
        };
        let remaining_ms = |at: Option<Time>| at.map(|at| at.since(local.cluster_time).0);
        let is_possible_owner =
            |id: &NodeId| config.possible_owners.as_ref().is_none_or(|list| list.contains(id));
        let implementation = state
            .find_type(&config.type_name)
            .ok()
            .map(|found| TypeImplementation::of(&found.config.name, &found.config.dll_name));

        ResourceView {
            name: config.name.clone(),
            id: resource.id.to_string(),
            state: state.displayed_state(resource).into(),
            internal_state: resource.state,
            owner_group: group.map(|g| g.config.name.clone()).unwrap_or_default(),
            owner_node: group.map(|g| lookup::node_name(state, g.owner)).unwrap_or_default(),
            resource_type: config.type_name.clone(),
            simulated: implementation == Some(TypeImplementation::StandIn),
            dependency_expression: config.dependencies.display(name_of),
            depends_on: config.dependencies.providers().map(name_of).collect(),
            possible_owners: state
                .nodes
                .values()
                .filter(|n| is_possible_owner(&n.id))
                .map(|n| n.config.name.clone())
                .collect(),
            persistent_state: config.persistent.map(u32::from),
            restart_action: config.restart_action,
            restart_threshold: config.restart_threshold,
            failures: resource.recent_failures(context.local.cluster_time),
            last_error: resource.last_cause.as_ref().map(ToString::to_string),
            restart_at: remaining_ms(resource.restart_at),
            retry_at: remaining_ms(resource.retry_at),
            since_ms: local.cluster_time.since(resource.since).0,
            monitor_process_id: monitor_process_id(context, resource),
            core: state.is_core_resource(resource.id),
            waiting: state.waiting_reasons(resource),
            properties: None,
            parameters: None,
            parameters_note: None,
            shared_volume: crate::SharedVolumeView::of_resource(state, resource),
        }
    }

    /// All resources, by name.
    #[must_use]
    pub fn all(context: ViewContext<'_>) -> Vec<ResourceView> {
        let mut views: Vec<ResourceView> =
            context.state.resources.values().map(|r| ResourceView::new(context, r)).collect();
        views.sort_by_cached_key(|view| view.name.clone());
        views
    }
}

/// A resource type.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct TypeView {
    /// The exact name.
    pub name: String,
    /// The display name.
    pub display_name: String,
    /// Property Description. For a preinstalled type that is simulated, it gives the reason.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// The resource library.
    pub dll_name: String,
    /// Where its code comes from.
    pub implementation: TypeImplementation,
    /// LooksAlive poll interval, ms.
    pub looks_alive_poll_interval: u64,
    /// IsAlive poll interval, ms.
    pub is_alive_poll_interval: u64,
    /// Names of the resources of this type, sorted.
    pub resources: Vec<String>,
}

impl TypeView {
    /// One type.
    #[must_use]
    pub fn new(state: &ClusterState, resource_type: &ResourceType) -> TypeView {
        let config = &resource_type.config;
        let users = state.resources.values().filter(|r| same(&r.config.type_name, &config.name));
        let mut resources: Vec<String> = users.map(|r| r.config.name.clone()).collect();
        resources.sort_unstable();

        let key = wolfden_api::object::Object::ResourceType(config.name.clone()).key();
        let description = state
            .hive
            .sz(&key, wolfden_engine::state::properties::common::resource_type::DESCRIPTION);

        TypeView {
            name: config.name.clone(),
            display_name: config.display_name.clone(),
            implementation: TypeImplementation::of(&config.name, &config.dll_name),
            description,
            dll_name: config.dll_name.clone(),
            looks_alive_poll_interval: config.looks_alive.0,
            is_alive_poll_interval: config.is_alive.0,
            resources,
        }
    }

    /// All types, by name.
    #[must_use]
    pub fn all(state: &ClusterState) -> Vec<TypeView> {
        state.types.values().map(|t| TypeView::new(state, t)).collect()
    }
}

/// Where the code of a resource type comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum TypeImplementation {
    /// The library that `DllName` names.
    Library,
    /// It is built into the resource monitor, and does the real work.
    BuiltIn,
    /// Its resources change state like those of the real type, and run nothing.
    StandIn,
}

impl TypeImplementation {
    /// For the type with this name and `DllName`.
    #[must_use]
    pub fn of(name: &str, dll_name: &str) -> TypeImplementation {
        let has_built_in_dll = same(dll_name, "clusres.dll") || same(dll_name, "clusres2.dll");
        match built_in_types::find(name).map(|built_in| built_in.why_simulated.is_none()) {
            Some(true) if has_built_in_dll => TypeImplementation::BuiltIn,
            Some(false) if has_built_in_dll => TypeImplementation::StandIn,
            _ if same(dll_name, "simulated.dll") => TypeImplementation::StandIn,
            _ => TypeImplementation::Library,
        }
    }
}
