//! The certificate authority that signs the certificates of a cluster's nodes and client endpoints.
//!
//! Its key is derived from the cluster secret, which every member has. So each node signs its own
//! certificate, any node can admit another, and losing the first node loses nothing. Anyone able to
//! forge a certificate already has the secret, and thus full access. The CA certificate is
//! regenerated on demand, always with the same key and name.
//!
//! Whoever has had the secret can sign for ever, so each CA certificate that leaves this process
//! expires and has name constraints (RFC 5280, 4.2.1.10): a browser that imports it trusts it for
//! the listed addresses, and for no host name.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use p256::pkcs8::EncodePrivateKey;
use rcgen::{
    BasicConstraints, Certificate, CertificateParams, CidrSubnet, DnType, ExtendedKeyUsagePurpose,
    GeneralSubtree, IsCa, Issuer, KeyPair, KeyUsagePurpose, NameConstraints,
    PKCS_ECDSA_P256_SHA256, SerialNumber, date_time_ymd,
};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use wolfden_api::Time;
use wolfden_client::tls;

use super::cluster_secret::Secret;

/// How long a node's certificate is valid. A new one is issued at each start.
pub const VALIDITY: Duration = Duration::from_secs(90 * 24 * 3600);
/// How long a copy of [`FILE_NAME`] is valid.
pub const EXPORT_VALIDITY: Duration = Duration::from_secs(365 * 24 * 3600);
/// The CA certificate for browsers and other programs, in the folder of a node on a network or of a
/// lab.
pub const FILE_NAME: &str = "authority.pem";
/// A domain that cannot exist (RFC 6761). Permitting only it forbids all real host names and mail
/// addresses.
const NO_DOMAIN: &str = "invalid";
/// Certificates are backdated by this much, because the clocks of machines differ.
const MAX_CLOCK_SKEW: Duration = Duration::from_secs(24 * 3600);

/// The certificate authority of a cluster.
pub struct CertificateAuthority {
    issuer: Issuer<'static, KeyPair>,
    /// What all its certificates have in common.
    params: CertificateParams,
    trust_anchor: Certificate,
    fingerprint: String,
}

impl CertificateAuthority {
    /// Derives the authority from the secret of the cluster.
    #[must_use]
    pub fn from_secret(secret: &Secret) -> CertificateAuthority {
        let key = derive_key(secret);
        let mut params = CertificateParams::default();
        // A path length of 0 forbids intermediate authorities.
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        // Browsers tell authorities apart by their names.
        let name_suffix = hex::encode(&secret.derive("name of the authority")[..4]);
        params.distinguished_name.remove(DnType::CommonName);
        params
            .distinguished_name
            .push(DnType::CommonName, format!("Wolfden cluster authority {name_suffix}"));

        let certificate = params.self_signed(&key).expect("these parameters make a certificate");
        let fingerprint = tls::fingerprint(certificate.der()).expect("it was just made");
        CertificateAuthority {
            issuer: Issuer::new(params.clone(), key),
            params,
            trust_anchor: certificate,
            fingerprint,
        }
    }

    /// The fingerprint by which clients recognize the authority.
    #[must_use]
    pub fn fingerprint(&self) -> &str {
        &self.fingerprint
    }

    /// The CA certificate as PEM, for browsers and other programs. It vouches for servers at
    /// `addresses` only, for [`EXPORT_VALIDITY`] from `now`.
    #[must_use]
    pub fn pem(&self, addresses: &[IpAddr], now: Time) -> String {
        self.constrained_certificate(addresses, now, EXPORT_VALIDITY).pem()
    }

    /// The CA certificate without limits, against which a node verifies other nodes. It is never
    /// sent or stored.
    pub(super) fn trust_anchor(&self) -> CertificateDer<'static> {
        self.trust_anchor.der().clone()
    }

    /// Creates a self-signed CA certificate that vouches only for servers at `addresses`, and for
    /// no host name.
    fn constrained_certificate(
        &self,
        addresses: &[IpAddr],
        now: Time,
        validity: Duration,
    ) -> Certificate {
        let subtree = |address: &IpAddr| {
            GeneralSubtree::IpAddress(CidrSubnet::from_addr_prefix(
                *address,
                if address.is_ipv4() { 32 } else { 128 },
            ))
        };
        // A kind of name that is not listed would be unconstrained, so each kind gets at least one
        // entry, even if no real server can match it.
        let no_address = [IpAddr::from([0, 0, 0, 0])];
        let addresses = if addresses.is_empty() { &no_address[..] } else { addresses };
        let domains = [
            GeneralSubtree::DnsName(NO_DOMAIN.into()),
            GeneralSubtree::Rfc822Name(NO_DOMAIN.into()),
        ];

        let mut params = self.params.clone();
        params.name_constraints = Some(NameConstraints {
            permitted_subtrees: addresses.iter().map(subtree).chain(domains).collect(),
            excluded_subtrees: Vec::new(),
        });
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        // Browsers refuse a second certificate with the same issuer and serial number.
        params.serial_number = Some(SerialNumber::from_slice(&wolfden_os::random::bytes::<16>()));
        set_validity(&mut params, now, validity);
        params.self_signed(self.issuer.key()).expect("these parameters make a certificate")
    }

    /// Generates a key and a certificate for a node, valid from `now`.
    pub(super) fn issue_certificate(
        &self,
        node: &str,
        host: IpAddr,
        now: Time,
        validity: Duration,
    ) -> Arc<CertifiedKey> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)
            .expect("the system gives random numbers");
        let mut params = CertificateParams::new(vec![host.to_string()])
            .expect("an IP address is a valid subject name");
        params.distinguished_name.remove(DnType::CommonName);
        params.distinguished_name.push(DnType::CommonName, node);
        params.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        params.use_authority_key_identifier_extension = true;
        set_validity(&mut params, now, validity);

        let certificate =
            params.signed_by(&key, &self.issuer).expect("these parameters make a certificate");
        let chain = vec![
            certificate.der().clone(),
            self.constrained_certificate(&[host], now, validity).der().clone(),
        ];

        let key = PrivateKeyDer::try_from(key.serialize_der()).expect("it was just written");
        let key = tls::provider()
            .key_provider
            .load_private_key(key)
            .expect("the provider knows the kind of key");
        Arc::new(CertifiedKey::new(chain, key))
    }
}

fn set_validity(params: &mut CertificateParams, now: Time, validity: Duration) {
    let now = date_time_ymd(1970, 1, 1) + Duration::from_millis(now.0);
    params.not_before = now - MAX_CLOCK_SKEW;
    params.not_after = now + validity;
}

fn derive_key(secret: &Secret) -> KeyPair {
    // Nearly every 256-bit number is a valid P-256 key; further attempts are derived from the
    // secret too.
    let candidates =
        (0..=u8::MAX).map(|attempt| secret.derive(&format!("key of the authority {attempt}")));
    let key =
        candidates.into_iter().find_map(|candidate| p256::SecretKey::from_slice(&candidate).ok());
    let pkcs8 = key
        .expect("one of 256 candidates is a valid key")
        .to_pkcs8_der()
        .expect("a key can be written");
    KeyPair::try_from(pkcs8.as_bytes()).expect("it was just written")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// OpenSSL stands for the browser: it is given the exported file, and certificates signed with
    /// the authority's key.
    #[wolfden_test_requirements::requires(openssl)]
    #[test]
    fn exported_authority_vouches_only_for_its_addresses_and_for_a_year() {
        let authority = CertificateAuthority::from_secret(&Secret::generate());
        let folder = tempfile::tempdir().expect("a folder");
        let (now_s, day_s) = (1_800_000_000, 24 * 3600);
        let exported =
            authority.pem(&["10.0.0.1".parse().expect("an address")], Time(now_s * 1000));
        std::fs::write(folder.path().join("ca"), exported).expect("written");
        std::fs::write(folder.path().join("unlimited"), authority.trust_anchor.pem())
            .expect("written");
        let verify = |name: &str, after_days: u64| {
            let params = CertificateParams::new(vec![name.to_owned()]).expect("a name");
            let forged = params
                .signed_by(&KeyPair::generate().expect("a key"), &authority.issuer)
                .expect("signed");
            std::fs::write(folder.path().join("forged"), forged.pem()).expect("written");
            let at = (now_s + after_days * day_s).to_string();
            let args =
                ["verify", "-CAfile", "ca", "-untrusted", "unlimited", "-attime", &at, "forged"];
            let output = std::process::Command::new("openssl")
                .args(args)
                .current_dir(folder.path())
                .output();
            let output = output.expect("openssl is installed");
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
        };
        assert_eq!(verify("10.0.0.1", 364), "forged: OK\n");
        assert!(verify("10.0.0.1", 366).contains("certificate has expired"));
        for name in ["bank.example", "localhost", "10.0.0.2", "127.0.0.1", "2001:db8::1"] {
            let text = verify(name, 0);
            assert!(text.contains("permitted subtree violation"), "{name}: {text}");
        }
    }

    #[test]
    fn same_secret_derives_the_same_authority() {
        let secret = Secret::generate();
        let (one, other) = (
            CertificateAuthority::from_secret(&secret),
            CertificateAuthority::from_secret(&secret),
        );
        assert_eq!(one.fingerprint(), other.fingerprint());
        assert_ne!(
            one.fingerprint(),
            CertificateAuthority::from_secret(&Secret::generate()).fingerprint()
        );
        assert!(one.pem(&[], Time(0)).starts_with("-----BEGIN CERTIFICATE-----"));
    }
}
