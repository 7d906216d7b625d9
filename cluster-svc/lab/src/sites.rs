//! The sites of a lab: where its nodes and its storage are, the distance between them, and the
//! faults of a whole site.
//!
//! A node has one path to all disks and shares, so they are all at one site. Each node delays and
//! drops the messages that it receives, and delays its accesses to storage. The nodes' sites are
//! read from the cluster configuration. The storage's site and the links last until the lab stops.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use futures_util::future::join_all;
use wolfden_api::codes::win32;
use wolfden_api::rpc::Kind;
use wolfden_api::{Refusal, names};
use wolfden_engine::Topology;
use wolfden_engine::state::parse_fault_domain;
use wolfden_engine::state::properties::common::node::FAULT_DOMAIN_ID;
use wolfden_node::lab_endpoints::{ConfiguredSites, SITES_PATH};
use wolfden_server::http::error::ApiError;
use wolfden_server::rest::parse_json_body;
use wolfden_view::lab::{SiteAction, SiteLinkView, SiteView};
use wolfden_view::request::ObjectPatch;

use super::lab_state::LabState;
use super::node_process::{LabNode, ServiceProcess};
use super::options::MAX_NODES;
use super::routes::to_response;
use super::status_poll::LinkDelivery;

/// The lab's topology. Nodes are identified by name, and `()` identifies the only device, which is
/// the lab's storage.
pub(super) type Sites = Topology<String, ()>;

/// A site for each node, and as many without nodes.
const MAX_SITES: usize = 2 * MAX_NODES as usize;

pub(super) async fn change_site(
    State(lab): State<Arc<LabState>>,
    Path(site): Path<String>,
    body: Bytes,
) -> Response {
    let action: SiteAction = match parse_json_body(&body) {
        Ok(action) => action,
        Err(error) => {
            let text = format!(
                "invalid request: {error}; send {{ Action: Place|Link|Cut|Kill|Start, ... }}"
            );
            return ApiError::from(Refusal::new(win32::ERROR_INVALID_DATA, text)).into_response();
        }
    };
    let result = lab.change_site(&site, action).await;
    to_response(&lab, result)
}

/// What clients see of the sites and of the links between them.
pub(super) fn views(sites: &Sites) -> (Vec<SiteView>, Vec<SiteLinkView>) {
    let site = |name: &String| SiteView {
        name: name.clone(),
        nodes: sites.nodes_at(name),
        witness: sites.site_of_device(&()) == Some(name.as_str()),
        down: sites.is_down(name),
    };
    let links = sites.links().map(|(from, to, quality)| SiteLinkView {
        from: from.into(),
        to: to.into(),
        quality,
    });
    (sites.sites().iter().map(site).collect(), links.collect())
}

impl LabState {
    /// Reads the configured sites from every running node. The node that acknowledged a change has
    /// applied it, so this finds the change without needing quorum.
    pub(super) async fn refresh_sites(&self) {
        let apis = self.ranked_apis();
        join_all(apis.iter().map(|api| self.read_sites_from(api))).await;
    }

    /// Reads the configured sites and network names from one node. If the node does not respond or
    /// is behind, the known ones remain.
    pub(super) async fn read_sites_from(&self, api: &str) {
        let Some(json) = self.get_json(api, SITES_PATH).await else { return };
        let Ok(configured) = serde_json::from_value::<ConfiguredSites>(json) else { return };
        let nodes: Vec<(String, &str)> = configured
            .nodes
            .iter()
            .map(|(node, site)| (self.resolve_name(node), site.as_str()))
            .collect();
        let has_moved = {
            let mut state = self.state();
            if state.sites.version() < Some(configured.version) {
                state.networks = configured.networks;
            }
            state.sites.follow(configured.version, nodes)
        };
        if !has_moved {
            return;
        }

        if let Err(refusal) = self.write_storage_links() {
            self.emit_warning(refusal.message, None);
        }
        self.record_cuts();
        self.notify_watchers();

        let has_site_links = self.state().sites.links().next().is_some();
        if has_site_links {
            for member in self.state().members.values_mut() {
                member.links = LinkDelivery::Outdated;
            }
            self.push_links().await;
        }
    }

    /// Reads the nodes' current sites from the cluster, and then applies `action`. Only `Place` can
    /// create a site; the other actions require an existing one.
    async fn change_site(
        self: &Arc<LabState>,
        site: &str,
        action: SiteAction,
    ) -> Result<(), Refusal> {
        self.refresh_sites().await;
        match action {
            SiteAction::Place { nodes, witness } => self.place_at_site(site, &nodes, witness).await,
            SiteAction::Link { to, quality } => {
                let site = self.require_site(site)?;
                let to = self.require_site(&to)?;
                quality.check().map_err(|error| {
                    Refusal::new(win32::ERROR_INVALID_PARAMETER, error.to_string())
                })?;
                self.state().sites.set_quality(&site, &to, quality);
                self.announce_sites(format!("the link between sites {site} and {to} has {quality}"))
                    .await
            }
            SiteAction::Cut { to, cut } => self.cut_site(site, to.as_deref(), cut).await,
            SiteAction::Kill => {
                let site = self.require_site(site)?;
                self.state().sites.set_down(&site, true);
                self.write_storage_links()?;
                self.emit_info(format!("site {site} lost power"), None);
                let running = self.nodes_at(&site, |node| node.process != ServiceProcess::Stopped);
                self.kill_nodes(&running).await
            }
            SiteAction::Start => {
                let site = self.require_site(site)?;
                self.state().sites.set_down(&site, false);
                self.announce_sites(format!("power was restored to site {site}")).await?;
                let stopped = self.nodes_at(&site, |node| {
                    node.process == ServiceProcess::Stopped && !node.is_evicted
                });
                join_all(stopped.iter().map(|name| self.start_node(name)))
                    .await
                    .into_iter()
                    .collect()
            }
        }
    }

    /// Moves `nodes` to a site by setting their fault domain in the cluster, and creates the site
    /// if necessary. If `witness` is true, all of the lab's storage, including the witness, moves
    /// there too.
    async fn place_at_site(
        &self,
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

        let site = match self.require_site(site).ok() {
            Some(known) => known,
            None if self.state().sites.sites().len() < MAX_SITES => site.to_owned(),
            None => {
                return invalid(format!(
                    "the lab already has {MAX_SITES} sites; use an existing site"
                ));
            }
        };

        let all = self.names();
        let resolve = |name: &String| {
            let text = format!("the lab has no node '{name}'; its nodes are {}", all.join(", "));
            let found = all.iter().find(|known| names::same(known, name)).cloned();
            found.ok_or_else(|| {
                Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_FOUND, text).with_fact("Node", name)
            })
        };
        let mut placed: Vec<String> = nodes.iter().map(resolve).collect::<Result<_, _>>()?;

        let present = self.state().sites.nodes_at(&site);
        for node in &placed {
            // A node that is already there keeps its rack.
            if present.contains(node) {
                continue;
            }
            let properties =
                [(FAULT_DOMAIN_ID.to_owned(), site.as_str().into())].into_iter().collect();
            let patch = ObjectPatch { name: None, properties: Some(properties) };
            self.rest.patch_object(Kind::Node, node, &patch).await.map_err(|error| {
                let text = format!("could not set the site of {node}: {error}");
                Refusal::new(win32::ERROR_INVALID_STATE, text).with_fact("Node", node)
            })?;
        }

        self.state().sites.add_site(&site);
        self.refresh_sites().await;
        if witness {
            self.state().sites.place_device(&site, ());
            placed.push("the witness".to_owned());
        }

        let placed = if placed.is_empty() { "nothing new".to_owned() } else { placed.join(", ") };
        self.announce_sites(format!("at site {site}: {placed}")).await
    }

    async fn cut_site(&self, site: &str, other: Option<&str>, cut: bool) -> Result<(), Refusal> {
        let site = self.require_site(site)?;
        let other = other.map(|other| self.require_site(other)).transpose()?;
        if other.as_ref() == Some(&site) {
            let text = format!(
                "site {site} has no link to itself; specify one site or two different sites"
            );
            return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Site", &site));
        }

        let all = self.names();
        {
            let mut state = self.state();
            let pairs = state.sites.set_cut(&site, other.as_deref(), cut, &all);
            for link in pairs.into_iter().flat_map(|(a, b)| [(a.clone(), b.clone()), (b, a)]) {
                if cut {
                    state.cuts.insert(link);
                } else {
                    state.restore_link(&link);
                }
            }
        }

        let beyond = other.map_or("everything else".to_owned(), |other| format!("site {other}"));
        let outcome = if cut { "was cut" } else { "was restored" };
        self.announce_sites(format!("the link between site {site} and {beyond} {outcome}")).await
    }

    /// Restores power to all sites, which makes their storage available. The caller starts their
    /// nodes.
    pub(super) fn restore_site_power(&self) {
        let mut state = self.state();
        for site in state.sites.sites().to_vec() {
            state.sites.set_down(&site, false);
        }
    }

    /// Makes a change of the sites known to clients and to the nodes.
    async fn announce_sites(&self, text: String) -> Result<(), Refusal> {
        for member in self.state().members.values_mut() {
            member.links = LinkDelivery::Outdated;
        }
        self.emit_info(text, None);
        self.write_storage_links()?;
        self.push_links().await;
        Ok(())
    }

    /// The nodes at a site that satisfy `filter`.
    fn nodes_at(&self, site: &str, filter: impl Fn(&LabNode) -> bool) -> Vec<String> {
        let state = self.state();
        let mut nodes = state.sites.nodes_at(site);
        nodes.retain(|name| state.members.get(name).is_some_and(&filter));
        nodes
    }

    /// Looks up a site, ignoring case, and returns the lab's spelling of its name.
    fn require_site(&self, name: &str) -> Result<String, Refusal> {
        let sites = self.state().sites.sites().to_vec();
        sites.iter().find(|site| names::same(site, name)).cloned().ok_or_else(|| {
            let advice = match sites.is_empty() {
                true => "create one with `cluster lab site NAME NODE...`".to_owned(),
                false => format!("its sites are {}", sites.join(", ")),
            };
            Refusal::new(win32::ERROR_NOT_FOUND, format!("the lab has no site '{name}'; {advice}"))
                .with_fact("Site", name)
        })
    }
}
