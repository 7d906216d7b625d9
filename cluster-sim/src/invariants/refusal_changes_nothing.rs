//! `refusal_changes_nothing`: a refused write never appears on any node, however late. The client may retry without
//! checking first.

use clusreg::{VecMap, VecSet};
use cluster_engine::NotDone;

use super::acknowledged_is_kept::has;
use super::{Broken, Look};
use crate::world::{Seen, World};

/// Remembers what was refused.
#[derive(Debug, Default)]
pub struct RefusalChangesNothing {
    pending: VecMap<u64, String>,
    refused: VecSet<String>,
}

impl RefusalChangesNothing {
    /// A client asked for the value `name` to be written, with this ticket.
    pub(super) fn asked(&mut self, ticket: u64, name: String) {
        self.pending.insert(ticket, name);
    }

    pub(super) fn check_replies(&mut self, look: Look<'_>) {
        for seen in look.seen {
            let Seen::Reply { ticket, result, .. } = seen else { continue };
            if let (Some(name), Err(NotDone::Refused(_))) = (self.pending.remove(ticket), result) {
                self.refused.insert(name);
            }
        }
    }

    pub(super) fn check(&self, world: &World) -> Result<(), Broken> {
        for id in world.machines.keys() {
            let Some(state) = world.state_of(*id) else { continue };
            if let Some(there) = self.refused.iter().find(|name| has(state, name)) {
                let what = format!("the write of '{there}' was refused and is on node {id}");
                return Err(Broken::new("refusal_changes_nothing", what));
            }
        }
        Ok(())
    }
}
