//! A lab that has ended in whatever way starts again at once, with everything that it had: killed, with its terminal closed,
//! with a frozen service left behind, and when its ports belong to somebody else meanwhile. And only one lab runs in a folder.

use std::net::TcpListener;
use std::process::Command;
use std::time::Duration;

use rustix::process::{getpid, set_child_subreaper};
use serde_json::{Value, json};
use wolfden_tests::ground::Ground;
use wolfden_tests::lab::Lab;
use wolfden_tests::programs;

const ALL: [&str; 3] = ["n1", "n2", "n3"];
/// How often the lab is killed and started again.
const ROUNDS: u64 = 12;
/// How long a lab may take to have quorum again. It takes a second or two when nothing else runs on the machine.
const AGAIN_LIMIT: Duration = Duration::from_secs(30);

fn write(lab: &Lab, number: u64) {
    let value = json!({ "Name": number.to_string(), "Type": "REG_SZ", "Value": "kept" });
    lab.change("PUT", "/registry/Kept", json!({ "Values": [value] }));
}

/// Starts the lab; all its nodes are members and know everything that was written.
fn up(ground: &Ground, written: usize) -> Lab {
    let lab = Lab::up(ground, 3);
    lab.until_within(AGAIN_LIMIT, "/cluster", |cluster| cluster["Quorate"] == true);
    lab.until_nodes(&ALL, "Up");
    for name in ALL {
        let knows = |key: &Value| key["Values"].as_array().map_or(0, Vec::len) == written;
        lab.node(name).until("/registry/Kept", |key| written == 0 || knows(key));
    }
    lab
}

#[test]
fn a_lab_that_was_killed_has_quorum_again_each_time() {
    let ground = Ground::new();
    let mut lab = up(&ground, 0);
    for round in 1..=ROUNDS {
        write(&lab, round);
        // Every third time the terminal is closed instead.
        if round % 3 == 0 {
            lab.hang_up()
        } else {
            lab.leave()
        }
        lab = up(&ground, usize::try_from(round).expect("few"));
    }
    lab.end();
}

/// Where the services of the lab listened last, for nodes and for clients.
fn addresses(ground: &Ground) -> Vec<String> {
    let read = |name: &str| -> Value {
        let text = std::fs::read(ground.lab_dir().join(name).join("identity.json")).expect("there");
        serde_json::from_slice(&text).expect("JSON")
    };
    let both =
        |name: &str| ["address", "api_address"].map(|field| read(name)[field].as_str().expect("text").to_owned());
    ALL.iter().flat_map(|name| both(name)).collect()
}

#[test]
fn nodes_find_each_other_when_somebody_else_has_their_ports() {
    let ground = Ground::new();
    let lab = up(&ground, 0);
    write(&lab, 1);
    lab.end();

    // Whoever has them takes every call and never says a word.
    let before = addresses(&ground);
    let thieves: Vec<TcpListener> = before.iter().map(|at| TcpListener::bind(at).expect("free now")).collect();
    let lab = up(&ground, 1);
    let after = addresses(&ground);
    assert!(before.iter().all(|address| !after.contains(address)), "{before:?}, {after:?}");
    write(&lab, 2);
    lab.end();
    drop(thieves);

    // And some of them again, while the services of a lab that was killed are still ending.
    let lab = up(&ground, 2);
    lab.leave();
    let thief = std::thread::spawn({
        let wanted = addresses(&ground).swap_remove(0);
        move || loop {
            if let Ok(listener) = TcpListener::bind(&wanted) {
                return listener;
            }
        }
    });
    let lab = up(&ground, 2);
    // The service that came back may have been quicker; then the thief gets it at the end.
    lab.end();
    drop(thief.join().expect("it gets its turn"));
}

#[test]
fn a_frozen_service_that_a_dead_lab_has_left_is_no_obstacle() {
    // Orphans come to this process instead of the system's first one. So they do not lose their last parent, and nobody wakes
    // a frozen one.
    set_child_subreaper(Some(getpid())).expect("the system knows subreapers");
    let ground = Ground::new();
    let lab = up(&ground, 0);
    write(&lab, 1);
    let frozen = lab.service_process("n2");
    lab.press("n2", "pause");
    lab.leave();
    let stat = std::fs::read_to_string(format!("/proc/{frozen}/stat")).expect("it is still there");
    assert!(stat.contains(") T "), "it is frozen: {stat}");
    let lab = up(&ground, 1);
    lab.end();
}

#[test]
fn a_second_lab_in_the_same_folder_is_refused_and_touches_nothing() {
    let ground = Ground::new();
    let lab = up(&ground, 0);
    let before = lab.processes();
    let output = Command::new(programs::cluster())
        .args(["up", "--port", "0", "--dir"])
        .arg(ground.lab_dir())
        .env("XDG_STATE_HOME", ground.state())
        .output()
        .expect("started");
    let told = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(!output.status.success());
    assert!(told.contains(&format!("process {}", lab.process())) && told.contains(lab.url()), "{told}");
    assert_eq!(lab.processes(), before, "the first one goes on as it was");
    let found = std::fs::read_to_string(ground.state().join("wolfden/lab.json")).expect("the command finds a lab");
    assert!(found.contains(lab.url()), "{found}");
    lab.end();
}
