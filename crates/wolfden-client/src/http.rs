//! The minimal HTTP needed to reach a node: one request at a time on one connection, and the
//! response headers.

use std::io::{Error, ErrorKind, Read, Result, Write};
use std::net::{IpAddr, TcpStream, ToSocketAddrs};
use std::time::Duration;

use crate::tls::SCHEME;

/// How long a node may take to accept a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum size of the status line and headers.
const MAX_HEAD_BYTES: usize = 16 * 1024;
/// Maximum size of a body.
const MAX_BODY_BYTES: u64 = 1024 * 1024;

/// Status and headers of an HTTP response.
#[derive(Debug)]
pub(crate) struct ResponseHead {
    /// 200, 401, ...
    pub(crate) status: u16,
    text: String,
}

/// `host:port` of an address that may be written as a URL.
pub(crate) fn authority(address: &str) -> &str {
    let rest =
        address.strip_prefix("http://").or_else(|| address.strip_prefix(SCHEME)).unwrap_or(address);
    rest.split('/').next().unwrap_or(rest)
}

/// Whether an address names this computer by a loopback address or as `localhost`.
pub(crate) fn is_loopback(address: &str) -> bool {
    let authority = authority(address);
    let host =
        authority.rsplit_once(':').map_or(authority, |(host, _)| host).trim_matches(['[', ']']);
    host.eq_ignore_ascii_case("localhost")
        || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

/// Connects; `timeout` applies to each read and write.
///
/// # Errors
/// If the connection fails.
pub(crate) fn dial(address: &str, timeout: Duration) -> Result<TcpStream> {
    let mut last_error = Error::from(ErrorKind::AddrNotAvailable);
    for address in authority(address).to_socket_addrs()? {
        match TcpStream::connect_timeout(&address, CONNECT_TIMEOUT) {
            Ok(stream) => {
                stream.set_nodelay(true)?;
                stream.set_read_timeout(Some(timeout))?;
                stream.set_write_timeout(Some(timeout))?;
                return Ok(stream);
            }
            Err(error) => last_error = error,
        }
    }
    Err(last_error)
}

/// Sends `GET path` with these headers and reads the response head. `version` is 1.1, or 1.0 for a
/// body that ends with the connection and has no encoding.
///
/// # Errors
/// If the connection breaks or the response is not HTTP.
pub(crate) fn get(
    stream: &mut (impl Read + Write),
    address: &str,
    path: &str,
    version: &str,
    headers: &[(&str, &str)],
) -> Result<ResponseHead> {
    let mut request = format!("GET {path} HTTP/{version}\r\nHost: {}\r\n", authority(address));
    for (name, value) in headers {
        request.push_str(&format!("{name}: {value}\r\n"));
    }
    request.push_str("\r\n");
    stream.write_all(request.as_bytes())?;
    stream.flush()?;
    ResponseHead::read(stream)
}

impl ResponseHead {
    fn read(stream: &mut impl Read) -> Result<ResponseHead> {
        let mut head = Vec::new();
        let mut byte = [0];
        // Read byte by byte so that the body stays in the stream.
        while !head.ends_with(b"\r\n\r\n") {
            if head.len() >= MAX_HEAD_BYTES {
                return Err(Error::other("the HTTP response headers are incomplete"));
            }
            stream.read_exact(&mut byte)?;
            head.push(byte[0]);
        }

        let text = String::from_utf8_lossy(&head).into_owned();
        let status = text.split(' ').nth(1).and_then(|status| status.parse().ok());
        let status = status.ok_or_else(|| Error::other("the response is not HTTP"))?;
        Ok(ResponseHead { status, text })
    }

    /// The value of a header.
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        let fields = self.text.lines().skip(1).filter_map(|line| line.split_once(':'));
        fields
            .into_iter()
            .find(|(field_name, _)| field_name.eq_ignore_ascii_case(name))
            .map(|(_, value)| value.trim())
    }

    /// Reads the body, up to the declared length or else the end of the connection.
    ///
    /// # Errors
    /// When the connection breaks.
    pub(crate) fn body(&self, stream: &mut impl Read) -> Result<Vec<u8>> {
        let length = self.header("content-length").and_then(|length| length.parse().ok());
        let mut body = Vec::new();
        stream.take(length.unwrap_or(MAX_BODY_BYTES).min(MAX_BODY_BYTES)).read_to_end(&mut body)?;
        Ok(body)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_exactly_one_response() {
        let mut stream: &[u8] =
            b"HTTP/1.1 401 Unauthorized\r\nX-Where:  /a b \r\ncontent-length: 2\r\n\r\nokHTTP";
        let head = ResponseHead::read(&mut stream).expect("a head");
        assert_eq!(
            (head.status, head.header("x-where"), head.header("none")),
            (401, Some("/a b"), None)
        );
        assert_eq!(head.body(&mut stream).expect("a body"), b"ok");
        assert_eq!(stream, b"HTTP");
        assert!(ResponseHead::read(&mut &b"nonsense\r\n\r\n"[..]).is_err());
        assert!(ResponseHead::read(&mut &b"HTTP/1.1 200 OK\r\n"[..]).is_err(), "cut short");
    }

    #[test]
    fn extracts_authority_from_url() {
        for address in [
            "127.0.0.1:1",
            "http://127.0.0.1:1",
            "http://127.0.0.1:1/",
            "http://127.0.0.1:1/x",
            "https://127.0.0.1:1/",
        ] {
            assert_eq!(authority(address), "127.0.0.1:1", "{address}");
        }
    }
}
