//! A lab with names, in the background; nodes that join it, are evicted and return; its spare
//! disks; and its end.
//!
//! These labs have the times of Windows, so that a busy machine costs them no node.

use std::path::Path;
use std::process::{Command, Output};

use rustix::process::{Pid, Signal, getsid};
use serde_json::{Value, json};
use wolfden_api::codes::win32::{
    ERROR_CLUSTER_NO_QUORUM, ERROR_CLUSTER_NODE_EXISTS, ERROR_CLUSTER_NODE_NOT_FOUND,
    ERROR_FILE_NOT_FOUND, ERROR_INVALID_DATA, ERROR_INVALID_NAME, ERROR_INVALID_PARAMETER,
    ERROR_INVALID_STATE, ERROR_OBJECT_ALREADY_EXISTS,
};
use wolfden_tests::lab::{self, Lab, run_cli};
use wolfden_tests::processes::{self, Process, combined_output};
use wolfden_tests::rest_client::{RestClient, json_text};
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::{artifacts, eventually, groups};

const LAB_OPTIONS: &str = "--port 0 --timing real";

/// A test's directory, whose detached labs are killed however the test ends.
struct Session(TestDir);

impl Session {
    fn processes(&self) -> Vec<Process> {
        processes::referencing(&self.0.path().display().to_string())
    }

    /// Runs a line in a shell. It returns only when nothing holds its output open.
    fn run(&self, line: &str) -> Output {
        let programs =
            artifacts::cluster().parent().expect("it is in a folder").display().to_string();
        let mut shell = Command::new("sh");
        shell
            .args(["-c", &line.replace("--detach", &format!("--detach {LAB_OPTIONS}"))])
            .current_dir(self.0.path());
        shell.env("PATH", format!("{programs}:{}", std::env::var("PATH").unwrap_or_default()));
        shell.env("XDG_STATE_HOME", self.0.state_dir()).env_remove("CLUSTER_ENDPOINT");
        shell.output().expect("there is a shell")
    }

    #[track_caller]
    fn run_ok(&self, line: &str) -> String {
        let output = self.run(line);
        assert!(output.status.success(), "{line}: {}", combined_output(&output));
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    #[track_caller]
    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.run_ok(&format!("{line} --json"))).expect("the output is JSON")
    }

    #[track_caller]
    fn assert_fails(&self, line: &str, part: &str) {
        let output = self.run(line);
        let text = combined_output(&output);
        assert!(!output.status.success() && text.contains(part), "{line}: {text}");
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        self.processes().iter().for_each(|process| lab::signal(process.id, Signal::KILL));
    }
}

/// `cluster up` with these options, until its nodes are up.
pub(super) fn up(test_dir: &TestDir, options: &str) -> Lab {
    let mut command = Command::new(artifacts::cluster());
    command
        .arg("up")
        .args(LAB_OPTIONS.split(' '))
        .args(options.split_whitespace())
        .arg("--dir")
        .arg(test_dir.lab_dir());
    let lab = Lab::start(test_dir, command);
    lab.post_and_wait("/lab/start", Value::Null);
    lab
}

/// One field of each item of a list, with spaces between them.
fn column(list: &Value, field: &str) -> String {
    list.as_array()
        .into_iter()
        .flatten()
        .map(|item| json_text(&item[field]))
        .collect::<Vec<_>>()
        .join(" ")
}

#[track_caller]
fn assert_refused(lab: &RestClient, method: &str, path: &str, body: Value, code: u32, part: &str) {
    let response = lab.request(method, path, body);
    assert!(
        response.code() == Some(code) && response.text.contains(part),
        "{method} {path}: {}",
        response.text
    );
}

#[track_caller]
fn evict(lab: &Lab, node: &str) {
    let accepted = lab.request_ok("DELETE", &format!("/nodes/{node}?wait=60"), Value::Null);
    assert!(accepted["Pending"] == false && accepted["Node"].is_null(), "{accepted}");
}

/// Waits until the lab has noticed an eviction, and the node's service has exited.
fn wait_until_gone(lab: &Lab, node: &str) {
    lab.wait_until("/lab", |view| {
        view["EvictedNodes"] == json!([node]) && lab.lab_node_status(node).is_null()
    });
}

/// Each `text` block has parts of what the `sh` block before it prints.
#[test]
fn commands_of_the_guide_do_what_it_says() {
    let session = Session(TestDir::new());
    let page = std::fs::read_to_string(artifacts::root().join("docs/guides/lab.md"))
        .expect("the guide is readable");
    let (mut output, mut commands) = (String::new(), 0);
    for block in page.split("```").skip(1).step_by(2) {
        match block.split_once('\n').expect("a block names its language") {
            ("sh", lines) => {
                // The reader's lab has no such delay, but this one has the timing of Windows.
                if lines.starts_with("cluster node evict") {
                    session.run_ok("cluster properties AddEvictDelay=0");
                }
                output = lines.lines().map(|line| session.run_ok(line)).collect();
                commands += lines.lines().count();
            }
            (_, lines) => lines
                .lines()
                .for_each(|line| assert!(output.contains(line), "{line:?} is not in\n{output}")),
        }
    }
    assert!(commands >= 15, "{commands}");
    assert!(!session.0.state_dir().join("wolfden/clusters/shop").exists());
    assert_eq!(session.processes(), []);
}

#[test]
fn detached_labs_are_found_by_name_and_ended_one_by_one() {
    let session = Session(TestDir::new());
    session.assert_fails("cluster down", "no labs are running");
    session.assert_fails("cluster up --dir bad --node shared --detach", "choose another name");
    assert_eq!(session.processes(), []);

    let shop = session.json("cluster up --dir shop --name SHOP --node east --detach");
    let pid = i32::try_from(shop["ProcessId"].as_u64().expect("a number")).expect("a process id");
    assert_eq!(
        getsid(Pid::from_raw(pid)).ok(),
        Pid::from_raw(pid),
        "no terminal can hang up on it"
    );
    let client = RestClient::new(&json_text(&shop["Url"]));
    assert_eq!((&shop["Name"], &client.get("/cluster")["Name"]), (&json!("SHOP"), &json!("SHOP")));
    assert_eq!(column(&client.get("/nodes"), "State"), "Up");
    session.assert_fails("cluster up --dir shop --detach", &format!("process {pid}"));

    let mail = session.json("cluster up --name MAIL --nodes 1 --detach");
    assert_eq!(column(&session.json("cluster lab list"), "Name"), "MAIL SHOP");
    for (name, lab) in
        [("shop", &shop), ("EAST", &shop), ("east.example.com", &shop), ("n1", &mail), (".", &mail)]
    {
        assert_eq!(
            session.json(&format!("cluster --cluster {name} lab show"))["Url"],
            lab["Url"],
            "{name}"
        );
    }
    assert!(session.run_ok("cluster shop.example.com node /status").contains("east"));
    session.assert_fails(
        "cluster OTHER node /status",
        "'OTHER' is neither a command nor a local cluster",
    );
    session.assert_fails("cluster down --delete", "several labs are running");
    session
        .assert_fails("cluster --cluster OTHER down --delete", "no lab named 'OTHER' is running");
    session.run_ok("cluster --cluster SHOP rename STORE");
    assert_eq!(column(&session.json("cluster lab list"), "Name"), "MAIL STORE");

    // A lab is found and ended while none of its nodes runs.
    session.run_ok("cluster --cluster STORE stop --wait");
    std::fs::write(session.0.path().join("shop/notes.txt"), "mine")
        .expect("the folder is writable");
    assert!(
        session
            .run_ok("cluster --cluster STORE down --delete")
            .contains("do not belong to the lab")
    );
    assert!(Process::find(pid).is_none());
    assert_eq!(session.run_ok("ls -A shop"), "notes.txt\n");

    // A lab that was killed has left its record, and another process has its id by now.
    let lab_file = session.0.state_dir().join("wolfden/lab.json");
    let mut records: Vec<Value> =
        serde_json::from_slice(&std::fs::read(&lab_file).expect("readable")).expect("JSON");
    records.insert(
        0,
        json!({ "url": shop["Url"], "pid": std::process::id(), "start_time": "1", "name": "OLD" }),
    );
    std::fs::write(&lab_file, json!(records).to_string()).expect("writable");
    assert!(session.run_ok("cluster down").contains("cluster up --dir"));
    session.assert_fails("cluster --cluster MAIL down", "clusters/mail");
    assert_eq!(session.processes(), []);
    assert!(Path::new(&json_text(&mail["Directory"])).join("n1/identity.json").exists());
    assert_eq!(session.json("cluster lab list"), json!([]));
}

#[test]
fn nodes_join_are_evicted_and_return() {
    let test_dir = TestDir::new();
    let lab = up(&test_dir, "--node west --node east");
    groups::create(&lab, "Web");
    assert_eq!(
        column(&lab.post_and_wait("/lab/nodes", json!({ "Name": "north" }))["Nodes"], "Name"),
        "west east north"
    );
    let assert_up = |lab: &Lab, name: &str, id: &str| {
        let node = lab.request_ok("GET", &format!("/nodes/{name}"), Value::Null);
        assert_eq!((&node["State"], &node["Id"]), (&json!("Up"), &json!(id)), "{node}");
    };
    for (name, id) in [("west", "1"), ("east", "2"), ("north", "3")] {
        assert_up(&lab, name, id);
    }
    assert_eq!(
        lab.post_and_wait("/groups/Web/move", json!({ "Node": "north" }))["Group"]["OwnerNode"],
        "north"
    );
    check_refused_nodes(&lab, &test_dir);

    evict(&lab, "north");
    wait_until_gone(&lab, "north");
    let log = lab.request("GET", "/log?node=north", Value::Null).text;
    let (_, end) = log.split_once("is to be evicted").expect("it has seen the request");
    assert!(
        end.contains("Node 'north' was evicted") && !end.contains("Quorum was lost"),
        "it was not told: {end}"
    );
    assert_eq!(column(&lab.post_and_wait("/lab/heal", Value::Null)["Nodes"], "Name"), "west east");
    assert_refused(
        &lab,
        "POST",
        "/lab/nodes/north/start?wait=1",
        json!({}),
        ERROR_INVALID_STATE,
        "lab add north",
    );
    lab.request_ok("PUT", "/lab/partition", json!({ "Sides": [["west", "east"]] }));

    // A join that the cluster refuses leaves nothing behind.
    lab.request_ok("PATCH", "/cluster", json!({ "Properties": { "AddEvictDelay": 600 } }));
    for name in ["south", "north"] {
        let response = lab.request("POST", "/lab/nodes", json!({ "Name": name }));
        let is_explained = ["refused: ", "Try again in", "AddEvictDelay"]
            .iter()
            .all(|part| response.text.contains(part));
        assert!(response.code() == Some(ERROR_INVALID_STATE) && is_explained, "{}", response.text);
    }
    assert_eq!(
        (test_dir.lab_dir().join("south").exists(), &lab.get("/lab")["EvictedNodes"]),
        (false, &json!(["north"]))
    );
    assert!(!lab.get("/history")["Nodes"].to_string().contains("south"));
    lab.request_ok("PATCH", "/cluster", json!({ "Properties": { "AddEvictDelay": 0 } }));

    // The next node gets the id of the evicted one, and not its cut link.
    lab.request_ok("PUT", "/lab/links", json!({ "From": "north", "To": "west", "Cut": true }));
    lab.post_and_wait("/lab/nodes", Value::Null);
    assert_up(&lab, "n4", "3");
    lab.shutdown();

    let lab = up(&test_dir, "");
    let view = lab.get("/lab");
    assert_eq!(
        (column(&view["Nodes"], "Name").as_str(), &view["EvictedNodes"]),
        ("west east n4", &json!(["north"]))
    );
    assert!(lab.post_and_wait("/lab/nodes", json!({ "Name": "NORTH" }))["EvictedNodes"].is_null());
    assert_up(&lab, "north", "4");
    assert_eq!(
        lab.post_and_wait("/groups/Web/move", json!({ "Node": "north" }))["Group"]["OwnerNode"],
        "north"
    );

    evict(&lab, "n4");
    let output = run_cli(&test_dir, &["lab", "remove", "n4"]);
    assert!(output.status.success(), "{}", combined_output(&output));
    assert!(!test_dir.lab_dir().join("n4").exists() && lab.get("/lab")["EvictedNodes"].is_null());

    // The node that usually answers for the lab is evicted just before the end. It returns when it
    // is named at the start.
    evict(&lab, "east");
    lab.shutdown();
    let lab = up(&test_dir, "--node east");
    assert_up(&lab, "east", "2");
    lab.shutdown();
}

#[test]
fn named_node_returns_although_the_previous_lab_missed_its_eviction() {
    let test_dir = TestDir::new();
    let lab = up(&test_dir, "--node west --node east --node north");
    lab.request_ok("PATCH", "/cluster", json!({ "Properties": { "AddEvictDelay": 0 } }));
    let node_list = test_dir.lab_dir().join("nodes.json");
    let before = std::fs::read(&node_list).expect("the lab has written it");
    evict(&lab, "east");
    lab.shutdown();
    std::fs::write(&node_list, before).expect("the folder is writable");

    let lab = up(&test_dir, "--node east");
    assert_eq!(lab.request_ok("GET", "/nodes/east", Value::Null)["State"], "Up");
    lab.shutdown();
}

fn check_refused_nodes(lab: &Lab, test_dir: &TestDir) {
    std::fs::create_dir(test_dir.lab_dir().join("mine")).expect("the folder is writable");
    for (body, code, part) in [
        (json!({ "Name": "EAST" }), ERROR_CLUSTER_NODE_EXISTS, "east is already a member"),
        (json!({ "Name": "../up" }), ERROR_INVALID_NAME, "not a valid node name"),
        (json!({ "Name": "--form" }), ERROR_INVALID_NAME, "taken for an option"),
        (json!({ "Name": "shared" }), ERROR_INVALID_NAME, "choose another name"),
        (json!({ "Name": "mine" }), ERROR_INVALID_NAME, "choose another name"),
        (json!({ "Subnets": [1] }), ERROR_INVALID_PARAMETER, "no subnets"),
        (json!({ "Node": "south" }), ERROR_INVALID_DATA, "unknown field"),
    ] {
        assert_refused(lab, "POST", "/lab/nodes", body, code, part);
    }
    assert_refused(
        lab,
        "POST",
        "/lab/nodes?patience=1",
        json!({}),
        ERROR_INVALID_PARAMETER,
        "patience",
    );
    assert_refused(
        lab,
        "DELETE",
        "/lab/nodes/east",
        Value::Null,
        ERROR_INVALID_STATE,
        "evict it first",
    );
    assert_refused(
        lab,
        "DELETE",
        "/lab/nodes/mine",
        Value::Null,
        ERROR_CLUSTER_NODE_NOT_FOUND,
        "no node 'mine'",
    );
    assert_eq!(column(&lab.get("/lab")["Nodes"], "Name"), "west east north");
}

#[test]
fn new_node_is_in_the_subnet_that_it_is_given() {
    let test_dir = TestDir::new();
    let lab = up(&test_dir, "--node oslo,bergen --subnet oslo --subnet bergen");
    assert_refused(
        &lab,
        "POST",
        "/lab/nodes",
        json!({}),
        ERROR_INVALID_PARAMETER,
        "the lab's subnets are 1, 2",
    );
    assert_refused(
        &lab,
        "POST",
        "/lab/nodes",
        json!({ "Subnets": [3] }),
        ERROR_INVALID_PARAMETER,
        "are 1, 2",
    );
    let output = run_cli(&test_dir, &["lab", "add", "voss", "--subnet", "2", "--wait"]);
    assert!(output.status.success(), "{}", combined_output(&output));
    let assert_in_subnet = |lab: &Lab| {
        let interface = lab
            .get("/network-interfaces")
            .as_array()
            .and_then(|all| all.iter().find(|one| one["Node"] == "voss").cloned());
        let interface = interface.expect("it has an interface");
        assert_eq!(
            (&interface["Address"], &interface["Network"]),
            (&json!("127.2.0.3"), &json!("Cluster Network 2"))
        );
    };
    assert_in_subnet(&lab);
    lab.shutdown();
    let lab = up(&test_dir, "");
    assert_in_subnet(&lab);
    lab.shutdown();
}

#[test]
fn stops_and_starts_wait_and_logs_need_no_node() {
    let test_dir = TestDir::new();
    let lab = up(&test_dir, "--nodes 3");
    for stop in ["/lab/nodes/n3/stop", "/nodes/n3/stop"] {
        assert_ne!(lab.post_and_wait(stop, Value::Null)["Pending"], true);
        assert_eq!(lab.lab_node_status("n3")["Process"], "stopped", "{stop}");
        lab.post_and_wait("/lab/nodes/n3/start", Value::Null);
        assert_eq!(lab.get("/nodes/n3")["State"], "Up");
    }
    // A node waits for another one without the lab.
    let stopped = lab.node("n1").post_and_wait("/nodes/n3/stop", Value::Null);
    assert_eq!((&stopped["Pending"], &stopped["Node"]["State"]), (&json!(false), &json!("Down")));
    lab.restart_node("n3");
    lab.wait_for_nodes(&["n1", "n2", "n3"], "Up");

    assert_eq!(lab.post_and_wait("/cluster/stop", Value::Null)["Pending"], false);
    assert_eq!(column(&lab.get("/lab")["Nodes"], "Process"), "stopped stopped stopped");
    assert_refused(&lab, "POST", "/lab/nodes", json!({}), ERROR_CLUSTER_NO_QUORUM, "no quorum");
    let log = std::fs::read_to_string(test_dir.lab_dir().join("n2/log/cluster.log"))
        .expect("it has a log");
    let last_line = log.lines().last().expect("it is not empty");
    assert_eq!(
        lab.request("GET", "/log?node=N2&tail=1", Value::Null).text.trim_end(),
        last_line.trim_end()
    );
    assert!(combined_output(&run_cli(&test_dir, &["log", "--node", "n2"])).contains(last_line));

    // One of three has no quorum, so there is nothing to wait for.
    let alone =
        lab.request_ok("POST", "/lab/nodes/n1/start?wait=60", json!({ "PreventQuorum": true }));
    assert!(alone["Failure"].as_str().is_some_and(|text| text.contains("no quorum")), "{alone}");
    lab.post_and_wait("/lab/start", Value::Null);
    assert_eq!(column(&lab.get("/nodes"), "State"), "Up Up Up");
    lab.shutdown();
}

#[test]
fn spare_disk_becomes_a_resource_and_is_available_again() {
    let test_dir = TestDir::new();
    let lab = up(&test_dir, "--nodes 2 --disks 2");
    lab.request_ok("POST", "/lab/disks", Value::Null);
    let disks = lab.get("/disks");
    assert_eq!([column(&disks, "Number"), column(&disks, "Name")], ["1 2 3", "disk1 disk2 disk3"]);
    assert!(
        disks[1]["Size"].as_u64() >= disks[1]["FreeSpace"].as_u64()
            && disks[1]["Size"].as_u64() > Some(0)
    );

    let resource = &lab.post_and_wait("/disks/2/resource", Value::Null)["Resource"];
    let fields =
        ["Name", "OwnerGroup", "ResourceType", "State"].map(|field| json_text(&resource[field]));
    assert_eq!(fields, ["Cluster Disk 2", "Available Storage", "Physical Disk", "Online"]);
    assert_eq!(
        column(&lab.get("/disks"), "ResourceName"),
        "Cluster Disk 1 Cluster Disk 2 Cluster Disk 3"
    );
    assert_eq!(
        lab.get("/resources/Cluster%20Disk%202/parameters")["DiskIdGuid"]["Value"],
        disks[1]["Id"]
    );
    assert_refused(
        &lab,
        "POST",
        "/disks/DISK2/resource",
        json!({}),
        ERROR_OBJECT_ALREADY_EXISTS,
        "Cluster Disk 2",
    );
    assert_refused(
        &lab,
        "POST",
        "/disks/9/resource",
        json!({}),
        ERROR_FILE_NOT_FOUND,
        "no disk '9'",
    );

    // The id alone selects a disk, for the resource and for the witness on it.
    let mut by_id =
        json!({ "Name": "Q", "Group": "Available Storage", "ResourceType": "Physical Disk" });
    by_id["Parameters"] = json!({ "DiskIdGuid": "3" });
    assert_refused(
        &lab,
        "POST",
        "/resources",
        by_id.clone(),
        ERROR_INVALID_PARAMETER,
        "cluster disk list",
    );
    by_id["Parameters"] = json!({ "DiskIdGuid": disks[2]["Id"] });
    lab.request_ok("POST", "/resources", by_id);
    assert_eq!(
        lab.post_and_wait("/resources/Q/online", Value::Null)["Resource"]["State"],
        "Online"
    );
    lab.request_ok("PUT", "/quorum", json!({ "QuorumResource": "Q" }));
    let store = test_dir.shared_dir().join("disks/disk3/MSCS");
    eventually(|| format!("the witness is in {}", store.display()), || store.exists());
    assert_eq!(column(&lab.get("/disks"), "Resource"), "null Cluster Disk 2 Q");

    lab.post_and_wait("/resources/Cluster%20Disk%202/offline", Value::Null);
    lab.request_ok("DELETE", "/resources/Cluster%20Disk%202", Value::Null);
    let available = run_cli(&test_dir, &["disk", "list", "--available", "--json"]);
    assert_eq!(
        column(&serde_json::from_slice(&available.stdout).expect("JSON"), "Name"),
        "disk1 disk2"
    );
    lab.shutdown();
}

/// The description has what the guide to the API lists, and the lab serves it, to the owner alone.
#[test]
fn routes_of_the_lab_are_described_and_protected() {
    let test_dir = TestDir::new();
    let lab = up(&test_dir, "--nodes 1");
    let token = run_cli(&test_dir, &["token", "create", "guest", "--read-only"]).stdout;
    let reader = RestClient::with_token(lab.url(), String::from_utf8_lossy(&token).trim());
    let guide = std::fs::read_to_string(artifacts::root().join("docs/reference/rest-api.md"))
        .expect("the guide is readable");
    let description: Value = serde_json::from_slice(
        &std::fs::read(artifacts::root().join("web-ui/openapi.json")).expect("readable"),
    )
    .expect("JSON");
    let mut described = Vec::new();
    for (path, methods) in description["paths"].as_object().expect("a map") {
        let Some(path) = path.strip_prefix("/api/v1").filter(|path| path.starts_with("/lab"))
        else {
            continue;
        };
        for method in methods.as_object().expect("a map").keys().map(|method| method.to_uppercase())
        {
            if method == "GET" {
                assert_eq!(reader.request("GET", path, Value::Null).status, 200, "{path}");
            } else {
                let url = path.replace(['{', '}'], "");
                assert_eq!(reader.request(&method, &url, json!({})).status, 403, "{method} {path}");
                assert_refused(
                    &lab,
                    &method,
                    &format!("{url}?wait=601"),
                    json!({}),
                    ERROR_INVALID_PARAMETER,
                    "600",
                );
            }
            described.push(format!("{method} `{path}`"));
        }
    }
    let (_, section) = guide.split_once("## Lab only").expect("the guide has that section");
    let rows = section.lines().filter_map(|line| line.strip_prefix("| ")?.split_once(" | "));
    let mut listed: Vec<&str> =
        rows.map(|(route, _)| route).filter(|route| route.contains(" `/lab")).collect();
    listed.sort_unstable();
    described.sort_unstable();
    assert!(described.len() > 10 && described == listed, "{described:#?} {listed:#?}");
    lab.shutdown();
}
