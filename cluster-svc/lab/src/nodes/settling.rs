//! Whether the cluster has settled: it has noticed every fault, and nothing is in progress.

use std::time::Duration;

use futures_util::future::join_all;
use wolfden_api::NodeId;
use wolfden_api::built_in_types::Class;
use wolfden_api::rpc::Kind;
use wolfden_client::rest::Client;
use wolfden_engine::quorum::{self, QuorumStatus, WitnessAccess};
use wolfden_engine::state::{DrainStatus, NetworkState};
use wolfden_view::lab::{LabNodeView, LabView};
use wolfden_view::states::{NodeState, NodeStatusInformation, ResourceState};
use wolfden_view::{ClusterView, GroupView, NetworkView, NodeView, ResourceView};

use super::health::FAST_INTERVAL;
use crate::state::LabState;

/// The values of `InternalState` in which a resource is settled.
const SETTLED_STATES: [&str; 3] = ["Online", "Offline", "Failed"];
/// The state of a resource that waits for its node, which may be paused or down.
const WAITING: &str = "WaitingToComeOnline";
/// The failure detection time that is assumed when no node reports one.
const DEFAULT_DETECTION_TIME: Duration = Duration::from_secs(1);
/// How long a node may take to answer. One that has lost its leader waits two seconds for a new one.
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a repaired cluster must stay as it is: longer than the interval of Windows' heartbeats.
const RECOVERY_QUIET_TIME: Duration = Duration::from_millis(1500);

/// What is still in progress in a cluster that has not settled.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Unsettled(String);

/// Waits until the cluster has noticed a fault that was just injected, and has settled with or
/// without quorum. The caller limits the time.
pub(crate) async fn wait_until_settled(lab: &LabState) {
    // The nodes count their timeouts on the lab's clock, which pauses on a busy computer.
    let lab_time = || Duration::from_millis(lab.clock_keeper.now_ms());
    let injected_at = lab_time();
    let mut settled_since = None;
    loop {
        let now = lab_time();
        let elapsed = now.saturating_sub(injected_at);
        let survey = Survey::take(lab).await;
        let detection_time = survey.detection_time();

        // How long the cluster must stay as it is. Without quorum, a side may still be arbitrating
        // for the witness.
        let quiet_time = match survey.check_settled().await {
            Ok(Some(objects)) => {
                // A cut on a network without heartbeats is never noticed.
                let has_noticed = objects.shows_lost_nodes_and_storage(&survey.lab).await
                    && (objects.shows_cut_links(&survey.lab) || elapsed >= detection_time * 3);
                has_noticed.then_some(detection_time / 2)
            }
            Ok(None) => Some(detection_time),
            Err(_) => None,
        };

        match quiet_time {
            Some(quiet_time) => {
                let is_quiet = now >= *settled_since.get_or_insert(now) + quiet_time;
                // A silent fault shows only when the heartbeats are overdue.
                if is_quiet && elapsed >= detection_time * 3 / 2 {
                    return;
                }
            }
            None => settled_since = None,
        }
        tokio::time::sleep(FAST_INTERVAL).await;
    }
}

/// Waits until the cluster shows no trace of the faults that were undone. Unlike a fault, a repair
/// needs no heartbeat timeout to show. The caller limits the time.
pub(crate) async fn wait_until_recovered(lab: &LabState) {
    let mut recovered_since = None;
    loop {
        let now = Duration::from_millis(lab.clock_keeper.now_ms());
        let survey = Survey::take(lab).await;
        let has_recovered = match survey.check_settled().await {
            Ok(Some(objects)) => objects.has_working_networks() && objects.has_final_votes().await,
            Ok(None) | Err(_) => false,
        };

        if !has_recovered {
            recovered_since = None;
        } else if now >= *recovered_since.get_or_insert(now) + RECOVERY_QUIET_TIME {
            return;
        }
        tokio::time::sleep(FAST_INTERVAL).await;
    }
}

/// Checks that nothing is in progress now. The cluster may not have noticed a recent fault yet.
pub(crate) async fn check_settled(lab: &LabState) -> Result<(), Unsettled> {
    Survey::take(lab).await.check_settled().await.map(drop)
}

/// The lab's processes and faults, and what its running nodes say, at one moment.
struct Survey {
    lab: LabView,
    responses: Vec<Response>,
}

struct Response {
    node: String,
    client: Client,
    cluster: ClusterView,
}

/// The cluster's objects, as a node with quorum reports them.
struct Objects {
    /// A client of that node.
    client: Client,
    networks: Vec<NetworkView>,
    nodes: Vec<NodeView>,
    groups: Vec<GroupView>,
    resources: Vec<ResourceView>,
}

impl Survey {
    async fn take(lab: &LabState) -> Survey {
        let view = lab.view();
        let ask = async |node: &LabNodeView| {
            let client = lab.rest.with_address(node.api_address.as_ref()?).ok()?;
            let client = client.with_timeout(QUERY_TIMEOUT);
            let cluster = client.cluster().await.ok()?;
            Some(Response { node: node.name.clone(), client, cluster })
        };
        let running = view.nodes.iter().filter(|node| node.is_running());
        let responses = join_all(running.map(ask)).await;
        Survey { responses: responses.into_iter().flatten().collect(), lab: view }
    }

    fn detection_time(&self) -> Duration {
        let reported = self.responses.iter().map(|response| response.cluster.detection_ms).max();
        reported.map_or(DEFAULT_DETECTION_TIME, Duration::from_millis)
    }

    fn is_quorate(&self, node: &str) -> bool {
        self.responses.iter().any(|response| response.node == node && response.cluster.quorate)
    }

    /// The objects of a cluster that has settled, or `None` if it has settled without quorum.
    async fn check_settled(&self) -> Result<Option<Objects>, Unsettled> {
        let quorate = self.responses.iter().filter(|response| response.cluster.quorate);
        let Some(newest) = quorate.max_by_key(|response| response.cluster.applied) else {
            return self.check_quorum_is_out_of_reach().await.map(|()| None);
        };

        let client = newest.client.clone();
        let (networks, nodes, groups, resources) = tokio::try_join!(
            client.networks().into_future(),
            client.nodes().into_future(),
            client.groups().into_future(),
            client.resources().into_future(),
        )
        .map_err(|_| Unsettled("the node that has quorum is not responding".to_owned()))?;

        let objects = Objects { client, networks, nodes, groups, resources };
        objects.nodes.iter().try_for_each(|node| self.check_node(node))?;
        objects.check_groups()?;
        objects.check_resources()?;
        Ok(Some(objects))
    }

    /// Fails if the running nodes have enough votes to form a quorum.
    async fn check_quorum_is_out_of_reach(&self) -> Result<(), Unsettled> {
        // A node that has not answered may still have quorum.
        let running: Vec<&LabNodeView> =
            self.lab.nodes.iter().filter(|node| node.is_running()).collect();
        let has_answered = |name: &str| self.responses.iter().any(|answer| answer.node == name);
        if let Some(node) = running.iter().find(|node| !has_answered(&node.name)) {
            return Err(Unsettled(format!("{} is not responding yet", node.name)));
        }

        let faults = &self.lab.faults;
        if faults.has_network_fault() {
            return Ok(());
        }

        for response in &self.responses {
            let Ok(view) = response.client.quorum().await else { continue };
            let (votes, _, _) = view.to_votes();
            let is_running = |name: &String| running.iter().any(|node| node.name == *name);
            let voters = view.voters.iter().filter(|voter| is_running(&voter.node));
            let reachable = voters.map(|voter| NodeId(voter.id)).collect();

            let is_witness_cut =
                view.quorum_resource.as_ref().is_some_and(|name| faults.devices.contains(name))
                    || self.lab.sites.iter().any(|site| site.witness && site.down);
            let has_path = running.iter().any(|node| !faults.storage.contains(&node.name));
            let access = if has_path && !is_witness_cut {
                WitnessAccess::Owned
            } else {
                WitnessAccess::Unreachable
            };
            if quorum::quorum_status(&votes, &reachable, access) == QuorumStatus::Quorate {
                let text = "there are enough votes, but quorum has not formed yet";
                return Err(Unsettled(text.to_owned()));
            }
        }
        Ok(())
    }

    fn check_node(&self, node: &NodeView) -> Result<(), Unsettled> {
        let name = node.name.as_str();
        let faults = &self.lab.faults;
        let is_end = |from: &String, to: &String| from == name || to == name;
        let is_cut = !faults.cables.is_empty()
            || faults.links.iter().any(|(from, to)| is_end(from, to))
            || faults.network_links.iter().any(|(from, to, _)| is_end(from, to));
        let is_running = self.lab.node(name).is_some_and(LabNodeView::is_running);
        let can_join =
            is_running && !is_cut && node.status_information != NodeStatusInformation::Quarantined;

        let is_quorate = self.is_quorate(name);
        let problem = match node.state {
            NodeState::Up | NodeState::Paused if !is_quorate => {
                "is not responding but has not been declared down yet"
            }
            NodeState::Up | NodeState::Paused if node.drain_status == DrainStatus::InProgress => {
                "is being drained"
            }
            NodeState::Joining | NodeState::Down if is_quorate || can_join => "has not joined yet",
            _ => return Ok(()),
        };
        Err(Unsettled(format!("{name} {problem}")))
    }
}

impl Objects {
    fn node_state(&self, name: &str) -> Option<NodeState> {
        self.nodes.iter().find(|node| node.name == name).map(|node| node.state)
    }

    fn has_working_networks(&self) -> bool {
        !self
            .networks
            .iter()
            .any(|network| matches!(network.state, NetworkState::Down | NetworkState::Partitioned))
    }

    /// Whether the votes are those of a cluster in which the witness, if there is one, works.
    async fn has_final_votes(&self) -> bool {
        let Ok(view) = self.client.quorum().await else { return false };
        let (votes, up, _) = view.to_votes();
        quorum::rebalance(&votes, &up, true).voters() == votes.voters()
    }

    fn check_groups(&self) -> Result<(), Unsettled> {
        match self.groups.iter().find(|group| group.moving.is_some() || group.deleting) {
            Some(group) => {
                Err(Unsettled(format!("group {:?} is being moved or deleted", group.name)))
            }
            None => Ok(()),
        }
    }

    fn check_resources(&self) -> Result<(), Unsettled> {
        let is_settled = |resource: &&ResourceView| {
            let state = resource.internal_state.name();
            SETTLED_STATES.contains(&state)
                || (state == WAITING
                    && self.node_state(&resource.owner_node) != Some(NodeState::Up))
        };
        match self.resources.iter().find(|resource| !is_settled(resource)) {
            Some(resource) => Err(Unsettled(format!(
                "{:?} is {:?}",
                resource.name,
                resource.internal_state.name()
            ))),
            None => Ok(()),
        }
    }

    /// Whether no resource is still shown as online on a node that is down, or on storage that is
    /// cut off.
    async fn shows_lost_nodes_and_storage(&self, lab: &LabView) -> bool {
        let is_online = |resource: &&ResourceView| resource.state == ResourceState::Online;
        for resource in self.resources.iter().filter(is_online) {
            let has_lost_its_disk = Class::of(&resource.resource_type) == Class::Disk
                && (lab.faults.devices.contains(&resource.name)
                    || lab.faults.storage.contains(&resource.owner_node));
            if self.node_state(&resource.owner_node) == Some(NodeState::Down)
                || (has_lost_its_disk && !self.is_in_maintenance(resource).await)
            {
                return false;
            }
        }
        true
    }

    /// A disk in maintenance mode stays online without its storage.
    async fn is_in_maintenance(&self, disk: &ResourceView) -> bool {
        let parameters = self.client.parameters(Kind::Resource, &disk.name).await;
        let parameters = parameters.unwrap_or_default();
        parameters.get("MaintenanceMode").is_some_and(|mode| mode.value == 1)
    }

    /// Whether every cut between two nodes has removed one of them, or shows in the state of its
    /// network.
    fn shows_cut_links(&self, lab: &LabView) -> bool {
        let is_member =
            |name: &str| matches!(self.node_state(name), Some(NodeState::Up | NodeState::Paused));
        let looks_healthy = |name: &str| {
            self.networks
                .iter()
                .any(|network| network.name == name && network.state == NetworkState::Up)
        };

        let mut links = lab.faults.links.iter();
        let mut network_links = lab.faults.network_links.iter();
        !links.any(|(from, to)| is_member(from) && is_member(to))
            && !network_links
                .any(|(from, to, name)| is_member(from) && is_member(to) && looks_healthy(name))
    }
}
