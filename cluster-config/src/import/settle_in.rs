//! Adds a real cluster's roles to a running cluster.
//!
//! The target keeps its identity: its name, votes, networks and core groups. Each real node is mapped to a target node
//! so that the roles can fail over. A resource whose disks and addresses are unavailable is simulated, by a type whose
//! name says so; the rest are really hosted (`here`).

use cluster_api::names::{find, fold, same};

use super::{Imported, here};
use crate::SIMULATED;
use crate::document::{Cluster, Document};
use crate::findings::Mark;

/// What stands behind the name of a type that is played.
const PLAYED: &str = " (simulated)";

impl Imported {
    /// Reduces the import to what can be applied to a running cluster with these nodes.
    pub fn settle_in(&mut self, nodes: &[String]) {
        let document = std::mem::take(&mut self.document);
        let pairs = pairs(&document, nodes);
        for (there, here) in pairs.iter().filter(|(there, here)| there != here) {
            self.findings.add(Mark::Guessed, format!("node '{there}'"), format!("'{here}' stands for it"));
        }
        let surplus = document.nodes.iter().filter(|node| !pairs.iter().any(|(there, _)| same(there, &node.name)));
        for node in surplus {
            self.findings.add(Mark::LeftOut, format!("node '{}'", node.name), "this cluster has fewer nodes");
        }
        self.findings.add(
            Mark::LeftOut,
            "the cluster",
            "its name, properties, networks and quorum stay as they are here",
        );
        let translate = |owners: &mut Option<Vec<String>>| {
            let names = owners.take().unwrap_or_default().into_iter();
            let here: Vec<String> = names
                .filter_map(|name| find(pairs.iter(), &name, |(there, _)| there).map(|(_, here)| here.clone()))
                .collect();
            *owners = Some(here).filter(|names| !names.is_empty());
        };
        let mut groups = Vec::new();
        for mut group in document.groups {
            if group.group_type.is_some_and(|kind| matches!(kind, 1 | 2)) {
                let why = "it is a part of the other cluster itself";
                self.findings.add(Mark::LeftOut, format!("group '{}'", group.name), why);
                continue;
            }
            translate(&mut group.preferred_owners);
            group.properties.retain(|name, _| !crate::NODE_IDS.contains(&name.as_str()));
            let hosted = here::hosted(&group);
            for resource in &mut group.resources {
                translate(&mut resource.possible_owners);
                if !hosted.contains(&fold(&resource.name)) {
                    resource.type_name.push_str(PLAYED);
                }
            }
            groups.push(group);
        }
        let mut resource_types = document.resource_types;
        let has = |name: &str| {
            groups.iter().flat_map(|group| &group.resources).any(|resource| same(&resource.type_name, name))
        };
        let mut only_hosted = Vec::new();
        resource_types.retain(|one| {
            let is_played = has(&format!("{}{PLAYED}", one.name));
            only_hosted.extend((!is_played && has(&one.name)).then(|| format!("resource type '{}'", one.name)));
            is_played
        });
        self.findings.rows.retain(|row| row.mark != Mark::Simulated || !only_hosted.contains(&row.what));
        for one in &mut resource_types {
            one.name.push_str(PLAYED);
            one.display_name = None;
            one.library = SIMULATED.to_owned();
        }
        for row in self.findings.rows.iter_mut().filter(|row| row.mark == Mark::Simulated) {
            let is_mixed =
                row.what.strip_prefix("resource type '").is_some_and(|name| has(name.trim_end_matches('\'')));
            let which = if is_mixed { "those of its resources that cannot run here" } else { "its resources" };
            row.why = format!("{which} are simulated; the type is called '...{PLAYED}' here");
        }
        self.document = Document {
            cluster: Cluster::default(),
            quorum: None,
            nodes: Vec::new(),
            networks: Vec::new(),
            resource_types,
            group_sets: document.group_sets,
            affinity_rules: document.affinity_rules,
            groups,
        };
    }
}

/// Which node here each node there is: the one of the same name, else the next that is free.
fn pairs(document: &Document, nodes: &[String]) -> Vec<(String, String)> {
    let is_there = |here: &&String| document.nodes.iter().any(|node| same(&node.name, here));
    let mut free = nodes.iter().filter(|here| !is_there(here));
    let mut pairs = Vec::new();
    for node in &document.nodes {
        let here = find(nodes.iter(), &node.name, |here| here).or_else(|| free.next());
        pairs.extend(here.map(|here| (node.name.clone(), here.clone())));
    }
    pairs
}
