//! An outgoing connection to a peer: it tries the peer's candidate addresses, sends from a bounded
//! queue, and reconnects with backoff.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::{Notify, mpsc, watch};
use wolfden_api::NodeId;

use super::handshake;
use super::peer_addresses::PeerAddresses;
use super::peers::{Absence, ForcedPeer, MAX_QUEUED_BYTES, PeerContext};
use super::wire::{HANDSHAKE_TIMEOUT, HandshakeRequest, HandshakeResponse, Hello};
use crate::security::secret_rotation;
use crate::security::tls::{self, Connection};

/// How long opening a connection may take.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// A peer that reads nothing for this long is disconnected: the queued frames are too old to be
/// useful.
const WRITE_TIMEOUT: Duration = Duration::from_secs(3);
/// The delay before the first retry; it doubles up to [`MAX_BACKOFF`].
const INITIAL_BACKOFF: Duration = Duration::from_millis(50);
/// The longest pause between two attempts.
const MAX_BACKOFF: Duration = Duration::from_secs(1);

/// Appended to the error when the peer does not share this node's secret.
const REJOIN_HINT: &str = ". If one of the two was down when the cluster secret was rotated \
    (`cluster rotate-secret`), or was evicted, stop it and rejoin it with `cluster node join TOKEN \
    --rebuild`. Get the token from `cluster node token` on a member";

/// The task of one outgoing connection.
pub(super) struct Dialer {
    /// The peer.
    pub(super) to: NodeId,
    /// This connection goes to the peer's primary address, not to one on an additional network.
    pub(super) is_primary: bool,
    pub(super) context: PeerContext,
    /// The send queue.
    pub(super) frames: mpsc::Receiver<Vec<u8>>,
    /// Total size of the queued frames.
    pub(super) queued_bytes: Arc<AtomicUsize>,
    /// The connection is established and accepts frames.
    pub(super) is_open: Arc<AtomicBool>,
    /// The current gossip was queued on this connection. Reset on every reconnect.
    pub(super) has_sent_gossip: Arc<AtomicBool>,
    /// The peer's candidate addresses.
    pub(super) addresses: watch::Receiver<PeerAddresses>,
    /// Ends the pause before the next attempt.
    pub(super) retry_now: Arc<Notify>,
}

impl Dialer {
    /// Connects and reconnects until the send queue is closed.
    pub(super) async fn run(mut self) {
        let mut backoff = INITIAL_BACKOFF;
        let mut attempt = 0;
        let mut logged_errors = BTreeMap::new();
        loop {
            let address = self.addresses.borrow_and_update().for_attempt(attempt).0.to_owned();
            let opened = tokio::select! {
                opened = connect(&self.context, self.to, &address) => opened,
                // The addresses changed: start over, since the current attempt may never complete.
                changed = self.addresses.changed() => {
                    if changed.is_err() {
                        return;
                    }
                    attempt = 0;
                    continue;
                }
            };

            match opened {
                Ok(connection) => {
                    backoff = INITIAL_BACKOFF;
                    logged_errors.clear();
                    self.set_connected(Some(&address));
                    let result = self.send_frames(connection, &address).await;
                    self.set_connected(None);
                    let Err(error) = result else { return };
                    self.context
                        .log
                        .info("NODE", format!("the connection to node {} ended: {error}", self.to));
                }
                Err(error) => {
                    let mut text = error.to_string();
                    if tls::is_foreign_certificate(&error) {
                        text.push_str(REJOIN_HINT);
                    }
                    // Log each error once, not on every retry.
                    if logged_errors.get(&address) != Some(&text) {
                        self.context.log.info(
                            "NODE",
                            format!("node {} at {address} cannot be reached: {text}", self.to),
                        );
                        logged_errors.insert(address, text);
                    }

                    attempt += 1;
                    // Try the other addresses at once; back off only after a full round.
                    let (_, starts_new_round) = self.addresses.borrow().for_attempt(attempt);
                    if !starts_new_round {
                        continue;
                    }
                }
            }

            self.discard_queued();
            tokio::select! {
                () = tokio::time::sleep(backoff) => backoff = (backoff * 2).min(MAX_BACKOFF),
                () = self.retry_now.notified() => backoff = INITIAL_BACKOFF,
                changed = self.addresses.changed() => match changed {
                    Ok(()) => {
                        attempt = 0;
                        backoff = INITIAL_BACKOFF;
                    }
                    // The node's task has dropped this connection.
                    Err(_) => return,
                },
            }
        }
    }

    /// Writes queued frames until an error occurs. `Ok` means that the send queue was closed.
    async fn send_frames(&mut self, connection: Connection, address: &str) -> io::Result<()> {
        let revoked = secret_rotation::wait_until_revoked(
            self.context.secrets.clone(),
            connection.secret.clone(),
        );
        tokio::pin!(revoked);

        let (mut reader, mut writer) = tokio::io::split(connection);
        let mut probe = [0; 1];
        loop {
            tokio::select! {
                frame = self.frames.recv() => {
                    let Some(mut frame) = frame else { return Ok(()) };
                    self.queued_bytes.fetch_sub(frame.len(), Ordering::AcqRel);
                    // Coalesce the frames already queued into one write.
                    while frame.len() < MAX_QUEUED_BYTES && let Ok(next) = self.frames.try_recv() {
                        self.queued_bytes.fetch_sub(next.len(), Ordering::AcqRel);
                        frame.extend_from_slice(&next);
                    }

                    let writing = async {
                        writer.write_all(&frame).await?;
                        writer.flush().await
                    };
                    let writing = tokio::time::timeout(WRITE_TIMEOUT, writing);
                    writing.await.map_err(|_| io::Error::other("it has stopped reading"))??;
                }
                bytes_read = reader.read(&mut probe) => match bytes_read? {
                    0 => return Err(io::Error::other("the other node closed it")),
                    _ => return Err(io::Error::other("it sent unexpected data")),
                },
                () = &mut revoked => {
                    return Err(io::Error::other("the cluster secret was rotated; reconnecting"));
                }
                // A peer that is forgotten still gets what is queued: that is how it learns of its
                // eviction.
                Ok(()) = self.addresses.changed() => {
                    if self.addresses.borrow_and_update().has_moved_from(address) {
                        return Err(io::Error::other("the node has moved"));
                    }
                }
            }
        }
    }

    fn set_connected(&self, address: Option<&str>) {
        self.has_sent_gossip.store(false, Ordering::Release);
        self.is_open.store(address.is_some(), Ordering::Release);
        if self.is_primary {
            self.context.table.set_connected_address(self.to, address);
        }
    }

    fn discard_queued(&mut self) {
        while let Ok(frame) = self.frames.try_recv() {
            self.queued_bytes.fetch_sub(frame.len(), Ordering::AcqRel);
        }
    }
}

/// Connects to a peer at this address and performs the handshake.
pub(super) async fn connect(
    context: &PeerContext,
    to: NodeId,
    address: &str,
) -> io::Result<Connection> {
    // On loopback no packet is lost, so trying again gains nothing while the peer is busy with
    // other handshakes.
    let is_loopback = address.parse().is_ok_and(|address: SocketAddr| address.ip().is_loopback());
    let timeout = if is_loopback { HANDSHAKE_TIMEOUT } else { CONNECT_TIMEOUT };
    let connecting = tokio::time::timeout(timeout, Connection::connect(address, &context.tls));
    let mut connection =
        connecting.await.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;

    let identity = &context.identity;
    let hello = HandshakeRequest::Hello(Hello {
        cluster: identity.cluster_id(),
        from: identity.node,
        name: identity.name.clone(),
        incarnation: identity.incarnation,
        address: identity.address.clone(),
        to,
        voter: identity.voter,
        lineage: identity.lineage,
    });

    let secrets = context.secrets.borrow().clone();
    match handshake::client_handshake(&mut connection, &secrets, &hello).await? {
        HandshakeResponse::Welcome { incarnation }
            if context.table.accepts_incarnation(to, incarnation) =>
        {
            Ok(connection)
        }
        HandshakeResponse::Welcome { .. } => {
            Err(io::Error::other("another incarnation of the node answers there"))
        }
        HandshakeResponse::Refused { reason, .. } => {
            Err(io::Error::other(format!("it refused: {reason}")))
        }
        HandshakeResponse::Expelled(reason) => {
            context.table.set_absence(Absence::Expelled(reason.clone()));
            Err(io::Error::other(format!("it refused: {reason}")))
        }
        HandshakeResponse::Superseded { name, lineage } => {
            if !context.table.is_cut(to, connection.local_addr.ip()) {
                let address = address.to_owned();
                context.table.report_forced_peer(ForcedPeer { lineage, name, address });
            }
            Err(io::Error::other("it belongs to a cluster in which quorum was forced later"))
        }
        HandshakeResponse::ClusterStopped => {
            context.table.set_cluster_stopped();
            Err(io::Error::other("it has stopped with the cluster"))
        }
        HandshakeResponse::Joined(_) | HandshakeResponse::Start { .. } => {
            Err(io::Error::other("it sent an unexpected answer"))
        }
    }
}
