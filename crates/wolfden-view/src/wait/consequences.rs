//! Which of the things that are pending or deferred follow from a command.
//!
//! The state says what began each of them, and at which log index (an [`Origin`]). A wait knows
//! where the log stood before its command, and after it.

use wolfden_api::Guid;
use wolfden_engine::state::{ClusterState, Group, Origin, Trigger};

use super::{Deferred, NodeActivity, Pending, Survey, Wait};

impl Wait {
    /// Whether the command waits for an item that does not concern its own object.
    pub(super) fn has_caused(&self, item: &Pending, survey: &Survey<'_>) -> bool {
        let Some(state) = survey.state else { return true };
        let Some(before) = self.index_before(state) else { return true };

        match item {
            Pending::Node { name, activity } => {
                // Only the machines show the other activities, which end when they are noticed.
                use NodeActivity::{Awaited, Draining, Evicting, Fencing, Stopping};
                !matches!(activity, Awaited | Draining | Evicting | Fencing | Stopping)
                    || state.find_node(name).is_none_or(|node| self.follows(state, node.origin))
            }
            Pending::Group { id, .. } => self.has_affected_group(state, *id),
            Pending::Resource { id, .. } => self.has_affected_resource(state, *id),
            Pending::Network(_) => {
                self.goal.starts_nodes() || self.fault.is_some_and(|fault| fault.affects_networks)
            }
            Pending::Votes(_) => !self.nodes.is_empty() || survey.votes.changed_at > before,
            Pending::PreviousTimeouts => state.expirable_timeouts_index() > Some(before),
            Pending::Quorum
            | Pending::QuorumLoss
            | Pending::NoQuorumHere
            | Pending::Detection(_) => true,
        }
    }

    /// Whether the command reports an item.
    pub(super) fn has_deferred(&self, item: &Deferred, state: &ClusterState) -> bool {
        let Some(before) = self.index_before(state) else { return true };
        // Whoever brings nodes back wants to know everything that is still wrong.
        if self.goal.starts_nodes() {
            return true;
        }

        match item {
            Deferred::NoQuorum => true,
            // A node that was declared down earlier has been waiting for its restart since then.
            Deferred::ServiceRestart { node, .. } => state.find_node(node).is_none_or(|node| {
                !matches!(node.origin.trigger, Trigger::NodeLoss(_)) || node.origin.index > before
            }),
            Deferred::Quarantine { node } => {
                state.find_node(node).is_some_and(|node| self.follows(state, node.origin))
            }
            Deferred::FailedResource { id, .. } => self.has_affected_resource(state, *id),
            Deferred::Failback { group, .. } => self.has_affected_group(state, *group),
            Deferred::LoadBalancing => state.capacity.balances_since > before,
        }
    }

    /// Whether the command's own requests have moved, started or stopped a group. Without a
    /// beginning, a wait answers for every group.
    pub(super) fn has_requested(&self, state: &ClusterState, group: &Group) -> bool {
        let origin = Origin { index: group.requested_at, trigger: Trigger::Request };
        self.follows(state, origin)
    }

    /// The log index before the command; `None` if all that the state contains may follow from it.
    fn index_before(&self, state: &ClusterState) -> Option<u64> {
        let before = self.before.filter(|before| before.lineage == state.quorum.lineage)?;
        Some(before.applied)
    }

    fn has_affected_group(&self, state: &ClusterState, id: Guid) -> bool {
        let group = state.groups.get(&id);
        group.is_some_and(|g| self.follows(state, g.origin) || self.has_requested(state, g))
    }

    /// A failure counts if it comes after the command has moved or started the group.
    fn has_affected_resource(&self, state: &ClusterState, id: Guid) -> bool {
        let Some(resource) = state.resources.get(&id) else { return false };
        let is_in_own_group = |group: &Group| {
            self.has_requested(state, group) && resource.origin.index >= group.requested_at
        };
        self.follows(state, resource.origin)
            || state.groups.get(&resource.group).is_some_and(is_in_own_group)
    }

    /// Whether work of this origin can be a consequence of the command.
    fn follows(&self, state: &ClusterState, origin: Origin) -> bool {
        let Some(before) = self.index_before(state) else { return true };
        origin.index > before
            && match origin.trigger {
                Trigger::Request => self.last_request.is_none_or(|last| origin.index <= last),
                Trigger::NodeLoss(_)
                | Trigger::NodeStop(_)
                | Trigger::NodeReturn(_)
                | Trigger::Surroundings => true,
                // A fault has no log entry, and the cluster sees only the failures that it causes.
                Trigger::Failure(_) => self.fault.is_some(),
                Trigger::Timer | Trigger::Unknown => false,
            }
    }
}
