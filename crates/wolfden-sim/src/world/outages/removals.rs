//! Counts how often the cluster has removed a node that was running.
//!
//! Each node logs event 1135 when it misses another, and the side with quorum then records the
//! removal in the log. If the removal costs quorum, there is only the event. All reports of one
//! break-up count once.

use clusreg::VecSet;
use wolfden_api::NodeId;
use wolfden_api::codes::events::EVENT_NODE_DOWN;
use wolfden_engine::{Change, Notice, NoticePosition, Subject};

use crate::world::World;

#[derive(Clone, Debug, Default)]
pub(super) struct Removals {
    /// The removals while no link was cut.
    pub(super) connected: u64,
    pub(super) partitioned: u64,
    /// The changes of membership so far. Every node reports them.
    positions: VecSet<NoticePosition>,
    /// Who has missed whom in the current break-up.
    missed: VecSet<(NodeId, NodeId)>,
    /// The current break-up was counted before the log had its removal.
    is_counted_early: bool,
}

impl Removals {
    pub(super) fn observe(&mut self, world: &World, reporter: NodeId, notice: &Notice) {
        match (&notice.change, notice.position) {
            (Some(Change::Member(is_member)), Some(position)) => {
                if !self.positions.insert(position) {
                    return;
                }
                if *is_member {
                    self.missed.clear();
                    self.is_counted_early = false;
                } else if let Some(node) = running_subject(world, notice) {
                    // The removed node will miss the others in turn.
                    self.missed.insert((node, node));
                    if !std::mem::take(&mut self.is_counted_early) {
                        self.count(world);
                    }
                }
            }
            (_, None) if notice.event == Some(EVENT_NODE_DOWN) => {
                let Some(node) = running_subject(world, notice) else { return };
                if self.missed.is_empty() || self.missed.contains(&(reporter, node)) {
                    self.missed.clear();
                    self.is_counted_early = true;
                    self.count(world);
                }
                self.missed.insert((reporter, node));
            }
            _ => {}
        }
    }

    fn count(&mut self, world: &World) {
        if world.is_fully_connected() {
            self.connected += 1;
        } else {
            self.partitioned += 1;
        }
    }
}

/// The node that a notice is about, if its service has been running all along.
fn running_subject(world: &World, notice: &Notice) -> Option<NodeId> {
    let Some(Subject::Node(name)) = &notice.subject else { return None };
    let node = world.newest_state()?.find_node(name)?;
    let machine = world.machines.get(&node.id)?;
    (machine.is_responsive() && machine.incarnation == node.incarnation).then_some(node.id)
}
