//! The cluster as a whole, its networks, and the names that it serves.

use std::collections::BTreeMap;

use cluster_api::rpc::Kind;
use cluster_engine::state::{ClusterState, NodeState, Object, Resource, ResourceState, property};
use cluster_engine::{Guid, NodeId, Refusal};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Sight, rfc3339};
use crate::names;
use crate::values::to_json;

/// The cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct ClusterView {
    /// Name of the cluster.
    pub name: String,
    /// Id of the cluster.
    pub id: String,
    /// The responding node.
    pub answered_by: String,
    /// An internal: which node leads the replicated log, as far as this one knows. Nothing that the cluster does depends on it.
    pub leader: Option<String>,
    /// This node is in contact with a majority of votes.
    pub quorate: bool,
    /// It is not, but keeps its groups running and starts none, for example while it arbitrates for the witness.
    pub in_grace: bool,
    /// The response may be out of date, because this node is not in contact with a majority.
    pub stale: bool,
    /// Index of the last change that this node has applied.
    pub applied: u64,
    /// Current time on this node.
    pub time: String,
    /// The incarnation of this node's service: different at each start.
    pub incarnation: u64,
    /// How votes are counted.
    pub quorum_type: String,
    /// The witness, if there is one.
    pub quorum_resource: Option<String>,
    /// How long a silent node is presumed alive, ms.
    pub detection_ms: u64,
    /// How long a node keeps its groups running after its last proof of contact, ms.
    pub grace_ms: u64,
    /// How long after the last contact with a node its groups start elsewhere, ms.
    pub fence_ms: u64,
    /// The nodes run in a lab, with fault injection.
    pub lab: bool,
    /// Version of the service.
    pub version: String,
    /// The level that every node must support (ClusterUpgradeVersion).
    pub functional_level: u32,
    /// Common properties that are set.
    pub properties: BTreeMap<String, Value>,
}

impl ClusterView {
    /// The cluster as seen now.
    #[must_use]
    pub fn of(sight: Sight<'_>) -> ClusterView {
        let Sight { state, vantage, facts, .. } = sight;
        ClusterView {
            name: state.config.name.clone(),
            id: state.config.id.to_string(),
            answered_by: facts.name.clone(),
            leader: vantage.leader.map(|id| names::of_node(state, id)),
            quorate: vantage.quorate,
            in_grace: vantage.in_grace,
            stale: !vantage.quorate,
            applied: state.applied,
            time: rfc3339(vantage.cluster_time),
            incarnation: state.nodes.get(&facts.node).map_or(0, |n| n.incarnation),
            quorum_type: state.quorum.model.name().to_owned(),
            quorum_resource: state.chosen_quorum_resource().map(|r| r.config.name.clone()),
            detection_ms: state.config.detection().0,
            grace_ms: state.config.heartbeats().grace_timeout().0,
            fence_ms: vantage.fence.0,
            lab: facts.lab,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            functional_level: state.later.programs.level.0,
            properties: set_properties(state),
        }
    }
}

/// Common properties of the cluster that stand in the registry.
fn set_properties(state: &ClusterState) -> BTreeMap<String, Value> {
    let stored = |p: &property::Property| state.hive.value("", p.name).map(|v| (p.name.to_owned(), to_json(v)));
    property::of(property::Kind::Cluster).filter_map(stored).collect()
}

/// A network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct NetworkView {
    /// Its name.
    pub name: String,
    /// Its id.
    pub id: String,
    /// With several networks: `Up`, `Partitioned`, `Down` or `Unavailable`, based on heartbeats. With one: `Up` if
    /// every node that is up was heard from within the detection time, else `Partitioned`; `Down` if no node is up.
    pub state: String,
    /// Property Role: 0 none, 1 cluster, 2 clients, 3 both.
    pub role: u32,
}

impl NetworkView {
    /// One network.
    ///
    /// # Errors
    /// 5045 when it is not there.
    pub fn of(sight: Sight<'_>, network: &Object) -> Result<NetworkView, Refusal> {
        Ok(NetworkView {
            name: sight.state.name_of(network)?,
            id: network.id(),
            state: network_state(sight, network).to_owned(),
            role: property::dword(sight.state.hive.values(&network.key()), Kind::Network, "Role"),
        })
    }

    /// All networks, in the order in which they are used.
    #[must_use]
    pub fn all(sight: Sight<'_>) -> Vec<NetworkView> {
        let networks = sight.state.networks_by_priority();
        networks.iter().filter_map(|(network, _)| NetworkView::of(sight, network).ok()).collect()
    }
}

/// The interface of a node on a network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct InterfaceView {
    /// Its name.
    pub name: String,
    /// Its id.
    pub id: String,
    /// Its node.
    pub node: String,
    /// The network it is on.
    pub network: String,
    /// Its address.
    pub address: String,
    /// `Up` if its node is up and heard on it; else `Failed`, or `Unreachable` if the fault may be elsewhere.
    pub state: String,
}

impl InterfaceView {
    /// One interface.
    ///
    /// # Errors
    /// 5047 when it is not there.
    pub fn of(state: &ClusterState, interface: &Object) -> Result<InterfaceView, Refusal> {
        let stored = |name: &str| state.hive.sz(&interface.key(), name).unwrap_or_default();
        let named = |kind: Kind, id: &str| Object::from_id(kind, id).and_then(|other| state.name_of(&other).ok());
        let node = stored("Node");
        let owner = node.parse().ok().map(NodeId);
        let is_up = || owner.and_then(|id| state.nodes.get(&id)).is_some_and(|n| n.state == NodeState::Up);
        let word = match state.one_of_several(&stored("Network")).zip(owner) {
            Some((network, owner)) => state.interface_state(network, owner).word(),
            None if is_up() => "Up",
            None => "Failed",
        };
        Ok(InterfaceView {
            name: state.name_of(interface)?,
            id: interface.id(),
            node: named(Kind::Node, &node).unwrap_or(node),
            network: named(Kind::Network, &stored("Network")).unwrap_or_else(|| stored("Network")),
            address: stored("Address"),
            state: word.to_owned(),
        })
    }

    /// All interfaces, by name.
    #[must_use]
    pub fn all(state: &ClusterState) -> Vec<InterfaceView> {
        let all = state.objects(Kind::NetInterface);
        let mut all: Vec<InterfaceView> =
            all.iter().filter_map(|(interface, _)| InterfaceView::of(state, interface).ok()).collect();
        all.sort_by_cached_key(|one| one.name.clone());
        all
    }
}

fn network_state(sight: Sight<'_>, network: &Object) -> &'static str {
    if let Some(known) = sight.state.one_of_several(&network.id()) {
        return sight.state.network_state(known).word();
    }
    let mut up = sight.state.nodes.values().filter(|n| n.state == NodeState::Up).peekable();
    if up.peek().is_none() {
        return "Down";
    }
    let limit = sight.state.config.detection();
    let heard = |id| {
        id == sight.facts.node
            || sight.vantage.last_heard.get(&id).is_some_and(|at| sight.vantage.now.since(*at) <= limit)
    };
    if up.all(|n| heard(n.id)) { "Up" } else { "Partitioned" }
}

/// A name that clients of the cluster's services look up.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct NameView {
    /// The name.
    pub name: String,
    /// For a Network Name, the addresses of the IP Address resources it depends on; for a Distributed Network Name,
    /// those of the nodes that are up.
    pub addresses: Vec<String>,
    /// Where it is served.
    pub owner_node: String,
    /// The resource.
    pub resource: String,
}

impl NameView {
    /// The names that are online.
    #[must_use]
    pub fn all(state: &ClusterState) -> Vec<NameView> {
        let is_distributed = |r: &Resource| names::same(&r.config.type_name, "Distributed Network Name");
        let is_name = |r: &Resource| names::same(&r.config.type_name, "Network Name") || is_distributed(r);
        let online = |r: &&Resource| r.state == ResourceState::Online && is_name(r);
        let parameter = |id: Guid, name: &str| state.hive.sz(&format!("Resources\\{id}\\Parameters"), name);
        let view = |r: &Resource| NameView {
            name: parameter(r.id, "Name")
                .or_else(|| parameter(r.id, "DnsName"))
                .unwrap_or_else(|| r.config.name.clone()),
            addresses: if is_distributed(r) {
                addresses_of_nodes(state, r.id)
            } else {
                r.config.dependencies.providers().filter_map(|p| parameter(p, "Address")).collect()
            },
            owner_node: state.groups.get(&r.group).map(|g| names::of_node(state, g.owner)).unwrap_or_default(),
            resource: r.config.name.clone(),
        };
        state.resources.values().filter(online).map(view).collect()
    }
}

/// Where the nodes are that are up, each address once: as the property NodeAddresses of the resource says, else as their interfaces do.
fn addresses_of_nodes(state: &ClusterState, resource: Guid) -> Vec<String> {
    let given = state.hive.multi_sz(&format!("Resources\\{resource}\\Parameters"), "NodeAddresses").unwrap_or_default();
    let given: Vec<(&str, &str)> = given.iter().filter_map(|line| line.split_once('=')).collect();
    let mut addresses = Vec::new();
    for node in state.nodes.values().filter(|node| node.state == NodeState::Up) {
        let name = names::of_node(state, node.id);
        let own =
            given.iter().find(|(of, _)| names::same(of.trim(), &name)).map(|(_, address)| address.trim().to_owned());
        let interfaces = || InterfaceView::all(state).into_iter().filter(|one| names::same(&one.node, &name));
        for address in own.map_or_else(|| interfaces().map(|one| one.address).collect(), |own| vec![own]) {
            if !addresses.contains(&address) {
                addresses.push(address);
            }
        }
    }
    addresses
}
