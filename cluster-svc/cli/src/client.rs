//! Requests to the REST API.

use std::error::Error as _;
use std::time::Duration;

use reqwest::{Method, Url};
use serde_json::Value;

use cluster_engine::NotDone;

use resapi_sys_mock::access::tls;

use super::trouble::Trouble;
use cluster_doors::api::refused::{Outcome, RefusalBody, RefusalView, Refused};
use cluster_doors::api::{PREFIX, current};

/// How long an answer may take, beyond what was asked to wait for.
const PATIENCE: Duration = Duration::from_secs(75);

/// How long it may take to connect.
const CONNECT_PATIENCE: Duration = Duration::from_secs(5);

/// A cluster somewhere.
#[derive(Clone, Debug)]
pub(super) struct Client {
    base: Url,
    /// The token that it shows; empty when none was found.
    pub(super) token: String,
    /// Read only what is certain to be true now.
    consistent: bool,
    http: reqwest::Client,
}

/// A request in the making.
pub(super) struct Ask {
    method: Method,
    segments: Vec<String>,
    query: Vec<(String, String)>,
    body: Body,
    wait: Duration,
}

enum Body {
    None,
    Json(Value),
    Text(String),
}

impl Ask {
    /// A request to `/api/v1/` and these segments, which may have any characters in them.
    pub(super) fn new<S: Into<String>>(method: Method, segments: impl IntoIterator<Item = S>) -> Ask {
        let segments = segments.into_iter().map(Into::into).collect();
        Ask { method, segments, query: Vec::new(), body: Body::None, wait: Duration::ZERO }
    }

    /// With a parameter.
    pub(super) fn query(mut self, name: &str, value: impl ToString) -> Ask {
        self.query.push((name.to_owned(), value.to_string()));
        self
    }

    /// With a parameter if there is one.
    pub(super) fn maybe(self, name: &str, value: Option<impl ToString>) -> Ask {
        match value {
            Some(value) => self.query(name, value),
            None => self,
        }
    }

    /// The cluster is to wait so many seconds.
    pub(super) fn waiting(mut self, seconds: Option<u32>) -> Ask {
        self.wait = Duration::from_secs(u64::from(seconds.unwrap_or(0)));
        self.maybe("wait", seconds)
    }

    /// With a body.
    pub(super) fn json(mut self, body: Value) -> Ask {
        self.body = Body::Json(body);
        self
    }

    /// With text as body.
    pub(super) fn text(mut self, body: String) -> Ask {
        self.body = Body::Text(body);
        self
    }
}

impl Ask {
    /// Does it read what `?consistent=` is about?
    fn is_about_cluster(&self) -> bool {
        let own = ["stream", "log", "dll", "openapi.json", "lab"];
        self.method.is_safe() && self.segments.first().is_some_and(|first| !own.contains(&first.as_str()))
    }

    fn doubt(&self) -> Doubt {
        let look = match self.segments.first().map(String::as_str) {
            Some("groups") => "cluster group list",
            Some("resources") => "cluster resource list",
            Some("nodes") => "cluster node list",
            Some("resource-types") => "cluster restype list",
            Some("registry") => "cluster registry export",
            Some("quorum") => "cluster quorum show",
            Some("lab") => "cluster lab show",
            _ => "cluster status",
        };
        Doubt { only_reads: self.method.is_safe(), look }
    }
}

/// What it means when no answer comes, or not all of it: nothing for what only reads; a change may have been made.
#[derive(Clone, Copy)]
struct Doubt {
    only_reads: bool,
    /// The command that shows how things stand.
    look: &'static str,
}

impl Doubt {
    fn broken_off(self, trouble: Trouble) -> Trouble {
        if self.only_reads {
            return trouble;
        }
        let told = Refused::from(NotDone::unknown(format!("{trouble}")));
        self.unknown(RefusalView { outcome: told.outcome, ..RefusalView::of(&told.refusal) })
    }

    fn unknown(self, error: RefusalView) -> Trouble {
        Trouble::Unknown { error, look: self.look }
    }
}

impl Client {
    /// A client of the cluster at `address`: `http://host:port`, or `host:port`.
    pub(super) fn new(address: &str, token: String, consistent: bool) -> Result<Client, Trouble> {
        let full = if address.contains("://") { address.to_owned() } else { format!("http://{address}") };
        let bad = |why: String| {
            Trouble::Argument(format!(
                "'{address}' is not a cluster address: {why}. Write it like http://127.0.0.1:7820."
            ))
        };
        let base = Url::parse(&full).map_err(|e| bad(e.to_string()))?;
        if !matches!(base.scheme(), "http" | "https") || !base.has_host() {
            return Err(bad("it must be an http or https address with a host".to_owned()));
        }
        let http = reqwest::Client::builder().connect_timeout(CONNECT_PATIENCE).no_proxy();
        let http = match tls::authority_of(&token) {
            Some(authority) => http.use_preconfigured_tls(tls::client(authority)),
            None if base.scheme() == "https" => {
                let text = "the token does not belong to a cluster on a network; set CLUSTER_TOKEN to what `cluster token` prints on a node of it";
                return Err(Trouble::Denied(text.into()));
            }
            None => http,
        };
        let http = http.build().map_err(|e| Trouble::Argument(format!("cannot create an HTTP client: {e}")))?;
        Ok(Client { base, token, consistent, http })
    }

    /// Sends a request and reads the answer.
    pub(super) async fn ask(&self, ask: Ask) -> Result<Value, Trouble> {
        let text = self.ask_text(ask).await?;
        serde_json::from_str(&text).map_err(|e| self.strange(format!("not JSON ({e})")))
    }

    /// Sends a request and hands back the answer as it came.
    pub(super) async fn ask_text(&self, ask: Ask) -> Result<String, Trouble> {
        let patience = ask.wait + PATIENCE;
        let doubt = ask.doubt();
        let response = self.send(ask, Some(patience)).await?;
        if response.headers().get(current::STATE).is_some_and(|state| state == "stale") {
            eprintln!("cluster: no node can confirm that this is current; it may be stale");
        }
        response.text().await.map_err(|e| doubt.broken_off(self.no_answer(&e)))
    }

    /// Opens a stream of server-sent events.
    pub(super) async fn listen(&self, last_id: Option<&str>) -> Result<reqwest::Response, Trouble> {
        let ask = Ask::new(Method::GET, ["stream"]);
        let request = self.request(&ask)?;
        let request = match last_id {
            Some(id) => request.header("Last-Event-ID", id),
            None => request,
        };
        self.answered(request.send().await.map_err(|e| self.no_answer(&e))?, ask.doubt()).await
    }

    async fn send(&self, ask: Ask, patience: Option<Duration>) -> Result<reqwest::Response, Trouble> {
        let mut request = self.request(&ask)?;
        let doubt = ask.doubt();
        if let Some(patience) = patience {
            request = request.timeout(patience);
        }
        request = match ask.body {
            Body::None => request,
            Body::Json(body) => request.json(&body),
            Body::Text(body) => request.header("content-type", "text/plain; charset=utf-8").body(body),
        };
        let response = request.send().await.map_err(|error| match error.is_connect() {
            true => self.no_answer(&error),
            // It may have arrived.
            false => doubt.broken_off(self.no_answer(&error)),
        });
        self.answered(response?, doubt).await
    }

    fn request(&self, ask: &Ask) -> Result<reqwest::RequestBuilder, Trouble> {
        // They would be taken out of the address, and it would mean something else.
        if let Some(name) = ask.segments.iter().find(|name| matches!(name.as_str(), "." | ".." | "")) {
            let text =
                format!("'{name}' cannot be used in a URL; name the object by its id (it is listed with --json)");
            return Err(Trouble::Argument(text));
        }
        let mut url = self.base.clone();
        url.set_path(PREFIX);
        url.path_segments_mut()
            .map_err(|()| Trouble::Argument(format!("'{}' is not a cluster address", self.base)))?
            .extend(&ask.segments);
        if !ask.query.is_empty() {
            url.query_pairs_mut().extend_pairs(&ask.query);
        }
        if self.consistent && ask.is_about_cluster() {
            url.query_pairs_mut().append_pair("consistent", "true");
        }
        Ok(self.http.request(ask.method.clone(), url).bearer_auth(&self.token))
    }

    /// The answer, or what it says instead.
    async fn answered(&self, response: reqwest::Response, doubt: Doubt) -> Result<reqwest::Response, Trouble> {
        let status = response.status();
        if status.is_success() {
            return Ok(response);
        }
        let text = response.text().await.map_err(|e| doubt.broken_off(self.no_answer(&e)))?;
        match serde_json::from_str::<RefusalBody>(&text) {
            Ok(RefusalBody { error }) if error.outcome == Outcome::Unknown => Err(doubt.unknown(error)),
            Ok(body) => Err(Trouble::Refused(body.error)),
            Err(_) => Err(self.strange(format!("status {status}"))),
        }
    }

    /// Somebody answered, but not a cluster.
    pub(super) fn strange(&self, what: String) -> Trouble {
        Trouble::Strange { url: self.shown(), what }
    }

    fn shown(&self) -> String {
        self.base.as_str().trim_end_matches('/').to_owned()
    }

    /// Nobody answered. The innermost cause says it best: "Connection refused".
    pub(super) fn no_answer(&self, error: &reqwest::Error) -> Trouble {
        if error.is_timeout() {
            return Trouble::NoAnswer { url: self.shown(), why: "no answer in time".to_owned() };
        }
        let mut cause: &dyn std::error::Error = error;
        while let Some(inner) = cause.source() {
            cause = inner;
        }
        let _ = error.source();
        Trouble::NoAnswer { url: self.shown(), why: cause.to_string() }
    }
}
