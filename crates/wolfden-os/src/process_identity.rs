//! Process identity. PIDs are reused, so a PID file alone does not prove that the process it names
//! is the one that was started.
//!
//! The *guard* is the process that kills an application when its monitor dies. Next to
//! `<name>.pgid` it writes `<name>.pgid.birth`, with the process start time reported by the OS.
//! [`kill_left_over`] uses both to kill an application whose monitor *and* guard were killed
//! together.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use rustix::process::Pid;

use crate::process_info;
use crate::process_set::ProcessSet;

/// How long a surviving guard is given to kill its application before the next start does so
/// itself.
const GUARD_TIMEOUT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// What became of an application that a previous incarnation of the monitor started.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeftOver {
    /// There was none, or it exited by itself.
    None,
    /// It was still running and has been killed.
    Killed,
}

/// Records the start time of the leader of `group` next to the pid file `path`.
pub fn write_start_time(path: &Path, group: Pid) -> io::Result<()> {
    match process_info::start_time(group.as_raw_nonzero().get()) {
        Some(start_time) => crate::private_files::write(&start_time_path(path), start_time),
        None => Ok(()),
    }
}

/// Removes the start time file of the pid file `path`.
pub fn remove_start_time(path: &Path) {
    let _ = fs::remove_file(start_time_path(path));
}

/// Kills the application that the pid file `path` names, if it is still running. Called before a
/// new one is started under the same name. A guard that has just lost its monitor is first given
/// time to do it.
pub fn kill_left_over(path: &Path) -> LeftOver {
    let start = Instant::now();
    while let Some(group) = live_group(path) {
        if start.elapsed() >= GUARD_TIMEOUT {
            ProcessSet {
                process_groups: vec![group.as_raw_nonzero().get()],
                ..ProcessSet::default()
            }
            .kill();
            let _ = fs::remove_file(path);
            remove_start_time(path);
            return LeftOver::Killed;
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    LeftOver::None
}

/// The process group that the pid file names, if its leader is alive and has the recorded start
/// time.
fn live_group(path: &Path) -> Option<Pid> {
    let pid: i32 = fs::read_to_string(path).ok()?.trim().parse().ok()?;
    // 1 and below would mean every process of the user.
    if pid <= 1 {
        return None;
    }

    let group = Pid::from_raw(pid)?;
    let recorded = fs::read_to_string(start_time_path(path)).ok()?;
    (process_info::start_time(pid)? == recorded).then_some(group)
}

/// The file beside the pid file `path` that holds the start time of the process group's leader.
#[must_use]
pub fn start_time_path(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".birth");
    PathBuf::from(name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::process::CommandExt;
    use std::process::Command;

    fn spawn_sleeper() -> std::process::Child {
        Command::new("sleep").arg("600").process_group(0).spawn().expect("sleep exists")
    }

    #[test]
    fn left_over_application_is_killed() {
        let folder = tempfile::tempdir().expect("temp dir");
        let path = folder.path().join("a.pgid");
        let mut child = spawn_sleeper();
        let pid = Pid::from_child(&child);
        write_start_time(&path, pid).expect("written");
        fs::write(&path, format!("{}\n", child.id())).expect("written");
        assert_eq!(kill_left_over(&path), LeftOver::Killed);
        assert!(!child.wait().expect("a child").success());
        assert_eq!(fs::read_dir(folder.path()).expect("listed").count(), 0);
    }

    #[test]
    fn process_with_a_reused_pid_is_not_killed() {
        let folder = tempfile::tempdir().expect("temp dir");
        let path = folder.path().join("a.pgid");
        let mut child = spawn_sleeper();
        fs::write(&path, format!("{}\n", child.id())).expect("written");
        fs::write(start_time_path(&path), "another start time").expect("written");
        assert_eq!(kill_left_over(&path), LeftOver::None);
        assert!(child.try_wait().expect("a child").is_none(), "it still runs");
        child.kill().expect("a child of this process");
        child.wait().expect("a child");
    }

    #[test]
    fn invalid_pid_file_is_ignored() {
        let folder = tempfile::tempdir().expect("temp dir");
        let path = folder.path().join("a.pgid");
        for text in ["", "1", "0", "-1", "99999999999", "abc"] {
            fs::write(&path, text).expect("written");
            fs::write(start_time_path(&path), "0").expect("written");
            assert_eq!(kill_left_over(&path), LeftOver::None, "{text:?}");
        }
    }
}
