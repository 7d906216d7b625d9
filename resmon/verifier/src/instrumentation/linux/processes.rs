//! The processes of a library.

use std::sync::Arc;
use std::time::{Duration, Instant};

use wolfden_os::process_info::has_variable;

use super::super::state::{self, Site};
use super::super::{connection, effects};
use crate::protocol::{Fault, Kind, Process, Signal, TEST_DIR_VARIABLE};
use crate::supervisor;

/// How long a new process may take to run its program: one that certainly does, and one that may be
/// a mere copy.
const EXEC_TIMEOUT: Duration = Duration::from_secs(5);
const FORK_TIMEOUT: Duration = Duration::from_millis(100);
/// How long a process may take to stop or end. One that waits in `vfork` for a frozen child never
/// stops.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_micros(200);

pub(in super::super) fn is_running(pid: usize, _identity: u64) -> bool {
    supervisor::is_running(pid as u32)
}

/// Always false: on Linux, a killed process already counts as not running.
pub(in super::super) fn is_ending(_identity: u64) -> bool {
    false
}

/// All running processes of the library, including daemons. Known only under test, when the
/// monitor's parent is its supervisor.
pub(in super::super) fn library_processes() -> Vec<usize> {
    let all = if connection::is_connected() {
        supervisor::descendants(std::os::unix::process::parent_id())
    } else {
        Vec::new()
    };
    all.into_iter().filter(|pid| *pid != std::process::id()).map(|pid| pid as usize).collect()
}

/// Its arguments, and the variables that it has not inherited.
pub(in super::super) fn process_texts(pid: usize) -> Vec<String> {
    let inherited = texts_of("self", "environ");
    let own = texts_of(&pid.to_string(), "environ")
        .into_iter()
        .filter(|variable| !inherited.contains(variable));
    own.chain([texts_of(&pid.to_string(), "cmdline").join(" ")]).collect()
}

fn texts_of(process: &str, file: &str) -> Vec<String> {
    let bytes = std::fs::read(format!("/proc/{process}/{file}")).unwrap_or_default();
    String::from_utf8_lossy(&bytes).split('\0').map(str::to_owned).collect()
}

pub(in super::super) fn application_processes() -> Vec<Process> {
    let describe = |pid: usize| {
        let name = std::fs::read(format!("/proc/{pid}/comm")).ok()?;
        Some(Process { id: pid as u32, name: String::from_utf8_lossy(&name).trim_end().to_owned() })
    };
    library_processes().into_iter().filter(|pid| !is_guard(*pid)).filter_map(describe).collect()
}

pub(in super::super) fn signal_processes(signal: Signal, is_target: impl Fn(u32) -> bool) {
    let targets: Vec<usize> = library_processes()
        .into_iter()
        .filter(|pid| is_target(*pid as u32) && !is_guard(*pid))
        .collect();
    deliver(&targets, signal);
}

/// Whether a process is known to be outside the test. Servers overwrite their environment, so
/// ancestors count too.
pub(super) fn is_unrelated(pid: u32) -> bool {
    let Some(folder) = std::env::var_os(TEST_DIR_VARIABLE) else { return false };
    if !connection::is_connected() {
        return false;
    }

    let mut ancestor = pid;
    while ancestor != 0 {
        if has_variable(ancestor.cast_signed(), TEST_DIR_VARIABLE, &[folder.as_encoded_bytes()]) {
            return false;
        }
        let Some(parent) = parent_of(ancestor) else { return false };
        ancestor = parent;
    }
    supervisor::is_running(pid)
}

fn parent_of(pid: u32) -> Option<u32> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    stat.rsplit_once(") ")?.1.split(' ').nth(1)?.parse().ok()
}

/// Returns when the signal has taken effect. Until then the library would find a killed process
/// running, and could still end a frozen one with SIGTERM.
fn deliver(targets: &[usize], signal: Signal) {
    for pid in targets {
        send(*pid, signal);
    }

    let states: &[char] = match signal {
        Signal::Kill => &['Z', 'X'],
        Signal::Freeze => &['T', 't', 'Z', 'X'],
        Signal::Thaw => return,
    };
    let has_arrived = |pid: &usize| {
        let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
        stat.rsplit_once(") ").is_none_or(|(_, fields)| fields.starts_with(states))
    };

    let deadline = Instant::now() + DELIVERY_TIMEOUT;
    while !targets.iter().all(has_arrived) && Instant::now() < deadline {
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn send(pid: usize, signal: Signal) {
    let number = match signal {
        Signal::Kill => libc::SIGKILL,
        Signal::Freeze => libc::SIGSTOP,
        Signal::Thaw => libc::SIGCONT,
    };
    // SAFETY: takes any numbers; this is a process of the library.
    unsafe { libc::kill(pid as i32, number) };
}

fn is_guard(pid: usize) -> bool {
    is_own_program(pid)
        && texts_of(&pid.to_string(), "cmdline").iter().take(3).any(|argument| argument == "guard")
}

fn is_own_program(pid: usize) -> bool {
    std::fs::read_link(format!("/proc/{pid}/exe")).ok() == std::fs::read_link("/proc/self/exe").ok()
}

/// The library has started a process. If a test wants it signalled, that happens once it runs its
/// program.
pub(super) fn on_started(site: &Arc<Site>, pid: u32) {
    effects::acquire(Kind::Process, site, pid as usize);
    let signal = state::with(|state| match state.faults.armed {
        Some(Fault::NewProcess(signal)) if !state.faults.has_fired => Some(signal),
        _ => None,
    });
    let Some(signal) = signal else { return };

    signal_new_process(site, pid, signal);
    // The test goes on as soon as it sees this.
    state::with(|state| state.faults.fire(Fault::NewProcess(signal)));
}

fn signal_new_process(site: &Site, pid: u32, signal: Signal) {
    let deadline = Instant::now() + if site.is_rust { EXEC_TIMEOUT } else { FORK_TIMEOUT };
    while supervisor::is_running(pid) {
        let family =
            std::iter::once(pid).chain(supervisor::descendants(pid)).map(|pid| pid as usize);
        let programs: Vec<usize> = family.filter(|pid| !is_own_program(*pid)).collect();
        if !programs.is_empty() {
            for pid in programs {
                send(pid, signal);
            }
            return;
        }
        if Instant::now() >= deadline {
            if !is_guard(pid as usize) {
                send(pid as usize, signal);
            }
            return;
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}
