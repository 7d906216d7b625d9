//! A voter's journal: one append-only file with everything the replica has asked to persist.
//!
//! A header identifies the owner. One frame follows per batch of writes: length, checksum and the writes. A batch is
//! durable once the file is synced. Checksums are chained, so leftovers from an earlier incarnation cannot pass for
//! current frames. Space is preallocated with zeros, so a sync writes only data.
//!
//! A snapshot starts a new file, which replaces the old one once it is durable: a crash leaves one or the other intact.
//!
//! A power failure may tear the last frames; they were never reported durable and are truncated. To distinguish this
//! from corruption, a side file records the journal's length after each sync. That file is not synced: it may lag but
//! is never ahead. Locking it locks the journal.

use std::fs::{File, TryLockError};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use clusreg::store::StoreError;
use cluster_engine::replica::{Stored, VoterId, Write};
use serde::{Deserialize, Serialize};

/// The journal, the one that is about to take its place, and the note.
const JOURNAL: &str = "journal";
const NEW: &str = "journal.new";
const NOTE: &str = "journal.synced";
/// The format, the first bytes of the file. One that replaces it gets the next digit, and this one goes on being read.
const FORMAT: &[u8; 17] = b"wolfden journal 1";
/// What the formats have in common.
const FORMATS: &[u8; 16] = b"wolfden journal ";
/// Room for the header.
const HEAD_BYTES: usize = 64;
/// Length and checksum, before each frame.
const FRAME_HEAD_BYTES: usize = 8;
/// Room is made ahead in steps of this many bytes.
const ROOM_BYTES: u64 = 256 << 10;

/// An open journal.
pub(super) struct Journal {
    folder: PathBuf,
    file: File,
    note: File,
    head: Head,
    /// Where the next frame goes, and up to where there is room.
    end: u64,
    room: u64,
    /// The checksum of the last frame.
    last: u32,
    /// Frames that are not in the file yet.
    waiting: Vec<u8>,
    /// The failure after which nobody knows what is on the disk.
    stopped: Option<String>,
}

/// Whose journal it is, and which file of its journal this one is: each snapshot begins the next.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Head {
    voter: VoterId,
    number: u64,
}

/// How far the journal was synced.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Note {
    number: u64,
    end: u64,
}

/// What a file holds.
struct Read {
    head: Head,
    stored: Stored,
    end: u64,
    last: u32,
}

impl Journal {
    /// Makes the journal of a voter in an existing folder. Durable when it returns.
    pub(super) fn create(folder: &Path, voter: VoterId, first: &Stored) -> Result<Journal, StoreError> {
        let note = lock(folder)?;
        let head = Head { voter, number: 1 };
        let (file, end, last) = put_in_place(folder, head, first)?;
        let journal = Journal::of(folder, file, note, Read { head, stored: Stored::empty(), end, last });
        journal.take_note()?;
        journal.note.sync_all().map_err(failed("syncing", &folder.join(NOTE)))?;
        Ok(journal)
    }

    /// Opens a journal; `None` where there is none.
    pub(super) fn open(folder: &Path) -> Result<Option<(Journal, VoterId, Stored)>, StoreError> {
        let path = folder.join(JOURNAL);
        if !path.exists() {
            return Ok(None);
        }
        let note = lock(folder)?;
        let file = File::options().read(true).write(true).open(&path).map_err(failed("opening", &path))?;
        let read = read(folder, &file)?;
        check_complete(folder, &note, &read)?;
        let (voter, stored) = (read.head.voter, read.stored.clone());
        Ok(Some((Journal::of(folder, file, note, read), voter, stored)))
    }

    fn of(folder: &Path, file: File, note: File, read: Read) -> Journal {
        let Read { head, end, last, .. } = read;
        // What is behind the end may be a remnant: room is made anew.
        Journal {
            folder: folder.to_owned(),
            file,
            note,
            head,
            end,
            room: end,
            last,
            waiting: Vec::new(),
            stopped: None,
        }
    }

    /// Adds a batch. It is safe after [`Journal::sync`]; one with a snapshot is safe at once, and so is all before it.
    pub(super) fn add(&mut self, writes: &[Write]) -> Result<(), StoreError> {
        self.guarded(|journal| {
            let has_snapshot = writes.iter().any(|write| matches!(write, Write::Snapshot(_) | Write::Compact(_)));
            if !has_snapshot {
                journal.last = frame(journal.last, writes, &mut journal.waiting);
                return Ok(());
            }
            journal.write_waiting()?;
            let Read { mut stored, .. } = read(&journal.folder, &journal.file)?;
            stored.write(writes);
            journal.head.number += 1;
            (journal.file, journal.end, journal.last) = put_in_place(&journal.folder, journal.head, &stored)?;
            journal.room = journal.end;
            journal.take_note()
        })
    }

    /// Makes everything added so far safe, also from a loss of power.
    pub(super) fn sync(&mut self) -> Result<(), StoreError> {
        self.guarded(|journal| {
            journal.write_waiting()?;
            journal.file.sync_data().map_err(failed("syncing", &journal.folder.join(JOURNAL)))?;
            journal.take_note()
        })
    }

    /// After a failure nobody knows what is on the disk, so the journal takes nothing more until it is opened again.
    fn guarded(&mut self, work: impl FnOnce(&mut Journal) -> Result<(), StoreError>) -> Result<(), StoreError> {
        if let Some(reason) = &self.stopped {
            return Err(StoreError::Stopped { folder: self.folder.clone(), reason: reason.clone() });
        }
        let done = work(self);
        self.stopped = done.as_ref().err().map(ToString::to_string);
        done
    }

    fn write_waiting(&mut self) -> Result<(), StoreError> {
        let path = self.folder.join(JOURNAL);
        let next = self.end + self.waiting.len() as u64;
        if next > self.room {
            let room = next + ROOM_BYTES;
            let zeros = vec![0; usize::try_from(room - next).unwrap_or_default()];
            self.file.write_all_at(&zeros, next).map_err(failed("making room in", &path))?;
            self.room = room;
        }
        self.file.write_all_at(&self.waiting, self.end).map_err(failed("writing", &path))?;
        self.end = next;
        self.waiting.clear();
        Ok(())
    }

    fn take_note(&self) -> Result<(), StoreError> {
        let note = Note { number: self.head.number, end: self.end };
        self.note.write_all_at(&note.bytes(), 0).map_err(failed("writing", &self.folder.join(NOTE)))
    }
}

impl Note {
    fn bytes(self) -> [u8; 20] {
        let mut bytes = [0; 20];
        bytes[..8].copy_from_slice(&self.number.to_le_bytes());
        bytes[8..16].copy_from_slice(&self.end.to_le_bytes());
        let sum = crc32fast::hash(&bytes[..16]);
        bytes[16..].copy_from_slice(&sum.to_le_bytes());
        bytes
    }
}

/// Fails if something that was durable is not in what was read.
fn check_complete(folder: &Path, note: &File, read: &Read) -> Result<(), StoreError> {
    let noted = read_note(folder, note)?;
    if noted.number > read.head.number || (noted.number == read.head.number && noted.end > read.end) {
        let what = format!("{} bytes of its journal were durable, but only {} are intact", noted.end, read.end);
        return Err(StoreError::Damaged { folder: folder.to_owned(), what });
    }
    Ok(())
}

/// The intact beginning of a closed journal and, if more was durable, what is wrong. `None` where there is no journal.
pub(super) fn salvage(folder: &Path) -> Result<Option<(Stored, Option<String>)>, StoreError> {
    let path = folder.join(JOURNAL);
    if !path.exists() {
        return Ok(None);
    }
    let note = lock(folder)?;
    let read = read(folder, &File::open(&path).map_err(failed("opening", &path))?)?;
    match check_complete(folder, &note, &read) {
        Ok(()) => Ok(Some((read.stored, None))),
        Err(StoreError::Damaged { what, .. }) => Ok(Some((read.stored, Some(what)))),
        Err(other) => Err(other),
    }
}

/// The file by which a journal is told from a copy of it: it stays the same for its whole life.
pub(super) fn mark_file(folder: &Path) -> PathBuf {
    folder.join(NOTE)
}

/// Takes a journal for what it holds: it is a copy that was made while the original was written to, and its note may be younger
/// than the journal beside it. To be called while it is closed.
pub(super) fn accept_copy(folder: &Path) -> Result<(), StoreError> {
    let path = folder.join(NOTE);
    if !path.exists() {
        return Ok(());
    }
    let note = File::options().write(true).open(&path).map_err(failed("opening", &path))?;
    note.write_all_at(&Note::default().bytes(), 0).map_err(failed("writing", &path))
}

/// Copies the journal in the folder `from` into `to`, which must not exist yet, and syncs the copy. The original may be open, even
/// written to by a process that has not heard yet that it lost it: the copy has everything that was synced before the call.
pub(super) fn copy(from: &Path, to: &Path) -> Result<(), StoreError> {
    std::fs::create_dir(to).map_err(failed("creating", to))?;
    // What was synced is noted first and copied first: the copy may have more than its note says, never less.
    for name in [NOTE, JOURNAL] {
        let (source, target) = (from.join(name), to.join(name));
        std::fs::copy(&source, &target).map_err(failed("copying", &source))?;
        File::open(&target).and_then(|file| file.sync_all()).map_err(failed("syncing", &target))?;
    }
    sync_folder(to)?;
    sync_folder(to.parent().unwrap_or(Path::new(".")))
}

/// Opens the note and locks it.
fn lock(folder: &Path) -> Result<File, StoreError> {
    let path = folder.join(NOTE);
    let options = File::options().read(true).write(true).create(true).truncate(false).open(&path);
    let note = options.map_err(failed("opening", &path))?;
    match note.try_lock() {
        Ok(()) => Ok(note),
        Err(TryLockError::WouldBlock) => Err(StoreError::InUse { folder: folder.to_owned() }),
        Err(TryLockError::Error(error)) => Err(failed("locking", &path)(error)),
    }
}

fn read_note(folder: &Path, note: &File) -> Result<Note, StoreError> {
    let mut bytes = [0; 20];
    let read = note.read_exact_at(&mut bytes, 0);
    let [number, end] =
        [0, 8].map(|at| bytes[at..at + 8].iter().rev().fold(0, |sum, byte| sum << 8 | u64::from(*byte)));
    let note = Note { number, end };
    if read.is_ok() && note.bytes() == bytes {
        return Ok(note);
    }
    Err(StoreError::Damaged { folder: folder.to_owned(), what: format!("its file {NOTE} is unreadable") })
}

/// Writes a whole journal beside the present one and lets it take its place, durably. The file, its end, and its last checksum.
fn put_in_place(folder: &Path, head: Head, stored: &Stored) -> Result<(File, u64, u32), StoreError> {
    let mut bytes = FORMAT.to_vec();
    let head = postcard::to_stdvec(&head).expect("numbers can be written");
    let sum = crc32fast::hash(&head);
    bytes.extend([&[u8::try_from(head.len()).unwrap_or(0)][..], &head, &sum.to_le_bytes()].concat());
    bytes.resize(HEAD_BYTES, 0);
    let Stored { hard, snapshot, entries, memory } = stored.clone();
    let last = frame(
        sum,
        &[Write::Snapshot(snapshot), Write::Entries(entries), Write::Memory(memory), Write::Hard(hard)],
        &mut bytes,
    );
    let (aside, path) = (folder.join(NEW), folder.join(JOURNAL));
    let file = File::options().read(true).write(true).create(true).truncate(true).open(&aside);
    let file = file.map_err(failed("creating", &aside))?;
    file.write_all_at(&bytes, 0).and_then(|()| file.sync_all()).map_err(failed("writing", &aside))?;
    std::fs::rename(&aside, &path).map_err(failed("replacing", &path))?;
    sync_folder(folder)?;
    Ok((file, bytes.len() as u64, last))
}

/// Adds a frame to some bytes; its checksum.
fn frame(before: u32, writes: &[Write], to: &mut Vec<u8>) -> u32 {
    let content = postcard::to_stdvec(writes).expect("plain values of ours have a length and fit in memory");
    let length = u32::try_from(content.len()).expect("a batch is far smaller than 4 GiB").to_le_bytes();
    let sum = sum_of(before, length, &content);
    to.extend(length);
    to.extend(sum.to_le_bytes());
    to.extend(content);
    sum
}

fn sum_of(before: u32, length: [u8; 4], content: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new_with_initial(before);
    hasher.update(&length);
    hasher.update(content);
    hasher.finalize()
}

/// Everything up to the first frame that is not whole.
fn read(folder: &Path, file: &File) -> Result<Read, StoreError> {
    let damaged = |what: &str| StoreError::Damaged { folder: folder.to_owned(), what: what.to_owned() };
    let path = folder.join(JOURNAL);
    let length = file.metadata().map_err(failed("reading", &path))?.len();
    let mut bytes = vec![0; usize::try_from(length).unwrap_or(usize::MAX)];
    file.read_exact_at(&mut bytes, 0).map_err(failed("reading", &path))?;
    if bytes.starts_with(FORMATS) && !bytes.starts_with(FORMAT) {
        let named = |format: &[u8]| String::from_utf8_lossy(format).into_owned();
        let (found, known) = (named(&bytes[..FORMAT.len().min(bytes.len())]), named(FORMAT));
        return Err(StoreError::OtherFormat { folder: folder.to_owned(), found, known });
    }
    let head = bytes.get(..HEAD_BYTES).and_then(|head| head.strip_prefix(FORMAT.as_slice()));
    let (size, rest) = head.and_then(<[u8]>::split_first).ok_or_else(|| damaged("its journal has no header"))?;
    let (head, rest) = rest.split_at_checked(usize::from(*size)).ok_or_else(|| damaged("its header is cut off"))?;
    let sum = crc32fast::hash(head);
    if rest.get(..4) != Some(&sum.to_le_bytes()) {
        return Err(damaged("the header of its journal is unreadable"));
    }
    let head: Head =
        postcard::from_bytes(head).map_err(|_| damaged("the header of its journal is of another version"))?;
    let (mut stored, mut end, mut last) = (Stored::empty(), HEAD_BYTES, sum);
    while let Some((content, sum)) = next_frame(&bytes[end..], last) {
        // It is whole, so it is what was written.
        let writes: Vec<Write> =
            postcard::from_bytes(content).map_err(|_| damaged("its journal was written by another version"))?;
        stored.write(&writes);
        end += FRAME_HEAD_BYTES + content.len();
        last = sum;
    }
    if end == HEAD_BYTES {
        return Err(damaged("the first frame of its journal is unreadable"));
    }
    Ok(Read { head, stored, end: end as u64, last })
}

/// The content of the frame that begins here and its checksum, if it is whole.
fn next_frame(bytes: &[u8], before: u32) -> Option<(&[u8], u32)> {
    let (length, rest) = bytes.split_first_chunk::<4>()?;
    let (sum, rest) = rest.split_first_chunk::<4>()?;
    let content = rest.get(..usize::try_from(u32::from_le_bytes(*length)).ok()?)?;
    let expected = sum_of(before, *length, content);
    (!content.is_empty() && u32::from_le_bytes(*sum) == expected).then_some((content, expected))
}

fn sync_folder(folder: &Path) -> Result<(), StoreError> {
    File::open(folder).and_then(|folder| folder.sync_all()).map_err(failed("syncing", folder))
}

fn failed(doing: &'static str, path: &Path) -> impl Fn(io::Error) -> StoreError {
    move |error| StoreError::Io { path: path.to_owned(), doing, reason: error.to_string() }
}

#[cfg(test)]
mod tests {
    use cluster_engine::replica::{EntryBody, HardState, LogEntry, SnapshotImage, Voters};

    use super::*;

    const ME: VoterId = VoterId(4);

    fn entry(index: u64) -> Write {
        Write::Entries(vec![LogEntry { index, term: 1, body: EntryBody::Data(vec![7; 90].into()) }])
    }

    fn first() -> Stored {
        Stored::first(Voters::new(&[4], &[]), vec![1, 2, 3])
    }

    /// A journal with entries 2 to 6, each synced by itself; where each frame ends.
    fn journal(folder: &Path) -> Vec<u64> {
        let mut journal = Journal::create(folder, ME, &first()).expect("created");
        let mut ends = vec![journal.end];
        for index in 2..=6 {
            journal.add(&[entry(index)]).and_then(|()| journal.sync()).expect("written");
            ends.push(journal.end);
        }
        ends
    }

    fn last(folder: &Path) -> Result<u64, StoreError> {
        Journal::open(folder).map(|opened| opened.expect("there is one").2.last_index())
    }

    #[test]
    fn what_was_safe_and_is_unreadable_is_damage() {
        let folder = tempfile::tempdir().expect("a folder");
        let folder = folder.path();
        let ends = journal(folder);
        let path = folder.join(JOURNAL);
        let whole = std::fs::read(&path).expect("there");
        for at in (0..usize::try_from(ends[5]).expect("small")).step_by(7) {
            let mut bytes = whole.clone();
            bytes[at] ^= 0x10;
            std::fs::write(&path, &bytes).expect("damaged");
            match last(folder) {
                Err(StoreError::Damaged { .. }) => {}
                // The header has room that nobody looks at.
                Ok(6) if at < HEAD_BYTES => {}
                other => panic!("byte {at}: {other:?}"),
            }
        }
        std::fs::write(&path, &whole).expect("mended");
        assert_eq!(last(folder), Ok(6));
    }

    #[test]
    fn what_a_power_failure_left_in_pieces_is_cut_off_and_never_comes_back() {
        let folder = tempfile::tempdir().expect("a folder");
        let folder = folder.path();
        let ends = journal(folder);
        let path = folder.join(JOURNAL);
        // Nobody was told that entry 4 and what follows is safe; a part of entry 4 is not there, and the rest is.
        let mut bytes = std::fs::read(&path).expect("there");
        let torn = usize::try_from(ends[2]).expect("small") + 20;
        bytes[torn..torn + 9].fill(0);
        std::fs::write(&path, &bytes).expect("torn");
        let note = Note { number: 1, end: ends[2] };
        std::fs::write(folder.join(NOTE), note.bytes()).expect("noted");
        let (mut journal, voter, stored) = Journal::open(folder).expect("opened").expect("there");
        assert_eq!((voter, stored.last_index()), (ME, 3));
        // An entry of the same length takes the place of the torn one: what stands behind it is of another life.
        journal.add(&[entry(4)]).and_then(|()| journal.sync()).expect("written");
        drop(journal);
        assert_eq!(last(folder), Ok(4));
    }

    #[test]
    fn a_snapshot_begins_a_new_file_and_a_crash_on_the_way_changes_nothing() {
        let folder = tempfile::tempdir().expect("a folder");
        let folder = folder.path();
        journal(folder);
        std::fs::write(folder.join(NEW), b"half of a snap").expect("left over");
        let (mut journal, _, mut expected) = Journal::open(folder).expect("opened").expect("there");
        let image = SnapshotImage { index: 5, term: 1, voters: Voters::new(&[4], &[]), data: vec![9; 70_000].into() };
        let hard = Write::Hard(HardState { term: 1, vote: 4, commit: 6 });
        // What waits goes before it.
        for batch in [vec![entry(7)], vec![Write::Compact(image), hard], vec![entry(8)]] {
            journal.add(&batch).expect("added");
            expected.write(&batch);
        }
        journal.sync().expect("synced");
        assert_eq!(Journal::open(folder).map(|_| ()), Err(StoreError::InUse { folder: folder.to_owned() }));
        drop(journal);
        assert_eq!(Journal::open(folder).expect("opened").expect("there").2, expected);
        // The file before the snapshot, put back.
        let old = tempfile::tempdir().expect("a folder");
        self::journal(old.path());
        std::fs::copy(old.path().join(JOURNAL), folder.join(JOURNAL)).expect("put back");
        assert!(matches!(last(folder), Err(StoreError::Damaged { .. })));
        accept_copy(folder).expect("accepted");
        assert_eq!(last(folder), Ok(6));
    }
}
