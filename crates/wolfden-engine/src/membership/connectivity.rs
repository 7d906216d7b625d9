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
//! 5. A pruned node reports when it has stopped everything, and is then fenced without delay. This
//!    is the one safety rule here: see [`Connectivity::has_self_fenced`].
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
use crate::membership::peers::Peers;
use crate::outbox::Outbox;
use crate::quorum::{ConnectivityGraph, MembershipView, NodeSet, surviving_set};
use crate::state::{ClusterState, Node, NodeState};

/// The graph is evaluated once it has not changed for this many heartbeats.
const SETTLE_HEARTBEATS: u64 = 2;
/// A graph that keeps changing is evaluated anyway after this many detection times.
const SETTLE_LIMIT_DETECTIONS: u64 = 2;

/// One node's report of its links.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct LinkState {
    node: NodeId,
    /// The node's incarnation and monotonic time. A greater version replaces a lesser one.
    version: (u64, Time),
    /// How long the relaying nodes have held this report.
    age: Millis,
    /// The peers that have been silent for the node timeout.
    lost: NodeSet,
    /// The peers that have been silent for half the node timeout.
    suspected: NodeSet,
    lacks_witness: bool,
    /// The node was started with prevent quorum and has not joined yet, so it votes for nobody.
    is_prevented: bool,
    /// The node is pruned, runs nothing, and has applied the log up to this index.
    self_fenced_at: Option<u64>,
}

/// The link states that go with a heartbeat.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkStates {
    states: Vec<LinkState>,
    /// The newest membership view that the sender knows, with its log index. A pruned node does not
    /// get the log.
    view: (u64, MembershipView),
}

/// What the other parts contribute to this node's own link state.
#[derive(Clone, Copy, Debug)]
pub(super) struct OwnStatus {
    pub(super) lacks_witness: bool,
    pub(super) is_prevented: bool,
    /// This node runs nothing, and starts nothing until one of its requests is applied.
    pub(super) has_stopped: bool,
}

/// What a node knows of all links.
#[derive(Clone, Debug, Default)]
pub(crate) struct Connectivity {
    /// When each node was last heard directly, pruned or not.
    last_heard: VecMap<NodeId, Time>,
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
    graph: ConnectivityGraph,
    /// When the graph changed first and last since it was last evaluated.
    changing: Option<(Time, Time)>,
    pruned: NodeSet,
    /// Nodes that cannot join until the graph has settled.
    blocked: NodeSet,
    /// Members whose removal this node has logged (event 1135) without having quorum.
    logged_down: NodeSet,
    was_self_fenced: bool,
    /// Something has changed since `flooded_at`.
    is_dirty: bool,
    flooded_at: Time,
    /// The index of the last entry with a request of each node.
    last_requests: VecMap<NodeId, u64>,
    /// The index of the last snapshot that was installed; it may cover such entries.
    snapshot_index: u64,
}

impl Connectivity {
    pub(super) fn on_snapshot_restored(&mut self, index: u64) {
        self.snapshot_index = index;
    }

    pub(super) fn request_applied(&mut self, node: NodeId, index: u64) {
        self.last_requests.insert(node, index);
    }

    /// Whether this incarnation of `node` has reported that it runs nothing, and none of its
    /// requests has been applied since. The node starts nothing until such a request is applied, so
    /// it can be fenced at once.
    pub(crate) fn has_self_fenced(&self, node: NodeId, incarnation: u64) -> bool {
        let last_request =
            self.last_requests.get(&node).copied().unwrap_or(0).max(self.snapshot_index);
        let Some((state, _)) = self.states.get(&node) else { return false };
        let (reporting_incarnation, _) = state.version;
        reporting_incarnation == incarnation
            && state.self_fenced_at.is_some_and(|applied| applied >= last_request)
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
    pub(super) fn link_states(&self, cx: &Context, own: OwnStatus, to: NodeId) -> LinkStates {
        let receiver = if self.graph.alive.contains(to) { self.states.get(&to) } else { None };
        let wanted = receiver.map_or(NodeSet::ALL, |(state, _)| state.suspected) & self.graph.alive;
        let relayed = wanted.iter().filter_map(|node| self.states.get(&node));
        let relayed = relayed
            .map(|(state, created_at)| LinkState { age: cx.now().since(*created_at), ..*state });

        // A node without a cluster state does not know its peers.
        let own_state = cx.has_state().then(|| self.own_link_state(cx, own));
        LinkStates {
            states: relayed.chain(own_state).collect(),
            view: (self.view_index, self.view),
        }
    }

    fn own_link_state(&self, cx: &Context, own: OwnStatus) -> LinkState {
        LinkState {
            node: cx.node(),
            version: (cx.incarnation(), cx.now()),
            age: Millis(0),
            lost: self.lost,
            suspected: self.suspected,
            lacks_witness: own.lacks_witness,
            is_prevented: own.is_prevented,
            self_fenced_at: self.is_self_fenced(cx, own).then(|| cx.state().applied),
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
        self.last_heard.insert(from, cx.now());

        let mut has_changed = self.suspected.contains(from);
        let (view_index, view) = received.view;
        if view_index > self.view_index {
            has_changed |= self.set_view(view_index, view, cx.now());
        }
        for state in received.states.iter().filter(|state| state.node != local) {
            if self.states.get(&state.node).is_none_or(|(old, _)| old.version < state.version) {
                let old = self.states.insert(state.node, (*state, cx.now() - state.age));
                has_changed |= old.is_none_or(|(old, _)| old.lost != state.lost)
                    || !self.graph.alive.contains(state.node);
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

    /// When `node` is declared down unless some node hears from it first.
    pub(crate) fn node_deadline(&self, cx: &Context, peers: &Peers, node: NodeId) -> Time {
        let relayed = self.states.get(&node).map(|(_, created_at)| *created_at);
        let known_since = self.last_heard.get(&node).copied().unwrap_or(cx.now());
        let heard_at = relayed.max(peers.last_heard(node)).unwrap_or(known_since);
        let timeout = self.timeout_of(cx, node);

        // A node that has just joined may so far have talked only to the previous leader. If it was
        // silent here at that time, its timeout starts with the join.
        let was_silent = |joined_at: &Time| heard_at + Millis(timeout.0 / 2) <= *joined_at;
        self.join_time(cx, node).filter(was_silent).unwrap_or(heard_at) + timeout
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

    /// The node timeout between `node` and this one, or the shorter one of a living neighbour that
    /// has lost it.
    fn timeout_of(&self, cx: &Context, node: NodeId) -> Millis {
        let state = cx.state();
        let mut timeout = state.heartbeats_between(cx.node(), node).node_timeout();
        if state.config.is_stretched() {
            for (neighbour, _) in self.states.values() {
                if neighbour.lost.contains(node) && self.graph.alive.contains(neighbour.node) {
                    timeout =
                        timeout.min(state.heartbeats_between(neighbour.node, node).node_timeout());
                }
            }
        }
        timeout
    }

    /// Whether a link between two members may be about to be lost. Votes are frozen then, because
    /// pruning uses the earlier votes.
    pub(crate) fn is_link_suspected(&self, cx: &Context) -> bool {
        let staying = (self.graph.alive & self.view.members) - self.pruned;
        let others = self.states.values().map(|(state, _)| (state.node, state.suspected));
        let mut suspicions = others.chain([(cx.node(), self.suspected)]);
        suspicions.any(|(node, suspected)| staying.contains(node) && staying.intersects(suspected))
    }

    fn is_self_fenced(&self, cx: &Context, own: OwnStatus) -> bool {
        self.is_pruned(cx.node()) && own.has_stopped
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
    pub(super) fn update(
        &mut self,
        cx: &Context,
        own: OwnStatus,
        is_leader: bool,
        out: &mut Outbox,
    ) {
        let state = cx.state();
        let local = cx.node();
        let now = cx.now();
        if state.nodes.len() < 2 {
            return;
        }

        if state.applied > self.view_index {
            self.set_view(state.applied, membership_view(state), now);
        }

        let mut lost = NodeSet::EMPTY;
        let mut suspected = NodeSet::EMPTY;
        for node in state.nodes.keys().copied().filter(|node| *node != local) {
            // A node that has just been added gets the whole timeout to connect.
            let silence = now.since(*self.last_heard.entry(node).or_insert(now));
            let timeout = state.heartbeats_between(local, node).node_timeout();
            if silence.0 >= timeout.0 / 2 {
                suspected = suspected | NodeSet::single(node);
            }
            if silence >= timeout {
                lost = lost | NodeSet::single(node);
            }
        }

        self.is_dirty |= self.suspected != suspected;
        self.lost = lost;
        self.suspected = suspected;
        self.logged_down = self.logged_down & (suspected | self.pruned);

        let settle = Millis(if cx.sabotage().prune_at_once {
            0
        } else {
            state.heartbeat_delay().0 * SETTLE_HEARTBEATS
        });
        let graph = self.current_graph(cx, own);
        let is_self_fenced = self.is_self_fenced(cx, own);
        let was_pruned = self.is_pruned(local);
        let limit = Millis(cx.detection_time().0 * SETTLE_LIMIT_DETECTIONS);
        let tick = cx.tick_length();

        self.is_dirty |= self.was_self_fenced != is_self_fenced;
        self.was_self_fenced = is_self_fenced;
        if graph != self.graph {
            self.is_dirty |= graph.lost_links != self.graph.lost_links;
            self.changing = Some((self.changing.map_or(now, |(first, _)| first), now));
            self.graph = graph;
        }
        self.prune(now, settle, limit);

        // Changes are flooded at once, so that a reconnected node need not wait, but at most once
        // per tick: in a large cluster every heartbeat changes something.
        if self.is_dirty && now.since(self.flooded_at) >= tick {
            self.is_dirty = false;
            self.flooded_at = now;
            out.heartbeat_now(cx, is_leader);
        }
        if self.is_pruned(local) && !was_pruned {
            self.log_pruned(cx, out);
        }
    }

    fn current_graph(&self, cx: &Context, own: OwnStatus) -> ConnectivityGraph {
        // Expire by age only: a node that has lost its store sends heartbeats, but nothing that
        // replaces its old link state.
        let current = self
            .states
            .values()
            .filter(|(state, created_at)| cx.now() < *created_at + self.timeout_of(cx, state.node));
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
    fn log_pruned(&self, cx: &Context, out: &mut Outbox) {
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
        let mut notice = if self.view.members.contains(local) && cx.is_member() {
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

        let is_lost = |id: NodeId| {
            if self.is_pruned(local) || is_stopping {
                self.suspected.contains(id)
            } else {
                self.is_pruned(id) || self.node_deadline(cx, peers, id) <= cx.now()
            }
        };
        let members =
            state.nodes.values().filter(|node| node.id != local && node.state == NodeState::Up);
        let lost: NodeSet = members.map(|node| node.id).filter(|id| is_lost(*id)).collect();

        for node in (lost - self.logged_down).iter() {
            let mut notice = cx.event_notice::<EVENT_NODE_DOWN>(&[&cx.state().node_name(node)]);
            notice.reasons = vec![cx.state().removal_reason(node, self.is_pruned(node))];
            out.notice(notice);
        }
        self.logged_down = self.logged_down | lost;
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
        || silence >= cx.state().config.heartbeats().node_timeout()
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn self_fence_report_expires_once_the_node_may_have_rejoined() {
        let (node, none) = (NodeId(2), NodeSet::EMPTY);
        let (version, age) = ((7, Time(1)), Millis(0));
        let state = LinkState {
            node,
            version,
            age,
            lost: none,
            suspected: none,
            lacks_witness: false,
            is_prevented: false,
            self_fenced_at: Some(40),
        };
        let mut connectivity = Connectivity::default();
        connectivity.states.insert(node, (state, Time(1)));
        connectivity.request_applied(node, 40);
        connectivity.request_applied(NodeId(3), 41);
        assert!(connectivity.has_self_fenced(node, 7));
        assert!(!connectivity.has_self_fenced(node, 8), "another incarnation");
        assert!(
            !Connectivity { snapshot_index: 41, ..connectivity.clone() }.has_self_fenced(node, 7),
            "a snapshot may hide a request"
        );
        connectivity.request_applied(node, 42);
        assert!(!connectivity.has_self_fenced(node, 7), "it has rejoined");
    }
}
