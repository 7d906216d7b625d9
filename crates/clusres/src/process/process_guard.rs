//! The guard: a small process between a Resource Monitor and an application. It ensures that the
//! application dies whenever its monitor does, and that no unrelated process is ever signalled.
//!
//! The monitor starts `<guard> guard --pid-file F -- program arguments...` with pipes on standard
//! input and output. The guard starts the program in a new process group. Only the guard signals
//! that group, because it is the parent: until it reaps the program, the group id cannot be reused.
//! The protocol has one message per line:
//!
//! - monitor to guard, on standard input: `stop` (SIGTERM to the group), `signal NUMBER` (to the
//!   program alone), `kill` (SIGKILL). End of file means that the monitor is gone: SIGKILL.
//! - guard to monitor, on standard output: `started GROUP`, or `refused ERRNO TEXT`; later
//!   `exited CODE` or `signalled NUMBER`, and `left` if descendants are still running.
//!
//! With `--account NAME` the program runs as that user, and the guard does not.
//!
//! The application's stdout and stderr both go to the guard's stderr. The file F holds the process
//! group id while the application runs.
//!
//! Processes that outlive the program are its *orphans* (see `orphans`). They are killed before the
//! exit is reported: to the cluster, a program that daemonizes has failed (reference 09.2: alive =
//! the process exists). After `stop`, the guard first waits for the program's whole process group,
//! because a wrapper script exits before the server that it has started. With `--keep` they keep running under the same guard, as a script's
//! background jobs must, and `stop` and `kill` then apply to them. With `--spare-daemons` only the
//! program's process group belongs to it: the first Windows program on a node may start the Wine
//! server, which others share.

use std::ffi::OsString;
use std::fs;
use std::io::{self, BufRead, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use rustix::process::{
    Pid, Signal, WaitId, WaitIdOptions, WaitOptions, WaitStatus, kill_process_group, wait, waitid,
    waitpid,
};
use wolfden_os::{extras, process_identity};

use self::orphans::Orphans;
use super::script_defects;

mod orphans;

/// A guard's exit code for a usage error.
pub const EXIT_USAGE: i32 = 64;
/// The exit code of a guard that could not start the program (as in a shell).
pub const EXIT_NOT_STARTED: i32 = 126;

/// A guard whose program was killed by a signal exits with this plus the signal's number (as in a
/// shell).
pub const EXIT_SIGNAL_BASE: i32 = 128;

/// Interval between rounds of killing, once the monitor is gone.
const KILL_INTERVAL: Duration = Duration::from_millis(10);

/// Runs a guard until its application exits. Returns the application's exit code, or 128 + the
/// signal that killed it. `arguments` are those after `guard`.
pub fn main(arguments: impl IntoIterator<Item = OsString>) -> i32 {
    resapi::ffi::reset_signals();
    let options = match GuardOptions::parse(arguments) {
        Ok(options) => options,
        Err(problem) => {
            eprintln!(
                "guard: {problem}\n\
                 usage: guard --pid-file FILE [--account NAME] [--keep] [--spare-daemons] -- \
                 PROGRAM [ARGUMENT...]"
            );
            return EXIT_USAGE;
        }
    };

    match GuardedProgram::start(&options) {
        Ok(guarded) => guarded.supervise(&options.command),
        Err(error) => {
            let reason = script_defects::why_not_started(&options.command, &error)
                .unwrap_or_else(|| error.to_string());
            report(&format!("refused {} {reason}", error.raw_os_error().unwrap_or(0)));
            EXIT_NOT_STARTED
        }
    }
}

struct GuardOptions {
    pid_file: PathBuf,
    keeps_orphans: bool,
    spares_daemons: bool,
    /// The user that runs the program; empty for the guard's own user.
    account: String,
    command: Vec<OsString>,
}

/// What is wrong with a guard's command line.
#[derive(Debug, thiserror::Error)]
enum UsageError {
    #[error("--pid-file needs the name of a file")]
    MissingPidFileValue,
    #[error("--account needs the name of a user")]
    MissingAccount,
    #[error("--pid-file is missing")]
    MissingPidFile,
    #[error("-- and a program are missing")]
    MissingSeparator,
    #[error("no program is named after --")]
    MissingProgram,
    #[error("`{}` is not understood", .0.to_string_lossy())]
    UnknownArgument(OsString),
}

impl GuardOptions {
    fn parse(arguments: impl IntoIterator<Item = OsString>) -> Result<GuardOptions, UsageError> {
        let mut arguments = arguments.into_iter();
        let mut pid_file = None;
        let mut keeps_orphans = false;
        let mut spares_daemons = false;
        let mut account = String::new();

        while let Some(argument) = arguments.next() {
            if argument == "--pid-file" {
                pid_file =
                    Some(PathBuf::from(arguments.next().ok_or(UsageError::MissingPidFileValue)?));
            } else if argument == "--account" {
                account = arguments
                    .next()
                    .ok_or(UsageError::MissingAccount)?
                    .to_string_lossy()
                    .into_owned();
            } else if argument == "--keep" {
                keeps_orphans = true;
            } else if argument == "--spare-daemons" {
                spares_daemons = true;
            } else if argument == "--" {
                let command: Vec<OsString> = arguments.collect();
                if command.is_empty() {
                    return Err(UsageError::MissingProgram);
                }
                let pid_file = pid_file.ok_or(UsageError::MissingPidFile)?;
                return Ok(GuardOptions {
                    pid_file,
                    keeps_orphans,
                    spares_daemons,
                    account,
                    command,
                });
            } else {
                return Err(UsageError::UnknownArgument(argument));
            }
        }
        Err(UsageError::MissingSeparator)
    }
}

/// The guarded program and its orphans.
struct GuardedProgram {
    program: Pid,
    pid_file: PathBuf,
    keeps_orphans: bool,
    orphans: Orphans,
    target: Arc<Mutex<SignalTarget>>,
    /// The monitor has sent `stop`.
    is_stopping: Arc<AtomicBool>,
}

/// The processes that `stop` and `kill` signal.
#[derive(Clone, Copy)]
enum SignalTarget {
    /// The process group of the running program.
    Program(Pid),
    /// The processes that outlived the program.
    Orphans(Orphans),
}

impl GuardedProgram {
    /// Starts the program in a new process group, writes the PID file and reports `started` to the
    /// monitor. If the file cannot be written, the program is killed and the start fails.
    fn start(options: &GuardOptions) -> io::Result<GuardedProgram> {
        let network_name =
            std::env::var_os(wolfden_api::names::NETWORK_NAME_VARIABLE).unwrap_or_default();
        if !options.spares_daemons && !network_name.is_empty() {
            extras::set_private_hostname(&network_name);
        }
        let is_subreaper = !options.spares_daemons && extras::adopt_orphans();

        let mut command = wolfden_os::programs::command(Path::new(&options.command[0]));
        resapi::ffi::run_as(&mut command, &options.account)
            .map_err(|failure| io::Error::other(failure.message))?;
        let child = command
            .args(&options.command[1..])
            .stdin(Stdio::null())
            .stdout(Stdio::from(io::stderr()))
            .process_group(0)
            .spawn()?;
        let program = Pid::from_child(&child);

        let target = Arc::new(Mutex::new(SignalTarget::Program(program)));
        let orphans = if is_subreaper {
            Orphans::Children
        } else if options.spares_daemons {
            Orphans::Group(program)
        } else {
            Orphans::Marked(program)
        };
        let guarded = GuardedProgram {
            program,
            pid_file: options.pid_file.clone(),
            keeps_orphans: options.keeps_orphans,
            orphans,
            target,
            is_stopping: Arc::default(),
        };

        if let Err(error) = write_pid_file(&guarded.pid_file, program) {
            send_signal(&guarded.target, Signal::KILL);
            guarded.reap_program();
            guarded.kill_orphans();
            return Err(io::Error::new(
                error.kind(),
                format!("the file {} cannot be written: {error}", options.pid_file.display()),
            ));
        }
        report(&format!("started {}", program.as_raw_nonzero()));
        Ok(guarded)
    }

    /// Waits for the program and its orphans to exit, while another thread reads the monitor's
    /// commands. Returns the exit code.
    fn supervise(self, command: &[OsString]) -> i32 {
        let target = Arc::clone(&self.target);
        let is_stopping = Arc::clone(&self.is_stopping);
        let listener = thread::Builder::new()
            .name("commands".into())
            .spawn(move || read_commands(&target, &is_stopping));
        if listener.is_err() {
            send_signal(&self.target, Signal::KILL);
        }

        let status = self.reap_program();
        if !self.keeps_orphans {
            if self.waits_for_group() {
                self.wait_for_group();
            }
            self.kill_orphans();
        }
        remove_pid_file(&self.pid_file);

        let code = if let Some(code) = status.exit_status() {
            if code != 0
                && let Some(note) = script_defects::why_it_may_fail(command)
            {
                // This follows the program's own output, which the failure quotes.
                let _ = writeln!(io::stderr(), "{note}");
            }
            report(&format!("exited {code}"));
            code
        } else {
            let signal = status.terminating_signal().unwrap_or(0);
            report(&format!("signalled {signal}"));
            EXIT_SIGNAL_BASE + signal
        };

        if self.keeps_orphans {
            self.wait_for_orphans();
        }
        code
    }

    /// Waits for the program to exit, and reaps it:
    ///
    /// 1. Waits until a child has exited, without reaping it, so that its pid cannot be reused.
    /// 2. If it is the program, kills the rest of its process group, unless orphans are kept or
    ///    awaited.
    /// 3. Reaps it under the lock, because from then on its pid must not be signalled.
    fn reap_program(&self) -> WaitStatus {
        loop {
            orphans::wait_for_child_exit();
            let mut target = lock_target(&self.target);
            let peek_options =
                WaitIdOptions::EXITED | WaitIdOptions::NOWAIT | WaitIdOptions::NOHANG;
            let reaped = if let Ok(Some(status)) = waitid(WaitId::Pid(self.program), peek_options)
                && !status.stopped()
            {
                if !self.keeps_orphans && !self.waits_for_group() {
                    let _ = kill_process_group(self.program, Signal::KILL);
                }
                waitpid(Some(self.program), WaitOptions::empty())
            } else {
                // Reap an adopted orphan. This may also reap the program, if it exited after the
                // check.
                wait(WaitOptions::NOHANG)
            };

            match reaped {
                Ok(Some((program, status))) if program == self.program => {
                    *target = SignalTarget::Orphans(self.orphans);
                    return status;
                }
                Ok(_) | Err(_) => {}
            }
        }
    }

    /// Whether the rest of the process group has been asked to stop, and gets time for that. The
    /// group of a Windows program may also contain helpers of Wine, which need not exit.
    fn waits_for_group(&self) -> bool {
        self.is_stopping.load(Ordering::SeqCst) && !matches!(self.orphans, Orphans::Group(_))
    }

    /// Waits until the program's process group is empty. The monitor limits the time, with `kill`.
    fn wait_for_group(&self) {
        loop {
            // The lock keeps a pid from being signalled while it is reaped.
            let target = lock_target(&self.target);
            if !self.orphans.reap() || !Orphans::Group(self.program).reap() {
                return;
            }
            drop(target);
            thread::sleep(KILL_INTERVAL);
        }
    }

    fn kill_orphans(&self) {
        send_signal(&self.target, Signal::KILL);
    }

    /// Reports `left` if orphans remain, and waits until all have exited.
    fn wait_for_orphans(&self) {
        if !self.orphans.reap() {
            return;
        }
        report("left");
        while self.orphans.wait() {
            // The lock keeps a pid from being signalled while it is reaped.
            let _target = lock_target(&self.target);
            self.orphans.reap();
        }
    }
}

/// Executes the monitor's commands from standard input, and kills the target at end of file.
fn read_commands(target: &Mutex<SignalTarget>, is_stopping: &AtomicBool) {
    for line in io::stdin().lock().lines() {
        match line.as_deref() {
            Ok("stop") => {
                is_stopping.store(true, Ordering::SeqCst);
                send_signal(target, Signal::TERM);
            }
            Ok("kill") | Err(_) => send_signal(target, Signal::KILL),
            Ok(line) => {
                let signal = line
                    .strip_prefix("signal ")
                    .and_then(|number| Signal::from_named_raw(number.parse().ok()?));
                if let (Some(signal), SignalTarget::Program(program)) =
                    (signal, *lock_target(target))
                {
                    let _ = rustix::process::kill_process(program, signal);
                }
            }
        }
    }
    kill_until_exit(target);
}

/// Kills the program, and then the orphans that would otherwise be kept. The guard exits when none
/// is left.
fn kill_until_exit(target: &Mutex<SignalTarget>) {
    loop {
        send_signal(target, Signal::KILL);
        thread::sleep(KILL_INTERVAL);
    }
}

fn send_signal(target: &Mutex<SignalTarget>, signal: Signal) {
    let target = lock_target(target);
    match *target {
        SignalTarget::Program(group) => {
            let _ = kill_process_group(group, signal);
        }
        SignalTarget::Orphans(orphans) if signal == Signal::KILL => orphans.kill_all(),
        SignalTarget::Orphans(orphans) => orphans.signal(signal),
    }
}

fn lock_target(target: &Mutex<SignalTarget>) -> MutexGuard<'_, SignalTarget> {
    target.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Writes a line to the monitor. Errors are ignored, since the monitor may be gone.
fn report(line: &str) {
    let mut out = io::stdout().lock();
    let _ = writeln!(out, "{line}").and_then(|()| out.flush());
}

fn write_pid_file(path: &Path, group: Pid) -> io::Result<()> {
    if let Some(folder) = path.parent() {
        wolfden_os::private_files::create_dir(folder)?;
    }
    process_identity::write_start_time(path, group)?;
    wolfden_os::atomic_files::replace_without_sync(
        path,
        format!("{}\n", group.as_raw_nonzero()).as_bytes(),
    )
}

fn remove_pid_file(path: &Path) {
    process_identity::remove_start_time(path);
    let _ = fs::remove_file(path);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_arguments_are_explained() {
        let check = |arguments: &[&str], problem: &str| {
            let parsed = GuardOptions::parse(arguments.iter().map(OsString::from));
            assert_eq!(parsed.map(|_| ()).expect_err(problem).to_string(), problem);
        };
        check(&[], "-- and a program are missing");
        check(&["--pid-file"], "--pid-file needs the name of a file");
        check(&["--pid-file", "f"], "-- and a program are missing");
        check(&["--pid-file", "f", "--"], "no program is named after --");
        check(&["--", "true"], "--pid-file is missing");
        check(&["true"], "`true` is not understood");
    }

    #[test]
    fn arguments_after_double_dash_go_to_the_program() {
        let options = GuardOptions::parse(
            ["--pid-file", "f", "--", "x", "--", "--pid-file"].map(OsString::from),
        )
        .expect("valid");
        assert_eq!(options.command, ["x", "--", "--pid-file"]);
        assert!(!options.keeps_orphans && !options.spares_daemons);
        assert_eq!(options.pid_file, Path::new("f"));
    }
}
