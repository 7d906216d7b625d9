//! A cluster survives a bug in its state machine, and the simulator still reports it.

use clusreg::{Batch, FileTime};
use cluster_engine::state::Command;
use cluster_engine::{Millis, NodeId, NotDone, code};
use cluster_sim::invariants::{Invariants, heals};
use cluster_sim::world::facts::Fact;
use cluster_sim::{World, sweep};

/// Three nodes whose registry lacks the key of this object, so that the engine's own write to it panics.
fn corrupt_world(script: &str, key: impl FnOnce(&cluster_engine::state::ClusterState) -> String) -> World {
    let mut state = sweep::state_of_scenario(script).expect("a cluster");
    state.hive.apply(&Batch::at("").delete_tree(key(&state)), FileTime(1)).expect("a key");
    let mut world = World::of_state(1, &state);
    pass(&mut world, 5_000);
    world
}

fn pass(world: &mut World, ms: u64) {
    world.run_until(world.now + Millis(ms), |_| {});
}

fn panics(world: &World, node: u32) -> usize {
    world.facts.iter().filter(|fact| matches!(fact, Fact::Panicked { node: id, .. } if id.0 == node)).count()
}

#[test]
fn every_node_refuses_the_command_and_starts_again_on_a_log_that_has_it() {
    let script = "nodes 3\ngroup Web on n1\nresource App in Web\nonline Web\nbegin\n";
    let mut world = corrupt_world(script, |_| "Nodes\\2".to_owned());
    let outcome = world.ask(Command::PauseNode { node: NodeId(2), drain: false, target: None });
    assert!(matches!(&outcome, Err(NotDone::Refused(r)) if r.code == code::ERROR_INTERNAL_ERROR), "{outcome:?}");
    pass(&mut world, 500);
    assert_eq!([1, 2, 3].map(|node| panics(&world, node)), [1, 1, 1]);
    assert_eq!(Invariants::default().check(&world).map_err(|broken| broken.invariant), Err("no_panic"));

    for node in [1, 3].map(NodeId) {
        world.kill(node);
        world.start(node);
    }
    pass(&mut world, 10_000);
    let group = world.newest_state().and_then(|state| state.find_group("Web")).expect("it is there").id;
    world.ask(Command::MoveGroup { group, to: Some(NodeId(3)) }).expect("the cluster goes on");
    pass(&mut world, 1_000);
    assert!(!heals::unsettled(&world).contains("App"), "{}", heals::unsettled(&world));
    assert_eq!(world.newest_state().expect("a state").groups[&group].owner, NodeId(3));
}
