//! An address that was added to a real interface, where other computers reach it.
//!
//! The address has a lifetime of seconds and a thread keeps renewing it, so if its resource is killed or frozen it
//! expires before another node takes it. A gratuitous ARP announces the move at once, because neighbours cache the
//! previous owner for minutes.

use std::net::IpAddr;
use std::process::{Command, Stdio};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::Duration;

use resapi::{Failure, Progress};

use crate::address::Subnet;
use crate::interface;

/// How long the system keeps an address that nobody asks for again, in seconds.
pub(crate) const KEPT_S: u32 = 15;
/// How often it is asked for again.
const RENEWAL: Duration = Duration::from_secs(4);
/// How long the former owner may take to lose the address.
const HANDOVER: Duration = Duration::from_secs(KEPT_S as u64 + 1);
/// The pause between two questions whether somebody still has it.
const ASK_AGAIN: Duration = Duration::from_secs(1);

/// An address on an interface for as long as this exists, unless it is dropped without [`LentAddress::give_back`].
pub(crate) struct LentAddress {
    subnet: Subnet,
    interface: String,
    keeper: Option<(Sender<()>, JoinHandle<()>)>,
}

impl LentAddress {
    /// Adds the address to the interface, once no other computer has it.
    ///
    /// # Errors
    /// 5057 another computer has it and keeps it, 5 it cannot be added, 995 stopped.
    pub(crate) fn take(subnet: Subnet, interface: String, progress: &Progress) -> Result<LentAddress, Failure> {
        let mut waited = Duration::ZERO;
        while is_elsewhere(subnet.address, &interface) {
            if waited >= HANDOVER {
                return Err(crate::held_address::in_use(
                    subnet.address,
                    "another computer on the network answers for it",
                ));
            }
            if !progress.wait(ASK_AGAIN) {
                return Err(Failure::stopped());
            }
            waited += ASK_AGAIN;
        }
        interface::add(subnet, &interface)?;
        announce(subnet.address, &interface);
        let (stop, stopped) = channel();
        let on = interface.clone();
        let keep = move || {
            while stopped.recv_timeout(RENEWAL) == Err(RecvTimeoutError::Timeout) {
                // When it fails the address is gone soon, and the next check says so.
                let _ = interface::renew(subnet, &on);
            }
        };
        let keeper = std::thread::Builder::new().name("address".into()).spawn(keep)?;
        Ok(LentAddress { subnet, interface, keeper: Some((stop, keeper)) })
    }

    /// The interface that has it.
    pub(crate) fn interface(&self) -> &str {
        &self.interface
    }

    /// Removes the address from the interface.
    ///
    /// # Errors
    /// 5 with the system's own words.
    pub(crate) fn give_back(mut self) -> Result<(), Failure> {
        if let Some((stop, keeper)) = self.keeper.take() {
            drop(stop);
            // It cannot panic, and renews nothing after this.
            let _ = keeper.join();
        }
        interface::remove(self.subnet, &self.interface)
    }
}

/// Does another computer answer for the address? Nobody says so where `arping` is missing, or may not be used.
fn is_elsewhere(address: IpAddr, interface: &str) -> bool {
    arping(&["-D", "-c", "1", "-w", "1"], address, interface)
        .and_then(|mut child| child.wait().ok())
        .is_some_and(|end| end.code() == Some(1))
}

/// Tells the neighbours where the address is now: three times, because one broadcast may be lost. Nobody waits for it.
fn announce(address: IpAddr, interface: &str) {
    if let Some(mut child) = arping(&["-U", "-c", "3"], address, interface) {
        std::thread::spawn(move || child.wait());
    }
}

fn arping(words: &[&str], address: IpAddr, interface: &str) -> Option<std::process::Child> {
    // IPv6 has no ARP: its neighbours notice within seconds that the former owner is silent.
    if address.is_ipv6() || address.is_loopback() {
        return None;
    }
    let mut command = Command::new("arping");
    command.args(words).args(["-q", "-I", interface]).arg(address.to_string());
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok()
}
