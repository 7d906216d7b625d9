//! `wolfden-test`: runs scenarios with the resource types of a library, in a cluster in virtual
//! time.
#![forbid(unsafe_code)]

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use clap::Parser;
use wolfden_testing::scenario::{self, Library, Verdict};

/// Run scenarios against a library's resource types in a simulated cluster.
#[derive(Parser)]
#[command(name = "wolfden-test", version, after_help = EXIT_CODES)]
struct Options {
    /// The resource library
    #[arg(long, value_name = "FILE")]
    library: PathBuf,
    /// A resource type in the library; may be repeated
    #[arg(long = "type", value_name = "TYPE", required = true)]
    types: Vec<String>,
    /// How much real time an entry point may take before the cluster continues without it
    #[arg(long = "real-time-limit", value_name = "MS", default_value_t = 5_000)]
    real_time_limit_ms: u64,
    /// Log this forbidden call instead of failing the scenario; may be repeated
    #[arg(long = "allow-call", value_name = "FUNCTION")]
    allowed_calls: Vec<String>,
    /// Run each scenario this many times, following each run with a storm of random faults. Seeds
    /// start at 1
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..))]
    storms: Option<u64>,
    /// Follow each scenario with the storm generated from this seed
    #[arg(long, value_name = "NUMBER", conflicts_with = "storms")]
    seed: Option<u64>,
    /// Also print the logs of passing scenarios
    #[arg(long = "log")]
    print_log: bool,
    /// The scenario files
    #[arg(value_name = "SCENARIO", required = true)]
    scenarios: Vec<PathBuf>,
}

const EXIT_CODES: &str = "Exit codes: 0 if every scenario passed, 1 if any failed, 2 if the \
    command line or a file is invalid.";

fn main() -> ExitCode {
    let options = Options::parse();
    let libraries: Vec<Library> =
        match options.types.iter().map(|name| Library::load(name, &options.library)).collect() {
            Ok(libraries) => libraries,
            Err(error) => return file_error(&error),
        };

    let mut code = ExitCode::SUCCESS;
    for file in &options.scenarios {
        let text = match std::fs::read_to_string(file) {
            Ok(text) => text,
            Err(error) => return file_error(&format!("{}: {error}", file.display())),
        };

        let run = |storm_seed| run_file(&options, &libraries, file, &text, storm_seed);
        let has_passed = match (options.seed, options.storms) {
            (None, Some(count)) => (1..=count).all(|seed| run(Some(seed))),
            (seed, _) => run(seed),
        };
        if !has_passed {
            code = ExitCode::FAILURE;
        }
    }
    code
}

/// Runs a scenario, and prints the outcome. Returns whether it has passed.
fn run_file(
    options: &Options,
    libraries: &[Library],
    file: &Path,
    text: &str,
    storm_seed: Option<u64>,
) -> bool {
    let started_at = Instant::now();
    let real_time_limit = Duration::from_millis(options.real_time_limit_ms);
    let allowed_calls = options.allowed_calls.clone();
    let report = scenario::run_with(
        text,
        libraries,
        &scenario::Options { real_time_limit, allowed_calls, storm_seed },
    );

    let name = format!(
        "{}{}",
        file.display(),
        storm_seed.map(|seed| format!(" --seed {seed}")).unwrap_or_default()
    );
    let has_passed = report.verdict == Verdict::Passed;
    if has_passed {
        println!("ok      {name} ({} ms)", started_at.elapsed().as_millis());
    } else {
        for failure in &report.failures {
            println!("FAILED  {name}, {failure}");
        }
        println!("{}\nWhat happened:", report.diff.unwrap_or_default());
    }

    if options.print_log || !has_passed {
        for line in &report.log {
            println!("{line}");
        }
    }
    has_passed
}

fn file_error(error: &impl Display) -> ExitCode {
    eprintln!("wolfden-test: {error}");
    ExitCode::from(2)
}
