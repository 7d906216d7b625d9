//! Forced quorum ends when a majority of the configured votes is present, whatever made it so
//! (docs/reference/windows/07-quorum-membership.md, 7.6). Until then, only the forced node votes.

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
