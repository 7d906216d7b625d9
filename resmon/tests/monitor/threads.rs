//! The threads of a monitor: none for a resource that is not being called, and enough when calls
//! block.

use resmon::protocol::{Fault, FaultChange, FromMonitor, InjectedFault, ToMonitor};
use wolfden_api::call::{Cause, EntryPoint, Status, Timing};
use wolfden_api::codes::win32::ERROR_OPERATION_ABORTED;
use wolfden_api::{EntryPointKind, Guid, Millis};
use wolfden_test_support::wait::holds_within;

use crate::fake_service::{FakeService, TIMEOUT, timing, type_spec};
use crate::fixture_libraries::{counter_library, hello_library};

/// The threads that read, write and schedule.
const PERMANENT_THREADS: usize = 3;

/// Nothing is polled and nothing times out during a test.
fn quiet_timing() -> Timing {
    let hour = Millis(3_600_000);
    Timing { looks_alive: hour, is_alive: hour, deadlock_timeout: hour, ..timing() }
}

/// Waits until the monitor has only its permanent threads. Without `/proc` they cannot be counted.
fn wait_until_idle(service: &FakeService) {
    let count = || {
        std::fs::read_dir(format!("/proc/{}/task", service.process_id())).expect("it runs").count()
    };
    if cfg!(target_os = "linux") {
        let is_idle = holds_within(TIMEOUT, || count() <= PERMANENT_THREADS);
        assert!(is_idle, "the monitor still has {} threads", count());
    }
}

#[test]
fn resources_that_are_not_called_have_no_thread() {
    let mut service = FakeService::start(&[("COUNTER_STEPS", "1"), ("COUNTER_STEP_MS", "1")]);
    for id in 1..=200 {
        let path = service.dir.path().join(id.to_string());
        service.set_text(id, "Path", path.to_str().expect("a plain path"));
        let spec = if id % 2 == 0 {
            type_spec("Hello", hello_library())
        } else {
            type_spec("Counter", counter_library())
        };
        assert_eq!(service.open(id, &id.to_string(), spec, quiet_timing()), Status::Opened);
    }
    for id in 1..=100 {
        assert_eq!(service.call_and_wait(id, EntryPoint::Online), Status::Online);
    }
    wait_until_idle(&service);
    assert_eq!(
        service.call_and_wait(1, EntryPoint::Offline),
        Status::Offline,
        "the next call finds a thread"
    );
    service.shut_down();
}

#[test]
fn calls_that_hang_do_not_hold_up_other_resources() {
    const HANGING: u128 = 100;
    let mut service = FakeService::start(&[("COUNTER_STEPS", "1"), ("COUNTER_STEP_MS", "1")]);
    for id in 0..=HANGING {
        assert_eq!(
            service.open(id, "counter", type_spec("Counter", counter_library()), quiet_timing()),
            Status::Opened
        );
    }
    for id in 1..=HANGING {
        let fault = InjectedFault {
            resource: Guid(id),
            entry_point: EntryPointKind::Online,
            fault: Fault::Hang,
            is_once: true,
        };
        service.send(&ToMonitor::Faults(FaultChange::Inject(fault)));
        service.send_call(id, EntryPoint::Online);
    }
    assert_eq!(service.call_and_wait(0, EntryPoint::Online), Status::Online);
    for id in 1..=HANGING {
        service.wait_for("a call that hangs", |message| {
            matches!(message, FromMonitor::FaultApplied(fault) if fault.resource == Guid(id))
                .then_some(())
        });
    }
    for id in 1..=HANGING {
        service.send(&ToMonitor::Faults(FaultChange::Clear { resource: Guid(id) }));
        let (_, status) = service.next_final_status(id);
        assert!(
            matches!(
                status,
                Status::Failed(Cause::CallFailed { code: ERROR_OPERATION_ABORTED, .. })
            ),
            "{status:?}"
        );
    }
    wait_until_idle(&service);
    service.shut_down();
}
