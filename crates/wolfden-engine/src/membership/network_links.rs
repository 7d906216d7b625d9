//! Links to other nodes in a cluster with several networks: which one a message takes, and which
//! are lost.
//!
//! 1. Heartbeats and replica control traffic, including short log entries, use every network the
//!    nodes use. So neither a lease nor a leader is lost while one network works.
//! 2. Everything else uses the first working link. A link works while both ends receive on it the
//!    heartbeats they receive on others; each node's heartbeats list the peers missing on each
//!    network.
//! 3. A link is lost if it is silent for the detection time while the node is reachable elsewhere.
//!    The leader learns of all such losses and records them in the state
//!    (`state::nodes::network_health`).
//! 4. A node whose state may be out of date also uses the network on which it has just heard the
//!    peer: that network may have been enabled while the node was out of contact.
//! 5. A node sees at once that one of its own cables is disconnected. It avoids that network, and
//!    reports it.
//!
//! A link follows a [`Route`], which may cross subnets. A message names the receiver's end of it,
//! so each node knows its links by its own networks.
//!
//! A node without any cable can serve no client, so it leaves the witness to the others and asks
//! for no grace. If its own vote is enough for quorum, its addresses fail. This is all that applies
//! with a single network.

use clusreg::{VecMap, VecSet};
use serde::{Deserialize, Serialize};
use wolfden_api::codes::events::{
    SERVICE_NETWORK_CONNECTIVITY_LOST, TM_EVENT_CLUSTER_NETINTERFACE_FAILED,
};
use wolfden_api::{Guid, Level, Millis, NodeId, Time};

use crate::Component;
use crate::consensus::proposals::PendingRequests;
use crate::context::Context;
use crate::event::{Effect, PeerBody, PeerMessage};
use crate::membership::Heartbeat;
use crate::membership::local_node::LocalMembership;
use crate::outbox::Outbox;
use crate::state::{Command, LostLink, Network, NodeCommand, NodeState, Route};

/// A network is avoided once heartbeats have arrived on others, but not on it, for this many
/// replica ticks.
const LINK_TIMEOUT_TICKS: u64 = 4;

/// Every node reports its silent links within this many heartbeats.
const REPORT_HEARTBEATS: u64 = 2;

/// A node that is heard on other networks but has been silent on `network` for `span`. `network` is
/// the reporting node's end of the link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SilentLink {
    pub node: NodeId,
    pub network: Guid,
    pub span: Millis,
}

/// The state of the links to other nodes.
#[derive(Clone, Debug, Default)]
pub(super) struct Links {
    peers: VecMap<NodeId, PeerLinks>,
    /// The silent links that each peer last reported.
    reported_silent: VecMap<NodeId, Vec<SilentLink>>,
    /// Lost links that the leader has detected but not yet recorded in the state, and since when
    /// that set is unchanged. It outlives a leadership.
    candidate_lost: Option<(VecSet<LostLink>, Time)>,
    /// This incarnation has reported its addresses.
    has_reported_interfaces: bool,
    /// The networks on which this node's cable is disconnected.
    disconnected: VecSet<Guid>,
    /// The last request that reported disconnected cables: its sequence number, and the networks
    /// that it listed.
    media_report: Option<(u64, VecSet<Guid>)>,
}

/// What has arrived from one peer, per network.
#[derive(Clone, Debug, Default)]
struct PeerLinks {
    /// Its last heartbeat on any network, and when the first copy arrived.
    last_heartbeat: Option<(Heartbeat, Time)>,
    /// For each silent network, when the first heartbeat arrived elsewhere but not there.
    silent_since: VecMap<Guid, Time>,
    /// When a message last came on each network.
    arrived: VecMap<Guid, Time>,
}

impl Links {
    /// Records the network of a message, even of one that is dropped because its sender is pruned.
    pub(super) fn record_arrival(&mut self, from: NodeId, network: Guid, now: Time) {
        self.peers.entry(from).or_default().arrived.insert(network, now);
    }

    /// The routes to `to` that the nodes use, best first; none if the cluster has only one network.
    fn routes<'a>(
        &'a self,
        cx: &'a Context,
        membership: &LocalMembership,
        to: NodeId,
    ) -> impl Iterator<Item = Route<'a>> + use<'a> {
        let local = cx.node();
        let networks = &cx.state().config.networks;
        let may_be_stale = !membership.may_run();
        let is_used_by_peer = move |network: &Network| {
            let arrived = self.peers.get(&to).and_then(|peer| peer.arrived.get(&network.id));
            arrived.is_some_and(|at| cx.now().since(*at) < cx.detection_time())
        };
        let is_used = move |route: &Route<'_>| {
            route.local.is_internal() || (may_be_stale && is_used_by_peer(route.local))
        };
        cx.state()
            .routes(local, to)
            .filter(move |_| networks.len() > 1 && to != local)
            .filter(is_used)
    }

    /// The receiver's network that a message goes to; `None`: it goes to the address by which the
    /// node is known.
    pub(super) fn select_network(
        &self,
        cx: &Context,
        membership: &LocalMembership,
        to: NodeId,
    ) -> Option<Guid> {
        if cx.state().config.networks.len() < 2 {
            return None;
        }

        let is_silent = |route: &Route<'_>| {
            let reported = self.reported_silent.get(&to).into_iter().flatten();
            let mut reported = reported.filter(|missed| missed.node == cx.node());
            self.disconnected.contains(&route.local.id)
                || cx.state().disconnected.contains(&(to, route.remote.id))
                || self.silence(to, route.local.id) >= link_timeout(cx)
                || reported.any(|missed| missed.network == route.remote.id)
        };

        let working = self.routes(cx, membership, to).find(|route| !is_silent(route));
        working.or_else(|| self.routes(cx, membership, to).next()).map(|route| route.remote.id)
    }

    /// How long a node's heartbeats have arrived on other networks but not on this one.
    fn silence(&self, node: NodeId, network: Guid) -> Millis {
        let silence = |peer: &PeerLinks| {
            let (_, last_arrival) = peer.last_heartbeat.as_ref()?;
            Some(last_arrival.since(*peer.silent_since.get(&network)?))
        };
        self.peers.get(&node).and_then(silence).unwrap_or_default()
    }

    /// The links on which this node has stopped receiving heartbeats.
    pub(super) fn silent_links(
        &self,
        cx: &Context,
        membership: &LocalMembership,
    ) -> Vec<SilentLink> {
        let links_to = |node: &NodeId| {
            let node = *node;
            self.routes(cx, membership, node).map(move |route| SilentLink {
                node,
                network: route.local.id,
                span: self.silence(node, route.local.id),
            })
        };
        self.peers
            .keys()
            .flat_map(links_to)
            .filter(|missed| missed.span >= link_timeout(cx))
            .collect()
    }

    /// Records the network on which a message's heartbeat arrived. Returns true if the same
    /// heartbeat has already arrived on another network.
    pub(super) fn track_heartbeat_network(
        &mut self,
        cx: &Context,
        membership: &LocalMembership,
        from: NodeId,
        message: &PeerMessage,
    ) -> bool {
        let heartbeat = message.bodies.iter().find_map(|body| {
            if let PeerBody::Heartbeat(heartbeat) = body { Some(heartbeat) } else { None }
        });
        let Some(heartbeat) = heartbeat else { return false };
        let Some(network) = message.network else { return false };
        if from == cx.node() {
            return false;
        }

        let missed = message
            .bodies
            .iter()
            .find_map(|body| if let PeerBody::Missed(links) = body { Some(links) } else { None });
        self.reported_silent.insert(from, missed.cloned().unwrap_or_default());

        let networks: Vec<Guid> =
            self.routes(cx, membership, from).map(|route| route.local.id).collect();
        let now = cx.now();
        let detection = cx.detection_time();
        let peer = self.peers.entry(from).or_default();
        let is_duplicate = peer.last_heartbeat.as_ref().is_some_and(|(last, _)| last == heartbeat);
        if !is_duplicate {
            if peer.last_heartbeat.as_ref().is_none_or(|(_, at)| now.since(*at) >= detection) {
                // The peer was unreachable on all networks, so reset all of them.
                peer.silent_since.clear();
            }
            peer.last_heartbeat = Some((heartbeat.clone(), now));
            peer.silent_since.retain(|network, _| networks.contains(network));
            for network_id in networks {
                peer.silent_since.entry(network_id).or_insert(now);
            }
        }
        peer.silent_since.remove(&network);
        is_duplicate
    }

    /// Copies this step's liveness traffic to every other route.
    pub(super) fn copy_to_all_networks(
        &self,
        cx: &Context,
        membership: &LocalMembership,
        out: &mut Outbox,
    ) {
        if cx.state().config.networks.len() < 2 {
            return;
        }

        let mut copies = Vec::new();
        for effect in out.effects() {
            let Effect::Send { to, message } = effect else { continue };
            if !message.bodies.iter().any(PeerBody::is_liveness_traffic) {
                continue;
            }

            let networks = self.routes(cx, membership, *to).map(|route| route.remote);
            for network in networks.filter(|network| message.network != Some(network.id)) {
                let bodies = message
                    .bodies
                    .iter()
                    .filter(|body| body.is_liveness_traffic())
                    .cloned()
                    .collect();
                copies.push(Effect::Send {
                    to: *to,
                    message: PeerMessage { network: Some(network.id), bodies, ..*message },
                });
            }
        }
        out.extend(copies);
    }

    /// Proposes this node's interface addresses, once per incarnation.
    pub(super) fn report_interfaces(
        &mut self,
        cx: &Context,
        membership: &LocalMembership,
        requests: &mut PendingRequests,
    ) {
        let node = cx.node();
        let addresses = &cx.config().interfaces;
        if self.has_reported_interfaces || addresses.is_empty() || !membership.may_run() {
            return;
        }
        self.has_reported_interfaces = true;
        if !cx.state().has_interfaces(node, addresses) {
            let addresses = addresses.clone();
            requests.add(Command::Node(NodeCommand::SetInterfaces { node, addresses }));
        }
    }

    pub(super) fn disconnected(&self) -> &VecSet<Guid> {
        &self.disconnected
    }

    /// Whether all cables of this node are disconnected.
    pub(super) fn is_unplugged(&self, cx: &Context) -> bool {
        let mut networks =
            cx.state().config.networks.iter().filter(|network| network.has_node(cx.node()));
        !self.disconnected.is_empty()
            && networks.all(|network| self.disconnected.contains(&network.id))
    }

    /// Logs the failed interfaces and event 1554, which an unplugged node cannot report to the
    /// cluster.
    pub(super) fn log_lost_connectivity(cx: &Context, out: &mut Outbox) {
        let node = cx.state().node_name(cx.node());
        for network in &cx.state().config.networks {
            let is_reported = cx.state().disconnected.contains(&(cx.node(), network.id));
            if let Some(interface) = network.interfaces.get(&cx.node())
                && !is_reported
            {
                out.notice(cx.event_notice::<TM_EVENT_CLUSTER_NETINTERFACE_FAILED>(&[
                    &interface.name,
                    &node,
                    &network.name,
                ]));
            }
        }
        out.notice(cx.event_notice::<SERVICE_NETWORK_CONNECTIVITY_LOST>(&[]));
    }

    /// Takes the networks on which this node's cable is disconnected now, and logs each change.
    pub(super) fn on_media_sense(
        &mut self,
        cx: &Context,
        disconnected: VecSet<Guid>,
        out: &mut Outbox,
    ) {
        for network in &cx.state().config.networks {
            let (level, status) =
                match (self.disconnected.contains(&network.id), disconnected.contains(&network.id))
                {
                    (false, true) => (Level::Warning, "disconnected"),
                    (true, false) => (Level::Information, "connected again"),
                    (false, false) | (true, true) => continue,
                };
            out.log(
                cx,
                level,
                Component::Node,
                format!("The cable to network '{}' is {status}.", network.name),
            );
        }
        self.disconnected = disconnected;
    }

    /// Proposes this node's disconnected cables while they differ from the state. A report that has
    /// become wrong before it was applied is withdrawn.
    pub(super) fn report_media(
        &mut self,
        cx: &Context,
        membership: &LocalMembership,
        requests: &mut PendingRequests,
    ) {
        if let Some((sequence, reported)) = &self.media_report {
            if requests.is_pending(*sequence) && *reported == self.disconnected {
                return;
            }
            requests.withdraw(*sequence);
            self.media_report = None;
        }

        let node = cx.node();
        let state = cx.state();
        let recorded = state
            .disconnected
            .iter()
            .filter(|(other, _)| *other == node)
            .map(|(_, network)| network);

        // With no network left, only a leader's report could be applied later, and nothing may
        // depend on who leads.
        let is_usable = |network: &Network| {
            network.is_internal()
                && network.has_node(node)
                && !self.disconnected.contains(&network.id)
        };
        let is_alone =
            || state.nodes.values().all(|other| other.id == node || other.state != NodeState::Up);
        let can_report =
            || membership.may_run() && (state.config.networks.iter().any(is_usable) || is_alone());

        if !recorded.eq(self.disconnected.iter()) && can_report() {
            let command =
                NodeCommand::MediaChanged { node, disconnected: self.disconnected.clone() };
            self.media_report = Some((requests.add(command.into()), self.disconnected.clone()));
        }
    }

    /// The lost links, if they differ from the state. Waits until every node has had time to
    /// report, because only all reports together show whose interface has failed.
    pub(super) fn changed_lost_links(
        &mut self,
        cx: &Context,
        membership: &LocalMembership,
    ) -> Option<VecSet<LostLink>> {
        let lost = self.links_silent_for(cx, membership, cx.detection_time());
        if lost == cx.state().lost_links {
            self.candidate_lost = None;
            return None;
        }

        // Links that fail together can reach the detection time several heartbeats apart, so a
        // link that is already silent gets the time to be lost as well.
        let is_complete = self.links_silent_for(cx, membership, link_timeout(cx)) == lost;
        let extra = if is_complete { 0 } else { cx.detection_time().0 };
        let wait = Millis(cx.state().heartbeat_delay().0 * REPORT_HEARTBEATS + extra);
        let since = self
            .candidate_lost
            .take()
            .filter(|(candidate, _)| *candidate == lost)
            .map_or(cx.now(), |(_, since)| since);
        self.candidate_lost = Some((lost.clone(), since));
        (cx.now().since(since) >= wait).then_some(lost)
    }

    /// The links that have been silent for at least `span`, according to all nodes' reports. Links
    /// of nodes that have not reported yet keep their recorded state.
    fn links_silent_for(
        &self,
        cx: &Context,
        membership: &LocalMembership,
        span: Millis,
    ) -> VecSet<LostLink> {
        let state = cx.state();
        let local = cx.node();
        if state.config.networks.len() < 2 {
            return VecSet::new();
        }

        let is_up =
            |id: NodeId| state.nodes.get(&id).is_some_and(|node| node.state == NodeState::Up);
        let has_reported = |id: NodeId| id == local || self.reported_silent.contains_key(&id);
        let own_links = self.silent_links(cx, membership);
        let reported = self
            .reported_silent
            .iter()
            .flat_map(|(node, missed)| missed.iter().map(|missed| (*node, missed)));
        let reports = reported.chain(own_links.iter().map(|missed| (local, missed)));
        let silent = reports
            .filter(|(_, missed)| missed.span >= span)
            .map(|(node, missed)| (node.min(missed.node), node.max(missed.node), missed.network));

        let previous = state
            .lost_links
            .iter()
            .copied()
            .filter(|(a, b, _)| !has_reported(*a) || !has_reported(*b));
        silent.chain(previous).filter(|(a, b, _)| is_up(*a) && is_up(*b)).collect()
    }
}

fn link_timeout(cx: &Context) -> Millis {
    Millis(cx.tick_length().0 * LINK_TIMEOUT_TICKS)
}
