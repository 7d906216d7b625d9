//! Finds the processes that belong to a node, using the files in its `run` folder:
//!
//! - `<pid>.pid` identifies the service, its watchdog or a monitor.
//! - `*.pgid` identifies the process group of an application. The built-in resource types' guard
//!   processes write these files.
//! - `monitor-*.lock` covers everything else that a monitor has started. A process belongs to the
//!   lock if it has inherited the open file, has the file's path in its environment, is in the
//!   monitor's control group, or descends from such a process.
//!
//! PIDs are reused, so each file also records the process start time reported by the OS. A process
//! with a different start time is unrelated and is never signalled.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use wolfden_os::process_identity::start_time_path;
use wolfden_os::process_info::start_time;
use wolfden_os::process_set::ProcessSet;

/// The environment variable with the path of a monitor's lock. It identifies descendants of the
/// monitor that have closed the file.
pub(crate) const LOCK_VARIABLE: &str = "WOLFDEN_MONITOR_LOCK";

/// A process of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NodeProcess {
    /// The service itself.
    Service(i32),
    /// Its [watchdog](crate::watchdog).
    Watchdog(i32),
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
    pub fn pid(self) -> i32 {
        match self {
            NodeProcess::Service(raw_pid)
            | NodeProcess::Watchdog(raw_pid)
            | NodeProcess::Monitor(raw_pid)
            | NodeProcess::Application(raw_pid)
            | NodeProcess::Other(raw_pid) => raw_pid,
        }
    }

    /// Sends a signal to the process, or to the whole group. A process that is gone meanwhile is
    /// fine.
    pub fn signal(self, signal: Signal) {
        // 1 and below would mean every process of the user.
        if self.pid() <= 1 {
            return;
        }

        let Some(pid) = Pid::from_raw(self.pid()) else { return };
        let is_group = matches!(self, NodeProcess::Application(_));
        let _ = if is_group { kill_process_group(pid, signal) } else { kill_process(pid, signal) };
    }
}

/// Writes the PID file of a process. `role` is `service`, `watchdog` or `monitor`.
///
/// # Errors
/// When the file cannot be written.
pub fn record(run_dir: &Path, role: &str, process_id: u32) -> io::Result<()> {
    let started = i32::try_from(process_id).ok().and_then(start_time).unwrap_or_default();
    wolfden_os::private_files::write(
        &run_dir.join(format!("{process_id}.pid")),
        format!("{role} {started}\n"),
    )
}

/// Whether a process has a PID file, even if it has exited.
#[must_use]
pub fn is_recorded(run_dir: &Path, process_id: i32) -> bool {
    run_dir.join(format!("{process_id}.pid")).exists()
}

/// Removes the PID file of a process that has exited.
pub fn remove(run_dir: &Path, process_id: u32) {
    // The file may be gone already.
    let _ = fs::remove_file(run_dir.join(format!("{process_id}.pid")));
}

/// A node's live processes: those whose start time matches the record, and all that its monitors
/// have started.
#[must_use]
pub fn live_processes(run_dir: &Path) -> Vec<NodeProcess> {
    let mut processes: Vec<NodeProcess> =
        files_in(run_dir).filter_map(|path| read_live_process(&path)).collect();
    let mut others = resource_processes(run_dir).find();
    others.retain(|pid| processes.iter().all(|known| known.pid() != *pid));
    processes.extend(others.into_iter().map(NodeProcess::Other));
    processes.sort_unstable();
    processes
}

/// All processes of a node.
#[must_use]
pub fn node_processes(run_dir: &Path) -> ProcessSet {
    let mut processes = resource_processes(run_dir);
    processes.roots.extend(service_and_watchdog(run_dir).into_iter().map(NodeProcess::pid));
    processes
}

/// A node's monitors and its Wine session, with all that they have started.
#[must_use]
pub fn resource_processes(run_dir: &Path) -> ProcessSet {
    let mut processes = processes_of_locks(files_in(run_dir).filter(|path| is_monitor_lock(path)));
    for process in files_in(run_dir).filter_map(|path| read_live_process(&path)) {
        match process {
            NodeProcess::Monitor(pid) | NodeProcess::Other(pid) => processes.roots.push(pid),
            NodeProcess::Application(group) => processes.process_groups.push(group),
            NodeProcess::Service(_) | NodeProcess::Watchdog(_) => {}
        }
    }
    processes
}

/// A node's live service and watchdog. Much cheaper than [`live_processes`].
#[must_use]
pub fn service_and_watchdog(run_dir: &Path) -> Vec<NodeProcess> {
    let pid_files = files_in(run_dir)
        .filter(|path| path.extension().is_some_and(|extension| extension == "pid"));
    let processes = pid_files.filter_map(|path| read_live_process(&path));
    processes
        .filter(|process| matches!(process, NodeProcess::Service(_) | NodeProcess::Watchdog(_)))
        .collect()
}

/// Is this the name of a monitor's lock?
#[must_use]
pub fn is_monitor_lock(path: &Path) -> bool {
    let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    name.starts_with("monitor-") && name.ends_with(".lock")
}

/// The processes that belong to one of these locks.
pub(crate) fn processes_of_locks(locks: impl IntoIterator<Item = PathBuf>) -> ProcessSet {
    let locks: Vec<PathBuf> =
        locks.into_iter().filter_map(|path| path.canonicalize().ok()).collect();
    if locks.is_empty() {
        return ProcessSet::default();
    }
    ProcessSet {
        variable: Some((LOCK_VARIABLE, locks.iter().map(Into::into).collect())),
        control_groups: locks.iter().filter_map(|path| control_group_of(path)).collect(),
        inherited_files: locks,
        ..ProcessSet::default()
    }
}

/// The file beside a lock that names its monitor's cgroup.
pub(crate) fn control_group_file(lock: &Path) -> PathBuf {
    lock.with_extension("group")
}

/// The control group that belongs to a lock.
pub(crate) fn control_group_of(lock: &Path) -> Option<PathBuf> {
    fs::read_to_string(control_group_file(lock)).ok().map(PathBuf::from)
}

fn files_in(run_dir: &Path) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(run_dir).into_iter().flatten().flatten().map(|entry| entry.path())
}

/// Removes the files of all processes but this one, because they were copied from another folder
/// and describe its processes.
pub fn remove_all_but_own(run_dir: &Path) {
    let own_file = format!("{}.pid", std::process::id());
    let Ok(entries) = fs::read_dir(run_dir) else { return };
    for entry in entries.flatten().filter(|entry| entry.file_name() != own_file.as_str()) {
        let path = entry.path();
        let is_process_file = ["pid", "pgid", "birth", "group"]
            .iter()
            .any(|extension| path.extension().is_some_and(|actual| actual == *extension));
        if is_process_file {
            let _ = fs::remove_file(path);
        }
    }
}

/// Removes the files of processes that have ended.
pub fn remove_stale(run_dir: &Path) {
    let Ok(entries) = fs::read_dir(run_dir) else { return };
    for path in entries.flatten().map(|entry| entry.path()) {
        let is_ours =
            path.extension().is_some_and(|extension| extension == "pid" || extension == "pgid");
        if is_ours && read_live_process(&path).is_none() {
            let _ = fs::remove_file(start_time_path(&path));
            let _ = fs::remove_file(&path);
        }
    }
}

/// The process that a `.pid` or `.pgid` file describes, if that process is still running.
fn read_live_process(path: &Path) -> Option<NodeProcess> {
    match path.extension()?.to_str()? {
        "pid" => {
            let raw_pid: i32 =
                path.file_stem()?.to_str()?.parse().ok().filter(|raw_pid| *raw_pid > 1)?;
            let text = fs::read_to_string(path).ok()?;
            let (role, recorded) = text.trim_end().split_once(' ')?;
            if start_time(raw_pid)? != recorded {
                return None;
            }
            match role {
                "service" => Some(NodeProcess::Service(raw_pid)),
                "watchdog" => Some(NodeProcess::Watchdog(raw_pid)),
                "monitor" => Some(NodeProcess::Monitor(raw_pid)),
                _ => None,
            }
        }
        "pgid" => {
            let raw_pid: i32 = fs::read_to_string(path)
                .ok()?
                .trim()
                .parse()
                .ok()
                .filter(|raw_pid| *raw_pid > 1)?;
            let recorded = fs::read_to_string(start_time_path(path)).ok()?;
            (start_time(raw_pid)? == recorded.trim_end())
                .then_some(NodeProcess::Application(raw_pid))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::process::CommandExt;
    use std::process::Command;

    #[test]
    fn live_processes_excludes_dead_and_reused_pids() {
        let folder = tempfile::tempdir().expect("temp dir");
        let run = folder.path();
        let mut child =
            Command::new("sleep").arg("600").process_group(0).spawn().expect("sleep exists");
        let id = child.id();
        let pid = i32::try_from(id).expect("a process id");
        record(run, "monitor", id).expect("written");
        record(run, "service", std::process::id()).expect("written");
        fs::write(run.join("a.pgid"), format!("{id}\n")).expect("written");
        fs::write(run.join("a.pgid.birth"), start_time(pid).expect("alive")).expect("written");
        fs::write(run.join("b.pgid"), format!("{id}\n")).expect("written");
        fs::write(run.join("b.pgid.birth"), "another start time").expect("written");
        for invalid_name in ["1.pid", "x.pid", "-1.pid", "c.pgid", "other"] {
            fs::write(run.join(invalid_name), "monitor 5").expect("written");
        }
        let me = i32::try_from(std::process::id()).expect("a process id");
        assert_eq!(
            live_processes(run),
            [NodeProcess::Service(me), NodeProcess::Monitor(pid), NodeProcess::Application(pid)]
        );
        NodeProcess::Application(pid).signal(Signal::KILL);
        child.wait().expect("child process");
        assert_eq!(live_processes(run), [NodeProcess::Service(me)]);
        remove_stale(run);
        remove(run, std::process::id());
        let mut remaining: Vec<_> =
            fs::read_dir(run).expect("folder exists").flatten().map(|e| e.file_name()).collect();
        remaining.sort();
        assert_eq!(remaining, ["other"]);
    }
}
