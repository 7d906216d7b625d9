//! Other processes: their command line, start time and memory from `/proc`, and their output.

use std::fs;
use std::process::Output;

/// A snapshot of a process.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Process {
    pub id: i32,
    /// The start time from `/proc/PID/stat`, which distinguishes it from a later process with the
    /// same id.
    pub start_time: String,
    /// Its command line.
    pub args: Vec<String>,
}

impl Process {
    /// The running process with this id; `None` for a zombie.
    #[must_use]
    pub fn find(id: i32) -> Option<Process> {
        let stat = fs::read_to_string(format!("/proc/{id}/stat")).ok()?;
        // The program name in parentheses may contain anything, so count from its end: the state,
        // then the start time 19 fields later.
        let mut fields = stat.rsplit_once(')')?.1.split_ascii_whitespace();
        let is_gone = fields.next().is_none_or(|state| state == "Z" || state == "X");
        let start_time = fields.nth(18).filter(|_| !is_gone)?.to_owned();
        let line = fs::read(format!("/proc/{id}/cmdline")).ok()?;
        let args =
            line.split(|byte| *byte == 0).map(|arg| String::from_utf8_lossy(arg).into_owned());
        let args: Vec<String> = args.filter(|arg| !arg.is_empty()).collect();
        Some(Process { id, start_time, args })
    }

    /// Whether it is still alive.
    #[must_use]
    pub fn is_alive(&self) -> bool {
        Process::find(self.id).is_some_and(|now| now.start_time == self.start_time)
    }

    /// Whether it is part of a lab: service, monitor, guard or the lab itself, but not a program
    /// that a monitor runs.
    #[must_use]
    pub fn is_cluster_process(&self) -> bool {
        let is_cluster = self.args.first().is_some_and(|program| program.ends_with("/cluster"));
        is_cluster && self.args.get(1).is_some_and(|arg| !arg.starts_with("sample-"))
    }

    /// Resident memory and proportional anonymous memory, in KiB. File-backed pages are shared, and
    /// their number depends on how the program was built.
    #[must_use]
    pub fn memory(&self) -> Option<(u64, u64)> {
        let text = fs::read_to_string(format!("/proc/{}/smaps_rollup", self.id)).ok()?;
        let field = |name: &str| {
            let line = text.lines().find(|line| line.starts_with(name))?;
            line.split_ascii_whitespace().nth(1)?.parse::<u64>().ok()
        };
        Some((field("Rss:")?, field("Pss_Anon:")?))
    }
}

/// All running processes.
#[must_use]
pub fn all() -> Vec<Process> {
    ids().filter_map(Process::find).collect()
}

/// The ids of all processes.
pub fn ids() -> impl Iterator<Item = i32> {
    let entries = fs::read_dir("/proc").expect("these tests need /proc").flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

/// The other running processes whose command line or environment mentions this directory.
#[must_use]
pub fn referencing(directory: &str) -> Vec<Process> {
    let own_pid = i32::try_from(std::process::id()).unwrap_or(0);
    let mentions_directory = |process: &Process| {
        let has = |text: &str| text.contains(directory);
        let environment = fs::read(format!("/proc/{}/environ", process.id)).unwrap_or_default();
        process.args.iter().any(|arg| has(arg)) || has(&String::from_utf8_lossy(&environment))
    };
    all()
        .into_iter()
        .filter(|process| process.id != own_pid && mentions_directory(process))
        .collect()
}

/// A program's stdout followed by its stderr.
#[must_use]
pub fn combined_output(output: &Output) -> String {
    format!(
        "{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    )
}
