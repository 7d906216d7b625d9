//! `same_state`: after the same log entry, all nodes of a lineage have the same state and have
//! emitted the same replicated notices.
//!
//! `valid_state`: that state passes [`ClusterState::check`].
//!
//! With [`ApplyMode::Shared`](wolfden_engine::ApplyMode::Shared), states are compared only once
//! everything has settled.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use clusreg::VecMap;
use wolfden_api::NodeId;
use wolfden_engine::state::ClusterState;
use wolfden_engine::{Lineage, Notice, NoticePosition};

use super::{CheckContext, Violation, acknowledged_writes};
use crate::world::invariant_facts::Fact;
use crate::world::{Observation, World};

/// The most states retained. A node that is further behind is sent a snapshot instead of entries.
const MAX_STATES: usize = 2 * wolfden_engine::replica::DEFAULT_SNAPSHOT_ENTRIES as usize;

/// Records, for each log position, the state and notices of the first node to reach it.
#[derive(Debug, Default)]
pub struct SameState {
    notices: VecMap<(Lineage, NoticePosition), Arc<Notice>>,
    states: BTreeMap<(Lineage, u64), (NodeId, Arc<ClusterState>)>,
    /// Each node's last state, and the equal state that it was compared with. Only what has changed
    /// since is checked.
    verified: VecMap<NodeId, [Arc<ClusterState>; 2]>,
}

impl SameState {
    pub(super) fn check(&mut self, cx: CheckContext<'_>) -> Result<(), Violation> {
        for fact in cx.facts {
            if let Fact::Applied { node, lineage, state } = fact {
                self.check_state(*node, *lineage, state)?;
            }
        }

        for observation in cx.observations {
            let Observation::Notice { node, notice } = observation else { continue };
            let Some(position) = notice.position else { continue };
            let lineage = cx.world.machines().get(node).map(|m| m.lineage).unwrap_or_default();
            let first =
                self.notices.entry((lineage, position)).or_insert_with(|| Arc::clone(notice));
            if first != notice {
                let message = format!(
                    "node {node} emits {:?} at {position:?}, another emitted {:?}",
                    notice.text(),
                    first.text()
                );
                return Err(Violation::new("same_state", message));
            }
        }
        Ok(())
    }

    /// The first state at an index is validated, and every later one must equal it, caches
    /// included.
    fn check_state(
        &mut self,
        node: NodeId,
        lineage: Lineage,
        state: &Arc<ClusterState>,
    ) -> Result<(), Violation> {
        let index = state.applied;
        let verified = self.verified.get(&node);
        let expected = match self.states.entry((lineage, index)) {
            Entry::Vacant(entry) => {
                let validity = match verified {
                    Some([earlier, _]) => state.check_since(earlier, acknowledged_writes::KEY),
                    None => state.check(),
                };
                validity.map_err(|error| {
                    Violation::new(
                        "valid_state",
                        format!("node {node}, after entry {index}: {error}"),
                    )
                })?;
                entry.insert((node, Arc::clone(state)));
                Arc::clone(state)
            }
            Entry::Occupied(entry) => {
                let (first, expected) = entry.get();
                let is_same = match verified {
                    Some([earlier, earlier_expected]) => {
                        state.eq_since(expected, [earlier, earlier_expected])
                    }
                    None => state == expected,
                };

                if !is_same {
                    let message = format!(
                        "after entry {index}, node {node} has another state than node {first} had"
                    );
                    return Err(Violation::new("same_state", message));
                }
                Arc::clone(expected)
            }
        };

        self.verified.insert(node, [Arc::clone(state), expected]);
        if self.states.len() > MAX_STATES {
            self.states.pop_first();
        }
        Ok(())
    }

    pub(super) fn check_settled(&self, world: &World) -> Result<(), Violation> {
        let states: Vec<_> = world
            .machines()
            .keys()
            .filter_map(|id| world.state_of(*id).map(|s| (*id, s)))
            .collect();
        for pair in states.windows(2) {
            let (first_id, first) = pair[0];
            let (second_id, second) = pair[1];
            if !std::ptr::eq(first, second) && first != second {
                let message = format!(
                    "nodes {} and {} have different states (applied {} and {})",
                    first_id, second_id, first.applied, second.applied
                );
                return Err(Violation::new("same_state", message));
            }
        }
        Ok(())
    }
}
