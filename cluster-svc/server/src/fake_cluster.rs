//! The API of a cluster without nodes, for tests: the state of [`wolfden_cluster_fixture`] as a
//! backend, a resource library that always succeeds, and a server on a free loopback port.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};

use reqwest::Method;
use resapi_sys_mock::abi::{
    CLUS_CHAR_QUORUM, CLUS_CHAR_UNKNOWN, CLUS_RESCLASS_STORAGE, CLUS_RESCLASS_UNKNOWN,
};
use resapi_sys_mock::property_list::{self, Description, Format};
use resmon::protocol::{ControlReply, DESCRIBE_PRIVATE_PROPERTIES};
use serde_json::Value as Json;
use tokio::sync::{broadcast, watch};
use wolfden_api::call::MonitorKey;
use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_GET_CHARACTERISTICS, CLUSCTL_RESOURCE_GET_CLASS_INFO,
    CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES,
};
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, Millis, NodeId, Operation, Refusal, RequestError, Time};
use wolfden_cluster_fixture::{DISK, Fixture, NOON, SHARE};
use wolfden_engine::replica::VoterChange;
use wolfden_engine::state::{ClusterState, Command, CommandOutput, Update};
use wolfden_engine::{Reach, ReachReport, ReachReports, VoteDecision, VoteStatus};
use wolfden_history::{NodeRecords, RecordCursor};
use wolfden_node::NodeStoppedError;
use wolfden_node::security::api_token::Token;
use wolfden_node::security::cluster_secret::Secret;
use wolfden_node::security::resource_encryption::ResourceCipher;
use wolfden_view::{LocalStatus, NodeInfo, NodeProcesses};

use crate::requests::backend::{Backend, BoxFuture, NodeSnapshot, NumberedNotice};
use crate::rest::{Authenticator, read_only_token_check, router_for};

/// How many updates a subscriber may fall behind.
pub const MAX_UPDATE_LAG: usize = 64;

/// A [`Backend`] over an in-memory cluster state.
pub struct FakeBackend {
    inner: Mutex<Inner>,
    changed: watch::Sender<u64>,
    updates: broadcast::Sender<Arc<Update>>,
    cipher: ResourceCipher,
}

struct Inner {
    node: NodeId,
    cluster: Fixture,
    status: LocalStatus,
    peers: BTreeMap<NodeId, NodeProcesses>,
    stopped: bool,
    /// Commands are applied, but their outcome is reported as unknown.
    drops_responses: bool,
    /// Commands committed elsewhere, applied here only on the next catch-up.
    unapplied: Vec<Command>,
    /// A command to apply right after the next read of the notices.
    after_history_read: Option<Command>,
    /// What the server has submitted, whether it was refused or not.
    submitted: Vec<Command>,
    log_path: PathBuf,
}

impl FakeBackend {
    /// Creates a cluster with three nodes up. The group Web has two resources and is offline on n1.
    #[must_use]
    pub fn new() -> Arc<FakeBackend> {
        FakeBackend::on_node(NodeId(1))
    }

    /// Like [`FakeBackend::new`], seen from another node.
    #[must_use]
    pub fn on_node(node: NodeId) -> Arc<FakeBackend> {
        let status = LocalStatus {
            now: NOON,
            cluster_time: NOON,
            quorate: true,
            in_grace: false,
            is_stopped: false,
            leader: Some(NodeId(1)),
            last_heard: BTreeMap::from([
                (NodeId(2), NOON - Millis(40)),
                (NodeId(3), NOON - Millis(90)),
            ]),
            fence: Millis(3000),
            prevent_quorum: false,
            busy_counts: vec![0; 5],
            reach_reports: Default::default(),
            votes: VoteStatus { changed_at: 0, decision: Some(VoteDecision::Unnecessary) },
        };
        let peers = (1..=3).map(|n| {
            let monitors = Arc::new(BTreeMap::from([(MonitorKey::Shared, 2000 + n)]));
            (NodeId(n), NodeProcesses { process_id: Some(1000 + n), api_address: None, monitors })
        });

        let mut cluster = Fixture::default();
        cluster.updates.clear();
        let inner = Inner {
            node,
            cluster,
            status,
            peers: peers.collect(),
            stopped: false,
            drops_responses: false,
            unapplied: Vec::new(),
            after_history_read: None,
            submitted: Vec::new(),
            log_path: PathBuf::from("/nonexistent/cluster.log"),
        };
        Arc::new(FakeBackend {
            inner: Mutex::new(inner),
            changed: watch::channel(0).0,
            updates: broadcast::channel(MAX_UPDATE_LAG).0,
            cipher: ResourceCipher::new(Secret::generate()),
        })
    }

    /// Like [`FakeBackend::new`], with a disk and a file share that are both online on n1.
    #[must_use]
    pub fn with_storage() -> Arc<FakeBackend> {
        let fake = FakeBackend::new();
        fake.mutate(|inner| inner.cluster.add_storage());
        fake
    }

    /// Like [`FakeBackend::with_storage`], with the disk as the witness. The voters are n1, n2 and
    /// the witness, which n1 hosts.
    #[must_use]
    pub fn with_witness() -> Arc<FakeBackend> {
        let fake = FakeBackend::with_storage();
        fake.mutate(|inner| {
            inner.cluster.add_witness();
            let unconfirmed = inner.cluster.state.witness_reach(&ReachReports::new());
            for (node, report) in unconfirmed {
                let confirmed = ReachReport { reach: Reach::Confirmed, ..report };
                inner.status.reach_reports.insert(node, confirmed);
            }
        });
        fake
    }

    /// Sets the Raft voters.
    pub fn set_voters(&self, voters: &[u64]) {
        self.mutate(|inner| inner.cluster.set_voters(voters));
    }

    /// Sets NodeWeight to 0 on every node, as if only absent nodes had a weight.
    pub fn clear_node_weights(&self) {
        self.mutate(|inner| {
            for node in inner.cluster.state.nodes.values_mut() {
                node.config.weight = 0;
            }
        });
    }

    /// Adds a problem to the node's report about the witness, if it has made one.
    pub fn set_witness_problem(&self, node: NodeId, problem: &str) {
        if let Some(report) = self.lock().status.reach_reports.get_mut(&node) {
            report.problem = Some(problem.to_owned());
        }
    }

    /// Marks the node as started with prevent quorum.
    pub fn set_prevent_quorum(&self) {
        self.lock().status.prevent_quorum = true;
    }

    /// The commands that the server has submitted, oldest first.
    #[must_use]
    pub fn submitted(&self) -> Vec<Command> {
        self.lock().submitted.clone()
    }

    /// Applies a command; panics if it is refused.
    pub fn must_apply(&self, command: impl Into<Command>) {
        self.mutate(|inner| inner.cluster.must_apply(command));
    }

    /// Commits a command as if at another node: this node lags until it catches up.
    pub fn commit_elsewhere(&self, command: impl Into<Command>) {
        self.lock().unapplied.push(command.into());
    }

    /// Applies a command right after the server next reads the notices.
    pub fn apply_after_history_read(&self, command: impl Into<Command>) {
        self.lock().after_history_read = Some(command.into());
    }

    /// A copy of the current cluster state.
    #[must_use]
    pub fn state(&self) -> ClusterState {
        self.lock().cluster.state.clone()
    }

    /// Sets whether the resource library completes calls or leaves them pending.
    pub fn set_completes_calls(&self, completes_calls: bool) {
        self.mutate(|inner| {
            inner.cluster.completes_calls = completes_calls;
            inner.cluster.complete_calls();
        });
    }

    /// Sets the cluster time without adding a log entry.
    pub fn set_cluster_time(&self, time: Time) {
        self.mutate(|inner| inner.status.cluster_time = time);
    }

    /// Sets whether the node has quorum.
    pub fn set_quorate(&self, quorate: bool) {
        self.mutate(|inner| inner.status.quorate = quorate);
    }

    /// From now on commands are applied, but their outcome is reported as unknown.
    pub fn drop_responses(&self) {
        self.lock().drops_responses = true;
    }

    /// Sets the API address of a peer.
    pub fn set_api_address(&self, node: NodeId, address: &str) {
        self.lock().peers.entry(node).or_default().api_address = Some(address.to_owned());
    }

    /// Sets the path of the cluster log.
    pub fn set_log_path(&self, path: PathBuf) {
        self.lock().log_path = path;
    }

    /// How many requests wait for a change.
    #[must_use]
    pub fn waiter_count(&self) -> usize {
        self.changed.receiver_count()
    }

    /// Whether a stop was requested.
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        self.lock().stopped
    }

    /// The private properties that the library declares for a resource.
    fn declared(&self, resource: Guid) -> Vec<Description> {
        let type_name =
            self.lock().cluster.state.resources.get(&resource).map(|r| r.config.type_name.clone());
        if type_name.as_deref() != Some("Generic Application") {
            return Vec::new();
        }

        let number = |name, default| Description {
            default: Some(property_list::Value::Dword(default)),
            ..Description::new(name, Format::Dword)
        };
        vec![
            Description { range: Some(0..=65_535), ..number("Port", 80) },
            Description::new("CommandLine", Format::Sz),
            Description { is_read_only: true, ..number("Starts", 0) },
        ]
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().expect("no test panics while it holds the lock")
    }

    /// Mutates the state, publishes its updates and wakes waiters.
    fn mutate<R>(&self, change: impl FnOnce(&mut Inner) -> R) -> R {
        let result = change(&mut self.lock());
        for update in self.lock().cluster.updates.drain(..) {
            let _ = self.updates.send(update);
        }
        self.changed.send_modify(|n| *n += 1);
        result
    }

    fn apply(&self, command: impl Into<Command>) -> Result<CommandOutput, Refusal> {
        self.mutate(|inner| {
            let result = inner.cluster.apply(command);
            // The fixture has no leader that would give an even number of voters a further one.
            let state = &inner.cluster.state;
            let voters = &state.quorum.voters.voters;
            if voters.len().is_multiple_of(2)
                && inner.status.votes.decision == Some(VoteDecision::Unnecessary)
                && let Some(node) = state.nodes.values().find(|node| !voters.contains(&node.voter))
            {
                let decision = Some(VoteDecision::Due(VoterChange::Promote(node.voter)));
                inner.status.votes = VoteStatus { changed_at: state.applied, decision };
            }
            result
        })
    }
}

impl Backend for FakeBackend {
    fn snapshot(&self) -> BoxFuture<'_, Result<NodeSnapshot, NodeStoppedError>> {
        let inner = self.lock();
        let snapshot = NodeSnapshot {
            state: Arc::new(inner.cluster.state.clone()),
            status: inner.status.clone(),
        };
        Box::pin(async { Ok(snapshot) })
    }

    fn catch_up(&self) -> BoxFuture<'_, bool> {
        let unapplied = std::mem::take(&mut self.lock().unapplied);
        for command in unapplied {
            self.must_apply(command);
        }
        let is_quorate = self.lock().status.quorate;
        Box::pin(async move { is_quorate })
    }

    fn submit(&self, command: Command) -> BoxFuture<'_, Result<CommandOutput, RequestError>> {
        let (drops_responses, is_quorate) = {
            let mut inner = self.lock();
            inner.submitted.push(command.clone());
            (inner.drops_responses, inner.status.quorate)
        };

        let result = if is_quorate {
            self.apply(command).map_err(RequestError::from)
        } else {
            Err(Refusal::new(win32::ERROR_CLUSTER_NO_QUORUM, "This node has no quorum.").into())
        };
        Box::pin(async move {
            if drops_responses {
                Err(RequestError::unknown("The request timed out."))
            } else {
                result
            }
        })
    }

    fn applied(&self) -> u64 {
        self.lock().cluster.state.applied
    }

    fn history(&self, after: Option<u64>, limit: usize) -> Vec<NumberedNotice> {
        let mut inner = self.lock();
        let notices = match after {
            Some(after) => inner
                .cluster
                .history
                .iter()
                .filter(|(n, _)| *n > after)
                .take(limit)
                .cloned()
                .collect(),
            None => {
                inner.cluster.history[inner.cluster.history.len().saturating_sub(limit)..].to_vec()
            }
        };
        if let Some(command) = inner.after_history_read.take() {
            inner.cluster.must_apply(command);
        }
        notices
    }

    /// Returns no records, because the fixture has no engine.
    fn records(&self, cursor: RecordCursor) -> NodeRecords {
        NodeRecords { node: self.node_info().name, now: 0, next: cursor, records: Vec::new() }
    }

    fn changed(&self) -> watch::Receiver<u64> {
        self.changed.subscribe()
    }

    fn updates(&self) -> broadcast::Receiver<Arc<Update>> {
        self.updates.subscribe()
    }

    /// A library that declares properties for a Generic Application. It refuses a port above 65535
    /// and stores the rest.
    fn control(
        &self,
        resource: Guid,
        control: u32,
        input: Vec<u8>,
    ) -> BoxFuture<'_, Result<ControlReply, RequestError>> {
        let result = match control {
            DESCRIBE_PRIVATE_PROPERTIES => {
                Ok((win32::ERROR_SUCCESS, Description::encode(self.declared(resource))))
            }
            CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES => {
                let list = property_list::parse(&input).expect("the API builds valid lists");
                let port = property_list::find(&list, "Port").map(|p| p.value());
                if port.is_some_and(|p| !matches!(p, Ok(property_list::Value::Dword(0..=65535)))) {
                    let reason = Some("no port is that high".to_owned());
                    let reply = ControlReply {
                        code: win32::ERROR_INVALID_PARAMETER,
                        output: Vec::new(),
                        reason,
                    };
                    return Box::pin(async { Ok(reply) });
                }

                let mut batch =
                    Batch::at("").create_key(Object::Resource(resource).parameters_key());
                for property in &list {
                    batch = if property.first().data.is_empty() {
                        batch.delete_value(&property.name)
                    } else {
                        let (kind, data) = property.value().expect("a valid value").to_registry();
                        batch.set_value(
                            &property.name,
                            Value { kind: wolfden_api::registry::ValueType(kind), data },
                        )
                    };
                }
                self.apply(Operation::Registry { batch })
                    .map(|_| (win32::ERROR_RESOURCE_PROPERTIES_STORED, Vec::new()))
            }
            CLUSCTL_RESOURCE_GET_CHARACTERISTICS => {
                let bits = if [DISK, SHARE].contains(&resource) {
                    CLUS_CHAR_QUORUM
                } else {
                    CLUS_CHAR_UNKNOWN
                };
                Ok((win32::ERROR_SUCCESS, bits.to_le_bytes().to_vec()))
            }
            CLUSCTL_RESOURCE_GET_CLASS_INFO => {
                let class =
                    if resource == DISK { CLUS_RESCLASS_STORAGE } else { CLUS_RESCLASS_UNKNOWN };
                Ok((win32::ERROR_SUCCESS, [class.to_le_bytes(), [0; 4]].concat()))
            }
            _ => Ok((win32::ERROR_INVALID_FUNCTION, input)),
        };
        Box::pin(async {
            result.map(ControlReply::from).map_err(|refusal: Refusal| refusal.into())
        })
    }

    /// A library that handles no type controls.
    fn type_control(
        &self,
        _: String,
        _: String,
        _: u32,
        _: Vec<u8>,
    ) -> BoxFuture<'_, Result<(u32, Vec<u8>), RequestError>> {
        Box::pin(async { Ok((win32::ERROR_INVALID_FUNCTION, Vec::new())) })
    }

    fn cipher(&self) -> &ResourceCipher {
        &self.cipher
    }

    fn node_info(&self) -> NodeInfo {
        let inner = self.lock();
        NodeInfo {
            node: inner.node,
            name: format!("n{}", inner.node),
            log_path: inner.log_path.clone(),
            lab: false,
            expulsion: None,
        }
    }

    fn shared_dir(&self) -> PathBuf {
        self.lock().log_path.with_file_name("shared")
    }

    fn peers(&self) -> BTreeMap<NodeId, NodeProcesses> {
        self.lock().peers.clone()
    }

    fn stop(&self) {
        self.lock().stopped = true;
    }

    fn stop_cluster(&self) {
        self.lock().stopped = true;
    }
}

/// The token of the fake cluster. It identifies no certificate authority, so clients send it
/// without TLS.
pub const TOKEN: &str = "wolfden-of-the-fake";

/// The fixed token of the fake cluster.
#[must_use]
pub fn token() -> Token {
    let secret = Secret::parse(TOKEN).expect("it is not empty");
    Token { text: TOKEN.to_owned(), file: PathBuf::from("/fake/cluster.token"), secret }
}

/// The API of a fake cluster on a free port, and a client of it.
pub struct TestServer {
    /// `http://127.0.0.1:port`
    pub url: String,
    /// A client that sends the cluster token.
    pub client: reqwest::Client,
    /// The server's authenticator.
    pub auth: Authenticator,
    task: tokio::task::JoinHandle<()>,
}

impl Drop for TestServer {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl TestServer {
    /// Serves the cluster until it is dropped.
    pub async fn start(fake: &Arc<FakeBackend>) -> TestServer {
        let listener =
            tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("loopback has a free port");
        let url = format!("http://{}", listener.local_addr().expect("it is bound"));

        let backend = Arc::clone(fake) as Arc<dyn Backend>;
        let port = listener.local_addr().expect("it is bound").port();
        let auth = Authenticator::new(
            token().into_watch(),
            port,
            read_only_token_check(Arc::clone(&backend)),
        );
        let router = router_for(backend, &auth);

        let task = tokio::spawn(async move {
            axum::serve(listener, router).await.expect("the server runs until it is aborted");
        });
        TestServer { url, client: token().client_builder().build().expect("a client"), auth, task }
    }

    /// Sends a request with a text body; returns the status and body of the response.
    pub async fn send(&self, method: &str, path: &str, body: Option<String>) -> (u16, String) {
        let method: Method = method.parse().expect("a method");
        let path =
            if path.starts_with('/') { format!("/api/v1{path}") } else { format!("/{path}") };
        let mut request = self.client.request(method, format!("{}{path}", self.url));
        if let Some(body) = body {
            request = request.body(body);
        }
        let response = request.send().await.expect("the server answers");
        let status = response.status().as_u16();
        (status, response.text().await.expect("a body"))
    }

    /// Like `send`, with JSON bodies. `Null` sends no body.
    pub async fn send_json(&self, method: &str, path: &str, body: Json) -> (u16, Json) {
        let body = (!body.is_null()).then(|| body.to_string());
        let (status, text) = self.send(method, path, body).await;
        let json =
            serde_json::from_str(&text).unwrap_or_else(|e| panic!("{method} {path}: {e}: {text}"));
        (status, json)
    }

    /// GETs JSON and asserts status 200.
    pub async fn get(&self, path: &str) -> Json {
        let (status, json) = self.send_json("GET", path, Json::Null).await;
        assert_eq!(status, 200, "{path}: {json}");
        json
    }
}

/// Runs an async test on a current-thread runtime; fails after 60 seconds.
pub fn run_async(test: impl Future<Output = ()>) {
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let timeout = std::time::Duration::from_secs(60);
    runtime
        .block_on(async { tokio::time::timeout(timeout, test).await })
        .expect("the test ends in time");
}
