//! Detects whether a node's folder is the original, or was moved, copied or restored.
//!
//! A copied or restored folder lacks what the node has acknowledged since, and the original may
//! still be running. So the identity file records the node's folder, and the inode number and
//! creation time of itself and the store, which no copy shares with its original. The identity file
//! is replaced at each start, so even a copy written over the existing files is detected, unless it
//! was taken during the last incarnation.
//!
//! A disk rolled back below the file system goes undetected here. The other nodes catch that: they
//! remember how far each store had got (the engine's rollback detection).
//!
//! An image of a whole disk preserves inodes and creation times. So the identity file also records
//! the machine's ids, which hypervisors and cloning tools regenerate for a clone.

use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use serde::{Deserialize, Serialize};

use super::identity::{FILE_NAME, Identity};
use super::journal;
use super::node_dirs::{NodeDirs, STORE_DIR};

/// A file's OS-level identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileFingerprint {
    inode: u64,
    /// Nanoseconds since 1970; not every file system knows it.
    born_ns: Option<u64>,
}

/// The node's folder and the fingerprints of its files, as recorded in the identity file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Origin {
    /// The folder of the node.
    folder: PathBuf,
    /// The identity file itself.
    identity: FileFingerprint,
    /// A file of the store. The store's folder is not used: copying over it keeps its inode.
    store: Option<FileFingerprint>,
    /// The identifiers of the machine that could be read, by the path of their file.
    #[serde(default)]
    machine: BTreeMap<String, String>,
}

/// Whether a node's folder is the original or a copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Provenance {
    /// The folder that the node wrote last.
    Original,
    /// The original, moved here from this path.
    Moved(PathBuf),
    /// A copy of this existing folder.
    Copy(PathBuf),
    /// A copy that replaced the original, or whose original is gone.
    Restored,
}

impl FileFingerprint {
    /// The fingerprint of an existing file.
    #[must_use]
    pub fn from_metadata(file: &Metadata) -> FileFingerprint {
        let created = file.created().ok().and_then(|at| at.duration_since(UNIX_EPOCH).ok());
        FileFingerprint {
            inode: file.ino(),
            born_ns: created.and_then(|since_epoch| u64::try_from(since_epoch.as_nanos()).ok()),
        }
    }

    fn matches_file(self, path: &Path) -> io::Result<bool> {
        let actual = FileFingerprint::from_metadata(&fs::metadata(path)?);
        // Prefer the creation time: inode numbers are reused, and some file systems synthesize
        // them.
        Ok(match (self.born_ns, actual.born_ns) {
            (Some(recorded_ns), Some(actual_ns)) => recorded_ns == actual_ns,
            (Some(_), None) | (None, Some(_) | None) => self.inode == actual.inode,
        })
    }
}

impl Origin {
    /// The origin of a node in this folder, for the identity file about to be written. A store not
    /// yet created is recorded later.
    ///
    /// # Errors
    /// When the store exists but cannot be inspected.
    pub fn from_folders(folders: &NodeDirs) -> io::Result<Origin> {
        let store = match fs::metadata(journal::fingerprint_file(&folders.store)) {
            Ok(file) => Some(FileFingerprint::from_metadata(&file)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => return Err(error),
        };
        Ok(Origin {
            folder: folders.directory.clone(),
            identity: FileFingerprint { inode: 0, born_ns: None },
            store,
            machine: wolfden_os::extras::machine_ids(),
        })
    }

    /// The folder of the node.
    #[must_use]
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Records the fingerprint of the identity file that is being written.
    pub(super) fn set_identity_file(&mut self, identity: &Metadata) {
        self.identity = FileFingerprint::from_metadata(identity);
    }

    /// Whether the files in this folder have the recorded fingerprints.
    fn matches_folder(&self, folder: &Path, is_replacing_store: bool) -> io::Result<bool> {
        if !self.identity.matches_file(&folder.join(FILE_NAME))? {
            return Ok(false);
        }
        // A store that is missing or being replaced is handled elsewhere.
        let store = journal::fingerprint_file(&folder.join(STORE_DIR));
        match self.store {
            Some(fingerprint) if !is_replacing_store && store.exists() => {
                fingerprint.matches_file(&store)
            }
            Some(_) | None => Ok(true),
        }
    }
}

/// The folder's provenance.
///
/// # Errors
/// When its files cannot be looked at.
pub fn detect(folder: &Path, identity: &Identity) -> io::Result<Provenance> {
    // Written by a version that did not record the origin.
    let Some(origin) = &identity.origin else { return Ok(Provenance::Original) };
    let is_genuine = origin.matches_folder(folder, identity.is_replacing_store)?;
    if origin.folder == folder || is_same_folder(&origin.folder, folder) {
        return Ok(if is_genuine { Provenance::Original } else { Provenance::Restored });
    }

    // The recorded folder may hold a different node by now.
    let other = Identity::load(&origin.folder)
        .ok()
        .flatten()
        .filter(|other| other.is_same_member(identity));
    let Some(other) = other else {
        return Ok(if is_genuine {
            Provenance::Moved(origin.folder.clone())
        } else {
            Provenance::Restored
        });
    };

    // If the original was moved here and a copy put at the old path, this one is still the
    // original.
    let is_other_genuine = other.origin.as_ref().is_none_or(|other_origin| {
        other_origin.matches_folder(&origin.folder, other.is_replacing_store).unwrap_or(true)
    });
    Ok(match is_genuine && !is_other_genuine {
        true => Provenance::Moved(origin.folder.clone()),
        false => Provenance::Copy(origin.folder.clone()),
    })
}

/// Whether a node on a network last ran on another machine than this one: the folder is a copy, or
/// on a cloned or moved disk. The nodes of a lab are all on one machine, and move together.
#[must_use]
pub fn is_from_another_machine(identity: &Identity) -> bool {
    let is_on_network =
        identity.address.parse::<std::net::SocketAddr>().is_ok_and(|own| !own.ip().is_loopback());
    let differs = |origin: &Origin| {
        wolfden_os::extras::machine_ids()
            .iter()
            .any(|(file, id)| origin.machine.get(file).is_some_and(|recorded| recorded != id))
    };
    is_on_network && identity.origin.as_ref().is_some_and(differs)
}

/// Whether two paths name the same folder, for example through a bind mount.
fn is_same_folder(one: &Path, other: &Path) -> bool {
    let file_id =
        |path: &Path| fs::metadata(path).ok().map(|metadata| (metadata.dev(), metadata.ino()));
    file_id(one).is_some_and(|found| Some(found) == file_id(other))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lifecycle::start;
    use wolfden_api::Time;

    fn provenance_of(folder: &Path) -> Provenance {
        let folder = folder.canonicalize().expect("exists");
        detect(&folder, &Identity::load(&folder).expect("loaded").expect("identity exists"))
            .expect("provenance detected")
    }

    /// As `cp -a` does it: into a new folder, or over the files of one that is there.
    fn copy(from: &Path, to: &Path) {
        let status =
            std::process::Command::new("cp").arg("-a").arg(from.join(".")).arg(to).status();
        assert!(status.expect("cp exists").success());
    }

    /// Updates the identity file as a starting service does.
    fn simulate_start(folder: &Path) {
        let folders = NodeDirs::create(folder).expect("created");
        let mut identity =
            Identity::load(&folders.directory).expect("loaded").expect("identity exists");
        identity.origin = Some(Origin::from_folders(&folders).expect("provenance detected"));
        identity.save(&folders.directory).expect("saved");
    }

    #[test]
    fn moves_copies_and_restores_are_detected() {
        let root = tempfile::tempdir().expect("temp dir");
        let path = |name: &str| root.path().canonicalize().expect("exists").join(name);
        let (first, moved, copied, backup) =
            (path("first"), path("moved"), path("copied"), path("backup"));
        let folders = NodeDirs::create(&first).expect("created");
        start::form_cluster(&folders, "n1", "CL", "127.0.0.1:1", Vec::new(), Time(1))
            .expect("formed");
        assert_eq!(provenance_of(&first), Provenance::Original);
        simulate_start(&first);
        assert_eq!(provenance_of(&first), Provenance::Original);
        std::os::unix::fs::symlink(&first, path("link")).expect("linked");
        assert_eq!(
            detect(&path("link"), &Identity::load(&first).expect("read").expect("identity exists"))
                .expect("provenance detected"),
            Provenance::Original
        );

        copy(&first, &copied);
        assert_eq!(provenance_of(&copied), Provenance::Copy(first.clone()));
        assert_eq!(provenance_of(&first), Provenance::Original);

        fs::rename(&first, &moved).expect("moved");
        assert_eq!(provenance_of(&moved), Provenance::Moved(first.clone()));
        assert_eq!(
            provenance_of(&copied),
            Provenance::Restored,
            "the original is not where it was"
        );
        // A copy in the place of the original does not make the original a copy.
        copy(&moved, &first);
        assert_eq!(
            (provenance_of(&moved), provenance_of(&first)),
            (Provenance::Moved(first.clone()), Provenance::Restored)
        );
        fs::remove_dir_all(&first).expect("removed");
        simulate_start(&moved);
        assert_eq!(provenance_of(&moved), Provenance::Original);

        // A backup from an earlier incarnation: copied over the current files, then in place of the
        // folder.
        copy(&moved, &backup);
        simulate_start(&moved);
        copy(&backup, &moved);
        assert_eq!(provenance_of(&moved), Provenance::Restored);
        fs::remove_dir_all(&moved).expect("removed");
        copy(&backup, &moved);
        assert_eq!(provenance_of(&moved), Provenance::Restored);
    }

    #[test]
    fn replaced_store_file_counts_as_restored() {
        let root = tempfile::tempdir().expect("temp dir");
        let folders = NodeDirs::create(&root.path().join("n1")).expect("created");
        start::form_cluster(&folders, "n1", "CL", "127.0.0.1:1", Vec::new(), Time(1))
            .expect("formed");
        let data = journal::fingerprint_file(&folders.store);
        let bytes = fs::read(&data).expect("read");
        fs::remove_file(&data).expect("removed");
        fs::write(&data, bytes).expect("written");
        assert_eq!(provenance_of(&folders.directory), Provenance::Restored);
        // A missing store is reported elsewhere.
        fs::remove_dir_all(&folders.store).expect("removed");
        assert_eq!(provenance_of(&folders.directory), Provenance::Original);
    }
}
