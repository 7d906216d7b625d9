//! The upgrade of a cluster whose stores an earlier release has written
//! (docs/internals/upgrades.md).
//!
//! A log records commands, not their results, and this release may decide differently from the one
//! that accepted them. Each node replays from its own snapshot, so the nodes may end up with
//! different states. Therefore:
//!
//! 1. A converted state is *upgrading*. While it is, it notes every request that it refuses.
//! 2. The nodes elect a leader as usual, so its log has every acknowledged change.
//! 3. Before anything else, the leader writes its own state into the log, and every node adopts
//!    that state. A node is admitted only after that, so nothing has been started yet.
//!
//! The voters and the lineage do not change. A node that is upgraded later finds the leader's state
//! in the log, or gets a newer snapshot.

mod registry_copy;

use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use wolfden_api::{Level, Refusal};

use super::command::{Command, LogBatch, NodeCommand};
use super::effects::Effects;
use super::model::cluster_state::ClusterState;
use crate::Component;
use crate::replica::MAX_PROPOSAL_BYTES;

/// The most bytes of a state in one log entry. The rest of an entry is left for its envelope.
const MAX_PART_BYTES: usize = MAX_PROPOSAL_BYTES - 1024;
/// How many warnings are kept. Further ones are only counted.
const MAX_WARNINGS: usize = 500;

/// The cluster's latest upgrade.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Upgrade {
    /// The release that has written the stores, such as `0.4.0`.
    pub from: String,
    /// The nodes have adopted one state.
    pub is_complete: bool,
    /// What the administrator has to check, in sentences.
    warnings: Vec<String>,
    omitted_warnings: u64,
    /// The registry keys in which the replay differed from what the earlier release had stored. The
    /// stored values were kept.
    kept_keys: Vec<String>,
    /// The parts of the leader's state that the log has delivered so far.
    received: Vec<Bytes>,
}

/// A piece of the leader's encoded state. It is alone in its log entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UpgradePart {
    /// A leader that is replaced midway leaves parts behind, which the next first part discards.
    is_first: bool,
    is_last: bool,
    bytes: Bytes,
}

impl Upgrade {
    /// What the administrator has to check, in sentences.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = self.warnings.clone();
        if self.omitted_warnings > 0 {
            warnings.push(format!("{} more requests were refused.", self.omitted_warnings));
        }
        warnings
    }

    fn warn(&mut self, text: String) {
        if self.warnings.len() < MAX_WARNINGS {
            self.warnings.push(text);
        } else {
            self.omitted_warnings += 1;
        }
    }
}

impl ClusterState {
    /// Marks a state that was just converted from the release `from`.
    pub fn begin_upgrade(&mut self, from: &str) {
        // An earlier upgrade that never had quorum has not reported its warnings yet.
        let unfinished = self.pending_upgrade().map(std::mem::take);
        let upgrade = unfinished.unwrap_or(Upgrade { from: from.to_owned(), ..Upgrade::default() });
        self.upgrade = Some(Arc::new(upgrade));
    }

    /// Whether this state is the result of one node's replay, on which the nodes have yet to agree.
    #[must_use]
    pub fn is_upgrading(&self) -> bool {
        self.upgrade.as_ref().is_some_and(|upgrade| !upgrade.is_complete)
    }

    fn pending_upgrade(&mut self) -> Option<&mut Upgrade> {
        self.upgrade.as_mut().filter(|upgrade| !upgrade.is_complete).map(Arc::make_mut)
    }

    /// Notes a request from the earlier release's log that this release has refused. The log does
    /// not say whether the earlier release refused it too.
    pub(super) fn note_refusal_during_upgrade(&mut self, command: &Command, refusal: &Refusal) {
        let Some(upgrade) = self.pending_upgrade() else { return };
        let name = match (command, command.client_operations().first()) {
            (Command::Service(_), _) => command.name(),
            (_, Some(&operation)) => Command::from(operation.clone()).name(),
            (_, None) => return,
        };
        let from = &upgrade.from;
        upgrade.warn(format!(
            "A request ({name}) that was made under Wolfden {from} is not in effect, although that \
             release may have accepted it: {}",
            refusal.message
        ));
    }

    /// The commands with which a leader makes every node adopt this state.
    #[must_use]
    pub fn upgrade_commands(&self) -> Vec<Command> {
        let mut state = self.clone();
        if let Some(upgrade) = state.pending_upgrade() {
            upgrade.received.clear();
            upgrade.is_complete = true;
        }

        let bytes = Bytes::from(state.to_bytes());
        let chunks = bytes.chunks(MAX_PART_BYTES);
        let count = chunks.len();
        let command = |(number, chunk)| {
            let bytes = bytes.slice_ref(chunk);
            let part = UpgradePart { is_first: number == 0, is_last: number + 1 == count, bytes };
            NodeCommand::Upgrade(part).into()
        };
        chunks.enumerate().map(command).collect()
    }

    /// Keeps the entry's part of the leader's state, if it has one. The last part replaces this
    /// state, and then the result is true.
    pub(super) fn receive_upgrade_part(&mut self, batch: &LogBatch) -> bool {
        let Some(upgrade) = self.pending_upgrade() else { return false };
        let command = batch.proposals.first().map(|proposal| &proposal.command);
        let Some(Command::Node(NodeCommand::Upgrade(part))) = command else { return false };

        if part.is_first {
            upgrade.received.clear();
        }
        upgrade.received.push(part.bytes.clone());
        if !part.is_last {
            return false;
        }

        // Every node has the same bytes. If they are unreadable, the next leader sends its own.
        let Ok(adopted) = ClusterState::from_bytes(&upgrade.received.concat()) else {
            return false;
        };
        *self = ClusterState { applied: self.applied, ..adopted };
        true
    }

    pub(super) fn log_completed_upgrade(&self, effects: &mut Effects) {
        let Some(upgrade) = &self.upgrade else { return };
        let from = &upgrade.from;
        let text = format!("The cluster was upgraded from Wolfden {from}.");
        effects.log(Level::Information, Component::Cs, None, text);

        for key in &upgrade.kept_keys {
            let text = format!(
                "Registry key '{key}' is as Wolfden {from} left it, although this release would \
                 have carried out the same requests differently."
            );
            effects.log(Level::Information, Component::Dm, None, text);
        }
        for text in upgrade.warnings() {
            effects.log(Level::Warning, Component::Cs, None, text);
        }
    }
}
