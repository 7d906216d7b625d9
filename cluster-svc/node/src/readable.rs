//! A readable copy of the cluster registry as of the last snapshot, next to the journal, in sled and as `.reg` text. It
//! is a last resort that nothing depends on, so it has its own thread: a full disk or a corrupt copy never delays the
//! node's acknowledgements.

use std::path::PathBuf;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use clusreg::store::{Db, HiveStore, StoreError};
use cluster_engine::replica::SnapshotImage;
use cluster_engine::state::ClusterState;

use super::clock::Clock;
use super::log::LogWriter;

/// The copy in sled, and the one as text.
const REGISTRY: &str = "registry";
const EXPORT_FILE: &str = "cluster.reg";
/// How long a state waits for the next one, which makes a copy of it needless. Snapshots follow each other while a cluster starts, and
/// then the computer has enough to do.
const PAUSE: Duration = Duration::from_secs(2);
/// How long the end of a service waits for the last copy.
const FINISH_LIMIT: Duration = Duration::from_secs(2);

/// The way to the thread. It ends when this is gone.
pub(super) struct ReadableCopy {
    latest: Arc<Mutex<Option<SnapshotImage>>>,
    bell: SyncSender<()>,
    ended: Receiver<()>,
}

impl ReadableCopy {
    /// Keeps the copy in this folder.
    ///
    /// # Errors
    /// When the system gives no thread.
    pub(super) fn start(folder: PathBuf, log: LogWriter) -> std::io::Result<ReadableCopy> {
        let latest: Arc<Mutex<Option<SnapshotImage>>> = Arc::default();
        let ((bell, rings), (ending, ended)) = (sync_channel(1), sync_channel(0));
        let taken = Arc::clone(&latest);
        std::thread::Builder::new().name("readable copy".into()).spawn(move || {
            let _ending = ending;
            let mut files = Files { folder, hive: None };
            while rings.recv().is_ok() {
                let begun = Clock::start();
                while rings.recv_timeout(PAUSE.saturating_sub(begun.elapsed())).is_ok() {}
                let image = taken.lock().unwrap_or_else(PoisonError::into_inner).take();
                if let Some(Err(error)) = image.map(|image| files.write(&image.data)) {
                    log.warning("DM", format!("the readable copy of the cluster registry was not written: {error}"));
                }
            }
        })?;
        Ok(ReadableCopy { latest, bell, ended })
    }

    /// Writes this state down, some time soon. One that still waits is skipped.
    pub(super) fn write(&self, image: SnapshotImage) {
        *self.latest.lock().unwrap_or_else(PoisonError::into_inner) = Some(image);
        // A bell that rings already is heard.
        let _ = self.bell.try_send(());
    }

    /// Waits until the last copy is written, but not for ever. False when it was not.
    pub(super) fn finish(self) -> bool {
        drop(self.bell);
        self.ended.recv_timeout(FINISH_LIMIT) == Err(RecvTimeoutError::Disconnected)
    }
}

struct Files {
    folder: PathBuf,
    hive: Option<HiveStore>,
}

impl Files {
    fn write(&mut self, state: &[u8]) -> Result<(), String> {
        let state = ClusterState::from_bytes(state).map_err(|error| error.to_string())?;
        clusreg::store::export_to(&state.hive, &self.folder.join(EXPORT_FILE)).map_err(|error| error.to_string())?;
        let mut hive = match self.hive.take() {
            Some(hive) => hive,
            None => self.open().map_err(|error| error.to_string())?,
        };
        hive.commit(&state.hive).map_err(|error| error.to_string())?;
        self.hive = Some(hive);
        Ok(())
    }

    /// Opens the copy in sled. A damaged one is made anew: it holds nothing that is not in the journal.
    fn open(&self) -> Result<HiveStore, StoreError> {
        let folder = self.folder.join(REGISTRY);
        let open = || Db::open(&folder).and_then(HiveStore::open).map(|(hive, _)| hive);
        open().or_else(|_| {
            // What cannot be removed is told by the second try.
            let _ = std::fs::remove_dir_all(&folder);
            open()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cluster_engine::replica::Voters;

    fn image(name: &str) -> SnapshotImage {
        let mut state = ClusterState::empty();
        let batch = clusreg::Batch::at("").set_value("ClusterName", clusreg::Value::sz(name));
        state.hive.apply(&batch, clusreg::FileTime(1)).expect("a good batch");
        let data = state.to_bytes().into();
        SnapshotImage { index: 1, term: 1, voters: Voters::new(&[1], &[]), data }
    }

    #[test]
    fn the_last_state_is_there_in_both_forms() {
        let folder = tempfile::tempdir().expect("a folder");
        let write = |names: &[&str]| {
            let copy = ReadableCopy::start(folder.path().to_owned(), LogWriter::silent()).expect("a thread");
            names.iter().for_each(|name| copy.write(image(name)));
            assert!(copy.finish());
            let text = std::fs::read_to_string(folder.path().join(EXPORT_FILE)).expect("written");
            let (_, hive) = Db::open(folder.path().join(REGISTRY)).and_then(HiveStore::open).expect("a store");
            let name = hive.value("", "ClusterName").and_then(clusreg::Value::as_sz);
            (text.contains(names[names.len() - 1]), name)
        };
        assert_eq!(write(&["ONE", "TWO", "THREE"]), (true, Some("THREE".to_owned())));
        // What somebody has damaged is made anew.
        std::fs::write(folder.path().join(REGISTRY).join("db"), "x").expect("written");
        assert_eq!(write(&["FOUR"]), (true, Some("FOUR".to_owned())));
    }
}
