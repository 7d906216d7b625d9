//! Read consistency: whether a request sees current or local state.
//!
//! A node may lag without knowing it, so each request waits until this node has applied all earlier
//! changes made at any node (`wolfden_engine`, `reads`). That costs one round trip to the leader.
//!
//! | request | sees |
//! |---|---|
//! | a read | current state; if that cannot be confirmed soon, local state marked as stale |
//! | a read with `?consistent=true` | current state, or it is refused |
//! | a read with `?consistent=false` | local state, at once |
//! | a change | current state (to resolve names), or it is refused; an isolated node refuses before sending anything |
//!
//! The [`STATE_HEADER`] of each read response says which applied.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::Extension;
use axum::extract::Request;
use axum::http::uri::PathAndQuery;
use axum::http::{HeaderName, HeaderValue, Uri};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use tokio::time::Instant;
use wolfden_api::Refusal;
use wolfden_api::codes::win32;

use super::Api;
use crate::http::error::ApiError;

/// The header that reports how fresh the state behind a response is: `current`, `local` or `stale`.
pub const STATE_HEADER: HeaderName = HeaderName::from_static(wolfden_view::request::STATE_HEADER);

/// The query parameter that every read accepts.
const CONSISTENT_PARAM: &str = "consistent";

/// How long a read waits to catch up before falling back to stale state. Longer than a leader
/// election.
pub(super) const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

/// How long after a confirmed quorum contact a change that resolves no names may skip catching up.
const QUORUM_CONTACT_TTL: Duration = Duration::from_millis(100);

/// How fresh the state behind a response is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Freshness {
    /// Includes every change that completed before the request.
    Current,
    /// Local state; the client did not ask for consistency.
    Local,
    /// Local state; catching up failed or timed out.
    Stale,
}

impl Freshness {
    fn as_str(self) -> &'static str {
        match self {
            Freshness::Current => "current",
            Freshness::Local => "local",
            Freshness::Stale => "stale",
        }
    }
}

/// When this node last had confirmed contact with a majority.
#[derive(Clone, Debug, Default)]
pub(super) struct QuorumContact {
    last: Arc<Mutex<Option<Instant>>>,
}

impl QuorumContact {
    /// Records a successful catch-up or commit.
    pub(super) fn renew(&self) {
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
    }

    fn is_recent(&self) -> bool {
        self.last
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .is_some_and(|last| last.elapsed() < QUORUM_CONTACT_TTL)
    }
}

impl Api {
    /// Waits at most `timeout` until this node has applied all earlier changes.
    pub(super) async fn catch_up(&self, timeout: Duration) -> Freshness {
        match tokio::time::timeout(timeout, self.backend.catch_up()).await {
            Ok(true) => {
                self.quorum_contact.renew();
                Freshness::Current
            }
            Ok(false) | Err(_) => Freshness::Stale,
        }
    }

    /// Catches up without a timeout, as required before a change.
    ///
    /// # Errors
    /// 5925 (`ERROR_CLUSTER_NO_QUORUM`) if no majority confirms the state.
    pub(super) async fn must_catch_up(&self) -> Result<(), ApiError> {
        match self.catch_up(Duration::MAX).await {
            Freshness::Current => Ok(()),
            Freshness::Local | Freshness::Stale => Err(no_quorum().into()),
        }
    }
}

fn no_quorum() -> Refusal {
    let text = "This node has no contact with a majority of the cluster, so it can neither change \
        anything nor report the current state. Nothing was changed. Try another node, start the \
        other nodes, or repair the network.";
    Refusal::new(win32::ERROR_CLUSTER_NO_QUORUM, text)
}

/// Middleware for reads: applies `?consistent=` and sets the freshness header.
pub(super) async fn read_middleware(
    Extension(api): Extension<Api>,
    mut request: Request,
    next: Next,
) -> Response {
    let consistent = match take_consistent_param(request.uri_mut()) {
        Ok(consistent) => consistent,
        Err(refusal) => return ApiError::from(refusal).into_response(),
    };

    let freshness = match consistent {
        Some(false) => Freshness::Local,
        Some(true) => match api.must_catch_up().await {
            Ok(()) => Freshness::Current,
            Err(error) => return error.into_response(),
        },
        None => api.catch_up(CATCH_UP_TIMEOUT).await,
    };

    request.extensions_mut().insert(freshness);
    let mut response = next.run(request).await;
    response.headers_mut().insert(STATE_HEADER, HeaderValue::from_static(freshness.as_str()));
    response
}

/// Middleware for changes that resolve names: the node must catch up first.
pub(super) async fn require_current(
    Extension(api): Extension<Api>,
    request: Request,
    next: Next,
) -> Response {
    match api.must_catch_up().await {
        Ok(()) => next.run(request).await,
        Err(error) => error.into_response(),
    }
}

/// Middleware for changes that do not depend on the state: recent quorum contact is enough.
pub(super) async fn require_recent_contact(
    api: Extension<Api>,
    request: Request,
    next: Next,
) -> Response {
    if api.quorum_contact.is_recent() {
        next.run(request).await
    } else {
        require_current(api, request, next).await
    }
}

/// Removes `consistent` from the query and returns its value, because handlers reject unknown
/// parameters.
fn take_consistent_param(uri: &mut Uri) -> Result<Option<bool>, Refusal> {
    let Some(query) = uri.query() else { return Ok(None) };
    let is_param = |part: &str| {
        part == CONSISTENT_PARAM
            || part.strip_prefix(CONSISTENT_PARAM).is_some_and(|rest| rest.starts_with('='))
    };

    let Some(consistent) = query.split('&').find(|part| is_param(part)) else { return Ok(None) };
    let consistent =
        match consistent.strip_prefix(CONSISTENT_PARAM).and_then(|rest| rest.strip_prefix('=')) {
            None | Some("true") => true,
            Some("false") => false,
            Some(other) => {
                let text = format!("'{CONSISTENT_PARAM}' is true or false, not '{other}'.");
                return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text));
            }
        };

    let rest: Vec<&str> = query.split('&').filter(|part| !is_param(part)).collect();
    let separator = if rest.is_empty() { "" } else { "?" };
    let mut parts = uri.clone().into_parts();
    parts.path_and_query =
        PathAndQuery::try_from(format!("{}{separator}{}", uri.path(), rest.join("&"))).ok();
    *uri = Uri::from_parts(parts).expect("a valid URI stays valid without one parameter");
    Ok(Some(consistent))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consistent_param_is_parsed_and_removed_from_the_uri() {
        let check = |input: &str, expected: Option<bool>, remaining: &str| {
            let mut uri: Uri = input.parse().expect("valid URI");
            assert_eq!(
                take_consistent_param(&mut uri).expect("valid parameter"),
                expected,
                "{input}"
            );
            assert_eq!(uri, remaining);
        };
        check("/api/v1/groups", None, "/api/v1/groups");
        check("/api/v1/events?limit=3", None, "/api/v1/events?limit=3");
        check(
            "/api/v1/events?limit=3&consistent=false&level=error",
            Some(false),
            "/api/v1/events?limit=3&level=error",
        );
        check("/api/v1/groups?consistent", Some(true), "/api/v1/groups");
        check("/api/v1/groups?consistent=true", Some(true), "/api/v1/groups");
        check("/api/v1/groups?consistently=true", None, "/api/v1/groups?consistently=true");
        assert!(
            take_consistent_param(&mut "/x?consistent=perhaps".parse().expect("valid URI"))
                .is_err()
        );
        assert!(take_consistent_param(&mut "/x?consistent=".parse().expect("valid URI")).is_err());
    }
}
