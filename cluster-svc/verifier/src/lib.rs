//! The verifier, `cluster dll test`: does a resource library follow the rules of the Resource API?
//!
//! Each case runs in monitors of its own (`monitor_harness`), so a crash or hang fails only that
//! case. The instrumentation in those monitors (`instrumentation`) sees what the library does, and
//! makes things go wrong for it. Slow calls, forbidden calls and warnings of the monitor are
//! collected across all cases and reported as cases of their own.
//! `docs/guides/resource-types/verifier.md` describes it for its users. Rules: reference 01.3 to
//! 01.9, 04, 05.

mod application;
mod arbitration;
mod author_inputs;
mod case_client;
mod clock;
mod control_cases;
mod error_path_cases;
mod evidence;
mod findings;
mod fixture;
mod folders;
mod footprint;
mod input_cases;
mod instrumentation;
mod ledger_cases;
mod lifecycle_cases;
mod monitor_harness;
mod monitor_process;
mod options;
mod property_cases;
mod quorum_cases;
mod registry;
mod report;
mod runner;
mod sanitizers;
mod schedule_cases;
mod subject;
mod test_cluster;

use std::io::IsTerminal;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use wolfden_instrumentation::rules::Rule;
use wolfden_sim::scenario::Verdict;

use self::fixture::CaseFixture;
use self::report::{CaseReport, Report};
use self::runner::{Conclusion, Runner};
use self::subject::Subject;

pub use self::arbitration::{real_time_algorithm, typed_assignment};
pub use self::monitor_harness::Harness;
pub use self::monitor_process::Hosting;
pub use self::options::LibraryTest;
pub use self::sanitizers::runtime as sanitizer_runtime;

/// Moves a terminal's cursor to the start of its line, and erases the line.
const CLEAR_LINE: &str = "\r\x1b[K";

/// Prints text for the user.
pub type Printer<'a> = &'a mut dyn FnMut(&str) -> Result<()>;

/// One of the options is invalid.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct InvalidOption(String);

/// Why a case could not test its rule. The case neither passes nor fails.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Skipped(&'static str);

/// The result of a case: a description of what was observed, or an error that is either the failure
/// or [`Skipped`].
type CaseResult = Result<String>;

/// A conformance test case.
struct Case {
    name: &'static str,
    /// The rule that it checks, with its section in the reference.
    rule: &'static str,
    run: fn(&mut CaseFixture) -> CaseResult,
}

/// Cases of one subject.
struct Suite {
    cases: &'static [Case],
    /// The rule under which a failure is reported, unless the verifier has found the cause.
    rule: Rule,
    needs_online: bool,
    needs_verifier: bool,
}

static SUITES: [Suite; 11] = {
    const fn suite(
        cases: &'static [Case],
        rule: Rule,
        needs_online: bool,
        needs_verifier: bool,
    ) -> Suite {
        Suite { cases, rule, needs_online, needs_verifier }
    }
    [
        suite(lifecycle_cases::ALL, Rule::Lifecycle, true, false),
        suite(control_cases::ALL, Rule::Control, false, false),
        suite(control_cases::WHILE_ONLINE, Rule::Control, true, false),
        suite(input_cases::ALL, Rule::Control, false, false),
        suite(property_cases::STORED, Rule::Property, false, false),
        suite(quorum_cases::ALL, Rule::Quorum, true, false),
        suite(ledger_cases::ALL, Rule::Lifecycle, true, true),
        suite(property_cases::USED, Rule::Property, true, true),
        suite(application::ALL, Rule::Lifecycle, true, true),
        suite(error_path_cases::ALL, Rule::ErrorPath, true, true),
        suite(schedule_cases::ALL, Rule::Race, true, true),
    ]
};

/// The reason to skip a case whose resources would all have the same settings.
const NEEDS_PLACEHOLDER: Skipped = Skipped(
    "the resources must differ: put {} or {port} into a --property, or [[free port N]] into the file",
);

fn all_cases() -> impl Iterator<Item = (&'static Suite, &'static Case)> {
    SUITES.iter().flat_map(|suite| suite.cases.iter().map(move |case| (suite, case)))
}

/// Runs the cases and returns the exit code. The report goes to `out` at the end. `progress`, which
/// must be standard error, shows the current case if it is a terminal. Otherwise, and with `is_json`,
/// it gets a line for each case.
///
/// # Errors
/// When an argument is invalid or a file cannot be written.
pub fn run(
    options: &LibraryTest,
    is_json: bool,
    out: Printer<'_>,
    progress: Printer<'_>,
) -> Result<u8> {
    let subject = Subject::new(options)?;
    let dll_name = &subject.library.dll_name;
    let selected: Vec<_> =
        all_cases().filter(|(_, case)| is_selected(options, case.name)).collect();
    if let Some(text) = options.only.as_deref()
        && !all_cases().any(|(_, case)| case.name.contains(text))
    {
        let names: Vec<&str> = all_cases().map(|(_, case)| case.name).collect();
        return Err(usage_error(format!(
            "--only matches no case; the cases are: {}",
            names.join(", ")
        )));
    }

    let mut runner = match Runner::new(&subject, options) {
        Ok(runner) => runner,
        Err(error) => {
            out(&format!("{dll_name} cannot be tested: {}\n", error_text(&error)))?;
            return Ok(Verdict::Unreadable.exit_code());
        }
    };

    let has_status_line = !is_json && std::io::stderr().is_terminal();
    let mut cases = Vec::new();
    for (index, (suite, case)) in selected.iter().enumerate() {
        let status = format!("{} of {}: {}", index + 1, selected.len(), case.name);
        if has_status_line {
            progress(&format!("{CLEAR_LINE}{status}"))?;
        } else {
            progress(&format!("{status}\n"))?;
        }
        cases.push(runner.run(suite, case));
    }
    if has_status_line {
        progress(CLEAR_LINE)?;
    }
    cases.extend(runner.cases_across_all());

    let number_hint = author_inputs::hint_at_untyped_number(&runner.properties);
    let Conclusion {
        findings,
        not_checked,
        unrepeated,
        file_warnings,
        question,
        is_testable,
        has_left_out_cases,
    } = runner.finish();
    if options.strict && has_left_out_cases {
        cases.push(CaseReport::refused_by_strict());
    }
    let report = Report {
        file: dll_name.to_owned(),
        resource_type: subject.library.name.clone(),
        cases,
        findings,
        not_checked,
        unrepeated,
        file_warnings,
        question,
    };
    let text = if is_json {
        format!("{}\n", report.to_json())
    } else {
        let path_hint = author_inputs::hint_at_relative_path(&options.properties);
        let hint = if report.has_failed() {
            path_hint.or(number_hint)
        } else if !is_testable {
            path_hint
        } else {
            None
        };
        format!("{}{}{}\n", report.to_text(), hint.unwrap_or_default(), report.summary())
    };
    out(&text)?;

    if let Some(path) = &options.junit {
        let xml = report.to_junit().and_then(|xml| std::fs::write(path, xml));
        xml.with_context(|| path.display().to_string())?;
    }

    let verdict = if !is_testable {
        Verdict::Unreadable
    } else if report.has_failed() {
        Verdict::Failed
    } else if report.is_incomplete() {
        Verdict::Unjudged
    } else {
        Verdict::Passed
    };
    Ok(verdict.exit_code())
}

/// Resolves the library's path. If no such file exists, the argument is tried as the DLL name of a
/// registered type.
pub fn resolve_library_path(path: &Path) -> std::io::Result<PathBuf> {
    std::fs::canonicalize(path).or_else(|error| {
        let library_file = path.to_str().and_then(resmon::library_file);
        library_file.map_or(Err(error), std::fs::canonicalize)
    })
}

/// The error and its causes, separated by colons. Unlike `{:#}`, it does not repeat a cause that an
/// outer message quotes.
pub fn error_text(error: &anyhow::Error) -> String {
    let causes = error.chain().skip(1).map(ToString::to_string);
    causes.fold(error.to_string(), |text, cause| {
        if text.contains(&cause) { text } else { format!("{text}: {cause}") }
    })
}

fn usage_error(message: impl Into<String>) -> anyhow::Error {
    InvalidOption(message.into()).into()
}

fn is_selected(options: &LibraryTest, name: &str) -> bool {
    // The first case always runs: the others depend on it.
    name == lifecycle_cases::FIRST
        || options.only.as_deref().is_none_or(|text| {
            let is_exact_name = all_cases().any(|(_, case)| case.name == text);
            if is_exact_name { name == text } else { name.contains(text) }
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn case_names_are_unique() {
        let mut names: Vec<_> = all_cases().map(|(_, case)| case.name).collect();
        assert_eq!(names[0], lifecycle_cases::FIRST);
        names.sort_unstable();
        let count = names.len();
        names.dedup();
        assert_eq!(names.len(), count);
    }
}
