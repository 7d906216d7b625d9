//! Forced quorum ends when a majority of the configured votes is present, whatever made it so
//! (docs/reference/windows/07-quorum-membership.md, 7.6). Until then, only the forced node votes.

use wolfden_api::NodeId;
use wolfden_sim::scenario::{self, SimRunner};

use super::assert_passes;

/// Forces quorum on two of four nodes, and checks the voters after `change`.
#[track_caller]
fn assert_voters(setup: &str, change: &str, voters: &str) {
    assert_passes(&format!(
        "nodes 4 timing real
         disk W
         {setup}
         begin
         kill n1 n2 n3 n4
         after 2min
         force n3
         start n4
         until settled
         {change}
         until settled
         expect votes {voters}"
    ));
}

#[test]
fn half_of_the_votes_do_not_end_it() {
    assert_voters("", "", "n3");
}

/// Of two nodes without a witness, the one with the lower id gives up its vote.
#[test]
fn removing_the_vote_of_a_lost_node_ends_it() {
    assert_voters("", "evict n1", "n4");
    assert_voters("", "set NodeWeight 0 of n1", "n4");
}

#[test]
fn working_witness_counts() {
    assert_voters("quorum node and disk W", "", "n3 n4 witness");
    assert_voters("", "quorum node and disk W", "n3 n4 witness");
}

#[test]
fn unreachable_witness_counts_as_absent() {
    assert_voters("quorum node and disk W\nuntil settled\ncut witness", "evict n1", "n3");
}

#[test]
fn disk_only_needs_a_majority_of_the_nodes() {
    assert_voters("quorum disk only W", "", "n3");
    assert_voters("quorum disk only W", "evict n1", "witness");
}

/// Node 5 has missed the eviction, so it would follow the evicted node and pass its lineage on to
/// the members, which would set their stores aside.
#[test]
fn evicted_node_does_not_supersede_the_members() {
    assert_passes(
        "nodes 5 timing real
         group G on n1
         resource R in G
         online G
         begin
         kill n5
         after 1min
         evict n3 from n1
         after 1min
         offline G
         after 10s
         kill n1 n2 n3 n4
         force n3
         start n5
         after 1min
         start n1 n2 n4
         after 2min
         expect n5 up
         expect G offline",
    );
}

/// n1 and n2 have a majority of the old votes, and only n1 ever reaches the forced node.
#[test]
fn evicted_nodes_stay_out_even_after_a_restart() {
    assert_passes(
        "nodes 3
         group G on n1
         resource R in G
         online G
         begin
         kill n1 n2 n3
         force n3
         until settled
         evict n1
         evict n2
         until settled
         cut n2 n3
         start n1 n2
         after 10s
         expect event 5396 at n2
         cut n1 n3
         kill n1 n2
         start n1 n2
         after 1min
         expect quorum lost at n1
         expect n1 runs nothing
         expect n2 runs nothing
         expect votes n3",
    );
}

/// Three of the four nodes on the older side would keep a majority without n1.
#[test]
fn one_link_stops_the_whole_older_side() {
    assert_passes(
        "nodes 5
         begin
         partition n1 n2 n3 n4 | n5
         after 10s
         force n5
         until settled
         evict n1 from n5
         after 10s
         restore n1 n5
         after 1s
         expect quorum lost at n2
         expect quorum lost at n3
         expect quorum lost at n4",
    );
}

/// Nodes learn each other's lineage in a handshake, which needs both directions of a link.
#[test]
fn link_that_works_in_one_direction_does_not_stop_the_older_side() {
    assert_passes(
        "nodes 3
         begin
         partition n1 n2 | n3
         after 10s
         force n3
         until settled
         restore n3 to n1
         after 10s
         expect quorum kept at n1
         restore n1 n3
         after 1s
         expect quorum lost at n2",
    );
}

/// The force has not reached the log when the service dies.
#[test]
fn interrupted_force_is_completed_at_the_next_start() {
    assert_passes(
        "nodes 3
         begin
         kill n1 n2 n3
         force n3
         kill n3
         start n1 n2 n3
         after 1min
         expect votes n1 n2 n3",
    );
}

/// n2's clock is an hour ahead. n1 has learned n2's lineage only from the witness.
#[test]
fn force_exceeds_the_lineage_that_the_witness_has_shown() {
    let script = scenario::parse("nodes 2\nshare W\nquorum node and share W\nbegin\nkill n1 n2");
    let mut runner = SimRunner::default();
    assert_eq!(scenario::run_script(&script.expect("it is valid"), &mut runner), []);
    let mut world = runner.into_world().expect("it has nodes");
    let (n1, n2) = (NodeId(1), NodeId(2));

    world.change_machine(n2, |machine| machine.skew = 3_600_000);
    world.start_with_force_quorum(n2);
    world.run_for(10_000);
    world.kill(n2);
    world.start(n1);
    world.run_for(10_000);
    world.kill(n1);
    world.start_with_force_quorum(n1);

    assert!(world.machines()[&n1].lineage > world.machines()[&n2].lineage);
}

#[test]
fn force_does_not_take_the_witness_from_an_owner_that_defends_it() {
    for witness in ["disk W\nquorum node and disk W", "share W\nquorum node and share W"] {
        assert_passes(&format!(
            "nodes 2
             {witness}
             begin
             cut n1 n2
             until settled
             force n2
             after 30s
             expect step Lost at n2
             expect no step Won at n2
             expect quorum kept at n1"
        ));
    }
}

/// Q could be deleted only because it had lost its vote, and forcing erases voter changes from the
/// log. n4 has joined with a snapshot in which Q still votes.
#[test]
fn deleted_witness_stays_deleted() {
    assert_passes(
        "nodes 2
         disk Q
         quorum node and disk Q
         begin
         join n3
         join n4
         until votes n1 n2 n3 n4 witness
         quorum node majority
         until settled
         offline Q
         until settled
         delete Q
         until settled
         kill n1 n2 n3 n4
         force n4
         until settled
         expect refused 5007: cluster resource online Q",
    );
}
