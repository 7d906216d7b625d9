//! Folders that other accounts may pass through on their way to something that is meant for them.
//! They can neither list nor change such a folder, and what is private in it stays private.

use std::fs::{self, DirBuilder, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt};
use std::path::Path;

/// The mode of a folder that everybody may search and only its owner may list.
pub const SEARCHABLE_MODE: u32 = 0o711;
/// The search permission of group and others.
const SEARCH_BITS: u32 = 0o011;

/// Creates a folder with `mode`, whatever the umask, and its missing parents as searchable ones. A
/// folder that exists keeps its owner and permissions.
///
/// # Errors
/// File system errors. `NotFound` if `..` follows a missing folder.
pub fn create(path: &Path, mode: u32) -> io::Result<()> {
    if path.as_os_str().is_empty() || path.is_dir() {
        return Ok(());
    }

    // Otherwise `missing/../project` would pass for a new folder, and then lead to an existing one.
    if path.ends_with("..") {
        let text = format!("{} does not exist", path.display());
        return Err(io::Error::new(io::ErrorKind::NotFound, text));
    }

    if let Some(parent) = path.parent() {
        create(parent, SEARCHABLE_MODE)?;
    }
    match DirBuilder::new().mode(mode).create(path) {
        Ok(()) => fs::set_permissions(path, Permissions::from_mode(mode)),
        Err(_) if path.is_dir() => Ok(()),
        Err(error) => Err(error),
    }
}

/// Lets everybody search a folder.
///
/// # Errors
/// File system errors.
pub fn allow_search(path: &Path) -> io::Result<()> {
    let mode = fs::metadata(path)?.mode();
    if mode & SEARCH_BITS == SEARCH_BITS {
        return Ok(());
    }
    fs::set_permissions(path, Permissions::from_mode(mode | SEARCH_BITS))
}

/// The outermost folder above `path` that only its owner may search.
#[must_use]
pub fn private_ancestor(path: &Path) -> Option<&Path> {
    let is_private = |folder: &&Path| {
        fs::metadata(folder).is_ok_and(|metadata| metadata.mode() & SEARCH_BITS == 0)
    };
    path.ancestors().skip(1).filter(is_private).last()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_new_folders_get_their_mode() {
        let mode = |path: &Path| fs::metadata(path).expect("exists").mode() & 0o777;
        let temp = crate::private_files::temp_dir_in(&std::env::temp_dir(), "searchable-")
            .expect("created");
        let (parent, folder) = (temp.path().join("a"), temp.path().join("a/b"));
        create(&folder, 0o775).expect("created");
        create(&folder, 0o700).expect("there already");
        assert_eq!([temp.path(), &parent, &folder].map(mode), [0o700, 0o711, 0o775]);
        assert!(private_ancestor(&folder).is_some_and(|private| temp.path().starts_with(private)));
        allow_search(temp.path()).expect("changed");
        assert_eq!(mode(temp.path()), 0o711);
    }
}
