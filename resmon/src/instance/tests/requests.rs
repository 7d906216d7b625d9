//! Which requests are queued, dropped or refused, and how an instance shuts down.

use std::sync::Arc;

use super::*;

#[test]
fn newer_request_drops_only_a_queued_online_or_offline() {
    for (older, newer, newer_job) in [
        (EntryPoint::Online, EntryPoint::Offline, Some(Job::Offline(4, Arguments::default()))),
        (EntryPoint::Offline, EntryPoint::Online, Some(Job::Online(4, Arguments::default()))),
        (EntryPoint::Online, EntryPoint::Close, Some(Job::Close(4))),
        (EntryPoint::Online, EntryPoint::Terminate, None),
    ] {
        let mut instance = opened();
        request(&mut instance, 2, older);
        request(&mut instance, 3, EntryPoint::CheckDrain);
        assert_eq!(instance.take_outputs(), []);
        request(&mut instance, 4, newer);
        assert!(matches!(instance.take_outputs()[0], Output::Send(FromMonitor::Log { .. })));
        if newer_job.is_none() {
            instance.on_terminate_returned();
        }

        let mut expected = vec![Job::CheckDrain(3)];
        expected.extend(newer_job);
        assert_eq!(take_jobs(&mut instance), expected);
    }
}

#[test]
fn dequeued_call_does_not_begin_while_terminate_runs() {
    let mut instance = in_phase(Phase::Terminating);
    assert_eq!(instance.begin_online(1), None);
    assert_eq!(instance.begin_offline(1), None);
}

#[test]
fn dequeued_online_does_not_begin_after_terminate_has_returned() {
    let mut instance = opened();
    request(&mut instance, 2, EntryPoint::Online);
    assert_eq!(instance.take_job(true), Some(Job::Online(2, Arguments::default())));
    request(&mut instance, 3, EntryPoint::Terminate);
    instance.on_terminate_returned();
    assert_eq!(instance.begin_online(2), None);

    instance.on_job_finished();
    assert!(instance.begin_online(4).is_some());
}

#[test]
fn shutdown_drops_a_queued_online() {
    let mut instance = opened();
    request(&mut instance, 2, EntryPoint::Online);
    instance.stop_gracefully();
    assert_eq!(take_jobs(&mut instance), []);
}

#[test]
fn online_needs_no_lease_if_running_but_waits_for_a_pending_offline() {
    for (phase, has_lease, is_ready) in
        [(Phase::Online, false, true), (Phase::OfflinePending, true, false)]
    {
        let mut instance = in_phase(phase);
        request(&mut instance, 3, EntryPoint::Online);
        assert_eq!(instance.has_ready_job(has_lease), is_ready, "{phase:?}");
    }
}

#[test]
fn cancel_reaches_only_the_pending_call_of_its_generation() {
    for (phase, generation, is_called) in [
        (Phase::OnlinePending, 2, true),
        (Phase::OfflinePending, 2, true),
        (Phase::OfflinePending, 1, false),
        (Phase::Online, 2, false),
        (Phase::Terminating, 2, false),
    ] {
        let mut instance = in_phase(phase);
        request(&mut instance, generation, EntryPoint::Cancel);
        let expected = Vec::from_iter(is_called.then_some(Output::Start(ConcurrentCall::Cancel)));
        assert_eq!(instance.take_outputs(), expected, "{phase:?}, generation {generation}");
    }
}

#[test]
fn control_calls_are_refused_when_the_queue_is_full_or_the_instance_is_closed() {
    let request = RequestId(1);
    let probe =
        || ToMonitor::Probe { request, resource: ID, code: 0, input: Vec::new(), output_bytes: 0 };
    let refusal = |code| {
        let output = Vec::new();
        Output::Send(FromMonitor::ControlResponse { request, code, output, reason: None })
    };

    let mut instance = opened();
    for _ in 0..=MAX_QUEUED_JOBS {
        instance.receive(probe());
    }
    assert_eq!(instance.take_outputs(), [refusal(ERROR_BUSY)]);
    assert_eq!(take_jobs(&mut instance).len(), MAX_QUEUED_JOBS);

    assert!(instance.begin_close(2));
    assert_eq!(instance.phase(), Phase::Closed);
    instance.on_closed(2);
    instance.take_outputs();
    instance.receive(probe());
    assert_eq!(instance.take_outputs(), [refusal(ERROR_RESMON_INVALID_STATE)]);
}

#[test]
fn repeated_open_is_queued_and_applies_its_timeouts() {
    let mut instance = in_phase(Phase::OnlinePending);
    let timing =
        Timing { pending_timeout: Millis(70), deadlock_timeout: Millis(30), ..instance.timing };
    let resource_type = instance.resource_type.clone();
    let spec = OpenSpec { name: "r".into(), resource_type, timing, flags: 0 };
    request(&mut instance, 3, EntryPoint::Open(Arc::new(spec)));
    assert_eq!(take_jobs(&mut instance), [Job::Open(3)]);

    assert_eq!(instance.next_deadline(), Some(70));
    instance.on_library_entered(EntryPointKind::ResourceControl);
    assert_eq!(instance.next_deadline(), Some(30));
}

#[test]
fn only_a_stopped_resource_of_the_changed_library_is_reloaded() {
    for (dll_name, expected) in [("t.so", vec![Job::Reload]), ("other.so", vec![])] {
        let mut instance = opened();
        instance.receive(ToMonitor::Reload { dll_name: dll_name.into() });
        assert_eq!(take_jobs(&mut instance), expected);
    }
    assert!(opened().can_reload());
    assert!(!in_phase(Phase::Online).can_reload());
}

#[test]
fn instance_is_busy_until_it_is_stopped_and_has_no_calls() {
    assert!(in_phase(Phase::Online).is_busy());
    assert!(in_phase(Phase::Terminating).is_busy());

    let mut instance = opened();
    request(&mut instance, 2, EntryPoint::CheckDrain);
    assert!(instance.is_busy(), "the job is queued");
    instance.take_job(true);
    assert!(instance.is_busy(), "the job is running");
    instance.on_job_finished();
    assert!(!instance.is_busy());
}

#[test]
fn shutdown_stops_only_an_active_resource() {
    for (phase, jobs, outputs) in [
        (Phase::Online, vec![Job::Offline(2, Arguments::default())], vec![TERMINATE]),
        (Phase::Offline, vec![], vec![]),
    ] {
        let mut instance = in_phase(phase);
        instance.stop_gracefully();
        assert_eq!(take_jobs(&mut instance), jobs);
        instance.stop_now();
        assert_eq!(instance.take_outputs(), outputs);
    }
}

#[test]
fn attempt_changes_whenever_a_call_begins() {
    let mut instance = opened();
    let first = instance.attempt();
    request(&mut instance, 2, EntryPoint::Terminate);
    let second = instance.attempt();
    assert_ne!(second, first);

    instance.on_terminate_returned();
    assert_ne!(instance.begin_online(3).expect("it is offline"), second);
}
