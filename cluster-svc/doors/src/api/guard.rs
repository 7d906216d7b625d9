//! Authentication and authorization for a cluster's servers.
//!
//! A node listens on loopback, which every local user's programs and browser pages can reach. So being local proves
//! nothing, and one of these credentials is required:
//!
//! | credential | access | holder |
//! |---|---|---|
//! | the cluster token | full | the owner's programs, which find it automatically |
//! | a read-only token | read and watch | anyone the owner gives one to (`cluster token create`) |
//! | a page cookie | read and watch; full with the page's key | the owner's browser, see `browser` |
//!
//! Browsers send cookies automatically, so requests with a cookie or no credential get two more checks: *Host* must
//! name a loopback address, to prevent DNS rebinding; *Origin* and *Sec-Fetch-Site*, which a page cannot forge, must
//! match this server.

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::header::{AUTHORIZATION, CONTENT_TYPE, HOST, ORIGIN, WWW_AUTHENTICATE};
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, Uri};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use cluster_engine::{Refusal, code};
use futures_util::StreamExt;
use resapi_sys_mock::access::{self, FILE_HEADER, PROOF_HEADER, WORD_HEADER};

use super::backend::{Backend, Later};
use super::browser::{self, Links};
use super::current;
use super::refused::Refused;
use cluster_node::token::Tokens;

/// How often it is looked whether a read-only token that has a stream open was revoked.
const LOOK_INTERVAL: Duration = Duration::from_secs(2);
/// The longest word that is sealed for a stranger, in bytes.
const MAX_WORD_BYTES: usize = 64;

/// The key of the cluster registry with the marks of read-only tokens, by their names.
pub const READERS_KEY: &str = "ReadOnlyTokens";

/// Says whether a cluster knows the read-only token with this mark ([`mark`]).
pub type Readers = Arc<dyn Fn(String) -> Later<'static, bool> + Send + Sync>;

/// Authenticates requests.
#[derive(Clone)]
pub struct Guard(Arc<Inner>);

struct Inner {
    tokens: Tokens,
    /// Where the server listens.
    port: u16,
    /// The address of a server that others reach over TLS; without one it is on loopback.
    host: Option<IpAddr>,
    readers: Readers,
    links: Mutex<Links>,
    /// Tells this life of the server from all others.
    life: String,
}

/// The authenticated client. Handlers find it among the extensions of a request.
#[derive(Clone)]
pub enum Visitor {
    /// The owner of the cluster.
    Owner(Entry),
    /// A page that has the cookie and not the key.
    Page(Entry),
    /// Somebody with a read-only token.
    Reader(Reader),
}

/// How long a client that has authenticated with the cluster token may stay connected. On the network: until the token
/// is rotated, because it may be an evicted machine. On this machine: without limit.
#[derive(Clone)]
pub struct Entry(Option<Tokens>);

/// Somebody with a read-only token.
#[derive(Clone)]
pub struct Reader {
    mark: String,
    readers: Readers,
}

/// What a cluster remembers of a read-only token: enough to know it again, and not enough to use it.
#[must_use]
pub fn mark(token: &str) -> String {
    access::seal(token, "read-only")
}

/// The read-only tokens whose marks are in the cluster registry of a backend.
pub fn readers(backend: Arc<dyn Backend>) -> Readers {
    Arc::new(move |mark| {
        let backend = Arc::clone(&backend);
        Box::pin(async move {
            // It may have been made or revoked at another node a moment ago. Without quorum, what this node knows must do.
            let _ = tokio::time::timeout(current::PATIENCE, backend.catch_up()).await;
            let Ok(look) = backend.look().await else { return false };
            let marks = look.state.hive.key(READERS_KEY);
            marks.is_some_and(|key| key.values().any(|(_, value)| value.as_sz().as_ref() == Some(&mark)))
        })
    })
}

impl Guard {
    /// For the server at `port`.
    pub fn new(tokens: Tokens, port: u16, readers: Readers) -> Guard {
        Guard::make(tokens, port, None, readers)
    }

    /// For the server that others reach over TLS at this address.
    pub fn on_network(tokens: Tokens, at: SocketAddr, readers: Readers) -> Guard {
        Guard::make(tokens, at.port(), Some(at.ip()), readers)
    }

    fn make(tokens: Tokens, port: u16, host: Option<IpAddr>, readers: Readers) -> Guard {
        let life = uuid::Uuid::new_v4().simple().to_string();
        Guard(Arc::new(Inner { tokens, port, host, readers, links: Mutex::default(), life }))
    }

    /// The token of the cluster as it is now.
    #[must_use]
    pub fn token(&self) -> String {
        self.0.tokens.borrow().text.clone()
    }

    /// The token of the cluster, now and later.
    #[must_use]
    pub fn tokens(&self) -> Tokens {
        self.0.tokens.clone()
    }

    /// Lets somebody in who has proved to know `token`, if that is still the one.
    pub(super) fn enter(&self, token: &str) -> Option<Entry> {
        let mut tokens = self.tokens();
        let is_present = tokens.borrow_and_update().text == token;
        is_present.then(|| Entry(self.0.host.map(|_| tokens)))
    }

    /// Where the server listens.
    pub(super) fn port(&self) -> u16 {
        self.0.port
    }

    /// What the address of the server begins with, and its own name for itself.
    pub(super) fn origin(&self) -> (&'static str, String) {
        match self.0.host {
            None => ("http://", format!("127.0.0.1:{}", self.0.port)),
            Some(host) => ("https://", SocketAddr::new(host, self.0.port).to_string()),
        }
    }

    /// Does `name[:port]` name this server?
    fn is_own(&self, host: &str) -> bool {
        let address = address_in(host);
        match self.0.host {
            None => {
                address.eq_ignore_ascii_case("localhost") || address.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
            }
            Some(own) => address.parse::<IpAddr>().is_ok_and(|address| address == own),
        }
    }

    /// Tells this life of the server from all others.
    pub(super) fn life(&self) -> &str {
        &self.0.life
    }

    /// Links to the dashboard that were not used yet.
    pub(super) fn links(&self) -> MutexGuard<'_, Links> {
        self.0.links.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Puts the guard in front of a router.
    pub fn around(&self, router: Router) -> Router {
        router.layer(middleware::from_fn_with_state(self.clone(), check))
    }

    /// Who shows this token?
    pub(super) async fn bearer(&self, token: &str) -> Option<Visitor> {
        let own = self.token();
        if access::is_same(token, &own) {
            return self.enter(&own).map(Visitor::Owner);
        }
        // What is none by its looks is not worth a question to the cluster.
        if !access::is_token(token) {
            return None;
        }
        let reader = Reader { mark: mark(token), readers: Arc::clone(&self.0.readers) };
        reader.is_known().await.then_some(Visitor::Reader(reader))
    }

    /// The answer to who may not come in. It tells a program where the token is, and that this server knows it.
    fn shut_out(&self, request: &Request) -> Response {
        if browser::is_page_wanted(request) {
            return browser::shut_out(request.headers());
        }
        let own = self.0.tokens.borrow().clone();
        let file = own.file.display().to_string();
        let why = match request.headers().get(AUTHORIZATION) {
            Some(_) => "This cluster does not know the token that was sent; it may have been revoked or replaced.",
            None => "This request needs the token of this cluster.",
        };
        let text = format!(
            "{why} It is in {file}, which only the owner of the cluster can read. The command `cluster` finds it by \
             itself, unless CLUSTER_TOKEN is set, and prints it for other clients: curl -H \"Authorization: Bearer \
             $(cluster token)\"."
        );
        let refusal = Refusal::new(code::ERROR_ACCESS_DENIED, text).fact("TokenFile", &file);
        let mut response = Refused::with_status(StatusCode::UNAUTHORIZED, refusal).into_response();
        let word = text_of(request.headers(), WORD_HEADER).filter(|word| word.len() <= MAX_WORD_BYTES);
        let proof = word.map(|word| access::proof(&own.text, self.0.port, word)).unwrap_or_default();
        for (name, value) in [(WWW_AUTHENTICATE.as_str(), "Bearer"), (FILE_HEADER, &file), (PROOF_HEADER, &proof)] {
            if let (Ok(name), Ok(value)) = (HeaderName::try_from(name), HeaderValue::from_bytes(value.as_bytes())) {
                response.headers_mut().insert(name, value);
            }
        }
        response
    }
}

async fn check(State(guard): State<Guard>, mut request: Request, next: Next) -> Response {
    let forbidden = |refusal| Refused::with_status(StatusCode::FORBIDDEN, refusal).into_response();
    let headers = request.headers();
    let visitor = match text_of(headers, AUTHORIZATION.as_str()) {
        Some(shown) => guard.bearer(shown.strip_prefix("Bearer ").unwrap_or_default().trim()).await,
        None => {
            if let Err(refusal) = comes_from_here(&guard, request.uri(), headers, browser::is_page_wanted(&request)) {
                return forbidden(refusal);
            }
            if let Some(code) = browser::code_of(&request) {
                return guard.follow_link(&code, headers).await;
            }
            guard.page(headers).await
        }
    };
    let Some(visitor) = visitor else { return guard.shut_out(&request) };
    if !request.method().is_safe()
        && let Err(refusal) = visitor.may_change()
    {
        return forbidden(refusal);
    }
    request.extensions_mut().insert(guard);
    request.extensions_mut().insert(visitor.clone());
    visitor.accompany(next.run(request).await)
}

impl Visitor {
    /// Refuses clients with read-only access.
    ///
    /// # Errors
    /// 5 with what to do.
    pub fn may_change(&self) -> Result<(), Refusal> {
        let text = match self {
            Visitor::Owner(_) => return Ok(()),
            Visitor::Page(_) => {
                "This page was opened before the last start, and can only show the cluster. To make changes, open the link that \
                 `cluster dashboard` prints."
            }
            Visitor::Reader(_) => "This token is for reading only. Ask the owner of the cluster to make the change.",
        };
        Err(Refusal::new(code::ERROR_ACCESS_DENIED, text))
    }

    /// Whether the credentials are still valid. Long-lived connections check this.
    pub async fn is_welcome(&self) -> bool {
        match self {
            Visitor::Owner(entry) | Visitor::Page(entry) => entry.is_good(),
            Visitor::Reader(reader) => reader.is_known().await,
        }
    }

    /// Ends a stream when the token that it was opened with is good no more.
    fn accompany(self, response: Response) -> Response {
        let is_stream = response.headers().get(CONTENT_TYPE).is_some_and(|kind| kind == "text/event-stream");
        match self {
            Visitor::Reader(reader) if is_stream => response.map(|body| {
                let revoked = async move {
                    while reader.is_known().await {
                        tokio::time::sleep(LOOK_INTERVAL).await;
                    }
                };
                Body::from_stream(body.into_data_stream().take_until(Box::pin(revoked)))
            }),
            Visitor::Owner(entry) | Visitor::Page(entry) if is_stream => {
                response.map(|body| Body::from_stream(body.into_data_stream().take_until(Box::pin(entry.end()))))
            }
            Visitor::Owner(_) | Visitor::Page(_) | Visitor::Reader(_) => response,
        }
    }
}

impl Entry {
    fn is_good(&self) -> bool {
        self.0.as_ref().is_none_or(|tokens| !tokens.has_changed().unwrap_or(false))
    }

    /// Comes back when it is good no more.
    async fn end(self) {
        let changed = async {
            let mut tokens = self.0?;
            tokens.changed().await.ok()
        };
        if changed.await.is_none() {
            std::future::pending().await
        }
    }
}

impl Reader {
    async fn is_known(&self) -> bool {
        (self.readers)(self.mark.clone()).await
    }
}

/// Refuses what a page from elsewhere makes a browser send. Its user may still follow a link to the dashboard itself.
///
/// # Errors
/// 5 (403) with what to do.
fn comes_from_here(guard: &Guard, uri: &Uri, headers: &HeaderMap, is_page_wanted: bool) -> Result<(), Refusal> {
    let host = uri.authority().map(|a| a.as_str()).or_else(|| text_of(headers, HOST.as_str())).unwrap_or_default();
    let (scheme, own) = guard.origin();
    if !guard.is_own(host) {
        let served = match guard.0.host {
            None => {
                "only loopback names such as 127.0.0.1 and localhost are. Use http://127.0.0.1 with the port".to_owned()
            }
            Some(_) => format!("only those to the address of this node are. Use {scheme}{own}"),
        };
        let what = format!("Requests to '{host}' are not served: {served}, or send the token.");
        return Err(Refusal::new(code::ERROR_ACCESS_DENIED, what).fact("Host", host));
    }
    let refused = |what: String, origin: &str| {
        let text = format!("{what} may not use this cluster. Open the dashboard at {scheme}{host}/.");
        Err(Refusal::new(code::ERROR_ACCESS_DENIED, text).fact("Origin", origin).fact("Host", host))
    };
    if let Some(origin) = headers.get(ORIGIN) {
        let origin = origin.to_str().unwrap_or("unreadable");
        if !is_same_server(origin, host) {
            return refused(format!("A page from '{origin}'"), origin);
        }
    }
    match text_of(headers, "sec-fetch-site") {
        None | Some("same-origin" | "none") => Ok(()),
        Some(_) if is_page_wanted => Ok(()),
        Some(site) => refused("A page from elsewhere".into(), site),
    }
}

/// A header as text.
pub(super) fn text_of<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).and_then(|value| value.to_str().ok())
}

/// The name in `name[:port]`.
fn address_in(host: &str) -> &str {
    match host.strip_prefix('[') {
        Some(rest) => rest.split_once(']').map_or("", |(name, _)| name),
        None => host.split_once(':').map_or(host, |(name, _)| name),
    }
}

/// Is the origin this very server, port included?
fn is_same_server(origin: &str, host: &str) -> bool {
    let server = origin.strip_prefix("http://").or_else(|| origin.strip_prefix("https://"));
    server.is_some_and(|server| server.eq_ignore_ascii_case(host))
}

#[cfg(test)]
mod tests {
    use super::*;
    use cluster_node::token::Token;

    #[tokio::test]
    async fn on_the_network_nobody_stays_when_the_cluster_has_another_token() {
        let token = |text: &str| Token { text: text.into(), file: "f".into() };
        let (sender, tokens) = tokio::sync::watch::channel(token("wolfden-1"));
        let nobody: Readers = Arc::new(|_| Box::pin(async { false }));
        let network = Guard::on_network(tokens.clone(), ([10, 0, 0, 1], 7820).into(), Arc::clone(&nobody));
        let here = Guard::new(tokens, 7820, nobody);
        let link = network.link("https://10.0.0.1:7820");
        let code = link.split_once("token=").expect("a code").1;
        let [remote, local] = [&network, &here].map(|guard| guard.bearer("wolfden-1"));
        let (remote, local) = (remote.await.expect("let in"), local.await.expect("let in"));
        assert!(remote.is_welcome().await && local.is_welcome().await);
        sender.send_replace(token("wolfden-2"));
        assert!(!remote.is_welcome().await, "it may be a machine that was evicted");
        assert!(local.is_welcome().await, "it runs on a member");
        for guard in [&network, &here] {
            assert!(guard.bearer("wolfden-1").await.is_none() && guard.bearer("wolfden-2").await.is_some());
        }
        let answer = network.follow_link(code, &HeaderMap::new()).await;
        assert_eq!(answer.status(), StatusCode::UNAUTHORIZED, "a link that was kept for later");
    }

    #[test]
    fn a_browser_reaches_a_server_by_the_address_that_it_has() {
        let token = Token { text: "wolfden-1".into(), file: "f".into() }.forever();
        let nobody: Readers = Arc::new(|_| Box::pin(async { false }));
        let network = Guard::on_network(token.clone(), ([10, 0, 0, 1], 7820).into(), Arc::clone(&nobody));
        let here = Guard::new(token, 7820, nobody);
        let check = |guard: &Guard, host: &str, is_served: bool| {
            let headers: HeaderMap = [(HOST, HeaderValue::try_from(host).expect("a host"))].into_iter().collect();
            let served = comes_from_here(guard, &Uri::from_static("/"), &headers, false);
            assert_eq!(served.is_ok(), is_served, "{host}: {served:?}");
        };
        check(&here, "127.0.0.1:7820", true);
        check(&here, "localhost:7820", true);
        check(&here, "10.0.0.1:7820", false);
        check(&network, "10.0.0.1:7820", true);
        // A page elsewhere can give its own name any address.
        check(&network, "evil.example:7820", false);
        check(&network, "127.0.0.1:7820", false);
        assert_eq!(network.origin(), ("https://", "10.0.0.1:7820".to_owned()));
    }
}
