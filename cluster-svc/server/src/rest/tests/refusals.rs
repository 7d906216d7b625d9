//! Bad input of every kind: each is refused with the right status and code, and nothing is changed
//! by it.

use serde_json::{Value as Json, json};
use wolfden_api::codes::win32::{
    ERROR_CIRCULAR_DEPENDENCY, ERROR_CLUSTER_DATABASE_UPDATE_CONDITION_FAILED,
    ERROR_CLUSTER_NO_QUORUM, ERROR_CLUSTER_NODE_NOT_FOUND, ERROR_CLUSTER_NODE_NOT_PAUSED,
    ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH, ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND,
    ERROR_DEPENDENCY_ALREADY_EXISTS, ERROR_DEPENDENCY_NOT_FOUND, ERROR_DEPENDENT_RESOURCE_EXISTS,
    ERROR_DIR_NOT_EMPTY, ERROR_FILE_NOT_FOUND, ERROR_GROUP_NOT_FOUND, ERROR_INVALID_DATA,
    ERROR_INVALID_NAME, ERROR_INVALID_PARAMETER, ERROR_OBJECT_ALREADY_EXISTS,
    ERROR_RESOURCE_NOT_FOUND, ERROR_RESOURCE_PROPERTY_UNCHANGEABLE,
};

use crate::fake_cluster::{FakeBackend, TestServer, run_async};

/// Method, path, body as text, status, code.
type Case = (&'static str, &'static str, String, u16, u32);

fn case(method: &'static str, path: &'static str, body: Json, status: u16, code: u32) -> Case {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    (method, path, body, status, code)
}

fn text_case(method: &'static str, path: &'static str, body: &str, status: u16, code: u32) -> Case {
    (method, path, body.to_owned(), status, code)
}

fn check_refusals(cases: Vec<Case>) {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let before = without_bookkeeping(&fake);
        for (method, path, body, status, code) in cases {
            let (actual_status, text) = server.send(method, path, Some(body.clone())).await;
            let body_excerpt = body.chars().take(80).collect::<String>();
            let context = format!("{method} {path} {body_excerpt}: {text}");
            let response: Json =
                serde_json::from_str(&text).unwrap_or_else(|e| panic!("{context}: {e}"));
            assert_eq!(
                (actual_status, &response["Error"]["Code"]),
                (status, &json!(code)),
                "{context}"
            );
            let name = response["Error"]["Name"].as_str().unwrap_or_default();
            assert!(name.starts_with("ERROR_") && !name.ends_with(char::is_numeric), "{context}");
            assert!(
                response["Error"]["Message"].as_str().is_some_and(|m| m.len() > 20),
                "{context}"
            );
            assert!(response["Error"]["Facts"].is_object(), "{context}");
            assert!(before == without_bookkeeping(&fake), "{context} changed something");
        }
    });
}

/// The state without request bookkeeping, which refusals change too.
pub(super) fn without_bookkeeping(fake: &FakeBackend) -> wolfden_engine::state::ClusterState {
    let mut state = fake.state();
    state.applied = 0;
    state.outcomes.clear();
    state.done_below.clear();
    state
}

#[test]
fn unknown_names_are_refused_with_404() {
    let mut cases = Vec::new();
    let kinds = [
        ("nodes", ERROR_CLUSTER_NODE_NOT_FOUND),
        ("groups", ERROR_GROUP_NOT_FOUND),
        ("resources", ERROR_RESOURCE_NOT_FOUND),
        ("resource-types", ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND),
    ];
    for (kind, code) in kinds {
        for path in
            [format!("/{kind}/nobody"), format!("/{kind}/00000000-0000-0000-0000-00000000dead")]
        {
            cases.push(case("GET", path.leak(), Json::Null, 404, code));
        }
        cases.push(case("GET", format!("/{kind}/nobody/properties").leak(), Json::Null, 404, code));
        cases.push(case("DELETE", format!("/{kind}/nobody").leak(), Json::Null, 404, code));
        cases.push(case(
            "PATCH",
            format!("/{kind}/nobody").leak(),
            json!({ "Properties": { "Description": "x" } }),
            404,
            code,
        ));
    }
    cases.extend([
        case("POST", "/nodes/nobody/pause", Json::Null, 404, ERROR_CLUSTER_NODE_NOT_FOUND),
        case(
            "POST",
            "/nodes/n1/pause",
            json!({ "Drain": true, "Target": "nobody" }),
            404,
            ERROR_CLUSTER_NODE_NOT_FOUND,
        ),
        case("POST", "/nodes/nobody/stop", Json::Null, 404, ERROR_CLUSTER_NODE_NOT_FOUND),
        case("POST", "/groups/nobody/online", Json::Null, 404, ERROR_GROUP_NOT_FOUND),
        case(
            "POST",
            "/groups/Web/online",
            json!({ "Node": "nobody" }),
            404,
            ERROR_CLUSTER_NODE_NOT_FOUND,
        ),
        case(
            "POST",
            "/groups/Web/move",
            json!({ "Node": "nobody" }),
            404,
            ERROR_CLUSTER_NODE_NOT_FOUND,
        ),
        case(
            "PUT",
            "/groups/Web/owners",
            json!(["n1", "nobody"]),
            404,
            ERROR_CLUSTER_NODE_NOT_FOUND,
        ),
        case("GET", "/groups/nobody/placement", Json::Null, 404, ERROR_GROUP_NOT_FOUND),
        case(
            "POST",
            "/resources",
            json!({ "Name": "X", "Group": "nobody", "ResourceType": "IP Address" }),
            404,
            ERROR_GROUP_NOT_FOUND,
        ),
        case(
            "POST",
            "/resources",
            json!({ "Name": "X", "Group": "Web", "ResourceType": "nobody" }),
            404,
            ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND,
        ),
        case("POST", "/resources/nobody/fail", Json::Null, 404, ERROR_RESOURCE_NOT_FOUND),
        case(
            "POST",
            "/resources/Web%20IP/group",
            json!({ "Group": "nobody" }),
            404,
            ERROR_GROUP_NOT_FOUND,
        ),
        case(
            "PUT",
            "/resources/Web%20IP/dependencies",
            json!({ "Expression": "[nobody]" }),
            404,
            ERROR_RESOURCE_NOT_FOUND,
        ),
        case(
            "POST",
            "/resources/Web%20IP/dependencies/nobody",
            Json::Null,
            404,
            ERROR_RESOURCE_NOT_FOUND,
        ),
        case(
            "DELETE",
            "/resources/Web%20IP/dependencies/Web%20Site",
            Json::Null,
            404,
            ERROR_DEPENDENCY_NOT_FOUND,
        ),
        case(
            "PUT",
            "/resources/Web%20IP/owners/nobody",
            Json::Null,
            404,
            ERROR_CLUSTER_NODE_NOT_FOUND,
        ),
        case("GET", "/resources/nobody/parameters", Json::Null, 404, ERROR_RESOURCE_NOT_FOUND),
        case(
            "POST",
            "/resources/nobody/control",
            json!({ "Code": 1 }),
            404,
            ERROR_RESOURCE_NOT_FOUND,
        ),
        case("GET", "/registry?key=Nothing%5CHere", Json::Null, 404, ERROR_FILE_NOT_FOUND),
        case("DELETE", "/registry?key=Nothing", Json::Null, 404, ERROR_FILE_NOT_FOUND),
        case("DELETE", "/registry?key=Groups&value=Nothing", Json::Null, 404, ERROR_FILE_NOT_FOUND),
        case("GET", "/log", Json::Null, 404, ERROR_FILE_NOT_FOUND),
        case("GET", "/nothing", Json::Null, 404, ERROR_FILE_NOT_FOUND),
        case("POST", "/nothing", Json::Null, 404, ERROR_FILE_NOT_FOUND),
    ]);
    check_refusals(cases);
}

#[test]
fn malformed_bodies_and_queries_are_refused() {
    let large = format!("{{\"Name\":\"{}\"}}", "x".repeat(2 << 20));
    check_refusals(vec![
        text_case("POST", "/groups", "{", 400, ERROR_INVALID_DATA),
        text_case("POST", "/groups", "{\"Name\":\"A\"} and more", 400, ERROR_INVALID_DATA),
        text_case("POST", "/groups", "\u{1}", 400, ERROR_INVALID_DATA),
        text_case("POST", "/groups", "", 400, ERROR_INVALID_PARAMETER),
        text_case("POST", "/groups", "[]", 400, ERROR_INVALID_PARAMETER),
        text_case("POST", "/groups", "7", 400, ERROR_INVALID_PARAMETER),
        case("POST", "/groups", json!({ "Name": 7 }), 400, ERROR_INVALID_PARAMETER),
        case("POST", "/groups", json!({ "name": "A" }), 400, ERROR_INVALID_PARAMETER),
        case(
            "POST",
            "/groups",
            json!({ "Name": "A", "Colour": "red" }),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "POST",
            "/groups",
            json!({ "Name": "A", "GroupType": -1 }),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "POST",
            "/groups",
            json!({ "Name": "A", "GroupType": "Print" }),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        text_case("POST", "/groups", &large, 413, ERROR_INVALID_PARAMETER),
        text_case(
            "PATCH",
            "/resources/Web%20Site/parameters",
            &large,
            413,
            ERROR_INVALID_PARAMETER,
        ),
        text_case("POST", "/groups/Web/online", "[1]", 400, ERROR_INVALID_PARAMETER),
        text_case("POST", "/groups/Web/offline", "{\"Force\":true}", 400, ERROR_INVALID_PARAMETER),
        case("POST", "/nodes/n1/pause", json!({ "Drain": "yes" }), 400, ERROR_INVALID_PARAMETER),
        case(
            "POST",
            "/nodes/n1/pause",
            json!({ "ForceDrain": true }),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "POST",
            "/nodes/n1/resume",
            json!({ "Failback": "Perhaps" }),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case("PUT", "/groups/Web/owners", json!({ "Nodes": [] }), 400, ERROR_INVALID_PARAMETER),
        case("PUT", "/groups/Web/owners", json!([1, 2]), 400, ERROR_INVALID_PARAMETER),
        case(
            "PUT",
            "/resources/Web%20IP/dependencies",
            json!({ "Expression": "[Web Site" }),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "PUT",
            "/resources/Web%20IP/dependencies",
            json!({ "Expression": "A and B" }),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "PUT",
            "/resources/Web%20IP/dependencies",
            json!({ "Expression": "(".repeat(100_000) }),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "POST",
            "/resources/Web%20IP/control",
            json!({ "Code": 1, "Input": "***" }),
            400,
            ERROR_INVALID_DATA,
        ),
        case(
            "POST",
            "/resources/Web%20IP/control",
            json!({ "Code": -1 }),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "POST",
            "/resources/Web%20IP/control",
            json!({ "Code": 1, "Input": "A".repeat(400_000) }),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case("GET", "/cluster?colour=red", Json::Null, 400, ERROR_INVALID_PARAMETER),
        case("POST", "/groups/Web/online?wait=soon", Json::Null, 400, ERROR_INVALID_PARAMETER),
        case("POST", "/groups/Web/online?wait=-1", Json::Null, 400, ERROR_INVALID_PARAMETER),
        case("POST", "/groups/Web/online?wait=601", Json::Null, 400, ERROR_INVALID_PARAMETER),
        case("GET", "/events?limit=many", Json::Null, 400, ERROR_INVALID_PARAMETER),
        case("GET", "/events?limit=10001", Json::Null, 400, ERROR_INVALID_PARAMETER),
        case("GET", "/events?after=yesterday", Json::Null, 400, ERROR_INVALID_PARAMETER),
        case("GET", "/events?level=Loud", Json::Null, 400, ERROR_INVALID_PARAMETER),
        case("GET", "/groups/%FF", Json::Null, 400, ERROR_INVALID_NAME),
    ]);
}

#[test]
fn invalid_properties_are_refused() {
    let set_property = |name: &str, value: Json| json!({ "Properties": { name: value } });
    let new_resource = |extra: Json| {
        let mut body =
            json!({ "Name": "New", "Group": "Web", "ResourceType": "Generic Application" });
        body.as_object_mut()
            .expect("an object")
            .extend(extra.as_object().expect("an object").clone());
        body
    };
    check_refusals(vec![
        case(
            "PATCH",
            "/groups/Web",
            set_property("Colour", json!("red")),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "PATCH",
            "/groups/Web",
            set_property("Priority", json!(3001)),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "PATCH",
            "/groups/Web",
            set_property("Priority", json!("high")),
            400,
            ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH,
        ),
        case("PATCH", "/groups/Web", set_property("Priority", json!(-1)), 400, ERROR_INVALID_DATA),
        case("PATCH", "/groups/Web", set_property("Priority", json!(1.5)), 400, ERROR_INVALID_DATA),
        case(
            "PATCH",
            "/groups/Web",
            set_property("AntiAffinityClassNames", json!("a")),
            400,
            ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH,
        ),
        case(
            "PATCH",
            "/groups/Web",
            set_property("AntiAffinityClassNames", json!([1])),
            400,
            ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH,
        ),
        case(
            "PATCH",
            "/groups/Web",
            set_property("Description", json!("a\u{0}b")),
            400,
            ERROR_INVALID_DATA,
        ),
        case(
            "PATCH",
            "/groups/Web",
            set_property("StatusInformation", json!(1)),
            409,
            ERROR_RESOURCE_PROPERTY_UNCHANGEABLE,
        ),
        case(
            "PATCH",
            "/groups/Web",
            json!({ "Properties": { "Priority": 1000, "Colour": 1 } }),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "PATCH",
            "/groups/Web",
            json!({ "Name": "Renamed", "Properties": { "Colour": 1 } }),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "PATCH",
            "/cluster",
            set_property("SameSubnetDelay", json!(10)),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "PATCH",
            "/nodes/n1",
            set_property("NodeWeight", json!(2)),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "PATCH",
            "/resources/Web%20IP",
            set_property("RestartAction", json!(9)),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "PATCH",
            "/resource-types/IP%20Address",
            set_property("DllName", json!("x.dll")),
            409,
            ERROR_RESOURCE_PROPERTY_UNCHANGEABLE,
        ),
        case(
            "POST",
            "/resources",
            new_resource(json!({ "Properties": { "RestartAction": 9 } })),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "PATCH",
            "/resources/Web%20Site/parameters",
            json!({ "Port": "many" }),
            400,
            ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH,
        ),
        case(
            "PATCH",
            "/resources/Web%20Site/parameters",
            json!({ "Port": 65536 }),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case("GET", "/resources?with=owners", Json::Null, 400, ERROR_INVALID_PARAMETER),
        case(
            "PATCH",
            "/resources/Web%20Site/parameters",
            json!({ "Other": { "a": 1 } }),
            400,
            ERROR_INVALID_DATA,
        ),
        case("PATCH", "/resources/Web%20Site/parameters", json!([]), 400, ERROR_INVALID_PARAMETER),
    ]);
}

#[test]
fn resource_is_deleted_if_its_parameters_are_refused() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let before = without_bookkeeping(&fake);
        let body = json!({
            "Name": "New", "Group": "Web", "ResourceType": "Generic Application", "Parameters": { "Port": 70000 }
        });
        let (status, response) = server.send_json("POST", "/resources", body).await;
        assert_eq!(
            (status, &response["Error"]["Code"]),
            (400, &json!(ERROR_INVALID_PARAMETER)),
            "{response}"
        );
        assert_eq!(without_bookkeeping(&fake).resources, before.resources);
    });
}

#[test]
fn conflicting_changes_are_refused_with_409() {
    check_refusals(vec![
        case("POST", "/groups", json!({ "Name": "web" }), 409, ERROR_OBJECT_ALREADY_EXISTS),
        case(
            "POST",
            "/resources",
            json!({ "Name": "WEB IP", "Group": "Web", "ResourceType": "IP Address" }),
            409,
            ERROR_OBJECT_ALREADY_EXISTS,
        ),
        case("DELETE", "/groups/Web", Json::Null, 409, ERROR_DIR_NOT_EMPTY),
        case("POST", "/nodes/n1/resume", Json::Null, 409, ERROR_CLUSTER_NODE_NOT_PAUSED),
        case(
            "PUT",
            "/resources/Web%20IP/dependencies",
            json!({ "Expression": "[Web Site]" }),
            409,
            ERROR_CIRCULAR_DEPENDENCY,
        ),
        case(
            "POST",
            "/resources/Web%20Site/dependencies/Web%20IP",
            Json::Null,
            409,
            ERROR_DEPENDENCY_ALREADY_EXISTS,
        ),
        case("DELETE", "/resources/Web%20IP", Json::Null, 409, ERROR_DEPENDENT_RESOURCE_EXISTS),
        case("DELETE", "/resource-types/IP%20Address", Json::Null, 409, ERROR_DIR_NOT_EMPTY),
    ]);
}

#[test]
fn invalid_registry_requests_are_refused() {
    let put = |values: Json| json!({ "Values": values });
    let batch = |commands: Json| json!({ "Base": "Groups", "Commands": commands });
    check_refusals(vec![
        case(
            "PUT",
            "/registry?key=Test",
            put(json!([{ "Name": "a", "Type": "REG_SZ", "Value": 1 }])),
            400,
            ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH,
        ),
        case(
            "PUT",
            "/registry?key=Test",
            put(json!([{ "Name": "a", "Type": "REG_COLOUR", "Value": 1 }])),
            400,
            ERROR_INVALID_DATA,
        ),
        case(
            "PUT",
            "/registry?key=Test",
            put(json!([{ "Name": "a", "Type": "REG_DWORD", "Value": 4_294_967_296_u64 }])),
            400,
            ERROR_INVALID_DATA,
        ),
        case(
            "PUT",
            "/registry?key=Test",
            put(json!([{ "Name": "a", "Type": "REG_BINARY", "Value": "*" }])),
            400,
            ERROR_INVALID_DATA,
        ),
        case(
            "PUT",
            "/registry?key=Test",
            put(json!([{ "Name": "a" }])),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "PUT",
            "/registry?key=Test",
            put(json!([{ "Name": "a", "Type": "REG_SZ", "Value": "x", "Extra": 1 }])),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "DELETE",
            "/registry?key=Groups&tree=true&value=x",
            Json::Null,
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "DELETE",
            "/registry?key=Groups&tree=perhaps",
            Json::Null,
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case("GET", "/registry?format=xml", Json::Null, 400, ERROR_INVALID_PARAMETER),
        case(
            "POST",
            "/registry",
            batch(json!([{ "Command": "EXPLODE" }])),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "POST",
            "/registry",
            batch(json!([{ "Command": "SET_VALUE", "Name": "a" }])),
            400,
            ERROR_INVALID_PARAMETER,
        ),
        case(
            "POST",
            "/registry",
            batch(json!([{ "Command": "CONDITION_EXISTS", "Name": "nothing" }])),
            409,
            ERROR_CLUSTER_DATABASE_UPDATE_CONDITION_FAILED,
        ),
        text_case("POST", "/registry?format=reg", "not a registry file", 400, ERROR_INVALID_DATA),
    ]);
}

#[test]
fn without_quorum_changes_are_refused_and_reads_are_marked_stale() {
    run_async(async {
        let fake = FakeBackend::new();
        fake.set_quorate(false);
        let server = TestServer::start(&fake).await;
        let (status, response) = server.send_json("POST", "/groups/Web/online", Json::Null).await;
        assert_eq!((status, &response["Error"]["Code"]), (503, &json!(ERROR_CLUSTER_NO_QUORUM)));
        assert_eq!(response["Error"]["Name"], json!("ERROR_CLUSTER_NO_QUORUM"));
        let cluster = server.get("/cluster").await;
        assert_eq!((&cluster["Stale"], &cluster["Quorate"]), (&json!(true), &json!(false)));
        assert_eq!(server.get("/groups").await.as_array().map(Vec::len), Some(3));
    });
}
