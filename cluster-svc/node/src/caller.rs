//! An outgoing connection to a peer: it tries the peer's candidate addresses, sends from a bounded queue, and
//! reconnects with backoff.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use clusreg::VecMap;
use cluster_engine::NodeId;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::{mpsc, watch};

use super::addresses::Addresses;
use super::peers::{PeerSetting, QUEUE_BYTES};
use super::secret;
use super::secrets;
use super::tls::{self, Connection};
use super::wire::{First, FirstAnswer, Hello};

/// How long opening a connection may take.
const CONNECT_LIMIT: Duration = Duration::from_secs(2);
/// A peer that takes nothing for this long loses its connection: what waits for it is too old to be useful.
const STALL_LIMIT: Duration = Duration::from_secs(3);
/// The pause before the first new attempt; it doubles up to [`MAX_PAUSE`].
const FIRST_PAUSE: Duration = Duration::from_millis(50);
/// The longest pause between two attempts.
const MAX_PAUSE: Duration = Duration::from_secs(1);

/// What helps a member that does not know the others any more.
const LEFT_OUT: &str = ". If one of the two was down when the cluster secret was rotated (`cluster rotate-secret`), \
                        or was evicted, it has to join again: `cluster node join TOKEN --rebuild`, with what `cluster \
                        node token` prints on a member";

/// The task of one outgoing connection.
pub(super) struct Caller {
    /// Who is called.
    pub(super) to: NodeId,
    /// At the address by which the node is known, not at one that it has on another network.
    pub(super) is_main: bool,
    pub(super) setting: PeerSetting,
    /// What is to be sent.
    pub(super) frames: mpsc::Receiver<Vec<u8>>,
    /// How many bytes of it wait.
    pub(super) queued_bytes: Arc<AtomicUsize>,
    /// Frames are taken at the moment.
    pub(super) is_open: Arc<AtomicBool>,
    /// Not since it was opened, at first.
    pub(super) has_told: Arc<AtomicBool>,
    /// Where it may listen.
    pub(super) addresses: watch::Receiver<Addresses>,
}

impl Caller {
    /// Works until nobody will send anything any more.
    pub(super) async fn run(mut self) {
        let mut pause = FIRST_PAUSE;
        let mut attempt = 0;
        let mut told = VecMap::new();
        loop {
            let address = self.addresses.borrow_and_update().of_attempt(attempt).0.to_owned();
            let opened = tokio::select! {
                opened = open(&self.setting, self.to, &address) => opened,
                // News of where it listens: whoever is called here may never answer.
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
                    pause = FIRST_PAUSE;
                    told.clear();
                    self.mark(Some(&address));
                    let end = self.carry(connection, &address).await;
                    self.mark(None);
                    let Err(error) = end else { return };
                    self.setting.log.line("NODE", format!("the connection to node {} ended: {error}", self.to));
                }
                Err(error) => {
                    let mut text = error.to_string();
                    if tls::is_stranger(&error) {
                        text.push_str(LEFT_OUT);
                    }
                    // The same trouble is told once, not once a second.
                    if told.get(&address) != Some(&text) {
                        self.setting
                            .log
                            .line("NODE", format!("node {} at {address} cannot be reached: {text}", self.to));
                        told.insert(address, text);
                    }
                    attempt += 1;
                    // The other places at once; the pause comes after a round of all of them.
                    if !self.addresses.borrow().of_attempt(attempt).1 {
                        continue;
                    }
                }
            }
            self.drop_waiting();
            tokio::select! {
                () = tokio::time::sleep(pause) => pause = (pause * 2).min(MAX_PAUSE),
                changed = self.addresses.changed() => match changed {
                    Ok(()) => (attempt, pause) = (0, FIRST_PAUSE),
                    // The node's task has dropped this connection.
                    Err(_) => return,
                },
            }
        }
    }

    /// Writes what waits until something goes wrong. `Ok`: nobody will send anything any more.
    async fn carry(&mut self, connection: Connection, address: &str) -> io::Result<()> {
        let refused = secrets::refused(self.setting.secrets.clone(), connection.made_with.clone());
        tokio::pin!(refused);
        let (mut from, mut to) = tokio::io::split(connection);
        let mut nothing = [0; 1];
        loop {
            tokio::select! {
                frame = self.frames.recv() => {
                    let Some(mut frame) = frame else { return Ok(()) };
                    self.queued_bytes.fetch_sub(frame.len(), Ordering::AcqRel);
                    // One write for what is there already.
                    while frame.len() < QUEUE_BYTES && let Ok(next) = self.frames.try_recv() {
                        self.queued_bytes.fetch_sub(next.len(), Ordering::AcqRel);
                        frame.extend_from_slice(&next);
                    }
                    let writing = async {
                        to.write_all(&frame).await?;
                        to.flush().await
                    };
                    let writing = tokio::time::timeout(STALL_LIMIT, writing);
                    writing.await.map_err(|_| io::Error::other("it has stopped reading"))??;
                }
                got = from.read(&mut nothing) => match got? {
                    0 => return Err(io::Error::other("the other node closed it")),
                    _ => return Err(io::Error::other("it sent unexpected data")),
                },
                () = &mut refused => return Err(io::Error::other("the cluster secret was rotated; reconnecting")),
                changed = self.addresses.changed() => {
                    if changed.is_err() {
                        return Ok(());
                    }
                    if self.addresses.borrow_and_update().has_left(address) {
                        return Err(io::Error::other("the node has moved"));
                    }
                }
            }
        }
    }

    fn mark(&self, reached: Option<&str>) {
        self.has_told.store(false, Ordering::Release);
        self.is_open.store(reached.is_some(), Ordering::Release);
        if self.is_main {
            self.setting.table.set_reached(self.to, reached);
        }
    }

    fn drop_waiting(&mut self) {
        while let Ok(frame) = self.frames.try_recv() {
            self.queued_bytes.fetch_sub(frame.len(), Ordering::AcqRel);
        }
    }
}

/// Calls a node there and says hello.
async fn open(setting: &PeerSetting, to: NodeId, address: &str) -> io::Result<Connection> {
    let connecting = tokio::time::timeout(CONNECT_LIMIT, Connection::open(address, setting.tls.as_ref()));
    let mut connection = connecting.await.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;
    let identity = &setting.identity;
    let hello = First::Hello(Hello {
        cluster: identity.cluster_id(),
        from: identity.node,
        incarnation: identity.incarnation,
        address: identity.address.clone(),
        to,
        voter: identity.voter,
        lineage: identity.lineage,
    });
    let secrets = setting.secrets.borrow().clone();
    match secret::call(&mut connection, &secrets, &hello).await? {
        FirstAnswer::Welcome { incarnation } if setting.table.is_the_one(to, incarnation) => Ok(connection),
        FirstAnswer::Welcome { .. } => Err(io::Error::other("another incarnation of the node answers there")),
        FirstAnswer::Refused { reason, .. } => Err(io::Error::other(format!("it refused: {reason}"))),
        FirstAnswer::Expelled(reason) => {
            setting.table.set_expelled(reason.clone());
            Err(io::Error::other(format!("it refused: {reason}")))
        }
        FirstAnswer::Joined(_) => Err(io::Error::other("it sent an unexpected answer")),
    }
}
