//! `no_panic`: no command panics in the state machine. A cluster survives that by refusing the
//! command, but it is a bug.

use super::{CheckContext, Violation};
use crate::world::invariant_facts::Fact;

pub(super) fn check(cx: CheckContext<'_>) -> Result<(), Violation> {
    for fact in cx.facts {
        if let Fact::Panicked { node, index, message } = fact {
            return Err(Violation::new(
                "no_panic",
                format!("node {node}, entry {index}: {message}"),
            ));
        }
    }
    Ok(())
}
