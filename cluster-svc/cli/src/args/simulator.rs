//! `cluster scenario` and `cluster sim`: commands that use the simulator or start their own lab.

use std::path::{Path, PathBuf};
use std::str::FromStr;

use clap::builder::RangedU64ValueParser;
use clap::{ArgAction, Args, Subcommand};
use cluster_engine::state::properties::Timing;
use cluster_sim::storm::Kind;
use cluster_sim::study::parameters::Parameter;

/// Maximum number of storms in one run.
pub const MAX_STORMS: u64 = 1_000_000;
/// The longest run of `sim availability`, and the longest mean time in it: a century.
const MAX_MINUTES: u64 = 100 * 365 * 24 * 60;

/// `cluster scenario`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum Scenario {
    /// Plays scenario files in the simulator and compares their logs; with --real plays them with real processes
    ///
    /// Exit code 0: all passed; 1: one failed; 2: one cannot be read, understood or played.
    Run(Run),
    /// Reads scenario files without playing them
    Check {
        /// The files
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
    },
    /// Every form in which a line of a scenario can be written
    Forms,
}

/// `cluster scenario run`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Run {
    /// The files
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// Write the results as JUnit XML to this file
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Write a page with a timeline of each scenario to this file
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
    /// Write the actual log into each file whose expectations are met
    #[arg(long, conflicts_with = "real")]
    pub update: bool,
    /// Print the log of each scenario below its verdict
    #[arg(long)]
    pub log: bool,
    /// Play with real processes in real time: starts a lab of its own for each file, and leaves nothing of it
    #[arg(long)]
    pub real: bool,
    /// Keep the directory of the lab, with the logs of its nodes
    #[arg(long, requires = "real")]
    pub keep: bool,
}

/// `cluster sim`
///
/// A storm builds a cluster, turns faults on and checks every invariant after every step; then it turns them off, and
/// everything must settle. A seed gives the same storm every time, byte for byte.
#[derive(Args, Debug, Clone, PartialEq)]
#[command(args_conflicts_with_subcommands = true)]
pub struct Sim {
    /// Seed of the first storm [default: drawn, and printed]
    #[arg(long)]
    pub seed: Option<u64>,
    /// How many storms, with seeds one after the other
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=MAX_STORMS))]
    pub count: u64,
    /// What the storms concentrate on: any, nodes, freezing, parting, dying, disk, takeover, failing, lying, reading, forcing, clocks,
    /// stopping, losing, backups, links, reconfiguring, surviving, splitting, administering, flushing
    #[arg(long, default_value_t = Kind::Any)]
    pub kind: Kind,
    /// Print everything that is seen
    #[arg(long, conflicts_with_all = ["shrink", "speed"])]
    pub trace: bool,
    /// Of a storm that violates an invariant, find the shortest one that still does, and print it as a scenario
    #[arg(long, conflicts_with = "speed")]
    pub shrink: bool,
    /// Measure how fast a busy cluster of five nodes is simulated on this machine
    #[arg(long)]
    pub speed: bool,
    /// An experiment in place of storms
    #[command(subcommand)]
    pub experiment: Option<Experiment>,
}

/// The subcommands of `cluster sim`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum Experiment {
    /// Runs a scenario with many seeds while parameters vary, and reports the outages with confidence intervals
    ///
    /// The exit code is 1 if a run fails, and 130 if the study is interrupted. Finished rows are kept.
    Study(Box<Study>),
    /// How much of the time groups are online under random failures: in a given cluster, or with each quorum model
    ///
    /// Every model meets the same failures. A time of 0 s to the next failure means never.
    Availability(Box<Availability>),
    /// Joins the rows that the shards of a study have written, and reports as the whole study would
    ///
    /// The exit code is 1 if a run has failed or is missing.
    Merge(Merge),
}

/// `cluster what-if`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct WhatIf {
    /// What happens, as lines of a scenario: "kill n2", "freeze n1", "cut n1 n3", "cut storage of n2", "pause n1 drain",
    /// "move Web to n3", "fail Disk". Several come at once, unless "wait 5s" or "until settled" stands between them
    ///
    /// To ask about a scenario or a configuration instead of the running cluster, name its file first.
    #[arg(value_name = "LINE", required_unless_present = "check")]
    pub lines: Vec<String>,
    /// How many runs, each with its own seed [default: 20, or fewer for a large cluster]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..=i64::from(cluster_sim::forecast::MAX_RUNS)))]
    pub runs: Option<u32>,
    /// Compare a forecast that was saved with --json with what has happened since. The exit code is 1 if it was wrong
    #[arg(long, value_name = "FILE", conflicts_with_all = ["lines", "runs"])]
    pub check: Option<PathBuf>,
}

impl WhatIf {
    /// The first argument, if it is a file. No scenario line starts with a word that has a dot or a slash, except a resource's name.
    pub(crate) fn file(&self) -> Option<&Path> {
        let first = self.lines.first().filter(|first| first.contains(['.', '/']))?;
        let path = Path::new(first);
        (path.is_file() || !first.contains(' ')).then_some(path)
    }
}

/// `cluster sim study`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Study {
    /// A scenario file
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// A parameter and its values: a list (10,20,40) or a range with a step (0..30%:5). Every combination is run
    ///
    /// NAME is a property of the cluster, 'PROPERTY of OBJECT', 'latency SITE SITE', 'jitter SITE SITE', 'loss SITE SITE',
    /// 'delay SHARE', 'interval DISK', or a name for which the file has a placeholder ${NAME}.
    #[arg(long, value_name = "NAME=VALUES")]
    pub vary: Vec<Parameter>,
    #[command(flatten)]
    pub runs: StudyRuns,
}

/// `cluster sim availability`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Availability {
    /// The cluster, as for `cluster validate` [default: one for each of --nodes and --model, with one group]
    #[arg(value_name = "FILE", conflicts_with_all = ["nodes", "model", "timing"])]
    pub file: Option<PathBuf>,
    /// Numbers of nodes, such as 2,3,4
    #[arg(long, value_delimiter = ',', default_values_t = [3], value_parser = clap::value_parser!(u32).range(1..=7))]
    pub nodes: Vec<u32>,
    /// Quorum models
    #[arg(long, value_delimiter = ',', value_enum, default_value = "node-majority,node-disk,node-share,disk-only")]
    pub model: Vec<super::ModelArg>,
    /// lab: a node is missed after a second; real: the times of Windows [default: real]
    #[arg(long, value_name = "real|lab")]
    pub timing: Option<Timing>,
    /// Switch dynamic quorum off
    #[arg(long)]
    pub no_dynamic: bool,
    /// Virtual minutes of each run
    #[arg(long, default_value_t = 120, value_parser = clap::value_parser!(u64).range(1..=MAX_MINUTES))]
    pub minutes: u64,
    /// Mean virtual seconds to the next failure of a node, and to its repair
    #[arg(long, num_args = 2, value_names = ["MTBF", "MTTR"], default_values_t = [1_800, 600], value_parser = seconds(), action = ArgAction::Set)]
    pub node: Vec<u64>,
    /// The same for the link between two nodes
    #[arg(long, num_args = 2, value_names = ["MTBF", "MTTR"], default_values_t = [0, 0], value_parser = seconds(), action = ArgAction::Set)]
    pub link: Vec<u64>,
    /// The same for the quorum device
    #[arg(long, num_args = 2, value_names = ["MTBF", "MTTR"], default_values_t = [0, 0], value_parser = seconds(), action = ArgAction::Set)]
    pub storage: Vec<u64>,
    /// Also simulate the time in which the cluster has settled and waits for the next failure; far slower
    #[arg(long)]
    pub no_skip: bool,
    #[command(flatten)]
    pub runs: StudyRuns,
}

fn seconds() -> RangedU64ValueParser<u64> {
    clap::value_parser!(u64).range(0..=MAX_MINUTES * 60)
}

/// `cluster sim merge`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Merge {
    /// Files that --csv or --jsonl has written
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<PathBuf>,
    #[command(flatten)]
    pub outputs: StudyOutputs,
}

/// Which runs of a study are made, and how.
#[derive(Args, Debug, Clone, PartialEq)]
pub struct StudyRuns {
    /// Runs at each combination of values, with seeds one after the other
    #[arg(long, alias = "seeds", default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..))]
    pub runs: u64,
    /// The first seed
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// How many runs are made at once; the results do not depend on it [default: one for each core]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=1_024))]
    pub threads: Option<u64>,
    /// Make only the Kth of N equal parts of the runs; `cluster sim merge` joins their rows
    #[arg(long, value_name = "K/N", default_value = "1/1")]
    pub shard: Shard,
    /// Refuse to start if the runs are estimated to take longer
    #[arg(long, value_name = "HOURS", default_value_t = 12)]
    pub max_hours: u64,
    /// Print the log of each run
    #[arg(long)]
    pub log: bool,
    #[command(flatten)]
    pub outputs: StudyOutputs,
}

/// The files that a study writes.
#[derive(Args, Debug, Clone, PartialEq)]
pub struct StudyOutputs {
    /// Write a row for each run, with the command that replays it, to this file as CSV
    #[arg(long, value_name = "FILE")]
    pub csv: Option<PathBuf>,
    /// The same as JSON lines
    #[arg(long, value_name = "FILE")]
    pub jsonl: Option<PathBuf>,
    /// Write a page with plots to this file
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
    /// Write the first of those plots to this file
    #[arg(long, value_name = "FILE")]
    pub svg: Option<PathBuf>,
}

/// One of `count` consecutive parts of the runs of a study. Each part has all combinations of values, with some of the seeds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Shard {
    /// Below `count`.
    index: u64,
    count: u64,
}

impl Shard {
    /// The numbers of its runs in a study of `total` runs.
    pub(crate) fn runs(self, total: u64) -> std::ops::Range<u64> {
        let start = |index: u64| index * (total / self.count) + index.min(total % self.count);
        start(self.index)..start(self.index + 1)
    }
}

impl FromStr for Shard {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Shard, &'static str> {
        let numbers = text.split_once('/').and_then(|(k, n)| Some((k.parse::<u64>().ok()?, n.parse::<u64>().ok()?)));
        let valid = numbers.filter(|(k, n)| (1..=*n).contains(k));
        valid.map(|(k, count)| Shard { index: k - 1, count }).ok_or("write K/N with K from 1 to N, such as 3/16")
    }
}
