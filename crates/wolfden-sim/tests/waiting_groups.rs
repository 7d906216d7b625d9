//! A group that waits starts or moves as soon as the reason for its wait is gone, and no sooner.

use crate::assert_passes;

#[test]
fn group_starts_when_its_provider_loses_its_offline_resource() {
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
         delete RB
         after 1s
         expect A Online",
    );
}

#[test]
fn group_starts_when_the_dependency_timeout_is_shortened() {
    assert_passes(
        "nodes 1
         group A on n1
         resource RA in A
         group B on n1
         resource RB in B
         begin
         depend A on B
         online A
         after 20s
         set GroupDependencyTimeout 10
         after 1s
         expect A Online",
    );
}

#[test]
fn group_starts_when_its_rival_leaves_the_anti_affinity_class() {
    assert_passes(
        "nodes 3
         group A on n1
         resource RA in A
         group B on n1
         resource RB in B
         set ClusterEnforcedAntiAffinity 1
         move B to n2
         until settled
         set AntiAffinityClassNames X of A
         set AntiAffinityClassNames X of B
         online A
         online B
         pause n3
         begin
         kill n2
         until settled
         expect B Offline on n1
         set AntiAffinityClassNames Y of A
         after 1s
         expect B Online",
    );
}

#[test]
fn failback_follows_a_changed_window() {
    assert_passes(
        "nodes 3 clock 12:00
         group G on n1 preferred n1 set AutoFailbackType 1
         resource R in G
         set FailbackWindowStart 22 FailbackWindowEnd 23 of G
         online G
         begin
         kill n1
         until settled
         start n1
         until settled
         expect not G Online on n1
         set FailbackWindowStart 11 of G
         after 1s
         expect G Online on n1",
    );
}

#[test]
fn balancer_runs_once_memory_is_declared() {
    assert_passes(
        "nodes 2
         group A on n1
         resource RA in A
         group B on n1
         resource RB in B
         online A
         online B
         begin
         set private Memory 1000 of n1
         set private Memory 1000 of n2
         set private StartMemory 450 of RA
         set private StartMemory 450 of RB
         after 31min
         expect A Online on n2",
    );
}

#[test]
fn groups_of_a_lost_node_do_not_count_on_the_same_memory() {
    assert_passes(
        "nodes 3
         group A on n3 preferred n3 n1 n2
         resource RA in A
         group B on n3 preferred n3 n1 n2
         resource RB in B
         set private Memory 1000 of n1
         set private Memory 1000 of n2
         set private StartMemory 600 of RA
         set private StartMemory 600 of RB
         online A
         online B
         begin
         kill n3
         after 10s
         expect A Online on n1
         expect B Online on n2",
    );
}

#[test]
fn preemption_frees_memory_although_offline_groups_count() {
    assert_passes(
        "nodes 1
         group A on n1
         resource RA in A
         group B on n1
         resource RB in B
         set private Memory 1000 of n1
         set private StartMemory 600 of RA
         set private StartMemory 600 of RB
         set Priority 3000 of A
         online B
         begin
         set PlacementOptions 2
         online A
         after 5s
         expect A Online",
    );
}

#[test]
fn group_starts_with_a_set_that_has_no_delay() {
    assert_passes(
        "nodes 1
         group A on n1
         resource RA in A
         group B on n1
         resource RB in B
         begin
         cluster group-set create S
         cluster group-set add S B
         cluster group-set properties S StartupSetting=1 StartupDelay=0
         cluster group add-dependency A S
         RB takes 60s online
         online A
         online B
         after 1s
         expect A Online",
    );
}

#[test]
fn group_stays_offline_after_a_cold_start_although_it_fails_over() {
    assert_passes(
        "nodes 3
         group G on n3 set ColdStartSetting 1
         resource R in G
         online G
         begin
         kill n1 n2 n3
         start n1 n2
         after 30s
         expect G Offline",
    );
}

#[test]
fn group_that_waits_for_its_preferred_node_can_be_moved() {
    assert_passes(
        "nodes 3
         group G on n3 preferred n3
         resource R in G
         online G
         begin
         kill n1 n2 n3
         start n1 n2
         after 15s
         expect G Offline on n3
         move G to n1
         after 1s
         expect G Online on n1",
    );
}

#[test]
fn node_that_a_group_waits_for_can_be_evicted() {
    assert_passes(
        "nodes 3
         group G on n3 preferred n3
         resource R in G
         online G
         begin
         kill n1 n2 n3
         start n1 n2
         after 15s
         expect G Offline on n3
         evict n3
         after 1s
         expect G Online",
    );
}

#[test]
fn online_is_refused_without_a_possible_owner() {
    assert_passes(
        "nodes 3
         group G on n1
         resource R in G possible n1
         online G
         begin
         kill n1
         until settled
         expect refused 5071: online R
         expect refused 5015: online G",
    );
}

#[test]
fn groups_that_fit_on_no_node_together_do_not_chase_each_other() {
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
         rule Together SameNode A B
         online A
         begin
         online B
         after 5s
         expect outage of A 0s",
    );
}

#[test]
fn cluster_has_not_settled_while_a_group_waits_for_its_preferred_node() {
    assert_passes(
        "nodes 3
         group G on n3 preferred n3
         resource R in G
         online G
         begin
         kill n1 n2 n3
         start n1 n2
         after 15s
         until settled within 10min
         expect G Online",
    );
}

#[test]
fn online_on_another_node_ends_the_wait_for_the_last_owner() {
    assert_passes(
        "nodes 3
         group G on n1
         resource R in G
         online G
         begin
         stop cluster
         after 10s
         start n2 n3
         after 3s
         online G on n2
         after 5s
         expect G Online on n2",
    );
}

#[test]
fn eviction_finishes_when_an_isolated_group_has_left_the_lost_node() {
    assert_passes(
        "nodes 3
         group G on n2 set ResiliencyPeriod 20
         resource R in G
         online G
         begin
         R takes 60s offline
         evict n2
         after 1s
         kill n2
         until event 1011 within 60s",
    );
}
