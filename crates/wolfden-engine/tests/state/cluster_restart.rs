//! The whole cluster stops or loses power, and starts again.

use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::{DrainMode, Guid, Millis, Operation};
use wolfden_engine::state::{CommandOutput, NodeCommand, ResourceState};

use super::node_commands::*;
use super::test_cluster::TestCluster;

/// Web is online on n2, and prefers n3.
fn cluster() -> TestCluster {
    let mut cluster = web_on_n2(&[]);
    cluster.set_properties(&Object::Cluster, &[("ClusterGroupWaitDelay", 120)]);
    run(&mut cluster, Operation::SetPreferredOwners { group: WEB.into(), nodes: vec![N3.into()] });
    cluster
}

fn cold_start(cluster: &mut TestCluster, first: u32) {
    cluster.start_node(first, Some(cluster.state.applied));
}

#[test]
fn cluster_stop_terminates_what_outlasts_the_shutdown_timeout() {
    let mut cluster = cluster();
    cluster.set_properties(&Object::Cluster, &[("ShutdownTimeoutInMinutes", 1)]);
    let idle = cluster.create_resource(0x12, WEB, "Idle", "Generic Application");
    cluster.apply(Operation::StopCluster);
    for is_terminated in [false, true] {
        // A repeated request does not extend the timeout.
        assert_eq!(cluster.apply(Operation::StopCluster), CommandOutput::Pending);
        cluster.now = cluster.now + Millis::seconds(30);
        cluster.apply(NodeCommand::Tick { at: cluster.now });
        let state = cluster.state.resources[&WEB_APP].state;
        assert_eq!(state == ResourceState::Terminating, is_terminated);
        assert!(!cluster.state.resources[&idle].state.has_call());
    }
    assert!(cluster.state.next_deadline().is_none_or(|at| at > cluster.now));
    cluster.complete_all_calls();
    assert_eq!(cluster.apply(Operation::StopCluster), CommandOutput::Done);
}

#[test]
fn each_restart_waits_the_whole_delay_for_the_previous_owner() {
    let mut cluster = web_on_n2(&[]);
    cluster.set_properties(&Object::Cluster, &[("ClusterGroupWaitDelay", 120)]);
    for _ in 0..2 {
        run(&mut cluster, Operation::StopCluster);
        cold_start(&mut cluster, 1);
        cluster.fence_node(2);
        cluster.advance(Millis::seconds(119));
        assert_eq!(cluster.group_summary(WEB), "Offline on n2");
    }
    cluster.advance(Millis::seconds(1));
    assert_eq!(cluster.group_summary(WEB), "Online on n1");
    assert!(cluster.state.next_deadline().is_none_or(|at| at > cluster.now));
}

#[test]
fn group_waits_only_for_a_preferred_node_that_could_host_it() {
    let exclude = Operation::RemovePossibleOwner { resource: WEB_APP.into(), node: N3.into() };
    let no_delay = Operation::SetProperties {
        object: Object::Cluster,
        values: vec![("ClusterGroupWaitDelay".into(), Some(Value::dword(0)))],
    };
    for obstacle in [exclude, pause(N3, DrainMode::None), no_delay] {
        let mut cluster = cluster();
        cluster.apply(obstacle.clone());
        cold_start(&mut cluster, 2);
        assert_eq!(cluster.group_summary(WEB), "Online on n2", "{obstacle:?}");
    }

    let mut cluster = cluster();
    cold_start(&mut cluster, 2);
    // Neither the eviction of a third node nor a preferred node that is paused ends the wait.
    cluster.fence_node(1);
    cluster.apply(Operation::EvictNode { node: N1.into() });
    cluster.apply(pause(N3, DrainMode::None));
    cluster.start_node(3, None);
    assert_eq!(cluster.group_summary(WEB), "Offline on n2");
    cluster.advance(Millis::seconds(120));
    assert_eq!(cluster.group_summary(WEB), "Online on n2");
    assert!(cluster.state.next_deadline().is_none_or(|at| at > cluster.now));
}

#[test]
fn restart_moves_only_groups_that_are_to_start_to_their_preferred_node() {
    for (is_online, cold_start_setting) in [(false, 0), (true, 1)] {
        let mut cluster = cluster();
        cluster.set_properties(&Object::Group(WEB), &[("ColdStartSetting", cold_start_setting)]);
        if !is_online {
            run(
                &mut cluster,
                Operation::OfflineGroup { group: WEB.into(), options: Default::default() },
            );
        }
        run(&mut cluster, Operation::StopCluster);
        cold_start(&mut cluster, 1);
        cluster.start_node(3, None);
        assert_eq!(cluster.group_summary(WEB), "Offline on n2");
    }
}

#[test]
fn ignored_persistent_states_spare_the_core_group_and_end_with_the_property() {
    let mut cluster = cluster();
    let core = cluster.state.find_group("Cluster Group").expect("it always exists").id;
    cluster.create_resource(0x30, core, "Core app", "Generic Application");
    run(
        &mut cluster,
        Operation::OnlineResource { resource: Guid(0x30).into(), options: Default::default() },
    );
    run(&mut cluster, move_to(core, N2));
    cluster.set_properties(&Object::Cluster, &[("IgnorePersistentStateOnStartup", 1)]);

    cold_start(&mut cluster, 2);
    assert_eq!([core, WEB].map(|id| cluster.group_summary(id)), ["Online on n2", "Offline on n2"]);
    cluster.set_properties(&Object::Cluster, &[("IgnorePersistentStateOnStartup", 0)]);
    assert_eq!(cluster.group_summary(WEB), "Online on n2");
}
