//! The disks that the nodes see, whether a resource uses them or not.

use serde::{Deserialize, Serialize};
use wolfden_engine::state::{
    ClusterState, Node, Resource, ResourceState, SharedVolume, VolumeState,
};

/// A disk: a folder that all nodes see.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct DiskView {
    /// Its position among the disks of the shared directory, from 1; null for a folder elsewhere.
    pub number: Option<u32>,
    /// The disk's name, as used in the `DiskPath` property of a Physical Disk.
    pub name: String,
    /// A GUID in braces, as used in the `DiskIdGuid` property.
    pub id: String,
    /// The signature, as used in the `DiskSignature` property.
    pub signature: u32,
    /// As in `\\?\Volume{GUID}\`.
    pub volume_name: String,
    /// The name of its partition: the drive, such as `Q:`, or else the volume name without its last
    /// backslash.
    pub device_name: String,
    /// `NTFS`, or `CSVFS` for a shared volume.
    pub file_system: FileSystem,
    /// The folder, on the node that answers.
    pub path: String,
    /// The path for programs and properties. It works on whichever node owns the disk, while the
    /// disk is online.
    pub volume_path: String,
    /// The size of the folder's file system, in bytes; 0 if that is not known.
    pub size: u64,
    /// How much of that is free, in bytes.
    pub free_space: u64,
    /// The resource that uses it; null while it is available.
    pub resource: Option<String>,
    /// The name of that resource or, while the disk is available, the name that its resource gets
    /// by default.
    pub resource_name: String,
    /// Absent unless it is a Cluster Shared Volume.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shared_volume: Option<SharedVolumeView>,
}

/// The file system that a disk reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "UPPERCASE")]
pub enum FileSystem {
    Ntfs,
    Csvfs,
}

/// A Cluster Shared Volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct SharedVolumeView {
    /// The name of its folder in `ClusterStorage`, and of its group.
    pub name: String,
    pub coordinator: String,
    pub redirected_access: bool,
    pub maintenance_mode: bool,
    /// CLUSTER_CSV_VOLUME_FAULT_STATE: 0 none, 1 redirected, 2 no access, 4 in maintenance.
    pub fault_state: u32,
    /// By node id.
    pub nodes: Vec<VolumeNodeView>,
}

/// The state of a shared volume on one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct VolumeNodeView {
    pub node: String,
    #[cfg_attr(feature = "schema", schema(value_type = crate::schemas::VolumeState))]
    pub state: VolumeState,
    pub has_disk_connectivity: bool,
}

impl SharedVolumeView {
    #[must_use]
    pub fn new(state: &ClusterState, volume: SharedVolume<'_>) -> SharedVolumeView {
        let SharedVolume { group, disk } = volume;
        let redirected_access = state.is_redirected(volume);
        let on_node = |node: &Node| VolumeNodeView {
            node: node.config.name.clone(),
            state: state.volume_state(volume, node.id),
            has_disk_connectivity: state.has_disk_connectivity(node.id),
        };

        SharedVolumeView {
            name: group.config.name.clone(),
            coordinator: state.node_name(group.owner),
            redirected_access,
            maintenance_mode: disk.config.in_maintenance,
            // In the order of precedence of MS-CMRP 2.2.3.18.
            fault_state: if disk.state != ResourceState::Online {
                2
            } else if disk.config.in_maintenance {
                4
            } else if redirected_access {
                1
            } else {
                0
            },
            nodes: state.nodes.values().map(on_node).collect(),
        }
    }

    /// `None` unless the resource is a shared volume.
    #[must_use]
    pub fn of_resource(state: &ClusterState, resource: &Resource) -> Option<SharedVolumeView> {
        state.shared_volume(resource.group).map(|volume| SharedVolumeView::new(state, volume))
    }
}
