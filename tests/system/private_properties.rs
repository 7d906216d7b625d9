//! Private properties and maintenance mode of built-in types, through a node that does not own the
//! resource.

use std::fs;

use serde_json::{Value, json};
use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES, CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES,
};
use wolfden_tests::groups;
use wolfden_tests::lab::{Lab, run_cli};
use wolfden_tests::rest_client::RestClient;
use wolfden_tests::test_dir::TestDir;

/// Runs `cluster`, and returns whether it succeeded and all that it printed.
fn cluster(test_dir: &TestDir, args: &[&str]) -> (bool, String) {
    let output = run_cli(test_dir, args);
    (
        output.status.success(),
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
    )
}

/// A lab of two nodes whose group `G` belongs to n2.
fn lab_with_group(test_dir: &TestDir) -> Lab {
    let lab = Lab::up(test_dir, 2);
    lab.wait_for_nodes(&["n1", "n2"], "Up");
    groups::create(&lab.node("n2"), "G");
    lab
}

#[test]
fn declarations_and_reasons_of_a_type_reach_the_user() {
    const PATH: &str = "/resources/IP/parameters";
    let test_dir = TestDir::new();
    let lab = lab_with_group(&test_dir);
    groups::create_resource(
        &lab,
        "G",
        "IP",
        "IP Address",
        json!({ "Address": "127.78.9.30", "ProbePort": 7 }),
    );
    let n1 = lab.node("n1");
    let parameters = n1.get(PATH);
    let probe_port = |value: u32| json!({ "Value": value, "Type": "REG_DWORD", "Default": 0, "ReadOnly": false, "Minimum": 0, "Maximum": 65_535 });
    assert_eq!(parameters["ProbePort"], probe_port(7));
    assert_eq!(parameters["DhcpServer"]["ReadOnly"], true, "{parameters}");
    assert_eq!(n1.get("/resources/IP?with=parameters")["Parameters"], parameters);

    let (is_set, text) = cluster(&test_dir, &["resource", "params", "IP", "ProbePort=99999"]);
    assert!(!is_set && text.contains("ProbePort is 99999: choose 0 to 65535"), "{text}");
    let (is_deleted, text) = cluster(&test_dir, &["resource", "params", "IP", "ProbePort="]);
    assert!(is_deleted, "{text}");
    assert_eq!(n1.get(PATH)["ProbePort"], probe_port(0));
    let id = n1.get("/resources/IP")["Id"].as_str().expect("an id").to_owned();
    let key = n1.get(&format!("/registry?key=Resources%5C{id}%5CParameters"));
    assert!(!key.to_string().contains("ProbePort"), "{key}");

    let netbios = &parameters["EnableNetBIOS"];
    assert!(
        netbios["Choices"][0] == json!({ "Name": "off", "Value": 0 })
            && netbios["Help"].is_string(),
        "{netbios}"
    );
    let (is_set, text) = cluster(&test_dir, &["resource", "params", "IP", "EnableNetBIOS=maybe"]);
    assert!(!is_set && text.contains("Choose one of: off, on, adapter."), "{text}");
    let (is_set, text) = cluster(&test_dir, &["resource", "params", "IP", "EnableNetBIOS=On"]);
    assert!(is_set && n1.get(PATH)["EnableNetBIOS"]["Value"] == 1, "{text}");
    for (line, expected) in [
        (
            &["resource", "params", "IP", "--help"][..],
            "  EnableNetBIOS  [off (0) | on (1) | adapter (2); default: 0]\n      Whether",
        ),
        (
            &["resource", "create", "--type", "Generic Application", "-h"],
            "StopTimeoutMs  [0 to 600000; in ms; default: 20000]",
        ),
        (
            &["resource", "params", "Nothing", "--help"],
            "The private properties of 'Nothing' cannot be shown",
        ),
    ] {
        let (is_shown, text) = cluster(&test_dir, line);
        assert!(is_shown && text.contains("Usage:") && text.contains(expected), "{text}");
    }

    let program = wolfden_tests::artifacts::cluster().display().to_string();
    for (dll, is_accepted, expected) in [
        ("/etc/passwd", false, "not a library"),
        ("/etc", false, "a folder, not a library"),
        (program.as_str(), false, "exports neither Startup nor StartupEx"),
        ("/no/such/library.so", true, "is not on this computer"),
    ] {
        let (is_registered, text) =
            cluster(&test_dir, &["restype", "register", "Foo", "--dll", dll]);
        assert!(is_registered == is_accepted && text.contains(expected), "{text}");
    }

    let token = run_cli(&test_dir, &["token", "create", "guest", "--read-only"]).stdout;
    let reader = RestClient::with_token(lab.url(), String::from_utf8_lossy(&token).trim());
    let control =
        |code: u32| reader.request("POST", "/resources/IP/control", json!({ "Code": code }));
    assert_eq!(control(CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES).body["Code"], 0);
    assert_eq!(control(CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES).status, 403);
    lab.shutdown();
}

/// Source:
/// learn.microsoft.com/previous-versions/windows/desktop/mscs/maintaining-physical-disk-resources
#[test]
fn disk_put_into_maintenance_while_online_outlasts_its_folder() {
    let test_dir = TestDir::new();
    let lab = lab_with_group(&test_dir);
    let (folder, away) = (test_dir.path().join("disk"), test_dir.path().join("away"));
    fs::create_dir(&folder).expect("created");
    groups::create_resource(
        &lab,
        "G",
        "Disk",
        "Physical Disk",
        json!({ "DiskPath": folder, "ArbitrationIntervalMs": 400 }),
    );
    let switch = |state: &str| cluster(&test_dir, &["resource", "maintenance", "Disk", state]);
    let (is_on, text) = switch("on");
    assert!(!is_on && text.contains("bring it online first") && text.contains("5023"), "{text}");
    groups::bring_online(&lab, "G");
    assert!(switch("on").0);

    fs::rename(&folder, &away).expect("moved");
    let log_of_owner = lab.node("n2");
    let has_noticed =
        || log_of_owner.request("GET", "/log", Value::Null).text.contains("the disk is not there");
    lab.wait_until("/resources/Disk", |_| has_noticed());
    fs::rename(&away, &folder).expect("moved back");
    assert!(switch("off").0);
    let disk = lab.get("/resources/Disk");
    assert_eq!(
        (&disk["State"], &disk["Failures"]),
        (&json!("Online"), &json!(0)),
        "{}",
        lab.diagnostics()
    );

    fs::rename(&folder, &away).expect("moved");
    lab.wait_until("/resources/Disk", |disk| disk["State"] != "Online");
    lab.shutdown();
}

#[test]
fn parameter_that_did_not_exist_is_named_when_it_is_set() {
    let test_dir = TestDir::new();
    let lab = lab_with_group(&test_dir);
    let (is_set, text) = cluster(&test_dir, &["group", "params", "G", "Laese=3"]);
    assert!(
        is_set && text.contains("\"Laese\" did not exist, and was created as REG_SZ"),
        "{text}"
    );
    let (is_set, text) = cluster(&test_dir, &["group", "params", "G", "laese=4"]);
    assert!(is_set && !text.contains("created"), "{text}");
    lab.shutdown();
}
