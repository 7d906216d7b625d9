//! Which [`Behaviour`] a simulated resource has on which node.
//!
//! A resource has one behaviour for all nodes, whose failures are counted across them. A node that
//! is singled out gets a copy of it, and counts by itself until the two are equal again.

use wolfden_api::{Guid, NodeId};

use super::World;
use crate::machine::Behaviour;

impl World {
    /// Changes the behaviour of a resource on these nodes; with none, on every node.
    pub fn change_behaviour(
        &mut self,
        resource: Guid,
        nodes: &[NodeId],
        change: impl Fn(&mut Behaviour),
    ) {
        let common = self.behaviours.entry(resource).or_insert(self.default_behaviour);
        if nodes.is_empty() {
            change(common);
            self.node_behaviours.retain(|(id, _), behaviour| {
                if *id == resource {
                    change(behaviour);
                }
                *id != resource || behaviour != common
            });
        }
        for node in nodes {
            change(self.node_behaviours.entry((resource, *node)).or_insert(*common));
        }
        for node in self.machines.keys().copied().collect::<Vec<_>>() {
            self.schedule_health_check(node, resource);
        }
    }

    pub(super) fn behaviour_on(&self, node: NodeId, resource: Guid) -> Behaviour {
        let on_node = self.node_behaviours.get(&(resource, node));
        on_node
            .or_else(|| self.behaviours.get(&resource))
            .copied()
            .unwrap_or(self.default_behaviour)
    }

    /// Stores what [`World::behaviour_on`] returned, after a call has counted a failure in it.
    pub(super) fn store_behaviour(&mut self, node: NodeId, resource: Guid, behaviour: Behaviour) {
        let on_node = self.node_behaviours.get_mut(&(resource, node));
        if let Some(stored) = on_node.or_else(|| self.behaviours.get_mut(&resource)) {
            *stored = behaviour;
        }
    }
}
