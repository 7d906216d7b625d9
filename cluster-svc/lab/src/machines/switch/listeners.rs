//! The sockets that wait for connections in a network namespace; see sock_diag(7).

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddrV4};
use std::{fmt, io};

use netlink_bindings::inet_diag::{IterableReplyAttrs, Msg, ReqV2, Request, TcpState};
use netlink_bindings::utils;
use netlink_socket2::NetlinkSocket;
use nix::libc;

/// Linux chooses ports from here on for sockets that ask for any.
const FIRST_EPHEMERAL_PORT: u16 = 32768;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Protocol {
    Tcp = libc::IPPROTO_TCP as isize,
    Udp = libc::IPPROTO_UDP as isize,
}

/// A port on a loopback address, or on all addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Listener {
    pub(super) protocol: Protocol,
    pub(super) address: SocketAddrV4,
}

impl Listener {
    pub(super) fn is_wildcard(self) -> bool {
        self.address.ip().is_unspecified()
    }

    pub(super) fn is_ephemeral(self) -> bool {
        self.address.port() >= FIRST_EPHEMERAL_PORT
    }

    /// The same port on all addresses.
    pub(super) fn to_wildcard(mut self) -> Listener {
        self.address.set_ip(Ipv4Addr::UNSPECIFIED);
        self
    }
}

impl fmt::Display for Listener {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let protocol = if self.protocol == Protocol::Tcp { "TCP" } else { "UDP" };
        write!(formatter, "{} ({protocol})", self.address)
    }
}

/// The listeners that IPv4 reaches.
pub(super) fn list(netlink: &mut NetlinkSocket) -> io::Result<BTreeSet<Listener>> {
    let mut found = BTreeSet::new();
    for family in [libc::AF_INET, libc::AF_INET6] {
        let header = |protocol: Protocol, state: TcpState| ReqV2 {
            family: family as u8,
            protocol: protocol as u8,
            states: 1 << state as u32,
            ..Default::default()
        };

        let request = Request::new().op_tcp_diag_dump(&header(Protocol::Tcp, TcpState::Listen));
        let mut rows = netlink.request(&request)?;
        while let Some(row) = rows.recv().transpose()? {
            found.extend(read(Protocol::Tcp, &row));
        }
        let request = Request::new().op_udp_diag_dump(&header(Protocol::Udp, TcpState::Close));
        let mut rows = netlink.request(&request)?;
        while let Some(row) = rows.recv().transpose()? {
            found.extend(read(Protocol::Udp, &row));
        }
    }
    Ok(found)
}

fn read(protocol: Protocol, (row, attributes): &(Msg, IterableReplyAttrs<'_>)) -> Option<Listener> {
    const INET_DIAG_SKV6ONLY: u16 = 11;

    let bytes = row.sockid.src;
    let ip = if i32::from(row.family) == libc::AF_INET {
        Ipv4Addr::from(*bytes.first_chunk::<4>()?)
    } else if bytes == [0; 16] {
        let is_ipv6_only = utils::find_attr(attributes.get_buf(), INET_DIAG_SKV6ONLY) == Some(&[1]);
        (!is_ipv6_only).then_some(Ipv4Addr::UNSPECIFIED)?
    } else {
        Ipv6Addr::from(bytes).to_ipv4_mapped()?
    };
    let address = SocketAddrV4::new(ip, row.sockid.sport());
    (ip.is_loopback() || ip.is_unspecified()).then_some(Listener { protocol, address })
}
