//! Rules of an instance that real threads can show only by chance, and helpers to test them.

use wolfden_api::Millis;
use wolfden_api::monitor::status_report::ReportedState;

use super::*;

mod explanations;
mod polling;
mod quorum_device;
mod requests;
mod status_details;

const ID: Guid = Guid(1);
const DEADLOCK_TIMEOUT_MS: u64 = 500;
const TERMINATE: Output = Output::Start(ConcurrentCall::Terminate { must_release_first: false });

fn opened() -> Instance {
    let (interval, deadlock_timeout) = (Millis(60_000), Millis(DEADLOCK_TIMEOUT_MS));
    let timing = Timing {
        looks_alive: interval,
        is_alive: interval,
        pending_timeout: interval,
        deadlock_timeout,
    };
    let resource_type = TypeSpec { name: "T".into(), dll_name: "t.so".into() };
    let mut instance =
        Instance::new(ID, 1, &OpenSpec { name: "r".into(), resource_type, timing, flags: 0 });
    assert_eq!(instance.take_job(false), Some(Job::Open(1)));
    instance.on_opened();
    instance.on_job_finished();
    instance.take_outputs();
    instance
}

/// An instance that has reached `phase` through calls of generation 2.
fn in_phase(phase: Phase) -> Instance {
    use wolfden_api::codes::win32::ERROR_IO_PENDING;
    let mut instance = opened();
    if phase != Phase::Offline {
        let attempt = instance.begin_online(2).expect("it is offline");
        let code = if phase == Phase::OnlinePending { ERROR_IO_PENDING } else { ERROR_SUCCESS };
        instance.on_attempt_returned(attempt, code, None);
    }
    if phase == Phase::OfflinePending {
        let attempt = instance.begin_offline(2).expect("it is online");
        instance.on_attempt_returned(attempt, ERROR_IO_PENDING, None);
    }
    if phase == Phase::Terminating {
        request(&mut instance, 2, EntryPoint::Terminate);
    }

    assert_eq!(instance.phase(), phase);
    instance.take_outputs();
    instance
}

/// Takes the outputs, and leaves out the log lines.
fn take_actions(instance: &mut Instance) -> Vec<Output> {
    let mut outputs = instance.take_outputs();
    outputs.retain(|output| !matches!(output, Output::Send(FromMonitor::Log { .. })));
    outputs
}

/// Takes every job that can begin, as if each finished at once.
fn take_jobs(instance: &mut Instance) -> Vec<Job> {
    let mut jobs = Vec::new();
    while let Some(job) = instance.take_job(true) {
        jobs.push(job);
        instance.on_job_finished();
    }
    jobs
}

fn request(instance: &mut Instance, generation: u64, entry: EntryPoint) {
    instance.receive(ToMonitor::Call {
        resource: ID,
        generation,
        entry,
        arguments: Default::default(),
    });
}

fn status(generation: u64, status: Status) -> Output {
    Output::Send(FromMonitor::Status { resource: ID, generation, status })
}

#[test]
fn online_waits_for_the_lease_and_other_jobs_overtake_it() {
    let mut instance = opened();
    request(&mut instance, 2, EntryPoint::Online);
    request(&mut instance, 3, EntryPoint::CheckDrain);
    assert_eq!(instance.take_job(false), Some(Job::CheckDrain(3)));
    assert_eq!(instance.take_job(true), None, "one job at a time");
    instance.on_job_finished();
    assert_eq!(instance.take_job(false), None);
    assert_eq!(instance.take_job(true), Some(Job::Online(2, Arguments::default())));
}

#[test]
fn disk_receives_looks_alive_despite_its_event() {
    for (name, dll_name, expected) in [
        ("Physical Disk", "clusres.dll", Some(Job::Poll(Poll::LooksAlive))),
        ("Generic Application", "clusres.dll", None),
        ("T", "t.so", None),
    ] {
        let mut instance = opened();
        instance.resource_type = TypeSpec { name: name.into(), dll_name: dll_name.into() };
        instance.timing.looks_alive = Millis(5_000);
        let attempt = instance.begin_online(2).expect("it is offline");
        instance.on_attempt_returned(attempt, ERROR_SUCCESS, Some(1));

        instance.set_time(5_000);
        instance.tick();
        assert_eq!(instance.take_job(true), expected, "{name}");
    }
}

#[test]
fn close_waits_for_cancel_and_nothing_overtakes_it() {
    let mut instance = opened();
    request(&mut instance, 2, EntryPoint::Online);
    assert_eq!(instance.take_job(true), Some(Job::Online(2, Arguments::default())));
    let attempt = instance.begin_online(2).expect("it is offline");
    request(&mut instance, 2, EntryPoint::Cancel);
    instance.on_attempt_returned(attempt, ERROR_SUCCESS, None);
    instance.on_job_finished();
    instance.on_locked_mode(Some(7));
    request(&mut instance, 3, EntryPoint::Close);
    request(&mut instance, 4, EntryPoint::CheckDrain);
    assert_eq!(instance.take_job(true), None);
    instance.on_cancel_returned(Some(ERROR_SUCCESS));
    instance.take_outputs();

    assert_eq!(instance.take_job(true), Some(Job::Close(3)));
    assert!(!instance.begin_close(3), "it is online");
    instance.on_job_finished();
    assert_eq!(instance.take_outputs(), [TERMINATE]);
    assert_eq!(instance.take_job(true), None);
    instance.on_terminate_returned();

    assert_eq!(instance.take_job(true), Some(Job::Close(3)));
    assert!(instance.begin_close(3));
    instance.on_closed(3);
    let unlocked = Output::Send(FromMonitor::Locked { resource: ID, reason: None });
    let rejected = status(4, Status::DrainAnswered { code: ERROR_INVALID_FUNCTION });
    assert_eq!(
        instance.take_outputs(),
        [unlocked, Output::Closed, status(3, Status::Closed), rejected]
    );
}

#[test]
fn overdue_call_is_reported_once_at_its_deadline() {
    let mut instance = opened();
    instance.set_time(100);
    instance.on_library_entered(EntryPointKind::IsAlive);
    assert_eq!(instance.next_deadline(), Some(100 + DEADLOCK_TIMEOUT_MS));
    for (elapsed_ms, reports) in
        [(DEADLOCK_TIMEOUT_MS - 1, 0), (DEADLOCK_TIMEOUT_MS, 1), (DEADLOCK_TIMEOUT_MS + 1, 0)]
    {
        instance.set_time(100 + elapsed_ms);
        instance.tick();
        let outputs = instance.take_outputs();
        assert_eq!(outputs.len(), reports, "after {elapsed_ms} ms");
        assert!(
            outputs
                .iter()
                .all(|output| matches!(output, Output::Send(FromMonitor::Deadlocked { .. })))
        );
    }
}

#[test]
fn extended_control_call_has_a_new_deadline() {
    let mut instance = opened();
    instance.on_library_entered(EntryPointKind::ResourceControl);
    instance.set_time(100);
    instance.on_control_extended(9_000);
    assert_eq!(instance.next_deadline(), Some(9_100));
}

#[test]
fn terminate_does_not_wait_for_the_running_job() {
    for job in [
        Job::Poll(Poll::LooksAlive),
        Job::Poll(Poll::IsAlive),
        Job::Offline(3, Arguments::default()),
        Job::Control { request: RequestId(1), code: 0, input: Vec::new() },
    ] {
        let mut instance = opened();
        let attempt = instance.begin_online(2).expect("it is offline");
        instance.on_attempt_returned(attempt, ERROR_SUCCESS, None);
        instance.enqueue(job);
        let job = instance.take_job(true).expect("nothing else is running");
        if let Job::Offline(generation, _) = job {
            assert!(instance.begin_offline(generation).is_some());
        }

        request(&mut instance, 4, EntryPoint::Terminate);
        assert!(instance.take_outputs().contains(&TERMINATE), "{job:?}");
    }
}

#[test]
fn only_terminate_and_arbitrate_may_be_slow() {
    let cases = [
        (EntryPointKind::Online, 300, false),
        (EntryPointKind::Online, 301, true),
        (EntryPointKind::Terminate, 301, false),
        (EntryPointKind::Arbitrate, 301, false),
    ];
    for (call, took_ms, is_reported) in cases {
        let mut instance = opened();
        let (id, _) = instance.on_library_entered(call);
        instance.on_library_left(id, Some(took_ms));
        let report = Output::Send(FromMonitor::Slow { resource: ID, call, took_ms });
        assert_eq!(
            instance.take_outputs(),
            Vec::from_iter(is_reported.then_some(report)),
            "{call}"
        );
    }
}

#[test]
fn warning_during_a_refused_control_call_is_its_reason() {
    use wolfden_api::codes::win32::ERROR_INVALID_PARAMETER;
    let check = |logged: &[(Level, &str)], code: u32, expected: Option<&str>| {
        let (mut instance, request) = (opened(), RequestId(1));
        instance.on_log_event(Level::Error, "before the call");
        instance.receive(ToMonitor::Control { request, resource: ID, code: 0, input: Vec::new() });
        assert!(instance.take_job(true).is_some());
        logged.iter().for_each(|(level, text)| instance.on_log_event(*level, text));
        instance.on_control_returned(request, code, Vec::new());
        let reason = expected.map(str::to_owned);
        let response = FromMonitor::ControlResponse { request, code, output: Vec::new(), reason };
        assert_eq!(instance.take_outputs().last(), Some(&Output::Send(response)), "{logged:?}");
    };
    let from_resapi = "control code SET refused: property Port is 0: choose 1 to 9 (error 87, \
        ERROR_INVALID_PARAMETER)";
    check(
        &[(Level::Warning, from_resapi)],
        ERROR_INVALID_PARAMETER,
        Some("property Port is 0: choose 1 to 9"),
    );
    check(
        &[(Level::Error, "No slots.\n"), (Level::Information, "done")],
        ERROR_INVALID_PARAMETER,
        Some("No slots"),
    );
    check(&[], ERROR_INVALID_PARAMETER, None);
    check(&[(Level::Warning, " \n")], ERROR_INVALID_PARAMETER, None);
    check(&[(Level::Warning, "unusual")], ERROR_RESOURCE_PROPERTIES_STORED, None);
}
