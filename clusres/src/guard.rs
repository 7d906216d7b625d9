//! The guard: a small process between a Resource Monitor and an application. It ensures that the application dies
//! whenever its monitor does, and that no unrelated process is ever signalled.
//!
//! The monitor starts `<guard> guard --pid-file F -- program arguments...` with pipes on standard input and output. The
//! guard starts the program in a new process group. Only the guard signals that group, because it is the parent: until
//! it reaps the program, the group id cannot be reused. The protocol has one message per line:
//!
//! - monitor to guard, on standard input: `stop` (SIGTERM to the group), `kill` (SIGKILL). End of file means that the
//!   monitor is gone: SIGKILL.
//! - guard to monitor, on standard output: `started GROUP`, or `refused ERRNO TEXT`; later `exited CODE` or
//!   `signalled NUMBER`, and `left` if descendants are still running.
//!
//! The application's stdout and stderr both go to the guard's stderr. The file F holds the process group id while the
//! application runs.
//!
//! Processes that outlive the program are the *rest* (see `rest`). They are killed before the exit is reported: to the
//! cluster, a program that daemonizes has failed (reference 09.2: alive = the process exists). With `--keep` they keep
//! running under the same guard, as a script's background jobs must, and `stop` and `kill` then apply to them. With
//! `--spare-daemons` only the program's process group belongs to it: the first Windows program on a node may start the
//! Wine server, which others share.

use std::ffi::OsString;
use std::fs;
use std::io::{self, BufRead, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;

use rustix::process::{
    Pid, Signal, WaitId, WaitIdOptions, WaitOptions, WaitStatus, kill_process_group, wait, waitid, waitpid,
};

use self::rest::Rest;
use crate::birth;

mod rest;

/// A guard's exit code for a usage error.
pub const EXIT_USAGE: i32 = 64;
/// The exit code of a guard that could not start the program (as in a shell).
pub const EXIT_NOT_STARTED: i32 = 126;

/// Runs a guard until its application exits. Returns the application's exit code, or 128 + the signal that ended it.
/// `arguments` are those after `guard`.
pub fn main(arguments: impl IntoIterator<Item = OsString>) -> i32 {
    let order = match Order::parse(arguments) {
        Ok(order) => order,
        Err(problem) => {
            eprintln!(
                "guard: {problem}\nusage: guard --pid-file FILE [--keep] [--spare-daemons] -- PROGRAM [ARGUMENT...]"
            );
            return EXIT_USAGE;
        }
    };
    match Ward::start(&order) {
        Ok(ward) => ward.watch(),
        Err(error) => {
            say(&format!("refused {} {error}", error.raw_os_error().unwrap_or(0)));
            EXIT_NOT_STARTED
        }
    }
}

struct Order {
    pid_file: PathBuf,
    keeps_rest: bool,
    spares_daemons: bool,
    command: Vec<OsString>,
}

impl Order {
    fn parse(arguments: impl IntoIterator<Item = OsString>) -> Result<Order, String> {
        let mut arguments = arguments.into_iter();
        let (mut pid_file, mut keeps_rest, mut spares_daemons) = (None, false, false);
        while let Some(argument) = arguments.next() {
            if argument == "--pid-file" {
                pid_file = Some(PathBuf::from(arguments.next().ok_or("--pid-file needs the name of a file")?));
            } else if argument == "--keep" {
                keeps_rest = true;
            } else if argument == "--spare-daemons" {
                spares_daemons = true;
            } else if argument == "--" {
                let command: Vec<OsString> = arguments.collect();
                if command.is_empty() {
                    return Err("no program is named after --".into());
                }
                let pid_file = pid_file.ok_or("--pid-file is missing")?;
                return Ok(Order { pid_file, keeps_rest, spares_daemons, command });
            } else {
                return Err(format!("`{}` is not understood", argument.to_string_lossy()));
            }
        }
        Err("-- and a program are missing".into())
    }
}

/// What this process starts from now on finds the network name that is in its environment as the name of the host too. Only root
/// may give out such names; for others the host keeps its own.
#[cfg(target_os = "linux")]
#[expect(deprecated, reason = "only sharing fewer files would be unsafe")]
fn take_network_name() {
    use rustix::thread::{UnshareFlags, unshare};
    let name = std::env::var_os(cluster_api::names::NETWORK_NAME_VARIABLE).filter(|name| !name.is_empty());
    if let Some(name) = name.filter(|_| unshare(UnshareFlags::NEWUTS).is_ok()) {
        // A name that the system does not take stays in the environment alone.
        let _ = rustix::system::sethostname(name.as_encoded_bytes());
    }
}

#[cfg(not(target_os = "linux"))]
fn take_network_name() {}

/// The program under guard.
struct Ward {
    program: Pid,
    pid_file: PathBuf,
    keeps_rest: bool,
    rest: Rest,
    target: Arc<Mutex<Target>>,
}

/// Whom an order reaches.
#[derive(Clone, Copy)]
enum Target {
    /// The process group of the program, which runs.
    Program(Pid),
    /// What it has left behind.
    Rest(Rest),
}

impl Ward {
    fn start(order: &Order) -> io::Result<Ward> {
        if !order.spares_daemons {
            take_network_name();
        }
        let has_orphans = !order.spares_daemons && rest::adopt_orphans();
        let child = Command::new(&order.command[0])
            .args(&order.command[1..])
            .stdin(Stdio::null())
            .stdout(Stdio::from(io::stderr()))
            .process_group(0)
            .spawn()?;
        let program = Pid::from_child(&child);
        let target = Arc::new(Mutex::new(Target::Program(program)));
        let rest = if has_orphans { Rest::Children } else { Rest::Group(program) };
        let ward = Ward { program, pid_file: order.pid_file.clone(), keeps_rest: order.keeps_rest, rest, target };
        if let Err(error) = write_pid_file(&ward.pid_file, program) {
            signal(&ward.target, Signal::KILL);
            ward.end_of_program();
            ward.end_of_rest();
            return Err(io::Error::new(
                error.kind(),
                format!("the file {} cannot be written: {error}", order.pid_file.display()),
            ));
        }
        say(&format!("started {}", program.as_raw_nonzero()));
        Ok(ward)
    }

    /// Waits for the end of the program, and of the rest, while another thread listens to the monitor.
    fn watch(self) -> i32 {
        let target = Arc::clone(&self.target);
        let listener = thread::Builder::new().name("orders".into()).spawn(move || listen(&target));
        if listener.is_err() {
            signal(&self.target, Signal::KILL);
        }
        let status = self.end_of_program();
        if !self.keeps_rest {
            self.end_of_rest();
        }
        remove_pid_file(&self.pid_file);
        let (word, number, code) = match (status.exit_status(), status.terminating_signal().unwrap_or(0)) {
            (Some(code), _) => ("exited", code, code),
            (None, signal) => ("signalled", signal, 128 + signal),
        };
        say(&format!("{word} {number}"));
        if self.keeps_rest {
            self.outlive_rest();
        }
        code
    }

    /// 1. Waits until a child has ended, without collecting it: its number stays taken.
    /// 2. If it is the program: kills what is left of its group, unless that is kept.
    /// 3. Collects it. From here on nobody may signal that number any more, hence the lock.
    fn end_of_program(&self) -> WaitStatus {
        loop {
            rest::wait_for_an_end();
            let mut target = lock(&self.target);
            let has_ended = WaitIdOptions::EXITED | WaitIdOptions::NOWAIT | WaitIdOptions::NOHANG;
            let collected = if let Ok(Some(_)) = waitid(WaitId::Pid(self.program), has_ended) {
                if !self.keeps_rest {
                    let _ = kill_process_group(self.program, Signal::KILL);
                }
                waitpid(Some(self.program), WaitOptions::empty())
            } else {
                // An orphan that was handed to the guard; or the program after all, if it ended in this moment.
                wait(WaitOptions::NOHANG)
            };
            match collected {
                Ok(Some((program, status))) if program == self.program => {
                    *target = Target::Rest(self.rest);
                    return status;
                }
                Ok(_) | Err(_) => {}
            }
        }
    }

    fn end_of_rest(&self) {
        signal(&self.target, Signal::KILL);
    }

    /// Stays as long as anything of the program is left.
    fn outlive_rest(&self) {
        if !self.rest.collect() {
            return;
        }
        say("left");
        while self.rest.wait() {
            // Under the lock nobody signals the number of one that is being collected.
            let _target = lock(&self.target);
            self.rest.collect();
        }
    }
}

/// Does what the monitor says until it is gone.
fn listen(target: &Mutex<Target>) {
    for line in io::stdin().lock().lines() {
        match line.as_deref() {
            Ok("stop") => signal(target, Signal::TERM),
            Ok("kill") | Err(_) => signal(target, Signal::KILL),
            Ok(_) => {}
        }
    }
    signal(target, Signal::KILL);
}

fn signal(target: &Mutex<Target>, signal: Signal) {
    let target = lock(target);
    match *target {
        Target::Program(group) => {
            let _ = kill_process_group(group, signal);
        }
        Target::Rest(rest) if signal == Signal::KILL => rest.end(),
        Target::Rest(rest) => rest.signal(signal),
    }
}

fn lock(target: &Mutex<Target>) -> MutexGuard<'_, Target> {
    target.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A monitor that is gone does not listen; that is not the guard's problem.
fn say(line: &str) {
    let mut out = io::stdout().lock();
    let _ = writeln!(out, "{line}").and_then(|()| out.flush());
}

fn write_pid_file(path: &Path, group: Pid) -> io::Result<()> {
    if let Some(folder) = path.parent() {
        crate::private::folder(folder)?;
    }
    birth::write(path, group)?;
    crate::files::show(path, format!("{}\n", group.as_raw_nonzero()).as_bytes())
}

fn remove_pid_file(path: &Path) {
    birth::remove(path);
    let _ = fs::remove_file(path);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_calls_are_told_what_is_wrong() {
        let check = |arguments: &[&str], problem: &str| {
            let parsed = Order::parse(arguments.iter().map(OsString::from));
            assert_eq!(parsed.map(|_| ()).expect_err(problem), problem);
        };
        check(&[], "-- and a program are missing");
        check(&["--pid-file"], "--pid-file needs the name of a file");
        check(&["--pid-file", "f"], "-- and a program are missing");
        check(&["--pid-file", "f", "--"], "no program is named after --");
        check(&["--", "true"], "--pid-file is missing");
        check(&["true"], "`true` is not understood");
    }

    #[test]
    fn words_after_the_dashes_belong_to_the_program() {
        let order = Order::parse(["--pid-file", "f", "--", "x", "--", "--pid-file"].map(OsString::from)).expect("good");
        assert_eq!(order.command, ["x", "--", "--pid-file"]);
        assert!(!order.keeps_rest && !order.spares_daemons);
        assert_eq!(order.pid_file, Path::new("f"));
    }
}
