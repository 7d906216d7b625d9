//! Forwards requests to nodes, those with quorum first.
//!
//! A read tries each node until one can confirm that its response is current. A change is retried
//! only if it certainly had no effect: the previous node was unreachable, or refused it because of
//! its own state. A change that was sent but got no response is never resent; the client is told
//! that the outcome is unknown.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::Value;
use wolfden_api::codes::win32;
use wolfden_api::{Level, Refusal, RequestError};
use wolfden_node::store;
use wolfden_server::http;
use wolfden_server::http::error::ApiError;
use wolfden_server::http::large_responses;
use wolfden_server::rest::{MAX_IMPORT_BYTES, consistency, reject_dot_segments};
use wolfden_view::simulation::{NodeStore, SimulationState};
use wolfden_view::wait::{Goal, Machine};
use wolfden_view::{Accepted, parse_level};

use crate::discovery;
use crate::nodes::{configuration, health, separation, settling};
use crate::routes::wait::WaitLimit;
use crate::state::LabState;

/// The longest body that is passed on, in bytes; nodes refuse what is over their own limit.
const MAX_BODY_BYTES: usize = 2 * MAX_IMPORT_BYTES;

/// The longest `/events` response that is merged, in bytes.
const MAX_EVENTS_BYTES: usize = 32 << 20;

/// The longest `/simulations/state` response to which the lab's faults are added, in bytes.
const MAX_STATE_BYTES: usize = 512 << 20;

/// The longest answer to a change, in bytes. It is read to its end before it is passed on.
const MAX_RESPONSE_BYTES: usize = 16 << 20;

/// How long a node that failed the last status poll may take to start responding.
const UNRESPONSIVE_TIMEOUT: Duration = Duration::from_secs(5);

/// The default number of events that a node returns.
const DEFAULT_EVENTS: usize = 200;

/// Hop-by-hop headers, and those about this server and its access control. The lab sends its own
/// token to nodes.
const STRIPPED_HEADERS: [HeaderName; 9] = [
    header::AUTHORIZATION,
    header::COOKIE,
    header::HOST,
    header::ORIGIN,
    header::CONNECTION,
    header::CONTENT_LENGTH,
    header::TRANSFER_ENCODING,
    header::UPGRADE,
    header::TE,
];

/// A request as it goes to each node.
struct ForwardedRequest<'a> {
    method: &'a Method,
    path: &'a str,
    headers: &'a HeaderMap,
    body: &'a [u8],
}

/// The outcome of forwarding a request to one node.
enum ForwardOutcome {
    /// A response to return to the client.
    Final(Response),
    /// A stale or 503 response: another node may have a better one. Nothing was changed.
    Fallback(Response),
    /// The request had no effect, because it did not arrive or only reads; with the reason.
    NoEffect(String),
    /// The request may have taken effect; with the reason.
    Unknown(String),
}

/// Completes when the node at this address stops answering status polls, or after a timeout if
/// it already had.
async fn wait_until_unresponsive(lab: &LabState, api: &str) {
    let mut changed = lab.changed();
    let is_responsive = || {
        lab.state()
            .members
            .values()
            .any(|member| member.api() == Some(api) && member.health.is_responsive)
    };

    if !is_responsive() {
        tokio::time::sleep(UNRESPONSIVE_TIMEOUT).await;
        return;
    }
    while is_responsive() {
        if changed.changed().await.is_err() {
            return;
        }
    }
}

/// Forwards a request to the best node and returns its response.
pub(crate) async fn forward(State(lab): State<Arc<LabState>>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    if let Err(refusal) = reject_dot_segments(&parts.uri) {
        return ApiError::from(refusal).into_response();
    }
    let Ok(body) = to_bytes(body, MAX_BODY_BYTES).await else {
        let text =
            format!("the request body exceeds {MAX_BODY_BYTES} bytes; send smaller requests");
        return ApiError::with_status(
            StatusCode::PAYLOAD_TOO_LARGE,
            Refusal::new(win32::ERROR_INVALID_PARAMETER, text),
        )
        .into_response();
    };

    let path = parts.uri.path_and_query().map_or("/", |path| path.as_str());
    let forwarded =
        ForwardedRequest { method: &parts.method, path, headers: &parts.headers, body: &body };
    // An evicted node stops before its eviction is complete, so it cannot wait for the result.
    let to_evict = if parts.method == Method::DELETE {
        parts.uri.path().strip_prefix("/api/v1/nodes/")
    } else {
        None
    };

    let mut fallback = None;
    let mut last_reason = String::new();
    for api in lab.ranked_apis_avoiding(to_evict) {
        match forwarded.send_to(&lab, &api).await {
            ForwardOutcome::Final(response) => {
                // Whoever has waited for a role expects to reach it.
                if parts.uri.query().is_some_and(|query| query.contains("wait")) {
                    separation::refresh(&lab).await;
                }
                return response;
            }
            ForwardOutcome::Fallback(response) => drop(fallback.get_or_insert(response)),
            ForwardOutcome::NoEffect(reason) => last_reason = reason,
            ForwardOutcome::Unknown(reason) => {
                return ApiError::from(RequestError::unknown(reason)).into_response();
            }
        }
    }

    fallback.unwrap_or_else(|| {
        let text = format!(
            "No node in the lab is responding{last_reason}. Nothing was changed. Start a node, for \
             example with `cluster lab heal`."
        );
        let refusal = Refusal::new(win32::ERROR_CLUSTER_NODE_DOWN, text);
        ApiError::with_status(StatusCode::SERVICE_UNAVAILABLE, refusal).into_response()
    })
}

impl ForwardedRequest<'_> {
    /// Sends the request to the node at `api`. The response to a read is streamed, whereas the
    /// response to a change is received in full before it is returned.
    async fn send_to(&self, lab: &LabState, api: &str) -> ForwardOutcome {
        let mut request = lab
            .client
            .request(self.method.clone(), lab.token.url(api, self.path))
            .body(self.body.to_vec());
        for (name, value) in
            self.headers.iter().filter(|(name, _)| !STRIPPED_HEADERS.contains(name))
        {
            request = request.header(name, value);
        }
        if http::is_serving_reader() {
            request = request.header(http::READER_HEADER, "1");
        }

        let result = tokio::select! {
            result = request.send() => result,
            () = wait_until_unresponsive(lab, api) => {
                return self.interrupted(format!("; {api} stopped responding"));
            }
        };
        let upstream = match result {
            Ok(upstream) => upstream,
            Err(error) if error.is_connect() => {
                return ForwardOutcome::NoEffect(format!("; {api} said: {error}"));
            }
            Err(error) => return self.interrupted(format!("; {api} said: {error}")),
        };

        let status = upstream.status();
        let is_stale = upstream.headers().get(consistency::STATE_HEADER)
            == Some(&HeaderValue::from_static("stale"));
        let mut response = Response::builder().status(status);
        for (name, value) in
            upstream.headers().iter().filter(|(name, _)| !STRIPPED_HEADERS.contains(name))
        {
            response = response.header(name, value);
        }

        let body = if self.method.is_safe() {
            Body::from_stream(upstream.bytes_stream())
        } else {
            // A change counts as answered only when the response is complete.
            match to_bytes(Body::from_stream(upstream.bytes_stream()), MAX_RESPONSE_BYTES).await {
                Ok(bytes) => Body::from(bytes),
                Err(error) => {
                    return self.interrupted(format!("; {api} aborted its response: {error}"));
                }
            }
        };
        let response =
            response.body(body).unwrap_or_else(|_| StatusCode::BAD_GATEWAY.into_response());

        // 503 means that this particular node cannot serve the request.
        if is_stale || status == StatusCode::SERVICE_UNAVAILABLE {
            ForwardOutcome::Fallback(response)
        } else {
            ForwardOutcome::Final(response)
        }
    }

    /// The outcome of a request that was sent but got no complete response.
    fn interrupted(&self, reason: String) -> ForwardOutcome {
        if self.method.is_safe() {
            return ForwardOutcome::NoEffect(reason);
        }
        ForwardOutcome::Unknown(format!(
            "The connection to the node was lost before it responded{reason}."
        ))
    }
}

/// `/cluster`. After a rename, clients can find the lab by its new name as soon as this responds.
pub(crate) async fn cluster(State(lab): State<Arc<LabState>>, request: Request) -> Response {
    let is_change = !request.method().is_safe();
    let response = forward(State(Arc::clone(&lab)), request).await;
    if is_change && response.status().is_success() {
        health::poll_health(&lab).await;
        discovery::update(&lab);
    }
    response
}

/// `POST /cluster/stop` and `POST /nodes/{node}/stop`. The lab handles `?wait=` itself, because a
/// node cannot report that its own service has exited.
pub(crate) async fn stop(
    State(lab): State<Arc<LabState>>,
    limit: WaitLimit,
    mut request: Request,
) -> Response {
    // Afterwards, there may be no node left to ask.
    configuration::refresh_sites(&lab).await;
    let before = limit.version(&lab).await;

    request.headers_mut().remove(header::ACCEPT_ENCODING);
    if let Ok(without_query) = request.uri().path().parse() {
        *request.uri_mut() = without_query;
    }
    let response = forward(State(Arc::clone(&lab)), request).await;
    if !response.status().is_success() {
        return response;
    }

    let (parts, body) = response.into_parts();
    let bytes = to_bytes(body, MAX_RESPONSE_BYTES).await.unwrap_or_default();
    let Ok(mut accepted) = serde_json::from_slice::<Accepted>(&bytes) else {
        return Response::from_parts(parts, Body::from(bytes));
    };

    let names =
        accepted.node.as_ref().map_or_else(|| lab.member_names(), |node| vec![node.name.clone()]);
    for (_, member) in lab.state().members.iter_mut().filter(|(name, _)| names.contains(name)) {
        let is_running = member.api().is_some();
        member.stopping_service = if is_running { member.process_id() } else { None };
    }

    if limit.0.is_some() {
        let wait = settling::wait_for_nodes(&lab, names, Goal::Stopped).after(before);
        accepted = limit.finish(&lab, &wait, accepted).await;
        // The response describes the node before it stopped, which would be misleading.
        if !accepted.pending {
            accepted = Accepted { note: None, node: None, ..accepted };
        }
    }
    (parts.status, axum::Json(accepted)).into_response()
}

/// `GET /events`: the history of a node, merged with the lab's own events.
pub(crate) async fn events(state: State<Arc<LabState>>, mut request: Request) -> Response {
    // Events cannot be merged into a compressed response, which browsers request.
    request.headers_mut().remove(header::ACCEPT_ENCODING);
    let query = request.uri().query().unwrap_or_default().to_owned();
    let lab = Arc::clone(&state.0);
    let response = forward(state, request).await;

    // A query by log position or by object does not concern the lab's events.
    let is_mergeable = |part: &str| {
        part.is_empty()
            || ["limit=", "consistent=", "level=", "all_nodes="]
                .iter()
                .any(|key| part.starts_with(key))
    };
    if !response.status().is_success() || !query.split('&').all(is_mergeable) {
        return response;
    }

    let (mut parts, body) = response.into_parts();
    let Ok(bytes) = to_bytes(body, MAX_EVENTS_BYTES).await else {
        let text = "The connection to the node was lost during its response. Try again.";
        let refusal = Refusal::new(win32::ERROR_CLUSTER_NODE_DOWN, text);
        return ApiError::with_status(StatusCode::SERVICE_UNAVAILABLE, refusal).into_response();
    };
    parts.headers.remove(header::CONTENT_LENGTH);

    let limit =
        query.split('&').find_map(|part| part.strip_prefix("limit=")?.parse::<usize>().ok());
    let limit = limit.unwrap_or(DEFAULT_EVENTS);
    let min_level = query.split('&').find_map(|part| parse_level(part.strip_prefix("level=")?));
    // Parsed JSON takes several times the size of its text.
    let estimated_bytes = 4 * bytes.len();
    let merge = move || merge_lab_events(&lab, &bytes, limit, min_level);
    match large_responses::build(estimated_bytes, merge).await {
        Ok(merged) => Response::from_parts(parts, Body::from(merged)),
        Err(busy) => ApiError::from(busy).into_response(),
    }
}

/// The events of a node and of the lab in the order of their times.
fn merge_lab_events(
    lab: &LabState,
    events: &[u8],
    limit: usize,
    min_level: Option<Level>,
) -> Vec<u8> {
    let Ok(Value::Array(mut list)) = serde_json::from_slice(events) else { return events.to_vec() };

    // If the node's history is complete, include all lab events; otherwise only those within its
    // time range.
    let is_complete = list.len() < limit;
    let oldest =
        list.first().and_then(|first| first["Time"].as_str()).unwrap_or_default().to_owned();
    let lab_events =
        lab.events(0).into_iter().filter(|(_, event)| is_complete || event.time >= oldest);
    let lab_events = lab_events.filter(|(_, event)| Some(event.level) >= min_level);
    list.extend(lab_events.filter_map(|(_, event)| serde_json::to_value(&*event).ok()));

    // All times are UTC in the same format, so they can be compared as text. The sort is stable.
    list.sort_by(|a, b| a["Time"].as_str().cmp(&b["Time"].as_str()));
    let surplus = list.len().saturating_sub(limit);
    list.drain(..surplus);
    Value::Array(list).to_string().into_bytes()
}

/// `GET /simulations/state`: the response of a node, with the faults that the lab has injected
/// and with what the other nodes have stored.
pub(crate) async fn simulation_state(
    state: State<Arc<LabState>>,
    mut request: Request,
) -> Response {
    request.headers_mut().remove(header::ACCEPT_ENCODING);
    let lab = Arc::clone(&state.0);
    let (machines, was_at_rest) = settling::survey_at_rest(&lab).await;
    let response = forward(state, request).await;
    if !response.status().is_success() {
        return response;
    }

    let (mut parts, body) = response.into_parts();
    let Ok(bytes) = to_bytes(body, MAX_STATE_BYTES).await else {
        let text = "The connection to the node was lost during its response. Try again.";
        let refusal = Refusal::new(win32::ERROR_CLUSTER_NODE_DOWN, text);
        return ApiError::with_status(StatusCode::SERVICE_UNAVAILABLE, refusal).into_response();
    };
    parts.headers.remove(header::CONTENT_LENGTH);

    configuration::refresh_sites(&lab).await;
    let stores = read_stores(&lab, &machines).await;
    let stored_bytes: usize = stores.iter().map(NodeStore::bytes).sum();
    let estimated_bytes = 3 * (bytes.len() + stored_bytes);
    let add_lab = move || {
        let Ok(mut copy) = serde_json::from_slice::<SimulationState>(&bytes) else {
            return bytes.to_vec();
        };
        copy.add_lab(&lab.view(), &machines, was_at_rest);
        copy.add_stores(&stores);
        serde_json::to_vec(&copy).expect("its maps have text keys")
    };
    match large_responses::build(estimated_bytes, add_lab).await {
        Ok(completed) => Response::from_parts(parts, Body::from(completed)),
        Err(busy) => ApiError::from(busy).into_response(),
    }
}

/// The stores of the nodes that do not follow the cluster, and that of one node that does. Empty if
/// all of them do.
async fn read_stores(lab: &LabState, machines: &[Machine]) -> Vec<NodeStore> {
    let lineage_with_quorum = |machine: &Machine| {
        machine.status().filter(|status| status.is_quorate).map(|status| status.version.lineage)
    };
    let newest = machines.iter().filter_map(lineage_with_quorum).max();
    let (following, others): (Vec<&Machine>, Vec<&Machine>) = machines
        .iter()
        .partition(|machine| newest.is_some() && lineage_with_quorum(machine) == newest);
    if others.is_empty() {
        return Vec::new();
    }

    let mut stores = Vec::new();
    for machine in others.iter().chain(following.first()) {
        let directory = lab.state().members.get(&machine.name).map(|member| member.dir.clone());
        let read = tokio::task::spawn_blocking(move || store::peek(&directory?));
        if let Ok(Some((lineage, stored))) = read.await {
            stores.push(NodeStore { node: machine.name.clone(), lineage, stored });
        }
    }
    stores
}
