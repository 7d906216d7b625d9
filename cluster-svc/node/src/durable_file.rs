//! Replacing a file so that a crash leaves either its old or its new content.

use std::fs::{self, File, Metadata};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use wolfden_os::private_files;

/// Replaces an owner-only file: writes a temporary file, syncs it, renames it, and syncs the
/// folder.
///
/// # Errors
/// The I/O error; the old content is intact.
pub fn replace_file(path: &Path, content: &[u8]) -> io::Result<()> {
    replace_file_with(path, |_| content.to_vec(), || {})
}

/// Like [`replace_file`], but runs `before_rename` once the new content is durable, just before it
/// replaces the old.
///
/// # Errors
/// The I/O error; the old content is intact.
pub fn replace_file_with_hook(
    path: &Path,
    content: &[u8],
    before_rename: impl FnOnce(),
) -> io::Result<()> {
    replace_file_with(path, |_| content.to_vec(), before_rename)
}

/// [`replace_file`] with content that depends on the metadata of the new file.
pub(crate) fn replace_file_with(
    path: &Path,
    content: impl FnOnce(&Metadata) -> Vec<u8>,
    before_rename: impl FnOnce(),
) -> io::Result<()> {
    let mut name = path.as_os_str().to_owned();
    name.push(".tmp");
    let temporary = PathBuf::from(name);
    // Never reuse a temporary file left by a crash: the new file needs its own creation time.
    match fs::remove_file(&temporary) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        Ok(()) | Err(_) => {}
    }

    let mut file = private_files::open_options().write(true).create_new(true).open(&temporary)?;
    let metadata = file.metadata()?;
    file.write_all(&content(&metadata))?;
    file.sync_all()?;
    drop(file);

    before_rename();
    fs::rename(&temporary, path)?;
    match path.parent() {
        Some(folder) => File::open(folder)?.sync_all(),
        None => Ok(()),
    }
}
