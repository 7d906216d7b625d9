//! Checks that the operating system allows enough threads for a lab. Without them, nodes fail in
//! ways that hide the cause.

use std::sync::Once;
use std::thread;

use crate::error::LabError;

/// What a node's service, watchdog and first monitor use while they start, with room for a few
/// resources.
const THREADS_PER_NODE: usize = 35;

const PROBE_STACK_BYTES: usize = 64 * 1024;

/// Starts as many threads as the nodes will need, and lets them exit again. Reading the limits
/// would not be enough, because they are shared with processes that may not be visible from here.
pub(crate) fn check(nodes: usize) -> Result<(), LabError> {
    let needed = nodes * THREADS_PER_NODE;
    let counted = Once::new();
    let available = thread::scope(|scope| {
        let start = || {
            thread::Builder::new()
                .stack_size(PROBE_STACK_BYTES)
                .spawn_scoped(scope, || counted.wait())
        };
        let started = (0..needed).take_while(|_| start().is_ok()).count();
        counted.call_once(|| {});
        started
    });

    if available < needed {
        return Err(LabError::ThreadLimit { needed, available });
    }
    Ok(())
}
