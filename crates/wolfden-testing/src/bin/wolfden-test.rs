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
    command line or a file is invalid, 125 if none failed but one could not be judged.";

fn main() -> ExitCode {
    let options = Options::parse();

    let mut worst = Verdict::Passed;
    for file in &options.scenarios {
        let text = match wolfden_text::read(file, wolfden_sim::scenario::MAX_SCENARIO_BYTES) {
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
            let lines =
                [Vec::from_iter(report.describe_simulated_programs()), report.notes].concat();
            notes.retain(|note| !lines.contains(note));
            notes.extend(lines);
            // A scenario with a mistake in it counts as failed.
            worst = worst.max(report.verdict.min(Verdict::Failed));
            if report.verdict >= Verdict::Failed {
                break;
            }
        }
        for note in notes {
            println!("        {note}");
        }
    }
    ExitCode::from(worst.exit_code())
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
    let has_failed = report.verdict >= Verdict::Failed;
    if report.verdict == Verdict::Passed {
        let simulated =
            if report.simulated_programs.is_empty() { "" } else { "; programs only simulated" };
        println!("ok      {name} ({} ms{simulated})", started_at.elapsed().as_millis());
    } else if !has_failed {
        for gap in &report.gaps {
            println!("NOT JUDGED  {name}: {gap}");
        }
    } else {
        for failure in &report.failures {
            println!("FAILED  {name}, {failure}");
        }
        println!("{}\nWhat happened:", report.diff.as_deref().unwrap_or_default());
    }

    if options.print_log || has_failed {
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
