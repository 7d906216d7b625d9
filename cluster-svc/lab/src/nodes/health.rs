//! Asks the running nodes whether they respond and have quorum.

use std::time::Duration;

use futures_util::future::join_all;

use crate::state::LabState;
use crate::state::node::{Health, LogVersion};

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

    let version_of = |cluster: &serde_json::Value| {
        let lineage = cluster["LineageNumber"].as_u64()?;
        Some(LogVersion { lineage, applied: cluster["Applied"].as_u64()? })
    };

    // A node with quorum comes before one with a newer state.
    let states = results.iter().filter_map(|(_, health, cluster, api)| {
        let cluster = cluster.as_ref()?;
        let cluster_name = cluster["Name"].as_str()?.to_owned();
        Some((health.is_quorate, version_of(cluster)?, api.clone(), cluster_name))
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

        for (name, health, cluster, _) in results {
            if let Some(member) =
                state.members.get_mut(&name).filter(|member| member.api().is_some())
            {
                has_changed |= member.health != health;
                member.health = health;
                member.version = cluster.as_ref().and_then(version_of).unwrap_or(member.version);
            }
        }
    }

    if has_changed {
        lab.notify_watchers();
    }
    let (is_quorate, LogVersion { applied, .. }, api, _) = newest?;
    is_quorate.then_some(NewestNode { api, applied })
}

/// The APIs of the nodes that answer and have quorum.
pub(crate) fn quorate_apis(lab: &LabState) -> Vec<String> {
    let state = lab.state();
    let quorate = state.members.values().filter(|member| member.health.is_quorate);
    quorate.filter_map(|member| member.api().map(str::to_owned)).collect()
}
