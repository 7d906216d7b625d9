//! What an outage is spent on. Each of its moments belongs to exactly one phase.

use serde::{Deserialize, Serialize};
use wolfden_api::Guid;
use wolfden_engine::state::{NodeState, ResourceState};

use crate::machine::Machine;
use crate::world::World;

/// The parts of a group's downtime, which add up to it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Phases {
    /// The cluster has not noticed the failure.
    pub detection_ms: u64,
    /// There is no quorum, and the nodes are arbitrating for the witness or lack the votes.
    pub arbitration_ms: u64,
    /// Wolfden elects a leader, takes over the witness's store, waits until a node is fenced, or
    /// commits a change.
    pub protocol_ms: u64,
    /// Resources stop or start, or wait until the policy lets them.
    pub starting_ms: u64,
}

impl Phases {
    /// The names of the phases, in the order of [`Phases::to_array`].
    pub const NAMES: [&str; 4] = ["detection", "arbitration", "protocol", "starting"];

    #[must_use]
    pub fn to_array(self) -> [u64; 4] {
        [self.detection_ms, self.arbitration_ms, self.protocol_ms, self.starting_ms]
    }

    #[must_use]
    pub fn from_array(
        [detection_ms, arbitration_ms, protocol_ms, starting_ms]: [u64; 4],
    ) -> Phases {
        Phases { detection_ms, arbitration_ms, protocol_ms, starting_ms }
    }

    pub(super) fn add(&mut self, phase: Phase, span_ms: u64) {
        *match phase {
            Phase::Detection => &mut self.detection_ms,
            Phase::Arbitration => &mut self.arbitration_ms,
            Phase::Protocol => &mut self.protocol_ms,
            Phase::Starting => &mut self.starting_ms,
        } += span_ms;
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    Detection,
    Arbitration,
    Protocol,
    Starting,
}

/// What the cluster as a whole is waiting for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Progress {
    Votes,
    /// A leader, or a change that is on its way through the log.
    Agreement,
    Nothing,
}

impl Progress {
    pub(super) fn of(world: &World) -> Progress {
        let responsive = || world.machines.values().filter(|machine| machine.is_responsive());
        let mut quorate = responsive().filter(|machine| machine.is_quorate(world.now)).peekable();
        if quorate.peek().is_some() {
            let is_behind = |machine: &Machine| {
                let applied = world.state_of(machine.id).map_or(0, |state| state.applied);
                !machine.pending_writes.is_empty() || machine.stored.last_index() > applied
            };
            return if quorate.any(is_behind) { Progress::Agreement } else { Progress::Nothing };
        }

        let has_won = responsive().any(|machine| machine.hosted_witness.is_some());
        let is_arbitrating = responsive().any(|machine| !machine.arbitrations.is_empty());
        let is_electing = !is_arbitrating && responsive().any(|machine| may_run(world, machine));
        if has_won || is_electing { Progress::Agreement } else { Progress::Votes }
    }
}

impl Phase {
    /// The phase of a group that is down.
    pub(super) fn of(world: &World, progress: Progress, group: Guid) -> Phase {
        if is_unnoticed(world, group) {
            return Phase::Detection;
        }
        if progress == Progress::Votes {
            return Phase::Arbitration;
        }
        let Some(state) = world.quorate_state() else { return Phase::Protocol };
        let Some(group) = state.groups.get(&group) else { return Phase::Starting };

        let owner = world.machines.get(&group.owner);
        let owner = owner.filter(|machine| machine.is_responsive() && may_run(world, machine));
        let is_in_call = owner.is_some_and(|machine| {
            let mut instances = group.resources.iter().filter_map(|id| machine.instances.get(id));
            instances.any(|instance| {
                instance.is_stopping || (instance.is_running && !instance.is_online)
            })
        });
        let awaits_fence = state.nodes.get(&group.owner).is_some_and(|node| {
            if node.state == NodeState::Up { owner.is_none() } else { !node.fenced }
        });
        if !is_in_call && (awaits_fence || progress == Progress::Agreement) {
            Phase::Protocol
        } else {
            Phase::Starting
        }
    }
}

/// Whether some node that may run resources still takes a group for online on a node that it reaches.
pub(super) fn is_unnoticed(world: &World, group: Guid) -> bool {
    let Some(state) = world.newest_state() else { return false };
    let Some(owner) = state.groups.get(&group).map(|group| group.owner) else { return false };
    let mut wanted = state.resources_of(group).filter(|item| state.is_wanted(item)).peekable();
    let trusts_owner = |machine: &Machine| {
        machine.is_responsive()
            && may_run(world, machine)
            && machine.engine.as_ref().is_some_and(|engine| engine.reachable().contains(&owner))
    };
    wanted.peek().is_some()
        && wanted.all(|resource| resource.state == ResourceState::Online)
        && world.machines.values().any(trusts_owner)
}

/// Whether a machine holds a lease or is in its grace period.
fn may_run(world: &World, machine: &Machine) -> bool {
    let until = machine.engine.as_ref().and_then(wolfden_engine::Engine::runs_until);
    until.is_some_and(|until| until > machine.clock(world.now))
}
