//! Calls that a library should not make: how each `CallGuard` mode reports and handles them.

use std::time::Duration;

use resmon::protocol::{Finding, FromMonitor, GuardMode, LogComponent};
use wolfden_api::call::{Cause, EntryPoint, Status, Timing};
use wolfden_api::codes::win32::ERROR_POSSIBLE_DEADLOCK;
use wolfden_api::{EntryPointKind, Guid, Millis};

use crate::fake_service::{EXIT_SERVICE_LOST, FakeService, timing, type_spec};
use crate::fixture_libraries::misbehave_example;

/// Opens a resource with this misbehaviour, with the type's `CallGuard` set to `mode` (`None`: not
/// set).
fn open(misbehaviour: &str, mode: Option<&str>, timing: Timing) -> FakeService {
    let mut service = FakeService::start(&[]);
    if let Some(mode) = mode {
        service.set_call_guard("Misbehave", mode);
    }
    service.set_text(1, "Misbehaviour", misbehaviour);
    assert_eq!(
        service.open(1, "bad", type_spec("Misbehave", misbehave_example()), timing),
        Status::Opened
    );
    service
}

fn wait_for_finding(service: &mut FakeService) -> Finding {
    service.wait_for("a finding", |message| match message {
        FromMonitor::Finding(finding) => Some(finding.clone()),
        _ => None,
    })
}

fn has_finding(service: &mut FakeService) -> bool {
    service.received_messages().iter().any(|message| matches!(message, FromMonitor::Finding(_)))
}

#[test]
fn forbidden_call_is_reported_with_entry_point_thread_and_resource() {
    let cases = [
        (
            "forbidden-call-in-online",
            "OnlineClusterResource",
            "do-not-use",
            Some(EntryPointKind::Online),
            "entry point",
            true,
        ),
        (
            "writes-registry-in-online",
            "ClusterRegSetValue",
            "some-entry-points-ok",
            Some(EntryPointKind::Online),
            "entry point",
            true,
        ),
        ("forbidden-call-on-worker", "MoveClusterGroup", "do-not-use", None, "worker", true),
        // A thread that is not from ClusWorkerCreate is attributed to no resource.
        (
            "forbidden-call-on-own-thread",
            "MoveClusterGroup",
            "do-not-use",
            None,
            "other thread",
            false,
        ),
    ];
    for (misbehaviour, call, usage, entry_point, thread, has_resource) in cases {
        for mode in [None, Some("warn"), Some("nonsense")] {
            let mut service = open(misbehaviour, mode, timing());
            assert_eq!(
                service.call_and_wait(1, EntryPoint::Online),
                Status::Online,
                "{misbehaviour}: a warning does not fail the call"
            );
            let finding = wait_for_finding(&mut service);
            assert_eq!((finding.call.as_str(), finding.usage.as_str()), (call, usage));
            assert_eq!((finding.entry_point, finding.thread.as_str()), (entry_point, thread));
            assert_eq!(finding.resource.is_some(), has_resource, "{misbehaviour}");
            assert_eq!(
                (finding.mode, finding.count, finding.resource_type.as_str()),
                (GuardMode::Warn, 1, "Misbehave")
            );
            let line = service.wait_for("a line of the call guard", |message| match message {
                FromMonitor::Log { component: LogComponent::CallGuard, text, .. } => {
                    Some(text.clone())
                }
                _ => None,
            });
            assert!(
                line.contains(call) && line.contains(usage) && line.contains("CallGuard is warn"),
                "{line}"
            );
            service.shut_down();
        }
    }
}

#[test]
fn off_mode_reports_nothing() {
    let mut service = open("forbidden-call-in-online", Some("Off"), timing());
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
    assert_eq!(service.call_and_wait(1, EntryPoint::Offline), Status::Offline);
    assert!(!has_finding(&mut service));
    service.shut_down();
}

#[test]
fn only_forbidden_calls_are_reported() {
    // GET_NAME of a group is for workers only, IsAlive is an entry point; LooksAlive makes no call
    // at all.
    let mut service = open("enumerates-groups-in-is-alive", None, timing());
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
    let finding = wait_for_finding(&mut service);
    assert_eq!(
        (finding.call.as_str(), finding.entry_point),
        ("CLUSCTL_GROUP_GET_NAME", Some(EntryPointKind::IsAlive))
    );
    service.shut_down();
    let mut service = open("nothing", None, timing());
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
    assert_eq!(service.call_and_wait(1, EntryPoint::Close), Status::Closed);
    assert!(!has_finding(&mut service));
    service.shut_down();
}

#[test]
fn fail_mode_refuses_the_call() {
    for misbehaviour in ["forbidden-call-in-online", "writes-registry-in-online"] {
        let mut service = open(misbehaviour, Some("fail"), timing());
        let status = service.call_and_wait(1, EntryPoint::Online);
        assert!(
            matches!(
                status,
                Status::Failed(Cause::CallFailed { code: ERROR_POSSIBLE_DEADLOCK, .. })
            ),
            "{misbehaviour}: {status:?}"
        );
        assert_eq!(wait_for_finding(&mut service).mode, GuardMode::Fail);
        service.shut_down();
    }
}

#[test]
fn deadlock_mode_blocks_until_the_deadlock_timeout() {
    let limit_ms = 300;
    let timing = Timing { deadlock_timeout: Millis(limit_ms), ..timing() };
    let mut service = open("forbidden-call-in-online", Some("deadlock"), timing);
    service.send_call(1, EntryPoint::Online);
    assert_eq!(wait_for_finding(&mut service).mode, GuardMode::Deadlock);
    let (call, waited_ms) = service.wait_for("a deadlock", |message| match message {
        FromMonitor::Deadlocked { resource: Some(Guid(1)), call, waited_ms, .. } => {
            Some((*call, *waited_ms))
        }
        _ => None,
    });
    assert_eq!(call, EntryPointKind::Online);
    assert!(waited_ms >= limit_ms, "{waited_ms} ms");
    service.disconnect();
    assert_eq!(service.wait_for_exit().code(), Some(EXIT_SERVICE_LOST));
}

#[test]
fn repeated_violation_is_reported_when_its_count_doubles() {
    let timing = Timing { is_alive: Millis(10), ..timing() };
    let mut service = open("enumerates-groups-in-is-alive", None, timing);
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
    let counts: Vec<u64> = (0..4).map(|_| wait_for_finding(&mut service).count).collect();
    assert_eq!(counts, [1, 2, 4, 8]);
    std::thread::sleep(Duration::from_millis(20));
    assert_eq!(service.call_and_wait(1, EntryPoint::Offline), Status::Offline);
    service.shut_down();
}
