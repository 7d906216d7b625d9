//! `possible_owner`: a resource is brought online only on a node that is a possible owner of it.

use super::{CheckContext, Violation};
use crate::world::invariant_facts::Fact;

pub(super) fn check(cx: CheckContext<'_>) -> Result<(), Violation> {
    for fact in cx.facts {
        let Fact::Called(call) = fact else { continue };
        if call.is_online && !call.is_possible_owner {
            let message = format!(
                "{} comes online on node {}, no possible owner of it",
                call.resource, call.node
            );
            return Err(Violation::new("possible_owner", message));
        }
    }
    Ok(())
}
