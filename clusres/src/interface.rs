//! Adds an address to a real network interface and removes it again, with the system's own commands. Only for addresses
//! outside 127.0.0.0/8, and only with the privilege to do so; the loopback network needs neither. In IPv6 each computer
//! has one loopback address, `::1`; further ones can be added to the loopback interface.

use std::io;
use std::net::{IpAddr, Ipv6Addr, UdpSocket};
use std::process::{Command, Output};

use resapi::Failure;
use resapi::codes::win32;

use crate::address::{Subnet, interface_for, length_in};
use crate::lent_address::KEPT_S;

/// Whether this computer has the address: a socket can be bound to it.
pub(crate) fn has_address(address: IpAddr) -> io::Result<bool> {
    match UdpSocket::bind((address, 0)) {
        Ok(_) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::AddrNotAvailable => Ok(false),
        // A computer without IPv6 has none of its addresses.
        Err(_) if address.is_ipv6() && UdpSocket::bind((Ipv6Addr::LOCALHOST, 0)).is_err() => Ok(false),
        Err(error) => Err(error),
    }
}

/// The addresses that this computer has, a line each.
fn listing() -> String {
    let output = Command::new("ip").args(["-o", "addr", "show"]).output().map(|output| output.stdout);
    String::from_utf8_lossy(&output.unwrap_or_default()).into_owned()
}

/// The subnet prefix length of a local address; `None` if this computer does not have it.
#[must_use]
pub fn subnet_length(address: IpAddr) -> Option<u32> {
    length_in(&listing(), address)
}

/// The interface to add `subnet` to: the one that the property names, else the one whose own address is in the network.
///
/// # Errors
/// 5894 when there is none.
pub(crate) fn choose(subnet: Subnet, named: &str) -> Result<String, Failure> {
    if !named.is_empty() {
        return Ok(named.to_owned());
    }
    interface_for(subnet, &listing()).ok_or_else(|| {
        Failure::new(
            win32::ERROR_CLUSTER_NETWORK_NOT_FOUND_FOR_IP,
            format!(
                "no interface of this node is in the network of {0}/{1} (event 1045: {0}); choose {2}, or name the interface in the private \
                 property Interface",
                subnet.address,
                subnet.prefix,
                always_there(subnet.address)
            ),
        )
    })
}

/// Adds the address.
///
/// # Errors
/// 5 with the system's own words.
pub(crate) fn add(subnet: Subnet, interface: &str) -> Result<(), Failure> {
    let Subnet { address, prefix } = subnet;
    let output = if cfg!(target_os = "macos") {
        let target = if address.is_loopback() { "lo0" } else { interface };
        Command::new("ifconfig").args([target, family(address), &format!("{address}/{prefix}"), "alias"]).output()
    } else {
        let (address, kept) = (format!("{address}/{prefix}"), KEPT_S.to_string());
        let mut words = vec!["addr", "add", &address, "dev", interface, "valid_lft", &kept, "preferred_lft", &kept];
        // Whether somebody else has it was settled by the claim; until the system has looked too, nobody could use it.
        words.extend(subnet.address.is_ipv6().then_some("nodad"));
        Command::new("ip").args(words).output()
    };
    judge(output).map_err(|words| {
        let code = win32::ERROR_ACCESS_DENIED;
        let remedy = remedy(address);
        Failure::new(
            code,
            format!("{address} cannot be added to {interface} (event 1048: {interface}; {code}): {words}; {remedy}"),
        )
    })
}

/// Asks the system to keep the address for longer.
///
/// # Errors
/// 5 with the system's own words.
pub(crate) fn renew(subnet: Subnet, interface: &str) -> Result<(), Failure> {
    if cfg!(target_os = "macos") {
        return Ok(());
    }
    let (address, kept) = (format!("{}/{}", subnet.address, subnet.prefix), KEPT_S.to_string());
    let words = ["addr", "change", &address, "dev", interface, "valid_lft", &kept, "preferred_lft", &kept];
    judge(Command::new("ip").args(words).output())
        .map_err(|words| Failure::new(win32::ERROR_ACCESS_DENIED, format!("{address} cannot be kept: {words}")))
}

/// How `ifconfig` calls the kind of an address.
fn family(address: IpAddr) -> &'static str {
    if address.is_ipv4() { "inet" } else { "inet6" }
}

/// What needs no interface and no privilege.
fn always_there(address: IpAddr) -> &'static str {
    if address.is_ipv4() { "an address of 127.0.0.0/8" } else { "::1" }
}

/// What to do about an address that this computer lacks and this user may not add.
fn remedy(address: IpAddr) -> String {
    if address.is_loopback() {
        // All of 127.0.0.0/8 is there on Linux.
        format!("macOS has only 127.0.0.1 by itself: use that one, or run `sudo ifconfig lo0 alias {address}`")
    } else {
        format!("run the node with the privilege to do so, or choose {}", always_there(address))
    }
}

/// Removes the address again.
///
/// # Errors
/// 5 with the system's own words.
pub(crate) fn remove(subnet: Subnet, interface: &str) -> Result<(), Failure> {
    let Subnet { address, prefix } = subnet;
    let output = if cfg!(target_os = "macos") {
        Command::new("ifconfig").args([interface, family(address), &address.to_string(), "-alias"]).output()
    } else {
        Command::new("ip").args(["addr", "del", &format!("{address}/{prefix}"), "dev", interface]).output()
    };
    judge(output).map_err(|words| {
        Failure::new(win32::ERROR_ACCESS_DENIED, format!("{address} cannot be removed from {interface}: {words}"))
    })
}

fn judge(output: io::Result<Output>) -> Result<(), String> {
    match output {
        Ok(output) if output.status.success() => Ok(()),
        Ok(output) => Err(String::from_utf8_lossy(&output.stderr).trim().to_owned()),
        Err(error) => Err(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    /// No interface can have an address of 240.0.0.0/4, which is reserved.
    const NOBODYS: &str = "240.0.2.77";

    #[test]
    fn the_loopback_address_is_there_and_a_reserved_one_is_not() {
        assert!(has_address(Ipv4Addr::LOCALHOST.into()).expect("works"));
        assert!(!has_address(NOBODYS.parse().expect("an address")).expect("works"));
    }

    #[test]
    fn a_named_interface_is_taken_and_a_foreign_network_is_refused() {
        let subnet = Subnet::parse(NOBODYS, "255.255.255.0").expect("good");
        assert_eq!(choose(subnet, "eth7").expect("named"), "eth7");
        let failure = choose(subnet, "").expect_err("nobody is in that network");
        assert_eq!(failure.code, win32::ERROR_CLUSTER_NETWORK_NOT_FOUND_FOR_IP);
    }

    #[test]
    fn the_remedy_fits_the_address() {
        let words = |address: &str| remedy(address.parse().expect("an address"));
        assert!(words("127.77.0.10").ends_with("`sudo ifconfig lo0 alias 127.77.0.10`"));
        assert!(words("10.0.0.1").ends_with("or choose an address of 127.0.0.0/8"));
        assert!(words("fd00::1").ends_with("or choose ::1"));
    }

    #[test]
    fn the_systems_own_words_are_kept() {
        let refused = Command::new("sh").args(["-c", "echo not permitted >&2; exit 2"]).output();
        assert_eq!(judge(refused).expect_err("refused"), "not permitted");
        assert!(judge(Command::new("/no/such/command").output()).is_err());
    }
}
