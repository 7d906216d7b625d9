//! `quorum_first`: nothing is brought online or taken offline on a node that holds no lease;
//! without one it only terminates.

use super::{CheckContext, Violation};
use crate::world::invariant_facts::Fact;

pub(super) fn check(cx: CheckContext<'_>) -> Result<(), Violation> {
    let calls = cx
        .facts
        .iter()
        .filter_map(|fact| if let Fact::Called(call) = fact { Some(call) } else { None });
    match calls.into_iter().find(|call| !call.is_quorate) {
        Some(call) => {
            let entry_point = if call.is_online { "Online" } else { "Offline" };
            let message = format!(
                "{entry_point} of {} was called on node {}, which holds no lease",
                call.resource, call.node
            );
            Err(Violation::new("quorum_first", message))
        }
        None => Ok(()),
    }
}
