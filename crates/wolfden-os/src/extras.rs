//! Features that only Linux has. Wolfden works without them: each function then does nothing, or
//! reports nothing.
//!
//! `WOLFDEN_PORTABLE=1` turns all of them off, so that Linux runs the code paths that macOS runs.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

#[cfg(unix)]
pub mod cgroup;
pub mod scheduler;
#[cfg(unix)]
pub mod sockets;
#[cfg(unix)]
mod system_calls;

#[cfg(unix)]
pub use system_calls::*;

/// The environment variable that turns the extras off when it is `1`.
pub const PORTABLE_VARIABLE: &str = "WOLFDEN_PORTABLE";
/// What identifies a machine: its installation (machine-id(5)) and its hardware (the SMBIOS UUID,
/// which only root can read).
const MACHINE_ID_FILES: [&str; 2] = ["/etc/machine-id", "/sys/class/dmi/id/product_uuid"];

/// Whether this process uses the extras.
#[must_use]
pub fn are_enabled() -> bool {
    static ENABLED: LazyLock<bool> = LazyLock::new(|| {
        cfg!(target_os = "linux")
            && std::env::var_os(PORTABLE_VARIABLE).is_none_or(|value| value != "1")
    });
    *ENABLED
}

/// The identifiers of this machine that can be read, by the path of their file.
#[must_use]
pub fn machine_ids() -> BTreeMap<String, String> {
    if !are_enabled() {
        return BTreeMap::new();
    }

    let read =
        |path: &str| Some((path.to_owned(), fs::read_to_string(path).ok()?.trim().to_owned()));
    MACHINE_ID_FILES.into_iter().filter_map(read).filter(|(_, id)| !id.is_empty()).collect()
}

/// The type of the file system that contains `path`, such as `ext4` or `9p`.
#[must_use]
pub fn file_system_type(path: &Path) -> Option<String> {
    let path = path.canonicalize().ok()?;
    let above = mounts().into_iter().filter(|(point, _)| path.starts_with(point));
    let innermost = above.max_by_key(|(point, _)| point.as_os_str().len());
    innermost.map(|(_, kind)| kind)
}

/// A mount point at or below a folder, if there is one.
#[must_use]
pub fn mount_point_in(folder: &Path) -> Option<PathBuf> {
    let folder = folder.canonicalize().ok()?;
    mount_points().into_iter().find(|point| point.starts_with(&folder))
}

/// The mount points that this thread sees.
#[must_use]
pub fn mount_points() -> Vec<PathBuf> {
    mounts().into_iter().map(|(point, _)| point).collect()
}

/// Each mount point, with the type of its file system.
fn mounts() -> Vec<(PathBuf, String)> {
    let table = read_proc("thread-self/mounts").unwrap_or_default();
    // Each line is `DEVICE MOUNT_POINT TYPE ...`, with an octal escape for a special character.
    let unescape = |path: &str| {
        let escapes = [("\\040", " "), ("\\011", "\t"), ("\\012", "\n"), ("\\134", "\\")];
        escapes.iter().fold(path.to_owned(), |path, (code, text)| path.replace(code, text))
    };
    let mounts = table.lines().filter_map(|line| {
        let mut fields = line.split(' ').skip(1);
        Some((unescape(fields.next()?).into(), fields.next()?.to_owned()))
    });
    mounts.collect()
}

/// A path that starts this program even after a build has replaced its file.
#[must_use]
pub fn running_executable() -> Option<PathBuf> {
    proc_path("self/exe")
}

/// The memory mappings of a process, in the format of proc_pid_maps(5). Empty without permission to
/// debug the process.
#[must_use]
pub fn memory_maps(pid: i32) -> String {
    read_proc(&format!("{pid}/maps")).unwrap_or_default()
}

/// Whether a debugger is attached to this process.
#[must_use]
pub fn has_debugger() -> bool {
    let status = read_proc("self/status").unwrap_or_default();
    status
        .lines()
        .filter_map(|line| line.strip_prefix("TracerPid:"))
        .any(|process| process.trim() != "0")
}

/// Whether Yama lets only root attach a debugger to a running process.
#[must_use]
pub fn is_debugging_restricted() -> bool {
    read_proc("sys/kernel/yama/ptrace_scope").is_some_and(|setting| setting.trim() != "0")
}

/// The children of a process, zombies included, if the kernel lists them. This is much faster than
/// reading the process table.
#[must_use]
pub fn children(parent: i32) -> Option<Vec<i32>> {
    if !proc_path("thread-self/children")?.exists() {
        return None;
    }

    let tasks: Vec<_> = fs::read_dir(proc_path(&format!("{parent}/task"))?)
        .into_iter()
        .flatten()
        .flatten()
        .collect();

    // The children of a thread that exits pass to the first thread, so that is read last; they may
    // be listed twice then.
    let lists: String = tasks
        .iter()
        .rev()
        .filter_map(|task| fs::read_to_string(task.path().join("children")).ok())
        .collect();
    let children: BTreeSet<i32> =
        lists.split_ascii_whitespace().filter_map(|pid| pid.parse().ok()).collect();
    Some(children.into_iter().collect())
}

fn proc_path(name: &str) -> Option<PathBuf> {
    are_enabled().then(|| Path::new("/proc").join(name))
}

fn read_proc(name: &str) -> Option<String> {
    let bytes = fs::read(proc_path(name)?).ok()?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}
