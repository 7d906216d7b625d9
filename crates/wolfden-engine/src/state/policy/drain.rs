//! Pause, drain and resume of a node (reference 2.8).
//!
//! A paused node keeps its running groups, but nothing can be brought online there and nothing
//! moves there; that survives restarts. A drain moves every group away as well, and the node
//! remembers which, so that a resume can bring them back.
//!
//! Resources with CLUS_CHAR_VETO_DRAIN are consulted before their group moves. A veto, like a
//! locked resource, keeps the group in place; the other groups still move, and the drain ends as
//! Failed (event 1677). A node whose service is stopping skips this, since nothing can keep running
//! there.
//!
//! A forced drain ignores vetoes and locks, and moves even a group that no other node can
//! host (`host_search`).

use clusreg::VecSet;
use wolfden_api::codes::events::{EVENT_NODE_DRAIN_FAILED, RCM_DRAIN_MOVE_FAILED};
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{DrainMode, Failback, Guid, Level, NodeId, Refusal};

use super::characteristics::VETO_DRAIN;
use super::locked_mode::Urgency;
use super::placement;
use crate::state::command::CommandOutput;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{
    ClusterState, DrainCheck, DrainStatus, Group, MoveKind, Node, NodeState, Resource,
};
use crate::{Change, Component};

impl ClusterState {
    /// PauseClusterNode(Ex).
    pub(in crate::state) fn pause_node(
        &mut self,
        id: NodeId,
        drain: DrainMode,
        target: Option<NodeId>,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let node = self.node(id)?;
        let name = node.config.name.clone();
        check_not_down(node, "paused")?;
        if drain != DrainMode::None {
            self.check_can_drain(node, target)?;
        } else if node.paused {
            return Ok(CommandOutput::Done);
        }

        self.write_hive(
            Batch::at(Object::Node(id).key()).set_value("Paused", Value::dword(1)),
            effects,
        );
        if let Some(node) = self.nodes.get_mut(&id) {
            // The list outlives restarts and repeated drains, until the node is resumed.
            if !node.paused {
                node.drained.clear();
            }
            node.paused = true;
            node.drain_target = target;
            node.drain = if drain == DrainMode::None {
                DrainStatus::NotInitiated
            } else {
                DrainStatus::InProgress
            };
            node.is_drain_forced = drain == DrainMode::Forced;
        }

        let text = format!("Node '{name}' is paused.");
        effects.log_node(Level::Information, Component::Rcm, &name, text).change =
            Some(Change::Paused(true));
        if drain == DrainMode::None {
            return Ok(CommandOutput::Done);
        }

        self.drain_groups(id, target, effects);
        self.update_drain_status(id, effects);
        // A drain is reported as pending even if there was nothing to move (MS-CMRP 3.1.4.2.125).
        Ok(CommandOutput::Pending)
    }

    /// The refusals of MS-CMRP 3.1.4.2.125 and 3.1.4.2.126.
    fn check_can_drain(&self, node: &Node, target: Option<NodeId>) -> Result<(), Refusal> {
        let name = &node.config.name;
        let refuse = |code, text: String| Err(Refusal::new(code, text).with_fact("Node", name));
        let can_take_groups = |other: &Node| {
            other.id != node.id && other.state == NodeState::Up && !other.paused && !other.leaving
        };

        if node.drain == DrainStatus::InProgress {
            let text = format!(
                "Node '{name}' is already being drained. Wait for the drain to finish, or resume \
                 the node."
            );
            return refuse(win32::ERROR_CLUSTER_NODE_DRAIN_IN_PROGRESS, text);
        }

        let target = target.map(|id| self.node(id)).transpose()?;
        if let Some(target) = target
            && !can_take_groups(target)
        {
            let is_itself = target.id == node.id;
            let code = if is_itself {
                win32::ERROR_INVALID_TARGET_HANDLE
            } else {
                win32::ERROR_HOST_NODE_NOT_AVAILABLE
            };
            let target = &target.config.name;
            let text = format!(
                "Node '{target}' cannot take the groups: it must be another node, up and not \
                 paused."
            );
            return refuse(code, text);
        }

        if !self.nodes.values().any(can_take_groups) {
            let text = format!(
                "No other node is up to take the groups of '{name}'. Start or resume one first."
            );
            return refuse(win32::ERROR_CLUSTER_NODE_DOWN, text);
        }
        Ok(())
    }

    /// Starts moving every group off a node, first asking the resources that may veto. Groups that
    /// cannot move stay.
    pub(in crate::state) fn drain_groups(
        &mut self,
        id: NodeId,
        target: Option<NodeId>,
        effects: &mut Effects,
    ) {
        let groups =
            self.in_placement_order(self.groups.values().filter(|g| g.owner == id).map(|g| g.id));
        for group_id in groups {
            self.attribute_group(group_id, effects);
            let Some(group) = self.groups.get(&group_id) else { continue };
            if group.moving.as_ref().is_some_and(|m| m.to != id) {
                self.record_drained_group(id, group_id);
                continue;
            }
            let urgency = self.drain_urgency(id);
            let is_decided =
                urgency == Urgency::Forced || self.lock_against_move(group, urgency).is_some();
            let may_veto = |r: &&Resource| r.has_characteristic(VETO_DRAIN) && r.state.is_active();
            let waiting: VecSet<Guid> =
                self.resources_of(group_id).filter(may_veto).map(|r| r.id).collect();
            if is_decided || waiting.is_empty() {
                self.drain_group(group_id, target, effects);
            } else if let Some(group) = self.groups.get_mut(&group_id) {
                group.drain = Some(DrainCheck { round: effects.index, waiting });
            }
        }
    }

    /// Moves one group off its draining node: to `target` if the drain names one, else to the best
    /// node. If `target` cannot take the group, only a forced drain moves it elsewhere (MS-CMRP
    /// 3.1.4.2.126).
    pub(in crate::state) fn drain_group(
        &mut self,
        group_id: Guid,
        target: Option<NodeId>,
        effects: &mut Effects,
    ) {
        let Some(group) = self.groups.get(&group_id) else { return };
        let from = group.owner;
        let urgency = self.drain_urgency(from);
        if let Some(lock) = self.lock_against_move(group, urgency) {
            self.log_drain_blocked(group_id, lock, effects);
            return;
        }

        let decision = placement::choose_node(self, group, MoveKind::Drain);
        let mut reasons = decision.reasons();
        let (chosen, failure) = match target.map(|to| (to, self.cannot_take_reason(group, to))) {
            None => (decision.chosen, "no node can take it"),
            Some((_, None)) => {
                reasons = vec!["the drain names this node as its target".to_owned()];
                (target, "")
            }
            Some((to, Some(obstacle))) => {
                let chosen = if self.must_leave_owner(group) { decision.chosen } else { None };
                if chosen.is_none() {
                    reasons = vec![format!("{} {obstacle}", self.node_name(to))];
                }
                (chosen, "the target of the drain cannot take it")
            }
        };

        match chosen.or_else(|| self.fallback_owner_for_drain(group, target)) {
            Some(to) => {
                self.record_drained_group(from, group_id);
                self.begin_move(group_id, to, MoveKind::Drain, urgency, reasons, effects);
            }
            None => self.log_drain_move_failed(group_id, failure, reasons, effects),
        }
    }

    fn drain_urgency(&self, id: NodeId) -> Urgency {
        let is_stopping = self.nodes.get(&id).is_some_and(|node| node.leaving);
        if is_stopping || self.is_drained_by_force(id) {
            Urgency::Forced
        } else {
            Urgency::Optional
        }
    }

    pub(super) fn is_drained_by_force(&self, id: NodeId) -> bool {
        self.nodes
            .get(&id)
            .is_some_and(|node| node.drain == DrainStatus::InProgress && node.is_drain_forced)
    }

    /// Whether a drain moves the group wherever it can: the drain is forced, or the group cannot
    /// run here either.
    fn must_leave_owner(&self, group: &Group) -> bool {
        group.awaits_host || self.is_drained_by_force(group.owner)
    }

    /// Where a group goes that must leave its owner although no node can host it; `None` if it
    /// stays.
    pub(super) fn fallback_owner_for_drain(
        &self,
        group: &Group,
        target: Option<NodeId>,
    ) -> Option<NodeId> {
        if !self.must_leave_owner(group) {
            return None;
        }
        let fallback = placement::choose_fallback_owner(self, group, MoveKind::Drain, target);
        fallback.filter(|id| self.nodes.get(id).is_some_and(|node| !node.paused))
    }

    pub(super) fn log_drain_blocked(&mut self, group: Guid, reason: String, effects: &mut Effects) {
        self.log_drain_move_failed(group, &reason, vec![reason.clone()], effects);
    }

    fn log_drain_move_failed(
        &self,
        group: Guid,
        reason: &str,
        reasons: Vec<String>,
        effects: &mut Effects,
    ) {
        let Some(name) = self.groups.get(&group).map(|group| &group.config.name) else { return };
        let owner = self.owner_name(group);
        effects.log_event_on::<RCM_DRAIN_MOVE_FAILED>(owner, &[name, reason]).reasons = reasons;
    }

    /// Handles a resource's response to the drain check.
    pub(in crate::state) fn on_drain_check_response(
        &mut self,
        id: Guid,
        round: u64,
        code: u32,
        effects: &mut Effects,
    ) {
        let Some(resource) = self.resources.get(&id) else { return };
        let group_id = resource.group;
        let name = resource.config.name.clone();
        let Some(group) = self.groups.get_mut(&group_id) else { return };
        let Some(check) = group.drain.as_mut().filter(|check| check.round == round) else { return };
        if !check.waiting.remove(&id) {
            return;
        }

        // A library that does not implement the drain check does not veto.
        if !matches!(code, win32::ERROR_SUCCESS | win32::ERROR_INVALID_FUNCTION) {
            let owner = group.owner;
            group.drain = None;
            self.log_drain_blocked(
                group_id,
                format!("resource '{name}' vetoes it with {code}"),
                effects,
            );
            self.update_drain_status(owner, effects);
        }
        effects.touch(group_id);
    }

    /// Moves the group once every resource that may veto has responded or left the group.
    pub(super) fn finish_drain_check(&mut self, id: Guid, effects: &mut Effects) {
        let is_still_in_group = |state: &ClusterState, resource: &Guid| {
            state.resources.get(resource).is_some_and(|r| r.group == id)
        };
        let Some(group) = self.groups.get(&id) else { return };
        let Some(check) = &group.drain else { return };
        if check.waiting.iter().any(|resource| is_still_in_group(self, resource)) {
            return;
        }

        let owner = group.owner;
        if let Some(group) = self.groups.get_mut(&id) {
            group.drain = None;
        }
        let target = self.nodes.get(&owner).and_then(|node| node.drain_target);
        self.drain_group(id, target, effects);
        self.update_drain_status(owner, effects);
    }

    fn record_drained_group(&mut self, node: NodeId, group: Guid) {
        if let Some(node) = self.nodes.get_mut(&node)
            && !node.drained.contains(&group)
        {
            node.drained.push(group);
        }
    }

    /// Marks the drain Completed or Failed once no group of the node is still moving.
    pub(in crate::state) fn update_drain_status(&mut self, id: NodeId, effects: &mut Effects) {
        let Some(node) = self.nodes.get(&id) else { return };
        if node.drain != DrainStatus::InProgress {
            return;
        }

        let remaining: Vec<&str> = self
            .groups
            .values()
            .filter(|g| g.owner == id)
            .map(|g| g.config.name.as_str())
            .collect();
        let is_moving = self
            .groups
            .values()
            .any(|g| g.owner == id && (g.moving.is_some() || g.drain.is_some() || g.deleting));
        if is_moving {
            return;
        }

        let name = node.config.name.clone();
        let status = if remaining.is_empty() {
            effects.log_node(
                Level::Information,
                Component::Rcm,
                &name,
                format!("Node '{name}' is drained."),
            );
            DrainStatus::Completed
        } else {
            effects.log_event::<EVENT_NODE_DRAIN_FAILED>(&[&name, &remaining.join(", ")]);
            DrainStatus::Failed
        };
        if let Some(node) = self.nodes.get_mut(&id) {
            node.drain = status;
        }
    }

    /// ResumeClusterNodeEx.
    pub(in crate::state) fn resume_node(
        &mut self,
        id: NodeId,
        failback: Failback,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let node = self.node(id)?;
        let name = node.config.name.clone();
        check_not_down(node, "resumed")?;
        if !node.paused {
            return Err(Refusal::new(
                win32::ERROR_CLUSTER_NODE_NOT_PAUSED,
                format!("Node '{name}' is not paused."),
            ));
        }

        self.write_hive(Batch::at(Object::Node(id).key()).delete_value("Paused"), effects);
        let mut drained = Vec::new();
        if let Some(node) = self.nodes.get_mut(&id) {
            node.paused = false;
            node.drain = DrainStatus::NotInitiated;
            node.drain_target = None;
            drained = std::mem::take(&mut node.drained);
        }

        let text = format!("Node '{name}' is resumed.");
        effects.log_node(Level::Information, Component::Rcm, &name, text).change =
            Some(Change::Paused(false));
        for group in self.groups.select_mut(|g| g.owner == id) {
            group.drain = None;
            effects.touch(group.id);
        }

        match failback {
            Failback::None => {}
            Failback::Immediate => {
                for group_id in drained {
                    let Some(group) = self.groups.get(&group_id) else { continue };
                    let is_still_leaving = group.owner == id
                        && group.moving.as_ref().is_some_and(|m| m.kind == MoveKind::Drain);
                    if is_still_leaving {
                        self.cancel_move(group_id, effects)?;
                    } else if group.owner != id
                        && group.moving.is_none()
                        && self.cannot_take_reason(group, id).is_none()
                    {
                        let reasons = vec![format!(
                            "the drain of '{name}' had moved it away; FailbackGroupsImmediately"
                        )];
                        self.begin_move(
                            group_id,
                            id,
                            MoveKind::Failback,
                            Urgency::Optional,
                            reasons,
                            effects,
                        );
                    }
                }
            }
            Failback::Policy => self.fail_back_to_resumed_node(id, effects),
        }

        self.place_orphans(effects);
        self.move_stranded_groups_off_paused_nodes(effects);
        Ok(CommandOutput::Done)
    }
}

/// Refuses to pause or resume a node that is down (MS-CMRP 3.1.4.2.70, 3.1.4.2.127). An isolated
/// node still runs groups.
fn check_not_down(node: &Node, action: &str) -> Result<(), Refusal> {
    if node.state == NodeState::Up || node.isolated_since.is_some() {
        return Ok(());
    }
    let name = &node.config.name;
    let text = format!("Node '{name}' is not up, so it cannot be {action}. Start it first.");
    Err(Refusal::new(win32::ERROR_CLUSTER_NODE_DOWN, text).with_fact("Node", name))
}
