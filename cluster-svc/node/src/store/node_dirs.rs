//! A node's folder, and the folders inside it.

use std::path::{Path, PathBuf};
use std::{fs, io};

use resmon::wine_session::SERVICE_LOCK;
use wolfden_os::private_files;

use super::identity::{self, Identity, IdentityError};

/// The name of the store in a node's directory.
pub(crate) const STORE_DIR: &str = "store";

/// What a node creates, replaces or deletes in its folder, also with a further extension, as in
/// `store.new`.
const OWN_ENTRIES: [&str; 9] = [
    STORE_DIR,
    identity::FILE_NAME,
    "authority.pem",
    "cluster.token",
    "cmrp.json",
    "file-server.login",
    "log",
    "run",
    "wine",
];

/// The folders of a node, all below its directory.
#[derive(Clone, Debug)]
pub struct NodeDirs {
    /// The directory itself, with the identity file.
    pub directory: PathBuf,
    pub store: PathBuf,
    /// Process files, locks, process groups of applications.
    pub run: PathBuf,
    /// The cluster log.
    pub log: PathBuf,
}

impl NodeDirs {
    /// Creates missing folders, except the store, and makes them private.
    ///
    /// # Errors
    /// When one belongs to another user, or on an I/O error.
    pub fn create(directory: &Path) -> io::Result<NodeDirs> {
        // Once it holds a node's identity it is made private, whatever its permissions were.
        if directory.join(identity::FILE_NAME).exists() {
            private_files::create_dir(directory)?;
        } else {
            private_files::prepare_user_dir(directory)?;
        }

        let directory = directory.canonicalize()?;
        let dirs = NodeDirs {
            store: directory.join(STORE_DIR),
            run: directory.join("run"),
            log: directory.join("log"),
            directory,
        };

        private_files::create_dir(&dirs.run)?;
        private_files::create_dir(&dirs.log)?;
        for folder in [&dirs.directory, &dirs.run, &dirs.log] {
            private_files::check_no_other_writer(folder, &["shared"])?;
        }
        Ok(dirs)
    }

    /// The cluster log.
    #[must_use]
    pub fn log_file(&self) -> PathBuf {
        self.log.join("cluster.log")
    }

    /// The staging path for a store being created.
    #[must_use]
    pub fn new_store(&self) -> PathBuf {
        self.directory.join("store.new")
    }

    /// Sets aside a store that must no longer be used, without deleting it. Does nothing if there
    /// is none.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn set_store_aside(&self) -> io::Result<Option<PathBuf>> {
        if !self.store.exists() {
            return Ok(None);
        }
        for number in 1..u32::MAX {
            let aside = self.directory.join(format!("store.aside-{number}"));
            if !aside.exists() {
                fs::rename(&self.store, &aside)?;
                return Ok(Some(aside));
            }
        }
        Err(io::Error::other("too many old stores have been set aside; delete some"))
    }
}

/// Whether a Cluster service has used this folder. Its identity and its store may be damaged or
/// missing.
#[must_use]
pub fn is_node_folder(directory: &Path) -> bool {
    directory.join("run").join(SERVICE_LOCK).exists()
        || matches!(Identity::load(directory), Ok(Some(_)) | Err(IdentityError::OtherFormat { .. }))
}

/// Makes `directory` a node's folder, unless it is one already. Unrelated files may be there, as in
/// a home folder.
///
/// # Errors
/// `AlreadyExists` if the node would replace or delete something that is in the folder; nothing was
/// touched. Otherwise as [`NodeDirs::create`].
pub fn claim_node_folder(directory: &Path) -> io::Result<()> {
    if is_node_folder(directory) {
        return Ok(());
    }

    for entry in fs::read_dir(directory).into_iter().flatten() {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if OWN_ENTRIES.iter().any(|own| name == *own || name.starts_with(&format!("{own}."))) {
            let text = format!(
                "a node would overwrite '{name}' in this folder; specify a new or empty folder \
                 with --dir"
            );
            return Err(io::Error::new(io::ErrorKind::AlreadyExists, text));
        }
    }

    // The lock file marks the folder at once, so that a failed start can be repeated.
    let lock = NodeDirs::create(directory)?.run.join(SERVICE_LOCK);
    private_files::open_options().append(true).create(true).open(lock).map(drop)
}
