//! The cluster token grants full access, since a cluster runs any command with its owner's privileges. The cluster's
//! first process creates it in an owner-only file in the shared directory. Programs ask the cluster where to find it
//! (`resapi_sys_mock::access`).
//!
//! To get a new token, delete the file and restart the cluster.

use std::io;
use std::path::{Path, PathBuf};

use clusres::device::publish_new;
use clusres::private;
use reqwest::header::{AUTHORIZATION, HeaderValue};
use resapi_sys_mock::access::{TOKEN_START, is_token, tls};
use tokio::sync::watch;

use super::authority::Authority;
use super::identity;
use super::secret::Secret;

/// The name of the file.
pub const FILE_NAME: &str = "cluster.token";

/// A token and the file that holds it.
#[derive(Clone, PartialEq, Eq)]
pub struct Token {
    pub text: String,
    pub file: PathBuf,
}

impl std::fmt::Debug for Token {
    /// It must not get into a log by accident.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "the token in {}", self.file.display())
    }
}

/// The current token. A networked cluster's token may change.
pub type Tokens = watch::Receiver<Token>;

/// Generates a new token.
#[must_use]
pub fn fresh() -> String {
    format!("{TOKEN_START}{}", uuid::Uuid::new_v4().simple())
}

impl Token {
    /// The token of the cluster with this shared directory, created if missing. If several processes race, only one
    /// creates it.
    ///
    /// # Errors
    /// When the file cannot be read or made, belongs to another user, or holds something else; the text names it.
    pub fn of_cluster(shared_dir: &Path) -> io::Result<Token> {
        let file = shared_dir.join(FILE_NAME);
        let named = |error: io::Error| io::Error::new(error.kind(), format!("{}: {error}", file.display()));
        if !file.exists() {
            publish_new(&file, format!("{}\n", fresh()).as_bytes()).map_err(named)?;
        }
        private::shut(&file).map_err(named)?;
        let text = std::fs::read_to_string(&file).map_err(named)?.trim().to_owned();
        if !is_token(&text) {
            return Err(named(io::Error::other(
                "there is no token in it; remove the file, and start the cluster again",
            )));
        }
        Ok(Token { text, file })
    }

    /// A networked cluster's token. It is derived from the secret, so all nodes share it, and identifies the cluster's
    /// authority to remote clients. It is written where local programs look for it; the server gets it just before,
    /// because they compare the two.
    ///
    /// # Errors
    /// When the file cannot be written; the text names it.
    pub fn of_network(shared_dir: &Path, secret: &Secret, is_about_to_be: impl FnOnce(&Token)) -> io::Result<Token> {
        let own: String = secret.made_of("token")[..16].iter().map(|byte| format!("{byte:02x}")).collect();
        let text = tls::token_of(Authority::of(secret).fingerprint(), &own);
        let token = Token { text, file: shared_dir.join(FILE_NAME) };
        let content = format!("{}\n", token.text);
        identity::replace_just_after(&token.file, content.as_bytes(), || is_about_to_be(&token))
            .map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", token.file.display())))?;
        Ok(token)
    }

    /// A token source that never changes.
    #[must_use]
    pub fn forever(self) -> Tokens {
        watch::channel(self).1
    }

    /// An HTTP client that shows the token with each request.
    pub fn client(&self) -> reqwest::ClientBuilder {
        let mut value =
            HeaderValue::try_from(format!("Bearer {}", self.text)).expect("a token is letters, digits and hyphens");
        value.set_sensitive(true);
        reqwest::Client::builder().no_proxy().default_headers([(AUTHORIZATION, value)].into_iter().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn a_cluster_has_one_token_for_its_owner_alone() {
        let shared = tempfile::tempdir().expect("a folder");
        let made: Vec<Token> = std::thread::scope(|scope| {
            let threads: Vec<_> = (0..8).map(|_| scope.spawn(|| Token::of_cluster(shared.path()))).collect();
            threads.into_iter().map(|thread| thread.join().expect("no panic").expect("a token")).collect()
        });
        assert!(made.iter().all(|token| *token == made[0]), "{}", made.len());
        let file = &made[0].file;
        let mode = || std::fs::metadata(file).expect("there").permissions().mode() & 0o777;
        assert_eq!(mode(), 0o600);
        std::fs::set_permissions(file, std::fs::Permissions::from_mode(0o644)).expect("ours");
        assert_eq!(Token::of_cluster(shared.path()).expect("the same"), made[0]);
        assert_eq!(mode(), 0o600);
        assert!(!format!("{:?}", made[0]).contains(&made[0].text));
        std::fs::write(file, "").expect("written");
        let error = Token::of_cluster(shared.path()).expect_err("damaged").to_string();
        assert!(error.contains(FILE_NAME) && error.contains("remove the file"), "{error}");
    }
}
