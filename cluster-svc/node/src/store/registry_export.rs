//! A copy of the cluster registry in sled, next to the journal, for
//! `cluster registry export --dir`. It is written with each snapshot, also that of a clean stop,
//! and can be read when the journal cannot. An upgrade checks its replay against it.
//!
//! The node does not depend on it, so it has its own thread: a full disk or a corrupt copy never
//! delays the node's acknowledgements.

use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use std::{fs, io};

use clusreg::Hive;
use clusreg::store::{Db, HiveStore, StoreError, TreeOp};
use wolfden_api::Time;
use wolfden_api::frame::{DecodeError, EncodeError};
use wolfden_engine::replica::RaftSnapshot;
use wolfden_engine::state::ClusterState;
use wolfden_os::atomic_files;
use wolfden_os::scratch_dir::ScratchDir;

use super::node_dirs::STORE_DIR;
use super::{identity, journal};
use crate::clock::Clock;
use crate::log::LogWriter;

/// The folder of the copy, in the node's store.
const SLED_DIR: &str = "registry";
/// The file that sled locks while it has the copy open.
const SLED_LOCK_FILE: &str = "db";
/// The record beside the hive that says how recent it is: the last applied entry and its cluster
/// time.
const META_TREE: &str = "meta";
const POSITION_KEY: &[u8] = b"position";
/// How long to wait for a newer snapshot before exporting. Snapshots come in quick succession while
/// a cluster starts, when the machine is busy anyway.
const DEBOUNCE: Duration = Duration::from_secs(2);
/// The wait is also at least this many times as long as the last export took.
const PAUSE_FACTOR: u32 = 20;
/// How long a stopping service waits for the last export. A clean stop guarantees a copy, so only a
/// disk that hangs should reach this limit.
const FINISH_TIMEOUT: Duration = Duration::from_secs(20);

/// The cluster registry as a stopped node has left it.
#[derive(Debug)]
pub struct RegistryCopy {
    pub hive: Hive,
    /// The last log entry that it contains. After a crash the journal may have later ones.
    pub applied: u64,
    /// The cluster time of that entry.
    pub at: Time,
}

/// Why a node's copy of the registry cannot be read. The caller names the folder.
#[derive(Debug, thiserror::Error)]
pub enum RegistryCopyError {
    #[error("this is not the folder of a node; in a lab that is one level down, such as n1")]
    NoNode,
    #[error("the node is running; stop it first, or leave out --dir to ask the cluster")]
    Running,
    #[error("the node has no copy of the registry; it writes one when it stops cleanly")]
    NoCopy,
    /// What was found.
    #[error("the node's copy of the registry is damaged ({0}); use the folder of another node")]
    Damaged(String),
    #[error(transparent)]
    Store(StoreError),
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl From<StoreError> for RegistryCopyError {
    fn from(error: StoreError) -> RegistryCopyError {
        match error {
            StoreError::Damaged { reason, .. } => RegistryCopyError::Damaged(reason),
            StoreError::OtherFormat { found, .. } => {
                RegistryCopyError::Damaged(format!("its format is {found:?}"))
            }
            other => RegistryCopyError::Store(other),
        }
    }
}

impl RegistryCopy {
    /// Reads the copy in the folder of a stopped node. Needs neither the journal nor write access,
    /// and changes nothing.
    ///
    /// # Errors
    /// The folder is missing or is not a node's folder, the node runs, or the copy is missing or
    /// damaged.
    pub fn read(node_dir: &Path) -> Result<RegistryCopy, RegistryCopyError> {
        // Fails for a missing or forbidden folder, with the reason.
        fs::read_dir(node_dir)?;
        let store = node_dir.join(STORE_DIR);
        if !store.is_dir() && !node_dir.join(identity::FILE_NAME).exists() {
            return Err(RegistryCopyError::NoNode);
        }

        let folder = store.join(SLED_DIR);
        // A stopping service closes its journal before it has written the copy.
        for lock in [journal::fingerprint_file(&store), folder.join(SLED_LOCK_FILE)] {
            if atomic_files::is_locked(&lock)? {
                return Err(RegistryCopyError::Running);
            }
        }
        if !folder.is_dir() {
            return Err(RegistryCopyError::NoCopy);
        }

        // sled writes to a store that it opens, and truncates a damaged one.
        let scratch = ScratchDir::new("wolfden-registry-")?;
        copy_files(&folder, scratch.path())?;
        let (hive_store, hive) = Db::open(scratch.path()).and_then(HiveStore::open)?;
        let position =
            hive_store.db().get(META_TREE, POSITION_KEY)?.ok_or(RegistryCopyError::NoCopy)?;
        let (applied, at) = postcard::from_bytes(&position)
            .map_err(|_| RegistryCopyError::Damaged("its position cannot be decoded".into()))?;
        Ok(RegistryCopy { hive, applied, at })
    }
}

/// Copies everything below `from` into the folder `to`. The new files are writable, whatever the
/// old ones were.
fn copy_files(from: &Path, to: &Path) -> io::Result<()> {
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            fs::create_dir(&target)?;
            copy_files(&entry.path(), &target)?;
        } else {
            io::copy(&mut fs::File::open(entry.path())?, &mut fs::File::create(target)?)?;
        }
    }
    Ok(())
}

/// A handle to the export thread, which exits when this is dropped.
pub(super) struct RegistryExporter {
    latest: Arc<Mutex<Option<RaftSnapshot>>>,
    wake: SyncSender<()>,
    exited: Receiver<()>,
}

impl RegistryExporter {
    /// Starts the thread that maintains a copy of the registry in `folder`.
    ///
    /// # Errors
    /// When the thread cannot be spawned.
    pub(super) fn start(folder: PathBuf, log: LogWriter) -> io::Result<RegistryExporter> {
        let latest: Arc<Mutex<Option<RaftSnapshot>>> = Arc::default();
        let (wake, wakeups) = sync_channel(1);
        let (exit_guard, exited) = sync_channel(0);
        let pending = Arc::clone(&latest);

        std::thread::Builder::new().name("readable copy".into()).spawn(move || {
            let _exit_guard = exit_guard;
            let mut pause = DEBOUNCE;
            while wakeups.recv().is_ok() {
                // Wait out the pause, absorbing further wakeups. `finish` cuts the wait short.
                let clock = Clock::start();
                while wakeups.recv_timeout(pause.saturating_sub(clock.elapsed())).is_ok() {}

                let snapshot = pending.lock().unwrap_or_else(PoisonError::into_inner).take();
                let started = Clock::start();
                if let Some(snapshot) = snapshot
                    && let Err(error) = write_copy(&folder, &snapshot)
                {
                    log.warning(
                        "DM",
                        format!(
                            "the readable copy of the cluster registry was not written: {error}"
                        ),
                    );
                }
                pause = DEBOUNCE.max(started.elapsed() * PAUSE_FACTOR);
            }
        })?;

        Ok(RegistryExporter { latest, wake, exited })
    }

    /// Schedules the export of this state, replacing one that is still pending.
    pub(super) fn write(&self, snapshot: RaftSnapshot) {
        *self.latest.lock().unwrap_or_else(PoisonError::into_inner) = Some(snapshot);
        // A full channel means that a wakeup is pending already.
        let _ = self.wake.try_send(());
    }

    /// Waits for the last export. Returns false on timeout.
    pub(super) fn finish(self) -> bool {
        drop(self.wake);
        self.exited.recv_timeout(FINISH_TIMEOUT) == Err(RecvTimeoutError::Disconnected)
    }
}

/// Why the copy of the registry was not written.
#[derive(Debug, thiserror::Error)]
enum ExportError {
    #[error("the snapshot cannot be decoded")]
    Decode(#[from] DecodeError),
    #[error("the position cannot be encoded")]
    Encode(#[from] EncodeError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Updates the copy in the store folder `folder`. sled is closed again, because it takes more
/// memory than the rest of a node.
fn write_copy(folder: &Path, snapshot: &RaftSnapshot) -> Result<(), ExportError> {
    let state = ClusterState::from_bytes(&snapshot.data)?;
    let position = postcard::to_vec(&(state.applied, state.at))?;
    let folder = OpenFolder::open(folder)?;
    let mut copy = open_copy(&folder.path.join(SLED_DIR))?;
    Ok(copy.commit(&state.hive, &[TreeOp::put(META_TREE, POSITION_KEY, position)])?)
}

/// A folder whose path keeps referring to it when it is moved or deleted, on systems that have
/// `/proc`.
///
/// sled creates missing parent folders at several points. Given the plain path, it would recreate
/// the folder of a lab that the user has just removed.
struct OpenFolder {
    path: PathBuf,
    _handle: fs::File,
}

impl OpenFolder {
    fn open(folder: &Path) -> io::Result<OpenFolder> {
        let handle = fs::File::open(folder)?;
        let link = PathBuf::from(format!("/proc/self/fd/{}", handle.as_raw_fd()));
        let path = if link.is_dir() { link } else { folder.to_owned() };
        Ok(OpenFolder { path, _handle: handle })
    }
}

/// Opens the copy in sled. A damaged one is made anew: it holds nothing that is not in the journal.
fn open_copy(folder: &Path) -> Result<HiveStore, StoreError> {
    let open = || Db::open(folder).and_then(HiveStore::open).map(|(hive, _)| hive);
    open().or_else(|_| {
        // If removal fails, the second attempt reports the error.
        let _ = fs::remove_dir_all(folder);
        open()
    })
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;
    use wolfden_engine::replica::{StoredState, VoterId, Voters};

    use super::*;
    use crate::store::{Store, StoreFile};

    const VOTER: VoterId = VoterId(1);

    fn snapshot_with_name(name: &str) -> RaftSnapshot {
        let mut state = ClusterState::empty();
        let batch = wolfden_api::registry::Batch::at("")
            .set_value("ClusterName", wolfden_api::registry::Value::sz(name));
        state.hive.apply(&batch, clusreg::FileTime(1)).expect("valid batch");
        (state.applied, state.at) = (7, Time(9_000));
        let data = state.to_bytes().into();
        RaftSnapshot { index: 7, term: 1, voters: Voters::new(&[1], &[]), data }
    }

    /// The folder of a node with an empty journal, and its store.
    fn node_dir() -> (TempDir, PathBuf) {
        let node = tempfile::tempdir().expect("temp dir");
        let store = node.path().join(STORE_DIR);
        StoreFile::create(&store, VOTER, &StoredState::empty()).expect("created");
        (node, store)
    }

    fn export_snapshots(store: &Path, names: &[&str]) {
        let exporter =
            RegistryExporter::start(store.to_owned(), LogWriter::silent()).expect("thread spawned");
        for name in names {
            exporter.write(snapshot_with_name(name));
        }
        assert!(exporter.finish());
    }

    fn read_name(node: &TempDir) -> Result<String, RegistryCopyError> {
        Ok(RegistryCopy::read(node.path())?.hive.sz("", "ClusterName").expect("the value was set"))
    }

    #[test]
    fn latest_snapshot_is_read_without_the_journal() {
        let (node, store) = node_dir();
        export_snapshots(&store, &["ONE", "TWO", "THREE"]);
        fs::write(store.join("journal"), "damaged").expect("written");
        assert_eq!(read_name(&node).expect("a copy"), "THREE");
    }

    #[test]
    fn running_node_is_refused_and_leaves_its_last_state_when_it_stops() {
        let (node, store) = node_dir();
        export_snapshots(&store, &["OLD"]);
        let (file, _) = StoreFile::open(&store, VOTER).expect("opened");
        let running = Store::start(file, LogWriter::silent()).expect("thread spawned");
        assert!(matches!(read_name(&node), Err(RegistryCopyError::Running)));
        running.close(Some(snapshot_with_name("NEW")));
        assert_eq!(read_name(&node).expect("a copy"), "NEW");
        let copy = RegistryCopy::read(node.path()).expect("a copy");
        assert_eq!((copy.applied, copy.at), (7, Time(9_000)));
    }

    #[test]
    fn damaged_copy_is_refused_unchanged_and_then_recreated() {
        let (node, store) = node_dir();
        export_snapshots(&store, &["ONE"]);
        let file = store.join(SLED_DIR).join(SLED_LOCK_FILE);
        fs::write(&file, "x").expect("written");
        let result = read_name(&node);
        assert!(matches!(result, Err(RegistryCopyError::Damaged(_))), "{result:?}");
        assert_eq!(fs::read(&file).expect("still there"), b"x");
        export_snapshots(&store, &["TWO"]);
        assert_eq!(read_name(&node).expect("a copy"), "TWO");
    }

    #[test]
    fn missing_folder_node_and_copy_are_told_apart() {
        let (node, store) = node_dir();
        let missing = RegistryCopy::read(&node.path().join("nowhere"));
        assert!(
            matches!(missing, Err(RegistryCopyError::Io(error)) if error.kind() == io::ErrorKind::NotFound)
        );
        assert!(matches!(RegistryCopy::read(&store), Err(RegistryCopyError::NoNode)));
        assert!(matches!(read_name(&node), Err(RegistryCopyError::NoCopy)));
        fs::create_dir(store.join(SLED_DIR)).expect("made");
        assert!(
            matches!(read_name(&node), Err(RegistryCopyError::NoCopy)),
            "an empty store is no empty registry"
        );
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn folder_that_is_moved_during_an_export_is_not_recreated() {
        let (node, store) = node_dir();
        let folder = OpenFolder::open(&store).expect("opened");
        fs::rename(&store, node.path().join("moved")).expect("moved");

        open_copy(&folder.path.join(SLED_DIR)).expect("opened in the moved folder");
        assert!(!store.exists());
    }
}
