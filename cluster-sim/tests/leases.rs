//! What rare heartbeats must not cost: a node keeps its lease through a short cut, whenever between two heartbeats it begins.

use cluster_engine::{Engine, Millis, NodeId};
use cluster_sim::sabotage::Sabotage;
use cluster_sim::world::{Seen, World};

const NODES: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];
/// "Quorum was lost".
const QUORUM_LOST: u32 = 1177;

fn run(world: &mut World, span: u64) {
    world.run_until(world.now + Millis(span), |_| {});
}

/// Three nodes at rest, with a detection time of one second. The first leads.
fn cluster() -> World {
    let mut world = World::form(1, Sabotage::default());
    run(&mut world, 2_000);
    for name in ["n2", "n3"] {
        world.join(name).expect("joined");
        run(&mut world, 1_000);
    }
    assert!(world.machines[&NODES[0]].engine.as_ref().is_some_and(Engine::is_leader));
    world
}

fn loses_lease(node: NodeId, after_ms: u64, cut_ms: u64) -> bool {
    let mut world = cluster();
    run(&mut world, after_ms);
    NODES.into_iter().for_each(|other| world.cut(node, other, true));
    run(&mut world, cut_ms);
    world.mend_wires();
    run(&mut world, 2_000);
    world.seen.iter().any(|seen| matches!(seen, Seen::Notice { notice, .. } if notice.event == Some(QUORUM_LOST)))
}

#[test]
fn a_cut_of_seven_tenths_of_the_detection_time_is_survived_and_one_of_all_of_it_is_not() {
    for node in [NODES[0], NODES[1]] {
        for after_ms in (0..500).step_by(7) {
            assert!(!loses_lease(node, after_ms, 690), "node {node}, cut after {after_ms} ms");
            assert!(loses_lease(node, after_ms, 1_000), "node {node}, cut after {after_ms} ms");
        }
    }
}

#[test]
fn no_lease_outlasts_the_leaders_and_none_is_older_than_two_heartbeats() {
    let mut world = cluster();
    world.run_until(world.now + Millis(3_000), |world| {
        let [leader, followers @ ..] = NODES.map(|node| {
            let machine = &world.machines[&node];
            let lease = machine.engine.as_ref().and_then(Engine::lease).expect("a member has one");
            machine.world(lease).since(world.now).0
        });
        assert!(
            followers.iter().all(|left| (795..=leader).contains(left)),
            "{followers:?} ms left, the leader {leader}"
        );
    });
}
