//! Which processes belong to a node: `run/<pid>.pid` names the service and its monitors, `run/*.pgid` the applications
//! (written by the guards, see the built-in resource types). Whatever else a monitor has started belongs to the lock of that
//! monitor, `run/monitor-*.lock`. On Linux there are four signs of that, and one is enough: it has the file open, which it
//! inherited; its environment names the file; it is in the control group of that monitor; it descends from one of those.
//!
//! PIDs are reused, so each file also records the process start time reported by the OS. A process with a different
//! start time is unrelated and is never signalled.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use clusres::processes::{self, birth};
use rustix::process::{Pid, Signal, kill_process, kill_process_group};

use super::control_group;

/// Environment variable: the lock of the monitor that a process was started by, for those that close the file.
pub(super) const LOCK_VARIABLE: &str = "WOLFDEN_MONITOR_LOCK";

/// A process of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NodeProcess {
    /// The service itself.
    Service(i32),
    /// A Resource Monitor.
    Monitor(i32),
    /// The process group of an application.
    Application(i32),
    /// Something else that a monitor has started: a guard, for example.
    Other(i32),
}

impl NodeProcess {
    /// Its process id; for an application, its first process's.
    #[must_use]
    pub fn number(self) -> i32 {
        match self {
            NodeProcess::Service(number)
            | NodeProcess::Monitor(number)
            | NodeProcess::Application(number)
            | NodeProcess::Other(number) => number,
        }
    }

    /// Sends a signal to the process, or to the whole group. A process that is gone meanwhile is fine.
    pub fn signal(self, signal: Signal) {
        let is_group = matches!(self, NodeProcess::Application(_));
        // 1 and below would mean every process of the user.
        let Some(pid) = Pid::from_raw(self.number()).filter(|_| self.number() > 1) else { return };
        let _ = if is_group { kill_process_group(pid, signal) } else { kill_process(pid, signal) };
    }
}

/// Notes a process. `role` is `service` or `monitor`.
///
/// # Errors
/// When the file cannot be written.
pub fn note(run_dir: &Path, role: &str, process_id: u32) -> io::Result<()> {
    let birth = i32::try_from(process_id).ok().and_then(birth).unwrap_or_default();
    fs::write(run_dir.join(format!("{process_id}.pid")), format!("{role} {birth}\n"))
}

/// Forgets a process that has ended.
pub fn forget(run_dir: &Path, process_id: u32) {
    // A file that is gone already is forgotten.
    let _ = fs::remove_file(run_dir.join(format!("{process_id}.pid")));
}

/// A node's live processes: those whose start time matches the record, and those that belong to a monitor's lock.
#[must_use]
pub fn living(run_dir: &Path) -> Vec<NodeProcess> {
    let Ok(entries) = fs::read_dir(run_dir) else { return Vec::new() };
    let paths: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    let mut found: Vec<NodeProcess> = paths.iter().filter_map(|path| read(path)).collect();
    let locks: Vec<PathBuf> = paths.into_iter().filter(|path| is_monitor_lock(path)).collect();
    for number in members(&locks) {
        // The service itself looks at locks now and then; an application's own number is that of its group.
        let is_known = [NodeProcess::Service(number), NodeProcess::Monitor(number), NodeProcess::Application(number)];
        if !is_known.iter().any(|known| found.contains(known)) {
            found.push(NodeProcess::Other(number));
        }
    }
    found.sort_unstable();
    found
}

/// Is this the name of a monitor's lock?
#[must_use]
pub fn is_monitor_lock(path: &Path) -> bool {
    let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    name.starts_with("monitor-") && name.ends_with(".lock")
}

/// The other live processes that belong to one of these locks. Empty if the OS does not expose this.
#[must_use]
pub fn members(locks: &[PathBuf]) -> BTreeSet<i32> {
    let locks: Vec<PathBuf> = locks.iter().filter_map(|path| path.canonicalize().ok()).collect();
    if locks.is_empty() {
        return BTreeSet::new();
    }
    let names: Vec<&[u8]> = locks.iter().map(|path| path.as_os_str().as_bytes()).collect();
    let mut found = processes::started_with(LOCK_VARIABLE, &names);
    found.extend(holders(&locks));
    found.extend(
        locks.iter().filter_map(|path| control_group_of(path)).flat_map(|path| control_group::processes(&path)),
    );
    let me = i32::try_from(std::process::id()).unwrap_or(0);
    found.remove(&me);
    let mut found = processes::families(found);
    found.remove(&me);
    found
}

/// The file beside a lock that names the control group of its monitor. Not the lock itself: who opens that holds it.
pub(super) fn control_group_file(lock: &Path) -> PathBuf {
    lock.with_extension("group")
}

/// The control group that belongs to a lock.
pub(super) fn control_group_of(lock: &Path) -> Option<PathBuf> {
    fs::read_to_string(control_group_file(lock)).ok().map(PathBuf::from)
}

/// The processes that have one of the files open.
fn holders(files: &[PathBuf]) -> Vec<i32> {
    let Ok(processes) = fs::read_dir("/proc") else { return Vec::new() };
    let numbers = processes.flatten().filter_map(|entry| entry.file_name().to_str()?.parse::<i32>().ok());
    let has_open = |number: &i32| {
        let Ok(open) = fs::read_dir(format!("/proc/{number}/fd")) else { return false };
        open.flatten().any(|file| fs::read_link(file.path()).is_ok_and(|target| files.contains(&target)))
    };
    numbers.filter(has_open).collect()
}

/// Forgets all processes but this one, because the files were copied from another folder and describe its processes.
pub fn forget_all(run_dir: &Path) {
    let own = format!("{}.pid", std::process::id());
    let Ok(entries) = fs::read_dir(run_dir) else { return };
    for entry in entries.flatten().filter(|entry| entry.file_name() != own.as_str()) {
        let path = entry.path();
        if ["pid", "pgid", "birth", "group"].iter().any(|kind| path.extension().is_some_and(|found| found == *kind)) {
            let _ = fs::remove_file(path);
        }
    }
}

/// Removes the files of processes that have ended.
pub fn tidy(run_dir: &Path) {
    let Ok(entries) = fs::read_dir(run_dir) else { return };
    for path in entries.flatten().map(|entry| entry.path()) {
        let is_ours = path.extension().is_some_and(|kind| kind == "pid" || kind == "pgid");
        if is_ours && read(&path).is_none() {
            let _ = fs::remove_file(birth_file(&path));
            let _ = fs::remove_file(&path);
        }
    }
}

fn read(path: &Path) -> Option<NodeProcess> {
    match path.extension()?.to_str()? {
        "pid" => {
            let number: i32 = path.file_stem()?.to_str()?.parse().ok().filter(|number| *number > 1)?;
            let text = fs::read_to_string(path).ok()?;
            let (role, noted) = text.trim_end().split_once(' ')?;
            if birth(number)? != noted {
                return None;
            }
            match role {
                "service" => Some(NodeProcess::Service(number)),
                "monitor" => Some(NodeProcess::Monitor(number)),
                _ => None,
            }
        }
        "pgid" => {
            let number: i32 = fs::read_to_string(path).ok()?.trim().parse().ok().filter(|number| *number > 1)?;
            let noted = fs::read_to_string(birth_file(path)).ok()?;
            (birth(number)? == noted.trim_end()).then_some(NodeProcess::Application(number))
        }
        _ => None,
    }
}

/// The file beside a `.pgid` file in which the guard keeps the birth of the group's leader.
fn birth_file(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".birth");
    PathBuf::from(name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::process::CommandExt;
    use std::process::Command;

    #[test]
    fn the_living_are_told_from_the_dead_and_from_strangers() {
        let folder = tempfile::tempdir().expect("a folder");
        let run = folder.path();
        let mut child = Command::new("sleep").arg("600").process_group(0).spawn().expect("sleep exists");
        let id = child.id();
        let signed = i32::try_from(id).expect("a process id");
        note(run, "monitor", id).expect("written");
        note(run, "service", std::process::id()).expect("written");
        fs::write(run.join("a.pgid"), format!("{id}\n")).expect("written");
        fs::write(run.join("a.pgid.birth"), birth(signed).expect("alive")).expect("written");
        fs::write(run.join("b.pgid"), format!("{id}\n")).expect("written");
        fs::write(run.join("b.pgid.birth"), "another birth").expect("written");
        for nonsense in ["1.pid", "x.pid", "-1.pid", "c.pgid", "other"] {
            fs::write(run.join(nonsense), "monitor 5").expect("written");
        }
        let me = i32::try_from(std::process::id()).expect("a process id");
        assert_eq!(
            living(run),
            [NodeProcess::Service(me), NodeProcess::Monitor(signed), NodeProcess::Application(signed)]
        );
        NodeProcess::Application(signed).signal(Signal::KILL);
        child.wait().expect("ours");
        assert_eq!(living(run), [NodeProcess::Service(me)]);
        tidy(run);
        forget(run, std::process::id());
        let mut left: Vec<_> = fs::read_dir(run).expect("a folder").flatten().map(|e| e.file_name()).collect();
        left.sort();
        assert_eq!(left, ["other"]);
    }
}
