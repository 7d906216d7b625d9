//! Each simulated node's own situation: which votes it can reach, whether it has quorum, and what
//! really runs on it.
//!
//! A snapshot shows only one node's view. A lesson's diagram shows both sides of a partition, so it
//! needs the view of every node.

use serde::Serialize;
use wolfden_api::NodeId;
use wolfden_engine::quorum::votes_needed;
use wolfden_engine::state::ClusterState;
use wolfden_sim::World;
use wolfden_sim::machine::Machine;

/// One node, as the simulator knows it.
#[derive(Debug, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct NodeVotes {
    name: String,
    status: Status,
    /// The votes in force, as far as this node knows. Empty if it does not run.
    votes: Vec<Vote>,
    /// How many of them are a majority.
    needed: usize,
    /// The groups that have a resource running on this node, excluding the core groups.
    groups: Vec<String>,
    /// The nodes to which its link is cut.
    cut_from: Vec<String>,
    is_storage_cut: bool,
    holds_witness: bool,
    /// Its call of Arbitrate has not returned yet.
    is_arbitrating: bool,
}

#[derive(Clone, Copy, Debug, Serialize)]
enum Status {
    Stopped,
    Frozen,
    HasQuorum,
    /// The node cannot reach a majority, but its lease has not run out yet.
    NotNoticed,
    /// The node has no quorum, but for now keeps its resources running and starts nothing new
    /// (docs/internals/membership.md).
    InGrace,
    NoQuorum,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "PascalCase")]
struct Vote {
    /// `None`: the witness.
    node: Option<String>,
    /// The voter runs, and its link works.
    is_reachable: bool,
}

/// All nodes, in the order of their ids.
pub(crate) fn all_nodes(world: &World) -> Vec<NodeVotes> {
    world.machines().values().map(|machine| node_votes(world, machine)).collect()
}

/// Combines the votes that a node believes to be in force with the simulator's knowledge of which
/// voters it can really reach. This reveals a lost majority before the node itself notices.
fn node_votes(world: &World, machine: &Machine) -> NodeVotes {
    let state = world.state_of(machine.id);
    let votes = state.map_or_else(Vec::new, |state| reachable_votes(world, machine.id, state));
    let needed = state.map_or(0, |state| votes_needed(&state.votes_in_force()));
    let reaches_majority = votes.iter().filter(|vote| vote.is_reachable).count() >= needed;

    let status = match &machine.engine {
        None => Status::Stopped,
        Some(_) if machine.frozen => Status::Frozen,
        Some(_) if machine.is_quorate(world.now()) && reaches_majority => Status::HasQuorum,
        Some(_) if machine.is_quorate(world.now()) => Status::NotNoticed,
        Some(engine) if engine.is_in_grace(machine.clock(world.now())) => Status::InGrace,
        Some(_) => Status::NoQuorum,
    };

    let is_cut =
        |other: &&Machine| other.id != machine.id && !world.is_connected(machine.id, other.id);
    NodeVotes {
        name: machine.name.clone(),
        status,
        votes,
        needed,
        groups: state.map_or_else(Vec::new, |state| running_groups(machine, state)),
        cut_from: world
            .machines()
            .values()
            .filter(is_cut)
            .map(|other| other.name.clone())
            .collect(),
        is_storage_cut: world.faults().storage.contains(&machine.id),
        holds_witness: holds_witness(machine),
        is_arbitrating: machine.is_responsive() && !machine.arbitrations.is_empty(),
    }
}

fn reachable_votes(world: &World, from: NodeId, state: &ClusterState) -> Vec<Vote> {
    let in_force = state.votes_in_force();
    let reaches = |other: &Machine| {
        other.is_responsive() && (other.id == from || world.is_connected(from, other.id))
    };

    let voters = world.machines().values().filter(|machine| in_force.has_vote(machine.id));
    let mut votes: Vec<Vote> = voters
        .map(|machine| Vote { node: Some(machine.name.clone()), is_reachable: reaches(machine) })
        .collect();
    if in_force.witness_has_vote() {
        let is_reachable =
            world.machines().values().any(|machine| holds_witness(machine) && reaches(machine));
        votes.push(Vote { node: None, is_reachable });
    }
    votes
}

fn holds_witness(machine: &Machine) -> bool {
    machine.hosted_witness.as_ref().is_some_and(|witness| witness.epoch.is_some())
}

fn running_groups(machine: &Machine, state: &ClusterState) -> Vec<String> {
    let runs = |group| {
        state
            .resources_of(group)
            .any(|resource| machine.instances.get(&resource.id).is_some_and(|i| i.is_running))
    };
    let is_core = |name: &String| wolfden_sim::scenario::CORE_GROUPS.contains(&name.as_str());
    let running = state.groups.values().filter(|group| runs(group.id));
    running.map(|group| group.config.name.clone()).filter(|name| !is_core(name)).collect()
}
