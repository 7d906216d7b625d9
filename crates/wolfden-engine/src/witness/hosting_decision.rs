//! Decides where the witness should be and what this node must do. The arbiter acts on it.

use clusreg::VecSet;
use wolfden_api::{Guid, Millis, NodeId};

use crate::executor::Executor;
use crate::membership::Membership;
use crate::membership::lease::Contact;
use crate::quorum::{QuorumStatus, WitnessAccess, quorum_status};
use crate::state::{ClusterState, NodeState, ResourceState};
use crate::witness::arbiter::Arbiter;

/// Nodes other than the preferred candidate arbitrate after this many detection times without
/// quorum.
const FALLBACK_DELAY_DETECTIONS: u64 = 4;
/// Additional delay per rank among those nodes, in detection times.
const FALLBACK_STAGGER_DETECTIONS: u64 = 2;

/// What this node should do about the witness.
pub(super) enum WitnessIntent {
    /// Host the witness, for these reasons.
    Host(Vec<String>),
    /// Keep hosting it if it is here, but do not arbitrate.
    Keep,
    /// Keep hosting it, but release the device for its next host.
    ReleaseDevice,
    /// Stop hosting it, for this reason.
    Relinquish(&'static str),
}

/// What the decision depends on.
pub(super) struct HostingInputs<'a> {
    pub(super) arbiter: &'a Arbiter,
    pub(super) contact: Contact<'a>,
    pub(super) membership: &'a Membership,
    pub(super) executor: &'a Executor,
}

impl HostingInputs<'_> {
    pub(super) fn intent(&self) -> WitnessIntent {
        let cx = self.contact.cx;
        let state = cx.state();
        let Some(witness) = &state.quorum.witness else { return WitnessIntent::Keep };
        if self.membership.lineage().is_rejoining() {
            return WitnessIntent::Relinquish("this node rejoins another lineage");
        }
        if self.membership.local().restart_time().is_some() {
            return WitnessIntent::Relinquish("the service has stopped");
        }
        if self.arbiter.is_evicted() {
            return WitnessIntent::Relinquish("this node was evicted");
        }
        if self.membership.is_unplugged(cx) && state.nodes.len() > 1 {
            return WitnessIntent::Relinquish("this node has no network connectivity");
        }
        if self.contact.connectivity.is_pruned(cx.node()) {
            return WitnessIntent::Relinquish("this node was excluded from the membership");
        }
        if self.membership.local().is_leaving() && self.contact.replicas.witness().is_none() {
            return WitnessIntent::Relinquish("the service stops");
        }

        if self.contact.is_quorate() {
            return self.intent_with_quorum(state, witness.resource);
        }
        self.intent_without_quorum(state)
    }

    /// With quorum, the witness belongs to the owner of the quorum resource. If quorum depends on
    /// its vote, it stays here until the next host has taken over: only the device is released, and
    /// the raised epoch ends hosting here.
    fn intent_with_quorum(&self, state: &ClusterState, resource: Guid) -> WitnessIntent {
        let cx = self.contact.cx;
        let Some(resource) = state.resources.get(&resource) else {
            return WitnessIntent::Relinquish("there is no quorum resource");
        };

        let owner = state.quorum_owner();
        // While the arbiter is idle, `Relinquish` and `ReleaseDevice` are equivalent.
        let may_leave = || self.arbiter.is_busy() && !quorum_depends_on_witness(self.contact);
        let leave = |reason| {
            if may_leave() {
                WitnessIntent::Relinquish(reason)
            } else {
                WitnessIntent::ReleaseDevice
            }
        };

        if owner == Some(cx.node()) {
            let is_member = cx.is_member();
            // A node that returns has quorum before it learns that the resource has moved on.
            let local = self.membership.local();
            let is_serving = is_member && local.has_caught_up() && !local.is_leaving();
            return match resource.state {
                ResourceState::Online if is_serving => {
                    if self.arbiter.is_busy() {
                        WitnessIntent::Keep
                    } else {
                        WitnessIntent::Host(vec![
                            "this node owns the quorum resource, which is online".to_owned(),
                        ])
                    }
                }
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
                | ResourceState::DelayRestartingResource => WitnessIntent::Keep,
            };
        }

        // An owner that has fallen silent has no claim, whether or not it was declared down yet.
        let is_up = |node: NodeId| {
            state.nodes.get(&node).is_some_and(|node| node.state == NodeState::Up && !node.leaving)
        };
        let is_claimed =
            || owner.is_some_and(|owner_id| is_up(owner_id) && self.contact.is_reachable(owner_id));
        let comes_online = matches!(
            resource.state,
            ResourceState::OnlineCallIssued | ResourceState::OnlinePending | ResourceState::Online
        );
        if comes_online && is_claimed() {
            leave("the quorum resource belongs to another node")
        } else if self.contact.replicas.witness().is_none() && may_leave() {
            WitnessIntent::Relinquish("quorum has returned without the witness")
        } else {
            WitnessIntent::Keep
        }
    }

    /// Without quorum, arbitrate only if the witness's vote is the one that is missing.
    fn intent_without_quorum(&self, state: &ClusterState) -> WitnessIntent {
        let cx = self.contact.cx;
        let partition = self.contact.electors();
        let votes = state.votes_in_force();
        let access = if self.contact.replicas.witness().is_some() {
            WitnessAccess::Owned
        } else {
            WitnessAccess::Reachable
        };

        match partition_status(state, &partition, access) {
            QuorumStatus::Quorate if self.is_blocking_quorum_device(state) => {
                let reason = "no leader was elected, so the votes may have changed; the quorum \
                    resource runs here";
                WitnessIntent::Host(vec![reason.to_owned()])
            }
            QuorumStatus::Quorate if self.must_arbitrate_for_peer() => {
                let reason = "no leader was elected, and a node with a newer log needs the witness \
                    but cannot reach it";
                WitnessIntent::Host(vec![reason.to_owned()])
            }
            QuorumStatus::Quorate => WitnessIntent::Keep,
            QuorumStatus::Lost => {
                WitnessIntent::Relinquish("its vote would not make a majority here")
            }
            QuorumStatus::NeedsWitness => {
                let has_waited =
                    cx.now().since(self.contact.peers.started()) >= cx.detection_time();
                let is_elsewhere =
                    self.contact.witness_host().is_some_and(|(host, _)| host != cx.node());
                // An orphaned voter can keep a leader in office, but does not count for its lease.
                let awaits_lease = self.may_get_lease() && !has_orphaned_voter(state);
                if self.membership.lineage().is_quorum_prevented()
                    || is_elsewhere
                    || !has_waited
                    || awaits_lease
                {
                    return WitnessIntent::Keep;
                }
                if !self.is_arbitration_candidate(state, &partition) {
                    return WitnessIntent::Keep;
                }

                let total = votes.total();
                let available = partition.iter().filter(|node| votes.has_vote(**node)).count();
                WitnessIntent::Host(vec![
                    format!(
                        "{} of {total} votes are available, and the witness's vote would make a \
                         majority",
                        available
                    ),
                    "this node arbitrates for it: it owned the quorum resource, or has the lowest \
                     id here"
                        .to_owned(),
                ])
            }
        }
    }

    /// Whether this node blocks others from the device: during grace the quorum resource keeps
    /// defending it, so if this node missed a vote change that made the witness necessary, no other
    /// node can win it.
    fn is_blocking_quorum_device(&self, state: &ClusterState) -> bool {
        let cx = self.contact.cx;
        self.membership.local().is_in_grace()
            && self.contact.witness_host().is_none()
            && !self.may_get_lease()
            && self
                .contact
                .lease()
                .is_some_and(|until| cx.now().since(until) >= cx.detection_time())
            && self.executor.active().any(|resource| state.is_quorum_resource(resource))
    }

    /// Whether this node arbitrates although its own votes do not need the witness. It first watches
    /// the device for one detection time, in which an ordinary election would be over too.
    fn must_arbitrate_for_peer(&self) -> bool {
        let cx = self.contact.cx;
        let has_watched = |since| cx.now().since(since) >= cx.detection_time();
        self.arbiter.needed_since().is_some_and(has_watched)
            && self.membership.grace().is_witness_abandoned()
            && !self.contact.connectivity.lacks_witness(cx.node())
            && self.contact.witness_host().is_none()
            && !self.may_get_lease()
            && !self.membership.lineage().is_quorum_prevented()
    }

    /// Whether this node should arbitrate. The candidate is the owner of the quorum resource if it
    /// is in this partition, else the lowest id, but nodes that reach the device come first. Nodes
    /// with stale state may each defer to another, so after a delay the others try too, in turn.
    ///
    /// A side challenges a living host only once. The host defends when it notices the split, and
    /// would not know of a later challenge.
    fn is_arbitration_candidate(&self, state: &ClusterState, partition: &VecSet<NodeId>) -> bool {
        let cx = self.contact.cx;
        let owner = state.quorum_owner().filter(|owner_id| partition.contains(owner_id));
        let has_live_rival = self.membership.grace().has_live_rival();
        // Among equals, `min_by_key` returns the first.
        let in_order = owner.into_iter().chain(partition.iter().copied());
        let candidate = in_order.min_by_key(|node| self.contact.connectivity.lacks_witness(*node));
        if candidate == Some(cx.node()) {
            return !(has_live_rival && self.arbiter.has_lost_to_rival());
        }
        if has_live_rival {
            return false;
        }

        let rank = partition.iter().take_while(|node| **node != cx.node()).count() as u64;
        let delay = Millis(
            cx.detection_time().0
                * (FALLBACK_DELAY_DETECTIONS + rank * FALLBACK_STAGGER_DETECTIONS),
        );
        self.arbiter.needed_since().is_some_and(|since| cx.now().since(since) >= delay)
    }

    /// Whether a leader is reachable that may still have a majority.
    fn may_get_lease(&self) -> bool {
        !self.contact.is_majority_gone()
            && self
                .contact
                .leader()
                .is_some_and(|leader| self.contact.reachable().contains(&leader))
    }
}

/// Whether quorum would be lost without the witness's vote.
pub(super) fn quorum_depends_on_witness(contact: Contact<'_>) -> bool {
    let cx = contact.cx;
    let state = cx.state();
    // A node that has left still counts as reachable for a while.
    let mut members = contact.reachable();
    members.retain(|id| {
        *id == cx.node() || state.nodes.get(id).is_some_and(|node| node.state != NodeState::Down)
    });
    quorum_status(&state.votes_in_force(), &members, WitnessAccess::Unreachable)
        != QuorumStatus::Quorate
}

/// Whether this partition lacks only the witness's vote.
pub(super) fn is_witness_needed(contact: Contact<'_>) -> bool {
    let state = contact.cx.state();
    if state.quorum.witness.is_none() || contact.is_quorate() {
        return false;
    }
    match partition_status(state, &contact.electors(), WitnessAccess::Reachable) {
        QuorumStatus::NeedsWitness => true,
        QuorumStatus::Quorate => contact.has_newer_peer_without_witness(),
        QuorumStatus::Lost => false,
    }
}

/// Like [`quorum_status`], but the majority without the witness includes orphaned voters.
fn partition_status(
    state: &ClusterState,
    partition: &VecSet<NodeId>,
    access: WitnessAccess,
) -> QuorumStatus {
    let votes = state.votes_in_force();
    let status = quorum_status(&votes, partition, access);
    let available = partition.iter().filter(|node| votes.has_vote(**node)).count();
    let is_short = 2 * available <= state.quorum.voters.voters.len();
    let can_win_vote = access == WitnessAccess::Reachable && votes.witness_has_vote();
    if status == QuorumStatus::Quorate && is_short && can_win_vote {
        QuorumStatus::NeedsWitness
    } else {
        status
    }
}

/// Whether the log still counts the vote of an evicted node or a replaced witness. Removing that
/// vote takes quorum.
fn has_orphaned_voter(state: &ClusterState) -> bool {
    state.quorum.voters.voters.len() > state.votes_in_force().total()
}
