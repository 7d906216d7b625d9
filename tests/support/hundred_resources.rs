//! Restarts a lab with a hundred resources of mixed types in twenty groups, for a system test and
//! the benchmark.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use serde_json::json;

use crate::lab::Lab;
use crate::test_dir::TestDir;
use crate::{artifacts, groups};

const GROUPS: usize = 20;
/// Resources, five in each group.
const RESOURCES: usize = 100;

/// A script that is healthy while its marker file exists.
const SCRIPT: &str = r#"#!/bin/sh
mark="$0.$RESOURCE_NAME"
case "$1" in
Online) echo "$WOLFDEN_NODE" >"$mark" ;;
LooksAlive | IsAlive) test -f "$mark" ;;
Offline | Terminate) rm -f "$mark" ;;
esac
"#;

/// Creates the cluster, stops it and starts it again. Returns the lab, and the time from that start
/// until all is online.
///
/// # Panics
/// If some resource does not come online.
#[must_use]
pub fn restart(test_dir: &TestDir) -> (Lab, Duration) {
    let lab = Lab::up(test_dir, 3);
    create_groups(test_dir, &lab);
    wait_until_online(test_dir, &lab);
    lab.shutdown();
    // A node that stops without quorum may leave marker files behind; remove them so that only new
    // ones count.
    marker_files(test_dir)
        .iter()
        .for_each(|path| std::fs::remove_file(path).expect("the file can be removed"));
    let started_at = Instant::now();
    let lab = Lab::up(test_dir, 3);
    wait_until_online(test_dir, &lab);
    (lab, started_at.elapsed())
}

/// Creates the groups, each with two IP addresses, a network name, a script and a `Hello` resource.
fn create_groups(test_dir: &TestDir, lab: &Lab) {
    use std::os::unix::fs::PermissionsExt;
    let script = test_dir.shared_dir().join("hundred.sh");
    std::fs::write(&script, SCRIPT).expect("the file can be written");
    std::fs::set_permissions(&script, std::fs::Permissions::from_mode(0o755))
        .expect("the permissions can be set");
    lab.request_ok(
        "POST",
        "/resource-types/Hello",
        json!({ "DllName": artifacts::hello_library() }),
    );
    for number in 1..=GROUPS {
        let group = format!("G{number:02}");
        let named = |part: &str| format!("{group} {part}");
        let address = |last: u32| json!({ "Address": format!("127.78.{number}.{last}") });
        let greeting = test_dir.shared_dir().join(format!("{group}.txt"));
        groups::create(lab, &group);
        groups::create_resource(lab, &group, &named("IP"), "IP Address", address(1));
        groups::create_resource(
            lab,
            &group,
            &named("Name"),
            "Network Name",
            json!({ "Name": group }),
        );
        groups::create_resource(lab, &group, &named("IP 2"), "IP Address", address(2));
        groups::create_resource(
            lab,
            &group,
            &named("Script"),
            "Generic Script",
            json!({ "ScriptFilepath": script }),
        );
        groups::create_resource(lab, &group, &named("Hello"), "Hello", json!({ "Path": greeting }));
        groups::set_dependencies(lab, &named("Name"), &format!("[{}]", named("IP")));
        groups::set_dependencies(
            lab,
            &named("Hello"),
            &format!("[{}] and [{}]", named("Name"), named("IP 2")),
        );
        lab.request_ok(
            "POST",
            &format!("/groups/{group}/online"),
            json!({ "Node": format!("n{}", number % 3 + 1) }),
        );
    }
}

/// Waits until all resources are online and have written their marker files. The state alone is not
/// enough, because a cluster that has just started reports its last known state.
fn wait_until_online(test_dir: &TestDir, lab: &Lab) {
    lab.wait_for_quorum();
    lab.wait_until("/resources", |resources| {
        let rows = resources.as_array().into_iter().flatten();
        // The cluster has resources of its own, too.
        let test_resources = rows
            .filter(|row| row["OwnerGroup"].as_str().is_some_and(|group| group.starts_with('G')));
        let online = test_resources.filter(|row| row["State"] == "Online").count();
        online == RESOURCES && marker_files(test_dir).len() == 2 * GROUPS
    });
}

/// The files that resources write when they come online.
fn marker_files(test_dir: &TestDir) -> Vec<PathBuf> {
    let files = std::fs::read_dir(test_dir.shared_dir()).expect("the folder is readable").flatten();
    let is_marker = |path: &PathBuf| {
        let name =
            path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
        name.starts_with("hundred.sh.") || (name.starts_with('G') && name.ends_with(".txt"))
    };
    files.map(|file| file.path()).filter(is_marker).collect()
}
