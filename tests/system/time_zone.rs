//! What depends on the time zone of a node's process.

use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};

use serde_json::json;
use wolfden_tests::lab::{Lab, run_cli};
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::{artifacts, groups};

/// Source: learn.microsoft.com/previous-versions/windows/desktop/mscs/groups-failbackwindowstart
#[test]
fn failback_window_is_in_the_local_time_of_the_nodes() {
    const HOURS_EAST: u64 = 9;
    let test_dir = TestDir::new();
    let mut command = Command::new(artifacts::cluster());
    command.args(["up", "--port", "0", "--nodes", "3", "--dir"]).arg(test_dir.lab_dir());
    command.env("TZ", format!("JST-{HOURS_EAST}"));
    let lab = Lab::start(&test_dir, command);
    lab.wait_for_nodes(&["n1", "n2", "n3"], "Up");
    groups::create(&lab.node("n1"), "Home");
    assert!(run_cli(&test_dir, &["group", "owners", "Home", "n3", "n1"]).status.success());
    // Two hours from this local hour on, which UTC reaches nine hours later.
    let hour = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_secs() / 3_600
        + HOURS_EAST;
    let window = json!({ "AutoFailbackType": 1, "FailbackWindowStart": hour % 24, "FailbackWindowEnd": (hour + 2) % 24 });
    groups::set_properties(&lab, "/groups/Home", window);
    lab.node_action("n3", "stop");
    lab.wait_for_nodes(&["n3"], "Down");
    lab.restart_node("n3");
    lab.wait_until("/groups/Home", |group| group["OwnerNode"] == "n3");
    lab.shutdown();
}
