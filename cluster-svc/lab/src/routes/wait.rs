//! `?wait=`, and the response to a change of the lab.

use std::time::Duration;

use axum::Json;
use axum::extract::FromRequestParts;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use wolfden_api::Refusal;
use wolfden_server::http::error::ApiError;
use wolfden_server::rest::{QueryParams, WaitQuery};
use wolfden_view::lab::LabView;

use crate::state::{LabState, invalid_state};

/// Extracts `?wait=`: how long the client is willing to wait for a change to complete.
#[derive(Clone, Copy)]
pub(crate) struct Wait(Option<Duration>);

impl<S: Send + Sync> FromRequestParts<S> for Wait {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Wait, ApiError> {
        let QueryParams(query) = QueryParams::<WaitQuery>::from_request_parts(parts, state).await?;
        Ok(Wait::seconds(query.seconds()?))
    }
}

impl Wait {
    /// A wait of this many seconds, if any.
    pub(crate) fn seconds(seconds: Option<u32>) -> Wait {
        Wait(seconds.map(|seconds| Duration::from_secs(seconds.into())))
    }

    pub(crate) fn is_requested(self) -> bool {
        self.0.is_some()
    }

    /// Whether `done` completes in time; `None` at once if the client does not wait.
    pub(crate) async fn until(self, done: impl Future<Output = ()>) -> Option<bool> {
        Some(tokio::time::timeout(self.0?, done).await.is_ok())
    }

    /// Responds to a change. If the change was accepted and the client asked to wait, waits for
    /// `done` first.
    pub(crate) async fn respond(
        self,
        lab: &LabState,
        result: Result<(), Refusal>,
        done: impl Future<Output = ()>,
    ) -> Response {
        if result.is_ok() && self.until(done).await == Some(false) {
            return (StatusCode::ACCEPTED, Json(LabView { timed_out: true, ..lab.view() }))
                .into_response();
        }
        to_response(lab, result)
    }
}

pub(crate) fn to_response(lab: &LabState, result: Result<(), Refusal>) -> Response {
    match result {
        Ok(()) => (StatusCode::ACCEPTED, Json(lab.view())).into_response(),
        Err(refusal) => ApiError::from(refusal).into_response(),
    }
}

/// Runs a change that must not be left half done when its client disconnects.
pub(crate) async fn run_to_end<T: Send + 'static>(
    change: impl Future<Output = T> + Send + 'static,
) -> T {
    tokio::spawn(change).await.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
}

/// Refuses to wait for an evicted node. It may be started to show how it behaves, but it will never
/// come up.
pub(crate) fn check_can_come_up(lab: &LabState, wait: Wait, name: &str) -> Result<(), Refusal> {
    if wait.is_requested() && lab.view().is_evicted(name) {
        let text = format!("{name} was evicted; to add it again, run `cluster lab add {name}`");
        return Err(invalid_state(name, text));
    }
    Ok(())
}
