//! The lab polls its nodes, so that the front end knows where to forward requests. While nobody uses the lab, it hardly
//! does.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;

use super::bench::Bench;
use super::member::{Member, Process, address_on};
use cluster_node::lab_door::{ADDRESSES_PATH, Addresses, CUT_PATH, Cut};

/// How often the nodes are asked.
const ROUND_INTERVAL: Duration = Duration::from_millis(500);
/// How often while one starts, which the others have to find.
const FAST_INTERVAL: Duration = Duration::from_millis(100);
/// After so many rounds without a client or a change the lab is idle.
const QUIET_ROUNDS: u32 = 6;
/// How much longer an idle lab waits between rounds. A client or a change ends the wait.
const IDLE_PAUSE: Duration = Duration::from_secs(10);
/// How long a node may take to take in which links are cut.
const TELL_LIMIT: Duration = Duration::from_secs(2);

/// How a node was at the last round.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Health {
    /// It answers.
    pub(super) answers: bool,
    /// It has quorum.
    pub(super) is_quorate: bool,
}

/// Goes round until the lab ends.
pub(super) async fn run(bench: Arc<Bench>) {
    let mut quiet = 0;
    loop {
        look(&bench).await;
        bench.tell_addresses().await;
        bench.tell_links().await;
        let (is_ending, is_starting) = {
            let state = bench.state();
            let is_starting = |member: &Member| matches!(member.process, Process::Starting(_));
            (state.is_ending, state.members.values().any(is_starting))
        };
        if is_ending {
            return;
        }
        tokio::time::sleep(if is_starting { FAST_INTERVAL } else { ROUND_INTERVAL }).await;
        let pause = if quiet < QUIET_ROUNDS { Duration::ZERO } else { IDLE_PAUSE };
        let is_used = is_starting || tokio::time::timeout(pause, bench.until_used()).await.is_ok();
        quiet = if is_used { 0 } else { quiet.saturating_add(1) };
    }
}

/// Asks every node that runs.
pub(super) async fn look(bench: &Arc<Bench>) {
    let asked: Vec<(String, String)> = {
        let state = bench.state();
        state.members.iter().filter_map(|(name, member)| Some((name.clone(), member.api()?.to_owned()))).collect()
    };
    let answers = asked.into_iter().map(|(name, api)| async move {
        // What the node itself knows: it answers at once.
        let cluster = bench.ask(&api, "/api/v1/cluster?consistent=false").await;
        let is_quorate = cluster.as_ref().is_some_and(|cluster| cluster["Quorate"] == true);
        (name, Health { answers: cluster.is_some(), is_quorate })
    });
    let found = join_all(answers).await;
    let mut has_changed = false;
    {
        let mut state = bench.state();
        for member in state.members.values_mut().filter(|member| member.api().is_none()) {
            has_changed |= member.health != Health::default();
            member.health = Health::default();
        }
        for (name, health) in found {
            if let Some(member) = state.members.get_mut(&name).filter(|member| member.api().is_some()) {
                has_changed |= member.health != health;
                member.health = health;
            }
        }
    }
    if has_changed {
        bench.bump();
    }
}

/// The APIs of the nodes that answer and have quorum.
pub(super) fn quorate(bench: &Bench) -> Vec<String> {
    let state = bench.state();
    let quorate = state.members.values().filter(|member| member.health.is_quorate);
    quorate.filter_map(|member| member.api().map(str::to_owned)).collect()
}

/// Waits until every node that runs is a member, as the cluster itself says.
pub(super) async fn until_up(bench: &Arc<Bench>) {
    loop {
        if let Some(api) = quorate(bench).first()
            && let Some(nodes) = bench.ask(api, "/api/v1/nodes").await
        {
            // One that could not start is told of by itself.
            let names: Vec<String> = {
                let state = bench.state();
                let runs = |member: &Member| member.process != Process::Stopped;
                state.members.iter().filter(|(_, member)| runs(member)).map(|(name, _)| name.clone()).collect()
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

impl Bench {
    /// Tells every running node where the others listen, if that is not what it heard last. Ports change, and nodes that
    /// have no quorum because of that could not agree on the new ones.
    async fn tell_addresses(&self) {
        let behind: Vec<(String, String, Addresses)> = {
            let state = self.state();
            let running = || state.members.iter().filter_map(|(name, member)| Some((name, member, member.api()?)));
            let others = |name: &String| -> Addresses {
                let all = running().filter(|(other, ..)| *other != name);
                all.filter_map(|(_, member, _)| member.ready.as_ref()).map(|r| (r.id, r.peer.clone())).collect()
            };
            let of_node = running().map(|(name, member, api)| (name, api, &member.told_addresses, others(name)));
            let is_news = |told: &Addresses, now: &Addresses| now.iter().any(|(id, at)| told.get(id) != Some(at));
            let behind = of_node.filter(|(_, _, told, now)| is_news(told, now));
            behind.map(|(name, api, _, now)| (name.clone(), api.to_owned(), now)).collect()
        };
        let told = behind.into_iter().map(|(name, api, now)| async move {
            let request = self.client.post(format!("{api}{ADDRESSES_PATH}"));
            let answer = request.timeout(TELL_LIMIT).json(&now).send().await;
            (name, now, answer.is_ok_and(|answer| answer.status().is_success()))
        });
        for (name, now, is_told) in join_all(told).await {
            if let Some(member) = self.state().members.get_mut(&name).filter(|_| is_told) {
                member.told_addresses = now;
            }
        }
    }

    /// Tells every running node which of its links are cut, if it has not heard the latest.
    pub(super) async fn tell_links(&self) {
        let behind: Vec<(String, String, Vec<Cut>)> = {
            let state = self.state();
            let members = state.members.iter().filter(|(_, member)| !member.is_told_of_links);
            members
                .filter_map(|(name, member)| {
                    let api = member.api()?.to_owned();
                    let others = state.members.iter().filter(|(other, _)| *other != name);
                    let is_cut = |from: &str, to: &str| state.cuts.contains(&(from.to_owned(), to.to_owned()));
                    let is_cut_on = |on: u8, from: &str, to: &str| {
                        state.network_cuts.contains(&(on, from.to_owned(), to.to_owned()))
                    };
                    let cuts = others.filter_map(|(other, facts)| Some((other, facts.ready.as_ref()?.id)));
                    let cuts = cuts.flat_map(|(other, node)| {
                        let all = Cut { node, incoming: is_cut(other, name), outgoing: is_cut(name, other), at: None };
                        let one = move |on| Cut {
                            node,
                            incoming: is_cut_on(on, other, name),
                            outgoing: is_cut_on(on, name, other),
                            at: Some(address_on(on, name)),
                        };
                        std::iter::once(all).chain(self.networks().map(one))
                    });
                    Some((name.clone(), api, cuts.collect()))
                })
                .collect()
        };
        // All at the same time: a partition begins for all nodes at about the same moment.
        let told = behind.iter().map(|(name, api, cuts)| async move {
            let posts = cuts
                .iter()
                .map(|cut| self.client.post(format!("{api}{CUT_PATH}")).timeout(TELL_LIMIT).json(cut).send());
            let is_told = join_all(posts).await.into_iter().all(|a| a.is_ok_and(|a| a.status().is_success()));
            (name, is_told)
        });
        for (name, is_told) in join_all(told).await {
            if let Some(member) = self.state().members.get_mut(name).filter(|_| is_told) {
                member.is_told_of_links = true;
            }
        }
    }
}
