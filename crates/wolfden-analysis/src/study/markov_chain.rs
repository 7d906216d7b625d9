//! The availability of a cluster whose failovers take no time, exactly: the stationary distribution
//! of a Markov chain.
//!
//! Nodes and the witness fail and are repaired independently, after exponentially distributed
//! times. A state says what is up, who votes, and who has the newest configuration. The cluster
//! runs while the voters that are up have quorum and one of them can read that configuration: a
//! node of the last membership, or a disk. A file share holds no copy (reference 07).

use std::collections::BTreeMap;

use clusreg::VecSet;
use wolfden_api::{NodeId, Witness};
use wolfden_engine::quorum::{self, QuorumStatus, Voter, Votes, WitnessAccess};

use super::availability::Rate;

/// With more nodes the chain has too many states.
const MAX_NODES: usize = 7;
const MAX_ITERATIONS: usize = 5_000;
/// The iteration ends when the probabilities together change by less.
const TOLERANCE: f64 = 1e-12;
/// The weight of a new value against the old one. Below 1, so that the iteration cannot oscillate.
const RELAXATION: f64 = 0.9;

/// What fails or is repaired.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unit {
    Node(NodeId),
    Witness,
}

/// A state of the chain.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct State {
    up: VecSet<NodeId>,
    is_witness_up: bool,
    voters: VecSet<Voter>,
    /// The last membership.
    current_nodes: VecSet<NodeId>,
    /// The witness is a disk, and was up with the last membership.
    is_disk_current: bool,
    pub(super) has_quorum: bool,
}

impl State {
    /// A cluster that runs with these nodes and votes.
    pub(super) fn running(votes: &Votes, up: VecSet<NodeId>, is_witness_up: bool) -> State {
        State {
            voters: quorum::rebalance(votes, &up, is_witness_up).voters(),
            current_nodes: up.clone(),
            up,
            is_witness_up,
            is_disk_current: is_witness_up
                && votes.witness.is_some_and(|witness| witness.kind == Witness::Disk),
            has_quorum: true,
        }
    }

    /// The state after `unit` has failed or has been repaired. `configured` says who may vote.
    pub(super) fn after(&self, configured: &Votes, unit: Unit) -> State {
        let mut next = self.clone();
        match unit {
            Unit::Node(node) if self.up.contains(&node) => next.up.retain(|other| *other != node),
            Unit::Node(node) => next.up.extend([node]),
            Unit::Witness => next.is_witness_up = !self.is_witness_up,
        }

        let mut votes = configured.clone();
        for (id, vote) in &mut votes.nodes {
            vote.dynamic = self.voters.contains(&Voter::Node(*id));
        }
        if let Some(witness) = &mut votes.witness {
            witness.dynamic = self.voters.contains(&Voter::Witness(witness.kind));
        }

        let access =
            if next.is_witness_up { WitnessAccess::Owned } else { WitnessAccess::Unreachable };
        let has_newest_config = !next.up.is_disjoint(&self.current_nodes)
            || (self.is_disk_current && next.is_witness_up);
        match has_newest_config
            && quorum::quorum_status(&votes, &next.up, access) == QuorumStatus::Quorate
        {
            true => State::running(&votes, next.up, next.is_witness_up),
            false => State { has_quorum: false, ..next },
        }
    }

    fn is_up(&self, unit: Unit) -> bool {
        match unit {
            Unit::Node(node) => self.up.contains(&node),
            Unit::Witness => self.is_witness_up,
        }
    }
}

/// The long-run share of the time with quorum. `None`: there are too many nodes, or the solution
/// does not converge.
pub(super) fn availability(
    start: &State,
    configured: &Votes,
    node: Rate,
    witness: Rate,
) -> Option<f64> {
    if start.up.len() > MAX_NODES {
        return None;
    }

    let nodes = start.up.iter().map(|id| (Unit::Node(*id), node));
    let all = nodes.chain(configured.witness.map(|_| (Unit::Witness, witness)));
    let units: Vec<(Unit, Rate)> = all.filter(|(_, rate)| rate.mtbf_s > 0).collect();
    if units.is_empty() {
        return Some(1.0);
    }

    // Find all reachable states, breadth first.
    let mut states = vec![start.clone()];
    let mut numbers = BTreeMap::from([(start.clone(), 0)]);
    // For each state: the states that lead to it with their rates, and the sum of the rates at
    // which it is left.
    let mut incoming: Vec<Vec<(usize, f64)>> = vec![Vec::new()];
    let mut exit_rates: Vec<f64> = Vec::new();
    while let Some(state) = states.get(exit_rates.len()).cloned() {
        let source = exit_rates.len();
        let mut exit_rate = 0.0;
        for (unit, rate) in &units {
            let mean_s = if state.is_up(*unit) { rate.mtbf_s } else { rate.mttr_s };
            let target =
                *numbers.entry(state.after(configured, *unit)).or_insert_with_key(|next| {
                    states.push(next.clone());
                    incoming.push(Vec::new());
                    states.len() - 1
                });
            incoming[target].push((source, 1.0 / mean_s as f64));
            exit_rate += 1.0 / mean_s as f64;
        }
        exit_rates.push(exit_rate);
    }

    let probabilities = stationary_distribution(&incoming, &exit_rates)?;
    Some(
        states
            .iter()
            .zip(probabilities)
            .filter(|(state, _)| state.has_quorum)
            .map(|(_, share)| share)
            .sum(),
    )
}

/// Solves the balance equations by Gauss-Seidel iteration.
fn stationary_distribution(incoming: &[Vec<(usize, f64)>], exit_rates: &[f64]) -> Option<Vec<f64>> {
    let mut shares = vec![1.0 / incoming.len() as f64; incoming.len()];
    for _ in 0..MAX_ITERATIONS {
        let mut change = 0.0;
        for (state, (sources, exit_rate)) in incoming.iter().zip(exit_rates).enumerate() {
            let inflow: f64 = sources.iter().map(|(source, rate)| shares[*source] * rate).sum();
            let step = RELAXATION * (inflow / exit_rate - shares[state]);
            shares[state] += step;
            change += step.abs();
        }

        let sum: f64 = shares.iter().sum();
        for share in &mut shares {
            *share /= sum;
        }
        if change < TOLERANCE {
            return Some(shares);
        }
    }
    None
}
