//! When LooksAlive and IsAlive are queued, and how long a failure event is watched.

use super::*;

const LOOKS_ALIVE_MS: u64 = 5_000;
const IS_ALIVE_MS: u64 = 60_000;

/// An online instance whose LooksAlive interval has been shortened.
fn polled() -> Instance {
    let mut instance = in_phase(Phase::Online);
    let timing = Timing { looks_alive: Millis(LOOKS_ALIVE_MS), ..instance.timing };
    request(&mut instance, 2, EntryPoint::Configure(timing));
    instance
}

fn supply_event(instance: &mut Instance) {
    let report = StatusReport {
        state: ReportedState::Online,
        checkpoint: 0,
        code: 0,
        decline: None,
        shortage: None,
    };
    instance.on_status(report, Some(1));
}

#[test]
fn event_in_a_status_report_replaces_looks_alive_except_for_a_disk() {
    for (dll_name, next_poll) in [("t.so", IS_ALIVE_MS), ("clusres.dll", LOOKS_ALIVE_MS)] {
        let mut instance = polled();
        instance.resource_type =
            TypeSpec { name: "Physical Disk".into(), dll_name: dll_name.into() };
        supply_event(&mut instance);
        assert_eq!(instance.next_deadline(), Some(next_poll), "{dll_name}");
    }
}

#[test]
fn event_is_watched_until_online_is_called_again() {
    let mut instance = polled();
    supply_event(&mut instance);
    assert_eq!(instance.begin_online(3), None, "it is online already");
    assert_eq!(take_actions(&mut instance), [status(3, Status::Online)]);

    request(&mut instance, 4, EntryPoint::Terminate);
    instance.on_terminate_returned();
    instance.take_outputs();
    let attempt = instance.begin_online(5).expect("it is offline");
    instance.on_attempt_returned(attempt, ERROR_SUCCESS, None);
    assert_eq!(instance.take_outputs(), [Output::UnwatchEvent, status(5, Status::Online)]);
    assert_eq!(instance.next_deadline(), Some(LOOKS_ALIVE_MS));
}

#[test]
fn repeated_signals_queue_one_is_alive_ahead_of_other_jobs() {
    let mut instance = polled();
    request(&mut instance, 3, EntryPoint::CheckDrain);
    instance.on_event_signalled();
    instance.on_event_signalled();
    assert_eq!(take_jobs(&mut instance), [Job::Poll(Poll::IsAlive), Job::CheckDrain(3)]);
}

#[test]
fn polling_stops_when_offline_begins() {
    let mut instance = polled();
    instance.on_event_signalled();
    instance.begin_offline(3);
    assert_eq!(take_jobs(&mut instance), []);
    assert_eq!(instance.next_deadline(), None);
}
