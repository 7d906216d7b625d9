//! Authenticates the owner's browser without typing a token.
//!
//! 1. `cluster demo`, `cluster up` and `cluster dashboard` print a link with a one-time code.
//! 2. Following it sets a cookie that scripts cannot read and redirects to the page with a key after the `#`, so no
//!    secret stays in the URL.
//! 3. The page keeps the key where only pages on the same port can read it, and sends it with each change.
//!
//! Both are needed because a browser sends a cookie for 127.0.0.1 to servers on any port, including those of other
//! local users. A cookie stolen that way gives only read access.
//!
//! The cookie is valid as long as the cluster token, so an open page survives a restart. The key is not: while the
//! server was down, someone else may have had its port, and with it the browser's storage for that port.

use std::collections::VecDeque;

use axum::extract::{Extension, Request};
use axum::http::header::{ACCEPT, CACHE_CONTROL, COOKIE, HOST, REFERRER_POLICY, SET_COOKIE};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::{Json, http::HeaderValue};
use resapi_sys_mock::access::{is_same, seal};
use serde::{Deserialize, Serialize};

use super::guard::{Guard, Visitor, text_of};
use super::page::sheet;

/// Header of a change that a page asks for: its key.
const KEY_HEADER: &str = "x-wolfden-key";
/// How many links may wait to be followed; then the oldest is good no more.
const MAX_LINKS: usize = 100;
/// How long a browser keeps the cookie, in seconds: 30 days.
const COOKIE_SECONDS: u32 = 30 * 24 * 3600;

/// What to do, in one sentence, for who comes without a cookie.
const HOW_IN: &str =
    "<p>To open its dashboard, use the link that the command <code>cluster dashboard</code> prints.</p>";

/// What is known of the links that were not followed yet, oldest first: their codes, sealed with the token that was good then.
#[derive(Debug, Default)]
pub(super) struct Links(VecDeque<String>);

/// Response to `POST /dashboard`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct DashboardLink {
    /// Opens the dashboard in one browser, once.
    pub url: String,
}

/// `POST /dashboard`, of a node and of a lab.
pub async fn link(Extension(guard): Extension<Guard>, headers: HeaderMap) -> Json<DashboardLink> {
    // Whoever asks through a tunnel needs the address at his end of it.
    let (scheme, own) = guard.origin();
    let host = text_of(&headers, HOST.as_str()).unwrap_or(&own);
    Json(DashboardLink { url: guard.link(&format!("{scheme}{host}")) })
}

/// Does a person look at what is answered, in a window of its own?
pub(super) fn is_page_wanted(request: &Request) -> bool {
    let has = |name: &str, word: &str| text_of(request.headers(), name).is_none_or(|value| value == word);
    let is_shown = text_of(request.headers(), ACCEPT.as_str()).is_some_and(|kinds| kinds.contains("text/html"));
    request.method() == Method::GET
        && is_shown
        && has("sec-fetch-dest", "document")
        && has("sec-fetch-mode", "navigate")
}

/// The code of the link that was followed, if it was one.
pub(super) fn code_of(request: &Request) -> Option<String> {
    let query = request.uri().query().filter(|_| request.method() == Method::GET && request.uri().path() == "/")?;
    query.split('&').find_map(|part| part.strip_prefix("token=")).map(str::to_owned)
}

/// The answer to a browser that may not come in.
pub(super) fn shut_out(headers: &HeaderMap) -> Response {
    // Who follows a link on a page from elsewhere comes without the cookie that he may have. Asked by this page, the browser
    // sends it.
    let is_from_elsewhere =
        text_of(headers, "sec-fetch-site").is_some_and(|site| site != "none" && site != "same-origin");
    let again = is_from_elsewhere.then_some("");
    answer(StatusCode::UNAUTHORIZED, again, &format!("<h1>This is a Wolfden cluster</h1>{HOW_IN}"))
}

/// A page that says something, or sends on. Sending on is the page's business: of a redirection the browser thinks that it
/// comes from wherever the link was.
fn answer(status: StatusCode, send_on: Option<&str>, body: &str) -> Response {
    let head = match send_on {
        Some("") => "<meta http-equiv=\"refresh\" content=\"0\">".to_owned(),
        Some(to) => format!("<meta http-equiv=\"refresh\" content=\"0;url={to}\">"),
        None => String::new(),
    };
    let headers = [(CACHE_CONTROL, "no-store"), (REFERRER_POLICY, "no-referrer")];
    (status, headers, sheet(&head, body)).into_response()
}

impl Guard {
    /// A new link to the dashboard at `base`, `http://127.0.0.1:7820`.
    #[must_use]
    pub fn link(&self, base: &str) -> String {
        let code = uuid::Uuid::new_v4().simple().to_string();
        let mut links = self.links();
        if links.0.len() >= MAX_LINKS {
            links.0.pop_front();
        }
        links.0.push_back(seal(&self.token(), &code));
        format!("{base}/?token={code}")
    }

    /// Somebody follows a link. A read-only token in the place of the code opens a dashboard that only shows.
    pub(super) async fn follow_link(&self, code: &str, headers: &HeaderMap) -> Response {
        let is_good = {
            let mut links = self.links();
            let sealed = seal(&self.token(), code);
            let place = links.0.iter().position(|known| is_same(known, &sealed));
            place.and_then(|place| links.0.remove(place)).is_some()
        };
        if is_good {
            let token = self.token();
            return self.let_in(&self.page_cookie(&token), &format!("/#key={}", self.page_key(&token)));
        }
        if let Some(Visitor::Reader(_)) = self.bearer(code).await {
            return self.let_in(code, "/");
        }
        if self.page(headers).await.is_some() {
            return answer(StatusCode::OK, Some("/"), "");
        }
        let text = format!("<h1>This link was used before</h1><p>A link works only once.</p>{HOW_IN}");
        answer(StatusCode::UNAUTHORIZED, None, &text)
    }

    fn let_in(&self, cookie: &str, to: &str) -> Response {
        let mut response = answer(StatusCode::OK, Some(to), "");
        let name = self.cookie_name();
        let secure = if self.origin().0 == "https://" { "; Secure" } else { "" };
        let cookie = format!("{name}={cookie}; Path=/; Max-Age={COOKIE_SECONDS}; HttpOnly; SameSite=Strict{secure}");
        if let Ok(value) = HeaderValue::try_from(cookie) {
            response.headers_mut().insert(SET_COOKIE, value);
        }
        response
    }

    /// Who comes with the cookie of a page?
    pub(super) async fn page(&self, headers: &HeaderMap) -> Option<Visitor> {
        let name = self.cookie_name();
        let all = headers.get_all(COOKIE).iter().filter_map(|line| line.to_str().ok());
        let mut cookies = all.flat_map(|line| line.split(';')).filter_map(|cookie| cookie.trim().split_once('='));
        let (_, cookie) = cookies.find(|(found, _)| *found == name)?;
        let token = self.token();
        if is_same(cookie, &self.page_cookie(&token)) {
            let has_key = text_of(headers, KEY_HEADER).is_some_and(|key| is_same(key, &self.page_key(&token)));
            return self.enter(&token).map(if has_key { Visitor::Owner } else { Visitor::Page });
        }
        // A token of the owner is in no cookie.
        self.bearer(cookie).await.filter(|visitor| matches!(visitor, Visitor::Reader(_)))
    }

    /// Cookies do not know ports, so the name does.
    fn cookie_name(&self) -> String {
        format!("wolfden-{}", self.port())
    }

    fn page_cookie(&self, token: &str) -> String {
        seal(token, &format!("cookie {}", self.port()))
    }

    fn page_key(&self, token: &str) -> String {
        seal(token, &format!("key {} {}", self.port(), self.life()))
    }
}
