//! Which [`Behaviour`] a simulated resource has on which node.
//!
//! By default, a resource has one behaviour for all nodes, and its failures are counted across
//! them. Changing the behaviour on one node gives that node a separate copy with its own count,
//! until the two are equal again.

use clusreg::VecMap;
use wolfden_api::call::Fault;
use wolfden_api::{EntryPointKind, Guid, NodeId};
use wolfden_history::AppliedFault;

use super::World;
use crate::machine::Behaviour;

/// The behaviours that differ from [`Behaviour::healthy`].
#[derive(Clone, Debug, Default)]
pub(super) struct Behaviours {
    pub(super) by_resource: VecMap<Guid, Behaviour>,
    /// What a resource does on one node, where that differs.
    pub(super) by_node: VecMap<(Guid, NodeId), Behaviour>,
    /// The faults that override entry points, as a real monitor has them.
    pub(super) injected: VecMap<Guid, Vec<InjectedFault>>,
}

/// A fault in one entry point.
#[derive(Clone, Debug)]
pub(super) struct InjectedFault {
    pub(super) entry: EntryPointKind,
    pub(super) fault: Fault,
    /// It affects only the next call on each of its nodes.
    pub(super) once: bool,
    /// Empty: every node.
    pub(super) nodes: Vec<NodeId>,
}

impl World {
    /// Overrides an entry point. On its nodes, the fault comes before any earlier one.
    pub(super) fn inject_entry_point_fault(&mut self, resource: Guid, fault: InjectedFault) {
        self.behaviours.injected.entry(resource).or_default().insert(0, fault);
        self.schedule_health_checks(resource);
    }

    /// Removes a resource's injected faults from these nodes, or from every node if `nodes` is empty.
    pub(super) fn clear_entry_point_faults(&mut self, resource: Guid, nodes: &[NodeId]) {
        let Some(mut faults) = self.behaviours.injected.remove(&resource) else { return };
        faults.retain_mut(|fault| {
            if fault.nodes.is_empty() {
                fault.nodes.extend(self.machines.keys());
            }
            fault.nodes.retain(|node| !nodes.is_empty() && !nodes.contains(node));
            !fault.nodes.is_empty()
        });
        if !faults.is_empty() {
            self.behaviours.injected.insert(resource, faults);
        }
    }

    /// The fault for a call that is beginning. It ends on this node if it applies only once.
    pub(super) fn take_injected_fault(
        &mut self,
        node: NodeId,
        resource: Guid,
        entry: EntryPointKind,
    ) -> Option<Fault> {
        let faults = self.behaviours.injected.get_mut(&resource)?;
        let index = faults.iter().position(|fault| {
            fault.entry == entry && (fault.nodes.is_empty() || fault.nodes.contains(&node))
        })?;
        let InjectedFault { fault, once, .. } = faults[index];
        if once {
            let nodes = &mut faults[index].nodes;
            if nodes.is_empty() {
                nodes.extend(self.machines.keys());
            }
            nodes.retain(|other| *other != node);
            if nodes.is_empty() {
                faults.remove(index);
            }
        }

        let applied = AppliedFault { resource, entry_point: entry, fault, is_once: once };
        self.record_applied_fault(node, applied);
        Some(fault)
    }

    /// The names of the resources into whose entry points faults are injected.
    pub fn faulty_resources(&self) -> impl Iterator<Item = String> {
        let faulty = self.behaviours.injected.iter().filter(|(_, faults)| !faults.is_empty());
        faulty.map(|(id, _)| self.resource_name(*id))
    }

    /// Removes the faults that were injected on a node. They are lost with its service.
    pub(super) fn forget_injected_faults(&mut self, node: NodeId) {
        for resource in self.behaviours.injected.keys().copied().collect::<Vec<_>>() {
            self.clear_entry_point_faults(resource, &[node]);
        }
    }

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

        self.schedule_health_checks(resource);
    }

    fn schedule_health_checks(&mut self, resource: Guid) {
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
