//! Relations between existing objects: set membership, dependencies, checkpoints.

use clusreg::{Batch, Value, VecSet};
use cluster_api::names::{find as find_name, same};
use cluster_api::rpc::Kind;
use cluster_engine::state::RULE_TYPES;
use cluster_engine::state::dependency::Expression;
use cluster_engine::state::{Command, Object, Providers};
use cluster_engine::{Guid, Refusal, code};

use super::create::value_here;
use super::{Planner, Step, called, compare, find, shown};
use crate::Problem;
use crate::document::Resource;
use crate::references::in_state;

impl Planner<'_> {
    /// Group sets, affinity rules, and what groups and sets depend on.
    pub(super) fn change_sets(&mut self) {
        for set in &self.document.group_sets {
            let Some(object) = find(&self.trial.state, Kind::GroupSet, &set.name) else { continue };
            let (what, mut details) = self.rename(&object, &set.name);
            details.extend(self.groups_of(&object, &what, set.groups.as_deref()));
            self.change(&object, &what, &set.properties, &crate::Settings::new(), details);
        }
        for rule in &self.document.affinity_rules {
            let Some(object) = find(&self.trial.state, Kind::AffinityRule, &rule.name) else { continue };
            let (what, mut details) = self.rename(&object, &rule.name);
            details.extend(self.groups_of(&object, &what, rule.groups.as_deref()));
            let wanted = RULE_TYPES.iter().find(|(word, _)| same(word, &rule.rule_type)).map(|(_, number)| *number);
            let present = self.trial.state.hive.dword(&object.key(), "RuleType");
            if let Some(number) = wanted.filter(|wanted| Some(*wanted) != present) {
                let batch = Batch::at(object.key()).set_value("RuleType", Value::dword(number));
                if self.order(&what, Command::Registry { batch }) {
                    details.push(format!("type -> {}", rule.rule_type));
                }
            }
            if !details.is_empty() {
                self.tell(Step::Change, &what, details);
            }
        }
        let sets = self.document.group_sets.iter().map(|one| (Kind::GroupSet, &one.name, &one.depends_on));
        let groups = self.document.groups.iter().map(|one| (Kind::Group, &one.name, &one.depends_on));
        for (kind, name, providers) in sets.chain(groups) {
            if let Some(object) = find(&self.trial.state, kind, name) {
                let what = called(kind, &self.trial.state.name_of(&object).unwrap_or_default());
                self.providers(&object, &what, providers.as_deref());
            }
        }
    }

    fn groups_of(&mut self, set: &Object, what: &str, wanted: Option<&[String]>) -> Vec<String> {
        let Some(wanted) = wanted.or(self.exact.then_some(&[])) else { return Vec::new() };
        let mut ids = VecSet::new();
        for name in wanted {
            match self.trial.state.find_group(name) {
                Some(group) => drop(ids.insert(group.id)),
                None => self.leave(what, format!("its group '{name}' is not here")),
            }
        }
        let present: VecSet<Guid> = self.trial.state.groups_in(set).into_iter().collect();
        let mut details = Vec::new();
        let name = |planner: &Self, id| {
            planner.trial.state.groups.get(&id).map_or_else(String::new, |g| g.config.name.clone())
        };
        for group in present.difference(&ids).copied() {
            if self.order(what, Command::RemoveFromSet { set: Some(set.clone()), group }) {
                details.push(format!("without '{}'", name(self, group)));
            }
        }
        for group in ids.difference(&present).copied() {
            // A group is in one set at most.
            if let Some(other) = self.trial.state.set_of(group).filter(|_| set.kind() == Kind::GroupSet) {
                self.order(what, Command::RemoveFromSet { set: Some(other), group });
            }
            if self.order(what, Command::AddToSet { set: set.clone(), group, domains: None }) {
                details.push(format!("with '{}'", name(self, group)));
            }
        }
        details
    }

    fn providers(&mut self, object: &Object, what: &str, wanted: Option<&[String]>) {
        let Some(wanted) = wanted.or(self.exact.then_some(&[])) else { return };
        let mut providers = VecSet::new();
        for name in wanted {
            let found =
                find(&self.trial.state, Kind::Group, name).or_else(|| find(&self.trial.state, Kind::GroupSet, name));
            match found {
                Some(provider) => drop(providers.insert(provider.id())),
                None => self.leave(what, format!("it depends on '{name}', which is not here")),
            }
        }
        let present: VecSet<String> = self.trial.state.providers(object).iter().map(Object::id).collect();
        if providers == present {
            return;
        }
        let expression = providers.iter().map(|id| format!("[{id}]")).collect::<Vec<_>>().join(" and ");
        let change = Providers::All(expression);
        if self.order(what, Command::SetProviders { dependent: object.clone(), change }) {
            self.tell(Step::Change, what, vec![format!("depends on {}", shown(wanted.to_vec()))]);
        }
    }

    /// Resources that stand in another group than the document says. What they depend on goes along.
    pub(super) fn regroup(&mut self) {
        for (group, resource) in self.document.resources() {
            let Some(known) = self.trial.state.find_resource(&resource.name) else { continue };
            let (id, home, what) = (known.id, known.group, called(Kind::Resource, &known.config.name));
            let to = super::create::counterpart(&self.trial.state, group).filter(|to| *to != home);
            let Some(to) = to.filter(|_| !self.replaced.contains(&id)) else { continue };
            if self.order(&what, Command::ChangeResourceGroup { resource: id, group: to }) {
                self.tell(Step::Change, &what, vec![format!("goes to group '{}'", group.name)]);
            }
        }
    }

    /// Everything else about resources: those that are new have most of it already, and differ in nothing.
    pub(super) fn change_resources(&mut self) {
        for (_, resource) in self.document.resources() {
            let Some(known) = self.trial.state.find_resource(&resource.name) else { continue };
            let (id, type_name) = (known.id, known.config.type_name.clone());
            if self.replaced.contains(&id) {
                continue;
            }
            if !same(&type_name, &resource.type_name) {
                let why = format!("it is a '{type_name}' here; delete it first to have a '{}'", resource.type_name);
                self.plan.problems.push(Problem { what: called(Kind::Resource, &resource.name), why });
                continue;
            }
            let (what, mut details) = self.rename(&Object::Resource(id), &resource.name);
            details.extend(self.keys(id, &what, resource));
            details.extend(self.checkpoints(id, &what, resource));
            self.change(&Object::Resource(id), &what, &resource.properties, &resource.parameters, details);
        }
    }

    /// All dependencies at once: one after the other they could close a circle that is neither there nor here.
    pub(super) fn change_dependencies(&mut self) {
        let mut wanted = Vec::new();
        for (_, resource) in self.document.resources() {
            let Some(known) = self.trial.state.find_resource(&resource.name) else { continue };
            if self.replaced.contains(&known.id) {
                continue;
            }
            let find = |name: &str| {
                let found = self.trial.state.find_resource(name).map(|one| one.id);
                found.ok_or_else(|| {
                    Refusal::new(code::ERROR_RESOURCE_NOT_FOUND, format!("There is no resource '{name}'."))
                })
            };
            let expression = match &resource.depends_on {
                Some(text) => Expression::parse(text, find),
                None if self.exact => Ok(Expression::default()),
                None => continue,
            };
            let expression = expression.map(|all| self.replaced.iter().fold(all, |all, id| all.without(*id)));
            let what = called(Kind::Resource, &known.config.name);
            match expression {
                Ok(expression) if expression == known.config.dependencies => {}
                Ok(expression) => wanted.push((known.id, what, known.config.dependencies.clone(), expression)),
                Err(refusal) => self.plan.problems.push(Problem { what, why: refusal.message }),
            }
        }
        for (dependent, what, ..) in wanted.iter().filter(|(_, _, present, _)| *present != Expression::default()) {
            self.order(what, Command::SetDependencies { dependent: *dependent, expression: String::new() });
        }
        for (dependent, what, present, expression) in wanted {
            let name = |expression: &Expression| match expression.display(|id| self.trial.state.resource_name(id)) {
                text if text.is_empty() => "nothing".to_owned(),
                text => text,
            };
            let detail = format!("depends on: {} -> {}", name(&present), name(&expression));
            let command = Command::SetDependencies { dependent, expression: expression.stored() };
            if expression == Expression::default() || self.order(&what, command) {
                self.tell(Step::Change, &what, vec![detail]);
            }
        }
    }

    /// Keys below the private properties.
    fn keys(&mut self, id: Guid, what: &str, resource: &Resource) -> Vec<String> {
        let (mut batch, mut details) = (Batch::at(""), Vec::new());
        let parameters = Object::Resource(id).parameters();
        for (path, settings) in &resource.keys {
            let key = format!("{parameters}\\{path}");
            if self.trial.state.hive.key(&key).is_none() {
                details.push(format!("{path}: new"));
                batch = batch.create_key(&key);
            }
            for (name, setting) in settings {
                let state = &self.trial.state;
                match value_here(setting, None, &in_state(state)) {
                    Ok(value) if state.hive.value(&key, name) == Some(&value) => {}
                    Ok(value) => {
                        let name_below = format!("{path}\\{name}");
                        details.push(compare::difference(&name_below, state.hive.value(&key, name), Some(&value)));
                        batch = batch.create_key(&key).set_value(name, value);
                    }
                    Err(why) => self
                        .plan
                        .problems
                        .push(Problem { what: what.to_owned(), why: format!("{path}\\{name}: {why}") }),
                }
            }
        }
        let here = self.trial.state.hive.key(&parameters).filter(|_| self.exact);
        for key in here.iter().flat_map(|key| key.subkeys()) {
            let is_wanted = |path: &String| same(path.split('\\').next().unwrap_or_default(), key.name());
            if !resource.keys.keys().any(is_wanted) {
                details.push(format!("{}: deleted", key.name()));
                batch = batch.delete_tree(key.path());
            }
        }
        if batch.commands.is_empty() || self.order(what, Command::Registry { batch }) { details } else { Vec::new() }
    }

    fn checkpoints(&mut self, id: Guid, what: &str, resource: &Resource) -> Vec<String> {
        let state = &self.trial.state;
        let content = |path: &str| state.hive.sz(path, cluster_api::checkpoint::CONTENT_VALUE).unwrap_or_default();
        let present: Vec<(String, String)> =
            state.checkpoints(id).into_iter().map(|(path, key)| (key, content(&path))).collect();
        let mut details = Vec::new();
        for wanted in &resource.checkpoints {
            let known = find_name(present.iter(), &wanted.key, |(key, _)| key);
            if known.is_some_and(|(_, content)| *content == wanted.content) {
                continue;
            }
            let (key, content) = (wanted.key.clone(), wanted.content.clone());
            if known.is_some() {
                self.order(what, Command::DeleteCheckpoint { resource: id, key: key.clone() });
            }
            if self.order(what, Command::AddCheckpoint { resource: id, key, content }) {
                details.push(format!("checkpoint of '{}'", wanted.key));
            }
        }
        let is_wanted = |key: &str| resource.checkpoints.iter().any(|wanted| same(&wanted.key, key));
        let is_exact = self.exact;
        for (key, _) in present.iter().filter(|(key, _)| is_exact && !is_wanted(key)) {
            if self.order(what, Command::DeleteCheckpoint { resource: id, key: key.clone() }) {
                details.push(format!("no checkpoint of '{key}'"));
            }
        }
        details
    }
}
