//! A standalone *guard*: a parent process that kills a program when the program's monitor dies. It
//! is for processes that host built-in types without being a Resource Monitor, and for manual
//! testing:
//!
//! - `clusres-guard guard --pid-file FILE -- PROGRAM...` is the guard that
//!   [`clusres::process::process_guard`] describes.
//! - `clusres-guard run --pid-file FILE -- PROGRAM...` runs a program under a guard as a monitor
//!   would, in the foreground. Kill it in any way, and the program dies too.

#![forbid(unsafe_code)]

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::sync::mpsc;
use std::time::Duration;

use clusres::process::guarded_application::{Application, LaunchOptions, ProgramExit};

const USAGE: &str = "usage: clusres-guard guard|run --pid-file FILE -- PROGRAM [ARGUMENT...]";
/// How long to wait for the last output: a process that escaped its guard may keep the pipe open.
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(2);

fn main() {
    let mut arguments = std::env::args_os().skip(1);
    let code = match arguments.next() {
        Some(arg) if arg == "guard" => clusres::process::process_guard::main(arguments),
        Some(arg) if arg == "run" => run(arguments.collect()),
        Some(_) | None => {
            eprintln!("{USAGE}");
            clusres::process::process_guard::EXIT_USAGE
        }
    };
    std::process::exit(code);
}

/// Runs a program under a guard and prints its output until it exits. Returns the program's exit
/// code, 128 plus the signal that killed the program, or one of the guard's own error codes.
fn run(arguments: Vec<OsString>) -> i32 {
    let args: Vec<String> =
        arguments.iter().map(|arg| arg.to_string_lossy().into_owned()).collect();
    let [option, pid_file, dashes, command @ ..] = args.as_slice() else {
        eprintln!("{USAGE}");
        return clusres::process::process_guard::EXIT_USAGE;
    };
    if option != "--pid-file" || dashes != "--" || command.is_empty() {
        eprintln!("{USAGE}");
        return clusres::process::process_guard::EXIT_USAGE;
    }

    let guard = match std::env::current_exe() {
        Ok(guard) => guard,
        Err(error) => {
            eprintln!("cannot find the path of this executable: {error}");
            return clusres::process::process_guard::EXIT_NOT_STARTED;
        }
    };
    let launch = LaunchOptions {
        guard,
        pid_file: pid_file.into(),
        command: command.to_vec(),
        keeps_orphans: false,
        spares_daemons: false,
        directory: None,
        environment: BTreeMap::new(),
    };

    let (exit_sender, exit_receiver) = mpsc::channel();
    // Closes when the thread that prints has reached the end of the output.
    let (output_sender, output_done) = mpsc::channel::<()>();
    let started = Application::start(
        &launch,
        // The start is never cancelled.
        || true,
        move |line| {
            let _keep_open = &output_sender;
            println!("{line}");
        },
        move |exit| {
            // The receiver is gone only when this process is exiting.
            let _ = exit_sender.send(exit);
        },
    );

    match started {
        Ok(application) => {
            let code = match exit_receiver.recv() {
                Ok(ProgramExit::Exited(code)) => code,
                Ok(ProgramExit::Signalled(signal)) => {
                    clusres::process::process_guard::EXIT_SIGNAL_BASE + signal
                }
                Ok(ProgramExit::GuardLost) | Err(_) => {
                    clusres::process::process_guard::EXIT_NOT_STARTED
                }
            };
            drop(application);
            let _ = output_done.recv_timeout(OUTPUT_TIMEOUT);
            code
        }
        Err(failure) => {
            eprintln!("{} (error {})", failure.message, failure.code);
            clusres::process::process_guard::EXIT_NOT_STARTED
        }
    }
}
