//! Failover of the built-in resource types, observed by clients that are not cluster-aware.

use std::fs;
use std::net::{Ipv4Addr, TcpListener};
use std::process::Command;

use serde_json::{Value, json};
use wolfden_test_requirements::requires;
use wolfden_tests::groups;
use wolfden_tests::lab::Lab;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::web_poller::{free_address, wait_for_response};

const NODES: [&str; 3] = ["n1", "n2", "n3"];

fn free_port(address: &str) -> u16 {
    TcpListener::bind((address, 0))
        .expect("the address is free")
        .local_addr()
        .expect("the socket is bound")
        .port()
}

/// Kills the owner of a group and waits until the group runs elsewhere.
fn fail_over(lab: &Lab, group: &str) {
    let owner = groups::owner(lab, group);
    lab.node_action(&owner, "kill");
    lab.wait_until(&format!("/groups/{group}"), |current| {
        current["State"] == "Online" && current["OwnerNode"] != owner.as_str()
    });
}

/// Follows docs/guides/built-in-types.md: a client finds its file again after a failover.
#[requires(samba)]
#[test]
fn file_server_fails_over() {
    let (test_dir, address) = (TestDir::new(), "127.78.9.1");
    let port = free_port(address);
    let lab = Lab::up(&test_dir, 3);
    lab.wait_for_nodes(&NODES, "Up");
    groups::create(&lab, "Files");
    let create = |name: &str, kind: &str, parameters: Value| {
        groups::create_resource(&lab, "Files", name, kind, parameters)
    };
    create("Disk", "Physical Disk", json!({ "DiskPath": "files", "ArbitrationIntervalMs": 400 }));
    create("IP", "IP Address", json!({ "Address": address }));
    create("Name", "Network Name", json!({ "Name": "FILES" }));
    create("Server", "File Server", json!({ "Port": port }));
    create("Docs", "File Share", json!({ "ShareName": "docs", "Path": "files/docs" }));
    for (resource, expression) in
        [("Name", "[IP]"), ("Server", "[Name]"), ("Docs", "[Server] and [Disk]")]
    {
        groups::set_dependencies(&lab, resource, expression);
    }
    groups::bring_online(&lab, "Files");
    let client = |commands: &str| {
        let mut command = Command::new("smbclient");
        command.arg("-A").arg(test_dir.lab_dir().join("n1/file-server.login"));
        command.args(["-p", &port.to_string(), &format!("//{address}/docs"), "-c", commands]);
        let output = command.output().expect("smbclient starts");
        assert!(output.status.success(), "{commands}: {output:?}{}", lab.diagnostics());
    };
    let (upload, download) = (test_dir.path().join("letter"), test_dir.path().join("got"));
    fs::write(&upload, "dear all").expect("the file can be written");
    client(&format!("put {} letter", upload.display()));
    fail_over(&lab, "Files");
    client(&format!("get letter {}", download.display()));
    assert_eq!(fs::read_to_string(&download).expect("the file is readable"), "dear all");
    lab.shutdown();
}

/// A Generic Service runs from a unit file without Wine, and a Distributed Network Name lists the
/// nodes that are up.
#[test]
fn native_service_fails_over() {
    let (test_dir, address) = (TestDir::new(), free_address(Ipv4Addr::LOCALHOST));
    let lab = Lab::up(&test_dir, 3);
    lab.wait_for_nodes(&NODES, "Up");
    let services = test_dir.shared_dir().join("services");
    fs::create_dir_all(&services).expect("the folder can be created");
    let command = groups::web_command(address);
    fs::write(
        services.join("shop.service"),
        format!("[Unit]\nDescription=Shop\n[Service]\nExecStart={command}\n"),
    )
    .expect("the file can be written");
    groups::create(&lab, "Shop");
    groups::create_resource(
        &lab,
        "Shop",
        "Clerk",
        "Generic Service",
        json!({ "ServiceName": "shop" }),
    );
    let names = json!({ "Name": "FARM", "NodeAddresses": ["n1=127.0.9.1", "n2=127.0.9.2", "n3=127.0.9.3"] });
    groups::create_resource(&lab, "Shop", "Farm", "Distributed Network Name", names);
    groups::bring_online(&lab, "Shop");
    wait_for_response(address);
    let first = groups::owner(&lab, "Shop");
    let wait_for_farm_addresses = |nodes: &[&str]| {
        let addresses: Vec<String> =
            nodes.iter().map(|node| node.replace('n', "127.0.9.")).collect();
        lab.wait_until("/names", |names| {
            let mut names = names.as_array().into_iter().flatten();
            names.any(|name| name["Name"] == "FARM" && name["Addresses"] == json!(addresses))
        });
    };
    wait_for_farm_addresses(&NODES);
    fail_over(&lab, "Shop");
    wait_for_response(address);
    wait_for_farm_addresses(&NODES.into_iter().filter(|node| *node != first).collect::<Vec<_>>());
    lab.shutdown();
}

/// A cluster of one node needs no shared disk.
#[test]
fn single_node_uses_local_quorum() {
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 1);
    lab.wait_for_nodes(&["n1"], "Up");
    groups::create(&lab, "Own");
    groups::create_resource(&lab, "Own", "Witness", "Local Quorum", json!({}));
    groups::bring_online(&lab, "Own");
    lab.request_ok(
        "PUT",
        "/quorum?wait=60",
        json!({ "QuorumType": "NodeAndDiskMajority", "QuorumResource": "Witness" }),
    );
    lab.wait_until("/quorum", |quorum| quorum["QuorumResource"] == "Witness");
    lab.wait_until("/resources/Witness", |witness| witness["State"] == "Online");
    lab.shutdown();
}
