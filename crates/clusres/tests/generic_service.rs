//! Generic Service with a native service, through the function table that a monitor uses.

use crate::common;

use std::time::Duration;

use clusres::GenericService;
use clusres::is_windows_service;
use common::{TestCluster, assert_logged, is_group_alive, kill_group, number, text};
use resapi::testing::{Outcome, Resource};

fn write_unit(cluster: &TestCluster, name: &str, unit: &str) {
    let folder = cluster.shared_dir().join("services");
    std::fs::create_dir_all(&folder).expect("created");
    std::fs::write(folder.join(format!("{name}.service")), unit).expect("written");
}

fn open_service(cluster: &TestCluster, name: &str, parameters: &str) -> Resource {
    let properties = [
        ("ServiceName", text(name)),
        ("StartupParameters", text(parameters)),
        ("UseNetworkName", number(1)),
    ];
    cluster.open::<GenericService>("n1", "clerk", &properties)
}

#[test]
fn service_is_started_with_the_settings_of_its_unit() {
    let cluster = TestCluster::new();
    let script = cluster.write_script(
        "clerk",
        "echo \"$GREETING from $PWD as $_CLUSTER_NETWORK_NAME_: $1, $2\"; exec sleep 600",
    );
    let folder = cluster.path("");
    let folder = folder.canonicalize().expect("exists");
    let unit = format!(
        "[Unit]\nDescription=Clerk\n[Service]\nExecStart={script} %N\nRestart=always\n\
         WorkingDirectory={}\nEnvironment=GREETING=Hello\n",
        folder.display()
    );
    write_unit(&cluster, "Clerk", &unit);
    let resource = open_service(&cluster, "clerk", "\"two and three\"");
    assert_eq!(resource.online(), Outcome::Online, "{}", common::log_text(&resource));
    assert!(resource.is_alive());
    let expected_output = format!("Hello from {} as n1: Clerk, two and three", folder.display());
    assert_logged(&resource, &["Restart have no effect here", &expected_output]);
    let group = cluster.process_group("n1", "clerk").expect("a process file");
    assert_eq!(resource.offline(), Outcome::Offline);
    assert!(!is_group_alive(group));
    assert_eq!(resource.online(), Outcome::Online, "it comes online a second time");
    resource.terminate();
}

#[test]
fn exit_of_the_service_process_is_a_failure() {
    let cluster = TestCluster::new();
    write_unit(&cluster, "clerk", "[Service]\nExecStart=sleep 600\n");
    let resource = open_service(&cluster, "clerk", "");
    assert_eq!(resource.online(), Outcome::Online, "{}", common::log_text(&resource));
    assert!(!resource.wait_for_failure(Duration::ZERO));
    kill_group(cluster.process_group("n1", "clerk").expect("runs"));
    assert!(resource.wait_for_failure(common::TIMEOUT), "the failure is reported without a poll");
    assert!(!resource.is_alive());
    assert_logged(&resource, &["the service was ended by signal 9"]);
}

#[test]
fn start_failures_are_logged_with_their_cause() {
    let cluster = TestCluster::new();
    let check = |name: &str, expected: &[&str]| {
        let resource = open_service(&cluster, name, "");
        assert_eq!(resource.online(), Outcome::Failed, "{name}");
        assert_logged(&resource, expected);
    };
    check("nobody", &["event 1040", "services/nobody.service is missing", "Wine", "error 1060"]);
    write_unit(&cluster, "empty", "[Service]\n");
    check("empty", &["event 1040", "ExecStart", "error 87"]);
    write_unit(&cluster, "lost", "[Service]\nExecStart=/no/such/program\n");
    check("lost", &["event 1041", "/no/such/program", "error 2"]);
}

#[test]
fn name_without_a_unit_is_a_windows_service() {
    let cluster = TestCluster::new();
    write_unit(&cluster, "clerk", "");
    let shared = cluster.shared_dir();
    assert!(!is_windows_service(&shared, "CLERK"));
    assert!(is_windows_service(&shared, "Spooler"));
    assert!(!is_windows_service(&shared, ""), "the name is not set yet");
}

#[test]
fn slow_service_is_left_to_pending_timeout() {
    let cluster = TestCluster::new();
    let script = cluster.write_script("clerk", "trap '' TERM; echo deaf; exec sleep 600");
    write_unit(&cluster, "clerk", &format!("[Service]\nExecStart={script}\n"));
    let resource = open_service(&cluster, "clerk", "");
    assert_eq!(resource.online(), Outcome::Online);
    assert_logged(&resource, &["deaf"]);
    let group = cluster.process_group("n1", "clerk").expect("runs");
    let reports = resource.reports();

    resource.start_offline();
    assert_ne!(resource.wait_at_most(Duration::from_millis(1_500)), Outcome::Offline);
    assert_eq!(resource.reports(), reports, "progress would restart PendingTimeout");
    assert!(is_group_alive(group));

    resource.terminate();
    assert!(!is_group_alive(group));
}
