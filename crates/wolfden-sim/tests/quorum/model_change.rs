//! An interrupted quorum change: the outgoing witness stays in place and votes until its vote is
//! removed.

use wolfden_api::{Guid, Millis, NodeId, Operation, Witness};
use wolfden_engine::quorum::{HYBRID_SIZE, Model};
use wolfden_engine::state::ClusterState;
use wolfden_sim::Replicas;
use wolfden_sim::invariants::liveness;
use wolfden_sim::storm::{self, FIRST_ID, Kind, Settings};
use wolfden_sim::world::{FaultRates, World};

/// A cluster of three nodes with disk-only quorum.
fn disk_only_world(seed: u64) -> World {
    let settings = Settings {
        nodes: 3,
        groups: 1,
        resources: 1,
        fault_rates: FaultRates::NONE,
        witness_latency_ms: 5,
        skew: false,
        ..Settings::new(seed, Kind::DiskOnly)
    };
    storm::build_cluster(&settings, Replicas::Independent).expect("setup has no faults")
}

fn quorum_model(state: &ClusterState) -> Model {
    state.quorum.model
}

/// Advances the world until `condition` holds; panics after a minute.
fn run_until(world: &mut World, label: &str, condition: impl Fn(&World) -> bool) {
    let limit = world.now() + Millis(60_000);
    while !condition(world) {
        assert!(world.now() < limit && world.advance(), "{label}: {}", liveness::unsettled(world));
        world.take_observations();
    }
}

/// Waits until the change is committed, then kills and restarts every node at once.
fn change_quorum_and_crash_all(world: &mut World, command: Operation, target: Model) {
    let node_id = world.responsive_node().expect("a node is responsive");
    world.submit(node_id, command);
    run_until(world, "the change", |w| w.newest_state().is_some_and(|s| quorum_model(s) == target));
    let nodes: Vec<NodeId> = world.machines().keys().copied().collect();
    nodes.iter().for_each(|node| world.kill_service(*node));
    nodes.iter().for_each(|node| world.start(*node));
    run_until(world, "recovery", |w| {
        w.newest_state().is_some_and(|s| quorum_model(s) == target)
            && liveness::unsettled(w).is_empty()
    });
}

fn witness_is_removed(world: &World) -> bool {
    world.newest_state().is_some_and(|s| s.quorum.witness.is_none() && s.votes().total() == 3)
}

#[test]
fn change_from_disk_only_to_node_majority_survives_a_full_crash() {
    for seed in 1..20 {
        let mut world = disk_only_world(seed);
        let command =
            Operation::SetQuorum { resource: None, kind: None, size: 0, path: String::new() };
        change_quorum_and_crash_all(&mut world, command, Model::NodeMajority);
        run_until(&mut world, "three nodes vote", witness_is_removed);
    }
}

#[test]
fn replacing_the_disk_only_witness_survives_a_full_crash() {
    for seed in 1..20 {
        let mut world = disk_only_world(seed);
        let second = world.next_guid();
        let group = world
            .newest_state()
            .and_then(|s| s.resources.get(&FIRST_ID))
            .expect("the first disk")
            .group;
        let create = Operation::CreateResource {
            id: second,
            group: group.into(),
            name: "Second".to_owned(),
            type_name: wolfden_api::built_in_types::SIMULATED_DISK.to_owned().into(),
            separate_monitor: false,
        };
        world.execute(create).expect("created");
        world
            .execute(Operation::OnlineResource {
                resource: second.into(),
                options: Default::default(),
            })
            .expect("accepted");
        run_until(&mut world, "the second disk", |w| liveness::unsettled(w).is_empty());
        let command = Operation::SetQuorum {
            resource: Some(second.into()),
            kind: Some(Witness::Disk),
            size: HYBRID_SIZE,
            path: String::new(),
        };
        change_quorum_and_crash_all(&mut world, command, Model::NodeAndDiskMajority);
        let is_hosted_witness = |w: &World, id: Guid| {
            let witness = w.newest_state().and_then(|s| s.quorum.witness.clone());
            witness.is_some_and(|w| w.resource == id && w.host.is_some() && !w.is_leaving)
        };
        run_until(&mut world, "the second disk is hosted", |w| is_hosted_witness(w, second));
    }
}

/// The only running service has a log in which both disks still belong to the core group.
#[test]
fn former_witness_on_another_node_does_not_violate_single_host() {
    let report = wolfden_sim::scenario::run(
        "nodes 3\ndisk Q\ndisk P\nquorum node and disk Q\nbegin\nkill n3\nafter 3s\n\
         quorum node and disk P\nafter 1s\n\
         move \"Cluster Group\" to n2\nafter 2s\nkill n1 n2\nstart n3\nafter 1s\n",
    );
    assert_eq!(report.failures, []);
}
