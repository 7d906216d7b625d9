//! `/configuration`. A node exports and applies the cluster's part of a document, and the lab adds
//! its own part.

use std::sync::Arc;

use axum::Json;
use axum::body::{Body, Bytes, to_bytes};
use axum::extract::{Request, State};
use axum::http::header;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use wolfden_api::Refusal;
use wolfden_api::built_in_types::Class;
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_client::rest;
use wolfden_config::{Document, Format, Plan, Setting};
use wolfden_engine::state::ClusterState;
use wolfden_node::cloud_settings::LAB_ENDPOINT;
use wolfden_server::http;
use wolfden_server::http::error::ApiResult;
use wolfden_server::rest::QueryParams;
use wolfden_server::rest::handlers::configuration::{ApplyQuery, respond_without_change};
use wolfden_view::ConfigurationView;
use wolfden_view::request::CloudWitness;
use wolfden_view::simulation::decode_state;

use crate::description::use_own_cloud_server;
use crate::documents::apply::SETTLE_SECONDS;
use crate::documents::{references, surroundings};
use crate::error::LabError;
use crate::nodes::configuration;
use crate::routes::proxy;
use crate::state::LabState;

/// The longest response of a node that is read, in bytes.
const MAX_RESPONSE_BYTES: usize = 256 << 20;

/// `GET /configuration`
pub(crate) async fn export(
    State(lab): State<Arc<LabState>>,
    mut request: Request,
) -> ApiResult<Response> {
    request.headers_mut().remove(header::ACCEPT_ENCODING);
    let response = proxy::forward(State(Arc::clone(&lab)), request).await;
    if !response.status().is_success() {
        return Ok(response);
    }
    let (mut parts, body) = response.into_parts();
    let bytes = read(body).await?;
    configuration::refresh_sites(&lab).await;

    // A script or a client may contain a secret, which a read-only token must not reveal.
    let may_read_files = !http::is_serving_reader();
    let text = on_other_thread(move || {
        let text = String::from_utf8_lossy(&bytes);
        let Ok(mut document) = Document::parse(&text) else { return Ok(text.into_owned()) };
        references::contract(&lab, &mut document)?;
        surroundings::describe(&lab, &mut document);
        if may_read_files {
            surroundings::embed_scripts(&lab, &mut document);
        } else {
            document.client = None;
        }
        Ok(document.to_text(Format::detect(&text)))
    });
    let text = text.await.map_err(LabError::into_refusal)?;
    parts.headers.remove(header::CONTENT_LENGTH);
    Ok(Response::from_parts(parts, Body::from(text)))
}

/// `PUT /configuration`
pub(crate) async fn apply(
    State(lab): State<Arc<LabState>>,
    QueryParams(ApplyQuery { dry_run: is_dry_run, exact }): QueryParams<ApplyQuery>,
    mut parts: Parts,
    body: Bytes,
) -> ApiResult<Response> {
    parts.headers.remove(header::ACCEPT_ENCODING);
    parts.headers.remove(header::CONTENT_LENGTH);
    let send = |parts: Parts, body: Bytes| {
        proxy::forward(State(Arc::clone(&lab)), Request::from_parts(parts, Body::from(body)))
    };

    let text = body.clone();
    let parsed = on_other_thread(move || {
        let document = Document::parse(&wolfden_text::decode(&text).ok()?).ok()?;
        document.problems().is_empty().then_some(document)
    });
    // The node reports what is wrong with a malformed document.
    let Some(mut document) = parsed.await else { return Ok(send(parts, body).await) };

    let state = current_state(&lab, is_dry_run).await?;
    wolfden_import::use_stand_ins(&mut document);
    document.complete_for(&state);
    let new_witnesses = use_own_cloud_servers(&state, &mut document);
    let mut problems = document.unknown_names(Some(&state));
    let mut for_node = document.clone();
    for_node.remove_surroundings();
    if problems.is_empty() {
        let expanded = references::expand(&lab, &mut for_node, is_dry_run).await;
        expanded.map_err(LabError::into_refusal)?;
        problems = for_node.unfilled_references("write the path instead");
    }
    if !problems.is_empty() {
        return respond_without_change(&Plan { problems, ..Plan::default() }, is_dry_run);
    }
    let body = Bytes::from(on_other_thread(move || for_node.to_text(Format::Json)).await);

    // A script must exist before its resource starts, but a refused document changes nothing.
    let differences = surroundings::differences(&lab, &document, exact);
    let mut planned = None;
    if !is_dry_run && (!differences.is_empty() || !new_witnesses.is_empty()) {
        let mut trial = parts.clone();
        let uri = format!("{}?dry_run=true&exact={exact}", parts.uri.path());
        trial.uri = uri.parse().expect("the path was part of a URI");
        let response = send(trial, body.clone()).await;
        if !response.status().is_success() {
            return Ok(response);
        }
        let plan = read_view(response).await?;
        if plan.problems.is_empty() {
            surroundings::create_disks_and_files(&lab, &document.lab)?;
            create_cloud_witnesses(&lab, &new_witnesses).await?;
            planned = Some(plan.differences);
        }
    }

    let response = send(parts, body).await;
    if !response.status().is_success() {
        return Ok(response);
    }
    let mut view = read_view(response).await?;
    let has_withdrawn_parts = !document.withdrawn_from_cluster().is_empty();
    if view.accepted && (!differences.is_empty() || has_withdrawn_parts) {
        surroundings::set_client(&lab, &document, exact)?;
        surroundings::set_sites(&lab, &document, exact).await?;
    }
    view.differences = planned.unwrap_or(view.differences);
    view.differences.extend(differences);
    view.left_out.extend(surroundings::left_out(&lab, &document.lab));
    Ok(Json(view).into_response())
}

/// The state for which a document is completed. Only a dry run can do with a stale one.
async fn current_state(lab: &LabState, is_dry_run: bool) -> Result<ClusterState, Refusal> {
    let cluster = lab.rest.clone().with_consistent_reads(!is_dry_run);
    let copy = cluster.simulation_state().await.map_err(to_refusal)?;
    on_other_thread(move || decode_state(&copy.state)).await
}

/// Points cloud witnesses at the lab's own server, because a document has no key for another account.
/// An existing witness keeps any other server. Returns the witnesses that the cluster lacks.
fn use_own_cloud_servers(state: &ClusterState, document: &mut Document) -> Vec<CloudWitness> {
    let mut new_witnesses = Vec::new();
    let resources = document.groups.iter_mut().flat_map(|group| &mut group.resources);
    for witness in resources.filter(|resource| resource.class() == Class::CloudWitness) {
        let Some(existing) = state.find_resource(&witness.name) else {
            use_own_cloud_server(witness);
            let arbitration_delay_ms = match witness.parameters.get("ArbitrationDelayMs") {
                Some(Setting::Number(delay_ms)) => u32::try_from(*delay_ms).ok(),
                Some(_) | None => None,
            };
            let name = Some(witness.name.clone());
            new_witnesses.push(CloudWitness { name, arbitration_delay_ms, ..Default::default() });
            continue;
        };
        let key = Object::Resource(existing.id).parameters_key();
        if state.hive.sz(&key, "EndPointInfo").is_some_and(|endpoint| endpoint == LAB_ENDPOINT) {
            use_own_cloud_server(witness);
        }
    }
    new_witnesses
}

/// These resources are created by the route that stores the key of the lab's server.
async fn create_cloud_witnesses(lab: &LabState, witnesses: &[CloudWitness]) -> Result<(), Refusal> {
    for witness in witnesses {
        lab.rest.put_cloud_witness(witness).wait(SETTLE_SECONDS).await.map_err(to_refusal)?;
    }
    Ok(())
}

fn to_refusal(error: rest::Error) -> Refusal {
    match error {
        rest::Error::Refused(refusal) => Refusal::new(refusal.code, refusal.message),
        other => Refusal::new(win32::ERROR_CLUSTER_NODE_DOWN, other.to_string()),
    }
}

async fn read_view(response: Response) -> Result<ConfigurationView, Refusal> {
    serde_json::from_slice(&read(response.into_body()).await?)
        .map_err(|error| Refusal::new(win32::ERROR_INVALID_DATA, error.to_string()))
}

async fn read(body: Body) -> Result<Bytes, Refusal> {
    to_bytes(body, MAX_RESPONSE_BYTES).await.map_err(|_| {
        let text = "The connection to the node was lost during its response. Try again.";
        Refusal::new(win32::ERROR_CLUSTER_NODE_DOWN, text)
    })
}

/// A large document would keep the lab's only thread from its nodes for too long.
async fn on_other_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    let result = tokio::task::spawn_blocking(work).await;
    result.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
}
