//! A shared volume has at most one coordinator, and a node that the cluster has fenced has no
//! access to it.

use wolfden_engine::state::NodeState;

use super::{CheckContext, Violation};
use crate::machine::Machine;

/// # Errors
/// `one_coordinator` or `no_fenced_access`.
pub fn check(cx: CheckContext<'_>) -> Result<(), Violation> {
    let world = cx.world;
    for observer in cx.changed_machines() {
        let Some(state) =
            world.state_of(observer.id).filter(|state| state.shared_volumes().next().is_some())
        else {
            continue;
        };

        // The two sides of a forced quorum know nothing of each other.
        let peers =
            || world.machines().values().filter(|machine| machine.lineage == observer.lineage);
        for volume in state.shared_volumes() {
            let coordinates = |machine: &&Machine| {
                machine.instances.get(&volume.disk.id).is_some_and(|disk| disk.is_running)
            };
            let names: Vec<&str> =
                peers().filter(coordinates).map(|machine| machine.name.as_str()).collect();
            if names.len() > 1 {
                let text = format!(
                    "{} each coordinate '{}'",
                    names.join(" and "),
                    volume.group.config.name
                );
                return Err(Violation::new("one_coordinator", text));
            }
        }

        for machine in peers() {
            let Some(engine) = &machine.engine else { continue };
            let Some(member) = state.nodes.get(&machine.id) else { continue };

            // An observer that lags may not know that the node has rejoined.
            let is_current = member.incarnation == machine.incarnation
                && state.applied >= engine.state().applied;
            let is_fenced = member.state == NodeState::Down && member.fenced;
            if is_current
                && is_fenced
                && engine.accessible_volumes(machine.clock(world.now())).next().is_some()
            {
                return Err(Violation::new(
                    "no_fenced_access",
                    format!("{} is fenced and still uses a shared volume", machine.name),
                ));
            }
        }
    }
    Ok(())
}
