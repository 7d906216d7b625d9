//! Incoming connections from members, joining nodes and unknown callers.
//!
//! A caller is untrusted until it proves that it knows the cluster secret
//! ([`crate::security::cluster_secret`]). Untrusted callers get a few slots and a short timeout;
//! when the slots are full the oldest is evicted, so idle connections cannot lock a member out.
//! Members' messages go to the node's task through its bounded inbox: a slow node only puts
//! backpressure on its peers' sockets.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use wolfden_api::NodeId;
use wolfden_engine::Lineage;
use wolfden_engine::replica::VoterId;
use wolfden_engine::state::{ClusterState, JoinClaim};
use wolfden_os::admission::{Admission, Limits, Pool};

use super::admission::{self, Admitted};
use super::delay_line::DelayLine;
use super::join;
use super::peers::{ConnectionGuard, PeerContext};
use super::start_request::{self, StartOutcome};
use super::wire::{self, Frame, HandshakeRequest, HandshakeResponse, Hello};
use crate::clock::Clock;
use crate::event_loop::Input;
use crate::node_handle::NodeHandle;
use crate::security::cluster_secret;
use crate::security::join_token;
use crate::security::secret_rotation;
use crate::security::tls::Connection;

/// A service authenticates within milliseconds.
const UNAUTHENTICATED: Limits = Limits { timeout: Duration::from_secs(3), ..Limits::DEFAULT };
/// Members and newcomers: each member has one connection, or two for a moment.
const NODES: Pool = Pool { clients: "nodes", connections: 256 };

/// Takes connections of other nodes until the service ends. Runs as a task of its own.
pub(crate) async fn listen(
    listener: TcpListener,
    context: PeerContext,
    inbox: mpsc::Sender<Input>,
    handle: NodeHandle,
) {
    let serve_connection = {
        let context = context.clone();
        move |stream, first, admitted| {
            serve(stream, first, context.clone(), inbox.clone(), handle.clone(), admitted)
        }
    };
    accept_authenticated(listener, context, serve_connection).await;
}

/// Takes connections for ever, and runs `serve` in a task of its own for each caller that knows the
/// cluster secret.
pub(super) async fn accept_authenticated<F: Future<Output = ()> + Send + 'static>(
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
        let (context, serve, admission) = (context.clone(), Arc::clone(&serve), admission.clone());
        tokio::spawn(async move {
            let result = admitted.handshake(authenticate(stream, &context)).await;
            match result.unwrap_or_else(|| Err(io::Error::other("it did not identify itself"))) {
                Ok(Some((stream, first))) => serve(stream, first, admitted).await,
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
        if context.table.expelled().is_some() {
            return Err(io::Error::other("it wants to join, and this node is no longer a member"));
        }
        return join_token::admit(connection, &secrets.current, Clock::start().wall_time())
            .await
            .map(|()| None);
    }
    let first = cluster_secret::server_handshake(&mut connection, &secrets).await?;
    Ok(Some((connection, first)))
}

/// Serves an authenticated connection until it ends.
async fn serve(
    stream: Connection,
    first: HandshakeRequest,
    context: PeerContext,
    inbox: mpsc::Sender<Input>,
    handle: NodeHandle,
    admitted: Admitted,
) {
    let log = context.log.clone();
    if let Err(refused) = admitted.permit.assign(NODES) {
        return log
            .warning("NODE", format!("a connection from another node was refused: {refused}"));
    }
    let result = match first {
        HandshakeRequest::Hello(hello) => serve_member(stream, hello, context, inbox, handle).await,
        HandshakeRequest::Join { name, address, claim, former_cluster } => {
            let claim = match claim {
                JoinClaim::Returning { .. }
                    if former_cluster != Some(context.identity.cluster_id()) =>
                {
                    JoinClaim::Returning { voter: None }
                }
                JoinClaim::New | JoinClaim::Returning { .. } | JoinClaim::Replacing => claim,
            };
            let response = join::handle_join_request(&handle, &context, name, address, claim).await;
            send_response(stream, &response).await.map(drop)
        }
        HandshakeRequest::Start(request) => {
            let response =
                start_request::answer_while_running(&request, &context.identity, &handle).await;
            let sent = send_response(stream, &response).await.map(drop);
            if sent.is_ok()
                && matches!(
                    response,
                    HandshakeResponse::Start { outcome: StartOutcome::Started, .. }
                )
            {
                // Ignored if the node has stopped.
                let _ = inbox.send(Input::Restart(request.mode)).await;
            }
            sent
        }
    };
    if let Err(error) = result {
        log.info("NODE", format!("a connection from another node closed: {error}"));
    }
}

pub(super) async fn send_response(
    mut stream: Connection,
    response: &HandshakeResponse,
) -> io::Result<Connection> {
    stream.write_all(&wire::encode(response)?).await?;
    stream.flush().await?;
    Ok(stream)
}

async fn serve_member(
    stream: Connection,
    hello: Hello,
    context: PeerContext,
    inbox: mpsc::Sender<Input>,
    handle: NodeHandle,
) -> io::Result<()> {
    let Hello { from, voter, lineage, .. } = hello;
    let local_ip = stream.local_addr.ip();
    let accepted = accept_hello(&hello, &context);
    let expelled = handle.read(move |engine, _| {
        expulsion_reason(engine.state(), engine.config().lineage, from, voter, lineage)
    });
    // A machine that was replaced is told so, although its successor is connected under its number.
    if matches!(accepted, Ok(_) | Err(HelloError::OtherIncarnationConnected(_)))
        && let Ok(Some(reason)) = expelled.await
    {
        send_response(stream, &HandshakeResponse::Expelled(reason.clone())).await?;
        return Err(io::Error::other(format!("refused node {from}: {reason}")));
    }
    let _guard = match accepted {
        Ok(guard) => guard,
        Err(reason) => {
            send_response(
                stream,
                &HandshakeResponse::Refused { reason: reason.to_string(), is_temporary: false },
            )
            .await?;
            return Err(io::Error::other(format!("refused node {from}: {reason}")));
        }
    };
    let stream = send_response(
        stream,
        &HandshakeResponse::Welcome { incarnation: context.identity.incarnation },
    )
    .await?;
    if inbox.send(Input::PeerConnected { from, address: hello.address }).await.is_err() {
        return Ok(());
    }
    let revoked =
        secret_rotation::wait_until_revoked(context.secrets.clone(), stream.secret.clone());
    tokio::pin!(revoked);
    let mut stream = tokio::io::BufReader::new(stream);
    let mut delay_line = None;
    loop {
        let frame = tokio::select! {
            frame = wire::read(&mut stream, wire::MAX_FRAME_BYTES) => frame?,
            () = &mut revoked => return Err(io::Error::other("the cluster secret was rotated, so that node has to reconnect")),
        };
        let Some(frame) = frame else { return Ok(()) };
        if context.table.link(from, local_ip).incoming_cut {
            continue;
        }
        let input = match frame {
            Frame::Engine(message) => Input::Peer { from, message },
            Frame::Gossip(gossip) => Input::Gossip { from, gossip },
        };
        let quality = context.table.quality(from);
        if !quality.is_ideal() {
            delay_line.get_or_insert_with(|| DelayLine::new(inbox.clone())).send(input, quality);
        } else if inbox.send(input).await.is_err() {
            return Ok(());
        }
    }
}

/// Why a member's hello is refused. The message is sent to that member.
#[derive(Debug, thiserror::Error)]
enum HelloError {
    #[error("it belongs to another cluster; check the addresses it was given")]
    OtherCluster,
    #[error("it expects node {wanted}, but this is node {own}; its address book is out of date")]
    WrongRecipient { wanted: NodeId, own: NodeId },
    #[error(
        "node {0} is already connected from another instance of its service; if this persists, one \
         instance is running on a copy of the other's folder: stop it, and start it with --as-copy"
    )]
    OtherIncarnationConnected(NodeId),
}

/// Validates a member's hello and registers its connection.
fn accept_hello(hello: &Hello, context: &PeerContext) -> Result<ConnectionGuard, HelloError> {
    let identity = &context.identity;
    if hello.cluster != identity.cluster_id() {
        return Err(HelloError::OtherCluster);
    }
    if hello.to != identity.node || hello.from == identity.node {
        return Err(HelloError::WrongRecipient { wanted: hello.to, own: identity.node });
    }
    let registered = context.table.register_incoming(hello.from, hello.incarnation);
    registered.ok_or(HelloError::OtherIncarnationConnected(hello.from))
}

/// Why the connecting node is no longer a member, if that is certain.
///
/// An unknown node may have joined a moment ago, in a log entry that this node has not seen. But
/// voter ids only grow and are never reused: an id that was already assigned and belongs to no node
/// is a former member's. A node of another lineage is left to the engines.
fn expulsion_reason(
    state: &ClusterState,
    own_lineage: Lineage,
    from: NodeId,
    voter: VoterId,
    lineage: Lineage,
) -> Option<String> {
    if lineage != own_lineage || voter.0 >= state.next_voter {
        return None;
    }
    let is_on_network = state.nodes.values().any(|node| {
        node.config
            .address
            .parse::<std::net::SocketAddr>()
            .is_ok_and(|address| !address.ip().is_loopback())
    });
    let remedy = match is_on_network {
        true => {
            "to become a member again stop its service and run `cluster node join TOKEN --rebuild`"
        }
        false => "to become a member again start it with --rebuild --join ADDRESS of a member",
    };
    match state.nodes.get(&from) {
        None => Some(format!("node {from} was evicted from this cluster; {remedy}")),
        Some(node) if node.voter.0 > voter.0 => Some(format!(
            "node {from} was replaced, or joined again with another store since; stop this one, or \
             {remedy}"
        )),
        Some(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::peers::tests::test_context;
    use wolfden_api::Guid;

    #[test]
    fn hello_is_accepted_only_from_members_of_this_cluster() {
        let good = Hello {
            cluster: Guid(7),
            from: NodeId(2),
            incarnation: 5,
            address: "127.0.0.1:2".into(),
            to: NodeId(1),
            voter: VoterId(2),
            lineage: Lineage::default(),
        };
        let check = |change: fn(&mut Hello), expected: Option<&str>| {
            let context = test_context();
            let _present = context.table.register_incoming(NodeId(3), 5);
            let mut hello = good.clone();
            change(&mut hello);
            match (accept_hello(&hello, &context), expected) {
                (Ok(_), None) => {}
                (Err(reason), Some(part)) => assert!(reason.to_string().contains(part), "{reason}"),
                (admitted, expected) => panic!("{:?} instead of {expected:?}", admitted.err()),
            }
        };
        check(|_| {}, None);
        check(|h| h.from = NodeId(3), None);
        check(|h| (h.from, h.incarnation) = (NodeId(3), 6), Some("another instance"));
        check(|h| h.cluster = Guid(8), Some("another cluster"));
        check(|h| h.to = NodeId(3), Some("expects node 3"));
        check(|h| h.from = NodeId(1), Some("address book"));
    }
}
