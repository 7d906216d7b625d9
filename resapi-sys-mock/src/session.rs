//! Connections to a cluster: node selection, and what happens when a node does not respond.
//!
//! A [`Session`] belongs to a cluster handle and all handles that came from it. It knows the nodes of the cluster and
//! pools idle connections; a call takes one, or makes a new one, so that threads do not wait for each other. When a
//! node is gone, or says that it has no contact with a majority, the next one is asked.
//!
//! As in Windows RPC, the result code of a change gives one of three outcomes: done; not done, with nothing changed; or
//! unknown (1726 if the connection broke after the request was sent, 1460 if the cluster did not commit in time). The
//! last is never retried automatically.

use std::io::ErrorKind;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::access::tls::Connection;
use crate::access::{self, http};
use crate::codes::win32::{
    ERROR_ACCESS_DENIED, ERROR_CLUSTER_NO_QUORUM, ERROR_CLUSTER_NODE_NOT_READY, ERROR_CLUSTER_SHUTTING_DOWN,
    ERROR_TIMEOUT, RPC_S_CALL_FAILED, RPC_S_SERVER_UNAVAILABLE,
};
use crate::host::Bound;
use crate::rpc::{self, Ask, Cluster, NodeAddress, Order, Told};
use cluster_api::frame;

mod given;

/// How long an answer may take. Longer than the service waits for the cluster to agree.
const ANSWER_LIMIT: Duration = Duration::from_secs(120);
/// The same for what only reads: then another node is asked. Longer than the longest wait for news.
const READ_LIMIT: Duration = Duration::from_secs(30);
/// How long the first answer of a node may take: it comes at once, or the node is frozen.
const FIRST_LIMIT: Duration = Duration::from_secs(3);
/// The HTTP status for a token that is none of the cluster's.
const DENIED: u16 = 401;
/// How many connections are kept for the next call.
const MAX_IDLE: usize = 16;
/// How often a question is passed from node to node.
const MAX_HOPS: usize = 3;

/// A connection to a cluster.
pub struct Session {
    /// The address that was given, to look the nodes up again.
    endpoint: String,
    nodes: Mutex<Vec<NodeAddress>>,
    idle: Mutex<Vec<(String, Connection)>>,
    /// There is no cluster, but a key of a monitor.
    given: Option<given::Given>,
}

impl Session {
    /// A session for a library in a standalone monitor: only the registry below the key passed to Open.
    pub fn of_key(monitor: Bound, key: usize, path: String) -> Session {
        let given = Some(given::Given { monitor, key, path });
        Session { endpoint: String::new(), nodes: Mutex::default(), idle: Mutex::default(), given }
    }

    /// Connects to the cluster at an address. `prefer` names the node to ask first.
    ///
    /// # Errors
    /// 1722 when it is unreachable, 5 when this user may not use the cluster.
    pub fn open(endpoint: &str, prefer: Option<&str>) -> Result<Session, u32> {
        let nodes = list_nodes(endpoint).map_err(|error| match error.kind() {
            ErrorKind::PermissionDenied => ERROR_ACCESS_DENIED,
            _ => RPC_S_SERVER_UNAVAILABLE,
        })?;
        let endpoint = endpoint.to_owned();
        let session = Session { endpoint, nodes: Mutex::new(nodes), idle: Mutex::default(), given: None };
        if let Some(prefer) = prefer {
            session.lock_nodes().sort_by_key(|node| !cluster_api::names::same(&node.name, prefer));
        }
        session.cluster()?;
        Ok(session)
    }

    /// The identity of the cluster that answers.
    pub fn cluster(&self) -> Result<Cluster, u32> {
        match self.ask(&Ask::Cluster)? {
            Told::Cluster(cluster) => Ok(cluster),
            _ => Err(RPC_S_CALL_FAILED),
        }
    }

    /// The last known nodes.
    pub fn nodes(&self) -> Vec<NodeAddress> {
        self.lock_nodes().clone()
    }

    /// Sends one request. A refusal is an error.
    pub fn ask(&self, ask: &Ask) -> Result<Told, u32> {
        if let Some(given) = &self.given {
            return given.answer(ask);
        }
        let mut told = self.ask_somebody(ask)?;
        for _ in 0..MAX_HOPS {
            match told {
                Told::Refused { code, .. } => return Err(code),
                Told::Unknown(_) => return Err(ERROR_TIMEOUT),
                Told::Stale(stale) => told = *stale,
                Told::Elsewhere(node) => told = self.ask_at(&node.address, ask).map_err(Broken::code)?,
                told => return Ok(told),
            }
        }
        Err(RPC_S_CALL_FAILED)
    }

    /// Sends a command; `Err(997)` when it completes asynchronously.
    pub fn order(&self, order: Order, reason: String) -> Result<Told, u32> {
        match self.ask(&Ask::Order { order, reason })? {
            Told::Pending => Err(crate::codes::win32::ERROR_IO_PENDING),
            told => Ok(told),
        }
    }

    /// Asks the nodes one after the other until one can help. What a node answers that has lost the others is taken when nobody
    /// knows better.
    fn ask_somebody(&self, ask: &Ask) -> Result<Told, u32> {
        let mut second_best = None;
        for attempt in 0..2 {
            if attempt > 0 {
                let Ok(nodes) = list_nodes(&self.endpoint) else { break };
                *self.lock_nodes() = nodes;
            }
            let addresses: Vec<String> = self.lock_nodes().iter().map(|node| node.address.clone()).collect();
            for address in addresses.iter().filter(|address| !address.is_empty()) {
                match self.ask_at(address, ask) {
                    Ok(Told::Stale(told)) => second_best = Some(*told),
                    Ok(Told::Refused { code, message }) if is_of_this_node(code) => {
                        second_best.get_or_insert(Told::Refused { code, message });
                    }
                    Ok(told) => {
                        self.prefer(address);
                        return Ok(told);
                    }
                    Err(Broken::Unsent) => {}
                    Err(Broken::Sent) if ask.only_reads() => {}
                    Err(Broken::Sent) => return Err(RPC_S_CALL_FAILED),
                }
            }
            if let Some(told) = second_best.take() {
                return Ok(told);
            }
        }
        Err(RPC_S_SERVER_UNAVAILABLE)
    }

    fn ask_at(&self, address: &str, ask: &Ask) -> Result<Told, Broken> {
        let mut connection = match self.take_idle(address) {
            Some(connection) => connection,
            None => connect(address).map_err(|_| Broken::Unsent)?,
        };
        let limit = if ask.only_reads() { READ_LIMIT } else { ANSWER_LIMIT };
        connection.socket().set_read_timeout(Some(limit)).map_err(|_| Broken::Unsent)?;
        // A question of which a part could not be sent is none to the other side.
        rpc::FRAMES.write(&mut connection, ask).map_err(|_| Broken::Unsent)?;
        let told = rpc::FRAMES.read(&mut connection).ok().flatten().ok_or(Broken::Sent)?;
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        if idle.len() < MAX_IDLE {
            idle.push((address.to_owned(), connection));
        }
        Ok(told)
    }

    fn take_idle(&self, address: &str) -> Option<Connection> {
        loop {
            let found = {
                let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
                let at = idle.iter().position(|(to, _)| to == address)?;
                idle.swap_remove(at).1
            };
            if is_alive(&found) {
                return Some(found);
            }
        }
    }

    fn prefer(&self, address: &str) {
        let mut nodes = self.lock_nodes();
        if nodes.first().is_some_and(|node| node.address != address) {
            nodes.sort_by_key(|node| node.address != address);
        }
    }

    fn lock_nodes(&self) -> MutexGuard<'_, Vec<NodeAddress>> {
        self.nodes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Refusals that say something about the node that was asked: another one may do it.
fn is_of_this_node(code: u32) -> bool {
    matches!(code, ERROR_CLUSTER_NO_QUORUM | ERROR_CLUSTER_SHUTTING_DOWN | ERROR_CLUSTER_NODE_NOT_READY)
}

/// How far a question came.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Broken {
    /// It never left.
    Unsent,
    /// It may have arrived.
    Sent,
}

impl Broken {
    fn code(self) -> u32 {
        match self {
            Broken::Unsent => RPC_S_SERVER_UNAVAILABLE,
            Broken::Sent => RPC_S_CALL_FAILED,
        }
    }
}

/// Has the other side hung up meanwhile?
fn is_alive(connection: &Connection) -> bool {
    let connection = connection.socket();
    if connection.set_nonblocking(true).is_err() {
        return false;
    }
    let waiting = matches!(connection.peek(&mut [0]), Err(error) if error.kind() == ErrorKind::WouldBlock);
    waiting && connection.set_nonblocking(false).is_ok()
}

/// A connection that speaks the protocol.
fn connect(address: &str) -> std::io::Result<Connection> {
    let (mut stream, token) = access::enter(address, FIRST_LIMIT)?;
    stream.socket().set_write_timeout(Some(ANSWER_LIMIT))?;
    let token = format!("Bearer {token}");
    let headers = [("authorization", token.as_str()), ("connection", "upgrade"), ("upgrade", rpc::UPGRADE)];
    match http::get(&mut stream, address, rpc::PATH, "1.1", &headers)?.status {
        101 => Ok(stream),
        DENIED => Err(ErrorKind::PermissionDenied.into()),
        _ => Err(std::io::Error::other("the service does not speak this version of the protocol")),
    }
}

/// Asks an address, which may be that of a lab, where the nodes are.
fn list_nodes(endpoint: &str) -> std::io::Result<Vec<NodeAddress>> {
    let (mut stream, token) = access::enter(endpoint, FIRST_LIMIT)?;
    let token = format!("Bearer {token}");
    let head = http::get(&mut stream, endpoint, rpc::PATH, "1.0", &[("authorization", &token)])?;
    let body = head.body(&mut stream)?;
    match head.status {
        200 => Ok(frame::decode(&body)?),
        DENIED => Err(ErrorKind::PermissionDenied.into()),
        _ => Err(std::io::Error::other("no cluster answers at this address")),
    }
}
