//! The explanations that users get for a resource or group that is not online.

use wolfden_api::call::{Cause, Status};
use wolfden_api::object::Object;
use wolfden_api::{DrainMode, NodeId, Operation, ProviderChange};
use wolfden_engine::state::{NodeCommand, Removal};

use super::role::*;
use super::test_cluster::TestCluster;

/// Compares the resource's reasons with their expected endings.
#[track_caller]
fn check(cluster: &TestCluster, name: &str, endings: &[&str]) {
    assert_endings(&cluster.state.waiting_reasons(resource(cluster, name)), endings);
}

#[track_caller]
fn check_group(cluster: &TestCluster, endings: &[&str]) {
    assert_endings(&cluster.state.group_offline_reasons(WEB), endings);
}

#[track_caller]
fn assert_endings(reasons: &[String], endings: &[&str]) {
    let is_match = reasons.iter().zip(endings).all(|(reason, ending)| reason.ends_with(ending));
    assert!(is_match && reasons.len() == endings.len(), "{reasons:?}");
}

#[test]
fn resource_names_the_call_setting_or_resource_that_it_waits_for() {
    let mut cluster = role(&[("Disk", ""), ("App", "[Disk]"), ("Idle", "[Disk]")]);
    complete(&mut cluster, offline("Idle"));
    check(&cluster, "Idle", &["its own PersistentState is 0"]);

    cluster.apply(offline_group());
    report(&mut cluster, "App", Status::OfflinePending { checkpoint: 3 });
    check(&cluster, "App", &["Offline is under way (CheckPoint 3)"]);
    check(&cluster, "Disk", &["goes offline after 'App'"]);
    report(&mut cluster, "App", busy());
    check(&cluster, "App", &["will be asked again"]);
    wait(&mut cluster, 2_000);
    check(&cluster, "App", &["Offline is under way (CheckPoint 0)"]);
    cluster.complete_all_calls();
    check(&cluster, "Disk", &["its group's PersistentState is 0"]);

    cluster.apply(online_group());
    report(&mut cluster, "Disk", Status::OnlinePending { checkpoint: 2 });
    check(&cluster, "Disk", &["Online is under way (CheckPoint 2)"]);
    check(&cluster, "App", &["waits for 'Disk'"]);
    cluster.apply(move_group(WEB, 2));
    check(&cluster, "App", &["waits for 'Disk'", "moving to 'n2' (MoveType::Manual)"]);
}

#[test]
fn failed_resource_names_the_cause_and_any_retry() {
    let reasons = ["IsAlive has indicated failure", "RetryPeriodOnFailure"];
    for (action, count) in [(0, 1), (1, 2)] {
        let mut cluster = role(APP_ON_DISK);
        set(&mut cluster, "App", &[("RestartAction", action), ("RestartThreshold", 0)]);
        cluster.apply(pause(1, DrainMode::None));
        report(&mut cluster, "App", Status::Failed(Cause::IsAlive));
        check(&cluster, "App", &reasons[..count]);
    }
}

#[test]
fn group_names_what_is_wrong_with_its_owner() {
    let mut cluster = role(APP_ON_DISK);
    check_group(&cluster, &[]);
    cluster.apply(pause(1, DrainMode::None));
    check_group(&cluster, &["'n1' is paused"]);
    cluster.apply(stop_n1());
    check_group(&cluster, &["'n1' is stopping"]);

    for (period, reason) in [(0, "no other node can take it"), (60, "has not ended")] {
        let mut cluster = role(APP_ON_DISK);
        cluster.set_properties(&Object::Group(WEB), &[("ResiliencyPeriod", period)]);
        cluster.fence_node(2);
        let removal = Removal::default();
        cluster.apply(NodeCommand::NodeDown { node: NodeId(1), incarnation: 7, removal });
        check_group(&cluster, &["once 'n1' is certain to have stopped it"]);
        cluster.fence_node(1);
        check_group(&cluster, &[reason]);
    }
}

#[test]
fn group_names_the_setting_that_delays_it_after_a_failover() {
    for (property, reason) in [
        (("Priority", 0), "it is not started automatically"),
        (("GroupStartDelay", 5), "is not over yet"),
    ] {
        let mut cluster = role(APP_ON_DISK);
        cluster.set_properties(&Object::Group(WEB), &[property]);
        cluster.fence_node(1);
        check_group(&cluster, &[reason]);
    }
}

#[test]
fn group_names_what_delays_it_after_a_cluster_start() {
    for (first_node, object, property, reason) in [
        (2, Object::Cluster, "ClusterGroupWaitDelay", "to start it elsewhere at once"),
        (1, Object::Cluster, "IgnorePersistentStateOnStartup", "IgnorePersistentStateOnStartup 1"),
        (1, Object::Group(WEB), "ColdStartSetting", "not started with the cluster"),
    ] {
        let mut cluster = role(APP_ON_DISK);
        cluster.set_properties(&object, &[(property, 1)]);
        complete(&mut cluster, Operation::StopCluster);
        for node in [NodeId(1), NodeId(2)] {
            cluster.apply(NodeCommand::NodeLeft { node, incarnation: 7 });
        }
        cluster.start_node(first_node, Some(cluster.state.applied));
        check_group(&cluster, &[reason]);
    }
}

#[test]
fn group_that_waits_for_its_preferred_node_does_not_blame_the_other_nodes() {
    let mut cluster = role(APP_ON_DISK);
    cluster
        .apply(Operation::SetPreferredOwners { group: WEB.into(), nodes: vec![NodeId(1).into()] });
    cluster.fence_node(2);
    cluster.fence_node(1);
    cluster.start_node(2, Some(cluster.state.applied));
    let reasons = cluster.state.group_offline_reasons(WEB);
    assert!(matches!(&reasons[..], [only] if only.contains("preferred node")), "{reasons:?}");
}

#[test]
fn group_names_its_provider_its_lack_of_a_host_and_its_deletion() {
    let mut cluster = role(APP_ON_DISK);
    let owner = Operation::RemovePossibleOwner { resource: named("App"), node: NodeId(2).into() };
    cluster.apply(owner);
    cluster.fence_node(1);
    check_group(&cluster, &["as soon as one can", "'n2' is not a possible owner of 'App'"]);
    cluster.apply(offline_group());
    check_group(&cluster, &["as soon as one can"]);

    let mut cluster = role(APP_ON_DISK);
    complete(&mut cluster, offline_group());
    let sql = cluster.create_group(0x20, "Sql");
    cluster.create_resource(0x21, sql, "Db", "Generic Application");
    let change = ProviderChange::Add(Object::Group(sql));
    cluster.apply(Operation::SetProviders { dependent: Object::Group(WEB), change });
    cluster.apply(online_group());
    check_group(&cluster, &["'Sql'"]);

    let mut cluster = role(APP_ON_DISK);
    cluster.apply(Operation::DeleteGroup { group: WEB.into(), force: true });
    check_group(&cluster, &["is being deleted"]);
}

#[test]
fn preempted_group_stops_although_it_is_busy_and_names_its_rival() {
    let mut cluster = role(&[("App", "")]);
    cluster.fence_node(2);
    cluster.set_private(&Object::Node(NodeId(1)), &[("Memory", 4_096)]);
    let sql = cluster.create_group(0x20, "Sql");
    cluster.set_properties(&Object::Group(sql), &[("Priority", 3_000)]);
    let db = cluster.create_resource(0x21, sql, "Db", "Generic Application");
    for id in [db, resource(&cluster, "App").id] {
        cluster.set_private(&Object::Resource(id), &[("StartMemory", 3_000)]);
    }
    cluster.apply(online("Db"));
    report(&mut cluster, "App", busy());
    check(&cluster, "App", &["Terminate is under way"]);
    cluster.complete_all_calls();
    check_group(&cluster, &["in favour of 'Sql', whose priority is higher"]);
}
