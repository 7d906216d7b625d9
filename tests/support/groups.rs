//! Creates and moves groups, resources and resource types through the REST API.

use std::net::SocketAddr;
use std::path::Path;

use serde_json::{Value, json};
use wolfden_view::url::encode_segment;

use crate::artifacts;
use crate::rest_client::RestClient;

/// The command line of a sample web server.
#[must_use]
pub fn web_command(address: SocketAddr) -> String {
    format!(
        "\"{}\" sample-web --address {} --port {}",
        artifacts::cluster().display(),
        address.ip(),
        address.port()
    )
}

/// Registers a resource type with short poll intervals.
pub fn register_type(client: &RestClient, name: &str, library: &Path) {
    let body =
        json!({ "DllName": library, "LooksAlivePollInterval": 200, "IsAlivePollInterval": 500 });
    client.request_ok("POST", &format!("/resource-types/{}", encode_segment(name)), body);
}

/// Registers a resource type while whatever is at `library` is out of the way, as if that were
/// installed later.
///
/// # Panics
/// If it cannot be moved back.
pub fn register_type_before_its_file(client: &RestClient, name: &str, library: &Path) {
    let aside = library.with_extension("aside");
    let is_moved = std::fs::rename(library, &aside).is_ok();
    register_type(client, name, library);
    if is_moved {
        std::fs::rename(aside, library).expect("it can be moved back");
    }
}

/// Creates a group.
pub fn create(client: &RestClient, name: &str) {
    client.request_ok("POST", "/groups", json!({ "Name": name }));
}

/// Creates a resource with these parameters.
pub fn create_resource(
    client: &RestClient,
    group: &str,
    name: &str,
    kind: &str,
    parameters: Value,
) {
    let body =
        json!({ "Name": name, "Group": group, "ResourceType": kind, "Parameters": parameters });
    client.request_ok("POST", "/resources", body);
}

/// Sets common properties of a group or resource.
pub fn set_properties(client: &RestClient, path: &str, properties: Value) {
    client.request_ok("PATCH", path, json!({ "Properties": properties }));
}

/// Makes a resource depend on others.
pub fn set_dependencies(client: &RestClient, resource: &str, expression: &str) {
    let path = format!("/resources/{}/dependencies", encode_segment(resource));
    client.request_ok("PUT", &path, json!({ "Expression": expression }));
}

/// Creates a group like the demo's "Web" and brings it online. `NAME Server` depends on
/// `NAME Name`, and that on `NAME IP`.
pub fn create_web(client: &RestClient, name: &str, address: SocketAddr) {
    create(client, name);
    let [ip, network, server] = ["IP", "Name", "Server"].map(|part| format!("{name} {part}"));
    create_resource(
        client,
        name,
        &ip,
        "IP Address",
        json!({ "Address": address.ip(), "SubnetMask": "255.0.0.0" }),
    );
    create_resource(
        client,
        name,
        &network,
        "Network Name",
        json!({ "Name": name.to_ascii_uppercase() }),
    );
    create_resource(
        client,
        name,
        &server,
        "Generic Application",
        json!({ "CommandLine": web_command(address) }),
    );
    set_dependencies(client, &network, &format!("[{ip}]"));
    set_dependencies(client, &server, &format!("[{network}]"));
    bring_online(client, name);
}

/// Brings a group online and waits for it.
///
/// # Panics
/// If it does not come online.
pub fn bring_online(client: &RestClient, name: &str) {
    let response =
        client.post_and_wait(&format!("/groups/{}/online", encode_segment(name)), json!({}));
    assert_eq!(response["Group"]["State"], "Online", "{name}: {response}");
}

/// Moves a group to a node and waits for it.
///
/// # Panics
/// If it is not online on that node afterwards.
pub fn move_to(client: &RestClient, name: &str, node: &str) {
    let response = client
        .post_and_wait(&format!("/groups/{}/move", encode_segment(name)), json!({ "Node": node }));
    let group = &response["Group"];
    assert!(
        group["OwnerNode"] == node && group["State"] == "Online",
        "{name} to {node}: {response}"
    );
}

/// Moves a group that has no online resources, and waits for it.
pub fn move_empty(client: &RestClient, name: &str, node: &str) {
    let response = client
        .post_and_wait(&format!("/groups/{}/move", encode_segment(name)), json!({ "Node": node }));
    assert_eq!(response["Group"]["OwnerNode"], node, "{name}: {response}");
}

/// The node that a group is on.
#[must_use]
pub fn owner(client: &RestClient, name: &str) -> String {
    crate::rest_client::json_text(
        &client.get(&format!("/groups/{}", encode_segment(name)))["OwnerNode"],
    )
}
