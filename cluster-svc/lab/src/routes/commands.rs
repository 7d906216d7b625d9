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
use wolfden_client::rest;
use wolfden_server::http::error::ApiError;
use wolfden_server::rest::handlers::commands;
use wolfden_server::rest::{MAX_WAIT_S, parse_json_body};
use wolfden_sim::fault::{Fault, ServiceFault};
use wolfden_view::Accepted;
use wolfden_view::admin_command::verbs::{LabChange, NodeChange, ResourceChange, StartNode};
use wolfden_view::admin_command::{AdminCommand, CommandLine};
use wolfden_view::lab::{LabView, NewNode};
use wolfden_view::request::RunCommand;

use crate::faults;
use crate::nodes::{configuration, health, settling};
use crate::processes::actions;
use crate::routes::wait::{Wait, check_can_come_up, run_to_end};
use crate::state::LabState;

/// Parses the command line in the request, and carries it out.
pub(crate) async fn run(
    State(lab): State<Arc<LabState>>,
    body: Bytes,
) -> Result<Response, ApiError> {
    let body: RunCommand = parse_json_body(&body).map_err(|error| {
        Refusal::new(
            win32::ERROR_INVALID_DATA,
            format!("invalid request: {error}; send {{ Words }}"),
        )
    })?;
    let line = CommandLine::parse(&body.words).map_err(Refusal::from)?;
    let client = &lab.rest;
    let wait = line.wait.map(|seconds| seconds.min(MAX_WAIT_S));

    match line.command {
        AdminCommand::StartCluster => {
            respond(client.lab_start_all().wait_if(wait).await.map(accepted))
        }
        AdminCommand::StopCluster => respond(client.stop_cluster().wait_if(wait).await),
        AdminCommand::Node(NodeChange::Stop(node)) => {
            respond(client.stop_node(&node.name).wait_if(wait).await)
        }
        AdminCommand::Node(NodeChange::Start(start)) => start_node(&lab, start, wait).await,
        AdminCommand::Lab(LabChange::Add { name, subnets }) => respond(
            client.lab_add_node(&NewNode { name, subnets }).wait_if(wait).await.map(accepted),
        ),
        command @ AdminCommand::Lab(_) => inject(&lab, command, wait).await,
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
    lab: &Arc<LabState>,
    mut start: StartNode,
    wait: Option<u32>,
) -> Result<Response, ApiError> {
    if std::mem::take(&mut start.clear_quarantine) {
        let cleared = lab.rest.clear_quarantine(&start.name).await;
        // A service that is still running retries the join by itself.
        let is_running = lab.view().node(&start.name).is_some_and(|node| !node.is_stopped());
        let has_quorum_switch = start.force_quorum || start.prevent_quorum;
        if cleared.is_err() || (is_running && !has_quorum_switch) {
            return respond(cleared);
        }
    }
    inject(lab, AdminCommand::Node(NodeChange::Start(start)), wait).await
}

async fn inject(
    lab: &Arc<LabState>,
    command: AdminCommand,
    wait: Option<u32>,
) -> Result<Response, ApiError> {
    configuration::refresh_sites(lab).await;
    let fault = faults::parse(&lab.view(), command)?;
    let wait = Wait::seconds(wait);
    if let Fault::Service { kind: ServiceFault::Start, nodes } = &fault {
        nodes.iter().try_for_each(|node| check_can_come_up(lab, wait, node))?;
    }

    let (owned_lab, owned_fault) = (Arc::clone(lab), fault.clone());
    run_to_end(async move { faults::inject(&owned_lab, &owned_fault).await }).await?;
    let timed_out = wait.until(wait_for_effect(lab, &fault)).await == Some(false);
    respond(Ok(Accepted { timed_out, ..Accepted::done_at(0) }))
}

async fn wait_for_effect(lab: &LabState, fault: &Fault) {
    use ServiceFault::{ForceQuorum, PreventQuorum, Start, Stop, Thaw};
    if let Fault::Service { kind: Start | ForceQuorum | PreventQuorum | Thaw, nodes } = fault {
        health::wait_until_up(lab, nodes).await;
    } else if let Fault::Service { kind: Stop, nodes } = fault {
        actions::wait_until_stopped(lab, nodes).await;
    } else if *fault == Fault::Heal {
        health::wait_until_up(lab, &lab.member_names()).await;
    } else {
        settling::wait_until_settled(lab).await;
    }
}

fn respond(result: Result<Accepted, rest::Error>) -> Result<Response, ApiError> {
    Ok((StatusCode::ACCEPTED, Json(result.map_err(faults::to_request_error)?)).into_response())
}

/// The response to a change of the lab. Its index is 0, because the change has no log entry.
fn accepted(lab: LabView) -> Accepted {
    Accepted { timed_out: lab.timed_out, ..Accepted::done_at(0) }
}
