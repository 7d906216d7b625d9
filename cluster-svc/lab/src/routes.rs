//! The lab's own HTTP server: the dashboard, the API of whichever node responds, and the lab's
//! fault-injection endpoints.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, FromRequestParts, Path, Request, State};
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::middleware::from_extractor;
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, any, get, on, post, put};
use axum::{Json, Router};
use serde::de::DeserializeOwned;
use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_server::http::error::ApiError;
use wolfden_server::requests::backend::BoxFuture;
use wolfden_server::rest::auth::{AuthError, READ_ONLY_TOKENS_KEY};
use wolfden_server::rest::handlers::events_and_log::{LogQuery, log_response};
use wolfden_server::rest::lab_routes::LabRoute;
use wolfden_server::rest::{
    Authenticator, MAX_IMPORT_BYTES, QueryParams, WaitQuery, create_link, page_router,
    parse_json_body,
};
use wolfden_view::lab::{
    EndRequest, FaultScope, KillRequest, LabView, LinkChange, NewNode, StartSwitches,
};
use wolfden_view::request::PREFIX;

use super::lab_state::LabState;
use super::node_actions::invalid_state;
use super::node_process::ServiceProcess;
use super::status_poll::LinkDelivery;
use super::storage_faults;
use super::{event_stream, history, library_check, networks, partition, proxy, sites};

/// The longest body that is accepted, in bytes: more than any node accepts.
const MAX_BODY_BYTES: usize = 2 * MAX_IMPORT_BYTES;

/// The authenticator of the lab's server. Read-only tokens are in the cluster registry, so it asks
/// a node about them.
pub(super) fn authenticator(lab: &Arc<LabState>, port: u16) -> Authenticator {
    let exposure = lab.options.exposure.clone();
    let token = lab.token.clone();
    let lab = Arc::clone(lab);
    let check = move |digest| -> BoxFuture<'static, _> {
        Box::pin(check_read_only_token(Arc::clone(&lab), digest))
    };
    Authenticator::exposed(token.into_watch(), port, exposure, Arc::new(check))
}

async fn check_read_only_token(lab: Arc<LabState>, digest: String) -> Result<(), AuthError> {
    for api in lab.ranked_apis() {
        match lab.try_get_json(&api, &format!("{PREFIX}/registry?key={READ_ONLY_TOKENS_KEY}")).await
        {
            Ok(key) => {
                let is_known = key["Values"]
                    .as_array()
                    .into_iter()
                    .flatten()
                    .any(|value| value["Value"] == digest);
                return if is_known { Ok(()) } else { Err(AuthError::Invalid) };
            }
            // The key is created with the first token.
            Err(error) if error.status() == Some(StatusCode::NOT_FOUND) => {
                return Err(AuthError::Invalid);
            }
            Err(_) => {}
        }
    }
    Err(AuthError::Unverified)
}

/// All routes of the lab's server.
pub(super) fn routes(lab: Arc<LabState>, authenticator: &Authenticator) -> Router {
    let mut lab_routes = Router::new();
    for route in LabRoute::ALL {
        lab_routes = lab_routes.route(&route.path(), handler(*route));
    }

    let routes = lab_routes
        .route("/api/v1/lab/{*rest}", any(no_such_route))
        .route("/api/v1/dll/check", post(library_check::check))
        .route("/api/v1/arbitration/test", post(library_check::test_arbitration))
        .route("/api/v1/quorum/cloud-witness", put(super::cloud_witness::put))
        .route("/api/v1/history", get(history::show))
        .route("/api/v1/history/roles/{name}", get(history::show_resource_lanes))
        .route("/api/v1/stream", get(event_stream::subscribe))
        .route("/api/v1/dashboard", post(create_link))
        .route("/api/v1/events", get(proxy::events))
        .route("/api/v1/log", get(log))
        .route("/api/v1/cluster", any(proxy::cluster))
        .route("/api/v1/cluster/stop", post(proxy::stop))
        .route("/api/v1/nodes/{node}/stop", post(proxy::stop))
        .route("/api/v1/simulations/state", get(proxy::simulation_state))
        .route("/api/v1/{*rest}", any(proxy::forward))
        .route("/metrics", get(proxy::forward))
        .layer(DefaultBodyLimit::max(MAX_BODY_BYTES))
        .with_state(lab);
    authenticator.protect(routes.merge(page_router()))
}

/// The handler of a route below `/lab`.
fn handler(route: LabRoute) -> MethodRouter<Arc<LabState>> {
    let method = route.method();
    let handler = match route {
        LabRoute::Show => return on(method, get_lab),
        LabRoute::Client => return on(method, super::ledger_client::get),
        LabRoute::End => on(method, end),
        LabRoute::StartAll => on(method, start_all),
        LabRoute::Heal => on(method, heal),
        LabRoute::KillSeveral => on(method, kill),
        LabRoute::AddNode => on(method, add_node),
        LabRoute::RemoveNode => on(method, remove_node),
        LabRoute::Start => on(method, start_node),
        LabRoute::Stop => on(method, stop_node),
        LabRoute::Kill => on(method, kill_node),
        LabRoute::Freeze => on(method, freeze_node),
        LabRoute::Thaw => on(method, thaw_node),
        LabRoute::AddDisk => on(method, add_disk),
        LabRoute::Links => on(method, set_link),
        LabRoute::Cables => on(method, networks::set_cables),
        LabRoute::Partition => on(method, partition::set_partition),
        LabRoute::Storage => on(method, storage_faults::set_storage_path),
        LabRoute::Command => on(method, super::commands::run),
        LabRoute::Site => on(method, sites::change_site),
    };
    // Every change accepts `?wait=` and no other parameter, although most have nothing to wait for.
    handler.route_layer(from_extractor::<Wait>())
}

/// Extracts `?wait=`: how long the client is willing to wait for a change to complete.
#[derive(Clone, Copy)]
pub(super) struct Wait(Option<Duration>);

impl<S: Send + Sync> FromRequestParts<S> for Wait {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Wait, ApiError> {
        let QueryParams(query) = QueryParams::<WaitQuery>::from_request_parts(parts, state).await?;
        Ok(Wait(query.seconds()?.map(|seconds| Duration::from_secs(seconds.into()))))
    }
}

impl Wait {
    /// Whether `done` completes in time; `None` at once if the client does not wait.
    pub(super) async fn until(self, done: impl Future<Output = ()>) -> Option<bool> {
        Some(tokio::time::timeout(self.0?, done).await.is_ok())
    }

    /// Responds to a change. If the change was accepted and the client asked to wait, waits for
    /// `done` first.
    async fn respond(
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

async fn get_lab(State(lab): State<Arc<LabState>>) -> Json<LabView> {
    lab.refresh_sites().await;
    Json(lab.view())
}

async fn end(State(lab): State<Arc<LabState>>, body: Bytes) -> Response {
    let result = parse_optional::<EndRequest>(&body, "{ Delete? }").and_then(|request| {
        let text = "this lab belongs to a running scenario or test; interrupt the scenario or test \
            instead";
        lab.end_request
            .send(Some(request))
            .map_err(|_| Refusal::new(win32::ERROR_NOT_SUPPORTED, text))
    });
    to_response(&lab, result)
}

async fn add_node(State(lab): State<Arc<LabState>>, wait: Wait, body: Bytes) -> Response {
    let added = match parse_optional::<NewNode>(&body, "{ Name?, Subnets? }") {
        Ok(request) => run_to_end(Arc::clone(&lab).add_node(request)).await,
        Err(refusal) => Err(refusal),
    };
    let names: Vec<String> = added.iter().cloned().collect();
    wait.respond(&lab, added.map(drop), lab.wait_until_up(&names)).await
}

async fn remove_node(State(lab): State<Arc<LabState>>, Path(name): Path<String>) -> Response {
    let result = run_to_end(Arc::clone(&lab).remove_node(lab.resolve_name(&name))).await;
    to_response(&lab, result)
}

/// Runs a change that must not be left half done when its client disconnects.
async fn run_to_end<T: Send + 'static>(change: impl Future<Output = T> + Send + 'static) -> T {
    tokio::spawn(change).await.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
}

async fn start_node(
    State(lab): State<Arc<LabState>>,
    Path(name): Path<String>,
    wait: Wait,
    body: Bytes,
) -> Response {
    let names = [lab.resolve_name(&name)];
    let [name] = &names;
    let result = match StartSwitches::parse(&body) {
        // An evicted node may be started to show how it behaves, but it will never come up.
        Ok(switches)
            if wait.0.is_some()
                && switches == StartSwitches::default()
                && lab.view().is_evicted(name) =>
        {
            Err(invalid_state(
                name,
                format!("{name} was evicted; to add it again, run `cluster lab add {name}`"),
            ))
        }
        Ok(switches) => lab.start_node_with(name, switches).await,
        Err(refusal) => Err(refusal),
    };
    wait.respond(&lab, result, lab.wait_until_up(&names)).await
}

async fn stop_node(
    State(lab): State<Arc<LabState>>,
    Path(name): Path<String>,
    wait: Wait,
) -> Response {
    let names = [lab.resolve_name(&name)];
    let result = lab.stop_node(&names[0]).await;
    wait.respond(&lab, result, lab.wait_until_stopped(&names)).await
}

async fn kill_node(
    State(lab): State<Arc<LabState>>,
    Path(name): Path<String>,
    body: Bytes,
) -> Response {
    let name = lab.resolve_name(&name);
    let result = match parse_optional(&body, "{ ServiceOnly? }") {
        Ok(FaultScope { service_only: true }) => lab.kill_service(&name).await,
        Ok(FaultScope { service_only: false }) => lab.kill_nodes(&[name]).await,
        Err(refusal) => Err(refusal),
    };
    to_response(&lab, result)
}

async fn freeze_node(
    State(lab): State<Arc<LabState>>,
    Path(name): Path<String>,
    body: Bytes,
) -> Response {
    let name = lab.resolve_name(&name);
    let result = match parse_optional(&body, "{ ServiceOnly? }") {
        Ok(FaultScope { service_only: true }) => lab.freeze_service(&name).await,
        Ok(FaultScope { service_only: false }) => lab.freeze_node(&name).await,
        Err(refusal) => Err(refusal),
    };
    to_response(&lab, result)
}

async fn thaw_node(
    State(lab): State<Arc<LabState>>,
    Path(name): Path<String>,
    wait: Wait,
) -> Response {
    let names = [lab.resolve_name(&name)];
    let result = lab.thaw_node(&names[0]).await;
    wait.respond(&lab, result, lab.wait_until_up(&names)).await
}

async fn add_disk(State(lab): State<Arc<LabState>>) -> Response {
    to_response(&lab, lab.add_disk())
}

/// `GET /log`: the lab reads the file of the node that is named, so that no node has to run.
async fn log(
    State(lab): State<Arc<LabState>>,
    QueryParams(query): QueryParams<LogQuery>,
    request: Request,
) -> Response {
    let name =
        query.node.map(|name| lab.resolve_name(&name)).filter(|name| lab.names().contains(name));
    match name {
        Some(name) => log_response(lab.directory.join(name).join("log/cluster.log"), query.tail)
            .await
            .into_response(),
        None => proxy::forward(State(lab), request).await,
    }
}

/// Parses a body whose fields are all optional; an empty one counts as `{}`.
fn parse_optional<T: DeserializeOwned + 'static>(body: &[u8], shape: &str) -> Result<T, Refusal> {
    parse_json_body(body).map_err(|error| {
        Refusal::new(win32::ERROR_INVALID_DATA, format!("invalid request: {error}; send {shape}"))
    })
}

async fn kill(State(lab): State<Arc<LabState>>, body: Bytes) -> Response {
    let request: KillRequest = match parse_json_body(&body) {
        Ok(request) => request,
        Err(error) => {
            let text = format!("invalid request: {error}; send {{ Nodes: [NAME] }}");
            return ApiError::from(Refusal::new(win32::ERROR_INVALID_DATA, text)).into_response();
        }
    };
    let names: BTreeSet<String> =
        request.nodes.into_iter().map(|name| lab.resolve_name(&name)).collect();
    let result = lab.kill_nodes(&Vec::from_iter(names)).await;
    to_response(&lab, result)
}

async fn set_link(State(lab): State<Arc<LabState>>, body: Bytes) -> Response {
    let change: LinkChange = match parse_json_body(&body) {
        Ok(change) => change,
        Err(error) => {
            let text =
                format!("invalid request: {error}; send {{ From, To, Cut, BothWays?, Network? }}");
            return ApiError::from(Refusal::new(win32::ERROR_INVALID_DATA, text)).into_response();
        }
    };
    let result = lab.set_link(&change).await;
    to_response(&lab, result)
}

async fn heal(State(lab): State<Arc<LabState>>, wait: Wait) -> Response {
    let result = run_to_end(Arc::clone(&lab).heal()).await;
    wait.respond(&lab, result, lab.wait_until_up(&lab.member_names())).await
}

async fn start_all(State(lab): State<Arc<LabState>>, wait: Wait) -> Response {
    for name in lab.member_names() {
        lab.end_recovery_delay(&name).await;
    }
    let result = lab.start_members().await;
    wait.respond(&lab, result, lab.wait_until_up(&lab.member_names())).await
}

async fn no_such_route() -> Response {
    let text = "there is no such route; see /api/v1/openapi.json";
    ApiError::with_status(StatusCode::NOT_FOUND, Refusal::new(win32::ERROR_FILE_NOT_FOUND, text))
        .into_response()
}

pub(super) fn to_response(lab: &LabState, result: Result<(), Refusal>) -> Response {
    match result {
        Ok(()) => (StatusCode::ACCEPTED, Json(lab.view())).into_response(),
        Err(refusal) => ApiError::from(refusal).into_response(),
    }
}

impl LabState {
    /// Cuts or restores the link between two nodes, and notifies them. Restoring a link on one
    /// network does not undo a cut of the whole link.
    async fn set_link(&self, change: &LinkChange) -> Result<(), Refusal> {
        let resolve_name = |name: &String| {
            self.names().into_iter().find(|candidate| wolfden_api::names::same(candidate, name))
        };
        let require_node = |name: &String| {
            let text =
                format!("the lab has no node '{name}'; its nodes are {}", self.names().join(", "));
            resolve_name(name).ok_or_else(|| {
                Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_FOUND, text).with_fact("Node", name)
            })
        };
        let from = require_node(&change.from)?;
        let to = require_node(&change.to)?;
        if from == to {
            let text = format!("{from} has no link to itself; specify two nodes");
            return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Node", &from));
        }

        let layout = self.layout();
        let networks: Vec<u8> =
            if layout.has_several() { layout.networks().collect() } else { Vec::new() };
        if let Some(network) = change.network
            && !networks.contains(&network)
        {
            let text = match networks.last() {
                Some(last) => format!("the lab has no network {network}; use 1 to {last}"),
                None => "the nodes of this lab share one network; cut the whole link".to_owned(),
            };
            return Err(Refusal::new(win32::ERROR_CLUSTER_NETWORK_NOT_FOUND, text)
                .with_fact("Network", network));
        }

        let mut directions = vec![(from.clone(), to.clone())];
        if change.both_ways {
            directions.push((to.clone(), from.clone()));
        }
        {
            let mut state = self.state();
            for (sender, receiver) in directions {
                match change.network {
                    None if change.cut => drop(state.cuts.insert((sender, receiver))),
                    None => state.restore_link(&(sender, receiver)),
                    Some(network) if change.cut => {
                        state.network_cuts.insert((network, sender, receiver));
                    }
                    Some(network) => {
                        state.network_cuts.remove(&(network, sender, receiver));
                    }
                }
            }
            for name in [&from, &to] {
                if let Some(member) = state.members.get_mut(name) {
                    member.links = LinkDelivery::Outdated;
                }
            }
        }

        let network =
            change.network.map_or(String::new(), |network| format!(" on network {network}"));
        let outcome = format!("{}{network}", if change.cut { "was cut" } else { "was restored" });
        let text = if change.both_ways {
            format!("the link between {from} and {to} {outcome}")
        } else {
            format!("the link from {from} to {to} {outcome}")
        };
        self.emit_info(text, None);
        self.push_links().await;
        Ok(())
    }

    /// Restores all links, cables and storage paths, and thaws or starts all nodes.
    async fn heal(self: Arc<LabState>) -> Result<(), Refusal> {
        self.plug_all_cables()?;
        let frozen: Vec<String> = {
            let mut state = self.state();
            state.cuts.clear();
            state.cut_devices.clear();
            state.network_cuts.clear();
            state.sites.repair_links();
            for member in state.members.values_mut() {
                member.links = LinkDelivery::Outdated;
            }
            state
                .members
                .iter()
                .filter(|(_, m)| matches!(m.process, ServiceProcess::Frozen(_)))
                .map(|(name, _)| name.clone())
                .collect()
        };

        self.emit_links_restored(
            "the lab was reset: all links and storage paths are restored and all nodes are running",
        );
        self.push_links().await;
        self.restore_all_storage()?;
        self.restore_site_power();
        self.write_storage_links()?;
        self.record_cuts();

        for name in frozen {
            self.thaw_node(&name).await?;
        }
        self.start_members().await
    }
}
