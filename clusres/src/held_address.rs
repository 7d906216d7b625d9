//! An address held by one node: code shared by the IP Address and IPv6 Address types.
//!
//! The real types detect duplicates by probing the network; here one live process holds a claim in the shared
//! directory. An address the machine already has is used as is; any other is added to a real interface with the system
//! command, privileges permitting ([`crate::lent_address`]).

use std::net::IpAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{SystemTime, UNIX_EPOCH};

use resapi::codes::win32;
use resapi::{Failure, Progress};

use crate::address::Subnet;
use crate::claim::{self, Claim};
use crate::instance::Instance;
use crate::interface;
use crate::lent_address::LentAddress;
use crate::probe::Probe;
use crate::tables::{self, AddressRecord};

/// The address of one resource, held or not.
pub(crate) struct HeldAddress {
    /// The resource. Its property `Interface` names the interface for an address that has to be added.
    pub(crate) instance: Instance,
    held: Mutex<Option<Held>>,
}

/// What an address that is online consists of.
struct Held {
    subnet: Subnet,
    claim: Claim,
    probe: Option<Probe>,
    /// It was added to an interface, from which it has to be removed again.
    lent: Option<LentAddress>,
}

impl HeldAddress {
    pub(crate) fn new(instance: Instance) -> HeldAddress {
        HeldAddress { instance, held: Mutex::default() }
    }

    /// For Online. Probes are answered at `probe_port` unless that is 0.
    ///
    /// # Errors
    /// 5057 somebody else has the address, 5894 no interface is in its network, 5 it cannot be added, 995 stopped.
    pub(crate) fn take(&self, subnet: Subnet, probe_port: u32, progress: &Progress) -> Result<(), Failure> {
        self.end();
        let mut held = self.claim(subnet)?;
        if let Err(failure) = self.make_usable(&mut held, probe_port, progress) {
            self.give_up(held);
            return Err(failure);
        }
        *self.held() = Some(held);
        if progress.is_stop_requested() {
            self.end();
            return Err(Failure::stopped());
        }
        Ok(())
    }

    /// For IsAlive.
    ///
    /// # Errors
    /// 5057 the claim was taken away, 5035 the address was.
    pub(crate) fn check(&self) -> Result<(), Failure> {
        let held = self.held();
        let Some(held) = held.as_ref() else {
            return Err(Failure::new(win32::ERROR_INVALID_STATE, "the address is not online"));
        };
        if !held.claim.is_intact() {
            return Err(in_use(held.subnet.address, "the claim to it was removed from the shared directory"));
        }
        if !interface::has_address(held.subnet.address)? {
            return Err(Failure::new(
                win32::ERROR_NETWORK_NOT_AVAILABLE,
                format!(
                    "the interface of {} failed its check (event 1077): the computer no longer has the address",
                    held.subnet.address
                ),
            ));
        }
        Ok(())
    }

    /// For Offline and Terminate.
    pub(crate) fn end(&self) {
        let held = self.held().take();
        if let Some(held) = held {
            self.give_up(held);
        }
    }

    fn claim(&self, subnet: Subnet) -> Result<Held, Failure> {
        let address = subnet.address.to_string();
        let path = tables::address_path(&self.instance.place.shared_dir, &address);
        let left_over: Option<AddressRecord> = claim::last_record(&path);
        let claim = match Claim::take(path, &self.record(subnet.address, None))? {
            Ok(claim) => claim,
            Err(Some(other)) => {
                return Err(in_use(
                    subnet.address,
                    &format!("resource {} on node {} has it", other.resource, other.node),
                ));
            }
            Err(None) => return Err(in_use(subnet.address, "another resource is claiming it right now")),
        };
        // What a killed monitor of this node added to an interface is ours to remove. It may be gone by itself.
        if let Some(interface) =
            left_over.filter(|record| record.node == self.instance.place.node).and_then(|record| record.interface)
        {
            let _ = interface::remove(subnet, &interface);
        }
        Ok(Held { subnet, claim, probe: None, lent: None })
    }

    fn make_usable(&self, held: &mut Held, probe_port: u32, progress: &Progress) -> Result<(), Failure> {
        let subnet = held.subnet;
        if !interface::has_address(subnet.address)? {
            let interface = interface::choose(subnet, &self.interface_name(subnet.address))?;
            let lent = LentAddress::take(subnet, interface, progress)?;
            let record = self.record(subnet.address, Some(lent.interface().to_owned()));
            held.lent = Some(lent);
            held.claim.write(&record)?;
        }
        if let Some(port) = u16::try_from(probe_port).ok().filter(|port| *port != 0) {
            let probe = Probe::listen(subnet.address, port).map_err(|error| {
                let failure = Failure::from(error);
                Failure::new(
                    failure.code,
                    format!("the probe port {port} of {} cannot be opened: {}", subnet.address, failure.message),
                )
            })?;
            self.instance.context.log().info(format_args!("probes are answered at {}", probe.at()));
            held.probe = Some(probe);
        }
        Ok(())
    }

    /// The interface the user names. For a loopback address of IPv4 (only macOS lacks some of them) it is known.
    fn interface_name(&self, address: IpAddr) -> String {
        let named = self.instance.context.properties().text("Interface");
        if named.is_empty() && address.is_ipv4() && address.is_loopback() { "lo0".to_owned() } else { named }
    }

    fn record(&self, address: IpAddr, interface: Option<String>) -> AddressRecord {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        AddressRecord {
            address: address.to_string(),
            node: self.instance.place.node.clone(),
            resource: self.instance.name().to_owned(),
            resource_id: self.instance.id.clone(),
            process_id: std::process::id(),
            taken_unix_ms: u64::try_from(now.as_millis()).unwrap_or(u64::MAX),
            interface,
        }
    }

    fn give_up(&self, held: Held) {
        let log = self.instance.context.log();
        drop(held.probe);
        if let Some(lent) = held.lent
            && let Err(failure) = lent.give_back()
        {
            log.warning(failure.message);
        }
        if let Err(error) = held.claim.release() {
            log.warning(format_args!("the claim to {} could not be removed (harmless): {error}", held.subnet.address));
        }
    }

    fn held(&self) -> MutexGuard<'_, Option<Held>> {
        self.held.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(crate) fn in_use(address: IpAddr, how: &str) -> Failure {
    Failure::new(
        win32::ERROR_CLUSTER_IPADDR_IN_USE,
        format!(
            "{address} is in use (event 1049: {address}): {how}; choose another address or take that resource offline"
        ),
    )
}
