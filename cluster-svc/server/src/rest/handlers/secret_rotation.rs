//! `/cluster/secret`: rotates the secret of a running cluster
//! (`wolfden_node::security::secret_rotation` lists the steps and why they can be interrupted
//! safely).
//!
//! `POST` is for users; nodes use `PUT` to distribute the next secret.

use std::collections::BTreeSet;
use std::time::Duration;

use axum::extract::State;
use axum::http::{Method as Verb, Uri};
use axum::{Extension, Json};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::time::Instant;
use wolfden_api::codes::win32;
use wolfden_api::{NodeId, Operation, Refusal, RequestError};
use wolfden_client::tls;
use wolfden_engine::state::NodeState;
use wolfden_node::security::api_token::Token;
use wolfden_node::security::cluster_secret::Secret;
use wolfden_node::security::secret_rotation;
use wolfden_view::request::Rotation;
use wolfden_view::{RotationView, ViewContext};

use crate::http::error::{ApiError, ApiResult};
use crate::requests::authorization;
use crate::rest::Api;
use crate::rest::auth::{Authenticator, READ_ONLY_TOKENS_KEY};
use crate::rest::extract::{Empty, JsonBody, QueryParams};
use crate::rest::forward::{Hop, PeerRequest};
use crate::rest::route::{Consistency, Method, Route, route};

/// How long distributing the next secret to all members may take.
const DISTRIBUTION_TIMEOUT: Duration = Duration::from_secs(20);
/// Timeout of one request to one member.
const MEMBER_TIMEOUT: Duration = Duration::from_secs(5);
/// How long members may take to switch to the new secret once it is committed.
const SWITCH_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// The next secret, from one node to another.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub(in crate::rest) struct SealedSecret {
    /// Only members can read it.
    sealed: String,
}

pub(in crate::rest) fn routes() -> Vec<Route> {
    let rotate_summary = "Rotates the secret of a multi-machine cluster, so that evicted machines, \
        old tokens and old backups are rejected";
    let receive_summary = "Delivers the next cluster secret to this node; sent only by other nodes";
    vec![
        route(
            Method::Post,
            "/cluster/secret",
            rotate_summary,
            Consistency::Required,
            rotate_secret,
        )
        .with_body::<Rotation>()
        .with_response::<RotationView>(),
        route(Method::Put, "/cluster/secret", receive_summary, Consistency::Local, receive_secret)
            .with_body::<SealedSecret>()
            .with_response::<Empty>(),
    ]
}

async fn receive_secret(
    State(api): State<Api>,
    QueryParams(Empty {}): QueryParams<Empty>,
    JsonBody(SealedSecret { sealed }): JsonBody<SealedSecret>,
) -> ApiResult<()> {
    let sealed = BASE64.decode(sealed).map_err(|error| {
        Refusal::new(
            win32::ERROR_INVALID_PARAMETER,
            format!("Sealed is not in Base64 ({error}); only nodes send this."),
        )
    })?;
    Ok(api.backend.store_next_secret(sealed).await?)
}

/// Commits the fingerprint of a new secret, sends the secret to the members, and then commits the
/// switch to that secret. If a member is not up, the request is refused unless `leave_out` is set.
async fn rotate_secret(
    State(api): State<Api>,
    Extension(auth): Extension<Authenticator>,
    QueryParams(Empty {}): QueryParams<Empty>,
    uri: Uri,
    JsonBody(Rotation { leave_out }): JsonBody<Rotation>,
) -> ApiResult<Json<RotationView>> {
    let old_token = auth.token();
    let mut endpoints = api.backend.peers().into_values().filter_map(|peer| peer.api_address);
    if !endpoints.any(|address| address.starts_with(tls::SCHEME)) {
        let text = "All nodes of this cluster run on one machine, where folder permissions protect \
            the secret. Only a cluster on several machines can rotate it.";
        return Err(Refusal::new(win32::ERROR_NOT_SUPPORTED, text).into());
    }

    let current_members = members(&api).await?;
    if let Some(leaving) = current_members.iter().find(|member| member.is_leaving) {
        let name = &leaving.name;
        let text = format!(
            "'{name}' is being evicted and is still releasing its groups. Try again when `cluster \
             node list` no longer shows it, so that it does not receive the new secret."
        );
        return Err(Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_READY, text)
            .with_fact("Node", name)
            .into());
    }

    let down: Vec<String> = current_members
        .into_iter()
        .filter(|member| !member.is_up)
        .map(|member| member.name)
        .collect();
    if !down.is_empty() && !leave_out {
        let down = down.join(", ");
        let text = format!(
            "Not up: {down}. A node that is down does not receive the new secret, and would have \
             to join again afterwards. Start it first, or evict it if it is permanently lost. To \
             continue without it: `cluster rotate-secret --leave-out`."
        );
        return Err(Refusal::new(win32::ERROR_CLUSTER_NODE_DOWN, text)
            .with_fact("Nodes", down)
            .into());
    }

    // This request must continue after the rotation has replaced the token that authorized it.
    authorization::outlive_rotation();
    let next = Secret::generate();
    match api.submit([Operation::Registry { batch: secret_rotation::announce(&next) }]).await {
        Err(RequestError::Refused(refusal)) if refusal == authorization::rotated() => {
            return Err(superseded().into());
        }
        result => result?,
    };

    let distribution = Distribution {
        api: &api,
        uri: &uri,
        next: &next,
        sealed: api.backend.seal_secret(&next),
        leave_out,
    };
    let recipients = distribution.send_to_all().await?;

    // Read-only tokens name the old certificate authority, and an evicted machine may have seen
    // them.
    let batch = secret_rotation::activate(&next).delete_tree(READ_ONLY_TOKENS_KEY);
    let activated = api.submit([Operation::Registry { batch }]).await;
    if matches!(activated, Err(RequestError::Refused(_))) {
        distribution.check_not_superseded().await?;
    }
    activated?;

    // The rotation is committed; the rest only collects status for the response.
    let deadline = Instant::now() + SWITCH_TIMEOUT;
    let mut tokens = auth.tokens();
    let _ =
        tokio::time::timeout_at(deadline, tokens.wait_for(|token| token.text != old_token)).await;

    let others =
        members(&api).await?.into_iter().filter(|member| member.id != api.backend.node_info().node);
    let (received, left_out): (Vec<Member>, Vec<Member>) =
        others.partition(|member| recipients.contains(&member.id));
    let behind =
        join_all(received.into_iter().map(|member| distribution.name_if_behind(member, deadline)))
            .await;

    Ok(Json(RotationView {
        // Not the current token, which may already be that of a later rotation by somebody else.
        token: Token::derived_text(&next),
        left_out: left_out.into_iter().map(|member| member.name).collect(),
        behind: behind.into_iter().flatten().collect(),
    }))
}

/// The refusal for a rotation that a concurrent rotation has superseded.
fn superseded() -> Refusal {
    let text = "Another rotation of the secret started at the same time and superseded this one. \
        Run `cluster token` on a node to get the valid token. If you do not know who started the \
        other rotation, run `cluster rotate-secret` there again.";
    Refusal::new(win32::ERROR_BUSY, text)
}

/// A member of the cluster.
struct Member {
    id: NodeId,
    name: String,
    is_up: bool,
    /// The node is being evicted.
    is_leaving: bool,
}

async fn members(api: &Api) -> ApiResult<Vec<Member>> {
    let list_members = |context: ViewContext<'_>| {
        let nodes = context.state.nodes.values();
        let to_member = |node: &wolfden_engine::state::Node| Member {
            id: node.id,
            name: node.config.name.clone(),
            is_up: node.state == NodeState::Up,
            is_leaving: node.evicting,
        };
        nodes.map(to_member).collect()
    };
    api.read_state(list_members).await
}

/// Sends the next secret to the members.
struct Distribution<'a> {
    api: &'a Api,
    uri: &'a Uri,
    next: &'a Secret,
    sealed: Vec<u8>,
    /// Skip members that are down.
    leave_out: bool,
}

impl Distribution<'_> {
    /// Sends the secret to every member, including those that come up meanwhile. Returns the ids of
    /// those that have it.
    async fn send_to_all(&self) -> ApiResult<BTreeSet<NodeId>> {
        let deadline = Instant::now() + DISTRIBUTION_TIMEOUT;
        let mut recipients = BTreeSet::new();
        loop {
            let missing = members(self.api)
                .await?
                .into_iter()
                .filter(|member| !recipients.contains(&member.id) && !member.is_leaving);
            let missing = missing.filter(|member| member.is_up || !self.leave_out);
            let results = join_all(missing.map(|member| async move {
                (member.id, self.send_to(member.id).await, member.name)
            }))
            .await;
            if results.is_empty() {
                return Ok(recipients);
            }

            let mut last_failure = None;
            for (id, result, name) in results {
                match result {
                    Ok(()) => {
                        recipients.insert(id);
                    }
                    Err(ApiError { refusal, .. }) => last_failure = Some((name, refusal)),
                }
            }

            let Some((name, reason)) = last_failure else { continue };
            self.check_not_superseded().await?;
            if Instant::now() >= deadline {
                let text = format!(
                    "'{name}' did not take the new secret: {reason} The cluster keeps its current \
                     secret. Repair the node, or stop it and add --leave-out, and try again."
                );
                return Err(Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_READY, text)
                    .with_fact("Node", name)
                    .into());
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    async fn check_not_superseded(&self) -> ApiResult<()> {
        let is_announced = self
            .api
            .read_state(|context| secret_rotation::is_announced(&context.state.hive, self.next));
        if is_announced.await? { Ok(()) } else { Err(superseded().into()) }
    }

    /// Sends the secret to one node. Returns once it is stored durably there.
    async fn send_to(&self, to: NodeId) -> ApiResult<()> {
        if to == self.api.backend.node_info().node {
            return Ok(self.api.backend.store_next_secret(self.sealed.clone()).await?);
        }

        let body = json!(SealedSecret { sealed: BASE64.encode(&self.sealed) });
        let request = PeerRequest {
            to,
            hop: Hop::first(),
            method: Verb::PUT,
            uri: self.uri,
            body: Some(&body),
        };
        match tokio::time::timeout(MEMBER_TIMEOUT, self.api.forward_json(request)).await {
            Ok(response) => response.map(drop),
            Err(_) => {
                let text = format!("it did not answer within {} s.", MEMBER_TIMEOUT.as_secs());
                Err(Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_READY, text).into())
            }
        }
    }

    /// The node's name, if it has not switched to the new secret by `deadline`. This node can now
    /// connect only to nodes that have switched, so a successful request proves that the node has.
    async fn name_if_behind(&self, node: Member, deadline: Instant) -> Option<String> {
        while self.send_to(node.id).await.is_err() {
            if Instant::now() >= deadline {
                return Some(node.name);
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use crate::fake_cluster::{FakeBackend, TestServer, run_async};

    #[test]
    fn rotation_is_refused_for_a_single_machine_cluster() {
        run_async(async {
            let fake = FakeBackend::new();
            let server = TestServer::start(&fake).await;
            let (status, body) = server.send("POST", "/cluster/secret", None).await;
            assert!(status == 409 && body.contains("run on one machine"), "{status} {body}");
        });
    }
}
