//! Carries TCP and UDP between the nodes and this computer. Traffic between nodes never comes here.

use std::collections::btree_map::{BTreeMap, Entry};
use std::io::{self, IoSlice, IoSliceMut};
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::sync::Arc;
use std::time::Duration;

use nix::libc;
use nix::sys::socket::{
    self, AddressFamily, Backlog, ControlMessage, ControlMessageOwned, MsgFlags, SockFlag,
    SockType, SockaddrIn, setsockopt, sockopt,
};
use tokio::io::Interest;
use tokio::net::{TcpListener, TcpSocket, TcpStream, UdpSocket};
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};

use super::cables::{self, GATEWAY};
use super::directory::Directory;
use super::listeners::{Listener, Protocol};
use super::namespaces::Namespaces;
use super::refusals::Refusals;
use super::rules::DOOR;
use crate::machines::protocol::Notice;

const NOBODY: u32 = 65534;
const BUFFER_BYTES: usize = 1 << 16;
/// How long replies to a datagram are awaited.
const UDP_TIMEOUT: Duration = Duration::from_secs(30);
/// The pause after a failure such as a lack of descriptors.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Direction {
    /// From this computer to a node.
    In,
    Out,
}

/// Its methods must be called within a tokio runtime whose thread is on this computer's network.
pub(super) struct Relay {
    pub(super) gateway: Namespaces,
    pub(super) refusals: Refusals,
    pub(super) directory: watch::Receiver<Directory>,
}

impl Relay {
    /// Starts to carry the connections that nodes open.
    pub(super) fn open_door(self: &Arc<Self>) -> io::Result<()> {
        for protocol in [Protocol::Tcp, Protocol::Udp] {
            self.serve(self.transparent_socket(protocol, DOOR)?, protocol, Direction::Out)?;
        }
        Ok(())
    }

    /// Listens on this computer in place of a node, until the task is aborted.
    pub(super) fn publish(self: &Arc<Self>, listener: Listener) -> io::Result<JoinHandle<()>> {
        let socket = new_socket(listener.protocol)?;
        // For UDP, this would share the port with another program.
        setsockopt(&socket, sockopt::ReuseAddr, &(listener.protocol == Protocol::Tcp))?;
        bind(&socket, listener.address)?;
        self.serve(socket, listener.protocol, Direction::In)
    }

    fn serve(
        self: &Arc<Self>,
        socket: OwnedFd,
        protocol: Protocol,
        direction: Direction,
    ) -> io::Result<JoinHandle<()>> {
        let relay = Arc::clone(self);
        if protocol == Protocol::Udp {
            setsockopt(&socket, sockopt::Ipv4OrigDstAddr, &true)?;
            let socket = Arc::new(UdpSocket::from_std(socket.into())?);
            return Ok(tokio::spawn(relay.serve_udp(socket, direction)));
        }

        socket::listen(&socket, Backlog::MAXCONN)?;
        accept_all(socket.into(), move |client| Arc::clone(&relay).carry(client, direction))
    }

    async fn carry(self: Arc<Self>, mut client: TcpStream, direction: Direction) {
        let result = self.copy(&mut client, direction).await;
        reset_unless_ok(&client, &result);
    }

    async fn copy(&self, client: &mut TcpStream, direction: Direction) -> io::Result<()> {
        let (SocketAddr::V4(source), SocketAddr::V4(address)) =
            (client.peer_addr()?, client.local_addr()?)
        else {
            return Err(io::ErrorKind::Unsupported.into());
        };
        let destination = Listener { protocol: Protocol::Tcp, address };
        let node = self.find_node(direction, destination)?;
        let (socket, target) = self.prepare(source, destination, node)?;

        let copy = splice(client, TcpSocket::from_std_stream(socket.into()), target.into());
        let mut directory = self.directory.clone();
        let has_moved =
            |now: &Directory| now.holders.get(address.ip()).is_some_and(|at| *at != node);
        tokio::select! {
            copied = copy => copied,
            () = async { drop(directory.wait_for(has_moved).await) }, if node.is_some() => {
                Err(io::ErrorKind::ConnectionReset.into())
            }
        }
    }

    async fn serve_udp(self: Arc<Self>, listener: Arc<UdpSocket>, direction: Direction) {
        let mut flows: BTreeMap<_, Arc<UdpSocket>> = BTreeMap::new();
        let mut replies = JoinSet::new();
        let mut buffer = vec![0; BUFFER_BYTES];
        loop {
            let received = tokio::select! {
                received = listener.async_io(Interest::READABLE, || receive(&listener, &mut buffer)) => received,
                Some(Ok(key)) = replies.join_next() => {
                    flows.remove(&key);
                    continue;
                }
            };
            // A datagram that cannot be delivered is lost, as on any network.
            let Ok((length, source, address)) = received else { continue };
            let destination = Listener { protocol: Protocol::Udp, address };
            let Ok(node) = self.find_node(direction, destination) else { continue };

            let key = (source, address, node);
            if let Entry::Vacant(entry) = flows.entry(key) {
                let opened = self.open_flow(&listener, source, destination, node);
                let Ok((flow, sender)) = opened else {
                    self.refuse(direction, source, address);
                    continue;
                };
                entry.insert(Arc::clone(&flow));
                let relay = Arc::clone(&self);
                replies.spawn(async move {
                    if carry_replies(&flow, &sender, address, source).await.is_err() {
                        relay.refuse(direction, source, address);
                    }
                    key
                });
            }
            let _ = flows[&key].send(&buffer[..length]).await;
        }
    }

    fn refuse(&self, direction: Direction, source: SocketAddrV4, destination: SocketAddrV4) {
        if direction == Direction::Out {
            self.refusals.send(source, destination);
        }
    }

    /// The socket that leads to the server, and the one that sends its replies on.
    fn open_flow(
        &self,
        listener: &Arc<UdpSocket>,
        source: SocketAddrV4,
        destination: Listener,
        node: Option<u16>,
    ) -> io::Result<(Arc<UdpSocket>, Arc<UdpSocket>)> {
        let (socket, target) = self.prepare(source, destination, node)?;
        socket::connect(socket.as_raw_fd(), &SockaddrIn::from(target))?;
        let share = |socket: OwnedFd| UdpSocket::from_std(socket.into()).map(Arc::new);
        let sender = match node {
            Some(_) => Arc::clone(listener),
            None => share(self.transparent_socket(Protocol::Udp, destination.address)?)?,
        };
        Ok((share(socket)?, sender))
    }

    /// `None` stands for this computer.
    fn find_node(&self, direction: Direction, destination: Listener) -> io::Result<Option<u16>> {
        let node = self.directory.borrow().find(destination);
        if direction == Direction::Out {
            // Such a connection would come back into the lab, past every cut.
            let ip = *destination.address.ip();
            if node.is_some() && !ip.is_loopback() && std::net::UdpSocket::bind((ip, 0)).is_ok() {
                Notice::NetworkProblem(format!(
                    "a node has connected to {destination}, which is an address of this computer \
                     and not of a node or a role"
                ))
                .send();
                return Err(io::ErrorKind::ConnectionRefused.into());
            }
            return Ok(None);
        }
        node.map(Some).ok_or_else(|| io::ErrorKind::ConnectionRefused.into())
    }

    /// A socket on the server's side, and the address to which it must connect.
    fn prepare(
        &self,
        source: SocketAddrV4,
        destination: Listener,
        node: Option<u16>,
    ) -> io::Result<(OwnedFd, SocketAddrV4)> {
        let Listener { protocol, mut address } = destination;
        let Some(node) = node else {
            let socket = new_socket(protocol)?;
            disown(&socket);
            return Ok((socket, address));
        };

        let socket = self.gateway.run(move |_| new_socket(protocol))?;
        setsockopt(&socket, sockopt::Mark, &node.into())?;
        bind(&socket, SocketAddrV4::new(cables::address_of(GATEWAY), 0))?;
        // Servers trust a client on 127.0.0.1, so one from another computer must not appear as that.
        let is_real = !address.ip().is_loopback();
        let is_held = is_real && self.directory.borrow().holders.contains_key(address.ip());
        if (is_real || !source.ip().is_loopback()) && !is_held {
            address.set_ip(cables::address_of(node));
        }
        Ok((socket, address))
    }

    /// A socket of the gateway that may use any address.
    fn transparent_socket(&self, protocol: Protocol, address: SocketAddrV4) -> io::Result<OwnedFd> {
        let socket = self.gateway.run(move |_| new_socket(protocol))?;
        setsockopt(&socket, sockopt::IpTransparent, &true)?;
        setsockopt(&socket, sockopt::ReuseAddr, &true)?;
        bind(&socket, address)?;
        Ok(socket)
    }
}

/// Starts a task that hands each connection to `carry`.
pub(super) fn accept_all<F: Future<Output = ()> + Send + 'static>(
    listener: std::net::TcpListener,
    carry: impl Fn(TcpStream) -> F + Send + 'static,
) -> io::Result<JoinHandle<()>> {
    listener.set_nonblocking(true)?;
    let listener = TcpListener::from_std(listener)?;
    Ok(tokio::spawn(async move {
        loop {
            match listener.accept().await {
                Ok((client, _)) => drop(tokio::spawn(carry(client))),
                Err(_) => tokio::time::sleep(RETRY_INTERVAL).await,
            }
        }
    }))
}

/// Connects `socket` to the server, and copies in both directions.
pub(super) async fn splice(
    client: &mut TcpStream,
    socket: TcpSocket,
    server: SocketAddr,
) -> io::Result<()> {
    let mut server = socket.connect(server).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    tokio::io::copy_bidirectional_with_sizes(client, &mut server, BUFFER_BYTES, BUFFER_BYTES)
        .await?;
    Ok(())
}

/// After a failure it is too late to refuse the connection, so it is reset.
pub(super) fn reset_unless_ok(client: &TcpStream, result: &io::Result<()>) {
    if result.is_err() {
        let _ = client.set_zero_linger();
    }
}

/// The dashboard trusts the connections of the lab's user, but a node's program may run as another.
/// This does nothing unless the user is root, and only then are there others.
pub(super) fn disown(socket: &impl AsFd) {
    let _ = std::os::unix::fs::fchown(socket, Some(NOBODY), None);
}

/// Passes on what `flow` receives, with `server` as its source, until there is a long silence.
async fn carry_replies(
    flow: &UdpSocket,
    sender: &UdpSocket,
    server: SocketAddrV4,
    client: SocketAddrV4,
) -> io::Result<()> {
    let as_raw = |ip: &Ipv4Addr| libc::in_addr { s_addr: ip.to_bits().to_be() };
    let source = libc::in_pktinfo {
        ipi_ifindex: 0,
        ipi_spec_dst: as_raw(server.ip()),
        ipi_addr: as_raw(&Ipv4Addr::UNSPECIFIED),
    };
    let mut buffer = vec![0; BUFFER_BYTES];
    while let Ok(length) = tokio::time::timeout(UDP_TIMEOUT, flow.recv(&mut buffer)).await {
        let _ = socket::sendmsg(
            sender.as_raw_fd(),
            &[IoSlice::new(&buffer[..length?])],
            &[ControlMessage::Ipv4PacketInfo(&source)],
            MsgFlags::empty(),
            Some(&SockaddrIn::from(client)),
        );
    }
    Ok(())
}

/// Reads a datagram, and returns its length, source and destination.
fn receive(
    socket: &UdpSocket,
    buffer: &mut [u8],
) -> io::Result<(usize, SocketAddrV4, SocketAddrV4)> {
    let mut extras = nix::cmsg_space!(libc::sockaddr_in);
    let mut parts = [IoSliceMut::new(buffer)];
    let message = socket::recvmsg::<SockaddrIn>(
        socket.as_raw_fd(),
        &mut parts,
        Some(&mut extras),
        MsgFlags::empty(),
    )?;
    match (message.address, message.cmsgs()?.next()) {
        (Some(source), Some(ControlMessageOwned::Ipv4OrigDstAddr(destination))) => {
            Ok((message.bytes, source.into(), SockaddrIn::from(destination).into()))
        }
        _ => Err(io::ErrorKind::InvalidData.into()),
    }
}

fn new_socket(protocol: Protocol) -> io::Result<OwnedFd> {
    let kind = if protocol == Protocol::Tcp { SockType::Stream } else { SockType::Datagram };
    let flags = SockFlag::SOCK_NONBLOCK | SockFlag::SOCK_CLOEXEC;
    Ok(socket::socket(AddressFamily::Inet, kind, flags, None)?)
}

fn bind(socket: &OwnedFd, address: SocketAddrV4) -> io::Result<()> {
    Ok(socket::bind(socket.as_raw_fd(), &SockaddrIn::from(address))?)
}
