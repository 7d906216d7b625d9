//! The store: trees of records, what is atomic, what is refused, and the hive in it.

#![cfg(feature = "store")]

use std::path::Path;

use clusreg::store::{
    Db, HIVE_TREE, HiveStore, MAX_RECORD_KEY_BYTES, MAX_TREE_NAME_BYTES, Record, StoreError, TreeOp,
};
use clusreg::{FileTime, Hive, limits};
use proptest::prelude::*;
use tempfile::TempDir;
use wolfden_api::registry::{Batch, Value};

use crate::strategies;

fn temp_dir() -> TempDir {
    tempfile::tempdir().expect("temp dir")
}

fn open_db(folder: &TempDir) -> Db {
    Db::open(folder.path().join("store")).expect("opens")
}

fn record_keys(records: Result<Vec<Record>, StoreError>) -> Vec<String> {
    records
        .expect("reads")
        .into_iter()
        .map(|(key, _)| String::from_utf8(key).expect("valid UTF-8"))
        .collect()
}

#[test]
fn trees_are_isolated_and_ordered_by_key() {
    let folder = temp_dir();
    let db = open_db(&folder);
    let puts: Vec<TreeOp> =
        [("log", "b"), ("log", "a"), ("lo", "ga"), ("log", ""), ("logs", "x"), ("log", "ab")]
            .map(|(tree, key)| TreeOp::put(tree, key, key))
            .into();
    db.commit(&puts).expect("writes");
    assert_eq!(record_keys(db.scan("log")), ["", "a", "ab", "b"]);
    assert_eq!(record_keys(db.scan("lo")), ["ga"]);
    assert_eq!(record_keys(db.scan("nothing")), [""; 0]);
    assert_eq!(db.get("log", b"ab"), Ok(Some(b"ab".to_vec())));
    assert_eq!(db.get("log", b"c"), Ok(None));
    db.commit(&[TreeOp::delete("log", "a"), TreeOp::delete("log", "never there")]).expect("writes");
    assert_eq!(record_keys(db.scan("log")), ["", "ab", "b"]);
}

#[test]
fn records_of_all_sizes_survive_being_replaced_and_reopened() {
    let folder = temp_dir();
    let bytes = |size: usize, seed: u8| {
        (0..size).map(|index| (index as u8).wrapping_mul(31) ^ seed).collect::<Vec<u8>>()
    };
    let sizes = [0, 1, 3071, 3072, 3073, 6144, 100_000, 1, 2 << 20, 5000, 0];
    for (round, size) in sizes.into_iter().enumerate() {
        let db = open_db(&folder);
        if round > 0 {
            assert_eq!(
                db.get("t", b"k"),
                Ok(Some(bytes(sizes[round - 1], round as u8 - 1))),
                "round {round}"
            );
        }
        db.commit(&[TreeOp::put("t", "k", bytes(size, round as u8))]).expect("writes");
        assert_eq!(db.get("t", b"k"), Ok(Some(bytes(size, round as u8))), "round {round}");
        assert_eq!(db.scan("t").map(|records| records.len()), Ok(1));
    }
}

#[test]
fn last_operation_on_a_record_wins() {
    let folder = temp_dir();
    let db = open_db(&folder);
    let large = vec![1; 10_000];
    db.commit(&[TreeOp::put("t", "k", large.clone()), TreeOp::put("t", "k", "x")]).expect("writes");
    assert_eq!(db.get("t", b"k"), Ok(Some(b"x".to_vec())));
    db.commit(&[TreeOp::delete("t", "k"), TreeOp::put("t", "k", large.clone())]).expect("writes");
    assert_eq!(db.get("t", b"k"), Ok(Some(large.clone())));
    db.commit(&[TreeOp::put("t", "k", large), TreeOp::delete("t", "k")]).expect("writes");
    assert_eq!(db.get("t", b"k"), Ok(None));
}

#[test]
fn sizes_are_limited_and_a_refused_write_leaves_nothing() {
    let folder = temp_dir();
    let db = open_db(&folder);
    let long = |bytes: usize| "n".repeat(bytes);
    db.commit(&[TreeOp::put(long(MAX_TREE_NAME_BYTES), long(MAX_RECORD_KEY_BYTES), "x")])
        .expect("just fits");
    for bad in [
        TreeOp::put("", "k", "x"),
        TreeOp::put(long(MAX_TREE_NAME_BYTES + 1), "k", "x"),
        TreeOp::put("t", long(MAX_RECORD_KEY_BYTES + 1), "x"),
        TreeOp::put("t", "k", vec![0; clusreg::store::MAX_RECORD_BYTES + 1]),
    ] {
        let result = db.commit(&[TreeOp::put("t", "good", "x"), bad]);
        assert!(matches!(result, Err(StoreError::BadSize { .. })), "{result:?}");
    }
    assert_eq!(db.get("t", b"good"), Ok(None));
    db.commit(&[TreeOp::put("t", "good", "x")]).expect("a refusal does not stop the store");
}

#[test]
fn open_store_is_locked_until_the_last_handle_drops() {
    let folder = temp_dir();
    let path = folder.path().join("store");
    let db = open_db(&folder);
    assert_eq!(Db::open(&path).map(|_| ()), Err(StoreError::InUse { folder: path.clone() }));
    let copy = db.clone();
    drop(db);
    assert_eq!(Db::open(&path).map(|_| ()), Err(StoreError::InUse { folder: path.clone() }));
    drop(copy);
    Db::open(&path).expect("the lock is released");
}

#[test]
fn folders_that_cannot_be_used_are_named() {
    let folder = temp_dir();
    let file = folder.path().join("file");
    std::fs::write(&file, "x").expect("writes");
    for path in [file.clone(), file.join("below")] {
        let error = Db::open(&path).expect_err("the path is not a folder");
        assert!(matches!(error, StoreError::Io { .. }), "{error:?}");
        assert!(error.to_string().contains(path.to_str().expect("valid UTF-8")), "{error}");
    }
}

fn sample_batch() -> Batch {
    Batch::at("")
        .set_value("ClusterName", Value::sz("wolf"))
        .create_key("Groups\\G1")
        .set_value("Name", Value::sz("SQL"))
        .create_key("Groups\\G2\\Parameters")
        .set_value("Big", Value::binary(vec![7; limits::MAX_VALUE_BYTES]))
}

fn reopen(folder: &TempDir) -> (HiveStore, Hive) {
    HiveStore::open(open_db(folder)).expect("store is intact")
}

#[test]
fn hive_survives_reopening() {
    let folder = temp_dir();
    let (mut store, mut hive) = reopen(&folder);
    assert_eq!(hive, Hive::new());
    hive.apply(&sample_batch(), FileTime(3)).expect("valid input");
    store.commit(&hive, &[]).expect("commits");
    drop(store);
    let (mut store, mut read) = reopen(&folder);
    assert_eq!(read, hive);
    assert_eq!(read.bytes(), hive.bytes());
    let second_batch = Batch::at("")
        .delete_tree("groups\\g1")
        .create_key("GROUPS\\g1\\new")
        .delete_tree("Groups\\G2");
    read.apply(&second_batch, FileTime(4)).expect("valid input");
    store.commit(&read, &[]).expect("commits");
    drop(store);
    let (mut store, found) = reopen(&folder);
    assert_eq!(found, read);
    assert_eq!(
        found.key("GROUPS\\G1\\NEW").map(|key| key.path()),
        Some("Groups\\g1\\new".to_owned())
    );
    store.commit(&Hive::new(), &[]).expect("commits");
    assert_eq!(record_keys(store.db().scan(HIVE_TREE)), ["s"]);
    drop(store);
    assert_eq!(reopen(&folder).1, Hive::new());
}

#[test]
fn extra_records_are_committed_with_the_hive() {
    let folder = temp_dir();
    let (mut store, mut hive) = reopen(&folder);
    hive.apply(&sample_batch(), FileTime(3)).expect("valid input");
    store.commit(&hive, &[TreeOp::put("raft", "applied", "17")]).expect("commits");
    hive.apply(&Batch::at("").create_key("New"), FileTime(4)).expect("valid input");
    store.commit(&hive, &[TreeOp::put("raft", "applied", "18")]).expect("commits");
    drop(store);
    let (store, read) = reopen(&folder);
    assert_eq!(read, hive);
    assert_eq!(store.db().get("raft", b"applied"), Ok(Some(b"18".to_vec())));
}

#[track_caller]
fn assert_damaged(folder: &TempDir, part: &str) {
    let error =
        Db::open(folder.path().join("store")).and_then(HiveStore::open).expect_err("damaged");
    assert!(
        matches!(&error, StoreError::Damaged { reason, .. } if reason.contains(part)),
        "{error}"
    );
    let text = error.to_string();
    assert!(text.contains("store"), "{text}");
}

#[test]
fn a_hive_with_a_part_missing_or_changed_is_refused() {
    for (ops, part) in [
        (vec![TreeOp::delete(HIVE_TREE, "kGROUPS\\G1")], "a part of the hive is missing"),
        (vec![TreeOp::delete(HIVE_TREE, "s")], "a part of the hive is missing"),
        (vec![TreeOp::put(HIVE_TREE, "s", "short")], "the digest of the hive"),
        (vec![TreeOp::put(HIVE_TREE, "kGROUPS", [0xFF])], "a key of the hive"),
        (vec![TreeOp::put(HIVE_TREE, "kX", b"\x01Y\x00\x00")], "a key of the hive"),
        (vec![TreeOp::put(HIVE_TREE, "kX", b"\x01X\x00\x00")], "a part of the hive is missing"),
        (vec![TreeOp::put(HIVE_TREE, "?", "")], "a key of the hive"),
    ] {
        let folder = temp_dir();
        let (mut store, mut hive) = reopen(&folder);
        hive.apply(&sample_batch(), FileTime(3)).expect("valid input");
        store.commit(&hive, &[]).expect("commits");
        store.db().commit(&ops).expect("writes");
        drop(store);
        assert_damaged(&folder, part);
    }
}

#[test]
fn a_store_that_lost_everything_is_not_taken_for_a_new_one() {
    let removed = |file: &Path| std::fs::remove_file(file).expect("removes");
    let emptied = |file: &Path| std::fs::write(file, "").expect("writes");
    for corrupt in [removed as fn(&Path), emptied] {
        let folder = temp_dir();
        drop(reopen(&folder));
        corrupt(&folder.path().join("store").join("db"));
        assert_damaged(&folder, "missing or empty");
    }
    let folder = temp_dir();
    drop(reopen(&folder));
    std::fs::write(folder.path().join("store").join("db"), vec![0; 1 << 20]).expect("writes");
    assert_damaged(&folder, "gone");
}

#[test]
fn a_store_of_another_format_is_refused() {
    let folder = temp_dir();
    drop(open_db(&folder));
    std::fs::write(folder.path().join("store").join("store.format"), "wolfden store 2\n")
        .expect("writes");
    let error = Db::open(folder.path().join("store")).expect_err("another format");
    assert!(
        error
            .to_string()
            .contains("\"wolfden store 2\" and this program knows \"wolfden store 1\""),
        "{error}"
    );
}

#[test]
fn interrupted_setup_is_repeated() {
    let folder = temp_dir();
    drop(open_db(&folder));
    std::fs::remove_file(folder.path().join("store").join("store.format")).expect("removes");
    drop(reopen(&folder));
    assert!(folder.path().join("store").join("store.format").exists());
}

#[test]
fn rolled_back_store_is_refused() {
    let folder = temp_dir();
    let (mut store, mut hive) = reopen(&folder);
    hive.apply(&sample_batch(), FileTime(3)).expect("valid input");
    store.commit(&hive, &[]).expect("commits");
    let (path, earlier) = (folder.path().join("store"), folder.path().join("earlier"));
    assert!(
        std::process::Command::new("cp")
            .arg("-r")
            .args([&path, &earlier])
            .status()
            .expect("cp exists")
            .success()
    );
    hive.apply(&Batch::at("").create_key("Later"), FileTime(4)).expect("valid input");
    store.commit(&hive, &[]).expect("commits");
    drop(store);
    let flush_count = std::fs::read(path.join("store.flushed")).expect("reads");
    std::fs::rename(&earlier, folder.path().join("now")).expect("renames");
    std::fs::remove_dir_all(&path).expect("removes");
    std::fs::rename(folder.path().join("now"), &path).expect("renames");
    assert!(
        Db::open(&path).and_then(HiveStore::open).is_ok(),
        "with its own flush count the old store opens"
    );
    std::fs::write(path.join("store.flushed"), flush_count).expect("writes");
    assert_damaged(&folder, "2 writes were flushed and only 1 are there");
    std::fs::write(path.join("store.flushed"), "short").expect("writes");
    assert_damaged(&folder, "store.flushed is unreadable");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn reopening_gives_what_was_committed(rounds in prop::collection::vec(prop::collection::vec(strategies::root_batch(), 1..4), 1..5)) {
        let folder = temp_dir();
        let mut hive = Hive::new();
        for (round, batches) in rounds.iter().enumerate() {
            let (mut store, found) = reopen(&folder);
            prop_assert_eq!(&found, &hive);
            for batch in batches {
                let _ = hive.apply(batch, FileTime(round as u64 + 1));
                store.commit(&hive, &[]).expect("commits");
            }
        }
        prop_assert_eq!(reopen(&folder).1, hive);
    }

    #[test]
    fn trees_behave_like_a_map(writes in prop::collection::vec(prop::collection::vec((0..2u8, "[ab]{0,3}", prop::option::of(0..9000usize)), 1..6), 1..12)) {
        let folder = temp_dir();
        let mut model = std::collections::BTreeMap::new();
        let mut db = open_db(&folder);
        for (round, ops) in writes.iter().enumerate() {
            let tree = |tree: &u8| format!("t{tree}");
            let ops: Vec<TreeOp> = ops.iter().map(|(in_tree, key, size)| TreeOp {
                tree: tree(in_tree),
                key: key.as_bytes().to_vec(),
                value: size.map(|size| vec![round as u8; size]),
            }).collect();
            db.commit(&ops).expect("writes");
            for op in ops {
                match op.value {
                    Some(value) => model.insert((op.tree, op.key), value),
                    None => model.remove(&(op.tree, op.key)),
                };
            }
            if round % 4 == 3 {
                drop(db);
                db = open_db(&folder);
            }
            let all = ["t0", "t1"].into_iter().flat_map(|tree| {
                db.scan(tree).expect("reads").into_iter().map(move |(key, value)| ((tree.to_owned(), key), value))
            });
            prop_assert!(all.eq(model.clone()));
        }
    }
}

/// Until it calls exec, a child has a copy of every descriptor, and with it any lock.
#[test]
fn store_can_be_reopened_while_other_threads_start_programs() {
    let folder = temp_dir();
    let is_done = std::sync::atomic::AtomicBool::new(false);
    let result = std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                while !is_done.load(std::sync::atomic::Ordering::Relaxed) {
                    std::process::Command::new("true").status().expect("runs");
                }
            });
        }
        let result = (0..60).try_for_each(|_| Db::open(folder.path()).map(drop));
        is_done.store(true, std::sync::atomic::Ordering::Relaxed);
        result
    });
    assert_eq!(result, Ok(()));
}
