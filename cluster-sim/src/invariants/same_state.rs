//! `same_state`: after the same log entry, all nodes of a lineage have the same state and have emitted the same
//! replicated notices.
//!
//! `valid_state`: that state passes [`ClusterState::check`].
//!
//! With [`ApplyMode::Shared`](cluster_engine::ApplyMode::Shared), states are compared only once everything has settled.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use clusreg::VecMap;
use cluster_engine::state::ClusterState;
use cluster_engine::{Lineage, LogPlace, NodeId, Notice};

use super::{Broken, Look};
use crate::world::facts::Fact;
use crate::world::{Seen, World};

/// States that are remembered. A node that is further behind is sent a snapshot instead of entries.
const STATES: usize = 2 * cluster_engine::replica::DEFAULT_SNAPSHOT_ENTRIES as usize;

/// Remembers, for each position in the log, what the first node to get there had.
#[derive(Debug, Default)]
pub struct SameState {
    told: VecMap<(Lineage, LogPlace), Arc<Notice>>,
    states: BTreeMap<(Lineage, u64), (NodeId, Arc<ClusterState>)>,
}

impl SameState {
    pub(super) fn check(&mut self, look: Look<'_>) -> Result<(), Broken> {
        for fact in look.facts {
            if let Fact::Applied { node, lineage, state } = fact {
                self.check_state(*node, *lineage, state)?;
            }
        }
        for seen in look.seen {
            let Seen::Notice { node, notice } = seen else { continue };
            let Some(place) = notice.place else { continue };
            let lineage = look.world.machines.get(node).map(|m| m.lineage).unwrap_or_default();
            let before = self.told.entry((lineage, place)).or_insert_with(|| Arc::clone(notice));
            if before != notice {
                let what =
                    format!("node {node} tells {:?} at {place:?}, another told {:?}", notice.text(), before.text());
                return Err(Broken::new("same_state", what));
            }
        }
        Ok(())
    }

    /// The first state at an index is validated, and every later one must equal it, caches included.
    fn check_state(&mut self, node: NodeId, lineage: Lineage, state: &Arc<ClusterState>) -> Result<(), Broken> {
        let index = state.applied;
        match self.states.entry((lineage, index)) {
            Entry::Vacant(entry) => {
                let invalid = |error| Broken::new("valid_state", format!("node {node}, after entry {index}: {error}"));
                state.check().map_err(invalid)?;
                entry.insert((node, Arc::clone(state)));
            }
            Entry::Occupied(entry) => {
                let (first, expected) = entry.get();
                if state != expected {
                    let what = format!("after entry {index}, node {node} has another state than node {first} had");
                    return Err(Broken::new("same_state", what));
                }
            }
        }
        if self.states.len() > STATES {
            self.states.pop_first();
        }
        Ok(())
    }

    pub(super) fn check_settled(&self, world: &World) -> Result<(), Broken> {
        let states: Vec<_> = world.machines.keys().filter_map(|id| world.state_of(*id).map(|s| (*id, s))).collect();
        for pair in states.windows(2) {
            if !std::ptr::eq(pair[0].1, pair[1].1) && pair[0].1 != pair[1].1 {
                let what = format!(
                    "nodes {} and {} have different states (applied {} and {})",
                    pair[0].0, pair[1].0, pair[0].1.applied, pair[1].1.applied
                );
                return Err(Broken::new("same_state", what));
            }
        }
        Ok(())
    }
}
