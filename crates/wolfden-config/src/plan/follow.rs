//! Makes a cluster follow an edit of its file: what only the previous version stated is undone,
//! unless a command has changed it since.
//!
//! Each version is compared in the form of the cluster that it would create. Spellings therefore do
//! not matter, and what a file implies, such as a witness, is undone like what it states. The result
//! is the new version, with the defaults that return spelled out and with a list of what is
//! *withdrawn*. A plan removes those parts as it would in exact mode, and nothing else.

use serde::{Deserialize, Serialize};
use wolfden_api::built_in_types::{self, Class};
use wolfden_api::names::{fold, same};
use wolfden_api::rpc::Kind;
use wolfden_engine::state::properties::common;

use super::Subject;
use crate::document::{Document, Group, Network, Quorum, Resource, ResourceType, setting};
use crate::{Problem, Setting, Settings, SiteLink, build_cluster, export};

/// A part of an object that a file no longer states.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    /// The object itself.
    Whole,
    /// The names in this variant, in `Parameter` and in `Checkpoint` are folded.
    Property(String),
    Parameter(String),
    /// A key below the private properties, by its path.
    Key(String),
    /// A value in such a key.
    KeyValue(String, String),
    Checkpoint(String),
    /// Of a network.
    Priority,
    /// This and the following parts belong to the lab, and are listed with the cluster.
    Client,
    WitnessSite,
    Link([String; 2]),
}

/// One thing as the previous file made it, as the new file would, and as the cluster has it.
struct Versions<'a, T> {
    previous: &'a T,
    next: &'a T,
    current: &'a T,
}

impl<'a, T: PartialEq> Versions<'a, T> {
    fn map<U>(&self, part: impl Fn(&'a T) -> &'a U) -> Versions<'a, U> {
        Versions {
            previous: part(self.previous),
            next: part(self.next),
            current: part(self.current),
        }
    }

    /// `None` unless all versions have the object, and the edit has changed it.
    fn find<U: PartialEq>(&self, find: impl Fn(&'a T) -> Option<&'a U>) -> Option<Versions<'a, U>> {
        let (previous, next) = (find(self.previous)?, find(self.next)?);
        (previous != next).then_some(Versions { previous, next, current: find(self.current)? })
    }

    /// The new value, if the edit has changed it and no command has.
    fn followed(&self) -> Option<&'a T> {
        (self.previous != self.next && self.current == self.previous).then_some(self.next)
    }
}

impl<T: Clone + PartialEq> Versions<'_, Option<T>> {
    /// Spells out a key that the file no longer has.
    fn restate(&self, stated: &mut Option<T>, default: impl FnOnce() -> T) {
        if let Some(next) = self.followed() {
            stated.get_or_insert_with(|| next.clone().unwrap_or_else(default));
        }
    }
}

impl Versions<'_, Settings> {
    /// Spells out the values that the new file implies. Returns the folded names of those that it lacks.
    fn restate(&self, stated: &mut Settings) -> Vec<String> {
        let mut withdrawn = Vec::new();
        let added = self.next.keys().filter(|name| setting(self.previous, name).is_none());
        for name in self.previous.keys().chain(added) {
            let [previous, next, current] =
                [self.previous, self.next, self.current].map(|settings| setting(settings, name));
            if setting(stated, name).is_some() || previous == next || current != previous {
                continue;
            }
            match next {
                Some(value) => drop(stated.insert(name.clone(), value.clone())),
                None => withdrawn.push(fold(name)),
            }
        }
        withdrawn
    }
}

/// The parts that are withdrawn from an object with common and private properties.
macro_rules! follow_settings {
    ($versions:expr, $stated:expr) => {{
        let properties = $versions.map(|item| &item.properties).restate(&mut $stated.properties);
        let parameters = $versions.map(|item| &item.parameters).restate(&mut $stated.parameters);
        let properties = properties.into_iter().map(Part::Property);
        properties.chain(parameters.into_iter().map(Part::Parameter)).collect::<Vec<Part>>()
    }};
}

/// The item with this name, ignoring case.
macro_rules! named {
    ($items:expr, $name:expr) => {
        $items.find(|item| same(&item.name, $name))
    };
}

impl Document {
    /// This version of a file, for a cluster to which `previous` was applied. `current` is that
    /// cluster's export.
    ///
    /// # Errors
    /// No cluster can be created from one of the versions.
    pub fn following(
        &self,
        previous: &Document,
        current: &Document,
    ) -> Result<Document, Vec<Problem>> {
        let as_cluster = |file: &Document| {
            // A cluster keeps these, whatever a file leaves out.
            let mut file = file.clone();
            file.cluster.name.clone_from(&current.cluster.name);
            file.cluster.windows = current.cluster.windows;
            build_cluster(&file).map(|state| spelled_out(export(&state)))
        };
        let versions = Versions {
            previous: &as_cluster(previous)?,
            next: &as_cluster(self)?,
            current: &spelled_out(current.clone()),
        };

        let mut document = self.clone();
        document.follow_cluster(&versions);
        document.follow_nodes(&versions);
        document.follow_networks(&versions);
        document.follow_types(&versions);
        document.follow_sets(&versions);
        document.follow_groups(&versions);
        document.follow_resources(&versions, previous);
        document.follow_lab(previous, current);
        Ok(document)
    }

    /// What is withdrawn from the cluster itself, and from the lab around it.
    #[must_use]
    pub fn withdrawn_from_cluster(&self) -> &[Part] {
        self.withdrawn_from(&Subject::object(Kind::Cluster, ""))
    }

    pub(super) fn withdrawn_from(&self, subject: &Subject) -> &[Part] {
        self.withdrawn.get(&fold(&subject.to_string())).map_or(&[], Vec::as_slice)
    }

    fn withdraw(&mut self, kind: Kind, name: &str, parts: impl IntoIterator<Item = Part>) {
        for part in parts {
            let subject = fold(&Subject::object(kind, name).to_string());
            self.withdrawn.entry(subject).or_default().push(part);
        }
    }

    fn follow_cluster(&mut self, all: &Versions<'_, Document>) {
        let cluster = all.map(|document| &document.cluster);
        cluster
            .map(|item| &item.strict_subnets)
            .restate(&mut self.cluster.strict_subnets, || false);
        let parts = follow_settings!(cluster, self.cluster);
        self.withdraw(Kind::Cluster, "", parts);

        if let Some(Some(next)) = all.map(|document| &document.quorum).followed() {
            let witness_site = self.quorum.take().and_then(|quorum| quorum.witness_site);
            self.quorum = Some(Quorum { witness_site, ..next.clone() });
        }
    }

    fn follow_nodes(&mut self, all: &Versions<'_, Document>) {
        for name in all.previous.nodes.iter().map(|node| &node.name) {
            let Some(stated) = named!(self.nodes.iter_mut(), name) else {
                self.withdraw(Kind::Node, name, [Part::Whole]);
                continue;
            };
            let Some(node) = all.find(|document| document.node(name)) else { continue };
            node.map(|item| &item.paused).restate(&mut stated.paused, || false);
            let mut parts = follow_settings!(node, stated);
            if node.map(|item| &item.site).followed() == Some(&None) {
                parts.push(Part::Property(fold(common::node::FAULT_DOMAIN_ID)));
            }
            self.withdraw(Kind::Node, name, parts);
        }
    }

    fn follow_networks(&mut self, all: &Versions<'_, Document>) {
        let is_same_count = all.previous.networks.len() == all.next.networks.len();
        for (index, previous) in all.previous.networks.iter().enumerate() {
            // A plan renames the networks by their order.
            let renamed = all.next.networks.get(index).filter(|_| is_same_count);
            let Some(next) = named!(all.next.networks.iter(), &previous.name).or(renamed) else {
                self.withdraw(Kind::Network, &previous.name, [Part::Whole]);
                continue;
            };
            let current = named!(all.current.networks.iter(), &previous.name);
            let Some(current) = current.filter(|_| previous != next) else { continue };

            if self.networks.is_empty() {
                self.networks.push(Network { name: next.name.clone(), ..Network::default() });
            }
            let Some(stated) = named!(self.networks.iter_mut(), &next.name) else { continue };
            let network = Versions { previous, next, current };
            let mut parts = follow_settings!(network, stated);
            if network.map(|item| &item.priority).followed() == Some(&None) {
                parts.push(Part::Priority);
            }
            self.withdraw(Kind::Network, &next.name, parts);
        }
    }

    fn follow_types(&mut self, all: &Versions<'_, Document>) {
        let blank = |name: &str| ResourceType { name: name.to_owned(), ..ResourceType::default() };
        for name in all.previous.resource_types.iter().map(|item| &item.name) {
            if named!(all.next.resource_types.iter(), name).is_none() {
                self.withdraw(Kind::ResourceType, name, [Part::Whole]);
            }
        }

        for name in all.next.resource_types.iter().map(|item| &item.name) {
            let changed = all.find(|document| named!(document.resource_types.iter(), name));
            let is_new = named!(all.previous.resource_types.iter(), name).is_none();
            if (is_new || changed.is_some()) && named!(self.resource_types.iter(), name).is_none() {
                self.resource_types.push(blank(name));
            }
            let stated = named!(self.resource_types.iter_mut(), name);
            let Some((changed, stated)) = changed.zip(stated) else { continue };

            changed
                .map(|item| &item.display_name)
                .restate(&mut stated.display_name, || name.clone());
            if let Some(library) = changed.map(|item| &item.library).followed()
                && stated.library.is_empty()
            {
                stated.library.clone_from(library);
            }
            let parts = follow_settings!(changed, stated);
            self.withdraw(Kind::ResourceType, name, parts);
        }
    }

    fn follow_sets(&mut self, all: &Versions<'_, Document>) {
        // A set to which a command has added a group is kept for that group.
        let has_added = |previous: &Option<Vec<String>>, current: Option<&Option<Vec<String>>>| {
            let mut members = current.into_iter().flatten().flatten();
            members.any(|member| !previous.iter().flatten().any(|old| same(old, member)))
        };

        for previous in &all.previous.group_sets {
            let name = &previous.name;
            let Some(stated) = named!(self.group_sets.iter_mut(), name) else {
                let current = named!(all.current.group_sets.iter(), name);
                if !has_added(&previous.groups, current.map(|set| &set.groups)) {
                    self.withdraw(Kind::GroupSet, name, [Part::Whole]);
                }
                continue;
            };
            let Some(set) = all.find(|document| named!(document.group_sets.iter(), name)) else {
                continue;
            };
            set.map(|item| &item.groups).restate(&mut stated.groups, Vec::new);
            set.map(|item| &item.depends_on).restate(&mut stated.depends_on, Vec::new);
            let properties = set.map(|item| &item.properties).restate(&mut stated.properties);
            self.withdraw(Kind::GroupSet, name, properties.into_iter().map(Part::Property));
        }

        for previous in &all.previous.affinity_rules {
            let name = &previous.name;
            let Some(stated) = named!(self.affinity_rules.iter_mut(), name) else {
                let current = named!(all.current.affinity_rules.iter(), name);
                if !has_added(&previous.groups, current.map(|rule| &rule.groups)) {
                    self.withdraw(Kind::AffinityRule, name, [Part::Whole]);
                }
                continue;
            };
            if let Some(rule) = all.find(|document| named!(document.affinity_rules.iter(), name)) {
                rule.map(|item| &item.groups).restate(&mut stated.groups, Vec::new);
                rule.map(|item| &item.enabled).restate(&mut stated.enabled, || true);
            }
        }
    }

    fn follow_groups(&mut self, all: &Versions<'_, Document>) {
        for previous in &all.previous.groups {
            let name = &previous.name;
            if named!(all.next.groups.iter(), name).is_none() {
                self.withdraw(Kind::Group, name, [Part::Whole]);
            }
            let Some(group) = all.find(|document| named!(document.groups.iter(), name)) else {
                continue;
            };

            let stated = self.entry_for(group.next);
            group
                .map(|item| &item.preferred_owners)
                .restate(&mut stated.preferred_owners, Vec::new);
            group.map(|item| &item.depends_on).restate(&mut stated.depends_on, Vec::new);
            let parts = follow_settings!(group, stated);
            self.withdraw(Kind::Group, name, parts);
        }
    }

    /// `file` is the previous version as it was written.
    fn follow_resources(&mut self, all: &Versions<'_, Document>, file: &Document) {
        for (group, previous) in all.previous.resources() {
            let Some((owner, current)) = all.current.resource(&previous.name) else { continue };
            let is_withdrawn = match all.next.resource(&previous.name) {
                Some((_, next)) => !same(&next.type_name, &previous.type_name),
                None => same(&owner.name, &group.name),
            };
            if is_withdrawn && same(&current.type_name, &previous.type_name) {
                self.withdraw(Kind::Resource, &previous.name, [Part::Whole]);
            }
        }

        for (group, next) in all.next.resources() {
            let name = &next.name;
            let changed = all.find(|document| Some(document.resource(name)?.1));
            let changed = changed.filter(|item| same(&item.previous.type_name, &next.type_name));
            if self.resource(name).is_none() {
                let implied = match all.current.resource(name) {
                    Some((owner, _)) if changed.is_some() && same(&owner.name, &group.name) => {
                        let (name, type_name) = (name.clone(), next.type_name.clone());
                        Resource { name, type_name, ..Resource::default() }
                    }
                    None if self.needs_implied(next, all) => next.clone(),
                    Some(_) | None => continue,
                };
                self.entry_for(group).resources.push(implied);
            }

            let stated = named!(self.entry_for(group).resources.iter_mut(), name);
            let Some((changed, stated)) = changed.zip(stated) else { continue };
            // A disk that no version has chosen stays the same.
            let keeps_disk =
                stated.lacks_disk() && file.resource(name).is_none_or(|(_, old)| old.lacks_disk());
            let parts = follow_resource(&changed, stated, all.current);
            if keeps_disk {
                stated.parameters.retain(|name, _| !same(name, "DiskPath"));
            }
            self.withdraw(Kind::Resource, name, parts);
        }
    }

    /// Whether to create a resource that a new cluster would be given: a new witness, or a new
    /// address for the cluster's name.
    fn needs_implied(&self, resource: &Resource, all: &Versions<'_, Document>) -> bool {
        if resource.class() == Class::Address {
            let core = all.next.groups.iter().filter(|group| group.is_cluster_group());
            let mut names = core.flat_map(|group| &group.resources).filter(|r| r.class().is_name());
            return all.previous.resource(&resource.name).is_none()
                && names.any(|name| all.current.resource(&name.name).is_some());
        }
        let witness = self.quorum.as_ref().and_then(|quorum| quorum.witness.as_deref());
        witness.is_some_and(|witness| same(witness, &resource.name))
    }

    /// A file need not list the core groups.
    fn entry_for(&mut self, group: &Group) -> &mut Group {
        if named!(self.groups.iter(), &group.name).is_none() {
            let (name, group_type) = (group.name.clone(), group.group_type);
            self.groups.push(Group { name, group_type, ..Group::default() });
        }
        named!(self.groups.iter_mut(), &group.name).expect("it was just added")
    }

    fn follow_lab(&mut self, previous: &Document, current: &Document) {
        let clients = Versions { previous, next: self, current }.map(|document| &document.client);
        let has_lost_client = clients.followed() == Some(&None);
        let [old_site, site, current_site] = [previous, self, current]
            .map(|document| document.quorum.as_ref()?.witness_site.as_deref().map(fold));
        let has_lost_site = old_site.is_some() && site.is_none() && current_site == old_site;
        let is_listed =
            |old: &&SiteLink| self.site_links.iter().any(|link| link.connects(&old.sites));

        let links = previous.site_links.iter().filter(|old| !is_listed(old));
        let mut parts: Vec<Part> = links.map(|link| Part::Link(link.sites.clone())).collect();
        parts.extend(has_lost_client.then_some(Part::Client));
        parts.extend(has_lost_site.then_some(Part::WitnessSite));
        self.withdraw(Kind::Cluster, "", parts);
    }
}

/// Returns the parts that are withdrawn.
fn follow_resource(
    resource: &Versions<'_, Resource>,
    stated: &mut Resource,
    cluster: &Document,
) -> Vec<Part> {
    let all_nodes = || cluster.nodes.iter().map(|node| node.name.clone()).collect();
    resource.map(|item| &item.depends_on).restate(&mut stated.depends_on, String::new);
    resource.map(|item| &item.possible_owners).restate(&mut stated.possible_owners, all_nodes);
    let mut parts = follow_settings!(resource, stated);

    let empty = Settings::new();
    for (path, previous) in &resource.previous.keys {
        let [next, current] = [resource.next, resource.current].map(|item| {
            item.keys.iter().find(|(other, _)| same(other, path)).map(|(_, settings)| settings)
        });
        // A path implies the keys above it.
        let mut ancestors =
            path.match_indices('\\').map(|(end, _)| &path[..end]).chain([&path[..]]);
        let is_gone = |top: &&str| {
            subtree(resource.next, top).is_empty()
                && subtree(resource.current, top) == subtree(resource.previous, top)
        };
        if let Some(top) = ancestors.find(is_gone) {
            let part = Part::Key(top.to_owned());
            if !parts.contains(&part) {
                parts.push(part);
            }
            continue;
        }

        let values =
            Versions { previous, next: next.unwrap_or(&empty), current: current.unwrap_or(&empty) };
        let listed = stated.keys.iter().find(|(other, _)| same(other, path));
        let mut listed = listed.map(|(_, settings)| settings.clone()).unwrap_or_default();
        parts.extend(
            values.restate(&mut listed).into_iter().map(|n| Part::KeyValue(path.clone(), n)),
        );
    }

    // The content of a checkpoint changes by itself.
    for key in resource.previous.checkpoints.iter().map(|checkpoint| &checkpoint.key) {
        if !resource.next.checkpoints.iter().any(|checkpoint| same(&checkpoint.key, key)) {
            parts.push(Part::Checkpoint(fold(key)));
        }
    }
    parts
}

/// The key with this path, and those below it.
fn subtree<'a>(resource: &'a Resource, top: &str) -> Vec<(&'a String, &'a Settings)> {
    let prefix = fold(&format!("{top}\\"));
    resource
        .keys
        .iter()
        .filter(|(path, _)| fold(&format!("{path}\\")).starts_with(&prefix))
        .collect()
}

/// Restores what an export leaves out because it follows from something else.
fn spelled_out(mut document: Document) -> Document {
    let states_subnets = document.states_client_subnets();
    let cluster = &mut document.cluster;
    cluster.properties = cluster.properties_with_timing(cluster.windows.unwrap_or_default());
    cluster.strict_subnets.get_or_insert(states_subnets);
    if let Some(quorum) = &mut document.quorum {
        quorum.witness_site = None;
    }

    for built_in in built_in_types::ALL.iter().filter(|built_in| !built_in.is_optional()) {
        if named!(document.resource_types.iter(), built_in.name).is_none() {
            document.resource_types.push(built_in.into());
        }
    }
    document.resource_types.retain(|item| item.registered != Some(false));

    let name = common::group::PERSISTENT_STATE;
    for group in &mut document.groups {
        group.owner = None;
        let state = setting(&group.properties, name).cloned().unwrap_or(Setting::Number(0));
        for resource in &mut group.resources {
            resource.properties.entry(name.to_owned()).or_insert_with(|| state.clone());
        }
    }
    document
}
