//! Process information from the OS: start times, and which processes are related.
//!
//! PIDs are reused, but a PID plus a start time is unique. A daemon leaves its process group and session, closes its
//! inherited files and loses its parent. It keeps two things, both visible in `/proc` on Linux:
//!
//! - the *environment* that it was started with, which its children inherit unless it is cleared;
//! - an *ancestor*: below a guard an orphan becomes a child of the guard (see `clusres::process::process_guard`).
//!
//! Other systems restrict this information; nothing is found there.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

/// A live process's start time in the system's format, useful only for comparison. `None` if it has exited, whether or
/// not it has been reaped.
#[cfg(target_os = "linux")]
#[must_use]
pub fn start_time(pid: i32) -> Option<String> {
    ProcStat::read(pid).map(|stat| stat.start_time)
}

/// A live process's start time in the system's format, useful only for comparison.
#[cfg(not(target_os = "linux"))]
#[must_use]
pub fn start_time(pid: i32) -> Option<String> {
    let output = std::process::Command::new("ps")
        .args(["-o", "state=", "-o", "lstart=", "-p", &pid.to_string()])
        .output()
        .ok()?;
    let text = String::from_utf8_lossy(&output.stdout);
    let (state, start_time) = text.trim().split_once(' ')?;
    (!state.starts_with('Z')).then(|| start_time.trim().to_owned())
}

/// The live processes that were started with this environment variable and one of these values.
#[must_use]
pub fn find_by_environment(variable: &str, values: &[&[u8]]) -> BTreeSet<i32> {
    all_pids().filter(|pid| has_variable(*pid, variable, values)).collect()
}

/// Whether a process was started with this environment variable and one of these values.
#[must_use]
pub fn has_variable(pid: i32, variable: &str, values: &[&[u8]]) -> bool {
    let environment = fs::read(format!("/proc/{pid}/environ")).unwrap_or_default();
    let mut entries = environment.split(|byte| *byte == 0);
    entries.any(|entry| {
        let value = entry.strip_prefix(variable.as_bytes()).and_then(|rest| rest.strip_prefix(b"="));
        value.is_some_and(|value| values.contains(&value))
    })
}

/// These processes and all their live descendants.
#[must_use]
pub fn with_descendants(mut members: BTreeSet<i32>) -> BTreeSet<i32> {
    if members.is_empty() {
        return members;
    }
    let mut others: Vec<ProcStat> = all_pids().filter_map(ProcStat::read).collect();
    loop {
        let before = others.len();
        others.retain(|other| !members.contains(&other.parent) || !members.insert(other.pid));
        if others.len() == before {
            return members;
        }
    }
}

/// The live children of a process.
#[must_use]
pub fn children(parent: i32) -> Vec<i32> {
    all_pids().filter_map(ProcStat::read).filter(|stat| stat.parent == parent).map(|stat| stat.pid).collect()
}

/// The process group of a live process. It is 0 if the group was created outside this PID namespace.
#[must_use]
pub fn process_group(pid: i32) -> Option<i32> {
    ProcStat::read(pid).map(|stat| stat.group)
}

/// Whether a signal has stopped the process. One that a debugger holds does not count.
#[must_use]
pub fn is_frozen(pid: i32) -> bool {
    ProcStat::read(pid).is_some_and(|stat| stat.is_frozen)
}

/// Whether the calling thread is known to be the only one on this computer that is running or waiting for a CPU.
#[must_use]
pub fn is_only_runnable_thread() -> bool {
    // The fourth field is RUNNABLE/TOTAL; see proc_loadavg(5).
    fs::read_to_string("/proc/loadavg").is_ok_and(|text| text.contains(" 1/"))
}

/// The CPU time of a process's main thread in milliseconds, if that thread is running or waiting for a CPU.
#[must_use]
pub fn cpu_ms_if_runnable(pid: i32) -> Option<u64> {
    let stat = fs::read_to_string(format!("/proc/{pid}/task/{pid}/stat")).ok()?;
    if !stat.rsplit_once(") ")?.1.starts_with('R') {
        return None;
    }
    let statistics = fs::read_to_string(format!("/proc/{pid}/schedstat")).ok()?;
    let nanoseconds: u64 = statistics.split(' ').next()?.parse().ok()?;
    // A kernel that does not collect these statistics reports 0.
    (nanoseconds > 0).then_some(nanoseconds / 1_000_000)
}

/// The command line of a process, with the program first.
#[must_use]
pub fn arguments(pid: i32) -> Vec<String> {
    let line = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    String::from_utf8_lossy(&line).split_terminator('\0').map(str::to_owned).collect()
}

/// The working directory of a process and the files that it has open or mapped, as canonical paths.
#[must_use]
pub fn files_in_use(pid: i32) -> Vec<PathBuf> {
    let descriptors = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten().map(|entry| entry.path());
    let open = descriptors.chain([format!("/proc/{pid}/cwd").into()]).filter_map(|link| fs::read_link(link).ok());
    let maps = fs::read_to_string(format!("/proc/{pid}/maps")).unwrap_or_default();
    // No field before the path has a slash.
    let mapped = maps.lines().filter_map(|line| line.find('/').map(|start| PathBuf::from(&line[start..])));
    open.chain(mapped).collect()
}

/// The pids of all processes.
pub fn all_pids() -> impl Iterator<Item = i32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

/// The fields of `/proc/PID/stat` that are used here, for a live process.
struct ProcStat {
    pid: i32,
    parent: i32,
    group: i32,
    is_frozen: bool,
    #[cfg(target_os = "linux")]
    start_time: String,
}

impl ProcStat {
    fn read(pid: i32) -> Option<ProcStat> {
        let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        // The program name in parentheses may contain anything, so count from its end: state, parent, group, and 17
        // fields later the start time.
        let mut fields = stat.rsplit_once(')')?.1.split_ascii_whitespace();
        let state = fields.next()?;
        let parent = fields.next()?.parse().ok()?;
        let group = fields.next()?.parse().ok()?;
        let has_exited = state == "Z" || state == "X";
        (!has_exited).then(|| ProcStat {
            pid,
            parent,
            group,
            is_frozen: state == "T",
            #[cfg(target_os = "linux")]
            start_time: fields.nth(16).unwrap_or_default().to_owned(),
        })
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;
    use std::io::{BufRead, BufReader};
    use std::process::{Command, Stdio};

    #[test]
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
        assert!(family.contains(&pid) && family.contains(&grandchild) && !family.contains(&own_pid), "{family:?}");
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
