//! A library that misbehaves on request, in virtual time: the cluster goes on, another resource is not touched, and the culprit is
//! named.
//!
//! The same library as in the test with real processes. Left out is what needs a process that can end: crashes, exits, damaged
//! memory, a stack that overflows.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use wolfden_testing::Cluster;

/// What makes the library show its misbehaviour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Act {
    /// Bringing it online.
    Online,
    /// And waiting for a poll.
    Watch,
    /// And taking it offline.
    Offline,
    /// And terminating it.
    Terminate,
    /// And deleting it.
    Delete,
    /// And a control code.
    Control,
    /// The service of the node starts anew, so that it is opened again.
    Reopen,
}

/// Longer than the slowest call that returns, which takes 400 ms.
const PATIENCE: Duration = Duration::from_millis(800);
/// How long threads of the library may take to show it.
const LIMIT: Duration = Duration::from_secs(5);

/// Misbehaviour, what shows it, and what the log says of the culprit.
const CASES: &[(&str, Act, &[&str])] = &[
    ("hang-in-open", Act::Reopen, &["Open of 'hang-in-open'", "did not return"]),
    ("hang-in-online", Act::Online, &["Online of 'hang-in-online'", "did not return"]),
    ("hang-in-offline", Act::Offline, &["Offline of 'hang-in-offline'", "did not return"]),
    ("hang-in-terminate", Act::Terminate, &["Terminate of 'hang-in-terminate'", "did not return"]),
    ("hang-in-close", Act::Delete, &["Close of 'hang-in-close'", "did not return"]),
    ("hang-in-looks-alive", Act::Watch, &["LooksAlive of 'hang-in-looks-alive'", "did not return"]),
    ("hang-in-is-alive", Act::Watch, &["IsAlive of 'hang-in-is-alive'", "did not return"]),
    ("hang-in-resource-control", Act::Control, &["ResourceControl of 'hang-in-resource-control'", "did not return"]),
    ("wrong-status", Act::Online, &["wrong-status", "reported state 77"]),
    ("late-status", Act::Terminate, &["late-status", "does not fit the phase"]),
    ("status-after-close", Act::Delete, &["status-after-close of", "which is closed; refused"]),
    (
        "status-without-pending",
        Act::Online,
        &["<status-without-pending>", "OfflinePending (CheckPoint 9) does not fit the phase Online"],
    ),
    ("checkpoint-lie", Act::Online, &["checkpoint-lie", "counts as progress only when CheckPoint grows"]),
    ("pending-for-ever", Act::Online, &["pending-for-ever", "PendingTimeout"]),
    ("scribbled-handle", Act::Online, &["0x3039, which was never given to anyone"]),
    ("null-status", Act::Online, &["SetResourceStatus with a NULL status"]),
    ("closes-the-key-of-open", Act::Reopen, &["closed the key that Open was given"]),
    ("leaks-keys", Act::Delete, &["left 3 registry keys open at Close"]),
    ("bad-event", Act::Online, &["bad-event", "which is not an open event of this monitor"]),
    ("forbidden-call-in-online", Act::Online, &["called OnlineClusterResource in Online"]),
    ("forbidden-call-on-worker", Act::Online, &["called MoveClusterGroup on a worker"]),
    ("writes-registry-in-online", Act::Online, &["called ClusterRegSetValue in Online"]),
    ("enumerates-groups-in-is-alive", Act::Watch, &["called CLUSCTL_GROUP_GET_NAME in IsAlive"]),
    ("open-returns-null", Act::Reopen, &["Open of open-returns-null"]),
    ("strange-code-from-online", Act::Online, &["strange-code-from-online", "3735928559"]),
    ("lies-about-length", Act::Control, &["says that it returned"]),
    ("slow-online", Act::Online, &["<slow-online>: Online took"]),
    ("flaps", Act::Watch, &["flaps", "IsAlive"]),
    ("floods-the-log", Act::Online, &["<floods-the-log>: line 4999"]),
];

/// Types that misbehave before there is a resource, and what is said.
const TYPES: &[(&str, &str)] = &[
    ("bad-table", "NULL for Terminate"),
    ("short-table", "says that it has 16 bytes"),
    ("wrong-version", "version 0x900"),
    ("no-table", "without a function table"),
];

fn library() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the package is in a workspace");
        let library = Path::new(env!("CARGO_TARGET_TMPDIR")).join("libmisbehave-testing.so");
        // Tests may run in processes of their own, at the same time.
        let unfinished = library.with_extension(std::process::id().to_string());
        let compiler = std::env::var("CC").unwrap_or_else(|_| "cc".into());
        let output = Command::new(&compiler)
            .current_dir(root)
            .args(["-shared", "-fPIC", "-pthread", "-I", "resapi-sys-mock/include"])
            .args(["examples/misbehave/misbehave.c", "-o"])
            .arg(&unfinished)
            .output()
            .unwrap_or_else(|error| panic!("{compiler} cannot be started ({error}); install a C compiler or set CC"));
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        std::fs::rename(&unfinished, &library).expect("the folder of the tests is writable");
        library
    })
}

fn misbehave(name: &str, act: Act, words: &[&str]) -> Result<(), String> {
    let mut cluster = Cluster::new(1).with_library("Misbehave", library()).patience(PATIENCE);
    cluster.resource("bystander", "Misbehave", "Others");
    cluster.online("bystander");
    cluster.resource(name, "Misbehave", "Culprits");
    cluster.set(name, "RestartAction", 0);
    cluster.set(name, "SeparateMonitor", 1);
    cluster.set(name, "Misbehaviour", name);
    match act {
        Act::Reopen => {
            cluster.kill("n1");
            cluster.start("n1");
            cluster.until("n1 does not come back", |cluster| cluster.has_logged("calls Open of"));
        }
        Act::Online | Act::Watch => cluster.start_online(name),
        Act::Offline | Act::Terminate | Act::Delete | Act::Control => {
            cluster.start_online(name);
            let wanted = if name == "late-status" { "OnlinePending" } else { "Online" };
            cluster.until_state(name, wanted);
        }
    }
    match act {
        Act::Reopen | Act::Online | Act::Watch => {}
        Act::Offline => cluster.start_offline(name),
        Act::Terminate => cluster.play(&format!("offline {name} force")),
        Act::Delete => {
            cluster.offline(name);
            cluster.delete(name);
        }
        // CLUSCTL_RESOURCE_GET_CLASS_INFO.
        Act::Control => cluster.start_control(name, 0x0100_000D, &[]),
    }
    let is_told = |cluster: &Cluster| cluster.log().lines().any(|line| words.iter().all(|word| line.contains(word)));
    // All time limits are within ten minutes, and threads of the library take real time.
    let begin = Instant::now();
    for second in 0.. {
        if is_told(&cluster) || (second > 600 && begin.elapsed() > LIMIT) {
            break;
        }
        cluster.pass(Duration::from_secs(1));
    }
    if !is_told(&cluster) {
        return Err(format!("{name}: no line with {words:?} in\n{}", cluster.log()));
    }
    if act != Act::Reopen && cluster.state("bystander") != "Online" {
        return Err(format!("{name} has touched another resource:\n{}", cluster.log()));
    }
    Ok(())
}

#[test]
fn a_cluster_copes_with_a_library_that_misbehaves() {
    let mut wrong = Vec::new();
    for (name, act, words) in CASES {
        let begin = Instant::now();
        wrong.extend(misbehave(name, *act, words).err());
        eprintln!("{name}: {} ms", begin.elapsed().as_millis());
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

#[test]
fn a_library_without_a_good_table_is_refused() {
    for (kind, words) in TYPES {
        let name = format!("Misbehave {kind}");
        let refused = std::panic::catch_unwind(|| Cluster::new(1).with_library(&name, library())).err();
        let text = refused.and_then(|panic| panic.downcast_ref::<String>().cloned()).unwrap_or_default();
        assert!(text.contains(words), "{kind}: {text}");
    }
}

#[test]
fn a_wrong_command_line_is_refused() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_wolfden-test"));
    let output = command.args(["--library", "x.so", "--type", "X", "--patience", "abc", "x.story"]).output();
    let output = output.expect("it was built");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(2) && said.contains("--patience needs"), "{output:?}");
}

#[test]
fn a_story_tests_a_library_without_a_line_of_rust() {
    let run = |story: &str| {
        let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{}.story", std::process::id()));
        std::fs::write(&file, story).expect("the folder of the tests is writable");
        let mut command = Command::new(env!("CARGO_BIN_EXE_wolfden-test"));
        let output = command.arg("--library").arg(library()).args(["--type", "Misbehave"]).arg(&file).output();
        let output = output.expect("it was built");
        let _ = std::fs::remove_file(&file);
        (output.status.code(), String::from_utf8_lossy(&output.stdout).into_owned())
    };
    let story = include_str!("../stories/misbehave.story");
    let (code, said) = run(story);
    assert_eq!(code, Some(0), "{said}");
    let (code, said) = run(&format!("{story}expect Good Offline\n"));
    assert_eq!(code, Some(1), "{said}");
    for word in ["line 14: expect Good Offline", "Good is Online", "What happened:"] {
        assert!(said.contains(word), "{word:?} is not in\n{said}");
    }
}
