//! Keeps the membership fully connected (reference 7.3). The leader has no part in deciding who
//! stays.
//!
//! 1. Link states are flooded with the heartbeats: each node reports the peers it has lost, and
//!    relays the link states of the nodes that the receiver cannot reach.
//! 2. When a link is lost between two living nodes and the graph has stopped changing, every node
//!    computes the same [`surviving_set`]. The wait matters: nodes miss a dying node at different
//!    times, which looks like lost links.
//! 3. Only link states pass between that set and the *pruned* nodes. Elections, leases, fencing and
//!    arbitration do the rest. To those mechanisms pruning looks like lost messages, so it needs no
//!    safety argument.
//! 4. A node that is not a member cannot join while it has lost a member.
//! 5. A node that has stopped its resources says so in every link state, and is then fenced without
//!    delay. After a crash, the watchdog sends this *stop report*. That is the one safety rule
//!    here, **G8**: see [`Connectivity::stop_report`].
//!
//! A node is *fenced* once the cluster is certain that it has stopped its resources. An
//! *incarnation* is one run of a node's Cluster service. The *detection time* is how long a node
//! may be silent before it is declared down.

use clusreg::VecMap;
use serde::{Deserialize, Serialize};
use wolfden_api::codes::events::{
    CLUSSVC_TCP_RECONNECT_CONNECTION_REESTABLISHED, EVENT_NODE_DOWN,
    SERVICE_NETFT_ROUTE_INITIAL_FAILURE, TM_EVENT_CLUSTER_NETWORK_PARTITIONED,
};
use wolfden_api::{Millis, NodeId, Time};

use crate::Subject;
use crate::context::Context;
use crate::event::Effect;
use crate::membership::neighbours::Neighbour;
use crate::membership::peers::{PeerIdentity, Peers};
use crate::membership::probes::{ProbeMessage, Probes};
use crate::outbox::Outbox;
use crate::quorum::{ConnectivityGraph, MembershipView, NodeSet, surviving_set};
use crate::state::{ClusterState, HeartbeatSettings, Node, NodeState, RemovalCause};

/// The graph is evaluated once it has not changed for this many heartbeats.
const SETTLE_HEARTBEATS: u64 = 2;
/// A node may have died if its newest link state is this many heartbeats old.
const STALE_HEARTBEATS: u64 = 4;
/// A graph that keeps changing is evaluated anyway after this many detection times.
const SETTLE_LIMIT_DETECTIONS: u64 = 2;

/// One node's report of its links.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct LinkState {
    node: NodeId,
    /// The node's identity and monotonic time. A greater version replaces a lesser one.
    version: (PeerIdentity, Time),
    /// How long the relaying nodes have held this report.
    age: Millis,
    /// The peers that have left too many probes unanswered.
    lost: NodeSet,
    /// The peers that have been silent for half the node timeout.
    suspected: NodeSet,
    lacks_witness: bool,
    /// The node was started with prevent quorum and has not joined yet, so it votes for nobody.
    is_prevented: bool,
    stop_report: Option<StopReport>,
}

/// A node's promise to start nothing before its next admission.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StopReport {
    /// The report covers the admissions up to this log index.
    pub(super) applied: u64,
    /// All resources have stopped, apart from those of isolated groups.
    pub(crate) runs_nothing: bool,
    /// Why the service has stopped too, if it has.
    pub(super) service_stop: Option<RemovalCause>,
}

impl LinkState {
    fn has_service_stopped(&self) -> bool {
        self.stop_report.is_some_and(|report| report.service_stop.is_some())
    }
}

/// The link states that go with a heartbeat.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkStates {
    states: Vec<LinkState>,
    /// The newest membership view that the sender knows, with its log index. A pruned node does not
    /// get the log.
    view: (u64, MembershipView),
    probes: ProbeMessage,
}

impl LinkStates {
    /// What the watchdog sends after a crash. It supersedes all link states of this incarnation.
    pub(super) fn after_crash(cx: &Context) -> LinkStates {
        let report = StopReport {
            applied: u64::MAX,
            runs_nothing: true,
            service_stop: Some(RemovalCause::Crash),
        };
        let state = LinkState {
            node: cx.node(),
            version: (PeerIdentity::own(cx), Time(u64::MAX)),
            age: Millis(0),
            lost: NodeSet::EMPTY,
            suspected: NodeSet::EMPTY,
            lacks_witness: false,
            is_prevented: false,
            stop_report: Some(report),
        };
        LinkStates {
            states: vec![state],
            view: Default::default(),
            probes: ProbeMessage::default(),
        }
    }
}

/// What the other parts contribute to this node's own link state.
#[derive(Clone, Copy, Debug)]
pub(super) struct OwnStatus {
    pub(super) lacks_witness: bool,
    pub(super) is_prevented: bool,
    /// This node was admitted, and has not stopped its resources since.
    pub(super) is_admitted: bool,
    pub(super) stop_report: Option<StopReport>,
}

/// What a node knows of all links.
#[derive(Clone, Debug, Default)]
pub(crate) struct Connectivity {
    /// When each node was last heard directly, pruned or not.
    last_heard: VecMap<NodeId, Time>,
    /// When this node last resumed after a pause in which it could not hear any node.
    resumed_at: Time,
    probes: VecMap<NodeId, Probes>,
    /// The newest link state of each other node, and the local time at which it was made.
    states: VecMap<NodeId, (LinkState, Time)>,
    /// The newest known membership, from this node's state or from a peer.
    view: MembershipView,
    /// The log index that `view` reflects.
    view_index: u64,
    /// When each node last became a member of `view`.
    joined_at: VecMap<NodeId, Time>,
    lost: NodeSet,
    suspected: NodeSet,
    /// The peers whose service has recently reported that it has stopped.
    stopped: NodeSet,
    /// The peers that this node has not heard within their timeout.
    silent: NodeSet,
    /// The peers that this node has not heard directly since they were last missing from the graph.
    unheard_since_down: NodeSet,
    graph: ConnectivityGraph,
    /// When the graph changed first and last since it was last evaluated.
    changing: Option<(Time, Time)>,
    pruned: NodeSet,
    /// Nodes that cannot join until the graph has settled.
    blocked: NodeSet,
    /// Members whose removal this node has logged (event 1135) without having quorum.
    logged_down: NodeSet,
    reported_running_nothing: bool,
    /// Something has changed since `flooded_at`.
    is_dirty: bool,
    flooded_at: Time,
}

impl Connectivity {
    /// G8: the node's stop report, if it comes from the member's incarnation and the node has not
    /// been admitted since.
    pub(crate) fn stop_report(&self, cx: &Context, node: &Node) -> Option<StopReport> {
        let (state, _) = self.states.get(&node.id)?;
        let report = state.stop_report?;
        let (sender, _) = state.version;
        let is_current =
            sender.incarnation == node.incarnation && report.applied >= node.admitted_at;
        (is_current || cx.sabotage().trust_old_stop_reports).then_some(report)
    }

    /// Why a member must be removed now, if it must.
    pub(crate) fn removal_cause(
        &self,
        cx: &Context,
        peers: &Peers,
        node: &Node,
    ) -> Option<RemovalCause> {
        if self.is_pruned(node.id) {
            return Some(RemovalCause::Pruned);
        }

        // Nodes that lose quorum together restart moments apart. So a node that was already stopped
        // when this one started gets the whole timeout.
        let is_overdue = self.node_deadline(cx, peers, node.id) <= cx.now();
        match self.stop_report(cx, node).and_then(|report| report.service_stop) {
            Some(cause) => (is_overdue || peers.last_heard(node.id).is_some()).then_some(cause),
            None => is_overdue.then(|| RemovalCause::Silence(self.heartbeats_of(cx, node.id).span)),
        }
    }

    /// The nodes that are known to be of no help: stopped, pruned, or heard by nobody.
    pub(crate) fn gone(&self) -> NodeSet {
        self.stopped | self.pruned | (self.silent - self.graph.alive)
    }

    pub(super) fn is_out_of_contact(&self, cx: &Context, node: NodeId) -> bool {
        self.gone().contains(node) || self.is_ignored(cx, node)
    }

    /// Whether the node has been silent for half of its timeout.
    pub(super) fn is_suspected(&self, node: NodeId) -> bool {
        self.suspected.contains(node)
    }

    /// Whether the node has reported that it cannot reach the quorum device.
    pub(crate) fn lacks_witness(&self, node: NodeId) -> bool {
        self.graph.without_witness.contains(node)
    }

    pub(crate) fn has_logged_down(&self, node: NodeId) -> bool {
        self.logged_down.contains(node)
    }

    pub(super) fn is_prevented(&self, node: NodeId) -> bool {
        self.states.get(&node).is_some_and(|(state, _)| state.is_prevented)
    }

    /// Returns whether the graph has to be evaluated again.
    fn set_view(&mut self, index: u64, view: MembershipView, now: Time) -> bool {
        for node in (view.members - self.view.members).iter() {
            self.joined_at.insert(node, now);
        }

        let is_due = self.view != view && !self.graph.lost_links.is_empty();
        self.view = view;
        self.view_index = index;
        if is_due {
            // `Time(0)` forces an evaluation at once: the graph itself has already settled.
            self.changing.get_or_insert((Time(0), now));
        }
        is_due
    }

    /// Decides which nodes are pruned, once the graph has been unchanged for `settle` or has kept
    /// changing for `limit`.
    fn prune(&mut self, now: Time, settle: Millis, limit: Millis) {
        let view = self.view;
        let has_settled =
            |(first, last): (Time, Time)| now.since(last) >= settle || now.since(first) >= limit;
        if self.graph.lost_links.is_empty() {
            self.pruned = NodeSet::EMPTY;
            self.blocked = NodeSet::EMPTY;
            self.changing = None;
        } else if self.changing.is_some_and(has_settled) {
            self.pruned = self.graph.alive - surviving_set(&self.graph, view);
            self.blocked = NodeSet::EMPTY;
            self.changing = None;
        } else if self.changing.is_some() {
            // Until the graph settles, block the non-members that have lost a member (rule 4).
            let links = self
                .graph
                .lost_links
                .iter()
                .map(|(a, b)| NodeSet::single(*a) | NodeSet::single(*b));
            let ends = links
                .filter(|link| link.intersects(view.members))
                .fold(NodeSet::EMPTY, |union, link| union | link);
            self.blocked = ends - view.members;
        }
    }

    /// The link states for a heartbeat: this node's own, and those that the receiver does not get
    /// directly.
    pub(super) fn link_states(&mut self, cx: &Context, own: OwnStatus, to: NodeId) -> LinkStates {
        let receiver = if self.graph.alive.contains(to) { self.states.get(&to) } else { None };
        let missed = receiver.map_or(NodeSet::ALL, |(state, _)| state.suspected);
        let wanted = (missed & self.graph.alive) | self.stopped;
        let relayed = wanted.iter().filter_map(|node| self.states.get(&node));
        let relayed = relayed
            .map(|(state, created_at)| LinkState { age: cx.now().since(*created_at), ..*state });

        // A node without a cluster state does not know its peers.
        let own_state = cx.has_state().then(|| self.own_link_state(cx, own));
        LinkStates {
            states: relayed.chain(own_state).collect(),
            view: (self.view_index, self.view),
            probes: self.probes.entry(to).or_default().take_outgoing(),
        }
    }

    fn own_link_state(&self, cx: &Context, own: OwnStatus) -> LinkState {
        LinkState {
            node: cx.node(),
            version: (PeerIdentity::own(cx), cx.now()),
            age: Millis(0),
            lost: self.lost,
            suspected: self.suspected,
            lacks_witness: own.lacks_witness,
            is_prevented: own.is_prevented,
            stop_report: own.stop_report,
        }
    }

    /// Records the link states from a peer. Returns whether [`Connectivity::update`] is due at
    /// once.
    pub(super) fn receive(
        &mut self,
        cx: &Context,
        from: NodeId,
        received: &LinkStates,
        out: &mut Outbox,
    ) -> bool {
        let local = cx.node();
        let mut has_changed = (self.suspected | self.lost | self.silent).contains(from);
        self.receive_probes(cx, from, received, out);
        let (view_index, view) = received.view;
        if view_index > self.view_index {
            has_changed |= self.set_view(view_index, view, cx.now());
        }
        for state in received.states.iter().filter(|state| state.node != local) {
            if self.states.get(&state.node).is_none_or(|(old, _)| old.version < state.version) {
                let old = self.states.insert(state.node, (*state, cx.now() - state.age));
                has_changed |= old.is_none_or(|(old, _)| {
                    old.lost != state.lost || old.stop_report != state.stop_report
                }) || !self.graph.alive.contains(state.node);
            }
        }

        // A sender that was added while this node was down is missing from the local state, so
        // without this reply it would never get a heartbeat from this node.
        let has_lost_this_node =
            |state: &LinkState| state.node == from && state.lost.contains(local);
        if received.states.iter().any(has_lost_this_node) && !cx.state().nodes.contains_key(&from) {
            out.reply_with_heartbeat(from);
        }
        has_changed
    }

    fn receive_probes(
        &mut self,
        cx: &Context,
        from: NodeId,
        received: &LinkStates,
        out: &mut Outbox,
    ) {
        let sender = received.states.iter().rfind(|state| state.node == from);
        if sender.is_some_and(LinkState::has_service_stopped) {
            return;
        }
        self.last_heard.insert(from, cx.now());

        // The probes that a node missed while it was down say nothing about the link.
        let probes = self.probes.entry(from).or_default();
        let has_restarted = sender.is_some_and(|state| probes.record_identity(state.version.0));
        if has_restarted || self.unheard_since_down.contains(from) {
            probes.reset();
            self.unheard_since_down = self.unheard_since_down - NodeSet::single(from);
        }

        probes.receive(cx.now(), received.probes);
        if probes.has_outgoing() {
            out.reply_with_heartbeat(from);
        }
    }

    /// Records the time since this node's last step. If it was frozen for long enough to time out a
    /// healthy peer, the silence is its own, so every peer's timeout begins again.
    pub(super) fn record_pause(&mut self, cx: &Context, pause: Millis) {
        // The last heartbeat may have arrived a whole interval before the pause.
        let heartbeats = cx.nearest_heartbeats();
        if pause.0 + heartbeats.delay.0 >= heartbeats.detection_time().0 {
            self.resumed_at = cx.now();
        }
    }

    /// When `node` is declared down unless some node hears from it first.
    pub(crate) fn node_deadline(&self, cx: &Context, peers: &Peers, node: NodeId) -> Time {
        let running = self.states.get(&node).filter(|(state, _)| !state.has_service_stopped());
        let relayed = running.map(|(_, created_at)| *created_at);
        let known_since = self.last_heard.get(&node).copied().unwrap_or(cx.now());
        let heard_at = relayed.max(peers.last_heard(node)).unwrap_or(known_since);
        let timeout = self.timeout_of(cx, node);

        // A node that has just joined may so far have talked only to the previous leader. If it was
        // silent here at that time, its timeout starts with the join.
        let was_silent = |joined_at: &Time| heard_at + Millis(timeout.0 / 2) <= *joined_at;
        let silent_since = self.join_time(cx, node).filter(was_silent).unwrap_or(heard_at);
        silent_since.max(self.resumed_at) + timeout
    }

    /// When this node learned that `node` had joined. The view follows the state only at the next
    /// tick.
    fn join_time(&self, cx: &Context, node: NodeId) -> Option<Time> {
        let state = cx.state();
        let is_new = !self.view.members.contains(node)
            && state.applied > self.view_index
            && membership_view(state).members.contains(node);
        if is_new { Some(cx.now()) } else { self.joined_at.get(&node).copied() }
    }

    /// The heartbeat settings between `node` and this one, or the stricter ones of a living
    /// neighbour that has lost it.
    fn heartbeats_of(&self, cx: &Context, node: NodeId) -> HeartbeatSettings {
        let own = cx.state().heartbeats_between(cx.node(), node);
        let has_lost_it = |neighbour: &&Neighbour| {
            self.graph.alive.contains(neighbour.node)
                && self
                    .states
                    .get(&neighbour.node)
                    .is_some_and(|(state, _)| state.lost.contains(node))
        };
        let others = cx
            .neighbours()
            .of(node)
            .iter()
            .filter(has_lost_it)
            .map(|neighbour| neighbour.heartbeats);
        others.fold(own, |a, b| std::cmp::min_by_key(a, b, |settings| settings.grace_timeout()))
    }

    /// How long `node` may be silent before it is down.
    fn timeout_of(&self, cx: &Context, node: NodeId) -> Millis {
        self.heartbeats_of(cx, node).grace_timeout()
    }

    /// Whether a link between two members may be about to be lost. Votes are frozen then, because
    /// pruning uses the earlier votes.
    pub(crate) fn is_link_suspected(&self, cx: &Context) -> bool {
        let staying = (self.graph.alive & self.view.members) - self.pruned;
        let others = self.states.values().map(|(state, _)| (state.node, state.suspected));
        let mut suspicions = others.chain([(cx.node(), self.suspected)]);
        suspicions.any(|(node, suspected)| staying.contains(node) && staying.intersects(suspected))
    }

    pub(crate) fn is_pruned(&self, node: NodeId) -> bool {
        self.pruned.contains(node)
    }

    /// Whether the node is pruned while the cluster continues with other nodes.
    pub(super) fn is_kept_out(&self, node: NodeId) -> bool {
        self.is_pruned(node) && !(self.graph.alive - self.pruned).is_empty()
    }

    /// Whether all messages from that node, except link states, are dropped.
    pub(super) fn is_ignored(&self, cx: &Context, node: NodeId) -> bool {
        let outside = self.pruned | self.blocked;
        node != cx.node() && (outside.contains(node) || outside.contains(cx.node()))
    }

    /// Rebuilds the graph, prunes once it has settled, and floods what has changed.
    pub(super) fn update(&mut self, cx: &Context, own: OwnStatus, out: &mut Outbox) {
        let state = cx.state();
        let local = cx.node();
        let now = cx.now();
        if state.nodes.len() < 2 {
            return;
        }

        if state.applied > self.view_index {
            self.set_view(state.applied, membership_view(state), now);
        }

        self.check_peers(cx, out);
        let runs_nothing = own.stop_report.is_some_and(|report| report.runs_nothing);
        self.is_dirty |= self.reported_running_nothing != runs_nothing;
        self.reported_running_nothing = runs_nothing;

        let graph = self.current_graph(cx, own);
        self.unheard_since_down =
            self.unheard_since_down | ((self.silent | self.stopped) - graph.alive);
        if graph != self.graph {
            self.is_dirty |= graph.lost_links != self.graph.lost_links;
            self.changing = Some((self.changing.map_or(now, |(first, _)| first), now));
            self.graph = graph;
        }

        let was_pruned = self.is_pruned(local);
        let limit = Millis(cx.detection_time().0 * SETTLE_LIMIT_DETECTIONS);
        // Wait for a node that may have died, so that no living node is pruned in its favour.
        let settle =
            if self.has_lost_link_to_stale_node(cx) { limit } else { self.settle_time(cx) };
        self.prune(now, settle, limit);

        // Changes are flooded at once, so that a reconnected node need not wait, but at most once
        // per tick: in a large cluster every heartbeat changes something.
        if self.is_dirty && now.since(self.flooded_at) >= cx.tick_length() {
            self.is_dirty = false;
            self.flooded_at = now;
            out.heartbeat_now(cx);
        }
        if self.is_pruned(local) && !was_pruned {
            self.log_pruned(cx, own, out);
        }
    }

    /// Sends the probes that are due, and classifies the peers by what has come from them.
    fn check_peers(&mut self, cx: &Context, out: &mut Outbox) {
        let now = cx.now();
        let mut lost = NodeSet::EMPTY;
        let mut suspected = NodeSet::EMPTY;
        let mut silent = NodeSet::EMPTY;
        let mut stopped = NodeSet::EMPTY;
        let admitted_at = |id| cx.state().nodes.get(&id).map_or(0, |node| node.admitted_at);

        for node in cx.state().nodes.keys().copied().filter(|node| *node != cx.node()) {
            let settings = cx.state().heartbeats_between(cx.node(), node);
            let probes = self.probes.entry(node).or_default();
            probes.record_admission(admitted_at(node).max(admitted_at(cx.node())));
            let is_warning_due = probes.advance(cx, settings);
            if is_warning_due && cx.is_member() && cx.state().nodes[&node].state == NodeState::Up {
                out.push(Effect::HeartbeatsMissed { node });
            }
            if probes.has_outgoing() {
                out.reply_with_heartbeat(node);
            }
            if probes.is_lost() {
                lost = lost | NodeSet::single(node);
            }

            // A node that has just been added gets the whole timeout to connect.
            let silence = now.since(*self.last_heard.entry(node).or_insert(now));
            if silence.0 >= settings.grace_timeout().0 / 2 {
                suspected = suspected | NodeSet::single(node);
            }
            if silence >= self.timeout_of(cx, node) {
                silent = silent | NodeSet::single(node);
            }

            if let Some((state, created_at)) = self.states.get(&node)
                && state.has_service_stopped()
                && now.since(*created_at) < settings.grace_timeout()
            {
                stopped = stopped | NodeSet::single(node);
            }
        }

        self.is_dirty |= self.suspected != suspected || self.stopped != stopped;
        self.lost = lost;
        self.suspected = suspected;
        self.silent = silent;
        self.stopped = stopped;
        self.logged_down = self.logged_down & (suspected | self.gone());
    }

    fn has_lost_link_to_stale_node(&self, cx: &Context) -> bool {
        let max_age = Millis(cx.state().heartbeat_delay().0 * STALE_HEARTBEATS);
        let is_stale = |node| {
            self.states
                .get(node)
                .is_some_and(|(_, created_at)| cx.now().since(*created_at) > max_age)
        };
        !cx.sabotage().prune_at_once
            && self.graph.lost_links.iter().any(|(a, b)| is_stale(a) || is_stale(b))
    }

    /// How long the graph must stay unchanged before it is evaluated.
    fn settle_time(&self, cx: &Context) -> Millis {
        if cx.sabotage().prune_at_once {
            return Millis(0);
        }
        let delays =
            self.graph.lost_links.iter().map(|(a, b)| cx.state().heartbeats_between(*a, *b).delay);
        Millis(delays.max().unwrap_or_default().0 * SETTLE_HEARTBEATS)
    }

    fn current_graph(&self, cx: &Context, own: OwnStatus) -> ConnectivityGraph {
        // Expire by age only: a node that has lost its store sends heartbeats, but nothing that
        // replaces its old link state.
        let current = self.states.values().filter(|(state, created_at)| {
            !state.has_service_stopped() && cx.now() < *created_at + self.timeout_of(cx, state.node)
        });
        let states = current.map(|(state, _)| *state).chain([self.own_link_state(cx, own)]);

        let mut graph = ConnectivityGraph::default();
        let mut with_losses = Vec::new();
        for state in states {
            graph.alive = graph.alive | NodeSet::single(state.node);
            if state.lacks_witness {
                graph.without_witness = graph.without_witness | NodeSet::single(state.node);
            }
            if !state.lost.is_empty() {
                with_losses.push((state.node, state.lost - NodeSet::single(state.node)));
            }
        }

        for (node, lost) in with_losses {
            graph.lost_links.extend(
                (lost & graph.alive).iter().map(|other| (node.min(other), node.max(other))),
            );
        }
        graph.lost_links.sort_unstable();
        graph.lost_links.dedup();
        graph
    }

    /// Logs that this node was pruned: as a network partition if it is a member, and otherwise as a
    /// failure to join. The event names one lost link, preferably one of this node's own.
    fn log_pruned(&self, cx: &Context, own: OwnStatus, out: &mut Outbox) {
        let state = cx.state();
        let local = cx.node();
        let name = |node: &NodeId| format!("'{}'", state.node_name(*node));
        let links = &self.graph.lost_links;
        let Some((a, b)) = links.iter().find(|(a, b)| *a == local || *b == local).or(links.first())
        else {
            return;
        };

        let network =
            state.primary_interface(local).map(|(_, network)| network).unwrap_or_default();
        let detail = format!("{} and {} cannot reach each other", name(a), name(b));
        let mut notice = if own.is_admitted {
            cx.event_notice::<TM_EVENT_CLUSTER_NETWORK_PARTITIONED>(&[&network, &detail])
        } else {
            cx.event_notice::<SERVICE_NETFT_ROUTE_INITIAL_FAILURE>(&[
                &state.node_name(local),
                &detail,
            ])
        };
        notice.subject = Some(Subject::Node(state.node_name(local)));

        let staying: Vec<String> =
            (self.graph.alive - self.pruned).iter().map(|node| name(&node)).collect();
        let reason = if staying.is_empty() {
            "members must all reach each other, and no such set of nodes has quorum".to_owned()
        } else {
            format!(
                "members must all reach each other; the cluster continues with {}",
                staying.join(", ")
            )
        };
        notice.reasons = vec![reason];
        out.notice(notice);
    }

    /// Without quorum nothing is committed, so each member logs its lost peers itself (event 1135):
    /// at the node timeout, or just before it if `is_stopping`.
    pub(super) fn log_lost_members(
        &mut self,
        cx: &Context,
        peers: &Peers,
        is_stopping: bool,
        out: &mut Outbox,
    ) {
        let state = cx.state();
        let local = cx.node();
        if !cx.is_member() {
            return;
        }

        for node in
            state.nodes.values().filter(|node| node.id != local && node.state == NodeState::Up)
        {
            let mut cause = self.removal_cause(cx, peers, node);
            if self.is_pruned(local) || is_stopping {
                let is_missed = (self.suspected | self.silent | self.stopped).contains(node.id);
                cause = is_missed.then(|| {
                    cause.unwrap_or(RemovalCause::Silence(self.heartbeats_of(cx, node.id).span))
                });
            }

            if let Some(cause) = cause
                && !self.logged_down.contains(node.id)
            {
                let mut notice = cx.event_notice::<EVENT_NODE_DOWN>(&[&node.config.name]);
                notice.reasons = vec![state.removal_reason(cause)];
                out.notice(notice);
                self.logged_down = self.logged_down | NodeSet::single(node.id);
            }
        }
    }
}

/// Logs event 1592 if this heartbeat ends a silence that nearly had its sender removed.
pub(super) fn log_reconnection(
    cx: &Context,
    peers: &Peers,
    from: NodeId,
    incarnation: u64,
    out: &mut Outbox,
) {
    let silence = peers.last_heard(from).map_or(Millis(0), |last_heard| cx.now().since(last_heard));
    let is_member = |node: &Node| node.state == NodeState::Up && node.incarnation == incarnation;
    if silence.0 < cx.detection_time().0 / 2
        || !cx.state().nodes.get(&from).is_some_and(is_member)
        || silence >= cx.state().config.heartbeats().grace_timeout()
    {
        return;
    }

    let local = cx.state().node_name(cx.node());
    let name = cx.state().node_name(from);
    out.notice(cx.event_notice::<CLUSSVC_TCP_RECONNECT_CONNECTION_REESTABLISHED>(&[
        &local,
        &name,
        &silence.0.to_string(),
    ]));
}

fn membership_view(state: &ClusterState) -> MembershipView {
    let voters = &state.quorum.voters.voters;
    MembershipView {
        members: state
            .nodes
            .values()
            .filter(|node| node.state == NodeState::Up)
            .map(|node| node.id)
            .collect(),
        voters: state
            .nodes
            .values()
            .filter(|node| voters.contains(&node.voter))
            .map(|node| node.id)
            .collect(),
        witness_has_vote: state
            .quorum
            .witness
            .as_ref()
            .is_some_and(|witness| voters.contains(&witness.voter)),
        witness_owner: state.quorum_owner().into_iter().collect(),
    }
}
