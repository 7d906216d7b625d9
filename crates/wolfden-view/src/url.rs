//! Names as segments of a URL path (RFC 3986).

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// Everything but the unreserved characters.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

/// Percent-encodes a name as one path segment.
#[must_use]
pub fn encode_segment(name: &str) -> String {
    utf8_percent_encode(name, ESCAPED).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unreserved_characters_stay_unescaped() {
        for (name, segment) in
            [("a-Z_0.~", "a-Z_0.~"), ("a b/c%", "a%20b%2Fc%25"), ("ö+", "%C3%B6%2B")]
        {
            assert_eq!(encode_segment(name), segment);
        }
    }
}
