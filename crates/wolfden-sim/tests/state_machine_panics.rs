//! A cluster survives a bug in its state machine, and the simulator still reports it.

use clusreg::FileTime;
use wolfden_api::codes::win32;
use wolfden_api::registry::Batch;
use wolfden_api::{DrainMode, NodeId, Operation, RequestError};
use wolfden_sim::World;
use wolfden_sim::invariants::{Invariants, liveness};
use wolfden_sim::scenario::{self, SimRunner};
use wolfden_sim::world::invariant_facts::Fact;

/// Three nodes whose registry lacks the key of this object, so that the engine's own write to it
/// panics.
fn corrupt_world(
    script: &str,
    key: impl FnOnce(&wolfden_engine::state::ClusterState) -> String,
) -> World {
    let mut runner = SimRunner::default();
    assert_eq!(
        scenario::run_script(&scenario::parse(script).expect("a scenario"), &mut runner),
        []
    );
    let mut state = runner.cluster_state().expect("a cluster");
    state.hive.apply(&Batch::at("").delete_tree(key(&state)), FileTime(1)).expect("a key");
    let mut world = World::from_state(1, &state);
    world.run_for(5_000);
    world
}

fn panic_count(world: &World, node: u32) -> usize {
    world
        .output()
        .facts
        .iter()
        .filter(|fact| matches!(fact, Fact::Panicked { node: id, .. } if id.0 == node))
        .count()
}

#[test]
fn panicking_command_is_refused_on_every_node_and_survives_log_replay() {
    let script = "nodes 3\ngroup Web on n1\nresource App in Web\nonline Web\nbegin\n";
    let mut world = corrupt_world(script, |_| "Nodes\\2".to_owned());
    let outcome = world.execute(Operation::PauseNode {
        node: NodeId(2).into(),
        drain: DrainMode::None,
        target: None,
    });
    assert!(
        matches!(&outcome, Err(RequestError::Refused(r)) if r.code == win32::ERROR_INTERNAL_ERROR),
        "{outcome:?}"
    );
    world.run_for(500);
    assert_eq!([1, 2, 3].map(|node| panic_count(&world, node)), [1, 1, 1]);
    assert_eq!(
        Invariants::default().check(&world).map_err(|violation| violation.invariant),
        Err("no_panic")
    );

    for node in [1, 3].map(NodeId) {
        world.kill_service(node);
        world.start(node);
    }
    world.run_for(10_000);
    let group = world
        .newest_state()
        .and_then(|state| state.find_group("Web"))
        .expect("the group exists")
        .id;
    world
        .execute(Operation::MoveGroup {
            group: group.into(),
            to: Some(NodeId(3).into()),
            options: Default::default(),
        })
        .expect("the cluster still accepts commands");
    world.run_for(1_000);
    assert!(!liveness::unsettled(&world).contains("App"), "{}", liveness::unsettled(&world));
    assert_eq!(world.newest_state().expect("a state").groups[&group].owner, NodeId(3));
}
