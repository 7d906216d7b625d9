//! A voter's journal: one append-only file with everything the replica has asked to persist.
//!
//! A header identifies the owner. One frame follows per batch of writes: length, checksum and the
//! writes. A batch is durable once the file is synced. Checksums are chained, so leftovers from an
//! earlier incarnation cannot pass for current frames. Space is preallocated with zeros, so a sync
//! writes only data.
//!
//! A snapshot starts a new file, which replaces the old one once it is durable: a crash leaves one
//! or the other intact.
//!
//! A power failure may tear the last frames; they were never reported durable and are truncated. To
//! distinguish this from corruption, a side file (the sync marker) records the journal's length
//! after each sync. That file is not synced: it may lag but is never ahead. Locking it locks the
//! journal.
//!
//! The journal of an earlier release has the same framing. Its contents are converted as they are
//! read, and nothing is ever appended to it.

use std::fs::{File, TryLockError};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use clusreg::store::StoreError;
use serde::{Deserialize, Serialize};
use wolfden_engine::replica::{StoredState, VoterId, Write};
use wolfden_format::{CURRENT, Format, ReadError, Reader};
use wolfden_os::atomic_files::UnlockOnDrop;

/// File names: the journal, its replacement while that is written, and the sync marker.
const JOURNAL_FILE: &str = "journal";
const NEW_JOURNAL_FILE: &str = "journal.new";
const MARKER_FILE: &str = "journal.synced";
/// The file begins with a line of this text and its format.
const MAGIC_PREFIX: &str = "wolfden journal ";
/// How a journal of format 1 begins instead. The header's length follows without a line break.
const MAGIC_OF_FORMAT_1: &[u8] = b"wolfden journal 2";
/// Space reserved for the header.
const HEADER_BYTES: usize = 64;
/// Length and checksum, before each frame.
const FRAME_HEADER_BYTES: usize = 8;
/// Space is preallocated in steps of this many bytes.
const PREALLOCATE_BYTES: u64 = 256 << 10;

/// An open journal.
pub(super) struct Journal {
    folder: PathBuf,
    file: File,
    marker_file: UnlockOnDrop,
    format: Format,
    header: Header,
    /// The offset of the next frame, and the end of the preallocated space.
    end: u64,
    allocated: u64,
    /// The checksum of the last frame.
    last_checksum: u32,
    /// Frames that are not in the file yet.
    buffer: Vec<u8>,
    /// The first I/O failure. After it the state on disk is unknown.
    failure: Option<String>,
}

/// The journal's owner, and the generation of this file: each snapshot starts the next one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Header {
    voter: VoterId,
    generation: u64,
}

/// How far the journal was synced.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct SyncMarker {
    generation: u64,
    end: u64,
}

/// The parsed contents of a journal file.
struct Contents {
    format: Format,
    header: Header,
    stored: StoredState,
    end: u64,
    last_checksum: u32,
}

impl Journal {
    /// Makes the journal of a voter in an existing folder. Durable when it returns.
    pub(super) fn create(
        folder: &Path,
        voter: VoterId,
        initial: &StoredState,
    ) -> Result<Journal, StoreError> {
        let marker_file = lock(folder)?;
        let header = Header { voter, generation: 1 };
        let (file, end, last_checksum) = rewrite(folder, header, initial)?;
        let journal = Journal::from_contents(
            folder,
            file,
            marker_file,
            Contents { format: CURRENT, header, stored: StoredState::empty(), end, last_checksum },
        );

        journal.write_marker()?;
        journal.marker_file.sync_all().map_err(io_error("syncing", &folder.join(MARKER_FILE)))?;
        Ok(journal)
    }

    /// Opens a journal; `None` where there is none.
    pub(super) fn open(
        folder: &Path,
    ) -> Result<Option<(Journal, VoterId, StoredState)>, StoreError> {
        let path = folder.join(JOURNAL_FILE);
        if !path.exists() {
            return Ok(None);
        }

        let marker_file = lock(folder)?;
        let file = File::options()
            .read(true)
            .write(true)
            .open(&path)
            .map_err(io_error("opening", &path))?;
        let contents = read_contents(folder, &file)?;
        check_complete(folder, &marker_file, &contents)?;

        let voter = contents.header.voter;
        let stored = contents.stored.clone();
        Ok(Some((Journal::from_contents(folder, file, marker_file, contents), voter, stored)))
    }

    fn from_contents(
        folder: &Path,
        file: File,
        marker_file: UnlockOnDrop,
        contents: Contents,
    ) -> Journal {
        let Contents { format, header, end, last_checksum, .. } = contents;
        // Bytes after the end may be stale, so space is preallocated again.
        Journal {
            folder: folder.to_owned(),
            file,
            marker_file,
            format,
            header,
            end,
            allocated: end,
            last_checksum,
            buffer: Vec::new(),
            failure: None,
        }
    }

    /// Appends a batch. It is durable after [`Journal::sync`]; a batch with a snapshot is durable
    /// at once, with all before it.
    pub(super) fn append(&mut self, writes: &[Write]) -> Result<(), StoreError> {
        self.poison_on_error(|journal| {
            let has_snapshot =
                writes.iter().any(|write| matches!(write, Write::Snapshot(_) | Write::Compact(_)));
            if !has_snapshot && journal.format == CURRENT {
                journal.last_checksum =
                    encode_frame(journal.last_checksum, writes, &mut journal.buffer);
                return Ok(());
            }

            journal.flush_buffer()?;
            let Contents { mut stored, .. } = read_contents(&journal.folder, &journal.file)?;
            stored.write(writes);

            journal.header.generation += 1;
            (journal.file, journal.end, journal.last_checksum) =
                rewrite(&journal.folder, journal.header, &stored)?;
            journal.format = CURRENT;
            journal.allocated = journal.end;
            journal.write_marker()
        })
    }

    /// Makes everything appended so far durable.
    pub(super) fn sync(&mut self) -> Result<(), StoreError> {
        self.poison_on_error(|journal| {
            journal.flush_buffer()?;
            journal
                .file
                .sync_data()
                .map_err(io_error("syncing", &journal.folder.join(JOURNAL_FILE)))?;
            journal.write_marker()
        })
    }

    /// Runs an operation. After a failure the state on disk is unknown, so all further operations
    /// fail until the journal is reopened.
    fn poison_on_error(
        &mut self,
        operation: impl FnOnce(&mut Journal) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        if let Some(reason) = &self.failure {
            return Err(StoreError::Stopped {
                folder: self.folder.clone(),
                reason: reason.clone(),
            });
        }
        let result = operation(self);
        self.failure = result.as_ref().err().map(ToString::to_string);
        result
    }

    fn flush_buffer(&mut self) -> Result<(), StoreError> {
        let path = self.folder.join(JOURNAL_FILE);
        let new_end = self.end + self.buffer.len() as u64;
        if new_end > self.allocated {
            let allocated = new_end + PREALLOCATE_BYTES;
            let zeros = vec![0; usize::try_from(allocated - new_end).unwrap_or_default()];
            self.file.write_all_at(&zeros, new_end).map_err(io_error("making room in", &path))?;
            self.allocated = allocated;
        }

        self.file.write_all_at(&self.buffer, self.end).map_err(io_error("writing", &path))?;
        self.end = new_end;
        self.buffer.clear();
        Ok(())
    }

    fn write_marker(&self) -> Result<(), StoreError> {
        let marker = SyncMarker { generation: self.header.generation, end: self.end };
        self.marker_file
            .write_all_at(&marker.to_bytes(), 0)
            .map_err(io_error("writing", &self.folder.join(MARKER_FILE)))
    }
}

impl SyncMarker {
    /// The generation, the end offset and a CRC-32 of both, all in little-endian order.
    fn to_bytes(self) -> [u8; 20] {
        let mut bytes = [0; 20];
        bytes[..8].copy_from_slice(&self.generation.to_le_bytes());
        bytes[8..16].copy_from_slice(&self.end.to_le_bytes());
        let checksum = crc32fast::hash(&bytes[..16]);
        bytes[16..].copy_from_slice(&checksum.to_le_bytes());
        bytes
    }
}

/// The format of the journal in this folder. If there is no journal, or it states no format,
/// [`Journal::open`] reports that.
pub(super) fn read_format(folder: &Path) -> Option<Format> {
    let mut start = [0; HEADER_BYTES];
    File::open(folder.join(JOURNAL_FILE)).ok()?.read_exact_at(&mut start, 0).ok()?;
    split_format(&start).map(|(format, _)| format)
}

/// Splits the start of a journal into its format and what follows that.
fn split_format(start: &[u8]) -> Option<(Format, &[u8])> {
    if let Some(rest) = start.strip_prefix(MAGIC_OF_FORMAT_1)
        && !rest.first()?.is_ascii_digit()
    {
        return Some((Format { number: 1, digest: None }, rest));
    }
    let line = start.strip_prefix(MAGIC_PREFIX.as_bytes())?;
    let end = line.iter().position(|byte| *byte == b'\n')?;
    Some((Format::parse(str::from_utf8(&line[..end]).ok()?)?, &line[end + 1..]))
}

/// Fails if the journal is shorter than the sync marker says was durable.
fn check_complete(
    folder: &Path,
    marker_file: &File,
    contents: &Contents,
) -> Result<(), StoreError> {
    let marker = read_marker(folder, marker_file)?;
    let is_marker_ahead = marker.generation > contents.header.generation
        || (marker.generation == contents.header.generation && marker.end > contents.end);
    if is_marker_ahead {
        let reason = format!(
            "{} bytes of its journal were durable, but only {} are intact",
            marker.end, contents.end
        );
        return Err(StoreError::Damaged { folder: folder.to_owned(), reason });
    }
    Ok(())
}

/// Reads the intact beginning of a closed journal. If durable data is missing after it, also
/// returns a description of the damage. Returns `None` if there is no journal.
pub(super) fn salvage(folder: &Path) -> Result<Option<(StoredState, Option<String>)>, StoreError> {
    let path = folder.join(JOURNAL_FILE);
    if !path.exists() {
        return Ok(None);
    }

    let marker_file = lock(folder)?;
    let contents = read_contents(folder, &File::open(&path).map_err(io_error("opening", &path))?)?;
    match check_complete(folder, &marker_file, &contents) {
        Ok(()) => Ok(Some((contents.stored, None))),
        Err(StoreError::Damaged { reason, .. }) => Ok(Some((contents.stored, Some(reason)))),
        Err(other) => Err(other),
    }
}

/// Reads a journal without locking it, so a node may be writing to it or about to open it. The
/// result has everything that was written before the call.
pub(super) fn peek(folder: &Path) -> Result<StoredState, StoreError> {
    let path = folder.join(JOURNAL_FILE);
    let file = File::open(&path).map_err(io_error("opening", &path))?;
    Ok(read_contents(folder, &file)?.stored)
}

/// The file whose inode and creation time distinguish a journal from its copies. It is never
/// replaced.
pub(super) fn fingerprint_file(folder: &Path) -> PathBuf {
    folder.join(MARKER_FILE)
}

/// Resets the sync marker of a closed journal. For a copy taken while the original was being
/// written, whose marker may be ahead of the journal.
pub(super) fn reset_marker(folder: &Path) -> Result<(), StoreError> {
    let path = folder.join(MARKER_FILE);
    if !path.exists() {
        return Ok(());
    }
    let marker_file =
        File::options().write(true).open(&path).map_err(io_error("opening", &path))?;
    marker_file
        .write_all_at(&SyncMarker::default().to_bytes(), 0)
        .map_err(io_error("writing", &path))
}

/// Copies the journal in the folder `from` into `to`, which must not exist yet, and syncs the copy.
/// The original may be open, even written to by a process that does not know yet that it lost
/// ownership: the copy has everything that was synced before the call.
pub(crate) fn copy(from: &Path, to: &Path) -> Result<(), StoreError> {
    std::fs::create_dir(to).map_err(io_error("creating", to))?;
    // Copy the marker first, so that the copied journal is never shorter than its marker says.
    for name in [MARKER_FILE, JOURNAL_FILE] {
        let source = from.join(name);
        let target = to.join(name);
        std::fs::copy(&source, &target).map_err(io_error("copying", &source))?;
        File::open(&target)
            .and_then(|file| file.sync_all())
            .map_err(io_error("syncing", &target))?;
    }
    sync_folder(to)?;
    sync_folder(to.parent().unwrap_or(Path::new(".")))
}

/// Opens the sync marker and locks it.
fn lock(folder: &Path) -> Result<UnlockOnDrop, StoreError> {
    let path = folder.join(MARKER_FILE);
    let options = File::options().read(true).write(true).create(true).truncate(false).open(&path);
    let marker_file = options.map_err(io_error("opening", &path))?;
    match marker_file.try_lock() {
        Ok(()) => Ok(UnlockOnDrop(marker_file)),
        Err(TryLockError::WouldBlock) => Err(StoreError::InUse { folder: folder.to_owned() }),
        Err(TryLockError::Error(error)) => Err(io_error("locking", &path)(error)),
    }
}

fn read_marker(folder: &Path, marker_file: &File) -> Result<SyncMarker, StoreError> {
    let mut bytes = [0; 20];
    let result = marker_file.read_exact_at(&mut bytes, 0);
    let u64_at = |offset: usize| u64::from_le_bytes(std::array::from_fn(|i| bytes[offset + i]));
    let marker = SyncMarker { generation: u64_at(0), end: u64_at(8) };

    // Encoding the marker again verifies its checksum.
    if result.is_ok() && marker.to_bytes() == bytes {
        return Ok(marker);
    }
    Err(StoreError::Damaged {
        folder: folder.to_owned(),
        reason: format!("its file {MARKER_FILE} is unreadable"),
    })
}

/// Writes a complete journal and atomically replaces the current one with it. Returns the file, its
/// end offset and its last checksum.
fn rewrite(
    folder: &Path,
    header: Header,
    stored: &StoredState,
) -> Result<(File, u64, u32), StoreError> {
    let mut bytes = format!("{MAGIC_PREFIX}{CURRENT}\n").into_bytes();
    let header = postcard::to_vec(&header).expect("the header is serializable");
    let checksum = crc32fast::hash(&header);
    bytes.push(u8::try_from(header.len()).unwrap_or(0));
    bytes.extend(header);
    bytes.extend(checksum.to_le_bytes());
    bytes.resize(HEADER_BYTES, 0);

    let StoredState { hard_state, snapshot, entries, peer_records } = stored.clone();
    let last_checksum = encode_frame(
        checksum,
        &[
            Write::Snapshot(snapshot),
            Write::Entries(entries),
            Write::PeerRecords(peer_records),
            Write::HardState(hard_state),
        ],
        &mut bytes,
    );

    let temporary = folder.join(NEW_JOURNAL_FILE);
    let path = folder.join(JOURNAL_FILE);
    let file = File::options().read(true).write(true).create(true).truncate(true).open(&temporary);
    let file = file.map_err(io_error("creating", &temporary))?;
    file.write_all_at(&bytes, 0)
        .and_then(|()| file.sync_all())
        .map_err(io_error("writing", &temporary))?;

    std::fs::rename(&temporary, &path).map_err(io_error("replacing", &path))?;
    sync_folder(folder)?;
    Ok((file, bytes.len() as u64, last_checksum))
}

/// Appends a frame to `buffer` and returns its checksum.
fn encode_frame(previous_checksum: u32, writes: &[Write], buffer: &mut Vec<u8>) -> u32 {
    let content = postcard::to_vec(writes).expect("writes are always serializable");
    let length =
        u32::try_from(content.len()).expect("a batch is far smaller than 4 GiB").to_le_bytes();
    let checksum = frame_checksum(previous_checksum, length, &content);
    buffer.extend(length);
    buffer.extend(checksum.to_le_bytes());
    buffer.extend(content);
    checksum
}

fn frame_checksum(previous_checksum: u32, length: [u8; 4], content: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new_with_initial(previous_checksum);
    hasher.update(&length);
    hasher.update(content);
    hasher.finalize()
}

/// Parses a journal file up to the first incomplete or corrupt frame.
fn read_contents(folder: &Path, file: &File) -> Result<Contents, StoreError> {
    let damaged =
        |reason: &str| StoreError::Damaged { folder: folder.to_owned(), reason: reason.to_owned() };
    let path = folder.join(JOURNAL_FILE);
    let length = file.metadata().map_err(io_error("reading", &path))?.len();
    let mut bytes = vec![0; usize::try_from(length).unwrap_or(usize::MAX)];
    file.read_exact_at(&mut bytes, 0).map_err(io_error("reading", &path))?;

    // The file begins with the magic text, the header's length, the header and its checksum.
    let no_header = || damaged("its journal has no header");
    let (format, rest) = bytes.get(..HEADER_BYTES).and_then(split_format).ok_or_else(no_header)?;
    let release = format.earlier_release().map_err(|error| damaged(&format!("it {error}")))?;
    let reader = release.map(Reader::new);
    let (size, rest) = rest.split_first().ok_or_else(no_header)?;
    let (header_bytes, rest) = rest
        .split_at_checked(usize::from(*size))
        .ok_or_else(|| damaged("its header is cut off"))?;
    let checksum = crc32fast::hash(header_bytes);
    if rest.get(..4) != Some(&checksum.to_le_bytes()) {
        return Err(damaged("the header of its journal is unreadable"));
    }
    let header: Header = postcard::from_bytes(header_bytes)
        .map_err(|_| damaged("the header of its journal cannot be decoded"))?;

    let unconverted =
        |error: ReadError| damaged(&format!("its journal has format {format}, but {error}"));
    let mut stored = StoredState::empty();
    let mut end = HEADER_BYTES;
    let mut last_checksum = checksum;
    while let Some((content, checksum)) = next_frame(&bytes[end..], last_checksum) {
        let writes: Vec<Write> = match &reader {
            Some(reader) => reader.read_list("Write", content).map_err(unconverted)?,
            None => postcard::from_bytes(content)
                .map_err(|_| damaged("a frame of its journal cannot be decoded"))?,
        };
        stored.write(&writes);
        end += FRAME_HEADER_BYTES + content.len();
        last_checksum = checksum;
    }
    if end == HEADER_BYTES {
        return Err(damaged("the first frame of its journal is unreadable"));
    }
    if let Some(reader) = &reader {
        reader.convert_store(&mut stored).map_err(unconverted)?;
    }
    Ok(Contents { format, header, stored, end: end as u64, last_checksum })
}

/// The payload and checksum of the frame at the start of `bytes`, if it is intact.
fn next_frame(bytes: &[u8], previous_checksum: u32) -> Option<(&[u8], u32)> {
    let (length, rest) = bytes.split_first_chunk::<4>()?;
    let (checksum, rest) = rest.split_first_chunk::<4>()?;
    let content = rest.get(..usize::try_from(u32::from_le_bytes(*length)).ok()?)?;
    let expected = frame_checksum(previous_checksum, *length, content);
    (!content.is_empty() && u32::from_le_bytes(*checksum) == expected)
        .then_some((content, expected))
}

fn sync_folder(folder: &Path) -> Result<(), StoreError> {
    File::open(folder).and_then(|folder| folder.sync_all()).map_err(io_error("syncing", folder))
}

fn io_error(operation: &'static str, path: &Path) -> impl Fn(io::Error) -> StoreError {
    move |error| StoreError::Io { path: path.to_owned(), operation, reason: error.to_string() }
}

#[cfg(test)]
mod tests {
    use wolfden_engine::replica::{EntryBody, HardState, LogEntry, RaftSnapshot, Voters};

    use super::*;

    const VOTER: VoterId = VoterId(4);

    fn entry(index: u64) -> Write {
        Write::Entries(vec![LogEntry { index, term: 1, body: EntryBody::Data(vec![7; 90].into()) }])
    }

    fn initial_state() -> StoredState {
        StoredState::bootstrap(Voters::new(&[4], &[]), vec![1, 2, 3])
    }

    /// Writes a journal with entries 2 to 6, each synced separately. Returns the end offset of each
    /// frame.
    fn write_journal(folder: &Path) -> Vec<u64> {
        let mut journal = Journal::create(folder, VOTER, &initial_state()).expect("created");
        let mut ends = vec![journal.end];
        for index in 2..=6 {
            journal.append(&[entry(index)]).and_then(|()| journal.sync()).expect("written");
            ends.push(journal.end);
        }
        ends
    }

    fn last_index(folder: &Path) -> Result<u64, StoreError> {
        Journal::open(folder).map(|opened| opened.expect("the journal exists").2.last_index())
    }

    #[test]
    fn corruption_of_synced_data_is_detected() {
        let folder = tempfile::tempdir().expect("temp dir");
        let folder = folder.path();
        let ends = write_journal(folder);
        let path = folder.join(JOURNAL_FILE);
        let intact = std::fs::read(&path).expect("exists");
        for offset in (0..usize::try_from(ends[5]).expect("within the size limit")).step_by(7) {
            let mut bytes = intact.clone();
            bytes[offset] ^= 0x10;
            std::fs::write(&path, &bytes).expect("damaged");
            match last_index(folder) {
                Err(StoreError::Damaged { .. }) => {}
                // The header has unused padding.
                Ok(6) if offset < HEADER_BYTES => {}
                other => panic!("byte {offset}: {other:?}"),
            }
        }
        std::fs::write(&path, &intact).expect("restored");
        assert_eq!(last_index(folder), Ok(6));
    }

    #[test]
    fn torn_tail_is_truncated_and_never_resurrected() {
        let folder = tempfile::tempdir().expect("temp dir");
        let folder = folder.path();
        let ends = write_journal(folder);
        let path = folder.join(JOURNAL_FILE);
        // Entry 4 and later were never reported durable. Part of entry 4 is missing; the rest is
        // there.
        let mut bytes = std::fs::read(&path).expect("exists");
        let torn = usize::try_from(ends[2]).expect("within the size limit") + 20;
        bytes[torn..torn + 9].fill(0);
        std::fs::write(&path, &bytes).expect("torn");
        let marker = SyncMarker { generation: 1, end: ends[2] };
        std::fs::write(folder.join(MARKER_FILE), marker.to_bytes()).expect("marker written");
        let (mut journal, voter, stored) = Journal::open(folder).expect("opened").expect("exists");
        assert_eq!((voter, stored.last_index()), (VOTER, 3));
        // An entry of the same length overwrites the torn one: the stale frames behind it must stay
        // invalid.
        journal.append(&[entry(4)]).and_then(|()| journal.sync()).expect("written");
        drop(journal);
        assert_eq!(last_index(folder), Ok(4));
    }

    #[test]
    fn snapshot_replaces_the_file_atomically() {
        let folder = tempfile::tempdir().expect("temp dir");
        let folder = folder.path();
        write_journal(folder);
        std::fs::write(folder.join(NEW_JOURNAL_FILE), b"half of a snap").expect("left over");
        let (mut journal, _, mut expected) =
            Journal::open(folder).expect("opened").expect("exists");
        let snapshot = RaftSnapshot {
            index: 5,
            term: 1,
            voters: Voters::new(&[4], &[]),
            data: vec![9; 70_000].into(),
        };
        let hard = Write::HardState(HardState { term: 1, vote: 4, commit: 6 });
        // Buffered frames are written before the snapshot.
        for batch in [vec![entry(7)], vec![Write::Compact(snapshot), hard], vec![entry(8)]] {
            journal.append(&batch).expect("added");
            expected.write(&batch);
        }
        journal.sync().expect("synced");
        assert_eq!(
            Journal::open(folder).map(|_| ()),
            Err(StoreError::InUse { folder: folder.to_owned() })
        );
        drop(journal);
        assert_eq!(Journal::open(folder).expect("opened").expect("exists").2, expected);
        // Restore the file from before the snapshot.
        let old = tempfile::tempdir().expect("temp dir");
        self::write_journal(old.path());
        std::fs::copy(old.path().join(JOURNAL_FILE), folder.join(JOURNAL_FILE)).expect("restored");
        assert!(matches!(last_index(folder), Err(StoreError::Damaged { .. })));
        reset_marker(folder).expect("accepted");
        assert_eq!(last_index(folder), Ok(6));
    }
}
