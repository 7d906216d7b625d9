//! The lab's endpoints on a node, which cut and restore its links, cables and storage path,
//! report the configured sites, and tell the lab what is pending. They are behind the REST API's
//! guard and exist only on nodes in a lab.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use axum::extract::{DefaultBodyLimit, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use clusres::storage::device::StoragePath;
use clusres::storage::mounts::NodeMounts;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use wolfden_api::codes::win32;
use wolfden_api::link::LinkQuality;
use wolfden_api::{NodeId, Time};
use wolfden_engine::state::{ClusterState, NodeCommand};
use wolfden_engine::{Engine, StateVersion};
use wolfden_view::LocalStatus;
use wolfden_view::active_faults::ActiveFaults;
use wolfden_view::wait::{Machine, Machines, NodeStatus, Progress, Survey, Wait};

use crate::event_loop::node_handle::NodeHandle;
use crate::net::peers::LinkFaults;

/// The path by which a node's links are cut and restored.
pub const CUT_PATH: &str = "/api/v1/lab/cut";
/// The path that tells a node which of its cables are pulled: [`Unplugged`].
pub const CABLES_PATH: &str = "/api/v1/lab/unplugged";
/// The path that gives a node the other nodes' addresses: [`Addresses`].
pub const ADDRESSES_PATH: &str = "/api/v1/lab/addresses";
/// The path by which a node's access to shared storage is cut and restored.
pub const STORAGE_PATH: &str = "/api/v1/lab/storage";
/// The path that returns [`ConfiguredSites`].
pub const SITES_PATH: &str = "/api/v1/lab/configured-sites";
/// The path that clears the cluster's counts of failures.
pub const FORGET_FAILURES_PATH: &str = "/api/v1/lab/forget-failures";
/// The path that makes a node's records of the history begin with the present state.
pub const FORGET_HISTORY_PATH: &str = "/api/v1/lab/forget-history";
/// The path that returns the node's [`NodeStatus`].
pub const STATUS_PATH: &str = "/api/v1/lab/status";
/// The path that answers a [`SurveyRequest`].
pub const SURVEY_PATH: &str = "/api/v1/lab/survey";
/// The file in a lab's shared folder by which the lab keeps the roles from starting. It is empty, or
/// holds the log index from which they may start.
pub const HOLD_FILE: &str = ".hold-roles";
/// The longest body that is read, in bytes.
const MAX_BODY_BYTES: usize = 4096;
/// The longest [`SurveyRequest`], in bytes. It may list every link and every group.
const MAX_SURVEY_BYTES: usize = 8 << 20;

/// Cuts or restores the link to another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct CutRequest {
    /// The id of the other node.
    pub node: u32,
    /// Drop what comes from it.
    pub incoming: bool,
    /// Drop what goes to it.
    pub outgoing: bool,
    /// Only traffic through this address of the receiving node; if absent, all traffic.
    #[serde(default)]
    pub at: Option<IpAddr>,
    /// The distance to that node, on all networks; if absent, it stays as it is.
    #[serde(default)]
    pub quality: Option<LinkQuality>,
}

/// Cuts or restores the node's access to shared storage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct StorageCutRequest {
    /// Makes all disks and shares unreachable.
    pub cut: bool,
}

/// The sites, networks and witness in a node's local copy of the cluster configuration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct ConfiguredSites {
    pub version: StateVersion,
    /// The name and the site of each node that has a site.
    pub nodes: Vec<(String, String)>,
    /// The names of the networks, in the order of their numbers.
    pub networks: Vec<String>,
    /// The quorum resource.
    pub witness: Option<ConfiguredWitness>,
}

/// The resource that is the witness.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct ConfiguredWitness {
    pub id: String,
    pub name: String,
    pub resource_type: String,
}

/// What only the lab knows, and the wait whose progress it asks for.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SurveyRequest {
    pub wait: Wait,
    /// The time on the lab's clock.
    pub now: Time,
    pub machines: Vec<Machine>,
    pub faults: ActiveFaults,
}

/// The answer to a [`SurveyRequest`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SurveyResponse {
    pub progress: Progress,
    /// See [`Survey::is_at_rest`].
    pub is_at_rest: bool,
}

impl SurveyRequest {
    /// Combines this with a node's state and status; `None` if no node responds.
    #[must_use]
    pub fn answer(self, node: Option<(&ClusterState, &LocalStatus)>) -> SurveyResponse {
        let SurveyRequest { wait, now, machines, faults } = self;
        let mut machines = Machines { now, machines, faults: ActiveFaults::default() };
        let mut survey = Survey::default();
        if let Some((state, local)) = node {
            let networks = || state.config.networks.iter();
            machines.faults = faults.translate(
                |name| Some(state.find_node(name)?.id),
                |name| Some(networks().find(|network| network.name == *name)?.id),
                |name| Some(state.find_resource(name)?.id),
            );
            survey = Survey::of_node(state, local);
        }

        survey.machines = Some(machines);
        SurveyResponse { progress: wait.progress(&survey), is_at_rest: survey.is_at_rest() }
    }
}

/// The addresses of the node whose cables are pulled.
pub type Unplugged = BTreeSet<IpAddr>;

/// Where other nodes listen, by id.
pub type Addresses = BTreeMap<u32, String>;

#[derive(Clone)]
struct LabEndpointState {
    handle: NodeHandle,
    storage: StoragePath,
}

/// The lab's routes, to be merged into those of the node's API.
pub fn routes(handle: NodeHandle, storage: StoragePath) -> Router {
    Router::new()
        .route(CUT_PATH, post(cut_link))
        .route(CABLES_PATH, post(set_unplugged))
        .route(ADDRESSES_PATH, post(add_addresses))
        .route(STORAGE_PATH, post(cut_storage))
        .route(FORGET_FAILURES_PATH, post(forget_failures))
        .route(FORGET_HISTORY_PATH, post(forget_history))
        .route(SITES_PATH, get(configured_sites))
        .route(STATUS_PATH, get(status))
        .layer(DefaultBodyLimit::max(MAX_BODY_BYTES))
        .route(SURVEY_PATH, post(survey).layer(DefaultBodyLimit::max(MAX_SURVEY_BYTES)))
        .with_state(LabEndpointState { handle, storage })
}

async fn cut_link(State(state): State<LabEndpointState>, body: axum::body::Bytes) -> Response {
    match parse_body::<CutRequest>(&body) {
        Ok(cut) => {
            let link = LinkFaults { incoming_cut: cut.incoming, outgoing_cut: cut.outgoing };
            state.handle.set_link(NodeId(cut.node), cut.at, link);
            if let Some(quality) = cut.quality {
                state.handle.set_link_quality(NodeId(cut.node), quality);
            }
            StatusCode::NO_CONTENT.into_response()
        }
        Err(response) => *response,
    }
}

async fn set_unplugged(State(state): State<LabEndpointState>, body: axum::body::Bytes) -> Response {
    match parse_body::<Unplugged>(&body) {
        Ok(addresses) => {
            state.handle.set_unplugged(addresses);
            StatusCode::NO_CONTENT.into_response()
        }
        Err(response) => *response,
    }
}

/// Lets nodes whose ports have changed find each other, even without quorum.
async fn add_addresses(State(state): State<LabEndpointState>, body: axum::body::Bytes) -> Response {
    match parse_body::<Addresses>(&body) {
        Ok(addresses) => {
            for (node, address) in addresses {
                state.handle.add_peer_address(NodeId(node), address);
            }
            StatusCode::NO_CONTENT.into_response()
        }
        Err(response) => *response,
    }
}

async fn cut_storage(State(state): State<LabEndpointState>, body: axum::body::Bytes) -> Response {
    let request = match parse_body::<StorageCutRequest>(&body) {
        Ok(request) => request,
        Err(response) => return *response,
    };

    let node = state.handle.metadata();
    let mounts = NodeMounts::for_node(&node.shared_dir, &node.name);
    match state.storage.set_cut(request.cut).and_then(|()| mounts.set_cut(request.cut)) {
        Ok(_) => StatusCode::NO_CONTENT.into_response(),
        Err(error) => {
            let text = format!(
                "the storage path was not changed: {error}; check the permissions of the node's \
                 directory"
            );
            error_response(
                StatusCode::INTERNAL_SERVER_ERROR,
                win32::ERROR_ACCESS_DENIED,
                "ERROR_ACCESS_DENIED",
                &text,
            )
        }
    }
}

async fn configured_sites(
    State(state): State<LabEndpointState>,
) -> Result<Json<ConfiguredSites>, StatusCode> {
    let cluster = state.handle.state().await.map_err(|_| StatusCode::SERVICE_UNAVAILABLE)?;
    let nodes = cluster
        .nodes
        .values()
        .filter_map(|node| Some((node.config.name.clone(), cluster.site(node.id)?.to_owned())))
        .collect();
    let networks =
        cluster.networks_by_number().iter().map(|network| network.name.clone()).collect();
    let witness = cluster.chosen_quorum_resource().map(|resource| ConfiguredWitness {
        id: resource.id.to_string(),
        name: resource.config.name.clone(),
        resource_type: resource.config.type_name.clone(),
    });
    Ok(Json(ConfiguredSites { version: StateVersion::of(&cluster), nodes, networks, witness }))
}

async fn status(State(state): State<LabEndpointState>) -> Result<Json<NodeStatus>, StatusCode> {
    state.handle.read(NodeStatus::of).await.map(Json).map_err(|_| StatusCode::SERVICE_UNAVAILABLE)
}

async fn survey(State(state): State<LabEndpointState>, body: axum::body::Bytes) -> Response {
    let request = match parse_body::<SurveyRequest>(&body) {
        Ok(request) => request,
        Err(response) => return *response,
    };

    let read = |engine: &Engine, now| {
        (engine.snapshot(), LocalStatus::from_engine(engine, now, Vec::new()))
    };
    match state.handle.read(read).await {
        Ok((cluster, local)) => Json(request.answer(Some((&cluster, &local)))).into_response(),
        Err(_) => StatusCode::SERVICE_UNAVAILABLE.into_response(),
    }
}

async fn forget_failures(State(state): State<LabEndpointState>) -> StatusCode {
    match state.handle.submit(NodeCommand::ForgetFailures.into()).await {
        Ok(_) => StatusCode::NO_CONTENT,
        Err(_) => StatusCode::SERVICE_UNAVAILABLE,
    }
}

async fn forget_history(State(state): State<LabEndpointState>) -> StatusCode {
    // A node that is behind would record the last changes of the reset as new ones.
    state.handle.catch_up().await;
    state.handle.compact_records();
    StatusCode::NO_CONTENT
}

/// Parses a JSON request body; the error is the 400 response to send.
fn parse_body<T: DeserializeOwned>(body: &[u8]) -> Result<T, Box<Response>> {
    serde_json::from_slice(body).map_err(|error| {
        let text = format!("invalid request: {error}");
        Box::new(error_response(
            StatusCode::BAD_REQUEST,
            win32::ERROR_INVALID_DATA,
            "ERROR_INVALID_DATA",
            &text,
        ))
    })
}

/// An error response in the format of the REST API.
fn error_response(status: StatusCode, code: u32, name: &str, message: &str) -> Response {
    let body = serde_json::json!({
        "Error": { "Code": code, "Name": name, "Message": message, "Facts": {} }
    });
    (status, Json(body)).into_response()
}
