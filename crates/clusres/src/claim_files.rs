//! Claims: entries in the shared directory that one live process holds exclusively and any process
//! can read. IP addresses and network names are claims.
//!
//! A claim `x` is two files: `x.lock`, locked for the holder's lifetime, and a record (`x.claim`,
//! `x.json`) that identifies the holder. A record whose lock is not held is stale and ignored.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use wolfden_os::atomic_files::{self, LockedFile};
use wolfden_os::process_info;

/// A reader holds the lock briefly while it checks it, so taking a claim is attempted this many
/// times.
const CLAIM_ATTEMPTS: u32 = 5;
/// Delay between those attempts.
const CLAIM_RETRY_DELAY: Duration = Duration::from_millis(10);

/// The location of a claim's files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ClaimPath {
    /// The folder of all claims of this kind.
    pub(crate) folder: PathBuf,
    /// The file name without its extension.
    pub(crate) stem: String,
    /// The extension of the record: `claim` or `json`.
    pub(crate) extension: &'static str,
}

impl ClaimPath {
    fn lock_path(&self) -> PathBuf {
        self.folder.join(format!("{}.lock", self.stem))
    }

    pub(crate) fn record_path(&self) -> PathBuf {
        self.folder.join(format!("{}.{}", self.stem, self.extension))
    }
}

/// A claim held by this process. Dropping it releases the lock but leaves the record;
/// [`Claim::release`] removes both.
#[derive(Debug)]
pub(crate) struct Claim {
    path: ClaimPath,
    lock: LockedFile,
}

impl Claim {
    /// Takes a claim. The inner error is the record of the process that holds it, or `None` if that
    /// cannot be read.
    pub(crate) fn try_acquire<R: Serialize + DeserializeOwned>(
        path: ClaimPath,
        record: &R,
    ) -> io::Result<Result<Claim, Option<R>>> {
        path.lock_path().parent().map_or(Ok(()), wolfden_os::private_files::create_dir)?;
        for attempt in 0..CLAIM_ATTEMPTS {
            if attempt > 0 {
                std::thread::sleep(CLAIM_RETRY_DELAY);
            }
            if let Some(lock) = LockedFile::try_lock(&path.lock_path())? {
                // Remove a dead holder's record first: renaming over it would make ext4 flush the
                // new one to disk at once.
                let _ = fs::remove_file(path.record_path());
                let claim = Claim { path, lock };
                claim.write(record)?;
                return Ok(Ok(claim));
            }
        }
        Ok(Err(read_record(&path.record_path())?))
    }

    /// Replaces the record.
    pub(crate) fn write<R: Serialize>(&self, record: &R) -> io::Result<()> {
        atomic_files::replace_without_sync(
            &self.path.record_path(),
            &serde_json::to_vec_pretty(record)?,
        )
    }

    /// Whether the lock file and the record still exist, so that others see the claim.
    pub(crate) fn is_intact(&self) -> bool {
        self.lock.is_in_place().unwrap_or(false) && self.path.record_path().exists()
    }

    /// Removes the record and gives the claim up.
    pub(crate) fn release(self) -> io::Result<()> {
        if self.lock.is_in_place()? {
            match fs::remove_file(self.path.record_path()) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                Ok(()) | Err(_) => {}
            }
        }
        self.lock.remove()
    }

    /// Makes dropping the claim release it.
    pub(crate) fn release_on_drop(self, log: resapi::Log) -> HeldClaim {
        HeldClaim { claim: Some(self), log }
    }
}

/// The claim of an online resource, which is released when it is dropped.
pub(crate) struct HeldClaim {
    claim: Option<Claim>,
    log: resapi::Log,
}

impl std::ops::Deref for HeldClaim {
    type Target = Claim;

    fn deref(&self) -> &Claim {
        self.claim.as_ref().expect("only drop takes the claim")
    }
}

impl Drop for HeldClaim {
    fn drop(&mut self) {
        let path = self.path.record_path();
        if let Some(Err(error)) = self.claim.take().map(Claim::release) {
            self.log.warning(format_args!(
                "{} could not be removed (harmless): {error}",
                path.display()
            ));
        }
    }
}

/// Frees a claim if its holder is frozen. Called when the cluster has moved the holder's resource:
/// on a real network a frozen computer would not answer for its address or name either. When it
/// wakes, its claim is no longer intact.
pub(crate) fn revoke_if_frozen(path: &ClaimPath, holder: u32) {
    if i32::try_from(holder).is_ok_and(process_info::is_frozen) {
        revoke(path);
    }
}

/// Frees a claim, whether or not its holder is alive.
pub(crate) fn revoke(path: &ClaimPath) {
    // If this fails, so does taking the claim, with a message that names the holder.
    let _ = fs::remove_file(path.lock_path());
}

/// The record of the last holder, whether or not it is still alive.
pub(crate) fn last_record<R: DeserializeOwned>(path: &ClaimPath) -> Option<R> {
    read_record(&path.record_path()).ok().flatten()
}

/// The record of a claim, if a live process holds it.
pub(crate) fn live_record<R: DeserializeOwned>(path: &ClaimPath) -> io::Result<Option<R>> {
    if atomic_files::is_locked(&path.lock_path())? {
        read_record(&path.record_path())
    } else {
        Ok(None)
    }
}

/// The records of all claims in a folder that live processes hold, sorted by file name.
pub(crate) fn live_records<R: DeserializeOwned>(
    folder: &Path,
    extension: &'static str,
) -> io::Result<Vec<R>> {
    let entries = match fs::read_dir(folder) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(error),
    };

    let mut stems = Vec::new();
    for entry in entries {
        let name = entry?.file_name();
        let stem = name
            .to_str()
            .and_then(|name| name.strip_suffix(extension))
            .and_then(|name| name.strip_suffix('.'));
        // Temporary files of a replacement begin with a dot.
        stems.extend(stem.filter(|stem| !stem.starts_with('.')).map(str::to_owned));
    }
    stems.sort();

    let mut records = Vec::new();
    for stem in stems {
        records.extend(live_record(&ClaimPath { folder: folder.to_owned(), stem, extension })?);
    }
    Ok(records)
}

/// Reads a record; `None` if it is missing or malformed.
fn read_record<R: DeserializeOwned>(path: &Path) -> io::Result<Option<R>> {
    match fs::read(path) {
        Ok(text) => Ok(serde_json::from_slice(&text).ok()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn claim_path(folder: &Path, stem: &str) -> ClaimPath {
        ClaimPath { folder: folder.to_owned(), stem: stem.into(), extension: "claim" }
    }

    #[test]
    fn second_claimer_gets_the_holders_record() {
        let folder = tempfile::tempdir().expect("temp dir");
        let first = Claim::try_acquire(claim_path(folder.path(), "x"), &"first".to_owned())
            .expect("no I/O error")
            .expect("free");
        let second = Claim::try_acquire(claim_path(folder.path(), "x"), &"second".to_owned())
            .expect("no I/O error");
        assert_eq!(second.expect_err("taken"), Some("first".to_owned()));
        assert!(first.is_intact());
        first.release().expect("no I/O error");
        assert_eq!(fs::read_dir(folder.path()).expect("listed").count(), 0, "nothing stays");
        Claim::try_acquire(claim_path(folder.path(), "x"), &"third".to_owned())
            .expect("no I/O error")
            .expect("free again");
    }

    #[test]
    fn stale_and_malformed_records_are_ignored() {
        let folder = tempfile::tempdir().expect("temp dir");
        let live = Claim::try_acquire(claim_path(folder.path(), "b"), &"living".to_owned())
            .expect("no I/O error")
            .expect("free");
        drop(
            Claim::try_acquire(claim_path(folder.path(), "a"), &"dead".to_owned())
                .expect("no I/O error")
                .expect("free"),
        );
        let records: Vec<String> = live_records(folder.path(), "claim").expect("no I/O error");
        assert_eq!(records, ["living"]);
        assert_eq!(last_record::<String>(&claim_path(folder.path(), "a")), Some("dead".to_owned()));
        fs::write(folder.path().join("b.claim"), "{ nonsense").expect("written");
        assert_eq!(
            live_records::<String>(folder.path(), "claim").expect("no I/O error"),
            Vec::<String>::new()
        );
        live.write(&"again".to_owned()).expect("no I/O error");
        assert_eq!(
            live_records::<String>(folder.path(), "claim").expect("no I/O error"),
            ["again"]
        );
    }

    #[test]
    fn claim_without_its_lock_file_is_not_intact() {
        let folder = tempfile::tempdir().expect("temp dir");
        let claim = Claim::try_acquire(claim_path(folder.path(), "x"), &1)
            .expect("no I/O error")
            .expect("free");
        fs::remove_file(folder.path().join("x.lock")).expect("removed externally");
        assert!(!claim.is_intact());
        let second = Claim::try_acquire(claim_path(folder.path(), "x"), &2)
            .expect("no I/O error")
            .expect("looks free");
        claim.release().expect("nothing to do");
        assert!(second.is_intact(), "the new claimer keeps its files");
    }
}
