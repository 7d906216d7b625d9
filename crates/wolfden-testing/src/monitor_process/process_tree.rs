//! Kills a monitor and every process that its resource has started, at once.
//!
//! Processes are found by process group, by ancestry and by an inherited environment variable, so
//! daemons are found too.

use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, getpid, kill_process};
use wolfden_os::process_info;
use wolfden_os::process_set::ProcessSet;

/// An environment variable with a unique value for each monitor, which its descendants inherit.
pub(super) const MARK_VARIABLE: &str = "WOLFDEN_TEST_PROCESS_TREE";

/// How long killed processes are waited for. One that is stuck in the kernel may never end.
const EXIT_TIMEOUT: Duration = Duration::from_secs(30);
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// Kills the monitor, which leads a process group and has not been reaped, and waits until the
/// others are gone.
pub(super) fn kill(monitor: Pid, mark: &str) {
    let mut victims = processes(monitor, mark).kill();
    let started_at = Instant::now();
    while !victims.is_empty() && started_at.elapsed() < EXIT_TIMEOUT {
        std::thread::sleep(POLL_INTERVAL);
        victims.retain(|pid| process_info::start_time(*pid).is_some());
    }
}

/// Kills this monitor and its descendants, after its test has exited.
pub(super) fn kill_own() {
    let others = processes(getpid(), &std::env::var(MARK_VARIABLE).unwrap_or_default());
    ProcessSet { roots: process_info::children(std::process::id().cast_signed()), ..others }.kill();
    let _ = kill_process(getpid(), Signal::KILL);
}

fn processes(monitor: Pid, mark: &str) -> ProcessSet {
    let monitor = monitor.as_raw_nonzero().get();
    ProcessSet {
        roots: vec![monitor],
        process_groups: vec![monitor],
        variable: Some((MARK_VARIABLE, vec![mark.into()])),
        ..ProcessSet::default()
    }
}
