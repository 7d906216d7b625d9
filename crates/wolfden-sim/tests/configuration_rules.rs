//! Rules that once belonged to one command, so that another command avoided them.

use crate::assert_passes;

#[test]
fn group_cannot_join_the_set_that_it_waits_for() {
    assert_passes(
        "nodes 1
         group A on n1
         resource RA in A
         group B on n1
         resource RB in B
         begin
         cluster group-set create S
         cluster group add-dependency A S
         expect refused 87: cluster group-set add S A",
    );
}

#[test]
fn witness_can_run_on_a_node_that_is_added_later() {
    assert_passes(
        r#"nodes 3
         disk Q
         begin
         cluster resource remove-owner Q n3
         evict n3
         until settled
         quorum node and disk Q
         join n4
         until settled
         move "Cluster Group" to n4"#,
    );
}

#[test]
fn disk_only_cannot_end_while_no_node_has_a_vote() {
    assert_passes(
        "nodes 1
         disk Q
         quorum disk only Q
         begin
         set NodeWeight 0 of n1
         expect refused 5954: quorum node majority",
    );
}

#[test]
fn only_voter_cannot_be_stopped_by_a_property() {
    assert_passes(
        "nodes 1
         disk Q
         quorum disk only Q
         begin
         expect refused 5068: set PersistentState 0 of Q",
    );
}

#[test]
fn witness_keeps_its_type() {
    assert_passes(
        "nodes 3
         disk Q
         quorum node and disk Q
         begin
         offline Q
         until settled
         expect refused 5068: set Type Simulated of Q",
    );
}

#[test]
fn cluster_has_one_core_group() {
    assert_passes(
        "nodes 1
         begin
         expect refused 87: cluster group create G --type 1",
    );
}

#[test]
fn renamed_network_keeps_its_addresses() {
    assert_passes(
        r#"nodes 2 subnets n1 | n2
         group Web on n1
         resource A in Web
         resource B in Web
         resource Name in Web depends [A] or [B]
         begin
         set private Network "Cluster Network 1" of A
         set private Network "Cluster Network 2" of B
         online Web
         until settled
         expect B Offline
         cluster network rename "Cluster Network 1" London
         move Web to n2
         until settled
         expect A Offline
         expect B Online"#,
    );
}
