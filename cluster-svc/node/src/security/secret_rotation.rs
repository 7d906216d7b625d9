//! The secrets that a node holds during and after a rotation (`cluster rotate-secret`).
//!
//! Evicted nodes and old backups still have the cluster secret, so a multi-machine cluster can
//! rotate it while running:
//!
//! 1. The node that gets the request generates the next secret. The cluster commits its
//!    fingerprint, which reveals nothing about it ([`NEXT_VALUE`]).
//! 2. The node sends the secret to every member that is up. A member takes only the committed one,
//!    acknowledges once it is in its identity file, and then accepts both. It still presents the
//!    current one.
//! 3. Once all have acknowledged, the cluster commits the switch ([`CURRENT_VALUE`]). A node that
//!    applies this entry uses the new secret, refuses the old one and closes connections made with
//!    it.
//!
//! The loss of any node may interrupt this at any point, and it can be restarted. Before the third
//! step no node has dropped the current secret. After it, nodes that have not applied the entry
//! accept both, and so receive it from the others.
//!
//! A member that is down misses the rotation. It is indistinguishable from an evicted machine using
//! its name, so it is refused and must rejoin with a new token.
//!
//! Old secrets are kept only to decrypt data that resource libraries encrypted with them
//! ([`crate::security::resource_encryption`]).

use clusreg::Hive;
use tokio::sync::watch;
use wolfden_api::registry::{Batch, Value};

use super::cluster_secret::Secret;
use super::resource_encryption;

/// The cluster registry key that holds the agreed fingerprints of secrets.
pub const REGISTRY_KEY: &str = "Secret";
/// The value with the fingerprint of the secret being distributed.
pub const NEXT_VALUE: &str = "Next";
/// The value with the fingerprint of the last one distributed.
pub const CURRENT_VALUE: &str = "Present";
/// The most former secrets kept. Data encrypted with older ones is lost.
pub const MAX_PREVIOUS_SECRETS: usize = 500;

/// The cluster secrets that a node holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Secrets {
    /// The one that it authenticates with.
    pub current: Secret,
    /// One that it has received but does not yet know to be in use.
    pub next: Option<Secret>,
    /// Retired secrets, newest first. They no longer authenticate.
    pub previous: Vec<Secret>,
}

impl From<Secret> for Secrets {
    fn from(current: Secret) -> Secrets {
        Secrets { current, next: None, previous: Vec::new() }
    }
}

impl Secrets {
    /// The secrets that authenticate a member: the current one, and the next during a rotation.
    pub(crate) fn accepted(&self) -> impl Iterator<Item = &Secret> {
        std::iter::once(&self.current).chain(&self.next)
    }

    /// All secrets, the current one first.
    pub(super) fn all(&self) -> impl Iterator<Item = &Secret> {
        self.accepted().chain(&self.previous)
    }

    /// Encrypts the next secret so only members can read it.
    #[must_use]
    pub fn seal(&self, next: &Secret) -> Vec<u8> {
        resource_encryption::encrypt(&wrapping_key(&self.current), next.as_str().as_bytes())
    }

    /// Decrypts what another member has sealed. `None`: it is not from a member, or was tampered
    /// with.
    #[must_use]
    pub fn open(&self, sealed: &[u8]) -> Option<Secret> {
        let text = self
            .all()
            .find_map(|secret| resource_encryption::decrypt(&wrapping_key(secret), sealed))?;
        Secret::parse(std::str::from_utf8(&text).ok()?)
    }

    /// The secret that counts in the state `hive`, even if this node has yet to switch to it.
    #[must_use]
    pub fn current_in(&self, hive: &Hive) -> &Secret {
        let is_committed =
            |next: &&Secret| hive.sz(REGISTRY_KEY, CURRENT_VALUE) == Some(next.fingerprint());
        self.next.as_ref().filter(is_committed).unwrap_or(&self.current)
    }

    /// Switches to the next secret if the cluster has committed the switch. Returns true if it did.
    pub(crate) fn apply_committed(&mut self, hive: &Hive) -> bool {
        let Some(next) = self
            .next
            .take_if(|next| hive.sz(REGISTRY_KEY, CURRENT_VALUE) == Some(next.fingerprint()))
        else {
            return false;
        };
        self.previous.insert(0, std::mem::replace(&mut self.current, next));
        self.previous.truncate(MAX_PREVIOUS_SECRETS);
        true
    }
}

fn wrapping_key(secret: &Secret) -> [u8; 32] {
    secret.derive("key for the next secret")
}

/// Whether this is the secret whose fingerprint the cluster has announced.
#[must_use]
pub fn is_announced(hive: &Hive, next: &Secret) -> bool {
    hive.sz(REGISTRY_KEY, NEXT_VALUE) == Some(next.fingerprint())
}

/// The registry change that begins a rotation: it announces the fingerprint of the next secret.
#[must_use]
pub fn announce(next: &Secret) -> Batch {
    Batch::at("").create_key(REGISTRY_KEY).set_value(NEXT_VALUE, Value::sz(&next.fingerprint()))
}

/// The registry change that completes a rotation: it makes the announced secret the current one.
/// Refused when another one was announced meanwhile.
#[must_use]
pub fn activate(next: &Secret) -> Batch {
    let fingerprint = Value::sz(&next.fingerprint());
    let batch = Batch::at("").create_key(REGISTRY_KEY).value_equal(NEXT_VALUE, fingerprint.clone());
    batch.set_value(CURRENT_VALUE, fingerprint).delete_value(NEXT_VALUE)
}

/// A registry batch that changes nothing, and is refused once a rotation has completed after the
/// state `hive`.
#[must_use]
pub fn unless_rotated(hive: &Hive) -> Batch {
    let batch = Batch::at("").create_key(REGISTRY_KEY);
    match hive.value(REGISTRY_KEY, CURRENT_VALUE) {
        Some(current) => batch.value_equal(CURRENT_VALUE, current.clone()),
        None => batch.value_not_exists(CURRENT_VALUE),
    }
}

/// Completes when the secret that authenticated a connection is no longer accepted.
pub(crate) async fn wait_until_revoked(
    mut secrets: watch::Receiver<Secrets>,
    connection_secret: Option<Secret>,
) {
    let Some(secret) = connection_secret else { return std::future::pending().await };
    if secrets
        .wait_for(|latest| !latest.accepted().any(|accepted| *accepted == secret))
        .await
        .is_err()
    {
        // The node has ended, and its connections with it.
        std::future::pending::<()>().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clusreg::FileTime;

    #[test]
    fn next_secret_becomes_current_only_after_activation() {
        let (first, next, other) = (Secret::generate(), Secret::generate(), Secret::generate());
        let mut hive = Hive::default();
        let apply = |hive: &mut Hive, batch: Batch| hive.apply(&batch, FileTime(1)).map(drop);
        let mut secrets = Secrets::from(first.clone());
        apply(&mut hive, announce(&next)).expect("announced");
        assert!(is_announced(&hive, &next) && !is_announced(&hive, &other));
        secrets.next = Some(next.clone());
        assert!(!secrets.apply_committed(&hive), "the switch is not committed yet");
        assert!(secrets.accepted().eq([&first, &next]));

        // A concurrent rotation supersedes the first, which has to start again; nothing is lost.
        apply(&mut hive, announce(&other)).expect("announced");
        apply(&mut hive, activate(&next)).expect_err("another one was announced");
        assert!(!secrets.apply_committed(&hive));
        apply(&mut hive, announce(&next)).expect("announced again");
        apply(&mut hive, activate(&next)).expect("agreed");
        assert!(secrets.apply_committed(&hive));
        assert!(secrets.accepted().eq([&next]), "the retired secret is not accepted");
        assert!(secrets.all().eq([&next, &first]));
        assert!(!secrets.apply_committed(&hive), "the switch is reported once");
        assert!(
            !hive
                .sz(REGISTRY_KEY, CURRENT_VALUE)
                .expect("fingerprint is set")
                .contains(next.as_str())
        );
    }

    #[test]
    fn change_authorized_before_a_rotation_is_refused_after_it() {
        let mut hive = Hive::default();
        let apply = |hive: &mut Hive, batch: &Batch| hive.apply(batch, FileTime(1)).map(drop);
        for next in [Secret::generate(), Secret::generate()] {
            let condition = unless_rotated(&hive);
            apply(&mut hive, &announce(&next)).expect("announced");
            apply(&mut hive, &condition).expect("the old secret is still valid");
            apply(&mut hive, &activate(&next)).expect("agreed");
            apply(&mut hive, &condition).expect_err("the old secret is retired");
        }
    }

    #[test]
    fn only_members_read_the_next_secret() {
        let (member, next) = (Secrets::from(Secret::generate()), Secret::generate());
        let sealed = member.seal(&next);
        assert_eq!(member.open(&sealed), Some(next.clone()));
        assert!(!sealed.windows(8).any(|part| next.as_str().as_bytes().starts_with(part)));
        assert_eq!(Secrets::from(Secret::generate()).open(&sealed), None);
        let after = Secrets { current: next.clone(), next: None, previous: vec![member.current] };
        assert_eq!(after.open(&sealed), Some(next), "a retry after the rotation still succeeds");
    }

    #[tokio::test]
    async fn connection_is_revoked_when_its_secret_is_retired() {
        let (first, next) = (Secret::generate(), Secret::generate());
        let (sender, secrets) = watch::channel(Secrets::from(first.clone()));
        let waiter = tokio::spawn(wait_until_revoked(secrets.clone(), Some(first.clone())));
        sender.send_modify(|secrets| secrets.next = Some(next.clone()));
        tokio::task::yield_now().await;
        assert!(!waiter.is_finished(), "both secrets are accepted during a rotation");
        sender.send_replace(Secrets::from(next));
        waiter.await.expect("ended");
        wait_until_revoked(secrets, Some(first)).await;
    }
}
