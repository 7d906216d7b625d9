//! Owner-only folders and files. A node's data would let another local user impersonate it, and
//! shows what its monitors run with the owner's privileges.

use std::fs::{self, DirBuilder, File, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;

use tempfile::TempDir;

/// Only the owner may enter a folder.
pub const FOLDER_MODE: u32 = 0o700;
/// Only the owner may read and write a file.
const FILE_MODE: u32 = 0o600;
/// The permission bits of group and others.
const GROUP_OTHER_BITS: u32 = 0o077;

/// Creates a folder and any missing parents, accessible only to this user. An existing folder is
/// made private.
///
/// # Errors
/// File system errors, or the folder belongs to another user, who could put anything in it.
pub fn create_dir(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(FOLDER_MODE).create(path)?;
    make_private(path)
}

/// Prepares a user-specified folder, which anyone may own. It is made private if missing, or if
/// empty and owned by this user. A non-empty one keeps its permissions, because others may use it;
/// what a cluster creates inside is private anyway. Missing parents are made searchable, since
/// disks may be stored beside it. Returns whether it was made private.
///
/// # Errors
/// File system errors.
pub fn prepare_user_dir(path: &Path) -> io::Result<bool> {
    let keeps_permissions = match fs::read_dir(path) {
        Ok(mut entries) => entries.next().is_some() || fs::metadata(path)?.uid() != effective_uid(),
        Err(_) => false,
    };
    if !keeps_permissions {
        crate::searchable_dirs::create(path, FOLDER_MODE)?;
        make_private(path)?;
    }
    Ok(!keeps_permissions)
}

/// Checks that nobody but this user and root can change what is directly in a folder, or has left
/// something there. Whoever can replace a cluster's files can make it run any program. The user's
/// primary group counts as the user, as it does on systems whose umask is 002. The `skipped`
/// entries are not looked at: mount points, which may hang.
///
/// # Errors
/// `PermissionDenied` with advice; file system errors.
pub fn check_no_other_writer(path: &Path, skipped: &[&str]) -> io::Result<()> {
    let denied = |text: String| Err(io::Error::new(io::ErrorKind::PermissionDenied, text));
    let is_foreign = |metadata: &fs::Metadata| ![0, effective_uid()].contains(&metadata.uid());

    let metadata = fs::metadata(path)?;
    if is_foreign(&metadata) {
        check_permissions_are_stored(path)?;
        return Err(foreign_owner(metadata.uid()));
    }

    let write_bits =
        if metadata.gid() == rustix::process::getegid().as_raw() { 0o002 } else { 0o022 };
    if metadata.mode() & write_bits != 0 {
        check_permissions_are_stored(path)?;
        let text = "other users can write to it, and so change what this cluster runs; choose a \
            new folder, or use `chmod go-w`";
        return denied(text.to_owned());
    }

    for entry in fs::read_dir(path)? {
        let entry = entry?;
        let is_skipped = skipped.iter().any(|name| entry.file_name() == *name);
        if !is_skipped && entry.metadata().is_ok_and(|metadata| is_foreign(&metadata)) {
            return denied(format!(
                "{:?} in it belongs to another user, who could change what this cluster runs; \
                 choose a new folder, or remove that entry",
                entry.file_name()
            ));
        }
    }
    Ok(())
}

/// Creates an owner-only folder in `parent`, named `prefix` and some random characters. It is
/// removed on drop.
///
/// # Errors
/// File system errors.
pub fn temp_dir_in(parent: &Path, prefix: &str) -> io::Result<TempDir> {
    tempfile::Builder::new()
        .prefix(prefix)
        .permissions(Permissions::from_mode(FOLDER_MODE))
        .tempdir_in(parent)
}

/// Makes this user's file or folder private.
///
/// # Errors
/// As [`create_dir`].
pub fn make_private(path: &Path) -> io::Result<()> {
    let metadata = fs::metadata(path)?;
    if metadata.uid() != effective_uid() {
        check_permissions_are_stored(path)?;
        return Err(foreign_owner(metadata.uid()));
    }
    if metadata.mode() & GROUP_OTHER_BITS == 0 {
        return Ok(());
    }
    fs::set_permissions(path, Permissions::from_mode(metadata.mode() & !GROUP_OTHER_BITS))
}

/// Refuses a folder in which neither `chmod` nor `chown` would help, such as one on a Windows drive
/// under WSL.
fn check_permissions_are_stored(folder: &Path) -> io::Result<()> {
    // If the probe cannot be created, nothing is known about the file system.
    let Ok(probe) = temp_dir_in(folder, ".probe-").and_then(|probe| fs::metadata(probe.path()))
    else {
        return Ok(());
    };
    if probe.mode() & GROUP_OTHER_BITS == 0 {
        return Ok(());
    }

    let kind = crate::extras::file_system_type(folder)
        .map(|kind| format!(" ({kind})"))
        .unwrap_or_default();
    let text = format!(
        "its file system{kind} does not store permissions, so other users could change what this \
         cluster runs; choose a folder on another file system, such as one in your home folder"
    );
    Err(io::Error::new(io::ErrorKind::PermissionDenied, text))
}

fn foreign_owner(owner: u32) -> io::Error {
    let uid = effective_uid();
    let text = format!(
        "it belongs to the user with the number {owner}, who could change what this cluster runs, \
         and this is user {uid}; start the cluster as that user, name another folder, or give this \
         one to user {uid} with `chown -R {uid}`"
    );
    io::Error::new(io::ErrorKind::PermissionDenied, text)
}

fn effective_uid() -> u32 {
    rustix::process::geteuid().as_raw()
}

/// Open options that create a file accessible to this user only.
#[must_use]
pub fn open_options() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.mode(FILE_MODE);
    options
}

/// Opens a file that is changed in place, such as a lock or a log. A symbolic link at `path` is
/// removed first, and its target is kept.
///
/// # Errors
/// File system errors.
pub fn open(path: &Path, options: &OpenOptions) -> io::Result<File> {
    if path.is_symlink() {
        fs::remove_file(path)?;
    }
    options.open(path)
}

/// Creates or truncates a private file. A symbolic or hard link at `path` is replaced, and the file
/// that it leads to is kept.
///
/// # Errors
/// File system errors.
pub fn create(path: &Path) -> io::Result<File> {
    if fs::symlink_metadata(path).is_ok_and(|found| found.is_file() && found.nlink() > 1) {
        fs::remove_file(path)?;
    }
    open(path, open_options().write(true).create(true).truncate(true))
}

/// Writes a private file that [`create`] has opened.
///
/// # Errors
/// File system errors.
pub fn write(path: &Path, content: impl AsRef<[u8]>) -> io::Result<()> {
    create(path)?.write_all(content.as_ref())
}

/// Atomically creates or replaces a file. The new file is private, whatever the old one's
/// permissions. A link at `path` is replaced, and its target is kept.
///
/// # Errors
/// File system errors; the old file is then unchanged.
pub fn replace(path: &Path, content: impl AsRef<[u8]>) -> io::Result<()> {
    crate::atomic_files::replace(&std::path::absolute(path)?, content.as_ref())
}

/// Like [`replace`], for a file that the user has named as a command's output. As in a shell, a link
/// is followed, and a device or a pipe is written in place.
///
/// # Errors
/// As [`replace`].
pub fn write_output(path: &Path, content: impl AsRef<[u8]>) -> io::Result<()> {
    if fs::metadata(path).is_ok_and(|found| !found.is_file()) {
        return fs::write(path, content);
    }
    replace(fs::canonicalize(path).as_deref().unwrap_or(path), content)
}

/// Deletes a file, a link, or a folder with its contents, including read-only folders. No link is
/// followed, and a missing path is not an error.
///
/// # Errors
/// File system errors. On Linux, a folder with a mount point in it is refused untouched, because
/// the mounted files belong to somebody else.
pub fn remove(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Ok(found) if found.is_dir() => {}
        Ok(_) => return fs::remove_file(path),
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(error),
    }
    if let Some(point) = crate::extras::mount_point_in(path) {
        let text = format!("{} is a mount point; unmount it first", point.display());
        return Err(io::Error::new(io::ErrorKind::ResourceBusy, text));
    }

    if fs::remove_dir_all(path).is_ok() {
        return Ok(());
    }
    make_folders_writable(path);
    fs::remove_dir_all(path)
}

/// A folder that cannot be changed is skipped, and makes the deletion fail later.
fn make_folders_writable(root: &Path) {
    let mut folders = vec![root.to_owned()];
    while let Some(folder) = folders.pop() {
        let _ = fs::set_permissions(&folder, Permissions::from_mode(FOLDER_MODE));
        for entry in fs::read_dir(&folder).into_iter().flatten().flatten() {
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                folders.push(entry.path());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).expect("exists").mode() & 0o777
    }

    fn set_mode(path: &Path, mode: u32) {
        fs::set_permissions(path, Permissions::from_mode(mode))
            .expect("the file belongs to this user");
    }

    #[test]
    fn new_and_existing_paths_become_owner_only() {
        let temp = tempfile::tempdir().expect("temp dir");
        let deep = temp.path().join("a/b");
        create_dir(&deep).expect("created");
        assert_eq!((mode(&deep), mode(&temp.path().join("a"))), (0o700, 0o700));
        set_mode(&deep, 0o777);
        create_dir(&deep).expect("there already");
        assert_eq!(mode(&deep), 0o700);
        write(&deep.join("f"), "secret").expect("written");
        assert_eq!(mode(&deep.join("f")), 0o600);
        assert_eq!(mode(temp_dir_in(&deep, "x-").expect("created").path()), 0o700);
    }

    #[test]
    fn output_is_private_and_follows_a_link() {
        let temp = tempfile::tempdir().expect("temp dir");
        let (file, link) = (temp.path().join("f"), temp.path().join("link"));
        write_output(&file, "one").expect("new");
        set_mode(&file, 0o644);
        std::os::unix::fs::symlink("f", &link).expect("created");
        write_output(&link, "two").expect("exists");
        assert_eq!((fs::read(&file).expect("exists"), mode(&file)), (b"two".to_vec(), 0o600));
        assert!(fs::symlink_metadata(&link).expect("exists").is_symlink());
        write_output(Path::new("/dev/null"), "three").expect("a device takes it");
        assert_eq!(fs::read_dir(temp.path()).expect("listed").count(), 2);
    }

    #[test]
    fn own_files_are_never_written_or_deleted_through_a_link() -> io::Result<()> {
        let temp = tempfile::tempdir()?;
        let (thesis, link) = (temp.path().join("thesis"), temp.path().join("link"));
        fs::write(&thesis, "kept")?;
        let changes: [fn(&Path) -> io::Result<()>; 3] =
            [|path| write(path, "new"), |path| replace(path, "new"), remove];
        for change in changes {
            std::os::unix::fs::symlink(&thesis, &link)?;
            change(&link)?;
            assert_eq!(fs::read_to_string(&thesis)?, "kept");
            remove(&link)?;
        }
        Ok(())
    }

    #[test]
    fn non_empty_user_folder_keeps_its_permissions() {
        let temp = tempfile::tempdir().expect("temp dir");
        let user_dir = temp.path().join("project");
        prepare_user_dir(&user_dir).expect("created");
        assert_eq!(mode(&user_dir), 0o700);
        set_mode(&user_dir, 0o755);
        prepare_user_dir(&user_dir).expect("empty");
        assert_eq!(mode(&user_dir), 0o700);
        set_mode(&user_dir, 0o755);
        fs::write(user_dir.join("thesis.txt"), "for all to read").expect("written");
        prepare_user_dir(&user_dir).expect("exists");
        assert_eq!(mode(&user_dir), 0o755);
    }

    #[test]
    fn folder_that_others_can_write_or_have_written_is_refused() {
        let temp = tempfile::tempdir().expect("temp dir");
        let refusal = || {
            check_no_other_writer(temp.path(), &[])
                .err()
                .map(|error| error.to_string())
                .unwrap_or_default()
        };
        for mode in [0o777, 0o1777] {
            set_mode(temp.path(), mode);
            assert!(refusal().contains("chmod go-w"), "{mode:o}");
        }
        set_mode(temp.path(), 0o755);
        let link = temp.path().join("lab.lock");
        std::os::unix::fs::symlink("/etc/passwd", &link).expect("created");
        assert_eq!(refusal(), "");
        // Only root can give a file away.
        if std::os::unix::fs::lchown(&link, Some(12345), None).is_ok() {
            assert!(refusal().contains("\"lab.lock\" in it belongs to another user"));
        }
    }

    #[test]
    fn a_folder_of_another_user_is_refused() {
        // Another user's folder: `/` for an ordinary user, a chowned folder for root.
        let temp = tempfile::tempdir().expect("temp dir");
        let foreign = temp.path().join("theirs");
        fs::create_dir(&foreign).expect("created");
        let is_chowned = std::os::unix::fs::chown(&foreign, Some(12345), None).is_ok();
        let foreign = if is_chowned { foreign.as_path() } else { Path::new("/") };
        let text = create_dir(foreign).expect_err("refused").to_string();
        assert!(
            text.contains("belongs to the user with the number") && text.contains("chown"),
            "{text}"
        );
    }
}
