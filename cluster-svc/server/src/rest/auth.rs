//! Authentication and authorization for a cluster's servers.
//!
//! A node listens on loopback, which every local user's programs and browser pages can reach. So
//! being local proves nothing, and one of these credentials is required:
//!
//! | credential | access | holder |
//! |---|---|---|
//! | the cluster token | full | the owner's programs, which find it automatically |
//! | a read-only token | read and watch | anyone the owner gives one to (`cluster token create`) |
//! | a page cookie | read and watch; full with the page's key | the owner's browser, see `browser_auth` |
//!
//! Browsers send cookies automatically, so requests with a cookie or no credential get two more
//! checks: *Host* must name a loopback address or what a lab's [`Exposure`] allows, to prevent DNS
//! rebinding; *Origin* and *Sec-Fetch-Site*, which a page cannot forge, must match this server.
//!
//! A credential must stay valid for as long as its request runs ([`Principal::while_valid`]).

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::header::{AUTHORIZATION, CONTENT_TYPE, HOST, ORIGIN, WWW_AUTHENTICATE};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, Uri};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use futures_util::StreamExt;
use wolfden_api::codes::{control, win32};
use wolfden_api::{Refusal, RequestError};
use wolfden_client::token::{self, FILE_HEADER};
use wolfden_node::security::api_token::{Token, TokenWatch};
use wolfden_os::admission::Pool;
use wolfden_view::request::Control;

use super::backend::{Backend, BoxFuture};
use super::browser_auth::{self, PendingLinks};
use super::consistency;
use super::exposure::{Exposure, PublicUrl};
use super::extract;
use super::handlers::objects::is_control_path;
use crate::http;
use crate::http::PeerSocket;
use crate::http::error::ApiError;
use crate::requests::authorization;

/// How often an open request or connection checks whether its read-only token was revoked.
const REVOCATION_CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// How many queued chunks of an event stream are sent after one check of its credential.
const CHUNKS_PER_CHECK: usize = 256;

pub use wolfden_engine::state::READ_ONLY_TOKENS_KEY;

/// Checks whether the cluster has a read-only token with this digest ([`token_digest`]).
pub type ReadOnlyTokenCheck =
    Arc<dyn Fn(String) -> BoxFuture<'static, Result<(), AuthError>> + Send + Sync>;

/// Why a credential is not accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AuthError {
    /// It is missing or wrong, or was revoked.
    Invalid,
    /// No node has answered in time whether it is valid.
    Unverified,
}

/// Authenticates requests.
#[derive(Clone)]
pub struct Authenticator(Arc<Inner>);

struct Inner {
    tokens: TokenWatch,
    /// Where the server listens.
    port: u16,
    /// The address of a server that listens on a network; `None` on loopback.
    host: Option<IpAddr>,
    exposure: Exposure,
    read_only_check: ReadOnlyTokenCheck,
    links: Mutex<PendingLinks>,
    /// Random id of this run of the server.
    incarnation: String,
}

/// The authenticated client. Handlers find it among the extensions of a request.
#[derive(Clone)]
pub enum Principal {
    /// The owner of the cluster.
    Owner(TokenSession),
    /// A dashboard page that has the cookie but not the key: read access only.
    Page(TokenSession),
    /// A client with a read-only token.
    Reader(ReadOnlySession),
}

/// The session of a client that has authenticated with the cluster token. It lasts until the token
/// is rotated.
#[derive(Clone)]
pub struct TokenSession {
    /// `token` is marked as seen in this watch, so any unseen change is a rotation.
    tokens: TokenWatch,
    token: Token,
}

/// The session of a client with a read-only token.
#[derive(Clone)]
pub struct ReadOnlySession {
    /// A rotation revokes all read-only tokens.
    rotation: TokenSession,
    digest: String,
    read_only_check: ReadOnlyTokenCheck,
}

/// The digest that the cluster stores for a read-only token. The token cannot be recovered from it.
#[must_use]
pub fn token_digest(token: &str) -> String {
    token::hmac_hex(token, "read-only")
}

/// Checks read-only tokens against the digests in the backend's cluster registry.
pub fn read_only_token_check(backend: Arc<dyn Backend>) -> ReadOnlyTokenCheck {
    Arc::new(move |digest| {
        let backend = Arc::clone(&backend);
        Box::pin(async move {
            // The token may just have been created or revoked at another node. Without quorum, fall
            // back to local state.
            let _ = tokio::time::timeout(consistency::CATCH_UP_TIMEOUT, backend.catch_up()).await;
            let Ok(snapshot) = backend.snapshot().await else { return Err(AuthError::Unverified) };

            let digests = snapshot.state.hive.key(READ_ONLY_TOKENS_KEY);
            let is_known = digests.is_some_and(|key| {
                key.values().any(|(_, value)| value.as_sz().as_ref() == Some(&digest))
            });
            if is_known { Ok(()) } else { Err(AuthError::Invalid) }
        })
    })
}

impl Authenticator {
    /// Creates the authenticator of a loopback server on `port`.
    pub fn new(
        tokens: TokenWatch,
        port: u16,
        read_only_check: ReadOnlyTokenCheck,
    ) -> Authenticator {
        Authenticator::exposed(tokens, port, Exposure::default(), read_only_check)
    }

    /// Like [`Authenticator::new`], for a server that browsers also reach in other ways.
    pub fn exposed(
        tokens: TokenWatch,
        port: u16,
        exposure: Exposure,
        read_only_check: ReadOnlyTokenCheck,
    ) -> Authenticator {
        Authenticator::with_host(tokens, port, None, exposure, read_only_check)
    }

    /// Creates the authenticator of a server that listens on a network at `address`.
    pub fn on_network(
        tokens: TokenWatch,
        address: SocketAddr,
        read_only_check: ReadOnlyTokenCheck,
    ) -> Authenticator {
        Authenticator::with_host(
            tokens,
            address.port(),
            Some(address.ip()),
            Exposure::default(),
            read_only_check,
        )
    }

    fn with_host(
        tokens: TokenWatch,
        port: u16,
        host: Option<IpAddr>,
        exposure: Exposure,
        read_only_check: ReadOnlyTokenCheck,
    ) -> Authenticator {
        let incarnation = wolfden_os::random::token();
        Authenticator(Arc::new(Inner {
            tokens,
            port,
            host,
            exposure,
            read_only_check,
            links: Mutex::default(),
            incarnation,
        }))
    }

    /// The current cluster token.
    #[must_use]
    pub fn token(&self) -> String {
        self.0.tokens.borrow().text.clone()
    }

    /// A watch on the cluster token, which changes on rotation.
    #[must_use]
    pub fn tokens(&self) -> TokenWatch {
        self.0.tokens.clone()
    }

    /// Opens a session for a client that has proved it knows `token`, if that is still the cluster
    /// token.
    pub(super) fn open_session(&self, token: &str) -> Option<TokenSession> {
        let mut tokens = self.tokens();
        let current = tokens.borrow_and_update().clone();
        (current.text == token).then_some(TokenSession { tokens, token: current })
    }

    /// Opens a session for the read-only token with this digest, if the cluster has it.
    pub(super) async fn open_read_only_session(
        &self,
        digest: String,
    ) -> Result<Principal, AuthError> {
        let rotation = self.open_session(&self.token()).ok_or(AuthError::Invalid)?;
        let session = ReadOnlySession {
            rotation,
            digest,
            read_only_check: Arc::clone(&self.0.read_only_check),
        };
        session.check().await?;
        Ok(Principal::Reader(session))
    }

    /// Where the server listens.
    pub(super) fn port(&self) -> u16 {
        self.0.port
    }

    /// The server's URL scheme (with `://`) and its `host:port`.
    pub(super) fn origin(&self) -> (&'static str, String) {
        match self.0.host {
            None => ("http://", format!("127.0.0.1:{}", self.0.port)),
            Some(host) => ("https://", SocketAddr::new(host, self.0.port).to_string()),
        }
    }

    pub(super) fn public_url(&self) -> Option<&PublicUrl> {
        self.0.exposure.public_url.as_ref()
    }

    /// Where browsers reach the dashboard, such as `http://127.0.0.1:7820`.
    #[must_use]
    pub fn dashboard_origin(&self) -> String {
        let (scheme, host) = self.origin();
        match (self.public_url(), self.0.exposure.listen) {
            (Some(url), _) => url.origin().to_owned(),
            (None, Some(ip)) if !ip.is_unspecified() => {
                format!("{scheme}{}", SocketAddr::new(ip, self.0.port))
            }
            (None, _) => format!("{scheme}{host}"),
        }
    }

    /// Does `name[:port]` name this server?
    fn is_own_host(&self, host: &str) -> bool {
        let address = strip_port(host);
        let is_public =
            self.public_url().is_some_and(|url| url.host().eq_ignore_ascii_case(address));
        // A container's published port may have any IP address. Accepting all of them is safe,
        // because DNS rebinding needs a host name.
        let is_published = self.0.exposure.listen.is_some() && address.parse::<IpAddr>().is_ok();
        if is_public || is_published {
            return true;
        }

        match self.0.host {
            None => {
                address.eq_ignore_ascii_case("localhost")
                    || address.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
            }
            Some(own_ip) => address.parse::<IpAddr>().is_ok_and(|address| address == own_ip),
        }
    }

    /// Random id of this run of the server.
    pub(super) fn incarnation(&self) -> &str {
        &self.0.incarnation
    }

    /// Links to the dashboard that were not used yet.
    pub(super) fn links(&self) -> MutexGuard<'_, PendingLinks> {
        self.0.links.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds the authentication middleware to a router.
    pub fn protect(&self, router: Router) -> Router {
        router.layer(middleware::from_fn_with_state(self.clone(), authenticate))
    }

    /// Authenticates a bearer token.
    pub(super) async fn authenticate_token(&self, token: &str) -> Result<Principal, AuthError> {
        let cluster_token = self.token();
        if token::secrets_equal(token, &cluster_token) {
            return self
                .open_session(&cluster_token)
                .map(Principal::Owner)
                .ok_or(AuthError::Invalid);
        }

        // A malformed token is not worth a cluster lookup.
        if !token::is_token(token) {
            return Err(AuthError::Invalid);
        }
        self.open_read_only_session(token_digest(token)).await
    }

    /// The 401 response. It names the token file.
    fn unauthorized(&self, request: &Request) -> Response {
        if browser_auth::is_navigation(request) {
            return browser_auth::unauthorized_page(request.headers());
        }

        let file = self.0.tokens.borrow().file.display().to_string();
        let reason = match bearer_token(request.headers()) {
            Some(_) => {
                "This cluster does not know the token that was sent; it may have been revoked or \
                 replaced."
            }
            None => "This request needs the token of this cluster.",
        };
        let text = format!(
            "{reason} It is in {file}, which only the owner of the cluster can read. The `cluster` \
             command finds it automatically unless CLUSTER_TOKEN is set. To pass it to curl: \
             cluster token --curl | curl -K - https://ADDRESS/api/v1/nodes"
        );
        let refusal = Refusal::new(win32::ERROR_ACCESS_DENIED, text).with_fact("TokenFile", &file);

        let mut response = ApiError::with_status(StatusCode::UNAUTHORIZED, refusal).into_response();
        response.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        if let Ok(file) = HeaderValue::from_bytes(file.as_bytes()) {
            response.headers_mut().insert(FILE_HEADER, file);
        }
        response
    }
}

/// Middleware that identifies the client, checks its access, and runs the request for as long as
/// the client's credential stays valid.
async fn authenticate(
    State(auth): State<Authenticator>,
    mut request: Request,
    next: Next,
) -> Response {
    let forbidden = |refusal| ApiError::with_status(StatusCode::FORBIDDEN, refusal).into_response();
    let peer = request.extensions().get::<PeerSocket>().cloned().unwrap_or_default();
    let headers = request.headers();

    let principal = match bearer_token(headers) {
        Some(token) => auth.authenticate_token(token).await,
        None => {
            let is_navigation = browser_auth::is_navigation(&request);
            if let Err(refusal) = check_same_origin(&auth, request.uri(), headers, is_navigation) {
                if is_navigation {
                    return browser_auth::wrong_address_page();
                }
                return forbidden(refusal);
            }
            if let Some(code) = browser_auth::link_code(&request) {
                return auth.redeem_link(&code, headers, &peer).await;
            }
            auth.authenticate_cookie(headers, &peer).await
        }
    };
    let principal = match principal {
        Ok(principal) => principal,
        Err(AuthError::Invalid) => return auth.unauthorized(&request),
        Err(AuthError::Unverified) => return unverified_response(),
    };

    if let Err(response) = http::assign_pool(request.headers(), principal.pool()) {
        return *response;
    }

    if !request.method().is_safe()
        && let Err(refusal) = principal.require_write_access()
    {
        match as_read_only_control(request).await {
            Some(control_request) => request = control_request,
            None => return forbidden(refusal),
        }
    }

    request.extensions_mut().insert(auth);
    request.extensions_mut().insert(principal.clone());
    request.extensions_mut().insert(peer);

    let may_change = !request.method().is_safe() && principal.require_write_access().is_ok();
    let text = "The token of this request was revoked or replaced before it was answered.";
    match principal.while_valid(next.run(request)).await {
        Ok(response) => principal.end_stream_on_revocation(response),
        Err(AuthError::Unverified) => unverified_response(),
        // The outcome is unknown: the change may have been committed before the rotation.
        Err(AuthError::Invalid) if may_change => {
            ApiError::from(RequestError::unknown(text)).into_response()
        }
        Err(AuthError::Invalid) => ApiError::with_status(
            StatusCode::UNAUTHORIZED,
            Refusal::new(win32::ERROR_ACCESS_DENIED, text),
        )
        .into_response(),
    }
}

/// The 503 response for [`AuthError::Unverified`].
pub(super) fn unverified_response() -> Response {
    let text = "The nodes are slow or not running, so the read-only token could not be checked. \
        Try again shortly.";
    ApiError::with_status(
        StatusCode::SERVICE_UNAVAILABLE,
        Refusal::new(win32::ERROR_CLUSTER_NODE_DOWN, text),
    )
    .into_response()
}

/// The bearer token in the Authorization header. Other schemes are ignored, because a proxy that
/// asks for a password may forward it in that header. A scheme's name is case-insensitive (RFC
/// 9110, 11.1).
fn bearer_token(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = header_str(headers, AUTHORIZATION.as_str())?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("Bearer").then_some(token.trim())
}

/// Returns the request if it sends a control code that only reads. The check is made here and not
/// in the handler, because a lab forwards requests with the cluster token.
async fn as_read_only_control(request: Request) -> Option<Request> {
    if request.method() != Method::POST || !is_control_path(request.uri().path()) {
        return None;
    }
    let (parts, body) = request.into_parts();
    let body = to_bytes(body, extract::MAX_BODY_BYTES).await.ok()?;
    let Control { code, .. } = extract::parse(&body).ok()?;
    control::is_read_only(code).then(|| Request::from_parts(parts, Body::from(body)))
}

impl Principal {
    /// Refuses clients with read-only access.
    ///
    /// # Errors
    /// 5 (`ERROR_ACCESS_DENIED`), with advice.
    pub fn require_write_access(&self) -> Result<(), Refusal> {
        let text = match self {
            Principal::Owner(_) => return Ok(()),
            Principal::Page(_) => {
                "This page was opened before the cluster restarted, so it is read-only. To make \
                 changes, open the link that `cluster dashboard` prints."
            }
            Principal::Reader(_) => {
                "This token is for reading only. Ask the owner of the cluster to make the change."
            }
        };
        Err(Refusal::new(win32::ERROR_ACCESS_DENIED, text))
    }

    /// The pool to which this client's connections belong.
    pub(crate) fn pool(&self) -> Pool {
        match self {
            Principal::Owner(_) => http::OWNER,
            Principal::Page(_) => http::PAGES,
            Principal::Reader(_) => http::READERS,
        }
    }

    /// Whether the credentials are still valid. Long-lived connections check this.
    pub async fn is_valid(&self) -> bool {
        match self {
            Principal::Owner(session) | Principal::Page(session) => session.is_valid(),
            Principal::Reader(session) => session.check().await.is_ok(),
        }
    }

    /// Completes when the credentials are no longer valid: at once on a rotation, within seconds on
    /// a revocation.
    pub async fn revoked(&self) {
        let revoked = async {
            let Principal::Reader(session) = self else { return std::future::pending().await };
            loop {
                tokio::time::sleep(REVOCATION_CHECK_INTERVAL).await;
                if session.check().await == Err(AuthError::Invalid) {
                    return;
                }
            }
        };

        tokio::select! {
            biased;
            () = self.token_session().expired() => {}
            () = revoked => {}
        }
    }

    /// Runs `work` for this client.
    ///
    /// # Errors
    /// The credentials are no longer known to be valid: `work` is abandoned, commits nothing after
    /// a rotation, and its result is withheld.
    pub async fn while_valid<T>(&self, work: impl Future<Output = T>) -> Result<T, AuthError> {
        let output =
            authorization::run(self.token_session().token.clone(), self.revoked(), work).await;
        let output = output.ok_or(AuthError::Invalid)?;
        if let Principal::Reader(session) = self {
            session.check().await?;
        }
        Ok(output)
    }

    fn token_session(&self) -> &TokenSession {
        match self {
            Principal::Owner(session) | Principal::Page(session) => session,
            Principal::Reader(session) => &session.rotation,
        }
    }

    /// Ends an event stream when the token that opened it is revoked or rotated, before any later
    /// event is sent.
    fn end_stream_on_revocation(self, response: Response) -> Response {
        if response.headers().get(CONTENT_TYPE).is_none_or(|kind| kind != "text/event-stream") {
            return response;
        }

        response.map(|body| {
            let principal = self.clone();
            let checked =
                body.into_data_stream().ready_chunks(CHUNKS_PER_CHECK).take_while(move |_| {
                    let principal = principal.clone();
                    async move { principal.is_valid().await }
                });
            Body::from_stream(
                checked
                    .flat_map(futures_util::stream::iter)
                    .take_until(async move { self.revoked().await }),
            )
        })
    }
}

impl TokenSession {
    fn is_valid(&self) -> bool {
        !self.tokens.has_changed().unwrap_or(false)
    }

    /// Completes when the session's token is rotated.
    async fn expired(&self) {
        let mut tokens = self.tokens.clone();
        if tokens.changed().await.is_err() {
            std::future::pending().await
        }
    }
}

impl ReadOnlySession {
    async fn check(&self) -> Result<(), AuthError> {
        let result = (self.read_only_check)(self.digest.clone()).await;
        if self.rotation.is_valid() { result } else { Err(AuthError::Invalid) }
    }
}

/// Rejects cross-site requests and DNS rebinding. Top-level navigation from another site is
/// allowed.
///
/// # Errors
/// 5 (`ERROR_ACCESS_DENIED`, HTTP 403), with advice.
fn check_same_origin(
    auth: &Authenticator,
    uri: &Uri,
    headers: &HeaderMap,
    is_navigation: bool,
) -> Result<(), Refusal> {
    let host = uri
        .authority()
        .map(|a| a.as_str())
        .or_else(|| header_str(headers, HOST.as_str()))
        .unwrap_or_default();
    let (scheme, own_host) = auth.origin();
    if !auth.is_own_host(host) {
        let advice = match auth.0.host {
            None => {
                "only loopback names such as 127.0.0.1 and localhost are. Use http://127.0.0.1 \
                 with the port, start the lab with --public-url"
                    .to_owned()
            }
            Some(_) => {
                format!("only those to the address of this node are. Use {scheme}{own_host}")
            }
        };
        let text = format!("Requests to '{host}' are not served: {advice}, or send the token.");
        return Err(Refusal::new(win32::ERROR_ACCESS_DENIED, text).with_fact("Host", host));
    }

    let refuse = |subject: String, origin: &str| {
        let text =
            format!("{subject} may not use this cluster. Open the dashboard at {scheme}{host}/.");
        Err(Refusal::new(win32::ERROR_ACCESS_DENIED, text)
            .with_fact("Origin", origin)
            .with_fact("Host", host))
    };
    if let Some(origin) = headers.get(ORIGIN) {
        let origin = origin.to_str().unwrap_or("unreadable");
        // A proxy may have replaced Host with the address of this server.
        let is_public = auth.public_url().is_some_and(|url| url.origin() == origin);
        if !is_public && !is_same_server(origin, host) {
            return refuse(format!("A page from '{origin}'"), origin);
        }
    }

    match header_str(headers, "sec-fetch-site") {
        None | Some("same-origin" | "none") => Ok(()),
        Some(_) if is_navigation => Ok(()),
        Some(site) => refuse("A page from elsewhere".into(), site),
    }
}

/// A header as text.
pub(super) fn header_str<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).and_then(|value| value.to_str().ok())
}

/// The name in `name[:port]`.
fn strip_port(host: &str) -> &str {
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
    use wolfden_node::security::cluster_secret::Secret;

    use super::*;
    use std::sync::atomic::{AtomicBool, Ordering};

    #[tokio::test]
    async fn token_rotation_ends_every_session() {
        let token =
            |text: &str| Token { text: text.into(), file: "f".into(), secret: Secret::generate() };
        let (sender, tokens) = tokio::sync::watch::channel(token("wolfden-1"));
        let reject_all: ReadOnlyTokenCheck =
            Arc::new(|_| Box::pin(async { Err(AuthError::Invalid) }));
        let network = Authenticator::on_network(
            tokens.clone(),
            ([10, 0, 0, 1], 7820).into(),
            Arc::clone(&reject_all),
        );
        let loopback = Authenticator::new(tokens, 7820, reject_all);
        let link = network.create_link("https://10.0.0.1:7820");
        let code = link.split_once("token=").expect("a code").1;
        let [remote, local] =
            [&network, &loopback].map(|auth| auth.authenticate_token("wolfden-1"));
        let (remote, local) =
            (remote.await.expect("authenticated"), local.await.expect("authenticated"));
        assert!(remote.is_valid().await && local.is_valid().await);
        sender.send_replace(token("wolfden-2"));
        assert!(
            !remote.is_valid().await,
            "a remote session ends: the client may have been evicted"
        );
        assert!(
            !local.is_valid().await,
            "so does a local one: another user may have had the token"
        );
        assert_eq!(local.while_valid(async { "done" }).await, Err(AuthError::Invalid));
        for auth in [&network, &loopback] {
            assert!(
                auth.authenticate_token("wolfden-1").await.is_err()
                    && auth.authenticate_token("wolfden-2").await.is_ok()
            );
        }
        let response = network.redeem_link(code, &HeaderMap::new(), &PeerSocket::default()).await;
        assert_eq!(
            response.status(),
            StatusCode::UNAUTHORIZED,
            "a link from before the rotation is invalid"
        );
    }

    #[tokio::test]
    async fn reader_gets_no_answer_to_a_request_from_before_the_revocation() {
        let is_registered = Arc::new(AtomicBool::new(true));
        let registered = Arc::clone(&is_registered);
        let check: ReadOnlyTokenCheck = Arc::new(move |_| {
            let verdict =
                if registered.load(Ordering::SeqCst) { Ok(()) } else { Err(AuthError::Invalid) };
            Box::pin(std::future::ready(verdict))
        });
        let auth = Authenticator::new(crate::fake_cluster::token().into_watch(), 7820, check);
        let reader = auth.authenticate_token("wolfden-guest").await.expect("authenticated");
        assert_eq!(reader.while_valid(async { "state" }).await, Ok("state"));
        let revoked_meanwhile = async { is_registered.store(false, Ordering::SeqCst) };
        assert_eq!(reader.while_valid(revoked_meanwhile).await, Err(AuthError::Invalid));
        tokio::time::pause();
        assert_eq!(
            reader.while_valid(std::future::pending::<()>()).await,
            Err(AuthError::Invalid),
            "an idle connection ends too"
        );
    }

    #[tokio::test]
    async fn link_that_is_made_during_a_rotation_belongs_to_the_old_token() {
        let token =
            |text: &str| Token { text: text.into(), file: "f".into(), secret: Secret::generate() };
        let (sender, tokens) = tokio::sync::watch::channel(token("wolfden-1"));
        let reject_all: ReadOnlyTokenCheck =
            Arc::new(|_| Box::pin(async { Err(AuthError::Invalid) }));
        let auth = Authenticator::on_network(tokens, ([10, 0, 0, 1], 7820).into(), reject_all);
        let owner = auth.authenticate_token("wolfden-1").await.expect("the cluster token");
        let request = async {
            sender.send_replace(token("wolfden-2"));
            auth.create_link("https://10.0.0.1:7820")
        };
        let link = owner.while_valid(request).await.expect("it was under way");
        let (_, code) = link.split_once("?token=").expect("a link");
        let response = auth.redeem_link(code, &HeaderMap::new(), &PeerSocket::default()).await;
        assert_eq!(response.status(), StatusCode::UNAUTHORIZED);
    }

    #[test]
    fn host_header_must_name_this_server() {
        let token =
            Token { text: "wolfden-1".into(), file: "f".into(), secret: Secret::generate() }
                .into_watch();
        let reject_all: ReadOnlyTokenCheck =
            Arc::new(|_| Box::pin(async { Err(AuthError::Invalid) }));
        let network = Authenticator::on_network(
            token.clone(),
            ([10, 0, 0, 1], 7820).into(),
            Arc::clone(&reject_all),
        );
        let loopback = Authenticator::new(token, 7820, reject_all);
        let check = |auth: &Authenticator, host: &str, is_served: bool| {
            let headers: HeaderMap =
                [(HOST, HeaderValue::try_from(host).expect("a host"))].into_iter().collect();
            let served = check_same_origin(auth, &Uri::from_static("/"), &headers, false);
            assert_eq!(served.is_ok(), is_served, "{host}: {served:?}");
        };
        check(&loopback, "127.0.0.1:7820", true);
        check(&loopback, "localhost:7820", true);
        check(&loopback, "10.0.0.1:7820", false);
        check(&network, "10.0.0.1:7820", true);
        // DNS rebinding: another site can point its name at any address.
        check(&network, "evil.example:7820", false);
        check(&network, "127.0.0.1:7820", false);
        assert_eq!(network.origin(), ("https://", "10.0.0.1:7820".to_owned()));
    }
}
