//! Disks and shares are folders. An absolute path is user-managed and has to exist, as a disk has
//! to be connected; a relative one is in the cluster's shared directory and is created on first
//! use.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use wolfden_os::{machine_entry, private_files, searchable_dirs};

/// The mode of a new disk, as of any new file system: every account may enter it, and its owner
/// assigns folders to other accounts.
const DISK_MODE: u32 = 0o755;

/// Why a folder cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FolderError {
    #[error("a relative path may not contain `..` or lead out of the shared directory")]
    LeavesSharedDirectory,
    /// It is missing, not a folder, or not accessible.
    #[error(transparent)]
    Io(io::Error),
}

/// Resolves `text` to an existing folder. A relative path is below `base`, and is created as a
/// private folder if missing. The owner and the permissions of one that exists are the user's to
/// set.
pub(crate) fn open(base: &Path, text: &str) -> Result<PathBuf, FolderError> {
    open_with_mode(base, text, private_files::FOLDER_MODE)
}

/// As [`open`], for a disk or a pool, which other accounts may enter.
pub(crate) fn open_disk(base: &Path, text: &str) -> Result<PathBuf, FolderError> {
    open_with_mode(base, text, DISK_MODE)
}

fn open_with_mode(base: &Path, text: &str, mode: u32) -> Result<PathBuf, FolderError> {
    let path = Path::new(text);
    if path.is_relative() {
        wolfden_api::built_in_values::folder(text)
            .map_err(|_| FolderError::LeavesSharedDirectory)?;
        let path = base.join(path);
        if machine_entry::has_own_files() {
            let mut links =
                path.ancestors().filter(|part| part.starts_with(base) && part.is_symlink());
            links.try_for_each(machine_entry::share).map_err(FolderError::Io)?;
        }
        searchable_dirs::create(&path, mode).map_err(FolderError::Io)?;
        return Ok(path);
    }

    // If each node had its own copy of a witness, both sides of a cut would win it.
    machine_entry::share(path).map_err(FolderError::Io)?;
    // Listing it also proves that it may be read.
    fs::read_dir(path).map_err(FolderError::Io)?;
    Ok(path.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relative_folders_are_made_and_absolute_ones_must_exist() {
        let base = tempfile::tempdir().expect("temp dir");
        assert_eq!(open(base.path(), "d1").expect("created"), base.path().join("d1"));
        assert!(base.path().join("d1").is_dir());
        let absolute = base.path().join("own");
        let text = absolute.to_str().expect("valid UTF-8");
        assert!(
            matches!(open(Path::new("/nowhere"), text), Err(FolderError::Io(error)) if error.kind() == io::ErrorKind::NotFound)
        );
        fs::write(&absolute, "a file").expect("written");
        assert!(
            matches!(open(Path::new("/nowhere"), text), Err(FolderError::Io(_))),
            "a file is no disk"
        );
    }

    #[test]
    fn parent_components_are_refused() {
        let base = tempfile::tempdir().expect("temp dir");
        for text in ["..", "../x", "a/../../x", "a/.."] {
            assert!(
                matches!(open(base.path(), text), Err(FolderError::LeavesSharedDirectory)),
                "{text}"
            );
        }
    }
}
