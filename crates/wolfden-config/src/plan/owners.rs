//! Preferred owners of groups and possible owners of resources.

use std::collections::BTreeSet;

use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, NodeId, Operation};
use wolfden_engine::state::Resource as ExistingResource;

use super::{DiffAction, Planner, Subject, format_names};
use crate::document::{Group, Resource};

impl Planner<'_> {
    /// Plans a group's preferred owners. Returns the details of the change.
    pub(super) fn change_preferred_owners(
        &mut self,
        id: Guid,
        subject: &Subject,
        group: &Group,
    ) -> Vec<String> {
        let current = self
            .scratch
            .state
            .groups
            .get(&id)
            .map(|existing| existing.config.preferred_owners.clone())
            .unwrap_or_default();
        let nodes: Vec<NodeId> = match &group.preferred_owners {
            Some(names) => self
                .node_ids(subject, names)
                .iter()
                .filter_map(|id| id.parse().ok().map(NodeId))
                .collect(),
            None if self.exact => Vec::new(),
            None => return Vec::new(),
        };
        if nodes == current {
            return Vec::new();
        }

        let names_of = |nodes: &[NodeId]| self.node_names(nodes.iter().copied());
        let detail = format!("preferred owners: {} -> {}", names_of(&current), names_of(&nodes));
        let operation = Operation::SetPreferredOwners {
            group: id.into(),
            nodes: nodes.into_iter().map(Into::into).collect(),
        };
        if self.try_operation(subject, operation) { vec![detail] } else { Vec::new() }
    }

    /// Plans the possible owners of all resources. All additions come first, so that a group can
    /// move off a node that is removed.
    pub(super) fn change_possible_owners(&mut self) {
        let mut removals = Vec::new();
        for (group, resource) in self.document.resources() {
            let Some(existing) = self.scratch.state.find_resource(&resource.name) else { continue };
            let id = existing.id;
            let subject = Subject::object(Kind::Resource, &existing.config.name);
            let current = self.current_possible_owners(existing);
            let Some(wanted) =
                self.wanted_possible_owners(&subject, resource).filter(|wanted| *wanted != current)
            else {
                continue;
            };
            if self.replaced.contains(&id) {
                continue;
            }

            let mut succeeded = true;
            for node in wanted.difference(&current).copied() {
                succeeded &= self.try_operation(
                    &subject,
                    Operation::AddPossibleOwner { resource: id.into(), node: node.into() },
                );
            }
            if succeeded {
                let nodes = self.node_names(wanted.iter().copied());
                self.record_difference(
                    DiffAction::Change,
                    &subject,
                    vec![format!("possible owners: {nodes}")],
                );
            }
            removals.extend(
                current.difference(&wanted).map(|node| (group, id, subject.clone(), *node)),
            );
        }

        for (group, resource, subject, node) in removals {
            if !self.move_off_node(group, resource, &subject, node) {
                self.try_operation(
                    &subject,
                    Operation::RemovePossibleOwner { resource: resource.into(), node: node.into() },
                );
            }
        }
    }

    /// If the resource is online or pending on `node`, moves its group to a node that all its
    /// resources allow. Returns true if the removal of `node` must wait for that.
    fn move_off_node(
        &mut self,
        group: &Group,
        resource: Guid,
        subject: &Subject,
        node: NodeId,
    ) -> bool {
        let state = &self.scratch.state;
        let Some(existing) =
            state.resources.get(&resource).filter(|existing| !existing.state.is_stopped())
        else {
            return false;
        };
        let Some(owning_group) =
            state.groups.get(&existing.group).filter(|owning_group| owning_group.owner == node)
        else {
            return false;
        };

        let id = owning_group.id;
        let is_moving = owning_group.moving.is_some();
        let mut targets = state.up_nodes();
        for resource in &group.resources {
            if let Some(wanted) = self.resolve_possible_owners(resource) {
                targets.retain(|node| wanted.contains(node));
            }
        }
        let Some(to) = targets.first().copied() else { return false };

        let is_deferred = is_moving
            || self.try_operation(
                subject,
                Operation::MoveGroup {
                    group: id.into(),
                    to: Some(to.into()),
                    options: Default::default(),
                },
            );
        if is_deferred {
            self.plan.deferred.push(format!(
                "{subject} will lose possible owner {} when its group has moved",
                self.node_names([node].into_iter())
            ));
        }
        is_deferred
    }

    fn current_possible_owners(&self, existing: &ExistingResource) -> BTreeSet<NodeId> {
        let all_nodes = || self.scratch.state.nodes.keys().copied().collect();
        existing
            .config
            .possible_owners
            .clone()
            .map_or_else(all_nodes, |list| list.into_iter().collect())
    }

    /// The possible owners that the document asks for; `None` to leave them unchanged.
    fn wanted_possible_owners(
        &mut self,
        subject: &Subject,
        resource: &Resource,
    ) -> Option<BTreeSet<NodeId>> {
        if let Some(names) = &resource.possible_owners {
            // Called only to record unknown nodes as skipped.
            self.node_ids(subject, names);
        }
        let all_nodes = || self.scratch.state.nodes.keys().copied().collect();
        self.resolve_possible_owners(resource).or_else(|| self.exact.then(all_nodes))
    }

    /// Resolves the document's possible owners. If it lists some and none of them is in the
    /// cluster, all nodes are possible.
    fn resolve_possible_owners(&self, resource: &Resource) -> Option<BTreeSet<NodeId>> {
        let names = resource.possible_owners.as_ref()?;
        let nodes: BTreeSet<NodeId> = names
            .iter()
            .filter_map(|name| self.scratch.state.find_node(name))
            .map(|node| node.id)
            .collect();
        Some(if nodes.is_empty() && !names.is_empty() {
            self.scratch.state.nodes.keys().copied().collect()
        } else {
            nodes
        })
    }

    fn node_names(&self, nodes: impl Iterator<Item = NodeId>) -> String {
        let name = |id: NodeId| {
            self.scratch
                .state
                .nodes
                .get(&id)
                .map_or_else(|| id.to_string(), |node| node.config.name.clone())
        };
        format_names(nodes.map(name).collect())
    }
}
