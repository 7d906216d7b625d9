//! Pause, drain and resume of a node (reference 2.8).
//!
//! A paused node keeps its running groups, but nothing can be brought online there and nothing moves there; that
//! survives restarts. A drain moves every group away as well, and the node remembers which, so that a resume can bring
//! them back.
//!
//! Resources with CLUS_CHAR_VETO_DRAIN are consulted before their group moves. A veto, like a locked resource, keeps
//! the group in place; the other groups still move, and the drain ends as Failed (event 1677). A node whose service is
//! stopping skips this, since nothing can keep running there.

use clusreg::{Batch, Value, VecSet};

use super::characteristics::VETO_DRAIN;
use super::command::{Answer, Failback};
use super::effects::Effects;
use super::objects::{ClusterState, DrainAsks, DrainStatus, MoveKind, NodeState, Resource};
use super::placement;
use crate::{Change, Component, Level};
use crate::{Guid, NodeId};
use crate::{Refusal, code};

/// What a resource answers that has nothing against a drain.
const NO_OBJECTION: u32 = 0;
/// ERROR_INVALID_FUNCTION: it does not know the question.
const NOT_INTERESTED: u32 = 1;

impl ClusterState {
    /// PauseClusterNode(Ex).
    pub(super) fn pause_node(
        &mut self,
        id: NodeId,
        drain: bool,
        target: Option<NodeId>,
        effects: &mut Effects,
    ) -> Result<Answer, Refusal> {
        let node = self.node(id)?;
        let name = node.config.name.clone();
        if node.drain == DrainStatus::InProgress {
            return Err(Refusal::new(
                code::ERROR_CLUSTER_NODE_DRAIN_IN_PROGRESS,
                format!("Node '{name}' is being drained already. Wait for it, or resume the node."),
            ));
        }
        if let Some(target) = target {
            let there = self.node(target)?;
            if there.state != NodeState::Up || there.paused || target == id {
                return Err(Refusal::new(
                    code::ERROR_HOST_NODE_NOT_AVAILABLE,
                    format!(
                        "Node '{}' cannot take the groups: it must be another node, up and not paused.",
                        there.config.name
                    ),
                ));
            }
        }
        self.write(Batch::at(format!("Nodes\\{id}")).set_value("Paused", Value::dword(1)), effects);
        if let Some(node) = self.nodes.get_mut(&id) {
            node.paused = true;
            node.drained.clear();
            node.drain_target = target;
            node.drain = if drain { DrainStatus::InProgress } else { DrainStatus::NotInitiated };
        }
        let text = format!("Node '{name}' is paused.");
        effects.node(Level::Information, Component::Rcm, &name, text).change = Some(Change::Paused(true));
        if !drain {
            return Ok(Answer::Done);
        }
        self.drive_groups_off(id, target, effects);
        self.drain_step(id, effects);
        let done = self.node(id)?.drain != DrainStatus::InProgress;
        Ok(if done { Answer::Done } else { Answer::Pending })
    }

    /// Starts to move every group of a node away. What cannot move stays.
    pub(super) fn drive_groups_off(&mut self, id: NodeId, target: Option<NodeId>, effects: &mut Effects) {
        let mut groups: Vec<Guid> = self.groups.values().filter(|g| g.owner == id).map(|g| g.id).collect();
        self.sort_by_priority(&mut groups);
        for group_id in groups {
            let Some(group) = self.groups.get(&group_id) else { continue };
            if group.moving.as_ref().is_some_and(|m| m.to != id) {
                self.remember_drained(id, group_id);
                continue;
            }
            if self.nodes.get(&id).is_some_and(|node| node.leaving) {
                self.drive_off(group_id, target, effects);
                continue;
            }
            if group.config.locked_from_moving {
                self.stays_in_drain(group_id, "LockedFromMoving is 1".to_owned(), effects);
                continue;
            }
            if let Some(locked) = self.locked_of(group_id) {
                let why = format!("'{}' is locked by its library", locked.config.name);
                self.stays_in_drain(group_id, why, effects);
                continue;
            }
            let has_say = |r: &&Resource| r.is_said_to(VETO_DRAIN) && r.state.is_active();
            let waiting: VecSet<Guid> = self.resources_of(group_id).filter(has_say).map(|r| r.id).collect();
            if waiting.is_empty() {
                self.drive_off(group_id, target, effects);
            } else if let Some(group) = self.groups.get_mut(&group_id) {
                group.drain = Some(DrainAsks { round: effects.index, waiting });
            }
        }
    }

    /// Nothing stands against it: the group moves, if a node can take it.
    pub(super) fn drive_off(&mut self, group_id: Guid, target: Option<NodeId>, effects: &mut Effects) {
        let Some(group) = self.groups.get(&group_id) else { return };
        let wished = target.filter(|to| self.cannot_host(group, *to).is_none());
        let (from, decision) = (group.owner, placement::choose(self, group));
        let mut why = decision.sentences();
        if wished.is_some() {
            why.insert(0, "the drain names this node as its target".to_owned());
        }
        match wished.or(decision.chosen) {
            Some(to) => {
                self.remember_drained(from, group_id);
                self.begin_move(group_id, to, MoveKind::Drain, why, effects);
            }
            None => self.tell_stays(group_id, "no node can take it", why, effects),
        }
    }

    fn stays_in_drain(&mut self, group: Guid, why: String, effects: &mut Effects) {
        self.tell_stays(group, &why, vec![why.clone()], effects);
    }

    fn tell_stays(&self, group: Guid, reason: &str, why: Vec<String>, effects: &mut Effects) {
        let Some(name) = self.groups.get(&group).map(|group| &group.config.name) else { return };
        effects.event::<1137>(&[name, reason]).why = why;
    }

    /// A resource was asked whether its group may be drained.
    pub(super) fn drain_answered(&mut self, id: Guid, round: u64, code: u32, effects: &mut Effects) {
        let Some(resource) = self.resources.get(&id) else { return };
        let (group_id, name) = (resource.group, resource.config.name.clone());
        let Some(group) = self.groups.get_mut(&group_id) else { return };
        let Some(asks) = group.drain.as_mut().filter(|asks| asks.round == round) else { return };
        if !asks.waiting.remove(&id) {
            return;
        }
        if !matches!(code, NO_OBJECTION | NOT_INTERESTED) {
            let owner = group.owner;
            group.drain = None;
            self.stays_in_drain(group_id, format!("resource '{name}' vetoes it with {code}"), effects);
            self.drain_step(owner, effects);
        }
        effects.touch(group_id);
    }

    /// All resources that had a say have spoken, or are gone: the group moves.
    pub(super) fn finish_drain_asks(&mut self, id: Guid, effects: &mut Effects) {
        let is_left =
            |state: &ClusterState, resource: &Guid| state.resources.get(resource).is_some_and(|r| r.group == id);
        let Some(group) = self.groups.get(&id) else { return };
        let Some(asks) = &group.drain else { return };
        if asks.waiting.iter().any(|resource| is_left(self, resource)) {
            return;
        }
        let owner = group.owner;
        if let Some(group) = self.groups.get_mut(&id) {
            group.drain = None;
        }
        let target = self.nodes.get(&owner).and_then(|node| node.drain_target);
        self.drive_off(id, target, effects);
        self.drain_step(owner, effects);
    }

    fn remember_drained(&mut self, node: NodeId, group: Guid) {
        if let Some(node) = self.nodes.get_mut(&node) {
            node.drained.push(group);
        }
    }

    /// A group left the node, or could not: is the drain over?
    pub(super) fn drain_step(&mut self, id: NodeId, effects: &mut Effects) {
        let Some(node) = self.nodes.get(&id) else { return };
        if node.drain != DrainStatus::InProgress {
            return;
        }
        let left: Vec<&str> = self.groups.values().filter(|g| g.owner == id).map(|g| g.config.name.as_str()).collect();
        let is_moving = self.groups.values().any(|g| g.owner == id && (g.moving.is_some() || g.drain.is_some()));
        if is_moving {
            return;
        }
        let name = node.config.name.clone();
        let status = if left.is_empty() {
            effects.node(Level::Information, Component::Rcm, &name, format!("Node '{name}' is drained."));
            DrainStatus::Completed
        } else {
            effects.event::<1677>(&[&name, &left.join(", ")]);
            DrainStatus::Failed
        };
        if let Some(node) = self.nodes.get_mut(&id) {
            node.drain = status;
        }
    }

    /// ResumeClusterNodeEx.
    pub(super) fn resume_node(
        &mut self,
        id: NodeId,
        failback: Failback,
        effects: &mut Effects,
    ) -> Result<Answer, Refusal> {
        let node = self.node(id)?;
        let name = node.config.name.clone();
        if !node.paused {
            return Err(Refusal::new(code::ERROR_CLUSTER_NODE_NOT_PAUSED, format!("Node '{name}' is not paused.")));
        }
        self.write(Batch::at(format!("Nodes\\{id}")).delete_value("Paused"), effects);
        let mut drained = Vec::new();
        if let Some(node) = self.nodes.get_mut(&id) {
            node.paused = false;
            node.drain = DrainStatus::NotInitiated;
            node.drain_target = None;
            drained = std::mem::take(&mut node.drained);
        }
        let text = format!("Node '{name}' is resumed.");
        effects.node(Level::Information, Component::Rcm, &name, text).change = Some(Change::Paused(false));
        for group in self.groups.choose_mut(|g| g.owner == id) {
            group.drain = None;
            effects.touch(group.id);
        }
        match failback {
            Failback::None => {}
            Failback::Immediate => {
                for group_id in drained {
                    let Some(group) = self.groups.get(&group_id) else { continue };
                    if group.owner != id && group.moving.is_none() && self.cannot_host(group, id).is_none() {
                        let why = vec![format!("the drain of '{name}' had moved it away; FailbackGroupsImmediately")];
                        self.begin_move(group_id, id, MoveKind::Failback, why, effects);
                    }
                }
            }
            Failback::Policy => {
                for group_id in drained {
                    self.consider_failback(group_id, effects);
                }
            }
        }
        self.place_orphans(effects);
        self.leave_paused_nodes(effects);
        Ok(Answer::Done)
    }
}
