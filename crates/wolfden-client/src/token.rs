//! Client authentication without user input.
//!
//! Access requires the cluster token, kept in a file that only the cluster's owner can read. A
//! client gets from an address on this computer to the token as follows:
//!
//! 1. It sends a request without credentials. The server refuses (401) and says where the file is
//!    ([`FILE_HEADER`]).
//! 2. It reads the file. The token in it names the cluster's certificate authority.
//! 3. It connects with TLS, and sends the token once the server has shown a certificate of that
//!    authority.
//!
//! The answer in step 1 needs no trust: an impostor fails step 3 whichever file it names, and a
//! relay passes on what it cannot read. The scheme of an address makes no difference; a token is
//! never sent without TLS.

use std::fs::File;
use std::io::{Error, ErrorKind, Read, Result};
use std::path::{Path, PathBuf};
use std::time::Duration;

use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;
use wolfden_api::rpc::PATH;

use crate::discovery::{self, to_native_path};
use crate::http;
use crate::tls::{self, Connection};

/// Environment variable: a token that overrides the discovered one.
pub const TOKEN_VARIABLE: &str = "CLUSTER_TOKEN";
/// Header of a refusal: the file with the token.
pub const FILE_HEADER: &str = "x-wolfden-token-file";
/// The name of that file.
pub const FILE_NAME: &str = "cluster.token";
/// The prefix of every token. Nothing without it is sent as a token, whatever file a server names.
pub const TOKEN_PREFIX: &str = "wolfden-";

/// Maximum length of a token.
const MAX_TOKEN_CHARS: usize = 128;
/// How long a server may take to send its 401 challenge.
const CHALLENGE_TIMEOUT: Duration = Duration::from_secs(5);

/// The MAC of a text, keyed with the token, as hexadecimal digits. It does not reveal the token.
pub fn hmac_hex(token: &str, text: &str) -> String {
    hex::encode(mac(token, text))
}

fn mac(token: &str, text: &str) -> [u8; 32] {
    let mut mac =
        Hmac::<Sha256>::new_from_slice(token.as_bytes()).expect("HMAC accepts a key of any length");
    mac.update(text.as_bytes());
    mac.finalize().into_bytes().into()
}

/// Compares two secrets by their MACs, so timing reveals nothing about them.
pub fn secrets_equal(a: &str, b: &str) -> bool {
    mac(a, "") == mac(b, "")
}

/// Whether a text has the form of a token.
pub fn is_token(text: &str) -> bool {
    let is_plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    text.starts_with(TOKEN_PREFIX) && text.len() <= MAX_TOKEN_CHARS && is_plain
}

/// The token for the cluster at an address: from [`TOKEN_VARIABLE`], or else discovered as the
/// module documentation describes. For another machine it is the local node's token, which all
/// nodes of a cluster share. It always names an authority.
///
/// # Errors
/// `PermissionDenied` when the cluster belongs to somebody else, or the variable holds no token;
/// `TimedOut` when the cluster is slow; otherwise connection errors.
pub fn discover_token(address: &str) -> Result<String> {
    if let Some(token) = token_from_env() {
        let text = format!(
            "{TOKEN_VARIABLE} is not a valid cluster token. Set it to the output of `cluster \
             token`, or unset it"
        );
        return if is_cluster_token(&token) { Ok(token) } else { Err(denied(text)) };
    }

    if http::is_loopback(address) {
        return local_token(address);
    }

    let local_endpoint =
        discovery::local_endpoint().filter(|local_endpoint| http::is_loopback(local_endpoint));
    let local_endpoint = local_endpoint.unwrap_or_else(discovery::default_address);
    local_token(&local_endpoint).map_err(|error| {
        if error.kind() == ErrorKind::TimedOut {
            return error;
        }
        denied(format!(
            "there is no token for {address}, because this computer has no node of a multi-machine \
             cluster. Set {TOKEN_VARIABLE} to the output of `cluster token` on one of the \
             cluster's nodes"
        ))
    })
}

/// Connects to the cluster at an address and returns its token. `timeout` applies to reads and
/// writes.
///
/// # Errors
/// As [`discover_token`]; `PermissionDenied` also when the server is not the cluster that the token
/// names.
pub fn connect(address: &str, timeout: Duration) -> Result<(Connection, String)> {
    connect_with(address, discover_token(address)?, timeout)
}

/// [`connect`] with a token that is known already.
pub(crate) fn connect_with(
    address: &str,
    token: String,
    timeout: Duration,
) -> Result<(Connection, String)> {
    let authority = tls::token_fingerprint(&token).unwrap_or_default();
    match Connection::secure(http::dial(address, timeout)?, authority) {
        Ok(connection) => Ok((connection, token)),
        Err(error) if tls::is_foreign_server(&error) => {
            Err(denied(tls::foreign_server_message(address)))
        }
        Err(error) => Err(error),
    }
}

fn denied(text: String) -> Error {
    Error::new(ErrorKind::PermissionDenied, text)
}

fn is_cluster_token(text: &str) -> bool {
    is_token(text) && tls::token_fingerprint(text).is_some()
}

fn token_from_env() -> Option<String> {
    std::env::var(TOKEN_VARIABLE)
        .ok()
        .map(|token| token.trim().to_owned())
        .filter(|token| !token.is_empty())
}

/// The token in the file that the server at a loopback address names.
fn local_token(address: &str) -> Result<String> {
    let explain_timeout = |error: Error| match error.kind() {
        ErrorKind::TimedOut | ErrorKind::WouldBlock => {
            let text = format!(
                "the cluster at {address} is slow or suspended, and did not respond within {} \
                 seconds. Try again",
                CHALLENGE_TIMEOUT.as_secs()
            );
            Error::new(ErrorKind::TimedOut, text)
        }
        _ => error,
    };

    let mut stream = http::dial(address, CHALLENGE_TIMEOUT).map_err(explain_timeout)?;
    let head = http::get(&mut stream, address, PATH, "1.0", &[]).map_err(explain_timeout)?;
    head.body(&mut stream).map_err(explain_timeout)?;
    let Some(file) = head.header(FILE_HEADER) else {
        return Err(Error::other(format!(
            "{address} does not appear to be a cluster of this Wolfden version"
        )));
    };

    read_token_file(file).map_err(|error| {
        denied(format!(
            "the token for the cluster at {address} is stored in {}, which cannot be used \
             ({error}). Ask the cluster's owner for a token, and set {TOKEN_VARIABLE} to it",
            file.replace(char::is_control, "?")
        ))
    })
}

/// The token in a file of this user, given by its path on the host. The path may come from an
/// impostor.
fn read_token_file(file: &str) -> Result<String> {
    if !file.starts_with('/') || Path::new(file).file_name().is_none_or(|name| name != FILE_NAME) {
        return Err(Error::other("the token file name is invalid"));
    }

    let path = to_native_path(PathBuf::from(file));
    let mut text = String::new();
    open_own_file(&path)?.take(2 * MAX_TOKEN_CHARS as u64).read_to_string(&mut text)?;
    let token = text.trim();
    if is_cluster_token(token) {
        Ok(token.to_owned())
    } else {
        Err(Error::other("the file contains no token"))
    }
}

/// Opens a file whose content only this user can have chosen. If an impostor could supply the
/// token, this program would mistake the impostor for the user's cluster.
///
/// Checking the owner is not enough: any user can control the content of some root-owned files in
/// `/proc` and `/sys`, and can give them any name with a link or with a mount below
/// `/proc/PID/root`. So the file must also be private, have a nonzero size, and have the expected
/// name in this process's own mounts.
#[cfg(unix)]
fn open_own_file(path: &Path) -> Result<File> {
    use std::os::unix::fs::MetadataExt;

    use rustix::fs::{Mode, OFlags};

    // Opening a pipe or a device could block.
    let flags =
        OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
    let path = path.parent().unwrap_or(path).canonicalize()?.join(FILE_NAME);
    let file = File::from(rustix::fs::open(path, flags, Mode::empty())?);

    let metadata = file.metadata()?;
    if !metadata.is_file() || metadata.len() == 0 {
        return Err(Error::other("it is empty or not a regular file"));
    }
    if metadata.uid() != rustix::process::geteuid().as_raw() {
        return Err(Error::other("it belongs to another user"));
    }
    if metadata.mode() & 0o077 != 0 {
        return Err(Error::other("other users have permissions on it; use `chmod 600`"));
    }
    Ok(file)
}

/// Under Wine the owner of a file is not known.
#[cfg(not(unix))]
fn open_own_file(path: &Path) -> Result<File> {
    if std::fs::metadata(path)?.is_file() {
        File::open(path)
    } else {
        Err(Error::other("it is not a file"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A temporary file is private.
    fn write_private(path: &Path, content: &str) {
        let file =
            tempfile::NamedTempFile::new_in(path.parent().expect("in a folder")).expect("created");
        std::fs::write(&file, content).expect("written");
        file.persist(path).expect("renamed");
    }

    #[test]
    fn only_a_token_that_names_an_authority_is_taken_from_a_file() {
        let folder = tempfile::tempdir().expect("a folder");
        let read = |name: &str, content: &str| {
            let file = folder.path().join(name);
            write_private(&file, content);
            read_token_file(&file.display().to_string()).map_err(|error| error.to_string())
        };
        let token = tls::format_token(&"a".repeat(32), "0123");
        assert_eq!(read(FILE_NAME, &format!("{token}\n")), Ok(token.clone()));
        assert_eq!(read("id_rsa", &token), Err("the token file name is invalid".to_owned()));
        for content in
            ["not a token", "wolfden-0123456789abcdef", "wolfden-join-0123", &token.repeat(9)]
        {
            assert_eq!(
                read(FILE_NAME, content),
                Err("the file contains no token".to_owned()),
                "{content}"
            );
        }
    }

    #[cfg(unix)]
    #[test]
    fn token_file_that_is_a_link_or_not_private_is_refused() {
        let folder = tempfile::tempdir().expect("a folder");
        let (target, link) = (folder.path().join("environ"), folder.path().join(FILE_NAME));
        write_private(&target, &tls::format_token(&"a".repeat(32), "0123"));
        std::os::unix::fs::symlink(&target, &link).expect("created");
        read_token_file(&link.display().to_string()).expect_err("a link");
        std::fs::rename(&target, &link).expect("moved");
        read_token_file(&link.display().to_string()).expect("the same content in a file");
        std::fs::set_permissions(&link, std::os::unix::fs::PermissionsExt::from_mode(0o644))
            .expect("ours");
        read_token_file(&link.display().to_string()).expect_err("as the files in /sys are");
    }

    #[test]
    fn token_is_sent_over_tls_whatever_the_address_says() {
        let token = tls::format_token(&"a".repeat(32), "0123");
        for address in ["10.0.0.1:7820", "http://10.0.0.1:7820", "https://10.0.0.1:7820/"] {
            assert_eq!(tls::base_url(address, &token), "https://10.0.0.1:7820");
        }
    }
}
