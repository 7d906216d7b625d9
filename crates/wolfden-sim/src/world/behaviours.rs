//! Which [`Behaviour`] a simulated resource has on which node.
//!
//! By default, a resource has one behaviour for all nodes, and its failures are counted across
//! them. Changing the behaviour on one node gives that node a separate copy with its own count,
//! until the two are equal again.

use clusreg::VecMap;
use wolfden_api::{Guid, NodeId};

use super::World;
use crate::machine::Behaviour;

/// The behaviours that differ from [`Behaviour::healthy`].
#[derive(Clone, Debug, Default)]
pub(super) struct Behaviours {
    pub(super) by_resource: VecMap<Guid, Behaviour>,
    /// What a resource does on one node, where that differs.
    pub(super) by_node: VecMap<(Guid, NodeId), Behaviour>,
}

impl World {
    /// Changes the behaviour of a resource on these nodes, or on every node if `nodes` is empty.
    pub fn change_behaviour(
        &mut self,
        resource: Guid,
        nodes: &[NodeId],
        change: impl Fn(&mut Behaviour),
    ) {
        let common = self.behaviours.by_resource.entry(resource).or_insert(Behaviour::healthy());
        if nodes.is_empty() {
            change(common);
            // Change the per-node copies too, and drop those that no longer differ.
            self.behaviours.by_node.retain(|(id, _), behaviour| {
                if *id == resource {
                    change(behaviour);
                }
                *id != resource || behaviour != common
            });
        }
        for node in nodes {
            change(self.behaviours.by_node.entry((resource, *node)).or_insert(*common));
        }

        for node in self.machines.keys().copied().collect::<Vec<_>>() {
            self.schedule_health_check(node, resource);
        }
    }

    pub(super) fn behaviour_on(&self, node: NodeId, resource: Guid) -> Behaviour {
        let on_node = self.behaviours.by_node.get(&(resource, node));
        on_node
            .or_else(|| self.behaviours.by_resource.get(&resource))
            .copied()
            .unwrap_or(Behaviour::healthy())
    }

    /// Stores what [`World::behaviour_on`] returned, after a call has counted a failure in it.
    pub(super) fn store_behaviour(&mut self, node: NodeId, resource: Guid, behaviour: Behaviour) {
        let on_node = self.behaviours.by_node.get_mut(&(resource, node));
        if let Some(stored) = on_node.or_else(|| self.behaviours.by_resource.get_mut(&resource)) {
            *stored = behaviour;
        }
    }
}
