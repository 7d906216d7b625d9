//! The lab's own HTTP server: the dashboard, the API of whichever node responds, and the lab's
//! fault-injection endpoints.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `commands` | `POST /lab/commands` |
//! | `configuration` | adds the lab's part to exports, and applies it |
//! | `cloud_witness` | the lab's own server for a Cloud Witness |
//! | `library_check` | checks a resource library for the dashboard |
//! | `event_stream`, `history` | a node's events and records, together with the lab's |
//! | `proxy` | forwards everything else to a node |
//! | `setup_gate` | holds changes while the lab applies its own document |
//! | `wait` | `?wait=` and `/settled` |

pub(crate) mod cloud_witness;
mod commands;
mod configuration;
mod event_stream;
mod history;
mod library_check;
mod proxy;
mod setup_gate;
mod wait;

use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, Path, Request, State};
use axum::http::StatusCode;
use axum::middleware::{from_extractor, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, any, get, on, post, put};
use axum::{Extension, Json, Router};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_server::http;
use wolfden_server::http::error::{ApiError, ApiResult};
use wolfden_server::requests::backend::BoxFuture;
use wolfden_server::rest::auth::{AuthError, READ_ONLY_TOKENS_KEY};
use wolfden_server::rest::handlers::events_and_log::{LogQuery, log_response};
use wolfden_server::rest::lab_routes::LabRoute;
use wolfden_server::rest::{
    Authenticator, MAX_IMPORT_BYTES, MAX_WAIT_S, QueryParams, create_link, page_router,
    parse_json_body,
};
use wolfden_sim::fault::{DeviceFault, Fault, ServiceFault, SiteFault};
use wolfden_view::lab::{
    CableChange, EndRequest, FaultScope, KillRequest, LabView, LinkChange, PartitionRequest,
    SiteAction, StartSwitches, StorageChange,
};
use wolfden_view::lab_client::{ClientKind, ClientView};
use wolfden_view::request::PREFIX;
use wolfden_view::wait::Goal;

use crate::client::{ClientSlot, command};
use crate::faults::{links, sites};
use crate::nodes::configuration::refresh_sites;
use crate::nodes::settling;
use crate::processes::{actions, membership};
use crate::routes::wait::{WaitLimit, check_can_come_up, run_to_end, to_response};
use crate::state::LabState;

/// The longest body that is accepted, in bytes: more than any node accepts.
const MAX_BODY_BYTES: usize = 2 * MAX_IMPORT_BYTES;
/// What a read-only token sees instead of the client's command.
const HIDDEN_COMMAND: &str = "(hidden)";

/// The authenticator of the lab's server. Read-only tokens are in the cluster registry, so it asks
/// a node about them.
pub(crate) fn authenticator(lab: &Arc<LabState>, port: u16) -> Authenticator {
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
pub(crate) fn routes(
    lab: Arc<LabState>,
    client_slot: ClientSlot,
    authenticator: &Authenticator,
) -> Router {
    let mut lab_routes = Router::new();
    for route in LabRoute::ALL {
        lab_routes = lab_routes.route(&route.path(), handler(*route));
    }

    let routes = lab_routes
        .route("/api/v1/lab/{*rest}", any(no_such_route))
        .route("/api/v1/dll/check", post(library_check::check))
        .route("/api/v1/arbitration/test", post(library_check::test_arbitration))
        .route("/api/v1/quorum/cloud-witness", put(cloud_witness::put))
        .route("/api/v1/configuration", get(configuration::export).put(configuration::apply))
        .route("/api/v1/history", get(history::show))
        .route("/api/v1/history/roles/{name}", get(history::show_resource_lanes))
        .route("/api/v1/stream", get(event_stream::subscribe))
        .route("/api/v1/dashboard", post(create_link))
        .route("/api/v1/events", get(proxy::events))
        .route("/api/v1/log", get(log))
        .route("/api/v1/cluster", any(proxy::cluster))
        .route("/api/v1/cluster/stop", post(proxy::stop))
        .route("/api/v1/nodes/{node}/stop", post(proxy::stop))
        .route("/api/v1/settled", get(wait::show_settled).post(wait::continue_wait))
        .route("/api/v1/simulations/state", get(proxy::simulation_state))
        .route("/api/v1/{*rest}", any(proxy::forward))
        .route("/metrics", get(proxy::forward))
        .layer(from_fn_with_state(Arc::clone(&lab), setup_gate::hold_changes))
        .layer(DefaultBodyLimit::max(MAX_BODY_BYTES))
        .layer(Extension(client_slot))
        .with_state(lab);
    authenticator.protect(routes.merge(page_router()))
}

/// The handler of a route below `/lab`.
fn handler(route: LabRoute) -> MethodRouter<Arc<LabState>> {
    let method = route.method();
    let handler = match route {
        LabRoute::Show => return on(method, get_lab),
        LabRoute::Client => return on(method, get_client),
        LabRoute::End => on(method, end),
        LabRoute::StartAll => on(method, start_all),
        LabRoute::Heal => on(method, heal),
        LabRoute::Reset => on(method, reset),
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
        LabRoute::Cables => on(method, set_cables),
        LabRoute::Partition => on(method, set_partition),
        LabRoute::Storage => on(method, set_storage_path),
        LabRoute::Command => on(method, commands::run),
        LabRoute::Site => on(method, change_site),
    };
    // Every change accepts `?wait=` and no other parameter, although some have nothing to wait for.
    handler.route_layer(from_extractor::<WaitLimit>())
}

async fn get_lab(State(lab): State<Arc<LabState>>) -> Json<LabView> {
    refresh_sites(&lab).await;
    Json(lab.view())
}

async fn end(State(lab): State<Arc<LabState>>, body: Bytes) -> Response {
    let result = parse_body::<EndRequest>(&body, "{ Delete?, KeepDisks? }").and_then(|request| {
        let text = "this lab belongs to a running scenario or test; interrupt the scenario or test \
            instead";
        lab.end_request
            .send(Some(request))
            .map_err(|_| Refusal::new(win32::ERROR_NOT_SUPPORTED, text))
    });
    to_response(&lab, result)
}

async fn add_node(
    State(lab): State<Arc<LabState>>,
    limit: WaitLimit,
    body: Bytes,
) -> ApiResult<Response> {
    let request = parse_body(&body, "{ Name?, Subnets? }")?;
    Ok(limit.respond(&lab, commands::add_node(&lab, request)).await)
}

async fn remove_node(State(lab): State<Arc<LabState>>, Path(name): Path<String>) -> Response {
    let result =
        run_to_end(membership::remove_node(Arc::clone(&lab), lab.resolve_name(&name))).await;
    to_response(&lab, result)
}

async fn start_node(
    State(lab): State<Arc<LabState>>,
    Path(name): Path<String>,
    limit: WaitLimit,
    body: Bytes,
) -> ApiResult<Response> {
    let name = lab.resolve_name(&name);
    let switches = StartSwitches::parse(&body)?;
    if switches == StartSwitches::default() {
        check_can_come_up(&lab, limit, &name)?;
    }
    let fault = Fault::of_node(ServiceFault::Start, &name);
    Ok(limit.respond_like(&lab, &fault, actions::start_node_with(&lab, &name, switches)).await)
}

async fn stop_node(
    State(lab): State<Arc<LabState>>,
    Path(name): Path<String>,
    limit: WaitLimit,
) -> Response {
    limit.inject(&lab, Fault::of_node(ServiceFault::Stop, &lab.resolve_name(&name))).await
}

async fn kill_node(
    State(lab): State<Arc<LabState>>,
    Path(name): Path<String>,
    limit: WaitLimit,
    body: Bytes,
) -> ApiResult<Response> {
    let FaultScope { service_only } = parse_body(&body, "{ ServiceOnly? }")?;
    let kind = if service_only { ServiceFault::KillService } else { ServiceFault::Kill };
    Ok(limit.inject(&lab, Fault::of_node(kind, &lab.resolve_name(&name))).await)
}

async fn freeze_node(
    State(lab): State<Arc<LabState>>,
    Path(name): Path<String>,
    limit: WaitLimit,
    body: Bytes,
) -> ApiResult<Response> {
    let FaultScope { service_only } = parse_body(&body, "{ ServiceOnly? }")?;
    let kind = if service_only { ServiceFault::FreezeService } else { ServiceFault::Freeze };
    Ok(limit.inject(&lab, Fault::of_node(kind, &lab.resolve_name(&name))).await)
}

async fn thaw_node(
    State(lab): State<Arc<LabState>>,
    Path(name): Path<String>,
    limit: WaitLimit,
) -> Response {
    limit.inject(&lab, Fault::of_node(ServiceFault::Thaw, &lab.resolve_name(&name))).await
}

async fn add_disk(State(lab): State<Arc<LabState>>) -> Response {
    to_response(&lab, membership::add_disk(&lab))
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

/// Parses a body; an empty one counts as `{}`. A refusal shows the expected `shape`.
fn parse_body<T: DeserializeOwned + 'static>(body: &[u8], shape: &str) -> Result<T, Refusal> {
    parse_json_body(body).map_err(|error| {
        Refusal::new(win32::ERROR_INVALID_DATA, format!("invalid request: {error}; send {shape}"))
    })
}

async fn kill(
    State(lab): State<Arc<LabState>>,
    limit: WaitLimit,
    body: Bytes,
) -> ApiResult<Response> {
    let KillRequest { nodes } = parse_body(&body, "{ Nodes: [NAME] }")?;
    let nodes = nodes.iter().map(|name| lab.resolve_name(name)).collect();
    Ok(limit.inject(&lab, Fault::Service { kind: ServiceFault::Kill, nodes }).await)
}

async fn set_link(
    State(lab): State<Arc<LabState>>,
    limit: WaitLimit,
    body: Bytes,
) -> ApiResult<Response> {
    let change: LinkChange = parse_body(&body, "{ From, To, Cut, BothWays?, Network? }")?;
    let LinkChange { from, to, cut, both_ways, network: _ } = change.clone();
    let fault = Fault::Link { a: from, b: to, one_way: !both_ways, cut };
    Ok(limit.respond_like(&lab, &fault, links::set_link(&lab, &change)).await)
}

async fn set_cables(
    State(lab): State<Arc<LabState>>,
    limit: WaitLimit,
    body: Bytes,
) -> ApiResult<Response> {
    let CableChange { node, cut, network } = parse_body(&body, "{ Node, Cut, Network? }")?;
    let node = lab.resolve_name(&node);
    let fault = Fault::Cables { node: node.clone(), cut };
    Ok(limit.respond_like(&lab, &fault, links::set_cables(&lab, &node, network, cut)).await)
}

async fn set_partition(
    State(lab): State<Arc<LabState>>,
    limit: WaitLimit,
    body: Bytes,
) -> ApiResult<Response> {
    let PartitionRequest { sides } = parse_body(&body, "{ Sides: [[node, ...], ...] }")?;
    Ok(limit.inject(&lab, Fault::Partition { sides }).await)
}

async fn set_storage_path(
    State(lab): State<Arc<LabState>>,
    limit: WaitLimit,
    body: Bytes,
) -> ApiResult<Response> {
    let StorageChange { node, device, cut } = parse_body(&body, "{ Node or Device, Cut }")?;
    let fault = match (node, device) {
        (Some(node), None) => Fault::Storage { nodes: vec![lab.resolve_name(&node)], cut },
        (None, Some(device)) => Fault::Device { device, fault: DeviceFault::Broken(cut) },
        (Some(_), Some(_)) | (None, None) => {
            let text = "invalid request: send either Node or Device";
            return Err(Refusal::new(win32::ERROR_INVALID_DATA, text).into());
        }
    };
    Ok(limit.inject(&lab, fault).await)
}

async fn change_site(
    State(lab): State<Arc<LabState>>,
    Path(site): Path<String>,
    limit: WaitLimit,
    body: Bytes,
) -> ApiResult<Response> {
    let action = parse_body(&body, "{ Action: Place|Link|Cut|Kill|Start, ... }")?;
    let fault = match action {
        SiteAction::Kill => SiteFault::Power { is_on: false },
        SiteAction::Start => SiteFault::Power { is_on: true },
        SiteAction::Cut { to, cut } => SiteFault::Cut { other: to, cut },
        SiteAction::Link { to, quality } => SiteFault::Distance { other: to, quality },
        SiteAction::Place { .. } => {
            let place = async {
                sites::change_site(&lab, &site, action).await?;
                Ok(settling::wait_for_nodes(&lab, lab.member_names(), Goal::Any))
            };
            return Ok(limit.respond(&lab, place).await);
        }
    };
    Ok(limit.inject(&lab, Fault::Site { site, fault }).await)
}

async fn heal(State(lab): State<Arc<LabState>>, limit: WaitLimit) -> Response {
    limit.inject(&lab, Fault::Heal).await
}

async fn reset(
    State(lab): State<Arc<LabState>>,
    Extension(client_slot): Extension<ClientSlot>,
    body: Bytes,
) -> ApiResult<Response> {
    let request = parse_body(&body, "{ Configuration? }")?;
    let result = run_to_end(crate::reset::run(Arc::clone(&lab), client_slot, request)).await;
    Ok(to_response(&lab, result))
}

async fn start_all(State(lab): State<Arc<LabState>>, limit: WaitLimit) -> Response {
    limit.respond(&lab, commands::start_cluster(&lab)).await
}

async fn no_such_route() -> Response {
    let text = "there is no such route; see /api/v1/openapi.json";
    ApiError::with_status(StatusCode::NOT_FOUND, Refusal::new(win32::ERROR_FILE_NOT_FOUND, text))
        .into_response()
}

/// The query of `/lab/client`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ClientQuery {
    /// The number of the last request that the caller knows.
    #[serde(default)]
    after: u64,
    wait: Option<u32>,
}

/// `GET /lab/client`: `null` in a lab without a client.
async fn get_client(
    State(lab): State<Arc<LabState>>,
    Extension(client_slot): Extension<ClientSlot>,
    QueryParams(query): QueryParams<ClientQuery>,
) -> Json<Option<ClientView>> {
    let is_reader = http::is_serving_reader();
    if let Some(seconds) = query.wait.filter(|_| !is_reader) {
        let limit = Duration::from_secs(seconds.min(MAX_WAIT_S).into());
        let _ = tokio::time::timeout(limit, command::check(&client_slot)).await;
    }
    let Some(client) = client_slot.get() else { return Json(None) };
    client.look_up_group(&lab).await;

    let mut view = client.view(query.after);
    if is_reader && view.kind != ClientKind::Ledger {
        // Like a script, the command may contain a secret. Its errors quote it.
        view.target = HIDDEN_COMMAND.to_owned();
        view.error = view.error.map(|_| "the command has failed".to_owned());
    }
    Json(Some(view))
}
