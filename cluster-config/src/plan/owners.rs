//! Preferred owners of groups and possible owners of resources.

use clusreg::VecSet;
use cluster_api::rpc::Kind;
use cluster_engine::state::{Command, Resource as Known};
use cluster_engine::{Guid, NodeId};

use super::{Planner, Step, called, shown};
use crate::document::{Group, Resource};

impl Planner<'_> {
    /// The nodes that a group prefers. Returns what differed.
    pub(super) fn preferred_owners(&mut self, id: Guid, what: &str, group: &Group) -> Vec<String> {
        let present = self.trial.state.groups.get(&id).map(|known| known.config.preferred.clone()).unwrap_or_default();
        let nodes: Vec<NodeId> = match &group.preferred_owners {
            Some(names) => self.node_ids(what, names).iter().filter_map(|id| id.parse().ok().map(NodeId)).collect(),
            None if self.exact => Vec::new(),
            None => return Vec::new(),
        };
        if nodes == present {
            return Vec::new();
        }
        let shown = |nodes: &[NodeId]| self.node_names(nodes.iter().copied());
        let detail = format!("preferred owners: {} -> {}", shown(&present), shown(&nodes));
        match self.order(what, Command::SetPreferredOwners { group: id, nodes }) {
            true => vec![detail],
            false => Vec::new(),
        }
    }

    /// The nodes that may host resources. Nodes are added everywhere first, so that a group that runs on a node which is taken
    /// away has somewhere to go.
    pub(super) fn possible_owners(&mut self) {
        let mut surplus = Vec::new();
        for (group, resource) in self.document.resources() {
            let Some(known) = self.trial.state.find_resource(&resource.name) else { continue };
            let (id, what) = (known.id, called(Kind::Resource, &known.config.name));
            let present = self.may_host(known);
            let Some(wanted) = self.wanted_hosts(&what, resource).filter(|wanted| *wanted != present) else { continue };
            if self.replaced.contains(&id) {
                continue;
            }
            let mut is_done = true;
            for node in wanted.difference(&present).copied() {
                is_done &= self.order(&what, Command::AddPossibleOwner { resource: id, node });
            }
            if is_done {
                let nodes = self.node_names(wanted.iter().copied());
                self.tell(Step::Change, &what, vec![format!("possible owners: {nodes}")]);
            }
            surplus.extend(present.difference(&wanted).map(|node| (group, id, what.clone(), *node)));
        }
        for (group, resource, what, node) in surplus {
            if !self.moves_away(group, resource, &what, node) {
                self.order(&what, Command::RemovePossibleOwner { resource, node });
            }
        }
    }

    /// A group that runs on a node which one of its resources may not have goes to one that all of them may have.
    fn moves_away(&mut self, group: &Group, resource: Guid, what: &str, node: NodeId) -> bool {
        let state = &self.trial.state;
        let Some(known) = state.resources.get(&resource).filter(|known| known.state.is_active()) else { return false };
        let Some(home) = state.groups.get(&known.group).filter(|home| home.owner == node) else { return false };
        let (id, is_moving) = (home.id, home.moving.is_some());
        let mut targets = state.up_nodes();
        for resource in &group.resources {
            if let Some(wanted) = self.hosts_by_name(resource) {
                targets.retain(|node| wanted.contains(node));
            }
        }
        let Some(to) = targets.first().copied() else { return false };
        let goes = is_moving || self.order(what, Command::MoveGroup { group: id, to: Some(to) });
        if goes {
            self.plan
                .later
                .push(format!("{what} gives up {} when its group has moved", self.node_names([node].into_iter())));
        }
        goes
    }

    fn may_host(&self, known: &Known) -> VecSet<NodeId> {
        let everybody = || self.trial.state.nodes.keys().copied().collect();
        known.config.possible.clone().map_or_else(everybody, |list| list.into_iter().collect())
    }

    /// `None`: the document does not say.
    fn wanted_hosts(&mut self, what: &str, resource: &Resource) -> Option<VecSet<NodeId>> {
        if let Some(names) = &resource.possible_owners {
            // Tells those that are not here.
            self.node_ids(what, names);
        }
        let everybody = || self.trial.state.nodes.keys().copied().collect();
        self.hosts_by_name(resource).or_else(|| self.exact.then(everybody))
    }

    /// Where nobody is left there is no list, which is no restriction.
    fn hosts_by_name(&self, resource: &Resource) -> Option<VecSet<NodeId>> {
        let names = resource.possible_owners.as_ref()?;
        let nodes: VecSet<NodeId> =
            names.iter().filter_map(|name| self.trial.state.find_node(name)).map(|node| node.id).collect();
        Some(if nodes.is_empty() { self.trial.state.nodes.keys().copied().collect() } else { nodes })
    }

    fn node_names(&self, nodes: impl Iterator<Item = NodeId>) -> String {
        let name = |id: NodeId| {
            self.trial.state.nodes.get(&id).map_or_else(|| id.to_string(), |node| node.config.name.clone())
        };
        shown(nodes.map(name).collect())
    }
}
