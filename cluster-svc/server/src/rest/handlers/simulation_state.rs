//! `/simulations/state`: the starting point for a simulation of this cluster. It consists of the
//! replicated state, the active faults and the measured durations of resource calls. The responding
//! node collects the parts that are not replicated from the other nodes.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::{Method, Uri};
use axum::response::{IntoResponse, Response};
use futures_util::future::join_all;
use resmon::protocol::TraceKind;
use wolfden_api::EntryPointKind;
use wolfden_api::codes::win32;
use wolfden_engine::state::{Node, NodeState};
use wolfden_node::monitors::traces::StoredRecord;
use wolfden_view::ViewContext;
use wolfden_view::request::PREFIX;
use wolfden_view::simulation::{Conditions, NodeReport, SimulationState, measure_calls};

use super::entry_points::fault_view;
use super::events_and_log::notices_after;
use crate::http::error::ApiResult;
use crate::http::large_responses;
use crate::requests::backend::NodeSnapshot;
use crate::rest::extract::{Empty, QueryParams};
use crate::rest::forward::{Hop, PeerRequest};
use crate::rest::{Api, OBJECT_BYTES, bytes_response, to_json_bytes};

/// How long another node may take to respond.
const PEER_TIMEOUT: Duration = Duration::from_secs(2);

/// Another node gets this node's [`NodeReport`]; a client gets a [`SimulationState`].
pub(in crate::rest) async fn show(
    State(api): State<Api>,
    QueryParams(Empty {}): QueryParams<Empty>,
    hop: Hop,
) -> ApiResult<Response> {
    let NodeSnapshot { state, status } = api.backend.snapshot().await?;
    let node_info = api.backend.node_info();
    let peers = api.backend.peers();
    let context =
        ViewContext { state: &state, local: &status, node_info: &node_info, peers: &peers };

    let measured = measure_calls(
        &state,
        notices_after(&*api.backend, None).iter().map(|(_, notice)| &**notice),
    );

    let mut local_report = NodeReport::new(context);
    for resource in state.resources.values() {
        let name = &resource.config.name;
        // If the notices do not show how long Online takes, fall back to this node's trace.
        if measured.get(name).is_none_or(|timings| timings.online_ms.is_empty()) {
            let (records, _revision) = api.backend.trace(resource.id, 0);
            if let Some(ms) = traced_online_ms(&records) {
                local_report.resources.entry(name.clone()).or_default().online_ms.push(ms);
            }
        }
    }
    for fault in api.backend.faults(None).await? {
        let entry = local_report.resources.entry(state.resource_name(fault.resource)).or_default();
        entry.faults.push(fault_view(fault, &node_info.name));
    }

    if hop.is_forwarded() {
        return Ok(Json(local_report).into_response());
    }

    let mut reports = peer_reports(&api, context, &local_report).await;
    reports.insert(node_info.name.clone(), local_report);
    let conditions = Conditions::from_reports(context, &reports, measured);

    // The factor allows for the encoded state, its Base64 form, and the JSON that contains it.
    let estimated_bytes = 4 * (state.hive.bytes() + state.resources.len() * OBJECT_BYTES);
    let write = move || to_json_bytes(&SimulationState::new(&state, conditions));
    Ok(bytes_response("application/json", large_responses::build(estimated_bytes, write).await?))
}

/// The reports of the other nodes that respond. In a lab, nodes that are down or out of contact are
/// skipped, because the lab supplies the information about them.
async fn peer_reports(
    api: &Api,
    context: ViewContext<'_>,
    local_report: &NodeReport,
) -> BTreeMap<String, NodeReport> {
    let uri: Uri = format!("{PREFIX}/simulations/state?consistent=false")
        .parse()
        .expect("it is a valid address");
    let should_query = |node: &&Node| {
        let is_in_contact =
            node.state == NodeState::Up && local_report.hears.contains(&node.config.name);
        node.id != context.node_info.node
            && (is_in_contact || !context.node_info.lab)
            && context.peers.contains_key(&node.id)
    };

    let mut requests = Vec::new();
    for node in context.state.nodes.values().filter(should_query) {
        let name = node.config.name.clone();
        let request = PeerRequest {
            to: node.id,
            hop: Hop::first(),
            method: Method::GET,
            uri: &uri,
            body: None,
        };
        requests.push(async move {
            let response =
                tokio::time::timeout(PEER_TIMEOUT, api.forward_json(request)).await.ok()?.ok()?;
            Some((name, serde_json::from_value::<NodeReport>(response).ok()?))
        });
    }
    join_all(requests).await.into_iter().flatten().collect()
}

/// How long the last successful Online in a trace took, until it returned or reported that the
/// resource is online.
fn traced_online_ms(records: &[StoredRecord]) -> Option<u64> {
    let mut called_us = None;
    let mut duration_us = None;
    for StoredRecord { record, .. } in
        records.iter().filter(|stored| stored.record.name == EntryPointKind::Online.name())
    {
        if record.kind == TraceKind::EntryPoint {
            called_us = Some(record.start_us);
            let success = record
                .outcome
                .as_ref()
                .filter(|outcome| outcome.code == Some(win32::ERROR_SUCCESS));
            if let Some(outcome) = success {
                duration_us = Some(outcome.duration_us);
            }
        } else if record.kind == TraceKind::Status
            && let Some(called_us) = called_us.take()
        {
            duration_us = Some(record.start_us.saturating_sub(called_us));
        }
    }
    duration_us.map(|us| us / 1_000)
}
