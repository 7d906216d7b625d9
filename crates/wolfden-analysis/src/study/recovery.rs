//! Decides whether the groups that are down at the end of a run ever recover.
//!
//! A run can end in the middle of a failover, or before a failed resource is retried. The outage so
//! far then says only when the run ended, so the simulation continues without further faults.

use wolfden_api::Millis;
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
    while world.now() < deadline && groups.iter().any(|group| group.is_down) && can_change(world) {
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
            phases: Some(group.phases),
        })
        .collect()
}

/// False only if the rest of the wait would certainly bring nothing back.
fn can_change(world: &World) -> bool {
    let Some(state) = world.newest_state() else { return false };
    let has_timer = state.resources.values().any(|resource| resource.retry_at.is_some())
        || state.nodes.values().any(|node| node.quarantined_until.is_some());
    let can_arbitrate = state.quorum_resource().is_some_and(|witness| {
        let mut responsive = world.machines().values().filter(|machine| machine.is_responsive());
        responsive.any(|machine| world.can_reach_device(machine.id, witness.id))
    });
    let can_retry = if world.quorate_state().is_some() { has_timer } else { can_arbitrate };
    can_retry || super::has_lossy_link(world) || !world.is_settled()
}
