//! Cryptographically secure random values, for secrets, nonces and tie breakers. Ids of objects are
//! UUIDs instead.
//!
//! Every function panics if the operating system has no random number generator: no fallback would
//! be safe.

/// `N` uniformly distributed bytes.
#[must_use]
pub fn bytes<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).expect("the operating system provides random numbers");
    bytes
}

/// A uniformly distributed number.
#[must_use]
pub fn u64() -> u64 {
    u64::from_le_bytes(bytes())
}

/// 128 bits as 32 lowercase hexadecimal digits.
#[must_use]
pub fn token() -> String {
    hex::encode(bytes::<16>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_are_32_hexadecimal_digits_and_differ() {
        let (first, second) = (token(), token());
        assert!(
            first.len() == 32
                && first.bytes().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f')),
            "{first}"
        );
        assert_ne!(first, second);
    }
}
