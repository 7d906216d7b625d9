//! Cuts links, partitions the network and pulls cables.
//!
//! A pulled cable differs from cut links in that the node sees it at once. It stays pulled when the
//! node restarts.

use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_engine::quorum::Model;
use wolfden_sim::fault::NetworkPart;
use wolfden_view::lab::LinkChange;

use crate::faults::storage;
use crate::nodes::paths;
use crate::state::LabState;
use crate::state::node::{Device, LinkDelivery};

/// Cuts or restores the link between two nodes, and notifies them. Restoring a link on one
/// network does not undo a cut of the whole link.
pub(crate) async fn set_link(lab: &LabState, change: &LinkChange) -> Result<(), Refusal> {
    let resolve_name = |name: &String| {
        lab.names().into_iter().find(|candidate| wolfden_api::names::same(candidate, name))
    };
    let require_node = |name: &String| {
        let text =
            format!("the lab has no node '{name}'; its nodes are {}", lab.names().join(", "));
        resolve_name(name).ok_or_else(|| {
            Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_FOUND, text).with_fact("Node", name)
        })
    };
    let from = require_node(&change.from)?;
    let to = require_node(&change.to)?;
    if from == to {
        let text = format!("{from} has no link to itself; specify two nodes");
        return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Node", &from));
    }

    let networks: Vec<u8> = lab.layout().networks().collect();
    if let Some(network) = change.network
        && !networks.contains(&network)
    {
        let text = match networks.len() {
            1 => "the nodes of this lab share one network; cut the whole link".to_owned(),
            last => format!("the lab has no network {network}; use 1 to {last}"),
        };
        return Err(Refusal::new(win32::ERROR_CLUSTER_NETWORK_NOT_FOUND, text)
            .with_fact("Network", network));
    }

    let mut directions = vec![(from.clone(), to.clone())];
    if change.both_ways {
        directions.push((to.clone(), from.clone()));
    }
    {
        let mut state = lab.state();
        for (sender, receiver) in directions {
            match change.network {
                None => state.faults.set_link(sender, receiver, change.cut),
                Some(network) => {
                    state.faults.set_network_link(sender, receiver, network, change.cut)
                }
            }
        }
        for name in [&from, &to] {
            if let Some(member) = state.members.get_mut(name) {
                member.links = LinkDelivery::Outdated;
            }
        }
    }

    let network = change.network.map_or(String::new(), |network| format!(" on network {network}"));
    let outcome = format!("{}{network}", if change.cut { "was cut" } else { "was restored" });
    let text = if change.both_ways {
        format!("the link between {from} and {to} {outcome}")
    } else {
        format!("the link from {from} to {to} {outcome}")
    };
    lab.emit_info(text, None);
    paths::push_links(lab).await;
    Ok(())
}

/// Cuts or restores a part of the network with this name.
pub(crate) async fn set_network(
    lab: &LabState,
    network: &str,
    part: &NetworkPart,
    cut: bool,
) -> Result<(), Refusal> {
    let view = lab.view();
    let Some((number, _)) = (1..).zip(&view.network_names).find(|(_, name)| *name == network)
    else {
        let text = format!("the lab has no network '{network}'");
        return Err(Refusal::new(win32::ERROR_CLUSTER_NETWORK_NOT_FOUND, text));
    };

    let nodes: Vec<String> = view.nodes.iter().map(|node| node.name.clone()).collect();
    for (from, to) in part.links(&nodes, cut) {
        let (from, to) = (from.clone(), to.clone());
        set_link(lab, &LinkChange { from, to, cut, both_ways: true, network: Some(number) })
            .await?;
    }
    for node in nodes.iter().filter(|node| part.includes_cable(node, cut)) {
        if cut || view.faults.cables.contains(&(node.clone(), network.to_owned())) {
            set_cables(lab, node, Some(number), cut).await?;
        }
    }
    Ok(())
}

/// Replaces all existing link cuts with cuts between `sides`, and notifies the nodes. With
/// fewer than two sides, this restores all links and also plugs in all cables.
pub(crate) async fn partition(lab: &LabState, sides: &[Vec<String>]) -> Result<(), Refusal> {
    let sides = resolve_sides(sides, &lab.names(), &lab.member_names())?;
    if sides.len() <= 1 {
        plug_all_cables(lab)?;
    }

    {
        let mut state = lab.state();
        state.faults.partition(&sides);
        state.sites.repair_links();
        state.outdate_links();
    }
    paths::write_storage_links(lab)?;

    let labels: Vec<String> = sides.iter().map(|side| side.join(" ")).collect();
    match sides.len() {
        0 | 1 => lab.emit_links_restored("all links were restored"),
        _ => lab.emit_info(format!("the network was partitioned: {}", labels.join(" | ")), None),
    }
    paths::push_links(lab).await;
    Ok(())
}

/// Resolves the sides to the lab's node names. Every member must be on exactly one side. Evicted
/// nodes may be left out.
fn resolve_sides(
    requested: &[Vec<String>],
    names: &[String],
    members: &[String],
) -> Result<Vec<Vec<String>>, Refusal> {
    let mut unassigned: Vec<&String> = names.iter().collect();
    let mut sides = Vec::new();
    for side in requested {
        let mut resolved = Vec::new();
        for name in side {
            let is_match = |candidate: &String| wolfden_api::names::same(candidate, name);
            let Some(index) = unassigned.iter().copied().position(is_match) else {
                let text = if names.iter().any(is_match) {
                    format!("{name} is listed more than once; list every node exactly once")
                } else {
                    format!("the lab has no node '{name}'; its nodes are {}", names.join(", "))
                };
                return Err(
                    Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_FOUND, text).with_fact("Node", name)
                );
            };
            resolved.push(unassigned.remove(index).clone());
        }
        sides.push(resolved);
    }

    match unassigned.into_iter().find(|name| members.contains(name)) {
        None => Ok(sides),
        Some(missing) => {
            let text =
                format!("{missing} is missing from the partition; list every node exactly once");
            Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Node", missing))
        }
    }
}

/// Pulls or plugs in a node's cable to one network, or all of its cables.
pub(crate) async fn set_cables(
    lab: &LabState,
    name: &str,
    network: Option<u8>,
    cut: bool,
) -> Result<(), Refusal> {
    lab.require_state(name, "known", |_| true)?;
    let number = lab.state().members.get(name).map_or(0, |member| member.number);
    let node_networks: Vec<u8> = lab.layout().networks_of(number).collect();
    if let Some(network) = network.filter(|network| !node_networks.contains(network)) {
        let list = node_networks.iter().map(u8::to_string).collect::<Vec<_>>().join(", ");
        let text = format!("{name} has no cable to network {network}; its networks are {list}");
        return Err(Refusal::new(win32::ERROR_CLUSTER_NETWORK_NOT_FOUND, text)
            .with_fact("Network", network));
    }

    let is_selected = |cable: &&u8| network.is_none_or(|network| network == **cable);
    let cables: Vec<u8> = node_networks.iter().filter(is_selected).copied().collect();
    let node = name.to_owned();
    let is_pulled = |cable: &u8| lab.state().faults.cables.contains(&(node.clone(), *cable));
    let pulls_all =
        cut && node_networks.iter().all(|cable| cables.contains(cable) || is_pulled(cable));

    // A file share is reached through the network, a disk is not.
    let lost_share = if pulls_all { share_witness(lab).await } else { None };
    {
        let mut state = lab.state();
        for cable in cables {
            state.faults.set_cable(node.clone(), cable, cut);
        }
        if let Some(member) = state.members.get_mut(name) {
            member.lost_share = lost_share;
            member.links = LinkDelivery::Outdated;
        }
    }

    let cables = match network {
        Some(network) => format!("{name}'s cable to network {network} is"),
        None => format!("{name}'s cables are"),
    };
    lab.emit_info(format!("{cables} {}", if cut { "unplugged" } else { "plugged in" }), Some(name));

    paths::write_storage_links(lab)?;
    paths::push_links(lab).await;
    Ok(())
}

/// Plugs in every cable. The caller must then send the nodes their links.
pub(crate) fn plug_all_cables(lab: &LabState) -> Result<(), Refusal> {
    lab.state().faults.cables.clear();
    for member in lab.state().members.values_mut() {
        member.lost_share = None;
    }
    paths::write_storage_links(lab)
}

/// The cluster's witness, if it is a file share.
async fn share_witness(lab: &LabState) -> Option<Device> {
    let quorum = lab.rest.quorum().await.ok()?;
    if quorum.quorum_type != Model::NodeAndFileShareMajority {
        return None;
    }
    storage::find_device(lab, &quorum.quorum_resource?).await.ok()
}

#[cfg(test)]
mod tests {
    use wolfden_view::lab::PartitionRequest;

    use super::*;

    #[test]
    fn every_node_must_be_on_exactly_one_side() {
        let names: Vec<String> = ["n1", "n2", "n3"].map(str::to_owned).to_vec();
        let check = |body: &str, expected: Result<&str, u32>| {
            let request: PartitionRequest = serde_json::from_str(body).expect("a request");
            let actual =
                resolve_sides(&request.sides, &names, &names).map_err(|refusal| refusal.code);
            let actual = actual
                .map(|sides| sides.iter().map(|s| s.join(" ")).collect::<Vec<_>>().join(" | "));
            assert_eq!(actual, expected.map(str::to_owned), "{body}");
        };
        check(r#"{"Sides":[["n1","N2"],["n3"]]}"#, Ok("n1 n2 | n3"));
        check(r#"{"Sides":[["n1","n2","n3"]]}"#, Ok("n1 n2 n3"));
        check(r#"{"Sides":[["n1"],["n2"],["n3"]]}"#, Ok("n1 | n2 | n3"));
        check(r#"{"Sides":[["n1"],["n2"]]}"#, Err(win32::ERROR_INVALID_PARAMETER));
        check(r#"{"Sides":[]}"#, Err(win32::ERROR_INVALID_PARAMETER));
        check(r#"{"Sides":[["n1","n2"],["n2","n3"]]}"#, Err(win32::ERROR_CLUSTER_NODE_NOT_FOUND));
        check(r#"{"Sides":[["n1","n2"],["n4"]]}"#, Err(win32::ERROR_CLUSTER_NODE_NOT_FOUND));
        for invalid in [r#"{"Sides":"n1"}"#, r#"{"Sides":[["n1"]],"Cut":true}"#, "[]"] {
            assert!(serde_json::from_str::<PartitionRequest>(invalid).is_err(), "{invalid}");
        }
    }
}
