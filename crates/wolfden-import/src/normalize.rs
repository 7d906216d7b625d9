//! Adapts imported data to a Wolfden cluster.
//!
//! A real cluster is not always what its documentation says, and a file may have been edited.
//! Whatever [`Document::problems`] would flag is fixed and reported here.

use std::collections::{BTreeMap, BTreeSet};

use clusreg::VecMap;
use wolfden_api::Guid;
use wolfden_api::built_in_types::PropertyTable;
use wolfden_api::names::{find, fold, same};
use wolfden_api::rpc::Kind;
use wolfden_config::{
    CORE_GROUP_NAMES, CORE_GROUP_TYPES, Document, Findings, Group, Node, ProviderNames, Quorum,
    Resource, ResourceType, SIMULATED, Setting, Treatment, derive_id, join_names,
};
use wolfden_engine::quorum::Model;
use wolfden_engine::state::limits;
use wolfden_engine::state::model::dependency::{self, Expression};
use wolfden_engine::state::properties::Timing;
use wolfden_engine::state::properties::common::groupset::IS_GLOBAL;
use wolfden_engine::state::rules::{Feature, GroupGraph, computer_name};

use super::sanitize_names::unique_name;

/// The number of nodes if the input names none.
const DEFAULT_NODE_COUNT: usize = 2;
/// The property that says whether an object should be online.
const PERSISTENT_STATE: &str = "PersistentState";
/// The property that says whether a node has a vote.
const NODE_WEIGHT: &str = "NodeWeight";

pub(super) fn normalize(document: &mut Document, findings: &mut Findings) {
    sanitize_cluster_name(document, findings);
    sanitize_type_and_rule_names(document);
    normalize_nodes(document, findings);
    remove_later_features(document, findings);
    normalize_types(document, findings);
    remove_invalid_parameters(document, findings);

    for group in &mut document.groups {
        break_resource_cycles(group, findings);
        // The core groups of a new cluster are online.
        if group.is_core() {
            group.properties.entry(PERSISTENT_STATE.to_owned()).or_insert(Setting::Number(1));
        }
    }

    break_group_cycles(document, findings);
    normalize_quorum(document, findings);
    super::networks::normalize(document, findings);

    let windows = *document.cluster.windows.get_or_insert_default();
    document.cluster.state_timing(Timing::Real, windows);
    document.shorten();
}

/// Leaves out what the cluster's version of Windows Server would refuse.
fn remove_later_features(document: &mut Document, findings: &mut Findings) {
    let version = document.cluster.windows.unwrap_or_default();
    let reason = format!("{version} lacks this feature; choose a later version with --windows");

    for group in &mut document.groups {
        let is_too_new =
            |item: &mut Resource| version < Feature::Resources(&item.type_name).since();
        for resource in group.resources.extract_if(.., is_too_new) {
            findings.add(Treatment::LeftOut, format!("resource '{}'", resource.name), &reason);
        }
    }
    if version < Feature::AffinityRules.since() {
        let rules: Vec<String> = document.affinity_rules.drain(..).map(|rule| rule.name).collect();
        findings.add_for_all(Treatment::LeftOut, "the affinity rules", &rules, &reason);
    }

    if version < Feature::GroupSets.since() {
        let sets: Vec<String> = document.group_sets.drain(..).map(|set| set.name).collect();
        findings.add_for_all(Treatment::LeftOut, "the group sets", &sets, &reason);
    }
    if version < Feature::GroupDependencies.since() {
        for group in &mut document.groups {
            if group.depends_on.take().is_some() {
                let subject = format!("the dependencies of group '{}'", group.name);
                findings.add(Treatment::LeftOut, subject, &reason);
            }
        }
    }
}

/// Leaves out the private properties whose values a built-in type would refuse.
fn remove_invalid_parameters(document: &mut Document, findings: &mut Findings) {
    for resource in document.groups.iter_mut().flat_map(|group| &mut group.resources) {
        let Some(table) = PropertyTable::of(&resource.type_name) else { continue };
        resource.parameters.retain(|name, setting| {
            let Ok(value) = setting.to_value(None) else { return true };
            let Err(refusal) = table.check_value(name, &value) else { return true };
            let reason = refusal.message.trim_end_matches('.');
            findings.add(Treatment::LeftOut, format!("resource '{}'", resource.name), reason);
            false
        });
    }
}

/// Sanitizes the names of resource types and affinity rules, which have no ids.
fn sanitize_type_and_rule_names(document: &mut Document) {
    let mut types = BTreeSet::new();
    for item in &mut document.resource_types {
        item.name = unique_name(&item.name, Kind::ResourceType, &mut types);
    }

    let mut rules = BTreeSet::new();
    for item in &mut document.affinity_rules {
        item.name = unique_name(&item.name, Kind::AffinityRule, &mut rules);
    }

    // With an empty set, a type name is sanitized the same way as above.
    for item in document.groups.iter_mut().flat_map(|group| &mut group.resources) {
        item.type_name = unique_name(&item.type_name, Kind::ResourceType, &mut BTreeSet::new());
    }
}

fn sanitize_cluster_name(document: &mut Document, findings: &mut Findings) {
    let Some(name) = &document.cluster.name else { return };
    let sanitized = computer_name(name);
    if sanitized != *name {
        findings.add(
            Treatment::Renamed,
            format!("the cluster '{name}'"),
            format!("now named '{sanitized}'"),
        );
        document.cluster.name = Some(sanitized).filter(|name| !name.is_empty());
    }
}

/// Ensures that the document has at least one node, no more nodes than a cluster allows, and at
/// least one node with a vote.
fn normalize_nodes(document: &mut Document, findings: &mut Findings) {
    if document.nodes.is_empty() {
        guess_nodes(document, findings);
    }

    let max_nodes = limits::NODES;
    if document.nodes.len() > max_nodes {
        findings.add(
            Treatment::LeftOut,
            "nodes",
            format!("a cluster can have at most {max_nodes}"),
        );
        document.nodes.truncate(max_nodes);
        let is_kept = |name: &String| document.nodes.iter().any(|node| node.name == *name);
        for group in &mut document.groups {
            group.owner.take_if(|name| !is_kept(name));
            let possible = group.resources.iter_mut().map(|item| &mut item.possible_owners);
            for owners in possible.chain([&mut group.preferred_owners]).flatten() {
                owners.retain(is_kept);
            }
        }
        document.cluster.properties.retain(|name, value| {
            !wolfden_config::NODE_ID_PROPERTIES.contains(&name.as_str())
                || matches!(value, Setting::Text(node) if is_kept(node))
        });
        for members in document.networks.iter_mut().filter_map(|network| network.nodes.as_mut()) {
            members.retain(|name| document.nodes.iter().any(|node| node.name == *name));
        }
    }

    // Nodes whose ids no cluster could have are numbered in their order.
    let ids: BTreeSet<u32> = document.nodes.iter().filter_map(|node| node.id).collect();
    let is_valid = |id: &u32| (1..=max_nodes).contains(&(*id as usize));
    if ids.len() < document.nodes.len() || !ids.iter().all(is_valid) {
        for node in &mut document.nodes {
            node.id = None;
        }
    }

    // Partial input may list only nodes that have no vote.
    let is_zero =
        |name: &str, value: &Setting| same(name, NODE_WEIGHT) && *value == Setting::Number(0);
    if document
        .nodes
        .iter()
        .all(|node| node.properties.iter().any(|(name, value)| is_zero(name, value)))
    {
        let names: Vec<String> = document.nodes.iter().map(|node| node.name.clone()).collect();
        findings.add(
            Treatment::LeftOut,
            format!("NodeWeight 0 of {}", join_names(&names)),
            "no node would have a vote",
        );
        for node in &mut document.nodes {
            node.properties.retain(|name, _| !same(name, NODE_WEIGHT));
        }
    }
}

/// Fills in missing nodes from the owner lists, or else with [`DEFAULT_NODE_COUNT`] made-up ones.
fn guess_nodes(document: &mut Document, findings: &mut Findings) {
    let preferred =
        document.groups.iter().flat_map(|group| group.preferred_owners.iter().flatten());
    let possible =
        document.resources().flat_map(|(_, resource)| resource.possible_owners.iter().flatten());
    let mut names: Vec<String> = Vec::new();
    for name in preferred.chain(possible) {
        if !names.iter().any(|existing| same(existing, name)) {
            names.push(name.clone());
        }
    }
    if names.is_empty() {
        names = (1..=DEFAULT_NODE_COUNT).map(|number| format!("n{number}")).collect();
    }

    findings.add(
        Treatment::Guessed,
        "the nodes",
        format!("{}: the files do not list the nodes", join_names(&names)),
    );
    document.nodes = names.into_iter().map(|name| Node { name, ..Node::default() }).collect();
}

/// Drops unused resource types, and gives the others the [`SIMULATED`] placeholder library.
fn normalize_types(document: &mut Document, findings: &mut Findings) {
    let mut used: BTreeMap<String, (String, usize)> = BTreeMap::new();
    for (_, resource) in document.resources() {
        let (_, count) = used
            .entry(fold(&resource.type_name))
            .or_insert_with(|| (resource.type_name.clone(), 0));
        *count += 1;
    }

    let declared = std::mem::take(&mut document.resource_types);
    let unused = declared.iter().filter(|item| !used.contains_key(&fold(&item.name))).count();
    if unused > 0 {
        findings.add(
            Treatment::LeftOut,
            format!("{unused} resource types"),
            "no resource uses them",
        );
    }

    for (name, count) in used.into_values() {
        let declaration = find(declared.iter(), &name, |item| &item.name);
        let library =
            declaration.map(|item| item.library.clone()).filter(|library| !library.is_empty());
        let mut resource_type = declaration
            .cloned()
            .unwrap_or_else(|| ResourceType { name: name.clone(), ..ResourceType::default() });

        let library_note = library.map(|library| format!("the real library is {library}"));
        let resources_phrase = if count == 1 {
            "its resource is".to_owned()
        } else {
            format!("its {count} resources are")
        };
        let mut reason =
            format!("{resources_phrase} simulated where a cluster does not have this type");
        let mut description = "Simulated".to_owned();
        if let Some(library_note) = library_note {
            description.push_str(&format!("; {library_note}"));
            reason.push_str(&format!("; {library_note}"));
        }
        findings.add_simulated(&name, reason);

        resource_type.library = SIMULATED.to_owned();
        resource_type.properties.insert("Description".to_owned(), Setting::Text(description));
        document.resource_types.push(resource_type);
    }
}

/// Drops resource dependencies that are invalid, cross groups, or close a cycle.
fn break_resource_cycles(group: &mut Group, findings: &mut Findings) {
    let providers = ProviderNames::of(group);
    let parsed = (0_u128..).zip(&group.resources).filter_map(|(number, item)| {
        Some((Guid(number), providers.parse(item.depends_on.as_ref()?).ok()?))
    });
    let is_acyclic = dependency::first_refused(&Vec::from_iter(parsed)).is_none();

    let mut graph: VecMap<Guid, Expression> = VecMap::new();
    let names: Vec<String> = group.resources.iter().map(|item| item.name.clone()).collect();
    // A resource's index in its group is its id.
    let name = |id: Guid| usize::try_from(id.0).ok().and_then(|index| names.get(index)).cloned();

    for (number, index) in (0_u128..).zip(0..group.resources.len()) {
        let Some(text) = group.resources[index].depends_on.clone() else { continue };
        let Ok(mut valid) = providers.parse(&text) else {
            group.resources[index].depends_on = None;
            findings.add(
                Treatment::LeftOut,
                format!("the dependencies of '{}'", names[index]),
                format!("'{text}' is not a valid expression"),
            );
            continue;
        };

        for provider in valid.clone().providers() {
            // Each provider must be in the group, and is checked alone to find the one that closes
            // a cycle.
            let single = Expression::default().with(provider);
            let reason = match name(provider) {
                None => "the provider is not in its group",
                Some(_)
                    if !is_acyclic
                        && dependency::check_dependency_graph(Guid(number), &single, &graph)
                            .is_err() =>
                {
                    "that would be a circular dependency"
                }
                Some(_) => continue,
            };

            let provider_name = name(provider).unwrap_or_else(|| "another resource".to_owned());
            findings.add(
                Treatment::LeftOut,
                format!("the dependency of '{}' on '{provider_name}'", names[index]),
                reason,
            );
            valid = valid.without(provider);
        }

        let text = valid.display(|id| name(id).unwrap_or_default());
        group.resources[index].depends_on = Some(text).filter(|text| !text.is_empty());
        graph.insert(Guid(number), valid);
    }
}

/// Drops dependencies between groups and group sets that close a cycle.
fn break_group_cycles(document: &mut Document, findings: &mut Findings) {
    // A set can have the name of a group. As a provider, that name means the group.
    let group_names: BTreeSet<String> =
        document.groups.iter().map(|group| fold(&group.name)).collect();
    let set_id = |name: &str| derive_id(Kind::GroupSet, name, 0);
    let id = |name: &str| {
        if group_names.contains(&fold(name)) {
            derive_id(Kind::Group, name, 0)
        } else {
            set_id(name)
        }
    };

    let mut graph = GroupGraph::default();
    for set in &document.group_sets {
        graph
            .members
            .insert(set_id(&set.name), set.groups.iter().flatten().map(|name| id(name)).collect());
        if set.properties.get(IS_GLOBAL) == Some(&Setting::Number(1)) {
            graph.global_sets.push(set_id(&set.name));
        }
    }

    let sets = document
        .group_sets
        .iter_mut()
        .map(|item| (set_id(&item.name), &item.name, &mut item.depends_on));
    let groups =
        document.groups.iter_mut().map(|item| (id(&item.name), &item.name, &mut item.depends_on));
    for (dependent, name, providers) in sets.chain(groups) {
        let Some(list) = providers else { continue };
        list.retain(|provider| {
            graph.providers.entry(dependent).or_default().push(id(provider));
            let closes_cycle = graph.find_cycle().is_some();
            if closes_cycle {
                findings.add(
                    Treatment::LeftOut,
                    format!("the dependency of '{name}' on '{provider}'"),
                    "that would be a circular dependency",
                );
                graph.providers.entry(dependent).or_default().pop();
            }
            !closes_cycle
        });
        if list.is_empty() {
            *providers = None;
        }
    }
}

/// The witness must be able to run on any node and have no dependents; otherwise quorum becomes
/// node majority.
fn normalize_quorum(document: &mut Document, findings: &mut Findings) {
    let Some(name) = document.quorum.as_ref().and_then(|quorum| quorum.witness.clone()) else {
        return;
    };

    let reference = format!("[{name}]");
    let has_dependents = document
        .resources()
        .any(|(_, item)| item.depends_on.as_ref().is_some_and(|text| text.contains(&reference)));
    let is_present = document.resources().any(|(_, item)| item.name == name);
    if has_dependents || !is_present {
        let reason = if is_present { "other resources depend on it" } else { "it was left out" };
        findings.add(
            Treatment::LeftOut,
            format!("the witness '{name}'"),
            format!("{reason}; quorum is node majority"),
        );
        document.quorum =
            Some(Quorum { model: Model::NodeMajority.name().to_owned(), ..Quorum::default() });
        return;
    }

    if !document.groups.iter().any(Group::is_cluster_group) {
        let mut taken = document.groups.iter().map(|group| fold(&group.name)).collect();
        document.groups.push(Group {
            name: unique_name(CORE_GROUP_NAMES[0], Kind::Group, &mut taken),
            group_type: Some(CORE_GROUP_TYPES[0]),
            properties: [(PERSISTENT_STATE.to_owned(), Setting::Number(1))].into(),
            ..Group::default()
        });
    }
    if let Some(former) = document.move_witness_to_core_group() {
        let reason =
            format!("the core group, which always has the witness; the files show '{former}'");
        findings.add(Treatment::Guessed, format!("the group of '{name}'"), reason);
    }

    for group in &mut document.groups {
        for resource in group.resources.iter_mut().filter(|item| item.name == name) {
            let owners = resource.possible_owners.take();
            if owners.is_some_and(|owners| owners.len() < document.nodes.len()) {
                let subject = format!("the possible owners of '{name}'");
                findings.add(
                    Treatment::LeftOut,
                    subject,
                    "a witness must be able to run on every node",
                );
            }
            if resource.depends_on.take().is_some() {
                findings.add(
                    Treatment::LeftOut,
                    format!("the dependencies of '{name}'"),
                    "a witness cannot depend on other resources",
                );
            }
            resource.parameters.retain(|key, _| !same(key, "MaintenanceMode"));
        }
    }
}
