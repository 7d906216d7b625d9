//! Damaged stores: truncated, bit-flipped, overwritten. Opening one yields a store or an error with
//! a remedy, never a panic or a hang. A recovered hive is the last one committed, whereas sled
//! alone silently reverts to an earlier state.

#![cfg(feature = "store")]

use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::time::Duration;

use clusreg::store::{Db, HiveStore, StoreError, TreeOp};
use clusreg::{FileTime, Hive};
use wolfden_api::registry::{Batch, Value};

const COMMITS: u64 = 30;
/// Far more than an open takes; a store that takes longer hangs.
const OPEN_TIMEOUT: Duration = Duration::from_secs(20);

fn batch_for_step(number: u64) -> Batch {
    Batch::at("")
        .set_value("Step", Value::qword(number))
        .create_key(format!("Keys\\{}", number % 7))
        .set_value("Data", Value::binary(vec![number as u8; 1000 * (number as usize % 9)]))
}

/// A store that was written to for a while, and the hive it holds.
fn create_valid_store(folder: &Path) -> Hive {
    let (mut store, mut hive) =
        HiveStore::open(Db::open(folder).expect("opens")).expect("store is intact");
    for number in 1..=COMMITS {
        hive.apply(&batch_for_step(number), FileTime(number)).expect("valid input");
        store
            .commit(&hive, &[TreeOp::put("log", number.to_be_bytes(), vec![1; 500])])
            .expect("commits");
    }
    hive
}

fn copy_folder(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).expect("creates");
    for entry in std::fs::read_dir(from).expect("reads") {
        let entry = entry.expect("reads");
        let target = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy_folder(&entry.path(), &target);
        } else {
            std::fs::copy(entry.path(), target).expect("copies");
        }
    }
}

fn files_in(folder: &Path) -> Vec<PathBuf> {
    let entries =
        std::fs::read_dir(folder).expect("reads").map(|entry| entry.expect("reads").path());
    entries.filter(|path| path.is_file()).collect()
}

/// Opens, reads everything, writes once more.
fn open_read_and_write(folder: &Path) -> Result<Hive, StoreError> {
    let (mut store, hive) = HiveStore::open(Db::open(folder)?)?;
    store.db().scan("log")?;
    let mut newer = hive.clone();
    newer.apply(&batch_for_step(COMMITS + 1), FileTime(99)).expect("valid input");
    store.commit(&newer, &[])?;
    Ok(hive)
}

/// Opens and uses the store, and retries once on an error: a damaged store must not pass as intact
/// the second time.
fn open_read_and_write_with_retry(folder: &Path) -> Result<Hive, StoreError> {
    let first = open_read_and_write(folder);
    if first.is_err() {
        assert!(
            open_read_and_write(folder).is_err(),
            "refused at first, and accepted on the second attempt: {first:?}"
        );
    }
    first
}

#[derive(Debug, Default, Clone, Copy)]
struct OutcomeCounts {
    intact: usize,
    refused: usize,
}

/// Uses a damaged copy on a thread of its own, so that a hang or panic is caught, and counts the
/// outcome.
#[track_caller]
fn check_corrupt_store(folder: &Path, committed: &Hive, damage: &str, counts: &mut OutcomeCounts) {
    let (sender, receiver) = mpsc::channel();
    let path = folder.to_owned();
    let thread = std::thread::spawn(move || sender.send(open_read_and_write_with_retry(&path)));
    match receiver.recv_timeout(OPEN_TIMEOUT) {
        Ok(Ok(hive)) if hive == *committed => counts.intact += 1,
        Ok(Ok(_)) => {
            panic!("{damage}: the hive that came back is not the one that was committed last")
        }
        Ok(Err(error)) => {
            let text = error.to_string();
            assert!(
                text.contains(folder.to_str().expect("valid UTF-8")),
                "{damage}: no folder in: {text}"
            );
            assert!(
                matches!(
                    error,
                    StoreError::Damaged { .. }
                        | StoreError::OtherFormat { .. }
                        | StoreError::Io { .. }
                ),
                "{damage}: {error:?}"
            );
            counts.refused += 1;
        }
        Err(mpsc::RecvTimeoutError::Timeout) => panic!("{damage}: the store hangs"),
        Err(mpsc::RecvTimeoutError::Disconnected) => panic!("{damage}: the store panicked"),
    }
    let _ = thread.join();
}

/// Damages each file of a fresh copy in the given way at many places.
fn corrupt_at_many_offsets(
    name: &str,
    offset_count: usize,
    damage: fn(&mut Vec<u8>, usize),
) -> OutcomeCounts {
    let folder = tempfile::tempdir().expect("temp dir");
    let good = folder.path().join("good");
    let committed = create_valid_store(&good);
    let mut counts = OutcomeCounts::default();
    for file in files_in(&good) {
        let content = std::fs::read(&file).expect("reads");
        // Most of a large file is unused: look at its used part in detail, and at the rest in few
        // places.
        let used = content.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
        let step = (used / offset_count).max(1);
        for offset in (0..used).step_by(step).chain([content.len().saturating_sub(1)]) {
            let bad = folder.path().join("bad");
            copy_folder(&good, &bad);
            let mut content = content.clone();
            damage(&mut content, offset);
            std::fs::write(bad.join(file.file_name().expect("a file")), content).expect("writes");
            check_corrupt_store(
                &bad,
                &committed,
                &format!("{name} of {file:?} at {offset}"),
                &mut counts,
            );
            std::fs::remove_dir_all(&bad).expect("removes");
        }
    }
    println!("{name}: {counts:?}");
    counts
}

#[test]
fn undamaged_copies_open_intact() {
    let counts = corrupt_at_many_offsets("no damage", 2, |_, _| {});
    assert!(counts.intact > 0 && counts.refused == 0, "{counts:?}");
}

#[test]
fn truncated_files_are_recovered_or_refused() {
    let counts = corrupt_at_many_offsets("cut", 60, |content, offset| content.truncate(offset));
    assert!(counts.refused > 0, "{counts:?}");
}

#[test]
fn flipped_bits_are_recovered_or_refused() {
    let counts = corrupt_at_many_offsets("flip", 150, |content, offset| {
        if let Some(byte) = content.get_mut(offset) {
            *byte ^= 0x41;
        }
    });
    assert!(counts.refused > 0, "{counts:?}");
}

#[test]
fn overwritten_ranges_are_recovered_or_refused() {
    let counts = corrupt_at_many_offsets("garbage", 80, |content, offset| {
        for (index, byte) in content.iter_mut().skip(offset).take(700).enumerate() {
            *byte = (index as u8).wrapping_mul(167) | 0x80;
        }
    });
    assert!(counts.refused > 0, "{counts:?}");
}

#[test]
fn zeroed_ranges_are_recovered_or_refused() {
    let counts = corrupt_at_many_offsets("zeroes", 60, |content, offset| {
        content.iter_mut().skip(offset).take(5000).for_each(|byte| *byte = 0);
    });
    assert!(counts.refused > 0, "{counts:?}");
}
