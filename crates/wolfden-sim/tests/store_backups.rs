//! Copied stores: one rolled back to an earlier state, and one that becomes an independent cluster.

use wolfden_api::{Guid, NodeId, Operation};
use wolfden_engine::Lineage;
use wolfden_engine::replica::VoterId;
use wolfden_engine::state::{ClusterCopy, ClusterState, NodeState};
use wolfden_sim::Sabotage;
use wolfden_sim::invariants::liveness;
use wolfden_sim::world::{Observation, World};

/// The event of a node that stops its service to keep the cluster consistent.
const NODE_HALTED: u32 = 1073;

fn three_node_world() -> World {
    let mut world = World::form(1, Sabotage::default());
    world.run_for(2_000);
    for name in ["n2", "n3"] {
        world.join(name).expect("joined");
        world.run_for(2_000);
    }
    world
}

fn create_group(world: &mut World, name: &str) {
    let id = world.next_guid();
    world
        .execute(Operation::CreateGroup { id, name: name.to_owned(), group_type: None })
        .expect("the group is created");
}

#[test]
fn rolled_back_store_is_detected_and_the_node_rejoins() {
    let mut world = three_node_world();
    let (node, voter) = (NodeId(2), world.machines()[&NodeId(2)].voter);
    world.back_up(node);
    for number in 0..5 {
        create_group(&mut world, &format!("G{number}"));
        // The peers persist the positions that they have seen with the next change.
        world.run_for(1_500);
    }
    world.restore_backup(node);
    assert!(world.machines()[&node].is_rolled_back, "the other nodes can detect the rollback");
    world.run_for(10_000);
    let has_notice = |part: &str| {
        world.output().observations.iter().any(
            |observation| matches!(observation, Observation::Notice { notice, .. } if notice.text().contains(part)),
        )
    };
    assert!(
        has_notice("'n2' was rolled back to an earlier state")
            && has_notice("has seen it at a later log position")
    );
    let is_halt_event = |observation: &Observation| matches!(observation, Observation::Notice { notice, .. } if notice.event == Some(NODE_HALTED));
    assert!(
        world.output().observations.iter().any(is_halt_event),
        "the node logs event 1073 when it halts"
    );
    assert_ne!(world.machines()[&node].voter, voter, "a rolled-back store gets a new voter id");
    assert_eq!(liveness::unsettled(&world), "");
    assert!(world.state_of(node).is_some_and(|state| state.find_group("G4").is_some()));
}

#[test]
fn copied_store_forms_a_new_cluster_that_other_nodes_join() {
    let mut world = three_node_world();
    create_group(&mut world, "Kept");
    world.run_for(1_000);
    let machine = &world.machines()[&NodeId(2)];
    let (id, lineage) = (Guid(77), Lineage { number: 1, tie_breaker: 5 });
    let cluster_copy = ClusterCopy {
        id: Some(id),
        lineage,
        node: NodeId(2),
        voter: machine.voter,
        relocation: None,
    };
    let stored = cluster_copy.to_stored_state(&machine.stored).expect("the source store is valid");
    stored.check().expect("the new store is valid");
    assert!(stored.log_position().covers(machine.stored.log_position()));
    let state = ClusterState::from_bytes(&stored.snapshot.data).expect("a state");
    assert_eq!(state.config.id, id);
    let keys = |path: &str| state.hive.key(path).map_or(0, |key| key.subkeys().count());
    assert_eq!((keys("Networks"), keys("NetworkInterfaces")), (1, 3));
    let network =
        state.hive.key("Networks").and_then(|key| Some(key.subkeys().next()?.name().to_owned()));
    for interface in state.hive.key("NetworkInterfaces").expect("the key exists").subkeys() {
        assert_eq!(interface.value("Network").and_then(|value| value.as_sz()), network);
    }

    let mut copy = World::from_state(2, &state);
    copy.run_for(5_000);
    assert!(copy.state_of(NodeId(2)).is_some_and(|state| state.find_group("Kept").is_some()));
    for (node, name) in [(1, "n1"), (3, "n3")] {
        assert_eq!(copy.join(name), Ok(NodeId(node)), "it keeps its id");
        copy.run_for(3_000);
    }
    let state = copy.newest_state().expect("a state");
    assert!(state.nodes.values().all(|node| node.state == NodeState::Up), "{:?}", state.nodes);
    assert!(
        state.quorum.voters.voters.iter().all(|voter| *voter != VoterId(1)),
        "the stores of the others are new"
    );
    assert_eq!(liveness::unsettled(&copy), "");
}
