//! The typed client of the REST API, for nodes and labs alike.
//!
//! Each endpoint is a method of [`Client`] that returns a [`Call`], which is sent when it is
//! awaited: `client.move_group("Web", &Target::default()).wait(30).await?`. Bodies and responses
//! are the types of [`wolfden_view`], which the server uses too. Nothing is retried.

mod endpoints;
mod error;
mod server_sent_events;

use std::pin::Pin;
use std::time::Duration;

use reqwest::{Method, RequestBuilder, Response, StatusCode, Url};
use serde::Serialize;
use serde::de::DeserializeOwned;
use wolfden_api::Refusal;
use wolfden_api::codes::win32::ERROR_ACCESS_DENIED;
use wolfden_view::request::{PREFIX, STATE_HEADER};
use wolfden_view::{Outcome, RefusalBody, RefusalView};

pub use self::endpoints::ImportOptions;
pub use self::error::{Error, NoResponse, ResponseProblem};
pub use self::server_sent_events::{Event, EventStream};
use crate::tls;

/// Default timeout of a request, in addition to its `wait` time.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(75);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long an idle connection stays in the pool; shorter than a node keeps it open.
const POOL_IDLE_TIMEOUT: Duration = Duration::from_secs(20);
/// First path segments of the routes that do not read replicated state, and so take no
/// `?consistent=`.
const NODE_LOCAL_ROUTES: [&str; 5] = ["history", "stream", "log", "dll", "lab"];
/// The routes below `resources/NAME` that take no `?consistent=` either.
const NODE_LOCAL_RESOURCE_ROUTES: [&str; 2] = ["trace", "faults"];

/// A client of one address. Clones share their connections.
#[derive(Clone)]
pub struct Client {
    base: Url,
    token: String,
    timeout: Duration,
    consistent_reads: bool,
    on_stale_read: Option<fn()>,
    lab_run: Option<String>,
    http: reqwest::Client,
}

/// A response of any status, as [`Client::send_raw`] returns it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RawResponse {
    pub status: StatusCode,
    pub text: String,
}

impl Client {
    /// A client of `address`: `http://host:port`, `https://host:port` or `host:port`. Nothing is
    /// sent yet. A token of a cluster is sent only over TLS, whatever the scheme.
    ///
    /// # Errors
    /// The address is invalid, or it is not on loopback and `token` does not name the cluster's
    /// certificate authority.
    pub fn new(address: &str, token: String) -> Result<Client, Error> {
        let base = parse_address(address)?;
        let is_loopback = crate::http::is_loopback(base.as_str());

        let http = reqwest::Client::builder().pool_idle_timeout(POOL_IDLE_TIMEOUT).no_proxy();
        // On loopback only the TLS handshake can be slow, so a busy node gets the whole request
        // timeout to complete it.
        let http = if is_loopback { http } else { http.connect_timeout(CONNECT_TIMEOUT) };
        let http = match tls::token_fingerprint(&token) {
            Some(authority) => http.use_preconfigured_tls(tls::client_config(authority)),
            None if !is_loopback => return Err(Error::TokenWithoutAuthority),
            None => http,
        };
        let http = http.build().map_err(Error::Setup)?;

        Ok(Client {
            base,
            token,
            timeout: REQUEST_TIMEOUT,
            consistent_reads: false,
            on_stale_read: None,
            lab_run: None,
            http,
        })
    }

    /// The same client for another address of the same cluster.
    ///
    /// # Errors
    /// The address is invalid.
    pub fn with_address(&self, address: &str) -> Result<Client, Error> {
        Ok(Client { base: parse_address(address)?, ..self.clone() })
    }

    /// Sets the timeout of each request; the default is 75 s. [`Call::wait`] adds to it, and event
    /// streams have none.
    #[must_use]
    pub fn with_timeout(self, timeout: Duration) -> Client {
        Client { timeout, ..self }
    }

    /// If set, a read is refused rather than answered from state that may be stale.
    #[must_use]
    pub fn with_consistent_reads(self, consistent_reads: bool) -> Client {
        Client { consistent_reads, ..self }
    }

    /// Calls `callback` for each response that the server marks as possibly stale.
    #[must_use]
    pub fn on_stale_read(self, callback: fn()) -> Client {
        Client { on_stale_read: Some(callback), ..self }
    }

    /// Marks the requests as those of a lab's own processes. `run_id` identifies that run of the lab.
    #[must_use]
    pub fn inside_lab(self, run_id: Option<String>) -> Client {
        Client { lab_run: run_id, ..self }
    }

    /// The bearer token.
    #[must_use]
    pub fn token(&self) -> &str {
        &self.token
    }

    /// The address, without a final slash.
    #[must_use]
    pub fn url(&self) -> &str {
        self.base.as_str().trim_end_matches('/')
    }

    /// Sends an untyped request, which may be malformed. `path` starts at the root and includes the
    /// query, as in `/api/v1/groups?wait=5`. The token is added unless `headers` has
    /// `authorization` or `cookie`.
    ///
    /// # Errors
    /// No complete response arrived. An error status is not an error here.
    pub async fn send_raw(
        &self,
        method: Method,
        path: &str,
        headers: &[(&str, &str)],
        body: Option<String>,
    ) -> Result<RawResponse, NoResponse> {
        let mut request = self
            .http
            .request(method, format!("{}{path}", tls::base_url(self.url(), &self.token)))
            .timeout(self.timeout);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let is_credential =
            |name: &str| ["authorization", "cookie"].iter().any(|n| n.eq_ignore_ascii_case(name));
        if !headers.iter().any(|(name, _)| is_credential(name)) {
            request = request.bearer_auth(&self.token);
        }
        if let Some(body) = body {
            request = request.body(body);
        }

        let response = request.send().await.map_err(|error| self.no_response(error))?;
        let status = response.status();
        Ok(RawResponse {
            status,
            text: response.text().await.map_err(|error| self.no_response(error))?,
        })
    }

    /// A call with a JSON response. `segments` follow the API's prefix, and may contain any
    /// character.
    fn call<T: DeserializeOwned>(&self, method: Method, segments: &[&str]) -> Call<T> {
        Call::new(self, method, segments, |text| serde_json::from_str(&text))
    }

    fn get<T: DeserializeOwned>(&self, segments: &[&str]) -> Call<T> {
        self.call(Method::GET, segments)
    }

    fn get_text(&self, segments: &[&str]) -> Call<String> {
        Call::new(self, Method::GET, segments, Ok)
    }

    fn no_response(&self, error: reqwest::Error) -> NoResponse {
        NoResponse { url: self.url().to_owned(), cause: error.into() }
    }

    fn unexpected_response(&self, problem: ResponseProblem) -> Error {
        Error::UnexpectedResponse { url: self.url().to_owned(), problem }
    }
}

fn parse_address(address: &str) -> Result<Url, Error> {
    let invalid = |cause| Error::InvalidAddress { address: address.to_owned(), cause };
    let full =
        if address.contains("://") { address.to_owned() } else { format!("http://{address}") };
    let url = Url::parse(&full).map_err(|error| invalid(Some(error)))?;
    if !matches!(url.scheme(), "http" | "https") || !url.has_host() {
        return Err(invalid(None));
    }
    Ok(url)
}

/// A request whose response is a `T`. Awaiting it sends it.
#[derive(Clone)]
#[must_use = "a call is sent only when it is awaited"]
pub struct Call<T> {
    client: Client,
    method: Method,
    segments: Vec<String>,
    query: Vec<(&'static str, String)>,
    /// The content type and the content.
    body: Option<(&'static str, String)>,
    wait: Duration,
    decode: fn(String) -> serde_json::Result<T>,
}

impl<T> Call<T> {
    fn new(
        client: &Client,
        method: Method,
        segments: &[&str],
        decode: fn(String) -> serde_json::Result<T>,
    ) -> Call<T> {
        let segments = segments.iter().map(|segment| (*segment).to_owned()).collect();
        Call {
            client: client.clone(),
            method,
            segments,
            query: Vec::new(),
            body: None,
            wait: Duration::ZERO,
            decode,
        }
    }

    /// Asks the server to respond when the change has finished, or after `seconds`.
    pub fn wait(self, seconds: u32) -> Call<T> {
        Call { wait: Duration::from_secs(seconds.into()), ..self.query("wait", seconds) }
    }

    /// Like [`Call::wait`], if there is a time to wait.
    pub fn wait_if(self, seconds: Option<u32>) -> Self {
        match seconds {
            Some(seconds) => self.wait(seconds),
            None => self,
        }
    }

    fn query(mut self, name: &'static str, value: impl ToString) -> Call<T> {
        self.query.push((name, value.to_string()));
        self
    }

    fn optional_query(self, name: &'static str, value: Option<impl ToString>) -> Call<T> {
        match value {
            Some(value) => self.query(name, value),
            None => self,
        }
    }

    /// Adds `name=true` to the query if `is_set`.
    fn flag(self, name: &'static str, is_set: bool) -> Call<T> {
        self.optional_query(name, is_set.then_some(true))
    }

    fn json(self, body: &(impl Serialize + ?Sized)) -> Call<T> {
        let body = serde_json::to_string(body).expect("request bodies have only string keys");
        Call { body: Some(("application/json", body)), ..self }
    }

    fn text(self, body: &str) -> Call<T> {
        Call { body: Some(("text/plain; charset=utf-8", body.to_owned())), ..self }
    }

    fn first_segment(&self) -> &str {
        self.segments.first().map_or("", String::as_str)
    }

    fn is_node_local(&self) -> bool {
        match self.segments.as_slice() {
            [first, _, route, ..] if first == "resources" => {
                NODE_LOCAL_RESOURCE_ROUTES.contains(&route.as_str())
            }
            _ => NODE_LOCAL_ROUTES.contains(&self.first_segment()),
        }
    }

    fn to_request(&self) -> Result<RequestBuilder, Error> {
        // URL normalization would remove these segments and change the meaning of the path.
        if let Some(name) =
            self.segments.iter().find(|name| matches!(name.as_str(), "." | ".." | ""))
        {
            return Err(Error::NameNotUsableInUrl(name.clone()));
        }

        let mut url = self.client.base.clone();
        if tls::token_fingerprint(&self.client.token).is_some() {
            url.set_scheme("https").expect("it is http or https");
        }
        url.set_path(PREFIX);
        url.path_segments_mut().expect("an HTTP address has a path").extend(&self.segments);
        if !self.query.is_empty() {
            url.query_pairs_mut().extend_pairs(&self.query);
        }
        if self.client.consistent_reads && self.method.is_safe() && !self.is_node_local() {
            url.query_pairs_mut().append_pair("consistent", "true");
        }

        let mut request =
            self.client.http.request(self.method.clone(), url).bearer_auth(&self.client.token);
        if let Some(run_id) = &self.client.lab_run {
            request = request.header(wolfden_api::rpc::LAB_HEADER, run_id);
        }
        Ok(match &self.body {
            Some((content_type, body)) => {
                request.header("content-type", *content_type).body(body.clone())
            }
            None => request,
        })
    }

    /// Sends `request` and returns the response if its status is a success.
    async fn send_checked(&self, request: RequestBuilder) -> Result<Response, Error> {
        let response = request.send().await.map_err(|error| self.transport_error(error))?;
        let status = response.status();
        if status.is_success() {
            return Ok(response);
        }

        let text = response.text().await.map_err(|error| self.transport_error(error))?;
        Err(match serde_json::from_str(&text) {
            Ok(RefusalBody { error }) if error.outcome == Outcome::Unknown => {
                Error::OutcomeUnknown { error, check_command: self.check_command() }
            }
            Ok(RefusalBody { error }) => Error::Refused(error),
            Err(_) => self.client.unexpected_response(ResponseProblem::Status(status)),
        })
    }

    /// A read without a response has simply failed, whereas a change may have taken effect once it
    /// was connected.
    fn transport_error(&self, error: reqwest::Error) -> Error {
        if tls::is_foreign_server(&error) {
            let refusal =
                Refusal::new(ERROR_ACCESS_DENIED, tls::foreign_server_message(self.client.url()));
            return Error::Refused(RefusalView::from_refusal(&refusal));
        }
        if self.method.is_safe() || error.is_connect() {
            return self.client.no_response(error).into();
        }
        Error::Interrupted {
            error: self.client.no_response(error),
            check_command: self.check_command(),
        }
    }

    /// The command with which a user can check whether this change took effect.
    fn check_command(&self) -> &'static str {
        match self.first_segment() {
            "groups" => "cluster group list",
            "resources" => "cluster resource list",
            "nodes" => "cluster node list",
            "resource-types" => "cluster restype list",
            "registry" => "cluster registry export",
            "quorum" => "cluster quorum show",
            "lab" => "cluster lab show",
            _ => "cluster status",
        }
    }
}

impl<T: 'static> IntoFuture for Call<T> {
    type Output = Result<T, Error>;
    type IntoFuture = Pin<Box<dyn Future<Output = Result<T, Error>> + Send>>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move {
            let request = self.to_request()?.timeout(self.client.timeout + self.wait);
            let response = self.send_checked(request).await?;
            if let Some(callback) = self.client.on_stale_read
                && response.headers().get(STATE_HEADER).is_some_and(|state| state == "stale")
            {
                callback();
            }

            let text = response.text().await.map_err(|error| self.transport_error(error))?;
            (self.decode)(text).map_err(|error| self.client.unexpected_response(error.into()))
        })
    }
}

#[cfg(test)]
mod tests {
    use wolfden_view::request::Target;

    use super::*;

    fn client() -> Client {
        Client::new("127.0.0.1:7820", String::new()).expect("a valid address")
    }

    fn request_url<T>(call: &Call<T>) -> String {
        call.to_request().expect("valid names").build().expect("a valid request").url().to_string()
    }

    #[test]
    fn names_are_escaped_in_the_path_and_registry_keys_go_into_the_query() {
        let call = client().move_group("a/b c", &Target::default()).wait(5);
        assert_eq!(request_url(&call), "http://127.0.0.1:7820/api/v1/groups/a%2Fb%20c/move?wait=5");
        assert_eq!(
            request_url(&client().registry_key("a\\..")),
            "http://127.0.0.1:7820/api/v1/registry?key=a%5C.."
        );
        assert!(matches!(client().group("..").to_request(), Err(Error::NameNotUsableInUrl(_))));
    }

    #[test]
    fn consistency_is_requested_only_for_reads_of_replicated_state() {
        let client = client().with_consistent_reads(true);
        assert_eq!(
            request_url(&client.nodes()),
            "http://127.0.0.1:7820/api/v1/nodes?consistent=true"
        );
        assert_eq!(request_url(&client.lab()), "http://127.0.0.1:7820/api/v1/lab");
        assert_eq!(
            request_url(&client.stop_cluster()),
            "http://127.0.0.1:7820/api/v1/cluster/stop"
        );
    }
}
