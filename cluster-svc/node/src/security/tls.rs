//! Connections between nodes, which are over TLS in a lab as between machines.
//!
//! Both sides present a certificate from the cluster's CA
//! ([`crate::security::certificate_authority`]). Certificates are issued at node startup and
//! renewed well before expiry, without affecting open connections. A caller without one may only
//! present a join token ([`crate::net::join_token`]).

use std::fmt;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::{Arc, PoisonError, RwLock};
use std::task::{Context, Poll};
use std::time::Duration;

use rustix::net::sockopt;
use rustls::client::ResolvesClientCert;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{ClientHello, ResolvesServerCert, WebPkiClientVerifier};
use rustls::sign::CertifiedKey;
use rustls::{ClientConfig, DistinguishedName, RootCertStore, ServerConfig, SignatureScheme};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};
use wolfden_client::tls;
use wolfden_os::network::loopback_fallback;

use super::certificate_authority::CertificateAuthority;
use super::cluster_secret::Secret;
use super::secret_rotation::Secrets;
use crate::clock::Clock;

/// How many times a certificate is renewed within its validity period.
pub(super) const RENEWALS_PER_VALIDITY: u32 = 30;
/// Appended to an IP address inside a TLS server name, whose last label must not be a number.
const ADDRESS_SUFFIX: &str = ".lab";
/// A connection to a machine that has been unresponsive for this long is closed.
const DEAD_PEER_TIMEOUT: Duration = Duration::from_secs(4);

/// A node's TLS setup, for both directions.
#[derive(Clone)]
pub struct Tls {
    subject: Arc<CertificateSubject>,
    state: Arc<SharedTlsState>,
}

/// The node for which certificates are issued.
struct CertificateSubject {
    name: String,
    host: IpAddr,
    validity: Duration,
    clock: Clock,
}

/// The node's current certificates and trust roots.
struct TlsState {
    secrets: Secrets,
    certificates: Arc<CertificateResolver>,
    peer_acceptor: TlsAcceptor,
    connector: TlsConnector,
}

/// A certificate of the node, with the secret and authority that it derives from.
#[derive(Debug)]
struct NodeCertificate {
    secret: Secret,
    fingerprint: String,
    /// The authority's name, as servers list it in a certificate request.
    issuer_name: DistinguishedName,
    certificate: Arc<CertifiedKey>,
}

impl Tls {
    /// The TLS setup for the node with this name and listening address. Each certificate is valid
    /// for the given duration.
    #[must_use]
    pub fn for_node(
        secrets: &Secrets,
        name: &str,
        address: &str,
        clock: Clock,
        validity: Duration,
    ) -> Tls {
        // Nodes do not check the names in each other's certificates.
        let host = address
            .parse::<SocketAddr>()
            .map_or(IpAddr::from([0, 0, 0, 0]), |address| address.ip());
        let subject = CertificateSubject { name: name.to_owned(), host, validity, clock };
        let state = Arc::new(SharedTlsState(RwLock::new(Arc::new(subject.build_state(secrets)))));
        Tls { subject: Arc::new(subject), state }
    }

    /// Issues new certificates for these secrets. Open connections are not affected.
    pub(crate) fn update_secrets(&self, secrets: &Secrets) {
        let state = Arc::new(self.subject.build_state(secrets));
        *self.state.0.write().unwrap_or_else(PoisonError::into_inner) = state;
    }

    /// Renews the certificates while the node runs.
    pub async fn renew_periodically(self) {
        loop {
            tokio::time::sleep(self.subject.validity / RENEWALS_PER_VALIDITY).await;
            let secrets = self.state.get().secrets.clone();
            self.update_secrets(&secrets);
        }
    }
}

impl CertificateSubject {
    /// Issues a node certificate for each accepted secret, and trusts those secrets' authorities in
    /// both directions. The accepted secrets are the current one and, during a rotation, the next
    /// one.
    fn build_state(&self, secrets: &Secrets) -> TlsState {
        let mut roots = RootCertStore::empty();
        let certificates: Vec<NodeCertificate> = secrets
            .accepted()
            .map(|secret| {
                let authority = CertificateAuthority::from_secret(secret);
                roots.add(authority.trust_anchor()).expect("the authority has a certificate");
                let issuer_name = roots.subjects().pop().expect("it was just added");
                let certificate = authority.issue_certificate(
                    &self.name,
                    self.host,
                    self.clock.wall_time(),
                    self.validity,
                );
                let fingerprint = authority.fingerprint().to_owned();
                NodeCertificate { secret: secret.clone(), fingerprint, issuer_name, certificate }
            })
            .collect();

        let verifier =
            WebPkiClientVerifier::builder_with_provider(Arc::new(roots), tls::provider());
        // A caller that presents a join token has no certificate yet.
        let verifier = verifier.allow_unauthenticated().build().expect("there is an authority");

        let fingerprints: Vec<&str> =
            certificates.iter().map(|entry| entry.fingerprint.as_str()).collect();
        let client = tls::client_config_builder(&fingerprints);
        let certificates = Arc::new(CertificateResolver(certificates));
        let mut client: ClientConfig =
            client.with_client_cert_resolver(Arc::clone(&certificates) as _);
        client.resumption = rustls::client::Resumption::disabled();

        let peer_acceptor = acceptor(verifier, Arc::clone(&certificates) as _);
        let connector = Arc::new(client).into();
        TlsState { secrets: secrets.clone(), certificates, peer_acceptor, connector }
    }
}

impl TlsState {
    /// The secret from which the authority of this peer certificate chain derives.
    fn secret_for_chain(&self, chain: &[CertificateDer<'_>]) -> Option<Secret> {
        let authority = tls::fingerprint(chain.last()?)?;
        self.certificates
            .0
            .iter()
            .find(|entry| entry.fingerprint == authority)
            .map(|entry| entry.secret.clone())
    }
}

pub(super) fn acceptor(
    verifier: Arc<dyn ClientCertVerifier>,
    resolver: Arc<dyn ResolvesServerCert>,
) -> TlsAcceptor {
    let builder = ServerConfig::builder_with_provider(tls::provider());
    let builder = builder
        .with_protocol_versions(&[&rustls::version::TLS13])
        .expect("the provider knows TLS 1.3");
    let mut config = builder.with_client_cert_verifier(verifier).with_cert_resolver(resolver);
    // Sessions are never resumed, and a client that probes an idle connection must find no unread
    // tickets in it.
    config.send_tls13_tickets = 0;
    Arc::new(config).into()
}

/// One certificate per accepted secret, the current one first.
#[derive(Debug)]
struct CertificateResolver(Vec<NodeCertificate>);

impl CertificateResolver {
    /// The first certificate that the peer would accept, or else that of the current secret.
    fn choose(
        &self,
        is_acceptable: impl Fn(&NodeCertificate) -> bool,
    ) -> Option<Arc<CertifiedKey>> {
        let chosen = self.0.iter().find(|entry| is_acceptable(entry)).or(self.0.first());
        chosen.map(|entry| Arc::clone(&entry.certificate))
    }
}

/// The SNI name that a caller sends. It names the authority that the caller trusts, not a host.
fn server_name_for(fingerprint: &str) -> String {
    format!("authority-{fingerprint}")
}

/// The address in a server name of the form `AUTHORITY.127.2.0.1.lab`.
fn address_in_server_name(name: &str) -> Option<IpAddr> {
    name.split_once('.')?.1.strip_suffix(ADDRESS_SUFFIX)?.parse().ok()
}

impl ResolvesServerCert for CertificateResolver {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let first_label = hello.server_name().and_then(|name| name.split('.').next());
        self.choose(|entry| first_label == Some(&server_name_for(&entry.fingerprint)))
    }
}

impl ResolvesClientCert for CertificateResolver {
    /// Picks a client certificate by the authorities that the listener trusts.
    fn resolve(
        &self,
        trusted: &[&[u8]],
        _schemes: &[SignatureScheme],
    ) -> Option<Arc<CertifiedKey>> {
        self.choose(|entry| trusted.contains(&entry.issuer_name.as_ref()))
    }

    fn has_certs(&self) -> bool {
        true
    }
}

/// The replaceable TLS state.
struct SharedTlsState(RwLock<Arc<TlsState>>);

impl SharedTlsState {
    fn get(&self) -> Arc<TlsState> {
        Arc::clone(&self.0.read().unwrap_or_else(PoisonError::into_inner))
    }
}

/// Either end of a TLS stream.
trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

/// A connection between two nodes.
pub struct Connection {
    stream: Box<dyn Stream>,
    /// This node's address.
    pub(crate) local_addr: SocketAddr,
    /// The secret that authenticated this connection, once known.
    pub(crate) secret: Option<Secret>,
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a connection at {}", self.local_addr)
    }
}

impl Connection {
    /// Connects to a node, as a member.
    ///
    /// # Errors
    /// An I/O error, or that the peer is not a member.
    pub async fn connect(address: &str, tls: &Tls) -> io::Result<Connection> {
        let state = tls.state.get();
        let authority = state.certificates.0.first().map_or("", |entry| &entry.fingerprint);
        Connection::connect_tls(address, &state.connector, authority).await
    }

    /// Connects to a node over TLS. A node with certificates from several authorities presents the
    /// one from `authority`.
    pub(crate) async fn connect_tls(
        address: &str,
        connector: &TlsConnector,
        authority: &str,
    ) -> io::Result<Connection> {
        let mut name = server_name_for(authority);
        let stream = match address.parse::<SocketAddr>() {
            // On a computer with one loopback address, a lab's networks share a listener. As with
            // virtual hosts, the server name then identifies the address that the caller wants.
            Ok(SocketAddr::V4(wanted))
                if loopback_fallback((*wanted.ip()).into()) != *wanted.ip() =>
            {
                name = format!("{name}.{}{ADDRESS_SUFFIX}", wanted.ip());
                TcpStream::connect((std::net::Ipv4Addr::LOCALHOST, wanted.port())).await?
            }
            Ok(_) | Err(_) => TcpStream::connect(address).await?,
        };
        stream.set_nodelay(true)?;
        enable_keepalive(&stream)?;

        let local_addr = stream.local_addr()?;
        let peer_addr = stream.peer_addr()?;
        let name = ServerName::try_from(name).unwrap_or_else(|_| peer_addr.ip().into());
        let stream = connector.connect(name, stream).await.map_err(clarify_error)?;
        Ok(Connection { stream: Box::new(stream), local_addr, secret: None })
    }

    /// Accepts a connection. The flag is true when the caller counts as a node and may go on to the
    /// handshake.
    pub(crate) async fn accept(stream: TcpStream, tls: &Tls) -> io::Result<(Connection, bool)> {
        stream.set_nodelay(true)?;
        let local_addr = stream.local_addr()?;
        let peer_addr = stream.peer_addr()?;
        enable_keepalive(&stream)?;

        let state = tls.state.get();
        let stream = state.peer_acceptor.accept(stream).await;
        let stream = stream
            .map_err(|error| io::Error::other(format!("{peer_addr}: {}", clarify_error(error))))?;

        let (_, session) = stream.get_ref();
        let named_address = session.server_name().and_then(address_in_server_name);
        let local_addr =
            SocketAddr::new(named_address.unwrap_or(local_addr.ip()), local_addr.port());
        let chain = session.peer_certificates();
        let is_node = chain.is_some();
        let secret = chain.and_then(|chain| state.secret_for_chain(chain));
        Ok((Connection { stream: Box::new(stream), local_addr, secret }, is_node))
    }
}

/// Enables short TCP keepalives. A machine that loses power or its network closes no connection;
/// giving up early lets a new connection work as soon as the network does, and lets the node's next
/// incarnation in.
fn enable_keepalive(stream: &TcpStream) -> io::Result<()> {
    // On one computer the system closes the connections of a process that ends.
    if stream.local_addr()?.ip().is_loopback() {
        return Ok(());
    }

    sockopt::set_socket_keepalive(stream, true)?;
    sockopt::set_tcp_keepidle(stream, DEAD_PEER_TIMEOUT / 4)?;
    sockopt::set_tcp_keepintvl(stream, DEAD_PEER_TIMEOUT / 4)?;
    sockopt::set_tcp_keepcnt(stream, 3)?;
    // Also limit retransmission of unacknowledged data, which otherwise goes on for 15 minutes.
    wolfden_os::extras::set_tcp_user_timeout(stream, DEAD_PEER_TIMEOUT)
}

/// The other side has a certificate of another authority.
#[derive(Debug, thiserror::Error)]
#[error("its certificate was not issued by this cluster, so nothing was sent to it")]
struct ForeignCertificateError;

/// Did the connection fail because the other side belongs to another cluster, or has another
/// secret?
pub(crate) fn is_foreign_certificate(error: &io::Error) -> bool {
    error.get_ref().is_some_and(|inner| inner.is::<ForeignCertificateError>())
}

/// Replaces certificate and EOF errors with clearer ones.
fn clarify_error(error: io::Error) -> io::Error {
    use rustls::CertificateError::{ExpiredContext, NotValidYetContext};
    let tls_error = error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>());
    match tls_error {
        Some(rustls::Error::InvalidCertificate(
            ExpiredContext { .. } | NotValidYetContext { .. },
        )) => io::Error::other(
            "its certificate has expired or is not yet valid; check that the clocks of both \
             machines are right",
        ),
        Some(rustls::Error::InvalidCertificate(_)) => io::Error::other(ForeignCertificateError),
        _ if error.kind() == io::ErrorKind::UnexpectedEof => {
            io::Error::new(error.kind(), "it hung up")
        }
        _ => error,
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer).map_err(clarify_error)
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::join_token::{JoinToken, admit};
    use crate::security::certificate_authority::VALIDITY;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;
    use wolfden_api::Time;

    fn tls_with_secret(secret: &Secret, name: &str) -> Tls {
        tls_with_secrets(&secret.clone().into(), name)
    }

    fn tls_with_secrets(secrets: &Secrets, name: &str) -> Tls {
        Tls::for_node(secrets, name, "10.0.0.1:3343", Clock::start(), VALIDITY)
    }

    /// Connects `caller` to `listener`. Returns the result on each side, the caller's first.
    async fn connect_pair(caller: &Tls, listener: &Tls) -> (io::Result<()>, io::Result<bool>) {
        let socket = TcpListener::bind("127.0.0.1:0").await.expect("free port");
        let address = socket.local_addr().expect("bound").to_string();
        let client = async {
            let mut connection = Connection::connect(&address, caller).await?;
            connection.write_all(b"ping").await?;
            connection.flush().await?;
            connection.read_exact(&mut [0; 4]).await.map(drop)
        };
        let server = async {
            let (stream, _) = socket.accept().await?;
            let (mut connection, is_node) = Connection::accept(stream, listener).await?;
            connection.read_exact(&mut [0; 4]).await?;
            connection.write_all(b"pong").await?;
            connection.shutdown().await?;
            Ok(is_node)
        };
        tokio::join!(client, server)
    }

    #[tokio::test]
    async fn handshake_needs_no_second_key_exchange() -> io::Result<()> {
        let state = tls_with_secret(&Secret::generate(), "n1").state.get();
        let (caller, listener) = tokio::io::duplex(1 << 16);
        let name = IpAddr::from([10, 0, 0, 1]).into();
        let (client, _server) = tokio::try_join!(
            state.connector.connect(name, caller),
            state.peer_acceptor.accept(listener)
        )?;
        assert_eq!(client.get_ref().1.handshake_kind(), Some(rustls::HandshakeKind::Full));
        Ok(())
    }

    #[tokio::test]
    async fn only_nodes_with_the_same_authority_connect() {
        let secret = Secret::generate();
        let (client_result, server_result) =
            connect_pair(&tls_with_secret(&secret, "n1"), &tls_with_secret(&secret, "n2")).await;
        client_result.expect("the same authority");
        assert!(server_result.expect("the same authority"), "it has shown a certificate");
        let (client_result, server_result) = connect_pair(
            &tls_with_secret(&Secret::generate(), "n1"),
            &tls_with_secret(&secret, "n2"),
        )
        .await;
        let error = client_result.expect_err("another authority").to_string();
        assert!(error.contains("not issued by this cluster"), "{error}");
        server_result.expect_err("the caller has hung up");
    }

    #[tokio::test]
    async fn nodes_stay_connectable_during_a_secret_rotation() {
        let (first, next) = (Secret::generate(), Secret::generate());
        let before = tls_with_secret(&first, "n1");
        let between =
            tls_with_secrets(&Secrets { next: Some(next.clone()), ..first.clone().into() }, "n2");
        let after = tls_with_secret(&first, "n3");
        after.update_secrets(&Secrets { previous: vec![first], ..next.into() });
        for (caller, listener) in
            [(&before, &between), (&between, &before), (&between, &after), (&after, &between)]
        {
            let (client_result, server_result) = connect_pair(caller, listener).await;
            client_result.expect("both know one of the secrets");
            assert!(server_result.expect("both know one of the secrets"));
        }
        for (caller, listener) in [(&before, &after), (&after, &before)] {
            assert!(is_foreign_certificate(
                &connect_pair(caller, listener).await.0.expect_err("the retired secret is refused")
            ));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn certificate_is_renewed_long_before_expiry() {
        let node = tls_with_secret(&Secret::generate(), "n1");
        let current_certificate = || node.state.get().certificates.0[0].certificate.cert[0].clone();
        let first = current_certificate();
        let renewing = tokio::spawn(node.clone().renew_periodically());
        tokio::time::sleep(VALIDITY / RENEWALS_PER_VALIDITY + Duration::from_secs(1)).await;
        assert_ne!(current_certificate(), first);
        renewing.abort();
    }

    #[tokio::test]
    async fn valid_join_token_is_redeemed_for_the_secret() {
        let secret = Secret::generate();
        let socket = TcpListener::bind("127.0.0.1:0").await.expect("free port");
        let member = socket.local_addr().expect("bound");
        let listener = tls_with_secret(&secret, "n1");
        let redeem = async |issuer_secret: &Secret, now_ms: u64| {
            let token =
                JoinToken::new(issuer_secret, vec![member], Time(0), Duration::from_secs(60));
            let server = async {
                let (stream, _) = socket.accept().await?;
                let (connection, is_node) = Connection::accept(stream, &listener).await?;
                assert!(!is_node, "a newcomer has no certificate");
                admit(connection, &secret, Time(now_ms)).await
            };
            tokio::join!(token.redeem(), server).0
        };
        assert_eq!(redeem(&secret, 59_000).await.expect("valid input"), secret);
        assert!(
            redeem(&secret, 60_000)
                .await
                .expect_err("expired")
                .to_string()
                .contains("it has expired")
        );
        let error = redeem(&Secret::generate(), 0)
            .await
            .expect_err("a token of another cluster")
            .to_string();
        assert!(error.contains("not issued by this cluster"), "{error}");
    }
}
