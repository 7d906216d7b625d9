//! `threshold_kept`: within RestartPeriod a resource is restarted no more often than RestartThreshold says, and within
//! FailoverPeriod a group fails over no more often than FailoverThreshold says. Counted in world time from the
//! cluster's notices, until an intervention or a move resets the resource's history.

use std::collections::VecDeque;

use clusreg::{SharedMap, VecMap};
use cluster_engine::state::{ClusterState, Resource};
use cluster_engine::{Engine, Guid, Lineage, LogPlace, Millis, Subject, Time};

use super::{Broken, Look};
use crate::world::Seen;

/// Cluster time may be ahead of the world's by so much, and comes back to it when another node leads: clocks are off.
const CLOCKS_OFF: Millis = Millis(6_000);

/// Failures are not forgotten for their age within this part of RestartPeriod, even by clocks that race.
const SOON: u64 = 4;

/// Remembers restarts and failovers by name, per lineage: a forced quorum may start from a state that knows fewer of
/// them, while the old lineage continues elsewhere.
#[derive(Debug, Default)]
pub struct ThresholdKept {
    restarts: VecMap<(Lineage, String), VecDeque<Time>>,
    failovers: VecMap<(Lineage, String), VecDeque<Time>>,
    told: VecMap<Lineage, LogPlace>,
    /// Cluster time and world time of the last notice.
    times: VecMap<Lineage, (Time, Time)>,
    /// What each machine had applied last, and the resources then.
    known: VecMap<u32, (u64, SharedMap<Guid, Resource>)>,
}

impl ThresholdKept {
    pub(super) fn check(&mut self, look: Look<'_>) -> Result<(), Broken> {
        self.forget(look);
        for seen in look.seen {
            let Seen::Notice { node, notice } = seen else { continue };
            let (Some(place), Some(subject)) = (notice.place, &notice.subject) else { continue };
            let Some((lineage, retold)) = look.world.machines.get(node).map(|m| (m.lineage, m.retold)) else {
                continue;
            };
            if place.index <= retold || self.told.get(&lineage).is_some_and(|last| place <= *last) {
                continue;
            }
            self.told.insert(lineage, place);
            // A forced cluster goes on from the time of its old log, and later jumps to the present. Failures age by that jump.
            let before = self.times.insert(lineage, (notice.at, look.world.now));
            let has_jumped =
                |(at, now): (Time, Time)| notice.at.since(at).0 > look.world.now.since(now).0 + CLOCKS_OFF.0;
            if lineage != Lineage::default() && before.is_some_and(has_jumped) {
                self.restarts.retain(|(of, _), _| *of != lineage);
            }
            let Some(state) = look.world.state_of(*node) else { continue };
            match subject {
                Subject::Resource(name) if notice.words.contains("will be restarted in") => {
                    self.restarted(lineage, name, state, look.world.now)?;
                }
                Subject::Group(name)
                    if notice.words.contains("moving group") && notice.words.contains("Type::Failure") =>
                {
                    self.failed_over(lineage, name, state, look.world.now)?;
                }
                Subject::Resource(_) | Subject::Group(_) | Subject::Node(_) | Subject::ResourceType(_) => {}
            }
        }
        Ok(())
    }

    fn restarted(&mut self, lineage: Lineage, name: &str, state: &ClusterState, now: Time) -> Result<(), Broken> {
        let Some(resource) = state.find_resource(name) else { return Ok(()) };
        let period = Millis(resource.config.restart_period.0.saturating_sub(CLOCKS_OFF.0));
        let threshold = usize::try_from(resource.config.restart_threshold).unwrap_or(usize::MAX);
        let made = self.restarts.entry((lineage, name.to_owned())).or_default();
        count(made, now, period);
        if made.len() > threshold && period.0 > 0 {
            let text =
                format!("'{name}' was restarted {} times within {} ms, threshold {threshold}", made.len(), period.0);
            return Err(Broken::new("threshold_kept", text));
        }
        Ok(())
    }

    fn failed_over(&mut self, lineage: Lineage, name: &str, state: &ClusterState, now: Time) -> Result<(), Broken> {
        let Some(group) = state.find_group(name) else { return Ok(()) };
        let others = u32::try_from(state.nodes.len().saturating_sub(1)).unwrap_or(u32::MAX);
        let threshold = usize::try_from(group.config.failover_threshold.unwrap_or(others)).unwrap_or(usize::MAX);
        let period = Millis(group.config.failover_period.0.saturating_sub(CLOCKS_OFF.0));
        let made = self.failovers.entry((lineage, name.to_owned())).or_default();
        count(made, now, period);
        if made.len() > threshold {
            let text = format!(
                "group '{name}' failed over {} times within {} ms, threshold {threshold}",
                made.len(),
                period.0
            );
            return Err(Broken::new("threshold_kept", text));
        }
        Ok(())
    }

    /// What the cluster has forgotten is forgotten here. Several things may have happened in one step, so a machine may
    /// remember new failures already; that it remembers none of the former ones so soon means that they were forgotten.
    fn forget(&mut self, look: Look<'_>) {
        for machine in look.machines() {
            let Some(state) = machine.engine.as_ref().filter(|e| e.has_state()).map(Engine::state) else { continue };
            let (applied, known) = self.known.entry(machine.id.0).or_default();
            if std::mem::replace(applied, state.applied) == state.applied {
                continue;
            }
            let known = std::mem::replace(known, state.resources.clone());
            let counted = self.restarts.iter_mut().filter(|((of, _), made)| *of == machine.lineage && !made.is_empty());
            for ((_, name), made) in counted {
                let Some(resource) = state.find_resource(name) else { continue };
                let known = known.get(&resource.id).map(|known| &known.failures);
                let is_gone = known.is_some_and(|known| known.iter().all(|at| !resource.failures.contains(at)));
                let soon = Millis(resource.config.restart_period.0 / SOON);
                let is_soon = made.back().is_some_and(|last| look.world.now.since(*last) < soon);
                if resource.failures.is_empty() || (is_gone && is_soon) {
                    made.clear();
                }
            }
        }
    }
}

fn count(made: &mut VecDeque<Time>, now: Time, period: Millis) {
    made.push_back(now);
    while made.front().is_some_and(|first| now.since(*first) >= period) && made.len() > 1 {
        made.pop_front();
    }
}
