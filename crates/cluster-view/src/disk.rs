//! The disks that the nodes see, whether a resource uses them or not.

use serde::{Deserialize, Serialize};

/// A disk: a folder that all nodes see.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct DiskView {
    /// Its position among the disks of the shared directory, from 1; null for a folder elsewhere.
    pub number: Option<u32>,
    /// What `DiskPath` of a Physical Disk calls it.
    pub name: String,
    /// What `DiskIdGuid` calls it: a GUID in braces.
    pub id: String,
    /// What `Signature` calls it.
    pub signature: u32,
    /// The folder, on the node that answers.
    pub path: String,
    /// The path for programs and properties. It works on whichever node owns the disk, while the disk is online.
    pub volume_path: String,
    /// The size of the folder's file system, in bytes; 0 if that is not known.
    pub size: u64,
    /// How much of that is free, in bytes.
    pub free_space: u64,
    /// The resource that uses it; null while it is available.
    pub resource: Option<String>,
}
