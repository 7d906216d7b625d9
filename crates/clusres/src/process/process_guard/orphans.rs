//! Processes that outlive a program.
//!
//! On Linux the guard is a *subreaper*: orphaned descendants are reparented to it, whatever their
//! session, process group or open files. So all remaining processes descend from the guard, and the
//! OS reports when none is left. Elsewhere orphans go to init, and are recognized by their process
//! group or by a marker in their environment.

use std::collections::BTreeSet;
use std::thread;
use std::time::{Duration, Instant};

use rustix::io::Errno;
use rustix::process::{
    Pid, Signal, WaitId, WaitIdOptions, WaitOptions, getpgid, getpid, kill_process,
    kill_process_group, test_kill_process_group, wait, waitid,
};
use wolfden_os::process_info;

use crate::process::guarded_application::APPLICATION_VARIABLE;

/// How long killed processes may take to exit.
const KILL_TIMEOUT: Duration = Duration::from_secs(1);
/// Interval between rounds of killing.
const KILL_INTERVAL: Duration = Duration::from_millis(2);
/// How many searches of the process table must all find nothing before the orphans count as gone. A
/// search can miss a daemon at each of its two forks.
const SEARCHES: usize = 3;
/// Interval of polling whether a process group has exited.
const GROUP_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// How the processes that outlive a program are identified.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Orphans {
    /// The children of this process.
    Children,
    /// Those that are still in the process group of the program.
    Group(Pid),
    /// That process group, and the processes that have inherited this guard's marker.
    Marked(Pid),
}

/// Waits until a child has exited, without reaping it. Returns false if there are no children.
pub(super) fn wait_for_child_exit() -> bool {
    loop {
        match waitid(WaitId::All, WaitIdOptions::EXITED | WaitIdOptions::NOWAIT) {
            Err(Errno::INTR) => {}
            // macOS also reports a stopped child, which may hide one that has exited. So the caller
            // polls.
            Ok(Some(status)) if status.stopped() => {
                std::thread::sleep(Duration::from_millis(10));
                return true;
            }
            result => return result.is_ok(),
        }
    }
}

impl Orphans {
    /// Kills all orphans, in rounds, since each kill may orphan further processes. Gives up after
    /// `KILL_TIMEOUT`.
    pub(super) fn kill_all(self) {
        let started = Instant::now();
        while self.reap() && started.elapsed() < KILL_TIMEOUT {
            self.signal(Signal::KILL);
            thread::sleep(KILL_INTERVAL);
        }
    }

    /// Signals the process group, or each current child together with its process group.
    pub(super) fn signal(self, signal: Signal) {
        match self {
            Orphans::Group(group) => {
                let _ = kill_process_group(group, signal);
            }
            Orphans::Marked(group) => {
                // Search first, while children without the marker still have their parents.
                let mut daemons = marked_processes();
                daemons.retain(|pid| {
                    process_info::process_group(*pid) != Some(group.as_raw_nonzero().get())
                });
                let _ = kill_process_group(group, signal);
                for daemon in daemons.into_iter().filter_map(Pid::from_raw) {
                    let _ = kill_process(daemon, signal);
                }
            }
            Orphans::Children => {
                let own_pid = getpid().as_raw_nonzero().get();
                // Not rustix's `getpgrp`, which cannot return the 0 that it may get in a PID
                // namespace.
                let own_group = process_info::process_group(own_pid).and_then(Pid::from_raw);
                for child in process_info::children(own_pid).into_iter().filter_map(Pid::from_raw) {
                    // The child may have exited, but it has not been reaped, so its pid has not
                    // been reused.
                    let _ = match getpgid(Some(child)) {
                        Ok(group) if Some(group) != own_group => kill_process_group(group, signal),
                        Ok(_) | Err(_) => kill_process(child, signal),
                    };
                }
            }
        }
    }

    /// Waits until an orphan has exited, or for one poll interval. Returns whether any remain.
    pub(super) fn wait(self) -> bool {
        match self {
            Orphans::Group(_) => {
                thread::sleep(GROUP_POLL_INTERVAL);
                self.reap()
            }
            Orphans::Marked(_) => {
                // Watching one process costs much less than searching the process table again.
                let watched = marked_processes().pop_first();
                thread::sleep(GROUP_POLL_INTERVAL);
                while watched.is_some_and(process_info::is_running) {
                    thread::sleep(GROUP_POLL_INTERVAL);
                }
                self.reap()
            }
            Orphans::Children => wait_for_child_exit(),
        }
    }

    /// Reaps the orphans that have exited. Returns whether any remain.
    pub(super) fn reap(self) -> bool {
        match self {
            Orphans::Group(group) => test_kill_process_group(group).is_ok(),
            Orphans::Marked(group) => {
                Orphans::Group(group).reap()
                    || (0..SEARCHES).any(|_| !marked_processes().is_empty())
            }
            Orphans::Children => loop {
                match wait(WaitOptions::NOHANG) {
                    Ok(Some(_)) | Err(Errno::INTR) => {}
                    Ok(None) => return true,
                    Err(_) => return false,
                }
            },
        }
    }
}

/// The other processes that have this guard's marker, and their descendants.
fn marked_processes() -> BTreeSet<i32> {
    let Some(marker) = std::env::var_os(APPLICATION_VARIABLE) else { return BTreeSet::new() };
    let mut marked =
        process_info::find_by_environment(APPLICATION_VARIABLE, &[marker.as_encoded_bytes()]);
    marked.remove(&getpid().as_raw_nonzero().get());
    process_info::with_descendants(marked)
}
