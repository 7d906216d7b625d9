//! Strict parsing of a request's path, query and body: unknown input is refused, not ignored.

use std::any::TypeId;

use axum::body::Bytes;
use axum::extract::{FromRequest, FromRequestParts, Path, Query, Request};
use axum::http::request::Parts;
use axum::http::{StatusCode, Uri};
use futures_util::StreamExt;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::error::Category;
use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_view::values::to_sentence;

use crate::http::error::ApiError;

/// Maximum size of a request body, in bytes.
pub(super) const MAX_BODY_BYTES: usize = 1 << 20;

/// How much of a body that is too long is read and discarded, in bytes. A client that is still
/// sending when the connection closes gets a reset instead of the refusal.
const MAX_DISCARDED_BYTES: usize = 32 << 20;

/// Maximum length of a name in a path or body, in characters. A coarse bound; the engine has its
/// own limit for display names.
pub(super) const MAX_NAME_CHARS: usize = 1024;

/// Longest wait that a client can ask for, in seconds.
pub const MAX_WAIT_S: u32 = 600;

/// Extractor for path parameters.
pub(super) struct PathParams<T>(pub(super) T);

/// Extractor for query parameters.
pub struct QueryParams<T>(pub T);

/// The body as JSON. An empty body counts as `{}`.
pub(super) struct JsonBody<T>(pub(super) T);

/// An empty query or request body.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub(super) struct Empty {}

/// The query of every change.
#[derive(Debug, Default, Clone, Copy, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WaitQuery {
    /// How long to wait for the change to finish, in seconds.
    pub wait: Option<u32>,
}

impl WaitQuery {
    /// How long to wait, if at all.
    ///
    /// # Errors
    /// `ERROR_INVALID_PARAMETER` for more than ten minutes.
    pub fn seconds(self) -> Result<Option<u32>, Refusal> {
        check_wait(self.wait)
    }
}

/// Refuses a URL with a segment that is `.` or `..`, however it is encoded: forwarding would
/// normalize it to another URL.
pub fn reject_dot_segments(uri: &Uri) -> Result<(), Refusal> {
    let is_dot_segment = |segment: &str| {
        matches!(segment.replace("%2e", ".").replace("%2E", ".").as_str(), "." | "..")
    };
    if !uri.path().split('/').any(is_dot_segment) {
        return Ok(());
    }
    let text = "A path segment cannot be '.' or '..'. Refer to the object by its id, or pass a \
        registry key in the query string.";
    Err(Refusal::new(win32::ERROR_INVALID_NAME, text).with_fact("Path", uri.path()))
}

/// Validates `wait=` against [`MAX_WAIT_S`].
pub(super) fn check_wait(wait: Option<u32>) -> Result<Option<u32>, Refusal> {
    if wait.is_some_and(|s| s > MAX_WAIT_S) {
        let text = format!(
            "A request waits for at most {MAX_WAIT_S} seconds. To wait longer, repeat the request."
        );
        return Err(
            Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Maximum", MAX_WAIT_S)
        );
    }
    Ok(wait)
}

impl<S: Send + Sync, T: DeserializeOwned + Send> FromRequestParts<S> for PathParams<T> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<PathParams<T>, ApiError> {
        if parts.uri.path().len() > 4 * MAX_NAME_CHARS {
            let text =
                format!("The path is too long. Names have at most {MAX_NAME_CHARS} characters.");
            return Err(Refusal::new(win32::ERROR_INVALID_NAME, text).into());
        }
        let path = Path::<T>::from_request_parts(parts, state).await;
        path.map(|Path(t)| PathParams(t)).map_err(|e| {
            Refusal::new(win32::ERROR_INVALID_NAME, to_sentence(&e.body_text())).into()
        })
    }
}

impl<S: Send + Sync, T: DeserializeOwned + Send> FromRequestParts<S> for QueryParams<T> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<QueryParams<T>, ApiError> {
        let query = Query::<T>::from_request_parts(parts, state).await;
        query.map(|Query(t)| QueryParams(t)).map_err(|e| {
            Refusal::new(win32::ERROR_INVALID_PARAMETER, to_sentence(&e.body_text())).into()
        })
    }
}

impl<S: Send + Sync, T: DeserializeOwned + 'static> FromRequest<S> for JsonBody<T> {
    type Rejection = ApiError;

    async fn from_request(request: Request, _: &S) -> Result<JsonBody<T>, ApiError> {
        Ok(JsonBody(parse(&read_body(request, MAX_BODY_BYTES).await?)?))
    }
}

/// Like [`parse_json_body`], with the error as a refusal.
pub(super) fn parse<T: DeserializeOwned + 'static>(body: &[u8]) -> Result<T, Refusal> {
    parse_json_body(body).map_err(json_refusal)
}

/// Parses a request body as JSON. An empty body counts as `{}`.
///
/// # Errors
/// The body is not JSON, or does not have the shape of `T`.
pub fn parse_json_body<T: DeserializeOwned + 'static>(body: &[u8]) -> serde_json::Result<T> {
    // Reject arrays unless `T` is a list: serde would read one as the fields of a struct, in order.
    if body.trim_ascii_start().starts_with(b"[") && TypeId::of::<T>() != TypeId::of::<Vec<String>>()
    {
        return Err(serde::de::Error::custom("expected an object"));
    }
    serde_json::from_slice(if body.is_empty() { b"{}" } else { body })
}

fn json_refusal(error: serde_json::Error) -> Refusal {
    let (code, summary) = match error.classify() {
        Category::Data => {
            (win32::ERROR_INVALID_PARAMETER, "The body does not match the schema of this request")
        }
        Category::Syntax | Category::Eof | Category::Io => {
            (win32::ERROR_INVALID_DATA, "The body is not JSON")
        }
    };
    Refusal::new(code, format!("{summary}: {error}. See /api/v1/openapi.json."))
}

/// Reads the raw body; fails with 413 beyond `max_bytes`.
pub(super) async fn read_body(request: Request, max_bytes: usize) -> Result<Bytes, ApiError> {
    let refuse = |reason: &str| {
        let text =
            format!("The body cannot be read ({reason}). It may have at most {max_bytes} bytes.");
        let refusal =
            Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Maximum", max_bytes);
        ApiError::with_status(StatusCode::PAYLOAD_TOO_LARGE, refusal)
    };

    let mut chunks = request.into_body().into_data_stream();
    let mut body = Vec::<u8>::new();
    let mut length = 0_usize;
    while length <= max_bytes + MAX_DISCARDED_BYTES {
        let Some(chunk) = chunks.next().await else { break };
        let chunk = chunk.map_err(|error| refuse(&error.to_string()))?;
        length += chunk.len();
        if length <= max_bytes {
            body.extend_from_slice(&chunk);
        }
    }

    if length > max_bytes { Err(refuse("length limit exceeded")) } else { Ok(Bytes::from(body)) }
}
