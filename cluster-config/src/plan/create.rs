//! Creates missing objects: groups, resources and types by one import, sets and rules by their own orders.
//!
//! The imported registry text holds only the new objects, plus any existing ones they need, such as a group that gains
//! a resource.

use clusreg::{Batch, Value, ValueType, VecMap};
use cluster_api::names::{find as find_name, fold, same};
use cluster_api::rpc::Kind;
use cluster_engine::state::RULE_TYPES;
use cluster_engine::state::dependency::Expression;
use cluster_engine::state::{ClusterState, Command, Fate, Object, property};
use cluster_engine::{Guid, Refusal, code};

use super::{Planner, Step, called, find};
use crate::document::{Document, Group, Resource};
use crate::references::{in_state, resolve};
use crate::setting::{Setting, Settings};
use crate::{NODE_IDS, Problem, SIMULATED, made_id};

/// The types of groups that every cluster has one of: the group of the cluster itself and that of unused disks.
const SINGLE_GROUPS: [u32; 2] = [1, 2];
/// The type of a group that does not say one.
const ORDINARY_GROUP: u32 = 9999;

/// The group of the cluster that a group of the document is.
pub(super) fn counterpart(state: &ClusterState, group: &Group) -> Option<Guid> {
    let single = group.group_type.filter(|kind| SINGLE_GROUPS.contains(kind));
    let by_type = single.and_then(|kind| state.groups.values().find(|known| known.config.group_type == kind));
    by_type.or_else(|| state.find_group(&group.name)).map(|known| known.id)
}

/// The ids of all groups and resources of the document by their folded names, whether they are here already or not.
struct Ids {
    groups: VecMap<String, Guid>,
    resources: VecMap<String, Guid>,
}

impl Ids {
    fn of(state: &ClusterState, document: &Document) -> Ids {
        let new = |kind, name: &str| {
            // The same name may have been given and deleted before.
            let free = |id: &Guid| !state.groups.contains_key(id) && !state.resources.contains_key(id);
            (state.applied..).map(|salt| made_id(kind, name, salt)).find(free).expect("few ids are taken")
        };
        let group = |one: &Group| counterpart(state, one).unwrap_or_else(|| new(Kind::Group, &one.name));
        let resource = |one: &Resource| {
            let known = state.find_resource(&one.name).map(|known| known.id);
            known.unwrap_or_else(|| new(Kind::Resource, &one.name))
        };
        Ids {
            groups: document.groups.iter().map(|one| (fold(&one.name), group(one))).collect(),
            resources: document.resources().map(|(_, one)| (fold(&one.name), resource(one))).collect(),
        }
    }

    fn find(&self, state: &ClusterState, kind: Kind, name: &str) -> Option<String> {
        let new = match kind {
            Kind::Group => self.groups.get(&fold(name)),
            Kind::Resource => self.resources.get(&fold(name)),
            Kind::Cluster
            | Kind::Node
            | Kind::ResourceType
            | Kind::Network
            | Kind::NetInterface
            | Kind::GroupSet
            | Kind::AffinityRule => None,
        };
        new.map(ToString::to_string).or_else(|| in_state(state)(kind, name))
    }
}

impl Planner<'_> {
    /// Makes every type, group and resource of the document that is not here.
    pub(super) fn create(&mut self) {
        let ids = Ids::of(&self.trial.state, self.document);
        let mut text = Batch::at("");
        for new in &self.document.resource_types {
            if self.trial.state.find_type(&new.name).is_ok() {
                continue;
            }
            let library = if new.library.is_empty() { SIMULATED } else { &new.library };
            let key = format!("ResourceTypes\\{}", new.name);
            text = text.create_key(&key).set_value("DllName", Value::sz(library));
            text = text.set_value("Name", Value::sz(new.display_name.as_ref().unwrap_or(&new.name)));
            text = self.with_properties(text, &ids, Kind::ResourceType, &new.properties);
            text = self.with_parameters(text, &ids, &format!("{key}\\Parameters"), &new.parameters);
        }
        for group in &self.document.groups {
            let is_new = counterpart(&self.trial.state, group).is_none();
            let is_here = |one: &&Resource| self.trial.state.find_resource(&one.name).is_some();
            let new: Vec<&Resource> = group.resources.iter().filter(|one| !is_here(one)).collect();
            if !is_new && new.is_empty() {
                continue;
            }
            let key = format!("Groups\\{}", ids.groups[&fold(&group.name)]);
            let id_of = |resource: &Resource| ids.resources[&fold(&resource.name)];
            let contents = new.iter().map(|one| id_of(one).to_string());
            text = text.create_key(&key).set_value("Contains", Value::multi_sz(contents));
            if is_new {
                text = self.with_group(text, &ids, &key, group);
            }
            for resource in new {
                text = self.with_resource(text, &ids, &format!("Resources\\{}", id_of(resource)), group, resource);
            }
        }
        if !text.commands.is_empty() {
            self.import(text);
        }
    }

    fn with_group(&mut self, text: Batch, ids: &Ids, key: &str, group: &Group) -> Batch {
        let group_type = group.group_type.unwrap_or(ORDINARY_GROUP);
        let mut text = text.set_value("Name", Value::sz(&group.name)).set_value("GroupType", Value::dword(group_type));
        if let Some(owners) = &group.preferred_owners {
            let owners = self.node_ids(&called(Kind::Group, &group.name), owners);
            text = text.set_value("PreferredOwners", Value::multi_sz(owners));
        }
        text = self.with_properties(text, ids, Kind::Group, &group.properties);
        self.with_parameters(text, ids, &format!("{key}\\Parameters"), &group.parameters)
    }

    fn with_resource(&mut self, text: Batch, ids: &Ids, key: &str, group: &Group, resource: &Resource) -> Batch {
        let what = called(Kind::Resource, &resource.name);
        let mut text = text.create_key(key).set_value("Name", Value::sz(&resource.name));
        text = text.set_value("Type", Value::sz(&resource.type_name));
        if let Some(owners) = &resource.possible_owners {
            let owners = self.node_ids(&what, owners);
            if !owners.is_empty() && owners.len() < self.trial.state.nodes.len() {
                text = text.set_value("PossibleOwners", Value::multi_sz(owners));
            }
        }
        if let Some(expression) = &resource.depends_on {
            let find = |name: &str| {
                let here = find_name(group.resources.iter(), name, |one| &one.name);
                let id = here.map(|one| ids.resources[&fold(&one.name)]);
                id.or_else(|| self.trial.state.find_resource(name).map(|one| one.id)).ok_or_else(|| {
                    let text = format!("It depends on '{name}', and there is no such resource.");
                    Refusal::new(code::ERROR_RESOURCE_NOT_FOUND, text)
                })
            };
            match Expression::parse(expression, find) {
                Ok(expression) => {
                    let expression = self.replaced.iter().fold(expression, |all, id| all.without(*id));
                    text = text.set_value("DependencyExpression", Value::sz(&expression.stored()));
                }
                Err(refusal) => self.plan.problems.push(Problem { what, why: refusal.message }),
            }
        }
        text = self.with_properties(text, ids, Kind::Resource, &resource.properties);
        text = self.with_parameters(text, ids, &format!("{key}\\Parameters"), &resource.parameters);
        for (path, settings) in &resource.keys {
            let path = format!("{key}\\Parameters\\{path}");
            text = self.with_parameters(text.create_key(&path), ids, &path, settings);
        }
        text
    }

    /// Common properties, which were checked before.
    fn with_properties(&self, mut text: Batch, ids: &Ids, kind: Kind, properties: &Settings) -> Batch {
        let find = |kind: Kind, name: &str| ids.find(&self.trial.state, kind, name);
        for (name, setting) in properties {
            if let Some((name, Ok(value))) = common_value(&self.trial.state, kind, name, setting, &find) {
                text = text.set_value(name, value);
            }
        }
        text
    }

    fn with_parameters(&mut self, mut text: Batch, ids: &Ids, key: &str, parameters: &Settings) -> Batch {
        if parameters.is_empty() {
            return text;
        }
        text = text.create_key(key);
        for (name, setting) in parameters {
            match value_here(setting, None, &|kind, name| ids.find(&self.trial.state, kind, name)) {
                Ok(value) => text = text.set_value(name, value),
                Err(why) => self.plan.problems.push(Problem { what: format!("'{name}' in '{key}'"), why }),
            }
        }
        text
    }

    fn import(&mut self, text: Batch) {
        const WHAT: &str = "the objects to create";
        let imported = match self.trial.state.try_import(&text, false) {
            Ok(imported) => imported,
            Err(refusal) => {
                self.plan.problems.push(Problem { what: WHAT.to_owned(), why: refusal.message });
                return;
            }
        };
        for row in imported.rows {
            let detail = Some(row.detail.clone()).filter(|detail| !detail.is_empty()).into_iter().collect();
            match row.fate {
                Fate::Created => self.tell(Step::Create, &row.what, detail),
                Fate::Changed => self.tell(Step::Change, &row.what, detail),
                Fate::LeftOut => self.plan.problems.push(Problem { what: row.what, why: row.detail }),
            }
        }
        self.order(WHAT, Command::Import { text, exact: false });
    }

    /// Group sets and affinity rules that are not here. Their groups come into them with the changes.
    pub(super) fn create_sets(&mut self) {
        for set in &self.document.group_sets {
            if find(&self.trial.state, Kind::GroupSet, &set.name).is_none() {
                let id = made_id(Kind::GroupSet, &set.name, self.trial.state.applied);
                self.create_set(Object::GroupSet(id), &set.name, Vec::new(), Vec::new());
            }
        }
        for rule in &self.document.affinity_rules {
            if find(&self.trial.state, Kind::AffinityRule, &rule.name).is_none() {
                let known = RULE_TYPES.iter().find(|(word, _)| same(word, &rule.rule_type));
                let settings = known.map(|(_, number)| ("RuleType".to_owned(), *number)).into_iter().collect();
                self.create_set(
                    Object::AffinityRule(rule.name.clone()),
                    &rule.name,
                    settings,
                    vec![rule.rule_type.clone()],
                );
            }
        }
    }

    fn create_set(&mut self, set: Object, name: &str, settings: Vec<(String, u32)>, details: Vec<String>) {
        let what = called(set.kind(), name);
        if self.order(&what, Command::CreateSet { set, name: name.to_owned(), settings }) {
            self.tell(Step::Create, &what, details);
        }
    }

    /// Ids of nodes by their names; those that are not here are told.
    pub(super) fn node_ids(&mut self, what: &str, names: &[String]) -> Vec<String> {
        let mut ids = Vec::new();
        for name in names {
            match self.trial.state.find_node(name) {
                Some(node) => ids.push(node.id.to_string()),
                None => self.leave(what, format!("its owner '{name}' is not here")),
            }
        }
        ids
    }
}

/// A common property as the registry has it: its name, and its value or the node that is not here.
pub(super) fn common_value(
    state: &ClusterState,
    kind: Kind,
    name: &str,
    setting: &Setting,
    find: &dyn Fn(Kind, &str) -> Option<String>,
) -> Option<(&'static str, Result<Value, String>)> {
    let known = property::find(kind, name)?;
    let value = match setting {
        Setting::Text(node) if NODE_IDS.contains(&known.name) => {
            let found = state.find_node(node).map(|node| Value::dword(node.id.0));
            found.ok_or_else(|| format!("node '{node}' is not here"))
        }
        setting => value_here(setting, Some(known.kind), find),
    };
    Some((known.name, value))
}

/// The value of a setting, with ids in place of references.
pub(super) fn value_here(
    setting: &Setting,
    kind: Option<ValueType>,
    find: &dyn Fn(Kind, &str) -> Option<String>,
) -> Result<Value, String> {
    let mut setting = setting.clone();
    for text in setting.texts() {
        *text = resolve(text, find);
    }
    setting.value(kind)
}
