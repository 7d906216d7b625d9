//! An address held by one node: code shared by the IP Address and IPv6 Address types.
//!
//! The real types detect duplicates by probing the network; here one live process holds a claim in
//! the shared directory. A lab maps the address to loopback ([`address_mapping`]). Otherwise an
//! address that the machine lacks is added to a real interface, privileges permitting
//! ([`crate::network::address_lease`]).

use std::net::IpAddr;

use std::time::{SystemTime, UNIX_EPOCH};

use resapi::codes::{events, win32};
use resapi::properties::Key;
use resapi::{Error, Log, Result, ResultExt, Worker};
use wolfden_os::machine_entry;
use wolfden_os::network::{has_address, loopback_fallback};

use crate::claim_files::{self, Claim, HeldClaim};
use crate::network::address_lease::AddressLease;
use crate::network::claim_records::{self, AddressRecord};
use crate::network::probe_port::ProbeListener;
use crate::network::subnet::Subnet;
use crate::network::{address_mapping, interface};
use crate::resource_instance::Instance;

/// An address that is online. Dropping it gives the address up.
pub struct ManagedAddress {
    subnet: Subnet,
    /// The mapped address, or else the configured one.
    effective: IpAddr,
    log: Log,
    claim: HeldClaim,
    probe: Option<ProbeListener>,
    /// Present if the address was added to an interface, from which it must be removed again.
    lease: Option<AddressLease>,
}

impl ManagedAddress {
    /// Claims the address, and maps it or adds it to `interface` or a suitable one if needed.
    /// Stores the mapping in `mapped_property`. Listens on `probe_port` unless that is 0.
    ///
    /// # Errors
    /// `ERROR_CLUSTER_IPADDR_IN_USE` if the address is in use,
    /// `ERROR_CLUSTER_NETWORK_NOT_FOUND_FOR_IP` if no interface is in its network,
    /// `ERROR_ACCESS_DENIED` if it cannot be added, `ERROR_OPERATION_ABORTED` if stopped.
    pub(crate) fn acquire(
        instance: &Instance,
        subnet: Subnet,
        interface: &str,
        probe_port: u16,
        mapped_property: Key<String>,
        cx: &Worker,
    ) -> Result<ManagedAddress> {
        // Naming an interface asks for a real address, even in a lab.
        let address = if interface.is_empty() {
            effective_address(instance, subnet.address)?
        } else {
            subnet.address
        };

        let mut record = record(instance, subnet.address, address);
        let claim = take_claim(instance, subnet, &record)?.release_on_drop(cx.log());
        let mut managed = ManagedAddress {
            subnet,
            effective: address,
            log: cx.log(),
            claim,
            probe: None,
            lease: None,
        };

        // A separate node gets an address that it has claimed as soon as this computer has it.
        if !address.is_loopback() {
            machine_entry::refresh_network()?;
        }
        if record.mapped_address.is_none() && !has_address(address)? {
            let interface = interface::choose_interface(subnet, interface)?;
            let lease = managed.lease.insert(AddressLease::acquire(subnet, interface, cx)?);
            record.interface = Some(lease.interface().to_owned());
            managed.claim.write(&record)?;
            machine_entry::refresh_network()?;
        } else if !interface.is_empty()
            && !address.is_loopback()
            && !interface::has(address, &interface::choose_interface(subnet, interface)?)?
        {
            return Err(in_use_failure(address, "another interface of this computer has it"));
        }

        store_if_changed(cx, mapped_property, record.mapped_address.unwrap_or_default())?;
        if probe_port != 0 {
            let probe = ProbeListener::listen(address, probe_port).context(format_args!(
                "the probe port {probe_port} of {address} cannot be opened"
            ))?;
            cx.log().info(format_args!("probes are answered at {}", probe.local_addr()));
            managed.probe = Some(probe);
        }
        Ok(managed)
    }

    /// Checks, for IsAlive, that this node still holds the claim and has the address.
    ///
    /// # Errors
    /// `ERROR_CLUSTER_IPADDR_IN_USE` if the claim was removed, `ERROR_NETWORK_NOT_AVAILABLE` if the
    /// computer no longer has the address.
    pub(crate) fn check(&self) -> Result {
        if !self.claim.is_intact() {
            return Err(in_use_failure(
                self.subnet.address,
                "the claim to it was removed from the shared directory",
            ));
        }

        let is_on_interface = self.lease.as_ref().map_or(Ok(true), AddressLease::is_intact)?;
        if !is_on_interface || !has_address(self.effective)? {
            return Err(Error::new(
                win32::ERROR_NETWORK_NOT_AVAILABLE,
                format!(
                    "the interface of {0} failed its check: the computer no longer has the address",
                    self.subnet.address
                ),
            )
            .with_event(
                events::RES_IPADDR_IPV4_ADDRESS_INTERFACE_FAILED,
                &[&self.subnet.address, &self.subnet.address],
            ));
        }
        Ok(())
    }
}

impl Drop for ManagedAddress {
    fn drop(&mut self) {
        // The claim is dropped afterwards, so nobody takes an address that this node still answers
        // for.
        self.probe = None;
        if let Some(Err(failure)) = self.lease.take().map(AddressLease::release) {
            self.log.warning(failure.message);
        }
    }
}

/// The address at which `configured` is served. Logs the mapping, if there is one.
fn effective_address(instance: &Instance, configured: IpAddr) -> Result<IpAddr> {
    let is_mapped = instance.env.is_lab && !address_mapping::is_dhcp_lease(instance, configured);
    let preferred = if is_mapped {
        address_mapping::map_to_loopback(&instance.env.shared_dir, configured)?
    } else {
        configured
    };
    let effective = loopback_fallback(preferred);

    let log = instance.context.log();
    if effective != configured {
        log.info(format_args!("{configured} is mapped to {effective} on this computer"));
    }
    if effective != preferred && preferred.is_ipv4() {
        log.info(format_args!(
            "roles that share {effective} need different ports; on macOS, `sudo ifconfig lo0 alias \
             {preferred}` gives this role its own address"
        ));
    }
    Ok(effective)
}

/// Stores a private property. An unchanged value is not written, so a failover costs no registry
/// update.
pub(crate) fn store_if_changed(cx: &Worker, key: Key<String>, value: String) -> Result {
    if cx.property(key)? == value {
        return Ok(());
    }
    cx.store(key, value)
}

/// Claims the address. A claim that the same resource holds on another, frozen node is revoked
/// first.
fn take_claim(instance: &Instance, subnet: Subnet, record: &AddressRecord) -> Result<Claim> {
    let address = subnet.address.to_string();
    let path = claim_records::address_path(&instance.env.shared_dir, &address);
    let left_over: Option<AddressRecord> = claim_files::last_record(&path);
    if let Some(former) = &left_over
        && instance.is_same_on_other_node(&former.resource_id, &former.node)
    {
        claim_files::revoke_if_frozen(&path, former.process_id);
    }

    let claim = match Claim::try_acquire(path, record)? {
        Ok(claim) => claim,
        Err(Some(other)) => {
            return Err(in_use_failure(
                subnet.address,
                &format!("resource {} on node {} has it", other.resource, other.node),
            ));
        }
        Err(None) => {
            return Err(in_use_failure(
                subnet.address,
                "another resource is claiming it right now",
            ));
        }
    };

    // Remove the address that a killed monitor of this node added to an interface. It may have
    // expired already.
    if let Some(interface) = left_over
        .filter(|record| record.node == instance.env.node)
        .and_then(|record| record.interface)
    {
        let _ = interface::remove(subnet, &interface);
    }
    Ok(claim)
}

fn record(instance: &Instance, address: IpAddr, effective: IpAddr) -> AddressRecord {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    AddressRecord {
        address: address.to_string(),
        mapped_address: (effective != address).then(|| effective.to_string()),
        node: instance.env.node.clone(),
        resource: instance.name().to_owned(),
        resource_id: instance.id.clone(),
        process_id: std::process::id(),
        taken_unix_ms: u64::try_from(now.as_millis()).unwrap_or(u64::MAX),
        interface: None,
    }
}

pub(crate) fn in_use_failure(address: IpAddr, detail: &str) -> Error {
    Error::new(
        win32::ERROR_CLUSTER_IPADDR_IN_USE,
        format!(
            "{address} is in use: {detail}; choose another address or take that resource offline"
        ),
    )
    .with_event(events::RES_IPADDR_IN_USE, &[&address])
}
