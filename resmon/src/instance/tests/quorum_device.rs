//! When an instance holds the quorum device, and when it releases the device.

use wolfden_api::codes::win32::ERROR_OPERATION_ABORTED;

use super::*;

const LOST: Output = Output::Send(FromMonitor::QuorumResourceLost { resource: ID });

fn begin_arbitrate(instance: &mut Instance) {
    request(instance, 1, EntryPoint::Arbitrate);
    assert_eq!(instance.take_job(false), Some(Job::Arbitrate(1)));
}

/// Returns whether the device must be released again.
fn finish_arbitrate(instance: &mut Instance, code: u32) -> bool {
    let must_release = instance.on_arbitrate_returned(code);
    instance.on_job_finished();
    must_release
}

fn owner(phase: Phase) -> Instance {
    let mut instance = in_phase(phase);
    begin_arbitrate(&mut instance);
    finish_arbitrate(&mut instance, ERROR_SUCCESS);
    instance
}

#[test]
fn device_is_held_after_a_win_or_by_its_owner_unless_arbitrate_was_aborted() {
    for (was_held, is_aborted, code, is_held, must_release) in [
        (false, false, ERROR_SUCCESS, true, false),
        (false, false, ERROR_BUSY, false, false),
        (true, false, ERROR_BUSY, true, false),
        (false, true, ERROR_SUCCESS, false, true),
        (true, true, ERROR_BUSY, false, false),
    ] {
        let case = format!("held: {was_held}, aborted: {is_aborted}, code {code}");
        let mut instance = if was_held { owner(Phase::Offline) } else { opened() };
        begin_arbitrate(&mut instance);
        if is_aborted {
            request(&mut instance, 2, EntryPoint::Release);
            assert_eq!(instance.take_outputs(), [Output::Start(ConcurrentCall::Release(2))]);
            instance.on_concurrent_release_returned(2, ERROR_SUCCESS);
            instance.take_outputs();
        }

        assert_eq!(finish_arbitrate(&mut instance, code), must_release, "{case}");
        assert_eq!(instance.take_outputs().len(), usize::from(must_release), "warnings, {case}");
        assert_eq!(instance.is_busy(), is_held, "{case}");
        assert_eq!(instance.can_reload(), !is_held, "{case}");
        assert_eq!(instance.give_up_device(), is_held, "{case}");
    }
}

#[test]
fn release_and_terminate_abort_a_queued_arbitrate() {
    let aborted = || status(2, Status::arbitrated(ERROR_OPERATION_ABORTED));
    let mut instance = opened();
    request(&mut instance, 2, EntryPoint::Arbitrate);
    request(&mut instance, 3, EntryPoint::CheckDrain);
    request(&mut instance, 4, EntryPoint::Release);
    assert_eq!(instance.take_outputs(), [aborted()]);
    assert_eq!(take_jobs(&mut instance), [Job::CheckDrain(3), Job::Release(4)]);

    request(&mut instance, 2, EntryPoint::Arbitrate);
    request(&mut instance, 5, EntryPoint::Terminate);
    assert_eq!(instance.take_outputs(), [aborted(), TERMINATE]);
}

#[test]
fn failure_releases_the_device_but_a_requested_terminate_does_not() {
    let mut instance = owner(Phase::Online);
    instance.on_poll_returned(Poll::IsAlive, false);
    let failing = || status(2, Status::Failing(Cause::IsAlive));
    let terminate = Output::Start(ConcurrentCall::Terminate { must_release_first: true });
    assert_eq!(take_actions(&mut instance), [failing(), LOST, terminate]);

    let mut instance = owner(Phase::Online);
    request(&mut instance, 3, EntryPoint::Terminate);
    assert_eq!(instance.take_outputs(), [TERMINATE]);

    // The library has already lost the device, so there is nothing to release.
    let mut instance = owner(Phase::Online);
    instance.on_quorum_lost();
    instance.on_poll_returned(Poll::IsAlive, false);
    assert_eq!(instance.take_outputs(), [LOST, failing(), TERMINATE]);
}

#[test]
fn shutdown_releases_the_device_of_an_offline_resource_and_then_terminates_it() {
    let mut instance = owner(Phase::Offline);
    instance.stop_gracefully();
    assert_eq!(take_actions(&mut instance), [LOST, Output::Start(ConcurrentCall::AbandonDevice)]);
    assert!(instance.is_busy() && !instance.can_reload(), "Release is running");

    instance.on_device_abandoned();
    instance.on_terminate_returned();
    assert_eq!(instance.take_outputs(), [TERMINATE]);
    assert!(!instance.is_busy());
}

#[test]
fn abandoning_the_device_aborts_a_running_arbitrate_even_after_a_reported_loss() {
    let mut instance = opened();
    begin_arbitrate(&mut instance);
    instance.on_quorum_lost();
    instance.take_outputs();

    instance.abandon_device("the service is silent");
    assert!(matches!(
        instance.take_outputs()[..],
        [
            Output::Send(FromMonitor::Log { level: Level::Error, .. }),
            Output::Send(FromMonitor::QuorumResourceLost { .. }),
            Output::Start(ConcurrentCall::AbandonDevice),
        ]
    ));
    assert!(finish_arbitrate(&mut instance, ERROR_SUCCESS));
}
