//! Force quorum and prevent quorum (reference 7.6, docs/witness.md).
//!
//! A node started with force quorum begins a new *lineage*: its store is authoritative, and it raises a number that
//! every message carries. A node that receives a lower number rejects the message and replies with its own. One that
//! receives a higher number has been superseded (event 5396): it terminates everything, sets its store aside, and
//! rejoins with an empty one. Without the number, restarted old stores could form a second majority.
//!
//! A node started with prevent quorum can join a cluster but not form one: it neither votes nor leads until it is a
//! member.

use crate::engine::Engine;
use crate::event::{Effect, PeerMessage};
use crate::executor;
use crate::replica::{MessageKind, RaftMessage};
use crate::state::Command;
use crate::{Lineage, NodeId};

/// This node's store belongs to a past that was forced out, or has forgotten promises.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Rejoining {
    /// The line of descent that has quorum now.
    lineage: Lineage,
    /// Who said so.
    via: NodeId,
    /// The driver was told.
    is_told: bool,
}

impl Engine {
    /// Is the message of this node's line of descent? One of an older line is answered with the number alone; one of a
    /// newer line ends this node's own.
    pub(crate) fn is_of_this_lineage(&mut self, from: NodeId, message: &PeerMessage) -> bool {
        let own = self.config.lineage;
        if message.lineage == own || self.config.sabotage.ignore_lineage {
            return true;
        }
        if message.lineage < own {
            if !message.said.is_empty() {
                let answer = self.message(from, Vec::new());
                self.push(Effect::Send { to: from, message: answer });
            }
            return false;
        }
        if self.rejoining.is_none() {
            self.rejoining = Some(Rejoining { lineage: message.lineage, via: from, is_told: false });
            let name = self.state().node_name(from);
            let detail = format!("'{name}' belongs to lineage {}, this node to {own}", message.lineage);
            self.push(Effect::Notice(self.event::<5396>(&[&detail]).into()));
        }
        false
    }

    /// Another node remembers more of this node's store than it holds. From now on it promises nothing, and what clients
    /// asked for through it may have happened or not.
    pub(crate) fn has_forgotten(&mut self, via: NodeId) {
        if self.rejoining.is_some() {
            return;
        }
        self.rejoining = Some(Rejoining { lineage: self.config.lineage, via, is_told: false });
        let name = self.state().node_name(via);
        let error = format!("'{name}' has seen it at a later log position");
        self.push(Effect::Notice(self.event::<1073>(&[&error]).into()));
        self.dismiss_clients();
    }

    /// Keeps force quorum, prevent quorum and rejoining going.
    pub(crate) fn keep_lineage(&mut self) {
        self.rejoin();
        if self.prevented && self.participation.may_run() && self.is_member() {
            self.prevented = false;
            self.replica.set_may_lead(true);
        }
        let is_asked = self.forcing.is_some_and(|s| self.requests.is_waiting(s));
        if self.config.forced && !is_asked && self.is_leader() && self.state().quorum.lineage < self.config.lineage {
            let (node, incarnation, lineage) = (self.config.node, self.config.incarnation, self.config.lineage);
            self.forcing = self.requests.add(Command::QuorumForced { node, incarnation, lineage }, None, None);
        }
    }

    /// Everything ends first; then the driver is told, once.
    fn rejoin(&mut self) {
        let Some(Rejoining { lineage, via, is_told: false }) = self.rejoining else { return };
        self.give_up_witness("this node rejoins another lineage");
        let mut calls = Vec::new();
        self.executor.end_all(&mut calls);
        for call in calls {
            self.push(call);
        }
        if !self.executor.is_active() {
            self.rejoining = Some(Rejoining { lineage, via, is_told: true });
            self.dismiss_clients();
            self.push(Effect::Rejoin { lineage, via });
        }
    }

    fn is_member(&self) -> bool {
        executor::is_member(self.state(), self.config.node, self.config.incarnation)
    }

    /// With prevent quorum nobody gets this node's vote, and nobody makes it lead.
    pub(crate) fn is_prevented_from(&self, message: &RaftMessage) -> bool {
        let is_vote =
            matches!(message.kind, MessageKind::RequestVote | MessageKind::RequestPreVote | MessageKind::TimeoutNow);
        self.prevented && is_vote
    }
}
