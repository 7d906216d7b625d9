//! How a node proves that it is a member, and what it derives from the cluster secret.
//!
//! Two nodes of one build agree whatever they compute. So the bytes here are written by hand, and
//! the derived values were computed with Python's `hmac` and `cryptography`. A change needs a new
//! format version.

use std::time::Duration;

use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use wolfden_api::{Guid, Time};
use wolfden_format::CURRENT;
use wolfden_node::clock::Clock;
use wolfden_node::net::join_token::JoinToken;
use wolfden_node::security::certificate_authority::VALIDITY;
use wolfden_node::security::cluster_secret::Secret;
use wolfden_node::security::resource_encryption::ResourceCipher;
use wolfden_node::security::tls::{Connection, Tls};

use crate::quorum::harness::Harness;
use crate::support::runtime;

const WIRE_VERSION: u8 = CURRENT.number as u8;
const CALLER: u8 = 0;
const LISTENER: u8 = 1;
/// `HandshakeRequest::Start`, for any node, in the normal mode.
const START_REQUEST: [u8; 3] = [2, 0, 0];
/// `HandshakeResponse::Start`: n1 is running.
const START_RESPONSE: [u8; 5] = [5, 2, b'n', b'1', 1];

#[test]
fn node_answers_a_caller_of_its_own_version_only() {
    let harness = Harness::new();
    let node = harness.form("n1");
    let secret = Secret::parse(harness.identity("n1")["secret"].as_str().expect("a text"))
        .expect("a secret");
    runtime().block_on(async {
        node.wait_until_up(&["n1"]).await;
        let tls =
            Tls::for_node(&secret.clone().into(), "n2", "127.0.0.1:0", Clock::start(), VALIDITY);
        let mut connection =
            Connection::connect(&node.ready.peer, &tls).await.expect("a member can connect");

        let opening = [&[WIRE_VERSION][..], &[7; 16]].concat();
        let challenge = exchange(&mut connection, &opening).await;
        assert_eq!((challenge[0], challenge.len()), (WIRE_VERSION, 1 + 16 + 32));
        let (nonce, listener_proof) = challenge[1..].split_at(16);
        let transcript = [opening.as_slice(), nonce].concat();
        assert_eq!(listener_proof, proof(&secret, LISTENER, &transcript, &[]));

        let digest = [vec![1], CURRENT.to_bytes().split_off(1)].concat();
        assert_eq!(receive(&mut connection).await, digest);

        let request =
            [with_length(&START_REQUEST), proof(&secret, CALLER, &transcript, &START_REQUEST)]
                .concat();
        assert_eq!(exchange(&mut connection, &request).await, START_RESPONSE);

        // Another version learns this node's version, so that it can explain the refusal.
        let mut connection =
            Connection::connect(&node.ready.peer, &tls).await.expect("a member can connect");
        let opening = [&[WIRE_VERSION - 1][..], &[7; 16]].concat();
        assert_eq!(exchange(&mut connection, &opening).await[0], WIRE_VERSION);
        assert!(connection.read_u8().await.is_err());
    });
}

#[test]
fn secret_gives_the_expected_authority_tokens_and_keys() {
    let secret = Secret::parse("a secret of 0.1.0").expect("a secret");
    assert_eq!(secret.fingerprint(), "6ada47b49277da6a00df448ef1b1f812");

    // A join token begins with the fingerprint of the authority's key.
    let members = vec!["127.0.0.1:3343".parse().expect("an address")];
    assert_eq!(
        JoinToken::new(&secret, members, Time(1_000_000), Duration::from_secs(60)).encode(),
        "wolfden-join-IDE0NWVlMzZhZDc2OGJhMzMzNmNiZDIzZjZlNmRjMTNlAQB_AAABjxqkCIaGPfY9Rkc2fZt-RDUbRRzmRcHeZvDuAp_CtmTycLCn"
    );

    let ciphertext = "01000102030405060708090a0b0c0d0e0f1011121314151617b7aeb82a5097a7997dbfbe05ae7d767a3065a25f";
    let plaintext = ResourceCipher::new(secret).decrypt(
        Guid(16),
        "Password",
        &hex::decode(ciphertext).expect("hex"),
    );
    assert_eq!(plaintext, Some(b"kept".to_vec()));
}

/// Sends one frame and returns the body of the next.
async fn exchange(connection: &mut Connection, body: &[u8]) -> Vec<u8> {
    let length = u32::try_from(body.len()).expect("a short message").to_le_bytes();
    connection.write_all(&[&length[..], body].concat()).await.expect("the node reads");
    connection.flush().await.expect("the node reads");
    receive(connection).await
}

async fn receive(connection: &mut Connection) -> Vec<u8> {
    let mut answer = vec![0; connection.read_u32_le().await.expect("the node answers") as usize];
    connection.read_exact(&mut answer).await.expect("the frame is whole");
    answer
}

fn proof(secret: &Secret, role: u8, transcript: &[u8], message: &[u8]) -> Vec<u8> {
    let mut mac =
        Hmac::<Sha256>::new_from_slice(secret.as_str().as_bytes()).expect("any length will do");
    mac.update(&[&[role][..], transcript, with_length(message).as_slice()].concat());
    mac.finalize().into_bytes().to_vec()
}

/// A list of fewer than 128 bytes.
fn with_length(bytes: &[u8]) -> Vec<u8> {
    [&[u8::try_from(bytes.len()).expect("a short list")][..], bytes].concat()
}
