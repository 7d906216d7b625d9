//! Clusters of real processes: how soon everything runs, how soon again when a node dies, and what they need when nothing happens.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::{Aim, Measured, Neighbour, Row, Scale, corosync, cpu_fields, etcd};
use crate::ground::Ground;
use crate::lab::Lab;
use crate::web_failover::{Death, outage};
use crate::{groups, hundred_resources};

/// Resources of a group.
pub(super) const IN_A_GROUP: u32 = 20;
/// As many as Pacemaker starts on 2 cores, too: with 1,000 its daemons take each other for dead. Each of 3 nodes has two groups.
const FEW: u32 = 120;
/// How long everything may take to come online.
const LIMIT: Duration = Duration::from_secs(600);
/// A cluster that has just started has things to do for a while.
pub(super) const SETTLE: Duration = Duration::from_secs(5);

pub(super) const ROWS: &[Row] = &[
    Row {
        name: "1,000 resources of a lab online, 3 nodes",
        unit: "s",
        ours: |scale| with_resources(scale.of(1_000, 100), |_, took| Ok(took)),
        neighbours: &[],
        aim: Aim::AtMost(1.5),
    },
    Row {
        name: "kill of a node until its resources are online elsewhere, after detection, 1,000 resources",
        unit: "s",
        ours: |scale| with_resources(scale.of(1_000, 100), |lab, _| Ok(failover(lab))),
        neighbours: &[],
        aim: Aim::AtMost(0.2),
    },
    Row {
        name: "120 resources of a lab online, 3 nodes",
        unit: "s",
        ours: |_| with_resources(FEW, |_, took| Ok(took)),
        neighbours: &[Neighbour { name: corosync::NAME, needs: corosync::NEEDS, measure: |_| corosync::start(FEW) }],
        aim: Aim::Times(0.1),
    },
    Row {
        name: "kill of a node until its resources are online elsewhere, after detection, 120 resources",
        unit: "s",
        ours: |_| with_resources(FEW, |lab, _| Ok(failover(lab))),
        neighbours: &[Neighbour { name: corosync::NAME, needs: corosync::NEEDS, measure: |_| corosync::failover(FEW) }],
        aim: Aim::Times(0.1),
    },
    Row {
        name: "outage for a web client when the owner is killed, detection time 1 s",
        unit: "s",
        ours: |_| Ok(outage(false, Death::Button).as_secs_f64()),
        neighbours: &[],
        aim: Aim::AtMost(1.5),
    },
    Row {
        name: "the same when the owner leads the log",
        unit: "s",
        ours: |_| Ok(outage(true, Death::KillNine).as_secs_f64()),
        neighbours: &[],
        aim: Aim::AtMost(1.5),
    },
    Row {
        name: "restart of a lab until its 100 resources are online",
        unit: "s",
        ours: |_| after_restart(|_, took| took.as_secs_f64()),
        neighbours: &[],
        aim: Aim::AtMost(3.0),
    },
    Row {
        name: "anonymous memory of all its processes",
        unit: "MiB",
        ours: |_| after_restart(|lab, _| memory(lab)),
        neighbours: &[],
        aim: Aim::AtMost(55.0),
    },
    Row {
        name: "CPU of 3 idle nodes",
        unit: "ms CPU per s",
        ours: |scale| idle(3, scale),
        neighbours: &[
            Neighbour {
                name: "etcd",
                needs: etcd::NEEDS,
                measure: |scale| etcd::with_processes(|_, processes| Ok(rate(processes, scale))),
            },
            Neighbour { name: corosync::NAME, needs: corosync::NEEDS, measure: corosync::idle },
        ],
        aim: Aim::AtMost(5.0),
    },
    Row {
        name: "CPU of 16 idle nodes",
        unit: "ms CPU per s",
        ours: |scale| idle(16, scale),
        neighbours: &[],
        aim: Aim::AtMost(30.0),
    },
];

/// A lab with addresses in groups, and the seconds that they took to come online.
fn with_resources(count: u32, measure: impl FnOnce(&Lab, f64) -> Measured) -> Measured {
    let ground = Ground::new();
    let lab = Lab::up(&ground, 3);
    lab.until("/quorum", |quorum| quorum["Votes"] == 3 && quorum["Present"] == 3);
    let names: Vec<String> = (0..count / IN_A_GROUP).map(|number| format!("G{number}")).collect();
    for (number, group) in names.iter().enumerate() {
        groups::group(&lab, group);
        for last in 1..=IN_A_GROUP {
            let address = json!({ "Address": format!("127.79.{number}.{last}") });
            groups::resource(&lab, group, &format!("{group} {last}"), "IP Address", address);
        }
    }
    let begun = Instant::now();
    for (number, group) in names.iter().enumerate() {
        let node = format!("n{}", number % 3 + 1);
        lab.change("POST", &format!("/groups/{group}/online"), json!({ "Node": node }));
    }
    until_online(&lab, None);
    let measured = measure(&lab, begun.elapsed().as_secs_f64());
    lab.end();
    measured
}

/// Until all that was made here is online on another node than `lost`.
fn until_online(lab: &Lab, lost: Option<&str>) {
    let is_there = |group: &&Value| group["State"] == "Online" && lost.is_none_or(|lost| group["OwnerNode"] != lost);
    lab.until_within(LIMIT, "/groups", |all| {
        let ours =
            all.as_array().into_iter().flatten().filter(|g| g["Name"].as_str().is_some_and(|n| n.starts_with('G')));
        let (there, away): (Vec<&Value>, Vec<&Value>) = ours.partition(is_there);
        !there.is_empty() && away.is_empty()
    });
}

fn failover(lab: &Lab) -> f64 {
    let detection = lab.get("/cluster")["DetectionMs"].as_f64().unwrap_or_default() / 1000.0;
    let leader = lab.leader();
    let lost = if leader == "n3" { "n2" } else { "n3" };
    let begun = Instant::now();
    lab.press(lost, "kill");
    until_online(lab, Some(lost));
    begun.elapsed().as_secs_f64() - detection
}

fn after_restart(measure: impl FnOnce(&Lab, Duration) -> f64) -> Measured {
    let ground = Ground::new();
    let (lab, took) = hundred_resources::restart(&ground);
    let measured = measure(&lab, took);
    lab.end();
    Ok(measured)
}

/// Of the lab, its services and their monitors, in MiB, once health checks have run.
fn memory(lab: &Lab) -> f64 {
    std::thread::sleep(SETTLE + Duration::from_secs(1));
    let ours = lab.processes().into_iter().filter(|process| process.is_ours());
    ours.filter_map(|process| process.memory()).map(|(_, anonymous_kib)| anonymous_kib as f64 / 1024.0).sum()
}

fn idle(nodes: u32, scale: Scale) -> Measured {
    let ground = Ground::new();
    let lab = Lab::up(&ground, nodes);
    lab.until("/nodes", |all| {
        all.as_array().is_some_and(|all| all.iter().filter(|n| n["State"] == "Up").count() == nodes as usize)
    });
    std::thread::sleep(SETTLE);
    let processes: Vec<u32> = lab.processes().iter().filter_map(|process| u32::try_from(process.id).ok()).collect();
    let rate = rate(&processes, scale);
    lab.end();
    Ok(rate)
}

/// What processes need together, while nobody asks them for anything.
pub(super) fn rate(processes: &[u32], scale: Scale) -> f64 {
    let spent = || processes.iter().map(|id| cpu_fields(&id.to_string(), 11)).sum::<f64>();
    let (before, begun) = (spent(), Instant::now());
    std::thread::sleep(Duration::from_secs(scale.of(20, 5).into()));
    (spent() - before) / begun.elapsed().as_secs_f64()
}
