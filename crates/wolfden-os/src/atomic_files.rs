//! Files shared between processes: atomic replacement, and locks held for the owner's lifetime.
//!
//! With [`replace`] a reader sees either the old or the new content, even after a power failure;
//! [`replace_without_sync`] is atomic too, but not durable, and does not wait for the disk. A
//! [`LockedFile`] is a claim: the lock is released however its process exits, so it never outlives
//! its owner.

use std::fs::{self, File, TryLockError};
use std::io::{self, Write};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use crate::private_files;

/// How often a lock is tried again when the file was replaced between opening and locking it.
const MAX_LOCK_ATTEMPTS: u32 = 32;

/// Writes `content` as the new file `path`: temporary file, fsync, rename, fsync of the folder.
///
/// # Errors
/// File system errors; the file then has the old content or the new.
pub fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    write_and_rename(path, content, File::sync_all)?;
    sync_parent_dir(path)
}

/// Like [`replace`], but without fsync: for files that describe a live process and mean nothing
/// after a power failure.
///
/// # Errors
/// File system errors; the file then has the old content.
pub fn replace_without_sync(path: &Path, content: &[u8]) -> io::Result<()> {
    write_and_rename(path, content, |_| Ok(()))
}

fn write_and_rename(
    path: &Path,
    content: &[u8],
    sync: impl FnOnce(&File) -> io::Result<()>,
) -> io::Result<()> {
    let temporary = write_temporary(path, content, sync)?;
    fs::rename(&temporary, path).inspect_err(|_| drop(fs::remove_file(&temporary)))
}

/// Atomically publishes `content` as `path`, or returns `Ok(false)` if it exists. The file is
/// durable on return. Of several callers publishing the same name, one succeeds, regardless of
/// timing.
///
/// # Errors
/// File system errors; the file was then either not published or may not be durable.
pub fn publish_new(path: &Path, content: &[u8]) -> io::Result<bool> {
    let is_published = link_new(&write_temporary(path, content, File::sync_all)?, path)?;
    if is_published {
        sync_parent_dir(path)?;
    }
    Ok(is_published)
}

/// Like [`publish_new`], but does not wait for the disk. After a power failure the file may be
/// missing or empty.
pub fn publish_new_without_sync(path: &Path, content: &[u8]) -> io::Result<bool> {
    link_new(&write_temporary(path, content, |_| Ok(()))?, path)
}

/// Moves `temporary` to `path`, or removes it and returns false if `path` exists.
fn link_new(temporary: &Path, path: &Path) -> io::Result<bool> {
    let linked = fs::hard_link(temporary, path);
    let _ = fs::remove_file(temporary);
    match linked {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(false),
        Err(error) => Err(error),
    }
}

fn write_temporary(
    path: &Path,
    content: &[u8],
    sync: impl FnOnce(&File) -> io::Result<()>,
) -> io::Result<PathBuf> {
    static COUNTER: AtomicU64 = AtomicU64::new(0);
    let number = COUNTER.fetch_add(1, Ordering::Relaxed);
    let name = path.file_name().ok_or(io::ErrorKind::InvalidInput)?.to_string_lossy().into_owned();
    let temporary = path.with_file_name(format!(".{name}.{}.{number}.tmp", std::process::id()));

    let created =
        private_files::open_options().write(true).create(true).truncate(true).open(&temporary);
    let written = created.and_then(|mut file| {
        file.write_all(content)?;
        sync(&file)
    });

    match written {
        Ok(()) => Ok(temporary),
        Err(error) => {
            let _ = fs::remove_file(&temporary);
            Err(error)
        }
    }
}

fn sync_parent_dir(path: &Path) -> io::Result<()> {
    match path.parent() {
        Some(folder) => File::open(folder)?.sync_all(),
        None => Ok(()),
    }
}

/// A file whose lock is released as soon as this is dropped.
///
/// Closing the file is not enough. If another thread is starting a program, the child has a copy of
/// the descriptor, and with it the lock, until it calls exec.
#[derive(Debug)]
pub struct UnlockOnDrop(pub File);

impl std::ops::Deref for UnlockOnDrop {
    type Target = File;

    fn deref(&self) -> &File {
        &self.0
    }
}

impl Drop for UnlockOnDrop {
    fn drop(&mut self) {
        // If this fails, the lock ends with the last descriptor.
        let _ = self.0.unlock();
    }
}

/// An exclusively locked file. The lock is released on drop or when the process exits.
#[derive(Debug)]
pub struct LockedFile {
    file: UnlockOnDrop,
    path: PathBuf,
}

impl LockedFile {
    /// Locks the file, creating it and its folder when missing. `None` if it is already locked.
    pub fn try_lock(path: &Path) -> io::Result<Option<LockedFile>> {
        // An existing folder may be the user's, and keeps its mode.
        if let Some(folder) = path.parent().filter(|folder| !folder.is_dir()) {
            private_files::create_dir(folder)?;
        }

        for _ in 0..MAX_LOCK_ATTEMPTS {
            let file = private_files::open_options()
                .create(true)
                .truncate(false)
                .read(true)
                .write(true)
                .open(path)?;
            match file.try_lock() {
                Ok(()) => {}
                Err(TryLockError::WouldBlock) => return Ok(None),
                Err(TryLockError::Error(error)) => return Err(error),
            }

            let locked = LockedFile { file: UnlockOnDrop(file), path: path.to_owned() };
            // The former owner may have unlinked the file after it was opened here; the lock is
            // then on a file that no other process can find.
            if locked.is_in_place()? {
                return Ok(Some(locked));
            }
        }

        Err(io::Error::other(format!(
            "{} cannot be locked: another process keeps replacing it",
            path.display()
        )))
    }

    /// Whether the path still refers to the locked file.
    pub fn is_in_place(&self) -> io::Result<bool> {
        let locked = self.file.metadata()?;
        match fs::metadata(&self.path) {
            Ok(at_path) => Ok((locked.dev(), locked.ino()) == (at_path.dev(), at_path.ino())),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Replaces the file's content and syncs it.
    pub fn write(&self, content: &[u8]) -> io::Result<()> {
        self.file.set_len(0)?;
        self.file.write_all_at(content, 0)?;
        self.file.sync_all()
    }

    /// Deletes the file, unless it has been replaced, and releases the lock.
    pub fn remove(self) -> io::Result<()> {
        if self.is_in_place()? {
            fs::remove_file(&self.path)?;
        }
        Ok(())
    }
}

/// Whether a live process has locked `path`. The check holds a shared lock briefly, so a
/// [`LockedFile::try_lock`] at the same moment may fail and should be retried.
pub fn is_locked(path: &Path) -> io::Result<bool> {
    let file = match File::open(path) {
        Ok(file) => UnlockOnDrop(file),
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        Err(error) => return Err(error),
    };
    match file.try_lock_shared() {
        Ok(()) => Ok(false),
        Err(TryLockError::WouldBlock) => Ok(true),
        Err(TryLockError::Error(error)) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replacing_leaves_no_temporary_file() {
        let folder = tempfile::tempdir().expect("temp dir");
        let path = folder.path().join("a.json");
        replace(&path, b"one").expect("first");
        replace(&path, b"two").expect("second");
        assert_eq!(fs::read(&path).expect("exists"), b"two");
        replace_without_sync(&path, b"three").expect("third");
        assert_eq!(fs::read(&path).expect("exists"), b"three");
        assert!(!publish_new(&path, b"three").expect("no I/O error"), "the name was taken");
        assert!(publish_new(&folder.path().join("b.json"), b"three").expect("free"));
        assert_eq!(fs::read_dir(folder.path()).expect("listed").count(), 2);
    }

    #[test]
    fn lock_is_exclusive_and_released_on_drop() {
        let folder = tempfile::tempdir().expect("temp dir");
        let path = folder.path().join("deep").join("x.lock");
        assert!(!is_locked(&path).expect("missing is free"));
        let first = LockedFile::try_lock(&path).expect("no I/O error").expect("free");
        assert!(LockedFile::try_lock(&path).expect("no I/O error").is_none());
        assert!(is_locked(&path).expect("no I/O error"));
        drop(first);
        assert!(!is_locked(&path).expect("no I/O error"), "dropping releases the lock");
        let second = LockedFile::try_lock(&path).expect("no I/O error").expect("free again");
        second.remove().expect("removed");
        assert!(!path.exists());
        let third = LockedFile::try_lock(&path).expect("no I/O error").expect("a new file");
        fs::remove_file(&path).expect("removed externally");
        assert!(!third.is_in_place().expect("no I/O error"));
        assert!(
            LockedFile::try_lock(&path).expect("no I/O error").is_some(),
            "the new name can be taken"
        );
    }

    #[test]
    fn remove_keeps_a_file_that_replaced_the_locked_one() {
        let folder = tempfile::tempdir().expect("temp dir");
        let path = folder.path().join("x.lock");
        let old = LockedFile::try_lock(&path).expect("no I/O error").expect("free");
        fs::remove_file(&path).expect("removed externally");
        let _new = LockedFile::try_lock(&path).expect("no I/O error").expect("free");
        old.remove().expect("nothing to do");
        assert!(path.exists(), "the new owner's file stays");
    }

    #[test]
    fn lock_is_released_although_a_child_has_the_descriptor() {
        let folder = tempfile::tempdir().expect("temp dir");
        let path = folder.path().join("lock");
        let lock = LockedFile::try_lock(&path).expect("no I/O error").expect("free");
        let _inherited = lock.file.try_clone().expect("duplicated");

        drop(lock);
        assert!(!is_locked(&path).expect("no I/O error"));
    }
}
