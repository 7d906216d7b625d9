//! Enumerates the failures of a cluster, for `cluster validate --details`.
//!
//! These cases are explored from a healthy cluster: voters fail in sequence, with votes adjusted in
//! between; several fail at once; the network splits the nodes in two; a site fails. Nothing
//! recovers in the meantime. The survivors get the witness unless it has failed, since arbitration
//! is uncontested.

use clusreg::{VecMap, VecSet};
use serde::{Deserialize, Serialize};
use wolfden_api::{NodeId, Witness};

use super::layout::Layout;
use super::model::{Model, Voter, Votes, VotesError};
use super::rules::{QuorumStatus, WitnessAccess, quorum_status, rebalance};

/// The largest cluster: as many nodes as one can have.
pub const MAX_NODES: u32 = crate::state::limits::NODES as u32;
/// Up to this many nodes, all failures are tried: 7 nodes and a witness fail in some 100,000
/// orders, and each further node multiplies that by about ten.
const MAX_NODES_FOR_ALL_ORDERS: usize = 7;
/// Up to this many nodes, every split is tried, as is the failure of up to four voters. In a larger
/// cluster, at most two voters fail.
const MAX_NODES_FOR_SPLITS: usize = 12;

/// All sequences of a given number of voter failures, with votes rebalanced after each.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct SequentialFailures {
    pub nodes_lost: u32,
    /// The witness fails too, at any place in the order.
    pub witness_lost: bool,
    pub orders: u32,
    /// In how many of them the cluster was still running before the last failure.
    pub reached: u32,
    /// How many of them the cluster survives.
    pub survived: u32,
    /// The orders whose last failure stopped the cluster: `reached - survived` of them.
    pub fatal: Vec<Vec<Voter>>,
}

/// All sets of a given number of simultaneous voter failures.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct SimultaneousFailures {
    pub nodes_lost: u32,
    /// The witness fails with them.
    pub witness_lost: bool,
    /// How many such sets there are.
    pub cases: u32,
    /// How many of them the cluster survives.
    pub survived: u32,
    /// The sets that stop the cluster: `cases - survived` of them.
    pub fatal: Vec<Vec<Voter>>,
}

/// One side of a split.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Side {
    /// The side of the first node.
    Left,
    /// The other one.
    Right,
}

/// A two-way network partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Split {
    /// The side of the first node.
    pub left: VecSet<NodeId>,
    /// The others.
    pub right: VecSet<NodeId>,
    /// The side that gets the witness; `None`: neither, or there is none.
    pub witness: Option<Side>,
    /// The surviving side; `None`: neither.
    pub survivor: Option<Side>,
}

/// What happens to a site.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SiteFailureKind {
    /// It loses its power.
    Lost,
    /// Nothing passes between it and the rest.
    CutOff,
}

/// The failure of a site.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct SiteFailure {
    pub site: String,
    pub kind: SiteFailureKind,
    /// The nodes that keep running; empty: the cluster stops.
    pub survivors: VecSet<NodeId>,
}

/// What a cluster survives.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct SurvivalTable {
    pub model: Model,
    /// The votes of the whole cluster, before anything fails.
    pub start: Votes,
    /// By number of nodes that fail, first without and then with the witness. One node at least is
    /// left.
    pub one_by_one: Vec<SequentialFailures>,
    /// The simultaneous failures, in the same order as `one_by_one`.
    pub at_once: Vec<SimultaneousFailures>,
    /// Every split once for each place of the witness, smaller left sides first.
    pub splits: Vec<Split>,
    /// For each of [`Layout::sites`].
    pub sites: Vec<SiteFailure>,
}

/// Tries every combination of failures, and counts those that the cluster survives. With more than
/// 7 nodes, at most four voters fail. With more than 12 nodes, at most two fail, and splits are not
/// tried.
///
/// # Errors
/// The layout has no valid votes.
pub fn explore_layout(layout: &Layout) -> Result<SurvivalTable, VotesError> {
    let nodes = layout.nodes.len();
    if nodes > MAX_NODES_FOR_SPLITS {
        return count_failures(layout, 2);
    }
    let max_lost = if nodes <= MAX_NODES_FOR_ALL_ORDERS { MAX_NODES } else { 4 };
    let table = count_failures(layout, max_lost)?;
    Ok(SurvivalTable { splits: splits(&RunningCluster::healthy(layout)?), ..table })
}

/// The table without splits, in which at most `max_lost` voters fail.
pub(super) fn count_failures(layout: &Layout, max_lost: u32) -> Result<SurvivalTable, VotesError> {
    let healthy = RunningCluster::healthy(layout)?;
    Ok(SurvivalTable {
        model: layout.model,
        one_by_one: sequential_failures(&healthy, max_lost),
        at_once: simultaneous_failures(&healthy, max_lost),
        splits: Vec::new(),
        sites: site_failures(&healthy),
        start: healthy.votes,
    })
}

/// A cluster that has quorum.
#[derive(Clone)]
struct RunningCluster<'a> {
    layout: &'a Layout,
    votes: Votes,
    up: VecSet<NodeId>,
    /// The witness, while it is there.
    witness: Option<Witness>,
}

impl<'a> RunningCluster<'a> {
    fn healthy(layout: &'a Layout) -> Result<RunningCluster<'a>, VotesError> {
        let weights: VecMap<NodeId, bool> =
            layout.nodes.iter().map(|node| (node.id, node.has_weight)).collect();
        let votes = Votes::new(layout.model, &weights, layout.dynamic_quorum, None)?;
        Ok(RunningCluster::rebalanced(
            layout,
            votes,
            weights.keys().copied().collect(),
            layout.model.witness(),
        ))
    }

    /// The cluster once its votes have followed the membership.
    fn rebalanced(
        layout: &'a Layout,
        mut votes: Votes,
        up: VecSet<NodeId>,
        witness: Option<Witness>,
    ) -> RunningCluster<'a> {
        let outside_preferred = layout.preferred_site.as_deref().and_then(|preferred| {
            layout
                .nodes
                .iter()
                .find(|node| up.contains(&node.id) && node.site.is_some() && !node.is_at(preferred))
        });
        votes.lower_priority = layout.lower_priority.or(outside_preferred.map(|node| node.id));
        RunningCluster { layout, votes: rebalance(&votes, &up, witness.is_some()), up, witness }
    }

    /// The cluster after these voters fail simultaneously; `None` if it loses quorum.
    fn after_failure(&self, lost: &[Voter]) -> Option<RunningCluster<'a>> {
        let up: VecSet<NodeId> =
            self.up.iter().copied().filter(|id| !lost.contains(&Voter::Node(*id))).collect();
        let witness = self.witness.filter(|kind| !lost.contains(&Voter::Witness(*kind)));
        let access =
            if witness.is_some() { WitnessAccess::Reachable } else { WitnessAccess::Unreachable };
        match quorum_status(&self.votes, &up, access) {
            QuorumStatus::Lost => None,
            QuorumStatus::Quorate | QuorumStatus::NeedsWitness => {
                Some(RunningCluster::rebalanced(self.layout, self.votes.clone(), up, witness))
            }
        }
    }

    /// Everything that can fail.
    fn failure_candidates(&self) -> Vec<Voter> {
        self.up.iter().map(|id| Voter::Node(*id)).chain(self.witness.map(Voter::Witness)).collect()
    }
}

/// Identifies a row of the table. The order of the fields determines the order of the rows.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct RowKey {
    witness_lost: bool,
    nodes_lost: u32,
}

/// The row that counts the loss of these voters.
fn row_key(lost: &[Voter]) -> RowKey {
    let is_node = |voter: &&Voter| match voter {
        Voter::Node(_) => true,
        Voter::Witness(_) => false,
    };
    let nodes_lost = lost.iter().filter(is_node).count();
    RowKey {
        witness_lost: nodes_lost < lost.len(),
        nodes_lost: u32::try_from(nodes_lost).expect("at most MAX_NODES"),
    }
}

/// The keys of all rows with 1 to `max_lost` failures and a surviving node.
fn row_keys(healthy: &RunningCluster<'_>, max_lost: u32) -> Vec<RowKey> {
    let nodes = u32::try_from(healthy.up.len()).expect("at most MAX_NODES");
    let mut keys: Vec<RowKey> =
        (1..nodes).map(|nodes_lost| RowKey { witness_lost: false, nodes_lost }).collect();
    if healthy.witness.is_some() {
        keys.extend((0..nodes).map(|nodes_lost| RowKey { witness_lost: true, nodes_lost }));
    }
    keys.retain(|key| key.nodes_lost + u32::from(key.witness_lost) <= max_lost);
    keys
}

fn sequential_failures(healthy: &RunningCluster<'_>, max_lost: u32) -> Vec<SequentialFailures> {
    let nodes = u32::try_from(healthy.up.len()).expect("at most MAX_NODES");
    let empty = |RowKey { witness_lost, nodes_lost }| {
        // The nodes in any order, and the witness before, between or after them.
        let witness_positions = if witness_lost { nodes_lost + 1 } else { 1 };
        let orders = (nodes - nodes_lost + 1..=nodes).product::<u32>() * witness_positions;
        SequentialFailures {
            nodes_lost,
            witness_lost,
            orders,
            reached: 0,
            survived: 0,
            fatal: Vec::new(),
        }
    };

    let mut table: VecMap<RowKey, SequentialFailures> =
        row_keys(healthy, max_lost).into_iter().map(|key| (key, empty(key))).collect();
    explore_orders(healthy, &mut Vec::new(), &mut table);
    table.into_values().collect()
}

/// Recursively fails each remaining voter after those in `order`, and counts the outcomes.
fn explore_orders(
    cluster: &RunningCluster<'_>,
    order: &mut Vec<Voter>,
    table: &mut VecMap<RowKey, SequentialFailures>,
) {
    for voter in cluster.failure_candidates() {
        order.push(voter);
        // There is no row for the loss of the last node.
        if let Some(entry) = table.get_mut(&row_key(order)) {
            entry.reached += 1;
            match cluster.after_failure(&[voter]) {
                None => entry.fatal.push(order.clone()),
                Some(next) => {
                    entry.survived += 1;
                    explore_orders(&next, order, table);
                }
            }
        }
        order.pop();
    }
}

fn simultaneous_failures(healthy: &RunningCluster<'_>, max_lost: u32) -> Vec<SimultaneousFailures> {
    let empty = |RowKey { witness_lost, nodes_lost }| SimultaneousFailures {
        nodes_lost,
        witness_lost,
        cases: 0,
        survived: 0,
        fatal: Vec::new(),
    };
    let mut table: VecMap<RowKey, SimultaneousFailures> =
        row_keys(healthy, max_lost).into_iter().map(|key| (key, empty(key))).collect();

    for lost in subsets(&healthy.failure_candidates(), max_lost as usize) {
        if let Some(entry) = table.get_mut(&row_key(&lost)) {
            entry.cases += 1;
            match healthy.after_failure(&lost) {
                None => entry.fatal.push(lost),
                Some(_) => entry.survived += 1,
            }
        }
    }
    table.into_values().collect()
}

/// Lists every partition of the nodes into two sides, and which side keeps quorum. If there is a
/// witness, each partition appears three times: with the witness on the left, on the right and
/// unreachable.
fn splits(healthy: &RunningCluster<'_>) -> Vec<Split> {
    let ids: Vec<NodeId> = healthy.up.iter().copied().collect();
    let Some((first, others)) = ids.split_first() else { return Vec::new() };
    let mut witness_sides = vec![None];
    if healthy.witness.is_some() {
        witness_sides = vec![Some(Side::Left), Some(Side::Right), None];
    }

    let mut splits = Vec::new();
    for with_first in subsets(others, others.len()) {
        let left: VecSet<NodeId> = with_first.iter().copied().chain([*first]).collect();
        let right: VecSet<NodeId> = healthy.up.difference(&left).copied().collect();
        if right.is_empty() {
            continue;
        }

        for witness in &witness_sides {
            let keeps = |side: Side, nodes: &VecSet<NodeId>| {
                let access = if *witness == Some(side) {
                    WitnessAccess::Owned
                } else {
                    WitnessAccess::Unreachable
                };
                quorum_status(&healthy.votes, nodes, access) == QuorumStatus::Quorate
            };
            let survivor = match (keeps(Side::Left, &left), keeps(Side::Right, &right)) {
                (true, true) => {
                    panic!(
                        "both sides of a split keep quorum: {left:?} and {right:?} of {:?}",
                        healthy.votes
                    )
                }
                (true, false) => Some(Side::Left),
                (false, true) => Some(Side::Right),
                (false, false) => None,
            };
            splits.push(Split {
                left: left.clone(),
                right: right.clone(),
                witness: *witness,
                survivor,
            });
        }
    }

    splits.sort_by_key(|split| split.left.len());
    splits
}

/// The outcomes of a power loss and of a network cut at each site with nodes. The witness counts
/// for the side on which it is located.
fn site_failures(healthy: &RunningCluster<'_>) -> Vec<SiteFailure> {
    let layout = healthy.layout;
    let mut failures = Vec::new();
    for site in layout.sites() {
        // The nodes inside or outside the site, if they have quorum by themselves.
        let survivors = |is_inside: bool| {
            let side = layout.nodes.iter().filter(|node| node.is_at(site) == is_inside);
            let side: VecSet<NodeId> = side.map(|node| node.id).collect();
            let has_witness = layout.has_witness_at(site) == is_inside;
            let access =
                if has_witness { WitnessAccess::Owned } else { WitnessAccess::Unreachable };
            (quorum_status(&healthy.votes, &side, access) == QuorumStatus::Quorate).then_some(side)
        };

        let outcomes = [
            (SiteFailureKind::Lost, survivors(false)),
            (SiteFailureKind::CutOff, survivors(false).or_else(|| survivors(true))),
        ];
        failures.extend(outcomes.map(|(kind, side)| SiteFailure {
            site: site.to_owned(),
            kind,
            survivors: side.unwrap_or_default(),
        }));
    }
    failures
}

/// Every subset of up to `max_len` elements, the empty one too, in the order of the elements.
fn subsets<T: Copy>(elements: &[T], max_len: usize) -> Vec<Vec<T>> {
    let mut subsets: Vec<Vec<T>> = vec![Vec::new()];
    for element in elements {
        let extended: Vec<Vec<T>> = subsets
            .iter()
            .filter(|set| set.len() < max_len)
            .map(|set| set.iter().copied().chain([*element]).collect())
            .collect();
        subsets.extend(extended);
    }
    subsets
}
