//! A node that leads through its witness alone confirms no read until it has re-verified ownership.

use cluster_engine::state::{Command, Object};
use cluster_engine::{EngineSabotage, Millis, NodeId};
use cluster_sim::Replicas;
use cluster_sim::Sabotage;
use cluster_sim::invariants::heals;
use cluster_sim::storm::{self, Kind, Settings};
use cluster_sim::world::{Seen, Weather, World};

/// Lets time pass until it is so.
fn until(world: &mut World, what: &str, is_so: impl Fn(&World) -> bool) {
    let limit = world.now + Millis(120_000);
    while !is_so(world) {
        assert!(world.now < limit && world.advance(), "{what}: {}", heals::unsettled(world));
        world.take_seen();
    }
}

fn pass(world: &mut World, ms: u64) {
    let end = world.now + Millis(ms);
    world.run_until(end, |_| {});
    world.take_seen();
}

/// Where the witness is hosted, as the newest state says.
fn host(world: &World) -> Option<NodeId> {
    Some(world.newest_state()?.quorum.witness.as_ref()?.host?.node)
}

/// The disk alone votes. Its host is frozen, and loses it to another node, which accepts a change. The host wakes up before
/// its lease is over, and a client reads at once: is it told that it reads what is true now?
fn a_thawed_host_vouches(sabotage: EngineSabotage) -> bool {
    let settings = Settings {
        nodes: 3,
        groups: 1,
        resources: 1,
        weather: Weather::CALM,
        slow_witness: 5,
        skew: false,
        ..Settings::of(3, Kind::Disk)
    };
    let mut world = storm::cluster(&settings, Replicas::Independent).expect("quiet weather");
    // A lease of 30 s.
    let threshold = clusreg::Value::dword(120);
    let values = vec![("SameSubnetThreshold".to_owned(), Some(threshold))];
    world.ask(Command::SetProperties { object: Object::Cluster, values }).expect("a value in range");
    world.sabotage = Sabotage::from(sabotage);
    let nodes: Vec<NodeId> = world.machines.keys().copied().collect();
    nodes.iter().for_each(|node| world.kill(*node));
    nodes.iter().for_each(|node| world.start(*node));
    until(&mut world, "it heals", |w| host(w).is_some() && heals::unsettled(w).is_empty());

    let old = host(&world).expect("hosted");
    nodes.iter().filter(|node| **node != old).for_each(|node| world.cut(old, *node, true));
    pass(&mut world, 25_000);
    world.freeze(old);
    world.cut_storage(old, true);
    until(&mut world, "another host", |w| host(w).is_some_and(|host| host != old));
    let applied = world.state_of(old).expect("it only sleeps").applied;
    assert!(world.newest_state().expect("a state").applied > applied, "the host has missed something");

    world.thaw(old);
    let ticket = world.read(old);
    let mut vouched = None;
    while vouched.is_none() {
        vouched = world.seen.iter().find_map(|seen| match seen {
            Seen::Read { ticket: t, is_current, .. } if *t == ticket => Some(*is_current),
            _ => None,
        });
        assert!(vouched.is_some() || world.advance(), "no answer");
    }
    vouched == Some(true)
}

#[test]
fn a_host_that_lost_its_witness_asleep_vouches_for_nothing() {
    assert!(!a_thawed_host_vouches(EngineSabotage::default()));
}

#[test]
fn without_the_check_it_would() {
    let sabotage = EngineSabotage { witness_reads_unchecked: true, ..EngineSabotage::default() };
    assert!(a_thawed_host_vouches(sabotage));
}

#[test]
fn a_client_of_a_node_that_is_cut_off_waits_for_request_reply_timeout_and_20_seconds_at_most() {
    for (seconds, expected) in [(5, 5), (60, 20)] {
        let settings = Settings { nodes: 3, weather: Weather::CALM, skew: false, ..Settings::of(3, Kind::Losing) };
        let mut world = storm::cluster(&settings, Replicas::Independent).expect("quiet weather");
        let values = vec![("RequestReplyTimeout".to_owned(), Some(clusreg::Value::dword(seconds)))];
        let change = Command::SetProperties { object: Object::Cluster, values };
        world.ask(change.clone()).expect("a value in range");
        [2, 3].into_iter().for_each(|other| world.cut(NodeId(1), NodeId(other), true));
        let asked = world.now;
        assert!(matches!(world.ask(change), Err(cluster_engine::NotDone::Unknown(_))));
        assert_eq!(world.now.since(asked).0 / 1_000, expected);
    }
}
