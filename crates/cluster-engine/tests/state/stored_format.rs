//! The stored state of every released functional level stays readable.
//!
//! UPDATE_EXPECT=1 records the sample of a new level, and never replaces one.

use std::path::PathBuf;

use cluster_api::object::Object;
use cluster_api::{DrainMode, Guid, NodeId, Operation};
use cluster_engine::state::{ClusterState, FunctionalLevel, LEVELS};

use crate::state::test_cluster::TestCluster;

const WEB: Guid = Guid(0x10);

/// Three nodes after a cold start: n2 is down, n3 is paused, and a group waits for n2.
fn sample_state() -> ClusterState {
    let mut cluster = TestCluster::new(1, &["n1", "n2", "n3"]);
    cluster.create_online_group(WEB.0, "Web");
    cluster.apply(Operation::SetPreferredOwners { group: WEB.into(), nodes: vec![NodeId(2).into()] });
    cluster.set_properties(&Object::Group(WEB), &[("LockedFromMoving", 1)]);
    cluster.apply(Operation::PauseNode { node: NodeId(3).into(), drain: DrainMode::None, target: None });
    let cold_start_index = cluster.state.applied;
    cluster.fence_node(2);
    cluster.start_node(1, Some(cold_start_index));
    cluster.state
}

fn sample_file(level: FunctionalLevel) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join(format!("tests/formats/level-{level}.state"))
}

#[test]
fn state_of_every_released_level_is_readable() {
    if std::env::var_os("UPDATE_EXPECT").is_some() && !sample_file(FunctionalLevel::SUPPORTED).exists() {
        std::fs::write(sample_file(FunctionalLevel::SUPPORTED), sample_state().to_bytes()).expect("written");
    }
    for release in LEVELS {
        let path = sample_file(release.level);
        let bytes = std::fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        let state = ClusterState::from_bytes(&bytes).expect("the state round-trips");
        assert_eq!(state.check(), Ok(()));
        assert_eq!(state.level, release.level);
        let web = state.find_group("Web").expect("the group exists");
        assert_eq!(web.config.preferred_owners, [NodeId(2)]);
        assert!(web.config.locked_from_moving, "what is not stored is read from the registry");
        assert!(state.cold_start.waiting.contains(&WEB));
        let n3 = &state.nodes[&NodeId(3)];
        assert_eq!((n3.paused, n3.program_version.as_deref()), (true, Some("1")));
        assert!(state.recent_notices.notices().any(|notice| notice.text().contains("wait for their preferred nodes")));
    }
}

#[test]
fn current_format_round_trips() {
    let state = sample_state();
    assert!(state.cold_start.waiting.contains(&WEB), "it waits for n2");
    let bytes = state.to_bytes();
    assert_eq!(ClusterState::from_bytes(&bytes).expect("the state round-trips"), state);
    assert!(ClusterState::from_bytes(&bytes[..bytes.len() - 1]).is_err(), "a truncated state is refused");
}
