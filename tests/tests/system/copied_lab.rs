//! The folder of a lab is copied, moved, lost and put back: the original never notices, and everything that is printed as a
//! remedy works as it is printed.

use std::path::Path;
use std::process::{Command, Output};

use serde_json::{Value, json};
use wolfden_tests::ground::Ground;
use wolfden_tests::lab::Lab;
use wolfden_tests::processes::Process;
use wolfden_tests::programs;

const ALL: [&str; 3] = ["n1", "n2", "n3"];

fn copy(from: &Path, to: &Path) {
    let done = Command::new("cp").arg("-a").arg(from).arg(to).status().expect("cp exists");
    assert!(done.success(), "{} to {}", from.display(), to.display());
}

/// `cluster up` in a folder.
fn up(directory: &Path) -> Command {
    let mut command = Command::new(programs::cluster());
    command.args(["up", "--port", "0", "--nodes", "3", "--dir"]).arg(directory);
    command
}

fn write(lab: &Lab, name: &str) {
    let values = json!({ "Values": [{ "Name": name, "Type": "REG_SZ", "Value": "kept" }] });
    lab.change("PUT", "/registry/Kept", values);
}

fn written(lab: &Lab) -> Vec<String> {
    let values = lab.get("/registry/Kept")["Values"].as_array().cloned().unwrap_or_default();
    values.iter().filter_map(|value| value["Name"].as_str().map(str::to_owned)).collect()
}

#[test]
fn a_copy_that_was_made_of_a_lab_at_work_harms_nobody() {
    let ground = Ground::new();
    let original = Lab::up(&ground, 3);
    write(&original, "before");
    original.post("/groups", json!({ "Name": "Sleep" }));
    let parameters = json!({ "CommandLine": "sleep 600", "CurrentDirectory": ground.shared().display().to_string() });
    let kind = "Generic Application";
    let sleeper = json!({ "Name": "Sleeper", "Group": "Sleep", "ResourceType": kind, "Parameters": parameters });
    original.change("POST", "/resources", sleeper);
    original.post("/groups/Sleep/online", Value::Null);
    let before = original.processes();
    let copied = ground.path().join("a copy");
    copy(&ground.lab_dir(), &copied);

    let Output { status, stderr, .. } = up(&copied).env("XDG_STATE_HOME", ground.state()).output().expect("it ran");
    let told = String::from_utf8_lossy(&stderr).into_owned();
    assert!(!status.success() && told.contains("is a copy of the lab in"), "{told}");
    assert!(before.iter().all(Process::is_alive), "something of the original was ended");

    // As it is printed, in a shell that finds the command.
    let remedy = told.lines().map(str::trim).find(|line| line.starts_with("cluster up")).expect("a remedy");
    let program = programs::cluster();
    let path =
        format!("{}:{}", program.parent().expect("a folder").display(), std::env::var("PATH").unwrap_or_default());
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!("exec {remedy}")]).env("PATH", path);
    let other = Lab::start_in(&ground, &copied, shell);
    other.until_nodes(&ALL, "Up");
    assert!(other.told().iter().any(|line| line.contains("a cluster of its own")), "{:?}", other.told());
    assert_ne!(other.get("/cluster")["Id"], original.get("/cluster")["Id"]);
    let folder = other.get("/resources/Sleeper/parameters")["CurrentDirectory"].clone();
    assert_eq!(folder, json!(copied.canonicalize().expect("there").join("shared").display().to_string()));

    for number in 0..20 {
        write(&original, &format!("original {number}"));
        write(&other, &format!("copy {number}"));
    }
    assert_eq!((written(&original).len(), written(&other).len()), (21, 21));
    // A node of the copy is killed with everything that it knows of.
    other.press("n1", "kill");
    other.until_nodes(&["n1"], "Down");
    other.start_again("n1");
    other.until_nodes(&ALL, "Up");
    assert!(before.iter().all(Process::is_alive), "something of the original was ended");
    assert_eq!(original.events_with("was removed from the active failover cluster membership"), Vec::<Value>::new());
    other.end();
    original.end();
}

#[test]
fn a_lab_that_was_moved_or_put_back_goes_on() {
    let ground = Ground::new();
    let (home, moved, backup) = (ground.lab_dir(), ground.path().join("moved"), ground.path().join("backup"));
    let lab = Lab::up(&ground, 3);
    write(&lab, "1");
    let id = lab.get("/cluster")["Id"].clone();
    lab.end();

    std::fs::rename(&home, &moved).expect("moved");
    let lab = Lab::start_in(&ground, &moved, up(&moved));
    lab.until_nodes(&ALL, "Up");
    assert_eq!(lab.get("/cluster")["Id"], id, "it is the same cluster in another place");
    assert_eq!(written(&lab), ["1"]);
    lab.end();
    copy(&moved, &backup);

    // All is lost, and comes back from the backup.
    let lab = Lab::start_in(&ground, &moved, up(&moved));
    write(&lab, "2");
    lab.end();
    std::fs::remove_dir_all(&moved).expect("lost");
    copy(&backup, &moved);
    let lab = Lab::start_in(&ground, &moved, up(&moved));
    lab.until_nodes(&ALL, "Up");
    assert!(lab.told().iter().any(|line| line.contains("was restored from a copy")), "{:?}", lab.told());
    assert_eq!(written(&lab), ["1"]);
    write(&lab, "3");
    lab.end();

    // From then on it is at home there.
    let lab = Lab::start_in(&ground, &moved, up(&moved));
    lab.until_nodes(&ALL, "Up");
    assert_eq!(written(&lab), ["1", "3"]);
    assert!(!lab.told().iter().any(|line| line.contains("copy")), "{:?}", lab.told());
    lab.end();
}

#[test]
fn one_node_of_a_lab_that_was_put_back_is_filled_by_the_others() {
    let ground = Ground::new();
    let lab = Lab::up(&ground, 3);
    write(&lab, "1");
    lab.end();
    let (node, backup) = (ground.lab_dir().join("n2"), ground.path().join("n2"));
    copy(&node, &backup);
    let lab = Lab::up(&ground, 3);
    write(&lab, "2");
    lab.end();
    std::fs::remove_dir_all(&node).expect("removed");
    copy(&backup, &node);

    let lab = Lab::up(&ground, 3);
    lab.until_nodes(&ALL, "Up");
    lab.node("n2").until("/registry/Kept", |key| key["Values"].as_array().is_some_and(|values| values.len() == 2));
    let aside = std::fs::read_dir(&node).expect("there").flatten();
    let aside = aside.filter(|entry| entry.file_name().to_string_lossy().starts_with("store.aside-")).count();
    assert!(aside > 0, "the forgetful store is kept");
    lab.end();
}
