//! Administrative operations on groups and resources: online, offline, fail, move (reference 2.2,
//! 2.7).

use wolfden_api::call::Cause;
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{ChangeOptions, Guid, Level, NodeId, Refusal, Time};

use crate::state::command::CommandOutput;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{
    ClusterState, Group, MoveKind, NodeState, Resource, ResourceState,
};
use crate::state::model::group_state::GroupState;
use crate::state::model::object_lookup::not_available;
use crate::state::policy::affinity::AffinityConstraints;
use crate::state::policy::locked_mode::Urgency;
use crate::state::policy::memory_capacity::MemoryFit;
use crate::state::policy::placement;
use crate::state::properties::common;
use crate::state::{Origin, Trigger};

impl ClusterState {
    /// A resource by id.
    pub(in crate::state) fn resource(&self, id: Guid) -> Result<&Resource, Refusal> {
        self.resources.get(&id).ok_or_else(|| not_available(&Object::Resource(id)))
    }

    /// A group by id.
    pub(in crate::state) fn group(&self, id: Guid) -> Result<&Group, Refusal> {
        self.groups.get(&id).ok_or_else(|| not_available(&Object::Group(id)))
    }

    /// Refuses unless resources can be started on the group's owner now.
    fn check_owner_can_start(&self, group: &Group) -> Result<(), Refusal> {
        let owner = self.node(group.owner)?;
        let name = &group.config.name;
        let node = &owner.config.name;

        if owner.state != NodeState::Up {
            return Err(Refusal::new(
                win32::ERROR_HOST_NODE_NOT_AVAILABLE,
                format!(
                    "Node '{node}', which owns group '{name}', is not up. Start it, or wait until \
                     the group has moved."
                ),
            )
            .with_fact("Node", node));
        }
        if owner.leaving {
            return Err(Refusal::new(
                win32::ERROR_CLUSTER_SHUTTING_DOWN,
                format!("Node '{node}' is stopping."),
            )
            .with_fact("Node", node));
        }
        if owner.paused {
            return Err(Refusal::new(
                win32::ERROR_SHARING_PAUSED,
                format!(
                    "Node '{node}' is paused: nothing can be brought online there. Resume it, or \
                     move group '{name}'."
                ),
            )
            .with_fact("Node", node));
        }
        Ok(())
    }

    /// For a resource that excludes its group's owner, refuses unless the group can move to a
    /// possible owner (KB 313882).
    fn check_possible_owner_is_up(&self, group: &Group, resource: &str) -> Result<(), Refusal> {
        let can_own = |node: &NodeId| {
            !self.nodes[node].paused && self.resource_excluding_node(group.id, *node).is_none()
        };
        if self.up_nodes().iter().any(can_own) {
            return Ok(());
        }
        let text = format!(
            "Node '{}' is not a possible owner of '{resource}', and no other node can host its \
             group. Start or resume a possible owner, or add one.",
            self.node_name(group.owner)
        );
        Err(Refusal::new(win32::ERROR_NODE_CANT_HOST_RESOURCE, text)
            .with_fact("Resource", resource))
    }

    /// Refuses a node that cannot be the target of a manual move.
    fn check_move_target(&self, group: &Group, to: NodeId) -> Result<(), Refusal> {
        let node = self.node(to)?;
        let name = &node.config.name;
        let refuse = |code, text: String| {
            Err(Refusal::new(code, text)
                .with_fact("Node", name)
                .with_fact("Group", &group.config.name))
        };

        if node.state != NodeState::Up || node.leaving {
            return refuse(
                win32::ERROR_HOST_NODE_NOT_AVAILABLE,
                format!("Node '{name}' is not up."),
            );
        }
        if node.paused {
            return refuse(
                win32::ERROR_SHARING_PAUSED,
                format!("Node '{name}' is paused. Resume it first."),
            );
        }

        if let Some(resource) = self.resource_excluding_node(group.id, to) {
            return refuse(
                win32::ERROR_HOST_NODE_NOT_GROUP_OWNER,
                format!("Node '{name}' is not a possible owner of resource '{resource}'."),
            );
        }
        self.check_group_libraries(group.id, to)?;
        if let Some(reason) = self.group_missing_network_reason(group.id, to) {
            return refuse(
                win32::ERROR_NODE_CANT_HOST_RESOURCE,
                format!("Node '{name}' {reason}."),
            );
        }

        let violation =
            AffinityConstraints::for_group(self, group).anti_affinity_violation(self, to);
        if self.config.enforced_anti_affinity
            && let Some(violation) = violation
        {
            return refuse(
                win32::ERROR_NODE_CANT_HOST_RESOURCE,
                format!(
                    "Node '{name}' {}, and ClusterEnforcedAntiAffinity is 1.",
                    violation.rejection
                ),
            );
        }

        if let MemoryFit::Insufficient(verdict) = self.memory_fit(group, to) {
            return refuse(
                win32::ERROR_NODE_CANT_HOST_RESOURCE,
                format!("Node '{name}' {verdict}."),
            );
        }
        Ok(())
    }

    /// OnlineClusterGroup.
    pub(in crate::state) fn online_group(
        &mut self,
        id: Guid,
        node: Option<NodeId>,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let group = self.group(id)?;
        // MS-CMRP 3.1.4.2.50 has one code for a group that is being deleted and for one that is
        // pending.
        self.check_group_not_deleting(id)
            .map_err(|refusal| refusal.with_code(win32::ERROR_INVALID_STATE))?;
        if self.can_start_on_owner(group) && self.group_state(id) == GroupState::Pending {
            self.check_no_pending_resource(group)?;
        }
        self.check_group_not_busy(group)?;

        let is_waiting_for_owner = self.is_waiting_for_stopped_owner(group);
        let target = node.filter(|n| *n != group.owner);
        match target {
            Some(to) => self.check_move_target(group, to)?,
            None => {
                self.check_owner_can_start(group)?;
                self.check_enforced_anti_affinity(group)?;
                if let Some(resource) = self.resource_excluding_node(id, group.owner) {
                    self.check_possible_owner_is_up(group, &resource).map_err(|refusal| {
                        refusal.with_code(win32::ERROR_HOST_NODE_NOT_RESOURCE_OWNER)
                    })?;
                }
            }
        }

        self.write_hive(
            Batch::at(Object::Group(id).key())
                .set_value(common::group::PERSISTENT_STATE, Value::dword(1)),
            effects,
        );
        let resources: Vec<Guid> = self.resources_of(id).map(|r| r.id).collect();
        for resource in &resources {
            self.set_persistent(*resource, None, effects);
            self.reset_failures(*resource, effects);
            self.forget_library_error_of_owner(*resource);
        }

        self.cold_start.release(id);
        if let Some(group) = self.groups.get_mut(&id) {
            group.held = false;
            group.awaits_host = false;
            group.start_at = None;
        }
        effects.touch(id);

        if let Some(to) = target {
            let reasons = vec!["asked to be brought online there".to_owned()];
            if is_waiting_for_owner {
                self.change_owner(id, to, MoveKind::Manual, reasons, effects);
            } else {
                self.begin_move(id, to, MoveKind::Manual, Urgency::Forced, reasons, effects);
            }
        }

        let unused = self.unused_alternatives(id);
        let done = self
            .resources_of(id)
            .all(|r| r.state == ResourceState::Online || unused.contains(&r.id));
        Ok(if done && target.is_none() { CommandOutput::Done } else { CommandOutput::Pending })
    }

    /// OfflineClusterGroup.
    pub(in crate::state) fn offline_group(
        &mut self,
        id: Guid,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let group = self.group(id)?;
        self.check_group_not_busy(group)?;
        for resource in self.resources_of(id) {
            self.check_not_only_voter(resource.id)?;
        }

        self.write_hive(
            Batch::at(Object::Group(id).key())
                .set_value(common::group::PERSISTENT_STATE, Value::dword(0)),
            effects,
        );
        self.cold_start.release(id);

        let resources: Vec<Guid> = self.resources_of(id).map(|r| r.id).collect();
        let is_active = self.has_active_resource(id);
        for resource in resources {
            if self.resources.get(&resource).is_some_and(|r| r.config.persistent == Some(true)) {
                self.set_persistent(resource, None, effects);
            }
            self.reset_failures(resource, effects);
        }

        effects.touch(id);
        Ok(if is_active { CommandOutput::Pending } else { CommandOutput::Done })
    }

    /// MoveClusterGroup.
    pub(in crate::state) fn move_group(
        &mut self,
        id: Guid,
        to: Option<NodeId>,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let group = self.group(id)?;
        self.check_group_not_busy(group)?;
        // MS-CMRP 3.1.4.2.52; 3.1.4.2.53 has no such rule for a named node. If the owner cannot
        // start anything, the resources would stay pending for ever, so the move is allowed.
        if to.is_none() && self.can_start_on_owner(group) {
            self.check_no_pending_resource(group)?;
        }
        if to == Some(group.owner) {
            return Ok(CommandOutput::Done);
        }

        let name = group.config.name.clone();
        let is_waiting_for_owner = self.is_waiting_for_stopped_owner(group);
        if !self.owner_is_up(id) && !is_waiting_for_owner {
            return Err(Refusal::new(
                win32::ERROR_HOST_NODE_NOT_AVAILABLE,
                format!(
                    "The node that owns group '{name}' is down; the group fails over once that \
                     node is fenced."
                ),
            )
            .with_fact("Group", &name));
        }

        let (to, reasons) = match to {
            Some(to) => {
                self.check_move_target(group, to)?;
                (to, vec!["asked for by name".to_owned()])
            }
            None => {
                let decision = placement::choose_node(self, group, MoveKind::Manual);
                let Some(to) = decision.chosen else {
                    let mut refusal = Refusal::new(
                        win32::ERROR_HOST_NODE_NOT_AVAILABLE,
                        format!(
                            "No other node can host group '{name}': {}.",
                            decision.reasons().join("; ")
                        ),
                    );
                    for candidate in &decision.candidates {
                        refusal = refusal.with_fact(&candidate.name, &candidate.verdict);
                    }
                    return Err(refusal);
                };
                (to, decision.reasons())
            }
        };

        if is_waiting_for_owner {
            self.change_owner(id, to, MoveKind::Manual, reasons, effects);
        } else {
            self.begin_move(id, to, MoveKind::Manual, Urgency::Forced, reasons, effects);
        }
        Ok(CommandOutput::Pending)
    }

    /// Whether a group waits for a node to return, and can change its owner without being stopped
    /// first. On an isolated node, the group may still be running.
    fn is_waiting_for_stopped_owner(&self, group: &Group) -> bool {
        let is_stopped =
            self.nodes.get(&group.owner).is_some_and(|n| n.fenced) && !self.is_unmonitored(group);
        !self.owner_is_up(group.id) && self.waits_for_a_node(group) && is_stopped
    }

    /// OnlineClusterResource: brings the resource and its providers online.
    pub(in crate::state) fn online_resource(
        &mut self,
        id: Guid,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let resource = self.resource(id)?;
        let group = self.group(resource.group)?;
        self.check_group_not_busy(group)?;

        let name = resource.config.name.clone();
        match resource.state {
            ResourceState::Online => return Ok(CommandOutput::Done),
            ResourceState::Offline
            | ResourceState::Failed
            | ResourceState::DelayRestartingResource => {}
            // Refused below with a more useful message: why the owner cannot start the resource.
            ResourceState::WaitingToComeOnline if !self.can_start_on_owner(group) => {}
            ResourceState::WaitingToComeOnline
            | ResourceState::OnlineCallIssued
            | ResourceState::OnlinePending
            | ResourceState::WaitingToGoOffline
            | ResourceState::OfflineCallIssued
            | ResourceState::OfflinePending
            | ResourceState::Terminating => {
                return Err(Refusal::new(
                    win32::ERROR_INVALID_STATE,
                    format!(
                        "Resource '{name}' is {}; wait until it is no longer pending.",
                        resource.state.client_name()
                    ),
                )
                .with_fact("State", resource.state.client_name()));
            }
        }

        if !self.can_start_resource(id, group) {
            self.check_owner_can_start(group)?;
        }
        self.check_enforced_anti_affinity(group)?;
        self.check_not_unused_alternative(resource)?;
        let needed = self.with_providers(id);
        let is_barred = |r: &&Resource| !r.has_possible_owner(group.owner) && needed.contains(r);
        if let Some(barred) = self.blocking_resources(group.id, group.owner).find(is_barred) {
            self.check_possible_owner_is_up(group, &barred.config.name)?;
        }

        let group_id = group.id;
        let unused = self.unused_alternatives(group_id);
        self.cold_start.release(group_id);
        if let Some(group) = self.groups.get_mut(&group_id) {
            group.held = false;
            group.awaits_host = false;
            group.start_at = None;
        }

        // The resource, and every provider without which it cannot be online.
        let mut wanted = vec![id];
        let mut next = 0;
        while let Some(current) = wanted.get(next).copied() {
            next += 1;
            let group_wants = self.groups.get(&group_id).is_some_and(|g| g.config.persistent);
            self.set_persistent(current, if group_wants { None } else { Some(true) }, effects);
            self.reset_failures(current, effects);
            self.forget_library_error_of_owner(current);

            let Some(resource) = self.resources.get(&current) else { continue };
            for set in resource.config.dependencies.sets() {
                let has_wanted_provider =
                    set.iter().filter_map(|p| self.resources.get(p)).any(|p| {
                        self.is_wanted(p)
                            && p.state != ResourceState::Failed
                            && !unused.contains(&p.id)
                    });
                if !has_wanted_provider || set.len() == 1 {
                    wanted.extend(
                        set.iter().copied().filter(|p| !wanted.contains(p)).collect::<Vec<_>>(),
                    );
                }
            }
        }

        effects.touch(group_id);
        Ok(CommandOutput::Pending)
    }

    /// OfflineClusterResource. Its dependents stay offline until they or their group are brought
    /// online, unless `options` keep their persistent state: then they come back with the resource.
    pub(in crate::state) fn offline_resource(
        &mut self,
        id: Guid,
        force: bool,
        options: &ChangeOptions,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let resource = self.resource(id)?;
        self.check_group_not_busy(self.group(resource.group)?)?;
        let can_start = self.can_start_resource(id, self.group(resource.group)?);
        let name = resource.config.name.clone();
        let state = resource.state;
        let group = resource.group;
        self.check_not_only_voter(id)?;

        let is_only_scheduled = state == ResourceState::DelayRestartingResource
            || (state == ResourceState::WaitingToComeOnline && !can_start);
        if state.is_pending() && !is_only_scheduled && !force {
            return Err(Refusal::new(
                win32::ERROR_INVALID_STATE,
                format!(
                    "Resource '{name}' is {}; wait until it is no longer pending, or force it.",
                    state.client_name()
                ),
            )
            .with_fact("State", state.client_name()));
        }

        if !options.keep_persistent_state {
            for dependent in self.dependents_stopped_by(id, group) {
                self.set_persistent(dependent, Some(false), effects);
            }
        }
        self.set_persistent(id, Some(false), effects);

        if state == ResourceState::Failed {
            self.reset_failures(id, effects);
        }
        if force && state.is_active() && state != ResourceState::Terminating {
            self.issue_call(id, ResourceState::Terminating, effects);
        }
        effects.touch(group);
        Ok(if state.is_active() { CommandOutput::Pending } else { CommandOutput::Done })
    }

    /// The running or starting resources that cannot keep running without `provider`.
    fn dependents_stopped_by(&self, provider: Guid, group: Guid) -> Vec<Guid> {
        let is_stopped = |id: &Guid| {
            self.resources.get(id).is_none_or(|r| r.state.is_stopped() || !self.is_wanted(r))
        };

        let mut stopping = vec![provider];
        loop {
            let loses_last_provider = |resource: &Resource| {
                resource.config.dependencies.sets().iter().any(|set| {
                    set.iter().any(|id| stopping.contains(id))
                        && set.iter().all(|id| stopping.contains(id) || is_stopped(id))
                })
            };

            let mut running = self
                .resources_of(group)
                .filter(|r| !stopping.contains(&r.id) && !is_stopped(&r.id));
            match running.find(|resource| loses_last_provider(resource)) {
                Some(dependent) => stopping.push(dependent.id),
                // Leave out `provider` itself.
                None => return stopping.split_off(1),
            }
        }
    }

    /// A witness may go offline (MS-CMRP 3.1.4.2.19), but not the disk of a disk-only quorum.
    fn check_not_only_voter(&self, id: Guid) -> Result<(), Refusal> {
        // After a change of the model, the disk stays the only voter until a node has got its vote.
        let has_voting_node =
            self.nodes.values().any(|node| self.quorum.voters.voters.contains(&node.voter));
        if self.quorum.model.has_node_votes() && has_voting_node {
            return Ok(());
        }
        self.check_not_quorum_resource(
            id,
            win32::ERROR_INVALID_OPERATION_ON_QUORUM,
            "taken offline",
        )
    }

    /// RestartClusterResource (MS-CMRP 3.1.4.2.142). This is not a failure, so the restart policy
    /// does not apply.
    pub(in crate::state) fn restart_on_request(
        &mut self,
        id: Guid,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let resource = self.resource(id)?;
        let group = self.group(resource.group)?;
        self.check_group_not_busy(group)?;
        self.check_not_only_voter(id)?;

        if resource.state != ResourceState::Online {
            let name = &resource.config.name;
            let state = resource.state.client_name();
            let text = format!(
                "Resource '{name}' is {}; only an online resource can be restarted.",
                resource.describe_state()
            );
            return Err(Refusal::new(win32::ERROR_INVALID_STATE, text).with_fact("State", state));
        }
        if !self.can_start_resource(id, group) {
            self.check_owner_can_start(group)?;
        }

        effects.touch(group.id);
        if let Some(resource) = self.resources.get_mut(&id) {
            resource.is_restart_requested = true;
        }
        Ok(CommandOutput::Pending)
    }

    /// FailClusterResource: the resource is terminated, and then its failure policy applies.
    pub(in crate::state) fn fail_resource(
        &mut self,
        id: Guid,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let resource = self.resource(id)?;
        self.check_group_not_busy(self.group(resource.group)?)?;
        let state = resource.state;
        if state.is_stopped() {
            let name = &resource.config.name;
            let state = state.client_name();
            let text = format!(
                "Resource '{name}' is {}; only an online or pending resource can be failed.",
                resource.describe_state()
            );
            return Err(Refusal::new(win32::ERROR_INVALID_STATE, text).with_fact("State", state));
        }

        if !state.is_active() {
            self.on_resource_failed(id, Cause::Simulated, effects);
            return Ok(CommandOutput::Pending);
        }

        if let Some(resource) = self.resources.get_mut(&id) {
            resource.failing.get_or_insert(Cause::Simulated);
        }
        if state != ResourceState::Terminating {
            self.issue_call(id, ResourceState::Terminating, effects);
        }
        Ok(CommandOutput::Pending)
    }

    fn check_no_pending_resource(&self, group: &Group) -> Result<(), Refusal> {
        let Some(pending) = self.resources_of(group.id).find(|r| r.state.is_pending()) else {
            return Ok(());
        };

        let group = &group.config.name;
        let name = &pending.config.name;
        let state = pending.state.client_name();
        let text = format!(
            "Resource '{name}' of group '{group}' is {state}; wait until it is no longer pending."
        );
        Err(Refusal::new(win32::ERROR_INVALID_STATE, text)
            .with_fact("Resource", name)
            .with_fact("State", state))
    }

    fn check_group_not_busy(&self, group: &Group) -> Result<(), Refusal> {
        if let Some(moving) = &group.moving {
            return Err(Refusal::new(
                win32::ERROR_CLUSTER_GROUP_MOVING,
                format!(
                    "Group '{}' is moving to '{}'. Wait for the move to finish.",
                    group.config.name,
                    self.node_name(moving.to)
                ),
            )
            .with_fact("Group", &group.config.name));
        }
        self.check_group_not_deleting(group.id)
    }

    /// Writes or deletes PersistentState of a resource (reference 2.2).
    pub(super) fn set_persistent(&mut self, id: Guid, wanted: Option<bool>, effects: &mut Effects) {
        if self.resources.get(&id).is_none_or(|r| r.config.persistent == wanted) {
            return;
        }

        let batch = Batch::at(Object::Resource(id).key());
        let batch = match wanted {
            Some(wanted) => {
                batch.set_value(common::resource::PERSISTENT_STATE, Value::dword(u32::from(wanted)))
            }
            None => batch.delete_value(common::resource::PERSISTENT_STATE),
        };
        self.write_hive(batch, effects);
    }

    /// Runs every retry, delay and timeout that is due at the entry's cluster time.
    pub(in crate::state) fn fire_due_timers(&mut self, effects: &mut Effects) {
        let at = effects.at;
        let due = |t: Option<Time>| t.is_some_and(|t| t <= at);
        let mut resumed = Vec::new();
        for resource in self.resources.select_mut(|r| due(r.restart_at) || due(r.offline_retry_at))
        {
            resource.offline_retry_at.take_if(|until| *until <= at);
            resumed.push((resource.group, resource.origin));
        }
        for (id, origin) in resumed {
            if let Some(group) = self.groups.get_mut(&id).filter(|group| group.moving.is_none()) {
                group.origin = origin;
            }
            effects.touch(id);
        }

        effects.begin(Trigger::Timer);
        let retries =
            self.in_call_order(self.resources.values().filter(|r| due(r.retry_at)).map(|r| r.id));
        for id in retries {
            self.retry_failed(id, effects);
        }

        // These end a wait, and so continue what began it.
        effects.origin = Origin::default();
        self.expire_quarantines(effects);
        self.expire_owner_wait(effects);
        self.end_cold_start(effects);
        self.expire_isolation(effects);
        self.expire_shutdowns(effects);
        if due(self.capacity.balance_at) {
            effects.begin(Trigger::Timer);
            self.balance(effects);
            self.schedule_balancing(at);
            effects.origin = Origin::default();
        }
        self.touch_dependents(None, effects);

        let has_timer = |group: &&Group| group.start_at.is_some() || group.failback_at.is_some();
        let groups =
            self.in_placement_order(self.groups.values().filter(has_timer).map(|group| group.id));
        for id in groups {
            let Some(group) = self.groups.get_mut(&id) else { continue };
            if due(group.start_at) {
                group.start_at = None;
                let name = group.config.name.clone();
                effects.touch(id);
                effects.log_group(
                    Level::Information,
                    &name,
                    format!("GroupStartDelay of '{name}' is over."),
                );
            }

            if due(self.groups.get(&id).and_then(Group::failback_deadline)) {
                if let Some(group) = self.groups.get_mut(&id) {
                    group.failback_at = None;
                }
                self.consider_failback(id, effects);
            }
        }
    }
}
