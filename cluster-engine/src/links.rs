//! Links to other nodes in a cluster with several networks: which one a message takes, and which are lost.
//!
//! 1. Heartbeats and replica control traffic, including short log entries, use every network the nodes use. So neither
//!    a lease nor a leader is lost while one network works.
//! 2. Everything else uses the first working link. A link works while both ends receive on it the heartbeats they
//!    receive on others; each node's heartbeats list the peers missing on each network.
//! 3. A link is lost if it is silent for the detection time while the node is reachable elsewhere. The leader learns of
//!    all such losses and records them in the state (`state/links`).
//! 4. A node whose state may be out of date also uses the network on which it has just heard the other one: that may have been
//!    enabled while it was away.
//!
//! None of this applies with a single network.

use clusreg::{VecMap, VecSet};
use serde::{Deserialize, Serialize};

use crate::engine::Engine;
use crate::event::{Effect, PeerBody, PeerMessage};
use crate::membership::Heartbeat;
use crate::state::{Command, LostLink, Network, NodeState};
use crate::{Guid, Millis, NodeId, Time};

/// A way is avoided when heartbeats have come elsewhere, and not there, for so many ticks of the replica.
const PATIENCE_TICKS: u64 = 4;

/// Within so many heartbeats everybody has said whom he misses.
const BEATS_TO_SAY: u64 = 2;

/// A node that is heard on other networks but has gone silent on this one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Missed {
    pub node: NodeId,
    pub network: Guid,
    pub span: Millis,
}

/// What is known of the ways to others.
#[derive(Clone, Debug, Default)]
pub(crate) struct Links {
    heard: VecMap<NodeId, Heard>,
    /// Whom the others miss, as they said last.
    missed: VecMap<NodeId, Vec<Missed>>,
    /// What the leader has found to be lost that is not part of the state, and since when it was just that.
    found: Option<(VecSet<LostLink>, Time)>,
    /// This life has said which addresses it has.
    has_told: bool,
}

/// How a node was heard.
#[derive(Clone, Debug, Default)]
struct Heard {
    /// Its last heartbeat, whatever way it took, and when that came first.
    last: Option<(Heartbeat, Time)>,
    /// The networks on which it is missed: when the first heartbeat came elsewhere that did not come there.
    missing: VecMap<Guid, Time>,
    /// When a message last came on each network.
    arrived: VecMap<Guid, Time>,
}

impl Links {
    /// Records the network of a message, even of one that is dropped because its sender is pruned.
    pub(crate) fn record_arrival(&mut self, from: NodeId, network: Guid, now: Time) {
        self.heard.entry(from).or_default().arrived.insert(network, now);
    }
}

impl Engine {
    /// The networks over which this node and that one talk, the best first; none when there is nothing to choose.
    fn ways(&self, to: NodeId) -> impl Iterator<Item = &Network> {
        let (me, networks) = (self.config.node, &self.state().config.networks);
        let is_used_by_peer = move |network: &Network| {
            let arrived = self.links.heard.get(&to).and_then(|heard| heard.arrived.get(&network.id));
            arrived.is_some_and(|at| self.now.since(*at) < self.detection())
        };
        let is_common = move |network: &&Network| {
            (network.is_internal() || !self.participation.may_run() && is_used_by_peer(network))
                && network.interfaces.contains_key(&me)
                && network.interfaces.contains_key(&to)
        };
        networks.iter().filter(move |_| networks.len() > 1 && to != me).filter(is_common)
    }

    /// The network that a message takes; `None`: it goes to the address by which the node is known.
    pub(crate) fn way(&self, to: NodeId) -> Option<Guid> {
        if self.state().config.networks.len() < 2 {
            return None;
        }
        let is_missed = |network: &&Network| {
            let said = self.links.missed.get(&to).into_iter().flatten();
            let mut said = said.filter(|missed| missed.node == self.config.node);
            self.silence(to, network.id) >= self.patience() || said.any(|missed| missed.network == network.id)
        };
        let works = self.ways(to).find(|network| !is_missed(network));
        works.or_else(|| self.ways(to).next()).map(|network| network.id)
    }

    fn patience(&self) -> Millis {
        Millis(self.tick_length().0 * PATIENCE_TICKS)
    }

    /// For how long heartbeats of a node have come elsewhere and not on this network.
    fn silence(&self, node: NodeId, network: Guid) -> Millis {
        let silence = |heard: &Heard| Some(heard.last.as_ref()?.1.since(*heard.missing.get(&network)?));
        self.links.heard.get(&node).and_then(silence).unwrap_or_default()
    }

    /// Whom this node misses on some network.
    pub(crate) fn missed(&self) -> Vec<Missed> {
        let of = |node: &NodeId| {
            let node = *node;
            self.ways(node).map(move |network| Missed {
                node,
                network: network.id,
                span: self.silence(node, network.id),
            })
        };
        self.links.heard.keys().flat_map(of).filter(|missed| missed.span >= self.patience()).collect()
    }

    /// A message came. With a heartbeat in it, it says something of the way that it took. True when the same heartbeat has come
    /// another way before.
    pub(crate) fn hear_way(&mut self, from: NodeId, message: &PeerMessage) -> bool {
        let beat =
            message.said.iter().find_map(|body| if let PeerBody::Heartbeat(beat) = body { Some(beat) } else { None });
        let Some((network, beat)) = message.way.zip(beat).filter(|_| from != self.config.node) else { return false };
        let missed =
            message.said.iter().find_map(|body| if let PeerBody::Missed(all) = body { Some(all) } else { None });
        self.links.missed.insert(from, missed.cloned().unwrap_or_default());
        let ways: Vec<Guid> = self.ways(from).map(|network| network.id).collect();
        let (now, detection) = (self.now, self.detection());
        let heard = self.links.heard.entry(from).or_default();
        let has_heard = heard.last.as_ref().is_some_and(|(last, _)| last == beat);
        if !has_heard {
            if heard.last.as_ref().is_none_or(|(_, at)| now.since(*at) >= detection) {
                // It was away: every way gets the same chance.
                heard.missing.clear();
            }
            heard.last = Some((beat.clone(), now));
            heard.missing.retain(|network, _| ways.contains(network));
            for way in ways {
                heard.missing.entry(way).or_insert(now);
            }
        }
        heard.missing.remove(&network);
        has_heard
    }

    /// What keeps the cluster together goes over every network, not over the best one alone.
    pub(crate) fn send_everywhere(&mut self) {
        if self.state().config.networks.len() < 2 {
            return;
        }
        let mut copies = Vec::new();
        for effect in &self.out {
            let Effect::Send { to, message } = effect else { continue };
            if !message.said.iter().any(PeerBody::holds_together) {
                continue;
            }
            for network in self.ways(*to).filter(|network| message.way != Some(network.id)) {
                let said = message.said.iter().filter(|body| body.holds_together()).cloned().collect();
                copies.push(Effect::Send { to: *to, message: PeerMessage { way: Some(network.id), said, ..*message } });
            }
        }
        self.out.extend(copies);
    }

    /// A node with several addresses says once which they are.
    pub(crate) fn tell_interfaces(&mut self) {
        let (node, addresses) = (self.config.node, &self.config.interfaces);
        if self.links.has_told || addresses.is_empty() || !self.participation.may_run() {
            return;
        }
        self.links.has_told = true;
        if !self.state().has_interfaces(node, addresses) {
            let addresses = addresses.clone();
            self.requests.add(Command::SetInterfaces { node, addresses }, None, None);
        }
    }

    /// The links that are lost, for the leader, when that is news. It waits until everybody has had the time to say whom he
    /// misses: whose interface has failed follows from all of them together.
    pub(crate) fn news_of_links(&mut self) -> Option<VecSet<LostLink>> {
        let lost = self.lost_links();
        if lost == self.state().later.lost_links {
            self.links.found = None;
            return None;
        }
        let wait = Millis(self.state().heartbeat_delay().0 * BEATS_TO_SAY);
        let since = self.links.found.take().filter(|(found, _)| *found == lost).map_or(self.now, |(_, since)| since);
        self.links.found = Some((lost.clone(), since));
        (self.now.since(since) >= wait).then_some(lost)
    }

    /// What a node has not said yet is as it was.
    fn lost_links(&self) -> VecSet<LostLink> {
        let state = self.state();
        let (me, detection) = (self.config.node, self.detection());
        if state.config.networks.len() < 2 {
            return VecSet::new();
        }
        let is_up = |id: NodeId| state.nodes.get(&id).is_some_and(|node| node.state == NodeState::Up);
        let has_said = |id: NodeId| id == me || self.links.missed.contains_key(&id);
        let own = self.missed();
        let said = self.links.missed.iter().flat_map(|(node, missed)| missed.iter().map(|missed| (*node, missed)));
        let all = said.chain(own.iter().map(|missed| (me, missed)));
        let lost = all.filter(|(_, missed)| missed.span >= detection);
        let lost = lost.map(|(node, missed)| (node.min(missed.node), node.max(missed.node), missed.network));
        let former = state.later.lost_links.iter().copied().filter(|(a, b, _)| !has_said(*a) || !has_said(*b));
        lost.chain(former).filter(|(a, b, _)| is_up(*a) && is_up(*b)).collect()
    }
}
