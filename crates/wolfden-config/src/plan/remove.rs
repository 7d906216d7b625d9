//! Deletes the objects that the document does not have: all in exact mode, and otherwise those
//! that are withdrawn and that nothing else needs.

use std::collections::BTreeSet;

use wolfden_api::names::{fold, same};
use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, Operation, ProviderChange};
use wolfden_engine::state::properties::common;
use wolfden_engine::state::{ImportItem, Resource};

use super::{DiffAction, Planner, Subject};
use crate::scratch_cluster::ScratchCluster;

impl Planner<'_> {
    /// Deletes surplus group sets and affinity rules. Runs first, because their groups may join
    /// another set.
    pub(super) fn remove_sets(&mut self) {
        let sets = self.scratch.state.objects(Kind::GroupSet).into_iter().filter(|(_, name)| {
            !self.document.group_sets.iter().any(|item| same(&item.name, name))
        });
        let rules =
            self.scratch.state.objects(Kind::AffinityRule).into_iter().filter(|(_, name)| {
                !self.document.affinity_rules.iter().any(|item| same(&item.name, name))
            });

        let surplus = sets.chain(rules).filter(|(set, name)| self.removes(set.kind(), name));
        for (set, name) in surplus.collect::<Vec<(Object, String)>>() {
            let subject = Subject::object(set.kind(), &name);
            for dependent in self.scratch.state.dependents_of(&set) {
                let change = ProviderChange::Remove(set.clone());
                self.try_operation(&subject, Operation::SetProviders { dependent, change });
            }
            if self.try_operation(&subject, Operation::DeleteSet { set }) {
                self.record_difference(DiffAction::Delete, &subject, Vec::new());
            }
        }
    }

    /// Deletes surplus groups, resources and types, after references to them were removed.
    pub(super) fn remove(&mut self) {
        if !self.exact && self.document.withdrawn.is_empty() {
            return;
        }
        if !self.exact {
            self.find_withdrawn();
        }

        let wanted: BTreeSet<Guid> = self
            .document
            .groups
            .iter()
            .filter_map(|item| super::create::matching_group(&self.scratch.state, item))
            .collect();
        let groups =
            self.scratch.state.groups.values().filter(|g| !wanted.contains(&g.id) && !g.deleting);
        let groups = groups.filter(|g| !crate::CORE_GROUP_TYPES.contains(&g.config.group_type));
        let groups = groups.filter(|g| self.removes(Kind::Group, &g.config.name));

        for (group, name, count) in
            groups.map(|g| (g.id, g.config.name.clone(), g.resources.len())).collect::<Vec<_>>()
        {
            let subject = Subject::object(Kind::Group, &name);
            if let Some(kept) = self.find_kept(|resource| resource.group == group) {
                self.skip(&subject, format!("it stays, because it still holds '{kept}'"));
                continue;
            }
            if self.is_witness_matching(|witness| witness.group == group) {
                self.plan.deferred.push(format!(
                    "{subject} will be deleted when the quorum configuration changes"
                ));
                continue;
            }

            if self.try_operation(
                &subject,
                Operation::DeleteGroup { group: group.into(), force: true },
            ) {
                let details = if count == 0 {
                    Vec::new()
                } else {
                    vec![format!("with everything in it ({count})")]
                };
                self.record_difference(DiffAction::Delete, &subject, details);
            }
        }

        self.remove_resources();
        self.remove_types();
    }

    /// Decides which of the withdrawn resources go. The witness, the cluster's name and the providers
    /// of a resource that stays do not.
    fn find_withdrawn(&mut self) {
        let state = &self.scratch.state;
        let witness = state.chosen_quorum_resource().filter(|_| self.plan.quorum.is_none());
        let is_needed = |resource: &Resource| {
            witness.is_some_and(|witness| witness.id == resource.id)
                || (resource.config.class.is_name() && state.is_core_resource(resource.id))
        };
        let is_surplus = |resource: &&Resource| {
            let name = &resource.config.name;
            self.is_withdrawn(Kind::Resource, name) && self.document.resource(name).is_none()
        };
        let (needed, surplus): (Vec<&Resource>, Vec<&Resource>) =
            state.resources.values().filter(is_surplus).partition(|resource| is_needed(resource));
        let needed: Vec<String> = needed.iter().map(|item| item.config.name.clone()).collect();
        self.withdrawn = surplus.iter().map(|resource| resource.id).collect();
        self.withdrawn.extend(&self.replaced);
        for name in needed {
            self.skip(
                &Subject::object(Kind::Resource, &name),
                "it stays, because the cluster uses it",
            );
        }

        while let Some((provider, dependent)) = self.withdrawn.iter().find_map(|id| {
            Some((*id, self.find_kept(|resource| resource.config.dependencies.contains(*id))?))
        }) {
            self.withdrawn.remove(&provider);
            let name = self.scratch.state.resource_name(provider);
            let reason = format!("it stays, because '{dependent}' depends on it");
            self.skip(&Subject::object(Kind::Resource, &name), reason);
        }
    }

    /// The name of a resource that the plan keeps although the mode is not exact.
    fn find_kept(&self, predicate: impl Fn(&Resource) -> bool) -> Option<String> {
        let state = &self.scratch.state;
        let is_kept = |resource: &&Resource| {
            let is_deleting = state.groups.get(&resource.group).is_some_and(|group| group.deleting);
            !self.exact && !self.withdrawn.contains(&resource.id) && !is_deleting
        };
        let mut matching = state.resources.values().filter(|resource| predicate(resource));
        matching.find(is_kept).map(|resource| resource.config.name.clone())
    }

    /// A resource that was renamed in the file must not run twice. If the plan creates resources while
    /// withdrawn ones run, it is reduced to stopping those, and a later plan does the rest.
    pub(super) fn stop_withdrawn_first(&mut self) {
        let creates = self.plan.differences.iter().any(|difference| {
            let is_role = matches!(
                difference.subject,
                Subject::Item(ImportItem::Object(Kind::Group | Kind::Resource, _))
            );
            is_role && difference.action == DiffAction::Create
        });
        let state = self.original;
        let withdrawn = self.withdrawn.iter().filter_map(|id| state.resources.get(id));
        let running: Vec<&Resource> = withdrawn
            .filter(|resource| {
                !resource.state.is_stopped() && !state.is_quorum_resource(resource.id)
            })
            .collect();
        if !creates || running.is_empty() || !self.plan.problems.is_empty() {
            return;
        }

        self.scratch = ScratchCluster::new(state.clone());
        self.plan.retries.clear();
        self.plan.quorum = None;
        self.plan.deferred =
            vec!["the changes are made once the resources to be deleted are offline".to_owned()];
        for resource in running {
            let subject = Subject::object(Kind::Resource, &resource.config.name);
            self.try_operation(&subject, stop(resource.id));
        }
    }

    fn is_witness_matching(&self, predicate: impl Fn(&Resource) -> bool) -> bool {
        let state = &self.scratch.state;
        state
            .resources
            .values()
            .any(|resource| state.is_quorum_resource(resource.id) && predicate(resource))
    }

    /// Deletes dependents before their providers. A running resource is taken offline, and deleted
    /// by the next plan.
    fn remove_resources(&mut self) {
        let state = &self.scratch.state;
        let mut wanted: BTreeSet<String> =
            self.document.resources().map(|(_, item)| fold(&item.name)).collect();
        // A file need not list what a new cluster is given: its witness, its name and its addresses.
        wanted.extend(
            self.document.quorum.iter().filter_map(|quorum| quorum.witness.as_deref()).map(fold),
        );
        let is_cluster_name =
            |r: &&Resource| r.config.class.is_name() && state.is_core_resource(r.id);
        if let Some(name) = state.resources.values().find(is_cluster_name)
            && wanted.insert(fold(&name.config.name))
        {
            let addresses = name.config.dependencies.providers();
            wanted.extend(addresses.map(|id| fold(&state.resource_name(id))));
        }

        let is_wanted = |name: &str| wanted.contains(&fold(name));
        let resources = self.scratch.state.resources.values();
        let surplus =
            resources.filter(|r| self.replaced.contains(&r.id) || !is_wanted(&r.config.name));
        let surplus = surplus.filter(|r| self.exact || self.withdrawn.contains(&r.id));
        let surplus = surplus
            .filter(|r| self.scratch.state.groups.get(&r.group).is_some_and(|g| !g.deleting));
        let mut surplus: Vec<(Guid, String)> =
            surplus.map(|r| (r.id, r.config.name.clone())).collect();

        while !surplus.is_empty() {
            let resources = &self.scratch.state.resources;
            let is_needed =
                |id: Guid| resources.values().any(|r| r.config.dependencies.contains(id));
            // If a remaining resource still depends on a surplus one, the engine refuses the
            // deletion.
            let next = surplus.iter().position(|(id, _)| !is_needed(*id)).unwrap_or(0);
            let (resource, name) = surplus.remove(next);

            let subject = Subject::object(Kind::Resource, &name);
            if self.is_witness_matching(|witness| witness.id == resource) {
                self.plan.deferred.push(format!(
                    "{subject} will be deleted when the quorum configuration changes"
                ));
                continue;
            }

            let is_inactive =
                self.scratch.state.resources.get(&resource).is_some_and(|r| r.state.is_stopped());
            let operation = match is_inactive {
                true => Operation::DeleteResource { resource: resource.into() },
                false => stop(resource),
            };

            if !self.try_operation(&subject, operation) {
                continue;
            }
            if !is_inactive {
                self.plan.deferred.push(format!("{subject} will be deleted when it is offline"));
            }
            self.record_difference(DiffAction::Delete, &subject, Vec::new());
        }
    }

    /// Deletes the resource types that the document neither lists nor uses.
    fn remove_types(&mut self) {
        let listed = self.document.resource_types.iter().map(|item| &item.name);
        let used = self.document.resources().map(|(_, item)| &item.type_name);
        let wanted: BTreeSet<String> = listed.chain(used).map(|name| fold(name)).collect();
        let types = self.scratch.state.types.values().map(|existing| existing.config.name.clone());
        let surplus = types
            .filter(|name| !wanted.contains(&fold(name)) && self.removes(Kind::ResourceType, name));
        for name in surplus.collect::<Vec<_>>() {
            let subject = Subject::object(Kind::ResourceType, &name);
            if let Some(kept) = self.find_kept(|r| same(&r.config.type_name, &name)) {
                self.skip(&subject, format!("it stays, because '{kept}' has this type"));
            } else if self
                .scratch
                .state
                .resources
                .values()
                .any(|r| same(&r.config.type_name, &name))
            {
                self.plan
                    .deferred
                    .push(format!("{subject} will be deleted when its resources are gone"));
            } else if self.try_operation(&subject, Operation::DeleteType { name: name.into() }) {
                self.record_difference(DiffAction::Delete, &subject, Vec::new());
            }
        }
    }
}

/// Not OfflineResource, which is refused while the resource is pending.
fn stop(resource: Guid) -> Operation {
    let values = vec![(common::resource::PERSISTENT_STATE.to_owned(), Some(Value::dword(0)))];
    Operation::SetProperties { object: Object::Resource(resource), values }
}
