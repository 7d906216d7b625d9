//! Groups that wait for groups and group sets, as programs of the cluster API set them up
//! (reference 03.6).

use serde_json::json;
use wolfden_api::codes::win32::ERROR_SUCCESS;
use wolfden_tests::control_code_lab::ControlCodeLab;
use wolfden_tests::groups;

const CLUSGRP_STATUS_WAITING_FOR_DEPENDENCIES: u32 = 0x1000;
/// StartupDelay of the set, in seconds.
const DELAY_S: u32 = 2;

#[test]
fn group_waits_for_provider_groups_and_sets() {
    let harness = ControlCodeLab::new("logging_library.c", "Codes");
    let lab = &harness.lab;
    for (group, resource) in [("A", "RA"), ("B", "RB")] {
        groups::create(lab, group);
        groups::create_resource(lab, group, resource, "Codes", json!({}));
    }
    let assert_waiting = |reason: &str| {
        lab.wait_until("/groups/G/properties", |properties| {
            properties["StatusInformation"]["Value"] == CLUSGRP_STATUS_WAITING_FOR_DEPENDENCIES
        });
        assert_eq!(lab.get("/resources/R")["InternalState"], "WaitingToComeOnline");
        assert_eq!(lab.get("/groups/G")["Waiting"], json!([reason]));
    };
    // A dependency on another group.
    assert_eq!(harness.send_one("R", "depend_group", 0, "A"), ERROR_SUCCESS);
    lab.request_ok("POST", "/groups/G/online", json!({}));
    assert_waiting("it depends on group 'A'");
    groups::bring_online(lab, "A");
    lab.wait_for_state("/groups/G", "Online");
    lab.wait_until("/groups/G/properties", |properties| {
        properties["StatusInformation"]["Value"] == 0
    });
    // Taking the provider offline does not stop a running dependent.
    lab.post_and_wait("/groups/A/offline", json!({}));
    assert_eq!(lab.get("/groups/G")["State"], "Online");
    lab.post_and_wait("/groups/G/offline", json!({}));
    groups::bring_online(lab, "A");

    // A dependency on a group set, with a startup delay.
    assert_eq!(harness.send_one("R", "depend_set", 0, "B"), ERROR_SUCCESS);
    let sets = lab.get("/registry?key=GroupSets");
    let set = sets["Keys"][0].as_str().unwrap_or_else(|| panic!("no set: {sets}")).to_owned();
    // The delay counts from the moment at which the set is online.
    let values = [("StartupDelay", DELAY_S), ("StartupSetting", 2)];
    let values =
        values.map(|(name, value)| json!({ "Name": name, "Type": "REG_DWORD", "Value": value }));
    lab.request_ok("PUT", &format!("/registry?key=GroupSets%5C{set}"), json!({ "Values": values }));
    lab.request_ok("POST", "/groups/G/online", json!({}));
    assert_waiting("it depends on group set 'R'");
    groups::bring_online(lab, "B");
    lab.wait_for_state("/groups/G", "Online");
    let age = |resource: &str| {
        lab.get(&format!("/resources/{resource}"))["SinceMs"].as_u64().expect("a number")
    };
    // R is queried first, so the delay between the two queries can only widen the measured gap.
    let (dependent_ms, provider_ms) = (age("R"), age("RB"));
    assert!(
        provider_ms >= dependent_ms + u64::from(DELAY_S) * 1000,
        "RB is online for {provider_ms} ms, R for {dependent_ms} ms"
    );
    harness.lab.shutdown();
}
