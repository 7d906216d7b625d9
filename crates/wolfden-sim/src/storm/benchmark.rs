//! A busy cluster of five nodes and a disk witness, for measuring simulator speed. Every invariant
//! is checked, as in a storm, and there are no faults.

use wolfden_api::NodeId;
use wolfden_engine::quorum::Model;

use super::{Action, Kind, Outcome, Settings, TimedAction, run_with_actions};
use crate::sabotage::Sabotage;
use crate::world::FaultRates;

/// Nodes of the busy cluster.
pub const NODES: u64 = 5;
/// Writes per virtual second.
pub const WRITES_PER_S: u64 = 200;
/// Bursts of writes per virtual second.
const BURSTS_PER_S: u64 = 50;

/// Runs the benchmark for the given virtual seconds. Speed is `nodes x seconds` over the CPU time
/// taken; cluster setup counts towards the CPU time but not the seconds.
#[must_use]
pub fn run_benchmark(seed: u64, seconds: u64) -> Outcome {
    let fault_rates = FaultRates { max_delay_ms: 2, max_disk_ms: 3, ..FaultRates::NONE };
    let settings = Settings {
        nodes: NODES,
        groups: 4,
        resources: 3,
        duration_ms: seconds * 1_000,
        fault_rates,
        model: Model::NodeAndDiskMajority,
        dynamic_quorum: true,
        witness_latency_ms: 0,
        skew: false,
        heartbeat_delay: 250,
        heartbeat_threshold: 4,
        ..Settings::new(seed, Kind::Any)
    };

    let burst = WRITES_PER_S / BURSTS_PER_S;
    let action = |number: u64| {
        let node = NodeId(u32::try_from(1 + number % NODES).unwrap_or(1));
        TimedAction { at_ms: number * 1_000 / BURSTS_PER_S, action: Action::Write(node, burst) }
    };
    let actions: Vec<TimedAction> = (0..seconds * BURSTS_PER_S).map(action).collect();
    run_with_actions(settings, Sabotage::default(), Some(&actions), false).outcome
}
