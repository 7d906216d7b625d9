//! `dependency_order`: a resource is brought online only when its dependencies are satisfied on
//! that node, and taken offline only when nothing that needs it still runs there.

use super::{CheckContext, Violation};
use crate::world::invariant_facts::Fact;

pub(super) fn check(cx: CheckContext<'_>) -> Result<(), Violation> {
    for fact in cx.facts {
        let Fact::Called(call) = fact else { continue };
        let Some(other) = call.blocking_resource else { continue };

        let resource = call.resource;
        let node = call.node;
        let message = match call.is_online {
            true => format!(
                "{resource} comes online on node {node} and its provider {other} is not online \
                 there"
            ),
            false => format!(
                "{resource} goes offline on node {node} and {other}, which needs it, still runs \
                 there"
            ),
        };
        return Err(Violation::new("dependency_order", message));
    }
    Ok(())
}
