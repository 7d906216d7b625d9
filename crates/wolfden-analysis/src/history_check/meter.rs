//! Checks that scenarios and studies measure the downtime that the history shows. Both are compared
//! with the same moments.

use wolfden_sim::World;

use super::truth::{Moment, Verdict, require};

pub(super) fn check(world: &World, moment: &Moment) -> Verdict {
    // Only the meter can see that a resource which has reported Online does not run.
    let mut instances = world.machines().values().flat_map(|machine| machine.instances.values());
    if instances.any(|instance| instance.is_online && !instance.is_running) {
        return Ok(());
    }

    let outages = world.outages();
    for role in moment.roles.iter().filter(|role| !role.is_system) {
        // A deleted role may have had the same name.
        let mut measured = outages.groups.iter().filter(|group| group.name == role.name);
        let is_up = measured.any(|group| !group.is_down);
        require(is_up == role.serves(), || {
            let state = if is_up { "available" } else { "down" };
            format!("the outage meter wrongly has {} as {state} at {}", role.name, moment.at)
        })?;
    }
    Ok(())
}
