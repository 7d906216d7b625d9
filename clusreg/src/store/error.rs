//! Store errors. Recovering lost content is up to the caller that has copies.

use std::path::PathBuf;

/// A failure of the store. Every message names the folder or file and the remedy.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StoreError {
    /// Another process has the store open.
    #[error("the store in {folder} is in use by another process; stop that one first, or use \
        another folder", folder = .folder.display())]
    InUse { folder: PathBuf },
    /// The data on disk is corrupt.
    #[error("the store in {folder} is damaged ({reason})", folder = .folder.display())]
    Damaged {
        folder: PathBuf,
        /// What was found.
        reason: String,
    },
    /// The store was written by another version.
    #[error(
        "the store in {folder} has the format \"{found}\" and this program knows \"{supported}\"; \
         start the version that wrote it",
        folder = .folder.display()
    )]
    OtherFormat {
        folder: PathBuf,
        found: String,
        /// The format this program writes.
        supported: String,
    },
    /// The operating system refused something.
    #[error("{operation} {path} failed: {reason}; check that the path is right, that it may be \
        written and that the disk has room", path = .path.display())]
    Io {
        /// The file or folder.
        path: PathBuf,
        /// The operation, such as "opening".
        operation: &'static str,
        /// The operating system's error.
        reason: String,
    },
    /// An earlier write or flush failed, so the on-disk state is unknown. The store rejects writes
    /// until reopened.
    #[error("the store in {folder} stopped after a failure ({reason}); remove the cause and start \
        the node again", folder = .folder.display())]
    Stopped {
        folder: PathBuf,
        /// The failure that stopped it.
        reason: String,
    },
    /// A tree name, key or record is too large for the store, or a tree has no name.
    #[error("{item} of {bytes} bytes cannot be stored; 1 to {limit} are allowed")]
    BadSize {
        /// What was too large.
        item: &'static str,
        bytes: usize,
        limit: usize,
    },
}
