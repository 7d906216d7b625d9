//! IP Address: an address that follows its group from node to node (reference 09.2).
//!
//! A lab accepts any address, and assigns one if none is set (see
//! [`crate::network::address_mapping`]).

use resapi::codes::{events, win32};
use resapi::properties::FileTime;
use resapi::{
    Context, Error, Properties, PropertyValue, ResourceClass, ResourceType, Result, Worker,
};

use crate::network::address_mapping;
use crate::network::managed_address::{ManagedAddress, store_if_changed};
use crate::network::subnet::Subnet;
use crate::resource_instance::Instance;

/// The mask of the network on which a lab serves its addresses.
const LOOPBACK_MASK: &str = "255.0.0.0";

/// An IP Address resource.
pub struct IpAddress {
    instance: Instance,
}

#[derive(PropertyValue)]
enum Netbios {
    Off = 0,
    On = 1,
    Adapter = 2,
}

/// The private properties.
#[derive(Properties)]
#[properties(check = super::check_syntax::<IpAddress>)]
pub struct Settings {
    /// The IPv4 address that moves with the group.
    #[property(default = "")]
    address: String,
    /// Such as 255.255.255.0. An address in 127.0.0.0/8 needs none.
    #[property(default = "")]
    subnet_mask: String,
    /// The cluster network of the address. Without it, the one whose subnet has the address.
    _network: Option<String>,
    /// Whether the address has NetBIOS, or takes that from its adapter.
    #[property(name = "EnableNetBIOS", default = 0, range = 0..=2)]
    _enable_netbios: Netbios,
    #[property(default = false)]
    enable_dhcp: bool,
    #[property(default = false)]
    _override_address_match: bool,
    #[property(default = 0)]
    probe_port: u16,
    #[property(default = 0)]
    _probe_failure_threshold: u32,
    // What Windows Server 2022 reports for an address without a lease, in its order.
    #[property(read_only)]
    _lease_obtained_time: FileTime,
    #[property(read_only)]
    _lease_expires_time: FileTime,
    #[property(default = "255.255.255.255", read_only)]
    _dhcp_server: String,
    #[property(default = "0.0.0.0", read_only)]
    _dhcp_address: String,
    #[property(default = "255.0.0.0", read_only)]
    _dhcp_subnet_mask: String,
    // Wolfden extension: the interface for an address outside of 127.0.0.0/8; empty = the one that
    // is in its network, or none in a lab.
    #[property(default = "")]
    interface: String,
    // Wolfden extension.
    /// The loopback address that stands in for Address on this computer, if any.
    #[property(read_only)]
    _mapped_address: String,
}

impl ResourceType for IpAddress {
    const NAME: &str = "IP Address";
    const CLASS: ResourceClass = ResourceClass::Network;
    type Properties = Settings;
    type Running = ManagedAddress;

    fn open(cx: &Context) -> Result<Self> {
        Ok(IpAddress { instance: Instance::open(cx)? })
    }

    fn online(&self, settings: Settings, cx: &Worker) -> Result<ManagedAddress> {
        let is_emulated = self.instance.env.is_lab && settings.interface.is_empty();
        let wants_lease = settings.enable_dhcp || settings.address.trim().is_empty();
        let subnet = if is_emulated && wants_lease {
            self.obtain_lease(cx)?
        } else if settings.enable_dhcp {
            return Err(Error::new(
                win32::ERROR_NOT_SUPPORTED,
                "no lease can be obtained: only a lab emulates DHCP; set EnableDhcp to 0 and \
                 Address to an address",
            )
            .with_event(events::RES_IPADDR_OBTAIN_LEASE_FAILED, &[]));
        } else if is_emulated && settings.subnet_mask.trim().is_empty() {
            Subnet::parse(&settings.address, LOOPBACK_MASK)?
        } else {
            Subnet::parse(&settings.address, &settings.subnet_mask)?
        };

        ManagedAddress::acquire(
            &self.instance,
            subnet,
            &settings.interface,
            settings.probe_port,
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

impl IpAddress {
    /// Gets an address from the lab, and shows it in the properties.
    fn obtain_lease(&self, cx: &Worker) -> Result<Subnet> {
        let address = address_mapping::dhcp_lease(&self.instance)?.to_string();
        cx.log().info(format_args!("the lab has assigned the address {address}"));
        store_if_changed(cx, Settings::DHCP_ADDRESS, address.clone())?;
        store_if_changed(cx, Settings::SUBNET_MASK, LOOPBACK_MASK.to_owned())?;
        store_if_changed(cx, Settings::ADDRESS, address.clone())?;
        Subnet::parse(&address, LOOPBACK_MASK)
    }
}
