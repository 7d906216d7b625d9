//! The networks of a lab: which nodes are on which, and their cables.
//!
//! With several networks, the Nth node has the address 127.K.0.N on each network K that it is on. A
//! pulled cable differs from cut links in that the node sees it at once. It stays pulled when the
//! node restarts.

use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_engine::quorum::Model;
use wolfden_engine::{LayoutError, NetworkLayout};
use wolfden_node::durable_file::replace_file;
use wolfden_node::lab_endpoints::Unplugged;
use wolfden_server::http::error::ApiError;
use wolfden_server::rest::parse_json_body;
use wolfden_view::lab::CableChange;

use super::error::LabError;
use super::lab_dir::LabDir;
use super::lab_state::LabState;
use super::node_list::{self, NodeRecord};
use super::node_process::LabNode;
use super::options::LabOptions;
use super::routes::to_response;
use super::status_poll::LinkDelivery;
use super::storage_faults::Device;

/// The file in which a lab with subnets keeps its layout, since a node that is rebuilt no longer
/// knows its addresses.
pub(super) const LAYOUT_FILE: &str = "subnets.json";
/// How long the lab waits for a new node to report its addresses.
const REPORT_TIMEOUT: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Chooses the layout for a lab of these `nodes`, of which the `existing` ones are already in the
/// folder. Existing nodes may gain shared networks, but in a lab with subnets their networks cannot
/// change.
pub(super) fn choose_layout(
    options: &LabOptions,
    folder: &LabDir,
    nodes: &[NodeRecord],
    existing: &[NodeRecord],
) -> Result<NetworkLayout, LabError> {
    let path = folder.path.join(LAYOUT_FILE);
    let io_error = |error| LabError::Directory { path: path.clone(), error };
    let stored: NetworkLayout = match std::fs::read(&path) {
        Ok(bytes) => serde_json::from_slice(&bytes).map_err(|error| io_error(error.into()))?,
        Err(error) if error.kind() == ErrorKind::NotFound => {
            NetworkLayout::shared(folder.network_count())
        }
        Err(error) => return Err(io_error(error)),
    };

    if options.subnets.is_empty() && !stored.has_subnets() {
        let count = options.networks.unwrap_or(1).max(folder.network_count());
        return Ok(NetworkLayout::shared(count));
    }

    let layout = if options.subnets.is_empty() && options.networks.is_none() {
        stored.clone()
    } else {
        let highest = nodes.iter().map(|node| node.number).max().unwrap_or(0);
        NetworkLayout::new(highest, options.networks, resolve_subnets(&options.subnets, nodes)?)?
    };

    if let Some(node) = nodes.iter().find(|node| layout.networks_of(node.number).next().is_none()) {
        return Err(LayoutError::NodeWithoutNetwork(node.number).into());
    }
    if let Some(node) = existing
        .iter()
        .find(|node| !layout.networks_of(node.number).eq(stored.networks_of(node.number)))
    {
        return Err(LabError::OtherSubnets { path: folder.path.clone(), node: node.name.clone() });
    }

    if layout != stored {
        save_layout(&folder.path, &layout).map_err(io_error)?;
    }
    Ok(layout)
}

/// Replaces the node names in each subnet with node numbers.
fn resolve_subnets(
    subnets: &[Vec<String>],
    nodes: &[NodeRecord],
) -> Result<Vec<Vec<u32>>, LabError> {
    let number = |name: &String| match node_list::find(nodes, name) {
        Some(node) => Ok(node.number),
        None => {
            let nodes = nodes.iter().map(|node| node.name.clone()).collect();
            Err(LabError::UnknownSubnetNode { name: name.clone(), nodes })
        }
    };
    subnets.iter().map(|subnet| subnet.iter().map(number).collect()).collect()
}

/// Returns `layout` with a new node added to the given subnets.
///
/// # Errors
/// `ERROR_INVALID_PARAMETER` if there is no such subnet, or the node would be on no network.
pub(super) fn layout_with_node(
    layout: &NetworkLayout,
    node: u32,
    subnets: &[u8],
) -> Result<NetworkLayout, Refusal> {
    let lab_subnets: Vec<u8> = layout.subnet_networks().collect();
    let extended = layout.with_node(node, subnets);
    if subnets.iter().all(|subnet| lab_subnets.contains(subnet))
        && extended.networks_of(node).next().is_some()
    {
        return Ok(extended);
    }

    let numbers: Vec<String> = lab_subnets.iter().map(u8::to_string).collect();
    let text = match numbers.is_empty() {
        true => {
            "this lab has no subnets, so a new node joins every network; omit --subnet".to_owned()
        }
        false => format!(
            "specify the new node's subnets with --subnet; the lab's subnets are {}",
            numbers.join(", ")
        ),
    };
    Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text))
}

pub(super) fn save_layout(directory: &Path, layout: &NetworkLayout) -> std::io::Result<()> {
    replace_file(&directory.join(LAYOUT_FILE), &serde_json::to_vec(layout)?)
}

/// The number at the end of a node's name; `None` if there is none.
#[must_use]
pub(super) fn node_number(name: &str) -> Option<u8> {
    name.rsplit(|ch: char| !ch.is_ascii_digit()).next()?.parse().ok()
}

/// The address of a node on one of several networks.
fn address_on(network: u8, member: &LabNode) -> IpAddr {
    IpAddr::from([127, network, 0, u8::try_from(member.number).unwrap_or(u8::MAX)])
}

pub(super) async fn set_cables(State(lab): State<Arc<LabState>>, body: Bytes) -> Response {
    let change: CableChange = match parse_json_body(&body) {
        Ok(change) => change,
        Err(error) => {
            let text = format!("invalid request: {error}; send {{ Node, Cut, Network? }}");
            return ApiError::from(Refusal::new(win32::ERROR_INVALID_DATA, text)).into_response();
        }
    };
    let result = lab.set_cables(&lab.resolve_name(&change.node), change.network, change.cut).await;
    to_response(&lab, result)
}

impl LabState {
    /// A node's networks with its address on each; none if the lab has only one network.
    pub(super) fn interfaces_of(&self, member: &LabNode) -> Vec<(u8, IpAddr)> {
        let layout = self.layout();
        if !layout.has_several() {
            return Vec::new();
        }
        let networks = layout.networks_of(member.number);
        networks.map(|network| (network, address_on(network, member))).collect()
    }

    /// The cluster's name for the network with this number.
    pub(super) fn network_name(&self, number: u8) -> String {
        let is_only_network = !self.layout().has_several();
        let wanted = Some(format!("127.{number}.0.0"));
        let state = self.state();
        let found =
            state.networks.iter().find(|(_, address)| is_only_network || *address == wanted);
        found.map_or_else(|| NetworkLayout::name(number), |(name, _)| name.clone())
    }

    /// Whether all cables of a node are pulled.
    pub(super) fn is_unplugged(&self, name: &str) -> bool {
        let layout = self.layout();
        let state = self.state();
        state.members.get(name).is_some_and(|member| {
            layout.networks_of(member.number).all(|network| member.unplugged.contains(&network))
        })
    }

    /// The addresses of a node whose cables are pulled.
    pub(super) fn unplugged_addresses(&self, member: &LabNode) -> Unplugged {
        let address = |network: &u8| match self.layout().has_several() {
            true => Some(address_on(*network, member)),
            false => {
                member.ready.as_ref()?.peer.parse().ok().map(|address: SocketAddr| address.ip())
            }
        };
        member.unplugged.iter().filter_map(address).collect()
    }

    /// Waits until the cluster has the addresses of a new node, so that it numbers the subnets as
    /// the lab does.
    pub(super) async fn wait_for_interfaces(&self, name: &str) {
        let running = self
            .state()
            .members
            .get(name)
            .and_then(|node| Some((node.api()?.to_owned(), self.interfaces_of(node))));
        let Some((api, interfaces)) = running else { return };
        if !self.layout().has_subnets() {
            return;
        }

        // A network may have been renamed since the last poll.
        self.refresh_sites().await;
        let is_reported = |listed: serde_json::Value| {
            interfaces.iter().all(|&(network, address)| {
                let mut listed = listed.as_array().into_iter().flatten();
                listed.any(|interface| {
                    interface["Address"] == address.to_string()
                        && interface["Network"] == self.network_name(network)
                })
            })
        };
        let reported = async {
            while !self.get_json(&api, "/api/v1/network-interfaces").await.is_some_and(is_reported)
            {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        };

        if tokio::time::timeout(REPORT_TIMEOUT, reported).await.is_err() {
            self.emit_warning(
                format!("{name} has not reported its addresses yet; see its log"),
                Some(name),
            );
        }
    }

    /// Pulls or plugs in a node's cable to one network, or all of its cables.
    async fn set_cables(&self, name: &str, network: Option<u8>, cut: bool) -> Result<(), Refusal> {
        self.require_state(name, "known", |_| true)?;
        let number = self.state().members.get(name).map_or(0, |member| member.number);
        let node_networks: Vec<u8> = self.layout().networks_of(number).collect();
        if let Some(network) = network.filter(|network| !node_networks.contains(network)) {
            let list = node_networks.iter().map(u8::to_string).collect::<Vec<_>>().join(", ");
            let text = format!("{name} has no cable to network {network}; its networks are {list}");
            return Err(Refusal::new(win32::ERROR_CLUSTER_NETWORK_NOT_FOUND, text)
                .with_fact("Network", network));
        }

        let mut unplugged = self
            .state()
            .members
            .get(name)
            .map(|member| member.unplugged.clone())
            .unwrap_or_default();
        for cable in
            node_networks.iter().filter(|cable| network.is_none_or(|network| network == **cable))
        {
            if cut {
                unplugged.insert(*cable);
            } else {
                unplugged.remove(cable);
            }
        }

        // A file share is reached through the network, a disk is not.
        let lost_share =
            if unplugged.len() == node_networks.len() { self.share_witness().await } else { None };
        if let Some(member) = self.state().members.get_mut(name) {
            member.unplugged = unplugged;
            member.lost_share = lost_share;
            member.links = LinkDelivery::Outdated;
        }

        let cables = match network {
            Some(network) => format!("{name}'s cable to network {network} is"),
            None => format!("{name}'s cables are"),
        };
        self.emit_info(
            format!("{cables} {}", if cut { "unplugged" } else { "plugged in" }),
            Some(name),
        );

        self.write_storage_links()?;
        self.push_links().await;
        Ok(())
    }

    /// Plugs in every cable. The caller must then send the nodes their links.
    pub(super) fn plug_all_cables(&self) -> Result<(), Refusal> {
        for member in self.state().members.values_mut() {
            member.unplugged.clear();
            member.lost_share = None;
        }
        self.write_storage_links()
    }

    /// The cluster's witness, if it is a file share.
    async fn share_witness(&self) -> Option<Device> {
        let quorum = self.rest.quorum().await.ok()?;
        if quorum.quorum_type != Model::NodeAndFileShareMajority.name() {
            return None;
        }
        self.find_device(&quorum.quorum_resource?).await.ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn folder_keeps_its_subnets() {
        let temp = tempfile::tempdir().expect("temp dir");
        let folder = LabDir::acquire(Some(&temp.path().join("lab"))).await.expect("free");
        let record = |number| NodeRecord { name: format!("n{number}"), number, is_evicted: false };
        let records: Vec<NodeRecord> = (1..=4).map(record).collect();
        let choose = |subnets: &[&[u32]], nodes: usize, known: usize| {
            let subnets = subnets
                .iter()
                .map(|nodes| nodes.iter().map(|number| format!("N{number}")).collect())
                .collect();
            let options = LabOptions { subnets, ..LabOptions::default() };
            let layout = choose_layout(&options, &folder, &records[..nodes], &records[..known]);
            layout.map(|layout| {
                records[..nodes]
                    .iter()
                    .flat_map(|node| layout.networks_of(node.number))
                    .collect::<Vec<_>>()
            })
        };
        assert!(matches!(
            choose(&[&[1, 2], &[3, 4]], 3, 0),
            Err(LabError::UnknownSubnetNode { .. })
        ));
        assert_eq!(choose(&[&[1, 2], &[3]], 3, 0).expect("a new lab"), [1, 1, 2]);
        assert_eq!(choose(&[], 3, 3).expect("the same lab"), [1, 1, 2]);
        assert!(
            matches!(choose(&[&[1], &[2, 3]], 3, 3), Err(LabError::OtherSubnets { node, .. }) if node == "n2")
        );
        assert!(
            matches!(choose(&[], 4, 3), Err(LabError::Layout(_))),
            "the new node is in no subnet"
        );
        assert_eq!(choose(&[&[1, 2], &[3, 4]], 4, 3).expect("a further node"), [1, 1, 2, 2]);
    }
}
