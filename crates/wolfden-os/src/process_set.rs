//! Finds, stops and kills the processes of a node, a monitor or an application.
//!
//! Labs, the watchdog, a starting service and disks all use [`ProcessSet`], and differ only in the
//! scope that they give it. "Process tracking" in docs/reference/resource-api.md states which
//! daemons can escape.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Seek, SeekFrom};
use std::path::PathBuf;

use rustix::io::{FdFlags, fcntl_setfd};
use rustix::process::{Pid, Signal, kill_process};

use crate::extras::cgroup;
use crate::process_info;

/// The file position that marks a descriptor as inherited. Inherited descriptors share their
/// position, and a program that opens the empty file itself never gets this far.
const INHERITED_POSITION: u64 = 0x574F_4C46;
/// How often the search is repeated while new processes appear. Processes of another user cannot be
/// stopped.
const MAX_SEARCHES: usize = 20;

/// The processes that meet at least one of these criteria, and their descendants. The calling
/// process is never among them.
#[derive(Clone, Debug, Default)]
pub struct ProcessSet {
    /// Process IDs. The caller has made sure that they were not reused.
    pub roots: Vec<i32>,
    /// Process group IDs, with the same condition.
    pub process_groups: Vec<i32>,
    /// The process was started with this environment variable and one of these values.
    pub variable: Option<(&'static str, Vec<OsString>)>,
    pub control_groups: Vec<PathBuf>,
    /// The canonical paths of files that were given to [`pass_to_children`].
    pub inherited_files: Vec<PathBuf>,
}

/// Makes the processes that are started while `file` is open inherit it, for
/// [`ProcessSet::inherited_files`].
///
/// # Errors
/// File system errors.
pub fn pass_to_children(mut file: &File) -> io::Result<()> {
    file.seek(SeekFrom::Start(INHERITED_POSITION))?;
    Ok(fcntl_setfd(file, FdFlags::empty())?)
}

impl ProcessSet {
    /// The IDs of the live processes.
    #[must_use]
    pub fn find(&self) -> BTreeSet<i32> {
        self.search(self.heirs())
    }

    /// Suspends the processes for which `is_wanted` is true, and returns them.
    pub fn stop_if(&self, is_wanted: impl Fn(i32) -> bool) -> BTreeSet<i32> {
        let mut stopped = BTreeSet::new();
        let mut stop = |mut found: BTreeSet<i32>| {
            found.retain(|pid| !stopped.contains(pid) && is_wanted(*pid));
            send(&found, Signal::STOP);
            stopped.extend(&found);
            found.len()
        };

        // The watchdog has little time, so the quickest searches come first. Reading all open files
        // is the slowest.
        stop(self.live_roots().collect());
        stop(self.search(BTreeSet::new()));

        let heirs = self.heirs();
        // A process may have forked between being found and being stopped.
        for _ in 0..MAX_SEARCHES {
            if stop(self.search(heirs.clone())) == 0 {
                break;
            }
        }
        stopped
    }

    /// Lets suspended processes continue.
    pub fn resume(&self) {
        send(&self.find(), Signal::CONT);
    }

    /// Kills the processes and returns them, without waiting for them to exit.
    pub fn kill(&self) -> BTreeSet<i32> {
        self.kill_if(|_| true)
    }

    /// Like [`ProcessSet::kill`], for the processes for which `is_wanted` is true.
    pub fn kill_if(&self, is_wanted: impl Fn(i32) -> bool) -> BTreeSet<i32> {
        // All are found and stopped before any is killed. A daemon may be known only by its
        // ancestors, and no process must get to react to the death of another.
        let stopped = self.stop_if(is_wanted);
        // The kernel wakes a stopped process group that loses its parent, so the younger processes
        // go first.
        send(stopped.iter().rev(), Signal::KILL);
        stopped
    }

    /// Adds to `found` the processes that meet any criterion except `inherited_files`, and all
    /// descendants.
    fn search(&self, mut found: BTreeSet<i32>) -> BTreeSet<i32> {
        found.extend(self.live_roots());
        found.extend(self.control_groups.iter().flat_map(|group| cgroup::processes(group)));
        if !self.process_groups.is_empty() {
            let is_member = |pid: &i32| {
                process_info::process_group(*pid)
                    .is_some_and(|group| self.process_groups.contains(&group))
            };
            found.extend(process_info::all_pids().filter(is_member));
        }
        if let Some((name, values)) = &self.variable {
            let values: Vec<&[u8]> = values.iter().map(|value| value.as_encoded_bytes()).collect();
            found.extend(process_info::find_by_environment(name, &values));
        }

        found.retain(|pid| may_signal(*pid));
        process_info::with_descendants(found).into_iter().filter(|pid| may_signal(*pid)).collect()
    }

    fn live_roots(&self) -> impl Iterator<Item = i32> {
        self.roots
            .iter()
            .copied()
            .filter(|pid| may_signal(*pid) && process_info::start_time(*pid).is_some())
    }

    /// The processes that have inherited one of `inherited_files`.
    fn heirs(&self) -> BTreeSet<i32> {
        if self.inherited_files.is_empty() {
            return BTreeSet::new();
        }

        let is_inherited = |file: &process_info::OpenFile| {
            self.inherited_files.contains(&file.path) && file.position() == Some(INHERITED_POSITION)
        };
        process_info::all_pids()
            .filter(|pid| process_info::open_files(*pid).iter().any(is_inherited))
            .collect()
    }
}

/// Excludes this process, process 1 (the ancestor of every process) and 0 (how a control group
/// lists the processes of other PID namespaces).
fn may_signal(pid: i32) -> bool {
    pid > 1 && pid != std::process::id().cast_signed()
}

fn send<'a>(pids: impl IntoIterator<Item = &'a i32>, signal: Signal) {
    for pid in pids.into_iter().copied().filter_map(Pid::from_raw) {
        // It may have exited already.
        let _ = kill_process(pid, signal);
    }
}
