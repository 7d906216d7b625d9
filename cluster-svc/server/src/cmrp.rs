//! The protocol of the real clusapi.dll (MS-CMRP over DCE/RPC), with which third-party clients
//! administer the cluster.
//!
//! Each method is translated into a `wolfden_api::rpc` request and sent, as libclusapi would, to
//! any node that can respond. See docs/guides/rpc-clients.md for usage.
//!
//! Callers authenticate with NTLM and every call is sealed. The user can disable authentication on
//! loopback only.
//!
//! These third-party clients are also called *foreign clients*. A *PDU* is one DCE/RPC packet, and
//! an *association group* is a set of connections that share their handles.

mod methods;
mod ndr_structures;

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddrV4, TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use msrpc::endpoint_mapper::{self, MAPPER};
use msrpc::ntlm::Account;
use msrpc::pdu::{self, Connection, HEADER_BYTES, Syntax};
use wolfden_client::session::Session;
use wolfden_node::lifecycle::start::CLUSTER_ADDRESS;
use wolfden_node::security::api_token::TokenWatch;
use wolfden_os::admission::{Admission, Limits, Pool, Refused, blocking};

use self::methods::{Dispatcher, HandleTable};

/// The interface of the cluster, version 3.
const CLUSAPI: Syntax = (
    [
        0xb2, 0xb8, 0x7d, 0xb9, 0x63, 0x4c, 0xcf, 0x11, 0xbf, 0xf6, 0x08, 0x00, 0x2b, 0xe2, 0x3f,
        0x2f,
    ],
    3,
);
/// The service control manager, version 2. Clients first ask it whether the Cluster service is
/// running.
const SERVICE_MANAGER: Syntax = (
    [
        0x81, 0xbb, 0x7a, 0x36, 0x44, 0x98, 0xf1, 0x35, 0xad, 0x32, 0x98, 0xf0, 0x38, 0x00, 0x10,
        0x03,
    ],
    2,
);
/// The connection pool for authenticated clients. When it is full, new clients are disconnected.
const CLIENTS: Pool = Pool { clients: "clients of the cluster protocol", connections: 64 };
/// How long a connection may be idle.
const IDLE_TIMEOUT: Duration = Duration::from_secs(3600);
/// How long a client may take to read a response.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);
/// The well-known port of the RPC endpoint mapper.
const MAPPER_PORT: u16 = 135;
/// The id of the first association group; later ones count up.
const FIRST_ASSOCIATION_GROUP: u32 = 0x1000;
/// The user whose password is the cluster token.
const ADMIN: &str = "admin";

/// Where foreign clients are served, and whom.
#[derive(
    Clone, Debug, Default, PartialEq, Eq, clap::Args, serde::Serialize, serde::Deserialize,
)]
pub struct ForeignClients {
    /// Serve MS-CMRP clients, such as Samba's rpcclient, at this address. Use port 0 for any free
    /// port
    #[arg(long, value_name = "ADDRESS")]
    pub cmrp: Option<SocketAddrV4>,
    /// Serve the RPC endpoint mapper at this address. MS-CMRP clients expect it on port 135
    #[arg(long, value_name = "ADDRESS", requires = "cmrp")]
    pub cmrp_mapper: Option<SocketAddrV4>,
    /// A file of NAME:PASSWORD lines for MS-CMRP users, readable only by you [default: admin, with
    /// the cluster token as the password]
    #[arg(long, value_name = "FILE", requires = "cmrp")]
    pub cmrp_users: Option<PathBuf>,
    /// Disable MS-CMRP authentication, allowing any program on this computer to administer the
    /// cluster
    #[arg(long, requires = "cmrp", conflicts_with = "cmrp_users")]
    pub cmrp_open: bool,
    /// The endpoint was enabled by default, not by the user: an address that cannot be bound is
    /// skipped.
    #[arg(skip)]
    #[serde(skip)]
    is_optional: bool,
}

/// The bound addresses of the MS-CMRP endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CmrpAddresses {
    /// Where clients connect.
    pub address: SocketAddrV4,
    /// The endpoint mapper, if it is served.
    mapper: Option<SocketAddrV4>,
}

/// Why the MS-CMRP endpoint cannot be started.
#[derive(Debug, thiserror::Error)]
pub enum CmrpError {
    #[error("clients of the cluster protocol cannot be served at {address}: {reason}")]
    Listen { address: SocketAddrV4, reason: io::Error },
    /// The users file cannot be read.
    #[error("{file}: cannot be read ({reason})", file = file.display())]
    UsersFileUnreadable { file: PathBuf, reason: io::Error },
    /// The users file is accessible to others than its owner.
    #[error("{file}: others can read the passwords in it: chmod 600 {}", wolfden_api::shell::quote(file.display()), file = file.display())]
    UsersFileNotPrivate { file: PathBuf },
    /// A line of the users file, counted from 1, is malformed.
    #[error("{file}: line {line} is not NAME:PASSWORD", file = file.display())]
    MalformedUser { file: PathBuf, line: usize },
    #[error("{file}: lists no users; write lines NAME:PASSWORD", file = file.display())]
    NoUsers { file: PathBuf },
    /// Access without authentication was requested on an address that is not loopback.
    #[error(
        "--cmrp-open admits anyone who can reach {0}; use an address in 127.0.0.0/8, or name users \
         with --cmrp-users"
    )]
    Open(SocketAddrV4),
}

/// Who may administer the cluster.
enum Users {
    /// No authentication.
    Anonymous,
    /// The accounts of the users file.
    Named(Vec<Account>),
    /// The user `admin`, with the cluster token as password.
    Admin(TokenWatch),
}

impl Users {
    /// The accounts with their passwords; `None` if authentication is disabled.
    fn accounts(&self) -> Option<Vec<Account>> {
        match self {
            Users::Anonymous => None,
            Users::Named(accounts) => Some(accounts.clone()),
            Users::Admin(tokens) => Some(vec![Account {
                name: ADMIN.to_owned(),
                password: tokens.borrow().text.clone(),
            }]),
        }
    }
}

/// What all connections share.
struct Shared {
    /// The cluster's endpoint, to which requests are sent.
    endpoint: String,
    users: Users,
    /// Handles by association group; they are closed when its last connection ends.
    groups: Mutex<BTreeMap<u32, Weak<HandleTable>>>,
    next_group: AtomicU32,
}

impl ForeignClients {
    /// The command line that gives these options.
    #[must_use]
    pub fn to_args(&self) -> Vec<std::ffi::OsString> {
        let mut args: Vec<std::ffi::OsString> = Vec::new();
        for (option, address) in [("--cmrp", self.cmrp), ("--cmrp-mapper", self.cmrp_mapper)] {
            if let Some(address) = address {
                args.extend([option.into(), address.to_string().into()]);
            }
        }
        if let Some(file) = &self.cmrp_users {
            args.extend(["--cmrp-users".into(), file.into()]);
        }
        if self.cmrp_open {
            args.push("--cmrp-open".into());
        }
        args
    }

    /// The options for a demo: unless `--cmrp` is given, serves at the cluster address, with the
    /// endpoint mapper on port 135 if this user may bind it.
    #[must_use]
    pub fn with_demo_defaults(self) -> ForeignClients {
        let address = CLUSTER_ADDRESS.parse().ok().map(wolfden_os::network::loopback_fallback);
        let Some(std::net::IpAddr::V4(address)) = address else { return self };
        if self.cmrp.is_some() {
            return self;
        }

        ForeignClients {
            cmrp: Some(SocketAddrV4::new(address, 0)),
            cmrp_mapper: Some(SocketAddrV4::new(address, MAPPER_PORT)),
            is_optional: true,
            ..self
        }
    }

    /// Starts serving MS-CMRP for the cluster at `endpoint`. Returns `None` if it is not enabled.
    ///
    /// # Errors
    /// An address cannot be bound or is not allowed, or the users file is invalid.
    pub fn serve(
        &self,
        endpoint: &str,
        tokens: &TokenWatch,
    ) -> Result<Option<CmrpAddresses>, CmrpError> {
        let Some(address) = self.cmrp else { return Ok(None) };
        if self.cmrp_open && !address.ip().is_loopback() {
            return Err(CmrpError::Open(address));
        }

        let users = match &self.cmrp_users {
            _ if self.cmrp_open => Users::Anonymous,
            Some(file) => Users::Named(read_users_file(file)?),
            None => Users::Admin(tokens.clone()),
        };
        let shared = Arc::new(Shared {
            endpoint: endpoint.to_owned(),
            users,
            groups: Mutex::default(),
            next_group: AtomicU32::new(FIRST_ASSOCIATION_GROUP),
        });

        let Some((listener, local_address)) = self.listen(address)? else { return Ok(None) };
        let for_clients = Arc::clone(&shared);
        spawn_acceptor(listener, "cmrp", move |client| {
            for_clients.serve_client(client, local_address)
        });

        let mut mapper = None;
        if let Some(address) = self.cmrp_mapper
            && let Some((listener, mapper_address)) = self.listen(address)?
        {
            spawn_acceptor(listener, "cmrp-mapper", move |client| {
                shared.serve_mapper(client, local_address)
            });
            mapper = Some(mapper_address);
        }
        Ok(Some(CmrpAddresses { address: local_address, mapper }))
    }

    /// Binds `address`. Returns `None` instead of an error if the endpoint is optional.
    fn listen(
        &self,
        address: SocketAddrV4,
    ) -> Result<Option<(TcpListener, SocketAddrV4)>, CmrpError> {
        match listen(address) {
            Err(_) if self.is_optional => Ok(None),
            listening => listening.map(Some),
        }
    }
}

fn listen(address: SocketAddrV4) -> Result<(TcpListener, SocketAddrV4), CmrpError> {
    let to_error = |reason| CmrpError::Listen { address, reason };
    let listener = TcpListener::bind(address).map_err(to_error)?;
    let port = listener.local_addr().map_err(to_error)?.port();
    Ok((listener, SocketAddrV4::new(*address.ip(), port)))
}

/// Accepts connections, with one thread per client: a client's calls are serialized as on Windows,
/// and a blocked call delays no other client.
fn spawn_acceptor(
    listener: TcpListener,
    name: &'static str,
    serve: impl Fn(&blocking::Connection) -> Result<(), ConnectionError> + Send + Sync + 'static,
) {
    let admission = Admission::new(Limits::DEFAULT);
    let accepting = blocking::serve(listener, admission.clone(), name, move |client| {
        let peer =
            client.stream().peer_addr().map_or(Ipv4Addr::UNSPECIFIED.into(), |peer| peer.ip());
        match serve(client) {
            Ok(()) | Err(ConnectionError::Io(_)) => {}
            Err(
                reason @ (ConnectionError::Protocol(_)
                | ConnectionError::Refused(_)
                | ConnectionError::NoNode),
            ) => {
                if let Some(count) = admission.count_rejection() {
                    tracing::warn!(
                        "a client of the cluster protocol at {peer}: {reason} ({count} rejected so \
                         far)"
                    );
                }
            }
        }
    });

    if let Err(error) = accepting {
        tracing::error!("clients of the cluster protocol cannot be served: {error}");
    }
}

/// Why a connection has ended.
#[derive(Debug, thiserror::Error)]
enum ConnectionError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Protocol(#[from] pdu::ProtocolError),
    #[error(transparent)]
    Refused(#[from] Refused),
    #[error("no node answers")]
    NoNode,
}

impl Shared {
    /// Serves the calls of one connection until the client disconnects or the token that serves as
    /// its password is rotated. The session with the cluster is opened only after the client has
    /// authenticated.
    fn serve_client(
        &self,
        mut client: &blocking::Connection,
        local_address: SocketAddrV4,
    ) -> Result<(), ConnectionError> {
        let group = self.next_group.fetch_add(1, Ordering::Relaxed);
        let accounts = self.users.accounts();
        let mut connection = Connection::new(
            &[CLUSAPI, SERVICE_MANAGER],
            local_address.port(),
            group,
            accounts.clone(),
            wolfden_os::random::bytes(),
        );

        let mut dispatcher: Option<Dispatcher> = None;
        let mut out = Vec::new();
        let mut session = None;
        while let Some(mut pdu) = read_pdu(client)? {
            // The token was rotated: the client must authenticate again.
            if self.users.accounts() != accounts {
                return Ok(());
            }

            let request = connection.receive(&mut pdu, &mut out);
            // Without accounts, a client counts as authenticated from its first PDU on.
            let is_authenticated =
                request.is_ok() && (accounts.is_none() || connection.user().is_some());
            if is_authenticated && session.is_none() {
                session = Some(self.open_session(client)?);
            }

            if let (Ok(Some(request)), Some(session)) = (&request, &session) {
                let dispatcher = dispatcher.get_or_insert_with(|| {
                    Dispatcher::new(
                        Arc::clone(session),
                        self.handle_table(connection.group()),
                        Arc::clone(client.stream()),
                    )
                });
                let user = connection.user().unwrap_or("somebody on this computer");
                let result = if request.interface == SERVICE_MANAGER {
                    dispatcher.call_service_manager(request.opnum, &request.stub, user)
                } else {
                    dispatcher.call(request.opnum, &request.stub, user)
                };

                // The token may have been rotated while the call waited for a notification.
                if self.users.accounts() != accounts {
                    return Ok(());
                }
                match result {
                    Ok(stub) => connection.write_response(request, &stub, &mut out),
                    Err(status) => connection.write_fault(
                        request.call_id,
                        request.context_id,
                        status,
                        &mut out,
                    ),
                }
            }

            client.write_all(&out)?;
            out.clear();
            // A protocol error closes the connection only now, after any reply has been sent.
            request?;
        }
        Ok(())
    }

    /// Connects to the cluster for a client that has just authenticated.
    fn open_session(&self, client: &blocking::Connection) -> Result<Arc<Session>, ConnectionError> {
        client.assign(CLIENTS)?;
        client.stream().set_read_timeout(Some(IDLE_TIMEOUT))?;
        client.stream().set_write_timeout(Some(WRITE_TIMEOUT))?;
        Session::open(&self.endpoint, None).map(Arc::new).map_err(|_| ConnectionError::NoNode)
    }

    /// The handles of an association group.
    fn handle_table(&self, group: u32) -> Arc<HandleTable> {
        let mut groups = self.lock_groups();
        groups.retain(|_, handles| handles.strong_count() > 0);
        let handles = groups.get(&group).and_then(Weak::upgrade).unwrap_or_default();
        groups.insert(group, Arc::downgrade(&handles));
        handles
    }

    fn lock_groups(&self) -> MutexGuard<'_, BTreeMap<u32, Weak<HandleTable>>> {
        self.groups.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Serves the endpoint mapper to anybody. A client may authenticate as it would to the cluster,
    /// but keeps the limits of an unauthenticated client, because it only asks for a port.
    fn serve_mapper(
        &self,
        mut client: &blocking::Connection,
        local_address: SocketAddrV4,
    ) -> Result<(), ConnectionError> {
        let accounts = self.users.accounts();
        let challenge = wolfden_os::random::bytes();
        // The mapper keeps no handles, so every connection can default to association group 1.
        let mut connection =
            Connection::new(&[MAPPER], local_address.port(), 1, accounts, challenge).public();

        let mut out = Vec::new();
        while let Some(mut pdu) = read_pdu(client)? {
            if let Some(request) = connection.receive(&mut pdu, &mut out)? {
                match endpoint_mapper::call(
                    request.opnum,
                    &request.stub,
                    &[CLUSAPI, SERVICE_MANAGER],
                    local_address,
                ) {
                    Ok(stub) => connection.write_response(&request, &stub, &mut out),
                    Err(status) => connection.write_fault(
                        request.call_id,
                        request.context_id,
                        status,
                        &mut out,
                    ),
                }
            }
            client.write_all(&out)?;
            out.clear();
        }
        Ok(())
    }
}

/// Whether the client has disconnected. Only the connection's own thread may call this, because it
/// toggles non-blocking mode.
fn is_disconnected(stream: &TcpStream) -> bool {
    let peeked = stream.set_nonblocking(true).and_then(|()| stream.peek(&mut [0]));
    let is_closed = match peeked {
        Ok(count) => count == 0,
        Err(error) => error.kind() != io::ErrorKind::WouldBlock,
    };
    stream.set_nonblocking(false).is_err() || is_closed
}

/// Reads the next PDU; `None` at end of stream.
fn read_pdu(mut stream: impl Read) -> Result<Option<Vec<u8>>, ConnectionError> {
    let mut head = [0; HEADER_BYTES];
    if let Err(error) = stream.read_exact(&mut head) {
        return if error.kind() == io::ErrorKind::UnexpectedEof {
            Ok(None)
        } else {
            Err(error.into())
        };
    }

    let mut pdu = head.to_vec();
    pdu.resize(pdu::pdu_length(&head)?, 0);
    stream.read_exact(&mut pdu[HEADER_BYTES..])?;
    Ok(Some(pdu))
}

/// Reads the users file, which only its owner may be able to read.
fn read_users_file(file: &Path) -> Result<Vec<Account>, CmrpError> {
    let unreadable = |reason| CmrpError::UsersFileUnreadable { file: file.to_owned(), reason };
    let text = wolfden_text::read(file, wolfden_text::MAX_SMALL_FILE_BYTES).map_err(unreadable)?;
    if file.metadata().map_err(unreadable)?.permissions().mode() & 0o077 != 0 {
        return Err(CmrpError::UsersFileNotPrivate { file: file.to_owned() });
    }

    let lines = text
        .lines()
        .enumerate()
        .filter(|(_, line)| !line.trim().is_empty() && !line.starts_with('#'));
    let accounts = lines.map(|(number, line)| match line.split_once(':') {
        Some((name, password)) if !name.is_empty() && !password.is_empty() => {
            Ok(Account { name: name.to_owned(), password: password.to_owned() })
        }
        _ => Err(CmrpError::MalformedUser { file: file.to_owned(), line: number + 1 }),
    });
    let accounts = accounts.collect::<Result<Vec<Account>, CmrpError>>()?;
    if accounts.is_empty() {
        Err(CmrpError::NoUsers { file: file.to_owned() })
    } else {
        Ok(accounts)
    }
}
