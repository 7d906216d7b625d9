//! Strict parsing of a request's path, query and body: unknown input is refused, not ignored.

use axum::body::{Bytes, to_bytes};
use axum::extract::{FromRequest, FromRequestParts, Path, Query, Request};
use axum::http::request::Parts;
use axum::http::{StatusCode, Uri};
use cluster_engine::{Refusal, code};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::error::Category;

use super::refused::Refused;
use super::values::sentence;

/// Largest body of a request, in bytes.
pub(super) const BODY_BYTES: usize = 1 << 20;

/// Longest name in a path or body, in characters. The engine has its own limit for display names; this one keeps nonsense
/// out of its way.
pub(super) const NAME_CHARS: usize = 1024;

/// Longest wait that a client can ask for, in seconds.
pub(super) const WAIT_S: u32 = 600;

/// The parts of the path.
pub(super) struct At<T>(pub(super) T);

/// The query.
pub(super) struct Asked<T>(pub(super) T);

/// The body as JSON. An empty body counts as `{}`.
pub(super) struct Body<T>(pub(super) T);

/// An empty query or request body.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub(super) struct Nothing {}

/// The query of every change.
#[derive(Debug, Default, Clone, Copy, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Waiting {
    /// Seconds.
    wait: Option<u32>,
}

impl Waiting {
    /// How long to wait, if at all.
    pub(super) fn seconds(self) -> Result<Option<u32>, Refusal> {
        check_wait(self.wait)
    }
}

/// Refuses a URL with a segment that is `.` or `..`, however it is encoded: forwarding would normalize it to another
/// URL.
pub fn check_address(uri: &Uri) -> Result<(), Refusal> {
    let is_dots = |part: &str| matches!(part.replace("%2e", ".").replace("%2E", ".").as_str(), "." | "..");
    if !uri.path().split('/').any(is_dots) {
        return Ok(());
    }
    let text = "An address cannot have a part that is '.' or '..'. Name the object by its id, and a registry key in the query.";
    Err(Refusal::new(code::ERROR_INVALID_NAME, text).fact("Path", uri.path()))
}

/// `wait=` within its limit.
pub(super) fn check_wait(wait: Option<u32>) -> Result<Option<u32>, Refusal> {
    if wait.is_some_and(|s| s > WAIT_S) {
        let text = format!("A request waits for at most {WAIT_S} seconds. Ask again when it is over.");
        return Err(Refusal::new(code::ERROR_INVALID_PARAMETER, text).fact("Maximum", WAIT_S));
    }
    Ok(wait)
}

impl<S: Send + Sync, T: DeserializeOwned + Send> FromRequestParts<S> for At<T> {
    type Rejection = Refused;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<At<T>, Refused> {
        if parts.uri.path().len() > 4 * NAME_CHARS {
            let text = format!("The path is too long. Names have at most {NAME_CHARS} characters.");
            return Err(Refusal::new(code::ERROR_INVALID_NAME, text).into());
        }
        let path = Path::<T>::from_request_parts(parts, state).await;
        path.map(|Path(t)| At(t)).map_err(|e| Refusal::new(code::ERROR_INVALID_NAME, sentence(&e.body_text())).into())
    }
}

impl<S: Send + Sync, T: DeserializeOwned + Send> FromRequestParts<S> for Asked<T> {
    type Rejection = Refused;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Asked<T>, Refused> {
        let query = Query::<T>::from_request_parts(parts, state).await;
        query
            .map(|Query(t)| Asked(t))
            .map_err(|e| Refusal::new(code::ERROR_INVALID_PARAMETER, sentence(&e.body_text())).into())
    }
}

impl<S: Send + Sync, T: DeserializeOwned> FromRequest<S> for Body<T> {
    type Rejection = Refused;

    async fn from_request(request: Request, _: &S) -> Result<Body<T>, Refused> {
        Ok(Body(parse(&read(request, BODY_BYTES).await?)?))
    }
}

/// A body as JSON. An empty one counts as `{}`.
pub(super) fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, Refusal> {
    serde_json::from_slice(if body.trim_ascii().is_empty() { b"{}" } else { body }).map_err(unfit)
}

fn unfit(error: serde_json::Error) -> Refusal {
    let (code, what) = match error.classify() {
        Category::Data => (code::ERROR_INVALID_PARAMETER, "The body does not match the schema of this request"),
        Category::Syntax | Category::Eof | Category::Io => (code::ERROR_INVALID_DATA, "The body is not JSON"),
    };
    Refusal::new(code, format!("{what}: {error}. See /api/v1/openapi.json."))
}

/// The body as it is, of at most so many bytes.
pub(super) async fn read(request: Request, most: usize) -> Result<Bytes, Refused> {
    to_bytes(request.into_body(), most).await.map_err(|e| {
        let text = format!("The body cannot be read ({e}). It may have at most {most} bytes.");
        let refusal = Refusal::new(code::ERROR_INVALID_PARAMETER, text).fact("Maximum", most);
        Refused::with_status(StatusCode::PAYLOAD_TOO_LARGE, refusal)
    })
}
