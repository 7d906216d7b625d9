//! Authenticates the owner's browser without typing a token.
//!
//! 1. `cluster demo`, `cluster up` and `cluster dashboard` print a link with a one-time code.
//! 2. Following it sets a cookie that scripts cannot read and redirects to the page with a key
//!    after the `#`, so no secret stays in the URL.
//! 3. The page keeps the key where only pages on the same port can read it, and sends it with each
//!    change.
//!
//! A browser sends a cookie for 127.0.0.1 to servers on any port, including those of other local
//! users. So the cookie names the user whose browser followed the link, and is accepted only on
//! that user's connections. If the operating system cannot identify a connection's user, a cookie
//! stolen that way gives only read access.
//!
//! The cookie is valid as long as the cluster token, so an open page survives a restart. The key is
//! not: while the server was down, someone else may have had its port, and with it the browser's
//! storage for that port.

use std::collections::VecDeque;

use axum::extract::{Extension, Request};
use axum::http::header::{ACCEPT, CACHE_CONTROL, COOKIE, HOST, REFERRER_POLICY, SET_COOKIE};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::{Json, http::HeaderValue};
use wolfden_client::token::{hmac_hex, secrets_equal};
use wolfden_view::DashboardLink;

use super::auth::{
    AuthError, Authenticator, Principal, header_str, token_digest, unverified_response,
};
use super::dashboard::html_page;
use super::exposure::PublicUrl;
use crate::http::PeerSocket;
use crate::requests::authorization;

/// The header in which the dashboard sends its key, a CSRF token, with each change.
const KEY_HEADER: &str = "x-wolfden-key";
/// The role in a cookie that was obtained through one of the owner's one-time links.
const OWNER: &str = "owner";
/// Maximum number of unused links; beyond it the oldest becomes invalid.
const MAX_LINKS: usize = 100;
/// How long a browser keeps the cookie, in seconds: 30 days.
const COOKIE_MAX_AGE_S: u32 = 30 * 24 * 3600;

/// HTML hint for a browser that has no cookie.
const LOGIN_HINT: &str = "<p>To open its dashboard, use the link that the command <code>cluster \
    dashboard</code> prints.</p>";

/// Unused links, oldest first.
pub(super) type PendingLinks = VecDeque<PendingLink>;

#[derive(Debug)]
pub(super) struct PendingLink {
    /// The HMAC of the link's code, keyed with the cluster token at the time the link was issued.
    digest: String,
    /// Other users may see the link, so it works only on the owner's connections.
    is_owner_only: bool,
}

/// `POST /dashboard`, on a node or a lab: creates a one-time link to the dashboard.
pub async fn create_link(
    Extension(auth): Extension<Authenticator>,
    Extension(peer): Extension<PeerSocket>,
    headers: HeaderMap,
) -> Json<DashboardLink> {
    // The browser sends the link to whoever listens at the link's address, so the link names this
    // server's own address. The exception is a client behind a tunnel of the cluster's owner, which
    // needs the tunnel's address. `localhost` is replaced because it resolves to two addresses.
    let (scheme, own_host) = auth.origin();
    let host = header_str(&headers, HOST.as_str());
    let tunnel =
        host.filter(|host| auth.public_url().is_none() && *host != own_host && is_owner(&peer));
    let origin = match tunnel {
        Some(tunnel) => format!("{scheme}{}", tunnel.replacen("localhost:", "127.0.0.1:", 1)),
        None => auth.dashboard_origin(),
    };
    Json(DashboardLink { url: auth.create_link(&origin) })
}

/// Whether the connection is known to come from the cluster's owner or root, on this computer.
fn is_owner(peer: &PeerSocket) -> bool {
    peer.user().is_some_and(|user| user == 0 || user == rustix::process::geteuid().as_raw())
}

/// Whether this is a top-level browser navigation that expects HTML.
pub(super) fn is_navigation(request: &Request) -> bool {
    let absent_or_equals = |name: &str, expected: &str| {
        header_str(request.headers(), name).is_none_or(|value| value == expected)
    };
    let accepts_html = header_str(request.headers(), ACCEPT.as_str())
        .is_some_and(|accepted| accepted.contains("text/html"));
    request.method() == Method::GET
        && accepts_html
        && absent_or_equals("sec-fetch-dest", "document")
        && absent_or_equals("sec-fetch-mode", "navigate")
}

/// The one-time code in a `GET /?token=...` request, if any.
pub(super) fn link_code(request: &Request) -> Option<String> {
    if request.method() != Method::GET || request.uri().path() != "/" {
        return None;
    }
    let query = request.uri().query()?;
    query.split('&').find_map(|part| part.strip_prefix("token=")).map(str::to_owned)
}

/// The 401 page for an unauthenticated browser.
pub(super) fn unauthorized_page(headers: &HeaderMap) -> Response {
    // A cross-site navigation omits the SameSite cookie. A refresh started by this page includes
    // it.
    let is_cross_site = header_str(headers, "sec-fetch-site")
        .is_some_and(|site| site != "none" && site != "same-origin");
    let reload = is_cross_site.then_some("");
    html_response(
        StatusCode::UNAUTHORIZED,
        reload,
        &format!("<h1>This is a Wolfden cluster</h1>{LOGIN_HINT}"),
    )
}

/// The 403 page for a browser that has used a host name which this server does not know.
pub(super) fn wrong_address_page() -> Response {
    let text = "<h1>This cluster is not served at this address</h1><p>To use a proxy or a host \
        name, start the lab with <code>--public-url</code> and the address in your browser.</p>";
    html_response(StatusCode::FORBIDDEN, None, &format!("{text}{LOGIN_HINT}"))
}

/// A small HTML page, optionally redirecting to `redirect_to` (empty: reload).
///
/// It uses a meta refresh, because a browser attributes an HTTP redirect to the site that held the
/// link.
fn html_response(status: StatusCode, redirect_to: Option<&str>, body: &str) -> Response {
    let head = match redirect_to {
        Some("") => "<meta http-equiv=\"refresh\" content=\"0\">".to_owned(),
        Some(to) => format!("<meta http-equiv=\"refresh\" content=\"0;url={to}\">"),
        None => String::new(),
    };
    let headers = [(CACHE_CONTROL, "no-store"), (REFERRER_POLICY, "no-referrer")];
    (status, headers, html_page(&head, body)).into_response()
}

/// The user of a connection, as a cookie names them.
fn user_name(peer: &PeerSocket) -> String {
    peer.user().map_or_else(|| "unknown".to_owned(), |user| user.to_string())
}

impl Authenticator {
    /// Creates a one-time link to the dashboard at `base`, e.g. `http://127.0.0.1:7820`.
    #[must_use]
    pub fn create_link(&self, base: &str) -> String {
        self.add_link(base, false)
    }

    /// Creates a one-time link on loopback that is useless to other users, and so is safe on a
    /// command line. `None` if the system does not report who owns a socket, or if a proxy may
    /// connect on behalf of others.
    #[must_use]
    pub fn create_owner_link(&self) -> Option<String> {
        if !wolfden_os::extras::are_enabled() || self.public_url().is_some() {
            return None;
        }
        let (scheme, host) = self.origin();
        Some(self.add_link(&format!("{scheme}{host}"), true))
    }

    fn add_link(&self, base: &str, is_owner_only: bool) -> String {
        let code = wolfden_os::random::token();
        let mut links = self.links();
        if links.len() >= MAX_LINKS {
            links.pop_front();
        }
        let token = authorization::token().map_or_else(|| self.token(), |token| token.text);
        links.push_back(PendingLink { digest: hmac_hex(&token, &code), is_owner_only });
        format!("{base}/?token={code}")
    }

    /// Redeems the code of a link. A read-only token in place of the code opens a read-only
    /// dashboard.
    pub(super) async fn redeem_link(
        &self,
        code: &str,
        headers: &HeaderMap,
        peer: &PeerSocket,
    ) -> Response {
        let token = self.token();
        let is_valid = {
            let mut links = self.links();
            let digest = hmac_hex(&token, code);
            let index = links.iter().position(|pending| secrets_equal(&pending.digest, &digest));
            if index.is_some_and(|index| links[index].is_owner_only && !is_owner(peer)) {
                let text = format!(
                    "<h1>This link works only for the user who started the cluster</h1>{LOGIN_HINT}"
                );
                return html_response(StatusCode::UNAUTHORIZED, None, &text);
            }
            index.and_then(|index| links.remove(index)).is_some()
        };

        if is_valid {
            return self.login_response(
                &self.cookie(&token, &user_name(peer), OWNER),
                &format!("/#key={}", self.csrf_token(&token)),
            );
        }

        match self.authenticate_token(code).await {
            Ok(Principal::Reader(_)) => {
                return self.login_response(
                    &self.cookie(&token, &user_name(peer), &token_digest(code)),
                    "/",
                );
            }
            Err(AuthError::Unverified) => return unverified_response(),
            Ok(Principal::Owner(_) | Principal::Page(_)) | Err(AuthError::Invalid) => {}
        }

        // The link is used or unknown, but a browser that is already logged in does not need it.
        if self.authenticate_cookie(headers, peer).await.is_ok() {
            return html_response(StatusCode::OK, Some("/"), "");
        }
        let text =
            format!("<h1>This link was used before</h1><p>A link works only once.</p>{LOGIN_HINT}");
        html_response(StatusCode::UNAUTHORIZED, None, &text)
    }

    fn login_response(&self, cookie: &str, redirect_to: &str) -> Response {
        let mut response = html_response(StatusCode::OK, Some(redirect_to), "");
        let name = self.cookie_name();
        let secure = if self.dashboard_origin().starts_with("https://") { "; Secure" } else { "" };
        let cookie = format!(
            "{name}={cookie}; Path=/; Max-Age={COOKIE_MAX_AGE_S}; HttpOnly; SameSite=Strict{secure}"
        );
        if let Ok(value) = HeaderValue::try_from(cookie) {
            response.headers_mut().insert(SET_COOKIE, value);
        }
        response
    }

    /// Authenticates a request by its dashboard cookie and CSRF token.
    pub(super) async fn authenticate_cookie(
        &self,
        headers: &HeaderMap,
        peer: &PeerSocket,
    ) -> Result<Principal, AuthError> {
        let name = self.cookie_name();
        let cookie_headers = headers.get_all(COOKIE).iter().filter_map(|line| line.to_str().ok());
        let mut cookies = cookie_headers
            .flat_map(|line| line.split(';'))
            .filter_map(|cookie| cookie.trim().split_once('='));
        let (_, cookie) =
            cookies.find(|(cookie_name, _)| *cookie_name == name).ok_or(AuthError::Invalid)?;

        let token = self.token();
        let (user, role) = cookie
            .rsplit_once('.')
            .and_then(|(signed, _)| signed.split_once('.'))
            .ok_or(AuthError::Invalid)?;
        if !secrets_equal(cookie, &self.cookie(&token, user, role)) || user != user_name(peer) {
            return Err(AuthError::Invalid);
        }

        if role != OWNER {
            return self.open_read_only_session(role.to_owned()).await;
        }
        let has_key = header_str(headers, KEY_HEADER)
            .is_some_and(|key| secrets_equal(key, &self.csrf_token(&token)));
        self.open_session(&token)
            .map(if has_key { Principal::Owner } else { Principal::Page })
            .ok_or(AuthError::Invalid)
    }

    /// Cookies are not scoped by port, so the name includes it.
    fn cookie_name(&self) -> String {
        format!("wolfden-{}", self.public_url().and_then(PublicUrl::port).unwrap_or(self.port()))
    }

    /// `USER.ROLE.MAC`, where the role is [`OWNER`] or the digest of a read-only token.
    fn cookie(&self, token: &str, user: &str, role: &str) -> String {
        let (_scheme, host) = self.origin();
        let mac = hmac_hex(token, &format!("cookie {host} {user} {role}"));
        format!("{user}.{role}.{mac}")
    }

    /// The key that a page must send with each change. It differs for every run of the server.
    fn csrf_token(&self, token: &str) -> String {
        hmac_hex(token, &format!("key {} {}", self.port(), self.incarnation()))
    }
}
