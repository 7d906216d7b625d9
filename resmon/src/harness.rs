//! The service's end of a monitor's connection, for programs that host a monitor without a cluster:
//! `cluster dll test`, and tests.

use std::io::{self, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::path::PathBuf;
use std::sync::mpsc::{self, Receiver};
use std::time::{Duration, Instant};

use wolfden_api::Refusal;
use wolfden_os::admission::blocking;

use crate::protocol::{
    FRAMES, FromMonitor, HELLO_FRAMES, RegistryCall, RegistryResponse, ToMonitor, VERSION,
};

/// The default lease. It is long, so that it does not expire on a busy machine.
pub const LEASE_MS: u64 = 60_000;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(45);

/// Answers what a monitor asks of the Cluster service.
pub trait Service {
    /// Handles a call to the cluster registry.
    ///
    /// # Errors
    /// The refusal that the library gets.
    fn call_registry(&self, call: RegistryCall) -> Result<RegistryResponse, Refusal>;

    /// The answer to a lease ping, if it gets one.
    fn grant_lease(&self, stamp: u64) -> Option<ToMonitor> {
        Some(ToMonitor::Lease { stamp, remaining_ms: LEASE_MS, outlives_service: false })
    }

    /// Receives every other message first. Returns `None` if the message has been handled.
    fn intercept(&self, message: FromMonitor) -> Option<FromMonitor> {
        Some(message)
    }
}

/// The connection to a monitor.
pub struct MonitorConnection {
    pub socket: TcpStream,
    /// As the monitor has reported it.
    pub process_id: u32,
}

impl MonitorConnection {
    /// Waits for the monitor that knows `token`.
    ///
    /// # Errors
    /// If none connects in time, or it speaks another version of the protocol.
    pub fn accept(listener: &TcpListener, token: String) -> io::Result<MonitorConnection> {
        let authenticate =
            move |connection: &blocking::Connection| match HELLO_FRAMES.read(connection) {
                Ok(Some(FromMonitor::Hello { version, token: received, process_id }))
                    if received == token =>
                {
                    Some((version, process_id))
                }
                _ => None,
            };

        let deadline = Instant::now() + CONNECT_TIMEOUT;
        let client = blocking::accept_one(listener, authenticate, |_| Instant::now() < deadline)?;
        let problem = match client {
            Some((socket, (VERSION, process_id))) => {
                return Ok(MonitorConnection { socket, process_id });
            }
            Some((_, (version, _))) => {
                format!("the monitor speaks version {version}, this program {VERSION}")
            }
            None => format!("the monitor did not connect within {} s", CONNECT_TIMEOUT.as_secs()),
        };
        Err(io::Error::other(problem))
    }

    /// Completes the handshake, as the node `n1`, `n2` and so on.
    pub fn welcome(&self, node_id: u32, shared_dir: PathBuf, run_dir: PathBuf) {
        self.send(&ToMonitor::Welcome {
            node: format!("n{node_id}"),
            node_id,
            shared_dir,
            run_dir,
        });
    }

    /// Sends a message. A monitor that has exited is noticed by the wait that follows.
    pub fn send(&self, message: &ToMonitor) {
        // One write per frame, because two threads may write.
        if let Ok(frame) = FRAMES.encode(message) {
            let _ = (&self.socket).write_all(&frame);
        }
    }

    /// Waits for the next message that `service` does not handle; `None` when the connection has
    /// ended.
    pub fn receive(&self, service: &impl Service) -> Option<FromMonitor> {
        while let Ok(Some(message)) = FRAMES.read(&self.socket) {
            match message {
                FromMonitor::LeasePing { stamp } => {
                    if let Some(lease) = service.grant_lease(stamp) {
                        self.send(&lease);
                    }
                }
                FromMonitor::Registry { request, call } => {
                    self.send(&ToMonitor::RegistryResponse {
                        request,
                        response: service.call_registry(call),
                    });
                }
                other => {
                    if let Some(message) = service.intercept(other) {
                        return Some(message);
                    }
                }
            }
        }

        // Under Wine, a monitor that closes its side does not wake its own blocked read; closing
        // ours does.
        let _ = self.socket.shutdown(Shutdown::Both);
        None
    }

    /// Receives on a new thread, so that the monitor is served while the caller does something
    /// else.
    ///
    /// # Errors
    /// If the socket cannot be duplicated.
    pub fn serve(
        &self,
        service: impl Service + Send + 'static,
    ) -> io::Result<Receiver<FromMonitor>> {
        let reader =
            MonitorConnection { socket: self.socket.try_clone()?, process_id: self.process_id };
        let (sender, inbox) = mpsc::channel();
        std::thread::spawn(move || {
            while let Some(message) = reader.receive(&service) {
                if sender.send(message).is_err() {
                    break;
                }
            }
        });
        Ok(inbox)
    }
}
