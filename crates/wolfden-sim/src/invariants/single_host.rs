//! `one_host`: no resource runs on two machines, and no two resources of a group run on different
//! machines. [`forced_sides`](super::forced_sides) has the exception.

use clusreg::{SharedMap, VecMap};
use wolfden_api::{Guid, Millis, NodeId, Time};
use wolfden_engine::Lineage;
use wolfden_engine::state::Resource;

use super::{CheckContext, Violation};
use crate::world::invariant_facts::Fact;

/// With more resources and [`Replicas::Shared`](crate::world::Replicas::Shared), a step checks only
/// the groups in which it has called something, and all groups are checked every
/// [`FULL_CHECK_INTERVAL`].
const MAX_RESOURCES_FOR_FULL_CHECK: usize = 100;
const FULL_CHECK_INTERVAL: Millis = Millis(200);

/// Remembers its last check: a violation can arise only when something starts or stops.
#[derive(Debug, Default)]
pub struct SingleHost {
    checked_version: u64,
    next_full_check: Time,
    /// There were more than [`MAX_RESOURCES_FOR_FULL_CHECK`] resources at the last check.
    is_large: bool,
    /// The lineage and applied index of the newest state seen so far.
    newest_position: (Lineage, u64),
    /// That state's resources. They are kept because all running services may have older states.
    newest_resources: SharedMap<Guid, Resource>,
}

impl SingleHost {
    /// Each of the `independent` lineages is checked apart from all others.
    pub(super) fn check(
        &mut self,
        cx: CheckContext<'_>,
        independent: &[Lineage],
    ) -> Result<(), Violation> {
        let world = cx.world;
        let newest_state = world.newest_state();
        if let Some(state) = newest_state
            && (state.quorum.lineage, state.applied) > self.newest_position
        {
            self.newest_position = (state.quorum.lineage, state.applied);
            self.newest_resources = state.resources.clone();
        }

        let is_call = |fact: &Fact| matches!(fact, Fact::Called(_));
        let can_wait =
            self.is_large && world.now() < self.next_full_check && !cx.facts.iter().any(is_call);
        if self.checked_version == world.output().running_version || can_wait {
            return Ok(());
        }

        self.is_large = world.shares_state()
            && newest_state
                .is_some_and(|state| state.resources.len() > MAX_RESOURCES_FOR_FULL_CHECK);
        let is_partial_check = self.is_large && world.now() < self.next_full_check;
        // The resources to check, or `None` for all of them.
        let subset = if is_partial_check && let Some(state) = newest_state {
            let groups = cx.facts.iter().filter_map(|fact| {
                let Fact::Called(called) = fact else { return None };
                state.groups.get(&called.group)
            });
            Some(groups.flat_map(|group| &group.resources).collect::<Vec<_>>())
        } else {
            self.checked_version = world.output().running_version;
            self.next_full_check = world.now() + FULL_CHECK_INTERVAL;
            None
        };

        let mut hosts: VecMap<(Guid, Option<Lineage>), NodeId> = VecMap::new();
        for machine in world.machines().values() {
            let side = independent.contains(&machine.lineage).then_some(machine.lineage);
            // One of these two iterators is always empty.
            let selected =
                subset.iter().flatten().filter_map(|id| Some((*id, machine.instances.get(*id)?)));
            let all = machine.instances.iter().take_while(|_| subset.is_none());
            for id in selected.chain(all).filter(|(_, i)| i.is_running).map(|(id, _)| *id) {
                // Resources of one group share a host; a deleted resource counts as its own group.
                let group = self.newest_resources.get(&id).map_or(id, |r| r.group);
                if let Some(other) = hosts.insert((group, side), machine.id)
                    && other != machine.id
                {
                    let message = format!(
                        "group {group} runs on node {other} and node {} at {}",
                        machine.id,
                        world.now().0
                    );
                    return Err(Violation::new("one_host", message));
                }
            }
        }
        Ok(())
    }
}
