//! Copied stores: one rolled back to an earlier state, and one that becomes an independent cluster.

use cluster_engine::replica::VoterId;
use cluster_engine::state::{ClusterState, Command, NodeState, OwnCluster};
use cluster_engine::{Guid, Lineage, Millis, NodeId};
use cluster_sim::Sabotage;
use cluster_sim::invariants::heals;
use cluster_sim::world::{Seen, World};

fn three() -> World {
    let mut world = World::form(1, Sabotage::default());
    pass(&mut world, 2_000);
    for name in ["n2", "n3"] {
        world.join(name).expect("joined");
        pass(&mut world, 2_000);
    }
    world
}

fn pass(world: &mut World, ms: u64) {
    world.run_until(world.now + Millis(ms), |_| {});
}

fn make_group(world: &mut World, name: &str) {
    let id = world.guid();
    world.ask(Command::CreateGroup { id, name: name.to_owned(), group_type: 9999 }).expect("made");
}

#[test]
fn a_store_that_went_back_is_noticed_and_filled_again() {
    let mut world = three();
    let (node, voter) = (NodeId(2), world.machines[&NodeId(2)].voter);
    world.back_up(node);
    for number in 0..5 {
        make_group(&mut world, &format!("G{number}"));
        // What the others remember is written with the next change.
        pass(&mut world, 1_500);
    }
    world.put_back(node);
    assert!(world.machines[&node].is_put_back, "the others have to notice it");
    pass(&mut world, 10_000);
    let told = |part: &str| {
        world.seen.iter().any(|seen| matches!(seen, Seen::Notice { notice, .. } if notice.text().contains(part)))
    };
    assert!(told("'n2' was rolled back to an earlier state") && told("has seen it at a later log position"));
    let halted = |seen: &Seen| matches!(seen, Seen::Notice { notice, .. } if notice.event == Some(1073));
    assert!(world.seen.iter().any(halted), "a node that stops to keep the cluster consistent says so");
    assert_ne!(world.machines[&node].voter, voter, "a forgetful store never votes again");
    assert_eq!(heals::unsettled(&world), "");
    assert!(world.state_of(node).is_some_and(|state| state.find_group("G4").is_some()));
}

#[test]
fn a_copy_goes_on_alone_and_the_others_join_it() {
    let mut world = three();
    make_group(&mut world, "Kept");
    pass(&mut world, 1_000);
    let machine = &world.machines[&NodeId(2)];
    let (id, lineage) = (Guid(77), Lineage { number: 1, draw: 5 });
    let own = OwnCluster { id: Some(id), lineage, node: NodeId(2), voter: machine.voter, moved: None };
    let stored = own.stored(&machine.stored).expect("a store that makes sense");
    stored.check().expect("so does this one");
    assert!(stored.reach().covers(machine.stored.reach()));
    let state = ClusterState::from_bytes(&stored.snapshot.data).expect("a state");
    assert_eq!(state.config.id, id);
    let keys = |path: &str| state.hive.key(path).map_or(0, |key| key.subkeys().count());
    assert_eq!((keys("Networks"), keys("NetworkInterfaces")), (1, 3));
    let network = state.hive.key("Networks").and_then(|key| Some(key.subkeys().next()?.name().to_owned()));
    for interface in state.hive.key("NetworkInterfaces").expect("there").subkeys() {
        assert_eq!(interface.value("Network").and_then(|value| value.as_sz()), network);
    }

    let mut copy = World::of_state(2, &state);
    pass(&mut copy, 5_000);
    assert!(copy.state_of(NodeId(2)).is_some_and(|state| state.find_group("Kept").is_some()));
    for (node, name) in [(1, "n1"), (3, "n3")] {
        assert_eq!(copy.join(name), Ok(NodeId(node)), "it keeps its id");
        pass(&mut copy, 3_000);
    }
    let state = copy.newest_state().expect("a state");
    assert!(state.nodes.values().all(|node| node.state == NodeState::Up), "{:?}", state.nodes);
    assert!(state.quorum.voters.voters.iter().all(|voter| *voter != VoterId(1)), "the stores of the others are new");
    assert_eq!(heals::unsettled(&copy), "");
}
