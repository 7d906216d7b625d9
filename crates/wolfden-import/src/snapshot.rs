//! The states and owners that objects had when the files were written.
//!
//! A document says which groups and resources should be online, and where a group starts. A
//! simulation starts with healthy nodes, networks and resources, so other states are only reported.

use std::collections::{BTreeMap, BTreeSet};

use wolfden_api::built_in_types::Class;
use wolfden_api::names::{fold, same};
use wolfden_api::object::key_for_id;
use wolfden_api::rpc::Kind;
use wolfden_config::{Document, Group, Resource, Setting, Settings, Treatment, join_names};
use wolfden_engine::state::kind_label_and_code;
use wolfden_engine::state::properties::common::group::PERSISTENT_STATE;

use super::merge::{MergedInput, ids_and_names};
use super::sanitize_names::sanitize;
use super::shown_values::Quoting;

/// The states that JSON gives as numbers.
#[rustfmt::skip]
const STATE_NUMBERS: [(Kind, &[(&str, &str)]); 5] = [
    (Kind::Node, &[("0", "Up"), ("1", "Down"), ("2", "Paused"), ("3", "Joining")]),
    (Kind::Group, &[("0", "Online"), ("1", "Offline"), ("2", "Failed"), ("3", "PartialOnline"), ("4", "Pending")]),
    (Kind::Resource, &[("2", "Online"), ("3", "Offline"), ("4", "Failed"), ("129", "OnlinePending"), ("130", "OfflinePending")]),
    (Kind::Network, &[("0", "Unavailable"), ("1", "Down"), ("2", "Partitioned"), ("3", "Up")]),
    (Kind::NetInterface, &[("0", "Unavailable"), ("1", "Failed"), ("2", "Unreachable"), ("3", "Up")]),
];

/// What the `State` and `OwnerNode` columns show. The first value for an object counts, unless a
/// cmdlet shows a later one.
#[derive(Debug, Default)]
pub(super) struct Snapshot {
    states: BTreeMap<(Kind, String), String>,
    /// The name or the id of each group's node.
    owners: BTreeMap<(Kind, String), String>,
}

impl Snapshot {
    pub(super) fn note_state(&mut self, kind: Kind, name: &str, state: Option<&str>) {
        let Some(state) = state else { return };
        self.states
            .entry(map_key(kind, name))
            .or_insert_with(|| state_word(kind, state).to_owned());
    }

    pub(super) fn note_owner(&mut self, group: &str, node: Option<&str>) {
        let Some(node) = node else { return };
        self.owners
            .entry(map_key(Kind::Group, group))
            .or_insert_with(|| sanitize(node, Kind::Node));
    }

    fn state(&self, kind: Kind, name: &str) -> Option<&str> {
        self.states.get(&map_key(kind, name)).map(String::as_str)
    }
}

impl MergedInput {
    /// Notes a state that a cmdlet shows.
    pub(super) fn show_state(&mut self, kind: Kind, name: &str, state: Option<&str>) {
        let Some(state) = state.map(|state| state_word(kind, state)) else { return };
        let subject = format!("the state of {} '{name}'", kind_label_and_code(kind).0);
        if self.shown.is_latest(&subject, state, Quoting::Allowed) {
            self.snapshot.states.insert(map_key(kind, name), state.to_owned());
        }
    }

    /// Notes an owner that a cmdlet shows.
    pub(super) fn show_owner(&mut self, group: &str, node: Option<&str>) {
        let Some(node) = node else { return };
        if self.shown.is_latest(&format!("the owner of '{group}'"), node, Quoting::Allowed) {
            self.snapshot.owners.insert(map_key(Kind::Group, group), sanitize(node, Kind::Node));
        }
    }
}

/// Whether a cell has the state of some kind of object, or the start of one. Cmdlets print these words
/// in every language.
pub(super) fn is_state(cell: &str) -> bool {
    const UNNUMBERED: [&str; 6] =
        ["Draining", "Inherited", "Initializing", "Isolated", "Quarantined", "Unknown"];
    let mut numbered = STATE_NUMBERS
        .iter()
        .flat_map(|(_, states)| *states)
        .flat_map(|(number, word)| [number, word]);
    // A volume may be `Online(Redirected)`.
    let word = cell.split('(').next().unwrap_or_default().trim_end();
    numbered.any(|state| same(state, word))
        || UNNUMBERED.iter().any(|state| same(state, word))
        || (cell.ends_with("...") || cell.ends_with('…')) && !cell.contains(' ')
}

fn state_word(kind: Kind, state: &str) -> &str {
    STATE_NUMBERS
        .iter()
        .filter(|(candidate, _)| *candidate == kind)
        .flat_map(|(_, states)| states.iter().copied())
        .find(|(number, word)| *number == state || same(word, state))
        .map_or(state, |(_, word)| word)
}

/// Writes the states and owners into the document, and reports those that it cannot express.
pub(super) fn apply(document: &mut Document, merged: &mut MergedInput) {
    set_owners(document, merged);
    if !merged.has_registry {
        for group in &mut document.groups {
            set_resource_states(group, &merged.snapshot);
        }
        set_group_states(document, merged);
    }
    report_lost_states(document, merged);
}

fn set_owners(document: &mut Document, merged: &mut MergedInput) {
    let nodes = ids_and_names(&merged.hive, Kind::Node);
    let mut unplaced = Vec::new();
    for group in &mut document.groups {
        if let Some(owner) = merged.snapshot.owners.get(&map_key(Kind::Group, &group.name)) {
            let node = nodes
                .iter()
                .find(|(id, name)| sanitize(id, Kind::Node) == *owner || same(name, owner));
            group.owner = node.map(|(_, name)| name.clone());
        }
        if group.owner.is_none() && !group.resources.is_empty() {
            unplaced.push(group.name.clone());
        }
    }

    if !unplaced.is_empty() {
        let reason =
            format!("Wolfden chooses a node for {}; add Get-ClusterGroup", join_names(&unplaced));
        merged.findings.add(Treatment::Guessed, "the current owners", reason);
    }
}

/// Derives `PersistentState` from the state of each resource that lacks the property.
fn set_resource_states(group: &mut Group, snapshot: &Snapshot) {
    let state_of = |resource: &Resource| snapshot.state(Kind::Resource, &resource.name);
    let is_address = |resource: &Resource| Class::of(&resource.type_name) == Class::Address;
    let has_online_address = group
        .resources
        .iter()
        .any(|resource| is_address(resource) && state_of(resource) == Some("Online"));
    let has_unready_resource = group
        .resources
        .iter()
        .any(|resource| matches!(state_of(resource), Some("Failed" | "OnlinePending")));

    for resource in &mut group.resources {
        let Some(state) = state_of(resource) else { continue };
        // An offline resource was not necessarily stopped. It may be waiting for a provider, or be
        // the address for another subnet, which the group needs after a failover.
        let may_be_waiting = has_unready_resource || (has_online_address && is_address(resource));
        let is_wanted = may_be_waiting || !state.starts_with("Offline");
        resource
            .properties
            .entry(PERSISTENT_STATE.to_owned())
            .or_insert(Setting::Number(is_wanted.into()));
    }
}

/// Derives `PersistentState` from the state of each group that lacks the property, or else from the
/// group's resources.
fn set_group_states(document: &mut Document, merged: &mut MergedInput) {
    let mut assumed = Vec::new();
    for group in &mut document.groups {
        // The document omits the value 0, so only the registry shows whether a file has given it.
        let Some(id) = merged.find_id(Kind::Group, &group.name) else { continue };
        if merged.hive.value(&key_for_id(Kind::Group, id), PERSISTENT_STATE).is_some() {
            continue;
        }

        let is_wanted = match merged.snapshot.state(Kind::Group, &group.name) {
            Some(state) => Some(state != "Offline"),
            None => {
                group.resources.iter().filter_map(|item| persistent_state(&item.properties)).max()
            }
        };
        if is_wanted.is_none() {
            assumed.push(group.name.clone());
        }
        if is_wanted.unwrap_or(true) {
            group.properties.insert(PERSISTENT_STATE.to_owned(), Setting::Number(1));
        }
    }
    merged.findings.add_for_all(
        Treatment::Guessed,
        "the state of",
        &assumed,
        "Online; add Get-ClusterGroup",
    );
}

/// Reports each object that starts a simulation in another state than the files show.
fn report_lost_states(document: &Document, merged: &mut MergedInput) {
    let mut initial_states = Vec::new();
    for kind in [Kind::Node, Kind::Network, Kind::NetInterface] {
        for (id, name) in ids_and_names(&merged.hive, kind) {
            if merged.hive.dword(&key_for_id(kind, id), "Paused") == Some(1) {
                merged.snapshot.note_state(kind, &name, Some("Paused"));
            }
            initial_states.push((kind, name, "Up"));
        }
    }
    for group in &document.groups {
        let is_group_online = persistent_state(&group.properties).unwrap_or(group.is_core());
        let mut resource_states = BTreeSet::new();
        for resource in &group.resources {
            let is_online = persistent_state(&resource.properties).unwrap_or(is_group_online);
            let state = if is_online { "Online" } else { "Offline" };
            initial_states.push((Kind::Resource, resource.name.clone(), state));
            resource_states.insert(state);
        }
        // If the resources differ, their own states already describe the group.
        if resource_states.len() == 1
            && let Some(state) = resource_states.pop_first()
        {
            initial_states.push((Kind::Group, group.name.clone(), state));
        }
    }

    for (kind, name, initial) in initial_states {
        if let Some(state) = merged.snapshot.state(kind, &name)
            && state != initial
        {
            let subject = format!("the state of {} '{name}'", kind_label_and_code(kind).0);
            let reason = format!("it was {state}, but is imported as {initial}");
            merged.findings.add(Treatment::LeftOut, subject, reason);
        }
    }
}

fn persistent_state(properties: &Settings) -> Option<bool> {
    properties.get(PERSISTENT_STATE).map(|value| *value != Setting::Number(0))
}

fn map_key(kind: Kind, name: &str) -> (Kind, String) {
    (kind, fold(&sanitize(name, kind)))
}
