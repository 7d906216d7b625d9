//! Holds changes from outside while the lab applies its own document, which could undo them.
//!
//! The lab's own requests pass, and so do those of its resources, because the document may be waiting
//! for one of them to come online.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::http::header::AUTHORIZATION;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use wolfden_api::codes::win32;
use wolfden_api::{Refusal, rpc};
use wolfden_server::http::error::ApiError;

use crate::documents::apply::SETTLE_SECONDS;
use crate::nodes::health;
use crate::state::LabState;

/// These change no configuration, although they are not reads.
const NEVER_HELD: [&str; 3] = ["/api/v1/lab/end", "/api/v1/settled", "/api/v1/dashboard"];

pub(super) async fn hold_changes(
    State(lab): State<Arc<LabState>>,
    request: Request,
    next: Next,
) -> Response {
    let path = request.uri().path();
    let is_own = request.headers().get(rpc::LAB_HEADER).is_some_and(|id| *id == *lab.run_id);
    let is_setting_up = *lab.is_setting_up.borrow();
    // libclusapi asks for the nodes' addresses, and then sends its changes there.
    let asks_for_nodes = path == rpc::PATH && request.headers().contains_key(AUTHORIZATION);
    let is_read = request.method().is_safe() && !asks_for_nodes;
    if !is_setting_up || is_own || is_read || NEVER_HELD.contains(&path) {
        return next.run(request).await;
    }

    // An existing lab applies its file only once it has quorum, and the user may have to start a node
    // for that.
    health::poll_health(&lab).await;
    if health::quorate_apis(&lab).is_empty() {
        if path.starts_with("/api/v1/lab/") || path.ends_with("/stop") {
            return next.run(request).await;
        }
        return refuse(
            win32::ERROR_CLUSTER_NO_QUORUM,
            "The lab is starting, and has no quorum yet",
        );
    }

    let mut changes = lab.is_setting_up.subscribe();
    let limit = Duration::from_secs(SETTLE_SECONDS.into());
    if tokio::time::timeout(limit, changes.wait_for(|is_busy| !is_busy)).await.is_err() {
        return refuse(win32::ERROR_CLUSTER_NODE_NOT_READY, "The lab is still applying its file");
    }
    next.run(request).await
}

fn refuse(code: u32, reason: &str) -> Response {
    let refusal = Refusal::new(code, format!("{reason}. Nothing was changed. Try again."));
    ApiError::with_status(StatusCode::SERVICE_UNAVAILABLE, refusal).into_response()
}
