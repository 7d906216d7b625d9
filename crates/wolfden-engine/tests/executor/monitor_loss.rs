//! What a node does when a Resource Monitor exits.

use wolfden_api::call::{Cause, MonitorKey, Status};
use wolfden_api::codes::events::RCM_DEADLOCK_OR_CRASH_DETECTED;
use wolfden_engine::Event;
use wolfden_engine::state::ResourceState;

use super::test_node::{A, B, N1, N2, TestNode, create, move_to, offline, online, set};

#[test]
fn only_a_resource_that_was_running_is_recovered_and_only_once() {
    let mut node = TestNode::running();
    node.apply(create(B), "Open B");
    node.report(B, Status::Opened, "");
    node.lose_monitor("Open A (recover), Open B");
    node.report(A, Status::Opened, "");
    node.wait(1_000, "Online A (recover)");
    node.report(A, Status::Online, "");

    node.apply(offline(A), "Offline A");
    node.report(A, Status::Offline, "");
    node.apply(online(A), "Online A");
}

#[test]
fn resource_is_not_recovered_after_another_node_has_owned_it() {
    let mut node = TestNode::running();
    node.add_second_node();
    node.apply(offline(A), "Offline A");
    node.lose_monitor("Open A (recover)");
    node.report(A, Status::Opened, "");
    node.apply(move_to(N2), "");
    node.apply(move_to(N1), "");
    node.apply(online(A), "Online A");
}

#[test]
fn crashes_in_open_double_the_delay_until_an_open_succeeds() {
    let mut node = TestNode::opening();
    for delay_ms in [1_000, 2_000, 4_000] {
        node.lose_monitor("");
        node.wait(delay_ms - 1, "");
        node.wait(1, "Open A");
    }

    node.report(A, Status::Opened, "");
    node.lose_monitor("Open A");
    node.lose_monitor("");
    node.wait(1_000, "Open A");
}

#[test]
fn online_skips_the_delay_and_fails_if_open_crashes_again() {
    let mut node = TestNode::opening();
    node.apply(set("RestartAction", 0), "");
    node.lose_monitor("");
    node.apply(online(A), "Open A");

    // The Online must not be made while its failure is being committed.
    node.is_disk_slow = true;
    node.lose_monitor("Open A");
    node.report(A, Status::Opened, "");
    node.finish_write("");
    assert_eq!(node.resource(A).state, ResourceState::Failed);
}

#[test]
fn resource_that_crashes_or_hangs_in_its_own_process_fails_alone() {
    for (has_crashed, verb) in [(true, "crashed"), (false, "timed out")] {
        let mut node = TestNode::running();
        node.apply(create(B), "Open B");
        let loss = Event::MonitorPartLost {
            monitor: MonitorKey::Shared,
            resources: vec![B],
            culprit: Some((B, "Open".into())),
            has_crashed,
            text: String::new(),
        };
        node.send(loss, "");

        assert_eq!(node.resource(A).state, ResourceState::Online);
        let event =
            node.notices.iter().find(|notice| notice.event == Some(RCM_DEADLOCK_OR_CRASH_DETECTED));
        assert!(event.expect("event 1230 is logged").text().contains(verb));
    }
}

#[test]
fn online_is_not_repeated_while_its_failure_is_being_committed() {
    for (has_failed_first, open) in [(false, "Open A (recover)"), (true, "Open A")] {
        let mut node = TestNode::opening();
        node.report(A, Status::Opened, "");
        node.apply(online(A), "Online A");
        node.is_disk_slow = true;
        if has_failed_first {
            node.report(A, Status::Failed(Cause::IsAlive), "");
        }
        node.lose_monitor(open);
        node.report(A, Status::Opened, "");
    }
}
