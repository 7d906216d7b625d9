//! Locks a lab's folder, so that only one lab uses it at a time.
//!
//! A new lab accepts only an empty folder. That is what entitles it to replace and delete
//! [`OWN_ENTRIES`] by name.
//!
//! The lab process locks `lab.lock` in it and records its identity and address there. The OS
//! releases the lock however the process exits, so a dead lab blocks nothing. Its leftover
//! processes exit by themselves, and the next lab waits for them
//! ([`LabDir::wait_for_orphans`]).

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::io::{Read, Seek, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;
use serde::{Deserialize, Serialize};
use wolfden_node::fencing;
use wolfden_node::store::identity;
use wolfden_node::store::identity::Identity;
use wolfden_os::scratch_dir::ScratchDir;
use wolfden_os::{private_files, searchable_dirs};

use super::LOCK_FILE;
use crate::error::LabError;
use crate::folder::{OWN_ENTRIES, disk_contents, node_list};
use crate::{folder, print_line};

/// Entries that the system puts into a folder which its user considers empty.
const SYSTEM_ENTRIES: [&str; 2] = ["lost+found", ".DS_Store"];

/// The longest content of the lock file that is read, in bytes.
const MAX_LOCK_BYTES: u64 = 4096;

/// How long to wait for the lab that holds the folder to mark itself as stopping, before the new
/// one is refused.
const HOLDER_GRACE: Duration = Duration::from_secs(2);

/// How often a lab checks that its folder is still there.
const PRESENCE_INTERVAL: Duration = Duration::from_millis(500);

/// How often the lock is tried.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A lab's folder, locked.
pub(crate) struct LabDir {
    /// Its canonical path.
    pub(crate) path: PathBuf,
    /// Holds the nodes' temporary folders. It is not below `path`, which other accounts may be
    /// unable to reach.
    pub(crate) temp_root: PathBuf,
    /// What [`LabDir::release`] removes: `temp_root`, and `path` if the user did not name it.
    scratch_dirs: Mutex<Vec<ScratchDir>>,
    /// A lab created the folder itself, and not only its contents.
    is_created_by_lab: bool,
    /// The names of what the folder contained before this run.
    earlier_entries: BTreeSet<OsString>,
    lock: File,
}

/// The content of the lock file.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct LockHolder {
    pid: u32,
    /// Where the lab answers.
    url: String,
    /// The lab is shutting down.
    is_ending: bool,
    /// As in [`LabDir`]. Each lab passes it on to the next one.
    #[serde(default)]
    is_created_by_lab: bool,
}

/// Whether a lab holds this folder now.
#[must_use]
pub fn is_running(folder: &Path) -> bool {
    File::open(folder.join(LOCK_FILE)).is_ok_and(|lock| {
        flock(&lock, FlockOperation::NonBlockingLockShared) == Err(Errno::WOULDBLOCK)
    })
}

/// Whether this folder has a lab with nodes, whether it runs or not.
#[must_use]
pub fn has_cluster(folder: &Path) -> bool {
    is_lab(folder) && node_list::node_folders(folder).iter().any(|node| has_node(node))
}

/// Deletes the lab in this folder, which must not be running. A lab of another version is deleted too.
///
/// # Errors
/// [`LabError::NoLab`], or those of locking and deleting the folder.
pub async fn delete_stopped(path: &Path, keeps_disks: bool) -> Result<(), LabError> {
    if !is_lab(path) {
        return Err(LabError::NoLab(path.to_owned()));
    }
    let folder = LabDir::lock(Some(path)).await?;
    folder.wait_for_orphans().await;
    let result = folder.delete(keeps_disks);
    folder.release();
    result
}

impl LabDir {
    /// Locks the folder, creating it if necessary. Waits for a lab that is shutting down there.
    ///
    /// # Errors
    /// [`LabError::AlreadyRunning`] when a lab runs there, and [`LabError::NotALab`] or
    /// [`LabError::OtherVersion`] when the folder holds something else; nothing was touched.
    /// [`LabError::Directory`].
    pub(crate) async fn acquire(requested: Option<&Path>) -> Result<LabDir, LabError> {
        for node in requested.map(node_list::node_folders).unwrap_or_default() {
            identity::check_format(&node).map_err(LabError::OtherVersion)?;
        }
        LabDir::lock(requested).await
    }

    async fn lock(requested: Option<&Path>) -> Result<LabDir, LabError> {
        let temp_error = |error| LabError::Directory { path: std::env::temp_dir(), error };
        let temp_dir = ScratchDir::for_programs("wolfden-nodes-").map_err(temp_error)?;
        let temp_root = temp_dir.path().to_owned();
        let mut scratch_dirs = vec![temp_dir];
        let path = match requested {
            Some(path) => path.to_owned(),
            None => {
                let scratch = ScratchDir::new("wolfden-lab-").map_err(temp_error)?;
                let path = scratch.path().to_owned();
                scratch_dirs.push(scratch);
                path
            }
        };

        let io_error = |error| LabError::Directory { path: path.clone(), error };
        let is_new = !path.exists();
        if !is_new && !is_empty(&path).map_err(io_error)? && !is_lab(&path) {
            return Err(LabError::NotALab(path));
        }

        if private_files::prepare_user_dir(&path).map_err(io_error)? {
            // Other accounts pass through it to the disks.
            searchable_dirs::allow_search(&path).map_err(io_error)?;
        }
        let path = path.canonicalize().map_err(io_error)?;
        for folder in
            [path.clone(), path.join("shared")].into_iter().filter(|folder| folder.exists())
        {
            private_files::check_no_other_writer(&folder, &[])
                .map_err(|error| LabError::Directory { path: folder.clone(), error })?;
        }

        let io_error = |error| LabError::Directory { path: path.clone(), error };
        let entries = std::fs::read_dir(&path).map_err(io_error)?;
        let earlier_entries = entries.flatten().map(|entry| entry.file_name()).collect();
        let mut options = private_files::open_options();
        options.read(true).write(true).create(true);
        let mut lock = private_files::open(&path.join(LOCK_FILE), &options).map_err(io_error)?;

        let mut polls_left = HOLDER_GRACE.as_millis() / POLL_INTERVAL.as_millis();
        let mut has_printed = false;
        loop {
            match flock(&lock, FlockOperation::NonBlockingLockExclusive) {
                Ok(()) => break,
                Err(Errno::WOULDBLOCK | Errno::INTR) => {}
                Err(errno) => return Err(io_error(errno.into())),
            }

            let LockHolder { pid, url, is_ending, .. } =
                LockHolder::read(&mut lock).unwrap_or_default();
            if !is_ending {
                if polls_left == 0 {
                    return Err(LabError::AlreadyRunning { path, pid, url });
                }
                polls_left -= 1;
            } else if !has_printed {
                has_printed = true;
                print_line!(
                    "the lab of process {pid} is shutting down in {}; waiting for it",
                    path.display()
                );
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }

        let is_created_by_lab =
            is_new || LockHolder::read(&mut lock).is_some_and(|last| last.is_created_by_lab);
        let folder = LabDir {
            path: path.clone(),
            temp_root,
            scratch_dirs: Mutex::new(scratch_dirs),
            is_created_by_lab,
            earlier_entries,
            lock,
        };

        // This marks the folder as a lab before anything else is put there, so that a failed start
        // can be repeated.
        folder.write_holder("", false)?;
        private_files::create_dir(&path.join("shared")).map_err(io_error)?;
        Ok(folder)
    }

    /// Writes the lab's address, and whether it is shutting down, into the lock file.
    ///
    /// # Errors
    /// [`LabError::Directory`].
    pub(crate) fn write_holder(&self, url: &str, is_ending: bool) -> Result<(), LabError> {
        let holder = LockHolder {
            pid: std::process::id(),
            url: url.to_owned(),
            is_ending,
            is_created_by_lab: self.is_created_by_lab,
        };
        let write = || {
            let text = serde_json::to_vec(&holder).map_err(io::Error::other)?;
            let mut lock = &self.lock;
            lock.rewind()?;
            lock.write_all(&text)?;
            lock.set_len(text.len() as u64)
        };
        write().map_err(|error| LabError::Directory { path: self.path.clone(), error })
    }

    /// Whether the folder was deleted or moved. Its path may belong to something else by now.
    pub(crate) fn is_gone(&self) -> bool {
        let identity = |file: std::fs::Metadata| (file.dev(), file.ino());
        match std::fs::metadata(self.path.join(LOCK_FILE)) {
            Ok(at_path) => {
                self.lock.metadata().is_ok_and(|locked| identity(locked) != identity(at_path))
            }
            Err(error) => {
                matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory)
            }
        }
    }

    pub(crate) async fn wait_until_gone(&self) {
        while !self.is_gone() {
            tokio::time::sleep(PRESENCE_INTERVAL).await;
        }
    }

    /// How many networks the nodes in this folder share; 0 when they have one address each.
    pub(crate) fn network_count(&self) -> u32 {
        let folders = node_list::node_folders(&self.path);
        let identities = folders.iter().filter_map(|folder| Identity::load(folder).ok().flatten());
        identities
            .filter_map(|identity| u32::try_from(identity.interfaces.len()).ok())
            .max()
            .unwrap_or(0)
    }

    /// Waits for the nodes that a killed lab has left behind.
    pub(crate) async fn wait_for_orphans(&self) {
        let folders = node_list::node_folders(&self.path);
        let run_dirs: Vec<PathBuf> = folders.iter().map(|folder| folder.join("run")).collect();
        join_all(run_dirs.iter().map(|run_dir| fencing::terminate_orphan(run_dir))).await;
    }

    /// Deletes the folders of the nodes and [`OWN_ENTRIES`], and the folder itself if a lab created
    /// it. All of the lab's nodes must have exited. With `keeps_disks`, the disks that hold the user's
    /// files stay for the next lab in this folder.
    ///
    /// # Errors
    /// [`LabError::NotDeleted`] for the first entry that remains. The folder then still counts as a
    /// lab, so that the deletion can be repeated.
    pub(crate) fn delete(&self, keeps_disks: bool) -> Result<(), LabError> {
        let (kept, mut surplus): (Vec<PathBuf>, Vec<PathBuf>) = crate::disks_of(&self.path)
            .into_iter()
            .partition(|disk| keeps_disks && disk_contents::has_user_files(disk));
        if kept.is_empty() {
            return self.delete_except(&BTreeSet::new());
        }

        self.delete_except(&["shared".into(), LOCK_FILE.into()].into())?;
        let shared = std::fs::read_dir(self.path.join("shared")).into_iter().flatten().flatten();
        surplus.extend(shared.map(|entry| entry.path()).filter(|path| !kept[0].starts_with(path)));
        let own_disks = kept.iter().filter(|disk| !disk.is_symlink());
        surplus.extend(own_disks.flat_map(|disk| disk_contents::cluster_entries(disk)));
        for path in surplus {
            private_files::remove(&path).map_err(|error| LabError::NotDeleted { path, error })?;
        }
        Ok(())
    }

    /// Like [`LabDir::delete`], but keeps whatever was there before this run.
    pub(crate) fn delete_new_entries(&self) -> Result<(), LabError> {
        self.delete_except(&self.earlier_entries)
    }

    fn delete_except(&self, kept: &BTreeSet<OsString>) -> Result<(), LabError> {
        let mut paths = node_list::node_folders(&self.path);
        paths.extend(OWN_ENTRIES.map(|name| self.path.join(name)));
        paths.retain(|path| path.file_name().is_some_and(|name| !kept.contains(name)));
        // These two say what belongs to the lab, so they go last.
        paths.sort_by_key(|path| {
            path.ends_with(LOCK_FILE) || path.ends_with(folder::NODE_LIST_FILE)
        });
        for path in paths {
            private_files::remove(&path).map_err(|error| LabError::NotDeleted { path, error })?;
        }

        if self.is_created_by_lab {
            // This fails if the user has put something there.
            let _ = std::fs::remove_dir(&self.path);
        }
        Ok(())
    }

    /// Unlocks the folder, and removes the temporary folders. All of the lab's nodes must have
    /// exited.
    pub(crate) fn release(&self) {
        self.scratch_dirs.lock().unwrap_or_else(PoisonError::into_inner).clear();
        // If unlocking fails, the lock is released when the process exits.
        let _ = flock(&self.lock, FlockOperation::Unlock);
    }
}

fn is_empty(folder: &Path) -> io::Result<bool> {
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        // Another lab may be starting at this moment.
        let is_unwritten_lock = entry.file_name() == LOCK_FILE && entry.metadata()?.len() == 0;
        if !is_unwritten_lock && !SYSTEM_ENTRIES.iter().any(|name| entry.file_name() == *name) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Whether the folder contains a lab. This checks the content of the files, because an unrelated
/// project may have files with the same names. A backup of a lab may lack the lock file.
fn is_lab(folder: &Path) -> bool {
    let has_lock = File::open(folder.join(LOCK_FILE))
        .is_ok_and(|mut lock| LockHolder::read(&mut lock).is_some());
    let has_list = folder.join(folder::NODE_LIST_FILE).exists();
    has_lock || (has_list && node_list::load(folder).is_ok_and(|nodes| !nodes.is_empty()))
}

/// Whether this folder holds a node, or what is left of one.
pub(crate) fn has_node(dir: &Path) -> bool {
    dir.join("identity.json").exists() || dir.join("store").exists()
}

impl LockHolder {
    /// Returns `None` if no lab has written the file.
    fn read(lock: &mut File) -> Option<LockHolder> {
        let mut text = Vec::new();
        let result = lock.rewind().and_then(|()| lock.take(MAX_LOCK_BYTES).read_to_end(&mut text));
        result.ok().and_then(|_| serde_json::from_slice(&text).ok())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn second_lab_is_refused_unless_the_first_is_stopping() {
        tokio::time::pause();
        let temp = tempfile::tempdir().expect("temp dir");
        let dir = temp.path().join("lab");
        let first = LabDir::acquire(Some(&dir)).await.expect("free");
        first.write_holder("http://127.0.0.1:7820/a/longer/one", false).expect("written");
        first
            .write_holder("http://127.0.0.1:7820", false)
            .expect("a shorter record replaces the longer one");
        let error = LabDir::acquire(Some(&dir)).await.err().expect("acquired").to_string();
        let own_process = format!("process {}", std::process::id());
        assert!(
            error.contains(&own_process) && error.contains("http://127.0.0.1:7820)"),
            "{error}"
        );

        // A holder that is shutting down is waited for.
        first.write_holder("http://127.0.0.1:7820", true).expect("written");
        let (second, ()) = tokio::join!(LabDir::acquire(Some(&dir)), async {
            tokio::time::sleep(10 * HOLDER_GRACE).await;
            first.release();
        });
        let second = second.expect("acquired after the release");
        second.release();
        assert!(dir.exists(), "a folder that the user named is not removed");
    }
}
