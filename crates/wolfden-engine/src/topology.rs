//! The sites of the machines and quorum devices in a lab or a simulation, and the links between
//! those sites.
//!
//! A node's site is cluster configuration, its `FaultDomainId`. [`Topology::follow`] keeps a copy,
//! which remains available while no node runs. The engine knows nothing of the devices' sites or
//! of the links. A node or device without a site is reachable from everywhere, without delay.

use clusreg::{VecMap, VecSet};
use serde::{Deserialize, Serialize};
use wolfden_api::link::LinkQuality;
use wolfden_api::names;

use crate::Lineage;
use crate::state::ClusterState;

/// Sites by name, with nodes of type `N` and devices of type `D`. Site names are case-insensitive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topology<N, D> {
    /// In the order in which they were first named. The other fields refer to a site by its index
    /// here.
    sites: Vec<String>,
    nodes: VecMap<N, usize>,
    /// The state from which `nodes` was copied.
    version: Option<StateVersion>,
    devices: VecMap<D, usize>,
    /// By pair of sites, the lower index first.
    qualities: VecMap<(usize, usize), LinkQuality>,
    /// For each link that was changed by a fault, the quality that it was designed with.
    designed: VecMap<(usize, usize), LinkQuality>,
    cuts: VecSet<(usize, usize)>,
    /// The sites that have lost their power.
    down: VecSet<usize>,
}

/// Orders a cluster's states from old to new. A forced quorum supersedes even a longer log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct StateVersion {
    pub lineage: Lineage,
    pub applied: u64,
}

impl StateVersion {
    #[must_use]
    pub fn of(state: &ClusterState) -> StateVersion {
        StateVersion { lineage: state.quorum.lineage, applied: state.applied }
    }
}

impl<N, D> Default for Topology<N, D> {
    fn default() -> Topology<N, D> {
        Topology {
            sites: Vec::new(),
            nodes: VecMap::default(),
            version: None,
            devices: VecMap::default(),
            qualities: VecMap::default(),
            designed: VecMap::default(),
            cuts: VecSet::default(),
            down: VecSet::default(),
        }
    }
}

/// The methods that change something create the sites that they name.
impl<N: Ord + Clone, D: Ord> Topology<N, D> {
    /// The names of all sites.
    #[must_use]
    pub fn sites(&self) -> &[String] {
        &self.sites
    }

    /// The name of a site as it was first written.
    #[must_use]
    pub fn find_site(&self, name: &str) -> Option<&str> {
        self.index_of(name).map(|site| self.sites[site].as_str())
    }

    /// Creates a site unless it exists.
    pub fn add_site(&mut self, site: &str) {
        self.add(site);
    }

    /// Moves nodes to a site, in a topology that only holds the names for a parser and follows no
    /// cluster.
    pub fn place_nodes(&mut self, site: &str, nodes: impl IntoIterator<Item = N>) {
        let site = self.add(site);
        self.nodes.extend(nodes.into_iter().map(|node| (node, site)));
    }

    /// Copies the sites of all nodes from a cluster's state, unless a newer state is known. Returns
    /// whether a node moved.
    pub fn follow<'a>(
        &mut self,
        version: StateVersion,
        configured: impl IntoIterator<Item = (N, &'a str)>,
    ) -> bool {
        if Some(version) <= self.version {
            return false;
        }
        self.version = Some(version);
        let nodes: VecMap<N, usize> =
            configured.into_iter().map(|(node, site)| (node, self.add(site))).collect();
        if nodes == self.nodes {
            return false;
        }

        let former_sites: VecSet<usize> =
            std::mem::replace(&mut self.nodes, nodes).into_values().collect();
        // From the last to the first, because a removal shifts the later indexes.
        for site in former_sites.iter().rev() {
            self.remove_if_unused(*site);
        }
        true
    }

    /// The newest state that [`Topology::follow`] has seen.
    #[must_use]
    pub fn version(&self) -> Option<StateVersion> {
        self.version
    }

    /// Moves a device to a site.
    pub fn place_device(&mut self, site: &str, device: D) {
        let site = self.add(site);
        self.devices.insert(device, site);
    }

    /// Makes a device reachable from every site again.
    pub fn remove_device(&mut self, device: &D) {
        self.devices.remove(device);
    }

    #[must_use]
    pub fn site_of_node(&self, node: &N) -> Option<&str> {
        self.nodes.get(node).map(|site| self.sites[*site].as_str())
    }

    #[must_use]
    pub fn site_of_device(&self, device: &D) -> Option<&str> {
        self.devices.get(device).map(|site| self.sites[*site].as_str())
    }

    /// The nodes at a site, in order.
    #[must_use]
    pub fn nodes_at(&self, site: &str) -> Vec<N> {
        let site = self.index_of(site);
        self.nodes
            .iter()
            .filter(|(_, at)| Some(**at) == site)
            .map(|(node, _)| node.clone())
            .collect()
    }

    /// Sets the link between two sites, or within one if both are the same.
    pub fn set_quality(&mut self, a: &str, b: &str, quality: LinkQuality) {
        let link = ordered(self.add(a), self.add(b));
        self.qualities.insert(link, quality);
        self.qualities.retain(|_, quality| !quality.is_ideal());
        self.designed.remove(&link);
    }

    /// Like [`Topology::set_quality`], for a fault: the link's design is remembered.
    pub fn change_quality(&mut self, a: &str, b: &str, quality: LinkQuality) {
        let link = ordered(self.add(a), self.add(b));
        let designed = self.designed.get(&link).or(self.qualities.get(&link)).copied();
        self.set_quality(a, b, quality);
        self.designed
            .extend(Some((link, designed.unwrap_or_default())).filter(|(_, d)| *d != quality));
    }

    /// Makes all links ideal.
    pub fn clear_qualities(&mut self) {
        self.qualities.clear();
        self.designed.clear();
    }

    /// The quality that a link was designed with, if a fault has made it worse in any respect.
    #[must_use]
    pub fn quality_before_fault(&self, a: &str, b: &str) -> Option<LinkQuality> {
        let link = ordered(self.index_of(a)?, self.index_of(b)?);
        let (now, designed) = (self.qualities.get(&link)?, self.designed.get(&link)?);
        let is_worse = now.latency_ms > designed.latency_ms
            || now.jitter_ms > designed.jitter_ms
            || now.loss_ppm > designed.loss_ppm;
        is_worse.then_some(*designed)
    }

    /// Whether two topologies have the same faults, at sites of the same names.
    #[must_use]
    pub fn has_faults_of(&self, other: &Self) -> bool {
        let has_none =
            |one: &Self| one.cuts.is_empty() && one.down.is_empty() && one.designed.is_empty();
        (has_none(self) && has_none(other))
            || (&self.cuts, &self.down, &self.designed, &self.qualities, &self.nodes, &self.sites)
                == (
                    &other.cuts,
                    &other.down,
                    &other.designed,
                    &other.qualities,
                    &other.nodes,
                    &other.sites,
                )
    }

    /// The links that are not ideal, with their sites.
    pub fn links(&self) -> impl Iterator<Item = (&str, &str, LinkQuality)> {
        self.qualities
            .iter()
            .map(|((a, b), quality)| (self.sites[*a].as_str(), self.sites[*b].as_str(), *quality))
    }

    /// The link between two nodes.
    #[must_use]
    pub fn quality_between(&self, a: &N, b: &N) -> LinkQuality {
        if a == b || self.qualities.is_empty() {
            return LinkQuality::default();
        }
        let link = self.nodes.get(a).zip(self.nodes.get(b)).map(|(a, b)| ordered(*a, *b));
        link.and_then(|link| self.qualities.get(&link).copied()).unwrap_or_default()
    }

    /// The path from a node to a device; `None`: it is cut, or the device's site is down.
    #[must_use]
    pub fn path_to_device(&self, node: &N, device: &D) -> Option<LinkQuality> {
        let Some(site) = self.devices.get(device) else { return Some(LinkQuality::default()) };
        let link = self.nodes.get(node).map(|own| ordered(*own, *site));
        if self.down.contains(site) || link.is_some_and(|link| self.cuts.contains(&link)) {
            return None;
        }
        Some(link.and_then(|link| self.qualities.get(&link).copied()).unwrap_or_default())
    }

    /// Cuts or restores the link between `site` and `other`, or all other sites if `other` is
    /// `None`. This affects only the paths to devices. Returns the pairs of nodes, among `all`,
    /// whose links the caller has to cut or restore.
    pub fn set_cut(
        &mut self,
        site: &str,
        other: Option<&str>,
        cut: bool,
        all: &[N],
    ) -> Vec<(N, N)> {
        let site = self.add(site);
        let other = other.map(|other| self.add(other));
        let is_beyond =
            |at: Option<usize>| at != Some(site) && other.is_none_or(|other| at == Some(other));
        for link in
            (0..self.sites.len()).filter(|at| is_beyond(Some(*at))).map(|at| ordered(site, at))
        {
            if cut {
                self.cuts.insert(link);
            } else {
                self.cuts.remove(&link);
            }
        }

        let site_of = |node: &N| self.nodes.get(node).copied();
        let mut pairs = Vec::new();
        for near in all.iter().filter(|node| site_of(node) == Some(site)) {
            pairs.extend(
                all.iter()
                    .filter(|node| is_beyond(site_of(node)))
                    .map(|far| (near.clone(), far.clone())),
            );
        }
        pairs
    }

    /// The sites whose link to this one is cut.
    #[must_use]
    pub fn cut_from(&self, site: &str) -> Vec<String> {
        let Some(site) = self.index_of(site) else { return Vec::new() };
        let others =
            (0..self.sites.len()).filter(|other| self.cuts.contains(&ordered(site, *other)));
        others.map(|other| self.sites[other].clone()).collect()
    }

    /// Repairs all links between sites.
    pub fn repair_links(&mut self) {
        self.cuts.clear();
    }

    /// Powers a site's devices off or on. The caller must handle the site's nodes.
    pub fn set_down(&mut self, site: &str, is_down: bool) {
        let site = self.add(site);
        if is_down {
            self.down.insert(site);
        } else {
            self.down.remove(&site);
        }
    }

    /// Restores the power at a node's site, without which the node could not start. Returns whether
    /// the site had none.
    pub fn power_site_of(&mut self, node: &N) -> bool {
        self.nodes.get(node).is_some_and(|site| self.down.remove(site))
    }

    #[must_use]
    pub fn is_down(&self, site: &str) -> bool {
        self.down.iter().any(|at| names::same(&self.sites[*at], site))
    }

    /// Removes a site that has no node, device, link or fault.
    fn remove_if_unused(&mut self, site: usize) {
        let is_occupied = self.nodes.values().chain(self.devices.values()).any(|at| *at == site);
        let is_linked = (self.qualities.keys().chain(self.designed.keys()).chain(self.cuts.iter()))
            .any(|(a, b)| *a == site || *b == site);
        if is_occupied || is_linked || self.down.contains(&site) {
            return;
        }

        self.sites.remove(site);
        let shift = |at: usize| if at > site { at - 1 } else { at };
        for at in self.nodes.values_mut().chain(self.devices.values_mut()) {
            *at = shift(*at);
        }
        for links in [&mut self.qualities, &mut self.designed] {
            *links =
                links.iter().map(|((a, b), quality)| ((shift(*a), shift(*b)), *quality)).collect();
        }
        self.cuts = self.cuts.iter().map(|(a, b)| (shift(*a), shift(*b))).collect();
        self.down = self.down.iter().map(|at| shift(*at)).collect();
    }

    fn index_of(&self, site: &str) -> Option<usize> {
        self.sites.iter().position(|known| names::same(known, site))
    }

    fn add(&mut self, site: &str) -> usize {
        self.index_of(site).unwrap_or_else(|| {
            self.sites.push(site.to_owned());
            self.sites.len() - 1
        })
    }
}

fn ordered(a: usize, b: usize) -> (usize, usize) {
    (a.min(b), a.max(b))
}
