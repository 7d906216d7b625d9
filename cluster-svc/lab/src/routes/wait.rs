//! `?wait=`, `/settled`, and the response to a change of the lab.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::body::{Body, Bytes};
use axum::extract::{FromRequestParts, Request, State};
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use wolfden_api::Refusal;
use wolfden_engine::StateVersion;
use wolfden_server::http::error::ApiError;
use wolfden_server::rest::{QueryParams, SettledQuery, WaitQuery, parse_json_body};
use wolfden_sim::fault::Fault;
use wolfden_view::Accepted;
use wolfden_view::lab::LabView;
use wolfden_view::request::ContinueWait;
use wolfden_view::wait::{Goal, Scope, Wait, timeout_error};

use crate::faults;
use crate::nodes::settling;
use crate::routes::proxy;
use crate::state::{LabState, invalid_state};

/// Extracts `?wait=`: how many seconds the client is willing to wait for a change to finish.
#[derive(Clone, Copy)]
pub(crate) struct WaitLimit(pub(crate) Option<u32>);

impl<S: Send + Sync> FromRequestParts<S> for WaitLimit {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<WaitLimit, ApiError> {
        let QueryParams(query) = QueryParams::<WaitQuery>::from_request_parts(parts, state).await?;
        Ok(WaitLimit(query.seconds()?))
    }
}

impl WaitLimit {
    /// Where the log stands before the change; `None` if the client does not wait.
    pub(crate) async fn version(self, lab: &LabState) -> Option<StateVersion> {
        match self.0 {
            Some(_) => settling::version(lab).await,
            None => None,
        }
    }

    /// Waits as long as the client does, and adds the progress to `accepted`.
    pub(crate) async fn finish(self, lab: &LabState, wait: &Wait, accepted: Accepted) -> Accepted {
        let seconds = self.0.unwrap_or(0);
        let progress = settling::finish(lab, wait, Duration::from_secs(seconds.into())).await;
        let accepted = accepted.with_progress(wait, progress);
        Accepted { timed_out: accepted.pending && seconds > 0, ..accepted }
    }

    /// Carries out a change, waits for it if the client has asked to, and responds with the lab.
    pub(crate) async fn respond(
        self,
        lab: &LabState,
        change: impl Future<Output = Result<Wait, Refusal>>,
    ) -> Response {
        let before = self.version(lab).await;
        let (wait, seconds) = match (change.await, self.0) {
            (Ok(wait), Some(seconds)) => (wait.after(before), seconds),
            (result, _) => return to_response(lab, result.map(drop)),
        };

        let progress = settling::finish(lab, &wait, Duration::from_secs(seconds.into())).await;
        let timed_out = !progress.waiting_for.is_empty();
        let timeout = timed_out.then(|| timeout_error(seconds.into(), &progress.waiting_for));
        let failure = progress.failure.or(timeout).map(|failure| failure.message);
        (StatusCode::ACCEPTED, Json(LabView { timed_out, failure, ..lab.view() })).into_response()
    }

    /// Like [`WaitLimit::respond`], for a change that has the same consequences as `fault`.
    pub(crate) async fn respond_like(
        self,
        lab: &LabState,
        fault: &Fault,
        change: impl Future<Output = Result<(), Refusal>>,
    ) -> Response {
        self.respond(lab, async { change.await.map(|()| settling::wait_for_fault(lab, fault)) })
            .await
    }

    /// Like [`WaitLimit::respond`], for the injection of `fault`.
    pub(crate) async fn inject(self, lab: &Arc<LabState>, fault: Fault) -> Response {
        self.respond_like(lab, &fault, inject_to_end(lab, &fault)).await
    }
}

/// `GET /settled`. The lab answers for the whole cluster, for quorum, and for a node that has been
/// started or asked to stop, because it knows more about those than a node does.
pub(crate) async fn show_settled(
    State(lab): State<Arc<LabState>>,
    mut parts: Parts,
) -> Result<Response, ApiError> {
    // The node reports what is wrong with a query.
    let query = QueryParams::<SettledQuery>::from_request_parts(&mut parts, &()).await;
    let own_wait = query.ok().and_then(|QueryParams(query)| Some((lab_wait(&lab, &query)?, query)));
    let Some((wait, query)) = own_wait else {
        return Ok(proxy::forward(State(lab), Request::from_parts(parts, Body::empty())).await);
    };

    let limit = WaitLimit(WaitQuery { wait: query.wait }.seconds()?);
    Ok(Json(limit.finish(&lab, &wait, Accepted::done_at(0)).await).into_response())
}

/// `None` if a node can answer the query by itself.
fn lab_wait(lab: &LabState, query: &SettledQuery) -> Option<Wait> {
    let whole_cluster = settling::wait_for_nodes(lab, Vec::new(), Goal::Any);
    match query {
        SettledQuery { group: Some(_), .. } | SettledQuery { resource: Some(_), .. } => None,
        SettledQuery { node: None, quorum: None, state: None, .. } => Some(whole_cluster),
        SettledQuery { node: None, quorum: Some(_), state: None, .. } => {
            Some(Wait { fault: whole_cluster.fault, ..Wait::for_votes() })
        }
        SettledQuery { node: Some(name), quorum: None, state: Some(_), .. } => {
            let name = Some(lab.resolve_name(name)).filter(|name| lab.names().contains(name))?;
            let wait = settling::wait_for_nodes(lab, vec![name], query.goal());
            Some(Wait { scope: Scope::Target, ..wait })
        }
        SettledQuery { .. } => None,
    }
}

/// `POST /settled`. The lab continues its own waits and those for its client, and a node continues
/// the others.
pub(crate) async fn continue_wait(
    State(lab): State<Arc<LabState>>,
    limit: WaitLimit,
    parts: Parts,
    body: Bytes,
) -> Response {
    let request = parse_json_body::<ContinueWait>(&body).ok();
    match request.and_then(|request| Wait::from_token(&request.wait_token).ok()) {
        Some(wait) if wait.fault.is_some() || settling::awaited_client(&lab, &wait).is_some() => {
            Json(limit.finish(&lab, &wait, Accepted::done_at(0)).await).into_response()
        }
        Some(_) | None => proxy::forward(State(lab), Request::from_parts(parts, body.into())).await,
    }
}

pub(crate) fn to_response(lab: &LabState, result: Result<(), Refusal>) -> Response {
    match result {
        Ok(()) => (StatusCode::ACCEPTED, Json(lab.view())).into_response(),
        Err(refusal) => ApiError::from(refusal).into_response(),
    }
}

/// Injects a fault completely, even if the client disconnects.
pub(crate) async fn inject_to_end(lab: &Arc<LabState>, fault: &Fault) -> Result<(), Refusal> {
    let (lab, fault) = (Arc::clone(lab), fault.clone());
    run_to_end(async move { faults::inject(&lab, &fault).await }).await
}

/// Runs a change that must not be left half done when its client disconnects.
pub(crate) async fn run_to_end<T: Send + 'static>(
    change: impl Future<Output = T> + Send + 'static,
) -> T {
    tokio::spawn(change).await.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
}

/// Refuses to wait for an evicted node. It may be started to show how it behaves, but it will never
/// come up.
pub(crate) fn check_can_come_up(
    lab: &LabState,
    limit: WaitLimit,
    name: &str,
) -> Result<(), Refusal> {
    if limit.0.is_some() && lab.view().is_evicted(name) {
        let text = format!("{name} was evicted; to add it again, run `cluster lab add {name}`");
        return Err(invalid_state(name, text));
    }
    Ok(())
}
