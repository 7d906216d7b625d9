//! Online and offline sequencing: which call to a resource is due now (reference 2.4, 3.2).
//!
//! There is no plan and no queue. After every command each touched group is re-evaluated: each
//! resource's desired state (its *goal*), its actual state, and therefore which call may be issued
//! now. Providers come online before their dependents and go offline after them because a call is
//! only issued when the resources around it allow it. Unrelated resources run in parallel.
//!
//! 1. A resource has the goal *online* when it is wanted (its PersistentState, or the group's), has
//!    not failed for good, it and its group may run on the owner, and every set of its dependencies
//!    has a provider with the goal online. A provider that cannot run on the owner is left out if
//!    another takes its place (`or_dependencies`). A requested restart suspends the goal until the
//!    resource has stopped.
//! 2. A resource with that goal is brought online when every set has an online provider and none of
//!    its providers is still starting.
//! 3. A resource without it, or that has lost its last online provider of a set, is taken offline
//!    when no active dependent needs it any more.
//! 4. An Online that is no longer wanted is aborted with Terminate.
//!
//! A *provider* is a resource that another resource depends on, and a *dependency set* lists
//! providers of which any one is enough. A group is *touched* when a command marks it for
//! re-evaluation.

use std::cmp::Reverse;
use std::sync::Arc;

use clusreg::{VecMap, VecSet};
use wolfden_api::{Guid, Level, names};

use crate::Change;
use crate::state::Origin;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{
    ClusterState, Group, NodeState, RegisteredName, Resource, ResourceState,
};

/// What to do with a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum NextAction {
    Wait,
    /// Only the state changes.
    Enter(ResourceState),
    /// A call is issued; the state is the one of an issued call.
    Call(ResourceState),
}

impl ClusterState {
    /// The resources of a group.
    pub fn resources_of(&self, group: Guid) -> impl Iterator<Item = &Resource> {
        let members = self.groups.get(&group).map(|group| &group.resources);
        members.into_iter().flatten().filter_map(|id| self.resources.get(id))
    }

    /// A resource and its direct and indirect providers, nearest first.
    pub(in crate::state) fn with_providers(&self, id: Guid) -> Vec<&Resource> {
        self.reachable(id, |resource| resource.config.dependencies.providers().collect())
    }

    /// A resource and its direct and indirect dependents, nearest first.
    pub(super) fn with_dependents(&self, id: Guid) -> Vec<&Resource> {
        self.reachable(id, |provider| {
            let depends = |other: &&Resource| other.config.dependencies.contains(provider.id);
            self.resources_of(provider.group)
                .filter(depends)
                .map(|dependent| dependent.id)
                .collect()
        })
    }

    fn reachable(&self, id: Guid, neighbours: impl Fn(&Resource) -> Vec<Guid>) -> Vec<&Resource> {
        let mut found: Vec<&Resource> = self.resources.get(&id).into_iter().collect();
        let mut index = 0;
        while let Some(resource) = found.get(index).copied() {
            for neighbour in neighbours(resource) {
                if !found.iter().any(|known| known.id == neighbour) {
                    found.extend(self.resources.get(&neighbour));
                }
            }
            index += 1;
        }
        found
    }

    /// Whether any resource of the group may be running.
    pub(in crate::state) fn has_active_resource(&self, group: Guid) -> bool {
        self.resources_of(group).any(|r| r.state.is_active())
    }

    /// Reconciles all touched groups until nothing more is due, highest priority first (reference
    /// 2.6).
    pub(in crate::state) fn reconcile_groups(&mut self, effects: &mut Effects) {
        let origin = effects.origin;
        // A move ends in one round, and the start on its new owner follows in the next.
        let mut origins: VecMap<Guid, Origin> = VecMap::new();
        loop {
            if std::mem::take(&mut effects.has_started_group) {
                self.touch_dependents(None, effects);
            }
            if effects.touched.is_empty() && std::mem::take(&mut effects.freed_capacity) {
                self.retry_waiting_groups(effects);
            }
            if effects.touched.is_empty() {
                break;
            }

            let groups = self.in_placement_order(std::mem::take(&mut effects.touched));
            effects.settled.extend(&groups);
            for group in groups {
                let own = self.origin_for_steps_of(group, origin);
                let earlier = origins.get(&group).filter(|earlier| earlier.index > own.index);
                effects.origin = earlier.copied().unwrap_or(own);
                origins.insert(group, effects.origin);
                self.reconcile_group(group, effects);
                self.count_state_changes(group);
            }
            effects.origin = origin;
        }

        self.finish_cluster_stop(effects);
    }

    /// Sorts groups into the order in which they are placed: highest priority first. Among equals,
    /// the core group and Available Storage come first, and the others follow by name.
    ///
    /// Each placement affects the next. Ids are random, so ordering by id would make a failover
    /// unrepeatable.
    pub(in crate::state) fn in_placement_order(
        &self,
        groups: impl IntoIterator<Item = Guid>,
    ) -> Vec<Guid> {
        let mut groups: Vec<Guid> = groups.into_iter().collect();
        groups.sort_by_cached_key(|id| {
            let group = self.groups.get(id)?;
            let precedence = (group.config.priority, group.is_core(), group.is_available_storage());
            Some((Reverse(precedence), names::fold(&group.config.name)))
        });
        groups
    }

    /// Puts the quorum resource first and sorts the others by name, so that simultaneous calls and
    /// failures are handled in a repeatable order.
    #[must_use]
    pub fn in_call_order(&self, resources: impl IntoIterator<Item = Guid>) -> Vec<Guid> {
        let witness = self.quorum.witness.as_ref().map(|witness| witness.resource);
        let mut resources: Vec<Guid> = resources.into_iter().collect();
        resources.sort_by_cached_key(|id| {
            Some((Some(*id) != witness, names::fold(&self.resources.get(id)?.config.name)))
        });
        resources
    }

    /// All resources, in the order of [`ClusterState::in_call_order`].
    pub fn resources_in_call_order(&self) -> impl Iterator<Item = &Resource> {
        let witness = self.quorum.witness.as_ref().map(|witness| witness.resource);
        let others = self.resource_names.ids().filter(move |id| Some(*id) != witness);
        witness.into_iter().chain(others).filter_map(|id| self.resources.get(&id))
    }

    /// Checks whether the group must move or preempt other groups. Then, if its owner is up,
    /// advances its resources until nothing more is due, and completes any request, move, drain
    /// check or deletion that was waiting for them.
    fn reconcile_group(&mut self, id: Guid, effects: &mut Effects) {
        self.search_host(id, effects);
        self.preempt(id, effects);
        loop {
            let Some(group) = self.groups.get(&id) else { return };
            if self.nodes.get(&group.owner).is_none_or(|n| n.state != NodeState::Up) {
                return;
            }

            let mut members = Vec::with_capacity(group.resources.len());
            members.extend(self.resources_of(id));
            let goals = self.online_goals(group, &members);
            let actions: Vec<(Guid, NextAction)> = members
                .into_iter()
                .map(|r| (r.id, self.next_action(r, group, &goals, effects)))
                .filter(|(_, action)| *action != NextAction::Wait)
                .collect();
            if actions.is_empty() {
                break;
            }

            for (resource, action) in actions {
                match action {
                    NextAction::Wait => {}
                    NextAction::Enter(state) => self.transition(resource, state, effects),
                    NextAction::Call(state) => self.issue_call(resource, state, effects),
                }
            }
        }

        self.finish_request(id);
        self.finish_move(id, effects);
        self.finish_drain_check(id, effects);
        self.finish_deletion(id, effects);
    }

    /// Whether the resource should be online, by its own PersistentState or the group's.
    #[must_use]
    pub fn is_wanted(&self, resource: &Resource) -> bool {
        let group = self.groups.get(&resource.group);
        resource.config.persistent.unwrap_or_else(|| group.is_some_and(|g| g.config.persistent))
    }

    /// Like [`ClusterState::is_wanted`], but false while a requested restart stops the resource.
    #[must_use]
    pub fn is_wanted_now(&self, resource: &Resource) -> bool {
        self.is_wanted(resource) && !resource.is_restart_requested
    }

    /// Whether the group may run on its owner, considering preemption, enforced anti-affinity and
    /// memory.
    pub(super) fn may_run(&self, group: &Group) -> bool {
        let is_blocked = || {
            let is_running = self.has_active_resource(group.id);
            !is_running
                && (self.enforced_anti_affinity_conflict(group, group.owner).is_some()
                    || self.lacks_memory(group))
        };
        self.may_start(group) && !self.capacity.preempted.contains_key(&group.id) && !is_blocked()
    }

    /// Whether the group may run on its owner, ignoring the other groups there.
    pub(super) fn may_start(&self, group: &Group) -> bool {
        let owner = self.nodes.get(&group.owner);
        owner.is_some_and(|n| n.state == NodeState::Up && !n.leaving)
            && group.moving.is_none()
            && !group.deleting
            && !group.held
            && !group.awaits_host
            && group.start_at.is_none()
            && !self.is_held_by_cold_start(group.id)
    }

    /// The resources of a group that have the goal online.
    pub(super) fn online_goals(&self, group: &Group, members: &[&Resource]) -> VecSet<Guid> {
        let may_run = self.may_run(group);
        let unused = self.unused_alternatives(group.id);
        let is_wanted = |resource: &&&Resource| {
            (may_run || self.runs_until_cluster_stops(resource, group))
                && resource.config.persistent.unwrap_or(group.config.persistent)
                && resource.can_run_on(group.owner)
                && resource.failing.is_none()
                && !resource.is_restart_requested
                && !unused.contains(&resource.id)
                && resource.state != ResourceState::Failed
        };
        let mut goals: VecSet<Guid> =
            members.iter().filter(is_wanted).map(|resource| resource.id).collect();

        // Drop the online goal of each resource that has lost all providers of a dependency set,
        // until nothing changes.
        loop {
            let before = goals.len();
            for resource in members {
                let sets = resource.config.dependencies.sets();
                if sets.iter().any(|set| !set.iter().any(|p| goals.contains(p))) {
                    goals.remove(&resource.id);
                }
            }
            if goals.len() == before {
                return goals;
            }
        }
    }

    /// Applies rules 2 to 4 of the module documentation to one resource. `goals` holds the group's
    /// resources that should be online.
    fn next_action(
        &self,
        resource: &Resource,
        group: &Group,
        goals: &VecSet<Guid>,
        effects: &Effects,
    ) -> NextAction {
        let should_be_online = goals.contains(&resource.id);
        match resource.state {
            ResourceState::Offline | ResourceState::WaitingToComeOnline => {
                let next = if !should_be_online {
                    ResourceState::Offline
                } else if self.are_providers_ready(resource, goals)
                    && self.can_start_resource(resource.id, group)
                    && !self.waits_for_provider_groups(group, effects)
                {
                    return NextAction::Call(ResourceState::OnlineCallIssued);
                } else {
                    ResourceState::WaitingToComeOnline
                };
                if next == resource.state { NextAction::Wait } else { NextAction::Enter(next) }
            }
            ResourceState::OnlineCallIssued | ResourceState::OnlinePending => {
                if should_be_online && self.has_online_providers(resource) {
                    NextAction::Wait
                } else {
                    NextAction::Call(ResourceState::Terminating)
                }
            }
            ResourceState::Online | ResourceState::WaitingToGoOffline => {
                let next = if should_be_online && self.has_online_providers(resource) {
                    ResourceState::Online
                } else if self.is_needed_by_dependent(resource.id, goals)
                    || resource.offline_retry_at.is_some()
                {
                    ResourceState::WaitingToGoOffline
                } else {
                    return NextAction::Call(ResourceState::OfflineCallIssued);
                };
                if next == resource.state { NextAction::Wait } else { NextAction::Enter(next) }
            }
            ResourceState::OfflineCallIssued
            | ResourceState::OfflinePending
            | ResourceState::Terminating => NextAction::Wait,
            ResourceState::DelayRestartingResource => {
                let delay_is_over = resource.restart_at.is_none_or(|t| effects.at >= t);
                if !should_be_online
                    || (delay_is_over && !self.is_needed_by_dependent(resource.id, goals))
                {
                    NextAction::Enter(ResourceState::Offline)
                } else {
                    NextAction::Wait
                }
            }
            ResourceState::Failed => NextAction::Wait,
        }
    }

    /// Whether every dependency set has an online provider, and no wanted provider is still
    /// starting.
    fn are_providers_ready(&self, resource: &Resource, goals: &VecSet<Guid>) -> bool {
        let is_settled = |p: &Guid| {
            !goals.contains(p)
                || self.resources.get(p).is_some_and(|r| r.state == ResourceState::Online)
        };
        self.has_online_providers(resource)
            && resource.config.dependencies.providers().all(|p| is_settled(&p))
    }

    /// Whether every dependency set has an online provider.
    fn has_online_providers(&self, resource: &Resource) -> bool {
        let is_online =
            |p: &Guid| self.resources.get(p).is_some_and(|r| r.state == ResourceState::Online);
        resource.config.dependencies.sets().iter().all(|set| set.iter().any(is_online))
    }

    pub(super) fn is_resource_running(&self, resource: Guid) -> bool {
        self.resources.get(&resource).is_some_and(|r| {
            matches!(r.state, ResourceState::Online | ResourceState::WaitingToGoOffline)
        })
    }

    /// Whether some active dependent has no other provider in the same dependency set that stays
    /// online. Providers that stop together must not count on each other.
    fn is_needed_by_dependent(&self, provider: Guid, goals: &VecSet<Guid>) -> bool {
        let Some(group) = self.resources.get(&provider).map(|r| r.group) else { return false };
        let stays_online = |id: &Guid| {
            goals.contains(id)
                && self.is_resource_running(*id)
                && self.resources.get(id).is_some_and(|r| self.has_online_providers(r))
        };
        let relies_on_provider = |set: &Vec<Guid>| {
            set.contains(&provider)
                && !set.iter().any(|other| *other != provider && stays_online(other))
        };
        self.resources_of(group)
            .filter(|dependent| dependent.state.is_active())
            .any(|dependent| dependent.config.dependencies.sets().iter().any(relies_on_provider))
    }

    /// Whether nothing of the group runs yet and its provider groups are not available.
    fn waits_for_provider_groups(&self, group: &Group, effects: &Effects) -> bool {
        let is_running = self.has_active_resource(group.id);
        !is_running && self.waits_for_groups(group, effects.at)
    }

    /// Nothing can be brought online on a paused node (reference 2.8).
    pub(in crate::state) fn can_start_on_owner(&self, group: &Group) -> bool {
        self.nodes
            .get(&group.owner)
            .is_some_and(|n| n.state == NodeState::Up && !n.paused && !n.leaving)
    }

    /// The quorum resource may come online on a paused node too (MS-CMRP 3.1.4.2.70).
    pub(in crate::state) fn can_start_resource(&self, resource: Guid, group: &Group) -> bool {
        let is_running =
            || self.nodes.get(&group.owner).is_some_and(|n| n.state == NodeState::Up && !n.leaving);
        self.can_start_on_owner(group) || (self.is_quorum_resource(resource) && is_running())
    }

    /// Changes the state of a resource and logs it as the real service does.
    pub(in crate::state) fn transition(
        &mut self,
        id: Guid,
        state: ResourceState,
        effects: &mut Effects,
    ) {
        let at = effects.at;
        if self.resources.get(&id).is_none_or(|resource| resource.state == state) {
            return;
        }

        self.attribute_resource(id, effects);
        let Some(resource) = self.resources.get_mut(&id) else { return };
        let before = std::mem::replace(&mut resource.state, state);
        resource.since = at;
        let is_going_offline = matches!(
            state,
            ResourceState::WaitingToGoOffline
                | ResourceState::OfflineCallIssued
                | ResourceState::OfflinePending
        );
        // An embedded failure is kept while the resource goes offline, because Offline receives it
        // as a flag.
        if !is_going_offline && state != ResourceState::Online {
            resource.has_embedded_failure = false;
        }
        if state != ResourceState::DelayRestartingResource {
            resource.restart_at = None;
        }
        resource.offline_retry_at = None;
        if !is_going_offline {
            resource.declined_since = None;
        }
        if !state.is_active() {
            resource.is_restart_requested = false;
            resource.early_failure = None;
        }

        let text = [
            "TransitionToState(",
            &resource.config.name,
            ") ",
            before.name(),
            "-->",
            state.name(),
            ".",
        ]
        .concat();
        let group = resource.group;
        effects.touch(group);
        let notice = effects.log_resource(Level::Information, &resource.config.name, text);
        notice.change = Some(Change::Resource { resource: id, from: before, to: state });
        notice.node = self.owner_name(group);
        self.count_transition(id, group);

        if state == ResourceState::Online {
            self.touch_dependents(Some(group), effects);
        } else if before.is_active() && !state.is_active() {
            effects.freed_capacity = true;
        }
    }

    /// Records a new call in the state. The owner's executor will make it.
    pub(in crate::state) fn issue_call(
        &mut self,
        id: Guid,
        state: ResourceState,
        effects: &mut Effects,
    ) {
        if state == ResourceState::OnlineCallIssued {
            self.record_group_start(id, effects);
            if let Some(cause) = self.network_failure_at_start(id, effects) {
                self.on_resource_failed(id, cause, effects);
                return;
            }
        }

        if let Some(resource) = self.resources.get_mut(&id) {
            resource.generation += 1;
            resource.checkpoint = 0;
            if state == ResourceState::OnlineCallIssued && resource.config.class.is_name() {
                resource.registered_name =
                    Some(Arc::new(RegisteredName::read(&self.hive, resource)));
            }
        }
        self.transition(id, state, effects);
    }
}
