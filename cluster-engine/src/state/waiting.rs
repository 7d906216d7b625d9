//! Explains to users why something is not online.

use super::capacity::Room;
use super::objects::{ClusterState, Group, NodeState, Resource, ResourceState};
use crate::Guid;

impl ClusterState {
    /// Why a resource is not online, in sentences; empty when it is.
    #[must_use]
    pub fn waiting(&self, resource: &Resource) -> Vec<String> {
        let mut why = Vec::new();
        let name = |id: Guid| self.resource_name(id);
        match resource.state {
            ResourceState::Online => return why,
            ResourceState::OnlineCallIssued | ResourceState::OnlinePending => {
                why.push(format!("Online is under way (CheckPoint {})", resource.checkpoint));
            }
            ResourceState::OfflineCallIssued | ResourceState::OfflinePending => {
                why.push(format!("Offline is under way (CheckPoint {})", resource.checkpoint));
            }
            ResourceState::Terminating => why.push("Terminate is under way".to_owned()),
            ResourceState::WaitingToGoOffline => {
                let dependents: Vec<String> = self
                    .resources_of(resource.group)
                    .filter(|d| d.state.is_active() && d.config.dependencies.names(resource.id))
                    .map(|d| format!("'{}'", d.config.name))
                    .collect();
                why.push(format!("it goes offline after {}", dependents.join(", ")));
            }
            ResourceState::DelayRestartingResource => why.push(format!(
                "it failed and will be restarted after RestartDelay ({} ms)",
                resource.config.restart_delay.0
            )),
            ResourceState::Failed => {
                let cause = resource.last_cause.as_ref().map(ToString::to_string).unwrap_or_default();
                why.push(format!("it failed: {cause}"));
                if resource.retry_at.is_some() {
                    why.push("it will be tried once more after RetryPeriodOnFailure".to_owned());
                }
            }
            ResourceState::Offline | ResourceState::WaitingToComeOnline => {}
        }
        if matches!(resource.state, ResourceState::Offline | ResourceState::WaitingToComeOnline) {
            if !self.is_wanted(resource) {
                let whose = if resource.config.persistent == Some(false) { "its own" } else { "its group's" };
                why.push(format!("it is not wanted online: {whose} PersistentState is 0"));
            }
            for set in resource.config.dependencies.sets() {
                let is_online = |p: &Guid| self.resources.get(p).is_some_and(|r| r.state == ResourceState::Online);
                if !set.iter().any(is_online) {
                    let names: Vec<String> = set.iter().map(|p| format!("'{}'", name(*p))).collect();
                    why.push(format!("it waits for {}", names.join(" or ")));
                }
            }
            why.extend(self.group_waiting(resource.group));
        }
        why
    }

    /// Why a group cannot run beside those that are on its node.
    fn beside_others(&self, group: &Group) -> Option<String> {
        if self.resources_of(group.id).any(|r| r.state.is_active()) {
            return None;
        }
        let owner = self.node_name(group.owner);
        if let Some(by) = self.later.capacity.preempted.get(&group.id).and_then(|id| self.groups.get(id)) {
            return Some(format!("it was taken offline in favour of '{}', whose priority is higher", by.config.name));
        }
        if let Some(verdict) = self.kept_away(group, group.owner) {
            return Some(format!("'{owner}' {verdict}, and ClusterEnforcedAntiAffinity is 1"));
        }
        match self.room(group, group.owner) {
            Room::TooLittle(verdict) => Some(format!("'{owner}' {verdict}")),
            Room::Enough | Room::InPlaceOf(_) => None,
        }
    }

    /// Why nothing of a group can be started now, in sentences; empty when it can.
    #[must_use]
    pub fn group_waiting(&self, id: Guid) -> Vec<String> {
        let mut why = Vec::new();
        let Some(group) = self.groups.get(&id) else { return why };
        let owner = self.node_name(group.owner);
        match self.nodes.get(&group.owner) {
            Some(node) if node.state != NodeState::Up && self.waits_for_owner(group) => why.push(format!(
                "its owner '{owner}' has not come back since the cluster was stopped (ClusterGroupWaitDelay); move the \
                 group to start it elsewhere at once"
            )),
            Some(node) if node.state != NodeState::Up && !node.fenced => {
                why.push(format!("its owner '{owner}' is down and not fenced yet"));
            }
            Some(node) if node.state != NodeState::Up => {
                why.push(format!("its owner '{owner}' is not up and no other node can take it"));
            }
            Some(node) if node.leaving => why.push(format!("its owner '{owner}' is stopping")),
            Some(node) if node.paused => why.push(format!("its owner '{owner}' is paused")),
            Some(_) => {}
            None => why.push("its owner was evicted".to_owned()),
        }
        let awaited = self.awaited(group);
        if !awaited.is_empty() {
            why.push(format!("it depends on {}", awaited.join(", ")));
        }
        if let Some(moving) = &group.moving {
            why.push(format!("the group is on its way to '{}' ({})", self.node_name(moving.to), moving.kind.name()));
        }
        if self.later.cold.waiting.contains(&id) {
            why.push("the cluster has started, and it waits for its preferred node (ClusterGroupWaitDelay)".to_owned());
        }
        if self.later.cold.kept.contains(&id) {
            why.push(match self.config.ignores_persistent_state {
                true => "the cluster has started with IgnorePersistentStateOnStartup 1".to_owned(),
                false => "its ColdStartSetting is 1: it is not started with the cluster".to_owned(),
            });
        }
        why.extend(self.beside_others(group));
        if group.held {
            why.push("its Priority is 0: after the loss of its node it is not started automatically".to_owned());
        }
        if group.start_at.is_some() {
            why.push(format!("GroupStartDelay ({} ms) is not over yet", group.config.start_delay.0));
        }
        if group.deleting {
            why.push("the group is being deleted".to_owned());
        }
        why
    }
}
