//! Properties of existing objects: the differences, and the commands that apply them.

use clusreg::Key;
use wolfden_api::built_in_types::{PropertyTable, is_built_in_library};
use wolfden_api::built_in_values::netbios_name;
use wolfden_api::names::same;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::rpc::Kind;
use wolfden_api::{NodeId, Operation};
use wolfden_engine::state::properties;
use wolfden_engine::state::properties::common;

use super::create::{common_value, matching_group, resolve_value};
use super::{DiffAction, Part, Planner, Subject, find_object};
use crate::document::Resource;
use crate::from_registry::is_default;
use crate::name_references::id_lookup;
use crate::setting::{Setting, Settings};
use crate::{NODE_ID_PROPERTIES, Problem, SIMULATED};

/// Longer values are truncated in a diff.
const MAX_DISPLAY_CHARS: usize = 60;
/// How much of a truncated value is shown before the difference.
const CONTEXT_CHARS: usize = 20;
/// Common properties that are changed by dedicated commands.
const SET_BY_COMMANDS: [&str; 2] = ["Name", "Type"];
/// The private properties of a network name that the cluster keeps in step.
const NETWORK_NAMES: [&str; 2] = ["Name", "DnsName"];

/// Values to set or to reset.
type Changes = Vec<(String, Option<Value>)>;

impl Planner<'_> {
    pub(super) fn change_cluster(&mut self) {
        let wanted = &self.document.cluster;
        let subject = Subject::object(Kind::Cluster, "");
        let mut details = Vec::new();
        if let Some(name) =
            wanted.name.as_ref().filter(|name| **name != self.scratch.state.config.name)
        {
            let detail = format!("Name: {} -> {name}", self.scratch.state.config.name);
            if self.try_operation(
                &subject,
                Operation::Rename { object: Object::Cluster, name: name.clone() },
            ) {
                details.push(detail);
            }
        }

        self.change_properties(
            &Object::Cluster,
            &subject,
            &wanted.properties_with_timing(self.scratch.state.config.windows),
            &wanted.parameters,
            details,
        );
    }

    /// Plans the properties of nodes, networks, types and groups. Missing nodes and networks cannot
    /// be created, and are skipped.
    pub(super) fn change_objects(&mut self) {
        let nodes =
            self.document.nodes.iter().map(|item| {
                (Kind::Node, &item.name, item.properties_with_site(), &item.parameters)
            });
        let networks = self
            .document
            .networks
            .iter()
            .map(|item| (Kind::Network, &item.name, item.properties.clone(), &item.parameters));
        for (kind, name, properties, parameters) in nodes.chain(networks) {
            let subject = Subject::object(kind, name);
            match find_object(&self.scratch.state, kind, name) {
                Some(object) => {
                    self.change_properties(&object, &subject, &properties, parameters, Vec::new())
                }
                None => self.skip(
                    &subject,
                    "it is not in this cluster, and only a node that has it can add it",
                ),
            }
        }

        for item in &self.document.resource_types {
            let Ok(existing) = self.scratch.state.find_type(&item.name) else { continue };
            let object = Object::ResourceType(existing.config.name.clone());
            let library = existing.config.dll_name.clone();
            let subject = Subject::object(Kind::ResourceType, &item.name);

            let accepts_any_library = item.library.is_empty() || same(&item.library, SIMULATED);
            let mut details = Vec::new();
            if !accepts_any_library && item.library != library {
                details.extend(self.change_library(&object, &subject, &library, &item.library));
            }

            // The display name of a type is its common property `Name`.
            let mut properties = item.properties.clone();
            let display_name = item.display_name.as_ref().or(self.exact.then_some(&item.name));
            if let Some(name) = display_name {
                properties
                    .insert(common::resource_type::NAME.to_owned(), Setting::Text(name.clone()));
            }
            self.change_properties(&object, &subject, &properties, &item.parameters, details);
        }

        for item in &self.document.groups {
            let Some(id) = matching_group(&self.scratch.state, item) else { continue };
            let (subject, mut details) = self.rename(&Object::Group(id), &item.name);
            details.extend(self.change_preferred_owners(id, &subject, item));
            self.change_properties(
                &Object::Group(id),
                &subject,
                &item.properties,
                &item.parameters,
                details,
            );
        }
    }

    /// Gives a type another library, which each of its resources loads when it is next stopped.
    /// Returns the details of the change.
    fn change_library(
        &mut self,
        resource_type: &Object,
        subject: &Subject,
        old: &str,
        new: &str,
    ) -> Option<String> {
        // The rules for these types differ from those for a custom type of the same name.
        if is_built_in_library(old) && !same(old, SIMULATED) {
            let reason = format!(
                "its library stays '{old}'; unregister the type first to change the library"
            );
            self.skip(subject, reason);
            return None;
        }

        let value = Value::sz(new);
        let detail = format_change("library", Some(&Value::sz(old)), Some(&value));
        let batch =
            Batch::at(resource_type.key()).set_value(common::resource_type::DLL_NAME, value);
        if !self.try_operation(subject, Operation::Registry { batch }) {
            return None;
        }
        let resources = self.scratch.state.resources.values();
        let users = resources.filter(|user| same(&user.config.type_name, &resource_type.id()));
        self.reconfigured.extend(users.map(|user| user.id));
        Some(detail)
    }

    /// Plans the networks that admit no clients now. The document may open one for a new address.
    pub(super) fn change_closed_networks(&mut self) {
        let networks = self.scratch.state.config.networks.clone();
        for network in networks.iter().filter(|network| !network.is_open_to_clients()) {
            if let Some(wanted) =
                self.document.networks.iter().find(|item| same(&item.name, &network.name))
            {
                let subject = Subject::object(Kind::Network, &wanted.name);
                self.change_properties(
                    &Object::Network(network.id),
                    &subject,
                    &wanted.properties,
                    &wanted.parameters,
                    Vec::new(),
                );
            }
        }
    }

    /// Reports the new private properties that a built-in type would refuse. A plan stores them
    /// without asking the library.
    pub(super) fn check_parameters(&mut self) {
        let state = self.original;
        for (_, resource) in self.document.resources() {
            let declared = self
                .document
                .resource_types
                .iter()
                .find(|item| same(&item.name, &resource.type_name));
            let library = declared.map_or("", |item| &item.library);
            let table = match state.find_type(&resource.type_name) {
                Ok(_) => state.built_in_property_table(&resource.type_name),
                Err(_) if library.is_empty() || is_built_in_library(library) => {
                    PropertyTable::of(&resource.type_name)
                }
                Err(_) => None,
            };
            let Some(table) = table else { continue };
            let key = state
                .find_resource(&resource.name)
                .map(|old| Object::Resource(old.id).parameters_key());

            for (name, setting) in &resource.parameters {
                let Ok(value) = resolve_value(setting, None, &id_lookup(state)) else { continue };
                if key.as_ref().is_some_and(|key| state.hive.value(key, name) == Some(&value)) {
                    continue;
                }
                // Windows has more properties than Wolfden, so an imported type keeps unknown ones.
                // The cluster itself reads StartMemory, whatever the type.
                let known = if same(library, SIMULATED) || same(name, "StartMemory") {
                    Ok(())
                } else {
                    table.check_name(name)
                };
                if let Err(refusal) = known.and_then(|()| table.check_value(name, &value)) {
                    let problem = Problem::of(Kind::Resource, &resource.name, refusal.message);
                    self.plan.problems.push(problem.at(name));
                }
            }
        }
    }

    /// Renames an existing object to `name`, in exact mode only. Returns its subject and the
    /// details of the change.
    pub(super) fn rename(&mut self, object: &Object, name: &str) -> (Subject, Vec<String>) {
        let current = self.scratch.state.name_of(object).unwrap_or_default();
        let subject = Subject::object(object.kind(), &current);
        if current == name || !self.exact {
            return (subject, Vec::new());
        }

        let succeeded = self.try_operation(
            &subject,
            Operation::Rename { object: object.clone(), name: name.to_owned() },
        );
        let details =
            if succeeded { vec![format!("Name: {current} -> {name}")] } else { Vec::new() };
        (subject, details)
    }

    /// Plans the common and private properties of an object, and records them together with the
    /// earlier `details`.
    pub(super) fn change_properties(
        &mut self,
        object: &Object,
        subject: &Subject,
        properties: &Settings,
        parameters: &Settings,
        mut details: Vec<String>,
    ) {
        let (common, common_details) = self.diff_common(object, subject, properties);
        let (private, private_details) = self.diff_private(object, subject, parameters);
        let changes_monitor =
            common.iter().any(|(name, _)| name == common::resource::SEPARATE_MONITOR);
        if let Object::Resource(id) = object
            && (changes_monitor || !private.is_empty())
        {
            self.reconfigured.insert(*id);
        }

        if !common.is_empty()
            && self.try_operation(
                subject,
                Operation::SetProperties { object: object.clone(), values: common },
            )
        {
            details.extend(common_details);
        }

        if !private.is_empty()
            && self.try_operation(
                subject,
                Operation::SetPrivate { object: object.clone(), values: private },
            )
        {
            details.extend(private_details);
        }

        if !details.is_empty() {
            self.record_difference(DiffAction::Change, subject, details);
        }
    }

    /// The changes that an object's common properties need, and a description of each.
    fn diff_common(
        &mut self,
        object: &Object,
        subject: &Subject,
        wanted: &Settings,
    ) -> (Changes, Vec<String>) {
        let kind = object.kind();
        let path = object.key();
        let windows = self.scratch.state.config.windows;
        let mut changes = Vec::new();
        let mut descriptions = Vec::new();

        for (name, setting) in wanted {
            let state = &self.scratch.state;
            let Some((name, value)) = common_value(state, kind, name, setting, &id_lookup(state))
            else {
                continue;
            };
            let value = match value {
                Ok(value) => value,
                Err(reason) => {
                    self.skip(subject, format!("{name}: {reason}"));
                    continue;
                }
            };

            let definition = properties::find(kind, name);
            let current =
                definition.and_then(|definition| properties::read(&state.hive, definition, &path));
            let is_unset_default = definition.is_some_and(|definition| {
                current.is_none() && is_default(windows, definition, &value)
            });
            if current.as_ref() == Some(&value) || is_unset_default {
                continue;
            }
            // A file from an older cluster must still apply.
            if definition.is_some_and(|definition| definition.is_obsolete_in(windows)) {
                self.skip(subject, format!("{name} is obsolete in {windows}"));
                continue;
            }
            if self.would_stop_witness(object, name, value.as_dword()) {
                self.skip(subject, "the quorum witness stays online");
                continue;
            }

            descriptions.push(match NODE_ID_PROPERTIES.contains(&name) {
                true => format!(
                    "{name}: {} -> {}",
                    self.node_label(current.as_ref()),
                    self.node_label(Some(&value))
                ),
                false => format_change(name, current.as_ref(), Some(&value)),
            });
            changes.push((name.to_owned(), Some(value)));
        }

        if !self.exact && self.document.withdrawn_from(subject).is_empty() {
            return (changes, descriptions);
        }

        for definition in properties::for_kind(kind).filter(|definition| {
            !definition.read_only && !SET_BY_COMMANDS.contains(&definition.name)
        }) {
            let hive = &self.scratch.state.hive;
            let is_wanted =
                wanted.keys().any(|name| properties::find(kind, name) == Some(definition));
            if is_wanted || !self.removes_part(subject, Part::Property, definition.name) {
                continue;
            }

            let Some(current) = hive.value(&path, definition.name) else { continue };
            let is_changed = !is_default(windows, definition, current);
            if is_changed
                && !self.is_implied_state(object, definition.name, current)
                && !self.would_stop_witness(object, definition.name, None)
            {
                descriptions.push(format_change(definition.name, Some(current), None));
                changes.push((definition.name.to_owned(), None));
            }
        }
        (changes, descriptions)
    }

    /// Whether this is a PersistentState that an exact document may omit: that of a group, which
    /// then stays as it is, or that of a resource that follows its group.
    fn is_implied_state(&self, object: &Object, name: &str, current: &Value) -> bool {
        if name != common::resource::PERSISTENT_STATE {
            return false;
        }
        let Object::Resource(id) = object else { return true };
        let state = &self.scratch.state;
        let group = state.resources.get(id).and_then(|resource| state.groups.get(&resource.group));
        group.is_some_and(|group| current.as_dword() == Some(group.config.persistent.into()))
    }

    fn node_label(&self, value: Option<&Value>) -> String {
        let id = value.and_then(Value::as_dword).map(NodeId);
        id.and_then(|id| self.scratch.state.nodes.get(&id))
            .map_or_else(|| "none".to_owned(), |node| node.config.name.clone())
    }

    /// Whether setting this PersistentState would take the quorum resource offline, which a
    /// document may not do.
    fn would_stop_witness(&self, object: &Object, name: &str, value: Option<u32>) -> bool {
        if name != common::resource::PERSISTENT_STATE || value == Some(1) {
            return false;
        }
        let Some(witness) = self.scratch.state.chosen_quorum_resource() else { return false };

        // A resource without its own PersistentState follows its group.
        *object == Object::Group(witness.group)
            || (*object == Object::Resource(witness.id) && value == Some(0))
    }

    /// The changes that an object's private properties need, and a description of each.
    fn diff_private(
        &mut self,
        object: &Object,
        subject: &Subject,
        wanted: &Settings,
    ) -> (Changes, Vec<String>) {
        let path = object.parameters_key();
        let mut changes = Vec::new();
        let mut descriptions = Vec::new();
        for (name, setting) in wanted {
            let state = &self.scratch.state;
            match resolve_value(setting, None, &id_lookup(state)) {
                Ok(value) if state.hive.value(&path, name) == Some(&value) => {}
                Ok(value) => {
                    descriptions.push(format_change(
                        name,
                        state.hive.value(&path, name),
                        Some(&value),
                    ));
                    changes.push((name.clone(), Some(value)));
                }
                Err(reason) => self
                    .plan
                    .problems
                    .push(Problem::new(subject, format!("{name}: {reason}")).at(name)),
            }
        }

        // If only one of a network name's two names is written, the cluster changes the other.
        let stated_names = self.stated_network_names(object, wanted);
        let is_changed = |name: &str| changes.iter().any(|(changed, _)| same(changed, name));
        if let [first, second] = stated_names[..]
            && is_changed(first) != is_changed(second)
        {
            let unchanged = if is_changed(first) { second } else { first };
            let value = self.scratch.state.hive.value(&path, unchanged).cloned();
            changes.push((unchanged.to_owned(), value));
        }

        if !self.exact && self.document.withdrawn_from(subject).is_empty() {
            return (changes, descriptions);
        }

        let existing = self.scratch.state.hive.key(&path);
        let mut existing: Vec<(&str, &Value)> = existing.iter().flat_map(Key::values).collect();
        if let Object::Resource(id) = object
            && let Some(resource) = self.scratch.state.resources.get(id)
        {
            let type_name = resource.config.type_name.clone();
            let wanted = Resource { type_name, parameters: wanted.clone(), ..Resource::default() };
            existing.retain(|(name, _)| !wanted.is_status(name));
        }
        // A name that the cluster derives from the stated one is not a difference.
        let [name, dns_name] =
            NETWORK_NAMES.map(|name| self.scratch.state.hive.sz(&path, name).unwrap_or_default());
        if !stated_names.is_empty() && same(&name, &netbios_name(&dns_name)) {
            existing.retain(|(name, _)| !NETWORK_NAMES.iter().any(|derived| same(derived, name)));
        }

        existing.retain(|(name, _)| self.removes_part(subject, Part::Parameter, name));
        for (name, current) in existing
            .into_iter()
            .filter(|(name, _)| !wanted.keys().any(|wanted_name| same(wanted_name, name)))
        {
            descriptions.push(format_change(name, Some(current), None));
            changes.push((name.to_owned(), None));
        }
        (changes, descriptions)
    }

    /// Those of [`NETWORK_NAMES`] that are `wanted`; none unless the object is a network name.
    fn stated_network_names(&self, object: &Object, wanted: &Settings) -> Vec<&'static str> {
        let Object::Resource(id) = object else { return Vec::new() };
        let resource = self.scratch.state.resources.get(id);
        if !resource.is_some_and(|resource| resource.config.class.is_name()) {
            return Vec::new();
        }
        NETWORK_NAMES.into_iter().filter(|name| wanted.keys().any(|key| same(key, name))).collect()
    }
}

/// Formats a change, e.g. `Priority: 2000 -> 3000`.
pub(super) fn format_change(name: &str, old: Option<&Value>, new: Option<&Value>) -> String {
    let [old, new] = [old, new].map(|value| match value {
        None => "not set".to_owned(),
        Some(value) if value.as_sz().is_some_and(|text| text.is_empty()) => "empty".to_owned(),
        Some(value) => value.to_string(),
    });

    // Long values are cut so that their first difference is visible.
    let common_chars = old.chars().zip(new.chars()).take_while(|(a, b)| a == b).count();
    let is_hidden = common_chars + CONTEXT_CHARS > MAX_DISPLAY_CHARS;
    let start = if is_hidden { common_chars - CONTEXT_CHARS } else { 0 };
    format!("{name}: {} -> {}", excerpt(&old, start), excerpt(&new, start))
}

/// At most [`MAX_DISPLAY_CHARS`] characters from `start` on, with dots for what is left out.
fn excerpt(text: &str, start: usize) -> String {
    let shown: String = text.chars().skip(start).take(MAX_DISPLAY_CHARS).collect();
    let before = if start > 0 { "..." } else { "" };
    let after = if text.chars().count() > start + MAX_DISPLAY_CHARS { "..." } else { "" };
    format!("{before}{shown}{after}")
}
