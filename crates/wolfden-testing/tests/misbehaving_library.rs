//! A library that misbehaves on request, in virtual time: the cluster keeps running, other
//! resources are unaffected, and the log names the culprit.
//!
//! This is the library of the test with real processes, without the cases that kill a process:
//! crashes, exits, memory corruption, stack overflow.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use wolfden_api::codes::control::CLUSCTL_RESOURCE_GET_CLASS_INFO;
use wolfden_testing::Cluster;

use crate::c_libraries::misbehave_library;

/// The action that triggers the library's misbehaviour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Trigger {
    /// Bringing it online.
    Online,
    /// Bringing it online and waiting for a poll.
    Poll,
    /// Bringing it online, then offline.
    Offline,
    /// Bringing it online, then terminating it.
    Terminate,
    /// Bringing it online, then deleting it.
    Delete,
    /// Bringing it online, then sending a control code.
    Control,
    /// Restarting the node's service, so that the resource is opened again.
    Reopen,
}

/// Longer than the slowest call that returns, which takes 400 ms.
const REAL_TIME_LIMIT: Duration = Duration::from_millis(800);
/// How much real time the library's threads may take to misbehave.
const THREAD_TIMEOUT: Duration = Duration::from_secs(5);

/// The misbehaviour, its trigger, and fragments of the log line that must report it.
const CASES: &[(&str, Trigger, &[&str])] = &[
    ("hang-in-open", Trigger::Reopen, &["Open of 'hang-in-open'", "did not return"]),
    ("hang-in-online", Trigger::Online, &["Online of 'hang-in-online'", "did not return"]),
    ("hang-in-offline", Trigger::Offline, &["Offline of 'hang-in-offline'", "did not return"]),
    (
        "hang-in-terminate",
        Trigger::Terminate,
        &["Terminate of 'hang-in-terminate'", "did not return"],
    ),
    ("hang-in-close", Trigger::Delete, &["Close of 'hang-in-close'", "did not return"]),
    (
        "hang-in-looks-alive",
        Trigger::Poll,
        &["LooksAlive of 'hang-in-looks-alive'", "did not return"],
    ),
    ("hang-in-is-alive", Trigger::Poll, &["IsAlive of 'hang-in-is-alive'", "did not return"]),
    (
        "hang-in-resource-control",
        Trigger::Control,
        &["ResourceControl of 'hang-in-resource-control'", "did not return"],
    ),
    ("wrong-status", Trigger::Online, &["wrong-status", "reported state 77"]),
    ("late-status", Trigger::Terminate, &["late-status", "does not fit the phase"]),
    ("status-after-close", Trigger::Delete, &["status-after-close of", "which is closed; refused"]),
    (
        "status-without-pending",
        Trigger::Online,
        &[
            "<status-without-pending>",
            "OfflinePending (CheckPoint 9) does not fit the phase Online",
        ],
    ),
    (
        "checkpoint-lie",
        Trigger::Online,
        &["checkpoint-lie", "counts as progress only when CheckPoint changes"],
    ),
    (
        "pending-for-ever",
        Trigger::Online,
        &["pending-for-ever", "within the real-time limit of 800 ms"],
    ),
    ("scribbled-handle", Trigger::Online, &["0x3039, which was never given to anyone"]),
    ("null-status", Trigger::Online, &["SetResourceStatus with a NULL status"]),
    ("closes-the-key-of-open", Trigger::Reopen, &["closed the key that Open was given"]),
    ("leaks-keys", Trigger::Delete, &["left 3 registry keys open at Close"]),
    ("bad-event", Trigger::Online, &["bad-event", "which is not an open event of this monitor"]),
    ("forbidden-call-in-online", Trigger::Online, &["called OnlineClusterResource in Online"]),
    ("forbidden-call-on-worker", Trigger::Online, &["called MoveClusterGroup on a worker"]),
    ("writes-registry-in-online", Trigger::Online, &["called ClusterRegSetValue in Online"]),
    ("enumerates-groups-in-is-alive", Trigger::Poll, &["called CLUSCTL_GROUP_GET_NAME in IsAlive"]),
    ("open-returns-null", Trigger::Reopen, &["Open of open-returns-null"]),
    ("strange-code-from-online", Trigger::Online, &["strange-code-from-online", "3735928559"]),
    ("lies-about-length", Trigger::Control, &["says that it returned"]),
    ("slow-online", Trigger::Online, &["Online of 'slow-online' took"]),
    ("flaps", Trigger::Poll, &["flaps", "IsAlive"]),
    ("floods-the-log", Trigger::Online, &["<floods-the-log>: line 4999"]),
];

/// Types with an invalid function table, and a fragment of the expected error.
const INVALID_TYPES: &[(&str, &str)] = &[
    ("bad-table", "NULL for Terminate"),
    ("short-table", "says that it has 16 bytes"),
    ("wrong-version", "version 0x900"),
    ("no-table", "without a function table"),
];

/// Runs one of [`CASES`], and describes what went wrong, if anything did.
fn check_misbehaviour(name: &str, trigger: Trigger, fragments: &[&str]) -> Option<String> {
    let mut cluster = Cluster::new(1)
        .with_library("Misbehave", misbehave_library())
        .real_time_limit(REAL_TIME_LIMIT);
    for call in [
        "OnlineClusterResource",
        "MoveClusterGroup",
        "ClusterRegSetValue",
        "CLUSCTL_GROUP_GET_NAME",
    ] {
        cluster = cluster.allow_call(call);
    }
    cluster.resource("bystander", "Misbehave", "Others");
    cluster.online("bystander");
    cluster.resource(name, "Misbehave", "Culprits");
    cluster.set(name, "RestartAction", 0);
    cluster.set(name, "SeparateMonitor", 1);
    cluster.set(name, "Misbehaviour", name);
    match trigger {
        Trigger::Reopen => {
            cluster.kill("n1");
            cluster.start("n1");
            cluster.until("n1 does not come back", |cluster| cluster.has_logged("calls Open of"));
        }
        Trigger::Online | Trigger::Poll => cluster.start_online(name),
        Trigger::Offline | Trigger::Terminate | Trigger::Delete | Trigger::Control => {
            cluster.start_online(name);
            let expected_state = if name == "late-status" { "OnlinePending" } else { "Online" };
            cluster.until_state(name, expected_state);
        }
    }
    match trigger {
        Trigger::Reopen | Trigger::Online | Trigger::Poll => {}
        Trigger::Offline => cluster.start_offline(name),
        Trigger::Terminate => cluster.run(&format!("offline {name} force")),
        Trigger::Delete => {
            cluster.offline(name);
            cluster.delete(name);
        }
        Trigger::Control => cluster.start_control(name, CLUSCTL_RESOURCE_GET_CLASS_INFO, &[]),
    }
    let is_logged = |cluster: &Cluster| {
        cluster.log().lines().any(|line| fragments.iter().all(|fragment| line.contains(fragment)))
    };
    // All time limits are within ten minutes, and threads of the library take real time.
    let started_at = Instant::now();
    for second in 0.. {
        if is_logged(&cluster) || (second > 600 && started_at.elapsed() > THREAD_TIMEOUT) {
            break;
        }
        cluster.pass(Duration::from_secs(1));
    }
    if !is_logged(&cluster) {
        return Some(format!("{name}: no line with {fragments:?} in\n{}", cluster.log()));
    }
    if trigger != Trigger::Reopen && cluster.state("bystander") != "Online" {
        return Some(format!("{name} has affected another resource:\n{}", cluster.log()));
    }
    None
}

#[test]
fn a_cluster_copes_with_a_library_that_misbehaves() {
    let mut failures = Vec::new();
    for (name, trigger, fragments) in CASES {
        let started_at = Instant::now();
        failures.extend(check_misbehaviour(name, *trigger, fragments));
        eprintln!("{name}: {} ms", started_at.elapsed().as_millis());
    }
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

#[test]
fn library_with_an_invalid_function_table_is_refused() {
    for (kind, fragment) in INVALID_TYPES {
        let name = format!("Misbehave {kind}");
        let refused =
            std::panic::catch_unwind(|| Cluster::new(1).with_library(&name, misbehave_library()))
                .err();
        let text =
            refused.and_then(|panic| panic.downcast_ref::<String>().cloned()).unwrap_or_default();
        assert!(text.contains(fragment), "{kind}: {text}");
    }
}

#[test]
fn a_wrong_command_line_is_refused() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_wolfden-test"));
    let output = command
        .args(["--library", "x.so", "--type", "X", "--real-time-limit", "abc", "x.scenario"])
        .output();
    let output = output.expect("it was built");
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(
        output.status.code() == Some(2)
            && printed.contains("invalid value 'abc' for '--real-time-limit"),
        "{output:?}"
    );
}

#[test]
fn wolfden_test_runs_a_scenario_file_against_a_c_library() {
    let run = |scenario: &str| {
        let file =
            Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{}.scenario", std::process::id()));
        std::fs::write(&file, scenario).expect("the folder of the tests is writable");
        let mut command = Command::new(env!("CARGO_BIN_EXE_wolfden-test"));
        let output = command
            .arg("--library")
            .arg(misbehave_library())
            .args(["--type", "Misbehave"])
            .arg(&file)
            .output();
        let output = output.expect("it was built");
        let _ = std::fs::remove_file(&file);
        (output.status.code(), String::from_utf8_lossy(&output.stdout).into_owned())
    };
    let scenario = include_str!("misbehave.scenario");
    let (code, printed) = run(scenario);
    assert_eq!(code, Some(0), "{printed}");
    let (code, printed) = run(&format!("{scenario}expect Good Offline\n"));
    assert_eq!(code, Some(1), "{printed}");
    for fragment in ["line 18: expect Good Offline", "Good is Online", "What happened:"] {
        assert!(printed.contains(fragment), "{fragment:?} is not in\n{printed}");
    }
}
