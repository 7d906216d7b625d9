//! The cluster starts with no existing members (reference 02.6, `Cold start`; 02.2,
//! PersistentState).
//!
//! 1. A group waits for its preferred node (the first preferred owner, or any node of its preferred
//!    site), for ClusterGroupWaitDelay at most. Then it starts where it can.
//! 2. With ColdStartSetting 1 a group is not started. 0 and 2 leave that to its persistent state.
//! 3. With IgnorePersistentStateOnStartup 1 no group is started, until the property is 0 again.
//!
//! The cluster's own groups always start. An explicit online request ends any wait.
//!
//! After a power loss the state still shows every node as up, so only the nodes can detect a cold
//! start, and the first to start reports it. If two both claim to be first, what counts is which
//! nodes have started since the state each had seen.

use clusreg::VecSet;
use serde::{Deserialize, Serialize};
use wolfden_api::{Guid, Level, NodeId, Time};

use crate::Component;
use crate::state::admin::groups::{AVAILABLE_STORAGE, CORE_GROUP};
use crate::state::command::CommandOutput;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{ClusterState, Group, MoveKind};

/// ColdStartSetting CLUS_GROUP_DO_NOT_START.
pub(super) const DO_NOT_START: u32 = 1;

/// The last start of the whole cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ColdStart {
    /// The log index of the latest node start.
    pub last_start: u64,
    /// Groups kept offline despite their persistent state.
    pub kept_offline: VecSet<Guid>,
    /// Groups that wait for their preferred nodes.
    pub waiting: VecSet<Guid>,
    /// When the wait for preferred nodes ends.
    pub wait_until: Option<Time>,
    /// Nodes started since then. Others may have died with the cluster yet still appear up.
    pub started: VecSet<NodeId>,
}

impl ColdStart {
    /// Stops holding a group back: it was explicitly started or stopped, or deleted.
    pub(in crate::state) fn release(&mut self, group: Guid) {
        self.kept_offline.remove(&group);
        self.stop_waiting(group);
    }

    /// Ends the wait for a preferred node. A group that is kept offline stays so on any node.
    pub(in crate::state) fn stop_waiting(&mut self, group: Guid) {
        self.waiting.remove(&group);
        if self.waiting.is_empty() {
            self.wait_until = None;
        }
    }
}

impl ClusterState {
    /// Begins a cold start. `first` found no live member after applying the log up to `seen_index`.
    pub(in crate::state) fn on_cluster_start(
        &mut self,
        first: NodeId,
        seen_index: u64,
        effects: &mut Effects,
    ) -> CommandOutput {
        // Another node has started since then, so `first` is not the first after all.
        if self.cold_start.last_start > seen_index {
            return CommandOutput::Done;
        }

        let is_system_group =
            |group: &&Group| matches!(group.config.group_type, CORE_GROUP | AVAILABLE_STORAGE);
        let quorum = self.quorum_resource().map(|r| r.group);
        let groups = self
            .groups
            .values()
            .filter(|group| !is_system_group(group) && Some(group.id) != quorum);

        let mut kept_offline = VecSet::new();
        let mut waiting = VecSet::new();
        for group in groups.filter(|group| self.resources_of(group.id).any(|r| self.is_wanted(r))) {
            let preferred = self.cold_start_nodes(group);
            let is_eligible = |node: &NodeId| {
                self.resource_excluding_node(group.id, *node).is_none()
                    && self.nodes.get(node).is_some_and(|n| !n.paused)
            };
            if self.config.ignores_persistent_state || group.config.cold_start == DO_NOT_START {
                kept_offline.insert(group.id);
            } else if self.config.group_wait_delay.0 > 0
                && !preferred.contains(&first)
                && preferred.iter().any(is_eligible)
            {
                waiting.insert(group.id);
            }
        }

        for group in self.groups.keys().copied().collect::<Vec<_>>() {
            self.attribute_group(group, effects);
        }

        let until = (!waiting.is_empty()).then(|| effects.at + self.config.group_wait_delay);
        if !kept_offline.is_empty() {
            let names = self.quoted_group_names(&kept_offline);
            let text = format!("The cluster starts without these groups: {names}.");
            let reason = if self.config.ignores_persistent_state {
                "IgnorePersistentStateOnStartup is 1"
            } else {
                "their ColdStartSetting is 1"
            };
            effects.log(Level::Warning, Component::Rcm, None, text).reasons =
                vec![reason.to_owned()];
        }
        if !waiting.is_empty() {
            let text = format!(
                "These groups wait for their preferred nodes: {}.",
                self.quoted_group_names(&waiting)
            );
            let seconds = self.config.group_wait_delay.0 / 1000;
            effects.log(Level::Information, Component::Rcm, None, text).reasons =
                vec![format!("the cluster starts, and ClusterGroupWaitDelay is {seconds} s")];
        }

        let last_start = self.cold_start.last_start;
        let started = VecSet::new();
        self.cold_start =
            ColdStart { last_start, kept_offline, waiting, wait_until: until, started };
        CommandOutput::Done
    }

    fn quoted_group_names(&self, groups: &VecSet<Guid>) -> String {
        let names = groups
            .iter()
            .filter_map(|id| self.groups.get(id))
            .map(|g| format!("'{}'", g.config.name));
        names.collect::<Vec<_>>().join(", ")
    }

    pub(in crate::state) fn is_held_by_cold_start(&self, group: Guid) -> bool {
        self.cold_start.kept_offline.contains(&group) || self.cold_start.waiting.contains(&group)
    }

    /// After a node has started, moves the stopped groups that were waiting for it there.
    pub(super) fn move_waiting_groups_to_preferred(&mut self, effects: &mut Effects) {
        // A group also stops waiting for its last owner once a preferred node is up.
        let waits_for_another = |group: &&Group| {
            self.waits_for_owner(group)
                && !self.cold_start_nodes(group).contains(&group.owner)
                && !self.cold_start.kept_offline.contains(&group.id)
                && self.resources_of(group.id).any(|r| self.is_wanted(r))
        };
        let mut waiting = self.cold_start.waiting.clone();
        waiting.extend(self.groups.values().filter(waits_for_another).map(|group| group.id));

        for id in self.in_placement_order(waiting) {
            let Some(group) = self.groups.get(&id) else { continue };
            let is_available = |node: &NodeId| {
                self.cold_start.started.contains(node)
                    && self.cannot_host_reason(group, *node).is_none()
            };
            let Some(node) = self.cold_start_nodes(group).into_iter().find(is_available) else {
                continue;
            };
            if self.has_active_resource(id) {
                continue;
            }

            let owner = group.owner;
            self.cold_start.stop_waiting(id);
            if let Some(group) = self.groups.get_mut(&id) {
                // Priority 0 means no automatic start.
                group.held |= group.config.priority == 0;
            }
            if owner == node {
                effects.touch(id);
            } else {
                let reasons = vec!["the cluster starts, and this is its preferred node".to_owned()];
                self.change_owner(id, node, MoveKind::Failback, reasons, effects);
            }
        }
    }

    /// ClusterGroupWaitDelay is over: groups start where they can.
    pub(in crate::state) fn end_cold_start(&mut self, effects: &mut Effects) {
        if self.cold_start.wait_until.is_none_or(|until| until > effects.at) {
            return;
        }

        self.cold_start.wait_until = None;
        let waiting = std::mem::take(&mut self.cold_start.waiting);
        for id in self.in_placement_order(waiting) {
            let Some(group) = self.groups.get(&id) else { continue };
            let name = group.config.name.clone();
            let text = format!(
                "The preferred node of group '{name}' did not join in time; the group starts \
                 elsewhere."
            );
            effects.log_group(Level::Warning, &name, text).reasons =
                vec!["ClusterGroupWaitDelay is over".to_owned()];
            effects.touch(id);
        }
        self.place_orphans(effects);
    }

    /// Releases the groups that IgnorePersistentStateOnStartup kept offline, once it is 0 again.
    pub(in crate::state) fn restore_persistent_states(&mut self, effects: &mut Effects) {
        let groups = &self.groups;
        let may_start =
            |id: &Guid| groups.get(id).is_none_or(|group| group.config.cold_start != DO_NOT_START);
        self.cold_start.kept_offline.retain(|id| {
            let is_released = may_start(id);
            if is_released {
                effects.touch(*id);
            }
            !is_released
        });
    }
}
