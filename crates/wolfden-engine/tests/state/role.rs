//! A cluster with one role, whose resources the tests refer to by name.

use wolfden_api::call::{Decline, Status};
use wolfden_api::object::Object;
use wolfden_api::{ChangeOptions, DrainMode, Guid, Millis, NodeId, Operation, ResourceRef};
use wolfden_engine::state::{NodeCommand, Resource};

use super::test_cluster::TestCluster;

pub(super) const WEB: Guid = Guid(0x10);
pub(super) const APP_ON_DISK: &[(&str, &str)] = &[("Disk", ""), ("App", "[Disk]")];

/// Two nodes, and the group Web online on n1. Each resource has a name and a dependency expression.
pub(super) fn role(resources: &[(&str, &str)]) -> TestCluster {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    cluster.create_group(WEB.0, "Web");
    for (id, (name, expression)) in (WEB.0 + 1..).zip(resources) {
        let dependent = cluster.create_resource(id, WEB, name, "Generic Application").into();
        cluster.apply(Operation::SetDependencies { dependent, expression: (*expression).into() });
    }
    complete(&mut cluster, online_group());
    cluster
}

pub(super) fn resource<'a>(cluster: &'a TestCluster, name: &str) -> &'a Resource {
    cluster.state.resources.values().find(|r| r.config.name == name).expect("it was created")
}

pub(super) fn named(name: &str) -> ResourceRef {
    ResourceRef::Name(name.to_owned())
}

pub(super) fn set(cluster: &mut TestCluster, name: &str, values: &[(&str, u32)]) {
    cluster.set_properties(&Object::Resource(resource(cluster, name).id), values);
}

/// Reports a status for the resource's latest call.
pub(super) fn report(cluster: &mut TestCluster, name: &str, status: Status) {
    let &Resource { id, generation, .. } = resource(cluster, name);
    cluster.apply(NodeCommand::Report { resource: id, generation, status });
}

/// Applies an operation, and lets all calls succeed.
pub(super) fn complete(cluster: &mut TestCluster, operation: Operation) {
    cluster.apply(operation);
    cluster.complete_all_calls();
}

/// Advances time without completing any call.
pub(super) fn wait(cluster: &mut TestCluster, duration_ms: u64) {
    cluster.now = cluster.now + Millis(duration_ms);
    cluster.apply(NodeCommand::Tick { at: cluster.now });
}

pub(super) fn event_count(cluster: &TestCluster, id: u32) -> usize {
    cluster.notices.iter().filter(|notice| notice.event == Some(id)).count()
}

pub(super) fn busy() -> Status {
    Status::OfflineDeclined { reason: Decline::Busy, message: String::new() }
}

pub(super) fn online_group() -> Operation {
    Operation::OnlineGroup { group: WEB.into(), node: None, options: ChangeOptions::default() }
}

pub(super) fn offline_group() -> Operation {
    Operation::OfflineGroup { group: WEB.into(), options: ChangeOptions::default() }
}

pub(super) fn move_group(group: Guid, node: u32) -> Operation {
    let to = Some(NodeId(node).into());
    Operation::MoveGroup { group: group.into(), to, options: ChangeOptions::default() }
}

pub(super) fn online(name: &str) -> Operation {
    Operation::OnlineResource { resource: named(name), options: ChangeOptions::default() }
}

pub(super) fn offline(name: &str) -> Operation {
    Operation::OfflineResource { resource: named(name), force: false, options: Default::default() }
}

pub(super) fn pause(node: u32, drain: DrainMode) -> Operation {
    Operation::PauseNode { node: NodeId(node).into(), drain, target: None }
}

pub(super) fn stop_n1() -> NodeCommand {
    NodeCommand::NodeLeaving { node: NodeId(1), incarnation: 7, drain: false }
}
