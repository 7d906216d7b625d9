//! When a node opens, reopens and closes a resource.

use wolfden_api::call::{Cause, Status};
use wolfden_api::codes::win32::{ERROR_ACCESS_DENIED, ERROR_MOD_NOT_FOUND};
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, Operation};
use wolfden_engine::state::{Command, ResourceState};

use super::test_node::{
    A, B, N1, N2, TYPE, TestNode, create, move_to, offline, online, open_failed, set,
};

fn delete() -> Operation {
    Operation::DeleteResource { resource: A.into() }
}

fn change_library(name: &str) -> Operation {
    let key = Object::ResourceType(TYPE.into()).key();
    Operation::Registry { batch: Batch::at(key).set_value("DllName", Value::sz(name)) }
}

#[test]
fn deleted_resource_is_closed_once_after_open_has_returned() {
    let mut node = TestNode::opening();
    // With several resources, the node examines only those that an event concerns.
    node.apply(create(B), "Open B");
    node.apply(create(Guid(0xC)), "Open C");
    node.apply(delete(), "");
    node.report(A, Status::Opened, "Close A");
    node.report(A, Status::Closed, "");
}

#[test]
fn resource_inherits_nothing_from_a_deleted_one_with_the_same_id() {
    let mut node = TestNode::running();
    node.lose_monitor("Open A (recover)");
    node.report(A, Status::Opened, "");
    node.apply(offline(A), "");
    node.lose_monitor("Open A (recover)");
    node.lose_monitor("");
    node.apply(delete(), "");

    node.apply(create(A), "Open A");
    node.report(A, open_failed(ERROR_MOD_NOT_FOUND), "");
    node.apply(delete(), "");

    node.apply(create(A), "Open A");
    node.apply(online(A), "");
    node.report(A, Status::Opened, "Online A");
    node.report(A, Status::Failed(Cause::IsAlive), "");
    node.apply(offline(A), "");
    node.apply(delete(), "Close A");
    node.report(A, Status::Closed, "");

    node.apply(Command::batch([create(A), online(A)]), "Open A");
    node.report(A, Status::Opened, "Online A");
}

#[test]
fn resource_is_closed_where_it_can_neither_run_nor_is_owned() {
    let mut node = TestNode::opening();
    node.report(A, Status::Opened, "");
    node.add_second_node();
    node.apply(move_to(N2), "");
    node.apply(Operation::RemovePossibleOwner { resource: A.into(), node: N1.into() }, "Close A");
    node.report(A, Status::Closed, "");
    node.apply(Operation::AddPossibleOwner { resource: A.into(), node: N1.into() }, "Open A");
    node.report(A, Status::Opened, "");

    node.apply(move_to(N1), "");
    node.apply(Operation::RemovePossibleOwner { resource: A.into(), node: N1.into() }, "");
}

#[test]
fn new_name_or_timing_does_not_reopen_a_resource() {
    let mut node = TestNode::opening();
    node.apply(set("PendingTimeout", 20_000), "");
    node.report(A, Status::Opened, "Configure A");
    node.apply(Operation::Rename { object: Object::Resource(A), name: "New".into() }, "");
}

#[test]
fn new_library_or_monitor_reopens_a_resource_once_it_is_offline() {
    for (change, open) in
        [(change_library("other.dll"), "Open A"), (set("SeparateMonitor", 1), "Open A (separate)")]
    {
        let mut node = TestNode::running();
        node.apply(change, "");
        node.apply(offline(A), "Offline A");
        node.report(A, Status::Offline, "Close A");
        node.report(A, Status::Closed, open);
    }
}

#[test]
fn failed_open_is_retried_once_for_each_online() {
    let mut node = TestNode::opening();
    node.report(A, open_failed(ERROR_ACCESS_DENIED), "");
    node.apply(set("RestartAction", 0), "");
    node.wait(4_000, "");

    node.apply(online(A), "Open A");
    node.apply(set("RestartDelay", 100), "");
    assert_eq!(node.resource(A).state, ResourceState::OnlineCallIssued);
    node.report(A, open_failed(ERROR_ACCESS_DENIED), "");
    assert_eq!(
        node.resource(A).last_cause.as_ref().and_then(Cause::code),
        Some(ERROR_ACCESS_DENIED)
    );

    let changes = [change_library("other.dll"), set("SeparateMonitor", 1), online(A)];
    node.apply(Command::batch(changes), "Open A (separate)");
    node.report(A, Status::Opened, "Online A (separate)");
}

#[test]
fn online_looks_for_a_missing_library_at_once() {
    let mut node = TestNode::opening();
    node.report(A, open_failed(ERROR_MOD_NOT_FOUND), "");
    node.apply(online(A), "Open A");
    node.report(A, open_failed(ERROR_MOD_NOT_FOUND), "");
    assert!(node.resource(A).library_errors.contains_key(&N1));

    node.apply(online(A), "Open A");
    node.report(A, Status::Opened, "Online A");
}

#[test]
fn library_error_that_is_committed_after_a_successful_open_is_withdrawn() {
    let mut node = TestNode::opening();
    node.is_disk_slow = true;
    node.report(A, open_failed(ERROR_MOD_NOT_FOUND), "");
    node.wait(3_000, "Open A");
    node.report(A, Status::Opened, "");

    node.is_disk_slow = false;
    node.finish_write("");
    assert!(node.resource(A).library_errors.is_empty());
}

#[test]
fn online_follows_an_open_that_began_before_the_node_became_the_owner() {
    let mut node = TestNode::opening();
    node.report(A, Status::Opened, "");
    node.add_second_node();
    node.apply(move_to(N2), "");
    node.lose_monitor("Open A");
    node.apply(move_to(N1), "");
    node.apply(online(A), "");
    node.report(A, Status::Opened, "Online A");
}

#[test]
fn resource_that_is_restored_while_it_closes_comes_online() {
    let mut node = TestNode::running();
    node.apply(offline(A), "Offline A");
    node.report(A, Status::Offline, "");
    node.apply(delete(), "Close A");
    node.apply(create(A), "");
    node.apply(online(A), "");
    node.report(A, Status::Closed, "Open A");
    node.report(A, Status::Opened, "Online A");
}

#[test]
fn failed_open_is_repeated_in_another_monitor() {
    let mut node = TestNode::opening();
    node.report(A, open_failed(ERROR_ACCESS_DENIED), "");
    node.apply(set("SeparateMonitor", 1), "Open A (separate)");
}
