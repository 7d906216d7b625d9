//! The lab polls its nodes, so that its proxy knows where to forward requests. An idle lab polls
//! rarely.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;

use super::arbitration_observer::RecordReader;
use super::lab_state::{LabState, MutableState};
use super::node_process::{LabNode, ServiceProcess};
use super::{discovery, membership};
use wolfden_node::lab_endpoints::{ADDRESSES_PATH, Addresses, CABLES_PATH, CUT_PATH, CutRequest};

/// How often the nodes are polled.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The interval while a node starts, so that the others find it soon.
const FAST_INTERVAL: Duration = Duration::from_millis(100);
/// After so many rounds without a client or a change the lab is idle.
const POLLS_UNTIL_IDLE: u32 = 6;
/// How much longer an idle lab waits between rounds. A client or a change ends the wait.
const IDLE_DELAY: Duration = Duration::from_secs(10);
/// Timeout for sending a node its cut links or its peers' addresses.
const PUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// A node's status at the last poll.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Health {
    pub(super) is_responsive: bool,
    /// It has quorum.
    pub(super) is_quorate: bool,
}

/// Whether a node knows which of its links are cut, and which of its cables are pulled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LinkDelivery {
    Outdated,
    /// The current state was sent, but the node has not confirmed it.
    Sent,
    Current,
}

/// The node with quorum that has applied most of the log.
pub(super) struct NewestNode {
    pub(super) api: String,
    /// The index of its last entry.
    pub(super) applied: u64,
}

/// Polls the nodes, sends them pending updates and observes their arbitrations, until the lab
/// stops.
pub(super) async fn run(lab: Arc<LabState>, mut records: RecordReader) {
    let mut idle_polls = 0;
    loop {
        records.report_new(&lab);
        if let Some(newest) = poll_health(&lab).await {
            tokio::spawn(membership::follow(Arc::clone(&lab), newest));
        }
        discovery::update(&lab);
        lab.push_addresses().await;
        lab.push_links().await;

        let (is_stopping, is_starting) = {
            let state = lab.state();
            let is_starting =
                |member: &LabNode| matches!(member.process, ServiceProcess::Starting(_));
            (state.is_stopping, state.members.values().any(is_starting))
        };
        if is_stopping {
            return;
        }

        tokio::time::sleep(if is_starting { FAST_INTERVAL } else { POLL_INTERVAL }).await;
        let pause = if idle_polls < POLLS_UNTIL_IDLE { Duration::ZERO } else { IDLE_DELAY };
        let is_used =
            is_starting || tokio::time::timeout(pause, lab.wait_for_activity()).await.is_ok();
        idle_polls = if is_used { 0 } else { idle_polls.saturating_add(1) };
    }
}

/// Polls every running node once and updates its health. `None` if none has quorum.
pub(super) async fn poll_health(lab: &LabState) -> Option<NewestNode> {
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
pub(super) fn quorate_apis(lab: &LabState) -> Vec<String> {
    let state = lab.state();
    let quorate = state.members.values().filter(|member| member.health.is_quorate);
    quorate.filter_map(|member| member.api().map(str::to_owned)).collect()
}

/// Waits until every node that runs is a member, as the cluster itself says.
pub(super) async fn wait_until_all_up(lab: &Arc<LabState>) {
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

impl LabState {
    /// Waits until each of these nodes has quorum and is a member, or turns out to be evicted.
    pub(super) async fn wait_until_up(&self, names: &[String]) {
        // Subscribe like a client, so that polling does not slow down.
        let _subscription = self.changed();
        for name in names {
            while self.member_names().contains(name) && !self.is_up(name).await {
                tokio::time::sleep(FAST_INTERVAL).await;
            }
        }
    }

    /// Asks the node itself, because the others may still count its previous incarnation as a
    /// member.
    async fn is_up(&self, name: &str) -> bool {
        let api = self
            .state()
            .members
            .get(name)
            .filter(|node| node.health.is_quorate)
            .and_then(|node| node.api().map(str::to_owned));
        let Some(api) = api else { return false };
        let node = self.get_json(&api, &format!("/api/v1/nodes/{name}?consistent=true")).await;
        node.is_some_and(|node| node["State"] == "Up" || node["State"] == "Paused")
    }

    /// Sends each running node the others' addresses, if they have changed. Nodes that lost quorum
    /// because ports changed could not agree on the new ones themselves.
    async fn push_addresses(&self) {
        let mut outdated = Vec::new();
        {
            let state = self.state();
            for (name, member) in &state.members {
                let Some(api) = member.api() else { continue };
                let current = peer_addresses(&state, name);
                if current
                    .iter()
                    .any(|(id, address)| member.sent_addresses.get(id) != Some(address))
                {
                    outdated.push((name.clone(), api.to_owned(), current));
                }
            }
        }

        let sent = outdated.into_iter().map(|(name, api, current)| async move {
            let request = self.client.post(self.token.url(&api, ADDRESSES_PATH));
            let response = request.timeout(PUSH_TIMEOUT).json(&current).send().await;
            (name, current, response.is_ok_and(|response| response.status().is_success()))
        });
        for (name, current, is_delivered) in join_all(sent).await {
            if let Some(member) = self.state().members.get_mut(&name)
                && is_delivered
            {
                member.sent_addresses = current;
            }
        }
    }

    /// Sends each running node its cut links and pulled cables, if they have changed.
    pub(super) async fn push_links(&self) {
        let _guard = self.link_push.lock().await;
        let mut outdated = Vec::new();
        {
            let mut state = self.state();
            for member in state.members.values_mut() {
                if member.links == LinkDelivery::Outdated && member.api().is_some() {
                    member.links = LinkDelivery::Sent;
                }
            }
            for (name, member) in &state.members {
                if member.links == LinkDelivery::Sent
                    && let Some(api) = member.api()
                {
                    let cuts = self.cut_requests(&state, name, member);
                    let unplugged = self.unplugged_addresses(member);
                    outdated.push((name.clone(), api.to_owned(), cuts, unplugged));
                }
            }
        }

        // All at the same time: a partition begins for all nodes at about the same moment.
        let pushes = outdated.iter().map(|(name, api, cuts, unplugged)| async move {
            let post =
                |path: &str| self.client.post(self.token.url(api, path)).timeout(PUSH_TIMEOUT);
            let mut posts = vec![post(CABLES_PATH).json(unplugged).send()];
            posts.extend(cuts.iter().map(|cut| post(CUT_PATH).json(cut).send()));
            let is_delivered = join_all(posts)
                .await
                .into_iter()
                .all(|response| response.is_ok_and(|response| response.status().is_success()));
            (name, is_delivered)
        });

        // A node whose links have changed again in the meantime stays outdated.
        for (name, is_delivered) in join_all(pushes).await {
            if let Some(member) = self.state().members.get_mut(name)
                && is_delivered
                && member.links == LinkDelivery::Sent
            {
                member.links = LinkDelivery::Current;
            }
        }
    }

    /// The state of all links of the node `name`, cut or not. For each peer there is one request
    /// for the whole link, and one for each network.
    fn cut_requests(&self, state: &MutableState, name: &str, member: &LabNode) -> Vec<CutRequest> {
        let is_cut = |from: &str, to: &str| state.cuts.contains(&(from.to_owned(), to.to_owned()));
        let is_cut_on = |network: u8, from: &str, to: &str| {
            state.network_cuts.contains(&(network, from.to_owned(), to.to_owned()))
        };

        let mut requests = Vec::new();
        for (other, peer) in state.members.iter().filter(|(other, _)| *other != name) {
            let Some(node) = state.id_of(peer) else { continue };
            requests.push(CutRequest {
                node,
                incoming: is_cut(other, name),
                outgoing: is_cut(name, other),
                at: None,
                quality: Some(state.sites.quality_between(&name.to_owned(), other)),
            });
            for (network, address) in self.interfaces_of(member) {
                requests.push(CutRequest {
                    node,
                    incoming: is_cut_on(network, other, name),
                    outgoing: is_cut_on(network, name, other),
                    at: Some(address),
                    quality: None,
                });
            }
        }
        requests
    }
}

/// The addresses of all running nodes except `name`, by node id.
fn peer_addresses(state: &MutableState, name: &str) -> Addresses {
    state
        .members
        .iter()
        .filter(|(other, member)| *other != name && member.api().is_some())
        .filter_map(|(_, member)| Some((state.id_of(member)?, member.ready.as_ref()?.peer.clone())))
        .collect()
}

#[cfg(test)]
mod tests {
    use wolfden_server::startup::ReadyLine;

    use super::*;
    use crate::lab_dir::LabDir;

    #[tokio::test]
    async fn links_that_change_during_a_push_are_sent_again() {
        let options = crate::LabOptions { nodes: Some(1), ..Default::default() };
        let temp = tempfile::tempdir().expect("temp dir");
        let folder = LabDir::acquire(Some(temp.path())).await.expect("free");
        let mut lab = LabState::new(options, folder, "http://127.0.0.1:1".into()).expect("created");
        // A token that identifies no certificate authority is sent without TLS.
        lab.token.text = "plain".into();
        lab.client = lab.token.client_builder().build().expect("a client");

        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let api = format!("http://{}", listener.local_addr().expect("bound"));
        tokio::spawn(
            axum::serve(listener, axum::Router::new().fallback(async || ())).into_future(),
        );
        if let Some(node) = lab.state().members.get_mut("n1") {
            node.process = ServiceProcess::Running(0);
            node.ready =
                Some(ReadyLine { node: "n1".into(), id: 1, api, peer: String::new(), pid: 0 });
        }
        let change_links = async || {
            lab.state().members.get_mut("n1").expect("a member").links = LinkDelivery::Outdated;
        };

        change_links().await;
        // The second change happens while the push waits for the node's response.
        futures_util::future::join(lab.push_links(), change_links()).await;
        assert_eq!(lab.state().members["n1"].links, LinkDelivery::Outdated);
        lab.push_links().await;
        assert_eq!(lab.state().members["n1"].links, LinkDelivery::Current);
    }
}
