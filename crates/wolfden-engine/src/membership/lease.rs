//! What heartbeats prove: contact with a majority, and leases.
//!
//! This applies the per-node heartbeat arithmetic of `peers` to the voter set. A voter is a node or
//! the witness. The witness acknowledges through its host's heartbeats, as of the host's last
//! successful ownership check. So a host that has lost the device gains no lease from it, even if
//! unaware of the loss (docs/internals/witness.md R5).

use clusreg::VecSet;
use wolfden_api::{Millis, NodeId, Time};

use crate::consensus::Consensus;
use crate::consensus::replicas::Replicas;
use crate::context::Context;
use crate::membership::connectivity::Connectivity;
use crate::membership::peers::Peers;
use crate::replica::VoterId;
use crate::witness::hosted_voter::HostedWitness;

/// The fence delay exceeds the grace timeout by this percentage, and by at least
/// [`FENCE_MARGIN_MIN`], to allow for resource termination and clock drift.
pub const FENCE_MARGIN_PERCENT: u64 = 10;
/// The minimum difference between the grace timeout and the fence delay.
pub const FENCE_MARGIN_MIN: Millis = Millis(200);

/// The witness is lost when it has not acknowledged for this many detection times. A move of the
/// quorum resource takes less.
const WITNESS_TIMEOUT_DETECTIONS: u64 = 2;

/// A lease has missed a renewal once `length / OLD_LEASE_DIVISOR` has passed.
const OLD_LEASE_DIVISOR: u64 = 4;

/// The lease period, T1: how long a lease lasts after the last proof of majority contact.
#[must_use]
pub fn lease_length(detection: Millis) -> Millis {
    detection
}

/// The fence delay, T2: how long after a node's last possible proof of majority contact its groups
/// are started elsewhere.
#[must_use]
pub fn fence_length(grace_timeout: Millis) -> Millis {
    let margin = Millis(grace_timeout.0 * FENCE_MARGIN_PERCENT / 100).max(FENCE_MARGIN_MIN);
    Millis(grace_timeout.0 + margin.0)
}

/// How long a resource may take to terminate when grace has run out, before its monitor is killed:
/// half of the fence margin.
#[must_use]
pub fn terminate_grace(grace_timeout: Millis) -> Millis {
    Millis((fence_length(grace_timeout).0 - grace_timeout.0) / 2)
}

/// The latest of the known timestamps that a majority of `voters` voters has acknowledged.
///
/// # Panics
/// If there are more timestamps than voters.
#[must_use]
pub fn majority_acknowledged(mut acks: Vec<Time>, voters: usize) -> Option<Time> {
    assert!(acks.len() <= voters, "a voter was counted twice");
    acks.sort_unstable();
    acks.into_iter().nth_back(voters / 2)
}

/// This node's contact with the voters: who leads, who is reachable, and whether there is a lease.
/// It borrows the components that hold this information, so its answers are never out of date.
#[derive(Clone, Copy)]
pub(crate) struct Contact<'a> {
    pub(crate) cx: &'a Context,
    pub(crate) replicas: &'a Replicas,
    pub(crate) peers: &'a Peers,
    pub(crate) connectivity: &'a Connectivity,
    /// The index of the first entry of this node's own term, while it leads.
    pub(super) term_start_index: Option<u64>,
}

impl<'a> Contact<'a> {
    pub(super) fn new(
        cx: &'a Context,
        consensus: &'a Consensus,
        peers: &'a Peers,
        connectivity: &'a Connectivity,
    ) -> Contact<'a> {
        Contact {
            cx,
            replicas: consensus.replicas(),
            peers,
            connectivity,
            term_start_index: consensus.term_start_index(),
        }
    }

    // ---- the lease ----

    /// When this node's lease expires. `None`: it never had one.
    pub(crate) fn lease(self) -> Option<Time> {
        self.leader_lease().max(self.peers.earned_until()).max(self.peers.granted_until())
    }

    /// The lease that this node's current majority contact gives it as the leader.
    fn leader_lease(self) -> Option<Time> {
        self.majority_contact().map(|contact| contact + lease_length(self.cx.detection_time()))
    }

    /// Whether the lease is valid now.
    pub(crate) fn is_quorate(self) -> bool {
        self.is_quorate_at(self.cx.now())
    }

    pub(crate) fn is_quorate_at(self, now: Time) -> bool {
        let is_valid = |until: Option<Time>| until.is_some_and(|until| now < until);
        // Check the cached leases first; the leader's lease has to be computed.
        is_valid(self.peers.earned_until())
            || is_valid(self.peers.granted_until())
            || is_valid(self.leader_lease())
    }

    /// There is neither a lease nor a known leader.
    pub(crate) fn is_leaderless(self) -> bool {
        self.leader().is_none() && !self.is_quorate()
    }

    /// Whether the lease granted by the leader has missed a renewal.
    pub(super) fn is_lease_old(self) -> bool {
        let length = lease_length(self.cx.detection_time()).0;
        self.peers
            .granted_until()
            .is_none_or(|until| until < self.cx.now() + Millis(length - length / OLD_LEASE_DIVISOR))
    }

    /// Whether the lease has gone without renewal for longer than `age`.
    pub(super) fn is_lease_older_than(self, age: Millis) -> bool {
        let length = lease_length(self.cx.detection_time());
        self.lease().is_none_or(|until| until + age < self.cx.now() + length)
    }

    /// Whether so many voters are known to be gone that the others are no majority. The witness is
    /// gone if its host is.
    pub(crate) fn is_majority_gone(self) -> bool {
        let gone = self.connectivity.gone();
        if gone.is_empty() {
            return false;
        }

        let voters = &self.replicas.own().voters().voters;
        let is_gone =
            |voter: &&VoterId| self.node_of(**voter).is_some_and(|node| gone.contains(node));
        2 * voters.iter().filter(is_gone).count() >= voters.len()
    }

    /// The log index that must be applied before anything may start after a lease lapse.
    pub(super) fn required_applied_index(self) -> u64 {
        self.peers.granted_index().max(self.term_start_index.unwrap_or(0))
    }

    // ---- the leader and its majority ----

    /// The leader known to this node.
    pub(crate) fn leader(self) -> Option<NodeId> {
        if self.replicas.is_leader() {
            return Some(self.cx.node());
        }
        self.node_of(self.replicas.own().leader()?)
    }

    /// This node leads and has applied an entry of its term. Only then is its state current, with
    /// the heartbeat settings by which leases are measured. When it leads through the witness, its
    /// own replica may be far behind what is committed.
    pub(crate) fn may_grant_leases(self) -> bool {
        let Some(first) = self.term_start_index else { return false };
        let Some(leading) = self.replicas.leading() else { return false };
        leading.committed() >= first && self.cx.state().applied >= first
    }

    /// The latest time at which a majority acknowledged this leader. `None` unless it leads and has
    /// applied an entry of its term.
    pub(super) fn majority_contact(self) -> Option<Time> {
        if !self.may_grant_leases() {
            return None;
        }
        let voters = &self.replicas.leading()?.voters().voters;
        let mut acks = Vec::with_capacity(voters.len());
        acks.extend(voters.iter().filter_map(|voter| self.voter_acked(*voter)));
        let contact = majority_acknowledged(acks, voters.len())?;
        assert!(contact <= self.cx.now(), "a lease must not count from a time in the future");
        (contact >= self.peers.revoked_at()).then_some(contact)
    }

    /// The latest local time that a voter has acknowledged in the current term.
    pub(crate) fn voter_acked(self, voter: VoterId) -> Option<Time> {
        if voter == self.cx.voter() {
            return Some(self.cx.now());
        }
        if let Some(hosted) = self.replicas.witness_with_voter(voter) {
            let is_same_term = hosted.replica().term() == self.replicas.term();
            return if is_same_term { hosted.checked_at() } else { None };
        }
        match self.cx.node_with_voter(voter) {
            Some(node) => self.peers.acked(node, voter),
            None => self.peers.witness_acked(voter),
        }
    }

    /// Whether the log received from the witness shows that this node was evicted while it was
    /// down.
    pub(crate) fn log_shows_eviction(self) -> bool {
        let Some(first) = self.term_start_index else { return false };
        let Some(leading) = self.replicas.leading() else { return false };
        if leading.applied() < first {
            return false;
        }
        !leading.voters().contains(self.cx.voter())
            || (self.may_grant_leases() && !self.cx.state().nodes.contains_key(&self.cx.node()))
    }

    // ---- who is where ----

    /// Which node a voter is on, as far as this one knows.
    pub(crate) fn node_of(self, voter: VoterId) -> Option<NodeId> {
        if let Some(node) = self.cx.node_with_voter(voter) {
            return Some(node);
        }
        if self.replicas.witness_with_voter(voter).is_some() {
            return Some(self.cx.node());
        }
        if let Some(remote) = self.peers.witness().filter(|witness| witness.voter == voter) {
            return Some(remote.host);
        }
        if self.cx.state().quorum.witness.as_ref().is_some_and(|witness| witness.voter == voter) {
            return None;
        }
        self.replicas.route(voter)
    }

    /// The nodes that this one is in contact with, itself included.
    pub(crate) fn reachable(self) -> VecSet<NodeId> {
        self.cx.state().nodes.keys().copied().filter(|id| self.is_reachable(*id)).collect()
    }

    /// Is this node in contact with node `id`?
    pub(crate) fn is_reachable(self, id: NodeId) -> bool {
        let is_recent = |at: Time| self.cx.now().since(at) < self.cx.grace_timeout();
        id == self.cx.node()
            || (self.peers.last_heard(id).is_some_and(is_recent)
                && !self.connectivity.is_out_of_contact(self.cx, id))
    }

    /// This node and the reachable nodes that would vote in an election.
    pub(crate) fn electors(self) -> VecSet<NodeId> {
        let mut electors = self.reachable();
        electors.retain(|id| !self.connectivity.is_prevented(*id));
        electors
    }

    /// Whether there is no quorum, and a peer with a newer log has tried in vain to reach the quorum
    /// device. The witness then has a vote, even if this node has missed that change: it arrives
    /// only from a leader.
    pub(crate) fn has_newer_peer_without_witness(self) -> bool {
        let own_log_end = Some(self.replicas.own().last_term_and_index());
        let is_such_a_peer = |node: &NodeId| {
            self.connectivity.lacks_witness(*node) && self.peers.log_end(*node) > own_log_end
        };
        !self.is_quorate() && self.electors().iter().any(is_such_a_peer)
    }

    /// Where the witness votes, as far as this node knows: the node and the epoch.
    pub(crate) fn witness_host(self) -> Option<(NodeId, u64)> {
        if let Some(hosted) = self.replicas.witness() {
            return Some((self.cx.node(), hosted.epoch()));
        }
        let remote = self
            .peers
            .witness()
            .filter(|remote| !self.connectivity.is_out_of_contact(self.cx, remote.host))?;
        (self.cx.now().since(remote.last_heard) < self.cx.grace_timeout())
            .then_some((remote.host, remote.epoch))
    }

    /// The witness's health as the leader sees it. After an election or a move of the witness it is
    /// `Unknown` for a while before it counts as lost. `lost_at` is when this node last stopped
    /// hosting the witness.
    pub(crate) fn witness_health(
        self,
        leading_since: Time,
        lost_at: Option<Time>,
    ) -> WitnessHealth {
        let Some(witness) = &self.cx.state().quorum.witness else { return WitnessHealth::Lost };
        if witness.host.is_none() && self.cx.state().is_witness_left_down() {
            return WitnessHealth::Lost;
        }

        let timeout = Millis(self.cx.detection_time().0 * WITNESS_TIMEOUT_DETECTIONS);
        let is_recent = |at: Time| self.cx.now().since(at) < timeout;
        if self.voter_acked(witness.voter).is_some_and(is_recent) {
            return WitnessHealth::Healthy;
        }

        let hosted_since =
            self.replicas.witness_with_voter(witness.voter).map(HostedWitness::since);
        let last_heard = self
            .peers
            .witness()
            .filter(|remote| remote.voter == witness.voter)
            .map(|remote| remote.last_heard);
        if [hosted_since, Some(leading_since), last_heard, lost_at]
            .into_iter()
            .flatten()
            .any(is_recent)
        {
            WitnessHealth::Unknown
        } else {
            WitnessHealth::Lost
        }
    }
}

/// The witness's health, as the leader sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WitnessHealth {
    /// It has acknowledged recently.
    Healthy,
    /// It has not acknowledged, but its timeout has not expired.
    Unknown,
    /// It has not acknowledged within its timeout, or its resource is left failed or offline.
    Lost,
}
