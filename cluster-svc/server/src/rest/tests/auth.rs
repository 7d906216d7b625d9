//! Authentication and authorization.

use axum::http::HeaderMap;
use serde_json::json;
use wolfden_api::codes::win32;
use wolfden_client::token::FILE_HEADER;

use crate::fake_cluster::{FakeBackend, TOKEN, TestServer, run_async, token};
use crate::http::PeerSocket;
use crate::rest::auth::{READ_ONLY_TOKENS_KEY, token_digest};
use crate::rest::{Authenticator, Principal, read_only_token_check};

/// Header names and values.
type Headers<'a> = &'a [(&'a str, &'a str)];

const HTML: (&str, &str) = ("accept", "text/html,application/xhtml+xml");

/// A client without a token.
struct AnonymousClient<'a>(&'a TestServer, reqwest::Client);

impl<'a> AnonymousClient<'a> {
    fn new(server: &'a TestServer) -> AnonymousClient<'a> {
        AnonymousClient(server, reqwest::Client::new())
    }

    async fn send(&self, method: &str, path: &str, headers: Headers<'_>) -> reqwest::Response {
        let method = method.parse().expect("a method");
        let request = self.1.request(method, format!("{}{path}", self.0.url));
        let request =
            headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        request.send().await.expect("an answer")
    }

    async fn status(&self, method: &str, path: &str, headers: Headers<'_>) -> u16 {
        self.send(method, path, headers).await.status().as_u16()
    }

    /// Follows a dashboard link; returns the cookie that it sets and the key in the redirect URL.
    async fn follow_link(&self, link: &str) -> (String, String) {
        let response = self
            .send("GET", link.strip_prefix(&self.0.url).expect("a link to here"), &[HTML])
            .await;
        assert_eq!(response.status().as_u16(), 200);
        let set_cookie = response.headers()["set-cookie"].to_str().expect("text").to_owned();
        assert!(set_cookie.ends_with("; HttpOnly; SameSite=Strict"), "{set_cookie}");
        let page = response.text().await.expect("a page");
        let key = page.split_once("url=/#key=").and_then(|(_, rest)| rest.split_once('"'));
        let cookie = set_cookie.split(';').next().expect("the cookie itself").to_owned();
        (cookie, key.map(|(key, _)| key.to_owned()).unwrap_or_default())
    }
}

#[test]
fn unauthenticated_request_gets_401_naming_only_the_token_file() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let client = AnonymousClient::new(&server);
        let bad_credentials = [
            &[][..],
            &[("authorization", "Bearer wolfden-of-the-fak")],
            &[("authorization", "Bearer wolfden-of-the-fake2")],
            &[("authorization", "Bearer ")],
            &[("authorization", "wolfden-of-the-fake")],
            &[("authorization", "Basic d29sZmRlbi1vZi10aGUtZmFrZQ==")],
            &[("cookie", "wolfden-1=x")],
        ];
        for headers in bad_credentials {
            for path in [
                "/",
                "/metrics",
                "/api/v1/cluster",
                "/api/v1/stream",
                "/api/v1/openapi.json",
                "/api/v1/nothing",
            ] {
                let response = client.send("GET", path, headers).await;
                assert_eq!(response.status().as_u16(), 401, "{path} {headers:?}");
                let body: serde_json::Value = response.json().await.expect("JSON");
                assert_eq!(
                    (&body["Error"]["Code"], &body["Error"]["Facts"]["TokenFile"]),
                    (&json!(win32::ERROR_ACCESS_DENIED), &json!("/fake/cluster.token"))
                );
                let message = body["Error"]["Message"].as_str().expect("a sentence");
                assert!(
                    message.contains("/fake/cluster.token")
                        && message.contains("cluster token")
                        && !message.contains("of-the"),
                    "{message}"
                );
            }
            assert_eq!(client.status("POST", "/api/v1/groups/Web/online", headers).await, 401);
            assert_eq!(client.status("POST", "/api/v1/dashboard", headers).await, 401);
        }
        assert_eq!(
            client.send("GET", "/api/v1/clusapi", &[]).await.headers()[FILE_HEADER],
            "/fake/cluster.token"
        );
        // A browser gets an HTML page.
        let response = client.send("GET", "/", &[HTML]).await;
        assert_eq!(response.status().as_u16(), 401);
        let page = response.text().await.expect("a page");
        assert!(
            page.contains("<code>cluster dashboard</code>") && !page.contains("refresh"),
            "{page}"
        );
    });
}

#[test]
fn dashboard_link_works_once_and_sets_cookie_and_key() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let browser = AnonymousClient::new(&server);
        let (status, response) = server.send_json("POST", "/dashboard", json!({})).await;
        assert_eq!(status, 200);
        let link = response["Url"].as_str().expect("a link");
        let (cookie, key) = browser.follow_link(link).await;
        assert!(
            !link.contains(TOKEN)
                && !cookie.contains(TOKEN)
                && !cookie.contains(&key)
                && !key.is_empty()
        );
        let used_link = link.strip_prefix(&server.url).expect("a link to here");
        assert_eq!(
            browser.status("GET", used_link, &[HTML]).await,
            401,
            "a link is valid only once"
        );
        assert_eq!(
            browser.status("GET", used_link, &[HTML, ("cookie", &cookie)]).await,
            200,
            "a used link is harmless with a valid cookie"
        );

        let cookie = ("cookie", format!("a=b; {cookie}; c"));
        let (cookie, key) = ((cookie.0, cookie.1.as_str()), ("x-wolfden-key", key.as_str()));
        for path in ["/", "/metrics", "/api/v1/cluster"] {
            assert_eq!(browser.status("GET", path, &[cookie]).await, 200, "{path}");
        }
        // Every server on 127.0.0.1 can see the cookie. It is not enough.
        let online = "/api/v1/groups/Web/online";
        assert_eq!(browser.status("POST", online, &[cookie]).await, 403);
        assert_eq!(browser.status("POST", online, &[key]).await, 401);
        assert_eq!(
            browser.status("POST", online, &[cookie, ("x-wolfden-key", "guessed")]).await,
            403
        );
        assert_eq!(
            browser.status("POST", online, &[cookie, key, ("sec-fetch-site", "same-origin")]).await,
            202
        );
    });
}

#[test]
fn page_becomes_read_only_after_a_server_restart() {
    run_async(async {
        let backend = FakeBackend::new() as std::sync::Arc<dyn crate::requests::backend::Backend>;
        let [first, second] = [(); 2].map(|()| {
            Authenticator::new(
                token().into_watch(),
                7820,
                read_only_token_check(std::sync::Arc::clone(&backend)),
            )
        });
        let link = first.create_link("http://127.0.0.1:7820");
        let code = link.strip_prefix("http://127.0.0.1:7820/?token=").expect("a link");
        let response = first.redeem_link(code, &HeaderMap::new(), &PeerSocket::default()).await;
        let cookie = response.headers()["set-cookie"].clone();
        let page = axum::body::to_bytes(response.into_body(), 10_000).await.expect("a page");
        let page = String::from_utf8_lossy(&page).into_owned();
        let key =
            page.split_once("#key=").and_then(|(_, rest)| rest.split_once('"')).expect("a key").0;
        let mut headers = HeaderMap::new();
        headers.insert("cookie", cookie);
        headers.insert("x-wolfden-key", key.parse().expect("digits"));
        assert!(matches!(
            first.authenticate_cookie(&headers, &PeerSocket::default()).await,
            Ok(Principal::Owner(_))
        ));
        assert!(matches!(
            second.authenticate_cookie(&headers, &PeerSocket::default()).await,
            Ok(Principal::Page(_))
        ));
    });
}

#[test]
fn cross_site_requests_are_refused_despite_cookie_and_key() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let browser = AnonymousClient::new(&server);
        let (cookie, key) = browser.follow_link(&server.auth.create_link(&server.url)).await;
        let credentials = [("cookie", cookie.as_str()), ("x-wolfden-key", key.as_str())];
        let before = super::refusals::without_bookkeeping(&fake);
        for foreign in [
            ("host", "evil.example"),
            ("host", "127.0.0.1.evil.example:80"),
            ("host", "192.168.0.1"),
            ("host", "[::2]:7820"),
            ("host", "[::1"),
            ("host", "0.0.0.0:7820"),
            ("origin", "http://evil.example"),
            ("origin", "null"),
            ("origin", "http://127.0.0.1:1"),
            ("origin", "http://127.0.0.1"),
            ("sec-fetch-site", "cross-site"),
            // Another port of this computer, where another user has a page.
            ("sec-fetch-site", "same-site"),
        ] {
            for (method, path) in
                [("POST", "/api/v1/groups/Web/online"), ("GET", "/api/v1/cluster")]
            {
                let response =
                    browser.send(method, path, &[credentials[0], credentials[1], foreign]).await;
                assert_eq!(response.status().as_u16(), 403, "{method} {foreign:?}");
                let body: serde_json::Value = response.json().await.expect("JSON");
                assert_eq!(body["Error"]["Code"], json!(win32::ERROR_ACCESS_DENIED), "{foreign:?}");
            }
        }
        assert!(before == super::refusals::without_bookkeeping(&fake));
        for valid_host in
            ["127.0.0.1:7820", "localhost:7820", "LOCALHOST", "[::1]:7820", "127.9.9.9"]
        {
            assert_eq!(
                browser
                    .status("GET", "/api/v1/cluster", &[credentials[0], ("host", valid_host)])
                    .await,
                200,
                "{valid_host}"
            );
        }
        assert_eq!(
            browser
                .status("GET", "/api/v1/cluster", &[credentials[0], ("origin", &server.url)])
                .await,
            200
        );

        // A cross-site navigation has no cookie, so the page refreshes itself to get it sent.
        let navigation = [
            HTML,
            ("sec-fetch-site", "cross-site"),
            ("sec-fetch-mode", "navigate"),
            ("sec-fetch-dest", "document"),
        ];
        let page = browser.send("GET", "/", &navigation).await.text().await.expect("a page");
        assert!(page.contains("refresh"), "{page}");
        let frame =
            [HTML, credentials[0], navigation[1], navigation[2], ("sec-fetch-dest", "iframe")];
        assert_eq!(browser.status("GET", "/", &frame).await, 403, "not in another site's iframe");
        // Browsers never send a bearer token on their own, so it is accepted from any host and
        // origin.
        let bearer = ("authorization", format!("Bearer {TOKEN}"));
        let remote = [
            (bearer.0, bearer.1.as_str()),
            ("host", "n1.example:7820"),
            ("origin", "http://tool.example"),
        ];
        assert_eq!(browser.status("GET", "/api/v1/cluster", &remote).await, 200);
    });
}

#[test]
fn read_only_token_allows_only_reads_until_revoked() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let reader = AnonymousClient::new(&server);
        let token = "wolfden-guest";
        let bearer = ("authorization", format!("Bearer {token}"));
        let bearer = (bearer.0, bearer.1.as_str());
        assert_eq!(
            reader.status("GET", "/api/v1/cluster", &[bearer]).await,
            401,
            "the token is not registered yet"
        );
        let value = json!({ "Name": "guest", "Type": "REG_SZ", "Value": token_digest(token) });
        let key = format!("/registry?key={READ_ONLY_TOKENS_KEY}");
        assert_eq!(server.send_json("PUT", &key, json!({ "Values": [value] })).await.0, 202);

        let before = super::refusals::without_bookkeeping(&fake);
        for path in ["/", "/metrics", "/api/v1/cluster", "/api/v1/registry?format=reg"] {
            assert_eq!(reader.status("GET", path, &[bearer]).await, 200, "{path}");
        }
        let routes = crate::rest::route_table::all_routes().into_iter();
        let changes: Vec<_> = routes.filter(|route| route.method.as_str() != "get").collect();
        assert!(changes.len() > 30, "{}", changes.len());
        for route in changes {
            let (method, path) =
                (route.method.as_str(), crate::rest::route_table::full_path(&route.path));
            let path = path.replace(['{', '}', '*'], "");
            let response = reader.send(&method.to_uppercase(), &path, &[bearer]).await;
            assert_eq!(response.status().as_u16(), 403, "{method} {path}");
            assert!(
                response.text().await.expect("text").contains("for reading only"),
                "{method} {path}"
            );
        }
        assert!(before == super::refusals::without_bookkeeping(&fake));

        // It opens a read-only dashboard.
        let (cookie, csrf_token) =
            reader.follow_link(&format!("{}/?token={token}", server.url)).await;
        assert_eq!(csrf_token, "");
        assert!(!cookie.contains(token), "every server on 127.0.0.1 gets the cookie");
        assert_eq!(reader.status("GET", "/api/v1/cluster", &[("cookie", &cookie)]).await, 200);
        assert_eq!(
            reader.status("POST", "/api/v1/groups/Web/online", &[("cookie", &cookie)]).await,
            403
        );

        // The stored digest does not work as a token.
        let authorization = format!("Bearer {}", token_digest(token));
        assert_eq!(
            reader.status("GET", "/api/v1/cluster", &[("authorization", &authorization)]).await,
            401
        );

        // Revocation ends open streams.
        let mut stream = reader.send("GET", "/api/v1/stream", &[bearer]).await;
        assert!(stream.chunk().await.expect("a snapshot").is_some());
        assert_eq!(
            server.send_json("DELETE", &format!("{key}&value=guest"), json!(null)).await.0,
            202
        );
        assert_eq!(reader.status("GET", "/api/v1/cluster", &[bearer]).await, 401);
        while stream.chunk().await.expect("no error").is_some() {}
    });
}

#[test]
fn read_only_token_may_send_only_control_codes_that_read() {
    use wolfden_api::codes::control::{
        CLUSCTL_CLUSTER_GET_FQDN, CLUSCTL_RESOURCE_DELETE, CLUSCTL_RESOURCE_GET_NAME,
        CLUSCTL_RESOURCE_SET_MAINTENANCE_MODE, CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES,
    };
    /// A code of a library's own, with read access: it may do anything.
    const USER_CODE: u32 = 0x0180_0001;
    run_async(async {
        let server = TestServer::start(&FakeBackend::new()).await;
        let value =
            json!({ "Name": "guest", "Type": "REG_SZ", "Value": token_digest("wolfden-guest") });
        let key = format!("/registry?key={READ_ONLY_TOKENS_KEY}");
        assert_eq!(server.send_json("PUT", &key, json!({ "Values": [value] })).await.0, 202);
        for (path, code, expected) in [
            ("/resources/Web%20IP/control", CLUSCTL_RESOURCE_GET_NAME, 200),
            ("/cluster/control", CLUSCTL_CLUSTER_GET_FQDN, 200),
            ("/resources/Web%20IP/control", CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES, 403),
            ("/resources/Web%20IP/control", CLUSCTL_RESOURCE_SET_MAINTENANCE_MODE, 403),
            ("/resources/Web%20IP/control", CLUSCTL_RESOURCE_DELETE, 403),
            ("/resources/Web%20IP/control", USER_CODE, 403),
            ("/resources/Web%20IP/dependencies/control", CLUSCTL_RESOURCE_GET_NAME, 403),
            ("/resources/Web%20IP/fail", CLUSCTL_RESOURCE_GET_NAME, 403),
        ] {
            let request = reqwest::Client::new().post(format!("{}/api/v1{path}", server.url));
            let response =
                request.bearer_auth("wolfden-guest").json(&json!({ "Code": code })).send().await;
            assert_eq!(
                response.expect("an answer").status().as_u16(),
                expected,
                "{path} {code:#x}"
            );
        }
    });
}

#[test]
fn foreign_clients_without_authentication_are_served_on_loopback_only() {
    let arguments = ["run", "--node", "n1", "--dir", "d", "--cmrp", "0.0.0.0:0", "--cmrp-open"];
    let options = <crate::startup::RunOptions as clap::Parser>::try_parse_from(arguments)
        .expect("valid options");
    let served = options.foreign.serve("127.0.0.1:1", &token().into_watch());
    assert!(matches!(served, Err(crate::cmrp::CmrpError::Open(_))), "{served:?}");
}

#[test]
fn lagging_node_catches_up_before_checking_a_read_only_token() {
    use wolfden_api::Operation;
    use wolfden_api::registry::{Batch, Value};
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let (reader, bearer) =
            (AnonymousClient::new(&server), [("authorization", "Bearer wolfden-guest")]);
        let batch = Batch::at("")
            .create_key(READ_ONLY_TOKENS_KEY)
            .set_value("guest", Value::sz(&token_digest("wolfden-guest")));
        fake.commit_elsewhere(Operation::Registry { batch });
        assert_eq!(reader.status("GET", "/api/v1/cluster", &bearer).await, 200);
        fake.commit_elsewhere(Operation::Registry {
            batch: Batch::at(READ_ONLY_TOKENS_KEY).delete_value("guest"),
        });
        assert_eq!(reader.status("GET", "/api/v1/cluster", &bearer).await, 401);
    });
}
