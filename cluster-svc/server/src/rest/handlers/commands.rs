//! `/commands`: runs a `cluster` command line, with the same effect as the equivalent REST route.
//!
//! Only an [`AdminCommand`] is accepted, so a request cannot run local commands such as
//! `dll build`.

use std::time::Duration;

use axum::extract::State;
use axum::response::{IntoResponse, Response};
use tokio::time::{Instant, sleep};
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::{Guid, Operation, Refusal};
use wolfden_view::admin_command::verbs::{
    Assign, NodeChange, ObjectChange, ResourceChange, TypeChange,
};
use wolfden_view::admin_command::{AdminCommand, CommandLine, assignments, is_busy};
use wolfden_view::request::RunCommand;
use wolfden_view::wait::Wait;
use wolfden_view::{Accepted, ChangeTarget};

use super::resources::roll_back_create;
use super::{cluster, library_reload, nodes, quorum};
use crate::http::error::ApiResult;
use crate::requests::operations::new_id;
use crate::rest::change_plan::{AcceptedResponse, Waiter};
use crate::rest::extract::{JsonBody, QueryParams, WaitQuery};
use crate::rest::forward::Hop;
use crate::rest::route::{Consistency, Method, Route, route};
use crate::rest::{Api, private_properties};

/// A longer `--wait` is shortened to this many seconds.
pub const MAX_WAIT_S: u32 = 300;
/// How often a command with `--wait` is tried while its object is busy.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

pub(in crate::rest) fn routes() -> Vec<Route> {
    let summary =
        "Runs a command that changes the cluster; to wait for it, include --wait in its words";
    vec![
        route(Method::Post, "/commands", summary, Consistency::Required, run)
            .with_body::<RunCommand>(),
    ]
}

/// Reads the command of a request.
///
/// # Errors
/// The command is invalid, or runs only in a shell.
pub fn parse(body: &RunCommand) -> Result<CommandLine, Refusal> {
    let CommandLine { command, wait } = CommandLine::parse(&body.words)?;
    Ok(CommandLine { command, wait: wait.map(|seconds| seconds.min(MAX_WAIT_S)) })
}

async fn run(
    State(api): State<Api>,
    QueryParams(query): QueryParams<WaitQuery>,
    hop: Hop,
    JsonBody(body): JsonBody<RunCommand>,
) -> ApiResult<Response> {
    // The query's `wait` is only validated. The command's own `--wait` decides how long to wait.
    query.seconds()?;
    let line = parse(&body)?;

    // Even without `--wait`, the client gets the verdict or a token to wait for it.
    let seconds = Some(line.wait.unwrap_or(0));
    let accepted = match &line.command {
        AdminCommand::Node(NodeChange::Stop(node)) => {
            return nodes::stop_service(&api, &node.name, seconds, hop).await;
        }
        AdminCommand::StopCluster => cluster::stop_cluster(&api, seconds).await?,
        AdminCommand::SetQuorum(options) => {
            let settings = api.read_state(|context| options.settings(context.state)).await?;
            quorum::set_quorum(&api, seconds, hop, settings).await?
        }
        AdminCommand::Restype(TypeChange::Reload(named)) => {
            AcceptedResponse(library_reload::run(&api, &named.name).await?)
        }
        _ => AcceptedResponse(execute(&api, &line, new_id()).await?),
    };
    Ok(accepted.into_response())
}

/// Carries out a command's operations. `id` is for the object that it creates. Private properties
/// go through the resource's library, which checks and stores them.
pub(super) async fn execute(api: &Api, line: &CommandLine, id: Guid) -> ApiResult<Accepted> {
    let seconds = Some(line.wait.unwrap_or(0));
    let (waiter, note) = match &line.command {
        AdminCommand::Object(kind, ObjectChange::Params(Assign { name, values })) => {
            let object = api.read_state(|context| context.state.find_object(*kind, name)).await??;
            let values = assignments::parse_private(values)?;
            let target = ChangeTarget::of(&object);
            let waiter = api.begin_wait(seconds, |state| Wait::for_target(target, state)).await?;
            (waiter, private_properties::set(api, &object, &values, Hop::first()).await?)
        }
        AdminCommand::Resource(ResourceChange::Create { parameters, .. })
            if !parameters.is_empty() =>
        {
            let parameters = assignments::parse_private(parameters)?;
            let waiter = submit(api, line, id).await?;
            if let Err(error) =
                private_properties::set(api, &Object::Resource(id), &parameters, Hop::first()).await
            {
                return Err(roll_back_create(api, id, error).await);
            }
            (waiter, None)
        }
        _ => (submit(api, line, id).await?, None),
    };

    let accepted = api.finish(&waiter).await;
    Ok(Accepted { note: note.or(accepted.note), ..accepted })
}

/// Commits a command's operations, except for private properties.
async fn submit(api: &Api, line: &CommandLine, id: Guid) -> ApiResult<Waiter> {
    let mut operations =
        api.read_state(|context| line.command.operations(context.state, id, &[])).await??;
    operations.retain(|operation| !matches!(operation, Operation::SetPrivate { .. }));
    if operations.is_empty() {
        let text = "A node cannot start machines or inject faults. Run the command in a shell, or \
            send it to a lab.";
        return Err(Refusal::new(win32::ERROR_NOT_SUPPORTED, text).into());
    }

    let seconds = line.wait.unwrap_or(0);
    let deadline = Instant::now() + Duration::from_secs(seconds.into());
    loop {
        match api.submit_awaited(operations.clone(), Some(seconds)).await {
            Err(error) if is_busy(&error.refusal) && Instant::now() < deadline => {
                sleep(RETRY_INTERVAL).await
            }
            result => return result,
        }
    }
}
