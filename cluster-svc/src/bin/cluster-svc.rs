//! Starts the Cluster service of one node. The service is part of the `cluster` executable in the
//! same folder, which replaces this process, so that it is compiled and installed only once.
#![forbid(unsafe_code)]

use std::ffi::OsString;
use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};

const USAGE: &str = "usage: cluster-svc run --node NAME --dir DIR [--form | --join ADDRESS...]; \
    see cluster-svc run --help";

fn main() -> ExitCode {
    let mut arguments = std::env::args_os().skip(1);
    let subcommand = arguments.next();
    match subcommand.as_ref().and_then(|subcommand| subcommand.to_str()) {
        Some("run") => {
            let error = exec_service(arguments);
            eprintln!(
                "cluster-svc: cannot start `cluster`, which must be in the same folder as this \
                 program: {error}"
            );
            ExitCode::FAILURE
        }
        Some("--version" | "-V") => {
            println!("cluster-svc {}", env!("CARGO_PKG_VERSION"));
            ExitCode::SUCCESS
        }
        Some("--help" | "-h" | "help") => {
            println!("{USAGE}");
            ExitCode::SUCCESS
        }
        Some(_) | None => {
            eprintln!("{USAGE}");
            ExitCode::FAILURE
        }
    }
}

/// Returns only if the service cannot be started.
fn exec_service(options: impl Iterator<Item = OsString>) -> io::Error {
    match std::env::current_exe().and_then(std::fs::canonicalize) {
        Ok(launcher) => Command::new(launcher.with_file_name("cluster"))
            .args(["service", "run"])
            .args(options)
            .exec(),
        Err(error) => error,
    }
}
