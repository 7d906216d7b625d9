//! An address that was added to a real interface, where other computers reach it.
//!
//! The address has a lifetime of seconds and a thread keeps renewing it, so if its resource is
//! killed or frozen it expires before another node takes it. The move is announced at
//! once, because neighbours cache the previous owner for minutes.

use std::io;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use resapi::{Result, Worker};

use crate::network::interface;
use crate::network::neighbours::Neighbours;
use crate::network::subnet::Subnet;

/// The lifetime of an address that is not renewed.
pub(crate) const LIFETIME_S: u32 = 15;
const RENEW_INTERVAL: Duration = Duration::from_secs(4);
/// How long to wait for the address to expire on its former owner.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(LIFETIME_S as u64 + 1);
/// Interval of probing whether another computer still has the address.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// The announcement is repeated this often, because a single packet may be lost.
const REPEATED_ANNOUNCEMENTS: u32 = 2;
const ANNOUNCE_INTERVAL: Duration = Duration::from_secs(1);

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
        let failure = |error: io::Error| interface::add_failure(subnet, &interface, &error);
        let began = Instant::now();
        let neighbours = loop {
            // A new socket has no answers to earlier probes.
            let neighbours = Neighbours::open(subnet.address, &interface).map_err(failure)?;
            let is_last_probe = began.elapsed() >= TAKEOVER_TIMEOUT;
            if !neighbours.have_address().map_err(failure)? {
                break neighbours;
            }
            if is_last_probe {
                return Err(crate::network::managed_address::in_use_failure(
                    subnet.address,
                    "another computer on the network is using it",
                ));
            }
            cx.sleep(PROBE_INTERVAL)?;
        };

        interface::add(subnet, &interface)?;
        let (stop, stopped) = channel();
        let name = interface.clone();
        let renew_loop = move || keep(subnet, &name, neighbours, &stopped);
        let renewer = std::thread::Builder::new().name("address".into()).spawn(renew_loop)?;
        Ok(AddressLease { subnet, interface, renewer: Some((stop, renewer)) })
    }

    pub(crate) fn interface(&self) -> &str {
        &self.interface
    }

    /// Whether the interface still has the address.
    pub(crate) fn is_intact(&self) -> io::Result<bool> {
        interface::has(self.subnet.address, &self.interface)
    }

    /// Removes the address from the interface.
    ///
    /// # Errors
    /// `ERROR_ACCESS_DENIED`, with the system's reason.
    pub(crate) fn release(mut self) -> Result {
        if let Some((stop, renewer)) = self.renewer.take() {
            drop(stop);
            // The thread cannot panic; joining ensures that no renewal follows the removal.
            let _ = renewer.join();
        }
        interface::remove(self.subnet, &self.interface)
    }
}

/// Announces the address and renews it, until `stopped` is closed or the address is gone. Another
/// computer may have it by then, so it is left to the next health check to report that.
fn keep(subnet: Subnet, interface: &str, neighbours: Neighbours, stopped: &Receiver<()>) {
    let wait = |time: Duration| stopped.recv_timeout(time) == Err(RecvTimeoutError::Timeout);
    let mut renewed_at = Instant::now();
    // Neighbours that miss all announcements find the new owner when their entries expire.
    let _ = neighbours.announce();
    for _ in (0..REPEATED_ANNOUNCEMENTS).take_while(|_| wait(ANNOUNCE_INTERVAL)) {
        let _ = neighbours.announce();
    }
    drop(neighbours);

    while wait(RENEW_INTERVAL) {
        let began = Instant::now();
        let renewal = match interface::has(subnet.address, interface) {
            Ok(false) => return,
            Ok(true) => interface::renew(subnet, interface),
            Err(error) => Err(error),
        };
        if renewed_at.elapsed() >= Duration::from_secs(LIFETIME_S.into()) {
            // This thread was suspended after the check, and has renewed an address that had expired.
            let _ = interface::remove(subnet, interface);
            return;
        }
        if renewal.is_ok() {
            renewed_at = began;
        }
    }
}
