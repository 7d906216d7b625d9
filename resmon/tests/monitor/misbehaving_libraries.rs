//! Libraries that hang, crash, fake progress, or send invalid or unsolicited reports.

use std::path::Path;

use resmon::protocol::FromMonitor;
use wolfden_api::call::{Cause, EntryPoint, Status, Timing};
use wolfden_api::codes::win32::{
    ERROR_ACCESS_DENIED, ERROR_BAD_EXE_FORMAT, ERROR_CLUSTER_RESNAME_NOT_FOUND,
    ERROR_EXCEPTION_IN_RESOURCE_CALL, ERROR_GEN_FAILURE,
};
use wolfden_api::{EntryPointKind, Guid, Millis};

use crate::fake_service::{EXIT_SERVICE_LOST, FakeService, timing, type_spec};
use crate::fixture_libraries::{misbehaving_library, panicking_library};

/// Opens resource 1 of the misbehaving type; its name says what it does wrong.
fn open(name: &str, timing: Timing) -> FakeService {
    let mut service = FakeService::start(&[]);
    let opened = service.open(1, name, type_spec("Misbehaving", misbehaving_library()), timing);
    assert_eq!(opened, Status::Opened);
    service
}

fn check_online(name: &str, timing: Timing, expected: Status) -> FakeService {
    let mut service = open(name, timing);
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), expected, "{name}");
    if matches!(expected, Status::Failed(_)) {
        // Failed means terminated already, once.
        service.wait_for_log("terminate 1");
        assert_eq!(service.count_lines("terminate 2"), 0);
    }
    service
}

#[test]
fn error_invalid_status_and_stalled_checkpoint_fail_online() {
    let refused = Cause::CallFailed {
        call: "Online".into(),
        code: ERROR_ACCESS_DENIED,
        message: "Online answered 5 (ERROR_ACCESS_DENIED)".into(),
    };
    check_online("refuses", timing(), Status::Failed(refused)).shut_down();
    let text = "reported state 77, which is not a state that a resource can report".into();
    let invalid_state = Cause::Misbehaved { call: "Online".into(), text };
    check_online("wrong-status", timing(), Status::Failed(invalid_state)).shut_down();
    let limit_ms = 200;
    let timeout = Cause::PendingTimeout { call: "Online".into(), limit_ms };
    let mut service = check_online(
        "checkpoint-lie",
        Timing { pending_timeout: Millis(limit_ms.into()), ..timing() },
        Status::Failed(timeout),
    );
    service.wait_for_log("counts as progress only when CheckPoint changes");
    // The library's worker is told to stop.
    service.wait_for_log("the worker was told to stop: 1");
    service.shut_down();
}

#[test]
fn status_after_terminate_is_dropped_and_logged() {
    let mut service = open("late-status", timing());
    let generation = service.send_call(1, EntryPoint::Online);
    assert_eq!(service.next_status(1), (generation, Status::OnlinePending { checkpoint: 0 }));
    assert_eq!(service.call_and_wait(1, EntryPoint::Terminate), Status::Terminated);
    let line = service.wait_for_log("does not fit the phase Offline");
    assert!(line.contains("misbehaving"), "{line} should name the library");
    service.wait_for_log("the late report was answered 1");
    assert_eq!(service.call_and_wait(1, EntryPoint::Offline), Status::Offline);
    service.shut_down();
}

#[test]
fn status_after_close_is_refused_and_logged() {
    let mut service = check_online("status-after-close", timing(), Status::Online);
    assert_eq!(service.call_and_wait(1, EntryPoint::Close), Status::Closed);
    let line = service.wait_for_log("SetResourceStatus with the resource handle");
    assert!(
        line.contains("status-after-close of")
            && line.contains("misbehaving")
            && line.contains("closed"),
        "{line}"
    );
    service.wait_for_log("LogEvent with the resource handle");
    assert_eq!(service.count_lines("logged with a closed handle"), 0);
    service.shut_down();
}

#[test]
fn corrupt_handle_is_refused_without_side_effects() {
    let mut service = check_online("scribble", timing(), Status::Online);
    let line = service.wait_for_log("0x3039, which was never given to anyone");
    assert!(line.contains("misbehaving"), "{line} should name the library");
    service.wait_for_log("handle 0x0, which");
    service.wait_for_log("NULL status");
    assert_eq!(service.call_and_wait(1, EntryPoint::Offline), Status::Offline);
    service.shut_down();
}

#[test]
fn hung_call_is_reported_once_and_does_not_block_terminate() {
    let limits = Timing { pending_timeout: Millis(100), deadlock_timeout: Millis(400), ..timing() };
    let mut service = open("hang", limits);
    service.send_call(1, EntryPoint::Online);
    let deadlock = service.wait_for("a deadlock", |message| match message {
        FromMonitor::Deadlocked { resource, resource_type, dll_name, call, waited_ms } => {
            Some((*resource, resource_type.clone(), dll_name.clone(), *call, *waited_ms))
        }
        _ => None,
    });
    assert_eq!(
        (deadlock.0, deadlock.1.as_str(), deadlock.3),
        (Some(Guid(1)), "Misbehaving", EntryPointKind::Online)
    );
    assert_eq!(Path::new(&deadlock.2), misbehaving_library());
    assert!(deadlock.4 >= 400, "{} ms", deadlock.4);
    assert_eq!(service.count_lines("terminate 1"), 0, "PendingTimeout does not apply");
    assert_eq!(service.call_and_wait(1, EntryPoint::Terminate), Status::Terminated);
    // Other resources of the monitor are unaffected, and the deadlock is not reported again.
    assert_eq!(
        service.open(2, "good", type_spec("Misbehaving", misbehaving_library()), limits),
        Status::Opened
    );
    assert_eq!(service.call_and_wait(2, EntryPoint::Online), Status::Online);
    assert_eq!(service.call_and_wait(2, EntryPoint::Offline), Status::Offline);
    assert!(
        !service
            .received_messages()
            .iter()
            .any(|message| matches!(message, FromMonitor::Deadlocked { .. }))
    );
    // Shutdown does not wait for the hung thread.
    service.disconnect();
    assert_eq!(service.wait_for_exit().code(), Some(EXIT_SERVICE_LOST));
}

#[test]
fn result_of_a_call_preempted_by_terminate_is_ignored() {
    let mut service = open("waits-for-terminate", timing());
    service.send_call(1, EntryPoint::Online);
    service.wait_for_log("Online waits");
    // Terminate overlaps Online, whose success is then ignored.
    assert_eq!(service.call_and_wait(1, EntryPoint::Terminate), Status::Terminated);
    service
        .wait_for_log("the call returned 0 (ERROR_SUCCESS) after the resource had been terminated");
    assert_eq!(service.call_and_wait(1, EntryPoint::Offline), Status::Offline);
    service.shut_down();
}

#[test]
fn slow_call_is_reported() {
    let mut service = check_online("slow", timing(), Status::Online);
    let (call, took_ms) = service.wait_for("a slow call", |message| match message {
        FromMonitor::Slow { resource: Guid(1), call, took_ms } => Some((*call, *took_ms)),
        _ => None,
    });
    assert_eq!(call, EntryPointKind::Online);
    assert!(took_ms > 300, "{took_ms} ms");
    service.shut_down();
}

#[test]
fn invalid_event_handle_falls_back_to_polling() {
    let mut service = check_online("bad-event", timing(), Status::Online);
    service.wait_for_log("which is not an open event of this monitor");
    service.wait_for_log("LooksAlive");
    service.shut_down();
}

#[test]
fn failed_looks_alive_triggers_is_alive_immediately() {
    // IsAlive by itself would come after a minute only.
    let mut service = open("looks-dead", Timing { is_alive: Millis(60_000), ..timing() });
    let generation = service.send_call(1, EntryPoint::Online);
    assert_eq!(service.wait_for_outcome(1, generation), Status::Online);
    assert_eq!(service.wait_for_outcome(1, generation), Status::Failed(Cause::IsAlive));
    service.wait_for_log("terminate 1");
    // IsAlive overruled LooksAlive three times.
    assert_eq!((service.count_lines("LooksAlive"), service.count_lines("IsAlive")), (4, 4));
    service.shut_down();
}

#[test]
fn failed_open_and_invalid_tables_are_reported() {
    let mut service = FakeService::start(&[]);
    let cases = [
        ("Misbehaving", "fails-open", ERROR_GEN_FAILURE, "Open of fails-open"),
        ("Torn", "x", ERROR_BAD_EXE_FORMAT, "NULL for Terminate"),
        ("Empty", "x", ERROR_BAD_EXE_FORMAT, "without a function table"),
        ("Unknown", "x", ERROR_CLUSTER_RESNAME_NOT_FOUND, "does not know a type"),
    ];
    for (resource_type, name, expected, fragment) in cases {
        let status =
            service.open(1, name, type_spec(resource_type, misbehaving_library()), timing());
        let Status::OpenFailed { code, message } = status else { panic!("{status:?}") };
        assert_eq!(code, expected, "{message}");
        assert!(message.contains(fragment), "{message} should say {fragment}");
    }
    service.shut_down();
}

#[test]
fn library_crash_kills_the_monitor_process() {
    let mut service = open("crash", timing());
    service.send_call(1, EntryPoint::Online);
    let status = service.wait_for_exit();
    assert_eq!(status.code(), None, "ended by a signal");
}

#[test]
fn panic_in_a_rust_type_fails_only_its_resource() {
    let mut service = FakeService::start(&[]);
    for (id, entry_point) in (1..).zip(["open", "online", "is_alive", "offline", "terminate"]) {
        service.set_text(id, "Where", entry_point);
    }
    let mut open =
        |id| service.open(id, "p", type_spec("Panicking", panicking_library()), timing());
    let Status::OpenFailed { code, .. } = open(1) else { panic!("opened") };
    assert_eq!(code, ERROR_EXCEPTION_IN_RESOURCE_CALL);
    for id in 2..=5 {
        assert_eq!(open(id), Status::Opened);
    }
    let outcome = service.call_and_wait(2, EntryPoint::Online);
    assert!(
        matches!(outcome, Status::Failed(Cause::Reported { .. } | Cause::Exception { .. })),
        "{outcome:?}"
    );
    service.wait_for_log("as asked for, in online");
    let generation = service.send_call(3, EntryPoint::Online);
    assert_eq!(service.wait_for_outcome(3, generation), Status::Online);
    assert_eq!(service.wait_for_outcome(3, generation), Status::Failed(Cause::IsAlive));
    assert_eq!(service.call_and_wait(4, EntryPoint::Online), Status::Online);
    let outcome = service.call_and_wait(4, EntryPoint::Offline);
    assert!(
        matches!(outcome, Status::Failed(Cause::Reported { .. } | Cause::Exception { .. })),
        "{outcome:?}"
    );
    assert_eq!(service.call_and_wait(5, EntryPoint::Online), Status::Online);
    assert_eq!(service.call_and_wait(5, EntryPoint::Terminate), Status::Terminated);
    service.wait_for_log("as asked for, in terminate");
    service.shut_down();
}
