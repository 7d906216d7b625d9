//! The quorum device as the witness uses it: who owns it, and which voters' stores it holds
//! (docs/internals/witness.md).
//!
//! | name in the folder | what it is |
//! |---|---|
//! | `owner-<epoch>.json` | the ownership: the greatest epoch counts |
//! | `heartbeat-<epoch>.json` | the last host heartbeat of that epoch |
//! | `grace-<node>-<incarnation>.json` | the last grace request of that service |
//! | `voter-<id>/e<epoch>` | the store that this voter had in this epoch, complete |
//! | `voter-<id>/e<epoch>.tmp` | a copy that is being made, or never got finished |
//!
//! After a forced quorum, a voter's folder is `voter-<id>-<lineage>`, because two lineages may give
//! their witnesses the same id. The ownership names the host's lineage, and an older one can neither
//! claim the device nor get grace from it.
//!
//! An epoch is claimed by publishing a file name that must not exist yet, like a version of a
//! reservation. A process that is suspended midway and resumes much later finds its number taken or
//! obsolete, so it can never roll ownership back. With a single replaced file it could, and a stale
//! store would pass for the newest.
//!
//! Heartbeats and grace requests have one writer each and are replaced atomically. Every read opens
//! the file anew: a cached one could let a node be fenced that is still running.
//!
//! The *host* is the node that owns the device and runs the witness. An *epoch* is one numbered
//! period of ownership. A *voter* is an identity under which the witness votes, and its *store*
//! holds its copy of the replicated log. With a *grace request*, a node asks to keep running its
//! resources for a limited time without a lease. An *incarnation* is one run of a node's Cluster
//! service.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clusreg::store::StoreError;
use clusres::storage::device::StoragePath;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use wolfden_api::codes::win32;
use wolfden_api::{Guid, NodeId, Refusal};
use wolfden_engine::replica::{StoredState, VoterId};
use wolfden_engine::{DeviceRecord, DeviceRecords, Lineage, WitnessObservation};
use wolfden_format::UnknownFormat;
use wolfden_os::atomic_files::{self, publish_new};

use super::location::LocationError;
use crate::blob::BlobError;
use crate::store::{NodeStoreError, StoreFile, journal};

/// How many times copying a store is tried: its owner may have been writing meanwhile.
const MAX_COPY_ATTEMPTS: u32 = 5;
/// How many times claiming an epoch is tried when other nodes compete for it.
const MAX_CLAIM_ATTEMPTS: u32 = 16;
/// After losing a claim, wait a random fraction of this times the number of attempts so far.
const CLAIM_BACKOFF_MICROS: u64 = 4_000;
/// How many files of previous owners are kept, for people and for processes that are listing them.
const OWNERS_KEPT: u64 = 8;
/// The minimum number of complete stores kept per voter while it is reacquired without committing
/// anything.
const STORES_KEPT: usize = 3;
/// The largest file of an owner, a heartbeat or a request that is read, in bytes.
const MAX_RECORD_BYTES: u64 = 4096;

/// The remedy for a witness store that cannot be used.
const NEW_STORE_HINT: &str =
    "to give the witness a new store, switch to another quorum model and back (cluster quorum set)";

/// Why the device, or the store on it, cannot be used.
#[derive(Debug, thiserror::Error)]
pub(super) enum DeviceError {
    /// An injected fault has cut this node's path to the shared storage.
    #[error("{0}")]
    Unreachable(resapi::Error),
    /// An I/O error.
    #[error(
        "{path}: {error}; check that the quorum device is connected, is writable and has free space"
    )]
    Io { path: PathBuf, error: io::Error },
    /// Another node owns the device.
    #[error("the ownership went to node {host} with epoch {newer}; epoch {epoch} is over")]
    Fenced {
        /// This node's epoch.
        epoch: u64,
        /// The new owner's epoch.
        newer: u64,
        /// The new owner.
        host: NodeId,
    },
    /// This node's ownership record is gone.
    #[error(
        "the record that epoch {epoch} owns {folder} is gone: the device was emptied or replaced"
    )]
    Emptied {
        /// This node's epoch.
        epoch: u64,
        folder: PathBuf,
    },
    /// Too many nodes are claiming the device at once.
    #[error("the ownership of {0} keeps changing; check which nodes arbitrate for it")]
    Contested(PathBuf),
    /// This newer lineage has owned the device.
    #[error(
        "a cluster in which quorum was forced later (lineage {0}) has used the witness; join that \
         cluster. If it is gone for good, force quorum here, and choose another witness if its clock \
         was ahead of this one"
    )]
    Superseded(Lineage),
    /// There is no store of this voter.
    #[error("there is no store of {voter} in {folder}: the device was emptied or replaced")]
    Missing { voter: VoterId, folder: PathBuf },
    /// A grace request cannot be read, so nobody knows whether its node still runs something.
    #[error(
        "{path} is damaged: {error}; stop the node whose id is the first number in the name, and \
         delete the file"
    )]
    GraceRequest { path: PathBuf, error: io::Error },
    #[error("{0}; {NEW_STORE_HINT}")]
    Location(LocationError),
    /// The store on the device cannot be used.
    #[error("{}; {NEW_STORE_HINT}", describe_failure(.0))]
    Store(NodeStoreError),
    /// `error` is that of the last attempt.
    #[error(
        "{path} could not be copied {MAX_COPY_ATTEMPTS} times: {}; {NEW_STORE_HINT}",
        describe_failure(.error)
    )]
    CopyFailed { path: PathBuf, error: Box<NodeStoreError> },
    #[error(transparent)]
    Blob(#[from] BlobError),
    #[error("another node has taken the lease of the cloud witness, or its blob was removed")]
    LeaseLost,
    #[error("the blob {0} is damaged; delete the resource and set the cloud witness again")]
    DamagedBlob(String),
    #[error("the blob {name} {format}")]
    OtherFormat { name: String, format: UnknownFormat },
    #[error(
        "the cloud witness has no access key in this cluster; set one with `cluster quorum set \
         --cloud-witness`"
    )]
    NoCloudKey,
    #[error(
        "the endpoint `lab` refers to a lab's witness server, but there is none ({0}); specify a \
         URL"
    )]
    NoLabServer(io::Error),
    #[error(
        "taking over the witness's store was aborted; this is a bug in Wolfden, see the error \
         output"
    )]
    AcquirePanicked,
    #[error("writing the witness's store was aborted; this is a bug in Wolfden")]
    WritePanicked,
}

impl DeviceError {
    /// Converts the error for a client or a resource type.
    pub(super) fn to_refusal(&self) -> Refusal {
        let code = match self {
            DeviceError::Blob(BlobError::AccountName | BlobError::Key | BlobError::Endpoint) => {
                win32::ERROR_INVALID_PARAMETER
            }
            DeviceError::Blob(BlobError::Denied { .. }) | DeviceError::NoCloudKey => {
                win32::ERROR_LOGON_FAILURE
            }
            _ => win32::ERROR_NOT_READY,
        };
        Refusal::new(code, self.to_string())
    }
}

/// On whose behalf a node uses the device.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Owner {
    pub(crate) cluster: Guid,
    pub(crate) lineage: Lineage,
}

/// The owner of a device that no cluster has used.
impl Default for Owner {
    fn default() -> Owner {
        Owner { cluster: Guid(0), lineage: Lineage::default() }
    }
}

impl Owner {
    /// Refuses this owner if `latest`, which the device names, has superseded it. The copy of a
    /// cluster is another cluster, so it supersedes nothing.
    pub(super) fn check_may_follow(self, latest: Owner) -> Result<(), DeviceError> {
        if latest.cluster == self.cluster && latest.lineage > self.lineage {
            return Err(DeviceError::Superseded(latest.lineage));
        }
        Ok(())
    }
}

/// The ownership that this process has, or had.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Claim {
    /// The ownership epoch.
    pub(super) epoch: u64,
    /// The node that made the claim.
    host: NodeId,
    /// Claims of format 12 and earlier have neither this nor `other_owners`.
    #[serde(default)]
    owner: Owner,
    /// The last owner from each other cluster that has used this folder, as a copy of a cluster may.
    #[serde(default)]
    other_owners: Vec<Owner>,
    /// Differs for every claim.
    key: String,
}

/// The witness's folder on the quorum device, and the storage path to it.
#[derive(Clone, Debug)]
pub(super) struct Device {
    folder: PathBuf,
    storage: StoragePath,
    owner: Owner,
}

/// The result of [`Device::copy_newest`].
#[derive(Debug, PartialEq, Eq)]
pub(super) struct CopiedStore {
    /// The epoch of the store that was copied; `None` for a new store.
    pub(super) source: Option<u64>,
}

impl Device {
    /// The device on which `folder` is the witness's folder. Does no I/O.
    pub(super) fn new(folder: PathBuf, storage: StoragePath, owner: Owner) -> Device {
        Device { folder, storage, owner }
    }

    /// Begins an acquisition: raises the ownership epoch, durably. Every former owner is fenced
    /// from then on.
    ///
    /// # Errors
    /// [`DeviceError`]; nothing has changed then, or the epoch belongs to nobody who uses it.
    pub(super) fn claim(&self, host: NodeId) -> Result<Claim, DeviceError> {
        self.check_reachable()?;
        fs::create_dir_all(&self.folder).map_err(io_error_at(&self.folder))?;

        for attempt in 0..MAX_CLAIM_ATTEMPTS {
            if attempt > 0 {
                let random = wolfden_os::random::u64() % CLAIM_BACKOFF_MICROS;
                std::thread::sleep(Duration::from_micros(random * u64::from(attempt)));
            }

            // A newer lineage that gets in after this check takes the same epoch or a greater one.
            let newest = self.newest_owner_epoch()?.unwrap_or(0).max(self.newest_store_epoch()?);
            let other_owners = self.check_lineage()?;
            let key = wolfden_os::random::token();
            let claim = Claim { epoch: newest + 1, host, owner: self.owner, other_owners, key };
            let path = self.owner_path(claim.epoch);
            let text = to_json(&claim);
            if publish_new(&path, &text).map_err(io_error_at(&path))?
                && self.newest_owner_epoch()? == Some(claim.epoch)
            {
                // Delete the files of the epochs just before those that are kept. What is left
                // behind is harmless, and the next claim tries again.
                for offset in 1..=OWNERS_KEPT {
                    if let Some(old) = claim.epoch.checked_sub(OWNERS_KEPT + offset) {
                        let _ = fs::remove_file(self.owner_path(old));
                        let _ = fs::remove_file(self.heartbeat_path(old));
                    }
                }
                return Ok(claim);
            }
        }
        Err(DeviceError::Contested(self.folder.clone()))
    }

    /// Fails if this cluster's latest host belongs to a newer lineage, and returns the last owners from
    /// other clusters. A record that is gone or damaged names no lineage, and must not block the device
    /// for ever.
    fn check_lineage(&self) -> Result<Vec<Owner>, DeviceError> {
        let Some(epoch) = self.newest_owner_epoch()? else { return Ok(Vec::new()) };
        let path = self.owner_path(epoch);
        match read_json::<Claim>(&path) {
            Ok(Claim { owner, other_owners: mut owners, .. }) => {
                owners.push(owner);
                owners.iter().try_for_each(|owner| self.owner.check_may_follow(*owner))?;
                owners.retain(|owner| owner.cluster != self.owner.cluster);
                Ok(owners)
            }
            Err(error)
                if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::InvalidData) =>
            {
                Ok(Vec::new())
            }
            Err(error) => Err(DeviceError::Io { path, error }),
        }
    }

    /// Reads the ownership anew: does it still belong to this claim?
    ///
    /// # Errors
    /// [`DeviceError`]: the claim has lost ownership, or ownership cannot be determined.
    pub(super) fn check_ownership(&self, claim: &Claim) -> Result<(), DeviceError> {
        self.check_reachable()?;
        let emptied = || DeviceError::Emptied { epoch: claim.epoch, folder: self.folder.clone() };
        let newest = self.newest_owner_epoch()?.ok_or_else(emptied)?;
        let path = self.owner_path(newest);
        let owner = match read_json::<Claim>(&path) {
            Ok(owner) => owner,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Err(emptied()),
            Err(error) => return Err(DeviceError::Io { path, error }),
        };

        if owner == *claim {
            return Ok(());
        }
        Err(DeviceError::Fenced { epoch: claim.epoch, newer: newest, host: owner.host })
    }

    /// Writes the host heartbeat of a claim. It is not flushed: a network file system does that on
    /// close, and a local one loses power together with all nodes.
    ///
    /// # Errors
    /// [`DeviceError`].
    pub(super) fn write_heartbeat(
        &self,
        claim: &Claim,
        heartbeat: DeviceRecord,
    ) -> Result<(), DeviceError> {
        self.check_reachable()?;
        let path = self.heartbeat_path(claim.epoch);
        // If the folder is gone, the ownership check gives a clearer error.
        atomic_files::replace_without_sync(&path, &to_json(&heartbeat))
            .or_else(|error| self.check_ownership(claim).and(Err(io_error_at(&path)(error))))
    }

    /// The last host heartbeat of an epoch. `None` if there is none or it cannot be read,
    /// which only makes the engine wait longer.
    pub(super) fn heartbeat(&self, epoch: u64) -> Option<DeviceRecord> {
        read_json(&self.heartbeat_path(epoch)).ok()
    }

    /// Reads the last grace request of each node.
    ///
    /// # Errors
    /// [`DeviceError`], also if a single request cannot be read.
    pub(super) fn grace_requests(&self) -> Result<Vec<DeviceRecord>, DeviceError> {
        let mut requests = Vec::new();
        for name in names_in(&self.folder)?.iter().filter(|name| name.starts_with("grace-")) {
            let path = self.folder.join(name);
            match read_json(&path) {
                Ok(request) => requests.push(request),
                // The requesting node has restarted and removed its request file.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                    return Err(DeviceError::GraceRequest { path, error });
                }
                Err(error) => return Err(DeviceError::Io { path, error }),
            }
        }
        Ok(requests)
    }

    /// Writes the grace `request` durably, and reads all records. This does not require ownership
    /// of the device. Nothing is written to a folder that has no store of `voter`, since the other
    /// nodes must be using a different folder. Nor does a superseded lineage write a request.
    ///
    /// # Errors
    /// [`DeviceError`].
    pub(super) fn poll(
        &self,
        voter: VoterId,
        request: Option<DeviceRecord>,
    ) -> Result<DeviceRecords, DeviceError> {
        self.check_reachable()?;
        let has_store = !self.store_epochs(voter)?.complete.is_empty();
        let names = names_in(&self.folder)?;

        if has_store
            && let Some(request) = request
            && self.check_lineage().is_ok()
        {
            let prefix = format!("grace-{}-", request.node);
            let own_name = format!("{prefix}{}.json", request.incarnation);
            let path = self.folder.join(&own_name);
            atomic_files::replace(&path, &to_json(&request)).map_err(io_error_at(&path))?;

            // Nothing of an earlier incarnation runs any more. What cannot be removed does no harm.
            let incarnation_of =
                |name: &str| name.strip_prefix(&prefix)?.strip_suffix(".json")?.parse::<u64>().ok();
            for earlier in
                names.iter().filter(|name| incarnation_of(name).is_some() && **name != own_name)
            {
                let _ = fs::remove_file(self.folder.join(earlier));
            }
        }

        let host_heartbeat = self.newest_heartbeat(&names).filter(|_| has_store);
        Ok(DeviceRecords { host_heartbeat, grace_requests: self.grace_requests()? })
    }

    /// Looks for the store of `voter` and the last host heartbeat. Writes nothing.
    ///
    /// # Errors
    /// [`DeviceError`].
    pub(super) fn observe(&self, voter: VoterId) -> Result<WitnessObservation, DeviceError> {
        self.check_reachable()?;
        self.check_lineage()?;
        if self.store_epochs(voter)?.complete.is_empty() {
            return Ok(WitnessObservation::NoStore);
        }
        Ok(WitnessObservation::Store {
            host_heartbeat: self.newest_heartbeat(&names_in(&self.folder)?),
        })
    }

    /// If the device is emptied, its epochs start again at 1. The last heartbeat of the previous host
    /// may arrive after that, and must not hide those of the new one.
    fn newest_heartbeat(&self, names: &[String]) -> Option<DeviceRecord> {
        let epochs = |prefix: &'static str| {
            names.iter().filter_map(move |name| {
                name.strip_prefix(prefix)?.strip_suffix(".json")?.parse::<u64>().ok()
            })
        };
        let owned = epochs("owner-").max()?;
        self.heartbeat(epochs("heartbeat-").filter(|epoch| *epoch <= owned).max()?)
    }

    /// Copies the newest complete store of `voter` to a staging folder, and opens the copy to
    /// verify it. A voter without a store gets an empty one if `may_create`.
    ///
    /// # Errors
    /// [`DeviceError`]; what may be left of the copy is never looked at again.
    pub(super) fn copy_newest(
        &self,
        claim: &Claim,
        voter: VoterId,
        may_create: bool,
    ) -> Result<CopiedStore, DeviceError> {
        self.copy_newest_with(journal::copy, claim, voter, may_create)
    }

    /// Implements `copy_newest`, using `copy` to copy a store's folder. A failed copy is retried
    /// while `claim` still owns the device, because the previous owner may have been writing to the
    /// store.
    fn copy_newest_with(
        &self,
        mut copy: impl FnMut(&Path, &Path) -> Result<(), StoreError>,
        claim: &Claim,
        voter: VoterId,
        may_create: bool,
    ) -> Result<CopiedStore, DeviceError> {
        self.check_reachable()?;
        let folder = self.voter_folder(voter);
        fs::create_dir_all(&folder).map_err(io_error_at(&folder))?;

        let source = self.store_epochs(voter)?.complete.pop();
        let target = self.staging_path(voter, claim.epoch);
        let Some(source) = source else {
            if !may_create {
                return Err(DeviceError::Missing { voter, folder });
            }
            remove_dir(&target)?;
            StoreFile::create(&target, voter, &StoredState::empty()).map_err(DeviceError::Store)?;
            return Ok(CopiedStore { source: None });
        };

        let from = self.store_path(voter, source);
        let mut attempts = 0;
        loop {
            attempts += 1;
            remove_dir(&target)?;
            let copied = copy(&from, &target).map_err(NodeStoreError::from);
            let Err(error) = copied.and_then(|()| StoreFile::open(&target, voter)) else {
                return Ok(CopiedStore { source: Some(source) });
            };

            // The cause may be that the device is gone, or somebody else's by now.
            self.check_ownership(claim)?;
            if attempts == MAX_COPY_ATTEMPTS {
                return Err(DeviceError::CopyFailed { path: from, error: Box::new(error) });
            }
        }
    }

    /// Renames the staging copy of this claim, durably. From then on it counts as a complete store.
    ///
    /// # Errors
    /// [`DeviceError`].
    pub(super) fn complete_copy(&self, claim: &Claim, voter: VoterId) -> Result<(), DeviceError> {
        let from = self.staging_path(voter, claim.epoch);
        let to = self.store_path(voter, claim.epoch);
        fs::rename(&from, &to).map_err(io_error_at(&from))?;
        let folder = self.voter_folder(voter);
        File::open(&folder).and_then(|folder| folder.sync_all()).map_err(io_error_at(&folder))
    }

    /// Opens the completed store of this claim.
    ///
    /// # Errors
    /// [`DeviceError`].
    pub(super) fn open(
        &self,
        claim: &Claim,
        voter: VoterId,
    ) -> Result<(StoreFile, StoredState), DeviceError> {
        let folder = self.store_path(voter, claim.epoch);
        StoreFile::open(&folder, voter).map_err(DeviceError::Store)
    }

    /// Once something was committed with the store of `claim`, removes all stores older than the
    /// one it was copied from.
    pub(super) fn prune_after_commit(&self, claim: &Claim, voter: VoterId, source: Option<u64>) {
        self.remove_before(voter, source.unwrap_or(claim.epoch).min(claim.epoch));
    }

    /// Removes all but the newest few stores. Each acquisition leaves one, even if it never commits
    /// anything.
    pub(super) fn prune_excess(&self, voter: VoterId) {
        let Ok(StoreEpochs { complete, .. }) = self.store_epochs(voter) else { return };
        if let Some(oldest) =
            complete.len().checked_sub(STORES_KEPT).and_then(|index| complete.get(index))
        {
            self.remove_before(voter, *oldest);
        }
    }

    /// Removes stores of epochs below `first`. What cannot be removed stays: it takes room and does
    /// no harm.
    fn remove_before(&self, voter: VoterId, first: u64) {
        let Ok(StoreEpochs { complete, unfinished }) = self.store_epochs(voter) else { return };
        for epoch in complete.into_iter().filter(|epoch| *epoch < first) {
            let _ = fs::remove_dir_all(self.store_path(voter, epoch));
        }
        for epoch in unfinished.into_iter().filter(|epoch| *epoch < first) {
            let _ = fs::remove_dir_all(self.staging_path(voter, epoch));
        }
    }

    fn check_reachable(&self) -> Result<(), DeviceError> {
        self.storage.check().map_err(DeviceError::Unreachable)
    }

    fn owner_path(&self, epoch: u64) -> PathBuf {
        self.folder.join(format!("owner-{epoch}.json"))
    }

    fn heartbeat_path(&self, epoch: u64) -> PathBuf {
        self.folder.join(format!("heartbeat-{epoch}.json"))
    }

    fn voter_folder(&self, voter: VoterId) -> PathBuf {
        let Owner { lineage, .. } = self.owner;
        // The releases that counted lineages did not name them here.
        let suffix = if lineage.is_timed() { format!("-{lineage}") } else { String::new() };
        self.folder.join(format!("voter-{}{suffix}", voter.0))
    }

    fn store_path(&self, voter: VoterId, epoch: u64) -> PathBuf {
        self.voter_folder(voter).join(format!("e{epoch}"))
    }

    fn staging_path(&self, voter: VoterId, epoch: u64) -> PathBuf {
        self.voter_folder(voter).join(format!("e{epoch}.tmp"))
    }

    fn newest_owner_epoch(&self) -> Result<Option<u64>, DeviceError> {
        let names = names_in(&self.folder)?;
        let epoch =
            |name: &String| name.strip_prefix("owner-")?.strip_suffix(".json")?.parse::<u64>().ok();
        Ok(names.iter().filter_map(epoch).max())
    }

    /// The greatest epoch of any store of any voter; 0 for none. Somebody may have removed the
    /// owner files and left the stores.
    fn newest_store_epoch(&self) -> Result<u64, DeviceError> {
        let mut newest = 0;
        for name in names_in(&self.folder)?.iter().filter(|name| name.starts_with("voter-")) {
            let StoreEpochs { complete, unfinished } = StoreEpochs::read(&self.folder.join(name))?;
            newest = complete.into_iter().chain(unfinished).fold(newest, u64::max);
        }
        Ok(newest)
    }

    fn store_epochs(&self, voter: VoterId) -> Result<StoreEpochs, DeviceError> {
        StoreEpochs::read(&self.voter_folder(voter))
    }
}

/// The epochs for which there is a store, ascending.
struct StoreEpochs {
    complete: Vec<u64>,
    unfinished: Vec<u64>,
}

impl StoreEpochs {
    fn read(voter_folder: &Path) -> Result<StoreEpochs, DeviceError> {
        let names = names_in(voter_folder)?;
        let epochs_with = |suffix: &str| {
            let parse_epoch =
                |name: &String| name.strip_prefix('e')?.strip_suffix(suffix)?.parse::<u64>().ok();
            let mut epochs: Vec<u64> = names.iter().filter_map(parse_epoch).collect();
            epochs.sort_unstable();
            epochs
        };
        Ok(StoreEpochs { complete: epochs_with(""), unfinished: epochs_with(".tmp") })
    }
}

fn io_error_at(path: &Path) -> impl FnOnce(io::Error) -> DeviceError {
    let path = path.to_owned();
    |error| DeviceError::Io { path, error }
}

/// The names in a folder; none when it is missing.
fn names_in(folder: &Path) -> Result<Vec<String>, DeviceError> {
    let entries = match fs::read_dir(folder) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(io_error_at(folder)(error)),
    };
    let mut names = Vec::new();
    for entry in entries {
        let name =
            entry.map_err(|error| DeviceError::Io { path: folder.to_owned(), error })?.file_name();
        names.extend(name.into_string());
    }
    Ok(names)
}

fn read_json<T: DeserializeOwned>(path: &Path) -> io::Result<T> {
    use io::Read;
    let mut text = Vec::new();
    File::open(path)?.take(MAX_RECORD_BYTES).read_to_end(&mut text)?;
    serde_json::from_slice(&text).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

fn to_json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec_pretty(value).expect("numbers and text are JSON")
}

fn remove_dir(folder: &Path) -> Result<(), DeviceError> {
    match fs::remove_dir_all(folder) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(io_error_at(folder)(error)),
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Describes a store failure without the remedies for a node's own store, which do not apply to the
/// witness.
fn describe_failure(failure: &NodeStoreError) -> String {
    match failure {
        NodeStoreError::Store(error) => describe_store_error(error),
        NodeStoreError::Damaged { folder, error } => {
            format!("the witness's store in {} is damaged: {error}", folder.display())
        }
        NodeStoreError::OtherFormat { .. } => failure.to_string(),
        NodeStoreError::WrongOwner { folder, found, expected } => {
            format!("the witness's store in {} {found}, not {expected}", folder.display())
        }
    }
}

/// Like [`describe_failure`], for a low-level store error.
fn describe_store_error(error: &StoreError) -> String {
    match error {
        StoreError::Io { path, operation: doing, reason } => {
            format!("{doing} {} failed: {reason}", path.display())
        }
        StoreError::Damaged { folder, reason: damage } => {
            format!("the witness's store in {} is damaged: {damage}", folder.display())
        }
        StoreError::InUse { folder } => {
            format!("the witness's store in {} is in use", folder.display())
        }
        StoreError::Stopped { reason, .. } => reason.clone(),
        // The other errors have no such remedy in their text.
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests;
