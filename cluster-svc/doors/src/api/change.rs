//! Executes a change: commits it, waits if requested, and reports the result.

use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use cluster_engine::state::{ClusterState, Command};
use cluster_engine::{Guid, NodeId, NotDone, Refusal, code};

use serde::Deserialize;

use super::extract::{Asked, check_wait};
use super::refused::Answered;
use super::views::{Accepted, Changed};
use super::{Api, names};

/// What a request comes down to.
pub(super) struct Plan {
    /// What the nodes are to agree on.
    pub(super) command: Command,
    /// What is shown and waited for.
    pub(super) changed: Changed,
    /// The id of what it creates.
    created: Option<Guid>,
}

impl Plan {
    /// A change of something that runs.
    pub(super) fn of(command: Command, changed: Changed) -> Plan {
        Plan { command, changed, created: None }
    }

    /// A change that creates an object.
    pub(super) fn creates(self, id: Guid) -> Plan {
        Plan { created: Some(id), ..self }
    }

    /// A change of configuration.
    pub(super) fn setting(command: Command) -> Plan {
        Plan::of(command, Changed::Setting)
    }
}

/// What `/settled` waits for: one of these.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Which {
    node: Option<String>,
    group: Option<String>,
    resource: Option<String>,
    quorum: Option<bool>,
    wait: Option<u32>,
}

impl Which {
    fn object(&self, state: &ClusterState) -> Result<Changed, Refusal> {
        // What is gone is at rest, so an id need not be there.
        let named = [
            self.node.as_ref().map(|name| match name.parse() {
                Ok(id) => Ok(Changed::Node(NodeId(id))),
                Err(_) => names::node(state, name).map(|node| Changed::Node(node.id)),
            }),
            self.group.as_ref().map(|name| match name.parse() {
                Ok(id) => Ok(Changed::Group(id)),
                Err(()) => names::group(state, name).map(|group| Changed::Group(group.id)),
            }),
            self.resource.as_ref().map(|name| match name.parse() {
                Ok(id) => Ok(Changed::Resource(id)),
                Err(()) => names::resource(state, name).map(|resource| Changed::Resource(resource.id)),
            }),
            self.quorum.map(|_| Ok(Changed::Quorum)),
        ];
        let mut named = named.into_iter().flatten();
        match (named.next(), named.next()) {
            (Some(object), None) => object,
            _ => {
                let text = "Specify what to wait for: one of node=, group=, resource= and quorum=true.";
                Err(Refusal::new(code::ERROR_INVALID_PARAMETER, text))
            }
        }
    }
}

/// How an object stands when it has come to rest. Unlike `?wait=` of a change it may be asked again, at any node.
pub(super) async fn show_settled(State(api): State<Api>, Asked(which): Asked<Which>) -> Answered<Json<Accepted>> {
    let wait = check_wait(which.wait)?;
    let object = api.see(|sight| which.object(sight.state)).await??;
    Ok(Json(api.settled(object, wait).await))
}

/// An accepted change as an answer.
pub(super) struct AcceptedAnswer(pub(super) Accepted);

impl IntoResponse for AcceptedAnswer {
    fn into_response(self) -> Response {
        (StatusCode::ACCEPTED, Json(self.0)).into_response()
    }
}

impl Api {
    /// Makes a plan from the present state and carries it out.
    pub(super) async fn change(
        &self,
        wait: Option<u32>,
        plan: impl FnOnce(&ClusterState) -> Result<Plan, Refusal> + Send + 'static,
    ) -> Answered<AcceptedAnswer> {
        let plan = self.see(move |sight| plan(sight.state)).await??;
        self.submit(plan.command).await?;
        let accepted = self.settled(plan.changed, wait).await;
        Ok(AcceptedAnswer(Accepted { id: plan.created.map(|id| id.to_string()), ..accepted }))
    }

    /// Has the nodes agree.
    pub(super) async fn submit(&self, command: Command) -> Result<(), NotDone> {
        self.backend.submit(command).await?;
        self.proof.renew();
        Ok(())
    }

    /// The answer to what is done, once the object has come to rest, or the time is over; at once without a time. It is done
    /// whatever happens to this node from here on, so there is no error.
    pub(super) async fn settled(&self, changed: Changed, wait: Option<u32>) -> Accepted {
        if changed == Changed::Setting {
            return Accepted::at(self.backend.applied());
        }
        let mut news = self.backend.changed();
        news.borrow_and_update();
        let mut known = Accepted::unseen(changed);
        let end = tokio::time::Instant::now() + Duration::from_secs(u64::from(wait.unwrap_or(0)));
        loop {
            match self.see(move |sight| changed.accepted(sight)).await {
                Ok(accepted) => known = accepted,
                // The node is going away: what was last true is said.
                Err(_) => return known,
            }
            if wait.is_none() || !known.pending {
                return known;
            }
            match tokio::time::timeout_at(end, news.changed()).await {
                Ok(Ok(())) => {}
                Ok(Err(_)) => return known,
                Err(_) => {
                    known.timed_out = true;
                    return known;
                }
            }
        }
    }
}
