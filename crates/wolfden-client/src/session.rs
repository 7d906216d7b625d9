//! Connections to a cluster: node selection, and what happens when a node does not respond.
//!
//! A [`Session`] belongs to a cluster handle and all handles that came from it. It knows the nodes
//! of the cluster and pools idle connections; a call takes one, or makes a new one, so that threads
//! do not wait for each other. When a node is gone, or says that it has no contact with a majority,
//! the next one is asked.
//!
//! As in Windows RPC, the result code of a change gives one of three outcomes: done; not done, with
//! nothing changed; or unknown (1726 if the connection broke after the request was sent, 1460 if
//! the cluster did not commit in time). The last is never retried automatically.

use std::io::ErrorKind;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use resapi_sys_mock::host::HostClient;
use wolfden_api::codes::win32::{
    ERROR_ACCESS_DENIED, ERROR_CLUSTER_NO_QUORUM, ERROR_CLUSTER_NODE_NOT_READY,
    ERROR_CLUSTER_SHUTTING_DOWN, ERROR_IO_PENDING, ERROR_TIMEOUT, RPC_S_CALL_FAILED,
    RPC_S_SERVER_UNAVAILABLE,
};
use wolfden_api::rpc::{self, Cluster, NodeAddress, Request, Response};
use wolfden_api::{Operation, frame};

use crate::tls::Connection;
use crate::{http, token};

mod standalone;

/// Timeout for a write request. Longer than the service's commit timeout.
const WRITE_TIMEOUT: Duration = Duration::from_secs(120);
/// Timeout for a read request, after which the next node is tried. Longer than the longest watch
/// poll.
pub(crate) const READ_TIMEOUT: Duration = Duration::from_secs(30);
/// Timeout for a node's first response, which is immediate unless the node is frozen.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);
const HTTP_SWITCHING_PROTOCOLS: u16 = 101;
const HTTP_OK: u16 = 200;
const HTTP_UNAUTHORIZED: u16 = 401;
/// Maximum number of pooled idle connections.
const MAX_IDLE: usize = 16;
/// Maximum number of redirects between nodes.
const MAX_HOPS: usize = 3;

/// A connection to a cluster.
pub struct Session {
    /// The address that was given, to look the nodes up again.
    endpoint: String,
    nodes: Mutex<Vec<NodeAddress>>,
    /// The pool of idle connections, each with the address of its node.
    idle: Mutex<Vec<(String, Connection)>>,
    /// Set when there is no cluster and requests are served from a monitor's registry key.
    standalone: Option<standalone::StandaloneRegistry>,
    /// Set when the one node to ask is in this process.
    in_process: Option<InProcessNode>,
}

/// Answers requests in place of a node on the network.
type InProcessNode = Box<dyn Fn(&Request) -> Response + Send + Sync>;

impl Session {
    /// A session for a library in a standalone monitor: only the registry below the key passed to
    /// Open.
    pub fn standalone(monitor: HostClient, key: usize, path: String) -> Session {
        let standalone = Some(standalone::StandaloneRegistry { monitor, key, path });
        Session {
            endpoint: String::new(),
            nodes: Mutex::default(),
            idle: Mutex::default(),
            standalone,
            in_process: None,
        }
    }

    /// A session whose requests go to a function, for tests without a network.
    pub fn in_process(node: impl Fn(&Request) -> Response + Send + Sync + 'static) -> Session {
        let nodes = Mutex::default();
        let idle = Mutex::default();
        Session {
            endpoint: String::new(),
            nodes,
            idle,
            standalone: None,
            in_process: Some(Box::new(node)),
        }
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
        let session = Session {
            endpoint,
            nodes: Mutex::new(nodes),
            idle: Mutex::default(),
            standalone: None,
            in_process: None,
        };

        if let Some(prefer) = prefer {
            session.lock_nodes().sort_by_key(|node| !wolfden_api::names::same(&node.name, prefer));
        }
        session.cluster()?;
        Ok(session)
    }

    /// The identity of the cluster that answers.
    pub fn cluster(&self) -> Result<Cluster, u32> {
        match self.request(&Request::Cluster)? {
            Response::Cluster(cluster) => Ok(cluster),
            _ => Err(RPC_S_CALL_FAILED),
        }
    }

    /// The last known nodes.
    pub fn nodes(&self) -> Vec<NodeAddress> {
        self.lock_nodes().clone()
    }

    /// Sends one request. A refusal is an error.
    pub fn request(&self, request: &Request) -> Result<Response, u32> {
        if let Some(standalone) = &self.standalone {
            return standalone.handle_request(request);
        }

        let mut response = match &self.in_process {
            Some(node) => node(request),
            None => self.request_any_node(request)?,
        };
        for _ in 0..MAX_HOPS {
            match response {
                Response::Refused { code, .. } => return Err(code),
                Response::Unknown(_) => return Err(ERROR_TIMEOUT),
                Response::Stale(stale) => response = *stale,
                Response::Redirect(node) => {
                    response =
                        self.request_node(&node.address, request).map_err(TransportError::code)?
                }
                response => return Ok(response),
            }
        }
        Err(RPC_S_CALL_FAILED)
    }

    /// Sends an operation; `Err(ERROR_IO_PENDING)` when it completes asynchronously.
    pub fn execute(&self, operation: Operation, reason: String) -> Result<Response, u32> {
        match self.request(&Request::Execute { operation, reason })? {
            Response::Pending => Err(ERROR_IO_PENDING),
            response => Ok(response),
        }
    }

    /// Tries each node in turn. A stale response or a node-specific refusal is returned only if no
    /// node gives a better one.
    fn request_any_node(&self, request: &Request) -> Result<Response, u32> {
        let mut fallback = None;
        for attempt in 0..2 {
            // No known node has responded, so fetch the addresses again and retry once.
            if attempt > 0 {
                let Ok(nodes) = list_nodes(&self.endpoint) else { break };
                *self.lock_nodes() = nodes;
            }

            let addresses: Vec<String> =
                self.lock_nodes().iter().map(|node| node.address.clone()).collect();
            for address in addresses.iter().filter(|address| !address.is_empty()) {
                match self.request_node(address, request) {
                    Ok(Response::Stale(response)) => fallback = Some(*response),
                    Ok(Response::Refused { code, message }) if is_node_specific_error(code) => {
                        fallback.get_or_insert(Response::Refused { code, message });
                    }
                    Ok(response) => {
                        self.prefer(address);
                        return Ok(response);
                    }
                    Err(TransportError::NotSent) => {}
                    Err(TransportError::MaybeDelivered) if request.is_read_only() => {}
                    Err(TransportError::MaybeDelivered) => return Err(RPC_S_CALL_FAILED),
                }
            }

            if let Some(response) = fallback.take() {
                return Ok(response);
            }
        }
        Err(RPC_S_SERVER_UNAVAILABLE)
    }

    fn request_node(&self, address: &str, request: &Request) -> Result<Response, TransportError> {
        let mut connection = match self.take_idle(address) {
            Some(connection) => connection,
            None => connect(address, &self.endpoint).map_err(|_| TransportError::NotSent)?,
        };
        let timeout = if request.is_read_only() { READ_TIMEOUT } else { WRITE_TIMEOUT };
        connection.socket().set_read_timeout(Some(timeout)).map_err(|_| TransportError::NotSent)?;

        // The server ignores a partially written request.
        rpc::FRAMES.write(&mut connection, request).map_err(|_| TransportError::NotSent)?;
        let response = rpc::FRAMES
            .read(&mut connection)
            .ok()
            .flatten()
            .ok_or(TransportError::MaybeDelivered)?;

        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        if idle.len() < MAX_IDLE {
            idle.push((address.to_owned(), connection));
        }
        Ok(response)
    }

    fn take_idle(&self, address: &str) -> Option<Connection> {
        loop {
            let connection = {
                let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
                let index = idle.iter().position(|(peer, _)| peer == address)?;
                idle.swap_remove(index).1
            };
            if is_alive(&connection) {
                return Some(connection);
            }
        }
    }

    /// Moves the node at this address to the front, so that later requests try it first.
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

/// Whether a refusal concerns only the node that was asked, so that another node may succeed.
fn is_node_specific_error(code: u32) -> bool {
    matches!(
        code,
        ERROR_CLUSTER_NO_QUORUM | ERROR_CLUSTER_SHUTTING_DOWN | ERROR_CLUSTER_NODE_NOT_READY
    )
}

/// A connection failure, classified by whether the request may have been delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TransportError {
    /// The request was not sent.
    NotSent,
    /// The request was sent, but no response arrived.
    MaybeDelivered,
}

impl TransportError {
    fn code(self) -> u32 {
        match self {
            TransportError::NotSent => RPC_S_SERVER_UNAVAILABLE,
            TransportError::MaybeDelivered => RPC_S_CALL_FAILED,
        }
    }
}

/// Whether an idle connection is still open and has no unread data.
fn is_alive(connection: &Connection) -> bool {
    let connection = connection.socket();
    if connection.set_nonblocking(true).is_err() {
        return false;
    }
    let is_idle =
        matches!(connection.peek(&mut [0]), Err(error) if error.kind() == ErrorKind::WouldBlock);
    is_idle && connection.set_nonblocking(false).is_ok()
}

/// Connects, authenticates and upgrades to the RPC protocol. `endpoint` is where the node's address
/// was learnt.
fn connect(address: &str, endpoint: &str) -> std::io::Result<Connection> {
    // Only a loopback address can name a token file, so for a remote node ask the endpoint instead.
    let token = token::discover_token(if http::is_loopback(address) { address } else { endpoint })?;
    let (mut stream, token) = token::connect_with(address, token, HANDSHAKE_TIMEOUT)?;
    stream.socket().set_write_timeout(Some(WRITE_TIMEOUT))?;

    let token = format!("Bearer {token}");
    let mark = rpc::mark();
    let headers =
        [("authorization", token.as_str()), ("connection", "upgrade"), ("upgrade", &mark)];
    match http::get(&mut stream, address, rpc::PATH, "1.1", &headers)?.status {
        HTTP_SWITCHING_PROTOCOLS => Ok(stream),
        HTTP_UNAUTHORIZED => Err(ErrorKind::PermissionDenied.into()),
        _ => Err(std::io::Error::other("the service does not support this protocol version")),
    }
}

/// Fetches the node addresses from an endpoint, which may be a node or a lab.
fn list_nodes(endpoint: &str) -> std::io::Result<Vec<NodeAddress>> {
    let body = fetch(endpoint, rpc::PATH, HANDSHAKE_TIMEOUT)?;
    Ok(frame::decode(&body)?)
}

/// Sends an authenticated GET request, and returns the body of the response.
pub(crate) fn fetch(endpoint: &str, path: &str, timeout: Duration) -> std::io::Result<Vec<u8>> {
    let (mut stream, token) = token::connect(endpoint, timeout)?;
    let token = format!("Bearer {token}");
    let lab = std::env::var(rpc::LAB_VARIABLE).unwrap_or_default();
    let headers = [("authorization", token.as_str()), (rpc::LAB_HEADER, &lab)];
    let head = http::get(&mut stream, endpoint, path, "1.0", &headers)?;
    let body = head.body(&mut stream)?;
    match head.status {
        HTTP_OK => Ok(body),
        HTTP_UNAUTHORIZED => Err(ErrorKind::PermissionDenied.into()),
        _ => Err(std::io::Error::other("no cluster is responding at this address")),
    }
}
