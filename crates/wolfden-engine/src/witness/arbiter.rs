//! The arbiter: when this node contends for the quorum device, and what it does on winning or
//! losing (reference 7.4, 7.5).
//!
//! It is level-triggered like everything else: each step asks whether this node *should* host the
//! witness, and takes the next step towards that or away from it.
//!
//! 1. While there is quorum, the owner of the quorum resource hosts the witness. It arbitrates
//!    before each Online, and the resource fails if it loses. A resource that becomes the witness
//!    while it is online is arbitrated for then.
//! 2. If a partition lacks only the witness's vote, one of its nodes arbitrates: the owner of the
//!    quorum resource if present, otherwise the lowest id. It first waits one detection time, to
//!    learn which nodes are reachable and to let a quorate partition admit it.
//! 3. The quorum resource's `Arbitrate` decides. If it returns 0, the driver raises the ownership
//!    epoch and copies the store, and the witness votes here.
//! 4. Hosting ends at once on `QUORUM_RESOURCE_LOST`, on a failed ownership check, or when the vote
//!    would not help. `Release` is called on a device that this node owns but does not need.
//! 5. A resource that has run gives up its device in Offline or Terminate. `Release` follows if the
//!    resource moves or this node stops (Microsoft, "PRELEASE_ROUTINE").
//! 6. When the host loses a member and needs the witness's vote, it *defends*: it arbitrates again,
//!    while the witness keeps voting.
//!
//! To *host* the witness is to run its voter on this node, from the store on the quorum device. The
//! *epoch* is a number on the device that each new host raises to lock out its predecessor. The
//! *driver* is the code outside the engine that performs its I/O. The *detection time* is how long
//! a node may be silent before it is declared down.

use wolfden_api::call::{Cause, Status};
use wolfden_api::codes::events::{
    RES_DISK_RESERVATION_LOST, RES_FSW_ARBITRATEFAILURE, SERVICE_FORM_WITNESS_FAILED,
    SERVICE_NONSTORAGE_WITNESS_BETTER_TAG, SERVICE_WITNESS_ATTACH_FAILED,
};
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::{Guid, Level, Millis, Time, Witness};

use crate::consensus::Consensus;
use crate::consensus::proposals::PendingRequests;
use crate::context::Context;
use crate::event::{Effect, WitnessRefusal};
use crate::executor::{ArbitrateAttempt, DeviceClaim, Executor};
use crate::membership::Membership;
use crate::membership::grace_period::DeviceRecord;
use crate::membership::lease::Contact;
use crate::outbox::Outbox;
use crate::quorum::NodeSet;
use crate::replica::{Replica, StoredState, VoterId};
use crate::state::{Command, Node, NodeCommand, NodeState, Resource};
use crate::witness::hosted_voter::HostedWitness;
use crate::witness::hosting_decision::{
    HostingInputs, WitnessIntent, is_witness_needed, quorum_depends_on_witness,
};
use crate::witness::reach::ReachReports;
use crate::{ArbitrationStep, Component, MembershipPhase, Notice, Subject};

/// Backoff after a lost arbitration without quorum, in detection times.
const NO_QUORUM_BACKOFF_DETECTIONS: u64 = 2;
/// Arbitration attempts per detection time while grace or the death timer is running out.
const ATTEMPTS_PER_DETECTION: u64 = 8;
/// How long the witness is hosted without reaching quorum before it is released, in detection
/// times.
const HOSTING_TIMEOUT_DETECTIONS: u64 = 4;
/// Backoff after that timeout, in detection times, doubled each time so that another node can take
/// the witness.
const HOSTING_BACKOFF_DETECTIONS: u64 = 4;
/// Maximum number of doublings of that backoff.
const MAX_BACKOFF_DOUBLINGS: u32 = 4;
/// The first backoff after the quorum resource's owner loses an arbitration; doubled each time, up
/// to WitnessRestartInterval.
const INITIAL_BACKOFF: Millis = Millis::seconds(5);

/// The arbiter of one node.
#[derive(Debug, Default)]
pub(crate) struct Arbiter {
    /// Counts the arbitrations of this incarnation.
    round: u64,
    phase: Phase,
    /// The arbitration in progress, whose number is `round`. The host of the witness can have one.
    arbitration: Option<Arbitration>,
    /// Arbitrate has won this resource, and its device has not been given up since.
    owned: Option<Guid>,
    /// This resource was running when the arbiter gave up its device, so it has had no Release.
    unreleased: Option<Guid>,
    /// No new arbitration before this.
    backoff_until: Option<Time>,
    /// That backoff follows an arbitration that another node has won.
    yields_to_rival: bool,
    /// The backoff after the next consecutive failure.
    next_backoff: Option<Millis>,
    /// The attempts to host the witness that have failed since one last succeeded.
    failed_attempts: u32,
    /// This node has arbitrated for the missing vote, and there has been no quorum since.
    has_challenged: bool,
    /// The pending request that reports the witness's host: (epoch, request sequence number).
    host_report: Option<(u64, u64)>,
    /// The request for a new voter id.
    renew_request: Option<u64>,
    /// Consecutive arbitration attempts without quorum.
    attempts: u32,
    /// When this node last stopped hosting the witness.
    lost_at: Option<Time>,
    /// How many times in a row the witness was won here without reaching quorum.
    hosting_timeouts: u32,
    /// Since when this partition has lacked only the witness's vote.
    needed_since: Option<Time>,
    /// The last arbitration went to another node, and there has been no quorum since.
    has_lost_to_rival: bool,
    /// A witness without a copy of the database had a newer log, and there has been no quorum
    /// since.
    is_behind_witness: bool,
    /// The nodes that were gone at the last step.
    gone: NodeSet,
    /// When the host arbitrates again.
    defend_at: Option<Time>,
    /// This node never arbitrates again.
    is_evicted: bool,
}

#[derive(Clone, Copy, Debug)]
struct Arbitration {
    resource: Guid,
    since: Time,
}

/// Whether the witness's store is here.
#[derive(Debug, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Idle,
    /// The driver is taking over the witness's store.
    TakingOver { voter: VoterId },
    /// The witness votes here. Its replica is among the node's `Replicas` in this phase, and in no
    /// other.
    Hosting,
}

/// The other parts of the engine, as far as arbitration uses them.
pub(crate) struct Environment<'a> {
    pub(crate) cx: &'a Context,
    pub(crate) membership: &'a Membership,
    /// Holds the hosted witness.
    pub(crate) consensus: &'a mut Consensus,
    /// Calls Arbitrate and Release.
    pub(crate) executor: &'a mut Executor,
    pub(crate) requests: &'a mut PendingRequests,
    pub(crate) out: &'a mut Outbox,
}

impl<'a> Environment<'a> {
    /// The quorum resource, if nothing but an arbitration keeps it from coming online here.
    fn due_online(&self) -> Option<&'a Resource> {
        let cx = self.cx;
        cx.state().quorum_resource().filter(|resource| {
            self.executor.is_online_due(resource)
                && cx.state().quorum_owner() == Some(cx.node())
                && cx.is_member()
                && self.membership.local().may_run()
        })
    }

    /// Whether the witness votes on a node whose service is not stopping.
    fn has_staying_host(&self) -> bool {
        let Some((host, _)) = self.contact().witness_host() else { return false };
        self.cx.state().nodes.get(&host).is_some_and(|node| !node.leaving)
    }

    fn contact(&self) -> Contact<'_> {
        self.membership.contact(self.cx, self.consensus)
    }

    fn replica(&self) -> &Replica {
        self.consensus.replicas().own()
    }

    fn hosted(&self) -> Option<&HostedWitness> {
        self.consensus.replicas().witness()
    }

    fn heartbeat_now(&mut self) {
        self.out.heartbeat_now(self.cx);
    }

    fn log_step(
        &mut self,
        level: Level,
        step: ArbitrationStep,
        text: String,
        reasons: Vec<String>,
    ) {
        let notice = self.step_notice(level, step, text, reasons);
        self.out.notice(notice);
    }

    fn step_notice(
        &self,
        level: Level,
        step: ArbitrationStep,
        text: String,
        reasons: Vec<String>,
    ) -> Notice {
        let cx = self.cx;
        let mut notice = cx.notice(level, Component::Quorum, text);
        notice.step = Some(step);
        notice.reasons = reasons;
        let name = cx
            .state()
            .quorum
            .witness
            .as_ref()
            .map(|witness| cx.state().resource_name(witness.resource));
        notice.subject = name.map(Subject::Resource);
        notice
    }
}

/// Why a node calls Arbitrate.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Round {
    Challenge,
    /// The owner keeps the device in a split (rule 6).
    Defence,
}

impl Arbiter {
    pub(super) fn is_evicted(&self) -> bool {
        self.is_evicted
    }

    pub(crate) fn is_behind_witness(&self) -> bool {
        self.is_behind_witness
    }

    pub(crate) fn has_lost_to_rival(&self) -> bool {
        self.has_lost_to_rival
    }

    pub(crate) fn needed_since(&self) -> Option<Time> {
        self.needed_since
    }

    /// When this node last stopped hosting the witness.
    pub(crate) fn lost_at(&self) -> Option<Time> {
        self.lost_at
    }

    pub(crate) fn claim(&self) -> Option<DeviceClaim> {
        let resource = self.arbitration.map(|current| current.resource).or(self.owned)?;
        Some(DeviceClaim { resource, is_won: self.arbitration.is_none() })
    }

    /// Whether hosting the witness here has timed out without quorum, and there has been no quorum
    /// since.
    pub(crate) fn has_hosted_without_quorum(&self) -> bool {
        self.hosting_timeouts > 0
    }

    /// Whether an arbitration is in progress or the witness is hosted here.
    pub(crate) fn is_busy(&self) -> bool {
        self.arbitration.is_some() || self.phase != Phase::Idle
    }

    /// Whether nothing is pending, apart from a backoff.
    pub(crate) fn is_settled(&self) -> bool {
        !self.is_busy()
            && self.owned.is_none()
            && self.needed_since.is_none()
            && self.host_report.is_none()
            && self.renew_request.is_none()
    }

    pub(crate) fn next_deadline(&self) -> Option<Time> {
        self.backoff_until.into_iter().chain(self.defend_at).min()
    }
}

// ---- decisions and events ----

impl Arbiter {
    /// Compares where the witness should be with where it is.
    pub(crate) fn reconcile(&mut self, env: &mut Environment<'_>) {
        let cx = env.cx;
        if !cx.has_state() {
            return;
        }
        if self.backoff_until.is_some_and(|until| until <= cx.now()) {
            self.backoff_until = None;
        }
        self.host_report.take_if(|(_, sequence)| !env.requests.is_pending(*sequence));
        self.renew_request.take_if(|sequence| !env.requests.is_pending(*sequence));
        self.release_if_departing(env);
        if cx.state().quorum.witness.is_none() && self.is_settled() && !self.has_challenged {
            return;
        }
        self.handle_quorum_resource_change(env);

        let was_needed = self.needed_since.is_some();
        if is_witness_needed(env.contact()) {
            self.needed_since.get_or_insert(cx.now());
        } else {
            self.needed_since = None;
        }
        let has_become_needed = !was_needed && self.needed_since.is_some();
        if has_become_needed && self.hosting_timeouts == 0 && !cx.sabotage().keep_backoff {
            // Back-off up to WitnessRestartInterval is for a witness that quorum does not depend
            // on.
            let latest = cx.now() + Millis(cx.detection_time().0 * NO_QUORUM_BACKOFF_DETECTIONS);
            self.backoff_until.take_if(|until| *until > latest);
        }
        if env.membership.is_death_timer_running() {
            self.backoff_until = self.backoff_until.min(Some(cx.now() + urgent_backoff(cx)));
        }

        // The device can also show who has won, after an attempt that did not.
        self.has_lost_to_rival |=
            self.has_challenged && !self.is_busy() && env.membership.grace().has_live_rival();
        self.is_evicted |= env.hosted().is_some() && env.contact().log_shows_eviction();
        if let Some(resource) = env.due_online() {
            self.arbitrate_before_online(env, resource.id);
        } else {
            let is_in_use = self.owned.is_some_and(|resource| env.executor.is_running(resource));
            match self.intent(env) {
                WitnessIntent::Host(reason) => self.start_arbitration(env, reason),
                // Owning the device without using it would block other nodes.
                WitnessIntent::Keep if !self.is_busy() && !is_in_use => self.release(env),
                // The previous host leaves during a handover. Without the witness's vote, the
                // result of Online might never be committed.
                WitnessIntent::Keep if !self.is_busy() && !env.has_staying_host() => {
                    self.take_store(env)
                }
                WitnessIntent::Keep => {}
                WitnessIntent::ReleaseDevice => self.release(env),
                WitnessIntent::Relinquish(reason) => self.relinquish(env, reason),
            }
        }

        self.defend_in_split(env);
        self.arbitrate_when_open(env);
        self.check_arbitration_timeout(env);
        self.check_hosting_timeout(env);
        self.report_witness_host(env);

        assert_eq!(
            env.hosted().is_some(),
            matches!(self.phase, Phase::Hosting),
            "the witness must vote here exactly while this node hosts it"
        );
    }

    fn intent(&self, env: &Environment<'_>) -> WitnessIntent {
        let inputs = HostingInputs {
            arbiter: self,
            contact: env.contact(),
            membership: env.membership,
            executor: env.executor,
        };
        inputs.intent()
    }

    /// Abandons arbitration or hosting if the quorum resource or the witness voter has been
    /// replaced.
    fn handle_quorum_resource_change(&mut self, env: &mut Environment<'_>) {
        let cx = env.cx;
        let (resource, voter) = match &cx.state().quorum.witness {
            Some(witness) => (Some(witness.resource), Some(witness.voter)),
            None => (None, None),
        };
        let is_obsolete = match &self.phase {
            Phase::Idle => false,
            Phase::TakingOver { voter: current } => voter != Some(*current),
            // A voter that is being replaced votes as long as it is in the set, if it can.
            Phase::Hosting => env.hosted().is_some_and(|hosted| {
                let id = hosted.replica().id();
                voter != Some(id) && (resource.is_some() || !env.replica().voters().contains(id))
            }),
        };

        if is_obsolete || self.arbitration.is_some_and(|current| Some(current.resource) != resource)
        {
            self.relinquish(env, "another quorum was chosen");
        }
        if self.owned.is_some_and(|owned| Some(owned) != resource) && !self.is_busy() {
            self.release(env);
        }
    }

    fn start_arbitration(&mut self, env: &mut Environment<'_>, reasons: Vec<String>) {
        let cx = env.cx;
        if self.is_busy() {
            return;
        }
        let Some(witness) = cx.state().quorum.witness.clone() else { return };
        if self.renew_request.is_some_and(|sequence| env.requests.is_pending(sequence)) {
            return;
        }

        // The backoff delays only Arbitrate, and not the use of a device that is already won.
        if self.owned == Some(witness.resource) {
            self.take_store(env);
            return;
        }
        if self.backoff_until.is_some() {
            return;
        }

        if !env.contact().is_quorate() && !self.has_challenged {
            self.has_challenged = true;
            let text =
                "Only the witness's vote is missing for a majority (one off quorum).".to_owned();
            env.log_step(Level::Warning, ArbitrationStep::Needed, text, reasons.clone());
        }

        self.attempts += 1;
        self.begin_round(env, witness.resource, Round::Challenge, reasons);
    }

    /// No backoff applies here, because the resource's restart policy sets the pace.
    fn arbitrate_before_online(&mut self, env: &mut Environment<'_>, resource: Guid) {
        if self.claim().is_none() && !matches!(self.phase, Phase::TakingOver { .. }) {
            let reason = "this node is bringing the quorum resource online".to_owned();
            self.begin_round(env, resource, Round::Challenge, vec![reason]);
        }
    }

    /// Rule 6. A device that nobody defends continuously, such as a share on Windows, is kept only
    /// by arbitrating while the challenger waits. So the host lets half of that wait pass, and at
    /// least one heartbeat, by which time the other side has noticed the split too.
    fn defend_in_split(&mut self, env: &mut Environment<'_>) {
        let cx = env.cx;
        let gone = env.membership.connectivity().gone();
        let newly_gone = gone - std::mem::replace(&mut self.gone, gone);
        let Some(resource) = self.owned.filter(|_| self.phase == Phase::Hosting) else {
            self.defend_at = None;
            return;
        };

        // A node that was silent before the witness came here, or has left cleanly, is no rival.
        let hosted_since = env.hosted().map(HostedWitness::since);
        let is_rival = |node: &Node| {
            env.membership.peers().last_heard(node.id) >= hosted_since
                && (node.state == NodeState::Up || node.removal_cause.is_some())
        };
        if newly_gone.iter().filter_map(|id| cx.state().nodes.get(&id)).any(is_rival)
            && quorum_depends_on_witness(env.contact())
        {
            let half_wait = Millis(cx.state().arbitration_limit().delay.0 / 2);
            self.defend_at = Some(cx.now() + half_wait.max(cx.state().heartbeat_delay()));
        }
        if self.defend_at.take_if(|at| *at <= cx.now()).is_some() && self.arbitration.is_none() {
            let reason = "this node owns the witness, and needs its vote now that a member is lost";
            self.begin_round(env, resource, Round::Defence, vec![reason.to_owned()]);
        }
    }

    fn begin_round(
        &mut self,
        env: &mut Environment<'_>,
        resource: Guid,
        round: Round,
        reasons: Vec<String>,
    ) {
        let cx = env.cx;
        let name = cx.state().resource_name(resource);
        self.round += 1;
        self.yields_to_rival = false;
        self.has_lost_to_rival = false;
        self.arbitration = Some(Arbitration { resource, since: cx.now() });
        self.unreleased.take_if(|unreleased| *unreleased == resource);

        let limit = cx.state().arbitration_limit();
        let text = format!(
            "Arbitration {} for quorum resource '{name}' begins ({} {} s).",
            self.round,
            limit.source,
            limit.timeout.0 / 1000
        );
        let notice = env.step_notice(Level::Information, ArbitrationStep::Challenge, text, reasons);
        env.out.notice(Notice { is_defence: round == Round::Defence, ..notice });
    }

    /// Calls Arbitrate once the resource is open here.
    fn arbitrate_when_open(&mut self, env: &mut Environment<'_>) {
        let cx = env.cx;
        let Some(Arbitration { resource, .. }) = self.arbitration else { return };
        let round = self.round;
        let may_run = env.membership.local().keeps_running();
        match env.executor.arbitrate(cx.state(), resource, round, may_run) {
            ArbitrateAttempt::Wait => {}
            ArbitrateAttempt::Call(call) => env.out.push(*call),
            ArbitrateAttempt::Failed { code, message } => {
                let name = cx.state().resource_name(resource);
                let text = format!(
                    "Arbitration {round} for '{name}' was lost: it cannot be opened ({code}: \
                     {message})."
                );
                self.on_arbitration_failed(env, text, Cause::NotOpen { code, message });
            }
        }
    }

    /// Arbitrate or Release returned.
    pub(crate) fn on_quorum_call_returned(
        &mut self,
        env: &mut Environment<'_>,
        resource: Guid,
        round: u64,
        status: &Status,
    ) {
        let cx = env.cx;
        let is_current = round == self.round
            && self.arbitration.is_some_and(|current| current.resource == resource);
        match status {
            Status::Arbitrated { code, .. } if !is_current => {
                // A device that was won in an abandoned round is not wanted.
                if *code == win32::ERROR_SUCCESS && self.claim().is_none() {
                    self.call_release(env, resource);
                }
            }
            Status::Arbitrated { code: win32::ERROR_SUCCESS, .. } => {
                self.on_arbitration_won(env, resource)
            }
            Status::Arbitrated { code, explanation } => {
                self.on_arbitrate_error(env, resource, *code, explanation.as_deref());
            }
            Status::Released { code: win32::ERROR_SUCCESS } => {}
            Status::Released { code } => {
                let name = cx.state().resource_name(resource);
                env.out.log(
                    cx,
                    Level::Debug,
                    Component::Quorum,
                    format!("Release of '{name}' returned {code}."),
                );
            }
            Status::Opened
            | Status::OpenFailed { .. }
            | Status::OnlinePending { .. }
            | Status::Online
            | Status::OfflinePending { .. }
            | Status::Failing(_)
            | Status::Offline
            | Status::Failed(_)
            | Status::Terminated
            | Status::OfflineDeclined { .. }
            | Status::DrainAnswered { .. }
            | Status::Closed => {}
        }
    }

    fn on_arbitrate_error(
        &mut self,
        env: &mut Environment<'_>,
        resource: Guid,
        code: u32,
        explanation: Option<&Cause>,
    ) {
        let cx = env.cx;
        // If this side has other nodes, one of them may be the winner. In that case, only the
        // device can show a rival (see `reconcile`).
        self.yields_to_rival = !is_undecided(code);
        self.has_lost_to_rival = self.yields_to_rival && env.contact().electors().len() == 1;
        let is_forming = env.membership.local().phase(cx) == MembershipPhase::Starting;
        if is_forming && self.attempts == 1 && !env.contact().is_quorate() {
            let node = cx.state().node_name(cx.node());
            let reason = describe_arbitrate_error(code).unwrap_or("the arbitration was lost");
            env.out.notice(cx.event_notice::<SERVICE_FORM_WITNESS_FAILED>(&[&node, reason]));
        }

        let round = self.round;
        let name = cx.state().resource_name(resource);
        let text = format!("Arbitration {round} for '{name}' was lost: Arbitrate returned {code}.");
        let cause = explanation.cloned().unwrap_or_else(|| Cause::failed_arbitration(code));
        self.on_arbitration_failed(env, text, cause);
    }

    /// Starts the takeover of the witness's store, unless it is here already or must not come here.
    fn on_arbitration_won(&mut self, env: &mut Environment<'_>, resource: Guid) {
        let cx = env.cx;
        // The previous host keeps voting until Online has succeeded, in case it fails.
        let is_handover = env.due_online().is_some() && env.has_staying_host();
        let takes_store = self.phase == Phase::Idle
            && !is_handover
            && !matches!(self.intent(env), WitnessIntent::Relinquish(_));
        self.arbitration = None;
        self.owned = Some(resource);

        let round = self.round;
        let name = cx.state().resource_name(resource);
        let next = if takes_store { "; the witness's store is taken over" } else { "" };
        let text = format!("Arbitration {round} for '{name}' was won{next}.");
        env.log_step(Level::Information, ArbitrationStep::Won, text, Vec::new());

        if takes_store {
            self.take_store(env);
        }
    }

    fn take_store(&mut self, env: &mut Environment<'_>) {
        let Some(witness) = &env.cx.state().quorum.witness else { return };
        let round = self.round;
        let resource = witness.resource;
        self.phase = Phase::TakingOver { voter: witness.voter };
        // A voter must never start with an empty store. Unless its state is current, this node may
        // have missed the change that gave the witness its vote.
        let is_current = env.contact().is_quorate() && env.membership.local().has_caught_up();
        let may_create = is_current && !env.replica().voters().voters.contains(&witness.voter);
        env.out.push(Effect::WitnessTake { round, resource, voter: witness.voter, may_create });
    }

    /// Starts the witness's voter from the store that the driver has taken over, and starts an
    /// election if there is no quorum. `previous` is the last heartbeat that the previous host
    /// wrote to the device.
    pub(crate) fn on_witness_taken(
        &mut self,
        env: &mut Environment<'_>,
        round: u64,
        epoch: u64,
        stored: StoredState,
        previous: Option<DeviceRecord>,
    ) {
        let cx = env.cx;
        let voter = match &self.phase {
            Phase::TakingOver { voter } if round == self.round => *voter,
            Phase::TakingOver { .. } | Phase::Idle | Phase::Hosting => {
                return;
            }
        };
        let Some(kind) = cx.state().quorum.witness.as_ref().map(|witness| witness.kind) else {
            return;
        };

        let grace = env.membership.grace();
        let peers = env.membership.peers();
        let previous_grant =
            previous.map_or(cx.now(), |heartbeat| grace.host_heartbeat_time(cx, peers, heartbeat));
        match HostedWitness::start(cx, voter, kind, epoch, stored, previous_grant) {
            Ok(hosted) => {
                let text = format!(
                    "The witness's store was taken over, epoch {epoch}: its previous host is \
                     fenced."
                );
                env.log_step(Level::Information, ArbitrationStep::TakenOver, text, Vec::new());

                let has_vote = env.replica().voters().voters.contains(&cx.voter());
                let witness_campaigns = hosted.has_newer_log_than(env.replica()) || !has_vote;
                self.phase = Phase::Hosting;
                env.consensus.replicas_mut().set_witness(Some(hosted));
                self.attempts = 0;

                if !env.contact().is_quorate() {
                    // The replica with the newer log campaigns at once, since the other could not
                    // win. The witness also campaigns if this node has no vote.
                    let replicas = env.consensus.replicas_mut();
                    match replicas.witness_mut() {
                        Some(hosted) if witness_campaigns => hosted.replica_mut().campaign(),
                        Some(_) | None => replicas.own_mut().campaign(),
                    }
                }
                env.heartbeat_now();
            }
            Err(error) => {
                env.out.push(Effect::WitnessEnd);
                let text = format!("The witness's store is inconsistent: {error}.");
                self.phase = Phase::Idle;
                let cause = Cause::failed_arbitration(win32::ERROR_CLUSTERLOG_CORRUPT);
                self.on_arbitration_failed(env, text, cause);
            }
        }
    }

    /// Handles a failed takeover of the witness's store, and releases the device.
    pub(crate) fn on_witness_refused(
        &mut self,
        env: &mut Environment<'_>,
        round: u64,
        reason: WitnessRefusal,
        text: &str,
    ) {
        let cx = env.cx;
        let voter = match &self.phase {
            Phase::TakingOver { voter } if round == self.round => *voter,
            Phase::TakingOver { .. } | Phase::Idle | Phase::Hosting => {
                return;
            }
        };

        let mut notice = if env.contact().is_quorate() {
            cx.event_notice::<SERVICE_WITNESS_ATTACH_FAILED>(&[text])
        } else {
            cx.event_notice::<SERVICE_FORM_WITNESS_FAILED>(&[
                &cx.state().node_name(cx.node()),
                text,
            ])
        };
        notice.step = Some(ArbitrationStep::Refused);
        env.out.notice(notice);

        self.phase = Phase::Idle;
        if matches!(reason, WitnessRefusal::Superseded(_)) && !env.contact().is_quorate() {
            self.leave_witness_to_others(env);
        }
        self.back_off_arbitration(env);
        if reason == WitnessRefusal::Missing && env.contact().is_quorate() {
            // A voter that lost its store has lost its votes too, so it is replaced by a new voter
            // id.
            self.renew_request =
                Some(env.requests.add(Command::Node(NodeCommand::RenewWitness { voter })));
            self.backoff_until = None;
        }
        self.release(env);
    }

    /// Whether this node would not host the witness soon, even as the owner of its resource: it has
    /// no network, or it waits for a retry after several failures in a row.
    pub(crate) fn has_given_up(&self, cx: &Context, membership: &Membership) -> bool {
        let is_backing_off =
            self.failed_attempts > 1 && self.backoff_until.is_some_and(|until| until > cx.now());
        is_backing_off || (membership.is_unplugged(cx) && cx.state().nodes.len() > 1)
    }

    pub(crate) fn on_witness_persisted(&mut self, env: &mut Environment<'_>, epoch: u64, n: u64) {
        if let Some(hosted) = env.consensus.replicas_mut().witness_in_epoch(epoch) {
            hosted.replica_mut().persisted(n);
            // Reset the backoff only now: a durable write, unlike owning the device, proves that
            // the witness can vote here.
            self.next_backoff = None;
            self.failed_attempts = 0;
        }
    }

    /// The ownership was lost: the witness stops here at once (docs/internals/witness.md R6).
    pub(crate) fn on_witness_lost(&mut self, env: &mut Environment<'_>, epoch: u64, text: &str) {
        let cx = env.cx;
        if env.hosted().is_some_and(|hosted| hosted.epoch() == epoch) {
            self.lost_at = Some(cx.now());
            self.end_phase(env);
            let text = format!("This node no longer hosts the witness: {text}.");
            env.log_step(Level::Warning, ArbitrationStep::Ended, text, Vec::new());
            self.back_off_arbitration(env);
            // Only a new arbitration may take the store back.
            self.release(env);
        }
    }

    /// The library lost the device.
    pub(crate) fn on_quorum_resource_lost(&mut self, env: &mut Environment<'_>, resource: Guid) {
        let cx = env.cx;
        // A failed ownership check may have shown the loss first.
        let is_defended = self.unreleased == Some(resource) && env.executor.is_running(resource);
        let is_ours = is_defended || self.owned == Some(resource) || env.hosted().is_some();
        if !is_ours || !cx.state().is_quorum_resource(resource) {
            return;
        }

        let name = cx.state().resource_name(resource);
        self.owned = None;
        let was_busy = self.is_busy();
        self.lost_at = Some(cx.now());
        self.end_phase(env);
        if was_busy {
            env.out.push(Effect::WitnessEnd);
        }

        // A share gets no event here: the resource's own failure event explains why it was lost.
        let mut notice = match cx.state().quorum.witness.as_ref().map(|witness| witness.kind) {
            Some(Witness::Disk) => cx.event_notice::<RES_DISK_RESERVATION_LOST>(&[&name]),
            Some(Witness::FileShare | Witness::Cloud) | None => cx.notice(
                Level::Error,
                Component::Quorum,
                format!("Ownership of quorum resource '{name}' was lost."),
            ),
        };
        notice.subject = Some(Subject::Resource(name));
        notice.step = Some(ArbitrationStep::Ended);
        env.out.notice(notice);

        self.back_off_arbitration(env);
    }

    /// A resource was terminated, closed or fenced. If it had won the quorum device, nothing
    /// defends the device any more, so the witness stops voting here. That is no failure: this node
    /// may arbitrate again at once.
    pub(crate) fn on_instance_ended(&mut self, env: &mut Environment<'_>, resource: Guid) {
        if let Some(current) =
            self.arbitration.as_mut().filter(|current| current.resource == resource)
        {
            // Arbitrate is called in the next instance, which gets the whole time limit.
            current.since = env.cx.now();
        }
        if self.owned.take_if(|owned| *owned == resource).is_some() {
            self.relinquish(env, "the quorum resource has stopped here");
            self.unreleased = env.executor.is_running(resource).then_some(resource);
        }
    }

    /// A resource has stopped running, so its next Online needs another arbitration. After Offline,
    /// the witness may stay here until its next host takes over.
    pub(crate) fn on_resource_stopped(
        &mut self,
        env: &mut Environment<'_>,
        resource: Guid,
        has_failed: bool,
    ) {
        if self.owned != Some(resource) {
            return;
        }
        if has_failed {
            self.relinquish(env, "the quorum resource has failed");
        } else {
            self.unreleased = self.owned.take();
        }
    }

    /// The monitor of the quorum resource has crashed or hung.
    pub(crate) fn on_monitor_failed(
        &mut self,
        env: &mut Environment<'_>,
        resource: Guid,
        cause: Cause,
    ) {
        if self.arbitration.is_some() && env.due_online().is_some() {
            // Otherwise a library that crashes in Arbitrate would be called again without a pause.
            let text = format!("Arbitration {} was lost: {cause}.", self.round);
            self.on_arbitration_failed(env, text, cause);
        }
        self.on_quorum_resource_lost(env, resource);
    }

    /// Aborts any arbitration, stops hosting the witness and releases the device.
    pub(crate) fn relinquish(&mut self, env: &mut Environment<'_>, reason: &str) {
        let cx = env.cx;
        if let Some(Arbitration { resource, .. }) = self.arbitration {
            let text = format!("Arbitration {} is aborted: {reason}.", self.round);
            env.log_step(Level::Information, ArbitrationStep::Lost, text, Vec::new());
            self.call_release(env, resource);
        }
        match self.end_phase(env) {
            Phase::Idle => {}
            Phase::TakingOver { .. } => env.out.push(Effect::WitnessEnd),
            Phase::Hosting => {
                self.lost_at = Some(cx.now());
                env.out.push(Effect::WitnessEnd);
                let text = format!("This node releases the witness: {reason}.");
                env.log_step(Level::Information, ArbitrationStep::Ended, text, Vec::new());
                env.heartbeat_now();
            }
        }
        self.release(env);
    }

    /// Becomes idle, drops the witness's replica if it is here, and returns the phase that has
    /// ended.
    fn end_phase(&mut self, env: &mut Environment<'_>) -> Phase {
        env.consensus.replicas_mut().set_witness(None);
        self.arbitration = None;
        self.defend_at = None;
        std::mem::take(&mut self.phase)
    }

    /// Logs the failure, delays the next attempt and releases the device if this node owns it.
    /// `text` says what happened. An Online that was waiting fails with `cause`.
    fn on_arbitration_failed(&mut self, env: &mut Environment<'_>, text: String, cause: Cause) {
        let cx = env.cx;
        let state = cx.state();
        let due_online = env.due_online();
        let is_inconclusive = cause.code().is_some_and(is_undecided);
        // The failure of a resource logs the event that its library has named.
        let has_event =
            due_online.is_some() && matches!(cause, Cause::Explained { event: Some(_), .. });
        let share = state.quorum.witness.as_ref().filter(|witness| witness.kind != Witness::Disk);
        let mut notice = match share.filter(|_| !has_event) {
            Some(share) => {
                let key = Object::Resource(share.resource).parameters_key();
                let path = state
                    .hive
                    .sz(&key, "SharePath")
                    .or_else(|| state.hive.sz(&key, "EndPointInfo"));
                cx.event_notice::<RES_FSW_ARBITRATEFAILURE>(&[
                    &state.resource_name(share.resource),
                    &path.unwrap_or_default(),
                    &text,
                ])
            }
            None => cx.notice(Level::Warning, Component::Quorum, text),
        };
        notice.step = Some(ArbitrationStep::Lost);
        notice.reasons.extend(cause.code().and_then(describe_arbitrate_error).map(str::to_owned));
        env.out.notice(notice);

        if let Some(resource) = due_online {
            env.requests.add(env.executor.fail_online(resource, cause));
        }
        self.arbitration = None;
        if self.owned.is_some() && is_inconclusive {
            // Defend again. Meanwhile, the ownership checks show if the witness is lost.
            self.defend_at = Some(cx.now() + urgent_backoff(cx));
            return;
        }
        self.back_off_arbitration(env);
        if self.owned.is_some() {
            self.relinquish(env, "it has lost the arbitration");
        }
    }

    /// Ends the backoff when a cloud witness that this node could not use answers again. `reports` are
    /// about to replace those of the context.
    pub(crate) fn on_witness_reach(&mut self, cx: &Context, reports: &ReachReports) {
        let has_problem = |all: &ReachReports| Some(all.get(&cx.node())?.problem.is_some());
        let is_back =
            (has_problem(&cx.reach_reports), has_problem(reports)) == (Some(true), Some(false));
        let is_cloud = cx.state().quorum.witness.as_ref().is_some_and(|w| w.kind == Witness::Cloud);
        if is_cloud && is_back && !self.yields_to_rival && self.hosting_timeouts == 0 {
            self.backoff_until = None;
        }
    }

    /// Delays the next arbitration after a failure.
    fn back_off_arbitration(&mut self, env: &Environment<'_>) {
        let cx = env.cx;
        if self.backoff_until.is_some_and(|until| until > cx.now()) {
            // The library and the store both report the same loss.
            return;
        }

        self.failed_attempts = self.failed_attempts.saturating_add(1);

        // The exponential backoff applies only while quorum does not depend on the witness.
        let backoff = if env.contact().is_quorate() && !quorum_depends_on_witness(env.contact()) {
            let max_backoff = cx.state().config.witness_restart;
            let backoff = self.next_backoff.unwrap_or(INITIAL_BACKOFF).min(max_backoff);
            self.next_backoff = Some(Millis(backoff.0 * 2));
            backoff
        } else if env.membership.local().is_in_grace() && env.membership.grace().may_use_witness() {
            // The monitor of a frozen host defends the device until its own lease ends.
            urgent_backoff(cx)
        } else {
            Millis(cx.detection_time().0 * NO_QUORUM_BACKOFF_DETECTIONS)
        };
        self.backoff_until = Some(cx.now() + backoff);
    }

    /// Aborts an Arbitrate that takes longer than its time limit. While there is quorum,
    /// also resets what was recorded during its absence.
    fn check_arbitration_timeout(&mut self, env: &mut Environment<'_>) {
        let cx = env.cx;
        if env.contact().is_quorate() {
            // The long backoff after hosting without quorum must not delay the next failover.
            if std::mem::take(&mut self.hosting_timeouts) > 0 && !cx.sabotage().keep_backoff {
                self.backoff_until = None;
            }
            self.has_challenged = false;
            self.has_lost_to_rival = false;
            self.is_behind_witness = false;
        } else if let Some(hosted) = env.hosted().filter(|hosted| hosted.kind() != Witness::Disk) {
            let own = env.contact().replicas.own().last_term_and_index();
            self.is_behind_witness = hosted.replica().last_term_and_index() > own;
        }

        let Some(Arbitration { resource, since }) = self.arbitration else { return };
        let limit = cx.state().arbitration_limit();
        if cx.now().since(since) >= limit.total() {
            let text = format!(
                "Arbitration {} took longer than {} ({} s) and is aborted.",
                self.round,
                limit.source,
                limit.timeout.0 / 1000
            );
            if self.owned.is_none() {
                // Release breaks off an Arbitrate that has not returned.
                self.call_release(env, resource);
            }
            self.on_arbitration_failed(env, text, Cause::failed_arbitration(win32::ERROR_TIMEOUT));
        }
    }

    /// Gives up the quorum device if this node owns it.
    fn release(&mut self, env: &mut Environment<'_>) {
        if let Some(resource) = self.owned {
            self.call_release(env, resource);
        }
    }

    /// Calls Release. A resource that is running here keeps its device for now.
    fn call_release(&mut self, env: &mut Environment<'_>, resource: Guid) {
        self.owned.take_if(|owned| *owned == resource);
        if env.executor.is_running(resource) {
            self.unreleased = Some(resource);
        } else {
            env.out.extend(env.executor.release(resource, self.round));
        }
    }

    /// Rule 5: calls Release on a resource that has stopped and will not come online here again.
    fn release_if_departing(&mut self, env: &mut Environment<'_>) {
        let Some(resource) = self.unreleased.filter(|id| !env.executor.is_running(*id)) else {
            return;
        };
        let state = env.cx.state();
        let group =
            state.resources.get(&resource).and_then(|record| state.groups.get(&record.group));
        let stays =
            group.is_some_and(|group| group.owner == env.cx.node() && group.moving.is_none());
        let local = env.membership.local();
        if !stays || local.is_leaving() || !local.keeps_running() {
            self.unreleased = None;
            self.call_release(env, resource);
        }
    }

    /// Proposes `WitnessHosted` so that the replicated state records this node as the witness's
    /// host.
    fn report_witness_host(&mut self, env: &mut Environment<'_>) {
        let cx = env.cx;
        let Some(hosted) = env.hosted() else {
            self.report_witness_left(env);
            return;
        };
        let epoch = hosted.epoch();
        let voter = hosted.replica().id();
        let Some(witness) =
            cx.state().quorum.witness.as_ref().filter(|config| config.voter == voter)
        else {
            return;
        };

        let is_recorded = witness.host.is_some_and(|host| host.epoch >= epoch);
        let is_proposed = self.host_report.is_some_and(|(reported_epoch, sequence)| {
            reported_epoch == epoch && env.requests.is_pending(sequence)
        });
        let is_member = cx.is_member();
        if is_recorded || is_proposed || !is_member || !env.contact().is_quorate() {
            return;
        }

        let node = cx.node();
        let incarnation = cx.incarnation();
        let command = Command::Node(NodeCommand::WitnessHosted { node, incarnation, voter, epoch });
        self.host_report = Some((epoch, env.requests.add(command)));
    }

    /// Proposes `WitnessLeft` if the state still names this node as the witness's host.
    fn report_witness_left(&mut self, env: &mut Environment<'_>) {
        let cx = env.cx;
        let me = cx.node();
        let host = cx
            .state()
            .quorum
            .witness
            .as_ref()
            .and_then(|witness| witness.host)
            .filter(|hosted| hosted.node == me);
        let Some(host) = host else { return };

        let is_proposed = self.host_report.is_some_and(|(reported_epoch, sequence)| {
            reported_epoch == host.epoch && env.requests.is_pending(sequence)
        });
        if is_proposed || !env.membership.local().may_run() {
            return;
        }

        let command = Command::Node(NodeCommand::WitnessLeft { node: me, epoch: host.epoch });
        self.host_report = Some((host.epoch, env.requests.add(command)));
    }

    /// Releases the witness if hosting it has not produced quorum in time: its store names voters
    /// that are in another partition, which should get it instead (event 1561). A share is released
    /// at once if it is certain not to vote for any node here.
    fn check_hosting_timeout(&mut self, env: &mut Environment<'_>) {
        let cx = env.cx;
        let Some(hosted) = env.hosted() else { return };
        let timeout = Millis(cx.detection_time().0 * HOSTING_TIMEOUT_DETECTIONS);
        if env.contact().is_quorate() {
            return;
        }
        let without_quorum_since =
            hosted.since().max(env.contact().lease().unwrap_or(hosted.since()));
        let reason = if self.is_behind_witness && is_ahead_of_peers(hosted, env.contact()) {
            "its log is ahead of every node here"
        } else if cx.now().since(without_quorum_since) >= timeout {
            "there is no quorum with it; the newest configuration gives votes to others"
        } else {
            return;
        };
        self.relinquish(env, reason);
        self.leave_witness_to_others(env);
    }

    /// The witness knows a newer cluster than this side does. Logs that, and keeps away from the
    /// device for long enough that the other side can take it.
    fn leave_witness_to_others(&mut self, env: &mut Environment<'_>) {
        let cx = env.cx;
        env.out.notice(cx.event_notice::<SERVICE_NONSTORAGE_WITNESS_BETTER_TAG>(&[]));

        self.hosting_timeouts = (self.hosting_timeouts + 1).min(MAX_BACKOFF_DOUBLINGS);
        let backoff =
            Millis((cx.detection_time().0 * HOSTING_BACKOFF_DETECTIONS) << self.hosting_timeouts);
        self.backoff_until = Some(cx.now() + backoff);
    }
}

/// Whether the witness's log is ahead of those of all other reachable nodes, and no leader is there to
/// change that.
fn is_ahead_of_peers(witness: &HostedWitness, contact: Contact<'_>) -> bool {
    let log_end = Some(witness.replica().last_term_and_index());
    let mut others = contact.reachable().into_iter().filter(|node| *node != contact.cx.node());
    others.all(|node| contact.peers.log_end(node) < log_end && contact.leader() != Some(node))
}

fn urgent_backoff(cx: &Context) -> Millis {
    Millis(cx.nearest_heartbeats().detection_time().0 / ATTEMPTS_PER_DETECTION)
}

/// Whether this error of Arbitrate leaves open who owns the device. Libraries use many codes for
/// a device that is taken, so any other error counts as a defeat.
fn is_undecided(code: u32) -> bool {
    matches!(
        code,
        win32::ERROR_NOT_READY
            | win32::ERROR_FILE_NOT_FOUND
            | win32::ERROR_PATH_NOT_FOUND
            | win32::ERROR_BAD_NETPATH
            | win32::ERROR_BAD_NET_NAME
            | win32::ERROR_NETNAME_DELETED
            | win32::ERROR_NETWORK_UNREACHABLE
            | win32::ERROR_DEVICE_NOT_CONNECTED
            | win32::ERROR_IO_DEVICE
            | win32::ERROR_SEM_TIMEOUT
            | win32::ERROR_TIMEOUT
            | win32::ERROR_OPERATION_ABORTED
    )
}

/// Explains a Win32 code returned by Arbitrate.
fn describe_arbitrate_error(code: u32) -> Option<&'static str> {
    match code {
        win32::ERROR_QUORUM_OWNER_ALIVE => Some("its owner is alive and defends it"),
        win32::ERROR_NOT_READY => Some("the device cannot be reached from this node"),
        win32::ERROR_OPERATION_ABORTED => Some("it was aborted"),
        _ => None,
    }
}
