//! Grace: a node whose lease is not renewed keeps what it runs for as long as a majority of the
//! voters grants that.
//!
//! A lease comes from a leader, and there is none until an arbitration is won. Grace needs no
//! leader. Three rules make it safe; docs/internals/membership.md has the argument, and
//! `crates/wolfden-sim/tests/quorum/fencing_model_check.rs` checks it exhaustively.
//!
//! - **G1.** A node keeps its resources, and starts none, for one grace timeout after a majority
//!   granted it grace. A node grants by echoing a heartbeat. The witness grants by storing a *grace
//!   request* on the quorum device. Grace cannot be extended after it has expired.
//! - **G2.** Every voter reports when it last granted to whom; the host of the witness reads the
//!   requests with each ownership check. A node is fenced only when a majority reports, more than a
//!   grace timeout later, that it has not granted since.
//! - **G3.** No vote changes until every node that may run something has applied the previous
//!   change, and a node's fence delay never starts before it did so. The majorities of G1 and G2
//!   therefore intersect.
//!
//! The host of the witness writes a *host heartbeat* on the device before each ownership check. It
//! serves two purposes:
//!
//! - **G4.** Nodes that are cut off from the host request grace only while the host heartbeat is
//!   stale, so a live host never waits for a rival.
//! - **G5.** The last host heartbeat gives the next host the latest time at which its predecessor
//!   could have relied on the witness.
//!
//! The order of device accesses makes G5 hold: the old host writes its heartbeat and then checks
//! the epoch, while the new host raises the epoch and then reads that heartbeat.
//!
//! A custom quorum resource type needs no code for grace. A node that cannot write to the device
//! gets no grace from the witness.
//!
//! The *host* of the witness is the node that runs the witness's voter, and the *epoch* is a number
//! on the quorum device that each new host raises. The *detection time* is how long a node may be
//! silent before it is declared down. The parent module explains leases and fencing.

use clusreg::{VecMap, VecSet};
use serde::{Deserialize, Serialize};
use wolfden_api::{Guid, Level, Millis, NodeId, Time};

use crate::Component;
use crate::context::Context;
use crate::event::Effect;
use crate::membership::lease::Contact;
use crate::membership::peers::Peers;
use crate::membership::store_rollback::PeerPositions;
use crate::membership::{Heartbeat, fence_length, majority_acknowledged};
use crate::outbox::Outbox;
use crate::replica::VoterId;
use crate::state::{Node, NodeState, WitnessState};

/// Grace ends this long after the lease at the latest (reference 7.5).
const MAX_GRACE: Millis = Millis::seconds(90);
/// Polls of the quorum device within one detection time.
const POLLS_PER_DETECTION: u64 = 8;
/// A host heartbeat is stale when it is older than the detection time divided by this: two
/// ownership checks.
const HOST_TIMEOUT_DIVISOR: u64 = 4;
/// A span that was measured on another node's clock is lengthened by `span / DRIFT_DIVISOR`.
const DRIFT_DIVISOR: u64 = 16;

/// A host heartbeat or a grace request on the quorum device.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceRecord {
    pub node: NodeId,
    pub incarnation: u64,
    /// The writer's monotonic time before it wrote.
    pub stamp: Time,
    /// In a host heartbeat, this means that the host has had no majority lately, even with the
    /// witness. Other nodes need not defer to such a host.
    pub lacks_majority: bool,
}

/// What a poll has read from the quorum device.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceRecords {
    /// The host heartbeat of the highest epoch that has one. Also `None` if the device has no store
    /// for the witness's voter, because it may then not be the device that the other nodes see.
    pub host_heartbeat: Option<DeviceRecord>,
    /// The newest request of each incarnation.
    pub grace_requests: Vec<DeviceRecord>,
}

/// The fields of [`Event::WitnessPolled`](crate::Event::WitnessPolled).
pub(crate) struct PollResult {
    pub(crate) resource: Guid,
    pub(crate) voter: VoterId,
    pub(crate) stamp: Time,
    pub(crate) records: Option<DeviceRecords>,
}

/// The part of a [`Heartbeat`] that concerns grace.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GraceHeartbeat {
    /// The grace timeout by the sender's settings. The receiver uses the shorter of this and its
    /// own.
    pub timeout: Millis,
    /// The sender asks for grace.
    pub is_request: bool,
    /// The receiver may count the echo of this heartbeat as a grant.
    pub is_grant: bool,
    /// The sender's report for G2.
    pub grants: GrantAges,
}

/// How long ago a voter last granted grace.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GrantAges {
    pub nodes: Vec<(NodeId, Millis)>,
    /// A lower bound for all other nodes. A service does not know what its previous incarnation
    /// granted.
    pub others: Millis,
}

/// [`GrantAges`] as local times, which are upper bounds.
#[derive(Clone, Debug, Default)]
struct GrantTimes {
    nodes: VecMap<NodeId, Time>,
    others: Time,
}

impl GrantTimes {
    fn last_grant(&self, node: NodeId) -> Time {
        self.nodes.get(&node).map_or(self.others, |at| self.others.max(*at))
    }

    fn record(&mut self, node: NodeId, at: Time) {
        let latest = self.nodes.entry(node).or_insert(at);
        *latest = at.max(*latest);
    }

    /// Reports can overtake each other, so no time ever decreases.
    fn merge(&mut self, report: &GrantAges, now: Time) {
        self.others = self.others.max(now - report.others);
        for (node, age) in &report.nodes {
            self.record(*node, now - *age);
        }
    }

    /// Grants older than `horizon` are not listed.
    fn ages(&self, now: Time, horizon: Millis) -> GrantAges {
        let others = now.since(self.others).min(horizon);
        let nodes = self
            .nodes
            .iter()
            .map(|(node, at)| (*node, now.since(*at)))
            .filter(|(_, age)| *age < others);
        GrantAges { nodes: nodes.collect(), others }
    }
}

/// This node's grace, and the grants that it knows of.
#[derive(Clone, Debug, Default)]
pub(crate) struct Grace {
    /// When this node's grace ends.
    until: Option<Time>,
    /// When the newest grant of each other voter expires.
    received: VecMap<VoterId, Time>,
    polled_at: Time,
    is_poll_pending: bool,
    is_device_unreachable: bool,
    /// The newest host heartbeat, and the latest local time at which it can have been written.
    host_heartbeat: Option<(DeviceRecord, Time)>,
    /// The last poll showed that no rival is using the witness (G4).
    may_use_witness: bool,
    /// The nodes whose last heartbeat asked for grace.
    requesters: VecSet<NodeId>,
    /// The grace requests last read from the device.
    device_requests: Vec<DeviceRecord>,
    /// The nodes for which a warning was logged that they are in grace although quorum was forced
    /// here.
    warned_nodes: VecSet<NodeId>,
    own_grants: GrantTimes,
    device_grants: GrantTimes,
    reported_grants: VecMap<VoterId, GrantTimes>,
    /// When each node was last seen to have applied more of the log. Earlier grace may be based on
    /// older votes.
    progressed_at: VecMap<NodeId, Time>,
    /// The log index of the last change of the votes, or a later one.
    vote_change_index: u64,
}

impl Grace {
    pub(super) fn new(started: Time) -> Grace {
        Grace {
            own_grants: GrantTimes { others: started, ..GrantTimes::default() },
            ..Grace::default()
        }
    }

    pub(crate) fn may_use_witness(&self) -> bool {
        self.may_use_witness
    }

    /// The last poll failed, and the lease has not been renewed since.
    pub(super) fn is_device_unreachable(&self) -> bool {
        self.is_device_unreachable
    }

    pub(super) fn record_progress(&mut self, node: NodeId, now: Time) {
        self.progressed_at.insert(node, now);
    }

    /// Extends grace to `timeout` after `proof`, the time from which a lease counts.
    pub(super) fn extend_after_lease(&mut self, proof: Time, timeout: Millis) {
        self.until = self.until.max(Some(proof + timeout));
    }

    pub(super) fn record_vote_change(&mut self, index: u64) {
        self.vote_change_index = index;
    }
}

// ---- the node that needs grace ----

/// Throughout, `is_eligible` means that this node has resources to keep running and no reason to
/// give them up.
impl Grace {
    /// Until when resources may keep running here, by lease or by grace. `None`: there never was a
    /// lease.
    pub(crate) fn runs_until(&self, contact: Contact<'_>) -> Option<Time> {
        contact.lease().max(self.until)
    }

    /// Whether less than half a detection time of grace is left. Heartbeats are then sent on every
    /// tick, because the network may be restored at any moment.
    pub(super) fn is_expiring(&self, contact: Contact<'_>, is_eligible: bool) -> bool {
        let cx = contact.cx;
        let soon = cx.now() + Millis(cx.detection_time().0 / 2);
        self.until.is_some_and(|until| until < soon) && wants_grace(contact, is_eligible)
    }

    /// Whether this node's heartbeats ask for grace.
    pub(super) fn is_requested(&self, contact: Contact<'_>, is_eligible: bool) -> bool {
        self.may_use_witness || self.is_expiring(contact, is_eligible)
    }

    /// Reads the quorum device, and writes a grace request to it, when that is due.
    pub(super) fn poll_witness(
        &mut self,
        contact: Contact<'_>,
        is_eligible: bool,
        out: &mut Outbox,
    ) {
        let Contact { cx, replicas, .. } = contact;
        let mut needed = needed_witness(contact);
        if needed.is_none() {
            self.is_device_unreachable = false;
        }
        if needed.is_none() || !wants_grace(contact, is_eligible) {
            needed = None;
            self.may_use_witness = false;
        }
        let Some(witness) = needed.or_else(|| witness_of_forced_quorum(cx)) else { return };
        let WitnessState { resource, voter, .. } = *witness;

        let detection = cx.detection_time().0;
        let has_grant = self.received.get(&voter).is_some_and(|expiry| *expiry > cx.now());
        let interval = if self.is_poll_pending {
            detection / 2
        } else if self.may_use_witness && !has_grant {
            // The first grace request is written immediately after the poll that allows it.
            0
        } else {
            detection / POLLS_PER_DETECTION
        };
        if cx.now().since(self.polled_at) < Millis(interval).max(cx.tick_length()) {
            return;
        }

        let requests_grace = self.may_use_witness && self.has_majority_with(contact, voter);
        self.polled_at = cx.now();
        self.is_poll_pending = true;
        out.push(Effect::WitnessPoll { resource, voter, stamp: cx.now(), requests_grace });
        if self.may_use_witness {
            out.heartbeat_now(cx, replicas.is_leader());
        }
    }

    /// Whether a grant from the witness would complete a majority. If not, a grace request would
    /// only delay the fencing of this node.
    fn has_majority_with(&self, contact: Contact<'_>, witness: VoterId) -> bool {
        let Contact { cx, replicas, .. } = contact;
        // Only the grants of the last half detection time count.
        let min_expiry = cx.now() + cx.grace_timeout() - Millis(cx.detection_time().0 / 2);
        let has_granted = |voter: &&VoterId| {
            [witness, cx.voter()].contains(voter)
                || self.received.get(voter).is_some_and(|expiry| *expiry > min_expiry)
        };
        let voters = &replicas.own().voters().voters;
        voters.iter().filter(has_granted).count() > voters.len() / 2
    }

    /// Handles a poll of the quorum device. If this node still needs the witness, decides from the
    /// host heartbeat whether it may request grace there (G4), and counts its own stored request as
    /// a grant (G1).
    pub(super) fn on_witness_polled(
        &mut self,
        contact: Contact<'_>,
        is_eligible: bool,
        poll: PollResult,
        out: &mut Outbox,
    ) {
        let Contact { cx, peers, .. } = contact;
        let PollResult { resource, voter, stamp, records } = poll;
        if self.polled_at == stamp {
            self.is_poll_pending = false;
        }
        self.is_device_unreachable = records.is_none();
        if let Some(records) = &records {
            self.record_grace_requests(cx, peers, &records.grace_requests, out);
        }

        if needed_witness(contact)
            .is_none_or(|witness| (witness.resource, witness.voter) != (resource, voter))
        {
            return;
        }
        let Some(DeviceRecords { host_heartbeat: Some(heartbeat), grace_requests }) = records
        else {
            self.may_use_witness = false;
            return;
        };

        let written = self.host_heartbeat_time(cx, peers, heartbeat);
        self.host_heartbeat = Some((heartbeat, written));
        let is_stale = stamp.since(written).0 >= cx.detection_time().0 / HOST_TIMEOUT_DIVISOR;
        let is_in_this_partition =
            heartbeat.node == cx.node() || self.has_recent_grant_of(cx, heartbeat.node);
        self.may_use_witness = is_stale || heartbeat.lacks_majority || is_in_this_partition;

        // G1: the witness has granted the request once it is stored on the device.
        let own_request = (cx.node(), cx.incarnation(), stamp);
        if grace_requests
            .iter()
            .any(|request| (request.node, request.incarnation, request.stamp) == own_request)
        {
            self.receive_grant(contact, is_eligible, voter, stamp + cx.grace_timeout());
        }
    }

    /// Whether that node has granted grace within the staleness limit of a host heartbeat.
    fn has_recent_grant_of(&self, cx: &Context, node: NodeId) -> bool {
        let expiry = cx.state().nodes.get(&node).and_then(|node| self.received.get(&node.voter));
        expiry.is_some_and(|expiry| {
            *expiry + Millis(cx.detection_time().0 / HOST_TIMEOUT_DIVISOR)
                > cx.now() + cx.grace_timeout()
        })
    }

    /// The latest local time at which a host heartbeat can have been written.
    pub(crate) fn host_heartbeat_time(
        &self,
        cx: &Context,
        peers: &Peers,
        heartbeat: DeviceRecord,
    ) -> Time {
        let cached = self.host_heartbeat.filter(|(cached, _)| *cached == heartbeat);
        cached.map_or_else(|| latest_write_time(cx, peers, heartbeat), |(_, at)| at)
    }

    /// Records a grant, and extends grace if a majority has granted it (G1).
    fn receive_grant(
        &mut self,
        contact: Contact<'_>,
        is_eligible: bool,
        voter: VoterId,
        expiry: Time,
    ) {
        let Contact { cx, replicas, .. } = contact;
        assert!(
            expiry.since(cx.now()) <= cx.grace_timeout(),
            "no grant may last longer than one grace timeout (G1)"
        );

        let latest = self.received.entry(voter).or_insert(expiry);
        *latest = expiry.max(*latest);

        // Grace cannot be extended once it has expired; fencing (G2) relies on this.
        if !wants_grace(contact, is_eligible)
            || self.runs_until(contact).is_none_or(|until| until <= cx.now())
        {
            return;
        }

        let voters = &replicas.own().voters().voters;
        let own_expiry = voters.contains(&cx.voter()).then(|| cx.now() + cx.grace_timeout());
        let expiries = voters
            .iter()
            .filter_map(|voter| self.received.get(voter).copied())
            .chain(own_expiry)
            .collect();
        let granted = if cx.sabotage().grace_without_majority {
            Some(expiry)
        } else {
            majority_acknowledged(expiries, voters.len())
        };

        let limit = contact.lease().map(|until| until + MAX_GRACE);
        self.until = self.until.max(granted.min(limit));
    }
}

// ---- the voters ----

impl Grace {
    /// The grace part of a heartbeat to `to`. Grace is granted to any node that requests it.
    pub(super) fn heartbeat(
        &mut self,
        cx: &Context,
        peers: &Peers,
        to: NodeId,
        is_request: bool,
    ) -> GraceHeartbeat {
        // The echoed stamp is earlier than the arrival of the heartbeat that carried it.
        let granted = if self.requesters.contains(&to) { peers.last_heard(to) } else { None };
        if let Some(received_at) = granted {
            self.own_grants.record(to, received_at);
        }

        GraceHeartbeat {
            timeout: if cx.sabotage().grant_without_length {
                Millis(u32::MAX.into())
            } else {
                cx.grace_timeout()
            },
            is_request,
            is_grant: granted.is_some(),
            grants: self.own_grants.ages(cx.now(), report_horizon(cx)),
        }
    }

    /// The hosted witness's report for G2.
    pub(super) fn device_grants(&self, cx: &Context) -> GrantAges {
        self.device_grants.ages(cx.now(), report_horizon(cx))
    }

    /// Records whether the sender requests grace, and the grants that it reports (G2). If the
    /// heartbeat grants grace to this node, the grant counts from the timestamp that it echoes
    /// (G1).
    pub(super) fn on_heartbeat(
        &mut self,
        contact: Contact<'_>,
        is_eligible: bool,
        from: NodeId,
        voter: VoterId,
        heartbeat: &Heartbeat,
    ) {
        let cx = contact.cx;
        if heartbeat.grace.is_request {
            self.requesters.insert(from);
        } else {
            self.requesters.remove(&from);
        }

        self.reported_grants.entry(voter).or_default().merge(&heartbeat.grace.grants, cx.now());
        if let Some(witness) = &heartbeat.witness {
            self.reported_grants.entry(witness.voter).or_default().merge(&witness.grants, cx.now());
        }

        let echo = heartbeat
            .echo
            .filter(|(incarnation, sent)| *incarnation == cx.incarnation() && *sent <= cx.now());
        if let Some((_, sent)) = echo
            && heartbeat.grace.is_grant
            && voter != cx.voter()
        {
            self.receive_grant(
                contact,
                is_eligible,
                voter,
                sent + cx.grace_timeout().min(heartbeat.grace.timeout),
            );
        }
    }

    /// Records the grace requests that were just read from the device.
    pub(super) fn record_grace_requests(
        &mut self,
        cx: &Context,
        peers: &Peers,
        requests: &[DeviceRecord],
        out: &mut Outbox,
    ) {
        let previous = std::mem::replace(&mut self.device_requests, requests.to_vec());
        for request in requests.iter().filter(|request| !previous.contains(request)) {
            self.device_grants.record(request.node, latest_write_time(cx, peers, *request));

            let is_renewed =
                request.node != cx.node() && previous.iter().any(|old| old.node == request.node);
            if is_renewed
                && witness_of_forced_quorum(cx).is_some()
                && self.warned_nodes.insert(request.node)
            {
                let text = format!(
                    "Quorum was forced here, but node '{}' is alive: it writes to the witness and \
                     keeps its groups running. They start here when it has stopped them. Stop its \
                     Cluster service now, or it may form a second cluster.",
                    cx.state().node_name(request.node)
                );
                out.log(cx, Level::Warning, Component::Quorum, text);
            }
        }
    }
}

// ---- the leader ----

impl Grace {
    /// When `voter` last granted grace to `node`, at the latest; `None` if the voter has not
    /// reported.
    fn last_grant_by(&self, contact: Contact<'_>, voter: VoterId, node: NodeId) -> Option<Time> {
        let Contact { cx, replicas, .. } = contact;
        let is_witness =
            cx.state().quorum.witness.as_ref().is_some_and(|witness| witness.voter == voter);
        let sabotage = cx.sabotage();
        let is_ignored =
            if is_witness { sabotage.ignore_device_grants } else { sabotage.ignore_node_grants };
        if is_ignored {
            return Some(Time(0));
        }

        if voter == cx.voter() {
            return Some(self.own_grants.last_grant(node));
        }
        if replicas.witness_with_voter(voter).is_some() {
            return Some(self.device_grants.last_grant(node));
        }
        self.reported_grants.get(&voter).map(|grants| grants.last_grant(node))
    }

    /// G2: the *cut-off time*, from which the fence delay of `node` counts. The node has no lease
    /// or grace that counts from a later time. `last_lease_proof` is the same bound for leases
    /// alone.
    ///
    /// Returns `None` until a majority has reported that it has granted nothing since the cut-off
    /// time. A report counts only if it was made after grace from that time would have ended.
    pub(crate) fn last_proof(
        &self,
        contact: Contact<'_>,
        node: NodeId,
        last_lease_proof: Time,
    ) -> Option<Time> {
        let Contact { cx, replicas, .. } = contact;

        // G3: the cut-off time must not be earlier than the node's confirmation of the last vote
        // change.
        let progressed_at = self.progressed_at.get(&node).copied().unwrap_or_default();
        let mut earliest = last_lease_proof.max(progressed_at);
        // After force quorum the witness has no vote here, but it still has a vote in the view of
        // `node`.
        if cx.config().forced && !cx.sabotage().ignore_device_grants {
            earliest = earliest.max(self.device_grants.last_grant(node));
        }

        let voters = &replicas.leading()?.voters().voters;
        let report = |voter: &VoterId| {
            let granted = self.last_grant_by(contact, *voter, node)?.max(earliest);
            let reported_at = contact.voter_acked(*voter)?;
            Some((granted, reported_at))
        };
        let reports: Vec<(Time, Time)> = voters.iter().filter_map(report).collect();

        // Half of the fence margin allows for clock drift; within the other half the reports
        // arrive.
        let timeout = cx.state().longest_grace_timeout();
        let min_report_delay = Millis(timeout.0.midpoint(fence_length(timeout).0));
        let confirms = |cut_off: Time, (granted, reported_at): (Time, Time)| {
            granted <= cut_off
                && (reported_at >= cut_off + min_report_delay || cx.sabotage().trust_old_reports)
        };
        let is_confirmed = |cut_off: &Time| {
            reports.iter().filter(|report| confirms(*cut_off, **report)).count() > voters.len() / 2
        };

        // Each voter's last grant is a candidate. Take the earliest that a majority confirms.
        reports.iter().map(|(granted, _)| *granted).filter(is_confirmed).min()
    }

    /// G3: whether the last vote change has been applied everywhere, so that the next may be
    /// proposed.
    pub(crate) fn is_vote_change_applied(
        &self,
        contact: Contact<'_>,
        positions: &PeerPositions,
    ) -> bool {
        let Contact { cx, replicas, .. } = contact;
        // A witness that leads applies a change before the voter of its host does.
        let is_applied_here = replicas
            .leading()
            .is_none_or(|leading| leading.voters().voters == replicas.own().voters().voters);
        cx.sabotage().votes_run_ahead
            || (is_applied_here && positions.all_have_applied(cx, self.vote_change_index))
    }
}

fn wants_grace(contact: Contact<'_>, is_eligible: bool) -> bool {
    is_eligible && contact.lease().is_some_and(|until| contact.cx.now() < until + MAX_GRACE)
}

/// The witness, if it has a vote and the lease has not been renewed for a quarter of its length.
fn needed_witness(contact: Contact<'_>) -> Option<&WitnessState> {
    let Contact { cx, replicas, .. } = contact;
    let witness = cx.state().quorum.witness.as_ref()?;
    let has_vote = replicas.own().voters().voters.contains(&witness.voter);
    (has_vote && contact.is_lease_older_than_eighths(2)).then_some(witness)
}

/// The witness, if quorum was forced here and a node of the previous lineage may still be in grace.
fn witness_of_forced_quorum(cx: &Context) -> Option<&WitnessState> {
    let is_unfenced =
        |node: &Node| node.id != cx.node() && node.state == NodeState::Down && !node.fenced;
    let witness = cx.state().quorum.witness.as_ref()?;
    (cx.config().forced && cx.state().nodes.values().any(is_unfenced)).then_some(witness)
}

/// The latest local time at which a record that was just read can have been written. The writer's
/// last network heartbeat relates its clock to this node's.
fn latest_write_time(cx: &Context, peers: &Peers, record: DeviceRecord) -> Time {
    if record.node == cx.node() {
        let is_this_incarnation = record.incarnation == cx.incarnation();
        return if is_this_incarnation { record.stamp } else { peers.started() };
    }

    let Some((incarnation, sent, received_at)) = peers.last_heartbeat(record.node) else {
        return cx.now();
    };
    let is_member =
        cx.state().nodes.get(&record.node).is_some_and(|n| n.incarnation == record.incarnation);
    if record.incarnation == incarnation {
        let span = record.stamp.since(sent).min(cx.now().since(received_at)).0;
        (received_at + Millis(span + span.div_ceil(DRIFT_DIVISOR))).min(cx.now())
    } else if record.incarnation < incarnation && !is_member {
        // An earlier incarnation had stopped writing before its successor sent that heartbeat.
        received_at
    } else {
        cx.now()
    }
}

/// The age beyond which a grant cannot delay fencing.
fn report_horizon(cx: &Context) -> Millis {
    Millis(fence_length(cx.state().longest_grace_timeout()).0 * 2)
}
