//! How a node on another machine gets the secret of the cluster: with a join token, which a member hands out.
//!
//! The token holds the members' addresses, identifies their certificate authority and has an expiry time; an HMAC
//! proves that its issuer knows the secret. So any member can issue one and any other accepts it without coordination.
//! The new node connects to a member over TLS and sends nothing until it has verified the certificate. It then presents
//! the token, receives the secret and joins like any node ([`super::join`]).

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use cluster_engine::Time;
use resapi_sys_mock::access::tls;
use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt;
use tokio_rustls::TlsConnector;

use super::authority::Authority;
use super::secret::Secret;
use super::tls::Connection;
use super::wire;

/// What every join token begins with.
const START: &str = "wolfden-join-";
/// The most members that a token names.
const MAX_MEMBERS: usize = 5;
/// How long one member may take.
const MEMBER_LIMIT: Duration = Duration::from_secs(5);

/// Lets nodes into a cluster for a while.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinToken {
    authority: String,
    /// Where members listen for nodes.
    pub members: Vec<SocketAddr>,
    pass: Pass,
}

/// What the newcomer shows to a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Pass {
    /// Good until then, in seconds since 1970.
    until: u64,
    seal: [u8; 32],
}

/// What the member answers.
#[derive(Serialize, Deserialize)]
enum Admission {
    Granted(Secret),
    Refused(String),
}

impl JoinToken {
    /// A token valid from `now` for the given time.
    #[must_use]
    pub fn new(secret: &Secret, mut members: Vec<SocketAddr>, now: Time, span: Duration) -> JoinToken {
        members.truncate(MAX_MEMBERS);
        let until = now.0 / 1000 + span.as_secs();
        let authority = Authority::of(secret).fingerprint().to_owned();
        JoinToken { authority, members, pass: Pass { until, seal: secret.made_of(&Pass::purpose(until)) } }
    }

    /// The token in shareable form.
    #[must_use]
    pub fn text(&self) -> String {
        format!("{START}{}", BASE64.encode(postcard::to_stdvec(self).expect("plain values of ours have a length")))
    }

    /// Parses a token; `None` when it is invalid or truncated.
    #[must_use]
    pub fn read(text: &str) -> Option<JoinToken> {
        let bytes = BASE64.decode(text.trim().strip_prefix(START)?).ok()?;
        let (token, rest) = postcard::take_from_bytes::<JoinToken>(&bytes).ok()?;
        (rest.is_empty() && !token.members.is_empty()).then_some(token)
    }

    /// Asks the members in turn for the secret of the cluster.
    ///
    /// # Errors
    /// A message with a remedy.
    pub async fn redeem(&self) -> Result<Secret, String> {
        let (mut told, mut strangers) = (Vec::new(), 0);
        for member in &self.members {
            let answer = tokio::time::timeout(MEMBER_LIMIT, self.ask(*member)).await;
            match answer.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
                Ok(Admission::Granted(secret)) => return Ok(secret),
                Ok(Admission::Refused(reason)) => return Err(format!("{member} refused the token: {reason}")),
                Err(error) => {
                    strangers += usize::from(super::tls::is_stranger(&error));
                    told.push(format!("{member}: {error}"));
                }
            }
        }
        if strangers > 0 {
            let all = told.join("; ");
            return Err(format!(
                "the token is no longer valid ({all}). The cluster secret was rotated since it was made, or another \
                 cluster is at those addresses now. `cluster node token` on a member makes a new one"
            ));
        }
        let all = told.join("; ");
        Err(format!(
            "no member of the cluster could be asked ({all}). Check that one runs and its port can be reached from here"
        ))
    }

    async fn ask(&self, member: SocketAddr) -> io::Result<Admission> {
        let connector: TlsConnector = Arc::new(tls::client(&self.authority)).into();
        let mut connection = Connection::secure(&member.to_string(), &connector, &self.authority).await?;
        connection.write_all(&wire::encode(&self.pass)?).await?;
        wire::read(&mut connection, wire::MAX_FIRST_BYTES).await?.ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
    }
}

impl Pass {
    fn purpose(until: u64) -> String {
        format!("join until {until}")
    }

    fn fault(&self, secret: &Secret, now: Time) -> Option<&'static str> {
        if !secret.has_made(&Pass::purpose(self.until), &self.seal) {
            return Some("it was not issued by this cluster");
        }
        (now.0 / 1000 >= self.until).then_some("it has expired; `cluster node token` on a member makes a new one")
    }
}

/// The member's side: hears somebody who has shown no certificate.
///
/// # Errors
/// What the connection says, or why the token was refused.
pub(super) async fn admit(mut connection: Connection, secret: &Secret, now: Time) -> io::Result<()> {
    let pass: Option<Pass> = wire::read(&mut connection, wire::MAX_FIRST_BYTES).await?;
    let fault = pass.ok_or(io::ErrorKind::UnexpectedEof)?.fault(secret, now);
    let answer = match fault {
        None => Admission::Granted(secret.clone()),
        Some(fault) => Admission::Refused(fault.to_owned()),
    };
    connection.write_all(&wire::encode(&answer)?).await?;
    connection.shutdown().await?;
    match fault {
        None => Ok(()),
        Some(fault) => Err(io::Error::other(format!("a join token was refused: {fault}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_good_for_its_cluster_and_its_time() {
        let secret = Secret::draw();
        let members = vec!["10.0.0.1:3343".parse().expect("an address"); 9];
        let token = JoinToken::new(&secret, members, Time(5_000), Duration::from_secs(60));
        let text = token.text();
        assert_eq!(JoinToken::read(&format!("{text}\n")), Some(token.clone()));
        assert_eq!(token.members.len(), MAX_MEMBERS);
        for damaged in ["", "wolfden-join-", &text[1..], &text[..text.len() - 2], &format!("{text}AAAA")] {
            assert_eq!(JoinToken::read(damaged), None, "{damaged}");
        }
        let fault =
            |pass: Pass, secret: &Secret, second: u64| pass.fault(secret, Time(second * 1000)).unwrap_or("none");
        assert_eq!(fault(token.pass, &secret, 64), "none");
        assert!(fault(token.pass, &secret, 65).contains("has expired"));
        assert!(fault(token.pass, &Secret::draw(), 6).contains("not issued by this cluster"));
        let longer = Pass { until: token.pass.until + 1, ..token.pass };
        assert!(fault(longer, &secret, 6).contains("not issued by this cluster"), "nobody makes it last longer");
    }
}
