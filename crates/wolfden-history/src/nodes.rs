//! Tracks the status of the nodes, the votes and the witness over time, and adds their changes to
//! incidents.
//!
//! An *incident* groups a cause, such as a kill, with the steps that follow from it. A *lineage* is
//! one branch of the replicated state; forcing quorum starts a new lineage. A *lab* runs the nodes'
//! processes, so it can report that a node was killed or frozen.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use wolfden_api::shell;
use wolfden_engine::quorum::NoVote;
use wolfden_engine::{Lineage, MembershipPhase};

use super::WITNESS;
use super::events::{Event, Silence};
use super::fold::HistoryState;
use super::incidents::{ActiveCut, Item, REACTION_MS, Step};
use super::output::{
    Countdown, IncidentKind, NamedKind, NodeLane, NodeSpan, NodeStatus, QuorumStatus, Side,
    WitnessStatus,
};
use super::record::{Cuts, Heartbeats, Member, MemberState, Membership, NodeReport, Process};
use super::spans::Spans;
use super::text::{format_duration, names_or_count, nodes};

/// A shorter wait for fencing, as with a lab's timing, is not mentioned.
pub const NOTABLE_FENCE_WAIT_MS: u64 = 400;

/// What is known about a node.
#[derive(Clone, Debug, Default)]
pub(super) struct NodeTrack {
    /// Kept after an eviction.
    pub(super) id: Option<u32>,
    /// `None`: no lab has reported the process state.
    pub(super) process: Option<Process>,
    coverage: Coverage,
    pub(super) report: Option<NodeReport>,
    /// Another node has stopped receiving this node's heartbeats, and has not heard it since.
    is_missed: bool,
    /// When this node noticed the silence of each node that it no longer hears, until a step
    /// reports that.
    noticed_silences: BTreeMap<String, u64>,
    /// The node's membership as of the last update; `None` if the node is not in the cluster.
    pub(super) member: Option<Member>,
    /// When the state of `member` last changed.
    member_since: u64,
    /// How long the node had been removed when it was fenced.
    fence_wait_ms: u64,
    /// The node has been in the cluster at some time.
    was_member: bool,
    /// The incident that has made the node unhealthy, or has paused it.
    pub(super) incident: Option<u64>,
    /// The incident whose repair lets the node come back, until its next fault. Its join and the
    /// failbacks to it follow from that repair.
    pub(super) repair: Option<u64>,
    /// The incident of a command that makes the node stop, until it is started again.
    pub(super) stop_request: Option<u64>,
    pub(super) evidence: Evidence,
    pub(super) spans: Spans<NodeStatus>,
    /// `Some` while the others are missing its heartbeats.
    pub(super) silences: Spans<Option<Heartbeats>>,
    /// Its service is stopping, and an incident already reports that.
    is_leaving: bool,
    /// Its present service has forced quorum.
    is_forced: bool,
    /// The lineage that it last forced. Prevents a second report when its records begin again.
    forced_lineage: Option<Lineage>,
    /// While it is on the superseded side of a split brain: the incident that reports that.
    pub(super) split_incident: Option<u64>,
    /// The lineage of its previous service, if nobody saw that one exit. Kept until the new service
    /// reports.
    previous_lineage: Option<Lineage>,
}

/// Whether a node's own records are available.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Coverage {
    /// The node has not been asked for its records, as in an imported log.
    #[default]
    None,
    /// The node has just been started, and its records have not begun yet.
    Awaited,
    Complete,
    /// The node has not answered a request for its records.
    Ended,
}

/// The source of information about which resources run on a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Evidence {
    OwnRecords,
    ReplicatedState,
    /// There is no information.
    Missing,
    /// The node's service is gone, so only resources that may run in isolation can still be
    /// running.
    ServiceGone,
    #[default]
    NothingRuns,
}

/// Quorum and votes at one time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Votes {
    pub status: QuorumStatus,
    /// How many votes count, including the witness's; 0 if that is not known.
    pub total: usize,
    /// Who has these votes. The witness is [`WITNESS`].
    pub voters: Vec<String>,
    /// The voters on the side that has quorum or, if none has, the most votes.
    pub present: Vec<String>,
}

impl Votes {
    /// The size of a majority.
    #[must_use]
    pub fn needed(&self) -> usize {
        if self.total == 0 { 0 } else { self.total / 2 + 1 }
    }

    /// Whether the witness's vote is present.
    pub(super) fn has_witness(&self) -> bool {
        self.present.iter().any(|voter| voter == WITNESS)
    }
}

impl NodeTrack {
    pub(super) fn status(&self) -> Option<NodeStatus> {
        self.spans.last().copied()
    }

    pub(super) fn site(&self) -> Option<&String> {
        self.member.as_ref()?.site.as_ref()
    }

    pub(super) fn lane(&self, name: &str, now: u64) -> NodeLane {
        let spans =
            self.spans.iter(now).map(|(from, to, state)| NodeSpan { from, to, state: *state });
        let countdowns = self.silences.iter(u64::MAX).filter_map(|(from, to, heartbeats)| {
            let Heartbeats { threshold, timeout_ms } = (*heartbeats)?;
            let to = (to != u64::MAX).then_some(to);
            Some(Countdown { from, to, deadline: from + timeout_ms, threshold })
        });
        NodeLane {
            id: self.id,
            name: name.to_owned(),
            site: self.site().cloned(),
            spans: spans.collect(),
            countdowns: countdowns.collect(),
        }
    }

    pub(super) fn is_paused(&self) -> bool {
        self.member.as_ref().is_some_and(|member| member.is_paused)
    }

    pub(super) fn is_up(&self) -> bool {
        matches!(self.status(), Some(NodeStatus::Up | NodeStatus::Paused))
    }

    /// Whether a role that stops on this node stops because of the node.
    pub(super) fn is_unhealthy(&self) -> bool {
        !self.is_up() || self.is_leaving
    }

    /// The incident that has made the node unhealthy. A node in its grace period has none yet; it may
    /// only have been paused before.
    pub(super) fn fault_incident(&self) -> Option<u64> {
        let is_only_in_grace = self.status() == Some(NodeStatus::InGrace) && !self.is_leaving;
        self.incident.filter(|_| self.is_unhealthy() && !(is_only_in_grace && self.is_paused()))
    }

    pub(super) fn is_not_answering(&self) -> bool {
        self.coverage == Coverage::Ended
            && !self.is_ended()
            && self.member.as_ref().is_some_and(|m| m.state != MemberState::Left)
    }

    pub(super) fn is_ended(&self) -> bool {
        matches!(
            self.process,
            Some(
                Process::Killed
                    | Process::ServiceKilled
                    | Process::ServiceKilledAndFenced
                    | Process::Crashed
                    | Process::Stopped
            )
        )
    }

    fn is_frozen(&self) -> bool {
        matches!(self.process, Some(Process::Frozen | Process::ServiceFrozen))
    }

    /// The membership phase in the node's last report.
    pub(super) fn phase(&self) -> Option<MembershipPhase> {
        self.report.as_ref().map(|report| report.phase)
    }

    /// Its report, if that is up to date.
    pub(super) fn current_report(&self) -> Option<&NodeReport> {
        let is_current =
            self.coverage == Coverage::Complete && !self.is_ended() && !self.is_frozen();
        if is_current { self.report.as_ref() } else { None }
    }

    /// Whether its cables are pulled on all networks that clients use. A node's roles may outlive
    /// its service, which then reports nothing, so the injected `cuts` decide in that case.
    pub(super) fn is_cut_off_from_clients(&self, name: &str, cuts: Option<&Cuts>) -> bool {
        if !self.is_ended() && !self.is_frozen() {
            return self.report.as_ref().is_some_and(|report| report.is_cut_off_from_clients);
        }

        let (Some(member), Some(cuts)) = (&self.member, cuts) else { return false };
        let is_pulled =
            |network: &String| cuts.faults.cables.contains(&(name.to_owned(), network.clone()));
        !member.client_networks.is_empty() && member.client_networks.iter().all(is_pulled)
    }

    fn describe_recovery_delay(&self) -> Option<String> {
        let report = self.current_report()?;
        let delay = format_duration(report.recovery_delay_ms?);
        let exception = if report.is_stop_postponed { " unless it wins the witness" } else { "" };
        Some(format!(
            "as on Windows, a Cluster service that loses quorum stops{exception}, and restarts \
             after {delay}"
        ))
    }

    /// Explains the time between the node's removal and its fencing, if that was noticeable.
    pub(super) fn describe_fence_wait(&self) -> Option<String> {
        let wait = format_duration(self.fence_wait_ms);
        (self.fence_wait_ms >= NOTABLE_FENCE_WAIT_MS).then(|| {
            format!(
                "Wolfden waited {wait} after the removal, until the old owner was certain to have \
                 stopped; Windows does not wait"
            )
        })
    }

    /// The lineage in which it holds a lease.
    pub(super) fn quorate_lineage(&self) -> Option<Lineage> {
        let has_lease = |report: &&NodeReport| {
            matches!(report.phase, MembershipPhase::Member | MembershipPhase::Joining)
        };
        self.current_report().filter(has_lease).map(|report| report.lineage)
    }

    /// Whether its service has just restarted in place with the store of a forced cluster.
    fn has_adopted_store(&self) -> bool {
        let Some((report, previous)) = self.current_report().zip(self.previous_lineage) else {
            return false;
        };
        report.lineage > previous && !report.is_forced
    }

    pub(super) fn on_records_end(&mut self) {
        if self.coverage != Coverage::Awaited {
            self.coverage = Coverage::Ended;
        }
    }

    pub(super) fn on_last_heard(&mut self) {
        // `coverage` stays as it is: the node's own records may continue for a moment, and take
        // precedence while they do.
        self.is_missed = true;
    }

    /// Decides the node's status, and which source to trust for what runs on the node.
    ///
    /// `is_vouched_for` means that the reporting nodes give no reason to doubt what the replicated
    /// state says about this node.
    fn assess(&self, is_vouched_for: bool, lineage: Lineage) -> (NodeStatus, Evidence) {
        let member = self.member.as_ref();
        let up = if self.is_paused() { NodeStatus::Paused } else { NodeStatus::Up };
        let is_quarantined = member.is_some_and(|member| member.is_quarantined);
        // The status of a node that is running but is not a member.
        let joining = if is_quarantined {
            NodeStatus::Quarantined
        } else if self.current_report().is_some_and(|report| report.is_leaving) {
            NodeStatus::Leaving
        } else {
            NodeStatus::Joining
        };

        let phase = self.phase();
        let is_removed = member.is_some_and(|member| member.state != MemberState::Up)
            && self.report.as_ref().is_some_and(|report| report.lineage == lineage);
        let (status, evidence) = match (self.process, self.coverage) {
            (Some(Process::Killed | Process::ServiceKilledAndFenced), _) => {
                (NodeStatus::Down, Evidence::NothingRuns)
            }
            (Some(Process::Crashed), _) => (NodeStatus::Down, Evidence::ServiceGone),
            (Some(Process::ServiceKilled), _) => (NodeStatus::Down, Evidence::OwnRecords),
            (Some(Process::Stopped), _) => (NodeStatus::Down, Evidence::NothingRuns),
            (Some(Process::Frozen), _) => (NodeStatus::Frozen, Evidence::NothingRuns),
            (Some(Process::ServiceFrozen), _) => (NodeStatus::Frozen, Evidence::OwnRecords),
            (Some(Process::Running) | None, Coverage::Awaited) => (joining, Evidence::NothingRuns),
            (Some(Process::Running) | None, Coverage::Complete) => match phase {
                // A node can have a lease before it learns that the others have removed it.
                Some(MembershipPhase::Member) if is_removed => (joining, Evidence::OwnRecords),
                Some(MembershipPhase::Member) => (up, Evidence::OwnRecords),
                Some(MembershipPhase::Starting | MembershipPhase::Joining) | None => {
                    (joining, Evidence::OwnRecords)
                }
                Some(MembershipPhase::InGrace) => (NodeStatus::InGrace, Evidence::OwnRecords),
                Some(MembershipPhase::NoQuorum) => (NodeStatus::NoQuorum, Evidence::OwnRecords),
            },
            (Some(Process::Running) | None, Coverage::None)
                if phase == Some(MembershipPhase::NoQuorum) =>
            {
                (NodeStatus::NoQuorum, Evidence::NothingRuns)
            }
            // The replicated state describes its previous service until this one has joined.
            (Some(Process::Running), Coverage::Ended)
                if phase == Some(MembershipPhase::Starting)
                    && member.is_some_and(|member| member.state == MemberState::Left) =>
            {
                (joining, Evidence::NothingRuns)
            }
            (Some(Process::Running) | None, Coverage::None | Coverage::Ended) => {
                let is_credible =
                    is_vouched_for && !self.is_missed && phase != Some(MembershipPhase::NoQuorum);
                match member.map(|member| member.state) {
                    Some(MemberState::Up) if is_credible => (up, Evidence::ReplicatedState),
                    Some(MemberState::Up | MemberState::Removed | MemberState::Fenced) => {
                        (NodeStatus::Unknown, Evidence::Missing)
                    }
                    Some(MemberState::Left) => (NodeStatus::Down, Evidence::NothingRuns),
                    Some(MemberState::Joining) | None => (joining, Evidence::NothingRuns),
                }
            }
        };

        let is_evicted = self.was_member && member.is_none();
        (if is_evicted { NodeStatus::Evicted } else { status }, evidence)
    }
}

/// How a node has changed in an update.
struct NodeChange {
    name: String,
    before: NodeStatus,
    after: NodeStatus,
    member_before: Option<Member>,
    /// The replicated state is being replayed or is of another lineage, so its differences are not
    /// new events.
    is_state_old: bool,
}

impl NodeChange {
    /// The new value of a flag, if the flag has just changed.
    fn changed_flag(&self, node: &NodeTrack, is_set: impl Fn(&Member) -> bool) -> Option<bool> {
        if self.is_state_old {
            return None;
        }
        let before = is_set(self.member_before.as_ref()?);
        let after = is_set(node.member.as_ref()?);
        (before != after).then_some(after)
    }
}

impl HistoryState {
    pub(super) fn on_records_begin(&mut self, name: &str) {
        self.forget_injected_faults(name);
        self.forget_activities(name, |_| true);
        let report = self.node(name).report.take();
        self.node(name).previous_lineage = report.as_ref().map(|report| report.lineage);
        for missed in report.into_iter().flat_map(|report| report.unheard) {
            self.node(&missed).is_missed = false;
        }

        let node = self.node(name);
        node.coverage = Coverage::Complete;
        node.is_missed = false;
        node.is_forced = false;
        if node.process.is_some() {
            node.process = Some(Process::Running);
        }
    }

    pub(super) fn on_node_deleted(&mut self, name: &str) {
        let node = self.node(name);
        node.process = None;
        node.coverage = Coverage::None;
        node.report = None;
        node.is_leaving = false;

        // The node was evicted before the history began.
        if !node.was_member {
            self.nodes.remove(name);
        }
    }

    pub(super) fn on_report(&mut self, name: &str, report: &NodeReport) {
        let before = self.node(name).report.replace(report.clone());
        let was_cut_off = before.as_ref().is_some_and(|before| before.is_cut_off_from_clients);
        if was_cut_off != report.is_cut_off_from_clients {
            self.mark_roles_on(&BTreeSet::from([name.to_owned()]));
        }

        let had_lost = before.as_ref().is_none_or(|before| before.has_lost_arbitration);
        if report.has_lost_arbitration && !had_lost {
            self.add_lost_challenge(name);
        }

        for heard in before.iter().flat_map(|before| before.unheard.difference(&report.unheard)) {
            self.node(heard).is_missed = false;
        }

        // A service that has just started has not heard any node yet, which is not a timeout.
        let now = self.now;
        let silences = &mut self.node(name).noticed_silences;
        silences.retain(|silent, _| before.is_some() && report.unheard.contains(silent));
        for silent in before.iter().flat_map(|before| report.unheard.difference(&before.unheard)) {
            silences.insert(silent.clone(), now);
        }
    }

    /// Reports who has kept the witness from `challenger`, once in each incident.
    fn add_lost_challenge(&mut self, challenger: &str) {
        let is_reported = |event: &Event| matches!(event, Event::ChallengeLost { node, .. } if node == challenger);
        if let Some((WitnessStatus::Held, Some(host))) = self.witness.last()
            && host != challenger
            && let Some(number) =
                self.nodes[challenger].incident.or_else(|| self.fault_that_isolates(challenger))
            && let Some(draft) = self.incidents.get(number)
            && !draft.events().any(is_reported)
        {
            let event = Event::ChallengeLost { node: challenger.to_owned(), holder: host.clone() };
            self.incidents.add(number, self.now, event);
        }
    }

    /// Records the process state that a lab reports for a node. A start discards what the previous
    /// service reported, and a node that was frozen for longer than the grace period is assumed to
    /// have lost quorum.
    pub(super) fn on_process(&mut self, name: &str, process: Process) {
        let now = self.now;
        let grace_ms = self.membership().map_or(0, |membership| membership.grace_ms);
        let is_cut_off = self
            .nodes
            .get(name)
            .is_some_and(|node| node.is_cut_off_from_clients(name, self.cuts.last()));
        let node = self.node(name);
        let was_stopped =
            node.is_ended() || node.process.is_none() && node.coverage == Coverage::None;

        // Only a start changes a node that is down. Ignore the exit that follows a kill, and a
        // freeze.
        if node.is_ended() && process != Process::Running {
            return;
        }

        // The last report predates a cable that was pulled or plugged in during a freeze.
        if let Some(report) = &mut node.report {
            report.is_cut_off_from_clients = is_cut_off;
        }

        let was_frozen = node.process == Some(Process::Frozen);
        node.process = Some(process);
        if process == Process::Running && was_stopped {
            node.coverage = Coverage::Awaited;
            node.report = None;
            self.forget_activities(name, |_| true);
        } else if process == Process::Running && was_frozen {
            // The node's last report predates the freeze, and the next report takes a moment. A
            // `grace_ms` of 0 means that the grace period is unknown.
            let is_lease_over =
                grace_ms > 0 && node.spans.changed_at().is_some_and(|at| now - at > grace_ms);
            if is_lease_over
                && let Some(report) = &mut node.report
                && report.phase != MembershipPhase::Starting
            {
                report.phase = MembershipPhase::NoQuorum;
                report.holds_witness = false;
            }
            self.forget_fenced_activities(name, is_lease_over);
        }
    }

    /// Reassesses every node and the quorum, and adds the changes to incidents.
    pub(super) fn update_nodes(&mut self) {
        let Some(membership) = self.membership().cloned() else { return };
        self.from.get_or_insert(self.now);
        self.incidents.detection_ms = membership.detection_ms;
        let is_state_old = self.lineage_of_nodes != self.lineage || !self.has_had_quorum;
        self.lineage_of_nodes = self.lineage;

        for member in &membership.nodes {
            let node = self.nodes.entry(member.name.clone()).or_default();
            node.was_member = true;
            node.id = member.id;
        }

        let reports: Vec<&NodeReport> =
            self.nodes.values().filter_map(NodeTrack::current_report).collect();
        let vouches = |(name, node): (&String, &NodeTrack)| {
            let is_in_contact = |report: &NodeReport| {
                !matches!(report.phase, MembershipPhase::Starting | MembershipPhase::NoQuorum)
            };
            // A doubt outlasts the nodes that have raised it.
            let is_doubted = node.coverage == Coverage::Ended && node.evidence == Evidence::Missing;
            reports.is_empty() && !is_doubted
                || reports
                    .iter()
                    .any(|report| is_in_contact(report) && !report.unheard.contains(name))
        };
        let vouched: Vec<bool> = self.nodes.iter().map(vouches).collect();

        let mut changes = Vec::new();
        let mut affected = BTreeSet::new();
        for ((name, node), is_vouched_for) in self.nodes.iter_mut().zip(vouched) {
            let member = membership.nodes.iter().find(|member| member.name == *name).cloned();
            let member_before = std::mem::replace(&mut node.member, member);
            let state = |member: &Option<Member>| member.as_ref().map(|member| member.state);
            let has_new_state = state(&member_before) != state(&node.member);

            if has_new_state {
                let was_removed = state(&member_before) == Some(MemberState::Removed);
                node.fence_wait_ms =
                    if was_removed { self.now.saturating_sub(node.member_since) } else { 0 };
                node.member_since = self.now;
            }
            let has_come_up = has_new_state
                && state(&node.member) == Some(MemberState::Up)
                && member_before.is_some();
            if has_come_up {
                node.is_missed = false;
            }
            // Without a lab, an evicted node is no longer asked for records, and its exit is not
            // seen.
            if member_before.is_some() && node.member.is_none() && node.process.is_none() {
                node.on_records_end();
            }

            let (after, evidence) = node.assess(is_vouched_for, self.lineage);
            let has_new_pause =
                member_before.as_ref().is_some_and(|member| member.is_paused) != node.is_paused();
            let has_new_evidence = std::mem::replace(&mut node.evidence, evidence) != evidence;
            if has_new_evidence || has_new_state || has_new_pause {
                affected.insert(name.clone());
            }

            if let Some(before) = node.status() {
                changes.push(NodeChange {
                    name: name.clone(),
                    before,
                    after,
                    member_before,
                    is_state_old,
                });
            }
            node.spans.set(self.now, after);
        }

        self.mark_roles_on(&affected);
        for change in &changes {
            self.add_own_steps(change);
        }
        self.update_quorum(&membership);
        self.update_connections(&membership);
        self.add_split_brain();
        for change in &changes {
            self.add_membership_steps(change, &membership);
            self.add_quarantine(change, &membership);
            self.add_drain_failure(change);
            self.add_eviction(change);
        }
        for node in self.nodes.values_mut() {
            if node.quorate_lineage().is_none() && node.status() != Some(NodeStatus::InGrace) {
                node.split_incident = None;
            }
        }
    }

    // ---- incidents ----

    /// Adds a command that pauses or stops a node, or stops all nodes for `None`. Returns the number
    /// of its incident.
    pub(super) fn add_node_command(&mut self, name: Option<&String>, event: Event) -> u64 {
        let is_stop = event.incident_kind() == IncidentKind::Stopped;
        let number = self.incidents.add_cause(self.now, event);
        for (other, node) in &mut self.nodes {
            if !node.is_up() || name.is_some_and(|name| name != other) {
                continue;
            }
            if is_stop {
                node.stop_request = Some(number);
            } else {
                node.incident = Some(number);
            }
        }
        number
    }

    /// Adds the start, thaw or resumption of a node, and returns the number of its incident.
    pub(super) fn add_repair_of(&mut self, name: &String, event: Event) -> u64 {
        let Some(node) = self.nodes.get(name) else {
            return self.incidents.add_repair(self.now, event, None);
        };

        let is_start = matches!(event, Event::Started { .. });
        let lacks_quorum =
            self.votes.last().is_some_and(|votes| votes.status == QuorumStatus::Lost);
        let is_same_action = |number: &u64| {
            let was_killed = self.incidents.ends_with(*number, IncidentKind::Killed);
            let was_stopped = self.incidents.ends_with(*number, IncidentKind::Stopped);
            // To force quorum, a node is stopped and started again.
            let is_restart = lacks_quorum && (was_killed || was_stopped);
            // A new service ends the roles that the killed one has left running. The kill is the
            // cause of that outage.
            let ends_roles = was_killed && !self.roles_up_on(name).is_empty();
            is_start && (is_restart || ends_roles)
        };
        // A node that is down has a repair if its site has regained power, or it has discarded its
        // store. It discards its store because a repair has let it reach the forced cluster.
        let is_discard = matches!(event, Event::Discarded { .. });
        let earlier_repair = if is_start || is_discard { node.repair } else { None };
        let awaited_by = earlier_repair
            .or(node.incident.filter(is_same_action))
            .or(self.incidents.if_open(node.incident))
            .or_else(|| self.incident_waiting_for(name));

        let number = self.incidents.add_repair(self.now, event, awaited_by);
        self.credit_repair(number, |other, _| other == name);
        number
    }

    /// Attributes the return of the selected nodes to an incident.
    pub(super) fn credit_repair(
        &mut self,
        number: u64,
        is_selected: impl Fn(&String, &NodeTrack) -> bool,
    ) {
        for (name, node) in &mut self.nodes {
            if is_selected(name, node) {
                node.repair = Some(number);
                node.stop_request = None;
            }
        }
    }

    /// The incident for a node's return to the cluster.
    fn incident_of_return(&mut self, name: &str) -> u64 {
        let node = &self.nodes[name];
        // Without a repair, the return may follow from a later fault, as when its rival has died.
        let later_fault = self.latest_fault_in_force().filter(|fault| Some(*fault) > node.incident);
        // A node that has stayed out after its repair was let in by whatever happened since.
        let has_stayed_out = node
            .repair
            .and_then(|number| self.incidents.last_repair_at(number))
            .is_some_and(|at| self.now > at + REACTION_MS);
        let since_repair = later_fault
            .filter(|fault| has_stayed_out && node.repair.is_some_and(|repair| *fault > repair));
        let number = self
            .incidents
            .quorum_incident
            .or(since_repair)
            .or(self.incidents.if_kept(node.repair))
            .or(self.incidents.if_open(node.incident))
            .or(self.incidents.if_open(later_fault))
            .unwrap_or_else(|| self.incidents.begin());
        self.credit_repair(number, |other, _| other == name);
        number
    }

    /// Adds the causes and repairs that concern a node itself, such as a kill, a pause or a start.
    fn add_own_steps(&mut self, change: &NodeChange) {
        let name = &change.name;
        let node = &self.nodes[name];
        let report = node.current_report();
        let is_leaving = report.is_some_and(|report| report.is_leaving);

        let forced_lineage = report.filter(|report| report.is_forced).map(|report| report.lineage);
        let shares_lineage = |(other, track): (&String, &NodeTrack)| {
            other != name && track.report.as_ref().map(|report| report.lineage) == forced_lineage
        };
        let is_newly_forced = forced_lineage.is_some()
            && forced_lineage != node.forced_lineage
            && !self.nodes.iter().any(shares_lineage);

        let cause = self.own_cause(change);
        let mut incident = node.incident;
        if let Some(repair) = self.own_repair(change) {
            incident = Some(self.add_repair_of(name, repair));
        }

        if let Some(cause) = cause {
            let node = self.nodes.entry(name.clone()).or_default();
            let repair = node.repair.take();
            let known_cause = match &cause {
                // A service notices that it has hung when it is thawed.
                Event::ShutDown { .. } => {
                    repair.filter(|number| self.incidents.ends_with_thaw(*number, name))
                }
                Event::Stopped { .. } => node.stop_request,
                _others => None,
            };
            let number = self.incidents.add_cause_to(known_cause, self.now, cause);
            incident = Some(number);

            // The cause lists only the roles that were up, but failed roles are moved too.
            let failed = self.roles_failed_on(name);
            if !failed.is_empty() {
                let failed = names_or_count(NamedKind::Role, "groups", failed);
                let reason = format!("{name} owned {failed}, which had failed");
                self.incidents.add_reason(number, name, reason);
            }
        }

        if is_newly_forced {
            let number = self.incidents.add_forced(self.now, name, incident);
            incident = Some(number);
            self.incidents.forcing_incident = Some(number);
            self.credit_repair(number, |_, node| !node.is_ended() && !node.is_frozen());
        }

        if let Some(node) = self.nodes.get_mut(name) {
            node.incident = incident;
            if node.current_report().is_some() || node.coverage == Coverage::Awaited {
                node.is_leaving = is_leaving;
                node.previous_lineage = None;
                node.is_forced = forced_lineage.is_some() && (node.is_forced || is_newly_forced);
                node.forced_lineage = forced_lineage.or(node.forced_lineage);
            }
        }
    }

    /// The fault or request that a node's change shows.
    fn own_cause(&self, change: &NodeChange) -> Option<Event> {
        let NodeChange { name, before, after, .. } = change;
        let track = &self.nodes[name];
        let report = track.current_report();

        let begins_to_leave = report.is_some_and(|report| report.is_leaving) && !track.is_leaving;
        let was_up = matches!(before, NodeStatus::Up | NodeStatus::Paused | NodeStatus::InGrace);
        let is_starting = report.is_some_and(|report| report.phase == MembershipPhase::Starting);
        let is_newly_paused = change.changed_flag(track, |member| member.is_paused) == Some(true);
        let fatal_error = report.and_then(|report| report.fatal_error.clone());
        let has_shut_down =
            track.report.as_ref().is_some_and(|report| report.fatal_error.is_some());
        let is_unexplained =
            || self.latest_fault_in_force().or(self.incidents.just_repaired(self.now)).is_none();

        let node = name.clone();
        // This scans all roles, and most updates have no cause.
        let roles = || self.roles_up_on(name);
        Some(match (after, track.process) {
            (NodeStatus::Evicted, _) => return None,
            _ if begins_to_leave => match fatal_error {
                Some(error) => Event::ShutDown { node, error },
                None => Event::Stopped { node, roles: roles(), adjusted_votes: None },
            },
            _ if is_newly_paused => Event::Paused { node, roles: roles(), is_drain: false },
            _ if before == after || *before == NodeStatus::Evicted => return None,
            (
                NodeStatus::Down,
                Some(
                    process @ (Process::Killed
                    | Process::ServiceKilled
                    | Process::ServiceKilledAndFenced),
                ),
            ) => {
                let is_service_only = process != Process::Killed;
                Event::Killed { node, site: track.site().cloned(), roles: roles(), is_service_only }
            }
            (NodeStatus::Down, Some(Process::Crashed)) if !(has_shut_down && track.is_leaving) => {
                Event::Crashed { node, roles: roles() }
            }
            (NodeStatus::Down, _) if track.is_leaving || self.has_discarded_store(track) => {
                return None;
            }
            (NodeStatus::Down, _) => Event::Stopped { node, roles: roles(), adjusted_votes: None },
            (NodeStatus::Frozen, process) => {
                let is_service_only = process == Some(Process::ServiceFrozen);
                Event::Frozen { node, roles: roles(), is_service_only }
            }
            // An imported log may end a node's part in the story without ever missing it.
            (NodeStatus::Unknown, None)
                if matches!(track.coverage, Coverage::None) && !track.is_missed =>
            {
                return None;
            }
            (NodeStatus::Unknown, process)
                if was_up && !track.is_leaving && (process.is_none() || is_unexplained()) =>
            {
                Event::Silent { node, roles: roles(), delay: None }
            }
            (NodeStatus::Joining, _) if was_up && is_starting && !track.has_adopted_store() => {
                Event::Restarted { node, roles: roles() }
            }
            _ => return None,
        })
    }

    /// The repair that a node's change shows.
    fn own_repair(&self, change: &NodeChange) -> Option<Event> {
        let NodeChange { name, before, after, .. } = change;
        let track = &self.nodes[name];
        let is_resumed = change.changed_flag(track, |member| member.is_paused) == Some(false);

        let node = name.clone();
        Some(match (before, after) {
            _ if is_resumed => Event::Resumed { node },
            _ if track.has_adopted_store() => Event::Discarded { node },
            // A node that is added again has no service yet, so none has exited.
            (NodeStatus::Evicted, NodeStatus::Down) => return None,
            (_, NodeStatus::Down) if before != after && self.has_discarded_store(track) => {
                Event::Discarded { node }
            }
            (_, NodeStatus::Down | NodeStatus::Frozen | NodeStatus::Evicted) => return None,
            // The restart is a part of discarding the store.
            (NodeStatus::Down, _) if self.incidents.has_just_discarded(self.now, name) => {
                return None;
            }
            (NodeStatus::Down, _) => Event::Started { node, site: track.site().cloned() },
            (NodeStatus::Frozen, _) => {
                Event::Thawed { node, is_in_time: self.is_heard_by_all(name) }
            }
            _ => return None,
        })
    }

    /// Whether a node's service has exited in order to adopt the store of a forced cluster.
    fn has_discarded_store(&self, node: &NodeTrack) -> bool {
        node.process == Some(Process::Stopped) && !node.is_leaving && self.is_superseded(node)
    }

    /// Whether a node is up and connected, and its heartbeats have not timed out on any other node.
    fn is_heard_by_all(&self, name: &str) -> bool {
        let others = self.nodes.iter().filter(|(other, _)| other.as_str() != name);
        let reports: Vec<&NodeReport> =
            others.filter_map(|(_, node)| node.current_report()).collect();
        self.nodes[name].is_up()
            && self.incidents.active_cuts.is_empty()
            && !reports.is_empty()
            && reports.iter().all(|report| !report.unheard.contains(name))
    }

    /// Reports each node that has quorum while a newer lineage has quorum too.
    fn add_split_brain(&mut self) {
        let newest = self.nodes.values().filter_map(NodeTrack::quorate_lineage).max();
        // It may begin with the force, or with the later start or thaw of a node on either side.
        let quorate = self.nodes.values().filter(|node| node.quorate_lineage().is_some());
        let latest = quorate.filter_map(|node| node.incident).max();
        let mut incident = self.incidents.if_kept(latest.max(self.incidents.forcing_incident));

        for (name, node) in &mut self.nodes {
            let is_superseded = node.quorate_lineage().is_some_and(|own| Some(own) < newest);
            if is_superseded && node.split_incident.is_none() {
                let number = *incident.get_or_insert_with(|| self.incidents.begin());
                node.split_incident = Some(number);
                self.incidents.add(number, self.now, Event::SplitOff { node: name.clone() });
            }
        }
    }

    /// Adds the steps for a node that has lost quorum, was removed or has rejoined.
    fn add_membership_steps(&mut self, change: &NodeChange, membership: &Membership) {
        let NodeChange { name, before, after, member_before, .. } = change;
        let state = |member: &Option<Member>| member.as_ref().map(|member| member.state);
        let node = &self.nodes[name];

        let is_leaving =
            node.is_leaving || node.member.as_ref().is_some_and(|member| member.is_leaving);
        let has_left = is_leaving && !node.is_frozen();
        let is_removed = !has_left
            && state(member_before) == Some(MemberState::Up)
            && matches!(
                state(&self.nodes[name].member),
                Some(MemberState::Removed | MemberState::Fenced)
            );
        let has_lost_quorum = *after == NodeStatus::NoQuorum && before != after;
        if has_lost_quorum || is_removed {
            let number = self.incident_of_node(name, *before);
            // A node that is thawed only finds out what has been reported already.
            if has_lost_quorum
                && self.incidents.quorum_incident.is_none()
                && !self.incidents.ends_with_thaw(number, name)
            {
                let roles = match before {
                    NodeStatus::Up | NodeStatus::Paused | NodeStatus::InGrace => {
                        self.roles_stopped_without_quorum(name, number)
                    }
                    _ran_nothing => Vec::new(),
                };
                let item = Item::new(self.now, Event::Isolated { node: name.clone(), roles })
                    .because(self.nodes[name].describe_recovery_delay());
                self.incidents.add_item(number, item);
            }
            if is_removed {
                self.add_removal(number, change, membership);
            }
        }

        let is_up = |status: &NodeStatus| matches!(status, NodeStatus::Up | NodeStatus::Paused);
        let node = &self.nodes[name];
        if is_up(after)
            && !is_up(before)
            && !matches!(before, NodeStatus::InGrace | NodeStatus::Frozen)
            && node.incident.is_some()
            && node.split_incident.is_none()
            // A node whose quorum is forced joins nobody.
            && !(node.is_forced && *before == NodeStatus::Joining)
        {
            let admitted_at = node.member_since;
            let number = self.incident_of_return(name);
            self.incidents.add_join(number, self.now, name, admitted_at);
        }

        if *after == NodeStatus::Up
            && let Some(node) = self.nodes.get_mut(name)
            && !node.is_leaving
        {
            node.incident = None;
        }
    }

    /// Adds the step for a node that has entered or left quarantine.
    fn add_quarantine(&mut self, change: &NodeChange, membership: &Membership) {
        let name = &change.name;
        let node = &self.nodes[name];
        match change.changed_flag(node, |member| member.is_quarantined) {
            Some(true) => {
                let Some(number) = node.incident else { return };
                let item = Item::new(self.now, Event::Quarantined { node: name.clone() })
                    .because(explain_quarantine(name, membership));
                self.incidents.add_item(number, item);
            }
            // If the node is up already, its join has been reported instead.
            Some(false) if !node.is_up() => {
                let number = self.incident_of_return(name);
                self.incidents.add(number, self.now, Event::LeftQuarantine { node: name.clone() });
            }
            Some(false) | None => {}
        }
    }

    fn add_drain_failure(&mut self, change: &NodeChange) {
        let name = &change.name;
        let node = &self.nodes[&change.name];
        if change.changed_flag(node, |member| member.has_drain_failed) != Some(true) {
            return;
        }

        let Some(number) = node.incident else { return };
        let event = Event::DrainFailed { node: name.clone(), roles: self.roles_staying_on(name) };
        self.incidents.add(number, self.now, event);
    }

    fn add_eviction(&mut self, NodeChange { name, before, after, is_state_old, .. }: &NodeChange) {
        if *after != NodeStatus::Evicted || before == after || *is_state_old {
            return;
        }
        let Some(node) = self.nodes.get_mut(name) else { return };
        let event = Event::Evicted { node: name.clone() };
        // A running node stops before it is evicted, and both belong to one incident.
        let stop = node.stop_request.or(node.incident.filter(|_| node.is_leaving));
        node.incident = Some(self.incidents.add_cause_to(stop, self.now, event));
    }

    /// Adds the step for a node's removal, if some side is known to have had the quorum to decide
    /// it.
    fn add_removal(&mut self, number: u64, change: &NodeChange, membership: &Membership) {
        let name = change.name.as_str();
        let node = &self.nodes[name];

        let is_decided = match self.votes.last().map(|votes| votes.status) {
            Some(QuorumStatus::Unknown) => false,
            // A node applies a removal a moment before it reports its new lease.
            Some(QuorumStatus::Lost) => {
                self.nodes.values().any(|node| node.current_report().is_some())
            }
            Some(QuorumStatus::Kept | QuorumStatus::Forced | QuorumStatus::InGrace) | None => true,
        };
        if !is_decided {
            return;
        }

        if node.member.as_ref().is_some_and(|member| member.is_superseded)
            && node.report.as_ref().is_none_or(|report| report.lineage != self.lineage)
        {
            let number = self.incidents.forcing_incident.unwrap_or(number);
            self.incidents.add(number, self.now, Event::LeftOut { node: name.to_owned() });
            return;
        }

        // The other side of a split brain removed this node long ago.
        if change.is_state_old {
            return;
        }

        // If another node still hears this one, the removal was not a plain heartbeat timeout.
        let still_hears = |(other, node): (&String, &NodeTrack)| {
            other != name
                && node.current_report().is_some_and(|report| !report.unheard.contains(name))
        };

        // Two thirds of the detection time suffice: the node's last heartbeat came before the
        // fault, and its neighbours may miss it sooner than the detection time says.
        let lost_ms = self.now - node.spans.changed_at().unwrap_or(self.now);
        let is_long_lost = matches!(node.status(), Some(NodeStatus::Down | NodeStatus::Frozen))
            && 3 * lost_ms >= 2 * membership.detection_ms;
        let recorded_reason = node.member.as_ref().and_then(|member| member.removal_reason.clone());
        let is_timeout = recorded_reason.is_none()
            && (is_long_lost || !self.nodes.iter().any(still_hears))
            && membership.detection_ms > 0
            && self.incidents.forcing_incident != Some(number);

        let votes = self.deciding_votes(number, name);

        // The missed heartbeats led to the arbitration, so they are not reported after it.
        if is_timeout
            && let Some(draft) = self.incidents.get(number)
            && draft.events().any(|event| matches!(event, Event::WitnessWon { .. }))
        {
            let is_reported = draft
                .events()
                .any(|event| matches!(event, Event::Missed { node, .. } if node == name));
            let reason = (!is_reported).then(|| "the heartbeat timeout had expired".to_owned());
            let event = Event::Removed { node: name.to_owned(), silence: None, votes };
            self.incidents.add_item(number, Item::new(self.now, event).because(reason));
            return;
        }

        let silence = is_timeout.then_some(Silence {
            length_ms: membership.detection_ms,
            is_lower_bound: is_long_lost && lost_ms > 2 * membership.detection_ms,
        });
        let mut reasons = if is_timeout {
            self.detection_rule(name, membership).into_iter().collect()
        } else {
            self.explain_pruning(name, membership)
        };
        if reasons.is_empty() {
            reasons.extend(recorded_reason);
        }

        let event = Event::Removed { node: name.to_owned(), silence, votes };
        self.incidents.add_item(number, Item::new(self.now, event).because(reasons));
    }

    /// The votes of the side that has just removed a node. `None` after the plain failure of one
    /// voter, which needs no count.
    fn deciding_votes(&self, number: u64, removed: &str) -> Option<Votes> {
        let draft = self.incidents.get(number)?;
        let votes = self.votes.last().filter(|votes| votes.status != QuorumStatus::Forced)?;
        let (_, witness_host) = self.witness.last()?;

        // The votes of the losing side count as present until its grace period ends.
        let is_remaining = |voter: &String| match witness_host {
            Some(host) if voter == WITNESS => host != removed,
            _ => voter != removed,
        };
        let remaining = self.sides.last()?.iter().map(|side| {
            let present = side.present.iter().filter(|voter| votes.present.contains(voter));
            present.filter(|voter| is_remaining(voter)).cloned().collect::<Vec<_>>()
        });
        let present = remaining.max_by_key(Vec::len)?;

        let is_contested = draft
            .steps
            .iter()
            .any(|step| matches!(step.first(), Event::Cut(_) | Event::WitnessWon { .. }));
        let is_notable = is_contested || present.len() + 1 < votes.total;
        if !is_notable || present.len() < votes.needed() {
            return None;
        }
        Some(Votes { present, ..votes.clone() })
    }

    /// Names the heartbeat properties of the nearest node that has missed this one.
    fn detection_rule(&self, name: &str, membership: &Membership) -> Option<String> {
        let member = self.nodes.get(name)?.member.as_ref()?;
        let is_missed_at_site = self.nodes.values().any(|other| {
            other.site() == member.site.as_ref()
                && other.current_report().is_some_and(|report| report.unheard.contains(name))
        });
        match &member.site_detection_rule {
            Some(rule) if is_missed_at_site => Some(rule.clone()),
            _ => membership.detection_rule.clone(),
        }
    }

    /// Reports which members `winner` had stopped hearing before it won the witness. They can be
    /// removed only after the arbitration, which may take many seconds.
    fn add_missed_heartbeats(&mut self, number: u64, winner: &str, membership: &Membership) {
        let Some(node) = self.nodes.get_mut(winner) else { return };
        let mut silences = std::mem::take(&mut node.noticed_silences);
        silences.retain(|name, _| {
            let member = membership.nodes.iter().find(|member| member.name == *name);
            member.is_some_and(|member| member.state == MemberState::Up && !member.is_leaving)
        });
        let Some(at) = silences.values().max().copied() else { return };

        let mut items = Vec::new();
        for name in silences.into_keys() {
            let rule = self.detection_rule(&name, membership);
            let event = Event::Missed {
                node: name,
                listener: winner.to_owned(),
                silent_ms: membership.detection_ms,
            };
            items.push(Item::new(at, event).because(rule));
        }
        self.incidents.insert(number, Step { at, items });
    }

    /// Why a node was removed although it still reaches some members. Empty if it reaches all or
    /// none of them.
    fn explain_pruning(&self, name: &str, membership: &Membership) -> Vec<String> {
        let report = |node: &str| self.nodes.get(node).and_then(NodeTrack::current_report);
        let misses =
            |from: &str, to: &str| report(from).is_some_and(|report| report.unheard.contains(to));
        let are_connected = |a: &str, b: &str| !misses(a, b) && !misses(b, a);

        let members = membership
            .nodes
            .iter()
            .filter(|member| member.state == MemberState::Up && report(&member.name).is_some());
        let (mut reached, lost): (Vec<&Member>, Vec<&Member>) =
            members.partition(|member| are_connected(name, &member.name));
        // Leave out nodes on the same side of a complete partition, which are about to be removed
        // too.
        reached.retain(|member| lost.iter().all(|other| are_connected(&member.name, &other.name)));
        if report(name).is_none() || reached.is_empty() || lost.is_empty() {
            return Vec::new();
        }

        let names = |members: &[&Member]| nodes(members.iter().map(|member| &member.name));
        let problem = format!(
            "{name} could reach {} but not {}, and all members must be connected to each other",
            names(&reached),
            names(&lost)
        );

        // These are the tie-breakers of `wolfden_engine::quorum::surviving_set`.
        let witness_host = membership.witness.as_ref().and_then(|witness| witness.host.as_deref());
        let rule = match lost[..] {
            [rival] if witness_host == Some(&rival.name) => {
                format!("{} stayed because it owns the witness", rival.name)
            }
            [rival] if witness_host != Some(name) && rival.id < self.nodes[name].id => {
                format!("{} stayed because it has the lower node ID", rival.name)
            }
            _ => "the largest fully connected set of nodes with quorum stayed".to_owned(),
        };
        vec![problem, rule]
    }

    /// Assigns a node that has lost contact to the incident that explains the loss, or to a new one
    /// if no fault is known. `before` is the node's previous status.
    pub(super) fn incident_of_node(&mut self, name: &str, before: NodeStatus) -> u64 {
        let node = &self.nodes[name];
        let has_own_fault = node.is_ended()
            || node.is_frozen()
            || !matches!(before, NodeStatus::Up | NodeStatus::Paused | NodeStatus::InGrace)
            || node.status() == Some(NodeStatus::Unknown);
        let own_incident = if has_own_fault { node.incident } else { None };
        let forcing_incident =
            if self.is_superseded(node) { self.incidents.forcing_incident } else { None };
        // The losing side of a split brain stands down when a repair lets it reach the other side.
        let repair = self
            .incidents
            .if_kept(node.repair)
            .filter(|repair| node.split_incident.is_some_and(|split| *repair > split));
        let number = own_incident
            .or(self.incidents.quorum_incident)
            .or(repair)
            .or_else(|| self.fault_that_isolates(name))
            .or(forcing_incident);

        // A node notices the end of its lease only after it is thawed.
        let number = number.or_else(|| self.incidents.just_repaired(self.now));
        let number = number.unwrap_or_else(|| {
            let event = Event::LostContact { node: Some(name.to_owned()), delay: None };
            self.incidents.add_cause(self.now, event)
        });

        if let Some(node) = self.nodes.get_mut(name) {
            node.incident = Some(number);
            if !has_own_fault && repair.is_none() {
                node.repair = None;
            }
        }
        number
    }

    /// Whether a forced quorum has superseded the store that a node last reported.
    fn is_superseded(&self, node: &NodeTrack) -> bool {
        let newest = self
            .nodes
            .values()
            .filter_map(|other| other.report.as_ref())
            .map(|report| report.lineage)
            .max();
        node.report.as_ref().is_some_and(|report| Some(report.lineage) < newest)
    }

    /// The incident of the fault that has most likely cost a running node its contact with the
    /// cluster.
    pub(super) fn fault_that_isolates(&self, name: &str) -> Option<u64> {
        let (detection_ms, grace_ms) = self
            .membership()
            .map_or((0, 0), |membership| (membership.detection_ms, membership.grace_ms));
        let report = self.nodes.get(name).and_then(NodeTrack::current_report);
        let is_unplugged = report.is_some_and(|report| report.is_cut_off_from_clients);

        let is_own_link = |(from, to): &(String, String)| {
            (from == name || to == name) && self.is_running(from) && self.is_running(to)
        };
        let affects_node = |cut: &&ActiveCut| {
            cut.cuts.faults.links.iter().any(is_own_link)
                || (is_unplugged && cut.cuts.unplugged_nodes().iter().any(|node| *node == name))
        };
        // A cut takes the detection time to be noticed, and as long again to be resolved. The node
        // has survived older ones.
        let is_taking_effect =
            |cut: &&ActiveCut| self.now <= cut.since + 2 * detection_ms + grace_ms;

        let latest_cut =
            self.incidents.active_cuts.iter().filter(affects_node).rfind(is_taking_effect);
        latest_cut.map(|cut| cut.incident).or_else(|| self.latest_fault_in_force())
    }

    /// The latest incident whose fault has not been repaired, and can affect membership or quorum.
    pub(super) fn latest_fault_in_force(&self) -> Option<u64> {
        self.incidents.if_kept(self.faults_in_force().max())
    }

    /// Includes the start of a node that has not joined yet.
    fn faults_in_force(&self) -> impl Iterator<Item = u64> {
        let is_faulty =
            |node: &&NodeTrack| node.is_unhealthy() && node.status() != Some(NodeStatus::Evicted);
        let node_incidents = self.nodes.values().filter(is_faulty).filter_map(|node| node.incident);
        let cuts =
            self.incidents.active_cuts.iter().filter(|cut| self.can_affect_quorum(&cut.cuts));
        let links = self.incidents.impaired_links.values().copied();
        node_incidents.chain(cuts.map(|cut| cut.incident)).chain(links)
    }

    fn can_affect_quorum(&self, cuts: &Cuts) -> bool {
        let partial_links = cuts.partial_links();
        let mut links = cuts.faults.links.iter().chain(&partial_links);
        let affects_network = links.any(|(from, to)| self.is_running(from) && self.is_running(to))
            || cuts.unplugged_nodes().iter().any(|node| self.is_running(node));
        let affects_storage = !cuts.faults.devices.is_empty()
            || cuts.faults.storage.iter().any(|node| self.is_running(node));
        let has_witness = self.membership().is_some_and(|membership| membership.witness.is_some());
        affects_network || (affects_storage && has_witness) || !cuts.sites.is_empty()
    }

    fn is_running(&self, name: &str) -> bool {
        self.nodes.get(name).is_some_and(|node| !node.is_ended())
    }

    // ---- quorum ----

    /// Reassesses the witness and then the votes, which depend on who holds the witness. Adds a
    /// step to an incident when quorum is lost or regained, or when a node wins the witness while
    /// quorum is lost or in doubt.
    fn update_quorum(&mut self, membership: &Membership) {
        let witness = self.assess_witness(membership);
        let votes = self.assess_votes(membership, &witness);
        let before = self.votes.last().map(|votes| votes.status);
        let is_quorate = |status| {
            matches!(status, QuorumStatus::Kept | QuorumStatus::Forced | QuorumStatus::InGrace)
        };

        if let (WitnessStatus::Held, Some(host)) = &witness
            && self.witness.last().is_some_and(|last| *last != witness)
            && matches!(before, Some(QuorumStatus::InGrace | QuorumStatus::Lost))
            && let Some(number) =
                self.incidents.quorum_incident.or_else(|| self.latest_fault_in_force())
        {
            self.add_missed_heartbeats(number, host, membership);
            self.incidents.add(number, self.now, Event::WitnessWon { node: host.clone() });
        }

        if votes.status == QuorumStatus::Lost && before.is_some_and(is_quorate) {
            // A node that starts may reveal a loss of quorum, but does not cause one.
            let causes = self.faults_in_force().filter(|number| self.incidents.has_cause(*number));
            let number = causes.max().or_else(|| self.latest_fault_in_force());
            let number = number.unwrap_or_else(|| {
                self.incidents.add_cause(self.now, Event::LostContact { node: None, delay: None })
            });
            let mut reasons = self.explain_missing_votes(membership, &votes, &witness);
            reasons.extend(self.nodes.values().find_map(NodeTrack::describe_recovery_delay));
            let item = Item::new(self.now, Event::QuorumLost(votes.clone())).because(reasons);
            self.incidents.add_item(number, item);
            self.incidents.quorum_incident = Some(number);
        } else if votes.status != QuorumStatus::Lost
            && let Some(number) = self.incidents.quorum_incident.take()
            && is_quorate(votes.status)
        {
            self.credit_repair(number, |_, node| !node.is_ended() && !node.is_frozen());
            if self.incidents.forcing_incident != Some(number) {
                self.incidents.add(number, self.now, Event::QuorumBack);
            }
        }

        if self.votes.last().is_some_and(|last| last.voters != votes.voters) {
            let has_left = |member: &&Member| {
                !member.has_vote && (member.is_leaving || member.state == MemberState::Left)
            };
            let left: Vec<&String> =
                membership.nodes.iter().filter(has_left).map(|member| &member.name).collect();
            self.incidents.add_adjusted_votes(self.now, &left, &votes);
        }

        self.has_had_quorum |= votes.status != QuorumStatus::Lost;
        self.sides.set(self.now, self.assess_sides(&votes, &witness));
        self.witness.set(self.now, witness);
        self.votes.set(self.now, votes);
    }

    /// Why the running nodes and the witness did not prevent a loss of quorum, one clause each.
    fn explain_missing_votes(
        &self,
        membership: &Membership,
        votes: &Votes,
        witness: &(WitnessStatus, Option<String>),
    ) -> Vec<String> {
        let is_survivor = |member: &&Member| {
            let report = self.nodes.get(&member.name).and_then(NodeTrack::current_report);
            report.is_some_and(|report| !report.is_leaving)
        };
        let survivors: Vec<&Member> = membership.nodes.iter().filter(is_survivor).collect();
        if survivors.is_empty() || votes.present.len() >= votes.needed() {
            return Vec::new();
        }

        let mut reasons = Vec::new();
        for member in survivors.iter().filter(|member| !member.has_vote) {
            let why = match member.why_no_vote {
                // The node has been started since this was recorded.
                Some(NoVote::NotUp) => format!(" ({})", NoVote::NotMember),
                Some(why) => format!(" ({why})"),
                None => String::new(),
            };
            reasons.push(format!("{} was running but had no vote{why}", member.name));
        }
        let is_cut_off = self.is_witness_cut_off(votes);
        reasons.extend(explain_witness_vote(membership, votes, witness, is_cut_off));
        reasons
    }

    /// Whether a known fault keeps all voters that are present from reaching the witness.
    pub(super) fn is_witness_cut_off(&self, votes: &Votes) -> bool {
        let Some(cuts) = self.cuts.last() else { return false };
        votes.present.iter().all(|voter| self.is_cut_off_from_witness(voter, cuts))
    }

    /// The status of the witness, and the node that holds it or held it last.
    fn assess_witness(&self, membership: &Membership) -> (WitnessStatus, Option<String>) {
        let Some(witness) = &membership.witness else { return (WitnessStatus::Absent, None) };

        // A node that has lost the device believes for a moment that it still holds it. The latest
        // claim counts, which is the one that the replicated state does not know yet.
        let claims = || {
            self.nodes.iter().filter(|(_, node)| {
                node.current_report().is_some_and(|report| report.holds_witness)
            })
        };
        let is_agreed = |name: &String| witness.host.as_ref() == Some(name);
        let rank =
            |(name, node): &(&String, &NodeTrack)| (node.quorate_lineage(), !is_agreed(name));
        if let Some((name, _)) = claims().max_by_key(rank) {
            return (WitnessStatus::Held, Some(name.clone()));
        }

        match witness.host.as_ref().and_then(|host| self.nodes.get(host)).map(|node| node.evidence)
        {
            Some(Evidence::ReplicatedState) => (WitnessStatus::Held, witness.host.clone()),
            Some(Evidence::Missing) => (WitnessStatus::Unknown, witness.host.clone()),
            Some(Evidence::OwnRecords | Evidence::ServiceGone | Evidence::NothingRuns) | None => {
                (WitnessStatus::Free, None)
            }
        }
    }

    /// Groups the running nodes by the votes that they reach. A cut counts at once, before the
    /// nodes notice it.
    fn assess_sides(&self, votes: &Votes, witness: &(WitnessStatus, Option<String>)) -> Vec<Side> {
        let cut_links = self.cuts.last().map(|cuts| &cuts.faults.links);
        let is_cut = |a: &String, b: &String| {
            cut_links.filter(|links| !links.is_empty()).is_some_and(|links| {
                links.contains(&(a.clone(), b.clone())) || links.contains(&(b.clone(), a.clone()))
            })
        };
        let has_quorum = matches!(votes.status, QuorumStatus::Kept | QuorumStatus::Forced);
        let is_member =
            |node: &NodeTrack| node.is_up() || node.status() == Some(NodeStatus::InGrace);

        let mut sides: Vec<Side> = Vec::new();
        for (name, node) in self.nodes.iter().filter(|(_, node)| node.member.is_some()) {
            let report = node.current_report();
            if !report.map_or(node.is_up(), |report| report.lineage == self.lineage) {
                continue;
            }

            // A node that the members have removed does not get their votes, even if it still hears
            // some of their heartbeats.
            let reaches = |other: &String| {
                let Some(track) = self.nodes.get(other) else { return false };
                let is_running = track.is_up() || track.current_report().is_some();
                let is_heard = report.is_none_or(|report| !report.unheard.contains(other));
                let is_on_side = !has_quorum || is_member(track) == is_member(node);
                other == name || is_running && is_heard && is_on_side && !is_cut(name, other)
            };
            let is_present = |voter: &&String| match witness {
                (WitnessStatus::Held, Some(host)) if *voter == WITNESS => reaches(host),
                _ => reaches(voter),
            };
            let present: Vec<String> = votes.voters.iter().filter(is_present).cloned().collect();

            match sides.iter_mut().find(|side| side.present == present) {
                Some(side) => side.nodes.push(name.clone()),
                None => sides.push(Side { nodes: vec![name.clone()], present }),
            }
        }
        sides.sort_by_key(|side| Reverse(side.present.len()));
        sides
    }

    /// Decides the quorum status and which votes are present; `witness` is the result of
    /// `assess_witness`. Quorum counts as kept or forced while any node holds a lease or is
    /// presumed to hold one, even if too few votes are present.
    fn assess_votes(
        &self,
        membership: &Membership,
        witness: &(WitnessStatus, Option<String>),
    ) -> Votes {
        let (witness_status, witness_host) = witness;
        let is_witness_held = *witness_status == WitnessStatus::Held;
        let has_witness_vote = membership.witness.as_ref().is_some_and(|witness| witness.has_vote);

        let voters =
            || membership.nodes.iter().filter(|member| member.has_vote).map(|member| &member.name);
        let mut voter_names: Vec<String> = voters().cloned().collect();
        if has_witness_vote {
            voter_names.push(WITNESS.to_owned());
        }
        let total = voter_names.len() + membership.orphaned_votes;

        let votes_of = |is_on_side: &dyn Fn(&String, &NodeTrack) -> bool| {
            let is_present =
                |name: &String| self.nodes.get(name).is_some_and(|node| is_on_side(name, node));
            let mut present: Vec<String> =
                voters().filter(|name| is_present(name)).cloned().collect();
            if has_witness_vote && is_witness_held && witness_host.as_ref().is_some_and(is_present)
            {
                present.push(WITNESS.to_owned());
            }
            present
        };

        let has_lease = |node: &NodeTrack| {
            node.quorate_lineage().is_some() || node.evidence == Evidence::ReplicatedState
        };
        let is_in_grace = |node: &NodeTrack| node.status() == Some(NodeStatus::InGrace);
        if self.nodes.values().any(has_lease) {
            let is_forced = membership.nodes.iter().any(|member| member.is_superseded);
            let status = if is_forced { QuorumStatus::Forced } else { QuorumStatus::Kept };
            let is_of_lineage = |node: &NodeTrack| {
                node.current_report().is_none_or(|report| report.lineage == self.lineage)
            };
            let present =
                votes_of(&|_, node| (has_lease(node) || is_in_grace(node)) && is_of_lineage(node));
            return Votes { status, total, voters: voter_names, present };
        }

        // No node has a lease. Each reporting node forms a side with the nodes that it hears, and
        // the side with the most votes is shown.
        let sides = self.nodes.values().filter_map(NodeTrack::current_report).map(|report| {
            votes_of(&|name, node| {
                !report.unheard.contains(name) && !node.is_ended() && !node.is_frozen()
            })
        });
        let mut votes = Votes {
            status: QuorumStatus::Lost,
            total,
            voters: voter_names,
            present: sides.max_by_key(Vec::len).unwrap_or_default(),
        };

        // The silent nodes may have quorum among themselves, possibly with the witness.
        let is_unknown = |node: &NodeTrack| node.status() == Some(NodeStatus::Unknown);
        let mut unseen_votes = votes_of(&|_, node| is_unknown(node)).len();
        if has_witness_vote && !is_witness_held {
            unseen_votes += 1;
        }
        if self.nodes.values().any(is_in_grace) {
            votes.status = QuorumStatus::InGrace;
        } else if self.nodes.values().any(is_unknown) && unseen_votes >= votes.needed() {
            votes.status = QuorumStatus::Unknown;
        }

        votes
    }
}

/// Why a node was quarantined, for how long, and how to end that. Empty for an imported log.
fn explain_quarantine(name: &str, membership: &Membership) -> Vec<String> {
    let Some(threshold) = membership.quarantine_threshold else { return Vec::new() };
    let length =
        membership.quarantine_ms.map_or_else(|| "until it is cleared".to_owned(), format_duration);
    vec![
        format!("its failures within one hour reached QuarantineThreshold ({threshold})"),
        format!("the quarantine lasts {length} (QuarantineDuration)"),
        format!(
            "to end it now, run `cluster node start {} --clear-quarantine`",
            shell::quote(name)
        ),
    ]
}

/// Why the witness did not save quorum; `None` without a witness, or if its vote is present.
fn explain_witness_vote(
    membership: &Membership,
    votes: &Votes,
    (status, host): &(WitnessStatus, Option<String>),
    is_cut_off: bool,
) -> Option<String> {
    let witness = membership.witness.as_ref()?;
    if !witness.has_vote {
        let why = witness.why_no_vote.map(|why| format!(": it was {why}"));
        return Some(format!("the witness had no vote{}", why.unwrap_or_default()));
    }

    if votes.has_witness() {
        return None;
    }
    if votes.present.len() + 1 < votes.needed() {
        return Some("the witness's vote would not have been enough".to_owned());
    }
    Some(match host {
        Some(host) if *status == WitnessStatus::Held => {
            format!("the witness's vote counted for {host}, which held the witness")
        }
        Some(host) => format!("it is unknown whether {host} still held the witness"),
        None if is_cut_off => {
            "the witness's vote was missing, because the witness was unreachable".to_owned()
        }
        None => "the witness's vote was missing, because no node could claim it in time".to_owned(),
    })
}
