//! A custom quorum-capable resource type: "Lease Lock", a lock file that one node holds with a lease.
//!
//! The device is a file that all nodes see. The owner writes its name and a serial number into it, and defends it by
//! repeatedly incrementing the number (docs/resource-types.md). A challenger that sees the same number for a lease and
//! a half takes the file over; the former owner notices at its next renewal, and reports quorum loss.
//!
//! 1. *Arbitrate*: read the file. Free, or ours: write our name, read it again after a moment, start to defend.
//!    Somebody else's: wait until nothing has changed for a lease and a half, then take it over.
//! 2. *Defend*: every third of the lease, if the file is still ours, rewrite it. If it is not: `QuorumLost`.
//! 3. *Release*: stop defending, and leave the file free.
//!
//! As an ordinary resource, for which nobody arbitrates, it takes the lock in *Online* and defends it all the same; a loss is
//! then a failure of the resource.
#![forbid(unsafe_code)]

mod lock_file;

use std::path::PathBuf;

use std::time::Duration;

use resapi::codes::win32::{ERROR_BUSY, ERROR_FILE_NOT_FOUND, ERROR_RESOURCE_FAILED};
use resapi::{Context, Error, Properties, QuorumLost, ResourceClass, ResourceType, Result, ResultExt, Worker};

use crate::lock_file::{LockFile, Owner};

/// Lease that is used when none is set, in milliseconds.
const LEASE_MS: u32 = 3_000;
/// How often per lease the owner renews it.
const RENEWALS_PER_LEASE: u32 = 3;

struct LeaseLock {
    /// The name under which this instance owns the file.
    name: String,
}

#[derive(Properties)]
struct Settings {
    path: PathBuf,
    #[property(name = "LeaseMs", default = LEASE_MS, range = 300..=60_000, unit = "ms")]
    lease: Duration,
}

impl ResourceType for LeaseLock {
    const NAME: &str = "Lease Lock";
    const QUORUM_CAPABLE: bool = true;
    const CLASS: ResourceClass = ResourceClass::Storage;
    type Properties = Settings;
    type Running = LockFile;

    fn open(cx: &Context) -> Result<Self> {
        // Two instances of one resource, on two nodes, need different owner names.
        let name = format!("{} of process {}", cx.name(), std::process::id());
        Ok(LeaseLock { name })
    }

    fn online(&self, settings: Settings, cx: &Worker) -> Result<LockFile> {
        // For the quorum resource, Arbitrate has already taken the lock; an ordinary resource takes it now.
        self.acquire(&settings, cx)?;
        Ok(LockFile::at(settings.path))
    }

    fn is_alive(&self, lock: &mut LockFile, cx: &Context) -> Result {
        match lock.read()? {
            Some(Owner { name, .. }) if name != self.name => {
                Err(Error::new(ERROR_BUSY, format!("{name} has the lock")))
            }
            Some(_) if cx.is_defending() => Ok(()),
            Some(_) => Err(Error::new(ERROR_RESOURCE_FAILED, "the lease is no longer renewed")),
            None => Err(Error::new(ERROR_FILE_NOT_FOUND, "nobody has the lock")),
        }
    }

    fn offline(&self, _: LockFile, cx: &Worker) -> Result {
        // A type that defends a device releases it itself (reference 01.3).
        self.release(cx)
    }

    fn terminate(&self, cx: &Context) {
        // The next owner need not wait for the lease to expire.
        if let Err(error) = self.release(cx) {
            cx.log().warning(format_args!("the lock was not given up: {error}"));
        }
    }

    fn arbitrate(&self, settings: Settings, _: QuorumLost, cx: &Context) -> Result {
        self.acquire(&settings, cx)
    }

    fn release(&self, cx: &Context) -> Result {
        cx.stop_defender();
        // Without a path, no lock has been taken.
        let Ok(path) = cx.property(Settings::PATH) else { return Ok(()) };
        // The file stays if another owner holds the lock.
        Ok(LockFile::at(path).give_up(&self.name)?)
    }
}

impl LeaseLock {
    /// Takes the lock and starts to defend it, unless that has been done.
    fn acquire(&self, settings: &Settings, cx: &Context) -> Result {
        if cx.is_defending() {
            return Ok(());
        }
        let lock = LockFile::at(settings.path.clone());
        let clock = cx.clock();
        lock.take(&self.name, settings.lease, &|time| clock.sleep(time).is_ok())?;

        let name = self.name.clone();
        let interval = settings.lease / RENEWALS_PER_LEASE;
        cx.start_defender(move || {
            loop {
                clock.sleep(interval)?;
                lock.renew(&name).context("the lock is lost")?;
            }
        })?;
        cx.log().info("owns the lock and defends it");
        Ok(())
    }
}

resapi::export!(LeaseLock);

#[cfg(test)]
mod tests;
