//! Table tests of the instance state machine: each case lists inputs and the expected steps.

use crate::call::Decline;
use crate::codes::win32::ERROR_ACCESS_DENIED;

use super::*;

/// PendingTimeout in every test, in milliseconds.
const PENDING_TIMEOUT_MS: u32 = 1_000;

// CLUSTER_RESOURCE_STATE, as a library reports it (reference 02.1).
const UNKNOWN: i32 = -1;
const ONLINE: i32 = 2;
const OFFLINE: i32 = 3;
const FAILED: i32 = 4;
const ONLINE_PENDING: i32 = 129;
const OFFLINE_PENDING: i32 = 130;

/// One input of the state machine. Requests carry their generation.
#[derive(Clone, Copy, Debug)]
enum Input {
    Online(u64),
    Offline(u64),
    Terminate(u64),
    /// The call begun last returns this code.
    Returns(u32),
    /// The call begun before the last one returns this code.
    OlderReturns(u32),
    /// SetResourceStatus with this state and checkpoint.
    Reports(i32, u32),
    /// The same with an error code.
    ReportsCode(i32, u32, u32),
    /// SetResourceStatusEx with this state and CLUSRESDLL_STATUS_OFFLINE_BUSY.
    ReportsBusy(i32),
    TerminateReturns,
    LooksAlive(bool),
    IsAlive(bool),
    Event,
    Signal(u32),
    LeaseLost,
    StopForClose,
    /// Advances the time by this many milliseconds, and calls `tick`.
    Wait(u64),
}
use Input::*;

/// Feeds the inputs to an opened instance. Returns its final state and one line per step.
fn run_inputs(inputs: &[Input]) -> (InstanceState, Vec<String>) {
    let mut state = InstanceState::new(1, PENDING_TIMEOUT_MS);
    assert_eq!(state.on_opened(), [Step::SendStatus { generation: 1, status: Status::Opened }]);
    let mut now = 10_000;
    let mut attempts = Vec::new();
    let mut lines = Vec::new();
    for &input in inputs {
        let mut record_attempt = |result: Result<Attempt, Vec<Step>>| {
            result.map_or_else(
                |steps| steps,
                |attempt| {
                    attempts.push(attempt);
                    Vec::new()
                },
            )
        };
        let steps = match input {
            Online(generation) => record_attempt(state.begin_online(now, generation)),
            Offline(generation) => record_attempt(state.begin_offline(now, generation)),
            Terminate(generation) => state.request_terminate(generation),
            Returns(code) => state.on_call_returned(now, attempts[attempts.len() - 1], code),
            OlderReturns(code) => state.on_call_returned(now, attempts[attempts.len() - 2], code),
            Reports(number, checkpoint) => {
                report_status(&mut state, &mut lines, now, report(number, checkpoint))
            }
            ReportsCode(number, checkpoint, code) => {
                let report = StatusReport { code, ..report(number, checkpoint) };
                report_status(&mut state, &mut lines, now, report)
            }
            ReportsBusy(number) => {
                let report = StatusReport { decline: Some(Decline::Busy), ..report(number, 0) };
                report_status(&mut state, &mut lines, now, report)
            }
            TerminateReturns => state.on_terminate_returned(),
            LooksAlive(alive) => state.on_looks_alive(alive),
            IsAlive(alive) => state.on_is_alive(alive),
            Event => state.on_event_signalled(),
            Signal(code) => state.on_failure_signalled(code),
            LeaseLost => state.on_lease_lost(),
            StopForClose => state.stop_for_close(),
            Wait(ms) => {
                now += ms;
                state.tick(now)
            }
        };
        lines.extend(steps.iter().map(format_step));
    }
    (state, lines)
}

fn report(number: i32, checkpoint: u32) -> StatusReport {
    let state = match number {
        UNKNOWN => ReportedState::Unknown,
        ONLINE => ReportedState::Online,
        OFFLINE => ReportedState::Offline,
        FAILED => ReportedState::Failed,
        ONLINE_PENDING => ReportedState::OnlinePending,
        OFFLINE_PENDING => ReportedState::OfflinePending,
        126 | 127 => ReportedState::CannotComeOnline { on_any_node: number == 126 },
        _ => ReportedState::Invalid(number),
    };
    StatusReport { state, checkpoint, code: 0, decline: None, shortage: None }
}

fn report_status(
    state: &mut InstanceState,
    lines: &mut Vec<String>,
    now: u64,
    report: StatusReport,
) -> Vec<Step> {
    let (exit, steps) = state.on_status(now, report);
    if exit == ExitState::Terminate {
        lines.push("stop worker".into());
    }
    steps
}

fn format_step(step: &Step) -> String {
    match step {
        Step::SendStatus { generation, status } => format!("{generation} {status:?}"),
        Step::Terminate => "terminate".into(),
        Step::CallIsAlive => "call IsAlive".into(),
        Step::Log { level: Level::Information, .. } => "log info".into(),
        Step::Log { .. } => "log warning".into(),
    }
}

fn check(inputs: &[Input], phase: Phase, expected: &[&str]) {
    let (state, lines) = run_inputs(inputs);
    assert_eq!(lines, expected, "{inputs:?}");
    assert_eq!(state.phase(), phase, "{inputs:?}");
}

/// Like [`check`], but ignores the steps that `setup` causes.
fn check_after(setup: &[Input], inputs: &[Input], phase: Phase, expected: &[&str]) {
    let (_, earlier) = run_inputs(setup);
    let earlier: Vec<&str> = earlier.iter().map(String::as_str).collect();
    check(&[setup, inputs].concat(), phase, &[&earlier, expected].concat());
}

#[test]
fn synchronous_calls_complete_immediately() {
    check(&[Online(2), Returns(ERROR_SUCCESS)], Phase::Online, &["2 Online"]);
    check(
        &[Online(2), Returns(ERROR_SUCCESS), Offline(3), Returns(ERROR_SUCCESS)],
        Phase::Offline,
        &["2 Online", "3 Offline"],
    );
    // The requested state has already been reached.
    check(
        &[Online(2), Returns(ERROR_SUCCESS), Online(3)],
        Phase::Online,
        &["2 Online", "3 Online"],
    );
    check(&[Offline(2)], Phase::Offline, &["2 Offline"]);
    check(
        &[Online(2), Returns(ERROR_IO_PENDING), Online(3), Reports(ONLINE, 0)],
        Phase::Online,
        &["2 OnlinePending { checkpoint: 0 }", "3 OnlinePending { checkpoint: 0 }", "3 Online"],
    );
}

#[test]
fn pending_calls_complete_through_status_reports() {
    check(
        &[
            Online(2),
            Returns(ERROR_IO_PENDING),
            Reports(ONLINE_PENDING, 1),
            Reports(ONLINE_PENDING, 2),
            Reports(ONLINE, 3),
        ],
        Phase::Online,
        &[
            "2 OnlinePending { checkpoint: 0 }",
            "2 OnlinePending { checkpoint: 1 }",
            "2 OnlinePending { checkpoint: 2 }",
            "2 Online",
        ],
    );
    check(
        &[
            Online(2),
            Returns(ERROR_SUCCESS),
            Offline(3),
            Returns(ERROR_IO_PENDING),
            Reports(OFFLINE_PENDING, 1),
            Reports(OFFLINE, 0),
        ],
        Phase::Offline,
        &[
            "2 Online",
            "3 OfflinePending { checkpoint: 0 }",
            "3 OfflinePending { checkpoint: 1 }",
            "3 Offline",
        ],
    );
    // The worker reports before the call returns.
    check(
        &[Online(2), Reports(ONLINE, 0), Returns(ERROR_IO_PENDING)],
        Phase::Online,
        &["2 OnlinePending { checkpoint: 0 }", "2 Online"],
    );
    check(
        &[Online(2), Reports(ONLINE_PENDING, 5), Returns(ERROR_IO_PENDING), Reports(ONLINE, 0)],
        Phase::Online,
        &["2 OnlinePending { checkpoint: 5 }", "2 OnlinePending { checkpoint: 5 }", "2 Online"],
    );
    check(
        &[Online(2), Reports(ONLINE, 0), Returns(ERROR_SUCCESS)],
        Phase::Online,
        &["2 Online", "log warning"],
    );
    // Offline abandons a pending Online; late reports tell its worker to stop.
    check(
        &[
            Online(2),
            Returns(ERROR_IO_PENDING),
            Offline(3),
            Reports(ONLINE_PENDING, 9),
            Returns(ERROR_IO_PENDING),
            Reports(ONLINE, 0),
            Reports(OFFLINE, 0),
        ],
        Phase::Offline,
        &[
            "2 OnlinePending { checkpoint: 0 }",
            "stop worker",
            "log warning",
            "3 OfflinePending { checkpoint: 0 }",
            "stop worker",
            "log warning",
            "3 Offline",
        ],
    );
}

#[test]
fn failure_is_reported_after_terminate_returns() {
    let access_denied = "2 Failed(CallFailed { call: \"Online\", code: 5, message: \"Online \
        answered 5 (ERROR_ACCESS_DENIED)\" })";
    check(
        &[Online(2), Returns(ERROR_ACCESS_DENIED), TerminateReturns],
        Phase::Failed,
        &["terminate", access_denied],
    );
    check(&[Online(2), Returns(ERROR_ACCESS_DENIED)], Phase::Terminating, &["terminate"]);
    check(
        &[Online(2), Returns(ERROR_SUCCESS), Offline(3), Returns(ERROR_ACCESS_DENIED)],
        Phase::Terminating,
        &["2 Online", "terminate"],
    );
    check(
        &[Online(2), Reports(FAILED, 0), Returns(ERROR_IO_PENDING), TerminateReturns],
        Phase::Failed,
        &["2 OnlinePending { checkpoint: 0 }", "terminate", "2 Failed(Reported { code: 5038 })"],
    );
    check(
        &[Online(2), Returns(ERROR_IO_PENDING), ReportsCode(FAILED, 0, 31), TerminateReturns],
        Phase::Failed,
        &[
            "2 OnlinePending { checkpoint: 0 }",
            "stop worker",
            "terminate",
            "2 Failed(Reported { code: 31 })",
        ],
    );
    // Offline in response to Online, and the state Unknown.
    for number in [OFFLINE, UNKNOWN] {
        check(
            &[Online(2), Returns(ERROR_IO_PENDING), Reports(number, 0), TerminateReturns],
            Phase::Failed,
            &[
                "2 OnlinePending { checkpoint: 0 }",
                "stop worker",
                "terminate",
                "2 Failed(Reported { code: 5038 })",
            ],
        );
    }
    check(
        &[Online(2), Returns(ERROR_EXCEPTION_IN_RESOURCE_CALL), TerminateReturns],
        Phase::Failed,
        &[
            "terminate",
            "2 Failed(Exception { call: \"Online\", text: \"Online raised an exception; see the \
             library's messages in the cluster log\" })",
        ],
    );
    check(
        &[Online(2), Returns(ERROR_SUCCESS), Reports(FAILED, 0), TerminateReturns],
        Phase::Failed,
        &[
            "2 Online",
            "stop worker",
            "2 Failing(Reported { code: 5038 })",
            "terminate",
            "2 Failed(Reported { code: 5038 })",
        ],
    );
    check(
        &[Online(2), Returns(ERROR_SUCCESS), Signal(7), TerminateReturns],
        Phase::Failed,
        &[
            "2 Online",
            "2 Failing(Reported { code: 7 })",
            "terminate",
            "2 Failed(Reported { code: 7 })",
        ],
    );
    // A failed resource can be started again; Offline finds nothing to stop.
    check(
        &[
            Online(2),
            Returns(ERROR_ACCESS_DENIED),
            TerminateReturns,
            Online(3),
            Returns(ERROR_SUCCESS),
        ],
        Phase::Online,
        &["terminate", access_denied, "3 Online"],
    );
    check(
        &[Online(2), Returns(ERROR_ACCESS_DENIED), TerminateReturns, Offline(3)],
        Phase::Offline,
        &["terminate", access_denied, "3 Offline"],
    );
}

#[test]
fn invalid_reported_states_fail_the_resource() {
    for number in [0, 1, 5, 77, 128, 131, i32::MAX, i32::MIN] {
        let failed = format!(
            "2 Failed(Misbehaved {{ call: \"Online\", text: \"reported state {number}, which is \
             not a state that a resource can report\" }})"
        );
        check(
            &[Online(2), Returns(ERROR_IO_PENDING), Reports(number, 1), TerminateReturns],
            Phase::Failed,
            &["2 OnlinePending { checkpoint: 0 }", "stop worker", "terminate", &failed],
        );
    }
    check(
        &[Online(2), Returns(ERROR_IO_PENDING), Reports(OFFLINE_PENDING, 1), TerminateReturns],
        Phase::Failed,
        &[
            "2 OnlinePending { checkpoint: 0 }",
            "stop worker",
            "terminate",
            "2 Failed(Misbehaved { call: \"Online\", text: \"reported OfflinePending while Online \
             is pending\" })",
        ],
    );
}

#[test]
fn pending_timeout_restarts_only_when_the_checkpoint_changes() {
    let timed_out = "2 Failed(PendingTimeout { call: \"Online\", limit_ms: 1000 })";
    check(
        &[Online(2), Returns(ERROR_IO_PENDING), Wait(999)],
        Phase::OnlinePending,
        &["2 OnlinePending { checkpoint: 0 }"],
    );
    check(
        &[Online(2), Returns(ERROR_IO_PENDING), Wait(1_000), TerminateReturns],
        Phase::Failed,
        &["2 OnlinePending { checkpoint: 0 }", "terminate", timed_out],
    );
    // Progress restarts the clock, even if the library starts counting again.
    check(
        &[
            Online(2),
            Returns(ERROR_IO_PENDING),
            Wait(900),
            Reports(ONLINE_PENDING, 1),
            Wait(900),
            Reports(ONLINE_PENDING, 2),
            Wait(900),
            Reports(ONLINE_PENDING, 1),
            Wait(999),
        ],
        Phase::OnlinePending,
        &[
            "2 OnlinePending { checkpoint: 0 }",
            "2 OnlinePending { checkpoint: 1 }",
            "2 OnlinePending { checkpoint: 2 }",
            "2 OnlinePending { checkpoint: 1 }",
        ],
    );
    // A checkpoint that does not change is no progress, and is logged once.
    check(
        &[
            Online(2),
            Returns(ERROR_IO_PENDING),
            Reports(ONLINE_PENDING, 3),
            Wait(600),
            Reports(ONLINE_PENDING, 3),
            Reports(ONLINE_PENDING, 3),
            Wait(400),
            TerminateReturns,
        ],
        Phase::Failed,
        &[
            "2 OnlinePending { checkpoint: 0 }",
            "2 OnlinePending { checkpoint: 3 }",
            "log warning",
            "terminate",
            timed_out,
        ],
    );
    // The clock starts only when the call returns.
    check(
        &[Online(2), Wait(5_000), Returns(ERROR_IO_PENDING), Wait(999)],
        Phase::OnlinePending,
        &["2 OnlinePending { checkpoint: 0 }"],
    );
    check(
        &[Online(2), Returns(ERROR_SUCCESS), Offline(3), Wait(5_000), Returns(ERROR_SUCCESS)],
        Phase::Offline,
        &["2 Online", "3 Offline"],
    );
    check(
        &[
            Online(2),
            Returns(ERROR_SUCCESS),
            Offline(3),
            Returns(ERROR_IO_PENDING),
            Wait(1_000),
            TerminateReturns,
        ],
        Phase::Failed,
        &[
            "2 Online",
            "3 OfflinePending { checkpoint: 0 }",
            "terminate",
            "3 Failed(PendingTimeout { call: \"Offline\", limit_ms: 1000 })",
        ],
    );
    // The Online state has no timeout.
    check(&[Online(2), Returns(ERROR_SUCCESS), Wait(10_000_000)], Phase::Online, &["2 Online"]);
}

#[test]
fn late_and_unsolicited_reports_are_dropped_and_logged() {
    check(&[Reports(ONLINE, 0)], Phase::Offline, &["stop worker", "log warning"]);
    check(
        &[Online(2), Returns(ERROR_SUCCESS), Reports(ONLINE, 0), Reports(ONLINE_PENDING, 1)],
        Phase::Online,
        &["2 Online", "log warning", "log warning"],
    );
    check(
        &[
            Online(2),
            Returns(ERROR_IO_PENDING),
            Terminate(3),
            Reports(ONLINE, 0),
            TerminateReturns,
            Reports(ONLINE, 1),
        ],
        Phase::Offline,
        &[
            "2 OnlinePending { checkpoint: 0 }",
            "terminate",
            "stop worker",
            "log info",
            "3 Terminated",
            "stop worker",
            "log warning",
        ],
    );
    check(
        &[Online(2), Returns(ERROR_ACCESS_DENIED), TerminateReturns, Signal(1)],
        Phase::Failed,
        &[
            "terminate",
            "2 Failed(CallFailed { call: \"Online\", code: 5, message: \"Online answered 5 \
             (ERROR_ACCESS_DENIED)\" })",
            "log warning",
        ],
    );
}

#[test]
fn terminate_preempts_a_call_and_its_result_is_dropped() {
    // Terminate may have done its work before Online did, although it returns later.
    check(
        &[Online(2), Terminate(3), Returns(ERROR_SUCCESS), TerminateReturns, TerminateReturns],
        Phase::Offline,
        &["terminate", "log info", "terminate", "3 Terminated"],
    );
    check(
        &[Online(2), Terminate(3), Returns(ERROR_ACCESS_DENIED), TerminateReturns],
        Phase::Offline,
        &["terminate", "log info", "3 Terminated"],
    );
    // Terminate finished before Online had started: what Online started is terminated, and no
    // status is sent.
    check(
        &[Online(2), Terminate(3), TerminateReturns, Returns(ERROR_IO_PENDING), TerminateReturns],
        Phase::Offline,
        &["terminate", "3 Terminated", "log info", "terminate"],
    );
    check(
        &[Online(2), Terminate(3), TerminateReturns, Returns(ERROR_ACCESS_DENIED)],
        Phase::Offline,
        &["terminate", "3 Terminated", "log info"],
    );
    // Two Terminate requests make one call and two statuses.
    check(
        &[Online(2), Returns(ERROR_SUCCESS), Terminate(3), Terminate(4), TerminateReturns],
        Phase::Offline,
        &["2 Online", "terminate", "3 Terminated", "4 Terminated"],
    );
    // Requested while a failure is being cleaned up: both statuses are sent.
    check(
        &[Online(2), Returns(ERROR_SUCCESS), IsAlive(false), Terminate(3), TerminateReturns],
        Phase::Offline,
        &["2 Online", "2 Failing(IsAlive)", "terminate", "2 Failed(IsAlive)", "3 Terminated"],
    );
    // The old call returns while a new one runs. (The worker of the monitor prevents it; the
    // machine does not rely on that.)
    check(
        &[
            Online(2),
            Terminate(3),
            TerminateReturns,
            Online(4),
            OlderReturns(ERROR_ACCESS_DENIED),
            Returns(ERROR_SUCCESS),
        ],
        Phase::Online,
        &["terminate", "3 Terminated", "log info", "4 Online"],
    );
    check(
        &[Online(2), Returns(ERROR_SUCCESS), StopForClose, TerminateReturns],
        Phase::Offline,
        &["2 Online", "terminate"],
    );
}

#[test]
fn failed_polls_and_signalled_events_are_confirmed_by_is_alive() {
    check(
        &[Online(2), Returns(ERROR_SUCCESS), LooksAlive(true), IsAlive(true)],
        Phase::Online,
        &["2 Online"],
    );
    check(
        &[Online(2), Returns(ERROR_SUCCESS), LooksAlive(false), IsAlive(true)],
        Phase::Online,
        &["2 Online", "call IsAlive"],
    );
    check(
        &[Online(2), Returns(ERROR_SUCCESS), LooksAlive(false), IsAlive(false), TerminateReturns],
        Phase::Failed,
        &["2 Online", "call IsAlive", "2 Failing(IsAlive)", "terminate", "2 Failed(IsAlive)"],
    );
    check(
        &[Online(2), Returns(ERROR_SUCCESS), Event, IsAlive(false), TerminateReturns],
        Phase::Failed,
        &[
            "2 Online",
            "call IsAlive",
            "2 Failing(EventSignalled)",
            "terminate",
            "2 Failed(EventSignalled)",
        ],
    );
    check(
        &[
            Online(2),
            Returns(ERROR_SUCCESS),
            Event,
            IsAlive(true),
            IsAlive(false),
            TerminateReturns,
        ],
        Phase::Failed,
        &[
            "2 Online",
            "call IsAlive",
            "log warning",
            "2 Failing(IsAlive)",
            "terminate",
            "2 Failed(IsAlive)",
        ],
    );
    // Poll results and events are ignored when the resource is not online.
    check(
        &[
            Online(2),
            Returns(ERROR_SUCCESS),
            Terminate(3),
            IsAlive(false),
            LooksAlive(false),
            Event,
            TerminateReturns,
        ],
        Phase::Offline,
        &["2 Online", "terminate", "3 Terminated"],
    );
    check(&[Event, IsAlive(false)], Phase::Offline, &[]);
    // An event that is signalled before the resource is online is not forgotten.
    check(
        &[
            Online(2),
            Returns(ERROR_IO_PENDING),
            Event,
            Reports(ONLINE, 0),
            IsAlive(false),
            TerminateReturns,
        ],
        Phase::Failed,
        &[
            "2 OnlinePending { checkpoint: 0 }",
            "2 Online",
            "call IsAlive",
            "2 Failing(EventSignalled)",
            "terminate",
            "2 Failed(EventSignalled)",
        ],
    );
}

#[test]
fn fail_policy_terminates_immediately_on_a_signalled_event() {
    let (mut state, _) = run_inputs(&[Online(2), Returns(ERROR_SUCCESS)]);
    state.event_policy = EventPolicy::Fail;
    let failing =
        Step::SendStatus { generation: 2, status: Status::Failing(Cause::EventSignalled) };
    assert_eq!(state.on_event_signalled(), [failing, Step::Terminate]);
    assert_eq!(
        state.on_terminate_returned(),
        [Step::SendStatus { generation: 2, status: Status::Failed(Cause::EventSignalled) }]
    );
}

#[test]
fn lease_loss_terminates_active_resources() {
    let lost = "2 Failed(LeaseLost)";
    check(&[LeaseLost], Phase::Offline, &[]);
    check(&[Online(2), LeaseLost, TerminateReturns], Phase::Failed, &["terminate", lost]);
    check(
        &[Online(2), Returns(ERROR_SUCCESS), LeaseLost, LeaseLost, TerminateReturns],
        Phase::Failed,
        &["2 Online", "2 Failing(LeaseLost)", "terminate", lost],
    );
    check(
        &[Online(2), Returns(ERROR_IO_PENDING), LeaseLost, TerminateReturns],
        Phase::Failed,
        &["2 OnlinePending { checkpoint: 0 }", "terminate", lost],
    );
}

#[test]
fn online_and_offline_wait_for_calls_in_progress() {
    for (inputs, online, offline) in [
        (&[][..], true, true),
        (&[Online(2)][..], false, false),
        (&[Online(2), Returns(ERROR_IO_PENDING)][..], true, true),
        (&[Online(2), Returns(ERROR_SUCCESS)][..], true, true),
        (&[Online(2), Returns(ERROR_SUCCESS), Offline(3)][..], false, false),
        (
            &[Online(2), Returns(ERROR_SUCCESS), Offline(3), Returns(ERROR_IO_PENDING)][..],
            false,
            true,
        ),
        (&[Online(2), Terminate(3)][..], false, false),
    ] {
        let (state, _) = run_inputs(inputs);
        assert_eq!(
            (state.can_begin_online(), state.can_begin_offline()),
            (online, offline),
            "{inputs:?}"
        );
    }
}

#[test]
fn requests_fail_when_the_instance_is_not_open() {
    let mut state = InstanceState::new(1, PENDING_TIMEOUT_MS);
    let not_open = |generation| {
        vec![Step::SendStatus { generation, status: Status::Failed(Cause::not_open()) }]
    };
    assert_eq!(state.begin_online(0, 5), Err(not_open(5)));
    assert_eq!(state.begin_offline(0, 6), Err(not_open(6)));
    assert_eq!(
        state.request_terminate(7),
        [Step::SendStatus { generation: 7, status: Status::Terminated }]
    );
    state.on_opened();
    state.begin_close(8);
    assert_eq!(state.begin_online(0, 9), Err(not_open(9)));
    let report = StatusReport {
        state: ReportedState::Online,
        checkpoint: 0,
        code: 0,
        decline: None,
        shortage: None,
    };
    assert_eq!(state.on_status(0, report).0, ExitState::Terminate);
    assert_eq!(state.phase(), Phase::Closed);
}

#[test]
fn offline_can_report_its_outcome_before_it_returns() {
    let setup = [Online(2), Returns(ERROR_SUCCESS), Offline(3)];
    let pending = "3 OfflinePending { checkpoint: 0 }";
    let inputs = [Reports(OFFLINE, 0), Returns(ERROR_IO_PENDING)];
    check_after(&setup, &inputs, Phase::Offline, &[pending, "3 Offline"]);

    let declined = "3 OfflineDeclined { reason: Busy, message: \"\" }";
    let inputs = [ReportsBusy(ONLINE), Returns(ERROR_IO_PENDING)];
    check_after(&setup, &inputs, Phase::Online, &[pending, declined, "call IsAlive"]);
}

#[test]
fn only_a_final_report_during_offline_can_decline() {
    let setup = [Online(2), Returns(ERROR_IO_PENDING)];
    check_after(&setup, &[ReportsBusy(ONLINE)], Phase::Online, &["2 Online"]);

    let setup = [Online(2), Returns(ERROR_SUCCESS), Offline(3), Returns(ERROR_IO_PENDING)];
    check_after(&setup, &[ReportsBusy(OFFLINE)], Phase::Offline, &["3 Offline"]);
}

#[test]
fn repeated_offline_takes_over_the_pending_call() {
    check_after(
        &[Online(2), Returns(ERROR_SUCCESS), Offline(3), Returns(ERROR_IO_PENDING)],
        &[Offline(4), Reports(ONLINE_PENDING, 1), Reports(OFFLINE, 0)],
        Phase::Offline,
        &["4 OfflinePending { checkpoint: 0 }", "stop worker", "log warning", "4 Offline"],
    );
}

#[test]
fn call_inherits_nothing_from_the_previous_call() {
    // The checkpoint starts at zero, and an unchanged checkpoint is logged again.
    let progress = Reports(ONLINE_PENDING, 1);
    check_after(
        &[Online(2), Returns(ERROR_IO_PENDING), progress, progress, Offline(3)],
        &[Reports(OFFLINE_PENDING, 1), Reports(OFFLINE_PENDING, 1)],
        Phase::OfflineCalled,
        &["3 OfflinePending { checkpoint: 1 }", "log warning"],
    );
    // An event that IsAlive never confirmed.
    check_after(
        &[Online(2), Returns(ERROR_SUCCESS), Event, Offline(3), Returns(ERROR_SUCCESS)],
        &[Online(4), Returns(ERROR_SUCCESS)],
        Phase::Online,
        &["4 Online"],
    );
    // Late reports are expected from a preempted call, but not after the next call.
    check_after(
        &[Online(2), Terminate(3), TerminateReturns],
        &[Reports(FAILED, 0), Online(4), Returns(ERROR_SUCCESS), Reports(ONLINE, 0)],
        Phase::Online,
        &["stop worker", "log info", "4 Online", "log warning"],
    );
}
