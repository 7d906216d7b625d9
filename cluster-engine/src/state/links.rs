//! Node connectivity per network, and the resulting network and interface states (reference 02.9).
//!
//! Nodes detect it with heartbeats, and the leader reports changes. A link counts as lost only if its two nodes can
//! still communicate on another network: a node silent on all of them is down, and a single-network cluster never loses
//! a link. With only two nodes, the faulty interface cannot be identified.

use clusreg::VecSet;

use super::command::Answer;
use super::effects::Effects;
use super::network::Network;
use super::objects::{ClusterState, NodeState};
use crate::{Component, Guid, Level, NodeId};

/// Two nodes that do not hear each other on a network, the lower id first.
pub type LostLink = (NodeId, NodeId, Guid);

/// The state of a node's interface; the numbers are those of CLUSTER_NETINTERFACE_STATE.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum InterfaceState {
    /// Its node is not up, or nobody uses the network.
    Unavailable = 0,
    /// Nobody hears the node there, and others hear each other.
    Failed = 1,
    /// Some node cannot hear it there, and either could be at fault.
    Unreachable = 2,
    /// Heard by every node whose interface has not failed.
    Up = 3,
}

/// The state of a network; the numbers are those of CLUSTER_NETWORK_STATE.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NetworkState {
    /// Nobody uses it, or no node that is up has an interface on it.
    Unavailable = 0,
    /// No two nodes hear each other on it.
    Down = 1,
    /// Some nodes do not hear each other on it although no interface of theirs has failed.
    Partitioned = 2,
    Up = 3,
}

impl InterfaceState {
    /// As clients see it.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            InterfaceState::Unavailable => "Unavailable",
            InterfaceState::Failed => "Failed",
            InterfaceState::Unreachable => "Unreachable",
            InterfaceState::Up => "Up",
        }
    }
}

impl NetworkState {
    /// As clients see it.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            NetworkState::Unavailable => "Unavailable",
            NetworkState::Down => "Down",
            NetworkState::Partitioned => "Partitioned",
            NetworkState::Up => "Up",
        }
    }
}

impl ClusterState {
    /// The network with this id, if there are several. With only one, an unreachable node is simply down.
    #[must_use]
    pub fn one_of_several(&self, id: &str) -> Option<&Network> {
        let networks = &self.config.networks;
        networks.iter().find(|network| networks.len() > 1 && cluster_api::names::same(&network.id.to_string(), id))
    }

    /// The state of a node's interface on a network.
    #[must_use]
    pub fn interface_state(&self, network: &Network, node: NodeId) -> InterfaceState {
        let users = self.users(network);
        if !users.contains(&node) {
            return InterfaceState::Unavailable;
        }
        if self.has_failed(network, &users, node) {
            return InterfaceState::Failed;
        }
        let is_missed =
            |other: &NodeId| self.is_lost(network, node, *other) && !self.has_failed(network, &users, *other);
        if users.iter().any(is_missed) { InterfaceState::Unreachable } else { InterfaceState::Up }
    }

    /// The state of a network.
    #[must_use]
    pub fn network_state(&self, network: &Network) -> NetworkState {
        let users = self.users(network);
        let pairs = || users.iter().flat_map(|a| users.iter().take_while(move |b| *b < a).map(move |b| (*a, *b)));
        let hear = |(a, b): (NodeId, NodeId)| !self.is_lost(network, a, b);
        match () {
            () if users.is_empty() => NetworkState::Unavailable,
            () if users.len() > 1 && !pairs().any(hear) => NetworkState::Down,
            () if users.iter().any(|node| self.interface_state(network, *node) == InterfaceState::Unreachable) => {
                NetworkState::Partitioned
            }
            () => NetworkState::Up,
        }
    }

    /// The nodes that can use a network now.
    fn users(&self, network: &Network) -> VecSet<NodeId> {
        let is_up = |id: &&NodeId| self.nodes.get(id).is_some_and(|node| node.state == NodeState::Up);
        network.interfaces.keys().filter(|_| network.role != 0).filter(is_up).copied().collect()
    }

    fn is_lost(&self, network: &Network, a: NodeId, b: NodeId) -> bool {
        self.later.lost_links.contains(&(a.min(b), a.max(b), network.id))
    }

    fn has_failed(&self, network: &Network, users: &VecSet<NodeId>, node: NodeId) -> bool {
        let others = || users.iter().copied().filter(|other| *other != node);
        let hear = |a: NodeId, b: NodeId| a != b && !self.is_lost(network, a, b);
        !self.later.lost_links.is_empty()
            && others().all(|other| !hear(node, other))
            && others().any(|a| others().any(|b| hear(a, b)))
    }

    /// The nodes hear each other everywhere but on these links.
    pub(super) fn links_changed(&mut self, lost: &VecSet<LostLink>, effects: &mut Effects) -> Answer {
        let before = self.states();
        self.later.lost_links.clone_from(lost);
        let networks = self.config.networks.clone();
        for ((network, before), now) in networks.iter().zip(before).zip(self.states()) {
            let interfaces = network.interfaces.iter().zip(before.1.iter().zip(&now.1));
            for ((node, interface), (_, state)) in interfaces.filter(|(_, (before, now))| before != now) {
                tell_interface(&interface.name, &self.node_name(*node), &network.name, *state, effects);
            }
            if before.0 != now.0 {
                tell_network(&network.name, now.0, effects);
            }
        }
        self.fail_addresses(effects);
        Answer::Done
    }

    /// Of each network, its state and those of its interfaces.
    fn states(&self) -> Vec<(NetworkState, Vec<InterfaceState>)> {
        let of = |network: &Network| {
            let interfaces = network.interfaces.keys().map(|node| self.interface_state(network, *node));
            (self.network_state(network), interfaces.collect())
        };
        self.config.networks.iter().map(of).collect()
    }
}

fn tell_interface(interface: &str, node: &str, network: &str, state: InterfaceState, effects: &mut Effects) {
    let mut tell = |what: &str| {
        let text = format!("Interface '{interface}' of node '{node}' on network '{network}' {what}.");
        effects.node(Level::Information, Component::Rgp, node, text);
    };
    match state {
        InterfaceState::Unavailable => tell("is not used"),
        InterfaceState::Up => tell("is up"),
        InterfaceState::Failed => {
            effects.event::<1127>(&[interface, node, network]).why = vec!["no other node hears it there".to_owned()]
        }
        InterfaceState::Unreachable => _ = effects.event::<1125>(&[interface, node, network]),
    }
}

fn tell_network(name: &str, state: NetworkState, effects: &mut Effects) {
    let text = |what: &str| format!("Network '{name}' {what}.");
    match state {
        NetworkState::Unavailable => effects.tell(Level::Information, Component::Rgp, None, text("is not used")),
        NetworkState::Up => effects.tell(Level::Information, Component::Rgp, None, text("is up")),
        NetworkState::Down => effects.event::<1130>(&[name]),
        NetworkState::Partitioned => effects.event::<1129>(&[name, "some nodes do not hear each other there"]),
    };
}
