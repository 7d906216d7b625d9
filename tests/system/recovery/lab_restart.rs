//! A lab restarts at once with its data after being killed, after SIGHUP, with a frozen service
//! left behind, and when its ports have been taken. Only one lab runs in a folder.

use std::net::TcpListener;
use std::process::Command;
use std::time::Duration;

use rustix::process::Signal;
use serde_json::{Value, json};
use wolfden_tests::artifacts;
use wolfden_tests::lab::{Lab, run_cli, signal};
use wolfden_tests::test_dir::TestDir;

const ALL_NODES: [&str; 3] = ["n1", "n2", "n3"];
/// How often the lab is killed and started again.
const ROUNDS: u64 = 12;
/// How long a lab may take to have quorum again. It takes a second or two when nothing else runs on
/// the machine.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(30);

fn write_value(lab: &Lab, number: u64) {
    let value = json!({ "Name": number.to_string(), "Type": "REG_SZ", "Value": "kept" });
    lab.request_ok("PUT", "/registry?key=Kept", json!({ "Values": [value] }));
}

/// Starts the lab; all its nodes are members and know everything that was written.
fn start_and_verify(test_dir: &TestDir, expected_values: usize) -> Lab {
    let lab = Lab::up(test_dir, 3);
    lab.wait_until_timeout(QUORUM_TIMEOUT, "/cluster", |cluster| cluster["Quorate"] == true);
    lab.wait_for_nodes(&ALL_NODES, "Up");
    for name in ALL_NODES {
        let has_all_values =
            |key: &Value| key["Values"].as_array().map_or(0, Vec::len) == expected_values;
        lab.node(name)
            .wait_until("/registry?key=Kept", |key| expected_values == 0 || has_all_values(key));
    }
    lab
}

#[test]
fn killed_lab_regains_quorum_on_every_restart() {
    let test_dir = TestDir::new();
    let mut lab = start_and_verify(&test_dir, 0);
    for round in 1..=ROUNDS {
        write_value(&lab, round);
        // Every third time the terminal is closed instead.
        if round % 3 == 0 {
            lab.hang_up()
        } else {
            lab.kill_and_detach()
        }
        lab = start_and_verify(&test_dir, usize::try_from(round).expect("the number is in range"));
    }
    lab.shutdown();
}

#[test]
fn lab_that_was_started_with_nohup_survives_a_hang_up() {
    let test_dir = TestDir::new();
    let mut command = Command::new("nohup");
    command.arg(artifacts::cluster()).args(["up", "--port", "0", "--nodes", "1", "--dir"]);
    command.arg(test_dir.lab_dir());
    let lab = Lab::start(&test_dir, command);

    signal(lab.pid(), Signal::HUP);

    // A lab that had reacted to the signal would be gone before this wait has ended.
    lab.request_ok("PUT", "/lab/storage?wait=30", json!({ "Node": "n1", "Cut": true }));
    write_value(&lab, 1);
    lab.shutdown();
}

/// Where the services of the lab listened last, for nodes and for clients.
fn addresses(test_dir: &TestDir) -> Vec<String> {
    let read = |name: &str| -> Value {
        let text = std::fs::read(test_dir.lab_dir().join(name).join("identity.json"))
            .expect("the file is readable");
        serde_json::from_slice(&text).expect("JSON")
    };
    let node_addresses = |name: &str| {
        ["address", "api_address"].map(|field| read(name)[field].as_str().expect("text").to_owned())
    };
    ALL_NODES.iter().flat_map(|name| node_addresses(name)).collect()
}

#[test]
fn nodes_reconnect_when_their_ports_are_taken() {
    let test_dir = TestDir::new();
    let lab = start_and_verify(&test_dir, 0);
    write_value(&lab, 1);
    lab.shutdown();

    // These listeners hold the old ports and never respond.
    let before = addresses(&test_dir);
    let blockers: Vec<TcpListener> = before
        .iter()
        .map(|address| TcpListener::bind(address).expect("the address is free"))
        .collect();
    let lab = start_and_verify(&test_dir, 1);
    let after = addresses(&test_dir);
    assert!(before.iter().all(|address| !after.contains(address)), "{before:?}, {after:?}");
    write_value(&lab, 2);
    lab.shutdown();
    drop(blockers);

    // Take a port while the services of a killed lab are still exiting.
    let lab = start_and_verify(&test_dir, 2);
    lab.kill_and_detach();
    let blocker = std::thread::spawn({
        let contested = addresses(&test_dir).swap_remove(0);
        move || loop {
            if let Ok(listener) = TcpListener::bind(&contested) {
                return listener;
            }
        }
    });
    let lab = start_and_verify(&test_dir, 2);
    // If the restarted service got the port first, the thread gets it after the shutdown.
    lab.shutdown();
    drop(blocker.join().expect("the thread did not panic"));
}

#[test]
fn lab_restarts_despite_leftover_frozen_service() {
    // Adopt orphans, so that their process group is not orphaned and the kernel does not wake the
    // frozen service.
    #[cfg(target_os = "linux")]
    rustix::process::set_child_subreaper(Some(rustix::process::getpid()))
        .expect("the kernel supports subreapers");
    let test_dir = TestDir::new();
    let lab = start_and_verify(&test_dir, 0);
    write_value(&lab, 1);
    let frozen = lab.service_pid("n2");
    // The lab's death wakes a frozen service, so freeze it afterwards. Until then, keep its input
    // open, or it would exit.
    let input = std::fs::File::options()
        .write(true)
        .open(format!("/proc/{frozen}/fd/0"))
        .expect("it is a pipe");
    lab.kill_and_detach();
    let _ = wolfden_tests::lab::freeze_service_and_monitors(&test_dir, "n2");
    let stat =
        || std::fs::read_to_string(format!("/proc/{frozen}/stat")).expect("the file is readable");
    wolfden_tests::eventually(stat, || stat().contains(") T "));
    drop(input);
    let lab = start_and_verify(&test_dir, 1);
    lab.shutdown();
}

#[test]
fn second_lab_in_same_folder_is_refused() {
    let test_dir = TestDir::new();
    let lab = start_and_verify(&test_dir, 0);
    let before = lab.processes();
    let output = Command::new(artifacts::cluster())
        .args(["up", "--port", "0", "--dir"])
        .arg(test_dir.lab_dir())
        .env("XDG_STATE_HOME", test_dir.state_dir())
        .output()
        .expect("the command can be started");
    let message = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(!output.status.success());
    assert!(
        message.contains(&format!("process {}", lab.pid())) && message.contains(lab.url()),
        "{message}"
    );
    assert_eq!(lab.processes(), before, "the first lab is undisturbed");
    let lab_file = std::fs::read_to_string(test_dir.state_dir().join("wolfden/lab.json"))
        .expect("the command finds a lab");
    assert!(lab_file.contains(lab.url()), "{lab_file}");
    lab.shutdown();
}

#[test]
fn damaged_file_of_the_lab_is_reported_and_not_replaced() {
    let test_dir = TestDir::new();
    Lab::up(&test_dir, 1).shutdown();

    for name in ["client.json", "references.json", "sites.json", "source.json", "subnets.json"] {
        let path = test_dir.lab_dir().join(name);
        std::fs::write(&path, "{").expect("written");

        let folder = test_dir.lab_dir().display().to_string();
        let output = run_cli(&test_dir, &["up", "--detach", "--port", "0", "--dir", &folder]);
        if output.status.success() {
            let _ = run_cli(&test_dir, &["down"]);
        }

        let error = String::from_utf8_lossy(&output.stderr);
        assert!(
            !output.status.success() && error.contains(&format!("{name} is damaged")),
            "{error}"
        );
        assert_eq!(std::fs::read_to_string(&path).expect("still there"), "{");
        std::fs::remove_file(path).expect("removed");
    }
    Lab::up(&test_dir, 1).shutdown();
}
