//! Registry keys in URLs, and imports.

use serde_json::{Value as Json, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::flows::accepted;
use crate::fake::{Fake, Server, TOKEN, WEB, run};

/// Sends an address as it is, which no library does, and returns the status.
async fn raw(server: &Server, method: &str, path: &str) -> u16 {
    let host = server.url.strip_prefix("http://").expect("an address");
    let mut stream = TcpStream::connect(host).await.expect("connected");
    let head = format!("Host: {host}\r\nAuthorization: Bearer {TOKEN}\r\nConnection: close");
    let request = format!("{method} /api/v1{path} HTTP/1.1\r\n{head}\r\n\r\n");
    stream.write_all(request.as_bytes()).await.expect("sent");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.expect("answered");
    answer.split(' ').nth(1).and_then(|status| status.parse().ok()).expect("a status")
}

#[test]
fn an_address_that_is_shortened_never_means_another_key() {
    run(async {
        let server = Server::start(&Fake::new()).await;
        let set = json!({ "Values": [{ "Name": "a", "Type": "REG_SZ", "Value": "b" }] });
        for key in ["keep", "keep%5C..", "keep%5C.", "keep%5Cend.", "keep%5C..%5Cx"] {
            accepted(&server, "PUT", &format!("/registry?key={key}"), set.clone()).await;
        }
        let keys = |key: Json| key["Keys"].clone();
        assert_eq!(keys(server.get("/registry?key=keep").await), json!([".", "..", "end."]));
        accepted(&server, "DELETE", "/registry?key=keep%5C..&tree=true", Json::Null).await;
        assert_eq!(keys(server.get("/registry/keep").await), json!([".", "end."]));
        // What a client sends that shortens addresses, and what one sends that does not.
        let paths = ["keep/..", "keep/%2e%2e", "keep/", "..", "%2e", "keep/x/../end.", "keep//end.", "keep/end."];
        for path in paths {
            let path = format!("/registry/{path}?tree=true");
            assert_eq!(raw(&server, "DELETE", &path).await, 400, "{path}");
            assert!(server.send("DELETE", &path, None).await.0 >= 400, "{path}");
        }
        assert_eq!(keys(server.get("/registry/keep").await), json!([".", "end."]));
        accepted(&server, "DELETE", "/registry/keep%5Cend.", Json::Null).await;
        accepted(&server, "DELETE", "/registry/keep%5C.", Json::Null).await;
        accepted(&server, "DELETE", "/registry/keep", Json::Null).await;
    });
}

#[test]
fn an_import_says_what_it_does_and_a_trial_what_it_would() {
    run(async {
        let fake = Fake::new();
        let server = Server::start(&fake).await;
        let (_, backup) = server.send("GET", "/registry?format=reg", None).await;
        accepted(&server, "DELETE", "/groups/Web?force=true", Json::Null).await;
        let before = fake.state();
        let import = async |query: &str| {
            let (status, text) =
                server.send("POST", &format!("/registry?format=reg{query}"), Some(backup.clone())).await;
            assert_eq!(status, 202, "{text}");
            serde_json::from_str::<Json>(&text).expect("JSON")
        };
        let tried = import("&dry_run=true").await;
        assert_eq!(tried["Accepted"], false);
        assert_eq!(fake.state(), before, "a trial changes nothing");
        let done = import("").await;
        assert_eq!((&done["Accepted"], &done["Import"]), (&json!(true), &tried["Import"]));
        let rows = done["Import"]["Rows"].as_array().expect("a list").clone();
        let detail = |object: &str| rows.iter().find(|row| row["Object"] == object).map(|row| row["Detail"].clone());
        assert_eq!(detail("resource 'Web IP'"), Some(json!("IP Address in group 'Web'")), "{rows:?}");
        assert_eq!(server.get("/groups/Web").await["Id"], json!(WEB.to_string()));
        assert_eq!(server.get("/resources/Web%20Site").await["DependsOn"], json!(["Web IP"]));
        let again = import("&exact=true").await;
        assert_eq!(again["Import"], json!({ "Created": 0, "Changed": 0, "LeftOut": 0, "Rows": [] }));
        let (status, text) = server.send("POST", "/registry?dry_run=true", Some("{\"Commands\": []}".to_owned())).await;
        assert_eq!(status, 400, "{text}");
    });
}
