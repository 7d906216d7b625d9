//! Generic Application through the function table that a monitor uses.

use crate::common;

use std::time::Duration;

use clusres::{GenericApplication, IpAddress, NetworkName};
use common::{
    TestCluster, assert_logged, eventually, id_of, is_group_alive, kill_group, list, number, text,
};
use resapi::Value;
use resapi::testing::{Outcome, Resource};

fn open_application(cluster: &TestCluster, command: &str, extra: &[(&str, Value)]) -> Resource {
    let properties: Vec<_> =
        [("CommandLine", text(command))].into_iter().chain(extra.iter().cloned()).collect();
    cluster.open::<GenericApplication>("n1", "app", &properties)
}

#[test]
fn online_starts_the_process_and_offline_stops_it() {
    let cluster = TestCluster::new();
    let app = open_application(
        &cluster,
        "sh -c 'echo good morning; echo bad news >&2; exec sleep 600'",
        &[],
    );
    assert_eq!(app.online(), Outcome::Online, "{}", common::log_text(&app));
    assert!(app.is_alive());
    assert_logged(&app, &["good morning", "bad news"]);
    let group = cluster.process_group("n1", "app").expect("a process file");
    assert!(is_group_alive(group));
    assert_eq!(app.offline(), Outcome::Offline);
    assert!(!is_group_alive(group));
    assert!(!app.is_alive());
    assert_eq!(cluster.process_group("n1", "app"), None);
    assert_eq!(app.online(), Outcome::Online, "it comes online a second time");
    assert_ne!(cluster.process_group("n1", "app"), Some(group));
}

#[test]
fn offline_waits_for_a_server_behind_a_wrapper() {
    let cluster = TestCluster::new();
    let saved = cluster.path("saved");
    let body = format!(
        "trap \"sleep 0.3; touch '{}'; exit\" TERM\necho ready\nwhile :; do sleep 0.05; done",
        saved.display()
    );
    let server = cluster.write_script("server", &body);
    let wrapper = cluster.write_script("wrapper", &format!("'{server}'\necho done"));
    let app = open_application(&cluster, &wrapper, &[]);

    assert_eq!(app.online(), Outcome::Online);
    assert_logged(&app, &["ready"]);
    assert_eq!(app.offline(), Outcome::Offline);
    assert!(saved.exists(), "{}", common::log_text(&app));
}

#[test]
fn start_failures_are_logged_with_their_cause() {
    let cluster = TestCluster::new();
    let check = |command: &str, extra: &[(&str, Value)], expected: &[&str]| {
        let app = open_application(&cluster, command, extra);
        assert_eq!(app.online(), Outcome::Failed, "{command}");
        assert_logged(&app, expected);
        assert_eq!(cluster.process_group("n1", "app"), None);
    };
    check("/no/such/program", &[], &["event 1039", "error 2"]);
    check("/etc/passwd", &[], &["event 1039", "error 5"]);
    check("sleep '600", &[], &["not closed", "error 160"]);
    check(
        "sleep 600",
        &[("CurrentDirectory", text("/no/such/folder"))],
        &["/no/such/folder", "error 2"],
    );
    check("sleep 600", &[("Environment", list(&["nonsense"]))], &["NAME=value", "error 87"]);
}

#[test]
fn unexpected_exit_is_reported_without_a_poll() {
    let cluster = TestCluster::new();
    let app = open_application(&cluster, "sleep 600", &[]);
    assert_eq!(app.online(), Outcome::Online);
    assert!(!app.wait_for_failure(Duration::ZERO));
    kill_group(cluster.process_group("n1", "app").expect("runs"));
    assert!(app.wait_for_failure(common::TIMEOUT), "the event is signalled");
    assert!(!app.is_alive());
    assert_logged(&app, &["ended by signal 9"]);
    app.terminate();
    assert_eq!(app.online(), Outcome::Online, "a failed application starts again");
}

#[test]
fn offline_and_terminate_are_not_reported_as_failures() {
    let cluster = TestCluster::new();
    let app = open_application(&cluster, "sleep 600", &[]);
    for _ in 0..3 {
        assert_eq!(app.online(), Outcome::Online);
        app.terminate();
        assert_eq!(app.online(), Outcome::Online);
        assert_eq!(app.offline(), Outcome::Offline);
    }
    assert!(!app.has_logged("failed:"), "{}", common::log_text(&app));
}

const IGNORES_SIGTERM: &str =
    "sh -c 'trap \"\" TERM; echo trap-installed; while true; do sleep 600; done'";

#[test]
fn an_application_that_does_not_stop_is_killed() {
    let cluster = TestCluster::new();
    let app = open_application(&cluster, IGNORES_SIGTERM, &[("StopTimeoutMs", number(200))]);
    assert_eq!(app.online(), Outcome::Online);
    assert_logged(&app, &["trap-installed"]);
    let group = cluster.process_group("n1", "app").expect("runs");
    assert_eq!(app.offline(), Outcome::Offline);
    assert!(!app.is_alive());
    eventually("all of the group is dead", || !is_group_alive(group));
    assert_logged(&app, &["SIGTERM"]);
}

#[test]
fn terminate_aborts_a_pending_offline() {
    let cluster = TestCluster::new();
    let app = open_application(&cluster, IGNORES_SIGTERM, &[("StopTimeoutMs", number(600_000))]);
    assert_eq!(app.online(), Outcome::Online);
    assert_logged(&app, &["trap-installed"]);
    let group = cluster.process_group("n1", "app").expect("runs");
    app.start_offline();
    let reports = app.reports().len();
    assert!(app.wait_for_reports(reports + 1), "a long offline reports progress");
    common::assert_terminate_aborts(&app);
    eventually("all of the group is dead", || !is_group_alive(group));
}

#[test]
fn terminate_aborts_a_pending_online() {
    let cluster = TestCluster::new();
    // A guard that never reports the start.
    let guard = cluster.write_script("slow-guard", "exec sleep 600");
    let env = clusres::environment::NodeEnvironment {
        guard: guard.into(),
        ..cluster.node_environment("n1")
    };
    let app = cluster.open_in::<GenericApplication>(&env, "app", &[("CommandLine", text("true"))]);
    app.start_online();
    common::assert_terminate_aborts(&app);
    assert_eq!(
        app.wait_at_most(Duration::ZERO),
        Outcome::Silent,
        "a terminated online reports nothing"
    );
}

#[test]
fn close_kills_the_application() {
    let cluster = TestCluster::new();
    let app = open_application(&cluster, "sh -c 'sleep 600 & sleep 600'", &[]);
    assert_eq!(app.online(), Outcome::Online);
    let group = cluster.process_group("n1", "app").expect("runs");
    app.close();
    eventually("all of the group is dead", || !is_group_alive(group));
}

#[test]
fn application_gets_its_environment_and_working_directory() {
    let cluster = TestCluster::new();
    let folder = cluster.path("work");
    std::fs::create_dir(&folder).expect("created");
    let app = open_application(
        &cluster,
        "sh -c 'echo \"%GREETING% $GREETING, $(pwd), ${_CLUSTER_NETWORK_NAME_-nobody}\"; exec \
         sleep 600'",
        &[
            ("Environment", list(&["GREETING=hello", "FOLDER=work"])),
            ("CurrentDirectory", text(&format!("{}/%FOLDER%", cluster.path("").display()))),
        ],
    );
    assert_eq!(app.online(), Outcome::Online, "{}", common::log_text(&app));
    let folder = folder.canonicalize().expect("exists");
    assert_logged(&app, &[&format!("hello hello, {}, nobody", folder.display())]);
}

#[wolfden_test_requirements::requires(linux)]
#[test]
fn use_network_name_sets_variables_and_host_name() {
    let cluster = TestCluster::new();
    let app = open_application(
        &cluster,
        "sh -c 'echo \"I am $_CLUSTER_NETWORK_NAME_, $COMPUTERNAME, $(uname -n)\"; exec sleep 600'",
        &[("UseNetworkName", number(1))],
    );
    assert_eq!(app.online(), Outcome::Online);
    // Only root can give a program a different host name.
    let is_root = std::process::Command::new("unshare")
        .args(["--uts", "true"])
        .status()
        .is_ok_and(|status| status.success());
    let host_name =
        std::fs::read_to_string("/proc/sys/kernel/hostname").expect("the host name is readable");
    let host = |name: &str| if is_root { name.to_owned() } else { host_name.trim().to_owned() };
    assert_logged(&app, &[&format!("I am n1, n1, {}", host("n1"))]);
    assert_eq!(app.offline(), Outcome::Offline);
    let address = cluster.open::<IpAddress>("n1", "ip", &[("Address", text("127.0.0.1"))]);
    assert_eq!(address.online(), Outcome::Online, "{}", common::log_text(&address));
    let name = cluster.open::<NetworkName>("n1", "name", &[("Name", text("SHOP"))]);
    set_dependencies(&name, &["ip"]);
    assert_eq!(name.online(), Outcome::Online, "{}", common::log_text(&name));
    set_dependencies(&app, &["name"]);
    assert_eq!(app.online(), Outcome::Online);
    assert_logged(&app, &[&format!("I am SHOP, SHOP, {}", host("SHOP"))]);
    assert_eq!(
        std::fs::read_to_string("/proc/sys/kernel/hostname").ok(),
        Some(host_name),
        "the host keeps its name"
    );
}

fn set_dependencies(resource: &Resource, providers: &[&str]) {
    let expression: Vec<String> =
        providers.iter().map(|name| format!("[{}]", id_of(name))).collect();
    let key = resource.registry().expect("a registry");
    key.set_value("DependencyExpression", &text(&expression.join(" and "))).expect("stored");
}
