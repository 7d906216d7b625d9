//! The earliest time at which the state changes by itself. The leader asks after every log entry,
//! so the timers of resources and groups are tracked through what the entry changed.

use clusreg::{SharedMap, VecMap};
use wolfden_api::{Guid, Time};

use super::nodes::quarantine::UNTIL_CLEARED;
use super::{ClusterState, Group, Resource};

/// The deadlines of the state at the last refresh.
#[derive(Default)]
pub(crate) struct Timers {
    resources: TimerIndex<Resource>,
    groups: TimerIndex<Group>,
    applied: Option<u64>,
    next: Option<Time>,
}

/// The objects of one kind that have a running timer.
struct TimerIndex<T> {
    last_objects: SharedMap<Guid, T>,
    due: VecMap<Guid, Time>,
}

impl Timers {
    pub(crate) fn refresh(&mut self, state: &ClusterState) {
        if self.applied.replace(state.applied) == Some(state.applied) {
            return;
        }

        let resources = self.resources.refresh(&state.resources, |r| {
            (r.id, [r.restart_at.or(r.offline_retry_at), r.retry_at])
        });
        let groups =
            self.groups.refresh(&state.groups, |g| (g.id, [g.start_at, g.failback_deadline()]));
        self.next =
            [resources, groups, state.next_node_or_cluster_deadline()].into_iter().flatten().min();
    }

    /// The earliest deadline. Falls back to a full scan if `state` is not the one last refreshed.
    pub(crate) fn next_deadline(&self, state: &ClusterState) -> Option<Time> {
        if self.applied == Some(state.applied) { self.next } else { state.next_deadline() }
    }
}

impl<T> TimerIndex<T> {
    /// Updates the index and returns its earliest deadline. `timers` gives an object's id and
    /// deadlines.
    fn refresh(
        &mut self,
        objects: &SharedMap<Guid, T>,
        timers: fn(&T) -> (Guid, [Option<Time>; 2]),
    ) -> Option<Time> {
        for (old, new) in self.last_objects.diff(objects) {
            if let Some((id, _)) = old.map(timers) {
                self.due.remove(&id);
            }
            if let Some((id, times)) = new.map(timers)
                && let Some(due) = times.into_iter().flatten().min()
            {
                self.due.insert(id, due);
            }
        }

        self.last_objects = objects.clone();
        self.due.values().copied().min()
    }
}

impl<T> Default for TimerIndex<T> {
    fn default() -> Self {
        TimerIndex { last_objects: SharedMap::default(), due: VecMap::new() }
    }
}

impl ClusterState {
    /// The earliest cluster time at which something is due.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Time> {
        let mut timers = Timers::default();
        timers.refresh(self);
        timers.next
    }

    /// Whether a timer delays the start of a group: GroupStartDelay, or the wait for its preferred
    /// node or its previous owner. See also [`ClusterState::groups_awaiting_providers`].
    #[must_use]
    pub fn is_start_delayed(&self, group: &Group) -> bool {
        let awaits_owner = self.shutdown.wait_until.is_some()
            && self.waits_for_owner(group)
            && self.resources_of(group.id).any(|resource| self.is_wanted(resource));
        let awaits_preferred_node =
            self.cold_start.wait_until.is_some() && self.cold_start.waiting.contains(&group.id);
        group.start_at.is_some() || awaits_owner || awaits_preferred_node
    }

    fn next_node_or_cluster_deadline(&self) -> Option<Time> {
        let nodes = self
            .nodes
            .values()
            .flat_map(|n| [n.quarantined_until.filter(|t| *t != UNTIL_CLEARED), n.leaving_until]);
        let cluster =
            [self.shutdown.wait_until, self.cold_start.wait_until, self.capacity.balance_at];
        let deadlines = nodes.chain(cluster).flatten();
        let providers = self.groups_awaiting_providers().map(|wait| wait.until);
        deadlines.chain(providers).chain(self.isolation_deadlines()).min()
    }
}
