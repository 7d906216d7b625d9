//! Storage Pool: a folder of virtual disks that one node at a time owns. Each is a Physical Disk that depends on the pool, with a
//! `DiskPath` below it: `pool1/disk1`.
//!
//! Ownership is a reservation, as for a disk (see [`crate::reservation`]).

use std::path::PathBuf;

use resapi::codes::win32;
use resapi::{Context, Failure, Progress, Property, ResourceClass, ResourceType, Value};

use crate::instance::Instance;
use crate::ownership::Terms;
use crate::quorum::Quorum;
use crate::reservation_store::ReservationStore;
use crate::shared_folder;

/// How often the owner defends the pool.
const TERMS: Terms = Terms { interval_ms: 1000, least_wait_ms: 0 };
/// Capacities are told in units of so many bytes.
const MEBIBYTE: u64 = 1 << 20;

/// A Storage Pool resource.
pub struct StoragePool {
    instance: Instance,
    ownership: Quorum,
}

impl ResourceType for StoragePool {
    const NAME: &'static str = "Storage Pool";
    const CLASS: ResourceClass = ResourceClass::Storage;
    const PROPERTIES: &'static [Property] = &[
        // Ours: the folder, below that of all disks; empty = one with the name of the resource.
        Property::text("PoolPath"),
        Property::number("Arbitrate", 0).range(0, 1),
        Property::number("TotalCapacity", 0).read_only(),
        Property::number("ConsumedCapacity", 0).read_only(),
        Property::number("Health", 0).read_only(),
        Property::number("State", 0).read_only(),
        Property::text("Description").read_only(),
    ];

    fn open(context: Context) -> Result<Self, Failure> {
        let instance = Instance::open(context)?;
        let ownership =
            Quorum::new(&instance.place.node, &instance.context, "the storage pool was unexpectedly lost by this node");
        Ok(StoragePool { instance, ownership })
    }

    fn online(&self, progress: &Progress) -> Result<(), Failure> {
        self.ownership.online(&self.instance.context, &self.store()?, TERMS, progress)?;
        if let Err(failure) = self.note_capacity() {
            self.instance.context.log().warning(format_args!("the capacity is not known: {}", failure.message));
        }
        Ok(())
    }

    fn is_alive(&self) -> Result<(), Failure> {
        self.ownership.check(&self.store()?)
    }

    fn offline(&self, _progress: &Progress) -> Result<(), Failure> {
        self.ownership.release()
    }

    fn terminate(&self) {
        self.ownership.give_up();
    }
}

impl StoragePool {
    fn folder(&self) -> Result<PathBuf, Failure> {
        let Instance { context, place, .. } = &self.instance;
        place.storage().check()?;
        let path = Some(context.properties().text("PoolPath")).filter(|path| !path.is_empty());
        let path = path.unwrap_or_else(|| self.instance.name().to_owned());
        shared_folder::open(&place.disks(), &path).map_err(|unusable| {
            let text = format!("the pool {path} cannot be used: {unusable}; correct PoolPath");
            Failure::new(win32::ERROR_PATH_NOT_FOUND, text)
        })
    }

    fn store(&self) -> Result<ReservationStore, Failure> {
        Ok(ReservationStore::on_disk(&self.folder()?).through(self.instance.place.storage()))
    }

    fn note_capacity(&self) -> Result<(), Failure> {
        let found = rustix::fs::statvfs(&self.folder()?).map_err(std::io::Error::from)?;
        let properties = self.instance.context.properties();
        let used = found.f_blocks.saturating_sub(found.f_bfree);
        for (name, blocks) in [("TotalCapacity", found.f_blocks), ("ConsumedCapacity", used)] {
            let size = blocks.saturating_mul(found.f_frsize) / MEBIBYTE;
            properties.store(name, Value::Dword(u32::try_from(size).unwrap_or(u32::MAX)))?;
        }
        Ok(())
    }
}
