//! `/openapi.json`: the API as OpenAPI 3.1.
//!
//! The service embeds `web-ui/openapi.json`. A test generates that file from the routes and fails
//! when it is stale, so the code that builds schemas is compiled for tests only.

#[cfg(test)]
mod document;

use axum::http::HeaderMap;
use axum::response::Response;
#[cfg(test)]
pub(super) use {document::Type, utoipa::ToSchema};

static DOCUMENT: &[u8] = include_bytes!("../../../../web-ui/openapi.json");

pub(super) async fn show(request_headers: HeaderMap) -> Response {
    super::dashboard::asset_response(
        "application/json",
        DOCUMENT.into(),
        "no-cache",
        &request_headers,
    )
}

// Outside tests, `ToSchema` and `Type` are empty placeholders, so that routes compile without
// utoipa.
#[cfg(not(test))]
pub(super) trait ToSchema {}

#[cfg(not(test))]
impl<T> ToSchema for T {}

#[cfg(not(test))]
#[derive(Clone, Copy)]
pub(super) struct Type;

#[cfg(not(test))]
impl Type {
    #[expect(clippy::extra_unused_type_parameters, reason = "tests use it")]
    pub(super) fn of<T>() -> Type {
        Type
    }
}
