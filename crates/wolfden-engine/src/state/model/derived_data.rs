//! Data derived from the registry: each object's typed configuration, what a monitor needs to open
//! a resource, and the name index. It is built when a state is loaded and refreshed when a key
//! changes.

use std::sync::Arc;

use clusreg::SharedMap;
use wolfden_api::call::{MonitorKey, OpenSpec, Timing, TypeSpec};
use wolfden_api::{Guid, Millis, names};

use super::cluster_state::{ClusterState, Group, Resource, ResourceType};
use super::name_index::NameIndex;
use crate::state::policy::characteristics;
use crate::state::properties::typed_config::{
    ClusterConfig, GroupConfig, NodeConfig, ResourceConfig, TypeConfig,
};

/// A poll interval that never ends.
const NEVER: Millis = Millis(u32::MAX as u64);

type Types = SharedMap<String, ResourceType>;

impl ClusterState {
    /// Rebuilds all derived data from the registry. `has_derived_data_of` must cover every field
    /// that is written here.
    pub(in crate::state) fn rebuild_derived_data(&mut self) {
        self.config = ClusterConfig::read(&self.hive).into();
        for node in self.nodes.values_mut() {
            node.config = NodeConfig::read(&self.hive, node.id);
        }
        for resource_type in self.types.values_mut() {
            resource_type.config = TypeConfig::read(&self.hive, &resource_type.config.name);
        }

        self.group_names = NameIndex::default();
        self.resource_names = NameIndex::default();
        for group in self.groups.values_mut() {
            group.config = GroupConfig::read(&self.hive, group.id).into();
            self.group_names.rename(group.id, None, Some(&group.config.name));
        }
        for resource in self.resources.values_mut() {
            resource.config = ResourceConfig::read(&self.hive, resource.id).into();
            resource.inherit_from_type(&self.types);
            self.resource_names.rename(resource.id, None, Some(&resource.config.name));
        }

        self.dependent_groups =
            self.groups.values().filter(|g| !g.config.providers.is_empty()).map(|g| g.id).collect();
        self.volume_groups =
            self.groups.values().filter(|g| g.is_shared_volume()).map(|g| g.id).collect();
        self.single_instance_resources = self
            .resources
            .values()
            .filter(|r| r.has_characteristic(characteristics::SINGLE))
            .map(|r| r.id)
            .collect();
    }

    /// Whether this state has the same objects as `earlier`, and nothing that
    /// `rebuild_derived_data` writes was replaced.
    pub(in crate::state) fn has_derived_data_of(&self, earlier: &ClusterState) -> bool {
        fn all_kept<K: Ord, V>(
            old: &SharedMap<K, V>,
            new: &SharedMap<K, V>,
            is_kept: fn(&V, &V) -> bool,
        ) -> bool {
            old.diff(new)
                .into_iter()
                .all(|pair| matches!(pair, (Some(old), Some(new)) if is_kept(old, new)))
        }

        Arc::ptr_eq(&self.config, &earlier.config)
            && self.types == earlier.types
            && all_kept(&earlier.nodes, &self.nodes, |old, new| {
                old.id == new.id && old.config == new.config
            })
            && all_kept(&earlier.groups, &self.groups, |old, new| {
                old.id == new.id && Arc::ptr_eq(&old.config, &new.config)
            })
            && all_kept(&earlier.resources, &self.resources, |old, new| {
                old.id == new.id
                    && Arc::ptr_eq(&old.config, &new.config)
                    && old.is_storage == new.is_storage
                    && old.spec == new.spec
            })
            && self.group_names == earlier.group_names
            && self.resource_names == earlier.resource_names
            && self.dependent_groups == earlier.dependent_groups
            && self.volume_groups == earlier.volume_groups
            && self.single_instance_resources == earlier.single_instance_resources
    }

    pub(in crate::state) fn reload_group_config(&mut self, id: Guid) {
        let Some(group) = self.groups.get_mut(&id) else { return };
        let config = GroupConfig::read(&self.hive, id);
        self.group_names.rename(id, Some(&group.config.name), Some(&config.name));
        if config.providers.is_empty() {
            self.dependent_groups.remove(&id);
        } else {
            self.dependent_groups.insert(id);
        }

        group.config = config.into();
        if group.is_shared_volume() {
            self.volume_groups.insert(id);
        } else {
            self.volume_groups.remove(&id);
        }
    }

    pub(in crate::state) fn reload_resource_config(&mut self, id: Guid) {
        let Some(resource) = self.resources.get_mut(&id) else { return };
        let config = ResourceConfig::read(&self.hive, id);
        self.resource_names.rename(id, Some(&resource.config.name), Some(&config.name));
        resource.config = config.into();
        resource.inherit_from_type(&self.types);

        if resource.has_characteristic(characteristics::SINGLE) {
            self.single_instance_resources.insert(id);
        } else {
            self.single_instance_resources.remove(&id);
        }
    }

    /// Refreshes what resources inherit, after a type was added, changed or deleted.
    pub(in crate::state) fn on_types_changed(&mut self) {
        for resource in self.resources.values_mut() {
            resource.inherit_from_type(&self.types);
        }
    }

    /// Which monitor process hosts the resource (reference 1.1). The quorum resource, and any
    /// storage that could become it while online, never shares one with user libraries, whatever
    /// its group.
    #[must_use]
    pub fn monitor_of(&self, resource: &Resource) -> MonitorKey {
        self.monitor_in(resource, self.groups.get(&resource.group))
    }

    pub(crate) fn monitor_in(&self, resource: &Resource, group: Option<&Group>) -> MonitorKey {
        let is_resilient = || group.is_some_and(|group| self.resilience_period(group).0 > 0);
        let is_core = resource.is_storage || group.is_some_and(Group::is_core);

        if resource.config.separate_monitor || is_resilient() {
            // A resource that may run without a lease needs its own monitor, which may outlive the
            // lease.
            MonitorKey::Separate(resource.id)
        } else if is_core || self.is_quorum_resource(resource.id) {
            MonitorKey::Core
        } else {
            MonitorKey::Shared
        }
    }

    pub(in crate::state) fn add_group(&mut self, group: Group) {
        self.group_names.rename(group.id, None, Some(&group.config.name));
        if !group.config.providers.is_empty() {
            self.dependent_groups.insert(group.id);
        }
        if group.is_shared_volume() {
            self.volume_groups.insert(group.id);
        }
        self.groups.insert(group.id, group);
    }

    pub(in crate::state) fn remove_group(&mut self, id: Guid) {
        if let Some(group) = self.groups.remove(&id) {
            self.group_names.rename(id, Some(&group.config.name), None);
            self.dependent_groups.remove(&id);
            self.volume_groups.remove(&id);
        }
    }

    pub(in crate::state) fn add_resource(&mut self, mut resource: Resource) {
        resource.inherit_from_type(&self.types);
        self.resource_names.rename(resource.id, None, Some(&resource.config.name));
        if resource.has_characteristic(characteristics::SINGLE) {
            self.single_instance_resources.insert(resource.id);
        }
        self.resources.insert(resource.id, resource);
    }

    pub(in crate::state) fn remove_resource(&mut self, id: Guid) {
        if let Some(resource) = self.resources.remove(&id) {
            self.resource_names.rename(id, Some(&resource.config.name), None);
            self.single_instance_resources.remove(&id);
        }
    }
}

impl Resource {
    /// Derives `is_storage` and the open spec from the resource's type.
    fn inherit_from_type(&mut self, types: &Types) {
        let type_config = types
            .get(&names::fold(&self.config.type_name))
            .map(|resource_type| &resource_type.config);
        self.is_storage = type_config.is_some_and(|resource_type| {
            resource_type.characteristics & characteristics::QUORUM != 0
        });

        let spec = type_config.map(|resource_type| open_spec(&self.config, resource_type));
        // Keep the same `Arc` if nothing changed, so that comparing with an open instance is cheap.
        if self.spec.as_deref() != spec.as_ref() {
            self.spec = spec.map(Arc::new);
        }
    }
}

fn open_spec(config: &ResourceConfig, inherited: &TypeConfig) -> OpenSpec {
    // Health checks are suspended in maintenance mode (reference 05.5).
    let polled = |interval| if config.in_maintenance { NEVER } else { interval };
    let timing = Timing {
        looks_alive: polled(config.looks_alive.unwrap_or(inherited.looks_alive)),
        is_alive: polled(config.is_alive.unwrap_or(inherited.is_alive)),
        pending_timeout: config.pending_timeout.unwrap_or(inherited.pending_timeout),
        deadlock_timeout: config.deadlock_timeout.unwrap_or(inherited.deadlock_timeout),
    };
    let resource_type =
        TypeSpec { name: inherited.name.clone(), dll_name: inherited.dll_name.clone() };
    OpenSpec { name: config.name.clone(), resource_type, timing, flags: 0 }
}
