//! Finds a server whose data survives a failover only because the nodes share this computer.
//!
//! A scenario finds that by undoing a write, but a user's lab must keep its data. [`DiskUse`] therefore
//! only watches the disk during the client's writes. When in doubt, it assumes that the server uses
//! the disk.

use std::io;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use walkdir::{DirEntry, WalkDir};
use wolfden_config::ClientCommand;
use wolfden_os::node_paths::{RESERVATION_FOLDER, SIGNATURE_FILE};

/// A file of this size may be mapped into memory, where a write does not change its time stamp.
const PAGE_BYTES: u64 = 4096;
/// How many files of a role's disks are compared.
const MAX_FILES: usize = 100_000;

/// Where a client's resource runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Placement {
    pub owner: String,
    /// The folders of the disks that the resource depends on, directly or indirectly.
    pub disks: Vec<PathBuf>,
}

/// The data has moved to `node`, but not on the disk.
#[derive(Debug, thiserror::Error)]
#[error(
    "'{resource}' still has its data on {node}, although it has never written to the role's disk. \
     The data has survived only because the nodes share this computer. Store it on the disk, or \
     remove the dependency on the disk if another server stores it"
)]
pub struct DataNotOnDisk {
    pub resource: String,
    pub node: String,
}

/// What a role's disks have shown while its client was writing.
pub struct DiskUse {
    resource: String,
    /// The server may store its data on the disks, or has no data.
    is_cleared: bool,
    /// The node that acknowledged the first write.
    first_owner: Option<String>,
    /// The latest other node that acknowledged a write.
    later_owner: Option<String>,
    /// The placement and the files that the next acknowledged write is compared with.
    placement: Placement,
    files: Vec<FileStamp>,
    /// The latest write was acknowledged.
    is_serving: bool,
}

/// What changes when a file is written.
#[derive(PartialEq, Eq)]
struct FileStamp {
    path: PathBuf,
    bytes: u64,
    modified: SystemTime,
}

impl DiskUse {
    #[must_use]
    pub fn new(command: &ClientCommand) -> DiskUse {
        DiskUse {
            resource: command.resource.clone(),
            is_cleared: command.probe,
            first_owner: None,
            later_owner: None,
            placement: Placement::default(),
            files: Vec::new(),
            is_serving: false,
        }
    }

    /// Whether [`DiskUse::verdict`] can no longer fail, so that the disks need not be looked up.
    #[must_use]
    pub fn is_cleared(&self) -> bool {
        self.is_cleared
    }

    /// Call this before each write.
    pub fn before_write(&mut self, placement: &Placement) {
        // Process ID files and start-up logs change before a server answers, so they do not count.
        // A change between two answers does, because a server may write in the background.
        let was_serving = std::mem::take(&mut self.is_serving);
        if !was_serving || self.placement != *placement {
            self.placement = placement.clone();
            self.read_files();
        }
    }

    /// Call this when that write has been acknowledged.
    pub fn after_acknowledgement(&mut self) {
        if self.placement.disks.is_empty() {
            return;
        }
        self.is_serving = true;

        let files_before = std::mem::take(&mut self.files);
        self.read_files();
        self.is_cleared |= self.files != files_before;

        let owner = &self.placement.owner;
        if self.first_owner.get_or_insert_with(|| owner.clone()) != owner {
            self.later_owner = Some(owner.clone());
        }
    }

    /// Call this after a write if the resource has been offline. A server may save its data only in
    /// Offline, so any file on the disks could then be the data.
    pub fn note_offline(&mut self) {
        self.is_cleared |= !self.files.is_empty();
    }

    /// Call this when all acknowledged writes have been read back.
    ///
    /// # Errors
    /// Two nodes have acknowledged writes, and nothing suggests that the data is on the disks.
    pub fn verdict(&self) -> Result<(), DataNotOnDisk> {
        match &self.later_owner {
            Some(node) if !self.is_cleared => {
                Err(DataNotOnDisk { resource: self.resource.clone(), node: node.clone() })
            }
            Some(_) | None => Ok(()),
        }
    }

    fn read_files(&mut self) {
        if self.is_cleared {
            return;
        }
        match list_files(&self.placement.disks) {
            Ok(files) => {
                self.is_cleared =
                    files.len() == MAX_FILES || files.iter().any(|file| file.bytes >= PAGE_BYTES);
                self.files = files;
            }
            // The data may be in a folder of another account.
            Err(_) => self.is_cleared = true,
        }
    }
}

/// Whether no program has stored a file in the folder of a disk.
#[must_use]
pub fn is_empty(disk: &Path) -> bool {
    list_files(&[disk.to_owned()]).is_ok_and(|files| files.is_empty())
}

/// The files on `disks`, without the cluster's own.
fn list_files(disks: &[PathBuf]) -> io::Result<Vec<FileStamp>> {
    let is_the_clusters = |entry: &DirEntry| {
        let name = entry.file_name();
        entry.depth() == 1 && (name == RESERVATION_FOLDER || name == SIGNATURE_FILE)
    };
    let entries = disks.iter().flat_map(|disk| {
        let entries = WalkDir::new(disk).sort_by_file_name().into_iter();
        entries.filter_entry(|entry| !is_the_clusters(entry))
    });

    let mut files = Vec::new();
    for entry in entries {
        let entry = entry?;
        let metadata = entry.metadata()?;
        if metadata.is_file() {
            let modified = metadata.modified()?;
            files.push(FileStamp { path: entry.into_path(), bytes: metadata.len(), modified });
        }
        if files.len() == MAX_FILES {
            break;
        }
    }
    Ok(files)
}
