//! Benchmarks with real processes: start time, failover time and idle cost.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::ensure;
use serde_json::{Value, json};
use wolfden_tests::lab::Lab;
use wolfden_tests::rest_client::RestClient;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::web_failover::{KillMethod, measure_outage};
use wolfden_tests::{groups, hundred_resources};

use crate::baselines::{corosync, etcd};
use crate::benchmark::{Baseline, Benchmark, Measurement, Scale, Target};
use crate::cpu_time::process_cpu_ms;

const MB_PER_MIB: f64 = 1.048_576;
/// Resources per group.
pub(crate) const RESOURCES_PER_GROUP: u32 = 20;
/// A size that Pacemaker can also start on 2 cores; with 1,000 its daemons time each other out.
/// Each of 3 nodes has two groups.
const COMPARISON_RESOURCES: u32 = 120;
/// How many clients create the resources at a time.
const CREATING_CLIENTS: usize = 8;
/// How long everything may take to come online.
const ONLINE_TIMEOUT: Duration = Duration::from_secs(600);
/// Time for startup activity to subside before idle measurements.
pub(crate) const SETTLE_TIME: Duration = Duration::from_secs(5);

pub(crate) const ROWS: &[Benchmark] = &[
    Benchmark {
        name: "bringing 1,000 resources online, 3 nodes",
        unit: "s",
        measure: |scale| with_resources(scale.pick(1_000, 100), |_, took| Ok(took)),
        baselines: &[],
        target: Target::AtMost(1.5),
    },
    Benchmark {
        name: "failover after detection, 1,000 resources",
        unit: "s",
        measure: |scale| with_resources(scale.pick(1_000, 100), |lab, _| failover_secs(lab)),
        baselines: &[],
        target: Target::AtMost(0.2),
    },
    Benchmark {
        name: "failover after detection, 8,000 resources",
        unit: "s",
        measure: |scale| with_resources(scale.pick(8_000, 500), |lab, _| failover_secs(lab)),
        baselines: &[],
        // Eight times the aim for 1,000 resources.
        target: Target::AtMost(1.6),
    },
    Benchmark {
        name: "anonymous memory of a lab with 8,000 resources, before or after failover, whichever \
            is higher",
        unit: "MB",
        measure: |scale| {
            with_resources(scale.pick(8_000, 500), |lab, _| memory_around_failover_mb(lab))
        },
        baselines: &[],
        target: Target::AtMost(700.0),
    },
    Benchmark {
        name: "anonymous memory of a lab with 100 resources after 10,000 group moves",
        unit: "MB",
        measure: |scale| memory_after_moves_mb(scale.pick(10_000, 200)),
        baselines: &[],
        target: Target::AtMost(200.0),
    },
    Benchmark {
        name: "bringing 120 resources online, 3 nodes",
        unit: "s",
        measure: |_| with_resources(COMPARISON_RESOURCES, |_, took| Ok(took)),
        baselines: &[Baseline {
            name: corosync::NAME,
            required_tools: corosync::REQUIRED_TOOLS,
            measure: |_| corosync::measure_start(COMPARISON_RESOURCES),
        }],
        target: Target::MaxRatio(0.1),
    },
    Benchmark {
        name: "failover after detection, 120 resources",
        unit: "s",
        measure: |_| with_resources(COMPARISON_RESOURCES, |lab, _| failover_secs(lab)),
        baselines: &[Baseline {
            name: corosync::NAME,
            required_tools: corosync::REQUIRED_TOOLS,
            measure: |_| corosync::measure_failover(COMPARISON_RESOURCES),
        }],
        target: Target::MaxRatio(0.1),
    },
    Benchmark {
        name: "outage for a web client when the owner is killed, detection time 1 s",
        unit: "s",
        measure: |_| Ok(measure_outage(false, KillMethod::LabKill).as_secs_f64()),
        baselines: &[],
        target: Target::AtMost(1.5),
    },
    Benchmark {
        name: "outage for a web client when the killed owner is also the Raft leader",
        unit: "s",
        measure: |_| Ok(measure_outage(true, KillMethod::Sigkill).as_secs_f64()),
        baselines: &[],
        target: Target::AtMost(1.5),
    },
    Benchmark {
        name: "restart of a lab until its 100 resources are online",
        unit: "s",
        measure: |_| after_restart(|_, took| took.as_secs_f64()),
        baselines: &[],
        target: Target::AtMost(3.0),
    },
    Benchmark {
        name: "anonymous memory of a lab with 100 resources",
        unit: "MiB",
        measure: |_| after_restart(|lab, _| anonymous_memory_mib(lab)),
        baselines: &[],
        target: Target::AtMost(55.0),
    },
    Benchmark {
        name: "CPU of 3 idle nodes",
        unit: "ms CPU per s",
        measure: |scale| idle_cpu_rate(3, scale),
        baselines: &[
            Baseline {
                name: "etcd",
                required_tools: etcd::REQUIRED_TOOLS,
                measure: |scale| {
                    etcd::with_leader_and_pids(|_, processes| Ok(cpu_rate(processes, scale)))
                },
            },
            Baseline {
                name: corosync::NAME,
                required_tools: corosync::REQUIRED_TOOLS,
                measure: corosync::measure_idle_cpu,
            },
        ],
        target: Target::AtMost(10.0),
    },
    Benchmark {
        name: "CPU of 16 idle nodes",
        unit: "ms CPU per s",
        measure: |scale| idle_cpu_rate(16, scale),
        baselines: &[],
        target: Target::AtMost(30.0),
    },
];

/// Starts a lab with `count` IP Address resources, and passes it to `measure` with the seconds they
/// took to come online.
fn with_resources(count: u32, measure: impl FnOnce(&Lab, f64) -> Measurement) -> Measurement {
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 3);
    lab.wait_until("/quorum", |quorum| quorum["Votes"] == 3 && quorum["Present"] == 3);
    let names: Vec<String> =
        (0..count / RESOURCES_PER_GROUP).map(|number| format!("G{number}")).collect();
    std::thread::scope(|scope| {
        for first in 0..CREATING_CLIENTS {
            let (url, names) = (lab.url(), &names);
            scope.spawn(move || {
                let client = RestClient::new(url);
                for (number, group) in
                    names.iter().enumerate().skip(first).step_by(CREATING_CLIENTS)
                {
                    create_group(&client, number, group, RESOURCES_PER_GROUP);
                }
            });
        }
    });
    let started_at = Instant::now();
    for (number, group) in names.iter().enumerate() {
        let node = format!("n{}", number % 3 + 1);
        lab.request_ok("POST", &format!("/groups/{group}/online"), json!({ "Node": node }));
    }
    wait_until_online(&lab, None);
    let measurement = measure(&lab, started_at.elapsed().as_secs_f64());
    // An orderly shutdown of thousands of resources can take longer than `Lab::shutdown` waits.
    lab.cut_power();
    measurement
}

fn create_group(client: &RestClient, number: usize, group: &str, resources: u32) {
    groups::create(client, group);
    for last in 1..=resources {
        let address =
            json!({ "Address": format!("127.{}.{}.{last}", 79 + number / 256, number % 256) });
        groups::create_resource(client, group, &format!("{group} {last}"), "IP Address", address);
    }
}

/// Waits until all benchmark groups are online on nodes other than `lost`.
fn wait_until_online(lab: &Lab, lost: Option<&str>) {
    let is_online = |group: &&Value| {
        group["State"] == "Online" && lost.is_none_or(|lost| group["OwnerNode"] != lost)
    };
    lab.wait_until_timeout(ONLINE_TIMEOUT, "/groups", |list| {
        let bench_groups = list
            .as_array()
            .into_iter()
            .flatten()
            .filter(|g| g["Name"].as_str().is_some_and(|n| n.starts_with('G')));
        let (online, pending): (Vec<&Value>, Vec<&Value>) = bench_groups.partition(is_online);
        !online.is_empty() && pending.is_empty()
    });
}

/// Kills a node. It is an error if that interrupts a resource on another one.
fn failover_secs(lab: &Lab) -> Measurement {
    let detection = lab.get("/cluster")["DetectionMs"].as_f64().unwrap_or_default() / 1000.0;
    let leader = lab.leader();
    let lost = if leader == "n3" { "n2" } else { "n3" };
    let undisturbed = online_for_ms(lab, lost);
    ensure!(!undisturbed.is_empty(), "no resource is online on the other nodes");
    let started_at = Instant::now();
    lab.node_action(lost, "kill");
    wait_until_online(lab, Some(lost));
    let seconds = started_at.elapsed().as_secs_f64() - detection;
    // One that was restarted cannot have come online before the loss was detected.
    let least_age_ms = (seconds + detection / 2.0) * 1000.0;
    let running = online_for_ms(lab, lost);
    let interrupted = undisturbed
        .keys()
        .filter(|name| running.get(*name).is_none_or(|age| *age < least_age_ms))
        .count();
    ensure!(
        interrupted == 0,
        "{interrupted} resources of the nodes that were not killed were interrupted"
    );
    Ok(seconds)
}

/// For how long each resource has been online that runs on another node than `except`, by its name.
fn online_for_ms(lab: &Lab, except: &str) -> BTreeMap<String, f64> {
    let resources = lab.get("/resources");
    let is_counted =
        |resource: &&Value| resource["State"] == "Online" && resource["OwnerNode"] != except;
    let entry = |resource: &Value| {
        Some((resource["Name"].as_str()?.to_owned(), resource["SinceMs"].as_f64()?))
    };
    resources.as_array().into_iter().flatten().filter(is_counted).filter_map(entry).collect()
}

fn memory_around_failover_mb(lab: &Lab) -> Measurement {
    let before = anonymous_memory_mib(lab);
    failover_secs(lab)?;
    Ok(before.max(anonymous_memory_mib(lab)) * MB_PER_MIB)
}

/// Moves 20 groups of 5 resources from node to node, `moves` times in all.
fn memory_after_moves_mb(moves: u32) -> Measurement {
    const GROUPS: usize = 20;
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 3);
    std::thread::scope(|scope| {
        for number in 0..GROUPS {
            let client = RestClient::new(lab.url());
            scope.spawn(move || {
                let group = format!("G{number}");
                create_group(&client, number, &group, 5);
                groups::bring_online(&client, &group);
                for _ in 0..moves as usize / GROUPS {
                    client.post_and_wait(&format!("/groups/{group}/move"), json!({}));
                }
            });
        }
    });
    let memory_mb = anonymous_memory_mib(&lab) * MB_PER_MIB;
    lab.shutdown();
    Ok(memory_mb)
}

fn after_restart(measure: impl FnOnce(&Lab, Duration) -> f64) -> Measurement {
    let test_dir = TestDir::new();
    let (lab, elapsed) = hundred_resources::restart(&test_dir);
    let measurement = measure(&lab, elapsed);
    lab.shutdown();
    Ok(measurement)
}

/// Anonymous memory of the lab, its services and their monitors, once health checks have run.
fn anonymous_memory_mib(lab: &Lab) -> f64 {
    std::thread::sleep(SETTLE_TIME + Duration::from_secs(1));
    let cluster_processes =
        lab.processes().into_iter().filter(|process| process.is_cluster_process());
    cluster_processes
        .filter_map(|process| process.memory())
        .map(|(_, anonymous_kib)| anonymous_kib as f64 / 1024.0)
        .sum()
}

fn idle_cpu_rate(nodes: u32, scale: Scale) -> Measurement {
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, nodes);
    lab.wait_until("/nodes", |list| {
        list.as_array().is_some_and(|list| {
            list.iter().filter(|n| n["State"] == "Up").count() == nodes as usize
        })
    });
    std::thread::sleep(SETTLE_TIME);
    let processes: Vec<u32> =
        lab.processes().iter().filter_map(|process| u32::try_from(process.id).ok()).collect();
    let rate = cpu_rate(&processes, scale);
    lab.shutdown();
    Ok(rate)
}

/// Combined CPU usage of these processes, in ms per second.
pub(crate) fn cpu_rate(processes: &[u32], scale: Scale) -> f64 {
    let cpu_time_ms = || processes.iter().map(|id| process_cpu_ms(*id)).sum::<f64>();
    let (before, started_at) = (cpu_time_ms(), Instant::now());
    std::thread::sleep(Duration::from_secs(scale.pick(20, 5).into()));
    (cpu_time_ms() - before) / started_at.elapsed().as_secs_f64()
}
