//! The cluster token grants full access, since a cluster runs any command with its owner's
//! privileges. It names the authority that certifies the cluster's endpoints, and is stored in an
//! owner-only file outside the shared directory. Programs ask the cluster where to find it
//! (`wolfden_client::token`).
//!
//! A lab has a random token in its folder; to get a new one, delete the file and restart the lab.
//! Every other node derives it from the cluster secret, and keeps it in its own folder.

use std::io;
use std::path::{Path, PathBuf};

use reqwest::header::{AUTHORIZATION, HeaderValue};
use tokio::sync::watch;
use wolfden_client::tls;
use wolfden_client::token::{FILE_NAME, is_token};
use wolfden_os::atomic_files::publish_new;
use wolfden_os::private_files;

use super::certificate_authority::CertificateAuthority;
use super::cluster_secret::Secret;
use crate::durable_file;

/// A token and the file that holds it.
#[derive(Clone, PartialEq, Eq)]
pub struct Token {
    pub text: String,
    pub file: PathBuf,
    /// The secret from which the key of the token's certificate authority is derived.
    pub secret: Secret,
}

impl std::fmt::Debug for Token {
    /// Hides the token, so that it cannot get into a log by accident.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "the token in {}", self.file.display())
    }
}

/// The current token. A networked cluster's token may change.
pub type TokenWatch = watch::Receiver<Token>;

impl Token {
    /// The token of the lab in this folder, created if missing. If several processes race, only one
    /// creates it.
    ///
    /// # Errors
    /// When the file cannot be read or made, belongs to another user, or holds something else; the
    /// text names it.
    pub fn load_or_create(lab_dir: &Path) -> io::Result<Token> {
        let file = lab_dir.join(FILE_NAME);
        let with_path =
            |error: io::Error| io::Error::new(error.kind(), format!("{}: {error}", file.display()));
        if !file.exists() {
            let secret = Secret::generate();
            let text = tls::format_token(
                CertificateAuthority::from_secret(&secret).fingerprint(),
                secret.as_str(),
            );
            publish_new(&file, format!("{text}\n").as_bytes()).map_err(with_path)?;
        }

        private_files::make_private(&file).map_err(with_path)?;
        let text = std::fs::read_to_string(&file).map_err(with_path)?.trim().to_owned();
        let secret = text.rsplit_once('-').and_then(|(_, random_part)| Secret::parse(random_part));
        match secret {
            Some(secret) if is_token(&text) && tls::token_fingerprint(&text).is_some() => {
                Ok(Token { text, file, secret })
            }
            _ => Err(with_path(io::Error::other(
                "there is no token in it; remove the file, and start the cluster again",
            ))),
        }
    }

    /// The text of the token that is derived from a cluster secret.
    #[must_use]
    pub fn derived_text(secret: &Secret) -> String {
        let random_part = hex::encode(&secret.derive("token")[..16]);
        tls::format_token(CertificateAuthority::from_secret(secret).fingerprint(), &random_part)
    }

    /// The token of a node outside a lab, with its file in `node_dir`. All nodes derive the same
    /// from the secret.
    #[must_use]
    pub fn derive(node_dir: &Path, secret: &Secret) -> Token {
        Token {
            text: Token::derived_text(secret),
            file: node_dir.join(FILE_NAME),
            secret: secret.clone(),
        }
    }

    /// Writes the token's file. `before_visible` runs just before programs can read it, so that a
    /// server can switch to the token at the same moment.
    ///
    /// # Errors
    /// When the file cannot be written; the text names it.
    pub fn write(&self, before_visible: impl FnOnce()) -> io::Result<()> {
        durable_file::replace_file_with_hook(
            &self.file,
            format!("{}\n", self.text).as_bytes(),
            before_visible,
        )
        .map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", self.file.display())))
    }

    /// A token source that never changes.
    #[must_use]
    pub fn into_watch(self) -> TokenWatch {
        watch::channel(self).1
    }

    /// The password of the cluster's file servers. It does not reveal the token.
    #[must_use]
    pub fn file_server_password(&self) -> String {
        hex::encode(&self.secret.derive("password of file servers")[..16])
    }

    /// The URL of `path` at the endpoint `address`, for a client from [`Token::client_builder`].
    #[must_use]
    pub fn url(&self, address: &str, path: &str) -> String {
        format!("{}{path}", tls::base_url(address, &self.text))
    }

    /// An HTTP client that sends the token with each request, and only over TLS to an endpoint of
    /// this cluster.
    pub fn client_builder(&self) -> reqwest::ClientBuilder {
        let mut value = HeaderValue::try_from(format!("Bearer {}", self.text))
            .expect("a token is letters, digits and hyphens");
        value.set_sensitive(true);
        let builder = reqwest::Client::builder()
            .no_proxy()
            .default_headers([(AUTHORIZATION, value)].into_iter().collect());
        match tls::token_fingerprint(&self.text) {
            Some(authority) => {
                builder.use_preconfigured_tls(tls::client_config(authority)).https_only(true)
            }
            None => builder,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn racing_creators_share_one_owner_only_token() {
        let lab = tempfile::tempdir().expect("temp dir");
        let tokens: Vec<Token> = std::thread::scope(|scope| {
            let threads: Vec<_> =
                (0..8).map(|_| scope.spawn(|| Token::load_or_create(lab.path()))).collect();
            threads
                .into_iter()
                .map(|thread| thread.join().expect("no panic").expect("a token"))
                .collect()
        });
        assert!(tokens.iter().all(|token| *token == tokens[0]), "{}", tokens.len());
        let file = &tokens[0].file;
        let mode = || std::fs::metadata(file).expect("exists").permissions().mode() & 0o777;
        assert_eq!(mode(), 0o600);
        std::fs::set_permissions(file, std::fs::Permissions::from_mode(0o644))
            .expect("the test owns it");
        assert_eq!(Token::load_or_create(lab.path()).expect("the same"), tokens[0]);
        assert_eq!(mode(), 0o600);
        assert!(!format!("{:?}", tokens[0]).contains(&tokens[0].text));
        std::fs::write(file, "").expect("written");
        let error = Token::load_or_create(lab.path()).expect_err("damaged").to_string();
        assert!(error.contains(FILE_NAME) && error.contains("remove the file"), "{error}");
    }
}
