//! Starting the service of a node on another machine, for `cluster start` and `cluster node start`.
//!
//! Windows asks the machine's service control manager. Here the process of a node whose cluster was
//! stopped stays in *standby*: it has no store open, runs nothing and serves no client, but listens
//! at the node's port. A caller proves there, like a member, that it has the cluster secret, and
//! asks for a start. A service that runs takes the same request, and restarts if it has no quorum
//! and is asked to force or prevent quorum (see `peer_server`). Any request also ends the wait
//! of a service that has stopped after losing quorum.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::net::TcpListener;
use tokio::sync::{mpsc, watch};
use wolfden_api::{NodeId, names};

use super::handshake;
use super::listener::{accept_authenticated, send_response};
use super::peers::PeerContext;
use super::wire::{HandshakeRequest, HandshakeResponse};
use crate::clock::Clock;
use crate::log::LogWriter;
use crate::security::certificate_authority::VALIDITY;
use crate::security::tls::{Connection, Tls};
use crate::store::identity::Identity;

/// How long a caller waits for a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// The switches of Start-ClusterNode (reference 07.6).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StartMode {
    Normal,
    ForceQuorum,
    PreventQuorum,
}

impl StartMode {
    /// The option of the service, and of `cluster node run`, that selects it.
    #[must_use]
    pub fn option(self) -> Option<&'static str> {
        match self {
            StartMode::Normal => None,
            StartMode::ForceQuorum => Some("--force-quorum"),
            StartMode::PreventQuorum => Some("--prevent-quorum"),
        }
    }
}

/// A request to start a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StartRequest {
    /// The name or id of the node to start, or `None` for whichever node receives the request.
    pub node: Option<String>,
    pub mode: StartMode,
}

impl StartRequest {
    /// Whether the request is addressed to the node with this name and id.
    #[must_use]
    pub fn is_for(&self, name: &str, id: NodeId) -> bool {
        self.node
            .as_ref()
            .is_none_or(|wanted| names::same(wanted, name) || *wanted == id.to_string())
    }
}

/// What a node did about a [`StartRequest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StartOutcome {
    /// The service is starting in the requested mode.
    Started,
    /// The service is already running. If quorum was to be forced or prevented, it has quorum.
    Running,
    /// The service is still stopping. Ask again later.
    Stopping,
    /// The request is addressed to another node.
    OtherNode,
}

/// Sends the request to the node that listens at `address`, with the credentials of `sender`.
/// Returns that node's name and what it did.
///
/// # Errors
/// It cannot be reached, or does not have the same secret.
pub async fn send(
    sender: &Identity,
    address: &str,
    request: &StartRequest,
) -> io::Result<(String, StartOutcome)> {
    let secrets = sender.secrets();
    let tls = Tls::for_node(&secrets, &sender.name, &sender.address, Clock::start(), VALIDITY);
    let connecting = tokio::time::timeout(CONNECT_TIMEOUT, Connection::connect(address, &tls));
    let mut connection =
        connecting.await.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;

    let request = HandshakeRequest::Start(request.clone());
    let response = handshake::client_handshake(&mut connection, &secrets, &request).await?;
    let HandshakeResponse::Start { name, outcome } = response else {
        return Err(io::Error::other("it sent an unexpected answer"));
    };
    Ok((name, outcome))
}

/// Stays in standby until a start of this node is requested, and returns its mode. `stopped` are
/// the incarnations of all nodes that stopped with the cluster. If one of them still connects, it
/// has missed the stop and is notified.
pub async fn wait_in_standby(
    listener: TcpListener,
    identity: Identity,
    stopped: Vec<u64>,
    log: LogWriter,
) -> StartMode {
    let tls = Tls::for_node(
        &identity.secrets(),
        &identity.name,
        &identity.address,
        Clock::start(),
        VALIDITY,
    );
    tokio::spawn(tls.clone().renew_periodically());

    let (_secrets_tx, secrets) = watch::channel(identity.secrets());
    let identity = Arc::new(identity);
    let context =
        PeerContext { identity: Arc::clone(&identity), table: Arc::default(), log, secrets, tls };

    let (requested_tx, mut requested) = mpsc::channel(1);
    tokio::spawn(accept_authenticated(listener, context, move |connection, request, admitted| {
        let (response, mode) = answer_in_standby(&request, &identity, &stopped);
        let requested_tx = requested_tx.clone();
        async move {
            let _admitted = admitted;
            // A caller that misses the answer asks again, and finds the service running.
            let _ = send_response(connection, &response).await;
            if let Some(mode) = mode {
                let _ = requested_tx.try_send(mode);
            }
        }
    }));
    requested.recv().await.unwrap_or(StartMode::Normal)
}

/// The answer, and the mode in which to start after it.
fn answer_in_standby(
    request: &HandshakeRequest,
    identity: &Identity,
    stopped: &[u64],
) -> (HandshakeResponse, Option<StartMode>) {
    let response = |outcome| HandshakeResponse::Start { name: identity.name.clone(), outcome };
    match request {
        HandshakeRequest::Start(start) if start.is_for(&identity.name, identity.node) => {
            (response(StartOutcome::Started), Some(start.mode))
        }
        HandshakeRequest::Start(_) => (response(StartOutcome::OtherNode), None),
        HandshakeRequest::Hello(hello)
            if hello.cluster == identity.cluster_id()
                && hello.lineage < identity.newest_lineage() =>
        {
            let name = identity.name.clone();
            (HandshakeResponse::Superseded { name, lineage: identity.newest_lineage() }, None)
        }
        HandshakeRequest::Hello(hello) if stopped.contains(&hello.incarnation) => {
            (HandshakeResponse::ClusterStopped, None)
        }
        HandshakeRequest::Hello(_) | HandshakeRequest::Join { .. } => {
            let reason =
                "its service stopped with the cluster; `cluster start` on a member starts it"
                    .to_owned();
            (HandshakeResponse::Refused { reason, is_temporary: true }, None)
        }
    }
}

#[cfg(test)]
mod tests {
    use wolfden_api::Time;

    use super::*;
    use crate::lifecycle::start;
    use crate::security::cluster_secret::Secret;
    use crate::store::node_dirs::NodeDirs;

    #[tokio::test]
    async fn only_a_member_can_start_a_node_in_standby() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("bound").to_string();
        let folder = tempfile::tempdir().expect("temp dir");
        let folders = NodeDirs::create(folder.path()).expect("created");
        let member = start::form_cluster(&folders, "n1", "CL", &address, Vec::new(), Time(1))
            .expect("formed");
        let standby = tokio::spawn(wait_in_standby(
            listener,
            member.clone(),
            Vec::new(),
            LogWriter::silent(),
        ));
        let request = |node: &str, mode| StartRequest { node: Some(node.to_owned()), mode };

        let mut stranger = member.clone();
        stranger.secret = Secret::generate();
        send(&stranger, &address, &request("n1", StartMode::ForceQuorum))
            .await
            .expect_err("it has another secret");
        let answer =
            send(&member, &address, &request("n2", StartMode::Normal)).await.expect("answered");
        assert_eq!(answer, ("n1".to_owned(), StartOutcome::OtherNode));
        let answer = send(&member, &address, &request("N1", StartMode::PreventQuorum))
            .await
            .expect("answered");
        assert_eq!(answer, ("n1".to_owned(), StartOutcome::Started));
        assert_eq!(
            standby.await.expect("no panic"),
            StartMode::PreventQuorum,
            "the first two requests had no effect"
        );
    }
}
