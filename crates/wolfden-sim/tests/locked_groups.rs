//! Only the loss of its node moves a group with LockedFromMoving.

use crate::assert_passes;

#[test]
fn locked_group_stays_when_it_is_preempted() {
    assert_passes(
        "nodes 2
         group A on n1
         resource RA in A
         group B on n1
         resource RB in B
         set private Memory 1000 of n1
         set private Memory 1000 of n2
         set private StartMemory 600 of RA
         set private StartMemory 600 of RB
         set Priority 3000 of A
         set LockedFromMoving 1 of B
         online B
         begin
         online A
         after 5s
         expect B Offline on n1",
    );
}

#[test]
fn locked_group_stays_on_a_paused_node_until_it_is_unlocked() {
    assert_passes(
        "nodes 2
         group G on n1 set LockedFromMoving 1
         resource R in G
         online G
         begin
         pause n1
         stop cluster
         after 5s
         start n1 n2
         after 10s
         expect G Pending on n1
         set LockedFromMoving 0 of G
         after 1s
         expect G Online on n2",
    );
}

#[test]
fn locked_group_stays_at_a_cold_start() {
    assert_passes(
        "nodes 2
         group G on n2 preferred n1 n2 set LockedFromMoving 1
         resource R in G
         online G
         begin
         stop cluster
         after 5s
         start n1 n2
         after 10s
         expect G Online on n2",
    );
}

#[test]
fn locked_group_fails_over_from_a_lost_node() {
    assert_passes(
        "nodes 3
         group G on n3 set LockedFromMoving 1
         resource R in G
         online G
         begin
         kill n3
         after 5s
         expect G Online",
    );
}
