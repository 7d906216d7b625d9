//! Locked resources (SetResourceLockedMode, reference 01.6).
//!
//! A library locks a resource while its state must not be changed from outside, say during a backup. Client requests
//! are then refused with 5960 unless they override the lock (the flag IGNORE_RESOURCE_STATUS, reference 2.7). Policy
//! actions (restart, failover, node loss) are not blocked.
//!
//! 1. An online is refused when the resource or a direct or indirect provider it needs is locked.
//! 2. An offline is refused when the resource or a direct or indirect dependent is locked.
//! 3. Online, offline and move of a group are refused when any of its resources is locked; a drain skips such a group.
//!
//! The lock is volatile: it belongs to an instance in a monitor and ends with it, or when the group changes owner.
//!
//! A group can be locked as well, by its property `LockedFromMoving`. Then it stays on its node: a move is refused in
//! the same way, and neither a drain nor failback nor a failure takes it elsewhere. Only the loss of its node does.

use super::command::{Answer, Command};
use super::effects::Effects;
use super::objects::{ClusterState, Resource};
use crate::Level;
use crate::{Guid, NodeId};
use crate::{Refusal, code};

impl ClusterState {
    /// The library on the owner node has locked the resource (with its reason), or unlocked it.
    pub(super) fn lock_resource(
        &mut self,
        id: Guid,
        reason: Option<u32>,
        proposer: NodeId,
        effects: &mut Effects,
    ) -> Result<Answer, Refusal> {
        let resource = self.resource(id)?;
        let owner = self.group(resource.group)?.owner;
        let name = resource.config.name.clone();
        if owner != proposer {
            let text = format!("'{name}' belongs to '{}'; only its library there locks it.", self.node_name(owner));
            return Err(Refusal::new(code::ERROR_INVALID_STATE, text));
        }
        if resource.locked == reason {
            return Ok(Answer::Done);
        }
        let text = match reason {
            Some(reason) => format!("Resource '{name}' is locked by its library, reason {reason}."),
            None => format!("Resource '{name}' is no longer locked."),
        };
        effects.resource(Level::Information, &name, text);
        if let Some(resource) = self.resources.get_mut(&id) {
            resource.locked = reason;
        }
        Ok(Answer::Done)
    }

    /// Refuses what would change the state of a locked resource (event 1071).
    pub(super) fn refuse_locked(&self, command: &Command, effects: &mut Effects) -> Result<(), Refusal> {
        self.refuse_to_move(command)?;
        let Some(locked) = self.locked_against(command) else { return Ok(()) };
        let name = locked.config.name.clone();
        let role = self.groups.get(&locked.group).map(|group| group.config.name.clone()).unwrap_or_default();
        effects.event::<1071>(&[&name, &role, &locked.config.type_name]);
        let text = format!("Resource '{name}' is locked by its library. Wait until it is done, or ignore the lock.");
        Err(Refusal::new(code::ERROR_CLUSTER_RESOURCE_LOCKED_STATUS, text).fact("Resource", &name))
    }

    /// LockedFromMoving.
    fn refuse_to_move(&self, command: &Command) -> Result<(), Refusal> {
        let (Command::MoveGroup { group, to } | Command::OnlineGroup { group, node: to }) = command else {
            return Ok(());
        };
        let is_online = matches!(command, Command::OnlineGroup { .. });
        let Some(group) = self.groups.get(group).filter(|g| g.config.locked_from_moving) else { return Ok(()) };
        let stays = if is_online { to.is_none_or(|to| to == group.owner) } else { *to == Some(group.owner) };
        if stays {
            return Ok(());
        }
        let name = &group.config.name;
        let text = format!("Group '{name}' is locked from moving. Set its property LockedFromMoving to 0 first.");
        Err(Refusal::new(code::ERROR_CLUSTER_RESOURCE_LOCKED_STATUS, text).fact("Group", name))
    }

    /// The locked resource that a command has to stop for. Only the orders of 2.7 change the state of a resource.
    fn locked_against(&self, command: &Command) -> Option<&Resource> {
        if let Command::OnlineGroup { group, .. } | Command::OfflineGroup { group } = command {
            return self.locked_of(*group);
        }
        if let Command::MoveGroup { group, to } = command {
            // To stay where it is needs no lock to be opened.
            let goes = self.groups.get(group).is_some_and(|g| *to != Some(g.owner));
            return self.locked_of(*group).filter(|_| goes);
        }
        if let Command::OnlineResource { resource } = command {
            return self.locked_near(*resource, |r| r.config.dependencies.providers().collect());
        }
        let Command::OfflineResource { resource, .. } = command else { return None };
        self.locked_near(*resource, |r| {
            let depends = |d: &&Resource| d.config.dependencies.names(r.id);
            self.resources_of(r.group).filter(depends).map(|d| d.id).collect()
        })
    }

    /// A locked resource of a group.
    #[must_use]
    pub fn locked_of(&self, group: Guid) -> Option<&Resource> {
        self.resources_of(group).find(|r| r.locked.is_some())
    }

    /// A locked resource among this one and those that are reached from it.
    fn locked_near(&self, id: Guid, next: impl Fn(&Resource) -> Vec<Guid>) -> Option<&Resource> {
        let mut near = vec![id];
        let mut at = 0;
        while let Some(resource) = near.get(at).and_then(|id| self.resources.get(id)) {
            if resource.locked.is_some() {
                return Some(resource);
            }
            let more: Vec<Guid> = next(resource).into_iter().filter(|id| !near.contains(id)).collect();
            near.extend(more);
            at += 1;
        }
        None
    }

    /// The instances of a group that could have locked themselves are not the ones that count any more.
    pub(super) fn forget_locks(&mut self, group: Guid) {
        for resource in self.resources.choose_mut(|r| r.group == group) {
            resource.locked = None;
        }
    }
}
