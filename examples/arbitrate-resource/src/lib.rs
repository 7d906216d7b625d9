//! A quorum-capable resource type with a device of its own: "File Lock", an exclusive lock on a
//! file that all nodes see.
//!
//! The file system grants the lock atomically and drops it when the owner dies, so no thread has to
//! defend it. The price is that a paused owner keeps the device. On a network file system, an owner
//! must also notice when it is disconnected; this example does not.
//!
//! A real file cannot run in virtual time, so test the type in real time:
//!
//! ```text
//! cluster arbitration test --real target/debug/libarbitrate_resource.so \
//!     --type "File Lock" --set 'Path={dir}/lock'
//! ```
#![forbid(unsafe_code)]

use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use resapi::codes::win32::{ERROR_INVALID_STATE, ERROR_QUORUM_OWNER_ALIVE};
use resapi::{Context, Error, Properties, QuorumLost, ResourceType, Result, Worker};

struct FileLock {
    /// Open and locked while this node owns the device.
    file: Mutex<Option<File>>,
}

#[derive(Properties)]
struct Settings {
    /// The lock file
    path: PathBuf,
}

impl ResourceType for FileLock {
    const NAME: &str = "File Lock";
    const QUORUM_CAPABLE: bool = true;
    type Properties = Settings;
    type Running = ();

    fn open(_: &Context) -> Result<Self> {
        Ok(FileLock { file: Mutex::new(None) })
    }

    fn arbitrate(&self, settings: Settings, _: QuorumLost, _: &Context) -> Result {
        self.acquire(&settings.path)
    }

    fn release(&self, _: &Context) -> Result {
        // The file stays. If it were removed, two nodes could lock two different files of the same
        // name.
        *self.file() = None;
        Ok(())
    }

    fn online(&self, settings: Settings, _: &Worker) -> Result {
        // Until the resource is made the witness, nobody calls Arbitrate first.
        self.acquire(&settings.path)
    }

    fn is_alive(&self, _: &mut (), _: &Context) -> Result {
        if self.file().is_some() {
            Ok(())
        } else {
            Err(Error::new(ERROR_INVALID_STATE, "the lock was released"))
        }
    }

    fn offline(&self, _: (), cx: &Worker) -> Result {
        self.release(cx)
    }

    fn terminate(&self, _: &Context) {
        *self.file() = None;
    }
}

impl FileLock {
    /// The cluster also calls Arbitrate and Online on the owner, so this succeeds if the lock is
    /// already held.
    fn acquire(&self, path: &Path) -> Result {
        let mut held = self.file();
        if held.is_some() {
            return Ok(());
        }

        let file = File::create(path)?;
        match file.try_lock() {
            Ok(()) => {
                *held = Some(file);
                Ok(())
            }
            Err(TryLockError::WouldBlock) => {
                Err(Error::new(ERROR_QUORUM_OWNER_ALIVE, "another node has the lock"))
            }
            Err(TryLockError::Error(error)) => Err(error.into()),
        }
    }

    fn file(&self) -> MutexGuard<'_, Option<File>> {
        self.file.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

resapi::export!(FileLock);

#[cfg(test)]
mod tests {
    use resapi::{Value, testing};

    use super::*;

    #[test]
    fn the_lock_has_one_owner_until_it_is_released() {
        let folder = tempfile::tempdir().unwrap();
        let properties = [("Path", Value::Sz(folder.path().join("lock").display().to_string()))];
        let [first, second] =
            ["one", "two"].map(|name| testing::open::<FileLock>(name, &properties).unwrap());
        assert_eq!(first.arbitrate(), 0);
        assert_eq!(first.arbitrate(), 0, "the owner wins again");
        assert_eq!(second.arbitrate(), ERROR_QUORUM_OWNER_ALIVE);
        assert_eq!(first.release(), 0);
        assert_eq!(second.arbitrate(), 0);
    }
}
