//! Cluster-wide stop and restart (Stop-Cluster; reference 2.6, ClusterGroupWaitDelay).
//!
//! A node that stops alone hands its groups to the others. If all nodes did that, the groups would pile up on the last
//! one. So the stop order is part of the state:
//!
//! 1. Every group goes offline on its owner, and no node leaves until all groups have, so quorum holds to the end. The
//!    quorum resource runs until then. Persistent states, owners and votes are unchanged.
//! 2. When the last resource has settled, the cluster has stopped: all nodes leave in one log entry, and each service
//!    exits on applying it.
//! 3. After the first node restarts, each group waits up to ClusterGroupWaitDelay for its previous owner. Then another
//!    node takes it.
//!
//! Starting a service while the others are stopping cancels the order: they leave individually, and it takes over.

use clusreg::VecSet;
use serde::{Deserialize, Serialize};

use super::command::Answer;
use super::effects::Effects;
use super::objects::{ClusterState, Group, MoveKind, NodeState, Resource, ResourceState};
use super::placement;
use crate::{Component, Guid, Level, NodeId, Time};

/// Cluster-wide state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Whole {
    /// The cluster is being stopped.
    pub stopping: bool,
    /// Nodes that stopped with the cluster and have not started since: their groups wait for them.
    pub awaited: VecSet<NodeId>,
    /// Until then. `None` while no node has started.
    pub until: Option<Time>,
}

impl ClusterState {
    /// Stop-Cluster.
    pub(super) fn stop_cluster(&mut self, effects: &mut Effects) -> Answer {
        let is_up = self.nodes.values().any(|n| n.state == NodeState::Up);
        if self.whole.stopping || !is_up {
            return if is_up { Answer::Pending } else { Answer::Done };
        }
        self.whole.stopping = true;
        // Every life that is known now is to end, also one that is cut off and hears of it before the cluster has stopped.
        for node in self.nodes.choose_mut(|n| n.incarnation != 0) {
            node.leaving = true;
            self.later.leaving_until.insert(node.id, effects.at + self.config.shutdown_timeout);
        }
        let text = "The cluster is shutting down: every group goes offline on the node that owns it.";
        effects.tell(Level::Information, Component::Cs, None, text);
        for node in self.later.isolated.keys().map(|id| self.node_name(*id)).collect::<Vec<_>>() {
            let text = format!(
                "Groups may still run on the isolated node '{node}'; the cluster stops when their time is over."
            );
            effects.node(Level::Warning, Component::Cs, &node, text);
        }
        let groups: Vec<Guid> = self.groups.keys().copied().collect();
        for id in groups {
            let Some(group) = self.groups.get_mut(&id) else { continue };
            // Whatever the resources would say to the drain, nothing goes on running there.
            if group.drain.take().is_some() {
                let target = self.groups.get(&id).and_then(|g| self.nodes.get(&g.owner)?.drain_target);
                self.drive_off(id, target, effects);
            }
            effects.touch(id);
        }
        Answer::Pending
    }

    /// The quorum resource runs until everything else has ended: its vote may be needed.
    pub(super) fn runs_to_the_end(&self, resource: &Resource, group: &Group) -> bool {
        self.whole.stopping && group.moving.is_none() && self.is_quorum_resource(resource.id)
    }

    /// Nothing runs any more: the cluster has stopped.
    pub(super) fn finish_stop(&mut self, effects: &mut Effects) {
        if !self.whole.stopping {
            return;
        }
        let runs = |r: &Resource| {
            r.state.is_active() && self.groups.get(&r.group).is_none_or(|group| !self.runs_to_the_end(r, group))
        };
        if self.resources.values().any(runs) || self.groups.values().any(|g| g.moving.is_some()) {
            return;
        }
        self.whole.stopping = false;
        self.whole.until = None;
        self.later.leaving_until.clear();
        // A node that has been cut off until now hears of the shutdown only when the cluster starts again, and should join then.
        for node in self.nodes.choose_mut(|n| n.state == NodeState::Down && n.leaving) {
            node.leaving = false;
        }
        for node in self.nodes.choose_mut(|n| n.state == NodeState::Up) {
            node.state = NodeState::Down;
            // Its service ends a moment later.
            node.fenced = false;
            node.down_at = effects.index;
            self.whole.awaited.insert(node.id);
        }
        let last: Vec<Guid> = self.resources.values().filter(|r| r.state.is_active()).map(|r| r.id).collect();
        for id in last {
            self.lost(id, effects);
        }
        if let Some(witness) = &mut self.quorum.witness {
            witness.host = None;
        }
        effects.tell(Level::Information, Component::Cs, None, "The cluster has stopped.");
    }

    /// A node left the membership by itself while the cluster is being stopped: it is awaited like the others.
    pub(super) fn left_while_stopping(&mut self, node: NodeId) {
        if self.whole.stopping {
            self.whole.awaited.insert(node);
        }
    }

    /// Nodes whose votes stand: those that are up, and those that stopped with the cluster and may be on their way back.
    #[must_use]
    pub(crate) fn present_nodes(&self) -> VecSet<NodeId> {
        let is_coming = |id: &&NodeId| self.nodes.get(id).is_some_and(|n| n.state == NodeState::Down && !n.fenced);
        let mut present = self.up_nodes();
        present.extend(self.whole.awaited.iter().filter(is_coming));
        present
    }

    /// Do the groups of a node that is gone stay with it?
    pub(super) fn is_awaited(&self, node: NodeId) -> bool {
        self.whole.awaited.contains(&node)
    }

    /// Does a group stay with its owner, which is gone? One with the quorum resource never does: the witness is needed.
    pub(super) fn waits_for_owner(&self, group: &Group) -> bool {
        let has_quorum = self.quorum_resource().is_some_and(|r| r.group == group.id);
        group.moving.is_none() && self.is_awaited(group.owner) && !has_quorum
    }

    /// A node has started: after a stop of the whole cluster its groups have waited for it.
    pub(super) fn came_back(&mut self, id: NodeId, effects: &mut Effects) {
        self.whole.awaited.remove(&id);
        if std::mem::take(&mut self.whole.stopping) {
            let name = self.node_name(id);
            let text = format!(
                "Node '{name}' has started before the cluster had stopped completely: the shutdown is cancelled."
            );
            effects.tell(Level::Warning, Component::Cs, None, text);
            // What was to end where it is goes elsewhere now, the quorum resource too.
            self.groups.keys().for_each(|group| effects.touch(*group));
        }
        if self.whole.awaited.is_empty() {
            self.whole.until = None;
        } else {
            self.whole.until.get_or_insert(effects.at + self.config.group_wait_delay);
        }
    }

    /// A node that stopped with the cluster did not come back at once.
    pub(super) fn tell_awaited(&self, id: NodeId, effects: &mut Effects) {
        let name = self.node_name(id);
        let text = format!("Node '{name}' has not come back yet; its groups wait for it.");
        let seconds = self.config.group_wait_delay.0 / 1000;
        effects.node(Level::Warning, Component::Rcm, &name, text).why =
            vec![format!("it owned them when the cluster was stopped; ClusterGroupWaitDelay is {seconds} s")];
    }

    /// ClusterGroupWaitDelay is over: nobody is awaited any more.
    pub(super) fn end_waiting(&mut self, effects: &mut Effects) {
        if self.whole.until.is_none_or(|until| until > effects.at) {
            return;
        }
        self.whole.until = None;
        for node in std::mem::take(&mut self.whole.awaited) {
            let name = self.node_name(node);
            let text =
                format!("Node '{name}' did not come back in time (ClusterGroupWaitDelay); others take its groups.");
            effects.node(Level::Warning, Component::Rcm, &name, text);
        }
        self.place_orphans(effects);
    }

    /// What is wanted online and ended with a paused node cannot start there again: it goes to another one.
    pub(super) fn leave_paused_nodes(&mut self, effects: &mut Effects) {
        let is_stranded = |group: &&Group| {
            let owner = self.nodes.get(&group.owner);
            owner.is_some_and(|n| n.state == NodeState::Up && n.paused && !n.leaving)
                && group.moving.is_none()
                && !group.held
                && !self.is_held_by_start(group.id)
                && self.resources_of(group.id).all(|r| !r.state.is_active() && r.state != ResourceState::Failed)
                && self.resources_of(group.id).any(|r| self.is_wanted(r))
        };
        let stranded: Vec<Guid> = self.groups.values().filter(is_stranded).map(|g| g.id).collect();
        for id in stranded {
            let Some(decision) = self.groups.get(&id).map(|group| placement::choose(self, group)) else { continue };
            if let Some(to) = decision.chosen {
                let mut why = vec!["its node is paused, and nothing of it runs there any more".to_owned()];
                why.extend(decision.sentences());
                self.begin_move(id, to, MoveKind::Drain, why, effects);
            }
        }
    }
}
