//! The certificate authority that signs a networked cluster's node certificates.
//!
//! Its key is derived from the cluster secret, which every member has. So each node signs its own certificate, any node
//! can admit another, and losing the first node loses nothing. Anyone able to forge a certificate already has the
//! secret, and thus full access. The CA certificate is regenerated on demand, always with the same key and name.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use cluster_engine::Time;
use p256::pkcs8::EncodePrivateKey;
use rcgen::{
    BasicConstraints, Certificate, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, date_time_ymd,
};
use resapi_sys_mock::access::tls;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;

use super::secret::Secret;

/// How long a node's certificate is valid. A new one is issued at each start.
pub const VALIDITY: Duration = Duration::from_secs(90 * 24 * 3600);
/// So much earlier a certificate is good already: the clocks of machines differ.
const CLOCKS_APART: Duration = Duration::from_secs(24 * 3600);

/// The certificate authority of a cluster.
pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
    certificate: Certificate,
    fingerprint: String,
}

impl Authority {
    /// Derives the authority from the secret of the cluster.
    #[must_use]
    pub fn of(secret: &Secret) -> Authority {
        let key = key(secret);
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        // Browsers tell authorities apart by their names.
        let mark =
            secret.made_of("name of the authority")[..4].iter().map(|byte| format!("{byte:02x}")).collect::<String>();
        params.distinguished_name.remove(DnType::CommonName);
        params.distinguished_name.push(DnType::CommonName, format!("Wolfden cluster authority {mark}"));
        let certificate = params.self_signed(&key).expect("these parameters make a certificate");
        let fingerprint = tls::fingerprint(certificate.der()).expect("it was just made");
        Authority { issuer: Issuer::new(params, key), certificate, fingerprint }
    }

    /// The fingerprint by which clients recognize the authority.
    #[must_use]
    pub fn fingerprint(&self) -> &str {
        &self.fingerprint
    }

    /// Its certificate, for browsers and other programs.
    #[must_use]
    pub fn pem(&self) -> String {
        self.certificate.pem()
    }

    /// Its certificate, for comparing.
    pub(super) fn certificate(&self) -> CertificateDer<'static> {
        self.certificate.der().clone()
    }

    /// A new key with a certificate for a node, good from `now` on.
    pub(super) fn sign(&self, node: &str, host: IpAddr, now: Time, validity: Duration) -> Arc<CertifiedKey> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).expect("the system gives random numbers");
        let mut params = CertificateParams::new(vec![host.to_string()]).expect("an address is a name");
        params.distinguished_name.remove(DnType::CommonName);
        params.distinguished_name.push(DnType::CommonName, node);
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        let now = date_time_ymd(1970, 1, 1) + Duration::from_millis(now.0);
        (params.not_before, params.not_after) = (now - CLOCKS_APART, now + validity);
        let certificate = params.signed_by(&key, &self.issuer).expect("these parameters make a certificate");
        let chain = vec![certificate.der().clone(), self.certificate()];
        let key = PrivateKeyDer::try_from(key.serialize_der()).expect("it was just written");
        let key = tls::provider().key_provider.load_private_key(key).expect("the provider knows the kind of key");
        Arc::new(CertifiedKey::new(chain, key))
    }
}

fn key(secret: &Secret) -> KeyPair {
    // Nearly every number is a key; the next attempt follows as surely from the secret as the first.
    let numbers = (0..=u8::MAX).map(|attempt| secret.made_of(&format!("key of the authority {attempt}")));
    let key = numbers.into_iter().find_map(|number| p256::SecretKey::from_slice(&number).ok());
    let written = key.expect("one of 256 numbers is a key").to_pkcs8_der().expect("a key can be written");
    KeyPair::try_from(written.as_bytes()).expect("it was just written")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_member_makes_the_same_authority() {
        let secret = Secret::draw();
        let (one, other) = (Authority::of(&secret), Authority::of(&secret));
        assert_eq!(one.fingerprint(), other.fingerprint());
        assert_ne!(one.fingerprint(), Authority::of(&Secret::draw()).fingerprint());
        assert!(one.pem().starts_with("-----BEGIN CERTIFICATE-----"));
    }
}
