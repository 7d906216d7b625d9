//! Nodes start, fall silent, return, are quarantined and are evicted.

use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::{DrainMode, Guid, Millis, NodeId, Operation};
use wolfden_engine::Change;
use wolfden_engine::state::NodeCommand::*;
use wolfden_engine::state::NodeState;

use super::node_commands::*;
use super::test_cluster::TestCluster;

const SQL: Guid = Guid(0x20);

fn evict(node: NodeId) -> Operation {
    Operation::EvictNode { node: node.into() }
}

#[test]
fn outdated_and_repeated_reports_are_ignored() {
    let node = N2;
    let leaving = |incarnation| NodeLeaving { node, incarnation, drain: false };
    let reports = |incarnation| {
        [
            NodeDown { node, incarnation, removal: Default::default() },
            leaving(incarnation),
            NodeLeft { node, incarnation },
            ResourcesLost { node, incarnation },
        ]
    };
    let fenced = |incarnation, down_at| NodeFenced {
        node,
        incarnation,
        down_at,
        isolation_delay: Millis(0),
    };

    let mut cluster = web_on_n2(&[]);
    assert_ignored(&mut cluster, &reports(6));
    assert_ignored(&mut cluster, &[NodeReturned { node, incarnation: 6, running: Vec::new() }]);

    cluster.apply(down(node));
    let down_at = cluster.state.applied;
    assert_ignored(&mut cluster, &reports(7));
    assert_ignored(&mut cluster, &[fenced(6, down_at), fenced(7, down_at - 1)]);
    assert_ignored(&mut cluster, &[NodeSelfFenced { node, down_at: down_at - 1 }]);

    cluster.apply(fenced(7, down_at));
    assert_ignored(&mut cluster, &[fenced(7, down_at)]);

    run(&mut cluster, started(node, 8));
    cluster.apply(leaving(8));
    assert_ignored(&mut cluster, &[leaving(8)]);
}

#[test]
fn returning_member_is_admitted_and_restarts_only_what_has_stopped() {
    let returned = |running| NodeReturned { node: N2, incarnation: 7, running };
    for (report, restarts) in [
        (started(N2, 7), false),
        (returned(vec![WEB_APP]), false),
        (returned(vec![Guid(0x12)]), true),
    ] {
        let mut cluster = web_on_n2(&[]);
        cluster.create_resource(0x12, WEB, "Second", "Generic Application");
        cluster.apply(report.clone());
        assert_eq!(cluster.state.nodes[&N2].admitted_at, cluster.state.applied, "{report:?}");
        assert_eq!(cluster.state.resources[&WEB_APP].state.has_call(), restarts, "{report:?}");
    }
}

#[test]
fn stopping_node_that_was_declared_down_rejoins_only_after_a_restart() {
    let mut cluster = web_on_n2(&[]);
    cluster.apply(NodeLeaving { node: N3, incarnation: 7, drain: false });
    cluster.apply(down(N3));
    assert_eq!(cluster.notices.last().and_then(|n| n.change.clone()), Some(Change::Member(false)));
    cluster.apply(started(N3, 7));
    assert_eq!(cluster.state.nodes[&N3].state, NodeState::Down);

    cluster.apply(started(N3, 8));
    let node = &cluster.state.nodes[&N3];
    assert_eq!((node.state, node.removal_cause), (NodeState::Up, None));
    assert_eq!(node.program_version.as_deref(), Some("2"));
    assert_eq!(cluster.state.config.networks[0].interfaces[&N3].address, "10.0.0.9");
}

#[test]
fn restarted_node_applies_priority_and_start_delay_to_its_groups() {
    let mut cluster = web_on_n2(&[("Priority", 0)]);
    add_group(&mut cluster, SQL, N2, &[("GroupStartDelay", 1)]);
    cluster.start_node(2, None);
    assert_ne!(cluster.group_summary(SQL), "Online on n2");
    cluster.advance(Millis(1_000));
    assert_eq!([WEB, SQL].map(|id| cluster.group_summary(id)), ["Offline on n2", "Online on n2"]);
}

#[test]
fn group_that_stops_on_a_paused_node_moves_unless_it_is_held() {
    let returned = NodeReturned { node: N2, incarnation: 7, running: Vec::new() };
    for (report, priority, has_moved) in
        [(started(N2, 8), 2000, true), (started(N2, 8), 0, false), (returned, 2000, true)]
    {
        let mut cluster = web_on_n2(&[("Priority", priority)]);
        cluster.apply(pause(N2, DrainMode::None));
        run(&mut cluster, report.clone());
        assert_eq!(cluster.state.groups[&WEB].owner != N2, has_moved, "{report:?}, {priority}");
    }
}

#[test]
fn isolation_lasts_until_the_last_period_after_fencing_has_ended() {
    let mut cluster = web_on_n2(&[("ResiliencyPeriod", 10)]);
    add_group(&mut cluster, SQL, N2, &[("ResiliencyPeriod", 20)]);
    add_group(&mut cluster, Guid(0x30), N3, &[("ResiliencyPeriod", 600)]);
    let check = |cluster: &TestCluster, expected: [bool; 3]| {
        let stays = |group| cluster.state.groups[&group].owner == N2;
        let is_isolated = cluster.state.nodes[&N2].isolated_since.is_some();
        assert_eq!([stays(WEB), stays(SQL), is_isolated], expected);
    };

    cluster.fence_node(3);
    cluster.apply(down(N2));
    cluster.advance(Millis(30_000));
    cluster.apply(Tick { at: cluster.now });
    check(&cluster, [true, true, true]);
    cluster.fence_node(2);
    cluster.advance(Millis(10_000));
    check(&cluster, [false, true, true]);
    cluster.advance(Millis(10_000));
    check(&cluster, [false, false, false]);
}

#[test]
fn isolation_ends_when_the_node_reports_that_it_runs_nothing() {
    let mut cluster = web_on_n2(&[("ResiliencyPeriod", 60)]);
    cluster.fence_node(2);
    let down_at = cluster.state.nodes[&N2].down_at;
    assert_ignored(&mut cluster, &[NodeSelfFenced { node: N2, down_at: down_at - 1 }]);
    cluster.apply(NodeSelfFenced { node: N2, down_at });
    assert_ne!(cluster.state.groups[&WEB].owner, N2);
}

#[test]
fn quarantine_counts_departures_within_an_hour_since_the_last_quarantine() {
    fn drop_out(cluster: &mut TestCluster, node: u32, times: u32) -> bool {
        for _ in 0..times {
            cluster.start_node(node, None);
            cluster.fence_node(node);
        }
        cluster.state.is_quarantined(NodeId(node))
    }
    let mut cluster = web_on_n2(&[]);
    cluster.set_properties(
        &Object::Cluster,
        &[("QuarantineThreshold", 3), ("QuarantineDuration", 60)],
    );
    assert!(!drop_out(&mut cluster, 2, 2));
    cluster.advance(Millis::seconds(3600));
    assert!(!drop_out(&mut cluster, 2, 2));
    assert!(drop_out(&mut cluster, 2, 1));
    assert!(!drop_out(&mut cluster, 3, 3), "only one of three nodes is quarantined");
    let refusal = cluster.try_apply(started(N2, 99)).map_err(|refusal| refusal.code);
    assert_eq!(refusal, Err(win32::ERROR_CLUSTER_NODE_QUARANTINED));

    cluster.advance(Millis::seconds(60));
    assert!(!drop_out(&mut cluster, 2, 2));
    assert!(drop_out(&mut cluster, 2, 1));
    cluster.apply(Operation::ClearQuarantine { node: N2.into() });
    assert!(!drop_out(&mut cluster, 2, 2));
}

#[test]
fn eviction_never_removes_the_last_node_or_an_isolated_node() {
    let refusal = TestCluster::new(1, &["n1"]).try_apply(evict(N1)).map_err(|r| r.code);
    assert_eq!(refusal, Err(win32::ERROR_CANT_EVICT_ACTIVE_NODE));

    let mut cluster = web_on_n2(&[("ResiliencyPeriod", 60)]);
    cluster.apply(evict(N2));
    cluster.apply(down(N2));
    let (down_at, isolation_delay) = (cluster.state.applied, Millis(0));
    cluster.apply(NodeFenced { node: N2, incarnation: 7, down_at, isolation_delay });
    let refusal = cluster.try_apply(evict(N2)).map_err(|r| r.code);
    assert_eq!(refusal, Err(win32::ERROR_HOST_NODE_NOT_AVAILABLE));
}

#[test]
fn eviction_goes_on_after_a_restart_and_waits_for_fencing() {
    let mut cluster = web_on_n2(&[]);
    cluster.apply(evict(N3));
    cluster.apply(started(N3, 8));
    assert!(cluster.state.nodes[&N3].leaving);

    cluster.apply(NodeDown { node: N3, incarnation: 8, removal: Default::default() });
    cluster.start_node(1, None);
    assert!(cluster.state.nodes.contains_key(&N3));
    cluster.fence_node(3);
    assert!(!cluster.state.nodes.contains_key(&N3));
}

/// The next new node gets the id, and must not inherit anything.
#[test]
fn eviction_removes_the_references_to_that_node_only() {
    let mut cluster = web_on_n2(&[]);
    add_group(&mut cluster, SQL, N3, &[]);
    let network = cluster.state.config.networks[0].id;
    let lost = [(N1, N2, network), (N1, N3, network), (N2, N3, network)].into_iter().collect();
    cluster.apply(LinksChanged { lost });
    for node in [N2, N3] {
        cluster.apply(MediaChanged { node, disconnected: [network].into_iter().collect() });
    }
    cluster.fence_node(2);
    cluster.apply(evict(N2));

    let state = &cluster.state;
    assert!(state.lost_links.iter().eq(&[(N1, N3, network)]));
    assert!(state.disconnected.iter().eq(&[(N3, network)]));
    assert!(state.done_below.contains_key(&(N1, 7)));
    let default_owner = |id| state.hive.dword(&Object::Group(id).key(), "DefaultOwner");
    assert_eq!([WEB, SQL].map(default_owner), [None, Some(3)]);
}
