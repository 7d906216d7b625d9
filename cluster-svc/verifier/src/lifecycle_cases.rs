//! Resource lifecycles: every documented call sequence, and some cases that authors overlook
//! (reference 01.3, 01.4).

use std::time::Duration;

use anyhow::{Context, Result, bail};
use wolfden_api::EntryPointKind;
use wolfden_api::call::{Cause, EntryPoint, Status, Timing};
use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_GET_CLASS_INFO, CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES,
};
use wolfden_api::codes::events::{RES_FILESERVER_LEADER_FAILED, RES_NETNAME_NO_IP_ADDRESS};
use wolfden_api::codes::win32::ERROR_DEPENDENCY_NOT_FOUND;
use wolfden_api::shell;
use wolfden_instrumentation::protocol::{Finding, Stack};
use wolfden_instrumentation::rules::Rule;

use super::evidence::Evidence;
use super::fixture::{CaseFixture, describe_status, expect_status, quiet_timing, resource_name};
use super::instrumentation::{NOTICE_TIMEOUT, creates_shares};
use super::monitor_harness::{Harness, test_timing};
use super::{Case, CaseResult, NEEDS_PLACEHOLDER, Skipped, error_text};

/// The first case. If it fails, the others are skipped.
pub(super) const FIRST: &str = "open and close";

/// The second case. If Online does not work there, the cases that need it are skipped.
pub(super) const BASIC: &str = "online and offline";

/// Number of online/offline cycles in the repetition case.
const CYCLES: u32 = 10;
/// How long an online resource is observed; long enough for several of each poll.
const OBSERVATION_TIME: Duration = Duration::from_millis(300);
/// How many times IsAlive is called after the observation, since a busy machine may have left the
/// monitor no time to poll.
const MIN_POLLS: u32 = 5;
/// Delays between a call and the Terminate that interrupts it.
const TERMINATE_DELAYS_MS: [u64; 12] = [0, 0, 1, 2, 3, 5, 8, 13, 21, 50, 120, 300];
/// Delays between sending a control code and Terminate, used in rotation.
const CONTROL_DELAYS_MS: [u64; 3] = [0, 2, 10];
/// Number of resources that are open at once in the concurrency case.
const CONCURRENT_RESOURCES: u128 = 5;

pub(super) const ALL: &[Case] = &[
    Case {
        name: FIRST,
        rule: "Open creates the instance offline, Close frees it (01.3)",
        run: open_and_close,
    },
    Case {
        name: BASIC,
        rule: "Open, Online, IsAlive, Offline, Close (01.1)",
        run: online_and_offline,
    },
    Case {
        name: "polls",
        rule: "LooksAlive and IsAlive return TRUE while online (01.3)",
        run: stays_online_while_polled,
    },
    Case {
        name: "again and again",
        rule: "Online after Offline, ten times (01.3)",
        run: repeated_online_offline,
    },
    Case {
        name: "terminate",
        rule: "Terminate stops an online resource; Online works afterwards (01.3)",
        run: terminate_while_online,
    },
    Case {
        name: "terminate when offline",
        rule: "Terminate is harmless when offline or called twice",
        run: terminate_is_idempotent,
    },
    Case {
        name: "pending",
        rule: "Online and Offline can be pending, and report one final state (01.4)",
        run: pending_transitions,
    },
    Case {
        name: "terminate beside other calls",
        rule: "Terminate overlaps polls and control codes (01.3)",
        run: terminate_during_control_codes,
    },
    Case {
        name: "terminate at any moment",
        rule: "Terminate overlaps Online and Offline (01.3)",
        run: terminate_during_transitions,
    },
    Case {
        name: "close without offline",
        rule: "Close comes after Terminate when the resource is online (01.3)",
        run: close_while_online,
    },
    Case {
        name: "several at once",
        rule: "instances of a type do not disturb each other (01.3)",
        run: concurrent_resources,
    },
    Case { name: "open again", rule: "Open after Close gives an instance that works", run: reopen },
    Case {
        name: "failover",
        rule: "the resource can move to another monitor (01.3)",
        run: failover,
    },
    Case {
        name: "failover after a crash",
        rule: "the resource starts in another monitor after a crash",
        run: failover_after_crash,
    },
    Case {
        name: "orderly end",
        rule: "the monitor exits while the resource is online",
        run: graceful_shutdown,
    },
    Case {
        name: "service environment",
        rule: "the resource works without the environment of a user's shell (01.7)",
        run: service_environment,
    },
];

fn open_and_close(fixture: &mut CaseFixture) -> CaseResult {
    let (harness, id) = fixture.open_new_resource()?;
    fixture.close(harness, id)?;
    Ok("opened and closed".into())
}

fn online_and_offline(fixture: &mut CaseFixture) -> CaseResult {
    let id = fixture.create_resource()?;
    let mut harness = fixture.start_monitor()?;
    fixture.open_with(
        &mut harness,
        id,
        Timing { deadlock_timeout: test_timing().deadlock_timeout, ..quiet_timing() },
    )?;

    let status = harness.call_and_wait(id, EntryPoint::Online)?;
    if status != Status::Online {
        fixture.question = question_after_failure(fixture, &mut harness, id, &status)?;
    }
    expect_status("Online", status, &Status::Online)?;
    if !harness.is_alive(id)? {
        return explain_failed_check(&mut harness, id);
    }
    fixture.case_client.connect(&mut harness)?;

    harness.offline(id)?;
    let has_service = fixture.helper_commands.has_service();
    let served = fixture.case_client.get().filter(|client| !has_service && client.can_write());
    let place = harness.result_of(EntryPointKind::Offline)?;
    fixture.close(harness, id)?;
    if let Some(Err(error)) = served.map(|client| client.expect_outside_server()) {
        fixture.evidence.report(Finding::error(Rule::StillRunning, error.to_string(), place));
    }
    Ok("came online and went offline".into())
}

/// IsAlive has failed right after a plain Online. Finds out which of the two is wrong, and fails
/// the case.
fn explain_failed_check(harness: &mut Harness, id: u128) -> CaseResult {
    harness.evidence.lock().is_injecting_faults = true;
    harness.terminate(id)?;
    harness.online(id)?;
    harness.pause(NOTICE_TIMEOUT)?;

    let (rule, call, text) = if harness.is_alive(id)? {
        (
            Rule::Status,
            EntryPointKind::Online,
            "Online is reported before the application is ready: IsAlive fails at first, and \
             succeeds later",
        )
    } else {
        (
            Rule::Health,
            EntryPointKind::IsAlive,
            "IsAlive fails after a successful Online, even if the application gets time to start",
        )
    };

    let place = harness.result_of(call)?;
    harness.report(rule, text, place);
    bail!("the resource does not stay online")
}

/// What to ask the user, if the first Online may have failed only because a property, a provider or
/// a part of Windows is missing.
fn question_after_failure(
    fixture: &CaseFixture,
    harness: &mut Harness,
    id: u128,
    status: &Status,
) -> Result<Option<String>> {
    let described = super::property_cases::describe(harness, id)?;
    let is_given = |name: &str| {
        fixture.properties.iter().any(|given| wolfden_api::names::same(&given.name, name))
    };
    let missing =
        described.into_iter().filter(|property| property.is_required && !is_given(&property.name));
    let missing: Vec<String> = missing.map(|property| property.name).collect();
    let lacks_provider = matches!(status, Status::Failed(cause) if is_missing_provider(cause));

    Ok(if !missing.is_empty() {
        let examples: Vec<String> =
            missing.iter().map(|name| format!("--property {name}=VALUE")).collect();
        Some(format!("What is {} to be? Add {}.", missing.join(", and what "), examples.join(" ")))
    } else if lacks_provider {
        Some(format!(
            "Online needs a resource that this test cannot provide. Verify the type in a lab, with \
             its real dependencies: cluster dll verifier {} on",
            shell::quote(&fixture.library.name)
        ))
    } else if fixture.hosting.wine.is_some() && creates_shares(&fixture.library.dll_name) {
        let text = "Online fails, probably because the DLL creates a file share and Wine has no \
            file server. To verify the rest of the DLL, build it with stubs for the NetShare \
            functions and without starting LanmanServer.";
        Some(text.into())
    } else {
        let text = "Online fails. Does the type need private properties? Give each with --property \
            NAME=VALUE.";
        fixture.properties.is_empty().then(|| text.into())
    })
}

fn is_missing_provider(cause: &Cause) -> bool {
    // The built-in types use version 1 of the API, whose status reports have no error code.
    if let Cause::Explained { event: Some(event), .. } = cause
        && matches!(event.id, RES_NETNAME_NO_IP_ADDRESS | RES_FILESERVER_LEADER_FAILED)
    {
        return true;
    }
    cause.code() == Some(ERROR_DEPENDENCY_NOT_FOUND)
}

fn stays_online_while_polled(fixture: &mut CaseFixture) -> CaseResult {
    let (mut harness, id) = fixture.open_new_resource()?;
    harness.online(id)?;

    if let Some(status) = harness.unsolicited_statuses(OBSERVATION_TIME)?.first() {
        bail!("the resource did not stay online: {}", describe_status(status));
    }
    for _ in 0..MIN_POLLS {
        if !harness.is_alive(id)? {
            bail!("the resource did not stay online: IsAlive failed");
        }
    }

    harness.offline(id)?;
    fixture.close(harness, id)?;
    Ok(format!("alive for {} ms with polls every 20 and 40 ms", OBSERVATION_TIME.as_millis()))
}

fn repeated_online_offline(fixture: &mut CaseFixture) -> CaseResult {
    let (mut harness, id) = fixture.open_new_resource()?;
    for cycle in 1..=CYCLES {
        harness.online(id).with_context(|| format!("time {cycle}"))?;
        harness.offline(id).with_context(|| format!("time {cycle}"))?;
    }
    fixture.close(harness, id)?;
    Ok(format!("{CYCLES} times online and offline"))
}

fn terminate_while_online(fixture: &mut CaseFixture) -> CaseResult {
    let (mut harness, id) = fixture.open_new_resource()?;
    harness.online(id)?;
    harness.terminate(id)?;
    harness.online(id).context("after Terminate")?;
    harness.offline(id)?;
    fixture.close(harness, id)?;
    Ok("terminated, and online again".into())
}

fn terminate_is_idempotent(fixture: &mut CaseFixture) -> CaseResult {
    let (mut harness, id) = fixture.open_new_resource()?;
    harness.terminate(id)?;
    harness.terminate(id)?;
    harness.online(id).context("after Terminate")?;
    harness.terminate(id)?;
    harness.terminate(id)?;
    fixture.close(harness, id)?;
    Ok("four times terminated".into())
}

fn terminate_during_transitions(fixture: &mut CaseFixture) -> CaseResult {
    let (mut harness, id) = fixture.open_new_resource()?;
    for delay_ms in TERMINATE_DELAYS_MS {
        let wait = Duration::from_millis(delay_ms);
        let context = |call: &str| format!("Terminate {delay_ms} ms into {call}");
        harness.start_call(id, EntryPoint::Online);
        std::thread::sleep(wait);
        harness.terminate(id).with_context(|| context("Online"))?;
        harness.online(id).with_context(|| context("Online"))?;

        harness.start_call(id, EntryPoint::Offline);
        std::thread::sleep(wait);
        harness.terminate(id).with_context(|| context("Offline"))?;
    }

    // The statuses of the interrupted calls do not matter, only that the resource still works.
    harness.online(id)?;
    harness.offline(id)?;
    fixture.close(harness, id)?;
    Ok(format!("at {} moments of Online and of Offline", TERMINATE_DELAYS_MS.len()))
}

/// Calls an entry point, checks that it completes exactly once, and describes how it went.
///
/// Checking the checkpoints is left to the verifier, which sees them unfiltered. The monitor
/// forwards only changed checkpoints, and may forward one twice.
fn check_pending_call(
    harness: &mut Harness,
    id: u128,
    entry: EntryPoint,
    expected: &Status,
) -> Result<String> {
    let call = format!("{entry:?}");
    let request = harness.start_call(id, entry);
    let (checkpoints, status) = harness.wait_with_checkpoints(id, request)?;
    expect_status(&call, status, expected)?;

    // No status may be reported after the call has completed.
    if let Some(status) = harness.unsolicited_statuses(OBSERVATION_TIME)?.first() {
        bail!("after {call} had finished, the library reported {}", describe_status(status));
    }

    Ok(match checkpoints.last() {
        None => format!("{call} at once"),
        Some(last) => format!(
            "{call} with {} pending reports, the last one with CheckPoint {last}",
            checkpoints.len()
        ),
    })
}

fn pending_transitions(fixture: &mut CaseFixture) -> CaseResult {
    let (mut harness, id) = fixture.open_new_resource()?;
    let online = check_pending_call(&mut harness, id, EntryPoint::Online, &Status::Online)?;
    let offline = check_pending_call(&mut harness, id, EntryPoint::Offline, &Status::Offline)?;
    fixture.close(harness, id)?;
    Ok(format!("{online}, {offline}"))
}

fn terminate_during_control_codes(fixture: &mut CaseFixture) -> CaseResult {
    let (mut harness, id) = fixture.open_new_resource()?;
    for (delay_ms, control_delay_ms) in
        TERMINATE_DELAYS_MS.into_iter().zip(CONTROL_DELAYS_MS.into_iter().cycle())
    {
        let context = || format!("Terminate {delay_ms} ms after Online, during a control code");
        harness.online(id).with_context(context)?;
        std::thread::sleep(Duration::from_millis(delay_ms));
        for code in [CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES, CLUSCTL_RESOURCE_GET_CLASS_INFO] {
            harness.start_control(id, code, &[]);
        }
        std::thread::sleep(Duration::from_millis(control_delay_ms));
        harness.terminate(id).with_context(context)?;
    }

    harness.online(id)?;
    harness.offline(id)?;
    fixture.close(harness, id)?;
    Ok(format!("{} times, with polls every 20 and 40 ms", TERMINATE_DELAYS_MS.len()))
}

fn close_while_online(fixture: &mut CaseFixture) -> CaseResult {
    let (mut harness, id) = fixture.open_new_resource()?;
    harness.online(id)?;
    fixture.close(harness, id)?;
    Ok("closed while online".into())
}

/// Brings several resources online at once in one monitor, and checks that terminating the first
/// does not affect the others.
fn concurrent_resources(fixture: &mut CaseFixture) -> CaseResult {
    if !fixture.can_run_several() {
        return Err(NEEDS_PLACEHOLDER.into());
    }

    let mut harness = fixture.start_monitor()?;
    let ids = (0..CONCURRENT_RESOURCES)
        .map(|_| fixture.create_resource())
        .collect::<Result<Vec<_>, _>>()?;
    for id in &ids {
        fixture.open(&mut harness, *id)?;
    }

    let requests: Vec<u64> =
        ids.iter().map(|id| harness.start_call(*id, EntryPoint::Online)).collect();
    for (id, request) in ids.iter().zip(requests) {
        expect_status(
            &format!("Online of {}", resource_name(*id)),
            harness.wait_for_status(*id, request)?,
            &Status::Online,
        )?;
    }

    let (first, rest) = ids.split_first().context("no resources")?;
    harness.terminate(*first)?;
    if let Some(status) = harness.unsolicited_statuses(OBSERVATION_TIME)?.first() {
        bail!("stopping one resource affected another: {}", describe_status(status));
    }

    for id in rest {
        harness.offline(*id)?;
    }
    for id in &ids {
        expect_status("Close", harness.call_and_wait(*id, EntryPoint::Close)?, &Status::Closed)?;
    }
    harness.shut_down()?;
    Ok(format!("{CONCURRENT_RESOURCES} resources side by side"))
}

fn reopen(fixture: &mut CaseFixture) -> CaseResult {
    let (mut harness, id) = fixture.open_new_resource()?;
    harness.online(id)?;
    harness.offline(id)?;
    expect_status("Close", harness.call_and_wait(id, EntryPoint::Close)?, &Status::Closed)?;
    fixture.open(&mut harness, id).context("the second time")?;
    harness.online(id)?;
    harness.offline(id)?;
    fixture.close(harness, id)?;
    Ok("closed and opened again".into())
}

fn failover(fixture: &mut CaseFixture) -> CaseResult {
    let (mut owner, id) = fixture.open_new_resource()?;
    let mut other_node = fixture.start_monitor_on(2)?;
    // A resource is open on every possible owner, and online on one.
    fixture.open(&mut other_node, id)?;

    owner.online(id)?;
    let client = fixture.case_client.get();
    owner.offline(id)?;
    other_node.online(id).context("on the other node")?;
    other_node.expect_data(client.as_ref(), "after a move to another node")?;
    if let Some(status) = other_node.unsolicited_statuses(OBSERVATION_TIME)?.first() {
        bail!("on the other node it did not stay online: {}", describe_status(status));
    }

    other_node.offline(id)?;
    fixture.close(owner, id)?;
    fixture.close(other_node, id)?;
    Ok("from one monitor to another".into())
}

fn failover_after_crash(fixture: &mut CaseFixture) -> CaseResult {
    let (mut owner, id) = fixture.open_new_resource()?;
    owner.online(id)?;
    let client = fixture.case_client.get();
    owner.kill();
    let mut other_node = fixture.start_monitor_on(2)?;
    fixture.open(&mut other_node, id)?;
    other_node.online(id).context("after the monitor was killed")?;
    other_node.expect_data(client.as_ref(), "after a crash and a failover")?;
    other_node.offline(id)?;
    fixture.close(other_node, id)?;
    Ok("online again after its monitor was killed".into())
}

fn graceful_shutdown(fixture: &mut CaseFixture) -> CaseResult {
    let id = fixture.create_resource()?;
    let mut harness = fixture.start_monitor()?;
    expect_status(
        "Open",
        harness.open(id, &resource_name(id), fixture.library.clone(), test_timing())?,
        &Status::Opened,
    )?;
    harness.online(id)?;
    harness.shut_down()?;
    Ok("offline and closed when the monitor exited".into())
}

/// Failing is only a warning, because the author may configure the real nodes to match.
fn service_environment(fixture: &mut CaseFixture) -> CaseResult {
    if fixture.hosting.wine.is_some() {
        fixture.evidence.lock().is_limited_by_platform = true;
        return Err(Skipped("a DLL has the environment of its Wine prefix").into());
    }

    let id = fixture.create_resource()?;
    fixture.hosting.is_like_service = true;
    fixture.evidence.lock().is_injecting_faults = true;
    let Err(error) = start_and_stop(fixture, id) else {
        return Ok("works with PATH=/usr/bin:/bin and an empty home".into());
    };
    let said = fixture.evidence.lock().log_tail.back().map(|line| format!(" ({line})"));

    // The environment is to blame only if the same steps work without it.
    fixture.hosting.is_like_service = false;
    *fixture.evidence.lock() = Evidence::default();
    start_and_stop(fixture, id)?;
    let text = format!(
        "the resource needs your environment. With PATH=/usr/bin:/bin, an empty home and no other \
         variables, {}{}",
        error_text(&error),
        said.unwrap_or_default()
    );
    fixture.evidence.report(Finding::warning(Rule::Environment, text, Stack::default()));
    Ok("works only with your environment; see the warning".into())
}

fn start_and_stop(fixture: &mut CaseFixture, id: u128) -> Result<()> {
    let mut harness = fixture.open_on(1, id)?;
    harness.online(id)?;
    harness.expect_alive(id, "right after Online")?;
    harness.offline(id)?;
    fixture.close(harness, id)
}
