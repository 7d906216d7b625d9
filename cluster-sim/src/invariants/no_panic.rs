//! `no_panic`: no command panics in the state machine. A cluster survives that by refusing the command, but it is a bug.

use super::{Broken, Look};
use crate::world::facts::Fact;

pub(super) fn check(look: Look<'_>) -> Result<(), Broken> {
    for fact in look.facts {
        if let Fact::Panicked { node, index, message } = fact {
            return Err(Broken::new("no_panic", format!("node {node}, entry {index}: {message}")));
        }
    }
    Ok(())
}
