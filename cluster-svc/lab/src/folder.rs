//! The folder of a lab belongs to one lab at a time.
//!
//! The lab process locks `lab.lock` in it and records its identity and address there. The OS releases the lock however
//! the process exits, so a dead lab blocks nothing. Its leftover processes exit by themselves, and the next lab waits
//! for them ([`end_orphan`](cluster_node::earlier::end_orphan)).

use std::fs::{DirEntry, File, OpenOptions};
use std::io::{self, Read, Seek, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use clusres::private;
use cluster_node::identity::Identity;
use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;
use serde::{Deserialize, Serialize};

use super::options::{LabError, MOST_NODES};
use super::say;

/// The lock, and who holds it.
const LOCK_FILE: &str = "lab.lock";
/// The longest content of it that is read, in bytes.
const MAX_BYTES: u64 = 4096;
/// How long a lab that holds the folder may take to say that it is just ending, before the new one is refused.
const DOUBT_LIMIT: Duration = Duration::from_secs(2);
/// How often it is looked.
const LOOK_INTERVAL: Duration = Duration::from_millis(20);

/// A folder, held.
pub(super) struct Folder {
    /// Where it is, in full.
    pub(super) path: PathBuf,
    /// Nobody has named it: it is removed at the end.
    is_temporary: bool,
    lock: File,
}

/// What the lock says.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Holder {
    pid: u32,
    /// Where the lab answers.
    url: String,
    /// It is on its way out.
    is_ending: bool,
}

/// Whether a lab holds this folder now.
#[must_use]
pub fn is_running(folder: &Path) -> bool {
    File::open(folder.join(LOCK_FILE))
        .is_ok_and(|lock| flock(&lock, FlockOperation::NonBlockingLockShared) == Err(Errno::WOULDBLOCK))
}

impl Folder {
    /// Takes the folder, which is made when it is missing; waits for a lab that is just ending in it.
    ///
    /// # Errors
    /// [`LabError::Taken`] when a lab runs there; nothing was touched. [`LabError::Directory`].
    pub(super) async fn take(wanted: Option<&Path>) -> Result<Folder, LabError> {
        let path = match wanted {
            Some(path) => path.to_owned(),
            None => std::env::temp_dir().join(format!("wolfden-lab-{}", uuid::Uuid::new_v4().simple())),
        };
        let failed = |error| LabError::Directory { path: path.clone(), error };
        private::named_folder(&path).map_err(failed)?;
        let path = path.canonicalize().map_err(failed)?;
        let failed = |error| LabError::Directory { path: path.clone(), error };
        let file = path.join(LOCK_FILE);
        let mut lock =
            OpenOptions::new().read(true).write(true).create(true).truncate(false).open(file).map_err(failed)?;
        let mut doubts = DOUBT_LIMIT.as_millis() / LOOK_INTERVAL.as_millis();
        let mut has_told = false;
        loop {
            match flock(&lock, FlockOperation::NonBlockingLockExclusive) {
                Ok(()) => break,
                Err(Errno::WOULDBLOCK | Errno::INTR) => {}
                Err(errno) => return Err(failed(errno.into())),
            }
            let holder = Holder::read(&mut lock);
            match holder {
                Holder { pid, is_ending: true, .. } if !has_told => {
                    has_told = true;
                    say!("the lab of process {pid} is shutting down in {}; waiting for it", path.display());
                }
                Holder { is_ending: true, .. } => {}
                Holder { pid, url, is_ending: false } => {
                    let Some(left) = doubts.checked_sub(1) else {
                        return Err(LabError::Taken { path, pid, url });
                    };
                    doubts = left;
                }
            }
            tokio::time::sleep(LOOK_INTERVAL).await;
        }
        private::folder(&path.join("shared")).map_err(failed)?;
        Ok(Folder { path, is_temporary: wanted.is_none(), lock })
    }

    /// Says where the lab answers, and whether it is on its way out.
    ///
    /// # Errors
    /// [`LabError::Directory`].
    pub(super) fn tell(&self, url: &str, is_ending: bool) -> Result<(), LabError> {
        let holder = Holder { pid: std::process::id(), url: url.to_owned(), is_ending };
        let write = || {
            let text = serde_json::to_vec(&holder).map_err(io::Error::other)?;
            let mut lock = &self.lock;
            lock.rewind()?;
            lock.write_all(&text)?;
            lock.set_len(text.len() as u64)
        };
        write().map_err(|error| LabError::Directory { path: self.path.clone(), error })
    }

    /// The folders of the nodes that the lab had here.
    fn node_folders(&self) -> impl Iterator<Item = DirEntry> + use<> {
        let entries = std::fs::read_dir(&self.path).into_iter().flatten().flatten();
        entries.filter(|entry| has_node(&entry.path()))
    }

    /// How many networks those nodes share; 0 when they have one address each.
    pub(super) fn networks(&self) -> u32 {
        let identities = self.node_folders().filter_map(|node| Identity::load(&node.path()).ok().flatten());
        identities.filter_map(|identity| u32::try_from(identity.interfaces.len()).ok()).max().unwrap_or(0)
    }

    /// What the names of the nodes that the lab had here begin with; `None` for a new one.
    pub(super) fn node_prefix(&self) -> Option<String> {
        let names = self.node_folders().filter_map(|entry| entry.file_name().into_string().ok());
        let prefix = |name: String| name.trim_end_matches(|sign: char| sign.is_ascii_digit()).to_owned();
        names.map(prefix).filter(|prefix| !prefix.is_empty()).min()
    }

    /// How many nodes the lab had here; 0 for a new one. Of n1, n2 and so on some may be lost.
    pub(super) fn nodes(&self, prefix: &str) -> u32 {
        // After `cluster repair` all nodes but one have only the store that was put aside.
        let had_node = |dir: PathBuf| has_node(&dir) || dir.join("store.aside-1").exists();
        (1..=MOST_NODES).rev().find(|number| had_node(self.path.join(format!("{prefix}{number}")))).unwrap_or(0)
    }

    /// Nothing of the lab runs any more: removes the folder if nobody has named it, and gives it free.
    pub(super) fn release(&self) {
        if self.is_temporary
            && let Err(error) = std::fs::remove_dir_all(&self.path)
        {
            tracing::warn!("{} was not removed: {error}", self.path.display());
        }
        // Otherwise the end of the process does it.
        let _ = flock(&self.lock, FlockOperation::Unlock);
    }
}

/// Has a node lived in this folder? Be it that only a part of it is left.
pub(super) fn has_node(dir: &Path) -> bool {
    dir.join("identity.json").exists() || dir.join("store").exists()
}

impl Holder {
    /// Says nothing when the lab has not written it yet.
    fn read(lock: &mut File) -> Holder {
        let mut text = Vec::new();
        let read = lock.rewind().and_then(|()| lock.take(MAX_BYTES).read_to_end(&mut text));
        read.ok().and_then(|_| serde_json::from_slice(&text).ok()).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_folder_belongs_to_one_lab() {
        tokio::time::pause();
        let place = tempfile::tempdir().expect("a folder");
        let dir = place.path().join("lab");
        let first = Folder::take(Some(&dir)).await.expect("free");
        first.tell("http://127.0.0.1:7820/a/longer/one", false).expect("written");
        first.tell("http://127.0.0.1:7820", false).expect("written over the longer one");
        let error = Folder::take(Some(&dir)).await.err().expect("taken").to_string();
        let own = format!("process {}", std::process::id());
        assert!(error.contains(&own) && error.contains("http://127.0.0.1:7820;"), "{error}");

        // Whoever says that he is ending is waited for.
        first.tell("http://127.0.0.1:7820", true).expect("written");
        let (second, ()) = tokio::join!(Folder::take(Some(&dir)), async {
            tokio::time::sleep(10 * DOUBT_LIMIT).await;
            first.release();
        });
        let second = second.expect("free by then");
        assert_eq!(second.nodes("n"), 0);
        std::fs::create_dir_all(second.path.join("n1/store")).expect("made");
        std::fs::create_dir_all(second.path.join("n3/store")).expect("made");
        assert_eq!(second.nodes("n"), 3);
        second.release();
        assert!(dir.exists(), "what the user named is kept");
    }
}
