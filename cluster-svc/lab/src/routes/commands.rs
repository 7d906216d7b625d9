//! `POST /lab/commands`: carries out the commands that need a lab, and passes the others on to a
//! node.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use wolfden_api::codes::win32;
use wolfden_api::{Refusal, RequestError};
use wolfden_server::http::error::ApiError;
use wolfden_server::rest::{MAX_WAIT_S, parse_json_body};
use wolfden_sim::fault::{Fault, ServiceFault};
use wolfden_view::Accepted;
use wolfden_view::admin_command::verbs::{LabChange, NodeChange, ResourceChange, StartNode};
use wolfden_view::admin_command::{AdminCommand, CommandLine};
use wolfden_view::lab::NewNode;
use wolfden_view::request::RunCommand;
use wolfden_view::wait::{Goal, Wait};

use crate::faults;
use crate::nodes::{configuration, settling};
use crate::processes::{actions, membership};
use crate::routes::wait::{WaitLimit, check_can_come_up, inject_to_end, run_to_end};
use crate::state::LabState;

/// How long a node may take to carry out a command. A procedure waits for each of its steps.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(3600);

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
    let seconds = line.wait.unwrap_or(0).min(MAX_WAIT_S);
    let client = &lab.rest;

    let accepted = match line.command {
        AdminCommand::StopCluster => client.stop_cluster().wait(seconds).await,
        AdminCommand::Node(NodeChange::Stop(node)) => {
            client.stop_node(&node.name).wait(seconds).await
        }
        AdminCommand::Resource(ResourceChange::Fault(options)) => {
            let changed = match options.to_request().expect("the parser has checked it") {
                Some(fault) => client.inject_fault(&options.name, &fault).await,
                None => client.clear_faults(&options.name).await,
            };
            changed.map(|_| Accepted::done_at(0))
        }
        command @ (AdminCommand::StartCluster
        | AdminCommand::Node(NodeChange::Start(_))
        | AdminCommand::Lab(_)) => {
            let before = settling::version(&lab).await;
            let wait = change_machines(&lab, command, WaitLimit(line.wait)).await?.after(before);
            // The index is 0, because the change has no log entry.
            Ok(WaitLimit(Some(seconds)).finish(&lab, &wait, Accepted::done_at(0)).await)
        }
        _ => client.clone().with_timeout(COMMAND_TIMEOUT).run_command(&body).await,
    };
    Ok((StatusCode::ACCEPTED, Json(accepted.map_err(faults::to_request_error)?)).into_response())
}

/// Carries out a command that acts on the lab's machines, and returns what to wait for.
async fn change_machines(
    lab: &Arc<LabState>,
    command: AdminCommand,
    limit: WaitLimit,
) -> Result<Wait, RequestError> {
    match command {
        AdminCommand::StartCluster => Ok(start_cluster(lab).await?),
        AdminCommand::Node(NodeChange::Start(start)) => start_node(lab, start, limit).await,
        AdminCommand::Lab(LabChange::Add { name, subnets }) => {
            Ok(add_node(lab, NewNode { name, subnets }).await?)
        }
        command => {
            configuration::refresh_sites(lab).await;
            Ok(inject(lab, &faults::parse(&lab.view(), command)?, limit).await?)
        }
    }
}

pub(super) async fn start_cluster(lab: &Arc<LabState>) -> Result<Wait, Refusal> {
    actions::start_cluster(lab).await?;
    Ok(settling::wait_for_nodes(lab, lab.member_names(), Goal::Joined))
}

pub(super) async fn add_node(lab: &Arc<LabState>, request: NewNode) -> Result<Wait, Refusal> {
    let name = run_to_end(membership::add_node(Arc::clone(lab), request)).await?;
    Ok(settling::wait_for_nodes(lab, vec![name], Goal::Joined))
}

async fn start_node(
    lab: &Arc<LabState>,
    start: StartNode,
    limit: WaitLimit,
) -> Result<Wait, RequestError> {
    let name = lab.resolve_name(&start.name);
    if start.clear_quarantine {
        lab.rest.clear_quarantine(&name).await.map_err(faults::to_request_error)?;
        // A service that is still running retries the join by itself.
        let is_running = lab.view().node(&name).is_none_or(|node| !node.is_stopped());
        if is_running && !start.force_quorum && !start.prevent_quorum {
            return Ok(settling::wait_for_nodes(lab, vec![name], Goal::Joined));
        }
    }

    let fault = Fault::from(&StartNode { name, ..start });
    Ok(inject(lab, &fault, limit).await?)
}

async fn inject(lab: &Arc<LabState>, fault: &Fault, limit: WaitLimit) -> Result<Wait, Refusal> {
    if let Fault::Service { kind: ServiceFault::Start, nodes } = fault {
        nodes.iter().try_for_each(|node| check_can_come_up(lab, limit, node))?;
    }
    inject_to_end(lab, fault).await?;
    Ok(settling::wait_for_fault(lab, fault))
}
