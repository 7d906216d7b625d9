//! The same operations against a folder, a blob and the simulator's model, which is all that storms
//! test. The expected answers follow from docs/internals/witness.md.
//!
//! Left out is what the rules leave open: the numbers of the epochs, and whether the others see
//! the heartbeat of a fenced host, or the lineage of a takeover that has found no store.

use std::collections::BTreeMap;
use std::fs;
use std::net::{SocketAddr, TcpListener};

use wolfden_server::witness_server::WitnessServer;
use wolfden_sim::quorum_device::{Epoch, Folder};

use self::Answer::{Fenced, Heartbeat, NoStore, Records, Refused, Superseded, Taken, Written};
use self::Operation::{Check, Create, Observe, Poll, Restart, Take, Wipe, Write};
use super::*;

/// Node 3 has forced quorum. Nodes 1 and 2 belong to the original lineage.
const FORCED: Lineage = Lineage { number: 1_800_000_000_000, tie_breaker: 5 };

#[derive(Clone, Copy, Debug)]
enum Operation {
    Take,
    /// A takeover that may create an empty store.
    Create,
    /// Makes the log entry with this index durable.
    Write(u64),
    /// Writes a host heartbeat with this stamp.
    Check(u64),
    /// With a stamp, it also requests grace.
    Poll(Option<u64>),
    /// Requests grace with this stamp, as a later incarnation.
    Restart(u64),
    Observe,
    Wipe,
}

/// A record is given by its stamp, whose first digit is its node.
#[derive(Debug, PartialEq)]
enum Answer {
    /// The last index of the store, and the last heartbeat of the previous epoch.
    Taken(u64, Option<u64>),
    Refused(WitnessRefusal),
    Written,
    Fenced,
    /// The host heartbeat if the operation reads it, and the grace requests.
    Records(Option<u64>, Vec<u64>),
    Heartbeat(Option<u64>),
    NoStore,
    Superseded,
}

fn steps() -> Vec<(u32, Operation, Answer)> {
    vec![
        // An empty device has no store, and takes no grace request.
        (2, Observe, NoStore),
        (2, Poll(Some(20)), Records(None, vec![])),
        (1, Take, Refused(WitnessRefusal::Missing)),
        (1, Create, Taken(0, None)),
        (2, Observe, Heartbeat(None)),
        (1, Write(1), Written),
        // The host and a node in grace see each other's newest records.
        (1, Check(10), Records(None, vec![])),
        (2, Observe, Heartbeat(Some(10))),
        (2, Poll(None), Records(Some(10), vec![])),
        (2, Poll(Some(21)), Records(Some(10), vec![21])),
        (1, Check(11), Records(None, vec![21])),
        (2, Poll(Some(23)), Records(Some(11), vec![23])),
        (2, Restart(22), Records(Some(11), vec![22])),
        (1, Check(12), Records(None, vec![22])),
        (1, Write(2), Written),
        // A takeover keeps what was acknowledged. The former host's later write is in no store.
        (2, Create, Taken(2, Some(12))),
        (1, Write(3), Fenced),
        (1, Observe, Heartbeat(Some(12))),
        (2, Check(24), Records(None, vec![22])),
        (1, Poll(Some(13)), Records(Some(24), vec![13, 22])),
        (1, Take, Taken(2, Some(24))),
        (1, Write(3), Written),
        (2, Check(25), Fenced),
        // Only a heartbeat of exactly the previous epoch shortens a new host's wait.
        (2, Take, Taken(3, None)),
        (2, Check(26), Records(None, vec![13, 22])),
        // A newer lineage has a store of its own. The older one gets neither the device nor grace,
        // but sees that there is a host.
        (3, Observe, NoStore),
        (3, Poll(Some(30)), Records(None, vec![13, 22])),
        (3, Create, Taken(0, Some(26))),
        (2, Write(4), Fenced),
        (3, Write(1), Written),
        (1, Create, Refused(WitnessRefusal::Superseded(FORCED))),
        (3, Check(31), Records(None, vec![13, 22])),
        (1, Observe, Superseded),
        (1, Poll(Some(14)), Records(Some(31), vec![13, 22])),
        (3, Take, Taken(1, Some(31))),
        // An emptied device has forgotten its owner, its stores and its lineage.
        (1, Wipe, Written),
        (1, Observe, NoStore),
        (1, Take, Refused(WitnessRefusal::Missing)),
        (1, Create, Taken(0, None)),
        (3, Check(32), Fenced),
        (1, Check(15), Records(None, vec![])),
        (2, Observe, Heartbeat(Some(15))),
        // The first epoch after a wipe is not the one before it, even if it has the same number.
        (2, Wipe, Written),
        (2, Take, Refused(WitnessRefusal::Missing)),
        (2, Create, Taken(0, None)),
        (1, Write(1), Fenced),
    ]
}

fn check_steps(mut run: impl FnMut(u32, Operation) -> Answer) {
    for (index, (node, operation, expected)) in steps().into_iter().enumerate() {
        assert_eq!(run(node, operation), expected, "step {index}: {operation:?} by node {node}");
    }
}

fn lineage_of(node: u32) -> Lineage {
    if node == 3 { FORCED } else { Lineage::default() }
}

fn request_of(node: u32, operation: Operation) -> Option<DeviceRecord> {
    match operation {
        Restart(stamp) => Some(DeviceRecord { incarnation: 8, ..device_record(node, stamp) }),
        Poll(stamp) => stamp.map(|stamp| device_record(node, stamp)),
        _ => None,
    }
}

fn stamp(record: Option<DeviceRecord>) -> Option<u64> {
    record.map(|record| record.stamp.0)
}

fn records(
    heartbeat: Option<DeviceRecord>,
    requests: impl IntoIterator<Item = DeviceRecord>,
) -> Answer {
    let mut stamps: Vec<u64> = requests.into_iter().map(|request| request.stamp.0).collect();
    stamps.sort_unstable();
    Records(stamp(heartbeat), stamps)
}

fn observed(observation: Option<WitnessObservation>) -> Answer {
    match observation {
        Some(WitnessObservation::Store { host_heartbeat }) => Heartbeat(stamp(host_heartbeat)),
        Some(WitnessObservation::NoStore) => NoStore,
        None => Superseded,
    }
}

/// Runs the steps through the witness threads of three nodes. `files` holds the device's content.
fn check_real(shared: &Path, files: &Path, location: impl Fn(&ResourceCipher) -> Location) {
    let mut nodes = [1, 2, 3].map(|id| {
        let mut node = TestNode::new(id, shared);
        node.witness.config.owner.lineage = lineage_of(id);
        node.location = location(&node.witness.config.cipher);
        (node, 0)
    });

    check_steps(|id, operation| {
        let (node, epoch) = &mut nodes[id as usize - 1];
        match operation {
            Take | Create => node.request_acquire(matches!(operation, Create)),
            Write(index) => node.witness.persist(*epoch, index, batch(index)),
            Check(stamp) => node.witness.check(*epoch, device_record(id, stamp)),
            Poll(_) | Restart(_) => {
                let found = node.poll(VOTER, request_of(id, operation)).expect("it is reachable");
                return records(found.host_heartbeat, found.grace_requests);
            }
            Observe => {
                let found = node.witness.config.observe(&node.location, VOTER);
                let check = |e: &ProbeFailure| assert!(e.problem.contains("forced later"), "{e:?}");
                return observed(found.inspect_err(check).ok());
            }
            Wipe => {
                fs::remove_dir_all(files).and_then(|()| fs::create_dir(files)).expect("emptied");
                return Written;
            }
        }

        let WitnessAction::Event(event) = node.next_action() else { panic!("nothing was sent") };
        match event {
            Event::WitnessTaken { epoch: taken, stored, previous_heartbeat, .. } => {
                *epoch = taken;
                Taken(stored.last_index(), stamp(previous_heartbeat))
            }
            Event::WitnessRefused { reason, .. } => Refused(reason),
            Event::WitnessPersisted { .. } => Written,
            Event::WitnessChecked { grace_requests, .. } => records(None, grace_requests),
            Event::WitnessLost { .. } => Fenced,
            other => panic!("{other:?}"),
        }
    });
}

#[test]
fn folder_follows_the_rules() {
    let shared = tempfile::tempdir().expect("temp dir");
    check_real(shared.path(), &shared.path().join("quorum"), |_| Location::Folder(device_spec()));
}

#[test]
fn blob_follows_the_rules() {
    let shared = tempfile::tempdir().expect("temp dir");
    let server = BlobServer::start(shared.path());
    server.check_rules_at(server.address, shared.path());
}

/// A witness server on loopback, which runs until the process ends.
pub(super) struct BlobServer {
    pub(super) address: SocketAddr,
    pub(super) key: String,
    container: PathBuf,
}

impl BlobServer {
    pub(super) fn start(parent: &Path) -> BlobServer {
        let folder = parent.join("server");
        let server = WitnessServer::open(&folder).expect("opened");
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = listener.local_addr().expect("it is bound");
        let key = server.key().to_owned();
        server.spawn(listener).expect("it serves");
        let container = folder.join("blobs/account").join(crate::blob::CONTAINER);
        BlobServer { address, key, container }
    }

    /// Runs the steps through `address`, which is that of the server or of a relay to it.
    pub(super) fn check_rules_at(&self, address: SocketAddr, shared: &Path) {
        check_real(shared, &self.container, |cipher| {
            let url = format!("http://{address}");
            let settings = CloudSettings::new(Guid(1), "account".into(), url, &self.key, cipher);
            settings.validate(cipher, shared).expect("the server accepts them");
            Location::Cloud(settings)
        });
    }
}

#[test]
fn model_follows_the_rules() {
    let mut folder = Folder::default();
    let mut epochs = BTreeMap::new();

    check_steps(|id, operation| {
        let voter @ (lineage, _) = (lineage_of(id), VOTER);
        match operation {
            Take | Create if let Some(newer) = folder.superseding(lineage) => {
                Refused(WitnessRefusal::Superseded(newer))
            }
            Take | Create => {
                let number = folder.raise_epoch(NodeId(id), 7, lineage);
                let epoch = Epoch { number, node: NodeId(id), incarnation: 7 };
                epochs.insert(id, epoch);
                let copied = folder.newest_store(voter, number).map(|(_, stored)| stored.clone());
                folder
                    .complete_takeover(epoch, voter, copied, matches!(operation, Create))
                    .map_or_else(Refused, |(stored, last)| Taken(stored.last_index(), stamp(last)))
            }
            Write(index) => {
                let store = folder.store_mut(voter, epochs[&id].number);
                let is_written = store.map(|store| store.write(&batch(index))).is_some();
                if is_written && folder.is_owned(epochs[&id]) { Written } else { Fenced }
            }
            Check(stamp) => {
                folder.write_heartbeat(epochs[&id].number, device_record(id, stamp));
                let requests = folder.grace_requests.values().copied();
                if folder.is_owned(epochs[&id]) { records(None, requests) } else { Fenced }
            }
            Poll(_) | Restart(_) => {
                let found = folder.poll(voter, request_of(id, operation));
                records(found.host_heartbeat, found.grace_requests)
            }
            Observe => observed(folder.observe(voter)),
            Wipe => {
                folder = Folder::default();
                Written
            }
        }
    });
}
