//! Ends the use of a disk that is being unmounted, by killing the processes of its node that have
//! files open on it.
//!
//! Only processes that the cluster started are considered, never a user's shell. They are found on
//! Linux, and on this computer only. On another computer, the lease stops them.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::time::{Duration, Instant};

use wolfden_api::Guid;
use wolfden_os::process_info;
use wolfden_os::process_set::ProcessSet;

use crate::storage::mounts::MOUNT_DIR_VARIABLE;
use crate::storage::reservation_store;

/// How long killed processes may take to exit.
const KILL_TIMEOUT: Duration = Duration::from_secs(2);
/// Interval between rounds of killing.
const KILL_INTERVAL: Duration = Duration::from_millis(5);

/// Which processes of a node may be killed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Scope {
    /// Only the descendants of a guard process. Monitors and Wine's own processes serve other
    /// resources too.
    Guarded,
    /// Monitors too: the node has not given the disk up, so it is dead or frozen.
    All,
}

/// Kills a node's processes that use `device` (a canonical path), waits until they have exited, and
/// returns their ids. The node's processes are those that have `mount_dir` in their environment.
pub(super) fn kill_users(device: &Path, mount_dir: &Path, scope: Scope) -> Vec<i32> {
    // A node keeps its open files on a shared volume when it stops coordinating it, or loses its
    // path to the disk.
    if super::shared_volumes::mounted_devices(mount_dir).iter().any(|mounted| mounted == device) {
        return Vec::new();
    }

    let reservation = device.join(reservation_store::FOLDER);
    let is_on_disk = |file: &Path| file.starts_with(device) && !file.starts_with(&reservation);
    let mut killed = BTreeSet::new();
    let started = Instant::now();
    let is_user = |pid| process_info::files_in_use(pid).iter().any(|file| is_on_disk(file));
    // A killed process is found again until it has closed its files.
    loop {
        let guards = guards(mount_dir);
        let mut candidates = ProcessSet { roots: guards.clone(), ..ProcessSet::default() };
        if scope == Scope::All {
            candidates.variable = Some((MOUNT_DIR_VARIABLE, vec![mount_dir.into()]));
        }

        // A guard shares the working directory of its program, and has to outlive it.
        let users = candidates.kill_if(|pid| !guards.contains(&pid) && is_user(pid));
        if users.is_empty() || started.elapsed() >= KILL_TIMEOUT {
            return killed.into_iter().collect();
        }
        killed.extend(users);
        std::thread::sleep(KILL_INTERVAL);
    }
}

/// The programs that run under a node's guards, each with the resource that has started it.
pub(super) fn guarded_programs(mount_dir: &Path) -> BTreeMap<i32, Guid> {
    let mut programs = BTreeMap::new();
    for guard in guards(mount_dir) {
        // A pid file is named after the id of its resource.
        let arguments = process_info::arguments(guard);
        let pid_file = arguments.iter().skip_while(|word| *word != "--pid-file").nth(1);
        let key = pid_file.and_then(|file| Path::new(file).file_prefix()?.to_str());
        if let Some(resource) = key.and_then(|key| key.parse::<Guid>().ok()) {
            let descendants = process_info::with_descendants([guard].into());
            programs.extend(descendants.into_iter().map(|pid| (pid, resource)));
        }
    }
    programs
}

/// The node's [guard processes](crate::process::process_guard).
fn guards(mount_dir: &Path) -> Vec<i32> {
    let is_of_node = |pid: &i32| {
        process_info::has_variable(*pid, MOUNT_DIR_VARIABLE, &[mount_dir.as_os_str().as_bytes()])
    };
    let is_guard = |pid: &i32| {
        let arguments = process_info::arguments(*pid);
        arguments.get(1).is_some_and(|first| first == "guard")
            && arguments.iter().any(|word| word == "--pid-file")
    };
    process_info::all_pids().filter(is_guard).filter(is_of_node).collect()
}
