//! Joining: a new node contacts a member, its sponsor, and receives its ids and what it needs to
//! reach the others. This module is the new node's side; the sponsor's side is in `peer_server`.
//!
//! The sponsor proposes the new node to the cluster like any other change, so joining requires
//! quorum. A member may join again with an empty store (`--rebuild`), and another machine may take
//! a member's place (`--replace`; see [`JoinClaim`]). In both cases the node keeps its id but gets
//! a new voter id, because its new store has no record of its earlier votes.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use wolfden_api::{Guid, Refusal};
use wolfden_engine::state::{JoinClaim, WAIT_SECONDS_FACT};

use super::handshake::{self, HandshakeError};
use super::wire::{HandshakeRequest, HandshakeResponse};
use crate::clock::Clock;
use crate::security::certificate_authority::VALIDITY;
use crate::security::secret_rotation::Secrets;
use crate::security::tls::{Connection, Tls};
use crate::store::identity::Membership;

/// How long a newcomer retries before giving up.
pub const JOIN_TIMEOUT: Duration = Duration::from_secs(60);
/// The delay between two rounds through all sponsors.
const RETRY_DELAY: Duration = Duration::from_millis(300);
/// How many rounds are made when all sponsors that respond have another secret and the rest are
/// unreachable.
const MAX_WRONG_SECRET_ROUNDS: u32 = 10;
/// Timeout of a request to one sponsor.
const SPONSOR_TIMEOUT: Duration = Duration::from_secs(5);
/// The longest name of a node, in characters: what NetBIOS allows (reference 08.1).
pub const MAX_NAME_CHARS: usize = 15;

/// A node asking to join.
#[derive(Clone, Copy, Debug)]
pub struct JoinRequest<'a> {
    pub name: &'a str,
    /// Where it listens for other nodes.
    pub address: &'a str,
    /// The secret of the cluster, and the next one if it was about to get one.
    pub secrets: &'a Secrets,
    /// Whether the node claims to be new, returning or a replacement.
    pub claim: JoinClaim,
    /// The cluster that its folder belongs to; a voter id in its claim counts only there.
    pub former_cluster: Option<Guid>,
}

/// Why a newcomer did not become a member.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// A sponsor refused permanently.
    #[error("{sponsor} refused: {reason}")]
    Refused { sponsor: String, reason: String },
    /// The node tried to rejoin, but is no longer a member. The text says what to do.
    #[error("{0}")]
    Expelled(String),
    /// Every address has a listener, but none knows the secret.
    #[error(
        "no node at {} accepts this node's secret; use the addresses and the secret of the same \
         cluster. If the secret has been rotated, run `cluster node token` on a member to get a \
         new join token",
        .sponsors.join(", ")
    )]
    WrongSecret {
        /// The addresses.
        sponsors: Vec<String>,
    },
    /// No sponsor admitted the node in time.
    #[error(
        "no member admitted this node within {} s; last answers: {}. Start one of the named nodes, \
         and check that its cluster has quorum",
        JOIN_TIMEOUT.as_secs(),
        format_responses(.last_responses)
    )]
    TimedOut {
        /// Each sponsor's address, with its last refusal or why it was not reached.
        last_responses: Vec<(String, String)>,
    },
}

fn format_responses(responses: &[(String, String)]) -> String {
    if responses.is_empty() {
        return "none came".into();
    }
    responses
        .iter()
        .map(|(sponsor, response)| format!("{sponsor}: {response}"))
        .collect::<Vec<_>>()
        .join("; ")
}

/// A name that no node may have.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{name:?} is not a valid node name; use 1 to {MAX_NAME_CHARS} letters, digits, hyphens and \
     underscores"
)]
pub struct NodeNameError {
    pub name: String,
}

/// Why other nodes could not use a joining node's address.
#[derive(Debug, thiserror::Error)]
pub(crate) enum AddressError {
    #[error("{0:?} is not an address; write it as 127.0.0.1:PORT")]
    Malformed(String),
    #[error(
        "{0} is not an address that other nodes can connect to; specify one of this computer's \
         addresses"
    )]
    Unspecified(SocketAddr),
    #[error("{0} is not on a loopback interface; this cluster's nodes listen only on loopback")]
    NotLoopback(SocketAddr),
    #[error("other machines cannot reach {0}; listen on this computer's network address")]
    Loopback(SocketAddr),
}

/// Asks the sponsors in turn until one of them has made this node a member.
///
/// # Errors
/// [`JoinError`].
pub async fn join(sponsors: &[String], request: JoinRequest<'_>) -> Result<Membership, JoinError> {
    let JoinRequest { name, address, secrets, .. } = request;
    let tls = Tls::for_node(secrets, name, address, Clock::start(), VALIDITY);
    let mut last_responses: BTreeMap<&str, String> = BTreeMap::new();
    let rounds = async {
        let mut round = 0;
        loop {
            round += 1;
            let mut wrong_secret = 0;
            let mut unreachable = 0;
            for sponsor in sponsors {
                let response = match request_join(sponsor, request, &tls).await {
                    Ok(HandshakeResponse::Joined(membership)) => return Ok(membership),
                    Ok(HandshakeResponse::Refused { reason, is_temporary: false }) => {
                        return Err(JoinError::Refused { sponsor: sponsor.clone(), reason });
                    }
                    Ok(HandshakeResponse::Expelled(reason)) => {
                        return Err(JoinError::Expelled(reason));
                    }
                    Ok(HandshakeResponse::Refused { reason, is_temporary: true }) => reason,
                    Ok(
                        HandshakeResponse::Welcome { .. }
                        | HandshakeResponse::Superseded { .. }
                        | HandshakeResponse::Start { .. }
                        | HandshakeResponse::ClusterStopped,
                    ) => "it sent an unexpected answer".to_owned(),
                    Err(error @ HandshakeError::OtherFormat(_)) => {
                        return Err(JoinError::Refused {
                            sponsor: sponsor.clone(),
                            reason: error.to_string(),
                        });
                    }
                    Err(error) => {
                        if error.is_wrong_secret() {
                            wrong_secret += 1;
                        } else {
                            unreachable += 1;
                        }
                        error.to_string()
                    }
                };
                last_responses.insert(sponsor, response);
            }

            let should_give_up = unreachable == 0 || round >= MAX_WRONG_SECRET_ROUNDS;
            let has_only_errors = wrong_secret + unreachable == sponsors.len();
            if wrong_secret > 0 && has_only_errors && should_give_up {
                return Err(JoinError::WrongSecret { sponsors: sponsors.to_vec() });
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    };

    match tokio::time::timeout(JOIN_TIMEOUT, rounds).await {
        Ok(result) => result,
        Err(_) => {
            let last_responses = last_responses
                .into_iter()
                .map(|(sponsor, response)| (sponsor.to_owned(), response));
            Err(JoinError::TimedOut { last_responses: last_responses.collect() })
        }
    }
}

async fn request_join(
    sponsor: &str,
    request: JoinRequest<'_>,
    tls: &Tls,
) -> Result<HandshakeResponse, HandshakeError> {
    let exchange = async {
        let mut connection = Connection::connect(sponsor, tls).await?;
        let JoinRequest { name, address, secrets, claim, former_cluster } = request;
        let join = HandshakeRequest::Join {
            name: name.to_owned(),
            address: address.to_owned(),
            claim,
            former_cluster,
        };
        handshake::client_handshake(&mut connection, secrets, &join).await
    };
    let timed_out = || HandshakeError::Io(std::io::ErrorKind::TimedOut.into());
    tokio::time::timeout(SPONSOR_TIMEOUT, exchange).await.unwrap_or_else(|_| Err(timed_out()))
}

/// Whether the wait for admission is so long that the node should report it instead of retrying.
pub(crate) fn is_long_wait(refusal: &Refusal) -> bool {
    let seconds = refusal.facts.iter().find(|(name, _)| name == WAIT_SECONDS_FACT);
    seconds
        .and_then(|(_, seconds)| seconds.parse::<u64>().ok())
        .is_some_and(|seconds| seconds > JOIN_TIMEOUT.as_secs() / 2)
}

/// Validates a node name.
///
/// # Errors
/// Unless the name has 1 to [`MAX_NAME_CHARS`] ASCII letters, digits, hyphens and underscores.
pub fn check_node_name(name: &str) -> Result<(), NodeNameError> {
    let has_valid_chars = name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'));
    if name.is_empty() || name.chars().count() > MAX_NAME_CHARS || !has_valid_chars {
        return Err(NodeNameError { name: name.to_owned() });
    }
    Ok(())
}

/// Validates a joining node's address. Either all nodes of a cluster use loopback addresses, or
/// none does.
pub(crate) fn check_address(address: &str, own_address: &str) -> Result<(), AddressError> {
    let address: SocketAddr =
        address.parse().map_err(|_| AddressError::Malformed(address.to_owned()))?;
    if address.port() == 0 || address.ip().is_unspecified() {
        return Err(AddressError::Unspecified(address));
    }

    let is_loopback_cluster =
        own_address.parse::<SocketAddr>().is_ok_and(|own| own.ip().is_loopback());
    if is_loopback_cluster && !address.ip().is_loopback() {
        return Err(AddressError::NotLoopback(address));
    }
    if !is_loopback_cluster && address.ip().is_loopback() {
        return Err(AddressError::Loopback(address));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::security::cluster_secret::Secret;

    #[test]
    fn node_names_and_addresses_are_validated() {
        for good in ["n1", "node_1-B"] {
            assert_eq!(check_node_name(good), Ok(()));
        }
        for bad in ["", "a\\b", "a234567890123456"] {
            assert!(
                check_node_name(bad)
                    .is_err_and(|error| error.to_string().contains("not a valid node name")),
                "{bad}"
            );
        }
        let (lab, network) = ("127.0.0.1:1", "10.0.0.1:3343");
        let check = |address: &str, own_address: &str, expected: &str| {
            let problem = check_address(address, own_address)
                .err()
                .map(|error| error.to_string())
                .unwrap_or_default();
            assert!(
                problem.contains(expected) && problem.is_empty() == expected.is_empty(),
                "{address}: {problem}"
            );
        };
        check("127.0.0.1:5", lab, "");
        check("[::1]:5", lab, "");
        check("10.0.0.2:5", lab, "not on a loopback interface");
        check("10.0.0.2:5", network, "");
        check("127.0.0.1:5", network, "other machines cannot reach");
        check("0.0.0.0:5", network, "not an address that");
        check("127.0.0.1:0", lab, "not an address that");
        check("localhost", lab, "not an address;");
    }

    #[tokio::test]
    async fn join_without_sponsors_times_out() {
        tokio::time::pause();
        let secrets = Secret::generate().into();
        let request = JoinRequest {
            name: "n1",
            address: "127.0.0.1:5",
            secrets: &secrets,
            claim: JoinClaim::New,
            former_cluster: None,
        };
        let error = join(&[], request).await.expect_err("no sponsor");
        assert!(matches!(error, JoinError::TimedOut { .. }), "{error}");
    }
}
