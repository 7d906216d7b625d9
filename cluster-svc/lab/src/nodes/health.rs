//! Asks the running nodes whether they respond and have quorum.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;

use crate::state::LabState;
use crate::state::node::{Health, LabNode, ServiceProcess};

/// The interval while a node starts, so that the others find it soon.
pub(crate) const FAST_INTERVAL: Duration = Duration::from_millis(100);

/// The node with quorum that has applied most of the log.
pub(crate) struct NewestNode {
    pub(crate) api: String,
    /// The index of its last entry.
    pub(crate) applied: u64,
}

/// Polls every running node once and updates its health. `None` if none has quorum.
pub(crate) async fn poll_health(lab: &LabState) -> Option<NewestNode> {
    let targets: Vec<(String, String)> = {
        let state = lab.state();
        state
            .members
            .iter()
            .filter_map(|(name, member)| Some((name.clone(), member.api()?.to_owned())))
            .collect()
    };

    let former_name = lab.cluster_name();
    let polls = targets.into_iter().map(|(name, api)| async move {
        // A local read, which the node answers at once.
        let cluster = lab.get_json(&api, "/api/v1/cluster?consistent=false").await;
        let is_quorate = cluster.as_ref().is_some_and(|cluster| cluster["Quorate"] == true);
        (name, Health { is_responsive: cluster.is_some(), is_quorate }, cluster, api)
    });
    let results = join_all(polls).await;

    // The newest state is that of a node with quorum, and among those the one with the most
    // entries.
    let states = results.iter().filter_map(|(_, health, cluster, api)| {
        let cluster = cluster.as_ref()?;
        let applied = cluster["Applied"].as_u64()?;
        let cluster_name = cluster["Name"].as_str()?.to_owned();
        Some((health.is_quorate, applied, api.clone(), cluster_name))
    });
    let newest = states.max();

    let mut has_changed = false;
    {
        let mut state = lab.state();
        for member in state.members.values_mut().filter(|member| member.api().is_none()) {
            has_changed |= member.health != Health::default();
            member.health = Health::default();
        }

        // If another poll has changed the name in the meantime, its result is more recent.
        if state.cluster_name == former_name
            && let Some((.., cluster_name)) = &newest
        {
            state.cluster_name.clone_from(cluster_name);
        }

        for (name, health, ..) in results {
            if let Some(member) =
                state.members.get_mut(&name).filter(|member| member.api().is_some())
            {
                has_changed |= member.health != health;
                member.health = health;
            }
        }
    }

    if has_changed {
        lab.notify_watchers();
    }
    let (is_quorate, applied, api, _) = newest?;
    is_quorate.then_some(NewestNode { api, applied })
}

/// The APIs of the nodes that answer and have quorum.
pub(crate) fn quorate_apis(lab: &LabState) -> Vec<String> {
    let state = lab.state();
    let quorate = state.members.values().filter(|member| member.health.is_quorate);
    quorate.filter_map(|member| member.api().map(str::to_owned)).collect()
}

/// Waits until every node that runs is a member, as the cluster itself says.
pub(crate) async fn wait_until_all_up(lab: &Arc<LabState>) {
    // Subscribe like a client, so that polling does not slow down during a long election.
    let _subscription = lab.changed();
    loop {
        if let Some(api) = quorate_apis(lab).first()
            && let Some(nodes) = lab.get_json(api, "/api/v1/nodes").await
        {
            // A node that could not start is reported separately.
            let names: Vec<String> = {
                let state = lab.state();
                let is_running = |member: &LabNode| {
                    member.process != ServiceProcess::Stopped && !member.is_evicted
                };
                state
                    .members
                    .iter()
                    .filter(|(_, member)| is_running(member))
                    .map(|(name, _)| name.clone())
                    .collect()
            };

            let is_up = |name: &String| {
                let nodes = nodes.as_array().into_iter().flatten();
                nodes
                    .filter(|node| node["Name"] == *name)
                    .any(|node| node["State"] == "Up" || node["State"] == "Paused")
            };
            if names.iter().all(is_up) {
                return;
            }
        }
        tokio::time::sleep(FAST_INTERVAL).await;
    }
}

/// Waits until each of these nodes has quorum and is a member, or turns out to be evicted.
pub(crate) async fn wait_until_up(lab: &LabState, names: &[String]) {
    // Subscribe like a client, so that polling does not slow down.
    let _subscription = lab.changed();
    for name in names {
        while lab.member_names().contains(name) && !is_up(lab, name).await {
            tokio::time::sleep(FAST_INTERVAL).await;
        }
    }
}

/// Asks the node itself, because the others may still count its previous incarnation as a
/// member.
async fn is_up(lab: &LabState, name: &str) -> bool {
    let api = lab
        .state()
        .members
        .get(name)
        .filter(|node| node.health.is_quorate)
        .and_then(|node| node.api().map(str::to_owned));
    let Some(api) = api else { return false };
    let node = lab.get_json(&api, &format!("/api/v1/nodes/{name}?consistent=true")).await;
    node.is_some_and(|node| node["State"] == "Up" || node["State"] == "Paused")
}
