//! The process table: start times, ancestry, environments and open files.
//!
//! PIDs are reused, but a PID plus a start time is unique. A daemon leaves its process group and
//! loses its parent, but it can still be recognized by the environment that it was started with, or
//! by a file that it has inherited.
//!
//! Only the submodule that reads the table differs between Linux and macOS. Both systems hide the
//! environment and the files of another user's process.

use std::collections::BTreeSet;
use std::path::PathBuf;

use crate::extras;

#[cfg_attr(target_os = "macos", path = "process_info/macos.rs")]
#[cfg_attr(not(target_os = "macos"), path = "process_info/linux.rs")]
mod system;

/// A live process's entry in the process table.
struct Status {
    pid: i32,
    parent: i32,
    group: i32,
    is_frozen: bool,
    /// It has begun to exit, or a fatal signal is pending.
    is_exiting: bool,
    start_time: String,
}

/// A file that a process has open.
#[derive(Clone, Debug)]
pub struct OpenFile {
    /// The canonical path.
    pub path: PathBuf,
    pid: i32,
    descriptor: i32,
}

impl OpenFile {
    /// The file position in bytes; `None` if the file has been closed meanwhile.
    #[must_use]
    pub fn position(&self) -> Option<u64> {
        system::position(self.pid, self.descriptor)
    }
}

/// A live process's start time in the system's format, useful only for comparison. `None` if it has
/// exited, whether or not it has been reaped.
#[must_use]
pub fn start_time(pid: i32) -> Option<String> {
    system::status(pid).map(|status| status.start_time)
}

/// Whether this process ignores SIGHUP, as it does when it was started with `nohup`. Installing a
/// handler for the signal ends that.
#[must_use]
pub fn ignores_hangup() -> bool {
    system::ignores_hangup()
}

/// Whether a process exists and is not about to exit.
#[must_use]
pub fn is_running(pid: i32) -> bool {
    system::status(pid).is_some_and(|status| !status.is_exiting)
}

/// The live processes that were started with this environment variable and one of these values.
#[must_use]
pub fn find_by_environment(variable: &str, values: &[&[u8]]) -> BTreeSet<i32> {
    all_pids().filter(|pid| has_variable(*pid, variable, values)).collect()
}

/// Whether a process was started with this environment variable and one of these values.
#[must_use]
pub fn has_variable(pid: i32, variable: &str, values: &[&[u8]]) -> bool {
    let environment = system::environment(pid);
    let mut entries = environment.split(|byte| *byte == 0);
    entries.any(|entry| {
        let value =
            entry.strip_prefix(variable.as_bytes()).and_then(|rest| rest.strip_prefix(b"="));
        value.is_some_and(|value| values.contains(&value))
    })
}

/// These processes and all their live descendants.
#[must_use]
pub fn with_descendants(mut members: BTreeSet<i32>) -> BTreeSet<i32> {
    if members.is_empty() {
        return members;
    }

    // Move the children of members into the set until a pass finds no more.
    let mut others: Vec<Status> = all_pids().filter_map(system::status).collect();
    loop {
        let before = others.len();
        others.retain(|other| {
            let is_new_member = members.contains(&other.parent) && members.insert(other.pid);
            !is_new_member
        });
        if others.len() == before {
            return members;
        }
    }
}

/// The live children of a process.
#[must_use]
pub fn children(parent: i32) -> Vec<i32> {
    all_pids()
        .filter_map(system::status)
        .filter(|stat| stat.parent == parent)
        .map(|stat| stat.pid)
        .collect()
}

/// The process group of a live process. It is 0 if the group was created outside this PID
/// namespace.
#[must_use]
pub fn process_group(pid: i32) -> Option<i32> {
    system::status(pid).map(|stat| stat.group)
}

/// Whether a signal has stopped the process. One that a debugger holds does not count.
#[must_use]
pub fn is_frozen(pid: i32) -> bool {
    system::status(pid).is_some_and(|stat| stat.is_frozen)
}

/// The command line of a process, with the program first.
#[must_use]
pub fn arguments(pid: i32) -> Vec<String> {
    let line = system::command_line(pid);
    String::from_utf8_lossy(&line).split_terminator('\0').map(str::to_owned).collect()
}

/// The files that a process has open.
#[must_use]
pub fn open_files(pid: i32) -> Vec<OpenFile> {
    system::open_files(pid)
}

/// The working directory of a process and its open files, as canonical paths. With [`extras`], also
/// its mapped files.
#[must_use]
pub fn files_in_use(pid: i32) -> Vec<PathBuf> {
    let open = open_files(pid).into_iter().map(|file| file.path);
    let maps = extras::memory_maps(pid);
    // No field before the path has a slash.
    let mapped =
        maps.lines().filter_map(|line| line.find('/').map(|start| PathBuf::from(&line[start..])));
    open.chain(system::working_directory(pid)).chain(mapped).collect()
}

/// The pids of all processes.
pub fn all_pids() -> impl Iterator<Item = i32> {
    system::all_pids().into_iter()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{BufRead, BufReader};
    use std::process::{Command, Stdio};

    #[test]
    fn arguments_and_open_files_are_listed_and_a_zombie_has_no_start_time() -> std::io::Result<()> {
        use rustix::process::{Pid, WaitId, WaitIdOptions, waitid};

        let file = tempfile::NamedTempFile::new()?;
        let path = file.path().canonicalize()?;
        let script = "echo ready; read line";
        let mut command = Command::new("sh");
        command.args(["-c", script, "", "a b"]).current_dir("/");
        let mut shell =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(file.reopen()?).spawn()?;
        BufReader::new(shell.stdout.take().expect("piped")).read_line(&mut String::new())?;
        let pid = shell.id().cast_signed();

        // The command keeps its own descriptor of the file.
        drop(command);
        let position = |pid| {
            open_files(pid).iter().find(|open| open.path == path).and_then(OpenFile::position)
        };
        std::io::Write::write_all(&mut file.as_file(), b"four")?;
        assert_eq!(position(pid), Some(0));
        assert_eq!(position(std::process::id().cast_signed()), Some(4));
        assert_eq!(arguments(pid)[1..], ["-c", script, "", "a b"]);
        assert!(is_running(pid) && files_in_use(pid).contains(&PathBuf::from("/")));

        shell.kill()?;
        waitid(
            WaitId::Pid(Pid::from_child(&shell)),
            WaitIdOptions::EXITED | WaitIdOptions::NOWAIT,
        )?;
        assert_eq!(start_time(pid), None);
        shell.wait().map(drop)
    }

    #[test]
    #[cfg_attr(
        target_os = "macos",
        ignore = "System Integrity Protection hides the environment of sh"
    )]
    fn processes_are_found_by_environment_and_ancestry() {
        let own_pid = i32::try_from(std::process::id()).expect("a process number");
        // The grandchild has an empty environment.
        let script = "env -i sh -c 'echo $$; exec sleep 600'; true";
        let mut shell = Command::new("sh");
        shell.args(["-c", script]).env("WOLFDEN_TEST_MARK", "a mark").stdout(Stdio::piped());
        let mut shell = shell.spawn().expect("sh exists");
        let pid = i32::try_from(shell.id()).expect("a process number");
        let mut line = String::new();
        BufReader::new(shell.stdout.take().expect("piped"))
            .read_line(&mut line)
            .expect("the grandchild prints its pid");
        let grandchild: i32 = line.trim().parse().expect("a number");

        let marked = find_by_environment("WOLFDEN_TEST_MARK", &[b"another", b"a mark"]);
        assert_eq!(marked, BTreeSet::from([pid]));
        assert!(
            find_by_environment("WOLFDEN_TEST_MARK", &[b"a"]).is_empty()
                && find_by_environment("MARK", &[b"a mark"]).is_empty()
        );
        let family = with_descendants(marked);
        assert!(
            family.contains(&pid) && family.contains(&grandchild) && !family.contains(&own_pid),
            "{family:?}"
        );
        assert!(children(own_pid).contains(&pid) && !children(own_pid).contains(&grandchild));
        assert!(start_time(pid).is_some() && start_time(grandchild).is_some());

        for member in family.into_iter().filter_map(rustix::process::Pid::from_raw) {
            // Some of these processes may already have exited because another one was killed.
            let _ = rustix::process::kill_process(member, rustix::process::Signal::KILL);
        }
        shell.wait().expect("a child of this process");
        assert_eq!(start_time(pid), None);
    }
}
