//! Memory: node capacity, group demand and shortages (reference 02.7, Preemption).
//!
//! It counts only where it is declared: private property `Memory` of a node, and `StartMemory` of a
//! resource, as on a virtual machine, both in MB. `RootMemoryReserved` of each node is unavailable
//! to groups. Then:
//!
//! 1. A group goes to a node that has room for it.
//! 2. If there is none, it preempts lower-priority groups: they go offline (event 1251) and come
//!    back when there is room. MinimumPreemptorPriority sets which groups may preempt,
//!    MinimumNeverPreemptPriority which are exempt.
//! 3. A group that finds no room on its owner moves to a node that has some (`host_search`), or
//!    else waits.
//! 4. The balancer (AutoBalancerMode) looks at a node that comes up, and at all nodes every half
//!    hour: where more than 80 % is in use (AutoBalancerLevel 2: 70 %, 3: 60 %), groups move to the
//!    emptiest node, the smallest first.
//!
//! In the cluster's PlacementOptions, flag 2 makes offline groups count as using memory, and flag 4
//! ignores memory altogether. In a group's PlacementOptions, flag 1 exempts the group from
//! balancing.

use clusreg::VecMap;
use serde::{Deserialize, Serialize};
use wolfden_api::codes::events::RCM_GROUP_PREEMPTED;
use wolfden_api::{Guid, Level, Millis, NodeId, Time};

use super::affinity::AffinityConstraints;
use super::locked_mode::Urgency;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{ClusterState, Group, MoveKind, Resource, ResourceState};
use crate::wording::Predicate;

/// PlacementOptions: offline groups count as using memory.
const CONSIDER_OFFLINE_VMS: u32 = 2;
/// PlacementOptions: memory is ignored.
const DONT_USE_MEMORY: u32 = 4;
/// AutoBalancerMode 1: when a node comes up. 2: also periodically.
const BALANCE_ON_JOIN: u32 = 1;
const BALANCE_PERIODICALLY: u32 = 2;
const BALANCE_INTERVAL: Millis = Millis::seconds(1800);

/// State for memory shortages.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Capacity {
    /// Maps each preempted group to the group that preempted it.
    pub preempted: VecMap<Guid, Guid>,
    /// When the balancer runs next.
    pub balance_at: Option<Time>,
    /// The log index at which periodic balancing was enabled.
    pub balances_since: u64,
}

/// Whether a node has enough memory for a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::state) enum MemoryFit {
    Fits,
    /// It fits if these groups are preempted.
    AfterPreempting(Vec<Guid>),
    /// It does not fit; holds the reason.
    Insufficient(Predicate),
}

impl ClusterState {
    /// Whether placement considers memory: some node declares it, and PlacementOptions allows it.
    pub(super) fn is_memory_tracked(&self) -> bool {
        self.config.placement_options & DONT_USE_MEMORY == 0
            && self.nodes.values().any(|n| n.config.memory.is_some())
    }

    fn required_memory(&self, group: &Group) -> u64 {
        self.resources_of(group.id).map(|r| r.config.memory).sum()
    }

    /// The groups that use memory on a node, apart from `except`. Pass `Guid(0)` to include all.
    fn memory_consumers(&self, node: NodeId, except: Guid) -> impl Iterator<Item = &Group> {
        let offline_counts = self.config.placement_options & CONSIDER_OFFLINE_VMS != 0;
        self.groups.values().filter(move |group| {
            let is_on_node = group.effective_owner() == node;
            let is_running = self.has_active_resource(group.id);
            let counts_while_offline =
                offline_counts && !self.capacity.preempted.contains_key(&group.id);
            group.id != except
                && is_on_node
                && (is_running || counts_while_offline || group.moving.is_some())
        })
    }

    /// A node's memory available to groups, in MB; `None` if it is not declared.
    fn usable_memory(&self, node: NodeId) -> Option<u64> {
        let total = self.nodes.get(&node)?.config.memory?;
        Some(total.saturating_sub(self.config.reserved_memory))
    }

    pub(in crate::state) fn memory_fit(&self, group: &Group, node: NodeId) -> MemoryFit {
        let required = if self.is_memory_tracked() { self.required_memory(group) } else { 0 };
        let Some(total) = self.usable_memory(node) else { return MemoryFit::Fits };
        if required == 0 {
            return MemoryFit::Fits;
        }

        let used: u64 =
            self.memory_consumers(node, group.id).map(|g| self.required_memory(g)).sum();
        let free = total.saturating_sub(used);
        if required <= free {
            return MemoryFit::Fits;
        }

        let priority = group.config.priority;
        let config = &self.config;
        let is_preemptible = |g: &&Group| {
            g.config.priority < priority && g.config.priority < config.min_never_preempt_priority
        };
        let mut preemptible: Vec<&Group> = self
            .memory_consumers(node, group.id)
            .filter(is_preemptible)
            .filter(|g| self.required_memory(g) > 0)
            .collect();
        preemptible.sort_by_key(|g| {
            (g.config.priority, std::cmp::Reverse(self.required_memory(g)), &g.config.name)
        });

        let mut missing = required - free;
        let mut victims = Vec::new();
        for victim in preemptible {
            if missing == 0 {
                break;
            }
            missing = missing.saturating_sub(self.required_memory(victim));
            victims.push(victim.id);
        }

        if missing == 0 && priority >= config.min_preemptor_priority {
            return MemoryFit::AfterPreempting(victims);
        }
        MemoryFit::Insufficient(Predicate::has(format!(
            "{free} MB free, and {required} MB are needed"
        )))
    }

    /// Whether a group is stopped and its owner has too little memory to start it.
    pub(in crate::state) fn lacks_memory(&self, group: &Group) -> bool {
        self.is_memory_tracked()
            && !self.has_active_resource(group.id)
            && self.memory_fit(group, group.owner) != MemoryFit::Fits
    }

    /// Preempts lower-priority groups if that lets this group start. Also ends this group's own
    /// preemption if possible.
    pub(super) fn preempt(&mut self, id: Guid, effects: &mut Effects) {
        // A preemption can outlast the setting that caused it.
        if !self.is_memory_tracked() && self.capacity.preempted.is_empty() {
            return;
        }

        let Some(group) = self.groups.get(&id) else { return };
        let name = group.config.name.clone();
        if self.can_end_preemption(group) {
            self.capacity.preempted.remove(&id);
            effects.log_group(
                Level::Information,
                &name,
                format!("There is room for group '{name}' again."),
            );
        }

        let Some(group) = self.groups.get(&id) else { return };
        if !self.is_ready_to_start(group) {
            return;
        }
        let MemoryFit::AfterPreempting(victims) = self.memory_fit(group, group.owner) else {
            return;
        };

        for victim in victims {
            let Some(victim_name) = self.groups.get(&victim).map(|g| g.config.name.clone()) else {
                continue;
            };
            if self.capacity.preempted.insert(victim, id).is_none() {
                self.attribute_group(victim, effects);
                let owner = self.owner_name(victim);
                effects
                    .log_event_on::<RCM_GROUP_PREEMPTED>(owner, &[&name, &victim_name])
                    .reasons = vec!["the node has too little memory for both".to_owned()];
            }
            effects.touch(victim);
        }
    }

    /// Whether a preempted group may return: its preemptor is running or no longer waiting, and
    /// there is enough memory.
    fn can_end_preemption(&self, group: &Group) -> bool {
        let Some(preemptor) = self.capacity.preempted.get(&group.id) else { return false };
        let is_waiting_to_start = self.groups.get(preemptor).is_some_and(|preemptor| {
            preemptor.owner == group.owner && self.is_ready_to_start(preemptor)
        });
        !is_waiting_to_start && self.memory_fit(group, group.owner) == MemoryFit::Fits
    }

    /// Whether a group is stopped, and would start on its owner if that had enough memory.
    fn is_ready_to_start(&self, group: &Group) -> bool {
        let would_start = |r: &Resource| self.is_wanted(r) && r.state != ResourceState::Failed;
        !self.has_active_resource(group.id)
            && self.resources_of(group.id).any(would_start)
            && self.may_start(group)
            && self.enforced_anti_affinity_conflict(group, group.owner).is_none()
    }

    /// Reconsiders stopped groups after capacity was freed: they may now start on their owner or be
    /// placed elsewhere.
    pub(super) fn retry_waiting_groups(&mut self, effects: &mut Effects) {
        if !self.config.enforced_anti_affinity
            && !self.is_memory_tracked()
            && self.capacity.preempted.is_empty()
        {
            return;
        }

        let is_stopped = |group: &&Group| !self.has_active_resource(group.id);
        effects.touched.extend(self.groups.values().filter(is_stopped).map(|group| group.id));
    }

    // ---- the balancer ----

    /// Runs the balancer, if enabled, after a node has joined.
    pub(in crate::state) fn balance_on_join(&mut self, effects: &mut Effects) {
        effects.freed_capacity |= !self.capacity.preempted.is_empty();
        if self.config.balancer_mode >= BALANCE_ON_JOIN {
            self.balance(effects);
        }
        self.schedule_balancing(effects.at);
    }

    /// Schedules the next periodic balancing, if enabled. One that is pending keeps its time.
    pub(in crate::state) fn schedule_balancing(&mut self, now: Time) {
        let is_wanted =
            self.config.balancer_mode >= BALANCE_PERIODICALLY && self.is_memory_tracked();
        if is_wanted && self.capacity.balance_at.is_none() {
            self.capacity.balances_since = self.applied;
        }
        let pending = self.capacity.balance_at.filter(|at| *at > now);
        self.capacity.balance_at = is_wanted.then(|| pending.unwrap_or(now + BALANCE_INTERVAL));
    }

    pub(in crate::state) fn balance(&mut self, effects: &mut Effects) {
        if !self.is_memory_tracked() {
            return;
        }

        // Levels 1, 2 and 3 allow a load of 80, 70 and 60 percent.
        let limit = 90 - 10 * u64::from(self.config.balancer_level.clamp(1, 3));
        for node in self.up_nodes() {
            while self.memory_load_percent(node) > limit {
                let Some((id, to)) = self.pick_group_to_rebalance(node) else { break };
                let reasons = vec![
                    format!(
                        "{} % of the memory of '{}' is in use, more than {limit} %",
                        self.memory_load_percent(node),
                        self.node_name(node)
                    ),
                    format!(
                        "'{}' has the most free memory (AutoBalancerMode {})",
                        self.node_name(to),
                        self.config.balancer_mode
                    ),
                ];
                self.begin_move(id, to, MoveKind::Drain, Urgency::Optional, reasons, effects);
            }
        }
    }

    fn memory_load_percent(&self, node: NodeId) -> u64 {
        let Some(total) = self.usable_memory(node).filter(|total| *total > 0) else { return 0 };
        self.memory_consumers(node, Guid(0)).map(|g| self.required_memory(g)).sum::<u64>() * 100
            / total
    }

    /// The smallest group that can leave `from`, and the emptiest node for it. That node's load
    /// after the move must be below the current load of `from`.
    fn pick_group_to_rebalance(&self, from: NodeId) -> Option<(Guid, NodeId)> {
        let is_movable = |g: &&Group| {
            let is_idle = g.moving.is_none() && g.drain.is_none() && !g.deleting && !g.is_core();
            is_idle
                && g.owner == from
                && self.lock_against_move(g, Urgency::Optional).is_none()
                && !g.config.is_not_balanced
                && self.required_memory(g) > 0
        };
        let mut groups: Vec<&Group> =
            self.memory_consumers(from, Guid(0)).filter(is_movable).collect();
        groups.sort_by_key(|g| (self.required_memory(g), &g.config.name));

        groups.into_iter().find_map(|group| {
            let constraints = AffinityConstraints::for_group(self, group);
            let load_after_move = |to: NodeId| {
                let total = self.usable_memory(to).filter(|total| *total > 0)?;
                Some(self.memory_load_percent(to) + self.required_memory(group) * 100 / total)
            };
            let fits = |id: &NodeId| {
                *id != from
                    && self.cannot_host_reason(group, *id).is_none()
                    && constraints.anti_affinity_violation(self, *id).is_none()
                    && self.memory_fit(group, *id) == MemoryFit::Fits
                    && load_after_move(*id)
                        .is_some_and(|load| load < self.memory_load_percent(from))
            };

            self.nodes
                .keys()
                .copied()
                .filter(fits)
                .min_by_key(|id| (load_after_move(*id), *id))
                .map(|to| (group.id, to))
        })
    }
}
