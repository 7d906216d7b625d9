//! Addresses and sockets.
//!
//! Linux has every address of 127.0.0.0/8, and macOS has only 127.0.0.1. The difference is detected
//! by binding a socket, so aliases that an administrator adds are used, and Linux can imitate macOS
//! in a network namespace.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, UdpSocket};

/// Whether this computer has the address: a socket can be bound to it.
pub fn has_address(address: IpAddr) -> io::Result<bool> {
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
