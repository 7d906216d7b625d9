//! An address that was added to a real interface, where other computers reach it.
//!
//! The address has a lifetime of seconds and a thread keeps renewing it, so if its resource is
//! killed or frozen it expires before another node takes it. A gratuitous ARP announces the move at
//! once, because neighbours cache the previous owner for minutes.

use std::net::IpAddr;
use std::process::{Command, Stdio};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::Duration;

use resapi::{Result, Worker};

use crate::network::interface;
use crate::network::subnet::Subnet;

/// The lifetime of an address that is not renewed.
pub(crate) const LIFETIME_S: u32 = 15;
const RENEW_INTERVAL: Duration = Duration::from_secs(4);
/// How long to wait for the address to expire on its former owner.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(LIFETIME_S as u64 + 1);
/// Interval of probing whether another computer still has the address.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

/// An address on an interface, renewed while this exists. Dropped without
/// [`AddressLease::release`], it stays until it expires.
pub(crate) struct AddressLease {
    subnet: Subnet,
    interface: String,
    /// The thread that renews the address. Dropping the sender stops the thread.
    renewer: Option<(Sender<()>, JoinHandle<()>)>,
}

impl AddressLease {
    /// Adds the address to the interface, once no other computer has it.
    ///
    /// # Errors
    /// `ERROR_CLUSTER_IPADDR_IN_USE` if another computer keeps the address, `ERROR_ACCESS_DENIED`
    /// if it cannot be added, `ERROR_OPERATION_ABORTED` if stopped.
    pub(crate) fn acquire(subnet: Subnet, interface: String, cx: &Worker) -> Result<AddressLease> {
        let mut waited = Duration::ZERO;
        while is_in_use_elsewhere(subnet.address, &interface) {
            if waited >= TAKEOVER_TIMEOUT {
                return Err(crate::network::managed_address::in_use_failure(
                    subnet.address,
                    "another computer on the network is using it",
                ));
            }
            cx.sleep(PROBE_INTERVAL)?;
            waited += PROBE_INTERVAL;
        }

        interface::add(subnet, &interface)?;
        announce(subnet.address, &interface);

        let (stop, stopped) = channel();
        let interface_name = interface.clone();
        let renew_loop = move || {
            while stopped.recv_timeout(RENEW_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                // If renewal fails the address soon expires, which the next health check reports.
                let _ = interface::renew(subnet, &interface_name);
            }
        };
        let renewer = std::thread::Builder::new().name("address".into()).spawn(renew_loop)?;
        Ok(AddressLease { subnet, interface, renewer: Some((stop, renewer)) })
    }

    pub(crate) fn interface(&self) -> &str {
        &self.interface
    }

    /// Removes the address from the interface.
    ///
    /// # Errors
    /// `ERROR_ACCESS_DENIED` with the command's error output.
    pub(crate) fn release(mut self) -> Result {
        if let Some((stop, renewer)) = self.renewer.take() {
            drop(stop);
            // The thread cannot panic; joining ensures that no renewal follows the removal.
            let _ = renewer.join();
        }
        interface::remove(self.subnet, &self.interface)
    }
}

/// Whether another computer replies to ARP for the address. False if `arping` is missing or not
/// permitted.
fn is_in_use_elsewhere(address: IpAddr, interface: &str) -> bool {
    // In duplicate address detection mode (-D), arping exits with 1 if it receives a reply.
    arping(&["-D", "-c", "1", "-w", "1"], address, interface)
        .and_then(|mut child| child.wait().ok())
        .is_some_and(|status| status.code() == Some(1))
}

/// Sends three gratuitous ARPs in the background; a single broadcast may be lost.
fn announce(address: IpAddr, interface: &str) {
    if let Some(mut child) = arping(&["-U", "-c", "3"], address, interface) {
        std::thread::spawn(move || child.wait());
    }
}

fn arping(args: &[&str], address: IpAddr, interface: &str) -> Option<std::process::Child> {
    // IPv6 has no ARP: its neighbours notice within seconds that the former owner is silent.
    if address.is_ipv6() || address.is_loopback() {
        return None;
    }
    let mut command = Command::new("arping");
    command.args(args).args(["-q", "-I", interface]).arg(address.to_string());
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    wolfden_os::machine_entry::on_host(|| command.spawn()).ok()
}
