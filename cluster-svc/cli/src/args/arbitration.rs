//! `cluster arbitration`

use std::path::PathBuf;

use anyhow::Context;
use clap::{Args, Subcommand, value_parser};
use wolfden_sim::arbitration::{self, MAX_DRIFT_PPM};

use super::Shard;

const MAX_RUNS: u64 = 1_000_000;
/// An hour.
const MAX_PAUSE_MS: u64 = 3_600_000;

/// `cluster arbitration`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum Arbitration {
    /// Test how the Arbitrate and Release entry points of a quorum resource type handle faults
    ///
    /// The test checks that the quorum device never has two owners at once. It also checks that a
    /// healthy node does not lose ownership, and that a node can acquire the device when the device
    /// has no owner. If a check fails, the command prints a minimal counterexample, saves it as a
    /// scenario and exits with code 1.
    Test(ArbitrationTest),
}

/// `cluster arbitration test`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct ArbitrationTest {
    /// The resource library
    pub library: String,
    /// Run the test in real time, using real Resource Monitors. This option is required for C and
    /// C++ libraries and for Windows DLLs
    #[arg(long, conflicts_with_all = ["drift", "trust_arbitrate"])]
    pub real: bool,
    /// The resource type [default: the library's only quorum-capable type]
    #[arg(long = "type", value_name = "NAME")]
    pub type_name: Option<String>,
    /// Set a private property. If you use --real, the value can contain the placeholder {dir}. The
    /// placeholder is replaced with the path of a folder that all the test nodes can access
    #[arg(long = "set", value_name = "NAME=VALUE", value_parser = parse_property)]
    pub properties: Vec<(String, String)>,
    /// The number of runs [default: 5000, or 100 with --real]
    #[arg(long, value_name = "COUNT", value_parser = value_parser!(u64).range(1..=MAX_RUNS))]
    pub runs: Option<u64>,
    /// Run the test once with this seed, and print the events of that run
    #[arg(
        long,
        value_name = "NUMBER",
        conflicts_with_all = ["runs", "shard"],
        value_parser = value_parser!(u64).range(0..u64::MAX)
    )]
    pub seed: Option<u64>,
    /// Split the runs into N equal shards and run only shard K
    #[arg(long, value_name = "K/N", default_value = "1/1")]
    pub shard: Shard,
    /// The number of parallel runs [default: one per core]. The default increases to eight per core
    /// for --real tests in which each run has its own quorum device folder
    #[arg(long, value_name = "COUNT", value_parser = value_parser!(u16).range(1..=1_024))]
    pub threads: Option<u16>,
    /// Continue after a violation, and count the runs that violate each invariant
    #[arg(long)]
    pub keep_going: bool,
    /// Print machine-readable progress to standard error
    #[arg(long)]
    pub progress: bool,
    /// The maximum number of competing nodes
    #[arg(
        long,
        value_name = "COUNT",
        default_value_t = 3,
        value_parser = value_parser!(u32).range(2..=8)
    )]
    pub nodes: u32,
    /// The maximum clock drift, such as 5% or 200ppm
    #[arg(long, value_name = "DRIFT", default_value = "0.1%", value_parser = parse_drift)]
    pub drift: u32,
    /// The longest pause, delay or timeout to inject, such as 500ms or 5s. Use 0 to disable these
    /// faults. The default is three times the duration of a quorum device takeover
    #[arg(long, value_name = "SPAN", value_parser = parse_pause)]
    pub max_pause: Option<u64>,
    /// The maximum time that the quorum device can remain without an owner. The default is the time
    /// that a cluster gives Arbitrate: 20 seconds or the type's GET_ARB_TIMEOUT, plus 6 for a share
    #[arg(long, value_name = "SECONDS", value_parser = value_parser!(u64).range(1..=3_600))]
    pub time_max: Option<u64>,
    /// Show how a violation would affect a cluster that relies only on the Arbitrate entry point to
    /// protect the witness. Normally, Wolfden also uses epoch numbers to block writes from a
    /// previous owner
    #[arg(long)]
    pub trust_arbitrate: bool,
    /// Save the counterexample to this file [default: INVARIANT.scenario]
    #[arg(long, value_name = "FILE")]
    pub scenario: Option<PathBuf>,
    /// Write the report, including a sequence diagram, as a self-contained HTML page
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
}

fn parse_property(text: &str) -> anyhow::Result<(String, String)> {
    let (name, value) = text.split_once('=').context("expected NAME=VALUE")?;
    anyhow::ensure!(
        !text.contains(['"', '\n']),
        "a scenario cannot contain a quotation mark or a line break"
    );
    Ok((name.to_owned(), value.to_owned()))
}

/// A span as in a scenario. A number without a unit is in milliseconds.
fn parse_pause(text: &str) -> anyhow::Result<u64> {
    let ms = text
        .parse()
        .ok()
        .or_else(|| wolfden_sim::scenario::parse_duration(text).map(|span| span.0));
    ms.filter(|ms| *ms <= MAX_PAUSE_MS)
        .context("expected a duration of up to 1h, such as 500ms, 5s or 2min")
}

fn parse_drift(text: &str) -> anyhow::Result<u32> {
    let ppm = arbitration::parse_drift(text).and_then(|ppm| u32::try_from(ppm).ok());
    ppm.filter(|ppm| *ppm <= MAX_DRIFT_PPM)
        .context("expected a drift from 0% to 50%, such as 5% or 200ppm")
}
