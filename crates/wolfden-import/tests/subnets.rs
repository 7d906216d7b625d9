//! Imported clusters whose nodes lie in different subnets.

use wolfden_analysis::sweep;
use wolfden_config::{Document, build_cluster, export};
use wolfden_engine::state::{ClusterState, GroupState, HeartbeatSpan, ResourceState};
use wolfden_import::{Imported, Source};

use crate::read;

const AVAILABILITY_GROUP: &str = include_str!("../../../examples/exports/availability-group.reg");

fn import(text: &str) -> Imported {
    read(&[Source { name: "a file", bytes: text.as_bytes() }], false)
        .unwrap_or_else(|error| panic!("{error}"))
}

fn build(document: &Document) -> ClusterState {
    build_cluster(document).unwrap_or_else(|problems| panic!("{problems:#?}"))
}

/// Each network as `NAME SUBNET NODE...`.
fn networks(document: &Document) -> Vec<String> {
    let describe = |network: &wolfden_config::Network| {
        let words = [&network.name]
            .into_iter()
            .chain(&network.subnet)
            .chain(network.nodes.iter().flatten());
        words.map(String::as_str).collect::<Vec<_>>().join(" ")
    };
    document.networks.iter().map(describe).collect()
}

#[test]
fn only_the_address_of_the_owners_subnet_is_online() {
    let document = import(AVAILABILITY_GROUP).document;
    let expected = ["Main 10.30.1.0/24 ORD-SQL01 ORD-SQL02", "Recovery 10.31.1.0/24 ORD-SQL03"];
    assert_eq!(networks(&document), expected);
    let state = build(&document);
    assert_eq!(networks(&export(&state)), expected);
    assert_eq!(state.config.heartbeat_span, HeartbeatSpan::CrossSubnet);
    let group = state.find_group("Orders").expect("imported");
    assert_eq!(
        (state.group_state(group.id), state.node_name(group.owner).as_str()),
        (GroupState::Online, "ORD-SQL01")
    );
    let addresses = ["Orders_10.30.1.20", "Orders_10.31.1.20"]
        .map(|name| state.find_resource(name).map(|r| r.state));
    assert_eq!(addresses, [Some(ResourceState::Online), Some(ResourceState::Offline)]);
}

#[test]
fn role_survives_the_loss_of_any_node() {
    let state = build(&import(AVAILABILITY_GROUP).document);
    let sweep = sweep::Sweep::run(
        &sweep::Source::State(Box::new(state)),
        1,
        sweep::Options { resources: true, ..Default::default() },
    )
    .expect("a cluster that can be swept");
    // The cases of the three nodes come first.
    for case in &sweep.cases[..3] {
        let role = case.after.groups.iter().find(|group| group.name == "Orders").expect("listed");
        assert_eq!(role.state, GroupState::Online.into(), "{}", sweep.table());
    }
}

#[test]
fn possible_owners_stand_for_subnets_in_another_cluster() {
    let mut imported = import(AVAILABILITY_GROUP);
    imported.adapt_to_cluster(&["n1", "n2", "n3"].map(str::to_owned));
    let owners = |name: &str| {
        let (_, resource) = imported
            .document
            .resources()
            .find(|(_, resource)| resource.name == name)
            .expect("kept");
        resource.possible_owners.as_ref().map(|owners| owners.join(" "))
    };
    assert_eq!(owners("Orders_10.30.1.20").as_deref(), Some("n1 n2"));
    assert_eq!(owners("Orders_10.31.1.20").as_deref(), Some("n3"));
    assert_eq!(owners("Orders_ORDLISTEN"), None);
}

#[test]
fn cmdlet_output_gives_the_nodes_of_each_network() {
    let json = r#"[
        { "Name": "East", "Address": "10.1.0.0", "AddressMask": "255.255.0.0", "Role": 3 },
        { "Name": "West", "Address": "10.2.0.0", "AddressMask": "255.255.0.0", "Role": 3 },
        { "Name": "a - Ethernet", "Node": "a", "Network": { "Name": "East" } },
        { "Name": "b - Ethernet", "Node": { "Name": "b" }, "Network": "West" }
    ]"#;
    assert_eq!(networks(&import(json).document), ["East 10.1.0.0/16 a", "West 10.2.0.0/16 b"]);
}

#[test]
fn invalid_networks_are_reported() {
    let check = |network: &str, expected: &str| {
        let document =
            Document::parse(&format!("nodes = [{{ name = 'n1' }}]\nnetworks = [{network}]"))
                .expect("TOML");
        let problems = build_cluster(&document).expect_err(network);
        assert!(problems[0].to_string().contains(expected), "{problems:?}");
    };
    check("{ name = 'LAN', subnet = '10.0.0.0' }", "network 'LAN': its subnet is invalid");
    check("{ name = 'LAN', nodes = ['n9'] }", "network 'LAN': there is no node 'n9'");
}
