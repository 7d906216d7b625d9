//! Explains to users why something is not online.

use wolfden_api::Guid;

use super::memory_capacity::MemoryFit;
use crate::state::GroupState;
use crate::state::model::cluster_state::{ClusterState, Group, NodeState, Resource, ResourceState};

impl ClusterState {
    /// Why a resource is not online, in sentences; empty when it is.
    #[must_use]
    pub fn waiting_reasons(&self, resource: &Resource) -> Vec<String> {
        let mut reasons = Vec::new();
        let name = |id: Guid| self.resource_name(id);
        match resource.state {
            ResourceState::Online => {
                if let Some(cause) = &resource.early_failure {
                    reasons.push(format!("it failed, and Terminate is under way: {cause}"));
                } else if self.displayed_state(resource) != ResourceState::Online {
                    reasons.extend(self.group_waiting_reasons(resource.group));
                }
                return reasons;
            }
            ResourceState::OnlineCallIssued | ResourceState::OnlinePending => {
                reasons.push(format!("Online is under way (CheckPoint {})", resource.checkpoint));
            }
            ResourceState::OfflineCallIssued | ResourceState::OfflinePending => {
                reasons.push(format!("Offline is under way (CheckPoint {})", resource.checkpoint));
            }
            ResourceState::Terminating => reasons.push("Terminate is under way".to_owned()),
            ResourceState::WaitingToGoOffline if resource.offline_retry_at.is_some() => {
                reasons
                    .push("its library has declined Offline, and will be asked again".to_owned());
            }
            ResourceState::WaitingToGoOffline => {
                let dependents: Vec<String> = self
                    .resources_of(resource.group)
                    .filter(|d| d.state.is_active() && d.config.dependencies.contains(resource.id))
                    .map(|d| format!("'{}'", d.config.name))
                    .collect();
                reasons.push(format!("it goes offline after {}", dependents.join(", ")));
            }
            ResourceState::DelayRestartingResource => reasons.push(format!(
                "it failed and will be restarted after RestartDelay ({} ms)",
                resource.config.restart_delay.0
            )),
            ResourceState::Failed => {
                let cause =
                    resource.last_cause.as_ref().map(ToString::to_string).unwrap_or_default();
                reasons.push(format!("it failed: {cause}"));
                if resource.retry_at.is_some() {
                    reasons.push("it will be tried again after RetryPeriodOnFailure".to_owned());
                }
            }
            ResourceState::Offline | ResourceState::WaitingToComeOnline => {}
        }

        if matches!(resource.state, ResourceState::Offline | ResourceState::WaitingToComeOnline) {
            if !self.is_wanted(resource) {
                let source = if resource.config.persistent == Some(false) {
                    "its own"
                } else {
                    "its group's"
                };
                reasons.push(format!("it is set to stay offline: {source} PersistentState is 0"));
            }
            reasons.extend(
                self.unused_alternative_reason(resource)
                    .or_else(|| self.cannot_run_reason(resource)),
            );

            for set in resource.config.dependencies.sets() {
                let is_online = |p: &Guid| {
                    self.resources.get(p).is_some_and(|r| r.state == ResourceState::Online)
                };
                if !set.iter().any(is_online) {
                    let names: Vec<String> =
                        set.iter().map(|p| format!("'{}'", name(*p))).collect();
                    reasons.push(format!("it waits for {}", names.join(" or ")));
                }
            }
            reasons.extend(self.group_waiting_reasons(resource.group));
        }
        reasons
    }

    /// Why a resource may not come online on the owner of its group.
    fn cannot_run_reason(&self, resource: &Resource) -> Option<String> {
        let owner = self.groups.get(&resource.group)?.owner;
        let name = &resource.config.name;
        let node = self.node_name(owner);
        if !resource.has_possible_owner(owner) {
            return Some(format!("'{node}' is not a possible owner of '{name}'"));
        }
        resource
            .library_errors
            .get(&owner)
            .map(|error| format!("'{node}' cannot load the library of '{name}': {error}"))
    }

    /// Why a group is not online, in sentences: [`ClusterState::group_waiting_reasons`], and the
    /// wanted resources that may not run on its owner.
    #[must_use]
    pub fn group_offline_reasons(&self, id: Guid) -> Vec<String> {
        let mut reasons = self.group_waiting_reasons(id);
        if self.group_state(id) != GroupState::Online {
            let unused = self.unused_alternatives(id);
            let barred = self
                .resources_of(id)
                .filter(|r| self.is_wanted(r) && !r.state.is_active() && !unused.contains(&r.id));
            reasons.extend(barred.filter_map(|resource| self.cannot_run_reason(resource)));
        }
        reasons
    }

    /// Why other groups on its node keep a group from starting: preemption, anti-affinity or
    /// memory.
    fn conflict_reason(&self, group: &Group) -> Option<String> {
        if self.has_active_resource(group.id) {
            return None;
        }

        let owner = self.node_name(group.owner);
        if let Some(preemptor) =
            self.capacity.preempted.get(&group.id).and_then(|id| self.groups.get(id))
        {
            return Some(format!(
                "it was taken offline in favour of '{}', whose priority is higher",
                preemptor.config.name
            ));
        }
        if let Some(verdict) = self.enforced_anti_affinity_conflict(group, group.owner) {
            return Some(format!("'{owner}' {verdict}, and ClusterEnforcedAntiAffinity is 1"));
        }
        match self.memory_fit(group, group.owner) {
            MemoryFit::Insufficient(verdict) => Some(format!("'{owner}' {verdict}")),
            MemoryFit::Fits | MemoryFit::AfterPreempting(_) => None,
        }
    }

    /// Why nothing of a group can be started now, in sentences; empty when it can.
    #[must_use]
    pub fn group_waiting_reasons(&self, id: Guid) -> Vec<String> {
        let mut reasons = Vec::new();
        let Some(group) = self.groups.get(&id) else { return reasons };
        let owner = self.node_name(group.owner);

        match self.nodes.get(&group.owner) {
            Some(node) if node.state != NodeState::Up && self.waits_for_owner(group) => reasons
                .push(format!(
                    "its owner '{owner}' has not come back since the cluster was stopped \
                     (ClusterGroupWaitDelay); move the group to start it elsewhere at once"
                )),
            Some(node) if node.state != NodeState::Up && !node.fenced => {
                reasons.push(format!("it can move once '{owner}' is certain to have stopped it"));
            }
            Some(node) if node.state != NodeState::Up && self.is_unmonitored(group) => {
                reasons.push(format!(
                    "its owner '{owner}' is isolated, and its ResiliencyPeriod has not ended"
                ));
            }
            // The wait for its preferred node is a reason of its own.
            Some(node) if node.state != NodeState::Up && self.cold_start.waiting.contains(&id) => {}
            Some(node) if node.state != NodeState::Up => {
                reasons
                    .push(format!("its owner '{owner}' is not up and no other node can take it"));
            }
            Some(node) if node.leaving => reasons.push(format!("its owner '{owner}' is stopping")),
            Some(node) if node.paused => reasons.push(format!("its owner '{owner}' is paused")),
            Some(_) => {}
            None => reasons.push("its owner was evicted".to_owned()),
        }

        let awaited = self.awaited_providers(group);
        if !awaited.is_empty() {
            reasons.push(format!("it depends on {}", awaited.join(", ")));
        }
        if let Some(moving) = &group.moving {
            reasons.push(format!(
                "the group is moving to '{}' ({})",
                self.node_name(moving.to),
                moving.kind.name()
            ));
        }

        if self.cold_start.waiting.contains(&id) {
            reasons.push(
                "the cluster has started, and it waits for its preferred node \
                 (ClusterGroupWaitDelay)"
                    .to_owned(),
            );
        }
        if self.cold_start.kept_offline.contains(&id) {
            let reason = if self.config.ignores_persistent_state {
                "the cluster has started with IgnorePersistentStateOnStartup 1"
            } else {
                "its ColdStartSetting is 1: it is not started with the cluster"
            };
            reasons.push(reason.to_owned());
        }

        reasons.extend(self.conflict_reason(group));
        if group.awaits_host {
            reasons.push("no node can host it; it moves as soon as one can".to_owned());
        }
        if group.held {
            reasons.push(
                "its Priority is 0: after the loss of its node it is not started automatically"
                    .to_owned(),
            );
        }
        if group.start_at.is_some() {
            reasons.push(format!(
                "GroupStartDelay ({} ms) is not over yet",
                group.config.start_delay.0
            ));
        }
        if group.deleting {
            reasons.push("the group is being deleted".to_owned());
        }
        reasons
    }
}
