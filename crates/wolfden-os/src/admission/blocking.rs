//! Admission control for servers that give each connection a thread.

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

use super::{Admission, Limits, Permit, Pool, Refused};

/// Pause after a failed `accept`, e.g. for lack of file descriptors.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);
/// How often [`accept_one`] looks for a new connection.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// The one client that [`accept_one`] waits for.
const EXPECTED_CLIENT: Pool = Pool { clients: "the expected client", connections: 1 };

/// An admitted connection. Until [`Connection::assign`], reading and writing fail once it is
/// evicted or its time is up.
pub struct Connection {
    stream: Arc<TcpStream>,
    permit: Permit,
}

impl Connection {
    /// Moves it to `pool`, because its client has authenticated. It has no timeouts from then on,
    /// until the caller sets some on the stream.
    ///
    /// # Errors
    /// [`Refused`].
    pub fn assign(&self, pool: Pool) -> Result<(), Refused> {
        self.permit.assign(pool)?;
        // If this fails the connection has ended, which the next read reports.
        let _ = self.set_timeouts(None);
        Ok(())
    }

    /// The socket, for its options. Reading from it directly has no time limit.
    #[must_use]
    pub fn stream(&self) -> &Arc<TcpStream> {
        &self.stream
    }

    /// Sets the socket's timeouts to the time left for authentication. A socket timeout applies to
    /// each call separately, so a fixed one would let a client stay forever by sending a byte at a
    /// time.
    fn limit_to_time_left(&self) -> io::Result<()> {
        match self.permit.time_left() {
            None => Ok(()),
            Some(left) if left.is_zero() => Err(io::ErrorKind::TimedOut.into()),
            Some(left) => self.set_timeouts(Some(left)),
        }
    }

    fn set_timeouts(&self, timeout: Option<Duration>) -> io::Result<()> {
        self.stream.set_read_timeout(timeout)?;
        self.stream.set_write_timeout(timeout)
    }
}

impl Read for &Connection {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.limit_to_time_left()?;
        self.stream.as_ref().read(buffer)
    }
}

impl Write for &Connection {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.limit_to_time_left()?;
        self.stream.as_ref().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Accepts connections for as long as the process lives, and calls `serve` for each on a thread of
/// its own. All threads have this `name`.
///
/// # Errors
/// The accepting thread cannot be started.
pub fn serve(
    listener: TcpListener,
    admission: Admission,
    name: &'static str,
    serve: impl Fn(&Connection) + Send + Sync + 'static,
) -> io::Result<()> {
    let serve = Arc::new(serve);
    let accept_forever = move || {
        loop {
            let serve = Arc::clone(&serve);
            if accept(&listener, &admission, name, move |connection| serve(&connection)).is_err() {
                admission.evict_one();
                thread::sleep(ACCEPT_BACKOFF);
            }
        }
    };
    thread::Builder::new().name(name.into()).spawn(accept_forever).map(drop)
}

/// Waits for the one client of a listener, such as a program that was just started, whoever else
/// connects. Returns its stream, which has no timeouts, and what `authenticate` has returned for
/// it. All other connections are closed.
///
/// `keep_waiting` is called every few milliseconds, with whether a connection is still being
/// authenticated. If it returns false, the result is `None`.
///
/// # Errors
/// The socket cannot be configured.
pub fn accept_one<T: Send + 'static>(
    listener: &TcpListener,
    authenticate: impl Fn(&Connection) -> Option<T> + Send + Sync + 'static,
    mut keep_waiting: impl FnMut(bool) -> bool,
) -> io::Result<Option<(TcpStream, T)>> {
    listener.set_nonblocking(true)?;
    let admission = Admission::new(Limits::DEFAULT);
    let authenticate = Arc::new(authenticate);
    let (sender, authenticated) = mpsc::channel();

    let client = loop {
        let sender = sender.clone();
        let authenticate = Arc::clone(&authenticate);
        let accepted = accept(listener, &admission, "handshake", move |connection| {
            if let Some(greeting) = authenticate(&connection)
                && connection.assign(EXPECTED_CLIENT).is_ok()
            {
                // The caller may have given up.
                let _ = sender.send((connection, greeting));
            }
        });

        let pause = if accepted.is_ok() { Duration::ZERO } else { POLL_INTERVAL };
        if let Ok(client) = authenticated.recv_timeout(pause) {
            break Some(client);
        }

        // The order of the counts matters: a connection moves from unauthenticated to the pool.
        let is_pending = accepted.is_ok()
            || admission.count(None) > 0
            || admission.count(Some(EXPECTED_CLIENT)) > 0;
        if !keep_waiting(is_pending) {
            break authenticated.try_recv().ok();
        }
    };

    while admission.evict_one() {}
    client.map(|(connection, greeting)| Ok((connection.stream.try_clone()?, greeting))).transpose()
}

/// Accepts one connection and starts its thread.
fn accept(
    listener: &TcpListener,
    admission: &Admission,
    name: &str,
    serve: impl FnOnce(Connection) + Send + 'static,
) -> io::Result<()> {
    let (stream, peer) = listener.accept()?;
    // On some systems it inherits the mode of the listener.
    stream.set_nonblocking(false)?;
    // Messages are small and latency matters; a failure here only slows them down.
    let _ = stream.set_nodelay(true);

    let stream = Arc::new(stream);
    let to_close = Arc::clone(&stream);
    let permit = admission.admit(Some(peer.ip()), move || drop(to_close.shutdown(Shutdown::Both)));
    thread::Builder::new()
        .name(name.into())
        .spawn(move || serve(Connection { stream, permit }))
        .map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Far more than anything here takes.
    const TIMEOUT: Duration = Duration::from_secs(60);

    fn read_byte(mut connection: &Connection) -> Option<u8> {
        let mut byte = [0];
        connection.read_exact(&mut byte).ok().map(|()| byte[0])
    }

    #[test]
    fn expected_client_gets_past_silent_and_wrong_ones() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = listener.local_addr().expect("bound");
        let clients = thread::spawn(move || {
            let connect = || TcpStream::connect(address).expect("connects");
            let others: Vec<TcpStream> =
                (0..Limits::DEFAULT.connections + 10).map(|_| connect()).collect();
            connect().write_all(b"x").expect("sent");
            let mut expected = connect();
            expected.write_all(b"!?").expect("sent");
            (others, expected)
        });
        let accepted = accept_one(
            &listener,
            |connection| read_byte(connection).filter(|byte| *byte == b'!'),
            |_| true,
        );
        let (mut stream, greeting) = accepted.expect("configured").expect("a client");
        let (mut others, _expected) = clients.join().expect("no panic");
        let mut next = [0];
        stream.read_exact(&mut next).expect("the rest is still there");
        assert_eq!((greeting, next, stream.read_timeout().ok()), (b'!', *b"?", Some(None)));
        assert!(others.iter_mut().all(|other| other.read(&mut next).is_ok_and(|count| count == 0)));
        assert!(
            accept_one(&listener, read_byte, |is_pending| is_pending)
                .expect("configured")
                .is_none()
        );
    }

    #[test]
    fn client_that_keeps_sending_without_authenticating_runs_out_of_time() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let mut client =
            TcpStream::connect(listener.local_addr().expect("bound")).expect("connects");
        let admission =
            Admission::new(Limits { connections: 1, timeout: Duration::from_millis(100) });
        accept(
            &listener,
            &admission,
            "test",
            |connection| while read_byte(&connection).is_some() {},
        )
        .expect("accepted");
        assert!(
            wolfden_test_support::wait::holds_within(TIMEOUT, || client.write_all(b"x").is_err()),
            "the connection stays open"
        );
    }
}
