//! `/nodes`: pause, drain, resume, stop, evict, clear a quarantine.

use std::time::Duration;

use axum::extract::State;
use axum::http::Uri;
use axum::response::{IntoResponse, Response};
use wolfden_api::codes::win32;
use wolfden_api::{DrainMode, NodeId, NodeRef, Operation, Refusal};
use wolfden_engine::state::NodeState;
use wolfden_view::request::{PREFIX, Pause, Resume};
use wolfden_view::{Accepted, ChangeTarget, NodeView, lookup};

use crate::http::error::ApiResult;
use crate::rest::Api;
use crate::rest::change_plan::{AcceptedResponse, ChangePlan};
use crate::rest::extract::{Empty, JsonBody, PathParams, QueryParams, WaitQuery};
use crate::rest::forward::{Hop, PeerRequest};
use crate::rest::route::{Consistency, Method, Route, change_route, get_route, list_route, route};

pub(in crate::rest) fn routes() -> Vec<Route> {
    vec![
        list_route("/nodes", "All nodes", NodeView::all),
        get_route("/nodes/{node}", "One node", |context, [name]| {
            lookup::node(context.state, name).map(|node| NodeView::new(context, node))
        }),
        change_route(
            Method::Delete,
            "/nodes/{node}",
            "Evicts a node",
            |state, [name], Empty {}| {
                let node = lookup::node(state, name)?.id;
                Ok(ChangePlan::new(
                    Operation::EvictNode { node: node.into() },
                    ChangeTarget::Node(node),
                ))
            },
        ),
        change_route(
            Method::Post,
            "/nodes/{node}/pause",
            "Pauses a node, and optionally drains it",
            |state, [name], body: Pause| {
                let node = lookup::node(state, name)?.id;
                if body.force_drain && !body.drain {
                    let text = "ForceDrain applies to a drain only. Set Drain too.";
                    return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text));
                }

                let operation = Operation::PauseNode {
                    node: node.into(),
                    drain: DrainMode::from_switches(body.drain, body.force_drain),
                    target: body.target.map(NodeRef::Name),
                };
                Ok(ChangePlan::new(operation, ChangeTarget::Node(node)))
            },
        ),
        change_route(
            Method::Post,
            "/nodes/{node}/resume",
            "Resumes a node",
            |state, [name], body: Resume| {
                let node = lookup::node(state, name)?.id;
                let failback = body.failback.into();
                Ok(ChangePlan::new(
                    Operation::ResumeNode { node: node.into(), failback },
                    ChangeTarget::Node(node),
                ))
            },
        ),
        change_route(
            Method::Post,
            "/nodes/{node}/clear-quarantine",
            "Ends the quarantine of a node",
            |state, [name], Empty {}| {
                let node = lookup::node(state, name)?.id;
                Ok(ChangePlan::new(
                    Operation::ClearQuarantine { node: node.into() },
                    ChangeTarget::Node(node),
                ))
            },
        ),
        // A node can be stopped even without quorum.
        route(
            Method::Post,
            "/nodes/{node}/stop",
            "Stops a node's Cluster service cleanly; wait= waits until the node is down, unless it \
             is handling the request",
            Consistency::Local,
            stop,
        ),
    ]
}

/// Stops the service of a node. A request for another node is forwarded, because only a node itself
/// can stop gracefully.
async fn stop(
    State(api): State<Api>,
    PathParams(name): PathParams<String>,
    QueryParams(query): QueryParams<WaitQuery>,
    hop: Hop,
    JsonBody(Empty {}): JsonBody<Empty>,
) -> ApiResult<Response> {
    stop_service(&api, &name, query.seconds()?, hop).await
}

pub(super) async fn stop_service(
    api: &Api,
    name: &str,
    wait: Option<u32>,
    hop: Hop,
) -> ApiResult<Response> {
    let node =
        api.read_state(move |context| lookup::node(context.state, name).map(|n| n.id)).await??;
    if node != api.backend.node_info().node {
        let uri: Uri =
            format!("{PREFIX}/nodes/{node}/stop").parse().expect("a node id is a number");
        let request =
            PeerRequest { to: node, hop, method: axum::http::Method::POST, uri: &uri, body: None };
        let response = api.forward(request).await?;
        return Ok(match wait {
            Some(seconds) if response.status().is_success() => {
                AcceptedResponse(wait_until_down(api, node, seconds).await).into_response()
            }
            _ => response,
        });
    }

    // A forwarded request names the node by its id.
    let name = api.backend.node_info().name;
    let mut accepted = api.wait_settled(ChangeTarget::Node(node), None).await;
    api.backend.stop();
    accepted.pending = true;
    accepted.note = Some(format!("The Cluster service on {name} releases its roles, then stops."));
    Ok(AcceptedResponse(accepted).into_response())
}

/// The state of another node once it is down, or after `seconds`.
async fn wait_until_down(api: &Api, node: NodeId, seconds: u32) -> Accepted {
    let is_up = || {
        api.read_state(move |context| {
            context.state.nodes.get(&node).is_some_and(|node| node.state != NodeState::Down)
        })
    };
    let mut changes = api.backend.changed();
    let until_down = async {
        while is_up().await == Ok(true) {
            if changes.changed().await.is_err() {
                break;
            }
        }
    };
    let timed_out =
        tokio::time::timeout(Duration::from_secs(seconds.into()), until_down).await.is_err();

    let pending = is_up().await != Ok(false);
    Accepted {
        pending,
        timed_out: timed_out && pending,
        ..api.wait_settled(ChangeTarget::Node(node), None).await
    }
}
