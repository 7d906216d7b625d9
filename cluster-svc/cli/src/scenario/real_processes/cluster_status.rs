//! A snapshot of the nodes as seen by the partition with quorum, and whether the cluster has
//! settled.

use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use futures_util::future::join_all;
use wolfden_api::Time;
use wolfden_client::rest::Client;
use wolfden_sim::scenario::Mismatch;
use wolfden_view::wait::{Goal, QuietPeriod, Wait};
use wolfden_view::{ClusterView, GroupView, NodeView, QuorumView, ResourceView};

use super::ScenarioCluster;

/// The status of all nodes at one moment.
pub(super) struct LabStatus {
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
        Ok(LabStatus { responses })
    }

    /// Fetches the cluster's objects from a node that has quorum.
    pub(super) async fn fetch_objects(&self) -> Result<ClusterObjects> {
        let status = self.fetch_status().await?;
        let node = status.quorate_node().ok_or(Mismatch::NoQuorum)?;
        ClusterObjects::fetch(node).await.context("the node that has quorum is not responding")
    }

    /// Checks that the cluster has settled. `Err` says what is still in progress.
    pub(super) async fn check_settled(&self) -> Result<()> {
        let last_activity =
            self.listener.with_transcript(|transcript| transcript.last_activity_at());
        let quiet = self.clock.now().since(last_activity);
        let since = Time(self.lab_now().0.saturating_sub(quiet.0));
        self.check_finished(&Wait::for_nodes(Vec::new(), Goal::Any, since, QuietPeriod::Full)).await
    }

    /// Checks that nothing is pending for `wait`. `Err` says what is.
    pub(super) async fn check_finished(&self, wait: &Wait) -> Result<()> {
        let waiting_for = self.running_lab()?.progress(wait).await.waiting_for;
        ensure!(waiting_for.is_empty(), waiting_for.join("; "));
        Ok(())
    }

    /// Logs what the last fault leaves undone, and fails if the last command or fault has.
    pub(super) async fn report_verdict(&mut self) -> Result<()> {
        let mut failure = self.command_failure.take();
        if let Some(wait) = &self.fault_wait {
            let progress = self.running_lab()?.progress(wait).await;
            progress.not_awaited.iter().for_each(|sentence| self.record_response(sentence));
            failure = progress.failure.map(|failure| failure.message);
        }
        failure.map_or(Ok(()), |failure| Err(anyhow!(failure)))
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
        quorate
            .max_by_key(|response| (response.cluster.lineage_number, response.cluster.applied))
            .map(|response| &response.client)
    }

    /// The client of a node with quorum, or else of any node that responded.
    pub(super) fn preferred_node(&self) -> Option<&Client> {
        self.quorate_node().or_else(|| self.responses.first().map(|response| &response.client))
    }
}

/// Time limit for a requested change to take effect.
pub(super) const CHANGE_TIMEOUT: Duration = Duration::from_secs(30);
