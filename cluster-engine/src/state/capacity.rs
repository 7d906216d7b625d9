//! Memory: node capacity, group demand and shortages (reference 02.7, Preemption).
//!
//! It counts only where it is declared: private property `Memory` of a node, and `StartMemory` of a resource, as on a
//! virtual machine, both in MB. `RootMemoryReserved` of each node is unavailable to groups. Then:
//!
//! 1. A group goes to a node that has room for it.
//! 2. If there is none, it preempts lower-priority groups: they go offline (event 1251) and come back when there is
//!    room. MinimumPreemptorPriority sets which groups may preempt, MinimumNeverPreemptPriority which are exempt.
//! 3. A group that finds no room waits for it.
//! 4. The balancer (AutoBalancerMode) looks at a node that comes up, and at all nodes every half hour: where more than
//!    80 % is in use (AutoBalancerLevel 2: 70 %, 3: 60 %), groups move to the emptiest node, the smallest first.
//!
//! PlacementOptions of the cluster: 2 counts groups that are offline, 4 counts nothing. Of a group: 1 exempts it from
//! balancing.

use clusreg::VecMap;
use serde::{Deserialize, Serialize};

use super::affinity::Bonds;
use super::effects::Effects;
use super::objects::{ClusterState, Group, MoveKind, NodeState};
use super::placement;
use crate::{Guid, Level, Millis, NodeId, Time};

/// PlacementOptions, CONSIDER_OFFLINE_VMS.
const OFFLINE_COUNTS: u32 = 2;
/// PlacementOptions, DONT_USE_MEMORY.
const NOTHING_COUNTS: u32 = 4;
/// AutoBalancerMode 1: when a node comes up. 2: also now and then.
const ON_JOIN: u32 = 1;
const ALWAYS: u32 = 2;
/// So often.
const EVERY: Millis = Millis::seconds(1800);

/// State for memory shortages.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Capacity {
    /// Groups that were taken offline in favour of others, and for which ones.
    pub preempted: VecMap<Guid, Guid>,
    /// When the balancer runs next.
    pub balance_at: Option<Time>,
}

/// Is there room for a group on a node?
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Room {
    Enough,
    /// When these go offline.
    InPlaceOf(Vec<Guid>),
    /// In words.
    TooLittle(String),
}

impl ClusterState {
    /// Does any node say how much it has?
    pub(super) fn counts_memory(&self) -> bool {
        self.config.placement_options & NOTHING_COUNTS == 0 && self.nodes.values().any(|n| n.config.memory.is_some())
    }

    fn need(&self, group: &Group) -> u64 {
        self.resources_of(group.id).map(|r| r.config.memory).sum()
    }

    /// The groups for which memory of a node is taken, apart from `except`.
    fn takers(&self, node: NodeId, except: Guid) -> impl Iterator<Item = &Group> {
        let offline_counts = self.config.placement_options & OFFLINE_COUNTS != 0;
        self.groups.values().filter(move |group| {
            let is_there = group.moving.as_ref().map_or(group.owner, |moving| moving.to) == node;
            let runs = self.resources_of(group.id).any(|r| r.state.is_active());
            group.id != except && is_there && (runs || offline_counts || group.moving.is_some())
        })
    }

    /// What a node has for groups; `None`: it does not say.
    fn memory_of(&self, node: NodeId) -> Option<u64> {
        let all = self.nodes.get(&node)?.config.memory?;
        Some(all.saturating_sub(self.config.reserved_memory))
    }

    pub(super) fn room(&self, group: &Group, node: NodeId) -> Room {
        let need = if self.counts_memory() { self.need(group) } else { 0 };
        let Some(all) = self.memory_of(node).filter(|_| need > 0) else { return Room::Enough };
        let taken: u64 = self.takers(node, group.id).map(|g| self.need(g)).sum();
        let free = all.saturating_sub(taken);
        if need <= free {
            return Room::Enough;
        }
        let (priority, config) = (group.config.priority, &self.config);
        let may_go = |g: &&Group| g.config.priority < priority && g.config.priority < config.never_preempt;
        let mut lower: Vec<&Group> = self.takers(node, group.id).filter(may_go).filter(|g| self.need(g) > 0).collect();
        lower.sort_by_key(|g| (g.config.priority, std::cmp::Reverse(self.need(g)), g.id));
        let (mut missing, mut victims) = (need - free, Vec::new());
        for victim in lower {
            if missing == 0 {
                break;
            }
            missing = missing.saturating_sub(self.need(victim));
            victims.push(victim.id);
        }
        if missing == 0 && priority >= config.preemptor {
            return Room::InPlaceOf(victims);
        }
        Room::TooLittle(format!("has {free} MB free, and {need} MB are needed"))
    }

    /// There is no room on its owner for a group that does not run.
    pub(super) fn lacks_memory(&self, group: &Group) -> bool {
        self.counts_memory()
            && !self.resources_of(group.id).any(|r| r.state.is_active())
            && self.room(group, group.owner) != Room::Enough
    }

    /// A group that wants to start takes the place of others, if it may.
    pub(super) fn preempt(&mut self, id: Guid, effects: &mut Effects) {
        if !self.counts_memory() {
            return;
        }
        let Some(group) = self.groups.get(&id) else { return };
        let (name, is_wanted) = (group.config.name.clone(), self.resources_of(id).any(|r| self.is_wanted(r)));
        let runs = self.resources_of(id).any(|r| r.state.is_active());
        if self.is_place_free_again(group) {
            self.later.capacity.preempted.remove(&id);
            effects.group(Level::Information, &name, format!("There is room for group '{name}' again."));
        }
        let Some(group) = self.groups.get(&id) else { return };
        if !is_wanted || runs || !self.may_start(group) {
            return;
        }
        let Room::InPlaceOf(victims) = self.room(group, group.owner) else { return };
        for victim in victims {
            let Some(lower) = self.groups.get(&victim).map(|g| g.config.name.clone()) else { continue };
            if self.later.capacity.preempted.insert(victim, id).is_none() {
                effects.event::<1251>(&[&name, &lower]).why =
                    vec!["the node has too little memory for both".to_owned()];
            }
            effects.touch(victim);
        }
    }

    /// The group that took the place of this one has it, or does not want it any more, and there is room for both.
    fn is_place_free_again(&self, group: &Group) -> bool {
        let Some(by) = self.later.capacity.preempted.get(&group.id) else { return false };
        let runs = self.resources_of(*by).any(|r| r.state.is_active());
        let wants = |by: &Group| by.owner == group.owner && self.resources_of(by.id).any(|r| self.is_wanted(r));
        let is_to_come = !runs && self.groups.get(by).is_some_and(|by| wants(by) && self.may_start(by));
        !is_to_come && self.room(group, group.owner) == Room::Enough
    }

    /// Something has ended, or is counted otherwise: others may have waited for the room, on their node or without one.
    pub(super) fn use_room(&mut self, effects: &mut Effects) {
        if !self.config.enforced_anti_affinity && !self.counts_memory() {
            return;
        }
        let rests = |group: &&Group| !self.resources_of(group.id).any(|r| r.state.is_active());
        let resting: Vec<Guid> = self.groups.values().filter(rests).map(|group| group.id).collect();
        for id in resting {
            effects.touch(id);
            let Some(group) = self.groups.get(&id) else { continue };
            let is_displaced = self.is_displaced(group);
            if !is_displaced && !self.is_orphan(group) {
                continue;
            }
            let decision = placement::choose(self, group);
            match decision.chosen {
                Some(to) if !is_displaced => {
                    self.change_owner(id, to, MoveKind::NodeDown, decision.sentences(), effects);
                }
                Some(to) if self.room(group, to) == Room::Enough => {
                    self.later.capacity.preempted.remove(&id);
                    self.change_owner(id, to, MoveKind::Drain, decision.sentences(), effects);
                }
                _ => {}
            }
        }
    }

    /// Another group has taken its place, and there is still no room for it.
    fn is_displaced(&self, group: &Group) -> bool {
        self.later.capacity.preempted.contains_key(&group.id) && self.room(group, group.owner) != Room::Enough
    }

    // ---- the balancer ----

    /// A node came up.
    pub(super) fn balance_on_join(&mut self, effects: &mut Effects) {
        effects.made_room |= !self.later.capacity.preempted.is_empty();
        if self.config.balancer_mode >= ON_JOIN {
            self.balance(effects);
        }
        self.plan_balance(effects.at);
    }

    /// When the balancer is due next, if at all.
    pub(super) fn plan_balance(&mut self, now: Time) {
        let is_wanted = self.config.balancer_mode >= ALWAYS && self.counts_memory();
        self.later.capacity.balance_at = is_wanted.then(|| now + EVERY);
    }

    pub(super) fn balance(&mut self, effects: &mut Effects) {
        if !self.counts_memory() {
            return;
        }
        let limit = 90 - 10 * u64::from(self.config.balancer_level.clamp(1, 3));
        for node in self.up_nodes() {
            while self.load(node) > limit {
                let Some((id, to)) = self.best_to_go(node) else { break };
                let why = vec![
                    format!(
                        "{} % of the memory of '{}' are taken, more than {limit} %",
                        self.load(node),
                        self.node_name(node)
                    ),
                    format!(
                        "'{}' has the most room (AutoBalancerMode {})",
                        self.node_name(to),
                        self.config.balancer_mode
                    ),
                ];
                self.begin_move(id, to, MoveKind::Drain, why, effects);
            }
        }
    }

    /// How much of a node's memory is taken, in percent.
    fn load(&self, node: NodeId) -> u64 {
        let Some(all) = self.memory_of(node).filter(|all| *all > 0) else { return 0 };
        self.takers(node, Guid(0)).map(|g| self.need(g)).sum::<u64>() * 100 / all
    }

    /// The smallest group that can leave a node, and the emptiest node for it, which must not be fuller than this one then.
    fn best_to_go(&self, from: NodeId) -> Option<(Guid, NodeId)> {
        let may_go = |g: &&Group| {
            let is_calm = g.moving.is_none() && g.drain.is_none() && !g.deleting && !g.is_core();
            is_calm && g.owner == from && !g.config.locked_from_moving && !g.config.is_not_balanced && self.need(g) > 0
        };
        let mut groups: Vec<&Group> = self.takers(from, Guid(0)).filter(may_go).collect();
        groups.sort_by_key(|g| (self.need(g), g.id));
        groups.into_iter().find_map(|group| {
            let bonds = Bonds::of(self, group);
            let after = |to: NodeId| {
                let all = self.memory_of(to).filter(|all| *all > 0)?;
                Some(self.load(to) + self.need(group) * 100 / all)
            };
            let is_up = |id: &NodeId| self.nodes.get(id).is_some_and(|n| n.state == NodeState::Up);
            let fits = |id: &NodeId| {
                *id != from
                    && is_up(id)
                    && self.cannot_host(group, *id).is_none()
                    && bonds.apart(self, *id).is_none()
                    && self.room(group, *id) == Room::Enough
                    && after(*id).is_some_and(|load| load < self.load(from))
            };
            self.nodes.keys().copied().filter(fits).min_by_key(|id| (after(*id), *id)).map(|to| (group.id, to))
        })
    }
}
