//! Who is let in, and what they may do.

use axum::http::HeaderMap;
use resapi_sys_mock::access::{self, FILE_HEADER, PROOF_HEADER, WORD_HEADER};
use serde_json::json;

use crate::api::guard::{READERS_KEY, mark};
use crate::api::{Guard, Visitor, readers};
use crate::fake::{Fake, Server, TOKEN, run, token};

/// Headers as a test writes them.
type Headers<'a> = &'a [(&'a str, &'a str)];

const HTML: (&str, &str) = ("accept", "text/html,application/xhtml+xml");

/// A client without a token.
struct Stranger<'a>(&'a Server, reqwest::Client);

impl<'a> Stranger<'a> {
    fn of(server: &'a Server) -> Stranger<'a> {
        Stranger(server, reqwest::Client::new())
    }

    async fn send(&self, method: &str, path: &str, headers: Headers<'_>) -> reqwest::Response {
        let method = method.parse().expect("a method");
        let request = self.1.request(method, format!("{}{path}", self.0.url));
        let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        request.send().await.expect("an answer")
    }

    async fn status(&self, method: &str, path: &str, headers: Headers<'_>) -> u16 {
        self.send(method, path, headers).await.status().as_u16()
    }

    /// Follows a link; the cookie that it leaves, and the key that is in the address to which the page sends on.
    async fn follow(&self, link: &str) -> (String, String) {
        let answer = self.send("GET", link.strip_prefix(&self.0.url).expect("a link to here"), &[HTML]).await;
        assert_eq!(answer.status().as_u16(), 200);
        let set = answer.headers()["set-cookie"].to_str().expect("text").to_owned();
        assert!(set.ends_with("; HttpOnly; SameSite=Strict"), "{set}");
        let page = answer.text().await.expect("a page");
        let key = page.split_once("url=/#key=").and_then(|(_, rest)| rest.split_once('"'));
        let cookie = set.split(';').next().expect("the cookie itself").to_owned();
        (cookie, key.map(|(key, _)| key.to_owned()).unwrap_or_default())
    }
}

#[test]
fn a_stranger_is_told_where_the_token_is_and_nothing_else() {
    run(async {
        let fake = Fake::new();
        let server = Server::start(&fake).await;
        let stranger = Stranger::of(&server);
        let wrong = [
            &[][..],
            &[("authorization", "Bearer wolfden-of-the-fak")],
            &[("authorization", "Bearer wolfden-of-the-fake2")],
            &[("authorization", "Bearer ")],
            &[("authorization", "wolfden-of-the-fake")],
            &[("authorization", "Basic d29sZmRlbi1vZi10aGUtZmFrZQ==")],
            &[("cookie", "wolfden-1=x")],
        ];
        for headers in wrong {
            for path in
                ["/", "/metrics", "/api/v1/cluster", "/api/v1/stream", "/api/v1/openapi.json", "/api/v1/nothing"]
            {
                let answer = stranger.send("GET", path, headers).await;
                assert_eq!(answer.status().as_u16(), 401, "{path} {headers:?}");
                let body: serde_json::Value = answer.json().await.expect("JSON");
                assert_eq!(
                    (&body["error"]["code"], &body["error"]["facts"]["TokenFile"]),
                    (&json!(5), &json!("/fake/cluster.token"))
                );
                let message = body["error"]["message"].as_str().expect("a sentence");
                assert!(
                    message.contains("/fake/cluster.token")
                        && message.contains("cluster token")
                        && !message.contains("of-the"),
                    "{message}"
                );
            }
            assert_eq!(stranger.status("POST", "/api/v1/groups/Web/online", headers).await, 401);
            assert_eq!(stranger.status("POST", "/api/v1/dashboard", headers).await, 401);
        }
        // A program hears where the token is in a header, and that the server knows it, for its own port and this word only.
        let port = server.url.rsplit(':').next().and_then(|port| port.parse().ok()).expect("a port");
        let answer = stranger.send("GET", "/api/v1/clusapi", &[(WORD_HEADER, "w1")]).await;
        assert_eq!(answer.headers()[FILE_HEADER], "/fake/cluster.token");
        assert_eq!(answer.headers()[PROOF_HEADER], access::proof(TOKEN, port, "w1").as_str());
        let long = "w".repeat(65);
        assert_eq!(stranger.send("GET", "/", &[(WORD_HEADER, &long)]).await.headers()[PROOF_HEADER], "");
        // A person reads a page.
        let answer = stranger.send("GET", "/", &[HTML]).await;
        assert_eq!(answer.status().as_u16(), 401);
        let page = answer.text().await.expect("a page");
        assert!(page.contains("<code>cluster dashboard</code>") && !page.contains("refresh"), "{page}");
    });
}

#[test]
fn a_link_opens_the_dashboard_once_and_leaves_a_cookie_and_a_key() {
    run(async {
        let fake = Fake::new();
        let server = Server::start(&fake).await;
        let browser = Stranger::of(&server);
        let (status, answer) = server.ask("POST", "/dashboard", json!({})).await;
        assert_eq!(status, 200);
        let link = answer["Url"].as_str().expect("a link");
        let (cookie, key) = browser.follow(link).await;
        assert!(!link.contains(TOKEN) && !cookie.contains(TOKEN) && !cookie.contains(&key) && !key.is_empty());
        let again = link.strip_prefix(&server.url).expect("a link to here");
        assert_eq!(browser.status("GET", again, &[HTML]).await, 401, "it is good once");
        assert_eq!(
            browser.status("GET", again, &[HTML, ("cookie", &cookie)]).await,
            200,
            "for who is in it does no harm"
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
        assert_eq!(browser.status("POST", online, &[cookie, ("x-wolfden-key", "guessed")]).await, 403);
        assert_eq!(browser.status("POST", online, &[cookie, key, ("sec-fetch-site", "same-origin")]).await, 202);
    });
}

#[test]
fn an_open_page_goes_on_after_a_restart_and_changes_nothing_without_a_new_link() {
    run(async {
        let backend = Fake::new() as std::sync::Arc<dyn crate::requests::backend::Backend>;
        let [first, second] =
            [(); 2].map(|()| Guard::new(token().forever(), 7820, readers(std::sync::Arc::clone(&backend))));
        let link = first.link("http://127.0.0.1:7820");
        let code = link.strip_prefix("http://127.0.0.1:7820/?token=").expect("a link");
        let answer = first.follow_link(code, &HeaderMap::new()).await;
        let cookie = answer.headers()["set-cookie"].clone();
        let page = axum::body::to_bytes(answer.into_body(), 10_000).await.expect("a page");
        let page = String::from_utf8_lossy(&page).into_owned();
        let key = page.split_once("#key=").and_then(|(_, rest)| rest.split_once('"')).expect("a key").0;
        let mut headers = HeaderMap::new();
        headers.insert("cookie", cookie);
        headers.insert("x-wolfden-key", key.parse().expect("digits"));
        assert!(matches!(first.page(&headers).await, Some(Visitor::Owner(_))));
        assert!(matches!(second.page(&headers).await, Some(Visitor::Page(_))));
    });
}

#[test]
fn pages_from_elsewhere_are_refused_although_the_browser_has_cookie_and_key() {
    run(async {
        let fake = Fake::new();
        let server = Server::start(&fake).await;
        let browser = Stranger::of(&server);
        let (cookie, key) = browser.follow(&server.guard.link(&server.url)).await;
        let own = [("cookie", cookie.as_str()), ("x-wolfden-key", key.as_str())];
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
            for (method, path) in [("POST", "/api/v1/groups/Web/online"), ("GET", "/api/v1/cluster")] {
                let answer = browser.send(method, path, &[own[0], own[1], foreign]).await;
                assert_eq!(answer.status().as_u16(), 403, "{method} {foreign:?}");
                let body: serde_json::Value = answer.json().await.expect("JSON");
                assert_eq!(body["error"]["code"], json!(5), "{foreign:?}");
            }
        }
        assert!(before == super::refusals::without_bookkeeping(&fake));
        for good in ["127.0.0.1:7820", "localhost:7820", "LOCALHOST", "[::1]:7820", "127.9.9.9"] {
            assert_eq!(browser.status("GET", "/api/v1/cluster", &[own[0], ("host", good)]).await, 200, "{good}");
        }
        assert_eq!(browser.status("GET", "/api/v1/cluster", &[own[0], ("origin", &server.url)]).await, 200);

        // Who follows a link on a page from elsewhere comes without the cookie, and is asked again, by this page.
        let window =
            [HTML, ("sec-fetch-site", "cross-site"), ("sec-fetch-mode", "navigate"), ("sec-fetch-dest", "document")];
        let page = browser.send("GET", "/", &window).await.text().await.expect("a page");
        assert!(page.contains("refresh"), "{page}");
        let frame = [HTML, own[0], window[1], window[2], ("sec-fetch-dest", "iframe")];
        assert_eq!(browser.status("GET", "/", &frame).await, 403, "not into a frame of theirs");
        // The token is sent by nobody who does not know it, so it may come from anywhere.
        let bearer = ("authorization", format!("Bearer {TOKEN}"));
        let far = [(bearer.0, bearer.1.as_str()), ("host", "n1.example:7820"), ("origin", "http://tool.example")];
        assert_eq!(browser.status("GET", "/api/v1/cluster", &far).await, 200);
    });
}

#[test]
fn a_read_only_token_reads_and_changes_nothing_until_it_is_revoked() {
    run(async {
        let fake = Fake::new();
        let server = Server::start(&fake).await;
        let reader = Stranger::of(&server);
        let token = "wolfden-guest";
        let bearer = ("authorization", format!("Bearer {token}"));
        let bearer = (bearer.0, bearer.1.as_str());
        assert_eq!(reader.status("GET", "/api/v1/cluster", &[bearer]).await, 401, "nobody knows it yet");
        let value = json!({ "Name": "guest", "Type": "REG_SZ", "Value": mark(token) });
        let key = format!("/registry/{READERS_KEY}");
        assert_eq!(server.ask("PUT", &key, json!({ "Values": [value] })).await.0, 202);

        let before = super::refusals::without_bookkeeping(&fake);
        for path in ["/", "/metrics", "/api/v1/cluster", "/api/v1/registry?format=reg"] {
            assert_eq!(reader.status("GET", path, &[bearer]).await, 200, "{path}");
        }
        let rows = crate::api::routes::all().into_iter();
        let changes: Vec<_> = rows.filter(|row| row.method.word() != "get").collect();
        assert!(changes.len() > 30, "{}", changes.len());
        for row in changes {
            let (method, path) = (row.method.word(), crate::api::routes::full_path(&row.path));
            let path = path.replace(['{', '}', '*'], "");
            let answer = reader.send(&method.to_uppercase(), &path, &[bearer]).await;
            assert_eq!(answer.status().as_u16(), 403, "{method} {path}");
            assert!(answer.text().await.expect("text").contains("for reading only"), "{method} {path}");
        }
        assert!(before == super::refusals::without_bookkeeping(&fake));

        // It opens a dashboard that only shows.
        let (cookie, key_of_page) = reader.follow(&format!("{}/?token={token}", server.url)).await;
        assert_eq!(key_of_page, "");
        assert_eq!(reader.status("GET", "/api/v1/cluster", &[("cookie", &cookie)]).await, 200);
        assert_eq!(reader.status("POST", "/api/v1/groups/Web/online", &[("cookie", &cookie)]).await, 403);

        // The mark of it is not the token.
        let shown = format!("Bearer {}", mark(token));
        assert_eq!(reader.status("GET", "/api/v1/cluster", &[("authorization", &shown)]).await, 401);

        // What is open when it is revoked ends.
        let mut stream = reader.send("GET", "/api/v1/stream", &[bearer]).await;
        assert!(stream.chunk().await.expect("a snapshot").is_some());
        assert_eq!(server.ask("DELETE", &format!("{key}?value=guest"), json!(null)).await.0, 202);
        assert_eq!(reader.status("GET", "/api/v1/cluster", &[bearer]).await, 401);
        while stream.chunk().await.expect("no error").is_some() {}
    });
}

#[test]
fn a_node_that_lags_knows_which_read_only_tokens_were_made_and_revoked_elsewhere() {
    use clusreg::{Batch, Value};
    use cluster_engine::state::Command;
    run(async {
        let fake = Fake::new();
        let server = Server::start(&fake).await;
        let (reader, bearer) = (Stranger::of(&server), [("authorization", "Bearer wolfden-guest")]);
        let batch = Batch::at("").create_key(READERS_KEY).set_value("guest", Value::sz(&mark("wolfden-guest")));
        fake.must_elsewhere(Command::Registry { batch });
        assert_eq!(reader.status("GET", "/api/v1/cluster", &bearer).await, 200);
        fake.must_elsewhere(Command::Registry { batch: Batch::at(READERS_KEY).delete_value("guest") });
        assert_eq!(reader.status("GET", "/api/v1/cluster", &bearer).await, 401);
    });
}
