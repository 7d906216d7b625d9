//! `--wait` on a fault returns when the cluster has noticed it and settled.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use serde_json::{Value, json};
use wolfden_tests::lab::Lab;
use wolfden_tests::test_dir::TestDir;

/// A lab of three nodes with the group App, whose script takes two seconds to come online on n1.
fn lab_with_slow_role(test_dir: &TestDir) -> Lab {
    let script = test_dir.path().join("slow.sh");
    fs::write(&script, "#!/bin/sh\n[ \"$1\" = Online ] && sleep 2\nexit 0\n")
        .expect("the script can be written");
    fs::set_permissions(&script, fs::Permissions::from_mode(0o755)).expect("it is ours");

    let lab = Lab::up(test_dir, 3);
    lab.wait_for_nodes(&["n1", "n2", "n3"], "Up");
    let path = format!("ScriptFilepath={}", script.display());
    run(&lab, &["group", "create", "App"]);
    run(
        &lab,
        &[
            "resource",
            "create",
            "Slow",
            "--group",
            "App",
            "--type",
            "Generic Script",
            "--param",
            &path,
        ],
    );
    run(&lab, &["group", "online", "App", "--node", "n1", "--wait"]);
    lab
}

#[track_caller]
fn run(lab: &Lab, words: &[&str]) -> Value {
    lab.request_ok("POST", "/lab/commands", json!({ "Words": words }))
}

#[test]
fn role_has_failed_over_when_the_wait_ends() {
    let test_dir = TestDir::new();
    let lab = lab_with_slow_role(&test_dir);

    run(&lab, &["lab", "freeze", "n1", "--wait"]);

    let group = lab.get("/groups/App?consistent=true");
    assert_eq!(group["State"], "Online", "{group}");
    assert_ne!(group["OwnerNode"], "n1", "{group}");
    lab.shutdown();
}

#[test]
fn wait_ends_after_a_harmless_fault_and_after_a_loss_of_quorum() {
    let test_dir = TestDir::new();
    let lab = lab_with_slow_role(&test_dir);

    let harmless = run(&lab, &["lab", "cut", "storage", "of", "n3", "--wait"]);
    assert_ne!(harmless["TimedOut"], true);
    assert_eq!(lab.get("/groups/App")["OwnerNode"], "n1");

    let fatal = lab.request_ok("POST", "/lab/kill?wait=60", json!({ "Nodes": ["n2", "n3"] }));
    assert_ne!(fatal["TimedOut"], true);
    assert_eq!(lab.get("/cluster")["Quorate"], false);
    lab.shutdown();
}

/// Every node keeps quorum until the cluster removes one end of the link.
#[test]
fn one_end_of_a_cut_link_is_down_when_the_wait_ends() {
    let test_dir = TestDir::new();
    let lab = lab_with_slow_role(&test_dir);
    run(&lab, &["group", "move", "App", "n3", "--wait"]);

    run(&lab, &["lab", "cut", "n2", "n3", "--wait"]);

    let survivor = lab.node("n1");
    assert_eq!(survivor.get("/nodes/n3?consistent=true")["State"], "Down");
    let group = survivor.get("/groups/App?consistent=true");
    assert!(group["State"] == "Online" && group["OwnerNode"] != "n3", "{group}");
    lab.shutdown();
}

#[test]
fn wait_keeps_its_time_limit() {
    let test_dir = TestDir::new();
    let lab = lab_with_slow_role(&test_dir);

    let response = run(&lab, &["lab", "kill", "n1", "--wait", "1"]);

    assert_eq!(response["TimedOut"], true);
    lab.shutdown();
}
