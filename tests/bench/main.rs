//! `cargo xtask bench`: measures Wolfden against comparable programs.
//!
//! Each benchmark is one row of the report. Wolfden and its baselines alternate within a run, so
//! that they see the same machine load; the median of three rounds is reported. A baseline that is
//! not installed is reported as such and skipped. A missed target is shown in the table and is not
//! a failure.

mod baselines;
mod benchmark;
mod call_latency;
mod cpu_time;
mod dashboard;
mod http_load;
mod plot;
mod registry_writes;
mod report;
mod scaling;
mod separate_machines;
mod simulator;
mod startup_and_failover;
mod verifier;

use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Result, anyhow, bail};
use clap::Parser;
use wolfden_tests::artifacts;

use crate::benchmark::{BenchResult, Benchmark, Scale};

/// The page of the book that shows the results.
const PAGE: &str = "docs/reference/speed.md";

/// Benchmark Wolfden against comparable programs. Each figure is the median of three rounds.
#[derive(Parser)]
#[command(bin_name = "cargo xtask bench")]
struct Options {
    /// Run only the benchmarks whose names contain one of these words
    words: Vec<String>,
    /// Use smaller workloads. The performance targets do not apply
    #[arg(long)]
    quick: bool,
    /// Write the table and the plot to docs/reference/speed.md
    #[arg(long, conflicts_with_all = ["quick", "words"])]
    keep: bool,
}

fn main() -> ExitCode {
    match run(&Options::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("bench: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn run(options: &Options) -> Result<()> {
    if cfg!(debug_assertions) {
        bail!("this is not a release build; run `cargo xtask bench`");
    }
    let scale = Scale { is_quick: options.quick };
    let is_wanted = |row: &Benchmark| {
        options.words.is_empty() || options.words.iter().any(|w| row.name.contains(w))
    };
    let mut outcomes = Vec::new();
    for row in benchmarks().into_iter().filter(is_wanted) {
        eprintln!("measuring: {}", row.name);
        outcomes.push(BenchResult::measure(row, scale));
    }
    if outcomes.is_empty() {
        return Err(anyhow!(
            "no row has any of {:?} in its name; {PAGE} lists the rows",
            options.words
        ));
    }
    let machine = if scale.is_quick {
        format!("{}, smaller sizes", describe_machine())
    } else {
        describe_machine()
    };
    let table = report::markdown(&outcomes, &machine);
    println!("{table}");
    let folder = artifacts::root().join("target/bench");
    write_creating_folders(&folder.join("bench.md"), &table)?;
    write_creating_folders(
        &folder.join("bench.json"),
        &format!("{:#}\n", report::to_json(&outcomes, &machine)),
    )?;
    if options.words.is_empty() {
        eprintln!("measuring: growth");
        let (plot, errors) = scaling::measure_scaling(scale);
        errors.iter().for_each(|error| eprintln!("not measured: {error:#}"));
        write_creating_folders(&folder.join("growth.svg"), &plot)?;
        if options.keep {
            write_creating_folders(&artifacts::root().join("docs/images/growth.svg"), &plot)?;
            update_page(&table)?;
        }
    }
    println!("The results are in {}", folder.display());
    match outcomes.iter().find(|outcome| outcome.wolfden.is_err()) {
        Some(outcome) => Err(anyhow!("not measured: {}", outcome.benchmark.name)),
        None => Ok(()),
    }
}

fn benchmarks() -> Vec<Benchmark> {
    [
        simulator::ROWS,
        startup_and_failover::ROWS,
        separate_machines::ROWS,
        registry_writes::ROWS,
        call_latency::ROWS,
        dashboard::ROWS,
        verifier::ROWS,
    ]
    .concat()
}

fn update_page(table: &str) -> Result<()> {
    let path = artifacts::root().join(PAGE);
    let page = std::fs::read_to_string(&path).with_context(|| path.display().to_string())?;
    let section = format!(
        "{table}\n![How performance scales with the number of resources, nodes and \
         clients](../images/growth.svg)\n"
    );
    let page = report::replace_section(&page, &section)
        .with_context(|| format!("{PAGE} has lost its markers"))?;
    write_creating_folders(&path, &page)
}

fn write_creating_folders(path: &Path, text: &str) -> Result<()> {
    let context = || path.display().to_string();
    std::fs::create_dir_all(path.parent().unwrap_or(Path::new("."))).with_context(context)?;
    std::fs::write(path, text).with_context(context)
}

/// Where and when it was measured.
fn describe_machine() -> String {
    let cpus = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let mut models = cpus
        .lines()
        .filter_map(|line| line.strip_prefix("model name")?.split_once(": "))
        .map(|(_, name)| name);
    let model = models.next().unwrap_or("an unknown processor");
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let today = std::process::Command::new("date").arg("+%Y-%m-%d").output().ok();
    let today = today.and_then(|output| String::from_utf8(output.stdout).ok()).unwrap_or_default();
    format!("{cores} cores of {model}, {}", today.trim())
}
