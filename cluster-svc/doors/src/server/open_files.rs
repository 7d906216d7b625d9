//! The process's open file limit, and the reserve that clients cannot use.

use std::os::fd::{AsFd, AsRawFd};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// What a process of ours asks for. Many systems begin with 1024, some with 256, and allow much more. Programs that it
/// starts inherit the limit, so it is not more than is needed.
const WANTED: u64 = 4096;

/// Clients leave this part of the limit to the store, the monitors and the other nodes: a quarter.
const KEPT_PART: u64 = 4;

/// Raises the limit of this process, as far as the system lets it. To be called once at its start.
pub fn raise() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let wanted = maximum.map_or(WANTED, |maximum| maximum.min(WANTED));
    if current.is_some_and(|current| current < wanted)
        && let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), maximum })
    {
        tracing::warn!("the limit of open files stays at {}: {error}", current.unwrap_or(0));
    }
}

/// May a client keep this new connection? The system gives the lowest free number, so the number says how many are in use.
pub(crate) fn is_spare(new: &impl AsFd) -> bool {
    let limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    let number = u64::try_from(new.as_fd().as_raw_fd()).unwrap_or(0);
    number < limit - limit / KEPT_PART
}
