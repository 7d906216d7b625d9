//! Messages from other engines, and detection of rolled-back stores.
//!
//! A majority is meaningful only if stores retain their acknowledged entries and their votes. A store that was rolled
//! back, by a restore or by a disk that lost writes, could help form a majority that never saw an acknowledged entry.
//! So nodes track each other's stores:
//!
//! 1. Each message identifies the sender's incarnation and store, and gives the store's position both when the
//!    incarnation started and now. Committed, durable entries and promised terms are never lost.
//! 2. Every node persists this for every other node, piggybacked on other writes.
//! 3. An incarnation that starts behind an earlier one is not trusted: its messages are ignored and it is notified. It
//!    terminates everything and rejoins with an empty store and a new voter id.
//! 4. A leader also knows what a follower recently acknowledged. raft-rs assumes that the follower still has those
//!    entries, and would wait for it forever.
//!
//! Nodes that all start at once need not wait: an intact store is trusted from its first message.

use clusreg::VecMap;

use crate::engine::Engine;
use crate::event::{PeerBody, PeerMessage, Speaker};
use crate::replica::{Reach, Remembered, VoterId, Write};
use crate::{Component, Level};
use crate::{Millis, NodeId, Time};

/// What was heard is written down this long after the last time at the earliest. Nobody puts a store back by so little.
const WRITE_INTERVAL: Millis = Millis(1_000);

/// What is remembered of the stores of other nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Memory {
    stores: VecMap<VoterId, Remembered>,
    is_news: bool,
    written: Time,
    /// The life of which was told last that it is not believed.
    told: u64,
}

/// What becomes of somebody who speaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Belief {
    Believed,
    /// A later life of the same store has spoken already.
    Over,
    /// The store held more than this life began with.
    PutBack {
        held: Reach,
    },
}

impl Memory {
    pub(crate) fn new(stores: VecMap<VoterId, Remembered>) -> Memory {
        Memory { stores, is_news: false, written: Time(0), told: 0 }
    }

    /// How far a store is known to have applied the log.
    pub(crate) fn applied(&self, voter: VoterId) -> u64 {
        self.stores.get(&voter).map_or(0, |known| known.reach.index)
    }

    /// `acknowledged`: how far the store is known to have been, beyond what it said.
    fn judge(&mut self, speaker: Speaker, acknowledged: impl FnOnce() -> Reach) -> Belief {
        let known = self.stores.get(&speaker.voter).copied().unwrap_or_default();
        if speaker.incarnation < known.incarnation {
            return Belief::Over;
        }
        if speaker.incarnation > known.incarnation {
            let held = known.reach.and(acknowledged());
            if !speaker.began.covers(held) {
                return Belief::PutBack { held };
            }
        }
        let now = Remembered { incarnation: speaker.incarnation, reach: known.reach.and(speaker.reach) };
        if now != known {
            self.stores.insert(speaker.voter, now);
            self.is_news = true;
        }
        Belief::Believed
    }
}

impl Engine {
    /// A message of this life, under its line of descent.
    pub(crate) fn message(&self, to: NodeId, said: Vec<PeerBody>) -> PeerMessage {
        let (incarnation, voter) = (self.config.incarnation, self.config.voter);
        let speaker = Speaker { incarnation, voter, began: self.began, reach: self.replica.reach() };
        PeerMessage { lineage: self.config.lineage, speaker, way: self.way(to), said }
    }

    /// Another engine says something, or the witness that this node hosts.
    pub(crate) fn peer(&mut self, from: NodeId, message: PeerMessage) {
        if !self.is_of_this_lineage(from, &message) || !self.believes(from, &message) {
            return;
        }
        if let Some(network) = message.way {
            self.links.record_arrival(from, network, self.now);
        }
        for body in &message.said {
            if let PeerBody::LinkStates(states) = body {
                self.receive_link_states(from, states);
            }
        }
        if self.ignores(from) {
            return;
        }
        let voter = message.speaker.voter;
        let has_heard = self.hear_way(from, &message);
        let is_new = |body: &PeerBody| !has_heard || !matches!(body, PeerBody::Heartbeat(_));
        message.said.into_iter().filter(is_new).for_each(|body| self.hear(from, voter, body));
    }

    fn hear(&mut self, from: NodeId, voter: VoterId, body: PeerBody) {
        match body {
            PeerBody::Raft(message) if self.arbiter.hosted().is_some_and(|h| h.replica.id() == message.to) => {
                self.routes.insert(message.from, from);
                self.witness_hears(message);
            }
            PeerBody::Raft(message) if self.is_prevented_from(&message) => {}
            PeerBody::Raft(message) => {
                self.routes.insert(message.from, from);
                if let Err(rejected) = self.replica.receive(message) {
                    self.note(
                        Level::Debug,
                        Component::Gum,
                        format!("A message of node {from} was rejected: {rejected}"),
                    );
                }
            }
            PeerBody::Heartbeat(beat) => self.heartbeat(from, voter, &beat),
            PeerBody::Proposals(proposals) => {
                if self.is_leader() {
                    self.queue.take_in(proposals);
                }
            }
            PeerBody::ReadAsked { incarnation, number } => {
                // Unless it leads, the next leader is asked again.
                let _ = self.asked_to_read(from, incarnation, number);
            }
            PeerBody::ReadAnswered { incarnation, number, index } => self.read_answered(incarnation, number, index),
            // Handled before the others; or addressed to an earlier incarnation of this node.
            PeerBody::Missed(_) | PeerBody::LinkStates(_) | PeerBody::Forgotten { .. } => {}
        }
    }

    /// Does what this life of a node says count?
    fn believes(&mut self, from: NodeId, message: &PeerMessage) -> bool {
        if from == self.config.node {
            return true;
        }
        if message.said.contains(&PeerBody::Forgotten { incarnation: self.config.incarnation }) {
            self.has_forgotten(from);
            return false;
        }
        let speaker = message.speaker;
        let leading = self.leading().map(|leading| (leading.term(), leading.matched(speaker.voter).unwrap_or(0)));
        // What was acknowledged in a term that is over may have been replaced since.
        let acknowledged = leading.filter(|(term, matched)| *matched > 0 && speaker.began.term <= *term);
        let acknowledged = || acknowledged.map_or(Reach::default(), |(term, index)| Reach { term, index });
        let applied = self.memory.applied(speaker.voter);
        let belief = self.memory.judge(speaker, acknowledged);
        if self.memory.applied(speaker.voter) > applied {
            self.grace.node_progressed(from, self.now);
        }
        if belief == Belief::Believed || self.config.sabotage.believe_everybody {
            return true;
        }
        if let Belief::PutBack { held } = belief
            && self.memory.told != speaker.incarnation
        {
            self.memory.told = speaker.incarnation;
            let name = self.state().node_name(from);
            let text = format!(
                "The store of node '{name}' was rolled back to an earlier state: it had entry {} in term {}, and comes with \
                 entry {} in term {}. Its messages are ignored until it has joined again.",
                held.index, held.term, speaker.began.index, speaker.began.term
            );
            self.note(Level::Warning, Component::Node, text);
        }
        self.say(from, PeerBody::Forgotten { incarnation: speaker.incarnation });
        false
    }

    /// What has to be written of what was heard, if anything: it goes along with a batch that is written anyway.
    pub(crate) fn memory_to_write(&mut self) -> Option<Write> {
        if !self.memory.is_news || !self.has_state() || self.now.since(self.memory.written) < WRITE_INTERVAL {
            return None;
        }
        // A store that has no vote and belongs to nobody will not speak again.
        let mut speaking = self.replica.voters().members();
        speaking.extend(self.state().nodes.values().map(|node| node.voter));
        self.memory.stores.retain(|voter, _| speaking.contains(voter));
        self.memory.is_news = false;
        self.memory.written = self.now;
        Some(Write::Memory(self.memory.stores.clone()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reach(term: u64, index: u64) -> Reach {
        Reach { term, index }
    }

    fn speaker(incarnation: u64, began: Reach, reach: Reach) -> Speaker {
        Speaker { incarnation, voter: VoterId(2), began, reach }
    }

    #[test]
    fn a_life_that_begins_with_less_is_not_believed() {
        let mut memory = Memory::default();
        let mut check = |incarnation, began, now, acknowledged, expected| {
            let belief = memory.judge(speaker(incarnation, began, now), || acknowledged);
            assert_eq!(belief, expected, "life {incarnation} from {began:?}");
        };
        let nothing = Reach::default();
        check(5, reach(1, 10), reach(1, 10), nothing, Belief::Believed);
        check(5, reach(1, 10), reach(2, 20), nothing, Belief::Believed);
        // It was killed and started: everything that it said it had is there.
        check(6, reach(2, 20), reach(2, 20), nothing, Belief::Believed);
        check(5, reach(1, 10), reach(2, 30), nothing, Belief::Over);
        // From a backup: entries are missing, or the term in which it voted.
        check(7, reach(2, 19), reach(2, 19), nothing, Belief::PutBack { held: reach(2, 20) });
        check(7, reach(1, 25), reach(1, 25), nothing, Belief::PutBack { held: reach(2, 20) });
        // The leader was told of more than everybody.
        check(7, reach(2, 25), reach(2, 25), reach(2, 26), Belief::PutBack { held: reach(2, 26) });
        check(7, reach(2, 26), reach(2, 26), reach(2, 26), Belief::Believed);
        // What is acknowledged within a life is no reason to doubt it.
        check(7, reach(2, 26), reach(2, 26), reach(2, 40), Belief::Believed);
    }
}
