//! Shorthands for the tests of nodes that come and go.

use wolfden_api::object::Object;
use wolfden_api::{DrainMode, Guid, NodeId, Operation};
use wolfden_engine::state::{Command, NodeCommand, Removal};

use super::test_cluster::TestCluster;

pub(crate) const N1: NodeId = NodeId(1);
pub(crate) const N2: NodeId = NodeId(2);
pub(crate) const N3: NodeId = NodeId(3);
pub(crate) const WEB: Guid = Guid(0x10);
pub(crate) const WEB_APP: Guid = Guid(0x11);

/// Three nodes in incarnation 7. Web has these properties, and is online on n2.
pub(crate) fn web_on_n2(properties: &[(&str, u32)]) -> TestCluster {
    let mut cluster = TestCluster::new(1, &["n1", "n2", "n3"]);
    add_group(&mut cluster, WEB, N2, properties);
    cluster
}

pub(crate) fn add_group(
    cluster: &mut TestCluster,
    id: Guid,
    owner: NodeId,
    properties: &[(&str, u32)],
) {
    cluster.create_online_group(id.0, &format!("Group {}", id.0));
    run(cluster, move_to(id, owner));
    cluster.set_properties(&Object::Group(id), properties);
}

/// Applies a command and completes the resource calls that follow from it.
pub(crate) fn run(cluster: &mut TestCluster, command: impl Into<Command>) {
    cluster.apply(command);
    cluster.complete_all_calls();
}

/// Asserts that each command is accepted, but changes no object and logs nothing.
#[track_caller]
pub(crate) fn assert_ignored(cluster: &mut TestCluster, commands: &[NodeCommand]) {
    let (before, notices) = (cluster.state.clone(), cluster.notices.len());
    for command in commands {
        cluster.apply(command.clone());
        let after = &cluster.state;
        assert!(after.nodes == before.nodes && after.quorum == before.quorum, "{command:?}");
        assert!(after.resources == before.resources, "{command:?}");
        assert_eq!(cluster.notices.len(), notices, "{command:?}");
    }
}

pub(crate) fn down(node: NodeId) -> NodeCommand {
    NodeCommand::NodeDown { node, incarnation: 7, removal: Removal::default() }
}

pub(crate) fn started(node: NodeId, incarnation: u64) -> NodeCommand {
    NodeCommand::NodeStarted {
        node,
        incarnation,
        address: "10.0.0.9:3343".into(),
        version: "2".into(),
    }
}

pub(crate) fn pause(node: NodeId, drain: DrainMode) -> Operation {
    Operation::PauseNode { node: node.into(), drain, target: None }
}

pub(crate) fn move_to(group: Guid, node: NodeId) -> Operation {
    Operation::MoveGroup { group: group.into(), to: Some(node.into()), options: Default::default() }
}
