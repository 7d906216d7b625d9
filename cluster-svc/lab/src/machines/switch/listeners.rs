//! The sockets that wait for connections in a network namespace; see sock_diag(7).

use std::collections::BTreeSet;
use std::fs::File;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddrV4};
use std::os::unix::fs::FileExt;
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

/// A port on an IPv4 address, or on all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Listener {
    pub(super) protocol: Protocol,
    pub(super) address: SocketAddrV4,
}

impl Listener {
    pub(super) fn is_wildcard(self) -> bool {
        self.address.ip().is_unspecified()
    }

    /// Whether it is on an address that every computer has.
    pub(super) fn is_local(self) -> bool {
        self.is_wildcard() || self.address.ip().is_loopback()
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

/// The numbers of sockets in a network namespace. Reading them costs a hundredth of [`list`].
pub(super) struct Counts {
    files: Vec<File>,
    known: String,
}

impl Counts {
    /// Those of this thread's namespace.
    pub(super) fn open() -> Counts {
        // The second file is missing if Linux has no IPv6.
        let paths = ["/proc/thread-self/net/sockstat", "/proc/thread-self/net/sockstat6"];
        Counts { files: paths.into_iter().flat_map(File::open).collect(), known: String::new() }
    }

    pub(super) fn have_changed(&mut self) -> bool {
        let mut current = String::new();
        for file in &self.files {
            let mut buffer = [0; 512];
            let length = file.read_at(&mut buffer, 0).unwrap_or_default();
            // A line is like `TCP: inuse 3 orphan 0`. Some later numbers count all namespaces.
            for line in str::from_utf8(&buffer[..length]).unwrap_or_default().lines().take(3) {
                current.extend([line.split(' ').nth(2).unwrap_or_default(), " "]);
            }
        }
        std::mem::replace(&mut self.known, current) != self.known
    }
}

#[derive(Default, PartialEq, Eq)]
pub(super) struct Listeners {
    pub(super) ipv4: BTreeSet<Listener>,
    /// The TCP ports at `::1`.
    pub(super) ipv6: BTreeSet<u16>,
}

pub(super) fn list(netlink: &mut NetlinkSocket) -> io::Result<Listeners> {
    let mut found = Listeners::default();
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
            found.ipv4.extend(read(Protocol::Tcp, &row));
            let ip = Ipv6Addr::from(row.0.sockid.src);
            if family == libc::AF_INET6 && (ip.is_loopback() || ip.is_unspecified()) {
                found.ipv6.insert(row.0.sockid.sport());
            }
        }
        let request = Request::new().op_udp_diag_dump(&header(Protocol::Udp, TcpState::Close));
        let mut rows = netlink.request(&request)?;
        while let Some(row) = rows.recv().transpose()? {
            found.ipv4.extend(read(Protocol::Udp, &row));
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
    Some(Listener { protocol, address: SocketAddrV4::new(ip, row.sockid.sport()) })
}
