//! The device step by step: torn copies, crashes during acquisition, suspended processes, and
//! cleanup.

use wolfden_engine::replica::{EntryBody, HardState, LogEntry, RaftSnapshot, Voters, Write};

use wolfden_api::Time;

use super::*;

const VOTER: VoterId = VoterId(9);
const NODE: NodeId = NodeId(1);
/// A journal truncated to this length keeps its header but loses its records.
const TORN_BYTES: u64 = 1000;

fn temp_device() -> (tempfile::TempDir, Device) {
    let folder = tempfile::tempdir().expect("temp dir");
    let device = Device::new(
        folder.path().join("q"),
        StoragePath::for_node(folder.path()),
        Owner::default(),
    );
    (folder, device)
}

/// A batch after which the log ends at `index`.
fn batch(index: u64) -> Vec<Write> {
    let hard = Write::HardState(HardState { term: 1, vote: 9, commit: index });
    if index == 1 {
        let snapshot = RaftSnapshot {
            index: 1,
            term: 1,
            voters: Voters::new(&[9], &[]),
            data: vec![7; 5000].into(),
        };
        return vec![Write::Snapshot(snapshot), hard];
    }
    vec![
        Write::Entries(vec![LogEntry {
            index,
            term: 1,
            body: EntryBody::Data(vec![1; 100].into()),
        }]),
        hard,
    ]
}

/// Runs all steps of an acquisition.
fn acquire(
    device: &Device,
    may_create: bool,
) -> Result<(Claim, StoreFile, StoredState), DeviceError> {
    let claim = device.claim(NODE)?;
    device.copy_newest(&claim, VOTER, may_create)?;
    device.complete_copy(&claim, VOTER)?;
    let (file, stored) = device.open(&claim, VOTER)?;
    device.check_ownership(&claim)?;
    Ok((claim, file, stored))
}

/// Makes one more entry durable.
fn append_entry(file: &mut StoreFile, index: u64) {
    file.write(&batch(index)).expect("written");
    file.flush().expect("flushed");
}

#[test]
fn crash_at_any_acquisition_step_loses_nothing() {
    let (_folder, device) = temp_device();
    let (_, mut file, stored) = acquire(&device, true).expect("a new store");
    assert_eq!(stored, StoredState::empty());
    append_entry(&mut file, 1);
    let mut index = 1;
    // An acquisition is interrupted after claiming (0), copying (1), renaming (2) or opening (3).
    for steps in 0..=3 {
        // The owner is not notified and keeps its store open, like a frozen process.
        let claim = device.claim(NODE).expect("claimed");
        if steps >= 1 {
            device.copy_newest(&claim, VOTER, false).expect("copied");
        }
        if steps >= 2 {
            device.complete_copy(&claim, VOTER).expect("renamed");
        }
        let opened = (steps >= 3).then(|| device.open(&claim, VOTER).expect("opened"));
        drop(opened);
        let (next, mut newer, stored) = acquire(&device, false).expect("the next acquisition");
        assert!(next.epoch > claim.epoch);
        assert_eq!(stored.last_index(), index, "after {steps} steps");
        index += 1;
        append_entry(&mut newer, index);
        file = newer;
    }
    drop(file);
    assert_eq!(acquire(&device, false).expect("the last acquisition").2.last_index(), index);
}

#[test]
fn torn_copy_is_retried_then_reported() {
    let (_folder, device) = temp_device();
    let (_, mut file, _) = acquire(&device, true).expect("a new store");
    append_entry(&mut file, 1);
    drop(file);
    let mut copies = 0;
    let mut copy_with_tears = |times: u32| {
        let claim = device.claim(NODE).expect("claimed");
        copies = 0;
        let tearing_copy = |from: &Path, to: &Path| {
            copies += 1;
            journal::copy(from, to)?;
            if copies <= times {
                let db = to.join("journal");
                File::options()
                    .write(true)
                    .open(&db)
                    .and_then(|db| db.set_len(TORN_BYTES))
                    .expect("torn");
            }
            Ok(())
        };
        let copied = device.copy_newest_with(tearing_copy, &claim, VOTER, false);
        (copied, copies, claim)
    };
    let (copied, copies, claim) = copy_with_tears(2);
    assert_eq!(
        (copied.expect("the third copy is intact"), copies),
        (CopiedStore { source: Some(1) }, 3)
    );
    device.complete_copy(&claim, VOTER).expect("renamed");
    assert_eq!(device.open(&claim, VOTER).expect("opened").1.last_index(), 1);
    let (copied, copies, _) = copy_with_tears(u32::MAX);
    let text = copied.expect_err("every copy is torn").to_string();
    assert_eq!(copies, MAX_COPY_ATTEMPTS);
    assert!(text.contains("could not be copied") && text.contains("cluster quorum set"), "{text}");
    assert!(!text.contains("--rebuild"), "rebuilding a node does not repair the witness: {text}");
    assert_eq!(acquire(&device, false).expect("a torn copy is no store").2.last_index(), 1);
}

#[test]
fn store_of_an_unknown_format_is_refused_with_advice() {
    let (_folder, device) = temp_device();
    let (claim, file, _) = acquire(&device, true).expect("a new store");
    drop(file);
    let journal = device.store_path(VOTER, claim.epoch).join("journal");
    let mut bytes = fs::read(&journal).expect("read");
    bytes[..18].copy_from_slice(b"wolfden journal 3\n");
    fs::write(&journal, bytes).expect("written");
    let text = acquire(&device, true)
        .map(|_| ())
        .expect_err("it is not replaced by an empty one")
        .to_string();
    assert!(text.contains("unreleased") && text.contains("`cluster export"), "{text}");
}

#[test]
fn emptied_device_is_detected_by_owner_and_successor() {
    let (_folder, device) = temp_device();
    let (claim, mut file, _) = acquire(&device, true).expect("a new store");
    append_entry(&mut file, 1);
    device.check_ownership(&claim).expect("still the owner");
    fs::remove_dir_all(&device.folder).expect("emptied");
    assert!(matches!(device.check_ownership(&claim), Err(DeviceError::Emptied { .. })));
    drop(file);
    assert!(matches!(acquire(&device, false), Err(DeviceError::Missing { .. })));
    // A store of another voter does not count as this voter's store.
    acquire(&device, true).expect("a new store");
    let claim = device.claim(NODE).expect("claimed");
    assert!(matches!(
        device.copy_newest(&claim, VoterId(10), false),
        Err(DeviceError::Missing { .. })
    ));
}

#[test]
fn suspended_claimant_cannot_roll_back_ownership() {
    let (_folder, device) = temp_device();
    let stale_claim = device.claim(NodeId(2)).expect("claimed");
    let mut newest = stale_claim.clone();
    for _ in 0..3 * OWNERS_KEPT {
        newest = device.claim(NODE).expect("claimed");
    }
    assert!(fs::read_dir(&device.folder).expect("exists").count() as u64 <= 2 * OWNERS_KEPT);
    // The suspended process now publishes its stale claim.
    let text = serde_json::to_vec(&stale_claim).expect("JSON");
    assert!(
        publish_new(&device.owner_path(stale_claim.epoch), &text).expect("written"),
        "the file of its epoch had been pruned"
    );
    device.check_ownership(&newest).expect("still the owner");
    let error = device.check_ownership(&stale_claim).expect_err("fenced").to_string();
    assert!(error.contains("node 1"), "{error}");
    // With all owner files removed but the stores left, epochs still increase.
    acquire(&device, true).expect("a new store");
    for name in
        names_in(&device.folder).expect("exists").iter().filter(|name| name.starts_with("owner-"))
    {
        fs::remove_file(device.folder.join(name)).expect("removed");
    }
    assert!(device.claim(NODE).expect("claimed").epoch > newest.epoch);
}

#[test]
fn concurrent_claims_get_distinct_epochs() {
    let (_folder, device) = temp_device();
    let threads = 4;
    let claims = std::thread::scope(|scope| {
        let claim =
            || (0..8).map(|_| device.claim(NODE).expect("claimed").epoch).collect::<Vec<_>>();
        let running: Vec<_> = (0..threads).map(|_| scope.spawn(claim)).collect();
        running.into_iter().flat_map(|thread| thread.join().expect("no panic")).collect::<Vec<_>>()
    });
    let mut unique = claims.clone();
    unique.sort_unstable();
    unique.dedup();
    assert_eq!(unique.len(), claims.len(), "{claims:?}");
}

#[test]
fn old_stores_are_pruned() {
    let (_folder, device) = temp_device();
    let (_, mut file, _) = acquire(&device, true).expect("a new store");
    append_entry(&mut file, 1);
    drop(file);
    let complete = || device.store_epochs(VOTER).expect("listed").complete;
    for _ in 0..4 {
        acquire(&device, false).expect("acquired");
    }
    assert_eq!(complete(), [1, 2, 3, 4, 5]);
    device.prune_excess(VOTER);
    assert_eq!(complete(), [3, 4, 5]);
    let abandoned = device.claim(NODE).expect("claimed");
    device.copy_newest(&abandoned, VOTER, false).expect("copied");
    let (claim, _, _) = acquire(&device, false).expect("acquired");
    device.prune_after_commit(&claim, VOTER, Some(5));
    assert_eq!(complete(), [5, 7], "the one it was copied from stays");
    assert!(device.staging_path(VOTER, 6).exists(), "a staging copy newer than the source is kept");
    let (claim, _, _) = acquire(&device, false).expect("acquired");
    device.prune_after_commit(&claim, VOTER, Some(7));
    assert_eq!(complete(), [7, 8]);
    assert!(!device.staging_path(VOTER, 6).exists());
}

#[test]
fn io_errors_name_the_path() {
    let (folder, device) = temp_device();
    let check = |error: DeviceError, part: &str| {
        let text = error.to_string();
        assert!(
            text.contains(part) && text.contains(&folder.path().display().to_string()),
            "{text}"
        );
    };
    fs::write(&device.folder, "no folder").expect("written");
    check(device.claim(NODE).expect_err("no folder"), "has free space");
    fs::remove_file(&device.folder).expect("the test owns it");
    let claim = device.claim(NODE).expect("claimed");
    fs::write(device.voter_folder(VOTER), "no folder").expect("written");
    check(device.copy_newest(&claim, VOTER, true).expect_err("no folder"), "has free space");
    fs::write(device.owner_path(claim.epoch), "{").expect("damaged");
    check(device.check_ownership(&claim).expect_err("damaged"), "owner-1.json");
    device.storage.set_cut(true).expect("cut");
    for error in [
        device.check_ownership(&claim).expect_err("cut"),
        device.claim(NODE).expect_err("cut"),
        device.copy_newest(&claim, VOTER, true).expect_err("cut"),
    ] {
        assert!(error.to_string().contains("path of this node is cut"), "{error}");
    }
}

#[test]
fn older_lineage_neither_claims_the_device_nor_gets_grace() {
    let (_folder, old) = temp_device();
    let voter = VoterId(9);
    let of_lineage = |cluster, ms: u64| {
        let number = 1_800_000_000_000 + ms;
        let owner = Owner { cluster: Guid(cluster), lineage: Lineage { number, tie_breaker: 0 } };
        Device { owner, ..old.clone() }
    };
    let host = |device: &Device| {
        let claim = device.claim(NodeId(1))?;
        let copied = device.copy_newest(&claim, voter, true)?;
        device.complete_copy(&claim, voter).map(|()| (claim, copied.source))
    };
    host(&old).expect("the device is new");

    // The copy of a cluster does not lock out its original.
    host(&of_lineage(7, 9)).expect("another cluster");
    host(&old).expect("not superseded");

    let forced = of_lineage(0, 5);
    let (claim, source) = host(&forced).expect("a newer lineage");
    assert_eq!(source, None, "it has a store of its own, although the voter's id is the same");
    for stale in [old.clone(), of_lineage(0, 4)] {
        assert!(matches!(host(&stale), Err(DeviceError::Superseded(_))));
        let request = DeviceRecord {
            node: NodeId(2),
            voter: VoterId(2),
            incarnation: 1,
            stamp: wolfden_api::Time(1),
            lacks_majority: false,
        };
        assert_eq!(stale.poll(voter, Some(request)).expect("readable").grace_requests, []);
    }
    forced.check_ownership(&claim).expect("the attempts have not fenced the host");

    host(&of_lineage(7, 9)).expect("another cluster");
    assert!(matches!(host(&old), Err(DeviceError::Superseded(_))), "the force is remembered");
}

#[test]
fn heartbeat_from_before_the_device_was_emptied_is_ignored() {
    let (_folder, device) = temp_device();
    let claim = device.claim(NODE).expect("claimed");
    let heartbeat = DeviceRecord {
        node: NODE,
        voter: VOTER,
        incarnation: 1,
        stamp: Time(5),
        lacks_majority: false,
    };
    device.write_heartbeat(&claim, heartbeat).expect("written");
    let stale = DeviceRecord { stamp: Time(1), ..heartbeat };
    fs::write(device.heartbeat_path(claim.epoch + 7), to_json(&stale)).expect("written");

    let names = names_in(&device.folder).expect("the folder exists");
    assert_eq!(device.newest_heartbeat(&names), Some(heartbeat));
}
