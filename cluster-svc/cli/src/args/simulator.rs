//! `cluster scenario`, `what-if`, `study` and `sim`: commands that use the simulator or start their
//! own lab.

use std::path::PathBuf;
use std::str::FromStr;

use clap::{Args, Subcommand};
use wolfden_analysis::study::availability::Rate;
use wolfden_analysis::study::parameters::Parameter;
use wolfden_api::Millis;
use wolfden_sim::storm::Kind;

use super::Examined;

/// Maximum number of storms in one run.
pub const MAX_STORMS: u64 = 1_000_000;
/// The longest run of `study availability`, and the longest mean time in it: a century.
const MAX_SPAN: Millis = Millis(100 * 365 * 86_400_000);

/// `cluster scenario`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum Scenario {
    /// Run scenarios in the simulator and compare the output with the log recorded in each scenario
    /// file. A scenario whose client tests a program runs in a lab of real processes instead
    ///
    /// The exit code is 0 if all scenarios pass, 1 if any scenario fails, 2 if a scenario cannot be
    /// read, parsed or run, and 125 if none fails but one could not be judged.
    Run(Run),
    /// Check scenario files without running them
    Check {
        /// The scenario files
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
    },
    /// List the syntax of every scenario statement
    Forms,
}

/// `cluster scenario run`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Run {
    /// The scenario files
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// Write the results as JUnit XML to this file
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Write an HTML timeline of each scenario to this file
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
    /// Update the log recorded in each scenario file. The log is updated only if all of the
    /// scenario's `expect` statements pass
    #[arg(long, conflicts_with_all = ["real", "storms", "seed"])]
    pub update: bool,
    /// Print each scenario's log below its result
    #[arg(long)]
    pub log: bool,
    /// Run each scenario in a temporary lab, using real processes instead of the simulator
    #[arg(long, conflicts_with_all = ["real_time_limit_ms", "allowed_calls", "storms", "seed"])]
    pub real: bool,
    /// Use the simulator even if the client of the `setup` file tests a program, which is then not run
    #[arg(long, conflicts_with = "real")]
    pub simulate: bool,
    /// Keep the lab folder, including the node logs
    #[arg(long, conflicts_with_all = ["simulate", "update", "storms", "seed"])]
    pub keep: bool,
    /// Add this time to the limit of every `until` statement, for a slow or busy computer
    #[arg(long, conflicts_with_all = ["simulate", "update", "storms", "seed"], value_name = "SECONDS")]
    pub slack: Option<u32>,
    #[command(flatten)]
    pub libraries: wolfden_testing::command_line::LibraryOptions,
}

/// `cluster sim`
///
/// A storm is a randomised test that builds a cluster, injects faults and checks every invariant
/// after each step. It then removes the faults and checks that the cluster recovers. The same seed
/// always produces exactly the same storm.
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Sim {
    /// The seed of the first storm. By default, the command chooses a random seed and prints it
    #[arg(long)]
    pub seed: Option<u64>,
    /// The number of storms (random fault sequences) to run. The seed increases by one for each
    /// storm
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=MAX_STORMS))]
    pub runs: u64,
    /// The kind of storm: any, nodes, freezing, parting, dying, disk, takeover, failing, lying,
    /// reading, forcing, clocks, stopping, losing, backups, links, reconfiguring, surviving,
    /// splitting, administering, flushing or volumes
    #[arg(long, default_value_t = Kind::Any)]
    pub kind: Kind,
    /// Print a full trace
    #[arg(long, conflicts_with_all = ["shrink", "speed"])]
    pub trace: bool,
    /// Also check that the timeline, headlines and incidents describe what really happened
    #[arg(long, conflicts_with_all = ["shrink", "speed"])]
    pub check_history: bool,
    /// If a storm violates an invariant, print a minimal scenario that reproduces the violation
    #[arg(long, conflicts_with = "speed")]
    pub shrink: bool,
    /// Measure simulation speed on this machine, using a busy five-node cluster
    #[arg(long)]
    pub speed: bool,
}

/// `cluster what-if`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct WhatIf {
    /// The steps to simulate, written in scenario syntax. Examples include "kill n2", "freeze n1",
    /// "cut n1 n3", "cut storage of n2", "pause n1 drain", "move Web to n3" and "fail Disk". Steps
    /// happen simultaneously unless you put "wait 5s" or "until settled" between them
    ///
    /// To use a scenario or configuration file instead of the running cluster, pass the file as the
    /// first argument.
    #[arg(value_name = "LINE", required_unless_present = "check")]
    pub lines: Vec<String>,
    /// The number of runs, each with its own seed [default: 20, or fewer for a large cluster]
    #[arg(
        long,
        value_name = "COUNT",
        value_parser = clap::value_parser!(u32)
            .range(1..=i64::from(wolfden_analysis::forecast::MAX_RUNS))
    )]
    pub runs: Option<u32>,
    /// Compare a saved forecast with what actually happened. To save a forecast, use --json. The
    /// exit code is 1 if the forecast was wrong
    #[arg(long, value_name = "FILE", conflicts_with_all = ["lines", "runs"])]
    pub check: Option<PathBuf>,
    #[command(flatten)]
    pub examined: Examined,
}

/// `cluster study`
#[derive(Args, Debug, Clone, PartialEq)]
#[command(args_conflicts_with_subcommands = true)]
pub struct Study {
    /// A scenario file, or a list of steps such as "kill n1". The study simulates the scenario or
    /// steps repeatedly. To use both a file and steps, specify the file first
    #[arg(value_name = "FILE|LINE")]
    pub arguments: Vec<String>,
    #[command(flatten)]
    pub options: StudyRuns,
    #[command(subcommand)]
    pub kind: Option<StudyKind>,
}

/// The subcommands of `cluster study`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum StudyKind {
    /// Estimate annual downtime under random node, link, site and witness failures
    Availability(Box<Availability>),
    /// Find heartbeat settings that balance downtime against false failovers on an unreliable
    /// network
    Heartbeats(Box<Heartbeats>),
    /// Merge the results of a sharded study into one report
    ///
    /// The exit code is 1 if a run failed or if the result files are incomplete.
    Merge(Merge),
}

/// `cluster study availability`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Availability {
    /// The scenario or configuration file to study. You can use any file that `cluster validate`
    /// accepts [default: the running cluster]
    #[arg(value_name = "FILE")]
    pub file: Option<PathBuf>,
    /// The simulated duration of each run
    #[arg(long, value_name = "TIME", default_value = "365d", value_parser = parse_span)]
    pub duration: Millis,
    /// The mean time to failure and mean time to repair for each node. Use `never` to disable these
    /// failures
    #[arg(long, value_name = "MTBF/MTTR", default_value = "30d/1h", value_parser = parse_rate)]
    pub node_failures: Rate,
    /// The mean time to failure and mean time to repair for each link. Use `never` to disable these
    /// failures
    #[arg(long, value_name = "MTBF/MTTR", default_value = "never", value_parser = parse_rate)]
    pub link_failures: Rate,
    /// The mean time to failure and mean time to repair for each site. Use `never` to disable these
    /// failures
    #[arg(long, value_name = "MTBF/MTTR", default_value = "never", value_parser = parse_rate)]
    pub site_failures: Rate,
    /// The mean time to failure and mean time to repair for the witness. Use `never` to disable
    /// these failures
    #[arg(long, value_name = "MTBF/MTTR", default_value = "never", value_parser = parse_rate)]
    pub witness_failures: Rate,
    /// Simulate the idle time between failures instead of skipping it. This option makes the study
    /// much slower
    #[arg(long)]
    pub no_skip: bool,
    #[command(flatten)]
    pub options: StudyRuns,
}

/// `cluster study heartbeats`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Heartbeats {
    /// The scenario or configuration file to study. You can use any file that `cluster validate`
    /// accepts [default: the running cluster]
    #[arg(value_name = "FILE")]
    pub file: Option<PathBuf>,
    /// The site or node to test with simulated failures and network outages [default: the site or
    /// node that runs the most resources]
    #[arg(long, value_name = "NAME")]
    pub subject: Option<String>,
    /// The number of network drop-outs per day [default: 6]
    #[arg(long, value_name = "COUNT")]
    pub dropouts_per_day: Option<f64>,
    /// The mean duration of a network drop-out [default: one fifth of the failure detection time]
    #[arg(long, value_name = "TIME", value_parser = parse_span)]
    pub dropout_length: Option<Millis>,
    /// The longest acceptable outage. The default is twice the outage duration measured with the
    /// current heartbeat settings
    #[arg(long, value_name = "TIME", value_parser = parse_span)]
    pub max_outage: Option<Millis>,
    /// The acceptable number of false failovers per year [default: 3]
    #[arg(long, value_name = "COUNT")]
    pub max_false_failovers: Option<f64>,
    #[command(flatten)]
    pub options: StudyRuns,
}

fn parse_span(text: &str) -> Result<Millis, &'static str> {
    let span = Millis::parse(text).filter(|span| (Millis(1)..=MAX_SPAN).contains(span));
    span.ok_or("expected a duration such as 90s, 4h or 30d, up to 36500d")
}

fn parse_rate(text: &str) -> Result<Rate, &'static str> {
    if text == "never" {
        return Ok(Rate::default());
    }
    let (mtbf, mttr) =
        text.split_once('/').ok_or("expected two durations, such as 30d/1h, or `never`")?;
    Ok(Rate {
        mtbf_s: parse_span(mtbf)?.0.div_ceil(1_000),
        mttr_s: parse_span(mttr)?.0.div_ceil(1_000),
    })
}

/// `cluster study merge`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Merge {
    /// Result files written with --csv or --jsonl
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<PathBuf>,
    #[command(flatten)]
    pub outputs: StudyOutputs,
}

/// Which runs of a study are made, and how.
#[derive(Args, Debug, Clone, PartialEq)]
pub struct StudyRuns {
    /// A parameter to vary. Give its values as a list (10,20,40) or as a range with a step size
    /// (0..30%:5). The study runs every combination of values
    ///
    /// NAME is a cluster property, 'PROPERTY of OBJECT', 'latency SITE SITE', 'jitter SITE SITE' or
    /// 'loss SITE SITE'. NAME can also be the name of a ${NAME} placeholder in a step or in the
    /// scenario file. With a scenario file, you can also vary 'delay SHARE' and 'interval DISK'.
    #[arg(long, value_name = "NAME=VALUES")]
    pub vary: Vec<Parameter>,
    #[command(flatten)]
    pub examined: Examined,
    /// The number of runs for each combination of parameter values. The runs use consecutive seeds
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..))]
    pub runs: u64,
    /// The first seed
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// The number of parallel runs. This setting does not affect the results [default: one per
    /// core]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=1_024))]
    pub threads: Option<u64>,
    /// Split the runs into N equal shards and run only shard K. Combine the results with
    /// `cluster study merge`
    #[arg(long, value_name = "K/N", default_value = "1/1")]
    pub shard: Shard,
    /// Do not start the study if it is expected to take longer than this number of hours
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
    /// Write the results to this CSV file. The file includes the command needed to reproduce each
    /// run
    #[arg(long, value_name = "FILE")]
    pub csv: Option<PathBuf>,
    /// Write the results to this JSON Lines file. The file includes the command needed to reproduce
    /// each run
    #[arg(long, value_name = "FILE")]
    pub jsonl: Option<PathBuf>,
    /// Write an HTML report with plots to this file
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
    /// Write the report's first plot to this SVG file
    #[arg(long, value_name = "FILE")]
    pub svg: Option<PathBuf>,
}

/// One of `count` consecutive parts of a study. Each part runs every combination of values with a
/// subset of the seeds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Shard {
    /// Zero-based, whereas the K of `--shard K/N` starts at 1.
    index: u64,
    count: u64,
}

impl Shard {
    pub(crate) fn is_whole(self) -> bool {
        self.count == 1
    }

    /// The numbers of this shard's runs in a study of `total` runs.
    pub(crate) fn runs(self, total: u64) -> std::ops::Range<u64> {
        // The first `total % count` shards get one extra run each.
        let start = |index: u64| index * (total / self.count) + index.min(total % self.count);
        start(self.index)..start(self.index + 1)
    }
}

impl FromStr for Shard {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Shard, &'static str> {
        if let Some((number, count)) = text.split_once('/')
            && let Ok(number) = number.parse::<u64>()
            && let Ok(count) = count.parse::<u64>()
            && (1..=count).contains(&number)
        {
            return Ok(Shard { index: number - 1, count });
        }
        Err("expected K/N with K from 1 to N, such as 3/16")
    }
}
