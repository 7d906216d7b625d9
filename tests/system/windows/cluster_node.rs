//! A node's Wine is a cluster node for the DLLs, programs and services in it, and its registry has
//! checkpoints.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use wolfden_api::codes::win32::ERROR_FILE_NOT_FOUND;
use wolfden_test_requirements::requires;
use wolfden_tests::lab::Lab;
use wolfden_tests::rest_client::json_text;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::windows::{self, WINE_START_TIMEOUT};
use wolfden_tests::{artifacts, groups};

use super::{run_in_wine, wait_until};

/// The key in which the fixture counts its starts, and one below it.
const KEY: &str = r"SOFTWARE\Probe";
const SUBKEY: &str = r"HKLM\SOFTWARE\Probe\Ports";

/// Less than the 30 s between two of the times at which Wine saves its registry by itself.
const LESS_THAN_WINE_SAVE_INTERVAL: Duration = Duration::from_secs(28);

fn probe_source() -> PathBuf {
    artifacts::root().join("tests/fixtures/windows/node_probe.c")
}

fn wait_for_log(lab: &Lab, node: &str, text: &str) {
    wait_until(lab, &format!("the log of {node} has {text:?}"), || {
        lab.logs(&[node]).contains(text)
    });
}

/// Every node opens the resource, so all start Wine at once. On a busy computer that can cost the
/// lab its leader for a moment.
fn create_first_probe(lab: &Lab, name: &str, nodes: &[&str]) {
    groups::create_resource(lab, "G", name, "Probe", json!({}));
    for node in nodes {
        wait_for_log(lab, node, "the Wine session of this node is ready");
    }
    lab.wait_for_quorum();
}

fn wait_for_owner(lab: &Lab, group: &str, is_wanted: impl Fn(&str) -> bool) -> String {
    let is_there =
        |group: &Value| group["State"] == "Online" && is_wanted(&json_text(&group["OwnerNode"]));
    json_text(
        &lab.wait_until_timeout(WINE_START_TIMEOUT, &format!("/groups/{group}"), is_there)["OwnerNode"],
    )
}

fn move_group(lab: &Lab, group: &str, node: &str) {
    lab.request_ok("POST", &format!("/groups/{group}/move"), json!({ "Node": node }));
    wait_for_owner(lab, group, |owner| owner == node);
}

/// Runs Wine's `reg.exe`.
fn reg(test_dir: &TestDir, node: &str, arguments: &[&str]) -> String {
    run_in_wine(test_dir, node, Path::new("reg.exe"), arguments)
}

/// What the fixture reports on n2 of a cluster of Windows Server 2016, which is build 14393.
fn expected_report(cluster: &str) -> [String; 11] {
    [
        "version 10.0.14393, server 1.",
        "product Windows Server 2016 Datacenter.",
        "system32 has OpenClusterEx 1, ResUtilGetResourceName 1, loaded once 1.",
        "service Cluster Service running 1.",
        "Cluster exists 1.",
        &format!("cluster {cluster}."),
        "resource Address of type IP Address.",
        "resource Service of type Generic Service.",
        "computer N2, host n2, node n2, id 2.",
        "n1 resolves to 127.0.0.1 and 127.0.0.1.",
        "office resolves to 127.192.2.9 and 127.192.2.9.",
    ]
    .map(str::to_owned)
}

#[requires(wine, mingw)]
#[test]
fn dll_program_and_service_find_a_cluster_node() {
    let test_dir = TestDir::new();
    let dll = windows::c_dll(&probe_source(), test_dir.path());
    let program = windows::linked_program(&probe_source(), test_dir.path());
    let mut command = Command::new(artifacts::cluster());
    command
        .args(["up", "--port", "0", "--nodes", "2", "--windows", "2016", "--dir"])
        .arg(test_dir.lab_dir());
    let lab = Lab::start(&test_dir, command);
    lab.wait_for_nodes(&["n1", "n2"], "Up");
    // The first program starts the session, although no resource needs one.
    run_in_wine(&test_dir, "n2", &program, &["install"]);
    groups::register_type(&lab, "Probe", &dll);
    groups::create(&lab, "G");
    if groups::owner(&lab, "G") != "n2" {
        groups::move_empty(&lab, "G", "n2");
    }
    let address = json!({ "Address": "192.0.2.9", "SubnetMask": "255.0.0.0" });
    groups::create_resource(&lab, "G", "Address", "IP Address", address);
    groups::create_resource(&lab, "G", "Name", "Network Name", json!({ "Name": "OFFICE" }));
    create_first_probe(&lab, "Dll", &["n1", "n2"]);
    groups::create_resource(
        &lab,
        "G",
        "Service",
        "Generic Service",
        json!({ "ServiceName": "Probe" }),
    );
    for (resource, provider) in [("Name", "[Address]"), ("Dll", "[Name]"), ("Service", "[Name]")] {
        groups::set_dependencies(&lab, resource, provider);
    }
    lab.request_ok("POST", "/groups/G/online", json!({}));
    wait_for_owner(&lab, "G", |owner| owner == "n2");

    let has_line = |source: &str, text: &str| {
        let is_logged =
            || lab.logs(&["n2"]).lines().any(|line| line.contains(source) && line.contains(text));
        wait_until(&lab, &format!("the log has a line with {source:?} and {text:?}"), is_logged);
    };
    let printed = run_in_wine(&test_dir, "n2", &program, &[]);
    for line in expected_report(&json_text(&lab.get("/cluster")["Name"])) {
        assert!(printed.contains(&line), "{line}\n{printed}");
        has_line("dll: ", &line);
        has_line("ReportEvent of a service: ", &line);
    }
    has_line("ERR", "<Dll>: ReportEvent: source Probe, event 7: disk; is full");
    has_line("INFO", "<Dll>: ReportEvent: source Other, event 8: narrow event");
    has_line("<Dll>", "OutputDebugString: wide text");
    has_line("<Dll>", "OutputDebugString: narrow text");
    has_line("dll: ", "last error 112.");

    // A program finds every change that was made before it started.
    lab.post_and_wait("/groups/G/offline", json!({}));
    lab.request_ok("DELETE", "/resources/Dll", Value::Null);
    groups::create_resource(&lab, "G", "Later", "Probe", json!({}));
    let printed = run_in_wine(&test_dir, "n2", &program, &[]);
    assert!(
        printed.contains("resource Later of type Probe.") && !printed.contains("resource Dll"),
        "{printed}"
    );
    assert!(printed.contains("office resolves to none and none."), "{printed}");
    lab.shutdown();
    let saved = std::fs::read_to_string(test_dir.lab_dir().join("n2/wine/system.reg"))
        .expect("Wine's registry");
    assert!(
        saved.contains(r"Services\\Probe]") && !saved.contains("[Cluster"),
        "the cluster registry is not saved"
    );
}

#[requires(wine, mingw)]
#[test]
fn checkpoint_carries_the_registry_of_wine_through_a_move_and_a_killed_node() {
    let test_dir = TestDir::new();
    let dll = windows::c_dll(&probe_source(), test_dir.path());
    let lab = Lab::up(&test_dir, 3);
    lab.wait_for_nodes(&["n1", "n2", "n3"], "Up");
    // No poll comes to save a checkpoint.
    let polls = json!({ "DllName": dll, "LooksAlivePollInterval": 3_600_000, "IsAlivePollInterval": 3_600_000 });
    lab.request_ok("POST", "/resource-types/Probe", polls);
    groups::create(&lab, "G");
    if groups::owner(&lab, "G") != "n2" {
        groups::move_empty(&lab, "G", "n2");
    }
    create_first_probe(&lab, "Counter", &["n1", "n2", "n3"]);
    lab.request_ok("POST", "/groups/G/online", json!({}));
    wait_for_owner(&lab, "G", |owner| owner == "n2");
    let add =
        |key: &str| lab.request("POST", "/resources/Counter/checkpoints", json!({ "Key": key }));
    assert_eq!(add(r"SOFTWARE\Absent").code(), Some(ERROR_FILE_NOT_FOUND));
    for (key, reason) in
        [("SOFTWARE", "choose keys further down"), (r"Cluster\Nodes", "every node has already")]
    {
        let refused = add(key);
        assert!(!refused.is_accepted() && refused.text.contains(reason), "{key}: {}", refused.text);
    }
    let added = add(KEY);
    assert!(added.is_accepted(), "{}", added.text);

    // What the new owner had in the key is replaced.
    reg(&test_dir, "n3", &["add", r"HKLM\SOFTWARE\Probe\Stale", "/f"]);
    reg(
        &test_dir,
        "n2",
        &["add", SUBKEY, "/v", "List", "/t", "REG_MULTI_SZ", "/d", r"80\0443", "/f"],
    );
    move_group(&lab, "G", "n3");
    wait_for_log(&lab, "n3", "start number 2.");
    let query = |node: &str| reg(&test_dir, node, &["query", &format!(r"HKLM\{KEY}"), "/s"]);
    let restored = query("n3");
    assert!(
        restored.contains(r"REG_MULTI_SZ    80\0443") && !restored.contains("Stale"),
        "{restored}"
    );

    // A change by any program is saved while the resource is online.
    reg(&test_dir, "n3", &["add", SUBKEY, "/v", "Note", "/d", "written on n3", "/f"]);
    let id = json_text(&lab.get("/registry?key=Checkpoints")["Keys"][0]);
    let is_saved = |key: &Value| key.to_string().contains("written on n3");
    lab.wait_until_timeout(
        WINE_START_TIMEOUT,
        &format!("/registry?key=Checkpoints%5C{id}%5C00000001"),
        is_saved,
    );
    install_and_wait_until_saved(&lab, &test_dir, "n3");
    lab.node_action("n3", "kill");
    let owner = wait_for_owner(&lab, "G", |owner| owner != "n3");
    wait_for_log(&lab, &owner, "start number 3.");
    assert!(query(&owner).contains("written on n3"));

    lab.restart_node("n3");
    lab.wait_for_nodes(&["n3"], "Up");
    assert!(reg(&test_dir, "n3", &["query", r"HKLM\SOFTWARE\Installed"]).contains("Second"));
    move_group(&lab, "G", "n3");
    wait_for_log(&lab, "n3", "start number 4.");
    carries_the_key_of_a_native_resource(&lab, &test_dir, &owner);
    lab.shutdown();
}

/// Writes two values outside any checkpoint. Wine alone cannot save the second so soon after the
/// first.
fn install_and_wait_until_saved(lab: &Lab, test_dir: &TestDir, node: &str) {
    let file = test_dir.lab_dir().join(node).join("wine/system.reg");
    let [first, second] = ["First", "Second"].map(|name| {
        reg(
            test_dir,
            node,
            &["add", r"HKLM\SOFTWARE\Installed", "/v", name, "/d", "installed", "/f"],
        );
        let line = format!("\"{name}\"=\"installed\"");
        wait_until(lab, &format!("{name} is saved"), || {
            std::fs::read_to_string(&file).is_ok_and(|text| text.contains(&line))
        });
        Instant::now()
    });
    assert!(second - first < LESS_THAN_WINE_SAVE_INTERVAL, "only Wine saves its registry");
}

/// A Generic Application or a script is hosted by the native monitor, while its program uses the
/// registry of Wine.
fn carries_the_key_of_a_native_resource(lab: &Lab, test_dir: &TestDir, other: &str) {
    let address = json!({ "Address": "127.78.5.10", "SubnetMask": "255.0.0.0" });
    groups::create_resource(lab, "G", "Native", "IP Address", address);
    groups::bring_online(lab, "G");
    let set =
        |text| reg(test_dir, "n3", &["add", r"HKLM\SOFTWARE\App", "/v", "Mode", "/d", text, "/f"]);
    set("early");
    lab.request_ok("POST", "/resources/Native/checkpoints", json!({ "Key": r"Software\App" }));
    set("late");
    move_group(lab, "G", other);
    assert!(reg(test_dir, other, &["query", r"HKLM\SOFTWARE\App"]).contains("late"));
}
