//! Counts how often the cluster has removed a node that was running.
//!
//! Each node logs event 1135 when it misses another, and the side with quorum then records the
//! removal in the log. If the removal costs quorum, there is only the event. All reports of one
//! break-up count once.

use clusreg::VecSet;
use wolfden_api::codes::events::EVENT_NODE_DOWN;
use wolfden_api::{Millis, NodeId};
use wolfden_engine::state::NodeState;
use wolfden_engine::{Change, Notice, NoticePosition, Subject};

use crate::world::World;

/// How long a thawed node takes to catch up with the time that has passed.
const WAKING_TIME: Millis = Millis(100);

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
            (_, None) if notice.event == Some(EVENT_NODE_DOWN) && !was_absent(world, reporter) => {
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

/// Whether a node misses the others only because it was frozen, or has been removed itself.
fn was_absent(world: &World, node: NodeId) -> bool {
    let member = world.newest_state().and_then(|state| state.nodes.get(&node));
    member.is_none_or(|member| member.state != NodeState::Up)
        || world
            .machines
            .get(&node)
            .is_some_and(|machine| world.now.since(machine.thawed_at) < WAKING_TIME)
}
