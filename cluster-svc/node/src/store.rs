//! The durable part of a node: the replicated log, its hard state and its snapshots, in a journal
//! (`journal`).
//!
//! One thread owns the files. It takes the engine's writes in order, makes all pending ones durable
//! with one sync, then reports the highest durable sequence number. With each snapshot a readable
//! copy of the cluster registry is written beside the journal (`registry_export`).
//!
//! A journal is permanently bound to one voter id and records it. One that was swapped or emptied
//! externally has lost acknowledged writes and is refused.
//!
//! The *hard state* is Raft's term, vote and commit index. A *voter id* identifies one store as a
//! participant in Raft.

pub mod backup;
pub mod copy_detection;
pub mod force_quorum;
pub mod fork_cluster;
pub mod identity;
pub(crate) mod journal;
pub mod node_dirs;
pub mod registry_export;
pub mod repair;
pub mod replace_store;
pub mod upgrade;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

use clusreg::store::StoreError;
use tokio::sync::{oneshot, watch};
use wolfden_api::Millis;
use wolfden_engine::Lineage;
use wolfden_engine::replica::{
    RaftSnapshot, ReplicaError, StoredState, StoredStateError, VoterId, Write,
};
use wolfden_format::{Format, UnknownFormat};

use self::identity::{Identity, IdentityError};
use self::journal::Journal;
use self::registry_export::RegistryExporter;
use crate::clock::Clock;
use crate::log::LogWriter;

/// How many writes may wait for the disk before the node takes no more events. A leader sends a
/// follower that has fallen behind about ten a second, so this is reached only if a flush takes
/// more than a minute.
pub const MAX_PENDING_WRITES: u64 = 1024;
/// How many waiting writes share one flush.
const MAX_WRITES_PER_FLUSH: usize = 1024;
/// How often opening a locked store is retried.
const LOCK_RETRIES: u32 = 50;
/// The pause between two tries.
const LOCK_RETRY_DELAY: Duration = Duration::from_millis(10);

/// Why a store cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum NodeStoreError {
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The journal is readable, but its log, snapshot and hard state contradict each other.
    #[error("the store in {folder} is damaged: {error}")]
    Damaged { folder: PathBuf, error: StoredStateError },
    #[error("the store in {folder} {format}")]
    OtherFormat { folder: PathBuf, format: UnknownFormat },
    /// The store belongs to another voter, or is missing or empty.
    #[error("the store in {folder} {found}, but this node's store is {expected}")]
    WrongOwner {
        folder: PathBuf,
        /// Whose it is.
        found: OwnerMismatch,
        /// Whose it should be.
        expected: VoterId,
    },
}

/// What is in a folder instead of the expected voter's store. The message completes "the store in
/// FOLDER ...".
#[derive(Debug, thiserror::Error)]
pub enum OwnerMismatch {
    #[error("is missing")]
    Missing,
    #[error("is empty")]
    Empty,
    #[error("belongs to {0}")]
    OtherVoter(VoterId),
}

impl NodeStoreError {
    /// Whether the content is lost, rather than temporarily inaccessible.
    #[must_use]
    pub fn is_corruption(&self) -> bool {
        match self {
            NodeStoreError::Store(error) => {
                matches!(error, StoreError::Damaged { .. })
            }
            NodeStoreError::OtherFormat { .. } => false,
            NodeStoreError::Damaged { .. } | NodeStoreError::WrongOwner { .. } => true,
        }
    }
}

/// An open store, before its thread is started.
pub struct StoreFile {
    folder: PathBuf,
    journal: Journal,
}

impl StoreFile {
    /// Creates a new member's store: with the initial state for the first node, empty for a
    /// newcomer, or with the former store's contents after force quorum. Durable on return.
    ///
    /// # Errors
    /// [`NodeStoreError`] names the folder.
    pub fn create(
        folder: &Path,
        voter: VoterId,
        initial: &StoredState,
    ) -> Result<(), NodeStoreError> {
        let io_error = |error: std::io::Error| {
            let path = folder.to_owned();
            let reason = error.to_string();
            StoreError::Io { path, operation: "creating", reason }
        };
        std::fs::create_dir_all(folder).map_err(io_error)?;
        Journal::create(folder, voter, initial)?;
        Ok(())
    }

    /// Opens the store of `voter` and reads everything that is in it. What an earlier release has
    /// written is converted in memory, and the first write replaces it.
    ///
    /// # Errors
    /// [`NodeStoreError`] names the folder and the remedy.
    pub fn open(folder: &Path, voter: VoterId) -> Result<(StoreFile, StoredState), NodeStoreError> {
        let wrong_owner = |found| NodeStoreError::WrongOwner {
            folder: folder.to_owned(),
            found,
            expected: voter,
        };
        if !folder.exists() {
            return Err(wrong_owner(OwnerMismatch::Missing));
        }
        if let Some(Err(format)) = journal::read_format(folder).map(Format::earlier_release) {
            return Err(NodeStoreError::OtherFormat { folder: folder.to_owned(), format });
        }

        let mut opened = Journal::open(folder);
        // The previous holder may have forked a child, which keeps the lock until it calls exec.
        for _ in 0..LOCK_RETRIES {
            if !matches!(opened, Err(StoreError::InUse { .. })) {
                break;
            }
            std::thread::sleep(LOCK_RETRY_DELAY);
            opened = Journal::open(folder);
        }
        let (journal, owner, stored) = opened?.ok_or_else(|| wrong_owner(OwnerMismatch::Empty))?;
        if owner != voter {
            return Err(wrong_owner(OwnerMismatch::OtherVoter(owner)));
        }

        stored
            .check()
            .map_err(|error| NodeStoreError::Damaged { folder: folder.to_owned(), error })?;
        Ok((StoreFile { folder: folder.to_owned(), journal }, stored))
    }

    /// Makes durable what was written.
    pub(super) fn flush(&mut self) -> Result<(), StoreError> {
        self.journal.sync()
    }

    /// Writes one batch, not yet durable.
    pub(super) fn write(&mut self, writes: &[Write]) -> Result<(), StoreError> {
        self.journal.append(writes)
    }
}

/// Reads the store in a node's directory, with its lineage, whether or not the node is running.
/// `None` if the store cannot be read, or the node would not start from it.
#[must_use]
pub fn peek(directory: &Path) -> Option<(Lineage, StoredState)> {
    let identity = Identity::load(directory).ok()??;
    if identity.is_replacing_store || identity.is_rolled_back {
        return None;
    }
    let stored = journal::peek(&directory.join(node_dirs::STORE_DIR)).ok()?;
    Some((identity.lineage, stored))
}

/// The store thread's report to the node's task.
#[derive(Clone, Debug, Default)]
pub struct StoreProgress {
    /// Everything up to this number is durable.
    pub persisted: u64,
    /// How long the last writes and their flush took.
    pub flush_time: Millis,
    /// The store accepts no more writes. The node must stop at once: it can no longer persist
    /// anything.
    pub failure: Option<Arc<StoreError>>,
}

/// Something for the store's thread to do.
enum Job {
    /// A batch of the replica, and its number.
    Batch(u64, Vec<Write>),
    /// The identity file, its directory, and where to report whether it was written.
    Identity(Box<Identity>, PathBuf, Option<oneshot::Sender<bool>>),
}

/// The running store: takes batches and reports progress.
pub struct Store {
    jobs: Option<Sender<Job>>,
    pub progress: watch::Receiver<StoreProgress>,
    last_submitted: u64,
    thread: Option<std::thread::JoinHandle<()>>,
}

impl Store {
    /// Starts the store's writer thread.
    ///
    /// # Errors
    /// When it cannot be spawned.
    pub fn start(file: StoreFile, log: LogWriter) -> std::io::Result<Store> {
        // Bounded by `has_capacity`, which the node's task checks before it takes another event.
        let (jobs, queue) = channel();
        let (progress, progress_rx) = watch::channel(StoreProgress::default());
        let exporter = RegistryExporter::start(file.folder.clone(), log.clone())?;

        let thread = std::thread::Builder::new().name("store".into()).spawn(move || {
            if let Err(error) = run_writer(file, &queue, &progress, &log, &exporter) {
                log.error(
                    "DM",
                    format!("the store failed, so the service is stopping: {error} (event 1080)"),
                );
                progress.send_modify(|progress| progress.failure = Some(Arc::new(error)));
            }
            if !exporter.finish() {
                log.warning(
                    "DM",
                    "writing the readable copy of the cluster registry is taking too long; the \
                     service will not wait"
                        .into(),
                );
            }
        })?;

        Ok(Store {
            jobs: Some(jobs),
            progress: progress_rx,
            last_submitted: 0,
            thread: Some(thread),
        })
    }

    /// Queues a batch, to be made durable after all earlier ones. Never blocks.
    pub fn persist(&mut self, n: u64, writes: Vec<Write>) {
        self.last_submitted = n;
        if let Some(jobs) = &self.jobs {
            // A thread that has ended has reported its failure in `progress`.
            let _ = jobs.send(Job::Batch(n, writes));
        }
    }

    /// Saves the identity file, in order with other writes. Never blocks; a failure is logged.
    pub fn save_identity(&self, identity: Identity, directory: PathBuf) {
        self.save_identity_with_ack(identity, directory, None);
    }

    /// Like [`Store::save_identity`], but reports on `ack` whether the file is durable.
    pub fn save_identity_with_ack(
        &self,
        identity: Identity,
        directory: PathBuf,
        ack: Option<oneshot::Sender<bool>>,
    ) {
        if let Some(jobs) = &self.jobs {
            let _ = jobs.send(Job::Identity(Box::new(identity), directory, ack));
        }
    }

    /// The number of the last batch that was queued.
    #[must_use]
    pub fn last_submitted(&self) -> u64 {
        self.last_submitted
    }

    /// False when the write queue is full and the node should stop taking events until it has room.
    #[must_use]
    pub fn has_capacity(&self) -> bool {
        self.last_submitted.saturating_sub(self.progress.borrow().persisted) < MAX_PENDING_WRITES
    }

    /// Finishes pending writes and closes the files. A `snapshot` replaces the log up to its index,
    /// so that a later release need not replay that.
    pub fn close(mut self, snapshot: Option<RaftSnapshot>) {
        if let Some(snapshot) = snapshot {
            self.persist(self.last_submitted + 1, vec![Write::Compact(snapshot)]);
        }
        self.jobs = None;
        if let Some(thread) = self.thread.take() {
            // A panic there was printed by the thread itself.
            let _ = thread.join();
        }
    }
}

/// Runs the store's thread until the queue closes. Each round writes the waiting batches, flushes
/// once, and only then reports progress and exports the newest registry state.
fn run_writer(
    mut file: StoreFile,
    queue: &Receiver<Job>,
    progress: &watch::Sender<StoreProgress>,
    log: &LogWriter,
    exporter: &RegistryExporter,
) -> Result<(), StoreError> {
    let clock = Clock::start();
    while let Ok(first) = queue.recv() {
        let started_at = clock.now();
        let mut last_sequence = None;
        let mut export = None;
        for job in std::iter::once(first).chain(queue.try_iter().take(MAX_WRITES_PER_FLUSH)) {
            match job {
                Job::Batch(n, writes) => {
                    file.write(&writes)?;
                    last_sequence = Some(n);
                    export = writes.into_iter().rev().find_map(into_snapshot).or(export);
                }
                Job::Identity(mut identity, directory, ack) => {
                    let saved = identity.save(&directory);
                    if let Err(error) = &saved {
                        log.warning(
                            "DM",
                            format!(
                                "the identity file, which this node needs at its next start, was \
                                 not saved: {error}"
                            ),
                        );
                    }
                    if let Some(ack) = ack {
                        // The receiver may have gone away.
                        let _ = ack.send(saved.is_ok());
                    }
                }
            }
        }

        if let Some(last_sequence) = last_sequence {
            file.flush()?;
            progress.send_modify(|progress| {
                progress.persisted = last_sequence;
                progress.flush_time = clock.now().since(started_at);
            });
        }
        if let Some(latest) = export {
            exporter.write(latest);
        }
    }
    Ok(())
}

/// The snapshot in a write, if it has one.
fn into_snapshot(write: Write) -> Option<RaftSnapshot> {
    match write {
        Write::Snapshot(snapshot) | Write::Compact(snapshot) => Some(snapshot),
        Write::HardState(_) | Write::Entries(_) | Write::PeerRecords(_) => None,
    }
}

/// Why a node cannot start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error(transparent)]
    Store(#[from] NodeStoreError),
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The store is intact but the engine rejects it.
    #[error("the store in {folder} cannot be used: {error}")]
    Engine { folder: PathBuf, error: ReplicaError },
    #[error("the cluster cannot be formed: {}", .0.message)]
    InvalidCluster(wolfden_api::Refusal),
    /// Any other I/O error.
    #[error("the node cannot be started: {0}")]
    Io(io::Error),
}

// Not `#[from]`: the message includes the cause, which a reader of the error chain would print
// twice.
impl From<io::Error> for StartError {
    fn from(error: io::Error) -> StartError {
        StartError::Io(error)
    }
}

#[cfg(test)]
mod tests;
