//! A snapshot of the nodes as seen by the partition with quorum, and whether the cluster has
//! settled.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use futures_util::future::join_all;
use wolfden_client::rest::Client;
use wolfden_view::lab::LabNodeView;
use wolfden_view::{ClusterView, GroupView, NodeView, QuorumView, ResourceView};

use super::ScenarioCluster;

/// A settled cluster has also logged nothing for this many failure detection times.
const QUIET_DETECTIONS: u64 = 2;
/// The failure detection time assumed when no node reports one.
const DEFAULT_DETECTION_MS: u64 = 1_000;

/// The status of all nodes at one moment.
pub(super) struct LabStatus {
    processes: Vec<LabNodeView>,
    /// The nodes that responded.
    responses: Vec<NodeResponse>,
}

/// A node's view of the cluster, with the client that fetched it.
struct NodeResponse {
    name: String,
    client: Client,
    cluster: ClusterView,
}

/// The cluster's objects as one node reports them.
#[derive(Clone, Debug)]
pub(super) struct ClusterObjects {
    pub(super) nodes: Vec<NodeView>,
    pub(super) groups: Vec<GroupView>,
    pub(super) resources: Vec<ResourceView>,
    pub(super) quorum: QuorumView,
}

impl ClusterObjects {
    /// Fetches the cluster's objects from one node, whether it has quorum or not. `None` if it does
    /// not respond.
    pub(super) async fn fetch(node: &Client) -> Option<ClusterObjects> {
        let nodes = node.nodes().into_future();
        let groups = node.groups().into_future();
        let resources = node.resources().into_future();
        let quorum = node.quorum().into_future();
        let (nodes, groups, resources, quorum) =
            tokio::try_join!(nodes, groups, resources, quorum).ok()?;
        Some(ClusterObjects { nodes, groups, resources, quorum })
    }

    pub(super) fn node(&self, name: &str) -> Option<&NodeView> {
        self.nodes.iter().find(|node| node.name == name)
    }
}

impl ScenarioCluster {
    /// Queries every running node.
    pub(super) async fn fetch_status(&self) -> Result<LabStatus> {
        let processes = self.client.processes().await?;
        let queries = processes.iter().map(|process| async move {
            let client = self.client.node(process)?;
            let cluster = client.cluster().await.ok()?;
            Some(NodeResponse { name: process.name.clone(), client, cluster })
        });
        let responses = join_all(queries).await.into_iter().flatten().collect();
        Ok(LabStatus { processes, responses })
    }

    /// Fetches the cluster's objects from a node that has quorum.
    pub(super) async fn fetch_objects(&self) -> Result<ClusterObjects> {
        let status = self.fetch_status().await?;
        let node = status.quorate_node().context("no node has quorum, so the state is unknown")?;
        ClusterObjects::fetch(node).await.context("the node that has quorum is not responding")
    }

    /// Checks that the cluster has settled. `Err` says what is still in progress.
    pub(super) async fn check_settled(&self) -> Result<()> {
        let status = self.fetch_status().await?;
        for process in status.processes.iter().filter(|p| !status.is_quorate(&p.name)) {
            if let Some(resource) = self.running_on(&process.name)?.first() {
                bail!("{resource} is still running on {}, which has no quorum", process.name);
            }
        }

        self.running_lab()?.check_settled().await?;

        let detection = status.responses.first().map(|response| response.cluster.detection_ms);
        let now = self.clock.now();
        let last_activity =
            self.listener.with_transcript(|transcript| transcript.last_activity_at());
        let quiet = now.since(last_activity);
        if quiet.0 < detection.unwrap_or(DEFAULT_DETECTION_MS) * QUIET_DETECTIONS {
            bail!("the last activity was {} ms ago", quiet.0);
        }
        Ok(())
    }
}

impl LabStatus {
    /// Whether the node reports that it has quorum.
    pub(super) fn is_quorate(&self, node: &str) -> bool {
        self.responses.iter().any(|response| response.name == node && response.cluster.quorate)
    }

    /// The client of the most up-to-date node with quorum.
    pub(super) fn quorate_node(&self) -> Option<&Client> {
        let quorate = self.responses.iter().filter(|response| response.cluster.quorate);
        quorate.max_by_key(|response| response.cluster.applied).map(|response| &response.client)
    }

    /// The client of a node with quorum, or else of any node that responded.
    pub(super) fn preferred_node(&self) -> Option<&Client> {
        self.quorate_node().or_else(|| self.responses.first().map(|response| &response.client))
    }
}

/// Time limit for a requested change to take effect.
pub(super) const CHANGE_TIMEOUT: Duration = Duration::from_secs(30);
