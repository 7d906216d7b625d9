//! The rules: how many votes are needed, who keeps quorum, and how votes move when the membership
//! does.
//!
//! With dynamic quorum the cluster removes a departed node's vote and restores it on return, and it
//! keeps the number of votes odd, so that every split into two leaves one side with more than half.
//! That is how a cluster can shrink to its last node, one failure at a time. It does not help when
//! half or more of the votes are lost at once.

use clusreg::VecSet;
use serde::{Deserialize, Serialize};
use wolfden_api::NodeId;

use super::model::{NodeVote, Voter, Votes, WitnessVote};

/// With a witness, dynamic quorum leaves at least this many votes.
const MIN_VOTES_WITH_WITNESS: usize = 3;

/// A partition's access to the witness.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WitnessAccess {
    /// A node in this partition won the arbitration, and so the witness's vote.
    Owned,
    /// It answers, and may be arbitrated for.
    Reachable,
    /// It does not answer.
    Unreachable,
}

/// A partition's quorum status.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum QuorumStatus {
    /// It has more than half of the votes.
    Quorate,
    /// Only the witness's vote is missing ("one off quorum"): arbitrate within the time limit.
    NeedsWitness,
    /// It has too few votes and cannot reach enough, so it stops (event 1177).
    Lost,
}

/// How many votes keep quorum: strictly more than half of those in force (reference 7.5). With no
/// vote in force that is one, which nobody has.
#[must_use]
pub fn votes_needed(votes: &Votes) -> usize {
    votes.total() / 2 + 1
}

/// The quorum status of the partition of mutually `reachable` nodes. Every node evaluates this
/// after each loss of contact, using the last agreed votes. Unknown node ids are ignored; a
/// partition with no nodes is `Lost`, whatever it owns.
#[must_use]
pub fn quorum_status(
    votes: &Votes,
    reachable: &VecSet<NodeId>,
    witness: WitnessAccess,
) -> QuorumStatus {
    if !reachable.iter().any(|id| votes.nodes.contains_key(id)) {
        return QuorumStatus::Lost;
    }

    let node_votes = reachable.iter().filter(|id| votes.has_vote(**id)).count();
    let with_witness = node_votes + usize::from(votes.witness_has_vote());
    let needed = votes_needed(votes);
    if node_votes >= needed {
        return QuorumStatus::Quorate;
    }

    match witness {
        WitnessAccess::Owned if with_witness >= needed => QuorumStatus::Quorate,
        WitnessAccess::Reachable if with_witness >= needed => QuorumStatus::NeedsWitness,
        WitnessAccess::Owned | WitnessAccess::Reachable | WitnessAccess::Unreachable => {
            QuorumStatus::Lost
        }
    }
}

/// The target votes for the membership `up`, after a membership change or after the witness is lost
/// or returns. `witness_healthy` says whether this partition can use the witness.
///
/// Only a partition with quorum may adopt them. Nothing changes if it has no voting node: the last
/// vote is never removed, and in a node-based model the witness never votes alone.
///
/// The rules of reference 7.5, with dynamic quorum:
/// - A node votes when it may (`NodeWeight`) and is up.
/// - With a witness there are never fewer than three votes: the witness and absent nodes keep
///   theirs.
/// - An even number of nodes and a healthy witness: the witness votes too. An odd number: it does
///   not.
/// - An even number and no healthy witness: one of them gives up its vote. It is the one that
///   `LowerQuorumPriorityNodeID` names, if it is among them, and otherwise the one with the lowest
///   id. No rule is published, but that is what real clusters of two nodes did
///   (docs/reference/conformance.md).
///
/// Without dynamic quorum every configured vote is counted, always.
#[must_use]
pub fn rebalance(votes: &Votes, up: &VecSet<NodeId>, witness_healthy: bool) -> Votes {
    if !votes.dynamic_quorum {
        return all_configured_votes(votes);
    }
    let mut voting: VecSet<NodeId> = up.iter().copied().filter(|id| may_vote(votes, *id)).collect();
    if voting.is_empty() {
        return votes.clone();
    }
    if let Some(minimum) = minimum_votes(votes, &voting, witness_healthy) {
        return minimum;
    }

    let is_even = voting.len().is_multiple_of(2);
    let witness_votes = votes.witness.is_some() && witness_healthy && is_even;
    if is_even && !witness_votes {
        let named = votes.lower_priority.filter(|id| voting.contains(id));
        let lowered = named.or_else(|| voting.first().copied());
        voting.retain(|id| Some(*id) != lowered);
    }

    let mut next = votes.clone();
    for (id, node) in &mut next.nodes {
        node.dynamic = voting.contains(id);
    }
    if let Some(witness) = &mut next.witness {
        witness.dynamic = witness_votes;
    }
    assert!(next.total() % 2 == 1, "dynamic quorum leaves an odd number of votes: {next:?}");
    next
}

/// Three votes, for fewer than three `voting` nodes and a witness (Microsoft, "Behavior of Dynamic
/// Witness on Windows Server 2012 R2 Failover Clustering"). Absent voters keep their votes, lowest
/// ids first, but none is given one. `None`: the rule does not apply, or three votes cannot be had.
fn minimum_votes(votes: &Votes, voting: &VecSet<NodeId>, witness_healthy: bool) -> Option<Votes> {
    if voting.len() >= MIN_VOTES_WITH_WITNESS {
        return None;
    }
    let mut next = votes.clone();
    let witness = next.witness.as_mut()?;
    witness.dynamic |= witness_healthy;

    let missing = MIN_VOTES_WITH_WITNESS - voting.len() - usize::from(witness.dynamic);
    let absent =
        votes.nodes.keys().copied().filter(|id| votes.has_vote(*id) && !voting.contains(id));
    let retained: VecSet<NodeId> = absent.take(missing).collect();
    for (id, node) in &mut next.nodes {
        node.dynamic = voting.contains(id) || retained.contains(id);
    }
    (retained.len() == missing).then_some(next)
}

/// The votes to agree on before `leaver` stops gracefully, as if it had already left. Its vote is
/// removed while it can still agree; if it held the only vote of two nodes, the other gets it
/// (reference 7.5). If no other node can vote, nothing changes and the cluster stops with it.
#[must_use]
pub fn leave(votes: &Votes, up: &VecSet<NodeId>, leaver: NodeId, witness_healthy: bool) -> Votes {
    let remaining: VecSet<NodeId> = up.iter().copied().filter(|id| *id != leaver).collect();
    rebalance(votes, &remaining, witness_healthy)
}

/// A configuration change of one vote. An entry in the replicated log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Change {
    /// Grants a vote.
    Give(Voter),
    /// Removes a vote.
    Take(Voter),
}

/// The next step from `from` towards `to`; `None` when both have the same votes in force, so `to`
/// can be adopted whole. `up` and `witness_healthy` give the voters available to agree.
///
/// Voters change one at a time so that every old majority overlaps every new one: the majorities of
/// n and n + 1 votes add up to n + 2. The order lets the voters present complete the change. Define
/// the margin as votes present minus votes absent; a majority is present while it is above 0.
/// Removing an absent vote or granting a present one raises it by one; the other two changes lower
/// it by one. Increases come first, so the margin never falls below both its initial and final
/// values. Where the witness is to vote, grants also come before a removal that would leave fewer
/// than three votes.
///
/// There is one exception: a witness has to lose its vote before another kind of witness can get
/// one. To replace it when the margin is 1 and it is present itself, wait until another voter is
/// back.
#[must_use]
pub fn next_change(
    from: &Votes,
    to: &Votes,
    up: &VecSet<NodeId>,
    witness_healthy: bool,
) -> Option<Change> {
    let before = from.voters();
    let after = to.voters();
    let is_present = |voter: &Voter| match voter {
        Voter::Node(id) => up.contains(id),
        Voter::Witness(_) => witness_healthy,
    };
    let is_replaced = |voter: &Voter| match voter {
        Voter::Node(_) => false,
        Voter::Witness(kind) => {
            to.witness_has_vote() && to.witness.is_some_and(|w| w.kind != *kind)
        }
    };

    let removed = || before.difference(&after).copied();
    let granted = || after.difference(&before).copied();
    let is_at_minimum = to.witness_has_vote() && before.len() <= MIN_VOTES_WITH_WITNESS;
    let mut steps = granted()
        .filter(|v| is_at_minimum && is_present(v))
        .map(Change::Give)
        .chain(removed().filter(|v| !is_present(v)).map(Change::Take))
        .chain(removed().filter(|v| is_present(v) && is_replaced(v)).map(Change::Take))
        .chain(granted().filter(is_present).map(Change::Give))
        .chain(removed().filter(|v| is_present(v) && !is_replaced(v)).map(Change::Take))
        .chain(granted().filter(|v| !is_present(v)).map(Change::Give));

    // The last vote stays until another one is there, and there are never two witnesses.
    steps.find(|step| match step {
        Change::Take(_) => before.len() > 1,
        Change::Give(Voter::Node(_)) => true,
        Change::Give(Voter::Witness(_)) => !from.witness_has_vote(),
    })
}

impl Votes {
    /// The configuration after a change. Granting a vote also grants eligibility; removing one
    /// leaves eligibility intact. A witness that is granted a vote becomes the witness.
    #[must_use]
    pub fn after(&self, change: Change) -> Votes {
        let mut next = self.clone();
        match change {
            Change::Give(Voter::Node(id)) => {
                next.nodes.insert(id, NodeVote { weight: true, dynamic: true });
            }
            Change::Take(Voter::Node(id)) => {
                if let Some(node) = next.nodes.get_mut(&id) {
                    node.dynamic = false;
                }
            }
            Change::Give(Voter::Witness(kind)) => {
                next.witness = Some(WitnessVote { kind, dynamic: true })
            }
            Change::Take(Voter::Witness(kind)) => {
                if let Some(witness) = next.witness.as_mut().filter(|w| w.kind == kind) {
                    witness.dynamic = false;
                }
            }
        }
        next
    }
}

fn may_vote(votes: &Votes, node: NodeId) -> bool {
    votes.nodes.get(&node).is_some_and(|n| n.weight)
}

/// Every configured vote in force.
fn all_configured_votes(votes: &Votes) -> Votes {
    let mut next = votes.clone();
    for node in next.nodes.values_mut() {
        node.dynamic = node.weight;
    }
    if let Some(witness) = &mut next.witness {
        witness.dynamic = true;
    }
    next
}
