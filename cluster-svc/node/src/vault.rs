//! Resource library secrets (ClusterEncrypt): encrypted on one node, readable on any other, even after a failover.
//!
//! There is one key per resource and library-chosen key name. Keys are derived from the cluster secret, which every
//! member has in an owner-only file, so none is ever stored or sent. Ciphertext can safely be kept in the cluster
//! registry, exports and checkpoints. It is not protected from clients with write access: they can ask any node to
//! decrypt it, as the library does.

use chacha20poly1305::aead::{Aead, Generate};
use chacha20poly1305::{KeyInit, XChaCha20Poly1305, XNonce};
use cluster_engine::Guid;
use hmac::{Hmac, Mac};
use sha2::Sha256;
use tokio::sync::watch;

use super::secret::Secret;
use super::secrets::Secrets;

/// The first byte of everything encrypted: how it was done.
const VERSION: u8 = 1;
/// Bytes of the number that follows it and is never used again.
const NONCE_BYTES: usize = 24;

/// Encrypts and decrypts for the resources of one cluster.
pub struct Vault(watch::Receiver<Secrets>);

impl Vault {
    /// The vault of the cluster with this secret.
    #[must_use]
    pub fn new(secret: Secret) -> Vault {
        Vault(watch::channel(secret.into()).1)
    }

    /// The vault of a cluster that may get another secret: what was encrypted with a former one can still be read.
    pub(super) fn following(secrets: watch::Receiver<Secrets>) -> Vault {
        Vault(secrets)
    }

    /// Encrypts what belongs to a resource.
    ///
    /// # Panics
    /// When there are more than 256 GiB, which no message holds.
    #[must_use]
    pub fn lock(&self, resource: Guid, key: &str, open: &[u8]) -> Vec<u8> {
        encrypt(&key_of(&self.0.borrow().present, resource, key), open)
    }

    /// Decrypts it. `None`: it was encrypted for another resource, key or cluster, or modified.
    #[must_use]
    pub fn unlock(&self, resource: Guid, key: &str, locked: &[u8]) -> Option<Vec<u8>> {
        self.0.borrow().all().find_map(|secret| decrypt(&key_of(secret, resource, key), locked))
    }
}

fn key_of(secret: &Secret, resource: Guid, key: &str) -> [u8; 32] {
    let secret = secret.text().as_bytes();
    let mut mac = <Hmac<Sha256> as KeyInit>::new_from_slice(secret).expect("HMAC takes keys of any length");
    mac.update(b"what a resource keeps secret");
    mac.update(&resource.0.to_le_bytes());
    mac.update(key.as_bytes());
    mac.finalize().into_bytes().into()
}

/// The same text never looks the same twice.
pub(super) fn encrypt(key: &[u8; 32], open: &[u8]) -> Vec<u8> {
    let nonce = XNonce::generate();
    let locked = XChaCha20Poly1305::new(key.into()).encrypt(&nonce, open).expect("it is not too long");
    [&[VERSION], nonce.as_slice(), &locked].concat()
}

/// `None`: it was encrypted with another key, or changed.
pub(super) fn decrypt(key: &[u8; 32], locked: &[u8]) -> Option<Vec<u8>> {
    let (nonce, locked) = locked.strip_prefix(&[VERSION])?.split_first_chunk::<NONCE_BYTES>()?;
    XChaCha20Poly1305::new(key.into()).decrypt(&XNonce::from(*nonce), locked).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const RESOURCE: Guid = Guid(7);

    #[test]
    fn every_member_reads_what_one_has_encrypted_and_nobody_else() {
        let secret = Secret::draw();
        let (here, there) = (Vault::new(secret.clone()), Vault::new(secret));
        let locked = here.lock(RESOURCE, "Main", b"open sesame");
        assert!(!locked.windows(4).any(|part| part == b"open"), "{locked:?}");
        assert_eq!(there.unlock(RESOURCE, "Main", &locked).as_deref(), Some(&b"open sesame"[..]));
        assert_ne!(here.lock(RESOURCE, "Main", b"open sesame"), locked, "the same text never looks the same");
        assert_eq!(there.unlock(Guid(8), "Main", &locked), None);
        assert_eq!(there.unlock(RESOURCE, "Other", &locked), None);
        assert_eq!(Vault::new(Secret::draw()).unlock(RESOURCE, "Main", &locked), None);
    }

    #[test]
    fn what_was_encrypted_before_the_cluster_got_another_secret_is_read() {
        let (first, next) = (Secret::draw(), Secret::draw());
        let locked = Vault::new(first.clone()).lock(RESOURCE, "Main", b"open sesame");
        let secrets = Secrets { present: next.clone(), next: None, former: vec![first.clone()] };
        let vault = Vault::following(watch::channel(secrets).1);
        assert_eq!(vault.unlock(RESOURCE, "Main", &locked).as_deref(), Some(&b"open sesame"[..]));
        let locked = vault.lock(RESOURCE, "Main", b"new");
        assert_eq!(Vault::new(first).unlock(RESOURCE, "Main", &locked), None, "an evicted machine does not read it");
        assert_eq!(Vault::new(next).unlock(RESOURCE, "Main", &locked).as_deref(), Some(&b"new"[..]));
    }

    #[test]
    fn what_was_changed_or_cut_is_not_decrypted() {
        let vault = Vault::new(Secret::draw());
        let locked = vault.lock(RESOURCE, "", b"1");
        for at in 0..locked.len() {
            let mut changed = locked.clone();
            changed[at] ^= 1;
            assert_eq!(vault.unlock(RESOURCE, "", &changed), None, "byte {at}");
            assert_eq!(vault.unlock(RESOURCE, "", &locked[..at]), None, "{at} bytes");
        }
    }
}
