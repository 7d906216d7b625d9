//! Outcomes of a change (done, refused, unknown) and of a read (current, possibly stale).

use serde_json::{Value as Json, json};
use wolfden_api::codes::win32;

use crate::fake_cluster::{FakeBackend, TestServer, run_async};

#[test]
fn lost_response_is_reported_as_unknown_outcome() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let (status, refused) = server.send_json("POST", "/groups", json!({ "Name": "Web" })).await;
        assert_eq!((status, &refused["Error"]["Outcome"]), (409, &json!("refused")));
        fake.drop_responses();
        for (method, path, body) in [
            ("POST", "/groups", json!({ "Name": "New" })),
            ("PATCH", "/groups/Web", json!({ "Name": "Site" })),
            ("PUT", "/registry?key=Test", json!({ "Values": [] })),
        ] {
            let (status, unknown) = server.send_json(method, path, body).await;
            let error = &unknown["Error"];
            assert_eq!(
                (status, &error["Outcome"], &error["Code"]),
                (504, &json!("unknown"), &json!(win32::ERROR_TIMEOUT)),
                "{path}"
            );
            assert!(
                error["Message"]
                    .as_str()
                    .is_some_and(|text| text.contains("may have taken effect")),
                "{error}"
            );
        }
        let state = fake.state();
        assert!(
            state.find_group("New").is_some() && state.find_group("Site").is_some(),
            "the changes took effect"
        );
        assert!(state.hive.key("Test").is_some());
    });
}

#[test]
fn refused_change_is_not_applied_partially() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        // The new name is valid, but the properties contradict each other.
        let properties = json!({ "RetryPeriodOnFailure": 10, "RestartPeriod": 900_000 });
        let patch = json!({ "Name": "Renamed", "Properties": properties });
        let (status, response) = server.send_json("PATCH", "/resources/Web%20IP", patch).await;
        assert_eq!((status, &response["Error"]["Outcome"]), (400, &json!("refused")), "{response}");
        assert!(fake.state().find_resource("Web IP").is_some(), "the resource was not renamed");
        let new_resource = json!({ "Name": "New", "Group": "Web", "ResourceType": "IP Address", "Properties": properties });
        assert_eq!(server.send_json("POST", "/resources", new_resource).await.0, 400);
        assert!(fake.state().find_resource("New").is_none());
    });
}

#[test]
fn reads_report_their_freshness() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let read = async |path: &str| {
            let response = server
                .client
                .get(format!("{}/api/v1{path}", server.url))
                .send()
                .await
                .expect("an answer");
            let state = response
                .headers()
                .get("x-wolfden-state")
                .map(|state| state.to_str().unwrap_or("").to_owned());
            (
                response.status().as_u16(),
                state.unwrap_or_default(),
                response.json::<Json>().await.unwrap_or_default(),
            )
        };
        let with_stale_flag = |(status, state, cluster): (u16, String, Json)| {
            (status, state, cluster["Stale"] == json!(true))
        };
        assert_eq!(with_stale_flag(read("/cluster").await), (200, "current".into(), false));
        assert_eq!(
            with_stale_flag(read("/cluster?consistent=true").await),
            (200, "current".into(), false)
        );
        assert_eq!(
            with_stale_flag(read("/cluster?consistent=false").await),
            (200, "local".into(), true)
        );
        fake.set_quorate(false);
        assert_eq!(with_stale_flag(read("/cluster").await), (200, "stale".into(), true));
        for path in ["/groups", "/groups/Web", "/registry", "/events?limit=3"] {
            let (status, state, _) = read(path).await;
            assert_eq!((status, state.as_str()), (200, "stale"), "{path}");
            let separator = if path.contains('?') { '&' } else { '?' };
            let (status, _, refused) = read(&format!("{path}{separator}consistent=true")).await;
            assert_eq!(
                (status, &refused["Error"]["Code"]),
                (503, &json!(win32::ERROR_CLUSTER_NO_QUORUM)),
                "{path}"
            );
        }
        // A change is refused before names are resolved, since they may be stale too.
        let (status, refused) = server.send_json("POST", "/groups/Nobody/online", Json::Null).await;
        assert_eq!(
            (status, &refused["Error"]["Code"], &refused["Error"]["Outcome"]),
            (503, &json!(win32::ERROR_CLUSTER_NO_QUORUM), &json!("refused"))
        );
    });
}

#[test]
fn settled_endpoint_waits_for_an_object_to_settle() {
    run_async(async {
        let fake = FakeBackend::new();
        fake.set_completes_calls(false);
        let server = TestServer::start(&fake).await;
        let (_, accepted) = server.send_json("POST", "/groups/Web/online", Json::Null).await;
        assert_eq!(accepted["Pending"], json!(true));
        assert_eq!(server.get("/settled").await["Pending"], json!(true), "the whole cluster");
        let timed_out = server.get("/settled?group=Web&wait=1").await;
        assert_eq!((&timed_out["Pending"], &timed_out["TimedOut"]), (&json!(true), &json!(true)));
        let path =
            format!("/settled?group={}&wait=30", accepted["Group"]["Id"].as_str().expect("an id"));
        let (settled, ()) =
            tokio::join!(server.get(&path), async { fake.set_completes_calls(true) });
        assert_eq!(
            (&settled["Pending"], &settled["Group"]["State"]),
            (&json!(false), &json!("Online"))
        );
        let deleted = server.get("/settled?resource=00000000-0000-0000-0000-00000000dead").await;
        assert_eq!(deleted["Pending"], json!(false), "a deleted object counts as settled");
        for bad in ["/settled?state=Up", "/settled?group=Web&resource=Web%20IP"] {
            assert_eq!(server.send_json("GET", bad, Json::Null).await.0, 400, "{bad}");
        }
    });
}
