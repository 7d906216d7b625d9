//! How two services prove to each other that they know the cluster secret, without revealing it.
//!
//! Knowing the secret proves membership. Every connection between services is over TLS
//! ([`crate::security::tls`]), which keeps strangers and eavesdroppers out. Inside it, the two
//! agree on the version and on the secret that they use:
//!
//! 1. The caller sends its version and a nonce.
//! 2. The listener responds with its own version, a nonce and a proof. If the versions are equal, the
//!    digest of its layout follows. If that differs or the proof is wrong, the caller sends nothing
//!    more.
//! 3. The caller sends its first message with a proof.
//!
//! A proof is an HMAC-SHA-256, keyed with the secret, over the prover's role, both nonces and the
//! message.

use std::io;

use hmac::{Hmac, KeyInit, Mac};
use serde::{Deserialize, Serialize};
use sha2::Sha256;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use wolfden_format::{CURRENT, Format};

use super::wire::{self, HandshakeRequest, HandshakeResponse};
use crate::security::cluster_secret::Secret;
use crate::security::secret_rotation::Secrets;
use crate::security::tls::{self, Connection};

/// A number that is used once.
type Nonce = [u8; 16];
type Proof = [u8; 32];

/// Step 1 of the handshake, sent by the caller.
#[derive(Serialize, Deserialize)]
struct ClientNonce {
    version: u32,
    nonce: Nonce,
}

/// Step 2 of the handshake, sent by the listener.
#[derive(Serialize, Deserialize)]
struct Challenge {
    version: u32,
    nonce: Nonce,
    proof: Proof,
}

/// Step 3 of the handshake: the encoded request with the caller's proof.
#[derive(Serialize, Deserialize)]
struct SignedRequest {
    message: Vec<u8>,
    proof: Proof,
}

/// Which side a proof comes from.
#[derive(Clone, Copy, Serialize)]
enum Role {
    Caller,
    Listener,
}

/// What a proof is bound to, besides the message.
#[derive(Clone, Copy, Serialize)]
struct Transcript {
    version: u32,
    caller_nonce: Nonce,
    listener_nonce: Nonce,
}

impl Transcript {
    fn mac(&self, secret: &Secret, role: Role, message: &[u8]) -> Hmac<Sha256> {
        let mut mac = Hmac::<Sha256>::new_from_slice(secret.as_str().as_bytes())
            .expect("HMAC takes a key of any length");
        mac.update(&postcard::to_vec(&(role, self, message)).expect("always serializable"));
        mac
    }

    fn prove(&self, secret: &Secret, role: Role, message: &[u8]) -> Proof {
        self.mac(secret, role, message).finalize().into_bytes().into()
    }

    /// Compares in constant time.
    fn verify(&self, secret: &Secret, role: Role, message: &[u8], proof: &Proof) -> bool {
        self.mac(secret, role, message).verify_slice(proof).is_ok()
    }
}

/// Why a connection to another node failed.
#[derive(Debug, thiserror::Error)]
pub enum HandshakeError {
    /// The listener does not know the secret.
    #[error(
        "the remote endpoint does not know the secret of this cluster; check that the address \
         belongs to a member"
    )]
    WrongSecret,
    #[error(
        "the other node runs another version of Wolfden (format {0}; this program uses format \
         {CURRENT}). Install the same version on every node"
    )]
    OtherFormat(Format),
    /// Anything else.
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl HandshakeError {
    /// Whether the listener does not share this node's secret.
    pub(crate) fn is_wrong_secret(&self) -> bool {
        match self {
            HandshakeError::WrongSecret => true,
            HandshakeError::OtherFormat(_) => false,
            HandshakeError::Io(error) => tls::is_foreign_certificate(error),
        }
    }
}

impl From<HandshakeError> for io::Error {
    fn from(error: HandshakeError) -> io::Error {
        match error {
            HandshakeError::WrongSecret | HandshakeError::OtherFormat(_) => {
                io::Error::other(error.to_string())
            }
            HandshakeError::Io(error) => error,
        }
    }
}

/// Authenticates the listener, sends the first request and waits for the response, for
/// [`wire::HANDSHAKE_TIMEOUT`] at most. During a rotation the listener chooses which of the two
/// accepted secrets is used.
///
/// # Errors
/// [`HandshakeError`].
pub(crate) async fn client_handshake(
    connection: &mut Connection,
    secrets: &Secrets,
    request: &HandshakeRequest,
) -> Result<HandshakeResponse, HandshakeError> {
    let handshake = run_client(connection, secrets, request);
    let result = tokio::time::timeout(wire::HANDSHAKE_TIMEOUT, handshake).await;
    let (response, secret) = result.unwrap_or_else(|_| Err(HandshakeError::Io(timed_out())))?;
    connection.secret = Some(secret);
    Ok(response)
}

async fn run_client(
    stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
    secrets: &Secrets,
    request: &HandshakeRequest,
) -> Result<(HandshakeResponse, Secret), HandshakeError> {
    let nonce = new_nonce();
    send(stream, &ClientNonce { version: CURRENT.number, nonce }).await?;
    let challenge: Challenge = receive(stream).await?;
    let is_same_version = challenge.version == CURRENT.number;
    let digest = if is_same_version { receive(stream).await? } else { None };
    let format = Format { number: challenge.version, digest };
    if format != CURRENT {
        return Err(HandshakeError::OtherFormat(format));
    }

    let transcript = Transcript {
        version: CURRENT.number,
        caller_nonce: nonce,
        listener_nonce: challenge.nonce,
    };
    let mut accepted = secrets.accepted();
    let secret =
        accepted.find(|secret| transcript.verify(secret, Role::Listener, &[], &challenge.proof));
    let secret = secret.ok_or(HandshakeError::WrongSecret)?;

    let message = postcard::to_vec(request).map_err(io::Error::other)?;
    let proof = transcript.prove(secret, Role::Caller, &message);
    send(stream, &SignedRequest { message, proof }).await?;
    Ok((receive(stream).await?, secret.clone()))
}

/// Authenticates a caller and returns its first request. An unauthenticated caller learns nothing.
///
/// The caller's certificate selects the secret; without one the current secret is used. There is no
/// timeout here: apply one outside.
///
/// # Errors
/// An I/O error, or why the caller was rejected.
pub(crate) async fn server_handshake(
    connection: &mut Connection,
    secrets: &Secrets,
) -> io::Result<HandshakeRequest> {
    let secret = connection.secret.get_or_insert_with(|| secrets.current.clone()).clone();
    run_server(connection, &secret).await
}

async fn run_server(
    stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
    secret: &Secret,
) -> io::Result<HandshakeRequest> {
    let opening: ClientNonce = receive(stream).await?;
    let nonce = new_nonce();
    let transcript =
        Transcript { version: opening.version, caller_nonce: opening.nonce, listener_nonce: nonce };
    let proof = transcript.prove(secret, Role::Listener, &[]);
    send(stream, &Challenge { version: CURRENT.number, nonce, proof }).await?;
    if opening.version != CURRENT.number {
        let format = Format { number: opening.version, digest: None };
        return Err(HandshakeError::OtherFormat(format).into());
    }
    send(stream, &CURRENT.digest).await?;

    let SignedRequest { message, proof } = receive(stream).await?;
    if !transcript.verify(secret, Role::Caller, &message, &proof) {
        return Err(io::Error::other("it does not know the secret of this cluster"));
    }
    postcard::from_bytes(&message).map_err(|_| io::Error::other("its request cannot be decoded"))
}

async fn send<T: Serialize>(stream: &mut (impl AsyncWrite + Unpin), message: &T) -> io::Result<()> {
    stream.write_all(&wire::encode(message)?).await?;
    stream.flush().await
}

async fn receive<T: serde::de::DeserializeOwned>(
    stream: &mut (impl AsyncRead + Unpin),
) -> io::Result<T> {
    wire::read(stream, wire::MAX_HANDSHAKE_BYTES)
        .await?
        .ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
}

fn new_nonce() -> Nonce {
    wolfden_os::random::bytes()
}

fn timed_out() -> io::Error {
    io::ErrorKind::TimedOut.into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::security::certificate_authority::VALIDITY;

    fn join_request() -> HandshakeRequest {
        HandshakeRequest::Join {
            name: "n2".into(),
            address: "127.0.0.1:1".into(),
            claim: wolfden_engine::state::JoinClaim::New,
            former_cluster: None,
        }
    }

    /// Runs both sides of a handshake, each with its own secret.
    async fn run_handshake(
        caller: &str,
        listener: &str,
    ) -> (Result<HandshakeResponse, HandshakeError>, io::Result<HandshakeRequest>) {
        let secret = |text: &str| Secret::parse(text).expect("a secret");
        let (mut client_stream, mut server_stream) = tokio::io::duplex(4096);
        let client = async {
            let response =
                run_client(&mut client_stream, &secret(caller).into(), &join_request()).await;
            drop(client_stream);
            response.map(|(response, _)| response)
        };
        let server = async {
            let received = run_server(&mut server_stream, &secret(listener)).await;
            if received.is_ok() {
                server_stream
                    .write_all(
                        &wire::encode(&HandshakeResponse::Welcome { incarnation: 7 })
                            .expect("within the size limit"),
                    )
                    .await
                    .expect("open");
            }
            drop(server_stream);
            received
        };
        tokio::join!(client, server)
    }

    #[tokio::test]
    async fn handshake_succeeds_with_the_same_secret() {
        let (response, received) = run_handshake("s", "s").await;
        assert_eq!(response.expect("welcome"), HandshakeResponse::Welcome { incarnation: 7 });
        assert_eq!(received.expect("request received"), join_request());
    }

    #[tokio::test]
    async fn request_is_not_sent_to_a_listener_with_the_wrong_secret() {
        let (response, received) = run_handshake("s", "S").await;
        assert!(matches!(response, Err(HandshakeError::WrongSecret)), "{response:?}");
        assert_eq!(received.expect_err("no request was sent").kind(), io::ErrorKind::UnexpectedEof);
    }

    #[tokio::test]
    async fn request_is_not_sent_to_a_listener_with_another_layout() {
        let (mut client_stream, mut server_stream) = tokio::io::duplex(4096);
        let challenge = Challenge { version: CURRENT.number, nonce: new_nonce(), proof: [0; 32] };
        let digest = CURRENT.digest.map(|digest| !digest);
        send(&mut server_stream, &challenge).await.expect("sent");
        send(&mut server_stream, &digest).await.expect("sent");

        let secrets = Secret::generate().into();
        let error = run_client(&mut client_stream, &secrets, &join_request()).await.err();

        let other = Format { digest, ..CURRENT };
        assert!(matches!(error, Some(HandshakeError::OtherFormat(found)) if found == other));
    }

    #[tokio::test]
    async fn tampered_or_reflected_proofs_are_rejected() {
        let secret = Secret::generate();
        let check = async |change: fn(&mut SignedRequest), role: Role, is_accepted: bool| {
            let (mut client_stream, mut server_stream) = tokio::io::duplex(4096);
            let client = async {
                let nonce = new_nonce();
                client_stream
                    .write_all(
                        &wire::encode(&ClientNonce { version: CURRENT.number, nonce })
                            .expect("within the size limit"),
                    )
                    .await?;
                let challenge: Challenge = receive(&mut client_stream).await?;
                let listener_nonce = challenge.nonce;
                let transcript =
                    Transcript { version: CURRENT.number, caller_nonce: nonce, listener_nonce };
                let message = postcard::to_vec(&join_request()).expect("within the size limit");
                let proof = transcript.prove(&secret, role, &message);
                let mut signed = SignedRequest { message, proof };
                change(&mut signed);
                client_stream
                    .write_all(&wire::encode(&signed).expect("within the size limit"))
                    .await
            };
            let (sent, received) = tokio::join!(client, run_server(&mut server_stream, &secret));
            sent.expect("request sent");
            assert_eq!(received.is_ok(), is_accepted, "{received:?}");
        };
        check(|_| {}, Role::Caller, true).await;
        check(|_| {}, Role::Listener, false).await;
        check(|signed| signed.message[1] ^= 1, Role::Caller, false).await;
        check(|signed| signed.proof[31] ^= 1, Role::Caller, false).await;
        check(|signed| signed.proof = [0; 32], Role::Caller, false).await;
    }

    #[tokio::test]
    async fn handshake_times_out_on_a_silent_listener() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("free port");
        let address = listener.local_addr().expect("an address").to_string();
        let secrets: Secrets = Secret::generate().into();
        let tls = tls::Tls::for_node(
            &secrets,
            "n1",
            "127.0.0.1:1",
            crate::clock::Clock::start(),
            VALIDITY,
        );
        let accept = async { Connection::accept(listener.accept().await?.0, &tls).await };
        let (stream, silent) = tokio::join!(Connection::connect(&address, &tls), accept);
        let (mut stream, _silent) = (stream.expect("connected"), silent.expect("accepted"));
        tokio::time::pause();
        let error = client_handshake(&mut stream, &secrets, &join_request())
            .await
            .expect_err("nobody answers");
        assert!(
            matches!(&error, HandshakeError::Io(error) if error.kind() == io::ErrorKind::TimedOut),
            "{error}"
        );
    }
}
