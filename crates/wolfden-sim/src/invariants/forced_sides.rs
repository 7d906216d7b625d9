//! The one exception to `one_host`, the invariant that a group runs on at most one node: quorum was
//! forced, and the forced side had no way to wait for the old side to stop.
//!
//! This happens if the old side still has quorum, or if the forced side cannot reach the quorum
//! device, where the old side asks for grace. In every other case the forced side waits, and
//! `one_host` holds. The invariant always holds within one side. Only scenarios allow this
//! exception, because storms force quorum only when it is safe.
//!
//! A *lineage* is one branch of the replicated state. Forcing quorum starts a new lineage, and a
//! *side* is the set of nodes in one lineage.

use clusreg::{VecMap, VecSet};
use wolfden_api::Time;
use wolfden_engine::Lineage;

use crate::scenario::split_brain::SplitGroups;
use crate::world::World;

/// Tracks the old lineages that keep running alongside a forced one, and the groups that run in
/// both.
#[derive(Debug, Default)]
pub struct ForcedSides {
    /// The superseded lineages for which the forced one cannot wait.
    pub(super) independent: VecSet<Lineage>,
    checked_version: u64,
    groups: SplitGroups,
    changes: Vec<(Time, SplitGroups)>,
}

impl ForcedSides {
    /// Marks the old lineages for which the forced side cannot wait. Once there is such a lineage,
    /// also records every change in the set of groups that run on several machines.
    pub(super) fn observe(&mut self, world: &World) {
        if world.output().force_count == 0 {
            return;
        }

        let newest =
            world.machines().values().map(|machine| machine.lineage).max().unwrap_or_default();
        let forced = || {
            world
                .machines()
                .values()
                .filter(|machine| machine.lineage == newest && machine.engine.is_some())
        };
        let misses_device = forced().any(|machine| {
            world.devices().keys().any(|device| !world.can_reach_device(machine.id, *device))
        });

        for machine in world.machines().values().filter(|machine| machine.lineage < newest) {
            if misses_device || machine.holds_lease(world.now()) {
                self.independent.insert(machine.lineage);
            }
        }

        if self.independent.is_empty() || self.checked_version == world.output().running_version {
            return;
        }
        self.checked_version = world.output().running_version;
        let groups = split_groups(world);
        if groups != self.groups {
            self.changes.push((world.now(), groups.clone()));
            self.groups = groups;
        }
    }

    /// Takes the changes since the last call: each is a time, and the groups that run on several
    /// sides from then on.
    pub fn take_changes(&mut self) -> Vec<(Time, SplitGroups)> {
        std::mem::take(&mut self.changes)
    }
}

/// The groups that run on several machines.
fn split_groups(world: &World) -> SplitGroups {
    let mut hosts: SplitGroups = VecMap::new();
    for machine in world.machines().values() {
        let Some(state) = world.state_of(machine.id).or_else(|| world.newest_state()) else {
            continue;
        };

        let running = machine.instances.iter().filter(|(_, instance)| instance.is_running);
        for group in running.filter_map(|(id, _)| state.groups.get(&state.resources.get(id)?.group))
        {
            let names = hosts.entry(group.config.name.clone()).or_default();
            if !names.contains(&machine.name) {
                names.push(machine.name.clone());
            }
        }
    }

    hosts.retain(|_, names| names.len() > 1);
    hosts
}
