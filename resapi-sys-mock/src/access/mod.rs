//! Client authentication without user input.
//!
//! Access requires the cluster token, kept in a file that only the cluster's owner can read. A client gets from the
//! address to the token as follows:
//!
//! 1. The program sends a request with no token, but with a nonce ([`WORD_HEADER`]).
//! 2. The server refuses (401) and says where the file is ([`FILE_HEADER`]).
//! 3. It also proves that it knows the token itself ([`PROOF_HEADER`]): an HMAC of the nonce and its port, keyed with
//!    the token.
//! 4. The program reads the file, checks the proof, and only then sends the token.
//!
//! Without step 3, an impostor listening on a cluster's former port, or the default one, would receive the token of a
//! cluster running elsewhere. Nor can it relay the request to that cluster, because the proof is bound to one port.

pub mod http;
pub mod tls;
pub mod whereabouts;

use std::io::{Error, ErrorKind, Result};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

use self::tls::{Connection, SCHEME};
use self::whereabouts::own_path;
use crate::rpc::PATH;

/// Environment variable: a token that overrides the discovered one.
pub const TOKEN_VARIABLE: &str = "CLUSTER_TOKEN";
/// Header of a request: a nonce.
pub const WORD_HEADER: &str = "x-wolfden-word";
/// Header of a refusal: the file with the token.
pub const FILE_HEADER: &str = "x-wolfden-token-file";
/// Header of a refusal: the server's proof for the nonce.
pub const PROOF_HEADER: &str = "x-wolfden-proof";
/// The prefix of every token. Nothing without it is sent as a token, whatever file a server names.
pub const TOKEN_START: &str = "wolfden-";

/// The most characters of a token.
const MAX_TOKEN_CHARS: usize = 128;
/// How long a server may take to refuse.
const REFUSAL_LIMIT: Duration = Duration::from_secs(5);

/// The MAC of a text, keyed with the token, as hexadecimal digits. It does not reveal the token.
pub fn seal(token: &str, text: &str) -> String {
    hexadecimal(&mac(token, text))
}

fn mac(token: &str, text: &str) -> [u8; 32] {
    let mut mac = Hmac::<Sha256>::new_from_slice(token.as_bytes()).expect("a key of any length will do");
    mac.update(text.as_bytes());
    mac.finalize().into_bytes().into()
}

fn hexadecimal(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Compares two secrets by their MACs, so timing reveals nothing about them.
pub fn is_same(a: &str, b: &str) -> bool {
    mac(a, "") == mac(b, "")
}

/// The proof that the server at `port` knows the token, for the nonce `word`.
pub fn proof(token: &str, port: u16, word: &str) -> String {
    seal(token, &format!("server {port} {word}"))
}

/// Whether a text has the form of a token.
pub fn is_token(text: &str) -> bool {
    let is_plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    text.starts_with(TOKEN_START) && text.len() <= MAX_TOKEN_CHARS && is_plain
}

/// The token for the cluster at an address: from [`TOKEN_VARIABLE`], or else discovered as described above. A network
/// address (`https://...`) uses the local node's token, which all nodes of a cluster share.
///
/// # Errors
/// `PermissionDenied` when the cluster belongs to somebody else, or the server does not prove that it is the cluster;
/// otherwise connection errors.
pub fn token(address: &str) -> Result<String> {
    if let Some(token) = from_variable() {
        return Ok(token);
    }
    if !address.starts_with(SCHEME) {
        return ask(&mut http::dial(address, REFUSAL_LIMIT)?, address);
    }
    let here = whereabouts::local_endpoint().filter(|here| !here.starts_with(SCHEME));
    let here = here.unwrap_or_else(|| format!("http://127.0.0.1:{}", whereabouts::DEFAULT_PORT));
    let found = http::dial(&here, REFUSAL_LIMIT).and_then(|mut stream| ask(&mut stream, &here));
    found.ok().filter(|token| tls::authority_of(token).is_some()).ok_or_else(|| {
        let text = format!(
            "no node of a cluster on a network was found on this computer, so there is no token for {address}. Set {TOKEN_VARIABLE} \
             to what `cluster token` prints on a node of that cluster"
        );
        Error::new(ErrorKind::PermissionDenied, text)
    })
}

/// Connects to the cluster at an address and returns its token. The token goes only to a peer that gave the proof on
/// this connection or has a cluster certificate, never to an intermediary. `limit` is the read and write timeout.
///
/// # Errors
/// As [`token`].
pub fn enter(address: &str, limit: Duration) -> Result<(Connection, String)> {
    if address.starts_with(SCHEME) {
        let token = token(address)?;
        let other = || {
            Error::new(
                ErrorKind::PermissionDenied,
                format!("the token is not one of a cluster on a network: {address}"),
            )
        };
        let authority = tls::authority_of(&token).ok_or_else(other)?;
        let connection = Connection::secure(http::dial(address, limit)?, authority)?;
        return Ok((connection, token));
    }
    let mut socket = http::dial(address, limit)?;
    let token = from_variable().map_or_else(|| ask(&mut socket, address), Ok)?;
    Ok((Connection::Plain(socket), token))
}

fn from_variable() -> Option<String> {
    std::env::var(TOKEN_VARIABLE).ok().map(|token| token.trim().to_owned()).filter(|token| !token.is_empty())
}

fn ask(stream: &mut TcpStream, address: &str) -> Result<String> {
    let word = fresh_word();
    let head = http::get(stream, address, PATH, "1.1", &[(WORD_HEADER, &word)])?;
    head.body(stream)?;
    let (Some(file), Some(shown)) = (head.header(FILE_HEADER), head.header(PROOF_HEADER)) else {
        return Err(Error::other(format!("{address} does not answer as a cluster of this version does")));
    };
    let denied = |text: String| Error::new(ErrorKind::PermissionDenied, text);
    let path = own_path(PathBuf::from(file));
    let token = read(&path).map_err(|error| {
        denied(format!(
            "the cluster at {address} has its token in {file}, which cannot be used here ({error}). Ask its owner for a \
             token, and set {TOKEN_VARIABLE} to it"
        ))
    })?;
    let port = http::authority(address).rsplit_once(':').and_then(|(_, port)| port.parse().ok()).unwrap_or(80);
    if shown != proof(&token, port, &word) {
        return Err(denied(format!(
            "whatever listens at {address} does not know the token in {file}, so it is not the cluster that it says it is, or \
             the port is forwarded from another one. No token was sent to it. If you trust it, set {TOKEN_VARIABLE}"
        )));
    }
    Ok(token)
}

/// The token in a file of this user.
fn read(path: &Path) -> Result<String> {
    // A stranger could name a file of his own, and play the cluster.
    #[cfg(unix)]
    if std::os::unix::fs::MetadataExt::uid(&std::fs::metadata(path)?) != rustix::process::geteuid().as_raw() {
        return Err(Error::other("it belongs to another user"));
    }
    let text = std::fs::read_to_string(path)?;
    let token = text.trim();
    if is_token(token) { Ok(token.to_owned()) } else { Err(Error::other("there is no token in it")) }
}

/// A word that was never used before and cannot be guessed: the standard library seeds its hashers from the system.
fn fresh_word() -> String {
    use std::hash::{BuildHasher, Hasher, RandomState};
    let part = || RandomState::new().build_hasher().finish();
    format!("{:016x}{:016x}", part(), part())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{Read, Write};
    use std::net::TcpListener;

    const TOKEN: &str = "wolfden-0123456789abcdef";

    /// A server that refuses once, naming the file, with a proof made by `proof` of the word and its port.
    fn refused_by(file: &Path, proof: impl FnOnce(&str, u16) -> String + Send + 'static) -> Result<String> {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = listener.local_addr().expect("bound");
        let file = file.display().to_string();
        let server = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().expect("the program connects");
            let mut request = Vec::new();
            while !request.ends_with(b"\r\n\r\n") {
                let mut byte = [0];
                stream.read_exact(&mut byte).expect("a request");
                request.push(byte[0]);
            }
            let request = String::from_utf8(request).expect("text");
            assert!(!request.contains(TOKEN), "{request}");
            let word = request.lines().find_map(|line| line.strip_prefix("x-wolfden-word: ")).expect("a word");
            let proof = proof(word, address.port());
            let head = format!("{FILE_HEADER}: {file}\r\n{PROOF_HEADER}: {proof}\r\ncontent-length: 0");
            stream.write_all(format!("HTTP/1.1 401 Unauthorized\r\n{head}\r\n\r\n").as_bytes()).expect("sent");
            // Whatever else is said is for nobody's ears: there is nothing.
            assert_eq!(stream.read(&mut [0; 1]).expect("the end"), 0);
        });
        let mut stream = http::dial(&address.to_string(), REFUSAL_LIMIT)?;
        let asked = ask(&mut stream, &address.to_string());
        drop(stream);
        server.join().expect("the server was content");
        asked
    }

    #[test]
    fn the_token_is_told_to_nobody_who_does_not_know_it() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("cluster.token");
        std::fs::write(&file, format!("{TOKEN}\n")).expect("written");
        assert_eq!(refused_by(&file, |word, port| proof(TOKEN, port, word)).expect("proved"), TOKEN);
        let refused = |error: Result<String>| error.expect_err("refused").to_string();
        // Who does not know it; who heard an earlier proof; who passes the question on to the cluster at another port.
        for wrong in [
            refused_by(&file, |word, port| proof("wolfden-guessed", port, word)),
            refused_by(&file, |_, port| proof(TOKEN, port, "an earlier word")),
            refused_by(&file, |word, port| proof(TOKEN, port ^ 1, word)),
        ] {
            let text = refused(wrong);
            assert!(text.contains("does not know the token") && text.contains(TOKEN_VARIABLE), "{text}");
        }
        // What is no token is not used, whoever names it.
        std::fs::write(&file, "my diary").expect("written");
        let text = refused(refused_by(&file, |word, port| proof("my diary", port, word)));
        assert!(text.contains("there is no token in it"), "{text}");
        let text = refused(refused_by(&folder.path().join("none"), |_, _| String::new()));
        assert!(text.contains("No such file") && text.contains("Ask its owner"), "{text}");
    }

    #[test]
    fn words_are_never_the_same() {
        let words: std::collections::BTreeSet<String> = (0..1000).map(|_| fresh_word()).collect();
        assert_eq!(words.len(), 1000);
    }
}
