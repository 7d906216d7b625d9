//! `cluster sim --speed`.

use std::io::Write;

use anyhow::Result;
use wolfden_sim::storm::benchmark;

use super::{EXIT_FAILED, cpu_time, random_seed};
use crate::args::Sim;
use crate::output::write_text;

/// Duration of the speed benchmark, in virtual seconds.
const BUSY_SECONDS: u64 = 60;
/// The target speed, in virtual node-seconds per CPU second.
const TARGET_SPEED: f64 = 1_000.0;

/// Measures how fast this machine simulates a busy cluster.
pub(super) fn run(options: &Sim, is_json: bool, out: &mut dyn Write) -> Result<u8> {
    let seed = options.seed.unwrap_or_else(random_seed);
    let before = cpu_time();
    let outcome = benchmark::run_benchmark(seed, BUSY_SECONDS);
    let cpu_seconds = cpu_time().saturating_sub(before).as_secs_f64().max(0.001);
    let node_seconds =
        std::time::Duration::from_secs(benchmark::NODES * BUSY_SECONDS).as_secs_f64();
    let rate = node_seconds / cpu_seconds;

    let text = match is_json {
        true => format!(
            "{}\n",
            serde_json::json!({
                "Seed": seed,
                "Nodes": benchmark::NODES,
                "WritesPerSecond": benchmark::WRITES_PER_S,
                "VirtualSeconds": BUSY_SECONDS,
                "Acknowledged": outcome.acknowledged,
                "Steps": outcome.steps,
                "CpuSeconds": cpu_seconds,
                "NodeSecondsPerCpuSecond": rate,
            })
        ),
        false => format!(
            "{rate:.0} virtual node-seconds per CPU second (target: {TARGET_SPEED:.0}): {} nodes, \
             a disk witness and {} writes per second for {BUSY_SECONDS} virtual s in \
             {cpu_seconds:.2} s of CPU time; {} writes acknowledged, {} steps, every invariant \
             checked after each\n",
            benchmark::NODES,
            benchmark::WRITES_PER_S,
            outcome.acknowledged,
            outcome.steps
        ),
    };
    write_text(out, &text)?;
    Ok(if outcome.violation.is_none() { 0 } else { EXIT_FAILED })
}
