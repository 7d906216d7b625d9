//! How a node on another machine gets the secret of the cluster: with a join token, which a member
//! hands out.
//!
//! The token holds the members' addresses, identifies their certificate authority and has an expiry
//! time; an HMAC proves that its issuer knows the secret. So any member can issue one and any other
//! accepts it without coordination. The new node connects to a member over TLS and sends nothing
//! until it has verified the certificate. It then presents the token, receives the secret and joins
//! like any node ([`crate::net::join`]).

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt;
use tokio_rustls::TlsConnector;
use wolfden_api::Time;
use wolfden_client::tls;

use super::wire;
use crate::security::certificate_authority::CertificateAuthority;
use crate::security::cluster_secret::Secret;
use crate::security::tls::Connection;

/// What every join token begins with.
const TOKEN_PREFIX: &str = "wolfden-join-";
/// The maximum number of member addresses in a token.
const MAX_MEMBERS: usize = 5;
/// Timeout for redeeming the token at one member.
const MEMBER_TIMEOUT: Duration = Duration::from_secs(5);

/// A time-limited token that admits nodes to a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinToken {
    /// The fingerprint of the cluster's certificate authority.
    authority: String,
    /// Where members listen for nodes.
    pub members: Vec<SocketAddr>,
    credential: JoinCredential,
}

/// The part of the token that the joining node presents to a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct JoinCredential {
    /// Expiry time, in seconds since 1970.
    expires_at_secs: u64,
    mac: [u8; 32],
}

/// A member's response to a [`JoinCredential`].
#[derive(Serialize, Deserialize)]
enum AdmissionResponse {
    Granted(Secret),
    Refused(String),
}

/// Why a join token did not yield the cluster secret. The message includes the causes and the
/// remedy.
#[derive(Debug, thiserror::Error)]
pub enum RedeemError {
    /// `reason` is the text that the member sent.
    #[error("{member} refused the token: {reason}")]
    Refused { member: SocketAddr, reason: String },
    /// At least one member presented a certificate of another authority.
    #[error(
        "the token is no longer valid ({}). The cluster secret has been rotated, or a different \
         cluster now uses those addresses. Run `cluster node token` on a member to get a new token",
        format_errors(.errors)
    )]
    OtherAuthority { errors: Vec<(SocketAddr, io::Error)> },
    #[error(
        "no member of the cluster could be reached ({}). Check that a member is running and that \
         its port is reachable",
        format_errors(.errors)
    )]
    Unreachable { errors: Vec<(SocketAddr, io::Error)> },
}

fn format_errors(errors: &[(SocketAddr, io::Error)]) -> String {
    errors.iter().map(|(member, error)| format!("{member}: {error}")).collect::<Vec<_>>().join("; ")
}

/// Why a member refuses a [`JoinCredential`].
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum CredentialError {
    #[error("it was not issued by this cluster")]
    BadMac,
    #[error("it has expired; run `cluster node token` on a member to get a new token")]
    Expired,
}

impl JoinToken {
    /// A token valid from `now` for the given time.
    #[must_use]
    pub fn new(
        secret: &Secret,
        mut members: Vec<SocketAddr>,
        now: Time,
        validity: Duration,
    ) -> JoinToken {
        members.truncate(MAX_MEMBERS);
        let expires_at_secs = now.0 / 1000 + validity.as_secs();
        let authority = CertificateAuthority::from_secret(secret).fingerprint().to_owned();
        JoinToken {
            authority,
            members,
            credential: JoinCredential {
                expires_at_secs,
                mac: secret.derive(&JoinCredential::mac_label(expires_at_secs)),
            },
        }
    }

    /// The token in shareable form.
    #[must_use]
    pub fn encode(&self) -> String {
        format!(
            "{TOKEN_PREFIX}{}",
            BASE64.encode(postcard::to_vec(self).expect("a token is always serializable"))
        )
    }

    /// Parses a token; `None` when it is invalid or truncated.
    #[must_use]
    pub fn parse(text: &str) -> Option<JoinToken> {
        let bytes = BASE64.decode(text.trim().strip_prefix(TOKEN_PREFIX)?).ok()?;
        let (token, rest) = postcard::take_from_bytes::<JoinToken>(&bytes).ok()?;
        (rest.is_empty() && !token.members.is_empty()).then_some(token)
    }

    /// Asks the members in turn for the secret of the cluster.
    ///
    /// # Errors
    /// [`RedeemError`].
    pub async fn redeem(&self) -> Result<Secret, RedeemError> {
        let mut errors = Vec::new();
        for &member in &self.members {
            let response = tokio::time::timeout(MEMBER_TIMEOUT, self.request_secret(member)).await;
            match response.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
                Ok(AdmissionResponse::Granted(secret)) => return Ok(secret),
                Ok(AdmissionResponse::Refused(reason)) => {
                    return Err(RedeemError::Refused { member, reason });
                }
                Err(error) => errors.push((member, error)),
            }
        }

        if errors.iter().any(|(_, error)| crate::security::tls::is_foreign_certificate(error)) {
            return Err(RedeemError::OtherAuthority { errors });
        }
        Err(RedeemError::Unreachable { errors })
    }

    async fn request_secret(&self, member: SocketAddr) -> io::Result<AdmissionResponse> {
        let connector: TlsConnector = Arc::new(tls::client_config(&self.authority)).into();
        let mut connection =
            Connection::connect_tls(&member.to_string(), &connector, &self.authority).await?;
        connection.write_all(&wire::encode(&self.credential)?).await?;
        wire::read(&mut connection, wire::MAX_HANDSHAKE_BYTES)
            .await?
            .ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
    }
}

impl JoinCredential {
    fn mac_label(expires_at_secs: u64) -> String {
        format!("join until {expires_at_secs}")
    }

    fn verify(&self, secret: &Secret, now: Time) -> Result<(), CredentialError> {
        if !secret.verify(&JoinCredential::mac_label(self.expires_at_secs), &self.mac) {
            return Err(CredentialError::BadMac);
        }
        if now.0 / 1000 >= self.expires_at_secs { Err(CredentialError::Expired) } else { Ok(()) }
    }
}

/// The member's side: checks the join credential of a client without a certificate, and sends it
/// the cluster secret.
///
/// # Errors
/// An I/O error, or the reason why the token was refused.
pub(crate) async fn admit(
    mut connection: Connection,
    secret: &Secret,
    now: Time,
) -> io::Result<()> {
    let credential: Option<JoinCredential> =
        wire::read(&mut connection, wire::MAX_HANDSHAKE_BYTES).await?;
    let verified = credential.ok_or(io::ErrorKind::UnexpectedEof)?.verify(secret, now);
    let response = match &verified {
        Ok(()) => AdmissionResponse::Granted(secret.clone()),
        Err(error) => AdmissionResponse::Refused(error.to_string()),
    };
    connection.write_all(&wire::encode(&response)?).await?;
    connection.shutdown().await?;
    verified.map_err(|error| io::Error::other(format!("a join token was refused: {error}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn token_is_valid_only_for_its_cluster_until_expiry() {
        let secret = Secret::generate();
        let members = vec!["10.0.0.1:3343".parse().expect("an address"); 9];
        let token = JoinToken::new(&secret, members, Time(5_000), Duration::from_secs(60));
        let text = token.encode();
        assert_eq!(JoinToken::parse(&format!("{text}\n")), Some(token.clone()));
        assert_eq!(token.members.len(), MAX_MEMBERS);
        for damaged in
            ["", "wolfden-join-", &text[1..], &text[..text.len() - 2], &format!("{text}AAAA")]
        {
            assert_eq!(JoinToken::parse(damaged), None, "{damaged}");
        }
        assert_eq!(token.credential.verify(&secret, Time(64_000)), Ok(()));
        assert_eq!(token.credential.verify(&secret, Time(65_000)), Err(CredentialError::Expired));
        assert_eq!(
            token.credential.verify(&Secret::generate(), Time(6_000)),
            Err(CredentialError::BadMac)
        );
        let extended = JoinCredential {
            expires_at_secs: token.credential.expires_at_secs + 1,
            ..token.credential
        };
        assert_eq!(
            extended.verify(&secret, Time(6_000)),
            Err(CredentialError::BadMac),
            "the expiry time cannot be forged"
        );
    }
}
