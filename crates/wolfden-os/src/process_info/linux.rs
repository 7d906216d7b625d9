//! The process table of Linux, from proc(5).

use std::fs;
use std::path::{Path, PathBuf};

use super::{OpenFile, Status};

pub(super) fn all_pids() -> Vec<i32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect()
}

pub(super) fn status(pid: i32) -> Option<Status> {
    const PF_EXITING: u64 = 0x4;
    const PF_SIGNALED: u64 = 0x400;
    const SIGKILL_BIT: u64 = 1 << 8;

    let process = Stat::read(Path::new(&format!("/proc/{pid}")))?;
    let other_thread = if process.is_live() { None } else { Some(other_thread(pid, &process)?.1) };
    let thread = other_thread.as_ref().unwrap_or(&process);

    let flags: u64 = thread.field(9)?.parse().ok()?;
    let pending_signals: u64 = thread.field(31)?.parse().ok()?;
    Some(Status {
        pid,
        parent: process.field(4)?.parse().ok()?,
        group: process.field(5)?.parse().ok()?,
        is_frozen: thread.field(3)? == "T",
        is_exiting: flags & (PF_EXITING | PF_SIGNALED) != 0 || pending_signals & SIGKILL_BIT != 0,
        start_time: process.field(22)?.to_owned(),
    })
}

/// The fields of proc_pid_stat(5) that follow the program's name.
struct Stat(String);

impl Stat {
    fn read(folder: &Path) -> Option<Stat> {
        // The name in parentheses may contain anything, even half a UTF-8 character.
        let bytes = fs::read(folder.join("stat")).ok()?;
        Some(Stat(String::from_utf8_lossy(&bytes).rsplit_once(')')?.1.to_owned()))
    }

    fn field(&self, number: usize) -> Option<&str> {
        self.0.split_ascii_whitespace().nth(number - 3)
    }

    fn is_live(&self) -> bool {
        !matches!(self.field(3), None | Some("Z" | "X"))
    }
}

/// A live thread of a process whose main thread has left, with its folder. The process then looks
/// like a zombie, and its own folder shows neither its memory nor its files.
fn other_thread(pid: i32, process: &Stat) -> Option<(PathBuf, Stat)> {
    if process.is_live() || process.field(20)? == "1" {
        return None;
    }
    fs::read_dir(format!("/proc/{pid}/task")).ok()?.flatten().find_map(|thread| {
        let stat = Stat::read(&thread.path()).filter(Stat::is_live)?;
        Some((thread.path(), stat))
    })
}

/// Reads the folder of a process, or that of another thread if the main thread has left.
fn read<T>(pid: i32, read_folder: impl Fn(&Path) -> Option<T>) -> Option<T> {
    let folder = PathBuf::from(format!("/proc/{pid}"));
    read_folder(&folder).or_else(|| read_folder(&other_thread(pid, &Stat::read(&folder)?)?.0))
}

fn read_texts(pid: i32, name: &str) -> Vec<u8> {
    read(pid, |folder| fs::read(folder.join(name)).ok().filter(|bytes| !bytes.is_empty()))
        .unwrap_or_default()
}

pub(super) fn ignores_hangup() -> bool {
    const SIGHUP_BIT: u64 = 1;

    let status = fs::read("/proc/self/status").unwrap_or_default();
    let status = String::from_utf8_lossy(&status);
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok())
        .is_some_and(|ignored| ignored & SIGHUP_BIT != 0)
}

/// The arguments, each followed by a NUL.
pub(super) fn command_line(pid: i32) -> Vec<u8> {
    read_texts(pid, "cmdline")
}

/// The variables, each followed by a NUL.
pub(super) fn environment(pid: i32) -> Vec<u8> {
    read_texts(pid, "environ")
}

pub(super) fn working_directory(pid: i32) -> Option<PathBuf> {
    read(pid, |folder| fs::read_link(folder.join("cwd")).ok())
}

/// Includes sockets, whose path is `socket:[INODE]`.
pub(super) fn open_files(pid: i32) -> Vec<OpenFile> {
    let describe = |entry: fs::DirEntry| {
        let descriptor = entry.file_name().to_str()?.parse().ok()?;
        Some(OpenFile { path: fs::read_link(entry.path()).ok()?, pid, descriptor })
    };
    let list = |folder: &Path| {
        let files: Vec<OpenFile> =
            fs::read_dir(folder.join("fd")).ok()?.flatten().filter_map(describe).collect();
        (!files.is_empty()).then_some(files)
    };
    read(pid, list).unwrap_or_default()
}

pub(super) fn position(pid: i32, descriptor: i32) -> Option<u64> {
    let info =
        read(pid, |folder| fs::read_to_string(folder.join(format!("fdinfo/{descriptor}"))).ok())?;
    info.lines().find_map(|line| line.strip_prefix("pos:")?.trim().parse().ok())
}
