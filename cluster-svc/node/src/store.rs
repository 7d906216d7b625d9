//! The durable part of a node: the replicated log, its hard state and its snapshots, in a journal (`journal`).
//!
//! One thread owns the files. It takes the engine's writes in order, makes all pending ones durable with one sync, then
//! reports the highest durable sequence number. With each snapshot a readable copy of the cluster registry is written
//! beside the journal (`readable`).
//!
//! A journal is permanently bound to one voter id and records it. One that was swapped or emptied externally has lost
//! acknowledged writes and is refused.

use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

use clusreg::store::StoreError;
use cluster_engine::replica::{SnapshotImage, StoreFault, Stored, VoterId, Write};
use cluster_engine::state::FunctionalLevel;
use tokio::sync::{oneshot, watch};

use super::earlier_store;
use super::identity::Identity;
use super::journal::Journal;
use super::log::LogWriter;
use super::readable::ReadableCopy;

/// How many writes may wait for the disk before the node takes no more events.
pub const QUEUE_WRITES: u64 = 256;
/// How many waiting writes share one flush.
const GROUP_WRITES: usize = 64;
/// How often a store is tried again whose lock somebody holds.
const LOCK_TRIES: u32 = 50;
/// The pause between two tries.
const LOCK_PAUSE: Duration = Duration::from_millis(10);

/// Why a store cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum StoreFailure {
    #[error(transparent)]
    Store(#[from] StoreError),
    /// An unrecognized record.
    #[error("the store in {folder} is damaged: {reason}")]
    Damaged {
        folder: PathBuf,
        /// What was found.
        reason: String,
    },
    /// A newer program wrote it.
    #[error(
        "the store in {folder} has the functional level {found}, and this program knows levels up to {known}; start the node with \
         the version of Wolfden that wrote the store, or a newer one"
    )]
    Newer {
        folder: PathBuf,
        /// The store's level, if it can be determined.
        found: String,
        /// The level of this program.
        known: FunctionalLevel,
    },
    /// It belongs to somebody else, or was emptied.
    #[error("the store in {folder} {found}, but this node's store is {expected}")]
    NotOurs {
        folder: PathBuf,
        /// Whose it is.
        found: String,
        /// Whose it should be.
        expected: VoterId,
    },
}

impl StoreFailure {
    /// Whether the content is lost, rather than temporarily inaccessible.
    #[must_use]
    pub fn is_damage(&self) -> bool {
        match self {
            StoreFailure::Store(error) => {
                matches!(error, StoreError::Damaged { .. })
            }
            StoreFailure::Newer { .. } => false,
            StoreFailure::Damaged { .. } | StoreFailure::NotOurs { .. } => true,
        }
    }
}

/// An open store, before its thread is started.
pub struct StoreFile {
    folder: PathBuf,
    journal: Journal,
}

impl StoreFile {
    /// Creates a new member's store: with the initial state for the first node, empty for a newcomer, or with the
    /// former store's contents after force quorum. Durable on return.
    ///
    /// # Errors
    /// [`StoreFailure`] names the folder.
    pub fn create(folder: &Path, voter: VoterId, first: &Stored) -> Result<(), StoreFailure> {
        let failed = |error: std::io::Error| {
            let (path, reason) = (folder.to_owned(), error.to_string());
            StoreError::Io { path, doing: "creating", reason }
        };
        std::fs::create_dir_all(folder).map_err(failed)?;
        Journal::create(folder, voter, first)?;
        Ok(())
    }

    /// Opens the store of `voter` and reads everything that is in it.
    ///
    /// # Errors
    /// [`StoreFailure`] names the folder and the remedy.
    pub fn open(folder: &Path, voter: VoterId) -> Result<(StoreFile, Stored), StoreFailure> {
        let not_ours = |found| StoreFailure::NotOurs { folder: folder.to_owned(), found, expected: voter };
        if !folder.exists() {
            return Err(not_ours("is missing".into()));
        }
        if earlier_store::is_in(folder) {
            let (owner, stored) = earlier_store::read(folder)?;
            Journal::create(folder, owner.ok_or_else(|| not_ours("is empty".into()))?, &stored)?;
            earlier_store::remove(folder);
        }
        let mut opened = Journal::open(folder);
        // Whoever closed it a moment ago may have started a process meanwhile, which holds the lock until it runs a program
        // of its own.
        for _ in 0..LOCK_TRIES {
            if !matches!(opened, Err(StoreError::InUse { .. })) {
                break;
            }
            std::thread::sleep(LOCK_PAUSE);
            opened = Journal::open(folder);
        }
        let (journal, owner, stored) = opened?.ok_or_else(|| not_ours("is empty".into()))?;
        if owner != voter {
            return Err(not_ours(format!("belongs to {owner}")));
        }
        let damaged =
            |fault: StoreFault| StoreFailure::Damaged { folder: folder.to_owned(), reason: fault.to_string() };
        stored.check().map_err(damaged)?;
        Ok((StoreFile { folder: folder.to_owned(), journal }, stored))
    }

    /// Makes durable what was written.
    pub(super) fn flush(&mut self) -> Result<(), StoreError> {
        self.journal.sync()
    }

    /// Writes one batch, not yet durable.
    pub(super) fn write(&mut self, writes: &[Write]) -> Result<(), StoreError> {
        self.journal.add(writes)
    }
}

/// The store thread's report to the node's task.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoreProgress {
    /// Everything up to this number is durable.
    pub persisted: u64,
    /// The store accepts no more writes. The node must stop at once: it cannot keep its promises.
    pub failure: Option<String>,
}

/// Something for the store's thread to do.
enum Job {
    /// A batch of the replica, and its number.
    Batch(u64, Vec<Write>),
    /// The identity file, for the directory named, and who hears whether it was written.
    Identity(Box<Identity>, PathBuf, Option<oneshot::Sender<bool>>),
}

/// The running store: takes batches and reports progress.
pub struct Store {
    jobs: Option<Sender<Job>>,
    pub progress: watch::Receiver<StoreProgress>,
    asked: u64,
    thread: Option<std::thread::JoinHandle<()>>,
}

impl Store {
    /// Starts the thread.
    ///
    /// # Errors
    /// When it cannot be spawned.
    pub fn start(file: StoreFile, log: LogWriter) -> std::io::Result<Store> {
        // Bounded by `has_room`, which the node's task asks before it takes another event.
        let (jobs, queue) = channel();
        let (progress, watched) = watch::channel(StoreProgress::default());
        let copy = ReadableCopy::start(file.folder.clone(), log.clone())?;
        let thread = std::thread::Builder::new().name("store".into()).spawn(move || {
            if let Err(error) = carry_out(file, &queue, &progress, &log, &copy) {
                log.error("DM", format!("the store failed, the service ends: {error} (event 1080)"));
                progress.send_modify(|progress| progress.failure = Some(error.to_string()));
            }
            if !copy.finish() {
                log.warning(
                    "DM",
                    "the readable copy of the cluster registry takes too long; the service does not wait".into(),
                );
            }
        })?;
        Ok(Store { jobs: Some(jobs), progress: watched, asked: 0, thread: Some(thread) })
    }

    /// Makes a batch durable after everything asked for before. Never waits.
    pub fn persist(&mut self, n: u64, writes: Vec<Write>) {
        self.asked = n;
        if let Some(jobs) = &self.jobs {
            // A thread that has ended has told its failure in `progress`.
            let _ = jobs.send(Job::Batch(n, writes));
        }
    }

    /// Saves the identity file, in order with other writes. Never blocks; a failure is logged.
    pub fn save_identity(&self, identity: Identity, directory: PathBuf) {
        self.save_identity_for(identity, directory, None);
    }

    /// The same, but reports whether it is durable.
    pub fn save_identity_for(&self, identity: Identity, directory: PathBuf, asker: Option<oneshot::Sender<bool>>) {
        if let Some(jobs) = &self.jobs {
            let _ = jobs.send(Job::Identity(Box::new(identity), directory, asker));
        }
    }

    /// False when the write queue is full and the node should stop taking events until it has room.
    #[must_use]
    pub fn has_room(&self) -> bool {
        self.asked.saturating_sub(self.progress.borrow().persisted) < QUEUE_WRITES
    }

    /// Finishes pending writes and closes the files.
    pub fn close(mut self) {
        self.jobs = None;
        if let Some(thread) = self.thread.take() {
            // A panic there was printed by the thread itself.
            let _ = thread.join();
        }
    }
}

fn carry_out(
    mut file: StoreFile,
    queue: &Receiver<Job>,
    progress: &watch::Sender<StoreProgress>,
    log: &LogWriter,
    copy: &ReadableCopy,
) -> Result<(), StoreError> {
    while let Ok(first) = queue.recv() {
        let mut last = None;
        let mut snapshot = None;
        for job in std::iter::once(first).chain(queue.try_iter().take(GROUP_WRITES)) {
            match job {
                Job::Batch(n, writes) => {
                    file.write(&writes)?;
                    last = Some(n);
                    snapshot = writes.into_iter().rev().find_map(image_in).or(snapshot);
                }
                Job::Identity(mut identity, directory, asker) => {
                    let saved = identity.save(&directory);
                    if let Err(error) = &saved {
                        log.warning(
                            "DM",
                            format!(
                                "the identity file, which this node needs at its next start, was not saved: {error}"
                            ),
                        );
                    }
                    // The asker may have given up.
                    let _ = asker.map(|asker| asker.send(saved.is_ok()));
                }
            }
        }
        let Some(last) = last else { continue };
        file.flush()?;
        progress.send_modify(|progress| progress.persisted = last);
        if let Some(image) = snapshot {
            copy.write(image);
        }
    }
    Ok(())
}

/// The snapshot that is written.
fn image_in(write: Write) -> Option<SnapshotImage> {
    match write {
        Write::Snapshot(image) | Write::Compact(image) => Some(image),
        Write::Hard(_) | Write::Entries(_) | Write::Memory(_) => None,
    }
}

#[cfg(test)]
mod tests;
