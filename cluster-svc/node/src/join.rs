//! Joining: a new node contacts a member, its sponsor, and receives its ids and what it needs to reach the others.
//!
//! The sponsor proposes the newcomer to the cluster like any other change, so it takes a quorum. A known name may ask
//! again when it comes with an empty store (`--rebuild`): it keeps its node id and gets a new voter id, because its store
//! has forgotten for whom it voted.

use std::net::SocketAddr;
use std::time::Duration;

use clusreg::VecMap;
use cluster_engine::state::{Answer, Command, FunctionalLevel};
use cluster_engine::{NotDone, code};

use super::authority::VALIDITY;
use super::clock::Clock;
use super::handle::NodeHandle;
use super::peers::PeerSetting;
use super::secret::{self, CallError};
use super::secrets::Secrets;
use super::start::functional_level;
use super::tls::{Connection, Tls};
use super::wire::{First, FirstAnswer, Membership};

/// How long a newcomer retries before giving up.
pub const JOIN_LIMIT: Duration = Duration::from_secs(60);
/// The pause between two rounds of asking.
const ROUND_PAUSE: Duration = Duration::from_millis(300);
/// How many rounds are made when those who answer have another secret, and the others say nothing.
const STRANGE_ROUNDS: u32 = 10;
/// How long one sponsor may take.
const SPONSOR_LIMIT: Duration = Duration::from_secs(5);
/// The longest name of a node, in characters: what NetBIOS allows (reference 08.1).
pub const MAX_NAME_CHARS: usize = 15;

/// A node asking to join.
#[derive(Clone, Copy, Debug)]
pub struct Applicant<'a> {
    pub name: &'a str,
    /// Where it listens for other nodes.
    pub address: &'a str,
    /// The secret of the cluster, and the next one if it was about to get one.
    pub secrets: &'a Secrets,
    /// It is a node of the cluster already, and comes back with an empty store.
    pub returns: bool,
}

/// Why a newcomer did not become a member.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// A sponsor refused permanently.
    #[error("{sponsor} refused: {reason}")]
    Refused { sponsor: String, reason: String },
    /// Every address has a listener, but none knows the secret.
    #[error(
        "nobody at {sponsors} knows the secret that this node was given; use the addresses and the secret of the \
         same cluster. If its secret was rotated since, `cluster node token` on a member makes a new join token"
    )]
    OtherSecret {
        /// The addresses.
        sponsors: String,
    },
    /// Nobody could help in time.
    #[error("no member admitted this node within {} s; last answers: {last}. Start one of the named nodes, and check that its cluster has quorum", JOIN_LIMIT.as_secs())]
    NobodyHelped {
        /// Each one's last response.
        last: String,
    },
}

/// Asks the sponsors in turn until one of them has made this node a member.
///
/// # Errors
/// [`JoinError`].
pub async fn join(sponsors: &[String], applicant: Applicant<'_>) -> Result<Membership, JoinError> {
    let Applicant { name, address, secrets, .. } = applicant;
    let tls = Tls::of_node(secrets, name, address, Clock::start(), VALIDITY);
    let mut last: VecMap<&str, String> = VecMap::new();
    let rounds = async {
        let mut round = 0;
        loop {
            round += 1;
            let (mut strangers, mut silent) = (0, 0);
            for sponsor in sponsors {
                let told = match ask(sponsor, applicant, tls.as_ref()).await {
                    Ok(FirstAnswer::Joined(membership)) => return Ok(membership),
                    Ok(FirstAnswer::Refused { reason, is_temporary: false }) => {
                        return Err(JoinError::Refused { sponsor: sponsor.clone(), reason });
                    }
                    Ok(FirstAnswer::Refused { reason, is_temporary: true } | FirstAnswer::Expelled(reason)) => reason,
                    Ok(FirstAnswer::Welcome { .. }) => "it sent an unexpected answer".to_owned(),
                    Err(error) => {
                        *(if error.is_stranger() { &mut strangers } else { &mut silent }) += 1;
                        error.to_string()
                    }
                };
                last.insert(sponsor, told);
            }
            let is_over = silent == 0 || round >= STRANGE_ROUNDS;
            if strangers > 0 && strangers + silent == sponsors.len() && is_over {
                return Err(JoinError::OtherSecret { sponsors: sponsors.join(", ") });
            }
            tokio::time::sleep(ROUND_PAUSE).await;
        }
    };
    match tokio::time::timeout(JOIN_LIMIT, rounds).await {
        Ok(result) => result,
        Err(_) => {
            let told: Vec<String> = last.iter().map(|(sponsor, told)| format!("{sponsor}: {told}")).collect();
            Err(JoinError::NobodyHelped { last: if told.is_empty() { "none came".into() } else { told.join("; ") } })
        }
    }
}

async fn ask(sponsor: &str, applicant: Applicant<'_>, tls: Option<&Tls>) -> Result<FirstAnswer, CallError> {
    let exchange = async {
        let mut connection = Connection::open(sponsor, tls).await?;
        let Applicant { name, address, secrets, returns } = applicant;
        let level = functional_level();
        let join = First::Join { name: name.to_owned(), address: address.to_owned(), returns, level };
        secret::call(&mut connection, secrets, &join).await
    };
    let timed_out = || CallError::Io(std::io::ErrorKind::TimedOut.into());
    tokio::time::timeout(SPONSOR_LIMIT, exchange).await.unwrap_or_else(|_| Err(timed_out()))
}

/// The sponsor's side: answers a newcomer that knows the secret.
pub(super) async fn sponsor(
    handle: &NodeHandle,
    setting: &PeerSetting,
    name: String,
    address: String,
    returns: bool,
    level: FunctionalLevel,
) -> FirstAnswer {
    let identity = &setting.identity;
    let refused = |reason: String, is_temporary| FirstAnswer::Refused { reason, is_temporary };
    if let Some(fault) = fault_of(&name).or_else(|| fault_of_address(&address, &identity.address)) {
        return refused(fault, false);
    }
    let applicant = name.clone();
    if let Ok(Err(refusal)) = handle.read(move |engine, _| engine.state().check_reach(&applicant, level)).await {
        return refused(refusal.to_string(), false);
    }
    let (node, voter) = match handle.submit(Command::AddNode { name, address }).await {
        Ok(Answer::Node { node, voter }) => (node, voter),
        Ok(Answer::Done | Answer::Pending | Answer::Imported(_)) => {
            return refused("the sponsor did not understand its own cluster's answer".into(), true);
        }
        // A name that asks again keeps its node id, so it may ask again whatever became of this.
        Err(told) => {
            let is_temporary = match &told {
                NotDone::Unknown(_) => true,
                // The former life of a node that comes back may count as up for another moment.
                NotDone::Refused(refusal) if refusal.code == code::ERROR_CLUSTER_NODE_EXISTS => returns,
                NotDone::Refused(refusal) => matches!(
                    refusal.code,
                    code::ERROR_CLUSTER_NO_QUORUM
                        | code::ERROR_CLUSTER_SHUTTING_DOWN
                        | code::ERROR_CLUSTER_NODE_NOT_READY
                ),
            };
            return refused(format!("{told} (error {})", told.code()), is_temporary);
        }
    };
    let known = handle
        .read(|engine, _| {
            let nodes = engine.state().nodes.iter();
            let peers = nodes.map(|(id, node)| (*id, node.config.address.clone())).collect();
            (peers, engine.config().lineage)
        })
        .await;
    match known {
        Ok((peers, lineage)) => FirstAnswer::Joined(Membership {
            cluster: identity.cluster_id(),
            node,
            voter,
            seed: identity.seed,
            lineage,
            peers,
            former_secrets: setting.secrets.borrow().former.clone(),
        }),
        Err(gone) => refused(gone.to_string(), true),
    }
}

/// What is wrong with a newcomer's name, before the cluster is asked.
pub fn fault_of(name: &str) -> Option<String> {
    let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'));
    (name.is_empty() || name.chars().count() > MAX_NAME_CHARS || !is_plain).then(|| {
        format!("{name:?} is not a valid node name; use 1 to {MAX_NAME_CHARS} letters, digits, hyphens and underscores")
    })
}

/// What is wrong with a newcomer's address. All nodes of a cluster live on one computer, or all can be reached from others.
fn fault_of_address(address: &str, own: &str) -> Option<String> {
    let is_loopback = |address: &SocketAddr| address.ip().is_loopback();
    let is_here = own.parse().is_ok_and(|own| is_loopback(&own));
    match address.parse::<SocketAddr>() {
        Ok(address) if address.port() == 0 || address.ip().is_unspecified() => {
            Some(format!("{address} is not an address that other nodes can connect to; name one of this computer"))
        }
        Ok(address) if is_here && !is_loopback(&address) => Some(format!(
            "{address} is not on a loopback interface, where all nodes of this cluster are; they talk without TLS and only there"
        )),
        Ok(address) if !is_here && is_loopback(&address) => Some(format!(
            "other machines cannot reach {address}; listen at the address that this computer has on the network"
        )),
        Ok(_) => None,
        Err(_) => Some(format!("{address:?} is not an address; write it as 127.0.0.1:PORT")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::secret::Secret;

    #[test]
    fn newcomers_are_looked_at_first() {
        for good in ["n1", "node_1-B"] {
            assert_eq!(fault_of(good), None);
        }
        for bad in ["", "a\\b", "a234567890123456"] {
            assert!(fault_of(bad).is_some_and(|fault| fault.contains("not a valid node name")), "{bad}");
        }
        let (lab, network) = ("127.0.0.1:1", "10.0.0.1:3343");
        let check = |address: &str, own: &str, expected: &str| {
            let fault = fault_of_address(address, own).unwrap_or_default();
            assert!(fault.contains(expected) && fault.is_empty() == expected.is_empty(), "{address}: {fault}");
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
    async fn nobody_there_is_told_after_the_limit() {
        tokio::time::pause();
        let secrets = Secret::draw().into();
        let applicant = Applicant { name: "n1", address: "127.0.0.1:5", secrets: &secrets, returns: false };
        let error = join(&[], applicant).await.expect_err("no sponsor");
        assert!(matches!(error, JoinError::NobodyHelped { .. }), "{error}");
    }
}
