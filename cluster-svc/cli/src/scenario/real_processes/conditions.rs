//! Checks and waits for conditions in a real lab.

use std::time::Duration;

use anyhow::{Result, anyhow, bail};
use stand_in::behaviour;
use wolfden_engine::state::InterfaceState;
use wolfden_node::monitors::MONITOR_OUTPUT_PREFIX;
use wolfden_sim::scenario::script::Condition;
use wolfden_sim::scenario::{Mismatch, split_brain};
use wolfden_view::ChangeView;
use wolfden_view::QuorumView;
use wolfden_view::operational_log::{self, CurrentResource};
use wolfden_view::states::ResourceState;

use super::cluster_status::ClusterObjects;
use super::unsupported_steps::NO_OUTAGES;
use super::{EVENT_DELAY, POLL_INTERVAL, ScenarioCluster};
use crate::error::{PathContext, error_text};

/// How much of a node's log is searched for the output of a program that has failed.
const SEARCHED_LOG_LINES: u32 = 500;

impl ScenarioCluster {
    /// Waits until a condition holds.
    pub(super) async fn wait(&self, condition: &Condition, timeout: Duration) -> Result<()> {
        let started = self.lab_time();
        loop {
            let result = self.check_awaited(condition).await;
            self.check_setup().await?;
            let Err(actual) = result else { return Ok(()) };
            if self.lab_time() - started >= timeout {
                bail!("not within {} ms; {}", timeout.as_millis(), error_text(&actual));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Like [`ScenarioCluster::check_condition`], but `Online` must be true, and not only believed.
    async fn check_awaited(&self, condition: &Condition) -> Result<()> {
        match condition {
            Condition::State { name, state, on } if state == "Online" => {
                let objects = self.fetch_objects().await?;
                check_state(&objects, name, state, on.as_deref())?;
                self.check_really_online(&objects, name).await
            }
            _ => self.check_condition(condition).await,
        }
    }

    /// Fails if a resource has failed during the setup.
    async fn check_setup(&self) -> Result<()> {
        let failure = self.listener.with_transcript(|log| log.setup_failure().cloned());
        let Some(mut failure) = failure else { return Ok(()) };

        // A program that a library starts by itself prints to its Resource Monitor's output.
        let log = self.client.lab()?.log(&failure.node, Some(SEARCHED_LOG_LINES)).await;
        let log = log.unwrap_or_default();
        let output = log.lines().filter_map(|line| line.split_once(MONITOR_OUTPUT_PREFIX));
        failure.output = output.map(|(_, text)| text.to_owned()).collect();
        Err(failure.into())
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
        loop {
            let is_overdue = self.lab_time() - started >= tolerance;
            match self.check_condition(condition).await {
                Err(error) if is_false(&error) => return Ok(()),
                Err(error) if is_overdue => return Err(error),
                Ok(()) if is_event || is_overdue => bail!(
                    self.listener
                        .with_transcript(|transcript| transcript.describe_unexpected(condition))
                ),
                Ok(()) | Err(_) => tokio::time::sleep(POLL_INTERVAL).await,
            }
        }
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

        let status = self.fetch_status().await?;
        let client = status.preferred_node().ok_or(Mismatch::NoOperationalLog { id })?;
        let resources = client.resources().await?.into_iter().map(|view| CurrentResource {
            is_online: view.state == ResourceState::Online,
            name: view.name,
            role: view.owner_group,
        });
        let resources: Vec<_> = resources.collect();
        Ok(self
            .listener
            .with_transcript(|transcript| transcript.count_operational_events(id, at, &resources)))
    }

    /// Checks the condition once. The error is a [`Mismatch`], unless a query has failed.
    async fn check_condition(&self, condition: &Condition) -> Result<()> {
        match condition {
            Condition::Settled => self.check_settled().await,
            // A command has waited by itself, as it does in a shell.
            Condition::Finished => match &self.fault_wait {
                Some(wait) => self.check_finished(wait).await,
                None => Ok(()),
            },
            Condition::Event { id, at, times } => {
                let count = self.count_events(*id, at.as_deref()).await?;
                let holds = times.map_or(count > 0, |times| count == times);
                require(holds, Mismatch::EventCount { id: *id, count })
            }
            Condition::Step { step, at } => {
                let count = self
                    .listener
                    .with_transcript(|transcript| transcript.count_steps(*step, at.as_deref()));
                require(count > 0, Mismatch::NoArbitrationStep(*step))
            }
            Condition::Runs { node, resource } => {
                let running = self.running_on(node)?;
                let holds = match resource {
                    Some(wanted) => running.contains(wanted),
                    None => running.is_empty(),
                };
                require(holds, Mismatch::Running { node: node.clone(), resources: running })
            }
            Condition::Node { node, state: expected } => {
                let view = self.fetch_objects().await?;
                let state = view.node(node).ok_or(Mismatch::NodeEvicted)?.state.to_string();
                require(state == *expected, Mismatch::NodeState { node: node.clone(), state })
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
                let holds = current == wanted && has_witness == *witness;
                require(holds, Mismatch::Votes { nodes: current, witness: has_witness })
            }
            Condition::Witness { on } => {
                let host = witness_host(&self.fetch_objects().await?.quorum);
                require(host == *on, Mismatch::WitnessHost { host })
            }
            Condition::Quorum { node, has_quorum: expected } => {
                let node = node.clone();
                match self.fetch_status().await?.is_quorate(&node) {
                    true => require(*expected, Mismatch::NodeHasQuorum { node }),
                    false => require(!expected, Mismatch::NodeLacksQuorum { node }),
                }
            }
            Condition::Network { network, node, state: expected } => {
                let state = self.fetch_network_state(network, node.as_deref()).await?;
                require(state == expected, Mismatch::NetworkState { state })
            }
            Condition::Broken { invariant } => {
                let invariants = self.broken_invariants().await?;
                require(invariants.contains(invariant), Mismatch::Broken { invariants })
            }
            Condition::Volume { node, volume, state: expected } => {
                let resources = self.fetch_objects().await?.resources;
                let mut volumes = resources.into_iter().filter_map(|view| view.shared_volume);
                let volume = volumes
                    .find(|view| view.name == *volume)
                    .ok_or_else(|| Mismatch::NotAVolume { name: volume.clone() })?;
                let access = volume.nodes.iter().find(|view| view.node == *node);
                let state = access.ok_or(Mismatch::NodeEvicted)?.state.name();
                require(state == expected, Mismatch::VolumeState(state))
            }
            Condition::File { .. } => bail!(super::unsupported_steps::NO_FILES),
            Condition::Outage { .. } => bail!(NO_OUTAGES),
            Condition::SplitBrain { group, length } => {
                let now = self.clock.now();
                let group = group.as_deref();
                // The locks of stand-ins also show what has outlived its node's service.
                let locked =
                    self.listener.with_transcript(|log| log.split_brain().length(now, group));
                let longest = locked.max(self.split_brain_length(group).await?);
                Ok(split_brain::check_length(longest, *length).map_err(Mismatch::from)?)
            }
            Condition::Write(wanted) => {
                let outcome = self.last_write.ok_or(Mismatch::NoWrite)?;
                require(outcome.matches(*wanted), Mismatch::LastWrite(outcome))
            }
        }
    }

    /// The state of a network, or of a node's interface on it.
    async fn fetch_network_state(&self, network: &str, node: Option<&str>) -> Result<&'static str> {
        let status = self.fetch_status().await?;
        let client = status.quorate_node().ok_or(Mismatch::NoQuorum)?;
        let Some(node) = node else {
            let found = client.networks().await?.into_iter().find(|view| view.name == network);
            let view =
                found.ok_or_else(|| Mismatch::NetworkDeleted { name: network.to_owned() })?;
            return Ok(view.state.as_str());
        };

        let found = client
            .interfaces()
            .await?
            .into_iter()
            .find(|view| view.network == network && view.node == node);
        Ok(found.map_or(InterfaceState::Unavailable, |view| view.state).as_str())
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

    let name = name.to_owned();
    let Some((state, owner)) = group.or(resource) else {
        return Err(Mismatch::ObjectDeleted { name }.into());
    };
    let holds = state == expected && on.is_none_or(|on| on == owner);
    let resources = view.resources.iter().filter(|r| r.name == name || r.owner_group == name);
    let failures =
        resources.filter_map(|r| Some((r.name.clone(), r.last_error.clone()?))).collect();
    require(holds, Mismatch::ObjectState { name, state, owner: owner.clone(), failures })
}

fn require(holds: bool, otherwise: Mismatch) -> Result<()> {
    if holds { Ok(()) } else { Err(otherwise.into()) }
}

/// Whether this error shows that a condition is false. A failed query shows nothing.
fn is_false(error: &anyhow::Error) -> bool {
    error.downcast_ref::<Mismatch>().is_some_and(|mismatch| !mismatch.is_undecided())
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
