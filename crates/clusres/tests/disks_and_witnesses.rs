//! Physical Disk, Storage Pool and the witnesses through the function table that a monitor uses.

use crate::common;

use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use clusres::{FileShareWitness, LocalQuorum, PhysicalDisk, StoragePool};
use common::{TIMEOUT, TestCluster, assert_logged, eventually, log_text, number, text};
use resapi::Value;
use resapi::codes::win32;
use resapi::testing::{Outcome, Resource};

/// Long enough that a busy machine does not keep an owner from defending in time.
const INTERVAL_MS: u32 = 400;
/// ArbitrationDelay of the witnesses; they defend three times as often.
const DELAY_MS: u32 = 1200;

/// Opens a resource on a node, with additional properties.
type OpenResource = fn(&TestCluster, &str, &[(&str, Value)]) -> Resource;

fn open_disk(cluster: &TestCluster, node: &str, extra: &[(&str, Value)]) -> Resource {
    let properties: Vec<_> =
        [("DiskPath", text("d1")), ("ArbitrationIntervalMs", number(INTERVAL_MS))]
            .into_iter()
            .chain(extra.iter().cloned())
            .collect();
    cluster.open::<PhysicalDisk>(node, "disk", &properties)
}

fn open_witness(cluster: &TestCluster, node: &str, extra: &[(&str, Value)]) -> Resource {
    let properties: Vec<_> =
        [("SharePath", text("share")), ("ArbitrationDelayMs", number(DELAY_MS))]
            .into_iter()
            .chain(extra.iter().cloned())
            .collect();
    cluster.open::<FileShareWitness>(node, "witness", &properties)
}

fn disk_folder(cluster: &TestCluster) -> PathBuf {
    cluster.shared_dir().join("disks").join("d1")
}

/// Runs a check for both Physical Disk and File Share Witness.
fn for_disk_and_witness(check: impl Fn(&TestCluster, &dyn Fn(&TestCluster, &str) -> Resource)) {
    check(&TestCluster::new(), &|cluster, node| open_disk(cluster, node, &[]));
    check(&TestCluster::new(), &|cluster, node| open_witness(cluster, node, &[]));
}

#[test]
fn only_one_node_can_be_online_at_a_time() {
    for_disk_and_witness(|cluster, open| {
        let (first, second) = (open(cluster, "n1"), open(cluster, "n2"));
        assert!(!first.is_alive());
        assert_eq!(first.online(), Outcome::Online, "{}", log_text(&first));
        assert!(first.is_alive());
        assert_eq!(second.online(), Outcome::Failed, "the owner defends");
        assert_logged(&second, &["node n1 holds it", "error 5006"]);
        assert_eq!(first.offline(), Outcome::Offline);
        assert_eq!(second.online(), Outcome::Online, "{}", log_text(&second));
        second.terminate();
        assert!(!second.is_alive());
        assert_eq!(first.online(), Outcome::Online, "{}", log_text(&first));
        assert!(!first.is_quorum_lost() && !second.is_quorum_lost());
    });
}

#[test]
fn owner_wins_arbitration_until_it_releases() {
    for_disk_and_witness(|cluster, open| {
        let (first, second) = (open(cluster, "n1"), open(cluster, "n2"));
        assert!(first.is_quorum_capable());
        assert_eq!(first.arbitrate(), win32::ERROR_SUCCESS, "{}", log_text(&first));
        assert_eq!(first.arbitrate(), win32::ERROR_SUCCESS, "the owner wins again");
        assert_eq!(second.arbitrate(), win32::ERROR_QUORUM_OWNER_ALIVE);
        assert_eq!(first.online(), Outcome::Online, "{}", log_text(&first));
        assert_eq!(first.release(), win32::ERROR_SUCCESS);
        assert_eq!(second.arbitrate(), win32::ERROR_SUCCESS, "{}", log_text(&second));
        assert_eq!(first.arbitrate(), win32::ERROR_QUORUM_OWNER_ALIVE);
        assert!(!first.is_quorum_lost(), "a release is no loss");
    });
}

#[test]
fn fenced_owner_reports_quorum_loss_and_fails() {
    let check = |open: OpenResource, event: &str| {
        let cluster = TestCluster::new();
        let first = open(&cluster, "n1", &[]);
        assert_eq!(first.arbitrate(), win32::ERROR_SUCCESS);
        assert_eq!(first.online(), Outcome::Online);
        // A new incarnation on the same node need not wait, and fences the first.
        let second_incarnation = open(&cluster, "n1", &[]);
        assert_eq!(
            second_incarnation.arbitrate(),
            win32::ERROR_SUCCESS,
            "{}",
            log_text(&second_incarnation)
        );
        eventually("the first incarnation reports the loss of quorum", || first.is_quorum_lost());
        assert!(first.wait_for_failure(TIMEOUT), "the fenced resource fails");
        assert!(!first.is_alive());

        assert_logged(&first, &[event]);
        assert!(!second_incarnation.is_quorum_lost());
        assert_eq!(
            second_incarnation.online(),
            Outcome::Online,
            "{}",
            log_text(&second_incarnation)
        );
        assert!(second_incarnation.is_alive());
    };
    check(open_disk, "event 1038");
    check(open_witness, "event 1562");
}

/// Writes a reservation of a node that is dead by now, and never defends it.
fn write_stale_reservation(folder: &std::path::Path, interval_ms: u32) {
    let folder = folder.join(".reservation");
    fs::create_dir_all(&folder).expect("created");
    let record = format!(
        r#"{{"generation":2,"registrations":{{"n9":7}},"holder":{{"node":"n9","key":7,"reign":2,"defence":5,"interval_ms":{interval_ms}}}}}"#
    );
    fs::write(folder.join("41.json"), record).expect("written");
}

#[test]
fn dead_owner_is_preempted_after_the_challenge_wait() {
    let cluster = TestCluster::new();
    write_stale_reservation(&disk_folder(&cluster), INTERVAL_MS);
    let resource = open_disk(&cluster, "n1", &[]);
    let started = Instant::now();
    assert_eq!(resource.arbitrate(), win32::ERROR_SUCCESS, "{}", log_text(&resource));
    assert!(
        started.elapsed() > Duration::from_millis(u64::from(2 * INTERVAL_MS)),
        "{:?}",
        started.elapsed()
    );
    let cluster = TestCluster::new();
    write_stale_reservation(&cluster.shared_dir().join("share").join(common::id_of("witness")), 1);
    let resource = open_witness(&cluster, "n1", &[]);
    let started = Instant::now();
    assert_eq!(resource.arbitrate(), win32::ERROR_SUCCESS, "{}", log_text(&resource));
    assert!(
        started.elapsed() > Duration::from_millis(u64::from(DELAY_MS)),
        "the ArbitrationDelay: {:?}",
        started.elapsed()
    );
}

#[test]
fn terminate_aborts_a_pending_online() {
    let cluster = TestCluster::new();
    write_stale_reservation(&disk_folder(&cluster), 600_000);
    let resource = open_disk(&cluster, "n1", &[]);
    resource.start_online();
    assert!(resource.wait_for_reports(1), "a long arbitration reports progress");
    common::assert_terminate_aborts(&resource);
    assert_eq!(resource.wait_at_most(Duration::ZERO), Outcome::Silent);
}

#[test]
fn disk_folder_follows_from_path_or_signature() {
    let cluster = TestCluster::new();
    let absolute = cluster.path("own");
    fs::create_dir(&absolute).expect("created");
    let check = |properties: &[(&str, Value)], expected: PathBuf| {
        let resource = cluster.open::<PhysicalDisk>("n1", "disk", properties);
        assert_eq!(resource.online(), Outcome::Online, "{properties:?} {}", log_text(&resource));
        assert!(expected.join(".reservation").is_dir(), "{}", expected.display());
    };
    let disks = cluster.shared_dir().join("disks");
    check(&[("DiskPath", text("a"))], disks.join("a"));
    check(&[("DiskPath", text("disks/b"))], disks.join("b"));
    check(&[("DiskPath", text(absolute.to_str().expect("valid UTF-8")))], absolute.clone());
    check(&[("Signature", number(0xAB_CDEF))], disks.join("00abcdef"));
    check(&[("DiskSignature", number(1))], disks.join("00000001"));
}

#[test]
fn disk_comes_online_only_on_the_folder_with_its_signature() {
    let cluster = TestCluster::new();
    let (disk, folder, original) =
        (open_disk(&cluster, "n1", &[]), disk_folder(&cluster), cluster.path("original"));
    let check = |expected: Outcome| {
        assert_eq!(disk.online(), expected, "{}", log_text(&disk));
        disk.terminate();
    };
    check(Outcome::Online);
    fs::rename(&folder, &original).expect("moved");
    check(Outcome::Failed);
    assert_logged(&disk, &["event 1034", "has no signature"]);
    assert_eq!(
        fs::read_dir(&folder).expect("created").count(),
        0,
        "nothing is written to a foreign disk"
    );
    fs::write(folder.join(".signature"), "0123456789abcdef\n").expect("written");
    check(Outcome::Failed);
    assert_logged(&disk, &["has the signature 0123456789abcdef"]);
    fs::remove_dir_all(&folder).expect("removed");
    fs::rename(&original, &folder).expect("moved back");
    check(Outcome::Online);
    disk.set("DiskPath", text("d2"));
    check(Outcome::Online);
}

#[test]
fn missing_disk_or_share_fails_with_its_event_id() {
    let cluster = TestCluster::new();
    let check = |resource: Resource, arbitrate_code: u32, expected: &[&str]| {
        assert_eq!(resource.online(), Outcome::Failed);
        assert_logged(&resource, expected);
        assert_eq!(resource.arbitrate(), arbitrate_code);
        assert!(!resource.is_alive());
    };
    let disk = |path: &str| cluster.open::<PhysicalDisk>("n1", "disk", &[("DiskPath", text(path))]);
    check(disk(""), win32::ERROR_FILE_NOT_FOUND, &["event 1034", "set DiskPath"]);
    check(disk("/no/such/disk"), win32::ERROR_FILE_NOT_FOUND, &["event 1034", "/no/such/disk"]);
    check(disk("../elsewhere"), win32::ERROR_INVALID_PARAMETER, &["event 1034", "`..`"]);
    let share = |path: &str| {
        cluster.open::<FileShareWitness>("n1", "witness", &[("SharePath", text(path))])
    };
    check(
        share("/no/such/share"),
        win32::ERROR_BAD_NETPATH,
        &["event 1563", "/no/such/share", "error 53"],
    );
}

#[test]
fn removed_disk_loses_quorum_and_fails() {
    let cluster = TestCluster::new();
    let resource = open_disk(&cluster, "n1", &[]);
    assert_eq!(resource.arbitrate(), win32::ERROR_SUCCESS);
    assert_eq!(resource.online(), Outcome::Online);
    let folder = disk_folder(&cluster);
    fs::remove_dir_all(&folder).expect("disk removed");
    eventually("the quorum is lost", || resource.is_quorum_lost());
    assert!(resource.wait_for_failure(TIMEOUT));
    assert!(!resource.is_alive());
}

#[test]
fn the_witness_log_is_locked_by_its_owner() {
    let cluster = TestCluster::new();
    let resource = open_witness(&cluster, "n1", &[]);
    assert_eq!(resource.online(), Outcome::Online);
    let path =
        cluster.shared_dir().join("share").join(common::id_of("witness")).join("Witness.log");
    let log_file = fs::File::open(&path).expect("is there");
    assert!(log_file.try_lock().is_err(), "locked");
    assert_eq!(fs::read_to_string(&path).expect("readable"), "owner n1\n");
    fs::remove_file(&path).expect("removed externally");
    assert!(!resource.is_alive());
    assert_logged(&resource, &["event 1562", "Witness.log was replaced"]);
    resource.terminate();
    drop(log_file);
    let second = open_witness(&cluster, "n2", &[]);
    assert_eq!(second.online(), Outcome::Online, "{}", log_text(&second));
    assert_eq!(fs::read_to_string(&path).expect("readable"), "owner n2\n");
}

#[test]
fn a_pool_has_one_owner_and_disks() {
    let cluster = TestCluster::new();
    let pool = |node: &str| cluster.open::<StoragePool>(node, "Pool 1", &[]);
    let (first, second) = (pool("n1"), pool("n2"));
    assert_eq!(first.online(), Outcome::Online, "{}", log_text(&first));
    assert!(first.is_alive());
    assert!(matches!(first.stored("TotalCapacity"), Some(Value::Dword(size)) if size > 0));
    let disk =
        [("DiskPath", text("Pool 1/disk 1")), ("ArbitrationIntervalMs", number(INTERVAL_MS))];
    let disk = cluster.open::<PhysicalDisk>("n1", "disk", &disk);
    assert_eq!(disk.online(), Outcome::Online, "{}", log_text(&disk));
    assert_eq!(second.online(), Outcome::Failed, "the owner defends");
    assert_logged(&second, &["node n1 holds it", "error 5006"]);
    disk.terminate();
    fs::remove_dir_all(cluster.shared_dir().join("disks")).expect("the pool is gone");
    assert!(!first.is_alive());
    first.terminate();
    let missing =
        cluster.open::<StoragePool>("n1", "pool", &[("PoolPath", text("/no/such/folder"))]);
    assert_eq!(missing.online(), Outcome::Failed);
    assert_logged(&missing, &["correct PoolPath"]);
}

#[test]
fn a_local_quorum_belongs_to_one_node() {
    let cluster = TestCluster::new();
    let quorum = |node: &str| cluster.open::<LocalQuorum>(node, "quorum", &[]);
    let (first, second) = (quorum("n1"), quorum("n2"));
    assert_eq!(first.arbitrate(), win32::ERROR_SUCCESS, "{}", log_text(&first));
    assert_eq!(first.online(), Outcome::Online, "{}", log_text(&first));
    assert!(first.is_alive());
    assert_eq!(first.offline(), Outcome::Offline);
    assert_eq!(
        second.arbitrate(),
        win32::ERROR_HOST_NODE_NOT_RESOURCE_OWNER,
        "refused even while the owner is offline"
    );
    assert_eq!(second.online(), Outcome::Failed);
    assert_logged(&second, &["belongs to node n1 alone"]);
    assert_eq!(first.online(), Outcome::Online, "{}", log_text(&first));
    fs::remove_dir_all(cluster.shared_dir().join("local-quorum")).expect("removed externally");
    eventually("the loss is noticed", || !first.is_alive());
}
