//! Quorum devices: aborting a blocked Arbitrate, and automatic release.

use resmon::protocol::{FromMonitor, ToMonitor};
use wolfden_api::call::{Cause, EntryPoint, Status, Timing};
use wolfden_api::codes::win32::{ERROR_OPERATION_ABORTED, ERROR_SUCCESS};
use wolfden_api::{EntryPointKind, Guid, Millis};

use crate::fake_service::{FakeService, built_in_type, timing, type_spec};
use crate::fixture_libraries::quorum_library;

/// Opens resource 1 of the quorum-capable type; its name says what Arbitrate does.
fn open(service: &mut FakeService, name: &str, timing: Timing) {
    assert_eq!(
        service.open(1, name, type_spec("Quorum", quorum_library()), timing),
        Status::Opened
    );
}

fn is_device_lost(message: &FromMonitor) -> bool {
    *message == FromMonitor::QuorumResourceLost { resource: Guid(1) }
}

fn wait_for_loss(service: &mut FakeService) {
    service.wait_for("QuorumResourceLost", |message| is_device_lost(message).then_some(()));
}

/// Checks that a held device is released when the service stops responding. A `lease_ms` of 0
/// grants no lease.
fn check_release_on_service_silence(lease_ms: u64) {
    let mut service = FakeService::start_with_lease(&[], lease_ms);
    open(&mut service, "good", timing());
    assert_eq!(service.call_and_wait(1, EntryPoint::Arbitrate), Status::arbitrated(ERROR_SUCCESS));
    service.set_lease(None);
    wait_for_loss(&mut service);
    service.wait_for_log("no longer responds");
    service.wait_for_log("release 1");
    service.wait_for_log("terminate 1, released 1");
    // The service responds again. Online waits for the new lease.
    service.set_lease(Some(60_000));
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
    assert_eq!(service.call_and_wait(1, EntryPoint::Offline), Status::Offline);
    assert_eq!(service.call_and_wait(1, EntryPoint::Arbitrate), Status::arbitrated(ERROR_SUCCESS));
    assert_eq!(
        service.call_and_wait(1, EntryPoint::Release),
        Status::Released { code: ERROR_SUCCESS }
    );
    assert!(!service.received_messages().iter().any(is_device_lost), "the loss is reported once");
    service.shut_down();
}

#[test]
fn device_is_released_when_the_service_stops_responding() {
    // Without a lease the default silence timeout applies; with one, the length of the lease.
    check_release_on_service_silence(0);
    check_release_on_service_silence(700);
}

#[test]
fn device_is_kept_without_a_lease_while_the_service_responds() {
    let mut service = FakeService::start_with_lease(&[], 700);
    open(&mut service, "good", timing());
    assert_eq!(service.call_and_wait(1, EntryPoint::Arbitrate), Status::arbitrated(ERROR_SUCCESS));
    service.set_lease(Some(0));
    service.wait_for_log("the lease of the Cluster service ran out");
    // Wait longer than the lease lasted.
    std::thread::sleep(std::time::Duration::from_millis(1000));
    assert!(!service.received_messages().iter().any(is_device_lost), "{:#?}", service.received);
    assert_eq!(service.count_lines("release 1"), 0);
    assert_eq!(
        service.call_and_wait(1, EntryPoint::Release),
        Status::Released { code: ERROR_SUCCESS }
    );
    service.shut_down();
}

/// Requests two arbitrations, of which the first blocks, and checks that `entry` aborts both.
fn check_arbitration_aborted(name: &str, entry: EntryPoint, expected: Status, lines: &[&str]) {
    let mut service = FakeService::start(&[]);
    open(&mut service, name, timing());
    let first = service.send_call(1, EntryPoint::Arbitrate);
    let second = service.send_call(1, EntryPoint::Arbitrate);
    service.wait_for_log("arbitrate waits");
    let aborting_call = service.send_call(1, entry);
    let mut statuses = [0; 3].map(|_| service.next_status(1));
    statuses.sort_by_key(|(generation, _)| *generation);
    let aborted = || Status::arbitrated(ERROR_OPERATION_ABORTED);
    assert_eq!(
        statuses,
        [(first, aborted()), (second, aborted()), (aborting_call, expected)],
        "{name}"
    );
    lines.iter().for_each(|line| drop(service.wait_for_log(line)));
    assert!(
        !service.received_messages().iter().any(is_device_lost),
        "a requested abort is not reported as a loss"
    );
    service.shut_down();
}

#[test]
fn release_and_terminate_abort_a_blocked_arbitration() {
    let released = || Status::Released { code: ERROR_SUCCESS };
    check_arbitration_aborted("obedient", EntryPoint::Release, released(), &["release 1"]);
    check_arbitration_aborted(
        "obedient",
        EntryPoint::Terminate,
        Status::Terminated,
        &["terminate 1, released 0"],
    );
    // A library that wins despite the abort does not keep the device.
    check_arbitration_aborted(
        "stubborn",
        EntryPoint::Release,
        released(),
        &["release 1", "it is released again", "release 2"],
    );
    check_arbitration_aborted(
        "stubborn",
        EntryPoint::Terminate,
        Status::Terminated,
        &["it is released again", "release 1"],
    );
}

#[test]
fn blocked_arbitration_is_aborted_when_the_service_stops_responding() {
    for name in ["obedient", "stubborn"] {
        let mut service = FakeService::start_with_lease(&[], 700);
        open(&mut service, name, timing());
        let generation = service.send_call(1, EntryPoint::Arbitrate);
        service.wait_for_log("arbitrate waits");
        service.set_lease(None);
        wait_for_loss(&mut service);
        assert_eq!(
            service.wait_for_outcome(1, generation),
            Status::arbitrated(ERROR_OPERATION_ABORTED)
        );
        service.wait_for_log("release 1");
        service.set_lease(Some(60_000));
        service.shut_down();
    }
}

#[test]
fn release_aborts_the_arbitration_of_a_physical_disk() {
    let mut service = FakeService::start(&[]);
    let disk = service.dir.path().join("shared/disks/q/.reservation");
    std::fs::create_dir_all(&disk).expect("made");
    let record = r#"{"generation":2,"registrations":{"n9":7},"holder":{"node":"n9","key":7,"reign":2,"defence":5,"interval_ms":600000}}"#;
    std::fs::write(disk.join("1.json"), record).expect("written");
    service.set_text(1, "DiskPath", "q");
    assert_eq!(service.open(1, "disk", built_in_type("Physical Disk"), timing()), Status::Opened);
    let generation = service.send_call(1, EntryPoint::Arbitrate);
    service.wait_for_log("waiting 1400000 ms");
    let release = service.send_call(1, EntryPoint::Release);
    let mut statuses = [0; 2].map(|_| service.next_status(1));
    statuses.sort_by_key(|(generation, _)| *generation);
    let expected = [
        (generation, Status::arbitrated(ERROR_OPERATION_ABORTED)),
        (release, Status::Released { code: ERROR_SUCCESS }),
    ];
    assert_eq!(statuses, expected);
    // Arbitrate may block, so it is not reported as slow.
    assert!(
        !service
            .received_messages()
            .iter()
            .any(|message| matches!(message, FromMonitor::Slow { .. }))
    );
    service.shut_down();
}

#[test]
fn hung_arbitration_is_subject_to_deadlock_timeout() {
    let mut service = FakeService::start(&[]);
    open(&mut service, "hangs", Timing { deadlock_timeout: Millis(100), ..timing() });
    service.send_call(1, EntryPoint::Arbitrate);
    service.wait_for("Deadlocked", |message| match message {
        FromMonitor::Deadlocked { resource: Some(Guid(1)), call, .. } => {
            (*call == EntryPointKind::Arbitrate).then_some(())
        }
        _ => None,
    });
}

#[test]
fn failed_resource_releases_its_device_before_terminate() {
    let mut service = FakeService::start(&[]);
    open(&mut service, "dies", timing());
    assert_eq!(service.call_and_wait(1, EntryPoint::Arbitrate), Status::arbitrated(ERROR_SUCCESS));
    let generation = service.send_call(1, EntryPoint::Online);
    assert_eq!(service.wait_for_outcome(1, generation), Status::Online);
    assert_eq!(service.wait_for_outcome(1, generation), Status::Failed(Cause::IsAlive));
    wait_for_loss(&mut service);
    service.wait_for_log("terminate 1, released 1");
    service.shut_down();
}

#[test]
fn shutdown_releases_a_held_device() {
    let mut service = FakeService::start(&[]);
    open(&mut service, "good", timing());
    assert_eq!(service.call_and_wait(1, EntryPoint::Arbitrate), Status::arbitrated(ERROR_SUCCESS));
    service.send(&ToMonitor::Shutdown { grace_ms: 5_000 });
    service.wait_for_log("release 1");
    assert_eq!(service.wait_for_exit().code(), Some(0));
}

#[test]
fn library_reports_a_loss_through_the_callback_of_arbitrate() {
    let mut service = FakeService::start(&[]);
    open(&mut service, "loses", timing());
    assert_eq!(service.call_and_wait(1, EntryPoint::Arbitrate), Status::arbitrated(ERROR_SUCCESS));
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
    wait_for_loss(&mut service);
    service.shut_down();
}
