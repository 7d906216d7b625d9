//! The cluster secret, and how two services prove to each other that they know it without revealing it.
//!
//! Knowing the secret proves membership. Every connection between services starts as follows:
//!
//! 1. The caller sends its version and a nonce.
//! 2. The listener responds with its own nonce and a proof. If the proof is wrong, the caller sends nothing more: a
//!    program that took the port of a node that is down learns nothing of the cluster, not even its name.
//! 3. The caller sends its first message with a proof.
//!
//! A proof is an HMAC-SHA-256, keyed with the secret, over the prover's role, both nonces, both connection addresses
//! and the message. So it cannot be replayed, used for another message or reflected. The addresses stop a man in the
//! middle from relaying proofs, since the two ends would see different ones. Later traffic is neither signed nor
//! encrypted, as local connections cannot be intercepted. Between machines everything runs over TLS ([`super::tls`]),
//! which prevents interception.

use std::fmt;
use std::io;
use std::net::SocketAddr;

use hmac::{Hmac, KeyInit, Mac};
use serde::{Deserialize, Serialize};
use sha2::Sha256;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};

use super::secrets::Secrets;
use super::tls::{self, Connection};
use super::wire::{self, First, FirstAnswer};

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
    pub fn draw() -> Secret {
        Secret(uuid::Uuid::new_v4().simple().to_string())
    }

    /// Parses a secret, allowing a trailing newline; `None` if invalid.
    #[must_use]
    pub fn read(text: &str) -> Option<Secret> {
        let text = text.trim();
        (!text.is_empty() && text.len() <= MAX_SECRET_BYTES).then(|| Secret(text.to_owned()))
    }

    /// The text, for passing to a child process.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.0
    }

    /// What only who knows the secret can make, for one purpose.
    #[must_use]
    pub(super) fn made_of(&self, purpose: &str) -> [u8; 32] {
        self.seal(purpose).finalize().into_bytes().into()
    }

    /// Did somebody who knows the secret make this? Takes as long for what is wrong as for what is right.
    #[must_use]
    pub(super) fn has_made(&self, purpose: &str, made: &[u8; 32]) -> bool {
        self.seal(purpose).verify_slice(made).is_ok()
    }

    /// A fingerprint that identifies the secret without revealing it.
    #[must_use]
    pub fn mark(&self) -> String {
        self.made_of("mark")[..16].iter().map(|byte| format!("{byte:02x}")).collect()
    }

    fn seal(&self, purpose: &str) -> Hmac<Sha256> {
        let mut mac = Hmac::<Sha256>::new_from_slice(self.0.as_bytes()).expect("HMAC takes a key of any length");
        mac.update(purpose.as_bytes());
        mac
    }
}

/// A number that is used once.
type Nonce = [u8; 16];
type Proof = [u8; 32];

/// The caller's first words.
#[derive(Serialize, Deserialize)]
struct Opening {
    version: u32,
    nonce: Nonce,
}

/// The listener's.
#[derive(Serialize, Deserialize)]
struct Challenge {
    version: u32,
    nonce: Nonce,
    proof: Proof,
}

/// The first message, as bytes, with the caller's proof.
#[derive(Serialize, Deserialize)]
struct Signed {
    message: Vec<u8>,
    proof: Proof,
}

/// Who proves something.
#[derive(Clone, Copy, Serialize)]
enum Side {
    Caller,
    Listener,
}

/// What a proof is bound to, beside what is said.
#[derive(Clone, Copy, Serialize)]
struct Talk {
    version: u32,
    caller_nonce: Nonce,
    listener_nonce: Nonce,
    caller: SocketAddr,
    listener: SocketAddr,
}

impl Talk {
    fn mac(&self, secret: &Secret, side: Side, message: &[u8]) -> Hmac<Sha256> {
        let mut mac = Hmac::<Sha256>::new_from_slice(secret.0.as_bytes()).expect("HMAC takes a key of any length");
        mac.update(&postcard::to_stdvec(&(side, self, message)).expect("plain values of ours have a length"));
        mac
    }

    fn prove(&self, secret: &Secret, side: Side, message: &[u8]) -> Proof {
        self.mac(secret, side, message).finalize().into_bytes().into()
    }

    /// Takes as long for a wrong proof as for a right one.
    fn is_proven(&self, secret: &Secret, side: Side, message: &[u8], proof: &Proof) -> bool {
        self.mac(secret, side, message).verify_slice(proof).is_ok()
    }
}

/// Both ends of a connection, the caller's first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Ends(pub(super) SocketAddr, pub(super) SocketAddr);

/// Why a connection to another node failed.
#[derive(Debug, thiserror::Error)]
pub enum CallError {
    /// The listener does not know the secret.
    #[error("whoever listens there does not know the secret of this cluster; check that the address is a member's")]
    Stranger,
    /// Anything else.
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl CallError {
    /// Does whoever listens there not know the secret?
    pub(super) fn is_stranger(&self) -> bool {
        match self {
            CallError::Stranger => true,
            CallError::Io(error) => tls::is_stranger(error),
        }
    }
}

impl From<CallError> for io::Error {
    fn from(error: CallError) -> io::Error {
        match error {
            CallError::Stranger => io::Error::other(error.to_string()),
            CallError::Io(error) => error,
        }
    }
}

/// Says the first message to a listener that proves to know the secret, and waits for the answer, [`wire::FIRST_LIMIT`] at
/// most. Of two secrets that are accepted the listener chooses.
///
/// # Errors
/// [`CallError`].
pub(super) async fn call(
    connection: &mut Connection,
    secrets: &Secrets,
    first: &First,
) -> Result<FirstAnswer, CallError> {
    let ends = connection.ends();
    let talk = talk_to(connection, ends, secrets, first);
    let talked = tokio::time::timeout(wire::FIRST_LIMIT, talk).await;
    let (answer, secret) = talked.unwrap_or_else(|_| Err(CallError::Io(timed_out())))?;
    connection.made_with = Some(secret);
    Ok(answer)
}

async fn talk_to(
    stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
    Ends(caller, listener): Ends,
    secrets: &Secrets,
    first: &First,
) -> Result<(FirstAnswer, Secret), CallError> {
    let nonce = draw();
    say(stream, &Opening { version: wire::VERSION, nonce }).await?;
    let challenge: Challenge = expect(stream).await?;
    if challenge.version != wire::VERSION {
        return Err(other_version(challenge.version).into());
    }
    let talk = Talk { version: wire::VERSION, caller_nonce: nonce, listener_nonce: challenge.nonce, caller, listener };
    let mut known = secrets.accepted();
    let secret = known.find(|secret| talk.is_proven(secret, Side::Listener, &[], &challenge.proof));
    let secret = secret.ok_or(CallError::Stranger)?;
    let message = postcard::to_stdvec(first).map_err(io::Error::other)?;
    let proof = talk.prove(secret, Side::Caller, &message);
    say(stream, &Signed { message, proof }).await?;
    Ok((expect(stream).await?, secret.clone()))
}

/// Hears the first message of a caller that proves to know the secret. Everybody else is told nothing and left.
///
/// Its certificate says by which secret it is known; without one it is the present. The caller of this sets the time that it may take.
///
/// # Errors
/// What the socket says, or in words why the caller is not listened to.
pub(super) async fn hear(connection: &mut Connection, secrets: &Secrets) -> io::Result<First> {
    let ends = connection.ends();
    let secret = connection.made_with.get_or_insert_with(|| secrets.present.clone()).clone();
    listen_to(connection, ends, &secret).await
}

async fn listen_to(
    stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
    Ends(caller, listener): Ends,
    secret: &Secret,
) -> io::Result<First> {
    let opening: Opening = expect(stream).await?;
    let nonce = draw();
    let talk = Talk { version: opening.version, caller_nonce: opening.nonce, listener_nonce: nonce, caller, listener };
    let proof = talk.prove(secret, Side::Listener, &[]);
    say(stream, &Challenge { version: wire::VERSION, nonce, proof }).await?;
    if opening.version != wire::VERSION {
        return Err(other_version(opening.version));
    }
    let Signed { message, proof } = expect(stream).await?;
    if !talk.is_proven(secret, Side::Caller, &message, &proof) {
        return Err(io::Error::other("it does not know the secret of this cluster"));
    }
    postcard::from_bytes(&message).map_err(io::Error::other)
}

async fn say<T: Serialize>(stream: &mut (impl AsyncWrite + Unpin), message: &T) -> io::Result<()> {
    stream.write_all(&wire::encode(message)?).await?;
    stream.flush().await
}

async fn expect<T: serde::de::DeserializeOwned>(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<T> {
    wire::read(stream, wire::MAX_FIRST_BYTES).await?.ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
}

fn draw() -> Nonce {
    uuid::Uuid::new_v4().into_bytes()
}

fn other_version(version: u32) -> io::Error {
    let own = wire::VERSION;
    io::Error::other(format!("it speaks version {version}, this node {own}; run the same version everywhere"))
}

fn timed_out() -> io::Error {
    io::ErrorKind::TimedOut.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn first() -> First {
        First::Join {
            name: "n2".into(),
            address: "127.0.0.1:1".into(),
            returns: false,
            level: cluster_engine::state::FunctionalLevel::OWN,
        }
    }

    fn ends(caller: u16, listener: u16) -> Ends {
        let at = |port| SocketAddr::from(([127, 0, 0, 1], port));
        Ends(at(caller), at(listener))
    }

    /// Both sides of a talk, each with the secret that it knows and the addresses that it sees.
    async fn check(
        caller: (&str, Ends),
        listener: (&str, Ends),
    ) -> (Result<FirstAnswer, CallError>, io::Result<First>) {
        let secret = |text: &str| Secret::read(text).expect("a secret");
        let (mut here, mut there) = tokio::io::duplex(4096);
        let calls = async {
            let answer = talk_to(&mut here, caller.1, &secret(caller.0).into(), &first()).await;
            drop(here);
            answer.map(|(answer, _)| answer)
        };
        let hears = async {
            let heard = listen_to(&mut there, listener.1, &secret(listener.0)).await;
            if heard.is_ok() {
                there
                    .write_all(&wire::encode(&FirstAnswer::Welcome { incarnation: 7 }).expect("small"))
                    .await
                    .expect("open");
            }
            drop(there);
            heard
        };
        tokio::join!(calls, hears)
    }

    #[tokio::test]
    async fn who_knows_the_secret_is_heard() {
        let (answer, heard) = check(("s", ends(1, 2)), ("s", ends(1, 2))).await;
        assert_eq!(answer.expect("welcome"), FirstAnswer::Welcome { incarnation: 7 });
        assert_eq!(heard.expect("heard"), first());
    }

    #[tokio::test]
    async fn a_listener_without_the_secret_hears_nothing() {
        let (answer, heard) = check(("s", ends(1, 2)), ("S", ends(1, 2))).await;
        assert!(matches!(answer, Err(CallError::Stranger)), "{answer:?}");
        assert_eq!(heard.expect_err("nothing was said").kind(), io::ErrorKind::UnexpectedEof);
    }

    #[tokio::test]
    async fn proofs_that_are_passed_on_are_worth_nothing() {
        // Somebody took port 2, has the caller there, and passes everything on to port 3.
        let (answer, _) = check(("s", ends(1, 2)), ("s", ends(9, 3))).await;
        assert!(matches!(answer, Err(CallError::Stranger)), "{answer:?}");
    }

    #[tokio::test]
    async fn a_caller_proves_what_it_says() {
        let secret = Secret::draw();
        let check = async |change: fn(&mut Signed), side: Side, is_good: bool| {
            let (mut here, mut there) = tokio::io::duplex(4096);
            let Ends(caller, listener) = ends(1, 2);
            let calls = async {
                let nonce = draw();
                here.write_all(&wire::encode(&Opening { version: wire::VERSION, nonce }).expect("small")).await?;
                let challenge: Challenge = expect(&mut here).await?;
                let listener_nonce = challenge.nonce;
                let talk = Talk { version: wire::VERSION, caller_nonce: nonce, listener_nonce, caller, listener };
                let message = postcard::to_stdvec(&first()).expect("small");
                let proof = talk.prove(&secret, side, &message);
                let mut signed = Signed { message, proof };
                change(&mut signed);
                here.write_all(&wire::encode(&signed).expect("small")).await
            };
            let (said, heard) = tokio::join!(calls, listen_to(&mut there, ends(1, 2), &secret));
            said.expect("said");
            assert_eq!(heard.is_ok(), is_good, "{heard:?}");
        };
        check(|_| {}, Side::Caller, true).await;
        check(|_| {}, Side::Listener, false).await;
        check(|signed| signed.message[1] ^= 1, Side::Caller, false).await;
        check(|signed| signed.proof[31] ^= 1, Side::Caller, false).await;
        check(|signed| signed.proof = [0; 32], Side::Caller, false).await;
    }

    #[tokio::test]
    async fn a_listener_that_says_nothing_is_given_up() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("an address");
        let mut stream = Connection::open(&address.to_string(), None).await.expect("connected");
        let _silent = listener.accept().await.expect("accepted");
        tokio::time::pause();
        let error = call(&mut stream, &Secret::draw().into(), &first()).await.expect_err("nobody answers");
        assert!(matches!(&error, CallError::Io(error) if error.kind() == io::ErrorKind::TimedOut), "{error}");
    }

    #[test]
    fn a_secret_is_not_printed() {
        let secret = Secret::read(" 0123\n").expect("a secret");
        assert_eq!((secret.text(), format!("{secret:?}").as_str()), ("0123", "Secret(..)"));
        assert_eq!(Secret::read(" \n"), None);
        assert_eq!(Secret::read(&"x".repeat(MAX_SECRET_BYTES + 1)), None);
    }
}
