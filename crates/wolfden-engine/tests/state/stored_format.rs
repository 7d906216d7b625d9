//! Snapshots of the state.

use wolfden_api::object::Object;
use wolfden_api::{DrainMode, Guid, NodeId, Operation};
use wolfden_engine::state::ClusterState;

use crate::state::test_cluster::TestCluster;

const WEB: Guid = Guid(0x10);

/// Three nodes after a cold start: n2 is down, n3 is paused, and a group waits for n2.
fn sample_state() -> ClusterState {
    let mut cluster = TestCluster::new(1, &["n1", "n2", "n3"]);
    cluster.create_online_group(WEB.0, "Web");
    cluster
        .apply(Operation::SetPreferredOwners { group: WEB.into(), nodes: vec![NodeId(2).into()] });
    cluster.apply(Operation::PauseNode {
        node: NodeId(3).into(),
        drain: DrainMode::None,
        target: None,
    });
    let cold_start_index = cluster.state.applied;
    cluster.fence_node(2);
    cluster.start_node(1, Some(cold_start_index));
    cluster.set_properties(&Object::Group(WEB), &[("LockedFromMoving", 1)]);
    cluster.state
}

#[test]
fn current_format_round_trips() {
    let state = sample_state();
    assert!(state.cold_start.waiting.contains(&WEB), "it waits for n2");
    let bytes = state.to_bytes();
    assert_eq!(ClusterState::from_bytes(&bytes).expect("the state round-trips"), state);
    assert!(
        ClusterState::from_bytes(&bytes[..bytes.len() - 1]).is_err(),
        "a truncated state is refused"
    );
}
