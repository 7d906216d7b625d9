//! Which nodes are on which network, for the simulator and for labs, which both emulate their
//! networks.
//!
//! Nodes and networks are numbered from 1. The networks that all nodes share come first, then the
//! subnets that only some of them are in. A cluster names its networks in the order in which
//! joining nodes bring them, so network 2 of a layout becomes `Cluster Network 2`.

use serde::{Deserialize, Serialize};

use crate::state::limits::NETWORKS;

/// The networks of a cluster and their nodes. The default is one network for all.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NetworkLayout {
    shared: u32,
    subnets: Vec<Vec<u32>>,
}

/// Why a layout is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LayoutError {
    #[error("a cluster has 1 to {NETWORKS} networks, not {0}")]
    Count(usize),
    #[error(
        "subnets are numbered as their nodes join; list them in the order of their first nodes"
    )]
    Order,
    #[error("node {0} is on no network; put it into a subnet")]
    NodeWithoutNetwork(u32),
    #[error("a subnet has node {node}, but there are only {nodes} nodes")]
    UnknownNode { node: u32, nodes: u32 },
}

impl Default for NetworkLayout {
    fn default() -> NetworkLayout {
        NetworkLayout::shared(1)
    }
}

impl NetworkLayout {
    /// This many networks, each with all nodes.
    #[must_use]
    pub fn shared(count: u32) -> NetworkLayout {
        NetworkLayout { shared: count.clamp(1, NETWORKS), subnets: Vec::new() }
    }

    /// `shared` networks with all of the `nodes`, and a subnet for each list of node numbers.
    /// `shared` defaults to 1 if there are no subnets, and to 0 otherwise.
    ///
    /// # Errors
    /// [`LayoutError`].
    pub fn new(
        nodes: u32,
        shared: Option<u32>,
        subnets: Vec<Vec<u32>>,
    ) -> Result<NetworkLayout, LayoutError> {
        let shared = shared.unwrap_or(if subnets.is_empty() { 1 } else { 0 });
        let layout = NetworkLayout { shared, subnets };
        layout.check(nodes)?;
        Ok(layout)
    }

    /// Checks that the layout fits a cluster of this many nodes.
    ///
    /// # Errors
    /// [`LayoutError`].
    pub fn check(&self, nodes: u32) -> Result<(), LayoutError> {
        let count = self.shared as usize + self.subnets.len();
        if !(1..=NETWORKS as usize).contains(&count) {
            return Err(LayoutError::Count(count));
        }
        if let Some(&node) = self.subnets.iter().flatten().find(|node| !(1..=nodes).contains(*node))
        {
            return Err(LayoutError::UnknownNode { node, nodes });
        }
        if !self.subnets.iter().is_sorted_by_key(|subnet| subnet.iter().min()) {
            return Err(LayoutError::Order);
        }
        match (1..=nodes).find(|node| self.networks_of(*node).next().is_none()) {
            Some(node) => Err(LayoutError::NodeWithoutNetwork(node)),
            None => Ok(()),
        }
    }

    /// This layout with a node in the subnets that have these network numbers, and in no other.
    #[must_use]
    pub fn with_node(&self, node: u32, subnet_networks: &[u8]) -> NetworkLayout {
        let mut layout = self.clone();
        for (subnet, network) in layout.subnets.iter_mut().zip(self.subnet_networks()) {
            subnet.retain(|other| *other != node);
            if subnet_networks.contains(&network) {
                subnet.push(node);
            }
        }
        layout
    }

    /// The numbers of all networks.
    pub fn networks(&self) -> impl Iterator<Item = u8> + use<> {
        (1..=u8::MAX).take(self.shared as usize + self.subnets.len())
    }

    /// The numbers of the networks that are given as subnets.
    pub fn subnet_networks(&self) -> impl Iterator<Item = u8> + use<> {
        self.networks().skip(self.shared as usize)
    }

    /// The numbers of the networks that a node is on.
    pub fn networks_of(&self, node: u32) -> impl Iterator<Item = u8> {
        self.networks().filter(move |network| {
            match usize::from(*network).checked_sub(self.shared as usize + 1) {
                Some(subnet) => self.subnets[subnet].contains(&node),
                None => true,
            }
        })
    }

    /// Whether there is more than one network. Only then do nodes report their addresses.
    #[must_use]
    pub fn has_several(&self) -> bool {
        self.networks().nth(1).is_some()
    }

    /// Whether any network contains only some of the nodes.
    #[must_use]
    pub fn has_subnets(&self) -> bool {
        !self.subnets.is_empty()
    }

    /// The name that a new cluster gives the network with this number.
    #[must_use]
    pub fn name(network: u8) -> String {
        format!("Cluster Network {network}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shared_networks_are_numbered_before_subnets() {
        let check = |shared: Option<u32>,
                     subnets: &[&[u32]],
                     expected: Result<[&[u8]; 3], LayoutError>| {
            let layout =
                NetworkLayout::new(3, shared, subnets.iter().map(|nodes| nodes.to_vec()).collect());
            let networks = layout
                .map(|layout| [1, 2, 3].map(|node| layout.networks_of(node).collect::<Vec<_>>()));
            assert_eq!(
                networks,
                expected.map(|lists| lists.map(<[u8]>::to_vec)),
                "{shared:?} {subnets:?}"
            );
        };
        check(None, &[], Ok([&[1], &[1], &[1]]));
        check(None, &[&[1, 2], &[3]], Ok([&[1], &[1], &[2]]));
        check(None, &[&[1, 2], &[2, 3]], Ok([&[1], &[1, 2], &[2]]));
        check(Some(1), &[&[1], &[3]], Ok([&[1, 2], &[1], &[1, 3]]));
        check(None, &[&[1], &[3]], Err(LayoutError::NodeWithoutNetwork(2)));
        check(None, &[&[3], &[1, 2]], Err(LayoutError::Order));
        check(None, &[&[1, 2, 3], &[4]], Err(LayoutError::UnknownNode { node: 4, nodes: 3 }));
        check(Some(8), &[&[1]], Err(LayoutError::Count(9)));
    }
}
