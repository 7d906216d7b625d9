//! The cluster secret. Knowing it proves membership, and other keys are derived from it.

use std::fmt;

use hmac::{Hmac, KeyInit, Mac};
use serde::{Deserialize, Serialize};
use sha2::Sha256;

/// The environment variable that can pass the cluster secret to a service.
pub const SECRET_VARIABLE: &str = "CLUSTER_SECRET";

/// The longest secret, in bytes.
const MAX_SECRET_BYTES: usize = 256;

/// The cluster secret. It never appears in messages or printed output.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Secret(String);

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(..)")
    }
}

impl Secret {
    /// Generates a new cluster's secret.
    #[must_use]
    pub fn generate() -> Secret {
        Secret(wolfden_os::random::token())
    }

    /// Parses a secret, allowing a trailing newline; `None` if invalid.
    #[must_use]
    pub fn parse(text: &str) -> Option<Secret> {
        let text = text.trim();
        (!text.is_empty() && text.len() <= MAX_SECRET_BYTES).then(|| Secret(text.to_owned()))
    }

    /// The text, for passing to a child process.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Derives 32 bytes from the secret for one purpose (HMAC-SHA-256).
    #[must_use]
    pub(crate) fn derive(&self, purpose: &str) -> [u8; 32] {
        self.keyed_mac(purpose).finalize().into_bytes().into()
    }

    /// Checks in constant time that `tag` was derived from this secret for this purpose.
    #[must_use]
    pub(crate) fn verify(&self, purpose: &str, tag: &[u8; 32]) -> bool {
        self.keyed_mac(purpose).verify_slice(tag).is_ok()
    }

    /// A fingerprint that identifies the secret without revealing it.
    #[must_use]
    pub fn fingerprint(&self) -> String {
        hex::encode(&self.derive("mark")[..16])
    }

    fn keyed_mac(&self, purpose: &str) -> Hmac<Sha256> {
        let mut mac = Hmac::<Sha256>::new_from_slice(self.0.as_bytes())
            .expect("HMAC takes a key of any length");
        mac.update(purpose.as_bytes());
        mac
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secret_is_validated_and_redacted_in_debug() {
        let secret = Secret::parse(" 0123\n").expect("a secret");
        assert_eq!((secret.as_str(), format!("{secret:?}").as_str()), ("0123", "Secret(..)"));
        assert_eq!(Secret::parse(" \n"), None);
        assert_eq!(Secret::parse(&"x".repeat(MAX_SECRET_BYTES + 1)), None);
    }
}
