//! The connections that are broken in a lab or in a simulation.
//!
//! Stopped or frozen nodes are not listed here, because they are the state of a process. The faults
//! of a site are part of its [`Topology`](wolfden_engine::Topology).

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use wolfden_api::{Guid, NodeId};
use wolfden_engine::state::{ClusterState, Route};

/// The links, cables and storage paths that are cut.
///
/// A lab and the simulator each identify nodes, networks and devices in a way that survives a
/// rename. Everything that they report uses names, which are the default type arguments.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
#[serde(bound(deserialize = "Node: Ord + Deserialize<'de>, Network: Ord + Deserialize<'de>, \
                             Device: Ord + Deserialize<'de>"))]
pub struct ActiveFaults<Node = String, Network = String, Device = String> {
    /// The links that are cut on all networks, one direction each: from, to.
    pub links: BTreeSet<(Node, Node)>,
    /// The links that are cut on one network, one direction each: from, to, network.
    pub network_links: BTreeSet<(Node, Node, Network)>,
    /// The cables that are pulled. Unlike a cut link, a node notices a pulled cable at once.
    pub cables: BTreeSet<(Node, Network)>,
    /// The nodes that reach no disk or share.
    pub storage: BTreeSet<Node>,
    /// The disks and witnesses that no node reaches.
    pub devices: BTreeSet<Device>,
}

impl<Node, Network, Device> Default for ActiveFaults<Node, Network, Device> {
    fn default() -> Self {
        ActiveFaults {
            links: BTreeSet::new(),
            network_links: BTreeSet::new(),
            cables: BTreeSet::new(),
            storage: BTreeSet::new(),
            devices: BTreeSet::new(),
        }
    }
}

impl<Node: Ord + Clone, Network: Ord, Device: Ord> ActiveFaults<Node, Network, Device> {
    /// Cuts one direction of a link, or restores it on all networks.
    pub fn set_link(&mut self, from: Node, to: Node, cut: bool) {
        if !cut {
            self.network_links.retain(|(a, b, _)| (a, b) != (&from, &to));
        }
        set(&mut self.links, (from, to), cut);
    }

    /// Cuts or restores one direction of a link on one network. That does not undo a cut of the
    /// whole link.
    pub fn set_network_link(&mut self, from: Node, to: Node, network: Network, cut: bool) {
        set(&mut self.network_links, (from, to, network), cut);
    }

    /// Pulls or plugs in a cable.
    pub fn set_cable(&mut self, node: Node, network: Network, cut: bool) {
        set(&mut self.cables, (node, network), cut);
    }

    /// Cuts or restores a node's path to all disks and shares.
    pub fn set_storage(&mut self, node: Node, cut: bool) {
        set(&mut self.storage, node, cut);
    }

    /// Cuts or restores the paths from all nodes to a device.
    pub fn set_device(&mut self, device: Device, cut: bool) {
        set(&mut self.devices, device, cut);
    }

    /// Cuts the links between different `sides`, and restores all others. Cables stay as they are.
    pub fn partition(&mut self, sides: &[Vec<Node>]) {
        self.links.clear();
        self.network_links.clear();
        for (index, side) in sides.iter().enumerate() {
            for far in sides[index + 1..].iter().flatten() {
                for near in side {
                    self.links.insert((near.clone(), far.clone()));
                    self.links.insert((far.clone(), near.clone()));
                }
            }
        }
    }

    /// Restores the links and cables of a node.
    pub fn reconnect(&mut self, node: &Node) {
        self.links.retain(|(from, to)| from != node && to != node);
        self.network_links.retain(|(from, to, _)| from != node && to != node);
        self.cables.retain(|(owner, _)| owner != node);
    }

    /// The networks on which a node's cable is pulled.
    pub fn pulled_cables<'a>(&'a self, node: &'a Node) -> impl Iterator<Item = &'a Network> {
        self.cables.iter().filter(move |(owner, _)| owner == node).map(|(_, network)| network)
    }

    /// Whether a link is cut or a cable is pulled.
    #[must_use]
    pub fn has_network_fault(&self) -> bool {
        !self.links.is_empty() || !self.network_links.is_empty() || !self.cables.is_empty()
    }

    /// The same faults with other identifiers. A fault is left out if one of its objects has none.
    pub fn translate<N: Ord, W: Ord, D: Ord>(
        &self,
        node: impl Fn(&Node) -> Option<N>,
        network: impl Fn(&Network) -> Option<W>,
        device: impl Fn(&Device) -> Option<D>,
    ) -> ActiveFaults<N, W, D> {
        let links = self.links.iter().filter_map(|(from, to)| Some((node(from)?, node(to)?)));
        let network_links = self
            .network_links
            .iter()
            .filter_map(|(from, to, on)| Some((node(from)?, node(to)?, network(on)?)));
        let cables = self.cables.iter().filter_map(|(of, to)| Some((node(of)?, network(to)?)));
        ActiveFaults {
            links: links.collect(),
            network_links: network_links.collect(),
            cables: cables.collect(),
            storage: self.storage.iter().filter_map(&node).collect(),
            devices: self.devices.iter().filter_map(device).collect(),
        }
    }

    /// Adds the faults of `other`.
    pub fn extend(&mut self, other: ActiveFaults<Node, Network, Device>) {
        self.links.extend(other.links);
        self.network_links.extend(other.network_links);
        self.cables.extend(other.cables);
        self.storage.extend(other.storage);
        self.devices.extend(other.devices);
    }
}

/// Which node is on which network is taken from a cluster's state.
impl ActiveFaults<NodeId, Guid, Guid> {
    /// Whether a message gets through to the receiver's interface on this network; `None` means the
    /// first route.
    #[must_use]
    pub fn can_deliver(
        &self,
        state: &ClusterState,
        from: NodeId,
        to: NodeId,
        network: Option<Guid>,
    ) -> bool {
        if self.links.contains(&(from, to)) {
            return false;
        }
        if from == to || (self.network_links.is_empty() && self.cables.is_empty()) {
            return true;
        }

        let first_network = |node: NodeId| {
            state.config.networks.iter().find(|network| network.has_node(node)).map(|n| n.id)
        };
        let route = state
            .routes(from, to)
            .find(|route| network.is_none_or(|network| network == route.remote.id));
        let (sender_network, receiver_network) = match route {
            Some(route) => (Some(route.local.id), Some(route.remote.id)),
            None => (first_network(from), network.or_else(|| first_network(to))),
        };

        let is_broken = |node: NodeId, network: Option<Guid>| {
            let Some(network) = network else { return false };
            self.cables.contains(&(node, network))
                || self.network_links.contains(&(from, to, network))
        };
        !is_broken(from, sender_network) && !is_broken(to, receiver_network)
    }

    /// Whether two nodes can exchange messages by some route.
    #[must_use]
    pub fn is_connected(&self, state: &ClusterState, a: NodeId, b: NodeId) -> bool {
        (self.can_deliver(state, a, b, None) && self.can_deliver(state, b, a, None))
            || state.routes(a, b).any(|route| self.is_route_intact(state, a, b, &route))
    }

    /// Whether two nodes can exchange messages by a route with one end on this network.
    pub(crate) fn is_connected_on(
        &self,
        state: &ClusterState,
        a: NodeId,
        b: NodeId,
        network: Guid,
    ) -> bool {
        state.routes(a, b).any(|route| {
            [route.local.id, route.remote.id].contains(&network)
                && self.is_route_intact(state, a, b, &route)
        })
    }

    /// Whether two nodes can exchange messages by this route.
    #[must_use]
    pub fn is_route_intact(
        &self,
        state: &ClusterState,
        a: NodeId,
        b: NodeId,
        route: &Route<'_>,
    ) -> bool {
        self.can_deliver(state, a, b, Some(route.remote.id))
            && self.can_deliver(state, b, a, Some(route.local.id))
    }
}

fn set<T: Ord>(faults: &mut BTreeSet<T>, fault: T, is_active: bool) {
    if is_active {
        faults.insert(fault);
    } else {
        faults.remove(&fault);
    }
}

/// The links, cables and storage paths that are cut, by name.
// It describes `ActiveFaults`, whose type parameters utoipa would put into the schema's name.
#[cfg(feature = "schema")]
#[derive(Debug, Default, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "PascalCase", default)]
#[schema(as = ActiveFaults)]
pub struct ActiveFaultsSchema {
    /// The links that are cut on all networks, one direction each, as `[from, to]`.
    pub links: Vec<Vec<String>>,
    /// The links that are cut on one network, one direction each, as `[from, to, network]`.
    pub network_links: Vec<Vec<String>>,
    /// The cables that are pulled, as `[node, network]`.
    pub cables: Vec<Vec<String>>,
    /// The nodes that reach no disk or share.
    pub storage: Vec<String>,
    /// The resources, such as the witness, whose device no node reaches.
    pub devices: Vec<String>,
}

#[cfg(test)]
mod tests {
    use super::*;

    type Faults = ActiveFaults<u8, char, ()>;

    #[test]
    fn restoring_a_link_covers_its_networks_but_not_the_other_way_round() {
        let mut faults = Faults::default();
        faults.set_link(1, 2, true);
        faults.set_network_link(1, 2, 'a', false);
        assert_eq!(faults.links, [(1, 2)].into());

        faults.set_network_link(1, 2, 'a', true);
        faults.set_network_link(2, 1, 'a', true);
        faults.set_link(1, 2, false);
        assert_eq!(faults, Faults { network_links: [(2, 1, 'a')].into(), ..Faults::default() });
    }

    #[test]
    fn partition_replaces_all_cut_links_and_leaves_the_cables() {
        let mut faults = Faults::default();
        faults.set_link(1, 2, true);
        faults.set_network_link(2, 1, 'a', true);
        faults.set_cable(1, 'a', true);
        faults.partition(&[vec![1, 2], vec![3]]);

        let links = [(1, 3), (3, 1), (2, 3), (3, 2)].into();
        assert_eq!(faults, Faults { links, cables: [(1, 'a')].into(), ..Faults::default() });
    }
}
