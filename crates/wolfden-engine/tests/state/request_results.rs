//! Whether a request is done, pending or refused, for the requests that scenarios cannot observe.

use wolfden_api::codes::win32::*;
use wolfden_api::{ChangeOptions, DrainMode, Guid, NodeId, Operation};
use wolfden_engine::state::CommandOutput::{Done, Pending};
use wolfden_engine::state::{DrainStatus, NodeCommand};

use super::test_cluster::TestCluster;

const WEB: Guid = Guid(0x10);
const APP: Guid = Guid(0x11);

fn cluster() -> TestCluster {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    cluster.create_online_group(WEB.0, "Web");
    cluster
}

fn online_group(node: Option<NodeId>) -> Operation {
    let node = node.map(Into::into);
    Operation::OnlineGroup { group: WEB.into(), node, options: Default::default() }
}

fn offline_resource(force: bool) -> Operation {
    Operation::OfflineResource { resource: APP.into(), force, options: Default::default() }
}

fn pause(drain: DrainMode) -> Operation {
    Operation::PauseNode { node: NodeId(1).into(), drain, target: None }
}

#[test]
fn restart_needs_an_online_resource_that_can_start_again() {
    for (operation, code) in [
        (offline_resource(false), ERROR_INVALID_STATE),
        (online_group(Some(NodeId(2))), ERROR_CLUSTER_GROUP_MOVING),
        (Operation::DeleteGroup { group: WEB.into(), force: true }, ERROR_GROUP_NOT_AVAILABLE),
        (pause(DrainMode::None), ERROR_SHARING_PAUSED),
    ] {
        let mut cluster = cluster();
        cluster.apply(operation);
        let result = cluster.try_apply(Operation::RestartResource { resource: APP.into() });
        assert_eq!(result.map_err(|refusal| refusal.code), Err(code));
    }
}

#[test]
fn request_is_pending_only_if_it_starts_or_stops_something() {
    let offline_group = Operation::OfflineGroup { group: WEB.into(), options: Default::default() };
    let delete = |group: Guid| Operation::DeleteGroup { group: group.into(), force: true };
    let mut cluster = cluster();
    let empty = cluster.create_group(0x20, "Empty");
    for (operation, expected) in [
        (online_group(None), Done),
        (offline_resource(false), Pending),
        (offline_resource(true), Done),
        (offline_group.clone(), Done),
        (online_group(None), Pending),
        (offline_group, Pending),
        (online_group(None), Pending),
        (online_group(Some(NodeId(2))), Pending),
        (delete(empty), Done),
        (delete(WEB), Pending),
    ] {
        assert_eq!(cluster.apply(operation.clone()), expected, "{operation:?}");
        cluster.complete_all_calls();
    }
}

#[test]
fn terminate_is_called_only_once_and_only_on_a_running_resource() {
    let mut cluster = cluster();
    cluster.apply(offline_resource(true));
    let generation = cluster.state.resources[&APP].generation;
    cluster.apply(offline_resource(true));
    cluster.apply(Operation::FailResource { resource: APP.into() });
    cluster.complete_all_calls();
    cluster.apply(offline_resource(true));
    assert_eq!(cluster.state.resources[&APP].generation, generation);
}

#[test]
fn dependents_can_keep_their_persistent_state() {
    let mut cluster = cluster();
    let top = cluster.create_resource(0x12, WEB, "Top", "Generic Application");
    cluster.apply(Operation::AddDependency { dependent: top.into(), provider: APP.into() });
    let options = ChangeOptions { keep_persistent_state: true, ..Default::default() };
    for operation in [
        online_group(None),
        Operation::OfflineResource { resource: APP.into(), force: false, options },
        Operation::OnlineResource { resource: APP.into(), options: Default::default() },
    ] {
        cluster.apply(operation);
        cluster.complete_all_calls();
    }
    assert_eq!(cluster.group_summary(WEB), "Online on n1");
}

#[test]
fn online_request_looks_for_a_missing_library_again() {
    let resource = Operation::OnlineResource { resource: APP.into(), options: Default::default() };
    for online in [online_group(None), resource] {
        let mut cluster = cluster();
        cluster.apply(offline_resource(false));
        cluster.complete_all_calls();
        let error = Some("not installed".to_owned());
        cluster.apply(NodeCommand::LibraryChecked { resource: APP, error });
        cluster.apply(online);
        cluster.complete_all_calls();
        assert_eq!(cluster.group_summary(WEB), "Online on n1");
    }
}

#[test]
fn deleting_the_last_group_completes_a_drain() {
    let mut cluster = cluster();
    cluster.apply(pause(DrainMode::Normal));
    cluster.apply(Operation::DeleteGroup { group: WEB.into(), force: true });
    cluster.complete_all_calls();
    assert_eq!(cluster.state.nodes[&NodeId(1)].drain, DrainStatus::Completed);
}
