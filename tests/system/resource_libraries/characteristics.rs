//! What a resource library can request of the cluster, end to end: characteristics, drain vetoes,
//! locked mode and cancellation.

use resapi_sys_mock::abi::{
    CLUS_CHAR_BROADCAST_DELETE, CLUS_CHAR_DELETE_REQUIRES_ALL_NODES, CLUS_CHAR_NOTIFY_NEW_OWNER,
    CLUS_CHAR_OPERATION_CONTEXT, CLUS_CHAR_SINGLE_CLUSTER_INSTANCE,
    CLUS_CHAR_SINGLE_GROUP_INSTANCE, CLUS_CHAR_VETO_DRAIN,
};
use rustix::process::Signal;
use serde_json::{Value, json};
use wolfden_api::codes::control::*;
use wolfden_api::codes::win32::{
    ERROR_ALL_NODES_NOT_AVAILABLE, ERROR_CLUSTER_GROUP_SINGLETON_RESOURCE,
    ERROR_CLUSTER_RESOURCE_LOCKED_STATUS, ERROR_CLUSTER_SINGLETON_RESOURCE,
    ERROR_INVALID_PARAMETER, ERROR_INVALID_STATE, ERROR_IO_PENDING, ERROR_SUCCESS,
};
use wolfden_tests::control_code_lab::ControlCodeLab;
use wolfden_tests::groups;
use wolfden_tests::lab;
use wolfden_tests::rest_client::RestClient;
use wolfden_view::url::encode_segment;

/// The library's own control codes for lock and unlock, and the code it logs when Cancel is called.
const LOCK: u32 = 0x0180_0004;
const UNLOCK: u32 = 0x0180_0008;
const CANCEL: u32 = 0xCA;
/// The flag IGNORE_RESOURCE_STATUS of all operations.
const IGNORE_RESOURCE_STATUS: u32 = 1;

fn new_harness() -> ControlCodeLab {
    ControlCodeLab::new("characteristics_library.c", "Traits")
}

/// Creates a resource and waits until the cluster has stored its characteristics.
fn create_with_characteristics(
    client: &RestClient,
    group: &str,
    name: &str,
    kind: &str,
    characteristics: u32,
) {
    groups::create_resource(client, group, name, kind, json!({}));
    let id = client.get(&format!("/resources/{}", encode_segment(name)))["Id"]
        .as_str()
        .expect("the resource has an id")
        .to_owned();
    client.wait_until(&format!("/registry?key=Resources%5C{id}"), |key| {
        let mut values = key["Values"].as_array().into_iter().flatten();
        values.any(|value| value["Name"] == "Characteristics" && value["Value"] == characteristics)
    });
}

fn try_create(client: &RestClient, group: &str, name: &str, kind: &str) -> Option<u32> {
    client
        .request(
            "POST",
            "/resources",
            json!({ "Name": name, "Group": group, "ResourceType": kind }),
        )
        .code()
}

/// The number of processes in which `target` received this code.
fn receiver_count(harness: &ControlCodeLab, target: &str, code: u32) -> usize {
    let received = harness.received();
    let matching =
        received.iter().filter(|(_, to, received_code, _)| to == target && *received_code == code);
    matching.map(|(process, ..)| process).collect::<std::collections::BTreeSet<_>>().len()
}

#[test]
fn characteristics_limit_instances_and_deletions() {
    let harness = new_harness();
    let lab = &harness.lab;
    let dll = lab.get("/resource-types/Traits")["DllName"].clone();
    for kind in ["Lone Type", "Single Type"] {
        lab.request_ok(
            "POST",
            &format!("/resource-types/{}", encode_segment(kind)),
            json!({ "DllName": dll }),
        );
    }
    groups::create(lab, "H");
    create_with_characteristics(lab, "G", "Lone", "Lone Type", CLUS_CHAR_SINGLE_CLUSTER_INSTANCE);
    assert_eq!(
        try_create(lab, "H", "Lone again", "Lone Type"),
        Some(ERROR_CLUSTER_SINGLETON_RESOURCE)
    );
    create_with_characteristics(lab, "G", "Single", "Single Type", CLUS_CHAR_SINGLE_GROUP_INSTANCE);
    assert_eq!(
        try_create(lab, "G", "Single again", "Single Type"),
        Some(ERROR_CLUSTER_GROUP_SINGLETON_RESOURCE)
    );
    create_with_characteristics(
        lab,
        "H",
        "Single elsewhere",
        "Single Type",
        CLUS_CHAR_SINGLE_GROUP_INSTANCE,
    );
    if groups::owner(lab, "H") != groups::owner(lab, "G") {
        groups::move_to(lab, "H", &groups::owner(lab, "G"));
    }
    let regrouped =
        lab.request("POST", "/resources/Single%20elsewhere/group", json!({ "Group": "G" }));
    assert_eq!(
        regrouped.code(),
        Some(ERROR_CLUSTER_GROUP_SINGLETON_RESOURCE),
        "{}",
        regrouped.text
    );
    lab.request_ok("DELETE", "/resources/Lone", json!({}));
    assert_eq!(
        try_create(lab, "H", "Lone again", "Lone Type"),
        None,
        "the first instance was deleted"
    );

    create_with_characteristics(lab, "G", "All", "Traits", CLUS_CHAR_BROADCAST_DELETE);
    create_with_characteristics(lab, "G", "Every", "Traits", CLUS_CHAR_DELETE_REQUIRES_ALL_NODES);
    lab.request_ok("DELETE", "/resources/All", json!({}));
    harness.wait_for_control(2, "All", CLUSCTL_RESOURCE_DELETE, "");
    lab.request_ok("POST", "/lab/nodes/n2/stop", json!({}));
    lab.wait_for_nodes(&["n2"], "Down");
    assert_eq!(
        lab.request("DELETE", "/resources/Every", Value::Null).code(),
        Some(ERROR_ALL_NODES_NOT_AVAILABLE)
    );
    assert_eq!(
        lab.request("DELETE", "/groups/G?force=true", Value::Null).code(),
        Some(ERROR_ALL_NODES_NOT_AVAILABLE)
    );
    lab.restart_node("n2");
    lab.wait_for_nodes(&["n2"], "Up");
    lab.request_ok("DELETE", "/resources/Every", json!({}));
    harness.wait_for_control(1, "Every", CLUSCTL_RESOURCE_DELETE, "");
    assert_eq!(
        receiver_count(&harness, "Every", CLUSCTL_RESOURCE_DELETE),
        1,
        "only the owner is notified"
    );
    harness.lab.shutdown();
}

#[test]
fn resources_can_veto_drains_and_receive_notifications() {
    let harness = new_harness();
    let lab = &harness.lab;
    groups::create(lab, "H");
    for (group, name, characteristics) in [
        ("G", "Vetoes", CLUS_CHAR_VETO_DRAIN),
        ("H", "Agrees", CLUS_CHAR_VETO_DRAIN),
        ("H", "Owner", CLUS_CHAR_NOTIFY_NEW_OWNER),
        ("H", "Context", CLUS_CHAR_OPERATION_CONTEXT),
    ] {
        create_with_characteristics(lab, group, name, "Traits", characteristics);
    }
    for group in ["G", "H"] {
        groups::bring_online(lab, group);
        if groups::owner(lab, group) != "n1" {
            groups::move_to(lab, group, "n1");
        }
    }
    let owner_notifications =
        receiver_count(&harness, "Owner", CLUSCTL_RESOURCE_NOTIFY_OWNER_CHANGE);
    lab.request_ok("POST", "/nodes/n1/pause", json!({ "Drain": true }));
    lab.wait_until("/nodes/n1", |node| node["DrainStatus"] == "Failed");
    lab.wait_until("/groups/H", |group| group["OwnerNode"] == "n2" && group["State"] == "Online");
    assert_eq!(
        (groups::owner(lab, "G").as_str(), &lab.get("/groups/G")["State"]),
        ("n1", &json!("Online"))
    );
    assert!(
        !lab.events_containing("resource 'Vetoes' vetoes it with 5955").is_empty(),
        "{}",
        lab.diagnostics()
    );
    for name in ["Vetoes", "Agrees"] {
        assert_eq!(
            receiver_count(&harness, name, CLUSCTL_RESOURCE_CHECK_DRAIN_VETO),
            1,
            "{name} is asked only on its owner"
        );
        assert_eq!(
            receiver_count(&harness, name, CLUSCTL_RESOURCE_NOTIFY_DRAIN_COMPLETE),
            0,
            "the drain did not complete"
        );
    }
    assert_eq!(
        receiver_count(&harness, "R", CLUSCTL_RESOURCE_CHECK_DRAIN_VETO),
        0,
        "R lacks CLUS_CHAR_VETO_DRAIN"
    );
    harness.wait_for_control(
        owner_notifications.max(2),
        "Owner",
        CLUSCTL_RESOURCE_NOTIFY_OWNER_CHANGE,
        "",
    );
    assert_eq!(
        receiver_count(&harness, "R", CLUSCTL_RESOURCE_NOTIFY_OWNER_CHANGE),
        0,
        "R lacks the characteristic"
    );
    harness.wait_for_control(1, "Context", CLUSCTL_RESOURCE_GET_OPERATION_CONTEXT, "1");
    assert_eq!(
        receiver_count(&harness, "R", CLUSCTL_RESOURCE_GET_OPERATION_CONTEXT),
        0,
        "R lacks the characteristic"
    );

    // Fail back, and drain again with the vetoing resource offline.
    lab.request_ok("POST", "/nodes/n1/resume", json!({ "Failback": "Immediate" }));
    lab.wait_until("/groups/H", |group| group["OwnerNode"] == "n1" && group["State"] == "Online");
    harness.wait_for_control(1, "Context", CLUSCTL_RESOURCE_GET_OPERATION_CONTEXT, "0");
    lab.post_and_wait("/resources/Vetoes/offline", json!({}));
    lab.request_ok("POST", "/nodes/n1/pause", json!({ "Drain": true }));
    lab.wait_until("/nodes/n1", |node| node["DrainStatus"] == "Completed");
    harness.wait_for_control(1, "Agrees", CLUSCTL_RESOURCE_NOTIFY_DRAIN_COMPLETE, "");
    harness.wait_for_control(1, "Traits", CLUSCTL_RESOURCE_TYPE_NOTIFY_DRAIN_COMPLETE, "");
    assert_eq!(
        receiver_count(&harness, "Agrees", CLUSCTL_RESOURCE_NOTIFY_DRAIN_COMPLETE),
        1,
        "only on the node that is drained"
    );
    harness.lab.shutdown();
}

#[test]
fn locked_resource_refuses_operations_unless_overridden() {
    let harness = new_harness();
    let lab = &harness.lab;
    groups::create_resource(lab, "G", "Top", "Traits", json!({}));
    groups::create_resource(lab, "G", "Aside", "Traits", json!({}));
    groups::set_dependencies(lab, "R", "[Top]");
    groups::bring_online(lab, "G");
    let wait_for_lock_status = |expected_status: u32| {
        for path in ["/resources/Top/properties", "/groups/G/properties"] {
            lab.wait_until(path, |properties| {
                properties["StatusInformation"]["Value"] == expected_status
            });
        }
    };
    assert_eq!(harness.send_one("Top", "resource", LOCK, ""), ERROR_SUCCESS);
    wait_for_lock_status(1);
    // Event 1071. The lock does not prevent taking the dependent or an unrelated resource offline.
    for (resource, operation, expected) in [
        ("Top", "offline_resource", ERROR_CLUSTER_RESOURCE_LOCKED_STATUS),
        ("Top", "online_resource", ERROR_CLUSTER_RESOURCE_LOCKED_STATUS),
        ("R", "online_resource", ERROR_CLUSTER_RESOURCE_LOCKED_STATUS),
        ("G", "online_group", ERROR_CLUSTER_RESOURCE_LOCKED_STATUS),
        ("G", "offline_group", ERROR_CLUSTER_RESOURCE_LOCKED_STATUS),
        ("G", "move_group", ERROR_CLUSTER_RESOURCE_LOCKED_STATUS),
        ("R", "offline_resource", ERROR_IO_PENDING),
        ("Aside", "offline_resource", ERROR_IO_PENDING),
    ] {
        let name = if operation.ends_with("group") { "R" } else { resource };
        assert_eq!(harness.send_one(name, operation, 0, ""), expected, "{operation} of {resource}");
    }
    assert!(
        !lab.events_containing("Resource 'Top' is locked by its library; the request").is_empty()
    );
    for name in ["R", "Aside"] {
        lab.wait_for_state(&format!("/resources/{name}"), "Offline");
    }
    let refused = lab.request("POST", "/resources/R/online", json!({}));
    assert_eq!(refused.code(), Some(ERROR_CLUSTER_RESOURCE_LOCKED_STATUS), "{}", refused.text);
    lab.post_and_wait("/resources/R/online", json!({ "IgnoreLocked": true }));
    lab.wait_for_state("/resources/R", "Online");
    // A drain does not move the group of a locked resource.
    let owner = groups::owner(lab, "G");
    lab.request_ok("POST", &format!("/nodes/{owner}/pause"), json!({ "Drain": true }));
    lab.wait_until(&format!("/nodes/{owner}"), |node| node["DrainStatus"] == "Failed");
    assert_eq!(groups::owner(lab, "G"), owner);
    lab.request_ok("POST", &format!("/nodes/{owner}/resume"), json!({}));
    // The lock can be released, or overridden by a move, which clears it.
    assert_eq!(harness.send_one("Top", "resource", UNLOCK, ""), ERROR_SUCCESS);
    wait_for_lock_status(0);
    assert_eq!(harness.send_one("Top", "resource", LOCK, ""), ERROR_SUCCESS);
    wait_for_lock_status(1);
    assert_eq!(harness.send_one("R", "move_group", IGNORE_RESOURCE_STATUS, ""), ERROR_IO_PENDING);
    lab.wait_until("/groups/G", |group| {
        group["OwnerNode"] != owner.as_str() && group["Moving"].is_null()
    });
    wait_for_lock_status(0);
    // The lock is also cleared when the monitor dies.
    assert_eq!(harness.send_one("Top", "resource", LOCK, ""), ERROR_SUCCESS);
    wait_for_lock_status(1);
    // After a move, the new owner first has to report its monitor's process id.
    let top = lab.wait_until("/resources/Top", |top| top["MonitorProcessId"].is_i64());
    let monitor = top["MonitorProcessId"].as_i64().expect("a process id");
    lab::signal(i32::try_from(monitor).expect("the number is in range"), Signal::KILL);
    wait_for_lock_status(0);
    harness.lab.shutdown();
}

#[test]
fn cancelling_a_move_cancels_pending_offline() {
    let harness = new_harness();
    let lab = &harness.lab;
    groups::create_resource(lab, "G", "Slow", "Traits", json!({}));
    groups::bring_online(lab, "G");
    let owner = groups::owner(lab, "G");
    assert_eq!(
        harness.send_one("R", "cancel_group", 0, ""),
        ERROR_INVALID_STATE,
        "there is nothing to cancel"
    );
    assert_eq!(
        harness.send_one("R", "cancel_group", 1, ""),
        ERROR_INVALID_PARAMETER,
        "the flags are reserved"
    );
    assert_eq!(harness.send_one("R", "move_group", 0, ""), ERROR_IO_PENDING);
    lab.wait_for_state("/resources/Slow", "OfflinePending");
    assert_eq!(receiver_count(&harness, "Slow", CANCEL), 0);
    assert_eq!(harness.send_one("R", "cancel_group", 0, ""), ERROR_IO_PENDING);
    harness.wait_for_control(1, "Slow", CANCEL, "");
    lab.wait_until("/groups/G", |group| group["State"] == "Online" && group["Moving"].is_null());
    assert_eq!(groups::owner(lab, "G"), owner);
    assert_eq!(receiver_count(&harness, "R", CANCEL), 0, "it was offline already");
    let calls = harness
        .received()
        .into_iter()
        .filter(|(_, target, code, _)| target == "Slow" && *code == CANCEL)
        .count();
    assert_eq!(calls, 1);
    // Force it offline, so that the shutdown need not wait for it.
    lab.post_and_wait("/resources/Slow/offline", json!({ "Force": true }));
    harness.lab.shutdown();
}
