//! Failovers in virtual time: what it costs to find out where everything goes.

use std::process::Command;

use super::{Aim, Measured, Neighbour, Row, Scale, cpu_ms, pacemaker};
use crate::programs;

pub(super) const ROWS: &[Row] = &[
    Row {
        name: "failover simulated, 3 nodes x 200 resources, start included",
        unit: "ms CPU",
        ours: |scale| simulated(3, scale.of(200, 100)),
        neighbours: &[Neighbour {
            name: "crm_simulate",
            needs: &[("crm_simulate", "pacemaker-cli-utils")],
            measure: |scale| pacemaker::simulated(3, scale.of(200, 100)),
        }],
        aim: Aim::Times(0.1),
    },
    Row {
        name: "the same with 1,000 resources",
        unit: "ms CPU",
        ours: |scale| simulated(3, scale.of(1_000, 100)),
        neighbours: &[],
        aim: Aim::AtMost(50.0),
    },
    Row {
        name: "the same through `cluster scenario run`, with shared states",
        unit: "ms CPU",
        ours: |scale| scenario(scale.of(1_000, 100)),
        neighbours: &[],
        aim: Aim::AtMost(200.0),
    },
    Row {
        name: "failover simulated, 64 nodes x 5,000 resources, start included",
        unit: "ms CPU",
        ours: |scale| simulated(scale.of(64, 8), scale.of(5_000, 500)),
        neighbours: &[],
        aim: Aim::AtMost(1_000.0),
    },
    Row {
        name: "peak memory of that",
        unit: "MB",
        ours: |scale| memory(scale.of(64, 8), scale.of(5_000, 500)),
        neighbours: &[],
        aim: Aim::AtMost(200.0),
    },
    Row {
        name: "virtual node-seconds per second of CPU in a storm, all checks on",
        unit: "node-s/s",
        ours: speed,
        neighbours: &[],
        aim: Aim::AtLeast(1_000.0),
    },
];

/// All resources come online on so many nodes, then one of these is lost.
pub(super) fn simulated(nodes: u32, resources: u32) -> Measured {
    let mut command = Command::new(programs::large_cluster());
    cpu_ms(command.args([nodes.to_string(), resources.to_string()])).map(|(cpu, _)| cpu)
}

fn memory(nodes: u32, resources: u32) -> Measured {
    let (_, text) = cpu_ms(Command::new(programs::large_cluster()).args([nodes.to_string(), resources.to_string()]))?;
    let kib = text.rsplit(", ").next().and_then(|last| last.split(' ').next()?.parse::<f64>().ok());
    kib.map(|kib| kib * 1024.0 / 1e6).ok_or_else(|| format!("no memory in {text}"))
}

/// Three nodes with groups of five, each made by a line of a script; then a node is lost.
fn scenario(resources: u32) -> Measured {
    let mut script = "nodes 3\n".to_owned();
    for group in 0..resources / 5 {
        script += &format!("group G{group} on n{}\n", 3 - group % 3);
        script.extend((0..5).map(|number| format!("resource R{group}x{number} in G{group}\n")));
        script += &format!("online G{group}\n");
    }
    script += "begin\nkill n3\nuntil settled\nexpect n3 Down\nexpect G0 Online\n";
    let file = tempfile::NamedTempFile::with_suffix(".scenario").map_err(|error| error.to_string())?;
    std::fs::write(&file, script).map_err(|error| error.to_string())?;
    cpu_ms(Command::new(programs::cluster()).args(["scenario", "run", "--update"]).arg(file.path())).map(|(cpu, _)| cpu)
}

fn speed(_: Scale) -> Measured {
    let (_, text) = cpu_ms(Command::new(programs::cluster()).args(["--json", "sim", "--speed", "--seed", "1"]))?;
    let told: serde_json::Value = serde_json::from_str(&text).map_err(|error| error.to_string())?;
    told["node_seconds_per_cpu_second"].as_f64().ok_or_else(|| format!("no speed in {told}"))
}
