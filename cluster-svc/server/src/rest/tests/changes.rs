//! Successful changes: their responses, what they wait for, and their effects.

use std::time::Duration;

use serde_json::{Value as Json, json};
use wolfden_api::NodeId;
use wolfden_api::codes::win32;

use crate::fake_cluster::{FakeBackend, TestServer, run_async};

/// A user-defined control code of a resource. The fake library echoes its input.
const USER_CONTROL: u32 = 0x01A0_0001;

pub(super) async fn expect_accepted(
    server: &TestServer,
    method: &str,
    path: &str,
    body: Json,
) -> Json {
    let (status, response) = server.send_json(method, path, body).await;
    assert_eq!(status, 202, "{method} {path}: {response}");
    assert_eq!(response["Accepted"], json!(true));
    response
}

#[test]
fn group_comes_online_moves_and_goes_offline() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let online = expect_accepted(&server, "POST", "/groups/WEB/online", Json::Null).await;
        assert_eq!(
            (&online["Group"]["State"], &online["Pending"]),
            (&json!("Online"), &json!(false))
        );
        let moved =
            expect_accepted(&server, "POST", "/groups/Web/move?wait=5", json!({ "Node": "N2" }))
                .await;
        assert_eq!(
            (&moved["Group"]["OwnerNode"], &moved["Group"]["State"]),
            (&json!("n2"), &json!("Online"))
        );
        assert!(moved["Applied"].as_u64() > online["Applied"].as_u64());
        let offline =
            expect_accepted(&server, "POST", "/groups/Web/offline?wait=5", Json::Null).await;
        assert_eq!(offline["Group"]["State"], json!("Offline"));
    });
}

#[test]
fn wait_ends_when_the_object_settles_or_times_out() {
    run_async(async {
        let fake = FakeBackend::new();
        fake.set_completes_calls(false);
        let server = TestServer::start(&fake).await;
        let immediate =
            expect_accepted(&server, "POST", "/resources/Web%20IP/online", Json::Null).await;
        assert_eq!(
            (&immediate["Pending"], &immediate["Resource"]["State"]),
            (&json!(true), &json!("OnlinePending"))
        );
        assert_eq!(immediate.get("TimedOut"), None);
        let timed_out =
            expect_accepted(&server, "PATCH", "/resources/Web%20IP?wait=1", Json::Null).await;
        assert_eq!((&timed_out["Pending"], &timed_out["TimedOut"]), (&json!(true), &json!(true)));
        // The library completes the call while a client waits.
        let waiting = expect_accepted(&server, "PATCH", "/resources/Web%20IP?wait=30", Json::Null);
        let complete_calls = async {
            while fake.waiter_count() == 0 {
                tokio::task::yield_now().await;
            }
            fake.set_completes_calls(true);
        };
        let (done, ()) = tokio::join!(waiting, complete_calls);
        assert_eq!(
            (&done["Pending"], &done["Resource"]["State"]),
            (&json!(false), &json!("Online"))
        );
    });
}

#[test]
fn resource_is_created_with_properties_modified_and_deleted() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let body = json!({
            "Name": "App", "Group": "web", "ResourceType": "generic application", "SeparateMonitor": true,
            "Properties": { "RestartThreshold": 5 }, "Parameters": { "CommandLine": "/bin/true", "Port": "8080" }
        });
        let created = expect_accepted(&server, "POST", "/resources", body).await;
        let note = created["Note"]
            .as_str()
            .expect("a note that the properties take effect at the next start");
        assert!(note.contains("5024"), "{note}");
        let id = created["Id"].as_str().expect("an id").to_owned();
        let view = server.get(&format!("/resources/{id}")).await;
        assert_eq!(
            (&view["Name"], &view["ResourceType"]),
            (&json!("App"), &json!("Generic Application"))
        );
        assert_eq!(view["RestartThreshold"], json!(5));
        let parameters = server.get("/resources/App/parameters").await;
        assert_eq!(
            (&parameters["CommandLine"]["Value"], &parameters["Port"]["Value"]),
            (&json!("/bin/true"), &json!(8080))
        );
        let properties = server.get("/resources/App/properties").await;
        assert_eq!(properties["RestartThreshold"]["Value"], json!(5));
        assert_eq!(properties["RestartThreshold"]["Default"], json!(1));
        expect_accepted(
            &server,
            "PATCH",
            "/resources/App",
            json!({ "Properties": { "RestartThreshold": null } }),
        )
        .await;
        assert_eq!(server.get("/resources/App").await["RestartThreshold"], json!(1));
        expect_accepted(
            &server,
            "PUT",
            "/resources/App/dependencies",
            json!({ "Expression": "[Web IP] and [web site]" }),
        )
        .await;
        assert_eq!(server.get("/resources/App").await["DependsOn"], json!(["Web IP", "Web Site"]));
        expect_accepted(&server, "DELETE", "/resources/App/dependencies/Web%20Site", Json::Null)
            .await;
        expect_accepted(&server, "DELETE", "/resources/App/owners/n3", Json::Null).await;
        assert_eq!(server.get("/resources/App").await["PossibleOwners"], json!(["n1", "n2"]));
        expect_accepted(&server, "PATCH", "/resources/App", json!({ "Name": "Renamed" })).await;
        expect_accepted(&server, "DELETE", "/resources/Renamed", Json::Null).await;
        assert_eq!(server.send_json("GET", &format!("/resources/{id}"), Json::Null).await.0, 404);
    });
}

#[test]
fn the_registry_is_read_written_exported_and_imported() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let values = json!([
            { "Name": "text", "Type": "REG_SZ", "Value": "Grüße" },
            { "Name": "number", "Type": "REG_DWORD", "Value": 7 },
            { "Name": "list", "Type": "REG_MULTI_SZ", "Value": ["a", "b"] },
            { "Name": "", "Type": "REG_BINARY", "Value": "AQID" },
            { "Name": "odd", "Type": "77", "Value": "AA==" },
        ]);
        expect_accepted(
            &server,
            "PUT",
            "/registry?key=Test%5Ca%2Fb%20c",
            json!({ "Values": values }),
        )
        .await;
        let key = server.get("/registry?key=Test%5Ca%2Fb%20c").await;
        assert_eq!(key["Path"], json!("Test\\a/b c"));
        assert_eq!(key["Values"].as_array().map(Vec::len), Some(5));
        assert_eq!(key["Values"][0], json!({ "Name": "", "Type": "REG_BINARY", "Value": "AQID" }));
        let (status, exported) = server.send("GET", "/registry?key=Test&format=reg", None).await;
        assert_eq!(status, 200);
        assert!(exported.starts_with("Windows Registry Editor Version 5.00"), "{exported}");
        expect_accepted(&server, "DELETE", "/registry?key=Test%5Ca%2Fb%20c&value=text", Json::Null)
            .await;
        expect_accepted(&server, "DELETE", "/registry?key=Test&tree=true", Json::Null).await;
        assert_eq!(server.send_json("GET", "/registry?key=Test", Json::Null).await.0, 404);
        let (status, text) = server.send("POST", "/registry?format=reg", Some(exported)).await;
        assert_eq!(status, 202, "{text}");
        assert_eq!(server.get("/registry?key=Test%5Ca%2Fb%20c").await["Values"], key["Values"]);
        let batch = json!({ "Base": "Test", "Commands": [
            { "Command": "CONDITION_KEY_EXISTS", "Name": "a/b c" },
            { "Command": "CREATE_KEY", "Name": "new" },
            { "Command": "set_value", "Name": "x", "Type": "REG_QWORD", "Value": 4_294_967_296_u64 },
            { "Command": "DELETE_KEY", "Name": "missing" },
        ]});
        expect_accepted(&server, "POST", "/registry", batch).await;
        assert_eq!(
            server.get("/registry?key=Test%5Cnew").await["Values"][0]["Value"],
            json!(4_294_967_296_u64)
        );
    });
}

#[test]
fn nodes_are_paused_drained_resumed_and_stopped() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        expect_accepted(&server, "POST", "/groups/Web/online", Json::Null).await;
        let paused = expect_accepted(
            &server,
            "POST",
            "/nodes/n1/pause?wait=5",
            json!({ "Drain": true, "Target": "n3" }),
        )
        .await;
        assert_eq!(
            (&paused["Node"]["State"], &paused["Node"]["DrainStatus"]),
            (&json!("Paused"), &json!("Completed"))
        );
        assert_eq!(server.get("/groups/Web").await["OwnerNode"], json!("n3"));
        expect_accepted(
            &server,
            "POST",
            "/nodes/n1/resume?wait=5",
            json!({ "Failback": "Immediate" }),
        )
        .await;
        assert_eq!(server.get("/groups/Web").await["OwnerNode"], json!("n1"));
        let stopping = expect_accepted(&server, "POST", "/nodes/n1/stop", Json::Null).await;
        assert_eq!(stopping["Pending"], json!(true));
        assert!(fake.is_stopped());
    });
}

#[test]
fn the_whole_cluster_is_stopped() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let stopping = expect_accepted(&server, "POST", "/cluster/stop", Json::Null).await;
        assert_eq!(stopping["Pending"], json!(true));
        assert!(fake.is_stopped());
    });
}

#[test]
fn request_for_another_node_is_forwarded_only_once() {
    run_async(async {
        // Two servers over identical clusters; the second one acts as node 2.
        let (local, remote) = (FakeBackend::new(), FakeBackend::on_node(NodeId(2)));
        let (first, second) = (TestServer::start(&local).await, TestServer::start(&remote).await);
        expect_accepted(&second, "POST", "/groups/Web/move?wait=5", json!({ "Node": "n2" })).await;
        expect_accepted(&first, "POST", "/groups/Web/move?wait=5", json!({ "Node": "n2" })).await;
        let parameters = json!({ "Port": 81 });
        let path = "/resources/Web%20Site/parameters";
        let (status, response) = first.send_json("PATCH", path, parameters.clone()).await;
        assert_eq!(
            (status, &response["Error"]["Code"]),
            (409, &json!(win32::ERROR_CLUSTER_NODE_DOWN)),
            "the API address of n2 is unknown: {response}"
        );
        // A node that has just come up announces its address while the request waits.
        let announce = async {
            tokio::time::sleep(Duration::from_millis(200)).await;
            local.set_api_address(NodeId(2), &second.url);
        };
        let (response, ()) =
            tokio::join!(expect_accepted(&first, "PATCH", path, parameters.clone()), announce);
        assert!(response["Note"].as_str().is_some_and(|n| n.contains("5024")), "{response}");
        assert_eq!(second.get(path).await["Port"]["Value"], json!(81));
        let (_, refused) = first.send_json("PATCH", path, json!({ "Port": 65_536 })).await;
        assert_eq!(refused["Error"]["Facts"]["Reason"], "no port is that high", "{refused}");
        let control = json!({ "Code": USER_CONTROL, "Input": "AQID" });
        let (status, response) =
            first.send_json("POST", "/resources/Web%20Site/control", control).await;
        assert_eq!(
            (status, &response),
            (
                200,
                &json!({ "Code": win32::ERROR_INVALID_FUNCTION, "Name": "ERROR_INVALID_FUNCTION", "Output": "AQID" })
            )
        );
        // If that node is not the owner either, it does not forward again.
        expect_accepted(&second, "POST", "/groups/Web/move?wait=5", json!({ "Node": "n3" })).await;
        let (status, response) = first.send_json("PATCH", path, parameters).await;
        assert_eq!(
            (status, &response["Error"]["Code"]),
            (409, &json!(win32::ERROR_HOST_NODE_NOT_GROUP_OWNER)),
            "{response}"
        );
        expect_accepted(&first, "POST", "/nodes/n2/stop", Json::Null).await;
        assert_eq!((local.is_stopped(), remote.is_stopped()), (false, true));
    });
}

#[test]
fn log_returns_its_last_lines() {
    run_async(async {
        let fake = FakeBackend::new();
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("cluster.log");
        std::fs::write(&path, "one\ntwo\nthree\n").expect("a log");
        fake.set_log_path(path);
        let server = TestServer::start(&fake).await;
        let read = async |tail: &str| server.send("GET", &format!("/log{tail}"), None).await;
        assert_eq!(read("").await, (200, "one\ntwo\nthree\n".to_owned()));
        assert_eq!(read("?tail=2").await, (200, "two\nthree\n".to_owned()));
        assert_eq!(read("?tail=0").await, (200, String::new()));
    });
}

#[test]
fn dashboard_is_served_for_non_api_paths() {
    run_async(async {
        let server = TestServer::start(&FakeBackend::new()).await;
        for path in ["", "index.html", "groups/Web"] {
            let (status, text) = server.send("GET", path, None).await;
            assert_eq!(status, 200, "{path}");
            assert!(text.to_ascii_lowercase().contains("<!doctype html>"), "{path}: {text}");
        }
        assert_eq!(server.send("GET", "assets/nothing.js", None).await.0, 404);
        assert_eq!(server.send("POST", "index.html", None).await.0, 404);
        assert_eq!(server.send("GET", "/nothing", None).await.0, 404);
    });
}
