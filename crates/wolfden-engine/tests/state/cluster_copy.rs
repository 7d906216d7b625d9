//! A copy of a cluster shares no requests, tokens, files or isolated nodes with the original.

use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, NodeId, Operation};
use wolfden_engine::Lineage;
use wolfden_engine::replica::{HardState, RaftSnapshot, StoredState, StoredStateError};
use wolfden_engine::state::{ClusterCopy, ClusterState, READ_ONLY_TOKENS_KEY};

use crate::state::test_cluster::TestCluster;

#[test]
fn a_copy_is_independent_and_needs_an_intact_store() {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    let group = cluster.create_online_group(0x10, "Web");
    cluster.set_properties(&Object::Group(group), &[("ResiliencyPeriod", 60)]);
    cluster.fence_node(1);
    let parameters = Object::Resource(Guid(0x11)).parameters_key();
    let batch = Batch::at("").create_key(&parameters).set_value("Log", Value::sz("/lab/log"));
    let batch = batch.create_key(READ_ONLY_TOKENS_KEY).set_value("viewer", Value::sz("digest"));
    cluster.apply(Operation::Registry { batch });

    let original = cluster.state;
    let index = original.applied;
    let (voters, data) = (original.quorum.voters.clone(), original.to_bytes().into());
    let mut store = StoredState {
        hard_state: HardState { term: 1, vote: 0, commit: index },
        snapshot: RaftSnapshot { index, term: 1, voters, data },
        ..StoredState::default()
    };
    let copy = ClusterCopy {
        id: Some(Guid(2 << 64)),
        lineage: Lineage { number: 1, tie_breaker: 0 },
        node: NodeId(2),
        voter: original.nodes[&NodeId(2)].voter,
        relocation: Some(("/lab".into(), "/copy".into())),
    };

    let copied = copy.to_stored_state(&store).expect("the store is intact");
    let state = ClusterState::from_bytes(&copied.snapshot.data).expect("the copy is readable");
    assert_eq!(state.hive.sz(&parameters, "Log").as_deref(), Some("/copy/log"));
    assert!(!state.hive.has_key(READ_ONLY_TOKENS_KEY));
    assert!(state.outcomes.is_empty() && state.done_below.is_empty());
    let is_isolated = |state: &ClusterState| state.nodes[&NodeId(1)].isolated_since.is_some();
    assert!(is_isolated(&original) && !is_isolated(&state));

    store.hard_state.term = 0;
    assert!(copy.to_stored_state(&store).is_err());
    assert_eq!(copy.to_stored_state(&StoredState::default()), Err(StoredStateError::Empty));
}
