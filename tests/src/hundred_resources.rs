//! A hundred resources of mixed types, in twenty groups on three nodes.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use serde_json::json;

use crate::ground::Ground;
use crate::lab::Lab;
use crate::{groups, programs};

/// Groups.
const GROUPS: usize = 20;
/// Resources, five in each group.
const RESOURCES: usize = 100;

/// A script that is healthy as long as its mark is there.
const SCRIPT: &str = r#"#!/bin/sh
mark="$0.$RESOURCE_NAME"
case "$1" in
Online) echo "$WOLFDEN_NODE" >"$mark" ;;
LooksAlive | IsAlive) test -f "$mark" ;;
Offline | Terminate) rm -f "$mark" ;;
esac
"#;

/// Creates the cluster, stops it and starts it again. Returns the lab, and the time from that start until all is online.
///
/// # Panics
/// If some resource does not come online.
#[must_use]
pub fn restart(ground: &Ground) -> (Lab, Duration) {
    let lab = Lab::up(ground, 3);
    create(ground, &lab);
    until_online(ground, &lab);
    lab.end();
    // A node that ends without quorum has no time for scripts that take theirs; what counts is written anew.
    marks(ground).iter().for_each(|path| std::fs::remove_file(path).expect("ours"));
    let begun = Instant::now();
    let lab = Lab::up(ground, 3);
    until_online(ground, &lab);
    (lab, begun.elapsed())
}

/// In each group an address, a name on it, a second address, a script, and a resource of a type in Rust.
fn create(ground: &Ground, lab: &Lab) {
    use std::os::unix::fs::PermissionsExt;
    let script = ground.shared().join("hundred.sh");
    std::fs::write(&script, SCRIPT).expect("the shared directory");
    std::fs::set_permissions(&script, std::fs::Permissions::from_mode(0o755)).expect("ours");
    lab.change("POST", "/resource-types/Hello", json!({ "DllName": programs::hello_library() }));
    for number in 1..=GROUPS {
        let group = format!("G{number:02}");
        let named = |part: &str| format!("{group} {part}");
        let address = |last: u32| json!({ "Address": format!("127.78.{number}.{last}") });
        let greeting = ground.shared().join(format!("{group}.txt"));
        groups::group(lab, &group);
        groups::resource(lab, &group, &named("IP"), "IP Address", address(1));
        groups::resource(lab, &group, &named("Name"), "Network Name", json!({ "Name": group }));
        groups::resource(lab, &group, &named("IP 2"), "IP Address", address(2));
        groups::resource(lab, &group, &named("Script"), "Generic Script", json!({ "ScriptFilepath": script }));
        groups::resource(lab, &group, &named("Hello"), "Hello", json!({ "Path": greeting }));
        groups::depend(lab, &named("Name"), &format!("[{}]", named("IP")));
        groups::depend(lab, &named("Hello"), &format!("[{}] and [{}]", named("Name"), named("IP 2")));
        lab.change("POST", &format!("/groups/{group}/online"), json!({ "Node": format!("n{}", number % 3 + 1) }));
    }
}

/// Everything is online, as the cluster says and as its traces show: a cluster that has just started says what it knew last,
/// but the last resource of each chain writes a file, and so does each script.
fn until_online(ground: &Ground, lab: &Lab) {
    lab.until_quorate();
    lab.until("/resources", |all| {
        let rows = all.as_array().into_iter().flatten();
        // The cluster has resources of its own, too.
        let ours = rows.filter(|row| row["OwnerGroup"].as_str().is_some_and(|group| group.starts_with('G')));
        let online = ours.filter(|row| row["State"] == "Online").count();
        online == RESOURCES && marks(ground).len() == 2 * GROUPS
    });
}

/// The files that resources write when they come online.
fn marks(ground: &Ground) -> Vec<PathBuf> {
    let files = std::fs::read_dir(ground.shared()).expect("the shared directory").flatten();
    let is_mark = |path: &PathBuf| {
        let name = path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
        name.starts_with("hundred.sh.") || (name.starts_with('G') && name.ends_with(".txt"))
    };
    files.map(|file| file.path()).filter(is_mark).collect()
}
