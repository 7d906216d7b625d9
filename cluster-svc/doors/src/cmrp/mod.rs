//! The protocol of the real clusapi.dll (MS-CMRP over DCE/RPC): programs that never heard of Wolfden administer the cluster.
//!
//! Each method is translated into a `cluster_api::rpc` request and sent, as libclusapi would, to any node that can
//! respond. See docs/foreign-clients.md for usage.
//!
//! Callers authenticate with NTLM and every call is sealed. The user can disable authentication on loopback only.

mod methods;
mod wire;

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{IpAddr, Ipv4Addr, SocketAddrV4, TcpListener, TcpStream};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use cluster_node::start::CLUSTER_ADDRESS;
use cluster_node::token::Tokens;
use msrpc::mapper::{self, MAPPER};
use msrpc::ntlm::Account;
use msrpc::pdu::{self, Connection, HEAD_BYTES, Syntax, fault};
use resapi_sys_mock::session::Session;

use self::methods::{Methods, Things};

/// The interface of the cluster, version 3.
const CLUSAPI: Syntax =
    ([0xb2, 0xb8, 0x7d, 0xb9, 0x63, 0x4c, 0xcf, 0x11, 0xbf, 0xf6, 0x08, 0x00, 0x2b, 0xe2, 0x3f, 0x2f], 3);
/// The service control manager, version 2: clients ask it first whether the Cluster service runs.
const SERVICES: Syntax =
    ([0x81, 0xbb, 0x7a, 0x36, 0x44, 0x98, 0xf1, 0x35, 0xad, 0x32, 0x98, 0xf0, 0x38, 0x00, 0x10, 0x03], 2);
/// How many clients are served at the same time; the next one is hung up on.
const CONNECTIONS: usize = 64;
/// How long a client may say nothing.
const IDLE_LIMIT: Duration = Duration::from_secs(3600);
/// How long a client may take to take an answer.
const WRITE_LIMIT: Duration = Duration::from_secs(30);
/// How long nobody is let in after the system refused a connection.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// Where clients ask for the port.
const MAPPER_PORT: u16 = 135;
/// The name that the token of the cluster is the password of.
const ADMIN: &str = "admin";

/// Where foreign clients are served, and whom.
#[derive(Clone, Debug, Default, PartialEq, Eq, clap::Args)]
pub struct ForeignClients {
    /// Serve programs that speak the protocol of the real clusapi.dll here, such as Samba's rpcclient; port 0 is any free one
    #[arg(long, value_name = "ADDRESS")]
    pub cmrp: Option<SocketAddrV4>,
    /// Serve the RPC endpoint mapper here, which those programs ask for the port: port 135 of an address
    #[arg(long, value_name = "ADDRESS", requires = "cmrp")]
    pub cmrp_mapper: Option<SocketAddrV4>,
    /// Users who may connect: a file with lines NAME:PASSWORD that nobody else can read [default: admin, with the token
    /// of the cluster]
    #[arg(long, value_name = "FILE", requires = "cmrp")]
    pub cmrp_users: Option<PathBuf>,
    /// No authentication: every program of this computer may administer the cluster
    #[arg(long, requires = "cmrp", conflicts_with = "cmrp_users")]
    pub cmrp_open: bool,
    /// Nobody asked for it: an address that cannot be had is left out.
    #[arg(skip)]
    is_optional: bool,
}

/// Where foreign clients are served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Served {
    /// Where they connect.
    pub address: SocketAddrV4,
    /// Where they hear of it.
    mapper: Option<SocketAddrV4>,
}

/// Why foreign clients cannot be served.
#[derive(Debug, thiserror::Error)]
pub enum CmrpError {
    #[error("clients of the cluster protocol cannot be served at {address}: {reason}")]
    Listen { address: SocketAddrV4, reason: io::Error },
    /// The file of users cannot be used.
    #[error("{file}: {reason}", file = file.display())]
    Users {
        file: PathBuf,
        /// What is wrong, and what helps.
        reason: String,
    },
    /// Access without authentication was requested on an address that is not loopback.
    #[error(
        "--cmrp-open admits anyone who can reach {0}; use an address in 127.0.0.0/8, or name users with --cmrp-users"
    )]
    Open(SocketAddrV4),
}

/// Who may administer the cluster.
enum Users {
    /// Nobody is asked who he is.
    Everybody,
    /// Who is in the file.
    Named(Vec<Account>),
    /// Who knows the token of the cluster.
    Admin(Tokens),
}

impl Users {
    /// With their passwords; `None` when nobody needs one.
    fn accounts(&self) -> Option<Vec<Account>> {
        match self {
            Users::Everybody => None,
            Users::Named(accounts) => Some(accounts.clone()),
            Users::Admin(tokens) => {
                Some(vec![Account { name: ADMIN.to_owned(), password: tokens.borrow().text.clone() }])
            }
        }
    }
}

/// What all connections share.
struct Hall {
    /// Where the cluster answers.
    endpoint: String,
    users: Users,
    /// Handles by association group; they run down when its last connection ends.
    groups: Mutex<BTreeMap<u32, Weak<Things>>>,
    next_group: AtomicU32,
    guests: AtomicUsize,
}

impl ForeignClients {
    /// The options of a demo: unless told otherwise, it serves foreign clients at the address of the cluster, and tells them the port
    /// where they ask for it if this user may.
    #[must_use]
    pub fn of_demo(self) -> ForeignClients {
        let Some(address) = CLUSTER_ADDRESS.parse::<Ipv4Addr>().ok().filter(|_| self.cmrp.is_none()) else {
            return self;
        };
        ForeignClients {
            cmrp: Some(SocketAddrV4::new(address, 0)),
            cmrp_mapper: Some(SocketAddrV4::new(address, MAPPER_PORT)),
            is_optional: true,
            ..self
        }
    }

    /// Begins to serve, for the cluster that answers at `endpoint`. `None`: it is not asked for.
    ///
    /// # Errors
    /// An address or the file of users is of no use.
    pub fn serve(&self, endpoint: &str, tokens: &Tokens) -> Result<Option<Served>, CmrpError> {
        let Some(address) = self.cmrp else { return Ok(None) };
        if self.cmrp_open && !address.ip().is_loopback() {
            return Err(CmrpError::Open(address));
        }
        let users = match &self.cmrp_users {
            _ if self.cmrp_open => Users::Everybody,
            Some(file) => Users::Named(users(file)?),
            None => Users::Admin(tokens.clone()),
        };
        let hall = Arc::new(Hall {
            endpoint: endpoint.to_owned(),
            users,
            groups: Mutex::default(),
            next_group: AtomicU32::new(0x1000),
            guests: AtomicUsize::new(0),
        });
        let Some((listener, here)) = self.listen(address)? else { return Ok(None) };
        let clients = Arc::clone(&hall);
        accept(listener, "cmrp", move |stream| clients.serve(stream, here));
        let mut mapper = None;
        if let Some(address) = self.cmrp_mapper
            && let Some((listener, at)) = self.listen(address)?
        {
            accept(listener, "cmrp-mapper", move |stream| hall.tell_port(stream, here));
            mapper = Some(at);
        }
        Ok(Some(Served { address: here, mapper }))
    }

    fn listen(&self, address: SocketAddrV4) -> Result<Option<(TcpListener, SocketAddrV4)>, CmrpError> {
        match listen(address) {
            Err(_) if self.is_optional => Ok(None),
            listening => listening.map(Some),
        }
    }
}

fn listen(address: SocketAddrV4) -> Result<(TcpListener, SocketAddrV4), CmrpError> {
    let failed = |reason| CmrpError::Listen { address, reason };
    let listener = TcpListener::bind(address).map_err(failed)?;
    let port = listener.local_addr().map_err(failed)?.port();
    Ok((listener, SocketAddrV4::new(*address.ip(), port)))
}

/// A thread for each client: calls wait for each other as they do on Windows, and a waiting one holds up nobody else.
fn accept(listener: TcpListener, name: &str, serve: impl Fn(TcpStream) -> Result<(), Ended> + Send + Sync + 'static) {
    let (serve, name) = (Arc::new(serve), name.to_owned());
    let served = std::thread::Builder::new().name(name.clone()).spawn(move || {
        for stream in listener.incoming() {
            // Too many open files, for example: the next moment may be better.
            let Ok(stream) = stream else {
                std::thread::sleep(ACCEPT_PAUSE);
                continue;
            };
            let (serve, from) =
                (Arc::clone(&serve), stream.peer_addr().map_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED), |a| a.ip()));
            let guest = std::thread::Builder::new().name(name.clone()).spawn(move || match serve(stream) {
                Ok(()) | Err(Ended::Io(_)) => {}
                Err(Ended::Broken(why)) => tracing::warn!("a client of the cluster protocol at {from}: {why}"),
            });
            if let Err(error) = guest {
                tracing::warn!("a client of the cluster protocol cannot be served: {error}");
            }
        }
    });
    if let Err(error) = served {
        tracing::error!("clients of the cluster protocol cannot be served: {error}");
    }
}

/// Why a connection has ended.
#[derive(Debug, thiserror::Error)]
enum Ended {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Broken(#[from] pdu::Broken),
}

impl Hall {
    fn serve(&self, mut stream: TcpStream, here: SocketAddrV4) -> Result<(), Ended> {
        let guests = self.guests.fetch_add(1, Ordering::Relaxed) + 1;
        let _leaves = Leaves(&self.guests);
        if guests > CONNECTIONS {
            tracing::warn!(
                "{CONNECTIONS} clients of the cluster protocol are connected already; a new connection was refused"
            );
            return Ok(());
        }
        let group = self.next_group.fetch_add(1, Ordering::Relaxed);
        let accounts = self.users.accounts();
        let mut connection = Connection::new(&[CLUSAPI, SERVICES], here.port(), group, accounts.clone(), chance());
        let (mut methods, mut out) = (None::<Methods>, Vec::new());
        let Ok(session) = Session::open(&self.endpoint, None) else {
            tracing::warn!("a client of the cluster protocol connected, but no node answers");
            return Ok(());
        };
        let session = Arc::new(session);
        prepare(&stream)?;
        let line = Arc::new(stream.try_clone()?);
        while let Some(mut pdu) = read(&mut stream)? {
            // The cluster has another token: who knew the former one has to show the new one.
            if self.users.accounts() != accounts {
                return Ok(());
            }
            let request = connection.take(&mut pdu, &mut out);
            if let Ok(Some(request)) = &request {
                let methods = methods.get_or_insert_with(|| {
                    Methods::new(Arc::clone(&session), self.things(connection.group()), Arc::clone(&line))
                });
                let user = connection.user().unwrap_or("somebody on this computer");
                let told = if request.interface == SERVICES {
                    methods.call_services(request.method, &request.stub, user)
                } else {
                    methods.call(request.method, &request.stub, user)
                };
                match told {
                    Ok(stub) => connection.answer(request, &stub, &mut out),
                    Err(status) => connection.fault(request.call, request.context, status, &mut out),
                }
            }
            stream.write_all(&out)?;
            out.clear();
            request?;
        }
        Ok(())
    }

    /// The handles of an association group.
    fn things(&self, group: u32) -> Arc<Things> {
        let mut groups = self.lock_groups();
        groups.retain(|_, things| things.strong_count() > 0);
        let things = groups.get(&group).and_then(Weak::upgrade).unwrap_or_default();
        groups.insert(group, Arc::downgrade(&things));
        things
    }

    fn lock_groups(&self) -> MutexGuard<'_, BTreeMap<u32, Weak<Things>>> {
        self.groups.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The endpoint mapper: everybody may know the port.
    fn tell_port(&self, mut stream: TcpStream, here: SocketAddrV4) -> Result<(), Ended> {
        let mut connection = Connection::new(&[MAPPER], here.port(), 1, None, [0; 8]);
        let mut out = Vec::new();
        prepare(&stream)?;
        while let Some(mut pdu) = read(&mut stream)? {
            if let Some(request) = connection.take(&mut pdu, &mut out)? {
                match (request.method == mapper::MAP).then(|| mapper::map(&request.stub, &[CLUSAPI, SERVICES], here)) {
                    Some(Ok(stub)) => connection.answer(&request, &stub, &mut out),
                    Some(Err(_)) => connection.fault(request.call, request.context, fault::BAD_STUB, &mut out),
                    None => connection.fault(request.call, request.context, fault::OP_RANGE, &mut out),
                }
            }
            stream.write_all(&out)?;
            out.clear();
        }
        Ok(())
    }
}

/// Makes room when a client goes.
struct Leaves<'a>(&'a AtomicUsize);

impl Drop for Leaves<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Has the client hung up? Asked by the thread that serves it, and by nobody else meanwhile.
fn is_gone(stream: &TcpStream) -> bool {
    let peeked = stream.set_nonblocking(true).and_then(|()| stream.peek(&mut [0]));
    let is_gone = match peeked {
        Ok(count) => count == 0,
        Err(error) => error.kind() != io::ErrorKind::WouldBlock,
    };
    stream.set_nonblocking(false).is_err() || is_gone
}

fn prepare(stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(IDLE_LIMIT))?;
    stream.set_write_timeout(Some(WRITE_LIMIT))
}

/// The next PDU; `None` when the client has hung up.
fn read(stream: &mut TcpStream) -> Result<Option<Vec<u8>>, Ended> {
    let mut head = [0; HEAD_BYTES];
    if let Err(error) = stream.read_exact(&mut head) {
        return if error.kind() == io::ErrorKind::UnexpectedEof { Ok(None) } else { Err(error.into()) };
    }
    let mut pdu = head.to_vec();
    pdu.resize(pdu::length(&head)?, 0);
    stream.read_exact(&mut pdu[HEAD_BYTES..])?;
    Ok(Some(pdu))
}

/// Bytes that nobody can foresee.
fn chance<const N: usize>() -> [u8; N] {
    let mut all = [0; N];
    for piece in all.chunks_mut(16) {
        let drawn = uuid::Uuid::new_v4().into_bytes();
        // Two of the bytes have bits that are always the same.
        let mixed: Vec<u8> =
            drawn.iter().zip(uuid::Uuid::new_v4().into_bytes().iter().rev()).map(|(a, b)| a ^ b).collect();
        piece.copy_from_slice(&mixed[..piece.len()]);
    }
    all
}

/// Reads the file of users. Others than its owner must not be able to.
fn users(file: &std::path::Path) -> Result<Vec<Account>, CmrpError> {
    let failed = |reason: String| CmrpError::Users { file: file.to_owned(), reason };
    let text = std::fs::read_to_string(file).map_err(|error| failed(format!("cannot be read ({error})")))?;
    let mode =
        std::os::unix::fs::PermissionsExt::mode(&file.metadata().map_err(|e| failed(e.to_string()))?.permissions());
    if mode & 0o077 != 0 {
        return Err(failed(format!("others can read the passwords in it: chmod 600 {}", file.display())));
    }
    let lines = text.lines().enumerate().filter(|(_, line)| !line.trim().is_empty() && !line.starts_with('#'));
    let accounts = lines.map(|(number, line)| match line.split_once(':') {
        Some((name, password)) if !name.is_empty() && !password.is_empty() => {
            Ok(Account { name: name.to_owned(), password: password.to_owned() })
        }
        _ => Err(failed(format!("line {} is not NAME:PASSWORD", number + 1))),
    });
    let accounts = accounts.collect::<Result<Vec<Account>, CmrpError>>()?;
    if accounts.is_empty() { Err(failed("lists no users; write lines NAME:PASSWORD".to_owned())) } else { Ok(accounts) }
}

/// What can be copied into a terminal to try it: the list of all resources, or the test suite of the protocol where the port is not told.
#[must_use]
pub fn hint(options: &ForeignClients, served: Served) -> String {
    let who = match (&options.cmrp_users, options.cmrp_open) {
        (_, true) => "-N -U%".to_owned(),
        (Some(_), false) => "-U NAME%PASSWORD".to_owned(),
        (None, false) => format!("-U \"{ADMIN}%$(cluster token)\""),
    };
    let privacy = if options.cmrp_open { "" } else { "seal" };
    match served.mapper {
        Some(mapper) if mapper.port() == MAPPER_PORT => {
            let binding = if privacy.is_empty() { String::new() } else { format!("[{privacy}]") };
            // It shows the names that it hears only at this level of detail.
            let names = "| grep \"Name  .*'\"";
            format!(
                "rpcclient -d10 {who} 'ncacn_ip_tcp:{}{binding}' -c 'clusapi_create_enum 4' 2>&1 {names}",
                mapper.ip()
            )
        }
        Some(_) | None => {
            let port = served.address.port();
            let binding = if privacy.is_empty() { port.to_string() } else { format!("{port},{privacy}") };
            format!("smbtorture {who} 'ncacn_ip_tcp:{}[{binding}]' rpc.clusapi", served.address.ip())
        }
    }
}
