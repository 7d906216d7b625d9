//! A node's status in the cluster: does it hold a lease, is it a member, is it leaving?
//!
//! When the lease expires, the node starts nothing more. When grace ends too (`grace_period`), it
//! terminates everything and raises event 1177. On recovery it first reports what it did
//! ([`NodeCommand::ResourcesLost`], or a fresh [`NodeCommand::NodeStarted`] when it was declared
//! down meanwhile), waits until that is part of the state, and only then starts anything again. So
//! the state never shows a terminated resource as running, and nothing is started twice.
//!
//! On Windows, the service exits when it loses quorum, and is restarted after a *recovery delay*.
//! Here the process stays, so that it still answers clients and supervises isolated groups. During
//! the delay it receives nothing, and sends only its stop report.

use wolfden_api::call::MonitorKey;
use wolfden_api::codes::events::{
    EVENT_LOCAL_NODE_QUARANTINED, MM_EVENT_ARBITRATION_FAILED, NM_EVENT_CLUSTER_FAILED_TO_FORM,
    SERVICE_NO_CONNECTIVITY, SERVICE_NO_NETWORK_CONNECTIVITY, SERVICE_TCP_CONNECTION_FAILURE,
};
use wolfden_api::shell;
use wolfden_api::{Level, Millis, Operation, Time};

use crate::consensus::proposals::PendingRequests;
use crate::context::Context;
use crate::executor::{Executor, RunPermit};
use crate::membership::connectivity::StopReport;
use crate::membership::forced_quorum::LineageStatus;
use crate::membership::grace_period::Grace;
use crate::membership::lease::Contact;
use crate::membership::network_links::Links;
use crate::outbox::Outbox;
use crate::state::{Command, Node, NodeCommand, NodeState, RemovalCause, Resource};
use crate::{Change, Component, MembershipPhase, quorum};

/// A member that runs is heard within this many heartbeats of this node's start.
const FIRST_CONTACT_HEARTBEATS: u64 = 2;

/// This node's own lease and membership status.
#[derive(Clone, Debug, Default)]
pub(crate) struct LocalMembership {
    /// The lease was valid at the last check.
    has_lease: bool,
    /// The state includes everything that was committed when the lease was regained.
    has_caught_up: bool,
    /// This node has lost the right to run resources, and has not requested a new admission yet.
    has_lapsed: bool,
    /// The lease has ended and grace has not, or the lease is back and the state is not current
    /// yet.
    is_in_grace: bool,
    /// When the lease ended, if it has not been regained.
    lapsed_at: Option<Time>,
    /// The pending request that reports this node's start or its lost resources.
    report_request: Option<u64>,
    /// This node has found no running member, and its start has not been applied yet.
    is_starting_cluster: bool,
    service_stop: Option<ServiceStop>,
    leaving: ShutdownPhase,
    /// When a stopping node gives up waiting for its vote to be removed.
    vote_removal_deadline: Option<Time>,
    /// Event 5398 (the cluster cannot be formed) has been logged or no longer applies.
    logged_unformed: bool,
    /// Event 1676 (this node is quarantined) has been logged.
    logged_quarantine: bool,
    /// This node's local time is UTC plus this much.
    utc_offset_minutes: i16,
    /// The pending request that reports the UTC offset.
    utc_offset_request: Option<u64>,
}

/// The service has lost quorum, and waits for the recovery delay.
#[derive(Clone, Copy, Debug)]
struct ServiceStop {
    cause: RemovalCause,
    until: Time,
}

/// A starting service logs event 5398 after this many detection times without a cluster.
const UNFORMED_DETECTIONS: u64 = 5;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum ShutdownPhase {
    #[default]
    Running,
    /// NodeLeaving was proposed; groups move away or stop.
    Draining,
    /// NodeLeft was proposed, with this request sequence number.
    Reporting(u64),
    Done,
}

impl LocalMembership {
    /// May anything be started?
    pub(crate) fn may_run(&self) -> bool {
        self.has_lease && self.has_caught_up && !self.has_lapsed && self.report_request.is_none()
    }

    /// Whether running resources continue although nothing may be started.
    pub(crate) fn is_in_grace(&self) -> bool {
        self.is_in_grace
    }

    pub(crate) fn phase(&self, cx: &Context) -> MembershipPhase {
        if self.is_in_grace {
            MembershipPhase::InGrace
        } else if self.has_lease && cx.is_member() {
            MembershipPhase::Member
        } else if self.has_lease {
            MembershipPhase::Joining
        } else if self.lapsed_at.is_some() {
            MembershipPhase::NoQuorum
        } else {
            MembershipPhase::Starting
        }
    }

    pub(super) fn has_lease(&self) -> bool {
        self.has_lease
    }

    pub(crate) fn has_caught_up(&self) -> bool {
        self.has_caught_up
    }

    /// Whether this node may yet report a cold start. Clients' requests wait until then, because
    /// that report would hold back a group that they had brought online.
    pub(crate) fn is_starting_cluster(&self) -> bool {
        self.is_starting_cluster
    }

    pub(crate) fn keeps_running(&self) -> bool {
        self.may_run() || self.is_in_grace
    }

    /// Whether it may use shared volumes. The others count it as fenced as soon as they apply its
    /// `NodeLeft`.
    pub(crate) fn may_use_volumes(&self) -> bool {
        self.keeps_running()
            && matches!(self.leaving, ShutdownPhase::Running | ShutdownPhase::Draining)
    }

    /// What this node tells the others while it may start nothing (rule G8).
    pub(super) fn stop_report(&self, cx: &Context, executor: &Executor) -> Option<StopReport> {
        if !self.has_lapsed {
            return None;
        }

        let isolated = executor.resources_kept_running(cx.state(), &self.run_permit(cx));
        let runs_nothing = executor.active().all(|id| isolated.contains(&id));
        Some(StopReport {
            applied: cx.state().applied,
            runs_nothing: runs_nothing || cx.sabotage().self_fence_while_running,
            service_stop: self.service_stop.map(|stop| stop.cause),
        })
    }

    /// When the service restarts, if it has stopped after losing quorum.
    pub(crate) fn restart_time(&self) -> Option<Time> {
        self.service_stop.map(|stop| stop.until)
    }

    /// Whether the lease lapse has yet to be reported.
    pub(crate) fn has_unreported_lapse(&self) -> bool {
        self.has_lapsed
    }

    /// When the lease ended, while nothing may run.
    pub(crate) fn lapsed_at(&self) -> Option<Time> {
        if self.may_run() { None } else { self.lapsed_at }
    }

    /// Whether the service is shutting down.
    pub(crate) fn is_leaving(&self) -> bool {
        self.leaving != ShutdownPhase::Running
    }

    /// What this node may do now. `quorum_device` is for the arbiter to fill in.
    pub(crate) fn run_permit(&self, cx: &Context) -> RunPermit {
        assert!(!(self.is_in_grace && self.may_run()), "nothing may start during grace (G1)");
        RunPermit {
            node: cx.node(),
            is_member: cx.is_member(),
            may_run: self.may_run(),
            is_in_grace: self.is_in_grace,
            now: cx.now(),
            quorum_device: None,
            lapsed_at: self.lapsed_at(),
        }
    }

    /// When a monitor's lease expires.
    ///
    /// A new lease of the node does not renew a period of isolation until the node has rejoined: if
    /// the service froze or crashed before that, the others would still be counting the old period.
    pub(crate) fn monitor_lease(
        &self,
        cx: &Context,
        monitor: MonitorKey,
        runs_until: Option<Time>,
    ) -> Option<Time> {
        let period = isolation_period(cx, monitor);
        let isolated_since = if period.0 > 0 { self.lapsed_at() } else { None };
        Some(isolated_since.or(runs_until)? + period)
    }

    // ---- losing and regaining the lease ----

    /// Forgets the time of the last lapse once this node runs again.
    pub(super) fn forget_past_lapse(&mut self) {
        if self.may_run() {
            self.lapsed_at = None;
        }
    }

    /// See [`Engine::adopt_lost_quorum`](crate::Engine::adopt_lost_quorum).
    pub(super) fn adopt_lost_quorum(&mut self, cx: &Context) {
        assert!(!self.has_lease, "a node with a lease has not lost quorum");
        self.has_lapsed = true;
        self.lapsed_at = Some(cx.now());
    }

    pub(super) fn stay_in_grace(&mut self, cx: &Context, out: &mut Outbox) {
        assert!(self.keeps_running(), "grace must follow a lease without a gap (G1)");

        self.has_caught_up = false;
        if !std::mem::replace(&mut self.is_in_grace, true) {
            let text = "This node has no contact with a majority. Its resources keep running for \
                now; nothing is started.";
            out.log(cx, Level::Warning, Component::Quorum, text);
        }
    }

    /// Logs event 1177 and terminates the resources that may not run in isolation.
    pub(super) fn lose_lease(
        &mut self,
        contact: Contact<'_>,
        grace: &Grace,
        lineage: &LineageStatus,
        executor: &mut Executor,
        out: &mut Outbox,
    ) {
        let cx = contact.cx;
        self.has_lease = false;
        self.is_in_grace = false;
        self.has_caught_up = false;
        if self.lapsed_at().is_none() {
            self.lapsed_at = Some(grace.runs_until().unwrap_or(cx.now()).min(cx.now()));
        }

        let spared = executor.resources_kept_running(cx.state(), &self.run_permit(cx));
        let detail = if spared.is_empty() || lineage.is_rejoining() {
            "Every resource on this node is terminated"
        } else {
            "Resources that may not run in isolation are terminated on this node"
        };
        let mut notice = cx.event_notice::<MM_EVENT_ARBITRATION_FAILED>(&[detail]);
        notice.change = Some(Change::Quorum(false));
        let heartbeats = grace.current_heartbeats(cx);
        let span = heartbeats.span;
        let reason = if lineage.is_rejoining() {
            "this node's database may no longer be used".to_owned()
        } else if contact.connectivity.is_pruned(cx.node()) {
            "members must all reach each other, and this node was excluded".to_owned()
        } else {
            format!(
                "the last proof of contact is older than {} ms ({span}Delay x {span}Threshold)",
                heartbeats.detection_time().0
            )
        };
        notice.reasons = vec![reason];
        out.notice(notice);

        self.has_lapsed = true;
        if executor.is_active() {
            executor.terminate_all_except(&spared, out);
        }
    }

    pub(super) fn stop_service(
        &mut self,
        cx: &Context,
        cause: RemovalCause,
        reason: Option<&str>,
        out: &mut Outbox,
    ) {
        let delay = cx.state().config.recovery_delay();
        self.service_stop = Some(ServiceStop { cause, until: cx.now() + delay });

        let name = cx.state().node_name(cx.node());
        let text = format!(
            "The Cluster service on '{name}' has stopped, and restarts in {} s.",
            delay.0 / 1000
        );
        let mut notice = cx.notice(Level::Warning, Component::Cs, text);
        notice.reasons.extend(reason.map(str::to_owned));
        notice.reasons.extend([
            "on Windows, the service exits when it loses quorum".to_owned(),
            format!("to start it now: cluster node start {}", shell::quote(&name)),
        ]);
        out.notice(notice);
    }

    pub(super) fn restart_service(&mut self, cx: &Context, out: &mut Outbox) {
        self.service_stop = None;
        self.logged_unformed = false;
        let text =
            format!("The Cluster service on '{}' has restarted.", cx.state().node_name(cx.node()));
        out.log(cx, Level::Information, Component::Cs, text);
    }

    pub(super) fn gain_lease(&mut self, cx: &Context, out: &mut Outbox) {
        assert!(!self.has_caught_up, "the state must count as stale after a lapse (rule 4)");
        self.has_lease = true;
        let text = "This node is in contact with a majority of the cluster.";
        let mut notice = cx.notice(Level::Information, Component::Quorum, text);
        notice.change = Some(Change::Quorum(true));
        out.notice(notice);
    }

    /// Ends grace once the state includes the entry at `required_index`.
    pub(super) fn catch_up(&mut self, cx: &Context, required_index: u64, out: &mut Outbox) {
        assert!(self.has_lease, "only a lease shows how far to catch up (rule 4)");

        self.has_caught_up = cx.state().applied >= required_index;
        if self.has_caught_up && std::mem::take(&mut self.is_in_grace) {
            let text = "This node is in contact with a majority again. Its resources were not \
                interrupted.";
            out.log(cx, Level::Information, Component::Quorum, text);
        }
    }

    // ---- joining ----

    /// Logs once why the service has neither joined nor formed a cluster in time.
    pub(super) fn log_if_cluster_not_formed(
        &mut self,
        contact: Contact<'_>,
        has_lease: bool,
        links: &Links,
        out: &mut Outbox,
    ) {
        let Contact { cx, replicas, peers, .. } = contact;
        let timeout = Millis(cx.detection_time().0 * UNFORMED_DETECTIONS);
        if has_lease {
            self.logged_unformed = true;
        }
        if self.logged_unformed || cx.now().since(peers.started()) < timeout {
            return;
        }
        self.logged_unformed = true;

        if !cx.has_state() {
            return;
        }
        let state = cx.state();
        // The cluster runs, and event 1572 has said why this node cannot join it.
        if contact.connectivity.is_kept_out(cx.node()) {
            return;
        }

        if links.is_unplugged(cx) {
            out.notice(cx.event_notice::<SERVICE_NO_NETWORK_CONNECTIVITY>(&[]));
        } else if state.nodes.len() > 1 && contact.reachable().len() == 1 {
            let name = state.node_name(cx.node());
            let others = state.nodes.values().filter(|node| node.id != cx.node());
            let others: Vec<&str> = others.map(|node| node.config.name.as_str()).collect();
            let others = others.join(", ");
            out.notice(cx.event_notice::<SERVICE_TCP_CONNECTION_FAILURE>(&[&name, &others]));
            out.notice(cx.event_notice::<SERVICE_NO_CONNECTIVITY>(&[&name]));
        }

        let votes = state.votes();
        let partition = contact.electors();
        let needed = quorum::votes_needed(&votes);
        let available = partition.iter().filter(|id| votes.has_vote(**id)).count();
        let voters: Vec<String> =
            replicas.own().voters().voters.iter().map(|voter| state.voter_name(*voter)).collect();
        let mut notice = cx.event_notice::<NM_EVENT_CLUSTER_FAILED_TO_FORM>(&[
            &needed.to_string(),
            &available.to_string(),
            &voters.join(", "),
        ]);
        notice.reasons = vec![
            "start the other nodes, or repair the network".to_owned(),
            "if they are permanently lost: cluster node start NAME --force-quorum".to_owned(),
        ];
        out.notice(notice);
    }

    /// Proposes the report that this incarnation has started, has returned, or has lost its
    /// resources.
    pub(super) fn report_status(
        &mut self,
        contact: Contact<'_>,
        grace: &mut Grace,
        executor: &mut Executor,
        requests: &mut PendingRequests,
        out: &mut Outbox,
    ) {
        let cx = contact.cx;
        if self.report_request.take_if(|sequence| !requests.is_pending(*sequence)).is_some()
            && !grace.complete_admission(cx)
        {
            self.has_lapsed = true;
        }
        if self.report_request.is_none() {
            self.is_starting_cluster = false;
        }

        // A node that leaves alone reports with NodeLeft. A shutdown of the whole cluster waits for
        // the lost resources.
        let is_awaited = self.leaving == ShutdownPhase::Draining
            && cx.is_member()
            && cx.state().shutdown.stopping;
        if !self.has_lease
            || !self.has_caught_up
            || self.report_request.is_some()
            || (self.leaving != ShutdownPhase::Running && !is_awaited)
        {
            return;
        }

        let state = cx.state();
        if !state.nodes.contains_key(&cx.node()) {
            return;
        }
        if state.is_quarantined(cx.node()) {
            self.log_quarantine(contact, out);
            self.self_fence(cx, executor, requests, out);
            return;
        }
        self.logged_quarantine = false;

        let node = cx.node();
        let incarnation = cx.incarnation();
        let is_member = cx.is_member();
        if is_member
            && cx.sabotage().grace_without_admission
            && std::mem::take(&mut self.has_lapsed)
        {
            grace.begin(cx, cx.now() + cx.grace_timeout());
        }
        if is_member && !self.has_lapsed {
            // Only a simulator that continues a copied incarnation is a member without an
            // admission.
            if grace.runs_until().is_none() {
                grace.begin(cx, cx.now() + cx.grace_timeout());
            }
            assert!(grace.has_begun(), "a member must have grace before it starts anything (G6)");
            return;
        }

        // Wait until the resources that may not keep running have terminated.
        let running = executor.resources_kept_running(state, &self.run_permit(cx));
        if !executor.active().all(|id| running.contains(&id)) {
            return;
        }

        let command = if !running.is_empty() {
            Command::Node(NodeCommand::NodeReturned { node, incarnation, running })
        } else if is_member {
            Command::Node(NodeCommand::ResourcesLost { node, incarnation })
        } else {
            self.is_starting_cluster = !is_any_member_reachable(contact);
            if self.is_starting_cluster && may_yet_hear_a_member(contact) {
                return;
            }
            start_report(contact)
        };
        self.has_lapsed = false;
        self.report_request = Some(requests.add(command));
        grace.on_admission_requested(cx);
    }

    /// Logs event 1676 once.
    fn log_quarantine(&mut self, contact: Contact<'_>, out: &mut Outbox) {
        let cx = contact.cx;
        if std::mem::replace(&mut self.logged_quarantine, true) {
            return;
        }
        let leader_name =
            contact.leader().map(|leader| cx.state().node_name(leader)).unwrap_or_default();
        let until = cx.state().describe_quarantine_remaining(cx.node());
        out.notice(cx.event_notice::<EVENT_LOCAL_NODE_QUARANTINED>(&[&leader_name, &until]));
    }

    /// Stops everything on this quarantined node, and then reports that, so that its groups can
    /// move.
    fn self_fence(
        &mut self,
        cx: &Context,
        executor: &mut Executor,
        requests: &mut PendingRequests,
        out: &mut Outbox,
    ) {
        let node = cx.node();
        if executor.is_active() {
            executor.terminate_all(out);
        } else if let Some(down_at) = cx.state().unfenced_outage_index(node) {
            self.report_request =
                Some(requests.add(Command::Node(NodeCommand::NodeSelfFenced { node, down_at })));
        }
    }

    // ---- local time ----

    pub(super) fn set_utc_offset(&mut self, minutes: i16) {
        self.utc_offset_minutes = minutes;
    }

    /// Proposes this node's offset from UTC while it differs from the state.
    pub(super) fn report_utc_offset(&mut self, cx: &Context, requests: &mut PendingRequests) {
        self.utc_offset_request.take_if(|sequence| !requests.is_pending(*sequence));
        let node = cx.node();
        let minutes = self.utc_offset_minutes;
        let is_outdated =
            cx.state().nodes.get(&node).is_some_and(|member| member.utc_offset_minutes != minutes);
        if is_outdated && self.may_run() && self.utc_offset_request.is_none() {
            self.utc_offset_request =
                Some(requests.add(Command::Node(NodeCommand::SetUtcOffset { node, minutes })));
        }
    }

    // ---- leaving ----

    /// Starts a graceful shutdown of this node. Returns false if one has begun already.
    pub(super) fn stop(&mut self, cx: &Context, requests: &mut PendingRequests) -> bool {
        if self.leaving != ShutdownPhase::Running {
            return false;
        }
        self.leaving = ShutdownPhase::Draining;
        let drain = cx.state().config.drain_on_shutdown;
        let node = cx.node();
        let incarnation = cx.incarnation();
        requests.add(Command::Node(NodeCommand::NodeLeaving { node, incarnation, drain }));
        true
    }

    /// Starts a shutdown of the whole cluster. Without a majority, only this node stops.
    pub(super) fn stop_cluster(&mut self, requests: &mut PendingRequests) {
        if self.leaving == ShutdownPhase::Running {
            self.leaving = ShutdownPhase::Draining;
            requests.add(Command::Client(Operation::StopCluster));
        }
    }

    /// Takes the next step of a shutdown. Returns true once, when the service may exit.
    pub(super) fn advance_shutdown(
        &mut self,
        contact: Contact<'_>,
        executor: &mut Executor,
        requests: &mut PendingRequests,
        out: &mut Outbox,
    ) -> bool {
        let cx = contact.cx;
        let node = cx.node();
        let incarnation = cx.incarnation();

        // A node that was down reads the log to its end first: the shutdown may be long over.
        let is_current =
            |member: &Node| self.has_caught_up || member.state != NodeState::Down || !member.fenced;
        let is_marked_leaving = |member: &Node| {
            member.incarnation == incarnation && member.leaving && is_current(member)
        };
        if self.leaving == ShutdownPhase::Running
            && cx.state().nodes.get(&node).is_some_and(is_marked_leaving)
        {
            // The cluster stops as a whole.
            self.leaving = ShutdownPhase::Draining;
        }

        let has_finished = match self.leaving {
            ShutdownPhase::Running | ShutdownPhase::Done => false,
            // The others may have admitted this node already, and be giving it a vote.
            ShutdownPhase::Draining
                if self.has_lease && !cx.is_member() && self.report_request.is_some() =>
            {
                false
            }
            ShutdownPhase::Draining if !self.has_lease || !cx.is_member() => {
                // No cluster to report to: terminate everything locally.
                executor.terminate_all(out);
                !executor.is_active()
            }
            ShutdownPhase::Draining if !self.is_drained(cx, executor) => false,
            ShutdownPhase::Draining => {
                // The other nodes skip the fence delay for a node that has left.
                assert!(!executor.is_active(), "a node must stop its resources before it leaves");
                self.leave(contact, requests)
            }
            ShutdownPhase::Reporting(_) if !self.has_lease => true,
            // A vote that the leader granted before it knew of the shutdown may have arrived in the
            // meantime.
            ShutdownPhase::Reporting(sequence) => {
                !requests.is_pending(sequence) && !self.is_waiting_for_vote_removal(contact)
            }
        };

        if has_finished {
            self.leaving = ShutdownPhase::Done;
        }
        has_finished
    }

    /// Whether the state shows this node as leaving by itself, and nothing runs here any more.
    fn is_drained(&self, cx: &Context, executor: &Executor) -> bool {
        let state = cx.state();
        let node = cx.node();
        let is_leaving = state.nodes.get(&node).is_some_and(|member| member.leaving);
        // Resources terminated by a lease lapse are not waited for: NodeLeft covers them.
        let is_local = |resource: &Resource| {
            state.groups.get(&resource.group).is_some_and(|group| group.owner == node)
        };
        let owns_active = !self.has_lapsed
            && state
                .resources
                .values()
                .any(|resource| resource.state.is_active() && is_local(resource));
        is_leaving && !state.shutdown.stopping && !owns_active && !executor.is_active()
    }

    /// Proposes `NodeLeft` once the wait for the removal of this node's vote is over. Returns true
    /// if the service may exit without proposing it.
    fn leave(&mut self, contact: Contact<'_>, requests: &mut PendingRequests) -> bool {
        if self.is_waiting_for_vote_removal(contact) {
            return false;
        }
        if is_evicted_with_vote(contact) {
            // This node still has its vote, so its eviction completes only if the other nodes have
            // quorum without it and declare it down.
            return true;
        }

        let node = contact.cx.node();
        let incarnation = contact.cx.incarnation();
        self.leaving = ShutdownPhase::Reporting(
            requests.add(Command::Node(NodeCommand::NodeLeft { node, incarnation })),
        );
        false
    }

    /// Whether to keep waiting for this node's vote to be removed while it can still take part
    /// (reference 7.5). The wait is bounded: a vote that cannot be removed is lost with the node,
    /// as in a crash.
    fn is_waiting_for_vote_removal(&mut self, contact: Contact<'_>) -> bool {
        let Contact { cx, replicas, .. } = contact;
        let until =
            *self.vote_removal_deadline.get_or_insert(cx.now() + Millis(cx.detection_time().0 * 2));
        if is_evicted_with_vote(contact) {
            return cx.now() < until;
        }

        let has_peers = cx.state().up_nodes().iter().any(|node| *node != cx.node());
        let has_vote = replicas.own().voters().voters.contains(&cx.voter());
        let is_vote_fixed = !cx.state().config.dynamic_quorum || !has_peers;

        // If this node is one of the last three voters, it keeps its vote. The other nodes then
        // need the witness, so one of them has to host the witness.
        let state = cx.state();
        let votes = cx.state().votes();
        let keeps_vote =
            is_vote_fixed || quorum::rebalance(&votes, &state.up_nodes(), true).has_vote(cx.node());
        let peers_need_witness = has_peers && votes.witness_has_vote() && keeps_vote;
        if !peers_need_witness {
            return has_vote && !is_vote_fixed && cx.now() < until;
        }

        let recorded_host =
            state.quorum.witness.as_ref().and_then(|witness| witness.host).map(|host| host.node);
        let is_transferred = contact
            .witness_host()
            .is_some_and(|(host, _)| host != cx.node() && Some(host) == recorded_host);
        // The others also need this node to take the vote from a node that is down.
        let is_dead_voter = |node: &Node| {
            node.id != cx.node() && node.state == NodeState::Down && votes.has_vote(node.id)
        };
        let has_dead_voter =
            !is_vote_fixed && votes.total() > 3 && state.nodes.values().any(is_dead_voter);
        // After a lease lapse, this node's groups (including the quorum resource's) move only once
        // the node has left.
        (!is_transferred || has_dead_voter) && !self.has_lapsed && cx.now() < until
    }
}

/// For how long a monitor's resource may run on an isolated node; 0 for most.
pub(crate) fn isolation_period(cx: &Context, monitor: MonitorKey) -> Millis {
    let MonitorKey::Separate(resource) = monitor else { return Millis(0) };
    let group = cx
        .state()
        .resources
        .get(&resource)
        .and_then(|resource| cx.state().groups.get(&resource.group));
    group
        .filter(|group| group.owner == cx.node())
        .map_or(Millis(0), |group| cx.state().resilience_period(group))
}

/// `NodeStarted`, after `ClusterStarts` if this node is the first to run.
fn start_report(contact: Contact<'_>) -> Command {
    let cx = contact.cx;
    let state = cx.state();
    let node = cx.node();
    let incarnation = cx.incarnation();
    let address = cx.config().address.clone();
    let version = cx.config().version.clone();
    let started = Command::Node(NodeCommand::NodeStarted { node, incarnation, address, version });
    if is_any_member_reachable(contact) {
        return started;
    }

    let cluster_starts =
        Command::Node(NodeCommand::ClusterStarts { node, seen_index: state.applied });
    Command::batch(vec![cluster_starts, started])
}

/// Whether it is too early to tell if the cluster is starting from scratch. A node with the only
/// vote has quorum before the members have connected to it.
fn may_yet_hear_a_member(contact: Contact<'_>) -> bool {
    let Contact { cx, peers, .. } = contact;
    let limit = Millis(cx.state().heartbeat_delay().0 * FIRST_CONTACT_HEARTBEATS);
    let is_unheard_member = |node: &Node| {
        node.id != cx.node() && node.state == NodeState::Up && peers.last_heard(node.id).is_none()
    };

    cx.now().since(peers.started()) < limit
        && !cx.config().forced
        && cx.state().nodes.values().any(is_unheard_member)
}

/// Whether any reachable incarnation is a member in the state. If none is, the cluster is starting
/// from scratch.
fn is_any_member_reachable(contact: Contact<'_>) -> bool {
    let Contact { cx, peers, .. } = contact;
    let reachable = contact.reachable();
    cx.state().nodes.values().any(|node| {
        node.id != cx.node()
            && node.state == NodeState::Up
            && reachable.contains(&node.id)
            && peers.peer_incarnation(node.id) == Some(node.incarnation)
    })
}

/// An evicted node never returns, so its vote has to go first, with dynamic quorum or without.
fn is_evicted_with_vote(contact: Contact<'_>) -> bool {
    let Contact { cx, replicas, .. } = contact;
    cx.state().is_being_evicted(cx.node()) && replicas.own().voters().voters.contains(&cx.voter())
}
