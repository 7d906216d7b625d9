//! Scenarios: documentation that runs.
//!
//! A scenario file describes a cluster, what happens to it, and what is expected. Its
//! human-readable log follows a `---` line. [`run`] runs the scenario in the simulated world,
//! checks every expectation and all [`invariants`](crate::invariants), and compares the log.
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
//! | `parse`, `tokens`, `syntax_error` | parsing it |
//! | `runner` | running it, on any [`Runner`] |
//! | `transcript`, [`log_entry`] | its log |
//! | `setup_failure` | a resource with real code that fails before `begin` |
//! | `sim_runner` | the simulated runner: actions and conditions |
//! | `testbed_runner` | the runner for a witness that is used `by hand` |
//! | [`split_brain`] | how long a group ran twice after a forced quorum |
//! | [`golden`] | the expected log |

pub mod golden;
pub mod log_entry;
mod parse;
mod runner;
pub mod script;
mod setup_failure;
mod sim_runner;
pub mod split_brain;
mod syntax_error;
mod testbed_runner;
mod tokens;
mod transcript;

use self::script::ClusterLoader;
pub use parse::{
    DEFAULT_UNTIL_TIMEOUT, Keyword, MAX_SCRIPT_LINES, MAX_SCRIPT_NODES, Names, complete, keywords,
    parse, parse_line, parse_steps, parse_with, syntax_lines,
};
pub use runner::{Runner, StepError, run_script, run_step};
pub use setup_failure::SetupFailure;
pub use sim_runner::error::{Mismatch, SimError};
pub use sim_runner::{CapturedNotice, SimRunner};
pub use tokens::{parse_duration, quote_name, split_words, strip_comment};
pub use transcript::Transcript;

use log_entry::Entry;
use script::{Script, Setup, StepKind};
use wolfden_api::built_in_types;
use wolfden_history::History;

use serde::Serialize;

use testbed_runner::TestbedRunner;

use crate::Replicas;
use crate::arbitration::Loader;
use crate::arbitration::sequence::Sequence;

/// The groups that every cluster has.
pub const CORE_GROUPS: [&str; 2] = ["Cluster Group", "Available Storage"];

/// The maximum size of a scenario file.
pub const MAX_SCENARIO_BYTES: usize = 64 << 20;

/// A problem in a scenario, as its report shows it.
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

impl std::error::Error for Failure {}

impl Failure {
    /// A failure of a whole line.
    #[must_use]
    pub fn at(line: usize, text: String) -> Failure {
        Failure { line, column: None, text }
    }
}

/// Failures in one line, for an error message.
#[must_use]
pub fn join_failures(failures: &[Failure]) -> String {
    failures.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")
}

/// How a test went. A later variant is worse than an earlier one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// All expectations were met.
    Passed,
    /// Nothing failed, but a check that the run called for could not be made.
    Unjudged,
    /// An expectation failed.
    Failed,
    /// The file cannot be parsed; nothing was run.
    Unreadable,
}

impl Verdict {
    /// The exit code of a test with this verdict. `git bisect run` also takes 125 for "cannot be
    /// tested".
    #[must_use]
    pub const fn exit_code(self) -> u8 {
        match self {
            Verdict::Passed => 0,
            Verdict::Unjudged => 125,
            Verdict::Failed => 1,
            Verdict::Unreadable => 2,
        }
    }
}

/// What [`run`] returns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    pub verdict: Verdict,
    /// `None` if the runner did not record one, or `begin` was not reached.
    pub history: Option<RunHistory>,
    /// Instead of a history, if the witness is used `by hand`.
    pub sequence: Option<Sequence>,
    /// Lines that qualify the verdict, such as a warning or what was only simulated.
    pub notes: Vec<String>,
    /// The checks that could not be made, each with what would allow it.
    pub gaps: Vec<String>,
    /// The resources of a `setup` file whose programs were not run.
    pub simulated_programs: Vec<String>,
    /// The actions and notices since `begin`, or those of the setup if that has failed.
    pub entries: Vec<Entry>,
    /// The entries as lines; [`golden::with_log`] puts them into the file.
    pub log: Vec<String>,
    /// The failures; empty if it passed. If there is a `diff`, the last one reports it.
    pub failures: Vec<Failure>,
    /// The diff against the expected log, `-` expected, `+` actual. `None` if they are equal or
    /// were not compared.
    pub diff: Option<String>,
}

/// What ran where and when in a scenario. As JSON, it is what the chart of a report is drawn from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct RunHistory {
    /// When `begin` was reached, by the history's clock. A lab's history begins earlier, with the
    /// setup.
    pub began: u64,
    pub history: History,
}

impl Report {
    /// The report of a file that cannot be read, parsed or run.
    #[must_use]
    pub fn unreadable(failures: Vec<Failure>) -> Report {
        let entries = Vec::new();
        let log = Vec::new();
        Report {
            verdict: Verdict::Unreadable,
            history: None,
            sequence: None,
            notes: Vec::new(),
            gaps: Vec::new(),
            simulated_programs: Vec::new(),
            entries,
            log,
            failures,
            diff: None,
        }
    }

    /// The report of a scenario that `runner` has run. Its log is compared separately.
    #[must_use]
    pub fn from_runner(failures: Vec<Failure>, runner: &impl Runner) -> Report {
        let entries = runner.entries().to_vec();
        let log = entries.iter().flat_map(Entry::lines).collect();
        let verdict = if failures.is_empty() { Verdict::Passed } else { Verdict::Failed };
        Report {
            verdict,
            history: runner.run_history(),
            sequence: None,
            notes: Vec::new(),
            gaps: Vec::new(),
            simulated_programs: Vec::new(),
            entries,
            log,
            failures,
            diff: None,
        }
    }

    /// Records a check that could not be made. The scenario then cannot pass.
    pub fn add_gap(&mut self, text: String) {
        self.gaps.push(text);
        self.verdict = self.verdict.max(Verdict::Unjudged);
    }

    /// The line that names the programs which were not run, if there are any.
    #[must_use]
    pub fn describe_simulated_programs(&self) -> Option<String> {
        const MAX_NAMED: usize = 5;
        let (named, others) =
            self.simulated_programs.split_at(self.simulated_programs.len().min(MAX_NAMED));
        let more =
            if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
        (!named.is_empty()).then(|| {
            format!(
                "the programs of '{}'{more} were only simulated; `cluster scenario run --real` runs them",
                named.join("', '")
            )
        })
    }
}

/// Reads the files that a script names.
#[derive(Clone, Default)]
pub struct Loaders {
    /// For the resource type of a `witness` line.
    pub witness: Option<Loader>,
    /// For the configuration file of a `setup` line.
    pub cluster: Option<ClusterLoader>,
}

/// Parses the script part of a scenario file's text.
///
/// # Errors
/// The parse errors.
pub fn parse_file(text: &str) -> Result<Script, Vec<Failure>> {
    parse_file_with(text, None)
}

/// Like [`parse_file`], with a loader for the file of a `setup` line.
///
/// # Errors
/// The parse errors, or that of the loader.
pub fn parse_file_with(text: &str, loader: Option<&ClusterLoader>) -> Result<Script, Vec<Failure>> {
    if text.len() > MAX_SCENARIO_BYTES {
        return Err(vec![Failure::at(
            1,
            format!("a scenario file can have at most {MAX_SCENARIO_BYTES} bytes"),
        )]);
    }
    parse_with(golden::split(text).0, loader)
}

/// Scenarios with more nodes or resources run with [`Replicas::Shared`]: checking every node's
/// whole state after each entry takes time proportional to nodes x resources x entries.
const MAX_INDEPENDENT_NODES: u32 = 16;
const MAX_INDEPENDENT_RESOURCES: usize = 200;

fn replicas_for(script: &Script) -> Replicas {
    let kinds = || script.steps.iter().map(|step| &step.kind);
    let resources =
        kinds().filter(|kind| matches!(kind, StepKind::Setup(Setup::Resource { .. }))).count();
    let has_many_nodes = kinds().any(|kind| {
        let StepKind::Setup(Setup::Nodes { count, .. }) = kind else { return false };
        *count > MAX_INDEPENDENT_NODES
    });
    if has_many_nodes || resources > MAX_INDEPENDENT_RESOURCES {
        Replicas::Shared
    } else {
        Replicas::Independent
    }
}

/// Runs the text of a scenario file in the simulated world and compares the log, if the file has
/// one. The same text gives the same report on every machine. Called by the tests and by
/// `cluster scenario run`.
#[must_use]
pub fn run(text: &str) -> Report {
    run_with(text, &Loaders::default(), |script| SimRunner::new(replicas_for(script)))
}

/// Like [`run`], for a script that names files.
#[must_use]
pub fn run_with_loaders(text: &str, loaders: &Loaders) -> Report {
    run_with(text, loaders, |script| SimRunner::new(replicas_for(script)))
}

/// Like [`run_with_loaders`], and slower: the report has a history.
#[must_use]
pub fn run_with_history(text: &str, loaders: &Loaders) -> Report {
    run_with(text, loaders, |script| {
        let mut runner = SimRunner::new(replicas_for(script));
        runner.record_history();

        runner
    })
}

/// Like [`run`], on a runner that is made for the parsed script.
#[must_use]
pub fn run_with<R: Runner>(
    text: &str,
    loaders: &Loaders,
    new_runner: impl FnOnce(&Script) -> R,
) -> Report {
    let mut script = match parse_file_with(text, loaders.cluster.as_ref()) {
        Ok(script) => script,
        Err(failures) => return Report::unreadable(failures),
    };
    if let Some(loader) = &loaders.witness
        && let Err(failure) = script.load_witness(loader)
    {
        return Report::unreadable(vec![failure]);
    }

    let mut report = if script.is_by_hand() {
        let mut runner = TestbedRunner::default();
        let failures = run_script(&script, &mut runner);
        Report { sequence: runner.sequence(), ..Report::from_runner(failures, &runner) }
    } else {
        let mut runner = new_runner(&script);
        Report::from_runner(run_script(&script, &mut runner), &runner)
    };

    if script.has_file() {
        let programs =
            script.typed_resources().filter(|(_, name)| built_in_types::is_generic(name));
        report.simulated_programs = programs.map(|(name, _)| name.to_owned()).collect();
    }

    let (script_text, expected) = golden::split(text);
    report.diff = expected.and_then(|expected| golden::diff(&expected, &report.log));
    if report.diff.is_some() {
        let line = script_text.lines().count() + 1;
        let text = "the log differs from the expected log; if that is intended, or comes from an \
            upgrade, record it with `cluster scenario run --update`";
        report.failures.push(Failure::at(line, text.to_owned()));
        report.verdict = Verdict::Failed;
    }
    report
}
