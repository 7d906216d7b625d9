//! Tells a node that its datagram has found no receiver. Otherwise, on a computer that is offline, each
//! lookup of a name would wait for its timeout.

use std::io;
use std::net::SocketAddrV4;
use std::os::fd::OwnedFd;

use nix::libc;
use rustix::net::{
    AddressFamily, SendFlags, SocketFlags, SocketType, ipproto, sendto, socket_with,
};

/// A socket that sends ICMP in the network namespace in which it was made.
pub(super) struct Refusals(OwnedFd);

impl Refusals {
    pub(super) fn new() -> io::Result<Refusals> {
        let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
        Ok(Refusals(socket_with(AddressFamily::INET, SocketType::RAW, flags, Some(ipproto::ICMP))?))
    }

    /// Sends "port unreachable" (RFC 792), which quotes the headers of the datagram.
    pub(super) fn send(&self, source: SocketAddrV4, destination: SocketAddrV4) {
        let mut message = [
            &[3, 3, 0, 0, 0, 0, 0, 0][..],
            &[0x45, 0, 0, 28, 0, 0, 0, 0, 64, libc::IPPROTO_UDP as u8, 0, 0],
            &source.ip().octets(),
            &destination.ip().octets(),
            &source.port().to_be_bytes(),
            &destination.port().to_be_bytes(),
            &[0, 8, 0, 0],
        ]
        .concat();
        let words = message.as_chunks().0.iter().map(|word| u32::from(u16::from_be_bytes(*word)));
        let checksum = !((words.sum::<u32>() % 0xFFFF) as u16);
        message[2..4].copy_from_slice(&checksum.to_be_bytes());
        // The sender cannot count on it anyway.
        let _ = sendto(&self.0, &message, SendFlags::empty(), &source);
    }
}
