//! `cluster registry export` and `import` with real processes: restoring deleted groups, and
//! migrating to another cluster.

use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};
use wolfden_tests::artifacts;
use wolfden_tests::groups;
use wolfden_tests::lab::Lab;
use wolfden_tests::rest_client::json_text;
use wolfden_tests::test_dir::TestDir;

const ALL_NODES: [&str; 3] = ["n1", "n2", "n3"];

/// `cluster registry ...` on the lab; what it prints.
fn run_registry_command(test_dir: &TestDir, lab: &Lab, args: &[&str], file: &Path) -> String {
    let mut command = Command::new(artifacts::cluster());
    command
        .args(["--cluster", lab.url(), "registry"])
        .args(args)
        .arg(file)
        .env("XDG_STATE_HOME", test_dir.state_dir());
    let output = command.output().expect("the command can be started");
    let message = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(
        output.status.success(),
        "{command:?}: {message}{}",
        String::from_utf8_lossy(&output.stderr)
    );
    message
}

/// Creates an online group of two dependent resources, an offline group, and an application's
/// registry key.
pub(crate) fn create_sample_config(test_dir: &TestDir, lab: &Lab) {
    lab.request_ok(
        "POST",
        "/resource-types/Hello",
        json!({ "DllName": artifacts::hello_library() }),
    );
    let path = |name: &str| test_dir.shared_dir().join(name);
    for (group, resources) in [("Shop", ["First", "Second"]), ("Quiet", ["Third", "Fourth"])] {
        groups::create(lab, group);
        for name in resources {
            groups::create_resource(
                lab,
                group,
                name,
                "Hello",
                json!({ "Path": path(name), "Greeting": format!("I am {name}") }),
            );
        }
    }
    groups::set_dependencies(lab, "Second", "[First]");
    groups::set_properties(
        lab,
        "/groups/Shop",
        json!({ "Description": "set before the export", "Priority": 3000 }),
    );
    lab.request_ok("PUT", "/groups/Shop/owners", json!(["n2", "n3"]));
    let value = json!({ "Name": "Site", "Type": "REG_SZ", "Value": "x" });
    lab.request_ok("PUT", "/registry?key=Program%5Cof%20mine", json!({ "Values": [value] }));
    groups::bring_online(lab, "Shop");
}

/// Asserts that everything from `create_sample_config` exists and works.
fn assert_sample_config(test_dir: &TestDir, lab: &Lab) {
    let read_greeting = |name: &str| std::fs::read_to_string(test_dir.shared_dir().join(name)).ok();
    lab.wait_until("/groups/Shop", |group| {
        group["State"] == "Online" && read_greeting("Second").is_some()
    });
    assert_eq!(read_greeting("First").as_deref(), Some("I am First"));
    assert_eq!(lab.get("/resources/Second")["DependsOn"], json!(["First"]));
    assert_eq!(lab.get("/groups/Shop/properties")["Description"]["Value"], "set before the export");
    assert_eq!(lab.get("/groups/Shop")["PreferredOwners"], json!(["n2", "n3"]));
    assert_eq!(lab.get("/groups/Quiet")["State"], "Offline");
    assert_eq!(lab.get("/registry?key=Program%5Cof%20mine")["Values"][0]["Value"], "x");
}

/// What an import must not change: the identities and votes of the cluster and its nodes.
fn cluster_identity(lab: &Lab) -> Value {
    lab.wait_until("/quorum", |quorum| quorum["Quorate"] == true && quorum["Votes"] == 3);
    let nodes = lab.get("/nodes");
    let nodes = nodes.as_array().into_iter().flatten();
    let node_identity = |node: &Value| {
        ["Name", "Id", "Address", "NodeWeight", "DynamicWeight", "State"]
            .map(|name| node[name].clone())
    };
    json!([
        lab.get("/cluster")["Id"],
        lab.get("/cluster")["Name"],
        nodes.map(node_identity).collect::<Vec<_>>()
    ])
}

#[test]
fn export_reads_the_folder_of_a_node_once_it_has_stopped() {
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 1);
    lab.request_ok(
        "PUT",
        "/registry?key=Software%5CApp",
        json!({ "Values": [{ "Name": "Colour", "Type": "REG_SZ", "Value": "blue" }] }),
    );
    let export = |key: &str| {
        let mut command = Command::new(artifacts::cluster());
        command.args(["registry", "export", key, "--dir"]).arg(test_dir.lab_dir().join("n1"));
        let output = command.output().expect("the command can be started");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        (output.status.code(), text(&output.stdout), text(&output.stderr))
    };
    let (code, _, message) = export("Software/App");
    assert!(code == Some(1) && message.contains("the node is running"), "{code:?}: {message}");
    lab.shutdown();

    let (code, text, message) = export("Software/App");
    assert!(code == Some(0) && message.contains("as of log entry"), "{code:?}: {message}");
    assert_eq!(
        text,
        "Windows Registry Editor Version 5.00\r\n\r\n\
         [HKEY_LOCAL_MACHINE\\Cluster\\Software\\App]\r\n\"Colour\"=\"blue\"\r\n\r\n"
    );
    let (code, _, message) = export("Software/Other");
    assert!(code == Some(2) && message.contains("there is no key"), "{code:?}: {message}");
}

#[test]
fn import_restores_and_migrates_configuration() {
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 3);
    create_sample_config(&test_dir, &lab);
    let file = test_dir.path().join("cluster.reg");
    run_registry_command(&test_dir, &lab, &["export", "--output"], &file);
    let (before, ids) = (
        cluster_identity(&lab),
        [lab.get("/groups/Shop")["Id"].clone(), lab.get("/resources/First")["Id"].clone()],
    );

    // A deleted group is restored with the same ids, without restarting the others.
    lab.request_ok("DELETE", "/groups/Quiet?force=true", Value::Null);
    let age = |lab: &Lab| lab.get("/resources/First")["SinceMs"].as_u64().expect("a number");
    let output = run_registry_command(&test_dir, &lab, &["import", "--dry-run"], &file);
    assert!(output.contains("group 'Quiet'") && output.contains("Nothing was changed"), "{output}");
    assert_eq!(lab.request("GET", "/groups/Quiet", Value::Null).status, 404);
    let age_before = age(&lab);
    run_registry_command(&test_dir, &lab, &["import"], &file);
    assert!(age(&lab) >= age_before, "it was not restarted");
    assert_sample_config(&test_dir, &lab);
    lab.request_ok("DELETE", "/groups/Shop?force=true", Value::Null);
    lab.wait_until("/groups", |groups| {
        groups.as_array().is_some_and(|all| all.iter().all(|group| group["Name"] != "Shop"))
    });
    run_registry_command(&test_dir, &lab, &["import"], &file);
    assert_sample_config(&test_dir, &lab);
    assert_eq!(
        [&lab.get("/groups/Shop")["Id"], &lab.get("/resources/First")["Id"]],
        [&ids[0], &ids[1]]
    );
    assert_eq!(cluster_identity(&lab), before);
    lab.shutdown();

    // Another cluster, whose nodes have the same names, but other addresses and another history.
    std::fs::rename(test_dir.lab_dir(), test_dir.path().join("first"))
        .expect("the path can be renamed");
    for name in ["First", "Second"] {
        let _ = std::fs::remove_file(test_dir.shared_dir().join(name));
    }
    let lab = Lab::up(&test_dir, 3);
    lab.wait_for_nodes(&ALL_NODES, "Up");
    let before = cluster_identity(&lab);
    let output = run_registry_command(&test_dir, &lab, &["import"], &file);
    assert!(output.contains("resource 'Second'") && output.contains("LeftOut"), "{output}");
    assert_sample_config(&test_dir, &lab);
    assert_eq!(cluster_identity(&lab), before);
    // The cluster still survives a node failure and a restart.
    let owner = groups::owner(&lab, "Shop");
    lab.node_action(&owner, "kill");
    lab.wait_until("/groups/Shop", |group| {
        group["State"] == "Online" && group["OwnerNode"] != owner.as_str()
    });
    lab.restart_node(&owner);
    lab.wait_for_nodes(&ALL_NODES, "Up");
    lab.shutdown();
    let lab = Lab::up(&test_dir, 3);
    lab.wait_for_nodes(&ALL_NODES, "Up");
    assert_sample_config(&test_dir, &lab);
    assert_eq!(json_text(&lab.get("/cluster")["Id"]), json_text(&before[0]));
    lab.shutdown();
}
