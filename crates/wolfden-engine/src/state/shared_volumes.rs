//! Cluster Shared Volumes (MS-CMRP 3.1.1.4; docs/guides/shared-volumes.md).
//!
//! A shared volume is a disk in a special group. The group has the volume's name, and its owner is
//! the coordinator, so failover and drain need no rules of their own. What a node may do with the
//! volume is a function of the state ([`ClusterState::volume_state`]), and the volume's events are
//! the changes of that function.

use serde::{Deserialize, Serialize};
use wolfden_api::built_in_types::Class;
use wolfden_api::codes::{events, win32};
use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::{GroupRef, Guid, Level, NodeId, Operation, Refusal, ResourceRef, names};

use super::command::CommandOutput;
use super::effects::Effects;
use super::model::cluster_state::{
    ClusterState, Group, MoveKind, NodeState, Resource, ResourceState,
};
use super::policy::placement::choose_node;
use crate::state::policy::locked_mode::Urgency;

/// The private property of a volume's group that turns redirected access on.
pub const REDIRECTED_ACCESS: &str = "RedirectedAccess";
/// ClusGroupTypeSharedVolume.
const GROUP_TYPE: u32 = 4;
/// Derives the id of a volume's group from that of its disk.
const GROUP_ID_MASK: u128 = 0x0C5F_0000 << 96;

/// A shared volume.
#[derive(Clone, Copy, Debug)]
pub struct SharedVolume<'a> {
    pub group: &'a Group,
    pub disk: &'a Resource,
}

/// The state of a shared volume on one node, with the numbers of CLUSTER_SHARED_VOLUME_STATE.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum VolumeState {
    Unavailable = 0,
    /// The volume is between two coordinators. Open files stay valid.
    Paused = 1,
    Direct = 2,
    /// An administrator has turned redirected access on.
    FileSystemRedirected = 3,
    /// The node has no path to the disk.
    BlockRedirected = 4,
}

impl VolumeState {
    /// The names of Get-ClusterSharedVolumeState, by number.
    pub const NAMES: [&str; 5] =
        ["Unavailable", "Paused", "Direct", "FileSystemRedirected", "BlockRedirected"];

    #[must_use]
    pub fn name(self) -> &'static str {
        Self::NAMES[self as usize]
    }
}

/// The volumes before a command, from which its consequences are derived.
#[derive(Default)]
pub(super) struct VolumesBefore {
    count: usize,
    /// The nodes that could coordinate.
    candidates: Vec<NodeId>,
    /// By group and node.
    states: Vec<(Guid, NodeId, VolumeState)>,
}

impl Group {
    /// Whether it is the special group of a shared volume.
    #[must_use]
    pub fn is_shared_volume(&self) -> bool {
        self.config.group_type == GROUP_TYPE
    }
}

/// Queries.
impl ClusterState {
    /// All shared volumes, by the ids of their groups.
    pub fn shared_volumes(&self) -> impl Iterator<Item = SharedVolume<'_>> {
        self.volume_groups.iter().filter_map(|group| self.shared_volume(*group))
    }

    /// The shared volume whose group this is.
    #[must_use]
    pub fn shared_volume(&self, group: Guid) -> Option<SharedVolume<'_>> {
        let group = self.groups.get(&group).filter(|group| group.is_shared_volume())?;
        Some(SharedVolume {
            group,
            disk: self
                .resources_of(group.id)
                .find(|resource| resource.config.class == Class::Disk)?,
        })
    }

    /// Whether a node reaches the disks, as it has last reported. Nodes report only while there are
    /// shared volumes.
    #[must_use]
    pub fn has_disk_connectivity(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_none_or(|node| node.has_disk_connectivity)
    }

    /// Whether an administrator has turned redirected access on.
    #[must_use]
    pub fn is_redirected(&self, volume: SharedVolume<'_>) -> bool {
        let value =
            self.hive.value(&Object::Group(volume.group.id).parameters_key(), REDIRECTED_ACCESS);
        value.and_then(parse_switch) == Some(true)
    }

    /// What a node may do with a shared volume.
    #[must_use]
    pub fn volume_state(&self, volume: SharedVolume<'_>, node: NodeId) -> VolumeState {
        let SharedVolume { group, disk } = volume;
        if self.nodes.get(&node).is_none_or(|node| node.state != NodeState::Up)
            || disk.config.in_maintenance
        {
            return VolumeState::Unavailable;
        }

        if disk.state == ResourceState::Online
            && self.owner_is_up(group.id)
            && self.has_disk_connectivity(group.owner)
        {
            return if self.is_redirected(volume) {
                VolumeState::FileSystemRedirected
            } else if self.has_disk_connectivity(node) {
                VolumeState::Direct
            } else {
                VolumeState::BlockRedirected
            };
        }

        // The roles of a cluster that is stopping need the volume to close their files.
        let is_stopping = self.shutdown.stopping
            || self.nodes.get(&group.owner).is_some_and(|owner| owner.leaving);
        let is_between_coordinators =
            group.moving.is_some() || !self.owner_is_up(group.id) || is_stopping;
        if self.is_wanted(disk) && (is_between_coordinators || !disk.state.is_stopped()) {
            VolumeState::Paused
        } else {
            VolumeState::Unavailable
        }
    }

    /// How many volumes a node coordinates, or is about to.
    pub(super) fn coordinated_volumes(&self, node: NodeId) -> usize {
        self.shared_volumes().filter(|volume| volume.group.effective_owner() == node).count()
    }

    fn coordinator_candidates(&self) -> Vec<NodeId> {
        let active = self
            .nodes
            .values()
            .filter(|node| node.state == NodeState::Up && !node.paused && !node.leaving);
        active.map(|node| node.id).filter(|node| self.has_disk_connectivity(*node)).collect()
    }
}

/// A group has no table of private properties, so a switch may arrive as a number or as text.
fn parse_switch(value: &Value) -> Option<bool> {
    let number = value.as_dword().or_else(|| value.as_sz()?.parse().ok())?;
    (number <= 1).then_some(number == 1)
}

/// Commands.
impl ClusterState {
    /// Refuses the operations that a shared volume or its group does not allow (MS-CMRP 3.1.1.1.4).
    pub(super) fn check_volume_rules(&self, operation: &Operation) -> Result<(), Refusal> {
        if self.volume_groups.is_empty() {
            return Ok(());
        }

        let volume_of_group =
            |group: &GroupRef| self.shared_volume(self.resolve_group(group).ok()?);
        let volume_of_disk = |disk: &ResourceRef| {
            self.shared_volume(self.resources.get(&self.resolve_resource(disk).ok()?)?.group)
        };

        let (volume, code, advice) = match operation {
            Operation::OnlineGroup { group, .. } | Operation::OfflineGroup { group, .. } => (
                volume_of_group(group),
                win32::ERROR_SPECIAL_GROUP,
                "Bring the disk resource online or offline instead",
            ),
            Operation::SetPreferredOwners { group, .. } => (
                volume_of_group(group),
                win32::ERROR_SPECIAL_GROUP,
                "It has no preferred owners; move it instead",
            ),
            Operation::ChangeResourceGroup { resource, group } => (
                volume_of_disk(resource).or_else(|| volume_of_group(group)),
                win32::ERROR_CLUSTER_USE_SHARED_VOLUMES_API,
                "Roles use it by its path; `cluster disk unshare` makes it an ordinary disk",
            ),
            Operation::SetQuorum { resource: Some(resource), .. } => (
                volume_of_disk(resource),
                win32::ERROR_NOT_QUORUM_CAPABLE,
                "Choose another disk as the witness",
            ),
            Operation::SetPrivate { object: Object::Group(group), values } => {
                return self.check_redirection(*group, values);
            }
            _ => return Ok(()),
        };

        let Some(SharedVolume { group, disk }) = volume else { return Ok(()) };
        Err(Refusal::new(
            code,
            format!(
                "'{}' is the shared volume '{}'. {advice}.",
                disk.config.name, group.config.name
            ),
        ))
    }

    /// Validates a change of a volume's RedirectedAccess property (MS-CMRP 3.1.4.3.1.52 and .53).
    fn check_redirection(
        &self,
        group: Guid,
        values: &[(String, Option<Value>)],
    ) -> Result<(), Refusal> {
        let switch = values.iter().find(|(name, _)| names::same(name, REDIRECTED_ACCESS));
        let Some(SharedVolume { disk, .. }) = self.shared_volume(group) else { return Ok(()) };
        let Some((_, value)) = switch else { return Ok(()) };

        let (code, reason) = if value.as_ref().is_some_and(|value| parse_switch(value).is_none()) {
            (win32::ERROR_INVALID_PARAMETER, "the value must be 0 or 1")
        } else if disk.state != ResourceState::Online {
            (win32::ERROR_RESOURCE_NOT_ONLINE, "bring the disk online first")
        } else if disk.config.in_maintenance {
            (win32::ERROR_CLUSTER_INVALID_REQUEST, "turn maintenance mode off first")
        } else {
            return Ok(());
        };

        Err(Refusal::new(
            code,
            format!("Redirected access to '{}' cannot be changed: {reason}.", disk.config.name),
        ))
    }

    /// AddResourceToClusterSharedVolumes. The default name is the first free `VolumeN`.
    pub(super) fn share_disk(
        &mut self,
        id: Guid,
        name: Option<&str>,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        self.check_can_be_shared(self.resource(id)?)?;
        let mut default_names = (1..=u32::MAX).map(|number| format!("Volume{number}"));
        let name = name
            .map(str::to_owned)
            .or_else(|| default_names.find(|name| self.find_group(name).is_none()));

        let group = Guid(id.0 ^ GROUP_ID_MASK);
        let owner = self.group(self.resource(id)?.group)?.owner;
        self.create_group(group, &name.unwrap_or_default(), GROUP_TYPE, owner, effects)?;
        self.change_resource_group(id, group, effects)
    }

    /// Like `share_disk`, for a volume whose empty group exists already, as it does while a
    /// configuration is applied.
    pub(super) fn share_disk_in(
        &mut self,
        id: Guid,
        group: Guid,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        self.check_can_be_shared(self.resource(id)?)?;
        self.bring_empty_group_to(group, id)?;
        self.change_resource_group(id, group, effects)
    }

    /// MS-CMRP 3.1.4.2.122 and .164. A folder has no file system of its own, so
    /// ERROR_DISK_NOT_CSV_CAPABLE cannot arise.
    fn check_can_be_shared(&self, disk: &Resource) -> Result<(), Refusal> {
        let group = self.group(disk.group)?;
        let depends_on_disk = |other: &Resource| {
            other.config.dependencies.providers().any(|provider| provider == disk.id)
        };
        let (code, reason) = if disk.config.class != Class::Disk {
            (win32::ERROR_CLUSTER_RESTYPE_NOT_SUPPORTED, "it is not a Physical Disk")
        } else if group.is_shared_volume() {
            (win32::ERROR_CLUSTER_INVALID_REQUEST, "it is one already")
        } else if disk.state != ResourceState::Online {
            (win32::ERROR_RESOURCE_NOT_ONLINE, "bring it online first")
        } else if !group.is_available_storage() {
            (win32::ERROR_RESOURCE_NOT_IN_AVAILABLE_STORAGE, "move it to Available Storage first")
        } else if self.hive.dword("", "EnableSharedVolumes") == Some(0) {
            (
                win32::ERROR_CLUSTER_INVALID_REQUEST,
                "set the cluster's EnableSharedVolumes to 1 first",
            )
        } else if disk.config.in_maintenance {
            (win32::ERROR_CLUSTER_INVALID_REQUEST, "turn maintenance mode off first")
        } else if disk.config.dependencies.providers().next().is_some() {
            (win32::ERROR_CLUSTER_INVALID_REQUEST, "remove its dependencies first")
        } else if self.resources_of(group.id).any(depends_on_disk) {
            (win32::ERROR_DEPENDENT_RESOURCE_EXISTS, "other resources depend on it")
        } else {
            return Ok(());
        };

        let name = &disk.config.name;
        Err(Refusal::new(code, format!("'{name}' cannot become a shared volume: {reason}."))
            .with_fact("Resource", name))
    }

    /// RemoveResourceFromClusterSharedVolumes. The disk stays online, so it may first have to move
    /// to another node.
    pub(super) fn unshare_disk(
        &mut self,
        id: Guid,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let disk = self.resource(id)?;
        let group = disk.group;
        if self.shared_volume(group).is_none() {
            let text = format!("'{}' is not a shared volume.", disk.config.name);
            return Err(Refusal::new(win32::ERROR_CLUSTER_INVALID_REQUEST, text));
        }

        match self.return_to_available_storage(id, group, effects) {
            Err(refusal) if refusal.code == win32::ERROR_RESOURCE_ONLINE => {
                self.move_group(group, Some(self.available_storage()?.owner), effects)?;
                self.set_unsharing(group, true);
                Ok(CommandOutput::Pending)
            }
            result => result,
        }
    }

    fn set_unsharing(&mut self, group: Guid, is_unsharing: bool) {
        if let Some(group) = self.groups.get_mut(&group) {
            group.is_unsharing = is_unsharing;
        }
    }

    fn return_to_available_storage(
        &mut self,
        disk: Guid,
        group: Guid,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let storage = self.available_storage()?.id;
        self.checked_step(effects, |state, effects| {
            state.bring_empty_group_to(storage, disk)?;
            state.change_resource_group(disk, storage, effects)?;
            // The group is empty now, so `force` is false.
            state.delete_group(group, false, effects)
        })
    }

    /// Gives a group without resources to the node of a disk, so that the disk can join it without
    /// going offline.
    fn bring_empty_group_to(&mut self, group: Guid, disk: Guid) -> Result<(), Refusal> {
        let owner = self.group(self.resource(disk)?.group)?.owner;
        if let Some(group) = self.groups.get_mut(&group).filter(|group| group.resources.is_empty())
        {
            group.owner = owner;
        }
        Ok(())
    }

    fn available_storage(&self) -> Result<&Group, Refusal> {
        let group = self.groups.values().find(|group| group.is_available_storage());
        group.ok_or_else(|| {
            Refusal::new(
                win32::ERROR_GROUP_NOT_FOUND,
                "The cluster has no Available Storage group.",
            )
        })
    }

    pub(super) fn set_disk_connectivity(
        &mut self,
        node: NodeId,
        is_connected: bool,
    ) -> Result<CommandOutput, Refusal> {
        self.node(node)?;
        if let Some(node) = self.nodes.get_mut(&node) {
            node.has_disk_connectivity = is_connected;
        }
        Ok(CommandOutput::Done)
    }
}

/// What follows each command.
impl ClusterState {
    pub(super) fn volumes_before(&self) -> VolumesBefore {
        if self.volume_groups.is_empty() {
            return VolumesBefore::default();
        }

        let mut states = Vec::new();
        for volume in self.shared_volumes() {
            states.extend(
                self.nodes
                    .keys()
                    .map(|node| (volume.group.id, *node, self.volume_state(volume, *node))),
            );
        }

        VolumesBefore {
            count: self.shared_volumes().count(),
            candidates: self.coordinator_candidates(),
            states,
        }
    }

    pub(super) fn reconcile_volumes(&mut self, before: &VolumesBefore, effects: &mut Effects) {
        if self.volume_groups.is_empty() {
            return;
        }

        // Balancing after every command would undo an administrator's move at once.
        let has_changed = self.shared_volumes().count() > before.count
            || self.coordinator_candidates() != before.candidates;
        let balances = has_changed && self.hive.dword("", "CsvBalancer") != Some(0);
        for group in self.in_placement_order(self.volume_groups.iter().copied()) {
            self.finish_unsharing(group, effects);
            self.move_coordinator(group, balances, effects);
        }
        self.reconcile_groups(effects);

        for (group, node, state) in &before.states {
            self.log_volume_change(*group, *node, *state, effects);
        }
    }

    fn finish_unsharing(&mut self, id: Guid, effects: &mut Effects) {
        let Some(SharedVolume { group, disk }) = self.shared_volume(id) else { return };
        if group.moving.is_some() || !group.is_unsharing {
            return;
        }

        let name = disk.config.name.clone();
        if let Err(refusal) = self.return_to_available_storage(disk.id, id, effects) {
            self.set_unsharing(id, false);
            effects.log_resource(
                Level::Warning,
                &name,
                format!("'{name}' stays a shared volume. {}", refusal.message),
            );
        }
    }

    /// Moves a volume away from a node that cannot reach its disk or, if `balances`, coordinates
    /// more than its share.
    fn move_coordinator(&mut self, id: Guid, balances: bool, effects: &mut Effects) {
        let Some(SharedVolume { group, disk }) = self.shared_volume(id) else { return };
        let is_connected = self.has_disk_connectivity(group.owner);
        let is_in_service = self.is_wanted(disk)
            && !disk.config.in_maintenance
            && !group.deleting
            && !self.shutdown.stopping;
        if (is_connected && !balances)
            || !is_in_service
            || group.moving.is_some()
            || !self.owner_is_up(id)
        {
            return;
        }

        let decision = choose_node(self, group, MoveKind::Manual);
        let Some(target) = decision.chosen else { return };
        let owner = self.node_name(group.owner);
        let count = self.coordinated_volumes(group.owner);
        let reason = if !is_connected {
            format!("{owner} has no path to the disk")
        } else if count >= self.coordinated_volumes(target) + 2 {
            // With a difference of only one, a move would merely reverse the imbalance.
            format!("{owner} coordinates {count} shared volumes, and CsvBalancer is 1")
        } else {
            return;
        };

        let urgency = if is_connected { Urgency::Optional } else { Urgency::Recovery };
        // A handover is not a failover, so FailoverThreshold neither counts nor prevents it.
        self.begin_move(
            id,
            target,
            MoveKind::Manual,
            urgency,
            [vec![reason], decision.reasons()].concat(),
            effects,
        );
    }

    /// Logs an event if a failure has changed a volume's state on a node that is up. `id` is the
    /// volume's group, and `before` is the volume's state on that node before the command.
    fn log_volume_change(
        &self,
        id: Guid,
        node: NodeId,
        before: VolumeState,
        effects: &mut Effects,
    ) {
        let Some(volume @ SharedVolume { group, disk }) = self.shared_volume(id) else { return };
        let state = self.volume_state(volume, node);
        let Some(member) = self.nodes.get(&node) else { return };
        if member.state != NodeState::Up || state == before {
            return;
        }

        let name = &group.config.name;
        let resource = &disk.config.name;
        let node = &member.config.name;
        let has_disk_failed = !self.has_disk_connectivity(group.owner)
            || disk.failing.is_some()
            || disk.last_cause.is_some();

        match state {
            VolumeState::Paused if before != VolumeState::Unavailable && !self.owner_is_up(id) => {
                let reason = "STATUS_CONNECTION_DISCONNECTED(c000020c)";
                effects.log_event_on::<{ events::DCM_VOLUME_AUTO_PAUSE_AFTER_FAILURE }>(
                    Some(node.clone()),
                    &[name, resource, reason, node],
                );
            }
            VolumeState::Paused if before != VolumeState::Unavailable && has_disk_failed => {
                let reason = "STATUS_NO_SUCH_DEVICE(c000000e)";
                effects.log_event_on::<{ events::DCM_VOLUME_AUTO_PAUSE_AFTER_FAILURE }>(
                    Some(node.clone()),
                    &[name, resource, reason, node],
                );
            }
            VolumeState::BlockRedirected => {
                effects.log_event_on::<{ events::DCM_VOLUME_NO_DIRECT_IO_DUE_TO_FAILURE }>(
                    Some(node.clone()),
                    &[name, resource, node],
                );
            }
            VolumeState::Unavailable if self.is_wanted(disk) && !disk.config.in_maintenance => {
                // 1460 is ERROR_TIMEOUT.
                effects.log_event_on::<{ events::DCM_VOLUME_NO_ACCESS }>(
                    Some(node.clone()),
                    &[name, resource, "(1460)", node],
                );
            }
            // An administrator has asked for the change, or the volume has recovered.
            VolumeState::Unavailable
            | VolumeState::Paused
            | VolumeState::Direct
            | VolumeState::FileSystemRedirected => {}
        }
    }
}
