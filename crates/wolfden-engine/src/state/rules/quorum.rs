//! Votes and the witness (reference 7.4). The rules for the witness also apply to one that is being
//! replaced, until it has lost its vote.

use wolfden_api::Refusal;
use wolfden_api::codes::win32;

use super::Verdict;
use crate::state::{ClusterState, Resource};

pub(super) fn some_node_votes(state: &ClusterState) -> Verdict {
    let has_voter = state.nodes.values().any(|node| node.config.weight == 1 && !node.evicting);
    if has_voter || !state.quorum.model.has_node_votes() {
        return Ok(());
    }
    let text = "No node would have a vote; give a node that stays NodeWeight 1 first.";
    Err(Refusal::new(win32::ERROR_CLUSTER_INVALID_NODE_WEIGHT, text))
}

/// The witness has neither providers nor dependents (MS-CMRP 3.1.4.2.20).
pub(super) fn witness_has_no_dependencies(state: &ClusterState) -> Verdict {
    for witness in witnesses(state) {
        let dependent =
            state.resources_of(witness.group).find(|r| r.config.dependencies.contains(witness.id));
        let problem = if let Some(provider) = witness.config.dependencies.providers().next() {
            format!("depend on '{}'", state.resource_name(provider))
        } else if let Some(dependent) = dependent {
            format!("be a dependency of '{}'", dependent.config.name)
        } else {
            continue;
        };
        return Err(refusal(witness, win32::ERROR_DEPENDENCY_NOT_ALLOWED, &problem));
    }
    Ok(())
}

pub(super) fn witness_runs_on_every_node(state: &ClusterState) -> Verdict {
    for witness in witnesses(state) {
        if let Some(node) = state.nodes.values().find(|node| !witness.has_possible_owner(node.id)) {
            let problem = format!("lack '{}' as a possible owner", node.config.name);
            return Err(refusal(witness, win32::ERROR_INVALID_OPERATION_ON_QUORUM, &problem));
        }
    }
    Ok(())
}

/// Reference 05.5.
pub(super) fn witness_is_not_in_maintenance(state: &ClusterState) -> Verdict {
    match witnesses(state).find(|witness| witness.config.in_maintenance) {
        Some(witness) => {
            Err(refusal(witness, win32::ERROR_CLUSTER_INVALID_REQUEST, "be in maintenance mode"))
        }
        None => Ok(()),
    }
}

/// With Disk Only, a PersistentState of 0 would stop the cluster.
pub(super) fn only_voter_stays_online(state: &ClusterState) -> Verdict {
    match state.chosen_quorum_resource() {
        Some(disk) if !state.quorum.model.has_node_votes() && !state.is_wanted(disk) => {
            let problem = "be offline while it has the only vote";
            Err(refusal(disk, win32::ERROR_INVALID_OPERATION_ON_QUORUM, problem))
        }
        _ => Ok(()),
    }
}

/// With Disk Only, the disk has the only vote and the authoritative database.
pub(super) fn only_voter_stays_in_place(state: &ClusterState, before: &ClusterState) -> Verdict {
    let is_only_voter = [before, state].iter().all(|state| !state.quorum.model.has_node_votes());
    match state.quorum_resource() {
        Some(disk) if is_only_voter && state.moved_witness().is_some() => {
            let problem = "change its location while it has the only vote";
            Err(refusal(disk, win32::ERROR_INVALID_OPERATION_ON_QUORUM, problem))
        }
        _ => Ok(()),
    }
}

fn witnesses(state: &ClusterState) -> impl Iterator<Item = &Resource> {
    let successor = state.quorum.successor.and_then(|(id, _)| state.resources.get(&id));
    state.quorum_resource().into_iter().chain(successor)
}

fn refusal(witness: &Resource, code: u32, problem: &str) -> Refusal {
    let name = &witness.config.name;
    let text = format!(
        "The quorum resource '{name}' cannot {problem}. Choose another witness (cluster quorum \
         set)."
    );
    Refusal::new(code, text).with_fact("Resource", name)
}
