//! Library test results as text, JSON and JUnit XML.
//!
//! A *finding* is an error or warning about a rule that the library under test has broken.

use std::io;
use std::time::Duration;

use serde_json::json;
use wolfden_analysis::report::junit::{self, Outcome};

use super::findings::LocatedFinding;

/// How a case ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// With a description of what was observed.
    Passed(String),
    /// No error was found, but trials could not be made, as described.
    Incomplete(String),
    /// With a description of the failure.
    Failed(String),
    /// Why it was not run.
    NotRun(String),
}

/// The result of one case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct CaseReport {
    pub(super) name: String,
    pub(super) rule: String,
    pub(super) verdict: Verdict,
    pub(super) duration: Duration,
}

impl CaseReport {
    /// Stands for everything that a run with `--strict` has had to leave out.
    pub(super) fn refused_by_strict() -> CaseReport {
        let text = "some cases or trials cannot be run here, which --strict does not accept";
        CaseReport {
            name: "strict".to_owned(),
            rule: "every case that applies is run".to_owned(),
            verdict: Verdict::Incomplete(text.to_owned()),
            duration: Duration::ZERO,
        }
    }
}

/// The results of all cases.
#[derive(Clone, Debug)]
pub(super) struct Report {
    pub(super) file: String,
    pub(super) resource_type: String,
    pub(super) cases: Vec<CaseReport>,
    pub(super) findings: Vec<LocatedFinding>,
    /// What could not be checked with the given options.
    pub(super) not_checked: Vec<String>,
    /// The problems that did not happen again.
    pub(super) unrepeated: Vec<String>,
    /// Likely mistakes in the project's file, one line each.
    pub(super) file_warnings: Vec<String>,
    /// What the user must supply before the type can be tested.
    pub(super) question: Option<String>,
}

/// A case's line in the text report, without its name.
fn format_verdict(case: &CaseReport) -> String {
    match &case.verdict {
        Verdict::Passed(summary) => format!("ok      {summary}"),
        // The findings have the details.
        Verdict::Failed(_) => format!("FAILED  {}", case.rule),
        Verdict::Incomplete(gaps) => format!("PARTIAL {gaps}"),
        Verdict::NotRun(reason) => format!("-       {reason}"),
    }
}

impl Report {
    pub(super) fn has_failed(&self) -> bool {
        self.cases.iter().any(|case| matches!(case.verdict, Verdict::Failed(_)))
    }

    pub(super) fn is_incomplete(&self) -> bool {
        self.cases.iter().any(|case| matches!(case.verdict, Verdict::Incomplete(_)))
    }

    /// The numbers of passed, failed, skipped and incomplete cases.
    fn counts(&self) -> [usize; 4] {
        let count = |predicate: fn(&Verdict) -> bool| {
            self.cases.iter().filter(|case| predicate(&case.verdict)).count()
        };
        [
            count(|v| matches!(v, Verdict::Passed(_))),
            count(|v| matches!(v, Verdict::Failed(_))),
            count(|v| matches!(v, Verdict::NotRun(_))),
            count(|v| matches!(v, Verdict::Incomplete(_))),
        ]
    }

    /// The text report, without its summary. The findings come first. After a finding, the cases that
    /// have passed are left out, so that they do not push it off the screen.
    pub(super) fn to_text(&self) -> String {
        let mut text: String =
            self.file_warnings.iter().map(|line| format!("{line}\n\n")).collect();
        text.extend(self.findings.iter().map(|finding| finding.to_text() + "\n"));

        let lists_passes = text.is_empty();
        for case in &self.cases {
            if lists_passes || !matches!(case.verdict, Verdict::Passed(_)) {
                text += &format!("{:<28} {}\n", case.name, format_verdict(case));
            }
        }
        if !text.ends_with("\n\n") {
            text.push('\n');
        }
        text.extend(
            self.unrepeated.iter().map(|what| format!("warning: seen only once in {what}\n")),
        );
        text.extend(self.not_checked.iter().map(|what| format!("Not checked: {what}.\n")));
        text
    }

    /// The summary line of the text report.
    pub(super) fn summary(&self) -> String {
        if let Some(question) = &self.question {
            return format!(
                "{} of {}: could not be tested. {question}",
                self.resource_type, self.file
            );
        }

        let [passed, failed, skipped, incomplete] = self.counts();
        let errors = self.findings.iter().filter(|finding| finding.is_error()).count();
        let accepted = self.findings.iter().filter(|finding| finding.accepted.is_some()).count();
        let warnings = self.findings.len() - errors - accepted + self.file_warnings.len();

        let count = |number: usize, noun: &str| match number {
            0 => format!("no {noun}s"),
            1 => format!("1 {noun}"),
            _ => format!("{number} {noun}s"),
        };
        let mut parts = vec![count(errors, "error")];
        parts.extend((warnings > 0).then(|| count(warnings, "warning")));
        parts.extend((accepted > 0).then(|| count(accepted, "accepted finding")));
        let is_clean = errors + warnings + accepted + failed == 0;
        let mut verdict = if is_clean { "no problems found".to_owned() } else { parts.join(", ") };
        let mut counts = format!("{passed} passed, {failed} failed, {skipped} not run");
        if incomplete > 0 {
            verdict = if errors + failed == 0 { "could not judge".to_owned() } else { verdict };
            counts += &format!(", {incomplete} incomplete");
        }
        format!("{} of {}: {verdict} ({counts})", self.resource_type, self.file)
    }

    pub(super) fn to_json(&self) -> String {
        let [passed, failed, skipped, incomplete] = self.counts();
        let cases: Vec<_> = self
            .cases
            .iter()
            .map(|case| {
                let (verdict, text) = match &case.verdict {
                    Verdict::Passed(text) => ("passed", text),
                    Verdict::Incomplete(text) => ("incomplete", text),
                    Verdict::Failed(text) => ("failed", text),
                    Verdict::NotRun(text) => ("not run", text),
                };
                json!({ "Name": case.name, "About": case.rule, "Verdict": verdict, "Text": text })
            })
            .collect();

        let document = json!({
            "File": self.file,
            "ResourceType": self.resource_type,
            "Passed": passed,
            "Failed": failed,
            "NotRun": skipped,
            "Incomplete": incomplete,
            "NotChecked": self.not_checked,
            "Unrepeated": self.unrepeated,
            "FileWarnings": self.file_warnings,
            "Cases": cases,
            "Findings": self.findings.iter().map(LocatedFinding::to_json).collect::<Vec<_>>(),
            "Question": self.question,
        });
        serde_json::to_string_pretty(&document).unwrap_or_default()
    }

    /// JUnit XML: one suite, one case each.
    pub(super) fn to_junit(&self) -> io::Result<String> {
        let cases = self.cases.iter().map(|case| self.junit_case(case)).collect();
        junit::document("cluster dll test", &self.resource_type, cases)
    }

    /// Its location is the first source line in the case's findings, or else the library's file.
    fn junit_case(&self, case: &CaseReport) -> junit::Case {
        let findings = || self.findings.iter().filter(|finding| finding.case == case.name);
        let details: String =
            findings().map(|finding| format!("\n\n{}", finding.to_text())).collect();
        let source = findings().find_map(|finding| finding.source());

        let mut result = junit::Case {
            name: case.name.clone(),
            class: "dll",
            file: source.map_or(self.file.as_str(), |(file, _)| file).to_owned(),
            line: source.map(|(_, line)| line.to_string()),
            duration: case.duration,
            ..junit::Case::default()
        };
        (result.outcome, result.message) = match &case.verdict {
            Verdict::Passed(_) => (Outcome::Passed, String::new()),
            Verdict::Failed(_) => (Outcome::Failure, case.rule.clone()),
            Verdict::Incomplete(text) => (Outcome::Error, text.clone()),
            Verdict::NotRun(text) => (Outcome::Skipped, text.clone()),
        };
        match &case.verdict {
            Verdict::Failed(text) => result.details = format!("{text}{details}"),
            _ => details.trim().clone_into(&mut result.output),
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use wolfden_instrumentation::protocol::{Finding, Stack};
    use wolfden_instrumentation::rules::Rule;
    use wolfden_instrumentation::symbols::Symbols;

    use super::*;

    fn sample_report() -> Report {
        let case = |name: &str, verdict| CaseReport {
            name: name.into(),
            rule: "a rule <01.3>".into(),
            verdict,
            duration: Duration::from_millis(1_500),
        };
        let cases = vec![
            case("one", Verdict::Passed("seen".into())),
            case("two", Verdict::Failed("Online & \u{7} more".into())),
            case("three", Verdict::NotRun("why".into())),
        ];
        Report {
            file: "/x/a.so".into(),
            resource_type: "A".into(),
            cases,
            findings: Vec::new(),
            not_checked: Vec::new(),
            unrepeated: Vec::new(),
            file_warnings: Vec::new(),
            question: None,
        }
    }

    #[test]
    fn report_renders_as_text_json_and_junit() {
        let mut report = sample_report();
        let finding = Finding::error(Rule::DataLoss, "a write is missing", Stack::default());
        let mut symbols = Symbols::for_type("A");
        report.findings.push(LocatedFinding::new(
            &mut symbols,
            finding,
            None,
            "two",
            "again".into(),
        ));
        assert_eq!(report.summary(), "A of /x/a.so: 1 error (1 passed, 1 failed, 1 not run)");
        let text = report.to_text();
        assert!(text.starts_with("error: a write is missing [data-loss]\n    case: two"), "{text}");
        assert!(text.contains("FAILED") && !text.contains("seen"), "{text}");

        let json: serde_json::Value = serde_json::from_str(&report.to_json()).expect("JSON");
        assert_eq!((&json["Failed"], &json["Cases"][1]["Verdict"]), (&1.into(), &"failed".into()));
        let xml = report.to_junit().expect("in memory");
        assert!(
            xml.contains(
                "<failure message=\"a rule &lt;01.3&gt;\">Online &amp; \u{fffd} more\n\nerror: a"
            ),
            "{xml}"
        );
        assert!(
            xml.contains("tests=\"3\" failures=\"1\" errors=\"0\" skipped=\"1\" time=\"4.500\""),
            "{xml}"
        );
    }

    #[test]
    fn incomplete_case_does_not_count_as_passed() {
        let mut report = sample_report();
        report.cases[1].verdict = Verdict::Incomplete("time ran out".into());
        assert_eq!(
            report.summary(),
            "A of /x/a.so: could not judge (1 passed, 0 failed, 1 not run, 1 incomplete)"
        );
        assert!(report.to_junit().expect("in memory").contains("<error message=\"time ran out"));
    }
}
