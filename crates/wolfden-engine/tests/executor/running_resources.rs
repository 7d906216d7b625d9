//! The calls to resources that start, run or stop, and the activity that a node reports for them.

use wolfden_api::call::{Cause, Decline, Status};
use wolfden_api::codes::win32::{ERROR_ACCESS_DENIED, ERROR_SUCCESS};
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{DrainMode, Failback, Guid, Operation};
use wolfden_engine::Activity::{Online, Starting, Stopped, Stopping};
use wolfden_engine::state::{NodeCommand, ResourceState};
use wolfden_engine::{Activity, Event};

use super::test_node::{
    A, B, GROUP, N1, N2, TestNode, create, move_to, offline, online, open_failed,
};

fn take_activities(node: &mut TestNode) -> Vec<Activity> {
    node.changes.drain(..).map(|change| change.activity).collect()
}

/// Records a status in the cluster state that the node's monitor has not reported.
fn record(node: &TestNode, resource: Guid, status: Status) -> NodeCommand {
    NodeCommand::Report { resource, generation: node.resource(resource).generation, status }
}

fn drain() -> Operation {
    Operation::PauseNode { node: N1.into(), drain: DrainMode::Normal, target: None }
}

/// A node on which A is online and has CLUS_CHAR_VETO_DRAIN.
fn node_with_veto() -> TestNode {
    let mut node = TestNode::running();
    node.add_second_node();
    let batch =
        Batch::at(Object::Resource(A).key()).set_value("Characteristics", Value::dword(0x4_0000));
    node.apply(Operation::Registry { batch }, "");
    node
}

#[test]
fn activity_follows_the_calls_and_their_results() {
    let mut node = TestNode::running();
    node.apply(Operation::FailResource { resource: A.into() }, "Terminate A");
    node.report(A, Status::Terminated, "");
    assert_eq!(take_activities(&mut node), [Starting, Online, Stopping, Stopped]);

    node.wait(1_000, "Online A");
    node.report(A, Status::Online, "");
    node.apply(offline(A), "Offline A");
    node.report(A, Status::OfflineDeclined { reason: Decline::Busy, message: String::new() }, "");
    node.lose_monitor("Open A (recover)");
    assert_eq!(take_activities(&mut node), [Starting, Online, Stopping, Online, Stopped]);
    assert_eq!(node.engine.activities().count(), 0);
}

#[test]
fn late_result_of_an_aborted_online_is_ignored() {
    for status in [Status::Online, Status::Failed(Cause::IsAlive)] {
        let mut node = TestNode::opening();
        node.report(A, Status::Opened, "");
        node.apply(online(A), "Online A");
        let generation = node.generations[&A];
        node.apply(Operation::FailResource { resource: A.into() }, "Terminate A");
        node.send(Event::Resource { resource: A, generation, status }, "");
        assert_eq!(take_activities(&mut node), [Starting]);
    }
}

#[test]
fn resource_that_the_cluster_counts_as_failed_is_terminated_before_it_restarts() {
    for result in [Status::Terminated, Status::Failed(Cause::IsAlive)] {
        let mut node = TestNode::running();
        node.apply(record(&node, A, Status::Failed(Cause::IsAlive)), "Terminate A");
        node.report(A, Status::Online, "");
        node.wait(1_000, "");
        node.report(A, result, "Online A");
        assert_eq!(take_activities(&mut node), [Starting, Online, Stopping, Stopped, Starting]);
    }
}

#[test]
fn dependent_does_not_start_if_its_provider_has_failed_in_the_meantime() {
    let mut node = TestNode::opening();
    node.report(A, Status::Opened, "");
    node.apply(create(B), "Open B");
    node.report(B, Status::Opened, "");
    node.apply(Operation::AddDependency { dependent: B.into(), provider: A.into() }, "");
    node.apply(online(B), "Online A");

    node.is_disk_slow = true;
    node.report(A, Status::Online, "");
    node.report(A, Status::Failed(Cause::IsAlive), "");
    node.finish_write("");
    assert_eq!(node.resource(B).state, ResourceState::OnlineCallIssued);
}

#[test]
fn cancelled_move_cancels_its_offline_once() {
    let mut node = TestNode::running();
    node.add_second_node();
    node.apply(move_to(N2), "Offline A");
    node.apply(Operation::CancelMove { group: GROUP.into() }, "Cancel A");
    node.report(A, Status::OfflinePending { checkpoint: 1 }, "");
    node.report(A, Status::Offline, "Online A");
}

#[test]
fn offline_is_not_called_while_the_node_terminates_the_resource() {
    let mut node = TestNode::running();
    node.apply(record(&node, A, Status::Terminated), "Terminate A");
    node.apply(record(&node, A, Status::Online), "");
    node.apply(offline(A), "");
    node.report(A, Status::Terminated, "");
    assert_eq!(node.resource(A).state, ResourceState::Offline);
}

#[test]
fn each_drain_asks_only_the_resources_that_can_veto_it() {
    let mut node = node_with_veto();
    node.apply(create(B), "Open B");
    node.report(B, Status::Opened, "");
    node.apply(drain(), "CheckDrain A");
    let generation = node.generations[&A];
    node.apply(Operation::ResumeNode { node: N1.into(), failback: Failback::None }, "");
    node.apply(drain(), "CheckDrain A");

    // The answer to the first drain neither counts for the second nor replaces its answer.
    let status = Status::DrainAnswered { code: ERROR_ACCESS_DENIED };
    node.send(Event::Resource { resource: A, generation, status }, "");
    node.report(A, Status::DrainAnswered { code: ERROR_SUCCESS }, "Offline A");
}

#[test]
fn resource_that_crashes_in_the_drain_check_does_not_veto() {
    let mut node = node_with_veto();
    node.apply(drain(), "CheckDrain A");
    // Otherwise the failure of the resource would move its group.
    node.apply(offline(A), "Offline A");
    node.report(A, Status::Offline, "");
    assert_eq!(node.engine.state().groups[&GROUP].owner, N1);

    node.lose_monitor("Open A");
    assert_eq!(node.engine.state().groups[&GROUP].owner, N2);
}

#[test]
fn pending_state_is_recorded_after_50_ms_with_the_latest_checkpoint() {
    let mut node = TestNode::opening();
    node.report(A, Status::Opened, "");
    node.apply(online(A), "Online A");
    node.report(A, Status::OnlinePending { checkpoint: 1 }, "");
    node.wait(49, "");
    node.report(A, Status::OnlinePending { checkpoint: 2 }, "");
    assert_eq!(node.resource(A).state, ResourceState::OnlineCallIssued);

    node.wait(1, "");
    assert_eq!(node.resource(A).checkpoint, 2);
    node.report(A, Status::OnlinePending { checkpoint: 3 }, "");
    node.wait(49, "");
    assert_eq!(node.resource(A).checkpoint, 2);
}

#[test]
fn online_resources_are_adopted_once_they_are_open() {
    let mut node = TestNode::opening();
    node.apply(create(B), "Open B");
    for id in [A, B] {
        node.apply(online(id), "");
        node.apply(record(&node, id, Status::Online), "");
    }
    node.report(A, Status::Opened, "");
    assert_eq!(node.engine.adopt_online_resources(), None);

    node.report(B, open_failed(ERROR_ACCESS_DENIED), "");
    assert_eq!(node.engine.adopt_online_resources(), Some(vec![A]));
    assert_eq!(node.engine.activities().collect::<Vec<_>>(), [(A, Online)]);
    node.apply(offline(A), "Offline A");
}
