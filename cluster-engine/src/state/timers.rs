//! The earliest time at which the state changes by itself. The leader asks after every log entry, so the timers of
//! resources and groups are tracked through what the entry changed.

use clusreg::{SharedMap, VecMap};

use super::{ClusterState, Group, Later, Resource};
use crate::{Guid, Time};

/// The timers of the state that was seen last.
#[derive(Default)]
pub(crate) struct Timers {
    resources: Running<Resource>,
    groups: Running<Group>,
    applied: Option<u64>,
    next: Option<Time>,
}

/// The few objects of one kind whose timers run.
struct Running<T> {
    seen: SharedMap<Guid, T>,
    due: VecMap<Guid, Time>,
}

impl Timers {
    pub(crate) fn follow(&mut self, state: &ClusterState) {
        if self.applied.replace(state.applied) == Some(state.applied) {
            return;
        }
        let resources = self.resources.follow(&state.resources, |r| (r.id, [r.restart_at, r.retry_at]));
        let groups = self.groups.follow(&state.groups, |g| (g.id, [g.start_at, g.failback_at]));
        self.next = [resources, groups, state.other_deadline()].into_iter().flatten().min();
    }

    /// Looks at everything if `state` is not the one that was followed last.
    pub(crate) fn next(&self, state: &ClusterState) -> Option<Time> {
        if self.applied == Some(state.applied) { self.next } else { state.next_deadline() }
    }
}

impl<T> Running<T> {
    fn follow(&mut self, all: &SharedMap<Guid, T>, timers: fn(&T) -> (Guid, [Option<Time>; 2])) -> Option<Time> {
        for (was, is) in self.seen.diff(all) {
            if let Some((id, _)) = was.map(timers) {
                self.due.remove(&id);
            }
            if let Some((id, times)) = is.map(timers)
                && let Some(due) = times.into_iter().flatten().min()
            {
                self.due.insert(id, due);
            }
        }
        self.seen = all.clone();
        self.due.values().copied().min()
    }
}

impl<T> Default for Running<T> {
    fn default() -> Self {
        Running { seen: SharedMap::default(), due: VecMap::new() }
    }
}

impl ClusterState {
    /// The earliest cluster time at which something is due.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Time> {
        let mut timers = Timers::default();
        timers.follow(self);
        timers.next
    }

    fn other_deadline(&self) -> Option<Time> {
        let nodes = self.nodes.values().map(|n| n.quarantined_until.filter(|t| *t != super::quarantine::UNTIL_CLEARED));
        let Later { cold, leaving_until, capacity, .. } = &self.later;
        let later = leaving_until.values().copied().chain(cold.until).chain(capacity.balance_at);
        let all = nodes.flatten().chain(self.whole.until).chain(later);
        all.chain(self.group_order_deadlines()).chain(self.isolation_deadlines()).min()
    }
}
