//! What a lab or the simulator has done to the connections and the sites, and how that is said.

mod undo;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use wolfden_api::Guid;
use wolfden_view::active_faults::ActiveFaults;
use wolfden_view::lab::{LabView, SiteLinkView, SiteView};

use super::output::{NamedKind, Text};
use super::text::{format_duration, list, names_or_count, node, nodes, plural, text};

/// All that a lab or the simulator has cut or slowed down.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub struct Cuts {
    pub faults: ActiveFaults,
    /// For the name of each network in `faults`, an identifier that survives a rename.
    pub network_ids: BTreeMap<String, Guid>,
    /// Sites without power.
    pub sites: BTreeSet<String>,
    /// The pairs of sites whose link is cut, each in order. The links between their nodes are in
    /// `faults`.
    pub site_links: BTreeSet<[String; 2]>,
    /// The nodes of every site, if `site_links` has any.
    pub site_nodes: BTreeMap<String, BTreeSet<String>>,
    /// The links between sites that are slower or lose more than they were designed to.
    pub slow_links: Vec<SiteLinkView>,
    /// Resources whose device is at a site without power or behind a cut site link, each with the
    /// nodes that cannot reach it.
    pub device_paths: BTreeMap<String, BTreeSet<String>>,
    /// As in [`LabView::limitations`].
    pub limitations: BTreeSet<String>,
}

impl Cuts {
    /// These faults alone. `network_ids` has the identifier of at least each network that they name.
    #[must_use]
    pub fn new(faults: ActiveFaults, mut network_ids: BTreeMap<String, Guid>) -> Cuts {
        network_ids.retain(|name, _| {
            faults.cables.iter().any(|(_, network)| network == name)
                || faults.network_links.iter().any(|(_, _, network)| network == name)
        });
        Cuts { faults, network_ids, ..Cuts::default() }
    }

    /// Adds the faults of these sites and of the links between them.
    #[must_use]
    pub fn with_sites(mut self, sites: &[SiteView], links: &[SiteLinkView]) -> Cuts {
        for SiteView { name, down, cut_from, .. } in sites {
            self.sites.extend(down.then(|| name.clone()));
            let pair = |other: &String| [name.min(other).clone(), name.max(other).clone()];
            self.site_links.extend(cut_from.iter().map(pair));
        }
        if !self.site_links.is_empty() {
            let nodes = |site: &SiteView| (site.name.clone(), site.nodes.iter().cloned().collect());
            self.site_nodes = sites.iter().map(nodes).collect();
        }
        self.slow_links = links.iter().filter(|link| link.designed.is_some()).cloned().collect();
        self
    }
}

impl From<&LabView> for Cuts {
    fn from(lab: &LabView) -> Cuts {
        // A lab identifies its networks by their numbers.
        let network_ids = lab.network_names.iter().cloned().zip((1..).map(Guid)).collect();
        let limitations = lab.limitations.iter().cloned().collect();
        Cuts { limitations, ..Cuts::new(lab.faults.clone(), network_ids) }
            .with_sites(&lab.sites, &lab.site_links)
    }
}

/// Selects the wording with which cuts are described.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum CutStatus {
    InForce,
    Made,
    Restored,
}

impl Cuts {
    /// Whether nothing is cut. A limitation is only a note on a cut, and a slow link still works.
    pub(super) fn is_empty(&self) -> bool {
        self.faults == ActiveFaults::default()
            && self.sites.is_empty()
            && self.site_links.is_empty()
    }

    /// The links that are cut on some networks only, one direction each.
    pub(super) fn partial_links(&self) -> BTreeSet<(String, String)> {
        let links =
            self.faults.network_links.iter().map(|(from, to, _)| (from.clone(), to.clone()));
        links.filter(|link| !self.faults.links.contains(link)).collect()
    }

    /// The nodes that have a pulled cable.
    pub(super) fn unplugged_nodes(&self) -> BTreeSet<&String> {
        self.faults.cables.iter().map(|(node, _)| node).collect()
    }

    /// What is cut here and not in `other`. A network may have been renamed in between. Slow links
    /// and the paths to devices are left out, because they are not cuts of their own.
    pub(super) fn without(&self, other: &Cuts) -> Cuts {
        let own_name = |network: &String| {
            let id = other.network_ids.get(network)?;
            self.network_ids.iter().find(|(_, own)| *own == id).map(|(name, _)| name.clone())
        };
        let same = |name: &String| Some(name.clone());
        let known = other.faults.translate(same, own_name, same);

        let mut faults = self.faults.clone();
        faults.links = &faults.links - &known.links;
        faults.network_links = &faults.network_links - &known.network_links;
        // A link that is cut as a whole is cut on each network.
        faults
            .network_links
            .retain(|(from, to, _)| !known.links.contains(&(from.clone(), to.clone())));
        faults.cables = &faults.cables - &known.cables;
        faults.storage = &faults.storage - &known.storage;
        faults.devices = &faults.devices - &known.devices;
        Cuts {
            sites: &self.sites - &other.sites,
            site_links: &self.site_links - &other.site_links,
            site_nodes: self.site_nodes.clone(),
            limitations: &self.limitations - &other.limitations,
            ..Cuts::new(faults, self.network_ids.clone())
        }
    }

    pub(super) fn extend(&mut self, other: Cuts) {
        self.faults.extend(other.faults);
        self.network_ids.extend(other.network_ids);
        self.sites.extend(other.sites);
        self.site_links.extend(other.site_links);
        self.site_nodes.extend(other.site_nodes);
        self.limitations.extend(other.limitations);
    }

    /// The nodes that it touches.
    pub(super) fn nodes(&self) -> BTreeSet<&String> {
        let ActiveFaults { links, network_links, storage, .. } = &self.faults;
        let ends = links.iter().flat_map(|(from, to)| [from, to]);
        let network_ends = network_links.iter().flat_map(|(from, to, _)| [from, to]);
        ends.chain(network_ends).chain(self.unplugged_nodes()).chain(storage).collect()
    }

    /// A clause such as `n1 is cut off from n2 and n3`.
    pub(super) fn describe(&self, tense: CutStatus) -> Text {
        let be = |count| {
            if tense == CutStatus::InForce {
                plural(count, "is", "are")
            } else {
                plural(count, "was", "were")
            }
        };
        let word = |cut, restored| if tense == CutStatus::Restored { restored } else { cut };

        let mut clauses = Vec::new();
        let partial_links = self.partial_links();
        let networks: BTreeSet<&String> =
            self.faults.network_links.iter().map(|(_, _, network)| network).collect();
        let place = match networks.first() {
            Some(only) if networks.len() == 1 => format!(" on {only}"),
            _ => " on some networks".to_owned(),
        };
        for (links, suffix) in [(&self.faults.links, ""), (&partial_links, place.as_str())] {
            let pairs: BTreeSet<(&String, &String)> =
                links.iter().map(|(a, b)| (a.min(b), a.max(b))).collect();
            let (senders, receivers): (BTreeSet<&String>, BTreeSet<&String>) =
                links.iter().map(|(from, to)| (from, to)).unzip();

            let count = pairs.len();
            let cut = word("cut", "restored");
            let is_both_ways = links.len() == 2 * count;
            let partition = if is_both_ways { sides(&pairs) } else { None };
            clauses.push(match (links.first(), partition) {
                (None, _) => continue,
                // Every link from one set of nodes to another, in one direction only.
                (Some(_), _) if links.len() == senders.len() * receivers.len() => {
                    let noun = plural(count, "link", "links");
                    let from = nodes(&senders);
                    let to = nodes(&receivers);
                    text!("the {} from {} to {} {} {}{}", noun, from, to, be(count), cut, suffix)
                }
                (Some((a, b)), _) if count == 1 => {
                    text!(
                        "the link between {} and {} {} {}{}",
                        node(a),
                        node(b),
                        be(1),
                        cut,
                        suffix
                    )
                }
                (Some(_), Some((few, many))) => {
                    let verb = word("cut off from", "reconnected to");
                    text!("{} {} {} {}{}", nodes(&few), be(few.len()), verb, nodes(&many), suffix)
                }
                (Some(_), None) => {
                    text!("{} links {} {}{}", count.to_string(), be(count), cut, suffix)
                }
            });
        }

        // Where the nodes of two sites are cut off from each other, that has been said.
        let is_unsaid = |[a, b]: &&[String; 2]| {
            !self.faults.links.iter().any(|(from, to)| self.is_at(from, a) && self.is_at(to, b))
        };
        for (site, others) in by_site(self.site_links.iter().filter(is_unsaid).collect()) {
            let verb = word("cut off from", "reconnected to");
            let noun = plural(others.len(), "site", "sites");
            let others = list(others.into_iter().map(|other| other.as_str().into()).collect());
            clauses.push(text!("site {} {} {} {} {}", site.as_str(), be(1), verb, noun, others));
        }
        clauses.extend(self.slow_links.iter().map(describe_slow_link));

        let count = self.faults.cables.len();
        if count > 0 {
            let owners = nodes(self.unplugged_nodes());
            let cables = match self.faults.cables.first() {
                Some((_, network)) if count == 1 => {
                    text!("{}'s cable to {}", owners, network.as_str())
                }
                _ => text!("{} of {}", plural(count, "a cable", "cables"), owners),
            };
            clauses.push(text!("{} {} {}", cables, be(count), word("pulled", "plugged in")));
        }

        let count = self.faults.storage.len();
        if count > 0 {
            let verb = word("cut off from", "reconnected to");
            clauses.push(text!(
                "{} {} {} the storage",
                nodes(&self.faults.storage),
                be(count),
                verb
            ));
        }

        for device in &self.faults.devices {
            clauses.push(text!(
                "{} {} {} all nodes",
                names_or_count(NamedKind::Resource, "devices", [device]),
                be(1),
                word("cut off from", "reconnected to")
            ));
        }

        let power = match tense {
            CutStatus::InForce => "has no power",
            CutStatus::Made => "lost power",
            CutStatus::Restored => "regained power",
        };
        clauses.extend(self.sites.iter().map(|site| text!("site {} {}", site.as_str(), power)));

        list(clauses)
    }

    fn is_at(&self, node: &String, site: &String) -> bool {
        self.site_nodes.get(site).is_some_and(|nodes| nodes.contains(node))
    }
}

/// Groups pairs of sites around the sites that most of them share.
fn by_site(mut pairs: Vec<&[String; 2]>) -> Vec<(&String, Vec<&String>)> {
    let mut groups = Vec::new();
    loop {
        let count = |site: &&String| pairs.iter().filter(|pair| pair.contains(site)).count();
        let sites = pairs.iter().copied().flatten().rev();
        let Some(site) = sites.max_by_key(count) else { return groups };
        let shared = pairs.extract_if(.., |pair| pair.contains(site));
        groups.push((site, shared.flatten().filter(|other| *other != site).collect()));
    }
}

fn describe_slow_link(SiteLinkView { from, to, quality, .. }: &SiteLinkView) -> Text {
    let mut problems = Vec::new();
    if quality.jitter_ms > 0 {
        let longest = format_duration(quality.latency_ms + quality.jitter_ms);
        problems.push(text!("has a delay of up to {}", longest));
    } else if quality.latency_ms > 0 {
        problems.push(text!("has a delay of {}", format_duration(quality.latency_ms)));
    }
    if quality.loss_ppm > 0 {
        problems.push(text!("loses {} of its packets", quality.loss_text()));
    }

    if from == to {
        return text!("the network at site {} {}", from.as_str(), list(problems));
    }
    text!("the link between sites {} and {} {}", from.as_str(), to.as_str(), list(problems))
}

/// If the cut `pairs` are exactly the links between two sides of a partition, returns those sides,
/// the smaller one first.
fn sides<'a>(
    pairs: &BTreeSet<(&'a String, &'a String)>,
) -> Option<(BTreeSet<&'a String>, BTreeSet<&'a String>)> {
    let mut cut_from: BTreeMap<&String, BTreeSet<&String>> = BTreeMap::new();
    for (a, b) in pairs.iter().flat_map(|(a, b)| [(*a, *b), (*b, *a)]) {
        cut_from.entry(a).or_default().insert(b);
    }

    let right = cut_from.values().next()?.clone();
    let left = cut_from.get(right.first()?)?.clone();
    let is_exact = cut_from
        .iter()
        .all(|(node, ends)| if left.contains(node) { *ends == right } else { *ends == left });
    is_exact.then_some(if left.len() <= right.len() { (left, right) } else { (right, left) })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A lab notes its limitations until a cut between sites is restored, even if each of its links
    /// has been restored already.
    #[test]
    fn limitation_alone_is_no_cut() {
        let limitations = ["A cut separates only the Cluster services.".to_owned()].into();
        let before = Cuts { limitations, ..Cuts::default() };
        assert!(before.without(&Cuts::default()).is_empty());
    }
}
