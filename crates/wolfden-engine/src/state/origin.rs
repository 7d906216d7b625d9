//! What began each move, start and failure.
//!
//! A command either begins something, such as a request or the loss of a node, or continues what
//! an earlier one began, such as the report of a call. Whatever it changes is given that *origin*,
//! so a consequence has the origin of its cause. Waits and the history read origins; the policy
//! never does.

use clusreg::SharedMap;
use serde::{Deserialize, Serialize};
use wolfden_api::call::{Cause, Status};
use wolfden_api::{Guid, NodeId};

use super::command::NodeCommand;
use super::effects::Effects;
use super::model::cluster_state::{
    ClusterState, DrainStatus, Group, Node, NodeState, ResourceState,
};

/// What began the present or the latest work of a node, a group or a resource.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// The log index of the command that began it; 0 if the trigger is unknown.
    pub index: u64,
    pub trigger: Trigger,
}

/// The kind of an [`Origin`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Trigger {
    /// Nothing has happened to the object since it was created, or stored by an earlier release.
    #[default]
    Unknown,
    /// A request of a client or a library.
    Request,
    /// The node was declared down, or has stopped its resources for lack of a lease.
    NodeLoss(NodeId),
    /// The node's service stops in an orderly way.
    NodeStop(NodeId),
    /// The node has joined, or has formed the cluster.
    NodeReturn(NodeId),
    /// A resource of this group has failed while it was online.
    Failure(Guid),
    /// A node has reported a change of its networks, its storage or its libraries.
    Surroundings,
    /// The retry of a failed resource, or load balancing.
    Timer,
}

impl Origin {
    /// The origin of an object that is changed by a command of origin `cause`. Work in progress
    /// keeps its own origin, unless the cause is more recent.
    fn followed_by(self, cause: Origin, is_busy: impl FnOnce() -> bool) -> Origin {
        let is_older = cause.index < self.index;
        if cause.trigger == Trigger::Unknown || (is_older && is_busy()) { self } else { cause }
    }
}

impl Group {
    /// Whether it is moving, or is about to move, start or be deleted.
    fn has_plans(&self) -> bool {
        self.moving.is_some() || self.drain.is_some() || self.start_at.is_some() || self.deleting
    }
}

impl ClusterState {
    /// The origin of what a node's command changes.
    pub(super) fn origin_of(&self, command: &NodeCommand, index: u64) -> Origin {
        let of_node = |id| self.nodes.get(id).map(|node| node.origin).unwrap_or_default();
        let trigger = match command {
            NodeCommand::AddNode { .. }
            | NodeCommand::JoinNode { .. }
            | NodeCommand::ForgetFailures => Trigger::Request,
            NodeCommand::ClusterStarts { node, .. }
            | NodeCommand::NodeStarted { node, .. }
            | NodeCommand::NodeReturned { node, .. }
            | NodeCommand::QuorumForced { node, .. } => Trigger::NodeReturn(*node),
            NodeCommand::NodeLeaving { node, .. } => Trigger::NodeStop(*node),
            NodeCommand::NodeDown { node, .. } | NodeCommand::ResourcesLost { node, .. } => {
                Trigger::NodeLoss(*node)
            }
            NodeCommand::NodeLeft { node, .. }
            | NodeCommand::NodeFenced { node, .. }
            | NodeCommand::NodeSelfFenced { node, .. } => return of_node(node),
            NodeCommand::Report { resource, status, .. } => {
                return self.origin_of_report(*resource, status, index);
            }
            NodeCommand::EmbeddedFailure { resource, .. } => {
                self.resources.get(resource).map_or(Trigger::Unknown, |r| Trigger::Failure(r.group))
            }
            NodeCommand::SetInterfaces { .. }
            | NodeCommand::LinksChanged { .. }
            | NodeCommand::MediaChanged { .. }
            | NodeCommand::SetDiskConnectivity { .. }
            | NodeCommand::LibraryChecked { .. }
            | NodeCommand::WitnessHosted { .. }
            | NodeCommand::WitnessLeft { .. }
            | NodeCommand::RenewWitness { .. }
            | NodeCommand::SetUtcOffset { .. } => Trigger::Surroundings,
            // Each group continues its own work. `fire_due_timers` names the exceptions.
            NodeCommand::Tick { .. }
            | NodeCommand::DrainAnswered { .. }
            | NodeCommand::LockResource { .. }
            | NodeCommand::ExpirePreviousTimeouts { .. }
            | NodeCommand::SetStatusDetails { .. }
            | NodeCommand::RaiseTypeNotification { .. }
            | NodeCommand::Upgrade(_) => return Origin::default(),
        };
        Origin { index, trigger }
    }

    /// The outcome of a call continues the work that issued it. A report about a resource that is
    /// online begins something new.
    fn origin_of_report(&self, id: Guid, status: &Status, index: u64) -> Origin {
        let Some(resource) = self.resources.get(&id) else { return Origin::default() };
        if resource.state != ResourceState::Online || resource.early_failure.is_some() {
            return resource.origin;
        }

        let owner = self.groups.get(&resource.group).map(|group| group.owner);
        let trigger = match (status, owner) {
            (Status::Failed(Cause::LeaseLost) | Status::Terminated, Some(owner)) => {
                Trigger::NodeLoss(owner)
            }
            _ => Trigger::Failure(resource.group),
        };
        Origin { index, trigger }
    }

    /// Lets a group's own work supply the origin of its next steps: when the command has none, or
    /// has only cleared the way for a more recent move.
    pub(super) fn origin_for_steps_of(&self, group: Guid, command: Origin) -> Origin {
        let Some(group) = self.groups.get(&group) else { return command };
        group.origin.followed_by(command, || group.has_plans())
    }

    /// Records that the current command has changed what a group does. Call it before the change.
    pub(super) fn attribute_group(&mut self, id: Guid, effects: &Effects) {
        let Some(group) = self.groups.get(&id) else { return };
        let is_busy = || group.has_plans() || self.resources_of(id).any(|r| r.state.is_pending());
        let origin = group.origin.followed_by(effects.origin, is_busy);

        if origin != group.origin
            && let Some(group) = self.groups.get_mut(&id)
        {
            group.origin = origin;
            if origin.trigger == Trigger::Request {
                group.requested_at = group.requested_at.max(origin.index);
            }
        }
    }

    /// The same for a resource, and for its group.
    pub(super) fn attribute_resource(&mut self, id: Guid, effects: &Effects) {
        let Some(resource) = self.resources.get_mut(&id) else { return };
        // A restart passes through Offline within one command.
        let is_busy = resource.state.is_pending() || resource.since == effects.at;
        resource.origin = resource.origin.followed_by(effects.origin, || is_busy);

        let group = resource.group;
        self.attribute_group(group, effects);
    }

    /// Gives the current command's origin to each node that it has set to work, and to the groups
    /// of a node that it has declared down.
    pub(super) fn attribute_nodes(&mut self, before: &SharedMap<NodeId, Node>, effects: &Effects) {
        let work = |node: &Node| (node.state, node.incarnation, node.leaving, node.paused);
        let begins_work = |old: &Node, new: &Node| {
            let is_draining = |node: &Node| node.drain == DrainStatus::InProgress;
            work(old) != work(new)
                || (new.evicting && !old.evicting)
                || (is_draining(new) && !is_draining(old))
        };
        let changed = before.diff(&self.nodes).into_iter().filter_map(|(old, new)| {
            new.filter(|new| old.is_none_or(|old| begins_work(old, new))).map(|node| node.id)
        });

        for id in changed.collect::<Vec<_>>() {
            let Some(node) = self.nodes.get_mut(&id) else { continue };
            node.origin = node.origin.followed_by(effects.origin, || true);
            if node.state == NodeState::Down {
                let owned = self.groups.values().filter(|group| group.owner == id);
                for group in owned.map(|group| group.id).collect::<Vec<_>>() {
                    self.attribute_group(group, effects);
                }
            }
        }
    }
}
