//! `/nodes`: pause, drain, resume, stop, evict, clear a quarantine.

use std::time::Duration;

use axum::extract::State;
use axum::http::Uri;
use axum::response::{IntoResponse, Response};
use serde::Deserialize;
use wolfden_api::codes::win32;
use wolfden_api::{DrainMode, NodeRef, Operation, Refusal};
use wolfden_engine::quorum::{QuorumStatus, WitnessAccess, quorum_status, rebalance};
use wolfden_engine::state::ClusterState;
use wolfden_view::request::{PREFIX, Pause, Resume};
use wolfden_view::wait::{Goal, Wait};
use wolfden_view::{Accepted, ChangeTarget, NodeView, QuorumView, ViewContext, lookup};

use crate::http::error::ApiResult;
use crate::rest::Api;
use crate::rest::change_plan::{AcceptedResponse, ChangePlan};
use crate::rest::extract::{Empty, JsonBody, PathParams, QueryParams, WaitQuery};
use crate::rest::forward::{Hop, PeerRequest};
use crate::rest::route::{Consistency, Method, Route, change_route, get_route, list_route, route};

/// How long a stop waits for the newest votes, which a node without quorum never receives.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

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
                    Operation::EvictNode { node: node.into() }))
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
                Ok(ChangePlan::new(operation))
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
                    Operation::ResumeNode { node: node.into(), failback }))
            },
        ),
        change_route(
            Method::Post,
            "/nodes/{node}/clear-quarantine",
            "Ends the quarantine of a node",
            |state, [name], Empty {}| {
                let node = lookup::node(state, name)?.id;
                Ok(ChangePlan::new(
                    Operation::ClearQuarantine { node: node.into() }))
            },
        ),
        // A node can be stopped even without quorum.
        route(
            Method::Post,
            "/nodes/{node}/stop",
            "Stops a node's Cluster service cleanly; outside a lab, wait= does not wait if that node \
             is handling the request",
            Consistency::Local,
            stop,
        )
        .with_body::<StopNode>(),
    ]
}

/// How to stop a node.
#[derive(Default, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(default, deny_unknown_fields, rename_all = "PascalCase")]
struct StopNode {
    /// Refuse with error 5048 if the cluster has quorum and would lose it.
    keep_quorum: bool,
}

/// Stops the service of a node. A request for another node is forwarded, because only a node itself
/// can stop gracefully.
async fn stop(
    State(api): State<Api>,
    PathParams(name): PathParams<String>,
    QueryParams(query): QueryParams<WaitQuery>,
    hop: Hop,
    JsonBody(body): JsonBody<StopNode>,
) -> ApiResult<Response> {
    if body.keep_quorum {
        api.catch_up(CATCH_UP_TIMEOUT).await;
        api.read_state(|context| check_quorum_is_kept(context, &name)).await??;
    }
    stop_service(&api, &name, query.seconds()?, hop).await
}

/// Refuses a graceful stop that would end quorum. CLUSCTL_CLUSTER_CHECK_VOTER_DOWN cannot decide
/// this, because it describes a sudden loss, in which the node does not hand over its vote.
fn check_quorum_is_kept(context: ViewContext<'_>, name: &str) -> Result<(), Refusal> {
    let ViewContext { state, local, .. } = context;
    let node = lookup::node(state, name)?;
    if !local.quorate {
        return Ok(());
    }

    let remaining = state.up_nodes().into_iter().filter(|id| *id != node.id).collect();
    let has_witness = QuorumView::new(context).witness.is_some_and(|witness| witness.healthy);
    // The node that has forced quorum keeps the only vote.
    let votes = if state.quorum.forced_by.is_some() {
        state.votes_in_force()
    } else {
        rebalance(&state.votes(), &remaining, has_witness)
    };
    let witness = if has_witness { WitnessAccess::Reachable } else { WitnessAccess::Unreachable };
    if quorum_status(&votes, &remaining, witness) != QuorumStatus::Lost {
        return Ok(());
    }

    let name = &node.config.name;
    let text = format!(
        "Node '{name}' was not stopped, because the cluster would lose quorum. Start another node, \
         add a witness, or stop the whole cluster."
    );
    Err(Refusal::new(win32::ERROR_CLUSTER_INVALID_REQUEST, text).with_fact("Node", name))
}

pub(super) async fn stop_service(
    api: &Api,
    name: &str,
    seconds: Option<u32>,
    hop: Hop,
) -> ApiResult<Response> {
    let node =
        api.read_state(move |context| lookup::node(context.state, name).map(|n| n.id)).await??;
    let describe = |state: &ClusterState| Wait {
        goal: Goal::Stopped,
        ..Wait::for_target(ChangeTarget::Node(node), state)
    };
    let waiter = api.begin_wait(seconds, describe).await?;

    if node != api.backend.node_info().node {
        let uri: Uri =
            format!("{PREFIX}/nodes/{node}/stop").parse().expect("a node id is a number");
        let request =
            PeerRequest { to: node, hop, method: axum::http::Method::POST, uri: &uri, body: None };
        let response = api.forward(request).await?;
        if seconds.is_none() || !response.status().is_success() {
            return Ok(response);
        }
        return Ok(AcceptedResponse(api.finish(&waiter).await).into_response());
    }

    let accepted = api.finish(&waiter.without_waiting()).await;
    api.backend.stop();

    // A forwarded request names the node by its id.
    let name = api.backend.node_info().name;
    let note = format!("The Cluster service on {name} releases its roles, then stops.");
    Ok(AcceptedResponse(Accepted { pending: true, note: Some(note), ..accepted }).into_response())
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wolfden_api::NodeId;
    use wolfden_api::object::Object;
    use wolfden_api::registry::Value;
    use wolfden_engine::state::NodeCommand;

    use super::*;
    use crate::fake_cluster::{FakeBackend, TestServer, run_async};

    #[test]
    fn keep_quorum_refuses_only_a_stop_that_would_end_quorum() {
        let sole_voter = FakeBackend::new();
        sole_voter.set_voters(&[1]);
        let without_quorum = FakeBackend::new();
        without_quorum.set_quorate(false);
        let cases = [
            ("two of three remain", FakeBackend::new(), 0, vec![], true),
            ("one of three remains", FakeBackend::new(), 0, vec![3], false),
            ("the only vote is handed over", sole_voter, 1, vec![3], true),
            ("the last node", FakeBackend::new(), 1, vec![2, 3], false),
            ("a node and the witness remain", FakeBackend::with_witness(), 1, vec![3], true),
            ("quorum is already lost", without_quorum, 0, vec![3], true),
        ];

        run_async(async {
            for (case, fake, dynamic_quorum, down, is_stopped) in cases {
                let values = vec![("DynamicQuorum".to_owned(), Some(Value::dword(dynamic_quorum)))];
                fake.must_apply(Operation::SetProperties { object: Object::Cluster, values });
                for id in down {
                    fake.must_apply(NodeCommand::NodeLeft { node: NodeId(id), incarnation: 7 });
                }

                let server = TestServer::start(&fake).await;
                server.send_json("POST", "/nodes/n1/stop", json!({ "KeepQuorum": true })).await;
                assert_eq!(fake.is_stopped(), is_stopped, "{case}");
                server.send("POST", "/nodes/n1/stop", None).await;
                assert!(fake.is_stopped(), "{case}");
            }
        });
    }
}
