//! A node's files are corrupt, missing or another node's. The lab starts without it and suggests a
//! command, which these tests run as printed.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use wolfden_test_support::wait::let_time_pass;
use wolfden_tests::artifacts;
use wolfden_tests::groups;
use wolfden_tests::lab::{self, Lab};
use wolfden_tests::test_dir::TestDir;

const EVENT_CLUSTER_FAILED_TO_FORM: u32 = 5398;

const ALL_NODES: [&str; 3] = ["n1", "n2", "n3"];

fn files_below(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder)
        .expect("the folder is readable")
        .flatten()
        .map(|entry| entry.path());
    entries.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

fn corrupt_store(node: &Path) {
    for file in files_below(&node.join("store")) {
        std::fs::write(file, b"this was a store").expect("the file can be written");
    }
}

/// The arguments of the `cluster` command quoted in backticks in a message.
fn suggested_args(text: &str) -> Vec<String> {
    let quoted = text.split('`').nth(1).and_then(|quoted| quoted.strip_prefix("cluster "));
    let quoted = quoted.unwrap_or_else(|| panic!("no advice in {text:?}"));
    quoted.split(' ').map(str::to_owned).collect()
}

fn run_cli_ok(test_dir: &TestDir, args: &[String]) {
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let output = lab::run_cli(test_dir, &args);
    assert!(
        output.status.success(),
        "cluster {}: {}",
        args.join(" "),
        String::from_utf8_lossy(&output.stderr)
    );
}

/// Runs `cluster up` with extra options.
fn start_lab(test_dir: &TestDir, options: &[&str]) -> Lab {
    let mut command = Command::new(artifacts::cluster());
    command.args(["up", "--port", "0", "--dir"]).arg(test_dir.lab_dir()).args(options);
    Lab::start(test_dir, command)
}

#[test]
fn lab_skips_damaged_node_and_suggested_command_rebuilds_it() {
    let test_dir = TestDir::new();
    let mut lab = start_lab(&test_dir, &[]);
    lab.wait_for_nodes(&ALL_NODES, "Up");
    groups::create(&lab, "Kept");
    let n2_dir = test_dir.lab_dir().join("n2");
    type Damage = fn(&Path);
    let damages: [(&str, Damage); 5] = [
        ("is damaged", corrupt_store),
        ("is missing", |node| {
            std::fs::remove_dir_all(node.join("store")).expect("the folder can be removed")
        }),
        ("is empty", |node| {
            std::fs::remove_dir_all(node.join("store")).expect("the folder can be removed");
            std::fs::create_dir(node.join("store")).expect("the folder can be created");
        }),
        ("identity.json is damaged", |node| {
            std::fs::write(node.join("identity.json"), b"{").expect("the file can be written")
        }),
        ("identity.json is missing", |node| {
            std::fs::remove_file(node.join("identity.json")).expect("the file can be removed")
        }),
    ];
    for (part, damage) in damages {
        lab.shutdown();
        damage(&n2_dir);
        lab = start_lab(&test_dir, &[]);
        lab.wait_for_nodes(&["n1", "n3"], "Up");
        // The damage is reported on stdout, in `GET /lab`, and as an event.
        let message = lab
            .startup_output()
            .iter()
            .find(|line| line.starts_with("n2 is not running: "))
            .cloned()
            .unwrap_or_default();
        assert!(message.contains(part), "{part}: {:?}", lab.startup_output());
        let node = lab.lab_node_status("n2");
        assert!(
            node["NeedsRebuild"] == true
                && node["Trouble"].as_str().is_some_and(|t| t.contains(part)),
            "{node}"
        );
        lab.wait_until("/events?limit=1000", |_| {
            !lab.events_containing("n2 is not running").is_empty()
        });
        run_cli_ok(&test_dir, &suggested_args(&message));
        lab.wait_for_nodes(&ALL_NODES, "Up");
        lab.node("n2").wait_until("/groups/Kept", |group| group["Name"] == "Kept");
        assert_eq!(lab.lab_node_status("n2")["Trouble"], Value::Null);
    }

    // An intact store copied from another node is detected and refilled from the peers.
    lab.shutdown();
    std::fs::remove_dir_all(n2_dir.join("store")).expect("the folder can be removed");
    let other = n2_dir.with_file_name("n3").join("store");
    assert!(
        Command::new("cp").arg("-r").arg(other).arg(&n2_dir).status().expect("cp exists").success()
    );
    lab = start_lab(&test_dir, &[]);
    lab.wait_for_nodes(&ALL_NODES, "Up");
    lab.node("n2").wait_until("/groups/Kept", |group| group["Name"] == "Kept");

    // `cluster up --rebuild` rebuilds all damaged nodes, or the one that is named.
    lab.shutdown();
    corrupt_store(&n2_dir);
    let lab = start_lab(&test_dir, &["--rebuild"]);
    lab.wait_for_nodes(&ALL_NODES, "Up");
    lab.shutdown();
    let lab = start_lab(&test_dir, &["--rebuild", "n3"]);
    lab.wait_for_nodes(&ALL_NODES, "Up");
    lab.node("n3").wait_until("/groups/Kept", |group| group["Name"] == "Kept");
    assert!(test_dir.lab_dir().join("n3/store.aside-1").exists(), "the old store is kept");
    lab.shutdown();
}

#[test]
fn node_that_does_not_exist_yet_joins_when_it_is_to_be_rebuilt() {
    let test_dir = TestDir::new();
    start_lab(&test_dir, &["--nodes", "1"]).shutdown();
    let lab = start_lab(&test_dir, &["--nodes", "2", "--rebuild", "n2"]);
    lab.wait_for_nodes(&["n1", "n2"], "Up");
    lab.shutdown();
}

#[test]
fn last_intact_node_can_force_quorum() {
    let test_dir = TestDir::new();
    let lab = start_lab(&test_dir, &[]);
    lab.wait_for_nodes(&ALL_NODES, "Up");
    groups::create(&lab, "Kept");
    lab.shutdown();
    for name in ["n2", "n3"] {
        corrupt_store(&test_dir.lab_dir().join(name));
    }
    let lab = start_lab(&test_dir, &[]);
    // Event 5398 says how to go on when the others are gone for good.
    let events = lab.wait_until("/events?limit=1000", |events| {
        events.as_array().is_some_and(|all| {
            all.iter().any(|event| event["EventId"] == EVENT_CLUSTER_FAILED_TO_FORM)
        })
    });
    let unformed = events
        .as_array()
        .into_iter()
        .flatten()
        .find(|event| event["EventId"] == EVENT_CLUSTER_FAILED_TO_FORM);
    let reason = unformed.expect("the event was found above")["Why"].to_string();
    let suggested = reason
        .split("cluster node start NAME")
        .nth(1)
        .map(|rest| rest.trim_matches(['"', ']', ' ']).to_owned());
    let option = suggested.unwrap_or_else(|| panic!("no advice in {reason}"));
    run_cli_ok(&test_dir, &["node".into(), "start".into(), "n1".into(), option]);
    lab.wait_for_quorum();
    for name in ["n2", "n3"] {
        let message = lab
            .startup_output()
            .iter()
            .find(|line| line.starts_with(name))
            .cloned()
            .unwrap_or_default();
        run_cli_ok(&test_dir, &suggested_args(&message));
    }
    lab.wait_for_nodes(&ALL_NODES, "Up");
    lab.node("n3").wait_until("/groups/Kept", |group| group["Name"] == "Kept");
    lab.shutdown();

    // With every store lost, the lab refuses to start.
    for name in ALL_NODES {
        corrupt_store(&test_dir.lab_dir().join(name));
    }
    let mut command = Command::new(artifacts::cluster());
    command
        .args(["up", "--port", "0", "--dir"])
        .arg(test_dir.lab_dir())
        .env("XDG_STATE_HOME", test_dir.state_dir());
    let output = command.output().expect("the command can be started");
    let message = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(
        !output.status.success()
            && message.contains("n1: ")
            && message.contains("restore a copy of the folder"),
        "{message}"
    );
    assert_eq!(wolfden_tests::processes::referencing(&test_dir.path().display().to_string()), []);
}

#[test]
fn repair_recovers_lab_with_all_journals_corrupt() {
    let test_dir = TestDir::new();
    let lab = start_lab(&test_dir, &[]);
    lab.wait_for_nodes(&ALL_NODES, "Up");
    for name in ["Kept", "KeptByOne", "Lost"] {
        groups::create(&lab, name);
    }
    for name in ALL_NODES {
        lab.node(name).wait_until("/groups/Lost", |group| group["Name"] == "Lost");
    }
    let (id, folder) =
        (lab.get("/cluster")["Id"].clone(), test_dir.lab_dir().display().to_string());
    let repair = |options: &[&str]| {
        let output = lab::run_cli(&test_dir, &[&["repair", folder.as_str()], options].concat());
        (
            output.status.success(),
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
        )
    };
    let (succeeded, text) = repair(&["--write"]);
    assert!(!succeeded && text.contains("a lab is running"), "{text}");
    // A clean stop would replace the entries with a snapshot.
    lab.cut_power();
    // One bit in the entry that creates this group. The journal of n2 is intact for longest.
    for (node, group) in [("n1", "KeptByOne"), ("n2", "Lost"), ("n3", "KeptByOne")] {
        let path = test_dir.lab_dir().join(node).join("store/journal");
        let mut bytes = std::fs::read(&path).expect("a journal");
        let position = bytes
            .windows(group.len())
            .position(|window| window == group.as_bytes())
            .expect("the entry that creates the group");
        bytes[position] ^= 1;
        std::fs::write(&path, bytes).expect("the file can be written");
    }
    let output = lab::run_cli(&test_dir, &["up", "--port", "0", "--dir", &folder]);
    assert!(
        !output.status.success()
            && String::from_utf8_lossy(&output.stderr).contains("cluster repair"),
        "{output:?}"
    );

    let (succeeded, text) = repair(&[]);
    assert!(
        succeeded && text.contains("CreateGroup") && text.contains("rebuild the cluster from n2"),
        "{text}"
    );
    assert_eq!(repair(&[]).1, text, "a dry run changes nothing");
    let (succeeded, text) = repair(&["--node", "n7"]);
    assert!(!succeeded && text.contains("n2 is usable"), "{text}");
    let (succeeded, text) = repair(&["--write"]);
    assert!(succeeded, "{text}");

    let lab = start_lab(&test_dir, &[]);
    lab.wait_for_nodes(&ALL_NODES, "Up");
    lab.wait_until("/quorum", |quorum| quorum["Votes"] == 3);
    assert!(id.is_string() && lab.get("/cluster")["Id"] == id, "it is the same cluster");
    let exists =
        |name: &str| lab.request("GET", &format!("/groups/{name}"), Value::Null).status == 200;
    assert_eq!(["Kept", "KeptByOne", "Lost"].map(exists), [true, true, false]);
    lab.shutdown();
}

#[test]
fn lab_reports_service_exit_reason() {
    let test_dir = TestDir::new();
    let lab = start_lab(&test_dir, &[]);
    lab.wait_for_nodes(&ALL_NODES, "Up");
    // With HangRecoveryAction, a service that was unresponsive for this many seconds exits with an
    // error.
    run_cli_ok(
        &test_dir,
        &["registry", "set", "", "ClusSvcHangTimeout", "6", "--type", "REG_DWORD"]
            .map(String::from),
    );
    lab.node("n2")
        .wait_until("/cluster", |cluster| cluster["Properties"]["ClusSvcHangTimeout"] == 6);
    lab.node_action("n2", "freeze");
    let_time_pass(std::time::Duration::from_secs(7));
    lab.node_action("n2", "thaw");
    lab.wait_until("/events?limit=1000", |_| {
        !lab.events_containing("the Cluster service on n2 exited").is_empty()
    });
    let events = format!("{:?}", lab.events_containing("the Cluster service on n2 exited"));
    assert!(events.contains("unresponsive"), "{events}");
    lab.shutdown();
}
