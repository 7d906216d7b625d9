//! Which threads wait for a CPU. This distinguishes a busy computer from code that hangs.

use super::{proc_path, read_proc};

/// Whether the calling thread is known to be the only one on this computer that is running or
/// waiting for a CPU.
#[cfg(unix)]
#[must_use]
pub fn is_only_runnable_thread() -> bool {
    use std::fs::File;
    use std::os::unix::fs::FileExt;
    use std::sync::LazyLock;

    // The file is read many times a second, and opening it costs more than reading it.
    static LOAD_AVERAGE: LazyLock<Option<File>> =
        LazyLock::new(|| File::open(proc_path("loadavg")?).ok());

    let Some(file) = LOAD_AVERAGE.as_ref() else { return false };
    let mut line = [0; 128];
    let length = file.read_at(&mut line, 0).unwrap_or(0);
    // The fourth field is RUNNABLE/TOTAL; see proc_loadavg(5).
    String::from_utf8_lossy(&line[..length]).contains(" 1/")
}

/// The CPU time of a process's main thread in milliseconds, if that thread is running or waiting
/// for a CPU.
#[must_use]
pub fn cpu_ms_if_runnable(pid: i32) -> Option<u64> {
    let stat = read_proc(&format!("{pid}/task/{pid}/stat"))?;
    // The line is `PID (NAME) STATE ...`.
    if !stat.rsplit_once(") ")?.1.starts_with('R') {
        return None;
    }

    let statistics = read_proc(&format!("{pid}/schedstat"))?;
    let nanoseconds: u64 = statistics.split(' ').next()?.parse().ok()?;
    // A kernel that does not collect these statistics reports 0.
    (nanoseconds > 0).then_some(nanoseconds / 1_000_000)
}

/// The id of the calling thread, as a debugger shows it.
#[must_use]
pub fn thread_id() -> Option<u32> {
    std::fs::read_link(proc_path("thread-self")?).ok()?.file_name()?.to_str()?.parse().ok()
}

/// Whether a thread of this process is known to be running or waiting for a CPU.
#[must_use]
pub fn is_thread_runnable(thread: u32) -> bool {
    let stat = read_proc(&format!("self/task/{thread}/stat")).unwrap_or_default();
    stat.rsplit_once(") ").is_some_and(|(_, fields)| fields.starts_with('R'))
}

/// How long the calling thread has waited for a CPU in total.
#[must_use]
pub fn scheduling_delay_ms() -> Option<u64> {
    let nanoseconds: u64 = read_proc("thread-self/schedstat")?.split(' ').nth(1)?.parse().ok()?;
    Some(nanoseconds / 1_000_000)
}
