//! What nodes report about the witness, and how they poll its device.

use wolfden_api::{Millis, NodeId, Operation};
use wolfden_engine::state::ResourceState;
use wolfden_engine::{Effect, Event};
use wolfden_sim::Replicas;
use wolfden_sim::scenario::{self, SimRunner};

/// Two nodes with a detection time of 20 s and the disk witness W on n1, after `steps`.
fn after(steps: &str) -> SimRunner {
    let text = format!("nodes 2 timing real\ndisk W\nquorum node and disk W\nbegin\n{steps}");
    let script = scenario::parse(&text).expect("a valid scenario");
    let mut runner = SimRunner::new(Replicas::Independent);
    assert_eq!(scenario::run_script(&script, &mut runner), []);
    runner
}

#[test]
fn node_reports_that_it_no_longer_hosts_the_witness() {
    let recorded_host = |steps| {
        let runner = after(steps);
        Some(runner.world_ref()?.newest_state()?.quorum.witness.as_ref()?.host?.node)
    };
    assert_eq!(recorded_host("after 1s"), Some(NodeId(1)));
    assert_eq!(recorded_host("offline W\nafter 1s"), None);
}

/// Otherwise polls would pile up in front of a device that hangs.
#[test]
fn unanswered_poll_is_repeated_only_after_half_a_detection_time() {
    let mut runner = after("after 30s");
    let world = runner.world_mut().expect("a cluster");
    let start = world.now();

    let mut polled_at = Vec::new();
    world.change_machine(NodeId(2), |machine| {
        let engine = machine.engine.as_mut().expect("n2 runs");
        for elapsed_ms in (0..20_000).step_by(100) {
            let effects = engine.step(start + Millis(elapsed_ms), Event::Tick);
            if effects.iter().any(|effect| matches!(effect, Effect::WitnessPoll { .. })) {
                polled_at.push(elapsed_ms);
            }
        }
    });
    assert!(matches!(polled_at[..], [first, second] if second - first == 10_000), "{polled_at:?}");
}

/// With Disk Only, nothing can be committed while the witness has no host.
#[test]
fn witness_stays_with_its_host_while_online_fails_on_the_next_owner() {
    let mut runner = after("quorum disk only W\nuntil settled");
    let world = runner.world_mut().expect("a cluster");
    let disk = |world: &wolfden_sim::World| world.newest_state()?.quorum_resource().cloned();
    let before = disk(world).expect("W");
    world.change_behaviour(before.id, &[NodeId(2)], |behaviour| behaviour.fail_online = 9);

    let group = before.group.into();
    let to = Some(NodeId(2).into());
    world
        .execute(Operation::MoveGroup { group, to, options: Default::default() })
        .expect("accepted");
    world.run_until(world.now() + Millis(10_000), |world| {
        assert!(world.machines()[&NodeId(1)].hosted_witness.is_some());
    });
    assert_eq!(disk(world).map(|after| after.state), Some(ResourceState::Online));
}

/// The witness is lost during an eviction, which the evicted node later helps to commit. Its vote
/// remains until the others have quorum, and for that they need the witness again.
#[test]
fn witness_is_won_back_while_an_evicted_node_has_a_vote() {
    for (last, cuts) in [(2, ""), (3, "cut storage of n2")] {
        let script = format!(
            "nodes {last}
             disk Q
             quorum node and disk Q
             dynamic quorum off
             begin
             kill n{last}
             after 60s
             cut storage of n1
             {cuts}
             expect refused 5925: evict n{last}
             after 60s
             start n{last}
             until event 1011
             after 30s
             restore storage of n1
             until quorum kept at n1"
        );

        // The eviction is not refused: it times out. Unlike a command, the expectation lets the
        // scenario continue after that.
        let failures = wolfden_sim::scenario::run(&script).failures;
        assert_eq!(failures.len(), 1, "{failures:?}");
        assert!(failures[0].text.contains("The request timed out"), "{failures:?}");
    }
}

/// The thawed n1 begins to arbitrate, and rejoins before its wait is over. Four nodes with a weight
/// and a failed witness leave the lowest id without a vote.
#[test]
fn arbitration_is_aborted_when_quorum_returns_without_the_witness() {
    super::assert_passes(
        "nodes 5 timing lab
         share W
         quorum node and share W
         begin
         partition n2 | n1 n3 n4 n5
         after 3s
         freeze n1
         after 3s
         set NodeWeight 0 of n3
         after 3s
         cut witness
         after 3s
         heal
         after 5s
         expect W failed
         expect votes n2 n4 n5",
    );
}

/// n2 has missed the change that gave its vote to the witness, so it takes n2 and n3 for a
/// majority. n3 knows better, but cannot reach the witness.
#[test]
fn node_with_outdated_votes_wins_the_witness_for_a_peer_that_cannot_reach_it() {
    for (timing, limit) in [("lab", "10s"), ("real", "3min")] {
        for (device, model) in [("disk", "node and disk"), ("share", "node and share")] {
            super::assert_passes(&format!(
                "nodes 3 timing {timing}
                 {device} W
                 quorum {model} W
                 begin
                 kill n2
                 until votes n1 n3 witness
                 cut storage of n3
                 kill n1
                 until quorum lost at n3
                 start n2
                 until quorum kept at n3 within {limit}"
            ));
        }
    }
}

/// n2 has missed the change that gave its vote to the witness, and n3 cannot reach the witness.
const OUTDATED_NODE: &str = "nodes 3 timing lab
     disk W
     quorum node and disk W
     begin
     kill n2
     until votes n1 n3 witness
     cut storage of n3";

/// An empty witness would elect n3, whatever n1 had committed with the witness.
#[test]
fn node_with_outdated_votes_does_not_replace_a_lost_store() {
    super::assert_passes(&format!(
        "{OUTDATED_NODE}
         kill n1
         until quorum lost at n3
         device W loses data
         start n2
         after 20s
         expect quorum lost at n3"
    ));
}

/// A starting node that loses an arbitration logs event 1573.
#[test]
fn node_with_outdated_votes_does_not_challenge_a_living_host() {
    super::assert_passes(&format!(
        "{OUTDATED_NODE}
         partition n1 | n2 n3
         until quorum lost at n3
         start n2
         after 20s
         expect no event 1573 at n2
         kill n1
         until quorum kept at n3 within 10s"
    ));
}

/// The witness has a new voter id, which n2 does not know.
#[test]
fn node_that_missed_a_new_store_does_not_challenge_a_living_host() {
    super::assert_passes(
        "nodes 3 timing lab
         disk W
         quorum node and disk W
         begin
         kill n2
         until votes n1 n3 witness
         device W loses data
         after 10s
         until votes n1 n3 witness
         cut storage of n3
         partition n1 | n2 n3
         until quorum lost at n3
         start n2
         after 20s
         expect no event 1573 at n2",
    );
}
