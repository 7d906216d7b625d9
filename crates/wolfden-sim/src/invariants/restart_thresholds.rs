//! `threshold_kept`: within RestartPeriod a resource is restarted no more often than
//! RestartThreshold says, and within FailoverPeriod a group fails over no more often than
//! FailoverThreshold says. Counted in world time from the cluster's notices, until an intervention
//! or a move resets the resource's history.
//!
//! *World time* is the simulator's own clock, whereas *cluster time* is the time in the replicated
//! state. A *lineage* is one branch of that state; forcing quorum starts a new lineage.

use std::collections::VecDeque;

use clusreg::{SharedMap, VecMap};
use wolfden_api::{Guid, Millis, Time};
use wolfden_engine::state::{ClusterState, MoveKind, Resource};
use wolfden_engine::{Change, Engine, Lineage, NoticePosition, Subject};

use super::{CheckContext, Violation};
use crate::world::Observation;

/// With skewed clocks, cluster time may be this far ahead of world time, and jump back when the
/// leader changes.
const MAX_CLOCK_SKEW: Millis = Millis(6_000);

/// Failures younger than RestartPeriod divided by this have not expired, even with clocks that run
/// fast.
const RECENT_PERIOD_DIVISOR: u64 = 4;

/// Remembers restarts and failovers by name, per lineage: a forced quorum may start from a state
/// that knows fewer of them, while the old lineage continues elsewhere.
#[derive(Debug, Default)]
pub struct RestartThresholds {
    restarts: VecMap<(Lineage, String), VecDeque<Time>>,
    failovers: VecMap<(Lineage, String), VecDeque<Time>>,
    last_position: VecMap<Lineage, NoticePosition>,
    /// Cluster time and world time of the last notice.
    times: VecMap<Lineage, (Time, Time)>,
    /// Each machine's last applied index, and the resources at that index.
    last_applied: VecMap<u32, (u64, SharedMap<Guid, Resource>)>,
}

impl RestartThresholds {
    /// Counts the restarts and failovers in the new notices against their thresholds. Each is
    /// counted once, even if several nodes report it or a restarted node replays its log.
    pub(super) fn check(&mut self, cx: CheckContext<'_>) -> Result<(), Violation> {
        self.sync_resets(cx);

        for observation in cx.observations {
            let Observation::Notice { node, notice } = observation else { continue };
            let Some(position) = notice.position else { continue };
            let Some(subject) = &notice.subject else { continue };
            let Some(machine) = cx.world.machines().get(node) else { continue };
            let lineage = machine.lineage;

            let is_repeated = position.index <= machine.replay_end
                || self.last_position.get(&lineage).is_some_and(|last| position <= *last);
            if is_repeated {
                continue;
            }
            self.last_position.insert(lineage, position);

            // A forced cluster continues from the time of its old log, and later jumps to the
            // present. Failures age by that jump.
            let before = self.times.insert(lineage, (notice.at, cx.world.now()));
            let has_jumped = |(cluster_time, world_time): (Time, Time)| {
                notice.at.since(cluster_time).0
                    > cx.world.now().since(world_time).0 + MAX_CLOCK_SKEW.0
            };
            if lineage != Lineage::default() && before.is_some_and(has_jumped) {
                self.restarts.retain(|(key_lineage, _), _| *key_lineage != lineage);
            }

            let Some(state) = cx.world.state_of(*node) else { continue };
            // Without quorum, an entry is committed long after the failure that it records. And
            // cluster time, by which failures age, stays behind while a node is isolated and then
            // catches up (`consensus::clock`, rule 4).
            let failed_at = if cx.world.sabotage().failures_dated_by_commit {
                cx.world.now()
            } else {
                cx.world.now().min(notice.at)
            };
            match subject {
                Subject::Resource(name) if notice.change == Some(Change::RestartScheduled) => {
                    self.record_restart(lineage, name, state, failed_at)?;
                }
                Subject::Group(name)
                    if notice.change == Some(Change::MoveStarted(MoveKind::Failure)) =>
                {
                    self.record_failover(lineage, name, state, failed_at)?;
                }
                Subject::Resource(_)
                | Subject::Group(_)
                | Subject::Node(_)
                | Subject::ResourceType(_) => {}
            }
        }
        Ok(())
    }

    fn record_restart(
        &mut self,
        lineage: Lineage,
        name: &str,
        state: &ClusterState,
        now: Time,
    ) -> Result<(), Violation> {
        let Some(resource) = state.find_resource(name) else { return Ok(()) };
        let period = Millis(resource.config.restart_period.0.saturating_sub(MAX_CLOCK_SKEW.0));
        let threshold = usize::try_from(resource.config.restart_threshold).unwrap_or(usize::MAX);

        let times = self.restarts.entry((lineage, name.to_owned())).or_default();
        push_in_window(times, now, period);
        if times.len() > threshold && period.0 > 0 {
            let message = format!(
                "'{name}' was restarted {} times within {} ms, threshold {threshold}",
                times.len(),
                period.0
            );
            return Err(Violation::new("threshold_kept", message));
        }
        Ok(())
    }

    fn record_failover(
        &mut self,
        lineage: Lineage,
        name: &str,
        state: &ClusterState,
        now: Time,
    ) -> Result<(), Violation> {
        let Some(group) = state.find_group(name) else { return Ok(()) };
        let others = u32::try_from(state.nodes.len().saturating_sub(1)).unwrap_or(u32::MAX);
        let threshold = usize::try_from(group.config.failover_threshold.unwrap_or(others))
            .unwrap_or(usize::MAX);
        let period = Millis(group.config.failover_period.0.saturating_sub(MAX_CLOCK_SKEW.0));

        let times = self.failovers.entry((lineage, name.to_owned())).or_default();
        push_in_window(times, now, period);
        if times.len() > threshold {
            let message = format!(
                "group '{name}' failed over {} times within {} ms, threshold {threshold}",
                times.len(),
                period.0
            );
            return Err(Violation::new("threshold_kept", message));
        }
        Ok(())
    }

    /// Clears the restarts of resources whose failure history the cluster has reset. One step may
    /// both reset the history and add new failures, so a reset is also assumed when all earlier
    /// failures are gone before they could expire.
    fn sync_resets(&mut self, cx: CheckContext<'_>) {
        for machine in cx.changed_machines() {
            let Some(state) = machine.engine.as_ref().filter(|e| e.has_state()).map(Engine::state)
            else {
                continue;
            };
            let (applied, resources) = self.last_applied.entry(machine.id.0).or_default();
            if *applied == state.applied {
                continue;
            }
            *applied = state.applied;

            let old_resources = std::mem::replace(resources, state.resources.clone());
            let counted = self.restarts.iter_mut().filter(|((key_lineage, _), times)| {
                *key_lineage == machine.lineage && !times.is_empty()
            });
            for ((_, name), times) in counted {
                let Some(resource) = state.find_resource(name) else { continue };
                let is_reset = old_resources.get(&resource.id).is_some_and(|old| {
                    old.failures.iter().all(|at| !resource.failures.contains(at))
                });
                let recent = Millis(resource.config.restart_period.0 / RECENT_PERIOD_DIVISOR);
                let is_recent =
                    times.back().is_some_and(|last| cx.world.now().since(*last) < recent);
                if resource.failures.is_empty() || (is_reset && is_recent) {
                    times.clear();
                }
            }
        }
    }
}

/// Appends `now`, and drops the earlier times that are at least `period` old.
fn push_in_window(times: &mut VecDeque<Time>, now: Time, period: Millis) {
    times.push_back(now);
    while times.front().is_some_and(|first| now.since(*first) >= period) && times.len() > 1 {
        times.pop_front();
    }
}
