//! Pure functions for the IP Address and IPv6 Address types: validating addresses and subnet masks,
//! and finding the interface an address belongs to.

use std::net::{IpAddr, Ipv4Addr};

use resapi::codes::{events, win32};
use resapi::{Error, Result};
use wolfden_api::built_in_values;
use wolfden_os::network::LocalAddress;

/// An address and its network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Subnet {
    pub(crate) address: IpAddr,
    /// The prefix length, in bits.
    pub(crate) prefix: u32,
}

impl Subnet {
    /// Parses the private properties Address and SubnetMask. An empty mask means 255.0.0.0 for a
    /// loopback address; any other address needs one.
    ///
    /// # Errors
    /// `ERROR_INVALID_PARAMETER` with event 1047 (address) or 1046 (mask).
    pub(crate) fn parse(address: &str, mask: &str) -> Result<Subnet> {
        let address = parse_address(address)?;
        let prefix = match mask.trim() {
            "" if address.is_loopback() => 8,
            mask => built_in_values::subnet_mask(mask).map_err(|_| {
                Error::new(
                    win32::ERROR_INVALID_PARAMETER,
                    format!(
                        "the subnet mask `{mask}` is invalid; set SubnetMask to something like \
                         255.255.255.0"
                    ),
                )
                .with_event(events::RES_IPADDR_INVALID_SUBNET, &[])
            })?,
        };

        // Networks of one or two addresses have no broadcast address (RFC 3021).
        if prefix < 31 && address.to_bits().trailing_ones() >= 32 - prefix {
            return Err(invalid_address(
                &address.to_string(),
                "do not use the broadcast address of its network",
            ));
        }
        Ok(Subnet { address: address.into(), prefix })
    }

    /// Parses the private properties Address and PrefixLength of an IPv6 Address. A length of 0
    /// means 128 for the loopback address and 64 for any other.
    ///
    /// # Errors
    /// `ERROR_INVALID_PARAMETER` with event 1047.
    pub(crate) fn parse_v6(address: &str, prefix: u32) -> Result<Subnet> {
        let parsed = built_in_values::ipv6_address(address)
            .map_err(|advice| invalid_address(address, advice))?;
        let default_prefix = if parsed.is_loopback() { 128 } else { 64 };
        Ok(Subnet {
            address: parsed.into(),
            prefix: if prefix == 0 { default_prefix } else { prefix },
        })
    }

    /// Whether `other` is in the same network.
    pub(crate) fn contains(self, other: IpAddr) -> bool {
        // Left-align both addresses in 128 bits.
        let bits = |address: IpAddr| match address {
            IpAddr::V4(address) => u128::from(u32::from(address)) << 96,
            IpAddr::V6(address) => u128::from(address),
        };
        let mask = u128::MAX.checked_shl(128 - self.prefix).unwrap_or(0);
        self.address.is_ipv4() == other.is_ipv4() && bits(self.address) & mask == bits(other) & mask
    }
}

fn invalid_address(text: &str, advice: &str) -> Error {
    let text = format!("the address `{text}` is invalid; set Address again, and {advice}");
    Error::new(win32::ERROR_INVALID_PARAMETER, text)
        .with_event(events::RES_IPADDR_INVALID_ADDRESS, &[])
}

fn parse_address(text: &str) -> Result<Ipv4Addr> {
    if text.trim().is_empty() {
        let text = "there is no address; set Address to a unicast IPv4 address";
        return Err(Error::new(win32::ERROR_INVALID_PARAMETER, text)
            .with_event(events::RES_IPADDR_MISSING_DATA, &[&"Address"]));
    }
    built_in_values::ipv4_address(text).map_err(|advice| invalid_address(text, advice))
}

/// The interface whose own address is in the network of `wanted`.
pub(crate) fn interface_for(wanted: Subnet, addresses: &[LocalAddress]) -> Option<String> {
    let is_in_subnet =
        |own: &&LocalAddress| wanted.contains(own.address) && !own.address.is_loopback();
    addresses.iter().find(is_in_subnet).map(|own| own.interface.clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ipv4_masks_parse_to_prefix_lengths() {
        let check_valid = |address: &str, mask: &str, prefix: u32| {
            assert_eq!(
                Subnet::parse(address, mask).expect(address).prefix,
                prefix,
                "{address} {mask}"
            );
        };
        check_valid("127.0.10.1", "", 8);
        check_valid(" 127.0.10.1 ", "255.0.0.0", 8);
        check_valid("10.0.0.5", "255.255.255.0", 24);
        check_valid("10.0.0.5", "255.255.255.255", 32);
        check_valid("10.0.0.5", "128.0.0.0", 1);
    }

    #[test]
    fn invalid_address_or_mask_reports_its_event_id() {
        let check_invalid = |address: &str, mask: &str, event: &str| {
            let failure = Subnet::parse(address, mask).expect_err(address);
            assert_eq!(failure.code, win32::ERROR_INVALID_PARAMETER);
            assert!(failure.to_string().contains(event), "{}", failure.message);
        };
        check_invalid("", "255.255.255.0", "event 1362: Address");
        for address in [
            "x",
            "1.2.3",
            "1.2.3.4.5",
            "256.1.1.1",
            "::1",
            "0.0.0.0",
            "255.255.255.255",
            "224.0.0.1",
            "10.0.0.1/24",
        ] {
            check_invalid(address, "255.255.255.0", "1047");
        }
        for mask in ["", "x", "0.0.0.0", "255.0.255.0", "0.255.0.0", "255.255.255.1", "24"] {
            check_invalid("10.0.0.5", mask, "1046");
        }
    }

    #[test]
    fn interface_is_found_by_subnet() {
        let listing = &[
            ("lo", "127.0.0.1", 8),
            ("eth0", "10.0.0.7", 24),
            ("eth1", "192.168.7.1", 16),
            ("eth1", "fd00:7::1", 64),
        ]
        .map(|(interface, address, prefix)| LocalAddress {
            interface: interface.to_owned(),
            address: address.parse().expect(address),
            prefix,
        });
        let check = |address: &str, mask: &str, expected: Option<&str>| {
            let wanted = Subnet::parse(address, mask).expect(address);
            assert_eq!(interface_for(wanted, listing).as_deref(), expected, "{address}");
        };
        check("10.0.0.200", "255.255.255.0", Some("eth0"));
        check("192.168.200.1", "255.255.0.0", Some("eth1"));
        check("10.0.1.200", "255.255.255.0", None);
        check("127.5.5.5", "255.0.0.0", None);
        let check = |address: &str, prefix: u32, expected: Option<&str>| {
            let wanted = Subnet::parse_v6(address, prefix).expect(address);
            assert_eq!(interface_for(wanted, listing).as_deref(), expected, "{address}");
        };
        check("fd00:7::2", 0, Some("eth1"));
        check("fd00:8::2", 0, None);
        check("fd00:8::2", 16, Some("eth1"));
        check("::1", 0, None);
    }

    #[test]
    fn ipv6_addresses_are_validated_and_get_default_prefixes() {
        let length =
            |address: &str, prefix| Subnet::parse_v6(address, prefix).expect(address).prefix;
        assert_eq!([length("::1", 0), length("fd00::1", 0), length("fd00::1", 48)], [128, 64, 48]);
        for address in ["", "127.0.0.1", "::", "ff02::1", "fe80::1", "fd00::1/64", "x"] {
            let failure = Subnet::parse_v6(address, 0).expect_err(address);
            assert!(failure.to_string().contains("event 1047"), "{}", failure.message);
        }
    }
}
