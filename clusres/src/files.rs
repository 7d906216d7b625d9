//! Files shared between processes: atomic replacement, and locks held for the owner's lifetime.
//!
//! With [`replace`] a reader sees either the old or the new content, even after a power failure; [`show`] is atomic
//! too, but not durable, and does not wait for the disk. A [`LockedFile`] is a claim: the lock is released however its
//! process exits, so it never outlives its owner.

use std::fs::{self, File, TryLockError};
use std::io::{self, Write};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use crate::private;

/// How often a lock is tried again when the file was replaced between opening and locking it.
const LOCK_RACES: u32 = 32;

/// Writes `content` as the new file `path`: temporary file, fsync, rename, fsync of the folder.
///
/// # Errors
/// File system errors; the file then has the old content or the new.
pub fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    put(path, content, File::sync_all)?;
    sync_folder_of(path)
}

/// The same for what says something about a living process, and means nothing after a loss of power.
///
/// # Errors
/// File system errors; the file then has the old content.
pub fn show(path: &Path, content: &[u8]) -> io::Result<()> {
    put(path, content, |_| Ok(()))
}

fn put(path: &Path, content: &[u8], sync: impl FnOnce(&File) -> io::Result<()>) -> io::Result<()> {
    let temporary = write_temporary(path, content, sync)?;
    fs::rename(&temporary, path).inspect_err(|_| drop(fs::remove_file(&temporary)))
}

/// Atomically publishes `content` as `path`, or returns `Ok(false)` if it exists. The file is durable on return. Of
/// several callers publishing the same name, one succeeds, regardless of timing.
///
/// # Errors
/// File system errors; the file was then either not published or may not be durable.
pub fn publish_new(path: &Path, content: &[u8]) -> io::Result<bool> {
    let temporary = write_temporary(path, content, File::sync_all)?;
    let linked = fs::hard_link(&temporary, path);
    let _ = fs::remove_file(&temporary);
    match linked {
        Ok(()) => sync_folder_of(path).map(|()| true),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(false),
        Err(error) => Err(error),
    }
}

fn write_temporary(path: &Path, content: &[u8], sync: impl FnOnce(&File) -> io::Result<()>) -> io::Result<PathBuf> {
    static COUNTER: AtomicU64 = AtomicU64::new(0);
    let number = COUNTER.fetch_add(1, Ordering::Relaxed);
    let name = path.file_name().ok_or(io::ErrorKind::InvalidInput)?.to_string_lossy().into_owned();
    let temporary = path.with_file_name(format!(".{name}.{}.{number}.tmp", std::process::id()));
    let created = private::file().write(true).create(true).truncate(true).open(&temporary);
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

fn sync_folder_of(path: &Path) -> io::Result<()> {
    match path.parent() {
        Some(folder) => File::open(folder)?.sync_all(),
        None => Ok(()),
    }
}

/// A file that this process alone holds. Dropping it, or the end of the process, gives it free.
#[derive(Debug)]
pub(crate) struct LockedFile {
    file: File,
    path: PathBuf,
}

impl LockedFile {
    /// Takes the file, creating it and its folder when missing. `None`: somebody else holds it.
    pub(crate) fn take(path: &Path) -> io::Result<Option<LockedFile>> {
        if let Some(folder) = path.parent() {
            private::folder(folder)?;
        }
        for _ in 0..LOCK_RACES {
            let file = private::file().create(true).truncate(false).read(true).write(true).open(path)?;
            match file.try_lock() {
                Ok(()) => {}
                Err(TryLockError::WouldBlock) => return Ok(None),
                Err(TryLockError::Error(error)) => return Err(error),
            }
            let locked = LockedFile { file, path: path.to_owned() };
            // The former owner may have removed the name after it was opened here: then the lock is on a file that
            // nobody else will ever find.
            if locked.is_in_place()? {
                return Ok(Some(locked));
            }
        }
        Err(io::Error::other(format!("{} cannot be locked: another process keeps replacing it", path.display())))
    }

    /// Whether the name still leads to the locked file.
    pub(crate) fn is_in_place(&self) -> io::Result<bool> {
        let ours = self.file.metadata()?;
        match fs::metadata(&self.path) {
            Ok(named) => Ok((ours.dev(), ours.ino()) == (named.dev(), named.ino())),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Replaces what the file says.
    pub(crate) fn write(&self, content: &[u8]) -> io::Result<()> {
        self.file.set_len(0)?;
        self.file.write_all_at(content, 0)?;
        self.file.sync_all()
    }

    /// Removes the name and gives the file free.
    pub(crate) fn remove(self) -> io::Result<()> {
        if self.is_in_place()? {
            fs::remove_file(&self.path)?;
        }
        Ok(())
    }
}

/// Whether a living process holds `path`. Looks only; a claimer that meets the look tries again (see [`crate::claim`]).
pub(crate) fn is_held(path: &Path) -> io::Result<bool> {
    let file = match File::open(path) {
        Ok(file) => file,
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
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("a.json");
        replace(&path, b"one").expect("first");
        replace(&path, b"two").expect("second");
        assert_eq!(fs::read(&path).expect("there"), b"two");
        show(&path, b"three").expect("third");
        assert_eq!(fs::read(&path).expect("there"), b"three");
        assert!(!publish_new(&path, b"three").expect("a clean no"), "the name was taken");
        assert!(publish_new(&folder.path().join("b.json"), b"three").expect("free"));
        assert_eq!(fs::read_dir(folder.path()).expect("a folder").count(), 2);
    }

    #[test]
    fn a_lock_has_one_holder_and_ends_with_it() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("deep").join("x.lock");
        assert!(!is_held(&path).expect("missing is free"));
        let first = LockedFile::take(&path).expect("works").expect("free");
        assert!(LockedFile::take(&path).expect("works").is_none());
        assert!(is_held(&path).expect("works"));
        drop(first);
        assert!(!is_held(&path).expect("works"), "dropping gives it free");
        let second = LockedFile::take(&path).expect("works").expect("free again");
        second.remove().expect("removed");
        assert!(!path.exists());
        let third = LockedFile::take(&path).expect("works").expect("a new file");
        fs::remove_file(&path).expect("somebody removes it");
        assert!(!third.is_in_place().expect("works"));
        assert!(LockedFile::take(&path).expect("works").is_some(), "the new name can be taken");
    }

    #[test]
    fn removing_does_not_touch_what_took_the_place() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("x.lock");
        let old = LockedFile::take(&path).expect("works").expect("free");
        fs::remove_file(&path).expect("somebody breaks the lock");
        let _new = LockedFile::take(&path).expect("works").expect("free");
        old.remove().expect("nothing to do");
        assert!(path.exists(), "the new owner's file stays");
    }
}
