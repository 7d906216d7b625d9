//! [Reserves the addresses](clusres::network::address_reservations) of a lab's resources, so that
//! other labs on this machine do not use them.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use clusres::network::address_reservations::LabReservations;
use tokio::net::UdpSocket;

pub(crate) struct Addresses {
    socket: UdpSocket,
    reservations: Mutex<LabReservations>,
}

impl Addresses {
    pub(crate) fn new(shared_dir: &Path) -> io::Result<Addresses> {
        let socket = std::net::UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
        socket.set_nonblocking(true)?;
        let reservations = LabReservations::new(shared_dir, socket.local_addr()?.port())?;
        Ok(Addresses {
            socket: UdpSocket::from_std(socket)?,
            reservations: Mutex::new(reservations),
        })
    }

    /// Confirms the reservations of the lab's resources. Returns only if the socket fails.
    pub(crate) async fn serve(&self) {
        let mut octets = [0; 4];
        while let Ok((_, sender)) = self.socket.recv_from(&mut octets).await {
            let confirmed = self
                .reservations
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .confirm(octets.into());
            match confirmed {
                // If the reply is lost, the resource asks again.
                Ok(()) => drop(self.socket.send_to(&[], sender).await),
                Err(error) => tracing::warn!("an address cannot be reserved: {error}"),
            }
        }
    }

    /// See [`LabReservations::hold`].
    pub(crate) fn hold(&self, address: SocketAddr) -> bool {
        self.reservations.lock().unwrap_or_else(PoisonError::into_inner).hold(address)
    }
}
