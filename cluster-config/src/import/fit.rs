//! Adapts imported data to a Wolfden cluster.
//!
//! A real cluster is not always what its documentation says, and a file may have been edited. Whatever
//! [`Document::problems`] would flag is fixed and reported here.

use clusreg::{VecMap, VecSet};
use cluster_api::names::{find, fold, same};
use cluster_api::rpc::Kind;
use cluster_engine::Guid;
use cluster_engine::quorum::Model;
use cluster_engine::state::dependency::{self, Expression};
use cluster_engine::state::limits;

use super::names::free;
use crate::SIMULATED;
use crate::check::expression;
use crate::document::{Document, Group, Plain, Quorum, ResourceType};
use crate::findings::{Findings, Mark, listed};
use crate::setting::Setting;

/// How many nodes a cluster has when nobody says.
const NODES: usize = 2;
/// The property that says whether something is to be online.
const PERSISTENT: &str = "PersistentState";
/// The property that says whether a node has a vote.
const WEIGHT: &str = "NodeWeight";
/// Letters that the name of a cluster can have.
const CLUSTER_NAME_CHARS: usize = 15;

pub(super) fn make_fit(document: &mut Document, findings: &mut Findings) {
    cluster_name(document, findings);
    types_and_rules(document);
    nodes(document, findings);
    types(document, findings);
    for group in &mut document.groups {
        circles(group, findings);
        // A resource without a word of its own is online when its group is.
        let wanted = group.properties.get(PERSISTENT).cloned().unwrap_or(Setting::Number(0));
        group
            .resources
            .iter_mut()
            .for_each(|one| one.properties.retain(|name, value| name != PERSISTENT || *value != wanted));
    }
    groups_that_wait(document, findings);
    quorum(document, findings);
}

/// Types and rules are known by their names alone.
fn types_and_rules(document: &mut Document) {
    let (mut types, mut rules) = (VecSet::new(), VecSet::new());
    document.resource_types.iter_mut().for_each(|one| one.name = free(&one.name, Kind::ResourceType, &mut types));
    document.affinity_rules.iter_mut().for_each(|one| one.name = free(&one.name, Kind::AffinityRule, &mut rules));
    let resources = document.groups.iter_mut().flat_map(|group| &mut group.resources);
    // The same name gives the same one again.
    resources.for_each(|one| one.type_name = free(&one.type_name, Kind::ResourceType, &mut VecSet::new()));
}

fn cluster_name(document: &mut Document, findings: &mut Findings) {
    let Some(name) = &document.cluster.name else { return };
    let is_good = |sign: &char| sign.is_ascii_alphanumeric() || matches!(sign, '-' | '_');
    let fit: String = name.chars().filter(is_good).take(CLUSTER_NAME_CHARS).collect();
    if fit != *name {
        findings.add(Mark::Renamed, format!("the cluster '{name}'"), format!("it is '{fit}' here"));
        document.cluster.name = Some(fit).filter(|name| !name.is_empty());
    }
}

fn nodes(document: &mut Document, findings: &mut Findings) {
    if document.nodes.is_empty() {
        guess_nodes(document, findings);
    }
    let most = limits::NODES;
    if document.nodes.len() > most {
        findings.add(Mark::LeftOut, "nodes", format!("a cluster has {most} at most"));
        document.nodes.truncate(most);
    }
    // Files that name a part of the nodes can name those without a vote alone.
    let is_zero = |name: &str, value: &Setting| same(name, WEIGHT) && *value == Setting::Number(0);
    if document.nodes.iter().all(|node| node.properties.iter().any(|(name, value)| is_zero(name, value))) {
        let names: Vec<String> = document.nodes.iter().map(|node| node.name.clone()).collect();
        findings.add(Mark::LeftOut, format!("NodeWeight 0 of {}", listed(&names)), "no node would have a vote");
        document.nodes.iter_mut().for_each(|node| node.properties.retain(|name, _| !same(name, WEIGHT)));
    }
}

/// A cluster without nodes has those that its lists of owners name, or two.
fn guess_nodes(document: &mut Document, findings: &mut Findings) {
    let preferred = document.groups.iter().flat_map(|group| group.preferred_owners.iter().flatten());
    let possible = document.resources().flat_map(|(_, resource)| resource.possible_owners.iter().flatten());
    let mut names: Vec<String> = Vec::new();
    for name in preferred.chain(possible) {
        if !names.iter().any(|known| same(known, name)) {
            names.push(name.clone());
        }
    }
    if names.is_empty() {
        names = (1..=NODES).map(|number| format!("n{number}")).collect();
    }
    findings.add(Mark::Guessed, "the nodes", format!("{}: the files do not say which there are", listed(&names)));
    document.nodes = names.into_iter().map(|name| Plain { name, ..Plain::default() }).collect();
}

/// Types that some resource has stay, with a library that stands for any.
fn types(document: &mut Document, findings: &mut Findings) {
    let mut used: VecMap<String, (String, usize)> = VecMap::new();
    for (_, resource) in document.resources() {
        used.entry(fold(&resource.type_name)).or_insert_with(|| (resource.type_name.clone(), 0)).1 += 1;
    }
    let known = std::mem::take(&mut document.resource_types);
    let unused = known.iter().filter(|one| !used.contains_key(&fold(&one.name))).count();
    if unused > 0 {
        findings.add(Mark::LeftOut, format!("{unused} resource types"), "no resource uses them");
    }
    for (name, count) in used.into_values() {
        let here = find(known.iter(), &name, |one| &one.name);
        let library = here.map(|one| one.library.clone()).filter(|library| !library.is_empty());
        let mut new = here.cloned().unwrap_or_else(|| ResourceType { name: name.clone(), ..ResourceType::default() });
        let there = library.map(|library| format!("the real library is {library}"));
        let of_it = if count == 1 { "its resource is".to_owned() } else { format!("its {count} resources are") };
        let mut why = format!("{of_it} simulated where a cluster does not have this type");
        let mut about = "Simulated".to_owned();
        if let Some(there) = there {
            about.push_str(&format!("; {there}"));
            why.push_str(&format!("; {there}"));
        }
        findings.add(Mark::Simulated, format!("resource type '{name}'"), why);
        new.library = SIMULATED.to_owned();
        new.properties.insert("Description".to_owned(), Setting::Text(about));
        document.resource_types.push(new);
    }
}

/// Resources that depend on themselves through others: the dependency that closes the circle goes.
fn circles(group: &mut Group, findings: &mut Findings) {
    let mut all: VecMap<Guid, Expression> = VecMap::new();
    let names: Vec<String> = group.resources.iter().map(|one| one.name.clone()).collect();
    let name = |id: Guid| usize::try_from(id.0).ok().and_then(|at| names.get(at)).cloned();
    for (number, at) in (0_u128..).zip(0..group.resources.len()) {
        let Some(text) = group.resources[at].depends_on.clone() else { continue };
        let Ok(mut fit) = expression(group, &text) else {
            group.resources[at].depends_on = None;
            findings.add(
                Mark::LeftOut,
                format!("what '{}' depends on", names[at]),
                format!("'{text}' is not a valid expression"),
            );
            continue;
        };
        for provider in fit.clone().providers() {
            // It has to be another one of the group, and is tried alone: another provider may be the one that closes a circle.
            let alone = Expression::default().with(provider);
            let why = match name(provider) {
                None => "that is in another group",
                Some(_) if dependency::check_shape(Guid(number), &alone, &all).is_err() => {
                    "that would be a circular dependency"
                }
                Some(_) => continue,
            };
            let shown = name(provider).unwrap_or_else(|| "another resource".to_owned());
            findings.add(Mark::LeftOut, format!("that '{}' depends on '{shown}'", names[at]), why);
            fit = fit.without(provider);
        }
        let text = fit.display(|id| name(id).unwrap_or_default());
        group.resources[at].depends_on = Some(text).filter(|text| !text.is_empty());
        all.insert(Guid(number), fit);
    }
}

/// The same for groups that wait for groups. A set waits as each of its groups does.
fn groups_that_wait(document: &mut Document, findings: &mut Findings) {
    let mut edges: VecMap<String, VecSet<String>> = VecMap::new();
    // What a set waits for, each of its groups waits for.
    let waiting = |set: &str| format!("{}\0", fold(set));
    for set in &document.group_sets {
        let groups: VecSet<String> = set.groups.iter().flatten().map(|name| fold(name)).collect();
        for group in &groups {
            edges.entry(group.clone()).or_default().insert(waiting(&set.name));
        }
        edges.entry(fold(&set.name)).or_default().extend(groups);
    }
    let reaches = |edges: &VecMap<String, VecSet<String>>, from: &str, to: &str| {
        let (mut seen, mut open) = (VecSet::new(), vec![from.to_owned()]);
        while let Some(name) = open.pop() {
            if name == to {
                return true;
            }
            if seen.insert(name.clone()) {
                open.extend(edges.get(&name).into_iter().flatten().cloned());
            }
        }
        false
    };
    let sets = document.group_sets.iter_mut().map(|one| (waiting(&one.name), &one.name, &mut one.depends_on));
    let groups = document.groups.iter_mut().map(|one| (fold(&one.name), &one.name, &mut one.depends_on));
    for (dependent, name, providers) in sets.chain(groups) {
        let Some(list) = providers else { continue };
        list.retain(|provider| {
            let closes = reaches(&edges, &fold(provider), &dependent);
            if closes {
                findings.add(
                    Mark::LeftOut,
                    format!("that '{name}' waits for '{provider}'"),
                    "that would be a circular dependency",
                );
            } else {
                edges.entry(dependent.clone()).or_default().insert(fold(provider));
            }
            !closes
        });
        if list.is_empty() {
            *providers = None;
        }
    }
}

/// The witness has to run anywhere, and nothing can depend on it.
fn quorum(document: &mut Document, findings: &mut Findings) {
    let Some(name) = document.quorum.as_ref().and_then(|quorum| quorum.witness.clone()) else { return };
    let reference = format!("[{name}]");
    let is_needed =
        document.resources().any(|(_, one)| one.depends_on.as_ref().is_some_and(|text| text.contains(&reference)));
    if is_needed {
        findings.add(
            Mark::LeftOut,
            format!("the witness '{name}'"),
            "other resources depend on it; quorum is node majority",
        );
        document.quorum = Some(Quorum { model: Model::NodeMajority.name().to_owned(), witness: None });
        return;
    }
    for group in &mut document.groups {
        for resource in group.resources.iter_mut().filter(|one| one.name == name) {
            resource.possible_owners = None;
            resource.parameters.retain(|known, _| !same(known, "MaintenanceMode"));
        }
    }
}
