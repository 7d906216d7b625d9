//! Decides where the witness should be and what this node must do. The arbiter acts on it.

use clusreg::VecSet;

use crate::Millis;
use crate::engine::Engine;
use crate::executor;
use crate::quorum::{Standing, WitnessAccess, standing};
use crate::replica::Replica;
use crate::state::{ClusterState, NodeState, ResourceState};
use crate::{Guid, NodeId};

/// Nodes that are not the first choice fight for the witness after so many detection times without quorum,
const OTHERS_WAIT: u64 = 4;
/// and each after the one before it so many later.
const OTHERS_WAIT_EACH: u64 = 2;

/// What the situation asks of this node.
pub(crate) enum Intent {
    /// Host the witness; the sentences say why.
    Host(Vec<String>),
    /// Go on hosting it if it is here, do not fight for it otherwise.
    Keep,
    /// Go on hosting it, but give the device free for whoever is to have it.
    Free,
    /// It does not belong here; the sentence says why.
    Leave(&'static str),
}

impl Engine {
    pub(crate) fn intent(&self) -> Intent {
        let state = self.state();
        let Some(witness) = &state.quorum.witness else { return Intent::Keep };
        if self.rejoining.is_some() {
            return Intent::Leave("this node rejoins another lineage");
        }
        if self.arbiter.is_evicted {
            return Intent::Leave("this node was evicted");
        }
        if self.is_pruned(self.config.node) {
            return Intent::Leave("this node is not among those that go on");
        }
        if self.is_leaving() && self.arbiter.hosted().is_none() {
            return Intent::Leave("the service stops");
        }
        if self.is_quorate(self.now) {
            return self.intent_with_quorum(state, witness.resource);
        }
        self.intent_without_quorum(state)
    }

    /// There is quorum: the witness belongs to the owner of the quorum resource. But a vote without which there would be no
    /// quorum stays where it is until its next host has taken it: then only the device is given free, and the raised epoch
    /// ends it here.
    fn intent_with_quorum(&self, state: &ClusterState, resource: Guid) -> Intent {
        let Some(resource) = state.resources.get(&resource) else {
            return Intent::Leave("there is no quorum resource");
        };
        let owner = state.quorum_owner();
        // While nothing is under way here the two come to the same.
        let may_leave = || self.arbiter.is_busy() && !self.counts_on_witness(state);
        let leave = |why| if may_leave() { Intent::Leave(why) } else { Intent::Free };
        if owner == Some(self.config.node) {
            let is_member = executor::is_member(state, self.config.node, self.config.incarnation);
            return match resource.state {
                ResourceState::Online if is_member && !self.is_leaving() => match self.arbiter.is_busy() {
                    true => Intent::Keep,
                    false => Intent::Host(vec!["this node owns the quorum resource, which is online".to_owned()]),
                },
                ResourceState::OfflineCallIssued
                | ResourceState::OfflinePending
                | ResourceState::Terminating
                | ResourceState::Failed
                    if is_member =>
                {
                    leave("the quorum resource goes offline here")
                }
                ResourceState::Online
                | ResourceState::OfflineCallIssued
                | ResourceState::OfflinePending
                | ResourceState::Terminating
                | ResourceState::Failed
                | ResourceState::Offline
                | ResourceState::WaitingToComeOnline
                | ResourceState::OnlineCallIssued
                | ResourceState::OnlinePending
                | ResourceState::WaitingToGoOffline
                | ResourceState::DelayRestartingResource => Intent::Keep,
            };
        }
        // An owner that has fallen silent has no claim, whether or not it was declared down yet.
        let is_up = |n: NodeId| state.nodes.get(&n).is_some_and(|n| n.state == NodeState::Up && !n.leaving);
        let is_claimed = || owner.is_some_and(|o| is_up(o) && self.is_reachable(o));
        let comes_online = matches!(
            resource.state,
            ResourceState::OnlineCallIssued | ResourceState::OnlinePending | ResourceState::Online
        );
        if comes_online && is_claimed() { leave("the quorum resource belongs to another node") } else { Intent::Keep }
    }

    /// Would there be no quorum without the vote of the witness?
    pub(crate) fn counts_on_witness(&self, state: &ClusterState) -> bool {
        // A node that has left still counts as reachable for a while.
        let mut members = self.reachable();
        members.retain(|id| {
            *id == self.config.node || state.nodes.get(id).is_some_and(|node| node.state != NodeState::Down)
        });
        standing(&state.votes_in_force(), &members, WitnessAccess::Unreachable) != Standing::Keeps
    }

    /// This node, and those that it reaches and that would vote in an election.
    pub(crate) fn electors(&self) -> VecSet<NodeId> {
        let mut electors = self.reachable();
        electors.retain(|id| !self.connectivity.is_prevented(*id));
        electors
    }

    /// There is none: fight for the witness where exactly its vote is missing.
    fn intent_without_quorum(&self, state: &ClusterState) -> Intent {
        let part = self.electors();
        let votes = state.votes_in_force();
        let access = if self.arbiter.hosted().is_some() { WitnessAccess::Owned } else { WitnessAccess::Reachable };
        match standing(&votes, &part, access) {
            Standing::Keeps if self.withholds_device(state) => Intent::Host(vec![
                "no leader was elected, so the votes may have changed; the quorum resource runs here".to_owned(),
            ]),
            Standing::Keeps => Intent::Keep,
            Standing::Lost => Intent::Leave("its vote would not make a majority here"),
            Standing::NeedsWitness => {
                let has_waited = self.now.since(self.membership.started()) >= self.detection();
                let is_elsewhere = self.witness_host().is_some_and(|(host, _)| host != self.config.node);
                if self.prevented || is_elsewhere || !has_waited || self.leader_is_heard() {
                    return Intent::Keep;
                }
                if !self.is_candidate(state, &part) {
                    return Intent::Keep;
                }
                let total = votes.total();
                Intent::Host(vec![
                    format!("{} of {total} votes are here, and the witness has the one that is missing", {
                        part.iter().filter(|n| votes.has_vote(**n)).count()
                    }),
                    "this node arbitrates for it: it owned the quorum resource, or has the lowest id here".to_owned(),
                ])
            }
        }
    }

    /// In grace the quorum resource goes on defending the device. If this node has missed a change of votes that made the
    /// witness necessary, nobody else can win it.
    fn withholds_device(&self, state: &ClusterState) -> bool {
        self.participation.is_in_grace()
            && self.witness_host().is_none()
            && !self.leader_is_heard()
            && self.lease().is_some_and(|until| self.now.since(until) >= self.detection())
            && self.executor.active().any(|resource| state.is_quorum_resource(resource))
    }

    /// Has the log that this node got from the witness shown that it was evicted while it was away?
    pub(crate) fn learns_of_eviction(&self) -> bool {
        let is_current = |(first, leading): &(u64, &Replica)| leading.applied() >= *first;
        let Some((_, leading)) = self.led_from.zip(self.leading()).filter(is_current) else { return false };
        !leading.voters().has(self.config.voter)
            || self.may_grant() && !self.state().nodes.contains_key(&self.config.node)
    }

    /// Is this node the one that fights for the witness? The owner of the quorum resource, if it is in this part, else the
    /// one with the lowest id. Nodes that have missed something may each believe that of another one: so after a while the
    /// others try too, one after the other.
    fn is_candidate(&self, state: &ClusterState, part: &VecSet<NodeId>) -> bool {
        let owner = state.quorum_owner().filter(|o| part.contains(o));
        if owner.or_else(|| part.first().copied()) == Some(self.config.node) {
            return true;
        }
        let rank = part.iter().take_while(|n| **n != self.config.node).count() as u64;
        let patience = Millis(self.detection().0 * (OTHERS_WAIT + rank * OTHERS_WAIT_EACH));
        self.arbiter.needed_since.is_some_and(|since| self.now.since(since) >= patience)
    }

    /// Remembers since when exactly the vote of the witness is missing here.
    pub(crate) fn note_need(&mut self) {
        let state = self.state();
        let is_needed = state.quorum.witness.is_some()
            && !self.is_quorate(self.now)
            && standing(&state.votes_in_force(), &self.electors(), WitnessAccess::Reachable) == Standing::NeedsWitness;
        let since = self.arbiter.needed_since;
        self.arbiter.needed_since = if is_needed { since.or(Some(self.now)) } else { None };
    }

    fn leader_is_heard(&self) -> bool {
        self.leader().is_some_and(|l| self.reachable().contains(&l))
    }
}
