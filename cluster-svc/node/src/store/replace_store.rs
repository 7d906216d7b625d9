//! Replaces a node's store when it joins, rejoins or forces quorum.
//!
//! The store and the identity must match, and the process may be killed at any time. So the steps
//! have a single commit point:
//!
//! 1. The new store is created next to the current one, as `store.new`.
//! 2. **The new store's identity is saved**, marking the replacement as pending.
//! 3. The current store, if any, is set aside and kept; the new one replaces it.
//! 4. The identity marks the replacement as complete.
//!
//! After a crash before step 2, startup removes what step 1 left and nothing has changed. After a
//! later crash it resumes at step 3. So a store never runs under the wrong identity and is never
//! lost.

use std::fs::{self, File};
use std::io;

use wolfden_engine::replica::{StoredState, VoterId};

use super::copy_detection::Origin;
use super::identity::Identity;
use super::node_dirs::NodeDirs;
use super::{StartError, StoreFile};

/// Creates the new store beside the current one, and reads it back to verify it.
///
/// # Errors
/// [`StartError`]; nothing has changed.
pub(crate) fn prepare(
    folders: &NodeDirs,
    voter: VoterId,
    stored: &StoredState,
) -> Result<(), StartError> {
    remove_uncommitted_store(folders)?;
    let new_store = folders.new_store();
    StoreFile::create(&new_store, voter, stored)?;

    let (_, read_back) = StoreFile::open(&new_store, voter)?;
    if read_back == *stored {
        return Ok(());
    }
    let text = format!(
        "{} does not hold what was written to it; check the disk, then try again",
        new_store.display()
    );
    Err(StartError::Io(io::Error::other(text)))
}

/// Saves the identity with the replacement marked as pending. From here on the new store is
/// authoritative.
///
/// # Errors
/// [`StartError`]; nothing has changed.
pub(crate) fn commit(folders: &NodeDirs, identity: &mut Identity) -> Result<(), StartError> {
    identity.is_replacing_store = true;
    identity.save(&folders.directory)?;
    Ok(())
}

/// Completes a pending replacement: sets the current store aside and moves the new one into its
/// place. Without one, removes a new store that was never committed. Called at every start, before
/// the store is opened.
///
/// # Errors
/// [`StartError`]; the next start tries again.
pub fn finish(folders: &NodeDirs, identity: &mut Identity) -> Result<(), StartError> {
    if !identity.is_replacing_store {
        return Ok(remove_uncommitted_store(folders)?);
    }
    if folders.new_store().exists() {
        folders.set_store_aside()?;
        sync_node_dir(folders)?;
        fs::rename(folders.new_store(), &folders.store)?;
        sync_node_dir(folders)?;
    }

    identity.is_replacing_store = false;
    identity.origin = Some(Origin::from_folders(folders)?);
    identity.save(&folders.directory)?;
    Ok(())
}

fn remove_uncommitted_store(folders: &NodeDirs) -> io::Result<()> {
    match fs::remove_dir_all(folders.new_store()) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        Ok(()) | Err(_) => Ok(()),
    }
}

fn sync_node_dir(folders: &NodeDirs) -> io::Result<()> {
    File::open(&folders.directory)?.sync_all()
}
