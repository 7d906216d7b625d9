//! Clocks of nodes that are years off: what they leave behind in cluster time, and for how long.

use clusreg::{Batch, Value};
use cluster_engine::state::limits::CLOCKS_DIFFER;
use cluster_engine::state::{Command, Object, ResourceState};
use cluster_engine::{Engine, Guid, Millis, NodeId, Time};
use cluster_sim::invariants::heals;
use cluster_sim::sabotage::Sabotage;
use cluster_sim::world::{Seen, World};

const TEN_YEARS: i64 = 10 * 365 * 86_400_000;

fn run(world: &mut World, span: u64) {
    let until = world.now + Millis(span);
    world.run_until(until, |_| {});
}

/// How far cluster time is ahead of the world's, ms.
fn ahead(world: &World) -> i64 {
    let at = world.newest_state().expect("a state").at;
    i64::try_from(at.0).expect("small") - i64::try_from(world.now.0).expect("small")
}

/// Kills every service and starts it again with this clock.
fn restart(world: &mut World, skew: i64) {
    let nodes: Vec<NodeId> = world.machines.keys().copied().collect();
    nodes.iter().for_each(|node| world.kill(*node));
    run(world, 1_000);
    world.machines.values_mut().for_each(|machine| machine.skew = skew);
    nodes.iter().for_each(|node| world.start(*node));
}

fn until_settled(world: &mut World) {
    let limit = world.now + Millis(60_000);
    while !heals::unsettled(world).is_empty() {
        assert!(world.now < limit && world.advance(), "{}", heals::unsettled(world));
    }
}

/// A group of one resource that is online, and waits five minutes before it is restarted.
fn group(world: &mut World) -> Guid {
    let [group, resource] = [world.guid(), world.guid()];
    let simulated = "Simulated".to_owned();
    let delay = vec![("RestartDelay".to_owned(), Some(Value::dword(300_000)))];
    for command in [
        Command::CreateGroup { id: group, name: "G".to_owned(), group_type: 9999 },
        Command::CreateResource {
            id: resource,
            group,
            name: "R".to_owned(),
            type_name: simulated,
            separate_monitor: false,
        },
        Command::SetProperties { object: Object::Resource(resource), values: delay },
        Command::OnlineGroup { group, node: None },
    ] {
        world.ask(command).expect("accepted");
    }
    until_settled(world);
    resource
}

#[test]
fn events_have_the_right_time_again_when_the_clock_has() {
    let mut world = World::form(1, Sabotage::default());
    run(&mut world, 2_000);
    let resource = group(&mut world);
    restart(&mut world, TEN_YEARS);
    until_settled(&mut world);
    assert!(ahead(&world) > TEN_YEARS - 10_000, "nobody knows better: {}", ahead(&world));
    // A delay of five minutes is under way when the clock is set right.
    world.ask(Command::FailResource { resource }).expect("accepted");
    run(&mut world, 60_000);
    let state = |world: &World| world.newest_state().expect("a state").resources[&resource].clone();
    assert_eq!(state(&world).state, ResourceState::DelayRestartingResource);
    let before = state(&world).restart_at.expect("a time").since(world.newest_state().expect("a state").at);
    world.machines.values_mut().for_each(|machine| machine.skew = 0);
    let nodes: Vec<NodeId> = world.machines.keys().copied().collect();
    // Only the service dies; what it was about to do is part of the state.
    nodes.iter().for_each(|node| world.kill(*node));
    nodes.iter().for_each(|node| world.start(*node));
    world.take_seen();
    run(&mut world, 5_000);
    assert!(ahead(&world).unsigned_abs() < CLOCKS_DIFFER.0, "{} ms ahead", ahead(&world));
    let now = world.now;
    let late = world.take_seen().into_iter().filter_map(|seen| match seen {
        Seen::Notice { notice, .. } => Some(notice).filter(|n| n.at.since(now) > CLOCKS_DIFFER),
        Seen::Reply { .. } | Seen::Read { .. } | Seen::Act(_) => None,
    });
    assert_eq!(late.collect::<Vec<_>>(), []);
    assert!(before <= Millis(300_000));
    until_settled(&mut world);
}

#[test]
fn one_wrong_clock_among_three_leads_nobody_astray() {
    for skew in [TEN_YEARS, -TEN_YEARS] {
        for seed in 1..6 {
            let mut world = World::form(seed, Sabotage::default());
            run(&mut world, 2_000);
            for name in ["n2", "n3"] {
                world.join(name).expect("joined");
                run(&mut world, 1_000);
            }
            group(&mut world);
            for node in [1, 2, 3].map(NodeId) {
                // It comes back with a wrong clock and leads, and then with a right one.
                for skew in [skew, 0] {
                    world.kill(node);
                    run(&mut world, 500);
                    world.machines.get_mut(&node).expect("there").skew = skew;
                    world.start(node);
                    until_settled(&mut world);
                    if skew != 0 {
                        assert!(world.elect(node));
                    }
                    world.ask(Command::Registry { batch: Batch::at("").create_key("Written") }).expect("accepted");
                    assert!(ahead(&world).unsigned_abs() < 1_000, "{} ms, seed {seed}", ahead(&world));
                }
            }
        }
    }
}

/// Nobody restarts anything: the clock was set, or the computer slept.
#[test]
fn a_clock_that_is_set_while_the_cluster_runs_is_followed() {
    let mut world = World::form(1, Sabotage::default());
    run(&mut world, 2_000);
    group(&mut world);
    let runs =
        |world: &World| world.newest_state().expect("a state").resources.values().map(|r| r.generation).sum::<u64>();
    let before = runs(&world);
    for shown in [TEN_YEARS, 8 * 3_600_000, 0, -TEN_YEARS] {
        let at = Time(world.now.0.saturating_add_signed(shown));
        world.set_clock(NodeId(1), at);
        run(&mut world, 5_000);
        world.ask(Command::Registry { batch: Batch::at("").create_key("Written") }).expect("accepted");
        assert!((ahead(&world) - shown).unsigned_abs() < 10_000, "{} ms instead of {shown}", ahead(&world));
        assert!(heals::unsettled(&world).is_empty() || shown != 0);
    }
    assert_eq!(runs(&world), before, "nothing was restarted");
}

#[test]
fn a_new_leader_whose_clock_is_ahead_waits_for_an_isolated_node_as_long_as_the_old_one() {
    // Its clock is less than a minute after the last stamp, and more.
    [20_000, 60_000].into_iter().for_each(check_isolation);
}

fn check_isolation(leader_dies_after_ms: u64) {
    let mut world = World::form(1, Sabotage::default());
    run(&mut world, 2_000);
    for name in ["n2", "n3", "n4", "n5"] {
        world.join(name).expect("joined");
        run(&mut world, 1_000);
    }
    let (leader, owner, others) = (NodeId(1), NodeId(5), [2, 3, 4].map(NodeId));
    for node in others {
        world.kill(node);
        world.machines.get_mut(&node).expect("there").skew = 30_000;
        world.start(node);
        until_settled(&mut world);
    }
    let resource = group(&mut world);
    let state = world.newest_state().expect("a state");
    let (group, detection) = (state.resources[&resource].group, state.config.detection());
    let values = vec![("ResiliencyPeriod".to_owned(), Some(Value::dword(120)))];
    world.ask(Command::SetProperties { object: Object::Group(group), values }).expect("accepted");
    world.ask(Command::MoveGroup { group, to: Some(owner) }).expect("accepted");
    until_settled(&mut world);
    assert!(world.machines[&leader].engine.as_ref().is_some_and(Engine::is_leader));

    let hosts = |world: &World| -> Vec<NodeId> {
        world.machines.values().filter(|m| m.instances.get(&resource).is_some_and(|i| i.runs)).map(|m| m.id).collect()
    };
    let over = world.now + Millis(120_000 + 2 * detection.0);
    others.into_iter().chain([leader]).for_each(|node| world.cut(node, owner, true));
    run(&mut world, leader_dies_after_ms);
    assert_eq!(hosts(&world), [owner]);
    world.kill(leader);
    world.run_until(over, |world| assert!(hosts(world).len() <= 1, "it runs on {:?}", hosts(world)));
    assert!(matches!(hosts(&world)[..], [host] if others.contains(&host)), "the wait began anew: {:?}", hosts(&world));
}
