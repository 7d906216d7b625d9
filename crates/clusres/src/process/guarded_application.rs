//! The Resource Monitor's handle to a guarded program: start, stop, kill, wait and exit
//! notification. Processes that outlive the program are stopped and killed in the same way.
//!
//! See [`crate::process::process_guard`] for the intermediate process and its protocol. An
//! [`Application`] owns the pipe that the guard watches: when it is dropped, or this process exits
//! for any reason, the guard kills the program.
//!
//! The *guard* is the intermediate process, which is the program's parent. *Orphans* are
//! descendants that outlive the program, and *strays* are descendants that have left its process
//! group.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::PathBuf;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use resapi::codes::win32;
use resapi::{Error, Result};
use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use wolfden_os::lab_clock::Instant;
use wolfden_os::process_info;

const START_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a guard may take to exit after its start was abandoned.
const ABANDON_TIMEOUT: Duration = Duration::from_secs(1);
/// How often a slow start checks whether it should continue.
const START_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The maximum length of a forwarded output line, in bytes; longer lines are split. A cluster log
/// entry holds 500 characters (reference 01.5).
pub const MAX_LINE_BYTES: usize = 400;
/// The variable with the monitor's token, which is removed from an application's environment.
const TOKEN_VARIABLE: &str = "WOLFDEN_MONITOR_TOKEN";
/// Marks a program and its descendants as belonging to one application, so that they can be found
/// even if the guard is killed.
pub(super) const APPLICATION_VARIABLE: &str = "WOLFDEN_APPLICATION";
/// How many times, and at what interval, the processes left by a killed guard are searched for and
/// killed.
const STRAY_ROUNDS: u32 = 100;
const STRAY_INTERVAL: Duration = Duration::from_millis(5);
/// Stack size of the threads that forward lines, in bytes.
const READER_STACK_BYTES: usize = 128 * 1024;

/// How to start a program under a guard.
#[derive(Clone, Debug)]
pub struct LaunchOptions {
    /// The guard's executable, from the node's environment.
    pub guard: PathBuf,
    /// The file that holds the process group while the program runs.
    pub pid_file: PathBuf,
    /// The program and its arguments.
    pub command: Vec<String>,
    /// Processes that outlive the program keep running until stopped or until the [`Application`]
    /// is dropped.
    pub keeps_orphans: bool,
    /// Processes that leave the program's process group are left running and never killed.
    pub spares_daemons: bool,
    /// Working directory; `None` uses the monitor's.
    pub directory: Option<PathBuf>,
    /// Set on top of the monitor's own environment.
    pub environment: BTreeMap<String, String>,
}

/// How a program exited.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProgramExit {
    /// It exited by itself with this exit code.
    Exited(i32),
    /// This signal killed it.
    Signalled(i32),
    /// Its guard was killed; the program was killed with it.
    GuardLost,
}

impl std::fmt::Display for ProgramExit {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            ProgramExit::Exited(code) => write!(out, "ended with exit code {code}"),
            ProgramExit::Signalled(signal) => write!(out, "was ended by signal {signal}"),
            ProgramExit::GuardLost => write!(out, "was killed together with its guard process"),
        }
    }
}

#[derive(Clone, Debug)]
enum Phase {
    Starting,
    Running(Pid),
    StartFailed(Error),
    /// The program has exited, but some of its descendants are still running.
    OrphansRunning(ProgramExit),
    /// The program and all its descendants have exited.
    Ended(ProgramExit),
}

/// The state that an [`Application`] shares with the thread that reads the guard's reports.
struct Shared {
    phase: Mutex<Phase>,
    changed: Condvar,
    guard: Mutex<Child>,
    /// The guard's standard input. Closing it makes the guard kill the program.
    commands: Mutex<Option<ChildStdin>>,
    /// The value of [`APPLICATION_VARIABLE`]; `None` when daemons are spared.
    marker: Option<String>,
}

/// A program under guard. Dropping it kills the program.
pub struct Application {
    shared: Arc<Shared>,
    /// Reads the guard's reports, and owns `on_end`.
    reader: Option<thread::JoinHandle<()>>,
}

impl Application {
    /// Starts the program and waits until it exists, polling `should_continue` a few times per
    /// second. `on_line` gets each output line on its own thread; `on_end` is called once, on
    /// another, when the program ends for any reason.
    ///
    /// # Errors
    /// The closest Win32 code, with the system's message, if the program or its guard cannot start;
    /// `ERROR_OPERATION_ABORTED` if `should_continue` returns false.
    pub fn start(
        launch: &LaunchOptions,
        should_continue: impl Fn() -> bool,
        on_line: impl Fn(&str) + Send + 'static,
        on_end: impl FnOnce(ProgramExit) + Send + 'static,
    ) -> Result<Application> {
        if let Some(directory) = launch.directory.as_deref().filter(|directory| !directory.is_dir())
        {
            return Err(Error::new(
                win32::ERROR_FILE_NOT_FOUND,
                format!(
                    "the directory {} does not exist; correct the property CurrentDirectory, \
                     create it, or add a dependency on its disk",
                    directory.display()
                ),
            ));
        }

        let marker = (!launch.spares_daemons).then(|| unique_marker(launch));
        let mut guard = spawn_guard(launch, marker.as_deref())?;
        let commands = guard.stdin.take();
        let reports = guard.stdout.take();
        let output = guard.stderr.take();
        let shared = Arc::new(Shared {
            phase: Mutex::new(Phase::Starting),
            changed: Condvar::new(),
            guard: Mutex::new(guard),
            commands: Mutex::new(commands),
            marker,
        });

        // From here on, dropping `application` stops the guard, which kills the program.
        let mut application = Application { shared: Arc::clone(&shared), reader: None };
        if let Some(output) = output {
            spawn_reader("output", move || forward_lines(output, on_line))?;
        }
        if let Some(reports) = reports {
            application.reader = Some(spawn_reader("guard", move || {
                shared.read_reports(BufReader::new(reports), on_end)
            })?);
        }

        if let Err(failure) = application.wait_for_start(launch, should_continue) {
            application.abandon();
            return Err(failure);
        }
        Ok(application)
    }

    /// Waits up to `START_TIMEOUT` for the guard to report that the program has started. A program
    /// that has already exited also counts as started.
    fn wait_for_start(&self, launch: &LaunchOptions, should_continue: impl Fn() -> bool) -> Result {
        let deadline = Instant::now() + START_TIMEOUT;
        let mut phase = self.shared.phase();
        loop {
            match &*phase {
                Phase::Running(_)
                | Phase::OrphansRunning(_)
                | Phase::Ended(ProgramExit::Exited(_) | ProgramExit::Signalled(_)) => {
                    return Ok(());
                }
                Phase::StartFailed(failure) => return Err(failure.clone()),
                Phase::Ended(ProgramExit::GuardLost) => {
                    return Err(Error::new(
                        win32::ERROR_PROCESS_ABORTED,
                        format!(
                            "the guard {} exited before it started the program; it must be an \
                             executable that understands `guard`",
                            launch.guard.display()
                        ),
                    ));
                }
                Phase::Starting => {}
            }

            let remaining = deadline.saturating_duration_since(Instant::now());
            if remaining.is_zero() {
                return Err(Error::new(
                    win32::ERROR_SEM_TIMEOUT,
                    format!("the guard did not start the program within {START_TIMEOUT:?}"),
                ));
            }
            if !should_continue() {
                return Err(Error::cancelled());
            }

            let pause = remaining.min(START_POLL_INTERVAL);
            phase = self
                .shared
                .changed
                .wait_timeout(phase, pause)
                .unwrap_or_else(PoisonError::into_inner)
                .0;
        }
    }

    /// Stops a guard that has not reported the start. It may have started the program anyway, and
    /// then only the guard knows what to kill, so its input is closed first and it is killed only
    /// if it does not exit.
    fn abandon(&self) {
        self.shared.commands().take();
        let has_exited = matches!(*self.shared.phase(), Phase::StartFailed(_))
            || self.wait_for_all(ABANDON_TIMEOUT);
        if !has_exited {
            self.shared.kill_directly();
        }
    }

    /// Sends SIGTERM to the program's process group, including leftover processes.
    pub fn stop(&self) {
        self.shared.send_command("stop\n");
    }

    /// Kills the program and everything it started with SIGKILL.
    pub fn kill(&self) {
        self.shared.send_command("kill\n");
    }

    /// Kills the program and waits up to `timeout` for all its processes to exit. If the guard does
    /// not respond in half that time, the group is killed directly. Returns whether all have
    /// exited.
    pub fn kill_and_wait(&self, timeout: Duration) -> bool {
        self.kill();
        if self.wait_for_all(timeout / 2) {
            return true;
        }
        self.shared.kill_directly();
        self.wait_for_all(timeout / 2)
    }

    /// Waits up to `timeout` for the program to exit.
    pub fn wait(&self, timeout: Duration) -> Option<ProgramExit> {
        let is_pending =
            |phase: &Phase| !matches!(phase, Phase::OrphansRunning(_) | Phase::Ended(_));
        match self.wait_while(timeout, is_pending) {
            Phase::OrphansRunning(exit) | Phase::Ended(exit) => Some(exit),
            Phase::Starting | Phase::Running(_) | Phase::StartFailed(_) => None,
        }
    }

    /// Waits up to `timeout` for the program and everything it started to exit. Returns whether
    /// they have.
    pub fn wait_for_all(&self, timeout: Duration) -> bool {
        matches!(
            self.wait_while(timeout, |phase| !matches!(phase, Phase::Ended(_))),
            Phase::Ended(_)
        )
    }

    fn wait_while(&self, timeout: Duration, keep_waiting: impl Fn(&Phase) -> bool) -> Phase {
        let changed = &self.shared.changed;
        let waited =
            changed.wait_timeout_while(self.shared.phase(), timeout, |phase| keep_waiting(phase));
        waited.unwrap_or_else(PoisonError::into_inner).0.clone()
    }

    /// Whether the program has exited but left processes running.
    pub fn has_orphans(&self) -> bool {
        matches!(*self.shared.phase(), Phase::OrphansRunning(_))
    }

    /// Whether the program's process exists.
    pub fn is_running(&self) -> bool {
        matches!(*self.shared.phase(), Phase::Running(_))
    }

    /// The process group id, which is also the id of the program's first process, while it runs.
    pub fn process_group(&self) -> Option<i32> {
        match *self.shared.phase() {
            Phase::Running(group) => Some(group.as_raw_nonzero().get()),
            Phase::Starting
            | Phase::StartFailed(_)
            | Phase::OrphansRunning(_)
            | Phase::Ended(_) => None,
        }
    }
}

impl Drop for Application {
    fn drop(&mut self) {
        self.shared.commands().take();

        // `on_end` may hold the resource's registry key, which must not outlive Close.
        let has_ended = matches!(*self.shared.phase(), Phase::Ended(_) | Phase::StartFailed(_));
        if has_ended && let Some(reader) = self.reader.take() {
            // If the thread panicked, the panic has already been printed.
            let _ = reader.join();
        }
    }
}

impl Shared {
    fn phase(&self) -> MutexGuard<'_, Phase> {
        self.phase.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn commands(&self) -> MutexGuard<'_, Option<ChildStdin>> {
        self.commands.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn set_phase(&self, phase: Phase) {
        *self.phase() = phase;
        self.changed.notify_all();
    }

    /// Sends a command to the guard. Write errors are ignored: the guard's exit is noticed on its
    /// output pipe.
    fn send_command(&self, line: &str) {
        if let Some(pipe) = &mut *self.commands() {
            let _ = pipe.write_all(line.as_bytes()).and_then(|()| pipe.flush());
        }
    }

    /// Kills the program's process group, the guard and any strays, without relying on the guard.
    fn kill_directly(&self) {
        if let Phase::Running(group) = *self.phase() {
            let _ = kill_process_group(group, Signal::KILL);
        }
        let _ = self.guard.lock().unwrap_or_else(PoisonError::into_inner).kill();
        self.kill_strays();
    }

    /// Kills the processes that left the process group. Without the guard they can only be found by
    /// the marker in their environment.
    fn kill_strays(&self) {
        let Some(marker) = &self.marker else { return };
        for _ in 0..STRAY_ROUNDS {
            let strays = process_info::with_descendants(process_info::find_by_environment(
                APPLICATION_VARIABLE,
                &[marker.as_bytes()],
            ));
            if strays.is_empty() {
                return;
            }
            for stray in strays.into_iter().filter_map(Pid::from_raw) {
                let _ = kill_process(stray, Signal::KILL);
            }
            thread::sleep(STRAY_INTERVAL);
        }
    }

    /// Reads the guard's reports and updates the phase, until the guard exits.
    fn read_reports(&self, reports: impl BufRead, on_end: impl FnOnce(ProgramExit)) {
        let mut exit = None;
        let mut on_end = Some(on_end);
        let mut notify_exit = |exit| {
            if let Some(on_end) = on_end.take() {
                on_end(exit);
            }
        };

        for line in reports.lines().map_while(Result::ok) {
            let mut fields = line.splitn(3, ' ');
            let verb = fields.next().unwrap_or("");
            let number = fields.next().and_then(|field| field.parse::<i32>().ok());
            match (verb, number) {
                ("started", Some(group)) if group > 1 => {
                    if let Some(group) = Pid::from_raw(group) {
                        self.set_phase(Phase::Running(group));
                    }
                }
                ("refused", number) => {
                    let text = fields.next().unwrap_or("no reason given");
                    self.set_phase(Phase::StartFailed(start_failure(number.unwrap_or(0), text)));
                }
                ("exited", Some(code)) => exit = Some(ProgramExit::Exited(code)),
                ("signalled", Some(signal)) => exit = Some(ProgramExit::Signalled(signal)),
                ("left", _) => {
                    if let Some(exit) = exit {
                        self.set_phase(Phase::OrphansRunning(exit));
                        notify_exit(exit);
                    }
                }
                _ => {}
            }
        }

        // The guard has closed its output, so it is exiting or dead.
        if exit.is_none() {
            self.kill_directly();
        }
        let guard_status = self.guard.lock().unwrap_or_else(PoisonError::into_inner).wait();
        if guard_status.is_ok_and(|status| status.signal().is_some()) {
            self.kill_strays();
        }

        if !matches!(*self.phase(), Phase::StartFailed(_)) {
            let exit = exit.unwrap_or(ProgramExit::GuardLost);
            self.set_phase(Phase::Ended(exit));
            notify_exit(exit);
        }
    }
}

/// A value of `APPLICATION_VARIABLE` that is unique to one application.
fn unique_marker(launch: &LaunchOptions) -> String {
    static COUNTER: AtomicU64 = AtomicU64::new(0);
    let number = COUNTER.fetch_add(1, Ordering::Relaxed);
    format!("{}-{number} {}", std::process::id(), launch.pid_file.display())
}

/// Starts the guard with pipes for its commands (stdin), its reports (stdout) and the program's
/// output (stderr). `marker` is the value of `APPLICATION_VARIABLE` that the program inherits.
fn spawn_guard(launch: &LaunchOptions, marker: Option<&str>) -> Result<Child> {
    // Spawn one guard at a time. Without pipe2, a child forked between creating a pipe and marking
    // it close-on-exec would keep the pipe open and hide this monitor's death from the guard.
    static SPAWN_LOCK: Mutex<()> = Mutex::new(());
    let _lock = SPAWN_LOCK.lock().unwrap_or_else(PoisonError::into_inner);

    let mut command = Command::new(&launch.guard);
    command
        .arg("guard")
        .arg("--pid-file")
        .arg(&launch.pid_file)
        .args(launch.keeps_orphans.then_some("--keep"))
        .args(launch.spares_daemons.then_some("--spare-daemons"))
        .arg("--")
        .args(launch.command.iter().map(OsString::from))
        .env_remove(TOKEN_VARIABLE)
        .envs(&launch.environment)
        .envs(marker.map(|marker| (APPLICATION_VARIABLE, marker)))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        // A group of its own, so that Ctrl-C in a terminal reaches the monitor and not the guard.
        .process_group(0);
    if let Some(directory) = &launch.directory {
        command.current_dir(directory);
    }

    command.spawn().map_err(|error| {
        let failure = Error::from(error);
        Error::new(
            failure.code,
            format!("the guard {} cannot be started: {}", launch.guard.display(), failure.message),
        )
    })
}

/// Converts a guard's `refused` report to an error. `errno` is 0 if the failure has no system error
/// code.
fn start_failure(errno: i32, text: &str) -> Error {
    let code = if errno == 0 {
        win32::ERROR_PROCESS_ABORTED
    } else {
        Error::from(io::Error::from_raw_os_error(errno)).code.get()
    };
    Error::new(code, text)
}

fn spawn_reader(
    name: &str,
    work: impl FnOnce() + Send + 'static,
) -> Result<thread::JoinHandle<()>> {
    thread::Builder::new()
        .name(name.into())
        .stack_size(READER_STACK_BYTES)
        .spawn(work)
        .map_err(Error::from)
}

/// Forwards each line, in pieces of at most [`MAX_LINE_BYTES`] bytes, until the last writer has
/// closed the pipe.
fn forward_lines(output: impl Read, on_line: impl Fn(&str)) {
    let mut reader = BufReader::new(output);
    let mut line = Vec::new();
    loop {
        line.clear();
        match reader.by_ref().take(MAX_LINE_BYTES as u64).read_until(b'\n', &mut line) {
            Ok(0) | Err(_) => return,
            Ok(_) => {}
        }

        let text = String::from_utf8_lossy(&line);
        let text = text.trim_end_matches(['\n', '\r']);
        if !text.is_empty() {
            on_line(text);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::RefCell;

    #[test]
    fn output_is_forwarded_by_line_and_long_lines_are_split() {
        let check = |input: &[u8], expected: &[&str]| {
            let lines = RefCell::new(Vec::new());
            forward_lines(input, |line| lines.borrow_mut().push(line.to_owned()));
            assert_eq!(lines.into_inner(), expected);
        };
        check(b"", &[]);
        check(b"one\ntwo\r\n\nthree", &["one", "two", "three"]);
        check(b"\xff\n", &["\u{fffd}"]);
        let long = "x".repeat(MAX_LINE_BYTES + 10);
        check(long.as_bytes(), &[&long[..MAX_LINE_BYTES], &long[MAX_LINE_BYTES..]]);
    }
}
