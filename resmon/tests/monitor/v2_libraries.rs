//! A library of interface version 2, which also uses the host table.

use resmon::protocol::{FromMonitor, ToMonitor};
use wolfden_api::call::{Cause, EntryPoint, Status, Timing};
use wolfden_api::codes::win32::{ERROR_ACCESS_DENIED, ERROR_CANCELLED};
use wolfden_api::{EntryPointKind, Guid, Millis};

use crate::fake_service::{FakeService, resource_key_path, timing, type_spec};
use crate::fixture_libraries::v2_library;

/// Opens resource 1; its name says what it does. Its polls come after a minute, so that only what
/// is tested happens.
fn open(name: &str) -> FakeService {
    let mut service = FakeService::start(&[]);
    let timing = Timing { looks_alive: Millis(60_000), is_alive: Millis(60_000), ..timing() };
    assert_eq!(service.open(1, name, type_spec("Modern", v2_library()), timing), Status::Opened);
    service
}

#[test]
fn a_failure_report_carries_the_code_of_the_application() {
    let mut service = open("reports-code");
    assert_eq!(
        service.call_and_wait(1, EntryPoint::Online),
        Status::Failed(Cause::Reported { code: 42 })
    );
    service.shut_down();
}

#[test]
fn states_beyond_failed_carry_their_code() {
    for (name, cause) in [
        ("not-here", Cause::CannotComeOnline { on_any_node: false, code: 42 }),
        ("state-unknown", Cause::Reported { code: ERROR_ACCESS_DENIED }),
    ] {
        let mut service = open(name);
        assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Failed(cause));
        service.shut_down();
    }
}

#[test]
fn signal_failure_fails_an_online_resource() {
    let mut service = open("signals");
    let generation = service.send_call(1, EntryPoint::Online);
    assert_eq!(service.wait_for_outcome(1, generation), Status::Online);
    assert_eq!(
        service.wait_for_outcome(1, generation),
        Status::Failed(Cause::Reported { code: 7 })
    );
    service.shut_down();
}

#[test]
fn signalled_event_triggers_is_alive_immediately() {
    for name in ["event", "event-with-status"] {
        let mut service = open(name);
        let generation = service.send_call(1, EntryPoint::Online);
        assert_eq!(service.wait_for_outcome(1, generation), Status::Online, "{name}");
        assert_eq!(
            service.wait_for_outcome(1, generation),
            Status::Failed(Cause::EventSignalled),
            "{name}"
        );
        assert_eq!(service.count_lines("IsAlive"), 1);
        service.shut_down();
    }
}

#[test]
fn shared_event_reaches_every_resource_that_still_uses_it() {
    let mut service = open("signals-shared-event");
    let timing = Timing { is_alive: Millis(60_000), ..timing() };
    for id in [2, 3, 4] {
        let spec = type_spec("Modern", v2_library());
        assert_eq!(service.open(id, "shares-event", spec, timing), Status::Opened);
        assert_eq!(service.call_and_wait(id, EntryPoint::Online), Status::Online);
    }
    assert_eq!(service.call_and_wait(4, EntryPoint::Close), Status::Closed);

    assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
    for id in [2, 3] {
        assert_eq!(service.next_final_status(id).1, Status::Failed(Cause::EventSignalled));
    }
    service.shut_down();
}

#[test]
fn event_handle_disables_looks_alive_polling() {
    let mut service = open("event");
    service.send(&ToMonitor::Call {
        resource: Guid(1),
        generation: 0,
        entry: EntryPoint::Configure(Timing {
            looks_alive: Millis(10),
            is_alive: Millis(60_000),
            ..timing()
        }),
        arguments: Default::default(),
    });
    let generation = service.send_call(1, EntryPoint::Online);
    assert_eq!(service.wait_for_outcome(1, generation), Status::Online);
    assert_eq!(service.wait_for_outcome(1, generation), Status::Failed(Cause::EventSignalled));
    // Online for at least 150 ms, without a single LooksAlive.
    assert_eq!((service.count_lines("LooksAlive"), service.count_lines("IsAlive")), (0, 1));
    service.shut_down();
}

#[test]
fn registry_calls_follow_the_win32_buffer_rules() {
    let mut service = open("registry");
    service
        .hive
        .lock()
        .expect("no panic")
        .entry(format!("{}\\Parameters", resource_key_path(1)))
        .or_default();
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
    // Created; size returned, buffer too small (234), read; one value, then 259; deleted, then
    // missing; closed, then 6 twice.
    for line in
        ["create 0 1", "query 0 234 4 0 4 5", "enum 0 Number 259", "delete 0 2", "close 0 6 6"]
    {
        let prefix = &line[..line.find(' ').expect("several words") + 2];
        assert_eq!(service.wait_for_log(prefix), line);
    }
    service.wait_for_log("closed the key that Open was given");
    assert_eq!(service.call_and_wait(1, EntryPoint::Close), Status::Closed);
    service.wait_for_log("left 1 registry keys open at Close");
    service.shut_down();
}

#[test]
fn locked_mode_is_reported_and_cleared_on_close() {
    let mut service = open("locks");
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
    service.wait_for_log("the lock was answered 0");
    assert_eq!(service.call_and_wait(1, EntryPoint::Close), Status::Closed);
    let mut next_lock = || {
        service.wait_for("a lock", |message| match message {
            FromMonitor::Locked { resource: Guid(1), reason } => Some(*reason),
            _ => None,
        })
    };
    assert_eq!((next_lock(), next_lock()), (Some(1), None));
    service.shut_down();
}

#[test]
fn malformed_in_memory_properties_are_refused_and_logged() {
    let mut service = open("keeps-properties");
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
    service.wait_for_log("SetResourceInMemoryNodeLocalProperties is refused");
    service.wait_for_log("the properties were answered 87");
    service.shut_down();
}

#[test]
fn cancel_aborts_only_the_pending_call_of_its_generation() {
    let mut service = open("cancelled");
    // No call is pending.
    service.send_call(1, EntryPoint::Cancel);
    let online = service.send_call(1, EntryPoint::Online);
    service.wait_for_log("waits to be cancelled");
    assert_eq!(service.count_lines("Cancel was called"), 0);
    // A Cancel for an older generation is ignored.
    service.send(&ToMonitor::Call {
        resource: Guid(1),
        generation: online - 1,
        entry: EntryPoint::Cancel,
        arguments: Default::default(),
    });
    service.send(&ToMonitor::Call {
        resource: Guid(1),
        generation: online,
        entry: EntryPoint::Cancel,
        arguments: Default::default(),
    });
    assert_eq!(
        service.wait_for_outcome(1, online),
        Status::Failed(Cause::Reported { code: ERROR_CANCELLED })
    );
    service.wait_for_log("Cancel was called");
    assert_eq!(service.count_lines("Cancel was called"), 0, "Cancel is called only once");
    service.shut_down();
}

#[test]
fn hung_cancel_is_reported_after_deadlock_timeout() {
    let mut service = FakeService::start(&[]);
    let timing = Timing {
        deadlock_timeout: Millis(300),
        looks_alive: Millis(60_000),
        is_alive: Millis(60_000),
        ..timing()
    };
    assert_eq!(
        service.open(1, "hangs-in-cancel", type_spec("Modern", v2_library()), timing),
        Status::Opened
    );
    let online = service.send_call(1, EntryPoint::Online);
    service.wait_for_log("waits to be cancelled");
    service.send(&ToMonitor::Call {
        resource: Guid(1),
        generation: online,
        entry: EntryPoint::Cancel,
        arguments: Default::default(),
    });
    let call = service.wait_for("a deadlock", |message| match message {
        FromMonitor::Deadlocked { resource: Some(Guid(1)), call, .. } => Some(*call),
        _ => None,
    });
    assert_eq!(call, EntryPointKind::Cancel);
}

#[test]
fn failed_open_reports_the_last_error() {
    let mut service = FakeService::start(&[]);
    let status = service.open(1, "fails-open", type_spec("Modern", v2_library()), timing());
    assert!(matches!(status, Status::OpenFailed { code: ERROR_ACCESS_DENIED, .. }), "{status:?}");
    service.shut_down();
}
