//! Asks the other computers on a link whether they have an address, and tells them that this one
//! has it now: with ARP for IPv4 (RFC 5227), and neighbour discovery for IPv6 (RFC 4861, RFC 4862).

use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::time::{Duration, Instant};

/// A single packet may be lost.
const PROBES: u32 = 3;
/// How long the answer to each probe is awaited.
const ANSWER_TIME: Duration = Duration::from_millis(200);

const ETHERNET_HEADER_BYTES: usize = 14;
const IPV6_HEADER_BYTES: usize = 40;
const ICMPV6: u8 = 58;
const SOLICITATION: u8 = 135;
const ADVERTISEMENT: u8 = 136;

type HardwareAddress = [u8; 6];

/// The other computers on the link of an interface.
pub(super) struct Neighbours {
    address: IpAddr,
    /// A packet socket, and the interface's own address. `None` if the interface has no neighbour
    /// discovery.
    link: Option<(File, HardwareAddress)>,
}

impl Neighbours {
    /// Prepares to ask about `address` and to announce it.
    pub(super) fn open(address: IpAddr, interface: &str) -> io::Result<Neighbours> {
        let link = wolfden_os::machine_entry::on_host(|| open_link(address, interface))?;
        Ok(Neighbours { address, link })
    }

    /// Whether another computer says that it has the address.
    pub(super) fn have_address(&self) -> io::Result<bool> {
        let Some((socket, own)) = &self.link else { return Ok(false) };
        let (mut socket, mut frame) = (socket, [0; 128]);
        let probe = match self.address {
            IpAddr::V4(address) => arp_request(*own, Ipv4Addr::UNSPECIFIED, address),
            IpAddr::V6(address) => solicitation(*own, address),
        };

        for _ in 0..PROBES {
            socket.write_all(&probe)?;
            let deadline = Instant::now() + ANSWER_TIME;
            while Instant::now() < deadline {
                match socket.read(&mut frame) {
                    Ok(length) if is_claim(&frame[..length], self.address, *own) => {
                        return Ok(true);
                    }
                    Err(error) if !is_timeout(&error) => return Err(error),
                    Ok(_) | Err(_) => {}
                }
            }
        }
        Ok(false)
    }

    /// Makes the neighbours forget the previous owner of the address.
    pub(super) fn announce(&self) -> io::Result<()> {
        let Some((socket, own)) = &self.link else { return Ok(()) };
        let mut socket = socket;
        socket.write_all(&match self.address {
            IpAddr::V4(address) => arp_request(*own, address, address),
            IpAddr::V6(address) => advertisement(*own, address),
        })
    }
}

fn is_timeout(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted)
}

/// See packet(7).
#[cfg(target_os = "linux")]
fn open_link(address: IpAddr, interface: &str) -> io::Result<Option<(File, HardwareAddress)>> {
    use std::os::fd::AsRawFd;

    use nix::net::if_::InterfaceFlags;
    use rustix::net::sockopt::{Timeout, set_socket_timeout};
    use rustix::net::{AddressFamily, SocketFlags, SocketType, eth, socket_with};

    let mut entries = nix::ifaddrs::getifaddrs()?.filter(|entry| entry.interface_name == interface);
    // The first entry of an interface is that of its link.
    let entry = entries.next().ok_or_else(|| io::Error::other("there is no such interface"))?;
    if entry.flags.intersects(InterfaceFlags::IFF_NOARP | InterfaceFlags::IFF_LOOPBACK) {
        return Ok(None);
    }
    let link = entry.address.and_then(|address| address.as_link_addr().copied());
    let (link, own) = link
        .filter(|link| link.hatype() == nix::libc::ARPHRD_ETHER)
        .and_then(|link| Some((link, link.addr()?)))
        .ok_or_else(|| io::Error::other("a duplicate can be found only on Ethernet"))?;

    let protocol = if address.is_ipv4() { eth::ARP } else { eth::IPV6 };
    let socket =
        socket_with(AddressFamily::PACKET, SocketType::RAW, SocketFlags::CLOEXEC, Some(protocol))?;
    nix::sys::socket::bind(socket.as_raw_fd(), &link)?;
    set_socket_timeout(&socket, Timeout::Recv, Some(ANSWER_TIME / 4))?;
    Ok(Some((socket.into(), own)))
}

/// Only Linux can add the address.
#[cfg(not(target_os = "linux"))]
fn open_link(_: IpAddr, _: &str) -> io::Result<Option<(File, HardwareAddress)>> {
    Err(io::Error::other("a real address needs Linux"))
}

/// Whether another computer says in this frame that it has the address.
fn is_claim(frame: &[u8], address: IpAddr, own: HardwareAddress) -> bool {
    let Some((header, packet)) = frame.split_at_checked(ETHERNET_HEADER_BYTES) else {
        return false;
    };
    let has = |offset: usize, bytes: &[u8]| packet.get(offset..offset + bytes.len()) == Some(bytes);
    header[6..12] != own
        && match address {
            // The sender's address, in a request or a reply.
            IpAddr::V4(address) => has(14, &address.octets()),
            IpAddr::V6(address) => {
                has(6, &[ICMPV6])
                    && has(IPV6_HEADER_BYTES, &[ADVERTISEMENT])
                    && has(IPV6_HEADER_BYTES + 8, &address.octets())
            }
        }
}

fn arp_request(own: HardwareAddress, sender: Ipv4Addr, target: Ipv4Addr) -> Vec<u8> {
    // ARP; Ethernet and IPv4, with the lengths of their addresses; a request.
    const KINDS: [u8; 10] = [8, 6, 0, 1, 8, 0, 6, 4, 0, 1];
    [&[0xff; 6][..], &own, &KINDS, &own, &sender.octets(), &[0; 6], &target.octets()].concat()
}

/// The probe of duplicate address detection.
fn solicitation(own: HardwareAddress, target: Ipv6Addr) -> Vec<u8> {
    const SOLICITED_NODES: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 1, 0xff00, 0);
    let group = SOLICITED_NODES | Ipv6Addr::from_bits(target.to_bits() & 0xff_ffff);
    let message = [&[SOLICITATION, 0, 0, 0, 0, 0, 0, 0][..], &target.octets()].concat();
    icmpv6_frame(own, Ipv6Addr::UNSPECIFIED, group, message)
}

fn advertisement(own: HardwareAddress, target: Ipv6Addr) -> Vec<u8> {
    const ALL_NODES: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 1);
    const OVERRIDE: u8 = 0x20;
    const TARGET_LINK_OPTION: [u8; 2] = [2, 1];
    let header = [ADVERTISEMENT, 0, 0, 0, OVERRIDE, 0, 0, 0];
    let message = [&header[..], &target.octets(), &TARGET_LINK_OPTION, &own].concat();
    icmpv6_frame(own, target, ALL_NODES, message)
}

/// Fills in the checksum of a short message to a multicast group, and adds the headers.
fn icmpv6_frame(
    own: HardwareAddress,
    from: Ipv6Addr,
    to: Ipv6Addr,
    mut message: Vec<u8>,
) -> Vec<u8> {
    let addresses = [from.octets(), to.octets()].concat();
    let length = message.len() as u8;
    let covered = [&addresses[..], &[0, length, 0, ICMPV6], &message].concat();
    let words = covered.as_chunks().0.iter().map(|word| u32::from(u16::from_be_bytes(*word)));
    let sum = words.fold(0, |sum, word| (sum + word) % 0x1_0000 + (sum + word) / 0x1_0000);
    message[2..4].copy_from_slice(&(!sum as u16).to_be_bytes());

    // IPv6 on Ethernet; version 6; the hop limit of neighbour discovery.
    let kinds = [0x86, 0xdd, 0x60, 0, 0, 0, 0, length, ICMPV6, 255];
    [&[0x33, 0x33][..], &to.octets()[12..], &own, &kinds, &addresses, &message].concat()
}
