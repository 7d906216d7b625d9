//! `refusal_changes_nothing`: a refused write never appears on any node, however late. The client
//! may retry without checking first.

use clusreg::{VecMap, VecSet};
use wolfden_api::RequestError;

use super::acknowledged_writes::has_value;
use super::{CheckContext, Violation};
use crate::world::{Observation, World};

/// Remembers what was refused.
#[derive(Debug, Default)]
pub struct RefusalChangesNothing {
    /// The value names of unanswered writes, by ticket.
    pending: VecMap<u64, String>,
    refused: VecSet<String>,
}

impl RefusalChangesNothing {
    /// Records that a client submitted a write of the value `name`, with this ticket.
    pub(super) fn on_write(&mut self, ticket: u64, name: String) {
        self.pending.insert(ticket, name);
    }

    pub(super) fn check_replies(&mut self, cx: CheckContext<'_>) {
        for observation in cx.observations {
            let Observation::Reply { ticket, result, .. } = observation else { continue };
            if let Some(name) = self.pending.remove(ticket)
                && matches!(result, Err(RequestError::Refused(_)))
            {
                self.refused.insert(name);
            }
        }
    }

    pub(super) fn check(&self, world: &World) -> Result<(), Violation> {
        for id in world.machines().keys() {
            let Some(state) = world.state_of(*id) else { continue };
            if let Some(applied) = self.refused.iter().find(|name| has_value(state, name)) {
                let message = format!("the write of '{applied}' was refused and is on node {id}");
                return Err(Violation::new("refusal_changes_nothing", message));
            }
        }
        Ok(())
    }
}
