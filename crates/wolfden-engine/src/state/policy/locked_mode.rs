//! Locked resources (SetResourceLockedMode, reference 01.6).
//!
//! A library locks a resource while its state must not be changed from outside, say during a
//! backup. Client requests are then refused unless they override the lock (the flag
//! IGNORE_RESOURCE_STATUS, reference 2.7). Policy actions (restart, failover, node loss) are not
//! blocked.
//!
//! 1. An online is refused when the resource or a direct or indirect provider it needs is locked.
//! 2. An offline is refused when the resource or a direct or indirect dependent is locked.
//! 3. Online, offline and move of a group are refused when any of its resources is locked; a drain
//!    skips such a group.
//!
//! The lock is volatile: it belongs to an instance in a monitor and ends with it, or when the group
//! changes owner.
//!
//! A group can be locked as well, by its property `LockedFromMoving`. Then it stays on its node: a
//! move is refused in the same way, and neither a drain nor failback nor a failure takes it
//! elsewhere. Only the loss of its node does.

use wolfden_api::codes::events::RCM_RESOURCE_ONLINE_BLOCKED_BY_LOCKED_MODE;
use wolfden_api::codes::win32;
use wolfden_api::{Guid, Level, NodeId, Refusal};

use crate::state::command::CommandOutput;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{ClusterState, Resource};

impl ClusterState {
    /// The library on the owner node has locked the resource (with its reason), or unlocked it.
    pub(in crate::state) fn lock_resource(
        &mut self,
        id: Guid,
        reason: Option<u32>,
        proposer: NodeId,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let resource = self.resource(id)?;
        let owner = self.group(resource.group)?.owner;
        let name = resource.config.name.clone();
        if owner != proposer {
            let text = format!(
                "'{name}' belongs to '{}'; only its library on that node can lock it.",
                self.node_name(owner)
            );
            return Err(Refusal::new(win32::ERROR_INVALID_STATE, text));
        }
        if resource.locked == reason {
            return Ok(CommandOutput::Done);
        }

        let text = match reason {
            Some(reason) => format!("Resource '{name}' is locked by its library, reason {reason}."),
            None => format!("Resource '{name}' is no longer locked."),
        };
        effects.log_resource(Level::Information, &name, text);
        if let Some(resource) = self.resources.get_mut(&id) {
            resource.locked = reason;
        }
        Ok(CommandOutput::Done)
    }

    /// Checks the locks for bringing a group online, on `node` if one is named.
    pub(in crate::state) fn check_online_group_locks(
        &self,
        group: Guid,
        node: Option<NodeId>,
        effects: &mut Effects,
    ) -> Result<(), Refusal> {
        if node.is_some() && !self.is_owned_by(group, node) {
            self.check_locked_from_moving(group)?;
        }
        self.check_group_locks(group, effects)
    }

    /// Checks the locks for a move. A move to the current owner is not blocked.
    pub(in crate::state) fn check_move_locks(
        &self,
        group: Guid,
        to: Option<NodeId>,
        effects: &mut Effects,
    ) -> Result<(), Refusal> {
        if self.is_owned_by(group, to) {
            return Ok(());
        }
        self.check_locked_from_moving(group)?;
        self.check_group_locks(group, effects)
    }

    /// Refuses if any resource of the group is locked.
    pub(in crate::state) fn check_group_locks(
        &self,
        group: Guid,
        effects: &mut Effects,
    ) -> Result<(), Refusal> {
        self.refuse_if_locked(self.locked_resource_in(group), effects)
    }

    /// Refuses if the resource or anything that it depends on is locked.
    pub(in crate::state) fn check_provider_locks(
        &self,
        resource: Guid,
        effects: &mut Effects,
    ) -> Result<(), Refusal> {
        self.refuse_if_locked(
            self.with_providers(resource).into_iter().find(|r| r.locked.is_some()),
            effects,
        )
    }

    /// Refuses if the resource or anything that depends on it is locked.
    pub(in crate::state) fn check_dependent_locks(
        &self,
        resource: Guid,
        effects: &mut Effects,
    ) -> Result<(), Refusal> {
        self.refuse_if_locked(
            self.with_dependents(resource).into_iter().find(|r| r.locked.is_some()),
            effects,
        )
    }

    /// Logs event 1071 and refuses, if there is a locked resource.
    fn refuse_if_locked(
        &self,
        locked: Option<&Resource>,
        effects: &mut Effects,
    ) -> Result<(), Refusal> {
        let Some(locked) = locked else { return Ok(()) };
        let name = locked.config.name.clone();
        let role = self
            .groups
            .get(&locked.group)
            .map(|group| group.config.name.clone())
            .unwrap_or_default();
        effects.log_event::<RCM_RESOURCE_ONLINE_BLOCKED_BY_LOCKED_MODE>(&[
            &name,
            &role,
            &locked.config.type_name,
        ]);

        let text = format!(
            "Resource '{name}' is locked by its library. Wait until the lock is released, or \
             ignore the lock."
        );
        Err(Refusal::new(win32::ERROR_CLUSTER_RESOURCE_LOCKED_STATUS, text)
            .with_fact("Resource", &name))
    }

    fn check_locked_from_moving(&self, group: Guid) -> Result<(), Refusal> {
        let Some(group) = self.groups.get(&group).filter(|g| g.config.locked_from_moving) else {
            return Ok(());
        };
        let name = &group.config.name;
        let text = format!(
            "Group '{name}' is locked from moving. Set its property LockedFromMoving to 0 first."
        );
        Err(Refusal::new(win32::ERROR_CLUSTER_RESOURCE_LOCKED_STATUS, text)
            .with_fact("Group", name))
    }

    fn is_owned_by(&self, group: Guid, node: Option<NodeId>) -> bool {
        self.groups.get(&group).is_some_and(|group| node == Some(group.owner))
    }

    /// A locked resource of a group.
    #[must_use]
    pub fn locked_resource_in(&self, group: Guid) -> Option<&Resource> {
        self.resources_of(group).find(|r| r.locked.is_some())
    }

    /// Clears the locks of a group's resources, because the instances that set them are no longer
    /// the owner's.
    pub(super) fn clear_locks(&mut self, group: Guid) {
        for resource in self.resources.select_mut(|r| r.group == group) {
            resource.locked = None;
        }
    }
}
