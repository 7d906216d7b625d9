//! Moving a group: manually, by failover, or on loss of its node (reference 2.6, 2.7).
//!
//! A move has three steps: the group's resources go offline in reverse dependency order; once none
//! is active, one update changes the owner; the resources come online there as their persistent
//! states say. There is no fourth step: what happens to the resources on the new owner is ordinary
//! policy.

use clusreg::VecSet;
use wolfden_api::codes::events::RCM_EVENT_EXITED_QUEUING;
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, Level, Millis, NodeId, Refusal};

use super::call_arguments::Scope;
use super::locked_mode::Urgency;
use super::placement::{self, PlacementDecision};
use crate::Change;
use crate::state::command::CommandOutput;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{
    ClusterState, Group, Move, MoveKind, NodeState, Resource, ResourceState,
};
use crate::state::properties::common;
use crate::wording::times;

/// The result of an attempt to fail a group over.
pub(super) enum FailoverResult {
    /// It moves.
    Moving,
    /// It cannot, for these reasons.
    Refused(Vec<String>),
}

impl MoveKind {
    /// The name that the cluster log of Windows uses.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            MoveKind::Manual => "MoveType::Manual",
            MoveKind::Failure => "MoveType::Failure",
            MoveKind::NodeDown => "MoveType::NodeDown",
            MoveKind::Drain => "MoveType::Drain",
            MoveKind::Failback => "MoveType::Failback",
        }
    }
}

impl ClusterState {
    /// The group's effective FailoverThreshold. The default is one less than the number of nodes.
    #[must_use]
    pub fn failover_threshold(&self, group: &Group) -> u32 {
        let nodes = u32::try_from(self.nodes.len()).unwrap_or(u32::MAX);
        group.config.failover_threshold.unwrap_or_else(|| nodes.saturating_sub(1))
    }

    /// A resource of the group failed too often: fails the group over, if its budget and the other
    /// nodes allow it.
    pub(super) fn try_failover(
        &mut self,
        id: Guid,
        kind: MoveKind,
        mut reasons: Vec<String>,
        effects: &mut Effects,
    ) -> FailoverResult {
        let threshold = self.groups.get(&id).map_or(0, |group| self.failover_threshold(group));
        let lock =
            self.groups.get(&id).and_then(|group| self.lock_against_move(group, Urgency::Recovery));
        let Some(group) = self.groups.get_mut(&id) else {
            return FailoverResult::Refused(Vec::new());
        };
        if group.moving.is_some() {
            return FailoverResult::Moving;
        }
        if let Some(lock) = lock {
            reasons.push(lock);
            return FailoverResult::Refused(reasons);
        }

        let period = group.config.failover_period;
        while group.failovers.front().is_some_and(|first| effects.at.since(*first) >= period) {
            group.failovers.pop_front();
        }

        let failover_count = group.failovers.len();
        let budget = format!(
            "FailoverThreshold is {threshold}, and the group has failed over {} within its \
             FailoverPeriod of {} h (node failures are not counted)",
            times(failover_count),
            period.0 / 3_600_000
        );
        reasons.push(budget);
        if failover_count >= usize::try_from(threshold).unwrap_or(usize::MAX) {
            return FailoverResult::Refused(reasons);
        }

        let Some(group) = self.groups.get(&id) else { return FailoverResult::Refused(reasons) };
        let decision = placement::choose_node(self, group, kind);
        reasons.extend(decision.reasons());
        let Some(to) = decision.chosen else { return FailoverResult::Refused(reasons) };

        if let Some(group) = self.groups.get_mut(&id) {
            group.failovers.push_back(effects.at);
        }
        self.begin_move(id, to, kind, Urgency::Recovery, reasons, effects);
        FailoverResult::Moving
    }

    /// Starts a move, unless a lock prevents it. From now on nothing of the group is wanted on its
    /// present owner.
    pub(in crate::state) fn begin_move(
        &mut self,
        id: Guid,
        to: NodeId,
        kind: MoveKind,
        urgency: Urgency,
        reasons: Vec<String>,
        effects: &mut Effects,
    ) {
        if self.groups.get(&id).is_none_or(|group| self.lock_against_move(group, urgency).is_some())
        {
            return;
        }

        let to_name = self.node_name(to);
        self.set_options(Scope::Group(id), None);
        self.attribute_group(id, effects);
        let Some(group) = self.groups.get_mut(&id) else { return };
        group.moving = Some(Move { to, kind, is_return: false });
        group.source_node = None;
        group.drain = None;
        // A failback that waits for its window is still wanted after a failover or a drain.
        if matches!(kind, MoveKind::Manual | MoveKind::Failback) {
            group.failback_at = None;
        }

        let name = group.config.name.clone();
        let level = if kind == MoveKind::Manual { Level::Information } else { Level::Warning };
        let text = format!(
            "rcm::RcmGroup::Move: moving group '{name}' to '{to_name}', {}: bringing it offline \
             first.",
            kind.name()
        );
        let notice = effects.log_group(level, &name, text);
        notice.reasons = reasons;
        notice.change = Some(Change::MoveStarted(kind));
        effects.touch(id);
    }

    /// CancelClusterGroupOperation: a move that has not changed the owner is given up, and the
    /// group goes back to what its persistent states say (reference 2.7). An Offline that is under
    /// way for it is cancelled, as far as its library can.
    pub(in crate::state) fn cancel_move(
        &mut self,
        id: Guid,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let group = self.group(id)?;
        let name = group.config.name.clone();
        let owner = group.owner;
        let Some(group) = self.groups.get_mut(&id).filter(|group| group.moving.is_some()) else {
            let text = format!("Group '{name}' is not moving, so there is nothing to cancel.");
            return Err(Refusal::new(win32::ERROR_INVALID_STATE, text).with_fact("Group", name));
        };

        group.moving = None;
        group.source_node = None;
        self.set_options(Scope::Group(id), None);
        self.attribute_group(id, effects);

        let text = format!(
            "The move of group '{name}' is cancelled; it stays on '{}'.",
            self.node_name(owner)
        );
        effects.log_group(Level::Information, &name, text);

        let is_stopping = |r: &Resource| {
            matches!(r.state, ResourceState::OfflineCallIssued | ResourceState::OfflinePending)
        };
        let mut is_cancelling = false;
        for resource in self.resources.select_mut(|r| r.group == id && is_stopping(r)) {
            resource.cancelled = resource.generation;
            is_cancelling = true;
        }

        self.retry_failed_resources(id, effects);
        effects.touch(id);
        self.update_drain_status(owner, effects);
        Ok(if is_cancelling { CommandOutput::Pending } else { CommandOutput::Done })
    }

    /// Lets the failed resources of a group start again when its move has been called off. The
    /// restart policy does not apply to a failure during a move, which relies on the new owner.
    pub(super) fn retry_failed_resources(&mut self, group: Guid, effects: &mut Effects) {
        let failed = self.resources_of(group).filter(|r| r.state == ResourceState::Failed);
        for id in failed.map(|r| r.id).collect::<Vec<_>>() {
            self.reset_failures(id, effects);
        }
    }

    /// Changes the owner of a moving group once none of its resources is active.
    pub(super) fn finish_move(&mut self, id: Guid, effects: &mut Effects) {
        let Some(group) = self.groups.get(&id) else { return };
        let Some(Move { to, kind, is_return }) = group.moving.clone() else { return };
        if self.has_active_resource(id) {
            return;
        }
        let Some(reason) = self.cannot_host_reason(group, to) else {
            self.change_owner(id, to, kind, Vec::new(), effects);
            return;
        };

        let name = group.config.name.clone();
        let owner = group.owner;
        let to_name = self.node_name(to);
        let decision = placement::choose_node(self, group, kind);
        let mut reasons = vec![format!("{to_name} {reason}")];
        if let Some(other) = decision.chosen {
            if let Some(group) = self.groups.get_mut(&id) {
                group.moving = Some(Move { to: other, kind, is_return });
            }
            reasons.extend(decision.reasons());
            let text =
                format!("'{to_name}' can no longer take group '{name}'; another node is chosen.");
            effects.log_group(Level::Warning, &name, text).reasons = reasons;
            self.finish_move(id, effects);
        } else if let Some(fallback) = self.fallback_owner_for_drain(group, Some(to)) {
            self.assign_fallback_owner(id, fallback, kind, decision.reasons(), effects);
        } else {
            if let Some(group) = self.groups.get_mut(&id) {
                group.moving = None;
            }
            for reason in decision.reasons() {
                if !reasons.contains(&reason) {
                    reasons.push(reason);
                }
            }
            let owner_name = self.owner_name(id);
            effects
                .log_event_on::<RCM_EVENT_EXITED_QUEUING>(owner_name, &[&name, &to_name])
                .reasons = reasons;
            effects.touch(id);
            self.update_drain_status(owner, effects);
        }
    }

    /// Makes `to` the group's owner. None of the group's resources may be active.
    pub(in crate::state) fn change_owner(
        &mut self,
        id: Guid,
        to: NodeId,
        kind: MoveKind,
        reasons: Vec<String>,
        effects: &mut Effects,
    ) {
        let Some(group) = self.groups.get(&id) else { return };
        assert!(
            !self.has_active_resource(id),
            "ownership of group {id} changes while a resource is active"
        );

        let from = group.owner;
        let from_name = self.node_name(from);
        let to_name = self.node_name(to);
        let start_delay = group.config.start_delay;

        self.attribute_group(id, effects);
        let Some(group) = self.groups.get_mut(&id) else { return };
        group.owner = to;
        group.awaits_host = false;
        group.moving = None;
        group.drain = None;
        group.start_at =
            (kind != MoveKind::Manual && start_delay > Millis(0)).then(|| effects.at + start_delay);
        match kind {
            MoveKind::Manual => group.failback_suspended = true,
            MoveKind::Failback => group.failback_suspended = false,
            MoveKind::Failure | MoveKind::NodeDown | MoveKind::Drain => {}
        }
        group.held |= kind == MoveKind::NodeDown && group.config.priority == 0;

        let name = group.config.name.clone();
        let level = if kind == MoveKind::Manual { Level::Information } else { Level::Warning };
        let text = format!(
            "move of group '{name}' from {from_name}({from}) to {to_name}({to}) of type {} \
             succeeded, failoverCount={}.",
            kind.name(),
            group.failovers.len()
        );
        let notice = effects.log_group(level, &name, text);
        notice.reasons = reasons;
        notice.node = Some(to_name.clone());
        notice.change = Some(Change::Owner { from: from_name, to: to_name });

        let resources: Vec<Guid> = self.resources_of(id).map(|r| r.id).collect();
        for resource in resources {
            self.reset_failures(resource, effects);
        }
        self.clear_locks(id);
        self.clear_status_details(id);
        self.cold_start.stop_waiting(id);

        if kind == MoveKind::Manual {
            // DefaultOwner is the target of the last manual move.
            let batch = Batch::at(Object::Group(id).key())
                .set_value(common::group::DEFAULT_OWNER, Value::dword(to.0));
            self.write_hive(batch, effects);
        }

        effects.touch(id);
        self.update_drain_status(from, effects);
        self.move_colocated_groups(id, to, kind, effects);
    }

    /// Finds new owners for the groups of a node that is certain to run nothing.
    pub(in crate::state) fn fail_over_groups_of(&mut self, node: NodeId, effects: &mut Effects) {
        let groups =
            self.in_placement_order(self.groups.values().filter(|g| g.owner == node).map(|g| g.id));
        for id in groups {
            if self.groups.get(&id).is_some_and(|group| self.is_unmonitored(group)) {
                continue;
            }
            self.mark_group_lost(id, effects);
            let Some(group) = self.groups.get(&id).filter(|group| !self.waits_for_a_node(group))
            else {
                continue;
            };

            let target = group
                .moving
                .as_ref()
                .map(|m| m.to)
                .filter(|to| self.cannot_host_reason(group, *to).is_none());
            let decision = match target {
                Some(to) => {
                    let explanation = format!("it was already moving to {}", self.node_name(to));
                    PlacementDecision {
                        chosen: Some(to),
                        explanation: Some(explanation),
                        candidates: Vec::new(),
                    }
                }
                None => placement::choose_node(self, group, MoveKind::NodeDown),
            };

            if let Some(to) = decision.chosen {
                self.change_owner(id, to, MoveKind::NodeDown, decision.reasons(), effects);
                continue;
            }
            match placement::choose_fallback_owner(self, group, MoveKind::NodeDown, None) {
                Some(to) => self.assign_fallback_owner(
                    id,
                    to,
                    MoveKind::NodeDown,
                    decision.reasons(),
                    effects,
                ),
                None => {
                    let name = group.config.name.clone();
                    if let Some(group) = self.groups.get_mut(&id) {
                        group.moving = None;
                    }
                    let text = format!("No node can take group '{name}'; it waits for one.");
                    effects.log_group(Level::Error, &name, text).reasons = decision.reasons();
                }
            }
        }
    }

    /// Whether the group waits for its previous owner or a preferred node to start.
    pub(in crate::state) fn waits_for_a_node(&self, group: &Group) -> bool {
        self.waits_for_owner(group) || self.cold_start.waiting.contains(&group.id)
    }

    /// Finds owners for the groups that are still on fenced nodes or on nodes that cannot run them,
    /// as after another node has come up.
    pub(in crate::state) fn place_orphans(&mut self, effects: &mut Effects) {
        let is_fenced =
            |n: &NodeId| self.nodes.get(n).is_none_or(|n| n.state != NodeState::Up && n.fenced);
        let fenced_nodes: VecSet<NodeId> =
            self.groups.values().map(|g| g.owner).filter(is_fenced).collect();
        for node in fenced_nodes {
            self.fail_over_groups_of(node, effects);
        }
        self.touch_groups_needing_another_host(effects);
    }

    /// Marks all resources of a group as stopped, because their process has exited.
    pub(in crate::state) fn mark_group_lost(&mut self, group: Guid, effects: &mut Effects) {
        let resources: Vec<Guid> = self.resources_of(group).map(|r| r.id).collect();
        for id in resources {
            self.mark_resource_lost(id, effects);
        }
        assert!(
            self.resources_of(group).all(|r| !r.state.is_active()),
            "a lost resource is not active"
        );
        effects.touch(group);
    }

    /// Display name of a node, or its number.
    #[must_use]
    pub fn node_name(&self, id: NodeId) -> String {
        self.nodes.get(&id).map_or_else(|| format!("node {id}"), |n| n.config.name.clone())
    }

    /// The name of a group's owner; `None` if there is no such group.
    pub(in crate::state) fn owner_name(&self, group: Guid) -> Option<String> {
        self.groups.get(&group).map(|group| self.node_name(group.owner))
    }
}
