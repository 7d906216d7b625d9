//! `wolfden-test`: runs scenarios with the resource types of a library, in a cluster in virtual
//! time.
#![forbid(unsafe_code)]

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Instant;

use clap::Parser;
use wolfden_testing::command_line::{LibraryOptions, LibraryScenario, setup_warnings};
use wolfden_testing::scenario::{Report, Verdict};

/// Run scenarios against a library's resource types in a simulated cluster.
#[derive(Parser)]
#[command(name = "wolfden-test", version, after_help = EXIT_CODES)]
struct Options {
    #[command(flatten)]
    libraries: LibraryOptions,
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

    let mut code = ExitCode::SUCCESS;
    for file in &options.scenarios {
        let text = match std::fs::read_to_string(file) {
            Ok(text) => text,
            Err(error) => return file_error(&format!("{}: {error}", file.display())),
        };

        let scenario = match options.libraries.prepare(file, &text) {
            Ok(scenario) => scenario,
            Err(error) => return file_error(&error),
        };

        // Each storm would repeat the notes, so they are printed once, after the last one.
        let mut notes = setup_warnings(file, &text);
        for seed in options.libraries.storm_seeds() {
            let report = run_file(&options, &scenario, file, &text, seed);
            notes.retain(|note| !report.notes.contains(note));
            notes.extend(report.notes);
            if report.verdict != Verdict::Passed {
                code = ExitCode::FAILURE;
                break;
            }
        }
        for note in notes {
            println!("        {note}");
        }
    }
    code
}

/// Runs a scenario, and prints the outcome.
fn run_file(
    options: &Options,
    scenario: &LibraryScenario,
    file: &Path,
    text: &str,
    storm_seed: Option<u64>,
) -> Report {
    let started_at = Instant::now();
    let report = scenario.run(text, storm_seed, false);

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
        println!("{}\nWhat happened:", report.diff.as_deref().unwrap_or_default());
    }

    if options.print_log || !has_passed {
        for line in &report.log {
            println!("{line}");
        }
    }
    report
}

fn file_error(error: &impl Display) -> ExitCode {
    eprintln!("wolfden-test: {error}");
    ExitCode::from(2)
}
