//! Placement by declared memory: capacity, preemption, the balancer.

use wolfden_api::call::Cause;
use wolfden_api::codes::{events, win32};
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Failback, Guid, Millis, NodeId, Operation, WindowsVersion};
use wolfden_engine::state::MoveKind;
use wolfden_engine::state::policy::placement;

use crate::state::steps::Step::*;
use crate::state::steps::{A, B, C, Step, check, cluster_after, resource_of};
use crate::state::test_cluster::TestCluster;

/// CLUSGRP_STATUS bits.
const PREEMPTED: u32 = 2;
const INSUFFICIENT_RESOURCES: u32 = 8;

/// A cluster whose nodes have this much memory.
fn cluster_with_memory(memory_mb: &[u32]) -> TestCluster {
    let names = ["n1", "n2", "n3"];
    let mut cluster = TestCluster::new(1, &names[..memory_mb.len()]);
    for (id, mb) in (1..).zip(memory_mb) {
        cluster.set_private(&Object::Node(NodeId(id)), &[("Memory", *mb)]);
    }
    cluster
}

/// Creates an offline group with this memory need and priority.
fn create_sized_group(
    cluster: &mut TestCluster,
    id: u128,
    name: &str,
    memory_mb: u32,
    priority: u32,
) -> Guid {
    let group = cluster.create_group(id, name);
    let app = cluster.create_resource(id + 1, group, &format!("{name} app"), "Generic Application");
    cluster.set_private(&Object::Resource(app), &[("StartMemory", memory_mb)]);
    cluster.set_properties(&Object::Group(group), &[("Priority", priority)]);
    group
}

fn bring_online(cluster: &mut TestCluster, group: Guid) {
    cluster.apply(Operation::OnlineGroup {
        group: group.into(),
        node: None,
        options: Default::default(),
    });
    cluster.complete_all_calls();
}

#[test]
fn group_moves_to_a_node_with_enough_memory() {
    let mut cluster = cluster_with_memory(&[4_096, 1_024, 4_096]);
    let big = create_sized_group(&mut cluster, 0x10, "Big", 2_048, 2_000);
    bring_online(&mut cluster, big);
    // Without the memory check, n2 would be chosen.
    cluster.apply(Operation::MoveGroup {
        group: big.into(),
        to: None,
        options: Default::default(),
    });
    cluster.complete_all_calls();
    assert_eq!(cluster.group_summary(big), "Online on n3");
    let move_to_n2 = Operation::MoveGroup {
        group: big.into(),
        to: Some(NodeId(2).into()),
        options: Default::default(),
    };
    assert_eq!(
        cluster.try_apply(move_to_n2.clone()).map_err(|r| r.code),
        Err(win32::ERROR_NODE_CANT_HOST_RESOURCE)
    );
    const DONT_USE_MEMORY: u32 = 4;
    cluster.set_properties(&Object::Cluster, &[("PlacementOptions", DONT_USE_MEMORY)]);
    cluster.apply(move_to_n2);
}

#[test]
fn memory_reserved_for_a_node_is_not_available_to_groups() {
    let mut cluster = cluster_with_memory(&[8_192, 4_096]);
    let level = Value::dword(WindowsVersion::Server2012R2.functional_level());
    let batch = Batch::at("").set_value("ClusterFunctionalLevel", level);
    cluster.apply(Operation::Registry { batch });
    let big = create_sized_group(&mut cluster, 0x10, "Big", 2_048, 2_000);
    bring_online(&mut cluster, big);

    cluster.set_properties(&Object::Cluster, &[("RootMemoryReserved", 3_000)]);
    let move_to_n2 = Operation::MoveGroup {
        group: big.into(),
        to: Some(NodeId(2).into()),
        options: Default::default(),
    };
    let refusal = cluster.try_apply(move_to_n2).expect_err("1096 MB are left on n2");
    assert_eq!(refusal.code, win32::ERROR_NODE_CANT_HOST_RESOURCE);
}

#[test]
fn higher_priority_group_preempts_a_lower_one() {
    let mut cluster = cluster_with_memory(&[4_096]);
    let low = create_sized_group(&mut cluster, 0x10, "Low", 3_000, 1_000);
    let high = create_sized_group(&mut cluster, 0x20, "High", 3_000, 3_000);
    bring_online(&mut cluster, low);
    bring_online(&mut cluster, high);
    assert_eq!(
        (cluster.group_summary(low), cluster.group_summary(high)),
        ("Offline on n1".to_owned(), "Online on n1".to_owned())
    );
    assert_eq!(cluster.state.group_status(low) & PREEMPTED, PREEMPTED);
    assert!(cluster.notices.iter().any(|notice| notice.event == Some(events::RCM_GROUP_PREEMPTED)));
    // The preempted group comes back when there is capacity again.
    cluster.apply(Operation::OfflineGroup { group: high.into(), options: Default::default() });
    cluster.complete_all_calls();
    assert_eq!(
        (cluster.group_summary(low), cluster.state.group_status(low)),
        ("Online on n1".to_owned(), 0)
    );
}

#[test]
fn preemption_respects_the_priority_thresholds() {
    for (property, value) in
        [("MinimumPreemptorPriority", 3_001), ("MinimumNeverPreemptPriority", 1_000)]
    {
        let mut cluster = cluster_with_memory(&[4_096]);
        cluster.set_properties(&Object::Cluster, &[(property, value)]);
        let low = create_sized_group(&mut cluster, 0x10, "Low", 3_000, 1_000);
        let high = create_sized_group(&mut cluster, 0x20, "High", 3_000, 3_000);
        bring_online(&mut cluster, low);
        bring_online(&mut cluster, high);
        assert_eq!(cluster.group_summary(low), "Online on n1", "{property}");
        assert_eq!(
            (cluster.group_summary(high), cluster.state.group_status(high)),
            ("Offline on n1".to_owned(), INSUFFICIENT_RESOURCES)
        );
    }
}

#[test]
fn balancer_moves_groups_off_an_overloaded_node() {
    const HALF_HOUR: Millis = Millis(1_800_000);
    // AutoBalancerMode and Level, PlacementOptions of the small group, and that group's node half
    // an hour later. Three groups of n1 take 75 % of its memory.
    for (mode, level, placement, expected) in [
        (2, 1, 0, "Online on n1"),
        (2, 2, 0, "Online on n2"),
        (1, 2, 0, "Online on n1"),
        (2, 2, 1, "Online on n1"),
    ] {
        let mut cluster = cluster_with_memory(&[8_000, 8_000]);
        cluster.set_properties(
            &Object::Cluster,
            &[("AutoBalancerMode", mode), ("AutoBalancerLevel", level)],
        );
        let small = create_sized_group(&mut cluster, 0x10, "Small", 1_000, 2_000);
        cluster.set_properties(&Object::Group(small), &[("PlacementOptions", placement)]);
        bring_online(&mut cluster, small);
        for id in [0x20, 0x30] {
            let other = create_sized_group(&mut cluster, id, &format!("other {id}"), 2_500, 2_000);
            bring_online(&mut cluster, other);
        }
        cluster.advance(HALF_HOUR);
        assert_eq!(
            cluster.group_summary(small),
            expected,
            "mode {mode}, level {level}, placement {placement}"
        );
    }
}

#[test]
fn balancer_runs_when_a_node_joins() {
    for (mode, expected) in [(0, "Online on n1"), (1, "Online on n2")] {
        let mut cluster = cluster_with_memory(&[8_000, 8_000]);
        cluster.set_properties(&Object::Cluster, &[("AutoBalancerMode", mode)]);
        cluster.fence_node(2);
        let small = create_sized_group(&mut cluster, 0x10, "Small", 2_000, 2_000);
        let big = create_sized_group(&mut cluster, 0x20, "Big", 5_000, 2_000);
        bring_online(&mut cluster, small);
        bring_online(&mut cluster, big);
        cluster.start_node(2, None);
        assert_eq!(cluster.group_summary(small), expected, "mode {mode}");
    }
}

#[test]
fn preempted_group_returns_when_memory_is_no_longer_considered() {
    const DONT_USE_MEMORY: u32 = 4;
    let mut cluster = cluster_with_memory(&[4_096]);
    let low = create_sized_group(&mut cluster, 0x10, "Low", 3_000, 1_000);
    let high = create_sized_group(&mut cluster, 0x20, "High", 3_000, 3_000);
    bring_online(&mut cluster, low);
    bring_online(&mut cluster, high);

    cluster.set_properties(&Object::Cluster, &[("PlacementOptions", DONT_USE_MEMORY)]);
    bring_online(&mut cluster, low);
    assert_eq!(cluster.group_summary(low), "Online on n1");
}

/// Only n1 is available. B and C leave 100 MB free there, and A is offline.
const FULL_NODE: &[Step<'_>] = &[
    Pause(2),
    Pause(3),
    Offline(A),
    Set(A, "Priority", 3_000),
    Memory(1, 1_000),
    StartMemory(B, 300),
    StartMemory(C, 600),
    StartMemory(A, 500),
];

#[test]
fn only_a_starting_group_preempts_and_no_more_groups_than_it_must() {
    let low_b = || Set(B, "Priority", 1_000);
    let delay_a = || Set(A, "GroupStartDelay", 60);
    check(
        FULL_NODE,
        &[
            (&[], "not event 1251"),
            (&[Begin(&Online(A))], "B Online on n1, C Pending on n1"),
            (&[low_b(), StartMemory(B, 0), Begin(&Online(A))], "B Online on n1, C Pending on n1"),
            (&[StartMemory(A, 0), Online(A), StartMemory(A, 500)], "not event 1251"),
            (
                &[Resume(2, Failback::None), Move(A, 2), Online(A), delay_a(), Drain(2, 1)],
                "A Offline on n1, start delayed, not event 1251",
            ),
        ],
    );
}

#[test]
fn group_that_cannot_start_keeps_no_other_group_offline() {
    const DIFFERENT_NODE: u32 = 4;
    let mut cluster = cluster_after(FULL_NODE);
    cluster.set_properties(&Object::Resource(resource_of(A)), &[("RestartAction", 0)]);
    cluster.apply(Operation::OnlineGroup {
        group: A.into(),
        node: None,
        options: Default::default(),
    });
    cluster.complete_all_calls();
    cluster.fail_resource(resource_of(A), Cause::IsAlive);
    cluster.complete_all_calls();
    assert_eq!(cluster.group_summary(C), "Online on n1");

    // A fails over to n1, where B keeps it from starting.
    let elsewhere = [Resume(2, Failback::None), Move(A, 2), Online(A), Set(B, "Priority", 3_000)];
    let apart = [Rule(DIFFERENT_NODE), SetCluster("ClusterEnforcedAntiAffinity", 1), Kill(2)];
    let steps: Vec<Step<'_>> = elsewhere.into_iter().chain(apart).collect();
    check(FULL_NODE, &[(&steps, "A Offline on n1, C Online on n1, not event 1251")]);
}

#[test]
fn group_that_waits_for_memory_starts_when_there_is_enough() {
    check(
        FULL_NODE,
        &[
            (&[Offline(B), SetCluster("PlacementOptions", 2), Online(B)], "B Offline on n1"),
            (&[Offline(B), StartMemory(B, 500), Online(B), Offline(C)], "B Online on n1"),
            (&[Offline(B), StartMemory(B, 500), Online(B), StartMemory(C, 500)], "B Online on n1"),
        ],
    );
}

#[test]
fn group_looks_for_memory_if_it_is_wanted_or_has_lost_its_node() {
    check(
        &[Memory(2, 100), Memory(3, 100), StartMemory(A, 500)],
        &[
            (&[Offline(A), Memory(1, 100), Memory(2, 500)], "A Offline on n1"),
            (&[Set(A, "LockedFromMoving", 1), Kill(1), Start(1)], "A Online on n1"),
        ],
    );
}

#[test]
fn balancer_moves_the_smallest_movable_group_to_the_emptiest_suitable_node() {
    const DIFFERENT_NODE: u32 = 4;
    const BALANCE: Step<'_> = WaitSeconds(1_800);
    // 90 % of the memory of n1 is in use.
    let setup = [
        Memory(1, 1_000),
        Memory(2, 1_000),
        Memory(3, 2_000),
        StartMemory(A, 400),
        StartMemory(B, 200),
        StartMemory(C, 300),
    ];
    check(
        &setup,
        &[
            (&[BALANCE], "A on n1, B on n3, C on n1"),
            (&[Lock(B, true), BALANCE], "B on n1, C on n3"),
            (&[Exclude(B, 2), Exclude(B, 3), BALANCE], "B on n1, C on n3"),
            (&[StartMemory(B, 0), StartMemory(A, 600), BALANCE], "B on n1, C on n3"),
            (&[Memory(3, 0), BALANCE], "B on n2"),
            (&[Memory(2, 210), Memory(3, 210), BALANCE], "B on n1"),
            (
                &[Move(A, 3), Memory(1, 600), Memory(3, 9_000), Rule(DIFFERENT_NODE), BALANCE],
                "B on n2",
            ),
            (&[SetCluster("PlacementOptions", 4), Kill(3), Start(3)], "B on n1, not timer running"),
        ],
    );
}

#[test]
fn placement_lists_the_chosen_node_first_and_a_node_without_memory_last() {
    let state = cluster_after(&[Memory(2, 100), StartMemory(A, 500)]).state;
    let decision = placement::choose_node(&state, &state.groups[&A], MoveKind::Manual);
    let nodes: Vec<NodeId> = decision.candidates.iter().map(|candidate| candidate.node).collect();
    assert_eq!(nodes, [NodeId(3), NodeId(2)]);
}
