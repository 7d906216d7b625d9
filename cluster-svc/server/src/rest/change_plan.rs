//! Executes a change: commits it, waits if requested, and reports the result.
//!
//! [`wolfden_view::wait`] decides when a change has finished. This module only repeats the question
//! whenever the node's state changes.

use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use serde::Deserialize;
use tokio::time::Instant;
use wolfden_api::codes::win32;
use wolfden_api::{Guid, NodeId, Operation, Refusal, RequestError};
use wolfden_engine::state::{ClusterState, CommandOutput};
use wolfden_view::request::ContinueWait;
use wolfden_view::wait::{Goal, Progress, Scope, Survey, Wait};
use wolfden_view::{Accepted, ChangeTarget, ViewContext, lookup};

use super::Api;
use super::consistency::Freshness;
use super::extract::{JsonBody, QueryParams, WaitQuery, check_wait};
use crate::http::error::ApiResult;
use crate::requests;

/// The operations that a request translates to.
///
/// The object that they change is looked up beforehand and given by id, so that the response
/// describes the object that was changed. Other objects can be given by name.
pub(super) struct ChangePlan {
    /// Committed atomically.
    pub(super) operations: Vec<Operation>,
    /// The id of the object that the command creates.
    created: Option<Guid>,
}

impl ChangePlan {
    pub(super) fn new(operation: Operation) -> ChangePlan {
        ChangePlan::batch(vec![operation])
    }

    pub(super) fn batch(operations: Vec<Operation>) -> ChangePlan {
        ChangePlan { operations, created: None }
    }

    /// Records the id of the object that the change creates.
    pub(super) fn with_created_id(self, id: Guid) -> ChangePlan {
        ChangePlan { created: Some(id), ..self }
    }
}

/// Query of `GET /settled`: at most one object to wait for, and the timeout in seconds.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SettledQuery {
    pub node: Option<String>,
    pub group: Option<String>,
    pub resource: Option<String>,
    pub quorum: Option<bool>,
    /// The state that `node` has been asked to reach.
    pub state: Option<WantedNodeState>,
    pub wait: Option<u32>,
}

/// Only a lab sees that a service has been started or asked to stop, so other clients must say so.
#[derive(Clone, Copy, Debug, Deserialize)]
pub enum WantedNodeState {
    Up,
    Down,
}

impl SettledQuery {
    /// What is asked of the node.
    #[must_use]
    pub fn goal(&self) -> Goal {
        match self.state {
            Some(WantedNodeState::Up) => Goal::Joined,
            Some(WantedNodeState::Down) => Goal::Stopped,
            None => Goal::Any,
        }
    }

    fn to_wait(&self, state: &ClusterState) -> Result<Wait, Refusal> {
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

        let invalid = |text| Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text));
        if self.state.is_some() && self.node.is_none() {
            return invalid("state= applies only to a node. Add node=NAME.");
        }
        let mut selected = selected.into_iter().flatten();
        match (selected.next(), selected.next()) {
            (None, _) => Ok(Wait::default()),
            (Some(target), None) => {
                let wait = Wait::for_target(target?, state);
                Ok(Wait { goal: self.goal(), scope: Scope::Target, ..wait })
            }
            (Some(_), Some(_)) => {
                invalid("Specify at most one of node=, group=, resource= and quorum=true.")
            }
        }
    }
}

/// `GET /settled`: waits until one object, or the whole cluster, has settled.
pub(super) async fn show_settled(
    State(api): State<Api>,
    Extension(freshness): Extension<Freshness>,
    QueryParams(query): QueryParams<SettledQuery>,
) -> ApiResult<Json<Accepted>> {
    let seconds = check_wait(query.wait)?;
    let wait = api.read_state(|context| query.to_wait(context.state)).await??;
    api.continue_wait(&wait, seconds, freshness).await.map(Json)
}

/// `POST /settled`: waits for the rest of a change. Unlike `?wait=` on the change itself, it can be
/// repeated at any node.
pub(super) async fn continue_wait(
    State(api): State<Api>,
    Extension(freshness): Extension<Freshness>,
    QueryParams(query): QueryParams<WaitQuery>,
    JsonBody(body): JsonBody<ContinueWait>,
) -> ApiResult<Json<Accepted>> {
    let wait = Wait::from_token(&body.wait_token)?;
    api.continue_wait(&wait, query.seconds()?, freshness).await.map(Json)
}

/// A 202 response for an accepted change.
pub(super) struct AcceptedResponse(pub(super) Accepted);

impl IntoResponse for AcceptedResponse {
    fn into_response(self) -> Response {
        (StatusCode::ACCEPTED, Json(self.0)).into_response()
    }
}

/// A change that is about to be made, and how many seconds its client waits for it.
pub(super) struct Waiter {
    wait: Wait,
    /// `None` if the client wants neither the verdict nor a way to wait for it later.
    seconds: Option<u32>,
}

impl Api {
    /// Builds a plan from the current state, commits it, and waits up to `seconds` for its
    /// consequences.
    pub(super) async fn apply_change(
        &self,
        seconds: Option<u32>,
        plan: impl FnOnce(&ClusterState) -> Result<ChangePlan, Refusal> + Send + 'static,
    ) -> ApiResult<AcceptedResponse> {
        let plan = self.read_state(move |context| plan(context.state)).await??;
        let waiter = self.submit_awaited(plan.operations, seconds).await?;
        let accepted = self.finish(&waiter).await;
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

    /// Like [`Api::submit`], for a client that waits up to `seconds`. Call [`Api::finish`] next.
    pub(super) async fn submit_awaited(
        &self,
        operations: Vec<Operation>,
        seconds: Option<u32>,
    ) -> ApiResult<Waiter> {
        let waiter =
            self.begin_wait(seconds, |state| Wait::for_operations(&operations, state)).await?;
        self.submit(operations).await?;
        Ok(waiter)
    }

    /// Notes where the log stands. Call this before the change, and [`Api::finish`] after it.
    pub(super) async fn begin_wait(
        &self,
        seconds: Option<u32>,
        describe: impl FnOnce(&ClusterState) -> Wait,
    ) -> ApiResult<Waiter> {
        self.read_state(|context| {
            let wait = describe(context.state);
            let wait = match seconds {
                Some(_) => wait.after(Survey::from(context).version()),
                None => Wait { scope: Scope::Target, ..wait },
            };
            Waiter { wait, seconds }
        })
        .await
    }

    /// The wait for a change whose requests have all been committed.
    pub(super) async fn committed_wait(&self, waiter: &Waiter) -> Wait {
        let wait = self.read_state(|context| waiter.wait.clone().committed(context.state)).await;
        wait.unwrap_or_else(|_| waiter.wait.clone())
    }

    /// Waits for a change as long as its client does, and returns the response.
    ///
    /// Infallible: the change is already committed, whatever happens to this node.
    pub(super) async fn finish(&self, waiter: &Waiter) -> Accepted {
        let seconds = &waiter.seconds;
        let wait = &self.committed_wait(waiter).await;
        let response = match seconds {
            Some(seconds) => {
                self.wait_while(wait, *seconds, |survey| wait.is_pending(survey)).await
            }
            None => {
                self.read_state(|context| Accepted {
                    pending: wait.is_pending(&context.into()),
                    ..wait.target.to_response(context)
                })
                .await
            }
        };

        response.unwrap_or_else(|_| {
            let note = "The change was made. The Cluster service on the responding node is \
                stopping; ask another node for the current state.";
            let waiting_for = vec!["the responding node is stopping".to_owned()];
            let progress = Progress { waiting_for, ..Progress::default() };
            Accepted { note: Some(note.to_owned()), ..Accepted::done_at(0) }
                .with_progress(wait, progress)
        })
    }

    /// Answers `/settled`. A node whose state may be outdated responds at once, so that the client
    /// can ask another.
    async fn continue_wait(
        &self,
        wait: &Wait,
        seconds: Option<u32>,
        freshness: Freshness,
    ) -> ApiResult<Accepted> {
        if freshness == Freshness::Stale {
            let respond = |context: ViewContext<'_>| {
                let survey = Survey { has_quorum: false, ..context.into() };
                wait.target.to_response(context).with_progress(wait, wait.progress(&survey))
            };
            return self.read_state(respond).await;
        }
        let seconds = seconds.unwrap_or(0);
        self.wait_while(wait, seconds, |survey| survey.has_quorum && wait.is_pending(survey)).await
    }

    /// Waits up to `seconds` while the condition holds, and returns the progress of `wait`. Fails
    /// if this node stops.
    async fn wait_while(
        &self,
        wait: &Wait,
        seconds: u32,
        condition: impl Fn(&Survey<'_>) -> bool,
    ) -> ApiResult<Accepted> {
        let deadline = Instant::now() + Duration::from_secs(seconds.into());
        let mut changes = self.backend.changed();
        changes.borrow_and_update();

        let mut is_last_look = seconds == 0;
        loop {
            let respond = |context: ViewContext<'_>| {
                let survey = Survey::from(context);
                if !is_last_look && condition(&survey) {
                    return None;
                }
                Some(wait.target.to_response(context).with_progress(wait, wait.progress(&survey)))
            };
            if let Some(accepted) = self.read_state(respond).await? {
                let timed_out = accepted.pending && seconds > 0 && Instant::now() >= deadline;
                return Ok(Accepted { timed_out, ..accepted });
            }
            let changed = tokio::time::timeout_at(deadline, changes.changed()).await;
            is_last_look = !matches!(changed, Ok(Ok(())));
        }
    }
}

impl Waiter {
    /// The same wait, for a change after which this node cannot wait, because it stops.
    pub(super) fn without_waiting(self) -> Waiter {
        Waiter { seconds: self.seconds.map(|_| 0), ..self }
    }
}
