//! Heartbeats, and what this node has learned from those of each peer. The rules are numbered in
//! the parent module.

use clusreg::VecMap;
use serde::{Deserialize, Serialize};
use wolfden_api::{Millis, NodeId, Time};

use crate::context::Context;
use crate::membership::grace_period::GrantAges;
use crate::replica::VoterId;

/// One run of a peer's service. A greater value is a later run.
///
/// A node that is added again, replaced or rebuilt keeps its id, but its new store counts
/// incarnations from the start. Voter ids only grow within a lineage, so they are compared first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct PeerIdentity {
    pub(super) voter: VoterId,
    pub(super) incarnation: u64,
}

impl PeerIdentity {
    pub(super) fn own(cx: &Context) -> PeerIdentity {
        PeerIdentity { voter: cx.voter(), incarnation: cx.incarnation() }
    }
}

/// The periodic message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Heartbeat {
    /// The sender's incarnation.
    pub incarnation: u64,
    /// The sender expects an immediate response: it is the leader, or its lease is getting old.
    pub wants_reply: bool,
    /// The send time, on the sender's monotonic clock.
    pub sent: Time,
    /// The sender's wall-clock time.
    pub clock: Time,
    /// The sender's term.
    pub term: u64,
    /// The `sent` of the last heartbeat from the receiver, and the incarnation that sent it, since
    /// an earlier incarnation may have used a different clock.
    pub echo: Option<(u64, Time)>,
    /// From a leader: how much older its contact with a majority is than the arrival of the
    /// heartbeat that it echoes.
    pub contact_age: Option<Millis>,
    /// The lease period in the sender's settings: the maximum length of a lease that it grants.
    pub lease_length: Millis,
    /// The sender follows the receiver. Only then is this heartbeat an acknowledgement.
    pub is_ack: bool,
    /// From a leader: everything up to this log index is committed.
    pub committed: u64,
    /// The term and the index of the last entry in the sender's own log.
    pub log_end: (u64, u64),
    /// The witness, when the sender hosts it.
    pub witness: Option<WitnessHeartbeat>,
    /// The sender does not try to host the witness for now.
    pub has_given_up_witness: bool,
    /// In an acknowledgement: when the sender last granted grace to each node (rule G2).
    pub grants: GrantAges,
}

/// A node's report on the witness that it hosts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WitnessHeartbeat {
    /// Its ownership epoch. If two nodes claim to host it, the higher wins.
    pub epoch: u64,
    pub voter: VoterId,
    pub term: u64,
    /// Time since the sender last confirmed ownership; `None`: not yet.
    pub checked_age: Option<Millis>,
    /// The grace requests on the device, as of that check.
    pub grants: GrantAges,
}

/// What is known of a witness that another node hosts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RemoteWitness {
    pub(super) host: NodeId,
    pub(super) epoch: u64,
    pub(super) voter: VoterId,
    /// Local time of its host's last report on it.
    pub(super) last_heard: Time,
    /// The latest local time that it acknowledged in the current term.
    acked: Option<Time>,
}

/// What is known of another node.
#[derive(Clone, Debug, Default)]
struct Peer {
    identity: Option<PeerIdentity>,
    /// Local time at which its last heartbeat arrived.
    last_heard: Option<Time>,
    /// The `sent` stamp to echo.
    stamp: Option<Time>,
    /// Its wall clock in that heartbeat.
    clock: Time,
    /// The end of its log in that heartbeat.
    log_end: (u64, u64),
    /// As in that heartbeat.
    has_given_up_witness: bool,
    /// The latest local time that it acknowledged in the current term.
    acked: Option<Time>,
}

/// Heartbeats and leases of one node.
#[derive(Clone, Debug)]
pub(crate) struct Peers {
    incarnation: u64,
    started: Time,
    term: u64,
    peers: VecMap<NodeId, Peer>,
    /// When the lease granted by the leader expires.
    granted_until: Option<Time>,
    /// The longest lease that this node earned as the leader. It holds although the voters change
    /// or another leads.
    earned_until: Option<Time>,
    /// No lease counts from a time before this.
    revoked_at: Time,
    /// The commit index that came with the last grant.
    granted_index: u64,
    /// The witness on another node, with the highest epoch reported.
    witness: Option<RemoteWitness>,
}

impl Peers {
    /// For a service that starts at `now`.
    pub(super) fn new(incarnation: u64, now: Time) -> Peers {
        Peers {
            incarnation,
            started: now,
            term: 0,
            peers: VecMap::new(),
            granted_until: None,
            earned_until: None,
            revoked_at: Time(0),
            granted_index: 0,
            witness: None,
        }
    }

    /// See [`Heartbeat::has_given_up_witness`].
    pub(crate) fn has_given_up_witness(&self, node: NodeId) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.has_given_up_witness)
    }

    /// Enters a term; acknowledgements from earlier terms no longer count.
    pub(super) fn enter_term(&mut self, term: u64) {
        if term <= self.term {
            return;
        }

        self.term = term;
        if let Some(witness) = &mut self.witness {
            witness.acked = None;
        }
        for peer in self.peers.values_mut() {
            peer.acked = None;
        }
    }

    /// Builds the heartbeat for `to`. `contact` is this node's majority contact if it leads. As
    /// returned, the heartbeat acknowledges nothing and grants a lease of length 0.
    pub(super) fn heartbeat(
        &self,
        to: NodeId,
        now: Time,
        wants_reply: bool,
        contact: Option<Time>,
        committed: u64,
        witness: Option<WitnessHeartbeat>,
    ) -> Heartbeat {
        Heartbeat {
            incarnation: self.incarnation,
            wants_reply,
            sent: now,
            clock: now,
            term: self.term,
            echo: self
                .peers
                .get(&to)
                .and_then(|peer| Some((peer.identity?.incarnation, peer.stamp?))),
            contact_age: contact.map(|contact| self.last_heard(to).unwrap_or(now).since(contact)),
            lease_length: Millis(0),
            is_ack: false,
            committed,
            log_end: (0, 0),
            witness,
            has_given_up_witness: false,
            grants: GrantAges::default(),
        }
    }

    /// Handles a heartbeat. `leader` is the leader known to this node in its current term.
    pub(super) fn on_heartbeat(
        &mut self,
        from: NodeId,
        voter: VoterId,
        heartbeat: &Heartbeat,
        leader: Option<NodeId>,
        max_lease: Millis,
        now: Time,
    ) {
        let peer = self.peers.entry(from).or_default();
        let identity = Some(PeerIdentity { voter, incarnation: heartbeat.incarnation });
        if peer.identity != identity {
            *peer = Peer { identity, ..Peer::default() };
        }
        peer.last_heard = Some(now);
        peer.stamp = peer.stamp.max(Some(heartbeat.sent));
        peer.clock = heartbeat.clock;
        peer.log_end = heartbeat.log_end;
        peer.has_given_up_witness = heartbeat.has_given_up_witness;

        // An echo of a timestamp that this incarnation did not send proves nothing.
        let echo = heartbeat
            .echo
            .filter(|(incarnation, sent)| *incarnation == self.incarnation && *sent <= now)
            .map(|(_, sent)| sent);
        // A node that has given up on its leader still answers in the same term.
        let acked = if heartbeat.is_ack { echo } else { None };
        if heartbeat.term == self.term {
            peer.acked = peer.acked.max(acked);
        }
        self.update_witness(from, heartbeat, acked, now);

        // After a network outage, a grant can arrive before the replica knows who leads.
        let is_from_leader = leader == Some(from) || heartbeat.term >= self.term;
        if !is_from_leader {
            return;
        }

        // Rule 3: the lease counts from the echoed timestamp minus the age of the leader's contact.
        let Some((echo, age)) = echo.zip(heartbeat.contact_age) else { return };
        if echo - age < self.revoked_at {
            return;
        }
        let expiry = echo + max_lease.min(heartbeat.lease_length) - age;
        assert!(
            expiry.since(now) <= max_lease,
            "no heartbeat may grant more than one lease period"
        );

        self.granted_until = self.granted_until.max(Some(expiry));
        self.granted_index = self.granted_index.max(heartbeat.committed);
    }

    /// Updates the witness's location from a heartbeat: the highest epoch wins, and a host that
    /// stops reporting it no longer hosts it.
    fn update_witness(
        &mut self,
        from: NodeId,
        heartbeat: &Heartbeat,
        echo: Option<Time>,
        now: Time,
    ) {
        let Some(report) = &heartbeat.witness else {
            if self.witness.is_some_and(|witness| witness.host == from) {
                self.witness = None;
            }
            return;
        };

        let previous = self
            .witness
            .filter(|witness| witness.voter == report.voter && witness.epoch >= report.epoch);
        if previous.is_some_and(|witness| witness.epoch > report.epoch || witness.host != from) {
            return;
        }

        let mut remote = previous.unwrap_or(RemoteWitness {
            host: from,
            epoch: report.epoch,
            voter: report.voter,
            last_heard: now,
            acked: None,
        });
        remote.last_heard = now;
        if report.term == self.term && heartbeat.term == self.term {
            // The echoed stamp is earlier than the moment at which the age of the check was
            // measured.
            let acked = echo.zip(report.checked_age).map(|(echo, age)| echo - age);
            remote.acked = remote.acked.max(acked);
        }
        self.witness = Some(remote);
    }

    /// The witness on another node.
    pub(super) fn witness(&self) -> Option<RemoteWitness> {
        self.witness
    }

    /// The latest local timestamp that this remote witness acknowledged in the current term.
    pub(super) fn witness_acked(&self, voter: VoterId) -> Option<Time> {
        self.witness.filter(|witness| witness.voter == voter)?.acked
    }

    /// The latest local time that a node acknowledged in this term, with the store `voter`.
    pub(super) fn acked(&self, node: NodeId, voter: VoterId) -> Option<Time> {
        let peer = self.peers.get(&node)?;
        if peer.identity?.voter == voter { peer.acked } else { None }
    }

    /// When the lease granted by the leader expires.
    pub(super) fn granted_until(&self) -> Option<Time> {
        self.granted_until
    }

    /// When the lease that this node earned as the leader expires.
    pub(super) fn earned_until(&self) -> Option<Time> {
        self.earned_until
    }

    pub(super) fn extend_earned_lease(&mut self, until: Time) {
        self.earned_until = self.earned_until.max(Some(until));
    }

    /// Ends the lease now. A new one needs contact with a majority after this time.
    pub(super) fn revoke_lease(&mut self, now: Time) {
        self.revoked_at = now;
        self.granted_until = self.granted_until.min(Some(now));
        self.earned_until = self.earned_until.min(Some(now));
    }

    pub(super) fn revoked_at(&self) -> Time {
        self.revoked_at
    }

    /// The commit index of the newest grant.
    pub(super) fn granted_index(&self) -> u64 {
        self.granted_index
    }

    /// When a node was last heard.
    pub(crate) fn last_heard(&self, node: NodeId) -> Option<Time> {
        self.peers.get(&node).and_then(|peer| peer.last_heard)
    }

    /// The term and the index at which a node's log ended in its last heartbeat.
    pub(crate) fn log_end(&self, node: NodeId) -> Option<(u64, u64)> {
        self.peers.get(&node).map(|peer| peer.log_end)
    }

    /// Every node that has been heard, with the time at which it was last heard.
    pub(super) fn all_last_heard(&self) -> impl Iterator<Item = (NodeId, Time)> {
        self.peers.iter().filter_map(|(node, peer)| Some((*node, peer.last_heard?)))
    }

    /// The sender, send time and local arrival time of a node's last heartbeat.
    pub(super) fn last_heartbeat(&self, node: NodeId) -> Option<(PeerIdentity, Time, Time)> {
        self.peers.get(&node).and_then(|peer| Some((peer.identity?, peer.stamp?, peer.last_heard?)))
    }

    /// The estimated current wall-clock times of nodes heard within `recent`.
    pub(crate) fn clocks(&self, now: Time, recent: Millis) -> impl Iterator<Item = Time> {
        let clock = move |peer: &Peer| {
            let age = now.since(peer.last_heard?);
            (age < recent).then(|| peer.clock + age)
        };
        self.peers.values().filter_map(clock)
    }

    /// Which incarnation of a node was last heard.
    pub(crate) fn peer_incarnation(&self, node: NodeId) -> Option<u64> {
        Some(self.peers.get(&node)?.identity?.incarnation)
    }

    /// When this incarnation began, or last restarted after a loss of quorum.
    pub(crate) fn started(&self) -> Time {
        self.started
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// n1 and n2 in one term, after n2 has received a heartbeat that n1 sent at 2,000.
    fn connected_pair() -> (Peers, Peers) {
        let [mut n1, mut n2] = [1, 2].map(|incarnation| Peers::new(incarnation, Time(1_000)));
        n1.enter_term(7);
        n2.enter_term(7);
        let heartbeat = n1.heartbeat(NodeId(2), Time(2_000), true, None, 0, None);
        n2.on_heartbeat(NodeId(1), VoterId(1), &heartbeat, None, Millis(1_000), Time(2_001));
        (n1, n2)
    }

    #[test]
    fn reply_counts_as_ack_only_from_a_follower() {
        for (is_ack, expected) in [(true, Some(Time(2_000))), (false, None)] {
            let (mut leader, follower) = connected_pair();
            let reply = Heartbeat {
                is_ack,
                ..follower.heartbeat(NodeId(1), Time(2_001), false, None, 0, None)
            };
            leader.on_heartbeat(
                NodeId(2),
                VoterId(2),
                &reply,
                Some(NodeId(1)),
                Millis(1_000),
                Time(2_002),
            );
            assert_eq!(leader.acked(NodeId(2), VoterId(2)), expected);
            assert_eq!(leader.acked(NodeId(2), VoterId(3)), None, "the store that replaces it");
        }
    }

    #[test]
    fn lease_length_is_the_minimum_of_leader_and_follower() {
        for (leader_ms, follower_ms) in [(1_000, 20_000), (20_000, 1_000)] {
            let (mut follower, leader) = connected_pair();
            let grant = leader.heartbeat(NodeId(1), Time(2_001), false, Some(Time(2_001)), 0, None);
            let grant = Heartbeat { lease_length: Millis(leader_ms), ..grant };
            follower.on_heartbeat(
                NodeId(2),
                VoterId(2),
                &grant,
                Some(NodeId(2)),
                Millis(follower_ms),
                Time(2_002),
            );
            assert_eq!(follower.granted_until(), Some(Time(3_000)));
        }
    }
}
