//! Changes that are safe on a majority of three nodes when they are answered.

use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};

use super::clients::{Wish, alone, together};
use super::floor::{FDATASYNC, ROUND_TRIP};
use super::{Aim, Measured, Neighbour, Row, Scale, etcd};
use crate::ground::Ground;
use crate::lab::Lab;
use crate::rest::Rest;

/// A key with many values.
const VALUES: usize = 10_000;
/// Values of one request.
const AT_ONCE: usize = 1_000;

pub(super) const ROWS: &[Row] = &[
    Row {
        name: "durable write, 3 nodes, one client, median",
        unit: "ms",
        ours: |_| with_lab(|node| alone(&write_to(node))),
        neighbours: &[
            Neighbour {
                name: "etcd",
                needs: etcd::NEEDS,
                measure: |_| etcd::with(|member| alone(&etcd::write_to(member))),
            },
            FDATASYNC,
            ROUND_TRIP,
        ],
        aim: Aim::AtMost(0.6),
    },
    Row {
        name: "durable writes, 3 nodes, 64 clients",
        unit: "writes/s",
        ours: |scale| with_lab(|node| together(64, seconds(scale), &write_to(node))),
        neighbours: &[Neighbour {
            name: "etcd",
            needs: etcd::NEEDS,
            measure: |scale| etcd::with(|member| together(64, seconds(scale), &etcd::write_to(member))),
        }],
        aim: Aim::AtLeast(12_000.0),
    },
    Row {
        name: "write into a key with 10,000 values, median",
        unit: "ms",
        ours: |_| {
            with_lab(|node| {
                for first in (0..VALUES).step_by(AT_ONCE) {
                    let values: Vec<Value> =
                        (first..first + AT_ONCE).map(|number| value(&format!("V{number}"))).collect();
                    node.change("PUT", "/registry?key=Full", json!({ "Values": values }));
                }
                alone(&write_into(node, "Full"))
            })
        },
        neighbours: &[Neighbour {
            name: "an empty key",
            needs: &[],
            measure: |_| with_lab(|node| alone(&write_into(node, "Empty"))),
        }],
        aim: Aim::Times(1.5),
    },
];

fn seconds(scale: Scale) -> Duration {
    Duration::from_secs(scale.of(10, 2).into())
}

/// Three nodes, and a client of the one that leads.
pub(super) fn with_lab(measure: impl FnOnce(&Rest) -> Measured) -> Measured {
    let ground = Ground::new();
    let lab = Lab::up(&ground, 3);
    lab.until("/quorum", |quorum| quorum["Votes"] == 3 && quorum["Present"] == 3);
    let measured = measure(&lab.node(&lab.leader()));
    lab.end();
    measured
}

fn value(name: &str) -> Value {
    json!({ "Name": name, "Type": "REG_DWORD", "Value": 1 })
}

/// What the clients of a node write.
pub(super) fn write_to(node: &Rest) -> Wish {
    write_into(node, "Bench")
}

fn write_into(node: &Rest, key: &str) -> Wish {
    Wish {
        address: node.url().trim_start_matches("http://").to_owned(),
        method: Method::PUT,
        path: format!("/api/v1/registry?key={key}"),
        token: node.token().to_owned(),
        body: json!({ "Values": [value("One")] }).to_string(),
    }
}
