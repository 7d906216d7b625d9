//! The process table of Linux, from proc(5).

use std::fs;
use std::path::PathBuf;

use super::{OpenFile, Status};

pub(super) fn all_pids() -> Vec<i32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect()
}

pub(super) fn status(pid: i32) -> Option<Status> {
    const PF_EXITING: u64 = 0x4;
    const PF_SIGNALED: u64 = 0x400;
    const SIGKILL_BIT: u64 = 1 << 8;

    // The program name in parentheses may contain anything, even half a UTF-8 character. Field 3
    // follows it.
    let bytes = fs::read(format!("/proc/{pid}/stat")).ok()?;
    let text = String::from_utf8_lossy(&bytes);
    let fields: Vec<&str> = text.rsplit_once(')')?.1.split_ascii_whitespace().collect();
    let field = |number: usize| fields.get(number - 3).copied();

    let state = field(3)?;
    if state == "Z" || state == "X" {
        return None;
    }

    let flags: u64 = field(9)?.parse().ok()?;
    let pending_signals: u64 = field(31)?.parse().ok()?;
    Some(Status {
        pid,
        parent: field(4)?.parse().ok()?,
        group: field(5)?.parse().ok()?,
        is_frozen: state == "T",
        is_exiting: flags & (PF_EXITING | PF_SIGNALED) != 0 || pending_signals & SIGKILL_BIT != 0,
        start_time: field(22)?.to_owned(),
    })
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
    fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default()
}

/// The variables, each followed by a NUL.
pub(super) fn environment(pid: i32) -> Vec<u8> {
    fs::read(format!("/proc/{pid}/environ")).unwrap_or_default()
}

pub(super) fn working_directory(pid: i32) -> Option<PathBuf> {
    fs::read_link(format!("/proc/{pid}/cwd")).ok()
}

/// Includes sockets, whose path is `socket:[INODE]`.
pub(super) fn open_files(pid: i32) -> Vec<OpenFile> {
    let read = |entry: fs::DirEntry| {
        let descriptor = entry.file_name().to_str()?.parse().ok()?;
        Some(OpenFile { path: fs::read_link(entry.path()).ok()?, pid, descriptor })
    };
    fs::read_dir(format!("/proc/{pid}/fd"))
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(read)
        .collect()
}

pub(super) fn position(pid: i32, descriptor: i32) -> Option<u64> {
    let info = fs::read_to_string(format!("/proc/{pid}/fdinfo/{descriptor}")).ok()?;
    info.lines().find_map(|line| line.strip_prefix("pos:")?.trim().parse().ok())
}
