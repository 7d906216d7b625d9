//! Backs up a node, running or not, and restores a cluster from a backup when no node is left.
//!
//! A backup is a private folder with the node's identity file and journal: the whole cluster
//! registry and state, and the cluster secret, without which nothing that resources have encrypted
//! could be read.
//!
//! A backup cannot know which credentials were revoked after it. So the restored cluster honours
//! none: it has a new secret, and no read-only tokens. The restored node is the only voter of a new
//! lineage, as after force quorum.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use clusreg::store::StoreError;
use wolfden_engine::replica::{StoredState, StoredStateError};
use wolfden_engine::state::ClusterCopy;
use wolfden_os::private_files;
use wolfden_os::scratch_dir::ScratchDir;

use super::identity::{Identity, IdentityError};
use super::node_dirs::{NodeDirs, STORE_DIR};
use super::{NodeStoreError, StartError, StoreFile, journal, replace_store};
use crate::security::cluster_secret::Secret;
use crate::security::secret_rotation::MAX_PREVIOUS_SECRETS;

/// Why a backup cannot be made or restored.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    #[error("{0} holds no node; run this on a member of the cluster")]
    NoNode(PathBuf),
    #[error("{0} is not a backup; specify a folder created by `cluster node backup`")]
    NoBackup(PathBuf),
    #[error("{0} already exists; specify a new folder")]
    Exists(PathBuf),
    #[error(
        "this node has no current copy of the cluster's state yet; wait until it is up, or use \
         another node"
    )]
    NotCurrent,
    #[error("{path}: {error}")]
    Io { path: PathBuf, error: io::Error },
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(transparent)]
    Journal(#[from] StoreError),
    #[error(transparent)]
    Store(#[from] NodeStoreError),
    #[error(transparent)]
    Content(#[from] StoredStateError),
    #[error(transparent)]
    Install(#[from] StartError),
}

/// Copies the node in `directory` into the new folder `backup`, and reads the copy back. It has
/// everything that the node had on its disk at the call. Returns the index of its last log entry.
/// Durable on return.
///
/// # Errors
/// [`BackupError`]; no folder is left.
pub fn create(directory: &Path, backup: &Path) -> Result<u64, BackupError> {
    let io_error = |error| BackupError::Io { path: backup.to_owned(), error };
    let mut identity =
        Identity::load(directory)?.ok_or_else(|| BackupError::NoNode(directory.to_owned()))?;
    if backup.exists() {
        return Err(BackupError::Exists(backup.to_owned()));
    }

    let parent =
        backup.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let staging = ScratchDir::new_in(parent, ".wolfden-backup-").map_err(io_error)?;
    let stored = copy_store(directory, staging.path(), &identity)?;
    identity.save(staging.path())?;

    fs::rename(staging.path(), backup).map_err(io_error)?;
    File::open(parent).and_then(|parent| parent.sync_all()).map_err(io_error)?;
    Ok(stored.last_index())
}

/// The identity of the node of which this is a backup.
///
/// # Errors
/// The folder is no backup.
pub fn read_identity(backup: &Path) -> Result<Identity, BackupError> {
    Identity::load(backup)?.ok_or_else(|| BackupError::NoBackup(backup.to_owned()))
}

/// Makes the node in `folders`, whose service must not run, the only running member of the backup's
/// cluster. A store that is there is set aside; the backup is only read. Durable on return.
///
/// # Errors
/// [`BackupError`]; it can be repeated.
pub fn restore(backup: &Path, folders: &NodeDirs) -> Result<Identity, BackupError> {
    let mut identity = read_identity(backup)?;
    let staging = private_files::temp_dir_in(&folders.directory, "restore-")
        .map_err(|error| BackupError::Io { path: folders.directory.clone(), error })?;
    let stored = copy_store(backup, staging.path(), &identity)?;

    // Quorum may have been forced since the backup, and a witness remembers that.
    let replaced =
        Identity::load(&folders.directory).ok().flatten().map(|old| old.highest_known_lineage());
    let lineage = super::force_quorum::next_lineage(
        identity.highest_known_lineage().max(replaced.unwrap_or_default()),
    );
    let cluster = ClusterCopy {
        id: None,
        lineage,
        node: identity.node,
        voter: identity.voter,
        relocation: None,
    };
    replace_store::prepare(folders, identity.voter, &cluster.to_stored_state(&stored)?)?;

    let retired = std::mem::replace(&mut identity.secret, Secret::generate());
    identity.former_secrets.insert(0, retired);
    if let Some(next) = identity.next_secret.take() {
        identity.former_secrets.insert(0, next);
    }
    identity.former_secrets.truncate(MAX_PREVIOUS_SECRETS);

    identity.lineage = lineage;
    identity.forced = false;
    identity.origin = None;
    identity.prevents_quorum_at_next_start = false;

    replace_store::commit(folders, &mut identity)?;
    replace_store::finish(folders, &mut identity)?;
    Ok(identity)
}

/// Copies the store of the node in the folder `from` into the folder `to`, and returns what the
/// copy holds.
fn copy_store(from: &Path, to: &Path, identity: &Identity) -> Result<StoredState, BackupError> {
    if identity.is_replacing_store || identity.is_rolled_back {
        return Err(BackupError::NotCurrent);
    }
    let copy = to.join(STORE_DIR);
    journal::copy(&from.join(STORE_DIR), &copy)?;
    let (_, stored) = StoreFile::open(&copy, identity.voter)?;
    if stored.snapshot.index == 0 {
        return Err(BackupError::NotCurrent);
    }
    Ok(stored)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use wolfden_api::{Guid, Time};
    use wolfden_engine::state::ClusterState;

    use super::*;
    use crate::lifecycle::start;
    use crate::security::resource_encryption::ResourceCipher;

    #[test]
    fn restored_node_has_a_new_secret_and_reads_what_the_old_one_encrypted() {
        let root = tempfile::tempdir().expect("temp dir");
        let original = NodeDirs::create(&root.path().join("n1")).expect("created");
        let before =
            start::form_cluster(&original, "n1", "CL", "10.0.0.1:3343", Vec::new(), Time(1))
                .expect("formed");
        let ciphertext =
            ResourceCipher::new(before.secret.clone()).encrypt(Guid(1), "key", b"password");
        let backup = root.path().join("backup");
        // The store is open, as that of a running node is.
        let _open = StoreFile::open(&original.store, before.voter).expect("opened");
        create(&original.directory, &backup).expect("backed up");
        assert_eq!(
            fs::metadata(&backup).expect("exists").permissions().mode() & 0o077,
            0,
            "it holds the secret"
        );
        assert!(matches!(create(&original.directory, &backup), Err(BackupError::Exists(_))));

        let restored = NodeDirs::create(&root.path().join("new")).expect("created");
        let after = restore(&backup, &restored).expect("restored");
        assert!(
            after.secret != before.secret
                && after.lineage > before.lineage
                && after.cluster == before.cluster
        );
        let cipher = ResourceCipher::with_rotation(tokio::sync::watch::channel(after.secrets()).1);
        assert_eq!(cipher.decrypt(Guid(1), "key", &ciphertext), Some(b"password".to_vec()));
        let (_, stored) = StoreFile::open(&restored.store, after.voter).expect("opened");
        assert_eq!(
            ClusterState::from_bytes(&stored.snapshot.data).expect("a state").config.name,
            "CL"
        );
    }

    #[test]
    fn damaged_backup_changes_nothing() {
        let root = tempfile::tempdir().expect("temp dir");
        let folders = NodeDirs::create(&root.path().join("n1")).expect("created");
        let before =
            start::form_cluster(&folders, "n1", "CL", "10.0.0.1:3343", Vec::new(), Time(1))
                .expect("formed");
        let backup = root.path().join("backup");
        assert!(matches!(restore(&backup, &folders), Err(BackupError::NoBackup(_))));
        create(&folders.directory, &backup).expect("backed up");
        fs::write(backup.join("store/journal"), "this was a journal").expect("damaged");
        restore(&backup, &folders).expect_err("damaged");
        assert_eq!(Identity::load(&folders.directory).expect("loaded"), Some(before));
    }
}
