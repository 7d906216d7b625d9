//! A lab's folder is copied, moved, deleted and restored. The original is unaffected, and every
//! suggested command works as printed.

use std::path::Path;
use std::process::{Command, Output};

use serde_json::{Value, json};
use wolfden_tests::artifacts;
use wolfden_tests::lab::Lab;
use wolfden_tests::processes::Process;
use wolfden_tests::test_dir::TestDir;

const ALL_NODES: [&str; 3] = ["n1", "n2", "n3"];

fn copy(from: &Path, to: &Path) {
    let status = Command::new("cp").arg("-a").arg(from).arg(to).status().expect("cp exists");
    assert!(status.success(), "{} to {}", from.display(), to.display());
}

/// `cluster up` in a folder.
fn up_command(directory: &Path) -> Command {
    let mut command = Command::new(artifacts::cluster());
    command.args(["up", "--port", "0", "--nodes", "3", "--dir"]).arg(directory);
    command
}

fn write_value(lab: &Lab, name: &str) {
    let values = json!({ "Values": [{ "Name": name, "Type": "REG_SZ", "Value": "kept" }] });
    lab.request_ok("PUT", "/registry?key=Kept", values);
}

fn value_names(lab: &Lab) -> Vec<String> {
    let values = lab.get("/registry?key=Kept")["Values"].as_array().cloned().unwrap_or_default();
    values.iter().filter_map(|value| value["Name"].as_str().map(str::to_owned)).collect()
}

#[test]
fn copy_of_running_lab_becomes_a_separate_cluster() {
    let test_dir = TestDir::new();
    let original = Lab::up(&test_dir, 3);
    write_value(&original, "before");
    original.post_and_wait("/groups", json!({ "Name": "Sleep" }));
    let parameters = json!({ "CommandLine": "sleep 600", "CurrentDirectory": test_dir.shared_dir().display().to_string() });
    let kind = "Generic Application";
    let sleeper = json!({ "Name": "Sleeper", "Group": "Sleep", "ResourceType": kind, "Parameters": parameters });
    original.request_ok("POST", "/resources", sleeper);
    original.post_and_wait("/groups/Sleep/online", Value::Null);
    let before = original.processes();
    let copied = test_dir.path().join("a copy");
    copy(&test_dir.lab_dir(), &copied);

    let Output { status, stderr, .. } = up_command(&copied)
        .env("XDG_STATE_HOME", test_dir.state_dir())
        .output()
        .expect("the command can be started");
    let output = String::from_utf8_lossy(&stderr).into_owned();
    assert!(!status.success() && output.contains("is a copy of the lab in"), "{output}");
    assert!(before.iter().all(Process::is_alive), "a process of the original lab was killed");

    // Run the suggested command exactly as printed.
    let suggested_command = output
        .lines()
        .map(str::trim)
        .find(|line| line.starts_with("cluster up"))
        .expect("a suggested command");
    let program = artifacts::cluster();
    let path = format!(
        "{}:{}",
        program.parent().expect("the path has a parent").display(),
        std::env::var("PATH").unwrap_or_default()
    );
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!("exec {suggested_command}")]).env("PATH", path);
    let lab_copy = Lab::start_in(&test_dir, &copied, shell);
    lab_copy.wait_for_nodes(&ALL_NODES, "Up");
    assert!(
        lab_copy.startup_output().iter().any(|line| line.contains("now a separate cluster")),
        "{:?}",
        lab_copy.startup_output()
    );
    assert_ne!(lab_copy.get("/cluster")["Id"], original.get("/cluster")["Id"]);
    let folder = lab_copy.get("/resources/Sleeper/parameters")["CurrentDirectory"]["Value"].clone();
    assert_eq!(
        folder,
        json!(copied.canonicalize().expect("the path exists").join("shared").display().to_string())
    );

    for number in 0..20 {
        write_value(&original, &format!("original {number}"));
        write_value(&lab_copy, &format!("copy {number}"));
    }
    assert_eq!((value_names(&original).len(), value_names(&lab_copy).len()), (21, 21));
    // Killing a node of the copy must not reach the processes in its copied run directory.
    lab_copy.node_action("n1", "kill");
    lab_copy.wait_for_nodes(&["n1"], "Down");
    lab_copy.restart_node("n1");
    lab_copy.wait_for_nodes(&ALL_NODES, "Up");
    assert!(before.iter().all(Process::is_alive), "a process of the original lab was killed");
    assert_eq!(
        original.events_containing("was removed from the active failover cluster membership"),
        Vec::<Value>::new()
    );
    lab_copy.shutdown();
    original.shutdown();
}

#[test]
fn moved_or_restored_lab_keeps_working() {
    let test_dir = TestDir::new();
    let (home, moved, backup) =
        (test_dir.lab_dir(), test_dir.path().join("moved"), test_dir.path().join("backup"));
    let lab = Lab::up(&test_dir, 3);
    write_value(&lab, "1");
    let id = lab.get("/cluster")["Id"].clone();
    lab.shutdown();

    std::fs::rename(&home, &moved).expect("the path can be renamed");
    let lab = Lab::start_in(&test_dir, &moved, up_command(&moved));
    lab.wait_for_nodes(&ALL_NODES, "Up");
    assert_eq!(lab.get("/cluster")["Id"], id, "it is the same cluster in another place");
    assert_eq!(value_names(&lab), ["1"]);
    lab.shutdown();
    copy(&moved, &backup);

    // Delete the lab, and restore it from the backup.
    let lab = Lab::start_in(&test_dir, &moved, up_command(&moved));
    write_value(&lab, "2");
    lab.shutdown();
    std::fs::remove_dir_all(&moved).expect("the folder can be removed");
    copy(&backup, &moved);
    let lab = Lab::start_in(&test_dir, &moved, up_command(&moved));
    lab.wait_for_nodes(&ALL_NODES, "Up");
    assert!(
        lab.startup_output().iter().any(|line| line.contains("was restored from a copy")),
        "{:?}",
        lab.startup_output()
    );
    assert_eq!(value_names(&lab), ["1"]);
    write_value(&lab, "3");
    lab.shutdown();

    // The next start is no longer treated as a restore.
    let lab = Lab::start_in(&test_dir, &moved, up_command(&moved));
    lab.wait_for_nodes(&ALL_NODES, "Up");
    assert_eq!(value_names(&lab), ["1", "3"]);
    assert!(
        !lab.startup_output().iter().any(|line| line.contains("copy")),
        "{:?}",
        lab.startup_output()
    );
    lab.shutdown();
}

#[test]
fn node_restored_from_backup_catches_up_from_peers() {
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 3);
    write_value(&lab, "1");
    lab.shutdown();
    let (node, backup) = (test_dir.lab_dir().join("n2"), test_dir.path().join("n2"));
    copy(&node, &backup);
    let lab = Lab::up(&test_dir, 3);
    write_value(&lab, "2");
    lab.shutdown();
    std::fs::remove_dir_all(&node).expect("the folder can be removed");
    copy(&backup, &node);

    let lab = Lab::up(&test_dir, 3);
    lab.wait_for_nodes(&ALL_NODES, "Up");
    lab.node("n2").wait_until("/registry?key=Kept", |key| {
        key["Values"].as_array().is_some_and(|values| values.len() == 2)
    });
    let backups = std::fs::read_dir(&node).expect("the folder is readable").flatten();
    let backups = backups
        .filter(|entry| entry.file_name().to_string_lossy().starts_with("store.aside-"))
        .count();
    assert!(backups > 0, "the outdated store is kept");
    lab.shutdown();
}
