//! The sites of a lab: where its nodes and its witness are, the distance between them, and the
//! faults of a whole site.
//!
//! Each node delays and drops the messages that it receives, and delays its accesses to the witness.
//! Other disks and shares have no site. The nodes' sites are read from the cluster configuration.
//! The witness's site and the links are kept in the lab's folder.

use std::sync::Arc;

use futures_util::future::join_all;
use wolfden_api::codes::win32;
use wolfden_api::rpc::Kind;
use wolfden_api::{Refusal, names};
use wolfden_config::SiteLink;
use wolfden_engine::state::parse_fault_domain;
use wolfden_engine::state::properties::common::node::FAULT_DOMAIN_ID;
use wolfden_history::{Command, Fact};
use wolfden_view::lab::SiteAction;
use wolfden_view::request::ObjectPatch;

use crate::error::LabError;
use crate::folder::stated_sites::StatedSites;
use crate::nodes::{configuration, paths};
use crate::options::MAX_NODES;
use crate::processes::actions;
use crate::state::LabState;
use crate::state::node::{LabNode, ServiceProcess};

/// A site for each node, and as many without nodes.
const MAX_SITES: usize = 2 * MAX_NODES as usize;

/// Reads the nodes' current sites from the cluster, and then applies `action`. Only `Place` can
/// create a site; the other actions require an existing one.
pub(crate) async fn change_site(
    lab: &Arc<LabState>,
    site: &str,
    action: SiteAction,
) -> Result<(), Refusal> {
    configuration::refresh_sites(lab).await;
    match action {
        SiteAction::Place { nodes, witness } => place_at_site(lab, site, &nodes, witness).await,
        SiteAction::Link { to, quality } => {
            let site = require_site(lab, site)?;
            let to = require_site(lab, &to)?;
            quality
                .check()
                .map_err(|error| Refusal::new(win32::ERROR_INVALID_PARAMETER, error.to_string()))?;
            let link = SiteLink::new([site.clone(), to.clone()], quality);
            let save = |stated: &mut StatedSites| {
                stated.changed_links.retain(|other| !other.connects(&link.sites));
                stated.changed_links.push(link);
            };
            StatedSites::edit(&lab.directory, save).map_err(LabError::into_refusal)?;
            lab.state().sites.change_quality(&site, &to, quality);
            lab.history.record(Fact::Command(Command::link(&site, &to, quality)));
            announce_sites(lab, format!("the link between sites {site} and {to} has {quality}"))
                .await
        }
        SiteAction::Cut { to, cut } => cut_site(lab, site, to.as_deref(), cut).await,
        SiteAction::Kill => {
            let site = require_site(lab, site)?;
            lab.state().sites.set_down(&site, true);
            paths::write_storage_links(lab)?;
            lab.emit_info(format!("site {site} lost power"), None);
            let running = nodes_at(lab, &site, |node| node.process != ServiceProcess::Stopped);
            actions::kill_nodes(lab, &running).await
        }
        SiteAction::Start => {
            let site = require_site(lab, site)?;
            lab.state().sites.set_down(&site, false);
            announce_sites(lab, format!("power was restored to site {site}")).await?;
            let stopped = nodes_at(lab, &site, |node| {
                node.process == ServiceProcess::Stopped && !node.is_evicted
            });
            join_all(stopped.iter().map(|name| actions::start_node(lab, name)))
                .await
                .into_iter()
                .collect()
        }
    }
}

/// Moves `nodes` to a site by setting their fault domain in the cluster, and creates the site
/// if necessary. If `witness` is true, the witness moves there too.
async fn place_at_site(
    lab: &LabState,
    site: &str,
    nodes: &[String],
    witness: bool,
) -> Result<(), Refusal> {
    let invalid = |text: String| {
        Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Site", site))
    };
    if parse_fault_domain(site) != [site] {
        return invalid(format!(
            "'{site}' is not a valid site name; do not use a GUID, slashes, or leading or \
             trailing spaces"
        ));
    }

    let site = match require_site(lab, site).ok() {
        Some(known) => known,
        None if lab.state().sites.sites().len() < MAX_SITES => site.to_owned(),
        None => {
            return invalid(format!("the lab already has {MAX_SITES} sites; use an existing site"));
        }
    };

    let all = lab.names();
    let resolve = |name: &String| {
        let text = format!("the lab has no node '{name}'; its nodes are {}", all.join(", "));
        let found = all.iter().find(|known| names::same(known, name)).cloned();
        found.ok_or_else(|| {
            Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_FOUND, text).with_fact("Node", name)
        })
    };
    let mut placed: Vec<String> = nodes.iter().map(resolve).collect::<Result<_, _>>()?;

    let present = lab.state().sites.nodes_at(&site);
    for node in &placed {
        // A node that is already there keeps its rack.
        if present.contains(node) {
            continue;
        }
        let properties = [(FAULT_DOMAIN_ID.to_owned(), site.as_str().into())].into_iter().collect();
        let patch = ObjectPatch { name: None, properties: Some(properties) };
        lab.rest.patch_object(Kind::Node, node, &patch).await.map_err(|error| {
            let text = format!("could not set the site of {node}: {error}");
            Refusal::new(win32::ERROR_INVALID_STATE, text).with_fact("Node", node)
        })?;
    }

    lab.state().sites.add_site(&site);
    configuration::refresh_sites(lab).await;
    if witness {
        StatedSites::edit(&lab.directory, |stated| stated.witness_site = Some(site.clone()))
            .map_err(LabError::into_refusal)?;
        lab.state().sites.place_device(&site, ());
        placed.push("the witness".to_owned());
    }

    let placed = if placed.is_empty() { "nothing new".to_owned() } else { placed.join(", ") };
    announce_sites(lab, format!("at site {site}: {placed}")).await
}

async fn cut_site(
    lab: &LabState,
    site: &str,
    other: Option<&str>,
    cut: bool,
) -> Result<(), Refusal> {
    let site = require_site(lab, site)?;
    let other = other.map(|other| require_site(lab, other)).transpose()?;
    if other.as_ref() == Some(&site) {
        let text =
            format!("site {site} has no link to itself; specify one site or two different sites");
        return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Site", &site));
    }

    let all = lab.names();
    {
        let mut state = lab.state();
        let pairs = state.sites.set_cut(&site, other.as_deref(), cut, &all);
        for (near, far) in pairs {
            state.faults.set_link(near.clone(), far.clone(), cut);
            state.faults.set_link(far, near, cut);
        }
    }

    let beyond = other.map_or("everything else".to_owned(), |other| format!("site {other}"));
    let outcome = if cut { "was cut" } else { "was restored" };
    announce_sites(lab, format!("the link between site {site} and {beyond} {outcome}")).await
}

/// Restores power to all sites, which makes the witness available. The caller starts their
/// nodes.
pub(crate) fn restore_site_power(lab: &LabState) {
    let mut state = lab.state();
    for site in state.sites.sites().to_vec() {
        state.sites.set_down(&site, false);
    }
}

/// Makes a change of the sites known to clients and to the nodes.
pub(crate) async fn announce_sites(lab: &LabState, text: String) -> Result<(), Refusal> {
    lab.state().outdate_links();
    lab.emit_info(text, None);
    paths::write_storage_links(lab)?;
    paths::push_links(lab).await;
    Ok(())
}

/// The nodes at a site that satisfy `filter`.
fn nodes_at(lab: &LabState, site: &str, filter: impl Fn(&LabNode) -> bool) -> Vec<String> {
    let state = lab.state();
    let mut nodes = state.sites.nodes_at(site);
    nodes.retain(|name| state.members.get(name).is_some_and(&filter));
    nodes
}

/// Looks up a site, ignoring case, and returns the lab's spelling of its name.
fn require_site(lab: &LabState, name: &str) -> Result<String, Refusal> {
    let sites = lab.state().sites.sites().to_vec();
    sites.iter().find(|site| names::same(site, name)).cloned().ok_or_else(|| {
        let advice = match sites.is_empty() {
            true => "create one with `cluster lab site NAME NODE...`".to_owned(),
            false => format!("its sites are {}", sites.join(", ")),
        };
        Refusal::new(win32::ERROR_NOT_FOUND, format!("the lab has no site '{name}'; {advice}"))
            .with_fact("Site", name)
    })
}
