//! The watchdog: a process beside the Cluster service that kills the node's resources once the node
//! is no longer allowed to run them.
//!
//! The service writes a `Watch` to the watchdog's standard input for each monitor that has been
//! asked to run a resource, and for the Wine session, and keeps postponing their deadlines. When a
//! deadline passes, the watchdog kills the process and everything that it has started. That takes
//! no help from the service, the monitor or the resource, any of which may hang.
//! docs/internals/membership.md states the guarantee and its assumptions.
//!
//! The watchdog outlives a service that crashes, until nothing that it watches is left. The
//! service's side is in `monitors::watchdog_handle`.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, BufRead};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use serde::{Deserialize, Serialize};
use wolfden_os::process_set::ProcessSet;
use wolfden_os::{lab_clock, process_info};

use crate::process_files;

/// The first command-line argument that selects the watchdog.
pub const SUBCOMMAND: &str = "watchdog";

/// The pause before processes are looked for again after a kill. They may have forked meanwhile.
const KILL_INTERVAL: Duration = Duration::from_millis(10);
/// How often a watchdog whose service has exited checks whether anything is left.
const ORPHAN_INTERVAL: Duration = Duration::from_millis(100);
/// The longest sleep while the service runs.
const MAX_SLEEP: Duration = Duration::from_secs(60);

/// A monitor or a Wine session, with all processes that it has started.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct ProcessTree {
    /// The name of its lock file in the run directory; see [`process_files`].
    lock_name: String,
    root_pid: i32,
    /// Distinguishes the root from a later process with the same id.
    root_start_time: Option<String>,
}

/// One line of the watchdog's input, as JSON. It replaces earlier lines about the same tree.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Watch {
    pub(crate) tree: ProcessTree,
    /// When to kill the tree, by [`lab_clock::now_ms`]; `None` to stop watching it.
    pub(crate) deadline_ms: Option<u64>,
}

impl ProcessTree {
    /// `root_pid` must be a child of this process that has not been reaped.
    pub(crate) fn new(lock: &Path, root_pid: u32) -> ProcessTree {
        let lock_name = lock.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let root_pid = root_pid.cast_signed();
        ProcessTree { lock_name, root_pid, root_start_time: process_info::start_time(root_pid) }
    }

    fn live_root(&self) -> Option<i32> {
        let start_time = process_info::start_time(self.root_pid)?;
        (Some(start_time) == self.root_start_time).then_some(self.root_pid)
    }
}

/// Runs a watchdog. `arguments` are those after [`SUBCOMMAND`]: the node's run directory.
pub fn main(mut arguments: impl Iterator<Item = OsString>) -> ExitCode {
    let Some(run_dir) = arguments.next().map(PathBuf::from) else {
        eprintln!("usage: {SUBCOMMAND} RUN_DIR    (started by the Cluster service)");
        return ExitCode::FAILURE;
    };
    match run(&run_dir) {
        Ok(()) => {
            process_files::remove(&run_dir, std::process::id());
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("{SUBCOMMAND}: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Reads deadlines from standard input and kills each process tree whose deadline has passed.
/// Returns once the service has closed the input and no watched process is left.
fn run(run_dir: &Path) -> io::Result<()> {
    let clock = lab_clock::inherited()
        .map_err(|error| io::Error::other(format!("cannot read the lab clock: {error}")))?;
    // The processes of a lab share a clock. Keep that clock running even if the lab's own process
    // is suspended or killed.
    if let Some(clock) = clock {
        std::thread::Builder::new()
            .name("lab-clock".into())
            .spawn(|| lab_clock::run_standby_keeper(clock))?;
    }

    let mut input = io::stdin().lock();
    rustix::io::ioctl_fionbio(&input, true)?;
    let mut partial_line = Vec::new();
    let mut deadlines = BTreeMap::new();
    loop {
        // The clock is read before the input, so a renewal that was written in time always counts.
        let now_ms = lab_clock::now_ms();
        let has_service = read_watches(&mut input, &mut partial_line, &mut deadlines)?;

        let overdue: Vec<&ProcessTree> =
            deadlines.iter().filter(|(_, at)| **at <= now_ms).map(|(tree, _)| tree).collect();
        if !overdue.is_empty() && !processes_of(run_dir, &overdue).kill().is_empty() {
            std::thread::sleep(KILL_INTERVAL);
            continue;
        }
        deadlines.retain(|_, at| *at > now_ms);
        if !has_service
            && processes_of(run_dir, &Vec::from_iter(deadlines.keys())).find().is_empty()
        {
            return Ok(());
        }

        let next_ms = deadlines.values().min().copied().unwrap_or(u64::MAX);
        let remaining = Duration::from_millis(next_ms.saturating_sub(lab_clock::now_ms()));
        if has_service {
            let timeout = Timespec::try_from(remaining.min(MAX_SLEEP)).map_err(io::Error::other)?;
            // An interrupted wait only starts the next round early.
            let _ = poll(&mut [PollFd::new(&input, PollFlags::IN)], Some(&timeout));
        } else {
            std::thread::sleep(remaining.min(ORPHAN_INTERVAL));
        }
    }
}

/// Reads all input that is available. Returns false if the service has closed it.
fn read_watches(
    input: &mut impl BufRead,
    partial_line: &mut Vec<u8>,
    deadlines: &mut BTreeMap<ProcessTree, u64>,
) -> io::Result<bool> {
    loop {
        match input.read_until(b'\n', partial_line) {
            Ok(_) if partial_line.ends_with(b"\n") => {}
            Ok(_) => return Ok(false),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(true),
            Err(error) => return Err(error),
        }

        let Watch { tree, deadline_ms } = serde_json::from_slice(partial_line)?;
        partial_line.clear();
        match deadline_ms {
            Some(deadline_ms) => deadlines.insert(tree, deadline_ms),
            None => deadlines.remove(&tree),
        };
    }
}

fn processes_of(run_dir: &Path, trees: &[&ProcessTree]) -> ProcessSet {
    let locks = trees.iter().map(|tree| run_dir.join(&tree.lock_name));
    let roots = trees.iter().filter_map(|tree| tree.live_root()).collect();
    ProcessSet { roots, ..process_files::processes_of_locks(locks) }
}
