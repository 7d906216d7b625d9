//! Project-specific cargo commands.
//!
//! `cargo demo` builds as little as a demo needs, and starts it.
//!
//! `cargo xtask windows` builds the part of Wolfden that is a Windows program, from the same sources as the rest: the
//! Resource Monitor that hosts Windows resource DLLs under Wine, and the libraries of the cluster API that such DLLs
//! and administration programs import. The result goes in `windows` beside the executable `cluster`, where the service
//! looks.
//!
//! `cargo xtask tables` makes code and headers from the tables of the reference.
//!
//! `cargo xtask bench` benchmarks Wolfden against comparable programs.
//!
//! `cargo xtask install` and `cargo xtask deb` make what people install: programs, headers, libraries, manual pages.
#![forbid(unsafe_code)]

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

mod cargo;
mod demo;
mod install;
mod simulator;
#[cfg(feature = "tables")]
mod tables;
mod windows;

const USAGE: &str =
    "usage: cargo xtask demo [...] | tables | windows [--release] | bench [...] | install --root DIR [--built DIR] | deb FILE [--built DIR]
  demo       build quickly and run `cluster demo` with the other arguments; `cargo demo` for short
  tables     make code and C headers from docs/reference/data
  windows    build resmon.exe, clusapi.dll and resutils.dll for Windows, into target/<profile>/windows
             --release    the release profile, for `cargo run --release`
  bench      measure what `install` builds; --help tells the rest
  install    put programs, headers, libraries, manual pages and completions below DIR, such as /usr/local
             --built DIR  take what was built already, e.g. from target/release, and build nothing
  deb        the same as a Debian package";

fn main() -> ExitCode {
    let arguments: Vec<OsString> = std::env::args_os().skip(1).collect();
    let words: Option<Vec<&str>> = arguments.iter().map(|word| word.to_str()).collect();
    let done = match words.as_deref() {
        Some(["demo", rest @ ..]) => demo::run(root(), rest),
        Some(["simulator-for", demo]) => demo::build_simulator(root(), demo),
        #[cfg(feature = "tables")]
        Some(["tables"]) => tables::write(root()),
        Some(["windows"]) => windows::build(windows::Profile::Dev).map_err(|problem| problem.to_string()),
        Some(["windows", "--release"]) => {
            windows::build(windows::Profile::Release).map_err(|problem| problem.to_string())
        }
        Some(["bench", rest @ ..]) => bench(rest),
        Some(["install", "--root", root_dir]) => install::install(root(), Path::new(root_dir), None),
        Some(["install", "--root", root_dir, "--built", built]) => {
            install::install(root(), Path::new(root_dir), Some(Path::new(built)))
        }
        Some(["deb", file]) => install::deb(root(), Path::new(file), None),
        Some(["deb", file, "--built", built]) => install::deb(root(), Path::new(file), Some(Path::new(built))),
        Some(_) | None => {
            eprintln!("{USAGE}");
            return ExitCode::FAILURE;
        }
    };
    match done {
        Ok(files) => {
            files.iter().for_each(|file| println!("{}", file.display()));
            ExitCode::SUCCESS
        }
        Err(problem) => {
            eprintln!("xtask: {problem}");
            ExitCode::FAILURE
        }
    }
}

/// Builds the program that measures, and runs it. A whole run measures what `cargo xtask install` makes; a quick one what was built for
/// the tests, with the same words, so that nothing is compiled again.
fn bench(words: &[&str]) -> Result<Vec<PathBuf>, String> {
    let (dev, words): (Vec<&str>, Vec<&str>) = words.iter().partition(|word| **word == "--dev");
    let (profile, what) = match () {
        () if !dev.is_empty() => ("debug", "--all-targets"),
        () if words.contains(&"--quick") => ("release", "--release --all-targets"),
        () => ("installed", "--bin cluster --bin bench --example large"),
    };
    let mut build = cargo::cargo();
    build.current_dir(root()).args(["build", "--workspace"]).args(what.split(' '));
    if profile == "installed" {
        build.args(install::profile(&windows::target_directory(root())));
    }
    let is_built = build.status().map_err(|error| format!("cargo: {error}"))?.success();
    let own = std::env::current_exe().map_err(|error| error.to_string())?;
    let program = own.ancestors().nth(2).unwrap_or(Path::new("target")).join(profile).join("bench");
    let run = || std::process::Command::new(&program).args(words).status();
    let has_run = is_built && run().map_err(|error| format!("{}: {error}", program.display()))?.success();
    if has_run { Ok(Vec::new()) } else { Err("see above".to_owned()) }
}

/// The folder of the workspace.
fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap_or(Path::new("."))
}
