//! Adds an address to a real network interface and removes it again, with Linux's `ip`. This needs
//! privileges.

use std::io;
use std::net::IpAddr;
use std::process::{Command, Output};

use resapi::codes::{events, win32};
use resapi::{Error, Result};
use wolfden_os::machine_entry;

use crate::network::address_lease::LIFETIME_S;
use crate::network::subnet::{Subnet, interface_for, prefix_length_in};

fn ip(arguments: &[&str]) -> io::Result<Output> {
    machine_entry::on_host(|| Command::new("ip").args(arguments).output())
}

/// The output of `ip -o addr show`: one line for each local address.
fn list_addresses() -> String {
    let output = ip(&["-o", "addr", "show"]).map(|output| output.stdout);
    String::from_utf8_lossy(&output.unwrap_or_default()).into_owned()
}

/// The subnet prefix length of a local address; `None` if this computer does not have it.
#[must_use]
pub fn subnet_length(address: IpAddr) -> Option<u32> {
    prefix_length_in(&list_addresses(), address)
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
        return Ok(configured.to_owned());
    }
    interface_for(subnet, &list_addresses()).ok_or_else(|| {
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
/// `ERROR_ACCESS_DENIED` with the command's error output.
pub(crate) fn add(subnet: Subnet, interface: &str) -> Result {
    let Subnet { address, prefix } = subnet;
    let network = format!("{address}/{prefix}");
    let lifetime = LIFETIME_S.to_string();
    let mut args = vec![
        "addr",
        "add",
        &network,
        "dev",
        interface,
        "valid_lft",
        &lifetime,
        "preferred_lft",
        &lifetime,
    ];
    // The claim already rules out duplicates, and the address would be unusable during duplicate
    // address detection.
    if address.is_ipv6() {
        args.push("nodad");
    }

    check_output(ip(&args)).map_err(|error| {
        let code = win32::ERROR_ACCESS_DENIED;
        let remedy = remedy(address);
        Error::new(code, format!("{address} cannot be added to {interface}: {error}; {remedy}"))
            .with_event(events::RES_IPADDR_INVALID_ADAPTER, &[&interface, &code])
    })
}

/// Renews the lifetime of the address.
///
/// # Errors
/// `ERROR_ACCESS_DENIED` with the command's error output.
pub(crate) fn renew(subnet: Subnet, interface: &str) -> Result {
    let address = format!("{}/{}", subnet.address, subnet.prefix);
    let lifetime = LIFETIME_S.to_string();
    let args = [
        "addr",
        "change",
        &address,
        "dev",
        interface,
        "valid_lft",
        &lifetime,
        "preferred_lft",
        &lifetime,
    ];
    check_output(ip(&args)).map_err(|error| {
        Error::new(win32::ERROR_ACCESS_DENIED, format!("{address} cannot be kept: {error}"))
    })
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
/// `ERROR_ACCESS_DENIED` with the command's error output.
pub(crate) fn remove(subnet: Subnet, interface: &str) -> Result {
    let Subnet { address, prefix } = subnet;
    let output = ip(&["addr", "del", &format!("{address}/{prefix}"), "dev", interface]);
    check_output(output).map_err(|error| {
        Error::new(
            win32::ERROR_ACCESS_DENIED,
            format!("{address} cannot be removed from {interface}: {error}"),
        )
    })
}

/// Why `ip` failed.
#[derive(Debug, thiserror::Error)]
enum CommandError {
    #[error("a real address needs root and Linux with iproute2, and `ip` cannot be started: {0}")]
    Spawn(#[from] io::Error),
    #[error("{stderr}")]
    Failed { stderr: String },
}

fn check_output(output: io::Result<Output>) -> Result<(), CommandError> {
    let output = output?;
    if output.status.success() {
        return Ok(());
    }
    Err(CommandError::Failed { stderr: String::from_utf8_lossy(&output.stderr).trim().to_owned() })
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

    #[test]
    fn command_error_output_is_returned() {
        let refused = Command::new("sh").args(["-c", "echo not permitted >&2; exit 2"]).output();
        assert_eq!(check_output(refused).expect_err("refused").to_string(), "not permitted");
        assert!(check_output(Command::new("/no/such/command").output()).is_err());
    }
}
