//! The API, the lab's endpoints and the join protocol send queries and commands to a node through a
//! [`NodeHandle`].
//!
//! A handle is cheap to clone and never blocks a thread. Engine queries are sent to the task that
//! owns it as closures and come back as values, so nobody holds a lock on the engine and nobody
//! sees it in the middle of a step. To read more than an object or two, request the whole state
//! ([`NodeHandle::state`]), which is shared without copying, and read it elsewhere: heartbeats
//! depend on the node's task.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;

use resmon::protocol::{ControlReply, FaultChange, InjectedFault, LibraryVersion};
use tokio::sync::{broadcast, mpsc, oneshot, watch};
use wolfden_api::codes::win32;
use wolfden_api::{Guid, NodeId, Refusal, RequestError, Time};
use wolfden_engine::state::{ClusterState, Command, CommandOutput, Update};
use wolfden_engine::{Engine, Notice};
use wolfden_history::{NodeRecords, RecordCursor};

use super::Input;
use crate::log::history_records::HistoryRecords;
use crate::log::load_stats::LoadStats;
use crate::log::notice_history::History;
use crate::monitors::ResourceTypeRef;
use crate::monitors::library_findings::{FindingRecord, Findings};
use crate::monitors::traces::{StoredRecord, Traces};
use crate::net::peers::{Absence, LinkFaults, PeerStatus, PeerTable};
use crate::security::resource_encryption::ResourceCipher;
use crate::security::secret_rotation::Secrets;

/// The node's service has stopped or is stopping.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the Cluster service of this node is stopping; ask another node")]
pub struct NodeStoppedError;

impl From<NodeStoppedError> for Refusal {
    fn from(error: NodeStoppedError) -> Refusal {
        Refusal::new(win32::ERROR_CLUSTER_SHUTTING_DOWN, error.to_string())
    }
}

impl From<NodeStoppedError> for RequestError {
    fn from(error: NodeStoppedError) -> RequestError {
        RequestError::Refused(error.into())
    }
}

/// The error for a request that the node's task accepted but never answered.
fn outcome_unknown() -> RequestError {
    RequestError::unknown("The Cluster service on this node stopped before the request completed.")
}

/// What does not change during one incarnation of a service.
#[derive(Clone, Debug)]
pub struct NodeMetadata {
    pub node: NodeId,
    pub name: String,
    /// The directory that all nodes of the cluster see.
    pub shared_dir: PathBuf,
    /// The cluster log of this node.
    pub log_path: PathBuf,
    /// Where its REST API listens for others, `127.0.0.1:port`, or `https://address:port` on a
    /// network.
    pub api_address: String,
    /// The process of this service.
    pub process_id: u32,
    /// The node is part of a lab, which can inject faults.
    pub lab: bool,
}

/// A running node, as clients see it.
#[derive(Clone)]
pub struct NodeHandle {
    pub(crate) inner: Arc<HandleInner>,
}

/// The state shared by all handles of a node.
pub(crate) struct HandleInner {
    pub(crate) inbox: mpsc::Sender<Input>,
    pub(crate) metadata: NodeMetadata,
    pub(crate) history: Arc<History>,
    pub(crate) records: Arc<HistoryRecords>,
    pub(crate) findings: Arc<Findings>,
    pub(crate) traces: Arc<Traces>,
    pub(crate) changed: watch::Receiver<u64>,
    pub(crate) peers: Arc<PeerTable>,
    pub(crate) load_stats: Arc<LoadStats>,
    pub(crate) cipher: ResourceCipher,
    pub(crate) secrets: watch::Receiver<Secrets>,
}

impl NodeHandle {
    /// Queries the engine. `query` runs on the task that owns it, between two steps: it must be
    /// quick.
    ///
    /// # Errors
    /// [`NodeStoppedError`] when the node has stopped.
    pub async fn read<R: Send + 'static>(
        &self,
        query: impl FnOnce(&Engine, Time) -> R + Send + 'static,
    ) -> Result<R, NodeStoppedError> {
        let (reply, response) = oneshot::channel();
        let boxed_query = Box::new(move |engine: &Engine, now: Time| {
            // The caller may have gone away.
            let _ = reply.send(query(engine, now));
        });
        self.inner.inbox.send(Input::Read(boxed_query)).await.map_err(|_| NodeStoppedError)?;
        response.await.map_err(|_| NodeStoppedError)
    }

    /// An immutable copy of this node's cluster state, suitable for long reads.
    ///
    /// # Errors
    /// [`NodeStoppedError`] when the node has stopped.
    pub async fn state(&self) -> Result<Arc<ClusterState>, NodeStoppedError> {
        self.read(|engine, _| engine.snapshot()).await
    }

    /// Waits until this node has applied everything committed before this call, through any node.
    /// False when that cannot be confirmed, at the latest after [`wolfden_engine::CLIENT_TIMEOUT`]:
    /// its state may be stale.
    pub async fn catch_up(&self) -> bool {
        let (reply, is_current) = oneshot::channel();
        self.inner.inbox.send(Input::CatchUp(reply)).await.is_ok()
            && is_current.await.unwrap_or(false)
    }

    /// Submits a change. Returns when it is committed and applied on this node, or refused.
    ///
    /// # Errors
    /// When it was refused or its outcome is unknown.
    pub async fn submit(&self, command: Command) -> Result<CommandOutput, RequestError> {
        let (reply, response) = oneshot::channel();
        self.inner
            .inbox
            .send(Input::Submit { command, reply })
            .await
            .map_err(|_| NodeStoppedError)?;
        response.await.unwrap_or_else(|_| Err(outcome_unknown()))
    }

    /// Calls ResourceControl on a local resource, in its monitor.
    ///
    /// # Errors
    /// A refusal if the resource is not open on this node; an unknown outcome if its monitor dies
    /// during a call that may have made changes.
    pub async fn control(
        &self,
        resource: Guid,
        code: u32,
        input: Vec<u8>,
    ) -> Result<ControlReply, RequestError> {
        let (reply, response) = oneshot::channel();
        self.inner
            .inbox
            .send(Input::Control { resource, code, input, reply })
            .await
            .map_err(|_| NodeStoppedError)?;
        response.await.unwrap_or_else(|_| Err(outcome_unknown()))
    }

    /// Calls ResourceTypeControl in this node's shared monitor, starting it if needed.
    ///
    /// # Errors
    /// As [`NodeHandle::control`].
    pub async fn type_control(
        &self,
        type_name: String,
        dll_name: String,
        code: u32,
        input: Vec<u8>,
    ) -> Result<(u32, Vec<u8>), RequestError> {
        let (reply, response) = oneshot::channel();
        let resource_type = ResourceTypeRef { name: type_name, dll_name };
        self.inner
            .inbox
            .send(Input::TypeControl { resource_type, code, input, reply })
            .await
            .map_err(|_| NodeStoppedError)?;
        response
            .await
            .unwrap_or_else(|_| Err(outcome_unknown()))
            .map(|reply| (reply.code, reply.output))
    }

    /// The library version of each resource open on this node. Built-in types have none.
    ///
    /// # Errors
    /// [`NodeStoppedError`] when the node has stopped.
    pub async fn libraries(&self) -> Result<BTreeMap<Guid, LibraryVersion>, NodeStoppedError> {
        let (reply, response) = oneshot::channel();
        self.inner.inbox.send(Input::Libraries(reply)).await.map_err(|_| NodeStoppedError)?;
        response.await.map_err(|_| NodeStoppedError)
    }

    /// A library may have been rebuilt: resources that do not run switch to the new version.
    /// Returns at once.
    pub fn reload_library(&self, dll_name: String) {
        self.send_detached(Input::ReloadLibrary(dll_name));
    }

    /// Writes a warning about a client to the cluster log. Returns at once.
    pub fn warn_of_client(&self, text: String) {
        self.send_detached(Input::ClientWarning(text));
    }

    /// Recent notices with their local numbers, oldest first: up to `limit` following number
    /// `after`, or the newest `limit`.
    #[must_use]
    pub fn history(&self, after: Option<u64>, limit: usize) -> Vec<(u64, Arc<Notice>)> {
        self.inner.history.read(after, limit)
    }

    /// This node's records for the cluster's history, from `cursor` on. It needs no quorum.
    #[must_use]
    pub fn records(&self, cursor: RecordCursor) -> NodeRecords {
        self.inner.records.read(cursor)
    }

    /// Records a command that does not go through the replicated log.
    pub fn record_command(&self, command: wolfden_history::Command) {
        self.inner.records.record_command(command);
    }

    /// Replaces this node's records for the history with the state that they lead to.
    pub(crate) fn compact_records(&self) {
        self.inner.records.compact();
    }

    /// Violations found in this node's resource libraries, in order of first occurrence.
    #[must_use]
    pub fn findings(&self) -> Vec<FindingRecord> {
        self.inner.findings.all()
    }

    /// See [`Traces::read`].
    #[must_use]
    pub fn trace(&self, resource: Guid, after: u64) -> (Vec<StoredRecord>, u64) {
        self.inner.traces.read(resource, after)
    }

    /// The faults that are injected into entry points on this node, after applying `change`.
    ///
    /// # Errors
    /// There are too many, or the node has stopped.
    pub async fn faults(&self, change: Option<FaultChange>) -> Result<Vec<InjectedFault>, Refusal> {
        let (reply, response) = oneshot::channel();
        self.inner
            .inbox
            .send(Input::Faults { change, reply })
            .await
            .map_err(|_| NodeStoppedError)?;
        response.await.map_err(|_| NodeStoppedError)?
    }

    /// Every notice from now on. A subscriber that falls behind gets a lag error and reads
    /// [`NodeHandle::history`].
    #[must_use]
    pub fn subscribe(&self) -> broadcast::Receiver<(u64, Arc<Notice>)> {
        self.inner.history.subscribe()
    }

    /// Each command's changes from now on. A subscriber that falls behind gets a lag error.
    #[must_use]
    pub fn updates(&self) -> broadcast::Receiver<Arc<Update>> {
        self.inner.history.subscribe_updates()
    }

    /// A number that grows whenever anything that a client can see has changed.
    #[must_use]
    pub fn changed(&self) -> watch::Receiver<u64> {
        self.inner.changed.clone()
    }

    /// Load statistics of the node's thread.
    #[must_use]
    pub fn load_stats(&self) -> &LoadStats {
        &self.inner.load_stats
    }

    /// Encryption for resource libraries.
    #[must_use]
    pub fn cipher(&self) -> &ResourceCipher {
        &self.inner.cipher
    }

    /// The secrets of the cluster that this node knows.
    #[must_use]
    pub fn secrets(&self) -> watch::Receiver<Secrets> {
        self.inner.secrets.clone()
    }

    /// Accepts the next secret of the cluster, sealed by a member. Durable when it returns.
    ///
    /// # Errors
    /// When a non-member sealed it, or the nodes have not agreed on it.
    pub async fn accept_next_secret(&self, sealed: &[u8]) -> Result<(), Refusal> {
        let next = self.inner.secrets.borrow().open(sealed).ok_or_else(|| {
            Refusal::new(
                win32::ERROR_ACCESS_DENIED,
                "This secret was not sealed by a member of this cluster, so it was rejected.",
            )
        })?;

        let (reply, response) = oneshot::channel();
        self.inner
            .inbox
            .send(Input::NextSecret { next, reply })
            .await
            .map_err(|_| NodeStoppedError)?;
        response.await.map_err(|_| NodeStoppedError)?
    }

    /// Data that is constant during this incarnation.
    #[must_use]
    pub fn metadata(&self) -> NodeMetadata {
        self.inner.metadata.clone()
    }

    /// Each node's report on its processes, this node included.
    #[must_use]
    pub fn peers(&self) -> BTreeMap<NodeId, PeerStatus> {
        self.inner.peers.statuses()
    }

    /// Why this node is not a member, if it knows that. It keeps showing its last known
    /// state.
    #[must_use]
    pub fn expelled(&self) -> Option<String> {
        let (Absence::Rejoining(reason) | Absence::Expelled(reason)) =
            self.inner.peers.absence()?;
        Some(reason)
    }

    /// Cuts or restores each direction of the link to a node. If `at` is given, only traffic
    /// through that local address is affected. For labs only.
    pub fn set_link(&self, node: NodeId, at: Option<IpAddr>, link: LinkFaults) {
        self.inner.peers.set_link(node, at, link);
    }

    /// Delays and drops what comes from a node as a link of this quality would. For labs only.
    pub fn set_link_quality(&self, node: NodeId, quality: wolfden_api::link::LinkQuality) {
        self.inner.peers.set_quality(node, quality);
    }

    /// Pulls the cables of exactly these addresses of this node, which sees that at once. For labs
    /// only.
    pub fn set_unplugged(&self, addresses: BTreeSet<IpAddr>) {
        self.inner.peers.set_unplugged(addresses);
        self.send_detached(Input::CablesChanged);
    }

    /// Stops the node gracefully. Returns at once; the process exits when everything is released.
    pub fn stop(&self) {
        self.send_detached(Input::Stop);
    }

    /// Stops the whole cluster, this node with it. Returns at once; the process ends when every
    /// group is offline.
    pub fn stop_cluster(&self) {
        self.send_detached(Input::StopCluster);
    }

    /// Supplies another node's address.
    pub fn add_peer_address(&self, node: NodeId, address: String) {
        self.send_detached(Input::Address { node, address });
    }

    /// Stops the node without moving its groups first: its monitors terminate their resources.
    pub fn stop_now(&self) {
        self.send_detached(Input::StopNow);
    }

    fn send_detached(&self, input: Input) {
        let inbox = self.inner.inbox.clone();
        tokio::spawn(async move {
            // Ignored if the node has stopped.
            let _ = inbox.send(input).await;
        });
    }
}
