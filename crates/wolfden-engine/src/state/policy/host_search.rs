//! Groups whose owner cannot run them (reference 2.6; MS-CMRP 3.1.4.2.24, 3.1.4.2.25, 3.1.4.2.27,
//! 3.1.4.2.125).
//!
//! 1. A resource never comes online on a node that is not its possible owner or lacks its library.
//!    It stays offline there, which is no failure.
//! 2. A group that has to leave a node, because that is lost or drained by force, does so even if
//!    no other node can host it. It gets a *fallback owner*, where all of it stays offline unless
//!    an administrator starts it.
//! 3. Such a group moves as soon as a node can host it. So does one with a wanted resource that
//!    rule 1 keeps offline, and one that enforced anti-affinity or a lack of memory keeps offline.
//!    These moves are not failovers, and cost no budget.

use wolfden_api::{Guid, Level, NodeId};

use super::affinity::AffinityConstraints;
use super::locked_mode::Urgency;
use super::memory_capacity::MemoryFit;
use super::placement;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{ClusterState, Group, MoveKind, Resource};

impl Resource {
    /// Whether the node is among its possible owners.
    #[must_use]
    pub fn has_possible_owner(&self, node: NodeId) -> bool {
        self.config.possible_owners.as_ref().is_none_or(|list| list.contains(&node))
    }

    /// Whether it may come online on the node: a possible owner that is not known to lack its
    /// library.
    #[must_use]
    pub fn can_run_on(&self, node: NodeId) -> bool {
        self.has_possible_owner(node) && !self.library_errors.contains_key(&node)
    }
}

impl ClusterState {
    /// Gives a group of which nothing is active to a node that cannot host it.
    pub(super) fn assign_fallback_owner(
        &mut self,
        id: Guid,
        to: NodeId,
        kind: MoveKind,
        reasons: Vec<String>,
        effects: &mut Effects,
    ) {
        self.change_owner(id, to, kind, reasons, effects);
        // The quorum resource is needed wherever it is, even on a paused node (MS-CMRP 3.1.4.2.70).
        if self.quorum_resource().is_some_and(|resource| resource.group == id) {
            return;
        }

        let to_name = self.node_name(to);
        let Some(group) = self.groups.get_mut(&id) else { return };
        group.awaits_host = true;
        let name = &group.config.name;
        let text = format!(
            "No node can host group '{name}'; it stays offline on '{to_name}' until one can."
        );
        effects.log_group(Level::Error, name, text);
    }

    /// Starts to move a group that its owner cannot run, if another node can. Ends the wait of a
    /// group whose fallback owner has become able to host it.
    pub(super) fn search_host(&mut self, id: Guid, effects: &mut Effects) {
        let has_found_host = |group: &Group| {
            group.awaits_host
                && self.cannot_host_reason(group, group.owner).is_none()
                && !matches!(self.memory_fit(group, group.owner), MemoryFit::Insufficient(_))
        };
        if self.groups.get(&id).is_some_and(has_found_host)
            && let Some(group) = self.groups.get_mut(&id)
        {
            group.awaits_host = false;
        }

        let Some(group) = self.groups.get(&id).filter(|group| self.needs_another_host(group))
        else {
            return;
        };
        let decision = placement::choose_node(self, group, MoveKind::Drain);
        let Some(to) = decision.chosen else { return };

        let owner = self.node_name(group.owner);
        let mut reasons = decision.reasons();
        if let Some(obstacle) = self.cannot_take_reason(group, group.owner) {
            reasons.insert(0, format!("{owner} {obstacle}"));
        }
        // A group on a fallback owner has not finished leaving its former node.
        let urgency = if group.awaits_host { Urgency::Forced } else { Urgency::Recovery };
        self.begin_move(id, to, MoveKind::Drain, urgency, reasons, effects);
    }

    /// Whether the group should look for another node now (rule 3).
    fn needs_another_host(&self, group: &Group) -> bool {
        if group.awaits_host {
            let is_busy = group.moving.is_some() || group.deleting || self.shutdown.stopping;
            return !is_busy && self.owner_is_up(group.id) && !self.is_held_by_cold_start(group.id);
        }

        let wanted = || self.resources_of(group.id).filter(|resource| self.is_wanted(resource));
        let has_barred_resource = || {
            wanted().any(|resource| !resource.can_run_on(group.owner))
                && (self.resource_excluding_node(group.id, group.owner).is_some()
                    || self.group_missing_library_reason(group.id, group.owner).is_some())
        };
        // Groups that a rule keeps on one node would follow each other from node to node.
        let needs_more_memory = || {
            matches!(self.memory_fit(group, group.owner), MemoryFit::Insufficient(_))
                && AffinityConstraints::for_group(self, group).colocated_groups().next().is_none()
        };
        let has_conflict = || {
            (self.config.enforced_anti_affinity || self.is_memory_tracked())
                && !self.has_active_resource(group.id)
                && wanted().next().is_some()
                && (self.enforced_anti_affinity_conflict(group, group.owner).is_some()
                    || needs_more_memory())
        };

        self.may_start(group) && (has_barred_resource() || has_conflict())
    }

    /// Marks the groups on fallback owners for reconciliation. Cheap enough to follow every change
    /// of the configuration.
    pub(in crate::state) fn touch_groups_awaiting_host(&self, effects: &mut Effects) {
        for group in self.groups.values().filter(|group| group.awaits_host) {
            effects.touch(group.id);
        }
    }

    /// Marks every group that its owner cannot run for reconciliation, after another node has
    /// become available.
    pub(super) fn touch_groups_needing_another_host(&self, effects: &mut Effects) {
        for group in self.groups.values().filter(|group| self.needs_another_host(group)) {
            effects.touch(group.id);
        }
    }
}
