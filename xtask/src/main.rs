//! The project's task runner: everything that takes more than one cargo command.

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Command;

use anyhow::Result;
use clap::Parser;

use crate::workspace::{cargo, run, target_dir};

mod book;
mod ci;
mod codegen;
mod dist;
mod fuzz;
mod install;
mod target;
mod web;
mod windows;
mod workspace;

/// Tasks for working on Wolfden.
#[derive(Parser)]
#[command(bin_name = "cargo xtask")]
enum Task {
    /// Build the dashboard and its simulator into web-ui/dist, which the next cargo build embeds
    Web,
    /// Build resmon.exe, clusapi.dll and resutils.dll into target/debug/windows
    Windows {
        /// Build into target/release/windows, for a release build of the service
        #[arg(long)]
        release: bool,
    },
    /// Generate Rust tables and C headers from docs/reference/data
    Codegen {
        /// Fail if a generated file is out of date, without writing any files
        #[arg(long)]
        check: bool,
    },
    /// Build the site into target/site: front page, playground and book
    Book(book::Options),
    /// Run the lints and tests that a change must pass
    Ci(ci::Options),
    /// Run one test and log its CPU time. `ci` sets this as Cargo's runner
    #[command(hide = true)]
    MeasureTest {
        program: OsString,
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<OsString>,
    },
    /// Fuzz the parsers with cargo-fuzz
    Fuzz(fuzz::Options),
    /// Benchmark a release build against comparable programs
    #[command(disable_help_flag = true)]
    Bench {
        /// Arguments for the benchmark; see `cargo xtask bench --help`
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<OsString>,
    },
    /// Install programs, headers, libraries, PowerShell modules, guides, manual pages and
    /// completions
    Install {
        /// The prefix, such as /usr/local
        #[arg(long, value_name = "DIR")]
        root: PathBuf,
        /// Use prebuilt binaries from this folder, such as target/debug
        #[arg(long, value_name = "DIR")]
        built: Option<PathBuf>,
    },
    /// Build the release tarball and .deb package
    Dist(dist::Options),
}

fn main() {
    if let Err(error) = Task::parse().run() {
        // Print the error here: returning it from `main` would append a backtrace, even when only a
        // tool is missing.
        eprintln!("error: {error:#}");
        std::process::exit(1);
    }
}

impl Task {
    fn run(self) -> Result<()> {
        let files = match self {
            Task::Web => return web::build(),
            Task::Book(options) => vec![book::build(&options)?],
            Task::Ci(options) => ci::run_steps(&options),
            Task::MeasureTest { program, arguments } => {
                std::process::exit(ci::cpu_time::measure(&program, &arguments)?)
            }
            Task::Fuzz(options) => return fuzz::run_targets(&options),
            Task::Bench { arguments } => return bench(&arguments),
            Task::Codegen { check: true } => return codegen::check(),
            Task::Codegen { check: false } => codegen::write()?,
            Task::Windows { release } => windows::build(release)?,
            Task::Install { root, built } => {
                install::install(&root, built.as_deref(), &target::Target::new(None)?)?
            }
            Task::Dist(options) => dist::make(&options)?,
        };

        for file in files {
            println!("{}", file.display());
        }
        Ok(())
    }
}

/// Makes a debug build of `cluster` with its dashboard embedded, and returns the executable.
fn build_cluster() -> Result<PathBuf> {
    web::build()?;
    install::build_for_host().map(|folder| folder.join("cluster"))
}

fn bench(arguments: &[OsString]) -> Result<()> {
    web::build()?;
    if let Err(error) = windows::build(true) {
        eprintln!("warning: nothing can be measured under Wine: {error:#}");
    }

    // The same programs as in a package. Built together with the example, they would get the
    // features of dev-dependencies.
    let packages = install::PACKAGES.join(" -p ");
    run(&mut cargo(&format!(
        "build --release --locked -p {packages} -p arbitration-algorithms -p wolfden-tests \
         --lib --bin cluster --bin bench"
    )))?;
    run(&mut cargo("build --release --locked -p wolfden-sim --example large_cluster"))?;

    let built = target_dir().join("release");
    run(Command::new(built.join("bench")).args(arguments).env("WOLFDEN_BUILT", &built))
}
