//! A node that cannot acquire the witness retries, backing off up to `WitnessRestartInterval`.

use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::{Millis, NodeId, Operation, Time};
use wolfden_engine::ArbitrationStep;
use wolfden_engine::quorum::Model;
use wolfden_sim::Replicas;
use wolfden_sim::fault::{DeviceFault, Fault};
use wolfden_sim::storm::{self, Kind, Settings};
use wolfden_sim::world::{FaultRates, Observation, World};

const FIVE_MINUTES: Millis = Millis(300_000);

/// Two nodes and a disk, with a detection time of 40 s.
fn cluster_with_a_full_disk() -> World {
    let settings = Settings {
        nodes: 2,
        groups: 1,
        resources: 1,
        fault_rates: FaultRates::NONE,
        model: Model::NodeAndDiskMajority,
        skew: false,
        ..Settings::new(1, Kind::Takeover)
    };
    let mut world =
        storm::build_cluster(&settings, Replicas::Independent).expect("setup has no faults");
    // Slow heartbeats keep half an hour of virtual time cheap to simulate.
    let values =
        [("WitnessRestartInterval", 5), ("SameSubnetDelay", 2_000), ("SameSubnetThreshold", 20)];
    let values = values.map(|(name, value)| (name.to_owned(), Some(Value::dword(value)))).to_vec();
    world
        .execute(Operation::SetProperties { object: Object::Cluster, values })
        .expect("a good value");
    // The disk is reachable, but has no space for the witness's store.
    world
        .inject(&Fault::Device { device: "Witness".to_owned(), fault: DeviceFault::Full(true) })
        .expect("the disk");
    world
}

#[test]
fn backoff_grows_up_to_witness_restart_interval() {
    let mut world = cluster_with_a_full_disk();
    let end = world.now() + Millis(1_500_000);
    let mut attempts: Vec<Time> = Vec::new();
    while world.now() < end && world.advance() {
        let now = world.now();
        attempts.extend(world.take_observations().into_iter().filter(is_challenge).map(|_| now));
    }
    let pauses: Vec<Millis> = attempts.windows(2).map(|pair| pair[1].since(pair[0])).collect();
    let longest = pauses.iter().max().copied().unwrap_or_default();
    assert!(longest >= FIVE_MINUTES && longest < Millis(FIVE_MINUTES.0 + 5_000), "{pauses:?}");
}

#[test]
fn backoff_ends_when_the_witness_is_needed() {
    let mut world = cluster_with_a_full_disk();
    world.run_until(world.now() + Millis(1_000_000), |_| {});
    world.take_observations();
    // The next attempt fails at its first write, and the longest pause begins.
    let limit = world.now() + FIVE_MINUTES + FIVE_MINUTES;
    while !world.take_observations().iter().any(is_challenge) {
        assert!(world.now() < limit && world.advance(), "no arbitration");
    }
    world.run_until(world.now() + Millis(30_000), |_| {});
    world
        .inject(&Fault::Device { device: "Witness".to_owned(), fault: DeviceFault::Full(false) })
        .expect("the disk");
    world.kill_service(NodeId(2));
    world.run_until(world.now() + Millis(60_000), |_| {});
    let survivor = &world.machines()[&NodeId(1)];
    assert!(
        survivor
            .engine
            .as_ref()
            .is_some_and(|engine| engine.is_quorate(survivor.clock(world.now())))
    );
}

fn is_challenge(observation: &Observation) -> bool {
    matches!(observation, Observation::Notice { notice, .. } if notice.step == Some(ArbitrationStep::Challenge))
}

/// n1 needs the witness. Without it, the next arbitration would be two detection times (40 s) later.
#[test]
fn backoff_ends_when_a_cloud_witness_answers_again() {
    super::assert_passes(
        "nodes 2 timing real
         cloud W
         quorum node and cloud W
         begin
         kill n2
         until settled
         cut witness
         until step Ended at n1
         after 5s
         restore witness
         until step TakenOver at n1 within 8s",
    );
}
