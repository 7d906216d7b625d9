//! Registry keys in URLs, and imports.

use serde_json::{Value as Json, json};
use wolfden_cluster_fixture::WEB;

use super::changes::expect_accepted;
use crate::fake_cluster::{FakeBackend, TestServer, run_async};

#[test]
fn url_normalization_never_addresses_another_key() {
    run_async(async {
        let server = TestServer::start(&FakeBackend::new()).await;
        let values = json!({ "Values": [{ "Name": "a", "Type": "REG_SZ", "Value": "b" }] });
        for key in ["keep", "keep%5C..", "keep%5C.", "keep%5Cend.", "keep%5C..%5Cx"] {
            expect_accepted(&server, "PUT", &format!("/registry?key={key}"), values.clone()).await;
        }
        let keys = |key: Json| key["Keys"].clone();
        assert_eq!(keys(server.get("/registry?key=keep").await), json!([".", "..", "end."]));
        expect_accepted(&server, "DELETE", "/registry?key=keep%5C..&tree=true", Json::Null).await;
        assert_eq!(keys(server.get("/registry?key=keep").await), json!([".", "end."]));

        expect_accepted(&server, "DELETE", "/registry?key=keep%5Cend.", Json::Null).await;
        expect_accepted(&server, "DELETE", "/registry?key=keep%5C.", Json::Null).await;
        expect_accepted(&server, "DELETE", "/registry?key=keep", Json::Null).await;
    });
}

#[test]
fn import_and_its_dry_run_report_the_same_changes() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let (_, backup) = server.send("GET", "/registry?format=reg", None).await;
        expect_accepted(&server, "DELETE", "/groups/Web?force=true", Json::Null).await;
        let before = fake.state();
        let import = async |query: &str| {
            let (status, text) = server
                .send("POST", &format!("/registry?format=reg{query}"), Some(backup.clone()))
                .await;
            assert_eq!(status, 202, "{text}");
            serde_json::from_str::<Json>(&text).expect("JSON")
        };
        let dry_run = import("&dry_run=true").await;
        assert_eq!(dry_run["Accepted"], false);
        assert_eq!(fake.state(), before, "a dry run changes nothing");
        let imported = import("").await;
        assert_eq!(
            (&imported["Accepted"], &imported["Import"]),
            (&json!(true), &dry_run["Import"])
        );
        let rows = imported["Import"]["Rows"].as_array().expect("a list").clone();
        let detail = |object: &str| {
            rows.iter().find(|row| row["Object"] == object).map(|row| row["Detail"].clone())
        };
        assert_eq!(
            detail("resource 'Web IP'"),
            Some(json!("IP Address in group 'Web'")),
            "{rows:?}"
        );
        assert_eq!(server.get("/groups/Web").await["Id"], json!(WEB.to_string()));
        assert_eq!(server.get("/resources/Web%20Site").await["DependsOn"], json!(["Web IP"]));
        let repeated = import("&exact=true").await;
        assert_eq!(
            repeated["Import"],
            json!({ "Created": 0, "Changed": 0, "LeftOut": 0, "Rows": [] })
        );
        let (status, text) = server
            .send("POST", "/registry?dry_run=true", Some("{\"Commands\": []}".to_owned()))
            .await;
        assert_eq!(status, 400, "{text}");
    });
}
