//! JUnit XML, for CI services: one suite, with a case for each test.
//!
//! A test that fails is a failure. One that could not be read or judged is an error.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use quick_xml::Writer;
use quick_xml::events::{BytesDecl, BytesText, Event};
use wolfden_sim::scenario::Verdict;

use super::{RunnerKind, ScenarioRun, is_xml_char, scenarios};

/// One test.
#[derive(Clone, Debug, Default)]
pub struct Case {
    pub name: String,
    pub class: &'static str,
    pub file: String,
    pub line: Option<String>,
    pub duration: Duration,
    pub outcome: Outcome,
    /// One line about an outcome other than a pass.
    pub message: String,
    pub details: String,
    /// What qualifies the outcome, and the log.
    pub output: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Outcome {
    #[default]
    Passed,
    Failure,
    Error,
    Skipped,
}

/// The report of `cluster scenario run`. Writing to memory cannot actually return `Err`.
///
/// # Errors
/// The XML writer's error.
pub fn xml(runs: &[ScenarioRun]) -> io::Result<String> {
    document("cluster scenario run", "scenarios", runs.iter().map(scenario_case).collect())
}

/// The report of `command`, which has run one suite.
///
/// # Errors
/// The XML writer's error.
pub fn document(command: &str, suite: &str, mut cases: Vec<Case>) -> io::Result<String> {
    // GitLab shows only the first of several tests with the same name.
    let mut uses: BTreeMap<String, u32> = BTreeMap::new();
    for case in &mut cases {
        let count = uses.entry(case.name.clone()).or_default();
        *count += 1;
        if *count > 1 {
            case.name += &format!(" ({count})");
        }
    }

    let count = |outcome| cases.iter().filter(|case| case.outcome == outcome).count().to_string();
    let totals = [
        ("tests", cases.len().to_string()),
        ("failures", count(Outcome::Failure)),
        ("errors", count(Outcome::Error)),
        ("skipped", count(Outcome::Skipped)),
        ("time", seconds(cases.iter().map(|case| case.duration).sum())),
    ];
    let totals = || totals.iter().map(|(name, value)| (*name, value.as_str()));

    let mut writer = Writer::new_with_indent(Vec::new(), ' ', 2);
    writer.write_event(Event::Decl(BytesDecl::new("1.0", Some("UTF-8"), None)))?;
    let suites = writer.create_element("testsuites").with_attributes([("name", command)]);
    suites.with_attributes(totals()).write_inner_content(|writer| {
        let name = sanitize(suite);
        let suite = writer.create_element("testsuite").with_attributes([("name", name.as_str())]);
        suite.with_attributes(totals()).write_inner_content(|writer| {
            cases.iter().try_for_each(|case| write_case(writer, case))
        })?;
        Ok(())
    })?;
    String::from_utf8(writer.into_inner()).map(|text| text + "\n").map_err(io::Error::other)
}

fn scenario_case(run: &ScenarioRun) -> Case {
    let report = &run.report;
    let mut problems: Vec<String> = report.failures.iter().map(ToString::to_string).collect();
    problems.extend(report.gaps.iter().chain(&report.diff).cloned());
    Case {
        name: run.file.trim_start_matches("./").trim_end_matches(".scenario").to_owned(),
        class: match run.runner {
            RunnerKind::Simulated | RunnerKind::Libraries => "scenarios",
            RunnerKind::Real => "scenarios.real",
        },
        file: run.file.clone(),
        line: None,
        duration: run.duration,
        outcome: match report.verdict {
            Verdict::Passed => Outcome::Passed,
            Verdict::Failed => Outcome::Failure,
            Verdict::Unjudged | Verdict::Unreadable => Outcome::Error,
        },
        message: problems.first().cloned().unwrap_or_default(),
        details: problems.join("\n"),
        output: [scenarios::remarks(run), report.log.clone()].concat().join("\n"),
    }
}

fn write_case(writer: &mut Writer<Vec<u8>>, case: &Case) -> io::Result<()> {
    let [name, file, message, details, output] =
        [&case.name, &case.file, &case.message, &case.details, &case.output]
            .map(|text| sanitize(text));
    let time = seconds(case.duration);
    let attributes = [("name", name.as_str()), ("classname", case.class), ("file", file.as_str())];
    let element = writer
        .create_element("testcase")
        .with_attributes(attributes)
        .with_attributes(case.line.as_deref().map(|line| ("line", line)))
        .with_attributes([("time", time.as_str())]);

    element.write_inner_content(|writer| {
        let tag = match case.outcome {
            Outcome::Passed => None,
            Outcome::Failure => Some("failure"),
            Outcome::Error => Some("error"),
            Outcome::Skipped => Some("skipped"),
        };
        if let Some(tag) = tag {
            let element =
                writer.create_element(tag).with_attributes([("message", message.as_str())]);
            element.write_text_content(BytesText::new(&details))?;
        }
        if !output.is_empty() {
            writer.create_element("system-out").write_text_content(BytesText::new(&output))?;
        }
        Ok(())
    })?;
    Ok(())
}

fn seconds(duration: Duration) -> String {
    format!("{:.3}", duration.as_secs_f64())
}

/// Replaces the characters that XML cannot hold, even escaped.
fn sanitize(text: &str) -> String {
    text.chars().map(|c| if is_xml_char(c) { c } else { char::REPLACEMENT_CHARACTER }).collect()
}
