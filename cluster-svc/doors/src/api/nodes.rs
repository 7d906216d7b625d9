//! `/nodes`: pause, drain, resume, stop, evict, clear a quarantine.

use axum::extract::State;
use axum::http::Uri;
use axum::response::{IntoResponse, Response};
use cluster_engine::state::{Command, Failback};
use serde::{Deserialize, Serialize};

use super::change::{AcceptedAnswer, Plan};
use super::extract::{Asked, At, Body, Nothing};
use super::forward::Hop;
use super::refused::Answered;
use super::row::{By, Method, Row, change, row, see, see_all};
use super::views::{Changed, NodeView};
use super::{Api, names};

/// How to pause a node.
#[derive(Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub(super) struct Pause {
    /// Move its groups to other nodes.
    drain: bool,
    /// Where to.
    target: Option<String>,
}

/// How to resume a node.
#[derive(Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub(super) struct Resume {
    /// What to do with the groups drained from the node.
    failback: FailbackWord,
}

/// `-Failback` of Resume-ClusterNode.
#[derive(Debug, Default, Clone, Copy, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub(super) enum FailbackWord {
    /// Leave them where they are.
    #[default]
    NoFailback,
    /// Bring them back now.
    Immediate,
    /// Follow each group's failback policy.
    Policy,
}

pub(super) fn rows() -> Vec<Row> {
    vec![
        see_all("/nodes", "All nodes", NodeView::all),
        see("/nodes/{node}", "One node", |sight, [name]| {
            names::node(sight.state, name).map(|node| NodeView::of(sight, node))
        }),
        change(Method::Delete, "/nodes/{node}", "Evicts a node", |state, [name], Nothing {}| {
            let node = names::node(state, name)?.id;
            Ok(Plan::of(Command::EvictNode { node }, Changed::Node(node)))
        }),
        change(
            Method::Post,
            "/nodes/{node}/pause",
            "Pauses a node; drains it when asked to",
            |state, [name], body: Pause| {
                let node = names::node(state, name)?.id;
                let target = body.target.as_deref().map(|t| names::node(state, t)).transpose()?.map(|n| n.id);
                Ok(Plan::of(Command::PauseNode { node, drain: body.drain, target }, Changed::Node(node)))
            },
        ),
        change(Method::Post, "/nodes/{node}/resume", "Resumes a node", |state, [name], body: Resume| {
            let node = names::node(state, name)?.id;
            let failback = match body.failback {
                FailbackWord::NoFailback => Failback::None,
                FailbackWord::Immediate => Failback::Immediate,
                FailbackWord::Policy => Failback::Policy,
            };
            Ok(Plan::of(Command::ResumeNode { node, failback }, Changed::Node(node)))
        }),
        change(
            Method::Post,
            "/nodes/{node}/clear-quarantine",
            "Ends the quarantine of a node",
            |state, [name], Nothing {}| {
                let node = names::node(state, name)?.id;
                Ok(Plan::of(Command::ClearQuarantine { node }, Changed::Node(node)))
            },
        ),
        // Also without quorum.
        row(Method::Post, "/nodes/{node}/stop", "Ends the service of a node in an orderly way", By::Itself, stop),
    ]
}

/// Ends the service of a node. A request for another node is passed on to it: only a node itself can stop in good order.
async fn stop(
    State(api): State<Api>,
    At(name): At<String>,
    Asked(Nothing {}): Asked<Nothing>,
    hop: Hop,
    uri: Uri,
    Body(Nothing {}): Body<Nothing>,
) -> Answered<Response> {
    let node = api.see(move |sight| names::node(sight.state, &name).map(|n| n.id)).await??;
    if node != api.backend.facts().node {
        return api.forwarder.pass_on(&api, node, hop, axum::http::Method::POST, &uri, None).await;
    }
    let mut accepted = api.settled(Changed::Node(node), None).await;
    api.backend.stop();
    accepted.pending = true;
    accepted.note = Some("The Cluster service of this node releases its groups, then stops.".to_owned());
    Ok(AcceptedAnswer(accepted).into_response())
}
