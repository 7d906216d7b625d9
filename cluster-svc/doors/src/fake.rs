//! The API of a cluster without nodes, for tests: the state of [`cluster_fixture`] as a backend, a resource library
//! that always succeeds, and a server on a free loopback port.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};

use clusreg::{Batch, Value};
use cluster_engine::call::MonitorKey;
use cluster_engine::state::{Answer, ClusterState, Command, Update};
use cluster_engine::{Guid, Millis, NodeId, NotDone, Refusal, code};
pub use cluster_fixture::{DISK, Fixture, IP, NOON, SHARE, SITE, WEB};
use cluster_node::secret::Secret;
use cluster_node::token::Token;
use cluster_node::vault::Vault;
use reqwest::Method;
use resapi_sys_mock::abi::{CLUS_CHAR_QUORUM, CLUS_CHAR_UNKNOWN, CLUS_RESCLASS_STORAGE, CLUS_RESCLASS_UNKNOWN};
use resapi_sys_mock::codes::control::{
    CLUSCTL_RESOURCE_GET_CHARACTERISTICS, CLUSCTL_RESOURCE_GET_CLASS_INFO, CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTY_FMTS,
    CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES,
};
use resapi_sys_mock::property_list::{self, Format};
use serde_json::Value as Json;
use tokio::sync::{broadcast, watch};

use crate::api::{Guard, readers, router_for};
use crate::requests::backend::{Backend, Facts, Gone, Later, Look, Numbered, Peer, Vantage};

/// How many updates a listener may fall behind.
pub const UPDATE_LAG: usize = 64;

/// The door.
pub struct Fake {
    inner: Mutex<Inner>,
    changed: watch::Sender<u64>,
    updates: broadcast::Sender<Arc<Update>>,
    vault: Vault,
}

struct Inner {
    node: NodeId,
    cluster: Fixture,
    vantage: Vantage,
    peers: BTreeMap<NodeId, Peer>,
    stopped: bool,
    /// Changes are made, and nobody hears of it.
    loses_answers: bool,
    /// Committed, and not applied here before somebody waits for it.
    unapplied: Vec<Command>,
    log_path: PathBuf,
}

impl Fake {
    /// Three nodes up; the group Web on n1 with two resources, offline.
    #[must_use]
    pub fn new() -> Arc<Fake> {
        Fake::on(NodeId(1))
    }

    /// The same, with another node at the door.
    #[must_use]
    pub fn on(node: NodeId) -> Arc<Fake> {
        let vantage = Vantage {
            now: NOON,
            cluster_time: NOON,
            quorate: true,
            in_grace: false,
            leader: Some(NodeId(1)),
            last_heard: BTreeMap::from([(NodeId(2), NOON - Millis(40)), (NodeId(3), NOON - Millis(90))]),
            fence: Millis(3000),
            prevent_quorum: false,
            busy: vec![0; 5],
        };
        let peers = (1..=3).map(|n| {
            let monitors = Arc::new(BTreeMap::from([(MonitorKey::Shared, 2000 + n)]));
            (NodeId(n), Peer { process_id: Some(1000 + n), api_address: None, monitors })
        });
        let mut cluster = Fixture::default();
        cluster.updates.clear();
        let inner = Inner {
            node,
            cluster,
            vantage,
            peers: peers.collect(),
            stopped: false,
            loses_answers: false,
            unapplied: Vec::new(),
            log_path: PathBuf::from("/nonexistent/cluster.log"),
        };
        Arc::new(Fake {
            inner: Mutex::new(inner),
            changed: watch::channel(0).0,
            updates: broadcast::channel(UPDATE_LAG).0,
            vault: Vault::new(Secret::draw()),
        })
    }

    /// With a disk and a share, both online on n1.
    #[must_use]
    pub fn with_storage() -> Arc<Fake> {
        let fake = Fake::new();
        fake.change(|inner| inner.cluster.add_storage());
        fake
    }

    /// With the disk as the witness, which votes on n1 beside nodes 1 and 2; node 3 has given up its vote.
    #[must_use]
    pub fn with_witness() -> Arc<Fake> {
        let fake = Fake::with_storage();
        fake.change(|inner| inner.cluster.add_witness());
        fake
    }

    /// Who votes in the log.
    pub fn set_voters(&self, voters: &[u64]) {
        self.change(|inner| inner.cluster.set_voters(voters));
    }

    /// This life of the node was started with prevent quorum.
    pub fn set_prevent_quorum(&self) {
        self.lock().vantage.prevent_quorum = true;
    }

    /// A command that the test needs to work.
    pub fn must(&self, command: Command) {
        self.change(|inner| inner.cluster.must(command));
    }

    /// The same at another node: this one lags until it is asked to catch up.
    pub fn must_elsewhere(&self, command: Command) {
        self.lock().unapplied.push(command);
    }

    /// What stands behind the door now.
    #[must_use]
    pub fn state(&self) -> ClusterState {
        self.lock().cluster.state.clone()
    }

    /// The library answers calls, or lets them hang.
    pub fn set_obeys(&self, obeys: bool) {
        self.change(|inner| {
            inner.cluster.obeys = obeys;
            inner.cluster.obey();
        });
    }

    /// The node loses contact with the majority, or finds it again.
    pub fn set_quorate(&self, quorate: bool) {
        self.change(|inner| inner.vantage.quorate = quorate);
    }

    /// Changes are made from now on, and nobody hears of it.
    pub fn lose_answers(&self) {
        self.lock().loses_answers = true;
    }

    /// Where another node's API is.
    pub fn set_api_address(&self, node: NodeId, address: &str) {
        self.lock().peers.entry(node).or_default().api_address = Some(address.to_owned());
    }

    /// Where the log is.
    pub fn set_log_path(&self, path: PathBuf) {
        self.lock().log_path = path;
    }

    /// How many requests wait for a change.
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.changed.receiver_count()
    }

    /// Was the service told to stop?
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        self.lock().stopped
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().expect("no test panics while it holds the lock")
    }

    /// Changes something, and wakes who waits for it.
    fn change<R>(&self, change: impl FnOnce(&mut Inner) -> R) -> R {
        let result = change(&mut self.lock());
        self.lock().cluster.updates.drain(..).for_each(|update| drop(self.updates.send(update)));
        self.changed.send_modify(|n| *n += 1);
        result
    }

    fn apply(&self, command: Command) -> Result<Answer, Refusal> {
        self.change(|inner| inner.cluster.apply(command))
    }
}

impl Backend for Fake {
    fn look(&self) -> Later<'_, Result<Look, Gone>> {
        let inner = self.lock();
        let look = Look { state: Arc::new(inner.cluster.state.clone()), vantage: inner.vantage.clone() };
        Box::pin(async { Ok(look) })
    }

    fn catch_up(&self) -> Later<'_, bool> {
        let unapplied = std::mem::take(&mut self.lock().unapplied);
        unapplied.into_iter().for_each(|command| self.must(command));
        let is_quorate = self.lock().vantage.quorate;
        Box::pin(async move { is_quorate })
    }

    fn submit(&self, command: Command) -> Later<'_, Result<Answer, NotDone>> {
        let (lost, is_quorate) = {
            let inner = self.lock();
            (inner.loses_answers, inner.vantage.quorate)
        };
        let result = if is_quorate {
            self.apply(command).map_err(NotDone::from)
        } else {
            Err(Refusal::new(code::ERROR_CLUSTER_NO_QUORUM, "This node has no quorum.").into())
        };
        Box::pin(async move { if lost { Err(NotDone::unknown("No answer came in time.")) } else { result } })
    }

    fn applied(&self) -> u64 {
        self.lock().cluster.state.applied
    }

    fn history(&self, after: Option<u64>, limit: usize) -> Vec<Numbered> {
        let inner = self.lock();
        match after {
            Some(after) => inner.cluster.history.iter().filter(|(n, _)| *n > after).take(limit).cloned().collect(),
            None => inner.cluster.history[inner.cluster.history.len().saturating_sub(limit)..].to_vec(),
        }
    }

    fn changed(&self) -> watch::Receiver<u64> {
        self.changed.subscribe()
    }

    fn updates(&self) -> broadcast::Receiver<Arc<Update>> {
        self.updates.subscribe()
    }

    /// A library with two properties. It refuses a port above 65535 and stores the rest.
    fn control(&self, resource: Guid, control: u32, input: Vec<u8>) -> Later<'_, Result<(u32, Vec<u8>), NotDone>> {
        let result = match control {
            CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTY_FMTS => {
                Ok((0, property_list::build_formats([("Port", Format::Dword), ("CommandLine", Format::Sz)])))
            }
            CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES => {
                let list = property_list::parse(&input).expect("the API builds good lists");
                let port = property_list::find(&list, "Port").map(|p| p.value());
                if port.is_some_and(|p| !matches!(p, Ok(property_list::Value::Dword(0..=65535)))) {
                    Ok((87, Vec::new()))
                } else {
                    let mut batch = Batch::at("").create_key(format!("Resources\\{resource}\\Parameters"));
                    for property in &list {
                        let (kind, data) = property.value().expect("a good value").registry();
                        batch = batch.set_value(&property.name, Value { kind: clusreg::ValueType(kind), data });
                    }
                    self.apply(Command::Registry { batch }).map(|_| (5024, Vec::new()))
                }
            }
            CLUSCTL_RESOURCE_GET_CHARACTERISTICS => {
                let bits = if [DISK, SHARE].contains(&resource) { CLUS_CHAR_QUORUM } else { CLUS_CHAR_UNKNOWN };
                Ok((0, bits.to_le_bytes().to_vec()))
            }
            CLUSCTL_RESOURCE_GET_CLASS_INFO => {
                let class = if resource == DISK { CLUS_RESCLASS_STORAGE } else { CLUS_RESCLASS_UNKNOWN };
                Ok((0, [class.to_le_bytes(), [0; 4]].concat()))
            }
            _ => Ok((1, input)),
        };
        Box::pin(async { result.map_err(|refusal: Refusal| refusal.into()) })
    }

    /// A library that leaves everything alone.
    fn type_control(&self, _: String, _: String, _: u32, _: Vec<u8>) -> Later<'_, Result<(u32, Vec<u8>), NotDone>> {
        Box::pin(async { Ok((code::ERROR_INVALID_FUNCTION, Vec::new())) })
    }

    fn vault(&self) -> &Vault {
        &self.vault
    }

    fn facts(&self) -> Facts {
        let inner = self.lock();
        Facts { node: inner.node, name: format!("n{}", inner.node), log_path: inner.log_path.clone(), lab: false }
    }

    fn shared_dir(&self) -> PathBuf {
        self.lock().log_path.with_file_name("shared")
    }

    fn peers(&self) -> BTreeMap<NodeId, Peer> {
        self.lock().peers.clone()
    }

    fn stop(&self) {
        self.lock().stopped = true;
    }

    fn stop_cluster(&self) {
        self.lock().stopped = true;
    }
}

/// The token of the fake cluster.
pub const TOKEN: &str = "wolfden-of-the-fake";

/// A token that is no secret.
#[must_use]
pub fn token() -> Token {
    Token { text: TOKEN.to_owned(), file: PathBuf::from("/fake/cluster.token") }
}

/// The API of a fake cluster on a free port, and a client of it.
pub struct Server {
    /// `http://127.0.0.1:port`
    pub url: String,
    /// Has the token.
    pub client: reqwest::Client,
    /// What stands before the routes.
    pub guard: Guard,
    task: tokio::task::JoinHandle<()>,
}

impl Drop for Server {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Server {
    /// Serves the cluster until it is dropped.
    pub async fn start(fake: &Arc<Fake>) -> Server {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("loopback has a free port");
        let url = format!("http://{}", listener.local_addr().expect("it is bound"));
        let backend = Arc::clone(fake) as Arc<dyn Backend>;
        let port = listener.local_addr().expect("it is bound").port();
        let guard = Guard::new(token().forever(), port, readers(Arc::clone(&backend)));
        let router = router_for(backend, &guard);
        let task = tokio::spawn(async move {
            axum::serve(listener, router).await.expect("serving ends with the test");
        });
        Server { url, client: token().client().build().expect("a client"), guard, task }
    }

    /// Sends text as body; status and body of the answer.
    pub async fn send(&self, method: &str, path: &str, body: Option<String>) -> (u16, String) {
        let method: Method = method.parse().expect("a method");
        let path = if path.starts_with('/') { format!("/api/v1{path}") } else { format!("/{path}") };
        let mut request = self.client.request(method, format!("{}{path}", self.url));
        if let Some(body) = body {
            request = request.body(body);
        }
        let response = request.send().await.expect("the server answers");
        let status = response.status().as_u16();
        (status, response.text().await.expect("a body"))
    }

    /// The same with JSON on both sides.
    pub async fn ask(&self, method: &str, path: &str, body: Json) -> (u16, Json) {
        let body = (!body.is_null()).then(|| body.to_string());
        let (status, text) = self.send(method, path, body).await;
        let json = serde_json::from_str(&text).unwrap_or_else(|e| panic!("{method} {path}: {e}: {text}"));
        (status, json)
    }

    /// Reads something that is there.
    pub async fn get(&self, path: &str) -> Json {
        let (status, json) = self.ask("GET", path, Json::Null).await;
        assert_eq!(status, 200, "{path}: {json}");
        json
    }
}

/// Runs a test on a small runtime; bounded, so that a hang is a failure and not a wait.
pub fn run(test: impl Future<Output = ()>) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let limit = std::time::Duration::from_secs(60);
    runtime.block_on(async { tokio::time::timeout(limit, test).await }).expect("the test ends in time");
}
