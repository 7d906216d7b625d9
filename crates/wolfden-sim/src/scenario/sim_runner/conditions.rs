//! Evaluates scenario conditions against the simulated world.

use wolfden_api::{Guid, NodeId};
use wolfden_engine::Notice;
use wolfden_engine::state::{ClusterState, NodeState, ResourceState};
use wolfden_view::operational_log::{self, CurrentResource};

use super::SimRunner;
use super::error::Mismatch;
use crate::quorum_device::DEVICE_EVENTS;
use crate::scenario::script::Condition;
use crate::world::World;

impl SimRunner {
    /// Whether a condition holds. A wait asks this after every step, so it describes nothing.
    pub(super) fn holds(&self, condition: &Condition) -> bool {
        match (condition, &self.world, &self.last_wait) {
            (Condition::Settled, Some(world), _) => world.is_settled(),
            (Condition::Finished, Some(world), Some(wait)) => !world.is_pending(wait),
            _ => self.evaluate_awaited(condition).is_ok(),
        }
    }

    /// Like [`SimRunner::evaluate`], but `Online` must be true, and not only believed.
    pub(super) fn evaluate_awaited(&self, condition: &Condition) -> Result<(), Mismatch> {
        self.evaluate(condition)?;
        match (condition, &self.world) {
            (Condition::State { name, state, .. }, Some(world)) if state == "Online" => {
                check_really_online(world, name)
            }
            _ => Ok(()),
        }
    }

    /// Evaluates a condition. `Err` describes the actual state.
    pub(super) fn evaluate(&self, condition: &Condition) -> Result<(), Mismatch> {
        let world = self.world.as_ref().ok_or(Mismatch::NotFormed)?;
        match condition {
            Condition::Broken { invariant } => self.check_broken(invariant),
            Condition::File { .. } => Err(Mismatch::NoFiles),
            Condition::Settled => {
                world.pending().map_or(Ok(()), |pending| Err(Mismatch::NotSettled(pending)))
            }
            Condition::Finished => match self.last_wait.as_ref().map(|wait| world.progress(wait)) {
                Some(progress) if !progress.waiting_for.is_empty() => {
                    Err(Mismatch::NotFinished(progress.waiting_for))
                }
                Some(_) | None => Ok(()),
            },
            Condition::Event { id, at, times } => {
                let count = self.count_events(world, *id, at.as_deref())?;
                let holds = times.map_or(count > 0, |times| count == times);
                if holds { Ok(()) } else { Err(Mismatch::EventCount { id: *id, count }) }
            }
            Condition::Step { step, at } => {
                let holds = self.transcript.count_steps(*step, at.as_deref()) > 0;
                if holds { Ok(()) } else { Err(Mismatch::NoArbitrationStep(*step)) }
            }
            Condition::Volume { node, volume, state: expected } => {
                let state = quorate_state(world)?;
                let volume = state
                    .find_group(volume)
                    .and_then(|group| state.shared_volume(group.id))
                    .ok_or_else(|| Mismatch::NotAVolume { name: volume.clone() })?;
                let node = state.find_node(node).ok_or(Mismatch::NodeEvicted)?;
                let actual = state.volume_state(volume, node.id).name();
                if actual == expected { Ok(()) } else { Err(Mismatch::VolumeState(actual)) }
            }
            Condition::Runs { node, resource } => check_running(world, node, resource.as_deref()),
            Condition::Node { node, state } => {
                let actual = node_state_name(quorate_state(world)?, node)?;
                if actual == state {
                    Ok(())
                } else {
                    Err(Mismatch::NodeState { node: node.clone(), state: actual.to_owned() })
                }
            }
            Condition::State { name, state, on } => {
                check_state(quorate_state(world)?, name, state, on.as_deref())
            }
            Condition::Votes { nodes, witness } => {
                check_votes(quorate_state(world)?, nodes, *witness)
            }
            Condition::Witness { on } => {
                let state = quorate_state(world)?;
                let actual = witness_host(state);
                if actual == *on { Ok(()) } else { Err(Mismatch::WitnessHost { host: actual }) }
            }
            Condition::Quorum { node, has_quorum: expected } => {
                let machine = world
                    .machines()
                    .values()
                    .find(|m| m.name == *node)
                    .ok_or(Mismatch::NoSuchMachine)?;
                match (machine.is_quorate(world.now()), expected) {
                    (true, false) => Err(Mismatch::NodeHasQuorum { node: node.clone() }),
                    (false, true) => Err(Mismatch::NodeLacksQuorum { node: node.clone() }),
                    (true, true) | (false, false) => Ok(()),
                }
            }
            Condition::Network { network, node, state } => {
                let actual = network_state_name(quorate_state(world)?, network, node.as_deref())?;
                if actual == state { Ok(()) } else { Err(Mismatch::NetworkState { state: actual }) }
            }
            Condition::Outage { group, ordering, span } => {
                let outage =
                    world.outages().groups.into_iter().find(|outage| outage.name == *group);
                let total_ms = outage.ok_or(Mismatch::OutageNotMeasured)?.total_ms;
                if total_ms.cmp(&span.0) == *ordering {
                    Ok(())
                } else {
                    Err(Mismatch::Outage { total_ms })
                }
            }
            Condition::SplitBrain { group, length } => {
                Ok(self.transcript.split_brain().check(world.now(), group.as_deref(), *length)?)
            }
            Condition::Write(expected) => match self.last_write {
                Some(outcome) if outcome.matches(*expected) => Ok(()),
                Some(outcome) => Err(Mismatch::LastWrite(outcome)),
                None => Err(Mismatch::NoWrite),
            },
        }
    }

    fn count_events(&self, world: &World, id: u32, at: Option<&str>) -> Result<usize, Mismatch> {
        if operational_log::is_derived(id) {
            let state = world.newest_state().ok_or(Mismatch::NoOperationalLog { id })?;
            let resources = CurrentResource::all(state);
            return Ok(self.transcript.count_operational_events(id, at, &resources));
        }

        // A real library can attach any event to its failure.
        let can_occur =
            Notice::is_engine_event(id) || DEVICE_EVENTS.contains(&id) || world.has_host();
        if !can_occur {
            return Err(Mismatch::EventNotSimulated { id });
        }
        Ok(self.transcript.count_events(id, at))
    }
}

fn node_state_name(state: &ClusterState, node: &str) -> Result<&'static str, Mismatch> {
    let record = state.find_node(node).ok_or(Mismatch::NodeEvicted)?;
    Ok(match record.state {
        NodeState::Up if record.paused => "Paused",
        NodeState::Up => "Up",
        NodeState::Down => "Down",
        NodeState::Joining => "Joining",
    })
}

/// The state of a network, or of a node's interface on it.
fn network_state_name(
    state: &ClusterState,
    name: &str,
    node: Option<&str>,
) -> Result<&'static str, Mismatch> {
    let network =
        state.config.networks.iter().find(|network| wolfden_api::names::same(&network.name, name));
    let network = network.ok_or_else(|| Mismatch::NetworkDeleted { name: name.to_owned() })?;
    Ok(match node {
        None => state.network_state(network).as_str(),
        Some(node) => {
            let node = state.find_node(node).ok_or(Mismatch::NodeEvicted)?;
            state.interface_state(network, node.id).as_str()
        }
    })
}

/// Checks that exactly these nodes, and the witness if `witness`, have a vote.
fn check_votes(state: &ClusterState, nodes: &[String], witness: bool) -> Result<(), Mismatch> {
    let votes = state.votes_in_force();
    let actual: Vec<String> = votes
        .nodes
        .keys()
        .filter(|id| votes.has_vote(**id))
        .map(|id| state.node_name(*id).clone())
        .collect();

    // The script may list the nodes in any order.
    let mut expected = nodes.to_vec();
    expected.sort_by_key(|name| actual.iter().position(|p| p == name));
    let holds = actual == expected && votes.witness_has_vote() == witness;
    if holds {
        Ok(())
    } else {
        Err(Mismatch::Votes { nodes: actual, witness: votes.witness_has_vote() })
    }
}

fn witness_host(state: &ClusterState) -> Option<String> {
    let host = state.quorum.witness.as_ref()?.host?;
    state.nodes.get(&host.node).map(|n| n.config.name.clone())
}

fn quorate_state(world: &World) -> Result<&ClusterState, Mismatch> {
    world.quorate_state().ok_or(Mismatch::NoQuorum)
}

fn check_state(
    state: &ClusterState,
    name: &str,
    expected: &str,
    on: Option<&str>,
) -> Result<(), Mismatch> {
    let (actual, owner) = match (state.find_group(name), state.find_resource(name)) {
        (Some(group), _) => (state.displayed_group_state(group.id).as_str(), group.owner),
        (None, Some(resource)) => {
            let owner = state.groups.get(&resource.group).map_or(NodeId(0), |g| g.owner);
            (state.displayed_state(resource).client_name(), owner)
        }
        (None, None) => return Err(Mismatch::ObjectDeleted { name: name.to_owned() }),
    };

    let owner = state.node_name(owner);
    let holds = actual == expected && on.is_none_or(|on| on == owner);
    if holds {
        return Ok(());
    }

    let resources: Vec<_> = match state.find_group(name) {
        Some(group) => state.resources_of(group.id).collect(),
        None => Vec::from_iter(state.find_resource(name)),
    };
    let failures = resources.into_iter().filter_map(|resource| {
        Some((resource.config.name.clone(), resource.last_cause.as_ref()?.to_string()))
    });
    let failures = failures.collect();
    Err(Mismatch::ObjectState { name: name.to_owned(), state: actual.to_owned(), owner, failures })
}

/// Checks that the owner of a group or a resource runs what the cluster shows as online.
fn check_really_online(world: &World, name: &str) -> Result<(), Mismatch> {
    let state = quorate_state(world)?;
    let resources: Vec<_> = match state.find_group(name) {
        Some(group) => state.resources_of(group.id).collect(),
        None => Vec::from_iter(state.find_resource(name)),
    };
    for resource in resources.into_iter().filter(|item| item.state == ResourceState::Online) {
        let owner = state.groups.get(&resource.group).map_or(NodeId(0), |group| group.owner);
        if !world.machines().get(&owner).is_some_and(|machine| machine.serves(resource.id)) {
            return Err(Mismatch::NotRunning {
                name: name.to_owned(),
                owner: state.node_name(owner),
            });
        }
    }
    Ok(())
}

/// Checks that `resource` actually runs in the node's monitors; with `None`, that nothing does.
fn check_running(world: &World, node: &str, resource: Option<&str>) -> Result<(), Mismatch> {
    let machine =
        world.machines().values().find(|m| m.name == node).ok_or(Mismatch::NoSuchMachine)?;
    let name =
        |id: &Guid| world.newest_state().map_or_else(|| id.to_string(), |s| s.resource_name(*id));
    let running: Vec<String> =
        machine.instances.iter().filter(|(_, i)| i.is_running).map(|(id, _)| name(id)).collect();

    let holds =
        resource.map_or(running.is_empty(), |expected| running.iter().any(|r| r == expected));
    if holds {
        Ok(())
    } else {
        Err(Mismatch::Running { node: node.to_owned(), resources: running })
    }
}
