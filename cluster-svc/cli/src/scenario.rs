//! `cluster scenario`: runs scenarios in the simulator, or in a lab of real processes that is
//! started for them. No cluster is needed.
//!
//! Files are read and written here; the simulator interprets them and formats the results
//! ([`wolfden_sim::scenario`], [`wolfden_analysis::report`]).
//!
//! A scenario file contains a script, optionally followed by the log that the script is expected to
//! produce (the golden log).

mod real_processes;

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Result;
use wolfden_analysis::report::{RunnerKind, ScenarioRun, html, junit, scenarios};
use wolfden_server::rest::page_text;
use wolfden_sim::scenario::{self, Failure, Loaders, MAX_SCENARIO_BYTES, Report, Verdict, golden};
use wolfden_testing::command_line::{LibraryOptions, setup_warnings, tests_a_program};
use wolfden_testing::scenario::cluster_loader;

use self::real_processes::{RealOptions, run_real, unsupported_steps};
use super::args::{Run, Scenario};
use super::output::write_text;
use crate::arbitration::library;
use crate::error::{PathContext, error_text, refuse_overwriting_with_report, usage_error};

/// The stand-in resource library, which implements the resources of a real scenario.
const STAND_IN_LIBRARY: &str = "stand_in";

/// Runs the verb and returns the exit code.
pub(super) fn run(verb: &Scenario, is_json: bool, out: &mut dyn Write) -> Result<u8> {
    match verb {
        Scenario::Run(options) => run_files(options, is_json, out),
        Scenario::Check { files } => check(files, is_json, out),
        Scenario::Forms if is_json => {
            let forms: Vec<&str> = scenario::syntax_lines().collect();
            write_text(out, &format!("{}\n", serde_json::json!(forms)))?;
            Ok(0)
        }
        Scenario::Forms => {
            write_text(out, &scenarios::syntax_list())?;
            Ok(0)
        }
    }
}

/// Runs the files in order, printing each result, and then writes the requested reports. Returns
/// the exit code of the worst result.
fn run_files(options: &Run, is_json: bool, out: &mut dyn Write) -> Result<u8> {
    refuse_overwriting_with_report(&[&options.junit, &options.html])?;

    let mut results = Vec::new();
    let mut is_interrupted = false;
    for file in &options.files {
        if is_interrupted {
            break;
        }
        let started = Instant::now();
        let (mut result, kept_dir) = if needs_lab(file, options) {
            let run = run_file_real(file, options)?;
            is_interrupted = run.is_interrupted;
            (run.result, run.kept_dir)
        } else {
            (run_file(file, options)?, None)
        };
        result.duration = started.elapsed();
        result.report.notes.extend(describe_unused_options(options, result.runner));
        result.report.notes.splice(0..0, setup_warnings(file, &result.text));

        let text = if is_json { scenarios::json(&result) } else { scenarios::text(&result) };
        write_text(out, &text)?;
        if options.log && !is_json {
            write_text(
                out,
                &result.report.log.iter().fold(String::new(), |text, line| text + line + "\n"),
            )?;
        }
        if let Some(kept_dir) = kept_dir {
            eprintln!("kept: {}", kept_dir.display());
        }
        results.push(result);
    }

    let verdicts: Vec<Verdict> = results.iter().map(|p| p.report.verdict).collect();
    if !is_json && results.len() > 1 {
        write_text(out, &scenarios::summary(&verdicts))?;
    }
    if let Some(file) = &options.junit {
        let xml = junit::xml(&results).with_path(file)?;
        write_file(file, &xml)?;
    }
    if let Some(file) = &options.html {
        write_file(file, &html::scenarios_page(&results, report_assets().as_ref()))?;
    }
    Ok(if is_interrupted { Verdict::Unreadable.exit_code() } else { worst_exit_code(&verdicts) })
}

/// Where a scenario runs depends on its file, so the command line cannot refuse these.
fn describe_unused_options(options: &Run, runner: RunnerKind) -> Option<String> {
    let LibraryOptions { real_time_limit_ms, allowed_calls, .. } = &options.libraries;
    let (is_unused, text) = if runner == RunnerKind::Real {
        let is_given = real_time_limit_ms.is_some() || !allowed_calls.is_empty();
        (is_given, "--real-time-limit and --allow-call have no effect in a lab")
    } else {
        (
            options.keep || options.slack.is_some(),
            "--keep and --slack have no effect without a lab; add --real",
        )
    };
    is_unused.then(|| format!("warning: {text}"))
}

/// A test of a program must run the program, unless an option asks for virtual time.
fn needs_lab(file: &Path, options: &Run) -> bool {
    let is_virtual =
        options.simulate || options.update || options.libraries.storm_seeds() != [None];
    options.real
        || (!is_virtual && read_scenario(file).is_ok_and(|text| tests_a_program(file, &text)))
}

/// The dashboard's timeline script and style sheet, if they are embedded in this executable.
pub(super) fn report_assets() -> Option<html::ChartAssets> {
    Some(html::ChartAssets { script: page_text("report.js")?, style: page_text("report.css")? })
}

/// The outcome of running a file with real processes.
struct RealFileRun {
    result: ScenarioRun,
    /// The lab's folder, if it was kept.
    kept_dir: Option<PathBuf>,
    /// Whether a signal interrupted the run.
    is_interrupted: bool,
}

/// Runs one file with real processes. A file that cannot be read, parsed or run gets an unreadable
/// report instead of an error.
fn run_file_real(file: &Path, options: &Run) -> Result<RealFileRun> {
    let make_result = |text: String, report| RealFileRun {
        result: ScenarioRun {
            file: file.display().to_string(),
            text,
            report,
            updated: false,
            runner: RunnerKind::Real,
            duration: Duration::ZERO,
        },
        kept_dir: None,
        is_interrupted: false,
    };

    let text = match read_scenario(file) {
        Ok(text) => text,
        Err(failure) => return Ok(make_result(String::new(), Report::unreadable(vec![failure]))),
    };

    let parsed = scenario::parse_file_with(&text, Some(&cluster_loader(file)));
    if parsed.as_ref().is_ok_and(scenario::script::Script::is_by_hand) {
        // A script that calls Arbitrate and Release directly needs monitors, but no lab.
        let (script_text, _) = golden::split(&text);
        let loaders =
            Loaders { witness: Some(library::loader(file, library::load_real)), cluster: None };
        let report = scenario::run_with_loaders(script_text, &loaders);
        return Ok(make_result(text, report));
    }

    let script = parsed.and_then(|script| match unsupported_steps::find(&script) {
        refusals if refusals.is_empty() => Ok(script),
        refusals => Err(refusals),
    });
    let mut script = match script {
        Ok(script) => script,
        Err(failures) => return Ok(make_result(text, Report::unreadable(failures))),
    };

    if let Some(path) = script.custom_witness_mut().and_then(|witness| witness.library.as_mut()) {
        *path = library::locate(file.parent().unwrap_or(file), path);
    }
    let library = wolfden_lab::find_built_library(STAND_IN_LIBRARY).ok_or_else(|| {
        usage_error(format!(
            "the library {STAND_IN_LIBRARY} was not found next to this executable; build it with \
             `cargo build -p stand-in`"
        ))
    })?;

    let slack = Duration::from_secs(options.slack.unwrap_or(0).into());
    let LibraryOptions { library: user_library, types, .. } = &options.libraries;
    let user_library = match user_library {
        Some(path) => Some(fs::canonicalize(path).with_path(path)?),
        None => None,
    };
    let options = RealOptions {
        folder: std::env::temp_dir(),
        library,
        keep: options.keep,
        slack,
        user_library,
        user_types: types.clone(),
    };
    match run_real(&script, &options) {
        Ok(outcome) => Ok(RealFileRun {
            kept_dir: outcome.kept_dir,
            is_interrupted: outcome.is_interrupted,
            ..make_result(text, outcome.report)
        }),
        Err(error) => {
            Ok(make_result(text, Report::unreadable(vec![Failure::at(1, error_text(&error))])))
        }
    }
}

/// Runs one file in the simulator. With `--update`, a script that passes gets its expected log
/// rewritten, unless the file cites a source (`# source:`) or would become too large.
fn run_file(file: &Path, options: &Run) -> Result<ScenarioRun> {
    let name = file.display().to_string();
    let prepared = read_scenario(file).and_then(|text| {
        let hosted = options.libraries.prepare(file, &text);
        Ok((text, hosted.map_err(|error| Failure::at(1, error.to_string()))?))
    });
    let (text, hosted) = match prepared {
        Ok(prepared) => prepared,
        Err(failure) => {
            let report = Report::unreadable(vec![failure]);
            return Ok(ScenarioRun {
                file: name,
                text: String::new(),
                report,
                updated: false,
                runner: RunnerKind::Simulated,
                duration: Duration::ZERO,
            });
        }
    };

    let seeds = options.libraries.storm_seeds();
    let is_simulated = !hosted.needs_libraries && seeds == [None];
    let runner = if is_simulated { RunnerKind::Simulated } else { RunnerKind::Libraries };
    let loaders = crate::loader::loaders(file);
    let run = |text: &str| match (is_simulated, options.html.is_some()) {
        (true, true) => scenario::run_with_history(text, &loaders),
        (true, false) => scenario::run_with_loaders(text, &loaders),
        (false, records_history) => {
            // The result is that of the first storm that fails, or else of the last one.
            let mut report = hosted.run(text, seeds[0], records_history);
            for seed in &seeds[1..] {
                if report.verdict < Verdict::Failed {
                    let next = hosted.run(text, *seed, records_history);
                    report = if next.verdict < report.verdict { report } else { next };
                }
            }
            report
        }
    };
    if options.update && !golden::names_a_source(&text) {
        // Run without the expected log, so that only the script's expectations can fail; if they
        // do, the old log is kept.
        let (script_text, _) = golden::split(&text);
        let report = run(script_text);
        let rewritten = golden::with_log(&text, &report.log);
        if report.verdict < Verdict::Failed && rewritten.len() <= MAX_SCENARIO_BYTES {
            let updated = rewritten != text;
            if updated {
                replace_file(file, &rewritten)?;
            }
            return Ok(ScenarioRun {
                file: name,
                text: rewritten,
                report,
                updated,
                runner,
                duration: Duration::ZERO,
            });
        }
    }

    let report = run(&text);
    Ok(ScenarioRun { file: name, text, report, updated: false, runner, duration: Duration::ZERO })
}

/// Parses the files without running them, prints their errors, and returns the exit code.
fn check(files: &[PathBuf], is_json: bool, out: &mut dyn Write) -> Result<u8> {
    let mut verdicts = Vec::new();
    for file in files {
        let parsed = read_scenario(file).map_err(|failure| vec![failure]);
        let parsed = parsed.and_then(|text| {
            for warning in setup_warnings(file, &text) {
                eprintln!("{warning}");
            }
            scenario::parse_with(golden::split(&text).0, Some(&cluster_loader(file)))
        });
        let name = file.display().to_string();
        let (label, failures, step_count) = match parsed {
            Ok(script) => ("readable", Vec::new(), script.steps.len()),
            Err(failures) => ("UNREADABLE", failures, 0),
        };
        verdicts.push(if failures.is_empty() { Verdict::Passed } else { Verdict::Unreadable });

        if is_json {
            let failures: Vec<_> = failures
                .iter()
                .map(|f| serde_json::json!({ "Line": f.line, "Column": f.column, "Text": f.text }))
                .collect();
            let verdict = label.to_lowercase();
            let object = serde_json::json!({
                "File": name,
                "Verdict": verdict,
                "Steps": step_count,
                "Failures": failures
            });
            write_text(out, &format!("{object}\n"))?;
        } else {
            write_text(out, &format!("{label:<10} {name}\n{}", scenarios::failures(&failures)))?;
        }
    }
    Ok(worst_exit_code(&verdicts))
}

fn worst_exit_code(verdicts: &[Verdict]) -> u8 {
    verdicts.iter().max().map_or(0, |verdict| verdict.exit_code())
}

fn read_scenario(file: &Path) -> Result<String, Failure> {
    let failure = |text: String| Failure::at(1, text);
    if file.is_dir() {
        let example = file.join("*.scenario");
        return Err(failure(format!(
            "this is a folder; specify files, such as {}",
            example.display()
        )));
    }

    let bytes = wolfden_text::read_bytes(file, |_| MAX_SCENARIO_BYTES)
        .map_err(|error| failure(format!("cannot be read: {error}")))?;
    wolfden_text::decode(&bytes).map_err(|damage| Failure::at(damage.line, damage.kind.to_string()))
}

/// Replaces a user's file atomically, keeping its permissions.
fn replace_file(file: &Path, text: &str) -> Result<()> {
    // Replace the target of a symlink, not the link.
    let file = &fs::canonicalize(file).with_path(file)?;
    let mut name = file.file_name().unwrap_or_default().to_owned();
    name.push(format!(".{}.new", std::process::id()));
    let temp_file = file.with_file_name(name);

    let written = fs::write(&temp_file, text)
        .and_then(|()| fs::set_permissions(&temp_file, fs::metadata(file)?.permissions()))
        .and_then(|()| fs::rename(&temp_file, file));
    if written.is_err() {
        // Remove the temporary file, if it was created.
        let _ = fs::remove_file(&temp_file);
    }
    written.with_path(file)
}

fn write_file(file: &Path, text: &str) -> Result<()> {
    fs::write(file, text).with_path(file)
}
