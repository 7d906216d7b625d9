//! The defaults of a new cluster, and of the objects that a document adds to an existing one.
//! Completing a document a second time changes nothing.

use std::collections::BTreeSet;

use wolfden_api::Witness;
use wolfden_api::built_in_types::{self, Class};
use wolfden_api::names::{fold, same};
use wolfden_api::object::Object;
use wolfden_engine::quorum::Model;
use wolfden_engine::state::properties::Timing;
use wolfden_engine::state::properties::common::group::PERSISTENT_STATE;
use wolfden_engine::state::rules::computer_name;
use wolfden_engine::state::{ClusterState, FIRST_NETWORK};

use crate::document::{Document, Group, Network, Resource, setting};
use crate::plan::create::matching_group;
use crate::setting::Setting;
use crate::{CORE_GROUP_NAMES, CORE_GROUP_TYPES, DEFAULT_CLUSTER_NAME};

/// The cluster's own address and mask, unless its subnets were chosen.
const LOOPBACK_ADDRESS: (&str, &str) = ("127.77.0.1", "255.0.0.0");
/// The host number of the cluster's own address in a chosen subnet.
const CLUSTER_HOST: u32 = 100;
/// With lab timing, the interval at which a provided disk witness is defended. A challenger waits a
/// little more than twice as long.
const LAB_DISK_INTERVAL_MS: u64 = 150;
/// With lab timing, how long a node waits before it tries to lock a provided file share witness.
const LAB_SHARE_DELAY_MS: u64 = 350;
/// The `SharePath` of a file share witness that has none.
const WITNESS_SHARE: &str = "witness-share";
/// The longest `DiskPath` that is derived from a name, in bytes. File names are derived from it.
const MAX_DISK_PATH_BYTES: usize = 64;

impl Document {
    /// Gives the objects that `cluster` lacks the defaults that they would have in a new cluster. An
    /// existing disk or witness is named as the cluster has it.
    pub fn complete_for(&mut self, cluster: &ClusterState) {
        complete_objects(self, Some(cluster));
    }

    /// A cluster keeps its witness in its own group. Returns the name of the group that had it instead.
    pub fn move_witness_to_core_group(&mut self) -> Option<String> {
        let name = self.quorum.as_ref()?.witness.clone()?;
        let core = self.groups.iter().position(is_cluster_group)?;
        let (former, witness) = self.groups.iter_mut().find_map(|group| {
            let index = group.resources.iter().position(|item| same(&item.name, &name))?;
            (!is_cluster_group(group)).then(|| (group.name.clone(), group.resources.remove(index)))
        })?;
        self.groups[core].resources.push(witness);
        Some(former)
    }
}

/// Completes the document of a new cluster.
pub(crate) fn complete(document: &mut Document) {
    if document.networks.is_empty() {
        document.networks.push(Network { name: FIRST_NETWORK.to_owned(), ..Network::default() });
    }
    let states_subnets = document.states_client_subnets();
    let cluster = &mut document.cluster;
    cluster.name.get_or_insert_with(|| DEFAULT_CLUSTER_NAME.to_owned());
    cluster.windows.get_or_insert_default();
    cluster.timing.get_or_insert(Timing::Real);
    cluster.strict_subnets.get_or_insert(states_subnets);

    number_nodes(document);
    let is_core_complete = document.is_export();
    add_core_groups(document);
    document.move_witness_to_core_group();
    if !is_core_complete {
        add_cluster_name(document);
    }
    complete_objects(document, None);
    document.sort();
}

fn complete_objects(document: &mut Document, cluster: Option<&ClusterState>) {
    add_witness(document, cluster);
    add_disk_paths(document, cluster);
    complete_core_resources(document, cluster);

    for group in &mut document.groups {
        let is_new = cluster.is_none_or(|state| matching_group(state, group).is_none());
        if is_new && setting(&group.properties, PERSISTENT_STATE).is_none() {
            group.properties.insert(PERSISTENT_STATE.to_owned(), Setting::Number(1));
        }
    }
}

fn number_nodes(document: &mut Document) {
    let mut taken: BTreeSet<u32> = document.nodes.iter().filter_map(|node| node.id).collect();
    let mut previous = 0;
    for node in &mut document.nodes {
        let next_free = (previous..u32::MAX).skip(1).find(|id| !taken.contains(id));
        previous = *node.id.get_or_insert(next_free.unwrap_or(u32::MAX));
        taken.insert(previous);
    }
    document.nodes.sort_by_key(|node| node.id);
}

/// Adds the core groups, or recognises them by their names.
fn add_core_groups(document: &mut Document) {
    for (group_type, name) in CORE_GROUP_TYPES.into_iter().zip(CORE_GROUP_NAMES) {
        let groups = &mut document.groups;
        if groups.iter().any(|group| group.group_type == Some(group_type)) {
            continue;
        }
        match groups.iter_mut().find(|group| same(&group.name, name)) {
            Some(group) => group.group_type = Some(group_type),
            None => groups.push(Group {
                name: name.to_owned(),
                group_type: Some(group_type),
                ..Group::default()
            }),
        }
    }
}

/// Gives the core group a network name that needs one of the group's addresses.
fn add_cluster_name(document: &mut Document) {
    let has_clients = document.networks.iter().any(Network::is_open_to_clients);
    if !has_clients || core_resources(document).iter().any(|item| item.class().is_name()) {
        return;
    }
    if !core_resources(document).iter().any(|resource| resource.class() == Class::Address) {
        for (index, (address, mask)) in cluster_addresses(document).into_iter().enumerate() {
            // This is how Windows names them.
            let suffix = if index == 0 { String::new() } else { format!(" {address}") };
            let name = format!("Cluster IP Address{suffix}");
            let parameters =
                [("Address", Setting::Text(address)), ("SubnetMask", Setting::Text(mask))];
            add_core_resource(document, &name, built_in_types::IP_ADDRESS, parameters);
        }
    }

    let addresses = core_resources(document).iter().filter(|item| item.class() == Class::Address);
    let providers: Vec<String> = addresses.map(|item| format!("[{}]", item.name)).collect();
    let name = computer_name(document.cluster.name.as_deref().unwrap_or_default());
    let parameters = ["Name", "DnsName"].map(|property| (property, Setting::Text(name.clone())));
    add_core_resource(document, "Cluster Name", built_in_types::NETWORK_NAME, parameters)
        .depends_on = Some(providers.join(" or ")).filter(|text| !text.is_empty());
}

/// Addresses and masks for the cluster itself, so that every node can host one of them.
fn cluster_addresses(document: &Document) -> Vec<(String, String)> {
    if document.cluster.strict_subnets != Some(true) {
        let (address, mask) = LOOPBACK_ADDRESS;
        return vec![(address.to_owned(), mask.to_owned())];
    }

    let mut taken = document.stated_addresses();
    let mut unserved: Vec<&str> = document.nodes.iter().map(|node| node.name.as_str()).collect();
    let mut addresses = Vec::new();
    for network in document.networks.iter().filter(|network| network.is_open_to_clients()) {
        let Some(subnet) = network.stated_subnet() else { continue };
        if !unserved.iter().any(|node| network.has_node(node)) {
            continue;
        }
        let Some(address) = subnet.hosts_from(CLUSTER_HOST).find(|host| !taken.contains(host))
        else {
            continue;
        };
        taken.insert(address);
        unserved.retain(|node| !network.has_node(node));
        addresses.push((address.to_string(), subnet.mask()));
    }
    addresses
}

/// Names the witness if the quorum model needs one. This is a suitable resource of the core group, or
/// else the cluster's present witness, or else a new resource.
fn add_witness(document: &mut Document, cluster: Option<&ClusterState>) {
    let Some(quorum) = document.quorum.as_ref().filter(|quorum| quorum.witness.is_none()) else {
        return;
    };
    let Some(kind) = quorum.model.parse().ok().and_then(Model::witness) else { return };

    let is_disk = kind == Witness::Disk;
    let is_suitable = |resource: &&Resource| {
        if is_disk { resource.class() == Class::Disk } else { resource.class().is_witness_only() }
    };
    let declared: Vec<&String> =
        core_resources(document).iter().filter(is_suitable).map(|item| &item.name).collect();
    let present = cluster
        .filter(|state| state.quorum.model.witness() == Some(kind))
        .and_then(ClusterState::chosen_quorum_resource)
        .map(|witness| &witness.config.name)
        .filter(|name| declared.is_empty() || declared.iter().any(|other| same(other, name)));

    let name = match present.or(declared.first().copied()) {
        Some(name) => name.clone(),
        None => add_new_witness(document, is_disk, cluster),
    };
    if let Some(quorum) = &mut document.quorum {
        quorum.witness = Some(name);
    }
}

/// Returns its name.
fn add_new_witness(
    document: &mut Document,
    is_disk: bool,
    cluster: Option<&ClusterState>,
) -> String {
    let (name, type_name, path, interval) = if is_disk {
        let interval = ("ArbitrationIntervalMs", Setting::Number(LAB_DISK_INTERVAL_MS));
        ("Disk Witness", built_in_types::PHYSICAL_DISK, None, interval)
    } else {
        let path = ("SharePath", Setting::Text(WITNESS_SHARE.to_owned()));
        let delay = ("ArbitrationDelayMs", Setting::Number(LAB_SHARE_DELAY_MS));
        ("File Share Witness", built_in_types::FILE_SHARE_WITNESS, Some(path), delay)
    };
    let timing = document.cluster.timing.or(cluster.map(|state| state.config.timing()));
    let interval = (timing == Some(Timing::Lab)).then_some(interval);
    // A former witness is used again as it is.
    let is_new = cluster.is_none_or(|state| state.find_resource(name).is_none());
    let parameters = path.into_iter().chain(interval).filter(|_| is_new);

    if !document.groups.iter().any(is_cluster_group) {
        let groups = cluster.into_iter().flat_map(|state| state.groups.values());
        let mut names = groups.filter(|group| group.is_core()).map(|group| &group.config.name);
        document.groups.push(Group {
            name: names.next().map_or(CORE_GROUP_NAMES[0], String::as_str).to_owned(),
            group_type: Some(CORE_GROUP_TYPES[0]),
            ..Group::default()
        });
    }
    add_core_resource(document, name, type_name, parameters).name.clone()
}

/// Gives each new disk resource that names no disk a new one. An existing resource keeps its disk.
fn add_disk_paths(document: &mut Document, cluster: Option<&ClusterState>) {
    let stored_path = |id| cluster?.hive.sz(&Object::Resource(id).parameters_key(), "DiskPath");
    let paths = document.resources().filter_map(|(_, resource)| resource.text("DiskPath"));
    let mut taken: BTreeSet<String> = paths.map(fold).collect();
    let resources = cluster.into_iter().flat_map(|state| state.resources.values());
    let disks = resources.filter(|resource| resource.config.class == Class::Disk);
    taken.extend(disks.filter_map(|disk| stored_path(disk.id)).map(|path| fold(&path)));

    let resources = document.groups.iter_mut().flat_map(|group| &mut group.resources);
    for disk in resources.filter(|resource| resource.lacks_disk()) {
        let path = match cluster.and_then(|state| state.find_resource(&disk.name)) {
            Some(existing) => stored_path(existing.id),
            None => Some(new_disk_path(&disk.name, &mut taken)),
        };
        if let Some(path) = path {
            disk.set_parameter("DiskPath", Setting::Text(path));
        }
    }
}

/// Gives a listed file share witness a share, and the core group's first network name the cluster's
/// name, unless they have one. An existing resource keeps what it has.
fn complete_core_resources(document: &mut Document, cluster: Option<&ClusterState>) {
    let cluster_name = cluster.map(|state| &state.config.name).or(document.cluster.name.as_ref());
    let cluster_name = computer_name(cluster_name.map_or(DEFAULT_CLUSTER_NAME, String::as_str));
    let complete = |resource: &mut Resource, properties: &[&str], default: &str| {
        if properties.iter().any(|name| setting(&resource.parameters, name).is_some()) {
            return;
        }
        let existing =
            cluster.and_then(|state| Some((state, state.find_resource(&resource.name)?.id)));
        for name in properties {
            let value = match existing {
                Some((state, id)) => state.hive.sz(&Object::Resource(id).parameters_key(), name),
                None => Some(default.to_owned()),
            };
            resource.parameters.extend(value.map(|text| ((*name).to_owned(), Setting::Text(text))));
        }
    };

    for group in &mut document.groups {
        let is_core = is_cluster_group(group);
        let mut names = group.resources.iter_mut().filter(|item| {
            item.class().is_name() && built_in_types::find(&item.type_name).is_some()
        });
        if is_core && let Some(name) = names.next() {
            complete(name, &["Name", "DnsName"], &cluster_name);
        }
        for witness in group
            .resources
            .iter_mut()
            .filter(|item| same(&item.type_name, built_in_types::FILE_SHARE_WITNESS))
        {
            complete(witness, &["SharePath"], WITNESS_SHARE);
        }
    }
}

/// A path such as `cluster-disk-1`, which is added to those that are `taken`.
fn new_disk_path(name: &str, taken: &mut BTreeSet<String>) -> String {
    let mut stem = name.to_lowercase().replace(|ch: char| !ch.is_alphanumeric(), "-");
    while stem.len() > MAX_DISK_PATH_BYTES {
        stem.pop();
    }
    let mut path = stem.clone();
    let mut number = 1;
    while !taken.insert(fold(&path)) {
        number += 1;
        path = format!("{stem}-{number}");
    }
    path
}

/// A file that is applied may name the cluster's own group without stating its type.
fn is_cluster_group(group: &Group) -> bool {
    group.is_cluster_group()
        || (group.group_type.is_none() && same(&group.name, CORE_GROUP_NAMES[0]))
}

fn core_resources(document: &Document) -> &[Resource] {
    let group = document.groups.iter().find(|group| is_cluster_group(group));
    group.map_or(&[], |group| &group.resources)
}

/// Adds a resource to the core group. A number is appended to a name that is taken.
fn add_core_resource<'a>(
    document: &'a mut Document,
    name: &str,
    type_name: &str,
    parameters: impl IntoIterator<Item = (&'static str, Setting)>,
) -> &'a mut Resource {
    let mut unique_name = name.to_owned();
    let mut number = 1;
    while document.resources().any(|(_, other)| same(&other.name, &unique_name)) {
        number += 1;
        unique_name = format!("{name} ({number})");
    }

    let group = document.groups.iter_mut().find(|group| is_cluster_group(group));
    let resources = &mut group.expect("the core groups were added").resources;
    resources.push(Resource {
        name: unique_name,
        type_name: type_name.to_owned(),
        parameters: parameters.into_iter().map(|(name, value)| (name.to_owned(), value)).collect(),
        ..Resource::default()
    });
    resources.last_mut().expect("it was just added")
}
