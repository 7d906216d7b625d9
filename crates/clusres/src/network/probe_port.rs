//! The probe port of an IP Address, which load balancers use to find the owner node. Connections
//! are closed at once; a successful connect is the answer.

use std::io;
use std::net::{IpAddr, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;

/// Stack size of the listening thread.
const PROBE_STACK_BYTES: usize = 64 * 1024;
/// Timeout of the connection that wakes the listening thread on drop.
const WAKE_TIMEOUT: Duration = Duration::from_secs(1);
/// Pause after a failed accept (too many open files), so that the thread does not spin.
const ACCEPT_ERROR_DELAY: Duration = Duration::from_millis(100);

/// A listening probe port. Dropping it closes the port.
#[derive(Debug)]
pub(crate) struct ProbeListener {
    local_addr: SocketAddr,
    is_closed: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl ProbeListener {
    /// Listens at the address itself, so that several nodes of one machine do not take each other's
    /// port.
    pub(crate) fn listen(address: IpAddr, port: u16) -> io::Result<ProbeListener> {
        let listener = TcpListener::bind((address, port))?;
        let local_addr = listener.local_addr()?;
        let is_closed = Arc::new(AtomicBool::new(false));
        let thread = {
            let is_closed = Arc::clone(&is_closed);
            thread::Builder::new()
                .name("probe".into())
                .stack_size(PROBE_STACK_BYTES)
                .spawn(move || accept_loop(&listener, &is_closed))?
        };
        Ok(ProbeListener { local_addr, is_closed, thread: Some(thread) })
    }

    pub(crate) fn local_addr(&self) -> SocketAddr {
        self.local_addr
    }
}

fn accept_loop(listener: &TcpListener, is_closed: &AtomicBool) {
    loop {
        let accepted = listener.accept();
        if is_closed.load(Ordering::SeqCst) {
            // A program that is just being started has a copy of the socket, which would keep the
            // port open.
            let _ = rustix::net::shutdown(listener, rustix::net::Shutdown::Both);
            return;
        }
        if accepted.is_err() {
            thread::sleep(ACCEPT_ERROR_DELAY);
        }
    }
}

impl Drop for ProbeListener {
    fn drop(&mut self) {
        self.is_closed.store(true, Ordering::SeqCst);
        let woken = TcpStream::connect_timeout(&self.local_addr, WAKE_TIMEOUT);
        if woken.is_ok()
            && let Some(thread) = self.thread.take()
        {
            let _ = thread.join();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn port_accepts_connections_until_dropped() {
        let probe =
            ProbeListener::listen(std::net::Ipv4Addr::LOCALHOST.into(), 0).expect("a free port");
        let local_addr = probe.local_addr();
        for _ in 0..3 {
            TcpStream::connect(local_addr).expect("answers");
        }
        drop(probe);
        assert_eq!(
            TcpStream::connect(local_addr).expect_err("closed").kind(),
            io::ErrorKind::ConnectionRefused
        );
    }
}
