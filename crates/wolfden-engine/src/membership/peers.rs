//! Heartbeats, and what this node has learned from those of each peer. The rules are numbered in
//! the parent module.

use clusreg::VecMap;
use serde::{Deserialize, Serialize};
use wolfden_api::{Millis, NodeId, Time};

use crate::membership::grace_period::{GraceHeartbeat, GrantAges};
use crate::replica::VoterId;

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
    /// The sender follows the receiver, and will report this heartbeat in `past_ack_age`. Only then
    /// is it an acknowledgement.
    pub is_ack: bool,
    /// From a leader: everything up to this log index is committed.
    pub committed: u64,
    /// The age of the newest heartbeat that the sender acknowledged to a leader of a term before
    /// `term`.
    pub past_ack_age: Millis,
    /// The witness, when the sender hosts it.
    pub witness: Option<WitnessHeartbeat>,
    pub grace: GraceHeartbeat,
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
    /// The age of its last possible acknowledgement to a leader of an earlier term.
    pub past_ack_age: Millis,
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
    /// The latest local time at which it can have acknowledged an earlier leader.
    past_ack: Option<Time>,
}

/// What is known of another node.
#[derive(Clone, Debug, Default)]
struct Peer {
    incarnation: u64,
    /// Local time at which its last heartbeat arrived.
    last_heard: Option<Time>,
    /// The `sent` stamp to echo.
    stamp: Option<Time>,
    /// Its wall clock in that heartbeat.
    clock: Time,
    /// The latest local time that it acknowledged in the current term.
    acked: Option<Time>,
    /// The latest local time at which it can have acknowledged an earlier leader; known once it is
    /// in the current term.
    past_ack: Option<Time>,
}

/// Heartbeats and leases of one node.
#[derive(Clone, Debug)]
pub(crate) struct Peers {
    incarnation: u64,
    started: Time,
    term: u64,
    peers: VecMap<NodeId, Peer>,
    /// The term and arrival time of the newest heartbeat that this node acknowledged to a leader.
    own_ack: Option<(u64, Time)>,
    /// The arrival time of the newest heartbeat acknowledged to a leader of a term before `term`.
    own_past_ack: Time,
    /// When the lease granted by the leader expires.
    granted_until: Option<Time>,
    /// The longest lease that this node earned as the leader. It holds although the voters change
    /// or another leads.
    earned_until: Option<Time>,
    /// When this node last saw the voter set change. Earlier leader contact was with the previous
    /// voters.
    voters_changed: Time,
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
            own_ack: None,
            own_past_ack: now,
            granted_until: None,
            earned_until: None,
            voters_changed: now,
            granted_index: 0,
            witness: None,
        }
    }

    /// Enters a term; acknowledgements from earlier terms no longer count. If this node
    /// `was_leader`, `granted` is the newest majority contact from which it granted a lease.
    pub(super) fn enter_term(&mut self, term: u64, was_leader: bool, granted: Time) {
        if term <= self.term {
            return;
        }

        self.term = term;
        if let Some((_, at)) = self.own_ack.filter(|(ack_term, _)| *ack_term < term) {
            self.own_past_ack = self.own_past_ack.max(at);
        }
        if was_leader {
            self.own_past_ack = self.own_past_ack.max(granted);
        }

        if let Some(witness) = &mut self.witness {
            witness.acked = None;
            witness.past_ack = None;
        }
        for peer in self.peers.values_mut() {
            peer.acked = None;
            peer.past_ack = None;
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
            echo: self.peers.get(&to).and_then(|peer| Some((peer.incarnation, peer.stamp?))),
            contact_age: contact.map(|contact| self.last_heard(to).unwrap_or(now).since(contact)),
            lease_length: Millis(0),
            is_ack: false,
            committed,
            past_ack_age: now.since(self.past_ack()),
            witness,
            grace: GraceHeartbeat::default(),
        }
    }

    /// Handles a heartbeat. `leader` is the leader known to this node in its current term. If the
    /// heartbeat grants a lease, returns the local time from which that counts.
    pub(super) fn on_heartbeat(
        &mut self,
        from: NodeId,
        heartbeat: &Heartbeat,
        leader: Option<NodeId>,
        max_lease: Millis,
        now: Time,
    ) -> Option<Time> {
        let peer = self.peers.entry(from).or_default();
        if peer.incarnation != heartbeat.incarnation {
            *peer = Peer { incarnation: heartbeat.incarnation, ..Peer::default() };
        }
        peer.last_heard = Some(now);
        peer.stamp = peer.stamp.max(Some(heartbeat.sent));
        peer.clock = heartbeat.clock;

        // An echo of a timestamp that this incarnation did not send proves nothing.
        let echo = heartbeat
            .echo
            .filter(|(incarnation, sent)| *incarnation == self.incarnation && *sent <= now)
            .map(|(_, sent)| sent);
        // A node that has given up on its leader still answers in the same term, but keeps no
        // record of that.
        let acked = if heartbeat.is_ack { echo } else { None };
        if heartbeat.term == self.term {
            peer.past_ack = Some(now - heartbeat.past_ack_age);
            peer.acked = peer.acked.max(acked);
        }
        self.update_witness(from, heartbeat, acked, now);

        // After a network outage, a grant can arrive before the replica knows who leads.
        let is_from_leader = leader == Some(from) || heartbeat.term >= self.term;
        if !is_from_leader {
            return None;
        }

        // Rule 3: the lease counts from the echoed timestamp minus the age of the leader's contact.
        let age = heartbeat.contact_age?;
        let echo = echo?;
        let expiry = echo + max_lease.min(heartbeat.lease_length) - age;
        assert!(
            expiry.since(now) <= max_lease,
            "no heartbeat may grant more than one lease period"
        );

        self.granted_until = self.granted_until.max(Some(expiry));
        self.granted_index = self.granted_index.max(heartbeat.committed);
        (age.0 <= echo.0).then(|| echo - age)
    }

    /// Records an acknowledgement sent to the current term's leader. It covers that leader's last
    /// heartbeat, so it proves nothing later than that heartbeat's arrival.
    pub(super) fn record_ack(&mut self, leader: NodeId) {
        if let Some(received_at) = self.last_heard(leader) {
            self.own_ack = Some((self.term, received_at));
        }
    }

    /// This node led in `term`, and granted leases from contact up to `granted`. It may stay in
    /// that term: a leader that finds no majority steps down without a new one.
    pub(super) fn on_step_down(&mut self, term: u64, granted: Time) {
        if term < self.term {
            self.own_past_ack = self.own_past_ack.max(granted);
        } else {
            self.own_ack = Some((term, granted));
        }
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
            past_ack: None,
        });
        remote.last_heard = now;
        if report.term == self.term && heartbeat.term == self.term {
            // The echoed stamp is earlier than the moment at which the age of the check was
            // measured.
            let acked = echo.zip(report.checked_age).map(|(echo, age)| echo - age);
            remote.acked = remote.acked.max(acked);
            remote.past_ack = Some(now - report.past_ack_age);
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

    /// The latest local time at which this remote witness could have acknowledged an earlier
    /// leader.
    pub(super) fn witness_past_ack(&self, voter: VoterId) -> Option<Time> {
        self.witness.filter(|witness| witness.voter == voter)?.past_ack
    }

    /// The latest local time that a node acknowledged in this term.
    pub(super) fn acked(&self, node: NodeId) -> Option<Time> {
        self.peers.get(&node)?.acked
    }

    /// The latest local time at which another node could have acknowledged an earlier leader;
    /// `None` until it reports in the current term.
    pub(super) fn peer_past_ack(&self, node: NodeId) -> Option<Time> {
        self.peers.get(&node)?.past_ack
    }

    /// The latest time this node could have acknowledged an earlier leader.
    pub(super) fn past_ack(&self) -> Time {
        self.own_past_ack.max(self.started)
    }

    /// When this node last saw the set of voters change.
    pub(super) fn voters_changed_at(&self) -> Time {
        self.voters_changed
    }

    /// Records that the voter set has changed, or was replaced by a snapshot.
    pub(super) fn on_voters_changed(&mut self, now: Time) {
        self.voters_changed = self.voters_changed.max(now);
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

    /// The commit index of the newest grant.
    pub(super) fn granted_index(&self) -> u64 {
        self.granted_index
    }

    /// When a node was last heard.
    pub(crate) fn last_heard(&self, node: NodeId) -> Option<Time> {
        self.peers.get(&node).and_then(|peer| peer.last_heard)
    }

    /// The incarnation, send time and local arrival time of a node's last heartbeat.
    pub(super) fn last_heartbeat(&self, node: NodeId) -> Option<(u64, Time, Time)> {
        self.peers
            .get(&node)
            .and_then(|peer| Some((peer.incarnation, peer.stamp?, peer.last_heard?)))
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
    pub(super) fn peer_incarnation(&self, node: NodeId) -> Option<u64> {
        self.peers.get(&node).map(|peer| peer.incarnation)
    }

    /// When this incarnation began.
    pub(crate) fn started(&self) -> Time {
        self.started
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The node's `past_ack` after it enters `term`.
    fn past_ack(peers: &mut Peers, term: u64) -> Time {
        peers.enter_term(term, false, Time(9_000));
        peers.past_ack()
    }

    /// n1 and n2 in one term, after n2 has received a heartbeat that n1 sent at 2,000.
    fn connected_pair() -> (Peers, Peers) {
        let [mut n1, mut n2] = [1, 2].map(|incarnation| Peers::new(incarnation, Time(1_000)));
        n1.enter_term(7, false, Time(1_000));
        n2.enter_term(7, false, Time(1_000));
        let heartbeat = n1.heartbeat(NodeId(2), Time(2_000), true, None, 0, None);
        n2.on_heartbeat(NodeId(1), &heartbeat, None, Millis(1_000), Time(2_001));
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
            leader.on_heartbeat(NodeId(2), &reply, Some(NodeId(1)), Millis(1_000), Time(2_002));
            assert_eq!(leader.acked(NodeId(2)), expected);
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
                &grant,
                Some(NodeId(2)),
                Millis(follower_ms),
                Time(2_002),
            );
            assert_eq!(follower.granted_until(), Some(Time(3_000)));
        }
    }

    #[test]
    fn former_leader_reports_its_last_grant_as_past_ack() {
        let new = || {
            let mut peers = Peers::new(1, Time(1_000));
            peers.enter_term(7, false, Time(1_500));
            peers
        };
        assert_eq!(past_ack(&mut new(), 8), Time(1_000), "it never acknowledged anybody");
        // The leader found no majority, stayed in its term, and heard of the next term much later.
        let mut same_term = new();
        same_term.on_step_down(7, Time(4_000));
        assert_eq!(past_ack(&mut same_term, 8), Time(4_000));
        // Deposed by the next term.
        let mut deposed = new();
        deposed.enter_term(8, true, Time(5_000));
        deposed.on_step_down(7, Time(5_000));
        assert_eq!(past_ack(&mut deposed, 8), Time(5_000));
    }
}
