//! Grace: a node may keep its resources running for as long as a majority of the voters grants
//! that.
//!
//! Grace needs no leader, so neither the time at which a node stops nor the time at which it is
//! fenced depends on who leads. docs/internals/membership.md argues why these rules are safe, and
//! the model checks in `crates/wolfden-sim/tests/quorum` check them exhaustively.
//!
//! - **G1.** A node keeps its resources for one grace timeout after a majority granted it grace. A
//!   node grants by echoing a heartbeat. The witness grants through its host's echo, or by storing
//!   a *grace request* on the quorum device. Grace cannot be extended after it has expired.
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
//! - **G6.** Grace begins with an *admission*, which is a report that the node puts into the log.
//!   The node counts from when it requested the admission, and no fence delay starts before then.
//! - **G7.** A node that misses a *neighbour*, a member with a shorter timeout, keeps running only
//!   while a majority has granted grace within that timeout. The leader may therefore use the
//!   shorter timeout if the neighbour also reports that it has granted nothing. A node that has
//!   been removed cannot extend its grace, but a new neighbour or timeout still shortens it.
//!
//! Rule G8, for nodes that report that they have stopped, is in `connectivity`.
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
use crate::membership::neighbours::Neighbour;
use crate::membership::peers::Peers;
use crate::membership::store_rollback::PeerPositions;
use crate::membership::{Heartbeat, fence_length, majority_acknowledged};
use crate::outbox::Outbox;
use crate::replica::VoterId;
use crate::state::{HeartbeatSettings, Node, NodeState, WitnessState};
use crate::witness::hosted_voter::HostedWitness;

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
    /// The writer's own store, not the witness's. Files of format 9 and earlier lack it.
    #[serde(default)]
    pub voter: VoterId,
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
    /// What this node has granted. Every heartbeat that has arrived counts, because it is echoed.
    fn own(peers: &Peers) -> GrantTimes {
        GrantTimes { nodes: peers.all_last_heard().collect(), others: peers.started() }
    }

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

/// The grace that a node collects while its admission is pending (G6).
#[derive(Clone, Copy, Debug)]
struct PendingAdmission {
    requested_at: Time,
    /// The log index that was applied then.
    requested_index: u64,
    /// The grace timeout then. `None` once it or the votes have changed.
    timeout: Option<Millis>,
    until: Time,
}

/// A log entry, and when this node applied it.
#[derive(Clone, Copy, Debug, Default)]
struct AppliedEntry {
    index: u64,
    at: Time,
}

/// This node's grace, and the grants that it knows of.
#[derive(Clone, Debug, Default)]
pub(crate) struct Grace {
    /// When this node applied its admission. `None` before that, and once grace has ended.
    began_at: Option<Time>,
    admission: Option<PendingAdmission>,
    /// When this node's grace ends by the longest timeout (G1).
    until: Option<Time>,
    /// When it ends by the timeouts of this node's neighbours, if it has any (G7).
    neighbour_deadline: Option<Time>,
    /// The time from which the newest grant of each other voter counts.
    received: VecMap<VoterId, Time>,
    /// The latest time at which a majority granted grace.
    confirmed_at: Time,
    /// Since when this node has been polling the quorum device for grace.
    polling_since: Option<Time>,
    polled_at: Time,
    is_poll_pending: bool,
    is_device_unreachable: bool,
    /// The newest host heartbeat, and the latest local time at which it can have been written.
    host_heartbeat: Option<(DeviceRecord, Time)>,
    /// The last poll showed that no rival is using the witness (G4).
    may_use_witness: bool,
    /// Whether the last poll showed that one is. `None` if the device cannot be read, or has no
    /// store for the witness that this node knows.
    has_live_rival: Option<bool>,
    /// The grace requests last read from the device.
    device_requests: Vec<DeviceRecord>,
    /// The nodes for which a warning was logged that they are in grace although quorum was forced
    /// here.
    warned_nodes: VecSet<NodeId>,
    device_grants: GrantTimes,
    reported_grants: VecMap<VoterId, GrantTimes>,
    /// When each node was last seen to have applied more of the log. Earlier grace may be based on
    /// older votes.
    progressed_at: VecMap<NodeId, Time>,
    /// The last admission of each node.
    admissions: VecMap<NodeId, AppliedEntry>,
    /// The last change of the votes, or a later entry.
    vote_change: AppliedEntry,
    /// The log index of the change before it, or a later one.
    previous_vote_change_index: u64,
}

impl Grace {
    pub(crate) fn may_use_witness(&self) -> bool {
        self.may_use_witness
    }

    /// Whether the quorum device shows that another node hosts the witness and has a majority.
    pub(crate) fn has_live_rival(&self) -> bool {
        self.has_live_rival == Some(true)
    }

    /// Whether the quorum device has the witness's store, and shows that no such node uses it.
    pub(crate) fn is_witness_abandoned(&self) -> bool {
        self.has_live_rival == Some(false)
    }

    /// The last poll failed, and the lease has not been renewed since.
    pub(super) fn is_device_unreachable(&self) -> bool {
        self.is_device_unreachable
    }

    pub(super) fn record_progress(&mut self, node: NodeId, now: Time) {
        self.progressed_at.insert(node, now);
    }

    pub(super) fn record_vote_change(&mut self, index: u64, now: Time) {
        self.previous_vote_change_index = self.vote_change.index;
        self.vote_change = AppliedEntry { index, at: now };
        if let Some(admission) = &mut self.admission {
            admission.timeout = None;
        }
    }

    /// A snapshot may hide any number of changes of the votes.
    pub(super) fn on_snapshot_restored(&mut self, cx: &Context) {
        self.record_vote_change(cx.state().applied, cx.now());
        self.previous_vote_change_index = cx.state().applied;
        self.on_state_changed(cx);
    }

    pub(super) fn on_state_changed(&mut self, cx: &Context) {
        for node in cx.state().nodes.values() {
            let known = self.admissions.entry(node.id).or_default();
            if known.index != node.admitted_at {
                *known = AppliedEntry { index: node.admitted_at, at: cx.now() };
            }
        }
        if let Some(admission) = &mut self.admission {
            admission.timeout.take_if(|timeout| *timeout != cx.grace_timeout());
        }
        if self.may_extend(cx) {
            self.update_neighbour_deadline(cx);
        } else if self.has_begun() && !cx.sabotage().keep_deadline_after_removal {
            // G7 binds a removed node too: the leader relies on every entry that it has applied.
            let previous = self.neighbour_deadline;
            self.update_neighbour_deadline(cx);
            self.neighbour_deadline = self.neighbour_deadline.into_iter().chain(previous).min();
        }
    }
}

// ---- the node that needs grace ----

/// Throughout, `is_eligible` means that this node has resources to keep running and no reason to
/// give them up.
impl Grace {
    /// Until when resources may keep running here. `None`: this node has never been admitted.
    pub(crate) fn runs_until(&self) -> Option<Time> {
        let until = self.until?;
        Some(self.neighbour_deadline.map_or(until, |deadline| until.min(deadline)))
    }

    /// Whether grace has begun, and [`Grace::end`] has not been called since.
    pub(super) fn has_begun(&self) -> bool {
        self.began_at.is_some()
    }

    /// Whether a majority has granted grace within the current detection time.
    pub(super) fn is_confirmed(&self, cx: &Context) -> bool {
        cx.now().since(self.confirmed_at) < self.detection_time(cx)
    }

    /// Whether grace has run out, and [`Grace::end`] has yet to be called.
    pub(crate) fn has_expired(&self, now: Time) -> bool {
        self.has_begun() && self.runs_until().is_none_or(|until| until <= now)
    }

    /// Grace cannot be extended once it has expired; fencing (G2) relies on this. A node that was
    /// declared down extends it no further, because the leader may not know its newer settings.
    fn may_extend(&self, cx: &Context) -> bool {
        self.has_begun() && !self.has_expired(cx.now()) && cx.is_member()
    }

    pub(super) fn on_admission_requested(&mut self, cx: &Context) {
        self.admission = Some(PendingAdmission {
            requested_at: cx.now(),
            requested_index: cx.state().applied,
            timeout: Some(cx.grace_timeout()),
            until: cx.now() + cx.grace_timeout(),
        });
    }

    /// G6: begins grace, now that the request for admission is no longer pending. Returns false if
    /// the request was refused, or has taken so long that this node may have been fenced since.
    pub(super) fn complete_admission(&mut self, cx: &Context) -> bool {
        let Some(admission) = self.admission.take() else { return false };
        let until = if admission.timeout.is_some() {
            admission.until
        } else {
            // The extensions were based on outdated votes or timeouts.
            admission.requested_at + cx.grace_timeout()
        };

        let is_admitted =
            cx.is_member() && cx.state().nodes[&cx.node()].admitted_at > admission.requested_index;
        if !is_admitted || until <= cx.now() {
            return false;
        }
        self.begin(cx, until);
        true
    }

    pub(super) fn begin(&mut self, cx: &Context, until: Time) {
        self.began_at = Some(cx.now());
        self.until = Some(until);
        self.update_neighbour_deadline(cx);
    }

    pub(super) fn end(&mut self, now: Time) {
        self.began_at = None;
        self.admission = None;
        self.until = self.until.min(Some(now));
    }

    /// Extends the grace of the only voter, even after a gap: no other node can have fenced it.
    pub(super) fn extend_as_sole_voter(&mut self, cx: &Context) {
        let until = cx.now() + cx.grace_timeout();
        self.confirmed_at = cx.now();
        if let Some(admission) = &mut self.admission {
            admission.until = until;
        }
        if self.has_begun() {
            self.until = self.until.max(Some(until));
            self.update_neighbour_deadline(cx);
        }
    }

    /// The neighbour's newest grant. A new neighbour gets a whole timeout for its first one.
    fn last_grant_of(&self, neighbour: &Neighbour) -> Time {
        let granted = self.received.get(&neighbour.voter).copied().max(self.began_at);
        granted.unwrap_or_default().max(neighbour.since)
    }

    fn update_neighbour_deadline(&mut self, cx: &Context) {
        if cx.sabotage().ignore_missed_neighbour {
            return;
        }
        let deadline = |neighbour: &Neighbour| {
            self.last_grant_of(neighbour).max(self.confirmed_at)
                + neighbour.heartbeats.grace_timeout()
        };
        self.neighbour_deadline = cx.neighbours().of(cx.node()).iter().map(deadline).min();
    }

    /// The settings that limit grace now: those of the nearest neighbour that has missed a
    /// heartbeat, or else those with the longest timeout.
    pub(super) fn current_heartbeats(&self, cx: &Context) -> HeartbeatSettings {
        let is_missed = |neighbour: &&Neighbour| {
            self.last_grant_of(neighbour) + neighbour.heartbeats.delay + cx.tick_length() < cx.now()
        };
        let missed = cx.neighbours().of(cx.node()).iter().filter(is_missed);
        let nearest = missed
            .map(|neighbour| neighbour.heartbeats)
            .min_by_key(|heartbeats| heartbeats.detection_time());
        nearest.unwrap_or_else(|| cx.state().config.heartbeats())
    }

    fn detection_time(&self, cx: &Context) -> Millis {
        self.current_heartbeats(cx).detection_time()
    }

    /// Whether this node has had no majority lately. The witness's host writes this to the quorum
    /// device with its heartbeat.
    pub(crate) fn lacks_majority(&self, contact: Contact<'_>) -> bool {
        let cx = contact.cx;
        let age = Millis(self.detection_time(cx).0 * 3 / 8);
        let is_confirmed = self.has_begun() && cx.now().since(self.confirmed_at) <= age;
        !is_confirmed && contact.is_lease_older_than(age)
    }

    /// Whether no majority has granted grace for half a detection time. Heartbeats are then sent on
    /// every tick, because the network may be restored at any moment.
    pub(super) fn is_expiring(&self, contact: Contact<'_>, is_eligible: bool) -> bool {
        let cx = contact.cx;
        cx.now().since(self.confirmed_at).0 > self.detection_time(cx).0 / 2
            && wants_grace(contact, is_eligible)
    }

    /// The witness, if it has a vote, and the lease or grace has not been renewed for a quarter of
    /// the detection time.
    fn needed_witness<'a>(&self, contact: Contact<'a>) -> Option<&'a WitnessState> {
        let Contact { cx, replicas, .. } = contact;
        let witness = cx.state().quorum.witness.as_ref()?;
        let has_vote = replicas.own().voters().voters.contains(&witness.voter)
            || contact.has_newer_peer_without_witness();

        let heartbeats = self.current_heartbeats(cx);
        let age = Millis(heartbeats.detection_time().0 / 4);
        // Even a healthy node's grace is renewed only with each heartbeat.
        let is_grace_old =
            self.confirmed_at + age.max(heartbeats.delay) + cx.tick_length() < cx.now();
        (has_vote && (is_grace_old || contact.is_lease_older_than(age))).then_some(witness)
    }

    /// Reads the quorum device, and writes a grace request to it, when that is due. With
    /// `watches_host`, the device is read even if this node wants no grace.
    pub(super) fn poll_witness(
        &mut self,
        contact: Contact<'_>,
        is_eligible: bool,
        watches_host: bool,
        out: &mut Outbox,
    ) {
        let cx = contact.cx;
        let detection = self.detection_time(cx).0;
        let mut needed = self.needed_witness(contact);
        if needed.is_none() {
            self.is_device_unreachable = false;
            self.has_live_rival = None;
        }
        if needed.is_none() || !wants_grace(contact, is_eligible) {
            needed = needed.filter(|_| watches_host);
            self.may_use_witness = false;
            self.polling_since = None;
        } else {
            self.polling_since.get_or_insert(cx.now());
        }
        let Some(witness) = needed.or_else(|| witness_of_forced_quorum(cx)) else { return };
        let WitnessState { resource, voter, .. } = *witness;

        let has_grant = self.has_granted_lately(cx, voter);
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
            out.heartbeat_now(cx);
        }
    }

    /// Whether the voter has granted grace since polling began, and within half a detection time.
    fn has_granted_lately(&self, cx: &Context, voter: VoterId) -> bool {
        let recent = cx.now() - Millis(self.detection_time(cx).0 / 2);
        self.received.get(&voter).copied() >= self.polling_since.max(Some(recent))
    }

    /// Whether a grant from the witness would complete a majority. If not, a grace request would
    /// only delay the fencing of this node.
    fn has_majority_with(&self, contact: Contact<'_>, witness: VoterId) -> bool {
        let Contact { cx, replicas, .. } = contact;
        let has_granted = |voter: &&VoterId| {
            [witness, cx.voter()].contains(voter) || self.has_granted_lately(cx, **voter)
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

        if self
            .needed_witness(contact)
            .is_none_or(|witness| (witness.resource, witness.voter) != (resource, voter))
        {
            return;
        }
        let Some(DeviceRecords { host_heartbeat: Some(heartbeat), grace_requests }) = records
        else {
            self.may_use_witness = false;
            self.has_live_rival = None;
            return;
        };

        let written = self.host_heartbeat_time(cx, peers, heartbeat);
        self.host_heartbeat = Some((heartbeat, written));
        let detection = cx.state().heartbeats_between(cx.node(), heartbeat.node).detection_time();
        let is_stale = stamp.since(written).0 >= detection.0 / HOST_TIMEOUT_DIVISOR;
        self.may_use_witness = is_stale || heartbeat.lacks_majority || heartbeat.node == cx.node();
        self.has_live_rival = Some(!self.may_use_witness);

        // G1: the witness has granted the request once it is stored on the device.
        let own_request = (cx.node(), cx.incarnation(), stamp);
        if grace_requests
            .iter()
            .any(|request| (request.node, request.incarnation, request.stamp) == own_request)
        {
            self.receive_grant(contact, is_eligible, voter, stamp);
        }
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

    /// Records a grant that counts from `at`, and extends grace if a majority has granted it (G1).
    pub(super) fn receive_grant(
        &mut self,
        contact: Contact<'_>,
        is_eligible: bool,
        voter: VoterId,
        at: Time,
    ) {
        let cx = contact.cx;
        assert!(at <= cx.now(), "no grant may count from a time in the future (G1)");
        let latest = self.received.entry(voter).or_default();
        if at <= *latest {
            return;
        }
        *latest = at;

        let may_extend = self.may_extend(cx);
        if at > self.confirmed_at
            && let Some(confirmed_at) = self.newer_confirmation(contact)
        {
            self.confirmed_at = confirmed_at;
            let until = granted_until(contact, is_eligible, confirmed_at);

            if let Some(admission) = &mut self.admission
                && cx.now() < admission.until
            {
                admission.until = admission.until.max(until);
            }
            if may_extend {
                self.until = self.until.max(Some(until));
            }
        }
        if may_extend {
            self.update_neighbour_deadline(cx);
        }
    }

    /// Counts the latest grants with a timeout that has just been raised, so that a cut before the
    /// next heartbeat is tolerated for the new time. This is safe, because those grants could as
    /// well have arrived only now.
    pub(super) fn on_timeout_raised(&mut self, contact: Contact<'_>, is_eligible: bool) {
        let Contact { cx, replicas, .. } = contact;
        if !self.may_extend(cx) {
            return;
        }

        // The grants are counted again, because `confirmed_at` may rest on earlier voters (G6).
        let voters = &replicas.own().voters().voters;
        let own = voters.contains(&cx.voter()).then(|| cx.now());
        let of_voters = self.received.iter().filter(|(voter, _)| voters.contains(voter));
        let grants = of_voters.map(|(_, at)| *at).chain(own).collect();
        if let Some(granted_at) = majority_acknowledged(grants, voters.len()) {
            self.until = self.until.max(Some(granted_until(contact, is_eligible, granted_at)));
        }
    }

    /// The latest time at which a majority granted grace, if that is after `confirmed_at`.
    fn newer_confirmation(&self, contact: Contact<'_>) -> Option<Time> {
        let Contact { cx, replicas, .. } = contact;
        if cx.sabotage().grace_without_majority {
            return self.received.values().copied().max();
        }

        let voters = &replicas.own().voters().voters;
        let newer = self.received.iter().filter(|(_, at)| **at > self.confirmed_at);
        // In a large cluster, most grants complete no majority.
        if newer.clone().count() < voters.len() / 2 {
            return None;
        }
        let own = voters.contains(&cx.voter()).then(|| cx.now());
        let grants = newer.filter(|(voter, _)| voters.contains(voter)).map(|(_, at)| *at);
        majority_acknowledged(grants.chain(own).collect(), voters.len())
    }
}

/// When the grace ends that a majority has granted at `granted_at`.
fn granted_until(contact: Contact<'_>, is_eligible: bool, granted_at: Time) -> Time {
    let cx = contact.cx;
    let past_lease = if is_eligible {
        MAX_GRACE
    } else {
        Millis(cx.grace_timeout().0.saturating_sub(cx.detection_time().0))
    };
    let limit = contact.lease().unwrap_or_default() + past_lease;
    limit.min(granted_at + cx.grace_timeout())
}

// ---- the voters ----

impl Grace {
    /// This node's report for G2.
    pub(super) fn own_grants(cx: &Context, peers: &Peers) -> GrantAges {
        GrantTimes::own(peers).ages(cx.now(), report_horizon(cx))
    }

    /// The hosted witness's report for G2.
    pub(super) fn witness_grants(
        &self,
        cx: &Context,
        peers: &Peers,
        hosted: &HostedWitness,
    ) -> GrantAges {
        self.witness_grant_times(cx, peers, hosted).ages(cx.now(), report_horizon(cx))
    }

    /// What the witness has granted: through this host, through earlier hosts, and on the device.
    fn witness_grant_times(
        &self,
        cx: &Context,
        peers: &Peers,
        hosted: &HostedWitness,
    ) -> GrantTimes {
        let mut grants = GrantTimes::own(peers);
        grants.record(cx.node(), cx.now());
        if !cx.sabotage().forget_takeover {
            grants.others = grants.others.max(hosted.previous_grant());
        }
        if !cx.sabotage().ignore_device_grants {
            for (node, at) in self.device_grants.nodes.iter() {
                grants.record(*node, *at);
            }
        }
        grants
    }

    /// Records the grants that the sender reports (G2), and counts its echo as a grant (G1).
    pub(super) fn on_heartbeat(
        &mut self,
        contact: Contact<'_>,
        is_eligible: bool,
        voter: VoterId,
        heartbeat: &Heartbeat,
    ) {
        let cx = contact.cx;
        if heartbeat.is_ack {
            self.reported_grants.entry(voter).or_default().merge(&heartbeat.grants, cx.now());
            if let Some(witness) = &heartbeat.witness {
                self.reported_grants
                    .entry(witness.voter)
                    .or_default()
                    .merge(&witness.grants, cx.now());
            }
        }

        let Some((incarnation, sent)) = heartbeat.echo else { return };
        if incarnation != cx.incarnation() || sent > cx.now() || voter == cx.voter() {
            return;
        }
        self.receive_grant(contact, is_eligible, voter, sent);
        // The host speaks for the witness only as of its last ownership check.
        if let Some(witness) = &heartbeat.witness
            && let Some(age) = witness.checked_age
        {
            self.receive_grant(contact, is_eligible, witness.voter, sent - age);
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

/// A voter's statement that it had last granted grace to some node at `granted_at`.
#[derive(Clone, Copy)]
struct GrantReport {
    granted_at: Time,
    reported_at: Time,
}

/// What the leader knows about the grace of one node.
struct FenceEvidence {
    reports: Vec<GrantReport>,
    voters: usize,
    earliest_cut_off: Time,
}

impl FenceEvidence {
    /// G2: one fence delay after the earliest *cut-off time* since which a majority, and
    /// `neighbour`, have granted nothing. A report counts only if it was made after grace from that
    /// time would have ended.
    fn fence_time(
        &self,
        cx: &Context,
        timeout: Millis,
        neighbour: Option<GrantReport>,
    ) -> Option<Time> {
        // Half of the fence margin allows for clock drift; within the other half the reports
        // arrive.
        let min_report_delay = Millis(timeout.0.midpoint(fence_length(timeout).0));
        let is_confirmed = |cut_off: &Time| {
            let confirms = |report: &GrantReport| {
                report.granted_at <= *cut_off
                    && (report.reported_at >= *cut_off + min_report_delay
                        || cx.sabotage().trust_old_reports)
            };
            neighbour.as_ref().is_none_or(confirms)
                && self.reports.iter().copied().filter(confirms).count() > self.voters / 2
        };

        let reports = self.reports.iter().chain(&neighbour);
        let candidates = reports.map(|report| report.granted_at.max(self.earliest_cut_off));
        Some(candidates.filter(is_confirmed).min()? + fence_length(timeout))
    }
}

impl Grace {
    /// The voter's newest report on `node` in this term.
    fn report_of(&self, contact: Contact<'_>, voter: VoterId, node: NodeId) -> Option<GrantReport> {
        let Contact { cx, replicas, peers, .. } = contact;
        let granted_at = if voter == cx.voter() {
            peers.last_heard(node).unwrap_or(peers.started())
        } else if let Some(hosted) = replicas.witness_with_voter(voter) {
            self.witness_grant_times(cx, peers, hosted).last_grant(node)
        } else if cx.sabotage().ignore_node_grants && cx.node_with_voter(voter).is_some() {
            Time(0)
        } else {
            self.reported_grants.get(&voter)?.last_grant(node)
        };
        Some(GrantReport { granted_at, reported_at: contact.voter_acked(voter)? })
    }

    /// The earliest possible cut-off time for `node`, which has applied the log up to `applied`.
    /// Before that time, it may have received grace that the voters' reports do not cover.
    fn earliest_cut_off(&self, contact: Contact<'_>, node: NodeId, applied: u64) -> Time {
        let Contact { cx, peers, .. } = contact;
        // The node grants grace to itself, so its own report must never count.
        let mut earliest = peers.last_heard(node).unwrap_or(peers.started());

        // G3, G6 and G7 count from when the node confirmed an entry. If this leader has missed that
        // confirmation, a later entry bounds it.
        earliest = earliest.max(self.progressed_at.get(&node).copied().unwrap_or_default());
        if applied < self.previous_vote_change_index {
            earliest = earliest.max(self.vote_change.at);
        }
        if let Some(admission) = self.admissions.get(&node)
            && applied < admission.index
        {
            earliest = earliest.max(admission.at);
        }

        // After force quorum the witness has no vote here, but it still has a vote in the view of
        // `node`.
        if cx.config().forced && !cx.sabotage().ignore_device_grants {
            earliest = earliest.max(self.device_grants.last_grant(node));
        }
        earliest
    }

    /// When `node` is certain to have stopped its resources. `None` until enough voters have
    /// reported.
    pub(crate) fn fence_time(
        &self,
        contact: Contact<'_>,
        positions: &PeerPositions,
        node: &Node,
    ) -> Option<Time> {
        let Contact { cx, replicas, .. } = contact;
        if !contact.may_grant_leases() {
            return None;
        }

        let applied = positions.applied(node.voter);
        let voters = &replicas.leading()?.voters().voters;
        let evidence = FenceEvidence {
            reports: voters
                .iter()
                .filter_map(|voter| self.report_of(contact, *voter, node.id))
                .collect(),
            voters: voters.len(),
            earliest_cut_off: self.earliest_cut_off(contact, node.id, applied),
        };

        // G7 applies only if the node knows its neighbour, and counts the same votes.
        let by_neighbour = |neighbour: &Neighbour| {
            if applied < neighbour.since_index.max(node.admitted_at)
                || cx.state().quorum.forced_by.is_some()
            {
                return None;
            }
            let report = if cx.sabotage().fence_without_neighbour {
                None
            } else {
                Some(self.report_of(contact, neighbour.voter, node.id)?)
            };
            evidence.fence_time(cx, neighbour.heartbeats.grace_timeout(), report)
        };
        let by_majority = evidence.fence_time(cx, cx.state().longest_grace_timeout(), None);
        cx.neighbours().of(node.id).iter().filter_map(by_neighbour).chain(by_majority).min()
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
            || (is_applied_here && positions.all_have_applied(cx, self.vote_change.index))
    }
}

fn wants_grace(contact: Contact<'_>, is_eligible: bool) -> bool {
    is_eligible && contact.lease().is_some_and(|until| contact.cx.now() < until + MAX_GRACE)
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
    if record.node == cx.node() && record.voter == cx.voter() {
        let is_this_incarnation = record.incarnation == cx.incarnation();
        return if is_this_incarnation { record.stamp } else { peers.started() };
    }

    let Some((sender, sent, received_at)) = peers.last_heartbeat(record.node) else {
        return cx.now();
    };
    let is_member =
        cx.state().nodes.get(&record.node).is_some_and(|n| n.incarnation == record.incarnation);
    if record.voter != sender.voter {
        // Another machine may have this node's id, and neither says anything about the other.
        cx.now()
    } else if record.incarnation == sender.incarnation {
        let span = record.stamp.since(sent).min(cx.now().since(received_at)).0;
        (received_at + Millis(span + span.div_ceil(DRIFT_DIVISOR))).min(cx.now())
    } else if record.incarnation < sender.incarnation && !is_member {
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::FormSpec;
    use crate::{ApplyMode, EngineConfig, EngineSabotage, Lineage};

    const NODE: NodeId = NodeId(1);

    /// A member at time 0, with a heartbeat delay of one second.
    fn member(threshold: u32, admitted_at: u64) -> Context {
        let spec = FormSpec {
            cluster_name: "C".to_owned(),
            cluster_id: Guid(1),
            node_name: "n1".to_owned(),
            address: "n1".to_owned(),
            group_ids: [Guid(2), Guid(3)],
            core: None,
            layout: Default::default(),
            types: Vec::new(),
            properties: vec![("SameSubnetThreshold".to_owned(), threshold)],
            at: Time(0),
        };
        let mut state = spec.initial_state();
        let node = state.nodes.get_mut(&NODE).expect("the first node");
        node.state = NodeState::Up;
        node.incarnation = 1;
        node.admitted_at = admitted_at;

        let config = EngineConfig {
            node: NODE,
            voter: node.voter,
            incarnation: 1,
            address: String::new(),
            interfaces: Vec::new(),
            version: String::new(),
            seed: 0,
            lineage: Lineage::default(),
            forced: false,
            prevent_quorum: false,
            sabotage: EngineSabotage::default(),
        };
        let mut cx = Context::new(config, ApplyMode::Normal, Time(0));
        assert!(cx.restore(&state.to_bytes().into()));
        cx
    }

    /// G6. The grace timeout is 21 s with a threshold of 20, and 10.5 s with one of 10.
    #[test]
    fn extension_during_an_admission_is_void_once_the_timeout_changes() {
        for (threshold, expected) in [(20, Time(26_000)), (10, Time(10_500))] {
            let mut grace = Grace::default();
            let mut before = member(20, 0);
            grace.on_admission_requested(&before);
            before.advance_to(Time(5_000));
            grace.extend_as_sole_voter(&before);

            let mut after = member(threshold, 100);
            after.advance_to(Time(6_000));
            grace.on_state_changed(&after);
            assert!(grace.complete_admission(&after));
            assert_eq!(grace.runs_until(), Some(expected));
        }
    }
}
