//! Converts the store that an earlier release has left in a node's folder
//! (docs/internals/upgrades.md).
//!
//! Reading a journal converts it in memory. This module checks the result against the copy of the
//! registry, and swaps it in with [`replace_store`], so that an upgrade can be killed at any point.
//! The old store is kept aside, with the old identity file in it.

use std::path::Path;
use std::{fs, io};

use wolfden_engine::replica::StoredState;
use wolfden_format::Release;

use super::identity::{self, Identity};
use super::node_dirs::{NodeDirs, STORE_DIR};
use super::registry_export::{RegistryCopy, RegistryCopyError};
use super::{NodeStoreError, StartError, StoreFile, journal, replace_store};
use crate::durable_file::replace_file;

/// The release whose store is in this node's folder, if that is an earlier one.
#[must_use]
pub fn earlier_release(directory: &Path) -> Option<&'static Release> {
    journal::read_format(&directory.join(STORE_DIR))?.earlier_release().ok()?
}

/// Converts the node's store if an earlier release has written it, and then returns that release.
/// Durable on return. No replacement of the store may be pending.
///
/// # Errors
/// [`StartError`]; the next start tries again.
pub fn upgrade(
    folders: &NodeDirs,
    identity: &mut Identity,
) -> Result<Option<&'static Release>, StartError> {
    let Some(release) = earlier_release(&folders.directory) else { return Ok(None) };
    let (_, mut stored) = StoreFile::open(&folders.store, identity.voter)?;
    check_replay(&folders.directory, &mut stored)?;

    keep_identity(folders)?;
    replace_store::prepare(folders, identity.voter, &stored)?;
    replace_store::commit(folders, identity)?;
    replace_store::finish(folders, identity)?;
    Ok(Some(release))
}

/// If `stored` comes from an earlier release's store in this node's folder, makes its registry what
/// that release has last written down. The store must be closed.
pub(super) fn check_replay(
    directory: &Path,
    stored: &mut StoredState,
) -> Result<(), NodeStoreError> {
    if earlier_release(directory).is_none() || stored.snapshot.index == 0 {
        return Ok(());
    }

    // Without a copy, the upgrade names every request in the log that it refuses.
    let result = match RegistryCopy::read(directory) {
        Ok(copy) => stored.adopt_registry_copy(copy.applied, copy.hive),
        Err(RegistryCopyError::NoCopy) => Ok(()),
        Err(error) => stored.warn_of_upgrade(format!(
            "The upgrade was not checked against the copy of the registry in {}: {error}.",
            directory.display()
        )),
    };
    result.map_err(|error| NodeStoreError::Damaged { folder: directory.join(STORE_DIR), error })
}

fn keep_identity(folders: &NodeDirs) -> io::Result<()> {
    let content = fs::read(folders.directory.join(identity::FILE_NAME))?;
    replace_file(&folders.store.join(identity::FILE_NAME), &content)
}
