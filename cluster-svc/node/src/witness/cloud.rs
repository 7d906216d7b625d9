//! The quorum device of a Cloud Witness: three blobs, named after the resource's id
//! (docs/guides/cloud-witness.md).
//!
//! | blob | what it is | who may write |
//! |---|---|---|
//! | `<id>.reservation` | what the resource type arbitrates for, as on a share | whoever has read the last version |
//! | `<id>.vote` | the epoch, its lineage, the host heartbeat and the witness's store | the holder of its lease |
//! | `<id>.grace` | the last grace request of each node | whoever has read the last version |
//!
//! A new host breaks the lease and takes one of its own, and the server refuses the former host
//! from then on. So a write is its own ownership check (docs/internals/witness.md R2), and no copy
//! for each epoch is needed (R1).

use std::collections::BTreeMap;

use clusres::storage::cloud_reservation::{ReservationRequest, ReservationVersion};
use clusres::storage::device::StoragePath;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use wolfden_api::Guid;
use wolfden_engine::replica::{StoredState, VoterId, Write};
use wolfden_engine::{DeviceRecord, DeviceRecords, WitnessObservation};
use wolfden_format::{CURRENT, Format, ReadError, Reader};

use super::device::{DeviceError, Owner};
use crate::blob::Account;

const RESERVATION: &str = "reservation";
const VOTE: &str = "vote";
const GRACE: &str = "grace";
/// How often a write is tried when other nodes get in between.
const MAX_WRITE_ATTEMPTS: u32 = 16;
/// How many voters' stores are kept. A node with an outdated state may host a former voter, and
/// must not displace the current voter's store.
const STORES_KEPT: usize = 4;

/// The blobs of one Cloud Witness, and this node's path to them.
pub(super) struct CloudDevice {
    pub(super) account: Account,
    pub(super) resource: Guid,
    pub(super) owner: Owner,
    pub(super) storage: StoragePath,
}

/// The content of `<id>.vote`.
#[derive(Default, Serialize, Deserialize)]
pub struct Vote {
    epoch: u64,
    /// The last host heartbeat, and its epoch.
    heartbeat: Option<(u64, DeviceRecord)>,
    /// A newer lineage discards these, because two lineages may give their witnesses the same id.
    stores: BTreeMap<VoterId, StoredState>,
    owner: Owner,
}

/// What a blob holds after its format.
trait Content: Default + DeserializeOwned {
    /// Reads what an earlier release has written.
    fn convert(reader: &Reader, bytes: &[u8]) -> Result<Self, ReadError>;
}

impl Content for Vote {
    fn convert(reader: &Reader, bytes: &[u8]) -> Result<Vote, ReadError> {
        reader.read("Vote", bytes)
    }
}

impl Content for ReservationVersion {
    fn convert(reader: &Reader, bytes: &[u8]) -> Result<ReservationVersion, ReadError> {
        reader.read("ReservationVersion", bytes)
    }
}

impl Content for Vec<DeviceRecord> {
    fn convert(reader: &Reader, bytes: &[u8]) -> Result<Vec<DeviceRecord>, ReadError> {
        reader.read_list("DeviceRecord", bytes)
    }
}

/// The witness's store while this node has the lease.
pub(super) struct CloudStore {
    device: CloudDevice,
    voter: VoterId,
    lease: String,
    etag: String,
    vote: Vote,
}

impl CloudDevice {
    /// Fences the former host and raises the epoch. A voter without a store gets an empty one if
    /// `may_create`.
    pub(super) fn acquire(
        self,
        voter: VoterId,
        may_create: bool,
    ) -> Result<CloudStore, DeviceError> {
        let name = self.blob_name(VOTE)?;
        let (etag, vote): (_, Vote) = self.read(VOTE)?;
        if etag.is_none() {
            self.write(VOTE, &vote, None, None)?;
        }
        // A superseded lineage must not even break the lease.
        self.owner.check_may_follow(vote.owner)?;

        let lease = uuid::Uuid::new_v4().to_string();
        // If the outcome of the break is unknown, the next request shows it.
        let broken = self.account.break_lease(&name);
        if !self.account.acquire_lease(&name, &lease)? {
            return Err(broken.map_or_else(DeviceError::from, |()| DeviceError::LeaseLost));
        }

        let (etag, mut vote): (_, Vote) = self.read(VOTE)?;
        self.owner.check_may_follow(vote.owner)?;
        let previous = std::mem::replace(&mut vote.owner, self.owner);
        if previous.cluster == self.owner.cluster && previous.lineage < self.owner.lineage {
            vote.stores.clear();
        }
        if !vote.stores.contains_key(&voter) {
            if !may_create {
                return Err(DeviceError::Missing { voter, folder: name.into() });
            }
            while vote.stores.len() >= STORES_KEPT {
                vote.stores.pop_first();
            }
            vote.stores.insert(voter, StoredState::empty());
        }

        vote.epoch += 1;
        let etag = self
            .write(VOTE, &vote, etag.as_deref(), Some(&lease))?
            .ok_or(DeviceError::LeaseLost)?;
        Ok(CloudStore { device: self, voter, lease, etag, vote })
    }

    /// As [`Device::poll`](super::device::Device::poll).
    pub(super) fn poll(
        &self,
        voter: VoterId,
        request: Option<DeviceRecord>,
    ) -> Result<DeviceRecords, DeviceError> {
        let (_, vote): (_, Vote) = self.read(VOTE)?;
        let has_store = vote.owner == self.owner && vote.stores.contains_key(&voter);
        if has_store && let Some(request) = request {
            self.request_grace(request)?;
        }

        // A superseded lineage sees that the witness has a host, and so does not keep challenging it.
        let is_superseded = self.owner.check_may_follow(vote.owner).is_err();
        let host_heartbeat =
            vote.heartbeat.filter(|_| has_store || is_superseded).map(|(_, heartbeat)| heartbeat);
        let (_, grace_requests) = self.read(GRACE)?;
        Ok(DeviceRecords { host_heartbeat, grace_requests })
    }

    pub(super) fn observe(&self, voter: VoterId) -> Result<WitnessObservation, DeviceError> {
        let (_, vote): (_, Vote) = self.read(VOTE)?;
        self.owner.check_may_follow(vote.owner)?;
        Ok(match vote.owner == self.owner && vote.stores.contains_key(&voter) {
            true => WitnessObservation::Store {
                host_heartbeat: vote.heartbeat.map(|(_, heartbeat)| heartbeat),
            },
            false => WitnessObservation::NoStore,
        })
    }

    /// Reads or writes the reservation for the resource type. `None`: the write was based on an
    /// outdated version.
    pub(super) fn access_reservation(
        &self,
        request: ReservationRequest,
    ) -> Result<Option<ReservationVersion>, DeviceError> {
        let (etag, current): (_, ReservationVersion) = self.read(RESERVATION)?;
        match request {
            ReservationRequest::Read => Ok(Some(current)),
            ReservationRequest::Write(next)
                if next.serial.checked_sub(1) == Some(current.serial) =>
            {
                Ok(self.write(RESERVATION, &next, etag.as_deref(), None)?.map(|_| next))
            }
            ReservationRequest::Write(_) => Ok(None),
        }
    }

    fn request_grace(&self, request: DeviceRecord) -> Result<(), DeviceError> {
        for _ in 0..MAX_WRITE_ATTEMPTS {
            let (etag, mut requests): (_, Vec<DeviceRecord>) = self.read(GRACE)?;
            requests.retain(|earlier| earlier.node != request.node);
            requests.push(request);
            if self.write(GRACE, &requests, etag.as_deref(), None)?.is_some() {
                return Ok(());
            }
        }
        Err(DeviceError::Contested(self.blob_name(GRACE)?.into()))
    }

    /// Every access begins here, so this also checks the storage path.
    fn blob_name(&self, extension: &str) -> Result<String, DeviceError> {
        self.storage.check().map_err(DeviceError::Unreachable)?;
        Ok(format!("{}.{extension}", self.resource))
    }

    /// The ETag and the content of a blob; no ETag and the default if it does not exist.
    fn read<T: Content>(&self, extension: &str) -> Result<(Option<String>, T), DeviceError> {
        let name = self.blob_name(extension)?;
        let Some(blob) = self.account.get(&name)? else { return Ok((None, T::default())) };

        let damaged = || DeviceError::DamagedBlob(name.clone());
        let (format, bytes) = Format::take_from_bytes(&blob.content).ok_or_else(damaged)?;
        let content = match format.earlier_release() {
            Ok(None) => postcard::from_bytes(bytes).map_err(|_| damaged())?,
            Ok(Some(release)) => T::convert(&Reader::new(release), bytes).map_err(|_| damaged())?,
            Err(format) => return Err(DeviceError::OtherFormat { name, format }),
        };
        Ok((Some(blob.etag), content))
    }

    /// Writes a blob under the conditions of [`Account::put`]. Returns the new ETag, or `None` if
    /// nothing was written.
    fn write(
        &self,
        extension: &str,
        content: &impl Serialize,
        previous: Option<&str>,
        lease: Option<&str>,
    ) -> Result<Option<String>, DeviceError> {
        Ok(self.account.put(&self.blob_name(extension)?, &encode(content), previous, lease)?)
    }
}

fn encode(content: &impl Serialize) -> Vec<u8> {
    [CURRENT.to_bytes(), postcard::to_vec(content).expect("a vector takes any data")].concat()
}

impl CloudStore {
    pub(super) fn epoch(&self) -> u64 {
        self.vote.epoch
    }

    pub(super) fn stored(&self) -> StoredState {
        self.vote.stores.get(&self.voter).cloned().unwrap_or_default()
    }

    /// The last host heartbeat of exactly the previous epoch.
    pub(super) fn previous_heartbeat(&self) -> Option<DeviceRecord> {
        self.vote
            .heartbeat
            .filter(|(epoch, _)| epoch + 1 == self.vote.epoch)
            .map(|(_, heartbeat)| heartbeat)
    }

    /// Stores the writes and the heartbeat under the lease, or only checks the lease if there are
    /// none. With a heartbeat it then returns the grace requests. After an error the store must not
    /// be used again.
    pub(super) fn make_durable(
        &mut self,
        batches: &[&[Write]],
        heartbeat: Option<DeviceRecord>,
    ) -> Result<Vec<DeviceRecord>, DeviceError> {
        let CloudStore { device, voter, lease, etag, vote } = self;
        if batches.is_empty() && heartbeat.is_none() {
            let current_etag = device.account.etag_under_lease(&device.blob_name(VOTE)?, lease)?;
            return if current_etag.as_deref() == Some(etag.as_str()) {
                Ok(Vec::new())
            } else {
                Err(DeviceError::LeaseLost)
            };
        }

        let store = vote.stores.entry(*voter).or_default();
        for writes in batches {
            store.write(writes);
        }
        if let Some(heartbeat) = heartbeat {
            vote.heartbeat = Some((vote.epoch, heartbeat));
        }

        *etag = device
            .write(VOTE, &*vote, Some(etag.as_str()), Some(lease.as_str()))?
            .ok_or(DeviceError::LeaseLost)?;
        if heartbeat.is_some() { Ok(device.read(GRACE)?.1) } else { Ok(Vec::new()) }
    }
}

#[cfg(test)]
mod tests {
    use wolfden_api::{NodeId, Time};

    use super::*;

    /// The bytes are written by hand from postcard's specification.
    #[test]
    fn vote_blob_keeps_its_layout() {
        let record = DeviceRecord {
            node: NodeId(2),
            voter: VoterId(1),
            incarnation: 3,
            stamp: Time(300),
            lacks_majority: true,
        };
        let stores = BTreeMap::from([(VoterId(9), StoredState::default())]);
        let lineage = wolfden_engine::Lineage { number: 4, tie_breaker: 5 };
        let owner = Owner { cluster: Guid(8), lineage };
        let vote = Vote { epoch: 7, heartbeat: Some((6, record)), stores, owner };
        let (format_and_epoch, heartbeat, one_voter, empty_store) =
            ([CURRENT.to_bytes(), vec![7]].concat(), [1, 6, 2, 1, 3, 0xac, 2, 1], [1, 9], [0; 10]);
        let expected =
            [&format_and_epoch[..], &heartbeat[..], &one_voter[..], &empty_store[..], &[8, 4, 5]]
                .concat();
        assert_eq!(encode(&vote), expected);
    }
}
