//! Simulates power loss by rolling back unsynced writes. `preload_shim.c`, preloaded into a node's
//! processes, saves the previous content in undo logs; after the processes are killed it is
//! restored here.
//!
//! A real disk will have persisted an unknown part of the writes. So each page, and the file
//! length, is randomly either rolled back to the last sync or kept.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use wolfden_sim::rng::Rng;

/// The unit that a disk writes atomically.
const PAGE_BYTES: u64 = 4096;
/// The header of an undo record: offset, length and previous file size, 8 bytes each.
const HEADER_BYTES: usize = 24;

/// How much of the unsynced data is lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LossMode {
    /// Everything that was not synced.
    All,
    /// Some pages of it.
    RandomPages,
}

/// The previous content of a file range.
struct UndoRecord {
    offset: u64,
    bytes: Vec<u8>,
    file_size: u64,
}

/// Applies the undo logs in `undo_dir` to the files below `folders` and deletes the logs. Returns
/// the number of files affected.
///
/// # Errors
/// When a file cannot be read or written.
pub(crate) fn roll_back(
    undo_dir: &Path,
    folders: &[PathBuf],
    loss: LossMode,
    rng: &mut Rng,
) -> io::Result<usize> {
    let files = undo_logs(undo_dir, folders)?;
    for (undo_log, file) in &files {
        roll_back_file(file, &parse_undo_log(&fs::read(undo_log)?), loss, rng)?;
    }
    // The remaining logs belong to deleted files.
    for undo_log in fs::read_dir(undo_dir)? {
        fs::remove_file(undo_log?.path())?;
    }
    Ok(files.len())
}

/// Each undo log with the file below `folders` that it belongs to.
///
/// # Errors
/// When the logs cannot be read.
pub(crate) fn undo_logs(logs: &Path, folders: &[PathBuf]) -> io::Result<Vec<(PathBuf, PathBuf)>> {
    let mut files = BTreeMap::new();
    folders.iter().for_each(|folder| collect_files(folder, &mut files));
    let logs: io::Result<Vec<PathBuf>> =
        fs::read_dir(logs)?.map(|entry| Ok(entry?.path())).collect();
    let file_of = |undo_log: &PathBuf| files.get(undo_log.file_name()?.to_str()?).cloned();
    Ok(logs?
        .into_iter()
        .filter_map(|undo_log| file_of(&undo_log).map(|file| (undo_log, file)))
        .collect())
}

/// Collects the regular files below a folder, keyed by device and inode, which is how undo logs are
/// named.
fn collect_files(folder: &Path, files: &mut BTreeMap<String, PathBuf>) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let Ok(metadata) = entry.metadata() else { continue };
        if metadata.is_dir() {
            collect_files(&entry.path(), files);
        } else if metadata.is_file() {
            files.insert(format!("{:x}-{:x}", metadata.dev(), metadata.ino()), entry.path());
        }
    }
}

/// Parses an undo log. A torn last record is ignored, because its write never happened.
fn parse_undo_log(mut rest: &[u8]) -> Vec<UndoRecord> {
    let mut records = Vec::new();
    while let Some((head, after)) = rest.split_at_checked(HEADER_BYTES) {
        let number = |offset: usize| {
            head[offset..offset + 8].iter().rev().fold(0, |sum, byte| sum << 8 | u64::from(*byte))
        };
        let length = usize::try_from(number(8)).unwrap_or(usize::MAX);
        let Some((bytes, after)) = after.split_at_checked(length) else { break };
        records.push(UndoRecord {
            offset: number(0),
            bytes: bytes.to_vec(),
            file_size: number(16),
        });
        rest = after;
    }
    records
}

fn roll_back_file(
    path: &Path,
    records: &[UndoRecord],
    loss: LossMode,
    rng: &mut Rng,
) -> io::Result<()> {
    let Some(first) = records.first() else { return Ok(()) };
    let file = File::options().read(true).write(true).open(path)?;
    let length = file.metadata()?.len();
    let mut chosen: BTreeMap<u64, bool> = BTreeMap::new();
    let mut is_lost = |page: u64| {
        loss == LossMode::All || *chosen.entry(page).or_insert_with(|| rng.chance_permille(500))
    };
    // If the new length is persisted but the appended data is not, that range reads as zeros.
    let appended = vec![0; usize::try_from(length.saturating_sub(first.file_size)).unwrap_or(0)];
    let appended =
        UndoRecord { offset: first.file_size, bytes: appended, file_size: first.file_size };
    for record in records.iter().rev().chain(std::iter::once(&appended)) {
        let mut offset = record.offset;
        let mut rest = record.bytes.as_slice();
        while !rest.is_empty() {
            let chunk_len =
                usize::try_from(PAGE_BYTES - offset % PAGE_BYTES).unwrap_or(1).min(rest.len());
            let (part, after) = rest.split_at(chunk_len);
            if is_lost(offset / PAGE_BYTES) {
                file.write_all_at(part, offset)?;
            }
            offset += part.len() as u64;
            rest = after;
        }
    }
    file.set_len(if is_lost(u64::MAX) { first.file_size } else { length.max(first.file_size) })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::process::{Command, Stdio};

    use super::*;
    use crate::preload_shim::Shim;

    /// Writes with `dd`, which syncs only if `conversion` is `,fsync`.
    fn write(shim: &Shim, file: &Path, byte: char, count: usize, offset: u64, conversion: &str) {
        let mut command = Command::new("dd");
        command.args([
            &format!("bs={count}"),
            "iflag=fullblock",
            &format!("seek={offset}"),
            "oflag=seek_bytes",
            "status=none",
        ]);
        command.args([format!("conv=notrunc{conversion}"), format!("of={}", file.display())]);
        shim.load(&mut command, "n1");
        let mut child = command.stdin(Stdio::piped()).spawn().expect("dd is part of every system");
        let input = child.stdin.take().expect("the stream is piped");
        io::Write::write_all(&mut { input }, byte.to_string().repeat(count).as_bytes())
            .expect("the receiver accepts the bytes");
        assert!(child.wait().expect("the child process can be awaited").success());
    }

    #[test]
    fn rolls_back_only_unsynced_writes() {
        let folder = tempfile::tempdir().expect("a temporary folder can be created");
        let files = folder.path().canonicalize().expect("the path exists").join("files");
        fs::create_dir_all(&files).expect("the folder can be created");
        let shim = Shim::compile(&folder.path().join("shim"), &files, &["n1".to_owned()]);
        let (old, new) = (files.join("old"), files.join("new"));
        let read = |file: &Path| fs::read_to_string(file).expect("text");
        let cut_power = |loss, seed| {
            roll_back(
                &shim.undo_log_dir("n1"),
                std::slice::from_ref(&files),
                loss,
                &mut Rng::new(seed),
            )
            .expect("the writes can be rolled back")
        };

        write(&shim, &old, 'a', 5000, 0, ",fsync");
        assert_eq!(
            (cut_power(LossMode::All, 1), read(&old)),
            (0, "a".repeat(5000)),
            "synced data survives"
        );
        let change = || {
            write(&shim, &old, 'b', 10, 100, "");
            write(&shim, &old, 'c', 10, 105, "");
            write(&shim, &old, 'd', 20, 4990, "");
            write(&shim, &new, 'e', 10, 0, "");
        };
        change();
        assert_eq!(cut_power(LossMode::All, 1), 2);
        assert_eq!((read(&old), read(&new)), ("a".repeat(5000), String::new()));

        // Each page, and the length, is either old or new.
        let mut outcomes = BTreeSet::new();
        for seed in 0..40 {
            change();
            cut_power(LossMode::RandomPages, seed);
            let text = read(&old);
            let (first, second) = text.split_at(4096);
            let is_first_new =
                first == format!("{}bbbbbcccccccccc{}", "a".repeat(100), "a".repeat(3981));
            let is_second_new = second.trim_end_matches(['d', '\0']).len() < 904;
            assert!(is_first_new || first == "a".repeat(4096), "{first}");
            assert!(text.len() == 5000 || text.len() == 5010);
            outcomes.insert((is_first_new, is_second_new, text.len()));
            write(&shim, &old, 'a', 5000, 0, ",fsync");
            fs::File::options()
                .write(true)
                .open(&old)
                .and_then(|file| file.set_len(5000))
                .expect("the file can be truncated");
        }
        assert_eq!(outcomes.len(), 8, "{outcomes:?}");

        shim.set_fake_sync("n1", true);
        write(&shim, &old, 'f', 5000, 0, ",fsync");
        assert_eq!(
            (cut_power(LossMode::All, 1), read(&old)),
            (1, "a".repeat(5000)),
            "faked syncs lose data"
        );
    }
}
