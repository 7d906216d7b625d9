//! `quorum_first`: nothing is brought online or taken offline on a node that holds no lease;
//! without one it only terminates.

use super::{CheckContext, Violation};
use crate::world::invariant_facts::Fact;

pub(super) fn check(cx: CheckContext<'_>) -> Result<(), Violation> {
    for fact in cx.facts {
        let Fact::Called(call) = fact else { continue };
        if !call.is_quorate {
            let entry_point = if call.is_online { "Online" } else { "Offline" };
            let message = format!(
                "{entry_point} of {} was called on node {}, which holds no lease",
                call.resource, call.node
            );
            return Err(Violation::new("quorum_first", message));
        }
    }
    Ok(())
}
