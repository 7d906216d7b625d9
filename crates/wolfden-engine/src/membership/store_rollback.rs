//! Detection of rolled-back stores.
//!
//! A majority is meaningful only if stores retain their acknowledged entries and their votes. A
//! store that was rolled back, by a restore or by a disk that lost writes, could help form a
//! majority that never saw an acknowledged entry. So nodes track each other's stores:
//!
//! 1. Each message identifies the sender's incarnation and store, and gives the store's position
//!    both when the incarnation started and now. Committed, durable entries and promised terms are
//!    never lost.
//! 2. Every node persists this for every other node, piggybacked on other writes.
//! 3. An incarnation that starts behind an earlier one is not trusted: its messages are ignored and
//!    it is notified. It terminates everything and rejoins with an empty store and a new voter id.
//! 4. A leader also knows what a follower recently acknowledged. raft-rs assumes that the follower
//!    still has those entries, and would wait for it forever.
//!
//! Nodes that all start at once need not wait: an intact store is trusted from its first message.
//!
//! The node's driver detects most restored folders before any message is sent. If it cannot, as
//! after a rollback of the whole volume, three cases remain:
//!
//! - If the node has communicated only with the leader since the backup, and that leader dies, the
//!   rollback goes undetected.
//! - If the node was the only voter at the time of the backup, it accepts changes until another
//!   node contacts it.
//! - A rollback of the witness's store is never detected.

use clusreg::VecMap;
use wolfden_api::{Level, Millis, NodeId, Time};

use crate::Component;
use crate::consensus::replicas::Replicas;
use crate::context::Context;
use crate::event::Sender;
use crate::outbox::Outbox;
use crate::replica::{LogPosition, PeerRecord, VoterId, Write};
use crate::state::{Node, NodeState};

/// Minimum interval between writes of peer positions. No store is rolled back by less than this.
const WRITE_INTERVAL: Millis = Millis(1_000);

/// The last known log position of each peer's store.
#[derive(Clone, Debug, Default)]
pub(crate) struct PeerPositions {
    stores: VecMap<VoterId, PeerRecord>,
    is_dirty: bool,
    written_at: Time,
    /// The last incarnation for which a rollback warning was logged.
    last_warned_incarnation: u64,
}

/// Whether the sender of a message is trusted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SenderVerdict {
    Trusted,
    /// A later incarnation of the same store has already sent a message.
    Superseded,
    /// The store once held more than this incarnation started with.
    RolledBack {
        recorded: LogPosition,
    },
}

impl PeerPositions {
    pub(super) fn new(stores: VecMap<VoterId, PeerRecord>) -> PeerPositions {
        PeerPositions { stores, is_dirty: false, written_at: Time(0), last_warned_incarnation: 0 }
    }

    /// How far a store is known to have applied the log.
    pub(super) fn applied(&self, voter: VoterId) -> u64 {
        self.stores.get(&voter).map_or(0, |peer| peer.position.index)
    }

    /// Checks the sender's start position against the recorded one, and records its current
    /// position. `acknowledged` returns the position that the store has acknowledged to the leader,
    /// which may exceed what it reported.
    fn check_sender(
        &mut self,
        sender: Sender,
        acknowledged: impl FnOnce() -> LogPosition,
    ) -> SenderVerdict {
        let previous = self.stores.get(&sender.voter).copied().unwrap_or_default();
        if sender.incarnation < previous.incarnation {
            return SenderVerdict::Superseded;
        }
        if sender.incarnation > previous.incarnation {
            let recorded = previous.position.field_max(acknowledged());
            if !sender.start_position.covers(recorded) {
                return SenderVerdict::RolledBack { recorded };
            }
        }

        let updated = PeerRecord {
            incarnation: sender.incarnation,
            position: previous.position.field_max(sender.position),
        };
        if updated != previous {
            self.stores.insert(sender.voter, updated);
            self.is_dirty = true;
        }
        SenderVerdict::Trusted
    }

    /// Whether to accept the messages of this sender. Logs a rolled-back store once per
    /// incarnation.
    pub(super) fn is_sender_trusted(
        &mut self,
        cx: &Context,
        replicas: &Replicas,
        from: NodeId,
        sender: Sender,
        out: &mut Outbox,
    ) -> bool {
        let mut acknowledged = LogPosition::default();
        if let Some(leading) = replicas.leading() {
            let matched = leading.matched(sender.voter).unwrap_or(0);
            // Entries acknowledged in an earlier term may have been replaced since.
            if matched > 0 && sender.start_position.term <= leading.term() {
                acknowledged = LogPosition { term: leading.term(), index: matched };
            }
        }

        let verdict = self.check_sender(sender, || acknowledged);
        if verdict == SenderVerdict::Trusted || cx.sabotage().trust_rolled_back_stores {
            return true;
        }

        if let SenderVerdict::RolledBack { recorded } = verdict
            && self.last_warned_incarnation != sender.incarnation
        {
            self.last_warned_incarnation = sender.incarnation;
            let name = cx.state().node_name(from);
            let text = format!(
                "The store of node '{name}' was rolled back to an earlier state: it had entry {} \
                 in term {}, and comes with entry {} in term {}. Its messages are ignored until it \
                 has joined again.",
                recorded.index,
                recorded.term,
                sender.start_position.index,
                sender.start_position.term
            );
            out.log(cx, Level::Warning, Component::Node, text);
        }
        false
    }

    /// The write that persists the peer positions, if one is due. It is added to a batch that is
    /// written anyway.
    pub(super) fn take_write(&mut self, cx: &Context, replicas: &Replicas) -> Option<Write> {
        if !self.is_dirty || !cx.has_state() || cx.now().since(self.written_at) < WRITE_INTERVAL {
            return None;
        }

        // Forget stores that are neither Raft members nor assigned to a node.
        let mut members = replicas.own().voters().members();
        members.extend(cx.state().nodes.values().map(|node| node.voter));
        self.stores.retain(|voter, _| members.contains(voter));
        self.is_dirty = false;
        self.written_at = cx.now();
        Some(Write::PeerRecords(self.stores.clone()))
    }

    /// Has every other node that may be running something applied this log entry?
    pub(crate) fn all_have_applied(&self, cx: &Context, index: u64) -> bool {
        let may_run = |node: &&Node| {
            node.state == NodeState::Up || (node.state == NodeState::Down && !node.fenced)
        };
        let mut others =
            cx.state().nodes.values().filter(|node| node.id != cx.node()).filter(may_run);
        others.all(|node| self.applied(node.voter) >= index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn position(term: u64, index: u64) -> LogPosition {
        LogPosition { term, index }
    }

    fn sender(incarnation: u64, start: LogPosition, current: LogPosition) -> Sender {
        Sender { incarnation, voter: VoterId(2), start_position: start, position: current }
    }

    #[test]
    fn incarnation_starting_behind_recorded_position_is_rejected() {
        let mut positions = PeerPositions::default();
        let mut check = |incarnation, start, current, acknowledged, expected| {
            let verdict =
                positions.check_sender(sender(incarnation, start, current), || acknowledged);
            assert_eq!(verdict, expected, "incarnation {incarnation} from {start:?}");
        };
        let none = LogPosition::default();
        check(5, position(1, 10), position(1, 10), none, SenderVerdict::Trusted);
        check(5, position(1, 10), position(2, 20), none, SenderVerdict::Trusted);
        // Killed and restarted: the store has everything that it reported.
        check(6, position(2, 20), position(2, 20), none, SenderVerdict::Trusted);
        check(5, position(1, 10), position(2, 30), none, SenderVerdict::Superseded);
        // Restored from a backup: the store lacks entries, or the term in which it voted.
        check(
            7,
            position(2, 19),
            position(2, 19),
            none,
            SenderVerdict::RolledBack { recorded: position(2, 20) },
        );
        check(
            7,
            position(1, 25),
            position(1, 25),
            none,
            SenderVerdict::RolledBack { recorded: position(2, 20) },
        );
        // The store acknowledged more to the leader than it reported.
        check(
            7,
            position(2, 25),
            position(2, 25),
            position(2, 26),
            SenderVerdict::RolledBack { recorded: position(2, 26) },
        );
        check(7, position(2, 26), position(2, 26), position(2, 26), SenderVerdict::Trusted);
        // Acknowledgements within one incarnation never count against it.
        check(7, position(2, 26), position(2, 26), position(2, 40), SenderVerdict::Trusted);
    }
}
