//! Reads the sites and the names of the networks from the cluster's configuration.

use std::time::Duration;

use futures_util::future::join_all;
use wolfden_node::lab_endpoints::{ConfiguredSites, SITES_PATH};

use crate::nodes::paths;
use crate::state::LabState;

/// How long the lab waits for a new node to report its addresses.
const REPORT_TIMEOUT: Duration = Duration::from_secs(20);

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Reads the configured sites from every running node. The node that acknowledged a change has
/// applied it, so this finds the change without needing quorum.
pub(crate) async fn refresh_sites(lab: &LabState) {
    let apis = lab.ranked_apis();
    join_all(apis.iter().map(|api| read_sites_from(lab, api))).await;
}

/// Reads the configured sites and network names from one node. If the node does not respond or
/// is behind, the known ones remain.
pub(crate) async fn read_sites_from(lab: &LabState, api: &str) {
    let Some(json) = lab.get_json(api, SITES_PATH).await else { return };
    let Ok(configured) = serde_json::from_value::<ConfiguredSites>(json) else { return };
    let nodes: Vec<(String, &str)> = configured
        .nodes
        .iter()
        .map(|(node, site)| (lab.resolve_name(node), site.as_str()))
        .collect();
    let has_moved = {
        let mut state = lab.state();
        if state.sites.version() < Some(configured.version) {
            state.networks = configured.networks;
        }
        state.sites.follow(configured.version, nodes)
    };
    if !has_moved {
        return;
    }

    if let Err(refusal) = paths::write_storage_links(lab) {
        lab.emit_warning(refusal.message, None);
    }
    lab.record_cuts();
    lab.notify_watchers();

    let has_site_links = lab.state().sites.links().next().is_some();
    if has_site_links {
        lab.state().outdate_links();
        paths::push_links(lab).await;
    }
}

/// Waits until the cluster has the addresses of a new node, so that it numbers the subnets as
/// the lab does.
pub(crate) async fn wait_for_interfaces(lab: &LabState, name: &str) {
    let running = lab
        .state()
        .members
        .get(name)
        .and_then(|node| Some((node.api()?.to_owned(), lab.interfaces_of(node))));
    let Some((api, interfaces)) = running else { return };
    if !lab.layout().has_subnets() {
        return;
    }

    // A network may have been renamed since the last poll.
    refresh_sites(lab).await;
    let is_reported = |listed: serde_json::Value| {
        interfaces.iter().all(|&(network, address)| {
            let mut listed = listed.as_array().into_iter().flatten();
            listed.any(|interface| {
                interface["Address"] == address.to_string()
                    && interface["Network"] == lab.network_name(network)
            })
        })
    };
    let reported = async {
        while !lab.get_json(&api, "/api/v1/network-interfaces").await.is_some_and(is_reported) {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };

    if tokio::time::timeout(REPORT_TIMEOUT, reported).await.is_err() {
        lab.emit_warning(
            format!("{name} has not reported its addresses yet; see its log"),
            Some(name),
        );
    }
}
