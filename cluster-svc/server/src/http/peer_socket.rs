//! Which user of this computer is at the other end of a loopback connection.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use wolfden_os::extras::sockets;

/// The client's end of a connection. Handlers find it among the extensions of a request.
#[derive(Clone, Debug, Default)]
pub struct PeerSocket {
    /// The client's address and the server's, if the connection is over loopback.
    addresses: Option<(SocketAddr, SocketAddr)>,
    user: Arc<OnceLock<u32>>,
}

impl PeerSocket {
    pub(super) fn of(stream: &tokio::net::TcpStream) -> PeerSocket {
        // A listener on `::` sees IPv4 addresses in their IPv6 form.
        let canonical =
            |address: SocketAddr| SocketAddr::new(address.ip().to_canonical(), address.port());
        let addresses =
            stream.peer_addr().ok().map(canonical).zip(stream.local_addr().ok().map(canonical));
        PeerSocket {
            addresses: addresses.filter(|(_, server)| server.ip().is_loopback()),
            user: Arc::default(),
        }
    }

    /// Whether the connection cannot have come from another computer.
    pub(super) fn is_loopback(&self) -> bool {
        self.addresses.is_some()
    }

    /// The id of the user who owns the client's socket. `None` if the connection is not over
    /// loopback, the Linux-only features are disabled, or the client has disconnected. The first
    /// call reads the table of all sockets.
    #[must_use]
    pub fn user(&self) -> Option<u32> {
        if let Some(user) = self.user.get() {
            return Some(*user);
        }
        let (client, server) = self.addresses?;
        let user = sockets::client_user(client, server)?;
        Some(*self.user.get_or_init(|| user))
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use tokio::io::AsyncReadExt;
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    #[tokio::test]
    async fn open_connection_has_a_user_and_a_closed_one_has_none() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let client =
            TcpStream::connect(listener.local_addr().expect("bound")).await.expect("connected");
        let (mut accepted, _) = listener.accept().await.expect("accepted");
        let (open, closed) = (PeerSocket::of(&accepted), PeerSocket::of(&accepted));
        assert_eq!(open.user(), Some(rustix::process::geteuid().as_raw()));
        drop(client);
        assert_eq!(accepted.read(&mut [0]).await.expect("the end"), 0);
        assert_eq!(closed.user(), None);
    }
}
