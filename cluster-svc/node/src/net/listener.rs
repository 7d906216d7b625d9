//! Accepts and authenticates incoming connections. On a running node, `peer_server` then serves
//! them.
//!
//! A caller is untrusted until it proves that it knows the cluster secret
//! ([`super::handshake`]). Untrusted callers get a few slots and a short timeout;
//! when the slots are full the oldest is evicted, so idle connections cannot lock a member out.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use wolfden_os::admission::{Admission, Limits, Pool};

use super::admission::{self, Admitted};
use super::peers::PeerContext;
use super::wire::{self, HandshakeRequest, HandshakeResponse};
use super::{handshake, join_token};
use crate::clock::Clock;
use crate::security::tls::Connection;

/// A service authenticates within milliseconds.
const UNAUTHENTICATED: Limits = Limits { timeout: Duration::from_secs(3), ..Limits::DEFAULT };
/// Members and newcomers: each member has one connection, or two for a moment.
pub(crate) const NODES: Pool = Pool { clients: "nodes", connections: 256 };

/// Takes connections for ever, and runs `serve` in a task of its own for each caller that knows the
/// cluster secret.
pub(crate) async fn accept_authenticated<F: Future<Output = ()> + Send + 'static>(
    listener: TcpListener,
    context: PeerContext,
    serve: impl Fn(Connection, HandshakeRequest, Admitted) -> F + Send + Sync + 'static,
) {
    let serve = Arc::new(serve);
    let admission = Admission::new(UNAUTHENTICATED);
    loop {
        let (stream, admitted) = match admission::accept(&listener, &admission).await {
            Ok(accepted) => accepted,
            Err(error) => {
                context.log.warning("NODE", format!("a connection was not accepted: {error}"));
                continue;
            }
        };

        let context = context.clone();
        let serve = Arc::clone(&serve);
        let admission = admission.clone();
        tokio::spawn(async move {
            let result = admitted.handshake(authenticate(stream, &context)).await;
            match result.unwrap_or_else(|| Err(io::Error::other("it did not identify itself"))) {
                Ok(Some((stream, request))) => serve(stream, request, admitted).await,
                Ok(None) => context.log.info(
                    "NODE",
                    "a node with a valid join token was sent the cluster secret".into(),
                ),
                Err(reason) => {
                    if let Some(count) = admission.count_rejection() {
                        context.log.info(
                            "NODE",
                            format!("a connection was rejected ({count} so far): {reason}"),
                        );
                    }
                }
            }
        });
    }
}

/// Authenticates an incoming connection. `None`: it presented a valid join token and has been sent
/// the secret.
async fn authenticate(
    stream: TcpStream,
    context: &PeerContext,
) -> io::Result<Option<(Connection, HandshakeRequest)>> {
    let secrets = context.secrets.borrow().clone();
    let (mut connection, is_node) = Connection::accept(stream, &context.tls).await?;
    if !is_node {
        // This node's secret may be outdated; the joining node tries the next member.
        if context.table.absence().is_some() {
            return Err(io::Error::other("it wants to join, and this node is no longer a member"));
        }
        return join_token::admit(connection, &secrets.current, Clock::start().wall_time())
            .await
            .map(|()| None);
    }

    let request = handshake::server_handshake(&mut connection, &secrets).await?;
    Ok(Some((connection, request)))
}

pub(crate) async fn send_response(
    mut stream: Connection,
    response: &HandshakeResponse,
) -> io::Result<Connection> {
    stream.write_all(&wire::encode(response)?).await?;
    stream.flush().await?;
    Ok(stream)
}
