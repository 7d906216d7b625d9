//! Who may join under the name of a member, and when.

use wolfden_api::codes::win32::{
    ERROR_CLUSTER_NODE_ALREADY_MEMBER, ERROR_CLUSTER_NODE_EXISTS, ERROR_CLUSTER_NODE_NOT_FOUND,
    ERROR_CLUSTER_NODE_NOT_MEMBER, ERROR_CLUSTER_NODE_NOT_READY,
};
use wolfden_api::object::Object;
use wolfden_api::{Millis, NodeId, Operation, Time};
use wolfden_engine::Lineage;
use wolfden_engine::replica::VoterId;
use wolfden_engine::state::{CommandOutput, JoinClaim, NodeCommand, Removal};

use crate::state::node_commands::{down, web_on_n2};
use crate::state::test_cluster::TestCluster;

const OWN_HOST: &str = "10.0.0.2:3343";
const OTHER_HOST: &str = "10.0.0.9:3343";
const COPY: JoinClaim = JoinClaim::Returning { voter: None };

/// The number that the machine gets, or the code of the refusal.
fn join(
    cluster: &mut TestCluster,
    name: &str,
    address: &str,
    claim: JoinClaim,
) -> Result<u32, u32> {
    match cluster.try_apply(NodeCommand::JoinNode {
        name: name.into(),
        address: address.into(),
        claim,
    }) {
        Ok(CommandOutput::Node { node, .. }) => Ok(node.0),
        Ok(other) => panic!("{other:?}"),
        Err(refusal) => Err(refusal.code),
    }
}

/// A cluster whose node n2 is up at `OWN_HOST`, and the voter id of that node.
fn cluster() -> (TestCluster, VoterId) {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    let (address, version) = (OWN_HOST.into(), "1".into());
    cluster.apply(NodeCommand::NodeStarted { node: NodeId(2), incarnation: 99, address, version });
    cluster.complete_all_calls();
    let voter = cluster.state.nodes[&NodeId(2)].voter;
    (cluster, voter)
}

#[test]
fn place_of_a_dead_member_goes_only_to_its_machine_or_its_named_replacement() {
    let voter = cluster().1;
    let returning = |voter| JoinClaim::Returning { voter: Some(VoterId(voter)) };
    let refused = Err(ERROR_CLUSTER_NODE_ALREADY_MEMBER);
    for (name, address, claim, expected) in [
        ("n2", OTHER_HOST, JoinClaim::New, refused),
        ("N2", OWN_HOST, JoinClaim::New, refused),
        ("2", OTHER_HOST, JoinClaim::New, refused),
        ("02", OTHER_HOST, JoinClaim::Replacing, refused),
        ("n2", OTHER_HOST, COPY, refused),
        ("n2", OTHER_HOST, returning(voter.0 - 1), refused),
        ("n3", OTHER_HOST, JoinClaim::Replacing, Err(ERROR_CLUSTER_NODE_NOT_FOUND)),
        ("n2", OWN_HOST, COPY, Ok(2)),
        ("n2", OTHER_HOST, returning(voter.0), Ok(2)),
        ("n2", OTHER_HOST, returning(voter.0 + 5), Ok(2)),
        ("n2", OTHER_HOST, JoinClaim::Replacing, Ok(2)),
        ("n3", OTHER_HOST, JoinClaim::New, Ok(3)),
        ("n3", OTHER_HOST, COPY, Ok(3)),
    ] {
        let (mut cluster, _) = cluster();
        cluster.fence_node(2);
        assert_eq!(
            join(&mut cluster, name, address, claim),
            expected,
            "{name} at {address}: {claim:?}"
        );
    }
}

#[test]
fn join_whose_answer_was_lost_is_repeated_only_from_the_same_address() {
    let (mut cluster, _) = cluster();
    let results = [OTHER_HOST, OTHER_HOST, "10.0.0.8:3343"]
        .map(|at| join(&mut cluster, "n3", at, JoinClaim::New));
    assert_eq!(results, [Ok(3), Ok(3), Err(ERROR_CLUSTER_NODE_ALREADY_MEMBER)]);
}

#[test]
fn node_rejoins_by_itself_only_as_a_member_of_the_newest_lineage() {
    let (mut cluster, voter) = cluster();
    let lineage = Lineage { number: 5, tie_breaker: 0 };
    let request = |request| JoinClaim::Rejoining { voter: Some(voter), lineage, request };
    let claim = request(1);
    assert_eq!(join(&mut cluster, "n2", OWN_HOST, claim), Err(ERROR_CLUSTER_NODE_NOT_READY));

    let incarnation = cluster.state.nodes[&NodeId(1)].incarnation;
    cluster.apply(NodeCommand::QuorumForced { node: NodeId(1), incarnation, lineage });
    assert_eq!(join(&mut cluster, "n3", OTHER_HOST, claim), Err(ERROR_CLUSTER_NODE_NOT_MEMBER));

    // The first answer is lost.
    assert_eq!(join(&mut cluster, "n2", OWN_HOST, claim), Ok(2));
    assert!(cluster.state.nodes[&NodeId(2)].fenced, "its groups do not wait for it");
    let new_voter = cluster.state.nodes[&NodeId(2)].voter;
    assert_eq!(join(&mut cluster, "n2", OWN_HOST, claim), Ok(2));
    assert_eq!(cluster.state.nodes[&NodeId(2)].voter, new_voter, "either answer may be used");

    assert_eq!(join(&mut cluster, "n2", "10.0.0.2:3344", request(2)), Ok(2), "after a restart");

    // Another machine got the same voter id in the part of the log that the force has dropped.
    let voter = Some(cluster.state.nodes[&NodeId(2)].voter);
    let other = JoinClaim::Rejoining { voter, lineage, request: 3 };
    assert_eq!(join(&mut cluster, "n2", OTHER_HOST, other), Err(ERROR_CLUSTER_NODE_NOT_MEMBER));
}

/// The first force dropped the entry that gave the old machine its voter id, so the cluster cannot
/// know that the id is taken.
#[test]
fn machine_from_before_two_forces_does_not_displace_its_successor() {
    for ids_ahead in [0, 1] {
        let (mut cluster, _) = cluster();
        let old_voter = VoterId(cluster.state.next_voter + ids_ahead);
        let incarnation = cluster.state.nodes[&NodeId(1)].incarnation;
        let first = Lineage::default().next(Time(1_000_000), 0);
        let second = first.next(Time(2_000_000), 0);

        cluster.apply(NodeCommand::QuorumForced { node: NodeId(1), incarnation, lineage: first });
        cluster.fence_node(2);
        assert_eq!(join(&mut cluster, "n2", OTHER_HOST, JoinClaim::Replacing), Ok(2));
        cluster.apply(NodeCommand::QuorumForced { node: NodeId(1), incarnation, lineage: second });

        let claim = JoinClaim::Rejoining { voter: Some(old_voter), lineage: second, request: 1 };
        assert_eq!(join(&mut cluster, "n2", OWN_HOST, claim), Err(ERROR_CLUSTER_NODE_NOT_MEMBER));
    }
}

#[test]
fn member_is_replaced_only_once_it_is_certain_to_run_nothing() {
    for (address, claim) in [(OTHER_HOST, JoinClaim::Replacing), (OWN_HOST, COPY)] {
        let (mut cluster, _) = cluster();
        let group = cluster.create_online_group(0x10, "Web");
        let to = Some(NodeId(2).into());
        cluster.apply(Operation::MoveGroup {
            group: group.into(),
            to,
            options: Default::default(),
        });
        cluster.complete_all_calls();
        cluster.set_properties(&Object::Group(group), &[("ResiliencyPeriod", 60)]);
        assert_eq!(join(&mut cluster, "n2", address, claim), Err(ERROR_CLUSTER_NODE_EXISTS));

        cluster.apply(NodeCommand::NodeDown {
            node: NodeId(2),
            incarnation: 99,
            removal: Removal::default(),
        });
        assert_eq!(
            join(&mut cluster, "n2", address, claim),
            Err(ERROR_CLUSTER_NODE_NOT_READY),
            "not fenced"
        );
        cluster.fence_node(2);
        cluster.advance(Millis(59_000));
        assert_eq!(
            join(&mut cluster, "n2", address, claim),
            Err(ERROR_CLUSTER_NODE_NOT_READY),
            "isolated"
        );
        cluster.advance(Millis(1_000));
        assert_eq!(join(&mut cluster, "n2", address, claim), Ok(2));
    }
}

#[test]
fn replacement_waits_for_fencing_but_not_for_the_isolation_of_another_node() {
    let mut cluster = web_on_n2(&[("ResiliencyPeriod", 60)]);
    cluster.fence_node(2);
    cluster.apply(down(NodeId(3)));
    assert_eq!(
        join(&mut cluster, "n3", "127.0.0.77:3343", COPY),
        Err(ERROR_CLUSTER_NODE_NOT_READY)
    );
    cluster.fence_node(3);
    // All loopback addresses belong to one machine.
    assert_eq!(join(&mut cluster, "n3", OTHER_HOST, COPY), Err(ERROR_CLUSTER_NODE_ALREADY_MEMBER));
    assert_eq!(join(&mut cluster, "n3", "127.0.0.77:3343", COPY), Ok(3));
}
