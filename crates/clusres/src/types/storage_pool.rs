//! Storage Pool: a folder of virtual disks that one node at a time owns. Each is a Physical Disk
//! that depends on the pool, with a `DiskPath` below it: `pool1/disk1`.
//!
//! Ownership is a reservation, as for a disk (see [`wolfden_api::reservation`]).

use std::path::PathBuf;

use resapi::codes::win32;
use resapi::{Context, Error, Properties, ResourceClass, ResourceType, Result, Worker};
use wolfden_api::reservation::ArbitrationTiming;

use crate::resource_instance::Instance;
use crate::storage::quorum_device::QuorumDevice;
use crate::storage::reservation_store::ReservationStore;
use crate::storage::shared_folder;

/// How often the owner defends the pool.
const TIMING: ArbitrationTiming = ArbitrationTiming { interval_ms: 1000, min_wait_ms: 0 };
/// Capacities are reported in MiB.
const MEBIBYTE: u64 = 1 << 20;

/// A Storage Pool resource.
pub struct StoragePool {
    instance: Instance,
    ownership: QuorumDevice,
}

/// The private properties.
#[derive(Properties)]
#[properties(check = super::check_syntax::<StoragePool>)]
pub struct Settings {
    // Wolfden extension: the folder, below that of all disks; empty = one with the name of the
    // resource.
    _pool_path: Option<String>,
    #[property(default = false)]
    _arbitrate: bool,
    #[property(read_only)]
    _total_capacity: u32,
    #[property(read_only)]
    _consumed_capacity: u32,
    #[property(read_only)]
    _health: u32,
    #[property(read_only)]
    _state: u32,
    #[property(read_only)]
    _description: String,
}

impl ResourceType for StoragePool {
    const NAME: &str = "Storage Pool";
    const CLASS: ResourceClass = ResourceClass::Storage;
    type Properties = Settings;
    type Running = ();

    fn open(cx: &Context) -> Result<Self> {
        let instance = Instance::open(cx)?;
        let ownership = QuorumDevice::new(
            &instance.env.node,
            &instance.context,
            "the storage pool was unexpectedly lost by this node",
        );
        Ok(StoragePool { instance, ownership })
    }

    fn online(&self, _: Settings, cx: &Worker) -> Result {
        self.ownership.online(&self.reservation_store()?, TIMING, cx)?;
        if let Err(failure) = self.store_capacity() {
            self.instance
                .context
                .log()
                .warning(format_args!("the capacity is not known: {}", failure.message));
        }
        Ok(())
    }

    fn is_alive(&self, _: &mut (), _: &Context) -> Result {
        self.ownership.check(&self.reservation_store()?)
    }

    fn offline(&self, _: (), _: &Worker) -> Result {
        self.ownership.release()
    }

    fn terminate(&self, _: &Context) {
        self.ownership.release_or_warn();
    }
}

impl StoragePool {
    fn folder(&self) -> Result<PathBuf> {
        let Instance { context, env, .. } = &self.instance;
        self.instance.storage_path().check()?;
        let path = context
            .property(Settings::POOL_PATH)?
            .unwrap_or_else(|| self.instance.name().to_owned());
        shared_folder::open_disk(&env.disks_dir(), &path).map_err(|error| {
            let text = format!("the pool {path} cannot be used: {error}; correct PoolPath");
            Error::new(win32::ERROR_PATH_NOT_FOUND, text)
        })
    }

    fn reservation_store(&self) -> Result<ReservationStore> {
        Ok(ReservationStore::on_disk(&self.folder()?)
            .with_storage_path(self.instance.storage_path()))
    }

    fn store_capacity(&self) -> Result {
        let stats = rustix::fs::statvfs(&self.folder()?).map_err(std::io::Error::from)?;

        let used = stats.f_blocks.saturating_sub(stats.f_bfree);
        for (key, blocks) in
            [(Settings::TOTAL_CAPACITY, stats.f_blocks), (Settings::CONSUMED_CAPACITY, used)]
        {
            let size = blocks.saturating_mul(stats.f_frsize) / MEBIBYTE;
            self.instance.context.store(key, u32::try_from(size).unwrap_or(u32::MAX))?;
        }
        Ok(())
    }
}
