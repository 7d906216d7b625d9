//! Nodes whose folders were copied, and put back from a backup: nothing that was acknowledged is lost, and no original is
//! disturbed by its copy.

use std::path::Path;
use std::process::Command;

use reqwest::Method;
use serde_json::json;

use crate::quorum::stand::{DETECTION, Node, Stand, runtime};

/// So many changes are acknowledged after the backup.
const CHANGES: usize = 40;

/// How a backup is made and put back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Way {
    /// The service was stopped for it; the folder is replaced.
    Stopped,
    /// The service was at work and never started again since; the files are written over, so that they are the same to the
    /// system. The node itself cannot notice.
    Running,
}

fn copy(from: &Path, to: &Path) {
    // With all that a backup keeps: times, rights, owners.
    let done = Command::new("cp").arg("-a").arg(from).arg(to).status().expect("cp exists");
    assert!(done.success(), "{} to {}", from.display(), to.display());
}

fn files_below(folder: &Path, found: &mut Vec<std::path::PathBuf>) {
    for entry in std::fs::read_dir(folder).expect("a folder").flatten() {
        match entry.file_type().expect("known").is_dir() {
            true => files_below(&entry.path(), found),
            false => found.push(entry.path()),
        }
    }
}

impl Way {
    async fn back_up(self, stand: &Stand, node: Node) -> Node {
        let (from, to) = (stand.dir(&node.name), stand.dir("backup"));
        match self {
            Way::Running => {
                // It writes this file when it learns where another node is, and not again.
                while stand.identity(&node.name)["peers"].as_object().is_none_or(|peers| peers.len() < 2) {
                    tokio::time::sleep(DETECTION / 20).await;
                }
                copy(&from, &to);
                node
            }
            Way::Stopped => {
                let name = node.name.clone();
                node.kill();
                copy(&from, &to);
                stand.start(&name, &[])
            }
        }
    }

    fn put_back(self, stand: &Stand, name: &str) {
        let (backup, folder) = (stand.dir("backup"), stand.dir(name));
        match self {
            Way::Stopped => {
                std::fs::remove_dir_all(&folder).expect("removed");
                copy(&backup, &folder);
            }
            Way::Running => {
                copy(&backup.join("."), &folder);
                let mut files = Vec::new();
                files_below(&folder.join("store"), &mut files);
                for file in files {
                    let below = file.strip_prefix(&folder).expect("it is below");
                    if !backup.join(below).exists() {
                        std::fs::remove_file(file).expect("removed");
                    }
                }
            }
        }
    }
}

/// Makes groups; all of them are acknowledged.
async fn change(node: &Node, what: &str) -> Vec<String> {
    let mut names = Vec::new();
    for number in 1..=CHANGES {
        let name = format!("{what} {number}");
        assert!(node.make_group(&name).await, "{name} through {}", node.name);
        names.push(name);
    }
    names
}

async fn until_it_has(node: &Node, names: &[String]) {
    node.until("/groups", |groups| {
        let has = |name: &String| groups.as_array().is_some_and(|all| all.iter().any(|group| group["Name"] == **name));
        names.iter().all(has)
    })
    .await;
}

async fn put_back_one_of_three(way: Way) {
    let stand = Stand::new();
    let mut nodes = stand.cluster(3).await;
    let (third, second, first) = (nodes.remove(2), nodes.remove(1), nodes.remove(0));
    let second = way.back_up(&stand, second).await;
    first.until_up(&["n1", "n2", "n3"]).await;
    first.until("/quorum", |quorum| quorum["Votes"] == 3).await;
    let mut names = change(&first, "Kept").await;
    until_it_has(&second, &names).await;
    second.kill();
    way.put_back(&stand, "n2");

    let second = stand.start("n2", &[]);
    second.until("/cluster", |cluster| cluster["Quorate"] == true).await;
    until_it_has(&second, &names).await;
    assert!(second.store_aside().exists(), "the forgetful store is kept aside");
    let told = match way {
        Way::Stopped => "was restored from a copy",
        Way::Running => "has seen it at a later log position",
    };
    assert!(second.log().contains(told), "{way:?}: {}", second.log());
    // What it takes is kept, and its vote counts again.
    second.until("/quorum", |quorum| quorum["Votes"] == 3 && quorum["Present"] == 3).await;
    names.extend(change(&second, "Through it").await);
    third.kill();
    names.extend(change(&first, "With it").await);
    for node in [&first, &second] {
        until_it_has(node, &names).await;
    }
}

#[test]
fn a_node_from_a_backup_is_filled_by_the_others() {
    runtime().block_on(put_back_one_of_three(Way::Stopped));
}

#[test]
fn the_others_notice_a_backup_that_the_node_cannot_see() {
    runtime().block_on(put_back_one_of_three(Way::Running));
}

/// The leader and one follower acknowledge, the third node is cut off. Then the leader dies, and the follower comes back with
/// a store from before. It and the third node are a majority, and neither has what was acknowledged.
async fn leader_dies(way: Way) {
    let stand = Stand::new();
    let mut nodes = stand.cluster(3).await;
    nodes[0].change(Method::PATCH, "/cluster", json!({ "Properties": { "DynamicQuorum": 0 } })).await;
    nodes[0].until("/quorum", |quorum| quorum["Votes"] == 3).await;
    let leads = nodes[0].until("/cluster", |cluster| cluster["Leader"].is_string()).await["Leader"].clone();
    let at = nodes.iter().position(|node| leads == node.name.as_str()).expect("one of them");
    let leader = nodes.remove(at);
    let (cut_off, forgetful) = (nodes.remove(1), nodes.remove(0));
    let forgetful = way.back_up(&stand, forgetful).await;
    leader.until_up(&["n1", "n2", "n3"]).await;
    let mut names = change(&leader, "Known to all").await;
    until_it_has(&cut_off, &names).await;
    // Every node says how far it is every now and then, also when nothing happens.
    tokio::time::sleep(DETECTION).await;
    assert_eq!(leader.get("/cluster").await["Leader"], leads, "the leader has not changed");
    let others = [leader.ready.id, forgetful.ready.id];
    for other in others {
        cut_off.cut_link(other, true).await;
    }
    leader.until(&format!("/nodes/{}", cut_off.name), |node| node["State"] == "Down").await;
    names.extend(change(&leader, "Known to two").await);

    let (name, leader_name) = (forgetful.name.clone(), leader.name.clone());
    forgetful.kill();
    leader.kill();
    way.put_back(&stand, &name);
    let mut back = stand.begin(&name, &[]);
    for other in others {
        cut_off.cut_link(other, false).await;
    }
    tokio::time::sleep(3 * DETECTION).await;
    assert!(back.is_waiting(), "it waits for the others");
    assert!(!cut_off.make_group("Never").await, "without the leader nobody knows everything");

    let leader = stand.start(&leader_name, &[]);
    let back = back.ready();
    for node in [&leader, &back, &cut_off] {
        until_it_has(node, &names).await;
    }
    leader.until_up(&["n1", "n2", "n3"]).await;
}

#[test]
fn a_node_from_a_backup_elects_nobody() {
    runtime().block_on(leader_dies(Way::Stopped));
}

#[test]
fn nobody_is_elected_by_a_node_that_the_others_know_better() {
    runtime().block_on(leader_dies(Way::Running));
}

#[test]
fn a_copy_of_a_node_says_so_and_becomes_a_cluster_of_its_own() {
    let stand = Stand::new();
    runtime().block_on(async {
        let nodes = stand.cluster(3).await;
        let (first, second) = (&nodes[0], &nodes[1]);
        assert!(first.make_group("Before").await);
        until_it_has(second, &["Before".to_owned()]).await;
        let life = second.get("/cluster").await["Incarnation"].clone();
        let elsewhere = stand.dir("elsewhere");
        std::fs::create_dir(&elsewhere).expect("made");
        copy(&stand.dir("n2"), &elsewhere.join("n2"));

        let dir = elsewhere.join("n2");
        let told = stand.refused(&dir, "n2", &[]);
        assert!(told.contains("is a copy of") && told.contains("--as-copy"), "{told}");
        let copied = stand.begin_in(dir.clone(), "n2", &["--as-copy"]).ready();
        copied.until("/cluster", |cluster| cluster["Quorate"] == true).await;
        assert!(copied.groups().await.contains(&"Before".to_owned()));
        let theirs = change(&copied, "Copy").await;
        let ours = change(second, "Original").await;
        until_it_has(&copied, &theirs).await;
        until_it_has(first, &ours).await;
        assert!(!copied.groups().await.contains(&ours[0]) && !first.groups().await.contains(&theirs[0]));
        assert_ne!(copied.get("/cluster").await["Id"], first.get("/cluster").await["Id"]);
        // The original has noticed nothing.
        assert_eq!(second.get("/cluster").await["Incarnation"], life);
        let events = first.get("/events?limit=10000").await;
        assert!(!events.as_array().into_iter().flatten().any(|event| event["EventId"] == 1135), "{events}");

        // It is at home there from now on.
        copied.kill();
        let copied = stand.begin_in(dir, "n2", &[]).ready();
        until_it_has(&copied, &theirs).await;
    });
}
