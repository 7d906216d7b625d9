//! `/cluster/secret`: rotates the secret of a running cluster (`cluster_node::secrets` lists the steps and why they can
//! be interrupted safely).
//!
//! `POST` is for users; nodes use `PUT` to distribute the next secret.

use std::time::Duration;

use axum::extract::State;
use axum::http::{Method as Verb, Uri};
use axum::{Extension, Json};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use clusreg::VecSet;
use cluster_engine::state::{Command, NodeState};
use cluster_engine::{NodeId, Refusal, code};
use cluster_node::secret::Secret;
use cluster_node::secrets;
use futures_util::future::join_all;
use resapi_sys_mock::access::tls;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::time::Instant;

use super::Api;
use super::extract::{Asked, Body, Nothing};
use super::forward::Hop;
use super::guard::{Guard, READERS_KEY};
use super::refused::Answered;
use super::row::{By, Method, Row, row};
use super::views::Sight;

/// How long the members may take until all have the next secret.
const GIVING: Duration = Duration::from_secs(20);
/// How long one of them may take at a time.
const ONE_LIMIT: Duration = Duration::from_secs(5);
/// How long they may take to use it, once that is agreed.
const USING: Duration = Duration::from_secs(10);
/// How long between two attempts.
const TRY_AGAIN: Duration = Duration::from_millis(100);

/// A rotation request.
#[derive(Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub(super) struct Rotation {
    /// Proceed even if members are down. They are refused afterwards and must rejoin.
    leave_out: bool,
}

/// The next secret, from one node to another.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct SealedSecret {
    /// Only members can read it.
    sealed: String,
}

/// The result of rotating the cluster secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct RotationView {
    /// The new cluster token.
    pub token: String,
    /// Members that were down and must rejoin.
    pub left_out: Vec<String>,
    /// Members that have the secret and do not use it yet, because they have not heard from the others since.
    pub behind: Vec<String>,
}

pub(super) fn rows() -> Vec<Row> {
    let rotate = "Gives a cluster on several machines another secret, so that evicted machines, old tokens and old backups are refused";
    let take = "Gives this node the next secret of the cluster; only nodes send this";
    vec![
        row(Method::Post, "/cluster/secret", rotate, By::TruthAlone, rotate_secret)
            .takes::<Rotation>()
            .answers::<RotationView>(),
        row(Method::Put, "/cluster/secret", take, By::Itself, take_secret).takes::<SealedSecret>().answers::<Nothing>(),
    ]
}

async fn take_secret(
    State(api): State<Api>,
    Asked(Nothing {}): Asked<Nothing>,
    Body(SealedSecret { sealed }): Body<SealedSecret>,
) -> Answered<()> {
    let sealed = BASE64.decode(sealed).map_err(|error| {
        Refusal::new(code::ERROR_INVALID_PARAMETER, format!("Sealed is not in Base64 ({error}); only nodes send this."))
    })?;
    Ok(api.backend.take_next_secret(sealed).await?)
}

async fn rotate_secret(
    State(api): State<Api>,
    Extension(guard): Extension<Guard>,
    Asked(Nothing {}): Asked<Nothing>,
    uri: Uri,
    Body(Rotation { leave_out }): Body<Rotation>,
) -> Answered<Json<RotationView>> {
    let former = guard.token();
    if tls::authority_of(&former).is_none() {
        let text = "All nodes of this cluster run on one machine, where folder permissions protect the secret. Only \
                    a cluster on several machines can rotate it.";
        return Err(Refusal::new(code::ERROR_NOT_SUPPORTED, text).into());
    }
    let present = members(&api).await?;
    if let Some(leaving) = present.iter().find(|one| one.is_leaving) {
        let name = &leaving.name;
        let text = format!(
            "'{name}' is being evicted and is still releasing its groups. Try again when `cluster node list` no \
             longer shows it, so that it does not receive the new secret."
        );
        return Err(Refusal::new(code::ERROR_CLUSTER_NODE_NOT_READY, text).fact("Node", name).into());
    }
    let down: Vec<String> = present.into_iter().filter(|one| !one.is_up).map(|one| one.name).collect();
    if !down.is_empty() && !leave_out {
        let down = down.join(", ");
        let text = format!(
            "Not up: {down}. A node that is down does not receive the new secret, and would have to join again \
             afterwards. Start it first, or evict it if it is gone for good. To go on without it: `cluster \
             rotate-secret --leave-out`."
        );
        return Err(Refusal::new(code::ERROR_CLUSTER_NODE_DOWN, text).fact("Nodes", down).into());
    }

    let next = Secret::draw();
    api.submit(Command::Registry { batch: secrets::announce(&next) }).await?;
    let giving = Giving { api: &api, uri: &uri, sealed: api.backend.seal_secret(&next), leave_out };
    let given = giving.to_all().await?;
    // Read-only tokens name the former authority, and whoever was evicted may have seen them.
    let batch = secrets::establish(&next).delete_tree(READERS_KEY);
    api.submit(Command::Registry { batch }).await?;

    // Everything that was asked for has happened; what follows only looks.
    let end = Instant::now() + USING;
    let mut tokens = guard.tokens();
    let _ = tokio::time::timeout_at(end, tokens.wait_for(|token| token.text != former)).await;
    let others = members(&api).await?.into_iter().filter(|one| one.id != api.backend.facts().node);
    let (with, without): (Vec<Member>, Vec<Member>) = others.partition(|one| given.contains(&one.id));
    let behind = join_all(with.into_iter().map(|one| giving.is_behind(one, end))).await;
    Ok(Json(RotationView {
        token: guard.token(),
        left_out: without.into_iter().map(|one| one.name).collect(),
        behind: behind.into_iter().flatten().collect(),
    }))
}

/// A member of the cluster.
struct Member {
    id: NodeId,
    name: String,
    is_up: bool,
    /// It is being evicted.
    is_leaving: bool,
}

async fn members(api: &Api) -> Answered<Vec<Member>> {
    let all = |sight: Sight<'_>| {
        let nodes = sight.state.nodes.values();
        let member = |node: &cluster_engine::state::Node| Member {
            id: node.id,
            name: node.config.name.clone(),
            is_up: node.state == NodeState::Up,
            is_leaving: sight.state.later.evicting.contains(&node.id),
        };
        nodes.map(member).collect()
    };
    api.see(all).await
}

/// The next secret on its way to the members.
struct Giving<'a> {
    api: &'a Api,
    uri: &'a Uri,
    sealed: Vec<u8>,
    /// Those that are down go without.
    leave_out: bool,
}

impl Giving<'_> {
    /// Gives it to every member, also to those that come up meanwhile.
    async fn to_all(&self) -> Answered<VecSet<NodeId>> {
        let end = Instant::now() + GIVING;
        let mut given = VecSet::new();
        loop {
            let missing =
                members(self.api).await?.into_iter().filter(|one| !given.contains(&one.id) && !one.is_leaving);
            let missing = missing.filter(|one| one.is_up || !self.leave_out);
            let answers = join_all(missing.map(|one| async move { (one.id, self.to(one.id).await, one.name) })).await;
            if answers.is_empty() {
                return Ok(given);
            }
            let mut trouble = None;
            for (id, answer, name) in answers {
                match answer {
                    Ok(()) => drop(given.insert(id)),
                    Err(why) => trouble = Some((name, why)),
                }
            }
            let Some((name, why)) = trouble else { continue };
            if Instant::now() >= end {
                let text = format!(
                    "'{name}' did not take the new secret: {why} The cluster keeps its current secret. Repair the \
                     node, or stop it and add --leave-out, and try again."
                );
                return Err(Refusal::new(code::ERROR_CLUSTER_NODE_NOT_READY, text).fact("Node", name).into());
            }
            tokio::time::sleep(TRY_AGAIN).await;
        }
    }

    /// Comes back when it is safe there; otherwise says why not.
    async fn to(&self, node: NodeId) -> Result<(), String> {
        if node == self.api.backend.facts().node {
            return self.api.backend.take_next_secret(self.sealed.clone()).await.map_err(|refusal| refusal.message);
        }
        let body = json!(SealedSecret { sealed: BASE64.encode(&self.sealed) });
        let asked = self.api.forwarder.ask(self.api, node, Hop::first(), Verb::PUT, self.uri, Some(&body));
        match tokio::time::timeout(ONE_LIMIT, asked).await {
            Ok(answer) => answer.map(drop).map_err(|refused| refused.refusal.message),
            Err(_) => Err(format!("it did not answer within {} s.", ONE_LIMIT.as_secs())),
        }
    }

    /// Its name, if it does not use the secret in time. This node talks to who uses it and to nobody else, so any answer will do.
    async fn is_behind(&self, node: Member, end: Instant) -> Option<String> {
        while self.to(node.id).await.is_err() {
            if Instant::now() >= end {
                return Some(node.name);
            }
            tokio::time::sleep(TRY_AGAIN).await;
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use crate::fake::{Fake, Server, run};

    #[test]
    fn a_cluster_on_one_machine_keeps_its_secret() {
        run(async {
            let fake = Fake::new();
            let server = Server::start(&fake).await;
            let (status, body) = server.send("POST", "/cluster/secret", None).await;
            assert!(status == 409 && body.contains("run on one machine"), "{status} {body}");
        });
    }
}
