//! Creating, changing and deleting resources; dependencies; possible owners (reference 03.3, 08.2).

use std::collections::VecDeque;

use clusreg::{VecMap, VecSet};
use wolfden_api::codes::win32;
use wolfden_api::object::{Object, parameters_subkey};
use wolfden_api::registry::{Batch, Value};
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, Level, Millis, NodeId, Refusal, Time, names};

use crate::Change;
use crate::state::command::CommandOutput;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{ClusterState, Group, Resource, ResourceState};
use crate::state::model::dependency::Expression;
use crate::state::properties::common;
use crate::state::properties::typed_config::ResourceConfig;
use crate::state::{check_name, limits};

impl ClusterState {
    pub(in crate::state) fn create_resource(
        &mut self,
        id: Guid,
        group: Guid,
        name: &str,
        type_name: &str,
        separate_monitor: bool,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        check_name(Kind::Resource, name)?;
        // In this call, "not available" is reserved for a group that is being deleted, so a missing
        // group gets a different code (MS-CMRP 3.1.4.2.10).
        let parent =
            self.group(group).map_err(|refusal| refusal.with_code(win32::ERROR_GROUP_NOT_FOUND))?;
        self.check_group_not_deleting(group)?;
        let type_name = self.find_type(type_name)?.config.name.clone();
        if self.resources.contains_key(&id) {
            return Err(Refusal::new(
                win32::ERROR_OBJECT_ALREADY_EXISTS,
                format!("The id {id} is taken."),
            ));
        }
        if self.resources.len() >= limits::RESOURCES {
            let text = format!("A cluster holds at most {} resources.", limits::RESOURCES);
            return Err(Refusal::new(win32::ERROR_CLUSTER_MAXNUM_OF_RESOURCES_EXCEEDED, text));
        }

        let path = Object::Resource(id).key();
        let mut batch = Batch::at("")
            .create_key(&path)
            .set_value("Name", Value::sz(name))
            .set_value("Type", Value::sz(&type_name));
        if separate_monitor {
            batch = batch.set_value(common::resource::SEPARATE_MONITOR, Value::dword(1));
        }
        // A new resource is offline until somebody brings it online.
        batch = batch.set_value(common::resource::PERSISTENT_STATE, Value::dword(0));
        let members = parent.resources.iter().copied().chain([id]).collect();
        self.try_write_hive(
            &set_group_members(batch.create_key(parameters_subkey(&path)), group, &members),
            effects,
        )?;

        let config = ResourceConfig::read(&self.hive, id);
        self.add_resource(Resource::new(id, group, config, effects.at));
        if let Some(group) = self.groups.get_mut(&group) {
            group.resources.insert(id);
        }

        let group_name = &self.group(group)?.config.name;
        let text =
            format!("Resource '{name}' of type '{type_name}' was created in group '{group_name}'.");
        effects.log_resource(Level::Information, name, text);
        Ok(CommandOutput::Done)
    }

    pub(in crate::state) fn delete_resource(
        &mut self,
        id: Guid,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let resource = self.resource(id)?;
        let name = resource.config.name.clone();
        let group = resource.group;
        let state = resource.state;

        self.check_not_core_resource(id, "deleted")?;
        if let Some(dependent) =
            self.resources_of(group).find(|r| r.config.dependencies.contains(id))
        {
            return Err(Refusal::new(
                win32::ERROR_DEPENDENT_RESOURCE_EXISTS,
                format!(
                    "'{}' depends on '{name}'. Remove that dependency first.",
                    dependent.config.name
                ),
            )
            .with_fact("Dependent", &dependent.config.name));
        }
        if !state.is_stopped() {
            return Err(Refusal::new(
                win32::ERROR_INVALID_STATE,
                format!("Resource '{name}' is {}. Take it offline first.", state.client_name()),
            )
            .with_fact("State", state.client_name()));
        }
        self.check_all_nodes_up_for_deletion(resource)?;

        self.write_hive(
            self.with_checkpoints_deleted(
                Batch::at("").delete_tree(Object::Resource(id).key()),
                id,
            ),
            effects,
        );
        self.remove_resource(id);
        if let Some(group) = self.groups.get_mut(&group) {
            group.resources.remove(&id);
        }
        self.write_group_members(group, effects);
        effects.touch(group);

        effects
            .log_resource(Level::Information, &name, format!("Resource '{name}' was deleted."))
            .change = Some(Change::Deleted);
        Ok(CommandOutput::Done)
    }

    /// ChangeClusterResourceGroup: moves the resource and its whole dependency tree to another
    /// group.
    pub(in crate::state) fn change_resource_group(
        &mut self,
        id: Guid,
        to: Guid,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let from = self.resource(id)?.group;
        if from == to {
            let text = format!(
                "'{}' is already in group '{}'.",
                self.resource_name(id),
                self.group(to)?.config.name
            );
            return Err(Refusal::new(win32::ERROR_ALREADY_EXISTS, text));
        }

        self.check_not_quorum_resource(
            id,
            win32::ERROR_QUORUM_NOT_ALLOWED_IN_THIS_GROUP,
            "moved to another group",
        )?;
        self.check_group_not_deleting(to)?;
        let old = self.group(from)?;
        let new = self.group(to)?;
        if old.moving.is_some() || new.moving.is_some() {
            return Err(Refusal::new(
                win32::ERROR_CLUSTER_GROUP_MOVING,
                "One of the groups is moving. Wait for the move to finish.",
            ));
        }

        let tree = self.dependency_tree(id, from);
        if old.owner != new.owner {
            self.check_can_change_node(&tree, old, new)?;
        }

        // The owner may be cut off already, and then keeps running these resources for the
        // resiliency period of the old group.
        let is_active = tree
            .iter()
            .filter_map(|member| self.resources.get(member))
            .any(|r| r.state.is_active());
        let period = if is_active { self.longest_resilience(old) } else { Millis(0) };
        if period.0 > 0 && !self.can_be_isolated(new) {
            let text = format!(
                "'{}' has a ResiliencyPeriod, which '{}' cannot have. Take the resource offline \
                 first.",
                old.config.name, new.config.name
            );
            return Err(Refusal::new(win32::ERROR_RESOURCE_ONLINE, text));
        }
        self.record_shortened_periods(vec![(to, period)]);

        for member in &tree {
            let wanted = self.resources.get(member).map(|r| self.is_wanted(r));
            if let Some(resource) = self.resources.get_mut(member) {
                resource.group = to;
            }
            // Keep the resource's persistent state, whatever the new group's is.
            self.set_persistent(*member, wanted, effects);
        }
        if let Some(old) = self.groups.get_mut(&from) {
            old.resources.retain(|member| !tree.contains(member));
        }
        if let Some(new) = self.groups.get_mut(&to) {
            new.resources.extend(tree);
        }

        self.write_group_members(from, effects);
        self.write_group_members(to, effects);
        effects.touch(from);
        effects.touch(to);
        Ok(CommandOutput::Done)
    }

    /// A resource of `group` with all that are connected to it by dependencies, in either
    /// direction.
    fn dependency_tree(&self, id: Guid, group: Guid) -> VecSet<Guid> {
        let mut tree = VecSet::from([id]);
        loop {
            let is_connected = |r: &&Resource| {
                tree.contains(&r.id) || r.config.dependencies.providers().any(|p| tree.contains(&p))
            };
            let more: Vec<Guid> = self
                .resources_of(group)
                .filter(is_connected)
                .flat_map(|r| r.config.dependencies.providers().chain([r.id]).collect::<Vec<_>>())
                .filter(|r| !tree.contains(r))
                .collect();
            if more.is_empty() {
                return tree;
            }
            tree.extend(more);
        }
    }

    /// Resources join a group on another node only if they are stopped and may be owned there
    /// (MS-CMRP 3.1.4.2.26).
    fn check_can_change_node(
        &self,
        tree: &VecSet<Guid>,
        old: &Group,
        new: &Group,
    ) -> Result<(), Refusal> {
        let group = &new.config.name;
        let node = self.node_name(new.owner);

        // Only a node that is up is known to run what the state says, and nothing more.
        if !self.owner_is_up(old.id) {
            let text = format!(
                "The node that owns group '{}' is down. Wait for the group to fail over.",
                old.config.name
            );
            return Err(Refusal::new(win32::ERROR_HOST_NODE_NOT_AVAILABLE, text));
        }

        let members = || tree.iter().filter_map(|id| self.resources.get(id));
        if let Some(running) = members().find(|r| !r.state.is_stopped()) {
            let name = &running.config.name;
            let state = running.state.client_name();
            let text = format!(
                "'{name}' is {state}, and group '{group}' is on another node. Take it offline, or \
                 move one of the groups."
            );
            return Err(
                Refusal::new(win32::ERROR_RESOURCE_ONLINE, text).with_fact("Resource", name)
            );
        }

        if let Some(excluded) = members().find(|r| !r.can_run_on(new.owner)) {
            let name = &excluded.config.name;
            let reason = if excluded.has_possible_owner(new.owner) {
                "cannot load the library"
            } else {
                "is not a possible owner"
            };
            let text = format!("Node '{node}', which owns group '{group}', {reason} of '{name}'.");
            return Err(Refusal::new(win32::ERROR_HOST_NODE_NOT_RESOURCE_OWNER, text)
                .with_fact("Resource", name));
        }
        Ok(())
    }

    // ---- dependencies ----

    pub(in crate::state) fn add_dependency(
        &mut self,
        dependent: Guid,
        provider: Guid,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let resource = self.resource(dependent)?;
        let current = &resource.config.dependencies;
        if current.contains(provider) {
            return Err(Refusal::new(
                win32::ERROR_DEPENDENCY_ALREADY_EXISTS,
                format!(
                    "'{}' already depends on '{}'.",
                    self.resource_name(dependent),
                    self.resource_name(provider)
                ),
            ));
        }

        let expression = current.with(provider);
        self.gain_providers(dependent, &expression, &Expression::default().with(provider), effects)
    }

    pub(in crate::state) fn remove_dependency(
        &mut self,
        dependent: Guid,
        provider: Guid,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let resource = self.resource(dependent)?;
        let provider_state = self.resource(provider)?.state;
        let current = &resource.config.dependencies;
        if !current.contains(provider) {
            return Err(Refusal::new(
                win32::ERROR_DEPENDENCY_NOT_FOUND,
                format!(
                    "'{}' does not depend on '{}'.",
                    self.resource_name(dependent),
                    self.resource_name(provider)
                ),
            ));
        }

        // The alternative providers may all be offline (MS-CMRP 3.1.4.2.21).
        let has_alternatives =
            current.sets().iter().any(|set| set.len() > 1 && set.contains(&provider));
        if has_alternatives
            && provider_state == ResourceState::Online
            && !resource.state.is_stopped()
        {
            let name = &resource.config.name;
            let provider = self.resource_name(provider);
            let text = format!(
                "'{name}' is running with '{provider}' as one of several providers. Take one of \
                 them offline."
            );
            return Err(
                Refusal::new(win32::ERROR_RESOURCE_ONLINE, text).with_fact("Resource", name)
            );
        }

        let expression = current.without(provider);
        self.write_dependencies(dependent, &expression, effects)
    }

    pub(in crate::state) fn set_dependencies(
        &mut self,
        dependent: Guid,
        text: &str,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let expression = Expression::parse(text, |name| {
            self.find_resource(name).map(|r| r.id).ok_or_else(|| {
                Refusal::new(
                    win32::ERROR_RESOURCE_NOT_FOUND,
                    format!("There is no resource '{name}'."),
                )
                .with_fact("Resource", name)
            })
        })?;

        if expression.sets().is_empty() {
            return self.write_dependencies(dependent, &expression, effects);
        }
        self.gain_providers(dependent, &expression, &expression, effects)
    }

    /// Stores an expression with new `providers`. Refuses a resource that is starting, and an online
    /// one if none of them is online (MS-CMRP 3.1.4.2.20, 3.1.4.2.109).
    fn gain_providers(
        &mut self,
        dependent: Guid,
        expression: &Expression,
        providers: &Expression,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let resource = self.resource(dependent)?;
        let is_online =
            |id: Guid| self.resources.get(&id).is_some_and(|r| r.state == ResourceState::Online);
        let advice = if resource.state.is_online_pending() {
            "Wait until it is no longer pending."
        } else if resource.state == ResourceState::Online && !providers.providers().any(is_online) {
            "Take it offline, or bring its new dependencies online first."
        } else {
            return self.write_dependencies(dependent, expression, effects);
        };

        let name = resource.config.name.clone();
        let state = resource.state.client_name();

        // A dependency that is impossible in any state gets that refusal instead.
        self.checked_step(effects, |state, effects| {
            state.write_dependencies(dependent, expression, effects)
        })?;
        let text = format!("Resource '{name}' is {state}. {advice}");
        Err(Refusal::new(win32::ERROR_RESOURCE_ONLINE, text)
            .with_fact("Resource", name)
            .with_fact("State", state))
    }

    pub(super) fn write_dependencies(
        &mut self,
        dependent: Guid,
        expression: &Expression,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        self.resource(dependent)?;
        let path = Object::Resource(dependent).key();
        let batch =
            Batch::at(&path).set_value("DependencyExpression", Value::sz(&expression.to_stored()));
        self.try_write_hive(&batch, effects)?;
        Ok(CommandOutput::Done)
    }

    // ---- possible owners ----

    pub(in crate::state) fn add_possible_owner(
        &mut self,
        id: Guid,
        node: NodeId,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        self.node(node)?;
        let resource = self.resource(id)?;
        let is_listed =
            resource.config.possible_owners.as_ref().is_none_or(|list| list.contains(&node));
        if is_listed {
            return Err(Refusal::new(
                win32::ERROR_OBJECT_ALREADY_EXISTS,
                format!(
                    "Node '{}' is already a possible owner of '{}'.",
                    self.node_name(node),
                    resource.config.name
                ),
            ));
        }

        let mut list = resource.config.possible_owners.clone().unwrap_or_default();
        list.push(node);
        self.check_type_library(&resource.config.type_name, node)?;
        self.write_possible_owners(id, &list, effects)
    }

    pub(in crate::state) fn remove_possible_owner(
        &mut self,
        id: Guid,
        node: NodeId,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        self.node(node)?;
        let resource = self.resource(id)?;

        let list = resource
            .config
            .possible_owners
            .clone()
            .unwrap_or_else(|| self.nodes.keys().copied().collect());
        if !list.contains(&node) {
            return Err(Refusal::new(
                win32::ERROR_CLUSTER_NODE_NOT_FOUND,
                format!(
                    "Node '{}' is not a possible owner of '{}'.",
                    self.node_name(node),
                    resource.config.name
                ),
            ));
        }

        let owner = self.group(resource.group)?.owner;
        // The quorum resource cannot lose any owner, and the rules say so.
        if owner == node && !resource.state.is_stopped() && !self.is_quorum_resource(id) {
            return Err(Refusal::new(
                win32::ERROR_INVALID_STATE,
                format!(
                    "'{}' is running on '{}'. Move its group first.",
                    resource.config.name,
                    self.node_name(node)
                ),
            ));
        }

        let list: Vec<NodeId> = list.into_iter().filter(|n| *n != node).collect();
        self.write_possible_owners(id, &list, effects)
    }

    fn write_possible_owners(
        &mut self,
        id: Guid,
        list: &[NodeId],
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let path = Object::Resource(id).key();
        let has_all_nodes = self.nodes.keys().all(|n| list.contains(n));
        let batch = if has_all_nodes {
            Batch::at(&path).delete_value("PossibleOwners")
        } else {
            let list = list.iter().map(ToString::to_string);
            Batch::at(&path).set_value("PossibleOwners", Value::multi_sz(list))
        };

        self.try_write_hive(&batch, effects)?;

        Ok(CommandOutput::Done)
    }

    /// Removes an evicted node from every owner list.
    pub(in crate::state) fn remove_node_from_owner_lists(
        &mut self,
        node: NodeId,
        effects: &mut Effects,
    ) {
        let resources: Vec<(Guid, Vec<NodeId>)> = self
            .resources
            .values()
            .filter_map(|r| r.config.possible_owners.clone().map(|list| (r.id, list)))
            .filter(|(_, list)| list.contains(&node))
            .collect();
        for (id, list) in resources {
            let list = list.iter().filter(|n| **n != node).map(ToString::to_string);
            let batch = Batch::at(Object::Resource(id).key())
                .set_value("PossibleOwners", Value::multi_sz(list));
            self.write_hive(batch, effects);
        }

        let groups: Vec<(Guid, Vec<NodeId>)> = self
            .groups
            .values()
            .filter(|g| g.config.preferred_owners.contains(&node))
            .map(|g| (g.id, g.config.preferred_owners.clone()))
            .collect();
        for (id, list) in groups {
            let list = list.iter().filter(|n| **n != node).map(ToString::to_string);
            let batch = Batch::at(Object::Group(id).key())
                .set_value("PreferredOwners", Value::multi_sz(list));
            self.write_hive(batch, effects);
        }
    }

    // ---- names ----

    /// Finds a resource by id or case-insensitive name. An exact match takes precedence.
    #[must_use]
    pub fn find_resource(&self, name: &str) -> Option<&Resource> {
        let candidates = self.resource_names.lookup(name).filter_map(|id| self.resources.get(&id));
        let by_name = names::find(candidates, name, |r| &r.config.name);
        by_name.or_else(|| name.parse().ok().and_then(|id: Guid| self.resources.get(&id)))
    }

    /// Display name of a resource, or its id.
    #[must_use]
    pub fn resource_name(&self, id: Guid) -> String {
        self.resources.get(&id).map_or_else(|| id.to_string(), |r| r.config.name.clone())
    }

    /// The names of a resource's type and of its library; empty when they are unknown.
    pub(crate) fn type_and_dll_name(&self, id: Guid) -> (String, String) {
        let Some(resource) = self.resources.get(&id) else { return Default::default() };
        let name = resource.config.type_name.clone();
        let library = self
            .types
            .get(&names::fold(&name))
            .map(|resource_type| resource_type.config.dll_name.clone());
        (name, library.unwrap_or_default())
    }

    /// Rewrites a group's `Contains` value in the registry.
    fn write_group_members(&mut self, group: Guid, effects: &mut Effects) {
        let Some(members) = self.groups.get(&group).map(|group| &group.resources) else { return };
        self.write_hive(set_group_members(Batch::at(""), group, members), effects);
    }
}

/// Adds the write of a group's `Contains` value to `batch`.
fn set_group_members(batch: Batch, group: Guid, members: &VecSet<Guid>) -> Batch {
    let list = Value::multi_sz(members.iter().map(ToString::to_string));
    batch.create_key(Object::Group(group).key()).set_value("Contains", list)
}

impl Resource {
    pub(in crate::state) fn new(
        id: Guid,
        group: Guid,
        config: ResourceConfig,
        at: Time,
    ) -> Resource {
        Resource {
            id,
            group,
            config: config.into(),
            spec: None,
            is_storage: false,
            state: ResourceState::Offline,
            generation: 0,
            checkpoint: 0,
            since: at,
            failures: VecDeque::new(),
            restart_at: None,
            declined_since: None,
            offline_retry_at: None,
            retry_at: None,
            failing: None,
            is_restart_requested: false,
            last_cause: None,
            early_failure: None,
            has_embedded_failure: false,
            locked: None,
            cancelled: 0,
            library_errors: VecMap::new(),
            options: None,
            details: None,
            state_sequence: 0,
            counted_state: ResourceState::Offline,
            origin: crate::state::Origin::default(),
            registered_name: None,
        }
    }
}
