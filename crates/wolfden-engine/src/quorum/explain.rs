//! Explains the votes in prose: who has one or why not, how many are needed, and what the next
//! failure would do.
//!
//! The text comes from running each failure through the rules, never from separate heuristics, so
//! it matches what the cluster would do.

use std::fmt;

use clusreg::{VecMap, VecSet};
use serde::{Deserialize, Serialize};
use wolfden_api::NodeId;

use super::model::{Voter, Votes};
use super::rules::{QuorumStatus, WitnessAccess, quorum_status, rebalance, votes_needed};
use crate::wording::{join_list, pluralize};

/// Explains the votes for `cluster quorum show` and the dashboard: who has one, how many are needed
/// and present, the effect of each single failure, and how many simultaneous failures are
/// tolerated.
///
/// `up` lists the nodes in the queried partition, `witness_healthy` is whether it can use the
/// witness, and `name` returns a node's display name.
#[must_use]
pub fn explain(
    votes: &Votes,
    up: &VecSet<NodeId>,
    witness_healthy: bool,
    name: &dyn Fn(NodeId) -> String,
) -> Vec<String> {
    let explainer = Explainer { votes, up, witness_healthy, name };
    let mut sentences = explain_present(votes, up, witness_healthy, name);
    if explainer.is_running() {
        sentences.extend(explainer.describe_failures());
        sentences.push(explainer.describe_margin());
        if !votes.dynamic_quorum {
            sentences.push(
                "Dynamic quorum is off, so votes are not adjusted when nodes fail.".to_owned(),
            );
        }
    }
    sentences
}

/// Like [`explain`], but omits the effect of further failures, because that prediction assumes
/// working links and storage paths.
#[must_use]
pub fn explain_present(
    votes: &Votes,
    up: &VecSet<NodeId>,
    witness_healthy: bool,
    name: &dyn Fn(NodeId) -> String,
) -> Vec<String> {
    let explainer = Explainer { votes, up, witness_healthy, name };
    let mut sentences = vec![explainer.describe_voters()];
    sentences.extend(explainer.describe_non_voters());
    sentences.push(explainer.describe_status());
    sentences
}

/// Who has a vote and how many are needed, for a node that has no quorum. It gives no verdict: the
/// votes may have changed without this node's knowledge, so the nodes that it can reach may only
/// appear to be a majority.
#[must_use]
pub fn explain_last_known(votes: &Votes, name: &dyn Fn(NodeId) -> String) -> Vec<String> {
    let explainer = Explainer { votes, up: &VecSet::new(), witness_healthy: false, name };
    vec![
        format!("As far as this node knows, {}", explainer.describe_voters()),
        format!("Quorum requires {} of {} (more than half).", votes_needed(votes), votes.total()),
    ]
}

/// Why a node or the witness has no vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NoVote {
    DiskOnly,
    NoWeight,
    NotUp,
    /// The node is running, but is leaving or has not joined yet.
    NotMember,
    /// Only the node that has forced quorum votes.
    Forced,
    OddTotal,
    WitnessNotNeeded,
    WitnessNotReached,
    WitnessNotUsable,
}

impl NoVote {
    /// The reason as far as the votes show it; `None` if the node has a vote.
    #[must_use]
    pub fn of_node(votes: &Votes, node: NodeId, is_up: bool) -> Option<NoVote> {
        let has_weight = votes.nodes.get(&node).is_some_and(|vote| vote.weight);
        if votes.has_vote(node) {
            None
        } else if !has_weight && !votes.model().has_node_votes() {
            Some(NoVote::DiskOnly)
        } else if !has_weight {
            Some(NoVote::NoWeight)
        } else if !is_up {
            Some(NoVote::NotUp)
        } else {
            Some(NoVote::OddTotal)
        }
    }

    /// The reason for a witness without a vote, as far as its health shows it.
    #[must_use]
    pub fn of_witness(is_healthy: bool) -> NoVote {
        if is_healthy { NoVote::WitnessNotNeeded } else { NoVote::WitnessNotUsable }
    }
}

impl fmt::Display for NoVote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            NoVote::DiskOnly => "only the disk has a vote",
            NoVote::NoWeight => "NodeWeight 0",
            NoVote::NotUp => "not up",
            NoVote::NotMember => "not an active member",
            NoVote::Forced => "not counted while quorum is forced",
            NoVote::OddTotal => "vote removed to keep the total odd",
            NoVote::WitnessNotNeeded => "not needed, because the number of node votes is odd",
            NoVote::WitnessNotReached => "not reachable from every node",
            NoVote::WitnessNotUsable => "not usable",
        })
    }
}

struct Explainer<'a> {
    votes: &'a Votes,
    up: &'a VecSet<NodeId>,
    witness_healthy: bool,
    name: &'a dyn Fn(NodeId) -> String,
}

/// The result of one more failure.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum AfterFailure {
    Stops,
    /// The witness is not usable now, but has a vote, so a remaining node arbitrates for it.
    DependsOnWitness,
    /// With the votes that are then in force and needed.
    KeepsRunning {
        total: usize,
        needed: usize,
    },
}

impl Explainer<'_> {
    fn describe_voters(&self) -> String {
        let voters = self.votes.voters();
        let total = self.votes.total();
        format!(
            "{} counted: {}.",
            pluralize(total, "vote is", "votes are"),
            self.join_names(voters, "and")
        )
    }

    /// Who has no vote, with the reason.
    fn describe_non_voters(&self) -> Option<String> {
        let mut entries = Vec::new();
        for id in self.votes.nodes.keys() {
            if let Some(reason) = NoVote::of_node(self.votes, *id, self.up.contains(id)) {
                entries.push(format!("{} ({reason})", (self.name)(*id)));
            }
        }

        if let Some(vote) = self.votes.witness.filter(|vote| !vote.dynamic) {
            let reason = NoVote::of_witness(self.witness_healthy);
            entries.push(format!("the {} ({reason})", vote.kind));
        }
        (!entries.is_empty()).then(|| format!("Not currently voting: {}.", entries.join(", ")))
    }

    fn describe_status(&self) -> String {
        let total = self.votes.total();
        let needed = votes_needed(self.votes);
        let head = format!(
            "Quorum requires {needed} of {total} (more than half). Votes present: {}.",
            self.votes_present()
        );
        let tail = match quorum_status(self.votes, self.up, self.access()) {
            QuorumStatus::Quorate => " Quorum is kept.",
            QuorumStatus::NeedsWitness => {
                " Quorum is kept as long as an active node owns the witness."
            }
            QuorumStatus::Lost => {
                " Quorum is lost: the remaining nodes terminate their resources (event 1177)."
            }
        };
        head + tail
    }

    /// One sentence for each set of voters whose failure has the same outcome.
    fn describe_failures(&self) -> Vec<String> {
        let nodes = self
            .up
            .iter()
            .filter(|id| self.votes.nodes.contains_key(id))
            .map(|id| Voter::Node(*id));
        let witness = if self.witness_healthy { self.votes.witness } else { None };
        let witness = witness.map(|vote| Voter::Witness(vote.kind));
        let mut by_outcome: VecMap<AfterFailure, VecSet<Voter>> = VecMap::new();
        for voter in nodes.chain(witness) {
            by_outcome.entry(self.after_failure(voter)).or_default().insert(voter);
        }

        let sentence = |(outcome, voters): (AfterFailure, VecSet<Voter>)| {
            let names = self.join_names(voters, "or");
            match outcome {
                AfterFailure::Stops => format!("If {names} fails next, the cluster stops."),
                AfterFailure::DependsOnWitness => format!(
                    "If {names} fails next, the cluster keeps running only if a remaining node can \
                     reach the witness and wins it."
                ),
                AfterFailure::KeepsRunning { total, needed } => {
                    let remaining = pluralize(total, "vote is", "votes are");
                    format!(
                        "If {names} fails next, the cluster keeps running. After that, {remaining} \
                         counted and {needed} needed."
                    )
                }
            }
        };
        by_outcome.into_iter().rev().map(sentence).collect()
    }

    fn after_failure(&self, lost: Voter) -> AfterFailure {
        let mut up = self.up.clone();
        let mut witness_healthy = self.witness_healthy;
        match lost {
            Voter::Node(id) => {
                up.remove(&id);
            }
            Voter::Witness(_) => witness_healthy = false,
        }

        let may_win_witness = matches!(lost, Voter::Node(_))
            && quorum_status(self.votes, &up, WitnessAccess::Reachable) != QuorumStatus::Lost;
        match quorum_status(self.votes, &up, witness_access(witness_healthy)) {
            QuorumStatus::Lost if may_win_witness => AfterFailure::DependsOnWitness,
            QuorumStatus::Lost => AfterFailure::Stops,
            QuorumStatus::Quorate | QuorumStatus::NeedsWitness => {
                let next = rebalance(self.votes, &up, witness_healthy);
                AfterFailure::KeepsRunning { total: next.total(), needed: votes_needed(&next) }
            }
        }
    }

    fn describe_margin(&self) -> String {
        let lacks_witness = self.votes.witness_has_vote() && !self.witness_healthy;
        let subject =
            if lacks_witness { "Without the witness, the cluster" } else { "The cluster" };
        match self.votes_present().saturating_sub(votes_needed(self.votes)) {
            0 => format!("{subject} cannot currently tolerate the loss of any vote."),
            1 => format!("{subject} can tolerate the loss of 1 vote at a time."),
            spare => format!("{subject} can tolerate the loss of {spare} votes at a time."),
        }
    }

    fn is_running(&self) -> bool {
        quorum_status(self.votes, self.up, self.access()) != QuorumStatus::Lost
    }

    fn votes_present(&self) -> usize {
        let witness = self.witness_healthy && self.votes.witness_has_vote();
        self.up.iter().filter(|id| self.votes.has_vote(**id)).count() + usize::from(witness)
    }

    fn access(&self) -> WitnessAccess {
        witness_access(self.witness_healthy)
    }

    fn join_names(&self, voters: VecSet<Voter>, conjunction: &str) -> String {
        let names: Vec<String> = voters
            .into_iter()
            .map(|voter| match voter {
                Voter::Node(id) => (self.name)(id),
                Voter::Witness(kind) => format!("the {kind}"),
            })
            .collect();
        if names.is_empty() { "nobody".to_owned() } else { join_list(&names, conjunction) }
    }
}

fn witness_access(witness_healthy: bool) -> WitnessAccess {
    if witness_healthy { WitnessAccess::Reachable } else { WitnessAccess::Unreachable }
}
