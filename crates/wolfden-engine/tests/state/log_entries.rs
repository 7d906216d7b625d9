//! What applying a log entry returns, and how a repeated proposal is recognized.

use wolfden_api::{Guid, NodeId, Operation};
use wolfden_engine::RequestId;
use wolfden_engine::state::{Applied, LogBatch, Proposal};

use super::role::*;
use super::test_cluster::TestCluster;

/// Applies a request of n2.
fn apply(cluster: &mut TestCluster, sequence: u64, operation: Operation) -> Applied {
    let id = RequestId { node: NodeId(2), incarnation: 7, sequence };
    let proposals = vec![Proposal { id, done_below: sequence, command: operation.into() }];
    cluster.state.apply(cluster.state.applied + 1, &LogBatch { at: cluster.now, proposals })
}

#[test]
fn late_duplicate_has_no_effect_after_its_outcome_is_forgotten() {
    let mut cluster = role(APP_ON_DISK);
    for (sequence, operation) in [(1, offline_group()), (2, move_group(WEB, 1))] {
        apply(&mut cluster, sequence, operation);
    }
    assert_eq!(cluster.state.outcomes[&(NodeId(2), 7)].len(), 1);
    cluster.complete_all_calls();
    complete(&mut cluster, online_group());
    apply(&mut cluster, 1, offline_group());
    assert_eq!(cluster.group_summary(WEB), "Online on n1");
}

#[test]
fn entry_lists_the_groups_that_it_may_have_changed() {
    let mut cluster = role(APP_ON_DISK);
    let create = Operation::CreateGroup { id: Guid(0x20), name: "Sql".into(), group_type: None };
    let applied = apply(&mut cluster, 1, create);
    assert!(applied.touched.is_some_and(|groups| groups.iter().eq([&Guid(0x20)])));
    assert_eq!(applied.updates.len(), 1);
    assert_eq!(
        cluster.state.recent_notices.last(),
        applied.notices.last().and_then(|n| n.position)
    );

    let applied =
        apply(&mut cluster, 2, Operation::DeleteType { name: "IP Address".to_owned().into() });
    assert_eq!(applied.touched, None, "all groups");
}
