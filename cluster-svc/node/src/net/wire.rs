//! The messages between nodes and their encoding.
//!
//! Messages are frames (`wolfden_api::frame`). A connection begins with both sides proving that
//! they know the secret of the cluster ([`super::handshake`]). With its proof the
//! caller sends a [`HandshakeRequest`]: a member's hello, or a new node's request to join; the
//! listener replies with one [`HandshakeResponse`]. After a hello the connection carries [`Frame`]s
//! from the caller to the listener only; each node connects to the others, so two nodes that can
//! reach each other have two connections.
//!
//! All of it goes over TLS ([`crate::security::tls`]).

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tokio::io::AsyncRead;
use wolfden_api::call::MonitorKey;
use wolfden_api::frame::FrameCodec;
use wolfden_api::{Guid, NodeId};
use wolfden_engine::replica::VoterId;
use wolfden_engine::state::JoinClaim;
use wolfden_engine::{Lineage, PeerMessage};

use super::start_request::{StartOutcome, StartRequest};
use crate::store::identity::Membership;

/// The largest frame between members, in bytes. It has to hold a snapshot of the whole cluster
/// state.
pub const MAX_FRAME_BYTES: u32 = 64 << 20;
/// The largest frame before the first [`Frame`], in bytes. It limits what is read from an
/// unauthenticated peer.
pub const MAX_HANDSHAKE_BYTES: u32 = 64 << 10;
/// How long a caller waits until its first message is answered.
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);

/// The first message of a caller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HandshakeRequest {
    /// A member opens a peer connection.
    Hello(Hello),
    /// A request to join.
    Join {
        name: String,
        /// Where it listens for other nodes.
        address: String,
        /// Whether the node claims to be new, returning or a replacement.
        claim: JoinClaim,
        /// The cluster that its folder belongs to; a voter id in its claim counts only there.
        former_cluster: Option<Guid>,
    },
    /// An administrator wants a service started.
    Start(StartRequest),
}

/// Identifies a connecting member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// The cluster it belongs to.
    pub cluster: Guid,
    /// The sender.
    pub from: NodeId,
    /// Its name, because another lineage may have given its id to another node.
    pub name: String,
    /// The incarnation of its service.
    pub incarnation: u64,
    /// Where it listens itself.
    pub address: String,
    /// The intended receiver.
    pub to: NodeId,
    /// Its store's voter id.
    pub voter: VoterId,
    /// The lineage of its store.
    pub lineage: Lineage,
}

/// The answer to the first message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HandshakeResponse {
    /// The hello was accepted.
    Welcome {
        /// The incarnation of the listener's service.
        incarnation: u64,
    },
    /// The connection ends here.
    Refused {
        /// Why, and what to do.
        reason: String,
        /// Asking again later may help (no quorum at the moment, for example).
        is_temporary: bool,
    },
    /// The join was accepted.
    Joined(Membership),
    /// The caller is no longer a member; retrying does not help. The text says what to do.
    Expelled(String),
    /// Quorum was forced without the caller.
    Superseded {
        /// The name of the listener's node.
        name: String,
        lineage: Lineage,
    },
    /// The answer to a request to start.
    Start {
        /// The name of the listener's node.
        name: String,
        outcome: StartOutcome,
    },
    /// The cluster has stopped, and the caller's incarnation with it.
    ClusterStopped,
}

/// What goes over a connection after the hello.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Frame {
    /// From engine to engine.
    Engine(PeerMessage),
    /// From driver to driver.
    Gossip(Gossip),
}

/// A node's periodic report about itself. It is sent directly to its peers, and is not replicated.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gossip {
    /// The process of its Cluster service.
    pub process_id: u32,
    /// Where its REST API listens.
    pub api_address: String,
    /// Its monitor processes.
    pub monitors: Vec<(MonitorKey, u32)>,
    /// Its addresses for other nodes, to help a peer that has lost one.
    pub peer_addresses: BTreeMap<NodeId, String>,
    /// What it has seen of the witness, if there is one.
    pub witness: Option<wolfden_engine::ReachReport>,
}

/// The whole frame of a message, length included.
///
/// # Errors
/// `InvalidData` when the message is over [`MAX_FRAME_BYTES`].
pub fn encode<T: Serialize>(message: &T) -> io::Result<Vec<u8>> {
    Ok(FrameCodec::with_limit(MAX_FRAME_BYTES).encode(message)?)
}

/// Waits for one message of at most `limit` bytes. `None` = the other side ended the connection
/// between two frames.
///
/// # Errors
/// `InvalidData` for a malformed message, `UnexpectedEof` inside a frame, or a socket error.
pub async fn read<T: DeserializeOwned>(
    reader: &mut (impl AsyncRead + Unpin),
    limit: u32,
) -> io::Result<Option<T>> {
    Ok(crate::net::frames::read(reader, FrameCodec::with_limit(limit)).await?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn join_request() -> HandshakeRequest {
        HandshakeRequest::Join {
            name: "n2".into(),
            address: "127.0.0.1:1".into(),
            claim: JoinClaim::New,
            former_cluster: None,
        }
    }

    /// Reads one message from `bytes` and compares the kind of outcome.
    async fn check_read(bytes: &[u8], expected: &str) {
        let actual = match read::<HandshakeRequest>(&mut &bytes[..], MAX_HANDSHAKE_BYTES).await {
            Ok(Some(message)) => {
                assert_eq!(message, join_request());
                "message"
            }
            Ok(None) => "end",
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => "cut short",
            Err(error) if error.kind() == io::ErrorKind::InvalidData => "no message",
            Err(error) => panic!("{error}"),
        };
        assert_eq!(actual, expected, "{bytes:02x?}");
    }

    #[tokio::test]
    async fn read_classifies_valid_truncated_and_malformed_input() {
        let frame = encode(&join_request()).expect("a small message fits");
        check_read(&frame, "message").await;
        check_read(&[], "end").await;
        check_read(&frame[..3], "cut short").await;
        check_read(&frame[..frame.len() - 1], "cut short").await;
        check_read(b"GET / HTTP/1.1\r\n\r\n", "no message").await;
        // A length of 1, and a byte that is no message.
        check_read(&[1, 0, 0, 0, 0xff], "no message").await;
        let mut longer = frame.clone();
        longer[0] += 1;
        longer.push(0);
        check_read(&longer, "no message").await;
        for offset in 0..frame.len() {
            for bit in 0..8 {
                let mut damaged = frame.clone();
                damaged[offset] ^= 1 << bit;
                // Any result is acceptable; the call only must not panic.
                let _ = read::<HandshakeRequest>(&mut &damaged[..], MAX_HANDSHAKE_BYTES).await;
            }
        }
    }
}
