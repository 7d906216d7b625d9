//! TLS connections to nodes and labs, on this computer as on others, with no certificates to
//! install.
//!
//! All node certificates are signed by the cluster's CA, whose fingerprint is part of every token.
//! A node sends the CA certificate along with its own; if the CA does not match, the connection is
//! closed before any data is sent. Any node can represent the cluster, so names in certificates are
//! not checked.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, ClientConnection, ConfigBuilder, DigitallySignedStruct, Error,
    RootCertStore, SignatureScheme, StreamOwned,
};
use sha2::{Digest, Sha256};

use crate::token::TOKEN_PREFIX;

/// Length of a fingerprint in hex digits (128 bits).
const FINGERPRINT_CHARS: usize = 32;
/// The prefix of a node's network address.
pub const SCHEME: &str = "https://";

/// The fingerprint of an authority's public key, so its certificate can be reissued. `None` if the
/// input is not a certificate.
pub fn fingerprint(authority: &CertificateDer<'_>) -> Option<String> {
    let mut roots = RootCertStore::empty();
    roots.add(authority.clone().into_owned()).ok()?;
    let mut text =
        hex::encode(Sha256::digest(roots.roots.first()?.subject_public_key_info.as_ref()));
    text.truncate(FINGERPRINT_CHARS);
    Some(text)
}

/// A token for the cluster with this authority. `secret` is alphanumeric.
pub fn format_token(fingerprint: &str, secret: &str) -> String {
    format!("{TOKEN_PREFIX}{fingerprint}-{secret}")
}

/// The authority that a token names; `None` if the text is not the token of any cluster.
pub fn token_fingerprint(token: &str) -> Option<&str> {
    let (fingerprint, _) = token.strip_prefix(TOKEN_PREFIX)?.split_once('-')?;
    (fingerprint.len() == FINGERPRINT_CHARS).then_some(fingerprint)
}

/// The start of the URLs with which `token` is sent to `address`: `https://host:port`, whatever
/// scheme the address has. If `token` names no authority, it is not a real credential, and the
/// address keeps its scheme.
pub fn base_url(address: &str, token: &str) -> String {
    match token_fingerprint(token) {
        Some(_) => format!("{SCHEME}{}", crate::http::authority(address)),
        None => address.trim_end_matches('/').to_owned(),
    }
}

/// Whether `error`, or one of its causes, is that the server has no certificate from the token's
/// authority.
pub fn is_foreign_server(error: &(dyn std::error::Error + 'static)) -> bool {
    if let Some(error) = error.downcast_ref::<Error>() {
        return matches!(
            error,
            Error::InvalidCertificate(
                CertificateError::UnknownIssuer | CertificateError::BadSignature
            )
        );
    }

    // The `source` of an I/O error skips the error that it wraps.
    match error.downcast_ref::<io::Error>().and_then(io::Error::get_ref) {
        Some(inner) => is_foreign_server(inner),
        None => error.source().is_some_and(is_foreign_server),
    }
}

/// The error message for when [`is_foreign_server`] is true.
pub(crate) fn foreign_server_message(address: &str) -> String {
    format!(
        "The server at {address} does not match this token's cluster, so nothing was sent to it. \
         The token may have been replaced or may belong to another cluster. Unset CLUSTER_TOKEN, \
         or set it to the output of `cluster token` on a node."
    )
}

/// The crypto provider for all TLS connections.
#[expect(
    deprecated,
    reason = "the other provider, which resists quantum computers, does not build for all our \
              targets"
)]
pub fn provider() -> Arc<CryptoProvider> {
    let mut provider = rustls::crypto::ring::default_provider();
    // P-384 makes a handshake several times as expensive, and a server that has it always asks for it.
    provider.kx_groups.retain(|group| group.name() != rustls::NamedGroup::secp384r1);
    Arc::new(provider)
}

/// Client configuration that trusts nodes certified by this authority and presents no certificate.
pub fn client_config(fingerprint: &str) -> ClientConfig {
    client_config_builder(&[fingerprint]).with_no_client_auth()
}

/// As [`client_config`], for a client that presents a certificate. Any one of these authorities is
/// trusted.
pub fn client_config_builder(
    fingerprints: &[&str],
) -> ConfigBuilder<ClientConfig, rustls::client::WantsClientCert> {
    let provider = provider();
    let fingerprints = fingerprints.iter().map(|&fingerprint| fingerprint.to_owned()).collect();
    let verifier = PinnedCaVerifier { fingerprints, provider: Arc::clone(&provider) };
    let builder = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13]);
    builder
        .expect("the provider knows TLS 1.3")
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
}

/// Accepts every certificate that one of these authorities has signed.
#[derive(Debug)]
struct PinnedCaVerifier {
    fingerprints: Vec<String>,
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for PinnedCaVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let is_trusted = |other: &&CertificateDer<'_>| {
            fingerprint(other).is_some_and(|candidate| self.fingerprints.contains(&candidate))
        };
        let authority = intermediates.iter().find(is_trusted);
        let authority =
            authority.ok_or(Error::InvalidCertificate(CertificateError::UnknownIssuer))?;
        let mut roots = RootCertStore::empty();
        roots.add(authority.clone().into_owned())?;

        let certificate = ParsedCertificate::try_from(certificate)?;
        let algorithms = self.provider.signature_verification_algorithms.all;
        verify_server_cert_signed_by_trust_anchor(
            &certificate,
            &roots,
            intermediates,
            now,
            algorithms,
        )?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(
            message,
            certificate,
            signature,
            &self.provider.signature_verification_algorithms,
        )
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(
            message,
            certificate,
            signature,
            &self.provider.signature_verification_algorithms,
        )
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

/// A TLS connection to a node or lab of the cluster that a token names.
pub struct Connection(Box<StreamOwned<ClientConnection, TcpStream>>);

impl Connection {
    /// Completes the TLS handshake; the peer must be certified by this authority.
    ///
    /// # Errors
    /// If it is not, or the connection breaks.
    pub fn secure(mut socket: TcpStream, authority: &str) -> io::Result<Connection> {
        let name = socket.peer_addr()?.ip().into();
        let mut tls = ClientConnection::new(Arc::new(client_config(authority)), name)
            .map_err(io::Error::other)?;
        while tls.is_handshaking() {
            tls.complete_io(&mut socket)?;
        }
        Ok(Connection(Box::new(StreamOwned::new(tls, socket))))
    }

    /// The underlying socket, for setting timeouts.
    pub fn socket(&self) -> &TcpStream {
        &self.0.sock
    }

    /// The SHA-256 of the server's public key (its SubjectPublicKeyInfo), by which other programs
    /// can pin it.
    pub fn server_key_digest(&self) -> Option<[u8; 32]> {
        let certificate =
            ParsedCertificate::try_from(self.0.conn.peer_certificates()?.first()?).ok()?;
        Some(Sha256::digest(certificate.subject_public_key_info().as_ref()).into())
    }
}

impl Read for Connection {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer)
    }
}

impl Write for Connection {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}
