//! Daemons that a script starts: they have left their group and their session, closed all files and lost their parents, and
//! still belong to the resource. Whatever ends or freezes a node reaches them, so that none ever runs twice.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use cluster_node::process_files;
use rustix::process::Signal;
use serde_json::json;
use wolfden_tests::ground::Ground;
use wolfden_tests::groups;
use wolfden_tests::lab::{self, Lab};
use wolfden_tests::processes::Process;
use wolfden_tests::programs;

/// Nothing here may take longer.
const LIMIT: Duration = Duration::from_secs(60);

/// Enough to lose one.
const NODES: [&str; 3] = ["n1", "n2", "n3"];

/// A lab with a group whose script starts a daemon, and leaves it to the cluster to end it.
struct Trial {
    lab: Lab,
    ground: Ground,
}

impl Trial {
    fn new() -> Trial {
        let ground = Ground::new();
        let daemon = programs::c_program(&programs::root().join("clusres/tests/fixtures/daemon.c"), ground.path(), &[]);
        let script = ground.path().join("script");
        // With an empty environment, as `su -` and `sudo` give one.
        let number = number_file(&ground, "$WOLFDEN_NODE");
        let text = format!(
            "#!/bin/sh\n[ $1 = Online ] && exec env -i '{}' \"{}\"\nexit 0\n",
            daemon.display(),
            number.display()
        );
        fs::write(&script, text).expect("written");
        fs::set_permissions(&script, fs::Permissions::from_mode(0o755)).expect("ours");
        let lab = Lab::up(&ground, NODES.len() as u32);
        groups::group(&lab, "G");
        groups::resource(&lab, "G", "Script", "Generic Script", json!({ "ScriptFilepath": script }));
        groups::online(&lab, "G");
        Trial { lab, ground }
    }

    /// The daemon that was started last on a node; the note about it is taken away.
    fn daemon(&self, node: &str) -> Process {
        let path = number_file(&self.ground, node);
        until("the daemon says its number", || path.exists());
        let number = fs::read_to_string(&path).expect("there").trim().parse().expect("a number");
        fs::remove_file(&path).expect("there");
        Process::find(number).expect("it runs")
    }

    /// The group is online on the other node, and its daemon there is the only one that can run.
    fn only_elsewhere(&self, former: &Process, node: &str) -> String {
        let moved = |group: &serde_json::Value| group["State"] == "Online" && group["OwnerNode"] != node;
        self.lab.until("/groups/G", moved);
        assert!(!can_run(former), "the daemon of {node} runs, and the group is online elsewhere");
        // To end, a frozen process needs the processor, and so does the lab that kills it.
        until("the former daemon ends", || !former.is_alive());
        groups::owner(&self.lab, "G")
    }
}

fn number_file(ground: &Ground, node: &str) -> PathBuf {
    ground.path().join(format!("daemon-of-{node}"))
}

fn until(what: &str, is_so: impl Fn() -> bool) {
    let begun = Instant::now();
    while !is_so() {
        assert!(begun.elapsed() < LIMIT, "did not happen: {what}");
        std::thread::sleep(Duration::from_millis(5));
    }
}

/// Whether the process can do anything.
fn can_run(process: &Process) -> bool {
    let stat = fs::read_to_string(format!("/proc/{}/stat", process.id)).unwrap_or_default();
    let state = stat.rsplit_once(") ").and_then(|(_, rest)| rest.chars().next());
    process.is_alive() && state != Some('T')
}

#[test]
fn a_daemon_is_frozen_and_killed_with_its_node() {
    let trial = Trial::new();
    let lab = &trial.lab;
    let owner = groups::owner(lab, "G");
    let daemon = trial.daemon(&owner);
    lab.press(&owner, "pause");
    assert!(!can_run(&daemon), "{owner} is frozen, and its daemon works on");
    let other = trial.only_elsewhere(&daemon, &owner);
    lab.press(&owner, "continue");
    lab.until_nodes(&NODES, "Up");

    let daemon = trial.daemon(&other);
    lab.press(&other, "kill");
    assert!(!daemon.is_alive(), "{other} was killed, and its daemon was not");
    trial.only_elsewhere(&daemon, &other);
    trial.lab.end();
}

/// Everything of a node is killed by somebody else, in one moment, but for the daemon.
#[test]
fn a_daemon_is_gone_before_the_next_life_of_its_service_begins() {
    let trial = Trial::new();
    let lab = &trial.lab;
    let owner = groups::owner(lab, "G");
    let daemon = trial.daemon(&owner);
    let run_dir = lab::run_dir(&trial.ground, &owner);
    let others: Vec<i32> = process_files::living(&run_dir).into_iter().map(|process| process.number()).collect();
    assert!(others.contains(&daemon.id), "{daemon:?} is none of {others:?}");
    for signal in [Signal::STOP, Signal::KILL] {
        others.iter().filter(|number| **number != daemon.id).for_each(|number| lab::signal(*number, signal));
    }
    assert!(daemon.is_alive());
    if !has_control_groups(&run_dir) {
        eprintln!(
            "this user may make no control groups here, so nothing is known of a daemon with an empty environment"
        );
        lab::signal(daemon.id, Signal::KILL);
    }
    lab.start_again(&owner);
    assert!(!daemon.is_alive(), "{owner} has begun another life, and a daemon of the former one runs");
    trial.lab.end();
}

fn has_control_groups(run_dir: &Path) -> bool {
    let files = fs::read_dir(run_dir).expect("a run directory").flatten();
    files.into_iter().any(|file| file.path().extension().is_some_and(|kind| kind == "group"))
}
