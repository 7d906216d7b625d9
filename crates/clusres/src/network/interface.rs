//! Adds an address to a real network interface and removes it again. This needs Linux, and
//! privileges.

use std::io;
use std::net::IpAddr;

use resapi::codes::{events, win32};
use resapi::{Error, Result};
use wolfden_os::machine_entry;
use wolfden_os::network::{LocalAddress, local_addresses};

use crate::network::subnet::{Subnet, interface_for};

/// What is done to an address of an interface.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    Add,
    Renew,
    Remove,
}

/// The addresses of this computer, even on a separate node.
fn list_addresses() -> io::Result<Vec<LocalAddress>> {
    machine_entry::on_host(local_addresses)
}

/// The subnet prefix length of a local address; `None` if this computer does not have it.
#[must_use]
pub fn subnet_length(address: IpAddr) -> Option<u32> {
    list_addresses().ok()?.iter().find(|local| local.address == address).map(|local| local.prefix)
}

/// Whether the interface has the address.
pub(crate) fn has(address: IpAddr, interface: &str) -> io::Result<bool> {
    Ok(list_addresses()?
        .iter()
        .any(|local| local.address == address && local.interface == interface))
}

/// The name under which an interface is listed. `name` may be a label or an alternative name.
#[cfg(target_os = "linux")]
fn primary_name(name: &str) -> io::Result<String> {
    use nix::net::if_::{if_indextoname, if_nametoindex};
    machine_entry::on_host(|| {
        Ok(if_indextoname(if_nametoindex(name)?)?.to_string_lossy().into_owned())
    })
}

#[cfg(not(target_os = "linux"))]
fn primary_name(name: &str) -> io::Result<String> {
    Ok(name.to_owned())
}

/// The interface to add `subnet` to: the one that the property names, else the one whose own
/// address is in the network.
///
/// # Errors
/// `ERROR_CLUSTER_NETWORK_NOT_FOUND_FOR_IP` when there is none.
pub(crate) fn choose_interface(subnet: Subnet, configured: &str) -> Result<String> {
    if machine_entry::is_inside() && subnet.address.is_ipv6() {
        let text = "a separate node cannot have a real IPv6 address; clear the property Interface, \
            or set `separate = false` under [lab]";
        return Err(Error::new(win32::ERROR_CLUSTER_NETWORK_NOT_FOUND_FOR_IP, text));
    }
    if !configured.is_empty() {
        return Ok(primary_name(configured).unwrap_or_else(|_| configured.to_owned()));
    }
    interface_for(subnet, &list_addresses().unwrap_or_default()).ok_or_else(|| {
        Error::new(
            win32::ERROR_CLUSTER_NETWORK_NOT_FOUND_FOR_IP,
            format!(
                "no interface of this node is in the network of {0}/{1}; choose {2}, or name the \
                 interface in the private property Interface",
                subnet.address,
                subnet.prefix,
                loopback_hint(subnet.address)
            ),
        )
        .with_event(events::RES_IPADDR_IPV4_ADDRESS_CREATE_FAILED, &[&subnet.address])
    })
}

/// Adds the address to the interface, with a lifetime of `LIFETIME_S`.
///
/// # Errors
/// That of [`add_failure`].
pub(crate) fn add(subnet: Subnet, interface: &str) -> Result {
    change(Change::Add, subnet, interface).map_err(|error| add_failure(subnet, interface, &error))
}

/// `ERROR_ACCESS_DENIED`, with the system's reason.
pub(crate) fn add_failure(
    Subnet { address, .. }: Subnet,
    interface: &str,
    error: &io::Error,
) -> Error {
    let code = win32::ERROR_ACCESS_DENIED;
    let remedy = remedy(address);
    Error::new(code, format!("{address} cannot be added to {interface}: {error}; {remedy}"))
        .with_event(events::RES_IPADDR_INVALID_ADAPTER, &[&interface, &code])
}

/// Renews the lifetime of the address. Linux adds it if it is missing.
pub(crate) fn renew(subnet: Subnet, interface: &str) -> io::Result<()> {
    change(Change::Renew, subnet, interface)
}

/// For messages: the addresses that need neither an interface nor privileges.
fn loopback_hint(address: IpAddr) -> &'static str {
    if address.is_ipv4() { "an address of 127.0.0.0/8" } else { "::1" }
}

/// The advice for an address that this computer lacks and this user may not add.
fn remedy(address: IpAddr) -> String {
    format!("run the node with the privilege to do so, or choose {}", loopback_hint(address))
}

/// Removes the address again.
///
/// # Errors
/// `ERROR_ACCESS_DENIED`, with the system's reason.
pub(crate) fn remove(subnet: Subnet, interface: &str) -> Result {
    change(Change::Remove, subnet, interface).map_err(|error| {
        let text = format!("{} cannot be removed from {interface}: {error}", subnet.address);
        Error::new(win32::ERROR_ACCESS_DENIED, text)
    })
}

/// See rtnetlink(7).
#[cfg(target_os = "linux")]
fn change(change: Change, Subnet { address, prefix }: Subnet, interface: &str) -> io::Result<()> {
    use netlink_bindings::rt_addr::{IfaCacheinfo, Ifaddrmsg, Request};
    use nix::libc;

    use crate::network::address_lease::LIFETIME_S;

    machine_entry::on_host(|| {
        let header = Ifaddrmsg {
            ifa_family: if address.is_ipv4() { libc::AF_INET } else { libc::AF_INET6 } as u8,
            ifa_prefixlen: prefix as u8,
            // The caller has looked for a duplicate, and during a second search the address would be
            // unusable.
            ifa_flags: if address.is_ipv6() { libc::IFA_F_NODAD as u8 } else { 0 },
            ifa_index: nix::net::if_::if_nametoindex(interface)?,
            ..Ifaddrmsg::default()
        };
        let mut netlink = netlink_socket2::NetlinkSocket::new();
        let request = match change {
            Change::Add => Request::new().set_create().set_excl(),
            Change::Renew => Request::new().set_replace(),
            Change::Remove => {
                let mut request = Request::new().op_deladdr_do(&header);
                request.encode().push_local(address);
                return Ok(netlink.request(&request)?.recv_ack()?);
            }
        };

        let lifetime =
            IfaCacheinfo { ifa_prefered: LIFETIME_S, ifa_valid: LIFETIME_S, ..Default::default() };
        let mut request = request.op_newaddr_do(&header);
        request.encode().push_local(address).push_cacheinfo(lifetime);
        Ok(netlink.request(&request)?.recv_ack()?)
    })
}

#[cfg(not(target_os = "linux"))]
fn change(_: Change, _: Subnet, _: &str) -> io::Result<()> {
    Err(io::Error::other("a real address needs Linux"))
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use wolfden_os::network::has_address;

    use super::*;

    /// No interface can have an address of 240.0.0.0/4, which is reserved.
    const RESERVED_ADDRESS: &str = "240.0.2.77";

    #[test]
    fn has_loopback_but_not_a_reserved_address() {
        assert!(has_address(Ipv4Addr::LOCALHOST.into()).expect("no I/O error"));
        assert!(!has_address(RESERVED_ADDRESS.parse().expect("an address")).expect("no I/O error"));
    }

    #[test]
    fn configured_interface_is_used_and_unknown_network_is_refused() {
        let subnet = Subnet::parse(RESERVED_ADDRESS, "255.255.255.0").expect("valid");
        assert_eq!(choose_interface(subnet, "eth7").expect("named"), "eth7");
        let failure = choose_interface(subnet, "").expect_err("no interface is in that network");
        assert_eq!(failure.code, win32::ERROR_CLUSTER_NETWORK_NOT_FOUND_FOR_IP);
    }

    #[test]
    fn remedy_depends_on_the_address_kind() {
        let remedy_for = |address: &str| remedy(address.parse().expect("an address"));
        assert!(remedy_for("10.0.0.1").ends_with("or choose an address of 127.0.0.0/8"));
        assert!(remedy_for("fd00::1").ends_with("or choose ::1"));
    }
}
