//! The witness as the engine sees it: takeovers, and fencing when there are two owners at once.

mod same_rules;
mod temporary_errors;

use std::path::Path;

use clusreg::Hive;
use wolfden_api::Guid;
use wolfden_engine::replica::{EntryBody, HardState, LogEntry, LogPosition, RaftSnapshot, Voters};
use wolfden_engine::{DeviceRecords, Lineage, Sender};

use super::*;

const VOTER: VoterId = VoterId(9);

/// A node's witness handle and its output.
struct TestNode {
    witness: Witness,
    output: UnboundedReceiver<WitnessOutput>,
    location: Location,
    rounds: u64,
    run_dir: tempfile::TempDir,
}

/// The device of a quorum resource of a custom type.
fn device_spec() -> DeviceSpec {
    let hive = Hive::new();
    DeviceSpec::new(&hive, Guid(1), &wolfden_engine::state::WitnessLocation::read(&hive, Guid(1)))
}

impl TestNode {
    fn new(node: u32, shared: &Path) -> TestNode {
        let run_dir = tempfile::tempdir().expect("temp dir");
        let storage = StoragePath::for_node(run_dir.path());
        let cipher =
            Arc::new(ResourceCipher::new(crate::security::cluster_secret::Secret::generate()));
        let config = WitnessConfig {
            node: NodeId(node),
            owner: Owner::default(),
            shared_dir: shared.to_owned(),
            storage,
            log: LogWriter::silent(),
            cipher,
        };
        let (witness, output) = Witness::new(config);
        TestNode { witness, output, location: Location::Folder(device_spec()), rounds: 0, run_dir }
    }

    fn request_acquire(&mut self, may_create: bool) {
        self.rounds += 1;
        let location = self.location.clone();
        self.witness.acquire(AcquireRequest {
            round: self.rounds,
            location,
            voter: VOTER,
            may_create,
        });
    }

    fn poll(&mut self, voter: VoterId, request: Option<DeviceRecord>) -> Option<DeviceRecords> {
        let location = self.location.clone();
        self.witness.poll(PollRequest {
            resource: Guid(1),
            location,
            voter,
            stamp: Time(1),
            request,
        });
        let WitnessAction::Event(Event::WitnessPolled { records, .. }) = self.next_action() else {
            panic!("not the answer to a poll")
        };
        records
    }

    fn expect_checked(&mut self, epoch: u64, heartbeat: DeviceRecord) -> Vec<DeviceRecord> {
        self.witness.check(epoch, heartbeat);
        let WitnessAction::Event(Event::WitnessChecked { grace_requests, .. }) = self.next_action()
        else {
            panic!("the check failed")
        };
        grace_requests
    }

    /// The next output of the current session.
    fn next_action(&mut self) -> WitnessAction {
        loop {
            let output = self.output.blocking_recv().expect("the sender is still alive");
            if self.witness.is_current(&output) {
                return output.action;
            }
        }
    }

    fn expect_acquired(&mut self, may_create: bool) -> (u64, StoredState) {
        self.request_acquire(may_create);
        match self.next_action() {
            WitnessAction::Event(Event::WitnessTaken { round, epoch, stored, .. })
                if round == self.rounds =>
            {
                (epoch, *stored)
            }
            other => panic!("{other:?}"),
        }
    }

    fn expect_refused(&mut self, may_create: bool) -> (bool, String) {
        self.request_acquire(may_create);
        match self.next_action() {
            WitnessAction::Event(Event::WitnessRefused { round, reason, text })
                if round == self.rounds =>
            {
                (reason == WitnessRefusal::Missing, text)
            }
            other => panic!("{other:?}"),
        }
    }

    fn expect_lost(&mut self, epoch: u64) -> String {
        match self.next_action() {
            WitnessAction::Event(Event::WitnessLost { epoch: lost, text }) if lost == epoch => text,
            other => panic!("{other:?}"),
        }
    }

    /// Requests an acquisition and waits for its result, which flushes the queue. Returns the
    /// output of earlier sessions.
    fn drain_stale_output(&mut self) -> Vec<WitnessAction> {
        self.request_acquire(true);
        let mut stale = Vec::new();
        loop {
            let output = self.output.blocking_recv().expect("the sender is still alive");
            if self.witness.is_current(&output) {
                return stale;
            }
            stale.push(output.action);
        }
    }
}

/// A batch after which the log ends at `index` and is committed up to there.
fn batch(index: u64) -> Vec<Write> {
    let hard = Write::HardState(HardState { term: 1, vote: 9, commit: index });
    if index == 1 {
        let snapshot = RaftSnapshot {
            index: 1,
            term: 1,
            voters: Voters::new(&[9], &[]),
            data: vec![7].into(),
        };
        return vec![Write::Snapshot(snapshot), hard];
    }
    vec![
        Write::Entries(vec![LogEntry { index, term: 1, body: EntryBody::Data(vec![1].into()) }]),
        hard,
    ]
}

fn message() -> PeerMessage {
    let position = LogPosition::default();
    let sender = Sender { incarnation: 1, voter: VoterId(1), start_position: position, position };
    PeerMessage { lineage: Lineage::default(), sender, network: None, bodies: Vec::new() }
}

#[test]
fn store_survives_a_change_of_host() {
    let shared = tempfile::tempdir().expect("temp dir");
    let mut node = TestNode::new(1, shared.path());
    let (missing, text) = node.expect_refused(false);
    assert!(missing, "{text}");
    let (epoch, stored) = node.expect_acquired(true);
    assert_eq!(stored, StoredState::empty());
    node.witness.persist(epoch, 1, batch(1));
    node.witness.check(epoch, device_record(1, 5));
    node.witness.send(epoch, NodeId(2), message());
    node.witness.persist(epoch, 2, batch(2));
    assert_eq!(node.next_action(), WitnessAction::Event(Event::WitnessPersisted { epoch, n: 1 }));
    assert_eq!(
        node.next_action(),
        WitnessAction::Event(Event::WitnessChecked {
            epoch,
            stamp: Time(5),
            grace_requests: Vec::new()
        })
    );
    assert_eq!(node.next_action(), WitnessAction::Send { to: NodeId(2), message: message() });
    assert_eq!(node.next_action(), WitnessAction::Event(Event::WitnessPersisted { epoch, n: 2 }));
    node.witness.release();
    // A write after the release is not acknowledged.
    node.witness.persist(epoch, 3, batch(3));
    let mut other = TestNode::new(2, shared.path());
    let (later_epoch, stored) = other.expect_acquired(false);
    assert!(later_epoch > epoch);
    assert_eq!((stored.last_index(), stored.hard_state.commit), (2, 2));
    assert_eq!(node.drain_stale_output(), []);
}

/// With two owners at once, an operation that the fenced one submits after the epoch was raised is
/// never acknowledged.
fn check_fenced(submit: impl Fn(&mut Witness, u64)) {
    let shared = tempfile::tempdir().expect("temp dir");
    let (mut first, mut second) =
        (TestNode::new(1, shared.path()), TestNode::new(2, shared.path()));
    let (epoch, _) = first.expect_acquired(true);
    first.witness.persist(epoch, 1, batch(1));
    assert_eq!(first.next_action(), WitnessAction::Event(Event::WitnessPersisted { epoch, n: 1 }));
    let (later_epoch, stored) = second.expect_acquired(false);
    assert_eq!(stored.last_index(), 1, "what was acknowledged is in the copy");
    submit(&mut first.witness, epoch);
    let text = first.expect_lost(epoch);
    assert!(text.contains("node 2"), "{text}");
    // After the loss was reported, requests for this epoch produce no output.
    first.witness.persist(epoch, 3, batch(3));
    first.witness.send(epoch, NodeId(3), message());
    first.witness.check(epoch, device_record(1, 7));
    second.witness.persist(later_epoch, 1, batch(2));
    assert_eq!(
        second.next_action(),
        WitnessAction::Event(Event::WitnessPersisted { epoch: later_epoch, n: 1 })
    );
    assert_eq!(first.drain_stale_output(), []);
}

#[test]
fn a_fenced_owner_acknowledges_no_write() {
    check_fenced(|witness, epoch| witness.persist(epoch, 2, batch(2)));
}

#[test]
fn a_fenced_owner_sends_no_message() {
    check_fenced(|witness, epoch| witness.send(epoch, NodeId(3), message()));
}

#[test]
fn a_fenced_owner_answers_no_read() {
    check_fenced(|witness, epoch| witness.check(epoch, device_record(1, 6)));
}

#[test]
fn acknowledged_writes_survive_repeated_takeovers() {
    const OWNERS: u32 = 6;
    let shared = tempfile::tempdir().expect("temp dir");
    let mut acknowledged = 0;
    let mut previous: Option<(TestNode, u64)> = None;
    for owner in 1..=OWNERS {
        let mut node = TestNode::new(owner, shared.path());
        node.request_acquire(owner == 1);
        // The former owner writes on while its store is being copied.
        if let Some((previous_owner, epoch)) = &mut previous {
            let mut n = 1000;
            loop {
                n += 1;
                previous_owner.witness.persist(*epoch, n, batch(acknowledged + 1));
                match previous_owner.next_action() {
                    WitnessAction::Event(Event::WitnessPersisted { .. }) => acknowledged += 1,
                    WitnessAction::Event(Event::WitnessLost { .. }) => break,
                    other => panic!("{other:?}"),
                }
            }
        }
        let WitnessAction::Event(Event::WitnessTaken { epoch, stored, .. }) = node.next_action()
        else {
            panic!("not taken")
        };
        // One unacknowledged write may be there too.
        assert!((acknowledged..=acknowledged + 1).contains(&stored.last_index()), "{stored:?}");
        acknowledged = stored.last_index();
        for n in 1..=5 {
            acknowledged += 1;
            node.witness.persist(epoch, n, batch(acknowledged));
            assert_eq!(
                node.next_action(),
                WitnessAction::Event(Event::WitnessPersisted { epoch, n })
            );
        }
        previous = Some((node, epoch));
    }
}

#[test]
fn cut_storage_path_or_emptied_device_ends_the_hosting() {
    let shared = tempfile::tempdir().expect("temp dir");
    let mut node = TestNode::new(1, shared.path());
    let (epoch, _) = node.expect_acquired(true);
    let storage = StoragePath::for_node(node.run_dir.path());
    storage.set_cut(true).expect("cut");
    node.witness.persist(epoch, 1, batch(1));
    let text = node.expect_lost(epoch);
    assert!(text.contains("storage path") && text.contains("error 21, ERROR_NOT_READY"), "{text}");
    let (missing, text) = node.expect_refused(true);
    assert!(
        !missing && text.contains("storage path"),
        "a device out of reach is not an empty one: {text}"
    );
    storage.set_cut(false).expect("restored");
    let (epoch, stored) = node.expect_acquired(false);
    assert_eq!(stored.last_index(), 1, "the write that was not acknowledged may be there");
    std::fs::remove_dir_all(shared.path().join("quorum")).expect("emptied");
    node.witness.check(epoch, device_record(1, 1));
    assert!(node.expect_lost(epoch).contains("emptied or replaced"));
    assert!(node.expect_refused(false).0, "missing");
    std::fs::write(
        shared.path().join("quorum").join(Guid(1).to_string()).join("MSCS").join("voter-9"),
        "",
    )
    .expect_err("the refused acquisition has created the voter's folder");
}

#[test]
fn full_queue_on_a_hung_device_ends_the_hosting() {
    let shared = tempfile::tempdir().expect("temp dir");
    let mut node = TestNode::new(1, shared.path());
    // A queue without a thread stands in for a hung device.
    let (jobs, _queue) = channel();
    node.witness.jobs = Some(jobs);
    node.request_acquire(true);
    for n in 1..MAX_QUEUED_JOBS as u64 {
        node.witness.persist(7, n, Vec::new());
    }
    node.witness.send(7, NodeId(2), message());
    node.witness.check(7, device_record(1, 1));
    assert!(node.expect_lost(7).contains("too slow"));
    for _ in 0..3 {
        node.witness.release();
        let (missing, text) = node.expect_refused(true);
        assert!(!missing && text.contains("not answered"), "{text}");
    }
    assert!(node.witness.queued_jobs.load(Ordering::Acquire) <= MAX_QUEUED_JOBS + 1);
}

fn device_record(node: u32, stamp: u64) -> DeviceRecord {
    DeviceRecord {
        node: NodeId(node),
        voter: VoterId(node.into()),
        incarnation: 7,
        stamp: Time(stamp),
        lacks_majority: false,
    }
}

#[test]
fn a_folder_without_the_store_of_the_voter_grants_no_grace() {
    let shared = tempfile::tempdir().expect("temp dir");
    let mut node = TestNode::new(2, shared.path());
    assert_eq!(node.poll(VOTER, Some(device_record(2, 1))), Some(DeviceRecords::default()));
    assert!(!shared.path().join("quorum").exists(), "a poll has created the folder");
    // As where every machine has a folder of its own, and the witness got a new voter id on
    // another.
    let (epoch, _) = node.expect_acquired(true);
    node.expect_checked(epoch, device_record(2, 5));
    assert_eq!(node.poll(VoterId(10), Some(device_record(2, 6))), Some(DeviceRecords::default()));
}

#[test]
fn a_grace_request_that_cannot_be_read_ends_the_hosting() {
    let shared = tempfile::tempdir().expect("temp dir");
    let mut host = TestNode::new(1, shared.path());
    let (epoch, _) = host.expect_acquired(true);
    let folder = device_spec().folder(shared.path()).expect("the folder");
    std::fs::write(folder.join("grace-2-7.json"), "{").expect("written");
    host.witness.check(epoch, device_record(1, 5));
    assert!(host.expect_lost(epoch).contains("grace-2-7.json is damaged"));
}
