//! Scenarios: documentation that runs.
//!
//! A scenario file describes a cluster, what happens to it, and what is expected. Its human-readable log follows a
//! `---` line. [`run`] plays the scenario in the simulated world, checks every expectation and all
//! [`invariants`](crate::invariants), and compares the log.
//!
//! ```text
//! # The owner of a group dies; another node takes it over.
//! nodes 3
//! group Web on n1
//! resource App in Web
//! online Web
//! begin
//! kill n1
//! until Web is Online on n2 within 10s
//! expect event 1135
//! ```
//!
//! | module | what it holds |
//! |---|---|
//! | [`script`] | the parsed scenario |
//! | `parse`, `words` | reading it |
//! | `stage` | playing it, on any [`Stage`] |
//! | `diary`, [`entry`], [`opening`] | its log and initial state |
//! | `simulated`, `acts`, `looks`, `rest` | the simulated stage: actions, queries, and whether it has settled |
//! | [`golden`] | the expected log |

mod acts;
mod diary;
pub mod entry;
pub mod golden;
mod looks;
pub mod opening;
mod parse;
mod rest;
pub mod script;
mod simulated;
mod stage;
mod words;

pub use diary::Diary;
pub use looks::{told_votes, told_witness};
pub use parse::{Names, SCRIPT_LINES, SCRIPT_NODES, WITHIN, forms, parse, parse_line};
pub use simulated::{HeardNotice, Simulated};
pub use stage::{Stage, play};

use entry::Entry;
use opening::Opening;
use script::{Preparation, Script, StepKind};

use crate::Replicas;

/// A scenario file is not longer than this, in bytes.
pub const SCENARIO_BYTES: usize = 64 << 20;

/// A problem in a scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The scenario line, from 1. For the expected log, the line of its marker.
    pub line: usize,
    /// The column of a parse error, from 1.
    pub column: Option<usize>,
    /// What is wrong, and what is true or was expected instead.
    pub text: String,
}

impl std::fmt::Display for Failure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.column {
            Some(column) => write!(f, "line {}, column {column}: {}", self.line, self.text),
            None => write!(f, "line {}: {}", self.line, self.text),
        }
    }
}

impl Failure {
    /// Of a whole line.
    #[must_use]
    pub fn at(line: usize, text: String) -> Failure {
        Failure { line, column: None, text }
    }
}

/// How a scenario went.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Everything went as it says.
    Passed,
    /// An expectation failed.
    Failed,
    /// The file cannot be parsed; nothing was played.
    Unreadable,
}

/// What [`run`] returns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    pub verdict: Verdict,
    /// How things stood when the story began; `None`: it did not.
    pub opening: Option<Opening>,
    /// The acts and notices since then.
    pub entries: Vec<Entry>,
    /// The same, line by line; [`golden::rewritten`] puts it into the file.
    pub log: Vec<String>,
    /// The failures; empty if it passed.
    pub failures: Vec<Failure>,
    /// How the log differs from the expected one, `-` expected, `+` present; `None`: it does not, there is none, or it was
    /// not compared.
    pub difference: Option<String>,
}

impl Report {
    /// Of a file that cannot be read, understood or played.
    #[must_use]
    pub fn unreadable(failures: Vec<Failure>) -> Report {
        let (entries, log) = (Vec::new(), Vec::new());
        Report { verdict: Verdict::Unreadable, opening: None, entries, log, failures, difference: None }
    }

    /// The report of a story played on a stage. Its log is compared separately.
    #[must_use]
    pub fn of(failures: Vec<Failure>, stage: &dyn Stage) -> Report {
        let entries = stage.entries().to_vec();
        let log = entries.iter().flat_map(Entry::lines).collect();
        let verdict = if failures.is_empty() { Verdict::Passed } else { Verdict::Failed };
        Report { verdict, opening: stage.opening().cloned(), entries, log, failures, difference: None }
    }
}

/// Reads the script of a scenario file.
///
/// # Errors
/// The parse errors.
pub fn read(text: &str) -> Result<Script, Vec<Failure>> {
    if text.len() > SCENARIO_BYTES {
        return Err(vec![Failure::at(1, format!("a scenario file has at most {SCENARIO_BYTES} bytes"))]);
    }
    parse(golden::split(text).0)
}

/// Scenarios with more nodes or resources run with [`Replicas::Shared`]: checking every node's whole state after each
/// entry takes time proportional to nodes x resources x entries.
const INDEPENDENT_NODES: u32 = 16;
const INDEPENDENT_RESOURCES: usize = 200;

fn replicas_for(script: &Script) -> Replicas {
    let kinds = || script.steps.iter().map(|step| &step.kind);
    let resources = kinds().filter(|kind| matches!(kind, StepKind::Prepare(Preparation::Resource { .. }))).count();
    let has_many_nodes = kinds()
        .any(|kind| matches!(kind, StepKind::Prepare(Preparation::Nodes { count, .. }) if *count > INDEPENDENT_NODES));
    if has_many_nodes || resources > INDEPENDENT_RESOURCES { Replicas::Shared } else { Replicas::Independent }
}

/// Plays the text of a scenario file in the simulated world and compares the log, if the file has one. The same text
/// gives the same report on every machine. Called by the tests and by `cluster scenario run`.
#[must_use]
pub fn run(text: &str) -> Report {
    let script = match read(text) {
        Ok(script) => script,
        Err(failures) => return Report::unreadable(failures),
    };
    let mut stage = Simulated::new(replicas_for(&script));
    let failures = play(&script, &mut stage);
    let mut report = Report::of(failures, &stage);
    let (script_text, expected) = golden::split(text);
    report.difference = expected.and_then(|expected| golden::difference(&expected, &report.log));
    if report.difference.is_some() {
        let line = script_text.lines().count() + 1;
        report.failures.push(Failure::at(line, "the log is not the expected one".to_owned()));
        report.verdict = Verdict::Failed;
    }
    report
}
