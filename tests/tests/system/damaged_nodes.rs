//! What a node has in its folder is damaged, gone, or another node's: the lab starts with the others, says what is wrong and
//! what helps, and what it says is followed here to the letter.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use wolfden_tests::ground::Ground;
use wolfden_tests::groups;
use wolfden_tests::lab::{self, Lab};
use wolfden_tests::programs;

const ALL: [&str; 3] = ["n1", "n2", "n3"];

fn files_below(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).expect("a folder").flatten().map(|entry| entry.path());
    entries.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

fn damage_store(node: &Path) {
    for file in files_below(&node.join("store")) {
        std::fs::write(file, b"this was a store").expect("damaged");
    }
}

/// The command that stands between backticks in a sentence, behind the word `cluster`.
fn advice(text: &str) -> Vec<String> {
    let quoted = text.split('`').nth(1).and_then(|quoted| quoted.strip_prefix("cluster "));
    let quoted = quoted.unwrap_or_else(|| panic!("no advice in {text:?}"));
    quoted.split(' ').map(str::to_owned).collect()
}

fn follow(ground: &Ground, words: &[String]) {
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let output = lab::command(ground, &words);
    assert!(output.status.success(), "cluster {}: {}", words.join(" "), String::from_utf8_lossy(&output.stderr));
}

/// `cluster up` with these options on top.
fn up(ground: &Ground, options: &[&str]) -> Lab {
    let mut command = Command::new(programs::cluster());
    command.args(["up", "--port", "0", "--dir"]).arg(ground.lab_dir()).args(options);
    Lab::start(ground, command)
}

fn node_of_lab(lab: &Lab, name: &str) -> Value {
    let view = lab.get("/lab");
    view["Nodes"].as_array().into_iter().flatten().find(|one| one["Name"] == name).cloned().unwrap_or_default()
}

#[test]
fn the_lab_starts_without_a_damaged_node_and_its_advice_helps() {
    let ground = Ground::new();
    let mut lab = up(&ground, &[]);
    lab.until_nodes(&ALL, "Up");
    groups::group(&lab, "Kept");
    let second = ground.lab_dir().join("n2");
    type Damage = fn(&Path);
    let damages: [(&str, Damage); 5] = [
        ("is damaged", damage_store),
        ("is missing", |node| std::fs::remove_dir_all(node.join("store")).expect("there")),
        ("is empty", |node| {
            std::fs::remove_dir_all(node.join("store")).expect("there");
            std::fs::create_dir(node.join("store")).expect("made");
        }),
        ("identity.json is damaged", |node| std::fs::write(node.join("identity.json"), b"{").expect("damaged")),
        ("identity.json is missing", |node| std::fs::remove_file(node.join("identity.json")).expect("there")),
    ];
    for (part, damage) in damages {
        lab.end();
        damage(&second);
        lab = up(&ground, &[]);
        lab.until_nodes(&["n1", "n3"], "Up");
        // In the terminal, in the lab's own picture, and among the events.
        let told = lab.told().iter().find(|line| line.starts_with("n2 does not run: ")).cloned().unwrap_or_default();
        assert!(told.contains(part), "{part}: {:?}", lab.told());
        let node = node_of_lab(&lab, "n2");
        assert!(node["NeedsRebuild"] == true && node["Trouble"].as_str().is_some_and(|t| t.contains(part)), "{node}");
        lab.until("/events?limit=1000", |_| !lab.events_with("n2 does not run").is_empty());
        follow(&ground, &advice(&told));
        lab.until_nodes(&ALL, "Up");
        lab.node("n2").until("/groups/Kept", |group| group["Name"] == "Kept");
        assert_eq!(node_of_lab(&lab, "n2")["Trouble"], Value::Null);
    }

    // A store that is whole, and another node's: it is noticed that the node has not written it, and the others fill it.
    lab.end();
    std::fs::remove_dir_all(second.join("store")).expect("there");
    let other = second.with_file_name("n3").join("store");
    assert!(Command::new("cp").arg("-r").arg(other).arg(&second).status().expect("cp exists").success());
    lab = up(&ground, &[]);
    lab.until_nodes(&ALL, "Up");
    lab.node("n2").until("/groups/Kept", |group| group["Name"] == "Kept");

    // The same at the start of the lab: the damaged ones, or one by name.
    lab.end();
    damage_store(&second);
    let lab = up(&ground, &["--rebuild"]);
    lab.until_nodes(&ALL, "Up");
    lab.end();
    let lab = up(&ground, &["--rebuild", "n3"]);
    lab.until_nodes(&ALL, "Up");
    lab.node("n3").until("/groups/Kept", |group| group["Name"] == "Kept");
    assert!(ground.lab_dir().join("n3/store.aside-1").exists(), "nothing is thrown away");
    lab.end();
}

#[test]
fn when_most_nodes_are_lost_the_last_one_can_be_the_beginning() {
    let ground = Ground::new();
    let lab = up(&ground, &[]);
    lab.until_nodes(&ALL, "Up");
    groups::group(&lab, "Kept");
    lab.end();
    for name in ["n2", "n3"] {
        damage_store(&ground.lab_dir().join(name));
    }
    let lab = up(&ground, &[]);
    // Event 5398 says how to go on when the others are gone for good.
    let events = lab.until("/events?limit=1000", |events| {
        events.as_array().is_some_and(|all| all.iter().any(|event| event["EventId"] == 5398))
    });
    let unformed = events.as_array().into_iter().flatten().find(|event| event["EventId"] == 5398);
    let why = unformed.expect("waited for")["Why"].to_string();
    let words = why.split("cluster node start NAME").nth(1).map(|rest| rest.trim_matches(['"', ']', ' ']).to_owned());
    let option = words.unwrap_or_else(|| panic!("no advice in {why}"));
    follow(&ground, &["node".into(), "start".into(), "n1".into(), option]);
    lab.until_quorate();
    for name in ["n2", "n3"] {
        let told = lab.told().iter().find(|line| line.starts_with(name)).cloned().unwrap_or_default();
        follow(&ground, &advice(&told));
    }
    lab.until_nodes(&ALL, "Up");
    lab.node("n3").until("/groups/Kept", |group| group["Name"] == "Kept");
    lab.end();

    // And when all of them are lost, nothing is pretended.
    for name in ALL {
        damage_store(&ground.lab_dir().join(name));
    }
    let mut command = Command::new(programs::cluster());
    command.args(["up", "--port", "0", "--dir"]).arg(ground.lab_dir()).env("XDG_STATE_HOME", ground.state());
    let output = command.output().expect("started");
    let told = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(
        !output.status.success() && told.contains("n1: ") && told.contains("restore a copy of the folder"),
        "{told}"
    );
    assert_eq!(wolfden_tests::processes::of(&ground.path().display().to_string()), []);
}

#[test]
fn repair_gets_a_lab_back_whose_journals_are_all_corrupt() {
    let ground = Ground::new();
    let lab = up(&ground, &[]);
    lab.until_nodes(&ALL, "Up");
    for name in ["Kept", "KeptByOne", "Lost"] {
        groups::group(&lab, name);
    }
    for name in ALL {
        lab.node(name).until("/groups/Lost", |group| group["Name"] == "Lost");
    }
    let (id, folder) = (lab.get("/cluster")["Id"].clone(), ground.lab_dir().display().to_string());
    let repair = |options: &[&str]| {
        let output = lab::command(&ground, &[&["repair", folder.as_str()], options].concat());
        (output.status.success(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    };
    let (is_done, text) = repair(&["--write"]);
    assert!(!is_done && text.contains("a lab is running"), "{text}");
    lab.end();
    // One bit in the entry that creates this group. The journal of n2 is intact for longest.
    for (node, group) in [("n1", "KeptByOne"), ("n2", "Lost"), ("n3", "KeptByOne")] {
        let path = ground.lab_dir().join(node).join("store/journal");
        let mut bytes = std::fs::read(&path).expect("a journal");
        let position = bytes.windows(group.len()).position(|window| window == group.as_bytes()).expect("its entry");
        bytes[position] ^= 1;
        std::fs::write(&path, bytes).expect("damaged");
    }
    let output = lab::command(&ground, &["up", "--port", "0", "--dir", &folder]);
    assert!(
        !output.status.success() && String::from_utf8_lossy(&output.stderr).contains("cluster repair"),
        "{output:?}"
    );

    let (is_done, text) = repair(&[]);
    assert!(is_done && text.contains("CreateGroup") && text.contains("rebuilds the cluster from n2"), "{text}");
    assert_eq!(repair(&[]).1, text, "looking changes nothing");
    let (is_done, text) = repair(&["--node", "n7"]);
    assert!(!is_done && text.contains("n2 is usable"), "{text}");
    let (is_done, text) = repair(&["--write"]);
    assert!(is_done, "{text}");

    let lab = up(&ground, &[]);
    lab.until_nodes(&ALL, "Up");
    lab.until("/quorum", |quorum| quorum["Votes"] == 3);
    assert!(id.is_string() && lab.get("/cluster")["Id"] == id, "it is the same cluster");
    let exists = |name: &str| lab.ask("GET", &format!("/groups/{name}"), Value::Null).status == 200;
    assert_eq!(["Kept", "KeptByOne", "Lost"].map(exists), [true, true, false]);
    lab.end();
}

#[test]
fn the_lab_says_why_a_service_has_ended() {
    let ground = Ground::new();
    let lab = up(&ground, &[]);
    lab.until_nodes(&ALL, "Up");
    // With HangRecoveryAction, a service that was unresponsive for this many seconds exits with an error.
    follow(&ground, &["registry", "set", "", "ClusSvcHangTimeout", "6", "--type", "REG_DWORD"].map(String::from));
    lab.node("n2").until("/cluster", |cluster| cluster["Properties"]["ClusSvcHangTimeout"] == 6);
    lab.press("n2", "pause");
    std::thread::sleep(std::time::Duration::from_secs(7));
    lab.press("n2", "continue");
    lab.until("/events?limit=1000", |_| !lab.events_with("the Cluster service of n2 ended").is_empty());
    let events = format!("{:?}", lab.events_with("the Cluster service of n2 ended"));
    assert!(events.contains("unresponsive"), "{events}");
    lab.end();
}
