//! Address mapping, with which a lab accepts any address without privileges
//! (docs/guides/built-in-types.md).
//!
//! The cluster keeps the configured address, and a loopback address is used in its place. The
//! address resource shows that in its property MappedAddress, and the role's programs get it in
//! place of the configured one.
//!
//! Mapped addresses and DHCP leases are [reserved](super::address_reservations), so no two labs or
//! roles share one.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::path::Path;

use resapi::providers;

use crate::network::address_reservations::{self, reserve};
use crate::network::claim_records::{self, AddressRecord};
use crate::resource_instance::Instance;

/// Environment variable of a role's programs: the effective address that their resource depends on.
const ADDRESS_VARIABLE: &str = "WOLFDEN_ADDRESS";
const FIRST_DHCP_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 77, 100, 1);

/// The loopback address that replaces `configured` in a lab. 10.0.0.50 becomes 127.10.0.50,
/// and a loopback address stays as it is, unless that is taken. May block until the lab's process
/// has replied.
///
/// # Errors
/// No address is free, the lab does not reply, or file system errors.
pub fn map_to_loopback(shared_dir: &Path, configured: IpAddr) -> io::Result<IpAddr> {
    let preferred = match configured {
        // IPv6 has no other loopback address.
        IpAddr::V6(_) => return Ok(Ipv6Addr::LOCALHOST.into()),
        // 127.0.0.1 belongs to the whole computer.
        IpAddr::V4(Ipv4Addr::LOCALHOST) => return Ok(configured),
        IpAddr::V4(address) if address.is_loopback() => address,
        IpAddr::V4(address) => {
            let [first, _, third, fourth] = address.octets();
            Ipv4Addr::new(127, first, third, fourth)
        }
    };
    reserve(shared_dir, &configured.to_string(), preferred).map(IpAddr::V4)
}

/// The address that a lab assigns to this resource, as a DHCP server would.
///
/// # Errors
/// As [`map_to_loopback`].
pub(crate) fn dhcp_lease(instance: &Instance) -> io::Result<Ipv4Addr> {
    reserve(&instance.env.shared_dir, instance.file_key(), FIRST_DHCP_ADDRESS)
}

/// Whether `address` is this resource's [`dhcp_lease`], which needs no mapping.
pub(crate) fn is_dhcp_lease(instance: &Instance, address: IpAddr) -> bool {
    let IpAddr::V4(address) = address else { return false };
    address_reservations::is_reserved_for(&instance.env.shared_dir, instance.file_key(), address)
}

/// The addresses that a resource hands to its programs.
#[derive(Debug, Default)]
pub(crate) struct ProgramAddresses {
    online: Vec<AddressRecord>,
    /// The effective address that the resource depends on, directly or indirectly.
    provided: Option<String>,
}

impl ProgramAddresses {
    /// Reads the addresses that are online now.
    pub(crate) fn read(instance: &Instance, cx: &resapi::Worker) -> ProgramAddresses {
        let env = &instance.env;
        let references = instance.providers();
        if references.is_empty() && !env.is_lab {
            // A shared directory on the network may hang, which must not hold up a resource that
            // does not need it.
            return ProgramAddresses::default();
        }

        let online = claim_records::addresses(&env.shared_dir).unwrap_or_default();
        let direct = online
            .iter()
            .find(|record| providers::contains(&references, &record.resource_id, &record.resource));
        let provided = match direct {
            Some(record) => Some(record.effective_address().to_owned()),
            None => instance.provider_name().and_then(|name| name.addresses.into_iter().next()),
        };
        // The second tier of a role reaches the address through another program.
        let provided = provided.or_else(|| Some(cx.address().ok()?.to_string()));
        ProgramAddresses { online, provided }
    }

    /// Replaces each configured address in `text` with its mapped address.
    pub(crate) fn translate(&self, text: &str) -> String {
        let mappings = self
            .online
            .iter()
            .filter_map(|record| Some((&*record.address, record.mapped_address.as_deref()?)));
        replace_addresses(text, mappings)
    }

    /// Translates the values of a program's environment, and adds `WOLFDEN_ADDRESS`.
    pub(crate) fn apply_to(&self, environment: &mut BTreeMap<String, String>) {
        for value in environment.values_mut() {
            *value = self.translate(value);
        }
        if let Some(address) = &self.provided {
            environment.entry(ADDRESS_VARIABLE.to_owned()).or_insert_with(|| address.clone());
        }
    }
}

/// Replaces the first address of each pair with the second. A replacement is never replaced again.
fn replace_addresses<'a>(
    text: &str,
    mappings: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> String {
    let mut matches_by_offset = BTreeMap::new();
    for (address, replacement) in mappings {
        matches_by_offset
            .extend(find_address(text, address).map(|start| (start, (address, replacement))));
    }

    let mut result = String::new();
    let mut copied = 0;
    for (start, (address, replacement)) in matches_by_offset {
        // Skip a match that overlaps the previous one: an IPv6 address can end in an IPv4 address.
        let Some(before) = text.get(copied..start) else { continue };
        result.push_str(before);
        result.push_str(replacement);
        copied = start + address.len();
    }
    result + &text[copied..]
}

/// Where `address` occurs in `text`, except as part of a longer address, a name or a file's path.
fn find_address(text: &str, address: &str) -> impl Iterator<Item = usize> {
    let is_ipv6 = address.contains(':');
    let continues_word = move |letter: char| {
        letter.is_alphanumeric() || "._-".contains(letter) || (is_ipv6 && letter == ':')
    };
    text.match_indices(address).map(|(start, _)| start).filter(move |start| {
        let before = &text[..*start];
        let after = &text[start + address.len()..];
        let is_in_path = before.ends_with('/') && !before.ends_with("//");
        !is_in_path && !before.ends_with(continues_word) && !after.starts_with(continues_word)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_addresses_are_replaced() {
        let replace = |text| replace_addresses(text, [("10.0.0.5", "X"), ("X", "Y")]);
        assert_eq!(
            replace("10.0.0.5,--bind=10.0.0.5:80 http://10.0.0.5/ tcp:10.0.0.5"),
            "X,--bind=X:80 http://X/ tcp:X"
        );
        for unchanged in
            ["10.0.0.50", "110.0.0.5", "10.0.0.5.conf", "/srv/10.0.0.5/data", "app-10.0.0.5"]
        {
            assert_eq!(replace(unchanged), unchanged);
        }
        assert_eq!(
            replace_addresses("[fd00::7]:80 fd00::7:1", [("fd00::7", "::1")]),
            "[::1]:80 fd00::7:1"
        );
    }

    #[test]
    fn mapped_addresses_are_distinct_and_stable() {
        let shared = tempfile::tempdir().expect("temp dir");
        let cases = [
            ("10.0.0.50", "127.10.0.50"),
            ("10.1.0.50", "127.10.0.51"),
            ("10.0.0.51", "127.10.0.52"),
            ("192.168.1.9", "127.192.1.9"),
            ("127.0.9.1", "127.0.9.1"),
            ("127.10.0.50", "127.10.0.53"),
            ("fd00::7", "::1"),
        ];
        for (configured, expected) in cases.iter().chain(cases.iter().rev()) {
            let mapped = map_to_loopback(shared.path(), configured.parse().expect("an address"))
                .expect("reserved");
            assert_eq!(mapped.to_string(), *expected);
        }
    }
}
