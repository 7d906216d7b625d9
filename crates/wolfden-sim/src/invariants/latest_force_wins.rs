//! `latest_force_wins`: a forced quorum supersedes every earlier one. An older lineage never takes a
//! witness that a newer one has owned, and gives way within the failure detection time once a link
//! joins the two. Its resources then have as long to stop as a fence takes.
//!
//! A *lineage* is one branch of the replicated state. Forcing quorum starts a new lineage.

use clusreg::VecMap;
use wolfden_api::{Millis, NodeId, Time};
use wolfden_engine::Lineage;
use wolfden_engine::membership::fence_length;

use super::{CheckContext, Violation};
use crate::machine::Machine;
use crate::quorum_device::FolderId;
use crate::world::World;
use crate::world::invariant_facts::Fact;

/// Remembers the forces, the owners of the witness, and the nodes that have yet to give way.
#[derive(Debug, Default)]
pub struct LatestForceWins {
    newest: Lineage,
    /// The latest time that the clock of a forcing node has shown.
    latest_clock: Time,
    /// The newest lineage that has owned each folder, by how often its device was wiped.
    owners: VecMap<(FolderId, u64), Lineage>,
    /// Since when a node with a lease or a running resource (the first) has reached one that knows a newer lineage.
    linked_since: VecMap<(NodeId, NodeId), Time>,
}

impl LatestForceWins {
    pub(super) fn check(&mut self, cx: CheckContext<'_>) -> Result<(), Violation> {
        for fact in cx.facts {
            if let Fact::Forced { node, lineage, clock, .. } = *fact {
                // Each force by a slow clock has added one to a number that another clock had set.
                let is_later = clock > self.latest_clock + Millis(cx.world.output().force_count);
                if is_later && lineage <= self.newest {
                    return Err(violation(format!(
                        "the force on node {node} loses to an earlier one"
                    )));
                }
                self.newest = self.newest.max(lineage);
                self.latest_clock = self.latest_clock.max(clock);
            } else if let Fact::TookWitness { node, folder, wipe_count, lineage } = *fact
                && self.owners.insert((folder, wipe_count), lineage) > Some(lineage)
            {
                return Err(violation(format!(
                    "node {node} has taken a witness that a newer lineage has owned"
                )));
            }
        }

        // No time limit can hold on links that lose or delay messages.
        if cx.world.output().force_count == 0 || cx.world.has_unreliable_links() {
            self.linked_since.clear();
            return Ok(());
        }
        self.check_older_side_gives_way(cx.world)
    }

    fn check_older_side_gives_way(&mut self, world: &World) -> Result<(), Violation> {
        let now = world.now();
        let before = std::mem::take(&mut self.linked_since);
        for old in world.machines().values().filter(|machine| machine.is_responsive()) {
            let Some(state) = world.state_of(old.id) else { continue };
            let detection = state.config.detection_time();
            let (limit, activity) = if old.is_quorate(now) {
                (detection, "has quorum")
            } else if old.instances.values().any(|instance| instance.is_running) {
                (
                    Millis(detection.0 + fence_length(state.longest_grace_timeout()).0),
                    "runs resources",
                )
            } else {
                continue;
            };
            let can_report = |other: &&Machine| {
                other.lineage.max(other.reported_lineage) > old.lineage
                    && other.is_responsive()
                    && state.nodes.contains_key(&other.id)
                    && world.is_connected(old.id, other.id)
            };

            for other in world.machines().values().filter(can_report) {
                let since = before.get(&(old.id, other.id)).copied().unwrap_or(now);
                if now.since(since) > limit {
                    return Err(violation(format!(
                        "node {} still {activity} {} ms after it could reach node {}, which knows \
                         of a later force",
                        old.id,
                        now.since(since).0,
                        other.id
                    )));
                }
                self.linked_since.insert((old.id, other.id), since);
            }
        }
        Ok(())
    }
}

fn violation(message: String) -> Violation {
    Violation::new("latest_force_wins", message)
}
