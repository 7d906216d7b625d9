//! `one_host`: no resource runs on two machines, and no two resources of a group run on different machines.

use clusreg::{SharedMap, VecMap};
use cluster_engine::state::Resource;
use cluster_engine::{Guid, Lineage, Millis, NodeId, Time};

use super::{Broken, Look};
use crate::world::facts::Fact;

/// With more resources and [`Replicas::Shared`](crate::world::Replicas::Shared), a step checks only the groups in which it has
/// called something, and all groups are checked at the interval [`EVERY`].
const FEW: usize = 100;
const EVERY: Millis = Millis(200);

/// Remembers its last check: a violation can arise only when something starts or stops.
#[derive(Debug, Default)]
pub struct OneHost {
    looked: u64,
    next_whole_look: Time,
    /// There were more than [`FEW`] resources at the last check.
    has_many: bool,
    /// The resources of the newest state so far, with its log position. The services that run now may all have older ones.
    newest: ((Lineage, u64), SharedMap<Guid, Resource>),
}

impl OneHost {
    pub(super) fn check(&mut self, look: Look<'_>) -> Result<(), Broken> {
        let world = look.world;
        let groups = world.newest_state();
        if let Some(state) = groups.filter(|state| (state.quorum.lineage, state.applied) > self.newest.0) {
            self.newest = ((state.quorum.lineage, state.applied), state.resources.clone());
        }
        let is_called = |fact: &Fact| matches!(fact, Fact::Called(_));
        let can_wait = self.has_many && world.now < self.next_whole_look && !look.facts.iter().any(is_called);
        if self.looked == world.runs_changed || can_wait {
            return Ok(());
        }
        let mut hosts: VecMap<Guid, NodeId> = VecMap::new();
        self.has_many = world.shares_state() && groups.is_some_and(|state| state.resources.len() > FEW);
        let called = groups.filter(|_| self.has_many && world.now < self.next_whole_look).map(|state| {
            let group =
                |fact: &Fact| if let Fact::Called(called) = fact { state.groups.get(&called.group) } else { None };
            look.facts.iter().filter_map(group).flat_map(|group| &group.resources).collect::<Vec<_>>()
        });
        if called.is_none() {
            (self.looked, self.next_whole_look) = (world.runs_changed, world.now + EVERY);
        }
        for machine in world.machines.values() {
            let some = called.iter().flatten().filter_map(|id| Some((*id, machine.instances.get(*id)?)));
            let all = machine.instances.iter().take_while(|_| called.is_none());
            for id in some.chain(all).filter(|(_, i)| i.runs).map(|(id, _)| *id) {
                // Resources of one group share a host; a resource that was deleted meanwhile stands for itself.
                let group = self.newest.1.get(&id).map_or(id, |r| r.group);
                if let Some(other) = hosts.insert(group, machine.id)
                    && other != machine.id
                {
                    let what = format!("group {group} runs on node {other} and node {} at {}", machine.id, world.now.0);
                    return Err(Broken::new("one_host", what));
                }
            }
        }
        Ok(())
    }
}
