//! Test cases that use the verifier's ledger, its record of what a library has acquired and
//! started. Nothing may leak, and nothing may run unless the resource is online.
//!
//! The verifier watches the library's calls from inside the Resource Monitor. A footprint is what
//! the resource consists of while it is online, as learned from an undisturbed run.

use std::time::Duration;

use anyhow::Result;
use resapi_sys_mock::property_list::{self, Value};
use wolfden_api::EntryPointKind;
use wolfden_api::call::{EntryPoint, Status};
use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES, CLUSCTL_RESOURCE_VALIDATE_PRIVATE_PROPERTIES,
};
use wolfden_instrumentation::growth::Growth;
use wolfden_instrumentation::protocol::{Activity, Fault, Finding, Kind, Running, Stack};
use wolfden_instrumentation::rules::Rule;
use wolfden_instrumentation::supervisor;
use wolfden_project::sandbox::Sandbox;

use super::control_cases::{READ_CODES, TYPE_READ_CODES, read_private_properties};
use super::fixture::{CaseFixture, describe_status, quiet_timing};
use super::footprint::{Footprint, removed_files};
use super::instrumentation::{STOP_TIMEOUT, count, in_service, stack_of};
use super::monitor_harness::Harness;
use super::{Case, CaseResult, Skipped};

/// What a call site holds must grow in this many consecutive rounds to count as a leak.
const ROUNDS: u32 = 4;
/// The number of rounds for polls. Each round is twice as long as the previous one, so that a cache
/// fills up, while a vector that is only appended to doubles every time.
const POLL_ROUNDS: u32 = 7;
/// How long a thread may take to free what it holds after its call is over.
const SETTLE_TIME: Duration = Duration::from_millis(30);
/// Replaces [`SETTLE_TIME`] in the last round, after which a leak is reported.
const LAST_SETTLE_TIME: Duration = Duration::from_secs(1);
/// How long threads are watched while there is nothing to do.
const IDLE_TIME: Duration = Duration::from_millis(300);
/// The maximum number of [`IDLE_TIME`] periods for which a runnable thread is watched.
const MAX_IDLE_PERIODS: u32 = 6;
/// A runnable thread counts as spinning if it sleeps at most this many times in [`IDLE_TIME`].
const BUSY_SLEEPS: u64 = 3;
/// How long a thread that outlives Offline is given to end, or to show that it still works.
const LINGER_TIME: Duration = Duration::from_millis(1_500);
/// How many times a healthy resource is polled.
const POLLS: usize = 15;

pub(super) const ALL: &[Case] = &[
    Case {
        name: "nothing left running",
        rule: "Offline, Terminate and Close each stop the resource completely (01.3)",
        run: nothing_left_running,
    },
    Case {
        name: "idle",
        rule: "a healthy resource is idle and passes both health checks (01.3)",
        run: idle,
    },
    Case {
        name: "leaks",
        rule: "life cycles, health checks and control codes leak nothing (01.3)",
        run: leaks,
    },
    Case {
        name: "monitor killed",
        rule: "the resource does not run twice after a crash of its monitor (01.7)",
        run: monitor_killed,
    },
];

/// Checks that Open leaves nothing running, that Offline and Terminate clean up the same things,
/// and that Close stops an online resource even without a preceding Terminate.
fn nothing_left_running(fixture: &mut CaseFixture) -> CaseResult {
    let (mut harness, id) = fixture.open_quiet_resource()?;
    harness.expect_stopped("Open has returned")?;

    let by_offline = stop_and_compare(&mut harness, id, EntryPointKind::Offline, Harness::offline)?;
    let by_terminate =
        stop_and_compare(&mut harness, id, EntryPointKind::Terminate, Harness::terminate)?;
    // Whatever one of the two entry points cleans up, the other must clean up too.
    for (stop, other) in [(&by_offline, &by_terminate), (&by_terminate, &by_offline)] {
        let report_leftover = |what: &str, verb: &str, stack: &Stack| {
            let text = format!(
                "{what} is still there after {}, although {} {verb} it",
                stop.entry_point, other.entry_point
            );
            let finding = Finding::error(Rule::StillRunning, text, stack.clone());
            fixture.evidence.report(finding.with(
                stop.entry_point.name(),
                stack_of(&stop.after.entry_points, stop.entry_point),
            ));
        };

        let is_files_only = in_service(&stop.online).is_empty();
        if is_files_only {
            let removed_by_other = removed_files(&other.online, &other.after);
            for (path, stack) in &stop.after.files {
                if removed_by_other.iter().any(|(removed, _)| removed == path) {
                    report_leftover(
                        &format!("the file {path}, which is created here,"),
                        "removes",
                        stack,
                    );
                }
            }
        }

        for stack in stop.remaining_threads() {
            // A thread that both entry points leave to exit by itself also remains after the other
            // one.
            let is_stopped_by_other = other.exited_threads().contains(&stack)
                && !other.remaining_threads().contains(&stack);
            if is_stopped_by_other {
                report_leftover("the thread started here", "ends", stack);
            }
        }
    }

    let footprint = Footprint::learn(&mut harness, id)?;
    harness.online(id)?;
    let processes = harness.processes()?.len();
    harness.arm(Fault::SkipTerminate)?;
    harness.close(id)?;
    footprint.expect_gone(&mut harness, "Close of a resource that is online")?;
    harness.shut_down()?;

    let Footprint { listeners, files, .. } = footprint;
    Ok(format!(
        "watched {processes} processes, and the library's own {listeners} sockets and {} files",
        files.len()
    ))
}

/// The library's activity before and after Offline or Terminate.
struct Stop {
    entry_point: EntryPointKind,
    online: Activity,
    after: Activity,
}

impl Stop {
    /// Where Online started each thread that is still running after the stop.
    fn remaining_threads(&self) -> Vec<&Stack> {
        let threads = self.online.running.iter().filter(|running| is_online_thread(running));
        threads
            .filter(|thread| self.after.running.contains(thread))
            .map(|thread| &thread.stack)
            .collect()
    }

    /// Where Online started each thread that has exited after the stop.
    fn exited_threads(&self) -> Vec<&Stack> {
        let threads = self.online.running.iter().filter(|running| is_online_thread(running));
        threads
            .filter(|thread| !self.after.running.contains(thread))
            .map(|thread| &thread.stack)
            .collect()
    }
}

fn is_online_thread(running: &Running) -> bool {
    running.kind == Kind::Thread && running.stack.is_from(EntryPointKind::Online)
}

fn stop_and_compare(
    harness: &mut Harness,
    id: u128,
    entry_point: EntryPointKind,
    stop: fn(&mut Harness, u128) -> Result<()>,
) -> Result<Stop> {
    harness.online(id)?;
    harness.expect_alive(id, "right after Online")?;
    harness.wait_until_idle()?;
    harness.expect_alive(id, "as soon as its threads had run")?;
    let online = harness.activity()?;

    stop(harness, id)?;
    harness.expect_stopped(&format!("{entry_point} is over"))?;
    harness.wait_until_or_idle(LINGER_TIME, |harness| {
        Ok(!harness.activity()?.running.iter().any(is_online_thread))
    })?;
    Ok(Stop { entry_point, online, after: harness.activity()? })
}

/// Polls a healthy resource, and reports temporary files that accumulate, a LooksAlive that always
/// fails, and a thread that spins.
fn idle(fixture: &mut CaseFixture) -> CaseResult {
    let (mut harness, id) = fixture.open_quiet_resource()?;
    harness.online(id)?;

    let temp_dir = Sandbox::new(&[fixture.folders.node(1).temp_dir()]);
    let mut file_counts = Vec::new();
    let mut looks_alive_failures = 0;
    for _ in 0..POLLS {
        if !harness.looks_alive(id)? {
            looks_alive_failures += 1;
        }
        harness.expect_alive(id, "although nothing was done to it")?;
        file_counts.push(temp_dir.list().len());
    }

    if file_counts.is_sorted_by(|earlier, later| earlier < later) {
        let stack = harness.result_of(EntryPointKind::IsAlive)?;
        harness.report(Rule::Leak, "every poll leaves another file in the temporary folder", stack);
    }
    if looks_alive_failures == POLLS {
        let stack = harness.result_of(EntryPointKind::LooksAlive)?;
        harness.report(Rule::Health, "LooksAlive always fails although IsAlive succeeds", stack);
    }
    if let Some(stack) = find_busy_thread(&mut harness)? {
        let text = "a thread spins here although the resource is idle";
        harness.report(Rule::BusyLoop, text, stack);
    }

    harness.offline(id)?;
    fixture.close(harness, id)?;
    Ok(format!("{POLLS} of each poll"))
}

/// Returns the stack of a spinning thread, or `None` once all threads sleep. One period is not
/// conclusive: a thread may not have started yet, or may be waiting for the verifier's own lock or
/// for a page of its code.
fn find_busy_thread(harness: &mut Harness) -> Result<Option<Stack>> {
    let mut before = harness.activity()?.threads;
    for period in 1..=MAX_IDLE_PERIODS {
        if before.is_empty() {
            break;
        }

        harness.unsolicited_statuses(IDLE_TIME)?;
        let now = harness.activity()?.threads;
        for thread in &now {
            let earlier = before
                .iter()
                .find(|earlier| earlier.id == thread.id)
                .and_then(|earlier| earlier.sleeps_if_runnable);
            if let Some(earlier) = earlier
                && let Some(sleeps) = thread.sleeps_if_runnable
                && sleeps <= earlier + BUSY_SLEEPS
            {
                return Ok(Some(thread.stack.clone()));
            }
        }

        if period > 1 && before.iter().chain(&now).all(|thread| thread.sleeps_if_runnable.is_none())
        {
            break;
        }
        before = now;
    }
    Ok(None)
}

/// Repeats `round` while some call site holds more after every round, and reports the sites that
/// are still growing after `rounds`. `round` receives the round number, from 1. A finding begins
/// "with every `work`".
pub(super) fn expect_no_growth(
    harness: &mut Harness,
    work: &str,
    rounds: u32,
    mut round: impl FnMut(&mut Harness, u32) -> Result<()>,
) -> Result<()> {
    let mut growth = Growth::new(harness.holdings()?);
    for number in 1..=rounds {
        round(harness, number)?;

        // One-time allocations also look like growth in the first round.
        let settle_time = if number == 1 {
            Duration::ZERO
        } else if number < rounds {
            SETTLE_TIME
        } else {
            LAST_SETTLE_TIME
        };
        harness
            .wait_until(settle_time, |harness| Ok(growth.grown(&harness.holdings()?).is_empty()))?;
        if !growth.end_round(harness.holdings()?) {
            return Ok(());
        }
    }

    for finding in growth.findings(work) {
        harness.evidence.report(finding);
    }
    Ok(())
}

/// Like [`expect_no_growth`], for a leak that may show only once the work has been done before.
pub(super) fn expect_no_leak(
    harness: &mut Harness,
    work: &str,
    mut round: impl FnMut(&mut Harness) -> Result<()>,
) -> Result<()> {
    round(harness)?;
    expect_no_growth(harness, work, ROUNDS, |harness, _| round(harness))
}

/// Repeats state changes, control codes, health checks and whole life cycles, and reports the call
/// sites that hold more after every round.
fn leaks(fixture: &mut CaseFixture) -> CaseResult {
    let (mut harness, id) = fixture.open_quiet_resource()?;
    let harness_ref = &mut harness;
    expect_no_leak(harness_ref, "Online and Offline", |harness| {
        harness.online(id).and_then(|()| harness.offline(id))
    })?;
    expect_no_leak(harness_ref, "Online and Terminate", |harness| {
        harness.online(id).and_then(|()| harness.terminate(id))
    })?;

    let list = read_private_properties(harness_ref, id)?;
    expect_no_leak(harness_ref, "round of control codes", |harness| {
        send_control_codes(fixture, harness, id, &list)
    })?;

    harness_ref.online(id)?;
    expect_no_leak(harness_ref, "round of control codes while online", |harness| {
        send_control_codes(fixture, harness, id, &list)
    })?;
    expect_no_growth(harness_ref, "poll", POLL_ROUNDS, |harness, round| {
        for _ in 0..(2 << round) {
            harness.looks_alive(id)?;
            harness.expect_alive(id, "after many polls")?;
        }
        Ok(())
    })?;
    harness_ref.offline(id)?;

    let reopen = |harness: &mut Harness| {
        harness.close(id).and_then(|()| fixture.open_with(harness, id, quiet_timing()))
    };
    expect_no_leak(harness_ref, "Open and Close", reopen)?;
    for stop in [Harness::offline, Harness::terminate] {
        expect_no_leak(harness_ref, "life from Open to Close", |harness| {
            harness.control(id, CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES, &list)?;
            harness.online(id)?;
            harness.expect_alive(id, "right after Online")?;
            stop(harness, id)?;
            reopen(harness)
        })?;
    }

    fixture.close(harness, id)?;
    Ok("nothing grows".into())
}

/// Sends each common control code once so that it succeeds, and once so that it fails.
fn send_control_codes(
    fixture: &CaseFixture,
    harness: &mut Harness,
    id: u128,
    list: &[u8],
) -> Result<()> {
    const SIZES: [u32; 2] = [1, 16 << 10];
    for size in SIZES {
        for code in READ_CODES {
            harness.probe(id, *code, &[], size)?;
        }
        for code in TYPE_READ_CODES {
            harness.probe_type(fixture.library.clone(), *code, size)?;
        }
    }

    let properties = property_list::parse(list)?;
    let wrong = property_list::build(
        properties.iter().map(|property| (&property.name, Value::FileTime(1))),
    );
    for input in [list, &list[..list.len() / 2]] {
        for code in
            [CLUSCTL_RESOURCE_VALIDATE_PRIVATE_PROPERTIES, CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES]
        {
            harness.probe(id, code, input, 0)?;
        }
    }
    harness.probe(id, CLUSCTL_RESOURCE_VALIDATE_PRIVATE_PROPERTIES, &wrong, 0).map(drop)
}

/// Kills the monitor of an online resource and, if processes survive, starts the resource in a new
/// monitor on the same node. Surviving processes are a warning if the library then stops or adopts
/// them, and an error otherwise.
fn monitor_killed(fixture: &mut CaseFixture) -> CaseResult {
    if fixture.hosting.wine.is_some() {
        fixture.evidence.lock().is_limited_by_platform = true;
        return Err(Skipped("under Wine, processes cannot be tracked without their monitor").into());
    }

    let (mut first, id) = fixture.open_quiet_resource()?;
    first.online(id)?;
    let Some(started) =
        first.activity()?.running.into_iter().find(|running| running.kind == Kind::Process)
    else {
        first.offline(id)?;
        fixture.close(first, id)?;
        return Err(Skipped("the type starts no process").into());
    };

    let survivors = first.kill_monitor_alone(STOP_TIMEOUT);
    if survivors.is_empty() {
        return Ok("nothing was seen to outlive the monitor".into());
    }

    fixture.evidence.lock().is_injecting_faults = true;
    let mut second = fixture.open_on(1, id)?;
    let status = second.call_and_wait(id, EntryPoint::Online)?;
    let have_exited = || !survivors.iter().any(|pid| supervisor::is_running(*pid));
    let survives = !second.wait_until(STOP_TIMEOUT, |_| Ok(have_exited()))?;

    let problem = match status {
        _ if !survives => None,
        Status::Online if count(&second.activity()?, Kind::Process) > 0 => {
            Some("the next Online starts a second one".to_owned())
        }
        Status::Online => {
            second.offline(id)?;
            let is_adopted = second.wait_until(STOP_TIMEOUT, |_| Ok(have_exited()))?;
            (!is_adopted).then(|| "the next Online and Offline leave it running".to_owned())
        }
        other => Some(format!("the next Online ends in {}", describe_status(&other))),
    };

    let text = "the process started here outlives a crash of the monitor";
    fixture.evidence.report(match problem {
        Some(problem) => {
            Finding::error(Rule::StillRunning, format!("{text}, and {problem}"), started.stack)
        }
        None => Finding::warning(
            Rule::StillRunning,
            format!("{text} until the resource is next opened or started on this node"),
            started.stack,
        ),
    });

    fixture.close(second, id)?;
    Ok("the next monitor stops the processes left by a crashed monitor".into())
}
