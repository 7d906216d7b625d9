//! Finds out which of the lab's nodes the cluster has evicted.
//!
//! An eviction is a request to the cluster, by any interface and at any node, so the lab finds out
//! by comparing its nodes with the cluster's.

use std::sync::Arc;
use std::time::Duration;

use wolfden_api::codes::win32;
use wolfden_api::{Refusal, names};
use wolfden_node::store::identity;

use crate::folder;
use crate::folder::node_list;
use crate::folder::node_list::NodeRecord;
use crate::nodes::health::NewestNode;
use crate::nodes::{configuration, health};
use crate::state::LabState;
use crate::state::node::LabNode;

/// How long nodes that are slow, or are electing a leader, may take to say who the members are.
const MEMBERS_TIMEOUT: Duration = Duration::from_secs(20);

const MEMBERS_RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// How long the lab waits to learn of evictions before it stops, or before it starts its nodes.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(5);

/// Updates the lab's evictions and sites from the node with the newest state. Does nothing if they
/// are current at that log index, or if a membership change is in progress.
pub(crate) async fn follow(lab: Arc<LabState>, NewestNode { api, applied }: NewestNode) {
    let Ok(_guard) = lab.membership_change.try_lock() else { return };
    let is_compared = lab.state().compared_index == applied;
    if !is_compared && find_evictions(&lab, &api).await {
        lab.state().compared_index = applied;
    }

    let are_sites_current =
        lab.state().sites.version().is_some_and(|version| version.applied == applied);
    if !are_sites_current {
        configuration::read_sites_from(&lab, &api).await;
    }
}

/// Detects evictions since the last poll. If no node responds in time, a later poll detects
/// them.
pub(crate) async fn refresh_evictions(lab: &LabState) {
    let refresh = async {
        let Some(newest) = health::poll_health(lab).await else { return };
        let _guard = lab.membership_change.lock().await;
        find_evictions(lab, &newest.api).await;
    };
    let _ = tokio::time::timeout(REFRESH_TIMEOUT, refresh).await;
}

/// Compares the lab's nodes with those that the node at `api` knows. Returns false if the
/// members could not be read. The caller holds `membership_change`.
async fn find_evictions(lab: &LabState, api: &str) -> bool {
    let joined = joined_nodes(lab);
    // A local read is cheap, and nearly always shows that nothing has changed.
    let Some(listed) = members_known_at(lab, api, false).await else { return false };
    if changed_nodes(lab, &joined, &listed).is_empty() {
        return true;
    }
    read_evictions(lab).await.is_some()
}

/// Reads and returns the cluster's current members, and updates `is_evicted` of the lab's nodes
/// to match.
async fn read_evictions(lab: &LabState) -> Option<Vec<String>> {
    // List these first. A node that joins during the read would otherwise look evicted.
    let joined = joined_nodes(lab);
    let listed = cluster_members(lab).await?;

    for NodeRecord { name, is_evicted: was_evicted, .. } in changed_nodes(lab, &joined, &listed) {
        if let Some(member) = lab.state().members.get_mut(&name) {
            member.is_evicted = !was_evicted;
        }
        save_nodes(lab);
        if !was_evicted {
            lab.emit_info(
                format!(
                    "{name} is no longer a member; to add it again, run `cluster lab add \
                     {name}`"
                ),
                Some(&name),
            );
        }
        lab.notify_watchers();
    }
    Some(listed)
}

pub(crate) async fn require_current_members(lab: &LabState) -> Result<Vec<String>, Refusal> {
    let deadline = tokio::time::Instant::now() + MEMBERS_TIMEOUT;
    loop {
        health::poll_health(lab).await;
        if let Some(members) = read_evictions(lab).await {
            return Ok(members);
        }

        let may_have_quorum = |node: &LabNode| {
            node.api().is_some() && (node.health.is_quorate || !node.health.is_responsive)
        };
        let is_undecided = lab.state().members.values().any(may_have_quorum);
        if !is_undecided || tokio::time::Instant::now() >= deadline {
            let text = "the cluster has no quorum, so its members cannot change; start its \
                nodes, or run `cluster lab heal`";
            return Err(Refusal::new(win32::ERROR_CLUSTER_NO_QUORUM, text));
        }
        tokio::time::sleep(MEMBERS_RETRY_INTERVAL).await;
    }
}

/// The nodes that have been members: a node writes its identity when it has been admitted.
fn joined_nodes(lab: &LabState) -> Vec<String> {
    lab.names()
        .into_iter()
        .filter(|name| lab.directory.join(name).join(identity::FILE_NAME).exists())
        .collect()
}

/// Those of the `joined` nodes whose `is_evicted` disagrees with the cluster's list.
fn changed_nodes(lab: &LabState, joined: &[String], listed: &[String]) -> Vec<NodeRecord> {
    let mut records = lab.state().records();
    let is_listed = |name: &str| listed.iter().any(|member| names::same(member, name));
    records.retain(|record| {
        joined.contains(&record.name) && record.is_evicted == is_listed(&record.name)
    });
    records
}

/// The names of the cluster's nodes, from the first node that can confirm that they are
/// current.
async fn cluster_members(lab: &LabState) -> Option<Vec<String>> {
    for api in health::quorate_apis(lab) {
        if let Some(members) = members_known_at(lab, &api, true).await {
            return Some(members);
        }
    }
    None
}

/// The names of the cluster's nodes according to the node at `api`. With `is_consistent`, that
/// node must confirm that its state is current.
async fn members_known_at(lab: &LabState, api: &str, is_consistent: bool) -> Option<Vec<String>> {
    let nodes = lab.get_json(api, &format!("/api/v1/nodes?consistent={is_consistent}")).await?;
    Some(
        nodes
            .as_array()?
            .iter()
            .filter_map(|node| node["Name"].as_str().map(str::to_owned))
            .collect(),
    )
}

/// If this fails, the next lab in the folder finds out about evictions by itself.
pub(crate) fn save_nodes(lab: &LabState) {
    let records = lab.state().records();
    if let Err(error) = node_list::save(&lab.directory, &records) {
        tracing::warn!("{} was not written: {error}", folder::NODE_LIST_FILE);
    }
}
