//! Divides all that is cut into single faults, each with the commands that undo it and nothing else.

use std::collections::BTreeSet;

use wolfden_view::active_faults::ActiveFaults;
use wolfden_view::lab::SiteLinkView;

use super::{CutStatus, Cuts, by_site};
use crate::faults::{FaultCategory, FaultInForce, words};
use crate::text::{nodes, plural};

/// One direction of a link between two nodes.
type Link = (String, String);

impl Cuts {
    /// The faults that make up these cuts. `witness` is the name of the quorum resource, if that is
    /// known.
    #[must_use]
    pub fn faults_in_force(&self, witness: Option<&str>) -> Vec<FaultInForce> {
        self.parts(witness).into_iter().map(|(_, fault)| fault).collect()
    }

    /// The same, each with its own part of the cuts.
    pub(crate) fn parts(&self, witness: Option<&str>) -> Vec<(Cuts, FaultInForce)> {
        let mut rest = self.clone();
        let mut parts = rest.take_site_links();
        parts.extend(rest.take_links(parts.is_empty()));
        parts.extend(rest.network_parts());
        parts.extend(self.storage_parts(witness));

        for site in &self.sites {
            let part = Cuts { sites: [site.clone()].into(), ..Cuts::default() };
            let undo = vec![words("lab start site", [site])];
            parts.push(part.into_part(FaultCategory::Power, format!("Start site {site}"), undo));
        }
        parts.extend(self.slow_links.iter().filter_map(slow_link_part));
        parts
    }

    fn into_part(
        self,
        kind: FaultCategory,
        label: String,
        undo: Vec<Vec<String>>,
    ) -> (Cuts, FaultInForce) {
        let fault = FaultInForce::new(kind, self.describe(CutStatus::InForce), label, undo);
        (self, fault)
    }

    fn of(&self, faults: ActiveFaults) -> Cuts {
        Cuts::new(faults, self.network_ids.clone())
    }

    /// Removes the cuts between sites, with the links between their nodes.
    fn take_site_links(&mut self) -> Vec<(Cuts, FaultInForce)> {
        let site_links = std::mem::take(&mut self.site_links);
        let mut parts = Vec::new();
        for (site, others) in by_site(site_links.iter().collect()) {
            // Only `restore site SITE` reaches the nodes that have no site.
            let is_placed = |node: &&String| self.site_nodes.values().any(|at| at.contains(*node));
            let is_total = others.len() + 1 == self.site_nodes.len()
                && (others.len() > 1 || !self.nodes().iter().all(is_placed));
            let is_beyond = |node: &String| match is_total {
                true => !self.is_at(node, site),
                false => others.iter().any(|other| self.is_at(node, other)),
            };
            let crosses = |a: &String, b: &String| {
                (self.is_at(a, site) && is_beyond(b)) || (self.is_at(b, site) && is_beyond(a))
            };

            let mut faults = self.faults.clone();
            let links = faults.links.extract_if(.., |(a, b)| crosses(a, b)).collect();
            let network_links =
                faults.network_links.extract_if(.., |(a, b, _)| crosses(a, b)).collect();
            self.faults = faults;

            let part = Cuts {
                site_links: others
                    .iter()
                    .map(|other| [site.min(other).clone(), site.max(other).clone()])
                    .collect(),
                site_nodes: self.site_nodes.clone(),
                ..self.of(ActiveFaults { links, network_links, ..ActiveFaults::default() })
            };
            let undo = match is_total {
                true => vec![words("lab restore site", [site])],
                false => {
                    others.iter().map(|other| words("lab restore site", [site, other])).collect()
                }
            };
            parts.push(part.into_part(FaultCategory::Cut, links_label(others.len()), undo));
        }
        parts
    }

    /// Removes the links that are cut on all networks. Links that share a node are one fault.
    /// `are_sites_linked` means that no link between sites is cut.
    fn take_links(&mut self, are_sites_linked: bool) -> Vec<(Cuts, FaultInForce)> {
        let mut links = std::mem::take(&mut self.faults.links);
        // Restoring a whole link restores it on each network.
        self.faults.network_links.retain(|(a, b, _)| !links.contains(&(a.clone(), b.clone())));
        let is_rest_intact = are_sites_linked && !self.faults.has_network_fault();

        let mut groups = Vec::new();
        while let Some(first) = links.pop_first() {
            groups.push(take_connected(first, &mut links));
        }

        let is_only_group = groups.len() == 1;
        let part = |links: BTreeSet<Link>| {
            let restore = |(from, to): &Link| match links.contains(&(to.clone(), from.clone())) {
                true => (from < to).then(|| words("lab restore", [from, to])),
                false => Some(words("lab restore", [from, "to", to])),
            };
            let mut undo: Vec<Vec<String>> = links.iter().filter_map(restore).collect();
            let label = links_label(undo.len());
            // One command ends a partition at one instant.
            if undo.len() > 1 && is_only_group && is_rest_intact {
                undo = vec![words("lab restore", ["all"])];
            }
            self.of(ActiveFaults { links, ..ActiveFaults::default() }).into_part(
                FaultCategory::Cut,
                label,
                undo,
            )
        };
        groups.into_iter().map(part).collect()
    }

    /// One fault for the cut links of each network, and one for the cables of each node.
    fn network_parts(&self) -> Vec<(Cuts, FaultInForce)> {
        let ActiveFaults { network_links, cables, .. } = &self.faults;
        let mut parts = Vec::new();
        for network in network_links.iter().map(|(_, _, on)| on).collect::<BTreeSet<_>>() {
            let own = || network_links.iter().filter(|(_, _, on)| on == network);
            let pairs: BTreeSet<_> = own().map(|(a, b, _)| (a.min(b), a.max(b))).collect();
            let label = format!("{} on {network}", links_label(pairs.len()));
            let restore = |(a, b)| words("lab restore network", [network, a, b]);
            let faults =
                ActiveFaults { network_links: own().cloned().collect(), ..ActiveFaults::default() };
            parts.push(self.of(faults).into_part(
                FaultCategory::Cut,
                label,
                pairs.into_iter().map(restore).collect(),
            ));
        }

        for node in self.unplugged_nodes() {
            let cables: BTreeSet<_> = cables.iter().filter(|(of, _)| of == node).cloned().collect();
            let label =
                format!("Plug in the {} of {node}", plural(cables.len(), "cable", "cables"));
            let part = self.of(ActiveFaults { cables, ..ActiveFaults::default() });
            parts.push(part.into_part(FaultCategory::Cut, label, vec![words("lab plug", [node])]));
        }
        parts
    }

    /// One fault for the nodes without storage, and one for each device that no node reaches.
    fn storage_parts(&self, witness: Option<&str>) -> Vec<(Cuts, FaultInForce)> {
        let ActiveFaults { storage, devices, .. } = &self.faults;
        let mut parts = Vec::new();
        if !storage.is_empty() {
            let part =
                self.of(ActiveFaults { storage: storage.clone(), ..ActiveFaults::default() });
            let label = format!("Restore the storage of {}", nodes(storage));
            let undo = vec![words("lab restore storage of", storage)];
            parts.push(part.into_part(FaultCategory::Cut, label, undo));
        }

        for device in devices {
            let (label, undo) = match witness == Some(device) {
                true => ("Restore witness".to_owned(), words("lab restore", ["witness"])),
                false => (format!("Restore {device}"), words("lab restore device", [device])),
            };
            let part = self
                .of(ActiveFaults { devices: [device.clone()].into(), ..ActiveFaults::default() });
            parts.push(part.into_part(FaultCategory::Cut, label, vec![undo]));
        }
        parts
    }
}

/// Removes the links that are joined to `first` through their nodes, and returns them with it.
fn take_connected(first: Link, links: &mut BTreeSet<Link>) -> BTreeSet<Link> {
    let mut unvisited = vec![first.0.clone(), first.1.clone()];
    let mut group = BTreeSet::from([first]);
    while let Some(node) = unvisited.pop() {
        for (from, to) in links.extract_if(.., |(from, to)| *from == node || *to == node) {
            unvisited.push(if from == node { to.clone() } else { from.clone() });
            group.insert((from, to));
        }
    }
    group
}

fn slow_link_part(link: &SiteLinkView) -> Option<(Cuts, FaultInForce)> {
    let SiteLinkView { from, to, quality, designed } = link;
    let designed = (*designed)?;
    let is_delayed =
        quality.latency_ms > designed.latency_ms || quality.jitter_ms > designed.jitter_ms;
    let label = match (is_delayed, quality.loss_ppm > designed.loss_ppm) {
        (true, true) => "End the delay and the loss",
        (true, false) => "End the delay",
        (false, _) => "End the packet loss",
    };

    let values = designed.to_string();
    let undo = words("lab link", [from.as_str(), to].into_iter().chain(values.split(' ')));
    let part = Cuts { slow_links: vec![link.clone()], ..Cuts::default() };
    Some(part.into_part(FaultCategory::Delay, label.to_owned(), vec![undo]))
}

fn links_label(count: usize) -> String {
    format!("Restore the {}", plural(count, "link", "links"))
}
