//! Networks derived from node addresses, and their states derived from connectivity.

use wolfden_api::codes::{events, win32};
use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::{Guid, NodeId, Operation};
use wolfden_engine::state::{LostLink, NodeCommand, Removal};

use super::test_cluster::TestCluster;

/// Three nodes that are up, on two networks.
fn two_network_cluster() -> TestCluster {
    let mut cluster = TestCluster::new(1, &["n1", "n2", "n3"]);
    for node in 1..=3 {
        let addresses = vec![format!("127.1.0.{node}/16"), format!("127.2.0.{node}/16")];
        cluster.apply(NodeCommand::SetInterfaces { node: NodeId(node), addresses });
    }
    cluster
}

fn network_order(cluster: &TestCluster) -> String {
    let networks = cluster.state.networks_by_priority();
    networks
        .iter()
        .map(|(_, name)| name.trim_start_matches("Cluster Network "))
        .collect::<Vec<_>>()
        .join(" ")
}

#[test]
fn each_subnet_is_a_network() {
    let mut cluster = two_network_cluster();
    let networks = cluster.state.config.networks.clone();
    assert_eq!(networks.len(), 2);
    for (index, network) in (1..).zip(&networks) {
        assert_eq!(network.name, format!("Cluster Network {index}"));
        let subnet = network.subnet.expect("the nodes have reported their addresses");
        assert_eq!(
            (subnet.address(), subnet.mask()),
            (format!("127.{index}.0.0"), "255.255.0.0".to_owned())
        );
        let addresses: Vec<&str> =
            network.interfaces.values().map(|interface| interface.address.as_str()).collect();
        assert_eq!(addresses, [1, 2, 3].map(|node| format!("127.{index}.0.{node}")));
    }
    let before = cluster.state.hive.clone();
    for invalid in [
        vec!["127.1.0.9"],
        vec!["127.1.0.9/0"],
        vec!["n1/16"],
        vec!["127.1.0.9/16", "127.1.0.8/16"],
    ] {
        let addresses = invalid.iter().map(|text| (*text).to_owned()).collect();
        let refused = cluster.try_apply(NodeCommand::SetInterfaces { node: NodeId(1), addresses });
        assert_eq!(
            refused.map_err(|refusal| refusal.code),
            Err(win32::ERROR_INVALID_PARAMETER),
            "{invalid:?}"
        );
    }
    assert_eq!(cluster.state.hive, before);
    cluster.apply(Operation::EvictNode { node: NodeId(3).into() });
    cluster.apply(NodeCommand::NodeDown {
        node: NodeId(3),
        incarnation: 7,
        removal: Removal::default(),
    });
    cluster.apply(NodeCommand::NodeFenced {
        node: NodeId(3),
        incarnation: 7,
        down_at: cluster.state.applied,
        isolation_delay: wolfden_api::Millis(0),
    });
    let interface_counts = cluster
        .state
        .config
        .networks
        .iter()
        .map(|network| network.interfaces.len())
        .collect::<Vec<_>>();
    assert_eq!(interface_counts, [2, 2], "an evicted node leaves none");
}

#[test]
fn metric_decides_the_network_order() {
    let mut cluster = two_network_cluster();
    let networks: Vec<Object> =
        cluster.state.config.networks.iter().map(|network| Object::Network(network.id)).collect();
    let mut check = |index: usize, name: &str, value: u32, expected: &str| {
        let values = vec![(name.to_owned(), Some(Value::dword(value)))];
        cluster.apply(Operation::SetProperties { object: networks[index].clone(), values });
        assert_eq!(network_order(&cluster), expected, "{name} {value} of network {}", index + 1);
    };
    check(1, "Metric", 900, "2 1");
    check(0, "Metric", 800, "1 2");
    check(0, "AutoMetric", 1, "2 1");
    check(1, "AutoMetric", 1, "1 2");
    // A cluster-only network comes before one that clients use too.
    check(1, "Role", 1, "2 1");
}

#[test]
fn renaming_a_network_keeps_the_order() {
    let mut cluster = two_network_cluster();
    let object = Object::Network(cluster.state.config.networks[1].id);
    cluster.apply(Operation::Rename { object, name: "Backup".to_owned() });
    assert_eq!(network_order(&cluster), "1 Backup");
}

#[test]
fn network_and_interface_states_follow_lost_links() {
    let check = |lost: &[(u32, u32)], network: &str, interfaces: [&str; 3]| {
        let mut cluster = two_network_cluster();
        let second = cluster.state.config.networks[1].id;
        let links = lost.iter().map(|(a, b)| (NodeId(*a), NodeId(*b), second));
        cluster.apply(NodeCommand::LinksChanged {
            lost: links.collect::<clusreg::VecSet<LostLink>>(),
        });
        let state = &cluster.state;
        let [first, second] = [0, 1].map(|index| &state.config.networks[index]);
        assert_eq!(state.network_state(first).as_str(), "Up", "nothing is lost there");
        let states = [1, 2, 3].map(|node| state.interface_state(second, NodeId(node)).as_str());
        assert_eq!(
            (state.network_state(second).as_str(), states),
            (network, interfaces),
            "lost: {lost:?}"
        );
    };
    check(&[], "Up", ["Up", "Up", "Up"]);
    check(&[(1, 2)], "Partitioned", ["Unreachable", "Unreachable", "Up"]);
    check(&[(1, 2), (2, 3)], "Up", ["Up", "Failed", "Up"]);
    check(&[(1, 2), (1, 3), (2, 3)], "Down", ["Unreachable", "Unreachable", "Unreachable"]);
}

#[test]
fn ip_address_fails_over_when_its_interface_fails() {
    let mut cluster = two_network_cluster();
    let group = cluster.create_group(90, "Web");
    let address = cluster.create_resource(91, group, "Web IP", "IP Address");
    let values = vec![("Network".to_owned(), Some(Value::sz("Cluster Network 2")))];
    cluster.apply(Operation::SetPrivate { object: Object::Resource(address), values });
    cluster.apply(Operation::OnlineGroup {
        group: group.into(),
        node: Some(NodeId(2).into()),
        options: Default::default(),
    });
    cluster.complete_all_calls();
    assert_eq!(cluster.group_summary(group), "Online on n2");
    let networks = [0, 1].map(|index: usize| cluster.state.config.networks[index].id);
    let set_lost_links = |cluster: &mut TestCluster, network: usize, links: &[(u32, u32)]| {
        let links = links.iter().map(|(a, b)| (NodeId(*a), NodeId(*b), networks[network]));
        cluster.apply(NodeCommand::LinksChanged { lost: links.collect() });
        cluster.complete_all_calls();
    };
    set_lost_links(&mut cluster, 0, &[(1, 2), (2, 3)]);
    assert_eq!(
        cluster.group_summary(group),
        "Online on n2",
        "the interface of another network has failed"
    );
    set_lost_links(&mut cluster, 1, &[(1, 2)]);
    assert_eq!(
        cluster.group_summary(group),
        "Online on n2",
        "one lost link does not identify a failed interface"
    );
    cluster.notices.clear();
    set_lost_links(&mut cluster, 1, &[(1, 2), (2, 3)]);
    assert_eq!(cluster.group_summary(group), "Online on n3");
    let failure = cluster
        .notices
        .iter()
        .find(|notice| notice.event == Some(events::RCM_RESOURCE_FAILURE))
        .expect("the failure is logged");
    assert!(
        failure.text().contains("its interface 'n2 - Ethernet 2' has failed"),
        "{}",
        failure.text()
    );
    let refused = cluster.try_apply(Operation::MoveGroup {
        group: group.into(),
        to: Some(NodeId(2).into()),
        options: Default::default(),
    });
    assert_eq!(refused.map_err(|refusal| refusal.code), Err(win32::ERROR_NODE_CANT_HOST_RESOURCE));
    set_lost_links(&mut cluster, 1, &[]);
    cluster.apply(Operation::MoveGroup {
        group: group.into(),
        to: Some(NodeId(2).into()),
        options: Default::default(),
    });
    cluster.complete_all_calls();
    assert_eq!(cluster.group_summary(group), "Online on n2");
}

#[test]
fn ip_address_fails_over_from_a_node_without_its_network() {
    let mut cluster = TestCluster::new(1, &["n1", "n2", "n3"]);
    for node in 1..=2 {
        let addresses = vec![format!("127.1.0.{node}/16"), format!("127.2.0.{node}/16")];
        cluster.apply(NodeCommand::SetInterfaces { node: NodeId(node), addresses });
    }
    let group = cluster.create_online_group(90, "Web");
    cluster.apply(Operation::MoveGroup {
        group: group.into(),
        to: Some(NodeId(3).into()),
        options: Default::default(),
    });
    cluster.complete_all_calls();
    let address = cluster.create_resource(95, group, "Web IP", "IP Address");
    let values = vec![("Address".to_owned(), Some(Value::sz("127.2.7.7")))];
    cluster.apply(Operation::SetPrivate { object: Object::Resource(address), values });
    cluster.apply(Operation::OnlineGroup {
        group: group.into(),
        node: None,
        options: Default::default(),
    });
    cluster.complete_all_calls();
    // After n3 the node list begins again.
    assert_eq!(cluster.group_summary(group), "Online on n1");
    let failure = cluster
        .notices
        .iter()
        .find(|notice| notice.event == Some(events::RCM_RESOURCE_FAILURE))
        .expect("the failure is logged");
    assert!(
        failure.text().contains("'n3' has no interface on 'Cluster Network 2'"),
        "{}",
        failure.text()
    );
}

#[test]
fn nodes_in_different_subnets_have_cross_subnet_routes() {
    let mut cluster = TestCluster::new(1, &["n1", "n2", "n3"]);
    for (node, networks) in [(1, &[1, 2][..]), (2, &[1]), (3, &[3])] {
        let addresses =
            networks.iter().map(|network| format!("127.{network}.0.{node}/16")).collect();
        cluster.apply(NodeCommand::SetInterfaces { node: NodeId(node), addresses });
    }
    let second = cluster
        .state
        .config
        .networks
        .iter()
        .find(|network| network.name.ends_with('2'))
        .expect("reported")
        .id;
    cluster.set_properties(&Object::Network(second), &[("Role", 1)]);
    let routes = |from, to| -> Vec<String> {
        let routes = cluster.state.routes(NodeId(from), NodeId(to));
        routes
            .map(|route| {
                format!("{} to {}", route.local.name, route.remote.name)
                    .replace("Cluster Network ", "")
            })
            .collect()
    };
    assert_eq!(routes(1, 2), ["1 to 1"]);
    assert_eq!(
        routes(1, 3),
        ["1 to 3"],
        "n3 has left the first network, and has none for the cluster alone"
    );
    assert_eq!(routes(3, 2), ["3 to 1"]);
}

/// MS-CMRP 3.1.4.2.83: a network is down when none of its interfaces is up.
#[test]
fn disconnected_cables_fail_their_interfaces() {
    let mut cluster = two_network_cluster();
    let second = cluster.state.config.networks[1].id;
    let mut check = |node: u32, is_disconnected: bool, network: &str, interfaces: [&str; 3]| {
        let disconnected = is_disconnected.then_some(second).into_iter().collect();
        cluster.apply(NodeCommand::MediaChanged { node: NodeId(node), disconnected });
        let (state, second) = (&cluster.state, &cluster.state.config.networks[1]);
        let states = [1, 2, 3].map(|node| state.interface_state(second, NodeId(node)).as_str());
        assert_eq!(
            (state.network_state(second).as_str(), states),
            (network, interfaces),
            "node {node}"
        );
    };
    check(1, true, "Up", ["Failed", "Up", "Up"]);
    check(2, true, "Up", ["Failed", "Failed", "Up"]);
    check(3, true, "Down", ["Failed", "Failed", "Failed"]);
    check(1, false, "Up", ["Up", "Failed", "Failed"]);
}

#[test]
fn node_is_cut_off_when_all_of_its_client_networks_are_unplugged() {
    for (roles, pulled, expected) in [
        ([3, 3], [true, false], false),
        ([3, 1], [true, false], true),
        ([1, 1], [true, false], false),
        ([1, 1], [true, true], true),
    ] {
        let mut cluster = two_network_cluster();
        let ids = [0, 1].map(|index| cluster.state.config.networks[index].id);
        for (id, role) in ids.into_iter().zip(roles) {
            cluster.set_properties(&Object::Network(id), &[("Role", role)]);
        }
        let is_pulled = |id| pulled[usize::from(id == ids[1])];
        assert_eq!(
            cluster.state.is_cut_off_from_clients(NodeId(1), is_pulled),
            expected,
            "{roles:?}"
        );
        assert!(!cluster.state.is_cut_off_from_clients(NodeId(9), is_pulled), "it has no cables");
    }
}

#[test]
fn reconnecting_a_cable_restores_only_the_links_that_use_it() {
    let mut cluster = two_network_cluster();
    let [first, second] = [0, 1].map(|index| cluster.state.config.networks[index].id);
    let [n1, n2, n3] = [1, 2, 3].map(NodeId);
    let lost = [(n1, n2, first), (n1, n3, second), (n1, n2, second), (n2, n3, second)];
    cluster.apply(NodeCommand::LinksChanged { lost: lost.into_iter().collect() });
    for (disconnected, still_lost) in [(Some(second), 4), (Some(second), 4), (None, 2)] {
        let disconnected = disconnected.into_iter().collect();
        cluster.apply(NodeCommand::MediaChanged { node: n2, disconnected });
        assert_eq!(cluster.state.lost_links, lost[..still_lost].iter().copied().collect());
    }
}

#[test]
fn interface_alone_in_its_subnet_fails_when_its_last_route_does() {
    let check = |fault: fn([Guid; 2]) -> NodeCommand| {
        let mut cluster = TestCluster::new(1, &["n1", "n2", "n3"]);
        for (node, address) in (1..).zip(["127.1.0.1/16", "127.2.0.2/16", "127.2.0.3/16"]) {
            cluster.apply(NodeCommand::SetInterfaces {
                node: NodeId(node),
                addresses: vec![address.into()],
            });
        }
        // A node that rejoins with an empty store keeps its subnet.
        cluster.fence_node(3);
        cluster.apply(NodeCommand::AddNode { name: "n3".into(), address: "127.2.0.3:1003".into() });
        assert!(!cluster.state.config.networks[0].has_node(NodeId(3)));

        cluster.apply(fault([0, 1].map(|index| cluster.state.config.networks[index].id)));
        let state = cluster.state.interface_state(&cluster.state.config.networks[0], NodeId(1));
        assert_eq!(state.as_str(), "Failed");
    };
    check(|[local, _]| NodeCommand::LinksChanged {
        lost: [(NodeId(1), NodeId(2), local)].into_iter().collect(),
    });
    check(|[_, remote]| NodeCommand::LinksChanged {
        lost: [(NodeId(1), NodeId(2), remote)].into_iter().collect(),
    });
    check(|[_, remote]| NodeCommand::MediaChanged {
        node: NodeId(2),
        disconnected: [remote].into_iter().collect(),
    });
}
