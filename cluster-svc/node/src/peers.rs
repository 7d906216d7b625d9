//! Outgoing connections to the other nodes, and what is known about their services. Incoming ones are in `listener`.
//!
//! The node's task hands a frame to [`Peers::send`] and goes on; a frame that cannot be sent now is dropped, because
//! the engines are designed for lost messages, not late ones. Each connection has a task and a bounded queue, and
//! reconnects with backoff.

use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use clusreg::VecMap;
use cluster_engine::state::ClusterState;
use cluster_engine::{Guid, NodeId, PeerMessage};
use tokio::sync::{mpsc, watch};

use super::addresses::Addresses;
use super::caller::Caller;
use super::handle::{Link, PeerFacts};
use super::identity::Identity;
use super::log::LogWriter;
use super::secrets::Secrets;
use super::tls::Tls;
use super::wire::{self, Frame, Gossip};

/// How many frames wait for one peer before new ones are dropped.
const QUEUE_FRAMES: usize = 1024;
/// How many bytes wait for one peer before new frames are dropped. One frame may always wait.
pub(super) const QUEUE_BYTES: usize = 16 << 20;

/// What is known of the other nodes' services, shared with clients. No lock is held across a wait.
#[derive(Default)]
pub struct PeerTable {
    entries: Mutex<VecMap<NodeId, Entry>>,
    /// What a member said to this node, which is a member no more.
    expelled: Mutex<Option<String>>,
}

#[derive(Clone, Default)]
struct Entry {
    facts: PeerFacts,
    link: Link,
    /// What is cut at single addresses of this node.
    links: VecMap<IpAddr, Link>,
    /// The life that said hello last.
    incarnation: u64,
    /// So many connections of that life are open.
    calls: u32,
    /// It is a node of the cluster, or this node itself: only these are shown.
    is_known: bool,
    /// Where it answers now.
    reached: Option<String>,
}

impl PeerTable {
    fn with<R>(&self, node: NodeId, change: impl FnOnce(&mut Entry) -> R) -> R {
        let mut entries = self.entries.lock().unwrap_or_else(PoisonError::into_inner);
        change(entries.entry(node).or_default())
    }

    /// What clients may see.
    pub(super) fn facts(&self) -> VecMap<NodeId, PeerFacts> {
        let entries = self.entries.lock().unwrap_or_else(PoisonError::into_inner);
        entries.iter().filter(|(_, entry)| entry.is_known).map(|(node, entry)| (*node, entry.facts.clone())).collect()
    }

    /// Cuts or heals a way, or what of it passes an address of this node.
    pub(super) fn set_link(&self, node: NodeId, at: Option<IpAddr>, link: Link) {
        self.with(node, |entry| match at {
            None => entry.link = link,
            Some(at) => drop(entry.links.insert(at, link)),
        });
    }

    /// Takes over what a node told. True when it is news.
    pub(super) fn heard(&self, node: NodeId, gossip: Gossip) -> bool {
        self.with(node, |entry| {
            let connected = entry.facts.connected;
            let Gossip { process_id, api_address, monitors, reached: _ } = gossip;
            let monitors = Arc::new(monitors.into_iter().collect());
            let facts = PeerFacts { process_id, api_address, monitors, connected };
            let is_news = entry.facts != facts || !entry.is_known;
            entry.facts = facts;
            entry.is_known = true;
            is_news
        })
    }

    /// What this node says of itself.
    pub(super) fn own(&self, node: NodeId, gossip: Gossip) -> bool {
        self.with(node, |entry| entry.facts.connected = true);
        self.heard(node, gossip)
    }

    /// Why this node is no member any more, when a member has said so.
    pub(super) fn expelled(&self) -> Option<String> {
        self.expelled.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The links that are cut.
    pub(super) fn cuts(&self) -> Vec<(NodeId, Link)> {
        let entries = self.entries.lock().unwrap_or_else(PoisonError::into_inner);
        let cut = entries.iter().filter(|(_, entry)| entry.link != Link::default());
        cut.map(|(node, entry)| (*node, entry.link)).collect()
    }

    pub(super) fn set_expelled(&self, reason: String) {
        self.expelled.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(reason);
    }

    /// What is cut of what passes an address of this node.
    pub(super) fn link(&self, node: NodeId, at: IpAddr) -> Link {
        self.with(node, |entry| {
            let there = entry.links.get(&at).copied().unwrap_or_default();
            Link {
                incoming_cut: entry.link.incoming_cut || there.incoming_cut,
                outgoing_cut: entry.link.outgoing_cut || there.outgoing_cut,
            }
        })
    }

    /// A life of a node said hello. `None` while another life of that node is connected: a service whose process has ended
    /// is not, so there are two, and the one that was there first stays.
    pub(super) fn greeted(self: &Arc<Self>, node: NodeId, incarnation: u64) -> Option<Call> {
        self.with(node, |entry| {
            if entry.incarnation != incarnation {
                if entry.calls > 0 {
                    return None;
                }
                entry.incarnation = incarnation;
            }
            entry.calls += 1;
            Some(Call { table: Arc::clone(self), node })
        })
    }

    /// A life of a node answers where this node called. False while another one is connected.
    pub(super) fn is_the_one(&self, node: NodeId, incarnation: u64) -> bool {
        self.with(node, |entry| entry.calls == 0 || entry.incarnation == incarnation)
    }

    pub(super) fn set_reached(&self, node: NodeId, address: Option<&str>) {
        self.with(node, |entry| {
            entry.facts.connected = address.is_some();
            entry.reached = address.map(str::to_owned);
        });
    }

    /// Where the other nodes answer, to be told to third ones.
    pub(super) fn reached(&self) -> VecMap<NodeId, String> {
        let entries = self.entries.lock().unwrap_or_else(PoisonError::into_inner);
        entries.iter().filter_map(|(node, entry)| Some((*node, entry.reached.clone()?))).collect()
    }
}

/// An open connection of a node's present life; dropped when it ends.
pub(super) struct Call {
    table: Arc<PeerTable>,
    node: NodeId,
}

impl Drop for Call {
    fn drop(&mut self) {
        // An evicted node is forgotten with its connections.
        self.table.with(self.node, |entry| entry.calls = entry.calls.saturating_sub(1));
    }
}

/// What every connection has to know.
#[derive(Clone)]
pub struct PeerSetting {
    /// This node's identity, with its present address and incarnation.
    pub identity: Arc<Identity>,
    /// Where the others' facts are kept.
    pub table: Arc<PeerTable>,
    /// The cluster log.
    pub log: LogWriter,
    /// Authenticates members.
    pub secrets: watch::Receiver<Secrets>,
    /// The certificates of a node on a network.
    pub tls: Option<Tls>,
}

/// The outgoing connections, owned by the node's task.
pub struct Peers {
    setting: PeerSetting,
    links: VecMap<NodeId, Outgoing>,
    /// Those to the addresses that nodes have on other networks than that of the one by which they are known.
    ways: VecMap<(NodeId, Guid), Outgoing>,
    /// This node's own addresses there.
    own: VecMap<Guid, IpAddr>,
    /// What this node told of itself last.
    told: Gossip,
    /// Whose turn it is to hear it again.
    turn: usize,
}

/// One outgoing connection.
struct Outgoing {
    queue: mpsc::Sender<Vec<u8>>,
    queued_bytes: Arc<AtomicUsize>,
    is_open: Arc<AtomicBool>,
    /// Since it was opened, it has carried what this node tells of itself.
    has_told: Arc<AtomicBool>,
    addresses: watch::Sender<Addresses>,
}

impl Peers {
    /// No connection yet; [`Peers::hear_address`] opens them.
    #[must_use]
    pub fn new(setting: PeerSetting) -> Peers {
        let (links, ways, own) = (VecMap::new(), VecMap::new(), VecMap::new());
        Peers { setting, links, ways, own, told: Gossip::default(), turn: 0 }
    }

    /// Adds a reported address for a node. The first starts its connection; later ones are alternatives to try.
    pub fn hear_address(&mut self, node: NodeId, address: &str) {
        self.learn(node, |addresses| addresses.hear(address));
    }

    /// Records a node's self-reported address, which is used from now on.
    pub fn greeted(&mut self, node: NodeId, address: &str) {
        self.learn(node, |addresses| addresses.say(address));
    }

    fn learn(&mut self, node: NodeId, learn: impl FnOnce(&mut Addresses) -> bool) {
        if node == self.setting.identity.node {
            return;
        }
        if let Some(outgoing) = self.links.get(&node) {
            outgoing.addresses.send_if_modified(learn);
            return;
        }
        let mut first = Addresses::default();
        if learn(&mut first) {
            let outgoing = self.open(node, first, true);
            self.links.insert(node, outgoing);
        }
    }

    /// Tracks each node's addresses across multiple networks. All of a node's addresses use the same port.
    pub fn follow_networks(&mut self, state: &ClusterState) {
        let networks = &state.config.networks;
        if networks.len() < 2 {
            return;
        }
        let me = self.setting.identity.node;
        for network in networks {
            let Some(own) = network.interfaces.get(&me).and_then(|own| own.address.parse().ok()) else { continue };
            self.own.insert(network.id, own);
            for (node, interface) in network.interfaces.iter().filter(|(node, _)| **node != me) {
                let known = state.nodes.get(node).and_then(|node| node.config.address.parse::<SocketAddr>().ok());
                let Some((known, host)) = known.zip(interface.address.parse::<IpAddr>().ok()) else { continue };
                if known.ip() == host {
                    continue;
                }
                let address = SocketAddr::new(host, known.port()).to_string();
                if let Some(way) = self.ways.get(&(*node, network.id)) {
                    way.addresses.send_if_modified(|addresses| addresses.hear(&address));
                } else {
                    let mut first = Addresses::default();
                    first.hear(&address);
                    let way = self.open(*node, first, false);
                    self.ways.insert((*node, network.id), way);
                }
            }
        }
    }

    fn open(&self, node: NodeId, first: Addresses, is_main: bool) -> Outgoing {
        let (queue, frames) = mpsc::channel(QUEUE_FRAMES);
        let (known, addresses) = watch::channel(first);
        let outgoing = Outgoing {
            queue,
            queued_bytes: Arc::default(),
            is_open: Arc::default(),
            has_told: Arc::default(),
            addresses: known,
        };
        let caller = Caller {
            to: node,
            is_main,
            setting: self.setting.clone(),
            frames,
            queued_bytes: Arc::clone(&outgoing.queued_bytes),
            is_open: Arc::clone(&outgoing.is_open),
            has_told: Arc::clone(&outgoing.has_told),
            addresses,
        };
        tokio::spawn(caller.run());
        outgoing
    }

    /// Is this node a known peer?
    #[must_use]
    pub fn knows(&self, node: NodeId) -> bool {
        self.links.contains_key(&node)
    }

    /// The first address to try.
    #[must_use]
    pub fn address(&self, node: NodeId) -> Option<String> {
        self.links.get(&node).map(|outgoing| outgoing.addresses.borrow().of_attempt(0).0.to_owned())
    }

    /// Forgets a former member.
    pub fn forget(&mut self, gone: impl Fn(NodeId) -> bool) {
        self.links.retain(|node, _| !gone(*node));
        self.ways.retain(|(node, _), _| !gone(*node));
        let mut entries = self.setting.table.entries.lock().unwrap_or_else(PoisonError::into_inner);
        entries.retain(|node, _| *node == self.setting.identity.node || !gone(*node));
    }

    /// Sends a message of the engine by the network that it names.
    pub fn send_message(&self, to: NodeId, message: PeerMessage) {
        let way = message.way;
        let at = way.and_then(|way| self.own.get(&way)).copied();
        let way = way.and_then(|way| self.ways.get(&(to, way))).or_else(|| self.links.get(&to));
        self.send_by(to, way, at, &Frame::Engine(message));
    }

    /// Sends a frame, or drops it when it cannot be sent now. Never waits.
    pub fn send(&self, to: NodeId, frame: &Frame) {
        self.send_by(to, self.links.get(&to), None, frame);
    }

    /// `at`: which address of this node it passes; without one, that by which it is known.
    fn send_by(&self, to: NodeId, way: Option<&Outgoing>, at: Option<IpAddr>, frame: &Frame) {
        let Some(outgoing) = way else { return };
        if !self.has_room(to, outgoing, at) {
            return;
        }
        match wire::encode(frame) {
            Ok(bytes) => drop(outgoing.take(bytes)),
            Err(error) => self.setting.log.warning("NODE", format!("a message to node {to} was not sent: {error}")),
        }
    }

    fn has_room(&self, to: NodeId, outgoing: &Outgoing, at: Option<IpAddr>) -> bool {
        let known =
            || self.setting.identity.address.parse::<SocketAddr>().map_or(IpAddr::from([127, 0, 0, 1]), |a| a.ip());
        outgoing.is_open.load(Ordering::Acquire)
            && !self.setting.table.link(to, at.unwrap_or_else(known)).outgoing_cut
            && outgoing.queued_bytes.load(Ordering::Acquire) < QUEUE_BYTES
    }

    /// Sends this node's gossip to every node that does not have it yet, and again to one of the others. Sending it to
    /// all each time would dominate the traffic of a large cluster.
    pub fn tell(&mut self, gossip: Gossip) {
        if self.told != gossip {
            self.links.values().for_each(|outgoing| outgoing.has_told.store(false, Ordering::Release));
            self.told = gossip.clone();
        }
        self.turn = (self.turn + 1) % self.links.len().max(1);
        let Ok(bytes) = wire::encode(&Frame::Gossip(gossip)) else { return };
        for (place, (to, outgoing)) in self.links.iter().enumerate() {
            let is_due = place == self.turn || !outgoing.has_told.load(Ordering::Acquire);
            if is_due && self.has_room(*to, outgoing, None) {
                outgoing.has_told.store(outgoing.take(bytes.clone()), Ordering::Release);
            }
        }
    }
}

impl Outgoing {
    /// Queues a frame. False when the queue is full.
    fn take(&self, bytes: Vec<u8>) -> bool {
        let length = bytes.len();
        self.queued_bytes.fetch_add(length, Ordering::AcqRel);
        let is_taken = self.queue.try_send(bytes).is_ok();
        if !is_taken {
            self.queued_bytes.fetch_sub(length, Ordering::AcqRel);
        }
        is_taken
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::secret::Secret;
    use cluster_engine::replica::VoterId;
    use cluster_engine::{Guid, Lineage};

    pub(crate) fn setting() -> PeerSetting {
        let membership = wire::Membership {
            cluster: Guid(7),
            node: NodeId(1),
            voter: VoterId(1),
            seed: 1,
            lineage: Lineage::default(),
            peers: VecMap::new(),
            former_secrets: Vec::new(),
        };
        let identity = Identity::of_member("n1".into(), "127.0.0.1:1".into(), &membership, Secret::draw());
        let (_, secrets) = watch::channel(identity.secrets());
        let (identity, table) = (Arc::new(identity), Arc::default());
        PeerSetting { identity, table, log: LogWriter::silent(), secrets, tls: None }
    }

    #[test]
    fn of_two_lives_the_one_that_is_there_stays() {
        let table: Arc<PeerTable> = Arc::default();
        let first = table.greeted(NodeId(2), 5).expect("the first");
        let again = table.greeted(NodeId(2), 5).expect("the same");
        assert!(table.greeted(NodeId(2), 9).is_none() && !table.is_the_one(NodeId(2), 9));
        drop(first);
        assert!(table.greeted(NodeId(2), 9).is_none(), "one connection is still open");
        drop(again);
        assert!(table.is_the_one(NodeId(2), 9));
        let _next = table.greeted(NodeId(2), 9).expect("the former is over");
        assert!(!table.is_the_one(NodeId(2), 5));
        assert!(table.greeted(NodeId(3), 5).is_some(), "another node");
    }

    #[test]
    fn what_a_node_tells_is_shown_once_it_is_news() {
        let table = PeerTable::default();
        let gossip = Gossip { process_id: 3, api_address: "127.0.0.1:9".into(), ..Gossip::default() };
        table.set_link(NodeId(2), None, Link { incoming_cut: true, outgoing_cut: false });
        assert_eq!(table.facts(), VecMap::new(), "a cut alone shows nothing");
        assert!(table.heard(NodeId(2), gossip.clone()));
        assert!(!table.heard(NodeId(2), gossip));
        table.set_reached(NodeId(2), Some("127.0.0.1:2"));
        let facts = table.facts();
        assert_eq!(facts[&NodeId(2)].process_id, 3);
        assert!(facts[&NodeId(2)].connected);
        let [here, there] = [[127, 1, 0, 1], [127, 2, 0, 1]].map(IpAddr::from);
        assert!(table.link(NodeId(2), here).incoming_cut);
        table.set_link(NodeId(3), Some(there), Link { incoming_cut: false, outgoing_cut: true });
        assert!(table.link(NodeId(3), there).outgoing_cut && !table.link(NodeId(3), here).outgoing_cut);
    }

    #[tokio::test]
    async fn what_a_node_tells_of_itself_goes_to_all_once_and_to_one_of_them_again() {
        let mut peers = Peers::new(setting());
        for node in 2..=5 {
            peers.hear_address(NodeId(node), "127.0.0.1:9");
        }
        let tell = |peers: &mut Peers, process_id| -> Vec<u32> {
            let waiting = |peers: &Peers| -> Vec<usize> {
                peers.links.values().map(|link| link.queued_bytes.load(Ordering::Acquire)).collect()
            };
            let before = waiting(peers);
            peers.tell(Gossip { process_id, ..Gossip::default() });
            let pairs = peers.links.keys().zip(before).zip(waiting(peers));
            pairs.filter(|((_, before), after)| before < after).map(|((node, _), _)| node.0).collect()
        };
        assert!(tell(&mut peers, 1).is_empty(), "nobody is reached");
        peers.links.values().for_each(|link| link.is_open.store(true, Ordering::Release));
        assert_eq!(tell(&mut peers, 1), [2, 3, 4, 5]);
        let again: Vec<u32> = (0..4).flat_map(|_| tell(&mut peers, 1)).collect();
        assert_eq!(again, [5, 2, 3, 4], "one after the other");
        assert_eq!(tell(&mut peers, 2), [2, 3, 4, 5], "news");
        peers.links[&NodeId(3)].has_told.store(false, Ordering::Release);
        assert_eq!(tell(&mut peers, 2), [2, 3], "its turn, and a new connection");
    }

    #[tokio::test]
    async fn a_frame_without_a_connection_is_dropped_at_once() {
        let mut peers = Peers::new(setting());
        peers.hear_address(NodeId(1), "127.0.0.1:9");
        assert!(peers.links.is_empty(), "a node does not call itself");
        peers.hear_address(NodeId(2), "127.0.0.1:9");
        let gossip = Frame::Gossip(Gossip::default());
        peers.send(NodeId(2), &gossip);
        peers.send(NodeId(3), &gossip);
        assert_eq!(peers.links[&NodeId(2)].queued_bytes.load(Ordering::Acquire), 0);
        peers.forget(|node| node == NodeId(2));
        assert!(peers.links.is_empty());
    }
}
