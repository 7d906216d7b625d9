//! Stores of the first format, which kept the log in sled: they are read once, and rewritten as a journal.

use std::path::Path;

use clusreg::store::{Db, Record};
use cluster_engine::replica::{LogEntry, Stored, VoterId, Voters};
use serde::{Deserialize, de::DeserializeOwned};

use super::store::StoreFailure;

/// The tree of the replicated log.
const TREE: &str = "raft";
const OWNER_KEY: &[u8] = b"o";
const HARD_KEY: &[u8] = b"h";
const SNAPSHOT_KEY: &[u8] = b"s";
const MEMORY_KEY: &[u8] = b"m";
const CHUNK_PREFIX: u8 = b'd';
const ENTRY_PREFIX: u8 = b'e';
/// What sled and its marker left in the folder.
const FILES: [&str; 4] = ["db", "conf", "store.format", "store.flushed"];

/// What a snapshot record says; the state itself is in the chunks.
#[derive(Deserialize)]
struct SnapshotHead {
    index: u64,
    term: u64,
    voters: Voters,
    bytes: u64,
}

/// Is there such a store in this folder?
pub(super) fn is_in(folder: &Path) -> bool {
    folder.join("store.format").exists()
}

/// Whose it is, and everything that it holds.
pub(super) fn read(folder: &Path) -> Result<(Option<VoterId>, Stored), StoreFailure> {
    let damaged = |reason: String| StoreFailure::Damaged { folder: folder.to_owned(), reason };
    let db = Db::open(folder)?;
    let owner = db.get(TREE, OWNER_KEY)?.map(|owner| value(&owner)).transpose().map_err(&damaged)?;
    Ok((owner, put_together(db.scan(TREE)?).map_err(&damaged)?))
}

/// Removes it, when its content is safe elsewhere. What cannot be removed takes room and does no harm.
pub(super) fn remove(folder: &Path) {
    let _ = std::fs::remove_dir_all(folder.join("blobs"));
    let snapshots = std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let is_snapshot =
        |path: &std::path::PathBuf| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("snap."));
    for file in snapshots.filter(is_snapshot).chain(FILES.map(|name| folder.join(name))) {
        let _ = std::fs::remove_file(file);
    }
}

/// The records of the tree as one whole again.
fn put_together(records: Vec<Record>) -> Result<Stored, String> {
    let mut stored = Stored::empty();
    let mut data = Vec::new();
    let mut head: Option<SnapshotHead> = None;
    for (key, record) in records {
        match key.split_first() {
            _ if key == OWNER_KEY => {}
            _ if key == HARD_KEY => stored.hard = value(&record)?,
            _ if key == MEMORY_KEY => stored.memory = value(&record)?,
            _ if key == SNAPSHOT_KEY => head = Some(value(&record)?),
            // Keys are numbered big-endian, so they come in order.
            Some((&CHUNK_PREFIX, _)) => data.extend_from_slice(&record),
            Some((&ENTRY_PREFIX, number)) => {
                let entry: LogEntry = value(&record)?;
                if number != entry.index.to_be_bytes() {
                    return Err(format!("log entry {} is stored under the wrong index", entry.index));
                }
                stored.entries.push(entry);
            }
            Some(_) | None => return Err(format!("a record with the unknown key {key:02x?}")),
        }
    }
    stored.snapshot.data = data.into();
    if let Some(head) = head {
        stored.snapshot.index = head.index;
        stored.snapshot.term = head.term;
        stored.snapshot.voters = head.voters;
        if head.bytes != stored.snapshot.data.len() as u64 {
            return Err(format!("the snapshot has {} of {} bytes", stored.snapshot.data.len(), head.bytes));
        }
    }
    Ok(stored)
}

fn value<T: DeserializeOwned>(record: &[u8]) -> Result<T, String> {
    match postcard::take_from_bytes(record) {
        Ok((value, [])) => Ok(value),
        Ok((_, rest)) => Err(format!("{} bytes are left over in a record", rest.len())),
        Err(error) => Err(format!("a record cannot be read: {error}")),
    }
}
