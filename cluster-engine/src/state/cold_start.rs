//! The cluster starts with no existing members (reference 02.6, `Cold start`; 02.2, PersistentState).
//!
//! 1. A group waits for its preferred node (the first preferred owner, or any node of its preferred site), for
//!    ClusterGroupWaitDelay at most. Then it starts where it can.
//! 2. With ColdStartSetting 1 a group is not started. 0 and 2 leave that to its persistent state.
//! 3. With IgnorePersistentStateOnStartup 1 no group is started, until the property is 0 again.
//!
//! The cluster's own groups always start. An explicit online request ends any wait.
//!
//! After a power loss the state still shows every node as up, so only the nodes can detect a cold start, and the first
//! to start reports it. If two both claim to be first, what counts is which nodes have started since the state each had
//! seen.

use clusreg::VecSet;
use serde::{Deserialize, Serialize};

use super::command::Answer;
use super::configure::{AVAILABLE_STORAGE, CORE_GROUP};
use super::effects::Effects;
use super::objects::{ClusterState, Group, MoveKind};
use crate::{Component, Guid, Level, NodeId, Time};

/// ColdStartSetting CLUS_GROUP_DO_NOT_START.
pub(super) const DO_NOT_START: u32 = 1;

/// The last start of the whole cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ColdStart {
    /// The log index of the latest node start.
    pub last_start: u64,
    /// Groups kept offline despite their persistent state.
    pub kept: VecSet<Guid>,
    /// Groups that wait for their preferred nodes.
    pub waiting: VecSet<Guid>,
    /// Until then.
    pub until: Option<Time>,
    /// Nodes started since then. Others may have died with the cluster yet still appear up.
    pub started: VecSet<NodeId>,
}

impl ColdStart {
    /// Somebody has decided about the group, or it is gone.
    pub(super) fn forget(&mut self, group: Guid) {
        self.kept.remove(&group);
        self.waiting.remove(&group);
        if self.waiting.is_empty() {
            self.until = None;
        }
    }
}

impl ClusterState {
    /// A node is about to start that found no member alive when it had applied everything up to `seen`.
    pub(super) fn cluster_starts(&mut self, first: NodeId, seen: u64, effects: &mut Effects) -> Answer {
        if self.later.cold.last_start > seen {
            return Answer::Done;
        }
        let own = |group: &&Group| matches!(group.config.group_type, CORE_GROUP | AVAILABLE_STORAGE);
        let quorum = self.quorum_resource().map(|r| r.group);
        let groups = self.groups.values().filter(|group| !own(group) && Some(group.id) != quorum);
        let (mut kept, mut waiting) = (VecSet::new(), VecSet::new());
        for group in groups.filter(|group| self.resources_of(group.id).any(|r| self.is_wanted(r))) {
            let homes = self.homes(group);
            let may_come = |home: &NodeId| {
                self.not_possible_owner(group.id, *home).is_none() && self.nodes.get(home).is_some_and(|n| !n.paused)
            };
            if self.config.ignores_persistent_state || group.config.cold_start == DO_NOT_START {
                kept.insert(group.id);
            } else if self.config.group_wait_delay.0 > 0 && !homes.contains(&first) && homes.iter().any(may_come) {
                waiting.insert(group.id);
            }
        }
        let until = (!waiting.is_empty()).then(|| effects.at + self.config.group_wait_delay);
        if !kept.is_empty() {
            let names = self.names(&kept);
            let text = format!("The cluster starts without these groups: {names}.");
            effects.tell(Level::Warning, Component::Rcm, None, text).why =
                vec![match self.config.ignores_persistent_state {
                    true => "IgnorePersistentStateOnStartup is 1".to_owned(),
                    false => "their ColdStartSetting is 1".to_owned(),
                }];
        }
        if !waiting.is_empty() {
            let text = format!("These groups wait for their preferred nodes: {}.", self.names(&waiting));
            let seconds = self.config.group_wait_delay.0 / 1000;
            effects.tell(Level::Information, Component::Rcm, None, text).why =
                vec![format!("the cluster starts, and ClusterGroupWaitDelay is {seconds} s")];
        }
        let (last_start, started) = (self.later.cold.last_start, VecSet::new());
        self.later.cold = ColdStart { last_start, kept, waiting, until, started };
        Answer::Done
    }

    fn names(&self, groups: &VecSet<Guid>) -> String {
        let names = groups.iter().filter_map(|id| self.groups.get(id)).map(|g| format!("'{}'", g.config.name));
        names.collect::<Vec<_>>().join(", ")
    }

    /// Does the start of the cluster hold a group back?
    pub(super) fn is_held_by_start(&self, group: Guid) -> bool {
        self.later.cold.kept.contains(&group) || self.later.cold.waiting.contains(&group)
    }

    /// A node has started: groups that waited for it go there, as far as nothing of them can run elsewhere.
    pub(super) fn groups_go_home(&mut self, effects: &mut Effects) {
        // Nor does a group wait for its last owner when a node that it prefers is there.
        let waits_for_another = |group: &&Group| {
            self.waits_for_owner(group)
                && !self.homes(group).contains(&group.owner)
                && !self.later.cold.kept.contains(&group.id)
                && self.resources_of(group.id).any(|r| self.is_wanted(r))
        };
        let mut waiting = self.later.cold.waiting.clone();
        waiting.extend(self.groups.values().filter(waits_for_another).map(|group| group.id));
        for id in waiting {
            let Some(group) = self.groups.get(&id) else { continue };
            let is_there =
                |home: &NodeId| self.later.cold.started.contains(home) && self.cannot_host(group, *home).is_none();
            let home = self.homes(group).into_iter().find(is_there);
            let Some(home) = home.filter(|_| self.resources_of(id).all(|r| !r.state.is_active())) else { continue };
            let owner = group.owner;
            self.later.cold.forget(id);
            if owner == home {
                effects.touch(id);
            } else {
                let why = vec!["the cluster starts, and this is its preferred node".to_owned()];
                self.change_owner(id, home, MoveKind::Failback, why, effects);
            }
        }
    }

    /// ClusterGroupWaitDelay is over: groups start where they can.
    pub(super) fn end_cold_start(&mut self, effects: &mut Effects) {
        if self.later.cold.until.is_none_or(|until| until > effects.at) {
            return;
        }
        self.later.cold.until = None;
        for id in std::mem::take(&mut self.later.cold.waiting) {
            let Some(group) = self.groups.get(&id) else { continue };
            let name = group.config.name.clone();
            let text = format!("The preferred node of group '{name}' did not come in time; it starts elsewhere.");
            effects.group(Level::Warning, &name, text).why = vec!["ClusterGroupWaitDelay is over".to_owned()];
            effects.touch(id);
        }
        self.place_orphans(effects);
    }

    /// IgnorePersistentStateOnStartup is 0 again: persistent states count.
    pub(super) fn heed_persistent_state(&mut self, effects: &mut Effects) {
        let groups = &self.groups;
        let is_heeded = |id: &Guid| groups.get(id).is_none_or(|group| group.config.cold_start != DO_NOT_START);
        self.later.cold.kept.retain(|id| {
            let goes_on = is_heeded(id);
            if goes_on {
                effects.touch(*id);
            }
            !goes_on
        });
    }
}
