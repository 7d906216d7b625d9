//! Makes the networks of an import consistent. The files may list only some of the networks and
//! interfaces, and that must not keep an address offline that was online on the real cluster.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use wolfden_api::built_in_types::Class;
use wolfden_api::names::same;
use wolfden_config::{Document, Findings, Network, Setting, Treatment, loopback_subnet};
use wolfden_engine::state::properties::common::network::ROLE;
use wolfden_engine::state::{Subnet, limits};

pub(super) fn normalize(document: &mut Document, findings: &mut Findings) {
    let limit = limits::NETWORKS as usize;
    if document.networks.len() > limit {
        // The networks that roles and nodes can use count most.
        document.networks.sort_by_key(|network| match network.properties.get(ROLE) {
            Some(Setting::Number(0)) => 2,
            Some(Setting::Number(1)) => 1,
            Some(_) | None => 0,
        });
        let names = Vec::from_iter(document.networks.drain(limit..).map(|network| network.name));
        let reason = format!("a lab can have at most {limit}");
        findings.add_for_all(Treatment::LeftOut, "the networks", &names, &reason);
    }
    connect_every_node(document);
    remove_unusable_addresses(document);
    remove_unusable_subnets(document, findings);
    remove_unusable_addresses(document);

    let mut is_strict = document.states_client_subnets();
    let networks = &document.networks;
    let resources = document.groups.iter_mut().flat_map(|group| &mut group.resources);
    for resource in resources.filter(|resource| resource.class() == Class::Address) {
        if let Some(named) = resource.text("Network") {
            if networks.iter().any(|network| network.is_named(named)) {
                continue;
            }
            let subject = format!("the network of '{}'", resource.name);
            findings.add(
                Treatment::LeftOut,
                subject,
                "the files do not list it; add Get-ClusterNetwork",
            );
            resource.parameters.retain(|name, _| !same(name, "Network"));
        }
        if let Some(address) =
            resource.text("Address").filter(|text| text.parse::<Ipv4Addr>().is_ok())
        {
            is_strict &= networks.iter().any(|network| network.contains(address));
        }
    }
    document.cluster.strict_subnets = Some(is_strict);
}

/// A node whose networks are all missing is taken to be on the others.
fn connect_every_node(document: &mut Document) {
    for node in &document.nodes {
        if !document.networks.iter().any(|network| network.has_node(&node.name)) {
            for members in document.networks.iter_mut().filter_map(|network| network.nodes.as_mut())
            {
                members.push(node.name.clone());
            }
        }
    }
}

/// Keeps one address for each node in the subnet of each of its networks.
fn remove_unusable_addresses(document: &mut Document) {
    let mut seen = BTreeSet::new();
    for node in &mut document.nodes {
        let mut networks: Vec<&Network> =
            document.networks.iter().filter(|network| network.has_node(&node.name)).collect();
        node.addresses.retain(|address| {
            let position = networks.iter().position(|network| network.contains(address));
            let is_new = address.parse::<Ipv4Addr>().is_ok_and(|address| seen.insert(address));
            is_new && position.map(|position| networks.remove(position)).is_some()
        });
    }
}

fn remove_unusable_subnets(document: &mut Document, findings: &mut Findings) {
    let numbers = || (1..=u8::MAX).take(document.networks.len());
    let mut taken: Vec<Subnet> = Vec::new();
    let mut unusable = Vec::new();
    for (number, network) in numbers().zip(&document.networks) {
        let Some(subnet) = network.stated_subnet() else { continue };
        // Another network may have to fall back on its loopback range.
        let others = numbers().filter(|other| *other != number).map(loopback_subnet);
        let overlaps = taken.iter().copied().chain(others).any(|other| other.overlaps(&subnet));
        let mut members =
            (1..).zip(&document.nodes).filter(|(_, node)| network.has_node(&node.name));
        let is_too_small = members.any(|(position, node)| {
            document.node_address(subnet, number, &node.name, position).is_none()
        });

        let reason = match subnet.prefix_length() {
            _ if overlaps => Some("it overlaps another subnet"),
            ..8 => Some("it is too large"),
            8..=30 if !is_too_small => None,
            _ => Some("it is too small"),
        };
        if let Some(reason) = reason {
            findings.add(Treatment::LeftOut, format!("the subnet of '{}'", network.name), reason);
            unusable.push(usize::from(number) - 1);
        } else {
            taken.push(subnet);
        }
    }
    for index in unusable {
        document.networks[index].subnet = None;
    }
}
