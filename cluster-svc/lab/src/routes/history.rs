//! The lab's `/history` routes.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::header;
use axum::response::{IntoResponse, Response};

use crate::state::LabState;

/// `GET /history`
pub(crate) async fn show(State(lab): State<Arc<LabState>>) -> Response {
    lab.history.collect(&lab).await;
    json_response(lab.history.history_json().await)
}

/// `GET /history/roles/{name}`
pub(crate) async fn show_resource_lanes(
    State(lab): State<Arc<LabState>>,
    Path(role): Path<String>,
) -> Response {
    lab.history.collect(&lab).await;
    json_response(lab.history.resource_lanes_json(role).await)
}

fn json_response(json: Bytes) -> Response {
    ([(header::CONTENT_TYPE, "application/json")], json).into_response()
}
