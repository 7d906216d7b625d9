//! How cost scales with the number of resources, nodes and clients.

use std::time::Duration;

use crate::benchmark::{Measurement, Scale};
use crate::http_load::throughput;
use crate::plot::{Curve, draw};
use crate::registry_writes::{with_lab, write_request};
use crate::simulator;

const RESOURCES: [u32; 4] = [10, 100, 1_000, 10_000];
const NODES: [u32; 5] = [3, 8, 16, 32, 64];
const CLIENTS: [u32; 5] = [1, 4, 16, 64, 256];
/// The resource count used while the node count varies.
const FIXED_RESOURCES: u32 = 500;

/// Measures and plots the curves. Returns the SVG and the errors of failed measurements.
#[must_use]
pub(crate) fn measure_scaling(scale: Scale) -> (String, Vec<anyhow::Error>) {
    let mut errors = Vec::new();
    let mut to_point = |x: u32, measurement: Measurement| match measurement {
        Ok(value) => Some((f64::from(x), value)),
        Err(reason) => {
            errors.push(reason);
            None
        }
    };
    let point_count = |count: usize| if scale.is_quick { count / 2 } else { count };
    let resources = RESOURCES[..point_count(4)]
        .iter()
        .filter_map(|n| to_point(*n, simulator::simulate_failover(3, *n)))
        .collect();
    let nodes = NODES[..point_count(5)]
        .iter()
        .filter_map(|n| to_point(*n, simulator::simulate_failover(*n, FIXED_RESOURCES)))
        .collect();
    let duration = Duration::from_secs(scale.pick(5, 1).into());
    let mut clients = Vec::new();
    let measurement = with_lab(|node| {
        for count in &CLIENTS[..point_count(5)] {
            clients.push((
                f64::from(*count),
                throughput(*count as usize, duration, &write_request(node))?,
            ));
        }
        Ok(0.0)
    });
    errors.extend(measurement.err());
    let curves = [
        Curve {
            title: "simulated failover, 3 nodes",
            x: "resources",
            y: "ms CPU",
            points: resources,
        },
        Curve {
            title: "simulated failover, 500 resources",
            x: "nodes",
            y: "ms CPU",
            points: nodes,
        },
        Curve { title: "durable writes, 3 nodes", x: "clients", y: "writes/s", points: clients },
    ];
    (draw(&curves), errors)
}
