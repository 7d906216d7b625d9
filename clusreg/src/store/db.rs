//! Named key-value trees on sled 0.34.7, with workarounds for sled's limitations
//! (docs/internals/witness.md, "sled facts").
//!
//! - All trees share one sled tree, told apart by a prefix: one batch is then atomic over all of
//!   them.
//! - A long record is kept in chunks. sled would put a large page into a file of its own, which it
//!   never syncs.
//! - sled's `flush` does not sync; [`Db::commit`] does, through its own handle to sled's file.
//! - sled may panic on damaged files. Every call into it goes through one wrapper that turns this
//!   into an error.
//! - An empty store and one that lost everything look alike to sled. A marker file tells them
//!   apart.
//! - After damage sled may silently revert to an earlier state. Writes are counted in the store,
//!   and the flushed count is recorded in a small side file; a store that is behind that count is
//!   damaged. The file is written after the sync and not synced itself: it may lag after a power
//!   loss, but is never ahead.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Seek, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::{
    CACHE_BYTES, MAX_RECORD_BYTES, MAX_RECORD_KEY_BYTES, MAX_TREE_NAME_BYTES, StoreError, checksum,
};

/// A record longer than this is split into chunks of this size. sled keeps up to 17 values in a
/// page, and moves a page beyond 128 KiB into a separate file.
const CHUNK_BYTES: usize = 3 << 10;

/// How long closing a store waits for sled to let go of its file.
const CLOSE_WAIT_MS: u64 = 2_000;
/// Each round frees up to about 500 of sled's objects; the largest registry leaves fewer than half
/// a million.
const GARBAGE_COLLECTION_ROUNDS: usize = 1_000;

/// The file of sled that holds the records.
const SLED_FILE: &str = "db";
/// sled's settings file. sled never syncs this file, but treats the whole store as damaged if the
/// file is damaged.
const SLED_SETTINGS: &str = "conf";
/// The folder in which sled puts pages that are too large for its file.
const SLED_PAGES: &str = "blobs";
/// Says that the folder holds a store that has been set up, and in which format.
const MARKER_FILE: &str = "store.format";
/// The content of the marker, and of the record at [`MARKER_KEY`].
const FORMAT: &str = "wolfden store 1\n";

/// Holds the number of writes that were flushed, and a checksum.
const FLUSH_COUNT_FILE: &str = "store.flushed";

/// The first byte of a sled key identifies the kind of entry: a record's head (its main entry), a
/// chunk of a long record, the marker, or the number of writes.
const HEAD: u8 = 0;
const CHUNK: u8 = 1;
const MARKER_KEY: [u8; 1] = [2];
const COUNT_KEY: [u8; 1] = [3];

/// The first byte of a head. `INLINE` is followed by the record itself. `CHUNKED` is followed by
/// the length and checksum of a record that is stored in chunks.
const INLINE: u8 = 0;
const CHUNKED: u8 = 1;

/// The key and the bytes of a record.
pub type Record = (Vec<u8>, Vec<u8>);

/// One change of a record, for [`Db::commit`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TreeOp {
    /// The tree; it is created with its first record.
    pub tree: String,
    /// The key of the record; it may be empty.
    pub key: Vec<u8>,
    /// The new bytes, or `None` to delete the record.
    pub value: Option<Vec<u8>>,
}

impl TreeOp {
    /// Writes a record.
    pub fn put(
        tree: impl Into<String>,
        key: impl Into<Vec<u8>>,
        value: impl Into<Vec<u8>>,
    ) -> TreeOp {
        TreeOp { tree: tree.into(), key: key.into(), value: Some(value.into()) }
    }

    /// Deletes a record if it exists.
    pub fn delete(tree: impl Into<String>, key: impl Into<Vec<u8>>) -> TreeOp {
        TreeOp { tree: tree.into(), key: key.into(), value: None }
    }
}

/// An open store. Clones are handles to the same store, which is closed when the last one is
/// dropped.
#[derive(Clone)]
pub struct Db {
    inner: Arc<Inner>,
}

struct Inner {
    folder: PathBuf,
    /// Taken out only when the store is closed.
    sled: Option<sled::Db>,
    /// Our own handle on sled's file, for syncing.
    file: File,
    /// Locked while records are written or flushed, so that there is only one writer at a time.
    progress: Mutex<Progress>,
}

struct Progress {
    /// Number of writes since the store was set up.
    writes: u64,
    /// The open file with the flushed write count; there is none before the store is set up.
    flush_count_file: Option<File>,
    /// The failure that stopped the store.
    failure: Option<String>,
}

impl std::fmt::Debug for Db {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Db").field("folder", &self.inner.folder).finish_non_exhaustive()
    }
}

impl Db {
    /// Opens the store in the folder `path`, which is created when it is missing.
    ///
    /// Only one process can have a store open. A damaged store is an error, never a panic; see
    /// [`StoreError`].
    pub fn open(path: impl AsRef<Path>) -> Result<Db, StoreError> {
        let folder = path.as_ref().to_owned();
        let is_set_up = check_marker(&folder)?;

        let config =
            sled::Config::new().path(&folder).cache_capacity(CACHE_BYTES).flush_every_ms(None);
        let sled = catch_sled_errors(&folder, || config.open())
            .map_err(|error| map_lock_error(&folder, error))?;
        let file = folder.join(SLED_FILE);
        let file = File::options()
            .read(true)
            .write(true)
            .open(&file)
            .map_err(io_error("opening", &file))?;

        let progress = Mutex::new(Progress { writes: 0, flush_count_file: None, failure: None });
        let db = Db { inner: Arc::new(Inner { folder, sled: Some(sled), file, progress }) };
        if is_set_up {
            db.check_flushed()?
        } else {
            db.set_up()?
        }
        Ok(db)
    }

    /// Writes `ops` atomically, across any trees; the last write to a record wins. Blocks until
    /// they are durable, even across a power failure.
    ///
    /// If the disk fails, its state is unknown, so the store rejects writes until it is reopened.
    pub fn commit(&self, ops: &[TreeOp]) -> Result<(), StoreError> {
        let mut final_ops = BTreeMap::new();
        for op in ops {
            check_size("a tree name", op.tree.len(), 1, MAX_TREE_NAME_BYTES)?;
            check_size("a key", op.key.len(), 0, MAX_RECORD_KEY_BYTES)?;
            check_size("a record", op.value.as_ref().map_or(0, Vec::len), 0, MAX_RECORD_BYTES)?;
            final_ops.insert((&op.tree, &op.key), op.value.as_deref());
        }

        let mut progress = self.lock_progress()?;
        progress.writes += 1;
        let result = self
            .write_batch(&final_ops, progress.writes)
            .and_then(|()| self.flush_to_disk())
            .and_then(|()| self.write_flush_count(&progress));
        if let Err(error) = &result {
            progress.failure = Some(error.to_string());
        }
        result
    }

    /// The bytes of one record.
    pub fn get(&self, tree: &str, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let head = self.with_sled(|sled| sled.get(head_key(tree, key)))?;
        head.map(|head| self.read_record(tree, key, &head)).transpose()
    }

    /// All records of a tree in the order of their keys; none for a tree that was never written.
    pub fn scan(&self, tree: &str) -> Result<Vec<Record>, StoreError> {
        let prefix = head_key(tree, &[]);
        let heads =
            self.with_sled(|sled| sled.scan_prefix(&prefix).collect::<sled::Result<Vec<_>>>())?;
        let record = |(key, head): (sled::IVec, sled::IVec)| {
            let key = key[prefix.len()..].to_vec();
            let value = self.read_record(tree, &key, &head)?;
            Ok((key, value))
        };
        heads.into_iter().map(record).collect()
    }

    /// A corruption error for this store.
    pub(super) fn damaged(&self, reason: impl Into<String>) -> StoreError {
        StoreError::Damaged { folder: self.inner.folder.clone(), reason: reason.into() }
    }

    /// First use of a new store. A crash during the setup leaves no marker file, so the next start
    /// repeats the setup.
    fn set_up(&self) -> Result<(), StoreError> {
        let folder = &self.inner.folder;
        let marked = self.with_sled(|sled| sled.contains_key(MARKER_KEY))?;
        if !marked && !self.with_sled(|sled| Ok(sled.is_empty()))? {
            return Err(self.damaged("its first record is gone"));
        }

        self.with_sled(|sled| sled.insert(MARKER_KEY, FORMAT.as_bytes()))?;
        self.lock_progress()?.writes = self.count_writes()?.unwrap_or(0);
        self.flush_to_disk()?;

        let settings = folder.join(SLED_SETTINGS);
        File::open(&settings)
            .and_then(|file| file.sync_all())
            .map_err(io_error("syncing", &settings))?;
        sync_folder(&folder.join(SLED_PAGES))?;

        let count_path = folder.join(FLUSH_COUNT_FILE);
        replace_file(&count_path, &encode_flush_count(0))?;
        self.lock_progress()?.flush_count_file = Some(open_flush_count(&count_path)?);
        replace_file(&folder.join(MARKER_FILE), FORMAT.as_bytes())?;
        sync_folder(folder.parent().unwrap_or(Path::new("")))
    }

    /// Checks that a store which was set up before still has everything that was flushed.
    fn check_flushed(&self) -> Result<(), StoreError> {
        let marker = self.with_sled(|sled| sled.get(MARKER_KEY))?;
        if marker.as_deref() != Some(FORMAT.as_bytes()) {
            return Err(self.damaged("its records are gone"));
        }

        let path = self.inner.folder.join(FLUSH_COUNT_FILE);
        let contents = std::fs::read(&path).map_err(io_error("reading", &path))?;
        let flushed = contents.first_chunk().map_or(0, |count| u64::from_be_bytes(*count));
        if contents != encode_flush_count(flushed) {
            return Err(self.damaged(format!("its file {} is unreadable", path.display())));
        }

        let writes = self.count_writes()?.unwrap_or(0);
        if writes < flushed {
            return Err(
                self.damaged(format!("{flushed} writes were flushed and only {writes} are there"))
            );
        }

        let mut progress = self.lock_progress()?;
        progress.writes = writes;
        progress.flush_count_file = Some(open_flush_count(&path)?);
        Ok(())
    }

    /// Number of writes that the store contains; none in a new one.
    fn count_writes(&self) -> Result<Option<u64>, StoreError> {
        let Some(count) = self.with_sled(|sled| sled.get(COUNT_KEY))? else { return Ok(None) };
        let count = <[u8; 8]>::try_from(&*count)
            .map_err(|_| self.damaged("its number of writes is unreadable"))?;
        Ok(Some(u64::from_be_bytes(count)))
    }

    /// Records that all writes so far were flushed.
    fn write_flush_count(&self, progress: &Progress) -> Result<(), StoreError> {
        let Some(mut file) = progress.flush_count_file.as_ref() else { return Ok(()) };
        let written =
            file.rewind().and_then(|()| file.write_all(&encode_flush_count(progress.writes)));
        written.map_err(io_error("writing", &self.inner.folder.join(FLUSH_COUNT_FILE)))
    }

    /// Applies `ops` as one atomic sled batch, without flushing it. The same batch stores `count`,
    /// the number of writes including this one, and removes chunks that are no longer needed.
    fn write_batch(
        &self,
        ops: &BTreeMap<(&String, &Vec<u8>), Option<&[u8]>>,
        count: u64,
    ) -> Result<(), StoreError> {
        let mut batch = sled::Batch::default();
        batch.insert(&COUNT_KEY, &count.to_be_bytes());

        for ((tree, key), value) in ops {
            let old = self.with_sled(|sled| sled.get(head_key(tree, key)))?;
            let old_chunks = old
                .and_then(|head| parse_chunked_head(&head))
                .map_or(0, |(length, _)| length.div_ceil(CHUNK_BYTES));

            let mut new_chunks = 0;
            match value {
                None => batch.remove(head_key(tree, key)),
                Some(value) if value.len() <= CHUNK_BYTES => {
                    batch.insert(head_key(tree, key), [&[INLINE], *value].concat());
                }
                Some(value) => {
                    let head = [
                        &[CHUNKED][..],
                        &(value.len() as u64).to_be_bytes(),
                        &checksum([*value]).to_be_bytes(),
                    ];
                    batch.insert(head_key(tree, key), head.concat());
                    for chunk in value.chunks(CHUNK_BYTES) {
                        batch.insert(chunk_key(tree, key, new_chunks), chunk);
                        new_chunks += 1;
                    }
                }
            }

            for index in new_chunks..old_chunks {
                batch.remove(chunk_key(tree, key, index));
            }
        }

        self.with_sled(|sled| sled.apply_batch(batch))
    }

    fn flush_to_disk(&self) -> Result<(), StoreError> {
        self.with_sled(|sled| sled.flush())?;

        let folder = &self.inner.folder;
        // Only an index over thousands of very long keys can make a page so large that it becomes a
        // file.
        let pages = folder.join(SLED_PAGES);
        for page in std::fs::read_dir(&pages).map_err(io_error("reading", &pages))? {
            let page = page.map_err(io_error("reading", &pages))?.path();
            let synced = File::open(&page).and_then(|page| page.sync_all());
            // sled removes a page that is no longer needed at any time.
            if let Err(error) = synced
                && error.kind() != std::io::ErrorKind::NotFound
            {
                return Err(io_error("syncing", &page)(error));
            }
        }

        self.inner.file.sync_data().map_err(io_error("syncing", folder))
    }

    /// The bytes of a record whose head has been read.
    fn read_record(&self, tree: &str, key: &[u8], head: &[u8]) -> Result<Vec<u8>, StoreError> {
        if let Some(value) = head.strip_prefix(&[INLINE]) {
            return Ok(value.to_vec());
        }

        let (length, expected_checksum) = parse_chunked_head(head)
            .ok_or_else(|| self.damaged("the head of a record is unreadable"))?;
        let mut value = Vec::new();
        for index in 0..length.div_ceil(CHUNK_BYTES) {
            match self.with_sled(|sled| sled.get(chunk_key(tree, key, index)))? {
                Some(chunk) => value.extend_from_slice(&chunk),
                None => break,
            }
        }

        if value.len() != length || checksum([value.as_slice()]) != expected_checksum {
            return Err(self.damaged(format!("a record in the tree \"{tree}\" is incomplete")));
        }
        Ok(value)
    }

    /// Takes the writer's lock. Fails if an earlier write has stopped the store.
    fn lock_progress(&self) -> Result<MutexGuard<'_, Progress>, StoreError> {
        let progress = self.inner.progress.lock().unwrap_or_else(PoisonError::into_inner);
        match &progress.failure {
            None => Ok(progress),
            Some(reason) => Err(StoreError::Stopped {
                folder: self.inner.folder.clone(),
                reason: reason.clone(),
            }),
        }
    }

    fn with_sled<T>(
        &self,
        call: impl FnOnce(&sled::Db) -> sled::Result<T>,
    ) -> Result<T, StoreError> {
        let inner = &self.inner;
        let sled = inner.sled.as_ref().ok_or_else(|| self.damaged("it is closed"))?;
        catch_sled_errors(&inner.folder, || call(sled))
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        let sled = self.sled.take();
        // Closing a damaged store may fail once more; whatever was flushed is safe all the same.
        let _ = catch_unwind(AssertUnwindSafe(|| drop(sled)));

        // Background work of sled may hold its file, and with it the lock, a moment longer. Wait
        // until the lock is free, so that the store can be reopened at once.
        for _ in 0..CLOSE_WAIT_MS {
            if self.file.try_lock().is_ok() {
                // Closing our handle would not do. If another thread is starting a program, the
                // child has a copy of the handle, and with it the lock, until it calls exec.
                let _ = self.file.unlock();
                break;
            }
            std::thread::sleep(Duration::from_millis(1));
        }

        // sled frees its pages and buffers only during later operations, and there may be none.
        for _ in 0..GARBAGE_COLLECTION_ROUNDS {
            crossbeam_epoch::pin().flush();
        }
    }
}

/// Wraps every call into sled, converting its errors and panics to [`StoreError`].
fn catch_sled_errors<T>(
    folder: &Path,
    call: impl FnOnce() -> sled::Result<T>,
) -> Result<T, StoreError> {
    let damaged = |reason: String| StoreError::Damaged { folder: folder.to_owned(), reason };
    match catch_unwind(AssertUnwindSafe(call)) {
        Ok(Ok(result)) => Ok(result),
        Ok(Err(sled::Error::Io(error))) if error.kind() != std::io::ErrorKind::UnexpectedEof => {
            Err(io_error("using the store in", folder)(error))
        }
        Ok(Err(error)) => Err(damaged(error.to_string())),
        Err(panic) => {
            let text = panic.downcast_ref::<String>().map(String::as_str);
            let text =
                text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("no reason given");
            Err(damaged(format!("reading it was aborted: {text}")))
        }
    }
}

/// sled has no error of its own for a store that is open elsewhere.
fn map_lock_error(folder: &Path, error: StoreError) -> StoreError {
    match error {
        StoreError::Io { reason, .. } if reason.contains("could not acquire lock") => {
            StoreError::InUse { folder: folder.to_owned() }
        }
        other => other,
    }
}

/// True when the folder holds a store that was set up before.
fn check_marker(folder: &Path) -> Result<bool, StoreError> {
    let marker = folder.join(MARKER_FILE);
    let found = match std::fs::read(&marker) {
        Ok(found) => found,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(false),
        Err(error) => return Err(io_error("reading", &marker)(error)),
    };
    if found != FORMAT.as_bytes() {
        let show = |text: &[u8]| crate::name::shorten(String::from_utf8_lossy(text).trim());
        let found = show(&found);
        let supported = show(FORMAT.as_bytes());
        return Err(StoreError::OtherFormat { folder: folder.to_owned(), found, supported });
    }

    let file = folder.join(SLED_FILE);
    if std::fs::metadata(&file).map_or(0, |file| file.len()) == 0 {
        let reason = format!("its file {} is missing or empty", file.display());
        return Err(StoreError::Damaged { folder: folder.to_owned(), reason });
    }
    Ok(true)
}

fn encode_flush_count(count: u64) -> Vec<u8> {
    let count = count.to_be_bytes();
    [count, checksum([&count[..]]).to_be_bytes()].concat()
}

fn open_flush_count(path: &Path) -> Result<File, StoreError> {
    File::options().write(true).open(path).map_err(io_error("opening", path))
}

fn check_size(
    item: &'static str,
    bytes: usize,
    min: usize,
    limit: usize,
) -> Result<(), StoreError> {
    if (min..=limit).contains(&bytes) {
        Ok(())
    } else {
        Err(StoreError::BadSize { item, bytes, limit })
    }
}

/// The key under which sled has the head of a record. Heads of one tree are in the order of their
/// keys.
fn head_key(tree: &str, key: &[u8]) -> Vec<u8> {
    [&[HEAD], tree.as_bytes(), &[0], key].concat()
}

fn chunk_key(tree: &str, key: &[u8], index: usize) -> Vec<u8> {
    let length = (key.len() as u64).to_be_bytes();
    let index = (index as u64).to_be_bytes();
    [&[CHUNK], tree.as_bytes(), &[0], &length, key, &index].concat()
}

/// Length and checksum of a record in chunks; `None` for a record in one piece.
fn parse_chunked_head(head: &[u8]) -> Option<(usize, u64)> {
    let rest = head.strip_prefix(&[CHUNKED])?;
    let length = u64::from_be_bytes(rest.get(..8)?.try_into().ok()?);
    let expected_checksum = u64::from_be_bytes(rest.get(8..)?.try_into().ok()?);
    let length = usize::try_from(length).ok().filter(|length| *length <= MAX_RECORD_BYTES)?;
    Some((length, expected_checksum))
}

/// Puts a file in place durably: written aside, synced, renamed, and the folder synced.
fn replace_file(file: &Path, content: &[u8]) -> Result<(), StoreError> {
    let mut temporary = file.as_os_str().to_owned();
    temporary.push(".tmp");
    let temporary = Path::new(&temporary);

    let mut out = File::create(temporary).map_err(io_error("creating", temporary))?;
    out.write_all(content).and_then(|()| out.sync_all()).map_err(io_error("writing", temporary))?;
    std::fs::rename(temporary, file).map_err(io_error("replacing", file))?;
    sync_folder(file.parent().unwrap_or(Path::new("")))
}

/// Makes the names in a folder durable.
fn sync_folder(folder: &Path) -> Result<(), StoreError> {
    let folder = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
    File::open(folder).and_then(|folder| folder.sync_all()).map_err(io_error("syncing", folder))
}

fn io_error(operation: &'static str, path: &Path) -> impl Fn(std::io::Error) -> StoreError {
    move |error| StoreError::Io { path: path.to_owned(), operation, reason: error.to_string() }
}
