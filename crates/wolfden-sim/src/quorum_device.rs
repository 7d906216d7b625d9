//! A quorum device: a disk or a share that every machine can reach, as long as its storage path is
//! not cut.
//!
//! It holds the [`Reservation`], and a [`Folder`] for each location that the witness has had. Each
//! record is updated atomically. The reservation rules are in [`wolfden_api::reservation`]; the world
//! decides how and when a machine uses the device.

use clusreg::VecMap;
use wolfden_api::built_in_types::{self, Class};
use wolfden_api::call::Cause;
use wolfden_api::codes::events;
use wolfden_api::codes::win32::ERROR_NOT_READY;
use wolfden_api::failure_event::FailureEvent;
use wolfden_api::object::Object;
use wolfden_api::reservation::Reservation;
use wolfden_api::{Guid, NodeId, Witness};
use wolfden_engine::replica::{StoredState, VoterId};
use wolfden_engine::state::properties::LAB_HEARTBEAT_DELAY_MS;
use wolfden_engine::state::{ClusterState, WitnessLocation};
use wolfden_engine::{DeviceRecord, DeviceRecords, Lineage, WitnessObservation, WitnessRefusal};

pub use wolfden_api::reservation::ArbitrationTiming;

/// Stores retained per voter: the owner's, the previous owner's, and those left by interrupted
/// takeovers.
const MAX_STORES: usize = 4;

/// The contents of the ownership file, which identifies the witness's host
/// (docs/internals/witness.md).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Epoch {
    /// Counts the takeovers, over all voters.
    pub number: u64,
    /// The owner.
    pub node: NodeId,
    /// The incarnation of the owner's service.
    pub incarnation: u64,
}

/// The witness's files at one location. Its methods are the rules of the device, which the node's tests
/// compare with those of a real folder and a blob.
#[derive(Clone, Debug, Default)]
pub struct Folder {
    /// Who hosts the witness.
    pub epoch: Option<Epoch>,
    /// The lineage of the latest host. An older one may neither host the witness nor get grace.
    pub lineage: Lineage,
    /// The witness's complete stores by epoch, excluding copies in progress. Also keyed by lineage,
    /// because two lineages forced at the same time assign the same id to different voters.
    pub stores: VecMap<(Lineage, VoterId), VecMap<u64, StoredState>>,
    /// The latest heartbeat of each of the newest epochs.
    pub host_heartbeats: VecMap<u64, DeviceRecord>,
    /// The latest request of each node.
    pub grace_requests: VecMap<NodeId, DeviceRecord>,
}

/// A folder of one of a world's devices.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FolderId {
    /// The quorum resource.
    pub device: Guid,
    /// The position in [`Device::folders`].
    pub index: usize,
}

/// The device.
#[derive(Clone, Debug)]
pub struct Device {
    /// Disk or share.
    pub kind: Witness,
    /// Who has reserved it.
    pub record: Reservation<NodeId>,
    /// The version of `record`, for compare-and-swap. Every write increments it.
    pub record_serial: u64,
    /// The witness's files at each of its locations. Entries are never removed.
    pub folders: Vec<(WitnessLocation, Folder)>,
    /// What an administrator has copied to the next new location. Without it, that one starts empty.
    pub(crate) copied_folder: Option<Folder>,
    /// How the reservation is defended and challenged.
    pub timing: ArbitrationTiming,
    /// Maximum access latency, ms; 0 is a healthy device.
    pub max_latency_ms: u64,
    /// How often it was wiped.
    pub wipe_count: u64,
    /// Nothing can be written to the witness's store; the small files still can.
    pub is_full: bool,
}

impl Device {
    /// An empty device.
    #[must_use]
    pub fn new(kind: Witness, timing: ArbitrationTiming) -> Device {
        Device {
            kind,
            record: Reservation::default(),
            record_serial: 0,
            folders: Vec::new(),
            copied_folder: None,
            timing,
            max_latency_ms: 0,
            wipe_count: 0,
            is_full: false,
        }
    }

    /// An empty device for a cluster resource, with the timing from its private properties. Without
    /// them, a built-in type has Windows timing, as its real library does. Any other type has lab
    /// timing if the cluster uses lab heartbeats.
    #[must_use]
    pub fn for_resource(state: &ClusterState, resource: Guid, kind: Witness) -> Device {
        let type_name = state.resources.get(&resource).map(|found| &found.config.type_name);
        let is_built_in = type_name.is_some_and(|name| built_in_types::find(name).is_some());
        let has_lab_heartbeats = state.config.same_subnet.delay.to_u32() == LAB_HEARTBEAT_DELAY_MS;
        let is_lab = has_lab_heartbeats && !is_built_in;
        let timing = Device::configured_timing(state, resource, kind);
        Device::new(kind, timing.unwrap_or(Device::default_timing(kind, is_lab)))
    }

    /// The timing of a lab or of Windows.
    pub(crate) fn default_timing(kind: Witness, is_lab: bool) -> ArbitrationTiming {
        match kind {
            Witness::Disk if is_lab => ArbitrationTiming::DISK,
            Witness::Disk => ArbitrationTiming::REAL_DISK,
            Witness::FileShare | Witness::Cloud if is_lab => ArbitrationTiming::SHARE,
            Witness::FileShare | Witness::Cloud => ArbitrationTiming::REAL_SHARE,
        }
    }

    /// The timing that a resource's private properties set, if any.
    pub(crate) fn configured_timing(
        state: &ClusterState,
        resource: Guid,
        kind: Witness,
    ) -> Option<ArbitrationTiming> {
        let path = Object::Resource(resource).parameters_key();
        let number = |name: &str| state.hive.dword(&path, name).map(u64::from);
        let span_ms = |ms_property: &str, seconds_property: &str| {
            number(ms_property)
                .filter(|ms| *ms > 0)
                .or_else(|| Some(number(seconds_property)? * 1_000))
        };

        match kind {
            Witness::Disk => span_ms("ArbitrationIntervalMs", "DiskArbInterval")
                .filter(|ms| *ms > 0)
                .map(ArbitrationTiming::disk),
            Witness::FileShare | Witness::Cloud => {
                span_ms("ArbitrationDelayMs", "ArbitrationDelay").map(ArbitrationTiming::share)
            }
        }
    }

    /// The witness kind of one of the simulator's own resource types.
    #[must_use]
    pub fn kind_of(type_name: &str) -> Option<Witness> {
        Class::of(type_name).witness().filter(|_| built_in_types::find(type_name).is_none())
    }

    /// Breaks the reservation, leaving the device with no holder.
    pub fn clear_reservation(&mut self) {
        self.record.clear();
        self.record_serial += 1;
    }

    /// Erases the device, as if it had been replaced by a new one.
    pub fn wipe(&mut self) {
        self.clear_reservation();
        for (_, folder) in &mut self.folders {
            *folder = Folder::default();
        }
        self.copied_folder = None;
        self.wipe_count += 1;
    }

    /// The position of the folder at this location, which is created on first use.
    pub fn folder_index(&mut self, location: &WitnessLocation) -> usize {
        if let Some(index) = self.folders.iter().position(|(known, _)| known == location) {
            return index;
        }
        self.folders.push((location.clone(), self.copied_folder.take().unwrap_or_default()));
        self.folders.len() - 1
    }
}

impl Folder {
    /// As on a real device, ignores a heartbeat from before the device was wiped, whose epoch may be
    /// greater than the present one.
    fn newest_heartbeat(&self) -> Option<DeviceRecord> {
        let owned = self.epoch.as_ref()?.number;
        let mut heartbeats = self.host_heartbeats.iter().rev();
        heartbeats.find(|(number, _)| **number <= owned).map(|(_, heartbeat)| *heartbeat)
    }

    /// The lineage that has used the folder, if it is newer than `lineage`.
    #[must_use]
    pub fn superseding(&self, lineage: Lineage) -> Option<Lineage> {
        (self.lineage > lineage).then_some(self.lineage)
    }

    /// Raises the ownership epoch, which fences the previous host of the witness.
    pub fn raise_epoch(&mut self, node: NodeId, incarnation: u64, lineage: Lineage) -> u64 {
        self.lineage = lineage;
        let number = self.epoch.map_or(0, |e| e.number) + 1;
        self.epoch = Some(Epoch { number, node, incarnation });
        number
    }

    /// The ownership check: whether `epoch` is still the current one.
    #[must_use]
    pub fn is_owned(&self, epoch: Epoch) -> bool {
        self.epoch == Some(epoch)
    }

    /// The newest complete store of a voter that is older than this epoch.
    #[must_use]
    pub fn newest_store(
        &self,
        voter: (Lineage, VoterId),
        before: u64,
    ) -> Option<(u64, &StoredState)> {
        self.stores.get(&voter)?.range(..before).next_back().map(|(epoch, stored)| (*epoch, stored))
    }

    /// Ends a takeover by registering the `copied` store under its epoch. Returns that store, and the
    /// last heartbeat of the previous epoch.
    ///
    /// # Errors
    /// Another node has taken the folder meanwhile, or there was no store to copy.
    pub fn complete_takeover(
        &mut self,
        epoch: Epoch,
        voter: (Lineage, VoterId),
        copied: Option<StoredState>,
        may_create: bool,
    ) -> Result<(StoredState, Option<DeviceRecord>), WitnessRefusal> {
        if !self.is_owned(epoch) {
            return Err(WitnessRefusal::Unusable);
        }
        let stored = copied.or_else(|| may_create.then(StoredState::empty));
        let stored = stored.ok_or(WitnessRefusal::Missing)?;

        let stores = self.stores.entry(voter).or_default();
        stores.insert(epoch.number, stored.clone());
        while stores.len() > MAX_STORES {
            stores.pop_first();
        }
        Ok((stored, self.host_heartbeats.get(&(epoch.number - 1)).copied()))
    }

    /// The store that a voter has in an epoch.
    pub fn store_mut(&mut self, voter: (Lineage, VoterId), epoch: u64) -> Option<&mut StoredState> {
        self.stores.get_mut(&voter)?.get_mut(&epoch)
    }

    /// Writes a host's heartbeat, and drops those before the previous epoch.
    pub fn write_heartbeat(&mut self, epoch: u64, heartbeat: DeviceRecord) {
        self.host_heartbeats.insert(epoch, heartbeat);
        self.host_heartbeats.retain(|number, _| number + 1 >= epoch);
    }

    /// Writes a grace request, unless the voter has no store or is superseded, and reads all records.
    pub fn poll(
        &mut self,
        voter: (Lineage, VoterId),
        request: Option<DeviceRecord>,
    ) -> DeviceRecords {
        let has_store = self.stores.contains_key(&voter);
        if let Some(request) = request.filter(|_| has_store && self.superseding(voter.0).is_none())
        {
            // Simulated polls can overtake each other, which real ones never do.
            let latest = self.grace_requests.entry(request.node).or_insert(request);
            *latest =
                std::cmp::max_by_key(*latest, request, |record| (record.incarnation, record.stamp));
        }
        DeviceRecords {
            host_heartbeat: self.newest_heartbeat().filter(|_| has_store),
            grace_requests: self.grace_requests.values().copied().collect(),
        }
    }

    /// What a node sees of a voter; `None` if its lineage is superseded.
    #[must_use]
    pub fn observe(&self, voter: (Lineage, VoterId)) -> Option<WitnessObservation> {
        self.superseding(voter.0).is_none().then(|| match self.stores.contains_key(&voter) {
            true => WitnessObservation::Store { host_heartbeat: self.newest_heartbeat() },
            false => WitnessObservation::NoStore,
        })
    }
}

/// The events that [`Device::explain`] can attach.
pub(crate) const DEVICE_EVENTS: [u32; 5] = [
    events::RES_CLOUD_WITNESS_CANT_COMMUNICATE_TO_AZURE,
    events::RES_FSW_ALIVEFAILURE,
    events::RES_FSW_ARBITRATEFAILURE,
    events::RES_DISK_RESERVATION_LOST,
    events::RES_DISK_MISSING,
];

impl Device {
    /// Attaches the event that the built-in resource type would log for a failed Online or a lost
    /// device.
    pub(crate) fn explain(&self, cause: Cause, text: &str) -> Cause {
        let (problem, event) = match (self.kind, cause.code()) {
            (Witness::Cloud, Some(ERROR_NOT_READY)) => (
                "the cloud witness cannot be reached",
                events::RES_CLOUD_WITNESS_CANT_COMMUNICATE_TO_AZURE,
            ),
            (Witness::FileShare, None) => {
                ("the file share witness was lost", events::RES_FSW_ALIVEFAILURE)
            }
            (Witness::FileShare, Some(_)) => {
                ("the file share witness failed to arbitrate", events::RES_FSW_ARBITRATEFAILURE)
            }
            (Witness::Disk, None) => {
                ("ownership of the disk was lost", events::RES_DISK_RESERVATION_LOST)
            }
            (Witness::Disk, Some(ERROR_NOT_READY)) => {
                ("the disk was not found", events::RES_DISK_MISSING)
            }
            (Witness::Disk, Some(_)) | (Witness::Cloud, _) => return cause,
        };

        Cause::Explained {
            message: format!("{problem}: {text}"),
            event: Some(FailureEvent::new(event, &[])),
            cause: Box::new(cause),
        }
    }
}
