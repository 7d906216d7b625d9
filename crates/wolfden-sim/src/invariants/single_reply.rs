//! `one_reply`: a client gets exactly one reply to each request, as long as the service that
//! received it keeps running.

use clusreg::{VecMap, VecSet};
use wolfden_api::{Millis, NodeId, Time};
use wolfden_engine::CLIENT_TIMEOUT;

use super::{CheckContext, Violation};
use crate::world::invariant_facts::Fact;
use crate::world::{Observation, World};

/// How much later than the client timeout a reply may arrive.
const SLACK: Millis = Millis(3_000);

/// Tracks pending and answered requests.
#[derive(Debug, Default)]
pub struct SingleReply {
    /// The node, its incarnation and the submission time of each unanswered request, by ticket.
    waiting: VecMap<u64, (NodeId, u64, Time)>,
    answered: VecSet<u64>,
    next_check: Time,
}

impl SingleReply {
    pub(super) fn check(&mut self, cx: CheckContext<'_>) -> Result<(), Violation> {
        for fact in cx.facts {
            if let Fact::Requested { node, incarnation, ticket } = *fact {
                self.waiting.insert(ticket, (node, incarnation, cx.world.now()));
            }
        }

        for observation in cx.observations {
            let (Observation::Reply { ticket, .. } | Observation::Read { ticket, .. }) =
                observation
            else {
                continue;
            };
            self.waiting.remove(ticket);
            if !self.answered.insert(*ticket) {
                return Err(Violation::new(
                    "one_reply",
                    format!("request {ticket} was answered twice"),
                ));
            }
        }

        if cx.world.now() < self.next_check {
            return Ok(());
        }
        self.next_check = cx.world.now() + Millis(500);
        self.check_settled(cx.world)
    }

    pub(super) fn check_settled(&mut self, world: &World) -> Result<(), Violation> {
        // A service that has exited owes no replies.
        self.waiting.retain(|_, (node, incarnation, _)| {
            world
                .machines()
                .get(node)
                .is_some_and(|m| m.incarnation == *incarnation && m.engine.is_some())
        });

        for (ticket, (node, _, submitted_at)) in &self.waiting {
            let Some(machine) = world.machines().get(node).filter(|m| m.is_responsive()) else {
                continue;
            };
            let since = (*submitted_at).max(machine.thawed_at);
            if world.now().since(since) > Millis(CLIENT_TIMEOUT.0 + SLACK.0) {
                let waited = world.now().since(since).0;
                let message =
                    format!("request {ticket} to node {node} has no answer after {waited} ms");
                return Err(Violation::new("one_reply", message));
            }
        }
        Ok(())
    }
}
