//! IPv6 Address: the IPv6 counterpart of IP Address (reference 09.2).
//!
//! The real type derives its address from the cluster network. Here that network is local, so the
//! address is configured. A lab maps it to `::1`; otherwise it is added to an interface (see
//! [`crate::network::managed_address`]); `Interface` set to `lo` makes it a further loopback
//! address. Adding one needs root or a private network namespace.

use resapi::{Context, Properties, ResourceClass, ResourceType, Result, Worker};

use crate::network::managed_address::ManagedAddress;
use crate::network::subnet::Subnet;
use crate::resource_instance::Instance;

/// An IPv6 Address resource.
pub struct Ipv6Address {
    instance: Instance,
}

/// The private properties.
#[derive(Properties)]
#[properties(check = super::check_syntax::<Ipv6Address>)]
pub struct Settings {
    /// The IPv6 address that moves with the group.
    address: String,
    _network: Option<String>,
    #[property(default = 0, range = 0..=128)]
    prefix_length: u32,
    // Wolfden extension: the interface to which the address is added; empty = the one that is in
    // its network.
    #[property(default = "")]
    interface: String,
    // Wolfden extension.
    /// The loopback address that stands in for Address on this computer, if any.
    #[property(read_only)]
    _mapped_address: String,
}

impl ResourceType for Ipv6Address {
    const NAME: &str = "IPv6 Address";
    const CLASS: ResourceClass = ResourceClass::Network;
    type Properties = Settings;
    type Running = ManagedAddress;

    fn open(cx: &Context) -> Result<Self> {
        Ok(Ipv6Address { instance: Instance::open(cx)? })
    }

    fn online(&self, settings: Settings, cx: &Worker) -> Result<ManagedAddress> {
        let subnet = Subnet::parse_v6(&settings.address, settings.prefix_length)?;
        let no_probe_port = 0;
        ManagedAddress::acquire(
            &self.instance,
            subnet,
            &settings.interface,
            no_probe_port,
            Settings::MAPPED_ADDRESS,
            cx,
        )
    }

    fn is_alive(&self, address: &mut ManagedAddress, _: &Context) -> Result {
        address.check()
    }

    fn offline(&self, address: ManagedAddress, _: &Worker) -> Result {
        drop(address);
        Ok(())
    }
}
