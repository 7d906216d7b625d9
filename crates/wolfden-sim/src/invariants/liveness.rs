//! `heals`: within a minute after the faults have ended, everything that should be online runs
//! again where it should, and the voters are those that the configuration prescribes.
//!
//! The *liveness phase* is the last part of a storm (a randomized test), in which the faults have
//! ended and the cluster must settle.

use std::fmt::Write as _;

use wolfden_api::{Millis, Time};
use wolfden_engine::quorum::Model;
use wolfden_engine::state::limits::MAX_CLOCK_SKEW;
use wolfden_engine::state::{
    ClusterState, Group, GroupState, Node, NodeState, Resource, ResourceState,
};

use crate::world::World;

/// A call that hangs has certainly ended within the liveness phase if its PendingTimeout is at most
/// this.
const SHORT_PENDING_TIMEOUT: Millis = Millis(10_000);

/// Describes what has not settled; empty if everything has.
#[must_use]
pub fn unsettled(world: &World) -> String {
    let mut problems = describe_unsettled_nodes(world);
    let Some(newest) = world.newest_state() else { return problems };

    for group in newest.groups.values() {
        check_group_settled(world, newest, group, &mut problems);
    }
    for resource in
        newest.resources.values().filter(|resource| is_waiting_to_start(newest, resource))
    {
        let _ = write!(problems, "{} is {}; ", resource.config.name, resource.state.name());
    }
    problems
}

/// Like [`unsettled`], but requires only what holds for any configuration. Resources may wait to be
/// started, since delays, dependencies between groups and affinity rules can make them wait for
/// ever. A call with a long PendingTimeout or DeadlockTimeout may still be in progress.
#[must_use]
pub fn unsettled_under_any_policy(world: &World) -> String {
    let mut problems = describe_unsettled_nodes(world);
    let Some(newest) = world.newest_state() else { return problems };
    let may_hang = |resource: &Resource| {
        let mut instances = world.machines().values().filter_map(|m| m.instances.get(&resource.id));
        let is_pending = resource.state.has_call()
            && resource.config.pending_timeout.is_none_or(|limit| limit > SHORT_PENDING_TIMEOUT);
        is_pending || instances.any(|instance| instance.is_hung())
    };

    for group in newest.groups.values() {
        if !newest.resources_of(group.id).any(may_hang) {
            check_group_settled(world, newest, group, &mut problems);
        }
    }
    problems
}

/// Describes the nodes that are not up, lag behind the newest state or hold no lease, and reports
/// if cluster time is too far ahead of the median clock. Empty if there is no such problem.
fn describe_unsettled_nodes(world: &World) -> String {
    let mut problems = String::new();
    let Some(newest) = world.newest_state() else { return "no node has a state".to_owned() };

    for machine in
        world.machines().values().filter(|machine| newest.nodes.contains_key(&machine.id))
    {
        let Some(state) = world.state_of(machine.id) else {
            let _ = write!(problems, "node {} has no state; ", machine.id);
            continue;
        };

        if state.applied != newest.applied {
            let _ = write!(
                problems,
                "node {} is behind ({} of {}); ",
                machine.id, state.applied, newest.applied
            );
        }
        let is_quorate = machine.holds_lease(world.now());
        if !is_quorate {
            let _ = write!(problems, "node {} holds no lease; ", machine.id);
        }
    }

    let mut clocks: Vec<Time> = world.machines().values().map(|m| m.clock(world.now())).collect();
    clocks.sort_unstable();
    // Of two median clocks, the leader may use the later one.
    if let Some(median) =
        clocks.get(clocks.len() / 2).filter(|median| newest.at.since(**median) > MAX_CLOCK_SKEW)
    {
        let _ = write!(
            problems,
            "cluster time is {} ms ahead of the clocks; ",
            newest.at.since(*median).0
        );
    }

    for node in newest.nodes.values().filter(|n| n.state != NodeState::Up) {
        let _ = write!(problems, "node {} is {:?}; ", node.id, node.state);
    }
    if problems.is_empty() && !has_prescribed_voters(newest) {
        let voters = newest.quorum.voters.voters.iter().map(|voter| newest.voter_name(*voter));
        let _ = write!(problems, "the voters are {}; ", voters.collect::<Vec<_>>().join(", "));
    }
    problems
}

/// Whether a cluster whose nodes are all up has the right voters. This restates the rules of
/// docs/concepts/quorum.md, so that it does not depend on the code that it checks.
fn has_prescribed_voters(state: &ClusterState) -> bool {
    let voters = &state.quorum.voters.voters;
    let witness = state.quorum.witness.as_ref();
    let witness_works = witness.is_some_and(|witness| witness.host.is_some());
    let witness_votes = witness.is_some_and(|witness| voters.contains(&witness.voter));
    let weighted = || state.nodes.values().filter(|node| node.config.weight == 1);
    let weights = weighted().count();
    let node_votes = weighted().filter(|node| voters.contains(&node.voter)).count();

    if state.quorum.forced_by.is_some() {
        // One node is no majority beside a witness that has failed.
        return weights == 1 && witness.is_some() && !witness_works;
    }
    if state.quorum.model == Model::DiskOnly {
        return !witness_works || (witness_votes && voters.len() == 1);
    }
    if voters.len() != node_votes + usize::from(witness_votes) {
        return false;
    }

    if !state.config.dynamic_quorum {
        node_votes == weights && (witness_votes || !witness_works)
    } else if !weights.is_multiple_of(2) {
        node_votes == weights && !witness_votes
    } else if witness_works || witness_votes {
        node_votes == weights && witness_votes
    } else {
        node_votes + 1 == weights
    }
}

/// Appends to `problems` unless no move or call is in progress and exactly the resources shown as
/// online run.
fn check_group_settled(world: &World, newest: &ClusterState, group: &Group, problems: &mut String) {
    if group.moving.is_some() {
        let _ = write!(problems, "group {} is moving; ", group.config.name);
    }

    for resource in newest.resources_of(group.id) {
        let name = &resource.config.name;
        if resource.state.has_call() || resource.state == ResourceState::WaitingToGoOffline {
            let _ = write!(problems, "{name} is {}; ", resource.state.name());
        }

        let host = world
            .machines()
            .values()
            .find(|m| m.instances.get(&resource.id).is_some_and(|i| i.is_running));
        let host = host.map(|m| m.id);
        let expected_host = (resource.state == ResourceState::Online).then_some(group.owner);
        if host != expected_host {
            let _ = write!(
                problems,
                "{name} is shown as {} but runs on {host:?}; ",
                resource.state.name()
            );
        }
    }
}

/// Whether the resource still has to be started.
fn is_waiting_to_start(newest: &ClusterState, resource: &Resource) -> bool {
    let group = newest.groups.get(&resource.group);
    let on_paused = group.and_then(|g| newest.nodes.get(&g.owner)).is_some_and(|n| n.paused);
    let group_failed = group.is_some_and(|g| newest.group_state(g.id) == GroupState::Failed);
    let is_online =
        |id| newest.resources.get(&id).is_some_and(|r| r.state == ResourceState::Online);

    // A group stays offline if every node is paused or is not a possible owner (MS-CMRP
    // 3.1.4.2.25).
    let is_host = |node: &Node| {
        !node.paused && newest.resource_excluding_node(resource.group, node.id).is_none()
    };
    let has_host = newest.nodes.values().any(is_host);
    let can_start = has_host
        && !on_paused
        && !group_failed
        && resource.config.dependencies.providers().all(is_online);

    let is_start_queued = resource.state == ResourceState::DelayRestartingResource
        || (resource.state == ResourceState::WaitingToComeOnline && !on_paused);
    if is_start_queued {
        return true;
    }
    newest.is_wanted(resource)
        && can_start
        && !is_online(resource.id)
        && !newest.unused_alternatives(resource.group).contains(&resource.id)
}
