//! The CPU and memory cost of simulated failovers.

use std::process::Command;
use std::time::Instant;

use anyhow::{Context, ensure};
use wolfden_tests::artifacts;

use crate::baselines::pacemaker_simulator;
use crate::benchmark::{Baseline, Benchmark, Measurement, Scale, Target};
use crate::cpu_time::cpu_ms;

pub(crate) const ROWS: &[Benchmark] = &[
    Benchmark {
        name: "simulated failover, 3 nodes x 200 resources",
        unit: "ms CPU",
        measure: |scale| simulate_failover(3, scale.pick(200, 100)),
        baselines: &[Baseline {
            name: "crm_simulate",
            required_tools: &[("crm_simulate", "pacemaker-cli-utils")],
            measure: |scale| pacemaker_simulator::simulate_failover(3, scale.pick(200, 100)),
        }],
        target: Target::MaxRatio(0.1),
    },
    Benchmark {
        name: "simulated failover, 3 nodes x 1,000 resources",
        unit: "ms CPU",
        measure: |scale| simulate_failover(3, scale.pick(1_000, 100)),
        baselines: &[],
        target: Target::AtMost(50.0),
    },
    Benchmark {
        name: "simulated failover with `cluster scenario run`, 3 nodes x 1,000 resources",
        unit: "ms CPU",
        measure: |scale| scenario_cpu_ms(scale.pick(1_000, 100)),
        baselines: &[],
        target: Target::AtMost(200.0),
    },
    Benchmark {
        name: "simulated failover, 64 nodes x 5,000 resources",
        unit: "ms CPU",
        measure: |scale| simulate_failover(scale.pick(64, 8), scale.pick(5_000, 500)),
        baselines: &[],
        target: Target::AtMost(1_000.0),
    },
    Benchmark {
        name: "peak memory of a simulation, 64 nodes x 5,000 resources",
        unit: "MB",
        measure: |scale| peak_memory_mb(scale.pick(64, 8), scale.pick(5_000, 500)),
        baselines: &[],
        target: Target::AtMost(200.0),
    },
    Benchmark {
        name: "virtual node-seconds per second of CPU in a storm, all checks on",
        unit: "node-s/s",
        measure: storm_speed,
        baselines: &[],
        target: Target::AtLeast(1_000.0),
    },
    Benchmark {
        name: "random storms per second of CPU, all checks on",
        unit: "storms/s",
        measure: storms_per_cpu_second,
        baselines: &[],
        target: Target::AtLeast(30.0),
    },
    Benchmark {
        name: "speedup of a study on two cores",
        unit: "times",
        measure: study_speedup,
        baselines: &[],
        target: Target::AtLeast(1.8),
    },
    Benchmark {
        name: "arbitration test of the built-in disk algorithm",
        unit: "runs/min",
        measure: arbitration_runs_per_minute,
        baselines: &[],
        target: Target::AtLeast(30_000.0),
    },
];

/// By wall time, with the calibration and the search for the limits.
fn arbitration_runs_per_minute(scale: Scale) -> Measurement {
    let library = artifacts::built("libarbitration_algorithms.so");
    let (seeds, dir): (u32, _) = (scale.pick(10_000, 500), tempfile::tempdir()?);
    let mut command = Command::new(artifacts::cluster());
    command
        .args(["arbitration", "test", "--type", "Built-in Disk", "--runs", &seeds.to_string()])
        .arg(library);
    let started = Instant::now();
    let text = String::from_utf8(command.current_dir(dir.path()).output()?.stdout)?;
    ensure!(text.starts_with("No violation"), "not all seeds have run: {text}");
    Ok(f64::from(seeds) * 60.0 / started.elapsed().as_secs_f64())
}

/// CPU ms to start all resources and then fail one node.
pub(crate) fn simulate_failover(nodes: u32, resources: u32) -> Measurement {
    let mut command = Command::new(artifacts::built("examples/large_cluster"));
    cpu_ms(command.args([nodes.to_string(), resources.to_string()])).map(|(cpu, _)| cpu)
}

fn peak_memory_mb(nodes: u32, resources: u32) -> Measurement {
    let (_, text) = cpu_ms(
        Command::new(artifacts::built("examples/large_cluster"))
            .args([nodes.to_string(), resources.to_string()]),
    )?;
    let kib = text.rsplit(", ").next().and_then(|last| last.split(' ').next()?.parse::<f64>().ok());
    kib.map(|kib| kib * 1024.0 / 1e6).with_context(|| format!("no memory in {text}"))
}

/// CPU ms of a scenario in which three nodes run groups of five resources and one node is killed.
fn scenario_cpu_ms(resources: u32) -> Measurement {
    let mut script = "nodes 3\n".to_owned();
    for group in 0..resources / 5 {
        script += &format!("group G{group} on n{}\n", 3 - group % 3);
        script.extend((0..5).map(|number| format!("resource R{group}x{number} in G{group}\n")));
        script += &format!("online G{group}\n");
    }
    script += "begin\nkill n3\nuntil settled\nexpect n3 Down\nexpect G0 Online\n";
    let file = tempfile::NamedTempFile::with_suffix(".scenario")?;
    std::fs::write(&file, script)?;
    cpu_ms(
        Command::new(artifacts::cluster()).args(["scenario", "run", "--update"]).arg(file.path()),
    )
    .map(|(cpu, _)| cpu)
}

/// The wall time of a study with one thread, divided by that with two.
fn study_speedup(scale: Scale) -> Measurement {
    ensure!(std::thread::available_parallelism()?.get() > 1, "this machine has one core");
    let file = tempfile::NamedTempFile::with_suffix(".scenario")?;
    let script = "nodes 4 timing real\nshare W\nquorum node and share W\ngroup Web on n1\n\
        resource App in Web\nonline Web\n\
        begin\nkill n1\nuntil settled\n";
    std::fs::write(&file, script)?;
    let runs = scale.pick(300, 5).to_string();
    let seconds = |threads: &str| -> Measurement {
        let mut command = Command::new(artifacts::cluster());
        command.args([
            "study",
            "--vary",
            "SameSubnetThreshold=10,20,40",
            "--runs",
            &runs,
            "--threads",
            threads,
        ]);
        let started = Instant::now();
        let output = command.arg(file.path()).output()?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Ok(started.elapsed().as_secs_f64())
    };
    Ok(seconds("1")? / seconds("2")?)
}

fn storms_per_cpu_second(scale: Scale) -> Measurement {
    let count: u32 = scale.pick(100, 5);
    let (used_ms, _) = cpu_ms(Command::new(artifacts::cluster()).args([
        "sim",
        "--seed",
        "0",
        "--runs",
        &count.to_string(),
    ]))?;
    Ok(f64::from(count) * 1_000.0 / used_ms)
}

fn storm_speed(_: Scale) -> Measurement {
    let (_, text) = cpu_ms(
        Command::new(artifacts::cluster()).args(["--json", "sim", "--speed", "--seed", "1"]),
    )?;
    let report: serde_json::Value = serde_json::from_str(&text)?;
    report["NodeSecondsPerCpuSecond"].as_f64().with_context(|| format!("no speed in {report}"))
}
