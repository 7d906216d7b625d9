//! The links between machines and their cables: what is cut, and whether a message gets through.
//!
//! No node is notified of a cut link; only heartbeats reveal it. A machine sees at once that its
//! own cable is pulled. Which machine is on which network is taken from the cluster's state, so
//! that it also holds for a copy of another cluster.

use clusreg::VecSet;
use wolfden_api::{Guid, NodeId};
use wolfden_engine::Event;

use super::World;
use crate::machine::Machine;

impl World {
    /// Cuts or repairs a link, both ways.
    pub fn cut(&mut self, a: NodeId, b: NodeId, cut: bool) {
        self.faults.set_link(a, b, cut);
        self.faults.set_link(b, a, cut);
    }

    /// Cuts or repairs a link of one network, both ways. That includes a cross-subnet route with
    /// one end there.
    pub fn cut_network_link(&mut self, a: NodeId, b: NodeId, network: Guid, cut: bool) {
        self.faults.set_network_link(a, b, network, cut);
        self.faults.set_network_link(b, a, network, cut);
    }

    /// Pulls or plugs in a machine's cable on one network, or all of its cables. Cables that it
    /// lacks are ignored.
    pub fn cut_cables(&mut self, node: NodeId, network: Option<Guid>, cut: bool) {
        let is_selected = |id: &Guid| network.is_none_or(|network| network == *id);
        let count_before = self.faults.cables.len();
        if cut {
            let cables: Vec<_> =
                self.networks_of(node).filter(is_selected).map(|network| (node, network)).collect();
            self.faults.cables.extend(cables);
        } else {
            self.faults.cables.retain(|(other, network)| *other != node || !is_selected(network));
        }

        self.output.running_version += 1;
        if self.faults.cables.len() != count_before
            && self.machines.get(&node).is_some_and(Machine::is_responsive)
        {
            self.step(node, self.media_sense(node));
        }
    }

    /// Repairs all links, and plugs in all cables.
    pub fn repair_links(&mut self) {
        self.faults.partition(&[]);
        self.sites.repair_links();
        while let Some(&(node, _)) = self.faults.cables.first() {
            self.cut_cables(node, None, false);
        }
    }

    /// The event that reports a machine's pulled cables to its engine.
    pub(super) fn media_sense(&self, node: NodeId) -> Event {
        Event::MediaSense { disconnected: self.faults.pulled_cables(&node).copied().collect() }
    }

    /// Whether a machine's cables are pulled on all networks that clients use.
    #[must_use]
    pub fn is_cut_off_from_clients(&self, node: NodeId) -> bool {
        let is_pulled = |network| self.faults.cables.contains(&(node, network));
        !self.faults.cables.is_empty()
            && self
                .newest_state()
                .is_some_and(|state| state.is_cut_off_from_clients(node, is_pulled))
    }

    /// Whether all cables of a machine are pulled.
    pub(crate) fn is_unplugged(&self, node: NodeId) -> bool {
        self.faults.cables.iter().any(|(other, _)| *other == node)
            && self.networks_of(node).all(|network| self.faults.cables.contains(&(node, network)))
    }

    /// Whether a message gets through to the receiver's interface on this network; `None` means the
    /// first route.
    pub(super) fn can_deliver(&self, from: NodeId, to: NodeId, network: Option<Guid>) -> bool {
        // This runs for every message, and finding the newest state is slow.
        let depends_on_route =
            !self.faults.network_links.is_empty() || !self.faults.cables.is_empty();
        if depends_on_route && let Some(state) = self.newest_state() {
            return self.faults.can_deliver(state, from, to, network);
        }
        !self.faults.links.contains(&(from, to))
    }

    /// The id of the cluster's network at this index.
    #[must_use]
    pub fn network(&self, index: usize) -> Option<Guid> {
        self.newest_state()?.config.networks.get(index).map(|network| network.id)
    }

    /// Whether two machines can exchange messages by some route.
    #[must_use]
    pub fn is_connected(&self, a: NodeId, b: NodeId) -> bool {
        match self.newest_state() {
            Some(state) => self.faults.is_connected(state, a, b),
            None => self.can_deliver(a, b, None) && self.can_deliver(b, a, None),
        }
    }

    /// Whether any link that is not cut may drop a message, or delay it as over a distance.
    pub(crate) fn has_unreliable_links(&self) -> bool {
        self.storm.fault_rates.loss > 0 || self.sites.links().any(|(_, _, link)| !link.is_ideal())
    }

    /// Whether all machines can exchange messages.
    #[must_use]
    pub fn is_fully_connected(&self) -> bool {
        let unplugged: VecSet<NodeId> = self.faults.cables.iter().map(|(node, _)| *node).collect();
        // Only pairs with a pulled cable or a cut network need to be checked for another route.
        let unplugged_pairs =
            unplugged.iter().flat_map(|a| self.machines.keys().map(move |b| (*a, *b)));
        let mut pairs =
            self.faults.network_links.iter().map(|(a, b, _)| (*a, *b)).chain(unplugged_pairs);
        self.faults.links.is_empty() && pairs.all(|(a, b)| self.is_connected(a, b))
    }

    pub(super) fn networks_of(&self, node: NodeId) -> impl Iterator<Item = Guid> {
        let networks = self.newest_state().into_iter().flat_map(|state| &state.config.networks);
        networks.filter(move |network| network.has_node(node)).map(|network| network.id)
    }
}
