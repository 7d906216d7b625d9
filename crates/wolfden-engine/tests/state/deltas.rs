//! The deltas of each command, from which notifications are made.

use wolfden_api::call::Status;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{DrainMode, Failback, Guid, NodeId, Operation};
use wolfden_engine::RequestId;
use wolfden_engine::state::{
    Command, Delta, GroupState, LogBatch, NodeCommand, Proposal, Removal, ResourceState,
};

use crate::state::test_cluster::TestCluster;

const WEB: Object = Object::Group(Guid(0x10));
const APP: Object = Object::Resource(Guid(0x11));
const N2: NodeId = NodeId(2);

/// Applies a command as a request of n2, and returns its deltas.
fn deltas(cluster: &mut TestCluster, command: impl Into<Command>) -> Vec<(Object, Delta)> {
    let index = cluster.state.applied + 1;
    let id = RequestId { node: N2, incarnation: 7, sequence: index };
    let proposals = vec![Proposal { id, done_below: index, command: command.into() }];
    let applied = cluster.state.apply(index, &LogBatch { at: cluster.now, proposals });
    assert!(applied.outcomes[0].1.is_ok(), "{:?}", applied.outcomes);
    applied.updates[0].deltas()
}

#[test]
fn a_registry_change_is_reported_once_for_its_object() {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    let write = |key: String| Operation::Registry {
        batch: Batch::at("").create_key(key).set_value("Description", Value::sz("x")),
    };
    let create = Operation::CreateGroup { id: Guid(0x10), name: "Web".into(), group_type: None };
    let create = Command::batch([create, write(WEB.parameters_key())]);
    assert_eq!(deltas(&mut cluster, create), [(WEB, Delta::Added)]);

    cluster.create_resource(0x11, Guid(0x10), "App", "Generic Application");
    assert_eq!(deltas(&mut cluster, write(APP.key())), [(APP, Delta::Properties)]);
    assert_eq!(deltas(&mut cluster, write(format!("{}\\Other", APP.key()))), []);
    assert_eq!(
        deltas(&mut cluster, write(APP.parameters_key())),
        [(APP, Delta::PrivateProperties)]
    );
    assert_eq!(deltas(&mut cluster, write(String::new())), [(Object::Cluster, Delta::Properties)]);

    let rename = Operation::Rename { object: APP, name: "Site".into() };
    assert_eq!(deltas(&mut cluster, rename), [(APP, Delta::Renamed), (APP, Delta::Properties)]);
    let delete = Operation::DeleteResource { resource: Guid(0x11).into() };
    assert_eq!(deltas(&mut cluster, delete), [(WEB, Delta::Properties), (APP, Delta::Deleted)]);
}

#[test]
fn a_group_reports_every_state_that_it_passes_through() {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    let group = cluster.create_group(0x10, "Web");
    let online =
        Operation::OnlineGroup { group: group.into(), node: None, options: Default::default() };
    let offline = Operation::OfflineGroup { group: group.into(), options: Default::default() };
    let started = deltas(&mut cluster, online.clone());
    assert_eq!(started, [(WEB, Delta::GroupState(GroupState::Online)), (WEB, Delta::Properties)]);

    // The resource comes online, and is told to go offline by the same command.
    cluster.apply(offline.clone());
    let resource = cluster.create_resource(0x11, group, "App", "Generic Application");
    cluster.apply(online);
    let generation = cluster.state.resources[&resource].generation;
    let report = NodeCommand::Report { resource, generation, status: Status::Online };
    let expected = [
        (APP, Delta::ResourceState(ResourceState::OnlineCallIssued, ResourceState::Online)),
        (APP, Delta::ResourceState(ResourceState::Online, ResourceState::OfflineCallIssued)),
        (APP, Delta::DisplayedState(ResourceState::OnlineCallIssued, ResourceState::Online)),
        (WEB, Delta::GroupState(GroupState::Online)),
        (APP, Delta::DisplayedState(ResourceState::Online, ResourceState::OfflineCallIssued)),
        (WEB, Delta::GroupState(GroupState::Pending)),
        (WEB, Delta::Properties),
    ];
    assert_eq!(deltas(&mut cluster, Command::Batch(vec![report.into(), offline.into()])), expected);
}

#[test]
fn early_failure_is_reported_to_clients_and_not_to_libraries() {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    let group = cluster.create_group(0x10, "Web");
    let resource = cluster.create_resource(0x11, group, "App", "Generic Application");
    let options = Default::default();
    cluster.apply(Operation::OnlineGroup { group: group.into(), node: None, options });
    let generation = cluster.state.resources[&resource].generation;
    cluster.apply(NodeCommand::Report { resource, generation, status: Status::Online });

    let status = Status::Failing(wolfden_api::call::Cause::Simulated);
    let expected = [
        (APP, Delta::DisplayedState(ResourceState::Online, ResourceState::Terminating)),
        (WEB, Delta::GroupState(GroupState::Pending)),
    ];
    assert_eq!(
        deltas(&mut cluster, NodeCommand::Report { resource, generation, status }),
        expected
    );
    assert_eq!(cluster.state.group_state(group), GroupState::Online);
}

#[test]
fn nodes_report_their_state_their_drain_and_their_links() {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    let network = cluster.state.config.networks[0].id;
    let mut check = |command: Command, expected: &[Delta]| {
        let mut actual: Vec<_> =
            deltas(&mut cluster, command).into_iter().map(|(_, delta)| delta).collect();
        actual.retain(|delta| *delta != Delta::Properties);
        assert_eq!(actual, expected);
    };

    let drain = Operation::PauseNode { node: N2.into(), drain: DrainMode::Normal, target: None };
    check(drain.into(), &[Delta::NodeState, Delta::Drained]);
    check(NodeCommand::SetUtcOffset { node: N2, minutes: 60 }.into(), &[]);
    let resume = Operation::ResumeNode { node: N2.into(), failback: Failback::None };
    check(resume.into(), &[Delta::NodeState]);

    let disconnected = [network].into_iter().collect();
    check(NodeCommand::MediaChanged { node: N2, disconnected }.into(), &[Delta::Links]);
    let lost = [(NodeId(1), N2, network)].into_iter().collect();
    check(NodeCommand::LinksChanged { lost }.into(), &[Delta::Links]);
    let rename = Operation::Rename { object: Object::Network(network), name: "Lan".into() };
    check(rename.into(), &[Delta::Links]);
    let down = NodeCommand::NodeDown { node: N2, incarnation: 7, removal: Removal::default() };
    check(down.into(), &[Delta::NodeState, Delta::Links]);

    let raise =
        NodeCommand::RaiseTypeNotification { type_name: "IP Address".into(), payload: Vec::new() };
    check(raise.into(), &[Delta::TypeNotification]);
}
