//! Checks and waits for conditions in a real lab.

use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use stand_in::behaviour;
use wolfden_engine::state::InterfaceState;
use wolfden_sim::scenario::script::Condition;
use wolfden_sim::scenario::{Mismatch, describe_votes, describe_witness};
use wolfden_view::ChangeView;
use wolfden_view::QuorumView;
use wolfden_view::operational_log::{self, CurrentResource};
use wolfden_view::states::ResourceState;

use super::cluster_status::ClusterObjects;
use super::unsupported_steps::NO_OUTAGES;
use super::{EVENT_DELAY, POLL_INTERVAL, ScenarioCluster};
use crate::error::{PathContext, error_text};

impl ScenarioCluster {
    /// Waits until a condition holds.
    pub(super) async fn wait(&self, condition: &Condition, timeout: Duration) -> Result<()> {
        let started = self.lab_time();
        loop {
            let Err(actual) = self.check_condition(condition).await else { return Ok(()) };
            if self.lab_time() - started >= timeout {
                bail!("not within {} ms; {}", timeout.as_millis(), error_text(&actual));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Succeeds if the condition holds now or within the tolerance.
    pub(super) async fn expect_holds(
        &self,
        condition: &Condition,
        tolerance: Duration,
    ) -> Result<()> {
        let started = self.lab_time();
        loop {
            match self.check_condition(condition).await {
                Err(_) if self.lab_time() - started < tolerance => {
                    tokio::time::sleep(POLL_INTERVAL).await
                }
                result => return result,
            }
        }
    }

    /// Succeeds if the condition is false now or becomes false within the tolerance. A logged event
    /// cannot go away, so it fails at once.
    pub(super) async fn expect_not_holds(
        &self,
        condition: &Condition,
        tolerance: Duration,
    ) -> Result<()> {
        let is_event = matches!(condition, Condition::Event { .. } | Condition::Step { .. });
        if is_event {
            tokio::time::sleep(EVENT_DELAY).await;
        }

        let started = self.lab_time();
        while self.check_condition(condition).await.is_ok() {
            if is_event || self.lab_time() - started >= tolerance {
                bail!(
                    self.listener
                        .with_transcript(|transcript| transcript.describe_unexpected(condition))
                );
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// The invariants of arbitration whose violation the lab has reported.
    pub(super) async fn broken_invariants(&self) -> Result<Vec<String>> {
        const ALL_EVENTS: u32 = 10_000;
        let events = self.client.lab()?.events(ALL_EVENTS, None, None).await?;
        let changes = events.into_iter().filter_map(|event| event.change);
        let broken_invariant =
            |change| if let ChangeView::Invariant { to, .. } = change { Some(to) } else { None };
        Ok(changes.filter_map(broken_invariant).collect())
    }

    async fn count_events(&self, id: u32, at: Option<&str>) -> Result<usize> {
        if !operational_log::is_derived(id) {
            return Ok(self.listener.with_transcript(|transcript| transcript.count_events(id, at)));
        }

        let resources =
            self.fetch_objects().await?.resources.into_iter().map(|view| CurrentResource {
                is_online: view.state == ResourceState::Online,
                name: view.name,
                role: view.owner_group,
            });
        let resources: Vec<_> = resources.collect();
        Ok(self
            .listener
            .with_transcript(|transcript| transcript.count_operational_events(id, at, &resources)))
    }

    /// Checks the condition once. `Err` describes the actual state.
    async fn check_condition(&self, condition: &Condition) -> Result<()> {
        let ensure =
            |holds: bool, actual: String| if holds { Ok(()) } else { Err(anyhow!(actual)) };
        match condition {
            Condition::Settled => self.check_settled().await,
            // A command has waited by itself, as it does in a shell.
            Condition::Finished => match &self.fault_wait {
                Some(wait) => self.check_finished(wait).await,
                None => Ok(()),
            },
            Condition::Event { id, at, times } => {
                let count = self.count_events(*id, at.as_deref()).await?;
                ensure(
                    times.map_or(count > 0, |times| count == times),
                    format!("event {id} was logged {count} time(s)"),
                )
            }
            Condition::Step { step, at } => {
                let count = self
                    .listener
                    .with_transcript(|transcript| transcript.count_steps(*step, at.as_deref()));
                ensure(count > 0, format!("there was no step {}", step.as_str()))
            }
            Condition::Runs { node, resource } => {
                let running = self.running_on(node)?;
                let holds = match resource {
                    Some(wanted) => running.contains(wanted),
                    None => running.is_empty(),
                };
                let list =
                    if running.is_empty() { "nothing".to_owned() } else { running.join(", ") };
                ensure(holds, format!("{node} runs {list}"))
            }
            Condition::Node { node, state } => {
                let view = self.fetch_objects().await?;
                let current = view.node(node).context("it was evicted")?;
                ensure(current.state.to_string() == *state, format!("{node} is {}", current.state))
            }
            Condition::State { name, state, on } => {
                check_state(&self.fetch_objects().await?, name, state, on.as_deref())
            }
            Condition::Votes { nodes, witness } => {
                let view = self.fetch_objects().await?;
                let current = voting_nodes(&view.quorum);
                let has_witness = witness_has_vote(&view.quorum);
                // The script may list the voters in any order.
                let mut wanted = nodes.clone();
                wanted.sort_by_key(|name| current.iter().position(|p| p == name));
                ensure(
                    current == wanted && has_witness == *witness,
                    describe_votes(&current, has_witness),
                )
            }
            Condition::Witness { on } => {
                let view = self.fetch_objects().await?;
                let host = witness_host(&view.quorum);
                ensure(host == *on, describe_witness(host.as_deref()))
            }
            Condition::Quorum { node, has_quorum: expects_quorum } => {
                let quorate = self.fetch_status().await?.is_quorate(node);
                let description = if quorate { "has quorum" } else { "has no quorum" };
                ensure(quorate == *expects_quorum, format!("{node} {description}"))
            }
            Condition::Network { network, node, state } => {
                let actual = self.fetch_network_state(network, node.as_deref()).await?;
                ensure(actual == *state, format!("it is {actual}"))
            }
            Condition::Broken { invariant } => {
                let invariants = self.broken_invariants().await?;
                ensure(invariants.contains(invariant), Mismatch::Broken { invariants }.to_string())
            }
            Condition::Volume { node, volume, state } => {
                let volumes = self
                    .client
                    .lab()?
                    .resources()
                    .await?
                    .into_iter()
                    .filter_map(|resource| resource.shared_volume);
                let found = volumes
                    .filter(|view| view.name == *volume)
                    .flat_map(|view| view.nodes)
                    .find(|view| view.node == *node);
                let actual = found.context("it is not a shared volume")?.state.name();
                ensure(actual == state, format!("it is {actual}"))
            }
            Condition::File { .. } => bail!(super::unsupported_steps::NO_FILES),
            Condition::Outage { .. } => bail!(NO_OUTAGES),
            Condition::SplitBrain { group, length } => {
                let now = self.clock.now();
                Ok(self.listener.with_transcript(|log| {
                    log.split_brain().check(now, group.as_deref(), *length)
                })?)
            }
            Condition::Write(wanted) => match self.last_write {
                Some(outcome) => {
                    ensure(outcome.matches(*wanted), format!("the last write was {outcome}"))
                }
                None => Err(anyhow!("nothing has been written yet; use 'write at NODE' first")),
            },
        }
    }

    /// The state of a network, or of a node's interface on it.
    async fn fetch_network_state(&self, network: &str, node: Option<&str>) -> Result<String> {
        let status = self.fetch_status().await?;
        let client =
            status.quorate_node().context("no node has quorum, so the state is unknown")?;
        let Some(node) = node else {
            let found = client.networks().await?.into_iter().find(|view| view.name == network);
            return found
                .map(|view| view.state.as_str().to_owned())
                .with_context(|| format!("there is no network '{network}'"));
        };

        let found = client
            .interfaces()
            .await?
            .into_iter()
            .find(|view| view.network == network && view.node == node);
        Ok(found.map_or(InterfaceState::Unavailable, |view| view.state).as_str().to_owned())
    }

    /// The resources that run on a node, judged by the lock that a stand-in resource holds while
    /// online.
    pub(super) fn running_on(&self, node: &str) -> Result<Vec<String>> {
        let mut running = Vec::new();
        for (name, folder) in &self.resources {
            if behaviour::is_running_on(folder, node).with_path(folder)? {
                running.push(name.clone());
            }
        }
        Ok(running)
    }

    /// Checks that every acknowledged write is still in the registry. Skipped without quorum, or
    /// after forced quorum.
    pub(super) async fn check_acknowledged_writes(&self) -> Result<()> {
        let status = self.fetch_status().await?;
        if self.is_forced || self.acknowledged.is_empty() {
            return Ok(());
        }
        let Some(node) = status.quorate_node() else { return Ok(()) };

        let values = node
            .registry_key(super::actions::REGISTRY_KEY)
            .await
            .map(|key| key.values)
            .unwrap_or_default();
        let lost =
            self.acknowledged.iter().find(|name| !values.iter().any(|value| value.name == **name));
        match lost {
            Some(lost) => Err(anyhow!(
                "the invariant acknowledged_is_kept was violated: '{lost}' was acknowledged but \
                 has been lost"
            )),
            None => Ok(()),
        }
    }
}

fn check_state(view: &ClusterObjects, name: &str, expected: &str, on: Option<&str>) -> Result<()> {
    let group = view
        .groups
        .iter()
        .find(|group| group.name == name)
        .map(|group| (group.state.to_string(), &group.owner_node));
    let resource = view
        .resources
        .iter()
        .find(|r| r.name == name)
        .map(|r| (r.state.to_string(), &r.owner_node));

    let (state, owner) =
        group.or(resource).with_context(|| format!("'{name}' no longer exists"))?;
    ensure!(state == expected && on.is_none_or(|on| on == owner), "{name} is {state} on {owner}");
    Ok(())
}

/// The nodes whose vote is counted.
fn voting_nodes(quorum: &QuorumView) -> Vec<String> {
    quorum.voters.iter().filter(|voter| voter.vote == 1).map(|voter| voter.node.clone()).collect()
}

fn witness_has_vote(quorum: &QuorumView) -> bool {
    quorum.witness.as_ref().is_some_and(|witness| witness.dynamic_weight == 1)
}

fn witness_host(quorum: &QuorumView) -> Option<String> {
    quorum.witness.as_ref()?.host_node.clone()
}
