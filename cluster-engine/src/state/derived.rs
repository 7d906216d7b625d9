//! Data derived from the registry: each object's typed configuration, what a monitor needs to open a resource, and the
//! name index. It is built when a state is loaded and refreshed when a key changes.

use std::sync::Arc;

use clusreg::SharedMap;

use super::characteristics;
use super::config::{ClusterConfig, GroupConfig, NodeConfig, ResourceConfig, TypeConfig};
use super::names::Names;
use super::objects::{ClusterState, Group, Resource, ResourceType};
use crate::call::{MonitorKey, OpenSpec, Timing, TypeSpec};
use crate::{Guid, Millis};

/// A poll interval that never ends.
const NEVER: Millis = Millis(u32::MAX as u64);

type Types = SharedMap<String, ResourceType>;

impl ClusterState {
    /// Reads all of it.
    pub(super) fn read_configuration(&mut self) {
        self.config = ClusterConfig::read(&self.hive).into();
        for node in self.nodes.values_mut() {
            node.config = NodeConfig::read(&self.hive, node.id);
        }
        for known in self.types.values_mut() {
            known.config = TypeConfig::read(&self.hive, &known.config.name);
        }
        (self.group_names, self.resource_names) = (Names::default(), Names::default());
        for group in self.groups.values_mut() {
            group.config = GroupConfig::read(&self.hive, group.id).into();
            self.group_names.change(group.id, None, Some(&group.config.name));
        }
        for resource in self.resources.values_mut() {
            resource.config = ResourceConfig::read(&self.hive, resource.id).into();
            resource.inherit(&self.types);
            self.resource_names.change(resource.id, None, Some(&resource.config.name));
        }
        self.dependents = self.groups.values().filter(|g| !g.config.providers.is_empty()).map(|g| g.id).collect();
        self.singles =
            self.resources.values().filter(|r| r.is_said_to(characteristics::SINGLE)).map(|r| r.id).collect();
    }

    pub(super) fn read_group(&mut self, id: Guid) {
        let Some(group) = self.groups.get_mut(&id) else { return };
        let config = GroupConfig::read(&self.hive, id);
        self.group_names.change(id, Some(&group.config.name), Some(&config.name));
        match config.providers.is_empty() {
            true => self.dependents.remove(&id),
            false => self.dependents.insert(id),
        };
        group.config = config.into();
    }

    pub(super) fn read_resource(&mut self, id: Guid) {
        let Some(resource) = self.resources.get_mut(&id) else { return };
        let config = ResourceConfig::read(&self.hive, id);
        self.resource_names.change(id, Some(&resource.config.name), Some(&config.name));
        resource.config = config.into();
        resource.inherit(&self.types);
        match resource.is_said_to(characteristics::SINGLE) {
            true => self.singles.insert(id),
            false => self.singles.remove(&id),
        };
    }

    /// A type is new, different, or gone.
    pub(super) fn types_changed(&mut self) {
        for resource in self.resources.values_mut() {
            resource.inherit(&self.types);
        }
    }

    /// Which monitor process hosts the resource (reference 1.1). The quorum resource, and any storage that could become
    /// it while online, never shares one with user libraries, whatever its group.
    #[must_use]
    pub fn monitor_of(&self, resource: &Resource) -> MonitorKey {
        self.monitor_in(resource, self.groups.get(&resource.group))
    }

    pub(crate) fn monitor_in(&self, resource: &Resource, group: Option<&Group>) -> MonitorKey {
        let goes_on = || group.is_some_and(|group| self.resilience(group).0 > 0);
        let is_core = resource.is_storage || group.is_some_and(Group::is_core);
        match () {
            // What may go on without a lease has a monitor that may do so too.
            () if resource.config.separate_monitor || goes_on() => MonitorKey::Separate(resource.id),
            () if is_core || self.is_quorum_resource(resource.id) => MonitorKey::Core,
            () => MonitorKey::Shared,
        }
    }

    pub(super) fn add_group(&mut self, group: Group) {
        self.group_names.change(group.id, None, Some(&group.config.name));
        if !group.config.providers.is_empty() {
            self.dependents.insert(group.id);
        }
        self.groups.insert(group.id, group);
    }

    pub(super) fn remove_group(&mut self, id: Guid) {
        if let Some(group) = self.groups.remove(&id) {
            self.group_names.change(id, Some(&group.config.name), None);
            self.dependents.remove(&id);
        }
    }

    pub(super) fn add_resource(&mut self, mut resource: Resource) {
        resource.inherit(&self.types);
        self.resource_names.change(resource.id, None, Some(&resource.config.name));
        if resource.is_said_to(characteristics::SINGLE) {
            self.singles.insert(resource.id);
        }
        self.resources.insert(resource.id, resource);
    }

    pub(super) fn remove_resource(&mut self, id: Guid) {
        if let Some(resource) = self.resources.remove(&id) {
            self.resource_names.change(id, Some(&resource.config.name), None);
            self.singles.remove(&id);
        }
    }
}

impl Resource {
    /// What follows from its type.
    fn inherit(&mut self, types: &Types) {
        let of_type = types.get(&cluster_api::names::fold(&self.config.type_name)).map(|known| &known.config);
        self.is_storage = of_type.is_some_and(|known| known.characteristics & characteristics::QUORUM != 0);
        let spec = of_type.map(|known| spec(&self.config, known));
        // Whoever has opened it by the old one sees at once that nothing is different.
        if self.spec.as_deref() != spec.as_ref() {
            self.spec = spec.map(Arc::new);
        }
    }
}

fn spec(own: &ResourceConfig, inherited: &TypeConfig) -> OpenSpec {
    // In maintenance mode nobody asks (reference 05.5).
    let polled = |interval| if own.in_maintenance { NEVER } else { interval };
    let timing = Timing {
        looks_alive: polled(own.looks_alive.unwrap_or(inherited.looks_alive)),
        is_alive: polled(own.is_alive.unwrap_or(inherited.is_alive)),
        pending_timeout: own.pending_timeout.unwrap_or(inherited.pending_timeout),
        deadlock_timeout: own.deadlock_timeout.unwrap_or(inherited.deadlock_timeout),
    };
    let resource_type = TypeSpec { name: inherited.name.clone(), dll_name: inherited.dll_name.clone() };
    OpenSpec { name: own.name.clone(), resource_type, timing }
}
