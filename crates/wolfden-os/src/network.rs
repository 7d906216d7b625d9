//! Addresses and sockets.
//!
//! Linux has every address of 127.0.0.0/8, and macOS has only 127.0.0.1. The difference is detected
//! by binding a socket, so aliases that an administrator adds are used, and Linux can imitate macOS
//! in a network namespace.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, UdpSocket};

/// An address of one of this computer's interfaces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocalAddress {
    pub interface: String,
    pub address: IpAddr,
    /// The length of its subnet's prefix.
    pub prefix: u32,
}

/// The addresses of all interfaces.
#[cfg(unix)]
pub fn local_addresses() -> io::Result<Vec<LocalAddress>> {
    use nix::sys::socket::SockaddrStorage;

    let ip = |socket: Option<SockaddrStorage>| {
        let socket = socket?;
        let ipv4 = socket.as_sockaddr_in().map(|socket| IpAddr::V4(socket.ip()));
        ipv4.or(socket.as_sockaddr_in6().map(|socket| IpAddr::V6(socket.ip())))
    };
    let local = |entry: nix::ifaddrs::InterfaceAddress| {
        let prefix = match ip(entry.netmask)? {
            IpAddr::V4(mask) => mask.to_bits().count_ones(),
            IpAddr::V6(mask) => mask.to_bits().count_ones(),
        };
        // An address may have a label such as `eth0:1`.
        let interface = entry.interface_name.split(':').next()?.to_owned();
        Some(LocalAddress { interface, address: ip(entry.address)?, prefix })
    };
    Ok(nix::ifaddrs::getifaddrs()?.filter_map(local).collect())
}

/// Whether this computer has the address.
pub fn has_address(address: IpAddr) -> io::Result<bool> {
    // With ip_nonlocal_bind, a socket can be bound to any address.
    #[cfg(unix)]
    if !address.is_loopback() {
        return Ok(local_addresses()?.iter().any(|local| local.address == address));
    }

    match UdpSocket::bind((address, 0)) {
        Ok(_) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::AddrNotAvailable => Ok(false),
        // A computer without IPv6 support has no IPv6 address.
        Err(_) if address.is_ipv6() && UdpSocket::bind((Ipv6Addr::LOCALHOST, 0)).is_err() => {
            Ok(false)
        }
        Err(error) => Err(error),
    }
}

/// Where `address` is served on this computer: 127.0.0.1 for a loopback address that it lacks, and
/// otherwise `address`.
#[must_use]
pub fn loopback_fallback(address: IpAddr) -> IpAddr {
    let localhost = IpAddr::V4(Ipv4Addr::LOCALHOST);
    let is_missing =
        address != localhost && address.is_loopback() && matches!(has_address(address), Ok(false));
    if is_missing { localhost } else { address }
}

/// A loopback address that no other test on this computer uses. Within a process, each `number` has
/// one address. On a computer that has only 127.0.0.1, all numbers have that address.
#[cfg(unix)]
#[must_use]
pub fn private_loopback_address(number: u32) -> IpAddr {
    use std::collections::BTreeMap;
    use std::sync::{Mutex, PoisonError};

    const HOSTS: u32 = 250;
    static RANGES: Mutex<BTreeMap<u32, Option<LoopbackRange>>> = Mutex::new(BTreeMap::new());

    let mut ranges = RANGES.lock().unwrap_or_else(PoisonError::into_inner);
    match ranges.entry(number / HOSTS).or_insert_with(LoopbackRange::reserve) {
        Some(LoopbackRange { prefix: [b, c], .. }) => {
            IpAddr::from([127, *b, *c, (number % HOSTS + 1) as u8])
        }
        None => Ipv4Addr::LOCALHOST.into(),
    }
}

/// The addresses 127.B.C.0/24, which are reserved by a socket on one of them.
#[cfg(unix)]
struct LoopbackRange {
    prefix: [u8; 2],
    _reservation: UdpSocket,
}

#[cfg(unix)]
impl LoopbackRange {
    const RESERVATION_HOST: u8 = 254;
    /// Any port would do. This is the port of cluster heartbeats, which no application uses.
    const RESERVATION_PORT: u16 = 3343;

    /// Labs use the lower half of 127.0.0.0/8, so the range is in the upper half.
    fn reserve() -> Option<LoopbackRange> {
        // Each process begins its search elsewhere, so that a range is not reused at once.
        let first = std::process::id() as u16;
        for offset in 0..u16::from(u8::MAX) {
            let [high, low] = first.wrapping_add(offset).to_be_bytes();
            let prefix = [high | 0x80, low];
            let address = Ipv4Addr::new(127, prefix[0], prefix[1], Self::RESERVATION_HOST);
            if let Ok(socket) = UdpSocket::bind((address, Self::RESERVATION_PORT)) {
                return Some(LoopbackRange { prefix, _reservation: socket });
            }
        }
        None
    }
}

/// Sends as many bytes as the socket takes without waiting, and returns their number.
///
/// # Errors
/// Socket errors. A closed connection does not raise SIGPIPE.
#[cfg(unix)]
pub fn send_nonblocking(socket: &std::net::TcpStream, bytes: &[u8]) -> io::Result<usize> {
    use rustix::io::Errno;
    use rustix::net::{SendFlags, send};

    #[cfg(not(target_os = "macos"))]
    let flags = SendFlags::DONTWAIT | SendFlags::NOSIGNAL;
    // On macOS the standard library sets SO_NOSIGPIPE on every socket.
    #[cfg(target_os = "macos")]
    let flags = SendFlags::DONTWAIT;

    match send(socket, bytes, flags) {
        Ok(sent) => Ok(sent),
        Err(Errno::AGAIN | Errno::INTR) => Ok(0),
        Err(error) => Err(error.into()),
    }
}
