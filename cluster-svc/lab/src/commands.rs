//! `POST /lab/commands`: carries out the commands that need a lab, and passes the others on to a
//! node.

use std::sync::Arc;

use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_client::rest::{self, Client};
use wolfden_server::http::error::ApiError;
use wolfden_server::rest::handlers::commands;
use wolfden_server::rest::parse_json_body;
use wolfden_view::Accepted;
use wolfden_view::admin_command::AdminCommand;
use wolfden_view::admin_command::verbs::{LabChange, NodeChange, ResourceChange, StartNode};
use wolfden_view::lab::{LabView, NewNode};
use wolfden_view::request::RunCommand;

use super::faults;
use super::lab_state::LabState;

/// Parses the command line in the request, and carries it out by calling the lab's own REST API.
pub(super) async fn run(
    State(lab): State<Arc<LabState>>,
    body: Bytes,
) -> Result<Response, ApiError> {
    let body: RunCommand = parse_json_body(&body).map_err(|error| {
        Refusal::new(
            win32::ERROR_INVALID_DATA,
            format!("invalid request: {error}; send {{ Words }}"),
        )
    })?;
    let line = commands::parse(&body)?;
    let client = &lab.rest;
    let wait = line.wait;

    match line.command {
        AdminCommand::StartCluster => {
            respond(client.lab_start_all().wait_if(wait).await.map(accepted))
        }
        AdminCommand::StopCluster => respond(client.stop_cluster().wait_if(wait).await),
        AdminCommand::Node(NodeChange::Stop(node)) => {
            respond(client.stop_node(&node.name).wait_if(wait).await)
        }
        AdminCommand::Node(NodeChange::Start(start)) => start_node(client, start, wait).await,
        AdminCommand::Lab(LabChange::Add { name, subnets }) => respond(
            client.lab_add_node(&NewNode { name, subnets }).wait_if(wait).await.map(accepted),
        ),
        command @ AdminCommand::Lab(_) => inject(client, command, wait).await,
        AdminCommand::Resource(ResourceChange::Fault(options)) => {
            match options.to_request().expect("the parser has checked it") {
                Some(fault) => respond(
                    client.inject_fault(&options.name, &fault).await.map(|_| Accepted::done_at(0)),
                ),
                None => {
                    respond(client.clear_faults(&options.name).await.map(|_| Accepted::done_at(0)))
                }
            }
        }
        // The command line says how long the node waits. This only extends the client's timeout.
        _ => respond(client.run_command(&body).wait(commands::MAX_WAIT_S).await),
    }
}

async fn start_node(
    client: &Client,
    mut start: StartNode,
    wait: Option<u32>,
) -> Result<Response, ApiError> {
    if std::mem::take(&mut start.clear_quarantine) {
        let cleared = client.clear_quarantine(&start.name).await;
        let lab = client.lab().await.map_err(faults::to_request_error)?;
        // A service that is still running retries the join by itself.
        let is_running = lab.node(&start.name).is_some_and(|node| !node.is_stopped());
        let has_quorum_switch = start.force_quorum || start.prevent_quorum;
        if cleared.is_err() || (is_running && !has_quorum_switch) {
            return respond(cleared);
        }
    }
    inject(client, AdminCommand::Node(NodeChange::Start(start)), wait).await
}

async fn inject(
    client: &Client,
    command: AdminCommand,
    wait: Option<u32>,
) -> Result<Response, ApiError> {
    let lab = client.lab().await.map_err(faults::to_request_error)?;
    let fault = faults::parse(&lab, command)?;
    let responses = faults::inject(client, &lab, &fault, wait).await?;
    // Respond with the first error, or else with the lab's state after the last request.
    respond(responses.into_iter().try_fold(lab, |_, response| response).map(accepted))
}

fn respond(result: Result<Accepted, rest::Error>) -> Result<Response, ApiError> {
    Ok((StatusCode::ACCEPTED, Json(result.map_err(faults::to_request_error)?)).into_response())
}

/// The response to a change of the lab. Its index is 0, because the change has no log entry.
fn accepted(lab: LabView) -> Accepted {
    Accepted { timed_out: lab.timed_out, ..Accepted::done_at(0) }
}
