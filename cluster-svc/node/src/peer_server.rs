//! Serves the authenticated callers of a running node: members, joining nodes and start requests.
//!
//! Members' messages go to the node's task through its bounded inbox, so a slow node only puts
//! backpressure on its peers' sockets.
//!
//! A *sponsor* is the member that a joining node asks to admit it. An *incarnation* is one run of a
//! node's Cluster service. A *voter id* identifies a member's store, and a store's *lineage*
//! changes each time quorum is forced.

use std::io;
use std::time::Duration;

use tokio::net::TcpListener;
use tokio::sync::mpsc;
use wolfden_api::codes::win32;
use wolfden_api::{NodeId, RequestError};
use wolfden_engine::replica::VoterId;
use wolfden_engine::state::{ClusterState, CommandOutput, JoinClaim, NodeCommand};

use crate::event_loop::Input;
use crate::event_loop::node_handle::NodeHandle;
use crate::net::admission::Admitted;
use crate::net::delay_line::DelayLine;
use crate::net::join::{check_address, check_node_name, is_long_wait};
use crate::net::listener::{NODES, accept_authenticated, send_response};
use crate::net::peers::{ConnectionGuard, ForcedPeer, PeerContext};
use crate::net::start_request::{StartMode, StartOutcome, StartRequest};
use crate::net::wire::{self, Frame, HandshakeRequest, HandshakeResponse, Hello};
use crate::security::secret_rotation;
use crate::security::tls::Connection;
use crate::store::identity::{Identity, Membership};

/// How long a running service tries to learn whether its cluster was told to stop, before it
/// answers.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1);

/// Takes connections of other nodes until the service ends. Runs as a task of its own.
pub(crate) async fn listen(
    listener: TcpListener,
    context: PeerContext,
    inbox: mpsc::Sender<Input>,
    handle: NodeHandle,
) {
    let serve_connection = {
        let context = context.clone();
        move |stream, request, admitted| {
            serve(stream, request, context.clone(), inbox.clone(), handle.clone(), admitted)
        }
    };
    accept_authenticated(listener, context, serve_connection).await;
}

/// Serves an authenticated connection until it ends.
async fn serve(
    stream: Connection,
    request: HandshakeRequest,
    context: PeerContext,
    inbox: mpsc::Sender<Input>,
    handle: NodeHandle,
    admitted: Admitted,
) {
    let log = context.log.clone();
    if let Err(refused) = admitted.permit.assign(NODES) {
        log.warning("NODE", format!("a connection from another node was refused: {refused}"));
        return;
    }

    let result = match request {
        // Node ids mean nothing across lineages, so the lineage is compared first.
        HandshakeRequest::Hello(hello)
            if hello.cluster == context.identity.cluster_id()
                && hello.lineage != context.identity.lineage =>
        {
            answer_other_lineage(stream, hello, &context).await
        }
        HandshakeRequest::Hello(hello) => serve_member(stream, hello, context, inbox, handle).await,
        HandshakeRequest::Join { name, address, claim, former_cluster } => {
            if matches!(claim, JoinClaim::Rejoining { .. }) {
                let wanted = name.clone();
                let member =
                    handle.read(move |engine, _| Some(engine.state().find_node(&wanted)?.id));
                // A link that a lab has cut still opens connections.
                if let Ok(Some(member)) = member.await
                    && context.table.is_cut(member, stream.local_addr.ip())
                {
                    return;
                }
            }

            // A voter id from another cluster means nothing in this one.
            let claim = match claim {
                JoinClaim::Returning { .. }
                    if former_cluster != Some(context.identity.cluster_id()) =>
                {
                    JoinClaim::Returning { voter: None }
                }
                JoinClaim::New
                | JoinClaim::Returning { .. }
                | JoinClaim::Replacing
                | JoinClaim::Rejoining { .. } => claim,
            };
            let response = handle_join_request(&handle, &context, name, address, claim).await;
            send_response(stream, &response).await.map(drop)
        }
        HandshakeRequest::Start(request) => {
            let response = answer_while_running(&request, &context.identity, &handle).await;
            let should_restart =
                matches!(response, HandshakeResponse::Start { outcome: StartOutcome::Started, .. });
            // A normal restart is queued first, so that the caller never finds the service still
            // stopped. The other modes end this process, so the caller must get its answer first.
            let is_normal = request.mode == StartMode::Normal;
            if should_restart && is_normal {
                // Ignored if the node has stopped.
                let _ = inbox.send(Input::Restart(request.mode)).await;
            }
            let sent = send_response(stream, &response).await.map(drop);
            if should_restart && !is_normal && sent.is_ok() {
                let _ = inbox.send(Input::Restart(request.mode)).await;
            }
            sent
        }
    };

    if let Err(error) = result {
        log.info("NODE", format!("a connection from another node closed: {error}"));
    }
}

/// Refuses the hello of another lineage. Whichever node has the older one learns that it was
/// superseded.
async fn answer_other_lineage(
    stream: Connection,
    hello: Hello,
    context: &PeerContext,
) -> io::Result<()> {
    if context.table.is_cut(hello.from, stream.local_addr.ip()) {
        return Ok(());
    }

    let lineage = context.table.superseded_by().unwrap_or(context.identity.newest_lineage());
    let response = if hello.lineage < lineage {
        HandshakeResponse::Superseded { name: context.identity.name.clone(), lineage }
    } else {
        let Hello { lineage, name, address, .. } = hello;
        context.table.report_forced_peer(ForcedPeer { lineage, name, address });
        let reason = "it has missed a forced quorum, and has to rejoin first".to_owned();
        HandshakeResponse::Refused { reason, is_temporary: true }
    };
    send_response(stream, &response).await.map(drop)
}

/// Accepts or refuses a member's hello, and then forwards its messages to the node's task, applying
/// any link faults that a lab has injected. Returns when the connection closes, its secret is
/// revoked, or this node stops.
async fn serve_member(
    stream: Connection,
    hello: Hello,
    context: PeerContext,
    inbox: mpsc::Sender<Input>,
    handle: NodeHandle,
) -> io::Result<()> {
    let Hello { from, voter, .. } = hello;
    let local_ip = stream.local_addr.ip();
    let accepted = accept_hello(&hello, &context);
    let expelled = handle.read(move |engine, _| expulsion_reason(engine.state(), from, voter));
    // A replaced machine is notified even though its successor is connected under its node id.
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
            () = &mut revoked => {
                return Err(io::Error::other(
                    "the cluster secret was rotated, so that node has to reconnect",
                ));
            }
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
/// is a former member's.
fn expulsion_reason(state: &ClusterState, from: NodeId, voter: VoterId) -> Option<String> {
    if voter.0 >= state.next_voter {
        return None;
    }
    match state.nodes.get(&from) {
        None => {
            Some(format!("node {from} was evicted from this cluster; {}", how_to_rejoin(state)))
        }
        Some(node) if node.voter > voter => Some(format!(
            "node {from} was replaced, or joined again with another store since; stop this one, or {}",
            how_to_rejoin(state)
        )),
        Some(_) => None,
    }
}

/// The advice for a node that was expelled.
fn how_to_rejoin(state: &ClusterState) -> &'static str {
    let is_on_network = state.nodes.values().any(|node| {
        node.config
            .address
            .parse::<std::net::SocketAddr>()
            .is_ok_and(|address| !address.ip().is_loopback())
    });
    match is_on_network {
        true => {
            "to become a member again stop its service and run `cluster node join TOKEN --rebuild`"
        }
        false => "to become a member again start it with --rebuild --join ADDRESS of a member",
    }
}

/// A running service's answer to a start request.
async fn answer_while_running(
    request: &StartRequest,
    identity: &Identity,
    handle: &NodeHandle,
) -> HandshakeResponse {
    let response = |outcome| HandshakeResponse::Start { name: identity.name.clone(), outcome };
    if !request.is_for(&identity.name, identity.node) {
        return response(StartOutcome::OtherNode);
    }

    // Without quorum the node's own state is all there is.
    let _ = tokio::time::timeout(CATCH_UP_TIMEOUT, handle.catch_up()).await;
    let mode = request.mode;
    let outcome = handle.read(move |engine, now| {
        let config = engine.config();
        let nodes = &engine.state().nodes;
        let is_leaving = nodes
            .get(&config.node)
            .is_some_and(|own| own.leaving && own.incarnation == config.incarnation);
        // The cluster forgets that a node is leaving once it has left, which is before its process
        // ends.
        if is_leaving || engine.is_leaving() {
            StartOutcome::Stopping
        } else if engine.restart_time().is_some()
            || (mode != StartMode::Normal && !engine.is_quorate(now))
        {
            StartOutcome::Started
        } else {
            StartOutcome::Running
        }
    });
    response(outcome.await.unwrap_or(StartOutcome::Stopping))
}

/// The sponsor's side: handles the join request of an authenticated node.
async fn handle_join_request(
    handle: &NodeHandle,
    context: &PeerContext,
    name: String,
    address: String,
    claim: JoinClaim,
) -> HandshakeResponse {
    let identity = &context.identity;
    let refused =
        |reason: String, is_temporary| HandshakeResponse::Refused { reason, is_temporary };
    if let Err(error) = check_node_name(&name) {
        return refused(error.to_string(), false);
    }
    if let Err(error) = check_address(&address, &identity.address) {
        return refused(error.to_string(), false);
    }

    let command = NodeCommand::JoinNode { name, address, claim };
    let (node, voter) = match handle.submit(command.into()).await {
        Ok(CommandOutput::Node { node, voter }) => (node, voter),
        Ok(CommandOutput::Done | CommandOutput::Pending | CommandOutput::Imported(_)) => {
            return refused("the sponsor did not understand its own cluster's answer".into(), true);
        }
        Err(RequestError::Refused(refusal))
            if refusal.code == win32::ERROR_CLUSTER_NODE_NOT_MEMBER =>
        {
            return match handle.read(|engine, _| how_to_rejoin(engine.state())).await {
                Ok(advice) => HandshakeResponse::Expelled(format!("{refusal}; {advice}")),
                Err(stopped) => refused(stopped.to_string(), true),
            };
        }
        // A repeated join keeps its node id, so retrying is safe whatever the outcome was.
        Err(error) => {
            let is_temporary = match &error {
                RequestError::Unknown(_) => true,
                // The previous incarnation of a rejoining node may still count as up for a moment.
                RequestError::Refused(refusal)
                    if refusal.code == win32::ERROR_CLUSTER_NODE_EXISTS =>
                {
                    claim != JoinClaim::New
                }
                RequestError::Refused(refusal) if is_long_wait(refusal) => false,
                RequestError::Refused(refusal) => matches!(
                    refusal.code,
                    win32::ERROR_CLUSTER_NO_QUORUM
                        | win32::ERROR_CLUSTER_SHUTTING_DOWN
                        | win32::ERROR_CLUSTER_NODE_NOT_READY
                ),
            };
            return refused(format!("{error} (error {})", error.code()), is_temporary);
        }
    };

    let snapshot = handle
        .read(|engine, _| {
            let nodes = engine.state().nodes.iter();
            let peers = nodes.map(|(id, node)| (*id, node.config.address.clone())).collect();
            (peers, engine.config().lineage)
        })
        .await;
    match snapshot {
        Ok((peers, lineage)) => HandshakeResponse::Joined(Membership {
            cluster: identity.cluster_id(),
            node,
            voter,
            seed: identity.seed,
            lineage,
            peers,
            former_secrets: context.secrets.borrow().previous.clone(),
        }),
        Err(stopped) => refused(stopped.to_string(), true),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::peers::tests::test_context;
    use wolfden_api::Guid;
    use wolfden_engine::Lineage;

    #[test]
    fn hello_is_accepted_only_from_members_of_this_cluster() {
        let good = Hello {
            cluster: Guid(7),
            from: NodeId(2),
            name: "n2".into(),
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
