//! Timeouts that were recently shortened.
//!
//! How long the cluster waits for a silent node depends on settings, and that node uses the values it last saw. If a
//! timeout is shortened, a node unaware of the change still runs resources under the longer one. So the others keep
//! using it until the leader knows that every node that may run something has applied the change. This applies to:
//!
//! 1. The grace timeout: SameSubnet..., CrossSubnet... and CrossSite... properties, and the fault domains that choose
//!    between them.
//! 2. How long a group may run on an isolated node (`isolation.rs`). An isolated node hears nothing until it is back.

use clusreg::VecMap;
use serde::{Deserialize, Serialize};

use super::config::ClusterConfig;
use super::objects::{ClusterState, Group, NodeState};
use crate::{Guid, Millis};

/// The previous values of timeouts that were shortened.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Former {
    pub grace_timeout: Option<Millis>,
    /// How long groups could run while isolated.
    pub resilience: VecMap<Guid, Millis>,
    /// The log entry that last shortened one.
    pub index: u64,
}

impl ClusterState {
    /// The longest grace timeout that any node may be using. Fencing goes by it.
    #[must_use]
    pub fn longest_grace_timeout(&self) -> Millis {
        self.config.heartbeats().grace_timeout().max(self.later.former.grace_timeout.unwrap_or_default())
    }

    /// For how long the owner of a group may run it without anybody's watch, as far as the owner knows.
    pub(super) fn longest_resilience(&self, group: &Group) -> Millis {
        self.resilience(group).max(self.later.former.resilience.get(&group.id).copied().unwrap_or_default())
    }

    /// Reads the settings of the cluster again.
    pub(super) fn reload_cluster(&mut self) {
        let (timeout, groups) = (self.config.heartbeats().grace_timeout(), self.resilient(self.groups.values()));
        self.config = ClusterConfig::read(&self.hive).into();
        if self.config.heartbeats().grace_timeout() < timeout {
            let former = &mut self.later.former;
            (former.grace_timeout, former.index) = (former.grace_timeout.max(Some(timeout)), self.applied);
        }
        self.remember(groups);
    }

    /// The groups among these that may go on without a lease, and for how long.
    pub(super) fn resilient<'a>(&self, groups: impl Iterator<Item = &'a Group>) -> Vec<(Guid, Millis)> {
        groups.map(|group| (group.id, self.resilience(group))).filter(|(_, span)| span.0 > 0).collect()
    }

    /// Keeps those of the periods `before` a change that it has shortened.
    pub(super) fn remember(&mut self, before: Vec<(Guid, Millis)>) {
        for (id, span) in before {
            if self.groups.get(&id).is_some_and(|group| self.resilience(group) < span) {
                let kept = self.later.former.resilience.entry(id).or_insert(span);
                *kept = span.max(*kept);
                self.later.former.index = self.applied;
            }
        }
    }

    /// The index for a [`Command::ForgetFormerTimeouts`](super::Command::ForgetFormerTimeouts), if that would forget anything.
    #[must_use]
    pub fn forgettable_timeouts(&self) -> Option<u64> {
        let Former { grace_timeout, resilience, index } = &self.later.former;
        (grace_timeout.is_some() || resilience.keys().any(|group| self.is_owner_up(*group))).then_some(*index)
    }

    /// Does nothing if a timeout was shortened after `index`. An isolated owner has heard nothing, so its periods stay.
    pub(super) fn forget_former_timeouts(&mut self, index: u64) {
        if self.later.former.index == index {
            let mut resilience = std::mem::take(&mut self.later.former.resilience);
            resilience.retain(|group, _| !self.is_owner_up(*group));
            self.later.former = Former { grace_timeout: None, resilience, index };
        }
    }

    fn is_owner_up(&self, group: Guid) -> bool {
        let owner = self.groups.get(&group).and_then(|group| self.nodes.get(&group.owner));
        owner.is_none_or(|owner| owner.state == NodeState::Up)
    }
}
