//! What follows from the reports of a resource: state changes, restarts and missing libraries.

use wolfden_api::call::{Cause, Status, StatusDetails};
use wolfden_api::codes::events::{RCM_RESOURCE_FAILURE, RES_DISK_RESERVATION_LOST};
use wolfden_api::codes::win32::{ERROR_ACCESS_DENIED, ERROR_MOD_NOT_FOUND};
use wolfden_api::failure_event::FailureEvent;
use wolfden_api::{ChangeOptions, NodeId, Operation};
use wolfden_engine::state::ResourceState::*;
use wolfden_engine::state::{Command, NodeCommand};

use super::role::*;
use super::test_cluster::TestCluster;

fn not_open(code: u32) -> Status {
    Status::Failed(Cause::NotOpen { code, message: String::new() })
}

fn open_failed() -> Status {
    Status::OpenFailed { code: ERROR_ACCESS_DENIED, message: String::new() }
}

#[test]
fn report_that_does_not_fit_the_state_is_ignored() {
    let mut cluster = role(APP_ON_DISK);
    complete(&mut cluster, offline("App"));
    let before = cluster.state.resources.clone();
    for status in [
        Status::OnlinePending { checkpoint: 1 },
        Status::OfflinePending { checkpoint: 1 },
        Status::Online,
        Status::Offline,
        busy(),
    ] {
        report(&mut cluster, "Disk", status.clone());
        report(&mut cluster, "App", status);
    }
    let failures = [Cause::IsAlive, Cause::LeaseLost].map(Status::Failed);
    for status in failures.into_iter().chain([not_open(ERROR_MOD_NOT_FOUND), open_failed()]) {
        report(&mut cluster, "App", status);
    }
    assert_eq!(cluster.state.resources, before);
}

#[test]
fn missing_library_and_lost_lease_are_not_failures() {
    for (status, failures, expected) in [
        (not_open(ERROR_ACCESS_DENIED), 1, "Online on n1"),
        (open_failed(), 1, "Online on n1"),
        (not_open(ERROR_MOD_NOT_FOUND), 0, "Online on n2"),
        (Status::Failed(Cause::LeaseLost), 0, "Online on n1"),
    ] {
        let mut cluster = role(APP_ON_DISK);
        cluster.apply(Operation::RestartResource { resource: named("App") });
        report(&mut cluster, "App", Status::Offline);
        report(&mut cluster, "App", status.clone());
        wait(&mut cluster, 10_000);
        cluster.complete_all_calls();
        assert_eq!(event_count(&cluster, RCM_RESOURCE_FAILURE), failures, "{status:?}");
        assert_eq!(cluster.group_summary(WEB), expected, "{status:?}");
    }
}

#[test]
fn resource_without_its_library_starts_when_it_is_found_or_on_request() {
    let mut cluster = role(APP_ON_DISK);
    cluster.fence_node(2);
    let resource_id = resource(&cluster, "App").id;
    let checked = |error| NodeCommand::LibraryChecked { resource: resource_id, error };
    cluster.apply(checked(Some("outdated".into())));
    assert_eq!(resource(&cluster, "App").state, Online);

    for remedy in [Command::from(checked(None)), online("App").into()] {
        report(&mut cluster, "App", not_open(ERROR_MOD_NOT_FOUND));
        assert_eq!(resource(&cluster, "App").state, Offline);
        let reasons = cluster.state.waiting_reasons(resource(&cluster, "App"));
        assert!(reasons[0].starts_with("'n1' cannot load the library of 'App'"), "{reasons:?}");
        assert!(!cluster.state.lacks_type_library("IP Address", NodeId(1)));
        cluster.apply(remedy);
        assert_eq!(resource(&cluster, "App").state, OnlineCallIssued);
    }
}

#[test]
fn lost_resource_keeps_neither_its_lock_nor_its_details() {
    let mut cluster = role(APP_ON_DISK);
    let id = resource(&cluster, "App").id;
    let details = StatusDetails { data1: 1, ..StatusDetails::default() };
    cluster.apply(NodeCommand::SetStatusDetails { resource: id, details });
    cluster.apply(NodeCommand::LockResource { resource: id, reason: Some(1) });
    report(&mut cluster, "App", Status::Failed(Cause::LeaseLost));
    let app = resource(&cluster, "App");
    assert_eq!((app.locked, &app.details), (None, &None));
}

#[test]
fn restart_waits_for_dependents_to_stop() {
    let mut cluster = role(APP_ON_DISK);
    report(&mut cluster, "Disk", Status::Failed(Cause::IsAlive));
    wait(&mut cluster, 10_000);
    assert_eq!(resource(&cluster, "Disk").state, DelayRestartingResource);
    report(&mut cluster, "App", Status::Offline);
    assert_eq!(resource(&cluster, "Disk").state, OnlineCallIssued);
}

#[test]
fn retry_of_a_failed_alternative_begins_a_new_series_of_restarts() {
    let mut cluster = role(&[("A", ""), ("B", ""), ("App", "[A] or [B]")]);
    set(&mut cluster, "A", &[("RestartThreshold", 1), ("RetryPeriodOnFailure", 900_000)]);
    set(&mut cluster, "A", &[("RestartPeriod", 0)]);
    for _ in 0..2 {
        for expected in [DelayRestartingResource, Failed] {
            report(&mut cluster, "A", Status::Failed(Cause::IsAlive));
            assert_eq!(resource(&cluster, "A").state, expected);
            wait(&mut cluster, 900_000);
            assert_eq!(cluster.state.next_deadline().filter(|at| *at <= cluster.now), None);
        }
    }

    // A provider that is set to stay offline is no alternative.
    cluster.complete_all_calls();
    complete(&mut cluster, offline("B"));
    set(&mut cluster, "A", &[("RestartThreshold", 0)]);
    report(&mut cluster, "A", Status::Failed(Cause::IsAlive));
    cluster.complete_all_calls();
    assert_eq!(cluster.group_summary(WEB), "Online on n2");
}

#[test]
fn failure_logs_the_event_of_the_library_with_the_name_of_the_resource() {
    let mut cluster = role(APP_ON_DISK);
    let event = Some(FailureEvent { id: RES_DISK_RESERVATION_LOST, parameters: Vec::new() });
    let cause = Cause::Explained { message: String::new(), event, cause: Cause::IsAlive.into() };
    report(&mut cluster, "Disk", Status::Failed(cause));
    let notice = cluster.notices.iter().find(|n| n.event == Some(RES_DISK_RESERVATION_LOST));
    assert_eq!(notice.expect("the event is logged").parameters, ["Disk"]);
}

#[test]
fn logged_embedded_failure_is_passed_to_the_next_offline_only() {
    const DUE_TO_EMBEDDED_FAILURE: u32 = 0x10;
    let mut cluster = role(APP_ON_DISK);
    set(&mut cluster, "Disk", &[("EmbeddedFailureAction", 1)]);
    let failure = NodeCommand::EmbeddedFailure { resource: resource(&cluster, "Disk").id, code: 1 };
    cluster.apply(failure.clone());
    cluster.apply(move_group(WEB, 2));
    cluster.apply(Operation::CancelMove { group: WEB.into() });
    cluster.complete_all_calls();

    for expected in [DUE_TO_EMBEDDED_FAILURE, 0] {
        cluster.apply(offline_group());
        cluster.complete_calls(WEB);
        assert_eq!(cluster.state.offline_arguments(resource(&cluster, "Disk")).flags, expected);
        cluster.complete_all_calls();
        // Neither an offline resource nor another node's resource can have such a failure.
        cluster.apply(failure.clone());
        complete(&mut cluster, move_group(WEB, 2));
        complete(&mut cluster, online_group());
        cluster.apply(failure.clone());
    }
}

#[test]
fn options_reach_the_providers_and_last_until_a_resource_is_online_or_has_failed() {
    let mut cluster = role(&[("Disk", ""), ("Db", "[Disk]"), ("App", "[Db] and [Disk]")]);
    let inputs = |cluster: &TestCluster| {
        ["Disk", "Db", "App"]
            .map(|name| cluster.state.online_arguments(resource(cluster, name)).input.len())
    };
    let options = ChangeOptions { input: vec![0], ..Default::default() };
    cluster.apply(Operation::OfflineGroup { group: WEB.into(), options: options.clone() });
    cluster.complete_all_calls();
    assert_eq!(inputs(&cluster), [0, 0, 0]);

    complete(&mut cluster, online("Disk"));
    cluster.apply(Operation::OnlineResource { resource: named("App"), options });
    assert_eq!(inputs(&cluster), [0, 1, 1]);
    report(&mut cluster, "Db", Status::Online);
    assert_eq!(inputs(&cluster), [0, 0, 1]);
    report(&mut cluster, "App", Status::Failed(Cause::IsAlive));
    assert_eq!(inputs(&cluster), [0, 0, 0]);
}
