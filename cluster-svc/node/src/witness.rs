//! The store of the quorum witness, while this node hosts it: on the quorum device, not on a disk
//! of this node.
//!
//! The witness is a voter that moves between nodes. Each takeover of its store starts a new
//! *epoch*.
//!
//! One thread owns it and executes the engine's requests in order; the node's task never waits for
//! the device. The rules that make a moving voter safe are those of docs/internals/witness.md, and
//! each is enforced in one place:
//!
//! - R1: each epoch has a folder of its own, made by a copy ([`device`]). A Cloud Witness has a
//!   lease instead ([`cloud`]).
//! - R2, R3: pending data is written, made durable with one flush, then ownership is rechecked, and
//!   only then is anything sent: a durability report, a liveness report or a witness message
//!   ([`WitnessHost::process_batch`]).
//! - R6: after the first failed check, and after any error, the store is closed, the loss is
//!   reported once, and nothing more for that epoch.
//!
//! A device can hang for ever, and its thread with it. So each acquisition or release starts a new
//! *session*, and late reports from an older one are dropped ([`Witness::is_current`]). Polls of
//! the device, which any node makes when its lease gets old, have a thread of their own.

mod cloud;
pub mod cloud_settings;
mod device;
mod location;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, Sender, SyncSender, channel, sync_channel};

use clusres::storage::device::StoragePath;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use wolfden_api::codes::win32;
use wolfden_api::{Guid, NodeId, Refusal, Time};
use wolfden_engine::replica::{StoredState, VoterId, Write};
use wolfden_engine::{
    DeviceRecord, Event, PeerMessage, ProbeFailure, WitnessObservation, WitnessRefusal,
};

use crate::log::LogWriter;
use crate::security::resource_encryption::ResourceCipher;
use crate::store::StoreFile;
pub use cloud::Vote as CloudVote;
use cloud::{CloudDevice, CloudStore};
use cloud_settings::CloudSettings;
pub(super) use device::Owner;
use device::{Claim, CopiedStore, Device, DeviceError};
use location::DeviceSpec;
pub(super) use location::Location;

/// How many requests of the engine may wait for the device. Beyond it messages are dropped, and any
/// other request ends the hosting: a device that slow is useless as a witness.
const MAX_QUEUED_JOBS: usize = 1024;
/// How many queued requests share one flush and one ownership check.
const MAX_JOBS_PER_FLUSH: usize = 64;

/// Configuration of the witness thread.
#[derive(Clone)]
pub(super) struct WitnessConfig {
    /// This node.
    pub(super) node: NodeId,
    /// Its cluster and its lineage.
    pub(super) owner: Owner,
    /// The directory that all nodes see.
    pub(super) shared_dir: PathBuf,
    /// This node's storage path to the device.
    pub(super) storage: StoragePath,
    /// The cluster log.
    pub(super) log: LogWriter,
    /// Decrypts the key of a Cloud Witness.
    pub(super) cipher: Arc<ResourceCipher>,
}

/// These methods block for as long as the device does.
impl WitnessConfig {
    /// What this node sees of `voter` on the device, or why it sees nothing.
    pub(super) fn observe(
        &self,
        location: &Location,
        voter: VoterId,
    ) -> Result<WitnessObservation, ProbeFailure> {
        let observation = match location {
            Location::Folder(spec) => {
                self.folder_device(spec).and_then(|device| device.observe(voter))
            }
            Location::Cloud(settings) => {
                self.cloud_device(settings).and_then(|device| device.observe(voter))
            }
        };
        observation.map_err(|error| ProbeFailure {
            problem: error.to_string(),
            is_cut: matches!(error, DeviceError::Unreachable(_)),
        })
    }

    /// Carries out a request of the Cloud Witness type ([`clusres::storage::cloud_reservation`]),
    /// and returns the answer. `on_outage` is told if the server is unavailable.
    pub(super) fn access_reservation(
        &self,
        settings: &CloudSettings,
        request: &[u8],
        on_outage: impl FnOnce(String),
    ) -> Result<Vec<u8>, Refusal> {
        let malformed =
            |error: serde_json::Error| Refusal::new(win32::ERROR_INVALID_DATA, error.to_string());
        let request = serde_json::from_slice(request).map_err(malformed)?;
        let answer =
            self.cloud_device(settings).and_then(|device| device.access_reservation(request));
        if let Err(DeviceError::Blob(error)) = &answer
            && error.is_outage()
        {
            on_outage(error.to_string());
        }
        serde_json::to_vec(&answer.map_err(|error| error.to_refusal())?).map_err(malformed)
    }

    fn folder_device(&self, spec: &DeviceSpec) -> Result<Device, DeviceError> {
        let storage = self.storage.to_device(&spec.resource.to_string());
        // Looking for the folder touches the device already.
        storage.check().map_err(DeviceError::Unreachable)?;
        let folder = spec.folder(&self.shared_dir).map_err(DeviceError::Location)?;
        Ok(Device::new(folder, storage, self.owner))
    }

    fn cloud_device(&self, settings: &CloudSettings) -> Result<CloudDevice, DeviceError> {
        let account = settings.account(&self.cipher, &self.shared_dir)?;
        Ok(CloudDevice {
            account,
            resource: settings.resource,
            owner: self.owner,
            storage: self.storage.to_device(&settings.resource.to_string()),
        })
    }
}

/// A request to take over the witness's store.
#[derive(Clone, Debug)]
pub(super) struct AcquireRequest {
    /// Identifies the attempt.
    pub(super) round: u64,
    /// Where the store is.
    pub(super) location: Location,
    /// The witness's voter id.
    pub(super) voter: VoterId,
    /// An empty store may be created if there is none.
    pub(super) may_create: bool,
}

/// An [`Effect::WitnessPoll`](wolfden_engine::Effect::WitnessPoll).
#[derive(Clone, Debug)]
pub(super) struct PollRequest {
    pub(super) resource: Guid,
    pub(super) location: Location,
    pub(super) voter: VoterId,
    pub(super) stamp: Time,
    /// The grace request to write first.
    pub(super) request: Option<DeviceRecord>,
}

/// Something for the thread to do.
enum Job {
    Acquire { session: u64, request: AcquireRequest },
    Operation(StoreOperation),
    Release,
}

/// Something to do with the open store.
enum StoreOperation {
    Persist { epoch: u64, n: u64, writes: Vec<Write> },
    Send { epoch: u64, to: NodeId, message: PeerMessage },
    Check { epoch: u64, heartbeat: DeviceRecord },
}

impl StoreOperation {
    fn epoch(&self) -> u64 {
        match self {
            StoreOperation::Persist { epoch, .. }
            | StoreOperation::Send { epoch, .. }
            | StoreOperation::Check { epoch, .. } => *epoch,
        }
    }
}

/// Output of the witness thread, tagged with its session.
pub(super) struct WitnessOutput {
    /// `None` for the answer to a poll.
    session: Option<u64>,
    pub(super) action: WitnessAction,
}

/// What the node's task is to do with the witness's output.
#[derive(Debug, PartialEq)]
pub(super) enum WitnessAction {
    /// For the engine.
    Event(Event),
    /// The failure that is reported next is due to a server that has not answered, not to a rival.
    Outage(String),
    /// The ownership was checked: send this as the witness.
    Send { to: NodeId, message: PeerMessage },
}

/// The node's handle to the witness thread. No method blocks.
pub(super) struct Witness {
    config: WitnessConfig,
    session: u64,
    jobs: Option<Sender<Job>>,
    polls: Option<SyncSender<PollRequest>>,
    output: UnboundedSender<WitnessOutput>,
    queued_jobs: Arc<AtomicUsize>,
    /// A job was queued since the last `Release`.
    has_jobs_since_release: bool,
}

impl Witness {
    /// Creates an idle witness; its thread starts with the first acquisition. The second value
    /// receives its output.
    pub(super) fn new(config: WitnessConfig) -> (Witness, UnboundedReceiver<WitnessOutput>) {
        let (output, output_rx) = unbounded_channel();
        (
            Witness {
                config,
                session: 0,
                jobs: None,
                polls: None,
                output,
                queued_jobs: Arc::default(),
                has_jobs_since_release: false,
            },
            output_rx,
        )
    }

    pub(super) fn config(&self) -> &WitnessConfig {
        &self.config
    }

    /// Takes over the store, closing whatever was open.
    pub(super) fn acquire(&mut self, request: AcquireRequest) {
        self.session += 1;
        let started = if self.jobs.is_none() { self.spawn_thread() } else { Ok(()) };
        let text = match started {
            Err(error) => format!("the thread of the witness cannot be started: {error}"),
            Ok(()) if self.is_full() => "the quorum device has not answered for a long time".into(),
            Ok(()) => {
                self.push(Job::Acquire { session: self.session, request });
                return;
            }
        };
        self.emit(Event::WitnessRefused {
            round: request.round,
            reason: WitnessRefusal::Unusable,
            text,
        });
    }

    /// Writes a batch, and reports when it is durable.
    pub(super) fn persist(&mut self, epoch: u64, n: u64, writes: Vec<Write>) {
        self.submit(StoreOperation::Persist { epoch, n, writes });
    }

    /// Sends a message as the witness.
    pub(super) fn send(&mut self, epoch: u64, to: NodeId, message: PeerMessage) {
        if !self.is_full() {
            self.submit(StoreOperation::Send { epoch, to, message });
        }
    }

    /// Writes the host heartbeat, and reports whether this node still owns the device.
    pub(super) fn check(&mut self, epoch: u64, heartbeat: DeviceRecord) {
        self.submit(StoreOperation::Check { epoch, heartbeat });
    }

    /// Polls are made one at a time and in order, so an older request never replaces a newer one.
    /// While the device hangs, one waits and the others are dropped; the engine asks again.
    pub(super) fn poll(&mut self, poll: PollRequest) {
        if self.polls.is_none() {
            let (polls, queue) = sync_channel::<PollRequest>(1);
            let config = self.config.clone();
            let output = self.output.clone();
            let serve = move || {
                for PollRequest { resource, location, voter, stamp, request } in queue {
                    let records = match &location {
                        Location::Folder(spec) => {
                            config.folder_device(spec).and_then(|d| d.poll(voter, request)).ok()
                        }
                        Location::Cloud(cloud) => {
                            config.cloud_device(cloud).and_then(|d| d.poll(voter, request)).ok()
                        }
                    };
                    let action = WitnessAction::Event(Event::WitnessPolled {
                        resource,
                        voter,
                        stamp,
                        records,
                    });
                    let _ = output.send(WitnessOutput { session: None, action });
                }
            };

            if std::thread::Builder::new().name("witness-poll".into()).spawn(serve).is_ok() {
                self.polls = Some(polls);
            }
        }

        if let Some(polls) = &self.polls {
            let _ = polls.try_send(poll);
        }
    }

    /// Closes whatever is open or about to be. Later output of that session is dropped.
    pub(super) fn release(&mut self) {
        self.session += 1;
        // At most one `Release` per acquisition is queued for a hung device, and acquisitions are
        // refused when the queue is full.
        if std::mem::take(&mut self.has_jobs_since_release) {
            self.push(Job::Release);
        }
    }

    /// Whether this output belongs to the current session. Otherwise it must be dropped.
    pub(super) fn is_current(&self, output: &WitnessOutput) -> bool {
        output.session.is_none_or(|session| session == self.session)
    }

    fn spawn_thread(&mut self) -> std::io::Result<()> {
        // Bounded by `MAX_QUEUED_JOBS`.
        let (jobs, queue) = channel();
        let config = self.config.clone();
        let output = self.output.clone();
        let queued_jobs = Arc::clone(&self.queued_jobs);
        let thread = std::thread::Builder::new().name("witness".into());
        thread.spawn(move || {
            WitnessHost { config, output, hosted: None }.run(&queue, &queued_jobs)
        })?;
        self.jobs = Some(jobs);
        Ok(())
    }

    fn submit(&mut self, operation: StoreOperation) {
        if !self.is_full() {
            self.push(Job::Operation(operation));
            return;
        }

        let text = format!(
            "{MAX_QUEUED_JOBS} writes and checks are already waiting for the quorum device; it is \
             too slow"
        );
        let event = Event::WitnessLost { epoch: operation.epoch(), text };
        self.release();
        self.emit(event);
    }

    fn is_full(&self) -> bool {
        self.queued_jobs.load(Ordering::Acquire) >= MAX_QUEUED_JOBS
    }

    fn emit(&self, event: Event) {
        // The receiver belongs to the node's task, which also owns `self`.
        let _ = self.output.send(WitnessOutput {
            session: Some(self.session),
            action: WitnessAction::Event(event),
        });
    }

    fn push(&mut self, job: Job) {
        if let Some(jobs) = &self.jobs {
            self.has_jobs_since_release = !matches!(job, Job::Release);
            self.queued_jobs.fetch_add(1, Ordering::AcqRel);
            // The thread runs until this sender is dropped.
            let _ = jobs.send(job);
        }
    }
}

/// The state of the witness thread.
struct WitnessHost {
    config: WitnessConfig,
    output: UnboundedSender<WitnessOutput>,
    hosted: Option<HostedStore>,
}

/// The store that this node hosts.
struct HostedStore {
    session: u64,
    epoch: u64,
    store: OpenStore,
}

enum OpenStore {
    Folder(Box<FolderStore>),
    Cloud(Box<CloudStore>),
}

/// The store in the folder of one epoch.
struct FolderStore {
    device: Device,
    claim: Claim,
    voter: VoterId,
    file: StoreFile,
    /// The epoch of the store from which this one was copied.
    source_epoch: Option<u64>,
    /// The commit index when the store was acquired; `None` once it has advanced.
    initial_commit: Option<u64>,
}

impl WitnessHost {
    fn run(&mut self, queue: &Receiver<Job>, queued_jobs: &AtomicUsize) {
        while let Ok(first) = queue.recv() {
            let mut operations = Vec::new();
            for job in std::iter::once(first).chain(queue.try_iter().take(MAX_JOBS_PER_FLUSH)) {
                queued_jobs.fetch_sub(1, Ordering::AcqRel);
                match job {
                    Job::Operation(operation) => operations.push(operation),
                    Job::Acquire { session, request } => {
                        self.process_batch(std::mem::take(&mut operations));
                        self.acquire(session, &request);
                    }
                    Job::Release => {
                        self.process_batch(std::mem::take(&mut operations));
                        self.hosted = None;
                    }
                }
            }
            self.process_batch(operations);
        }
    }

    fn emit(&self, session: u64, action: WitnessAction) {
        // The node's task may have ended.
        let _ = self.output.send(WitnessOutput { session: Some(session), action });
    }

    fn report_outage(&self, session: u64, error: &DeviceError) {
        if matches!(error, DeviceError::Blob(error) if error.is_outage()) {
            self.emit(session, WitnessAction::Outage(error.to_string()));
        }
    }

    fn acquire(&mut self, session: u64, request: &AcquireRequest) {
        self.hosted = None;
        let round = request.round;
        let config = &self.config;
        let result = catch_unwind(AssertUnwindSafe(|| acquire_store(config, session, request)));

        let event = match result.unwrap_or(Err(DeviceError::AcquirePanicked)) {
            Ok((hosted, stored)) => {
                let epoch = hosted.epoch;
                let previous_heartbeat = match &hosted.store {
                    OpenStore::Folder(store) => store.device.heartbeat(epoch - 1),
                    OpenStore::Cloud(store) => store.previous_heartbeat(),
                };
                self.hosted = Some(hosted);
                Event::WitnessTaken { round, epoch, stored: Box::new(stored), previous_heartbeat }
            }
            Err(error) => {
                self.report_outage(session, &error);
                let reason = match error {
                    DeviceError::Missing { .. } => WitnessRefusal::Missing,
                    DeviceError::Superseded(lineage) => WitnessRefusal::Superseded(lineage),
                    _ => WitnessRefusal::Unusable,
                };
                Event::WitnessRefused { round, reason, text: error.to_string() }
            }
        };
        self.emit(session, WitnessAction::Event(event));
    }

    /// Runs a batch of operations in three steps: write and flush them all, recheck ownership, then
    /// emit their results in order.
    fn process_batch(&mut self, operations: Vec<StoreOperation>) {
        let Some(hosted) = &mut self.hosted else { return };
        let session = hosted.session;
        let epoch = hosted.epoch;
        let operations: Vec<StoreOperation> =
            operations.into_iter().filter(|operation| operation.epoch() == epoch).collect();
        if operations.is_empty() {
            return;
        }

        let outcome = catch_unwind(AssertUnwindSafe(|| hosted.store.make_durable(&operations)));
        let grace_requests = match outcome.unwrap_or(Err(DeviceError::WritePanicked)) {
            Ok(grace_requests) => grace_requests,
            Err(error) => {
                let text = error.to_string();
                self.hosted = None;
                self.report_outage(session, &error);
                self.config
                    .log
                    .warning("QUORUM", format!("the witness of epoch {epoch} is closed: {text}"));
                self.emit(session, WitnessAction::Event(Event::WitnessLost { epoch, text }));
                return;
            }
        };

        let mut has_committed = false;
        for operation in operations {
            let action = match operation {
                StoreOperation::Persist { n, writes, .. } => {
                    if let OpenStore::Folder(store) = &mut hosted.store {
                        has_committed |= store.advances_commit(&writes);
                    }
                    WitnessAction::Event(Event::WitnessPersisted { epoch, n })
                }
                StoreOperation::Send { to, message, .. } => WitnessAction::Send { to, message },
                StoreOperation::Check { heartbeat, .. } => {
                    WitnessAction::Event(Event::WitnessChecked {
                        epoch,
                        stamp: heartbeat.stamp,
                        grace_requests: grace_requests.clone(),
                    })
                }
            };
            // Inlined `emit`, which cannot be called while the store is borrowed.
            let _ = self.output.send(WitnessOutput { session: Some(session), action });
        }

        if has_committed && let OpenStore::Folder(store) = &hosted.store {
            store.device.prune_after_commit(&store.claim, store.voter, store.source_epoch);
        }
    }
}

fn acquire_store(
    config: &WitnessConfig,
    session: u64,
    request: &AcquireRequest,
) -> Result<(HostedStore, StoredState), DeviceError> {
    let (epoch, stored, store) = match &request.location {
        Location::Folder(spec) => {
            let (store, stored) =
                FolderStore::acquire(config.folder_device(spec)?, config.node, request)?;
            (store.claim.epoch, stored, OpenStore::Folder(Box::new(store)))
        }
        Location::Cloud(settings) => {
            let store =
                config.cloud_device(settings)?.acquire(request.voter, request.may_create)?;
            (store.epoch(), store.stored(), OpenStore::Cloud(Box::new(store)))
        }
    };
    Ok((HostedStore { session, epoch, store }, stored))
}

impl OpenStore {
    /// Writes and flushes the operations, then rechecks ownership. Returns the grace requests on
    /// the device if one of the operations is a `Check`.
    fn make_durable(
        &mut self,
        operations: &[StoreOperation],
    ) -> Result<Vec<DeviceRecord>, DeviceError> {
        let mut batches = Vec::new();
        let mut last_heartbeat = None;
        for operation in operations {
            match operation {
                StoreOperation::Persist { writes, .. } => batches.push(writes.as_slice()),
                StoreOperation::Check { heartbeat, .. } => last_heartbeat = Some(*heartbeat),
                StoreOperation::Send { .. } => {}
            }
        }

        match self {
            OpenStore::Folder(store) => store.make_durable(&batches, last_heartbeat),
            OpenStore::Cloud(store) => store.make_durable(&batches, last_heartbeat),
        }
    }
}

impl FolderStore {
    /// Claims a new epoch, copies the newest store, completes and opens the copy, and rechecks
    /// ownership.
    fn acquire(
        device: Device,
        node: NodeId,
        request: &AcquireRequest,
    ) -> Result<(FolderStore, StoredState), DeviceError> {
        let claim = device.claim(node)?;
        let CopiedStore { source } =
            device.copy_newest(&claim, request.voter, request.may_create)?;
        device.complete_copy(&claim, request.voter)?;
        let (file, stored) = device.open(&claim, request.voter)?;
        device.check_ownership(&claim)?;

        device.prune_excess(request.voter);
        let initial_commit = Some(stored.hard_state.commit);
        Ok((
            FolderStore {
                device,
                claim,
                voter: request.voter,
                file,
                source_epoch: source,
                initial_commit,
            },
            stored,
        ))
    }

    fn make_durable(
        &mut self,
        batches: &[&[Write]],
        heartbeat: Option<DeviceRecord>,
    ) -> Result<Vec<DeviceRecord>, DeviceError> {
        for writes in batches {
            self.file.write(writes).map_err(|error| DeviceError::Store(error.into()))?;
        }
        if !batches.is_empty() {
            self.file.flush().map_err(|error| DeviceError::Store(error.into()))?;
        }

        // Before the check, so that the next host sees the heartbeat of every check that succeeded.
        if let Some(heartbeat) = heartbeat {
            self.device.write_heartbeat(&self.claim, heartbeat)?;
        }
        self.device.check_ownership(&self.claim)?;
        if heartbeat.is_some() { self.device.grace_requests() } else { Ok(Vec::new()) }
    }

    /// True once: for the first batch that advances the commit index beyond its value at
    /// acquisition.
    fn advances_commit(&mut self, writes: &[Write]) -> bool {
        let Some(initial_commit) = self.initial_commit else { return false };
        let has_advanced = writes.iter().any(|write| match write {
            Write::HardState(hard) => hard.commit > initial_commit,
            Write::Entries(_) | Write::Snapshot(_) | Write::Compact(_) | Write::PeerRecords(_) => {
                false
            }
        });
        if has_advanced {
            self.initial_commit = None;
        }
        has_advanced
    }
}

#[cfg(test)]
mod tests;
