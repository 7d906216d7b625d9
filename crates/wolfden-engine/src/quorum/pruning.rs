//! Pruning: which nodes continue when they cannot all reach each other (reference 7.3, stage 3).

use std::ops::{BitAnd, BitOr, Sub};

use serde::{Deserialize, Serialize};
use wolfden_api::NodeId;

/// The search for the largest fully connected set is exponential at worst. It is cut off after this
/// many steps, the same on every node, and the best set so far is taken.
const MAX_STEPS: u32 = 20_000;

/// A set of the node ids 1 to 64.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct NodeSet(u64);

impl NodeSet {
    pub const EMPTY: NodeSet = NodeSet(0);
    pub const ALL: NodeSet = NodeSet(u64::MAX);

    /// Empty for an id that is out of range.
    #[must_use]
    pub fn single(node: NodeId) -> NodeSet {
        NodeSet(1_u64.checked_shl(node.0.wrapping_sub(1)).unwrap_or(0))
    }

    #[must_use]
    pub fn contains(self, node: NodeId) -> bool {
        self.intersects(NodeSet::single(node))
    }

    #[must_use]
    pub fn intersects(self, other: NodeSet) -> bool {
        self.0 & other.0 != 0
    }

    #[must_use]
    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    #[must_use]
    pub fn len(self) -> u32 {
        self.0.count_ones()
    }

    /// In ascending order.
    pub fn iter(self) -> impl Iterator<Item = NodeId> {
        // `rest & (rest - 1)` clears the lowest set bit.
        let rests = std::iter::successors(Some(self.0), |rest| Some(rest & rest.checked_sub(1)?));
        rests.take_while(|rest| *rest != 0).map(|rest| NodeId(rest.trailing_zeros() + 1))
    }
}

impl FromIterator<NodeId> for NodeSet {
    fn from_iter<T: IntoIterator<Item = NodeId>>(nodes: T) -> NodeSet {
        nodes.into_iter().fold(NodeSet::EMPTY, |set, node| set | NodeSet::single(node))
    }
}

impl BitOr for NodeSet {
    type Output = NodeSet;
    fn bitor(self, other: NodeSet) -> NodeSet {
        NodeSet(self.0 | other.0)
    }
}

impl BitAnd for NodeSet {
    type Output = NodeSet;
    fn bitand(self, other: NodeSet) -> NodeSet {
        NodeSet(self.0 & other.0)
    }
}

impl Sub for NodeSet {
    type Output = NodeSet;
    fn sub(self, other: NodeSet) -> NodeSet {
        NodeSet(self.0 & !other.0)
    }
}

/// Which nodes can reach each other.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConnectivityGraph {
    /// The nodes that at least one node can reach.
    pub alive: NodeSet,
    /// Pairs of live nodes in which one cannot reach the other.
    pub lost_links: Vec<(NodeId, NodeId)>,
    /// The nodes that cannot reach the quorum device.
    pub without_witness: NodeSet,
}

/// What pruning takes from the cluster state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MembershipView {
    /// The nodes that are up.
    pub members: NodeSet,
    /// The nodes that have a vote, up or not.
    pub voters: NodeSet,
    pub witness_has_vote: bool,
    /// The owner of the quorum resource, if there is one.
    pub witness_owner: NodeSet,
}

/// The fully connected set that survives; empty if none has quorum.
///
/// Among the sets with quorum, prefers one that does not depend on an unreachable witness, then the
/// one with the most members, the most nodes, the owner of the witness, the lowest ids. Microsoft
/// documents that members must all hear each other; that the largest set stays is inferred.
#[must_use]
pub fn surviving_set(graph: &ConnectivityGraph, view: MembershipView) -> NodeSet {
    let total = view.voters.len() + u32::from(view.witness_has_vote);
    let has_quorum =
        |set: NodeSet, witness: bool| 2 * ((set & view.voters).len() + u32::from(witness)) > total;
    // No subset ranks above its superset, which is what bounds the search.
    let rank = |set: NodeSet| {
        let is_viable =
            has_quorum(set, view.witness_has_vote && !(set - graph.without_witness).is_empty());
        (
            is_viable,
            (set & view.members).len(),
            set.len(),
            set & view.witness_owner,
            // Reversed, so that the set with the lowest ids ranks highest.
            set.0.reverse_bits(),
        )
    };

    let mut unreachable = [NodeSet::EMPTY; 64];
    let slot = |node: NodeId| node.0.wrapping_sub(1) as usize % 64;
    for (a, b) in graph.lost_links.iter().flat_map(|(a, b)| [(*a, *b), (*b, *a)]) {
        unreachable[slot(a)] = unreachable[slot(a)] | NodeSet::single(b);
    }

    let mut best = NodeSet::EMPTY;
    let mut stack = vec![graph.alive];
    for _ in 0..MAX_STEPS {
        let Some(set) = stack.pop() else { break };
        if !has_quorum(set, view.witness_has_vote) || rank(set) <= rank(best) {
            continue;
        }

        let conflicts = set
            .iter()
            .map(|node| (node, unreachable[slot(node)] & set))
            .filter(|(_, lost)| !lost.is_empty());
        // Branch: drop either the worst connected node (tried first) or all nodes that it cannot
        // reach.
        match conflicts.max_by_key(|(_, lost)| lost.len()) {
            Some((node, lost)) => stack.extend([set - lost, set - NodeSet::single(node)]),
            None => best = set,
        }
    }
    best
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes(ids: impl IntoIterator<Item = u32>) -> NodeSet {
        ids.into_iter().map(NodeId).collect()
    }

    fn assert_survivors(
        count: u32,
        lost: &[(u32, u32)],
        owner: Option<u32>,
        without_witness: &[u32],
        expected: NodeSet,
    ) {
        let all = nodes(1..=count);
        let lost_links = lost.iter().map(|(a, b)| (NodeId(*a), NodeId(*b))).collect();
        let graph = ConnectivityGraph {
            alive: all,
            lost_links,
            without_witness: nodes(without_witness.iter().copied()),
        };
        let view = MembershipView {
            members: all,
            voters: all,
            witness_has_vote: owner.is_some(),
            witness_owner: nodes(owner),
        };
        assert_eq!(surviving_set(&graph, view), expected, "{lost:?}");
    }

    #[test]
    fn ties_prefer_witness_owner_then_lowest_ids() {
        assert_survivors(3, &[(2, 3)], None, &[], nodes([1, 2]));
        assert_survivors(4, &[(2, 3)], Some(3), &[], nodes([1, 3, 4]));
    }

    #[test]
    fn partition_that_reaches_the_witness_is_preferred() {
        let chain = [(1, 3), (1, 4), (2, 4)];
        assert_survivors(4, &chain, Some(1), &[], nodes([1, 2]));
        assert_survivors(4, &chain, Some(1), &[1, 2], nodes([2, 3]));
    }

    #[test]
    fn sixty_four_nodes_with_many_lost_links() {
        // 31 separate links: one end of each has to go, and there are 2^31 ways to choose.
        let pairs: Vec<_> = (1..=31).map(|n| (2 * n - 1, 2 * n)).collect();
        assert_survivors(64, &pairs, None, &[], nodes((1..=63).step_by(2).chain([64])));
        // Two sites that only n64 connects.
        let sites: Vec<_> = (1..=30).flat_map(|a| (31..=63).map(move |b| (a, b))).collect();
        assert_survivors(64, &sites, None, &[], nodes(31..=64));
    }
}
