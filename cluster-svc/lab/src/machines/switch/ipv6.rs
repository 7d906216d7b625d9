//! Carries TCP between `::1` of this computer and `::1` of the nodes, since `localhost` often means
//! that address. Linux does not route it, so each connection is relayed.

use std::io;
use std::net::{Ipv6Addr, SocketAddrV6, TcpListener};

use nix::sys::socket::{getsockopt, sockopt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::directory::Directory;
use super::firewall::{Rule, Step};
use super::listeners::Protocol;
use super::namespaces::Namespaces;
use super::relay;

/// Where a node's connections to this computer arrive, on the node.
pub(super) const DOOR_PORT: u16 = 1;

/// Sends a node's connections to these ports of this computer to its door.
pub(super) fn redirects(ports: impl Iterator<Item = u16>) -> Vec<Rule> {
    let start = [Step::IsToIpv6Loopback, Step::HasProtocol(Protocol::Tcp)];
    ports
        .map(|port| [&start[..], &[Step::IsToPort(port), Step::SetPort(DOOR_PORT)]].concat())
        .collect()
}

/// Starts to carry the connections that a node opens.
pub(super) fn open_door(node: &Namespaces) -> io::Result<JoinHandle<()>> {
    let door = node.run(|_| TcpListener::bind(address(DOOR_PORT)))?;
    relay::accept_all(door, |mut client| async move {
        let result = carry_out(&mut client).await;
        relay::reset_unless_ok(&client, &result);
    })
}

async fn carry_out(client: &mut TcpStream) -> io::Result<()> {
    let port = u16::from_be(getsockopt(client, sockopt::Ip6tOriginalDst)?.sin6_port);
    let socket = TcpSocket::new_v6()?;
    relay::disown(&socket);
    relay::splice(client, socket, address(port).into()).await
}

/// Listens on this computer in place of the nodes, until the task is aborted.
pub(super) fn publish(
    port: u16,
    directory: watch::Receiver<Directory>,
) -> io::Result<JoinHandle<()>> {
    relay::accept_all(TcpListener::bind(address(port))?, move |mut client| {
        let directory = directory.clone();
        async move {
            let result = carry_in(&mut client, port, directory).await;
            relay::reset_unless_ok(&client, &result);
        }
    })
}

async fn carry_in(
    client: &mut TcpStream,
    port: u16,
    mut directory: watch::Receiver<Directory>,
) -> io::Result<()> {
    let found = directory.borrow().ipv6.iter().find(|(found, ..)| *found == port).cloned();
    let (_, node, namespaces) = found.ok_or(io::ErrorKind::ConnectionRefused)?;
    let socket = namespaces.run(|_| TcpSocket::new_v6())?;

    // This passes no cable, so it rests while the node is unplugged.
    let mut copy = std::pin::pin!(relay::splice(client, socket, address(port).into()));
    loop {
        tokio::select! {
            biased;
            () = until(&mut directory, node, true) => until(&mut directory, node, false).await,
            result = &mut copy => return result,
        }
    }
}

async fn until(directory: &mut watch::Receiver<Directory>, node: u16, is_unplugged: bool) {
    let _ = directory.wait_for(|now| now.unplugged.contains(&node) == is_unplugged).await;
}

fn address(port: u16) -> SocketAddrV6 {
    SocketAddrV6::new(Ipv6Addr::LOCALHOST, port, 0, 0)
}
