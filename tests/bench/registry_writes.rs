//! Latency and throughput of writes that are durable on a majority of three nodes.

use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use wolfden_tests::lab::Lab;
use wolfden_tests::rest_client::RestClient;
use wolfden_tests::test_dir::TestDir;

use crate::baselines::etcd;
use crate::baselines::hardware::{FDATASYNC, ROUND_TRIP};
use crate::benchmark::{Baseline, Benchmark, Measurement, Scale, Target};
use crate::http_load::{RequestSpec, median_latency_ms, throughput};

/// The number of values in the large key.
const VALUES: usize = 10_000;
/// Values written per request.
const BATCH_SIZE: usize = 1_000;

pub(crate) const ROWS: &[Benchmark] = &[
    Benchmark {
        name: "durable write, 3 nodes, one client, median",
        unit: "ms",
        measure: |_| with_lab(|node| median_latency_ms(&write_request(node))),
        baselines: &[
            Baseline {
                name: "etcd",
                required_tools: etcd::REQUIRED_TOOLS,
                measure: |_| {
                    etcd::with_leader(|member| median_latency_ms(&etcd::put_request(member)))
                },
            },
            FDATASYNC,
            ROUND_TRIP,
        ],
        target: Target::AtMost(0.6),
    },
    Benchmark {
        name: "durable writes, 3 nodes, 64 clients",
        unit: "writes/s",
        measure: |scale| with_lab(|node| throughput(64, run_duration(scale), &write_request(node))),
        baselines: &[Baseline {
            name: "etcd",
            required_tools: etcd::REQUIRED_TOOLS,
            measure: |scale| {
                etcd::with_leader(|member| {
                    throughput(64, run_duration(scale), &etcd::put_request(member))
                })
            },
        }],
        target: Target::AtLeast(12_000.0),
    },
    Benchmark {
        name: "write into a key with 10,000 values, median",
        unit: "ms",
        measure: |_| {
            with_lab(|node| {
                for first in (0..VALUES).step_by(BATCH_SIZE) {
                    let values: Vec<Value> = (first..first + BATCH_SIZE)
                        .map(|number| dword_value(&format!("V{number}")))
                        .collect();
                    node.request_ok("PUT", "/registry?key=Full", json!({ "Values": values }));
                }
                median_latency_ms(&write_request_for_key(node, "Full"))
            })
        },
        baselines: &[Baseline {
            name: "an empty key",
            required_tools: &[],
            measure: |_| with_lab(|node| median_latency_ms(&write_request_for_key(node, "Empty"))),
        }],
        target: Target::MaxRatio(1.5),
    },
];

fn run_duration(scale: Scale) -> Duration {
    Duration::from_secs(scale.pick(10, 2).into())
}

/// Starts three nodes and runs `measure` against the leader.
pub(crate) fn with_lab(measure: impl FnOnce(&RestClient) -> Measurement) -> Measurement {
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 3);
    lab.wait_until("/quorum", |quorum| quorum["Votes"] == 3 && quorum["Present"] == 3);
    let measurement = measure(&lab.node(&lab.leader()));
    lab.shutdown();
    measurement
}

fn dword_value(name: &str) -> Value {
    json!({ "Name": name, "Type": "REG_DWORD", "Value": 1 })
}

/// The write request for the load generator.
pub(crate) fn write_request(node: &RestClient) -> RequestSpec {
    write_request_for_key(node, "Bench")
}

fn write_request_for_key(node: &RestClient, key: &str) -> RequestSpec {
    RequestSpec {
        address: node.url().trim_start_matches("http://").to_owned(),
        method: Method::PUT,
        path: format!("/api/v1/registry?key={key}"),
        token: node.token().to_owned(),
        body: json!({ "Values": [dword_value("One")] }).to_string(),
    }
}
