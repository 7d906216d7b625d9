//! Importing files that were dropped on the page.

mod meanings;
mod quorum;
mod schemas;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::{Value as Json, json};
use wolfden_browser_sim::request::handle_request;
use wolfden_browser_sim::session::Session;

fn send_request(session: &mut Option<Session>, request: &Json) -> Json {
    let response = handle_request(request.to_string().as_bytes(), session);
    serde_json::from_slice(&response).expect("answers are JSON")
}

fn import_file(name: &str, bytes: &[u8]) -> Json {
    let files = json!([{ "name": name, "content": BASE64.encode(bytes) }]);
    send_request(&mut None, &json!({ "Import": { "files": files, "rename": false } }))
}

#[test]
fn a_real_cluster_or_a_configuration_is_simulated() {
    let response =
        import_file("retail.reg", include_bytes!("../../../examples/exports/retail.reg"));
    assert!(
        response["Findings"].as_array().is_some_and(|findings| !findings.is_empty()),
        "{response}"
    );
    assert!(response["Log"].is_null(), "{response}");
    let mut session = None;
    send_request(
        &mut session,
        &json!({ "OpenState": { "state": response["State"], "seed": 1, "scenario": "" } }),
    );
    send_request(&mut session, &json!({ "Run": { "to": 30_000 } }));
    let snapshot = send_request(&mut session, &json!("Snapshot"));
    let group =
        snapshot["Groups"].as_array().into_iter().flatten().find(|group| group["Name"] == "RTLFS");
    let group = group.unwrap_or_else(|| panic!("{snapshot}"));
    assert_eq!(
        (&group["State"], &group["OwnerNode"]),
        (&json!("Online"), &json!("RTL-SQL03")),
        "{group}"
    );

    let response = import_file("small.toml", b"[[nodes]]\nname = 'n1'\n[[groups]]\nname = 'Web'");
    assert!(response["State"].is_string(), "{response}");
    let response = import_file("x", b"nothing of the kind");
    assert!(
        response["error"]["message"].as_str().is_some_and(|text| text.contains("reg export")),
        "{response}"
    );
}

#[test]
fn witness_keeps_the_site_that_its_file_states() {
    let file = include_bytes!("../../../examples/clusters/two-sites.toml");
    let response = import_file("two-sites.toml", file);
    let site = &response["Conditions"]["Sites"][0];
    assert_eq!((&site["Name"], &site["Witness"]), (&json!("Dublin"), &json!(true)), "{response}");
}

#[test]
fn history_is_imported_from_a_cluster_log() {
    let response = import_file(
        "farm1_cluster.log",
        include_bytes!("../../../crates/wolfden-import/tests/exports/failover_cluster.log"),
    );
    assert!(response["State"].is_string(), "{}", response["Problem"]);
    assert_eq!(
        response["Log"]["History"]["Roles"].as_array().map(Vec::len),
        Some(3),
        "{}",
        response["Log"]
    );
    // Up to Windows Server 2012 R2 a log has no tables.
    let line = b"1.2::2021/03/04-10:00:05.000 INFO  [RCM] TransitionToState(App) Online-->Offline.";
    let response = import_file("old.log", line);
    assert_eq!(response["Log"]["History"]["Roles"][0]["Name"], "App", "{response}");
    assert_eq!(
        response["Log"]["History"]["Nodes"],
        json!([]),
        "nodes that only the simulation has: {response}"
    );
}

#[test]
fn shared_copy_has_no_private_text_and_behaves_the_same() {
    let demo = include_str!("../../../examples/clusters/demo.toml");
    let role = r#"
        [[groups]]
        name = "Mine"
        parameters.Note = "hunter2"
        [[groups.resources]]
        name = "Job"
        type = "Generic Application"
        parameters.CommandLine = "login hunter2"
        properties.Description = "password=hunter2"
        keys.Sub.Other = "hunter2"
        checkpoints = [{ key = 'Software\Job', content = "hunter2" }]
    "#;
    let state = &import_file("cluster.toml", [demo, role].concat().as_bytes())["State"];
    let shared = send_request(&mut None, &json!({ "Share": { "state": state } }));

    let has_secret = |state: &Json| {
        let mut bytes = BASE64.decode(state.as_str().expect("a state")).expect("base64");
        bytes.retain(|byte| *byte != 0);
        String::from_utf8_lossy(&bytes).contains("hunter2")
    };
    assert!(has_secret(state) && !has_secret(&shared["State"]));
    assert!(shared["Dropped"].to_string().contains("CommandLine"), "{}", shared["Dropped"]);

    let log = |state: &Json| {
        let mut session = None;
        let open = json!({ "OpenState": { "state": state, "seed": 1, "scenario": "kill n1" } });
        send_request(&mut session, &open);
        send_request(&mut session, &json!({ "Run": { "to": 30_000 } }));
        send_request(&mut session, &json!("Export"))["Log"].to_string()
    };
    assert!(log(state).contains("Online"));
    assert_eq!(log(&shared["State"]), log(state));
}
