//! Properties of existing objects: the differences, and the orders that apply them.

use clusreg::{Key, Value};
use cluster_api::names::same;
use cluster_api::rpc::Kind;
use cluster_engine::NodeId;
use cluster_engine::state::{Command, Object, property};

use super::create::{common_value, counterpart, value_here};
use super::{Planner, Step, called, find};
use crate::describe::is_default;
use crate::references::in_state;
use crate::setting::Settings;
use crate::{NODE_IDS, Problem, SIMULATED};

/// Characters of a value that are shown.
const SHOWN_CHARS: usize = 60;
/// Common properties that are changed by orders of their own.
const BY_ORDERS: [&str; 2] = ["Name", "Type"];

/// Values to set or to reset.
type Changes = Vec<(String, Option<Value>)>;

impl Planner<'_> {
    pub(super) fn change_cluster(&mut self) {
        let wanted = &self.document.cluster;
        let what = called(Kind::Cluster, "");
        let mut details = Vec::new();
        if let Some(name) = wanted.name.as_ref().filter(|name| **name != self.trial.state.config.name) {
            let detail = format!("Name: {} -> {name}", self.trial.state.config.name);
            if self.order(&what, Command::Rename { object: Object::Cluster, name: name.clone() }) {
                details.push(detail);
            }
        }
        self.change(&Object::Cluster, &what, &wanted.properties, &wanted.parameters, details);
    }

    /// Nodes, networks and types, and the properties of groups. None of them but types and groups can be made by an order.
    pub(super) fn change_objects(&mut self) {
        for (kind, all) in [(Kind::Node, &self.document.nodes), (Kind::Network, &self.document.networks)] {
            for one in all {
                let what = called(kind, &one.name);
                match find(&self.trial.state, kind, &one.name) {
                    Some(object) => self.change(&object, &what, &one.properties, &one.parameters, Vec::new()),
                    None => self.leave(&what, "it is not in this cluster, and only a node that has it can add it"),
                }
            }
        }
        for one in &self.document.resource_types {
            let Ok(known) = self.trial.state.find_type(&one.name) else { continue };
            let (object, library) = (Object::ResourceType(known.config.name.clone()), known.config.dll_name.clone());
            let what = called(Kind::ResourceType, &one.name);
            let is_any = one.library.is_empty() || same(&one.library, SIMULATED);
            if !is_any && one.library != library {
                self.leave(
                    &what,
                    format!("its library stays '{library}'; unregister the type first to have another one"),
                );
            }
            self.change(&object, &what, &one.properties, &one.parameters, Vec::new());
        }
        for one in &self.document.groups {
            let Some(id) = counterpart(&self.trial.state, one) else { continue };
            let (what, mut details) = self.rename(&Object::Group(id), &one.name);
            details.extend(self.preferred_owners(id, &what, one));
            self.change(&Object::Group(id), &what, &one.properties, &one.parameters, details);
        }
    }

    /// What an object that is here is called, and what changed about that. Letters that differ in case only are changed when the
    /// document is exact.
    pub(super) fn rename(&mut self, object: &Object, name: &str) -> (String, Vec<String>) {
        let present = self.trial.state.name_of(object).unwrap_or_default();
        let what = called(object.kind(), &present);
        if present == name || !self.exact {
            return (what, Vec::new());
        }
        let is_done = self.order(&what, Command::Rename { object: object.clone(), name: name.to_owned() });
        let details = if is_done { vec![format!("Name: {present} -> {name}")] } else { Vec::new() };
        (what, details)
    }

    /// Makes the properties of an object what the document says, and tells it with what differed before.
    pub(super) fn change(
        &mut self,
        object: &Object,
        what: &str,
        properties: &Settings,
        parameters: &Settings,
        mut details: Vec<String>,
    ) {
        let (common, private) = (self.common(object, what, properties), self.private(object, what, parameters));
        let (changes, told) = common;
        if !changes.is_empty() && self.order(what, Command::SetProperties { object: object.clone(), values: changes }) {
            details.extend(told);
        }
        let (changes, told) = private;
        if !changes.is_empty() && self.order(what, Command::SetPrivate { object: object.clone(), values: changes }) {
            details.extend(told);
        }
        if !details.is_empty() {
            self.tell(Step::Change, what, details);
        }
    }

    fn common(&mut self, object: &Object, what: &str, wanted: &Settings) -> (Changes, Vec<String>) {
        let (kind, path) = (object.kind(), object.key());
        let (mut changes, mut told) = (Vec::new(), Vec::new());
        for (name, setting) in wanted {
            let state = &self.trial.state;
            let Some((name, value)) = common_value(state, kind, name, setting, &in_state(state)) else { continue };
            let value = match value {
                Ok(value) => value,
                Err(why) => {
                    self.leave(what, format!("{name}: {why}"));
                    continue;
                }
            };
            let known = property::find(kind, name);
            let present = known.and_then(|known| property::read(&state.hive, known, &path));
            let is_nothing = known.is_some_and(|known| present.is_none() && is_default(known, &value));
            if present.as_ref() == Some(&value) || is_nothing {
                continue;
            }
            if self.would_stop_witness(object, name, value.as_dword()) {
                self.leave(what, "the witness of the quorum stays online");
                continue;
            }
            told.push(match NODE_IDS.contains(&name) {
                true => format!("{name}: {} -> {}", self.node_shown(present.as_ref()), self.node_shown(Some(&value))),
                false => difference(name, present.as_ref(), Some(&value)),
            });
            changes.push((name.to_owned(), Some(value)));
        }
        if !self.exact {
            return (changes, told);
        }
        for known in property::of(kind).filter(|known| !known.read_only && !BY_ORDERS.contains(&known.name)) {
            let hive = &self.trial.state.hive;
            let is_wanted = wanted.keys().any(|name| same(name, known.name));
            let Some(present) = hive.value(&path, known.name).filter(|_| !is_wanted) else { continue };
            let is_changed = !is_default(known, present);
            if is_changed && !self.would_stop_witness(object, known.name, None) {
                told.push(difference(known.name, Some(present), None));
                changes.push((known.name.to_owned(), None));
            }
        }
        (changes, told)
    }

    fn node_shown(&self, value: Option<&Value>) -> String {
        let id = value.and_then(Value::as_dword).map(NodeId);
        id.and_then(|id| self.trial.state.nodes.get(&id))
            .map_or_else(|| "none".to_owned(), |node| node.config.name.clone())
    }

    /// PersistentState says what is online. The quorum resource is, whatever a document says of it or its group.
    fn would_stop_witness(&self, object: &Object, name: &str, value: Option<u32>) -> bool {
        let state = &self.trial.state;
        let Some(witness) = state.chosen_quorum_resource().filter(|_| name == "PersistentState" && value != Some(1))
        else {
            return false;
        };
        // Without a word of its own a resource follows its group.
        *object == Object::Group(witness.group) || (*object == Object::Resource(witness.id) && value == Some(0))
    }

    fn private(&mut self, object: &Object, what: &str, wanted: &Settings) -> (Changes, Vec<String>) {
        let path = object.parameters();
        let (mut changes, mut told) = (Vec::new(), Vec::new());
        for (name, setting) in wanted {
            let state = &self.trial.state;
            match value_here(setting, None, &in_state(state)) {
                Ok(value) if state.hive.value(&path, name) == Some(&value) => {}
                Ok(value) => {
                    told.push(difference(name, state.hive.value(&path, name), Some(&value)));
                    changes.push((name.clone(), Some(value)));
                }
                Err(why) => self.plan.problems.push(Problem { what: what.to_owned(), why: format!("{name}: {why}") }),
            }
        }
        let here = self.trial.state.hive.key(&path).filter(|_| self.exact);
        let here: Vec<(&str, &Value)> = here.iter().flat_map(Key::values).collect();
        for (name, present) in here.into_iter().filter(|(name, _)| !wanted.keys().any(|known| same(known, name))) {
            told.push(difference(name, Some(present), None));
            changes.push((name.to_owned(), None));
        }
        (changes, told)
    }
}

/// `Priority: 2000 -> 3000`.
pub(super) fn difference(name: &str, old: Option<&Value>, new: Option<&Value>) -> String {
    format!("{name}: {} -> {}", shown(old), shown(new))
}

fn shown(value: Option<&Value>) -> String {
    let Some(value) = value else { return "not set".to_owned() };
    if value.as_sz().is_some_and(|text| text.is_empty()) {
        return "empty".to_owned();
    }
    let text = value.to_string();
    match text.char_indices().nth(SHOWN_CHARS) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text,
    }
}
