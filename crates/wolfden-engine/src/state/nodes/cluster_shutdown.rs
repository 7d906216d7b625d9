//! Cluster-wide stop and restart (Stop-Cluster; reference 2.6, ClusterGroupWaitDelay).
//!
//! A node that stops alone hands its groups to the others. If all nodes did that, the groups would
//! pile up on the last one. So the request to stop is part of the state:
//!
//! 1. Every group goes offline on its owner, and no node leaves until all groups have, so quorum
//!    holds to the end. The quorum resource runs until then. Persistent states, owners and votes
//!    are unchanged.
//! 2. When the last resource has settled, the cluster has stopped: all nodes leave in one log
//!    entry, and each service exits on applying it.
//! 3. After the first node restarts, each group waits up to ClusterGroupWaitDelay for its previous
//!    owner. Then another node takes it.
//!
//! Starting a service while the others are stopping cancels the request: they leave individually,
//! and it takes over.

use clusreg::VecSet;
use serde::{Deserialize, Serialize};
use wolfden_api::{Guid, Level, NodeId, Time};

use crate::state::command::CommandOutput;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{
    ClusterState, Group, MoveKind, NodeState, Resource, ResourceState,
};
use crate::state::policy::locked_mode::Urgency;
use crate::state::policy::placement;
use crate::{Change, Component};

/// The state of a cluster-wide shutdown and of the restart after it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShutdownState {
    /// The cluster is being stopped.
    pub stopping: bool,
    /// Nodes that stopped with the cluster and have not started since: their groups wait for them.
    pub awaited: VecSet<NodeId>,
    /// When that wait ends. `None` while no node has started.
    pub wait_until: Option<Time>,
}

impl ClusterState {
    /// Stop-Cluster.
    pub(in crate::state) fn stop_cluster(&mut self, effects: &mut Effects) -> CommandOutput {
        if !self.nodes.values().any(|n| n.state == NodeState::Up) {
            return CommandOutput::Done;
        }
        if self.shutdown.stopping {
            return CommandOutput::Pending;
        }

        self.shutdown.stopping = true;
        // Every known incarnation must stop, including one that is cut off and reconnects before
        // the cluster has stopped.
        for node in self.nodes.select_mut(|n| n.incarnation != 0) {
            node.leaving = true;
            node.leaving_until = Some(effects.at + self.config.shutdown_timeout);
        }

        let text =
            "The cluster is shutting down: every group goes offline on the node that owns it.";
        effects.log(Level::Information, Component::Cs, None, text);
        for node in self.isolated_nodes().map(|id| self.node_name(id)).collect::<Vec<_>>() {
            let text = format!(
                "Groups may still run on the isolated node '{node}'; the cluster stops when their \
                 ResiliencyPeriod expires."
            );
            effects.log_node(Level::Warning, Component::Cs, &node, text);
        }

        let groups = self.in_placement_order(self.groups.keys().copied());
        for id in groups {
            let Some(group) = self.groups.get_mut(&id) else { continue };
            // Skip the drain check: nothing keeps running anyway.
            if group.drain.take().is_some() {
                let target =
                    self.groups.get(&id).and_then(|g| self.nodes.get(&g.owner)?.drain_target);
                self.drain_group(id, target, effects);
            }
            effects.touch(id);
        }
        CommandOutput::Pending
    }

    /// The quorum resource runs until everything else has stopped: its vote may be needed.
    pub(in crate::state) fn runs_until_cluster_stops(
        &self,
        resource: &Resource,
        group: &Group,
    ) -> bool {
        self.shutdown.stopping && group.moving.is_none() && self.is_quorum_resource(resource.id)
    }

    /// Completes the cluster shutdown once nothing runs any more.
    pub(in crate::state) fn finish_cluster_stop(&mut self, effects: &mut Effects) {
        if !self.shutdown.stopping {
            return;
        }

        let is_running = |r: &Resource| {
            r.state.is_active()
                && self
                    .groups
                    .get(&r.group)
                    .is_none_or(|group| !self.runs_until_cluster_stops(r, group))
        };
        if self.resources.values().any(is_running)
            || self.groups.values().any(|g| g.moving.is_some())
        {
            return;
        }

        self.shutdown.stopping = false;
        self.shutdown.wait_until = None;
        for node in self.nodes.values_mut() {
            node.leaving_until = None;
        }

        // A node that is still cut off learns of the shutdown only after the next start, and should
        // join then.
        for node in self.nodes.select_mut(|n| n.state == NodeState::Down && n.leaving) {
            node.leaving = false;
        }
        for node in self.nodes.select_mut(|n| n.state == NodeState::Up) {
            node.state = NodeState::Down;
            // The node is not fenced yet: its service exits a moment later.
            node.fenced = false;
            node.down_at = effects.index;
            self.shutdown.awaited.insert(node.id);
        }

        let remaining: Vec<Guid> =
            self.resources.values().filter(|r| r.state.is_active()).map(|r| r.id).collect();
        for id in remaining {
            self.mark_resource_lost(id, effects);
        }
        if let Some(witness) = &mut self.quorum.witness {
            witness.host = None;
        }

        effects.log(Level::Information, Component::Cs, None, "The cluster has stopped.").change =
            Some(Change::ClusterStopped);
    }

    /// Marks a node that left during a cluster shutdown as awaited, like the others.
    pub(super) fn mark_awaited_if_cluster_stops(&mut self, node: NodeId) {
        if self.shutdown.stopping {
            self.shutdown.awaited.insert(node);
        }
    }

    /// The nodes that keep their votes: those that are up, and those that stopped with the cluster
    /// and may be restarting.
    #[must_use]
    pub(crate) fn present_nodes(&self) -> VecSet<NodeId> {
        let may_return = |id: &&NodeId| {
            self.nodes.get(id).is_some_and(|n| n.state == NodeState::Down && !n.fenced)
        };
        let mut present = self.up_nodes();
        present.extend(self.shutdown.awaited.iter().filter(may_return));
        present
    }

    /// Whether the node stopped with the cluster, so that its groups wait for it.
    pub(super) fn is_awaited(&self, node: NodeId) -> bool {
        self.shutdown.awaited.contains(&node)
    }

    /// Whether a group waits for its stopped owner. The quorum resource's group never does, because
    /// the witness is needed.
    pub(in crate::state) fn waits_for_owner(&self, group: &Group) -> bool {
        let has_quorum_resource = self.quorum_resource().is_some_and(|r| r.group == group.id);
        group.moving.is_none() && self.is_awaited(group.owner) && !has_quorum_resource
    }

    /// Stops waiting for a node that has started, and cancels a cluster shutdown that is still in
    /// progress.
    pub(super) fn on_node_restarted(&mut self, id: NodeId, effects: &mut Effects) {
        self.shutdown.awaited.remove(&id);
        if std::mem::take(&mut self.shutdown.stopping) {
            let name = self.node_name(id);
            let text = format!(
                "Node '{name}' has started before the cluster had stopped completely: the shutdown \
                 is cancelled."
            );
            effects.log(Level::Warning, Component::Cs, None, text);
            // Groups that were to stop in place may move now, including that of the quorum
            // resource.
            for group in self.groups.keys() {
                effects.touch(*group);
            }
        }

        if self.shutdown.awaited.is_empty() {
            self.shutdown.wait_until = None;
        } else {
            self.shutdown.wait_until.get_or_insert(effects.at + self.config.group_wait_delay);
        }
    }

    /// Logs that the groups of a node that stopped with the cluster are waiting for it.
    pub(super) fn log_awaited_node(&self, id: NodeId, effects: &mut Effects) {
        let name = self.node_name(id);
        let text = format!("Node '{name}' has not come back yet; its groups wait for it.");
        let seconds = self.config.group_wait_delay.0 / 1000;
        effects.log_node(Level::Warning, Component::Rcm, &name, text).reasons = vec![format!(
            "it owned them when the cluster was stopped; ClusterGroupWaitDelay is {seconds} s"
        )];
    }

    /// Stops waiting for previous owners once ClusterGroupWaitDelay has expired, and places their
    /// groups.
    pub(in crate::state) fn expire_owner_wait(&mut self, effects: &mut Effects) {
        if self.shutdown.wait_until.is_none_or(|until| until > effects.at) {
            return;
        }

        self.shutdown.wait_until = None;
        for node in std::mem::take(&mut self.shutdown.awaited) {
            let name = self.node_name(node);
            let text = format!(
                "Node '{name}' did not come back in time (ClusterGroupWaitDelay); other nodes take \
                 over its groups."
            );
            effects.log_node(Level::Warning, Component::Rcm, &name, text);
        }
        self.place_orphans(effects);
    }

    /// Moves groups that should be online but have stopped on a paused node, where they cannot
    /// restart.
    pub(in crate::state) fn move_stranded_groups_off_paused_nodes(
        &mut self,
        effects: &mut Effects,
    ) {
        let is_idle = |r: &Resource| !r.state.is_active() && r.state != ResourceState::Failed;
        let is_stranded = |group: &&Group| {
            let owner = self.nodes.get(&group.owner);
            owner.is_some_and(|n| n.state == NodeState::Up && n.paused && !n.leaving)
                && group.moving.is_none()
                && !group.held
                && !self.is_held_by_cold_start(group.id)
                // The quorum resource alone does start on a paused node.
                && self.resources_of(group.id).all(|r| is_idle(r) || self.is_quorum_resource(r.id))
                && self.resources_of(group.id).any(|r| is_idle(r) && self.is_wanted(r))
        };
        let stranded =
            self.in_placement_order(self.groups.values().filter(is_stranded).map(|g| g.id));

        for id in stranded {
            let Some(group) = self.groups.get(&id) else { continue };
            let decision = placement::choose_node(self, group, MoveKind::Drain);
            if let Some(to) = decision.chosen {
                let mut reasons = vec![
                    "its node is paused, and none of its resources is running there".to_owned(),
                ];
                reasons.extend(decision.reasons());
                self.begin_move(id, to, MoveKind::Drain, Urgency::Recovery, reasons, effects);
            }
        }
    }
}
