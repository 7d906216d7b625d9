//! Executes a change: commits it, waits if requested, and reports the result.

use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde::Deserialize;
use wolfden_api::codes::win32;
use wolfden_api::{Guid, NodeId, Operation, Refusal, RequestError};
use wolfden_engine::state::{ClusterState, CommandOutput};
use wolfden_view::{Accepted, ChangeTarget, lookup};

use super::Api;
use super::extract::{QueryParams, check_wait};
use crate::http::error::ApiResult;
use crate::requests;

/// The operations that a request translates to, and what to report about them.
///
/// The object to wait for is looked up beforehand and given by id, so that the response describes
/// the object that was changed. Other objects can be given by name.
pub(super) struct ChangePlan {
    /// Committed atomically.
    pub(super) operations: Vec<Operation>,
    /// The object to report and to wait for.
    pub(super) changed: ChangeTarget,
    /// The id of the object that the command creates.
    created: Option<Guid>,
}

impl ChangePlan {
    /// A change whose effect on the object `changed` can be waited for.
    pub(super) fn new(operation: Operation, changed: ChangeTarget) -> ChangePlan {
        ChangePlan::batch(vec![operation], changed)
    }

    /// Like [`ChangePlan::new`], for any number of operations.
    pub(super) fn batch(operations: Vec<Operation>, changed: ChangeTarget) -> ChangePlan {
        ChangePlan { operations, changed, created: None }
    }

    /// Records the id of the object that the change creates.
    pub(super) fn with_created_id(self, id: Guid) -> ChangePlan {
        ChangePlan { created: Some(id), ..self }
    }

    /// A configuration change, with nothing to wait for.
    pub(super) fn config_change(operation: Operation) -> ChangePlan {
        ChangePlan::new(operation, ChangeTarget::Setting)
    }
}

/// Query of `/settled`: exactly one object to wait for, and the timeout in seconds.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct SettledQuery {
    node: Option<String>,
    group: Option<String>,
    resource: Option<String>,
    quorum: Option<bool>,
    wait: Option<u32>,
}

impl SettledQuery {
    fn object(&self, state: &ClusterState) -> Result<ChangeTarget, Refusal> {
        // A deleted object counts as settled, so an id need not exist.
        let selected = [
            self.node.as_ref().map(|name| match name.parse() {
                Ok(id) => Ok(ChangeTarget::Node(NodeId(id))),
                Err(_) => lookup::node(state, name).map(|node| ChangeTarget::Node(node.id)),
            }),
            self.group.as_ref().map(|name| match name.parse() {
                Ok(id) => Ok(ChangeTarget::Group(id)),
                Err(_) => lookup::group(state, name).map(|group| ChangeTarget::Group(group.id)),
            }),
            self.resource.as_ref().map(|name| match name.parse() {
                Ok(id) => Ok(ChangeTarget::Resource(id)),
                Err(_) => lookup::resource(state, name)
                    .map(|resource| ChangeTarget::Resource(resource.id)),
            }),
            self.quorum.map(|_| Ok(ChangeTarget::Quorum)),
        ];

        let mut selected = selected.into_iter().flatten();
        match (selected.next(), selected.next()) {
            (Some(object), None) => object,
            _ => {
                let text =
                    "Specify what to wait for: one of node=, group=, resource= and quorum=true.";
                Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text))
            }
        }
    }
}

/// `GET /settled`: the state of an object once it has settled. Unlike `?wait=` on a change, it can
/// be repeated at any node.
pub(super) async fn show_settled(
    State(api): State<Api>,
    QueryParams(query): QueryParams<SettledQuery>,
) -> ApiResult<Json<Accepted>> {
    let wait = check_wait(query.wait)?;
    let object = api.read_state(|context| query.object(context.state)).await??;
    Ok(Json(api.wait_settled(object, wait).await))
}

/// A 202 response for an accepted change.
pub(super) struct AcceptedResponse(pub(super) Accepted);

impl IntoResponse for AcceptedResponse {
    fn into_response(self) -> Response {
        (StatusCode::ACCEPTED, Json(self.0)).into_response()
    }
}

impl Api {
    /// Builds a plan from the current state, commits it, and waits up to `wait` seconds for it to
    /// settle.
    pub(super) async fn apply_change(
        &self,
        wait: Option<u32>,
        plan: impl FnOnce(&ClusterState) -> Result<ChangePlan, Refusal> + Send + 'static,
    ) -> ApiResult<AcceptedResponse> {
        let plan = self.read_state(move |context| plan(context.state)).await??;
        self.submit(plan.operations).await?;
        let accepted = self.wait_settled(plan.changed, wait).await;
        Ok(AcceptedResponse(Accepted { id: plan.created.map(|id| id.to_string()), ..accepted }))
    }

    /// Commits operations, all or none. Success also shows that this node is in contact with a
    /// quorum.
    pub(super) async fn submit(
        &self,
        operations: impl Into<Vec<Operation>>,
    ) -> Result<CommandOutput, RequestError> {
        let output = requests::execute(&*self.backend, operations).await?;
        self.quorum_contact.renew();
        Ok(output)
    }

    /// Waits up to `wait` seconds for the object to settle and returns its state; returns at once
    /// if `wait` is `None`.
    ///
    /// Infallible: the change is already committed, whatever happens to this node.
    pub(super) async fn wait_settled(&self, changed: ChangeTarget, wait: Option<u32>) -> Accepted {
        if changed == ChangeTarget::Setting {
            return Accepted::done_at(self.backend.applied());
        }

        let mut changes = self.backend.changed();
        changes.borrow_and_update();
        let mut latest = Accepted::without_state(changed);
        let deadline =
            tokio::time::Instant::now() + Duration::from_secs(u64::from(wait.unwrap_or(0)));

        loop {
            match self.read_state(move |context| changed.to_response(context)).await {
                Ok(accepted) => latest = accepted,
                // The node is stopping: report the last known state.
                Err(_) => return latest,
            }
            if wait.is_none() || !latest.pending {
                return latest;
            }
            match tokio::time::timeout_at(deadline, changes.changed()).await {
                Ok(Ok(())) => {}
                Ok(Err(_)) => return latest,
                Err(_) => {
                    latest.timed_out = true;
                    return latest;
                }
            }
        }
    }
}
