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
use wolfden_api::rpc::Kind;
use wolfden_config::{Document, Format};
use wolfden_node::cloud_settings::LAB_ENDPOINT;
use wolfden_server::http;
use wolfden_server::http::error::ApiResult;
use wolfden_view::ConfigurationView;

use crate::description::{check_lab_section, use_own_cloud_server};
use crate::documents::{references, surroundings};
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
        let Ok(mut document) = Document::parse(&text) else { return text.into_owned() };
        references::contract(&lab, &mut document);
        surroundings::describe(&lab, &mut document);
        if may_read_files {
            surroundings::embed_scripts(&lab, &mut document);
        } else {
            document.client = None;
        }
        document.to_text(Format::detect(&text))
    });
    parts.headers.remove(header::CONTENT_LENGTH);
    Ok(Response::from_parts(parts, Body::from(text.await)))
}

/// `PUT /configuration`
pub(crate) async fn apply(
    State(lab): State<Arc<LabState>>,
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
        let document = Document::parse(std::str::from_utf8(&text).ok()?).ok()?;
        document.problems().is_empty().then_some(document)
    });
    // The node reports what is wrong with a malformed document.
    let Some(document) = parsed.await else { return Ok(send(parts, body).await) };
    if let Some(problem) = check_lab_section(&document).first() {
        return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, problem.to_string()).into());
    }

    let has_flag = |name: &str| {
        let mut pairs = parts.uri.query().unwrap_or_default().split('&');
        pairs.any(|pair| pair.split_once('=') == Some((name, "true")))
    };
    let is_dry_run = has_flag("dry_run");
    let exact = has_flag("exact");

    let mut for_node = document.clone();
    for_node.remove_surroundings();
    for_node.use_stand_ins();
    keep_own_cloud_server(&lab, &mut for_node).await;
    references::expand(&lab, &mut for_node, is_dry_run).await.map_err(|error| {
        Refusal::new(win32::ERROR_ACCESS_DENIED, format!("the lab cannot save its ports: {error}"))
    })?;
    let body = Bytes::from(on_other_thread(move || for_node.to_text(Format::Json)).await);

    let differences = surroundings::differences(&lab, &document, exact);
    if !differences.is_empty() && !is_dry_run {
        // A script must exist before its resource starts, but a refused document changes nothing.
        let mut trial = parts.clone();
        let uri = format!("{}?dry_run=true&exact={exact}", parts.uri.path());
        trial.uri = uri.parse().expect("the path was part of a URI");
        let plan = read(send(trial, body.clone()).await.into_body()).await?;
        if serde_json::from_slice::<ConfigurationView>(&plan)
            .is_ok_and(|plan| plan.problems.is_empty())
        {
            surroundings::create_disks_and_files(&lab, &document.lab)?;
        }
    }

    let response = send(parts, body).await;
    if differences.is_empty() || !response.status().is_success() {
        return Ok(response);
    }
    let mut view: ConfigurationView = serde_json::from_slice(&read(response.into_body()).await?)
        .map_err(|error| Refusal::new(win32::ERROR_INVALID_DATA, error.to_string()))?;
    if view.accepted {
        surroundings::set_client(&lab, &document, exact)?;
        surroundings::set_sites(&lab, &document, exact).await?;
    }
    view.differences.extend(differences);
    Ok(Json(view).into_response())
}

/// A witness that uses the lab's server keeps it, because a document has no key for another account.
async fn keep_own_cloud_server(lab: &LabState, document: &mut Document) {
    let resources = document.groups.iter_mut().flat_map(|group| &mut group.resources);
    for witness in resources.filter(|resource| resource.class() == Class::CloudWitness) {
        let current = lab.rest.parameters(Kind::Resource, &witness.name).await.unwrap_or_default();
        if current.get("EndPointInfo").is_some_and(|endpoint| endpoint.value == LAB_ENDPOINT) {
            use_own_cloud_server(witness);
        }
    }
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
