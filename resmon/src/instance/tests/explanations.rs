//! Which of a library's messages explains a failure or a refusal.

use wolfden_api::codes::win32::ERROR_ACCESS_DENIED;

use super::*;

/// Fails an online resource in IsAlive after `prepare`, and checks the explanation.
#[track_caller]
fn check(prepare: impl FnOnce(&mut Instance), expected: Option<&str>) {
    let mut instance = in_phase(Phase::Online);
    prepare(&mut instance);
    instance.on_poll_returned(Poll::IsAlive, false);
    instance.on_log_event(Level::Error, "logged by Terminate");
    instance.on_terminate_returned();

    let Some(Output::Send(FromMonitor::Status { status: Status::Failed(cause), .. })) =
        instance.take_outputs().pop()
    else {
        panic!("the failure was not reported");
    };
    let explanation = matches!(cause, Cause::Explained { .. }).then(|| cause.to_string());
    assert_eq!(explanation.as_deref(), expected);
}

#[test]
fn only_an_error_with_a_text_explains_a_failure() {
    for (level, text, expected) in [
        (Level::Error, "no disk", Some("no disk")),
        (Level::Warning, "no disk", None),
        (Level::Error, "\n", None),
    ] {
        check(|instance| instance.on_log_event(level, text), expected);
    }
}

#[test]
fn earlier_error_outlasts_only_control_calls_and_the_poll_that_confirms_an_event() {
    for (job, is_signalled, expected) in [
        (Job::Poll(Poll::IsAlive), false, None),
        (Job::Poll(Poll::IsAlive), true, Some("no disk")),
        (Job::CheckDrain(3), true, None),
        (Job::Control { request: RequestId(1), code: 0, input: vec![] }, false, Some("no disk")),
    ] {
        let prepare = |instance: &mut Instance| {
            instance.on_log_event(Level::Error, "no disk");
            instance.enqueue(job);
            if is_signalled {
                instance.on_event_signalled();
            }
            take_jobs(instance);
        };
        check(prepare, expected);
    }
}

#[test]
fn last_error_of_is_alive_explains_a_failure_unless_the_library_logged_an_error() {
    let from_code = "IsAlive has indicated failure, with the last error 5 (ERROR_ACCESS_DENIED)";
    for (level, call, expected) in [
        (Level::Information, EntryPointKind::IsAlive, Some(from_code)),
        (Level::Information, EntryPointKind::LooksAlive, None),
        (Level::Error, EntryPointKind::IsAlive, Some("no disk")),
    ] {
        let prepare = |instance: &mut Instance| {
            instance.on_log_event(level, "no disk");
            instance.take_outputs();
            instance.on_last_error(call, ERROR_ACCESS_DENIED);
            assert!(matches!(instance.take_outputs()[..], [Output::Send(FromMonitor::Log { .. })]));
        };
        check(prepare, expected);
    }
}

#[test]
fn refused_online_is_logged_as_an_error() {
    let mut instance = opened();
    let attempt = instance.begin_online(2).expect("it is offline");
    instance.refuse_online(attempt, ERROR_ACCESS_DENIED, "no disk");
    let line = log_line::message(Level::Error, LogComponent::Rhs, Some(ID), "r of t.so: no disk");
    assert_eq!(instance.take_outputs(), [Output::Send(line), TERMINATE]);
}

#[test]
fn control_call_with_output_has_no_refusal_reason() {
    let (mut instance, request, code) = (opened(), RequestId(1), ERROR_ACCESS_DENIED);
    instance.on_log_event(Level::Warning, "unusual");
    instance.on_control_returned(request, code, vec![1]);
    let response = FromMonitor::ControlResponse { request, code, output: vec![1], reason: None };
    assert_eq!(take_actions(&mut instance), [Output::Send(response)]);
}
