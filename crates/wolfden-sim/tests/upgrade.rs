//! Nodes whose replays of an earlier release's log differ agree on one state before they run roles.

use wolfden_api::registry::{Batch, Value};
use wolfden_api::{NodeId, Operation};
use wolfden_engine::MembershipPhase;
use wolfden_engine::state::ClusterState;
use wolfden_sim::Sabotage;
use wolfden_sim::invariants::liveness;
use wolfden_sim::world::World;

const NODES: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

/// Three stopped nodes, each of which has another value `Replay` in its converted store. n1 has
/// missed the creation of a group.
fn converted_world(seed: u64) -> World {
    let mut world = World::form(seed, Sabotage::default());
    world.run_for(2_000);
    for name in ["n2", "n3"] {
        world.join(name).expect("joined");
        world.run_for(2_000);
    }
    world.kill(NodeId(1));
    world.run_for(10_000);
    let id = world.next_guid();
    let create = Operation::CreateGroup { id, name: "Acknowledged".to_owned(), group_type: None };
    world.execute(create).expect("the group is created");

    for node in NODES {
        world.kill(node);
        world.change_machine(node, |machine| {
            let snapshot = &mut machine.stored.snapshot;
            let mut state = ClusterState::from_bytes(&snapshot.data).expect("a state");
            let batch = Batch::at("").create_key("Data").set_value("Replay", Value::dword(node.0));
            state.hive.apply(&batch, clusreg::FileTime(1)).expect("a valid batch");
            state.begin_upgrade("0.4.0");
            snapshot.data = state.to_bytes().into();
        });
    }
    world
}

/// Runs for a while, during which no node that runs may be a member with a state of its own.
fn run_checked(world: &mut World, duration_ms: u64) {
    world.run_until(world.now() + wolfden_api::Millis(duration_ms), |world| {
        for engine in world.machines().values().filter_map(|machine| machine.engine.as_ref()) {
            let is_member = engine.membership_phase() == MembershipPhase::Member;
            assert!(!(engine.state().is_upgrading() && is_member));
        }
    });
}

#[test]
fn nodes_adopt_one_state_whoever_starts_late_or_dies_meanwhile() {
    for seed in 0..24 {
        let mut world = converted_world(seed);
        let voters = world.machines().values().map(|machine| machine.voter).collect::<Vec<_>>();
        let late = NODES[seed as usize % 3];
        for node in NODES.into_iter().filter(|node| *node != late) {
            world.start(node);
        }

        // The first leader dies within a few steps of its election.
        let leader = |world: &World| {
            let mut engines =
                world.machines().values().filter_map(|machine| machine.engine.as_ref());
            engines.find(|engine| engine.is_leader()).map(|engine| engine.config().node)
        };
        let deadline = world.now() + wolfden_api::Millis(10_000);
        while leader(&world).is_none() && world.now() < deadline && world.advance() {}
        for _ in 0..seed {
            world.advance();
        }
        if let Some(node) = leader(&world) {
            world.kill(node);
            world.start(node);
        }
        run_checked(&mut world, 10_000);
        world.start(late);
        run_checked(&mut world, 60_000);

        assert_eq!(liveness::unsettled(&world), "", "seed {seed}");
        let states = NODES.map(|node| world.state_of(node).expect("it runs"));
        assert!(states.iter().all(|state| *state == states[0]), "seed {seed}");
        assert!(!states[0].is_upgrading() && states[0].find_group("Acknowledged").is_some());
        assert!(world.machines().values().map(|machine| machine.voter).eq(voters), "seed {seed}");
    }
}
