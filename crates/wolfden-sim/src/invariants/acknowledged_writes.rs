//! `acknowledged_is_kept`: an acknowledged change is never lost, and every later linearizable read
//! sees it, on any node. Forced quorum is the one exception: it may lose what other nodes
//! acknowledged.
//!
//! A *storm* is a randomized test that generates a cluster and its faults from a seed. A *ticket*
//! is the number that pairs a client's request with its reply. A *lineage* is one history of the
//! cluster's state, and forcing quorum begins a new one.

use clusreg::VecMap;
use wolfden_engine::Lineage;
use wolfden_engine::state::ClusterState;

use super::{CheckContext, Violation};
use crate::world::{Observation, World};

/// The top-level hive key that scenario clients write to. Storm clients write to its subkeys.
pub const KEY: &str = "Storm";

/// The key and name under which a storm's client writes this numbered value. Values are spread over
/// keys, because changing one with thousands is slow.
#[must_use]
pub fn value_location(number: u64) -> (String, String) {
    // Each inner key holds 32 values, and each outer key holds 32 inner keys.
    let outer = number / 1_024;
    let inner = number / 32;
    (format!("{KEY}\\{outer}\\{inner}"), format!("v{number}"))
}

/// Whether the hive contains the named value.
pub(super) fn has_value(state: &ClusterState, name: &str) -> bool {
    match name.strip_prefix('v').and_then(|number| number.parse().ok()).map(value_location) {
        Some((key, name)) => state.hive.value(&key, &name).is_some(),
        None => state.hive.value(KEY, name).is_some(),
    }
}

/// Tracks acknowledged writes and the reads that must see them.
#[derive(Debug, Default)]
pub struct AcknowledgedWrites {
    /// The value names of unanswered writes, by ticket.
    pending: VecMap<u64, String>,
    /// In order, so that a read can record how many there were when it began.
    acknowledged: Vec<String>,
    /// For each unanswered read's ticket, the number of writes acknowledged before the read began.
    pending_reads: VecMap<u64, usize>,
    lineage: Lineage,
    force_count: u64,
}

impl AcknowledgedWrites {
    /// Records that a client submitted a write of the value `name`, with this ticket.
    pub fn on_write(&mut self, ticket: u64, name: String) {
        self.pending.insert(ticket, name);
    }

    /// Records that a client requested a linearizable read, with this ticket.
    pub fn on_read(&mut self, ticket: u64) {
        self.pending_reads.insert(ticket, self.acknowledged.len());
    }

    /// How many writes were acknowledged.
    #[must_use]
    pub fn count(&self) -> usize {
        self.acknowledged.len()
    }

    /// Records the writes that were just acknowledged, and checks that each completed read sees the
    /// last 32 writes acknowledged before it began. Failed requests and replies from another
    /// lineage are ignored.
    pub(super) fn check_replies(&mut self, cx: CheckContext<'_>) -> Result<(), Violation> {
        if self.force_count != cx.world.output().force_count {
            // A new lineage: what the previous one acknowledged may be lost, so it is no longer
            // checked.
            self.force_count = cx.world.output().force_count;
            self.lineage =
                cx.world.machines().values().map(|m| m.lineage).max().unwrap_or_default();
            self.acknowledged.clear();
            self.pending_reads.clear();
        }

        for observation in cx.observations {
            let (node, ticket, is_success) = match observation {
                Observation::Reply { node, ticket, result } => (node, ticket, result.is_ok()),
                Observation::Read { node, ticket, is_current } => (node, ticket, *is_current),
                Observation::Notice { .. } | Observation::Action(_) => continue,
            };

            let is_current_lineage =
                cx.world.machines().get(node).is_some_and(|m| m.lineage == self.lineage);
            let name = self.pending.remove(ticket);
            let writes_before_read = self.pending_reads.remove(ticket);
            if !is_success || !is_current_lineage {
                continue;
            }

            self.acknowledged.extend(name);
            let Some(count) = writes_before_read else { continue };
            let Some(state) = cx.world.state_of(*node) else { continue };

            // Only the most recent writes are likely to be missing.
            let recent = self.acknowledged.iter().take(count).rev().take(32);
            if let Some(lost) = recent.into_iter().find(|name| !has_value(state, name)) {
                let message = format!(
                    "a read at node {node} does not see '{lost}', which was acknowledged before it"
                );
                return Err(Violation::new("acknowledged_is_kept", message));
            }
        }
        Ok(())
    }

    pub(super) fn check(&self, world: &World) -> Result<(), Violation> {
        let mut states: Vec<_> =
            world.machines().keys().filter_map(|id| Some((id, world.state_of(*id)?))).collect();
        states.dedup_by_key(|(_, state)| std::ptr::from_ref(*state));
        for (id, state) in states {
            if let Some(lost) = self.acknowledged.iter().find(|name| !has_value(state, name)) {
                let message =
                    format!("the write of '{lost}' was acknowledged and is not on node {id}");
                return Err(Violation::new("acknowledged_is_kept", message));
            }
        }
        Ok(())
    }
}
