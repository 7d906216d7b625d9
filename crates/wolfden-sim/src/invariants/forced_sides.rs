//! The one exception to `one_host`, the invariant that a group runs on at most one node: quorum was
//! forced, and the forced side had no way to wait for the old side to stop.
//!
//! This happens if the old side still has quorum, if it runs a group in isolation or one of which the
//! forced node's log does not know, or if the forced side cannot reach the quorum device, where the old
//! side asks for grace. In every other case the forced side waits, and `one_host` holds. The invariant
//! always holds within one side. The exception ends when the old side has stopped;
//! [`latest_force_wins`](super::latest_force_wins) says when it must.
//!
//! A *lineage* is one branch of the replicated state. Forcing quorum starts a new lineage, and a
//! *side* is the set of nodes in one lineage.

use clusreg::{VecMap, VecSet};
use wolfden_api::Time;
use wolfden_engine::Lineage;
use wolfden_engine::state::ClusterState;

use crate::machine::Machine;
use crate::scenario::split_brain::SplitGroups;
use crate::world::World;
use crate::world::invariant_facts::Fact;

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
    pub(super) fn observe(&mut self, world: &World, facts: &[Fact]) {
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

        let old = || world.machines().values().filter(|machine| machine.lineage < newest);
        let runs = |machine: &Machine| machine.instances.values().any(|each| each.is_running);
        self.independent
            .retain(|lineage| old().any(|machine| machine.lineage == *lineage && runs(machine)));
        for fact in facts {
            let Fact::Forced { state, .. } = fact else { continue };
            let unknown = old().filter(|machine| runs_unknown_resource(machine, state));
            self.independent.extend(unknown.map(|machine| machine.lineage));
        }
        for machine in old() {
            if misses_device || machine.holds_lease(world.now()) || is_isolated(machine) {
                self.independent.insert(machine.lineage);
            }
        }

        let may_have_changed = !self.independent.is_empty() || !self.groups.is_empty();
        if !may_have_changed || self.checked_version == world.output().running_version {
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

/// Whether a machine runs something that `state` does not expect there.
fn runs_unknown_resource(machine: &Machine, state: &ClusterState) -> bool {
    let is_known = state.nodes.get(&machine.id).is_some_and(|node| !node.fenced);
    let owner = |id| Some(state.groups.get(&state.resources.get(id)?.group)?.owner);
    let mut running = machine.instances.iter().filter(|(_, instance)| instance.is_running);
    running.any(|(id, _)| !is_known || owner(id) != Some(machine.id))
}

/// Whether a machine may keep a group running without a lease, for its `ResiliencyPeriod`. A forced
/// node with an old log cannot know of that.
fn is_isolated(machine: &Machine) -> bool {
    !machine.isolated_until.is_empty() || machine.isolation_deadlines().next().is_some()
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
