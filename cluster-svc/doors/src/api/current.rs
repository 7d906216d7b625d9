//! Read consistency: whether a request sees current or local state.
//!
//! A node may lag without knowing it, so each request waits until this node has applied all earlier changes made at any
//! node (`cluster_engine`, `reads`). That costs one round trip to the leader.
//!
//! | request | sees |
//! |---|---|
//! | a read | current state; if that cannot be confirmed soon, local state marked as stale |
//! | a read with `?consistent=true` | current state, or it is refused |
//! | a read with `?consistent=false` | local state, at once |
//! | a change | current state (to resolve names), or it is refused; an isolated node refuses before sending anything |
//!
//! The [`STATE`] header of each read response says which applied.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::Extension;
use axum::extract::Request;
use axum::http::uri::PathAndQuery;
use axum::http::{HeaderName, HeaderValue, Uri};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use cluster_engine::{Refusal, code};
use tokio::time::Instant;

use super::Api;
use super::refused::Refused;

/// The header that reports how fresh the state behind an answer is: `current`, `local` or `stale`.
pub const STATE: HeaderName = HeaderName::from_static("x-wolfden-state");

/// The parameter of every read.
const PARAMETER: &str = "consistent";

/// How long a read waits for a proof that is not demanded. A new leader is there sooner.
pub(super) const PATIENCE: Duration = Duration::from_secs(2);

/// For so long after a proof a change that goes by no name is sent without another one.
const PROOF_LASTS: Duration = Duration::from_millis(100);

/// What an answer went by.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Freshness {
    /// Everything that was done before the question is in it.
    Current,
    /// Nobody asked whether it is.
    Local,
    /// Nobody could prove that it is.
    Stale,
}

impl Freshness {
    fn word(self) -> &'static str {
        match self {
            Freshness::Current => "current",
            Freshness::Local => "local",
            Freshness::Stale => "stale",
        }
    }
}

/// When this node last was in touch with a majority for certain.
#[derive(Clone, Debug, Default)]
pub(super) struct Proof {
    last: Arc<Mutex<Option<Instant>>>,
}

impl Proof {
    /// Something was proved or done just now.
    pub(super) fn renew(&self) {
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
    }

    fn holds(&self) -> bool {
        self.last.lock().unwrap_or_else(PoisonError::into_inner).is_some_and(|last| last.elapsed() < PROOF_LASTS)
    }
}

impl Api {
    /// Waits until this node knows everything that was done before, for so long at most.
    pub(super) async fn catch_up(&self, patience: Duration) -> Freshness {
        match tokio::time::timeout(patience, self.backend.catch_up()).await {
            Ok(true) => {
                self.proof.renew();
                Freshness::Current
            }
            Ok(false) | Err(_) => Freshness::Stale,
        }
    }

    /// The same before something is changed.
    ///
    /// # Errors
    /// 5925 when it cannot be proved.
    pub(super) async fn must_catch_up(&self) -> Result<(), Refused> {
        match self.catch_up(Duration::MAX).await {
            Freshness::Current => Ok(()),
            Freshness::Local | Freshness::Stale => Err(no_quorum().into()),
        }
    }
}

fn no_quorum() -> Refusal {
    let text = "This node has no contact with a majority of the cluster, so it can neither change anything nor \
                report the current state. Nothing was changed. Ask another node, start the other nodes, or repair the \
                network.";
    Refusal::new(code::ERROR_CLUSTER_NO_QUORUM, text)
}

/// In front of a route that reads.
pub(super) async fn read(Extension(api): Extension<Api>, mut request: Request, next: Next) -> Response {
    let wish = match take_wish(request.uri_mut()) {
        Ok(wish) => wish,
        Err(refusal) => return Refused::from(refusal).into_response(),
    };
    let freshness = match wish {
        Some(false) => Freshness::Local,
        Some(true) => match api.must_catch_up().await {
            Ok(()) => Freshness::Current,
            Err(refused) => return refused.into_response(),
        },
        None => api.catch_up(PATIENCE).await,
    };
    request.extensions_mut().insert(freshness);
    let mut response = next.run(request).await;
    response.headers_mut().insert(STATE, HeaderValue::from_static(freshness.word()));
    response
}

/// In front of a route that changes something that it knows by name.
pub(super) async fn change(Extension(api): Extension<Api>, request: Request, next: Next) -> Response {
    match api.must_catch_up().await {
        Ok(()) => next.run(request).await,
        Err(refused) => refused.into_response(),
    }
}

/// In front of a route that changes something whatever the state is.
pub(super) async fn write(api: Extension<Api>, request: Request, next: Next) -> Response {
    if api.proof.holds() { next.run(request).await } else { change(api, request, next).await }
}

/// Takes the parameter out, because handlers refuse what they do not know.
fn take_wish(uri: &mut Uri) -> Result<Option<bool>, Refusal> {
    let Some(query) = uri.query() else { return Ok(None) };
    let of = |part: &str| part == PARAMETER || part.strip_prefix(PARAMETER).is_some_and(|rest| rest.starts_with('='));
    let Some(wish) = query.split('&').find(|part| of(part)) else { return Ok(None) };
    let wish = match wish.strip_prefix(PARAMETER).and_then(|rest| rest.strip_prefix('=')) {
        None | Some("" | "true") => true,
        Some("false") => false,
        Some(other) => {
            let text = format!("'{PARAMETER}' is true or false, not '{other}'.");
            return Err(Refusal::new(code::ERROR_INVALID_PARAMETER, text));
        }
    };
    let rest: Vec<&str> = query.split('&').filter(|part| !of(part)).collect();
    let mark = if rest.is_empty() { "" } else { "?" };
    let mut parts = uri.clone().into_parts();
    parts.path_and_query = PathAndQuery::try_from(format!("{}{mark}{}", uri.path(), rest.join("&"))).ok();
    *uri = Uri::from_parts(parts).expect("a part of a good address is a good address");
    Ok(Some(wish))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wish_is_taken_out_of_the_address() {
        let check = |given: &str, wish: Option<bool>, left: &str| {
            let mut uri: Uri = given.parse().expect("an address");
            assert_eq!(take_wish(&mut uri).expect("a good one"), wish, "{given}");
            assert_eq!(uri, left);
        };
        check("/api/v1/groups", None, "/api/v1/groups");
        check("/api/v1/events?limit=3", None, "/api/v1/events?limit=3");
        check("/api/v1/events?limit=3&consistent=false&level=error", Some(false), "/api/v1/events?limit=3&level=error");
        check("/api/v1/groups?consistent", Some(true), "/api/v1/groups");
        check("/api/v1/groups?consistent=true", Some(true), "/api/v1/groups");
        check("/api/v1/groups?consistently=true", None, "/api/v1/groups?consistently=true");
        assert!(take_wish(&mut "/x?consistent=perhaps".parse().expect("an address")).is_err());
    }
}
