//! Scenarios on a terminal, and as JSON.

use std::fmt::Write as _;

use serde_json::{Value, json};
use wolfden_sim::scenario::script::{Condition, StepKind};
use wolfden_sim::scenario::{Failure, Verdict, golden, parse, syntax_lines};

use super::{RunnerKind, ScenarioRun, verdict_name};

/// Width of the verdict on a terminal.
const VERDICT_COLUMNS: usize = 10;

/// Formats a result for a terminal: the verdict on one line, then the failures and the log diff, or
/// the invariants that were broken as expected.
#[must_use]
pub fn text(run: &ScenarioRun) -> String {
    let report = &run.report;
    let label = match report.verdict {
        Verdict::Passed => "passed",
        Verdict::Unjudged => "NOT JUDGED",
        Verdict::Failed => "FAILED",
        Verdict::Unreadable => "UNREADABLE",
    };
    let (_, expected_log) = golden::split(&run.text);
    let passed_without_log = report.verdict == Verdict::Passed && expected_log.is_none();
    let suffix = match run.runner {
        RunnerKind::Real if report.verdict != Verdict::Unreadable => " (with real processes)",
        RunnerKind::Simulated | RunnerKind::Libraries if run.updated => {
            " (its expected log was written)"
        }
        RunnerKind::Simulated if !report.simulated_programs.is_empty() => {
            " (programs only simulated)"
        }
        RunnerKind::Libraries if !report.simulated_programs.is_empty() => {
            " (with real libraries; programs only simulated)"
        }
        RunnerKind::Simulated if passed_without_log && golden::names_a_source(&run.text) => {
            " (not updated, because it cites a source)"
        }
        RunnerKind::Simulated if passed_without_log => {
            " (it has no expected log; --update writes one)"
        }
        RunnerKind::Libraries if report.verdict != Verdict::Unreadable => " (with real libraries)",
        RunnerKind::Simulated | RunnerKind::Libraries | RunnerKind::Real => "",
    };

    let mut text = format!("{label:<VERDICT_COLUMNS$} {}{suffix}\n", run.file);
    text.push_str(&failures(&report.failures));
    let diff = report.diff.iter().flat_map(|diff| diff.lines());
    for line in report.gaps.iter().map(String::as_str).chain(diff) {
        let _ = writeln!(text, "    {line}");
    }
    for line in remarks(run) {
        let _ = writeln!(text, "    {line}");
    }
    text
}

/// The lines that qualify a verdict.
pub(super) fn remarks(run: &ScenarioRun) -> Vec<String> {
    let report = &run.report;
    let (script_text, _) = golden::split(&run.text);
    let has_passed = report.verdict == Verdict::Passed;
    let is_simulated = run.runner == RunnerKind::Simulated;
    let is_setup = |line: &str| {
        line.split_whitespace().next().is_some_and(|verb| verb.eq_ignore_ascii_case("setup"))
    };

    let mut lines = Vec::new();
    if has_passed && is_simulated && script_text.lines().any(is_setup) {
        let text =
            "the file's resources are only simulated; `cluster scenario run --real` runs them";
        lines.push(text.to_owned());
    } else {
        lines.extend(report.describe_simulated_programs());
    }
    if has_passed && let Ok(script) = parse(script_text) {
        for built_in in script.built_in_types() {
            let name = built_in.name;
            if built_in.why_simulated.is_some() {
                lines.push(format!("{name} is only simulated"));
            } else if is_simulated {
                lines.push(format!(
                    "{name} is only simulated; `cluster scenario run --real` runs it"
                ));
            }
        }
        for step in script.steps {
            if let StepKind::Expect(Condition::Broken { invariant }) = step.kind {
                lines.push(format!(
                    "it breaks the invariant {invariant}, as line {} expects",
                    step.line
                ));
            }
        }
    }
    lines.extend(report.notes.iter().cloned());
    lines
}

/// Formats failures, one per line.
#[must_use]
pub fn failures(failures: &[Failure]) -> String {
    failures.iter().fold(String::new(), |mut text, failure| {
        let _ = writeln!(text, "    {failure}");
        text
    })
}

/// A sentence counting each verdict.
#[must_use]
pub fn summary(verdicts: &[Verdict]) -> String {
    let count = |verdict| verdicts.iter().filter(|v| **v == verdict).count();
    let mut text = format!("{} passed, {} failed", count(Verdict::Passed), count(Verdict::Failed));
    for (verdict, name) in [(Verdict::Unjudged, "not judged"), (Verdict::Unreadable, "unreadable")]
    {
        if count(verdict) > 0 {
            let _ = write!(text, ", {} {name}", count(verdict));
        }
    }
    text + "\n"
}

/// One object on one line: file, stage, verdict, updated, description, failures, notes,
/// difference, log.
#[must_use]
pub fn json(run: &ScenarioRun) -> String {
    let report = &run.report;
    let failures: Vec<Value> = report
        .failures
        .iter()
        .map(|f| json!({ "Line": f.line, "Column": f.column, "Text": f.text }))
        .collect();
    let description =
        parse(golden::split(&run.text).0).map(|script| script.description).unwrap_or_default();

    let object = json!({
        "File": run.file,
        "Stage": run.runner.as_str(),
        "Verdict": verdict_name(report.verdict),
        "Updated": run.updated,
        "Description": description,
        "Failures": failures,
        "Gaps": report.gaps,
        "SimulatedPrograms": report.simulated_programs,
        "Notes": report.notes,
        "Difference": report.diff,
        "Log": report.log,
    });
    format!("{object}\n")
}

/// The syntax of every line, one per row, for the help and the guide.
#[must_use]
pub fn syntax_list() -> String {
    syntax_lines().fold(String::new(), |text, syntax| text + syntax + "\n")
}
