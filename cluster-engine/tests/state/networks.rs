//! Networks derived from node addresses, and their states derived from connectivity.

use cluster_engine::state::{Command, LostLink, Object};
use cluster_engine::{NodeId, code};

use super::clusters::Cluster;
use clusreg::Value;

/// Three nodes that are up, on two networks.
fn cluster() -> Cluster {
    let mut cluster = Cluster::new(1, &["n1", "n2", "n3"]);
    for node in 1..=3 {
        let addresses = vec![format!("127.1.0.{node}/16"), format!("127.2.0.{node}/16")];
        cluster.must(Command::SetInterfaces { node: NodeId(node), addresses });
    }
    cluster
}

fn order(cluster: &Cluster) -> String {
    let networks = cluster.state.networks_by_priority();
    networks.iter().map(|(_, name)| name.trim_start_matches("Cluster Network ")).collect::<Vec<_>>().join(" ")
}

#[test]
fn each_subnet_is_a_network() {
    let mut cluster = cluster();
    let networks = cluster.state.config.networks.clone();
    assert_eq!(networks.len(), 2);
    for (place, network) in (1..).zip(&networks) {
        assert_eq!(network.name, format!("Cluster Network {place}"));
        let subnet = network.subnet.expect("the nodes have said");
        assert_eq!((subnet.address(), subnet.mask()), (format!("127.{place}.0.0"), "255.255.0.0".to_owned()));
        let addresses: Vec<&str> = network.interfaces.values().map(|interface| interface.address.as_str()).collect();
        assert_eq!(addresses, [1, 2, 3].map(|node| format!("127.{place}.0.{node}")));
    }
    let before = cluster.state.hive.clone();
    for odd in [vec!["127.1.0.9"], vec!["127.1.0.9/0"], vec!["n1/16"], vec!["127.1.0.9/16", "127.1.0.8/16"]] {
        let addresses = odd.iter().map(|text| (*text).to_owned()).collect();
        let refused = cluster.ask(Command::SetInterfaces { node: NodeId(1), addresses });
        assert_eq!(refused.map_err(|refusal| refusal.code), Err(code::ERROR_INVALID_PARAMETER), "{odd:?}");
    }
    assert_eq!(cluster.state.hive, before);
    cluster.must(Command::EvictNode { node: NodeId(3) });
    cluster.must(Command::NodeDown {
        node: NodeId(3),
        incarnation: 7,
        removal: cluster_engine::state::Removal::default(),
    });
    cluster.must(Command::NodeFenced { node: NodeId(3), incarnation: 7, down_at: cluster.state.applied });
    let left = cluster.state.config.networks.iter().map(|network| network.interfaces.len()).collect::<Vec<_>>();
    assert_eq!(left, [2, 2], "an evicted node leaves none");
}

#[test]
fn the_metric_says_which_network_is_used_first() {
    let mut cluster = cluster();
    let networks: Vec<Object> = cluster.state.config.networks.iter().map(|known| Object::Network(known.id)).collect();
    let mut check = |place: usize, name: &str, value: u32, expected: &str| {
        let values = vec![(name.to_owned(), Some(Value::dword(value)))];
        cluster.must(Command::SetProperties { object: networks[place].clone(), values });
        assert_eq!(order(&cluster), expected, "{name} {value} of network {}", place + 1);
    };
    check(1, "Metric", 900, "2 1");
    check(0, "Metric", 800, "1 2");
    check(0, "AutoMetric", 1, "2 1");
    check(1, "AutoMetric", 1, "1 2");
    // One for the nodes alone comes before one that clients use too.
    check(1, "Role", 1, "2 1");
}

#[test]
fn states_follow_from_who_hears_whom() {
    let check = |lost: &[(u32, u32)], network: &str, interfaces: [&str; 3]| {
        let mut cluster = cluster();
        let second = cluster.state.config.networks[1].id;
        let links = lost.iter().map(|(a, b)| (NodeId(*a), NodeId(*b), second));
        cluster.must(Command::LinksChanged { lost: links.collect::<clusreg::VecSet<LostLink>>() });
        let state = &cluster.state;
        let [first, second] = [0, 1].map(|place| &state.config.networks[place]);
        assert_eq!(state.network_state(first).word(), "Up", "nothing is lost there");
        let words = [1, 2, 3].map(|node| state.interface_state(second, NodeId(node)).word());
        assert_eq!((state.network_state(second).word(), words), (network, interfaces), "lost: {lost:?}");
    };
    check(&[], "Up", ["Up", "Up", "Up"]);
    check(&[(1, 2)], "Partitioned", ["Unreachable", "Unreachable", "Up"]);
    check(&[(1, 2), (2, 3)], "Up", ["Up", "Failed", "Up"]);
    check(&[(1, 2), (1, 3), (2, 3)], "Down", ["Unreachable", "Unreachable", "Unreachable"]);
}

#[test]
fn an_address_is_where_its_network_is() {
    let mut cluster = cluster();
    let group = cluster.group(90, "Web");
    let address = cluster.resource(91, group, "Web IP", "IP Address");
    let values = vec![("Network".to_owned(), Some(Value::sz("Cluster Network 2")))];
    cluster.must(Command::SetPrivate { object: Object::Resource(address), values });
    cluster.must(Command::OnlineGroup { group, node: Some(NodeId(2)) });
    cluster.work();
    assert_eq!(cluster.shown(group), "Online on n2");
    let networks = [0, 1].map(|place: usize| cluster.state.config.networks[place].id);
    let lose = |cluster: &mut Cluster, network: usize, links: &[(u32, u32)]| {
        let links = links.iter().map(|(a, b)| (NodeId(*a), NodeId(*b), networks[network]));
        cluster.must(Command::LinksChanged { lost: links.collect() });
        cluster.work();
    };
    lose(&mut cluster, 0, &[(1, 2), (2, 3)]);
    assert_eq!(cluster.shown(group), "Online on n2", "the interface of another network has failed");
    lose(&mut cluster, 1, &[(1, 2)]);
    assert_eq!(cluster.shown(group), "Online on n2", "nobody can say whose fault it is");
    cluster.told.clear();
    lose(&mut cluster, 1, &[(1, 2), (2, 3)]);
    assert_eq!(cluster.shown(group), "Online on n3");
    let failure = cluster.told.iter().find(|notice| notice.event == Some(1069)).expect("it failed");
    assert!(failure.text().contains("its interface 'n2 - Ethernet 2' has failed"), "{}", failure.text());
    let refused = cluster.ask(Command::MoveGroup { group, to: Some(NodeId(2)) });
    assert_eq!(refused.map_err(|refusal| refusal.code), Err(code::ERROR_NODE_CANT_HOST_RESOURCE));
    lose(&mut cluster, 1, &[]);
    cluster.must(Command::MoveGroup { group, to: Some(NodeId(2)) });
    cluster.work();
    assert_eq!(cluster.shown(group), "Online on n2");
}

#[test]
fn an_address_leaves_a_node_without_its_network() {
    let mut cluster = Cluster::new(1, &["n1", "n2", "n3"]);
    for node in 1..=2 {
        let addresses = vec![format!("127.1.0.{node}/16"), format!("127.2.0.{node}/16")];
        cluster.must(Command::SetInterfaces { node: NodeId(node), addresses });
    }
    let group = cluster.online(90, "Web");
    cluster.must(Command::MoveGroup { group, to: Some(NodeId(3)) });
    cluster.work();
    let address = cluster.resource(95, group, "Web IP", "IP Address");
    let values = vec![("Address".to_owned(), Some(Value::sz("127.2.7.7")))];
    cluster.must(Command::SetPrivate { object: Object::Resource(address), values });
    cluster.must(Command::OnlineGroup { group, node: None });
    cluster.work();
    assert_eq!(cluster.shown(group), "Online on n2");
    let failure = cluster.told.iter().find(|notice| notice.event == Some(1069)).expect("it failed");
    assert!(failure.text().contains("'n3' has no interface on 'Cluster Network 2'"), "{}", failure.text());
}
