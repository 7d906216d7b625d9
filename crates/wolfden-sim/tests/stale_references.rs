//! Nothing refers to an object that was deleted, evicted or renamed.

use crate::assert_passes;

#[test]
fn drain_ends_when_its_last_group_is_deleted() {
    assert_passes(
        "nodes 2
         group G on n1
         resource R in G
         online G
         begin
         R takes 5s offline
         drain n1
         delete G force
         after 10s
         drain n1",
    );
}

#[test]
fn group_starts_when_its_provider_is_deleted() {
    assert_passes(
        "nodes 1
         group A on n1
         resource RA in A
         group B on n1
         resource RB in B
         begin
         depend A on B
         online A
         after 1s
         delete B force
         after 1s
         expect A Online",
    );
}

#[test]
fn deleted_group_does_not_count_for_its_set() {
    assert_passes(
        "nodes 1
         group A on n1
         resource RA in A
         group B on n1
         resource RB in B
         group C on n1
         begin
         cluster group-set create S
         cluster group-set add S B
         cluster group-set add S C
         cluster group-set properties S StartupCount=1
         cluster group add-dependency A S
         delete C
         online A
         after 60s
         expect A Pending",
    );
}

#[test]
fn new_node_does_not_inherit_the_quorum_priority_of_an_evicted_one() {
    assert_passes(
        "nodes 4
         set LowerQuorumPriorityNodeId 4
         begin
         evict n4
         until settled
         join n5
         after 10s
         expect not votes n1 n2 n3",
    );
}

#[test]
fn old_name_of_an_affinity_rule_can_be_used_again() {
    assert_passes(
        "nodes 2
         group A on n1
         resource RA in A
         group B on n1
         resource RB in B
         begin
         rule Old SameNode A B
         cluster affinity-rule rename Old New
         cluster affinity-rule create Old --type DifferentNode
         move A to n2
         after 1s
         expect B Offline on n2",
    );
}

#[test]
fn drain_needs_a_target_that_is_not_stopping() {
    assert_passes(
        "nodes 3
         group G on n2
         resource R in G
         online G
         begin
         R takes 9s offline
         stop n2
         after 1s
         expect refused 5005: drain n1 to n2",
    );
}
