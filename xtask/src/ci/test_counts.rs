//! Counts of tests, read from the reports of their runners.

use std::fmt;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use quick_xml::events::Event;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Tally {
    pub(super) passed: u32,
    pub(super) failed: u32,
    pub(super) skipped: u32,
}

impl Tally {
    pub(super) const PASSED: Tally = Tally { passed: 1, failed: 0, skipped: 0 };
    pub(super) const FAILED: Tally = Tally { passed: 0, failed: 1, skipped: 0 };
    pub(super) const SKIPPED: Tally = Tally { passed: 0, failed: 0, skipped: 1 };

    /// A runner can fail although no test has, and can succeed without running any. Both are
    /// failures.
    fn confirm(self, runner_succeeded: bool) -> Result<Tally> {
        ensure!(runner_succeeded || self.failed > 0, "the test runner has failed; see above");
        ensure!(self.passed + self.failed > 0, "no test was run");
        Ok(self)
    }
}

impl std::ops::AddAssign for Tally {
    fn add_assign(&mut self, other: Tally) {
        self.passed += other.passed;
        self.failed += other.failed;
        self.skipped += other.skipped;
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} passed, {} failed, {} skipped", self.passed, self.failed, self.skipped)
    }
}

/// Runs a test runner that writes a JUnit file.
pub(super) fn run_junit(runner: &mut Command, report: &Path) -> Result<Tally> {
    if report.exists() {
        std::fs::remove_file(report)
            .with_context(|| format!("cannot remove {}", report.display()))?;
    }
    let status = runner.status().context("cannot start the test runner")?;
    let xml = std::fs::read_to_string(report)
        .with_context(|| format!("the runner left no {}", report.display()))?;
    parse_junit(&xml)?.confirm(status.success())
}

/// Runs `cargo test`, whose only stable report is its text.
pub(super) fn run_libtest(runner: &mut Command) -> Result<Tally> {
    let mut child = runner.stdout(Stdio::piped()).spawn().context("cannot start cargo")?;
    let mut tally = Tally::default();
    for line in BufReader::new(child.stdout.take().expect("it is piped")).lines() {
        let line = line?;
        println!("{line}");
        tally += parse_libtest(&line).unwrap_or_default();
    }
    tally.confirm(child.wait()?.success())
}

fn parse_junit(xml: &str) -> Result<Tally> {
    let mut reader = quick_xml::Reader::from_str(xml);
    reader.config_mut().expand_empty_elements = true;
    let mut total = Tally::default();
    let mut case = Tally::PASSED;

    loop {
        match reader.read_event()? {
            Event::Start(tag) if matches!(tag.name().as_ref(), "failure" | "error") => {
                case = Tally::FAILED
            }
            Event::Start(tag) if tag.name().as_ref() == "skipped" => case = Tally::SKIPPED,
            Event::End(tag) if tag.name().as_ref() == "testcase" => {
                total += std::mem::replace(&mut case, Tally::PASSED)
            }
            Event::Eof => return Ok(total),
            _ => {}
        }
    }
}

fn parse_libtest(line: &str) -> Option<Tally> {
    let (_, counts) = line.strip_prefix("test result: ")?.split_once(". ")?;
    let count = |label: &str| {
        counts.split("; ").find_map(|part| part.strip_suffix(label)?.trim().parse().ok())
    };
    Some(Tally { passed: count("passed")?, failed: count("failed")?, skipped: count("ignored")? })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn junit_cases_are_counted_once_each() {
        let xml = r#"<testsuites><testsuite><testcase name="a"/><testcase name="b"><system-out>x</system-out></testcase>
            <testcase><failure/><failure>again</failure></testcase><testcase><error/></testcase>
            <testcase><skipped/></testcase><testcase/></testsuite></testsuites>"#;
        assert_eq!(parse_junit(xml).unwrap(), Tally { passed: 3, failed: 2, skipped: 1 });
    }

    #[test]
    fn libtest_summaries_are_counted_and_other_lines_are_not() {
        let line = "test result: FAILED. 12 passed; 1 failed; 3 ignored; 0 measured; 7 filtered \
            out; finished in 0.01s";
        assert_eq!(parse_libtest(line), Some(Tally { passed: 12, failed: 1, skipped: 3 }));
        assert_eq!(parse_libtest("test 12 passed ... ok"), None);
    }

    #[test]
    fn a_failed_runner_and_an_empty_run_are_errors() {
        assert!(Tally::PASSED.confirm(false).is_err());
        assert!(Tally::SKIPPED.confirm(true).is_err());
        assert_eq!(Tally::FAILED.confirm(false).unwrap(), Tally::FAILED);
    }
}
