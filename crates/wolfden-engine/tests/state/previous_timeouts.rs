//! A shortened timeout keeps its old value until every node has seen the change.

use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::{Guid, Millis, NodeId, Operation, Witness};
use wolfden_engine::quorum::HYBRID_SIZE;
use wolfden_engine::state::NodeCommand;

use crate::state::test_cluster::TestCluster;

fn expire_previous_timeouts(cluster: &mut TestCluster) {
    let index = cluster.state.expirable_timeouts_index().expect("a timeout was shortened");
    cluster.apply(NodeCommand::ExpirePreviousTimeouts { index });
}

#[test]
fn shorter_grace_timeout_applies_only_after_the_leader_confirms_it() {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    // With 1 s between heartbeats: the threshold and a twentieth of it, but at most 1 s more.
    let set = |cluster: &mut TestCluster, threshold| {
        cluster.set_properties(
            &Object::Cluster,
            &[("SameSubnetDelay", 1_000), ("SameSubnetThreshold", threshold)],
        );
        cluster.advance(Millis::seconds(3_600));
        cluster.state.longest_grace_timeout().0
    };
    assert_eq!(set(&mut cluster, 40), 41_000);
    assert_eq!(set(&mut cluster, 20), 41_000);
    let index = cluster.state.expirable_timeouts_index().expect("it was shortened");
    assert_eq!(set(&mut cluster, 10), 41_000, "the longest of several counts");
    cluster.apply(NodeCommand::ExpirePreviousTimeouts { index });
    assert_eq!(
        cluster.state.longest_grace_timeout().0,
        41_000,
        "the leader had not seen the second change"
    );
    expire_previous_timeouts(&mut cluster);
    assert_eq!(
        (cluster.state.longest_grace_timeout().0, cluster.state.expirable_timeouts_index()),
        (10_500, None)
    );
}

/// ResiliencyPeriod of a group on n2 is shortened from 60 s to 5 s. n2 goes down, and the group
/// must leave it exactly `after` that. The old period stays in force until every node has applied
/// the change, which `all_nodes_applied` says.
fn assert_fails_over_after(all_nodes_applied: bool, after: Millis) {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    let group = cluster.create_online_group(0x10, "Web");
    cluster.apply(Operation::MoveGroup {
        group: group.into(),
        to: Some(NodeId(2).into()),
        options: Default::default(),
    });
    cluster.complete_all_calls();
    for period in [60, 5] {
        cluster.set_properties(&Object::Group(group), &[("ResiliencyPeriod", period)]);
    }
    let index = cluster.state.previous_timeouts.index;
    if all_nodes_applied {
        expire_previous_timeouts(&mut cluster);
    }
    cluster.fence_node(2);
    cluster.apply(NodeCommand::ExpirePreviousTimeouts { index });
    cluster.advance(Millis(after.0 - 1));
    assert_eq!(cluster.group_summary(group), "Online on n2");
    cluster.advance(Millis(1));
    assert_eq!(cluster.group_summary(group), "Online on n1");
}

#[test]
fn isolation_uses_the_period_that_the_node_may_still_have() {
    assert_fails_over_after(false, Millis::seconds(60));
    assert_fails_over_after(true, Millis::seconds(5));
}

/// Storms 200427 and 200751 of the kind `administering`: the resource ran on two nodes.
#[test]
fn a_running_resource_takes_its_resiliency_period_to_its_new_group() {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    let (vm, web) =
        (cluster.create_online_group(0x10, "Vm"), cluster.create_online_group(0x20, "Web"));
    for group in [vm, web] {
        cluster.apply(Operation::MoveGroup {
            group: group.into(),
            to: Some(NodeId(2).into()),
            options: Default::default(),
        });
        cluster.complete_all_calls();
    }
    cluster.set_properties(&Object::Group(vm), &[("ResiliencyPeriod", 60)]);
    cluster
        .apply(Operation::ChangeResourceGroup { resource: Guid(0x11).into(), group: web.into() });
    cluster.fence_node(2);
    cluster.advance(Millis(59_999));
    assert_eq!(cluster.group_summary(web), "Online on n2");
    cluster.advance(Millis(1));
    assert_eq!(cluster.group_summary(web), "Online on n1");
}

#[test]
fn resilient_resource_cannot_join_a_core_group_or_become_the_witness() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    let vm = cluster.create_online_group(0x10, "Vm");
    cluster.set_properties(&Object::Group(vm), &[("ResiliencyPeriod", 60)]);
    let core = cluster
        .state
        .groups
        .values()
        .find(|group| group.is_core())
        .expect("every cluster has a core group")
        .id;
    let to_core =
        Operation::ChangeResourceGroup { resource: Guid(0x11).into(), group: core.into() };
    assert_eq!(
        cluster.try_apply(to_core.clone()).map_err(|refusal| refusal.code),
        Err(win32::ERROR_RESOURCE_ONLINE)
    );
    let as_witness = Operation::SetQuorum {
        resource: Some(Guid(0x11).into()),
        kind: Some(Witness::FileShare),
        size: HYBRID_SIZE,
        path: String::new(),
    };
    let refused = cluster.try_apply(as_witness).map_err(|refusal| refusal.code);
    assert_eq!(refused, Err(win32::ERROR_QUORUM_NOT_ALLOWED_IN_THIS_GROUP));
    cluster.apply(Operation::OfflineGroup { group: vm.into(), options: Default::default() });
    cluster.complete_all_calls();
    cluster.apply(to_core);
}

#[test]
fn longest_default_resiliency_period_is_kept_until_the_last_change_is_confirmed() {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    let (id, virtual_machine) = (Guid(0x10), Some(111));
    cluster.apply(Operation::CreateGroup { id, name: "Vm".into(), group_type: virtual_machine });
    cluster.set_properties(&Object::Cluster, &[("ResiliencyDefaultPeriod", 60)]);
    let index = cluster.state.expirable_timeouts_index().expect("the default was 240 s");
    for period in [600, 5] {
        cluster.set_properties(&Object::Cluster, &[("ResiliencyDefaultPeriod", period)]);
    }
    cluster.apply(NodeCommand::ExpirePreviousTimeouts { index });
    assert_eq!(cluster.state.previous_timeouts.resilience.get(&id), Some(&Millis::seconds(600)));
}
