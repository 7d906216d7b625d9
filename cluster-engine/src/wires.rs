//! Connectivity between members (reference 06). Leases depend on contact with the leader, so a cluster survives when
//! two members cannot reach each other. Both report it, because the next failure may leave them without a common
//! leader.
//!
//! 1. A member reaches the leader but has not reached this node for a while: the network is partitioned (event 1129).
//! 2. It is reachable again, or returns from a silence that nearly got it removed: communication is restored (event
//!    1592).

use clusreg::{VecMap, VecSet};

use crate::engine::Engine;
use crate::event::Effect;
use crate::state::{Node, NodeState};
use crate::{Millis, NodeId, Subject, Time};

/// Within so many detection times the leader would have removed a node that nobody hears.
const REMOVED_AFTER: u64 = 2;
/// Who was silent for this part of the detection time was nearly removed.
const NEARLY_REMOVED: u64 = 2;

/// What this node has said of its wires.
#[derive(Clone, Debug, Default)]
pub(crate) struct Wires {
    /// The last time at which it had no standing in the cluster, and no business to judge others.
    outside: Time,
    /// When each other node was last seen not to be a member. Its silence of that time says nothing about a wire.
    absent: VecMap<NodeId, Time>,
    /// Members that are not heard.
    silent: VecSet<NodeId>,
}

impl Engine {
    /// With the heartbeats of this node: who has sent none?
    pub(crate) fn miss_members(&mut self) {
        if !self.participation.may_run() {
            self.wires.outside = self.now;
            return;
        }
        for node in self.state.iter().flat_map(|state| state.nodes.values()).filter(|node| node.state != NodeState::Up)
        {
            self.wires.absent.insert(node.id, self.now);
        }
        let limit = Millis(self.detection().0 * REMOVED_AFTER);
        let is_silent = |node: &&Node| {
            let excused = self.wires.absent.get(&node.id).copied().unwrap_or_default().max(self.wires.outside);
            let heard = self.membership.last_heard(node.id).map(|heard| heard.max(excused));
            node.state == NodeState::Up && heard.is_some_and(|heard| self.now.since(heard) >= limit)
        };
        let silent: VecSet<NodeId> = self.state().nodes.values().filter(is_silent).map(|node| node.id).collect();
        for id in silent.difference(&self.wires.silent).copied().collect::<Vec<_>>() {
            let (me, name) = (self.state().node_name(self.config.node), self.state().node_name(id));
            let Some((_, network)) = self.state().wire_of(id) else { continue };
            let detail = format!("'{me}' does not hear '{name}', and both are members");
            let mut notice = self.event::<1129>(&[&network, &detail]);
            notice.subject = Some(Subject::Node(name));
            notice.why = vec![format!("no heartbeat for {} ms, and the leader has not removed it", limit.0)];
            self.push(Effect::Notice(notice.into()));
        }
        // Who was removed meanwhile does not come back over a wire.
        self.wires.silent.retain(|id| silent.contains(id));
        self.wires.silent.extend(silent);
    }

    /// A heartbeat of that life of a node comes; the last one came a while ago.
    pub(crate) fn hears_again(&mut self, from: NodeId, incarnation: u64) {
        let silence = self.membership.last_heard(from).map_or(Millis(0), |heard| self.now.since(heard));
        let (least, most) = (self.detection().0 / NEARLY_REMOVED, self.detection().0);
        let was_silent = self.wires.silent.remove(&from) || (least..most).contains(&silence.0);
        let is_member = |node: &Node| node.state == NodeState::Up && node.incarnation == incarnation;
        if !was_silent || !self.participation.may_run() || !self.state().nodes.get(&from).is_some_and(is_member) {
            return;
        }
        let (me, name) = (self.state().node_name(self.config.node), self.state().node_name(from));
        self.push(Effect::Notice(self.event::<1592>(&[&me, &name, &silence.0.to_string()]).into()));
    }
}
