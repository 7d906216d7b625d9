//! A disk belongs to one node, and guarded programs end with their node's lease.

use std::fs;
use std::path::PathBuf;

use rustix::process::Signal;
use serde_json::json;
use wolfden_node::process_files::{self, NodeProcess};
use wolfden_tests::lab::{self, Lab};
use wolfden_tests::other_user::make_world_readable;
use wolfden_tests::processes::Process;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::{eventually, groups};

const NODES: [&str; 3] = ["n1", "n2", "n3"];

/// A lab whose group G has a disk, an address with a name, and programs. The application Writer has
/// a file of the disk open. The application Idler, the service Clerk and the daemon of the script
/// Starter have nothing to do with it.
struct Role {
    lab: Lab,
    test_dir: TestDir,
}

impl Role {
    fn new() -> Role {
        let test_dir = TestDir::new();
        let lab = Lab::up(&test_dir, 3);
        lab.wait_for_nodes(&NODES, "Up");
        groups::create(&lab, "G");
        groups::set_properties(&lab, "/groups/G", json!({ "FailoverThreshold": 100 }));
        let create =
            |name, kind, parameters| groups::create_resource(&lab, "G", name, kind, parameters);
        create(
            "Disk",
            "Physical Disk",
            json!({ "DiskPath": "data", "ArbitrationIntervalMs": 700 }),
        );
        create("IP", "IP Address", json!({ "Address": "127.78.9.2" }));
        create("Name", "Network Name", json!({ "Name": "DATA" }));
        let idle = test_dir.path().join("idle.sh");
        let command = |name: &str| format!("sh {} {name}", idle.display());
        let writer = format!("sh -c 'exec {} 3>>log'", command("Writer"));
        let script = test_dir.path().join("starter.sh");
        let unit = test_dir.shared_dir().join("services/clerk.service");
        for (file, text) in [
            (
                &idle,
                format!(
                    "echo $$ >{}/$1-$WOLFDEN_NODE\nexec sleep 600\n",
                    test_dir.path().display()
                ),
            ),
            (&script, format!("#!/bin/sh\n[ $1 != Online ] || setsid -f {}\n", command("Starter"))),
            (&unit, format!("[Service]\nExecStart={}\n", command("Clerk"))),
        ] {
            fs::create_dir_all(file.parent().expect("it is in a folder"))
                .expect("the folder can be created");
            fs::write(file, text).expect("the file can be written");
            make_world_readable(file);
        }
        let directory = "%WOLFDEN_MOUNT_DIR%/data";
        create(
            "Writer",
            "Generic Application",
            json!({ "CommandLine": writer, "CurrentDirectory": directory }),
        );
        create("Idler", "Generic Application", json!({ "CommandLine": command("Idler") }));
        create("Clerk", "Generic Service", json!({ "ServiceName": "clerk" }));
        create("Starter", "Generic Script", json!({ "ScriptFilepath": script }));
        groups::set_dependencies(&lab, "Name", "[IP]");
        groups::set_dependencies(&lab, "Writer", "[Disk] and [Name]");
        groups::bring_online(&lab, "G");
        Role { lab, test_dir }
    }

    fn mount_point(&self, node: &str) -> PathBuf {
        self.test_dir.shared_dir().join("mounts").join(node).join("data")
    }

    fn mounted_on(&self) -> Vec<&'static str> {
        NODES.into_iter().filter(|node| self.mount_point(node).is_symlink()).collect()
    }

    /// Waits until an application runs on a node.
    fn process(&self, application: &str, node: &str) -> Process {
        let pid_file = self.test_dir.path().join(format!("{application}-{node}"));
        let mut process = None;
        eventually(
            || format!("{application} runs on {node}"),
            || {
                process = fs::read_to_string(&pid_file)
                    .ok()
                    .and_then(|text| Process::find(text.trim().parse().ok()?));
                process.is_some()
            },
        );
        process.expect("it was found above")
    }

    /// Waits until the group is online on another node than `former`, which is not asked. Returns
    /// that node.
    fn wait_for_failover(
        &self,
        observer: &wolfden_tests::rest_client::RestClient,
        former: &str,
    ) -> String {
        let group = observer.wait_until("/groups/G", |group| {
            group["State"] == "Online" && group["OwnerNode"] != former
        });
        let owner = wolfden_tests::rest_client::json_text(&group["OwnerNode"]);
        assert_eq!(self.mounted_on(), [owner.as_str()]);
        owner
    }
}

fn another_node(node: &str) -> &'static str {
    NODES.into_iter().find(|other| *other != node).expect("there are three")
}

#[test]
fn programs_end_while_their_service_and_monitor_are_frozen() {
    let role = Role::new();
    let lab = &role.lab;

    // The watchdog alone kills the programs of which the disk's next owner knows nothing.
    let owner = groups::owner(lab, "G");
    let observer = lab.node(another_node(&owner));
    let programs = ["Writer", "Idler", "Clerk", "Starter"]
        .map(|application| role.process(application, &owner));
    let frozen = lab::freeze_service_and_monitors(&role.test_dir, &owner);
    let next_owner = role.wait_for_failover(&observer, &owner);
    assert!(!programs.iter().any(Process::is_alive), "{programs:?} still run on {owner}");
    lab::thaw(&frozen);
    lab.wait_for_nodes(&NODES, "Up");
    assert_eq!(
        role.mounted_on(),
        [next_owner.as_str()],
        "the node that woke up has left the disk alone"
    );

    // With the watchdog and the guards frozen too, the disk's next owner alone ends Writer.
    let (owner, observer) = (&next_owner, lab.node(another_node(&next_owner)));
    let writer = role.process("Writer", owner);
    let mut frozen = lab::freeze_service_and_monitors(&role.test_dir, owner);
    for process in process_files::live_processes(&lab::run_dir(&role.test_dir, owner)) {
        if let NodeProcess::Other(pid) | NodeProcess::Watchdog(pid) = process {
            lab::signal(pid, Signal::STOP);
            frozen.push(pid);
        }
    }
    role.wait_for_failover(&observer, owner);
    assert!(!writer.is_alive(), "two nodes write to the disk");
    lab::thaw(&frozen);
    lab.wait_for_nodes(&NODES, "Up");
    role.lab.shutdown();
}

#[test]
fn mount_point_is_only_where_the_disk_is_online() {
    let role = Role::new();
    let lab = &role.lab;
    let first = groups::owner(lab, "G");
    assert_eq!(role.mounted_on(), [first.as_str()]);
    let second = another_node(&first);
    groups::move_to(lab, "G", second);
    assert_eq!(role.mounted_on(), [second]);

    let writer = role.process("Writer", second);
    lab.request_ok("PUT", "/lab/storage", json!({ "Node": second, "Cut": true }));
    assert!(!writer.is_alive() && !role.mount_point(second).is_symlink(), "a cut counts at once");
    let third = role.wait_for_failover(lab, second);
    lab.request_ok("POST", "/lab/heal", json!({}));
    assert_eq!(role.mounted_on(), [third.as_str()]);

    lab.node_action(&third, "kill");
    assert!(!role.mount_point(&third).is_symlink());
    role.wait_for_failover(lab, &third);
    lab.post_and_wait("/groups/G/offline", json!({}));
    assert_eq!(role.mounted_on(), [""; 0]);
    role.lab.shutdown();
}

#[test]
fn disk_has_one_path_and_each_node_a_temporary_folder_that_a_boot_empties() {
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 3);
    lab.wait_for_nodes(&NODES, "Up");
    let cluster = |arguments: &[&str]| {
        let output = lab::run_cli(&test_dir, arguments);
        assert!(output.status.success(), "{arguments:?}: {output:?}");
        String::from_utf8_lossy(&output.stdout).into_owned()
    };
    let volume = test_dir.shared_dir().join("volumes/data");
    let log = volume.join("log");
    let command =
        format!("sh -c 'touch $TMPDIR/mine; echo $TMPDIR >>{}; exec sleep 600'", log.display());
    groups::create(&lab, "G");
    groups::create_resource(&lab, "G", "Disk", "Physical Disk", json!({ "DiskPath": "data" }));
    groups::create_resource(
        &lab,
        "G",
        "App",
        "Generic Application",
        json!({ "CommandLine": command }),
    );
    groups::set_dependencies(&lab, "App", "[Disk]");
    groups::bring_online(&lab, "G");
    assert!(cluster(&["disk", "list"]).contains(&*volume.to_string_lossy()));

    let folders = || {
        fs::read_to_string(&log).unwrap_or_default().lines().map(PathBuf::from).collect::<Vec<_>>()
    };
    eventually(|| "the first owner writes".to_owned(), || folders().len() == 1);
    let owner = groups::owner(&lab, "G");
    cluster(&["lab", "kill", &owner]);
    eventually(|| "the second owner writes".to_owned(), || folders().len() == 2);
    cluster(&["lab", "start", &owner]);
    lab.wait_for_nodes(&NODES, "Up");
    assert_eq!(
        folders().iter().map(|folder| folder.join("mine").exists()).collect::<Vec<_>>(),
        [false, true]
    );
}
