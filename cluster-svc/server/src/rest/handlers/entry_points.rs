//! `/resources/{resource}/health-check` and `/faults`: calling an entry point, and injecting faults
//! into one.
//!
//! Faults are not part of the replicated state. Each node keeps its own faults until its service
//! stops, and the responding node forwards a request to all other nodes.

use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http;
use resapi_sys_mock::host::{GET_HEALTH_CHECK_STATE, HealthCheckState};
use resmon::protocol::{
    CALL_IS_ALIVE, CALL_LOOKS_ALIVE, FAULT_ENTRY_POINTS, FaultChange, InjectedFault,
};
use wolfden_api::codes::win32;
use wolfden_api::names::same;
use wolfden_api::object::Object;
use wolfden_api::{EntryPointKind, Guid, Refusal};
use wolfden_view::trace::{EntryPointFault, FaultsView, HealthCheck, HealthCheckView};
use wolfden_view::{ViewContext, code_name, lookup};

use super::trace::resource_uri;
use crate::http::error::ApiResult;
use crate::rest::Api;
use crate::rest::extract::{Empty, JsonBody, PathParams, QueryParams};
use crate::rest::forward::Hop;
use crate::rest::route::{Consistency, Method, Route, route};

/// How long another node may take to respond.
const PEER_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the result of a slow health check is awaited, and how often the library is asked for it.
const SLOW_CHECK_TIMEOUT: Duration = Duration::from_secs(20);
const SLOW_CHECK_INTERVAL: Duration = Duration::from_millis(50);

pub(in crate::rest) fn routes() -> Vec<Route> {
    let faults = "/resources/{resource}/faults";
    let check_summary = "Calls LooksAlive or IsAlive now; the cluster acts on the result";
    vec![
        route(
            Method::Post,
            "/resources/{resource}/health-check",
            check_summary,
            Consistency::Required,
            check_health,
        )
        .with_body::<HealthCheck>()
        .with_response::<HealthCheckView>(),
        route(
            Method::Get,
            faults,
            "Faults injected into the resource's entry points",
            Consistency::Local,
            list,
        )
        .with_response::<FaultsView>(),
        route(
            Method::Post,
            faults,
            "Injects a fault into an entry point; only in a lab",
            Consistency::Local,
            inject,
        )
        .with_body::<EntryPointFault>()
        .with_response::<FaultsView>(),
        route(
            Method::Delete,
            faults,
            "Clears the resource's injected faults and unblocks the calls that they hold",
            Consistency::Local,
            clear,
        )
        .with_response::<FaultsView>(),
    ]
}

async fn check_health(
    State(api): State<Api>,
    PathParams(name): PathParams<String>,
    QueryParams(Empty {}): QueryParams<Empty>,
    hop: Hop,
    JsonBody(body): JsonBody<HealthCheck>,
) -> ApiResult<Json<HealthCheckView>> {
    let entry_point = find_entry_point(
        &body.entry_point,
        &[EntryPointKind::LooksAlive, EntryPointKind::IsAlive],
    )?;
    let code =
        if entry_point == EntryPointKind::IsAlive { CALL_IS_ALIVE } else { CALL_LOOKS_ALIVE };
    let resource = api.resource_of_request(&name, hop).await?;
    let reply = api.control(&Object::Resource(resource), code, Vec::new(), hop).await?;

    let text = match reply.code {
        win32::ERROR_SUCCESS => {
            let has_returned_true = reply.output.iter().any(|byte| *byte != 0);
            let result = has_returned_true && passes_slow_check(&api, &name, resource, hop).await?;
            return Ok(Json(HealthCheckView { entry_point, result }));
        }
        win32::ERROR_RESOURCE_NOT_ONLINE => {
            format!(
                "'{name}' is not online, and {entry_point} is called only while it is. Bring it \
                 online first."
            )
        }
        other => {
            format!("{entry_point} of '{name}' was not called ({}). Try again.", code_name(other))
        }
    };
    Err(Refusal::new(reply.code, text).into())
}

/// Waits for a check that the library has left to a thread, and returns its result. A library that
/// does not report such checks passes.
async fn passes_slow_check(api: &Api, name: &str, resource: Guid, hop: Hop) -> ApiResult<bool> {
    let deadline = tokio::time::Instant::now() + SLOW_CHECK_TIMEOUT;
    while tokio::time::Instant::now() < deadline {
        let reply = api
            .control(&Object::Resource(resource), GET_HEALTH_CHECK_STATE, Vec::new(), hop)
            .await?;
        match HealthCheckState::decode(&reply.output) {
            Some(HealthCheckState::Running) => tokio::time::sleep(SLOW_CHECK_INTERVAL).await,
            Some(HealthCheckState::Failed) => return Ok(false),
            Some(HealthCheckState::Passed) | None => return Ok(true),
        }
    }

    let text = format!(
        "The health check of '{name}' has no result after {} seconds, and is still running. The \
         resource fails if the check exceeds its DeadlockTimeout.",
        SLOW_CHECK_TIMEOUT.as_secs()
    );
    Err(Refusal::new(win32::ERROR_TIMEOUT, text).into())
}

async fn list(
    State(api): State<Api>,
    PathParams(name): PathParams<String>,
    QueryParams(Empty {}): QueryParams<Empty>,
    hop: Hop,
) -> ApiResult<Json<FaultsView>> {
    let resource = api.resource_of_request(&name, hop).await?;
    on_all_nodes(&api, resource, None, http::Method::GET, None, hop).await
}

async fn clear(
    State(api): State<Api>,
    PathParams(name): PathParams<String>,
    QueryParams(Empty {}): QueryParams<Empty>,
    hop: Hop,
) -> ApiResult<Json<FaultsView>> {
    let resource = api.resource_of_request(&name, hop).await?;
    on_all_nodes(
        &api,
        resource,
        Some(FaultChange::Clear { resource }),
        http::Method::DELETE,
        None,
        hop,
    )
    .await
}

async fn inject(
    State(api): State<Api>,
    PathParams(name): PathParams<String>,
    QueryParams(Empty {}): QueryParams<Empty>,
    hop: Hop,
    JsonBody(body): JsonBody<EntryPointFault>,
) -> ApiResult<Json<FaultsView>> {
    let resource = api.resource_of_request(&name, hop).await?;
    let entry_point = find_entry_point(&body.entry_point, &FAULT_ENTRY_POINTS)?;
    let fault =
        InjectedFault { resource, entry_point, fault: body.to_fault()?, is_once: body.once };

    let this_node = api.backend.node_info();
    if !this_node.lab {
        let text = "Faults are injected only in a lab, since they can make a resource run twice. \
            Start one with `cluster up`.";
        return Err(Refusal::new(win32::ERROR_NOT_SUPPORTED, text).into());
    }

    let find_nodes = |context: ViewContext<'_>| {
        let ids =
            body.nodes.iter().map(|node| lookup::node(context.state, node).map(|node| node.id));
        ids.collect::<Result<Vec<_>, Refusal>>()
    };
    let nodes = api.read_state(find_nodes).await??;
    let applies_here = nodes.is_empty() || nodes.contains(&this_node.node);
    let change = applies_here.then_some(FaultChange::Inject(fault));
    on_all_nodes(&api, resource, change, http::Method::POST, serde_json::to_value(&body).ok(), hop)
        .await
}

/// Applies `change` here, sends the request to the other nodes, and merges the faults that each has
/// afterwards.
async fn on_all_nodes(
    api: &Api,
    resource: Guid,
    change: Option<FaultChange>,
    method: http::Method,
    body: Option<serde_json::Value>,
    hop: Hop,
) -> ApiResult<Json<FaultsView>> {
    let node = api.backend.node_info().name;
    let local =
        api.backend.faults(change).await?.into_iter().filter(|fault| fault.resource == resource);
    let mut view = FaultsView {
        faults: local.map(|fault| fault_view(fault, &node)).collect(),
        silent: Vec::new(),
    };

    let uri = resource_uri(resource, "faults");
    for (node, response) in
        api.send_to_peers::<FaultsView>(hop, method, &uri, body.as_ref(), PEER_TIMEOUT).await?
    {
        match response {
            Some(response) => {
                for fault in response.faults {
                    merge(&mut view.faults, fault);
                }
            }
            None => view.silent.push(node),
        }
    }
    Ok(Json(view))
}

/// Adds a fault to the list. If the same fault is already listed for other nodes, extends that
/// entry's nodes instead.
fn merge(faults: &mut Vec<EntryPointFault>, new: EntryPointFault) {
    let is_same_except_nodes =
        |old: &EntryPointFault| *old == EntryPointFault { nodes: old.nodes.clone(), ..new.clone() };
    match faults.iter_mut().find(|old| is_same_except_nodes(old)) {
        Some(old) => {
            old.nodes.extend(new.nodes);
            old.nodes.sort();
        }
        None => faults.push(new),
    }
}

/// Finds one of the `allowed` entry points, ignoring case.
fn find_entry_point(name: &str, allowed: &[EntryPointKind]) -> Result<EntryPointKind, Refusal> {
    allowed.iter().copied().find(|candidate| same(candidate.name(), name)).ok_or_else(|| {
        let names: Vec<&str> = allowed.iter().map(|entry| entry.name()).collect();
        let text = format!("'{name}' is not one of these entry points: {}.", names.join(", "));
        Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("EntryPoint", name)
    })
}

pub(super) fn fault_view(injected: InjectedFault, node: &str) -> EntryPointFault {
    let InjectedFault { entry_point, fault, is_once, .. } = injected;
    EntryPointFault::new(entry_point, fault, is_once, vec![node.to_owned()])
}
