//! Remembers the token with which a request was authenticated, so that the token can be checked
//! again when the request's change is applied.
//!
//! Any amount of time can pass between authentication and commit, if the node is cut off or the
//! client is slow. A node that serves a network therefore commits each change together with a
//! condition that fails if the cluster secret has been rotated in the meantime.

use std::cell::Cell;

use wolfden_api::codes::win32;
use wolfden_api::{Operation, Refusal, RequestError};
use wolfden_engine::state::{Command, CommandOutput};
use wolfden_node::NodeHandle;
use wolfden_node::security::api_token::Token;
use wolfden_node::security::secret_rotation;

tokio::task_local! {
    static AUTHORIZATION: Authorization;
}

struct Authorization {
    /// The cluster token when the client authenticated.
    token: Token,
    /// Whether the request is abandoned when the token is revoked. See [`outlive_rotation`].
    is_cancellable: Cell<bool>,
}

/// Runs `work` for a client who authenticated while `token` was the cluster token. `None` if
/// `revoked` completes first: `work` is not polled after that.
pub(crate) async fn run<T>(
    token: Token,
    revoked: impl Future<Output = ()>,
    work: impl Future<Output = T>,
) -> Option<T> {
    let cancelled = async {
        revoked.await;
        if !AUTHORIZATION.with(|authorization| authorization.is_cancellable.get()) {
            std::future::pending::<()>().await;
        }
    };

    let race = async {
        tokio::select! {
            biased;
            () = cancelled => None,
            output = work => Some(output),
        }
    };

    AUTHORIZATION.scope(Authorization { token, is_cancellable: Cell::new(true) }, race).await
}

/// The token with which to act for the current request. Using the latest token instead would let a
/// request that was authenticated just before a rotation act after the rotation. `None` outside a
/// request, and in a request that rotates the secret.
pub(crate) fn token() -> Option<Token> {
    AUTHORIZATION
        .try_with(|current| current.is_cancellable.get().then(|| current.token.clone()))
        .ok()
        .flatten()
}

/// Lets the current request continue when its token is replaced, because this request performs the
/// rotation. Its changes still take effect only before the rotation.
pub(crate) fn outlive_rotation() {
    let _ = AUTHORIZATION.try_with(|authorization| authorization.is_cancellable.set(false));
}

/// Commits a command, unless the secret of the current request is retired before it is applied.
pub(super) async fn submit(
    node: &NodeHandle,
    command: Command,
) -> Result<CommandOutput, RequestError> {
    // Only a cluster on several machines can rotate its secret, and the nodes of such a cluster
    // serve their API over TLS.
    let can_rotate = node.metadata().api_address.starts_with(wolfden_client::tls::SCHEME);
    let secret = AUTHORIZATION.try_with(|authorization| authorization.token.secret.clone()).ok();
    let secret = match secret {
        Some(secret) if can_rotate => secret,
        _ => return node.submit(command).await,
    };

    // Read the state before the secrets, so that no rotation is missed. `is_retired` detects a
    // rotation that this state already includes, and any later rotation makes `rotation_guard`
    // fail.
    let state = node.state().await?;
    let rotation_guard =
        Operation::Registry { batch: secret_rotation::unless_rotated(&state.hive) };
    let secrets = node.secrets();
    let is_retired = || *secrets.borrow().current_in(&state.hive) != secret;
    if is_retired() {
        return Err(rotated().into());
    }

    let guarded = Command::Batch(vec![Command::Service(rotation_guard), command]);
    match node.submit(guarded).await {
        // Either the guard or the command was refused. Although `state` is unchanged, `secrets` is
        // a live channel, so `is_retired` now also sees a rotation that happened in between.
        Err(RequestError::Refused(_)) if is_retired() => Err(rotated().into()),
        result => result,
    }
}

/// The refusal for a request whose token has been replaced by a rotation. Its error code makes
/// libclusapi reconnect.
pub(crate) fn rotated() -> Refusal {
    let text =
        "The cluster secret was rotated during this request. Send it again with the new token.";
    Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_READY, text)
}
