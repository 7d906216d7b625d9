//! A hive in a store: one record per registry key, and one with a digest of them all.
//!
//! The store keeps a structurally shared copy of the hive as last written (see [`Hive::diff`]) and
//! writes only the keys that differ, however many batches were applied since. The digest, written
//! with the records, holds their count and the sum of their checksums. If records are lost or
//! corrupted, the digest no longer matches and opening fails, rather than running a cluster on half
//! a configuration. The digest cannot detect a rollback to an earlier consistent state; a caller
//! that stores an index with the hive (see [`HiveStore::commit`]) can.

use serde::{Deserialize, Serialize};
use wolfden_api::names;
use wolfden_api::registry::Value;

use super::{Db, StoreError, TreeOp, checksum};
use crate::diff::Difference;
use crate::file_time::FileTime;
use crate::hive::Hive;
use crate::name;

/// The tree of the store that holds the hive. Other trees are free for the owner of the store.
pub const HIVE_TREE: &str = "hive";

/// First byte of the records of keys; the folded path follows, so that a key comes before its
/// subkeys.
const KEY_RECORD: u8 = b'k';
/// The key of the digest record.
const DIGEST_RECORD: &[u8] = b"s";

/// A hive in a [`Db`], open for writing.
#[derive(Debug)]
pub struct HiveStore {
    db: Db,
    written: Hive,
    digest: RecordDigest,
}

/// Number of records, and the sum of their checksums.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
struct RecordDigest {
    records: u64,
    sum: u64,
}

/// A registry key as stored; the key of the record has the path. The name is empty for the root.
#[derive(Serialize)]
struct KeyOut<'a> {
    name: &'a str,
    last_write: FileTime,
    values: Vec<(&'a str, &'a Value)>,
}

#[derive(Deserialize)]
struct KeyIn {
    name: String,
    last_write: FileTime,
    values: Vec<(String, Value)>,
}

impl HiveStore {
    /// Reads the hive from a store; a new store has an empty one.
    ///
    /// Anything that is not exactly what was written is [`StoreError::Damaged`].
    pub fn open(db: Db) -> Result<(HiveStore, Hive), StoreError> {
        let mut hive = Hive::new();
        let mut computed = RecordDigest::default();
        let mut stored = RecordDigest::default();
        let mut times = Vec::new();
        for (key, record) in db.scan(HIVE_TREE)? {
            if key == DIGEST_RECORD {
                stored = RecordDigest::from_bytes(&record)
                    .ok_or_else(|| db.damaged("the digest of the hive is unreadable"))?;
                continue;
            }

            computed.add(&key, &record);
            times.push(
                restore_record(&mut hive, &key, &record)
                    .ok_or_else(|| db.damaged("a key of the hive is unreadable"))?,
            );
        }
        if computed != stored {
            return Err(db.damaged("a part of the hive is missing"));
        }

        // Restore the last write times: adding a subkey changed the time of its parent.
        for (path, last_write) in times {
            hive.restore_key(&path, last_write).map_err(|error| db.damaged(error.to_string()))?;
        }

        let store = HiveStore { db, written: hive.clone(), digest: computed };
        Ok((store, hive))
    }

    /// The underlying store, for non-hive records.
    pub fn db(&self) -> &Db {
        &self.db
    }

    /// Writes the changes since the last write, and the caller's records in the same atomic write.
    /// Those must not be in [`HIVE_TREE`]. Durable on return, even across a power failure.
    ///
    /// After an error the hive on the disk is the old one or the new one, and the store must be
    /// opened again.
    pub fn commit(&mut self, hive: &Hive, extra_ops: &[TreeOp]) -> Result<(), StoreError> {
        let (mut ops, digest) = self.pending_operations(hive);
        ops.extend_from_slice(extra_ops);
        self.db.commit(&ops)?;
        self.digest = digest;
        self.written = hive.clone();
        Ok(())
    }

    /// The operations that bring the store to `hive`, and the resulting digest.
    fn pending_operations(&self, hive: &Hive) -> (Vec<TreeOp>, RecordDigest) {
        let mut digest = self.digest;
        let mut ops = Vec::new();
        for difference in self.written.diff(hive) {
            let (Difference::Put { path } | Difference::Removed { path }) = difference;
            let key = record_key(&path);
            if let Some(old) = encode_key(&self.written, &path) {
                digest.remove(&key, &old);
            }
            match encode_key(hive, &path) {
                Some(record) => {
                    digest.add(&key, &record);
                    ops.push(TreeOp::put(HIVE_TREE, key, record));
                }
                None => ops.push(TreeOp::delete(HIVE_TREE, key)),
            }
        }

        if digest != self.digest {
            ops.push(TreeOp::put(HIVE_TREE, DIGEST_RECORD, digest.to_bytes()));
        }
        (ops, digest)
    }
}

impl RecordDigest {
    fn to_bytes(self) -> Vec<u8> {
        [self.records.to_be_bytes(), self.sum.to_be_bytes()].concat()
    }

    fn from_bytes(record: &[u8]) -> Option<RecordDigest> {
        let (records, sum) = record.split_at_checked(size_of::<u64>())?;
        let number = |bytes: &[u8]| Some(u64::from_be_bytes(bytes.try_into().ok()?));
        Some(RecordDigest { records: number(records)?, sum: number(sum)? })
    }

    fn add(&mut self, key: &[u8], record: &[u8]) {
        self.records = self.records.wrapping_add(1);
        self.sum = self.sum.wrapping_add(checksum([key, record]));
    }

    fn remove(&mut self, key: &[u8], record: &[u8]) {
        self.records = self.records.wrapping_sub(1);
        self.sum = self.sum.wrapping_sub(checksum([key, record]));
    }
}

fn record_key(path: &str) -> Vec<u8> {
    [&[KEY_RECORD], names::fold(path).as_bytes()].concat()
}

/// The record of a key. A root that was never touched has none, as in a new store.
fn encode_key(hive: &Hive, path: &str) -> Option<Vec<u8>> {
    let key = hive.key(path)?;
    let out =
        KeyOut { name: key.name(), last_write: key.last_write(), values: key.values().collect() };
    if path.is_empty() && out.values.is_empty() && out.last_write == FileTime::default() {
        return None;
    }

    // postcard refuses only sequences that do not know their length, and a Vec does.
    Some(postcard::to_vec(&out).expect("names, numbers and bytes can always be written to memory"))
}

/// Puts a stored key into the hive and returns its path and time; `None` if the record is not a
/// valid key.
fn restore_record(hive: &mut Hive, key: &[u8], record: &[u8]) -> Option<(String, FileTime)> {
    let folded = std::str::from_utf8(key.strip_prefix(&[KEY_RECORD])?).ok()?;
    let KeyIn { name, last_write, values } = postcard::from_bytes(record).ok()?;

    let parent = folded.rsplit_once(name::SEPARATOR).map_or("", |(parent, _)| parent);
    let mut path = parent.to_owned();
    if !folded.is_empty() {
        name::push(&mut path, &name);
    }
    if names::fold(&path) != folded {
        return None;
    }

    hive.restore_key(&path, last_write).ok()?;
    for (name, value) in values {
        hive.set_value(&path, &name, &value, last_write).ok()?;
    }
    Some((path, last_write))
}

#[cfg(test)]
mod tests {
    use wolfden_api::registry::Batch;

    use super::*;

    #[test]
    fn only_what_changed_is_written() {
        let folder = tempfile::tempdir().expect("temp dir");
        let (mut store, mut hive) =
            Db::open(folder.path()).and_then(HiveStore::open).expect("opens");
        let batch = Batch::at("").create_key("Groups\\G1").create_key("Groups\\G2");
        hive.apply(&batch, FileTime(3)).expect("valid input");
        store.commit(&hive, &[]).expect("commits");
        assert_eq!(store.pending_operations(&hive).0, []);
        hive.apply(&Batch::at("Groups\\G1").set_value("Name", Value::sz("new")), FileTime(4))
            .expect("valid input");
        let written: Vec<_> =
            store.pending_operations(&hive).0.into_iter().map(|op| op.key).collect();
        assert_eq!(written, [&b"kGROUPS\\G1"[..], b"s"]);
    }
}
