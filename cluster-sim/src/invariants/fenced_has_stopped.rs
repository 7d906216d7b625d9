//! `fenced_has_stopped`: an incarnation that the cluster has fenced is not in grace and runs nothing, apart from resources
//! that may go on in isolation. `one_host` notices the same only if the group starts elsewhere in time.

use cluster_engine::state::NodeState;

use super::{Broken, Look};

pub(super) fn check(look: Look<'_>) -> Result<(), Broken> {
    let world = look.world;
    for (observer, state) in look.machines().filter_map(|machine| Some((machine, machine.engine.as_ref()?.state()))) {
        for node in state.nodes.values().filter(|node| node.state == NodeState::Down && node.fenced) {
            let Some(machine) = world.machines.get(&node.id) else { continue };
            let is_meant = machine.incarnation == node.incarnation && machine.lineage == observer.lineage;
            // With a newer state than the observer's it may have rejoined.
            let Some(engine) = machine.engine.as_ref().filter(|own| is_meant && own.state().applied <= state.applied)
            else {
                continue;
            };
            let is_member =
                engine.state().nodes.get(&node.id).is_some_and(|own| own.state == NodeState::Up && !own.leaving);
            if is_member && engine.is_in_grace(machine.clock(world.now)) {
                return Err(Broken::new(
                    "fenced_has_stopped",
                    format!("node {} is fenced and still in grace", node.id),
                ));
            }
            let group = |id| state.groups.get(&state.resources.get(id)?.group);
            let mut running = machine.instances.iter().filter(|(_, instance)| instance.runs).map(|(id, _)| id);
            if let Some(id) = running.find(|id| group(*id).is_some_and(|group| !state.is_unmonitored(group))) {
                return Err(Broken::new(
                    "fenced_has_stopped",
                    format!("node {} is fenced and still runs {id}", node.id),
                ));
            }
        }
    }
    Ok(())
}
