//! Connections between nodes: plain ones between addresses of the same computer, and TLS between machines.
//!
//! On a network both sides present a certificate from the cluster's CA ([`super::authority`]). Certificates are issued
//! at node startup and renewed well before expiry, without affecting open connections. A caller without one may only
//! present a join token ([`super::admission`]).

use std::fmt;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::{Arc, PoisonError, RwLock};
use std::task::{Context, Poll};
use std::time::Duration;

use resapi_sys_mock::access::tls;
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

use super::authority::Authority;
use super::clock::Clock;
use super::secret::{Ends, Secret};
use super::secrets::Secrets;

/// So often a certificate is made anew in the time for which it is good.
const RENEWALS: u32 = 30;
/// A connection with a machine that has given no sign of life for so long has ended.
const SILENCE_LIMIT: Duration = Duration::from_secs(4);

/// A networked node's TLS setup, for both directions.
#[derive(Clone)]
pub struct Tls {
    node: Arc<NodeOfCluster>,
    clients: TlsAcceptor,
    papers: Arc<Latest>,
}

/// For whom certificates are made.
struct NodeOfCluster {
    name: String,
    host: IpAddr,
    validity: Duration,
    clock: Clock,
}

/// What the node shows at the moment, and whom it trusts.
struct Papers {
    secrets: Secrets,
    own: Arc<Shown>,
    nodes: TlsAcceptor,
    connector: TlsConnector,
}

/// A certificate of the node, and what it comes from.
#[derive(Debug)]
struct Paper {
    secret: Secret,
    fingerprint: String,
    /// The name of the authority, as servers say whom they trust.
    signer: DistinguishedName,
    certificate: Arc<CertifiedKey>,
}

impl Tls {
    /// For the node with this name and listening address; `None` for a loopback address. Each certificate is valid for
    /// the given duration.
    #[must_use]
    pub fn of_node(secrets: &Secrets, name: &str, address: &str, clock: Clock, validity: Duration) -> Option<Tls> {
        let host = address.parse::<SocketAddr>().ok().map(|address| address.ip()).filter(|host| !host.is_loopback())?;
        let node = NodeOfCluster { name: name.to_owned(), host, validity, clock };
        let papers = Arc::new(Latest(RwLock::new(Arc::new(node.papers(secrets)))));
        let clients = acceptor(WebPkiClientVerifier::no_client_auth(), Arc::clone(&papers) as _);
        Some(Tls { node: Arc::new(node), clients, papers })
    }

    /// For the REST API: clients show a token and no certificate.
    #[must_use]
    pub fn clients(&self) -> TlsAcceptor {
        self.clients.clone()
    }

    /// Goes by these secrets from now on. Connections that are open go on.
    pub(super) fn follow(&self, secrets: &Secrets) {
        let papers = Arc::new(self.node.papers(secrets));
        *self.papers.0.write().unwrap_or_else(PoisonError::into_inner) = papers;
    }

    /// Renews the certificates while the node runs.
    pub async fn renew(self) {
        loop {
            tokio::time::sleep(self.node.validity / RENEWALS).await;
            let secrets = self.papers.get().secrets.clone();
            self.follow(&secrets);
        }
    }
}

impl NodeOfCluster {
    fn papers(&self, secrets: &Secrets) -> Papers {
        let mut roots = RootCertStore::empty();
        let own: Vec<Paper> = secrets
            .accepted()
            .map(|secret| {
                let authority = Authority::of(secret);
                roots.add(authority.certificate()).expect("the authority has a certificate");
                let signer = roots.subjects().pop().expect("it was just added");
                let certificate = authority.sign(&self.name, self.host, self.clock.shown(), self.validity);
                let fingerprint = authority.fingerprint().to_owned();
                Paper { secret: secret.clone(), fingerprint, signer, certificate }
            })
            .collect();
        let members = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), tls::provider());
        let members = members.allow_unauthenticated().build().expect("there is an authority");
        let fingerprints: Vec<&str> = own.iter().map(|paper| paper.fingerprint.as_str()).collect();
        let client = tls::trusting(&fingerprints);
        let own = Arc::new(Shown(own));
        let mut client: ClientConfig = client.with_client_cert_resolver(Arc::clone(&own) as _);
        client.resumption = rustls::client::Resumption::disabled();
        let (nodes, connector) = (acceptor(members, Arc::clone(&own) as _), Arc::new(client).into());
        Papers { secrets: secrets.clone(), own, nodes, connector }
    }
}

impl Papers {
    /// By which secret the other side is known that has shown this.
    fn secret_of(&self, chain: &[CertificateDer<'_>]) -> Option<Secret> {
        let authority = tls::fingerprint(chain.last()?)?;
        self.own.0.iter().find(|paper| paper.fingerprint == authority).map(|paper| paper.secret.clone())
    }
}

fn acceptor(verifier: Arc<dyn ClientCertVerifier>, shown: Arc<dyn ResolvesServerCert>) -> TlsAcceptor {
    let builder = ServerConfig::builder_with_provider(tls::provider());
    let builder = builder.with_protocol_versions(&[&rustls::version::TLS13]).expect("the provider knows TLS 1.3");
    let mut config = builder.with_client_cert_verifier(verifier).with_cert_resolver(shown);
    // Nobody comes back to an old connection, and a client that looks whether one is still good finds nothing in it.
    config.send_tls13_tickets = 0;
    Arc::new(config).into()
}

/// One certificate for each secret that is accepted, the present first.
#[derive(Debug)]
struct Shown(Vec<Paper>);

impl Shown {
    /// The first that will do for the other side, or else that of the present secret.
    fn choose(&self, will_do: impl Fn(&Paper) -> bool) -> Option<Arc<CertifiedKey>> {
        let chosen = self.0.iter().find(|paper| will_do(paper)).or(self.0.first());
        chosen.map(|paper| Arc::clone(&paper.certificate))
    }
}

/// What a caller puts in the place of the listener's name, which says nothing here: the authority that it knows.
fn name_of(fingerprint: &str) -> String {
    format!("authority-{fingerprint}")
}

impl ResolvesServerCert for Shown {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        self.choose(|paper| hello.server_name() == Some(&name_of(&paper.fingerprint)))
    }
}

impl ResolvesClientCert for Shown {
    /// The listener says whom it trusts.
    fn resolve(&self, trusted: &[&[u8]], _schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.choose(|paper| trusted.contains(&paper.signer.as_ref()))
    }

    fn has_certs(&self) -> bool {
        true
    }
}

/// What the node shows now, for a server that lives as long as the node.
struct Latest(RwLock<Arc<Papers>>);

impl Latest {
    fn get(&self) -> Arc<Papers> {
        Arc::clone(&self.0.read().unwrap_or_else(PoisonError::into_inner))
    }
}

impl fmt::Debug for Latest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the certificate of the node")
    }
}

impl ResolvesServerCert for Latest {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        self.get().own.choose(|_| true)
    }
}

/// Anything that bytes go through in both directions.
trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

/// A connection between two nodes.
pub struct Connection {
    stream: Box<dyn Stream>,
    /// This node's address.
    pub(super) here: SocketAddr,
    /// What proofs on this connection are bound to.
    ends: Ends,
    /// The secret by which both sides know each other, once they do.
    pub(super) made_with: Option<Secret>,
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a connection at {}", self.here)
    }
}

/// What proofs are bound to where TLS has proved already who is there: addresses may be translated on the way.
const ANYWHERE: SocketAddr = SocketAddr::new(IpAddr::V4(std::net::Ipv4Addr::UNSPECIFIED), 0);

impl Connection {
    /// Connects to a node, as a member if there is a certificate.
    ///
    /// # Errors
    /// An I/O error, or that the peer is not a member.
    pub async fn open(address: &str, tls: Option<&Tls>) -> io::Result<Connection> {
        match tls {
            Some(tls) => {
                let papers = tls.papers.get();
                let authority = papers.own.0.first().map_or("", |paper| &paper.fingerprint);
                Connection::secure(address, &papers.connector, authority).await
            }
            None => {
                let stream = TcpStream::connect(address).await?;
                stream.set_nodelay(true)?;
                let here = stream.local_addr()?;
                let ends = Ends(here, stream.peer_addr()?);
                Ok(Connection { stream: Box::new(stream), here, ends, made_with: None })
            }
        }
    }

    /// Calls a node over TLS. One that has certificates of several authorities shows that of this one.
    pub(super) async fn secure(address: &str, connector: &TlsConnector, authority: &str) -> io::Result<Connection> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        notice_silence(&stream)?;
        let (here, there) = (stream.local_addr()?, stream.peer_addr()?);
        let name = ServerName::try_from(name_of(authority)).unwrap_or_else(|_| there.ip().into());
        let stream = connector.connect(name, stream).await.map_err(explained)?;
        Ok(Connection { stream: Box::new(stream), here, ends: Ends(ANYWHERE, ANYWHERE), made_with: None })
    }

    /// Takes a call. True when the caller is a node: it may prove that it knows the secret.
    pub(super) async fn accept(stream: TcpStream, tls: Option<&Tls>) -> io::Result<(Connection, bool)> {
        stream.set_nodelay(true)?;
        let (here, there) = (stream.local_addr()?, stream.peer_addr()?);
        let Some(tls) = tls else {
            let ends = Ends(there, here);
            return Ok((Connection { stream: Box::new(stream), here, ends, made_with: None }, true));
        };
        notice_silence(&stream)?;
        let papers = tls.papers.get();
        let stream = papers.nodes.accept(stream).await;
        let stream = stream.map_err(|error| io::Error::other(format!("{there}: {}", explained(error))))?;
        let chain = stream.get_ref().1.peer_certificates();
        let (is_node, made_with) = (chain.is_some(), chain.and_then(|chain| papers.secret_of(chain)));
        Ok((Connection { stream: Box::new(stream), here, ends: Ends(ANYWHERE, ANYWHERE), made_with }, is_node))
    }

    pub(super) fn ends(&self) -> Ends {
        self.ends
    }
}

/// A machine that has lost its power, or its network, ends no connection. So the system asks the other side for signs of life, and
/// gives up soon: a new connection works as soon as the network does, and the next life of a node is let in.
fn notice_silence(stream: &TcpStream) -> io::Result<()> {
    sockopt::set_socket_keepalive(stream, true)?;
    sockopt::set_tcp_keepidle(stream, SILENCE_LIMIT / 4)?;
    sockopt::set_tcp_keepintvl(stream, SILENCE_LIMIT / 4)?;
    sockopt::set_tcp_keepcnt(stream, 3)?;
    // What was sent and is not acknowledged counts as well; otherwise it is tried for a quarter of an hour.
    #[cfg(target_os = "linux")]
    sockopt::set_tcp_user_timeout(stream, u32::try_from(SILENCE_LIMIT.as_millis()).unwrap_or(u32::MAX))?;
    Ok(())
}

/// The other side has a certificate of another authority.
#[derive(Debug, thiserror::Error)]
#[error("its certificate was not issued by this cluster, so nothing was sent to it")]
struct Stranger;

/// Did the connection fail because the other side belongs to another cluster, or has another secret?
pub(super) fn is_stranger(error: &io::Error) -> bool {
    error.get_ref().is_some_and(|inner| inner.is::<Stranger>())
}

/// Says in words who is to blame.
fn explained(error: io::Error) -> io::Error {
    use rustls::CertificateError::{ExpiredContext, NotValidYetContext};
    let told = error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>());
    match told {
        Some(rustls::Error::InvalidCertificate(ExpiredContext { .. } | NotValidYetContext { .. })) => io::Error::other(
            "its certificate has expired or is not yet valid; check that the clocks of both machines are right",
        ),
        Some(rustls::Error::InvalidCertificate(_)) => io::Error::other(Stranger),
        _ if error.kind() == io::ErrorKind::UnexpectedEof => io::Error::new(error.kind(), "it hung up"),
        _ => error,
    }
}

impl AsyncRead for Connection {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, to: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, to).map_err(explained)
    }
}

impl AsyncWrite for Connection {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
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
    use crate::admission::{JoinToken, admit};
    use crate::authority::VALIDITY;
    use cluster_engine::Time;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    fn tls(secret: &Secret, name: &str) -> Tls {
        of(&secret.clone().into(), name)
    }

    fn of(secrets: &Secrets, name: &str) -> Tls {
        Tls::of_node(secrets, name, "10.0.0.1:3343", Clock::start(), VALIDITY).expect("an address of a network")
    }

    /// Calls `listener`; what came of it on both sides, the caller's first.
    async fn call(caller: &Tls, listener: &Tls) -> (io::Result<()>, io::Result<bool>) {
        let door = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = door.local_addr().expect("bound").to_string();
        let calls = async {
            let mut connection = Connection::open(&address, Some(caller)).await?;
            connection.write_all(b"word").await?;
            connection.flush().await?;
            connection.read_exact(&mut [0; 4]).await.map(drop)
        };
        let hears = async {
            let (stream, _) = door.accept().await?;
            let (mut connection, is_node) = Connection::accept(stream, Some(listener)).await?;
            connection.read_exact(&mut [0; 4]).await?;
            connection.write_all(b"said").await?;
            connection.shutdown().await?;
            Ok(is_node)
        };
        tokio::join!(calls, hears)
    }

    #[tokio::test]
    async fn only_nodes_of_one_cluster_talk() {
        let secret = Secret::draw();
        let (called, heard) = call(&tls(&secret, "n1"), &tls(&secret, "n2")).await;
        called.expect("the same authority");
        assert!(heard.expect("the same authority"), "it has shown a certificate");
        let (called, heard) = call(&tls(&Secret::draw(), "n1"), &tls(&secret, "n2")).await;
        let told = called.expect_err("a stranger").to_string();
        assert!(told.contains("not issued by this cluster"), "{told}");
        heard.expect_err("the caller has hung up");
        let lab = Tls::of_node(&secret.into(), "n1", "127.0.0.1:1", Clock::start(), VALIDITY);
        assert!(lab.is_none(), "a lab has none");
    }

    #[tokio::test]
    async fn nodes_talk_while_some_have_another_secret_already() {
        let (first, next) = (Secret::draw(), Secret::draw());
        let before = tls(&first, "n1");
        let between = of(&Secrets { next: Some(next.clone()), ..first.clone().into() }, "n2");
        let after = tls(&first, "n3");
        after.follow(&Secrets { former: vec![first], ..next.into() });
        for (caller, listener) in [(&before, &between), (&between, &before), (&between, &after), (&after, &between)] {
            let (called, heard) = call(caller, listener).await;
            called.expect("both know one of the secrets");
            assert!(heard.expect("both know one of the secrets"));
        }
        for (caller, listener) in [(&before, &after), (&after, &before)] {
            assert!(is_stranger(&call(caller, listener).await.0.expect_err("the first one is refused")));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_certificate_is_made_anew_long_before_its_end() {
        let node = tls(&Secret::draw(), "n1");
        let shown = || node.papers.get().own.0[0].certificate.cert[0].clone();
        let first = shown();
        let renewing = tokio::spawn(node.clone().renew());
        tokio::time::sleep(VALIDITY / RENEWALS + Duration::from_secs(1)).await;
        assert_ne!(shown(), first);
        renewing.abort();
    }

    #[tokio::test]
    async fn a_join_token_is_worth_the_secret() {
        let secret = Secret::draw();
        let door = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let member = door.local_addr().expect("bound");
        let listener = tls(&secret, "n1");
        let redeem = async |from: &Secret, at: u64| {
            let token = JoinToken::new(from, vec![member], Time(0), Duration::from_secs(60));
            let admits = async {
                let (stream, _) = door.accept().await?;
                let (connection, is_node) = Connection::accept(stream, Some(&listener)).await?;
                assert!(!is_node, "a newcomer has no certificate");
                admit(connection, &secret, Time(at)).await
            };
            tokio::join!(token.redeem(), admits).0
        };
        assert_eq!(redeem(&secret, 59_000).await.expect("good"), secret);
        assert!(redeem(&secret, 60_000).await.expect_err("late").contains("it has expired"));
        let told = redeem(&Secret::draw(), 0).await.expect_err("of another cluster");
        assert!(told.contains("not issued by this cluster"), "{told}");
    }
}
