//! Relations between existing objects: set membership, dependencies, checkpoints.
//!
//! A provider is an object that another object depends on. In exact mode, relations that the
//! document omits are removed. Commands are tried on `scratch`, a copy of the cluster state.

use std::collections::BTreeSet;

use wolfden_api::codes::win32;
use wolfden_api::names::{find as find_name, same};
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, Operation, ProviderChange, Refusal};
use wolfden_engine::state::model::dependency::Expression;
use wolfden_engine::state::{ClusterState, RULE_TYPES};

use super::create::resolve_value;
use super::{
    DiffAction, Part, Planner, ScratchCluster, Subject, find_object, format_names, properties,
};
use crate::Problem;
use crate::document::Resource;
use crate::name_references::{self, id_lookup};

/// The dependencies that a resource has, and those that it should have.
pub(super) struct DependencyChange {
    dependent: Guid,
    subject: Subject,
    old: Expression,
    new: Expression,
}

impl Planner<'_> {
    /// Group sets, affinity rules, and what groups and sets depend on.
    pub(super) fn change_sets(&mut self) {
        // An old dependency could close a cycle with a new member or provider.
        for set in &self.document.group_sets {
            self.remove_old_providers(Kind::GroupSet, &set.name, set.depends_on.as_deref());
        }
        for group in &self.document.groups {
            self.remove_old_providers(Kind::Group, &group.name, group.depends_on.as_deref());
        }

        for set in &self.document.group_sets {
            let Some(object) = find_object(&self.scratch.state, Kind::GroupSet, &set.name) else {
                continue;
            };
            let (subject, mut details) = self.rename(&object, &set.name);
            details.extend(self.change_members(&object, &subject, set.groups.as_deref()));
            self.change_properties(
                &object,
                &subject,
                &set.properties,
                &crate::Settings::new(),
                details,
            );
        }

        for rule in &self.document.affinity_rules {
            let Some(object) = find_object(&self.scratch.state, Kind::AffinityRule, &rule.name)
            else {
                continue;
            };
            let (subject, mut details) = self.rename(&object, &rule.name);
            details.extend(self.change_members(&object, &subject, rule.groups.as_deref()));

            let wanted = RULE_TYPES
                .iter()
                .find(|(type_name, _)| same(type_name, &rule.rule_type))
                .map(|(_, number)| *number);
            let current = self.scratch.state.hive.dword(&object.key(), "RuleType");
            if let Some(number) = wanted.filter(|wanted| Some(*wanted) != current) {
                let batch = Batch::at(object.key()).set_value("RuleType", Value::dword(number));
                if self.try_operation(&subject, Operation::Registry { batch }) {
                    details.push(format!("type -> {}", rule.rule_type));
                }
            }

            let is_enabled = self.scratch.state.hive.dword(&object.key(), "Enabled") != Some(0);
            let should_enable = rule.enabled.unwrap_or(self.exact || is_enabled);
            if should_enable != is_enabled {
                let batch = Batch::at(object.key())
                    .set_value("Enabled", Value::dword(should_enable.into()));
                if self.try_operation(&subject, Operation::Registry { batch }) {
                    details.push(format!("enabled -> {should_enable}"));
                }
            }

            if !details.is_empty() {
                self.record_difference(DiffAction::Change, &subject, details);
            }
        }

        let sets = self
            .document
            .group_sets
            .iter()
            .map(|item| (Kind::GroupSet, &item.name, &item.depends_on));
        let groups =
            self.document.groups.iter().map(|item| (Kind::Group, &item.name, &item.depends_on));
        for (kind, name, providers) in sets.chain(groups) {
            if let Some(object) = find_object(&self.scratch.state, kind, name) {
                let subject =
                    Subject::object(kind, &self.scratch.state.name_of(&object).unwrap_or_default());
                self.change_providers(&object, &subject, providers.as_deref());
            }
        }
    }

    /// Plans the groups of a group set or an affinity rule. Returns the details of the changes.
    fn change_members(
        &mut self,
        set: &Object,
        subject: &Subject,
        wanted: Option<&[String]>,
    ) -> Vec<String> {
        if wanted.is_none() && !self.exact {
            return Vec::new();
        }
        let wanted = wanted.unwrap_or_default();

        let groups = wanted.iter().filter_map(|name| self.scratch.state.find_group(name));
        let ids: BTreeSet<Guid> = groups.map(|group| group.id).collect();

        let current: BTreeSet<Guid> = self.scratch.state.groups_in(set).into_iter().collect();
        let mut details = Vec::new();
        let name = |planner: &Self, id| {
            planner
                .scratch
                .state
                .groups
                .get(&id)
                .map_or_else(String::new, |g| g.config.name.clone())
        };

        for group in current.difference(&ids).copied() {
            if self.try_operation(
                subject,
                Operation::RemoveFromSet { set: Some(set.clone()), group: group.into() },
            ) {
                details.push(format!("without '{}'", name(self, group)));
            }
        }

        for group in ids.difference(&current).copied() {
            // A group is in one set at most.
            if set.kind() == Kind::GroupSet
                && let Some(other) = self.scratch.state.group_set_of(group)
            {
                self.try_operation(
                    subject,
                    Operation::RemoveFromSet { set: Some(other), group: group.into() },
                );
            }
            if self.try_operation(
                subject,
                Operation::AddToSet { set: set.clone(), group: group.into(), domains: None },
            ) {
                details.push(format!("with '{}'", name(self, group)));
            }
        }
        details
    }

    /// Plans the dependencies of a group or a group set. If `wanted` is `None`, the existing
    /// dependencies are removed in exact mode and kept otherwise.
    fn change_providers(&mut self, object: &Object, subject: &Subject, wanted: Option<&[String]>) {
        if wanted.is_none() && !self.exact {
            return;
        }
        let wanted = wanted.unwrap_or_default();

        let providers: BTreeSet<String> =
            self.find_providers(wanted).iter().map(Object::id).collect();
        let current: BTreeSet<String> =
            self.scratch.state.providers(object).iter().map(Object::id).collect();
        if providers == current {
            return;
        }

        let expression =
            providers.iter().map(|id| format!("[{id}]")).collect::<Vec<_>>().join(" and ");
        let change = ProviderChange::All(expression);
        if self
            .try_operation(subject, Operation::SetProviders { dependent: object.clone(), change })
        {
            self.record_difference(
                DiffAction::Change,
                subject,
                vec![format!("depends on {}", format_names(wanted.to_vec()))],
            );
        }
    }

    /// The groups and group sets that the entries of a `depends_on` list name.
    fn find_providers(&self, entries: &[String]) -> Vec<Object> {
        let find = |entry: &String| {
            let (kinds, name) = name_references::provider(entry);
            kinds.iter().find_map(|kind| find_object(&self.scratch.state, *kind, name))
        };
        entries.iter().filter_map(find).collect()
    }

    fn remove_old_providers(&mut self, kind: Kind, name: &str, wanted: Option<&[String]>) {
        if wanted.is_none() && !self.exact {
            return;
        }
        let Some(dependent) = find_object(&self.scratch.state, kind, name) else { return };

        let subject = Subject::object(kind, name);
        let kept = self.find_providers(wanted.unwrap_or_default());
        for provider in self.scratch.state.providers(&dependent) {
            let provider_name = self.scratch.state.name_of(&provider).unwrap_or_default();
            if kept.contains(&provider) {
                continue;
            }
            let change = ProviderChange::Remove(provider);
            if self.try_operation(
                &subject,
                Operation::SetProviders { dependent: dependent.clone(), change },
            ) {
                self.record_difference(
                    DiffAction::Change,
                    &subject,
                    vec![format!("no longer depends on {provider_name}")],
                );
            }
        }
    }

    /// Moves resources into the group that the document names. Their dependencies move with them.
    pub(super) fn move_resources(&mut self) {
        for (group, resource) in self.document.resources() {
            let Some(existing) = self.scratch.state.find_resource(&resource.name) else { continue };
            let id = existing.id;
            let current_group = existing.group;
            let subject = Subject::object(Kind::Resource, &existing.config.name);
            let target = super::create::matching_group(&self.scratch.state, group)
                .filter(|target| *target != current_group);
            let Some(target) = target else { continue };
            if self.replaced.contains(&id) {
                continue;
            }

            let state = &self.scratch.state;
            let is_unshared = state.shared_volume(current_group).is_some()
                && state.groups.get(&target).is_some_and(|group| group.is_available_storage());
            let operation = if is_unshared {
                Operation::UnshareDisk { resource: id.into() }
            } else {
                Operation::ChangeResourceGroup { resource: id.into(), group: target.into() }
            };
            if self.try_operation(&subject, operation) {
                self.record_difference(
                    DiffAction::Change,
                    &subject,
                    vec![format!("moves to group '{}'", group.name)],
                );
            }
        }
    }

    /// Plans the remaining settings of resources. New ones already have most of them from the
    /// import.
    pub(super) fn change_resources(&mut self) {
        for (_, resource) in self.document.resources() {
            let Some(existing) = self.scratch.state.find_resource(&resource.name) else { continue };
            let id = existing.id;
            let type_name = existing.config.type_name.clone();
            if self.replaced.contains(&id) {
                continue;
            }
            if !same(&type_name, &resource.type_name) {
                let reason = format!(
                    "it already exists as a '{type_name}'; delete it first to create a '{}'",
                    resource.type_name
                );
                self.plan
                    .problems
                    .push(Problem::of(Kind::Resource, &resource.name, reason).at("type"));
                continue;
            }

            let (subject, mut details) = self.rename(&Object::Resource(id), &resource.name);
            let key_details = self.change_subkeys(id, &subject, resource);
            if !key_details.is_empty() {
                self.reconfigured.insert(id);
            }
            details.extend(key_details);
            details.extend(self.change_checkpoints(id, &subject, resource));
            self.change_properties(
                &Object::Resource(id),
                &subject,
                &resource.properties,
                &resource.parameters,
                details,
            );
        }
    }

    /// Clears all dependencies that change, because changing them one by one could close a temporary
    /// cycle. Pass the result to [`Planner::add_dependencies`].
    pub(super) fn clear_changed_dependencies(&mut self) -> Vec<DependencyChange> {
        let mut wanted = Vec::new();
        for (group, resource) in self.document.resources() {
            let Some(existing) = self.scratch.state.find_resource(&resource.name) else { continue };
            if self.replaced.contains(&existing.id) {
                continue;
            }

            let find = |name: &str| {
                let found = self.scratch.state.find_resource(name).map(|item| item.id);
                found.ok_or_else(|| {
                    Refusal::new(
                        win32::ERROR_RESOURCE_NOT_FOUND,
                        format!("There is no resource '{name}'."),
                    )
                })
            };
            let expression = match &resource.depends_on {
                Some(text) => Expression::parse(text, find),
                None if self.exact => Ok(Expression::default()),
                // A provider that the document puts into another group cannot stay one.
                None => {
                    let mut kept = existing.config.dependencies.clone();
                    for id in existing.config.dependencies.providers() {
                        let listed = self.document.resource(&self.scratch.state.resource_name(id));
                        if listed.is_some_and(|(other, _)| other.name != group.name) {
                            kept = kept.without(id);
                        }
                    }
                    Ok(kept)
                }
            };
            let expression = expression.map(|remaining| {
                self.replaced.iter().fold(remaining, |remaining, id| remaining.without(*id))
            });

            let subject = Subject::object(Kind::Resource, &existing.config.name);
            match expression {
                Ok(expression) if expression == existing.config.dependencies => {}
                Ok(new) => {
                    let old = existing.config.dependencies.clone();
                    wanted.push(DependencyChange { dependent: existing.id, subject, old, new });
                }
                Err(refusal) => self
                    .plan
                    .problems
                    .push(Problem::new(&subject, refusal.message).at("depends_on")),
            }
        }

        for DependencyChange { dependent, subject, .. } in
            wanted.iter().filter(|change| change.old != Expression::default())
        {
            self.try_operation(
                subject,
                Operation::SetDependencies {
                    dependent: (*dependent).into(),
                    expression: String::new(),
                },
            );
        }
        wanted
    }

    pub(super) fn add_dependencies(&mut self, changes: Vec<DependencyChange>) {
        for DependencyChange { dependent, subject, old, new } in changes {
            let describe = |expression: &Expression| match expression
                .display(|id| self.scratch.state.resource_name(id))
            {
                text if text.is_empty() => "nothing".to_owned(),
                text => text,
            };
            let detail = format!("depends on: {} -> {}", describe(&old), describe(&new));
            if new == Expression::default() || self.set_dependencies(&subject, dependent, &new) {
                self.record_difference(DiffAction::Change, &subject, vec![detail]);
            }
        }
    }

    /// Sets a resource's dependencies, and returns whether that succeeded.
    /// SetClusterResourceDependencyExpression refuses to give a running resource providers that are
    /// not online. A document may do that, so an import is used instead, and the resource stops
    /// until its providers are online.
    fn set_dependencies(
        &mut self,
        subject: &Subject,
        dependent: Guid,
        expression: &Expression,
    ) -> bool {
        let stored = expression.to_stored();
        let operation =
            Operation::SetDependencies { dependent: dependent.into(), expression: stored.clone() };

        // The plan is applied as one batch, within which a resource may still have its original
        // state.
        let is_stopped = |state: &ClusterState| {
            state.resources.get(&dependent).is_none_or(|r| r.state.is_stopped())
        };
        if is_stopped(self.original) && is_stopped(&self.scratch.state) {
            return self.try_operation(subject, operation);
        }

        let trial = ScratchCluster::new(self.scratch.state.clone()).apply_and_record(operation);
        if let Some(refusal) =
            trial.err().filter(|refusal| refusal.code != win32::ERROR_RESOURCE_ONLINE)
        {
            self.plan.problems.push(Problem::new(subject, refusal.message).at("depends_on"));
            return false;
        }

        let key = Object::Resource(dependent).key();
        let text =
            Batch::at("").create_key(key).set_value("DependencyExpression", Value::sz(&stored));
        self.try_operation(subject, Operation::Import { text, exact: false })
    }

    /// Plans the keys below the private properties. Returns the details of the changes.
    fn change_subkeys(&mut self, id: Guid, subject: &Subject, resource: &Resource) -> Vec<String> {
        let mut batch = Batch::at("");
        let mut details = Vec::new();
        let parameters = Object::Resource(id).parameters_key();
        for (path, settings) in &resource.keys {
            let key = format!("{parameters}\\{path}");
            if self.scratch.state.hive.key(&key).is_none() {
                details.push(format!("{path}: new"));
                batch = batch.create_key(&key);
            }

            for (name, setting) in settings {
                let state = &self.scratch.state;
                match resolve_value(setting, None, &id_lookup(state)) {
                    Ok(value) if state.hive.value(&key, name) == Some(&value) => {}
                    Ok(value) => {
                        let value_path = format!("{path}\\{name}");
                        details.push(properties::format_change(
                            &value_path,
                            state.hive.value(&key, name),
                            Some(&value),
                        ));
                        batch = batch.create_key(&key).set_value(name, value);
                    }
                    Err(reason) => self
                        .plan
                        .problems
                        .push(Problem::new(subject, format!("{path}\\{name}: {reason}")).at(path)),
                }
            }
        }

        let hive = &self.scratch.state.hive;
        for part in self.document.withdrawn_from(subject) {
            if let Part::Key(path) = part
                && let Some(key) = hive.key(&format!("{parameters}\\{path}"))
            {
                details.push(format!("{path}: deleted"));
                batch = batch.delete_tree(key.path());
            } else if let Part::KeyValue(path, name) = part
                && let Some(key) = hive.key(&format!("{parameters}\\{path}"))
                && let Some(value) = key.value(name)
            {
                let value_path = format!("{path}\\{name}");
                details.push(properties::format_change(&value_path, Some(value), None));
                batch = batch.create_key(key.path()).delete_value(name);
            }
        }

        let parameters_key =
            if self.exact { self.scratch.state.hive.key(&parameters) } else { None };
        for key in parameters_key.iter().flat_map(|key| key.subkeys()) {
            let is_wanted =
                |path: &String| same(path.split('\\').next().unwrap_or_default(), key.name());
            if !resource.keys.keys().any(is_wanted) {
                details.push(format!("{}: deleted", key.name()));
                batch = batch.delete_tree(key.path());
            }
        }

        if batch.commands.is_empty() || self.try_operation(subject, Operation::Registry { batch }) {
            details
        } else {
            Vec::new()
        }
    }

    /// Plans a resource's checkpoints, and returns the details of the changes. A checkpoint whose
    /// content differs is deleted and added again; an unlisted one is deleted only in exact mode.
    fn change_checkpoints(
        &mut self,
        id: Guid,
        subject: &Subject,
        resource: &Resource,
    ) -> Vec<String> {
        let state = &self.scratch.state;
        let content = |path: &str| {
            state.hive.sz(path, wolfden_api::checkpoint::CONTENT_VALUE).unwrap_or_default()
        };
        let current: Vec<(String, String)> =
            state.checkpoints(id).into_iter().map(|(path, key)| (key, content(&path))).collect();

        let mut details = Vec::new();
        for wanted in &resource.checkpoints {
            let existing = find_name(current.iter(), &wanted.key, |(key, _)| key);
            if existing.is_some_and(|(_, content)| *content == wanted.content) {
                continue;
            }

            let key = wanted.key.clone();
            let content = wanted.content.clone();
            if existing.is_some() {
                self.try_operation(
                    subject,
                    Operation::DeleteCheckpoint { resource: id.into(), key: key.clone() },
                );
            }
            if self.try_operation(
                subject,
                Operation::AddCheckpoint { resource: id.into(), key, content },
            ) {
                details.push(format!("checkpoint of '{}'", wanted.key));
            }
        }

        let is_wanted =
            |key: &str| resource.checkpoints.iter().any(|wanted| same(&wanted.key, key));
        for (key, _) in current.iter().filter(|(key, _)| !is_wanted(key)) {
            if self.removes_part(subject, Part::Checkpoint, key)
                && self.try_operation(
                    subject,
                    Operation::DeleteCheckpoint { resource: id.into(), key: key.clone() },
                )
            {
                details.push(format!("no checkpoint of '{key}'"));
            }
        }
        details
    }
}
