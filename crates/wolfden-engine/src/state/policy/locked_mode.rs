//! Locked resources (SetResourceLockedMode, reference 01.6).
//!
//! A library locks a resource while its state must not be changed from outside, say during a
//! backup. Client requests are then refused unless they override the lock (the flag
//! IGNORE_RESOURCE_STATUS, reference 2.7). Policy actions (restart, failover, node loss) are not
//! blocked.
//!
//! 1. An online is refused when the resource or a direct or indirect provider it needs is locked.
//! 2. An offline is refused when the resource or a direct or indirect dependent is locked.
//! 3. Online, offline and move of a group are refused when any of its resources is locked. Drains,
//!    failback, balancing and affinity rules leave such a group where it is.
//!
//! The lock is volatile: it belongs to an instance in a monitor and ends with it, or when the group
//! changes owner.
//!
//! A group can be locked as well, by its property `LockedFromMoving`. Then it stays on its node: a
//! move is refused in the same way, and neither a drain nor failback nor a failure takes it
//! elsewhere. Only the loss of its node does. [`Urgency`] lists the cases.

use wolfden_api::codes::events::RCM_RESOURCE_ONLINE_BLOCKED_BY_LOCKED_MODE;
use wolfden_api::codes::win32;
use wolfden_api::{Guid, Level, NodeId, Operation, Refusal};

use crate::state::command::CommandOutput;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{ClusterState, Resource};
use crate::state::{Command, Group};

/// How much a move is needed, which decides the locks that can prevent it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::state) enum Urgency {
    /// The group could keep running where it is. Every lock applies.
    Optional,
    /// The group has failed or cannot run where it is. Only `LockedFromMoving` applies.
    Recovery,
    /// Its node is lost, stops or is drained by force, or a client's request has passed
    /// [`ClusterState::check_locks`].
    Forced,
}

impl ClusterState {
    /// The lock that keeps a group on its node, as the reason of a notice.
    pub(in crate::state) fn lock_against_move(
        &self,
        group: &Group,
        urgency: Urgency,
    ) -> Option<String> {
        match urgency {
            Urgency::Optional | Urgency::Recovery if group.config.locked_from_moving => {
                Some("LockedFromMoving is 1".to_owned())
            }
            Urgency::Optional => {
                let locked = self.locked_resource_in(group.id)?;
                Some(format!("'{}' is locked by its library", locked.config.name))
            }
            Urgency::Recovery | Urgency::Forced => None,
        }
    }

    /// Refuses a client's request that a lock forbids.
    pub(in crate::state) fn check_locks(
        &self,
        command: &Command,
        effects: &mut Effects,
    ) -> Result<(), Refusal> {
        let Command::Client(operation) = command else { return Ok(()) };
        let group_of = |resource| self.resource(self.resolve_resource(resource)?).map(|r| r.group);

        let affected: Vec<&Resource> = match operation {
            Operation::OnlineGroup { group, node, options } if !options.ignore_locks => {
                let group = self.group(self.resolve_group(group)?)?;
                if self.resolve_target(node.as_ref())?.is_some_and(|node| node != group.owner) {
                    check_not_locked_from_moving(group)?;
                }
                self.resources_of(group.id).collect()
            }
            Operation::MoveGroup { group, to, options } if !options.ignore_locks => {
                let group = self.group(self.resolve_group(group)?)?;
                if self.resolve_target(to.as_ref())? == Some(group.owner) {
                    return Ok(());
                }
                check_not_locked_from_moving(group)?;
                self.resources_of(group.id).collect()
            }
            Operation::OfflineGroup { group, options } if !options.ignore_locks => {
                self.resources_of(self.resolve_group(group)?).collect()
            }
            Operation::OnlineResource { resource, options } if !options.ignore_locks => {
                self.with_providers(self.resolve_resource(resource)?)
            }
            Operation::OfflineResource { resource, options, .. } if !options.ignore_locks => {
                self.with_dependents(self.resolve_resource(resource)?)
            }
            Operation::RestartResource { resource } | Operation::ShareDisk { resource, .. } => {
                self.with_dependents(self.resolve_resource(resource)?)
            }
            Operation::ChangeResourceGroup { resource, group } => {
                let source = self.resources_of(group_of(resource)?);
                source.chain(self.resources_of(self.resolve_group(group)?)).collect()
            }
            // The disk may have to move to the node of Available Storage.
            Operation::UnshareDisk { resource } => {
                let group = self.group(group_of(resource)?)?;
                check_not_locked_from_moving(group)?;
                self.resources_of(group.id).collect()
            }
            _ => return Ok(()),
        };
        self.refuse_if_locked(affected.into_iter().find(|r| r.locked.is_some()), effects)
    }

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
        effects.log_event_on::<RCM_RESOURCE_ONLINE_BLOCKED_BY_LOCKED_MODE>(
            self.owner_name(locked.group),
            &[&name, &role, &locked.config.type_name],
        );

        let text = format!(
            "Resource '{name}' is locked by its library. Wait until the lock is released, or \
             ignore the lock."
        );
        Err(Refusal::new(win32::ERROR_CLUSTER_RESOURCE_LOCKED_STATUS, text)
            .with_fact("Resource", &name))
    }

    /// A locked resource of a group.
    #[must_use]
    pub fn locked_resource_in(&self, group: Guid) -> Option<&Resource> {
        self.resources_of(group).find(|r| r.locked.is_some())
    }

    /// Clears the locks of a group's resources, because the instances that set them are no longer
    /// the owner's.
    pub(super) fn clear_locks(&mut self, group: Guid) {
        for resource in self.resources.select_mut(|r| r.group == group && r.locked.is_some()) {
            resource.locked = None;
        }
    }
}

fn check_not_locked_from_moving(group: &Group) -> Result<(), Refusal> {
    if !group.config.locked_from_moving {
        return Ok(());
    }
    let name = &group.config.name;
    let text = format!(
        "Group '{name}' is locked from moving. Set its property LockedFromMoving to 0 first."
    );
    Err(Refusal::new(win32::ERROR_CLUSTER_RESOURCE_LOCKED_STATUS, text).with_fact("Group", name))
}
