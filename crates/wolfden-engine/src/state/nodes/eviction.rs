//! Eviction: removes a node and every reference to it (reference 02.8).
//!
//! A running node stops first: its groups move away, its vote is taken, its service leaves, and
//! then it is evicted. So eviction is refused while a group has nowhere to go, or the other nodes
//! could not keep quorum.

use wolfden_api::codes::events::NM_NODE_EVICTED;
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::Batch;
use wolfden_api::{Level, Millis, NodeId, Refusal};

use super::network;
use super::replacement::WAIT_SECONDS_FACT;
use crate::quorum::{QuorumStatus, WitnessAccess, quorum_status, rebalance};
use crate::state::command::CommandOutput;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{ClusterState, Group, MoveKind, Node, NodeState};
use crate::state::policy::placement;
use crate::state::properties::{Timing, common};
use crate::{Change, Component};

impl ClusterState {
    /// EvictClusterNode.
    pub(in crate::state) fn evict_node(
        &mut self,
        id: NodeId,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let node = self.node(id)?;
        let name = node.config.name.clone();
        if self.nodes.len() == 1 {
            return Err(Refusal::new(
                win32::ERROR_CANT_EVICT_ACTIVE_NODE,
                format!("Node '{name}' is the last node. Destroy the cluster instead."),
            ));
        }
        if node.state != NodeState::Up && !node.fenced && node.incarnation != 0 {
            return Err(Refusal::new(
                win32::ERROR_CLUSTER_NODE_NOT_READY,
                format!(
                    "Node '{name}' is down, but is not fenced yet. Try again; after forced quorum, \
                     fencing takes as long as failure detection."
                ),
            ));
        }

        if self.quorum.forced_by == Some(id) {
            return Err(Refusal::new(
                win32::ERROR_CANT_EVICT_ACTIVE_NODE,
                format!(
                    "Node '{name}' has the only vote, because it has forced quorum. First start or \
                     evict the missing nodes, until a majority is present."
                ),
            ));
        }

        let is_up = node.state == NodeState::Up;
        let incarnation = node.incarnation;
        // Groups that wait for this node to restart may be placed elsewhere now.
        let is_free =
            |group: &Group| is_up || (self.waits_for_a_node(group) && !self.is_unmonitored(group));
        let can_move = |group: &Group| {
            is_free(group)
                && (group.awaits_host
                    || placement::choose_node(self, group, MoveKind::Drain).chosen.is_some())
        };
        let stuck = self.groups.values().filter(|g| g.owner == id && !can_move(g));
        let stuck_names: Vec<&str> = stuck.map(|g| g.config.name.as_str()).collect();
        if !stuck_names.is_empty() {
            return Err(Refusal::new(
                win32::ERROR_HOST_NODE_NOT_AVAILABLE,
                format!(
                    "Node '{name}' still owns groups that no other node can take: {}.",
                    stuck_names.join(", ")
                ),
            ));
        }

        if !is_up {
            self.remove_node(id, effects);
            return Ok(CommandOutput::Done);
        }

        // If no other node may vote at all, a rule of the configuration says so.
        let others_may_vote = self.nodes.values().any(|n| n.id != id && n.config.weight == 1);
        if others_may_vote && self.is_needed_for_quorum(id) {
            return Err(Refusal::new(
                win32::ERROR_CANT_EVICT_ACTIVE_NODE,
                format!(
                    "The cluster would lose quorum without the vote of node '{name}'. First start or \
                     evict the nodes that are down."
                ),
            ));
        }

        if let Some(node) = self.nodes.get_mut(&id).filter(|node| !node.evicting) {
            node.evicting = true;
            let text = format!("Node '{name}' is to be evicted: its service stops first.");
            effects.log_node(Level::Warning, Component::Node, &name, text);
            self.on_node_leaving(id, incarnation, true, effects)?;
        }
        Ok(CommandOutput::Pending)
    }

    /// Whether a node has a vote that the nodes which stay can neither take over nor do without.
    fn is_needed_for_quorum(&self, id: NodeId) -> bool {
        let mut votes = self.votes();
        if !votes.nodes.remove(&id).is_some_and(|vote| vote.dynamic) {
            return false;
        }

        let mut staying = self.up_nodes();
        staying.remove(&id);
        let is_hosted = self.quorum.witness.as_ref().is_some_and(|witness| witness.host.is_some());
        votes.nodes.retain(|node, _| !self.is_being_evicted(*node));
        // A witness that has neither a host nor a vote is not given one.
        votes.witness = votes.witness.filter(|witness| is_hosted || witness.dynamic);
        let access = if is_hosted { WitnessAccess::Owned } else { WitnessAccess::Unreachable };
        quorum_status(&rebalance(&votes, &staying, is_hosted), &staying, access)
            == QuorumStatus::Lost
    }

    /// Whether the node is to be evicted as soon as nothing runs on it.
    pub(crate) fn is_being_evicted(&self, id: NodeId) -> bool {
        self.nodes.get(&id).is_some_and(|node| node.evicting)
    }

    /// Removes the nodes being evicted that are now down, fenced and own no groups.
    pub(in crate::state) fn finish_evictions(&mut self, effects: &mut Effects) {
        let has_stopped = |node: &Node| {
            node.state != NodeState::Up
                && node.fenced
                && !self.groups.values().any(|g| g.owner == node.id)
        };
        let stopped: Vec<NodeId> =
            self.nodes.values().filter(|n| n.evicting && has_stopped(n)).map(|n| n.id).collect();
        for id in stopped {
            if self.nodes.len() > 1 {
                self.remove_node(id, effects);
            }
        }
    }

    /// Removes a node that runs nothing, and every reference to it.
    pub(in crate::state) fn remove_node(&mut self, id: NodeId, effects: &mut Effects) {
        let name = self.node_name(id);
        self.shutdown.awaited.remove(&id);
        for group in self.groups.values().filter(|group| group.owner == id) {
            self.cold_start.stop_waiting(group.id);
        }
        self.fail_over_groups_of(id, effects);

        let is_moving_here =
            |group: &&Group| group.moving.as_ref().is_some_and(|moving| moving.to == id);
        let incoming = self.groups.values().filter(is_moving_here).map(|group| group.id);
        for group_id in self.in_placement_order(incoming) {
            let Some(group) = self.groups.get(&group_id) else { continue };
            let kind = group.moving.as_ref().map_or(MoveKind::Manual, |moving| moving.kind);
            let next = placement::choose_node(self, group, kind).chosen.filter(|next| *next != id);

            let moving = self.groups.get_mut(&group_id).and_then(|group| group.moving.as_mut());
            if let Some(next) = next
                && let Some(moving) = moving
            {
                moving.to = next;
            } else {
                let _ = self.cancel_move(group_id, effects);
            }
        }

        let batch = Batch::at("").delete_tree(Object::Node(id).key());
        self.write_hive(network::delete_interfaces(batch, &self.hive, id), effects);
        self.nodes.remove(&id);
        self.outcomes.retain(|(node, _), _| *node != id);
        self.done_below.retain(|(node, _), _| *node != id);
        self.cold_start.started.remove(&id);
        self.lost_links.retain(|(a, b, _)| *a != id && *b != id);
        self.disconnected.retain(|(node, _)| *node != id);
        self.last_eviction_at = Some(effects.at);
        self.remove_node_from_owner_lists(id, effects);
        self.forget_library_errors_of_node(id);
        self.forget_node_id(id, effects);

        effects.log_event::<NM_NODE_EVICTED>(&[&name]).change = Some(Change::Deleted);
    }

    /// Clears the remaining references to an evicted node, whose id the next new node will get.
    fn forget_node_id(&mut self, id: NodeId, effects: &mut Effects) {
        for node in self.nodes.select_mut(|node| node.drain_target == Some(id)) {
            node.drain_target = None;
        }
        for group in self.groups.select_mut(|group| group.source_node == Some(id)) {
            group.source_node = None;
        }

        let mut properties =
            vec![(Object::Cluster, common::cluster::LOWER_QUORUM_PRIORITY_NODE_ID)];
        properties.extend(
            self.groups.keys().map(|group| (Object::Group(*group), common::group::DEFAULT_OWNER)),
        );
        for (object, name) in properties {
            if self.hive.dword(&object.key(), name) == Some(id.0) {
                self.write_hive(Batch::at(object.key()).delete_value(name), effects);
            }
        }
    }

    /// Refuses a new node within AddEvictDelay of an eviction. With a lab's timing, the delay
    /// applies only if the property is set, so that experiments need not wait.
    pub(super) fn check_add_evict_delay(
        &self,
        name: &str,
        effects: &Effects,
    ) -> Result<(), Refusal> {
        let is_set = self.hive.value("", common::cluster::ADD_EVICT_DELAY).is_some();
        if !is_set && self.config.timing() == Timing::Lab {
            return Ok(());
        }

        let delay = self.config.add_evict_delay;
        let Some(at) = self.last_eviction_at else { return Ok(()) };
        let remaining = Millis(delay.0.saturating_sub(effects.at.since(at).0));
        if remaining.0 == 0 {
            return Ok(());
        }

        let seconds = remaining.0.div_ceil(1000);
        let text = format!(
            "Node '{name}' cannot join yet: another node was recently evicted. Try again in \
             {seconds} s (AddEvictDelay)."
        );
        Err(Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_READY, text)
            .with_fact(WAIT_SECONDS_FACT, seconds))
    }
}
