//! How browsers reach a lab that is in a container or behind a proxy.

use std::net::IpAddr;
use std::str::FromStr;

use url::{Position, Url};

/// Additional addresses at which browsers reach a server. By default, there are none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Exposure {
    /// `--listen`: the address to listen on, besides 127.0.0.1.
    pub listen: Option<IpAddr>,
    /// `--public-url`
    pub public_url: Option<PublicUrl>,
}

/// The dashboard's origin as a browser sees it, such as `https://lab.example.com`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublicUrl(Url);

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "use http:// or https://, a host and an optional port, with no path, as in \
     http://127.0.0.1:9000"
)]
pub struct ParsePublicUrlError;

impl FromStr for PublicUrl {
    type Err = ParsePublicUrlError;

    fn from_str(text: &str) -> Result<PublicUrl, ParsePublicUrlError> {
        let mut url = Url::parse(text).map_err(|_| ParsePublicUrlError)?;
        let is_origin = url.as_str() == format!("{}/", url.origin().ascii_serialization());
        if !is_origin || !matches!(url.scheme(), "http" | "https") {
            return Err(ParsePublicUrlError);
        }

        // Browsers try ::1 first, where another user may be listening for the login link.
        if url.scheme() == "http" && url.host_str() == Some("localhost") {
            url.set_host(Some("127.0.0.1")).map_err(|_| ParsePublicUrlError)?;
        }
        Ok(PublicUrl(url))
    }
}

impl PublicUrl {
    /// As in the Origin header: in lower case, without a default port or a final slash.
    pub(super) fn origin(&self) -> &str {
        &self.0[..Position::BeforePath]
    }

    /// The host without its port, and without the brackets of an IPv6 address.
    pub(super) fn host(&self) -> &str {
        self.0.host_str().unwrap_or_default().trim_matches(['[', ']'])
    }

    pub(super) fn port(&self) -> Option<u16> {
        self.0.port()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_url_is_an_origin_in_the_form_that_browsers_send() {
        let origin = |text: &str| text.parse().ok().map(|url: PublicUrl| url.origin().to_owned());
        assert_eq!(origin("HTTPS://Lab.Example:443/").as_deref(), Some("https://lab.example"));
        assert_eq!(origin("http://[::1]:9000").as_deref(), Some("http://[::1]:9000"));
        assert_eq!(origin("http://localhost:9000").as_deref(), Some("http://127.0.0.1:9000"));
        for invalid in
            ["localhost:9000", "ftp://a", "http://a/lab", "http://me@a", "http://a?x", ""]
        {
            assert_eq!(origin(invalid), None, "{invalid}");
        }
    }
}
