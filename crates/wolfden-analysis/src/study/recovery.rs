//! Decides whether the groups that are down at the end of a run ever recover.
//!
//! A run can end in the middle of a failover, or before a failed resource is retried. The outage so
//! far then says only when the run ended, so the simulation continues without further faults.

use wolfden_api::{Millis, Time};
use wolfden_sim::World;
use wolfden_sim::world::outages::GroupOutage;

use super::GroupResult;

/// The longest wait for a recovery. It exceeds the default RetryPeriodOnFailure and
/// QuarantineDuration.
const MAX_WAIT: Millis = Millis(3 * 3_600_000);
const POLL_INTERVAL: Millis = Millis(250);

/// The downtime of these groups, including the rest of any outage that is in progress.
pub(super) fn finish_outages(world: &mut World, mut groups: Vec<GroupOutage>) -> Vec<GroupResult> {
    let deadline = world.now() + MAX_WAIT;
    let mut last_attempt = None;
    while world.now() < deadline && groups.iter().any(|group| group.is_down) {
        // A resource that keeps failing is retried forever, so only the first retry is awaited.
        if world.is_settled()
            && world.now() >= *last_attempt.get_or_insert_with(|| last_timer(world))
        {
            break;
        }

        world.run_until(world.now() + POLL_INTERVAL, |_| {});
        world.take_observations();
        for latest in world.outages().groups {
            if let Some(group) =
                groups.iter_mut().find(|group| group.is_down && group.name == latest.name)
            {
                *group = latest;
            }
        }
    }

    groups
        .into_iter()
        .map(|group| GroupResult {
            name: group.name,
            outage_ms: (!group.is_down).then_some(group.total_ms),
        })
        .collect()
}

/// A time by which every scheduled retry has begun and every quarantine has ended.
fn last_timer(world: &World) -> Time {
    let Some(state) = world.quorate_state() else { return world.now() };
    let retries = state.resources.values().filter_map(|resource| resource.retry_at);
    let quarantines = state.nodes.values().filter_map(|node| node.quarantined_until);
    // The timers are in cluster time, which may differ from the world's time.
    retries.chain(quarantines).max().map_or(world.now(), |due| world.now() + due.since(state.at))
}
