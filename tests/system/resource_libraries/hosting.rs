//! Resource libraries in a live cluster: one in Rust, one in C, invalid files, and one that crashes
//! its process.

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use serde_json::{Value, json};
use wolfden_api::codes::control::CLUSCTL_RESOURCE_GET_COMMON_PROPERTIES;
use wolfden_api::codes::win32::{
    ERROR_BUSY, ERROR_CLUSTER_RESTYPE_NOT_SUPPORTED, ERROR_RESOURCE_NOT_FOUND,
};
use wolfden_test_requirements::requires;
use wolfden_test_support::wait::{holds_within, let_time_pass, wait_for};
use wolfden_tests::artifacts;
use wolfden_tests::groups;
use wolfden_tests::lab::Lab;
use wolfden_tests::processes::combined_output;
use wolfden_tests::rest_client::WAIT_TIMEOUT;
use wolfden_tests::rest_client::{RestClient, RestResponse};
use wolfden_tests::test_dir::TestDir;
use wolfden_view::url::encode_segment;

const EVENT_MONITOR_DIED: u32 = 1146;

/// The C example takes three steps of this many milliseconds to come online.
const STEP_MS: u32 = 500;

fn start_lab(test_dir: &TestDir) -> Lab {
    let mut command = Command::new(artifacts::cluster());
    command.args(["up", "--port", "0", "--nodes", "3", "--dir"]).arg(test_dir.lab_dir());
    command.env("COUNTER_STEP_MS", STEP_MS.to_string());
    Lab::start(test_dir, command)
}

fn service_pids(lab: &Lab) -> Vec<i32> {
    ["n1", "n2", "n3"].iter().map(|name| lab.service_pid(name)).collect()
}

/// Creates an unrelated online group, to check that it is not disturbed.
fn create_bystander(test_dir: &TestDir, lab: &Lab) {
    groups::create(lab, "Bystander");
    groups::create_resource(
        lab,
        "Bystander",
        "Witness",
        "Hello",
        json!({ "Path": test_dir.shared_dir().join("witness.txt") }),
    );
    groups::bring_online(lab, "Bystander");
}

fn failure_count(lab: &Lab, resource: &str) -> u64 {
    lab.get(&format!("/resources/{}", encode_segment(resource)))["Failures"]
        .as_u64()
        .expect("a count")
}

#[test]
fn rust_and_c_libraries_complete_the_resource_lifecycle() {
    let test_dir = TestDir::new();
    let counter =
        artifacts::c_library(&artifacts::root().join("examples/c/counter.c"), test_dir.path());
    let lab = start_lab(&test_dir);
    let before = service_pids(&lab);
    groups::register_type(&lab, "Hello", &artifacts::hello_library());
    groups::register_type(&lab, "Counter", &counter);

    let greeting = test_dir.shared_dir().join("greeting.txt");
    groups::create(&lab, "Libraries");
    groups::create_resource(
        &lab,
        "Libraries",
        "Greeting",
        "Hello",
        json!({ "Path": greeting, "Greeting": "from Rust" }),
    );
    groups::create_resource(&lab, "Libraries", "Steps", "Counter", json!({}));
    groups::set_properties(&lab, "/resources/Greeting", json!({ "RestartThreshold": 3 }));
    groups::set_dependencies(&lab, "Steps", "[Greeting]");

    // The C library reports OnlinePending for a while.
    lab.request_ok("POST", "/groups/Libraries/online", json!({}));
    lab.wait_until("/resources/Steps", |steps| steps["InternalState"] == "OnlinePending");
    assert_eq!(
        std::fs::read_to_string(&greeting).ok().as_deref(),
        Some("from Rust"),
        "its provider is online already"
    );
    lab.wait_for_state("/groups/Libraries", "Online");
    let log = lab.logs(&[&groups::owner(&lab, "Libraries")]);
    assert!(log.contains("step 3 of 3"), "the library's messages are in the cluster log");

    // A simulated failure is counted, and the resource restarts on the same node.
    let owner = groups::owner(&lab, "Libraries");
    for resource in ["Steps", "Greeting"] {
        let count = failure_count(&lab, resource);
        lab.request_ok("POST", &format!("/resources/{resource}/fail"), json!({}));
        lab.wait_until(&format!("/resources/{resource}"), |current| {
            current["Failures"] == count + 1
        });
        lab.wait_for_state("/groups/Libraries", "Online");
        assert_eq!(
            groups::owner(&lab, "Libraries"),
            owner,
            "the first failure of {resource} is no reason to move"
        );
    }
    // A real failure: the file that it watches is deleted.
    std::fs::remove_file(&greeting).expect("the file can be removed");
    lab.wait_until("/resources/Greeting", |current| current["Failures"] == 2);
    lab.wait_for_state("/groups/Libraries", "Online");
    assert!(greeting.exists(), "the restart recreated the file");

    // Move the group to each node.
    for target in ["n1", "n2", "n3"] {
        if groups::owner(&lab, "Libraries") != target {
            groups::move_to(&lab, "Libraries", target);
        }
        assert_eq!(std::fs::read_to_string(&greeting).ok().as_deref(), Some("from Rust"));
    }

    // Forced offline while its online is pending.
    lab.post_and_wait("/resources/Steps/offline", json!({}));
    lab.request_ok("POST", "/resources/Steps/online", json!({}));
    lab.wait_for_state("/resources/Steps", "OnlinePending");
    let response = lab.post_and_wait("/resources/Steps/offline", json!({ "Force": true }));
    assert_eq!(response["Resource"]["State"], "Offline", "{response}");
    let_time_pass(Duration::from_millis(u64::from(4 * STEP_MS)));
    assert_eq!(
        lab.get("/resources/Steps")["State"],
        "Offline",
        "late reports of the terminated Online are ignored"
    );
    assert_eq!(
        lab.post_and_wait("/resources/Steps/online", json!({}))["Resource"]["State"],
        "Online"
    );

    // Deleted: first the resources, then the types.
    let in_use = lab.request("DELETE", "/resource-types/Counter", Value::Null);
    assert_eq!(in_use.status, 409, "{}", in_use.text);
    lab.post_and_wait("/groups/Libraries/offline", json!({}));
    assert!(!greeting.exists(), "Offline removes the file");
    for resource in ["Steps", "Greeting"] {
        lab.request_ok("DELETE", &format!("/resources/{resource}"), Value::Null);
    }
    for name in ["Counter", "Hello"] {
        lab.request_ok("DELETE", &format!("/resource-types/{name}"), Value::Null);
    }
    lab.request_ok("DELETE", "/groups/Libraries", Value::Null);
    assert_eq!(
        lab.request("GET", "/resources/Steps", Value::Null).code(),
        Some(ERROR_RESOURCE_NOT_FOUND)
    );
    assert_eq!(service_pids(&lab), before, "no service had to be started again");
    lab.shutdown();
}

#[test]
fn invalid_libraries_fail_with_a_clear_error() {
    let test_dir = TestDir::new();
    let text = test_dir.path().join("text.so");
    std::fs::write(&text, "this is no library").expect("the file can be written");
    let empty = test_dir.path().join("empty.so");
    std::fs::write(&empty, "").expect("the file can be written");
    let folder = test_dir.path().join("folder");
    std::fs::create_dir(&folder).expect("the folder can be created");
    let bare = artifacts::c_library(
        &artifacts::root().join("tests/fixtures/libraries/without_startup_export.c"),
        test_dir.path(),
    );
    let counter =
        artifacts::c_library(&artifacts::root().join("examples/c/counter.c"), test_dir.path());
    let cases: [(&str, PathBuf, &str); 6] = [
        ("Text", text, "is no"),
        ("Empty", empty, "empty"),
        ("Folder", folder, "is not there"),
        ("Missing", test_dir.path().join("missing.so"), "is not there"),
        ("Bare", bare, "neither Startup nor StartupEx"),
        // A good library that does not know a type of this name.
        ("Stranger", counter, "5080"),
    ];
    let lab = start_lab(&test_dir);
    groups::register_type(&lab, "Hello", &artifacts::hello_library());
    create_bystander(&test_dir, &lab);
    let before = service_pids(&lab);
    groups::create(&lab, "Wrong");
    for (name, library, part) in &cases {
        groups::register_type_before_its_file(&lab, name, library);
        let body = json!({ "Name": name, "Group": "Wrong", "ResourceType": name });
        let created = lab.request("POST", "/resources", body);
        if created.is_accepted() {
            groups::set_properties(
                &lab,
                &format!("/resources/{name}"),
                json!({ "RestartAction": 0 }),
            );
            let response: RestResponse =
                lab.request("POST", &format!("/resources/{name}/online?wait=60"), json!({}));
            assert_ne!(response.body["Resource"]["State"], "Online", "{name}: {}", response.text);
        }
        // The response or a log names the file and the problem.
        let output = format!("{}{}", created.text, lab.logs(&["n1", "n2", "n3"]));
        let file = library.display().to_string();
        let is_reported = output.lines().any(|line| line.contains(&file) && line.contains(part));
        assert!(is_reported, "{name}: no line has both {part:?} and {file}: {}", created.text);
    }
    assert_eq!(lab.get("/groups/Bystander")["State"], "Online");
    assert_eq!(failure_count(&lab, "Witness"), 0, "the bystander is not disturbed");
    assert_eq!(service_pids(&lab), before);
    // All of it can be deleted again.
    lab.request_ok("DELETE", "/groups/Wrong?force=true", Value::Null);
    for (name, _, _) in &cases {
        lab.wait_until("/resources", |all| {
            !all.as_array().into_iter().flatten().any(|resource| resource["ResourceType"] == *name)
        });
        lab.request_ok("DELETE", &format!("/resource-types/{name}"), Value::Null);
    }
    lab.shutdown();
}

#[test]
fn library_crash_only_kills_its_monitor() {
    let test_dir = TestDir::new();
    let library = artifacts::c_library(
        &artifacts::root().join("tests/fixtures/libraries/crashing_library.c"),
        test_dir.path(),
    );
    let lab = start_lab(&test_dir);
    groups::register_type(&lab, "Hello", &artifacts::hello_library());
    groups::register_type(&lab, "Crasher", &library);
    create_bystander(&test_dir, &lab);
    let before = service_pids(&lab);
    let owner = groups::owner(&lab, "Bystander");

    for (name, signal) in [("null", "signal 11"), ("abort", "signal 6"), ("later", "signal 6")] {
        groups::create(&lab, name);
        groups::create_resource(&lab, name, name, "Crasher", json!({}));
        // No restart, so that it crashes only once.
        groups::set_properties(&lab, &format!("/resources/{name}"), json!({ "RestartAction": 0 }));
        if groups::owner(&lab, name) != owner {
            lab.post_and_wait(&format!("/groups/{name}/move"), json!({ "Node": owner }));
        }
        // The bystander shares the monitor: it goes down with it, and comes back.
        lab.wait_for_state("/groups/Bystander", "Online");
        let monitor_pid =
            lab.wait_until("/resources/Witness", |witness| witness["MonitorProcessId"].is_number())
                ["MonitorProcessId"]
                .clone();
        let exits_before = monitor_exit_count(&lab, &owner, signal);
        lab.request_ok("POST", &format!("/groups/{name}/online"), json!({ "Node": owner }));
        lab.wait_until(&format!("/resources/{name}"), |resource| resource["State"] == "Failed");
        lab.wait_until("/resources/Witness", |witness| {
            witness["State"] == "Online"
                && witness["MonitorProcessId"].is_number()
                && witness["MonitorProcessId"] != monitor_pid
        });
        assert_eq!(
            lab.get("/resources/Witness")["OwnerNode"],
            owner.as_str(),
            "a restart is enough"
        );
        assert_eq!(
            monitor_exit_count(&lab, &owner, signal),
            exits_before + 1,
            "{name}: one event reports the monitor's exit and its signal"
        );
        assert_eq!(service_pids(&lab), before, "{name}: the services keep running");
        lab.request_ok("DELETE", &format!("/resources/{name}"), Value::Null);
        // Reset the bystander's failure count, as the restart period would.
        lab.post_and_wait("/groups/Bystander/offline", json!({}));
        groups::bring_online(&lab, "Bystander");
    }
    assert!(test_dir.shared_dir().join("witness.txt").exists());

    // A crash in Startup, before there is an instance, must not be reported as a hang.
    groups::register_type(&lab, "Sudden", &library);
    groups::create(&lab, "Sudden");
    groups::create_resource(&lab, "Sudden", "Sudden", "Sudden", json!({}));
    groups::set_properties(&lab, "/resources/Sudden", json!({ "RestartAction": 0 }));
    lab.request_ok("POST", "/groups/Sudden/online", json!({}));
    lab.wait_until("/resources/Sudden", |resource| resource["State"] == "Failed");
    let owner = groups::owner(&lab, "Sudden");
    let count_events = |text: &str| lab.node(&owner).events_containing(text).len();
    assert!(count_events("Resource 'Sudden' has crashed in Startup") > 0, "{}", lab.diagnostics());
    assert_eq!(
        (count_events("did not return"), count_events("DeadlockTimeout")),
        (0, 0),
        "nothing has hung{}",
        lab.diagnostics()
    );
    lab.shutdown();
}

/// The number of this node's events about a monitor killed by this signal.
fn monitor_exit_count(lab: &Lab, node: &str, signal: &str) -> usize {
    let events = lab.node(node).events_containing("A Resource Monitor ended");
    let is_match = |event: &&Value| {
        event["EventId"] == EVENT_MONITOR_DIED
            && event["Text"].as_str().is_some_and(|text| text.contains(signal))
    };
    events.iter().filter(is_match).count()
}

#[requires(gdb)]
#[test]
fn attaching_a_debugger_does_not_fail_the_resource() {
    let test_dir = TestDir::new();
    let counter =
        artifacts::c_library(&artifacts::root().join("examples/c/counter.c"), test_dir.path());
    // With a single node, only a bug can take the resource offline while the debugger holds the
    // monitor.
    let lab = Lab::up(&test_dir, 1);
    lab.wait_for_nodes(&["n1"], "Up");
    groups::register_type(&lab, "Counter", &counter);
    groups::create(&lab, "G");
    groups::create_resource(&lab, "G", "Steps", "Counter", json!({}));
    groups::bring_online(&lab, "G");
    let output = wolfden_tests::lab::run_cli(&test_dir, &["resource", "debug", "Steps"]);
    let text = String::from_utf8(output.stdout).expect("text");
    let line = text
        .lines()
        .find_map(|line| line.strip_prefix("    "))
        .unwrap_or_else(|| panic!("no line in {text}"));
    // The fourth health check runs into the breakpoint, and the process stands still for longer
    // than its service waits for a lease.
    let gdb_args = "-batch -ex 'break CounterIsAlive' -ex 'ignore 1 3' -ex continue -ex backtrace \
        -ex 'shell sleep 3' -ex delete -ex detach";
    let output = Command::new("timeout")
        .args(["300", "bash", "-c", &format!("{line} {gdb_args}")])
        .output()
        .expect("the command can be started");
    let output = combined_output(&output);
    assert!(
        output.contains("#0") && output.contains("CounterIsAlive"),
        "{line}: {output}{}",
        lab.diagnostics()
    );
    let_time_pass(Duration::from_secs(1));
    assert_eq!(
        (&lab.get("/resources/Steps")["State"], failure_count(&lab, "Steps")),
        (&json!("Online"), 0),
        "{}",
        lab.diagnostics()
    );
    lab.shutdown();
}

/// `POST /dll/check` is behind the dashboard's buttons "Inspect" and "Test".
#[test]
fn library_check_is_cancelled_when_the_client_disconnects() {
    let test_dir = TestDir::new();
    let counter =
        artifacts::c_library(&artifacts::root().join("examples/c/counter.c"), test_dir.path());
    let lab = start_lab(&test_dir);
    lab.wait_for_nodes(&["n1", "n2", "n3"], "Up");
    groups::register_type(&lab, "Counter", &counter);
    let check = |client: &RestClient, kind: &str, test: bool| {
        client.request("POST", "/dll/check", json!({ "ResourceType": kind, "Test": test }))
    };

    let output = check(&lab, "counter", false).text;
    let report = output.split_once("event: report\ndata: ").unwrap_or_else(|| panic!("{output}")).1;
    let report: Value = serde_json::from_str(report.trim()).expect("JSON");
    assert_eq!(
        (&report["Types"][0]["Name"], &report["Problems"]),
        (&json!("Counter"), &json!([])),
        "{report}"
    );

    // A client starts a test and disconnects before it ends.
    let url = lab.url().to_owned();
    let aborting_client = std::thread::spawn(move || {
        let client = RestClient::with_timeout(&url, Duration::from_secs(4));
        wait_for(WAIT_TIMEOUT, || {
            Some(check(&client, "Counter", true))
                .filter(|response| response.code() != Some(ERROR_BUSY))
        })
    });
    let busy = wait_for(WAIT_TIMEOUT, || {
        Some(check(&lab, "Counter", false)).filter(|response| response.code() == Some(ERROR_BUSY))
    });
    assert!(
        busy.is_some_and(|response| response.text.contains("Counter is being checked")),
        "a second check is refused meanwhile"
    );
    let aborted =
        aborting_client.join().expect("the thread did not panic").expect("the check was accepted");
    assert!(!aborted.text.contains("event: report"), "{}", aborted.text);
    let is_free =
        holds_within(Duration::from_secs(10), || check(&lab, "Counter", false).is_accepted());
    assert!(is_free, "the check still runs after the client disconnected");

    let builtin = check(&lab, "IP Address", false);
    assert!(builtin.text.contains("part of Wolfden"), "{}", builtin.text);
    // A node does not run checks; it suggests the command.
    let node = RestClient::new(
        lab.get("/lab")["Nodes"][0]["ApiAddress"].as_str().expect("the process is running"),
    );
    let refused = check(&node, "Counter", true);
    assert!(refused.text.contains("cluster dll test LIBRARY --type Counter"), "{}", refused.text);
    lab.shutdown();
}

/// Source: MS-CMRP 3.1.4.2.27. A type may be registered before its library is installed.
#[test]
fn resource_waits_offline_until_its_library_is_installed() {
    let test_dir = TestDir::new();
    let library = test_dir.path().join("liblate.so");
    let lab = Lab::up(&test_dir, 2);
    lab.wait_for_nodes(&["n1", "n2"], "Up");
    groups::register_type(&lab, "Hello", &library);
    groups::create(&lab.node("n1"), "G");
    groups::create_resource(&lab, "G", "Late", "Hello", json!({}));
    let lacks_library =
        |events: &Value| events.to_string().contains("Node 'n2' cannot host 'Late'");
    lab.wait_until("/events", lacks_library);

    let properties = lab.request(
        "POST",
        "/resources/Late/control",
        json!({ "Code": CLUSCTL_RESOURCE_GET_COMMON_PROPERTIES }),
    );
    assert_eq!(properties.body["Code"], 0, "{}", properties.body);
    let refused = lab.request("POST", "/groups/G/move", json!({ "Node": "n2" }));
    assert_eq!(refused.code(), Some(ERROR_CLUSTER_RESTYPE_NOT_SUPPORTED), "{}", refused.body);
    assert_eq!(lab.post_and_wait("/groups/G/online", json!({}))["Group"]["State"], "Offline");
    assert_eq!(failure_count(&lab, "Late"), 0);
    lab.request_ok("POST", "/groups/G/offline", json!({}));

    let partial = test_dir.path().join("partial");
    std::fs::copy(artifacts::hello_library(), &partial).expect("copied");
    std::fs::rename(partial, &library).expect("installed");
    for node in ["n1", "n2"] {
        lab.wait_until("/events", |events| {
            events.to_string().contains(&format!("Node '{node}' has the library"))
        });
    }
    let greeting = json!({ "Path": test_dir.shared_dir().join("greeting.txt") });
    lab.request_ok("PATCH", "/resources/Late/parameters", greeting);
    groups::bring_online(&lab, "G");
    groups::move_to(&lab, "G", "n2");
    lab.shutdown();
}
