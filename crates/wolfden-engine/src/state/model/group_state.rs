//! The state of a group: computed from its resources, never stored (reference 2.3, MS-CMRP
//! 3.1.4.2.46).
//!
//! Clients are shown the *displayed* states. These differ from the internal ones, on which the
//! policy acts, while a resource is known not to serve but may not have stopped yet.

use clusreg::VecSet;
use serde::{Deserialize, Serialize};
use wolfden_api::Guid;

use super::cluster_state::{ClusterState, Group, NodeState, Resource, ResourceState};

/// CLUSTER_GROUP_STATE.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum GroupState {
    /// 0: all top-level resources are online.
    Online,
    /// 1: all top-level resources are offline.
    Offline,
    /// 2: one is failed.
    Failed,
    /// 3: some top-level resources are online.
    PartialOnline,
    /// 4: one is pending.
    Pending,
}

impl GroupState {
    /// The name that clients see.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            GroupState::Online => "Online",
            GroupState::Offline => "Offline",
            GroupState::Failed => "Failed",
            GroupState::PartialOnline => "PartialOnline",
            GroupState::Pending => "Pending",
        }
    }

    /// The state of a group with these resources, each given by its state and by whether it is
    /// top-level. The group is failed if any resource is failed, and otherwise pending if any is
    /// pending. For the other states, only the top-level resources count.
    #[must_use]
    pub fn from_resources(
        resources: impl IntoIterator<Item = (ResourceState, bool)>,
    ) -> GroupState {
        let mut total = 0;
        let mut online = 0;
        let mut failed = 0;
        let mut pending = 0;
        for (state, is_top_level) in resources {
            if is_top_level {
                total += 1;
            }
            match state {
                ResourceState::Online if is_top_level => online += 1,
                ResourceState::Failed => failed += 1,
                ResourceState::Online | ResourceState::Offline => {}
                ResourceState::WaitingToComeOnline
                | ResourceState::OnlineCallIssued
                | ResourceState::OnlinePending
                | ResourceState::WaitingToGoOffline
                | ResourceState::OfflineCallIssued
                | ResourceState::OfflinePending
                | ResourceState::Terminating
                | ResourceState::DelayRestartingResource => pending += 1,
            }
        }

        if failed > 0 {
            GroupState::Failed
        } else if pending > 0 {
            GroupState::Pending
        } else if online == 0 {
            GroupState::Offline
        } else if online < total {
            GroupState::PartialOnline
        } else {
            GroupState::Online
        }
    }
}

impl ClusterState {
    /// The state of a resource for `status`, REST, clusapi, notifications and scenario conditions.
    /// An online resource is shown as `Terminating` once it has failed a health check or its node is
    /// down. Never base a decision of the policy on this.
    #[must_use]
    pub fn displayed_state(&self, resource: &Resource) -> ResourceState {
        let has_lost_owner =
            || self.groups.get(&resource.group).is_some_and(|group| self.has_lost_owner(group));
        if resource.state == ResourceState::Online
            && (resource.early_failure.is_some() || has_lost_owner())
        {
            return ResourceState::Terminating;
        }
        resource.state
    }

    /// The state of a group that follows from [`ClusterState::displayed_state`].
    #[must_use]
    pub fn displayed_group_state(&self, id: Guid) -> GroupState {
        if let Some(group) = self.groups.get(&id).filter(|group| is_started_empty_role(group)) {
            let is_lost = self.has_lost_owner(group);
            return if is_lost { GroupState::Pending } else { GroupState::Online };
        }

        let resources = self.with_top_level(id);
        GroupState::from_resources(resources.map(|(r, is_top)| (self.displayed_state(r), is_top)))
    }

    /// Whether the group's owner is down, and the group is not presumed to keep running there.
    fn has_lost_owner(&self, group: &Group) -> bool {
        self.nodes.get(&group.owner).is_some_and(|owner| owner.state == NodeState::Down)
            && !self.is_unmonitored(group)
    }

    /// The internal state of a group. A role without resources is in its persistent state, and any other
    /// empty group is offline.
    #[must_use]
    pub fn group_state(&self, group: Guid) -> GroupState {
        if self.groups.get(&group).is_some_and(is_started_empty_role) {
            return GroupState::Online;
        }

        GroupState::from_resources(
            self.with_top_level(group).map(|(r, is_top_level)| (r.state, is_top_level)),
        )
    }

    /// The resources of a group, each with whether it is *top-level*: no resource depends on it.
    pub fn with_top_level(&self, group: Guid) -> impl Iterator<Item = (&Resource, bool)> {
        let providers: VecSet<Guid> =
            self.resources_of(group).flat_map(|r| r.config.dependencies.providers()).collect();
        self.resources_of(group).map(move |resource| (resource, !providers.contains(&resource.id)))
    }

    /// The resources of a group that no resource depends on.
    pub fn top_level_resources(&self, group: Guid) -> impl Iterator<Item = &Resource> {
        self.with_top_level(group)
            .filter(|(_, is_top_level)| *is_top_level)
            .map(|(resource, _)| resource)
    }
}

fn is_started_empty_role(group: &Group) -> bool {
    group.resources.is_empty() && group.config.persistent && group.is_role()
}
