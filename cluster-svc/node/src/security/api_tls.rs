//! The TLS side of a client endpoint: a certificate for its address, from the authority that the
//! cluster token names.

use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};

use rustls::server::{ClientHello, ResolvesServerCert, WebPkiClientVerifier};
use rustls::sign::CertifiedKey;
use tokio_rustls::TlsAcceptor;
use wolfden_api::Time;

use super::api_token::TokenWatch;
use super::certificate_authority::{CertificateAuthority, VALIDITY};
use super::cluster_secret::Secret;
use super::tls::{self, RENEWALS_PER_VALIDITY};
use crate::clock::Clock;

/// The acceptor of an endpoint at `address`, whose clients present a token and no certificate. Its
/// certificate follows rotations of the token, and is renewed long before it expires.
#[must_use]
pub fn acceptor(tokens: TokenWatch, address: IpAddr) -> TlsAcceptor {
    let resolver = EndpointCertificate { tokens, address, issued: Mutex::default() };
    tls::acceptor(WebPkiClientVerifier::no_client_auth(), Arc::new(resolver))
}

/// Issues an endpoint's certificate when a client needs one.
#[derive(Debug)]
struct EndpointCertificate {
    tokens: TokenWatch,
    address: IpAddr,
    /// The last certificate, with the secret of its authority and the time of issue.
    issued: Mutex<Option<(Secret, Time, Arc<CertifiedKey>)>>,
}

impl ResolvesServerCert for EndpointCertificate {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let secret = self.tokens.borrow().secret.clone();
        let now = Clock::start().wall_time();
        let is_recent = |at: Time| {
            u128::from(now.0.abs_diff(at.0)) < (VALIDITY / RENEWALS_PER_VALIDITY).as_millis()
        };

        let mut issued = self.issued.lock().unwrap_or_else(PoisonError::into_inner);
        if !issued.as_ref().is_some_and(|(issuer, at, _)| *issuer == secret && is_recent(*at)) {
            let authority = CertificateAuthority::from_secret(&secret);
            *issued = Some((
                secret,
                now,
                authority.issue_certificate("Wolfden", self.address, now, VALIDITY),
            ));
        }
        issued.as_ref().map(|(_, _, certificate)| Arc::clone(certificate))
    }
}
