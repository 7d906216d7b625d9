//! Makes an import safe to start as a lab.
//!
//! An import declares the library of every type as `simulated.dll`, but a lab has the built-in
//! types and would run them. Their resources get stand-in types instead, as they do when they are
//! imported into a running cluster. The cluster's own name, its addresses, its witness and its disks
//! are real, because a lab can provide them.

use wolfden_api::built_in_types::{self, Class, STAND_IN_SUFFIX};
use wolfden_api::names::{fold, same};
use wolfden_config::{Document, Group, Resource, ResourceType, SIMULATED};

use super::hostable_resources::hostable_resources;

/// Replaces the imported resources of built-in types that cannot run on this computer with
/// simulated ones. Changes nothing in a document that is not an import.
pub fn use_stand_ins(document: &mut Document) {
    let is_imported = |item: &mut ResourceType| {
        same(&item.library, SIMULATED) && built_in_types::find(&item.name).is_some()
    };
    let imported: Vec<ResourceType> = document.resource_types.extract_if(.., is_imported).collect();

    let mut stand_ins: Vec<ResourceType> = Vec::new();
    for group in &mut document.groups {
        let hostable = hostable_resources(group);
        let is_core = group.is_cluster_group();
        let with_address = names_with_address(group);
        for resource in &mut group.resources {
            let Some(declared) = imported.iter().find(|item| same(&item.name, &resource.type_name))
            else {
                continue;
            };
            let class = resource.class();
            let is_cluster_name = is_core
                && (is_usable_address(resource)
                    || class == Class::DistributedName
                    || with_address.contains(&resource.name));
            if is_cluster_name
                || class.witness().is_some()
                || hostable.contains(&fold(&resource.name))
            {
                adapt_parameters(resource);
                continue;
            }

            resource.type_name = format!("{}{STAND_IN_SUFFIX}", declared.name);
            if !stand_ins.iter().any(|item| item.name == resource.type_name) {
                let name = resource.type_name.clone();
                stand_ins.push(ResourceType { name, display_name: None, ..declared.clone() });
            }
        }
    }
    document.resource_types.extend(stand_ins);
    document.sort();
}

/// A lab leases an IPv4 address to a resource that has none.
fn is_usable_address(resource: &Resource) -> bool {
    same(&resource.type_name, built_in_types::IP_ADDRESS)
        || (same(&resource.type_name, built_in_types::IPV6_ADDRESS)
            && resource.text("Address").is_some())
}

/// The network names of the core group that depend on an address. The files may not show one.
fn names_with_address(group: &Group) -> Vec<String> {
    let names = group
        .resources
        .iter()
        .filter(|item| group.is_cluster_group() && item.class() == Class::Name);
    let served = names.filter(|name| group.providers_of(name).into_iter().any(is_usable_address));
    served.map(|name| name.name.clone()).collect()
}

/// Removes the private properties that only Windows has, and those that name the real disk.
fn adapt_parameters(resource: &mut Resource) {
    let Some(table) = built_in_types::PropertyTable::of(&resource.type_name) else { return };
    let names_real_disk = |name: &str| {
        ["Signature", "DiskSignature", "DiskIdGuid", "DiskIdType"].iter().any(|id| same(id, name))
    };
    resource.parameters.retain(|name, _| table.check_name(name).is_ok() && !names_real_disk(name));
}
