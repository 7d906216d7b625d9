//! Sites: distance on the links and on the paths to quorum devices, and the faults of a whole site.
//!
//! Distance draws from a generator of its own, and only where it is set, so it changes no other random number.

use cluster_api::{Guid, Millis, NodeId, names};
use cluster_engine::Topology;
use cluster_engine::state::ClusterState;

use super::World;

/// The sites of a world. Its devices are identified by their resources.
pub type Sites = Topology<NodeId, Guid>;

/// The sites that the `FaultDomainId` of a cluster's nodes name, with no distance between them and no device at any.
#[must_use]
pub fn declared_sites(state: &ClusterState) -> Sites {
    let mut sites = Sites::default();
    place_declared(&mut sites, state);
    sites
}

/// Puts each node that is at no site yet at the one that its `FaultDomainId` names.
pub(crate) fn place_declared(sites: &mut Sites, state: &ClusterState) {
    for node in state.nodes.values() {
        let Some(name) = node.config.domain.first().filter(|_| sites.site_of_node(&node.id).is_none()) else {
            continue;
        };
        let site = sites.sites().iter().find(|known| names::same(known, name)).unwrap_or(name).clone();
        sites.place_nodes(&site, [node.id]);
    }
}

impl World {
    /// A site loses its power: its machines end with all that they run, and its devices do not answer.
    pub fn kill_site(&mut self, site: &str) {
        self.sites.set_down(site, true);
        for node in self.sites.nodes_at(site) {
            self.kill(node);
        }
    }

    /// The power of a site returns: its devices answer, and its services start.
    pub fn start_site(&mut self, site: &str) {
        self.sites.set_down(site, false);
        self.sites.nodes_at(site).into_iter().for_each(|node| self.start(node));
    }

    /// Cuts or repairs the link between two sites, or with `None` all links of a site, with the paths to devices.
    pub fn cut_site(&mut self, site: &str, other: Option<&str>, cut: bool) {
        let all: Vec<NodeId> = self.machines.keys().copied().collect();
        for (a, b) in self.sites.set_cut(site, other, cut, &all) {
            self.cut(a, b, cut);
        }
    }

    /// What distance adds to the time of a message; `None`: it is lost on the way.
    pub(super) fn draw_link_delay(&mut self, from: NodeId, to: NodeId) -> Option<Millis> {
        self.sites.quality_between(&from, &to).draw_delay_ms(&mut || self.distance_rng.next_u64()).map(Millis)
    }

    /// Whether distance delays this machine's accesses to a device.
    pub(super) fn is_device_distant(&self, node: NodeId, resource: Guid) -> bool {
        self.sites.path_to_device(&node, &resource).is_some_and(|path| !path.is_ideal())
    }

    /// What distance adds to one access to a device: a round trip.
    pub fn draw_device_delay(&mut self, node: NodeId, resource: Guid) -> Millis {
        let path = self.sites.path_to_device(&node, &resource).unwrap_or_default();
        Millis(path.draw_round_trip_ms(&mut || self.distance_rng.next_u64()))
    }
}
