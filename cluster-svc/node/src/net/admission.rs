//! Admission control ([`wolfden_os::admission`]) for asynchronous servers.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;
use wolfden_os::admission::{Admission, Permit};

/// Pause after `accept` has failed, e.g. for lack of file descriptors.
pub const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);

/// A connection's admission permit, and the signal to close the connection.
pub struct Admitted {
    pub permit: Permit,
    evicted: Arc<Notify>,
}

impl Admitted {
    /// Takes in a connection that was just accepted from `source` (`None` for a Unix socket).
    #[must_use]
    pub fn new(admission: &Admission, source: Option<IpAddr>) -> Admitted {
        let evicted = Arc::new(Notify::new());
        let signal = Arc::clone(&evicted);
        Admitted { permit: admission.admit(source, move || signal.notify_one()), evicted }
    }

    /// Completes when the connection must be closed: it was evicted, or has not authenticated in
    /// time.
    pub async fn expired(&self) {
        let timed_out = async {
            tokio::time::sleep(self.permit.time_left().unwrap_or_default()).await;
            // A connection is assigned to a pool once it has authenticated.
            if self.permit.pool().is_some() {
                std::future::pending::<()>().await;
            }
        };
        tokio::select! {
            () = self.evicted.notified() => {}
            () = timed_out => {}
        }
    }

    /// Runs a step that precedes authentication. `None` if the connection has expired first.
    pub async fn handshake<T>(&self, step: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            // After a pause of this process both are ready, and the client is not to blame.
            biased;
            result = step => Some(result),
            () = self.expired() => None,
        }
    }
}

/// Accepts and admits the next connection. Cancel safe.
///
/// # Errors
/// Returns the error of `accept` after a pause, so the caller may try again at once.
pub(crate) async fn accept(
    listener: &TcpListener,
    admission: &Admission,
) -> io::Result<(TcpStream, Admitted)> {
    // The connections accepted so far get to read what they were sent, before a new one can
    // displace them.
    tokio::task::yield_now().await;
    match listener.accept().await {
        Ok((stream, peer)) => {
            // Messages are small and latency matters; a failure here only slows them down.
            let _ = stream.set_nodelay(true);
            Ok((stream, Admitted::new(admission, Some(peer.ip()))))
        }
        Err(error) => {
            admission.evict_one();
            tokio::time::sleep(ACCEPT_BACKOFF).await;
            Err(error)
        }
    }
}
