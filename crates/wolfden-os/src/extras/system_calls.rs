//! The extras that are system calls.
#![cfg_attr(not(target_os = "linux"), allow(unused_variables))]

use std::ffi::OsStr;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::time::Duration;

#[cfg(target_os = "linux")]
use super::are_enabled;

/// Makes this process a subreaper, so that its orphaned descendants become its children. Returns
/// whether that worked.
pub fn adopt_orphans() -> bool {
    #[cfg(target_os = "linux")]
    if are_enabled() {
        return rustix::process::set_child_subreaper(Some(rustix::process::getpid())).is_ok();
    }
    false
}

/// A descriptor that becomes readable when the process exits; see pidfd_open(2).
#[must_use]
pub fn exit_notifier(pid: i32) -> Option<OwnedFd> {
    #[cfg(target_os = "linux")]
    if are_enabled() {
        use rustix::process::{Pid, PidfdFlags, pidfd_open};
        return pidfd_open(Pid::from_raw(pid)?, PidfdFlags::empty()).ok();
    }
    None
}

/// Runs `work`. If this is process 1 of a container, it meanwhile reaps the orphans that the system
/// hands to it. Call it from the main thread.
pub fn with_orphan_reaper<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    #[cfg(target_os = "linux")]
    if are_enabled() && std::process::id() == 1 {
        use rustix::process::{WaitOptions, wait};
        // __WNOTHREAD of wait(2). Orphans become children of the main thread, so the worker keeps
        // its own children.
        const THIS_THREAD_ONLY: WaitOptions = WaitOptions::from_bits_retain(0x2000_0000);
        const REAP_INTERVAL: Duration = Duration::from_millis(100);

        return std::thread::scope(|scope| {
            let worker = scope.spawn(work);
            while !worker.is_finished() {
                while let Ok(Some(_)) = wait(WaitOptions::NOHANG | THIS_THREAD_ONLY) {}
                std::thread::sleep(REAP_INTERVAL);
            }
            worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        });
    }
    work()
}

/// Has the system send SIGCONT to this process when its parent exits.
pub fn wake_when_parent_exits() -> io::Result<()> {
    #[cfg(target_os = "linux")]
    if are_enabled() {
        rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::CONT))?;
    }
    Ok(())
}

/// Gives this process and its future children their own host name. Nothing changes without root, or
/// if the name is invalid.
pub fn set_private_hostname(name: &OsStr) {
    #[cfg(target_os = "linux")]
    #[expect(deprecated, reason = "only sharing fewer files would be unsafe")]
    if are_enabled() && rustix::thread::unshare(rustix::thread::UnshareFlags::NEWUTS).is_ok() {
        let _ = rustix::system::sethostname(name.as_encoded_bytes());
    }
}

/// Turns off address space randomization for the programs that the calling thread starts.
/// Containers may refuse this.
pub fn disable_address_randomization() {
    #[cfg(target_os = "linux")]
    if are_enabled() {
        use nix::sys::personality::{self, Persona};
        let _ = personality::get()
            .and_then(|persona| personality::set(persona | Persona::ADDR_NO_RANDOMIZE));
    }
}

/// Enlarges a pipe's buffer, if the user's quota allows that.
pub fn set_pipe_size(pipe: impl AsFd, bytes: usize) {
    #[cfg(target_os = "linux")]
    if are_enabled() {
        let _ = rustix::pipe::fcntl_setpipe_size(pipe, bytes);
    }
}

/// Closes a TCP connection when sent data stays unacknowledged for this long.
pub fn set_tcp_user_timeout(socket: impl AsFd, timeout: Duration) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    if are_enabled() {
        rustix::net::sockopt::set_tcp_user_timeout(
            socket,
            u32::try_from(timeout.as_millis()).unwrap_or(u32::MAX),
        )?;
    }
    Ok(())
}

/// Keeps this thread, and the threads that it starts, on one of the cores that it may use. Does
/// nothing if a quota allows the process fewer cores than it may choose from, because the first few
/// could be the busiest.
pub fn pin_to_core(index: usize) {
    #[cfg(target_os = "linux")]
    if are_enabled() {
        use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};
        let Ok(allowed) = sched_getaffinity(None) else { return };
        let cores: Vec<usize> = (0..CpuSet::MAX_CPU).filter(|core| allowed.is_set(*core)).collect();
        if std::thread::available_parallelism().is_ok_and(|count| count.get() == cores.len()) {
            let mut chosen = CpuSet::new();
            chosen.set(cores[index % cores.len()]);
            // A failure only makes the thread slower.
            let _ = sched_setaffinity(None, &chosen);
        }
    }
}
