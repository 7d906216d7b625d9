//! Timeouts that were recently shortened.
//!
//! How long the cluster waits for a silent node depends on settings, and that node uses the values
//! it last saw. If a timeout is shortened, a node unaware of the change still runs resources under
//! the longer one. So the others keep using it until the leader knows that every node that may run
//! something has applied the change. This applies to:
//!
//! 1. The grace timeout: SameSubnet..., CrossSubnet... and CrossSite... properties, and the fault
//!    domains that choose between them.
//! 2. How long a group may run on an isolated node (`isolation.rs`). An isolated node receives
//!    nothing until it is back.

use clusreg::VecMap;
use serde::{Deserialize, Serialize};
use wolfden_api::{Guid, Millis};

use super::typed_config::ClusterConfig;
use crate::state::model::cluster_state::{ClusterState, Group, NodeState};

/// The previous values of timeouts that were shortened.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PreviousTimeouts {
    pub grace_timeout: Option<Millis>,
    /// How long groups could run while isolated.
    pub resilience: VecMap<Guid, Millis>,
    /// The log entry that last shortened one.
    pub index: u64,
}

impl ClusterState {
    /// The longest grace timeout that any node may be using. Fencing waits for it.
    #[must_use]
    pub fn longest_grace_timeout(&self) -> Millis {
        self.config
            .heartbeats()
            .grace_timeout()
            .max(self.previous_timeouts.grace_timeout.unwrap_or_default())
    }

    /// The longest isolation period that the group's owner may be using.
    pub(in crate::state) fn longest_resilience(&self, group: &Group) -> Millis {
        self.resilience_period(group)
            .max(self.previous_timeouts.resilience.get(&group.id).copied().unwrap_or_default())
    }

    /// Reloads the cluster configuration, recording any timeout that was shortened.
    pub(in crate::state) fn reload_cluster_config(&mut self) {
        let timeout = self.config.heartbeats().grace_timeout();
        let periods = self.resilience_periods(self.groups.values());

        self.config = ClusterConfig::read(&self.hive).into();
        if self.config.heartbeats().grace_timeout() < timeout {
            let previous = &mut self.previous_timeouts;
            previous.grace_timeout = previous.grace_timeout.max(Some(timeout));
            previous.index = self.applied;
        }
        self.record_shortened_periods(periods);
    }

    /// The isolation period of each of these groups that has one.
    pub(in crate::state) fn resilience_periods<'a>(
        &self,
        groups: impl Iterator<Item = &'a Group>,
    ) -> Vec<(Guid, Millis)> {
        groups
            .map(|group| (group.id, self.resilience_period(group)))
            .filter(|(_, period)| period.0 > 0)
            .collect()
    }

    /// Records those periods in `before` that are now shorter.
    pub(in crate::state) fn record_shortened_periods(&mut self, before: Vec<(Guid, Millis)>) {
        for (id, period) in before {
            if self.groups.get(&id).is_some_and(|group| self.resilience_period(group) < period) {
                let longest = self.previous_timeouts.resilience.entry(id).or_insert(period);
                *longest = period.max(*longest);
                self.previous_timeouts.index = self.applied;
            }
        }
    }

    /// The index for a
    /// [`ExpirePreviousTimeouts`](crate::state::NodeCommand::ExpirePreviousTimeouts), if that would
    /// drop anything.
    #[must_use]
    pub fn expirable_timeouts_index(&self) -> Option<u64> {
        let PreviousTimeouts { grace_timeout, resilience, index } = &self.previous_timeouts;
        let has_expirable = grace_timeout.is_some()
            || resilience.keys().any(|group| self.is_owner_up_or_missing(*group));
        has_expirable.then_some(*index)
    }

    /// Drops the previous timeouts, unless one was shortened after `index`. Periods of groups whose
    /// owner is not up are kept.
    pub(in crate::state) fn expire_previous_timeouts(&mut self, index: u64) {
        if self.previous_timeouts.index == index {
            let mut resilience = std::mem::take(&mut self.previous_timeouts.resilience);
            resilience.retain(|group, _| !self.is_owner_up_or_missing(*group));
            self.previous_timeouts = PreviousTimeouts { grace_timeout: None, resilience, index };
        }
    }

    fn is_owner_up_or_missing(&self, group: Guid) -> bool {
        let owner = self.groups.get(&group).and_then(|group| self.nodes.get(&group.owner));
        owner.is_none_or(|owner| owner.state == NodeState::Up)
    }
}
