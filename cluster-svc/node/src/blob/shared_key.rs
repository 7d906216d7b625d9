//! Shared Key authorization, for the client and for the server: a request carries an HMAC of its
//! method, headers and path, so the key itself never travels. It covers neither the body nor the
//! answer.
//!
//! Source: learn.microsoft.com/rest/api/storageservices/authorize-with-shared-key.

use std::time::{Duration, SystemTime};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, KeyInit, Mac};
use reqwest::Method;
use reqwest::header::HeaderMap;
use sha2::Sha256;

use crate::clock::Clock;

pub(super) const DATE_HEADER: &str = "x-ms-date";
/// A request whose date differs more from the server's is refused, which limits replays.
const MAX_CLOCK_DIFFERENCE: Duration = Duration::from_secs(15 * 60);
/// The length of a new key, as in Azure.
const KEY_BYTES: usize = 64;
/// The standard headers that are signed, in their order.
const SIGNED_HEADERS: [&str; 11] = [
    "content-encoding",
    "content-language",
    "content-length",
    "content-md5",
    "content-type",
    "date",
    "if-modified-since",
    "if-match",
    "if-none-match",
    "if-unmodified-since",
    "range",
];

/// The key of a storage account. It has no `Debug`, so that it cannot appear in a message.
#[derive(Clone)]
pub struct AccountKey(Vec<u8>);

/// The parts of a request that are signed.
pub struct RequestHead<'a> {
    pub method: &'a Method,
    pub path: &'a str,
    /// Without the question mark. No parameter that we use needs escapes.
    pub query: &'a str,
    pub headers: &'a HeaderMap,
}

impl AccountKey {
    /// A new random key, in Base64.
    #[must_use]
    pub fn generate_text() -> String {
        STANDARD.encode(wolfden_os::random::bytes::<KEY_BYTES>())
    }

    /// Reads Base64, with white space around it. `None` if it is malformed or empty.
    #[must_use]
    pub fn parse(text: &str) -> Option<AccountKey> {
        STANDARD.decode(text.trim()).ok().filter(|bytes| !bytes.is_empty()).map(AccountKey)
    }

    /// The value of the header `Authorization`.
    #[must_use]
    pub fn authorization(&self, account: &str, head: &RequestHead<'_>) -> String {
        format!(
            "SharedKey {account}:{}",
            STANDARD.encode(self.mac(account, head).finalize().into_bytes())
        )
    }

    /// Whether a request was signed with this key for this account, and is recent. Compares in
    /// constant time.
    #[must_use]
    pub fn has_signed(&self, account: &str, head: &RequestHead<'_>) -> bool {
        let is_recent = httpdate::parse_http_date(head.header(DATE_HEADER)).is_ok_and(|date| {
            now().duration_since(date).unwrap_or_else(|ahead| ahead.duration())
                <= MAX_CLOCK_DIFFERENCE
        });
        let signature = head.header("authorization").strip_prefix(&format!("SharedKey {account}:"));
        let signature = signature.and_then(|text| STANDARD.decode(text).ok());
        is_recent
            && signature
                .is_some_and(|signature| self.mac(account, head).verify_slice(&signature).is_ok())
    }

    fn mac(&self, account: &str, head: &RequestHead<'_>) -> Hmac<Sha256> {
        let mut mac = <Hmac<Sha256> as KeyInit>::new_from_slice(&self.0)
            .expect("HMAC takes keys of any length");
        mac.update(head.string_to_sign(account).as_bytes());
        mac
    }
}

impl RequestHead<'_> {
    /// The value of a header; empty if it is missing or no text.
    #[must_use]
    pub fn header(&self, name: &str) -> &str {
        self.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or("")
    }

    fn string_to_sign(&self, account: &str) -> String {
        let mut lines = vec![self.method.to_string()];
        lines.extend(SIGNED_HEADERS.map(|name| match (name, self.header(name)) {
            ("content-length", "0") => String::new(),
            (_, value) => value.to_owned(),
        }));

        let mut names: Vec<&str> = self.headers.keys().map(|name| name.as_str()).collect();
        names.retain(|name| name.starts_with("x-ms-"));
        names.sort_unstable();
        lines.extend(names.into_iter().map(|name| format!("{name}:{}", self.header(name))));

        lines.push(format!("/{account}{}", self.path));
        let mut parameters: Vec<(&str, &str)> =
            self.query.split('&').filter_map(|pair| pair.split_once('=')).collect();
        parameters.sort_unstable();
        lines.extend(parameters.into_iter().map(|(name, value)| format!("{name}:{value}")));
        lines.join("\n")
    }
}

pub(super) fn now() -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_millis(Clock::start().wall_time().0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signature_holds_for_one_recent_request_of_one_account() {
        let key = AccountKey::parse(&AccountKey::generate_text()).expect("Base64");
        let signed = |age_s: u64| {
            let mut headers = HeaderMap::new();
            let date = httpdate::fmt_http_date(now() - Duration::from_secs(age_s));
            headers.insert(DATE_HEADER, date.parse().expect("a header"));
            let head = RequestHead {
                method: &Method::PUT,
                path: "/a",
                query: "comp=lease",
                headers: &headers,
            };
            let authorization = key.authorization("shop", &head);
            headers.insert("authorization", authorization.parse().expect("a header"));
            headers
        };
        let (recent, old, mut changed) = (signed(0), signed(16 * 60), signed(0));
        changed.insert("x-ms-lease-action", "break".parse().expect("a header"));
        let head =
            RequestHead { method: &Method::PUT, path: "/a", query: "comp=lease", headers: &recent };
        assert!(key.has_signed("shop", &head));
        assert!(!key.has_signed("other", &head));
        assert!(!AccountKey::parse("a2V5").expect("Base64").has_signed("shop", &head));
        assert!(!key.has_signed("shop", &RequestHead { path: "/b", ..head }));
        assert!(!key.has_signed("shop", &RequestHead { query: "", ..head }));
        assert!(!key.has_signed("shop", &RequestHead { headers: &old, ..head }));
        assert!(!key.has_signed("shop", &RequestHead { headers: &changed, ..head }));
    }
}
