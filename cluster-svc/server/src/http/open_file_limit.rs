//! The process's open file limit, and the reserve that clients cannot use.

use std::os::fd::{AsFd, AsRawFd};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The limit that our processes request. Many systems default to 1024, some to 256, and allow much
/// more. Child processes inherit it, so it is no higher than needed.
const TARGET_LIMIT: u64 = 4096;

/// One in this many descriptors is reserved for the store, the monitors and the other nodes.
const RESERVED_DIVISOR: u64 = 4;

/// Raises the open file limit of this process as far as allowed. Call once at startup.
pub fn raise_limit() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let target = maximum.map_or(TARGET_LIMIT, |maximum| maximum.min(TARGET_LIMIT));
    if current.is_some_and(|current| current < target)
        && let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: Some(target), maximum })
    {
        tracing::warn!("the limit of open files stays at {}: {error}", current.unwrap_or(0));
    }
}

/// Whether a new socket is outside the reserve. The kernel assigns the lowest free descriptor, so
/// its number tells how many are in use.
pub(crate) fn is_outside_reserve(socket: &impl AsFd) -> bool {
    let limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    let fd = u64::try_from(socket.as_fd().as_raw_fd()).unwrap_or(0);
    fd < limit - limit / RESERVED_DIVISOR
}

/// How many descriptors the unauthenticated connections of one listener may use. A node has several
/// listeners, and together they must leave enough descriptors for authenticated clients.
pub(crate) fn unauthenticated_share() -> usize {
    const DIVISOR: u64 = 8;
    usize::try_from(getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX) / DIVISOR)
        .unwrap_or(usize::MAX)
        .max(1)
}
