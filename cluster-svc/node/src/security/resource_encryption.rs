//! Resource library secrets (ClusterEncrypt): encrypted on one node, readable on any other, even
//! after a failover.
//!
//! There is one key per resource and library-chosen key name. Keys are derived from the cluster
//! secret, which every member has in an owner-only file, so none is ever stored or sent. Ciphertext
//! can safely be kept in the cluster registry, exports and checkpoints. It is not protected from
//! clients with write access: they can ask any node to decrypt it, as the library does.

use chacha20poly1305::aead::{Aead, Generate};
use chacha20poly1305::{KeyInit, XChaCha20Poly1305, XNonce};
use hmac::{Hmac, Mac};
use sha2::Sha256;
use tokio::sync::watch;
use wolfden_api::Guid;

use super::cluster_secret::Secret;
use super::secret_rotation::Secrets;

/// The first byte of every ciphertext: its format version.
const VERSION: u8 = 1;
/// The length of the nonce that follows it.
const NONCE_BYTES: usize = 24;

/// Encrypts and decrypts for the resources of one cluster.
pub struct ResourceCipher(watch::Receiver<Secrets>);

impl ResourceCipher {
    /// A cipher for the cluster with this fixed secret.
    #[must_use]
    pub fn new(secret: Secret) -> ResourceCipher {
        ResourceCipher(watch::channel(secret.into()).1)
    }

    /// A cipher that follows secret rotations: data encrypted with a previous secret can still be
    /// read.
    pub(crate) fn with_rotation(secrets: watch::Receiver<Secrets>) -> ResourceCipher {
        ResourceCipher(secrets)
    }

    /// Encrypts data under the key for this resource and key name.
    ///
    /// # Panics
    /// When there are more than 256 GiB, which no message holds.
    #[must_use]
    pub fn encrypt(&self, resource: Guid, key: &str, plaintext: &[u8]) -> Vec<u8> {
        encrypt(&derive_key(&self.0.borrow().current, resource, key), plaintext)
    }

    /// Decrypts data of a resource. `None` if the data was encrypted for another resource, key or
    /// cluster, or modified.
    #[must_use]
    pub fn decrypt(&self, resource: Guid, key: &str, ciphertext: &[u8]) -> Option<Vec<u8>> {
        self.0
            .borrow()
            .all()
            .find_map(|secret| decrypt(&derive_key(secret, resource, key), ciphertext))
    }
}

fn derive_key(secret: &Secret, resource: Guid, key: &str) -> [u8; 32] {
    let secret = secret.as_str().as_bytes();
    let mut mac =
        <Hmac<Sha256> as KeyInit>::new_from_slice(secret).expect("HMAC takes keys of any length");
    mac.update(b"what a resource keeps secret");
    mac.update(&resource.0.to_le_bytes());
    mac.update(key.as_bytes());
    mac.finalize().into_bytes().into()
}

/// Encrypts with XChaCha20-Poly1305 and a random nonce. The output is version, nonce, ciphertext.
pub(super) fn encrypt(key: &[u8; 32], plaintext: &[u8]) -> Vec<u8> {
    let nonce = XNonce::generate();
    let ciphertext =
        XChaCha20Poly1305::new(key.into()).encrypt(&nonce, plaintext).expect("it is not too long");
    [&[VERSION], nonce.as_slice(), &ciphertext].concat()
}

/// Decrypts `ciphertext`. `None` if it was encrypted with another key, or modified.
pub(super) fn decrypt(key: &[u8; 32], ciphertext: &[u8]) -> Option<Vec<u8>> {
    let (nonce, ciphertext) =
        ciphertext.strip_prefix(&[VERSION])?.split_first_chunk::<NONCE_BYTES>()?;
    XChaCha20Poly1305::new(key.into()).decrypt(&XNonce::from(*nonce), ciphertext).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const RESOURCE: Guid = Guid(7);

    #[test]
    fn decryption_needs_the_same_secret_resource_and_key() {
        let secret = Secret::generate();
        let (first_node, second_node) =
            (ResourceCipher::new(secret.clone()), ResourceCipher::new(secret));
        let ciphertext = first_node.encrypt(RESOURCE, "Main", b"open sesame");
        assert!(!ciphertext.windows(4).any(|part| part == b"open"), "{ciphertext:?}");
        assert_eq!(
            second_node.decrypt(RESOURCE, "Main", &ciphertext).as_deref(),
            Some(&b"open sesame"[..])
        );
        assert_ne!(
            first_node.encrypt(RESOURCE, "Main", b"open sesame"),
            ciphertext,
            "each encryption uses a new nonce"
        );
        assert_eq!(second_node.decrypt(Guid(8), "Main", &ciphertext), None);
        assert_eq!(second_node.decrypt(RESOURCE, "Other", &ciphertext), None);
        assert_eq!(
            ResourceCipher::new(Secret::generate()).decrypt(RESOURCE, "Main", &ciphertext),
            None
        );
    }

    #[test]
    fn old_ciphertext_is_readable_after_rotation() {
        let (first, next) = (Secret::generate(), Secret::generate());
        let ciphertext =
            ResourceCipher::new(first.clone()).encrypt(RESOURCE, "Main", b"open sesame");
        let secrets = Secrets { current: next.clone(), next: None, previous: vec![first.clone()] };
        let cipher = ResourceCipher::with_rotation(watch::channel(secrets).1);
        assert_eq!(
            cipher.decrypt(RESOURCE, "Main", &ciphertext).as_deref(),
            Some(&b"open sesame"[..])
        );
        let ciphertext = cipher.encrypt(RESOURCE, "Main", b"new");
        assert_eq!(
            ResourceCipher::new(first).decrypt(RESOURCE, "Main", &ciphertext),
            None,
            "the retired secret does not decrypt new data"
        );
        assert_eq!(
            ResourceCipher::new(next).decrypt(RESOURCE, "Main", &ciphertext).as_deref(),
            Some(&b"new"[..])
        );
    }

    #[test]
    fn tampered_or_truncated_ciphertext_is_rejected() {
        let cipher = ResourceCipher::new(Secret::generate());
        let ciphertext = cipher.encrypt(RESOURCE, "", b"1");
        for offset in 0..ciphertext.len() {
            let mut changed = ciphertext.clone();
            changed[offset] ^= 1;
            assert_eq!(cipher.decrypt(RESOURCE, "", &changed), None, "byte {offset}");
            assert_eq!(cipher.decrypt(RESOURCE, "", &ciphertext[..offset]), None, "{offset} bytes");
        }
    }
}
