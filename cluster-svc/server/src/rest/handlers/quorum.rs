//! `/quorum`: who votes, and changing the witness.
//!
//! A resource can be the quorum resource if its characteristics include CLUS_CHAR_QUORUM, and its
//! class distinguishes a disk from a share. The state machine knows neither value, so this module
//! queries the library on the node that owns the resource. The state machine checks everything
//! else.

use std::time::Duration;

use axum::Json;
use axum::extract::State;
use wolfden_api::built_in_types::FILE_SHARE_WITNESS;
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::{Guid, Refusal, RequestError, Witness};
use wolfden_engine::state::{ClusterState, ResourceState};
use wolfden_view::request::SetQuorum;
use wolfden_view::wait::Wait;
use wolfden_view::witness_procedure::{WitnessProcedure, WitnessStep};
use wolfden_view::{Accepted, ChangeTarget, QuorumView};

use super::commands;
use crate::http::error::{ApiError, ApiResult};
use crate::requests::operations::{new_id, wait_for_votes};
use crate::requests::witness_probe;
use crate::rest::Api;
use crate::rest::change_plan::AcceptedResponse;
use crate::rest::extract::{Empty, JsonBody, QueryParams, WaitQuery};
use crate::rest::forward::Hop;

pub(in crate::rest) async fn show(
    State(api): State<Api>,
    QueryParams(Empty {}): QueryParams<Empty>,
) -> ApiResult<Json<QuorumView>> {
    api.read_state(QuorumView::new).await.map(Json)
}

pub(in crate::rest) async fn put(
    State(api): State<Api>,
    QueryParams(query): QueryParams<WaitQuery>,
    hop: Hop,
    JsonBody(body): JsonBody<SetQuorum>,
) -> ApiResult<AcceptedResponse> {
    if body.quorum_type.is_none()
        && body.quorum_resource.is_none()
        && body.share_path.is_none()
        && body.max_quorum_log_size.is_none()
    {
        let text =
            "Specify the quorum: QuorumType, QuorumResource or SharePath. Nothing was changed.";
        return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text).into());
    }

    set_quorum(&api, query.seconds()?, hop, body).await
}

pub(in crate::rest) async fn patch(
    State(api): State<Api>,
    QueryParams(query): QueryParams<WaitQuery>,
    hop: Hop,
    JsonBody(patch): JsonBody<SetQuorum>,
) -> ApiResult<AcceptedResponse> {
    let body = api.read_state(|context| patch.or_current(context.state)).await?;
    set_quorum(&api, query.seconds()?, hop, body).await
}

pub(super) async fn set_quorum(
    api: &Api,
    wait: Option<u32>,
    hop: Hop,
    body: SetQuorum,
) -> ApiResult<AcceptedResponse> {
    let state = api.backend.snapshot().await?.state;
    let kind = match body.named_witness(&state)? {
        Some(witness) => Some(witness_kind(api, witness.id, &witness.config.name, hop).await?),
        None => None,
    };
    run_procedure(api, WitnessProcedure::plan(&state, body, kind, FILE_SHARE_WITNESS)?, wait).await
}

/// Changes the witness, and then waits up to `wait` seconds for the votes to follow.
pub(super) async fn run_procedure(
    api: &Api,
    procedure: WitnessProcedure,
    wait: Option<u32>,
) -> ApiResult<AcceptedResponse> {
    let waiter =
        api.begin_wait(wait, |state| Wait::for_target(ChangeTarget::Quorum, state)).await?;
    // A task of its own finishes or undoes the change even if the client disconnects.
    let steps = tokio::spawn(run_steps(api.clone(), procedure));
    let note = steps.await.map_err(|panic| RequestError::unknown(panic.to_string()))??;
    let accepted = api.finish(&waiter).await;
    Ok(AcceptedResponse(Accepted { note: note.or(accepted.note), ..accepted }))
}

async fn run_steps(
    api: Api,
    mut procedure: WitnessProcedure,
) -> Result<Option<String>, RequestError> {
    loop {
        let snapshot = api
            .backend
            .snapshot()
            .await
            .map_err(|stopped| RequestError::unknown(Refusal::from(stopped).message))?;
        match procedure.next_step(&snapshot.state) {
            Some(WitnessStep::Run(line)) => {
                if let Err(error) = commands::execute(&api, &line, new_id()).await {
                    procedure.fail(error.into());
                }
            }
            Some(WitnessStep::Commit { operation, wait }) => match api.submit([operation]).await {
                Ok(_) => {
                    let limit = Duration::from_secs(wait.unwrap_or(0).into());
                    wait_for_votes(&*api.backend, limit).await;
                }
                Err(error) => procedure.fail(error),
            },
            None => return procedure.finish(),
        }
    }
}

/// Asks the resource's library which kind of witness it can be.
///
/// # Errors
/// `ERROR_NOT_QUORUM_CAPABLE` if the resource cannot be the quorum resource.
async fn witness_kind(api: &Api, id: Guid, name: &str, hop: Hop) -> Result<Witness, ApiError> {
    let object = &Object::Resource(id);
    let send_control = |code| async move {
        api.control(object, code, Vec::new(), hop).await.map(|reply| (reply.code, reply.output))
    };
    if let Some(kind) = witness_probe::probe_kind(send_control).await? {
        return Ok(kind);
    }

    let hint = api.read_state(|context| witness_candidates_hint(context.state)).await?;
    let text = format!(
        "'{name}' cannot be the quorum resource: its type has no Arbitrate (CLUS_CHAR_QUORUM). Use \
         a Physical Disk or a File Share Witness{hint}."
    );
    Err(Refusal::new(win32::ERROR_NOT_QUORUM_CAPABLE, text).with_fact("Resource", name).into())
}

/// A hint for error messages that lists the online resources that could be the witness.
fn witness_candidates_hint(state: &ClusterState) -> String {
    let candidates: Vec<&str> = state
        .resources
        .values()
        .filter(|r| r.config.class.witness().is_some() && r.state == ResourceState::Online)
        .map(|r| r.config.name.as_str())
        .collect();

    if candidates.is_empty() {
        String::new()
    } else {
        format!("; online are: {}", candidates.join(", "))
    }
}
