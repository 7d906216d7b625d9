//! Real-time disk ownership: exclusivity, challenges, losses and how they are reported.

use super::*;
use std::sync::mpsc;

const TIMING: ArbitrationTiming = ArbitrationTiming { interval_ms: 300, min_wait_ms: 0 };

fn ignore_loss() -> OnLost {
    Box::new(|_| {})
}

fn new_ownership(node: &str) -> Ownership {
    Ownership::new(node, Box::new(|_| {}))
}

/// An `Ownership`, and the receiver of its log messages.
fn new_logging_ownership(node: &str) -> (Ownership, mpsc::Receiver<String>) {
    let (sender, receiver) = mpsc::channel();
    // The receiver is gone once the test has ended.
    (Ownership::new(node, Box::new(move |text| drop(sender.send(text.to_owned())))), receiver)
}

fn temp_disk() -> (tempfile::TempDir, ReservationStore) {
    let disk = tempfile::tempdir().expect("temp dir");
    let store = ReservationStore::on_disk(disk.path());
    (disk, store)
}

#[test]
fn ownership_is_exclusive_until_released() {
    let (_disk, store) = temp_disk();
    let (first, second) = (new_ownership("n1"), new_ownership("n2"));
    first.acquire(&store, TIMING, ignore_loss(), || true).expect("free");
    first.acquire(&store, TIMING, ignore_loss(), || true).expect("an owner stays the owner");
    let refused = second.acquire(&store, TIMING, ignore_loss(), || true).expect_err("defended");
    assert_eq!(refused.code, win32::ERROR_QUORUM_OWNER_ALIVE);
    assert!(refused.message.contains("n1"), "{}", refused.message);
    assert!(first.is_held() && first.check(&store).is_ok());
    first.release().expect("no I/O error");
    assert!(!first.is_held());
    second.acquire(&store, TIMING, ignore_loss(), || true).expect("free again");
    assert_eq!(first.check(&store).expect_err("n2 has it").code, win32::ERROR_QUORUM_OWNER_ALIVE);
}

#[test]
fn release_waits_for_a_defence_that_has_begun() {
    let (_disk, store) = temp_disk();
    let owner = new_ownership("n1");
    let without_defences = ArbitrationTiming { interval_ms: 3_600_000, min_wait_ms: 0 };
    owner.acquire(&store, without_defences, ignore_loss(), || true).expect("free");
    // A defence that finds no reservation asks whether to make one, which holds it up between its
    // read and its write.
    let serial = store.read().expect("no I/O error").serial;
    assert!(
        store
            .write(serial, &wolfden_api::reservation::Reservation::default())
            .expect("no I/O error")
    );
    let (sender, receiver) = mpsc::channel();
    let hold_up = || {
        sender.send("begun").expect("the receiver is alive");
        owner.shared.sleep_unless_released(0, 60_000);
        // Time for a release that does not wait to finish first.
        thread::sleep(Duration::from_millis(100));
        sender.send("resumed").expect("the receiver is alive");
        true
    };
    thread::scope(|scope| {
        scope.spawn(|| owner.shared.defend_once(1, hold_up));
        assert_eq!(receiver.recv(), Ok("begun"));
        owner.release().expect("no I/O error");
        assert_eq!(receiver.try_recv(), Ok("resumed"));
    });
    assert!(store.read().expect("no I/O error").record.holder.is_none());
}

#[test]
fn preempted_owner_is_notified_once() {
    let (_disk, store) = temp_disk();
    let first = new_ownership("n1");
    let (sender, receiver) = mpsc::channel();
    let on_lost =
        Box::new(move |text: &str| sender.send(text.to_owned()).expect("the receiver is alive"));
    first.acquire(&store, TIMING, on_lost, || true).expect("free");
    // What a challenger writes after the owner was frozen for long enough.
    let challenger = Contender { node: "n2".into(), key: 1 };
    loop {
        let version = store.read().expect("no I/O error");
        let mut record = version.record;
        let victim = record.holder.clone().expect("n1 holds it");
        record.register(&challenger);
        record.preempt(&challenger, &victim, TIMING.interval_ms).expect("the holder is unchanged");
        if store.write(version.serial, &record).expect("no I/O error") {
            break;
        }
    }
    let text = receiver.recv_timeout(Duration::from_secs(10)).expect("the owner notices");
    assert!(text.contains("n2"), "{text}");
    assert!(!first.is_held());
    assert!(
        receiver.recv_timeout(Duration::from_millis(2 * TIMING.interval_ms)).is_err(),
        "reported only once"
    );
}

#[test]
fn a_dead_holder_is_preempted() {
    let (_disk, store) = temp_disk();
    let dead = Contender { node: "n1".into(), key: 1 };
    let mut record = store.read().expect("empty").record;
    record.register(&dead);
    record.reserve(&dead, TIMING.interval_ms).expect("free");
    assert!(store.write(0, &record).expect("no I/O error"));
    let second = new_ownership("n2");
    let started = Instant::now();
    second.acquire(&store, TIMING, ignore_loss(), || true).expect("the holder is dead");
    assert!(
        started.elapsed() >= Duration::from_millis(2 * TIMING.interval_ms),
        "{:?}",
        started.elapsed()
    );
}

#[test]
fn every_arbitration_step_is_logged() {
    let (_disk, store) = temp_disk();
    let (first, first_log) = new_logging_ownership("n1");
    let (second, second_log) = new_logging_ownership("n2");
    let check = |receiver: &mpsc::Receiver<String>, parts: &[&str]| {
        for part in parts {
            let text = receiver.recv_timeout(Duration::from_secs(10)).expect(part);
            assert!(text.contains(part), "{text} should contain {part}");
        }
    };
    first.acquire(&store, TIMING, ignore_loss(), || true).expect("free");
    check(
        &first_log,
        &["nobody holds the reservation", "arbitration won after", "for the first time"],
    );
    first.acquire(&store, TIMING, ignore_loss(), || true).expect("an owner stays the owner");
    check(&first_log, &["holds the reservation already"]);
    second.acquire(&store, TIMING, ignore_loss(), || true).expect_err("defended");
    let waits = format!("waiting {} ms", TIMING.challenge_wait_ms());
    check(&second_log, &[&waits, "arbitration lost"]);
    first.release().expect("no I/O error");
    check(&first_log, &["released"]);
    let mut record = store.read().expect("no I/O error").record;
    let dead = Contender { node: "n3".into(), key: 1 };
    record.register(&dead);
    record.reserve(&dead, TIMING.interval_ms).expect("free");
    assert!(
        store.write(store.read().expect("no I/O error").serial, &record).expect("no I/O error")
    );
    second.acquire(&store, TIMING, ignore_loss(), || true).expect("the holder is dead");
    check(&second_log, &["node n3 holds", "node n3 is broken", "arbitration won"]);
}

#[test]
fn cutting_the_storage_path_loses_the_disk() {
    let run_dir = tempfile::tempdir().expect("temp dir");
    let storage_path = crate::storage::device::StoragePath::for_node(run_dir.path());
    let (_disk, store) = temp_disk();
    let store = store.with_storage_path(storage_path.clone());
    let first = new_ownership("n1");
    let (sender, receiver) = mpsc::channel();
    first
        .acquire(&store, TIMING, Box::new(move |text| drop(sender.send(text.to_owned()))), || true)
        .expect("free");
    storage_path.set_cut(true).expect("cut");
    assert_eq!(first.check(&store).expect_err("cut").code, win32::ERROR_NOT_READY);
    let text = receiver.recv_timeout(Duration::from_secs(10)).expect("the owner notices");
    assert!(text.contains("storage path"), "{text}");
    assert!(!first.is_held());
    let refused = first.acquire(&store, TIMING, ignore_loss(), || true).expect_err("cut");
    assert_eq!(refused.code, win32::ERROR_NOT_READY);
    storage_path.set_cut(false).expect("restored");
    first
        .acquire(&store, TIMING, ignore_loss(), || true)
        .expect("its own stale reservation is replaced");
}

#[test]
fn removed_disk_is_reported_as_lost() {
    let (disk, store) = temp_disk();
    let first = new_ownership("n1");
    let (sender, receiver) = mpsc::channel();
    first
        .acquire(&store, TIMING, Box::new(move |text| drop(sender.send(text.to_owned()))), || true)
        .expect("free");
    std::fs::remove_dir_all(disk.path()).expect("disk removed");
    std::fs::write(disk.path(), "no folder").expect("a file takes its place");
    let text = receiver.recv_timeout(Duration::from_secs(10)).expect("the owner notices");
    assert!(text.contains("could not be defended") || text.contains("removed"), "{text}");
    assert!(!first.is_held());
    std::fs::remove_file(disk.path()).expect("removed");
}

#[test]
fn arbitration_can_be_aborted() {
    let (_disk, store) = temp_disk();
    let dead = Contender { node: "n1".into(), key: 1 };
    let mut record = store.read().expect("empty").record;
    record.register(&dead);
    record.reserve(&dead, 600_000).expect("free");
    assert!(store.write(0, &record).expect("no I/O error"));
    let second = Arc::new(new_ownership("n2"));
    let timing = ArbitrationTiming { interval_ms: 600_000, min_wait_ms: 0 };
    let waiting = thread::spawn({
        let (second, store) = (Arc::clone(&second), store.clone());
        move || second.acquire(&store, timing, ignore_loss(), || true)
    });
    // A release before the challenge has begun does not abort it, so release repeatedly.
    while !waiting.is_finished() {
        second.release().expect("nothing is held");
        thread::yield_now();
    }
    assert_eq!(
        waiting.join().expect("no panic").expect_err("given up").code,
        win32::ERROR_OPERATION_ABORTED
    );
    let mut polls = 0;
    let timing = ArbitrationTiming { interval_ms: 20, min_wait_ms: 600_000 };
    let aborted = second.acquire(&store, timing, ignore_loss(), || {
        polls += 1;
        polls < 3
    });
    assert_eq!(
        aborted.expect_err("should_continue returned false").code,
        win32::ERROR_OPERATION_ABORTED
    );
    assert_eq!(
        store.read().expect("no I/O error").serial,
        1,
        "a challenger that gave up leaves no trace"
    );
}
