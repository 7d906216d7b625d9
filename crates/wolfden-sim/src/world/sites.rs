//! Sites: distance on the links and on the paths to quorum devices, and the faults of a whole site.
//!
//! Distance uses a separate random number generator, and only where it is set, so it changes no
//! other random number.

use wolfden_api::{Guid, Millis, NodeId};
use wolfden_engine::state::ClusterState;
use wolfden_engine::{StateVersion, Topology};
use wolfden_view::lab::{SiteLinkView, SiteView};

use super::World;
use crate::scenario::SimError;

/// The sites of a world. Its devices are identified by their resources.
pub type Sites = Topology<NodeId, Guid>;

/// Puts each node at the site that its `FaultDomainId` names, if this state is the newest so far.
pub(super) fn follow_configuration(sites: &mut Sites, state: &ClusterState) {
    sites.follow(
        StateVersion::of(state),
        state.nodes.keys().filter_map(|id| Some((*id, state.site(*id)?))),
    );
}

impl World {
    /// The sites, as a lab describes them.
    #[must_use]
    pub fn site_views(&self) -> Vec<SiteView> {
        let witness = self.newest_state().and_then(ClusterState::quorum_resource);
        let witness_site = witness.and_then(|witness| self.sites.site_of_device(&witness.id));
        let view = |name: &String| {
            let nodes = self.sites.nodes_at(name).into_iter();
            SiteView {
                name: name.clone(),
                nodes: nodes.filter_map(|id| Some(self.machines.get(&id)?.name.clone())).collect(),
                witness: witness_site == Some(name.as_str()),
                down: self.sites.is_down(name),
                cut_from: self.sites.cut_from(name),
            }
        };
        self.sites.sites().iter().map(view).collect()
    }

    /// The links between sites that have a delay or lose messages.
    #[must_use]
    pub fn site_link_views(&self) -> Vec<SiteLinkView> {
        SiteLinkView::all(&self.sites)
    }

    /// Fails if the site does not exist. The parser cannot know that: it accepts every site that a
    /// script has named, even if the change was refused or the nodes have left.
    pub(super) fn require_site(&self, name: &str) -> Result<(), SimError> {
        match self.sites.find_site(name) {
            Some(_) => Ok(()),
            None => Err(SimError::NotFound { noun: "site", name: name.to_owned() }),
        }
    }

    /// A site loses its power: its machines stop with all that they run, and its devices do not
    /// answer.
    pub fn kill_site(&mut self, site: &str) {
        self.sites.set_down(site, true);
        for node in self.sites.nodes_at(site) {
            self.kill(node);
        }
    }

    /// The power of a site returns: its devices answer, and its services start.
    pub fn start_site(&mut self, site: &str) {
        self.sites.set_down(site, false);
        for node in self.sites.nodes_at(site) {
            self.start(node);
        }
    }

    /// Cuts or repairs the link between two sites, or with `None` all links of a site, with the
    /// paths to devices.
    pub fn cut_site(&mut self, site: &str, other: Option<&str>, cut: bool) {
        let all: Vec<NodeId> = self.machines.keys().copied().collect();
        for (a, b) in self.sites.set_cut(site, other, cut, &all) {
            self.cut(a, b, cut);
        }
    }

    /// What distance adds to the time of a message; `None` if the message is lost.
    pub(super) fn random_link_delay(&mut self, from: NodeId, to: NodeId) -> Option<Millis> {
        self.sites
            .quality_between(&from, &to)
            .random_delay_ms(&mut || self.random.distances.next_u64())
            .map(Millis)
    }

    /// Whether distance delays this machine's accesses to a device.
    pub(super) fn is_device_distant(&self, node: NodeId, resource: Guid) -> bool {
        self.sites.path_to_device(&node, &resource).is_some_and(|path| !path.is_ideal())
    }

    /// What distance adds to one access to a device: a round trip.
    pub fn random_device_delay(&mut self, node: NodeId, resource: Guid) -> Millis {
        let path = self.sites.path_to_device(&node, &resource).unwrap_or_default();
        Millis(path.random_round_trip_ms(&mut || self.random.distances.next_u64()))
    }
}
