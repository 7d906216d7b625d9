//! A lab on a computer that pauses, sleeps, has a slow disk or is being debugged. None of that
//! interrupts a role.

use std::fs;
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, SystemTime};

use rustix::process::Signal;
use serde_json::json;
use wolfden_node::process_files::{NodeProcess, live_processes};
use wolfden_test_requirements::requires;
use wolfden_test_support::wait::let_time_pass;
use wolfden_tests::lab::{self, Lab};
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::{artifacts, eventually, groups, processes};

use crate::logging_role::{GROUP, LoggingRole, NODES};

/// A resource has failed; a node was removed; a monitor has died; quorum was lost.
const INTERRUPTION_EVENTS: [u32; 4] = [1069, 1135, 1146, 1177];
/// Longer than a lab's lease, and than the time for which the disks and witnesses of these tests
/// stay reserved.
const PAUSE: Duration = Duration::from_secs(3);

/// Runs `disturb`, and asserts that the role keeps running on n1 and that no resource changes its
/// state.
#[track_caller]
fn assert_uninterrupted(role: &LoggingRole, disturb: impl FnOnce()) {
    let transitions =
        || role.lab.get("/events?limit=10000").to_string().matches("OnlineCallIssued").count();
    let before = transitions();
    assert!(before > 0, "the events show each start of a resource");
    disturb();
    // Long enough for every lease that was current before to expire.
    let_time_pass(Duration::from_millis(1_500));
    role.wait_for_lines_of("n1");
    role.assert_no_events(&INTERRUPTION_EVENTS);
    assert_eq!(transitions(), before, "{}", role.lab.logs(&NODES));
}

fn pause(pids: &[i32], duration: Duration) {
    pids.iter().for_each(|pid| lab::signal(*pid, Signal::STOP));
    #[expect(clippy::disallowed_methods, reason = "the lab's clock may be stopped too")]
    sleep(duration);
    lab::thaw(pids);
}

/// Stops all processes of the lab for a while, as the pause of a virtual machine does.
pub(crate) fn assert_pause_interrupts_nothing(role: &LoggingRole) {
    let all: Vec<i32> = role.lab.processes().iter().map(|process| process.id).collect();
    assert_uninterrupted(role, || pause(&all, PAUSE));
    assert!(role.full_logs().contains("the lab was not scheduled for"));
}

fn add_disk(role: &LoggingRole) {
    groups::create_resource(
        &role.lab,
        GROUP,
        "Disk",
        "Physical Disk",
        json!({ "DiskPath": "d", "DiskArbInterval": 1 }),
    );
    groups::set_properties(
        &role.lab,
        "/resources/Disk",
        json!({ "LooksAlivePollInterval": 100, "IsAlivePollInterval": 100 }),
    );
}

#[test]
fn pause_of_the_computer_interrupts_nothing() {
    let mut role = LoggingRole::new();
    role.add_thread("Thread");
    role.add_programs();
    add_disk(&role);
    groups::register_type(
        &role.lab,
        "Timed Lease",
        &artifacts::built("libarbitration_algorithms.so"),
    );
    groups::create(&role.lab, "Witness");
    groups::create_resource(
        &role.lab,
        "Witness",
        "Q",
        "Timed Lease",
        json!({ "LeaseMs": 2000, "WaitMs": 4000 }),
    );
    groups::bring_online(&role.lab, "Witness");
    role.lab.request_ok("PUT", "/quorum?wait=60", json!({ "QuorumResource": "Q" }));
    role.bring_online();
    assert_pause_interrupts_nothing(&role);
    role.lab.shutdown();
}

#[test]
fn suspended_lab_process_is_reported_and_its_nodes_still_fail_over() {
    let mut role = LoggingRole::new();
    role.add_thread("Hung");
    role.bring_online();
    let service = role.lab.service_pid("n1");
    lab::signal(role.lab.pid(), Signal::STOP);
    lab::signal(service, Signal::STOP);
    eventually(|| "the role fails over".to_owned(), || role.writers("Hung").len() == 2);

    let output = processes::combined_output(&lab::run_cli(&role.test_dir, &["status"]));
    assert!(output.contains("is suspended. Resume it with"), "{output}");
    role.lab.cut_power();
}

#[requires(gdb, root)]
#[test]
fn breakpoints_interrupt_nothing() {
    let mut role = LoggingRole::new();
    role.add_thread("Thread");
    add_disk(&role);
    role.bring_online();
    let advice = role.cli(&["resource", "debug", "Thread"]);
    let (_, rest) = advice.split_once(" -p ").expect("it names the process");
    assert_uninterrupted(&role, || {
        let mut gdb = Command::new("gdb");
        gdb.args(["-q", "-batch", "-nx", "--readnever", "-p"]).args(rest.split_whitespace().next());
        gdb.args(["-ex", "break ProbeLooksAlive"]);
        for seconds in ["0.9", "0.95", "0.9", "2"] {
            gdb.args(["-ex", "continue", "-ex", &format!("shell sleep {seconds}")]);
        }
        let output = processes::combined_output(&gdb.output().expect("gdb starts"));
        assert_eq!(output.matches("hit Breakpoint 1").count(), 4, "{output}");

        // A debugger that attaches, looks and detaches is never seen by the monitor.
        let on_owner = live_processes(&lab::run_dir(&role.test_dir, "n1")).into_iter();
        let monitors = on_owner.filter(|process| matches!(process, NodeProcess::Monitor(_)));
        pause(&monitors.map(NodeProcess::pid).collect::<Vec<_>>(), PAUSE);
    });
    role.lab.shutdown();
}

/// A running role in a lab that has `slow_host.c` preloaded.
fn role_on_slow_host() -> LoggingRole {
    let test_dir = TestDir::new();
    let shim = artifacts::c_library(
        &artifacts::root().join("tests/fixtures/chaos/slow_host.c"),
        test_dir.path(),
    );
    let mut command = Command::new(artifacts::cluster());
    command.args(["up", "--port", "0", "--nodes", "3", "--dir"]).arg(test_dir.lab_dir());
    command.env("LD_PRELOAD", shim).env("SLOW_HOST", test_dir.path());
    let mut role = LoggingRole::in_lab(Lab::start(&test_dir, command), test_dir);
    role.add_thread("Thread");
    add_disk(&role);
    role.bring_online();
    role
}

#[test]
fn slow_disk_makes_a_move_slow_and_interrupts_nothing() {
    let role = role_on_slow_host();
    groups::create(&role.lab, "Other");
    let switch = role.test_dir.path().join("slow-disk");
    assert_uninterrupted(&role, || {
        fs::write(&switch, "").expect("written");
        for node in NODES {
            groups::move_empty(&role.lab, "Other", node);
        }
        fs::remove_file(&switch).expect("removed");
    });
    assert!(role.full_logs().contains("the disk is slow"));
    role.lab.shutdown();
}

#[test]
fn incident_after_a_suspend_has_the_time_of_day() {
    let role = role_on_slow_host();
    assert_uninterrupted(&role, || {
        fs::write(role.test_dir.path().join("slept"), "").expect("written")
    });
    let time_in_lab = || SystemTime::UNIX_EPOCH.elapsed().expect("after 1970").as_secs() + 8 * 3600;
    let before = time_in_lab();
    role.lab.node_action("n1", "kill");
    let is_failover =
        |incident: &&serde_json::Value| incident["Kind"] == "Killed" && incident["To"].is_u64();
    let find = |history: &serde_json::Value| {
        history["Incidents"].as_array()?.iter().find(is_failover).cloned()
    };
    let incident = find(&role.lab.wait_until("/history", |history| find(history).is_some()))
        .expect("it was found");
    for end in ["From", "To"] {
        let seconds = incident[end].as_u64().expect("a time") / 1000;
        assert!((before - 1..=time_in_lab()).contains(&seconds), "{incident}");
    }
    role.lab.shutdown();
}
