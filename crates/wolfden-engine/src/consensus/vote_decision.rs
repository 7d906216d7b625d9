//! What the leader has decided about the votes, and how the other nodes learn of it.
//!
//! The decision depends on who has just responded, so it travels in the leader's messages, not in
//! the log. It holds until an entry changes something on which the votes depend.

use std::fmt;

use serde::{Deserialize, Serialize};
use wolfden_api::NodeId;

use crate::replica::VoterChange;

/// Whether the leader is going to change the votes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum VoteDecision {
    /// The votes follow the settings, the membership and the health of the witness.
    #[default]
    Unnecessary,
    /// The leader is making this change.
    Due(VoterChange),
    /// The leader holds back a change, or cannot tell yet whether it needs one.
    Blocked { change: Option<VoterChange>, by: VoteObstacle },
}

/// What keeps the leader from changing the votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum VoteObstacle {
    ClusterStopping,
    /// The node that is owed a vote must catch up first, and is not up.
    NodeAbsent,
    /// The voters that remain could not form a majority.
    NoMajority,
    /// They could, but too few have responded since the change became due.
    Responses,
    /// Some members have yet to apply the previous change.
    PreviousChange,
    /// The membership is about to change.
    LinkInDoubt,
    /// The witness is online, and its owner is about to host it.
    WitnessNotHosted,
    /// Some nodes have yet to see that they reach the witness.
    WitnessUnconfirmed,
    /// The witness loses its vote unless it responds soon.
    WitnessInDoubt,
}

/// A decision, and the log index that the leader had applied when it made it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublishedDecision {
    pub index: u64,
    pub decision: VoteDecision,
}

/// What one node knows about the leader's decision.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct VoteStatus {
    /// The index of the last entry that may have made a change of the votes necessary.
    pub changed_at: u64,
    /// `None` unless the present leader has decided since that entry.
    pub decision: Option<VoteDecision>,
}

/// The latest decision that this node has made or received.
#[derive(Debug, Default)]
pub(crate) struct KnownDecision {
    /// See [`VoteStatus::changed_at`].
    changed_at: u64,
    latest: Option<(NodeId, PublishedDecision)>,
}

impl VoteDecision {
    /// Whether the votes may still change without any further command, fault or repair.
    #[must_use]
    pub fn is_pending(self) -> bool {
        use VoteObstacle::{ClusterStopping, NoMajority, NodeAbsent};
        !matches!(
            self,
            VoteDecision::Unnecessary
                | VoteDecision::Blocked { by: ClusterStopping | NodeAbsent | NoMajority, .. }
        )
    }
}

impl KnownDecision {
    /// Outdates all decisions that were made before this entry was applied.
    pub(crate) fn on_inputs_changed(&mut self, index: u64) {
        self.changed_at = index;
    }

    /// Keeps a decision of the present leader, unless a later one has overtaken it.
    pub(crate) fn record(&mut self, leader: NodeId, new: PublishedDecision) {
        if self.latest.is_none_or(|(from, old)| from != leader || old.index <= new.index) {
            self.latest = Some((leader, new));
        }
    }

    /// A decision can arrive before the entries on which it is based, and counts only from then on.
    pub(crate) fn status(&self, leader: Option<NodeId>, applied: u64) -> VoteStatus {
        let is_current = |(from, published): &(NodeId, PublishedDecision)| {
            Some(*from) == leader && (self.changed_at..=applied).contains(&published.index)
        };
        let decision = self.latest.filter(is_current).map(|(_, published)| published.decision);
        VoteStatus { changed_at: self.changed_at, decision }
    }
}

impl fmt::Display for VoteObstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            VoteObstacle::ClusterStopping => "the cluster is stopping",
            VoteObstacle::NodeAbsent => "that node is not up",
            VoteObstacle::NoMajority => "too few of the remaining voters are present",
            VoteObstacle::Responses => "too few of the remaining voters have responded",
            VoteObstacle::PreviousChange => "some nodes have not applied the previous change",
            VoteObstacle::LinkInDoubt => "some nodes may have lost contact with each other",
            VoteObstacle::WitnessNotHosted => "no node hosts the witness yet",
            VoteObstacle::WitnessUnconfirmed => "some nodes have not reached the witness yet",
            VoteObstacle::WitnessInDoubt => "the witness may have failed",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replica::VoterId;

    #[test]
    fn decision_holds_only_for_its_leader_and_until_its_inputs_change() {
        let (leader, other) = (NodeId(1), NodeId(2));
        let due = VoteDecision::Due(VoterChange::Promote(VoterId(7)));
        let mut known = KnownDecision::default();
        known.record(leader, PublishedDecision { index: 10, decision: due });
        known.record(leader, PublishedDecision { index: 9, decision: VoteDecision::Unnecessary });

        assert_eq!(known.status(Some(leader), 9).decision, None);
        known.on_inputs_changed(10);
        assert_eq!(known.status(Some(leader), 10).decision, Some(due));
        assert_eq!(known.status(Some(other), 10).decision, None);
        assert_eq!(known.status(None, 10).decision, None);

        known.on_inputs_changed(11);
        assert_eq!(known.status(Some(leader), 11), VoteStatus { changed_at: 11, decision: None });
    }
}
