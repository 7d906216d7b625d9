//! `pending_bounded`: no call is pending for longer than PendingTimeout, as long as its node is
//! responsive and has quorum. Externally hosted resources may stay pending as long as they report
//! progress. While an entry point hangs, its DeadlockTimeout bounds the wait instead.
//!
//! A node that is cut off holds its lease for up to one more grace timeout, in which it cannot
//! commit the result of a call.

use clusreg::VecMap;
use wolfden_api::{Guid, Millis, NodeId, Time};
use wolfden_engine::state::NodeState;

use super::{CheckContext, Violation};

const CHECK_INTERVAL: Millis = Millis(200);
/// Time for a delayed report to travel, to be written and to be applied, on slow links and disks.
const SLACK: Millis = Millis(10_000);

/// Remembers which call is pending since when.
#[derive(Debug, Default)]
pub struct PendingBounded {
    /// Each pending call's generation and the time when it was first seen, by node and resource.
    since: VecMap<(NodeId, Guid), (u64, Time)>,
    next_check: Time,
}

impl PendingBounded {
    /// Samples the pending calls at most once per `CHECK_INTERVAL`, and fails if one is overdue. A
    /// call's timer restarts after any sample in which the call is exempt, for example because its
    /// node has no quorum.
    pub(super) fn check(&mut self, cx: CheckContext<'_>) -> Result<(), Violation> {
        let world = cx.world;
        if world.now() < self.next_check {
            return Ok(());
        }
        self.next_check = world.now() + CHECK_INTERVAL;

        let before = std::mem::take(&mut self.since);
        for machine in world.machines().values() {
            let Some(engine) = &machine.engine else { continue };
            if !engine.has_state() || !machine.is_quorate(world.now()) {
                continue;
            }

            let state = engine.state();
            let is_up = |n: &wolfden_engine::state::Node| {
                n.state == NodeState::Up && n.incarnation == machine.incarnation
            };
            if !state.nodes.get(&machine.id).is_some_and(is_up) {
                continue;
            }

            let owned = state.groups.values().filter(|group| group.owner == machine.id);
            for resource in owned.flat_map(|group| state.resources_of(group.id)) {
                let is_blocked = || {
                    machine.instances.get(&resource.id).is_some_and(|instance| instance.is_hung())
                };
                if !resource.state.has_call()
                    || world.hosted().contains(&resource.id)
                    || is_blocked()
                {
                    continue;
                }

                let key = (machine.id, resource.id);
                let previous =
                    before.get(&key).filter(|(generation, _)| *generation == resource.generation);
                let since = previous.map_or(world.now(), |(_, since)| *since);
                self.since.insert(key, (resource.generation, since));

                let resource_type =
                    || state.types.get(&wolfden_api::names::fold(&resource.config.type_name));
                let pending_timeout = resource
                    .config
                    .pending_timeout
                    .or_else(|| resource_type().map(|t| t.config.pending_timeout));
                let limit = Millis(
                    pending_timeout.unwrap_or_default().0
                        + SLACK.0
                        + state.longest_grace_timeout().0,
                );

                let waited = world.now().since(since);
                if waited > limit {
                    let message = format!(
                        "'{}' is {} on node {} for {} ms, more than {} ms",
                        resource.config.name,
                        resource.state.name(),
                        machine.id,
                        waited.0,
                        limit.0
                    );
                    return Err(Violation::new("pending_bounded", message));
                }
            }
        }
        Ok(())
    }
}
