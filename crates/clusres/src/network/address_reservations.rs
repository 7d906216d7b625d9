//! Reserves loopback addresses among all labs on this computer.
//!
//! A file `ADDRESS.reserved` in a lab's shared directory names the holder within that lab, so an
//! address stays the same across failovers and restarts. For each file, the lab's own process binds
//! a UDP socket to that address. The socket excludes other labs, whoever runs them, and is released
//! however the lab ends.
//!
//! 1. A resource creates the file, and sends the lab a datagram with the four bytes of the address.
//! 2. The lab binds a socket, or removes the file if another lab has the address. Then it replies.
//! 3. If the file is still there, the address is reserved.
//!
//! The lab ignores an address that has no file, so the datagram needs no authentication.
//!
//! A holder that did not get its first choice notes its address in a file `HOLDER.assigned`. No
//! resource therefore has to list the folder, which may have thousands of entries.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use wolfden_os::lab_clock::Instant;
use wolfden_os::{atomic_files, private_files};

use crate::environment::{addresses_dir, encode_file_name};

/// Binding this UDP port reserves the whole address. Nothing is ever sent to it.
const LOCK_PORT: u16 = 7820;
/// Holds the port of 127.0.0.1 at which the lab confirms reservations.
const LAB_PORT_FILE: &str = "lab.port";
const SUFFIX: &str = ".reserved";
/// How many addresses are tried for one reservation.
const MAX_CANDIDATES: u32 = 4096;
/// How long the lab may take to confirm a reservation, in lab time, and how often it is asked
/// meanwhile.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(30);
const RESEND_INTERVAL: Duration = Duration::from_secs(1);

/// The lab's side: the sockets that it holds for as long as it runs.
#[derive(Debug)]
pub struct LabReservations {
    folder: PathBuf,
    sockets: BTreeMap<SocketAddr, UdpSocket>,
}

impl LabReservations {
    /// Takes back the addresses that the lab had before, as far as they are free. The lab must
    /// answer each datagram that arrives at `lab_port`, after calling [`LabReservations::confirm`].
    ///
    /// # Errors
    /// File system errors.
    pub fn new(shared_dir: &Path, lab_port: u16) -> io::Result<LabReservations> {
        let folder = addresses_dir(shared_dir);
        private_files::create_dir(&folder)?;
        private_files::write(&folder.join(LAB_PORT_FILE), lab_port.to_string())?;
        let mut reservations = LabReservations { folder, sockets: BTreeMap::new() };
        for address in reserved_addresses(&reservations.folder) {
            // The files are not flushed, so a power failure can leave one without its holder.
            let file = reservation_file(&reservations.folder, address);
            if fs::metadata(&file)?.len() == 0 {
                fs::remove_file(file)?;
            } else {
                reservations.confirm(address)?;
            }
        }
        Ok(reservations)
    }

    /// Binds a socket if `address` has a reservation file, or removes the file if another lab has
    /// the address.
    ///
    /// # Errors
    /// File system errors.
    pub fn confirm(&mut self, address: Ipv4Addr) -> io::Result<()> {
        let file = reservation_file(&self.folder, address);
        if file.exists() && !self.hold((address, LOCK_PORT).into()) {
            fs::remove_file(file)?;
        }
        Ok(())
    }

    /// Reserves a single port, and returns false if another lab has it. On a computer with only one
    /// loopback address, a role can reserve only a port rather than a whole address.
    pub fn hold(&mut self, address: SocketAddr) -> bool {
        let Entry::Vacant(entry) = self.sockets.entry(address) else { return true };
        match UdpSocket::bind(address) {
            Ok(socket) => {
                entry.insert(socket);
                true
            }
            // No lab can have an address that this computer lacks.
            Err(error) => error.kind() == io::ErrorKind::AddrNotAvailable,
        }
    }
}

pub(super) fn is_reserved_for(shared_dir: &Path, holder: &str, address: Ipv4Addr) -> bool {
    is_held_by(&reservation_file(&addresses_dir(shared_dir), address), holder)
}

/// The address that is reserved for `holder`, or else the first free one from `start` on. Blocks
/// until the lab has confirmed a new reservation.
///
/// # Errors
/// `AddrInUse` if no address is free, `TimedOut` if the lab does not reply, and file system errors.
pub(super) fn reserve(shared_dir: &Path, holder: &str, start: Ipv4Addr) -> io::Result<Ipv4Addr> {
    let folder = addresses_dir(shared_dir);
    let assignment = folder.join(format!("{}.assigned", encode_file_name(holder)));
    let previous =
        fs::read_to_string(&assignment).ok().and_then(|text| text.parse().ok()).unwrap_or(start);
    if is_reserved_for(shared_dir, holder, previous) {
        return Ok(previous);
    }
    private_files::create_dir(&folder)?;

    let candidates =
        (0..MAX_CANDIDATES).map(|offset| Ipv4Addr::from_bits(start.to_bits() + offset));
    for candidate in candidates.filter(Ipv4Addr::is_loopback) {
        let file = reservation_file(&folder, candidate);
        if !file.exists() && atomic_files::publish_new_without_sync(&file, holder.as_bytes())? {
            ask_lab(&folder, candidate).inspect_err(|_| drop(fs::remove_file(&file)))?;
        }
        if is_held_by(&file, holder) {
            if candidate != previous {
                atomic_files::replace_without_sync(&assignment, candidate.to_string().as_bytes())?;
            }
            return Ok(candidate);
        }
    }

    let text = format!(
        "no loopback address after {start} is free; check that no other program uses UDP port \
         {LOCK_PORT}, or delete the files *{SUFFIX} in {}",
        folder.display()
    );
    Err(io::Error::new(io::ErrorKind::AddrInUse, text))
}

/// Asks the lab to process a new reservation file, and waits for its reply.
fn ask_lab(folder: &Path, address: Ipv4Addr) -> io::Result<()> {
    let port: u16 = match fs::read_to_string(folder.join(LAB_PORT_FILE)) {
        // The resource is hosted by a test, without a lab process.
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        text => text?.parse().map_err(io::Error::other)?,
    };
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
    socket.connect((Ipv4Addr::LOCALHOST, port))?;
    socket.set_read_timeout(Some(RESEND_INTERVAL))?;

    let started = Instant::now();
    while started.elapsed() < CONFIRMATION_TIMEOUT {
        socket.send(&address.octets())?;
        match socket.recv(&mut [0]) {
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted
                ) => {}
            reply => return reply.map(drop),
        }
    }
    Err(io::Error::new(
        io::ErrorKind::TimedOut,
        "the lab did not confirm the address; check that it is not suspended",
    ))
}

fn reserved_addresses(folder: &Path) -> Vec<Ipv4Addr> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries
        .filter_map(|entry| entry.file_name().to_str()?.strip_suffix(SUFFIX)?.parse().ok())
        .collect()
}

fn reservation_file(folder: &Path, address: Ipv4Addr) -> PathBuf {
    folder.join(format!("{address}{SUFFIX}"))
}

fn is_held_by(file: &Path, holder: &str) -> bool {
    fs::read(file).is_ok_and(|content| content == holder.as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn holder_keeps_its_address_when_its_first_choice_becomes_free() -> io::Result<()> {
        let shared = tempfile::tempdir()?;
        let [first, second] = [1, 2].map(|last| Ipv4Addr::new(127, 10, 0, last));
        assert_eq!(reserve(shared.path(), "A", first)?, first);
        assert_eq!(reserve(shared.path(), "B", first)?, second);

        fs::remove_file(reservation_file(&addresses_dir(shared.path()), first))?;
        assert_eq!(reserve(shared.path(), "B", first)?, second);
        Ok(())
    }

    #[test]
    fn lab_ignores_an_address_without_a_file() -> io::Result<()> {
        let shared = tempfile::tempdir()?;
        let mut lab = LabReservations::new(shared.path(), 0)?;
        lab.confirm(Ipv4Addr::new(127, 10, 0, 1))?;
        assert!(lab.sockets.is_empty());
        Ok(())
    }

    #[test]
    fn lab_frees_an_address_whose_file_is_empty() -> io::Result<()> {
        let shared = tempfile::tempdir()?;
        let address = reserve(shared.path(), "A", Ipv4Addr::new(127, 10, 0, 2))?;
        let file = reservation_file(&addresses_dir(shared.path()), address);
        fs::write(&file, "")?;

        LabReservations::new(shared.path(), 0)?;
        assert!(!file.exists());
        Ok(())
    }
}
