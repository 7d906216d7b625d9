//! The secrets that a node holds during and after a rotation (`cluster rotate-secret`).
//!
//! Evicted nodes and old backups still have the cluster secret, so a multi-machine cluster can rotate it while running:
//!
//! 1. The node that gets the request generates the next secret. The cluster commits its fingerprint, which reveals
//!    nothing about it ([`NEXT`]).
//! 2. The node sends the secret to every member that is up. A member takes only the committed one, acknowledges once it
//!    is in its identity file, and then accepts both. It still presents the current one.
//! 3. Once all have acknowledged, the cluster commits the switch ([`PRESENT`]). A node that applies this entry uses the
//!    new secret, refuses the old one and closes connections made with it.
//!
//! The loss of any node may interrupt this at any point, and it can be restarted. Before the third step no node has
//! dropped the current secret. After it, nodes that have not applied the entry accept both, and so receive it from the
//! others.
//!
//! A member that is down misses the rotation. It is indistinguishable from an evicted machine using its name, so it is
//! refused and must rejoin with a new token.
//!
//! Old secrets are kept only to decrypt data that resource libraries encrypted with them ([`super::vault`]).

use clusreg::{Batch, Hive, Value};
use tokio::sync::watch;

use super::secret::Secret;
use super::vault;

/// The cluster registry key that holds the agreed fingerprints of secrets.
pub const KEY: &str = "Secret";
/// The value with the fingerprint of the secret being distributed.
pub const NEXT: &str = "Next";
/// The value with the fingerprint of the last one distributed.
pub const PRESENT: &str = "Present";
/// The most former secrets kept. Data encrypted with older ones is lost.
pub const MAX_FORMER: usize = 500;

/// The cluster secrets that a node holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Secrets {
    /// The one that it authenticates with.
    pub present: Secret,
    /// One that it has received but does not yet know to be in use.
    pub next: Option<Secret>,
    /// Those that are refused, the newest first.
    pub former: Vec<Secret>,
}

impl From<Secret> for Secrets {
    fn from(present: Secret) -> Secrets {
        Secrets { present, next: None, former: Vec::new() }
    }
}

impl Secrets {
    /// Those by which members are known.
    pub(super) fn accepted(&self) -> impl Iterator<Item = &Secret> {
        std::iter::once(&self.present).chain(&self.next)
    }

    /// Every one, the present first.
    pub(super) fn all(&self) -> impl Iterator<Item = &Secret> {
        self.accepted().chain(&self.former)
    }

    /// Encrypts the next secret so only members can read it.
    #[must_use]
    pub fn seal(&self, next: &Secret) -> Vec<u8> {
        vault::encrypt(&envelope(&self.present), next.text().as_bytes())
    }

    /// Decrypts what another member has sealed. `None`: it is not from a member, or was tampered with.
    #[must_use]
    pub fn open(&self, sealed: &[u8]) -> Option<Secret> {
        let text = self.all().find_map(|secret| vault::decrypt(&envelope(secret), sealed))?;
        Secret::read(std::str::from_utf8(&text).ok()?)
    }

    /// The cluster has agreed: is the next secret the present one now? True when that is news.
    pub(super) fn follow(&mut self, agreed: &Hive) -> bool {
        let Some(next) = self.next.take_if(|next| agreed.sz(KEY, PRESENT) == Some(next.mark())) else { return false };
        self.former.insert(0, std::mem::replace(&mut self.present, next));
        self.former.truncate(MAX_FORMER);
        true
    }
}

fn envelope(secret: &Secret) -> [u8; 32] {
    secret.made_of("key for the next secret")
}

/// Is this the secret that members are to be given?
pub(super) fn is_agreed(agreed: &Hive, next: &Secret) -> bool {
    agreed.sz(KEY, NEXT) == Some(next.mark())
}

/// Step 1 of a rotation: announces the mark of the next secret.
#[must_use]
pub fn announce(next: &Secret) -> Batch {
    Batch::at("").create_key(KEY).set_value(NEXT, Value::sz(&next.mark()))
}

/// Step 3 of a rotation: makes the announced secret the current one. Refused when another one was announced meanwhile.
#[must_use]
pub fn establish(next: &Secret) -> Batch {
    let mark = Value::sz(&next.mark());
    let batch = Batch::at("").create_key(KEY).value_equal(NEXT, mark.clone());
    batch.set_value(PRESENT, mark).delete_value(NEXT)
}

/// Comes back when a connection that was made with this secret must not go on.
pub(super) async fn refused(mut secrets: watch::Receiver<Secrets>, made_with: Option<Secret>) {
    let Some(secret) = made_with else { return std::future::pending().await };
    if secrets.wait_for(|known| !known.accepted().any(|one| *one == secret)).await.is_err() {
        // The node has ended, and its connections with it.
        std::future::pending::<()>().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clusreg::FileTime;

    #[test]
    fn a_secret_becomes_the_present_one_when_all_agree_and_not_before() {
        let (first, next, other) = (Secret::draw(), Secret::draw(), Secret::draw());
        let mut hive = Hive::default();
        let apply = |hive: &mut Hive, batch: Batch| hive.apply(&batch, FileTime(1)).map(drop);
        let mut secrets = Secrets::from(first.clone());
        apply(&mut hive, announce(&next)).expect("announced");
        assert!(is_agreed(&hive, &next) && !is_agreed(&hive, &other));
        secrets.next = Some(next.clone());
        assert!(!secrets.follow(&hive), "nobody has agreed yet");
        assert!(secrets.accepted().eq([&first, &next]));

        // Somebody else began: whoever was first has to begin again, and nothing is lost.
        apply(&mut hive, announce(&other)).expect("announced");
        apply(&mut hive, establish(&next)).expect_err("another one was announced");
        assert!(!secrets.follow(&hive));
        apply(&mut hive, announce(&next)).expect("announced again");
        apply(&mut hive, establish(&next)).expect("agreed");
        assert!(secrets.follow(&hive));
        assert!(secrets.accepted().eq([&next]), "the first is refused");
        assert!(secrets.all().eq([&next, &first]));
        assert!(!secrets.follow(&hive), "it is no news twice");
        assert!(!hive.sz(KEY, PRESENT).expect("a mark").contains(next.text()));
    }

    #[test]
    fn only_members_read_the_next_secret() {
        let (member, next) = (Secrets::from(Secret::draw()), Secret::draw());
        let sealed = member.seal(&next);
        assert_eq!(member.open(&sealed), Some(next.clone()));
        assert!(!sealed.windows(8).any(|part| next.text().as_bytes().starts_with(part)));
        assert_eq!(Secrets::from(Secret::draw()).open(&sealed), None);
        let after = Secrets { present: next.clone(), next: None, former: vec![member.present] };
        assert_eq!(after.open(&sealed), Some(next), "who asks again hears yes");
    }

    #[tokio::test]
    async fn a_connection_ends_with_its_secret() {
        let (first, next) = (Secret::draw(), Secret::draw());
        let (sender, secrets) = watch::channel(Secrets::from(first.clone()));
        let end = tokio::spawn(refused(secrets.clone(), Some(first.clone())));
        sender.send_modify(|secrets| secrets.next = Some(next.clone()));
        tokio::task::yield_now().await;
        assert!(!end.is_finished(), "both are good");
        sender.send_replace(Secrets::from(next));
        end.await.expect("ended");
        refused(secrets, Some(first)).await;
    }
}
