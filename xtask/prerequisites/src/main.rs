//! `cargo demo`: checks the prerequisites before anything else is compiled, then becomes `cargo xtask demo`.

use std::os::unix::process::CommandExt;
use std::process::ExitCode;

#[path = "../../src/cargo.rs"]
mod cargo;

fn main() -> ExitCode {
    match xtask_prerequisites::ensure_web_tools() {
        Ok(()) => {
            eprintln!("Building the dashboard, then the cluster service. The first time this takes some minutes.");
            let error = cargo::cargo().args(["xtask", "demo"]).args(std::env::args_os().skip(1)).exec();
            eprintln!("error: cannot start cargo: {error}");
        }
        Err(missing) => eprintln!("error: {missing}\nThen run `cargo demo` again."),
    }
    ExitCode::FAILURE
}
