//! Owner-only folders and files. A node's data would let another local user impersonate it, and shows what its monitors
//! run with the owner's privileges.

use std::fs::{self, DirBuilder, OpenOptions, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;

/// Only the owner may enter a folder.
const FOLDER_MODE: u32 = 0o700;
/// Only the owner may read and write a file.
const FILE_MODE: u32 = 0o600;
/// The rights of everybody else.
const OTHERS: u32 = 0o077;

/// Creates a folder and any missing parents, accessible only to this user. An existing folder is made private.
///
/// # Errors
/// File system errors, or the folder belongs to another user, who could put anything in it.
pub fn folder(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(FOLDER_MODE).create(path)?;
    shut(path)
}

/// Prepares a user-specified folder, which anyone may own. It is made private if missing, or if empty and owned by this
/// user. A non-empty one keeps its permissions, because others may use it; what a cluster creates inside is private
/// anyway.
///
/// # Errors
/// File system errors.
pub fn named_folder(path: &Path) -> io::Result<()> {
    let is_kept = match fs::read_dir(path) {
        Ok(mut entries) => entries.next().is_some() || fs::metadata(path)?.uid() != own_number(),
        Err(_) => false,
    };
    if is_kept { Ok(()) } else { folder(path) }
}

/// Makes this user's file or folder private.
///
/// # Errors
/// As [`folder`].
pub fn shut(path: &Path) -> io::Result<()> {
    let facts = fs::metadata(path)?;
    let me = own_number();
    if facts.uid() != me {
        let text = format!(
            "it belongs to the user with the number {}, who could change what this cluster runs, and this is user {me}; \
             start the cluster as that user, name another folder, or give this one to user {me} with `chown -R {me}`",
            facts.uid()
        );
        return Err(io::Error::new(io::ErrorKind::PermissionDenied, text));
    }
    if facts.mode() & OTHERS == 0 {
        return Ok(());
    }
    fs::set_permissions(path, Permissions::from_mode(facts.mode() & !OTHERS))
}

fn own_number() -> u32 {
    rustix::process::geteuid().as_raw()
}

/// Open options that create a file accessible to this user only.
#[must_use]
pub fn file() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.mode(FILE_MODE);
    options
}

/// Writes a private file, as `fs::write` does.
///
/// # Errors
/// File system errors.
pub fn write(path: &Path, content: impl AsRef<[u8]>) -> io::Result<()> {
    let mut file = file().write(true).create(true).truncate(true).open(path)?;
    io::Write::write_all(&mut file, content.as_ref())
}

/// Atomically creates or replaces a file. The new file is private, whatever the old one's permissions. Links are
/// preserved, and anything other than a regular file is written in place.
///
/// # Errors
/// File system errors; the old file is then unchanged.
pub fn replace(path: &Path, content: impl AsRef<[u8]>) -> io::Result<()> {
    match fs::canonicalize(path) {
        Ok(there) if !there.is_file() => write(&there, content),
        Ok(there) => crate::files::replace(&there, content.as_ref()),
        Err(_) => crate::files::replace(&std::path::absolute(path)?, content.as_ref()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).expect("there").mode() & 0o777
    }

    fn set(path: &Path, mode: u32) {
        fs::set_permissions(path, Permissions::from_mode(mode)).expect("ours");
    }

    #[test]
    fn what_is_made_is_private_and_what_was_open_is_shut() {
        let ground = tempfile::tempdir().expect("a folder");
        let deep = ground.path().join("a/b");
        folder(&deep).expect("made");
        assert_eq!((mode(&deep), mode(&ground.path().join("a"))), (0o700, 0o700));
        set(&deep, 0o777);
        folder(&deep).expect("there already");
        assert_eq!(mode(&deep), 0o700);
        write(&deep.join("f"), "secret").expect("written");
        assert_eq!(mode(&deep.join("f")), 0o600);
    }

    #[test]
    fn what_is_replaced_is_private_and_a_link_to_it_stays() {
        let ground = tempfile::tempdir().expect("a folder");
        let (file, link) = (ground.path().join("f"), ground.path().join("link"));
        replace(&file, "one").expect("new");
        set(&file, 0o644);
        std::os::unix::fs::symlink("f", &link).expect("made");
        replace(&link, "two").expect("there");
        assert_eq!((fs::read(&file).expect("there"), mode(&file)), (b"two".to_vec(), 0o600));
        assert!(fs::symlink_metadata(&link).expect("there").is_symlink());
        replace(Path::new("/dev/null"), "three").expect("a device takes it");
        assert_eq!(fs::read_dir(ground.path()).expect("a folder").count(), 2);
    }

    #[test]
    fn a_named_folder_with_something_in_it_keeps_its_rights() {
        let ground = tempfile::tempdir().expect("a folder");
        let named = ground.path().join("project");
        named_folder(&named).expect("made");
        assert_eq!(mode(&named), 0o700);
        set(&named, 0o755);
        named_folder(&named).expect("empty");
        assert_eq!(mode(&named), 0o700);
        set(&named, 0o755);
        fs::write(named.join("thesis.txt"), "for all to read").expect("written");
        named_folder(&named).expect("there");
        assert_eq!(mode(&named), 0o755);
    }

    #[test]
    fn a_folder_of_another_user_is_refused() {
        // Somebody else's, whoever runs this: the root of the system for ordinary users, a folder given away for root.
        let ground = tempfile::tempdir().expect("a folder");
        let theirs = ground.path().join("theirs");
        fs::create_dir(&theirs).expect("made");
        let is_given = std::os::unix::fs::chown(&theirs, Some(12345), None).is_ok();
        let theirs = if is_given { theirs.as_path() } else { Path::new("/") };
        let text = folder(theirs).expect_err("refused").to_string();
        assert!(text.contains("belongs to the user with the number") && text.contains("chown"), "{text}");
    }
}
