//! The cluster as a whole, its networks, and the names that it serves.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use wolfden_api::built_in_types::Class;
use wolfden_api::names::same;
use wolfden_api::object::Object;
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, NodeId, Refusal, WindowsVersion};
use wolfden_engine::quorum::Model;
use wolfden_engine::state::{
    ClusterState, InterfaceState, NetworkState, NodeState, RegisteredName, Resource, ResourceState,
    properties,
};

use super::{ViewContext, rfc3339};
use crate::lookup;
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
    /// The node that leads the replicated log, as far as this node knows. This is an implementation
    /// detail; the cluster's behaviour does not depend on it.
    pub leader: Option<String>,
    /// This node is in contact with a majority of votes.
    pub quorate: bool,
    /// This node has no contact with a majority, but keeps its groups running and starts none, for
    /// example while it arbitrates for the witness.
    pub in_grace: bool,
    /// The node on which quorum was forced. Absent under normal quorum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forced_by: Option<String>,
    /// Why this node is not a member, and how it can join again. Absent for a member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expulsion: Option<String>,
    /// The response may be out of date, because this node is not in contact with a majority.
    pub stale: bool,
    /// The number of this node's lineage, which each forced quorum raises; 0 if quorum was never
    /// forced. A state is newer if its `LineageNumber` is greater, or else its `Applied`.
    pub lineage_number: u64,
    /// Index of the last change that this node has applied.
    pub applied: u64,
    /// Current time on this node.
    pub time: String,
    /// The incarnation of this node's service: different at each start.
    pub incarnation: u64,
    /// How votes are counted.
    #[cfg_attr(feature = "schema", schema(value_type = crate::schemas::QuorumType))]
    pub quorum_type: Model,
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
    /// The version of Windows Server that is emulated.
    #[cfg_attr(feature = "schema", schema(value_type = crate::schemas::WindowsVersion))]
    pub windows_version: WindowsVersion,
    /// ClusterFunctionalLevel of the emulated version of Windows.
    pub functional_level: u32,
    /// Common properties that are set.
    pub properties: BTreeMap<String, Value>,
}

impl ClusterView {
    /// The cluster as this node sees it now.
    #[must_use]
    pub fn new(context: ViewContext<'_>) -> ClusterView {
        let ViewContext { state, local, node_info, .. } = context;
        ClusterView {
            name: state.config.name.clone(),
            id: state.config.id.to_string(),
            answered_by: node_info.name.clone(),
            leader: local.leader.map(|id| lookup::node_name(state, id)),
            quorate: local.quorate,
            in_grace: local.in_grace,
            forced_by: state.quorum.forced_by.map(|id| lookup::node_name(state, id)),
            expulsion: node_info.expulsion.clone(),
            stale: !local.quorate,
            lineage_number: state.quorum.lineage.number,
            applied: state.applied,
            time: rfc3339(local.cluster_time),
            incarnation: state.nodes.get(&node_info.node).map_or(0, |n| n.incarnation),
            quorum_type: state.quorum.model,
            quorum_resource: state.chosen_quorum_resource().map(|r| r.config.name.clone()),
            detection_ms: state.config.detection_time().0,
            grace_ms: state.config.heartbeats().grace_timeout().0,
            fence_ms: local.fence.0,
            lab: node_info.lab,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            windows_version: state.config.windows,
            functional_level: state.config.windows.functional_level(),
            properties: stored_properties(state),
        }
    }
}

/// Common properties of the cluster that are stored in the registry.
fn stored_properties(state: &ClusterState) -> BTreeMap<String, Value> {
    let stored = |p: &properties::Property| {
        state.hive.value("", p.name).map(|v| (p.name.to_owned(), to_json(v)))
    };
    properties::for_kind(Kind::Cluster).filter_map(stored).collect()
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
    /// With several networks: `Up`, `Partitioned`, `Down` or `Unavailable`, based on heartbeats.
    /// With one: `Up`, or `Down` if no node is up.
    #[cfg_attr(feature = "schema", schema(value_type = crate::schemas::NetworkState))]
    pub state: NetworkState,
    /// Property Role: 0 none, 1 cluster, 2 clients, 3 both.
    pub role: u32,
}

impl NetworkView {
    /// One network.
    ///
    /// # Errors
    /// `ERROR_CLUSTER_NETWORK_NOT_FOUND` when it is not there.
    pub fn new(context: ViewContext<'_>, network: &Object) -> Result<NetworkView, Refusal> {
        Ok(NetworkView {
            name: context.state.name_of(network)?,
            id: network.id(),
            state: network_state(context, network),
            role: properties::dword(
                context.state.config.windows,
                context.state.hive.values(&network.key()),
                Kind::Network,
                properties::common::network::ROLE,
            ),
        })
    }

    /// All networks, in the order in which they are used.
    #[must_use]
    pub fn all(context: ViewContext<'_>) -> Vec<NetworkView> {
        let networks = context.state.networks_by_priority();
        networks.iter().filter_map(|(network, _)| NetworkView::new(context, network).ok()).collect()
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
    /// In a lab, the loopback address that is used in place of `Address`, if they differ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mapped_address: Option<String>,
    /// `Up` if its node is up and heard on it; else `Failed`, or `Unreachable` if the fault may be
    /// elsewhere.
    #[cfg_attr(feature = "schema", schema(value_type = crate::schemas::InterfaceState))]
    pub state: InterfaceState,
}

impl InterfaceView {
    /// One interface.
    ///
    /// # Errors
    /// `ERROR_CLUSTER_NETINTERFACE_NOT_FOUND` when it is not there.
    pub fn new(state: &ClusterState, interface: &Object) -> Result<InterfaceView, Refusal> {
        let stored = |name: &str| state.hive.sz(&interface.key(), name).unwrap_or_default();
        let named = |kind: Kind, id: &str| {
            Object::from_id(kind, id).and_then(|other| state.name_of(&other).ok())
        };

        let node = stored("Node");
        let owner = node.parse().ok().map(NodeId);
        let is_up =
            || owner.and_then(|id| state.nodes.get(&id)).is_some_and(|n| n.state == NodeState::Up);
        let status = match state.find_network_if_multiple(&stored("Network")).zip(owner) {
            Some((network, owner)) => state.interface_state(network, owner),
            None if is_up() => InterfaceState::Up,
            None => InterfaceState::Failed,
        };

        Ok(InterfaceView {
            name: state.name_of(interface)?,
            id: interface.id(),
            node: named(Kind::Node, &node).unwrap_or(node),
            network: named(Kind::Network, &stored("Network")).unwrap_or_else(|| stored("Network")),
            address: stored("Address"),
            mapped_address: state.hive.sz(&interface.key(), "MappedAddress"),
            state: status,
        })
    }

    /// All interfaces, by name.
    #[must_use]
    pub fn all(state: &ClusterState) -> Vec<InterfaceView> {
        let interfaces = state.objects(Kind::NetInterface);
        let mut views: Vec<InterfaceView> = interfaces
            .iter()
            .filter_map(|(interface, _)| InterfaceView::new(state, interface).ok())
            .collect();
        views.sort_by_cached_key(|view| view.name.clone());
        views
    }
}

/// The state of a network, as [`NetworkView::state`] describes it.
#[must_use]
pub fn network_state(context: ViewContext<'_>, network: &Object) -> NetworkState {
    if let Some(tracked) = context.state.find_network_if_multiple(&network.id()) {
        return context.state.network_state(tracked);
    }
    // Members that cannot reach each other on the only network are removed, so those that remain
    // are connected.
    let has_member = context.state.nodes.values().any(|node| node.state == NodeState::Up);
    if has_member { NetworkState::Up } else { NetworkState::Down }
}

/// A name that clients of the cluster's services look up.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct NameView {
    /// The name.
    pub name: String,
    /// The other names of the resource, from its DnsName and Aliases properties.
    pub aliases: Vec<String>,
    /// For a Network Name, the addresses of its providers that are online, or with
    /// RegisterAllProvidersIP of all; for a Distributed Network Name, those of the nodes that are
    /// up. A lab gives the mapped addresses, which clients can connect to.
    pub addresses: Vec<String>,
    /// Where it is served.
    pub owner_node: String,
    /// The resource.
    pub resource: String,
}

impl NameView {
    /// The names that are online. A changed name appears once its resource has been restarted.
    #[must_use]
    pub fn all(state: &ClusterState) -> Vec<NameView> {
        let is_distributed = |r: &Resource| r.config.class == Class::DistributedName;

        let online = |r: &&Resource| r.state == ResourceState::Online;

        let parameter =
            |id: Guid, name: &str| state.hive.sz(&Object::Resource(id).parameters_key(), name);
        let effective_address = |id| {
            parameter(id, "MappedAddress")
                .filter(|mapped| !mapped.is_empty())
                .or_else(|| parameter(id, "Address"))
        };

        let view = |r: &Resource, registered: &RegisteredName| NameView {
            name: registered.name.clone(),
            aliases: registered.aliases.clone(),
            addresses: if is_distributed(r) {
                node_addresses(state, r.id)
            } else {
                let is_registered = |id: &Guid| {
                    registered.has_all_addresses
                        || state.resources.get(id).is_some_and(|p| p.state == ResourceState::Online)
                };
                r.config
                    .dependencies
                    .providers()
                    .filter(is_registered)
                    .filter_map(effective_address)
                    .collect()
            },
            owner_node: state
                .groups
                .get(&r.group)
                .map(|g| lookup::node_name(state, g.owner))
                .unwrap_or_default(),
            resource: r.config.name.clone(),
        };
        let names = state.resources.values().filter(online);
        names.filter_map(|r| Some(view(r, r.registered_name.as_deref()?))).collect()
    }
}

/// The distinct addresses of the nodes that are up: from the resource's NodeAddresses property,
/// else from their interfaces.
fn node_addresses(state: &ClusterState, resource: Guid) -> Vec<String> {
    let configured = state
        .hive
        .multi_sz(&Object::Resource(resource).parameters_key(), "NodeAddresses")
        .unwrap_or_default();
    let configured: Vec<(&str, &str)> =
        configured.iter().filter_map(|line| line.split_once('=')).collect();

    let mut addresses = Vec::new();
    for node in state.nodes.values().filter(|node| node.state == NodeState::Up) {
        let name = lookup::node_name(state, node.id);
        let configured_address = configured
            .iter()
            .find(|(node_name, _)| same(node_name.trim(), &name))
            .map(|(_, address)| address.trim().to_owned());
        let candidates = match configured_address {
            Some(address) => vec![address],
            None => InterfaceView::all(state)
                .into_iter()
                .filter(|view| same(&view.node, &name))
                .map(|view| view.mapped_address.unwrap_or(view.address))
                .collect(),
        };

        for address in candidates {
            if !addresses.contains(&address) {
                addresses.push(address);
            }
        }
    }
    addresses
}
