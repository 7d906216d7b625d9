//! What must hold for a document that is a whole cluster.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use wolfden_api::rpc::Kind;
use wolfden_engine::state::{ClusterState, limits};

use crate::Problem;
use crate::document::Document;

/// The problems of a completed document.
pub(super) fn problems(document: &Document) -> Vec<Problem> {
    if document.nodes.is_empty() {
        let reason = "a cluster needs at least one node; add a [[nodes]] entry with a name";
        return vec![Problem { subject: "nodes".to_owned(), reason: reason.to_owned() }];
    }

    let mut problems = document.unknown_names(None);
    check_node_ids(document, &mut problems);
    check_subnets(document, &mut problems);
    if problems.is_empty() {
        check_interfaces(document, &mut problems);
    }
    problems
}

fn check_node_ids(document: &Document, problems: &mut Vec<Problem>) {
    let mut seen = BTreeSet::new();
    for node in &document.nodes {
        let id = node.id.unwrap_or_default();
        if !(1..=limits::NODES).contains(&(id as usize)) {
            let reason = format!("its id is {id}; use 1 to {}", limits::NODES);
            problems.push(Problem::of(Kind::Node, &node.name, reason));
        } else if !seen.insert(id) {
            let reason = format!("another node has the id {id}; give each node its own");
            problems.push(Problem::of(Kind::Node, &node.name, reason));
        }
    }
}

fn check_subnets(document: &Document, problems: &mut Vec<Problem>) {
    let count = document.networks.len();
    if let Some(surplus) = document.networks.get(usize::from(u8::MAX)) {
        let reason = format!("a cluster can have at most {} networks", u8::MAX);
        problems.push(Problem::of(Kind::Network, &surplus.name, reason));
    }

    let mut earlier = Vec::new();
    for (number, network) in (1..=u8::MAX).zip(&document.networks) {
        let Some(subnet) = document.subnet(number, count) else { continue };
        if let Some((name, other)) = earlier.iter().find(|(_, other)| subnet.overlaps(other)) {
            let reason = format!(
                "its subnet overlaps {other} of network {name}; give each network its own range"
            );
            problems.push(Problem::of(Kind::Network, &network.name, reason));
        }
        earlier.push((&network.name, subnet));
    }
}

/// Checks that every node is on a network, and has an address of its own on each of its networks.
fn check_interfaces(document: &Document, problems: &mut Vec<Problem>) {
    let count = document.networks.len();
    let mut seen = BTreeSet::new();
    for (number, node) in (1..).zip(&document.nodes) {
        let mut report =
            |reason: String| problems.push(Problem::of(Kind::Node, &node.name, reason));
        let networks =
            (1..=u8::MAX).zip(&document.networks).filter(|(_, n)| n.has_node(&node.name));
        if networks.clone().next().is_none() {
            report("it is on no network; add it to the nodes of a network".to_owned());
        }

        let mut used = BTreeSet::new();
        for (network, _) in networks {
            let Some(subnet) = document.subnet(network, count) else { continue };
            match document.node_address(subnet, network, &node.name, number) {
                Some(address) if seen.insert(address) => drop(used.insert(address)),
                Some(address) => {
                    used.insert(address);
                    report(format!("another node has the address '{address}'"));
                }
                None => report(format!(
                    "{subnet} has no default address left for it; give the nodes their addresses, or \
                     use a larger subnet"
                )),
            }
        }

        for address in &node.addresses {
            if !address.parse::<Ipv4Addr>().is_ok_and(|address| used.contains(&address)) {
                report(format!(
                    "it cannot have the address '{address}'; give it one IPv4 address, without a \
                     prefix length, in the subnet of each of its networks"
                ));
            }
        }
    }
}

/// Refuses an address on a network that is closed to clients, as an existing cluster would.
pub(super) fn addresses_are_on_client_networks(state: &ClusterState) -> Result<(), Vec<Problem>> {
    let mut problems = Vec::new();
    for resource in state.resources.values() {
        if let Some(network) = state.network_of_address(resource)
            && let Err(refusal) = network.check_open_to_clients()
        {
            problems.push(Problem::of(Kind::Resource, &resource.config.name, refusal.message));
        }
    }
    if problems.is_empty() { Ok(()) } else { Err(problems) }
}
