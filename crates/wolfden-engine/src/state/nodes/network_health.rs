//! Node connectivity per network, and the resulting network and interface states (reference 02.9).
//!
//! Nodes detect it with heartbeats, and the leader reports changes. A link counts as lost only if
//! its two nodes can still communicate on another network: a node silent on all of them is down,
//! and a single-network cluster never loses a link.
//!
//! An interface has failed in three cases:
//!
//! 1. Its node has seen that the cable is disconnected.
//! 2. None of its routes works, while another interface in its subnet has one that does. So of two
//!    nodes that merely do not hear each other, neither is blamed.
//! 3. It is alone in its subnet, and none of its cross-subnet routes works. Then two nodes are both
//!    blamed, as on Windows.
//!
//! A network with Role 0 carries no heartbeats, so only the first case can be noticed on it.

use clusreg::VecSet;
use serde::{Deserialize, Serialize};
use wolfden_api::codes::events::{
    TM_EVENT_CLUSTER_NETINTERFACE_FAILED, TM_EVENT_CLUSTER_NETINTERFACE_UNREACHABLE,
    TM_EVENT_CLUSTER_NETINTERFACE_UP, TM_EVENT_CLUSTER_NETWORK_DOWN,
    TM_EVENT_CLUSTER_NETWORK_PARTITIONED, TM_EVENT_CLUSTER_NETWORK_UP,
};
use wolfden_api::{Guid, Level, NodeId, Refusal, names};

use super::network::{Network, Route};
use crate::Component;
use crate::state::command::CommandOutput;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{ClusterState, NodeState};

/// Two nodes that cannot reach each other on a network, the lower id first. A cross-subnet route is
/// named by the network at either end.
pub type LostLink = (NodeId, NodeId, Guid);

/// The state of a node's interface; the numbers are those of CLUSTER_NETINTERFACE_STATE.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum InterfaceState {
    /// Its node is not up.
    Unavailable = 0,
    /// Its cable is disconnected, or it reaches no other interface.
    Failed = 1,
    /// Some node cannot hear this interface, and either end could be at fault.
    Unreachable = 2,
    /// Heard by every node whose interface has not failed.
    Up = 3,
}

/// The state of a network; the numbers are those of CLUSTER_NETWORK_STATE.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum NetworkState {
    /// No node that is up has an interface on it.
    Unavailable = 0,
    /// All of its interfaces have failed, or no two of the others hear each other.
    Down = 1,
    /// Some nodes cannot reach each other on it although no interface of theirs has failed.
    Partitioned = 2,
    Up = 3,
}

impl InterfaceState {
    /// The state's name as clients see it.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            InterfaceState::Unavailable => "Unavailable",
            InterfaceState::Failed => "Failed",
            InterfaceState::Unreachable => "Unreachable",
            InterfaceState::Up => "Up",
        }
    }
}

impl NetworkState {
    /// The state's name as clients see it.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            NetworkState::Unavailable => "Unavailable",
            NetworkState::Down => "Down",
            NetworkState::Partitioned => "Partitioned",
            NetworkState::Up => "Up",
        }
    }
}

impl ClusterState {
    /// The network with this id, if there are several. With only one, an unreachable node is simply
    /// down.
    #[must_use]
    pub fn find_network_if_multiple(&self, id: &str) -> Option<&Network> {
        let networks = &self.config.networks;
        networks
            .iter()
            .find(|network| networks.len() > 1 && names::same(&network.id.to_string(), id))
    }

    /// The state of a node's interface on a network.
    #[must_use]
    pub fn interface_state(&self, network: &Network, node: NodeId) -> InterfaceState {
        let nodes = self.active_nodes(network);
        if !nodes.contains(&node) {
            return InterfaceState::Unavailable;
        }
        if self.has_interface_failed(network, node) {
            return InterfaceState::Failed;
        }

        let is_unreachable = |other: &NodeId| {
            self.is_link_lost(network, node, *other) && !self.has_interface_failed(network, *other)
        };
        if nodes.iter().any(is_unreachable) {
            InterfaceState::Unreachable
        } else {
            InterfaceState::Up
        }
    }

    /// The state of a network.
    #[must_use]
    pub fn network_state(&self, network: &Network) -> NetworkState {
        let mut nodes = self.active_nodes(network);
        if nodes.is_empty() {
            return NetworkState::Unavailable;
        }

        nodes.retain(|node| !self.has_interface_failed(network, *node));
        let pairs = || {
            nodes
                .iter()
                .flat_map(|a| nodes.iter().take_while(move |b| *b < a).map(move |b| (*a, *b)))
        };
        let is_connected = |(a, b): (NodeId, NodeId)| !self.is_link_lost(network, a, b);
        let is_unreachable =
            |node: &NodeId| self.interface_state(network, *node) == InterfaceState::Unreachable;

        if nodes.len() != 1 && !pairs().any(is_connected) {
            NetworkState::Down
        } else if nodes.iter().any(is_unreachable) {
            NetworkState::Partitioned
        } else {
            NetworkState::Up
        }
    }

    /// The nodes that can use a network now.
    fn active_nodes(&self, network: &Network) -> VecSet<NodeId> {
        let is_up =
            |id: &&NodeId| self.nodes.get(id).is_some_and(|node| node.state == NodeState::Up);
        network.interfaces.keys().filter(is_up).copied().collect()
    }

    fn is_link_lost(&self, network: &Network, a: NodeId, b: NodeId) -> bool {
        self.lost_links.contains(&(a.min(b), a.max(b), network.id))
    }

    /// Whether a node's cables are pulled on all of its [client networks](Self::client_networks).
    #[must_use]
    pub fn is_cut_off_from_clients(&self, node: NodeId, is_pulled: impl Fn(Guid) -> bool) -> bool {
        let mut used = self.client_networks(node).peekable();
        used.peek().is_some() && used.all(|network| is_pulled(network.id))
    }

    /// A node's networks that admit clients. If none does, all of its networks.
    pub fn client_networks(&self, node: NodeId) -> impl Iterator<Item = &Network> {
        let networks = self.config.networks.iter().filter(move |network| network.has_node(node));
        let has_client_network = networks.clone().any(Network::is_open_to_clients);
        networks.filter(move |network| network.is_open_to_clients() || !has_client_network)
    }

    fn is_disconnected(&self, network: &Network, node: NodeId) -> bool {
        self.disconnected.contains(&(node, network.id))
    }

    /// Whether one of the three cases in the module documentation applies.
    fn has_interface_failed(&self, network: &Network, node: NodeId) -> bool {
        if self.is_disconnected(network, node) {
            return true;
        }
        let is_healthy = self.lost_links.is_empty() && self.disconnected.is_empty();
        if is_healthy || self.has_working_route(network, node) {
            return false;
        }

        let mut neighbours = self.active_nodes(network);
        neighbours.remove(&node);
        if neighbours.is_empty() {
            self.routes_of_interface(network, node).next().is_some()
        } else {
            neighbours.iter().any(|other| self.has_working_route(network, *other))
        }
    }

    /// The routes from a node's interface on a network to the other nodes that are up.
    fn routes_of_interface(
        &self,
        network: &Network,
        node: NodeId,
    ) -> impl Iterator<Item = (NodeId, Route<'_>)> {
        let others = self
            .nodes
            .values()
            .filter(move |other| other.id != node && other.state == NodeState::Up);
        let local = network.id;
        others.filter_map(move |other| {
            Some((other.id, self.routes(node, other.id).find(|route| route.local.id == local)?))
        })
    }

    fn has_working_route(&self, network: &Network, node: NodeId) -> bool {
        self.routes_of_interface(network, node).any(|(other, route)| {
            !self.is_disconnected(route.local, node)
                && !self.is_link_lost(route.local, node, other)
                && !self.is_disconnected(route.remote, other)
                && !self.is_link_lost(route.remote, node, other)
        })
    }

    /// Records the new set of lost links.
    pub(in crate::state) fn on_links_changed(
        &mut self,
        lost: &VecSet<LostLink>,
        effects: &mut Effects,
    ) -> CommandOutput {
        self.change_connectivity(effects, |state| state.lost_links.clone_from(lost));
        CommandOutput::Done
    }

    /// Records the networks on which a node's cables are disconnected.
    pub(in crate::state) fn on_media_changed(
        &mut self,
        node: NodeId,
        disconnected: &VecSet<Guid>,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        self.node(node)?;

        // Reconnecting a cable restores the links that use it. A link that stays silent is
        // reported again.
        let is_reconnected = |network: Guid| {
            self.disconnected.contains(&(node, network)) && !disconnected.contains(&network)
        };
        let is_restored = |(a, b, network): &LostLink| {
            if *a != node && *b != node {
                return false;
            }
            let peer = if *a == node { *b } else { *a };
            self.routes(node, peer).any(|route| {
                is_reconnected(route.local.id)
                    && [route.local.id, route.remote.id].contains(network)
            })
        };
        let lost_links =
            self.lost_links.iter().filter(|link| !is_restored(link)).copied().collect();

        self.change_connectivity(effects, |state| {
            state.lost_links = lost_links;
            state.disconnected.retain(|(other, _)| *other != node);
            state.disconnected.extend(disconnected.iter().map(|network| (node, *network)));
        });
        Ok(CommandOutput::Done)
    }

    /// Makes a change, logs the network and interface states that result, and applies them to the
    /// resources.
    fn change_connectivity(
        &mut self,
        effects: &mut Effects,
        change: impl FnOnce(&mut ClusterState),
    ) {
        let before = self.network_states();
        change(self);

        let networks = self.config.networks.clone();
        for ((network, before), after) in networks.iter().zip(before).zip(self.network_states()) {
            let (old_state, old_interfaces) = before;
            let (new_state, new_interfaces) = after;

            let states = old_interfaces.iter().zip(&new_interfaces);
            for ((node, interface), (old, new)) in network.interfaces.iter().zip(states) {
                if old != new {
                    let node_name = self.node_name(*node);
                    let names = [interface.name.as_str(), &node_name, &network.name];
                    log_interface_state(names, *new, self.is_disconnected(network, *node), effects);
                }
            }
            if old_state != new_state {
                // Windows reports a partition when two nodes lose each other, although MS-CMRP calls
                // the resulting state Down.
                if (old_state, new_state) == (NetworkState::Up, NetworkState::Down)
                    && new_interfaces
                        .iter()
                        .filter(|state| **state == InterfaceState::Unreachable)
                        .count()
                        == 2
                {
                    log_network_state(&network.name, NetworkState::Partitioned, effects);
                }
                log_network_state(&network.name, new_state, effects);
            }
        }

        self.on_usable_networks_changed(effects);
    }

    /// The state of each network, with those of its interfaces.
    fn network_states(&self) -> Vec<(NetworkState, Vec<InterfaceState>)> {
        let states_of = |network: &Network| {
            let interfaces =
                network.interfaces.keys().map(|node| self.interface_state(network, *node));
            (self.network_state(network), interfaces.collect())
        };
        self.config.networks.iter().map(states_of).collect()
    }
}

/// Logs an interface's new state. `is_disconnected` says whether its cable is disconnected, and
/// only selects the reason that is given for a failure.
fn log_interface_state(
    [interface, node, network]: [&str; 3],
    state: InterfaceState,
    is_disconnected: bool,
    effects: &mut Effects,
) {
    match state {
        InterfaceState::Unavailable => {
            let text = format!(
                "Interface '{interface}' of node '{node}' on network '{network}' is not used."
            );
            effects.log_node(Level::Information, Component::Rgp, node, text);
        }
        InterfaceState::Up => {
            effects.log_event::<TM_EVENT_CLUSTER_NETINTERFACE_UP>(&[interface, node, network]);
        }
        InterfaceState::Failed => {
            let reason = if is_disconnected {
                "its cable is disconnected"
            } else {
                "no other node hears it there"
            };
            effects
                .log_event::<TM_EVENT_CLUSTER_NETINTERFACE_FAILED>(&[interface, node, network])
                .reasons = vec![reason.to_owned()];
        }
        InterfaceState::Unreachable => {
            effects.log_event::<TM_EVENT_CLUSTER_NETINTERFACE_UNREACHABLE>(&[
                interface, node, network,
            ]);
        }
    }
}

fn log_network_state(name: &str, state: NetworkState, effects: &mut Effects) {
    match state {
        NetworkState::Unavailable => effects.log(
            Level::Information,
            Component::Rgp,
            None,
            format!("Network '{name}' is not used."),
        ),
        NetworkState::Up => effects.log_event::<TM_EVENT_CLUSTER_NETWORK_UP>(&[name]),
        NetworkState::Down => effects.log_event::<TM_EVENT_CLUSTER_NETWORK_DOWN>(&[name]),
        NetworkState::Partitioned => effects.log_event::<TM_EVENT_CLUSTER_NETWORK_PARTITIONED>(&[
            name,
            "some nodes cannot communicate on it",
        ]),
    };
}
