//! A node that leads through its witness alone confirms no read until it has re-verified ownership.

use wolfden_api::object::Object;
use wolfden_api::{Millis, NodeId, Operation};
use wolfden_engine::EngineSabotage;
use wolfden_sim::Replicas;
use wolfden_sim::Sabotage;
use wolfden_sim::invariants::liveness;
use wolfden_sim::storm::{self, Kind, Settings};
use wolfden_sim::world::{FaultRates, Observation, World};

/// Advances the world until `condition` holds; panics after two minutes.
fn run_until(world: &mut World, label: &str, condition: impl Fn(&World) -> bool) {
    let limit = world.now() + Millis(120_000);
    while !condition(world) {
        assert!(world.now() < limit && world.advance(), "{label}: {}", liveness::unsettled(world));
        world.take_observations();
    }
}

/// Where the witness is hosted, as the newest state says.
fn witness_host(world: &World) -> Option<NodeId> {
    Some(world.newest_state()?.quorum.witness.as_ref()?.host?.node)
}

/// With disk-only quorum, freezes the witness host until another node has taken the disk and
/// committed a change. Then thaws it within its lease and reads at once. Returns whether the read
/// is confirmed as current.
fn thawed_host_confirms_stale_read(sabotage: EngineSabotage) -> bool {
    let settings = Settings {
        nodes: 3,
        groups: 1,
        resources: 1,
        fault_rates: FaultRates::NONE,
        witness_latency_ms: 5,
        skew: false,
        ..Settings::new(3, Kind::DiskOnly)
    };
    let mut world =
        storm::build_cluster(&settings, Replicas::Independent).expect("setup has no faults");
    // A lease of 30 s.
    let threshold = wolfden_api::registry::Value::dword(120);
    let values = vec![("SameSubnetThreshold".to_owned(), Some(threshold))];
    world
        .execute(Operation::SetProperties { object: Object::Cluster, values })
        .expect("a value in range");
    *world.sabotage_mut() = Sabotage::from(sabotage);
    let nodes: Vec<NodeId> = world.machines().keys().copied().collect();
    nodes.iter().for_each(|node| world.kill_service(*node));
    nodes.iter().for_each(|node| world.start(*node));
    run_until(&mut world, "recovery", |w| {
        witness_host(w).is_some() && liveness::unsettled(w).is_empty()
    });

    let old = witness_host(&world).expect("hosted");
    nodes.iter().filter(|node| **node != old).for_each(|node| world.cut(old, *node, true));
    world.run_for(25_000);
    world.take_observations();
    world.freeze_service(old);
    world.cut_storage(old, true);
    run_until(&mut world, "another host", |w| witness_host(w).is_some_and(|host| host != old));
    let applied = world.state_of(old).expect("the old host is only frozen").applied;
    assert!(world.newest_state().expect("a state").applied > applied, "the old host is behind");

    world.thaw(old);
    let ticket = world.read(old);
    let mut confirmed = None;
    while confirmed.is_none() {
        confirmed = world.output().observations.iter().find_map(|observation| match observation {
            Observation::Read { ticket: t, is_current, .. } if *t == ticket => Some(*is_current),
            _ => None,
        });
        assert!(confirmed.is_some() || world.advance(), "no answer");
    }
    confirmed == Some(true)
}

#[test]
fn host_that_lost_the_witness_while_frozen_confirms_no_read() {
    assert!(!thawed_host_confirms_stale_read(EngineSabotage::default()));
}

#[test]
fn stale_read_is_confirmed_without_the_ownership_check() {
    let sabotage = EngineSabotage { witness_reads_unchecked: true, ..EngineSabotage::default() };
    assert!(thawed_host_confirms_stale_read(sabotage));
}

#[test]
fn request_to_an_isolated_node_times_out_within_20_seconds() {
    for (seconds, expected) in [(5, 5), (60, 20)] {
        let settings = Settings {
            nodes: 3,
            fault_rates: FaultRates::NONE,
            skew: false,
            ..Settings::new(3, Kind::RollingCrashes)
        };
        let mut world =
            storm::build_cluster(&settings, Replicas::Independent).expect("setup has no faults");
        let values = vec![(
            "RequestReplyTimeout".to_owned(),
            Some(wolfden_api::registry::Value::dword(seconds)),
        )];
        let change = Operation::SetProperties { object: Object::Cluster, values };
        world.execute(change.clone()).expect("a value in range");
        [2, 3].into_iter().for_each(|other| world.cut(NodeId(1), NodeId(other), true));
        let submitted_at = world.now();
        assert!(matches!(world.execute(change), Err(wolfden_api::RequestError::Unknown(_))));
        assert_eq!(world.now().since(submitted_at).0 / 1_000, expected);
    }
}
