//! What is cut, in a form in which the world and a history can be compared.

use std::collections::BTreeSet;

use wolfden_api::Guid;
use wolfden_history::Cuts;
use wolfden_sim::World;
use wolfden_view::active_faults::ActiveFaults;

/// Networks and devices are not named, because they can be renamed while they are cut.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct CutSet {
    pub(super) parts: BTreeSet<Cut>,
    pub(super) device_count: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cut {
    Link { from: String, to: String },
    LinkOnNetwork { from: String, to: String, network: Guid },
    Cable { node: String, network: Guid },
    Storage { node: String },
    Power { site: String },
    Sites([String; 2]),
}

impl CutSet {
    pub(super) fn of_world(world: &World) -> CutSet {
        let sites = world.sites();
        let without_power = sites.sites().iter().filter(|site| sites.is_down(site));
        let faults = world.faults().translate(
            |node| Some(world.machines().get(node)?.name.clone()),
            |network| Some(*network),
            |device| Some(device.to_string()),
        );
        let site_links = sites.sites().iter().flat_map(|site| {
            let others = sites.cut_from(site).into_iter().filter(move |other| other > site);
            others.map(move |other| [site.clone(), other])
        });
        CutSet::new(faults, without_power.cloned().collect(), site_links.collect())
    }

    pub(super) fn of_history(cuts: &Cuts) -> CutSet {
        let same = |name: &String| Some(name.clone());
        let network_id = |name: &String| cuts.network_ids.get(name).copied();
        let faults = cuts.faults.translate(same, network_id, same);
        CutSet::new(faults, cuts.sites.clone(), cuts.site_links.clone())
    }

    fn new(
        faults: ActiveFaults<String, Guid>,
        sites: BTreeSet<String>,
        site_links: BTreeSet<[String; 2]>,
    ) -> CutSet {
        let mut parts = BTreeSet::new();
        for (from, to) in faults.links {
            if from != to {
                parts.insert(Cut::Link { from, to });
            }
        }
        for (from, to, network) in faults.network_links {
            if from != to {
                parts.insert(Cut::LinkOnNetwork { from, to, network });
            }
        }
        parts.extend(faults.cables.into_iter().map(|(node, network)| Cut::Cable { node, network }));
        parts.extend(faults.storage.into_iter().map(|node| Cut::Storage { node }));
        parts.extend(sites.into_iter().map(|site| Cut::Power { site }));
        parts.extend(site_links.into_iter().map(Cut::Sites));
        CutSet { parts, device_count: faults.devices.len() }
    }

    pub(super) fn is_empty(&self) -> bool {
        *self == CutSet::default()
    }
}
