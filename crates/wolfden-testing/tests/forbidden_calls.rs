//! A forbidden call or a crash fails the test, wherever it happens.

use std::process::Command;
use std::time::Duration;

use resapi::{Context, Properties, ResourceType, Result, Worker};
use wolfden_api::codes::control::CLUSCTL_RESOURCE_TYPE_GET_CLASS_INFO;
use wolfden_api::codes::win32::ERROR_SUCCESS;
use wolfden_testing::Cluster;

use crate::c_libraries::misbehave_library;
use crate::failure_of;

/// Lives through Open, Online, some polls and, at the end of the test, Terminate and Close.
fn live(cluster: Cluster, type_name: &str, misbehaviour: &str) -> String {
    let mut cluster = cluster.with_library(type_name, misbehave_library());
    cluster.resource("R", type_name, "Group");
    cluster.set("R", "Misbehaviour", misbehaviour);
    cluster.online("R");
    cluster.pass(Duration::from_secs(70));
    cluster.log()
}

#[test]
fn forbidden_call_or_crash_fails_the_test() {
    for (type_name, misbehaviour, fragment) in [
        (
            "Misbehave forbidden-call-in-startup",
            "nothing",
            "called OnlineClusterResource in Startup",
        ),
        // Again: what one cluster has found does not hide it from the next.
        (
            "Misbehave forbidden-call-in-startup",
            "nothing",
            "called OnlineClusterResource in Startup",
        ),
        (
            "Misbehave forbidden-call-in-type-control",
            "nothing",
            "called OnlineClusterResource in ResourceTypeControl",
        ),
        ("Misbehave", "forbidden-call-in-online", "called OnlineClusterResource in Online"),
        ("Misbehave", "writes-registry-in-online", "called ClusterRegSetValue in Online"),
        ("Misbehave", "enumerates-groups-in-is-alive", "called CLUSCTL_GROUP_GET_NAME in IsAlive"),
        ("Misbehave", "forbidden-call-on-worker", "called MoveClusterGroup on a worker"),
        (
            "Misbehave",
            "forbidden-call-on-own-thread",
            "called MoveClusterGroup on a thread of its own",
        ),
        ("Misbehave", "forbidden-call-in-close", "called MoveClusterGroup in Close"),
        ("Misbehave", "crash-in-is-alive", "ended its process on n1 (signal: 11"),
        ("Misbehave", "exit-in-online", "ended its process on n1 (exit status: 3)"),
        ("Misbehave crash-in-startup", "nothing", "ended its process in Startup (signal: 11"),
    ] {
        let failure = failure_of(|| drop(live(Cluster::new(1), type_name, misbehaviour)));
        assert!(
            failure.lines().next().is_some_and(|line| line.contains(fragment)),
            "{fragment:?}: {failure}"
        );
    }
}

#[test]
fn allowed_call_is_only_logged_and_allows_no_other() {
    let cluster = || Cluster::new(1).allow_call("MoveClusterGroup");
    let log = live(cluster(), "Misbehave", "forbidden-call-on-own-thread");
    assert!(log.contains("called MoveClusterGroup on a thread of its own"), "{log}");
    let failure = failure_of(|| drop(live(cluster(), "Misbehave", "forbidden-call-in-online")));
    assert!(failure.contains("allow_call(\"OnlineClusterResource\")"), "{failure}");
}

/// Writes to the registry in Open.
struct EagerWriter;

#[derive(Properties)]
struct Settings {
    #[property(default = 0)]
    _opened: u32,
}

impl ResourceType for EagerWriter {
    const NAME: &str = "Eager Writer";
    type Properties = Settings;
    type Running = ();

    fn open(cx: &Context) -> Result<Self> {
        cx.store(Settings::OPENED, 1).map(|()| Self)
    }

    fn online(&self, _: Settings, _: &Worker) -> Result {
        Ok(())
    }

    fn is_alive(&self, _: &mut (), _: &Context) -> Result {
        Ok(())
    }

    fn offline(&self, _: (), _: &Worker) -> Result {
        Ok(())
    }
}

#[test]
fn rust_type_is_guarded_too() {
    let failure =
        failure_of(|| Cluster::new(1).with::<EagerWriter>().resource("R", "Eager Writer", "Group"));
    assert!(
        failure.starts_with("the library of 'R' on n1 called ClusterReg")
            && failure.contains(" in Open,"),
        "{failure}"
    );

    let mut cluster = Cluster::new(1)
        .with::<EagerWriter>()
        .allow_call("ClusterRegCreateKey")
        .allow_call("ClusterRegSetValue");
    cluster.resource("R", "Eager Writer", "Group");
    let (code, class_info) =
        cluster.type_control("Eager Writer", CLUSCTL_RESOURCE_TYPE_GET_CLASS_INFO, &[]);
    assert_eq!((code, class_info.len()), (ERROR_SUCCESS, 8));
}

#[test]
fn forbidden_call_fails_a_scenario_whatever_cluster_the_environment_names() {
    let dir = tempfile::tempdir().expect("a folder");
    let file = dir.path().join("close.scenario");
    let script = "nodes 1\ngroup G on n1\nresource R of Misbehave in G\n\
        set private Misbehaviour forbidden-call-in-close of R\nonline R\nbegin\nwait 1s\n\
        expect R Online\n";
    std::fs::write(&file, script).expect("writable");
    // Stands in for a lab. The library learns how to misbehave from the registry, which must be the
    // scenario's.
    let lab = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let run = |options: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_wolfden-test"));
        command.env("CLUSTER_ENDPOINT", lab.local_addr().expect("bound").to_string()).args(options);
        let output = command
            .arg("--library")
            .arg(misbehave_library())
            .args(["--type", "Misbehave"])
            .arg(&file)
            .output();
        let output = output.expect("it was built");
        (output.status.code(), String::from_utf8_lossy(&output.stdout).into_owned())
    };
    let (code, printed) = run(&[]);
    assert!(code == Some(1) && printed.contains("called MoveClusterGroup in Close"), "{printed}");
    let (code, printed) = run(&["--allow-call", "MoveClusterGroup", "--seed", "7"]);
    assert!(code == Some(0) && printed.contains("close.scenario --seed 7"), "{printed}");
    lab.set_nonblocking(true).expect("a socket");
    assert!(lab.accept().is_err(), "the library has asked a cluster outside the scenario");
}
