//! Core objects, networks, shared volumes, group sets, affinity rules, and what a resource's type demands.

use std::collections::BTreeSet;

use wolfden_api::built_in_types::{Class, original_name};
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, Refusal, names};

use super::Verdict;
use crate::state::nodes::network::Network;
use crate::state::policy::characteristics::{SINGLE, SINGLE_CLUSTER_INSTANCE};
use crate::state::{ClusterState, Group, RULE_TYPES, Resource};

impl ClusterState {
    /// Refuses `action`, such as "deleted", for the cluster's name and its witness. A deletion can
    /// finish long after its request, so it is checked in advance (MS-CMRP 3.1.4.2.11, 3.1.4.2.44).
    pub(in crate::state) fn check_not_core_resource(&self, id: Guid, action: &str) -> Verdict {
        self.check_not_quorum_resource(id, win32::ERROR_CORE_RESOURCE, action)?;
        if !self.is_core_resource(id) {
            return Ok(());
        }
        let name = self.resource_name(id);
        let text = format!(
            "'{name}' is the cluster's name and cannot be {action}. You can take it offline."
        );
        Err(Refusal::new(win32::ERROR_CORE_RESOURCE, text).with_fact("Resource", name))
    }
}

/// A cluster need not have a name resource, but one that it refers to must be a network name.
pub(super) fn cluster_keeps_its_name_resource(state: &ClusterState) -> Verdict {
    let Some(id) = state.name_resource() else { return Ok(()) };
    let resource = state.resource(id)?;
    state.check_group_not_deleting(resource.group)?;
    if resource.config.class.is_name() {
        return Ok(());
    }
    let name = &resource.config.name;
    let text = format!("'{name}' can be the cluster's name only as a network name resource.");
    Err(Refusal::new(win32::ERROR_CORE_RESOURCE, text).with_fact("Resource", name))
}

/// There is one core group, and one Available Storage.
pub(super) fn core_group_is_unique(state: &ClusterState, group: &Group) -> Verdict {
    if !group.is_core() && !group.is_available_storage() {
        return Ok(());
    }
    let group_type = group.config.group_type;
    let mut others = state.groups.values().filter(|other| other.id != group.id);
    let Some(other) = others.find(|other| other.config.group_type == group_type) else {
        return Ok(());
    };
    let text = format!(
        "Only '{}' can have the group type {group_type}. Choose another type.",
        other.config.name
    );
    Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text))
}

/// MS-CMRP 3.1.1.1.4.
pub(super) fn shared_volume_has_one_disk(state: &ClusterState, group: &Group) -> Verdict {
    if !group.is_shared_volume() {
        return Ok(());
    }
    let is_disk =
        |resource: &Resource| Class::of(original_name(&resource.config.type_name)) == Class::Disk;
    if group.resources.len() <= 1 && state.resources_of(group.id).all(is_disk) {
        return Ok(());
    }
    let text = format!(
        "'{}' is a shared volume, which holds only its disk. Create the resource in a role instead.",
        group.config.name
    );
    Err(Refusal::new(win32::ERROR_CLUSTER_USE_SHARED_VOLUMES_API, text))
}

/// An affinity rule has a known type, or 0 for none. A group is in at most one group set.
pub(super) fn set_is_well_formed(state: &ClusterState, set: &Object) -> Verdict {
    if set.kind() == Kind::AffinityRule
        && let Some(rule_type @ 1..) = state.hive.dword(&set.key(), "RuleType")
        && RULE_TYPES.iter().all(|(_, number)| *number != rule_type)
    {
        let text = "The affinity rule type must be SameFaultDomain (1), SameNode (2), \
                    DifferentFaultDomain (3) or DifferentNode (4).";
        return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text));
    }
    if set.kind() != Kind::GroupSet {
        return Ok(());
    }

    let members: BTreeSet<Guid> = state.groups_in(set).into_iter().collect();
    for (other, other_name) in state.objects(Kind::GroupSet) {
        if other != *set
            && let Some(id) = state.groups_in(&other).iter().find(|id| members.contains(id))
        {
            let name = &state.groups[id].config.name;
            let text = format!("Group '{name}' is already in '{other_name}'.");
            return Err(Refusal::new(win32::ERROR_OBJECT_IN_LIST, text).with_fact("Group", name));
        }
    }
    Ok(())
}

/// MS-CMRP 3.1.4.2.153.
pub(super) fn global_sets_depend_on_global_sets(state: &ClusterState) -> Verdict {
    let is_local_set =
        |provider: &Object| provider.kind() == Kind::GroupSet && !state.is_global(&provider.key());
    for (set, name) in state.objects(Kind::GroupSet) {
        if state.is_global(&set.key()) && state.providers(&set).iter().any(is_local_set) {
            let text = format!("'{name}' is global, so it can depend on global group sets only.");
            return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text));
        }
    }
    Ok(())
}

/// The nodes need a network whose role admits cluster traffic.
pub(super) fn some_network_is_internal(state: &ClusterState) -> Verdict {
    let networks = &state.config.networks;
    if networks.is_empty() || networks.iter().any(|network| network.is_internal()) {
        return Ok(());
    }
    let text = "No network would carry cluster traffic. Give another network Role 1 or 3 first.";
    Err(Refusal::new(win32::ERROR_CLUSTER_LAST_INTERNAL_NETWORK, text))
}

/// Refuses a second resource of a single-instance type (reference 01.8). The characteristics of the
/// type and those reported by its resources both apply.
pub(super) fn type_allows_another_instance(
    state: &ClusterState,
    before: &ClusterState,
    resource: &Resource,
) -> Verdict {
    let type_name = &resource.config.type_name;
    let has_type = |other: &&Resource| names::same(&other.config.type_name, type_name);
    let earlier = before.resources.get(&resource.id).filter(has_type);
    if earlier.is_some_and(|earlier| earlier.group == resource.group) {
        return Ok(());
    }

    let mut flags = state.find_type(type_name)?.config.characteristics;
    for other in
        state.single_instance_resources.iter().map(|id| &state.resources[id]).filter(has_type)
    {
        flags |= other.config.characteristics;
    }
    if flags & SINGLE == 0 {
        return Ok(());
    }

    for other in state.resources.values().filter(has_type).filter(|other| other.id != resource.id) {
        let name = &other.config.name;
        if flags & SINGLE_CLUSTER_INSTANCE != 0 && earlier.is_none() {
            let text = format!(
                "There can be only one resource of type '{type_name}' in the cluster, and '{name}' \
                 already exists."
            );
            return Err(Refusal::new(win32::ERROR_CLUSTER_SINGLETON_RESOURCE, text)
                .with_fact("Resource", name));
        }
        if other.group == resource.group {
            let text = format!(
                "A group can have only one resource of type '{type_name}', and '{name}' already \
                 exists. Choose another group."
            );
            return Err(Refusal::new(win32::ERROR_CLUSTER_GROUP_SINGLETON_RESOURCE, text)
                .with_fact("Resource", name));
        }
    }
    Ok(())
}

/// An address cannot be put on a network that is closed to clients (reference 09).
pub(super) fn address_is_on_a_client_network(
    state: &ClusterState,
    before: &ClusterState,
    resource: &Resource,
) -> Verdict {
    let Some(network) =
        state.network_of_address(resource).filter(|network| !network.is_open_to_clients())
    else {
        return Ok(());
    };
    let was_closed =
        before.config.networks.iter().any(|old| old.id == network.id && !old.is_open_to_clients());
    let old_network =
        before.resources.get(&resource.id).and_then(|old| before.network_of_address(old));
    if !was_closed || old_network.is_some_and(|old| old.id == network.id) {
        return Ok(());
    }

    network.check_open_to_clients()
}

impl Network {
    /// Checks that an address can be put on this network.
    ///
    /// # Errors
    /// `ERROR_CLUSTER_INVALID_NETWORK` if its role does not admit clients.
    pub fn check_open_to_clients(&self) -> Result<(), Refusal> {
        if self.is_open_to_clients() {
            return Ok(());
        }
        let text = format!(
            "Network '{}' has Role {}, which does not allow client access. Choose an address on \
             another network, or set its Role to 3.",
            self.name, self.role
        );
        Err(Refusal::new(win32::ERROR_CLUSTER_INVALID_NETWORK, text)
            .with_fact("Network", &self.name))
    }
}
